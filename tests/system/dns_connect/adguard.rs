//! The commands that share the DNS rewrites of AdGuard Home: of the stand-in, or of the binary in `ROUTER_HOSTS_ADGUARD`.
//!
//! A machine has no way out, and the only upstream server is a dnsmasq without names.

use super::{ADD, APPLY, INIT, Machine, UNDO, has, lose_quorum};
use serde_json::json;
use std::{env, fs};
use test_support::script::lacks;

const FOLLOW: &str = "router-hosts dns follow --yes -f table";
const LEAVE: &str = "router-hosts cluster leave --keep-names --yes -f table";
const LOGIN: &str = "--login-file /run/login";
const CONFIG: &str = "cat /etc/router-hosts/node.toml";
const HEALTHY: &str = "router-hosts status -f table | tee /dev/stderr | grep ^healthy";
const PASSWORD: &str = "open:sesame";
const PASSWORD_HASH: &str = "$2a$04$abcdefghijklmnopqrstuu2GbQLdjwBFdH8CcOE866nGziodmvO8K";

/// An instance with its web interface at port 8081.
struct AdGuard<'a> {
    machine: &'a Machine,
    ip: &'a str,
}

impl<'a> AdGuard<'a> {
    /// Starts it below the command `wrapper`, which may give it namespaces.
    fn start(machine: &'a Machine, ip: &'a str, wrapper: &str, has_login: bool) -> Self {
        let adguard = Self::launch(machine, (ip, 53), wrapper, has_login, "");
        machine.until(&format!(
            "{} && dig @{ip} +time=1 +tries=1 up.lan",
            adguard.call("list")
        ));
        adguard
    }

