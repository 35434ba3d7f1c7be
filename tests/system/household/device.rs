//! A device that asks the virtual address for one name five times a second, all the time, over IPv4 and over IPv6.

use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{mem, thread};

use parking_lot::Mutex;

use super::network::{VIRTUAL_ADDRESSES, ask_within};
use super::steps::HOSTS;

/// For each of [`VIRTUAL_ADDRESSES`], the answers in their order.
#[derive(Default)]
pub(crate) struct Device([Arc<Mutex<Vec<String>>>; 2]);

impl Device {
    /// Starts the queries, which end with the process.
    pub(crate) fn switch_on(&self) {
        for (server, answers) in VIRTUAL_ADDRESSES.into_iter().zip(self.0.clone()) {
            thread::spawn(move || {
                loop {
                    let begun = Instant::now();
                    let answer = ask_within(server, &HOSTS[..1], INTERVAL);
                    answers.lock().extend(answer);
                    thread::sleep(INTERVAL.saturating_sub(begun.elapsed()));
                }
            });
        }
    }

    /// Each server with its answers since the last call.
    pub(crate) fn take(&self) -> Vec<(&'static str, Vec<String>)> {
        let answers = self.0.iter().map(|it| mem::take(&mut *it.lock()));
        VIRTUAL_ADDRESSES.into_iter().zip(answers).collect()
    }
}

pub(crate) fn is_address(answer: &str) -> bool {
    answer.starts_with(|it: char| it.is_ascii_digit())
}

/// The longest time without an address. It counts queries, so a pause of the test itself is no gap.
pub(crate) fn longest_gap(answers: &[String]) -> Duration {
    let gaps = answers.split(|it| is_address(it)).map(<[_]>::len);
    INTERVAL * u32::try_from(gaps.max().unwrap()).unwrap()
}

const INTERVAL: Duration = Duration::from_millis(200);
