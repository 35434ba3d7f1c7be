//! The job on a resolver's machine disables the entries whose names were edited in the cluster.

use super::resolver::{Resolver, with_each_resolver};
use super::{
    addresses, deploy, form, machine, until_addresses, until_no_problem, until_problem,
    with_dnsmasq,
};
use crate::dns_connect::{OPENWRT, pihole};
use crate::support::Switch;
use crate::support::namespaces::Machine;

const ENTRIES: &str = "host-record=nas.lan,10.0.0.7 cname=files.lan,nas.lan \
    address=/apps.lan/10.0.0.9 host-record=tv.lan,10.0.0.8";

const HOME: &str = "/etc/dnsmasq.d/home.conf";

const ROOT_SERVICE: &str = "$(cat /run/router-hosts-root.pid)";

/// Prints the disabled lines of its input files.
const DISABLED: &str = r"sed -n 's/^#\(.*\) # router-hosts [0-9]*: .*/\1/p'";

with_each_resolver!(an_edit_disables_its_whole_group_and_a_removal_enables_nothing);

fn an_edit_disables_its_whole_group_and_a_removal_enables_nothing(resolver: Resolver) {
    let switch = Switch::boot();
    let a = resolver.machine(&switch, "a", 11);
    resolver.deploy(&a, ENTRIES);
    let file = resolver.file();
    form_and_follow(&a, "nas.lan");

    a.run("router-hosts host update nas.lan --ip 10.0.0.17 --move");
    let names = "nas.lan files.lan wiki.apps.lan tv.lan";
    until_addresses(&a, names, "10.0.0.17 10.0.0.17 10.0.0.9 10.0.0.8");
    let disabled = a.run(&format!("{DISABLED} {file}"));
    assert_eq!(disabled.lines().count(), 2, "{disabled}");
    a.until(&format!(
        "router-hosts explain nas.lan -f table | grep 'disabled.*10.0.0.7.*{file}'"
    ));
    assert_eq!(a.restarts().split(' ').count(), 1);

    a.run("systemctl stop router-hosts; router-hosts dns withdraw");
    assert_eq!(a.run(&format!("{DISABLED} {file}")), disabled);
    until_addresses(&a, names, "10.0.0.17 10.0.0.17 10.0.0.9 10.0.0.8");
    a.run("router-hosts dns withdraw --undo; systemctl restart router-hosts");
    assert_eq!(a.run(&format!("{DISABLED} {file}")), disabled);
    until_addresses(&a, "files.lan", "10.0.0.17");
}

with_each_resolver!(a_moved_wildcard_is_answered_without_the_node_and_after_leaving);

fn a_moved_wildcard_is_answered_without_the_node_and_after_leaving(resolver: Resolver) {
    let switch = Switch::boot();
    let a = resolver.machine(&switch, "a", 11);
    resolver.deploy(&a, ENTRIES);
    form_and_follow(&a, "apps.lan");

    a.run("router-hosts host update apps.lan --ip 10.0.0.19 --move");
    let names = "apps.lan wiki.apps.lan tv.lan";
    let expected = "10.0.0.19 10.0.0.19 10.0.0.8";
    until_addresses(&a, names, expected);
    until_disabled(&a, "apps.lan");
    assert_eq!(a.restarts().split(' ').count(), 1);
    a.run("systemctl stop router-hosts");
    assert_eq!(addresses(&a, "other.apps.lan"), "10.0.0.19");

    a.run("systemctl restart router-hosts");
    a.until("router-hosts host list");
    a.run("router-hosts cluster leave --keep-names --force --yes");
    assert_eq!(addresses(&a, names), expected);
    a.run("test ! -e /etc/systemd/system/router-hosts-root.service -a ! -e /etc/router-hosts/edits.json");
}

#[test]
fn a_hosts_file_needs_no_restart_and_an_entry_that_keeps_returning_is_left_to_the_user() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    let write = "echo 10.0.0.7 nas.lan >/etc/new; mv /etc/new /etc/names";
    a.run(write);
    deploy(&a, "addn-hosts=/etc/names");
    form_and_follow(&a, "nas.lan");

    a.run("router-hosts host update nas.lan --ip 10.0.0.17 --move");
    for _ in 0..5 {
        a.until(&format!("{DISABLED} /etc/names | grep nas.lan"));
        until_addresses(&a, "nas.lan", "10.0.0.17");
        a.run(&format!(
            "{write}; kill -HUP $(cat /run/dnsmasq/dnsmasq.pid)"
        ));
    }
    until_problem(&a, "FOLLOW_OUTDATED", "remove it from the source");
    a.run("grep -x '10.0.0.7 nas.lan' /etc/names");
    assert_eq!(a.restarts(), "");
}

