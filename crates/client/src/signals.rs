//! Ctrl-C and SIGTERM during calls.
//!
//! After [`listen`], a separate thread receives both signals. If a task holds an [`Interrupt`], it is notified and ends
//! the command itself; otherwise the process exits at once, even while it is blocked on a full pipe or computes.

use reports::failure::Exit;
use std::sync::OnceLock;
use std::thread;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

/// Notifies each [`Interrupt`] of every signal. The value is whether a SIGTERM was received.
static SIGNALS: OnceLock<watch::Sender<bool>> = OnceLock::new();

/// Starts to handle the signals. If the system does not permit it, they end the process as usual.
pub fn listen() {
    let signals = SIGNALS.get_or_init(|| watch::Sender::new(false));
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let Ok(runtime) = runtime else { return };
    let streams = {
        let _inside = runtime.enter();
        (
            signal(SignalKind::interrupt()),
            signal(SignalKind::terminate()),
        )
    };
    let (Ok(mut interrupt), Ok(mut terminate)) = streams else {
        return;
    };
    thread::spawn(move || {
        runtime.block_on(async {
            loop {
                let terminated = tokio::select! {
                    _ = interrupt.recv() => false,
                    _ = terminate.recv() => true,
                };
                if signals.receiver_count() == 0 {
                    std::process::exit(i32::from(Exit::Interrupted as u8));
                }
                signals.send_modify(|before| *before |= terminated);
            }
        });
    });
}

/// Receives signals. While one exists, signals do not end the process.
pub struct Interrupt(Option<watch::Receiver<bool>>);

impl Interrupt {
    /// Receives signals from now on. Without [`listen`], it never receives any.
    pub fn watch() -> Self {
        Self(SIGNALS.get().map(watch::Sender::subscribe))
    }

    /// Waits for a signal. Returns at once if one has arrived since the last call.
    pub async fn comes(&mut self) {
        if let Some(signals) = &mut self.0 {
            // The sender is static, so this cannot fail.
            if signals.changed().await.is_ok() {
                return;
            }
        }
        std::future::pending().await
    }

    /// Waits for a SIGTERM, and ignores Ctrl-C, which is meant for a child process. Returns at once if a SIGTERM was
    /// ever received.
    pub async fn terminates(&mut self) {
        if let Some(signals) = &mut self.0
            && signals.wait_for(|terminated| *terminated).await.is_ok()
        {
            return;
        }
        std::future::pending().await
    }

    /// Whether a SIGTERM was ever received. Discards all earlier Ctrl-C, which were meant for a child process.
    pub fn is_terminated(&mut self) -> bool {
        let signals = self.0.as_mut();
        signals.is_some_and(|signals| *signals.borrow_and_update())
    }

    /// Whether a signal has arrived that [`comes`](Self::comes) has not returned yet.
    pub fn has_come(&self) -> bool {
        let signals = self.0.as_ref();
        signals.is_some_and(|signals| signals.has_changed().unwrap_or(false))
    }
}
