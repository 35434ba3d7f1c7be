//! The timing of the check, in paused time, with a resolver in memory.

mod long_delivery;
mod queries;
mod rate_limits;
mod remedies;
mod slow_reloads;

use super::*;
use cluster::network::{Io, Listener, Network};
use dns::samples::{Hosts, Paths, Records};
use dns::{Asker, Transport, View, Zones};
use futures::future::BoxFuture;
use hosts::{Command, Decision, HostFields, Names, Projection, Stamp, Timestamp, decide};
use publish::Work;
use publish::hooks::HookRun;
use publish::resolver_settings::ResolverSettings;
use raft_store::Applied;
use std::io;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use tokio::io::duplex;
use tokio::time::sleep;

#[derive(Debug, Default)]
struct Resolver {
    behaviour: Mutex<Behaviour>,
    /// The names that it was asked for.
    asked: Mutex<Vec<String>>,
    /// Whether the last query had the flag CD.
    had_cd: Mutex<bool>,
    connections: AtomicUsize,
    drops_udp: AtomicBool,
    /// Whether it drops UDP on loopback, and refuses TCP there.
    serves_only_lan: AtomicBool,
}

#[derive(Clone, Debug, Default)]
enum Behaviour {
    #[default]
    Stopped,
    Silent,
    Garbage,
    /// With these rows, and with the sample of the port.
    Answers(String),
    /// With these rows, without asking the port.
    Unconnected(String),
}

/// The state with rows as `NAME TYPE DATA`, separated by `;`, the last one added at `revision`.
fn projection(revision: u64, rows: &str) -> Projection {
    let rows: Vec<_> = rows.split_terminator(';').collect();
    let mut filled = Projection::new();
    for (revision, row) in (revision + 1 - rows.len() as u64..).zip(rows) {
        let [name, kind, data] = row.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("{row}");
        };
        let command = Command::AddHost(HostFields::parse_record(name, kind, data).unwrap());
        let stamp = Stamp {
            at: Timestamp::from_millis(revision),
            clock: None,
            by: "editor:alice".parse().unwrap(),
            from: None,
            request: format!("r{revision}").parse().unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            seed: u128::from(revision) << 64,
        };
        if let Decision::Commit(change) = decide(&filled, &command, stamp).unwrap() {
            filled.apply(Revision::new(revision), &change).unwrap();
        }
    }
    filled
}

fn zones() -> Zones {
    Zones::new(vec!["lan".parse().unwrap()], true)
}

impl Behaviour {
    async fn reply(&self, query: &[u8], transport: Transport) -> io::Result<Vec<u8>> {
        let rows = match self {
            Self::Stopped => return Err(io::ErrorKind::ConnectionRefused.into()),
            _ if query.is_empty() => return pending().await,
            Self::Silent => return pending().await,
            Self::Garbage => return Ok(b"bad".to_vec()),
            Self::Answers(rows) | Self::Unconnected(rows) => rows,
        };
        let asker = Asker {
            transport,
            is_allowed: true,
            is_loopback: matches!(self, Self::Answers(_)),
            may_transfer: false,
            verified: None,
        };
        let reverse = "10.in-addr.arpa".parse().unwrap();
        let zones = Zones::new(zones().iter().cloned().chain([reverse]).collect(), true);
        let view = View::new(&projection(99, rows), None, zones);
        let mut reply = Vec::new();
        dns::answer(query, &view, asker, &mut reply);
        Ok(reply)
    }
}