#[test]
fn an_old_hosts_file_loses_its_old_copies_beside_new_lines_and_the_status_names_them() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    let old_hosts = r"printf '127.0.1.1 a\n10.0.0.7 nas.lan\n' >/etc/hosts";
    let old_options = "address=/apps.lan/10.0.0.9";
    a.run(old_hosts);
    deploy(&a, old_options);
    form_and_follow(&a, "nas.lan");
    a.run("router-hosts dns connect --apply; grep '^192.168.1.11 a' /etc/hosts");
    a.run("router-hosts host update nas.lan --ip 10.0.0.17 --move");
    a.run("router-hosts host update apps.lan --ip 10.0.0.19 --move");
    until_disabled(&a, "apps.lan");
    let names = "nas.lan wiki.apps.lan";
    until_addresses(&a, names, "10.0.0.17 10.0.0.19");
    until_no_problem(&a, "FOLLOW_OLD_COPY");

    // The old settings also lack the fallback line, and the old hosts file has Debian's line again.
    a.run("sleep 4");
    a.pause_job();
    a.run("sed -i /fallback/d /etc/dnsmasq.d/router-hosts-connect.conf");
    a.run(old_hosts);
    deploy(&a, old_options);
    until_problem(&a, "FOLLOW_OUTDATED", "only just loaded");
    a.resume_job();
    until_problem(&a, "FOLLOW_OLD_COPY", "enable it or type it again");
    until_addresses(&a, names, "10.0.0.17 10.0.0.19");
    let log = a.run("cat /var/lib/log");
    assert!(!log.contains("taken back"), "{log}");
    until_addresses(&a, "a.", "192.168.1.11");

    // Also a file that differs in nothing else gets the machine's address again.
    a.run("sed -i 's/^192.168.1.11 a.*/127.0.1.1 a/' /etc/hosts");
    a.until("grep '^192.168.1.11 a' /etc/hosts");

    // The name in the file of another machine does not get it, with or without that machine's correction.
    a.run("hostname a; router-hosts host add shed 192.168.1.14");
    for line in [
        "192.168.1.14 shed # 127.0.1.1 before router-hosts dns connect",
        "127.0.1.1 shed",
    ] {
        a.run(&format!("sed -i 's/^192.168.1.11 a.*/{line}/' /etc/hosts"));
        a.until("grep '^192.168.1.11 a' /etc/hosts");
        until_addresses(&a, "a. shed.", "192.168.1.11 192.168.1.14");
    }

    a.run("router-hosts host update nas.lan --ip 10.0.0.7");
    a.run("router-hosts host update apps.lan --ip 10.0.0.9");
    until_no_problem(&a, "FOLLOW_OLD_COPY");
}

#[test]
fn a_resolver_that_does_not_start_gets_its_files_back_and_no_second_attempt() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, ENTRIES);
    form_and_follow(&a, "nas.lan");
    a.run("echo 'to enable it' >/run/dnsmasq-rejects");
    fails_once(&a, "dnsmasq.service failed");

    // An edit of the settings may be the repair.
    a.run(&format!(
        "rm /run/dnsmasq-rejects; echo txt-record=note.lan,new >>{HOME}; systemctl restart dnsmasq"
    ));
    until_addresses(&a, "nas.lan", "10.0.0.17");
}

#[test]
fn a_resolver_that_stays_silent_gets_its_files_back() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, ENTRIES);
    form_and_follow(&a, "nas.lan");
    a.run(&format!(
        r#"cp /run/tools/systemctl /run/tools/stub; rm /run/tools/systemctl
        printf '%s\n' '#!/bin/sh' 'rm -f /etc/dnsmasq.d/mute' \
            '! grep -q enable {HOME} || echo except-interface=lo >/etc/dnsmasq.d/mute' 'exec stub "$@"' >/run/tools/systemctl
        chmod +x /run/tools/systemctl"#
    ));
    fails_once(&a, "stays silent");
}

