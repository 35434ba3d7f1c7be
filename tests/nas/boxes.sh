#!/bin/sh
# Two nodes, attic and cellar, whose third vote is on the machine `nas`. Each has its own network, host name and mounts, so
# that it has its own cache of the shared folder, as on a machine of its own.
#
# run.sh answers the lines that begin with @: it cuts the power of `nas`, starts or pauses it, and gets the result.
set -u
stty -echo -onlcr </dev/console
export PATH="/files:$PATH" ROUTER_HOSTS_FORMAT=json

ip link set lo up
ip link add home type bridge
ip link set eth0 master home
ip link set eth0 up
ip link set home up
ip address add 10.9.0.10/24 dev home
mkdir -p /nas

# nas kill | start | stop [SECONDS] | cont: returns when that is done. A started machine needs some time until it answers.
nas() {
    echo "@nas $*"
    read -r _ </dev/console
}

# machine NAME NUMBER: creates a machine, which ends with the process in /run/NAME.
machine() {
    unshare --net --uts --mount sleep infinity &
    echo $! >"/run/$1"
    until [ "$(readlink "/proc/$!/ns/mnt")" != "$(readlink /proc/self/ns/mnt)" ]; do sleep 0.1; done
    ip link add "$1" type veth peer name eth0 netns $!
    ip link set "$1" master home up
    on "$1" hostname "$1"
    on "$1" ip link set lo up
    on "$1" ip address add "$(address "$1")/24" dev eth0
    on "$1" ip link set eth0 up
}

address() {
    case $1 in
    attic) echo 10.9.0.11 ;;
    cellar) echo 10.9.0.12 ;;
    esac
}

other() {
    case $1 in
    attic) echo cellar ;;
    cellar) echo attic ;;
    esac
}

# on NAME COMMAND...: runs a command on a machine.
on() {
    machine=$1
    shift
    nsenter --target "$(cat "/run/$machine")" --net --uts --mount -- "$@"
}

# Ends the cases of this folder.
fail() {
    echo "FAILED: $*"
    for name in attic cellar; do
        echo "-- $name"
        tail -n 30 "/var/$name/log"
    done
    exit 1
}

# within SECONDS WHAT COMMAND...: repeats a command until it succeeds.
within() {
    seconds=$1
    what=$2
    shift 2
    begun=$(date +%s)
    until "$@" >/run/output 2>&1; do
        [ $(($(date +%s) - begun)) -lt "$seconds" ] || fail "$what, after $seconds s: $(cat /run/output)"
        sleep 0.2
    done
    echo "$what: $(($(date +%s) - begun)) s"
}

# attach KIND SHARE OPTIONS: mounts a folder of the server on both machines.
attach() {
    for name in attic cellar; do
        case $1 in
        nfs3) on "$name" mount -t nfs -o "vers=3,nolock,$3" "10.9.0.1:/srv/$2" /nas ;;
        nfs4) on "$name" mount -t nfs -o "vers=4.2,$3" "10.9.0.1:/srv/$2" /nas ;;
        smb) on "$name" mount -t cifs -o "guest,$3" "//10.9.0.1/$2" /nas ;;
        esac || return 1
    done
}

detach() {
    for name in attic cellar; do on "$name" umount -l /nas 2>/dev/null; done
}

# vote ARGUMENTS...: a command that races for a file, and prints the result. An emulated machine may need a second attempt.
vote() {
    within 180 "cluster vote $*" call attic cluster vote "$@"
    cat /run/output
}

# Starts the node of a machine.
serve() {
    nsenter --target "$(cat "/run/$1")" --net --uts --mount -- \
        router-hosts serve --config "/var/$1/node.toml" >>"/var/$1/log" 2>&1 </dev/null &
    echo $! >"/run/$1.node"
}

# end SIGNAL NAME: ends the node of a machine.
end() {
    process=$(cat "/run/$2.node")
    kill "-$1" "$process"
    # The shell's message about the signal.
    wait "$process" 2>/dev/null
}

# call NAME ARGUMENTS...: a command that only this node answers.
call() {
    node=$1
    shift
    timeout 60 router-hosts --config "/var/$node/client.toml" --server "$(address "$node"):50051" --timeout 40s "$@"
}

# change NAME: adds a host through this node, and notes it once it is acknowledged.
change() {
    count=$(wc -l </run/acknowledged)
    host="host-$count.lan"
    # An attempt without an answer may have added it.
    call "$1" host get "$host" || call "$1" host add --ip 10.0.0.1 --hostname "$host" || return 1
    echo "$host" >>/run/acknowledged
}

# The third vote is free, and both nodes answer.
is_free() {
    call "$1" cluster status >/run/status || return 1
    jq -e '.third_vote.state == "free" and ([.nodes[] | select(.reachable)] | length) == 2' /run/status
}

has_all() {
    call "$1" host list >/run/hosts || return 1
    while read -r host; do
        grep -qF "\"$host\"" /run/hosts || return 1
    done </run/acknowledged
}

# Invites and starts both nodes, which begin without a third vote.
create_cluster() {
    for name in attic cellar; do rm -rf "/var/$name"; done
    : >/run/acknowledged
    on attic router-hosts cluster init --dir /var/attic --address 10.9.0.11:50051 --no-service || exit 1
    serve attic
    within 60 "attic invites" sh -c "$(invite_command) >/run/invitation"
    on cellar router-hosts cluster join "$(jq -r .token /run/invitation)" --dir /var/cellar \
        --address 10.9.0.12:50051 --no-service || exit 1
    serve cellar
    within 120 "both nodes vote" both_vote
}

