//! Resources of a node: memory, time to start, bytes written for one add, and the load of an idle node.

use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::ours::{Ours, program};
use crate::{head, idle_leader, row};

/// Measures memory and the restart of a killed follower with 0, 1,000 and 100,000 hosts, and the size of the program.
pub(crate) fn size() {
    head(
        "Size, 15 s after the import",
        &["cluster", "hosts", "resident", "anonymous", "restart"],
    );
    let mut clusters = vec![("this binary".to_owned(), Ours::start())];
    clusters.extend(Ours::earlier());
    for hosts in [0, 1_000, 100_000] {
        for (_, ours) in clusters.iter().filter(|_| hosts > 0) {
            ours.fill(hosts);
        }
        sleep(ROWS_WRITTEN);
        for (name, ours) in &clusters {
            let sizes = |key| Ours::NODES.map(|node| mib(status(ours, node, key)));
            row(&[
                name.clone(),
                hosts.to_string(),
                sizes("VmRSS").join(", "),
                sizes("RssAnon").join(", "),
                format!("{:.2} s", start(ours).as_secs_f64()),
            ]);
        }
    }
    let bytes = fs::metadata(program()).unwrap().len();
    println!("\nSize of the binary: {}.", mib(bytes / 1024));
}

/// Kills a follower; returns the time from its restart until the cluster is healthy.
fn start(ours: &Ours) -> Duration {
    let follower = ours.follower();
    ours.chaos("kill", &follower);
    let at = Instant::now();
    ours.chaos("restart", &follower);
    ours.until_healthy();
    at.elapsed()
}

/// After this time, 100,000 rows are written.
const ROWS_WRITTEN: Duration = Duration::from_secs(15);

/// Measures bytes written for single adds, in all and without the hosts file, then bytes written and processor time in
/// an idle minute.
pub(crate) fn idle() {
    let ours = Ours::start();
    idle_leader::measure(&ours);
    ours.fill(100);
    let all = written_for_adds(&ours, 0);
    let memory = tempfile::tempdir_in("/dev/shm").unwrap();
    ours.move_hosts_files(memory.path());
    let data = written_for_adds(&ours, 1);
    let time = Duration::from_secs(60);
    let (before, cpu) = (written(&ours), processor(&ours));
    sleep(time);
    let (later, cpu_later) = (written(&ours), processor(&ours));
    head(
        "Single adds to 100 hosts, then an idle minute",
        &[
            "node",
            "written for one add to the data directory",
            "and to the hosts file",
            "written in the idle minute",
            "CPU time when idle",
        ],
    );
    for n in 0..3 {
        let share = (cpu_later[n] - cpu[n]).div_duration_f64(time) * 100.0;
        row(&[
            Ours::NODES[n].to_owned(),
            format!("{:.1} KiB", kib(data[n])),
            format!("{:.1} KiB", kib(all[n].saturating_sub(data[n]))),
            format!("{:.1} KiB", kib(later[n] - before[n])),
            format!("{share:.2} % of a core"),
        ]);
    }
}

/// Adds 40 hosts in `series`, one after the other. Returns the bytes that each node writes for one of them.
fn written_for_adds(ours: &Ours, series: u8) -> Vec<u64> {
    const ADDS: u64 = 40;
    let before = written(ours);
    for number in 0..ADDS {
        let ip = format!("198.19.{series}.{number}");
        let name = format!("single-{series}-{number}.test");
        let args = ["host", "add", "--ip", &ip, "--hostname", &name];
        ours.run(&[&args[..], &["--wait=published"]].concat());
        sleep(Duration::from_millis(500));
    }
    let after = written(ours).into_iter().zip(before);
    after
        .map(|(after, before)| (after - before) / ADDS)
        .collect()
}

fn written(ours: &Ours) -> Vec<u64> {
    let of = |name| number(&format!("/proc/{}/io", ours.process(name)), "write_bytes");
    Ours::NODES.into_iter().map(of).collect()
}

pub(crate) fn processor(ours: &Ours) -> [Duration; 3] {
    Ours::NODES.map(|node| processor_time(&ours.process(node)))
}

/// The processor time of a process, in steps of 10 ms.
pub(crate) fn processor_time(process: &str) -> Duration {
    user_and_system_time(process, 14)
}

/// The same for all children that this process has waited for.
pub(crate) fn children_time() -> Duration {
    user_and_system_time("self", 16)
}

/// The sum of this field of proc_pid_stat(5) and the next one.
fn user_and_system_time(process: &str, field: usize) -> Duration {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap();
    // Field 2 is the program's name, which may contain spaces.
    let after = stat.rsplit_once(") ").unwrap().1;
    let ticks = after.split(' ').skip(field - 3).take(2);
    Duration::from_millis(ticks.map(|it| 10 * it.parse::<u64>().unwrap()).sum())
}

/// Resident memory of a node, in KiB.
pub(crate) fn resident(ours: &Ours, node: &str) -> u64 {
    status(ours, node, "VmRSS")
}

/// A value of proc_pid_status(5), in KiB.
fn status(ours: &Ours, node: &str, key: &str) -> u64 {
    number(&format!("/proc/{}/status", ours.process(node)), key)
}

/// The number after `key` in a file of the kernel.
pub(crate) fn number(file: &str, key: &str) -> u64 {
    let text = fs::read_to_string(file).unwrap();
    let line = text.lines().find(|line| line.starts_with(key)).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

#[expect(clippy::cast_precision_loss, reason = "sizes of a process")]
pub(crate) fn mib(kib: u64) -> String {
    format!("{:.1} MiB", kib as f64 / 1024.0)
}

#[expect(clippy::cast_precision_loss, reason = "sizes of a process")]
fn kib(bytes: u64) -> f64 {
    bytes as f64 / 1024.0
}
