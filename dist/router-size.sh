#!/bin/sh
# Prints the size of a binary for routers, and fails above the limit in docs/start/requirements.md:
#
#   dist/router-size.sh ARCH BINARY
#
# BINARY is the result of `dist/build.sh ARCH router`.
set -eu
arch=${1:?which processor}
binary=${2:?which binary}

# Routers with an ARM processor have little flash memory. Those with x86-64 have a disk.
case $arch in
amd64) mib_max=21 ;;
arm64) mib_max=18 ;;
armhf) mib_max=16 ;;
*)
    echo "$arch is not one of amd64, arm64, armhf" >&2
    exit 2
    ;;
esac

bytes=$(stat -c %s "$binary")
if [ "$bytes" -gt $((mib_max * 1024 * 1024)) ]; then
    echo "$binary has $bytes bytes, more than $mib_max MiB; docs/adr/0066-quick-build.md has the causes of the size" >&2
    exit 1
fi
echo "$binary has $bytes bytes; the limit is $mib_max MiB"
