#!/bin/sh
# Downloads a release of router-hosts, verifies it, and installs or upgrades it. `--help` has the options.
#
# The shell runs nothing before it has read the last brace, so an incomplete download of this script has no effect.
{
set -eu

# dist/release/assemble.sh fills these in. Both keys are the same Ed25519 key, in the formats of OpenSSH and of usign.
url=''
version=''
ssh_key=''
usign_key=''

main() {
    read_arguments "$@"
    choose_cpu
    choose_package
    choose_tools
    [ -n "$binary_folder" ] || [ "$(id -u)" = 0 ] || fail "the installation needs root" "use \`sudo sh\` in place of \`sh\`"

    umask 022
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    trap 'exit 130' HUP INT TERM
    # apt reads the package as a user of its own.
    chmod 755 "$work"

    echo "Downloading $package, version $version."
    download SHA256SUMS
    "verify_with_$verifier" ||
        fail "the signature of $url/SHA256SUMS is not valid; nothing was installed" "do not use the files at that address"
    # File names have no version, so an older release with a valid signature could pass for this one.
    echo "$version" >"$work/VERSION"
    has_signed_checksum VERSION || fail "$url has another version than $version; nothing was installed" "download this script again"
    download "$package"
    has_signed_checksum "$package" || fail "$package has a wrong checksum; nothing was installed" "run this command again"

    if [ -n "$binary_folder" ]; then
        copy_binary
    else
        install_package
    fi
}

usage() {
    cat <<END
Installs or upgrades router-hosts. Configuration and data stay.

Usage: install.sh [OPTIONS]

  --from URL           Directory with the files of the release, such as a mirror
  --version VERSION    Version of that release
  --signers FILE       Trust this allowed_signers file, not the key in this script; needs ssh-keygen
  --binary-only DIR    Only put the binary into DIR; needs no root
END
}

# fail ERROR HINT
fail() {
    printf 'error: %s\nhint: %s\n' "$1" "$2" >&2
    exit 1
}

# refuse ERROR: ends the script because of its arguments.
refuse() {
    printf 'error: %s\n\n' "$1" >&2
    usage >&2
    exit 2
}

has() {
    command -v "$1" >/dev/null
}

read_arguments() {
    signers='' binary_folder=''
    while [ $# -gt 0 ]; do
        value=${2:-}
        case $1 in
        -h | --help) usage && exit ;;
        --from) url=${value%/} ;;
        --version) version=${value#v} ;;
        --signers) signers=$value ;;
        --binary-only) binary_folder=$value ;;
        *) refuse "there is no option $1" ;;
        esac
        [ -n "$value" ] || refuse "$1 needs a value"
        shift 2
    done
    [ -n "$url" ] || refuse "this copy of the script needs --from"
    [ -n "$version" ] || refuse "this copy of the script needs --version"
    [ -n "$ssh_key$signers" ] || refuse "this copy of the script needs --signers"
    [ -z "$signers" ] || [ -r "$signers" ] || refuse "cannot read $signers"
}

# Sets `arch`.
choose_cpu() {
    [ "$(uname -s)" = Linux ] || fail "there is no package for $(uname -s)" "install router-hosts on a machine with Linux"
    case $(uname -m) in
    x86_64) arch=amd64 ;;
    aarch64) arch=arm64 ;;
    armv8l) arch=armhf ;;
    armv7l)
        grep -q vfpv3 /proc/cpuinfo || refuse_cpu "ARMv7 without a floating-point unit"
        arch=armhf
        ;;
    armv6*) refuse_cpu "ARMv6, the CPU of the Raspberry Pi 1, Zero and Zero W" ;;
    mips*) refuse_cpu MIPS ;;
    *) refuse_cpu "$(uname -m)" ;;
    esac
}

refuse_cpu() {
    fail "there is no package for $1" \
        "install router-hosts on another machine; there, \`router-hosts router add\` gives this one a copy of the names (docs/guides/router.md)"
}

# Sets `package`, a file of the release.
choose_package() {
    package=router-hosts-linux-$arch.tar.gz
    [ -z "$binary_folder" ] || return 0
    if [ -e /etc/openwrt_release ]; then
        if has apk; then
            package=router-hosts-openwrt-$arch.apk
        elif has opkg; then
            package=router-hosts-openwrt-$arch.ipk
        fi
    elif has apt-get && has dpkg; then
        # A 32-bit Raspberry Pi OS can have a 64-bit kernel.
        debian_arch=$(dpkg --print-architecture)
        case $debian_arch in amd64 | arm64 | armhf) package=router-hosts-linux-$debian_arch.deb ;; esac
    fi
}

