//! Finds the AdGuard Home that a command is for, and makes the calls to it.

use super::other_tables::refuse_same_id;
use super::{failed_call, follow_site, login, table_of, web_address};
use crate::User;
use crate::resolver::Kind;
use crate::resolver::find::Resolver;
use crate::resolver::local::LocalResolver;
use crate::sharing::{InstalledNode, Table};
use crate::system::own_node::OwnNode;
use client::Client;
use dns_compare::{Questions, RecordType, SavedAnswers, Server};
use dns_server::Bridges;
use futures::lock::Mutex;
use node_config::config::SharedRewrites;
use reports::failure::{Failure, reasons};
use resolving::adguard::{Api, ApiError, Row};
use resolving::lan::DEVICE_PORT;
use resolving::resolver::permitted_address;
use serde_json::Value;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use vip::Interfaces;

/// An instance that accepts the calls of this command.
pub(crate) struct Instance {
    /// Its present table, or a new one without the login file. Both complete short names like the site.
    pub(crate) table: SharedRewrites,
    /// Whether the node had that table when this command began.
    pub(crate) was_shared: bool,
    /// As in [`login::Session`].
    pub(crate) login: Option<String>,
    pub(crate) server: Server,
    api: Mutex<Api>,
}

impl Instance {
    /// Opens the instance at `given_url`, or else the resolver of this machine.
    pub(crate) async fn open(
        given_url: Option<&str>,
        login_file: Option<&Path>,
        node: &OwnNode,
        client: &mut Client,
        user: &impl User,
    ) -> Result<Self, Failure> {
        if node.config.is_witness {
            return Err(Failure::usage(
                "this node is a witness, and shares no list: run the command on another node",
            ));
        }
        let own_table = node.config.resolver_rewrites();
        let lacks_own_table = own_table.is_none() && is_own_resolver();
        let found = if lacks_own_table {
            web_address::find().await
        } else {
            None
        };
        let target = match (given_url, own_table, found) {
            (Some(url), ..) => parse_url(url)?,
            (None, Some(table), _) => parse_url(&table.url)?,
            (None, None, Some(address)) => parse_url(&format!("http://{address}"))?,
            (None, None, None) => return Err(no_web_interface()),
        };
        let url = target.url();
        let ip = ip_of(target.host()).await?;
        let is_on_this_machine =
            ip.is_loopback() || Interfaces::list().have(ip) || Bridges::list().have(ip);

        let present = table_of(&node.config, url);
        if present.is_none() {
            refuse_virtual_ip(ip, client).await?;
        }
        let is_own = given_url.is_none() || (is_on_this_machine && may_lead_to(&target, found));
        let mut table = present.cloned().unwrap_or_else(|| SharedRewrites {
            url: url.to_owned(),
            login_file: None,
            is_resolver: lacks_own_table && is_own,
            short_names: dns::ShortNames::default(),
        });
        Table::Rewrites(table.clone()).require_service(&InstalledNode::find()?)?;
        if present.is_none() {
            refuse_same_id(&table, &node.config)?;
        }
        follow_site(&mut table, &node.config, user).await;
        let session = login::open(&table, login_file, is_on_this_machine, user).await?;

        let mut instance = Self {
            table,
            was_shared: present.is_some(),
            login: session.login,
            server: Server {
                address: (ip, DEVICE_PORT).into(),
                rate_limit: None,
            },
            api: Mutex::new(session.api),
        };
        instance.server.address = instance.dns_address(node).await?;
        Ok(instance)
    }

