//! How the receiver takes records: the forms of their lines, the restarts of dnsmasq, and the flash.

use super::disturbance::{offer, offer_after};
use super::*;
use std::time::Duration;

const RUN: &str = "/var/run/router-hosts-copy";
const PID: &str = "cat /tmp/run/dnsmasq.pid";

#[test]
fn only_changed_records_restart_dnsmasq_and_they_outlast_a_reboot() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let mut router = Router::boot(&switch, 2);
    router.run(
        "echo dhcp-range=192.168.1.100,192.168.1.199 >/etc/ranges
        echo '0 02:00:00:00:00:01 192.168.1.120 phone *' >/tmp/dhcp.leases
        /etc/init.d/dnsmasq restart; touch /tmp/other-server",
    );
    let before = router.files();
    router.add(&node);
    until(|| router.try_run(&format!("grep nas.lan {HOME}/hosts")));
    router.run(&format!("test ! -e {RUN}/restarted"));

    let began = Instant::now();
    node.run("router-hosts record add '*.apps.lan' A 192.168.1.9 --wait=answering");
    assert_eq!(
        dig(&node, 2, "wiki.apps.lan phone.lan"),
        "192.168.1.9 192.168.1.120"
    );
    router.run("grep dhcp-range /var/etc/dnsmasq.conf.main");
    let pid = router.run(PID);
    let writes = router.writes();
    node.run("router-hosts host add tv.apps.lan 192.168.1.7 --wait=answering");
    assert_eq!(router.run(PID), pid);

    // The second restart waits, which is no reason for a warning. The long text fills a line.
    let odd = r#""a\010port=0\000 # ,\"$(b)\\\255""#;
    let long = format!("\"{}\" \"{}\"", "x".repeat(255), "y".repeat(232));
    let said = node.run(&format!(
        "router-hosts record add odd.lan TXT '{odd}' -f table 2>&1"
    ));
    let mut warnings = said.lines().filter(|line| line.contains("warning"));
    let is_of_node = |line: &str| line.contains("dnsmasq on attic gets odd.lan TXT only while");
    assert!(warnings.all(is_of_node), "{said}");
    node.run(&format!(
        "router-hosts record add long.lan TXT '{long}' --wait=answering"
    ));
    assert_eq!(
        dig(&node, 2, "odd.lan TXT long.lan TXT"),
        format!("{odd} {long}")
    );
    assert!(began.elapsed() >= Duration::from_secs(10));
    node.run("dig @192.168.1.2 odd.lan A | grep NOERROR");
    assert_eq!(router.writes(), writes);

    node.run("systemctl stop router-hosts");
    router.reboot();
    assert_eq!(dig(&node, 2, "odd.lan TXT"), odd);
    assert_eq!(dig(&node, 2, "wiki.apps.lan"), "192.168.1.9");
    router.run(&format!("sh {HOME}/setup remove"));
    assert_eq!(dig(&node, 2, "wiki.apps.lan"), "");
    assert_eq!(router.files(), before);
}

#[test]
fn the_first_records_outlast_a_power_cut_right_after_router_add() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    node.run("router-hosts record add '*.apps.lan' A 192.168.1.9");
    let mut router = Router::boot(&switch, 2);
    router.add(&node);
    router.power_off();
    node.run("systemctl stop router-hosts");
    router.power_on();
    until_answers(&node, 2, "wiki.apps.lan", "192.168.1.9");
}

#[test]
fn the_saved_copy_hides_no_newer_entry_after_a_power_cut() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    node.run(
        "for name in cam tv phone files same; do router-hosts host add $name.lan 10.0.0.1 --alias old-$name.lan; done
        router-hosts record add '*.dev.lan' A 10.0.0.2
        router-hosts record add '*.apps.lan' A 10.0.0.3
        router-hosts record add git.lan CNAME same.lan",
    );
    let mut router = Router::boot(&switch, 2);
    router.add(&node);
    until(|| router.try_run(&format!("grep same.lan {HOME}/hosts")));
    node.run("systemctl stop router-hosts");

    router.run(
        "mkdir -p /etc/config
        printf '%s\n' 'config dnsmasq' 'option domain lan' \"list address '/dev.lan/10.0.0.12'\" \
            'config domain' 'option name Cam.lan' 'option ip 10.0.0.11' \
            'config host' 'option name phone' 'option mac 02:00:00:00:00:50' 'option ip 10.0.0.13' 'option dns 1' \
            'config host' 'option name same' 'option mac 02:00:00:00:00:51' 'option ip 10.0.0.1' \
            'config cname' 'option cname git.lan' 'option target old-tv.lan' \
            'config cname' 'option cname files.lan' 'option target cam.lan' >/etc/config/dhcp
        printf '%s\n' host-record=tv.lan,10.0.0.14 '# host-record=old-cam.lan,10.0.0.15' >/etc/dnsmasq.conf",
    );
    router.power_off();
    router.power_on();
    until_answers(&node, 2, "wiki.dev.lan", "10.0.0.12");
    assert_eq!(
        dig(&node, 2, "cam.lan phone.lan tv.lan files.lan git.lan"),
        "10.0.0.11 10.0.0.13 10.0.0.14 cam.lan. 10.0.0.11 old-tv.lan. 10.0.0.1"
    );
    assert_eq!(
        dig(&node, 2, "wiki.apps.lan same.lan old-cam.lan"),
        "10.0.0.3 10.0.0.1 10.0.0.1"
    );
}

