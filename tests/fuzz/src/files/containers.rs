//! The answer of a container engine, with the rules of Traefik: only valid names in the domain reach the second file.

use std::net::Ipv4Addr;

use leases::parse_containers;

use crate::files::lease_files::{NOW, check_on_another_node, table};

/// Reads the input as a whole answer, and as the rule in the label of one container.
pub fn run(bytes: &[u8]) {
    let rule = String::from_utf8_lossy(bytes).replace(|c: char| c == '\\' || c.is_control(), " ");
    let labels = format!(
        r#"{{"traefik.http.routers.a.rule":"{}"}}"#,
        rule.replace('"', "\\\"")
    );
    let with_rule = format!("HTTP/1.0 200 OK\r\n\r\n[{{\"Created\":1,\"Labels\":{labels}}}]");
    for answer in [bytes, with_rule.as_bytes()] {
        if let Ok(containers) = parse_containers(answer, &["lan".parse().unwrap()]) {
            let mut own = table("attic");
            own.set_containers(containers, Ipv4Addr::new(10, 0, 0, 1), NOW);
            check_on_another_node(own);
        }
    }
}
