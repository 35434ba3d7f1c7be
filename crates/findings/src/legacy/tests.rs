//! The sentences of version 0.5.0. They never change: a failure here means that a mixed cluster would break.

use super::*;
use crate::faults::resolver::{Difference, Symptom};
use crate::{Code, NodeFault, Obstacle};

#[test]
fn each_problem_gets_its_code_and_its_subject() {
    for line in include_str!("problems.txt").lines() {
        let text = line.splitn(3, " | ").last().unwrap();
        let (code, subject, _) = read_problem(text).expect(text);
        let subject = format!("{} {}", subject.kind.as_str(), subject.name);
        let read = format!("{} | {} | {text}", code.as_str(), subject.trim_end());
        assert_eq!(read, line);
    }
    assert_eq!(read_problem("a sentence of no version"), None);
    let (.., names) = read_problem("the answer for a.lan, b.lan differs on n1: why").unwrap();
    assert_eq!(names, ["a.lan", "b.lan"]);
}

#[test]
fn clients_get_the_beginnings_that_they_take_apart() {
    for (code, subject, beginning) in [
        (Code::FileStale, "n2", "the hosts file of n2 lacks changes"),
        (Code::Learner, "n2", "n2 does not vote: it gets a vote"),
        (Code::ResolverUnchecked, "n2", "no resolver is checked on "),
        (Code::VipAlone, "10.0.0.53", "only "),
        (Code::NodeSilent, "n2", "other words"),
    ] {
        let text = problem_text(code, subject, "other words");
        assert!(text.starts_with(beginning), "{text}");
    }
    assert!(problem_text(Code::VipAlone, "10.0.0.53", "").contains("router-hosts vip add"));
    let complete = "the hosts file of n2 lacks changes since 2026-11-20T17:59:30.000Z";
    assert_eq!(problem_text(Code::FileStale, "n2", complete), complete);
}

#[test]
fn each_cause_of_a_virtual_address_is_read_and_written() {
    let frozen = "\
VIP_SETTINGS_UNREADABLE cannot use /etc/router-hosts/vip.toml: unknown field `x`
VIP_KEEPALIVED_MISSING keepalived is not installed
VIP_SERVICE_STOPPED the service router-hosts-vip does not run
VIP_SERVICE_HANGS the service router-hosts-vip hangs, or cannot write to /var/run
VIP_SERVICE_STARTING the service router-hosts-vip has just started, or keeps ending
VIP_SERVICE_OUTDATED the service router-hosts-vip runs with earlier settings or an earlier version: restart it
VIP_NO_NETWORK eth0 has no address in that network
VIP_NO_LINK eth0 has no link
VIP_ARP_OFF ARP is off on eth0
VIP_RESOLVER_SILENT the resolver does not answer at [fd00::12]:53
VIP_NOT_LISTENING dnsmasq would not listen at 10.0.0.53 (replace `bind-interfaces` by `bind-dynamic`, and restart it)
VIP_UNREACHED n1 gets no answers from it at 10.0.0.2, so its firewall may block port 53
VIP_SENDS_NOTHING its keepalived sends nothing
VIP_HEARS_NO_HOLDER its keepalived hears no holder on eth0
VIP_IPV6_OFF IPv6 is off on eth0
VIP_IPV6_MISSING eth0 lacks fd00::53
VIP_MISROUTED some devices get no answers from it, because of its route `blackhole 10.0.0.96/28`
VIP_SHARED another device has that address, too, with the MAC 00:00:5e:00:53:01
VIP_FILTERED it is not confirmed that devices would get answers, because the firewall has the rule `ip daddr { 10.0.0.2 } accept`
VIP_UNTESTED it is not proven, because it cannot test whether a route or the firewall blocks the address: `nft` fails
VIP_CANNOT_ASK it is not proven, because it cannot ask the address: its own firewall drops the queries
VIP_LAPSED not proven for some seconds
VIP_LEAVING a command is giving up an address of this machine
VIP_UNFIT a cause that lacks a code";
    for (code, cause) in frozen.lines().map(|it| it.split_once(' ').unwrap()) {
        let read = read_obstacle(cause);
        assert_eq!(read.code().as_str(), code);
        if !matches!(
            code,
            "VIP_SETTINGS_UNREADABLE" | "VIP_NOT_LISTENING" | "VIP_UNFIT"
        ) {
            assert_eq!(obstacle(&read), cause);
        }
    }
    let interface = "eth0".to_owned();
    assert_eq!(
        read_obstacle("IPv6 is off on eth0"),
        Obstacle::Ipv6Off { interface }
    );
}

