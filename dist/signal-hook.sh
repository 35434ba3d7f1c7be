#!/bin/sh
# Replaces the hooks of earlier versions that send SIGHUP to any process whose id is in a file. That signal ends a Pi-hole that
# starts. Only a command that is exactly an old one is changed. The .deb package contains these lines, too.
set -eu
config=/etc/router-hosts/node.toml
drop_ins=/etc/systemd/system/router-hosts.service.d

# replace_signal_hook PROGRAM PID_FILE
replace_signal_hook() {
    old="^\([[:space:]]*command[[:space:]]*=[[:space:]]*\)[\"']kill -HUP [$](cat $2)[\"']"
    grep -qs "$old" "$config" || return 0
    new=$(sed 's/$/\\/' <<END
'''
pid=\$(grep -s . $2) || { echo "$1 is stopped"; exit 1; }
grep -qsx "Name:.$1" "/proc/\$pid/status" || { echo "$1 is stopped, or hidden by ProtectProc"; exit 1; }
if grep -q "^SigCgt:.*[13579bdf]\$" "/proc/\$pid/status"; then kill -HUP "\$pid"; fi
END
    )
    # The new command reads the state of the resolver's process, which the unit hides.
    drop_in=$drop_ins/resolver.conf
    [ -e "$drop_in" ] || drop_in=$drop_ins/signal-resolver.conf
    if ! grep -qs '^ProtectProc=' "$drop_in"; then
        mkdir -p "$drop_ins" && printf '\n[Service]\nProtectProc=default\n' >>"$drop_in" || return
    fi
    sed -i --follow-symlinks "s@$old@\1$new
'''@" "$config" && echo "The hook in $config now signals $1 only while $1 handles that signal."
}

# An error would leave the package unconfigured.
replace_signal_hook dnsmasq /run/dnsmasq/dnsmasq.pid && replace_signal_hook pihole-FTL /run/pihole-FTL.pid ||
    echo "warning: a hook in $config can stop the resolver: run \`router-hosts dns connect --apply\`" >&2
