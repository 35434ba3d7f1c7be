# shellcheck shell=sh disable=SC2154 # inside.sh reads this
# The .tar.gz on a system that has only busybox.

install_version() {
    on tar -xzf - -C /tmp <"$work/$1/router-hosts-$1-linux-amd64.tar.gz"
    on "/tmp/router-hosts-$1-linux-amd64/install.sh" >"$work/installed"
}

busybox_system
install_version 1.0.0
grep -q "router-hosts init" "$work/installed" || fail "the installation names no next step"
is_gone /etc/router-hosts /usr/lib/systemd /etc/init.d
set_up

# A running program can be replaced.
install_version 1.1.0
stop
start
on router-hosts host get nas.lan >/dev/null
stop

# Flash memory with room for one program and a half: the next one replaces it, and a larger one leaves it as it was.
new=$root/tmp/router-hosts-1.1.0-linux-amd64
bytes=$(stat -c %s "$root/usr/bin/router-hosts")
cp -a "$root/usr/bin" "$work/bin"
mount -t tmpfs -o "size=$((bytes * 3 / 2))" tmpfs "$root/usr/bin"
cp -a "$work/bin/." "$root/usr/bin"
on /tmp/router-hosts-1.1.0-linux-amd64/install.sh 2>"$work/errors" || fail "$(cat "$work/errors")"
grep -q "no room for two binaries" "$work/errors" || fail "there was room: $(cat "$work/errors")"
truncate -s $((bytes * 2)) "$new/files/usr/bin/router-hosts"
! on /tmp/router-hosts-1.1.0-linux-amd64/install.sh 2>"$work/errors" || fail "a program without room is installed"
cmp "$root/usr/bin/router-hosts" "$work/bin/router-hosts" || fail "the old binary is lost"
umount "$root/usr/bin"

on /tmp/router-hosts-1.1.0-linux-amd64/install.sh remove
is_gone /usr/bin/router-hosts /usr/share/man/man1/router-hosts.1.gz
! grep nas.lan "$root/etc/hosts" || fail "the removal left the node's block"
[ -e "$root/var/lib/router-hosts/MEMBER" ] || fail "the removal deleted the data"
# As in a container.
mount --bind "$root/etc/hosts" "$root/etc/hosts"
on /tmp/router-hosts-1.1.0-linux-amd64/install.sh purge
is_gone /etc/router-hosts /var/lib/router-hosts
grep -q nas.lan "$root/etc/router-hosts-names.json" || fail "without a resolver, the purge left no export"
[ "$(cat "$root/etc/hosts")" = "127.0.0.1 localhost" ] || fail "/etc/hosts has: $(cat "$root/etc/hosts")"
