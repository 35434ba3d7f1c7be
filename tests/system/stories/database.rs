//! Redis with Sentinel at two sites, behind the database name of docs/guides/two-sites.md. A client at each site writes all the
//! time. The machine at the third place has a Sentinel in each layout, and a node only as the witness.

use std::thread;

use serde_json::{Value, json};

use crate::support::namespaces::Machine;
use crate::support::{Debian, Guide, Site, wait_for};

/// Indexes of the sites, and their servers. Redis runs beside the first node of each.
const BERLIN: usize = 0;
const PARIS: usize = 1;
const SERVERS: [&str; 2] = ["10.1.0.11", "10.2.0.11"];
const THIRD_PLACE: usize = 2;

/// The name, the site and the number of each machine.
const MACHINES: [(&str, usize, u8); 5] = [
    ("a1", BERLIN, 11),
    ("a2", BERLIN, 12),
    ("b1", PARIS, 11),
    ("w", THIRD_PLACE, 11),
    ("b2", PARIS, 12),
];

/// The longest time from a promotion to the new answer, in seconds.
const LATE_MAX: f64 = 3.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Layout {
    ThreeNodes,
    Witness,
    FiveVoters,
}

#[test]
fn a_database_name_survives_its_site_with_three_nodes() {
    tell(Layout::ThreeNodes);
}

#[test]
fn a_database_name_survives_its_site_with_a_witness() {
    tell(Layout::Witness);
}

#[test]
fn a_database_name_survives_its_site_with_five_voters() {
    tell(Layout::FiveVoters);
}

fn tell(layout: Layout) {
    let [berlin, paris] = Site::berlin_and_paris();
    let third_place = Site::third_place([&berlin, &paris]);
    let sites = [&berlin, &paris, &third_place];
    let mut story = Story::begin(layout, sites);

    story.switch_over(PARIS);
    story.judge("a switchover", &[SERVERS[BERLIN], SERVERS[PARIS]]);
    story.lose_primary(PARIS, BERLIN);
    story.judge("a dead primary", &[SERVERS[PARIS], SERVERS[BERLIN]]);

    let leaders = story.leaders_of_each_place();
    for leader in &leaders {
        story.cut(leader);
        paris.repair_link();
        story.until_healthy();
        story.until_replicated(BERLIN);
        story.judge(&format!("a cut while {leader} leads"), &[SERVERS[BERLIN]]);
    }

    story.lose_site(BERLIN, PARIS);
    story.lose_site(PARIS, BERLIN);
}

struct Story<'a> {
    layout: Layout,
    sites: [&'a Site; 3],
    /// In the order of [`MACHINES`].
    machines: Vec<Debian<'a>>,
    clients: [Machine; 2],
}

