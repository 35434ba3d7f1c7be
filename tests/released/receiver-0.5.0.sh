#!/bin/sh
# Receives the hosts of a router-hosts cluster, whose key can run nothing else. `sh setup remove` in this directory removes it.
#
# A request is one line, and its reply ends with `ok`, `send`, `older`, `full MEDIUM BYTES` or `failed WHY`.
#   state                               the clock, the sums of the files, the routes, the leases and the settings of DHCP
#   hosts SIZE SHA256 LINEAGE REVISION  replaces the hosts; the bytes follow the reply `send`
#   names SIZE SHA256                   the same for the names of other DHCP servers
#   reservations SIZE SHA256 LINEAGE REVISION
#   remove
set -u
export PATH="$PATH:/usr/sbin:/sbin" LC_ALL=C
umask 022
home=/etc/router-hosts-copy run=/var/run/router-hosts-copy
id='' kind='' dir='' leases='' domain=''
# The setup asks for the options of dnsmasq before it installs anything.
# shellcheck source=/dev/null
[ "${1:-}" = options ] || . $home/settings
hosts=$dir/router-hosts-copy names=$dir/router-hosts-copy-leases first_id=$id
reserved=$home/reservations/router-hosts
# dnsmasq ignores a file whose name begins with a dot.
new=$dir/.router-hosts-$$

is_installed() {
    # shellcheck source=/dev/null
    [ -e $home/settings ] && . $home/settings && [ "$id" = "$first_id" ]
}

# The service script and the jail of dnsmasq have its name, too. A signal would end them, and a dnsmasq without a handler.
reload() {
    for pid in $(pidof dnsmasq); do
        readlink "/proc/$pid/exe" | grep -q /dnsmasq || continue
        ! grep -qs '^SigCgt:.*[13579bdf]$' "/proc/$pid/status" || kill -HUP "$pid"
    done
}

# Without the first line: a new revision alone is not worth a write.
hosts_sum() { sed 1d "$1" 2>/dev/null | sha256sum; }

# Only on OpenWrt, the hosts are in memory and have a copy in flash.
is_unsaved() { [ "$kind" = openwrt ] && [ -e "$hosts" ] && [ "$(hosts_sum "$hosts")" != "$(hosts_sum $home/hosts)" ]; }

seconds() { cut -d. -f1 /proc/uptime; }

# Each write delays the next by an hour. Hosts that have not changed for 2 minutes may be 8 writes ahead of that.
save() {
    now=$(seconds) next=$(cat $run/next-save 2>/dev/null) changed=$(cat $run/changed 2>/dev/null)
    [ "${next:-0}" -gt "$now" ] || next=$now
    [ $((next - now)) -le $((now - ${changed:-0} < 120 ? 0 : 8 * 3600)) ] && is_unsaved || return 0
    echo $((next + 3600)) >$run/next-save || { rm -f $run/next-save; return; }
    rm -f $run/unsaved $home/.hosts-*
    cp "$hosts" $home/.hosts-$$ && sync $home/.hosts-$$ 2>/dev/null && mv $home/.hosts-$$ $home/hosts && return
    rm -f $home/.hosts-$$
    touch $run/unsaved
}

free_kib() { df -k "$1" | awk 'END { print $(NF - 2) }'; }

# fits MEDIUM FREE_KIB DIVISOR OLD_FILE: a file may take this share of what is free, or the room of the old one.
fits() {
    room=$((${2:-0} * 1024 / $3))
    [ "$size" -le $room ] || { [ -e "$4" ] && [ "$size" -le "$(wc -c <"$4")" ]; } || ! echo "full $1 $room"
}

# A restored or new cluster has another lineage, and counts anew. So does any cluster after `router add`.
is_older() {
    [ "$1" != "$names" ] && [ -e "$hosts" ] && [ ! -e $run/fresh ] && read -r _ _ _ old_lineage old_revision <"$hosts" &&
        [ "$lineage" = "$old_lineage" ] && [ "$revision" -lt "$old_revision" ]
}

