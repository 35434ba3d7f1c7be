//! Hosts that follow the edits of a server's own static leases. `M1` stands for a MAC, and `@50` for an address.

use std::collections::BTreeSet;

use hosts::{Aliases, Tags};

use super::*;
use crate::DhcpSettings;
use crate::lease_edits::{Base, Edited};

const ENTRIES: &str = "M1,@50,phone M2,@51,cam";
const HOSTS: &str = "M1,@50,phone.lan,phone M2,@51,cam.lan,cam";

#[test]
fn a_host_follows_the_address_the_mac_and_the_name_of_its_entry() {
    for (entries, hosts) in [
        (
            "M1,@40,phone M2,@51,cam",
            "M1,@40,phone.lan,phone M2,@51,cam.lan,cam",
        ),
        (
            "M3,@50,phone M2,@51,Door",
            "M3,@50,phone.lan,phone M2,@51,door.lan,door",
        ),
        (
            "M1,@51,phone M2,@50,cam",
            "M2,@50,cam.lan,cam M1,@51,phone.lan,phone",
        ),
        (
            "M1,@50,cam M2,@51,phone",
            "M1,@50,cam.lan,cam M2,@51,phone.lan,phone",
        ),
        ("M3,M1,@50,phone,2h M2,@51 M4,@52,new", HOSTS),
        ("M1,@50,cam M2,@51,cam", HOSTS),
    ] {
        let mut router = Router::new(ENTRIES, HOSTS);
        let base = router.base.clone();
        assert_eq!(router.edit(entries), hosts, "{entries}");

        // The node has not learnt the outcome, or has not saved its base.
        router.base = base;
        assert_eq!(router.edit(entries), hosts, "{entries} again");
    }
}

#[test]
fn an_entry_changes_only_a_host_that_agreed_with_it() {
    let changed = "M1,@70,phone.lan";
    let mut router = Router::new("M1,@50,phone", changed);
    for entries in ["M1,@50,phone", "M1,@60,phone", "", "M1,@70,phone"] {
        assert_eq!(router.edit(entries), changed, "{entries}");
    }
    assert_eq!(router.edit("M1,@80,phone"), "M1,@80,phone.lan");
}

#[test]
fn an_undo_lasts_even_if_a_node_with_an_older_base_takes_over() {
    for entries in [
        "M1,@60,phone M2,@51,cam",
        "M1,@50,new M2,@51,cam",
        "M2,@51,cam",
    ] {
        let mut router = Router::new(ENTRIES, HOSTS);
        let older = router.base.clone();
        assert_ne!(router.edit(entries), HOSTS);
        let revision = router.house.records.revision();
        router.house.commit(&Command::Undo {
            revision,
            partial: false,
        });

        assert_eq!(router.edit(entries), HOSTS);
        router.base = older;
        assert_eq!(router.edit(entries), HOSTS);
    }
}

#[test]
fn a_mistake_holds_back_no_other_edit_and_its_correction_counts() {
    for mistake in ["@9", "@255", "10.9.9.9"] {
        let mut router = Router::new(ENTRIES, "M9,@9,nas M1,@50,phone M2,@51,cam");
        let hosts = router.edit(&format!("M1,{mistake},phone M2,@61,cam"));
        assert_eq!(hosts, "M9,@9,nas M1,@50,phone M2,@61,cam");
        let hosts = router.edit("M1,@60,phone M2,@61,cam");
        assert_eq!(hosts, "M9,@9,nas M1,@60,phone M2,@61,cam");
    }
}

#[test]
fn a_deletion_disables_a_host_unless_it_has_other_names() {
    let mut router = Router::new(ENTRIES, "M1,@50,phone.lan,phone M2,@51,cam.lan,cam.example");
    assert_eq!(router.edit(""), "@51,cam.lan,cam.example");
    assert_eq!(router.house.records.len(), 2);
}

#[test]
fn the_cluster_takes_over_other_deleted_entries_for_good() {
    let mut router = Router::new(ENTRIES, ENTRIES);
    router.deletable.clear();
    assert_eq!(router.edit(""), ENTRIES);
    assert_eq!(router.edit("M3,@40,phone"), ENTRIES);
}

#[test]
fn a_mass_deletion_disables_nothing() {
    let first =
        |count| Vec::from_iter((1..=count).map(|at: u8| format!("M{at:x},@{at},pc{at}"))).join(" ");
    for (before, after, hosts) in [(5, 0, 0), (6, 0, 6), (11, 5, 11), (12, 6, 6)] {
        let mut router = Router::new(&first(before), &first(before));
        assert_eq!(router.edit(&first(after)), first(hosts));
    }
}

#[test]
fn a_host_of_an_applied_file_does_not_follow() {
    let mut router = Router::new("M1,@50,phone", "");
    let owner: hosts::Owner = "git".parse().unwrap();
    router.house.add(HostFields {
        tags: Tags::new(vec![owner.tag()]).unwrap(),
        ..host("M1,@50,phone")
    });
    assert_eq!(router.edit("M1,@60,phone"), "M1,@50,phone");
}

struct Router {
    house: House,
    base: Base,
    deletable: BTreeSet<Mac>,
}

impl Router {
    /// As in a migration, the hosts are newer than the base.
    fn new(entries: &str, hosts: &str) -> Self {
        let mut router = Self {
            house: House::new(),
            base: Base::default(),
            deletable: (1..16)
                .map(|last| Mac::observed([2, 0, 0, 0, 0, last]))
                .collect(),
        };
        router.edit(entries);
        for text in hosts.split_whitespace() {
            router.house.add(host(text));
        }
        router
    }

    /// Replaces the entries, and returns the enabled hosts.
    fn edit(&mut self, entries: &str) -> String {
        let mut text = "dhcp-range=10.0.0.100,10.0.0.200,255.255.255.0\n".to_owned();
        for entry in entries.split_whitespace() {
            text += &format!("dhcp-host={}\n", expanded(entry));
        }
        let edited = Edited {
            base: &self.base,
            settings: &DhcpSettings::parse(&text, ""),
            site: None,
            deletable: &self.deletable,
            author: &"admin:dhcp-hall".parse().unwrap(),
        };
        let plan = edited.plan(&self.house.records);
        if !plan.edits.is_empty() {
            self.house.commit(&Command::Edits(plan.edits));
        }
        self.base = Base {
            revision: self.house.records.revision().get(),
            entries: plan.entries,
        };

        let enabled = self.house.records.hosts().filter(|host| host.enabled);
        let shown = enabled.map(|host| {
            let mut words = Vec::from_iter(host.mac.map(|mac| mac.to_string()));
            words.push(host.address().unwrap().to_string());
            words.extend(host.names().map(ToString::to_string));
            words
                .join(",")
                .replace(MAC_PREFIX, "M")
                .replace("10.0.0.", "@")
        });
        Vec::from_iter(shown).join(" ")
    }
}

fn host(text: &str) -> HostFields {
    let text = expanded(text);
    let words = Vec::from_iter(text.split(','));
    let aliases = words[3..].iter().map(|name| name.parse().unwrap());
    HostFields {
        mac: Some(Mac::parse(words[0]).unwrap()),
        aliases: Aliases::new(aliases.collect()).unwrap(),
        ..record(&format!("{} A {}", words[2], words[1]))
    }
}

fn expanded(text: &str) -> String {
    text.replace('M', MAC_PREFIX).replace('@', "10.0.0.")
}

const MAC_PREFIX: &str = "02:00:00:00:00:0";
