//! A user who connects Pi-hole in a terminal, and presses Enter at each question.

use super::host::Host;
use super::{GUIDE, OWN_LINE, answers, block, lan, with_pihole};

#[test]
fn after_the_guide_a_deletion_reaches_a_pi_hole_that_had_the_same_list() {
    let switch = lan();
    let attic = with_pihole(&switch, 11, "attic", &[]);
    let cellar = with_pihole(&switch, 12, "cellar", &[]);
    let mut commands = block(GUIDE, "### With the package").lines();

    let shown = with_enter(&attic, commands.next().unwrap());
    let mut words = shown.split_whitespace();
    let invitation = words.find(|word| word.starts_with("rh1-")).unwrap();
    let join = commands.next().unwrap().replace("INVITATION", invitation);
    with_enter(&cellar, &join);

    attic.in_project(r#"sed -i -E 's/"192.168.1.5 old.lan",?//' etc-pihole/pihole.toml"#);
    for host in [&attic, &cellar] {
        switch
            .machine
            .until(&format!("dig @{} old.lan | grep NXDOMAIN", host.address));
    }
}

#[test]
fn dns_connect_follows_the_entries_that_it_does_not_share() {
    let switch = lan();
    let host = with_pihole(&switch, 11, "attic", &[OWN_LINE]);
    host.run("router-hosts cluster init --no-connect");

    with_enter(&host, "router-hosts dns connect --apply");
    host.in_project(&format!(
        "grep shared-by etc-pihole/pihole.toml; grep -F '\"{OWN_LINE}\"' etc-pihole/pihole.toml"
    ));
    host.until("router-hosts host get home.example.org -f json | grep resolver:movable");
    answers(&switch, &host.address, "a.home.example.org", "192.168.1.9");
}

#[track_caller]
fn with_enter(host: &Host, command: &str) -> String {
    let (shown, succeeded) = host.type_keys(command, "\n\n\n\n");
    assert!(succeeded, "{shown}");
    shown
}
