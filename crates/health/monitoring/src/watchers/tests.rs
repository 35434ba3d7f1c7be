//! Tests of the identity of sinks, the removal of old ones and the limits.

use super::*;

fn at(seconds: u64) -> Timestamp {
    Timestamp::from_millis(1000 * seconds)
}

fn by(name: &str) -> Actor {
    format!("viewer:{name}").parse().unwrap()
}

fn failing(times: u32) -> SinkState {
    SinkState {
        consecutive_failures: times,
        ..SinkState::default()
    }
}

/// The reports as `client instance connected failures`.
fn seen(sinks: &Watchers) -> Vec<String> {
    let one = |report: SinkReport| {
        let failures = report.state.consecutive_failures;
        format!(
            "{} {} {} {failures}",
            report.by.name, report.instance, report.connected
        )
    };
    sinks.reports().into_iter().map(one).collect()
}

#[test]
fn a_sink_is_a_certificate_and_an_instance() {
    let sinks = Watchers::default();
    let mut attic = sinks.add_sink(by("dns"), "attic".into()).unwrap();
    let mut cellar = sinks.add_sink(by("dns"), "cellar".into()).unwrap();
    let mut other = sinks.add_sink(by("web"), "attic".into()).unwrap();
    let silent = sinks.add_sink(by("dns"), "silent".into()).unwrap();
    attic.note(at(1), failing(0));
    cellar.note(at(1), failing(2));
    other.note(at(1), failing(0));
    attic.note(at(2), failing(0));
    let expected = ["dns cellar true 2", "dns attic true 0", "web attic true 0"];
    assert_eq!(seen(&sinks), expected, "failing sinks first");
    assert_eq!(sinks.watchers(), 4);
    drop((attic, cellar, other, silent));
    let expected = [
        "dns cellar false 2",
        "dns attic false 0",
        "web attic false 0",
    ];
    assert_eq!(seen(&sinks), expected, "reports are kept");
    assert_eq!(sinks.watchers(), 0);

    // A sink that reconnects gets the same row.
    let mut attic = sinks.add_sink(by("dns"), "attic".into()).unwrap();
    attic.note(at(3), failing(1));
    let expected = [
        "dns attic true 1",
        "dns cellar false 2",
        "web attic false 0",
    ];
    assert_eq!(seen(&sinks), expected);
}

#[test]
fn concurrent_streams_of_one_sink_are_numbered() {
    let sinks = Watchers::default();
    let add_sink = || sinks.add_sink(by("dns"), "10.0.0.5".into()).unwrap();
    let (mut one, mut two) = (add_sink(), add_sink());
    one.note(at(1), failing(0));
    two.note(at(1), failing(7));
    assert_eq!(
        seen(&sinks),
        ["dns 10.0.0.5#2 true 7", "dns 10.0.0.5 true 0"]
    );
    drop(one);
    assert_eq!(
        seen(&sinks),
        ["dns 10.0.0.5#2 true 7"],
        "the sink has another stream"
    );
    drop(two);
    assert_eq!(seen(&sinks), ["dns 10.0.0.5#2 false 7"]);
    let mut three = add_sink();
    three.note(at(2), failing(0));
    drop(three);
    assert_eq!(sinks.reports().len(), 2);
}

#[test]
fn at_the_limit_the_oldest_disconnected_sink_is_removed() {
    let sinks = Watchers::default();
    let mut stays = sinks.add_sink(by("dns"), "stays".into()).unwrap();
    stays.note(at(0), failing(0));
    for n in 1..limits::SINKS_MAX + 10 {
        let mut sink = sinks.add_sink(by("dns"), n.to_string()).unwrap();
        sink.note(at(n as u64), failing(0));
    }
    let reports = sinks.reports();
    assert_eq!(reports.len(), limits::SINKS_MAX);
    assert_eq!(reports[0].instance, "stays", "it is connected");
    let oldest = reports.iter().skip(1).map(|report| report.heard).min();
    assert_eq!(oldest, Some(at(11)), "the first ten are removed");
}

#[test]
fn streams_are_limited_per_client_and_per_node() {
    let sinks = Watchers::default();
    let mut open = Vec::new();
    while let Ok(stream) = sinks.add_sink(by("eve"), "x".into()) {
        open.push(stream);
    }
    assert_eq!(open.len(), limits::WATCHERS_PER_CALLER);
    let refused = sinks.add_sink(by("eve"), "x".into()).unwrap_err();
    assert!(refused.to_string().contains("viewer:eve"), "{refused}");
    for n in 0.. {
        match sinks.add_sink(by(&format!("n{n}")), "x".into()) {
            Ok(stream) => open.push(stream),
            Err(refused) => {
                assert!(matches!(refused, TooManyWatchers::Node), "{refused}");
                break;
            }
        }
    }
    assert_eq!(open.len(), limits::WATCHERS_MAX);
    open.pop();
    sinks.add_sink(by("alice"), "x".into()).unwrap();
}

#[test]
fn streams_of_changes_and_of_sets_are_counted_separately() {
    let sinks = Watchers::default();
    let follower = sinks.add_sink(by("dns"), "attic".into()).unwrap();
    let change_readers = [(); 2].map(|()| sinks.add_change_reader(by("log")).unwrap());
    assert_eq!((sinks.sink_count(), sinks.change_readers()), (1, 2));
    assert_eq!(sinks.watchers(), 3);
    drop(change_readers);
    assert_eq!((sinks.sink_count(), sinks.change_readers()), (1, 0));
    drop(follower);
    assert_eq!((sinks.sink_count(), sinks.change_readers()), (0, 0));
}
