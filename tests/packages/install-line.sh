#!/bin/sh
# Tests the install script of a release under BusyBox, as root, in a closed network with a web server on loopback:
#
#   tests/packages/install-line.sh
#
# The binary and the package managers are stand-ins. signify has the formats of OpenWrt's usign; USIGN can name the real one.
set -eu
# The kernel ends the server and the mounts with the first process of the namespaces.
[ $$ = 1 ] || exec unshare --mount --net --pid --fork --kill-child --mount-proc "$0"
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'umount --lazy "$work" && rmdir "$work"' EXIT
mount -t tmpfs tmpfs "$work"
root=$work/root served=$work/www/release url=http://127.0.0.1/release
usign=${USIGN:-$(command -v signify-openbsd)}

main() {
    make_release 1.0.0 amd64 tar.gz
    make_release 1.1.0 amd64 tar.gz
    make_release 1.1.0 arm64 deb ipk apk oci
    make_release 1.1.0 armhf deb ipk oci
    mkdir "$work/www"
    ip link set lo up
    busybox httpd -p 127.0.0.1:80 -h "$work/www"

    for verifier in ssh-keygen usign; do
        run it_installs_and_upgrades
        run a_changed_release_is_refused
    done
    run a_cut_script_does_nothing
    run nothing_is_installed_without_a_verifier
    run other_cpus_are_refused
    run each_system_gets_its_package
    run a_refused_downgrade_names_its_steps
    run the_image_has_each_cpu
    run the_manual_gets_the_line
    tests/packages/action.sh "$work/binary"
}

it_installs_and_upgrades() {
    serve 1.0.0
    line 0 "router-hosts 1.0.0 is installed"
    printed "router-hosts init"
    mkdir "$root/etc/router-hosts"
    echo mine >"$root/etc/router-hosts/node.toml"
    serve 1.1.0
    line 0 "router-hosts 1.1.0 is installed"
    [ "$(on router-hosts --version)" = "router-hosts 1.1.0" ] || fail "the old binary is left"
    grep -qx mine "$root/etc/router-hosts/node.toml" || fail "the configuration is lost"
    ! grep -q Next "$work/output" || fail "an upgrade advises the setup"
}

a_changed_release_is_refused() {
    package=router-hosts-linux-amd64.tar.gz
    truncate -s -1 "$served/$package"
    is_refused "wrong checksum"
    rm "$served/$package"
    is_refused "cannot download"
    cp "$work/1.0.0/$package" "$served"
    is_refused "wrong checksum"
    (cd "$served" && sha256sum VERSION $package >SHA256SUMS)
    is_refused "is not valid"
    dist/release/throwaway-key.sh "$root/stranger"
    dist/sign.sh "$served" "$root/stranger" "$root/stranger.signers"
    is_refused "is not valid"
    rm "$served"/SHA256SUMS.*
    is_refused "cannot download"
    serve 1.0.0
    is_refused "another version than 1.1.0" --version 1.1.0
}

a_cut_script_does_nothing() {
    size=$(stat -c %s "$served/install.sh")
    # The last byte is a newline.
    for bytes in $(seq 1 97 $((size - 40))) $(seq $((size - 40)) $((size - 2))); do
        if head -c "$bytes" "$served/install.sh" | on sh -x 2>&1 | grep '^+'; then fail "the first $bytes bytes run a command"; fi
    done
}

nothing_is_installed_without_a_verifier() {
    rm "$root/usr/bin/$verifier"
    is_refused openssh-client
}

other_cpus_are_refused() {
    for pair in armv6l:ARMv6 mips:MIPS mips64:MIPS armv7l:floating-point riscv64:riscv64; do
        cpu=${pair%:*}
        is_refused "${pair#*:}"
        printed "router-hosts router add"
    done
    dpkg-deb --control "$served/router-hosts-linux-armhf.deb" "$root/control"
    on sh -c 'uname() { echo armv7l; }; . /control/preinst'
    ! on sh -c 'uname() { echo armv6l; }; . /control/preinst' 2>"$work/output" || fail "the .deb accepts ARMv6"
    printed "router-hosts router add"
}

each_system_gets_its_package() {
    cpu=aarch64
    add_package_manager apt-get
    for debian_arch in arm64 armhf; do
        functions="dpkg() { echo $debian_arch; }"
        line 0 "^apt-get .*install .*-linux-$debian_arch.deb"
        printed "router-hosts init"
    done

    touch "$root/etc/openwrt_release"
    add_package_manager opkg
    cpu=armv7l
    echo "Features: vfp vfpv3" >"$root/proc/cpuinfo"
    line 0 "^opkg install .*-openwrt-armhf.ipk"
    add_package_manager apk
    cpu=aarch64
    line 0 "^apk add .*-openwrt-arm64.apk"
    echo false >>"$root/usr/bin/apk"
    line 1 "apk cannot install"
}