/// Changes nas.lan, and checks that the job takes its change back for this `reason`.
#[track_caller]
fn fails_once(machine: &Machine, reason: &str) {
    let original = machine.run(&format!("cat {HOME}"));
    machine.run("router-hosts host update nas.lan --ip 10.0.0.17 --move");
    until_problem(machine, "FOLLOW_OUTDATED", reason);
    assert_eq!(machine.run(&format!("cat {HOME}")), original);
    assert_eq!(addresses(machine, "tv.lan"), "10.0.0.8");
    // The job makes a round at each start.
    machine.run("rm /etc/router-hosts/edits.json; systemctl restart router-hosts-root");
    machine.until("test -e /etc/router-hosts/edits.json");
    machine.until_job_rests();
    assert_eq!(machine.restarts(), "dnsmasq dnsmasq");
}

#[test]
fn unbound_loses_an_entry_without_a_restart_and_keeps_the_names_of_a_script() {
    let switch = Switch::boot();
    let a = Resolver::Unbound.machine(&switch, "a", 11);
    Resolver::Unbound.deploy(&a, ENTRIES);
    form_and_follow(&a, "nas.lan");
    a.run("unbound-control local_data vm1.lan A 10.0.0.31");

    // A restart would fail with this draft.
    a.run(
        "echo no-such-option: >/etc/unbound/unbound.conf.d/draft.conf
        router-hosts host update nas.lan --ip 10.0.0.17 --move
        router-hosts host update apps.lan --ip 10.0.0.19 --move",
    );
    let names = "nas.lan files.lan wiki.apps.lan tv.lan vm1.lan";
    until_addresses(
        &a,
        names,
        "10.0.0.17 10.0.0.17 10.0.0.19 10.0.0.8 10.0.0.31",
    );
    assert_eq!(a.restarts(), "");
}

#[test]
fn the_status_names_what_only_the_running_unbound_has() {
    let switch = Switch::boot();
    let a = Resolver::Unbound.machine(&switch, "a", 11);
    let b = with_dnsmasq(&switch, "b", 12);
    Resolver::Unbound.deploy(&a, ENTRIES);
    form(&a, &[&b]);
    allow_edits(&a, "nas.lan");
    a.run("router-hosts host add pc.lan 10.0.0.5 --wait");

    a.run("unbound-control local_data vm1.lan A 10.0.0.31");
    until_problem(
        &a,
        "FOLLOW_UNSUPPORTED",
        "vm1.lan (`unbound-control list_local_data`), because",
    );
}

#[test]
fn the_job_does_not_put_a_draft_into_force() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, ENTRIES);
    form_and_follow(&a, "nas.lan");

    a.run(
        "echo local=/ads.example/ >/etc/dnsmasq.d/draft
        router-hosts host update nas.lan --ip 10.0.0.17 --move",
    );
    until_problem(&a, "FOLLOW_OUTDATED", "changes in /etc/dnsmasq.d/draft");
    until_problem(&a, "FOLLOW_OUTDATED", "or take those changes back");
    assert_eq!(a.restarts(), "");

    a.run("systemctl restart dnsmasq");
    until_addresses(&a, "nas.lan", "10.0.0.17");
}

#[test]
fn a_file_that_was_just_saved_is_no_reason_to_ask_for_a_command() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, ENTRIES);
    form_and_follow(&a, "nas.lan");

    a.run(
        "echo local=/ads.example/ >/etc/dnsmasq.d/draft
        router-hosts record add '*.web.lan' A 10.0.0.9",
    );
    a.until("grep dnsmasq.d/draft /etc/router-hosts/edits.json");
    let report = a.run("cat /etc/router-hosts/edits.json");
    assert!(report.contains(r#""leaves_lines":false"#), "{report}");
}

#[test]
fn the_job_lets_pi_hole_end_its_own_restart_first() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    let lines = r#"pihole-FTL --config misc.dnsmasq_lines '["host-record=nas.lan,10.0.0.7"]'"#;
    pihole::install(&a, lines);
    form_and_follow(&a, "nas.lan");
    a.pause_job();
    a.run("router-hosts host update nas.lan --ip 10.0.0.17 --move --wait");
    until_problem(&a, "FOLLOW_OUTDATED", "nas.lan");

    // One start is for the user's edit, and one for that of the job.
    a.run(
        r#": >/var/lib/pihole/log
        pihole-FTL --config dns.cnameRecords '["video.lan,tv.lan"]'"#,
    );
    a.resume_job();
    a.until("! grep 10.0.0.7 /etc/pihole/pihole.toml");
    a.until_job_rests();
    until_addresses(&a, "nas.lan", "10.0.0.17");
    assert_eq!(
        a.run("grep -c 'started, version' /var/lib/pihole/log"),
        "2\n"
    );
    assert_eq!(a.restarts(), "");
}

