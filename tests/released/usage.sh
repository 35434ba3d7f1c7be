# shellcheck shell=sh
# What users do with a cluster, and what they ask it: functions for make.sh and upgrade.sh. The program is `router-hosts`.

settings='
[history]
max_changes = 30

[raft]
snapshot_after = 100
keep_log = "10ms"'

# More changes than `snapshot_after`, and some behind the snapshot, on the cluster of $ROUTER_HOSTS_CONFIG.
fill() {
    router-hosts host add --ip 192.168.7.30 --hostname tv.home.arpa
    channel=0
    while [ $channel -lt 80 ]; do
        channel=$((channel + 1))
        router-hosts host update tv.home.arpa --comment "channel $channel"
    done
    router-hosts host import - <<END
192.168.7.1   router.home.arpa router gateway.home.arpa # hall cupboard
fd42:7a10::1  router.home.arpa router gateway.home.arpa
192.168.7.20  guest.home.arpa
192.168.7.21  scanner.home.arpa
END
    router-hosts host add --ip 192.168.7.10 --hostname nas.home.arpa --alias nas --alias files.home.arpa \
        --tag storage --tag cellar --comment 'spins down at night' --request-id the-nas
    router-hosts host update scanner.home.arpa --disable
    before=$(router-hosts snapshot create --name 'before the move' | jq -r .snapshot_id)
    moved=$(router-hosts host update nas.home.arpa --ip 192.168.7.11 --alias files.home.arpa | jq .revision)
    router-hosts host delete guest.home.arpa
    after=$(router-hosts snapshot create --name 'after the move' --trigger nightly | jq -r .snapshot_id)
    until test "$(router-hosts cluster status | jq 'all(.nodes[]; .store.purged_index > 0)')" = true; do
        channel=$((channel + 1))
        router-hosts host update tv.home.arpa --comment "channel $channel"
    done
    router-hosts snapshot rollback "$before"
    ROUTER_HOSTS_SESSION=$(router-hosts session start | jq -r .edit_token)
    export ROUTER_HOSTS_SESSION
    router-hosts session add --ip 192.168.7.40 --hostname printer.home.arpa --tag office
    router-hosts session update nas.home.arpa --tag storage --comment 'in the attic, "second" shelf'
    router-hosts session delete guest.home.arpa
    router-hosts session finish
    unset ROUTER_HOSTS_SESSION
}

# ask WORDS: a line with the question and the answer, which `cut` may shorten.
cut=.
ask() {
    router-hosts "$@" | jq -c "{ask: \$ARGS.positional, answer: $cut}" --args -- "$@"
}

questions() {
    cut='{nodes: [.nodes[] | {name, revision, digest, hosts}]}'
    ask cluster status
    cut=.
    ask host list --filter name:home.arpa
    ask host list --filter name:home.arpa --at "$moved"
    ask host search tag:storage
    ask host search is:disabled name:home.arpa
    ask host get nas.home.arpa
    ask host history nas.home.arpa
    ask host history guest.home.arpa
    ask snapshot list
    ask snapshot show "$before"
    ask snapshot show "$after"
    ask snapshot diff "$before" "$after"
    # Sent again, a request is answered as it was the first time.
    ask host add --ip 192.168.7.10 --hostname nas.home.arpa --alias nas --alias files.home.arpa \
        --tag storage --tag cellar --comment 'spins down at night' --request-id the-nas --request-since 0
}

# The rows that only a cluster of `cluster init` gets here. Its nodes probe a closed port on loopback.
fill_joined() {
    router-hosts record add '*.apps.home.arpa' A 192.168.7.60 --ttl 5m
    router-hosts record add wiki.home.arpa CNAME nas.home.arpa --tag storage --comment 'the old name'
    router-hosts record add home.arpa MX 10 nas.home.arpa
    router-hosts record add _ipp._tcp.home.arpa SRV 0 5 631 printer.home.arpa
    router-hosts record add nas.home.arpa TXT 'shelf=2'
    router-hosts record add 61.7.168.192.in-addr.arpa PTR wiki.home.arpa
    router-hosts host add visitor.home.arpa 192.168.7.80 --expires 10years
    router-hosts host add share.home.arpa 192.168.8.7 --site berlin
    router-hosts failover set db.home.arpa --to 192.168.7.71,fd42:7a10::71 --to 192.168.7.72
    router-hosts failover drain 192.168.7.71
    router-hosts failover set web.home.arpa --to 127.0.39.21 --to 127.0.39.22 --check http:9/health --stay
    until test "$(router-hosts failover show web.home.arpa | jq '[.. | .verdict? | select(. == "down")] | length')" = 2; do
        sleep 0.1
    done
    router-hosts dns key create k8s --domain apps.home.arpa >/dev/null
    router-hosts dns key create gone --domain home.arpa >/dev/null
    router-hosts dns key revoke gone.home.arpa
    router-hosts token create ci --role viewer >/dev/null
    link=$(router-hosts user add family --role editor | jq -r .url)
    code=${link#*#password=}
    curl --silent --show-error --fail --insecure "${link%%/#*}/api/v1/login" \
        --json "{\"link\": \"${code%%&*}\", \"password\": \"correct horse battery\"}"
}

questions_joined() {
    questions
    ask record list
    ask host get visitor.home.arpa
    ask host get share.home.arpa
    ask host list --filter name:db.home.arpa
    ask host list --filter name:web.home.arpa
    ask user list
    ask token list
    ask dns key list
    ask dns key show k8s.apps.home.arpa --for terraform
}

# until_healthy CONFIGURATION: the client has this one from now on.
until_healthy() {
    export ROUTER_HOSTS_CONFIG="$1"
    until test "$(router-hosts cluster status | jq -r .verdict)" = healthy; do sleep 0.1; done
}

# machine DIRECTORY PORT COMMAND: sets up a machine and starts its node. `$node` lists all processes, the newest first.
machine() {
    dir=$1 port=$2
    shift 2
    router-hosts cluster "$@" --dir "$dir" --name "${dir##*/}" --address "127.0.0.1:$port" --no-service
    sed -i '/^\[node\]/a site = "berlin"' "$dir/node.toml"
    printf '%s\n' "$settings" '[checks]' 'allow = ["127.0.39.0/24"]' >>"$dir/node.toml"
    router-hosts serve --config "$dir/node.toml" &
    node="$! $node"
}

invitation() {
    router-hosts cluster invite "$@" | jq -r .token
}

# until_status CONDITION
until_status() {
    until test "$(router-hosts cluster status | jq "$1")" = true; do sleep 0.1; done
}

# until_problems COUNT CODE
until_problems() {
    until_status "[.problems[]? | .members[]? // . | select(.code == \"$2\")] | length == $1"
}

# stop SIGNAL: ends all nodes.
stop() {
    for process in $node; do
        kill "-$1" "$process"
        wait "$process" || test "$1" = KILL
    done
    node=
}
