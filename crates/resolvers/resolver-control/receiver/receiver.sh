#!/bin/sh
# Receives the names of a router-hosts cluster, whose key can run nothing else. `sh setup remove` in this directory removes it.
#
# A request is one line, and its reply ends with `ok`, `send`, `older`, `full MEDIUM BYTES` or `failed WHY`.
#   look                                the clock; then `same`, or the sums of the files, the routes, the leases, the settings and the marks
#   hosts SIZE SHA256 LINEAGE REVISION  replaces the hosts; the bytes follow the reply `send`
#   names SIZE SHA256                   the same for the names of other DHCP servers
#   reservations SIZE SHA256 LINEAGE REVISION
#   servers SIZE SHA256 LINEAGE REVISION
#   records SIZE SHA256 LINEAGE REVISION  replaces the records, and restarts dnsmasq; also replies `later` or `rejected WHY`
#   devices SIZE SHA256                 replaces the lease file for LuCI; `older` while a DHCP server has it
#   entries                             if it allows edits: the lines of the router's own files, and their SHA256
#   disable SIZE SHA256 LINEAGE REVISION LISTED FILE:LINE,...  as `records`, and disables those lines; also replies `waits CAUSE`
#   key ssh-ed25519 BASE64              replaces the cluster's key, and ends the other sessions
#   remove
#
# An access point takes only `look`, `devices`, `key` and `remove`.
#
# A node sends `look` every 3 s, and a small router starts a process slowly. So that request uses the shell's own commands.
set -u
export PATH="$PATH:/usr/sbin:/sbin" LC_ALL=C
umask 022
home=/etc/router-hosts-copy run=/var/run/router-hosts-copy
id='' kind='' dir='' records=''
# The setup asks for the options of dnsmasq before it installs anything.
# shellcheck source=/dev/null
[ "${1:-}" = options ] || . $home/settings
hosts=$dir/router-hosts-copy names=$dir/router-hosts-copy-leases first_id=$id
reserved=$home/reservations/router-hosts servers=$home/servers disabling=$run/disabling
previous=${records%/*}/.router-hosts-previous
# Each backup of OpenWrt has this file, and only a restore or a firmware upgrade writes it again.
host_key=/etc/dropbear/dropbear_ed25519_host_key
# dnsmasq ignores a file whose name begins with a dot.
new=$dir/.router-hosts-$$
# What this session knows: the settings, their paths and that of the leases, their last listing, the marks, and whether flash
# has the hosts.
settings='' watched='' hosts_paths='' leases='' listing='' settings_listing='' marks='' is_saved=''
# The lease file for LuCI, unless the settings rule it out, and who has it: `free`, `dhcp` or `flash`.
devices='' devices_state=''
# The marks that /etc/config/dhcp had when OpenWrt generated its files, and the listing of those files.
# shellcheck disable=SC2034 # for the script `disable`
uci_marks='' marked_generation=''
# The end of a line that was disabled, also after the user has enabled it.
mark_pattern=' # router-hosts [0-9]+: to enable it, remove only the first #[[:space:]]*$'

is_installed() {
    # shellcheck source=/dev/null
    [ -e $home/settings ] && . $home/settings && [ "$id" = "$first_id" ]
}

allows_edits() { [ -e $home/allow-edits ]; }

# The service script and the jail of dnsmasq have its name, too.
dnsmasq_pids() { for pid in $(pidof dnsmasq); do ! readlink "/proc/$pid/exe" | grep -q /dnsmasq || echo "$pid"; done; }

# A signal would end a dnsmasq that has no handler yet.
reload() {
    for pid in $(dnsmasq_pids); do
        ! grep -qs '^SigCgt:.*[13579bdf]$' "/proc/$pid/status" || kill -HUP "$pid"
    done
}

# Succeeds if a new process runs a second after the start. On OpenWrt, `reload` does not notice a file in `conf-dir`, and
# `restart` looks for another DHCP server for seconds, and gives way to one. So procd itself stops the instance.
restart() {
    old_pids=$(echo 0; dnsmasq_pids)
    if [ "$kind" = openwrt ]; then
        ubus call service delete "{\"name\":\"dnsmasq\",\"instance\":\"$instance\"}"
        /etc/init.d/dnsmasq start
    else
        systemctl reset-failed dnsmasq
        systemctl restart dnsmasq || /etc/init.d/dnsmasq restart || return
    fi
    for _ in 1 2 3 4 5; do sleep 1 && dnsmasq_pids | grep -qvxF "$old_pids" && return; done
} </dev/null >/dev/null 2>&1

# Without the first line: a new revision alone is not worth a write.
hosts_sum() { sed 1d "$1" 2>/dev/null | sha256sum; }

# differs FILE NAME_IN_FLASH
differs() { [ -e "$1" ] && [ "$(hosts_sum "$1")" != "$(hosts_sum "$home/$2")" ]; }

# Only on OpenWrt, the hosts and the records are in memory and have a copy in flash. It gets only records that have worked.
is_unsaved() { [ "$kind" = openwrt ] && { differs "$hosts" hosts || differs $run/records records; }; }

# copy FROM TO: replaces a file completely or not at all.
copy() {
    part=${2%/*}/.hosts-$$
    cp "$1" "$part" && sync "$part" 2>/dev/null && mv "$part" "$2" && return
    rm -f "$part"
    return 1
}

# Sets $now to the seconds since the boot.
set_now() { IFS=. read -r now _ </proc/uptime; }

# Each write delays the next by an hour. Hosts that have not changed for 2 minutes may be 8 writes ahead of that.
save() {
    set_now
    next='' changed=''
    [ ! -e $run/next-save ] || read -r next <$run/next-save
    [ ! -e $run/changed ] || read -r changed <$run/changed
    [ "${next:-0}" -gt "$now" ] || next=$now
    [ -z "$is_saved" ] && [ $((next - now)) -le $((now - ${changed:-0} < 120 ? 0 : 8 * 3600)) ] || return 0
    is_unsaved || { is_saved=1 && return; }
    echo $((next + 3600)) >$run/next-save || { rm -f $run/next-save; return; }
    rm -f $run/unsaved $home/.hosts-*
    ! differs "$hosts" hosts || copy "$hosts" $home/hosts || touch $run/unsaved
    ! differs $run/records records || copy $run/records $home/records || touch $run/unsaved
}

# load_saved NAME_IN_FLASH FILE
load_saved() { { sh $home/setup without-own "$home/$1" </dev/null >"$new" || cp "$home/$1" "$new"; } && mv "$new" "$2"; }

free_kib() { df -k "$1" | awk 'END { print $(NF - 2) }'; }

# fits MEDIUM FREE_KIB DIVISOR OLD_FILE: a file may take this share of what is free, or the room of the old one.
fits() {
    room=$((${2:-0} * 1024 / $3))
    [ "$size" -le $room ] || { [ -e "$4" ] && [ "$size" -le "$(wc -c <"$4")" ]; } || ! echo "full $1 $room"
}

# Whether another session has written last, and has sent a request within 7 s.
has_other_writer() {
    set_now
    [ -e $run/writer ] && read -r writer seen <$run/writer && [ "$writer" != $$ ] && [ $((now - seen)) -le 7 ]
}

stay_writer() { [ ! -e $run/writer ] || ! read -r writer _ <$run/writer || [ "$writer" != $$ ] || { set_now && echo $$ "$now" >$run/writer; }; }

# A restored or new cluster has another lineage, and counts anew. So does any cluster after `router add`.
# Nodes that cannot reach each other send other files for one revision, so only a later one replaces the writer.
is_older() {
    [ "$1" != "$devices" ] || { is_dhcp_port_open || has_other_writer; return; }
    [ ! -e $run/fresh ] && [ -e "$hosts" ] && read -r _ _ _ old_lineage old_revision <"$hosts" || return
    [ "$1" != "$names" ] || { has_other_writer; return; }
    [ "$lineage" = "$old_lineage" ] || return
    if [ "$1" = "$records" ] && [ -e $run/recorded ]; then
        read -r old_lineage old_revision <$run/recorded
        [ "$lineage" = "$old_lineage" ] || return
    fi
    [ "$revision" -ge "$old_revision" ] || return 0
    [ "$1" != $reserved ] || [ ! -e $run/reserved ] || read -r old_revision <$run/reserved
    [ "$revision" -le "$old_revision" ] && has_other_writer
}

# has_other_lines FILE: whether the new content has a line that no node writes there.
has_other_lines() {
    name='[A-Za-z0-9_.*-]+'
    case $1 in
    "$records") has_other_directives; return ;;
    "$devices") form="[0-9]+ ([0-9a-f]{2}:){5}[0-9a-f]{2} [0-9.]+ $name [*]" ;;
    "$reserved") form='([0-9a-f]{2}:){5}[0-9a-f]{2},[0-9.]+' ;;
    "$servers") form="server=/$name/[A-Za-z0-9_.:#@%-]*" ;;
    *) form="[0-9a-f]*[:.][0-9a-f:.]+([[:blank:]]+$name)+" ;;
    esac
    grep -qvE "^(#.*|$form)?\$" "$new"
}

# A settings file can run commands as root. dnsmasq reads the rest of a long line as another line, and programs disagree on
# where a line with a control character ends. A failure of a tool counts as another line.
has_other_directives() {
    name='[a-z0-9_][a-z0-9_.-]*' number='[0-9]{1,5}'
    form="# [A-Za-z :.-]*|address=/(\\*\\.)?$name/[0-9a-f:.]+|server=/(\\*\\.)?$name/[A-Za-z0-9_.:#@%-]*|(cname|ptr-record)=$name,$name"
    form="$form|mx-host=$name,$name,$number|srv-host=$name,$name(,$number){3}|dns-rr=$name,$number,[0-9a-f]*|txt-record=$name"
    [ "$(tr -c '\n -~' '?' <"$new" | awk 'length($0) <= 1000' | grep -E "^($form)\$" | sha256sum)" != "$sum  -" ]
}

# Identifies the offered records and the chosen entries together with the router's own settings.
attempt() { echo "$sum $listed $chosen $settings" | sha256sum | cut -c-64; }

# reject WHY: the same attempt is not made again until `router add` or a reboot. That does not hold if the user has edited
# the settings meanwhile, which may be the cause.
reject() {
    why=$(echo "$1" | sed -n '$p')
    failed=$(attempt)
    read_settings
    [ "$(attempt)" != "$failed" ] || echo "$failed $why" >"$run/rejected-$request"
    echo "rejected $why"
}

# Replies if this attempt has failed before.
is_rejected() {
    [ -e "$run/rejected-$request" ] && read -r rejected why <"$run/rejected-$request" && [ "$rejected" = "$(attempt)" ] &&
        echo "rejected $why"
}

# Whether the last restart has begun within 10 s. The clock has whole seconds.
has_restarted() { set_now && [ -e $run/restarted ] && read -r restarted <$run/restarted && [ $((now - restarted)) -le 10 ]; }

# A migration or removal has this directory while it restarts dnsmasq. Of two restarts at a time, one would fail.
is_user_restarting() { [ -d $run/restarting ]; }

is_busy() { is_user_restarting || [ -d $disabling ] || [ -e $run/taking ]; }

# Whether dnsmasq has failed to start because the user has typed an alias that the records have.
is_stopped_by_alias() { [ -z "$(dnsmasq_pids)" ] && sh $home/setup test </dev/null | grep -q 'duplicate CNAME'; }

# After a minute, the directory has lost its owner.
expire_user_restart() {
    is_user_restarting || { restarting_since='' && return; }
    set_now
    [ $((now - ${restarting_since:=$now})) -le 60 ] || rmdir $run/restarting
}

offer_records() {
    # A rejection under the settings of the last `look` would outlast the correction of a newer mistake.
    # shellcheck disable=SC2086 # a list of paths
    if [ -z "$settings" ] || ! is_before $run/read-$$ $watched; then read_settings; fi
    if [ -z "$records" ]; then
        echo 'failed request'
    elif is_rejected; then
        return
    elif is_busy || { has_restarted && ! is_stopped_by_alias; }; then
        echo later
    else
        # Also records that cause no restart change the time of the directory, so the start is noted before.
        # shellcheck disable=SC2086 # a list of paths
        (set -f && is_unread "$pid_file" $sources)
        receive "$records"
    fi
}

restore_records() { mv "$previous" "$records"; }

# Restarts dnsmasq with the new records, or else keeps the previous ones. A dnsmasq that the user has stopped stays so.
take_records() {
    if [ -e "$records" ] && [ "$(sha256sum <"$records")" = "$sum  -" ]; then echo ok && return; fi
    must_start=''
    ! is_stopped_by_alias || must_start=1
    if has_restarted && [ -z "$must_start" ]; then echo later && return; fi
    fault=$(dnsmasq --test -C "$new" 2>&1) || { reject "$fault"; return; }

    if ! { echo "$now" >$run/restarted && echo $$ >$run/taking && start_guard && { [ ! -e "$records" ] || cat "$records"; } >"$previous"; }; then
        echo 'failed write'
    elif is_user_restarting || ! is_installed; then
        # A migration or removal that begins its restart after this test waits until $previous is gone.
        rm -f "$previous" $run/restarted $run/taking
        echo later
        return
    elif ! put "$records"; then
        echo 'failed write'
    elif ! fault=$(sh $home/setup test </dev/null); then
        restore_records
        reject "$fault"
    elif [ -n "$must_start$(dnsmasq_pids)" ] && ! restart; then
        restore_records
        if restart; then fault='it has not started with the new ones'; else fault='it has not started again, so DNS and DHCP are down'; fi
        reject "$fault; see its log"
    else
        # The first records after `router add` or a boot do not wait: the hosts have just used the write of this hour.
        if [ -e $run/recorded ]; then keep_records; else keep_records at-once; fi
        echo ok
    fi
    rm -f "$previous" $run/taking
    note_start
}

# is_running PID_FILE
is_running() { grep -qs '^State:.[^Z]' "/proc/$(cat "$1")/status"; }

is_changing() { is_running $run/taking || is_running $disabling/owner; } 2>/dev/null

# Starts the process that ends a change of a killed session, so that dnsmasq runs also without a node. It has another name
# than the receiver, and a session of its own where BusyBox has `setsid`.
start_guard() {
    $(command -v setsid) sh $home/receiver guard &
    echo $! >$run/guard
} </dev/null >/dev/null 2>&1

# Only the newest guard acts.
guard() {
    trap '' HUP INT TERM
    while sleep 1 && is_changing; do :; done
    [ "$(cat $run/guard)" = $$ ] && is_installed || return
    # The request of the killed session is unknown.
    request=guard sum='' revision='' listed='' chosen=''
    [ ! -e $run/taking ] || resume_restart
    [ ! -d $disabling ] || resume_disabling
}

# A session that was killed in take_records may have stopped dnsmasq, or not have restarted it.
resume_restart() {
    read_settings
    set_now
    echo "$now" >$run/restarted
    if sh $home/setup test && restart; then
        keep_records
    elif [ -e "$previous" ]; then
        restore_records && sh $home/setup test && restart
    fi
    rm -f "$previous" $run/taking
    note_start
}

# keep_records [at-once]: notes records that have worked, for the next write to flash.
keep_records() {
    [ "$kind" != openwrt ] || copy "$records" $run/records || touch $run/unsaved
    [ $# = 0 ] || ! differs $run/records records || copy $run/records $home/records || touch $run/unsaved
    set_now
    [ -z "$revision" ] || echo "$lineage $revision" >$run/recorded
    echo "$now" >$run/changed
    echo $$ "$now" >$run/writer
}

# Our own files have made the directory newer than dnsmasq, which is no sign of unread settings.
# shellcheck disable=SC2086,SC3013 # a list of paths; ash and dash have -nt
note_start() { [ ! -e "$pid_file" ] || [ $run/restarted -nt "$pid_file" ] || (set -f && start_of $sources >$run/start); }

# The jail of dnsmasq has the inode of the servers file.
put() { if [ "$1" = $servers ]; then cat "$new" >"$1"; else { [ "$medium" = memory ] || sync "$new" 2>/dev/null; } && mv "$new" "$1"; fi; }

receive() {
    case $size in '' | 0* | *[!0-9]* | ??????????*) echo 'failed request' && return ;; esac
    case ${revision:=0} in *[!0-9]* | ???????????????????*) echo 'failed request' && return ;; esac
    if is_older "$1"; then echo older && return; fi
    mkdir -p "$dir"
    medium=disk new=${1%/*}/.router-hosts-$$
    [ "$kind" = dnsmasq ] || medium=memory
    case "$kind $1" in "openwrt $home"/*) medium=flash ;; esac
    # dnsmasq needs several times the size of the file.
    fits memory "$(awk '/^Mem(Free|Available):/ { kib = $2 } END { print kib }' /proc/meminfo)" 10 "$1" || return
    fits $medium "$(free_kib "${1%/*}")" 2 "$1" || return
    [ "$kind $1" != "openwrt $hosts" ] || fits flash "$(free_kib $home)" 2 $home/hosts || return
    [ "$kind $1" != "openwrt $records" ] || fits flash "$(free_kib $home)" 2 $home/records || return
    echo send
    # The second cat takes what a failed write has left, which must not be read as requests.
    head -c "$size" | { cat >"$new"; cat >/dev/null; }
    is_installed || exit
    if [ ! -e "$new" ] || [ "$(wc -c <"$new")" -lt "$size" ]; then
        echo "full $medium 0"
    elif [ "$(sha256sum <"$new")" != "$sum  -" ]; then
        echo 'failed sum'
    elif has_other_lines "$1"; then
        echo 'failed lines'
    elif is_older "$1"; then
        echo older
    elif [ "$request" = disable ]; then
        take_disabling
    elif [ "$1" = "$records" ]; then
        take_records
    elif put "$1"; then
        set_now
        echo $$ "$now" >$run/writer
        [ "$1" != "$hosts" ] || { rm -f $run/fresh; echo "$now" >$run/changed; }
        [ "$1" != $reserved ] || echo "$revision" >$run/reserved
        [ "$1" = "$devices" ] || reload
        echo ok
    else
        echo 'failed write'
    fi
    rm -f "$new"
}

# replace_key TYPE BASE64: anything but a key could add a line or an option to authorized_keys.
replace_key() {
    case $2 in *[!A-Za-z0-9+/]*) echo 'failed key' && return ;; esac
    if [ "$1 ${#2}" != 'ssh-ed25519 68' ]; then echo 'failed key' && return; fi
    if sh $home/setup key "$1 $2" </dev/null; then echo ok; else echo 'failed write'; fi
    # This session goes on under the new id.
    is_installed || first_id=$id
}

# lines TAG FILE COUNT
lines() { [ ! -r "$2" ] || awk -v tag="$1" -v count="$3" 'NR <= count { print tag, substr($0, 1, 400) }' "$2"; }

# files PATH[,SUFFIX]...: the files, and those in the directories that pass the suffixes as in `conf-dir`, without our
# reservations and records.
files() {
    for path; do
        find -L "${path%%,*}" -maxdepth 1 -type f ! -name '.*' ! -name '*~' ! -name '#*#' ! -path $reserved \
            ! -name router-hosts-copy-records.conf 2>/dev/null |
            awk -v path="$path" 'BEGIN { count = split(path, rules, ",") } {
                wants = wanted = 0
                for (i = 2; i <= count; i++) {
                    end = rules[i]; star = sub(/^\*/, "", end); wants += star
                    if (end == "" || substr($0, length($0) - length(end) + 1) != end) continue
                    if (star) wanted = 1; else next
                }
                if (wanted || !wants) print
            }'
    done
}

