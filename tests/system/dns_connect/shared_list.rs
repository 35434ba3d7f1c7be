//! The commands that start and end the sharing of Pi-hole's list.

use super::moving_in::answers;
use super::pihole::install;
use super::{INIT, Machine, UNDO, has, lose_quorum};
use serde_json::json;
use test_support::script::lacks;

const LIST: &str = "pihole-FTL --config dns.hosts";
const SHARE: &str = "router-hosts dns follow --entries follow -f table";

#[test]
fn a_shared_list_follows_both_sides_and_ends_as_an_ordinary_one() {
    let machine = Machine::boot();
    install(
        &machine,
        &format!(r#"{LIST} '["10.0.0.8 nas.lan box.lan"]'"#),
    );
    machine.run(&format!(
        "{INIT}; router-hosts dns connect --apply --entries leave"
    ));

    // The rows are followed until they can be shared.
    machine.run("sed -i 's/readOnly = false/readOnly = true/' /etc/pihole/pihole.toml");
    has(
        &machine.run(SHARE),
        &["cannot be shared", "read-only", "only followed"],
    );
    machine.run("router-hosts host get nas.lan | grep applied-by:resolver");
    machine.run("sed -i 's/readOnly = true/readOnly = false/' /etc/pihole/pihole.toml");
    assert_eq!(
        machine.json("router-hosts dns follow")["shared_lists"],
        json!([])
    );

    let printed = machine.run(SHARE);
    has(
        &printed,
        &["whole LAN", "shares Pi-hole's Local DNS Records"],
    );
    assert!(!printed.contains("warning"), "{printed}");
    machine.run("grep shared-by /etc/pihole/hosts/custom.list");
    machine.denies_node(
        "read:/etc/pihole/pihole.toml write:/etc/pihole/pihole.toml write:/etc/pihole/lines.router-hosts create:/etc/pihole
        signal:pihole-FTL",
    );
    assert_eq!(
        machine.json("router-hosts dns follow --if-not-exists")["changed"],
        false
    );
    for file in ["pihole.toml", "hosts/custom.list"] {
        let import = format!("router-hosts import /etc/pihole/{file} --dry-run -f table");
        has(&machine.run(&import), &[" 0 would be created"]);
    }
    machine.run("pihole-FTL add-in-page '10.0.0.9 xbox.lan'");
    machine.until("router-hosts host list | grep xbox.lan");
    machine.run("router-hosts host add tv.lan 10.0.0.7");
    machine.until("grep tv.lan /etc/pihole/hosts/custom.list");

    for end in ["router-hosts dns follow --off", &format!("{SHARE}; {UNDO}")] {
        machine.run(end);
        let left = machine.run("sort /etc/pihole/hosts/custom.list");
        has(&left, &["nas.lan", "box.lan", "tv.lan", "xbox.lan"]);
        assert!(!left.contains("shared-by"), "{left}");
        machine.run(&lacks("cat /etc/router-hosts/node.toml", "shared_list"));
        machine.run("router-hosts host get nas.lan");
    }
    machine.run("! grep -v nas.lan /var/lib/pihole/lists");
}

#[test]
fn a_pihole_without_quorum_answers_its_changed_and_deleted_rows() {
    let machine = Machine::boot();
    install(
        &machine,
        &format!(r#"{LIST} '["10.0.0.21 nas.lan", "10.0.0.20 tv.lan"]'"#),
    );
    machine.run(&format!(
        "{INIT}; router-hosts dns connect --apply --entries leave; {SHARE}; router-hosts record add files.lan CNAME nas.lan"
    ));
    let start_other = lose_quorum(&machine);

    machine.run(r#"sed -i 's/10.0.0.21 nas/10.0.0.22 nas/; s/10.0.0.20 tv.lan/10.0.0.23 new.lan/' /etc/pihole/pihole.toml"#);
    answers(&machine, "nas.lan", "10.0.0.22");
    answers(&machine, "files.lan", "10.0.0.22");
    answers(&machine, "tv.lan", "NXDOMAIN");

    machine.run(start_other);
    machine.until("router-hosts host get nas.lan | grep 10.0.0.22");
    machine.run(&lacks("router-hosts host list", "tv.lan"));
    machine.run("router-hosts host add tv.lan 10.0.0.20");
    machine.until("grep tv.lan /etc/hosts");
}

#[test]
fn a_pihole_with_a_stopped_node_answers_its_changed_and_deleted_rows() {
    let machine = Machine::boot();
    install(
        &machine,
        &format!(r#"{LIST} '["10.0.0.21 nas.lan", "10.0.0.20 tv.lan"]'"#),
    );
    machine.run(&format!(
        "{INIT}; router-hosts dns connect --apply --entries leave; {SHARE}; systemctl stop router-hosts"
    ));
    answers(&machine, "tv.lan", "10.0.0.20");

    machine.run(r#"sed -i 's/10.0.0.21 nas/10.0.0.22 nas/; s/10.0.0.20 tv.lan/10.0.0.23 new.lan/' /etc/pihole/pihole.toml"#);
    answers(&machine, "nas.lan", "10.0.0.22");
    answers(&machine, "tv.lan", "NXDOMAIN");

    machine.run("systemctl restart router-hosts");
    machine.until("grep '10.0.0.22 nas.lan' /etc/hosts");
}

#[test]
fn the_waiting_edit_of_a_pihole_arrives_after_the_confirmation() {
    let machine = Machine::boot();
    install(&machine, &format!(r#"{LIST} '["10.0.0.21 nas.lan"]'"#));
    machine.run(&format!(
        "{INIT}; router-hosts dns connect --apply --entries leave; {SHARE}"
    ));
    lose_quorum(&machine);

    machine.run("sed -i 's/10.0.0.21 nas/10.0.0.22 nas/' /etc/pihole/pihole.toml");
    machine.until(
        r#"router-hosts status -f json | grep 'edits in the list.* wait for[^"]*cluster continue'"#,
    );
    machine.run("router-hosts cluster continue --yes");
    machine.until("router-hosts host get nas.lan | grep 10.0.0.22");
}

#[test]
fn the_cluster_wins_over_a_backup_that_is_restored_before_the_sharing() {
    let machine = Machine::boot();
    install(
        &machine,
        &format!(
            r#"{LIST} '["10.0.0.21 nas.lan", "10.0.0.20 tv.lan"]'
            pihole-FTL --config misc.dnsmasq_lines '["cname=files.lan,nas.lan"]'"#
        ),
    );
    machine.run(&format!(
        "{INIT}; router-hosts host add nas.lan 10.0.0.22; router-hosts dns connect --apply --entries leave"
    ));
    let status = machine.json("router-hosts status");
    let cluster = status["cluster_id"].as_str().unwrap();
    machine.run(&format!(
        "pihole-FTL add-in-page '0.0.0.0 shared-by.router-hosts.invalid # {cluster} 1'"
    ));
    machine.until("grep shared-by /etc/pihole/hosts/custom.list");

    machine.run(SHARE);
    answers(&machine, "nas.lan", "10.0.0.22");
    answers(&machine, "files.lan", "10.0.0.22 nas.lan.");
}

#[test]
fn a_change_during_edits_in_pihole_does_not_blame_its_own_data() {
    let machine = Machine::boot();
    install(&machine, &format!(r#"{LIST} '["10.0.0.21 nas.lan"]'"#));
    machine.run(&format!(
        "{INIT}; router-hosts dns connect --apply --entries leave; {SHARE}"
    ));

    // A user types a row each second.
    let printed = machine.run(
        r#"pihole-FTL add-in-page '10.0.0.1 new1.lan'
        until grep -q new1 /etc/pihole/hosts/custom.list; do sleep 0.05; done
        for n in 2 3 4; do sleep 1; pihole-FTL add-in-page "10.0.0.$n new$n.lan"; done &
        router-hosts host update nas.lan --ip 10.0.0.22 -f table 2>&1; wait"#,
    );
    assert!(!printed.contains("own data"), "{printed}");
    answers(&machine, "nas.lan", "10.0.0.22");
}

#[test]
fn a_row_that_contradicts_the_cluster_is_replaced_saved_and_named() {
    let machine = Machine::boot();
    install(
        &machine,
        &format!(r#"{LIST} '["10.0.0.5 nas.lan", "10.0.0.7 tv.lan"]'"#),
    );
    machine.run(&format!(
        "{INIT}; router-hosts host add nas.lan 10.0.0.8; router-hosts dns connect --apply --entries leave"
    ));
    has(&machine.run(SHARE), &["has changed an answer: nas.lan A"]);
    answers(&machine, "nas.lan", "10.0.0.8");
    machine.run(
        "router-hosts host get tv.lan; grep 10.0.0.5 /var/lib/router-hosts/replaced-rows.hosts",
    );
}

#[test]
fn a_list_that_would_be_too_long_is_followed_instead() {
    let machine = Machine::boot();
    install(&machine, &format!(r#"{LIST} '["10.0.0.8 nas.lan"]'"#));
    machine.run(&format!(
        "{INIT}; seq -f '10.0.0.9 n%g' 1000 >/run/many.hosts; router-hosts import /run/many.hosts
        router-hosts dns connect --apply --entries leave"
    ));
    has(
        &machine.run(SHARE),
        &["at least 1001 rows", "only followed"],
    );
    machine.run("router-hosts host get nas.lan | grep applied-by:resolver");
    assert_eq!(machine.run(LIST), "[ 10.0.0.8 nas.lan ]\n");
}
