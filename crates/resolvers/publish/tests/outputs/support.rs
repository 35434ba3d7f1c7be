//! A publisher and a projection for it. Only this module uses the interface of the node.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use hosts::{
    Address, Command, Comment, ConflictMode, Decision, HostFields, HostPatch, Hostname, Outcome,
    Projection, RenderOptions, Revision, Stamp, Tag, Tags, Timestamp, decide,
};
use hosts_formats::hosts_file;
use hosts_formats::render::render;
use identity::uri_name::ClusterId;
use publish::{self, Files, PublishError, PublishOptions, Published, Work};
use raft_store::Applied;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{advance, timeout};
use tokio_util::sync::CancellationToken;

pub(crate) const CLUSTER: ClusterId = ClusterId::from_u128(0x0193_4000);
pub(crate) const DEBOUNCE: Duration = Duration::from_millis(100);

/// A projection that is changed as by a log.
#[derive(Default)]
pub(crate) struct History {
    pub(crate) projection: Projection,
    next: u64,
}

impl History {
    /// Creates a history of `revision` changes, each of which adds a host.
    pub(crate) fn of(revision: u64) -> Self {
        let mut history = Self::default();
        while history.next < revision {
            history.add();
        }
        history
    }

    /// Creates a history with the hosts of a hosts file, in one change.
    pub(crate) fn of_lines(text: &str) -> Self {
        let rows = hosts_file::parse(text.as_bytes()).unwrap().rows;
        let rows = rows.into_iter().map(|row| row.host).collect();
        let mut history = Self::default();
        history.accept(Command::import(rows, ConflictMode::Strict));
        history
    }

    /// Adds a host and returns the revision.
    pub(crate) fn add(&mut self) -> Revision {
        let [_, a, b, c] = u32::try_from(self.next).unwrap().to_be_bytes();
        let address = Address::parse(&format!("10.{a}.{b}.{c}")).unwrap();
        let name = Hostname::parse(&format!("h{}.lan", self.next)).unwrap();
        self.accept(Command::AddHost(HostFields::new(address, name)))
    }

    /// Adds a host that no rendering shows, and returns the revision.
    pub(crate) fn add_disabled(&mut self) -> Revision {
        let (address, name) = (
            "192.0.2.9".parse::<Address>().unwrap(),
            "off.lan".parse().unwrap(),
        );
        self.accept(Command::AddHost(HostFields {
            enabled: false,
            ..HostFields::new(address, name)
        }))
    }

    /// Makes a change that no rendering shows, and returns the revision.
    pub(crate) fn tag(&mut self) -> Revision {
        let id = self.projection.hosts().next().unwrap().id;
        let tag = Tag::parse(&format!("t{}", self.next)).unwrap();
        let patch = HostPatch {
            tags: Some(Tags::new(vec![tag]).unwrap()),
            ..HostPatch::default()
        };
        self.accept(Command::UpdateHost {
            id,
            patch,
            expected: None,
        })
    }

    /// Sets a comment on the first host, which only renderings with comments show, and returns the revision.
    pub(crate) fn comment(&mut self) -> Revision {
        let id = self.projection.hosts().next().unwrap().id;
        let comment = Some(Comment::parse("upstairs").unwrap());
        let patch = HostPatch {
            comment: Some(comment),
            ..HostPatch::default()
        };
        self.accept(Command::UpdateHost {
            id,
            patch,
            expected: None,
        })
    }

    pub(crate) fn accept(&mut self, command: Command) -> Revision {
        self.next += 1;
        let by = match command {
            Command::Judge(_) => "node:1",
            _ => "admin:test",
        };
        let stamp = Stamp {
            at: Timestamp::from_millis(self.next),
            clock: None,
            by: by.parse().unwrap(),
            from: None,
            request: format!("request-{}", self.next).parse().unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            seed: u128::from(self.next),
        };
        let Decision::Commit(change) = decide(&self.projection, &command, stamp).unwrap() else {
            panic!("this command changes something: {command:?}");
        };
        let revision = Revision::new(self.next);
        let applied = self.projection.apply(revision, &change).unwrap();
        assert!(!matches!(applied.answer.outcome, Outcome::Deleted(_)));
        revision
    }

