#!/bin/sh
# Measures backup and restore on three nodes of this machine.
#
#   tests/benchmarks/backup_times.sh PROGRAM [HOSTS]        default: 100000 hosts
#
# PROGRAM may be a build for routers. It fails if a backup causes an election. Needs jq, GNU date, four ports of 127.0.0.1
# from $BASE_PORT (50151), and a $TMPDIR on a disk: a node with its data in memory gets no vote.
set -eu
export ROUTER_HOSTS_NO_LAN_PROBE=1
program=$1
hosts=${2:-100000}
base=${BASE_PORT:-50151}
runs=5
work=$(mktemp -d)
nodes=
writer=
export ROUTER_HOSTS_FORMAT=json

stop_nodes() {
    for node in $nodes; do
        kill "$node" || true
        wait "$node" || true
    done
    nodes=
}
trap 'touch "$work/stop"; [ -z "$writer" ] || wait "$writer" || true; stop_nodes; rm -r "$work"' EXIT
trap 'exit 130' INT TERM

fail() {
    echo "$*" >&2
    tail -n 5 "$work"/*.log >&2
    exit 1
}

now() {
    date +%s%3N
}

# on NODE WORDS...: a command of the client of a node.
on() {
    config=$work/$1/client.toml
    shift
    "$program" --config "$config" --quiet "$@"
}

# retry COMMAND...: until it succeeds, or for two minutes.
retry() {
    end=$(($(now) + 120000))
    until "$@" >"$work/answer" 2>"$work/command.log"; do
        [ "$(now)" -lt "$end" ] || fail "not within two minutes: $*"
        sleep 0.02
    done
}

# start NAME PORT WORDS...: sets up a machine, and starts its node.
start() {
    name=$1 port=$2
    shift 2
    "$program" cluster "$@" --dir "$work/$name" --name "$name" --address "127.0.0.1:$port" --no-service \
        >"$work/command.log" 2>&1 || fail "cluster $1"
    "$program" serve --config "$work/$name/node.toml" >"$work/$name.log" 2>&1 &
    nodes="$! $nodes"
}

# status FILTER: fails if the result is false.
status() {
    on n1 cluster status | jq -ecr "$1"
}

# report WHAT: prints the median and the maximum of the times.
report() {
    sort -n "$work/times" | awk -v what="$1" '{ ms[NR] = $1 } END { print what ": " ms[int((NR + 1) / 2)] " / " ms[NR] " ms" }'
    rm "$work/times"
}

start n1 "$base" init
for number in 2 3; do
    retry on n1 cluster invite
    start "n$number" $((base + number - 1)) join "$(jq -r .token "$work/answer")"
done
retry status '[.nodes[] | select(.role == "voter" or .role == "leader")] | length == 3'
echo "importing $hosts hosts" >&2
awk -v hosts="$hosts" 'BEGIN { for (n = 0; n < hosts; n++) printf "10.%d.%d.%d host-%d.lan\n", n / 65536, n / 256 % 256, n % 256, n }' \
    >"$work/all.hosts"
on n1 host import "$work/all.hosts" --wait=published >/dev/null
on n1 backup key >"$work/key.json"
retry status '.verdict == "healthy"'
echo "$hosts hosts; median / maximum of $runs runs"

terms=$(status '[.nodes[].term]')
(
    count=0
    while [ ! -e "$work/stop" ]; do
        count=$((count + 1))
        on n1 host add "writer-$count.lan" 192.168.0.1 >/dev/null
    done
) &
writer=$!
for role in leader voter; do
    address=$(status "first(.nodes[] | select(.role == \"$role\")).address")
    for _ in $(seq $runs); do
        rm -f "$work/all.backup"
        began=$(now)
        on n1 --server "$address" backup create "$work/all.backup" >"$work/made.json"
        echo $(($(now) - began)) >>"$work/times"
    done
    report "backup through a $role, under writes, with its verification"
done
touch "$work/stop"
wait "$writer" || fail "a change failed during the backups"
writer=
[ "$(status '[.nodes[].term]')" = "$terms" ] || fail "there was an election during the backups"
echo "elections: 0; changes meanwhile: $(($(jq .hosts "$work/made.json") - hosts)); size: $(jq .bytes "$work/made.json") bytes"
stop_nodes

for _ in $(seq $runs); do
    rm -rf "$work/new"
    began=$(now)
    start new $((base + 3)) init --restore "$work/all.backup" --recovery-key-file "$work/key.json"
    retry on new host add restored.lan 192.168.0.2 --request-id restored
    echo $(($(now) - began)) >>"$work/times"
    on new host get "host-$((hosts - 1)).lan" >/dev/null
    stop_nodes
done
report "from \`cluster init --restore\` to the first accepted change"
