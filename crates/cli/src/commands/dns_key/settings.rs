//! The settings with which other programs use a DNS key. `docs/reference/compatibility.md` says which of them tests run.
//!
//! ACME clients get a voter as their resolver, and must not look for the authoritative servers: the NS record of a zone is
//! `localhost.`, and dnsmasq does not forward the query for it.

use super::external_dns;
use super::virtual_ip::VirtualIp;
use crate::args::dns_key::Program;
use hosts::Hostname;
use hosts::trust::KeyName;
use reports::status::{NodeStatus, Role, Status};
use serde_json::json;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// The algorithm in all settings. A secret also works with HMAC-SHA512.
pub(super) const ALGORITHM: &str = "hmac-sha256";

/// The default of `dns.listen`.
const DEFAULT_SERVER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 5300);

/// Where the client of a key sends its updates.
pub(super) struct Servers {
    /// The DNS ports of the voters that serve the domain of the key: those on the LAN, if there are any.
    pub(super) addresses: Vec<SocketAddr>,
    /// The zones that overlap the domain, without final dots; the root is empty.
    pub(super) zones: BTreeSet<String>,
    /// The best virtual IP, even if it is not usable.
    pub(super) vip: Option<VirtualIp>,
    /// The keys to which external-dns may have to leave a zone. The status does not have them.
    pub(super) valid_keys: Vec<KeyName>,
    /// Why the settings may not work.
    pub(super) warning: Option<String>,
}

impl Servers {
    pub(super) fn of(status: &Status, key: &KeyName) -> Self {
        let (mut on_lan, mut local, mut zones) = (Vec::new(), Vec::new(), BTreeSet::new());
        let nodes = status.nodes.iter();
        for node in nodes.filter(|node| matches!(node.role, Role::Leader | Role::Voter)) {
            let served = node.dns.iter().flat_map(|port| &port.zones);
            let served = served.map(|zone| zone.trim_end_matches('.'));
            let served: Vec<_> = served.filter(|zone| is_for(key, zone)).collect();
            let address = address(node).filter(|_| !served.is_empty());
            match address {
                Some(address) if address.ip().is_loopback() => local.push(address),
                Some(address) => on_lan.push(address),
                None => {}
            }
            zones.extend(served.into_iter().map(str::to_owned));
        }
        let warning = match (on_lan.is_empty(), local.is_empty()) {
            (false, _) => None,
            (true, false) => Some(
                "warning: no voter listens for DNS on the LAN, so the key works only on the cluster's machines: run \
                 `router-hosts dns connect --apply --listen ADDRESS:5300` on them"
                    .to_owned(),
            ),
            (true, true) => Some(format!(
                "warning: no voter that answers serves a zone for this key: run \
                 `router-hosts dns connect --apply --zone ZONE --listen ADDRESS:5300` on each machine, then \
                 `router-hosts dns key show {key}`"
            )),
        };
        if zones.is_empty() {
            zones.insert(key.domain().to_owned());
        }
        Self {
            vip: on_lan
                .first()
                .and_then(|voter| VirtualIp::best(status, &zones, *voter)),
            valid_keys: Vec::new(),
            addresses: if on_lan.is_empty() { local } else { on_lan },
            zones,
            warning,
        }
    }