receive() {
    case $size in '' | 0* | *[!0-9]* | ??????????*) echo 'failed request' && return ;; esac
    case ${revision:=0} in *[!0-9]* | ???????????????????*) echo 'failed request' && return ;; esac
    if is_older "$1"; then echo older && return; fi
    mkdir -p "$dir"
    medium=disk new=${1%/*}/.router-hosts-$$
    [ "$kind" != openwrt ] || medium=memory
    [ "$kind $1" != "openwrt $reserved" ] || medium=flash
    # dnsmasq needs several times the size of the file.
    fits memory "$(awk '/^Mem(Free|Available):/ { kib = $2 } END { print kib }' /proc/meminfo)" 10 "$1" || return
    fits $medium "$(free_kib "${1%/*}")" 2 "$1" || return
    [ "$kind $1" != "openwrt $hosts" ] || fits flash "$(free_kib $home)" 2 $home/hosts || return
    echo send
    # The second cat takes what a failed write has left, which must not be read as requests.
    head -c "$size" | { cat >"$new"; cat >/dev/null; }
    is_installed || exit
    if [ ! -e "$new" ] || [ "$(wc -c <"$new")" -lt "$size" ]; then
        echo "full $medium 0"
    elif [ "$(sha256sum <"$new")" != "$sum  -" ]; then
        echo 'failed sum'
    elif is_older "$1"; then
        echo older
    elif { [ $medium = memory ] || sync "$new" 2>/dev/null; } && mv "$new" "$1"; then
        [ "$1" != "$hosts" ] || { rm -f $run/fresh; seconds >$run/changed; }
        reload
        echo ok
    else
        echo 'failed write'
    fi
    rm -f "$new"
}

# lines TAG FILE COUNT
lines() { [ ! -r "$2" ] || awk -v tag="$1" -v count="$3" 'NR <= count { print tag, substr($0, 1, 400) }' "$2"; }

# files PATH[,SUFFIX]...: the files, and those in the directories that pass the suffixes as in `conf-dir`, without block
# lists and our reservations.
files() {
    for path; do
        find -L "${path%%,*}" -maxdepth 1 -type f -size -512 ! -name '.*' ! -name '*~' ! -name '#*#' ! -path $reserved 2>/dev/null |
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

texts() { files "$@" | while read -r file; do awk 1 "$file"; done; }

# paths KEYS: the paths that these options in $settings name.
paths() { echo "$settings" | sed -nE "s@^($1)=(/[A-Za-z0-9_./,*~-]*).*@\2@p" | sort -u; }

# The arguments of dnsmasq as lines of a file: those of its process, or else those for the next start of Debian's service.
# shellcheck disable=SC1091,SC2086 # a file of the router, with a list of words
arguments() {
    { tr '\0' '\n' <"/proc/$(cat "$pid_file")/cmdline" | awk 'NR == 1 && /dnsmasq$/ { runs = 1 } runs; END { exit !runs }' ||
        (set +u -f && . /etc/default/dnsmasq >&2 && printf '%s\n' $DNSMASQ_OPTS); } </dev/null 2>/dev/null | awk 'BEGIN {
            split("conf-file conf-dir dhcp-range dhcp-host dhcp-ignore dhcp-leasefile read-ethers domain interface " \
                "except-interface no-dhcp-interface dhcp-lease-max leasefile-ro", names)
        }
        /^-[C7FGJlZsiI2X9]/ { $0 = "--" names[index("C7FGJlZsiI2X9", substr($0, 2, 1))] (length($0) > 2 ? "=" : "") substr($0, 3) }
        !/^-/ { $0 = key "=" $0 }
        { key = /^--[^=]*$/ ? $0 : "" }
        /^--(.*=|read-ethers|leasefile-ro)/ { print substr($0, 3) }'
}

# Passes the options that concern DHCP, without quotes and the spaces that dnsmasq allows around their names.
options() {
    tr -d '"' |
        sed -nE 's/^[[:space:]]*((conf-(file|dir)|dhcp-(range|host|lease|ignore)|read-ethers|leasefile-ro|domain|(except-|no-dhcp-|no-dhcpv4-)?interface)[a-z-]*)[[:space:]]*(=?)[[:space:]]*/\1\6/p'
}

