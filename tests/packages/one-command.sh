#!/bin/sh
# Tests dist/package.sh with stand-ins for Rust, the compilers and the emulators, on Debian and without root:
#
#   tests/packages/one-command.sh
#
# Nothing is compiled or downloaded. The packages are real, except for their program.
set -eu
cd "$(dirname "$0")/../.."
sandbox=$(mktemp -d)
trap 'rm -rf "$sandbox"' EXIT
# The copy is like a source archive, without a commit.
mkdir "$sandbox/the source" "$sandbox/bin"
cp -a --parents crates/web/page/vendor dist deploy docs README.md SECURITY.md Cargo.toml CHANGELOG.md LICENSE-* "$sandbox/the source"
cd "$sandbox/the source"
for tool in cat chmod cp cut date dirname dpkg-deb du find getconf grep gzip head id install ls md5sum mkdir mktemp mv realpath \
    rm rmdir sed sha1sum sha256sum sort stat tail tar touch tr uname; do
    ln -s "$(command -v $tool)" "$sandbox/bin"
done

# stand_in NAME SCRIPT
stand_in() {
    printf '#!/bin/sh\n%s\n' "$2" >"$sandbox/bin/$1"
    chmod +x "$sandbox/bin/$1"
}

fail() {
    echo "$*" >&2
    cat "$sandbox/output" "$sandbox/builds" >&2
    exit 1
}

# package STATUS BUILDS ARGUMENTS...: runs the script, which must end with this status after so many builds.
package() {
    expected="$1 $2"
    shift 2
    status=0
    : >"$sandbox/builds"
    env -i PATH="$sandbox/bin" sandbox="$sandbox" CARGO_HOME="$sandbox" RUSTFLAGS=-g dist/package.sh "$@" >"$sandbox/output" 2>&1 || status=$?
    found="$status $(wc -l <"$sandbox/builds")"
    [ "$found" = "$expected" ] || fail "dist/package.sh $*: status and builds are $found, not $expected"
}

printed() {
    grep -qF -- "$1" "$sandbox/output" || fail "not printed: $1"
}

package 0 0 --help
printed Examples:
package 2 0 arm64
printed Usage:
package 2 0 mips deb
printed "amd64, arm64, armhf"
package 2 0 arm64 rpm
printed "deb, ipk, apk, tar.gz, oci"
package 1 0 arm64 deb
printed https://rustup.rs

# shellcheck disable=SC2016 # the stand-ins expand their variables
{
    stand_in rustc 'case $1 in
        -vV) echo "host: $(cat "$sandbox/host")" && echo "release: $(cat "$sandbox/version")" ;;
        *) echo "$sandbox/rustlib/${4:-}" ;;
        esac'
    stand_in cargo '[ "$1" != tree ] || { echo library v1.0.0 && exit; }
        echo "$*" >>"$sandbox/builds"
        [ -z "${RUSTFLAGS:-}" ] || exit 1
        while [ "$1" != --target ]; do shift; done
        mkdir -p "target/$2/$4" && cp "$sandbox/bin/program" "target/$2/$4/router-hosts"
        echo "built_for=$2/$4" >>"target/$2/$4/router-hosts"'
    stand_in program 'grep -q "^built_for=x86" "$0" || [ -n "${emulated:-}" ] || exit 126
        [ "$1" != man ] || { mkdir -p "$2" && echo page >"$2/router-hosts.1"; }'
    add_target='mkdir -p "$sandbox/rustlib/$3" && touch "$sandbox/rustlib/$3/libstd-0.rlib"'
    emulate='emulated=1 exec "$@"'
}
mkdir -p "$sandbox/registry/src/index/library-1.0.0"
echo "terms of a crate" >"$sandbox/registry/src/index/library-1.0.0/LICENSE"
echo x86_64-unknown-linux-gnu >"$sandbox/host"
echo 1.63.0 >"$sandbox/version"
package 1 0 arm64 deb
printed "rustup update"
echo 1.200.0 >"$sandbox/version"

