# shellcheck shell=sh disable=SC2154 # inside.sh reads this
# The static program on a Debian system with modules for name lookups: nodes and clients find names in /etc/hosts and in DNS.

install -m 755 "$program" "$root/usr/bin/router-hosts"
# The certificate of each node has this name, too.
echo "10.9.0.1 router-hosts" >"$root/etc/hosts"
echo "nameserver 127.0.0.1" >"$root/etc/resolv.conf"
# It answers every name itself.
dnsmasq --keep-in-foreground --conf-file=/dev/null --pid-file= --log-facility="$work/dnsmasq.log" --no-resolv --no-hosts \
    --local=/#/ --host-record=attic.test,cellar.test,10.9.0.1 &
echo "hosts: dns" >"$root/etc/nsswitch.conf"
wait_for on getent hosts attic.test

# The modules work for the programs of the machine.
for module in mdns4_minimal myhostname resolve; do
    on ldd "/lib/x86_64-linux-gnu/libnss_$module.so.2" >"$work/libraries" || fail "there is no module $module"
    ! grep "not found" "$work/libraries" || fail "the module $module cannot be loaded"
done

on router-hosts cluster init --name attic --address attic.test:50051 >/dev/null
start

for sources in "files mdns4_minimal [NOTFOUND=return] dns" "files myhostname dns" "resolve [!UNAVAIL=return] files dns" \
    "mymachines mdns4_minimal resolve myhostname"; do
    echo "hosts: $sources" >"$root/etc/nsswitch.conf"
    on router-hosts --server attic.test:50051 cluster status >/dev/null || fail "status $? for a name in DNS with: $sources"
    on router-hosts --server router-hosts:50051 cluster status >"$work/printed" 2>&1 ||
        fail "status $? for a name in /etc/hosts with: $sources: $(cat "$work/printed")"
    for name in unknown.test unknown.local; do
        ! on router-hosts --server "$name:50051" --timeout 1s cluster status >"$work/printed" 2>&1 || fail "$name is found"
        grep -q "$name" "$work/printed" || fail "no error for $name with: $sources: $(cat "$work/printed")"
    done
done

# Two nodes find each other.
stop
start
token=$(on router-hosts cluster invite | sed -n 's/.*"token": *"\([^"]*\)".*/\1/p')
on router-hosts cluster join "$token" --dir /tmp/cellar --name cellar --address cellar.test:50052 --no-service >/dev/null
$machine router-hosts serve --config /tmp/cellar/node.toml >>"$root/tmp/log" 2>&1 &
on router-hosts host add --ip 10.9.0.7 --hostname nas.lan >/dev/null
serves /tmp/cellar/hosts nas.lan
stop