# contents TAG FILE: its lines without comments, up to 256 KiB and 256 rules that only block. A file with other lines is
# reported if it is longer. `named cut` tells a node that follows the router of any other line that is left out.
contents() {
    awk -v tag="$1" -v file="$2" -v mark="$mark_pattern" '
        (bytes += length($0) + 1) > 262144 && others { print "cut", file; exit }
        /^[ \t]*(#|$)/ { next }
        { sub(mark, "") }
        /^(address|local|server)=\/.*[\/#]$|^address=\/.*\/(0[.]0[.]0[.]0|127[.][0-9.]*|::1?)$/ {
            if (bytes <= 262144 && ++blocks <= 256) print tag, $0
            next
        }
        bytes > 262144 { print "named cut"; exit }
        /^address=\// { if (++wildcards <= 256) print tag, $0; else if (wildcards == 257) print "named cut"; next }
        { others++; print tag, $0 }' <"$2"
}

# texts TAG PATH[,SUFFIX]...
texts() {
    tag=$1
    shift
    files "$@" | while read -r file; do contents "$tag" "$file"; done
}

# The options in $settings, without quotes, comments and the spaces that dnsmasq allows around their names.
options() { echo "$settings" | tr -d '"' | sed -nE 's/[[:space:]]+(#.*)?$//; s/^set[[:space:]]+([a-z4-]*)[[:space:]]*(=?)[[:space:]]*/\1\2/p'; }

# paths KEYS: the paths that these options name.
paths() { options | sed -nE "s@^($1)=(/[A-Za-z0-9_./,*~-]*).*@\2@p" | sort -u; }

# The arguments of dnsmasq as lines of a file: those of its process, or else those for the next start of Debian's service.
# shellcheck disable=SC1091,SC2086 # a file of the router, with a list of words
arguments() {
    { tr '\0' '\n' <"/proc/$(cat "$pid_file")/cmdline" | awk 'NR == 1 && /dnsmasq$/ { runs = 1 } runs; END { exit !runs }' ||
        (set +u -f && . /etc/default/dnsmasq >&2 && printf '%s\n' $DNSMASQ_OPTS); } </dev/null 2>/dev/null | awk 'BEGIN {
            split("conf-file conf-dir dhcp-range dhcp-host dhcp-ignore dhcp-leasefile read-ethers domain interface " \
                "except-interface no-dhcp-interface dhcp-lease-max leasefile-ro server address port", names)
        }
        /^-[C7FGJlZsiI2X9SAp]/ { $0 = "--" names[index("C7FGJlZsiI2X9SAp", substr($0, 2, 1))] (length($0) > 2 ? "=" : "") substr($0, 3) }
        !/^-/ { $0 = key "=" $0 }
        { key = /^--[^=]*$/ ? $0 : "" }
        /^--(.*=|read-ethers|leasefile-ro)/ { print substr($0, 3) }'
}

