#!/bin/sh
# Starts Knot at 127.0.0.2 as the Internet: a signed root, and the signed zones example.com and example.net, which take
# unsigned updates. /run/public/anchor has the DS record of the root.
mkdir /run/public
cd /run/public || exit
apex='@ 60 SOA ns.other.com. hostmaster.other.com. 1 60 10 600 0
@ 60 NS ns.other.com.'
servers() {
    for name; do
        printf '%s\n' "$name A 198.18.0.7" "$name AAAA 2001:2::7" "$name HTTPS 1 . alpn=h2" "$name TXT public"
    done
}
{
    printf '%s\n' "$apex" '@ MX 10 mail.other.com.' 'nas CNAME www' 'tv.home CNAME www'
    printf '%s\n' '_acme-challenge.home TXT token' '_acme-challenge.photos.home TXT token'
    seq -f 'long.home TXT %0200.0f' 10
    servers @ www git shop blog photos.home
} >example.com.zone
{
    printf '%s\n' "$apex" '@ MX 10 mail.other.com.' '_dmarc TXT dmarc'
    servers @ www
} >example.net.zone
printf '%s\n' "$apex" 'ns.other.com A 127.0.0.2' 'pages.other.com A 198.18.0.9' \
    'example.com NS ns.other.com.' 'example.net NS ns.other.com.' >root.zone
cat >knot.conf <<'KNOT'
server:
  rundir: /run/public
  listen: 127.0.0.2@53
  udp-workers: 1
  tcp-workers: 1
  background-workers: 1
database:
  storage: /run/public
acl:
  - id: updates
    address: 127.0.0.0/8
    action: update
policy:
  - id: manual
    manual: on
    single-type-signing: on
template:
  - id: default
    storage: /run/public
    zonefile-sync: -1
    acl: updates
    dnssec-signing: on
    dnssec-policy: manual
zone:
  - domain: .
    file: root.zone
  - domain: example.com
  - domain: example.net
KNOT
for zone in . example.com example.net; do
    keymgr -c knot.conf $zone generate algorithm=13 ksk=yes zsk=yes
done
for zone in example.com example.net; do
    keymgr -c knot.conf $zone ds | grep ' 13 2 ' >>root.zone
done
keymgr -c knot.conf . ds | grep ' 13 2 ' >anchor
knotd -c knot.conf >log 2>&1 </dev/null &