    /// The settings of `program` for the key `name`, whose secret is in base64.
    pub(super) fn settings(&self, program: Program, name: &KeyName, secret: &str) -> String {
        let server = self.best();
        let (ip, port) = (server.ip(), server.port());
        // Traefik contains lego. With the default TTL, a cache would answer a second challenge with the first one.
        let lego = format!(
            "RFC2136_NAMESERVER={server}\nRFC2136_TSIG_KEY={name}.\nRFC2136_TSIG_ALGORITHM={ALGORITHM}.\n\
             RFC2136_TSIG_SECRET={secret}\nRFC2136_TTL=5\n"
        );
        match program {
            Program::Nsupdate => format!(
                "# For nsupdate -k FILE. Begin its input with: server {ip} {port}\n\
                 key \"{name}\" {{\n  algorithm {ALGORITHM};\n  secret \"{secret}\";\n}};\n"
            ),
            Program::ExternalDns => external_dns::flags(self, name, secret),
            // Over UDP, the provider repeats a late update without its signature.
            Program::Terraform => format!(
                "provider \"dns\" {{\n  update {{\n    \
                 server        = \"{ip}\"\n    \
                 port          = {port}\n    \
                 transport     = \"tcp\"\n    \
                 timeout       = \"10s\"\n    \
                 key_name      = \"{name}.\"\n    \
                 key_algorithm = \"{ALGORITHM}\"\n    \
                 key_secret    = \"{secret}\"\n  }}\n}}\n"
            ),
            Program::Ansible => format!(
                "# Arguments of the module community.general.nsupdate.\n\
                 server: \"{ip}\"\nport: {port}\nkey_name: \"{name}\"\nkey_algorithm: {ALGORITHM}\nkey_secret: \"{secret}\"\n"
            ),
            Program::Certbot => format!(
                "dns_rfc2136_server = {ip}\ndns_rfc2136_port = {port}\ndns_rfc2136_name = {name}.\n\
                 dns_rfc2136_secret = {secret}\ndns_rfc2136_algorithm = HMAC-SHA256\ndns_rfc2136_sign_query = true\n"
            ),
            Program::Lego => format!(
                "# Environment variables of lego. Version 4 needs these options instead of the LEGO_ variables:\n\
                 #   --dns=rfc2136 --dns.resolvers={server} --dns.disable-cp\n\
                 {lego}LEGO_DNS=dnsupdate\nLEGO_DNS_RESOLVERS={server}\nLEGO_DNS_PROPAGATION_DISABLE_ANS=true\n"
            ),
            Program::Traefik => format!(
                "# Environment variables of Traefik. A certificate resolver `lan` also needs these options:\n\
                 #   --certificatesresolvers.lan.acme.dnschallenge.provider=rfc2136\n\
                 #   --certificatesresolvers.lan.acme.dnschallenge.resolvers={server}\n\
                 #   --certificatesresolvers.lan.acme.dnschallenge.propagation.disableanschecks=true\n{lego}"
            ),
            Program::Caddy => format!(
                "# For a site in the Caddyfile. Caddy needs the module github.com/caddy-dns/rfc2136.\n\
                 tls {{\n\tdns rfc2136 {{\n\
                 \t\tserver \"{server}\"\n\t\tkey_name \"{name}\"\n\t\tkey_alg \"{ALGORITHM}\"\n\t\tkey \"{secret}\"\n\
                 \t}}\n\tresolvers {server}\n}}\n"
            ),
            Program::CertManager => format!(
                "# The controller needs: --dns01-recursive-nameservers-only --dns01-recursive-nameservers={server}\n\
                 apiVersion: v1\nkind: Secret\nmetadata: {{ name: router-hosts-tsig, namespace: cert-manager }}\n\
                 stringData: {{ secret: \"{secret}\" }}\n---\n\
                 apiVersion: cert-manager.io/v1\nkind: ClusterIssuer\nmetadata: {{ name: router-hosts }}\n\
                 spec:\n  acme:\n    privateKeySecretRef: {{ name: router-hosts-account }}\n    \
                 solvers:\n      - dns01:\n          rfc2136:\n            \
                 nameserver: \"{server}\"\n            \
                 tsigKeyName: \"{name}\"\n            \
                 tsigAlgorithm: HMACSHA256\n            \
                 tsigSecretSecretRef: {{ name: router-hosts-tsig, key: secret }}\n    \
                 # Add the URL of the ACME server here, as `server`.\n"
            ),
            Program::Kea => self.kea(name, "secret", secret),
            Program::Kea3 => self.kea(name, "secret-file", &kea_secret_file(name)),
            Program::Dnscontrol => {
                let key = format!("{ALGORITHM}:{name}:{secret}");
                let credentials = json!({ "none": { "TYPE": "NONE" }, "router-hosts": {
                    "TYPE": "AXFRDDNS", "master": server, "update-mode": "tcp", "update-key": key, "transfer-key": key,
                }});
                format!("{credentials:#}\n")
            }
            Program::Secret => format!("{secret}\n"),
            Program::Octodns => format!(
                "providers:\n  router-hosts:\n    \
                 class: octodns_bind.Rfc2136Provider\n    \
                 host: \"{ip}\"\n    \
                 port: {port}\n    \
                 key_name: \"{name}.\"\n    \
                 key_algorithm: {ALGORITHM}\n    \
                 key_secret: \"{secret}\"\n"
            ),
        }
    }

