#!/bin/sh
# The cases of system_dns.rs: cases.sh CASE PROGRAM, as process 1 of new namespaces, in an empty directory.
# shellcheck disable=SC2016 # the shell of --run expands these
set -eu
[ $$ = 1 ]
[ "$(ip -o link | wc -l)" = 1 ]
here=$(dirname "$0")
examples=$here/../../../examples python=$(command -v python3) path_of_caller=$PATH

# The machine: a copy of /etc with the user `tester`, a resolver that does not exist, and shared mounts, as under systemd.
mkdir bin copy
mount -t tmpfs -o mode=755 tmpfs copy
cp -a /etc copy/etc
rm -f copy/etc/resolv.conf
echo 'nameserver 127.0.0.99' >copy/etc/resolv.conf
echo 'tester:x:4321:4321::/home/tester:/bin/sh' >>copy/etc/passwd
echo 'tester:*:1::::::' >>copy/etc/shadow
printf 'tester:x:4321:\ncontainers:x:4322:tester\n' >>copy/etc/group
echo "127.0.0.1 localhost $(uname -n)" >copy/etc/hosts
echo 'tester ALL=(ALL) NOPASSWD: ALL' >copy/etc/sudoers
mount --bind copy/etc /etc
mount -t tmpfs -o mode=755 tmpfs /run
# The directories of these programs may be closed to `tester`.
touch bin/router-hosts bin/node
mount --bind "$2" bin/router-hosts
mount --bind "$(node -p process.execPath)" bin/node
mount --make-rshared /
ip link set lo up
ip address add 127.0.0.2 dev lo
mkdir -m 1777 tmp
export PATH="$PWD/bin:/usr/sbin:/usr/bin:/sbin:/bin" TMPDIR="$PWD/tmp"

as_tester='setpriv --reuid tester --regid tester --init-groups'
as_container='setpriv --bounding-set -sys_admin,-net_admin,-setfcap'

# dev WAY ARGUMENTS: replaces the shell, so that a run in the background has the id of `dev`.
dev() {
    case $1 in
        root) prefix= ;;
        user) prefix=$as_tester ;;
        sudo) prefix="$as_tester sudo env PATH=$PATH TMPDIR=$TMPDIR" ;;
        confined) prefix="chroot /run/root env -C $PWD $as_tester" ;;
        container) prefix=$as_container ;;
    esac
    shift
    # shellcheck disable=SC2086 # several words
    exec $prefix router-hosts dev --nodes 1 --system-dns "$@"
}

# ends STATUS TEXT WAY ARGUMENTS: the run has this status, and prints this text.
ends() {
    expected=$1 text=$2 status=0
    shift 2
    (dev "$@") >log 2>&1 || status=$?
    cat log
    [ "$status" = "$expected" ]
    grep -q -- "$text" log
}

# The test has a time limit.
await() {
    set +x
    until "$@"; do sleep 0.02; done
    set -x
}

state_of_machine() {
    cat /etc/resolv.conf /etc/nsswitch.conf /proc/self/mountinfo
    ip -o address
    ls -A tmp
}

is_alone() {
    for process in /proc/[0-9]*; do
        [ "$process" = /proc/1 ] || [ ! -e "$process/ns/mnt" ] || return 1
    done
}

three_runs_at_once() {
    musl-gcc -static -o musl-lookup "$here/lookup.c"
    cp "$here/clients.sh" .
    readlink /proc/self/ns/net >network
    before=$(state_of_machine) runs='' number=0
    for way in root sudo user; do
        dev $way --run sh clients.sh $way $((number += 1)) &
        runs="$runs $!"
    done
    await test -e ready-root -a -e ready-sudo -a -e ready-user
    [ "$(cat /etc/resolv.conf)" = 'nameserver 127.0.0.99' ]
    for run in $runs; do wait "$run"; done
    [ "$(state_of_machine)" = "$before" ]
}

pass_through() {
    for way in root sudo user; do
        echo 42 | ends 42 'system DNS in a' $way --run sh -c 'setsid sleep 600 & read -r status; exit $status'
        kept=$(sed -n 's/.*logs and data are kept in //p' log)
        [ -s "$kept/n1/log" ]
        is_alone
        dev $way --run sh -c 'trap "touch ended-$0; exit" TERM; touch ready-$0; sleep 600 & wait' $way &
        await test -e ready-$way
        kill -TERM $!
        status=0
        wait $! || status=$?
        [ $status = 143 ]
        [ -e ended-$way ]
    done
}

