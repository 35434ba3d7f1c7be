//! A node follows the own entries of a Pi-hole in a container.

use super::{DHCP, OWN_LINE, answers, lan, with_pihole};

#[test]
fn the_lines_and_hosts_of_a_pi_hole_in_a_container_are_followed() {
    let switch = lan();
    let lease = "dhcp-host=02:00:00:00:00:21,192.168.1.20,printer";
    let host = with_pihole(&switch, 11, "attic", &[OWN_LINE, DHCP, lease]);
    host.run(
        "router-hosts cluster init --no-connect; router-hosts dns connect --apply
        sed -i '1i follow.resolver = true' /etc/router-hosts/node.toml; systemctl restart router-hosts",
    );
    let followed = |pattern: &str| {
        host.until(&format!(
            "router-hosts export -f json | tr -d ' \n' | tee /dev/stderr | grep '{pattern}'"
        ));
    };
    for pattern in ["old.lan", "\\*.home.example.org", "02:00:00:00:00:21"] {
        followed(pattern);
    }

    host.in_project("sed -i 's/192.168.1.9/192.168.1.19/; s/192.168.1.5 old/192.168.1.15 old/' etc-pihole/pihole.toml");
    for address in ["192.168.1.19", "192.168.1.15"] {
        followed(address);
    }
    answers(&switch, &host.address, "a.home.example.org", "192.168.1.19");
    answers(&switch, &host.address, "old.lan", "192.168.1.15");
}