    /// The server for a program that takes only one.
    pub(super) fn best(&self) -> SocketAddr {
        self.usable_vip()
            .map_or_else(|| self.first(), |vip| vip.address)
    }

    /// The virtual IP, if it accepts updates. Several voters are better than one that has it alone.
    pub(super) fn usable_vip(&self) -> Option<&VirtualIp> {
        let vip = self.vip.as_ref();
        vip.filter(|vip| vip.accepts_updates() && (vip.machines > 1 || self.addresses.len() == 1))
    }

    fn first(&self) -> SocketAddr {
        self.addresses.first().copied().unwrap_or(DEFAULT_SERVER)
    }

    /// The first server, and the others.
    pub(super) fn all(&self) -> impl Iterator<Item = SocketAddr> {
        std::iter::once(self.first()).chain(self.addresses.iter().skip(1).copied())
    }

    fn kea(&self, name: &KeyName, secret_field: &str, secret: &str) -> String {
        let servers = self.all();
        let servers = servers.map(|one| json!({ "ip-address": one.ip(), "port": one.port() }));
        let servers: Vec<_> = servers.collect();
        let domains = |reverse: bool| {
            let zones = self.zones.iter();
            let zones = zones.filter(|zone| !zone.is_empty() && is_reverse(zone) == reverse);
            let domains = zones.map(|zone| {
                json!({ "name": format!("{zone}."), "key-name": name.as_str(), "dns-servers": servers })
            });
            json!({ "ddns-domains": domains.collect::<Vec<_>>() })
        };
        let settings = json!({ "DhcpDdns": {
            // In milliseconds. The default of 100 ends before an election does.
            "dns-server-timeout": 5000,
            "tsig-keys": [{ "name": name.as_str(), "algorithm": "HMAC-SHA256", secret_field: secret }],
            "forward-ddns": domains(false),
            "reverse-ddns": domains(true),
        }});
        format!("{settings:#}\n")
    }
}

/// What else the user has to know, if the settings cannot have a comment.
pub(super) fn next_step(program: Program, name: &KeyName) -> Option<String> {
    let show = format!("router-hosts dns key show {name} --for");
    match program {
        Program::Kea => Some(format!("for Kea 3.1 and later, run `{show} kea3` instead")),
        Program::Kea3 => Some(format!(
            "save the output of `{show} secret` as {}, which only Kea may read",
            kea_secret_file(name)
        )),
        _ => None,
    }
}

fn kea_secret_file(name: &KeyName) -> String {
    format!("/etc/kea/{name}.secret")
}

/// Whether the zone has the reverse names of addresses.
pub(super) fn is_reverse(zone: &str) -> bool {
    zone.ends_with("in-addr.arpa") || zone.ends_with("ip6.arpa")
}

/// Whether a zone that a node has reported is a name, and overlaps the domain of the key.
fn is_for(key: &KeyName, zone: &str) -> bool {
    (zone.is_empty() || Hostname::is_stored(zone)) && key.overlaps(zone)
}

