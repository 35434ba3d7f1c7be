#!/bin/bash
# Causes problems in a cluster of a released program and this one, with either version leading. Fails unless both clients
# get the same problems from both versions. It uses only loopback, and needs jq.
#
#   mixed_problems.sh RELEASED NEW     the paths of version 0.5.0 and of this version
set -euo pipefail
old=$1 new=$2
work=$(mktemp -d -p "${CARGO_TARGET_DIR:-target}")
declare -A processes
trap 'kill "${processes[@]}" 2>/dev/null; wait; rm -r "$work"' EXIT
export ROUTER_HOSTS_FORMAT=json ROUTER_HOSTS_CONFIG=$work/n1/client.toml

start() {
  "$2" serve --config "$work/n$1/node.toml" 2>>"$work/n$1.log" &
  processes[n$1]=$!
}
stop() {
  kill "${processes[n$1]}"
  wait "${processes[n$1]}"
  unset "processes[n$1]"
}
# member NUMBER PROGRAM ARGUMENTS...
member() {
  "$2" cluster "${@:3}" --dir "$work/n$1" --name "n$1" --address "127.0.48.$1:19051" --no-service >/dev/null 2>&1
}
# problems PROGRAM NUMBER FILTER: what this client gets from this node. A degraded status has another exit code than 0.
problems() {
  { "$1" -s "127.0.48.$2:19051" status 2>/dev/null || true; } | jq -cr ".problems // [] | $3"
}
# are_equal COUNT: whether the input has so many lines, all equal.
are_equal() {
  [ "$(uniq -c | awk '{ print $1 }')" = "$1" ]
}
# all_show CODES: waits until the four views are equal, and the new client gets these codes from both versions.
all_show() {
  local views codes
  for _ in $(seq 100); do
    views=$(for number in 1 2; do
      for program in "$old" "$new"; do problems "$program" $number 'map({text, degrades, alarm, remedy})'; done
    done)
    codes=$(for number in 1 2; do problems "$new" $number 'map(.code) | unique | "[" + join(" ") + "]"'; done)
    if are_equal 4 <<<"$views" && are_equal 3 <<<"$codes"$'\n'"[$1]"; then
      echo "equal: ${1:-no problem}"
      return
    fi
    sleep 0.3
  done
  printf 'expected %s, but got:\n%s\n%s\n' "$1" "$codes" "$views" >&2
  return 1
}
# hook NUMBER: gives the node a hook that fails.
hook() {
  printf '\n[[hooks.on_success]]\nname = "broken"\ncommand = "false"\n' >>"$work/n$1/node.toml"
}

member 1 "$old" init
start 1 "$old"
until "$new" status >/dev/null 2>&1; do sleep 0.2; done
for number in 2 3; do
  member $number "$new" join "$("$new" cluster invite | jq -r .token)"
  start $number "$new"
done
until "$new" status | jq -e '.spare_voters == 1' >/dev/null; do sleep 0.2; done
all_show ""

for leader in n1 n2; do
  "$new" cluster transfer-leader $leader >/dev/null
  stop 3
  all_show NODE_SILENT
  start 3 "$new"
  all_show ""
done

stop 1 && hook 1 && start 1 "$old"
stop 2 && hook 2 && start 2 "$new"
until "$new" host add nas.lan 10.0.0.7 >/dev/null 2>&1; do sleep 0.2; done
for leader in n1 n2; do
  all_show HOOK_FAILS
  "$new" cluster transfer-leader $leader >/dev/null
done
stop 3
all_show "HOOK_FAILS NODE_SILENT"