impl<'a> Story<'a> {
    fn begin(layout: Layout, sites: [&'a Site; 3]) -> Self {
        let count = if layout == Layout::FiveVoters { 5 } else { 4 };
        let machines = thread::scope(|scope| {
            let planned = MACHINES.into_iter().take(count);
            let installing = planned.map(|(name, site, number)| {
                scope.spawn(move || install(sites[site], name, number))
            });
            Vec::from_iter(installing)
                .into_iter()
                .map(|thread| thread.join().unwrap())
                .collect()
        });
        let story = Self {
            layout,
            sites,
            machines,
            clients: [BERLIN, PARIS].map(|site| sites[site].add_machine("client", 30)),
        };

        let named = MACHINES
            .iter()
            .zip(&story.machines)
            .map(|((name, ..), machine)| (*name, &**machine));
        let named = Vec::from_iter(named);
        let mut guide = Guide::open("guides/two-sites.md");
        guide.follow("## Create the cluster", &named);
        story.until_votes(3);
        if layout != Layout::ThreeNodes {
            guide.follow("## Add a witness", &named);
            story.until_status("a1", "the witness has the vote of a2", |status| {
                let voters = voters(status);
                voters.len() == 3 && voters.contains(&"w".to_owned())
            });
        }
        if layout == Layout::FiveVoters {
            let invitation = story
                .on("a1")
                .run("router-hosts invite | grep -o -m1 'rh1-[a-z0-9-]*'");
            let invitation = invitation.split_whitespace().next().unwrap();
            let (shown, has_joined) = story
                .on("b2")
                .type_in(&format!("router-hosts join {invitation} --site paris"));
            assert!(has_joined, "{shown}");
            story.until_votes(5);
        }
        guide.follow("## A database name", &named);
        guide.end();
        story.on("a1").run(&format!(
            r"router-hosts failover set role.lan --to {} --elected --check tcp:6379 \
                --send 'INFO replication\r\n' --contains role:master --wait",
            SERVERS.join(" --to ")
        ));

        for (client, site) in story.clients.iter().zip(sites) {
            client.run(&format!(
                "printf '%s\\n' 'nameserver {}.11' 'options timeout:1 attempts:1' >/etc/resolv.conf
                cat >/run/client.py <<'END'\n{}END
                python3 /run/client.py {} >/run/client.log 2>&1 & echo $! >/run/client.pid",
                site.switch.prefix,
                include_str!("database_client.py"),
                SERVERS.join(" ")
            ));
            client.until("test -e /run/client.json");
        }
        story.until_replicated(BERLIN);
        story.judge("the start", &[SERVERS[BERLIN]]);
        story
    }

    /// Sentinel demotes the old primary about 10 s after it has promoted the new one. Until then, both pass the check of `role.lan`.
    fn switch_over(&self, to: usize) {
        self.on("w")
            .until("redis-cli -p 26379 sentinel failover db | grep OK");
        self.until_status("a1", "two primaries are a problem", |status| {
            has_problem(status, "TWO_PRIMARIES")
        });
        self.until_replicated(to);
        self.on("a1")
            .until(&format!("getent hosts role.lan | grep {}", SERVERS[to]));
    }

    fn lose_primary(&self, lost: usize, left: usize) {
        let server = self.on(first_node(lost));
        server.run("systemctl kill --signal=KILL redis-server; systemctl stop redis-server");
        self.until_written(left, left);
        server.run("systemctl start redis-server");
        self.until_replicated(left);
    }

    /// Cuts the link while `leader` leads, until the cluster has come to rest.
    fn cut(&self, leader: &str) {
        self.on("a1")
            .until(&format!("router-hosts cluster transfer-leader {leader}"));
        self.sites[PARIS].cut_link();
        if self.layout == Layout::ThreeNodes {
            self.until_status("b1", "b1 decides alone", |status| {
                has_problem(status, "DECIDES_ALONE")
            });
            self.until_status("a1", "Berlin has the quorum", |status| {
                has_problem(status, "NODE_SILENT")
            });
            return;
        }
        for node in ["w", "a1", "b1"] {
            self.until_status(node, "the cut is the one problem", |status| {
                let problems = status["problems"].as_array().into_iter().flatten();
                let causes = problems
                    .filter(|problem| problem["degrades"] == true && problem["follows"].is_null());
                causes
                    .map(|problem| &problem["fact"])
                    .eq([&json!("berlin and paris do not reach each other")])
                    && status["spare_voters"] == 0
            });
        }
        let doctor = self.on("w").json("router-hosts doctor -f json || true");
        assert!(
            doctor["critical"].as_array().unwrap().contains(&json!("w")),
            "{doctor}"
        );
    }

    /// Cuts the power of the site with the primary, and restores it when the other site has taken over.
    fn lose_site(&mut self, lost: usize, left: usize) {
        let is_lost = |(_, site, _): &(&str, usize, u8)| *site == lost;
        for (machine, _) in self
            .machines
            .iter_mut()
            .zip(&MACHINES)
            .filter(|(_, planned)| is_lost(planned))
        {
            machine.cut_power();
        }
        self.until_written(left, left);
        if self.layout != Layout::ThreeNodes || left == BERLIN {
            self.on(first_node(left))
                .until(&format!("router-hosts host add after-{lost}.lan 10.9.0.1"));
        }

        thread::scope(|scope| {
            for (machine, _) in self
                .machines
                .iter_mut()
                .zip(&MACHINES)
                .filter(|(_, planned)| is_lost(planned))
            {
                scope.spawn(move || {
                    machine.power_on();
                    machine.log_in_as_root();
                });
            }
        });
        self.until_replicated(left);
        self.until_healthy();
        self.judge(
            &format!("the death and return of {}", SERVERS[lost]),
            &[SERVERS[lost], SERVERS[left]],
        );
    }

    /// Checks what both clients have seen since the last time: only these `answers`, and each primary in time.
    #[track_caller]
    fn judge(&self, event: &str, answers: &[&str]) {
        for (site, client) in self.clients.iter().enumerate() {
            let report = self.report(site);
            eprintln!("{:?}, {event}, client {site}: {report}", self.layout);
            assert_eq!(report["answers"], json!(answers), "{event}");
            assert!(
                report["late"].as_f64().unwrap() <= LATE_MAX,
                "{event}: {report}"
            );
            client.run("kill -HUP $(cat /run/client.pid)");
        }
    }

    fn report(&self, site: usize) -> Value {
        self.clients[site].json("cat /run/client.json")
    }

    /// Waits until the client at `site` finds only the primary at `primary`, and has written there.
    #[track_caller]
    fn until_written(&self, site: usize, primary: usize) {
        wait_for("the client writes to the primary", || {
            let report = self.report(site);
            if report["written_to"] == SERVERS[primary]
                && report["primaries"] == json!([SERVERS[primary]])
            {
                return Ok(());
            }
            Err(report.to_string())
        });
    }

    /// Waits until both clients write to the primary at this site, and each Sentinel could replace it.
    #[track_caller]
    fn until_replicated(&self, primary: usize) {
        self.until_written(BERLIN, primary);
        self.until_written(PARIS, primary);
        for sentinel in ["a1", "b1", "w"] {
            self.on(sentinel).until(&format!(
                "redis-cli -p 26379 sentinel get-master-addr-by-name db | grep -x {}
                redis-cli -p 26379 sentinel ckquorum db | grep 'OK 3 usable'
                redis-cli -p 26379 sentinel replicas db | grep -A1 master-link-status | grep -x ok",
                SERVERS[primary]
            ));
        }
    }

    #[track_caller]
    fn until_healthy(&self) {
        for node in ["a1", "b1"] {
            self.until_status(node, "the cluster is healthy", |status| {
                status["verdict"] == "healthy"
            });
        }
    }

    #[track_caller]
    fn until_votes(&self, count: usize) {
        self.until_status("a1", "the nodes vote", |status| {
            voters(status).len() == count
        });
    }

    #[track_caller]
    fn until_status(&self, node: &str, what: &str, wanted: impl Fn(&Value) -> bool) {
        wait_for(&format!("{node} says that {what}"), || {
            let status = self.on(node).json("router-hosts status -f json || true");
            if wanted(&status) {
                return Ok(());
            }
            Err(format!("{}: {}", status["verdict"], status["explanation"]))
        });
    }

    /// A voter of Paris, one of Berlin, and the witness.
    fn leaders_of_each_place(&self) -> Vec<String> {
        let voters = voters(&self.on("a1").json("router-hosts status -f json"));
        let first_at = |letter| voters.iter().find(|name| name.starts_with(letter)).cloned();
        ['b', 'a', 'w'].into_iter().filter_map(first_at).collect()
    }

    fn on(&self, name: &str) -> &Machine {
        &self.machines[MACHINES
            .iter()
            .position(|(planned, ..)| *planned == name)
            .unwrap()]
    }
}

const fn first_node(site: usize) -> &'static str {
    ["a1", "b1"][site]
}