#[test]
fn the_job_waits_for_valid_settings_and_for_a_command_and_leaves_a_read_only_file() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    a.run("echo 10.0.0.6 radio.lan >/etc/fixed; mount -o bind,ro /etc/fixed /etc/fixed");
    deploy(&a, &format!("{ENTRIES} addn-hosts=/etc/fixed"));
    form_and_follow(&a, "nas.lan");
    a.run("router-hosts host update radio.lan --ip 10.0.0.16 --move");
    until_problem(&a, "FOLLOW_OUTDATED", "/etc/fixed is read-only");

    a.run("echo no-such-option >/etc/dnsmasq.d/draft; router-hosts host update nas.lan --ip 10.0.0.17 --move");
    until_delay(&a, "bad option");
    a.run(
        "flock -s /etc/router-hosts sh -c 'rm /etc/dnsmasq.d/draft; until [ -e /run/done ]; do sleep 0.1; done' >/dev/null 2>&1 &",
    );
    until_delay(&a, "another command");
    assert_eq!(a.run(&format!("{DISABLED} {HOME}")), "");
    assert_eq!(a.restarts(), "");
    a.run("touch /run/done");
    until_addresses(&a, "nas.lan", "10.0.0.17");
}

/// Each write has a flush before and after its rename, and each check and restart is a child process.
#[test]
fn a_kill_at_any_step_leaves_files_that_start_and_the_next_run_ends_the_move() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    a.needs(&["/usr/bin/strace"]);
    a.run("for n in $(seq 40); do echo 10.0.1.$n h$n.lan; done >/etc/names");
    a.run("for n in $(seq 40); do echo cname=c$n.lan,h$n.lan; echo address=/h$n.lan/10.0.1.$n; done >/etc/dnsmasq.d/names");
    deploy(&a, "addn-hosts=/etc/names");
    form_and_follow(&a, "h1.lan");

    let mut number = 0;
    for call in ["fsync", "wait4"] {
        for count in 1.. {
            number += 1;
            let new = format!("10.0.2.{number}");
            a.pause_job();
            a.run(&format!(
                "router-hosts host update h{number}.lan --ip {new} --move --wait"
            ));
            // The job runs in the first thread of the root service, which is the only one that strace follows.
            a.run(&format!(
                "rm -f /run/calls
                strace -o /run/calls -e trace={call} -e inject={call}:signal=KILL:when={count} -p {ROOT_SERVICE} >/dev/null 2>&1 &
                echo $! >/run/strace.pid"
            ));
            // A paused job makes these calls, too.
            a.until(&format!(
                "grep -s killed /run/calls || grep 'TracerPid:.[1-9]' /proc/{ROOT_SERVICE}/status"
            ));
            a.resume_job();
            let has_line = format!(
                "grep 'h{number}.lan/fallback.*/{new}$' /etc/dnsmasq.d/router-hosts-connect.conf"
            );
            a.until(&format!("grep killed /run/calls || {has_line}"));
            a.until_job_rests();
            a.run("kill $(cat /run/strace.pid) || true");
            a.until("test ! -e /proc/$(cat /run/strace.pid)/exe");
            let was_killed = a.run("cat /run/calls").contains("killed by SIGKILL");
            a.run("dnsmasq --test -7 /etc/dnsmasq.d; systemctl restart router-hosts-root");

            let names = format!("h{number}.lan c{number}.lan www.h{number}.lan");
            a.until(&format!(
                "[ $(dig @127.0.0.1 +short {names} | grep -v lan | tee /dev/stderr | tr '\n' ,) = {new},{new},{new}, ]"
            ));
            a.until(&has_line);
            a.until_job_rests();
            let disabled = a.run(&format!("{DISABLED} /etc/names /etc/dnsmasq.d/names"));
            assert_eq!(disabled.lines().count(), 3 * number, "{call} {count}");
            if !was_killed {
                assert!(count > 3, "the job made only {count} calls of {call}");
                break;
            }
        }
    }
}

