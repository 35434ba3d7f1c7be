#!/bin/sh
# Installs and removes the receiver of router-hosts. To remove it: sh /etc/router-hosts-copy/setup remove
#
# `router-hosts router add` sets $receiver and $setup to the two scripts, and calls `install_receiver` and then `keep`.
# A shell that ends between these calls undoes a first installation.
export PATH="$PATH:/usr/sbin:/sbin" LC_ALL=C
umask 022
name=router-hosts-copy
home=/etc/$name run=/var/run/$name start=/etc/init.d/$name kept=/lib/upgrade/keep.d/$name
boot_link=/etc/rc.d/S18$name shutdown_link=/etc/rc.d/K89$name
reserved=$home/reservations option='dhcp.@dnsmasq[0].dhcphostsfile'
# Our line in authorized_keys, and that in the settings of dnsmasq.
ours="[ /]$name\$"
kind='' dir='' keys='' conf='' created=''
# shellcheck source=/dev/null
[ ! -e $home/settings ] || . $home/settings

fail() {
    echo "error: $*"
    exit 1
}

# put FILE: replaces the file with standard input, completely or not at all.
put() {
    [ ! -L "$1" ] || set -- "$(readlink -f "$1")"
    new=${1%/*}/.$name
    { [ ! -e "$1" ] || cp -p "$1" "$new"; } && cat >"$new" && sync "$new" 2>/dev/null && mv "$new" "$1" && return
    rm -f "$new"
    return 1
}

# add_line FILE LINE: at the top, because the last line may have no end.
add_line() { { echo "$2"; [ ! -e "$1" ] || sed "\\,$ours,d" "$1"; } | put "$1"; }

remove_line() { sed "\\,$ours,d" "$1" | put "$1"; }

# Prints the fault of the settings with which dnsmasq would start.
test_dnsmasq() {
    if [ "$kind" = openwrt ]; then
        for file in /var/etc/dnsmasq.conf*; do dnsmasq --test -C "$file" 2>&1 || return; done
    elif [ "${conf%/*}" = /etc/dnsmasq.d ] && ! grep -qs ^conf-dir=/etc/dnsmasq.d /etc/dnsmasq.conf; then
        dnsmasq --test -7 /etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new 2>&1
    else
        dnsmasq --test 2>&1
    fi
}

# systemd limits the starts of a service. The script of OpenWrt succeeds before dnsmasq has started.
restart_dnsmasq() {
    systemctl reset-failed dnsmasq
    systemctl restart dnsmasq || /etc/init.d/dnsmasq restart || return
    for _ in 1 2 3 4 5; do sleep 1 && pidof dnsmasq && return; done
} </dev/null >/dev/null 2>&1

fail_without_dns() { fail "its dnsmasq has not started again, so its DNS and DHCP are down: see its log there, and start it"; }

# setting KEY FILE...: its first value in the files, or else in $options; without quotes and comment.
setting() {
    key=$1
    shift
    { cat "$@" 2>/dev/null; printf '\n%s\n' "$options"; } | sed -n "s/^[[:space:]]*${key}[[:space:]]*=[[:space:]]*//p" |
        head -n 1 | sed -E 's/[[:space:]]+(#.*)?$//; s/"//g'
}

find_dnsmasq() {
    pids=$(pidof dnsmasq) || fail "dnsmasq does not run on it: start dnsmasq, or let its resolver forward with --kind other"
    if [ "$kind" = openwrt ]; then
        set -- /var/etc/dnsmasq.conf*
        dir=/tmp/hosts
        grep -qsx "addn-hosts=$dir/*" "$@" ||
            fail "its dnsmasq does not read $dir: delete ignore_hosts_dir in /etc/config/dhcp, and restart dnsmasq"
    else
        set -- /etc/dnsmasq.conf /etc/dnsmasq.d/*
        dir=/var/lib/$name
        { for pid in $pids; do tr '\0' ' ' <"/proc/$pid/cmdline"; done; grep -s ^conf-dir= "$1"; } | grep -q /etc/dnsmasq.d &&
            conf=${conf:-/etc/dnsmasq.d/$name.conf}
        [ -n "$conf" ] || [ -e "$1" ] || fail "its dnsmasq has no $1: let it forward with --kind other"
        conf=${conf:-$1}
    fi
    options=$(sh -c "${receiver:?}" receiver options) has_dhcp=''
    case $options in *dhcp-range=*) has_dhcp=1 ;; esac
    # OpenWrt has one such option.
    [ "$kind" != openwrt ] || case $(uci -q get "$option") in '' | "$reserved") ;; *) has_dhcp='' ;; esac
    # The settings have each value in single quotes.
    domain=$(setting domain "$@" | sed 's/[^A-Za-z0-9_.-].*//') leases=$(setting dhcp-leasefile "$@" | sed "s/'/'\\\\''/g")
    [ -n "$leases" ] || leases=$(ls /var/lib/dnsmasq/dnsmasq.leases 2>/dev/null) || leases=/var/lib/misc/dnsmasq.leases
}

# sshd_option NAME: its values for this login.
sshd_option() {
    client=${SSH_CLIENT:-192.0.2.1}
    sshd -T -C "user=root,host=${client%% *},addr=${client%% *}" 2>/dev/null | sed -n "s/^$1 //p"
}

# The public host keys of sshd. It needs no .pub file, and names only a public key if an agent has the private one.
sshd_host_keys() {
    { sshd_option hostkey | grep . || echo /etc/ssh/ssh_host_ed25519_key; } |
        while read -r file; do ssh-keygen -y -P '' -f "$file" || cat "${file%.pub}.pub"; done
}

# Sets $keys to a file in which sshd looks for the keys of root: the usual one if possible, or else the first.
find_sshd_keys() {
    root=~root
    listed=$(sshd_option authorizedkeysfile |
        tr ' ' '\n' | sed "s,%h,$root,g; s,%u,root,g; s,%U,0,g; /^none\$/!s,^[^/],$root/&,")
    [ -n "$listed" ] && ! echo "$listed" | grep -qxF "$keys" || return 0
    keys=$(echo "$listed" | head -n 1)
    case $keys in none | *[!A-Za-z0-9_./-]*)
        fail "its sshd has AuthorizedKeysFile $keys: add .ssh/authorized_keys to that option, and reload sshd"
    esac
}

