//! Makes the row of a router from a request, its earlier row, and the state of the cluster.

use crate::api::cluster::invalid;
use crate::api::grpc_status::{self, invalid_field};
use dns::Zone;
use dns::local_domain::{domain_of, is_private};
use hosts::error_chain::chain;
use hosts::failover::Site;
use hosts::trust::{Router, RouterKey, RouterKind, RouterLogin};
use hosts::{Address, Hostname, Projection, shorten};
use node_config::config::{AllowedNetworks, DNS_ZONES_MAX};
use proto::Reason;
use proto::cluster::{AddRouterRequest, NodeStatus, StatusResponse};
use proto::convert::{is_router_user, router_address, router_address_to_wire};
use std::collections::BTreeSet;
use std::net::SocketAddr;
use tonic::{Code, Status};

const NAME_CHARS_MAX: usize = 64;

/// The row, with a key of zeros, and the domains with names that the router does not get. Reads all names.
pub(super) fn from_request(
    request: AddRouterRequest,
    hosts: &Projection,
    status: &StatusResponse,
    allowed: &AllowedNetworks,
) -> Result<(Router, Vec<String>), Status> {
    let AddRouterRequest {
        address,
        kind,
        name,
        site,
        ssh_port,
        user,
        host_key,
        domains,
        only_create,
    } = request;
    let address = checked_address(&address, &status.nodes, allowed)?;
    let kind = RouterKind::parse(&kind).ok_or_else(|| {
        let kinds = RouterKind::ALL.map(|it| it.to_string()).join(", ");
        invalid_field(
            "kind",
            format!(
                "`{}` is no kind of router: write one of {kinds}",
                shorten(&kind)
            ),
        )
    })?;
    let (site, old) = place(address, site, hosts, status)?;
    // Only an installation finds out that an access point has become a resolver.
    let stays_access_point = old.is_some_and(Router::is_access_point) && host_key.is_empty();
    let kind = match kind {
        RouterKind::OpenWrt if stays_access_point => RouterKind::AccessPoint,
        kind => kind,
    };
    if let Some(old) = old.filter(|old| !may_become(old, kind)) {
        let message = format!(
            "the router {0} is of the kind {1}: run `router-hosts router remove {0} --drop-names` first",
            old.name, old.kind
        );
        return Err(grpc_status::refused(
            Code::AlreadyExists,
            Reason::RouterExists,
            message,
        ));
    }
    let name = match (name.as_str(), old) {
        ("", Some(old)) => old.name.clone(),
        ("", None) => router_address_to_wire(address).replace(['[', ']'], ""),
        (typed, _) => checked_name(typed)?,
    };
    let mut router = Router {
        name,
        address,
        kind,
        site,
        domains: Vec::new(),
        login: None,
    };
    if kind.has_receiver() {
        if !domains.is_empty() {
            let gets = if kind.is_copy() {
                "all hosts"
            } else {
                "only the names of devices"
            };
            return Err(invalid_field(
                "domains",
                format!("a router of the kind {kind} gets {gets}: name no domain"),
            ));
        }
        router.login = Some(login(
            ssh_port,
            user,
            &host_key,
            old.and_then(|it| it.login.as_ref()),
        )?);
        return Ok((router, Vec::new()));
    }
    if ssh_port != 0 || !user.is_empty() || !host_key.is_empty() {
        return Err(invalid(&format!(
            "no node logs in to a router of the kind {kind}: name no user, SSH port or host key"
        )));
    }
    let site = Site::text_of(router.site.as_ref());
    let zones = used_zones(hosts, status.nodes.iter().filter(|it| it.site == site));
    let mut used = used_domains(hosts, &zones);
    router.domains = match old {
        _ if !domains.is_empty() => checked_domains(&domains)?,
        Some(old) => old.domains.clone(),
        None => outermost(
            used.iter()
                .filter(|it| is_private(it) || zones.contains(*it)),
        ),
    };
    if only_create && old.is_some_and(|old| old.kind != kind || old.domains != router.domains) {
        let message = format!(
            "the router {} exists with another kind or other domains: remove it first",
            router.name
        );
        return Err(grpc_status::refused(
            Code::AlreadyExists,
            Reason::RouterExists,
            message,
        ));
    }
    if router.domains.is_empty() {
        return Err(invalid_field(
            "domains",
            "the cluster has no name in a private domain: add a host such as nas.lan, or name the domain of your hosts",
        ));
    }
    used.retain(|it| !router.domains.iter().any(|domain| is_within(it, domain)));
    Ok((router, outermost(used.iter())))
}