sigkill() {
    before=$(state_of_machine)
    for way in root sudo user; do
        dev $way --run sh -c 'setsid sleep 600 & echo $PPID >dev-$0; sleep 600' $way &
        await test -s dev-$way
        kill -KILL "$(cat dev-$way)"
        await is_alone
        [ "$(state_of_machine)" = "$before" ]
    done
    # Only `sudo` is killed.
    dev sudo --run sh -c 'setsid sleep 600 & touch started; sleep 600' &
    await test -e started
    [ "$(cat /proc/$!/comm)" = sudo ]
    kill -KILL $!
    await is_alone
    [ "$(state_of_machine)" = "$before" ]
}

daemons_without_namespaces() {
    # A daemon that leaves nothing by which to know it. It runs below a second `dev`.
    echo '(env -i setsid sh -c "touch $1; exec sleep 600" &); until [ -e "$1" ]; do sleep 0.02; done' >daemon.sh
    run="$as_tester router-hosts dev --nodes 1 --run"
    $as_tester sleep 600 &
    bystander=$!
    $run sh daemon.sh first
    kill $bystander
    status=0
    wait $bystander || status=$?
    [ $status = 143 ]
    is_alone

    $run router-hosts dev --nodes 1 --run sh -c 'sh daemon.sh second; sleep 600' &
    await test -e second
    kill -KILL $!
    await is_alone
}

client_address() {
    ends 0 'the client is 127.0.0.1$' user --run python3 -c '
import socket
server = socket.create_server(("127.0.0.2", 0))
client = socket.create_connection(server.getsockname())
print("the client is", server.accept()[1][0])'
}

# job STATUS TEXT COMMAND: as `ends`, with --require-faults and --junit. The report agrees with the status.
job() {
    expected=$1 text=$2
    shift 2
    ends "$expected" "$text" root --require-faults --junit report.xml --run "$@"
    if [ "$expected" = 0 ]; then
        [ "$(grep -c '<failure' report.xml)" = 0 ]
    else
        grep "<failure .*$text" report.xml
    fi
}

# `dev` warns of each fault that one lookup outlasts, also if the test hides the output of `chaos`.
absorbed_faults() {
    cc -o glibc "$here/lookup.c"
    musl-gcc -static -o musl "$here/lookup.c"
    cat >absorbed.sh <<'END'
fault() {
    router-hosts host add "$1" 10.0.0.7 --wait
    router-hosts chaos dns "$@" 2>>hidden
}
fault once.lan --servfail --times 1
./glibc once.lan
fault twice.lan --servfail --times 2
./musl twice.lan
fault ares.lan --timeout --times 2
node -e 'new dns.promises.Resolver({ timeout: 300 }).resolve4("ares.lan")'
fault short.lan --timeout --for 3s
./glibc short.lan
fault seen.lan --refused --times 2
if ./glibc seen.lan; then exit 1; fi
export RES_OPTIONS=attempts:1
fault single.lan --refused --times 1
if ./glibc single.lan; then exit 1; fi
router-hosts chaos heal 2>>hidden
END
    ends 0 'no lookup has failed despite the fault of once.lan' root --quiet --run sh -e absorbed.sh
    for file in log hidden; do
        [ "$(sed -n 's/.*warning: .*despite the fault of \([a-z]*\).*/\1/p' $file | sort | xargs)" = 'ares once short twice' ]
    done

    echo 'router-hosts host add db.lan 10.0.0.7 --wait; router-hosts chaos dns db.lan $1; eval "$2"' >counted.sh
    job 1 'no lookup has failed despite' sh -e counted.sh '--servfail --times 1' './glibc db.lan'
    job 1 'no lookup has failed despite' sh -e counted.sh '--servfail --times 2' './musl db.lan'
    for kind in servfail refused; do
        job 0 '^10.0.0.7$' sh -e counted.sh "--$kind --times 2" './glibc db.lan || ./glibc db.lan'
    done
}

