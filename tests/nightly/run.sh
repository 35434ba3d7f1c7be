#!/bin/bash
# Runs the campaigns, as root, and ends with a table of their results:
#
#   tests/nightly/run.sh MINUTES [--without-cgroups] [CAMPAIGN...]      default: all
#   tests/nightly/run.sh --list
#
# Simulated seeds take half of the time and trials of real clusters two fifths; the other campaigns grow with it, and builds
# add to it. Each campaign has a new seed, or that of ROUTER_HOSTS_SEED, and a log in target/nightly/logs.
#
# `--without-cgroups` leaves out the trials and the tests of a small node, which need control groups of version 1.
# ROUTER_HOSTS_RELEASED is the path of the last released program, for the upgrades and jobs, and ROUTER_HOSTS_FAULTY the path of version
# 0.3.0 or 0.4.0, whose faults the household must find. ROUTER_HOSTS_PROFILE=dev uses the build of `cargo test`,
# which runs fewer seeds in the same time.
#
# Exit status 1: a campaign failed. 3: none failed, but the machine lacks something for a campaign or a part of it.
set -u
cd "$(dirname "$0")/../.." || exit

all=(variants planted seeds seeds-failover seeds-two-sites seeds-recovery seeds-clocks seeds-alarms seeds-two-boxes seeds-pair trials store-cuts cluster-cuts failpoints kills
    two-boxes copies household debian-12 debian-testing debian-upgrade nas sshfs model full-size dns-clients patroni upgrade jobs
    packages arm64 booted-arm armhf install fuzz page schemathesis soak)

usage() {
    echo "$1; usage: tests/nightly/run.sh MINUTES [--without-cgroups] [CAMPAIGN...], with the campaigns ${all[*]}" >&2
    exit 2
}
if [ "${1:-}" = --list ]; then
    printf '%s\n' "${all[@]}"
    exit
fi
[[ ${1:-} =~ ^[1-9][0-9]*$ ]] || usage "\"${1:-}\" is not a number of minutes"
minutes=$1 share=$(($1 / 25 + 1)) skipped=()
shift
if [ "${1:-}" = --without-cgroups ]; then
    skipped=(--skip small_node::)
    shift
    read -ra all <<<"${all[*]/trials/}"
