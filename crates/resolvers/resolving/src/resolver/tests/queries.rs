//! The transport, the flags, the names and the number of the queries.

use super::*;

#[tokio::test(start_paused = true)]
async fn a_resolver_that_replies_gets_a_tcp_connection_only_for_a_truncated_answer() {
    Lab::run(async |lab| {
        sleep(Duration::from_secs(100)).await;
        assert_eq!(lab.resolver.connections.load(Relaxed), 0);

        let rows = Vec::from_iter((1..=40).map(|last| format!("many.lan A 10.0.1.{last}")));
        lab.answer(&rows.join(";"));
        let address = lab.state.borrow().address;
        let name = "many.lan".parse().unwrap();
        let answer = ask(&*lab.resolver, address, &name, RecordType::A).await;
        assert_eq!(answer.unwrap().data.len(), 40);
        assert_eq!(lab.resolver.connections.load(Relaxed), 1);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_resolver_with_only_followed_hosts_is_asked_for_one_of_them() {
    Lab::run(async |lab| {
        lab.answer("nas.lan A 10.0.0.8");
        lab.write(2, "");
        sleep(Duration::from_secs(100)).await;

        let row = |name| HostFields::parse_record(name, "A", "10.0.0.8").unwrap();
        let followed = hosts::FollowedEntries {
            edited: Default::default(),
            owner: hosts::Owner::of_resolver("attic"),
            rows: Some(vec![row("unloaded.lan"), row("nas.lan")]),
        };
        lab.comparer
            .entries
            .send_modify(|entries| entries.followed = Some(Arc::new(followed)));
        sleep(Duration::from_secs(2)).await;
        let state = lab.state.borrow().clone();
        assert_eq!(state.answered_host.unwrap().as_str(), "nas.lan");
        assert!(state.wrong.is_empty(), "{:?}", state.wrong);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_lost_datagram_is_sent_again() {
    Lab::run(async |lab| {
        lab.set(Behaviour::Silent);
        let recovery = async {
            sleep(Duration::from_secs(1)).await;
            lab.answer(DB);
        };
        assert_eq!(join(lab.explain("db.lan"), recovery).await.0, (vec![], ""));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_day_at_rest_has_at_most_6000_queries_and_repeats_no_name_for_the_port() {
    Lab::run(async |lab| {
        let rows = format!("*.apps.lan A 10.0.0.9;{DB}");
        lab.answer(&rows);
        lab.write(3, &rows);
        sleep(Duration::from_secs(100)).await;
        lab.asked();
        sleep(Duration::from_hours(1)).await;

        let mut asked = lab.asked();
        assert!(asked.len() * 24 <= 6000, "{}", asked.len());
        asked.retain(|name| name.ends_with(".port.router-hosts-check.lan"));
        assert_eq!(BTreeSet::from_iter(asked).len(), 120);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_new_name_is_asked_only_after_the_hook_has_run() {
    Lab::run(async |lab| {
        let hook = publish::hooks::Hook {
            name: "reload".into(),
            event: Event::Success,
            command: "true".into(),
            timeout: GRACE,
        };
        lab.hook_reports
            .send_replace(vec![HookReport::never_run(&hook)]);
        let rows = format!("{DB};tv.lan A 10.0.0.8");
        lab.write(2, &rows);
        sleep(Duration::from_millis(900)).await;
        assert!(!lab.asked().contains(&"tv.lan".to_owned()));

        lab.answer(&rows);
        let run = HookRun {
            revision: Revision::new(2),
            result: HookResult::Succeeded,
            left_behind: false,
            last_line: String::new(),
            took: Duration::ZERO,
            coalesced: 0,
        };
        lab.hook_reports
            .send_modify(|reports| reports[0].record(run));
        let reloaded = Instant::now();
        lab.until(has_answered(2)).await;
        assert_eq!(reloaded.elapsed(), Duration::ZERO);

        // A change of no name gets no query, so its wait does not measure a reload.
        lab.write(3, &rows);
        let (_, state) = lab.until(has_answered(3)).await;
        assert_eq!(state.queried, Some(Revision::new(2)));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn queries_have_the_flag_cd_unless_dnsmasq_validates() {
    for (options, has_cd) in [("", true), ("dnssec", false)] {
        Lab::run(async |lab| {
            lab.configure(options, false);
            let address = lab.state.borrow().address;
            let name = "db.lan".parse().unwrap();
            let answer = lab.comparer.ask(address, &name, RecordType::A).await;
            assert!(answer.unwrap().has_records());
            assert_eq!(*lab.resolver.had_cd.lock().unwrap(), has_cd);
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_unknown_resolver_gets_at_most_15_queries_in_a_second() {
    Lab::run(async |lab| {
        sleep(Duration::from_secs(20)).await;
        lab.asked();
        let names = (0..16).map(|number| format!("h{number}.lan").parse().unwrap());
        let comparison = lab.comparer.compare_now(names.collect(), false);
        let first_second = async {
            sleep(Duration::from_millis(999)).await;
            lab.asked().len()
        };
        let (compared, count) = join(comparison, first_second).await;
        assert_eq!((compared.unwrap().0.len(), count), (16, 15));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_restart_of_a_new_router_leaves_no_host_unchecked() {
    Lab::run(async |lab| {
        let address = lab.state.borrow().address;
        let router = Arc::new(hosts::trust::Router {
            name: "door".into(),
            address,
            kind: hosts::trust::RouterKind::OpenWrt,
            site: None,
            domains: Vec::new(),
            login: None,
        });
        let state = watch::Sender::new(ResolverState::new(address));
        let comparer = lab.comparer.for_router(&router, state);
        lab.set(Behaviour::Stopped);
        let restart = async {
            sleep(Duration::from_secs(1)).await;
            lab.answer(DB);
        };
        let found = join(comparer.conflicts(), restart).await.0.unwrap();
        assert_eq!((found.names.len(), found.skipped), (0, 0));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn rewrites_that_are_switched_off_are_noticed_although_the_hosts_are_answered() {
    let as_adguard = |comparer: &mut Comparer| {
        comparer.paths.hosts = Hosts::Rewrites;
        comparer.paths.records = Records::None;
        comparer.servers_file = None;
    };
    Lab::run_with(as_adguard, async |lab| {
        let rows = format!("*.apps.lan A 10.0.0.9;*.dev.lan A 10.0.0.10;{DB}");
        lab.answer(&rows);
        lab.write(4, &rows);
        sleep(Duration::from_secs(100)).await;
        assert_eq!(lab.state.borrow().differences, []);

        lab.answer(DB);
        let (seconds, state) = lab.until(|state| state.differences.len() == 2).await;
        assert!(seconds < 60, "{seconds}");
        assert!(state.differences.iter().all(|name| name.is_missing));

        lab.answer(&rows);
        let (seconds, _) = lab.until(|state| state.differences.is_empty()).await;
        assert!(seconds < 60, "{seconds}");
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_followed_resolver_is_asked_for_its_public_domains() {
    Lab::run(async |lab| {
        sleep(Duration::from_secs(100)).await;
        lab.asked();

        let host = HostFields::parse_record("example.com", "A", "10.0.0.8").unwrap();
        let followed = hosts::FollowedEntries {
            edited: Default::default(),
            owner: hosts::Owner::of_resolver("attic"),
            rows: Some(vec![host]),
        };
        lab.comparer
            .entries
            .send_modify(|entries| entries.followed = Some(Arc::new(followed)));
        sleep(Duration::from_secs(3)).await;
        assert!(lab.asked().contains(&"example.com".to_owned()));
    })
    .await;
}