# Sets `downloader` and `verifier`.
choose_tools() {
    if has curl; then
        downloader='curl --fail --silent --show-error --location --retry 3 --output'
    elif has wget; then
        downloader='wget -q -O'
    else
        fail "the download needs curl or wget" "install one of them"
    fi
    # On OpenWrt, `ssh-keygen` can be Dropbear's, which verifies nothing.
    if has usign && [ -z "$signers" ]; then
        verifier=usign
    elif ssh-keygen '-?' 2>&1 | grep -q 'Y verify'; then
        verifier=openssh
    else
        fail "verifying the release needs ssh-keygen of OpenSSH 8.1 or newer" "install it; Debian has it in the openssh-client package"
    fi
}

# download FILE
download() {
    $downloader "$work/$1" "$url/$1" ||
        fail "cannot download $url/$1; nothing was installed" "check the network and the free space in ${work%/*}, and run this command again"
}

verify_with_openssh() {
    download SHA256SUMS.sig
    echo "release $ssh_key" >"$work/signers"
    ssh-keygen -Y verify -f "${signers:-$work/signers}" -I release -n file -s "$work/SHA256SUMS.sig" <"$work/SHA256SUMS" >/dev/null
}

# SHA256SUMS.usign is OpenSSH's signature in another format. It covers a header and the hash of the file (OpenSSH, PROTOCOL.sshsig).
verify_with_usign() {
    download SHA256SUMS.usign
    printf 'untrusted comment: router-hosts\n%s\n' "$usign_key" >"$work/key"
    {
        printf 'SSHSIG\0\0\0\4file\0\0\0\0\0\0\0\6sha256\0\0\0\40'
        for byte in $(checksum SHA256SUMS | sed 's/../0x& /g'); do
            # shellcheck disable=SC2059 # the format is an octal escape
            printf "\\$(printf %o "$byte")"
        done
    } >"$work/message"
    usign -V -q -p "$work/key" -x "$work/SHA256SUMS.usign" -m "$work/message"
}

# checksum FILE
checksum() {
    sha256sum <"$work/$1" | cut -d' ' -f1
}

# has_signed_checksum FILE
has_signed_checksum() {
    grep -qxF "$(checksum "$1")  $1" "$work/SHA256SUMS"
}

# Sets `unpacked`, the directory of the archive.
unpack() {
    tar -xzf "$work/$package" -C "$work"
    unpacked=$work/router-hosts-$version-linux-$arch
}

copy_binary() {
    unpack
    mkdir -p "$binary_folder"
    mv -f "$unpacked/files/usr/bin/router-hosts" "$binary_folder"
    "$binary_folder/router-hosts" --version
}

install_package() {
    case $package in
    *.tar.gz)
        unpack
        # That script prints the result and the next step.
        "$unpacked/install.sh" ||
            fail "cannot install $package" "correct the error above; if ${work%/*} forbids programs, set TMPDIR to another directory"
        return
        ;;
    # A new machine often runs its first automatic upgrade.
    *.deb) set -- apt-get -o DPkg::Lock::Timeout=300 install -y ;;
    *.ipk) set -- opkg install ;;
    # apk does not know the key with which this script has verified the package.
    *.apk) set -- apk add --allow-untrusted ;;
    esac
    DEBIAN_FRONTEND=noninteractive "$@" "$work/$package" || fail "$1 cannot install $package" "$(hint_after_refusal "$1")"

    installed=$(/usr/bin/router-hosts --version)
    echo "$installed is installed"
    if [ ! -e /etc/router-hosts/node.toml ]; then
        echo "Next, on the first machine: ${SUDO_USER:+sudo }router-hosts init"
        echo "It prints the command for the other machines."
    fi
}

# hint_after_refusal MANAGER. With `-y`, apt refuses to replace a newer version, whose data may need steps of the user.
hint_after_refusal() {
    installed=$(/usr/bin/router-hosts --version 2>/dev/null) || installed=''
    if [ "$1" = apt-get ] && dpkg --compare-versions "${installed#router-hosts }" gt "$version"; then
        echo "$installed is newer than $version; to go back, see /usr/share/doc/router-hosts/docs/operate/upgrade.md, Downgrade"
    else
        echo "correct the error above, and run this command again"
    fi
}

main "$@" </dev/null
}
