//! Reservations at real dnsmasq servers, on nodes and on a small router, for a device with `udhcpc`.

use std::process::Command;
use std::time::Instant;
use test_support::{needs, script};

use serde_json::{Value, json};

use crate::support::namespaces::Machine;
use crate::support::small_router::{SSH_SETTINGS, SmallRouter, TYPING};
use crate::support::{Switch, wait_for};

const DIRECTORY: &str = "/etc/router-hosts-reservations";
const ON_ROUTER: &str = "/etc/router-hosts-copy/reservations";
const ADD_ROUTER: &str =
    "router-hosts router add 192.168.1.2 --kind openwrt --name hall --entries leave";

#[test]
fn the_web_ui_reserves_undoes_and_rolls_back_at_a_connected_dnsmasq() {
    needs::programs(&["chromium", "node"]);
    let lan = Lan::boot();
    let attic = lan.server(11, "");
    init(&attic);
    let link = attic.json("router-hosts web -f json");

    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/web/connected.js");
    let browser = Command::new("nsenter")
        .arg(format!("--net=/proc/{}/ns/net", attic.process()))
        .args(["node", script, link["url"].as_str().unwrap(), &mac(1)])
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&browser.stderr);
    assert!(browser.status.success(), "{errors}");
    lan.until_gets(&["attic"], 1, Some(20));
}

#[test]
fn a_device_gets_its_address_from_each_server_through_changes_and_reboots() {
    let lan = Lan::boot();
    let (attic, cellar) = (lan.server(11, ""), lan.server(12, ""));
    let (_network, mut hall) = lan.router("");
    init(&attic);
    let invited = attic.json("router-hosts cluster invite -f json");
    cellar.run(&format!(
        "router-hosts cluster join {} --name cellar --address 192.168.1.12 --connect --entries leave",
        invited["token"]
    ));
    attic.run(&format!("{TYPING} {ADD_ROUTER}"));
    let all = ["attic", "cellar", "hall"];

    attic.run(&add("printer.lan", 20, 1));
    until_states(
        &cellar,
        "printer.lan",
        json!(["written", "written", "written"]),
    );
    assert_eq!(reservation(&cellar, "printer.lan")["leased"], false);
    lan.until_gets(&all, 1, Some(20));
    cellar.until(
        "router-hosts host get printer.lan -f table | grep 'lease  *the device has the address'",
    );

    // The time includes the requests of the device.
    for number in [30, 23] {
        cellar.run(&format!(
            "router-hosts host update printer.lan --ip 192.168.1.{number}"
        ));
        let began = Instant::now();
        lan.until_gets(&all, 1, Some(number));
        eprintln!("all servers give the address after {:?}", began.elapsed());
    }

    // A host without a MAC writes no reservations.
    let marks = || {
        let mark = |directory| format!("stat -c '%i %z' {directory} {directory}/*");
        [attic.run(&mark(DIRECTORY)), hall.run(&mark(ON_ROUTER))]
    };
    let before = marks();
    attic.run("router-hosts host add tv.lan 192.168.1.7; router-hosts host update printer.lan --comment laser");
    until_states(
        &attic,
        "printer.lan",
        json!(["written", "written", "written"]),
    );
    assert_eq!(marks(), before);

    let deleted = attic.json("router-hosts host delete printer.lan -f json");
    lan.until_gets(&all, 1, None);
    // A server that is off has the change at its start.
    cellar.run("systemctl stop dnsmasq");
    attic.run(&format!("router-hosts undo {}", deleted["revision"]));
    lan.until_gets(&["attic", "hall"], 1, Some(23));
    cellar.until(&format!("grep 192.168.1.23 {DIRECTORY}/*"));

    for node in [&attic, &cellar] {
        node.run("systemctl stop router-hosts; systemctl stop dnsmasq; rm /var/lib/misc/*; systemctl restart dnsmasq");
    }
    hall.power_off();
    hall.power_on();
    assert_eq!(all.map(|server| lan.gets(server, 1)), [Some(23); 3]);
}

