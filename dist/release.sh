#!/bin/sh
# Makes the files of a release from the tag that is checked out, on an x86-64 machine:
#
#   SIGNING_KEY=FILE dist/release.sh OUT
#
# OUT is a new directory. The key is one of `ssh-keygen`, and its public half is in dist/allowed_signers. CONTRIBUTING.md has the
# steps before, and dist/build.sh, dist/profiled.sh and tests/packages/arm.sh name the tools that they need.
set -eu
out=${1:?which directory}
: "${SIGNING_KEY:?the private key that signs the release}"
out=$(realpath "$out")
SIGNING_KEY=$(realpath "$SIGNING_KEY")
cd "$(dirname "$0")/.."

fail() {
    echo "$*" >&2
    exit 1
}

version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)
day=$(sed -n "s/^## $version (\([0-9-]*\))\$/\1/p" CHANGELOG.md)
[ -z "$(git status --porcelain)" ] || fail "there are changes without a commit"
git tag --points-at HEAD | grep -qx "v$version" || fail "Cargo.toml has version $version, and this commit has no tag v$version"
[ -n "$day" ] || fail "CHANGELOG.md has no heading \`## $version (DAY)\`"
floor=$(date -u -d "${day%-*}-01 -1 month" +%F)
tr -d _ <crates/identity/src/clock.rs | grep -q "^const BEFORERELEASE.*($(date -u -d "$floor" +%s)000)" ||
    fail "BEFORE_RELEASE in crates/identity/src/clock.rs is not $floor"
[ -e dist/allowed_signers ] || fail "dist/allowed_signers is missing: the signature could not be verified"

mkdir "$out"

SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
cargo test --locked --workspace --all-features

as_root=
[ "$(id -u)" = 0 ] || as_root=sudo
for arch in amd64 arm64 armhf; do
    case $arch in
    amd64) complete=$(dist/profiled.sh) ;;
    *) complete=$(dist/build.sh "$arch") ;;
    esac
    # The tests use other programs.
    [ "$arch" != amd64 ] || "$complete" dev --once
    router=$(dist/build.sh "$arch" router)
    [ "$arch" != amd64 ] || here=$complete tested=$router
    for program in "$complete" "$router"; do
        [ "$arch" = amd64 ] || $as_root env ROUTER_HOSTS_REQUIRE_ROOT_TESTS=1 tests/packages/arm.sh "$arch" "$here" "$program"
    done
    dist/router-size.sh "$arch" "$router"
    HOST_PROGRAM=$here dist/pack.sh "$complete" "$arch" "$out" tar.gz deb
    HOST_PROGRAM=$here dist/pack.sh "$router" "$arch" "$out" ipk oci
done
$as_root env ROUTER_HOSTS_PROGRAM="$tested" ROUTER_HOSTS_REQUIRE_ROOT_TESTS=1 SOURCE_DATE_EPOCH="$SOURCE_DATE_EPOCH" \
    tests/packages/run.sh

cargo tree --locked -p router-hosts -e normal --target all --prefix none --format '{p}|{l}' |
    dist/sbom.sh "$version" >"$out/router-hosts-$version.cdx.json"
dist/notices.sh >"$out/router-hosts-$version-licences.txt"
dist/sign.sh "$out" "$SIGNING_KEY" dist/allowed_signers
