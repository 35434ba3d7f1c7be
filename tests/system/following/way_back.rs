//! A name that has left its resolver returns to it.

use super::{A, deploy, form, until_addresses, until_no_problem, until_problem, with_dnsmasq};
use crate::remedies::Printed;
use crate::support::Switch;

#[test]
fn the_names_of_a_removed_node_go_to_the_resolver_that_gets_its_files_later() {
    let switch = Switch::boot();
    let [a, b] = [("a", 11), ("b", 12)].map(|(name, number)| with_dnsmasq(&switch, name, number));
    deploy(&b, &format!("{A} host-record=tv.lan,10.0.0.5"));
    form(&a, &[&b]);
    for machine in [&a, &b] {
        machine.run("router-hosts dns follow --entries read-only");
    }
    b.run("router-hosts cluster leave --yes");
    a.until("router-hosts host update tv.lan --comment mine");

    deploy(&a, &format!("{A} host-record=tv.lan,10.0.0.5"));
    until_problem(
        &a,
        "FOLLOW_REPEATED",
        "tv.lan (/etc/dnsmasq.d/home.conf:4) from",
    );
    a.until("router-hosts host get nas.lan | grep applied-by:resolver=a");
    deploy(&a, "");
    until_addresses(&a, "nas.lan files.lan wiki.apps.lan tv.lan", "10.0.0.5");
    until_no_problem(&a, "FOLLOW_REPEATED");
}

#[test]
fn the_remedy_for_a_repeated_entry_gives_the_name_back_to_the_resolver() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, A);
    form(&a, &[]);
    a.run("router-hosts dns follow --entries read-only; router-hosts host take-over nas.lan");

    Printed::of("FollowRepeated", "repeats nas.lan", &[&a]).ends_it();
    deploy(&a, "address=/apps.lan/10.0.0.9");
    until_addresses(&a, "nas.lan files.lan", "");

    // The request is carried out once.
    a.run("router-hosts host take-over apps.lan; systemctl restart router-hosts");
    until_problem(&a, "FOLLOW_REPEATED", "repeats apps.lan");
}