#[test]
fn a_dnsmasq_that_gets_its_range_after_the_connection_gives_the_reserved_address() {
    let lan = Lan::boot();
    let attic = lan.0.add_machine(11);
    attic.run("mkdir /var/lib/misc; echo no-resolv >/etc/dnsmasq.conf; systemctl restart dnsmasq");
    init(&attic);
    assert_eq!(attic.run("ss -Hlun sport = :67"), "");
    let warned = warnings(&attic, &add("printer.lan", 20, 1));
    assert!(warned.contains("no DHCP server gets"), "{warned}");
    attic.until(&format!("grep 192.168.1.20 {DIRECTORY}/*"));

    let settings = settings("no-resolv domain=lan address=/apps.lan/192.168.1.9");
    attic.run(&format!("{settings}; systemctl restart dnsmasq"));
    assert_eq!(lan.gets("attic", 1), Some(20));
    until_states(&attic, "printer.lan", json!(["written"]));
    attic.run("router-hosts dns connect --apply");
}

#[test]
fn the_reservations_of_the_user_win_and_no_host_keeps_dnsmasq_from_starting() {
    let lan = Lan::boot();
    let (other, same) = (
        format!("{},192.168.1.30,nas,2h", mac(1)),
        format!("{},192.168.1.23", mac(3)),
    );
    let own = format!(
        "dhcp-host={other} dhcp-host={same} dhcp-host=radio,192.168.1.22 dhcp-hostsfile=/etc/mine"
    );
    let attic = lan.server(11, &own);
    let (_network, hall) = lan.router(&own);
    hall.run("sed -i s/1.100,192.168.1.199/1.200,192.168.1.249/ /etc/dnsmasq.conf; /etc/init.d/dnsmasq restart");
    let mine = format!(
        "echo {},192.168.1.34 >/etc/mine; kill -HUP $(cat /var/run/dnsmasq.pid /run/dnsmasq/*.pid 2>/dev/null)",
        mac(4)
    );
    attic.run(&mine);
    hall.run(&mine);
    init(&attic);
    attic.run(&format!("{TYPING} {ADD_ROUTER}"));
    for (name, number, device) in [
        ("nas.lan", 21, 1),
        ("tv.lan", 22, 2),
        ("same.lan", 23, 3),
        ("listed.lan", 24, 4),
        ("ignore", 25, 5),
        ("12h", 25, 5),
        ("server.lan", 11, 6),
    ] {
        attic.run(&add(name, number, device));
    }
    until_states(&attic, "server.lan", json!(["failed", "written"]));
    until_states(&attic, "same.lan", json!(["own", "own"]));
    // No device can have these addresses. Only an import does not refuse them.
    for address in ["192.168.1.0", "192.168.1.255", "127.0.0.1"] {
        attic.run(&format!(
            "router-hosts host add all.lan {address} --mac {} -f json 2>&1 | grep MAC_NOT_POSSIBLE
            router-hosts host update server.lan --ip {address} -f json 2>&1 | grep MAC_NOT_POSSIBLE",
            mac(8)
        ));
    }
    for (name, address) in [("all.lan", "192.168.1.0"), ("server.lan", "192.168.1.255")] {
        let file = format!(
            "owner: git\nhosts:\n  {name}: {{ip: {address}, mac: \"{}\"}}",
            mac(8)
        );
        attic.fails(
            &format!("echo '{file}' | router-hosts apply - --force"),
            &[&format!("{address} cannot be reserved for {name}")],
        );
    }
    attic.run(&format!(
        "echo dhcp-host={},all.lan,192.168.1.255 >/tmp/all.conf
        router-hosts import /tmp/all.conf --from dnsmasq -f table 2>&1 | grep 'do not give 192.168.1.255'",
        mac(8)
    ));
    until_states(&attic, "all.lan", json!(["failed", "failed"]));
    for name in ["nas.lan", "tv.lan", "listed.lan"] {
        until_states(&attic, name, json!(["overridden", "overridden"]));
    }
    let status = attic.json("router-hosts status -f json");
    assert_eq!(status["verdict"], "healthy", "{status}");
    for server in ["attic", "hall"] {
        let words = format!(
            "{server} uses its own `{other}` instead of {},192.168.1.21 for nas.lan",
            mac(1)
        );
        assert!(status["problems"].to_string().contains(&words), "{status}");
    }
    attic.run("systemctl restart dnsmasq");
    hall.run("/etc/init.d/dnsmasq restart");
    for server in ["attic", "hall"] {
        let got = [1, 2, 3, 4, 5, 8].map(|device| lan.gets(server, device));
        assert_eq!(
            got,
            [Some(30), None, Some(23), Some(34), Some(25), None],
            "{server}"
        );
    }

    // The remedy.
    attic.run("sed -i /,nas,/d /etc/dnsmasq.conf; systemctl restart dnsmasq");
    hall.run("sed -i /,nas,/d /etc/dnsmasq.conf; /etc/init.d/dnsmasq restart");
    lan.until_gets(&["attic", "hall"], 1, Some(21));
    attic.until(&script::lacks("router-hosts status", "nas.lan"));
}

