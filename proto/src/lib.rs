//! gRPC API and its conversions.
//!
//! Messages and services are generated from the `.proto` files beside this crate. [`v1`] is compatible with clients of
//! the earlier single server; [`history`], [`session`], [`cluster`] and [`certificates`] add snapshots and changes,
//! edit sessions, the status and members of the cluster, and revocation. [`failover`] has the failover names,
//! [`records`] the DNS records, [`leases`] the names of DHCP devices, [`access`] accounts and tokens, [`peer`] the calls
//! between nodes, and [`join`] those of new members.
//!
//! Only [`convert`] uses both these types and those of `hosts`. [`happy_eyeballs`]
//! connects to a node that has several addresses.

pub mod convert;
mod erased;
pub mod happy_eyeballs;

pub use generated::access::v1 as access;
pub use generated::certificates::v1 as certificates;
pub use generated::cluster::v1 as cluster;
pub use generated::failover::v1 as failover;
pub use generated::history::v1 as history;
pub use generated::join::v1 as join;
pub use generated::leases::v1 as leases;
pub use generated::peer::v1 as peer;
pub use generated::records::v1 as records;
pub use generated::session::v1 as session;
pub use generated::v1;

/// The module structure equals that of the packages, because generated code refers to it.
mod generated {
    #![allow(
        missing_docs,
        unused_qualifications,
        unreachable_pub,
        clippy::all,
        reason = "generated"
    )]
    pub mod v1 {
        tonic::include_proto!("router_hosts.v1");
    }
    pub mod access {
        pub mod v1 {
            tonic::include_proto!("router_hosts.access.v1");
        }
    }
    pub mod certificates {
        pub mod v1 {
            tonic::include_proto!("router_hosts.certificates.v1");
        }
    }
    pub mod cluster {
        pub mod v1 {
            tonic::include_proto!("router_hosts.cluster.v1");
        }
    }
    pub mod failover {
        pub mod v1 {
            tonic::include_proto!("router_hosts.failover.v1");
        }
    }
    pub mod history {
        pub mod v1 {
            tonic::include_proto!("router_hosts.history.v1");
        }
    }
    pub mod join {
        pub mod v1 {
            tonic::include_proto!("router_hosts.join.v1");
        }
    }
    pub mod leases {
        pub mod v1 {
            tonic::include_proto!("router_hosts.leases.v1");
        }
    }
    pub mod records {
        pub mod v1 {
            tonic::include_proto!("router_hosts.records.v1");
        }
    }
    pub mod session {
        pub mod v1 {
            tonic::include_proto!("router_hosts.session.v1");
        }
    }
    pub mod peer {
        pub mod v1 {
            tonic::include_proto!("router_hosts.peer.v1");
        }
    }
}

/// The descriptors of all packages, for gRPC reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));

/// Names of the gRPC metadata.
pub mod metadata {
    /// The client's id for a change. A request with the same id and content is applied once, however often it is sent.
    pub const REQUEST_ID: &str = "router-hosts-request-id";
    /// With a request id: a log index from before the first attempt, or 0 if unknown. Without it, the request is new. A
    /// node returns it with an error if the outcome of a change is unknown.
    pub const REQUEST_SINCE: &str = "router-hosts-request-since";
    /// The name that a sink reports, which distinguishes it from others with the same certificate.
    pub const INSTANCE: &str = "router-hosts-instance";
    /// The original caller of a call that a node forwards, `editor:alice`. Ignored from other clients, which are
    /// identified by their certificate.
    pub const CALLER: &str = "router-hosts-caller";
    /// The address of the original caller, `10.0.0.7`. Like [`CALLER`], ignored from other clients.
    pub const FROM: &str = "router-hosts-from";
    /// The SHA-256 of the public key in the certificate of the original caller, in hexadecimal digits. The leader
    /// refuses a key that was replaced. Like [`CALLER`], ignored from other clients.
    pub const KEY: &str = "router-hosts-key";
    /// The site whose selection `WatchHosts` and exports as a hosts file return; empty for none. Without it, that of the
    /// answering node. A node that forwards a call adds its own.
    pub const SITE: &str = "router-hosts-site";
    /// The revision of an answer: the last accepted change that it includes.
    pub const REVISION: &str = "router-hosts-revision";
    /// The log index the answering node had applied.
    pub const APPLIED: &str = "router-hosts-applied";
    /// The name of the answering node.
    pub const NODE: &str = "router-hosts-node";
    /// In answers to streams of appends: the node accepts an empty message as a repetition of the last heartbeat.
    pub const ACCEPTS_REPEATS: &str = "router-hosts-accepts-repeats";
}
