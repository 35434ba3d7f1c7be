//! `router add` for routers whose settings it prints: real Unbound and dnsmasq on loopback get those settings.

use std::fs;
use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use hickory_proto::op::Message;
use hickory_proto::rr::RecordType;
use rustix::process::Signal;
use serde_json::{Value, json};
use test_support::script;
use test_support::{Dnsmasq, Process, needs};

use crate::support::dns_port::address;
use crate::support::namespaces::Machine;
use crate::support::{Cli, Cluster, Daemon, Switch, wait_for, wire};
use crate::web::curl::Web;

/// The lines of the one step that has `word` in them.
#[track_caller]
fn lines_with(report: &Value, word: &str) -> String {
    let steps = report["steps"].as_array().unwrap().iter();
    let lines = steps.filter_map(|step| step["lines"].as_str());
    let found = Vec::from_iter(lines.filter(|lines| lines.contains(word)));
    assert_eq!(found.len(), 1, "{report}");
    found[0].to_owned()
}

fn listed(cli: &Cli) -> Vec<Value> {
    cli.line("router list").json().as_array().unwrap().clone()
}

#[test]
fn unbound_in_a_chroot_answers_with_the_printed_clauses_also_without_a_node() {
    let (primary, router) = (wire::free_port(), wire::free_port());
    let mut cluster = Cluster::with(
        1,
        &format!("\n[dns]\nzones = ['lan', 'home.arpa']\nlisten = ['{primary}']\n"),
    );
    address(&cluster, "n1");
    let cli = cluster.via("n1");
    cli.add("nas.lan", "10.0.0.7");
    cli.line("record add *.apps.lan A 10.0.0.9").json();
    let add = format!("router add {router} --kind opnsense");
    let silent = cli
        .line(&format!("{add} --timeout 2s"))
        .refused(1, "ROUTER_UNCHECKED");
    assert!(
        silent
            .message
            .contains(&format!("{router} has ended after 2s")),
        "{}",
        silent.message
    );
    let printed = cli.line(&format!("{add} --print")).json();
    assert_eq!(
        printed["router"]["domains"],
        json!(["lan"]),
        "home.arpa has no name"
    );
    assert_eq!(printed["answered"], Value::Null);

    let dir = cluster.scratch("unbound");
    fs::create_dir(&dir).unwrap();
    // The local zone `.` keeps it from asking other servers.
    let config = format!(
        "server:\n interface: 127.0.0.1\n port: {}\n do-ip6: no\n outgoing-interface: 127.0.0.1\n username: \"\"\n \
         chroot: {dir:?}\n pidfile: \"\"\n directory: {dir:?}\n use-syslog: no\n module-config: iterator\n \
         do-not-query-localhost: no\n private-address: 10.0.0.0/8\n local-zone: . refuse\n{}\n",
        router.port(),
        lines_with(&printed, "auth-zone")
    );
    let file = dir.join("unbound.conf");
    fs::write(&file, &config).unwrap();
    let start = || Daemon::start("unbound", &["-d", "-c", file.to_str().unwrap()]);
    let unbound = start();
    let added = cli.line(&add).json();
    assert_eq!(
        (&added["answered"], &added["steps"]),
        (&json!("nas.lan"), &json!([]))
    );
    assert_eq!(listed(&cli).len(), 1);
    cli.add("tv.lan", "10.0.0.6");
    cli.line("host update nas.lan --ip 10.0.0.8 --wait=answering")
        .json();
    wait_for("Unbound has saved the zone", || {
        let zone = fs::read_to_string(dir.join("router-hosts-lan.zone")).unwrap_or_default();
        zone.contains("10.0.0.8").then_some(()).ok_or(zone)
    });

    cluster.stop();
    drop(unbound);
    // The firewall enters a lease in this way, and it wins.
    fs::write(
        &file,
        format!("{config}server:\n local-data: 'tv.lan. 60 A 10.0.0.133'\n"),
    )
    .unwrap();
    let unbound = start();
    wire::until_answers(
        router,
        "tv.lan",
        RecordType::A,
        &["tv.lan. 60 A 10.0.0.133"],
    );
    wire::until_answers(
        router,
        "nas.lan",
        RecordType::A,
        &["nas.lan. 60 A 10.0.0.8"],
    );
    wire::until_answers(
        router,
        "a.apps.lan",
        RecordType::A,
        &["a.apps.lan. 60 A 10.0.0.9"],
    );
    drop(unbound);

    // The zone hides the names that the firewall forwards to its DHCP server, until the printed line is added.
    let dhcp = Dnsmasq::start(&[
        "--conf-file=/dev/null",
        "--pid-file=",
        "--local=/lan/",
        "--host-record=pad.lan,pad.iot.lan,198.18.0.2",
    ]);
    let port = dhcp.address.port();
    let forwards = ["lan", "iot.lan"]
        .map(|domain| format!("forward-zone: name: {domain} forward-addr: 127.0.0.1@{port}\n"))
        .concat();
    let steps = printed["steps"].to_string();
    let keep = steps.split('`').find(|it| it.contains("SUBDOMAIN"));
    let keep = keep.unwrap().replace("SUBDOMAIN", "iot.lan");
    for (line, answers) in [("", &[][..]), (&keep, &["pad.iot.lan. 0 A 198.18.0.2"])] {
        fs::write(&file, format!("{config}{line}\n{forwards}")).unwrap();
        let _unbound = start();
        let own = ["nas.lan. 60 A 10.0.0.8"];
        wire::until_answers(router, "nas.lan", RecordType::A, &own);
        for (name, expected) in [("pad.iot.lan", answers), ("pad.lan", &[])] {
            let mut query = wire::query(name, RecordType::A);
            query.metadata.recursion_desired = true;
            let reply = Message::from_vec(&wire::tcp(router, &query.to_vec().unwrap())).unwrap();
            assert_eq!(wire::lines(&reply.answers), expected, "{reply:?}");
        }
    }
}

