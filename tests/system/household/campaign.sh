#!/bin/bash
# The campaign `household`, as root: campaign.sh TEST MINUTES [PART...]
#
# TEST is the test program `system`, and ROUTER_HOSTS_BINARY another program than the one of its build. The parts are
#   lists    each list in lists/ must pass
#   upgrades only the lists named upgrad*
#   seeds    new seeds from ROUTER_HOSTS_SEED on, with 40 steps each, begin for MINUTES
#   known    with version 0.3.0, 0.4.0 or 0.9.0 in ROUTER_HOSTS_FAULTY, each list that names a fault of that version must reveal it
#   proof    the same for the first two, and seeds must find three of these faults
# Households with the name upgraded-* or upgrading-* are set up with the program in ROUTER_HOSTS_RELEASED, if that is set.
# ROUTER_HOSTS_JOBS households (4) run side by side. The logs and the covered pairs are in ROUTER_HOSTS_LOGS.
set -u
test=$1 minutes=$2 lists=$(dirname "$0")/lists status=0
shift 2
[ $# -gt 0 ] || set -- lists seeds proof
logs=$(realpath -m "${ROUTER_HOSTS_LOGS:-target/nightly/household}") first=${ROUTER_HOSTS_SEED:-$(date +%s)}
mkdir -p "$logs"

# run NAME VARIABLE=VALUE...: starts a household, and waits until there is a place for another one.
run() {
    ran+=("$logs/$1")
    [[ $1 != upgrad* || -z ${ROUTER_HOSTS_RELEASED:-} ]] || set -- "$@" ROUTER_HOSTS_FIRST_BINARY="$ROUTER_HOSTS_RELEASED"
    env RUST_BACKTRACE=0 "${@:2}" "$test" --nocapture household::a_household >"$logs/$1" 2>&1 &
    while [ "$(jobs -pr | wc -l)" -ge "${ROUTER_HOSTS_JOBS:-4}" ]; do wait -n; done
}
# Each household of `ran` must have passed.
report() {
    wait
    for log in "${ran[@]}"; do
        grep -aq '^test result: ok' "$log" || { echo "FAILED: $log" && sed -n '/panicked at/,$p' "$log" && status=1; }
    done
    for shape in pair trio sites duo dual dhcp routers unbound; do
        sed -n "s/.* s: $shape: \([0-9]*\) steps.*/\1/p" "${ran[@]}" | awk -v shape=$shape '{ n += $1 } END { print shape ": " n + 0 " steps" }'
    done
}
# The known faults that the households of `ran` have found. The list of each has a pattern for the failure and the last step.
found() {
    for list in "${faults[@]}"; do
        for log in "${ran[@]}"; do
            sed -n '/panicked at/,/^ROUTER_HOSTS_LIST/p' "$log" | tr '\n' ' ' |
                grep -qE "$(sed -n "s/^# $version: //p" "$list") +ROUTER_HOSTS_LIST" && basename "$list" && break
        done
    done
}
known() {
    old=ROUTER_HOSTS_BINARY=$ROUTER_HOSTS_FAULTY version=$("$ROUTER_HOSTS_FAULTY" --version | cut -d ' ' -f 2)
    mapfile -t faults < <(grep -l "^# $version: " "$lists"/*)
    for list in "${faults[@]}"; do run "old-${list##*/}" "$old" ROUTER_HOSTS_LIST="$list"; done
    wait
    echo "lists have revealed, of ${#faults[@]} faults of version $version: $(found | xargs)"
    [ ${#faults[@]} -gt 0 ] && [ "$(found | wc -l)" = ${#faults[@]} ]
}
proof() {
    local seed=$first
    ran=()
    rm -f "$logs/old-pairs"
    while [ "$(found | wc -l)" -lt 3 ] && [ ${#ran[@]} -lt 60 ]; do
        # Version 0.3 gets only a pair or a trio.
        ((++seed % 7 > 1)) && [ "$version" = 0.3.0 ] && continue
        run "old-$seed" "$old" ROUTER_HOSTS_SEED="$seed" ROUTER_HOSTS_STEPS=40 ROUTER_HOSTS_PAIRS="$logs/old-pairs"
    done
    wait
    echo "${#ran[@]} seeds have found: $(found | xargs)"
    [ "$(found | wc -l)" -ge 3 ]
}

for part; do
    ran=()
    case $part in
    lists | upgrades)
        [ "$part" = lists ] && prefix='' || prefix=upgrad
        for list in "$lists/$prefix"*; do run "${list##*/}" ROUTER_HOSTS_LIST="$list"; done
        report
        ;;
    seeds)
        for ((seed = first, end = SECONDS + minutes * 60; SECONDS < end; seed++)); do
            name=$seed
            ((seed % 7 > 1 || seed / 7 % 2 == 0)) || name=upgraded-$seed
            run "$name" ROUTER_HOSTS_SEED=$seed ROUTER_HOSTS_STEPS=40 ROUTER_HOSTS_PAIRS="$logs/pairs"
        done
        report
        echo "$(sort -u "$logs/pairs" | wc -l) pairs are covered"
        ;;
    known | proof)
        [ -n "${ROUTER_HOSTS_FAULTY:-}" ] || { echo "not run: needs ROUTER_HOSTS_FAULTY" && continue; }
        known && { [ "$part" = known ] || proof; } || status=1
        ;;
    *) echo "$part is no part" >&2 && exit 2 ;;
    esac
done
exit $status