#[test]
fn after_a_kill_a_failed_restart_takes_the_entries_and_the_lines_back() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, ENTRIES);
    form_and_follow(&a, "apps.lan");
    let files = format!("cat {HOME} /etc/dnsmasq.d/router-hosts-connect.conf");
    let original = a.run(&files);
    a.run(
        r#"echo /fallback. >/run/dnsmasq-rejects
        cp /run/tools/systemctl /run/tools/stub; rm /run/tools/systemctl
        printf '%s\n' '#!/bin/sh' '[ $1 != restart ] || ! mkdir /run/killed || exec kill -9 $PPID' 'exec stub "$@"' >/run/tools/systemctl
        chmod +x /run/tools/systemctl
        router-hosts host update apps.lan --ip 10.0.0.19 --move"#,
    );
    a.until("test -e /run/killed");
    assert_ne!(a.run(&files), original);

    a.run("systemctl restart router-hosts-root");
    a.until("grep 'taken back' /var/lib/log");
    a.until_job_rests();
    assert_eq!(a.run(&files), original);
    assert_eq!(addresses(&a, "tv.lan"), "10.0.0.8");
}

#[test]
fn a_change_is_repeated_if_the_resolver_crashes_with_its_earlier_files_too() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    deploy(&a, ENTRIES);
    form_and_follow(&a, "apps.lan");
    a.run(
        r#"cp /run/tools/systemctl /run/tools/stub; rm /run/tools/systemctl
        printf '%s\n' '#!/bin/sh' '[ $1 = restart ] && mkdir /run/failed || exec stub "$@"' \
            '(sleep 3; stub stop dnsmasq; sleep 2; stub restart dnsmasq) >/dev/null 2>&1 & exit 1' >/run/tools/systemctl
        chmod +x /run/tools/systemctl
        router-hosts host update apps.lan --ip 10.0.0.19 --move"#,
    );
    a.until("grep 'taken back' /var/lib/log");
    a.until(&format!("{DISABLED} {HOME} | grep apps.lan"));
    until_addresses(&a, "apps.lan", "10.0.0.19");
}

/// FTL tests no file before it restarts itself, and a test would not find this fault.
#[test]
fn a_pi_hole_that_does_not_start_gets_its_files_back() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    pihole::install(
        &a,
        r#"printf '%s\n' '#!/bin/sh' '! grep -qs fallback /etc/pihole/lines.router-hosts || printf "%s\n" bind-interfaces listen-address=192.0.2.9' >/run/fault
        chmod 755 /run/fault
        pihole-FTL --config misc.dnsmasq_lines '["conf-script=/run/fault", "address=/apps.lan/10.0.0.9", "host-record=tv.lan,10.0.0.8"]'"#,
    );
    form_and_follow(&a, "apps.lan");
    let files = "pihole-FTL --config misc.dnsmasq_lines; cat /etc/pihole/lines.router-hosts";
    let original = a.run(files);
    a.run("router-hosts host update apps.lan --ip 10.0.0.19 --move");

    // The job waits 60 s for a start. A second such wait would exceed that of the test.
    a.until("! dig @127.0.0.1 +time=1 +tries=1 tv.lan");
    a.until("grep 'taken back' /var/lib/log");
    a.until_job_rests();
    assert_eq!(a.run(files), original);
    assert_eq!(addresses(&a, "tv.lan"), "10.0.0.8");
    until_problem(&a, "FOLLOW_OUTDATED", "has not opened its DNS port");
}

with_each_resolver!(an_entry_in_a_block_list_is_followed_but_cannot_move);

