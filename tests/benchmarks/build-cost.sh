#!/bin/sh
# Compares `dist/package.sh amd64 deb` without LTO (the default), with thin LTO, and with fat LTO (--optimized):
#
#   tests/benchmarks/build-cost.sh OUT [RUNS]
#
# It makes three builds of the last commit from nothing, so it needs a quiet x86-64 machine for a long time, GNU time and jq.
# OUT keeps the results, and a finished build is not repeated. Memory is the peak of the largest process. The write rate is the
# median of RUNS alternating runs (default: 5), with three nodes, 32 writers and always the same load generator.
set -eu
mkdir -p "${1:?which directory}"
out=$(realpath "$1")
runs=${2:-5}
cd "$(dirname "$0")/../.."
export ROUTER_HOSTS_NO_LAN_PROBE=1
variants="off thin fat"
binary=files/usr/bin/router-hosts

# build LTO: in a clone, which leaves the packages of this repository alone.
build() {
    folder=$out/$1
    rm -rf "$folder"
    git clone -q . "$folder/source"
    CARGO_TARGET_DIR=target CARGO_PROFILE_RELEASE_LTO=$1 RUSTC_WRAPPER='' \
        /usr/bin/time -o "$folder/time" -f '%U %S %e %M' "$folder/source/dist/package.sh" --optimized amd64 deb >&2
    mv "$folder"/source/packages/*.deb "$folder/package.deb"
    rm -rf "$folder/source"
    dpkg-deb --extract "$folder/package.deb" "$folder/files"
}

# median_rate LTO
median_rate() {
    jq -s '[.[] | [.latency[].per_second] | add] | sort | .[length / 2 | floor]' "$out/$1/runs"
}

cargo fetch --locked
for lto in $variants; do
    [ -e "$out/$lto/$binary" ] || build "$lto"
    rm -f "$out/$lto/runs"
done
for _ in $(seq "$runs"); do
    for lto in $variants; do
        "$out/$lto/$binary" dev --quiet --run "$out/fat/$binary" bench --for 10s --writers 32 --via leader -f json >>"$out/$lto/runs"
    done
done

echo '| LTO | CPU time | Wall time | Memory | Binary | Package | Writes per second | Ratio to fat LTO |'
echo '|---|---|---|---|---|---|---|---|'
for lto in $variants; do
    awk -v lto="$lto" -v rate="$(median_rate "$lto")" -v fat_rate="$(median_rate fat)" \
        -v binary="$(stat -c %s "$out/$lto/$binary")" -v package="$(stat -c %s "$out/$lto/package.deb")" '{
            printf "| %s | %.1f min | %.1f min | %.1f GiB | %.1f MiB | %.1f MiB | %d | %.2f |\n",
                lto, ($1 + $2) / 60, $3 / 60, $4 / 2^20, binary / 2^20, package / 2^20, rate, rate / fat_rate
        }' "$out/$lto/time"
done
