//! lego gets a certificate from pebble with the printed settings, on a machine whose resolver is dnsmasq.

use crate::support::namespaces::Machine;

const SETUP: &str = "ip address add 192.168.1.11/24 dev lo
echo nameserver 127.0.0.1 >/etc/resolv.conf
printf 'no-resolv\\nlocal=/lan/\\n' >/etc/dnsmasq.conf
systemctl restart dnsmasq
router-hosts cluster init --name attic --address 192.168.1.11:50051
router-hosts dns connect --apply --entries leave --zone lan --listen 192.168.1.11:5300
router-hosts record add '*.apps.lan' A 10.0.0.9 --wait
cd /tmp
router-hosts dns key create lego --domain lan --for lego >lego.env";

/// The options for lego 4 are in a comment of the settings.
const ORDER: &str = "cd /tmp; set -a; . ./lego.env
LEGO_CA_CERTIFICATES=pebble.pem lego $(sed -n 's/^#  *--/--/p' lego.env) \
    --server https://127.0.0.1:14000/dir --accept-tos --email admin@example.com --domains wiki.apps.lan run
openssl x509 -in .lego/certificates/wiki.apps.lan.crt -noout -ext subjectAltName";

#[test]
fn lego_gets_a_certificate_for_a_name_below_a_wildcard() {
    let machine = Machine::boot();
    machine.needs(&["lego", "pebble", "openssl", "curl"]);
    machine.run(SETUP);
    let pebble = include_str!("pebble.sh");
    machine.run(&format!(
        "cd /tmp; set -- 127.0.0.1:53; ({pebble}) >>/var/lib/log 2>&1 &"
    ));
    machine.until("curl -fsS --cacert /tmp/pebble.pem https://127.0.0.1:14000/dir");

    super::assert_has(&machine.run(ORDER), "DNS:wiki.apps.lan");
    let log = machine.run("router-hosts log");
    super::assert_has(&log, "_acme-challenge.wiki.apps.lan");
    let records = machine.run("router-hosts record list");
    assert!(!records.contains("_acme-challenge"), "{records}");
}
