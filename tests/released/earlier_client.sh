#!/bin/sh
# Checks that the client of a release lists, watches and rolls back a cluster that has DNS records.
#
# Usage: sh tests/released/earlier_client.sh PROGRAM_OF_THE_RELEASE PROGRAM
set -eu

if [ "${1:-}" != inside ]; then
    exec "$2" dev --run sh "$0" inside "$1" "$2"
fi
old=$2 new=$3

expect() {
    found=$(jq -c "$1")
    [ "$found" = "$2" ] || { echo "$1 is $found, expected $2" >&2; exit 1; }
}

"$new" host add nas.lan 10.0.0.7 --ttl 5m >/dev/null
"$new" record add '*.apps.lan' A 10.0.0.9 >/dev/null
snapshot=$("$old" snapshot create -f json | jq -r .snapshot_id)
"$new" record delete '*.apps.lan' A >/dev/null
"$new" record add files.lan CNAME nas.lan >/dev/null
"$old" host add --hostname tv.lan --ip 10.0.0.8 >/dev/null

"$old" host list -f json | expect 'map(.hostname)' '["nas.lan","tv.lan"]'
"$old" host export --to json | expect 'map(.hostname)' '["nas.lan","tv.lan"]'
"$old" log -f json | expect '[.[].differences[].after.hostname]' '["nas.lan","tv.lan"]'
changes=$("$old" log -f json | jq length)
{ timeout 5 "$old" watch --from 0 -f json || true; } | jq -s . | expect '[length, (map(.hosts) | add)]' "[$changes,2]"
"$old" snapshot show "$snapshot" -f json | expect '.hosts | length' 1
"$old" snapshot diff "$snapshot" -f json | expect 'map(.after.hostname)' '["tv.lan"]'
"$old" host update nas.lan --comment kept -f json | expect .comment '"kept"'
"$new" host get nas.lan -f json | expect .ttl 300
"$old" snapshot rollback "$snapshot" -f json | expect '[.created, .updated, .deleted]' '[0,1,1]'
"$new" record list -f json | expect 'map(.name)' '["*.apps.lan"]'
echo "the earlier client works on a cluster with records"
