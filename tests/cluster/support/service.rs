//! A service for checks: a TCP port that accepts connections and closes them.

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use rustix::net::{Shutdown, shutdown};

/// Listens until it is dropped. The port refuses connections then, like that of a killed process.
pub(crate) struct Service {
    listener: Arc<TcpListener>,
    accepting: Option<JoinHandle<()>>,
}

impl Service {
    #[track_caller]
    pub(crate) fn start(address: SocketAddr) -> Self {
        let listener = Arc::new(TcpListener::bind(address).unwrap());
        let own = Arc::clone(&listener);
        let accepting = thread::spawn(move || while own.accept().is_ok() {});
        Self {
            listener,
            accepting: Some(accepting),
        }
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        // On Linux, this closes the port and ends `accept`.
        shutdown(&*self.listener, Shutdown::Read).unwrap();
        self.accepting.take().unwrap().join().unwrap();
    }
}