# Sets $settings to the tagged lines of one dnsmasq, $sources to the paths of its options, and $pid_file. On OpenWrt, that is
# the first instance. An included file can include others.
# shellcheck disable=SC2046,SC2086,SC3013 # lists of paths; ash and dash have -nt
read_settings() {
    pid_file=/var/run/dnsmasq.pid sources='' found=''
    for file in /var/run/dnsmasq/*.pid; do [ ! -e "$file" ] || [ "$pid_file" -nt "$file" ] || pid_file=$file; done
    if [ -e /etc/openwrt_release ]; then
        instance=$(uci -X show dhcp | sed -n 's/^dhcp\.\(.*\)=dnsmasq$/\1/p' | head -n 1)
        [ ! -e /var/run/dnsmasq/dnsmasq.$instance.pid ] || pid_file=/var/run/dnsmasq/dnsmasq.$instance.pid
        # OpenWrt restarts dnsmasq itself if it generates other settings, so they are no source.
        main=/var/etc/dnsmasq.conf.$instance
        settings=$(texts set $main)
    else
        main=/etc/default/dnsmasq found='/etc/dnsmasq.conf /etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new'
        settings=$(arguments | sed 's/^/set /')
    fi
    set -f
    while
        for path in $(paths 'conf-file|conf-dir'); do
            case "$sources $found " in *" $path "* | *" $path,"*) ;; *) found="$found $path" ;; esac
        done
        [ -n "$found" ]
    do
        settings=$(texts set $found; echo "$settings") sources="$sources $found" found=''
    done
    own=$(paths 'dhcp-hostsfile|dhcp-hostsdir'; ! options | grep -q ^read-ethers || echo /etc/ethers)
    entries=$(texts entry $own)
    watched="$main $pid_file /var/run/dnsmasq /etc/config/dhcp /etc/radvd.conf $home/allow-edits ${host_key%/*}"
    # Of the directories, only OpenWrt's file with the user's entries counts: other files there change with each lease.
    own_hosts='' hosts_paths=$(paths 'addn-hosts|hostsdir')
    for path in /etc/hosts "/tmp/hosts/dhcp.${instance:-}" $(paths addn-hosts); do
        case $path in */router-hosts-copy*) ;; *) [ ! -f "$path" ] || own_hosts="$own_hosts $path" ;; esac
    done
    for path in $sources $own $own_hosts; do watched="$watched ${path%%,*}"; done
    set +f
    leases=$(options | sed -n 's/^dhcp-leasefile=//p' | head -n 1)
    [ -n "$leases" ] || [ ! -e /var/lib/dnsmasq/dnsmasq.leases ] || leases=/var/lib/dnsmasq/dnsmasq.leases
    : "${leases:=/var/lib/misc/dnsmasq.leases}"
}