# A machine may have both servers. That of this login counts.
find_ssh_server() {
    server='' pid=$$
    while [ -z "$server" ] && [ "${pid:-0}" -gt 1 ]; do
        server=$(grep -sE '^(dropbear|sshd)' "/proc/$pid/comm")
        pid=$(sed -n 's/^PPid:.//p' "/proc/$pid/status")
    done
    [ -n "$server" ] || ! pidof dropbear >/dev/null || server=dropbear
    earlier_keys=$keys keys=~root/.ssh/authorized_keys
    [ "$server" = dropbear ] || find_sshd_keys
    [ "$kind $server" != 'openwrt dropbear' ] || keys=/etc/dropbear/authorized_keys
    host_key=$(if [ "$server" = dropbear ]; then
        dropbearkey -y -f /etc/dropbear/dropbear_ed25519_host_key
    else
        sshd_host_keys
    fi 2>/dev/null | awk '$1 == "ssh-ed25519" { print $1, $2; exit }')
    [ -n "$host_key" ] || fail "its SSH server has no Ed25519 host key: upgrade it, or let it forward with --kind other"
}

write_start_script() {
    # Before dnsmasq, which has 19, and before the flash is unmounted.
    printf '%s\n' '#!/bin/sh /etc/rc.common' START=18 STOP=89 "start() { $home/receiver boot; }" \
        "stop() { $home/receiver shutdown; }" | put $start && chmod 755 $start &&
        ln -sf ../init.d/$name $boot_link && ln -sf ../init.d/$name $shutdown_link &&
        printf '%s\n' $home/ $start $boot_link $shutdown_link "$keys" $kept | put $kept
}

# OpenWrt drops the option unless the directory exists when dnsmasq starts.
set_option() { [ -z "$has_dhcp" ] || { mkdir -p $reserved && uci set "$option=$reserved" && uci commit dhcp; }; }

# The lines for a dnsmasq on another system.
our_lines() { echo "addn-hosts=$dir" && [ -z "$has_dhcp" ] || echo "dhcp-hostsfile=$reserved # $name"; }

add_lines() { { [ -z "$has_dhcp" ] || mkdir -p $reserved; } && { has_settings || add_line "$conf" "$(our_lines)"; }; }

has_settings() {
    if [ "$kind" = openwrt ]; then
        [ -z "$has_dhcp" ] || { [ -d $reserved ] && grep -qsx dhcp-hostsfile=$reserved /var/etc/dnsmasq.conf*; }
    else
        [ "$(grep -s "$ours" "$conf")" = "$(our_lines)" ]
    fi
}

