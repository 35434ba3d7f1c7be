#!/bin/sh
# Builds the normal program for this computer, an x86-64 machine with Linux, and prints its path:
#
#   dist/profiled.sh
#
# The program does the same as that of dist/build.sh, and needs less processor time: the compiler learns from a program that
# counts its steps, under the load of a cluster, which parts run often. This takes about three times as long. Two runs make
# different programs, because the counts differ.
#
# `llvm-profdata`, of the LLVM version of the Rust compiler, comes with `rustup component add llvm-tools`.
set -eu
cd "$(dirname "$0")/.."

profdata=$(find "$(rustc --print sysroot)/lib/rustlib" -name llvm-profdata | head -n 1)
if [ -z "$profdata" ]; then
    version=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
    profdata=$(command -v "llvm-profdata-$version") || {
        echo "llvm-profdata for LLVM $version is missing: run \`rustup component add llvm-tools\`" >&2
        exit 1
    }
fi

# The path must not contain spaces, which separate the compiler's flags.
work=$(mktemp -d /tmp/router-hosts-profile.XXXXXX)
trap 'rm -rf "$work"' EXIT

program=$(MORE_RUSTFLAGS="-C profile-generate" dist/build.sh amd64)
# Writes, reads and imports, first with few hosts and then with many.
cat >"$work/load" <<'END'
set -eu
router-hosts bench --for 10s --writers 128 --readers 0 --via leader
router-hosts bench clean
router-hosts bench generate --lines 100000 >"$0.hosts"
router-hosts host import "$0.hosts" --wait=published
router-hosts bench --for 10s --writers 128 --readers 0 --via leader
router-hosts bench --for 5s --writers 32 --readers 32
END
LLVM_PROFILE_FILE="$work/%m.profraw" "$program" dev --run sh "$work/load" >&2
"$profdata" merge -o "$work/profdata" "$work"/*.profraw

MORE_RUSTFLAGS="-C profile-use=$work/profdata" dist/build.sh amd64
