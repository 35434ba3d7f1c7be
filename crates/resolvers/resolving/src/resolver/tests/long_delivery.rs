//! The check during a long delivery to Unbound. A failing path and a differing name can each move the virtual IP.

use super::*;

#[tokio::test(start_paused = true)]
async fn names_on_their_way_to_unbound_are_not_reported() {
    // A missing host would fail the whole path, and a missing record would be a differing name.
    for row in ["tv.lan A 10.0.0.8", "t.lan TXT x"] {
        Lab::run(async |lab| {
            let rows = format!("{DB};{row}");
            lab.write(2, &rows);
            lab.comparer.queries.delivery.lock().note_start();
            assert_no_report_for_a_minute(lab).await;
            assert_eq!(lab.state.borrow().answered, Some(Revision::new(1)));

            lab.answer(&rows);
            lab.comparer.queries.delivery.lock().note_success();
            assert_no_report_for_a_minute(lab).await;
            assert_eq!(lab.state.borrow().answered, Some(Revision::new(2)));
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_missing_name_is_reported_when_the_delivery_ends_fails_or_hangs() {
    for (outcome, seconds_max) in [("ends", 20), ("fails", 20), ("hangs", 260)] {
        for row in ["tv.lan A 10.0.0.8", "t.lan TXT x"] {
            Lab::run(async |lab| {
                lab.write(2, &format!("{DB};{row}"));
                let delivery = &lab.comparer.queries.delivery;
                delivery.lock().note_start();
                sleep(Duration::from_mins(1)).await;
                if outcome == "ends" {
                    delivery.lock().note_success();
                } else if outcome == "fails" {
                    delivery.lock().note_failure();
                    delivery.lock().note_start();
                }

                let (seconds, _) = lab.until(can_lower_the_rank).await;
                assert!(seconds <= seconds_max, "{outcome}, {row}: {seconds} s");
                let delivery = lab.comparer.queries.delivery.lock();
                assert!(!delivery.excuses_wrong_answers(), "{outcome}, {row}");
            })
            .await;
        }
    }
}

#[test]
fn unbound_is_loading_from_a_change_until_its_delivery_or_a_failure() {
    let mut state = ResolverState::new("127.0.0.1:53".parse().unwrap());
    assert!(!state.is_loading(Revision::new(2)), "another resolver");

    state.is_unbound = true;
    state.delivered = Some(Revision::new(1));
    assert!(!state.is_loading(Revision::new(1)));
    assert!(state.is_loading(Revision::new(2)));

    let failure = findings::faults::resolver::Difference::by_hand("no socket", "start Unbound");
    state.set_cause(Path::HostsFile, Some(failure));
    assert!(!state.is_loading(Revision::new(2)));
}

async fn assert_no_report_for_a_minute(lab: &mut Lab) {
    let report = lab.until(|state| can_lower_the_rank(state) || state.unanswered.is_some());
    let report = tokio::time::timeout(Duration::from_mins(1), report).await;
    assert_eq!(report.ok(), None);
}

fn can_lower_the_rank(state: &ResolverState) -> bool {
    state.problem().is_some() || !state.differences.is_empty()
}