#[test]
fn each_fault_of_a_node_is_read_and_written() {
    let frozen = "\
DISK_STALLED its disk does not answer: check the disk and the kernel log, and restart the machine if this lasts
CLOCK_UNSET its clock is not set and shows 1970-01-01T00:01:00.000Z: this node cannot lead until it is set
CLOCK_WRONG its clock is 400 s ahead of the other nodes: correct it, because this node cannot lead until then
FILES_LOST it cannot start again: /data/raft/wal was deleted or replaced; before the node stops, run `router-hosts backup create FILE`, then replace the node (docs/recovery.md)
CERTIFICATE_FILES_LOST it cannot start again: cannot read node.key; put the right file back
FILE_AHEAD its hosts file has revision 9: ahead of this node, and stays until the node has caught up
MEMORY_SHORT the hosts need about 51 MiB: it will not take part after its next start; delete hosts or snapshots, or give it more memory
SUSPENDED it does not take part: the hosts need about 51 MiB; delete hosts or snapshots, or give it more memory; it has no hosts file";
    for (code, problem) in frozen.lines().map(|it| it.split_once(' ').unwrap()) {
        let read = read_node_fault(problem);
        assert_eq!((read.code().as_str(), &*node_fault(&read)), (code, problem));
    }
    let words = "a fault that has no code".to_owned();
    assert_eq!(read_node_fault(&words), NodeFault::Other { words });
}

#[test]
fn a_wrong_answer_keeps_its_symptom() {
    for (problem, symptom) in [
        (
            "answers a.lan with 1.2.3.4 instead of 10.0.0.7, from its cache",
            Symptom::Cached,
        ),
        (
            "does not answer a.lan over UDP, as devices ask, but only over TCP",
            Symptom::OnlyTcp,
        ),
        (
            "accepts no TCP connection (connection refused)",
            Symptom::Refused,
        ),
        ("accepts no TCP connection (timed out)", Symptom::Other),
    ] {
        assert_eq!(read_symptom(problem), symptom);
        assert_eq!(wrong_answer(problem, symptom), problem);
        assert_eq!(read_symptom(&wrong_answer("other words", symptom)), symptom);
    }
}

#[test]
fn a_difference_keeps_its_remedy() {
    let connect = "run `router-hosts dns connect --apply` there";
    let zone = "run `router-hosts dns connect --apply --zone DOMAIN` there";
    for (problem, parts) in [
        (
            format!("no port; {connect}"),
            Difference::until_connected("no port", ""),
        ),
        (
            format!("unsigned; {connect}, or use lan"),
            Difference::until_connected("unsigned", "use lan"),
        ),
        (
            format!("no zone; {zone}"),
            Difference::by_hand("no zone", zone),
        ),
        ("blocked".to_owned(), Difference::by_hand("blocked", "")),
    ] {
        assert_eq!(read_difference(&problem), parts);
        assert_eq!(difference(&parts), problem);
    }
}

#[test]
fn the_other_words_of_a_report_are_read() {
    let warning =
        "DNS records do not reach dnsmasq: read-only; run `router-hosts dns connect --apply`";
    assert_eq!(read_servers_failure(warning), Some("read-only"));
    assert_eq!(servers_failure("read-only"), warning);
    assert!(read_hook_finds_no_resolver(
        "exit status 1; last output: dnsmasq is stopped"
    ));
    assert!(!read_hook_finds_no_resolver(
        "dnsmasq is stopped, or hidden by ProtectProc"
    ));
    assert!(read_port_waiting(
        "the DNS port is not open: this node has not received the state of its cluster yet"
    ));
    let uncalled = "this node hears leader n1, but cannot call it at a:1";
    assert!(read_uncalled_leader(uncalled) && uncalled_leader("n1", "a:1") == uncalled);
    assert!(read_not_allowed(
        "does not have its address in `[checks] allow`"
    ));
}

#[test]
fn the_stored_end_of_an_alarm_begins_with_its_object() {
    let answer = failing_answer("10.0.0.1", "db.lan", "paris");
    assert_eq!(answer, "10.0.0.1, the answer for db.lan in paris");
    assert_eq!(read_site_of_answer(&answer), "paris");
    let (address, name) = ("10.0.0.53", "db.lan in berlin");
    for (code, object, rest) in [
        (Code::VipHolders, address, " has one holder again."),
        (
            Code::VipUnanswered,
            address,
            " has one holder, and no machine misses its answers.",
        ),
        (
            Code::VipLoss,
            address,
            " loses no packets between its machines any more.",
        ),
        (Code::VipVacant, address, " has a machine again."),
        (
            Code::RouterSilent,
            "hall",
            " answers like the cluster again.",
        ),
        (
            Code::NameDown,
            name,
            " has a healthy address again, or is no longer checked.",
        ),
        (
            Code::NameMoved,
            name,
            " is no longer on a standby because of a failure.",
        ),
        (
            Code::AddressDown,
            address,
            " is up again, or is no longer in use.",
        ),
        (
            Code::AnswerFails,
            &answer,
            ", is up for that site again, or is no longer answered.",
        ),
    ] {
        let text = &format!("{object}{rest}");
        for (was_alone, mark) in [(false, ""), (true, " The node had decided alone.")] {
            let stored = alarm_end(code, object, was_alone, "other words");
            assert_eq!(stored, format!("{text}{mark}"));
            let code =
                Some(code).filter(|it| matches!(it, Code::VipUnanswered | Code::AnswerFails));
            let expected = StoredEnd {
                text,
                object,
                code,
                was_alone,
            };
            assert_eq!(read_alarm_end(&stored, |it| it == object), expected);
        }
    }
    assert_eq!(
        alarm_end(Code::NameDown, "(summary)", false, "Ours."),
        "Ours."
    );
}