# A lookup of glibc can outlast these faults, but these programs see an error.
weak_faults() {
    cc -o glibc "$here/lookup.c"
    echo 'router-hosts host add db.lan 10.0.0.7 --wait; router-hosts chaos dns db.lan $1; eval "$2"' >weak.sh
    job 0 '^retry$' sh -e weak.sh '--servfail --probability 50%' 'for _ in $(seq 20); do until ./glibc db.lan; do echo retry; done; done'
    job 0 '^retry$' sh -e weak.sh '--servfail --times 1' 'until RES_OPTIONS=attempts:1 ./glibc db.lan; do echo retry; done'
    job 0 '^retry$' sh -e weak.sh '--timeout --for 5s' 'until timeout 1 ./glibc db.lan; do echo retry; done'
}

# A test of one's own asserts that the program has asked again after a fault.
own_test() {
    cc -o lookup "$here/lookup.c"
    cat >own.sh <<'END'
set -e
echo '127.0.0.9 db.lan db' | router-hosts host import - --wait -f table
getent hosts db.lan
router-hosts chaos dns db.lan $1 -f table
eval "$2" || echo cannot resolve db.lan
router-hosts chaos heal -f table
eval "${3-}"
router-hosts assert queried db.lan --type A --answered --since fault --junit report.xml -f table
END
    job 0 'queried passed' sh own.sh --servfail './lookup db.lan' './lookup db.lan'

    # A lookup before the fault is no retry. A failure has its last output in the report, and the hints in the log.
    job 1 'has the alias' sh own.sh --servfail 'getent hosts db && echo has the alias; getent hosts example.com db.lan'
    grep '0 queries for db.lan with a record and no fault' log
    grep 'last query for db.lan has met the fault.*check that it retries' log
    grep 'asked for example.com.*--dns-upstream' log
    [ "$(grep -c '^ *[{"]' log)" = 0 ]

    # The late answer is sent after the client has given up.
    ends 1 '0 queries for db.lan with a record and no fault' root --run sh own.sh '--delay 500ms' \
        'timeout 0.3 getent ahostsv4 db.lan; router-hosts assert queried db.lan --result noerror --since fault --within 1s'

    # With each of these settings, one lookup of glibc would outlast the fault.
    printf 'search .\noptions attempts:3\n' >>/etc/resolv.conf
    set -- sh own.sh '--refused --times 2' 'getent hosts db.lan'
    for variable in RES_OPTIONS=attempts:3 LOCALDOMAIN=.; do
        (export "${variable?}" && ends 1 '0 queries for db.lan with a record and no fault' root --run "$@")
        grep "runs without ${variable%=*}," log
    done
    grep 'runs without .search \.. of /etc/resolv.conf.* set LOCALDOMAIN' log
    grep 'runs without .options attempts:3. of /etc/resolv.conf.* set RES_OPTIONS' log

    # As in a container.
    echo 'nameserver 127.0.0.1' >/etc/resolv.conf
    RES_OPTIONS=attempts:3 router-hosts dev --nodes 1 --dns 127.0.0.1:53 --run "$@" 2>&1 |
        grep '0 queries for db.lan with a record and no fault'
    RES_OPTIONS=attempts:3 router-hosts dev --nodes 1 --dns 127.0.0.1:53 --detach --dir lab --exit-with $$ 2>log
    router-hosts dev stop --dir lab
    grep 'warning: RES_OPTIONS can hide a fault' log
}

# An application that has resolved the name after the heal, and has printed nothing about that yet.
retried='until getent hosts db.lan >address; do echo cannot resolve db.lan; sleep 0.1; done'

