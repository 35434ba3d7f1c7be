//! A tag that steers a rule of the product gets a warning, and such a request id is refused.

use crate::support::{Cluster, add, with_id};
use proto::v1;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reserved_tag_gets_a_warning_and_a_reserved_request_id_is_refused() {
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
    for id in ["migrate-1", "follow-up", "static-lease-7"] {
        let request = with_id(add("10.0.0.7", "nas.lan"), id);
        let refused = client.add_host(request).await.unwrap_err();
        assert_eq!(refused.code(), tonic::Code::InvalidArgument, "{refused}");
    }
    let request = with_id(add("10.0.0.7", "nas.lan"), "r-3");
    client.add_host(request).await.unwrap();
    cluster.end().await;
}