/// A router with a copy must be removed first, because it would keep that copy.
fn may_become(old: &Router, kind: RouterKind) -> bool {
    match (old.kind, kind) {
        (RouterKind::AccessPoint, RouterKind::OpenWrt) => true,
        (RouterKind::OpenWrt, RouterKind::AccessPoint) => {
            old.login.iter().all(|login| login.host_key.is_empty())
        }
        (earlier, _) => earlier == kind || !(earlier.has_receiver() || kind.has_receiver()),
    }
}

fn checked_address(
    text: &str,
    nodes: &[NodeStatus],
    allowed: &AllowedNetworks,
) -> Result<SocketAddr, Status> {
    let address = router_address(text).ok_or_else(|| {
        invalid_field(
            "address",
            format!(
                "`{}` is not the IP address of a router, such as 192.168.1.1",
                shorten(text)
            ),
        )
    })?;
    let ip = address.ip();
    if !allowed.contains(Address::new(ip)) {
        return Err(invalid_field(
            "address",
            format!(
                "{ip} is outside the networks that nodes may ask, by default the private ones: use the router's address in \
             the LAN, or add its network to `[checks] allow`"
            ),
        ));
    }
    let is_it = |text: &String| router_address(text).is_some_and(|it| it.ip() == ip);
    let has_it = |node: &&NodeStatus| {
        let vips = node
            .vips
            .iter()
            .flat_map(|it| it.own_addresses.iter().chain([&it.address, &it.ipv6]));
        let ports = node.dns.iter().flat_map(|it| &it.listening);
        vips.chain(ports).chain([&node.address]).any(is_it)
    };
    // The nodes and routers of a test share the loopback addresses.
    match nodes.iter().find(has_it).filter(|_| !ip.is_loopback()) {
        None => Ok(address),
        Some(node) => Err(invalid_field(
            "address",
            format!(
                "{ip} is an address of the node {}: run `router-hosts dns connect --apply` there instead",
                node.name
            ),
        )),
    }
}

/// The site, and the earlier row. Two sites may use one address for different routers.
fn place<'a>(
    address: SocketAddr,
    typed: Option<String>,
    hosts: &'a Projection,
    status: &StatusResponse,
) -> Result<(Option<Site>, Option<&'a Router>), Status> {
    let own = status.nodes.iter().find(|it| it.id == status.answered_by);
    let text = typed
        .as_deref()
        .or(own.map(|it| &*it.site))
        .unwrap_or_default();
    let site = Site::parse_optional(text).map_err(|error| invalid_field("site", chain(&error)))?;
    let mut same = hosts.routers_and_access_points();
    same.retain(|it| it.address == address);
    let at = |site: &Option<Site>| same.iter().find(|it| it.site == *site).map(|it| &***it);
    match (at(&site), at(&None), same.first()) {
        (None, Some(old), _) if typed.is_none() => Ok((None, Some(old))),
        (None, None, Some(other)) if typed.is_none() => Err(invalid_field(
            "site",
            format!(
                "the router {} has this address in the site {}: name the site that you mean",
                other.name,
                Site::text_of(other.site.as_ref())
            ),
        )),
        (old, ..) => Ok((site, old)),
    }
}

fn checked_name(text: &str) -> Result<String, Status> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte);
    let begins_well = text.starts_with(|c: char| c.is_ascii_alphanumeric());
    match text.len() <= NAME_CHARS_MAX && begins_well && text.bytes().all(is_plain) {
        true => Ok(text.to_ascii_lowercase()),
        false => Err(invalid_field(
            "name",
            "the name of a router has 1 to 64 letters, digits, dots, colons, hyphens or underscores, and begins with a \
             letter or digit",
        )),
    }
}