#[test]
fn dnsmasq_forwards_with_the_printed_lines_and_a_loop_and_hidden_names_are_reported() {
    let cluster = Cluster::of(1);
    let (cli, router) = (cluster.via("n1"), wire::free_port());
    cluster.until_all_at(cli.add("nas.lan", "10.0.0.7"));
    cli.add("tv.home.arpa", "10.0.0.8");
    let add = format!("router add {router} --kind other");
    let printed = cli.line(&format!("{add} --domain lan --no-wait")).json();
    assert!(
        printed["warnings"]
            .to_string()
            .contains("does not get the names in home.arpa"),
        "{printed}"
    );

    // The printed lines have no port, and the resolver of a test cannot have port 53.
    let start = |resolver: SocketAddr, more: &[&str]| {
        let lines = lines_with(&printed, "server=")
            .replace("127.0.0.1", &format!("127.0.0.1#{}", resolver.port()));
        let options = Vec::from_iter(lines.lines().map(|line| format!("--{line}")));
        let fixed = [
            "--conf-file=/dev/null",
            "--pid-file=",
            "--no-hosts",
            "--stop-dns-rebind",
        ];
        let options = options
            .iter()
            .map(String::as_str)
            .chain(fixed)
            .chain(more.iter().copied());
        Dnsmasq::start_at(router, &Vec::from_iter(options)).unwrap()
    };
    let hosts = format!(
        "--addn-hosts={}",
        cluster.node_dir("n1").join("hosts").display()
    );
    let local = Dnsmasq::start(&[
        "--conf-file=/dev/null",
        "--pid-file=",
        "--local=/lan/",
        &hosts,
    ]);
    let forwarder = start(local.address, &[]);
    let added = cli.line(&add).json();
    assert_eq!(
        (&added["answered"], &added["router"]["domains"]),
        (&json!("nas.lan"), &json!(["lan"]))
    );
    assert_eq!(added["warnings"].as_array().unwrap().len(), 1, "{added}");
    drop((forwarder, local));

    // `nobody.lan` is the name with which the test waits for a dnsmasq.
    let upstream = format!("--server=127.0.0.1#{}", router.port());
    let looping = Dnsmasq::start(&[
        "--conf-file=/dev/null",
        "--pid-file=",
        "--local=/nobody.lan/",
        &hosts,
        &upstream,
    ]);
    let _forwarder = start(looping.address, &["--host-record=gateway.lan,127.0.0.1"]);
    // A query that loops over TCP takes all connections of dnsmasq, so the check may fail until the loop is removed.
    let warnings = cli.line(&format!("{add} --no-wait")).json()["warnings"].to_string();
    for words in [
        "calls itself gateway.lan",
        "dns connect --apply --local lan`",
    ] {
        assert!(warnings.contains(words), "{warnings}");
    }
    let removed = cli.line(&format!("router remove {router}")).json();
    assert!(
        removed["steps"].to_string().contains("Delete the rules"),
        "{removed}"
    );
    assert_eq!(listed(&cli).len(), 0);
}

