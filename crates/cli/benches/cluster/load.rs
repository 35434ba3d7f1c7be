//! A closed-loop load: each task makes its next call after the response to the last call.

use std::time::{Duration, Instant};

use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;

use crate::ours::Latency;
use crate::percentile;

/// A runtime with the threads of `router-hosts bench`.
pub(crate) fn runtime() -> Runtime {
    let mut builder = match std::thread::available_parallelism().unwrap().get() {
        ..=2 => Builder::new_current_thread(),
        _ => Builder::new_multi_thread(),
    };
    builder.enable_all().build().unwrap()
}

/// Runs `tasks` tasks for `time`. Each calls `call(task, number)` in a loop, with `number` from 0. Returns the
/// milliseconds of each call.
pub(crate) async fn call_times<F>(
    tasks: usize,
    time: Duration,
    call: impl Fn(usize, usize) -> F + Clone + Send + 'static,
) -> Vec<f64>
where
    F: Future<Output = ()> + Send,
{
    let begin = Instant::now();
    let mut running = JoinSet::new();
    for task in 0..tasks {
        let call = call.clone();
        running.spawn(async move {
            let mut latencies = Vec::new();
            while begin.elapsed() < time {
                let at = Instant::now();
                call(task, latencies.len()).await;
                latencies.push(at.elapsed().as_secs_f64() * 1e3);
            }
            latencies
        });
    }
    running.join_all().await.concat()
}

/// The rate and the latencies of [`call_times`].
pub(crate) async fn closed<F>(
    tasks: usize,
    time: Duration,
    call: impl Fn(usize, usize) -> F + Clone + Send + 'static,
) -> Latency
where
    F: Future<Output = ()> + Send,
{
    let begin = Instant::now();
    let mut all = call_times(tasks, time, call).await;
    let seconds = begin.elapsed().as_secs_f64();
    #[expect(clippy::cast_precision_loss, reason = "a count of calls")]
    let per_second = all.len() as f64 / seconds;
    Latency {
        per_second,
        p50: percentile(&mut all, 0.5),
        p95: percentile(&mut all, 0.95),
        p99: percentile(&mut all, 0.99),
        max: percentile(&mut all, 1.0),
    }
}
