#!/bin/sh
# sh tests/released/make.sh BINARY REVISION
# Writes an archive of what that version, of which BINARY is the program, leaves on disk, and what it
# answers about that. README.md says more. Needs root, curl, dig, dnsmasq, git, ip, jq, keepalived, nft, openssl and python3.
set -eu
# The nodes and the resolvers get no way out.
[ "${3:-}" = inside ] || exec unshare --net --uts --mount --pid --fork --kill-child --mount-proc sh "$0" "$1" "$2" inside
ip link set lo up
hostname attic
umask 077

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/released/archive.sh
. "$here/archive.sh"
archive=$(archive_of "$2")
if [ -e "$archive" ]; then
    echo "$archive exists; the data of a release is never replaced" >&2
    exit 1
fi
work=/tmp/router-hosts-released # the same on every machine: nodes write it into their logs
release=$work/release
mkdir "$work" "$release"
node=
trap 'test -z "$node" || kill -9 $node; rm -r "$work"' EXIT
mkdir "$work/bin"
cp "$1" "$work/bin/router-hosts"
PATH=$work/bin:$PATH
export ROUTER_HOSTS_FORMAT=json

# --- Certificates, as docs/reference/external-ca.md has them, but valid from 2000 to 2200.

: >"$work/index"
cat >"$work/ca.cnf" <<END
[ca]
default_ca = any
[any]
database = $work/index
new_certs_dir = $work
rand_serial = yes
default_md = sha256
unique_subject = no
copy_extensions = copy
policy = name
[name]
commonName = supplied
organizationalUnitName = optional
END

# sign NAME KEY CERTIFICATE EXTENSIONS [OPTIONS]
sign() {
    openssl req -new -key "$2" -subj "/CN=$1" -out "$work/request"
    printf '%s\n' "$4" >"$work/extensions"
    out=$3
    shift 4
    openssl ca -batch -notext -config "$work/ca.cnf" -startdate 20000101000000Z -enddate 22000101000000Z \
        -extfile "$work/extensions" -in "$work/request" -out "$out" "$@"
}

new_key() {
    openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1"
}

# authority FOLDER CLUSTER
authority() {
    new_key "$1/ca.key"
    sign "router-hosts $2" "$1/ca.key" "$1/ca.pem" "basicConstraints = critical, CA:TRUE, pathlen:0
keyUsage = critical, keyCertSign, cRLSign" -selfsign -keyfile "$1/ca.key"
}

# issue FOLDER_OF_CA CERTIFICATE KEY USAGE NAMES
issue() {
    new_key "$3"
    who=${5%%,*}
    sign "${who##*/}" "$3" "$2" "extendedKeyUsage = $4
subjectAltName = $5" -cert "$1/ca.pem" -keyfile "$1/ca.key"
}

# shellcheck source=tests/released/usage.sh
. "$here/usage.sh"

# --- Three nodes of `dev --dir`, stopped in good order.

dev=$work/dev
router-hosts dev --dir "$dev" --base-port 50051 --once
cluster=$(jq -r .cluster "$dev/cluster.json")
authority "$dev/ca" "$cluster"
for id in 1 2 3; do
    issue "$dev/ca" "$dev/n$id/cert.pem" "$dev/n$id/key.pem" serverAuth,clientAuth \
        "URI:router-hosts://$cluster/node/$id, IP:127.0.0.1, IP:::1, DNS:localhost"
    printf '%s\n' "$settings" >>"$dev/n$id/config.toml"
done
issue "$dev/ca" "$dev/client/cert.pem" "$dev/client/key.pem" clientAuth "URI:router-hosts://$cluster/admin/dev"

router-hosts dev --dir "$dev" &
node=$!
until_healthy "$dev/client.toml"
fill
{
    questions
    ask log
} >"$release/dev.jsonl"
kill -TERM "$node"
wait "$node" || test $? = 143
node=

# --- A node as it is installed, killed right after a change that the log has in parts.

box=$work/box
etc=$box/etc/router-hosts
mkdir -p "$etc" "$box/var/lib"
mkdir -p "$release/deploy/dnsmasq" "$release/deploy/openwrt"
for file in client.toml node.toml dnsmasq/node.toml openwrt/node.toml; do
    git -C "$here/../.." show "$2:deploy/$file" >"$release/deploy/$file"
done
cluster=01JD8Q3Z5V7N0W6T4R2M9K1XAE # that of deploy/node.toml
authority "$etc" "$cluster"
issue "$etc" "$etc/cert.pem" "$etc/key.pem" serverAuth,clientAuth \
    "URI:router-hosts://$cluster/node/1, DNS:attic.lan, IP:192.168.1.11, IP:127.0.0.1"
