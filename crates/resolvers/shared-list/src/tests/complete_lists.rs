//! Wildcards, CNAMEs and managed names in a list that is the only source of its resolver.

use super::*;
use crate::plan::parse;
use dns::ShortNames;

#[test]
fn a_chain_of_cnames_is_taken_in_any_order_and_shown_as_addresses_elsewhere() {
    let mut hosts = Projection::new();
    let plan = edit(
        &mut hosts,
        &["?b a", "?x.apps b", "?1 *.apps", "?example.com out"],
    );
    assert_eq!(plan.refused(), entries(&["example.com out"]));
    assert_eq!(shown(&hosts, &[]), entries(&["1 *.apps", "1 a", "1 b"]));
    assert_eq!(
        shown(&hosts, &["b a"]),
        entries(&["1 *.apps", "b a", "1 b"])
    );

    edit(&mut hosts, &["-1 *.apps", "-b a"]);
    assert_eq!(shown(&hosts, &[]), entries(&["x.apps b"]));
    let stale = edit(&mut hosts, &["?1 *.apps", "?2 apps"]);
    assert_eq!(stale.declined, entries(&["1 *.apps"]));
}

#[test]
fn a_wildcard_above_other_names_is_never_shown_as_a_cname() {
    let hosts = cluster(["1 nas.lan", "nas.lan *.lan"].map(record));
    assert_eq!(
        shown(&hosts, &["nas.lan *.lan"]),
        entries(&["1 nas.lan", "1 *.lan"])
    );
}

#[test]
fn an_edited_record_keeps_its_other_fields() {
    let mut hosts = cluster([tagged(record("1 *.apps"), "mine")]);
    edit(&mut hosts, &["-1 *.apps", "+2 *.apps"]);
    edit(&mut hosts, &["-2 *.apps"]);
    assert_eq!(shown(&hosts, &[]), Entries::new());
    edit(&mut hosts, &["+3 *.apps"]);
    let records = Vec::from_iter(hosts.records().map(|row| row.fields.clone()));
    assert_eq!(records, [tagged(record("3 *.apps"), "mine")]);
}

#[test]
fn the_rows_of_managed_names_return() {
    let applied = ["1 nas", "1 *.apps", "nas www"].map(|row| tagged(record(row), "applied-by:git"));
    let mut hosts = cluster(applied);
    for name in ["nas", "*.apps", "www"] {
        let plan = edit(&mut hosts, &[&format!("-1 {name}"), &format!("+2 {name}")]);
        assert_eq!((plan.edits.len(), plan.returned.len()), (0, 1), "{name}");
        assert_eq!(plan.returned[0].edits.len(), 2, "{name}");
        assert_eq!(plan.refused(), Entries::new());
    }
}

#[test]
fn a_returning_row_removes_no_unrelated_local_row() {
    let mut hosts = cluster([tagged(record("1 nas"), "applied-by:git")]);
    let plan = edit(&mut hosts, &["-1 nas", "?example.com out"]);
    assert_eq!(plan.refused(), entries(&["example.com out"]));
}

#[test]
fn an_edit_of_the_addresses_of_a_cname_counts() {
    let cases: [(&[&str], &[&str]); 5] = [
        (&["-1 www", "-2 www"], &[]),
        (&["-1 www"], &["2 www"]),
        (&["-1 www", "+3 www"], &["2 www", "3 www"]),
        (&["-1 www", "-2 www", "+tv www"], &["tv www"]),
        (&["-1 www", "+3 www", "-1 nas", "+3 nas"], &["nas www"]),
    ];
    for (edits, expected) in cases {
        for cname in [record("nas www"), tagged(record("nas www"), "mine")] {
            let mut hosts = cluster(
                ["1 nas", "2 nas", "4 tv"]
                    .map(record)
                    .into_iter()
                    .chain([cname]),
            );
            let plan = edit(&mut hosts, edits);
            assert!(
                plan.refusals.is_empty() && plan.returned.is_empty(),
                "{plan:?}"
            );
            let mut rows = shown(&hosts, &["nas www", "tv www"]);
            rows.retain(|entry| entry.name == "www");
            assert_eq!(rows, entries(expected), "{edits:?}");
        }
    }
}

#[test]
fn a_half_replaced_cname_waits_for_its_other_row() {
    let mut hosts = cluster(["1 nas", "2 nas", "nas www"].map(record));
    let plan = edit(&mut hosts, &["-1 www", "+tv www"]);
    assert_eq!(plan.refused(), entries(&["1 www", "tv www"]));
    assert!(plan.edits.is_empty());
}

#[test]
fn the_addresses_of_cnames_count_in_a_mass_deletion() {
    let cnames = (0..6).map(|number| record(&format!("nas n{number}")));
    let mut hosts = cluster(cnames.chain([record("1 nas")]));
    let edits = Vec::from_iter((0..6).map(|number| format!("-1 n{number}")));
    let plan = edit(&mut hosts, &edits);
    assert_eq!((plan.restored.len(), plan.edits.len()), (6, 0));
}

#[test]
fn a_typed_cname_to_an_outside_name_is_taken_with_a_warning() {
    let mut hosts = cluster([record("1 nas.lan")]);
    assert_eq!(edit(&mut hosts, &["+nas.lan www"]).warning, None);
    let (cname, warning) = edit(&mut hosts, &["+example.com out"]).warning.unwrap();
    assert!(warning.starts_with("example.com is no host"), "{warning}");
    assert!(shown(&hosts, &[]).contains(&cname));

    let above_names = edit(&mut hosts, &["+example.com *.lan"]);
    assert_eq!(above_names.refused(), entries(&["example.com *.lan"]));
}

#[test]
fn a_refused_address_of_a_cname_can_be_taken_back() {
    let mut hosts = cluster(["1 nas", "nas www"].map(record));
    assert_eq!(edit(&mut hosts, &["+2 www"]).refused(), entries(&["2 www"]));
    let plan = edit(&mut hosts, &["-2 www"]);
    assert_eq!((plan.refusals.len(), plan.returned.len()), (0, 0));
}

#[test]
fn wildcards_count_in_a_mass_deletion() {
    let mut hosts = cluster((0..6).map(|number| record(&format!("1 *.n{number}"))));
    let edits = Vec::from_iter((0..6).map(|number| format!("-1 *.n{number}")));
    assert_eq!(edit(&mut hosts, &edits).restored.len(), 6);
}

#[test]
fn a_wildcard_above_an_exception_a_derived_address_and_an_outside_target_are_not_shareable() {
    let mut reading = Reading::default();
    reading.list.entries = entries(&["1 *.a", "1 *.b", "1 www", "nas files", "example.com out"]);
    reading.exceptions = ["public.a", "_acme-challenge.b"].map(str::to_owned).into();
    let rows = complete::shareable(&reading, &["1 nas", "nas www"].map(record));
    assert_eq!(rows, ["1 *.b", "nas files"].map(record));
}

fn edit(hosts: &mut Projection, edits: &[impl AsRef<str>]) -> Plan {
    let plan = complete::plan(
        hosts,
        &queue(edits),
        &Reading::default(),
        &shown(hosts, &[]),
        &ShortNames::default(),
    );
    *hosts = tried(hosts, plan.edits.clone(), Role::Editor).unwrap();
    plan
}

fn shown(hosts: &Projection, typed: &[&str]) -> Entries {
    complete::listed(hosts, &entries(typed), &ShortNames::default()).collect()
}

fn entries(rows: &[&str]) -> Entries {
    rows.iter().copied().map(entry).collect()
}

fn record(row: &str) -> HostFields {
    parse(&entry(row)).unwrap()
}