# start_of PATH...: identifies the running dnsmasq together with the present content of these settings.
start_of() { echo "$(date -r "$pid_file" +%s) $(cat "$pid_file") $(texts set "$@" | sha256sum)"; }

# is_unread PID_FILE PATH...: whether the settings differ from those with which dnsmasq has started. A later time alone does
# not tell, because an editor changes that of the directory. So the sum is noted while no time is later.
# shellcheck disable=SC3013 # ash and dash have -nt
is_unread() {
    pid_file=$1
    shift
    [ -e "$pid_file" ] || return
    start=$(start_of "$@")
    [ "$start" != "$(cat $run/start 2>/dev/null)" ] || return
    touch $run/now
    for file in $(files "$@"; for path; do echo "${path%%,*}"; done); do
        [ ! "$file" -nt "$pid_file" ] || [ "$file" -nt $run/now ] || return 0
    done
    echo "$start" >$run/start
    return 1
}

# written_at FILE: a restore keeps the time of the last edit, but not this one. OpenWrt has no `stat`.
# shellcheck disable=SC2012 # the path has no spaces
written_at() { TZ=UTC0 ls -lLnc --full-time "$1" 2>/dev/null | awk '{ print $6 "T" $7 }'; }

# Whether a backup was restored after dnsmasq's last reload. Only times of one boot can be compared.
# shellcheck disable=SC3012 # ash and dash compare texts
is_restore_unread() {
    [ "$kind" = openwrt ] || return
    restored=$(written_at $host_key)
    [ -s $run/restored ] || echo "$restored" >$run/restored
    [ "$restored" != "$(cat $run/restored)" ] && [ "$restored" \> "$(written_at "$main")" ]
}

