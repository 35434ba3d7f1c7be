//! Alarms, backups and the access of root outlive a box.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use rustix::process::{Signal, kill_process};
use serde_json::Value;

use super::*;
use crate::support::{Cluster, Service, process_of};

/// A receiver on loopback: its URL, and the bodies that it gets. It answers with `status`.
fn receiver(status: u16) -> (String, Receiver<Value>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!(
        "http://ada:hush@{}/hush?token=hush",
        listener.local_addr().unwrap()
    );
    let (sender, bodies) = channel();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let (mut request, mut part) = (String::new(), [0; 4096]);
            while !request.ends_with("\"}") {
                let Ok(bytes @ 1..) = stream.read(&mut part) else {
                    break;
                };
                request += str::from_utf8(&part[..bytes]).unwrap();
            }
            let body = request
                .split_once("\r\n\r\n")
                .map(|(_, body)| serde_json::from_str(body).unwrap());
            let answered = write!(stream, "HTTP/1.1 {status} \r\n\r\n");
            if answered.is_ok() && body.is_some_and(|body| sender.send(body).is_err()) {
                return;
            }
        }
    });
    (url, bodies)
}

/// The next message about this alarm.
#[track_caller]
fn next(bodies: &Receiver<Value>, title: &str) -> Value {
    let mut all = std::iter::repeat_with(|| bodies.recv_timeout(LIMIT).unwrap());
    all.find(|body| body["title"] == title).unwrap()
}

fn status(machine: &Machine, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
    wait_for(what, || {
        let output = machine.client().run(&["status"]);
        let status = serde_json::from_str(&output.stdout).ok().filter(&holds);
        status.ok_or(output.stdout + &output.stderr)
    })
}

/// Waits until these many nodes vote.
fn until_voters(machine: &Machine, voters: usize) {
    machine.client().until_status("the nodes vote", |status| {
        let nodes = &status.nodes;
        nodes.len() == voters
            && nodes
                .iter()
                .all(|node| node.role == "voter" || node.role == "leader")
    });
}

#[test]
fn a_destination_outlives_all_boxes_and_hears_of_the_lost_schedule() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let mut machines =
        ["attic", "cellar", "nas", "loft", "shed", "barn"].map(|name| Machine::new(&home, name));
    machines[0].start(&["init"]);
    for n in 1..3 {
        let client = machines[0].client();
        join(&mut machines[n], &client, &[], &[]);
    }
    until_voters(&machines[0], 3);
    let ((url, bodies), admin) = (receiver(200), machines[0].client());
    // A receiver that accepts and never answers delays no other one.
    let hanging = TcpListener::bind("127.0.0.1:0").unwrap();
    let hangs = format!("http://{}/hush", hanging.local_addr().unwrap());
    let refused = admin.run(&["alarm", "add", &hangs, "--name", "hangs", "--after", "0s"]);
    assert_eq!(refused.status, 1, "{refused:?}");
    assert!(
        refused.stdout.contains("no answer within 10s"),
        "{refused:?}"
    );
    let added = admin.run(&[
        "alarm", "add", &url, "--name", "Phone", "--after", "1s", "-vvv",
    ]);
    assert_eq!(added.json()["deliveries"].as_array().unwrap().len(), 3);
    let senders: BTreeSet<_> = (0..3)
        .map(|_| next(&bodies, "TEST begins")["sender"].to_string())
        .collect();
    assert_eq!(senders.len(), 3);
    let backups = directory();
    let folder = backups.path().to_str().unwrap();
    let made = admin
        .run(&["backup", "schedule", folder, "--no-service"])
        .json();
    let seen = machines[1].client().run(&["backup", "schedule"]).json();
    assert_eq!(seen["last"]["revision"], made["revision"]);
    assert_eq!(
        (&seen["schedule"]["node"], &seen["problem"]),
        (&"attic".into(), &Value::Null)
    );

    for (old, name) in ["attic", "cellar", "nas"].into_iter().enumerate() {
        let client = machines[old + 1].client();
        join(&mut machines[old + 3], &client, &["--replaces", name], &[]);
        until_voters(&machines[old + 3], 3);
        machines[old].kill();
    }
    let missing = next(&bodies, "BACKUP_MISSING begins");
    let command = format!("because attic was removed: run `router-hosts backup schedule {folder}");
    assert!(
        missing["text"].as_str().unwrap().contains(&command),
        "{missing}"
    );
    let admin = machines[3].client();
    let degraded = status(&machines[3], "the schedule has ended", |it| {
        it["verdict"] == "degraded"
    });
    assert_eq!(degraded["backup"]["last"]["node"], "attic");
    admin
        .run(&["backup", "schedule", folder, "--no-service"])
        .json();
    next(&bodies, "BACKUP_MISSING ends");
    machines[5].kill();
    while next(&bodies, "NODE_SILENT begins")["node"] != "barn" {}

    let mut shown = vec![added.stdout, added.stderr, refused.stdout, refused.stderr];
    shown.extend(
        [&["alarm", "list"][..], &["status"], &["log"]].map(|words| admin.run(words).stdout),
    );
    shown.extend(
        machines
            .iter()
            .map(|it| fs::read_to_string(it.dir.join("log")).unwrap()),
    );
    assert_eq!(shown.iter().find(|text| text.contains("hush")), None);
}

