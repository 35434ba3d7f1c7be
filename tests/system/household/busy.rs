//! A household with a change every second. The memory, the open files and the data of each node must level off.

use std::thread;
use std::time::{Duration, Instant};

use super::house::House;
use super::invariants::{all, ensure, until};
use super::note;
use super::steps::{HOSTS, Place, Step};

/// More changes than the history, the table of request ids and the log keep. At one change a second, these would take
/// five hours to fill.
const EARLIER_CHANGES: u64 = 20_000;

/// What a node uses at one moment.
#[derive(Clone, Copy, Debug)]
struct Usage {
    /// Resident memory without the pages of the program.
    memory_kib: u64,
    /// Open files and sockets.
    files: u64,
    threads: u64,
    data_kib: u64,
}

const MEASURE: &str = r#"cd /proc/"$(pgrep --oldest -f 'router-hosts serve')"
    memory=$(awk '/^RssAnon:/ { print $2 }' status) data=$(du -sk /var/lib/router-hosts | cut -f1)
    echo "[$memory, $(ls fd | wc -l), $(ls task | wc -l), $data]""#;

impl House {
    /// Changes a name every second. Once a minute, the invariants must hold, and each node is measured.
    pub(crate) fn stay_busy(&mut self, minutes: u64) -> Result<(), String> {
        self.fill_tables()?;
        let places = self.model.shape.places();
        let mut samples = vec![Vec::new(); places.len()];
        let begun = Instant::now();
        for second in 1..=minutes * 60 {
            let due = begun + Duration::from_secs(second);
            thread::sleep(due.saturating_duration_since(Instant::now()));
            if second % 60 != 0 {
                self.change_unchecked()?;
                continue;
            }
            self.live_through(Step::Change(HOSTS[0]))?;
            for place in places.clone() {
                let usage = self.usage(place)?;
                note(&format!("{}: {usage:?}", self.model.name(place)));
                samples[place].push(usage);
            }
        }
        all(places.map(|it| levels_off(&self.model.name(it), &samples[it])))
    }

    /// Makes the changes of many years. The restart returns the memory of that load, which could hide a leak.
    fn fill_tables(&mut self) -> Result<(), String> {
        let revision = || {
            let status = self.on(0).output("router-hosts status").json;
            status["nodes"][0]["revision"].as_u64().unwrap()
        };
        while revision() < EARLIER_CHANGES {
            let load = "router-hosts bench --writers 32 --readers 0 --hosts 50 --for 5s";
            self.on(0).run(load)?;
        }
        self.on(0).run("router-hosts bench clean")?;
        for place in self.model.shape.places() {
            self.live_through(Step::Reboot(place))?;
        }
        until(|| self.on(0).run("router-hosts status")).map(drop)
    }

    /// Changes a name for which the device does not ask, and does not wait for the invariants.
    fn change_unchecked(&mut self) -> Result<(), String> {
        let (step, before) = (Step::Change(HOSTS[1]), self.model.clone());
        self.model.apply(step);
        self.model.settle(before.majority.clone());
        self.take(step, &before)
    }

    fn usage(&self, place: Place) -> Result<Usage, String> {
        let [memory_kib, files, threads, data_kib] =
            serde_json::from_value(self.on(place).run(MEASURE)?).unwrap();
        Ok(Usage {
            memory_kib,
            files,
            threads,
            data_kib,
        })
    }
}

/// Compares the highest values of the last third with those of the middle third. The first third is warm-up.
fn levels_off(node: &str, samples: &[Usage]) -> Result<(), String> {
    let (middle, last) = samples[samples.len() / 3..].split_at(samples.len() / 3);
    let compare = |what: &str, value: fn(&Usage) -> u64, tolerance: u64| {
        let [middle, last] = [middle, last].map(|it| it.iter().map(value).max().unwrap());
        let text =
            format!("{node}: at most {middle} {what} in the middle third, and {last} in the last");
        note(&text);
        ensure(last <= middle + tolerance, || text)
    };
    all([
        compare("KiB of memory", |it| it.memory_kib, 2048),
        compare("open files", |it| it.files, 8),
        compare("threads", |it| it.threads, 4),
        // The log grows until the next Raft snapshot, which is due after 10,000 changes.
        compare("KiB of data", |it| it.data_kib, 4096),
    ])
}
