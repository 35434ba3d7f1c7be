//! Tests of the writer with files in memory, on a paused clock.

use std::io::ErrorKind;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::sleep;

use super::*;
use crate::memory::MemoryFiles;

const PATH: &str = "/leases";
const SECOND: Duration = Duration::from_secs(1);

#[tokio::test(start_paused = true)]
async fn a_new_text_is_written_at_once_and_a_thousand_equal_ones_never() {
    let lab = Lab::with(None);
    lab.send("one\n");
    sleep(Duration::from_millis(1)).await;
    assert_eq!(lab.files.written(), [b"one\n"]);
    for _ in 0..1_000 {
        lab.send("one\n");
        sleep(3 * SECOND).await;
    }
    assert_eq!((lab.files.attempts(), lab.state().versions), (1, 1));
    // The old bytes begin with the new ones.
    lab.send("one");
    sleep(SECOND).await;
    assert_eq!(lab.bytes().unwrap(), b"one");
    assert_eq!((lab.state().writes, lab.state().versions), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn a_burst_ends_with_the_last_text() {
    let lab = Lab::with(None);
    for number in 0..200 {
        lab.send(&number.to_string());
        sleep(Duration::from_millis(5)).await;
    }
    sleep(LEASE_FILE_DEBOUNCE).await;
    assert_eq!(lab.bytes().unwrap(), b"199");
    assert!((5..=12).contains(&lab.files.attempts()));
}

#[tokio::test(start_paused = true)]
async fn the_file_of_an_earlier_process_stays_and_is_one_version_for_the_hooks() {
    let lab = Lab::with(Some("old\n"));
    sleep(100 * SECOND).await;
    assert_eq!(lab.state(), LeaseFileState::default());
    lab.send("old\n");
    sleep(100 * SECOND).await;
    assert_eq!((lab.files.attempts(), lab.state().versions), (0, 1));
    assert_eq!(lab.files.reads(), 1, "an idle node reads only metadata");
}

#[tokio::test(start_paused = true)]
async fn a_failure_keeps_the_old_file_and_is_reported_until_a_retry_succeeds() {
    let lab = Lab::with(Some("old\n"));
    lab.files.fail(ErrorKind::ReadOnlyFilesystem, u64::MAX);
    lab.send("new\n");
    sleep(60 * SECOND).await;
    let error = lab.state().error.unwrap();
    assert!(
        error.contains(PATH) && error.ends_with("in [leases] path"),
        "{error}"
    );
    assert_eq!(lab.bytes().unwrap(), b"old\n");
    assert_eq!(lab.state().versions, 0);
    assert!((5..20).contains(&lab.files.attempts()));
    lab.files.heal();
    sleep(11 * SECOND).await;
    assert_eq!(lab.bytes().unwrap(), b"new\n");
    assert_eq!((lab.state().error, lab.state().versions), (None, 1));
}

#[tokio::test(start_paused = true)]
async fn a_removed_or_changed_file_is_written_again() {
    let lab = Lab::with(None);
    lab.send("ours\n");
    sleep(SECOND).await;
    lab.files.remove(Path::new(PATH));
    sleep(FILE_CHECK).await;
    assert_eq!(lab.bytes().unwrap(), b"ours\n");
    lab.files.put(Path::new(PATH), b"mine\n");
    sleep(FILE_CHECK).await;
    assert_eq!(lab.bytes().unwrap(), b"ours\n");
    assert_eq!(lab.state().versions, 3);
}

/// A writer with its input and its results.
struct Lab {
    files: Arc<MemoryFiles>,
    text: watch::Sender<Option<String>>,
    state: watch::Receiver<LeaseFileState>,
    _running: JoinSet<Result<(), PublishError>>,
}

impl Lab {
    fn with(present: Option<&str>) -> Self {
        let files = Arc::new(MemoryFiles::new());
        if let Some(present) = present {
            files.put(Path::new(PATH), present.as_bytes());
        }
        let (text, texts) = watch::channel(None);
        let (sender, state) = watch::channel(LeaseFileState::default());
        let file = LeaseFile::new(PATH.into(), Work::Inline);
        let (mut running, stop) = (JoinSet::new(), CancellationToken::new());
        running.spawn(run(stop, texts, sender, files.clone(), file));
        Self {
            files,
            text,
            state,
            _running: running,
        }
    }

    fn send(&self, text: &str) {
        self.text.send_replace(Some(text.to_owned()));
    }

    fn state(&self) -> LeaseFileState {
        self.state.borrow().clone()
    }

    fn bytes(&self) -> Option<Vec<u8>> {
        self.files.bytes(Path::new(PATH))
    }
}