fn an_entry_in_a_block_list_is_followed_but_cannot_move(resolver: Resolver) {
    let switch = Switch::boot();
    let a = resolver.machine(&switch, "a", 11);
    let entry = resolver.text("host-record=radio.lan,10.0.0.6");
    a.run(&format!(
        "{{ printf %s '{entry}'; seq -f '# %070.0f' 70000; }} >/etc/large"
    ));
    resolver.deploy(&a, "host-record=nas.lan,10.0.0.7 conf-file=/etc/large");
    form_and_follow(&a, "nas.lan");
    a.fails(
        "router-hosts host update radio.lan --ip 10.0.0.16",
        &["cannot be disabled", "too large"],
    );
}

#[test]
fn pi_hole_loses_a_moved_line_beside_its_shared_list() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    pihole::install(&a, r#"pihole-FTL --config dns.hosts '["10.0.0.8 tv.lan"]'"#);
    form(&a, &[]);
    a.run(
        r#"router-hosts dns follow
        pihole-FTL --config misc.dnsmasq_lines '["conf-dir=/etc/pihole,*.router-hosts",
            "cname=video.lan,tv.lan", "address=/apps.lan/b.lan/10.0.0.9"]'"#,
    );
    until_addresses(&a, "video.lan", "10.0.0.8");
    allow_edits(&a, "apps.lan");

    // Pi-hole would not start again with a file that it has not loaded yet.
    a.run(
        "echo no-such-option >/etc/pihole/draft.router-hosts
        router-hosts host update apps.lan --ip 10.0.0.19 --move",
    );
    until_delay(&a, "bad option");
    a.run("rm /etc/pihole/draft.router-hosts");
    let names = "apps.lan wiki.apps.lan wiki.b.lan video.lan";
    until_addresses(&a, names, "10.0.0.19 10.0.0.19 10.0.0.9 10.0.0.8");
    until_disabled(&a, "apps.lan");
    let settings = a.run("cat /etc/pihole/pihole.toml");
    assert!(!settings.contains("address=/"), "{settings}");
    for kept in ["cname=video.lan", "10.0.0.8 tv.lan"] {
        assert!(settings.contains(kept), "{settings}");
    }
    a.until("router-hosts status");

    a.run("systemctl stop router-hosts; router-hosts dns withdraw");
    until_addresses(&a, "wiki.b.lan wiki.apps.lan", "10.0.0.9 10.0.0.19");
}

#[test]
fn on_openwrt_the_job_waits_for_luci() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    a.run(OPENWRT);
    a.run(
        "printf '%s\n' 'config dnsmasq' 'option domain home' 'option expandhosts 1' 'list address /apps.lan/192.168.1.6' \
            'config dhcp lan' 'option dhcpv6 server' 'config domain' 'option ip 192.168.1.8' 'option name nas' \
            'config cname' 'option cname files.home' 'option target nas.home' \
            'config host' 'option name tv' 'option dns 1' 'option mac 00:00:5e:00:53:01' 'option ip 192.168.1.7' \
            'config host' 'option name radio' 'option mac 00:00:5e:00:53:02' 'option ip 192.168.1.9' 'option tag guest' \
            >/etc/config/dhcp
        echo 192.168.1.5 addon.home >/tmp/hosts/addon
        printf '%s\n' no-resolv expand-hosts dhcp-leasefile=/run/leases dhcp-range=192.168.1.50,192.168.1.99 >/etc/dnsmasq.conf
        /etc/init.d/dnsmasq restart",
    );
    form(&a, &[]);
    allow_edits(&a, "nas.home");
    for name in ["tv.home", "apps.lan"] {
        until_movable(&a, name);
    }
    for (name, why) in [("radio.home", "options"), ("addon.home", "generated")] {
        let update = format!("router-hosts host update {name} --ip 192.168.1.30");
        a.fails(&update, &["cannot be disabled", why]);
    }

    a.run(
        "mkdir -p /var/run/rpcd/uci-1; echo dhcp.lan.start=9 >/var/run/rpcd/uci-1/dhcp
        router-hosts host update nas.home --ip 192.168.1.18 --move
        router-hosts host update tv.home --ip 192.168.1.17 --move
        router-hosts host update apps.lan --ip 192.168.1.16 --move",
    );
    until_delay(&a, "LuCI has pending edits");
    assert_eq!(a.run(&format!("{DISABLED} /etc/config/dhcp")), "");

    // `apply` without a rollback leaves a snapshot, for whose confirmation rpcd does not wait.
    a.run(
        "echo no-such-option >>/etc/dnsmasq.conf
        echo 'case $* in *confirm*) exit 5 ;; esac' >>/run/tools/ubus
        mv /var/run/rpcd/uci-1 /var/run/rpcd/snapshot-files",
    );
    until_delay(&a, "bad option");
    a.run("sed -i /no-such/d /etc/dnsmasq.conf");
    let names = "files.home tv.home wiki.apps.lan";
    until_addresses(&a, names, "192.168.1.18 192.168.1.17 192.168.1.16");
    a.run("grep -x 'option name radio' /etc/config/dhcp");

    a.run("/etc/init.d/router-hosts stop; router-hosts dns withdraw");
    until_addresses(&a, names, "192.168.1.18 192.168.1.17 192.168.1.16");

    // A later edit in LuCI gives one address.
    a.run("sed -i '/^#/!s/1.18/1.28/; T; :rest; n; b rest' /etc/config/dhcp; /etc/init.d/dnsmasq restart");
    let rows = a.run("grep -v '^#' /etc/config/dhcp | grep 'name.*nas'");
    assert_eq!(rows, "\toption name 'nas'\n");
    until_addresses(&a, "nas.home nas", "192.168.1.28 192.168.1.28");
}

