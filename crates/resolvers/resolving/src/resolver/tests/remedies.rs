//! Remedies that depend on the kind of resolver.

use super::{Comparer, Lab};
use dns::compare::{Cause, Compared, Row};
use dns::query::Answer;
use findings::connection::ResolverKind;
use hosts::HostFields;

#[tokio::test(start_paused = true)]
async fn adguard_home_gets_a_short_host_by_sharing_its_rewrites() {
    let adguard = |comparer: &mut Comparer| comparer.connection.kind = Some(ResolverKind::AdGuard);
    Lab::run_with(adguard, async |lab| {
        for (name, kind, expected) in [
            ("cellar", "A", "`router-hosts dns follow`"),
            ("cellar", "TXT", "use a name in a domain"),
            ("cloud.example.com", "A", "--zone cloud.example.com`"),
        ] {
            let data = HostFields::parse_record(name, kind, "10.0.0.7")
                .unwrap()
                .data;
            let row = Row {
                kind: data.kind(),
                cluster: Answer {
                    data: [data].into(),
                    ..Answer::default()
                },
                resolver: None,
                differs: true,
            };
            let report = lab.comparer.report(&Compared {
                reverse_names: Default::default(),
                name: name.parse().unwrap(),
                rows: vec![row],
                cause: Some(Cause::NoZone),
                is_answered: false,
            });
            assert!(report.by_hand.contains(expected), "{report:?}");
        }
    })
    .await;
}
