#!/bin/sh
# Makes the .deb of a release from its binary, with the units and scripts of its commit, and prints the path:
#
#   tests/released/package.sh BINARY DIRECTORY
set -eu
binary=$(realpath "$1")
out=$(realpath -m "$2")
cd "$(dirname "$0")/../.."

version=$("$binary" --version | awk 'NR == 1 { print $2 }')
case $version in
0.6.0) commit=c0ccbefd ;;
0.7.0) commit=23c39e8d ;;
0.8.0) commit=fa449abf ;;
0.9.0) commit=0ca0c1c7 ;;
0.10.0) commit=9d144463 ;;
*) commit=v$version ;;
esac
git cat-file -e "$commit" || {
    echo "git does not know the commit of version $version: fetch it, or add it to $0" >&2
    exit 1
}

sources=$(mktemp -d)
trap 'rm -rf "$sources"' EXIT
git archive "$commit" dist deploy docs README.md SECURITY.md Cargo.toml CHANGELOG.md LICENSE-MIT LICENSE-APACHE | tar -x -C "$sources"
# Version 0.6.0 does not read DEB_COMPRESSION.
sed -i s/-Zxz/-Znone/ "$sources/dist/pack.sh"
arch=$(dpkg --print-architecture)
DEB_COMPRESSION=none SOURCE_DATE_EPOCH=$(git log -1 --format=%ct "$commit") "$sources/dist/pack.sh" "$binary" "$arch" "$out" deb
echo "$out/router-hosts_${version}_$arch.deb"
