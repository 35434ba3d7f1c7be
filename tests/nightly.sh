#!/bin/sh
# Runs all campaigns with random faults, as root:
#
#   tests/nightly.sh MINUTES [--without-cgroups]
#
# Simulated seeds and trials of real clusters take two fifths of the time each; power cuts, failpoints, kills, the third vote
# of two nodes, fuzzing and a soak share the rest. Planted bugs run first, three of them. Every campaign starts from a new
# seed, which it prints. A failure does not stop the others: the end lists the commands that failed.
#
# The trials and the tests of a small node need control groups of version 1: `--without-cgroups` leaves them out.
set -u

minutes=${1:?how many minutes}
case ${2:-} in
'')
    trial_minutes=$((minutes * 2 / 5)) skip=
    export ROUTER_HOSTS_REQUIRE_CGROUP_TESTS=1
    ;;
--without-cgroups) trial_minutes=0 skip=--skip=small_node:: ;;
*)
    echo "$2 is not --without-cgroups" >&2
    exit 2
    ;;
esac
cd "$(dirname "$0")/.."
export ROUTER_HOSTS_REQUIRE_ROOT_TESTS=1
failed=

# run NAME COMMAND...: one campaign, with a new seed.
run() {
    name=$1
    shift
    seed=$(date +%s)
    printf '\n== %s (seed %s)\n' "$name" "$seed"
    ROUTER_HOSTS_SEED=$seed "$@" || failed="$failed
  $name: ROUTER_HOSTS_SEED=$seed $*"
}

# The profile `campaign` runs more seeds and trials in the same time.
export CARGO_INCREMENTAL=0
CARGO_TARGET_DIR="$(pwd)/target/nightly"
export CARGO_TARGET_DIR

run "the newest dnsmasq" tests/newest-dnsmasq.sh "$CARGO_TARGET_DIR/dnsmasq"
PATH=$CARGO_TARGET_DIR/dnsmasq:$PATH

run "planted bugs" tests/sim/planted.sh --rotate 3 120
run seeds cargo run --profile campaign -p sim -- --seeds 1000000 --from "$(date +%s)" --minutes $((minutes / 5))
run "seeds with failover" cargo run --profile campaign -p sim -- --failover --seeds 1000000 --from "$(date +%s)" --minutes $((minutes / 20))
run "seeds with a recovery" cargo run --profile campaign -p sim -- --recovery --seeds 1000000 --from "$(date +%s)" --minutes $((minutes / 20))
run "seeds with clocks that jump" cargo run --profile campaign -p sim -- --clocks --seeds 100 --from "$(date +%s)"
run "seeds of two nodes" cargo run --profile campaign -p sim -- --two-boxes --seeds 1000000 --from "$(date +%s)" --minutes $((minutes / 5))

end=$(($(date +%s) + trial_minutes * 60))
while [ "$(date +%s)" -lt "$end" ]; do
    begun=$(date +%s)
    run trials env ROUTER_HOSTS_TRIALS=84 cargo test --profile campaign -p router-hosts --test trials -- --nocapture
    # A campaign that fails at once would fail again.
    [ $(($(date +%s) - begun)) -ge 60 ] || break
done

# Each of these has its share of the last fifth, or at least some minutes.
share=$((minutes / 25 + 1))
run "power cuts of a store" env ROUTER_HOSTS_CUTS=$((share * 20)) cargo test --profile campaign -p store-tests --test power_cut -- --nocapture
run "power cuts of a cluster" env ROUTER_HOSTS_CUTS=$((share * 8)) cargo test --profile campaign -p router-hosts --test cluster -- --nocapture power_cut::
run failpoints env ROUTER_HOSTS_FAILPOINTS=$((share * 8)) \
    cargo test --profile campaign --workspace --all-features --test cluster -- --nocapture failpoints::
run kills env ROUTER_HOSTS_KILLS=$((share * 10)) cargo test --profile campaign -p router-hosts --test cluster -- --nocapture kill::a_node_alone
run "kills of one of two nodes" env ROUTER_HOSTS_TWO_BOXES=$((share * 10)) \
    cargo test --profile campaign -p router-hosts --test cluster -- --nocapture two_boxes::
run "copies and restored folders" env ROUTER_HOSTS_COPIES=20 ROUTER_HOSTS_RESTORES=16 \
    cargo test --profile campaign -p router-hosts --test cluster -- --nocapture copies:: restored_folder::
run "third vote on NFS and SMB" tests/nas/run.sh
run "third vote on sshfs" tests/nas/sshfs.sh
# Some minutes and up to 2 GB of memory each.
for bounds in 3,4,4 3,3,6; do
    run "interleavings of two nodes" env ROUTER_HOSTS_MODEL=$bounds cargo test --profile campaign -p third-vote --test model -- --nocapture
done
# The README's command with a new seed, and the long tests at their full size.
run "all tests at their full size" env ROUTER_HOSTS_FULL_SIZE=1 \
    cargo test --profile campaign --workspace --all-features --no-fail-fast -- ${skip:+"$skip"}
run "clients of dynamic updates" sh -c "cargo build --profile campaign -p router-hosts &&
    tests/dns-clients.sh '$CARGO_TARGET_DIR/campaign/router-hosts'"
run packages tests/packages/run.sh
for arch in arm64 armhf; do run "a node for $arch" tests/packages/arm.sh "$arch"; done
run "installation from a repository" cargo install --debug --locked --force --git "file://$(pwd)" --root "$CARGO_TARGET_DIR/installed" router-hosts
run fuzzing env CARGO_TARGET_DIR="$CARGO_TARGET_DIR/fuzz" FUZZ_FLOOR=200000 tests/fuzz/run.sh $((share * 10))
run "the page" sh -c "npm --prefix tests/web ci && ROUTER_HOSTS_WEB_TESTS=all ROUTER_HOSTS_REQUIRE_BROWSER_TESTS=1 \
    cargo run --profile campaign -p router-hosts -- dev --chaos --run npm --prefix tests/web test"
run schemathesis cargo run --profile campaign -p router-hosts -- dev --run sh tests/schemathesis.sh
run soak cargo run --profile campaign -p router-hosts -- dev --run sh tests/soak.sh $((share * 3))

if [ -n "$failed" ]; then
    printf '\nfailed; repeat with:%s\n' "$failed"
    exit 1
fi