package 1 0 arm64 deb
printed "apt install gcc libc6-dev gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user"
package 1 0 amd64 deb
printed "apt install gcc libc6-dev make"
for tool in cc make x86_64-linux-gnu-gcc aarch64-linux-gnu-gcc arm-linux-gnueabihf-gcc; do stand_in $tool "echo 2 36"; done

stand_in rustup false
package 1 0 arm64 ipk
printed "rustup target add aarch64-unknown-linux-gnu"
stand_in rustup "$add_target"
# A package without manual pages needs no emulator.
package 0 1 arm64 ipk

stand_in qemu-aarch64 false
package 1 1 arm64 deb
printed "the build is kept"
! ls packages/*.deb >/dev/null 2>&1 || fail "a failure has left a package"
stand_in qemu-aarch64 "$emulate"
stand_in qemu-arm-static "$emulate"

for arch in amd64 arm64 armhf; do
    for format in deb:release-quick tar.gz:release-quick ipk:router-quick apk:router-quick oci:router-quick; do
        package 0 1 $arch "${format%:*}"
        grep -q -- "--profile ${format#*:} " "$sandbox/builds" || fail "$format: another profile was built"
        [ -s "$(sed -n 's/^The package is //p' "$sandbox/output")" ] || fail "$arch $format: the named package does not exist"
    done
    dpkg-deb --contents packages/*_$arch.deb | grep man1/router-hosts.1.gz >/dev/null || fail "$arch: the .deb has no manual page"
done

# apk refuses a file without its checksum.
checksum=$(sha1sum <deploy/openwrt/router-hosts.init | cut -d' ' -f1)
gzip -dc packages/*arm64.apk | grep -qa "APK-TOOLS.checksum.SHA1=$checksum" || fail "the .apk has no checksums"

# has_licences FORMAT: checks the tar archive on the standard input.
has_licences() {
    tar -xO --warning=no-unknown-keyword --wildcards '*/third-party.txt.gz' | gzip -d >"$sandbox/licences"
    for text in "glibc 2.36" "GNU LESSER GENERAL PUBLIC LICENSE" preact "terms of a crate"; do
        grep -q "$text" "$sandbox/licences" || fail "the licences in the $1 lack: $text"
    done
}
dpkg-deb --fsys-tarfile packages/*arm64.deb | has_licences deb
for format in tar.gz apk; do gzip -dc packages/*arm64.$format | has_licences $format; done
tar -xzOf packages/*arm64.ipk ./data.tar.gz | gzip -d | has_licences ipk
layer=$(tar -xOf packages/*arm64.tar manifest.json | sed 's,.*"Layers":\["\([^"]*\)".*,\1,')
tar -xOf packages/*arm64.tar "$layer" | gzip -d | has_licences image

for format in deb:release ipk:router; do
    package 0 1 arm64 "${format%:*}" --optimized
    grep -q -- "--profile ${format#*:} " "$sandbox/builds" || fail "$format: another profile was built"
done
package 2 0 --fast arm64 deb
printed "no option --fast"

# A machine with 2 GiB.
rm "$sandbox/bin/getconf"
# shellcheck disable=SC2016 # the stand-in expands its variable
stand_in getconf 'case $1 in _PHYS_PAGES) echo 524288 ;; PAGESIZE) echo 4096 ;; *) echo glibc 2.36 ;; esac'
package 0 1 arm64 deb
printed "needs 4 GiB of memory"
printed "warning: this machine has only 2048 MiB"
printed CARGO_BUILD_JOBS=1
package 0 1 --optimized arm64 deb
printed "needs 5 GiB of memory"
package 0 1 --optimized arm64 ipk
printed "needs 7 GiB of memory"
printed "leave out --optimized"

# A Raspberry Pi with 8 GiB and a 32-bit system.
sed -i s/524288/2097152/ "$sandbox/bin/getconf"
echo armv7-unknown-linux-gnueabihf >"$sandbox/host"
package 0 1 armhf ipk
printed "warning: a 32-bit compiler"
echo "dist/package.sh: passed"