issue "$etc" "$etc/client.pem" "$etc/client-key.pem" clientAuth "URI:router-hosts://$cluster/admin/alice"
cat >"$etc/client.toml" <<END
server = ["192.168.1.11:50051"]
cert = "/etc/router-hosts/client.pem"
key = "/etc/router-hosts/client-key.pem"
ca = "/etc/router-hosts/ca.pem"
END
cat >"$etc/node.toml" <<END
[node]
name = "\${ROUTER_HOSTS_NODE:-attic}"
data_dir = "/var/lib/router-hosts"
listen = "[::]:50051"
advertise = "attic.lan:50051"

[hosts]
path = "/etc/hosts"
mode = "block"
comments = true

[cluster]
id = "$cluster"
initial = [{ id = 1, name = "attic", address = "192.168.1.11:50051" }]

[tls]
cert = "/etc/router-hosts/cert.pem"
key = "/etc/router-hosts/key.pem"
ca = "/etc/router-hosts/ca.pem"

[hooks]
default_timeout = "20s"

[[hooks.on_success]]
name = "reload-resolver"
command = "test -s \"\$ROUTER_HOSTS_FILE\""
timeout = "10s"

[[hooks.on_failure]]
name = "tell"
command = "true"

[sessions]
idle_timeout = "30min"

[snapshots]
max_count = 20
max_age = "365days"
$settings
heartbeat = "100ms"
election_timeout = "300ms"

[log]
level = "info"
format = "json"
END
cat >"$box/etc/hosts" <<END
127.0.0.1 localhost
::1 localhost ip6-localhost
# The printer of the neighbours
192.168.2.9 printer.neighbours.lan
END

# The same files, with paths and addresses that can be used here; the test does that, too.
mkdir "$work/run"
for file in node.toml client.toml; do
    sed "s|\"/|\"$box/|; s|192.168.1.11:50051|127.0.0.1:50054|; s|\[::\]:50051|127.0.0.1:50054|" \
        "$etc/$file" >"$work/run/$file"
done
router-hosts serve --config "$work/run/node.toml" &
node=$!
until_healthy "$work/run/client.toml"
fill
jq -n '[range(270) | {ip_address: "fd42:7a10::b:\(.)", hostname: "row\(.).bulk.test", comment: ("x" * 1000), disabled: true}]' \
    >"$work/bulk.json"
router-hosts host import "$work/bulk.json" --wait=published
{
    questions
    ask host get row269.bulk.test
} >"$release/box.jsonl"
kill -9 "$node"
wait "$node" || true
node=

# --- Clusters of `cluster init` and `cluster join`.

# The rows of record formats 13 to 18, which upgrade.sh cannot make with an earlier release. The alarms go to loopback.
fill_newest() {
    python3 -c 'from http.server import *
class Accept(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["content-length"]))
        self.send_response(204)
        self.end_headers()
HTTPServer(("127.0.39.31", 19080), Accept).serve_forever()' &
    receiver=$!
    until curl --silent --data ready http://127.0.39.31:19080; do sleep 0.1; done
    router-hosts alarm add http://127.0.39.31:19080/secret --name phone --after 1h --summary
    kill $receiver
    router-hosts record add nas.home.arpa HTTPS 1 . alpn=h2
    router-hosts record update '*.apps.home.arpa' 192.168.7.62
    router-hosts host update visitor.home.arpa --expires 9years
    router-hosts failover set own.home.arpa --to 127.0.39.24 --to 127.0.39.25 --check tcp:9 --autonomous
    router-hosts failover set own.home.arpa --to 127.0.39.25 --to 127.0.39.24 --check tcp:9 --autonomous --site berlin
    router-hosts failover set strict.home.arpa --to 127.0.39.26 --check http:9/health --status 200,401 --contains ready \
        --host www.home.arpa --down-after 2s
    router-hosts failover set redis.home.arpa --to 127.0.39.27 --check tcp:9 --send 'PING\r\n' --contains PONG
    until test "$(router-hosts failover show | jq '[.names[].candidates[] | select(.check) | .verdict] | all(. == "down")')" = true; do
        sleep 0.1
    done
    # Only its hold keeps this name on the second address.
    router-hosts failover set held.home.arpa --to 192.168.7.75 --to 192.168.7.76 --stay
    router-hosts failover drain 192.168.7.75
    router-hosts failover resume 192.168.7.75
    # This hold remembers the host that it has lost.
    router-hosts failover set lost.home.arpa --to 192.168.7.77 --to 192.168.7.78 --stay
    router-hosts failover drain 192.168.7.77
    router-hosts failover resume 192.168.7.77
    router-hosts host delete "$(router-hosts host search 192.168.7.78 | jq -r '.[0].id')"
    echo '192.168.7.31 tv.home.arpa' | router-hosts host import - --conflict move
    router-hosts host update printer.home.arpa --mac 00:00:5e:00:53:01
    until_status '(.machines | length) == (.nodes | length)'
    # The last backup is a note.
    mkdir -p "$work/backups"
    router-hosts backup schedule "$work/backups" --no-service --keep 90 --within 10years
}