#[test]
fn a_change_warns_and_each_removal_takes_the_reservations_away() {
    let lan = Lan::boot();
    let attic = lan.server(11, "");
    let (_network, hall) = lan.router("");
    let warnings = |command: &str| warnings(&attic, command);
    init(&attic);
    // As after an upgrade: the server was connected before it had the step.
    attic.run(
        r"sed -i '/^\[reservations\]/d' /etc/router-hosts/node.toml
        sed -i /router-hosts-reservations/d /etc/router-hosts/node.toml /etc/dnsmasq.d/router-hosts-connect.conf
        systemctl restart dnsmasq; systemctl restart router-hosts",
    );
    attic.until("router-hosts host list");
    let unserved = warnings(&add("printer.lan", 20, 1));
    assert!(unserved.contains("no DHCP server gets"), "{unserved}");
    assert_eq!(lan.gets("attic", 1), None);
    until_states(&attic, "printer.lan", json!(["not_connected"]));
    let suggests = "router-hosts doctor -f json | grep 'reservations of hosts'";
    attic.until(suggests);
    let lacks = "grep 'attic lacks 1 reservation'";
    attic.until(&format!("router-hosts status | {lacks}"));
    attic.run(&format!(
        "router-hosts doctor -f json | {lacks} | grep 'attic'"
    ));

    attic.run("router-hosts dns connect --apply");
    lan.until_gets(&["attic"], 1, Some(20));
    attic.until(&script::lacks(
        "router-hosts doctor -f json",
        "'reservations of hosts'",
    ));
    attic.until(&script::lacks(
        "router-hosts status",
        "'attic lacks 1 reservation'",
    ));
    attic.run("router-hosts dns connect --apply -f table | grep 'No step is missing'");

    let pool = lan.asks("attic", 2);
    attic.until("router-hosts lease list | grep device2");
    let taken = warnings(&add("tv.lan", pool, 3));
    // The name of the lease is not compared: dnsmasq replaces it with that of the host.
    let words = format!("{}, until 20", mac(2));
    let begin = format!("attic has leased 192.168.1.{pool} to another device");
    assert!(taken.contains(&begin), "{taken}");
    assert!(taken.contains(&words), "{taken}");
    assert!(!taken.contains("no DHCP server gets"), "{taken}");
    assert!(
        reservation(&attic, "tv.lan")["lease"]
            .to_string()
            .contains(&words)
    );
    let undo = format!(
        "router-hosts undo {}",
        attic.json("router-hosts host delete tv.lan -f json")["revision"]
    );
    assert!(warnings(&undo).contains(&words));

    attic.run(&format!(
        "mount --bind -o ro {DIRECTORY} {DIRECTORY}; {}",
        add("tablet.lan", 24, 4)
    ));
    until_states(&attic, "tablet.lan", json!(["failed"]));
    attic.run(&format!(
        "router-hosts status | grep 'keeps its old reservations'; umount {DIRECTORY}"
    ));
    lan.until_gets(&["attic"], 4, Some(24));

    let files = "find /etc -type f -exec sha256sum {} + | sort";
    let before = hall.run(files);
    attic.run(&format!("{TYPING} {ADD_ROUTER}; {TYPING} {ADD_ROUTER}"));
    lan.until_gets(&["hall"], 1, Some(20));
    let removes = |command: &str| {
        let printed = attic.run(&format!("{command} -f table 2>&1"));
        let line = format!("\ndhcp-host={},192.168.1.20\n", mac(1));
        let count = printed.matches("\ndhcp-host=").count();
        let words = format!("{count} devices lose their fixed addresses");
        assert!(
            printed.contains(&line) && printed.contains(&words),
            "{printed}"
        );
    };
    removes("router-hosts router remove hall --drop-names");
    assert_eq!((hall.run(files), lan.gets("hall", 1)), (before, None));

    // The scripts of the packages run these commands.
    let node_has_none = format!("test ! -e {DIRECTORY}/router-hosts");
    attic.run(&format!(
        "systemctl stop router-hosts; router-hosts dns withdraw; {node_has_none}"
    ));
    lan.until_gets(&["attic"], 1, Some(20));
    attic.run("router-hosts dns withdraw --undo; systemctl restart router-hosts");
    attic.until(&format!(
        "test -e {DIRECTORY}/router-hosts; router-hosts host list"
    ));
    lan.until_gets(&["attic"], 1, Some(20));

    removes("router-hosts dns connect --undo");
    attic.run(&node_has_none);
    assert_eq!(lan.gets("attic", 1), None);
    attic.run("router-hosts dns connect --apply");
    lan.until_gets(&["attic"], 1, Some(20));
    removes("router-hosts cluster leave --yes --drop-names");
    attic.run(&format!("test ! -e {DIRECTORY}"));
    assert_eq!(lan.gets("attic", 1), None);
}