    /// The hosts file of this revision.
    pub(crate) fn rendered(&self) -> Vec<u8> {
        render(&self.projection, &view(CLUSTER))
    }

    pub(crate) fn in_block(&self) -> Vec<u8> {
        hosts_formats::Rendering::for_block(&self.projection, &view(CLUSTER))
            .text()
            .to_vec()
    }

    pub(crate) fn rendered_by(&self, cluster: ClusterId) -> Vec<u8> {
        render(&self.projection, &view(cluster))
    }

    fn applied(&self) -> Arc<Applied> {
        Applied::default().with_projection(self.projection.clone())
    }
}

fn view(cluster: ClusterId) -> RenderOptions {
    RenderOptions {
        comments: false,
        cluster: Some(cluster.as_u128()),
    }
}

/// A running publisher.
pub(crate) struct Publisher {
    pub(crate) stop: CancellationToken,
    source: Option<watch::Sender<Arc<Applied>>>,
    published: watch::Receiver<Published>,
    running: JoinSet<Result<(), PublishError>>,
}

impl Publisher {
    /// Starts a publisher that works in the test's own task, as in a simulation.
    pub(crate) fn start(files: Arc<dyn Files>, path: &Path, history: &History) -> Self {
        Self::start_with(files, options(path), history)
    }

    pub(crate) fn start_with(
        files: Arc<dyn Files>,
        options: PublishOptions,
        history: &History,
    ) -> Self {
        let stop = CancellationToken::new();
        let (source, applied) = watch::channel(history.applied());
        let (sender, published) = watch::channel(Published::nothing(options.path.clone()));
        let mut running = JoinSet::new();
        running.spawn(publish::run(stop.clone(), applied, sender, files, options));
        Self {
            stop,
            source: Some(source),
            published,
            running,
        }
    }

    pub(crate) fn feed(&self, history: &History) {
        let source = self.source.as_ref().expect("the source was not ended");
        source.send_replace(history.applied());
    }

    /// Closes the source, as the state machine does first when a node stops.
    pub(crate) fn end_source(&mut self) {
        self.source = None;
    }

    pub(crate) fn now(&self) -> Published {
        self.published.borrow().clone()
    }

    pub(crate) fn receiver(&self) -> watch::Receiver<Published> {
        self.published.clone()
    }

    /// Waits until the published state is as wanted.
    pub(crate) async fn until(&mut self, wanted: impl FnMut(&Published) -> bool) -> Published {
        let found = timeout(TIMEOUT, self.published.wait_for(wanted)).await;
        let found = found.map(|now| now.expect("the publisher runs").clone());
        found.unwrap_or_else(|_| panic!("not within {TIMEOUT:?}: {:?}", self.now()))
    }

    pub(crate) async fn until_at(&mut self, revision: Revision) -> Published {
        self.until(|now| now.revision >= revision && now.error.is_none())
            .await
    }

    pub(crate) async fn until_failed(&mut self) -> String {
        self.until(|now| now.error.is_some()).await.error.unwrap()
    }

    pub(crate) fn has_ended(&mut self) -> bool {
        self.running.try_join_next().is_some()
    }

    pub(crate) async fn stop(mut self) {
        self.stop.cancel();
        self.ended().await;
    }

    pub(crate) async fn ended(&mut self) {
        let ended = timeout(TIMEOUT, self.running.join_next())
            .await
            .expect("it stops in time");
        ended
            .expect("it was running")
            .expect("it does not panic")
            .expect("it ends well");
    }
}

pub(crate) fn options(path: &Path) -> PublishOptions {
    let mut options = PublishOptions::new(path.to_owned(), CLUSTER);
    assert_eq!(options.debounce, DEBOUNCE);
    options.work = Work::Inline;
    options
}

/// Lets all tasks run without advancing the clock.
pub(crate) async fn settle() {
    for _ in 0..16 {
        tokio::task::yield_now().await;
    }
}

/// Advances the clock and lets all tasks run.
pub(crate) async fn pass(time: Duration) {
    advance(time).await;
    settle().await;
}

/// Timeout on the clock of the test, which is paused unless real work is awaited.
const TIMEOUT: Duration = Duration::from_secs(60);