retry_with_pytest() {
    set -- "$python" -B -m pytest -qs -p no:cacheprovider
    router-hosts dev --chaos --system-dns --require-faults --run "$@" "$examples/pytest" >log || { cat log && false; }
    grep '^8 passed in' log
    export MY_PROGRAM="$retried; cat address"
    job 0 '^1 passed in' "$@" "$examples/pytest/test_system_dns.py"
    MY_PROGRAM='getent hosts db.lan || echo cannot resolve db.lan'
    job 1 'AssertionError: the program has not recovered' "$@" "$examples/pytest/test_system_dns.py"
    MY_PROGRAM="$retried; echo ECONNREFUSED 127.0.0.9"
    job 1 'AssertionError: the program has not recovered' "$@" "$examples/pytest/test_system_dns.py"
    MY_PROGRAM="$retried; cat address; sleep 1; exit 3"
    job 1 'AssertionError: the program has ended with status 3' "$@" "$examples/pytest/test_system_dns.py"
    export MY_PROGRAM_KEEPS_RUNNING=1
    job 1 'AssertionError: the program has ended, but' "$@" "$examples/pytest/test_system_dns.py"
    MY_PROGRAM="$retried; cat address; sleep 600"
    job 0 '^1 passed in' "$@" "$examples/pytest/test_system_dns.py"

    # The fixture fails an absorbed fault by itself, without --require-faults.
    musl-gcc -static -o musl "$here/lookup.c"
    cp "$examples/pytest/conftest.py" .
    cat >test_absorbed.py <<'END'
import pytest, subprocess

@pytest.mark.parametrize("times", [1, 2])
def test_absorbed(cluster, times):
    cluster.add("db.lan", "127.0.0.9")
    cluster.break_dns("db.lan", "servfail", times=times)
    subprocess.run(["./musl", "db.lan"], check=True)
END
    ends 1 '^2 failed, 2 warnings in' root --run "$@" --junit-xml=pytest.xml test_absorbed.py
    [ "$(grep -o '<failure message="[^"]*despite the fault' pytest.xml | wc -l)" = 2 ]
}

other_resolvers() {
    # A file that the machine replaces takes the mount with it: the run must not go on with the machine's resolver.
    (await test -e started && cp /etc/resolv.conf /etc/new && mv /etc/new /etc/resolv.conf) &
    ends 1 'was replaced during the run' root --run sh -c 'touch started; sleep 600'

    # As with systemd-resolved and nscd. Without `dns` in this line, no lookup would arrive.
    sed -i 's/^hosts:.*/hosts: files mdns4_minimal [NOTFOUND=return] resolve/' /etc/nsswitch.conf
    mkdir /run/resolve /run/nscd
    touch /run/nscd/socket
    mv /etc/resolv.conf /run/resolve/stub
    ln -s ../run/resolve/stub /etc/resolv.conf
    for way in root user; do
        (await test -e ready-$way && cp /run/resolve/stub /run/new && mv /run/new /run/resolve/stub && touch replaced-$way) &
        (
            export https_proxy=http://me:secret@127.0.0.1:1
            ends 0 'warning: .* unset https_proxy$' $way --run sh -euc '
                router-hosts host add db.lan 127.0.0.9 --wait
                touch ready-$0
                until [ -e replaced-$0 ]; do sleep 0.02; done
                getent hosts db.lan
                getent passwd tester
                [ ! -e /var/run/nscd/socket ]' $way
        )
        [ "$(grep -c secret log)" = 0 ]
    done
    [ -e /run/nscd/socket ]

    # A server has port 53 on all addresses, as dnsmasq has by default.
    node -e 'dgram.createSocket("udp4").bind(53, () => fs.writeFileSync("bound", ""))' &
    await test -e bound
    ends 0 'only a loopback of its own.*stop the server' root --run true
}

refused() {
    ends "$@" --dir lab --run true
    [ ! -e lab ]
}

refusals() {
    refused 2 'cannot be used with' root --dns 127.0.0.1:0
    ends 2 '--run' root
    refused 1 'cannot be reached from a network namespace' user --dns-upstream 192.0.2.1
    refused 1 'hint: in a container .* use --dns 127.0.0.1:53' container --junit report.xml
    grep '<error message="--system-dns cannot' report.xml
    (export SUDO_UID=4399 && refused 1 'unset SUDO_UID' root)

    # A C library that asks elsewhere.
    printf '#!/bin/sh\nexit 2\n' >bin/getent
    chmod 755 bin/getent
    refused 1 'lookups bypass the test cluster' root
    refused 1 'lookups bypass the test cluster' user
    rm bin/getent

    # The kernel forbids user namespaces to a process whose root is not that of its mount namespace.
    mkdir /run/root
    mount --make-rprivate /
    mount --rbind / /run/root
    refused 1 'with sudo: Ubuntu 24.04' confined

    rm /etc/resolv.conf
    refused 1 'needs a file /etc/resolv.conf' root
}

example() {
    $as_tester router-hosts dev --system-dns --require-faults --run sh system-dns.sh
}

# shellcheck source=tests/system/system_dns/judging.sh
. "$here/judging.sh"

set -x
"$1"