#[test]
fn no_server_gives_an_address_that_another_one_has_leased() {
    let lan = Lan::boot();
    let attic = lan.server(11, "");
    let (_network, hall) = lan.router("");
    init(&attic);
    attic.run(&format!("{TYPING} {ADD_ROUTER}; {}", add("nas.lan", 20, 1)));
    until_states(&attic, "nas.lan", json!(["written", "written"]));

    // A device without a name.
    let pool = lan.asks_with("attic", 2, "");
    attic.run(&add("probe.lan", 99, 2));
    attic.until("router-hosts host get probe.lan | grep 'its lease is for'");
    let taken = warnings(&attic, &add("plug.lan", pool, 3));
    assert!(
        taken.contains(&format!("another device, {}, until", mac(2))),
        "{taken}"
    );
    until_states(&attic, "plug.lan", json!(["held_back", "held_back"]));
    for server in ["attic", "hall"] {
        // Both servers have one range, and the address from it depends on the MAC.
        assert_ne!(lan.asks(server, 3), pool, "{server}");
    }
    attic.until("router-hosts status | grep 'plug.lan lacks its reserved address'");
    // The stub of systemctl lacks `start`.
    let ends_lease = taken.split('`').nth(1).unwrap();
    attic.run(&ends_lease.replace(" start ", " restart "));
    until_states(&attic, "plug.lan", json!(["written", "written"]));
    assert_eq!(lan.asks("hall", 3), pool);

    // dnsmasq has named the lease after the host.
    assert_eq!(lan.gets("attic", 1), Some(20));
    attic.until("router-hosts lease list | grep nas.lan");
    let renamed = warnings(
        &attic,
        "router-hosts host update nas.lan --hostname box.lan",
    );
    assert!(!renamed.contains("still resolves"), "{renamed}");
    attic.until("router-hosts lease list | grep box.lan");
    let kept = warnings(&attic, "router-hosts host delete box.lan");
    assert!(
        kept.contains("box.lan still resolves, to 192.168.1.20"),
        "{kept}"
    );

    // So does a host without a MAC.
    let pool = lan.asks("attic", 7);
    attic.until("router-hosts lease list | grep device7.lan");
    let add_at = |name| {
        warnings(
            &attic,
            &format!("router-hosts host add {name} 192.168.1.{pool}"),
        )
    };
    assert!(!add_at("git.example.lan").contains("LEASE_RENAMED"));
    attic.run("router-hosts host delete git.example.lan");
    assert!(add_at("git.lan").contains("device7.lan can stop resolving"));
    // dnsmasq renames the lease at the latest when the device asks again.
    attic.until("dig +short @127.0.0.1 git.lan | grep 192.168.1");
    assert_eq!(lan.asks("attic", 7), pool);
    attic.until("router-hosts lease list | grep git.lan");
    let kept = warnings(&attic, "router-hosts host delete git.lan");
    assert!(kept.contains("git.lan still resolves"), "{kept}");

    // The host of a machine follows it to its new address.
    attic.run(&add("attic.lan", 39, 9));
    let own = warnings(
        &attic,
        "router-hosts host update attic.lan --ip 192.168.1.11",
    );
    assert!(!own.contains("free address"), "{own}");
    attic.run("router-hosts host delete attic.lan");

    for (address, words) in [
        ("192.168.1.11", "is an address of attic"),
        ("192.168.1.2", "is an address of hall"),
        ("192.168.2.40", "outside the networks"),
    ] {
        let found = warnings(
            &attic,
            &format!("router-hosts host update plug.lan --ip {address}"),
        );
        assert!(found.contains(words), "{found}");
    }
    until_states(
        &attic,
        "plug.lan",
        json!(["other_network", "other_network"]),
    );
    attic.run(&script::lacks(
        "router-hosts host get plug.lan",
        "'next request'",
    ));

    hall.run("sed -i /dhcp-hostsfile/d /var/etc/dnsmasq.conf.*");
    attic.until("router-hosts status | grep 'hall lacks 1 reservation'");
}

