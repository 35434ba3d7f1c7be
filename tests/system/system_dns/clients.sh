#!/bin/sh
# The command of one of three runs: clients.sh WAY NUMBER. Each run has another address for db.lan.
set -eux
way=$1 address=127.0.1.$2

python_lookup() {
    python3 -c "import socket as s; print(s.getaddrinfo('db.lan', 1, s.$1, flags=s.AI_ADDRCONFIG)[0][4][0])"
}
# One line for each of five clients that has found an address.
lookups() {
    curl -sv db.lan:1 2>&1 | sed -n 's/.*Trying \([0-9.]*\):1.*/\1/p'
    python_lookup AF_INET || true
    node -e 'dns.lookup("db.lan", 4, (_, it) => it && console.log(it)); dns.resolve4("db.lan", (_, it) => it && console.log(it[0]))'
    ./musl-lookup db.lan || true
}

router-hosts host add db.lan "$address" --wait
touch "ready-$way"
until [ -e ready-root ] && [ -e ready-sudo ] && [ -e ready-user ]; do sleep 0.05; done
[ "$(lookups | grep -cxF "$address")" = 5 ]
router-hosts chaos dns db.lan --nxdomain
[ -z "$(lookups)" ]
router-hosts assert queried db.lan --at-least 10

if [ "$way" = user ]; then
    [ "$(readlink /proc/self/ns/net)" != "$(cat network)" ]
    router-hosts chaos dns db.lan --answer fd00::9
    [ ! -e /proc/net/if_inet6 ] || [ "$(python_lookup AF_INET6)" = fd00::9 ]
else
    [ "$(readlink /proc/self/ns/net)" = "$(cat network)" ]
fi
if [ "$way" = root ]; then
    [ "$(id -u)" = 0 ]
else
    [ "$(id -u):$(id -g)" = 4321:4321 ]
    [ "$(grep -cE '^Cap(Inh|Prm|Eff|Amb):.0*$' /proc/self/status)" = 4 ]
    [ -z "$(find "$ROUTER_HOSTS_DEV" ! -user tester)" ]
fi
[ "$way" != sudo ] || [ "$(id -G) $HOME $USER" = '4321 4322 /home/tester tester' ]
