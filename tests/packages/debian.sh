# shellcheck shell=sh disable=SC2154 # inside.sh reads this
# The .deb on a bare Debian system: first without a service manager, then with a stub of systemd.

# install_version VERSION [OPTION]
install_version() {
    cp "$work/$1/router-hosts_$1_amd64.deb" "$root/tmp"
    on apt-get install -qy --no-install-recommends ${2:+"$2"} "/tmp/router-hosts_$1_amd64.deb" >"$work/apt" 2>&1 || fail "$(cat "$work/apt")"
}

# The installer of Debian writes it, debootstrap does not.
echo "127.0.0.1 localhost" >"$root/etc/hosts"
install_version 1.0.0
is_gone /etc/router-hosts /var/lib/router-hosts
set_up
stop

# The stub starts the command of the installed unit, and keeps its process id.
install -m 755 "$here/systemctl" "$root/usr/bin/systemctl"
for tool in systemd-sysusers systemd-tmpfiles; do ln -s /bin/true "$root/usr/bin/$tool"; done
mkdir -p "$root/run/systemd/system"
on useradd --system --user-group router-hosts
on router-hosts config install-service >/dev/null
wait_for on router-hosts cluster status
first=$(cat "$root/run/node")

# has_voters NUMBER: whether so many nodes have a vote.
has_voters() {
    [ "$(on router-hosts cluster status | grep -Ec '"role": *"(leader|voter)"')" = "$1" ]
}

# The upgrade replaces the leader of two nodes.
token=$(on router-hosts cluster invite | sed -n 's/.*"token": *"\([^"]*\)".*/\1/p')
"$program" cluster join "$token" --dir "$work/cellar" --name cellar --address 10.9.0.2:50052 --no-service >/dev/null
"$program" serve --config "$work/cellar/node.toml" >"$work/cellar/log" 2>&1 &
cellar=$!
wait_for has_voters 2
: >"$root/tmp/log"
install_version 1.1.0
[ "$(cat "$root/run/node")" != "$first" ] || fail "the upgrade did not restart the node"
grep -q "leadership transferred" "$root/tmp/log" || fail "the upgrade stopped the leader without a transfer"
wait_for on router-hosts host get nas.lan
on router-hosts host add --ip 10.9.0.8 --hostname tv.lan >/dev/null
serves /etc/hosts tv.lan