#[test]
fn own_entries_are_deleted_without_a_gap_and_a_change_tells_which_win() {
    let lan = Lan::boot();
    let own = format!(
        "dhcp-host={},hue,192.168.1.51,2h dhcp-host=id:01:{},192.168.1.87 dhcp-host=00:00:5e:00:*:03,set:kids \
         conf-dir=/etc/static/,\\*.conf",
        mac(1),
        mac(2)
    );
    let attic = lan.server(11, "");
    let (_network, hall) = lan.router("");
    let prepare = format!(
        "mkdir /etc/static; echo dhcp-host={},192.168.1.9 >/etc/static/old.conf.bak; printf '%s\n' {own} >>/etc/dnsmasq.conf",
        mac(4)
    );
    attic.run(&format!("{prepare}; systemctl restart dnsmasq"));
    hall.run(&format!("{prepare}; /etc/init.d/dnsmasq restart"));
    init(&attic);
    attic.run(&format!("{TYPING} {ADD_ROUTER}; {}", add("ap.lan", 50, 4)));
    until_states(&attic, "ap.lan", json!(["written", "written"]));
    for (command, words) in [
        (add("cid.lan", 67, 2), "hall does not give 192.168.1.67"),
        (add("kid.lan", 68, 3), "`00:00:5e:00:*:03,set:kids` wins"),
        (add("hue.lan", 51, 1), "in its own settings, too"),
        (
            "router-hosts host update hue.lan --clear-mac".into(),
            "keeps the earlier reservation",
        ),
        (
            format!("router-hosts host update hue.lan --mac {}", mac(1)),
            "in its own settings, too",
        ),
    ] {
        let found = warnings(&attic, &command);
        assert!(found.contains(words), "{command}: {found}");
    }
    until_states(&attic, "hue.lan", json!(["own", "own"]));
    attic.run(&script::lacks(
        "router-hosts host get cid.lan",
        "'next request'",
    ));
    for server in ["attic", "hall"] {
        let got = [1, 2, 3, 4].map(|device| lan.gets(server, device));
        assert_eq!(got, [Some(51), Some(87), None, Some(50)], "{server}");
    }
    // The entry has kept its lease time.
    attic.run("awk -v now=$(date +%s) '/ 192.168.1.51 / && $1 > now + 4000' /var/lib/misc/dnsmasq.leases | grep .");

    // The shell of the router compares whole seconds.
    let delete = "sleep 1; sed -i /,hue,/d /etc/dnsmasq.conf";
    attic.run(delete);
    hall.run(delete);
    until_states(&attic, "hue.lan", json!(["needs_restart", "needs_restart"]));
    attic.run("router-hosts status | grep 'has not read its changed settings'");
    let found = warnings(&attic, &add("late.lan", 52, 5));
    assert!(found.contains("dnsmasq on hall has not read"), "{found}");
    attic.run("systemctl restart dnsmasq");
    hall.run("/etc/init.d/dnsmasq restart");
    until_states(&attic, "hue.lan", json!(["written", "written"]));

    // An option is named only for a device with another address.
    let ignores =
        "echo dhcp-ignore=tag:blocked >>/etc/dnsmasq.conf; touch -t 203701010000 /etc/dnsmasq.conf";
    attic.run(&format!("{ignores}; systemctl restart dnsmasq"));
    hall.run(&format!("{ignores}; /etc/init.d/dnsmasq restart"));
    attic.until(&script::lacks(
        "router-hosts host get late.lan",
        "'next request'",
    ));
    until_states(&attic, "late.lan", json!(["written", "written"]));
    attic.run("router-hosts host update ap.lan --ip 192.168.1.55");
    until_states(&attic, "ap.lan", json!(["unconfirmed", "unconfirmed"]));
    attic.until(
        "router-hosts status | grep 'ap.lan still has 192.168.1.50.*`dhcp-ignore=tag:blocked`'",
    );
    attic.run("router-hosts host update ap.lan --ip 192.168.1.50");

    // No node is needed at the moment of the deletion.
    let entry = format!(
        "sed -i /tag:blocked/d /etc/dnsmasq.conf; echo dhcp-host={},192.168.1.50 >>/etc/dnsmasq.conf",
        mac(4)
    );
    attic.run(&format!("{entry}; systemctl restart dnsmasq"));
    hall.run(&format!("{entry}; /etc/init.d/dnsmasq restart"));
    until_states(&attic, "ap.lan", json!(["own", "own"]));
    let delete = "sed -i /192.168.1.50/d /etc/dnsmasq.conf";
    attic.run(&format!(
        "systemctl stop router-hosts; {delete}; systemctl restart dnsmasq"
    ));
    hall.run(&format!("{delete}; /etc/init.d/dnsmasq restart"));
    assert_eq!(["attic", "hall"].map(|it| lan.gets(it, 4)), [Some(50); 2]);
}

