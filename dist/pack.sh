#!/bin/sh
# Packs a program for Linux:
#
#   dist/pack.sh PROGRAM ARCH OUT [FORMAT...]
#
# ARCH is amd64, arm64 or armhf; OUT is a folder. The formats are tar.gz, deb, ipk, apk and oci; default: all. The program should be
# static, as dist/build.sh makes it. The same input gives the same bytes.
#
# The program writes the manual pages and completions of tar.gz and deb. If it is for another processor, set one of the first two:
#
#   EMULATOR            runs PROGRAM on this machine, such as qemu-aarch64
#   HOST_PROGRAM        the same version for this machine
#   NOTICES             a file with the output of dist/notices.sh; a package for other people needs it
#   VERSION             instead of the version in Cargo.toml
#   MAINTAINER          who publishes the package: NAME <ADDRESS>
#   DEB_COMPRESSION     instead of xz; tests save time with `none`
#   GZIP_LEVEL          instead of 9, for the other formats
#   SOURCE_DATE_EPOCH   time of all files; default: that of the commit
set -eu

if [ $# -lt 3 ]; then
    sed -n '2,/^set/s/^# \{0,1\}//p' "$0" >&2
    exit 2
fi
program=$(realpath "$1")
notices=${NOTICES:+$(realpath "$NOTICES")}
arch=$2
mkdir -p "$3"
out=$(realpath "$3")
shift 3
[ $# -gt 0 ] || set -- tar.gz deb ipk apk oci

cd "$(dirname "$0")/.."
version=${VERSION:-$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)}
# With `~`, dpkg and opkg sort a version such as 0.2.0-rc.1 before 0.2.0.
package_version=$(echo "$version" | sed 's/-/~/')
maintainer=${MAINTAINER:-router-hosts developers <root@localhost>}
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH
# Debian permits 80 characters for a summary.
summary="Highly available local DNS for home and small-site networks"
case $arch in
amd64 | arm64 | armhf) ;;
*)
    echo "$arch is not one of amd64, arm64, armhf" >&2
    exit 2
    ;;
esac

# tool ARGUMENTS...: runs router-hosts on this machine.
tool() {
    if [ -n "${HOST_PROGRAM:-}" ]; then
        "$HOST_PROGRAM" "$@"
    else
        ${EMULATOR:+"$EMULATOR"} "$program" "$@"
    fi
}

umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree
licences=usr/share/doc/router-hosts/licences

# put MODE SOURCE TARGET: copies a file into the tree.
put() {
    install -D -m "$1" "$2" "$tree/$3"
}

# archive FOLDER [TAR ARGUMENTS...]: the folder as a tar archive, with fixed times, owners and order.
archive() {
    folder=$1
    shift
    tar -C "$folder" --sort=name --format=gnu --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner "$@" -cf - .
}

# compressed: gzip without a time.
compressed() {
    gzip "-${GZIP_LEVEL:-9}n"
}

# The one tree. Each package takes its part of it.
lay_out() {
    put 755 "$program" usr/bin/router-hosts
    put 644 deploy/systemd/router-hosts.service usr/lib/systemd/system/router-hosts.service
    put 644 deploy/systemd/router-hosts-root.service usr/lib/systemd/system/router-hosts-root.service
    put 644 deploy/systemd/router-hosts.sysusers.conf usr/lib/sysusers.d/router-hosts.conf
    put 644 deploy/systemd/router-hosts.tmpfiles.conf usr/lib/tmpfiles.d/router-hosts.conf
    put 755 deploy/openwrt/router-hosts.init etc/init.d/router-hosts
    put 755 deploy/openwrt/router-hosts-root.init etc/init.d/router-hosts-root
    put 755 deploy/openwrt/router-hosts-vip.init etc/init.d/router-hosts-vip
    put 644 deploy/openwrt/sysupgrade.sh lib/upgrade/router-hosts.sh

    for file in LICENSE-MIT LICENSE-APACHE CHANGELOG.md; do put 644 $file usr/share/doc/router-hosts/$file; done
    mkdir -p "$tree/$licences"
    [ -z "$notices" ] || compressed <"$notices" >"$tree/$licences/third-party.txt.gz"
    examples=usr/share/doc/router-hosts/examples
    for file in node.toml client.toml dnsmasq/node.toml dnsmasq/dnsmasq.conf openwrt/node.toml \
        prometheus/alerts.yml grafana/router-hosts.json; do
        put 644 deploy/$file $examples/$file
    done
    for file in home-assistant.sh mail.sh ntfy.sh; do put 755 deploy/alarms/$file $examples/alarms/$file; done
}

