#!/bin/bash
# Upgrades clusters of a released program that use every feature, node by node and under writers, as root:
#
#   tests/released/upgrade.sh RELEASED PROGRAM
#
# One cluster has three boxes, the other two and a third vote. The released program is the client throughout. The nodes are in
# a network namespace of their own. Needs curl, dig, jq, nsupdate and ss.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
if [ "$1" != inside ]; then
    # On a disk: a node with its data in memory gets no third vote.
    work=$(mktemp -d -p /var/tmp)
    trap 'rm -rf "$work"' EXIT
    for boxes in "attic cellar shed" "attic cellar"; do
        # The kernel ends all processes with the first one of the namespaces.
        timeout -s KILL 10m unshare --net --pid --fork --kill-child --mount-proc \
            "$0" inside "$(mktemp -d -p "$work")" "$(realpath "$1")" "$(realpath "$2")" "$boxes"
    done
    exit
fi
work=$2 released=$3 program=$4
read -ra boxes <<<"$5"
ip link set lo up
cd "$work"
mkdir bin nas
ln -s "$released" bin/router-hosts
export PATH=$work/bin:$PATH ROUTER_HOSTS_FORMAT=json
# shellcheck source=tests/released/usage.sh
. "$here/usage.sh"
exec 3>&2 >output 2>&1
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&3; tail -n 40 output >&3' ERR
set -E

# Each box has its own address for the DNS port, and the lease of one device.
declare -A addresses processes
vote=() common=$settings node=
[ ${#boxes[@]} = 3 ] || vote=(--vote "$work/nas")
for number in "${!boxes[@]}"; do
    box=${boxes[number]} address=127.0.52.$((number + 1))
    settings="$common
[dns]
zones = ['home.arpa', 'internal', 'lan']
listen = ['$address:5300']
[[hooks.on_success]]
name = 'copy'
command = 'cp \"\$ROUTER_HOSTS_FILE\" $work/$box.hooked'
[[hooks.on_alarm]]
name = 'note'
command = 'true'"
    if [ "$number" = 0 ]; then
        machine "$work/$box" 50051 init "${vote[@]}"
        until_healthy "$work/$box/client.toml"
    else
        machine "$work/$box" $((50051 + number)) join "$(invitation)" "${vote[@]}"
    fi
    echo "0 02:00:00:00:00:0$number 192.168.7.10$number phone-$box *" >"$box/dhcp.leases"
    addresses[$box]=$address processes[$box]=${node%% *}
done
is_whole="(.verdict == \"healthy\" or (.explanation | test(\"web.home.arpa\"))) and ([.nodes[] | select(.reachable and .role != \"learner\")] | length) == ${#boxes[@]}"
[ ${#boxes[@]} = 3 ] || is_whole+=' and .third_vote.state == "free"'
until_status "$is_whole"
for client in laptop stolen; do
    router-hosts cluster join "$(invitation --role editor $client)" --dir "$work/$client"
done
router-hosts cert revoke stolen
fill
fill_joined
token=$(router-hosts token create upgrade --role editor | jq -r .token)
router-hosts dns key create writer --domain internal --for nsupdate -f table >writer.key
router-hosts backup key >key.json
router-hosts backup create released.backup

# The answers that the writers do not change: the history and the table of requests forget what is older than their changes.
answers() {
    ask host list --filter name:home.arpa
    ask snapshot show "$before"
    ask snapshot diff "$before" "$after"
    for list in record user token; do ask $list list; done
    ask dns key list
    ask dns key show k8s.apps.home.arpa --for terraform
    for address in "${addresses[@]}"; do
        for question in "x.apps A" "wiki A" "db AAAA" "nas TXT" "_ipp._tcp SRV"; do
            dig +short -p 5300 "@$address" "${question% *}.home.arpa" "${question#* }"
        done
        for box in "${boxes[@]}"; do dig +short -p 5300 "@$address" "phone-$box.lan"; done
    done
}
ports() {
    ss -Hltn | awk '{ print $4 }' | sort
}
# Adds names through the DNS ports in turn, and notes those that were acknowledged.
update() {
    for ((n = 0; ; n++)); do
        [ ! -e stop ] || return 0
        if printf 'server %s 5300\nzone internal\nadd u%d.internal 60 A 10.52.0.1\nsend\n' \
            "${addresses[${boxes[n % ${#boxes[@]}]}]}" $n | nsupdate -v -t 2 -k writer.key; then
            echo "u$n.internal" >>updated
        fi
    done
}
until_lines() {
    local goal=$(($(wc -l <"$1") + $2))
    until [ "$(wc -l <"$1")" -ge $goal ]; do sleep 0.1; done
}

until answers >answers.before && [ "$(grep -cx '192.168.7.10.' answers.before)" = $((${#boxes[@]} ** 2)) ]; do sleep 1; done
ports >ports.before
touch acked updated
update &
updater=$!
until [ -e stop ]; do router-hosts bench --writers 2 --readers 1 --hosts 2000 --for 3s --acked acked --prefix "w$SECONDS"; done &
writer=$!
for box in "${boxes[@]}"; do
    # Each mix of versions gets changes.
    until_lines acked 200 && until_lines updated 5
    kill "${processes[$box]}" && wait "${processes[$box]}"
    "$program" serve --config "$box/node.toml" &
    until_status "$is_whole"
done
until_lines acked 200 && until_lines updated 5
touch stop
wait $updater $writer

router-hosts bench verify --acked acked
until_status '[.nodes[] | [.applied, .digest, .published_revision, .version]] | unique | length == 1'
for box in "${boxes[@]}"; do
    test "$(grep -ow 'u[0-9]*\.internal' "$box/hosts" | grep -cFxf updated)" = "$(wc -l <updated)"
    until cmp "$box/hosts" "$box.hooked"; do sleep 0.1; done
done
answers | diff answers.before -
ports | diff ports.before -
"$program" backup verify released.backup --recovery-key-file key.json
router-hosts --config laptop/client.toml host add laptop.home.arpa 192.168.7.90
router-hosts --config stolen/client.toml host list 2>refusal || true
grep -q revoked refusal
page=$(router-hosts status | jq -r '[.nodes[].web_url | values][0]')/api/v1
curl -fsSk -H "authorization: Bearer $token" "$page/hosts/nas.home.arpa"
curl -fsSk "$page/login" --json '{"name": "family", "password": "correct horse battery"}'
# The released client must read the result of the new one.
revision=$("$program" record update '*.apps.home.arpa' 192.168.7.61 | jq .revision)
router-hosts record list | grep -F 192.168.7.61
router-hosts log
router-hosts undo "$revision"
router-hosts snapshot rollback "$after"
router-hosts backup create upgraded.backup
echo "${#boxes[@]} boxes are upgraded; none of $(wc -l <acked) changes and $(wc -l <updated) dynamic updates is lost" >&3