fn login(
    port: u32,
    user: String,
    host_key: &str,
    old: Option<&RouterLogin>,
) -> Result<RouterLogin, Status> {
    let port = match u16::try_from(port) {
        Ok(0) => old.map_or(22, |it| it.port),
        Ok(port) => port,
        Err(_) => {
            return Err(invalid_field(
                "ssh_port",
                "the SSH port must be from 1 to 65535",
            ));
        }
    };
    let user = match user.as_str() {
        "" => old.map_or("root", |it| &it.user).to_owned(),
        typed if is_router_user(typed) => user,
        _ => {
            return Err(invalid_field(
                "user",
                "the user has 1 to 32 letters, digits, dots, hyphens or underscores",
            ));
        }
    };
    Ok(RouterLogin {
        port,
        user,
        host_key: match host_key {
            "" => String::new(),
            typed => checked_host_key(typed)?,
        },
        key: RouterKey([0; 64]),
        former_keys: Vec::new(),
    })
}

/// The type and the key of a line of a `.pub` file. They become a line of `known_hosts`.
fn checked_host_key(text: &str) -> Result<String, Status> {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+/".contains(&byte);
    let mut words = text.split_ascii_whitespace();
    match (words.next(), words.next()) {
        (Some(kind @ "ssh-ed25519"), Some(key))
            if key.len() == 68 && key.bytes().all(is_base64) =>
        {
            Ok(format!("{kind} {key}"))
        }
        _ => Err(invalid_field(
            "host_key",
            "the host key is not `ssh-ed25519` and 68 characters of Base64",
        )),
    }
}

fn checked_domains(texts: &[String]) -> Result<Vec<String>, Status> {
    if texts.len() > DNS_ZONES_MAX {
        return Err(invalid_field(
            "domains",
            format!("a router has at most {DNS_ZONES_MAX} domains"),
        ));
    }
    let parse = |text: &String| Hostname::parse(text).map(|it| it.as_str().to_owned());
    let domains: Result<BTreeSet<_>, _> = texts.iter().map(parse).collect();
    Ok(Vec::from_iter(domains.map_err(|error| {
        invalid_field("domains", chain(&error))
    })?))
}

/// The zones of `nodes` that have a name.
fn used_zones<'a>(
    hosts: &Projection,
    nodes: impl Iterator<Item = &'a NodeStatus>,
) -> BTreeSet<String> {
    let zones = nodes.flat_map(|it| &it.dns).flat_map(|it| &it.zones);
    let zones = zones.filter_map(|it| it.parse::<Zone>().ok());
    let zones = zones.filter(|it| !it.is_root() && hosts.zone_rows(it.as_str()).next().is_some());
    zones.map(|it| it.as_str().to_owned()).collect()
}

/// `zones`, and the domains of all names; short ones first.
fn used_domains(hosts: &Projection, zones: &BTreeSet<String>) -> Vec<String> {
    let mut found = zones.clone();
    let domains = hosts
        .zone_rows("")
        .filter_map(|(name, row)| match row.data.is_wildcard() {
            true => Some(name.clone()),
            false => domain_of(name),
        });
    found.extend(domains.map(|it| it.as_str().to_owned()));
    let mut found = Vec::from_iter(found);
    hosts::sort::by_key(&mut found, String::len);
    found
}

/// The domains that are below no earlier one, and at most as many as a router can have.
fn outermost<'a>(found: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut domains: Vec<String> = Vec::new();
    for domain in found {
        if domains.len() < DNS_ZONES_MAX && !domains.iter().any(|it| is_within(domain, it)) {
            domains.push(domain.clone());
        }
    }
    domains
}

pub(super) fn is_within(name: &str, domain: &str) -> bool {
    let rest = name.strip_suffix(domain);
    rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

#[cfg(test)]
mod tests;