#[test]
fn the_json_api_adds_a_router_without_ssh_once_and_removes_it() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    cluster.via("n1").add("nas.lan", "10.0.0.7");
    let new =
        |kind| json!({ "address": wire::free_port().to_string(), "kind": kind, "name": "Gate" });
    let refused = web
        .post("/routers", &new("openwrt"))
        .refused(400, "INVALID_ARGUMENT");
    assert!(
        refused
            .to_string()
            .contains("router add ADDRESS --kind openwrt"),
        "{refused}"
    );
    web.post("/routers", &new("toaster"))
        .refused(400, "INVALID_ARGUMENT");
    let fritzbox = web.post("/routers", &new("fritzbox")).json(200);
    assert!(
        fritzbox["steps"].to_string().contains("Local DNS server"),
        "{fritzbox}"
    );
    let gate = new("routeros");
    let steps = web.post("/routers", &gate).json(200)["steps"].to_string();
    assert!(steps.contains("clear `use-doh-server`"), "{steps}");
    assert!(lines_with(&web.post("/routers", &gate).json(200), "type=FWD").contains("name=lan"));
    web.post("/routers", &new("unifi"))
        .refused(409, "ROUTER_EXISTS");
    let all = web.get("/routers").json(200);
    assert_eq!(
        (all.as_array().unwrap().len(), &all[0]["name"]),
        (1, &json!("gate"))
    );
    assert_eq!(
        web.call("DELETE", "/routers/gate", &[]).json(200)["removed"],
        "gate"
    );
    web.call("DELETE", "/routers/gate", &[])
        .refused(404, "ROUTER_NOT_FOUND");
}

#[test]
fn each_domain_that_is_left_out_or_hides_public_names_has_a_warning() {
    let cluster = Cluster::of(1);
    let (cli, router) = (cluster.via("n1"), wire::free_port());
    cli.add("nas.lan", "10.0.0.7");
    cli.add("git.home.example.com", "10.0.0.8");
    let warnings = |options: &str| {
        let added = cli.line(&format!("router add {router} --print --kind {options}"));
        added.json()["warnings"].to_string()
    };
    let both = "--domain lan --domain home.example.com";
    for (kind, hides) in [("unifi", false), ("opnsense", true)] {
        let left_out = warnings(kind);
        assert!(
            left_out.contains("not get the names in home.example.com") && left_out.contains(both),
            "{left_out}"
        );
        assert_eq!(left_out.contains("hides"), hides, "{left_out}");
    }
    assert_eq!(warnings(&format!("unifi {both}")), "[]");
    let public = warnings(&format!("opnsense {both}"));
    assert!(
        public.contains("answers home.example.com from the cluster alone"),
        "{public}"
    );
}

#[test]
fn the_wait_outlasts_a_restart_of_the_only_node() {
    let switch = Switch::boot();
    let (node, router) = (switch.add_machine(11), switch.add_machine(1));
    node.run(
        "router-hosts cluster init --name attic --address 192.168.1.11
        router-hosts host add nas.lan 192.168.1.8
        router-hosts router add 192.168.1.1 --kind other -f table >/run/said 2>&1 &",
    );
    node.until("grep server= /run/said");
    node.run("systemctl stop router-hosts");
    // Longer than one call tries.
    for _ in 0..3 {
        node.fails("router-hosts router list", &["no node answers"]);
    }
    node.run("systemctl restart router-hosts");
    // A warning that arises during the wait does not wait for its end.
    router.run("printf '%s\n' no-resolv local=/lan/ host-record=gate.lan,192.168.1.1 >/etc/dnsmasq.conf; systemctl restart dnsmasq");
    node.until("grep 'calls itself gate.lan' /run/said");
    router.run("printf '%s\n' no-resolv local=/lan/ host-record=nas.lan,192.168.1.8 >/etc/dnsmasq.conf; systemctl restart dnsmasq");
    node.until("cat /run/said >&2; grep 'Added 192.168.1.1' /run/said");
}

