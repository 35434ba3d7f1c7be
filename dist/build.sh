#!/bin/sh
# Builds a static program for Linux, and prints its path:
#
#   dist/build.sh ARCH [PROFILE]
#
# ARCH is amd64, arm64 or armhf. PROFILE is one of:
#
#   release         the normal program, with all commands; `optimized` is the same
#   release-quick   the same with a quicker build, and larger
#   router          the program for routers, without test commands, as in a published release
#   router-quick    the same with a quicker build, and larger
#
# MORE_RUSTFLAGS has further flags for the compiler, separated by spaces (dist/profiled.sh).
#
# Another processor needs the standard library of its target, by `rustup target add`, and Debian's package
# gcc-aarch64-linux-gnu or gcc-arm-linux-gnueabihf. dist/package.sh checks for both.
set -eu
arch=${1:?which processor}
profile=${2:-release}
cd "$(dirname "$0")/.."

# shellcheck source=dist/processor.sh
. dist/processor.sh
if ! choose_processor "$arch"; then
    echo "$arch is not one of amd64, arm64, armhf" >&2
    exit 2
fi
case $profile in
release | optimized | release-quick) kind=normal features='' flags='' ;;
# Fewer tables for backtraces make a smaller program.
router | router-quick) kind=router features="--no-default-features --features web" flags=" -C force-unwind-tables=no" ;;
*)
    echo "$profile is not one of release, optimized, release-quick, router, router-quick" >&2
    exit 2
    ;;
esac
case "$arch $kind" in
# See crates/cli/src/allocator.rs.
"amd64 normal") flags=" --cfg jemalloc" ;;
# The machine outliner of LLVM (below) moves repeated instructions into shared functions. It cannot move those that use the
# stack pointer, so local variables are addressed by a frame pointer. Both together save 1.2 MiB.
"amd64 router") flags="$flags -C force-frame-pointers=yes" ;;
# Many instructions of Thumb-2 have two bytes instead of four. The compiler warns that this feature is not stable.
"armhf router") flags="$flags -C target-feature=+thumb-mode" ;;
esac

# Cargo and the crate `cc` read these.
variable=$(echo "$target" | tr a-z- A-Z_)
export "CARGO_TARGET_${variable}_RUSTFLAGS=-C target-feature=+crt-static$flags ${MORE_RUSTFLAGS:-}"
export "CARGO_TARGET_${variable}_LINKER=$compiler"
export "CC_$(echo "$target" | tr - _)=$compiler"

# Packed relocations take 0.5 MB less. A static program can read them from glibc 2.36 on.
glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null | cut -d' ' -f2)
if printf '2.36\n%s\n' "${glibc:-0}" | sort -CV; then
    link="-C link-arg=-Wl,-z,pack-relative-relocs"
else
    link=''
fi
# The script saves 2 MB.
set --
[ "$kind" != router ] || set -- -C "link-arg=-T$PWD/dist/router.ld"
[ "$arch $profile" != "amd64 router" ] || set -- "$@" -C llvm-args=-enable-machine-outliner
# Above 16 MiB of Thumb code, GNU ld 2.40 calls the selector of glibc's `memcpy` as ARM code, and the program crashes at its
# start. LLD is part of the toolchains of rustup.
if [ "$arch $kind" = "armhf normal" ]; then
    set -- -C link-arg=-fuse-ld=lld -C "link-arg=-B$(dirname "$(rustc --print target-libdir)")/bin/gcc-ld"
fi
# Older versions load modules of the machine even for /etc/hosts and DNS (crates/cli/src/name_lookup.rs).
if ! printf '2.34\n%s\n' "${glibc:-2.34}" | sort -CV; then
    echo "warning: with glibc $glibc, the binary can crash in a name lookup on other systems; build with 2.34 or newer" >&2
fi

# shellcheck disable=SC2086 # several arguments, or none
cargo rustc --locked -p router-hosts --bin router-hosts --target "$target" --profile "$profile" $features -- $link "$@" >&2
echo "${CARGO_TARGET_DIR:-target}/$target/$profile/router-hosts"
