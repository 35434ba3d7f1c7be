#!/bin/sh
# Deletes the configuration and data of the node on this machine, after its program was removed. The .deb package contains
# these lines, too.
set -eu
if [ -e /etc/router-hosts/node.toml ]; then
    data=$(sed -n "s|^ *data_dir *= *[\"']\(/[^\"']*\).*|\1|p" /etc/router-hosts/node.toml | sed 1q)
    data=${data:-/etc/router-hosts/data}
    # MEMBER has the id of the node, and then each member. A node that was set up by hand has its name in node.toml.
    name=$(for file in "$data/MEMBER" /var/lib/router-hosts/MEMBER /etc/router-hosts/node.toml; do
        [ ! -e "$file" ] || awk -F '"' '
            /^\[/ { table = $0 }
            /^id = / { id = $0; if (!table) own = id }
            /^name = "[A-Za-z0-9._-]+"/ && (table == "[node]" || table == "[[members]]" && id == own) { print $2 }' "$file"
    done | sed 1q)
    # A directory of the user may have other files.
    if [ -e "$data/MEMBER" ] || [ -e "$data/raft/IDENTITY" ]; then
        for entry in REPLACED MEMBER raft pki VOTE_FOLDER WEB_KEY TOLD ALARMS OBSERVED CLIENTS ALONE SITE REACHED ADDRESS SHARED_LIST SHARED_REWRITES STATIC_LEASES FOLLOWING ssh \
            STARTING FORMER FORMED RESTORING REVOKED REMOVED; do
            rm -rf "${data:?}/$entry" "$data/$entry.tmp"
        done
        rmdir "$data" 2>/dev/null || left="$data stays, without the log and the keys of the node."
    else
        left="warning: $data has no node. If its disk is not mounted, the data and keys stay there: delete them."
    fi
    case $data in /var/lib/router-hosts | /var/run/router-hosts | /etc/router-hosts/*) ;; *) [ -z "${left:-}" ] || echo "$left" ;; esac
    echo "The node of this machine is deleted, and can never come back as it was. If its cluster has other nodes, remove it"
    echo "there: \`router-hosts cluster remove ${name:-NAME}\`."
    echo "In a pair, first run \`router-hosts cluster continue\` there. Other clusters without a quorum need \`cluster recover\`."
fi
[ ! -x /etc/init.d/router-hosts-names ] || /etc/init.d/router-hosts-names remove
rm -rf /etc/router-hosts /var/lib/router-hosts /var/lib/router-hosts-root
# `router-hosts init` and `join` write these.
for unit in router-hosts.service router-hosts-root.service; do
    rm -rf "/etc/systemd/system/$unit" "/etc/systemd/system/$unit.d" "/etc/systemd/system/multi-user.target.wants/$unit"
done
# `router-hosts backup schedule` writes these. The backups stay.
if [ -d /run/systemd/system ] && [ -e /etc/systemd/system/router-hosts-backup.timer ]; then
    systemctl disable --now router-hosts-backup.timer
fi
rm -f /etc/systemd/system/router-hosts-backup.service /etc/systemd/system/router-hosts-backup.timer
rm -f /etc/systemd/system/timers.target.wants/router-hosts-backup.timer
[ ! -e /etc/crontabs/root ] || sed -i '/# router-hosts backup schedule$/d' /etc/crontabs/root
# `router-hosts vip add` writes these.
rm -f /etc/systemd/system/router-hosts-vip.service /etc/systemd/system/multi-user.target.wants/router-hosts-vip.service
# Without its fixed upstream servers, dnsmasq may resolve no Internet name.
if pinned=$(grep -sxE 'no-resolv|server=[0-9a-f.:]+' /etc/dnsmasq.d/router-hosts-connect.conf); then
    echo "$pinned" >>/etc/dnsmasq.d/upstream-servers.conf
fi
# `router-hosts dns connect` and the node write these. Most are left only if `dns withdraw` has failed.
rm -f /etc/dnsmasq.d/router-hosts-connect.conf /etc/dnsmasq.router-hosts /etc/hosts.router-hosts /etc/pihole/lines.router-hosts
rm -f /etc/unbound/unbound.conf.d/router-hosts-connect.conf /var/lib/unbound/router-hosts-*.zone
rm -rf /tmp/hosts/router-hosts-leases /run/router-hosts-leases /etc/router-hosts-reservations /etc/unbound/router-hosts
[ ! -L /etc/pihole/router-hosts/servers ] || rm -rf /etc/pihole/router-hosts
include='^include-toplevel: .*\[d\]/router-hosts-connect.conf"$'
comment='^# Added by router-hosts\. Keep the next line'
if grep -qs -e "$include" -e "$comment" /etc/unbound/unbound.conf; then
    sed -i -e "\|$include|d" -e "/$comment/d" "$(readlink -f /etc/unbound/unbound.conf)"
fi
rm -f /tmp/hosts/router-hosts /etc/.hosts.before-router-hosts /lib/upgrade/router-hosts-kept.sh
# The names of the cluster would stay as they are now.
if grep -qs '^# BEGIN router-hosts' /etc/hosts && grep -q '^# END router-hosts' /etc/hosts; then
    rest=$(mktemp)
    sed '/^# BEGIN router-hosts/,/^# END router-hosts/d' /etc/hosts >"$rest"
    # In a container, the file is a mount point and cannot be replaced.
    cat "$rest" >/etc/hosts
    rm "$rest"
elif grep -qs '^# router-hosts revision' /etc/hosts; then
    echo "The last names of the cluster are left in /etc/hosts, because that file had no other lines."
fi
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