#[test]
fn an_edited_entry_of_a_server_that_is_not_followed_is_reported() {
    let lan = Lan::boot();
    let own = format!("dhcp-host={},192.168.1.20,nas,2h", mac(1));
    let attic = lan.server(11, &own);
    let (_network, hall) = lan.router(&own);
    init(&attic);
    attic.run(&format!("{TYPING} {ADD_ROUTER}; {}", add("nas.lan", 20, 1)));
    until_states(&attic, "nas.lan", json!(["own", "own"]));

    hall.run("sed -i s/20,nas/21,nas/ /etc/dnsmasq.conf; /etc/init.d/dnsmasq restart");
    until_states(&attic, "nas.lan", json!(["own", "overridden"]));
    attic.until("router-hosts cluster status -f json | grep RESERVATION_DIFFERS");

    attic.run("router-hosts host update nas.lan --ip 192.168.1.21 --wait");
    until_states(&attic, "nas.lan", json!(["overridden", "own"]));
}

#[test]
fn another_linux_with_a_copy_gets_the_reservations() {
    let lan = Lan::boot();
    let own = format!("dhcp-host={},192.168.1.31", mac(2));
    let (attic, pi) = (lan.server(11, ""), lan.server(2, &own));
    pi.run(
        "mount --bind /run/tools/systemctl /usr/bin/systemctl
        rm -rf /etc/dropbear; mkdir /etc/dropbear; chmod 700 /root
        dropbearkey -t ed25519 -f /etc/dropbear/dropbear_ed25519_host_key
        dropbear -s -P /run/dropbear.pid",
    );
    init(&attic);
    attic.run(&format!(
        "{}; {}",
        add("nas.lan", 20, 1),
        add("tv.lan", 21, 2)
    ));
    let command = "router-hosts router add 192.168.1.2 --kind dnsmasq --name pi --entries leave";
    let printed = attic.run(&format!("{command} --print -f table"));
    let (lines, _) = printed.split_once("Then run here").unwrap();
    let end = lines.rfind("END_OF_INSTALLATION").unwrap() + 19;
    let shown = pi.run(&lines[lines.find("sh <<").unwrap()..end]);
    let key = shown.trim().strip_prefix("host key: ").unwrap();
    attic.run(&format!("{command} --host-key '{key}'"));
    lan.until_gets(&["pi"], 1, Some(20));
    until_states(&attic, "tv.lan", json!(["written", "overridden"]));
    assert_eq!(lan.gets("pi", 2), Some(31));
    pi.run("sh /etc/router-hosts-copy/setup remove; ! grep -r router-hosts /etc/dnsmasq.*");
    assert_eq!(lan.gets("pi", 1), None);
}

