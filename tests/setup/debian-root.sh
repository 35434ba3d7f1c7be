#!/bin/sh
# Builds the root file system that the stories in tests/system boot, as root, from this machine's mirror of Debian:
#
#   tests/setup/debian-root.sh [SUITE]      trixie by default; also bookworm or testing
#
# The result is target/debian/SUITE. It is kept until this script changes, or for seven days.
set -eu
suite=${1:-trixie}
top=$(cd "$(dirname "$0")/../.." && pwd)
root=${CARGO_TARGET_DIR:-$top/target}/debian/$suite
new=$root.new

# Every machine has these packages.
installed="systemd systemd-sysv dbus sudo iproute2 procps netbase"
# A story installs these with apt, from a repository inside the machine.
available="dnsmasq unbound keepalived bind9-dnsutils openssh-server openssh-client python3 python3-apt systemd-resolved
    cloud-init ufw curl redis-server redis-sentinel"

inside() {
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive ${http_proxy:+"http_proxy=$http_proxy"} \
        unshare --mount --pid --fork --root "$new" --mount-proc "$@"
}

if cmp -s "$0" "$root/.recipe" && [ -n "$(find "$root/.recipe" -mtime -7)" ]; then exit; fi

# Without a mirror of Debian in its sources, as on Ubuntu, the machine gets the default of debootstrap.
# shellcheck disable=SC2016 # apt replaces the field
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
eval "$(apt-config shell http_proxy Acquire::http::Proxy)"
export http_proxy

rm -rf "$new"
mkdir -p "$new/etc/dpkg/dpkg.cfg.d"
printf '%s\n' force-unsafe-io 'path-exclude=/usr/share/locale/*' >"$new/etc/dpkg/dpkg.cfg.d/quick"
# The namespace takes the mounts of an interrupted run with it.
unshare --mount debootstrap --variant=minbase "$suite" "$new" ${mirror:+"$mirror"}
cp /etc/hosts "$new/etc/hosts"

# shellcheck disable=SC2086 # lists of words
{
    inside apt-get install -qy --no-install-recommends $installed
    inside apt-get clean
    # dnsmasq and Unbound recommend the last package, and their default settings use it.
    inside apt-get install -qy --no-install-recommends --download-only $available dns-root-data
}
mkdir "$new/srv/packages"
mv "$new"/var/cache/apt/archives/*.deb "$new/srv/packages"
(cd "$new/srv/packages" && dpkg-scanpackages . >Packages)
rm -f "$new"/etc/apt/sources.list.d/*
echo 'deb [trusted=yes] file:/srv/packages ./' >"$new/etc/apt/sources.list"
inside apt-get update -q

inside useradd --create-home --groups sudo owner
echo 'owner ALL=(ALL:ALL) NOPASSWD: ALL' >"$new/etc/sudoers.d/owner"

cp "$0" "$new/.recipe"
rm -rf "$root"
mv "$new" "$root"