fn voters(status: &Value) -> Vec<String> {
    let nodes = status["nodes"].as_array().into_iter().flatten();
    let voters = nodes.filter(|node| node["role"] == "voter" || node["role"] == "leader");
    voters
        .map(|node| node["name"].as_str().unwrap().to_owned())
        .collect()
}

fn has_problem(status: &Value, code: &str) -> bool {
    let mut problems = status["problems"].as_array().into_iter().flatten();
    problems.any(|problem| problem["code"] == code)
}

fn install<'a>(site: &'a Site, name: &str, number: u8) -> Debian<'a> {
    let mut machine = Debian::boot(&site.switch, name, number);
    machine.install(match name {
        "a1" | "b1" => "dnsmasq redis-server redis-sentinel",
        "w" => "redis-sentinel",
        _ => "dnsmasq",
    });
    machine.install_router_hosts();
    machine.log_in_as_root();

    let primary = SERVERS[BERLIN];
    if matches!(name, "a1" | "b1") {
        let role = if name == "b1" {
            format!("replicaof {primary} 6379")
        } else {
            String::new()
        };
        machine.run(&format!(
            "printf '%s\\n' 'bind 0.0.0.0' 'protected-mode no' 'repl-diskless-sync-delay 0' '{role}' >>/etc/redis/redis.conf
            systemctl restart redis-server"
        ));
    }
    if matches!(name, "a1" | "b1" | "w") {
        machine.run(&format!(
            "systemctl stop redis-sentinel
            printf '%s\\n' 'protected-mode no' 'dir /var/lib/redis' 'sentinel monitor db {primary} 6379 2' \\
                'sentinel down-after-milliseconds db 5000' 'sentinel failover-timeout db 5000' >/etc/redis/sentinel.conf
            systemctl start redis-sentinel"
        ));
    }
    machine
}
