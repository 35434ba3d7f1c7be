#!/bin/sh
# Builds router-hosts and makes one package of it, in the folder `packages` of the repository.
#
# Usage: dist/package.sh [--optimized] ARCH FORMAT
#
# ARCH is the processor of the machine that gets the package. On Debian and Raspberry Pi OS,
# `dpkg --print-architecture` prints it; elsewhere, compare `uname -m`:
#   amd64    x86_64: PCs, many NAS
#   arm64    aarch64: newer routers, Raspberry Pi with a 64-bit system
#   armhf    armv7l: older routers, Raspberry Pi 2 or newer with a 32-bit system; not ARMv6
#
# FORMAT is one of:
#   deb      Debian, Ubuntu, Raspberry Pi OS
#   ipk      OpenWrt up to 24.10
#   apk      OpenWrt 25.12 and newer
#   tar.gz   other Linux systems
#   oci      a container image
#
# Examples:
#   dist/package.sh arm64 deb    # for a Raspberry Pi
#   dist/package.sh arm64 ipk    # for a router with OpenWrt
#   dist/package.sh amd64 oci    # for Docker on a PC
#
# The script runs on Linux, without root. It downloads Rust's standard library for ARCH. If other
# tools are missing, it prints the command that installs them, and builds nothing.
#
# The build takes about 10 minutes on two cores, and 4 GiB of memory. Later runs reuse it: deb and
# tar.gz share the normal program, the other formats the program for routers.
#
# --optimized makes a smaller program. It takes about 25 minutes, and needs 5 GiB of memory, or
# 7 GiB for the program for routers.
set -eu

main() {
    read_arguments "$@"
    cd "$top"
    [ "$(uname -s)" = Linux ] || fail "packages are built on Linux, and this is $(uname -s)" "use a virtual machine or a container"
    # Cargo's own configuration could name a folder that dist/build.sh does not know.
    export CARGO_TARGET_DIR="${CARGO_TARGET_DIR:-target}"
    mkdir -p packages "$CARGO_TARGET_DIR/packages"
    [ -w packages ] || fail "cannot write into $top/packages" "make yourself the owner of that folder"
    # Not in /tmp, which may forbid programs.
    work=$(mktemp -d "$(realpath "$CARGO_TARGET_DIR")/packages/work.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    trap 'exit 130' HUP INT TERM

    check_rust
    check_tools
    announce_build
    provide_standard_library
    dist/notices.sh "$arch" >"$work/notices"
    build
    pack
    print_next_step
}

usage() {
    sed -n '2,/^set/s/^# \{0,1\}//p' "$top/dist/package.sh"
}

# refuse ERROR: ends the script because of its arguments.
refuse() {
    printf 'error: %s\n\n' "$1" >&2
    usage | sed -n '/^Usage/,/^  oci/p' >&2
    exit 2
}

# fail ERROR HINT
fail() {
    printf 'error: %s\nhint: %s\n' "$1" "$2" >&2
    exit 1
}

has() {
    command -v "$1" >/dev/null
}

read_arguments() {
    variant=-quick
    for argument; do
        shift
        case $argument in
        -h | --help) usage && exit ;;
        --optimized) variant='' ;;
        -*) refuse "there is no option $argument" ;;
        *) set -- "$@" "$argument" ;;
        esac
    done
    [ $# = 2 ] || refuse "expected two arguments, ARCH and FORMAT, but got $#"
    arch=$1 format=$2
    choose_processor "$arch" || refuse "ARCH is '$arch', which is not one of amd64, arm64, armhf"
    case $format in
    deb | tar.gz) kind=normal profile=release$variant ;;
    ipk | apk | oci) kind=router profile=router$variant ;;
    *) refuse "FORMAT is '$format', which is not one of deb, ipk, apk, tar.gz, oci" ;;
    esac
}

# Sets `host`, the Rust target of this computer.
check_rust() {
    needed=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
    if ! has cargo || ! about=$("${RUSTC:-rustc}" -vV); then
        fail "Rust is missing" "install Rust $needed or newer from https://rustup.rs"
    fi
    found=$(echo "$about" | sed -n 's/^release: //p')
    printf '%s\n' "$needed" "$found" | sort -CV ||
        fail "Rust $found is older than $needed" "run \`rustup update\`, or install Rust from https://rustup.rs"
    host=$(echo "$about" | sed -n 's/^host: //p')
}

# Names all missing tools at once. Sets `emulator` if the program needs one to write its manual pages and completions.
check_tools() {
    missing='' debian_packages='' emulator=''
    if [ "$host" = "$target" ]; then
        links "$compiler" -static || lacks "a C compiler with a static C library" gcc libc6-dev
    else
        links cc || lacks "a C compiler for this computer" gcc libc6-dev
        links "$compiler" -static ||
            lacks "a C compiler and C library for $arch" "gcc-$(echo "${compiler%-gcc}" | tr _ -)" "libc6-dev-$arch-cross"
        if [ "$kind" = normal ]; then
            emulator=$(command -v "$qemu" || command -v "$qemu-static") || lacks "$qemu, which writes the manual pages" qemu-user
        fi
    fi
    # Only this program has jemalloc.
    [ "$arch $kind" != "amd64 normal" ] || has make || lacks make make
    tar --version 2>/dev/null | grep -q GNU || lacks "GNU tar" tar
    has gzip || lacks gzip gzip
    [ "$format" != deb ] || has dpkg-deb || lacks dpkg-deb dpkg
    [ "$format" != oci ] || [ -r /etc/ssl/certs/ca-certificates.crt ] || lacks /etc/ssl/certs/ca-certificates.crt ca-certificates
    [ -n "$missing" ] || return 0

    hint="install them, and run this command again"
    has apt || hint="$hint. On Debian and Ubuntu, that is"
    fail "these tools are missing:$missing" "$hint:
  ${sudo}apt install$debian_packages"
}