impl Network for Resolver {
    fn exchange<'a>(
        &'a self,
        to: std::net::SocketAddr,
        query: &'a [u8],
    ) -> BoxFuture<'a, io::Result<Vec<u8>>> {
        let serves_only_lan = self.serves_only_lan.load(Relaxed);
        if self.drops_udp.load(Relaxed) || (serves_only_lan && to.ip().is_loopback()) {
            return Box::pin(pending());
        }
        assert_eq!(
            to.to_string(),
            if serves_only_lan {
                "10.0.0.1:53"
            } else {
                "127.0.0.1:53"
            }
        );
        if !query.is_empty() {
            let labels = query[13..query.len() - 5].iter();
            let name = labels.map(|byte| if *byte < b' ' { '.' } else { char::from(*byte) });
            self.asked.lock().unwrap().push(name.collect());
            *self.had_cd.lock().unwrap() = query[3] & 0x10 != 0;
        }
        let behaviour = self.behaviour.lock().unwrap().clone();
        Box::pin(async move { behaviour.reply(query, Transport::Udp).await })
    }

    fn connect<'a>(&'a self, to: &'a str) -> BoxFuture<'a, io::Result<Io>> {
        self.connections.fetch_add(1, Relaxed);
        let behaviour = self.behaviour.lock().unwrap().clone();
        let refuses = self.serves_only_lan.load(Relaxed) && to == "127.0.0.1:53";
        let (theirs, mut own) = duplex(1024);
        #[expect(
            clippy::disallowed_methods,
            reason = "the task ends with its connection"
        )]
        tokio::spawn(async move {
            let query = dns_client::read_message(&mut own).await?;
            let mut reply = behaviour.reply(&query, Transport::Tcp).await?;
            if refuses {
                reply = [&query[..2], &[0x81, 5], &query[4..]].concat();
            }
            dns_client::write_message(&mut own, &reply).await
        });
        Box::pin(async { Ok(Box::new(theirs) as Io) })
    }

    fn listen<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        panic!("the check opens no port")
    }
}

struct Lab {
    comparer: Arc<Comparer>,
    resolver: Arc<Resolver>,
    written: watch::Sender<Option<Written>>,
    applied: watch::Sender<Arc<Applied>>,
    settings: watch::Sender<Option<Arc<ResolverSettings>>>,
    state: watch::Receiver<ResolverState>,
    run_hooks: Arc<Notify>,
    hook_reports: watch::Sender<Vec<HookReport>>,
}

const DB: &str = "db.lan A 10.0.0.7";

impl Lab {
    /// Runs `test` beside a check on the machine `attic` that has found [`DB`] right, at revision 1.
    async fn run(test: impl AsyncFnOnce(&mut Self)) {
        Self::run_with(|_| (), test).await;
    }

    async fn run_with(change: fn(&mut Comparer), test: impl AsyncFnOnce(&mut Self)) {
        let state = watch::Sender::new(ResolverState::new("127.0.0.1:53".parse().unwrap()));
        let resolver = Arc::<Resolver>::default();
        let (applied, settings) = (watch::Sender::default(), watch::Sender::default());
        let mut comparer = Comparer {
            own: watch::channel(None).1,
            entries: watch::Sender::default(),
            network: resolver.clone(),
            state: Some(state.clone()),
            settings: settings.subscribe(),
            machine: "attic".into(),
            connection: Default::default(),
            own_address: None,
            applied: applied.subscribe(),
            leases: watch::channel(Arc::default()).1,
            site: None,
            zones: zones(),
            paths: Paths {
                hosts: Hosts::File,
                records: Records::ByName,
                has_second_file: false,
            },
            servers_file: Some("/etc/servers".into()),
            only_writes: false,
            lacks_local_data: false,
            second_file: None,
            work: Work::Inline,
            queries: compare::Queries::default(),
            is_dev: false,
            router: None,
            routers: Default::default(),
        };
        change(&mut comparer);
        let mut lab = Self {
            comparer: Arc::new(comparer),
            resolver,
            written: watch::Sender::default(),
            applied,
            settings,
            state: state.subscribe(),
            run_hooks: Arc::default(),
            hook_reports: watch::Sender::default(),
        };
        let check = ResolverCheck {
            samples_paths: true,
            machine: None,
            comparer: Arc::clone(&lab.comparer),
            written: lab.written.subscribe(),
            state,
            run_hooks: Arc::clone(&lab.run_hooks),
            hook_reports: lab.hook_reports.subscribe(),
        };
        let test = async {
            lab.answer(DB);
            lab.write(1, DB);
            lab.until(|state| state.answered.is_some()).await;
            test(&mut lab).await;
        };
        tokio::select! {
            // The first file is written before the check starts.
            biased;
            () = test => {}
            ended = check.run() => panic!("{ended:?}"),
            () = sleep(Duration::from_hours(2)) => panic!("a state was not reached"),
        }
    }

