//! Resolvers in a real Docker engine, with the node from the package or from its image. A device judges the names.
//!
//! No image can be pulled: `containers/engine` makes them, and `containers/start.sh` says what it copies of Pi-hole.

mod following;
mod host;
mod pi_hole_lists;
mod shapes;
mod terminal;
mod unbound;

use host::{Host, PROJECT};

use crate::support::Switch;

const GUIDE: &str = include_str!("../../docs/start/docker.md");
const NODE_COMPOSE: &str = include_str!("../../deploy/compose.yaml");

const IN_IMAGE: &str = "docker exec router-hosts router-hosts";
const VIP: &str = "192.168.1.53";

/// The usual wildcard for a proxy.
const OWN_LINE: &str = "address=/home.example.org/192.168.1.9";
const DHCP: &str = "dhcp-range=192.168.1.100,192.168.1.200,255.255.255.0";

/// The switch, whose own machine is the device, the gateway and the upstream server.
fn lan() -> Switch {
    let switch = Switch::boot();
    switch.machine.run(
        "ip address add 192.168.1.1/24 dev eth0
        dnsmasq -C /dev/null -x /run/upstream.pid -u nobody -Rh '--local=/#/' --address=/example.com/example.org/198.18.0.1",
    );
    switch
}

/// The first block of code after `heading`.
fn block<'a>(guide: &'a str, heading: &str) -> &'a str {
    let (_, rest) = guide.split_once(&format!("\n{heading}\n")).unwrap();
    rest.split("```")
        .nth(1)
        .unwrap()
        .split_once('\n')
        .unwrap()
        .1
}

fn own_compose() -> &'static str {
    block(GUIDE, "## Pi-hole in a container")
}

fn pihole_toml(lines: &[&str]) -> String {
    format!("[dns]\n  hosts = [\"192.168.1.5 old.lan\"]\n[misc]\n  dnsmasq_lines = {lines:?}")
        .replace("\", \"", "\",\"")
}

/// A machine on which Pi-hole runs with these lines of the user.
fn with_pihole(switch: &Switch, number: u8, name: &str, lines: &[&str]) -> Host {
    let host = Host::boot(switch, number, name);
    host.write("etc-pihole/pihole.toml", &pihole_toml(lines));
    host.write(
        "etc-pihole/dhcp.leases",
        "0 02:00:00:00:00:20 192.168.1.120 laptop *",
    );
    if !lines.contains(&DHCP) {
        host.in_project("rm etc-pihole/dhcp.leases");
    }
    host.up(own_compose());
    answers(switch, &host.address, "old.lan", "192.168.1.5");
    host
}

/// Two machines with Pi-hole. The first one serves DHCP.
fn household() -> (Switch, [Host; 2]) {
    let switch = lan();
    let hosts = std::thread::scope(|scope| {
        let attic = scope.spawn(|| with_pihole(&switch, 11, "attic", &[OWN_LINE, DHCP]));
        let cellar = with_pihole(&switch, 12, "cellar", &[OWN_LINE]);
        [attic.join().unwrap(), cellar]
    });
    (switch, hosts)
}

/// Runs the commands of a section of the guide, each on the machines that its comment names.
fn follow(heading: &str, [attic, cellar]: &[Host; 2], directory: &str) {
    let mut invitation = String::new();
    for line in block(GUIDE, heading).lines() {
        let (command, place) = line.split_once(" # on ").unwrap();
        // Without a terminal, the setup needs options. `terminal` answers its questions instead.
        let command = command
            .replace(" init ", " init --entries read-only ")
            .replace("INVITATION", &format!("{invitation} --entries read-only"))
            .replace("exec -it", "exec");
        for (name, host) in [("attic", attic), ("cellar", cellar)] {
            if place.starts_with(name) || place.starts_with("both") {
                let printed = host.in_project(&format!("cd {directory}; {command}"));
                assert!(!printed.contains("warning: "), "{command}: {printed}");
                if let Some((_, rest)) = printed.split_once("\"token\": \"") {
                    rest.split('"').next().unwrap().clone_into(&mut invitation);
                }
            }
        }
    }
}

/// Waits until the device gets this answer from `server`.
#[track_caller]
fn answers(switch: &Switch, server: &str, question: &str, answer: &str) {
    switch.machine.until(&format!(
        "dig @{server} +short +time=1 +tries=1 {question} | tee /dev/stderr | grep -xF '{answer}'"
    ));
}

