#!/bin/sh
# Installs and removes the receiver of router-hosts. To remove it: sh /etc/router-hosts-copy/setup remove
#
# `router-hosts router add` sets $receiver, $disable, $luci and $setup to the scripts, and calls `install_receiver` and then `keep`.
# A shell that ends between these calls undoes a first installation.
export PATH="$PATH:/usr/sbin:/sbin" LC_ALL=C
umask 022
name=router-hosts-copy
home=/etc/$name run=/var/run/$name start=/etc/init.d/$name kept=/lib/upgrade/keep.d/$name
boot_link=/etc/rc.d/S18$name shutdown_link=/etc/rc.d/K89$name upgrade_hook=/lib/upgrade/$name.sh
reserved=$home/reservations servers=$home/servers section='dhcp.@dnsmasq[0]'
# Our line in authorized_keys, and that in the settings of dnsmasq.
ours="[ /]$name\$"
kind='' dir='' keys='' conf='' created='' records='' had_records='' luci_settings=''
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

# next_aliases INSTANCE: the `cname=` lines that OpenWrt generates at its next start.
next_aliases() {
    [ ! -e /etc/config/dhcp ] || tr -d "\"'" </etc/config/dhcp | awk -v instance="$1" '
        function end_section() {
            is_read = option["instance"] == "" || option["instance"] == instance
            if (kind == "cname" && is_read && option["cname"] != "" && option["target"] != "") print "cname=" option["cname"] "," option["target"]
            split("", option)
        }
        $1 == "config" { end_section(); kind = $2 }
        $1 == "option" { option[$2] = $3 }
        END { end_section() }'
}

# As test_dnsmasq, with the aliases that /etc/config/dhcp has now.
test_next_start() {
    [ "$kind" = openwrt ] || { test_dnsmasq; return; }
    for file in /var/etc/dnsmasq.conf*; do
        aliases=$(next_aliases "${file##*.}")
        if [ "$aliases" = "$(grep ^cname= "$file")" ]; then
            dnsmasq --test -C "$file"
        else
            { grep -v ^cname= "$file"; echo "$aliases"; } | dnsmasq --test -C -
        fi 2>&1 || return
    done
}

# After "Save & Apply", procd runs one trigger at a time, and reloads dnsmasq only after a second. So the copy has yielded a
# CNAME that the user has typed, also without a node.
guard_aliases() {
    script="[\"if\",[\"eq\",\"package\",\"dhcp\"],[\"run_script\",\"/bin/sh\",\"$home/setup\",\"yield\"]]"
    [ "$kind" != openwrt ] || ubus call service set "{\"name\":\"$name\",\"triggers\":[[\"config.change\",$script]]}"
}

