//! What each code must have.

use super::*;
use findings::faults::machine::MachineFault;
use findings::faults::vip_machine::{Blocked, Standing, VipMachineFault};
use findings::{Finding, ListFault, Subject};

/// A finding for each code that a node reports about its own machine.
pub(super) fn reported() -> impl Iterator<Item = Finding> {
    Code::ALL.iter().filter_map(|code| {
        let values = example_values(*code).map(str::to_owned);
        if let Some(fault) = NodeFault::from_values(*code, &values) {
            return Some(Subject::node("n2").has(MachineFault::Reported(fault)));
        }
        if let Some(fault) = ListFault::from_values(*code, &list_values(*code).map(str::to_owned)) {
            let (program, url) = match code {
                Code::ListLoginRefused
                | Code::ListLoginBlocked
                | Code::ListBusy
                | Code::ListContested
                | Code::ListEditWarning
                | Code::ListWildcardAnswers
                | Code::ListRowReturned => ("AdGuard Home", "http://10.0.0.9"),
                _ => ("Pi-hole", ""),
            };
            let list = proto::cluster::SharedList {
                program: program.into(),
                url: url.into(),
                faults: vec![diagnosis::wire::list_fault_to_wire(&fault)],
                ..Default::default()
            };
            return survey(|s| node(s, 2).shared_list = Some(list))
                .findings()
                .pop();
        }
        let blocked = Blocked {
            machine: findings::Machine::default(),
            address: "10.0.0.53".into(),
            ipv6: String::new(),
            obstacle: Obstacle::from_values(*code, &values)?,
            standing: Standing::Unable,
            is_resolver_silent: false,
        };
        Some(Subject::node("n2").has(VipMachineFault::Blocked(Box::new(blocked))))
    })
}

/// Realistic values of a reported fault, for the manual. A fault ignores the values that it does not need.
fn example_values(code: Code) -> [&'static str; 2] {
    let first = match code {
        Code::ClockWrong => return ["400", "behind"],
        Code::Suspended => return ["the hosts need about 51 MiB", "it has no hosts file"],
        Code::VipUnreached => return ["n1", "10.0.0.2"],
        Code::VipIpv6Missing => return ["eth0", "fd00::53"],
        Code::ClockUnset => "1970-01-01T00:01:00.000Z",
        Code::FilesLost => "/var/lib/router-hosts/raft",
        Code::FileAhead => "42",
        Code::NodeFault => "it cannot store changes",
        Code::VipSettingsUnreadable => "cannot use /etc/router-hosts/vip.toml: permission denied",
        Code::VipServiceFails => "no space left on device",
        Code::VipNoNetwork
        | Code::VipNoLink
        | Code::VipArpOff
        | Code::VipHearsNoHolder
        | Code::VipIpv6Off => "eth0",
        Code::VipResolverSilent => "10.0.0.2:53",
        Code::VipAddressSilent => "10.0.0.53",
        Code::VipNotListening => "dnsmasq would not listen at 10.0.0.53",
        Code::VipMisrouted => "10.0.0.96/28 dev wg0",
        Code::VipShared => "00:00:5e:00:53:01",
        Code::VipFiltered => "ip daddr != 10.0.0.2 drop",
        Code::VipUntested => {
            "cannot test whether a route or the firewall blocks the address: `nft` fails"
        }
        _ => "…",
    };
    [first, "…"]
}

/// As [`example_values`], for a shared list.
fn list_values(code: Code) -> [&'static str; 3] {
    let first = match code {
        Code::ListEditRefused => "delete 10.0.0.7 nas.lan and add 10.0.0.8 nas.lan",
        Code::ListEditWarning => {
            return [
                "out.lan to example.com",
                "example.com is no host or record here: a resolver can return this CNAME without an address. Add example.com as a host",
                "",
            ];
        }
        Code::ListWildcardAnswers => return ["nas.web.lan", "AAAA", "*.web.lan"],
        Code::ListLoginBlocked => "15",
        Code::ListBusy => "10",
        Code::ListEditsWaiting => "no leader",
        Code::ListDeletionRefused => "40",
        Code::ListRowsReplaced => {
            return [
                "/var/lib/router-hosts/replaced-rows.hosts",
                "10.0.0.7 nas.lan (removed at revision 31)",
                "router-hosts undo 31",
            ];
        }
        Code::ListLocked => "FTLCONF_dns_hosts",
        Code::ListLoginRefused | Code::ListContested => "http://10.0.0.9",
        Code::ListRowReturned => "delete 10.0.0.7 nas.lan",
        Code::ListTooLarge => "1000",
        _ => "cannot write /etc/pihole/pihole.toml: its disk is nearly full",
    };
    [
        first,
        "this changes the DHCP reservation of nas.lan, which needs the admin role",
        "router-hosts host update nas.lan@10.0.0.7 --ip 10.0.0.8",
    ]
}

#[test]
fn each_code_has_a_sentence_an_effect_and_a_remedy() {
    let of_rows = rows().flat_map(|row| survey(row.cause).findings());
    let all = Vec::from_iter(of_rows.chain(reported()).map(|finding| finding.describe()));
    for code in Code::ALL {
        let found = all.iter().find(|it| it.code == *code);
        let found = found.unwrap_or_else(|| panic!("{code:?} has no row"));
        assert!(
            !found.fact.is_empty() && code.effect().ends_with('.'),
            "{found:?}"
        );
        assert!(!found.remedy.to_string().is_empty(), "{found:?}");
        assert_eq!(Code::parse(code.as_str()), Some(*code));
    }
}

#[test]
fn the_waiting_edits_of_a_list_are_shown_without_a_majority() {
    let why = "no leader".to_owned();
    let fault = ListFault::EditsWaiting { why };
    let (verdict, explanation) = status(&survey(|survey| {
        let list = node(survey, 2).shared_list.get_or_insert_default();
        list.faults = vec![diagnosis::wire::list_fault_to_wire(&fault)];
        survey.confirmed.clear();
    }));
    assert_eq!(verdict, "no quorum");
    assert!(explanation.contains("has edits that wait"), "{explanation}");
}

#[test]
fn each_listed_problem_has_its_code_and_its_subject() {
    let problems = survey(|s| silence(s, 3)).problems();
    let listed = listed(&problems, ClusterId::from_u128(7)).remove(0);
    let subject = listed.subject.unwrap();
    assert_eq!(
        [listed.code, subject.kind, subject.name],
        ["NODE_SILENT", "node", "n3"]
    );
}
