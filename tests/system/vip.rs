//! Virtual addresses. This file has `vip check`, which asks a resolver as `vip run` does.

mod mistakes;
mod moves;
mod scenarios;
mod users_keepalived;

use std::net::{SocketAddr, UdpSocket};

use test_support::{Dnsmasq, needs};

use crate::support::{LIMIT, binary, output_within};

/// The exit status and the standard error of a check.
fn check(address: SocketAddr, flags: &[&str]) -> (i32, String) {
    let mut command = binary(["vip", "check", &address.to_string()]);
    // keepalived's user may have no readable configuration.
    command.args(flags).env("ROUTER_HOSTS_CONFIG", "/missing");
    let output = output_within(&mut command, LIMIT);
    let errors = String::from_utf8(output.stderr).unwrap();
    (output.status.code().unwrap(), errors)
}

#[test]
fn the_check_passes_while_dnsmasq_runs_and_asks_no_upstream_server() {
    needs::programs(&["dnsmasq"]);
    let upstream = UdpSocket::bind("127.0.0.1:0").unwrap();
    let port = upstream.local_addr().unwrap().port();
    let server = format!("--server=127.0.0.1#{port}");
    let local = ["--local=/lan/", "--address=/pi.hole/127.0.0.1"];
    let files = ["--conf-file=/dev/null", "--pid-file=", &server];
    let resolver = Dnsmasq::start(&[&local[..], &files].concat());
    let address = resolver.address;
    assert_eq!(check(address, &[]), (0, String::new()));
    assert_eq!(check(address, &["--pihole"]), (0, String::new()));
    upstream.set_nonblocking(true).unwrap();
    assert!(upstream.recv(&mut [0; 512]).is_err());

    drop(resolver);
    let (status, errors) = check(address, &[]);
    let words = format!("the resolver at {address} does not answer");
    assert!(status == 5 && errors.contains(&words), "{errors}");
}