fn add_records(host: &Host, program: &str) {
    for record in [
        "'*.apps.lan' A 10.0.0.9",
        "www.lan CNAME tv.lan",
        "note.lan TXT hello",
    ] {
        host.run(&format!("{program} record add {record}"));
    }
    host.run(&format!(
        "{program} host add printer.lan 192.168.1.20 --mac 02:00:00:00:00:21"
    ));
}

#[track_caller]
fn has_each_kind(switch: &Switch, server: &str) {
    for (question, answer) in [
        ("tv.lan", "192.168.1.7"),
        ("-x 192.168.1.7", "tv.lan."),
        ("wiki.apps.lan", "10.0.0.9"),
        ("www.lan", "192.168.1.7"),
        ("note.lan TXT", "\"hello\""),
        ("laptop.lan", "192.168.1.120"),
        ("a.home.example.org", "192.168.1.9"),
        ("example.com", "198.18.0.1"),
    ] {
        answers(switch, server, question, answer);
    }
}

/// Adds a host, which each resolver must answer. That needs a signal to its present process.
#[track_caller]
fn follows_changes(switch: &Switch, hosts: &[Host], program: &str, number: u8) {
    hosts[0].until(&format!("{program} host add n{number}.lan 10.0.1.{number}"));
    for host in hosts {
        answers(
            switch,
            &host.address,
            &format!("n{number}.lan"),
            &format!("10.0.1.{number}"),
        );
    }
}

#[track_caller]
fn is_healthy(host: &Host, program: &str) {
    host.until(&format!(
        "{program} status -f table | tee /dev/stderr | grep ^healthy"
    ));
}

/// The status has no warning about a file that the node cannot read.
#[track_caller]
fn reads_all_files(host: &Host) {
    let status = host.run("router-hosts status -f json");
    assert!(!status.contains("FOLLOW_INCOMPLETE"), "{status}");
    assert!(!status.contains("cannot be read"), "{status}");
}

#[track_caller]
fn has_reservation(host: &Host) {
    host.until(&format!(
        "grep 02:00:00:00:00:21,192.168.1.20 {PROJECT}/etc-pihole/router-hosts/reservations"
    ));
    host.in_project(
        "grep -x dhcp-hostsfile=/etc/pihole/router-hosts/reservations etc-pihole/lines.router-hosts",
    );
}

/// Pi-hole has only what the user has given it.
#[track_caller]
fn is_as_before(switch: &Switch, host: &Host, lines: &[&str]) {
    let left =
        host.in_project("cat etc-pihole/pihole.toml; find etc-pihole -name '*router-hosts*'");
    assert_eq!(left.trim_end(), pihole_toml(lines));
    answers(switch, &host.address, "a.home.example.org", "192.168.1.9");
    switch
        .machine
        .until(&format!("dig @{} tv.lan | grep NXDOMAIN", host.address));
}

#[test]
fn the_package_connects_pi_hole_as_the_guide_says() {
    let (switch, hosts) = household();
    let [attic, cellar] = &hosts;
    cellar.close_project();
    follow("### With the package", &hosts, ".");
    add_records(attic, "router-hosts");
    for server in [&attic.address, &cellar.address, VIP] {
        has_each_kind(&switch, server);
    }
    has_reservation(attic);
    is_healthy(attic, "router-hosts");
    for transport in ["+notcp", "+tcp"] {
        switch.machine.run(&format!(
            "! dig @{} -p 5300 {transport} +time=1 +tries=1 tv.lan",
            attic.address
        ));
    }

    cellar.run(
        "printf '[leases.containers]\nsocket = \"/run/docker.sock\"\n' >>/etc/router-hosts/node.toml; systemctl restart router-hosts
        docker run -d --label router-hosts.names=photos.lan busybox sleep 600",
    );
    answers(&switch, &attic.address, "photos.lan", &cellar.address);
    cellar.denies_node(&format!(
        "connect:/run/docker.sock signal:pihole-FTL read:{PROJECT}/etc-pihole/pihole.toml create:{PROJECT}/etc-pihole
        create:{PROJECT}/etc-pihole/router-hosts"
    ));

    attic.in_project("docker compose restart");
    cellar.up(own_compose());
    follows_changes(&switch, &hosts, "router-hosts", 1);
    has_each_kind(&switch, &cellar.address);

    cellar.run("systemctl stop router-hosts");
    cellar.in_project("docker compose restart");
    answers(&switch, &cellar.address, "tv.lan", "192.168.1.7");
    cellar.run("systemctl restart router-hosts");
    is_healthy(attic, "router-hosts");

    let holds = |host: &&Host| host.run("ip address").contains(VIP);
    let (holder, other) = if holds(&attic) {
        (attic, cellar)
    } else {
        (cellar, attic)
    };
    holder.in_project("docker compose stop");
    other.until(&format!("ip address | grep {VIP}"));
    has_each_kind(&switch, VIP);
    holder.in_project("docker compose start");
    is_healthy(attic, "router-hosts");

    cellar.run(&format!(
        "router-hosts vip remove {VIP} --force; router-hosts cluster leave --yes --drop-names"
    ));
    attic.run(&format!(
        "router-hosts vip remove {VIP} --force; router-hosts cluster leave --yes --drop-names"
    ));
    is_as_before(&switch, attic, &[OWN_LINE, DHCP]);
    is_as_before(&switch, cellar, &[OWN_LINE]);

    // The container with the label still runs, and its name outlasts a further node.
    cellar.run(
        "router-hosts cluster init --connect --entries leave
        printf '[leases.containers]\nsocket = \"/run/docker.sock\"\n' >>/etc/router-hosts/node.toml; systemctl restart router-hosts",
    );
    answers(&switch, &cellar.address, "photos.lan", &cellar.address);
    cellar.run("router-hosts cluster leave --yes --keep-names");
    answers(&switch, &cellar.address, "photos.lan", &cellar.address);
}

