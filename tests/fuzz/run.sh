#!/bin/sh
# Runs each fuzz target for SECONDS, one per processor at a time:
#
#   tests/fuzz/run.sh SECONDS [TARGET...]
#
# Prints the number of executions of each target, and a line of JSON at the end. FUZZ_JOBS sets the number of
# concurrent targets. An input that makes a target panic is stored in `regressions`, where `cargo test` fails until
# the bug is fixed. New inputs are stored in the build directory; `tests/fuzz/keep.sh` copies the smallest set of them
# into the repository.
#
# Exit status 1: a target failed or had fewer than 100 executions, or all had fewer than FUZZ_FLOOR in total.
set -eu

seconds=${1:?usage: run.sh SECONDS [TARGET...]}
shift
cd "$(dirname "$0")"
root=$(pwd)
[ $# -gt 0 ] || set -- $(ls corpus)

# These variables would replace the instrumentation flags.
unset RUSTFLAGS CARGO_ENCODED_RUSTFLAGS
command -v c++ >/dev/null || { echo "libFuzzer needs a C++ compiler: install one, such as g++" >&2; exit 1; }
built=${CARGO_TARGET_DIR:-$root/engine/target}
(cd engine && CARGO_TARGET_DIR=$built cargo build --release)
programs=$built/$(rustc -vV | sed -n 's/^host: //p')/release
found=$built/found
logs=$built/logs
mkdir -p "$logs"

export seconds root programs found logs
printf '%s\n' "$@" | xargs -P "${FUZZ_JOBS:-$(getconf _NPROCESSORS_ONLN)}" -I TARGET sh -c '
    mkdir -p "$found/TARGET"
    FUZZ_NAME=TARGET "$programs/fuzz-engine" "$found/TARGET" "$root/corpus/TARGET" \
        -max_total_time="$seconds" -max_len=8192 -timeout=20 -rss_limit_mb=2048 \
        -artifact_prefix="$root/regressions/TARGET-" -print_final_stats=1 >"$logs/TARGET" 2>&1
    echo $? >"$logs/TARGET.status"'

# The slowest targets, `migrate` and `command_line`, have that many in about five seconds.
least=100
total=0
broken=0
idle=
json=
for target in "$@"; do
    runs=$(sed -n 's/^stat::number_of_executed_units: *//p' "$logs/$target")
    covered=$(sed -n 's/.* cov: \([0-9]*\) .*/\1/p' "$logs/$target" | tail -1)
    status=$(cat "$logs/$target.status")
    printf '%-16s %12s executions  %6s edges' "$target" "${runs:-0}" "${covered:-0}"
    if [ "$status" = 0 ]; then
        echo
    else
        echo "  FAILED (status $status)"
        grep -aE 'panicked|ERROR|SUMMARY|Test unit written' -A2 "$logs/$target" | head -20
        broken=$((broken + 1))
        for input in regressions/"$target"-*; do
            mkdir -p "regressions/$target"
            mv "$input" "regressions/$target/${input##*-}"
        done
    fi
    [ "${runs:-0}" -ge "$least" ] || idle="$idle $target"
    total=$((total + ${runs:-0}))
    json="$json${json:+,}\"$target\":${runs:-0}"
done

printf '{"commit":"%s","seconds":%s,"executions":%s,"broken":%s,"targets":{%s}}\n' \
    "$(git rev-parse --short HEAD 2>/dev/null || echo none)" "$seconds" "$total" "$broken" "$json"
if [ "$broken" -gt 0 ]; then exit 1; fi
if [ -n "$idle" ]; then
    echo "fewer than $least executions:$idle" >&2
    exit 1
fi
if [ "$total" -lt "${FUZZ_FLOOR:-0}" ]; then
    echo "$total executions in total, fewer than FUZZ_FLOOR ($FUZZ_FLOOR)" >&2
    exit 1
fi
