#!/bin/sh
# Reads and changes the router's own settings, for `dns follow --router` and `router remove`.
#
# It runs after setup.sh in the user's own login, and is never installed: the key of the cluster cannot call it.
# shellcheck disable=SC2154 # setup.sh sets these variables

require_receiver() {
    [ "$(id -u)" = 0 ] || fail "this user is not root"
    [ -e "$home/settings" ] || fail "it has no receiver: run \`router-hosts router add\` for it again"
    refuse_staged_changes
}

# allow_edits: lets the cluster disable entries. An earlier receiver cannot do that, so it is replaced.
allow_edits() {
    [ -e "$home/settings" ] || fail "it has no receiver: run \`router-hosts router add\` for it again"
    if ! printf '%s\n' "$receiver" | cmp -s - "$home/receiver" || [ ! -e "$home/disable" ]; then
        # A new id ends the open sessions.
        { write_scripts && sed "s/^id=.*/id='$$-$(date +%s)'/" "$home/settings" | put "$home/settings"; } ||
            fail "its files cannot be written: check that /etc is writable, and has free space"
        guard_aliases
    fi
    [ -e "$home/allow-edits" ] || put "$home/allow-edits" </dev/null || fail "$home/allow-edits cannot be written"
}

forbid_edits() { rm -f "$home/allow-edits"; }

# `apply` without a rollback leaves a snapshot that rpcd never restores. It then answers any confirmation with 5, "no data".
rollback_snapshot() {
    [ -s /var/run/rpcd/snapshot-files/dhcp ] || return 0
    ubus -S call uci confirm '{"ubus_rpc_session":"none"}' >/dev/null 2>&1 || [ $? = 5 ] || echo /var/run/rpcd/snapshot-files/dhcp
}

# refuse_pending_edits FILE...: rpcd keeps the edits of each login to LuCI apart, where `uci changes` does not look. Until LuCI
# confirms applied edits, rpcd may restore its snapshot.
refuse_pending_edits() {
    case " $* " in *' /etc/config/dhcp '*) ;; *) return 0 ;; esac
    for file in /var/run/rpcd/uci-*/dhcp $(rollback_snapshot); do
        [ ! -s "$file" ] || fail "LuCI has pending edits, which would then change the wrong entries: apply or revert its" \
            "\"Unsaved Changes\", or wait until that login expires"
    done
}

# The arguments of dnsmasq, one on each line. Those of a stopped one are the defaults of Debian's service.
dnsmasq_arguments() {
    if [ "$kind" = openwrt ]; then
        uci -X show dhcp | sed -n 's,^dhcp\.\(.*\)=dnsmasq$,--conf-file=/var/etc/dnsmasq.conf.\1,p' | head -n 1
        return
    fi
    for file in /var/run/dnsmasq/*.pid /var/run/dnsmasq.pid; do
        if [ -s "$file" ] && grep -qsx dnsmasq "/proc/$(cat "$file")/comm"; then
            tr '\0' '\n' <"/proc/$(cat "$file")/cmdline"
            return
        fi
    done
    [ "${conf%/*}" != /etc/dnsmasq.d ] || echo --conf-dir=/etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new
}

# list_files PATH: that file, or those in that directory, each after its size.
list_files() {
    for file in "$1" "${1%/}"/*; do
        [ ! -f "$file" ] || printf '%s %s\n' "$(wc -c <"$file")" "$file"
    done
}

# show_files FILE...: the contents of those that exist.
show_files() { for file; do [ ! -e "$file" ] || cat "$file" || return; done; }

read_file() { [ ! -e "$1" ] || { echo exists && cat "$1"; }; }

copied_records() { show_files "$records"; }

copied_hosts() { show_files "$dir/$name"; }

copied_directives() { show_files "$records" "$servers" && show_files "$reserved/router-hosts" | sed -n 's/^[0-9a-f]/dhcp-host=&/p'; }

# The write or restart of an interrupted login may still run. A lock that lasts longer than this has lost its owner.
until_unlocked() { within 30 test ! -d "$run-lock" || rmdir "$run-lock"; }

# Until the end of this command, a lost connection does not interrupt it, and other logins wait.
take_lock() {
    trap '' HUP INT PIPE
    until_unlocked
    mkdir "$run-lock" || exit
    trap 'rmdir "$run/restarting" "$run-lock" 2>/dev/null' EXIT
}

# replace_file FILE TEXT: the copy yields first, so that a full disk leaves no alias twice. It yields again, because a node may
# have sent records meanwhile.
replace_file() {
    take_lock
    trap '' TERM
    refuse_staged_changes
    yield_aliases "$2" && printf %s "$2" | put "$1" && yield_aliases "$2" && sync "${1%/*}"
}

remove_file() {
    take_lock
    rm -f "$1" && sync "${1%/*}"
}

# restore_records TEXT: returns to an earlier result of copied_records. A node replaces it if it is outdated.
restore_records() {
    [ "$(copied_records)" != "$(printf %s "$1")" ] || return 0
    (
        take_lock
        until_receiver_rests
        for copy in "$records" "$run/records" "$home/records"; do
            [ ! -e "$copy" ] || printf %s "$1" | put "$copy" || exit
        done
    ) && check_settings && restart_checked
}

# The receiver may be testing records that it then rejects.
check_settings() {
    until_receiver_rests
    fault=$(test_dnsmasq) || fail "$(echo "$fault" | sed -n '$p')"
}

# A node works in rounds: it sends `look`, and then each file that differs. So a whole round lies between the next two of these
# requests. The receiver shows each by writing its missing stamp. Without a node, the comparison of the answers shows what is missing.
until_records_arrive() {
    for _ in 1 2; do
        rm -f "$run"/seen-*
        until_receiver_rests
        # The receiver need not keep its usual distance between two restarts.
        rm -f "$run/restarted"
        within 10 has_node_looked || break
    done
    until_receiver_rests
}

has_node_looked() { set -- "$run"/seen-* && [ -e "$1" ]; }

restart_checked() {
    take_lock
    # The receiver begins no restart of its own while this directory exists.
    [ ! -d "$run" ] || mkdir -p "$run/restarting" || return
    until_receiver_rests
    if [ "$kind" = openwrt ]; then
        # Only the start generates the settings that could be tested.
        yield_aliases "$(show_files /etc/config/dhcp)" || return
        [ "$(df -k /var/etc | awk 'END { print $(NF - 2) }')" -ge 64 ] ||
            fail "its /tmp is full, and dnsmasq needs 64 KiB there to start; delete files there"
    else
        check_settings
    fi
    # shellcheck disable=SC2034 # with it, restart_dnsmasq starts a new process on OpenWrt, too
    had_records=1 earlier_ranges=$(ranges)
    { restart_dnsmasq && within 20 is_listening; } ||
        fail "it has not started with these settings, and DNS and DHCP are down while it has them: see its log there"
    [ "$(ranges)" -ge "$earlier_ranges" ] || fail "its dnsmasq has switched DHCP off in a network, as it does beside another DHCP server"
}

# The copy leaves out what the router's own settings have, so a node may send other files after it has read them.
restart_with_copy() {
    restart_checked || return
    [ -d "$run" ] || return 0
    rm -rf "$run/restarting"
    until_records_arrive
}
