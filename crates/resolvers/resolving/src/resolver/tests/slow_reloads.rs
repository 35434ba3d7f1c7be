//! An old answer is no difference while the node still delivers the change.

use super::*;
use hosts::trust::{Router, RouterKind};
use monitoring::routers::CopiedRecords;

#[tokio::test(start_paused = true)]
async fn a_slow_hook_causes_no_warning_and_a_hanging_one_does() {
    for (hook_seconds, warns) in [(6, false), (13, true)] {
        Lab::run(async |lab| {
            lab.configure("", false);
            let hook = publish::hooks::Hook {
                name: "reload".into(),
                event: Event::Success,
                command: "true".into(),
                timeout: IDLE,
            };
            lab.hook_reports
                .send_replace(vec![HookReport::never_run(&hook)]);
            lab.write(2, "db.lan A 10.0.0.8");

            let reload = async {
                sleep(Duration::from_secs(hook_seconds)).await;
                lab.answer("db.lan A 10.0.0.8");
            };
            let comparison = lab
                .comparer
                .compare_now(vec!["db.lan".parse().unwrap()], true);
            let (compared, _) = join(comparison, reload).await.0.unwrap();
            assert_eq!(compared[0].cause.is_some(), warns, "{compared:?}");
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_name_is_asked_only_after_a_slow_write_and_is_then_repeated() {
    Lab::run(async |lab| {
        lab.configure("", false);
        let rows = format!("{DB};tv.lan A 10.0.0.8");
        let applied = Applied::default().with_projection(projection(2, &rows));
        lab.applied.send_replace(applied);

        let delivery = async {
            sleep(Duration::from_secs(5)).await;
            assert!(!lab.asked().contains(&"tv.lan".to_owned()));
            lab.write(2, &rows);
            sleep(Duration::from_secs(1)).await;
            lab.answer(&rows);
        };
        let comparison = lab
            .comparer
            .compare_now(vec!["tv.lan".parse().unwrap()], true);
        let (compared, _) = join(comparison, delivery).await.0.unwrap();
        assert_eq!(compared[0].cause, None);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_wildcard_that_changes_while_the_check_waits_for_its_turn_is_no_entry_of_the_router() {
    Lab::run(async |lab| {
        let address = lab.state.borrow().address;
        let router = Arc::new(Router {
            name: "door".into(),
            address,
            kind: RouterKind::OpenWrt,
            site: None,
            domains: Vec::new(),
            login: None,
        });
        let state = watch::Sender::new(ResolverState::new(address));
        let comparer = lab.comparer.for_router(&router, state);
        lab.write(2, "*.apps.lan A 10.0.0.9");
        lab.answer("*.apps.lan A 10.0.0.9");
        comparer.note_records(CopiedRecords::At(Revision::new(2)));

        // After these queries, the rate limit delays the comparison by 4 s.
        let name = "wiki.apps.lan".parse().unwrap();
        for _ in 0..50 {
            comparer.ask(address, &name, RecordType::A).await.unwrap();
        }
        let update = async {
            sleep(Duration::from_secs(1)).await;
            lab.write(3, "*.apps.lan A 10.0.0.10");
            sleep(Duration::from_secs(11)).await;
            lab.answer("*.apps.lan A 10.0.0.10");
            comparer.note_records(CopiedRecords::At(Revision::new(3)));
        };
        let comparison =
            comparer.compare(vec!["*.apps.lan".parse().unwrap()], Duration::ZERO, None);
        let compared = join(comparison, update).await.0.unwrap();
        assert_eq!(compared[0].cause, None);
    })
    .await;
}