#[test]
fn failures_of_a_destination_and_of_a_schedule_degrade_the_cluster_until_they_are_repaired() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let mut attic = Machine::new(&home, "attic");
    attic.start(&["init"]);
    until_voters(&attic, 1);
    let admin = attic.client();
    let fails = |words: &[&str], status, text: &str| {
        let output = admin.run(words);
        let all = format!("{}{}", output.stdout, output.stderr);
        assert!(
            output.status == status && all.contains(text) && !all.contains("hush"),
            "{output:?}"
        );
    };
    fails(
        &["alarm", "add", "http://127.0.0.1:1/hush\r\nA: b"],
        2,
        "line break",
    );
    fails(&["alarm", "add", "ftp://127.0.0.1/hush"], 2, "https://");
    fails(
        &["alarm", "remove", "http://127.0.0.1/hush"],
        2,
        "name of a destination",
    );
    fails(&["alarm", "remove", "phone"], 4, "no destination phone");
    let (url, _bodies) = receiver(404);
    fails(&["alarm", "add", &url], 1, "status 404");
    fails(&["alarm", "add", &format!("{url}2")], 3, "another URL");
    fails(&["status"], 0, "no node can send to 127.0.0.1");
    admin.run(&["alarm", "remove", "127.0.0.1"]).json();

    let (url, bodies) = receiver(200);
    admin.run(&["alarm", "add", &url, "--heartbeat"]).json();
    // The first is the test, and the second comes from the leader.
    for _ in 0..2 {
        next(&bodies, "HEARTBEAT begins");
    }

    let folder = home.path().join("backups");
    fs::create_dir(&folder).unwrap();
    let folder = folder.to_str().unwrap();
    let daily = ["backup", "create", folder, "--keep", "14"];
    admin
        .run(&[
            "backup",
            "schedule",
            folder,
            "--no-service",
            "--within",
            "1s",
        ])
        .json();
    // Nothing is unsaved, so the daily run writes nothing.
    let written = || {
        fs::metadata(attic.dir.join("data/OBSERVED"))
            .unwrap()
            .modified()
            .unwrap()
    };
    let (before, notes) = (
        status(&attic, "it is healthy", |it| it["verdict"] == "healthy"),
        written(),
    );
    admin.run(&daily).json();
    assert_eq!(
        (&admin.run(&["status"]).json()["backup"], written()),
        (&before["backup"], notes)
    );
    admin.run(&["host", "add", "nas.lan", "10.0.0.7"]).json();
    let has =
        |text: &'static str| move |it: &Value| it["explanation"].as_str().unwrap().contains(text);
    status(
        &attic,
        "the change is late",
        has("has not saved the changes since"),
    );
    fs::remove_dir_all(folder).unwrap();
    fails(&daily, 2, "does not exist");
    wait_for("the note is stored", || {
        (written() > notes).then_some(()).ok_or(String::new())
    });
    attic.kill();
    attic.serve();
    status(
        &attic,
        "the failure is known after a restart",
        has("has failed (the directory"),
    );
    fs::create_dir(folder).unwrap();
    admin.run(&daily).json();
    status(&attic, "it is healthy", |it| it["verdict"] == "healthy");
    admin.run(&["backup", "schedule", "--off"]).json();
    assert_eq!(
        admin.run(&["backup", "schedule"]).json()["schedule"],
        Value::Null
    );
}