/// An open DNS port of the node; one on loopback only if it has no other.
fn address(node: &NodeStatus) -> Option<SocketAddr> {
    let own = node.address.parse::<SocketAddr>().ok();
    let open = node.dns.iter().flat_map(|port| &port.listening);
    let open = open.filter_map(|text| text.parse::<SocketAddr>().ok());
    let open = open.map(|mut address| {
        if address.ip().is_unspecified() {
            address.set_ip(own.map_or(DEFAULT_SERVER.ip(), |own| own.ip()));
        }
        address
    });
    open.min_by_key(|address| address.ip().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;
    use reports::status::DnsPort;

    fn node(role: Role, zone: &str, listening: &[&str]) -> NodeStatus {
        NodeStatus {
            role,
            address: "10.0.0.9:50051".to_owned(),
            dns: Some(DnsPort {
                zones: vec![zone.to_owned()],
                listening: listening.iter().map(ToString::to_string).collect(),
                ..DnsPort::default()
            }),
            ..NodeStatus::default()
        }
    }

    fn servers(nodes: Vec<NodeStatus>) -> (Vec<String>, String) {
        let status = Status {
            nodes,
            ..Status::default()
        };
        let servers = Servers::of(&status, &"k8s.apps.lan".parse().unwrap());
        let addresses = servers.addresses.iter().map(ToString::to_string);
        (addresses.collect(), servers.warning.unwrap_or_default())
    }

    /// The settings for a cluster with this many voters, at 10.0.0.1 and the following addresses.
    fn settings(program: Program, voters: u8) -> String {
        let voter = |last| node(Role::Voter, "lan", &[&format!("10.0.0.{last}:5300")]);
        let status = Status {
            nodes: (1..=voters).map(voter).collect(),
            ..Status::default()
        };
        let name = "key.lan".parse().unwrap();
        Servers::of(&status, &name).settings(program, &name, "c2VjcmV0")
    }

    #[test]
    fn only_earlier_versions_of_kea_get_the_secret_in_their_configuration() {
        for (program, field, value) in [
            (Program::Kea, "secret", "c2VjcmV0"),
            (Program::Kea3, "secret-file", "/etc/kea/key.lan.secret"),
        ] {
            let all: serde_json::Value = settings(program, 1).parse().unwrap();
            let key = json!({ "name": "key.lan", "algorithm": "HMAC-SHA256", field: value });
            assert_eq!(all["DhcpDdns"]["tsig-keys"], json!([key]));
        }
        let step = next_step(Program::Kea3, &"key.lan".parse().unwrap()).unwrap();
        assert!(step.contains("key.lan --for secret` as /etc/kea/key.lan.secret"));
        assert_eq!(settings(Program::Secret, 1), "c2VjcmV0\n");
    }

    #[test]
    fn clients_get_the_port_of_a_voter_and_acme_clients_use_it_as_their_resolver() {
        for (program, words) in [
            (Program::Dnscontrol, "\"master\": \"10.0.0.1:5300\""),
            (Program::Dnscontrol, "\"hmac-sha256:key.lan:c2VjcmV0\""),
            (Program::Lego, "\nLEGO_DNS_RESOLVERS=10.0.0.1:5300\n"),
            (Program::Traefik, ".resolvers=10.0.0.1:5300\n"),
            (Program::Traefik, ".disableanschecks=true\nRFC2136_"),
            (Program::Caddy, "\tresolvers 10.0.0.1:5300\n"),
            (Program::CertManager, "-nameservers=10.0.0.1:5300\n"),
            (Program::CertManager, " tsigAlgorithm: HMACSHA256\n"),
        ] {
            let text = settings(program, 3);
            assert!(text.contains(words), "{words} in {text}");
        }
    }

    #[test]
    fn the_servers_are_the_voters_that_serve_the_domain_on_the_lan() {
        let local = node(Role::Voter, "lan", &["127.0.0.1:5300"]);
        let learner = node(Role::Learner, "lan", &["10.0.0.2:5300"]);
        let (addresses, warning) = servers(vec![
            local.clone(),
            learner.clone(),
            node(Role::Voter, "home", &["10.0.0.3:5300"]),
            node(Role::Leader, "lan", &["127.0.0.1:5300", "10.0.0.4:5300"]),
            node(Role::Voter, "apps.lan", &["0.0.0.0:53"]),
        ]);
        assert_eq!(addresses, ["10.0.0.4:5300", "10.0.0.9:53"]);
        assert_eq!(warning, "");

        let (addresses, warning) = servers(vec![local, learner.clone()]);
        assert_eq!(addresses, ["127.0.0.1:5300"]);
        assert!(warning.contains("no voter listens"), "{warning}");
        assert!(servers(vec![learner]).1.contains("--zone"));
    }
}