# yield_aliases TEXT: takes the CNAME records that these settings name out of the copy, because dnsmasq does not start with an
# alias twice. A node sends those again that the copy still needs.
yield_aliases() {
    for copy in "$records" "$run/records" "$home/records"; do
        [ -s "$copy" ] || continue
        rest=$(printf %s "$1" | awk -v copy="$copy" '
            { count = split(tolower($0), words, /[^a-z0-9_.*-]+/) }
            FILENAME != copy { if ($0 ~ /^[^#]*cname/) for (i = 1; i <= count; i++) own[words[i]] = 1; next }
            !(words[1] == "cname" && (words[2] in own))' - "$copy") || return
        [ "$rest" = "$(cat "$copy")" ] || printf '%s\n' "$rest" | put "$copy" || return
    done
}

# own_entries: prints `NAME DATA` for the entries in the usual files of OpenWrt. DATA is an address, or `alias`. It does not need
# the generated files, which a boot has not written yet.
own_entries() {
    for file in /etc/hosts /etc/dnsmasq.conf /etc/config/dhcp; do
        [ ! -e $file ] || { head -c 262144 $file && echo; }
    done | tr -d "\"'\r" | awk '
        function is_address(word) { return word ~ /^[0-9a-f:.]+$/ && word ~ /^[0-9]+[.][0-9]+[.][0-9]+[.][0-9]+$|::|:.*:.*:.*:.*:.*:.*:/ }
        # Gives each name among the words each address among them, unless that blocks it.
        function entry(text, is_wildcard,    words, count, i, j) {
            count = split(text, words, /[ \t,\/]+/)
            for (i = 1; i <= count; i++) {
                if (!is_address(words[i]) || words[i] ~ /^(0[.]0[.]0[.]0|127[.].*|::1?)$/) continue
                for (j = 1; j <= count; j++) {
                    if (words[j] == "" || is_address(words[j])) continue
                    print words[j], words[i]
                    if (is_wildcard) print "*." words[j], words[i]; else if (words[j] !~ /[.]/) short[words[j], words[i]] = 1
                }
            }
        }
        function end_section() {
            if (!is_unread) { entry(values, 0); if (alias != "") print alias, "alias" }
            values = alias = is_unread = ""
        }
        { $0 = tolower($0); sub(/#.*/, ""); sub(/^[ \t]+/, ""); value = substr($0, index($0, "=") + 1) }
        is_address($1) { entry($0, 0) }
        /^(host-record|dhcp-host)=/ { entry(value, 0) }
        /^address=/ { entry(value, 1) }
        /^cname=/ { print substr(value, 1, index(value, ",") - 1), "alias" }
        $1 == "config" { end_section(); kind = $2; if (kind == "dnsmasq") instances++ }
        $1 != "option" && $1 != "list" { next }
        { key = kind " " $2; value = $3; $1 = $2 = "" }
        key == "dnsmasq domain" && instances == 1 { domain = value }
        key == "dnsmasq address" && instances == 1 { entry(value, 1) }
        key ~ /^(domain|hostrecord|host) (name|ip)$/ { values = values " " $0 }
        key == "cname cname" { alias = value }
        key ~ / instance$/ || key value == "host enable0" { is_unread = 1 }
        END {
            end_section()
            for (pair in short) if (domain != "" && split(pair, part, SUBSEP)) print part[1] "." domain, part[2]
        }'
}

# without_own_names FILE: the saved hosts or records, without the names to which the router's own entries give other data. Flash
# can be an hour older than those entries, and its lines would hide them until a node sends the copy.
without_own_names() {
    own_entries | awk -v copy="$1" '
        function family(data) { return data == "alias" ? data : data ~ /:/ ? 6 : 4 }
        function is_hidden(name, address) { return (name, "alias") in has || (name, family(address)) in has && !((name, address) in has) }
        FILENAME != copy { has[$1] = has[$1, $2] = has[$1, family($2)] = 1; next }
        /^#/ { print; next }
        /=/ {
            split($0, word, /[=\/,]+/)
            if (word[1] == "cname" || word[1] ~ /^(address|server)$/ && word[2] ~ /^[*][.]/) is_left_out = word[2] in has
            else is_left_out = word[1] == "address" && is_hidden(word[2], word[3])
            if (!is_left_out) print
            next
        }
        {
            names = ""; count = 1
            for (i = 2; i <= NF; i++) if (!is_hidden($i, $1)) { names = names " " $i; count++ }
            if (count >= NF) print; else if (names != "") print $1 names
        }' - "$1"
}

# within SECONDS COMMAND...: repeats the command until it succeeds. The `sleep` of a small router takes only whole seconds.
within() {
    seconds_left=$1
    shift
    until "$@"; do
        [ $((seconds_left -= 1)) -ge 0 ] || return
        sleep 1
    done
}

# Whether a dnsmasq has a UDP socket. It opens them after it has read its settings, and queries wait there.
is_listening() {
    for pid in $(pidof dnsmasq); do
        for file in "/proc/$pid/fd"/*; do readlink "$file"; done
    done | awk 'FILENAME !~ /udp/ { open[$0] = 1; next } ("socket:[" $10 "]") in open { found = 1 } END { exit !found }' - /proc/net/udp*
}

# OpenWrt's reload signal can end a dnsmasq that is just starting, as when the LAN comes up after a boot. procd then starts it
# again after 5 s.
until_dnsmasq_runs() { within 6 pidof dnsmasq >/dev/null; }

# systemd limits the starts of a service. The script of OpenWrt succeeds before dnsmasq has started. Its `restart` would take
# seconds: it looks for another DHCP server first, and gives way to one.
restart_dnsmasq() {
    if [ "$kind" = openwrt ]; then
        action=reload
        # `reload` does not notice that the records are gone.
        if [ -n "$had_records" ] && ubus call service delete '{"name":"dnsmasq"}'; then action=start; fi
        /etc/init.d/dnsmasq $action || return
    else
        systemctl reset-failed dnsmasq
        systemctl restart dnsmasq || /etc/init.d/dnsmasq restart || return
    fi
    sleep 1 && until_dnsmasq_runs
} </dev/null >/dev/null 2>&1

fail_without_dns() { fail "its dnsmasq has not started again, so its DNS and DHCP are down: see its log there, and start it"; }

ranges() { cat /var/etc/dnsmasq.conf* 2>/dev/null | grep -c ^dhcp-range=; }

# `uci commit` would also take the changes that the user has staged.
refuse_staged_changes() {
    [ "$kind" != openwrt ] || [ -z "$(uci changes dhcp)" ] ||
        fail "its /etc/config/dhcp has changes that are not committed: see \`uci changes dhcp\` there, and commit or revert them"
}

# is_free OPTION OUR_VALUE: whether the user's settings lack this option, which dnsmasq or OpenWrt has only once.
is_free() { ! echo "$options" | grep "^$1=" | grep -qvx "$1=$2"; }

find_dnsmasq() {
    if [ "$kind" = openwrt ] && ubus call service list '{"name":"dnsmasq"}' | grep -q instances; then until_dnsmasq_runs; fi
    other_kind='let its resolver forward with --kind other'
    [ "$kind" != openwrt ] || other_kind="add an access point with --kind access-point, or $other_kind"
    pids=$(pidof dnsmasq) || fail "dnsmasq does not run on it: start dnsmasq, or $other_kind"
    options=$(sh -c "${receiver:?}" receiver options) has_dhcp='' has_servers=''
    case $options in *dhcp-range=*) has_dhcp=1 ;; esac
    ! is_free servers-file $servers || has_servers=1
    if [ "$kind" = openwrt ]; then
        main=$(echo "$options" | sed -n 's/^main=//p') dir=/tmp/hosts
        echo "$options" | grep -qx "hosts-path=$dir/*" ||
            fail "its dnsmasq does not read $dir: delete ignore_hosts_dir in /etc/config/dhcp, and reload dnsmasq"
        case $(uci -q get "$section.dhcphostsfile") in '' | "$reserved") ;; *) has_dhcp='' ;; esac
        case $(uci -q get "$section.serversfile") in '' | "$servers") ;; *) has_servers='' ;; esac
        # The jail of dnsmasq has this directory. One in flash would get a write for each change.
        records=$(sed -nE "s@^conf-dir=(/(tmp|var)/[A-Za-z0-9_./-]*[^/,])/?(,.*)?\$@\\1/$name-records.conf@p" "$main" | head -n 1)
    else
        set -- /etc/dnsmasq.conf
        dir=/var/lib/$name
        { for pid in $pids; do tr '\0' ' ' <"/proc/$pid/cmdline"; done; grep -s ^conf-dir= "$1"; } | grep -q /etc/dnsmasq.d &&
            conf=${conf:-/etc/dnsmasq.d/$name.conf}
        [ -n "$conf" ] || [ -e "$1" ] || fail "its dnsmasq has no $1: let it forward with --kind other"
        conf=${conf:-$1} records=/etc/dnsmasq.d/$name-records.conf
        [ "$conf" != "$1" ] || records=$home/$name-records.conf
    fi
}

# Whether dnsmasq runs, or starts at a boot.
has_dnsmasq() {
    ! pidof dnsmasq >/dev/null || return 0
    set -- /etc/rc.d/S*dnsmasq
    [ -e "$1" ] && [ "$(uci -q get "$section.disabled")" != 1 ]
}

# As find_dnsmasq. LuCI reads the lease file only if it can load /etc/config/dhcp, which comes with the DHCP servers.
prepare_access_point() {
    eval "${luci:?}"
    ! is_dhcp_port_open || fail "it serves DHCP, so its lease file is not free for the names of other devices: switch its DHCP" \
        "server off, or give it a copy of the names with --kind openwrt"
    dir=$run conf='' records='' has_dhcp='' has_servers='' luci_settings='/etc/config/dhcp /etc/config'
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
    [ "$kind" = dnsmasq ] || [ "$server" != dropbear ] || keys=/etc/dropbear/authorized_keys
    host_key=$(if [ "$server" = dropbear ]; then
        dropbearkey -y -f /etc/dropbear/dropbear_ed25519_host_key
    else
        sshd_host_keys
    fi 2>/dev/null | awk '$1 == "ssh-ed25519" { print $1, $2; exit }')
    [ -n "$host_key" ] || fail "its SSH server has no Ed25519 host key: upgrade it, or let it forward with --kind other"
}

write_start_script() {
    # Before dnsmasq, which has 19, and before the flash is unmounted. procd calls `running` for each new service.
    printf '%s\n' '#!/bin/sh /etc/rc.common' START=18 STOP=89 EXTRA_COMMANDS=running 'running() { :; }' "start() { $home/receiver boot; }" \
        "stop() { $home/receiver shutdown; }" | put $start && chmod 755 $start &&
        ln -sf ../init.d/$name $boot_link && ln -sf ../init.d/$name $shutdown_link
}

# sysupgrade packs the files before any shutdown. It calls these functions in order, and its standard output may be the archive.
write_upgrade_hook() {
    printf '%s\n' "router_hosts_copy_save() { [ \"\$CONF_BACKUP_LIST\" = 1 ] || $home/receiver shutdown >&2 || true; }" \
        "sysupgrade_init_conffiles=\"router_hosts_copy_save \$sysupgrade_init_conffiles\"" | put $upgrade_hook
}

# keep_in_upgrades [PATH...]: lists these and our other files for a firmware upgrade.
keep_in_upgrades() { printf '%s\n' $home/ "$@" "$keys" $kept | put $kept; }

write_openwrt_files() {
    case $kind in
    openwrt) write_start_script && write_upgrade_hook && keep_in_upgrades $start $boot_link $shutdown_link $upgrade_hook ;;
    access-point) keep_in_upgrades && { [ -e /etc/config/dhcp ] || { mkdir -p /etc/config && : >/etc/config/dhcp; }; } ;;
    esac
}

# OpenWrt drops an option, or its jail lacks the file, unless that exists when dnsmasq starts.
create_places() {
    { [ -z "$has_dhcp" ] || mkdir -p $reserved; } && { [ -z "$has_servers" ] || [ -e $servers ] || : >$servers; } &&
        { [ "${records%/*}" != $home ] || : >>"$records"; }
}

set_options() {
    { [ -z "$has_dhcp" ] || uci set "$section.dhcphostsfile=$reserved"; } &&
        { [ -z "$has_servers" ] || uci set "$section.serversfile=$servers"; } && uci commit dhcp
}

# The lines for a dnsmasq on another system.
our_lines() {
    echo "addn-hosts=$dir"
    [ -z "$has_dhcp" ] || echo "dhcp-hostsfile=$reserved # $name"
    [ -z "$has_servers" ] || echo "servers-file=$servers # $name"
    [ "${records%/*}" != $home ] || echo "conf-file=$records # $name"
}

add_settings() { if [ "$kind" = openwrt ]; then set_options; else add_line "$conf" "$(our_lines)"; fi; }

has_settings() {
    if [ "$kind" = openwrt ]; then
        { [ -z "$has_dhcp" ] || { [ -d $reserved ] && grep -qsx dhcp-hostsfile=$reserved "$main"; }; } &&
            { [ -z "$has_servers" ] || { [ -e $servers ] && grep -qsx servers-file=$servers "$main"; }; }
    else
        [ "$(grep -s "$ours" "$conf")" = "$(our_lines)" ]
    fi
}

# Sets $must_restart if there were any.
remove_settings() {
    must_restart=''
    if grep -qs "$ours" "$conf"; then remove_line "$conf" && must_restart=1 || return; fi
    for option in dhcphostsfile serversfile; do
        case $(uci -q get "$section.$option" 2>/dev/null) in "$home"/*)
            uci delete "$section.$option" && uci commit dhcp && must_restart=1 || return
        esac
    done
}

write_scripts() {
    printf '%s\n' "${setup:?}" | put $home/setup && printf '%s\n' "${disable:?}" | put $home/disable &&
        printf '%s\n' "${luci:?}" | put $home/luci &&
        printf '%s\n' "${receiver:?}" | put $home/receiver && chmod 755 $home/receiver
}

write_files() {
    for path in "$keys" "${keys%/*}" $conf $luci_settings; do
        [ -e "$path" ] || case "$created " in *" $path "*) ;; *) created="$created $path" ;; esac
    done
    rm -f $run/rejected* $run/recorded
    # Edits are allowed for one cluster.
    [ -n "$is_same_cluster" ] || rm -f $home/allow-edits
    # A new id ends the open sessions.
    mkdir -p $home $run "$dir" && touch $run/fresh && (umask 077 && mkdir -p "${keys%/*}") &&
        printf "%s='%s'\n" id "$$-$(date +%s)" kind "$kind" dir "$dir" keys "$keys" \
            conf "$conf" records "$records" created "$created" | put $home/settings &&
        write_scripts && write_openwrt_files && create_places && { [ -z "$is_new" ] || add_settings; } &&
        { [ "$earlier_keys" = "$keys" ] || ! grep -qs "$ours" "$earlier_keys" || remove_line "$earlier_keys"; } &&
        authorize "$1"
}

# authorize PUBLIC_KEY
authorize() { add_line "$keys" "command=\"$home/receiver\",no-port-forwarding,no-agent-forwarding,no-X11-forwarding,no-pty $1 $name"; }

# replace_key PUBLIC_KEY: a new id ends the sessions of the old key. An attempt that fails in between can be repeated.
replace_key() {
    id="id='$(echo "$1" | sha256sum | cut -c-16)'"
    { grep -qsF " $1 $name" "$keys" || authorize "$1"; } &&
        { grep -qxF "$id" $home/settings || sed "s/^id=.*/$id/" $home/settings | put $home/settings; }
}

# install_receiver KIND PUBLIC_KEY [FORMER_KEY...]: with the KIND `openwrt,access-point`, the router decides.
install_receiver() {
    earlier_kind=$kind kind=dnsmasq
    [ ! -e /etc/openwrt_release ] || kind=openwrt
    [ "$(id -u)" = 0 ] || fail "this user is not root: log in as root"
    [ ! -e /etc/router-hosts/node.toml ] ||
        fail "it has a node, which writes the hosts itself: run \`router-hosts dns connect\` there"
    case "$kind $1" in
    'openwrt access-point') kind=access-point ;;
    'openwrt openwrt,access-point') has_dnsmasq || kind=access-point ;;
    *) [ "${1%,*}" = $kind ] || fail "it is of the kind $kind: use --kind $kind" ;;
    esac
    if [ $kind = access-point ]; then prepare_access_point; else find_dnsmasq; fi
    find_ssh_server
    free=$(df -k /etc | awk 'END { print $(NF - 2) }')
    [ "$free" -ge 96 ] || fail "its flash or disk is full: /etc has $free KiB free, and needs 96; delete files or packages there"
    is_new='' is_same_cluster='' old_key=$(grep -s "$ours" "$keys")
    shift
    for key; do case $old_key in *"$key"*) is_same_cluster=1 ;; esac; done
    if [ "$earlier_kind $kind" = 'openwrt access-point' ]; then
        # No node would keep that copy current.
        sh $home/setup remove || exit
        created=''
    elif [ $kind != access-point ] && ! has_settings; then
        is_new=1 ranges=$(ranges)
        refuse_staged_changes
        # shellcheck disable=SC3013 # ash and dash have -nt
        [ "$kind" != openwrt ] || [ ! /etc/config/dhcp -nt "$main" ] ||
            echo "warning: the router's /etc/config/dhcp had changes that dnsmasq had not read; they are in effect now"
        fault=$(test_dnsmasq) ||
            fail "its dnsmasq needs a restart, and would not start again; correct its settings first: $(echo "$fault" | sed -n '$p')"
    fi
    trap 'exit 1' HUP INT TERM PIPE
    [ -e $home/settings ] || trap 'remove >/dev/null 2>&1' EXIT
    write_files "$1" || fail "its files cannot be written: check that /etc is writable, and has free space"
    if [ -n "$is_new" ] && ! restart_dnsmasq; then
        remove_settings
        restart_dnsmasq || fail_without_dns
        fail "its dnsmasq does not start with the settings for the copy, and runs without them: see its log there"
    fi
    if [ -n "$is_new" ] && [ "$(ranges)" -lt "$ranges" ]; then
        remove_settings
        restart_dnsmasq || fail_without_dns
        fail "its dnsmasq has switched DHCP off in a network, as it does beside another DHCP server, so the settings for the" \
            "copy are taken back: stop that server or set \`force\` for the network, and restart dnsmasq"
    fi
    [ -z "$old_key" ] || [ -n "$is_same_cluster" ] ||
        echo "warning: the router had the copy of another cluster, or of a router that was removed here; that copy is replaced"
    guard_aliases || echo "warning: procd has refused a trigger, so a CNAME in LuCI that the cluster has stops dnsmasq for seconds"
    [ $kind != access-point ] || echo "kind: $kind"
    [ ! -e $home/allow-edits ] || echo 'edits: allowed'
    echo "host key: $host_key"
}

keep() { trap - EXIT; }

# The receiver has this file while it restarts dnsmasq.
until_receiver_rests() {
    for _ in $(seq 15); do
        [ -e "${records%/*}/.router-hosts-previous" ] || return 0
        sleep 1
    done
}

remove() {
    refuse_staged_changes
    trap '' HUP INT TERM PIPE
    # The receiver begins no restart of its own while this directory exists.
    [ ! -d $run ] || mkdir -p $run/restarting
    until_receiver_rests
    # First, for room on a full flash.
    rm -f $home/hosts $home/records $home/receiver $start $boot_link $shutdown_link $upgrade_hook $kept
    ! grep -qs "$ours" "$keys" || remove_line "$keys" || return
    remove_settings || return
    [ ! -s "$records" ] || must_restart=1 had_records=1
    rm -f "$records"
    for path in $created; do
        if [ -d "$path" ]; then rmdir "$path" 2>/dev/null; elif [ ! -s "$path" ]; then rm -f "$path"; fi
    done
    [ "$kind" != openwrt ] || ubus call service delete "{\"name\":\"$name\"}" 2>/dev/null
    # A receiver of 0.10.0 has no such script, and has written no lease file.
    installed_luci=$(cat $home/luci 2>/dev/null)
    rm -rf $home $run /var/lib/$name /tmp/hosts/$name /tmp/hosts/$name-leases || return
    [ "$kind" = dnsmasq ] || [ -z "$installed_luci" ] || { eval "$installed_luci" && remove_devices; } || return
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

case ${1:-} in
remove) remove ;;
test) test_next_start ;;
put) put "$2" ;;
key) replace_key "$2" ;;
listens) within 10 is_listening ;;
guard) guard_aliases ;;
without-own) without_own_names "$2" ;;
yield) yield_aliases "$(grep -E '^[[:space:]]*option' /etc/config/dhcp)" ;;
esac