invite_command() {
    echo "timeout 30 router-hosts --config /var/attic/client.toml cluster invite"
}

both_vote() {
    call attic cluster status >/run/status || return 1
    jq -e '[.nodes[] | select(.role == "leader" or .role == "voter")] | length == 2' /run/status
}

# The server answers again, and lets files be renamed.
is_back() {
    on "$1" sh -c 'timeout 10 touch /nas/probe && timeout 10 mv /nas/probe /nas/probe.1 && timeout 10 rm /nas/probe.1'
}

# lose NAME [COMMAND...]: kills a node while the third vote is free, just after the command. On a busy machine, a node takes
# the file after a short silence of the other. If it is killed just then, the other one must wait for it: it starts again,
# and this begins anew.
lose() {
    losing=$1
    shift
    for _ in 1 2 3 4 5; do
        within 60 "the third vote is free" is_free "$(other "$losing")"
        id=$(jq -r --arg name "$losing" '.nodes[] | select(.name == $name) | .id' /run/status)
        "$@"
        end KILL "$losing"
        # Its own machine has the last name that it gave the file.
        on "$losing" ls /nas | grep -q "\.node-$id\." || return 0
        echo "$losing had the third vote when it was killed"
        serve "$losing"
    done
    fail "the third vote is never free for long enough"
}

# A cached directory shows the last holder for 30 to 60 s, and a change waits so long.
either_node_may_fail_in_quick_succession() {
    for turn in 1 2 3; do
        for failing in attic cellar; do
            lose "$failing" true
            within 20 "$turn: a change without $failing" change "$(other "$failing")"
            serve "$failing"
        done
    done
}

# Starts a process that keeps the file open. That fails while a node has the third vote.
open_file() {
    nsenter --target "$(cat /run/attic)" --mount -- sh -c 'set -- /nas/router-hosts-*.free && exec sleep infinity <"$1"' &
    reader=$!
    sleep 1
    kill -0 "$reader"
}

# A virus scanner or a backup reads the file.
the_file_may_be_open() {
    within 60 "the free file is open" open_file
    lose attic true
    within 20 "a change while the file is open" change cellar
    kill "$reader" || fail "the file has not stayed open"
    serve attic
}

# A disk that starts to turn, just when it is needed.
the_server_may_be_slow() {
    lose attic nas stop 6
    within 40 "a change while the server's disk starts" change cellar
    serve attic
}

# A server that stores renames late may bring the free name back: the holder takes it again.
the_server_may_lose_power() {
    within 60 "the third vote is free" is_free attic
    nas kill
    within 20 "a change without the server" change attic
    nas start
    within "$boot" "the server is back" is_back attic
    lose cellar true
    within 40 "a change without cellar" change attic
    nas kill
    within 20 "a change with neither cellar nor the server" change attic
    nas start
    within "$boot" "the server is back" is_back attic
    within 40 "a change without cellar" change attic
    serve cellar
    within 120 "the third vote is free" is_free attic
}

a_hung_folder_does_not_hang_a_node() {
    nas stop
    end KILL cellar
    sleep 5
    within 5 "the status of a node whose folder hangs" call attic cluster status
    begun=$(date +%s)
    end TERM attic
    seconds=$(($(date +%s) - begun))
    echo "a node whose folder hangs stops: $seconds s"
    nas cont
    [ "$seconds" -le 45 ] || fail "a node whose folder hangs took $seconds s to stop"
    within 60 "the server is back" is_back attic
    serve attic
    serve cellar
    within 60 "the third vote is free" is_free attic
}

# test_folder KIND SHARE OPTIONS: all cases on one kind of folder.
test_folder() {
    within "$boot" "$1 $2: the folder is mounted" attach "$1" "$2" "$3"
    # The same folder, as each machine sees it.
    ROUTER_HOSTS_VOTE_FOLDERS="/proc/$(cat /run/attic)/root/nas:/proc/$(cat /run/cellar)/root/nas" \
        folders --nocapture --test-threads 1 || exit 1
    create_cluster
    vote add /nas
    vote check
    either_node_may_fail_in_quick_succession
    the_file_may_be_open
    the_server_may_be_slow
    the_server_may_lose_power
    a_hung_folder_does_not_hang_a_node
    for name in attic cellar; do within 20 "$name has every acknowledged host" has_all "$name"; done
    vote remove
}

boot=$(sed -n 's/.*wait=\([0-9]*\).*/\1/p' /proc/cmdline)
chosen=$(sed -n 's/.*folders=\([^ ]*\).*/\1/p' /proc/cmdline)
machine attic
machine cellar
failed=
while read -r kind share options; do
    case ",$chosen," in *",$kind-$share-$options,"* | ,,) ;; *) continue ;; esac
    printf '\n== %s, share %s, %s\n' "$kind" "$share" "$options"
    (test_folder "$kind" "$share" "$options") </dev/null || failed="$failed $kind-$share-$options"
    for name in attic cellar; do
        [ ! -e "/run/$name.node" ] || kill -KILL "$(cat "/run/$name.node")" 2>/dev/null
        rm -f "/run/$name.node"
    done
    detach
done </files/folders.txt
echo "@end$failed"
