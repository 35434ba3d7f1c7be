//! Prints how long the commands of the quick start take, and what its pair costs for a change and at rest. Also times an edit
//! in one resolver to the other one, and a machine from its power-on to its first answer.
//!
//! `ROUTER_HOSTS_OUTAGES` sets the number of runs. No time makes the test fail, but a missing answer does.

use std::process::Command;
use std::thread;
use std::time::{SystemTime, UNIX_EPOCH};

use super::followed_names::{ATTIC, CELLAR, VIP, install_attic, install_cellar};
use super::lan::Lan;
use super::newcomer::{OLD_SETTINGS, WITH_PROBE, announce};
use super::two_machines::until_redundant;
use crate::following::resolver::Resolver;
use crate::support::Debian;

#[test]
fn the_quick_start_leads_to_answers_at_the_virtual_ip() {
    let lan = Lan::boot();
    let router = lan.add_machine(1);
    announce(&router, ATTIC, "");
    let mut attic = lan.add_debian("attic", 11);
    let mut cellar = lan.add_debian("cellar", 12);
    attic.write("/etc/dnsmasq.d/home.conf", OLD_SETTINGS);
    for machine in [&mut attic, &mut cellar] {
        machine.install("dnsmasq keepalived");
        machine.install_router_hosts();
        machine.log_in_as_root();
    }

    let created = type_timed(&attic, "init", &format!("\n{VIP}\n"));
    let invitation = created.split_whitespace().last().unwrap();
    type_timed(&cellar, &format!("join {invitation}"), "\n\n");
    lan.until_answer(&[VIP, ATTIC, CELLAR], "nas.lan", "192.168.1.8");
    until_redundant(&cellar);
    type_timed(&cellar, "doctor || true", "");
    report_idle_cost(&lan);
    report_series(&attic);
    type_timed(&cellar, "cluster leave --yes", "");
    lan.until_answer(&[VIP], "nas.lan", "192.168.1.8");
}

/// Prints the cost of all processes of router-hosts, so no other test may run, and the queries that go upstream meanwhile.
fn report_idle_cost(lan: &Lan) {
    let forwarded = || {
        let counters =
            format!("for at in {ATTIC} {CELLAR}; do dig +short @$at chaos txt servers.bind; done");
        lan.device().run(&counters).replace('\n', " ")
    };
    let seconds = 20 * test_support::number("ROUTER_HOSTS_OUTAGES", 1_u32);
    let before = forwarded();
    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../tests/benchmarks/idle.py"
    );
    let mut measure = Command::new(script);
    measure.args(["--seconds", &seconds.to_string()]);
    assert!(measure.status().unwrap().success());
    eprintln!(
        "forwarded and failed queries: {before}; after {seconds} s: {}",
        forwarded()
    );
}

/// Prints the cost of each change in a script that waits for the answers. The job first gets time for the wildcard's line.
fn report_series(machine: &Debian<'_>) {
    machine.run(
        "router-hosts record add '*.apps.lan' A 192.168.1.9
        router-hosts record add www.lan CNAME nas.lan --wait=answering; sleep 10",
    );
    let journal_lines = || machine.run("journalctl -q").lines().count();
    let before = journal_lines();
    let milliseconds = machine.run(
        "for number in $(seq 10); do
            begun=$(date +%s%3N)
            router-hosts host add pc$number.lan 192.168.2.$number --wait=answering >/dev/null
            echo $(($(date +%s%3N) - begun))
        done",
    );
    let seconds = milliseconds
        .lines()
        .map(|line| line.parse::<f64>().unwrap() / 1e3);
    report("host add --wait=answering", seconds.collect());
    eprintln!("journal lines for 10 changes: {}", journal_lines() - before);
}

/// Runs `router-hosts` with `words` in a terminal. Prints each line and each label of a spinner with its second, and
/// returns all output.
#[track_caller]
fn type_timed(machine: &Debian<'_>, words: &str, keys: &str) -> String {
    // At the end of its input, `script` would pause. The pipe stays open.
    let shown = machine.run(&format!(
        "cd $(mktemp -d); mkfifo keys; exec 3<>keys; printf '{keys}' >&3
        {WITH_PROBE} TERM=xterm NO_COLOR=1 script -qe -E never -T /run/pauses -c 'stty cols 200 rows 50; router-hosts {words}' <&3"
    ));

    let without_invitation = words.split(" rh1-").next().unwrap();
    eprintln!("$ router-hosts {without_invitation}");
    let mut rest = shown.as_bytes();
    let mut seconds = 0.0;
    let mut silence_max: f64 = 0.0;
    let mut last_line = String::new();
    for row in machine.run("cat /run/pauses").lines() {
        let (pause, length) = row.split_once(' ').unwrap();
        let pause: f64 = pause.parse().unwrap();
        seconds += pause;
        silence_max = silence_max.max(pause);
        let piece = rest.split_off(..length.parse().unwrap()).unwrap();
        for line in String::from_utf8_lossy(piece).split(['\r', '\n']) {
            let line = line.replace("\x1b[2K", "");
            let line = without_animation(&line).trim();
            if !line.is_empty() && line != last_line {
                eprintln!("{seconds:5.2} s  {line}");
                line.clone_into(&mut last_line);
            }
        }
    }
    eprintln!("{seconds:.2} s in all, at most {silence_max:.2} s without output");
    shown
}