    fn set(&self, behaviour: Behaviour) {
        *self.resolver.behaviour.lock().unwrap() = behaviour;
    }

    fn answer(&self, rows: &str) {
        self.set(Behaviour::Answers(rows.to_owned()));
    }

    fn write(&self, revision: u64, rows: &str) {
        let projection = projection(revision, rows);
        let (revision, names) = (Revision::new(revision), Names::of(&projection));
        let applied = Applied::default().with_projection(projection);
        self.applied.send_replace(applied);
        self.written.send_replace(Some(Written { revision, names }));
    }

    fn configure(&self, options: &str, is_pihole: bool) {
        self.settings.send_replace(Some(Arc::new(ResolverSettings {
            settings: dnsmasq::Settings::of_file(options),
            is_pihole,
            ..ResolverSettings::default()
        })));
    }

    /// The codes of the causes that `explain` gets for a name, and why the resolver was not asked.
    async fn explain(&self, name: &str) -> (Vec<&'static str>, &'static str) {
        let names = vec![name.parse().unwrap()];
        let (compared, why) = self.comparer.compare_now(names, false).await.unwrap();
        (
            compared
                .iter()
                .filter_map(|it| Some(it.cause?.code()))
                .collect(),
            why,
        )
    }

    /// The names that were asked since the last call.
    fn asked(&self) -> Vec<String> {
        mem::take(&mut self.resolver.asked.lock().unwrap())
    }

    /// The whole seconds until the state is reached, and that state.
    async fn until(&mut self, reached: impl Fn(&ResolverState) -> bool) -> (u64, ResolverState) {
        let began = Instant::now();
        let state = self.state.wait_for(reached).await.unwrap().clone();
        (began.elapsed().as_secs(), state)
    }
}

fn has_answered(revision: u64) -> impl Fn(&ResolverState) -> bool {
    move |state| state.answered >= Some(Revision::new(revision))
}

