//! A person edits the followed names of a machine that is off.

use super::job::allow_edits;
use super::{deploy, form, until_addresses, with_dnsmasq};
use crate::support::Switch;
use crate::support::namespaces::Machine;

#[test]
fn in_a_pair_one_question_moves_a_line_of_the_absent_machine_and_continues_alone() {
    let switch = Switch::boot();
    let [a, b] = [("a", 11), ("b", 12)].map(|(name, number)| with_dnsmasq(&switch, name, number));
    a.run("echo 10.0.0.6 radio.lan >/etc/fixed; mount -o bind,ro /etc/fixed /etc/fixed");
    deploy(&a, "address=/apps.lan/b.lan/10.0.0.9 addn-hosts=/etc/fixed");
    form(&a, &[&b]);
    allow_edits(&a, "apps.lan");
    b.until("router-hosts host delete radio.lan 2>&1 | grep 'in /etc/fixed, or add.*cannot be disabled.*read-only'");
    b.until("router-hosts status -f json | grep -c other_of_pair | grep -x 2");

    a.run("systemctl stop router-hosts");
    b.until("router-hosts status -f table | grep 'no quorum'");
    let shown = asked(&b, "host delete radio.lan", "y\n", 0, false);
    assert!(shown.contains("lives in the resolver on a"), "{shown}");
    asked(&b, "host rename apps.lan web.lan", "n\n", 1, false);
    b.fails("router-hosts host list", &["does not answer"]);

    let shown = asked(&b, "record update '*.apps.lan' 10.0.0.19", "y\n", 1, true);
    for words in ["a yes also continues without it", "keeps its entry for"] {
        assert!(shown.contains(words), "{shown}");
    }
    a.run("systemctl restart router-hosts");
    for machine in [&b, &a] {
        let names = "apps.lan git.apps.lan b.lan git.b.lan";
        until_addresses(machine, names, "10.0.0.19 10.0.0.19 10.0.0.9 10.0.0.9");
    }
}

/// Runs a command in a terminal, which must show so many questions. Returns what it shows.
#[track_caller]
fn asked(machine: &Machine, line: &str, keys: &str, questions: usize, succeeds: bool) -> String {
    let (shown, has_succeeded) = machine.type_keys(&format!("router-hosts {line}"), keys);
    assert_eq!(shown.matches("[y/N]").count(), questions, "{shown}");
    assert_eq!(has_succeeded, succeeds, "{shown}");
    shown
}