#[test]
fn the_image_connects_pi_hole_as_the_guide_says() {
    let (switch, hosts) = household();
    let [attic, cellar] = &hosts;
    for host in &hosts {
        host.write("router-hosts/compose.yaml", NODE_COMPOSE);
    }
    follow("### With the image", &hosts, "router-hosts");
    add_records(attic, IN_IMAGE);
    for host in &hosts {
        has_each_kind(&switch, &host.address);
    }
    has_reservation(attic);
    is_healthy(attic, IN_IMAGE);
    attic.denies_node_only(
        "signal:pihole-FTL read:/etc/pihole/pihole.toml create:/etc/pihole create:/etc/pihole/router-hosts create:/backups
        create:/data write:/data/node.toml write:/data/hosts read:/data/client/key.pem connect:/data/supervisor.sock",
    );

    // No engine restarts Pi-hole for a further line.
    let before = cellar.in_project("cat etc-pihole/pihole.toml");
    cellar.run(&format!(
        "{IN_IMAGE} dns connect --apply --local own.example.com"
    ));
    switch.machine.run(&format!(
        "dig @{} own.example.com | grep NXDOMAIN",
        cellar.address
    ));
    assert_eq!(cellar.in_project("cat etc-pihole/pihole.toml"), before);

    // The wildcard was added after the connection, so the status asks for its fallback line.
    attic.run(&format!("{IN_IMAGE} dns connect --apply"));
    let doctor = attic.run(&format!("{IN_IMAGE} doctor -f table || true"));
    assert!(
        !["vip add", "sudo", "backup schedule", "dns connect"]
            .iter()
            .any(|it| doctor.contains(it)),
        "{doctor}"
    );
    assert!(doctor.contains("image does not probe"), "{doctor}");
    attic.fails(&format!("{IN_IMAGE} vip add {VIP}"), &["needs the package"]);
    attic.fails(
        &format!("{IN_IMAGE} backup schedule /tmp"),
        &["deleted with this container"],
    );

    cellar.up(own_compose());
    cellar.in_project("cd router-hosts; docker compose down; docker compose up -d");
    attic.in_project(
        "touch -d '2 days ago' router-hosts/data/daily-backup; rm router-hosts/backups/*",
    );
    follows_changes(&switch, &hosts, IN_IMAGE, 1);
    has_each_kind(&switch, &cellar.address);
    attic.until(&format!("ls {PROJECT}/router-hosts/backups/*"));

    attic.run(&format!("{IN_IMAGE} cluster remove cellar --yes"));
    cellar.until("docker logs router-hosts 2>&1 | grep 'a restart would not help'");
    assert_eq!(
        cellar.run("docker inspect -f '{{.RestartCount}} {{.State.Status}}' router-hosts"),
        "0 running\n"
    );
    for host in [cellar, attic] {
        host.run(&format!("{IN_IMAGE} cluster leave --yes --drop-names"));
    }
    is_as_before(&switch, attic, &[OWN_LINE, DHCP]);
    is_as_before(&switch, cellar, &[OWN_LINE]);
}

#[test]
fn the_compose_stack_of_the_guide_for_ci_works() {
    let switch = lan();
    let host = Host::boot(&switch, 11, "runner");
    host.write(
        "compose.yaml",
        include_str!("../../examples/compose/compose.yaml"),
    );
    let printed = host.in_project(block(
        include_str!("../../docs/guides/ci.md"),
        "## With compose",
    ));
    assert!(printed.contains("Address: 10.53.0.9"), "{printed}");
}