#[test]
fn a_removal_waits_for_the_restart_with_new_records() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.add(&node);
    // dnsmasq stays stopped until the removal has begun.
    router.run(&format!(
        "sed -i '/^start() /a touch /tmp/starting; while [ -d {RUN} -a ! -d {RUN}/restarting ]; do usleep 20000; done' /etc/init.d/dnsmasq
        sed -i '/^    dnsmasq -C/a if [ -d {RUN} ]; then echo receiver; else echo removal; fi >>/tmp/starts' /etc/init.d/dnsmasq"
    ));
    node.run("router-hosts record add '*.apps.lan' A 192.168.1.9");
    until(|| router.try_run("test -e /tmp/starting"));

    node.run("router-hosts router remove 192.168.1.2 --drop-names");
    assert_eq!(router.run("cat /tmp/starts"), "receiver\nremoval\n");
    assert_eq!(dig(&node, 2, "wiki.apps.lan"), "");
}

#[test]
fn the_receiver_keeps_its_records_after_other_lines_a_failed_test_and_a_failed_start() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.add(&node);
    node.run("systemctl stop router-hosts");
    let send = |text: &str| {
        router.run(&format!("rm -f {RUN}/restarted"));
        offer(&router, "records", text, "B 9")
    };
    assert_eq!(send("address=/*.apps.lan/192.168.1.9"), "ok");
    assert_eq!(
        offer(&router, "records", "cname=a.lan,nas.lan", "B 10"),
        "later"
    );
    let pid = router.run(PID);

    let long_comment = format!("# {}no-hosts", "x".repeat(1022));
    let long_record = format!("dns-rr=a.lan,16,{}", "00".repeat(493));
    for text in [
        "port=0",
        "conf-file=/etc/dnsmasq.conf",
        "txt-record=a.lan,text",
        "address=/#/192.168.1.9",
        "cname=a.lan,nas.lan port=0",
        r"cname=a.lan,nas.lan\nport=0",
        r"cname=a.lan,nas.lan\rport=0",
        r"cname=a.lan,nas.lan\000port=0",
        r"cname=a.lan,n\377s.lan",
        &long_comment,
        &long_record,
    ] {
        assert_eq!(send(text), "failed lines", "{text}");
    }

    router.run("echo cname=own.lan,nas.lan >/etc/dnsmasq.conf");
    for (text, fault) in [
        ("address=/a.lan/1.2", "ad address"),
        ("cname=own.lan,tv.lan", "duplicate CNAME"),
    ] {
        let reply = send(text);
        assert!(
            reply.starts_with("rejected") && reply.contains(fault),
            "{reply}"
        );
    }
    assert_eq!(router.run(PID), pid);

    router.run(
        "sed -i 's,^    dnsmasq -C,grep -q fatal /tmp/dnsmasq.main.d/* || &,' /etc/init.d/dnsmasq",
    );
    let rejection = "rejected it has not started with the new ones; see its log";
    assert_eq!(send("cname=fatal.lan,nas.lan"), rejection);
    assert_eq!(dig(&node, 2, "wiki.apps.lan fatal.lan"), "192.168.1.9");
    let pid = router.run(PID);
    assert_eq!(send("cname=fatal.lan,nas.lan"), rejection);
    assert_eq!(router.run(PID), pid);

    // A start that fails through an edit at that moment says nothing about the earlier settings.
    router.run(
        "touch /tmp/typing
        sed -i '/^start() {/a ! rm /tmp/typing || echo cname=typed.lan,tv.lan >>/etc/dnsmasq.conf' /etc/init.d/dnsmasq",
    );
    assert_eq!(send("cname=typed.lan,nas.lan"), rejection);
    router.run("sed -i /typed.lan/d /etc/dnsmasq.conf");
    assert_eq!(send("cname=typed.lan,nas.lan"), "ok");
    router.run(&format!("rm {RUN}/restarted"));

    // A typo that is newer than the last `look` holds the records back only until it is corrected.
    let typo = r#"echo look >&3; while read -r line && [ "$line" != ok ]; do :; done
        echo dhcp-hots=1 >>/etc/dnsmasq.conf"#;
    let text = "cname=b.lan,nas.lan";
    let reply = offer_after(&router, typo, "records", text, "B 9");
    assert!(reply.contains("bad option"), "{reply}");
    router.run("sed -i /dhcp-hots/d /etc/dnsmasq.conf");
    assert_eq!(send(text), "ok");
}

#[test]
fn a_typo_on_the_router_holds_back_the_records_until_it_is_corrected() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let linux = linux(&switch, "");
    // This dnsmasq has no directory for further settings.
    linux.run("sed 's/ -7 .*//' /run/tools/systemctl >/run/changed; cat /run/changed >/run/tools/systemctl; systemctl restart dnsmasq");
    add_linux(&node, &linux);
    linux.run("grep ^conf-file= /etc/dnsmasq.conf; echo dhcp-hots=1 >>/etc/dnsmasq.conf");
    linux.restarts();

    node.run("router-hosts record add '*.apps.lan' A 192.168.1.9; router-hosts host add tv.lan 192.168.1.7");
    until_answers(&node, 2, "tv.lan wiki.apps.lan", "192.168.1.7");
    node.until("router-hosts status | grep 'keeps its earlier records.*bad option at line'");
    assert_eq!(linux.restarts(), "");
    linux.run("sed -i /dhcp-hots/d /etc/dnsmasq.conf");
    until_answers(&node, 2, "wiki.apps.lan", "192.168.1.9");
    add_fallback_lines(&node);
    until_no_problem(&node);
}
