//! Descriptions for the OpenAPI document of those parts of reports whose types cannot derive one.

use crate::comparison::ResolverWarning;
use crate::status::Publication;
use utoipa::ToSchema;

/// The site and failover of a host. A host has all of these fields, or none.
#[derive(ToSchema, Debug)]
pub struct Policy {
    /// The site.
    pub policy_site: Option<String>,
    /// From 1, which is preferred.
    pub policy_priority: Option<u8>,
    /// The check, such as `tcp:5432`.
    pub policy_check: Option<String>,
    /// The time between two probes.
    pub policy_interval_ms: Option<u32>,
    /// The time for one probe.
    pub policy_timeout_ms: Option<u32>,
    /// `failback`, `stay`, `elected` or `autonomous`.
    pub policy_mode: Option<String>,
    /// Whether the host is drained.
    pub policy_drained: Option<bool>,
    /// Its priorities in the lists of further sites, as in `paris=1 rome=2`; only if it has some.
    pub policy_lists: Option<String>,
    /// The HTTP statuses that pass. This field and the next three exist only if the check has one of them.
    pub policy_status: Option<String>,
    /// The text that the reply must have.
    pub policy_contains: Option<String>,
    /// The `Host` and the TLS server name.
    pub policy_host: Option<String>,
    /// How long probes must fail.
    pub policy_down_after_ms: Option<u32>,
    /// The text that a TCP check sends. The field exists only if there is one.
    pub policy_send: Option<String>,
}

/// The commit of a change, or the revision on which a dry run is based.
#[derive(ToSchema, Debug)]
pub struct CommitOrDryRun {
    /// The revision.
    pub revision: u64,
    /// The id with which the change can be repeated safely.
    pub request_id: Option<String>,
    /// The state of every node, if the request has waited for them.
    pub published: Option<Vec<Publication>>,
    /// Where resolvers answer the names of the change otherwise than the cluster, by cause.
    pub resolver_warnings: Option<Vec<ResolverWarning>>,
    /// The drains that the change ends, and the failover names that it leaves without an address.
    pub failover_warnings: Option<Vec<String>>,
}
