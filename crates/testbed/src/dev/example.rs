//! `dev --example`: the names and leases of a household, and a failover name whose targets this process serves.

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;

use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::failure::io_failure;
use super::layout::Layout;
use super::start::{own_command, run_silently};
use client::output::Output;
use identity::clock::{Clock as _, SystemClock};
use reports::failure::{Failure, reasons};

const NAMES: &str = include_str!("../../../../examples/household.json");

const FAILOVER_NAME: &str = "proxy.lan";

/// Its addresses, the preferred one first. `dev` probes only loopback.
const TARGETS: [Ipv4Addr; 2] = [Ipv4Addr::new(127, 0, 0, 2), Ipv4Addr::new(127, 0, 0, 3)];

/// The hint if a target cannot listen. On macOS, loopback has only 127.0.0.1 at first.
const NO_TARGET: &str = match cfg!(target_os = "macos") {
    true => "run `sudo ifconfig lo0 alias 127.0.0.2` and the same for 127.0.0.3, or omit --example",
    false => "omit --example",
};

/// Devices, each with the last byte of its address and the hours until its lease ends. A host has the last name.
const DEVICES: [(&str, u8, u64); 5] = [
    ("phone", 120, 11),
    ("e-reader", 127, 7),
    ("tablet", 133, 9),
    ("thermostat", 142, 4),
    ("printer", 151, 6),
];

/// Their hardware addresses, without the last byte. The range is for documentation (RFC 7042).
const MAC: &str = "00:00:5e:00:53:";

/// Renews the leases of the devices in the lease files of the nodes, in the format of dnsmasq. Other lines stay.
pub(super) fn write_leases(layout: &Layout) -> Result<(), Failure> {
    let (now, members) = (SystemClock.now().as_millis() / 1000, layout.members());
    for (index, member) in members.iter().enumerate() {
        let path = layout.leases(member);
        let cannot = |cause| {
            io_failure(
                reasons::IMPORT,
                &format!("cannot use {}", path.display()),
                &cause,
            )
            .hint("omit --example")
        };
        let old = fs::read_to_string(&path).map_err(cannot)?;
        let others = old.lines().filter(|line| !line.contains(MAC));
        let mut text: String = others.flat_map(|line| [line, "\n"]).collect();
        for (name, byte, hours) in DEVICES.iter().skip(index).step_by(members.len()) {
            let end = now + hours * 3600;
            text += &format!("{end} {MAC}{byte:02x} 192.168.1.{byte} {name} *\n");
        }
        fs::write(&path, text).map_err(cannot)?;
    }
    Ok(())
}

/// Adds the names that are missing. The targets accept connections until the result is dropped.
pub(super) async fn fill(
    program: &Path,
    layout: &Layout,
    output: &Output,
) -> Result<JoinSet<()>, Failure> {
    let (mut targets, mut port) = (JoinSet::new(), 0);
    for ip in TARGETS {
        let cannot = |cause| {
            io_failure(reasons::PORT, &format!("cannot listen at {ip}"), &cause).hint(NO_TARGET)
        };
        let listener = TcpListener::bind((ip, port)).await.map_err(cannot)?;
        port = listener.local_addr().map_err(cannot)?.port();
        targets.spawn(async move {
            // After an error the target is down, which the cluster reports.
            while listener.accept().await.is_ok() {}
        });
    }
    let [first, second] = TARGETS;
    let failover =
        format!("failover set {FAILOVER_NAME} --to {first} --to {second} --check tcp:{port}");
    run(program, layout, &failover, "").await?;
    run(
        program,
        layout,
        "import - --from json --wait=published",
        NAMES,
    )
    .await?;
    output.note("dev: added the names of an example household");
    Ok(targets)
}

/// Runs a command of this program, and shows its output only if it fails.
async fn run(program: &Path, layout: &Layout, words: &str, input: &str) -> Result<(), Failure> {
    let mut command = own_command(program, layout);
    command.args(["--format", "table"]).args(words.split(' '));
    run_silently(&mut command, input).await.map_err(|cause| {
        io_failure(reasons::IMPORT, "cannot add the example names", &cause)
            .hint("use --example with a new cluster")
    })
}