# Sets $settings to the options of dnsmasq, $sources to their paths, and $pid_file. An included file can include others.
# shellcheck disable=SC2086,SC3013 # lists of paths; ash and dash have -nt
read_settings() {
    pid_file=/var/run/dnsmasq.pid
    for file in /var/run/dnsmasq/*.pid; do [ ! -e "$file" ] || [ "$pid_file" -nt "$file" ] || pid_file=$file; done
    # OpenWrt restarts dnsmasq itself if it generates other settings, so they are no source.
    settings=$({ texts /var/etc/dnsmasq.conf.*; [ -e /etc/openwrt_release ] || arguments; } | options) sources=''
    found='/etc/dnsmasq.conf /etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new'
    set -f
    while [ -n "$found" ]; do
        settings=$(texts $found | options; echo "$settings") sources="$sources $found" found=''
        for path in $(paths 'conf-file|conf-dir'); do
            case "$sources " in *" $path "*) ;; *) found="$found $path" ;; esac
        done
    done
}

# is_unread PID_FILE PATH...: whether the settings differ from those with which dnsmasq has started. A later time alone does
# not tell, because an editor changes that of the directory. So the sum is noted while no time is later.
# shellcheck disable=SC3013 # ash and dash have -nt
is_unread() {
    pid_file=$1
    shift
    [ -e "$pid_file" ] || return
    start="$(date -r "$pid_file" +%s) $(cat "$pid_file") $(texts "$@" | sha256sum)"
    [ "$start" != "$(cat $run/start 2>/dev/null)" ] || return
    touch $run/now
    for file in $(files "$@"; for path; do echo "${path%%,*}"; done); do
        [ ! "$file" -nt "$pid_file" ] || [ "$file" -nt $run/now ] || return 0
    done
    echo "$start" >$run/start
    return 1
}

# The leases, unless their file is stale; then the ranges and the reservations of the user, if dnsmasq serves DHCP.
# shellcheck disable=SC2046,SC2086 # lists of paths
dhcp() (
    read_settings
    echo "$settings" | grep -q ^leasefile-ro || lines lease "$leases" 2048
    case $settings in *dhcp-range=*) ;; *) return ;; esac
    case $settings in *"dhcp-hostsfile=${reserved%/*}"*) [ ! -d ${reserved%/*} ] || echo reserves ;; esac
    ! is_unread "$pid_file" $sources || echo restart
    # Its leases may have the domain of a range, so it gets their names, too.
    ! echo "$settings" | grep '^domain=.*,' | grep -qiv "^domain=$domain," || echo domain
    {
        echo "$settings" | grep -E '^(dhcp-(range|leasefile|ignore|lease-max)|[a-z4-]*interface)=|^leasefile-ro'
        echo "$settings" | grep ^dhcp-host=
        texts $(paths 'dhcp-hostsfile|dhcp-hostsdir')
        case $settings in *read-ethers*) texts /etc/ethers ;; esac
    } | awk '/^[^#]/ && !seen[$0]++ && ++count <= 2048 { print "own", substr($0, 1, 400) }'
)

state() {
    date '+time %s'
    sha256sum "$hosts" "$names" $reserved 2>/dev/null | sed 's/^/sum /'
    echo "domain $domain"
    [ ! -e $run/unsaved ] || echo unsaved
    lines route /proc/net/route 256
    dhcp
    echo ok
}

if [ "${1:-}" = options ]; then read_settings && echo "$settings"; exit; fi
mkdir -p $run "$dir"
trap 'rm -f "$new"' EXIT
case ${1:-} in
boot) [ -e "$hosts" ] || [ ! -e $home/hosts ] || { cp $home/hosts "$new" && mv "$new" "$hosts" && reload; }; exit ;;
shutdown) rm -f $run/next-save && save; exit ;;
esac
trap '' PIPE
# The login shell may have printed a line without its end.
printf '\nok\n'
while read -r request size sum lineage revision && is_installed; do
    case $request in
    state) state ;;
    hosts) receive "$hosts" ;;
    names) receive "$names" ;;
    reservations) if [ -d ${reserved%/*} ]; then receive $reserved; else echo 'failed request'; fi ;;
    remove) if why=$(sh $home/setup remove </dev/null); then echo ok; else echo "failed removal${why:+:${why#error:}}"; fi; exit ;;
    *) echo 'failed request' ;;
    esac
    save
done
# The last changes are saved in time, also if all nodes are off. Only the session that has ended last waits for that.
is_installed && echo $$ >$run/session
while is_installed && is_unsaved && [ "$(cat $run/session)" = $$ ]; do
    save
    sleep 10
done </dev/null >/dev/null 2>&1 &