# What dnsmasq does with our files, and whether it needs a restart.
# shellcheck disable=SC2086 # a list of paths
flags() (
    set -f
    ! options | grep -qx "dhcp-hostsfile=${reserved%/*}" || [ ! -d ${reserved%/*} ] || echo reserves
    ! options | grep -qx "servers-file=$servers" || echo servers
    state=unread
    for path in $sources; do
        case ${path%%,*} in "$records" | "${records%/*}" | "${records%/*}/") state='read' ;; esac
    done
    echo records $state
    if is_restore_unread || is_unread "$pid_file" $sources; then echo restart; fi
    ! allows_edits || echo allows-edits
)

# Changes when the user edits a hosts file, and again when dnsmasq has restarted with that file.
# shellcheck disable=SC3013 # ash and dash have -nt
own_hosts_sum() {
    for file in $own_hosts; do
        head -c 262144 "$file"
        [ ! "$file" -nt "$pid_file" ] || echo edited
    done | sha256sum
}

# Sets $more_hosts to the user's further files in the directories of hosts files, and $has_odd_path if a list cannot hold
# one. The directories are not watched: our files and those of odhcpd change with each lease.
find_more_hosts() {
    more_hosts='' has_odd_path=''
    for path in $hosts_paths; do
        for file in "$path"/*; do
            [ -f "$file" ] || continue
            case "$own_hosts " in *" $file "*) continue ;; esac
            # OpenWrt writes its next hosts file as dhcp.INSTANCE.PID, and then renames it.
            case $file in /tmp/hosts/dhcp.*.[0-9]*) continue ;; esac
            case ${file##*/} in
            router-hosts-copy* | odhcpd* | *~ | '#'*'#') ;;
            *[!A-Za-z0-9_.,+@-]*) has_odd_path=1 ;;
            *) more_hosts="$more_hosts $file" ;;
            esac
        done
    done
}