#[test]
fn nodes_with_names_are_printed_with_addresses_and_a_theft_leaves_unreached_routers_pending() {
    let switch = Switch::boot();
    let (attic, cellar) = (switch.add_machine(11), switch.add_machine(12));
    let name = |machine: &Machine| {
        machine.run("printf '%s\n' '192.168.1.11 attic' '192.168.1.12 cellar' >>/etc/hosts")
    };
    name(&attic);
    name(&cellar);
    attic.run("router-hosts cluster init --name attic --address attic; router-hosts host add nas.lan 192.168.1.8");
    let invited = attic.json("router-hosts cluster invite -f json");
    let token = invited["token"].as_str().unwrap();
    cellar.run(&format!(
        "router-hosts cluster join {token} --name cellar --address cellar"
    ));
    // As on Debian.
    attic.run("sed -i 's/192.168.1.11/127.0.1.1/' /etc/hosts");
    for number in [11, 12] {
        attic.until(&format!("router-hosts router add 192.168.1.1 --kind pfsense --print | grep 'primary: 192.168.1.{number}@'"));
    }

    attic.run("router-hosts record add '*.apps.lan' 192.168.1.9");
    for name in ["hall", "porch"] {
        let added = attic.json(&format!(
            "router-hosts router add 192.168.1.{} --kind openwrt --name {name} --print -f json",
            name.len()
        ));
        let warnings = added["warnings"].to_string();
        assert!(!warnings.contains("not copied"), "{warnings}");
    }
    let removed =
        attic.json("router-hosts cluster remove cellar --stolen --yes -f json 2>/dev/null");
    assert_eq!(
        removed["pending_routers"],
        serde_json::json!(["hall", "porch"])
    );
}

#[test]
fn the_printed_command_opens_the_port_of_a_node_without_a_resolver() {
    let switch = Switch::boot();
    let node = switch.add_machine(11);
    node.run("router-hosts cluster init --name attic --address 192.168.1.11");
    node.run("router-hosts host add nas.lan 192.168.1.8");
    for (address, problem) in [
        ("192.168.1.11", "of the node attic"),
        ("203.0.113.1", "[checks] allow"),
    ] {
        let said = node.run(&script::refused(&format!(
            "router-hosts router add {address} --kind pfsense --print 2>&1"
        )));
        assert!(said.contains(problem), "{said}");
    }
    let add = "router-hosts router add 192.168.1.1 --kind opnsense --print -f json";
    node.run(lines_with(&node.json(add), "dns connect").trim_start_matches("sudo "));
    node.until("dig @192.168.1.11 -p 5300 +short nas.lan | grep 192.168.1.8");
    let printed = node.json(add);
    assert!(!printed.to_string().contains("dns connect"), "{printed}");
    let clauses = lines_with(&printed, "auth-zone");
    assert!(clauses.contains("primary: 192.168.1.11@5300"));

    // OPNsense does not restart Unbound with clauses that were pasted in part.
    needs::programs(&["unbound-checkconf"]);
    let restart = lines_with(&printed, "configctl")
        .replace("/usr/local/etc/unbound.opnsense.d", "/tmp")
        .replace("/var/unbound", "/tmp/unbound");
    let paste = |text: &str| {
        format!(
            r#"mkdir -p /tmp/unbound/etc; configctl() {{ echo "$@"; }}
            printf '%s\n' server: 'username: ""' 'include: /tmp/unbound/etc/*.conf' >/tmp/unbound/unbound.conf
            echo '{text}' >/tmp/router-hosts.conf
            {restart} || echo stopped"#
        )
    };
    let cut = clauses.strip_suffix("ed: no").unwrap();
    let said = node.run(&paste(cut));
    assert!(
        said.starts_with("stopped\n") && said.contains("unknown keyword"),
        "{said}"
    );
    assert!(node.run(&paste(&clauses)).ends_with("\nunbound restart\n"));
}

#[test]
fn an_interrupted_login_leaves_no_row() {
    needs::programs(&["ssh"]);
    let cluster = Cluster::of(1);
    let (cli, silent) = (cluster.via("n1"), TcpListener::bind("127.0.0.1:0").unwrap());
    let (dns, port) = (wire::free_port(), silent.local_addr().unwrap().port());
    let mut command = cli.command(&format!("router add {dns} --kind openwrt --port {port}"));
    let mut add = Process::logged(&mut command, cluster.scratch("add.log"));
    silent.set_nonblocking(true).unwrap();
    let _login = wait_for("ssh connects", || {
        silent.accept().map_err(|error| error.to_string())
    });
    assert_eq!(listed(&cli).len(), 1);
    add.signal(Signal::INT);
    let status = add.end_within(Duration::from_secs(60)).unwrap();
    assert_eq!((status.code(), listed(&cli).len()), (Some(130), 0));
}