#[test]
fn root_keeps_its_access_and_a_removed_node_joins_again_with_its_settings() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut cellar] = ["attic", "cellar"].map(|name| Machine::new(&home, name));
    attic.start(&["init"]);
    join(&mut cellar, &attic.client(), &[], &[]);
    let nodes = status(&cellar, "both answer", |it| it["verdict"] == "healthy");
    let root = format!("admin:root@cellar.{}", nodes["nodes"][1]["id"]);
    let refused = attic.client().run(&["cert", "revoke", &root]);
    assert!(refused.stderr.contains("ROOT_OF_MEMBER"), "{refused:?}");

    let files = ["cert.pem", "key.pem"].map(|name| cellar.dir.join("client").join(name));
    let old = files.each_ref().map(|file| fs::read(file).unwrap());
    fs::remove_dir_all(cellar.dir.join("client")).unwrap();
    cellar.client().run(&["cert", "list"]).json();
    // The cluster refuses the earlier key now.
    for (file, content) in files.iter().zip(&old) {
        fs::write(file, content).unwrap();
    }
    let mut command = binary(["cert", "list", "--config"]);
    command
        .arg(cellar.dir.join("client.toml"))
        .stdin(Stdio::null());
    CommandOutput::of(output_within(&mut command, LIMIT)).json();
    assert_ne!(fs::read(&files[1]).unwrap(), old[1]);

    let token = attic.invitation(&[]);
    assert!(
        cellar
            .set_up(&["join", &token, "--yes"])
            .stderr
            .contains("already")
    );
    cellar.add_settings("\n# mine\n");
    until_voters(&attic, 2);
    attic
        .client()
        .run(&["cluster", "remove", "cellar", "--yes"])
        .json();
    let marker = cellar.dir.join("data/REMOVED");
    wait_for("cellar knows it", || {
        marker.exists().then_some(()).ok_or(String::new())
    });
    let said = cellar.client().run(&["status"]).stderr;
    assert!(
        said.contains("this node was removed") && said.contains("router-hosts join"),
        "{said}"
    );
    assert!(cellar.set_up(&["join", &token]).stderr.contains("--yes"));
    let key = fs::read(cellar.dir.join("data/pki/key.pem")).unwrap();
    let ended = attic.invitation(&["gone"]);
    attic
        .client()
        .run(&["cluster", "invite", "--cancel", "gone"])
        .json();
    assert_ne!(cellar.set_up(&["join", &ended, "--yes"]).status, 0);
    assert!(marker.exists() && fs::read(cellar.dir.join("data/pki/key.pem")).unwrap() == key);
    cellar.start(&["join", &token, "--yes"]);
    status(&cellar, "both answer", |it| {
        it["explanation"].as_str().unwrap().starts_with("both")
    });
    assert!(
        fs::read_to_string(cellar.dir.join("node.toml"))
            .unwrap()
            .ends_with("# mine\n")
    );
    assert!(!cellar.dir.join("data/REPLACED").exists());
}