# The names without a dot in the user's hosts files. No lease of another server gets them.
# shellcheck disable=SC2086 # lists of paths
short_hosts() {
    find_more_hosts
    [ -z "$has_odd_path" ] && awk '
        FNR == 1 { size = 0 }
        (size += length($0) + 1) > 262144 { exit 1 }
        {
            sub(/#.*/, "")
            for (i = 2; i <= NF; i++) {
                if ($i ~ /[.]/) continue
                if ((bytes += length($1 $i) + 13) > 65536) exit 1
                print "short-host", $1, $i
            }
        }' $own_hosts $more_hosts /dev/null 2>/dev/null && return
    echo short-hosts cut
}

# The user's hosts files that dnsmasq reads.
loaded_hosts() {
    for file in $own_hosts $more_hosts; do
        if [ "$file" != /etc/hosts ] || ! options | grep -qx no-hosts; then echo "$file"; fi
    done
}

# The router's own name, and all names in the user's hosts files that are not blocked. The node reports those that the cluster lacks.
named() {
    read -r machine </proc/sys/kernel/hostname && echo "named machine $machine"
    # shellcheck disable=SC2046 # a list of paths
    set -- $(loaded_hosts)
    awk '
        FNR == 1 { size = 0 }
        (size += length($0) + 1) > 262144 { exit 1 }
        $1 !~ /^(0[.]0[.]0[.]0|127[.].*|::1?)$/ {
            sub(/#.*/, "")
            if (NF > 1 && $1 == last) print "named next line"
            if (NF > 1) last = $1
            for (i = 2; i <= NF; i++) {
                if ((bytes += length($1 $i) + 8) > 65536) exit 1
                print "named", $1, $i
            }
        }' "$@" /dev/null 2>/dev/null && [ -z "$has_odd_path" ] && return
    echo named cut
}

# The files of the settings that do not exist, apart from those that ordinary routers lack. Their names stay in the cluster.
# A node accepts only a receiver that sends the first line.
# shellcheck disable=SC2086 # lists of paths
missing() (
    set -f
    echo named reports gaps
    for path in $sources $own $hosts_paths ${instance:+$main /tmp/hosts/dhcp.$instance}; do
        case ${path%%,*} in
        *router-hosts* | /etc/ethers | /etc/dnsmasq.conf | /etc/dnsmasq.d) ;;
        *) [ -e "${path%%,*}" ] || echo "named missing ${path%%,*}" ;;
        esac
    done
)