    fn launch(
        machine: &'a Machine,
        (ip, dns_port): (&'a str, u16),
        wrapper: &str,
        has_login: bool,
        flags: &str,
    ) -> Self {
        machine.needs(&["/usr/bin/python3", "curl"]);
        let shared = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let binary = shared.path().join("AdGuardHome");
        match env::var_os("ROUTER_HOSTS_ADGUARD") {
            Some(real) => fs::copy(real, binary).map(drop).unwrap(),
            None => fs::write(binary, include_str!("AdGuardHome")).unwrap(),
        }
        let shared_name = shared.path().file_name().unwrap().display();
        let users =
            Vec::from_iter(has_login.then(|| json!({"name": "admin", "password": PASSWORD_HASH})));
        let upstream = ["127.0.0.1:54"];
        let settings = json!({
            "schema_version": 29,
            "http": {"address": format!("{ip}:8081")},
            "users": users,
            "dns": {"bind_hosts": [ip], "port": dns_port, "upstream_dns": upstream, "bootstrap_dns": upstream, "use_private_ptr_resolvers": false},
            "filters": [],
            "clients": {"runtime_sources": {"whois": false, "rdns": false}},
        });
        machine.run(&format!(
            "mkdir /run/disk/adguard-{ip}; cd /run/disk/adguard-{ip}; install /run/shared/{shared_name}/AdGuardHome .
            echo '{settings}' >settings; echo {PASSWORD} >password; echo admin:{PASSWORD} >/run/login
            cp \"$(command -v dnsmasq)\" upstream
            setsid {wrapper} sh -c './upstream -C /dev/null -x $PWD/pid -u nobody -zRh -a 127.0.0.1 -p 54 --address=/#/
                ./AdGuardHome --no-check-update {flags} -w $PWD -c $PWD/settings' >log 2>&1 </dev/null &
            true"
        ));
        Self { machine, ip }
    }

    /// Starts it at 192.168.1.3, in a network namespace beside the machine.
    fn in_shed(machine: &'a Machine) -> Self {
        machine.run(
        "ip netns add shed; ip link add lan type veth peer eth0 netns shed
            ip address add 192.168.1.2/24 dev lan; ip link set lan up
            ip -n shed address add 192.168.1.3/24 dev eth0; ip -n shed link set eth0 up; ip -n shed link set lo up",
    );
        Self::start(
            machine,
            "192.168.1.3",
            "nsenter --net=/run/netns/shed",
            true,
        )
    }

    fn call(&self, verb: &str) -> String {
        format!(
            "curl -fsS --noproxy '*' -u admin:{PASSWORD} http://{}:8081/control/rewrite/{verb}",
            self.ip
        )
    }

    /// Adds or deletes rows as its page does.
    fn edit(&self, verb: &str, rows: &[&str]) {
        for row in rows {
            let (domain, answer) = row.split_once(' ').unwrap();
            let body = json!({"domain": domain, "answer": answer});
            self.machine.run(&format!(
                "{} -H Content-Type:application/json -d '{body}'",
                self.call(verb)
            ));
        }
    }

    fn set_rules(&self, rules: &[&str]) {
        self.post("filtering/set_rules", &json!({"rules": rules}));
    }

    fn post(&self, path: &str, body: &serde_json::Value) {
        let call = self.call("list").replace("rewrite/list", path);
        self.machine.run(&format!(
            "{call} -H Content-Type:application/json -d '{body}'"
        ));
    }

    fn rows(&self) -> Vec<String> {
        let list = self.machine.json(&self.call("list"));
        let text = |row: &serde_json::Value| {
            format!("{} {}", row["domain"], row["answer"]).replace('"', "")
        };
        let mut rows = Vec::from_iter(list.as_array().unwrap().iter().map(text));
        rows.sort();
        rows
    }

    #[track_caller]
    fn answers(&self, name: &str, address: &str) {
        self.machine.until(&format!(
            "dig @{} +tcp +short {name} | grep -x {address}",
            self.ip
        ));
    }
}

#[test]
fn the_rewrites_of_a_container_follow_both_sides_and_outlast_the_node() {
    let machine = Machine::boot();
    let adguard = AdGuard::start(&machine, "127.0.0.1", "unshare --pid --fork", true);
    let own = [
        "*.apps.example.com 10.0.0.9",
        "files.lan nas",
        "nas 10.0.0.8",
        "out.lan example.org",
    ];
    adguard.edit("add", &own);
    machine.run("mkdir /run/disk/lib; mount --bind /run/disk/lib /var/lib");
    has(
        &machine.run(&format!("{INIT} -f table")),
        &["router-hosts dns "],
    );
    machine.fails(FOLLOW, &["127.0.0.1:8081", "--login-file"]);

    let printed = machine.run(&format!("{FOLLOW} {LOGIN}"));
    has(
        &printed,
        &["shares the DNS rewrites", "reverse names", "out.lan"],
    );
    assert!(
        !printed.contains("warning") && !printed.contains("whole LAN"),
        "{printed}"
    );
    let with_password =
        format!("grep -rlF {PASSWORD} /etc/router-hosts /var/lib | xargs stat -c '%U:%G %a'");
    assert_eq!(machine.run(&with_password), "root:router-hosts 640\n");
    assert_eq!(machine.json("router-hosts dns follow")["changed"], false);

    machine.run(ADD);
    adguard.answers("tv.lan", "192.168.1.7");
    adguard.edit("add", &["xbox.lan 10.0.0.6"]);
    machine.until("router-hosts host list | grep xbox.lan");
    machine.until(HEALTHY);

    machine.run("router-hosts record add note.lan TXT hello");
    has(
        &machine.run(LEAVE),
        &["cannot keep", "note.lan TXT", "hello"],
    );
    assert_eq!(
        adguard.rows(),
        [&own[..], &["tv.lan 192.168.1.7", "xbox.lan 10.0.0.6"]].concat()
    );
    machine.run(&lacks("ls /etc/router-hosts", "login"));

    machine.run("touch /run/router-hosts-slow");
    let printed = machine.run(&format!("{INIT} --entries follow {LOGIN} -f table"));
    has(&printed, &["shares the DNS rewrites"]);
    machine.run("router-hosts host get xbox.lan");
}

#[test]
fn a_native_instance_without_quorum_answers_no_deleted_rewrite_from_the_hosts_file() {
    let machine = Machine::boot();
    let adguard = AdGuard::start(&machine, "127.0.0.1", "", false);
    adguard.edit("add", &["nas.lan 10.0.0.8", "tv.lan 10.0.0.1"]);
    machine.run(&format!("{INIT}; {FOLLOW}; grep tv.lan /etc/hosts"));
    lose_quorum(&machine);

    adguard.edit("delete", &["tv.lan 10.0.0.1"]);
    machine.until(&lacks("cat /etc/hosts", "tv.lan"));
    machine.until(&lacks("dig @127.0.0.1 +tcp tv.lan", "10.0.0.1"));
    adguard.answers("nas.lan", "10.0.0.8");
}

#[test]
fn the_cluster_wins_at_the_first_reading_and_each_end_leaves_ordinary_rewrites() {
    let machine = Machine::boot();
    let adguard = AdGuard::start(&machine, "127.0.0.1", "", false);
    adguard.edit("add", &["nas.lan 10.0.0.8", "tv.lan 10.0.0.1"]);
    has(
        &machine.run(&format!("{INIT}; {APPLY}; {ADD}")),
        &["router-hosts dns follow"],
    );
    let config = machine.run(CONFIG);
    machine.fails(&format!("{FOLLOW} --entries read-only"), &["read-only"]);

    has(
        &machine.run(FOLLOW),
        &["whole LAN", "tv.lan A: 10.0.0.1 before, 192.168.1.7 after"],
    );
    let shared = ["nas.lan 10.0.0.8", "tv.lan 192.168.1.7"];
    machine.run(&format!("{FOLLOW} --off"));
    assert_eq!(adguard.rows(), shared);
    assert_eq!(machine.run(CONFIG), config);

    machine.run(&format!(
        "{FOLLOW}; systemctl stop router-hosts; router-hosts dns withdraw"
    ));
    assert_eq!(adguard.rows(), shared);
    machine.run("systemctl restart router-hosts");
    machine.until(&format!("{} | grep shared-by", adguard.call("list")));
    machine.run(UNDO);
    assert_eq!(adguard.rows(), shared);

    // The list is stale now.
    adguard.edit("add", &["films.lan 192.168.1.7"]);
    machine.run(
        "router-hosts record add films.lan CNAME tv.lan; router-hosts record delete films.lan CNAME
        router-hosts host delete nas.lan --wait",
    );
    machine.run(FOLLOW);
    machine.run(&lacks("router-hosts host list", "films.lan"));
    machine.run(&lacks(&adguard.call("list"), "nas.lan"));
}

#[test]
fn another_machine_is_shared_once_by_its_url_and_wrong_passwords_block_nobody() {
    let machine = Machine::boot();
    machine.run("echo 192.168.1.3 shed >>/etc/hosts; echo admin:wrong >/run/wrong");
    let adguard = AdGuard::in_shed(&machine);
    machine.run(&format!("{INIT} --no-connect; {ADD}"));
    let share = format!("{FOLLOW} --url http://192.168.1.3:8081");

    let typed = format!("printf 'admin\\n{PASSWORD}\\n' | script -qec '{share}' /dev/null");
    has(
        &machine.run(&typed),
        &["has no TLS", "User name", "shares the DNS rewrites"],
    );
    adguard.answers("tv.lan", "192.168.1.7");
    machine.fails(
        &format!("{FOLLOW} --url http://shed:8081 {LOGIN}"),
        &["already shares"],
    );
    machine.fails(
        &share.replace("http:", "https:"),
        &["--off --url http://192.168.1.3:8081"],
    );
    adguard.edit("delete", &["tv.lan 192.168.1.7"]);
    machine.until(&lacks("router-hosts host list", "tv.lan"));

    // The table has an earlier port of the web interface.
    machine
        .run("sed -i s/:8081/:8080/ /etc/router-hosts/node.toml; systemctl restart router-hosts");
    machine.until("router-hosts host list");
    let unshare_old = "--off --url http://192.168.1.3:8080";
    machine.fails(&share, &[unshare_old]);
    machine.run(&format!(
        "{FOLLOW} {unshare_old}; {share} {LOGIN}; {share} --off"
    ));

    for _ in 0..6 {
        machine.fails(&format!("{share} --login-file /run/wrong"), &["login"]);
    }
    assert!(adguard.rows().is_empty());
}

#[test]
fn a_shared_list_completes_short_names_only_if_they_fit() {
    let machine = super::with_dnsmasq("no-resolv\ndomain=lan\nexpand-hosts", "");
    let adguard = AdGuard::in_shed(&machine);
    let share = format!("{FOLLOW} --url http://192.168.1.3:8081 {LOGIN}");
    machine.run(&format!(
        "{share}; {APPLY}; router-hosts host add nas 10.0.0.8
        seq -f '10.0.0.9 n%g' 500 >/run/many.hosts"
    ));
    let import = machine.json("router-hosts import /run/many.hosts");
    adguard.answers("n99", "10.0.0.9");
    machine.fails(&share, &["1000 rows", "completes no short names"]);
    machine.run("router-hosts host add late.lan 10.0.0.7");
    adguard.answers("late.lan", "10.0.0.7");

    machine.run(&format!("router-hosts undo {}", import["revision"]));
    has(&machine.run(&share), &["now completes short names"]);
    adguard.answers("nas.lan", "10.0.0.8");
    adguard.edit("add", &["nas.lan 10.0.0.8"]);
    adguard.edit("delete", &["nas 10.0.0.8"]);
    machine.until("router-hosts host list | grep nas.lan");
    machine.until("dig @192.168.1.3 +tcp +short nas.lan | xargs | grep -x 10.0.0.8");
}

#[test]
fn the_names_that_stay_local_are_named_and_a_cname_is_edited_like_a_host() {
    let machine = Machine::boot();
    let adguard = AdGuard::start(&machine, "127.0.0.1", "", false);
    adguard.edit("add", &["nas.lan 10.0.0.8", "out.lan example.org"]);
    adguard.set_rules(&["10.0.0.21 printer.lan", "0.0.0.0 ads.example"]);
    adguard.answers("printer.lan", "10.0.0.21");
    has(
        &machine.run(&format!("{INIT} --entries follow -f table")),
        &["custom filtering rules are not shared: printer.lan."],
    );

    machine.run("router-hosts record add files.lan CNAME nas.lan");
    adguard.answers("files.lan", "10.0.0.8");
    // The node's write ends with the deletion of its old marker.
    machine.until(&format!(
        "{} | grep -o shared-by | wc -l | grep -x 1",
        adguard.call("list")
    ));
    adguard.edit("delete", &["files.lan 10.0.0.8"]);
    adguard.edit("add", &["shop.lan example.net"]);
    machine.until("router-hosts status -f table | grep 'example.net is no host'");
    machine.run(&lacks("router-hosts record list", "files.lan"));

    machine.run("router-hosts record add '*.web.lan' AAAA fd00::1");
    has(
        &machine.run("router-hosts host add tv.web.lan 10.0.0.7 -f table"),
        &["In AdGuard Home, the wildcard still answers"],
    );
    machine.until("router-hosts status -f table | grep 'answers AAAA queries for tv.web.lan'");
    machine.run("dig @127.0.0.1 +tcp +short tv.web.lan AAAA | grep -x fd00::1");
    adguard.edit("add", &["tv.web.lan AAAA"]);
    machine.run(&lacks("dig @127.0.0.1 +tcp tv.web.lan AAAA", "fd00::1"));

    // The second resolver is the upstream server, which has no names of its own.
    let invitation = machine.json("router-hosts cluster invite");
    machine.run(&format!(
        r#"cd /run/disk; router-hosts cluster join {} --name cellar --address 127.0.0.1:50062 --dir cellar --no-service
        printf '\n[resolver]\naddress = "127.0.0.1:54"\n' >>cellar/node.toml
        setsid router-hosts serve --config cellar/node.toml >cellar.log 2>&1 </dev/null &"#,
        invitation["token"]
    ));
    let status = "router-hosts status -f table";
    machine.until(&format!(
        "{status} | grep -A1 'lacks (out.lan and printer.lan)' | grep 'as a DNS rewrite'"
    ));
    adguard.edit("add", &["printer.lan 10.0.0.21"]);
    machine.run("router-hosts record add out.lan CNAME example.org");
    machine.until(&lacks(status, "'that the cluster lacks'"));
}

#[test]
fn an_exception_from_a_shared_wildcard_is_named_until_each_instance_has_it() {
    let machine = Machine::boot();
    let attic = AdGuard::start(&machine, "127.0.0.1", "", false);
    attic.edit("add", &["*.home.example.com 10.0.0.9"]);
    machine.run(&format!("{INIT} --entries follow"));
    let cellar = AdGuard::in_shed(&machine);
    let invitation = machine.json("router-hosts cluster invite");
    machine.run(&format!(
        r#"cd /run/disk; router-hosts cluster join {} --name cellar --address 127.0.0.1:50062 --dir cellar --no-service
        printf '%s\n' '[resolver]' 'address = "192.168.1.3:53"' '[[shared_rewrites]]' 'url = "http://192.168.1.3:8081"' \
            'login_file = "/run/login"' 'is_resolver = true' >>cellar/node.toml
        chmod 600 /run/login
        setsid router-hosts serve --config cellar/node.toml >cellar.log 2>&1 </dev/null &"#,
        invitation["token"]
    ));
    cellar.answers("plex.home.example.com", "10.0.0.9");

    let status = "router-hosts status -f table";
    attic.edit("add", &["plex.home.example.com A"]);
    machine.until(&format!(
        "{status} | grep -A1 'lacks (plex.home.example.com)' | grep 'must be in each AdGuard Home'"
    ));

    cellar.edit("add", &["plex.home.example.com A"]);
    machine.until(&lacks(status, "'that the cluster lacks'"));
    for adguard in [attic, cellar] {
        let exception = format!("dig @{} +tcp plex.home.example.com", adguard.ip);
        machine.run(&lacks(&exception, "10.0.0.9"));
        adguard.answers("tv.home.example.com", "10.0.0.9");
    }
}

#[test]
fn a_failed_login_names_a_wrong_path_and_a_block() {
    let machine = Machine::boot();
    AdGuard::start(&machine, "127.0.0.1", "", true);
    machine.run(&format!("{INIT} --no-connect"));
    let url = "http://127.0.0.1:8081";
    machine.fails(
        &format!("{FOLLOW} {LOGIN} --url {url}/login.html"),
        &["the path is wrong"],
    );

    machine.run(&format!(
        r#"for _ in 1 2 3 4 5; do curl -sS --noproxy '*' {url}/control/login -d '{{"name":"admin","password":"x"}}'; done"#
    ));
    machine.fails(
        &format!("{FOLLOW} {LOGIN} --url {url}"),
        &["blocks logins from this address for 15 min"],
    );
    machine.run(&lacks("cat /run/disk/adguard-*/log", "retrieving"));
}

#[test]
fn the_login_of_glinet_is_named_before_any_question() {
    let machine = Machine::boot();
    AdGuard::launch(&machine, ("127.0.0.1", 53), "", false, "--glinet");
    machine.until("curl -sS --noproxy '*' http://127.0.0.1:8081/");
    machine.run(&format!("{INIT} --no-connect"));
    machine.fails(
        &format!("{FOLLOW} --url http://127.0.0.1:8081"),
        &["GL.iNet", "--glinet"],
    );
}

#[test]
fn a_first_connection_shares_the_rewrites_unless_the_user_declines() {
    let machine = Machine::boot();
    let adguard = AdGuard::start(&machine, "127.0.0.1", "", false);
    adguard.edit("add", &["nas.lan 10.0.0.8"]);
    machine.run(INIT);
    let connect = "router-hosts dns connect --apply -f table";
    let typed = |key: &str| format!("echo {key} | script -qec '{connect}' /dev/null");
    for command in [APPLY.to_owned(), typed("n")] {
        machine.run(&command);
        machine.run(&lacks(CONFIG, "shared_rewrites"));
        machine.run(UNDO);
    }

    has(
        &machine.run(&typed("y")),
        &["Share the DNS rewrites", "shares the DNS rewrites"],
    );
    machine.run(&format!(
        "router-hosts host get nas.lan; {ADD}; grep tv.lan /etc/hosts"
    ));
}

#[test]
fn in_front_of_dnsmasq_it_is_shared_and_unshared_with_the_following() {
    let machine = Machine::boot();
    let adguard = AdGuard::start(&machine, "127.0.0.1", "", true);
    adguard.edit("add", &["nas.lan 10.0.0.8"]);
    machine.run(r"printf 'port=5353\nno-resolv\n' >/etc/dnsmasq.conf; systemctl restart dnsmasq");
    has(
        &machine.run(&format!("{INIT} --connect -f table")),
        &["router-hosts dns follow --url http://127.0.0.1:8081"],
    );
    machine.run(&lacks(CONFIG, "shared_rewrites"));

    has(
        &machine.run(&format!("{FOLLOW} --entries follow {LOGIN}")),
        &["shares the DNS rewrites"],
    );
    machine.run(&format!("router-hosts host get nas.lan; {ADD}"));
    adguard.answers("tv.lan", "192.168.1.7");
    machine.until("dig @127.0.0.1 -p 5353 +short nas.lan | grep -x 10.0.0.8");

    machine.run(&format!("{FOLLOW} --off"));
    assert_eq!(adguard.rows(), ["nas.lan 10.0.0.8", "tv.lan 192.168.1.7"]);
}

#[test]
fn an_instance_off_port_53_is_connected_at_its_own_port() {
    let machine = Machine::boot();
    AdGuard::launch(&machine, ("127.0.0.1", 5353), "", false, "");
    machine.until("dig @127.0.0.1 -p 5353 +tcp +time=1 +tries=1 up.lan");
    machine.run(&format!("{INIT}; {APPLY}"));
    has(&machine.run(CONFIG), &[r#"address = "127.0.0.1:5353""#]);
}

#[test]
fn a_setup_promises_devices_no_names_from_an_instance_off_port_53() {
    let machine = Machine::boot();
    AdGuard::launch(&machine, ("127.0.0.1", 5353), "", false, "");
    machine.until("dig @127.0.0.1 -p 5353 +tcp +time=1 +tries=1 up.lan");
    let said = machine.run(&format!("{INIT} --connect -f table 2>&1"));
    has(
        &said,
        &["answers at port 5353, and devices ask only port 53"],
    );
    assert!(!said.contains("is connected: devices"), "{said}");
}

#[test]
fn doctor_knows_it_as_the_dhcp_server() {
    let machine = Machine::boot();
    let adguard = AdGuard::start(&machine, "127.0.0.1", "", false);
    machine.run(
        "ip link add lan type veth peer device; ip address add 192.168.1.2/24 dev lan
        ip link set lan up; ip link set device up",
    );
    let range = json!({
        "gateway_ip": "192.168.1.1",
        "subnet_mask": "255.255.255.0",
        "range_start": "192.168.1.100",
        "range_end": "192.168.1.150",
    });
    let server = json!({"enabled": true, "interface_name": "lan", "v4": range});
    adguard.post("dhcp/set_config", &server);

    machine.run(&format!("{INIT}; {FOLLOW}"));
    machine.until(r#"{ router-hosts doctor -f json || true; } | grep '"dhcp": *"ends"'"#);
}

#[test]
fn a_restored_list_gets_the_present_addresses_of_a_cname() {
    let machine = Machine::boot();
    let adguard = AdGuard::start(&machine, "127.0.0.1", "", false);
    machine.run(&format!(
        "{INIT}; router-hosts host add nas.lan 10.0.0.8; router-hosts record add files.lan CNAME nas.lan
        router-hosts host update nas.lan --ip 10.0.0.9"
    ));
    let status = machine.json("router-hosts status");
    let cluster = status["cluster_id"].as_str().unwrap();
    let marker = format!("{cluster}.1.shared-by.router-hosts.invalid 0.0.0.0");
    adguard.edit("add", &["nas.lan 10.0.0.8", "files.lan 10.0.0.8", &marker]);

    machine.run(FOLLOW);
    adguard.answers("files.lan", "10.0.0.9");
}

#[test]
fn a_list_that_would_be_too_long_is_refused_before_any_change() {
    let machine = Machine::boot();
    let adguard = AdGuard::start(&machine, "127.0.0.1", "", false);
    machine.run(&format!(
        "{INIT}; seq -f '10.0.0.9 n%g' 1000 >/run/many.hosts; router-hosts import /run/many.hosts"
    ));
    adguard.edit("add", &["nas.lan 10.0.0.8"]);
    machine.fails(FOLLOW, &["at least 1001 rows"]);
    machine.run(&lacks(CONFIG, "shared_rewrites"));
    assert_eq!(adguard.rows(), ["nas.lan 10.0.0.8"]);
}
