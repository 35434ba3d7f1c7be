//! A tag or a request id that steers a rule of the product is accepted, with a warning.

use crate::support::{Cluster, add, with_id};
use proto::v1;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reserved_tag_or_request_id_gets_a_warning_unless_a_migration_has_it() {
    let cluster = Cluster::of(1).await;
    let mut client = cluster.editor(cluster.leader().await);
    let of_migration = hosts::Origin::Migration.request_id(7).to_string();
    let cases = [
        (
            "applied-by:resolver=router.gw",
            "r-1",
            &["RESERVED_TAG"][..],
        ),
        ("migrated-2026", "r-2", &["RESERVED_TAG"]),
        ("applied-by:git", "release-1.2", &[]),
        ("home", "migrate-1", &["RESERVED_REQUEST_ID"]),
        ("home", "follow-up", &["RESERVED_REQUEST_ID"]),
        ("migrated-attic-7", &of_migration, &[]),
    ];
    for (number, (tag, id, expected)) in cases.into_iter().enumerate() {
        let host = v1::AddHostRequest {
            tags: vec![tag.to_owned()],
            ..add(&format!("10.0.0.1{number}"), &format!("h{number}.lan"))
        };
        let answer = client.add_host(with_id(host, id)).await.unwrap();
        let warnings = answer.into_inner().warnings.into_iter();
        let reasons = Vec::from_iter(warnings.map(|warning| warning.reason));
        assert_eq!(reasons, expected, "{tag} {id}");
    }
    cluster.end().await;
}
