#!/bin/sh
# Tries root's files, sockets and processes on this machine with the rights of its running node, and fails if one is permitted:
#
#   rights.sh PROBE...
#
# A probe is read:FILE, write:FILE, create:DIRECTORY, connect:SOCKET or signal:PROGRAM. Paths are those that the node sees. No probe
# changes anything.
set -eu
node=$(pgrep -f '^[^ ]*router-hosts serve .*--root-service$')
field() { sed -n "s/^$1:[[:space:]]*//p" "/proc/$node/status"; }
fail() { echo "$*" >&2 && exit 1; }

user=$(field Uid | cut -f2) group=$(field Gid | cut -f2)
for id in $(field Uid) $(field Gid); do [ "$id" != 0 ] || fail "the node is root"; done
for other in $(field Groups); do [ "$other" = "$group" ] || fail "the node has the group $other"; done
for set in CapPrm CapEff CapAmb; do [ "$(field $set)" = 0000000000000000 ] || fail "the node has $set $(field $set)"; done
[ "$(field NoNewPrivs)" = 1 ] || fail "the node may gain privileges"

cd "/proc/$node/root"
as_node() { setpriv --reuid "$user" --regid "$group" --clear-groups sh -c "$@" 2>/dev/null; }
as_node 'test -w run/router-hosts-root/socket' || fail "the probes lack the rights of the node"

permitted=
for probe; do
    target=.${probe#*:}
    # shellcheck disable=SC2016 # for the shell of the probe
    case $probe in
    read:*) try='true <"$0"' ;;
    write:*) try='true >>"$0"' ;;
    create:* | connect:*) try='test -w "$0"' ;;
    signal:*) try='kill -0 "$0"' target=$(pgrep -xo "${probe#*:}") ;;
    esac
    case $probe in signal:*) ;; *) [ -e "$target" ] || [ -e "${probe#*:}" ] || fail "$probe has no target" ;; esac
    if as_node "$try" "$target"; then permitted="$permitted $probe"; fi
done
[ -z "$permitted" ] || fail "permitted:$permitted"
echo "none of $# probes is permitted"
