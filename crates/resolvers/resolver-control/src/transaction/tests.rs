//! The transaction on a resolver in memory, with a failure at every call.

use super::*;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::path::Path;

type Files = BTreeMap<PathBuf, String>;

/// A resolver that rejects the text `invalid`. A failed restart leaves it stopped.
#[derive(Default)]
struct Memory {
    files: RefCell<Files>,
    /// The files as the running process has read them.
    loaded: RefCell<Option<Files>>,
    calls: Cell<usize>,
    restarts: Cell<usize>,
    failing_calls: Vec<usize>,
    failed_writes_take_effect: bool,
    /// The text that the file `changed` gets from outside during the first restart.
    saved_during_restart: Cell<Option<&'static str>>,
    /// Whether a program has written that text, which a rollback can merge.
    merges: bool,
}

impl Memory {
    fn failing_at(calls: &[usize]) -> Self {
        Self {
            files: before().into(),
            loaded: Some(before()).into(),
            failing_calls: calls.to_vec(),
            ..Self::default()
        }
    }

    fn call(&self) -> Result<(), Failure> {
        let number = self.calls.replace(self.calls.get() + 1);
        if self.failing_calls.contains(&number) {
            return Err(Failure::of(reasons::SERVICE, format!("<call {number}>")));
        }
        Ok(())
    }

    fn runs_with(&self, files: &Files) -> bool {
        *self.files.borrow() == *files && self.loaded.borrow().as_ref() == Some(files)
    }
}

impl Target for Memory {
    async fn read(&self, path: &Path) -> Result<Option<String>, Failure> {
        self.call()?;
        Ok(self.files.borrow().get(path).cloned())
    }

    async fn write(&self, path: &Path, text: Option<&str>) -> Result<(), Failure> {
        let result = self.call();
        if result.is_ok() || self.failed_writes_take_effect {
            let mut files = self.files.borrow_mut();
            match text {
                Some(text) => files.insert(path.into(), text.into()),
                None => files.remove(path),
            };
        }
        result
    }

    fn without_edit(&self, _: &Edit, present: &str) -> Result<Option<String>, Failure> {
        Ok(self.merges.then(|| present.replace("new", "old")))
    }

    async fn check(&self) -> Result<(), Failure> {
        self.call()?;
        if self.files.borrow().values().any(|text| text == "invalid") {
            return Err(Failure::of(reasons::RESOLVER_SETUP, "bad option"));
        }
        Ok(())
    }

    async fn restart(&self) -> Result<(), Failure> {
        self.restarts.set(self.restarts.get() + 1);
        self.loaded.take();
        if let Some(text) = self.saved_during_restart.take() {
            let mut files = self.files.borrow_mut();
            files.insert("changed".into(), text.into());
        }
        self.call()?;
        self.loaded.replace(Some(self.files.borrow().clone()));
        Ok(())
    }
}

fn files(texts: [(&str, &str); 2]) -> Files {
    texts.map(|(path, text)| (path.into(), text.into())).into()
}

fn before() -> Files {
    files([("changed", "old"), ("removed", "old")])
}

fn after() -> Files {
    files([("changed", "new"), ("added", "new")])
}

fn change_to(wanted: &Files) -> Transaction {
    let paths = ["added", "changed", "removed"].map(PathBuf::from);
    Transaction::new(paths.map(|path| Edit {
        before: before().remove(&path),
        after: wanted.get(&path).cloned(),
        path,
    }))
}

/// Three reads, three writes, the check and the restart.
const CALLS: usize = 8;

#[tokio::test]
async fn edits_take_effect_with_one_restart_and_can_be_reverted() {
    let target = Memory::failing_at(&[]);
    let transaction = change_to(&after());
    transaction.apply(&target).await.unwrap();
    assert!(target.runs_with(&after()));
    assert_eq!((target.calls.get(), target.restarts.get()), (CALLS, 1));

    transaction.revert(&target).await.unwrap();
    assert!(target.runs_with(&before()));
}

#[tokio::test]
async fn after_a_failure_at_any_call_the_resolver_runs_as_before() {
    for call in 0..CALLS {
        for failed_writes_take_effect in [false, true] {
            let target = Memory {
                failed_writes_take_effect,
                ..Memory::failing_at(&[call])
            };
            let failure = change_to(&after()).apply(&target).await.unwrap_err();
            assert_eq!(failure.message, format!("<call {call}>"));
            assert!(target.runs_with(&before()), "call {call}");
        }
    }
}

#[tokio::test]
async fn a_second_failure_is_reported_or_harmless_and_costs_at_most_one_file() {
    for first in 0..CALLS {
        for second in first + 1..2 * CALLS {
            let target = Memory::failing_at(&[first, second]);
            let transaction = change_to(&after());
            let message = transaction.apply(&target).await.unwrap_err().message;
            assert!(message.starts_with(&format!("<call {first}>")));
            let is_reported = message.contains(&format!("<call {second}>"));
            assert!(is_reported || target.runs_with(&before()), "{message}");

            let files = target.files.take();
            let edits = transaction.edits.iter();
            let left = edits.filter(|edit| files.get(&edit.path) != edit.before.as_ref());
            assert!(left.count() <= 1, "{message}");
        }
    }
}

#[tokio::test]
async fn a_resolver_is_never_restarted_with_files_that_it_rejects() {
    let target = Memory::failing_at(&[]);
    let of_user = ("other".into(), "invalid".into());
    target.files.borrow_mut().extend([of_user]);
    let found = target.files.borrow().clone();

    let failure = change_to(&after()).apply(&target).await.unwrap_err();
    assert!(failure.message.starts_with("bad option"));
    assert_eq!(target.restarts.get(), 0);
    assert_eq!(target.files.take(), found);
}

#[tokio::test]
async fn a_file_that_has_changed_since_the_plan_stops_all_edits() {
    let target = Memory::failing_at(&[]);
    let found = files([("changed", "old"), ("removed", "the user's edit")]);
    target.files.replace(found.clone());

    let failure = change_to(&after()).apply(&target).await.unwrap_err();
    assert_eq!(failure.reason, reasons::RESOLVER_CONFLICT.reason());
    assert_eq!(target.restarts.get(), 0);
    assert_eq!(target.files.take(), found);
}

#[tokio::test]
async fn files_that_an_interrupted_run_has_written_take_effect() {
    let target = Memory::failing_at(&[]);
    target.files.replace(after());
    Transaction::new([]).apply(&target).await.unwrap();
    assert!(target.runs_with(&after()));
}

#[tokio::test]
async fn a_rollback_leaves_a_file_that_the_user_has_saved_and_restores_the_others() {
    let target = Memory::failing_at(&[CALLS - 1]);
    target.saved_during_restart.set(Some("a new host"));

    let failure = change_to(&after()).apply(&target).await.unwrap_err();
    assert!(failure.message.contains("changed was edited meanwhile"));
    assert!(target.runs_with(&files([("changed", "a new host"), ("removed", "old")])));
}

#[tokio::test]
async fn a_rollback_keeps_the_later_changes_in_a_file_that_a_program_has_rewritten() {
    let target = Memory {
        merges: true,
        ..Memory::failing_at(&[CALLS - 1])
    };
    target.saved_during_restart.set(Some("new, and a lease"));

    let failure = change_to(&after()).apply(&target).await.unwrap_err();
    assert!(!failure.message.contains("meanwhile"));
    let expected = files([("changed", "old, and a lease"), ("removed", "old")]);
    assert!(target.runs_with(&expected));
}