# links COMPILER [FLAG]: whether it makes a program. A compiler can be installed without its C library.
links() {
    printf '#include <stdlib.h>\nint main(void) { return EXIT_SUCCESS; }\n' | "$@" -x c -o "$work/probe" - 2>/dev/null
}

# lacks TOOL DEBIAN-PACKAGE...
lacks() {
    missing="$missing
  $1"
    shift
    debian_packages="$debian_packages $*"
}

# Says what the build needs, and warns if this machine has less memory.
announce_build() {
    case $profile in
    *-quick) minutes=10 gib_needed=4 way="set CARGO_BUILD_JOBS=1, or build on a PC" ;;
    release) minutes=25 gib_needed=5 way="leave out --optimized" ;;
    router) minutes=25 gib_needed=7 way="leave out --optimized" ;;
    esac
    echo "The first build takes about $minutes minutes on two cores, and needs $gib_needed GiB of memory." >&2
    [ -n "$variant" ] || echo "Its last step takes many minutes, and shows no progress." >&2
    mib=$(memory_mib)
    shortage="this machine has only $mib MiB of memory"
    case $host in
    arm* | i?86-*) [ "$mib" -le 3072 ] || mib=3072 shortage="a 32-bit compiler can use only about 3 GiB of memory" ;;
    esac
    [ "$mib" -lt $((gib_needed * 1024)) ] || return 0
    echo "warning: $shortage, so the system may end the build: $way" >&2
}

# Prints the memory of this machine, or the lower limit of its container.
memory_mib() {
    bytes=$(($(getconf _PHYS_PAGES) * $(getconf PAGESIZE)))
    for file in /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes; do
        [ -r "$file" ] || continue
        limit=$(cat "$file")
        [ "$limit" = max ] || [ "$limit" -ge "$bytes" ] || bytes=$limit
    done
    echo $((bytes / 1024 / 1024))
}

provide_standard_library() {
    ! has_standard_library || return 0
    [ -z "${RUSTC:-}" ] || fail "RUSTC is $RUSTC, which has no standard library for $target" "unset RUSTC"
    echo "Downloading Rust's standard library for $target." >&2
    if has rustup && rustup target add "$target" >&2 && has_standard_library; then return; fi
    fail "Rust has no standard library for $target" "with Rust from https://rustup.rs, run \`rustup target add $target\`"
}

has_standard_library() {
    libraries=$("${RUSTC:-rustc}" --print target-libdir --target "$target" 2>/dev/null) || return
    set -- "$libraries"/libstd-*.rlib
    [ -e "$1" ]
}

# Sets `program`.
build() {
    # Each of them would replace the flags that make the program static.
    [ -z "${RUSTFLAGS:-}${CARGO_ENCODED_RUSTFLAGS:-}" ] || echo "warning: RUSTFLAGS is ignored; use MORE_RUSTFLAGS" >&2
    unset RUSTFLAGS CARGO_ENCODED_RUSTFLAGS
    echo "Building the binary for $arch." >&2
    program=$(dist/build.sh "$arch" "$profile")
    program=$(realpath "$program")
}

# Sets `name`, that of the new file in `packages`.
pack() {
    echo "Packing the binary." >&2
    # A source archive has no commit.
    SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || stat -c %Y Cargo.toml)}
    export SOURCE_DATE_EPOCH
    HOST_PROGRAM='' NOTICES=$work/notices EMULATOR=$emulator dist/pack.sh "$program" "$arch" "$work/out" "$format" ||
        fail "cannot pack $program" "correct the error above, and run this command again; the build is kept"
    name=$(ls "$work/out")
    mv -f "$work/out/$name" packages/
}

print_next_step() {
    path=$top/packages/$name
    printf '\nThe package is %s\n' "${path#"$start"/}"
    echo "Copy it to the machine, and install it there:"
    case $format in
    deb) echo "  sudo apt install ./$name" ;;
    ipk)
        echo "  opkg install ./$name"
        echo "OpenWrt 25.12 and newer needs the apk format instead."
        print_size_for_routers
        ;;
    apk)
        echo "  apk add --allow-untrusted ./$name"
        print_size_for_routers
        ;;
    tar.gz) echo "  tar -xzf $name && sudo ${name%.tar.gz}/install.sh" ;;
    oci) echo "  docker load -i $name" ;;
    esac
}

print_size_for_routers() {
    [ "$profile" != router ] || return 0
    echo "The binary has $(($(stat -c %s "$program") / 1024 / 1024)) MiB. If the router lacks the flash for it, build with --optimized."
}

start=$(pwd -P)
top=$(CDPATH='' cd "$(dirname "$0")/.." && pwd -P)
sudo='sudo '
[ "$(id -u)" != 0 ] || sudo=''
# shellcheck source=dist/processor.sh
. "$top/dist/processor.sh"
main "$@"
