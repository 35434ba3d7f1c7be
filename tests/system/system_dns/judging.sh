# The cases for `dev --test`. cases.sh reads this file.
# shellcheck shell=sh disable=SC2016,SC2154 # inner shells expand these; cases.sh sets the variables

service=db.lan:18000=127.0.0.1:8000
only_dead_address=start,move,servfail,nxdomain

# backend ADDRESS PORT: an HTTP server that keeps its connections. Sets `backend` to its process.
backend() {
    python3 -m http.server --protocol HTTP/1.1 --bind "$1" --directory "$here" "$2" >/dev/null 2>&1 &
    backend=$!
    await sh -c 'ss -Htln "sport = $0" | grep -q .' "$2"
}

# judge NAME STATUS VERDICTS WAY ARGUMENTS: starts a run in the background, which writes NAME.json, NAME.log and NAME.xml.
# VERDICTS has the first letter of each scenario's verdict.
judge() {
    (
        set +x
        name=$1 expected="$2 $3" status=0
        case $4 in
            root) prefix= ;;
            user) prefix=$as_tester ;;
            sudo) prefix="$as_tester sudo env PATH=$PATH TMPDIR=$TMPDIR" ;;
            container) prefix=$as_container ;;
        esac
        shift 4
        $prefix router-hosts dev --junit "$name.xml" "$@" >"$name.json" 2>"$name.log" || status=$?
        found="$status $(jq -j '.scenarios[].verdict[:1]' "$name.json")"
        [ "$found" = "$expected" ] || { echo "$name: expected $expected, found $found" && cat "$name.log" && false; }
    ) &
    runs="${runs-} $!"
}

# Waits for the runs of `judge`, and fails if one has had another result.
judged() {
    wrong=0
    for run in $runs; do wait "$run" || wrong=$((wrong + 1)); done
    runs=
    [ $wrong = 0 ]
}

# bugs BUG:VERDICTS...
bugs() {
    for bug; do
        judge "${bug%:*}" 1 "${bug#*:}" user --test $service --within 10s --run python3 app.py --bug "${bug%:*}"
    done
}

sound_program_and_usual_bugs() {
    cp "$examples/dns-test/app.py" .
    backend 127.0.0.1 8000
    judge sound 0 pppppp user --test $service --run python3 app.py
    bugs retry-only-at-start:ppppff resolve-once:pppfuu first-address:ppfppp
    judged
    [ "$(grep -c 'failures="0" errors="0"' sound.xml)" = 6 ]
    [ "$(grep -v -e '^passed ' -e '^         ' sound.log)" = "$(jq -r .scope sound.json)" ]
    grep 'not shown: that it logs in' sound.log
    grep 'likely bug: it gives up if a lookup fails while it runs' retry-only-at-start.log
    grep '<failure message="ended with status 1 during the fault">.*cannot resolve db.lan' retry-only-at-start.xml
    [ "$(grep -c '<error ' resolve-once.xml)" = 2 ]
    [ -z "$(ls -A tmp)" ]
}

other_bugs() {
    cp "$examples/dns-test/app.py" .
    backend 127.0.0.1 8000
    bugs no-retry:pfppff nxdomain-is-fatal:pppppf no-pause:pfppff hang:pfppff keep-address:pppfpp dead-thread:pfppff
    judged
    grep '0 of 1 lasting connection in 10 s after the heal' dead-thread.log
    grep 'likely bug: it repeats a failed lookup without a pause' no-pause.log
    grep 'likely bug: it stops trying' hang.log
    grep 'likely bug: .* keeps the old address' keep-address.log
}

other_languages() {
    PATH=$PWD/bin:$path_of_caller:$PATH
    # Without cgo, Go uses its own resolver.
    GOCACHE=$(realpath -m "$examples/../target/go") CGO_ENABLED=0 go build -o app "$examples/dns-test/app.go"
    musl-gcc -static -o musl "$here/lookup.c"
    backend 127.0.0.1 8000
    judge go 0 pppppp root --test $service --run ./app
    judge node 0 pppppp root --test $service --run node "$examples/dns-test/app.mjs"
    judge java 0 pppppp root --test $service --run java "$examples/dns-test/App.java"
    judge musl 1 pfpsss root --test $service --ends --run sh -c './musl db.lan && curl -sI db.lan:18000'
    judged
}

# nginx_with NAME STATUS VERDICTS SETTINGS: judges a proxy that connects on demand, and that leaves the name to SETTINGS.
nginx_with() {
    cat >"$1.sh" <<END
mkdir -p $1
cat >$1/nginx.conf <<CONF
daemon off; pid pid; events {}
http {
    client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
    access_log off;
    server { listen 127.0.0.1:9090; location / { $4 } }
}
CONF
exec nginx -p $1 -c nginx.conf -e stderr
END
    judge "$1" "$2" "$3" user --test $service --within 15s --request 'curl -fsS localhost:9090' --run sh "$1.sh"
}

