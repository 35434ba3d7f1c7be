//! The runtime that openraft uses, with longer timeouts for its calls to peers.
//!
//! openraft ends a heartbeat after the heartbeat interval, without an option to change that. On a link with a longer
//! round trip, the leader would never get an answer and lose its lease. The network has its own timeout for each call
//! (`cluster/peers/network.rs`), so openraft's only has to be longer.

use std::fmt::Debug;
use std::future::Future;
use std::time::Duration;

use openraft::OptionalSend;
use openraft::rt::AsyncRuntime;

/// The runtime `RT`, with timeouts of at least `TIMEOUT_MIN`.
#[derive(Debug)]
pub struct MinTimeoutRuntime<RT>(RT);

/// Longer than the lease of a leader with usual settings. A later answer does not renew the lease.
const TIMEOUT_MIN: Duration = Duration::from_secs(10);

impl<RT: AsyncRuntime> AsyncRuntime for MinTimeoutRuntime<RT> {
    type JoinError = RT::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = RT::JoinHandle<T>;
    type Sleep = RT::Sleep;
    type Instant = RT::Instant;
    type TimeoutError = RT::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = RT::Timeout<R, T>;
    type ThreadLocalRng = RT::ThreadLocalRng;
    type Mpsc = RT::Mpsc;
    type Watch = RT::Watch;
    type Oneshot = RT::Oneshot;
    type Mutex<T: OptionalSend + 'static> = RT::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        RT::spawn(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        RT::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        RT::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        RT::timeout(duration.max(TIMEOUT_MIN), future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        RT::timeout_at(deadline, future)
    }

    fn is_panic(join_error: &Self::JoinError) -> bool {
        RT::is_panic(join_error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        RT::thread_rng()
    }

    fn new(threads: usize) -> Self {
        Self(RT::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        self.0.block_on(future)
    }
}
