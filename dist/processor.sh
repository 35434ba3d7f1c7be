# shellcheck shell=sh disable=SC2034 # the scripts that read this file use its variables
# The names of a processor, for dist/build.sh and dist/package.sh.

# choose_processor ARCH: sets `target` (of Rust), `compiler` (for C) and `qemu` (the emulator). Fails for an unknown ARCH.
choose_processor() {
    case $1 in
    amd64) target=x86_64-unknown-linux-gnu compiler=x86_64-linux-gnu-gcc qemu=qemu-x86_64 ;;
    arm64) target=aarch64-unknown-linux-gnu compiler=aarch64-linux-gnu-gcc qemu=qemu-aarch64 ;;
    armhf) target=armv7-unknown-linux-gnueabihf compiler=arm-linux-gnueabihf-gcc qemu=qemu-arm ;;
    *) return 1 ;;
    esac
    # The compiler of the computer itself may have no other name than `cc`.
    if ! command -v "$compiler" >/dev/null; then
        case $(cc -dumpmachine 2>/dev/null) in "${target%%-*}"-*) compiler=cc ;; esac
    fi
}
