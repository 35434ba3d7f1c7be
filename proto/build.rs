//! Compiles the `.proto` files without a `protoc` on the machine.

use prost::Message as _;
use std::error::Error;
use std::path::Path;
use std::{env, fs};

const FILES: [&str; 11] = [
    "router_hosts/v1/hosts.proto",
    "router_hosts/history/v1/history.proto",
    "router_hosts/failover/v1/failover.proto",
    "router_hosts/records/v1/records.proto",
    "router_hosts/leases/v1/leases.proto",
    "router_hosts/session/v1/session.proto",
    "router_hosts/cluster/v1/cluster.proto",
    "router_hosts/certificates/v1/certificates.proto",
    "router_hosts/access/v1/access.proto",
    "router_hosts/peer/v1/peer.proto",
    "router_hosts/join/v1/join.proto",
];

fn main() -> Result<(), Box<dyn Error>> {
    for file in FILES {
        println!("cargo::rerun-if-changed={file}");
    }
    let descriptors = protox::compile(FILES, ["."])?;
    let out = env::var("OUT_DIR")?;
    fs::write(
        Path::new(&out).join("descriptors.bin"),
        descriptors.encode_to_vec(),
    )?;
    tonic_prost_build::configure()
        .bytes(".router_hosts")
        .compile_fds(descriptors)?;
    Ok(())
}
