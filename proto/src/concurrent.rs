//! Waits for a few concurrent calls, such as one to each member.
//!
//! `futures::future::join_all` also compiles a task queue for long lists, 30 KiB for each place that uses it.

use futures::future::maybe_done;
use std::future::poll_fn;
use std::task::Poll;

/// Runs the futures concurrently, and returns their outputs in order.
///
/// Each wake-up polls all futures that are not done, so this is not for lists that grow with the hosts.
pub fn join_all<F: Future>(
    futures: impl IntoIterator<Item = F>,
) -> impl Future<Output = Vec<F::Output>> {
    let mut pinned = Vec::new();
    for future in futures {
        pinned.push(Box::pin(maybe_done(future)));
    }
    poll_fn(move |context| {
        let mut is_done = true;
        for future in &mut pinned {
            is_done &= future.as_mut().poll(context).is_ready();
        }
        if !is_done {
            return Poll::Pending;
        }
        let mut outputs = Vec::with_capacity(pinned.len());
        for future in &mut pinned {
            if let Some(output) = future.as_mut().take_output() {
                outputs.push(output);
            }
        }
        Poll::Ready(outputs)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;
    use futures::channel::oneshot;

    #[tokio::test]
    async fn an_earlier_future_can_wait_for_a_later_one_and_outputs_keep_their_order() {
        let (sender, receiver) = oneshot::channel();
        let waits = async { receiver.await.unwrap() };
        let sends = async { sender.send("first").map(|()| "second").unwrap() };
        let outputs = join_all([waits.boxed(), sends.boxed()]).await;
        assert_eq!(outputs, ["first", "second"]);
    }
}
