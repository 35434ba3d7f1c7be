#!/bin/sh
# Installs the packages in separate root file systems, as root, and uses them as on a new machine: install, set up a cluster,
# serve names, upgrade, restart, remove, purge.
#
#   tests/packages/run.sh [debian|busybox|openwrt|image|lookup|action]...        default: all
#
# Everything runs in namespaces of its own, also for the network. `ROUTER_HOSTS_PROGRAM` is a program to pack instead of a new
# build. The Debian systems are kept in target/packages; remove that directory to make new ones. Without root or a tool, the
# script prints `not run`, or fails with `ROUTER_HOSTS_REQUIRE_ROOT_TESTS=1`.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
cd "$here/../.."
[ $# -gt 0 ] || set -- debian busybox openwrt image lookup action

missing=
[ "$(id -u)" = 0 ] || missing=root
for tool in busybox curl debootstrap dnsmasq dpkg-deb ip setpriv ssh-keygen unshare; do
    command -v "$tool" >/dev/null || missing=$tool
done

# not_run MISSING: says so, and fails if all tests must run.
not_run() {
    echo "not run: there is no $1"
    [ "${ROUTER_HOSTS_REQUIRE_ROOT_TESTS:-}" != 1 ]
}

if [ -n "$missing" ]; then
    not_run "$missing"
    exit
fi

umask 022
program=${ROUTER_HOSTS_PROGRAM:-$(dist/build.sh amd64 router)}
[ -n "${ROUTER_HOSTS_PROGRAM:-}" ] || dist/router-size.sh amd64 "$program"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root

# debian_system RELEASE: copies a bare Debian system to the root file system.
debian_system() {
    system=target/packages/$1
    if [ ! -e "$system" ]; then
        rm -rf "$system.new"
        mkdir -p target/packages
        # The package needs these certificates, and the test has no network.
        debootstrap --variant=minbase --include=ca-certificates "$1" "$system.new"
        mv "$system.new" "$system"
    fi
    cp -a "$system" "$root"
}

# add_lookup_modules RELEASE: unpacks the usual modules for nsswitch.conf there, without the services that they ask.
add_lookup_modules() {
    modules=target/packages/$1-modules
    if [ ! -e "$modules" ]; then
        chroot "$root" sh -ec 'mkdir /tmp/modules; cd /tmp/modules; chown _apt .; apt-get -qq update
            apt-get -qq download libnss-mdns libnss-myhostname libnss-resolve'
        mv "$root/tmp/modules" "$modules"
    fi
    for package in "$modules"/*.deb; do dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$root"; done
}

# inside KIND: runs a test in the root file system, and deletes that.
inside() {
    mkdir -p "$root"
    # The kernel ends all processes and mounts of the test with its first process.
    setpriv --pdeathsig KILL unshare --mount --propagation private --net --pid --fork --kill-child --mount-proc \
        "$here/inside.sh" "$1" "$work" "$program"
    rm -rf "$root"
}

for kind; do
    echo "== $kind"
    case $kind in
    debian) format=deb ;;
    busybox) format=tar.gz ;;
    openwrt) format=ipk ;;
    image) format=oci ;;
    lookup)
        if ldd "$program" 2>/dev/null | grep -q libc; then
            not_run "static program"
            continue
        fi
        # At least one of them has another C library than the program.
        for release in bookworm trixie; do
            debian_system "$release"
            add_lookup_modules "$release"
            inside lookup
        done
        continue
        ;;
    action)
        "$here/action.sh" "$program"
        continue
        ;;
    *)
        echo "$kind is not one of debian, busybox, openwrt, image, lookup, action" >&2
        exit 2
        ;;
    esac
    # The same program as two versions of the package.
    for version in 1.0.0 1.1.0; do VERSION=$version dist/pack.sh "$program" amd64 "$work/$version" "$format"; done
    [ "$kind" != debian ] || debian_system trixie
    inside "$kind"
done