#[test]
fn a_server_without_dns_is_connected_and_entries_with_only_the_name_do_not_win() {
    let lan = Lan::boot();
    let own = format!("port=0 read-ethers dhcp-host={},nas", mac(1));
    let attic = lan.server(11, &own);
    attic.run(&format!("echo {} tv.lan >/etc/ethers", mac(2)));
    attic.run("router-hosts cluster init --name attic --address 192.168.1.11");
    attic.run(&format!(
        "{}; {}",
        add("nas.lan", 20, 1),
        add("tv.lan", 21, 2)
    ));
    attic.until("router-hosts status | grep 'attic lacks 2 reservations'");
    attic.run("router-hosts dns connect other --apply");
    lan.until_gets(&["attic"], 1, Some(20));
    assert_eq!(lan.gets("attic", 2), Some(21));
    until_states(&attic, "tv.lan", json!(["written"]));
    attic.run("router-hosts dns connect --undo; router-hosts dns connect --apply --entries leave");
    attic.run(&add("pc.lan", 22, 3));
    lan.until_gets(&["attic"], 3, Some(22));

    // With DNS, an entry takes the address of its short name, and a lease has the domain of its range.
    attic.run(&format!(
        "sed -i /^port=0/d /etc/dnsmasq.conf
        printf '%s\n' domain=dyn.lan,192.168.1.0/24 dhcp-host={},cam,2h dhcp-host={},hub.lan,2h >>/etc/dnsmasq.conf
        systemctl restart dnsmasq; router-hosts dns connect --apply --entries leave",
        mac(4),
        mac(5)
    ));
    attic.run(&format!("{}; {}", add("hub.lan", 25, 5), add("cam", 24, 4)));
    lan.until_gets(&["attic"], 4, Some(24));
    assert_eq!(lan.gets("attic", 5), None);
    until_states(&attic, "cam", json!(["written"]));
    until_states(&attic, "hub.lan", json!(["overridden"]));
    let pool = lan.asks("attic", 6);
    attic.until(&format!(
        "dig +short @127.0.0.1 device6.lan | grep '1.{pool}$'"
    ));

    // A stale file confirms nothing. The running node would remember its leases until they end.
    attic.run("echo leasefile-ro >>/etc/dnsmasq.conf; systemctl restart dnsmasq; systemctl restart router-hosts");
    attic.until("router-hosts lease list >/run/listed && ! grep device6 /run/listed && grep device6 /var/lib/misc/dnsmasq.leases");
}

/// The network, with the devices. The switch passes a DHCP request only to the selected server.
struct Lan(Switch);

impl Lan {
    fn boot() -> Self {
        let switch = Switch::boot();
        switch.machine.needs(&["busybox", "nft"]);
        switch.machine.run(
            "nft 'add table bridge lan; add chain bridge lan dhcp { type filter hook forward priority 0; }'",
        );
        Self(switch)
    }

    /// A machine whose dnsmasq serves DHCP, with these further settings.
    fn server(&self, number: u8, more: &str) -> Machine {
        let machine = self.0.add_machine(number);
        machine.run(SSH_SETTINGS);
        let settings = settings(&format!("no-resolv domain=lan {more}"));
        machine.run(&format!(
            "mkdir /var/lib/misc; {settings}; systemctl restart dnsmasq"
        ));
        machine
    }

    /// The small router `hall`, and the machine that has its network.
    fn router(&self, more: &str) -> (Machine, SmallRouter) {
        let network = self.0.add_machine(2);
        let router = SmallRouter::boot(format!("/proc/{}/ns/net", network.process()));
        router.run(&format!("{}; /etc/init.d/dnsmasq restart", settings(more)));
        (network, router)
    }

    /// The last number of the address that the device gets from this server.
    #[track_caller]
    fn asks(&self, server: &str, device: u8) -> u8 {
        self.asks_with(server, device, &format!("-x hostname:device{device}"))
    }

    #[track_caller]
    fn asks_with(&self, server: &str, device: u8, options: &str) -> u8 {
        let port = match server {
            "attic" => 11,
            "cellar" => 12,
            _ => 2,
        };
        let printed = self.0.machine.run(&format!(
            "nft 'flush chain bridge lan dhcp; add rule bridge lan dhcp oifname != port{port} udp dport 67 drop'
            ip link set eth0 address {}
            busybox udhcpc -fqn -t 60 -T 1 -i eth0 -s /bin/true {options}",
            mac(device)
        ));
        let (_, rest) = printed.split_once("lease of 192.168.1.").unwrap();
        rest.split(' ').next().unwrap().parse().unwrap()
    }

    /// The same; `None` for an address from the pool.
    #[track_caller]
    fn gets(&self, server: &str, device: u8) -> Option<u8> {
        Some(self.asks(server, device)).filter(|number| *number < 100)
    }

    #[track_caller]
    fn until_gets(&self, servers: &[&str], device: u8, expected: Option<u8>) {
        for server in servers {
            wait_for(&format!("{server} gives {expected:?}"), || {
                let got = self.gets(server, device);
                (got == expected).then_some(()).ok_or(format!("{got:?}"))
            });
        }
    }
}