nginx_as_a_proxy() {
    backend 127.0.0.1 8000
    nginx_with fixed 1 pfpfuu 'proxy_pass http://db.lan:18000;'
    nginx_with resolver 0 pppppp \
        'resolver ${ROUTER_HOSTS_DNS} valid=1s; set \$name db.lan; proxy_pass http://\$name:18000;'
    judged
}

ways_to_the_backend() {
    backend ::1 8000
    echo '::1 service' >>/etc/hosts
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=db.lan -keyout key.pem -out cert.pem
    openssl s_server -quiet -www -accept 127.0.0.1:8443 -key key.pem -cert cert.pem &
    await curl -sko /dev/null https://127.0.0.1:8443
    set -- --ends --skip start --run curl -fsS
    judge ipv6 0 pspsss user --test 'db.lan:80=[::1]:8000' "$@" db.lan
    judge name 0 pspsss sudo --test db.lan:18000=service:8000 "$@" db.lan:18000
    judge tls 0 pspsss user --test db.lan:443=127.0.0.1:8443 "$@" --cacert cert.pem https://db.lan
    judged
    [ "$(grep -c '<skipped ' tls.xml)" = 4 ]
}

# untested TEXT ARGUMENTS: the run ends with 2, prints this text, and has no test that has passed in its report.
untested() {
    text=$1 status=0
    shift
    router-hosts dev -f table --junit report.xml "$@" >log 2>&1 || status=$?
    cat log
    [ $status = 2 ]
    grep -q -- "$text" log
    [ "$(grep -c '<error ' report.xml)" = 6 ]
}

nothing_to_test() {
    untested 'cannot connect to the backend 127.0.0.1:8000' --test $service --run true
    backend 0.0.0.0 8000
    untested 'hint: .* --test db.lan:18000=127.0.0.1:8000' --test db.lan:8000=127.0.0.1:8000 --run true
    untested 'cannot run `./none`' --test $service --run ./none
    untested 'no query for db.lan has arrived' --test $service --within 1s --run sleep 600
    untested 'add --ends' --test $service --run curl -sI db.lan:18000
    untested 'the last --request ended with status 7: curl' --test $service --within 2s --request 'curl -sS localhost:1' --run sleep 600
    untested 'leaves no scenario' --test $service --ends --skip start,dead-address --run true

    # What the program prints reaches neither the terminal nor the XML as it is.
    untested '| .u{1b}\[2J<b>&]]>' --test $service --run sh -c 'printf "\033[2J<b>&]]>\0\377\n"; exit 3'
    python3 -c 'from xml.etree import ElementTree; assert "<b>&]]>" in ElementTree.parse("report.xml").find(".//error").get("message")'

    untested 'no longer accepts connections' --test $service --run sh -c \
        "kill $backend; while ss -Htln 'sport = 8000' | grep -q .; do sleep 0.02; done; while :; do curl -sI db.lan:18000; sleep 0.1; done"
    [ -z "$(ls -A tmp)" ]
}

# Each start leaves a daemon, which holds a lock. The next start would fail if the daemon were still there.
children_end() {
    backend 127.0.0.1 8000
    cat >app.sh <<'END'
exec 3>lock
flock -n 3 || exit 9
env -i setsid sleep 600 &
echo >>starts
while :; do curl -sI db.lan:18000; sleep 0.2; done
END
    echo 'nameserver 127.0.0.1' >/etc/resolv.conf
    $as_container router-hosts dev --dns 127.0.0.1:53 --test $service --junit report.xml --run sh app.sh >report.json &
    await sh -c '[ "$(wc -l <starts)" = 2 ]'
    kill -INT $!
    status=0
    wait $! || status=$?
    [ $status = 130 ]
    [ "$(jq -j '.scenarios[].verdict[:1]' report.json)" = puuuuu ]
    [ "$(grep -c '<error message="the run was interrupted' report.xml)" = 5 ]
    kill "$backend"
    await is_alone
}

jobs_of_the_manual() {
    backend 127.0.0.1 6379
    echo '127.0.0.1 redis' >>/etc/hosts
    printf '#!/bin/sh\nwhile :; do curl -sI db.lan:16379; sleep 0.2; done\n' >app
    chmod 755 app
    sed -i "s/ --run / --skip $only_dead_address&/" github.sh gitlab.sh
    before=$(state_of_machine)
    for job in "$as_tester bash -e github.sh" "$as_container sh -e gitlab.sh"; do
        $job
        [ "$(grep -c 'failures="0" errors="0" skipped="0"' report.xml)" = 2 ]
        [ "$(state_of_machine)" = "$before" ]
    done
}
