#!/bin/sh
# Makes an .apk package for OpenWrt 25.12 and newer from the .ipk for older releases:
#
#   dist/apk.sh IPK OUT
#
# It needs apk-tools 3, which the SDK of OpenWrt and Alpine Linux 3.23 have, and root or `fakeroot`: the package keeps the
# owners of its files.
set -eu
ipk=$(realpath "$1")
mkdir -p "$2"
out=$(realpath "$2")

umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir files scripts
tar -xzf "$ipk"
tar -xzf data.tar.gz -C files
tar -xzf control.tar.gz -C scripts
# apk writes a version such as 0.2.0~rc.1 as 0.2.0_rc1.
version=$(sed -n 's/^Version: //p' scripts/control | sed 's/~\([a-z]*\)\.\{0,1\}/_\1/')
summary=$(sed -n 's/^Description: //p' scripts/control)

# The functions of OpenWrt find the service in this list.
list=$(cd files && find . -type f | sed 's/^\.//' | LC_ALL=C sort)
mkdir -p files/lib/apk/packages
echo "$list" >files/lib/apk/packages/router-hosts.list
# opkg sets this variable itself.
for script in postinst prerm; do sed '1a export PKG_UPGRADE=1' "scripts/$script" >"scripts/$script-upgrade"; done

apk mkpkg --files files --output "$out/router-hosts-$version-r1.apk" \
    --info name:router-hosts --info "version:$version-r1" --info arch:noarch --info "description:$summary" \
    --info "license:MIT OR Apache-2.0" \
    --script post-install:scripts/postinst --script pre-deinstall:scripts/prerm \
    --script pre-upgrade:scripts/prerm-upgrade --script post-upgrade:scripts/postinst-upgrade
