# shellcheck shell=sh disable=SC2154 # inside.sh reads this
# The .ipk on a system with busybox and stubs of OpenWrt's functions.

# install_version VERSION: what opkg does with a package, and with the one that it replaces.
install_version() {
    rm -rf "$work/ipk"
    mkdir "$work/ipk"
    tar -xzf "$work/$1/router-hosts_$1_openwrt_amd64.ipk" -C "$work/ipk"
    [ "$(cat "$work/ipk/debian-binary")" = 2.0 ] || fail "debian-binary"
    if [ -e "$root/tmp/control" ]; then on env PKG_UPGRADE=1 /tmp/control/prerm upgrade; fi
    tar -xzf "$work/ipk/data.tar.gz" -C "$root"
    mkdir -p "$root/usr/lib/opkg/info"
    tar -tzf "$work/ipk/data.tar.gz" | sed -n 's,^\.\(.*[^/]\)$,\1,p' >"$root/usr/lib/opkg/info/router-hosts.list"
    mkdir -p "$root/tmp/control"
    tar -xzf "$work/ipk/control.tar.gz" -C "$root/tmp/control"
    on env PKG_UPGRADE="${2:-}" /tmp/control/postinst configure
}

busybox_system
mkdir -p "$root/lib" "$root/etc/init.d" "$root/var/run"
touch "$root/etc/openwrt_release" "$root/sbin/procd"
install -m 755 "$here/rc.common" "$root/etc/rc.common"
# Debian's busybox has no pgrep.
cat >"$root/bin/pgrep" <<'END'
#!/bin/sh
for process in /proc/[0-9]*; do
    if tr '\0' ' ' 2>/dev/null <"$process/cmdline" | grep -q "$2"; then
        found=1
        echo "${process#/proc/}"
    fi
done
[ -n "$found" ]
END
# procd ends the process of a deleted service, and kills it after 5 s.
cat >"$root/bin/ubus" <<'END'
#!/bin/sh
[ "$3" = delete ] || exit 0
case $4 in
'{"name":"router-hosts"}') id=/tmp/node ;;
'{"name":"router-hosts-root"}') id=/tmp/root ;;
esac
[ -e "$id" ] || exit 4
process=$(cat $id)
rm $id
{ kill "$process" && sleep 5 && kill -KILL "$process"; } >/dev/null 2>&1 &
END
cat >"$root/etc/init.d/dnsmasq" <<'END'
#!/bin/sh
[ "$1" = enabled ] && [ -e /etc/rc.d/S19dnsmasq ]
END
cat >"$root/bin/uci" <<'END'
#!/bin/sh
[ "$*" = "-X show dhcp" ] && echo "dhcp.guest.ignore_hosts_dir='1'"
END
cat >"$root/etc/init.d/cron" <<'END'
#!/bin/sh
echo "$1" >>/tmp/cron
END
chmod +x "$root/etc/init.d/cron" "$root/bin/pgrep" "$root/bin/ubus" "$root/etc/init.d/dnsmasq" "$root/bin/uci"
# An upgrade starts no service that is disabled.
cat >"$root/lib/functions.sh" <<'END'
default_postinst() {
    for service in $(grep ^/etc/init.d/ "/usr/lib/opkg/info/$pkgname.list"); do
        [ "$PKG_UPGRADE" = 1 ] || "$service" enable
        ! "$service" enabled || "$service" start
    done
}
default_prerm() {
    for service in $(grep ^/etc/init.d/ "/usr/lib/opkg/info/$pkgname.list"); do
        [ "$PKG_UPGRADE" = 1 ] || "$service" disable
        "$service" stop
    done
}
END

install_version 1.0.0
is_gone /tmp/node
# procd would restart this node for ever.
mkdir "$root/etc/router-hosts"
echo "not a configuration" >"$root/etc/router-hosts/node.toml"
on /etc/init.d/router-hosts start
wait_for sh -c "grep -q sleep /proc/\$(cat $root/tmp/node)/cmdline"
grep -q node.toml "$root/tmp/errors" || fail "the node did not start"
on /etc/init.d/router-hosts stop
on /etc/init.d/router-hosts-root stop
rm -r "$root/etc/router-hosts" "$root/tmp/errors"

# An access point: dnsmasq is disabled, and has not created the directory of the hosts file.
rm -rf "$root/tmp/hosts"
config=$root/etc/router-hosts/node.toml
on router-hosts cluster init >/dev/null 2>"$work/notes" || fail "cluster init: $(cat "$work/notes")"
serves /tmp/hosts/router-hosts "router-hosts revision"
! grep -q hooks "$config" || fail "a hook for a disabled dnsmasq"
grep -q "dnsmasq is disabled" "$work/notes" || fail "no warning about dnsmasq: $(cat "$work/notes")"
wait_for sh -c "$machine router-hosts cluster status | grep -q '\"verdict\": *\"healthy\"'"
on /etc/init.d/router-hosts stop
on /etc/init.d/router-hosts-root stop
rm -r "$root/etc/router-hosts" "$root/tmp/hosts/router-hosts"
touch "$root/etc/rc.d/S19dnsmasq"
# In place of dnsmasq, a shell with that name notes each signal in /tmp/signals.
mkdir "$root/opt"
cp "$root/bin/busybox" "$root/opt/dnsmasq"
$machine sh -c 'exec -a sh /opt/dnsmasq -c "trap \"echo HUP >>/tmp/signals\" HUP; while :; do /bin/sleep 0.2; done"' &

