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
# view PROGRAM NUMBER: the problems that this client gets from this node. A status with problems has the exit code 1.
view() {
  { "$1" -s "127.0.48.$2:19051" status 2>/dev/null || true; } | jq -c '[.problems[] | [.reason, .node]] | sort'
}
# all_show REASONS: waits until the four views are equal and have these reasons.
all_show() {
  local views
  for _ in $(seq 100); do
    views=$(for program in "$old" "$new"; do view "$program" 1 && view "$program" 2; done)
    if [ "$(uniq -c <<<"$views" | awk '{ print $1 }')" = 4 ] &&
      [ "$(head -n 1 <<<"$views" | jq -r 'map(.[0]) | unique | join(" ")')" = "$1" ]; then
      echo "equal: $(head -n 1 <<<"$views")"
      return
    fi
    sleep 0.3
  done
  printf 'expected %s, but got:\n%s\n' "$1" "$views" >&2
  return 1
}
# hook NUMBER: gives the node a hook that fails.
hook() {
  printf '\n[[hooks]]\nname = "broken"\ncommand = ["false"]\n' >>"$work/n$1/node.toml"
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
until "$new" host add nas.lan 10.0.0.7 --replace >/dev/null 2>&1; do sleep 0.2; done
for leader in n1 n2; do
  all_show HOOK_FAILS
  "$new" cluster transfer-leader $leader >/dev/null
done
stop 3
all_show "HOOK_FAILS NODE_SILENT"
