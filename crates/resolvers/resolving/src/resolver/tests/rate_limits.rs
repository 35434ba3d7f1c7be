//! Resolvers that limit or select their clients.

use super::*;
use findings::connection::ResolverKind;

fn adguard(comparer: &mut Comparer) {
    comparer.connection.kind = Some(ResolverKind::AdGuard);
    comparer.own_address = Some([10, 0, 0, 1].into());
}

#[tokio::test(start_paused = true)]
async fn a_comparison_sends_adguard_home_one_datagram() {
    Lab::run_with(adguard, async |lab| {
        sleep(Duration::from_secs(20)).await;
        lab.asked();
        let names = (0..16).map(|number| format!("h{number}.lan").parse().unwrap());
        let (compared, _) = lab
            .comparer
            .compare_now(names.collect(), false)
            .await
            .unwrap();
        assert_eq!((compared.len(), lab.asked().len()), (16, 1));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn tcp_stands_in_for_dropped_datagrams_only_for_a_minute() {
    let kinds: [fn(&mut Comparer); 2] = [adguard, |_| ()];
    for kind in kinds {
        Lab::run_with(kind, async |lab| {
            lab.resolver.drops_udp.store(true, Relaxed);
            assert_eq!(lab.explain("db.lan").await, (vec![], ""));
            let (seconds, state) = lab.until(|state| !state.wrong.is_empty()).await;
            assert!((60..130).contains(&seconds), "{seconds}");
            assert_eq!(state.wrong[&Path::Resolver].symptom, Symptom::Silent);

            lab.resolver.drops_udp.store(false, Relaxed);
            lab.until(|state| state.wrong.is_empty()).await;
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_adguard_home_that_allows_only_its_lan_is_asked_there() {
    Lab::run_with(adguard, async |lab| {
        lab.resolver.serves_only_lan.store(true, Relaxed);
        lab.answer("db.lan A 10.0.0.8");
        lab.write(2, "db.lan A 10.0.0.8");
        let (_, state) = lab.until(has_answered(2)).await;
        assert_eq!((state.problem(), state.unanswered), (None, None));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_silent_pihole_gets_no_tcp_connection() {
    Lab::run(async |lab| {
        lab.configure("", true);
        lab.set(Behaviour::Silent);
        lab.until(|state| !state.wrong.is_empty()).await;
        assert_eq!(
            lab.comparer.upstream_answers(Duration::ZERO).await,
            Some(false)
        );
        assert_eq!(lab.resolver.connections.load(Relaxed), 0);
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn background_work_leaves_room_if_pihole_resets_its_counter_after_three_minutes() {
    Lab::run(async |lab| {
        lab.configure("", true);
        let address = lab.state.borrow().address;
        let name = "db.lan".parse().unwrap();
        let began = Instant::now();
        for _ in 0..700 {
            lab.comparer.until_half_free().await;
            lab.comparer
                .ask(address, &name, RecordType::A)
                .await
                .unwrap();
        }
        assert!(began.elapsed() > Duration::from_mins(3));
    })
    .await;
}