fi
[ $# -gt 0 ] || set -- "${all[@]}"
for name; do [[ " ${all[*]} " == *" $name "* ]] || usage "$name is no campaign"; done

export ROUTER_HOSTS_PROFILE=${ROUTER_HOSTS_PROFILE:-campaign}
# No command may broadcast in the real network.
export ROUTER_HOSTS_NO_LAN_PROBE=1
target=${CARGO_TARGET_DIR:-$PWD/target}
built=$target/${ROUTER_HOSTS_PROFILE/#dev/debug}
work=$target/nightly
program=$built/router-hosts
mkdir -p "$work/logs"
# Scripts then print `not run` for what the machine lacks; a test fails.
unset "${!ROUTER_HOSTS_REQUIRE_@}"

# All campaigns select the same packages and features, so they share one build.
tests() {
    cargo test --profile "$ROUTER_HOSTS_PROFILE" --workspace --all-features "$@"
}
cluster() {
    tests --test cluster --test system -- --nocapture "$@"
}
# household [PART...]
household() {
    test=$(tests --test system --no-run --color never 2>&1 | sed -n 's/.*Executable.*(\(.*\))$/\1/p')
    ROUTER_HOSTS_LOGS=$work/household/$ROUTER_HOSTS_SEED tests/system/household/campaign.sh "$test" $((share * 5)) "$@"
}
# seeds PART OPTION...: simulates for this part of the minutes.
seeds() {
    "$built/sim" --seeds 1000000 --from "$ROUTER_HOSTS_SEED" --minutes $(((minutes + $1 - 1) / $1)) "${@:2}"
}
# needs PROGRAM...: ends the campaign if one is missing.
needs() {
    for needed; do
        command -v "$needed" >/dev/null || { echo "not run: needs $needed" && exit; }
    done
}
# stories SUITE [FILTER]: runs the stories on that release of Debian.
stories() {
    needs debootstrap dpkg-scanpackages systemd-nspawn
    tests/setup/debian-root.sh "$1"
    ROUTER_HOSTS_DEBIAN=$1 tests --test system -- --nocapture "stories::${2:-}"
}
# The optimised package for arm64, whose build the arm64 campaign shares, beside the program of the campaigns.
booted_arm() {
    needs aarch64-linux-gnu-gcc busybox debootstrap depmod dig dnsmasq dpkg-scanpackages jq qemu-system-aarch64 rustup systemd-nspawn
    rustup target add aarch64-unknown-linux-gnu
    arm_program=$(dist/build.sh arm64)
    HOST_PROGRAM=$program dist/release/pack.sh "$arm_program" arm64 "$work/booted-arm" deb
    DEB_COMPRESSION=none dist/release/pack.sh "$program" amd64 "$work/booted-arm" deb
    tests/packages/booted-arm.sh "$work"/booted-arm/router-hosts-linux-{arm64,amd64}.deb
}
# Provides the programs of the system tests that are not installed from a package.
system_tools() {
    tests/setup/debian-root.sh trixie
    tests/setup/newest-dnsmasq.sh "$work/dnsmasq"
    tests/setup/container-engine.sh "$work/engine"
    export PATH=$work/dnsmasq:$work/engine:$PATH
}

campaign() {
    case $1 in
    variants)
        system_tools
        names=$(tests --test system -- --list | tests/system/select.sh nightly)
        mapfile -t variants <<<"$names"
        tests --test system -- --test-threads 5 "${skipped[@]}" "${variants[@]}"
        ;;
    planted) tests/sim/planted.sh ;;
    seeds) seeds 5 ;;
    seeds-failover) seeds 20 --failover ;;
    seeds-two-sites) seeds 2 --two-sites ;;
    seeds-recovery) seeds 20 --recovery ;;
    seeds-clocks) "$built/sim" --clocks --seeds 100 --from "$ROUTER_HOSTS_SEED" ;;
    seeds-alarms) "$built/sim" --alarms --seeds 40 --from "$ROUTER_HOSTS_SEED" ;;
    seeds-pair) "$built/sim" --pair --seeds 200 --from "$ROUTER_HOSTS_SEED" ;;
    seeds-two-boxes) seeds 5 --two-boxes ;;
    # Two fifths of the time, at seven trials in two minutes.
    trials) ROUTER_HOSTS_TRIALS=$((minutes * 7 / 5)) tests --test trials -- --nocapture --test-threads 1 ;;
    store-cuts) ROUTER_HOSTS_CUTS=$((share * 20)) cluster store_cuts:: ;;
    cluster-cuts) ROUTER_HOSTS_CUTS=$((share * 8)) cluster power_cut:: ;;
    failpoints) ROUTER_HOSTS_FAILPOINTS=$((share * 8)) cluster failpoints:: ;;
    kills) ROUTER_HOSTS_KILLS=$((share * 10)) cluster kill::a_node_alone ;;
    two-boxes) ROUTER_HOSTS_TWO_BOXES=$((share * 10)) cluster two_boxes:: ;;
    copies) ROUTER_HOSTS_COPIES=20 ROUTER_HOSTS_RESTORES=16 cluster copies:: restored_folder:: ;;
    household) household ;;
    debian-12) stories bookworm ;;
    debian-testing) stories testing ;;
    debian-upgrade)
        needs "${ROUTER_HOSTS_RELEASED:-ROUTER_HOSTS_RELEASED}"
        package=$(tests/released/package.sh "$ROUTER_HOSTS_RELEASED" "$work/released")
        # On Debian 13, version 0.6.0 cannot set up a virtual IP.
        ROUTER_HOSTS_FIRST_PACKAGE=$package stories bookworm two_machines::
        ;;
    nas) ROUTER_HOSTS_PROGRAM=$program tests/nas/run.sh ;;
    sshfs) ROUTER_HOSTS_PROGRAM=$program tests/nas/sshfs.sh ;;
    # Some minutes and up to 2 GB of memory each.
    model) for bounds in 3,4,4 3,3,6; do ROUTER_HOSTS_MODEL=$bounds tests --test model -- --nocapture; done ;;
    full-size)
        system_tools
        export ROUTER_HOSTS_FULL_SIZE=1
        tests --no-fail-fast
        tests --test system -- "${skipped[@]}"
        ;;
    dns-clients) needs micromamba pebble kea-dhcp-ddns && tests/interop/dns-clients.sh "$program" ;;
    patroni) needs patroni etcd && tests/interop/patroni.sh "$program" ;;
    upgrade) needs "${ROUTER_HOSTS_RELEASED:-ROUTER_HOSTS_RELEASED}" dig nsupdate &&
        tests/released/upgrade.sh "$ROUTER_HOSTS_RELEASED" "$program" && cluster pair::a_node_of_the_last &&
        household upgrades ;;
    jobs) needs "${ROUTER_HOSTS_RELEASED:-ROUTER_HOSTS_RELEASED}" python3 dig dnsmasq jq &&
        tests/released/jobs.py "$ROUTER_HOSTS_RELEASED" "$program" ;;
    packages) tests/packages/run.sh ;;
    arm64 | armhf) tests/packages/arm.sh "$1" ;;
    booted-arm) booted_arm ;;
    install) cargo install --debug --locked --force --git "file://$PWD" --root "$work/installed" router-hosts ;;
    fuzz) needs c++ && CARGO_TARGET_DIR=$work/fuzz FUZZ_FLOOR=200000 tests/fuzz/run.sh $((share * 40)) ;;
    page)
        needs npm chromium
        npm --prefix tests/web ci
        ROUTER_HOSTS_WEB_TESTS=all "$program" dev --chaos --run npm --prefix tests/web test
        ;;
    schemathesis) needs schemathesis && "$program" dev --run sh tests/nightly/schemathesis.sh ;;
    soak) "$program" dev --run sh tests/nightly/soak.sh $((share * 3)) ;;
    esac
}

tests --no-run || exit
table=() status=0
for name; do
    seed=${ROUTER_HOSTS_SEED:-$(date +%s)} log=$work/logs/$name begun=$SECONDS
    printf '\n== %s (seed %s)\n' "$name" "$seed"
    (
        set -e
        export ROUTER_HOSTS_SEED=$seed
        campaign "$name"
    ) 2>&1 | tee "$log"
    if [ "${PIPESTATUS[0]}" != 0 ]; then
        result="FAILED: ROUTER_HOSTS_SEED=$seed tests/nightly/run.sh $minutes $name" status=1
    elif result=$(grep -aom1 'not run: .*' "$log"); then
        [ $status = 1 ] || status=3
    else
        result=passed
    fi
    table+=("$(printf '| %-15s | %5d s | %s |' "$name" $((SECONDS - begun)) "$result")")
done
printf '\n| Campaign        |    Time | Result |\n|---|---|---|\n'
printf '%s\n' "${table[@]}"
exit $status