#[test]
fn five_hundred_names_are_a_few_messages_and_do_not_delay_the_lost_majority() {
    let (cluster, port) = (Cluster::of(3), free_ports());
    let proxy = Service::start(([127, 0, 0, 2], port).into());
    let _standby = Service::start(([127, 0, 0, 3], port).into());
    let (admin, file) = (cluster.via_any(), cluster.scratch("names.csv"));
    // With the long timeout, only a closed port counts on a machine under load.
    let row = |n: u32| {
        format!(
            "127.0.0.{},n{}.lan,{},tcp:{port},500,20000\n",
            2 + n % 2,
            n / 2,
            1 + n % 2
        )
    };
    let header = "ip,hostname,policy_priority,policy_check,policy_interval_ms,policy_timeout_ms\n";
    fs::write(
        &file,
        header.to_owned() + &String::from_iter((0..1000).map(row)),
    )
    .unwrap();
    admin.run(&["import", file.to_str().unwrap()]).json();
    let [(phone, few), (chat, many), (service, _beats)] = [200; 3].map(receiver);
    for options in [
        format!("{phone} --name phone --after 2s --summary"),
        format!("{chat} --name chat --after 2s"),
        format!("{service} --name service --heartbeat"),
    ] {
        admin.line(&format!("alarm add {options}")).json();
    }
    wait_for("all nodes have seen both addresses up", || {
        let shown = admin.line("failover show n0.lan -f table").stdout;
        (shown.matches("n1, n2, n3: up").count() == 2)
            .then_some(())
            .ok_or(shown)
    });
    let written = || {
        let directories = cluster
            .names()
            .into_iter()
            .map(|it| cluster.node_dir(&it).join("data"));
        Vec::from_iter(directories.flat_map(|it| modified(&it)))
    };
    wait_for("an idle cluster writes nothing between two polls", || {
        let before = written();
        thread::sleep(Duration::from_secs(9));
        let changed = Vec::from_iter(written().into_iter().filter(|it| !before.contains(it)));
        changed
            .is_empty()
            .then_some(())
            .ok_or(format!("{changed:?}"))
    });

    drop(proxy);
    let mut texts = Vec::new();
    let mut until_phone_has = |words: &str| {
        while !texts.iter().any(|it: &String| it.contains(words)) {
            let body = few.recv_timeout(LIMIT).unwrap();
            texts.extend((body["alarm"] != "TEST").then(|| body["text"].to_string()));
        }
    };
    until_phone_has("127.0.0.2 is down");
    until_phone_has("500 names have moved");
    let (left, killed_at) = (cluster.leader(), std::time::Instant::now());
    cluster.kill(cluster.others(&left));
    until_phone_has("sees no leader with quorum");
    next(&many, "NO_QUORUM begins");
    // The manual allows 10 s more than `after`.
    let took = killed_at.elapsed();
    assert!(took < Duration::from_secs(2 + 10), "{took:?}");
    assert!(texts.len() <= 3, "{texts:#?}");
}

#[test]
fn a_leader_that_stops_just_after_a_message_leaves_none_to_repeat() {
    let (cluster, port) = (Cluster::of(3), free_ports());
    let (admin, (url, bodies)) = (cluster.via_any(), receiver(200));
    let service = Service::start(([127, 0, 0, 2], port).into());
    admin.line(&format!("alarm add {url} --after 3s")).json();
    let check = format!("--check tcp:{port} --interval 500ms --timeout 20s");
    admin
        .line(&format!("failover set db.lan --to 127.0.0.2 {check}"))
        .json();
    wait_for("all nodes have seen the address up", || {
        let shown = admin.line("failover show db.lan -f table").stdout;
        shown.contains("n1, n2, n3: up").then_some(()).ok_or(shown)
    });
    drop(service);
    next(&bodies, "ADDRESS_DOWN begins");
    let last = next(&bodies, "NAME_DOWN begins");
    let leader = last["sender"].as_str().unwrap();
    let process = process_of(&cluster.node_dir(leader)).unwrap();
    kill_process(process, Signal::TERM).unwrap();
    let following = bodies.recv_timeout(LIMIT).unwrap();
    assert_eq!(following["title"], "NODE_SILENT begins", "{following}");
    cluster.restart([leader]);
}

/// The files below `path`, each with the time of its last change.
fn modified(path: &Path) -> Vec<(PathBuf, std::time::SystemTime)> {
    if path.is_dir() {
        let entries = fs::read_dir(path).unwrap();
        return entries
            .flat_map(|it| modified(&it.unwrap().path()))
            .collect();
    }
    let time = fs::metadata(path).and_then(|it| it.modified());
    Vec::from_iter(time.map(|time| (path.to_owned(), time)))
}