# The daily backup stays at an upgrade, and its command works.
daily=/etc/systemd/system/router-hosts-backup
mkdir "$root/mnt/my nas"
on router-hosts backup schedule "/mnt/my nas" >/dev/null || fail "backup schedule"
install_version 1.1.0 --reinstall
[ -e "$root/run/timer" ] || fail "the timer does not run"
rm "$root/mnt/my nas"/*.backup
wait_for on sh -c "$(sed -n 's/^ExecStart=//p' "$root$daily.service")"
cp "$root/mnt/my nas"/*.backup "$work/daily.backup" || fail "the unit made no backup"
if command -v systemd-analyze >/dev/null; then
    mkdir "$work/units"
    cp "$root$daily.timer" "$work/units"
    sed "s,^ExecStart=\",&$root," "$root$daily.service" >"$work/units/${daily##*/}.service"
    # It only warns of a line that it ignores.
    warnings=$(systemd-analyze verify "$work/units"/* 2>&1) || fail "$warnings"
    ! echo "$warnings" | grep router-hosts-backup || fail "systemd ignores lines of the units"
fi

on apt-get remove -qy router-hosts >"$work/apt" 2>&1 || fail "$(cat "$work/apt")"
is_gone /usr/bin/router-hosts /run/node /run/root
! grep tv.lan "$root/etc/hosts" || fail "the removal left the node's block"
[ -e "$root$daily.timer" ] || fail "the removal deleted the timer"
cmp "$root/mnt/my nas"/*.backup "$work/daily.backup" || fail "the removal deleted the backup"
[ -e "$root/var/lib/router-hosts/MEMBER" ] || fail "the removal deleted the data"
install_version 1.1.0
serves /etc/hosts tv.lan

on apt-get purge -qy router-hosts >"$work/apt" 2>&1 || fail "$(cat "$work/apt")"
grep -q "cluster remove" "$work/apt" || fail "the purge did not say what it deletes"
is_gone /run/node /etc/router-hosts /var/lib/router-hosts /var/lib/router-hosts-root \
    /usr/share/doc/router-hosts
[ "$(cat "$root/etc/hosts")" = "127.0.0.1 localhost" ] || fail "/etc/hosts has: $(cat "$root/etc/hosts")"
grep -q tv.lan "$root/etc/router-hosts-names.json" || fail "without a resolver, the purge left no export"
kill "$cellar"

# runs PROGRAM: whether the service runs this program.
runs() {
    [ "$(on readlink "/proc/$(cat "$root/run/node")/exe")" = "$1" ]
}

# A program without a package: `cluster init` writes a unit for it, which a package replaces.
install -D -m 755 "$program" "$root/usr/local/bin/router-hosts"
! on router-hosts host list 2>"$work/errors" || fail "there is no cluster yet"
grep -q "router-hosts init" "$work/errors" || fail "$(cat "$work/errors")"

# `cluster leave` undoes `cluster init`.
on router-hosts cluster init >/dev/null || fail "cluster init"
on router-hosts host add --ip 10.9.0.7 --hostname nas.lan >/dev/null
serves /etc/hosts nas.lan
! on setpriv --reuid nobody env -u HOME router-hosts host list 2>"$work/errors" || fail "every user has access"
grep -q "with sudo" "$work/errors" || fail "$(cat "$work/errors")"
on router-hosts backup schedule "/mnt/my nas" >/dev/null || fail "backup schedule"
on router-hosts cluster leave --yes >/dev/null || fail "cluster leave"
is_gone /run/timer $daily.service $daily.timer
is_gone /run/node /run/enabled /var/lib/router-hosts /etc/router-hosts/client /etc/.hosts.before-router-hosts \
    /run/root /etc/systemd/system/router-hosts.service /etc/systemd/system/router-hosts-root.service
[ "$(cat "$root/etc/hosts")" = "127.0.0.1 localhost" ] || fail "/etc/hosts has: $(cat "$root/etc/hosts")"

on router-hosts cluster init >/dev/null || fail "cluster init"
wait_for runs /usr/local/bin/router-hosts
[ "$(on stat -c '%U:%G %a' /etc/router-hosts)" = "root:router-hosts 750" ] || fail "the configuration has other owners"
on router-hosts host add --ip 10.9.0.7 --hostname nas.lan >/dev/null
install_version 1.0.0
wait_for runs /usr/bin/router-hosts
is_gone /etc/systemd/system/router-hosts-root.service
wait_for on router-hosts host get nas.lan
grep -q "old binary.*/usr/local/bin/router-hosts" "$work/apt" || fail "no warning about the old binary: $(cat "$work/apt")"

# A unit that somebody wrote stays.
own=/etc/systemd/system/router-hosts.service
cp "$root/usr/lib/systemd/system/router-hosts.service" "$root$own"
install_version 1.1.0
[ -e "$root$own" ] || fail "the upgrade deleted $own"
grep -q "$own hides it" "$work/apt" || fail "no warning about $own: $(cat "$work/apt")"

# A node that does not start leaves no unconfigured package, and only one that still runs prevents the removal.
touch "$root/run/stop-fails"
! on dpkg --remove router-hosts >"$work/apt" 2>&1 || fail "the package of a running node is removed"
mv "$root/run/stop-fails" "$root/run/start-fails"
install_version 1.1.0 --reinstall
grep -q "the node did not start" "$work/apt" || fail "no warning about the node: $(cat "$work/apt")"
touch "$root/run/stop-fails"
on apt-get remove -qy router-hosts >"$work/apt" 2>&1 || fail "$(cat "$work/apt")"