a_refused_downgrade_names_its_steps() {
    add_package_manager apt-get
    echo 'exit 100' >>"$root/usr/bin/apt-get"
    add_program dpkg "$(command -v dpkg)"
    # shellcheck disable=SC2016 # the install line expands it
    functions='dpkg() { if [ $1 = --print-architecture ]; then echo arm64; else /usr/bin/dpkg "$@"; fi; }'
    cpu=aarch64
    line 1 "run this command again"
    sed -i s/1.1.0/1.10.0/ "$root/binary"
    line 1 "1.10.0 is newer than 1.1.0; .*upgrade.md, Downgrade"
}

the_image_has_each_cpu() {
    for arch in arm64 arm; do
        skopeo --override-arch $arch --override-variant "$([ $arch != arm ] || echo v7)" \
            inspect "oci-archive:$served/router-hosts-image.tar" >"$work/output"
        printed "\"Architecture\": \"$arch\""
    done
}

# After the first release, the manual already has it.
the_manual_gets_the_line() {
    cp -a --parents dist Cargo.toml README.md docs/start deploy/compose.yaml examples/compose "$root"
    "$root/dist/release/announce.sh" OWNER/REPOSITORY >"$work/output" 2>&1 || printed "edit its addresses manually"
    for page in README.md docs/start/install.md; do
        grep -q '^curl .*/install.sh | sudo sh$' "$root/$page" || fail "$page lacks the line"
        ! grep -i 'no release' "$root/$page" || fail "$page denies the release"
        ! grep '^#' $page | grep -vxFf "$root/$page" || fail "$page has lost a section"
    done
    grep -qx '## The install script' "$root/docs/start/install.md" || fail "the script has no section"
    for file in deploy/compose.yaml examples/compose/compose.yaml docs/start/docker.md docs/start/install.md; do
        grep -q 'ghcr\.io/[a-z0-9_-]*/[a-z0-9._-]' "$root/$file" || fail "$file lacks the published image"
        ! grep -E 'pull_policy|docker load| router-hosts:[0-9]' "$root/$file" || fail "$file needs a local image"
    done
}

# run TEST: on a new machine that has only BusyBox and the verifier.
run() {
    cpu=x86_64 functions=''
    rm -rf "$root"
    for folder in bin sbin usr/bin usr/sbin dev etc proc tmp; do mkdir -p "$root/$folder"; done
    mknod "$root/dev/null" c 1 3
    touch "$root/proc/cpuinfo"
    echo root:x:0:0::/:/bin/sh >"$root/etc/passwd"
    cp "$(command -v busybox)" "$root/bin"
    # BusyBox starts its applets by this path.
    mkdir "$root/proc/self"
    ln -s /bin/busybox "$root/proc/self/exe"
    on busybox --install -s

    if [ "$verifier" = usign ]; then tool=$usign; else tool=$(command -v ssh-keygen); fi
    add_program "$verifier" "$tool"
    serve 1.1.0
    "$1"
    echo "$1 ($verifier): passed"
}

# make_release VERSION ARCH FORMAT...
make_release() {
    release=$1 arch=$2
    shift 2
    cat >"$work/binary" <<END
#!/bin/sh
case \$1 in
--version) echo router-hosts $release ;;
man) mkdir -p "\$2" && echo page >"\$2/router-hosts.1" ;;
esac
END
    chmod +x "$work/binary"
    VERSION=$release tests/packages/signed-release.sh "$work/binary" "$arch" "$work/$release" $url "$@"
}

# serve VERSION
serve() {
    rm -rf "$served"
    cp -a "$work/$1" "$served"
}

# add_program NAME FILE: a real program, with its libraries.
add_program() {
    cp --remove-destination "$2" "$root/usr/bin/$1"
    ldd "$2" | grep -o '/[^ ]*' | xargs cp --parents -t "$root"
}

# add_package_manager NAME: a stand-in that prints its arguments, and installs the binary.
add_package_manager() {
    cp "$work/binary" "$root/binary"
    printf '#!/bin/sh\necho %s "$@"\ncp /binary /usr/bin/router-hosts\n' "$1" >"$root/usr/bin/$1"
    chmod +x "$root/usr/bin/$1"
}

on() {
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$root" "$@"
}

# line STATUS PATTERN [OPTION...]: runs the install line, which must end with this status, and print this.
line() {
    expected=$1 pattern=$2 status=0
    shift 2
    {
        # Only a function can replace an applet of BusyBox.
        echo "uname() { if [ \$1 = -m ]; then echo $cpu; else echo Linux; fi; }; $functions"
        on wget -qO- $url/install.sh
    } | on sh -s -- "$@" >"$work/output" 2>&1 || status=$?
    [ $status = "$expected" ] || fail "the exit status is $status, not $expected"
    printed "$pattern"
    [ -z "$(ls -A "$root/tmp")" ] || fail "files are left in /tmp"
}

# is_refused PATTERN [OPTION...]
is_refused() {
    line 1 "$@"
    [ ! -e "$root/usr/bin/router-hosts" ] || fail "the binary was installed"
}

printed() {
    grep -q -- "$1" "$work/output" || fail "not printed: $1"
}

fail() {
    echo "$*" >&2
    cat "$work/output" >&2
    exit 1
}

main