# As if only the program had been copied to the router.
rm "$root/etc/init.d/router-hosts" "$root/etc/init.d/router-hosts-root" "$root/lib/upgrade/router-hosts.sh"
on router-hosts cluster init >"$work/printed" 2>"$work/notes" || fail "cluster init: $(cat "$work/notes")"
grep -q "dhcp.guest has ignore_hosts_dir" "$work/notes" || fail "no warning about ignore_hosts_dir: $(cat "$work/notes")"
[ -e "$root/lib/upgrade/router-hosts.sh" ] || fail "an upgrade of the firmware would delete the node"
grep -q '"token"' "$work/printed" || fail "cluster init invites no other node: $(cat "$work/printed")"
on router-hosts host add --ip 10.9.0.7 --hostname nas.lan >/dev/null
serves /tmp/hosts/router-hosts nas.lan
wait_for test -s "$root/tmp/signals"
! grep INFO "$root/tmp/errors" || fail "procd logs these lines as errors"
first=$(cat "$root/tmp/node")
grep -q '^Uid:.32768' "/proc/$first/status" || fail "the node has another user"
grep -q '^NoNewPrivs:.1' "/proc/$first/status" || fail "the node may gain privileges"

# The daily backup is one line among those of the user, also after a second command.
crontab=$root/etc/crontabs/root
mkdir -p "$root/etc/crontabs" "$root/mnt/it's 50%"
echo "0 4 * * * reboot" >"$crontab"
for _ in 1 2; do on router-hosts backup schedule "/mnt/it's 50%" >/dev/null 2>"$work/notes" || fail "$(cat "$work/notes")"; done
[ "$(grep -c . "$crontab")" = 2 ] || fail "the crontab has: $(cat "$crontab")"
grep -q restart "$root/tmp/cron" || fail "cron was not started"
rm "$root/mnt/it's 50%"/*.backup
on sh -c "logger() { cat; }; $(sed -n '2s/^\([^ ]* \)\{5\}//p' "$crontab")"
cp "$root/mnt/it's 50%"/*.backup "$work/daily.backup" || fail "the line in the crontab made no backup"

cp "$config" "$work/config"
: >"$root/tmp/log"

# The stop takes longer than procd waits.
kill -STOP "$first"
{ sleep 7 && kill -CONT "$first"; } &
install_version 1.1.0 1
[ "$(cat "$root/tmp/node")" != "$first" ] || fail "the upgrade did not restart the node"
grep -q "shutdown: stopped" "$root/tmp/log" || fail "the node was killed"
wait_for on router-hosts host get nas.lan
cmp "$config" "$work/config" || fail "the upgrade changed the configuration"
[ "$(stat -c %a "$config")" = 640 ] || fail "the upgrade changed the mode of the configuration"

# upgrade_firmware: what sysupgrade does with the files of the package and the node. Its archive has no directories.
upgrade_firmware() {
    # shellcheck disable=SC2016 # for the shell of the machine
    on sh -c ': >/tmp/kept
        for script in /lib/upgrade/*.sh; do [ ! -e "$script" ] || . "$script"; done
        for hook in $sysupgrade_init_conffiles; do $hook /tmp/kept; done'
    sed 's,^/,,' "$root/tmp/kept" | tar -C "$root" -cf "$work/kept.tar" -T -
    (cd "$root" && rm -rf etc/router-hosts lib/upgrade etc/init.d/router-hosts* etc/rc.d/*router-hosts* usr/bin/router-hosts tmp/control tmp/hosts)
    on ubus call service delete '{"name":"router-hosts-root"}' || true
    tar -C "$root" -xf "$work/kept.tar"
}

upgrade_firmware
upgrade_firmware
[ -e "$root/etc/router-hosts/data/MEMBER" ] || fail "the second upgrade of the firmware deleted the node"
on /etc/rc.d/S18router-hosts-names boot
grep -q nas.lan "$root/tmp/hosts/router-hosts" || fail "dnsmasq lacks the hosts without the package"
# opkg would refuse to replace them.
! grep -xFf "$root/usr/lib/opkg/info/router-hosts.list" "$root/tmp/kept" || fail "these files of the package are kept"
install_version 1.1.0
wait_for on router-hosts host get nas.lan
[ "$(stat -c %a "$root/etc/router-hosts/data")" = 700 ] || fail "other users can read the data"

grep -q "backup create" "$crontab" || fail "an upgrade removed the daily backup"
on /tmp/control/prerm remove
grep -q "backup create" "$crontab" || fail "the removal deleted the daily backup"
is_gone /tmp/node /tmp/root /tmp/hosts/router-hosts /etc/rc.d/S95router-hosts /etc/rc.d/K10router-hosts /etc/init.d/router-hosts-names
[ -e "$root/etc/router-hosts/data/MEMBER" ] || fail "the removal deleted the data"

# The archive for other systems replaces the old hook, too.
VERSION=1.1.0 "$here/../../dist/pack.sh" "$program" amd64 "$work/1.1.0" tar.gz
tar -xzf "$work/1.1.0/router-hosts-1.1.0-linux-amd64.tar.gz" -C "$root/tmp"
on /tmp/router-hosts-1.1.0-linux-amd64/install.sh >/dev/null
cmp "$config" "$work/config" || fail "install.sh changed the configuration"
on /etc/init.d/router-hosts enable
on /etc/init.d/router-hosts start
serves /tmp/hosts/router-hosts nas.lan
on /tmp/router-hosts-1.1.0-linux-amd64/install.sh remove >/dev/null
is_gone /tmp/node /tmp/root /tmp/hosts/router-hosts
on /tmp/router-hosts-1.1.0-linux-amd64/install.sh >/dev/null
serves /tmp/hosts/router-hosts nas.lan
on /tmp/router-hosts-1.1.0-linux-amd64/install.sh purge >/dev/null
is_gone /etc/router-hosts /lib/upgrade/router-hosts-kept.sh
[ "$(cat "$crontab")" = "0 4 * * * reboot" ] || fail "after the purge, the crontab has: $(cat "$crontab")"