/// Only the label, if `line` is a frame of a spinner or a progress bar.
fn without_animation(line: &str) -> &str {
    let Some(frame) = line.strip_prefix(|first: char| !first.is_ascii()) else {
        return line;
    };
    let mut parts = frame.split(|letter: char| letter.is_ascii_digit() || !letter.is_ascii());
    parts.next().unwrap()
}

#[test]
fn an_edit_and_a_boot_lead_to_an_answer() {
    let lan = Lan::boot();
    let _router = lan.add_upstream(1);
    let mut attic = install_attic(&lan);
    let mut cellar = install_cellar(&lan);
    let token =
        attic.json("sudo router-hosts init --entries read-only -f json")["next"]["token"].take();
    cellar.run(&format!(
        "sudo router-hosts join {token} --entries read-only"
    ));
    attic.run("sudo router-hosts host add nas.lan 192.168.1.7");
    lan.until_answer(&[ATTIC, CELLAR], "nas.lan", "192.168.1.7");
    // After unanswered requests, the device would ask for a MAC address only once a second.
    lan.device().run(&format!(
        "ip neighbour replace {ATTIC} lladdr 02:00:00:00:01:0b dev eth0
        ip neighbour replace {CELLAR} lladdr 02:00:00:00:01:0c dev eth0"
    ));
    let runs: u8 = test_support::number("ROUTER_HOSTS_OUTAGES", 1);

    for (title, source, resolver, other) in [
        ("dnsmasq", &attic, Resolver::Dnsmasq, CELLAR),
        ("unbound", &cellar, Resolver::Unbound, ATTIC),
    ] {
        let edit = |name: &str, address: &str, earlier: &str| {
            // The test restarts the resolver more often than systemd allows.
            source.run(&format!("sudo systemctl reset-failed {title}"));
            let options = format!("{earlier}host-record={name},{address}");
            seconds_until_answer(&lan, other, name, address, || {
                source.write(resolver.file(), &resolver.text(&options));
                source.run(&format!("sudo {}", resolver.restart()));
            })
        };
        let mut earlier = String::new();
        let mut additions = Vec::new();
        let mut changes = Vec::new();
        for run in 1..=runs {
            let name = format!("{title}{run}.lan");
            additions.push(edit(&name, &format!("192.168.2.{run}"), &earlier));
            changes.push(edit(&name, &format!("192.168.3.{run}"), &earlier));
            earlier += &format!("host-record={name},192.168.3.{run} ");
        }
        report(&format!("new host in {title}"), additions);
        report(&format!("changed address in {title}"), changes);
    }

    for (title, machine, server) in [
        ("dnsmasq", &mut attic, ATTIC),
        ("unbound", &mut cellar, CELLAR),
    ] {
        let boots = (0..runs).map(|_| {
            machine.cut_power();
            seconds_until_answer(&lan, server, "nas.lan", "192.168.1.7", || {
                machine.power_on();
            })
        });
        report(&format!("boot with {title}"), boots.collect());
    }
}

/// The time from the start of `action` until `server` answers `name` with `address`.
fn seconds_until_answer(
    lan: &Lan,
    server: &str,
    name: &str,
    address: &str,
    action: impl FnOnce(),
) -> f64 {
    let script = format!("python3 -c '{DEVICE}' {server} {name} {address}");
    thread::scope(|scope| {
        let device = scope.spawn(|| lan.device().run(&script));
        let begun = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        action();
        let answered: f64 = device.join().unwrap().trim().parse().unwrap();
        answered - begun.as_secs_f64()
    })
}

fn report(title: &str, mut seconds: Vec<f64>) {
    seconds.sort_by(f64::total_cmp);
    let median = seconds[seconds.len() / 2];
    eprintln!("{title}: median {median:.2} s of {seconds:.2?}");
}

/// Asks a server every 20 ms for a name, and prints the time of the first answer with the address.
const DEVICE: &str = r#"
import select, socket, sys, time
server, name, address = sys.argv[1:]
labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
device = socket.socket(type=socket.SOCK_DGRAM)
for _ in range(6000):
    device.sendto(b"id\1\0\0\1\0\0\0\0\0\0" + labels + b"\0\0\1\0\1", (server, 53))
    time.sleep(0.02)
    while select.select([device], [], [], 0)[0]:
        if device.recv(512).endswith(socket.inet_aton(address)):
            print(time.time())
            sys.exit()
sys.exit(f"{server} has not answered {name} with {address} in 120 s")
"#;