    /// The first of its possible addresses that answers this machine, or else the first one.
    async fn dns_address(&self, node: &OwnNode) -> Result<SocketAddr, Failure> {
        let beside_web = self.server.address;
        let port = self.setting("status", "dns_port").await?.as_u64();
        let port = port
            .and_then(|port| u16::try_from(port).ok())
            .unwrap_or(DEVICE_PORT);
        let mut candidates = Vec::new();
        if self.table.is_resolver {
            if let Some(address) = node.config.resolver {
                let network = node_config::Environment::real().network;
                return Ok(permitted_address(&*network, address, node.lan_address()).await);
            }
            if Resolver::find(Some(Kind::AdGuard))
                .is_some_and(|resolver| !resolver.has_own_network())
            {
                candidates.push(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
            }
            let mut outside = web_address::published_dns(port)
                .unwrap_or_else(|| (Ipv4Addr::UNSPECIFIED, port).into());
            if outside.ip().is_unspecified() {
                outside.set_ip(node.lan_address().unwrap_or(beside_web.ip()));
            }
            candidates.push(outside);
        }
        candidates.extend([SocketAddr::new(beside_web.ip(), port), beside_web]);
        candidates.dedup();

        let listed = self.rows().await?.iter().find_map(Row::entry);
        let name = listed.map_or("localhost".to_owned(), |entry| {
            entry.name.replace('*', "any-name")
        });
        for &address in &candidates {
            let question =
                Questions::exactly([(name.clone(), RecordType(hosts::RecordType::A.number()))]);
            let server = Server {
                address,
                ..self.server
            };
            if SavedAnswers::ask(server, question, &|_, _| ())
                .await
                .is_ok()
            {
                return Ok(address);
            }
        }
        Ok(candidates.first().copied().unwrap_or(beside_web))
    }

    pub(crate) async fn rows(&self) -> Result<Vec<Row>, Failure> {
        let listed = self.api.lock().await.list().await;
        listed.map_err(|cause| self.failure(&cause))
    }

    /// The names in its custom filtering rules; `None` if the reply is too large, or a proxy does not pass it on.
    pub(crate) async fn rule_names(&self) -> Result<Option<BTreeSet<String>>, Failure> {
        let reply = self.api.lock().await.rule_names().await;
        match reply {
            Ok(names) => Ok(Some(names.into_iter().map(|(name, _)| name).collect())),
            Err(ApiError::Status(404) | ApiError::TooLarge) => Ok(None),
            Err(cause) => Err(self.failure(&cause)),
        }
    }

    /// A field of a reply. It is null if this version lacks it.
    pub(crate) async fn setting(&self, path: &str, field: &str) -> Result<Value, Failure> {
        let reply = self.api.lock().await.get(path).await;
        match reply {
            Ok(reply) => Ok(reply.get(field).cloned().unwrap_or_default()),
            Err(ApiError::Status(404)) => Ok(Value::Null),
            Err(cause) => Err(self.failure(&cause)),
        }
    }

    /// Fails if a node shares the list. A sync or a restore leaves a marker, too, but only a node replaces a deleted one.
    pub(crate) async fn refuse_renewed_marker(&self) -> Result<(), Failure> {
        let removed = self.api.lock().await.remove_markers().await;
        if !removed.map_err(|cause| self.failure(&cause))? {
            return Ok(());
        }
        let deadline = Instant::now() + MARKER_TIME;
        while Instant::now() < deadline {
            sleep(PAUSE).await;
            if self.rows().await?.iter().any(|row| row.marker().is_some()) {
                let message = format!(
                    "a node already shares the DNS rewrites at {}",
                    self.table.url
                );
                return Err(Failure::of(reasons::RESOLVER_CONFLICT, message)
                    .hint("one node is enough; to change it, first run `router-hosts dns follow --off --url URL` on that node"));
            }
        }
        Ok(())
    }

    fn failure(&self, cause: &ApiError) -> Failure {
        failed_call(&self.table.url, cause)
    }
}

/// Whether the resolver of this machine's node is an AdGuard Home.
pub(crate) fn is_own_resolver() -> bool {
    LocalResolver::find().is_ok_and(|resolver| resolver.kind() == Kind::AdGuard)
}

/// The failure does not repeat the URL, which may have a password.
pub(crate) fn parse_url(url: &str) -> Result<Api, Failure> {
    Api::new(url, None).map_err(|cause| {
        Failure::usage(format!("cannot use the URL of AdGuard Home: {cause}"))
            .hint("give one such as http://192.168.1.3:3000")
    })
}

/// Whether a URL of this machine may be that of the `found` web interface. Plain HTTP at another port is a second instance.
fn may_lead_to(target: &Api, found: Option<SocketAddr>) -> bool {
    let last_part = target.url().trim_end_matches('/').rsplit(':').next();
    let port = last_part.and_then(|port| port.parse().ok()).unwrap_or(80);
    target.is_tls() || found.is_none_or(|address| address.port() == port)
}

async fn ip_of(host: &str) -> Result<IpAddr, Failure> {
    let unknown = |cause: String| {
        Failure::of(
            reasons::NO_RESOLVER,
            format!("cannot resolve {host}: {cause}"),
        )
        .hint("correct the URL, or use an IP address in it")
    };
    let resolved = tokio::net::lookup_host((host.trim_matches(['[', ']']), DEVICE_PORT)).await;
    let addresses = resolved.map_err(|cause| unknown(cause.to_string()))?;
    addresses
        .map(|address| address.ip())
        .min()
        .ok_or_else(|| unknown("it has no address".to_owned()))
}

async fn refuse_virtual_ip(ip: IpAddr, client: &mut Client) -> Result<(), Failure> {
    let nodes = client.status_without_hashes().await?.answer.nodes;
    let all = nodes.iter().flat_map(|node| &node.vips);
    if all
        .flat_map(|vip| [&vip.address, &vip.ipv6])
        .any(|address| address.parse() == Ok(ip))
    {
        return Err(Failure::usage(format!(
            "{ip} is a virtual IP, and moves between machines: give the machine's own address with --url"
        )));
    }
    Ok(())
}

fn no_web_interface() -> Failure {
    Failure::of(
        reasons::NO_RESOLVER,
        "cannot find the web interface of AdGuard Home on this machine",
    )
    .hint(
        "start it, and publish that port of its container; or run `router-hosts dns follow --url URL`",
    )
}

/// A node reads each second, and writes once the list has rested for 2 s.
const MARKER_TIME: Duration = Duration::from_secs(6);
const PAUSE: Duration = Duration::from_millis(500);
