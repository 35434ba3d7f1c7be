#!/bin/sh
# sh tests/released/make_ahead.sh BINARY REVISION
# Adds ahead/ to the archive of that version: a node whose clock was 200 days ahead for some changes. The
# right time is 2040-01-01, 12:00, on whichever day this runs. Needs faketime, jq, and the ports 19051 and 19052 of
# 127.0.39.2, which the test uses, too.
set -eu
export ROUTER_HOSTS_NO_LAN_PROBE=1
program=$1
# shellcheck source=tests/released/archive.sh
. "$(dirname "$0")/archive.sh"
archive=$(archive_of "$2")
work=$(mktemp -d)
attic='' cellar=''
trap 'kill $attic $cellar 2>/dev/null || true; rm -r "$work"' EXIT
right=$((2209032000 - $(date +%s)))
LD_PRELOAD=$(faketime -m -f +0 printenv LD_PRELOAD)
export LD_PRELOAD FAKETIME_DONT_FAKE_MONOTONIC=1 ROUTER_HOSTS_FORMAT=json

# start OFFSET HOSTNAME ADDRESS: starts attic with this offset of all clocks, and adds a host.
start() {
    export FAKETIME="+$1"
    "$program" serve --config "$work/attic/node.toml" &
    attic=$!
    until "$program" host add "$2" "$3" --request-id "$2"; do
        kill -0 "$attic"
        sleep 0.1
    done
}

FAKETIME="+$right" "$program" cluster init --dir "$work/attic" --name attic --address 127.0.39.2:19051 --no-service
export ROUTER_HOSTS_CONFIG="$work/attic/client.toml"
start "$right" nas.home.arpa 192.168.7.10
"$program" host add visitor.home.arpa 192.168.7.80 --expires 100d
"$program" host add lodger.home.arpa 192.168.7.81 --expires 300d
"$program" snapshot create --name 'right clock'
kill "$attic"
wait "$attic"

start $((right + 200 * 86400)) tv.home.arpa 192.168.7.30
"$program" cluster join "$("$program" cluster invite | jq -r .token)" \
    --dir "$work/cellar" --name cellar --address 127.0.39.2:19052 --no-service
"$program" serve --config "$work/cellar/node.toml" &
cellar=$!
until "$program" cluster remove cellar --yes; do sleep 0.5; done
"$program" cluster invite --role admin late | jq -r .token >"$work/invitation"
kill "$attic"
wait "$attic"

out=$work/ahead
mkdir "$out"
cp -R "$work/attic" "$work/invitation" "$out"
add_to_archive "$archive" "$out"