#[tokio::test(start_paused = true)]
async fn a_wrong_answer_is_reported_after_five_seconds_and_repeats_the_hooks() {
    Lab::run(async |lab| {
        lab.write(2, "db.lan A 10.0.0.8");
        let (seconds, state) = lab.until(|state| !state.wrong.is_empty()).await;
        let problem =
            "127.0.0.1:53 answers db.lan with 10.0.0.7 instead of 10.0.0.8 (path: hosts file)";
        assert_eq!((seconds, state.problem().as_deref()), (5, Some(problem)));
        assert_eq!(state.answered, Some(Revision::new(1)));
        for pause in [0, 10, 20, 40] {
            let began = Instant::now();
            lab.run_hooks.notified().await;
            assert_eq!(began.elapsed().as_secs(), pause);
        }
        assert_eq!(lab.state.borrow().differences, []);
        lab.answer("db.lan A 10.0.0.8");
        let (seconds, state) = lab.until(|state| state.wrong.is_empty()).await;
        assert_eq!((seconds, state.answered), (5, Some(Revision::new(2))));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_resolver_that_is_silent_during_a_long_reload_gets_no_second_signal() {
    Lab::run(async |lab| {
        lab.set(Behaviour::Silent);
        lab.write(2, "db.lan A 10.0.0.8");
        let reload = async {
            sleep(Duration::from_secs(12)).await;
            assert!(!lab.state.borrow().wrong.is_empty());
            lab.answer("db.lan A 10.0.0.8");
        };
        let signal = tokio::time::timeout(IDLE, lab.run_hooks.notified());
        assert!(join(signal, reload).await.0.is_err());
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_short_stop_of_the_resolver_hides_no_difference() {
    for delay in 2..9 {
        Lab::run(async |lab| {
            sleep(Duration::from_secs(20)).await;
            let rows = format!("{DB};tv.lan A 10.0.0.8");
            let answers = format!("{rows};tv.lan AAAA fd00::1");
            lab.write(2, &rows);
            lab.answer(&answers);
            sleep(Duration::from_secs(delay)).await;
            lab.set(Behaviour::Stopped);
            sleep(Duration::from_secs(3)).await;
            lab.answer(&answers);
            let (_, state) = lab.until(|state| !state.differences.is_empty()).await;
            assert_eq!(state.differences[0].name, "tv.lan");
        })
        .await;
    }
}

#[test]
fn a_resolver_lacks_upstream_servers_only_after_a_sign_that_it_should_have_some() {
    let ips = |text: &str| Vec::from_iter(text.split_whitespace().map(|it| it.parse().unwrap()));
    for (listed, mut had, lacks) in [
        ("10.0.0.2", false, true),
        ("127.0.0.53 10.0.0.2", false, true),
        ("10.0.0.2 10.0.0.1", true, false),
        ("127.0.0.1", false, false),
        ("127.0.0.1", true, true),
        ("", false, false),
        ("", true, true),
    ] {
        let found = machine::lacks_upstream(&ips(listed), &ips("127.0.0.1 10.0.0.2"), &mut had);
        assert_eq!(found, lacks, "{listed}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_hook_runs_again_as_soon_as_the_resolver_is_back() {
    for (result, runs) in [
        (HookResult::Exited(1), true),
        (HookResult::Succeeded, false),
    ] {
        Lab::run(async |lab| {
            lab.hook_reports.send_replace(vec![HookReport {
                name: "reload".into(),
                event: Event::Success,
                last: Some(HookRun {
                    revision: Revision::new(1),
                    result,
                    left_behind: false,
                    last_line: String::new(),
                    took: Duration::ZERO,
                    coalesced: 0,
                }),
                has_succeeded_before: false,
                runs: 1,
                failures: runs.into(),
            }]);
            lab.set(Behaviour::Stopped);
            // After the third repetition, the next one is 40 s away.
            for _ in 0..3 {
                lab.run_hooks.notified().await;
            }
            lab.answer(DB);
            let again = tokio::time::timeout(Duration::from_secs(6), lab.run_hooks.notified());
            assert_eq!(again.await.is_ok(), runs);
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_idle_check_asks_twice_a_minute_and_finds_a_broken_resolver() {
    let stopped = "answers no query (connection refused)";
    let garbage = "does not answer db.lan: the reply is no DNS message";
    for (behaviour, problem, time) in [
        (Behaviour::Stopped, stopped, 5..=7),
        (
            Behaviour::Silent,
            "does not answer db.lan over UDP within 2 s",
            30..=39,
        ),
        (Behaviour::Garbage, garbage, 30..=35),
    ] {
        Lab::run(async |lab| {
            sleep(Duration::from_secs(4)).await;
            lab.asked();
            sleep(Duration::from_secs(600)).await;
            assert_eq!(lab.asked(), ["db.lan"; 20]);
            lab.set(behaviour);
            let (seconds, state) = lab.until(|state| !state.wrong.is_empty()).await;
            assert!(time.contains(&seconds), "{seconds}");
            assert_eq!(state.wrong[&Path::Resolver].answer, problem);
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_port_is_sampled_when_idle_once_a_record_needs_it() {
    Lab::run(async |lab| {
        lab.set(Behaviour::Unconnected(DB.into()));
        sleep(Duration::from_secs(100)).await;
        assert_eq!(lab.state.borrow().problem(), None);
        let rows = format!("*.apps.lan A 10.0.0.9;{DB}");
        lab.answer(&rows);
        lab.write(3, &rows);
        lab.until(has_answered(3)).await;

        lab.set(Behaviour::Unconnected(DB.into()));
        let (seconds, state) = lab.until(|state| !state.wrong.is_empty()).await;
        let problem = "127.0.0.1:53 answers a test record in lan with NXDOMAIN instead of 192.168.255.254 (path: port)";
        assert_eq!((seconds, state.problem().as_deref()), (35, Some(problem)));
        // Hosts do not need the port.
        lab.set(Behaviour::Unconnected(format!("{DB};tv.lan A 10.0.0.8")));
        lab.write(4, &format!("{rows};tv.lan A 10.0.0.8"));
        assert_eq!(lab.until(has_answered(4)).await.0, 0);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_single_name_fails_only_its_own_change_and_stays_a_warning() {
    for (row, resolver, cause) in [
        (
            "ads.lan A 10.0.0.8",
            "ads.lan A 0.0.0.0;8.0.0.10.in-addr.arpa PTR ads.lan",
            "BLOCK_LIST",
        ),
        ("*.apps.lan A 10.0.0.9", "", "OWN_DATA"),
    ] {
        Lab::run(async |lab| {
            lab.answer(&format!("{DB};{resolver}"));
            lab.write(2, &format!("{DB};{row}"));
            let (seconds, state) = lab.until(has_answered(2)).await;
            let own = Revision::new(2)..=Revision::new(2);
            assert_eq!((seconds, state.problem()), (5, None));
            assert_eq!(state.unanswered.unwrap().0, own);

            lab.answer(&format!("{DB};t.lan TXT x;{resolver}"));
            lab.write(3, &format!("{DB};{row};t.lan TXT x"));
            let (seconds, state) = lab.until(has_answered(3)).await;
            assert_eq!((seconds, state.unanswered.unwrap().0), (0, own));
            sleep(Duration::from_secs(100)).await;
            let state = lab.state.borrow().clone();
            let causes: Vec<_> = state.differences.iter().map(|it| &it.cause).collect();
            assert_eq!((state.problem(), causes), (None, vec![&cause.to_owned()]));

            lab.answer(&format!("{DB};{row};t.lan TXT x"));
            assert!(lab.until(|state| state.differences.is_empty()).await.0 <= 31);
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn pihole_is_not_asked_for_its_own_name_nor_more_than_five_times_a_second() {
    Lab::run(async |lab| {
        lab.settings.send_replace(Some(Arc::new(ResolverSettings {
            settings: dnsmasq::Settings::of_file("domain=lan"),
            is_pihole: true,
            problem: Some("a file includes itself".into()),
            ..ResolverSettings::default()
        })));
        let mut rows = format!("{DB};attic.lan A 10.0.0.1");
        lab.write(2, &rows);
        let (seconds, state) = lab.until(has_answered(2)).await;
        assert_eq!((seconds, state.unanswered), (0, None));
        assert_eq!(state.settings_problem.unwrap(), "a file includes itself");
        for step in 0..480 {
            let new: String = (0..4)
                .map(|n| format!(";h{step}-{n}.lan A 10.0.1.{n}"))
                .collect();
            rows = format!("{DB};attic.lan A 10.0.0.1{new}");
            lab.answer(&rows);
            lab.write(10 + step, &rows);
            sleep(Duration::from_millis(125)).await;
            assert_eq!(lab.state.borrow().problem(), None);
        }
        let asked = lab.asked();
        assert!((100..=370).contains(&asked.len()), "{}", asked.len());
        assert!(!asked.contains(&"attic.lan".to_owned()));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_deleted_name_that_still_resolves_ends_its_round_without_a_problem() {
    Lab::run(async |lab| {
        lab.write(4, "");
        let (seconds, state) = lab.until(has_answered(2)).await;
        let answer = "still answers the deleted name db.lan with 10.0.0.7".to_owned();
        assert_eq!((seconds, state.problem()), (5, None));
        let revisions = Revision::new(2)..=Revision::new(4);
        assert_eq!(state.unanswered, Some((revisions, answer)));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_deleted_name_needs_no_answer_of_the_upstream_server() {
    Lab::run(async |lab| {
        lab.set(Behaviour::Silent);
        lab.write(2, "");
        let (seconds, state) = lab.until(has_answered(2)).await;
        assert_eq!(
            (seconds, state.problem(), state.unanswered),
            (2, None, None)
        );
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_resolver_that_is_a_second_behind_a_stream_of_changes_is_not_wrong() {
    Lab::run(async |lab| {
        for last in 8..=207 {
            lab.write(last, &format!("db.lan A 10.0.0.{last}"));
            if last % 10 == 0 {
                lab.answer(&format!("db.lan A 10.0.0.{}", last - 1));
            }
            sleep(Duration::from_millis(100)).await;
            let state = lab.state.borrow();
            assert_eq!((state.problem(), state.differences.len()), (None, 0));
        }
        assert!(lab.state.borrow().answered > Some(Revision::new(150)));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_hung_resolver_has_no_difference_before_the_idle_check_notices_it() {
    Lab::run(async |lab| {
        lab.set(Behaviour::Silent);
        let name = "db.lan".parse().unwrap();
        let compared = lab.comparer.compare(vec![name], Duration::ZERO, None);
        assert_eq!(
            compared.await.unwrap()[0].cause,
            Some(dns::compare::Cause::Stopped)
        );
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_closed_port_is_no_wrong_answer() {
    Lab::run(async |lab| {
        lab.set(Behaviour::Stopped);
        assert_eq!(lab.explain("db.lan").await.0, ["RESOLVER_STOPPED"]);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn explain_waits_for_a_reload_and_only_for_that() {
    Lab::run(async |lab| {
        let rows = format!("{DB};tv.lan A 10.0.0.8");
        lab.write(2, &rows);
        let reload = async {
            sleep(Duration::from_secs(2)).await;
            lab.answer(&rows);
        };
        assert_eq!(join(lab.explain("tv.lan"), reload).await.0, (vec![], ""));

        lab.until(has_answered(2)).await;
        lab.answer(&format!("{rows};db.lan A 10.0.0.9"));
        let began = Instant::now();
        assert_eq!(lab.explain("db.lan").await, (vec!["OWN_DATA"], ""));
        assert_eq!(began.elapsed(), Duration::ZERO);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn explain_says_that_pihole_is_not_asked_for_its_own_name() {
    Lab::run(async |lab| {
        lab.configure("domain=lan", true);
        let why = "Pi-hole answers the names of its machine by itself";
        assert_eq!(lab.explain("attic.lan").await, (vec![], why));
        assert_eq!(lab.explain("db.lan").await, (vec![], ""));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_series_of_comparisons_does_not_wait_for_the_rate_limit_of_pihole() {
    Lab::run(async |lab| {
        lab.configure("", true);
        let names: Vec<_> = (0..16)
            .map(|n| format!("h{n}.lan").parse().unwrap())
            .collect();
        for round in 0..6 {
            let began = Instant::now();
            let (compared, why) = lab.comparer.compare_now(names.clone(), true).await.unwrap();
            assert!(began.elapsed() < Duration::from_millis(3400));
            assert!(compared.iter().all(|it| it.cause.is_none()), "{compared:?}");
            assert_eq!(
                (compared.len() == 16, why.is_empty()),
                (round == 0, round == 0)
            );
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn each_of_a_series_of_changes_gets_its_warning_from_pihole() {
    Lab::run(async |lab| {
        lab.configure("", true);
        let mut rows = DB.to_owned();
        for n in 2..12 {
            rows += &format!(";h{n}.lan A 10.0.1.{n}");
            lab.write(n, &rows);
            lab.answer(&format!("{rows};h{n}.lan AAAA fd00::1"));
            let names = vec![format!("h{n}.lan").parse().unwrap()];
            let (compared, why) = lab.comparer.compare_now(names, true).await.unwrap();
            assert!(compared.iter().any(|it| it.cause.is_some()), "{n}: {why}");
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_record_outside_the_zones_needs_one_when_another_program_has_the_servers_file() {
    Lab::run(async |lab| {
        lab.write(2, &format!("{DB};*.example.com A 10.0.0.9"));
        for (options, cause) in [
            ("servers-file=/etc/servers", "OWN_DATA"),
            ("servers-file=/etc/adblock", "NO_ZONE"),
        ] {
            lab.configure(options, false);
            assert_eq!(lab.explain("a.example.com").await, (vec![cause], ""));
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_name_that_only_an_old_entry_has_answered_is_missed_after_new_settings_or_an_hour() {
    for (has_new_settings, time) in [(true, 0..15), (false, 3000..3600)] {
        Lab::run(async |lab| {
            let rows = format!("{DB};old.lan A 10.0.0.8");
            lab.answer(&format!("{rows};tv.lan A 10.0.0.9"));
            lab.write(2, &rows);
            lab.until(has_answered(2)).await;
            lab.write(3, &format!("{rows};tv.lan A 10.0.0.9"));
            sleep(Duration::from_secs(60)).await;
            lab.answer(&format!("{DB};tv.lan A 10.0.0.9"));
            if has_new_settings {
                lab.configure("no-resolv", false);
            }
            let (seconds, state) = lab.until(|state| !state.differences.is_empty()).await;
            assert!(time.contains(&seconds), "{seconds}");
            let missing = state.differences.iter().filter(|it| it.is_missing);
            assert!(
                missing
                    .map(|it| &it.name)
                    .eq(["8.0.0.10.in-addr.arpa", "old.lan"]),
                "{state:?}"
            );
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_old_address_beside_the_new_one_is_an_own_entry_and_no_failing_path() {
    Lab::run(async |lab| {
        lab.write(2, "db.lan A 10.0.0.8");
        lab.answer(&format!("{DB};db.lan A 10.0.0.8"));
        let (_, state) = lab.until(|state| !state.differences.is_empty()).await;
        assert_eq!(state.problem(), None);
        let found = &state.differences[0];
        assert_eq!((&*found.cause, found.is_missing), ("OWN_DATA", false));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn all_names_are_asked_for_at_the_start() {
    Lab::run(async |lab| assert!(lab.state.borrow().is_asking_all)).await;
}

#[tokio::test(start_paused = true)]
async fn the_check_of_all_names_shows_as_running_until_its_result_is_reported() {
    Lab::run(async |lab| {
        let rows = format!("{DB};old.lan A 10.0.0.8");
        lab.answer(&format!("{rows};tv.lan A 10.0.0.9"));
        lab.write(2, &rows);
        lab.until(has_answered(2)).await;
        lab.write(3, &format!("{rows};tv.lan A 10.0.0.9"));
        sleep(Duration::from_secs(60)).await;

        lab.answer(&format!("{DB};tv.lan A 10.0.0.9"));
        lab.configure("no-resolv", false);
        let (seconds, _) = lab.until(|state| state.is_asking_all).await;
        assert_eq!(seconds, 0);
        let (_, state) = lab.until(|state| !state.is_asking_all).await;
        assert!(
            state
                .differences
                .iter()
                .any(|compared| compared.name == "old.lan"),
            "{state:?}"
        );
    })
    .await;
}

#[test]
fn an_entry_with_the_address_of_the_cluster_is_not_blamed_for_an_old_fallback_line() {
    let lines = "address=/a.lan/10.0.0.9\naddress=/*.a.lan/fallback.router-hosts.invalid/10.0.0.8";
    let settings = dnsmasq::Settings::of_file_at("/etc/dnsmasq.conf".as_ref(), lines);
    let found = address_lines::ignored_lines(&settings, &projection(9, "*.a.lan A 10.0.0.9"));
    assert_eq!(
        found[0].fact,
        "the cluster does not give *.a.lan the address 10.0.0.8, unlike an outdated fallback line beside the `address=` \
         entry for a.lan"
    );
}

#[test]
fn each_end_of_a_fallback_is_reported_once() {
    let kept = "address=/a.lan/10.0.0.9";
    let added = "address=/*.a.lan/fallback.router-hosts.invalid/10.0.0.9";
    let below_other = &*format!("{added}\naddress=/lan/10.0.0.1");
    for (lines, rows, connect_helps) in [
        (kept, "*.a.lan A 10.0.0.9", None),
        (kept, "*.a.lan A 10.0.0.8", Some(false)),
        (kept, "*.a.lan A 10.0.0.9; *.a.lan A 10.0.0.8", Some(true)),
        (kept, "*.a.lan A 10.0.0.9; *.a.lan AAAA fd00::9", Some(true)),
        (kept, "*.a.lan A 10.0.0.9; *.a.lan TXT a", Some(false)),
        (kept, "*.a.lan AAAA fd00::9", Some(false)),
        (kept, "*.a.lan CNAME b.lan", Some(false)),
        (added, "*.a.lan A 10.0.0.9", None),
        (added, "*.a.lan A 10.0.0.8", None),
        (added, "*.a.lan A 10.0.0.9; *.a.lan TXT a", None),
        (added, "", None),
        (below_other, "", Some(true)),
    ] {
        let settings = dnsmasq::Settings::of_file_at("/etc/dnsmasq.conf".as_ref(), lines);
        let found = address_lines::ignored_lines(&settings, &projection(9, rows));
        let remedies = found.iter().map(|difference| difference.connect_helps);
        assert!(
            remedies.eq(connect_helps),
            "{rows} beside {lines}: {found:?}"
        );
    }
}