/// The command that writes the settings of a DHCP server.
fn settings(more: &str) -> String {
    format!(
        "printf '%s\n' dhcp-range=192.168.1.100,192.168.1.199,1h dhcp-authoritative no-ping {more} >/etc/dnsmasq.conf"
    )
}

fn init(attic: &Machine) {
    attic.run(
        "router-hosts cluster init --name attic --address 192.168.1.11 --connect --entries leave
        router-hosts host add gateway.lan 192.168.1.1",
    );
}

fn mac(device: u8) -> String {
    format!("00:00:5e:00:53:{device:02x}")
}

fn add(name: &str, number: u8, device: u8) -> String {
    format!(
        "router-hosts host add {name} 192.168.1.{number} --mac {}",
        mac(device)
    )
}

#[track_caller]
fn warnings(node: &Machine, command: &str) -> String {
    node.json(&format!("{command} -f json"))["warnings"].to_string()
}

fn reservation(node: &Machine, name: &str) -> Value {
    node.json(&format!("router-hosts host get {name} -f json"))["reservation"].take()
}

/// Waits until `host get` has these states, of the nodes and then of the router.
#[track_caller]
fn until_states(node: &Machine, name: &str, expected: Value) {
    wait_for(&format!("{name} is {expected}"), || {
        let found = reservation(node, name);
        let servers = found["servers"].as_array().into_iter().flatten();
        let states = Value::from_iter(servers.map(|it| it["state"].clone()));
        (states == expected).then_some(()).ok_or(found.to_string())
    });
}

#[test]
fn a_node_follows_a_lease_file_that_has_moved_and_names_what_stays_behind() {
    let lan = Lan::boot();
    let attic = lan.server(11, "");
    init(&attic);
    attic.run(&format!(
        "echo '0 {} 192.168.1.120 phone *' >/var/lib/moved; echo dhcp-leasefile=/var/lib/moved >>/etc/dnsmasq.conf; systemctl restart dnsmasq",
        mac(1)
    ));
    attic.until("router-hosts lease list | grep phone.lan");
    attic.run(&format!(
        "{}; router-hosts host add files.lan 192.168.1.50",
        add("nas.lan", 50, 2)
    ));
    let found = warnings(&attic, "router-hosts host update nas.lan --ip 192.168.1.51");
    assert!(found.contains("files.lan stays at 192.168.1.50"), "{found}");
    attic.run(&format!(
        "router-hosts host add far.lan 192.168.7.9 --mac {}",
        mac(1)
    ));
    attic.until("router-hosts status | grep 'far.lan still has 192.168.1.120.*no `dhcp-range`'");
}

#[test]
fn doctor_names_a_node_whose_address_depends_on_a_pool_or_on_the_cluster() {
    let lan = Lan::boot();
    let (attic, cellar) = (lan.server(11, ""), lan.0.add_machine(12));
    init(&attic);
    let address = format!("192.168.1.{}", lan.asks("attic", 1));
    // dnsmasq has noted the MAC of the lease, which the switch has borrowed.
    attic.run("ip neighbour flush dev eth0");
    let invitation = attic.json("router-hosts invite -f json")["token"].take();
    cellar.run(&format!(
        "ip address add {address}/24 dev eth0; router-hosts join {invitation} --name cellar --address {address}"
    ));
    let doctor = "router-hosts doctor -f json 2>&1";
    attic.until(&format!(
        "{doctor} | grep 'cellar has {address} from the DHCP pool of attic'"
    ));

    let reserve = format!(
        "router-hosts host add cellar.lan {address} --mac {}",
        mac(1)
    );
    attic.run(&reserve);
    attic.until(&format!(
        "{doctor} | grep 'host cellar.lan reserves {address} for cellar'"
    ));
    let ended = warnings(&attic, "router-hosts host delete cellar.lan");
    assert!(
        ended.contains(&format!(
            "ends the reservation of {address} for the node cellar"
        )),
        "{ended}"
    );

    attic.run(&format!(
        "echo dhcp-host={},{address} >>/etc/dnsmasq.conf; systemctl restart dnsmasq",
        mac(1)
    ));
    attic.until(&script::lacks(
        doctor,
        &format!("'reserve {address} for cellar'"),
    ));
    attic.run(&reserve);
    let ended = warnings(&attic, "router-hosts host delete cellar.lan");
    assert!(!ended.contains("ends the reservation"), "{ended}");
}
