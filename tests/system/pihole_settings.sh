#!/bin/sh
# Starts FTL as the owner of DIRECTORY, with that as /etc/pihole, and prints its answer for nas.lan.
#
# Usage: pihole_settings.sh DIRECTORY FTL DNSMASQ, as the first process of new mount, network and PID namespaces.
set -eu
[ $$ = 1 ]
owner=$(stat -c %u "$1")
mount -t tmpfs tmpfs /run
install -D "$2" /run/pihole/pihole-FTL
install "$3" /run/pihole/engine
mkdir /run/upper /run/work
mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc
mkdir -p /etc/pihole
mount --bind "$1" /etc/pihole
for directory in /var/lib /var/log /dev/shm; do mount -t tmpfs tmpfs $directory; done
install -d -o "$owner" /var/lib/pihole /var/log/pihole
echo "pihole:x:$owner:$owner::/:/bin/false" >>/etc/passwd
ip link set lo up
echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start

# FTL replaces pihole.toml, whose mode must stay.
umask 027
export FTLCONF_ntp_sync_active=false FTLCONF_files_database=/var/lib/pihole/queries.db
setpriv --reuid "$owner" --regid "$owner" --clear-groups /run/pihole/pihole-FTL -f >&2 &
until answer=$(dig @127.0.0.1 +short +time=1 +tries=1 nas.lan); do
    kill -0 $!
    sleep 0.1
done
echo "$answer"