questions_newest() {
    questions_joined
    ask host list --filter name:own.home.arpa
    ask host list --filter name:strict.home.arpa
    ask host get printer.home.arpa
    cut='{machines}'
    ask status
    cut='map({name, after_seconds, summary})'
    ask alarm list
    cut='{last, schedule}'
    ask backup schedule
}

# prolong DIRECTORY: signs its certificates again, with the same keys and names, valid from 2000 to 2200.
prolong() {
    for certificate in "$1"/*/data/pki/cert.pem "$1"/*/client/cert.pem; do
        openssl x509 -x509toreq -in "$certificate" -key "${certificate%/*}/key.pem" -copy_extensions copy \
            -out "$work/request"
        openssl ca -batch -notext -config "$work/ca.cnf" -startdate 20000101000000Z -enddate 22000101000000Z \
            -cert "$1/attic/data/pki/ca.pem" -keyfile "$1"/attic/data/pki/authority-*.key \
            -in "$work/request" -out "$certificate"
    done
}

# Three nodes, a client and a revoked client, stopped in good order.
joined=$work/joined
machine "$joined/attic" 50051 init
until_healthy "$joined/attic/client.toml"
machine "$joined/cellar" 50052 join "$(invitation)"
machine "$joined/shed" 50053 join "$(invitation)"
until_status '[.nodes[] | select(.role == "voter" or .role == "leader")] | length == 3'
for client in laptop stolen; do
    router-hosts cluster join "$(invitation --role editor $client)" --dir "$joined/$client"
done
router-hosts cert revoke stolen
fill
fill_joined
fill_newest
# Nothing answers at this address, so the pair, which must become healthy, has no router.
router-hosts router add 127.0.39.41 --kind openwrt --name hall --print
until_status '[.nodes[].published_revision] | unique | length == 1'
questions_newest >"$release/joined.jsonl"
cut='map({name, kind, address, site})'
ask router list >>"$release/joined.jsonl"
stop TERM
prolong "$joined"