# Whether the settings of OpenWrt turn DHCP on in a network. The generated options lack the range at times, as at a boot.
dhcp_pool() {
    [ ! -e /etc/config/dhcp ] || tr -d "\"'" </etc/config/dhcp | awk '
        $1 == "config" { pools += is_on; is_on = ($2 == "dhcp") }
        $1 == "option" && $2 == "ignore" && $3 ~ /^(1|on|true|yes|enabled)$/ { is_on = 0 }
        END { if (pools + is_on) print "named has pool" }'
}

# Sets $devices and $devices_state. Without /etc/config/dhcp, LuCI reads no lease file. An access point may keep its pool in
# that file, because its dnsmasq is disabled.
find_devices() {
    devices='' devices_state=''
    [ "$kind" != dnsmasq ] && [ -e /etc/config/dhcp ] || return 0
    devices_state=dhcp
    if [ "$kind" = openwrt ] || [ -n "$(dnsmasq_pids)" ]; then
        ! options | grep -q ^dhcp-range= && [ -z "$(dhcp_pool)" ] || return 0
    fi
    file=$(luci_lease_file)
    case $(readlink -f "${file%/*}")/ in /tmp/*) devices=$file ;; *) devices_state=flash && return ;; esac
    is_dhcp_port_open || devices_state=free
}

offer_devices() {
    read_settings
    find_devices
    if [ "$devices_state" = free ]; then receive "$devices"; else echo older; fi
}

# The other programs that announce DNS servers for IPv6, and the devices whose static leases odhcpd reads.
announcers() {
    [ ! -s /etc/radvd.conf ] || echo ipv6 radvd
    [ ! -e /etc/init.d/odhcpd ] || uci -X show dhcp | sed -nE '/=dhcp$|\.(ra|dhcpv6|dns|dns_service|mac)=/s/^/ipv6 odhcpd /p'
}

files_state() {
    sha256sum "$hosts" "$names" $reserved $servers "$records" "$devices" 2>/dev/null | sed 's/^/sum /'
    [ -z "$devices_state" ] || echo "devices $devices_state"
    [ ! -s "$records" ] || echo has-records
    [ ! -e $run/unsaved ] || echo unsaved
    lines route /proc/net/route 256
}

# is_before STAMP PATH...: whether these files, and those in these directories, are older than the stamp.
# shellcheck disable=SC3013 # ash and dash have -nt
is_before() {
    stamp=$1
    shift
    for path; do
        for file in "$path" "$path"/*; do [ ! -e "$file" ] || [ "$stamp" -nt "$file" ] || return; done
    done
}

# A listing shows the changes that the times do not: those of a deleted file, and those after the clock was set back.
# A migration deletes the stamp `seen` to learn of the next request.
# shellcheck disable=SC2012,SC2086 # nothing parses it; a list of paths
look() {
    date '+time %s'
    last=$listing
    find_more_hosts
    set -- "$leases" ${devices:+"$devices"} "$hosts" "$names" $reserved $servers $run/unsaved $watched $more_hosts
    listing=$(exec ls -lLni "$@" 2>/dev/null)
    forwarding=0
    read -r forwarding 2>/dev/null </proc/sys/net/ipv6/conf/all/forwarding
    listing="$listing $forwarding"
    if [ "$kind" = access-point ] || [ -n "$devices" ]; then ! is_dhcp_port_open || listing="$listing dhcp"; fi
    while read -r route; do listing="$listing $route"; done </proc/net/route
    [ ! -r /proc/net/if_inet6 ] || while read -r inet6 _; do listing="$listing $inet6"; done </proc/net/if_inet6
    if [ "$listing" = "$last" ] && is_before $run/seen-$$ "$@"; then printf 'same\nok\n' && return; fi
    : >$run/seen-$$
    is_saved='' last=$settings_listing settings_listing=$(exec ls -lLni $watched $more_hosts /dev/null 2>/dev/null)
    if [ "$settings_listing" != "$last" ] || ! is_before $run/read-$$ $watched $more_hosts; then
        : >$run/read-$$
        read_settings
        # shellcheck disable=SC2034 # for read_marks
        generation=$(exec ls -lLnic --full-time "$main" 2>/dev/null)
        facts=$(
            dnsmasq --version | sed 's/^/version /; q'
            flags
            announcers
            echo "own-hosts $(own_hosts_sum)"
            short_hosts
            named
            missing
            dhcp_pool
            [ "$kind" != openwrt ] || echo "named restored $(written_at $host_key)"
            printf '%s\n' "$settings" "$entries" |
                awk '(bytes += length($0) + 1) > 524288 { print "cut", "with the last settings"; exit } NF'
        )
        read_marks
    fi
    find_devices
    files_state
    [ "$devices_state" = free ] || is_from_cluster "$leases" || lines lease "$leases" 2048
    lines 'ipv6 address' /proc/net/if_inet6 257
    printf 'ipv6 forwarding %s\n%s\n%s\nok\n' "$forwarding" "$facts" "$marks"
}

if [ "${1:-}" = options ]; then
    read_settings && echo "main=$main" && echo "$hosts_paths" | sed 's/^/hosts-path=/' && options
    exit
fi
mkdir -p $run "$dir"
trap 'rm -f "$new" $run/seen-$$ $run/read-$$' EXIT
case ${1:-} in
boot)
    sh $home/setup guard
    [ -z "$records" ] || [ -e "$records" ] || [ ! -e $home/records ] || { mkdir -p "${records%/*}" && load_saved records "$records"; }
    [ -e "$hosts" ] || [ ! -e $home/hosts ] || { load_saved hosts "$hosts" && reload; }
    exit
    ;;
shutdown) rm -f $run/next-save && save; exit ;;
esac
# shellcheck source=/dev/null
. $home/disable
# shellcheck source=/dev/null
. $home/luci
if [ "${1:-}" = guard ]; then guard; exit; fi
trap '' PIPE
# The login shell may have printed a line without its end.
printf '\nok\n'
while read -r request size sum lineage revision listed chosen && is_installed; do
    stay_writer
    expire_user_restart
    # A kill may have ended the guard, too.
    if [ -e $run/taking ] || [ -d $disabling ]; then is_running $run/guard 2>/dev/null || start_guard; fi
    [ "$request" = look ] || is_saved=''
    case $request in look | devices | key | remove) ;; *) [ "$kind" != access-point ] || request=refused ;; esac
    case $request in
    look) look ;;
    devices) offer_devices ;;
    hosts) receive "$hosts" ;;
    names) receive "$names" ;;
    reservations) if [ -d ${reserved%/*} ]; then receive $reserved; else echo 'failed request'; fi ;;
    servers) if [ -e $servers ]; then receive $servers; else echo 'failed request'; fi ;;
    records) offer_records ;;
    entries) send_entries ;;
    disable) offer_disabling ;;
    key) replace_key "$size" "$sum" ;;
    remove) if why=$(sh $home/setup remove </dev/null); then echo ok; else echo "failed removal${why:+:${why#error:}}"; fi; exit ;;
    *) echo 'failed request' ;;
    esac
    save
done
# The last changes are saved in time, also if all nodes are off. Only the session that has ended last waits for that.
is_installed && echo $$ >$run/session
has_other_writer || rm -f $run/writer
is_saved=''
while is_installed && is_unsaved && [ "$(cat $run/session)" = $$ ]; do
    save
    sleep 10
done </dev/null >/dev/null 2>&1 &
