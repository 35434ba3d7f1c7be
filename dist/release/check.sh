#!/bin/sh
# Fails unless the commit that is checked out is ready for a release, and KEY can sign it:
#
#   dist/release/check.sh KEY
set -eu
key=$(realpath "${1:?which private key}")
cd "$(dirname "$0")/../.."
. dist/release/common.sh

day=$(sed -n "s/^## $version (\([0-9-]*\))\$/\1/p" CHANGELOG.md)
[ -z "$(git status --porcelain)" ] || fail "there are changes without a commit"
git tag --points-at HEAD | grep -qxF "v$version" || fail "Cargo.toml has version $version, and this commit has no tag v$version"
[ -n "$day" ] || fail "CHANGELOG.md has no heading \`## $version (DAY)\`"
floor=$(date -u -d "${day%-*}-01 -1 month" +%F)
tr -d _ <crates/replication/identity/src/clock.rs | grep -q "^const BEFORERELEASE.*($(date -u -d "$floor" +%s)000)" ||
    fail "BEFORE_RELEASE in crates/replication/identity/src/clock.rs is not $floor"

[ -e dist/allowed_signers ] || fail "dist/allowed_signers is missing: the signature could not be verified"
expected=$(public_key dist/allowed_signers)
ssh-keygen -y -f "$key" | grep -qF "$expected" || fail "the signing key is empty, or not the one in dist/allowed_signers"

if grep -q "^$unpublished" README.md; then
    echo "warning: the manual in these packages will say \"$unpublished\"; dist/release/announce.sh changes that" >&2
fi