# Adds the manual, the man pages and the completions to the tree.
lay_out_manuals() {
    if ! tool --version >/dev/null; then
        echo "${HOST_PROGRAM:-$program} does not run on this machine: set EMULATOR, or HOST_PROGRAM to the same version for it" >&2
        exit 2
    fi
    for shell in bash zsh fish; do tool completion "$shell" >"$work/$shell"; done
    put 644 "$work/bash" usr/share/bash-completion/completions/router-hosts
    put 644 "$work/zsh" usr/share/zsh/site-functions/_router-hosts
    put 644 "$work/fish" usr/share/fish/vendor_completions.d/router-hosts.fish
    tool man "$tree/usr/share/man/man1" >/dev/null
    gzip -9n "$tree"/usr/share/man/man1/*.1
    find deploy/ansible -name '*.y*ml' | while read -r file; do
        put 644 "$file" "usr/share/doc/router-hosts/examples/${file#deploy/}"
    done
    # Messages name pages as docs/FOLDER/PAGE.md, so these paths stay, and the pages are not compressed.
    find docs README.md SECURITY.md -type f \( -name '*.md' -o -name '*.png' -o -name '*.json' \) | while read -r file; do
        put 644 "$file" "usr/share/doc/router-hosts/$file"
    done
    # These comments are for the tests, and a pager would show them.
    find "$tree/usr/share/doc/router-hosts" -name '*.md' -exec sed -i '/^<!-- not run.*: .* -->$/d' {} +
}

# part FOLDER PATH...: copies these paths of the tree into a folder.
part() {
    folder=$1
    shift
    mkdir -p "$folder"
    (cd "$tree" && cp -a --parents "$@" "$folder")
}

pack_tar_gz() {
    name=router-hosts-$version-linux-$arch
    mkdir -p "$work/tar"
    install -m 755 dist/install.sh "$work/tar/install.sh"
    install -m 755 dist/own-unit.sh "$work/tar/own-unit.sh"
    install -m 755 dist/purge.sh "$work/tar/purge.sh"
    install -m 644 dist/withdraw.sh dist/unfinished-migration.sh "$work/tar"
    cp -a "$tree" "$work/tar/files"
    archive "$work/tar" --transform="s,^\.,$name," | compressed >"$out/$name.tar.gz"
}

pack_deb() {
    deb=$work/deb
    part "$deb" usr
    mkdir -p "$deb/DEBIAN" "$deb/usr/share/zsh/vendor-completions"
    # The folder of zsh on Debian.
    mv "$deb/usr/share/zsh/site-functions/_router-hosts" "$deb/usr/share/zsh/vendor-completions"
    rmdir "$deb/usr/share/zsh/site-functions"
    doc=$deb/usr/share/doc/router-hosts
    gzip -9n "$doc/CHANGELOG.md"
    {
        printf 'router-hosts (%s) stable; urgency=medium\n\n  * CHANGELOG.md has the changes.\n\n' "$package_version"
        printf ' -- %s  %s\n' "$maintainer" "$(LC_ALL=C date -u -R -d "@$SOURCE_DATE_EPOCH")"
    } | compressed >"$doc/changelog.gz"
    # Debian has the Apache licence in /usr/share/common-licenses.
    rm "$doc/LICENSE-APACHE"
    {
        printf 'router-hosts is available under the MIT licence or the Apache License 2.0, at your choice.\n'
        printf 'The latter is in /usr/share/common-licenses/Apache-2.0. The former:\n\n'
        cat "$doc/LICENSE-MIT"
        [ -z "$notices" ] || printf '\nThe licences of glibc and the other libraries in the binary are in /%s.\n' "$licences"
    } >"$doc/copyright"
    rm "$doc/LICENSE-MIT"

    cat >"$deb/DEBIAN/control" <<END
Package: router-hosts
Version: $package_version
Architecture: $arch
Maintainer: $maintainer
Installed-Size: $(du -sk --apparent-size "$deb/usr" | cut -f1)
Recommends: ca-certificates, openssh-client
Suggests: dnsmasq, keepalived
Section: net
Priority: optional
Description: $summary
 Each router runs one node. The nodes replicate host names with Raft, and serve
 them through dnsmasq, another resolver or their built-in DNS server. They provide
 failover by health checks, names of DHCP devices, a web UI and a REST API.
END
    for script in preinst postinst prerm postrm; do install -m 755 "dist/debian/$script" "$deb/DEBIAN/$script"; done
    # The unit has to be gone before the service starts again.
    { cat dist/own-unit.sh && tail -qn +2 dist/withdraw.sh dist/debian/postinst; } >"$deb/DEBIAN/postinst"
    sed '1r dist/withdraw.sh' dist/debian/prerm >"$deb/DEBIAN/prerm"
    sed '1r dist/unfinished-migration.sh' dist/debian/preinst >"$deb/DEBIAN/preinst"
    # dpkg runs it when the files of the package are gone, so it has to contain this.
    sed 1d dist/purge.sh >>"$deb/DEBIAN/postrm"
    (cd "$deb" && find usr -type f -exec md5sum {} + | LC_ALL=C sort -k 2) >"$deb/DEBIAN/md5sums"
    find "$deb" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
    # More threads would divide the compressed data differently.
    DPKG_DEB_THREADS_MAX=1 dpkg-deb --root-owner-group -Z"${DEB_COMPRESSION:-xz}" --build "$deb" "$out/router-hosts_${version}_$arch.deb" >/dev/null
}

# Makes openwrt.ipk, once: an archive of two archives; not one of `ar`, as a .deb is.
prepare_ipk() {
    [ ! -e "$work/openwrt.ipk" ] || return 0
    ipk=$work/ipk
    part "$ipk/data" usr/bin etc lib usr/share/doc/router-hosts/LICENSE-MIT "$licences"
    mkdir -p "$ipk/control" "$ipk/package"
    # OpenWrt has a dozen names for the processors of one program, so the package is for all, and postinst tries the program.
    cat >"$ipk/control/control" <<END
Package: router-hosts
Version: $package_version
Architecture: all
Maintainer: $maintainer
Installed-Size: $(du -sb "$ipk/data" | cut -f1)
License: MIT OR Apache-2.0
Section: net
Description: $summary
END
    install -m 755 dist/openwrt/preinst dist/openwrt/postinst dist/openwrt/prerm "$ipk/control"
    sed '1r dist/unfinished-migration.sh' dist/openwrt/preinst >"$ipk/control/preinst"
    sed '1r dist/withdraw.sh' dist/openwrt/postinst >"$ipk/control/postinst"
    sed '1r dist/withdraw.sh' dist/openwrt/prerm >"$ipk/control/prerm"
    echo 2.0 >"$ipk/package/debian-binary"
    for half in control data; do archive "$ipk/$half" | compressed >"$ipk/package/$half.tar.gz"; done
    archive "$ipk/package" | compressed >"$work/openwrt.ipk"
}

pack_ipk() {
    prepare_ipk
    cp "$work/openwrt.ipk" "$out/router-hosts_${version}_openwrt_$arch.ipk"
}

pack_apk() {
    prepare_ipk
    dist/apk.sh "$work/openwrt.ipk" "$work/apk"
    mv "$work"/apk/*.apk "$out/router-hosts_${version}_openwrt_$arch.apk"
}

pack_oci() {
    part "$work/image" usr/bin usr/share/doc/router-hosts/LICENSE-MIT "$licences"
    # The roots for alarms over HTTPS.
    install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$work/image/etc/ssl/certs/ca-certificates.crt"
    roots_licence=/usr/share/doc/ca-certificates/copyright
    [ ! -e $roots_licence ] || install -m 644 $roots_licence "$work/image/$licences/ca-certificates.txt"
    dist/image.sh "$work/image" "$arch" "$version" "$out/router-hosts-$version-image-$arch.tar"
}

lay_out
case " $* " in *" tar.gz "* | *" deb "*) lay_out_manuals ;; esac
for format; do
    case $format in
    tar.gz) pack_tar_gz ;;
    deb) pack_deb ;;
    ipk) pack_ipk ;;
    apk) pack_apk ;;
    oci) pack_oci ;;
    *)
        echo "$format is not one of tar.gz, deb, ipk, apk, oci" >&2
        exit 2
        ;;
    esac
done
