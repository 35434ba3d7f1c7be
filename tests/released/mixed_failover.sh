#!/bin/bash
# Runs failover names in a cluster of a released program and this one, with either version leading, and then upgrades it.
# Fails unless all nodes always have equal digests, moves and hosts files. It uses only loopback, and needs jq and python3.
#
#   mixed_failover.sh RELEASED NEW     the paths of version 0.2.0 and of this version
set -euo pipefail
old=$1 new=$2
work=$(mktemp -d -p "${CARGO_TARGET_DIR:-target}")
declare -A processes
trap 'kill "${processes[@]}" 2>/dev/null; wait; rm -r "$work"' EXIT
export ROUTER_HOSTS_FORMAT=json ROUTER_HOSTS_CONFIG=$work/n1/client.toml
port=19080 first=127.0.47.21 second=127.0.47.22 third=127.0.47.23

# until_true FILTER COMMAND...: waits until the JSON of the command passes the filter.
until_true() {
  for _ in $(seq 400); do
    "${@:2}" 2>/dev/null | jq -e "$1" >/dev/null && return
    sleep 0.2
  done
  echo "not true: $*" >&2
  return 1
}
start() {
  "$2" serve --config "$work/n$1/node.toml" 2>>"$work/n$1.log" &
  processes[n$1]=$!
}
# member NUMBER PROGRAM ARGUMENTS...
member() {
  "$2" cluster "${@:3}" --dir "$work/n$1" --name "n$1" --address "127.0.47.$1:19051" --no-service >/dev/null 2>&1
  printf '\n[checks]\nallow = ["127.0.47.0/24", "::1/128"]\n' >>"$work/n$1/node.toml"
  start "$1" "$2"
}
up() {
  python3 -m http.server --bind "$1" $port >/dev/null 2>&1 &
  processes[$1]=$!
  until (: <>"/dev/tcp/$1/$port") 2>/dev/null; do sleep 0.1; done
}
down() {
  kill "${processes[$1]}"
  unset "processes[$1]"
}
verdict() {
  until_true "[.names[].candidates[] | select(.address == \"$1\") | .verdict] | all(. == \"$2\")" "$new" failover show
}
answer() {
  until_true ".names[0].addresses | join(\" \") == \"$2\"" "$old" failover show "$1"
}
are_equal() {
  until_true '[.nodes[] | [.applied, .digest, .published.sha256]] | unique | length == 1' "$new" status
  for number in 1 2 3; do
    "$new" -s "127.0.47.$number:19051" log --failover --consistency local | jq -c 'map([.revision, .moves])'
  done | sort -u | wc -l | grep -qx 1
  echo "equal: $1"
}
# refused PATTERN COMMAND...
refused() {
  ! "${@:2}" >/dev/null 2>"$work/error" && grep -q "$1" "$work/error"
}

member 1 "$old" init
until_true '.verdict == "healthy"' "$new" status
for number in 2 3; do
  member $number "$new" join "$("$new" cluster invite | jq -r .token)"
done
until_true '.spare_voters == 1' "$new" status
for address in $first $second $third ::1; do up "$address"; done
check=(--check "tcp:$port" --interval 200ms)
for leader in n1 n2; do
  "$new" cluster transfer-leader $leader >/dev/null
  "$old" failover set www.lan --to $first,::1 --to $third "${check[@]}" >/dev/null
  "$new" failover set db.lan --to $first --to $second --to $third "${check[@]}" --stay --wait >/dev/null
  down $second && verdict $second down && up $second && verdict $second up
  down $first && verdict $first down
  # The faults of version 0.2 remain, equally on all nodes.
  answer www.lan ::1
  answer db.lan $third
  are_equal "$leader leads"
  for number in 1 2; do
    refused OLD_MEMBER "$new" -s 127.0.47.$number:19051 failover set new.lan --to $first "${check[@]}" --autonomous
    refused OLD_MEMBER "$new" -s 127.0.47.$number:19051 failover set new.lan --to $first "${check[@]}" --down-after 5s
  done
  [ $leader = n2 ] && break
  up $first && verdict $first up
  "$new" failover return db.lan >/dev/null
  are_equal "a return"
done

kill "${processes[n1]}" && wait "${processes[n1]}"
start 1 "$new"
until_true '.verdict == "healthy" and ([.nodes[].version] | unique | length == 1)' "$new" status
"$old" host add nas.lan 10.0.0.7 >/dev/null
answer www.lan "$third ::1"
answer db.lan $third
"$new" failover set new.lan --to $second "${check[@]}" --autonomous >/dev/null
"$old" host get new.lan | jq -e '.policy_mode == "failback"' >/dev/null
are_equal "the level is raised"