# Sets $must_restart if there were any.
remove_settings() {
    must_restart=''
    if grep -qs "$ours" "$conf"; then remove_line "$conf" && must_restart=1 || return; fi
    if [ "$(uci -q get "$option" 2>/dev/null)" = $reserved ]; then uci delete "$option" && uci commit dhcp && must_restart=1; fi
}

write_files() {
    for path in "$keys" "${keys%/*}" $conf; do
        [ -e "$path" ] || case "$created " in *" $path "*) ;; *) created="$created $path" ;; esac
    done
    # A new id ends the open sessions.
    mkdir -p $home $run "$dir" && touch $run/fresh && (umask 077 && mkdir -p "${keys%/*}") &&
        printf "%s='%s'\n" id "$$-$(date +%s)" kind "$kind" dir "$dir" leases "$leases" domain "$domain" keys "$keys" \
            conf "$conf" created "$created" | put $home/settings &&
        printf '%s\n' "${setup:?}" | put $home/setup &&
        printf '%s\n' "${receiver:?}" | put $home/receiver && chmod 755 $home/receiver &&
        if [ "$kind" = openwrt ]; then write_start_script && set_option; else add_lines; fi &&
        { [ "$earlier_keys" = "$keys" ] || ! grep -qs "$ours" "$earlier_keys" || remove_line "$earlier_keys"; } &&
        add_line "$keys" "command=\"$home/receiver\",no-port-forwarding,no-agent-forwarding,no-X11-forwarding,no-pty $1 $name"
}

# install_receiver KIND PUBLIC_KEY
install_receiver() {
    kind=dnsmasq
    [ ! -e /etc/openwrt_release ] || kind=openwrt
    [ "$(id -u)" = 0 ] || fail "this user is not root: log in as root"
    [ ! -e /etc/router-hosts/node.toml ] ||
        fail "it has a node, which writes the hosts itself: run \`router-hosts dns connect\` there"
    [ "$1" = $kind ] || fail "it is of the kind $kind: use --kind $kind"
    find_dnsmasq
    find_ssh_server
    free=$(df -k /etc | awk 'END { print $(NF - 2) }')
    [ "$free" -ge 64 ] || fail "its flash or disk is full: /etc has $free KiB free, and needs 64; delete files or packages there"
    is_new='' old_key=$(grep -s "$ours" "$keys")
    if ! has_settings; then
        is_new=1
        fault=$(test_dnsmasq) ||
            fail "its dnsmasq needs a restart, and would not start again; correct its settings first: $(echo "$fault" | sed -n '$p')"
    fi
    trap 'exit 1' HUP INT TERM PIPE
    [ -e $home/settings ] || trap 'remove >/dev/null 2>&1' EXIT
    write_files "$2" || fail "its files cannot be written: check that /etc is writable, and has free space"
    if [ -n "$is_new" ] && ! restart_dnsmasq; then
        remove_settings
        restart_dnsmasq || fail_without_dns
        fail "its dnsmasq does not start with the settings for the copy, and runs without them: see its log there"
    fi
    case $old_key in '' | *"$2"*) ;; *)
        echo "warning: the router had the copy of another cluster, or of a router that was removed here; that copy is replaced"
    esac
    echo "host key: $host_key"
}

keep() { trap - EXIT; }

remove() {
    trap '' HUP INT TERM PIPE
    # First, for room on a full flash.
    rm -f $home/hosts $home/receiver $start $boot_link $shutdown_link $kept
    ! grep -qs "$ours" "$keys" || remove_line "$keys" || return
    remove_settings || return
    for path in $created; do
        if [ -d "$path" ]; then rmdir "$path" 2>/dev/null; elif [ ! -s "$path" ]; then rm -f "$path"; fi
    done
    rm -rf $home $run /var/lib/$name /tmp/hosts/$name /tmp/hosts/$name-leases || return
    # A dnsmasq that would not start again keeps running, and only misses the files.
    if [ -n "$must_restart" ] && pidof dnsmasq >/dev/null && test_dnsmasq >/dev/null; then
        restart_dnsmasq || fail_without_dns
    else
        reload_dnsmasq
    fi
}

# As in the receiver.
reload_dnsmasq() {
    for pid in $(pidof dnsmasq); do
        readlink "/proc/$pid/exe" | grep -q /dnsmasq || continue
        ! grep -qs '^SigCgt:.*[13579bdf]$' "/proc/$pid/status" || kill -HUP "$pid" || continue
    done
}

[ "${1:-}" != remove ] || remove
