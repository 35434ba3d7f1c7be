//! The lists of a Pi-hole in a container.

use super::host::Host;
use super::{IN_IMAGE, NODE_COMPOSE, OWN_LINE, answers, lan, with_pihole};

const CONNECT: &str = "router-hosts dns connect --apply -f table";
const VARIABLE: &str = "FTLCONF_misc_dnsmasq_lines";

#[test]
fn the_printed_values_of_a_variable_keep_all_names() {
    let switch = lan();
    let host = Host::boot(&switch, 11, "attic");
    host.write("etc-pihole/pihole.toml", &without_hosts(""));
    host.run("router-hosts cluster init --no-connect");

    // pihole.toml does not show that an empty variable fixes the setting.
    host.up(&compose(&format!("- {VARIABLE}=")));
    answers(&switch, &host.address, "example.com", "198.18.0.1");
    host.fails(
        "router-hosts dns connect --apply -f table",
        &["fixes its lines for dnsmasq"],
    );

    let recreate = |line: &str| {
        host.up(&compose(line));
        answers(&switch, &host.address, "a.home.example.org", "192.168.1.9");
    };
    recreate(&format!(
        "- {VARIABLE}={OWN_LINE};host-record=tv.lan,192.168.1.7"
    ));
    let connecting = only_printed_line(&host);
    assert_eq!(only_printed_line(&host), connecting);
    recreate(&connecting);
    host.run(CONNECT);
    answers(&switch, &host.address, "tv.lan", "192.168.1.7");
}

#[test]
fn the_image_shares_the_list_and_leaves_each_name_once() {
    let switch = lan();
    let host = with_pihole(&switch, 11, "attic", &[OWN_LINE]);
    host.write("router-hosts/compose.yaml", NODE_COMPOSE);
    host.in_project(&format!(
        r#"(cd router-hosts; docker compose up -d)
        {IN_IMAGE} cluster init --connect --entries leave
        {IN_IMAGE} host add tv.lan 192.168.1.7 --alias set.lan --wait=answering
        {IN_IMAGE} dns follow
        sed -i 's/ hosts = \[/&"192.168.1.6 xbox.lan",/' etc-pihole/pihole.toml"#
    ));
    host.until(&format!("{IN_IMAGE} host list | grep xbox.lan"));

    let printed = host.run(&format!("{IN_IMAGE} cluster leave --keep-names --yes"));
    assert!(!printed.contains("shared-by"), "{printed}");
    answers(&switch, &host.address, "-x 192.168.1.7", "tv.lan.");
    // This name keeps its own line for dnsmasq.
    answers(&switch, &host.address, "home.example.org", "192.168.1.9");
    assert_eq!(
        host.in_project("sort etc-pihole/hosts/custom.list"),
        "192.168.1.5 old.lan\n192.168.1.6 xbox.lan\n192.168.1.7 set.lan\n192.168.1.7 tv.lan\n"
    );
}

fn without_hosts(lines: &str) -> String {
    format!("[dns]\n  hosts = []\n[misc]\n  dnsmasq_lines = [{lines}]")
}

/// A compose file whose `environment:` is a list, with this further line.
fn compose(line: &str) -> String {
    format!(
        "services:
  pihole:
    image: pihole/pihole:latest
    ports: ['53:53/tcp', '53:53/udp']
    volumes: ['./etc-pihole:/etc/pihole']
    environment:
      - FTLCONF_dns_listeningMode=ALL
      {line}"
    )
}

/// Runs `dns connect`, which must print one line for such a list.
#[track_caller]
fn only_printed_line(host: &Host) -> String {
    let printed = host.run(&format!("{CONNECT} 2>&1 || true"));
    let parts = printed.split(['\n', '`']).map(str::trim);
    let lines = Vec::from_iter(parts.filter(|part| part.starts_with(&format!("- '{VARIABLE}="))));
    assert_eq!(lines.len(), 1, "{printed}");
    lines[0].to_owned()
}
