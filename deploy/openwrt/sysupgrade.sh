# shellcheck shell=sh
# What an upgrade of OpenWrt and a backup keep of a node. Install it as /lib/upgrade/router-hosts.sh, which sysupgrade reads.
#
# An upgrade keeps everything except the program. A backup omits the Raft state: a node must never start on an older copy of it.
# It also omits all keys, tokens and passwords, because nothing encrypts it. A restored router joins by invitation.

# router_hosts_conffiles LIST: corrects the list of files to keep. Standard output may be the archive.
router_hosts_conffiles() {
    [ -d /etc/router-hosts ] || return 0
    sed -i '\,^/etc/router-hosts/,d; \,^/etc/.*router-hosts-names$,d' "$1"
    [ "$CONF_BACKUP_LIST" = 1 ] || router_hosts_save_names >&2
    # The settings of dnsmasq name the first file, and the directory of the second one. Each may be missing.
    find /etc/dnsmasq.router-hosts /etc/router-hosts-reservations/router-hosts \
        /etc/init.d/router-hosts-names /etc/rc.d/[SK]??router-hosts-names 2>/dev/null >>"$1" || true
    if [ -n "$CONF_BACKUP" ] || [ "$CONF_BACKUP_LIST" = 1 ]; then
        find /etc/router-hosts \( -type f -o -type l \) | while IFS= read -r router_hosts_file; do
            router_hosts_is_private "$router_hosts_file" || echo "$router_hosts_file"
        done >>"$1"
    else
        # The copy is complete only after the node has stopped.
        [ ! -e /etc/init.d/router-hosts ] || /etc/init.d/router-hosts stop
        find /etc/router-hosts \( -type f -o -type l \) >>"$1"
    fi
    router_hosts_keep_script "$1"
}

# router_hosts_is_private FILE: whether a backup must omit it.
router_hosts_is_private() {
    case $1 in */raft/* | */pki/* | */ssh/* | */client/* | *WEB_KEY* | */adguard*.login | */adguard*.tmp) return 0 ;; esac
    # The archive has only the name that a link leads to.
    [ ! -L "$1" ] || return 1
    case $1 in *.backup)
        # Up to version 0.10, a backup has its secrets as plain text.
        ! tail -c 65536 "$1" | grep -q '"secrets_bytes"'
        return
    esac
    grep -q 'PRIVATE KEY-----' "$1" ||
        grep -sE '^[^#]*(token|login)_file' /etc/router-hosts/node.toml | tr "\"'" // | grep -qF "/${1##*/}/"
}

# Saves the hosts for dnsmasq, and a backup for `cluster init --restore`.
router_hosts_save_names() {
    [ -x /etc/init.d/router-hosts-names ] || return 0
    /etc/init.d/router-hosts-names save || echo "warning: the archive lacks the newest hosts of router-hosts: free some flash"
    [ -x /usr/bin/router-hosts ] && [ -d /etc/router-hosts/data/raft ] || return 0

    set -- /etc/router-hosts/names
    rm -f "$1/new.backup"
    router_hosts_said=$(/usr/bin/router-hosts backup create "$1/new.backup" --consistency local --format table 2>&1) &&
        mv "$1/new.backup" "$1/cluster.backup" && rm -f "$1/outdated.backup" && return
    echo "warning: the archive has the hosts of router-hosts, but no current backup of its cluster: $router_hosts_said"
}

# router_hosts_keep_script LIST: keeps this script, for another upgrade before the package is installed again. The copy has
# another name, because opkg refuses to replace a file that belongs to no package. sysupgrade reads it before the original.
router_hosts_keep_script() {
    set -- "$1" /lib/upgrade/router-hosts.sh /lib/upgrade/router-hosts-kept.sh
    # A part of a script would stop sysupgrade.
    [ ! -e "$2" ] || cp "$2" "$3" || rm -f "$3"
    [ ! -e "$3" ] || grep -qxF "$3" "$1" || echo "$3" >>"$1"
}

# sysupgrade calls these functions. It may have read the kept copy of this script already.
sysupgrade_init_conffiles="${sysupgrade_init_conffiles% router_hosts_conffiles} router_hosts_conffiles"