# Two nodes and their third vote. cellar is killed; attic continues alone, and is killed, too.
pair=$work/pair
mkdir -p "$pair/nas"
machine "$pair/attic" 50051 init --vote "$pair/nas"
until_healthy "$pair/attic/client.toml"
machine "$pair/cellar" 50052 join "$(invitation)" --vote "$pair/nas"
until_status '.third_vote.state == "free"'
fill
fill_joined
fill_newest
kill -9 "${node%% *}"
node=${node#* }
until router-hosts host add --ip 192.168.7.50 --hostname alone.home.arpa --request-id alone --wait=published; do :; done
questions_newest | jq -c 'select(.ask != ["cluster", "status"])' >"$work/answers"
# The status, as it is when cellar has caught up.
router-hosts cluster status | jq -c '.nodes[0] as {$revision, $digest, $hosts}
    | {ask: ["cluster", "status"], answer: {verdict: "healthy", third_vote: {state: "free"},
       nodes: [.nodes[] | {name, $revision, $digest, $hosts}]}}' | cat - "$work/answers" >"$release/pair.jsonl"
stop KILL
prolong "$pair"

# Two nodes without a third vote. cellar is killed; attic continues alone after a confirmation, and is killed, too.
alone=$work/alone
machine "$alone/attic" 50051 init
until_healthy "$alone/attic/client.toml"
machine "$alone/cellar" 50052 join "$(invitation)"
until_status '[.nodes[] | select(.role == "voter" or .role == "leader")] | length == 2'
router-hosts host add nas.home.arpa 192.168.7.10 --wait=published
kill -9 "${node%% *}"
node=${node#* }
until router-hosts cluster continue --yes; do sleep 0.1; done
router-hosts host add alone.home.arpa 192.168.7.50 --wait=published
{
    cut='{alone}'
    ask cluster status
    cut=.
    ask host list
} >"$release/alone.jsonl"
stop KILL
prolong "$alone"

# Two sites. paris loses its way to the first server of an autonomous name, and gets a verdict of its own.
sites=$work/sites
python3 -m http.server --bind 0.0.0.0 --directory "$work/bin" 19081 2>/dev/null &
server=$!
machine "$sites/attic" 50051 init
until_healthy "$sites/attic/client.toml"
machine "$sites/cellar" 50052 join "$(invitation)"
until_status '[.nodes[] | select(.role == "voter" or .role == "leader")] | length == 2'
kill "${node%% *}"
wait "${node%% *}"
sed -i s/berlin/paris/ "$sites/cellar/node.toml"
# The firewall recognises this node by its group.
setpriv --regid 4321 --clear-groups router-hosts serve --config "$sites/cellar/node.toml" &
node="$! ${node#* }"
until_healthy "$sites/attic/client.toml"
router-hosts failover set own.home.arpa --to 127.0.39.24 --to 127.0.39.25 --check tcp:19081 --autonomous
# The file has 16 bytes for each target.
until test "$(wc -c <"$sites/cellar/data/REACHED")" = 32; do sleep 0.1; done
nft 'table inet paris { chain out { type filter hook output priority 0; meta skgid 4321 ip daddr 127.0.39.24 reject; }; }'
until grep -q '^127.0.39.25 own' "$sites/cellar/hosts"; do sleep 0.1; done
stop KILL
nft delete table inet paris
kill $server
prolong "$sites"

# One node beside a dnsmasq, whose upstream server is in the row of the machine, and whose own static lease the node follows.
# The copy has no resolver, as the test has none.
upstream=$work/upstream
cp -a /etc "$work/etc"
mkdir "$work/reservations"
printf '%s\n' no-resolv server=192.0.2.53 "addn-hosts=$upstream/attic/hosts" "dhcp-hostsfile=$work/reservations" \
    "dhcp-leasefile=$work/leases" dhcp-range=192.168.7.100,192.168.7.199,255.255.255.0 \
    dhcp-host=00:00:5e:00:53:02,nas,192.168.7.10 >"$work/etc/dnsmasq.conf"
mount --bind "$work/etc" /etc
dnsmasq --pid-file="$work/dnsmasq.pid"
with_resolver="$settings
[resolver]
address = '127.0.0.1:53'"
settings="$with_resolver
[reservations]
directory = '$work/reservations'"
machine "$upstream/attic" 50051 init
export ROUTER_HOSTS_CONFIG="$upstream/attic/client.toml"
until_status '.machines[0].upstream_servers == ["192.0.2.53"]'
router-hosts host add nas.home.arpa 192.168.7.10 --mac 00:00:5e:00:53:02 --wait=published
cut='{nodes: [.nodes[] | {name, revision, digest}], machines}'
ask cluster status >"$release/upstream.jsonl"
stop TERM
kill "$(cat "$work/dnsmasq.pid")"
sed -i '/^\[resolver]/,+3d' "$upstream/attic/node.toml"
prolong "$upstream"

# One node that follows its dnsmasq. One name is taken over and deleted, so its entry stays out.
followed=$work/followed
printf '%s\n' no-resolv no-hosts "addn-hosts=$followed/attic/hosts" host-record=nas.home.arpa,192.168.7.10 \
    host-record=tv.home.arpa,192.168.7.30 address=/apps.home.arpa/192.168.7.60 >"$work/etc/dnsmasq.conf"
until dnsmasq --pid-file="$work/dnsmasq.pid"; do sleep 0.1; done
settings="$with_resolver
[follow]
resolver = true"
machine "$followed/attic" 50051 init
export ROUTER_HOSTS_CONFIG="$followed/attic/client.toml"
until router-hosts host get tv.home.arpa; do sleep 0.1; done
router-hosts host delete tv.home.arpa --move
until grep -qrs tv.home.arpa "$followed/attic/data/FOLLOWING"; do sleep 0.1; done
{
    cut='{nodes: [.nodes[] | {name, role}]}'
    ask cluster status
    cut=.
    ask host list --at "$(router-hosts cluster status | jq '.nodes[0].revision')"
} >"$release/followed.jsonl"
stop TERM
kill "$(cat "$work/dnsmasq.pid")"
umount --lazy /etc
prolong "$followed"

# shellcheck source=tests/released/shared.sh
. "$here/shared.sh"
make_shared "$work"
prolong "$work/shared"

# shellcheck source=tests/released/moved.sh
. "$here/moved.sh"
make_moved "$work"
prolong "$work/moved"

# The store makes this again from snapshot and log, as ARCHITECTURE.md says; the first node of each cluster keeps it.
rm -r "$dev"/n[23]/data/raft/state "$joined/cellar/data/raft/state" "$joined/shed/data/raft/state"
add_to_archive "$archive" "$release"/* "$dev" "$box" "$joined" "$pair" "$alone" "$sites" "$upstream" "$followed" \
    "$work/shared" "$work/moved"

# A backup, with its recovery key.
sh "$here/make_backup.sh" "$work/bin/router-hosts" "$2"
sh "$here/make_vip.sh" "$work/bin/router-hosts" "$2"
du -k "$archive"