#[test]
fn on_openwrt_a_wildcard_for_the_whole_domain_moves_beside_generated_hosts() {
    let switch = Switch::boot();
    let a = machine(&switch, "a", 11);
    a.run(OPENWRT);
    a.run(
        "printf '%s\n' 'config dnsmasq' 'list address /lan/192.168.1.6' \
            'config domain' 'option ip 192.168.1.8' 'option name nas.lan' >/etc/config/dhcp
        echo 192.168.1.5 addon.lan >/tmp/hosts/addon
        echo no-resolv >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart",
    );
    form_and_follow(&a, "nas.lan");
    a.run("router-hosts record update '*.lan' A 192.168.1.16 --move");
    let names = "wiki.lan nas.lan addon.lan";
    until_addresses(&a, names, "192.168.1.16 192.168.1.8 192.168.1.5");
    until_disabled(&a, "lan");
}

#[test]
fn a_boot_with_cloud_init_does_not_bring_a_moved_entry_back() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    a.run(
        "printf '%s\n' \"# Your system has configured 'manage_etc_hosts' as True.\" '127.0.0.1 localhost' '10.0.0.7 nas.lan' |
            tee /run/template >/etc/hosts
        systemctl restart dnsmasq",
    );
    form_and_follow(&a, "nas.lan");
    a.run("router-hosts host update nas.lan --ip 10.0.0.17 --move");
    until_disabled(&a, "nas.lan");

    a.run("systemctl stop router-hosts; cp /run/template /etc/hosts; systemctl restart router-hosts-root");
    assert_eq!(
        a.run(&format!("{DISABLED} /etc/hosts")),
        "10.0.0.7 nas.lan\n"
    );
}

/// Forms a cluster of one, and calls [`allow_edits`].
#[track_caller]
fn form_and_follow(machine: &Machine, name: &str) {
    form(machine, &[]);
    allow_edits(machine, name);
}

/// Follows the resolver, and waits until `name` can move. It forgets the restarts so far.
#[track_caller]
pub(super) fn allow_edits(machine: &Machine, name: &str) {
    machine.run("router-hosts dns follow --entries follow");
    until_movable(machine, name);
    machine.restarts();
}

#[track_caller]
fn until_movable(machine: &Machine, name: &str) {
    machine.until(&format!(
        "router-hosts host get {name} -f json | grep resolver:movable || {{ cat /etc/router-hosts/edits.json >&2; false; }}"
    ));
}

/// Waits until the job has completed the change that disables `name`.
#[track_caller]
fn until_disabled(machine: &Machine, name: &str) {
    machine.until(&format!(
        "router-hosts explain {name} -f table | grep disabled"
    ));
}

/// Waits until the report of the job has these `words`. The status shows a delay only after 30 s.
#[track_caller]
fn until_delay(machine: &Machine, words: &str) {
    machine.until(&format!("grep '{words}' /etc/router-hosts/edits.json"));
}
