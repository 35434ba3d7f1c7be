#!/bin/sh
# sh tests/released/make_backup.sh BINARY REVISION
# Adds backup/ to the archive of that version: a backup, its recovery key, and the answers of its cluster.
# make.sh runs it. Needs jq, and the port 19051 of 127.0.39.1, at which the test restores the node, too.
set -eu
export ROUTER_HOSTS_NO_LAN_PROBE=1
program=$1
# shellcheck source=tests/released/archive.sh
. "$(dirname "$0")/archive.sh"
archive=$(archive_of "$2")
work=$(mktemp -d)
out=$work/backup
mkdir "$out"
node=
trap 'test -z "$node" || { kill "$node"; wait "$node"; }; rm -r "$work"' EXIT
export ROUTER_HOSTS_FORMAT=json

"$program" cluster init --dir "$work/attic" --name attic --address 127.0.39.1:19051 --site berlin --no-service
"$program" serve --config "$work/attic/node.toml" &
node=$!
export ROUTER_HOSTS_CONFIG="$work/attic/client.toml"
until "$program" host add nas.home.arpa 192.168.7.10 --alias nas --tag storage --comment 'in the attic' --request-id nas; do
    kill -0 "$node"
    sleep 0.1
done
"$program" cluster join "$("$program" cluster invite --role editor laptop | jq -r .token)" --dir "$work/laptop"
"$program" record add files.home.arpa CNAME nas.home.arpa
"$program" failover set db.home.arpa --to 192.168.7.21 --to 192.168.7.22
"$program" snapshot create --name 'before the move'
"$program" host update nas.home.arpa --ip 192.168.7.11
"$program" token create ci --role viewer >/dev/null
until test "$("$program" status | jq '.machines | length')" = 1; do sleep 1; done
"$program" backup create "$out/cluster.backup"
"$program" backup key >"$out/key.json"
"$program" backup verify "$out/cluster.backup" --recovery-key-file "$out/key.json" | jq 'del(.path)' >"$out/verified.json"

ask() {
    "$program" "$@" | jq -c '{ask: $ARGS.positional, answer: .}' --args -- "$@"
}
{
    # The test repeats this question until the node answers.
    echo '{"ask":["cluster","status"],"answer":{"verdict":"healthy","machines":[{"name":"attic","site":"berlin"}]}}'
    ask host list
    ask host history nas.home.arpa
    ask record list
    ask snapshot list
    ask snapshot show 'before the move'
    ask token list
} >"$out/answers.jsonl"
add_to_archive "$archive" "$out"
