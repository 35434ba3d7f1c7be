//! The commands that start and end the sharing of Pi-hole's list.

use super::moving_in::answers;
use super::pihole::install;
use super::{INIT, Machine, UNDO, has, lose_quorum};
use test_support::script::lacks;

const LIST: &str = "pihole-FTL --config dns.hosts";
const SHARE: &str = "router-hosts migrate --share --yes -f table";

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

    machine.run("sed -i 's/readOnly = false/readOnly = true/' /etc/pihole/pihole.toml");
    machine.fails(SHARE, &["cannot be shared", "read-only"]);
    machine.run("sed -i 's/readOnly = true/readOnly = false/' /etc/pihole/pihole.toml");
    has(
        &machine.run("router-hosts migrate --dry-run -f table"),
        &["replica without a node"],
    );

    has(&machine.run(SHARE), &["whole LAN", "no difference"]);
    machine.run("grep shared-by /etc/pihole/hosts/custom.list");
    has(&machine.run(SHARE), &["no entries to move"]);
    for file in ["pihole.toml", "hosts/custom.list"] {
        let import = format!("router-hosts import /etc/pihole/{file} --dry-run -f table");
        has(&machine.run(&import), &[" 0 would be created"]);
    }
    machine.run("pihole-FTL add-in-page '10.0.0.9 xbox.lan'");
    machine.until("router-hosts host list | grep xbox.lan");
    machine.run("router-hosts host add tv.lan 10.0.0.7");
    machine.until("grep tv.lan /etc/pihole/hosts/custom.list");

    machine.run("router-hosts migrate --undo --yes");
    let rows = "sort /etc/pihole/hosts/custom.list";
    assert_eq!(
        machine.run(rows),
        "10.0.0.7 tv.lan\n10.0.0.8 nas.lan box.lan\n10.0.0.9 xbox.lan\n"
    );

    machine.run(&format!("{SHARE}; {UNDO}"));
    let left = machine.run(rows);
    has(&left, &["nas.lan", "box.lan", "tv.lan", "xbox.lan"]);
    assert!(!left.contains("shared-by"), "{left}");
    machine.run("! grep -v nas.lan /var/lib/pihole/lists");

    // The list is the user's now, so a deleted row does not return.
    machine.run(&format!(
        r#"{LIST} '["10.0.0.7 tv.lan"]'
        router-hosts migrate --undo --yes"#
    ));
    assert_eq!(machine.run(LIST), "[ 10.0.0.7 tv.lan ]\n");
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

    let printed = machine.run(&format!("{SHARE} 2>&1"));
    has(&printed, &["a copy from this cluster", "no difference"]);
    answers(&machine, "nas.lan", "10.0.0.22");
    answers(&machine, "files.lan", "10.0.0.22");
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
fn a_rollback_and_an_undo_leave_nothing_of_the_sharing() {
    let machine = Machine::boot();
    install(
        &machine,
        &format!(r#"{LIST} '["10.0.0.5 nas.lan files.lan"]'"#),
    );
    machine.run(&format!(
        "{INIT}; router-hosts host add nas.lan 10.0.0.8; router-hosts dns connect --apply --entries leave"
    ));
    machine.fails(SHARE, &["is rolled back"]);
    has(&machine.run("router-hosts log"), &["files.lan"]);
    assert!(!machine.run("router-hosts host list").contains("files.lan"));

    // After `--unshare`, the list is the user's.
    machine.run(&format!(
        r#"{SHARE} --accept-differences; router-hosts migrate --unshare; {LIST} '["10.0.0.7 tv.lan"]'
        router-hosts migrate --undo --yes; ! grep nas.lan /etc/pihole/pihole.toml"#
    ));

    // A sync has brought this marker.
    machine.run(&format!(
        r#"{LIST} '["10.0.0.7 tv.lan", "0.0.0.0 shared-by.router-hosts.invalid # 1 2"]'"#
    ));
    machine.until("grep shared-by /etc/pihole/hosts/custom.list");
    machine.run(
        "router-hosts migrate --yes; router-hosts migrate --undo --yes
        grep tv.lan /etc/pihole/pihole.toml; ! grep shared-by /etc/pihole/pihole.toml",
    );
}

#[test]
fn a_second_try_shares_the_row_that_has_the_address_of_a_held_line() {
    let machine = Machine::boot();
    // Without its line, odd.lan gets a further address.
    install(
        &machine,
        &format!(
            r#"{LIST} '["10.0.0.8 nas.lan"]'
            pihole-FTL --config misc.dnsmasq_lines '["cname=files.lan,nas.lan", "host-record=odd.lan,10.0.0.8"]'
            sed -i 's/+ lines$/& + ("" if "odd" in lines else "host-record=odd.lan,10.0.0.99")/' /run/tools/pihole-FTL"#
        ),
    );
    machine.run(&format!(
        "{INIT}; router-hosts dns connect --apply --entries leave"
    ));
    has(&machine.run(SHARE), &["Trying again", "no difference"]);
    machine.run("router-hosts host list | grep nas.lan");

    let removal = "systemctl stop router-hosts; router-hosts dns withdraw -f table";
    has(
        &machine.run(removal),
        &["a shared list has left", "files.lan"],
    );
}
