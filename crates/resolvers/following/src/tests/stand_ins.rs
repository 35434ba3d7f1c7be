//! Another node has followed a router while its own one was off.

use super::resolver::Resolver;
use super::{Cluster, NAS, host};

/// The router after the return of its node, and after a stand-in has followed it from `first` to `second`.
fn returned(first: &str, second: &str, cluster: &mut Cluster) -> Resolver {
    let mut router = Resolver::new("x", first, cluster);
    router.known = Some(cluster.hosts.clone());
    Resolver::new("x", first, cluster).save(second, cluster);
    router
}

#[test]
fn an_edit_at_the_return_of_the_node_replaces_an_earlier_one() {
    for second in ["host-record=nas.lan,10.0.0.8", ""] {
        let mut cluster = Cluster::default();
        returned(NAS, second, &mut cluster).save(LAST, &mut cluster);
        assert_eq!(cluster.rows(), ["nas.lan 10.0.0.9 resolver=x"], "{second}");
    }
}

#[test]
fn it_also_replaces_one_that_took_the_name_from_the_cluster() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.0.0.7"));
    returned("", "host-record=nas.lan,10.0.0.8", &mut cluster).save(LAST, &mut cluster);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.9 resolver=x"]);
}

#[test]
fn it_loses_to_a_deletion_by_command() {
    let mut cluster = Cluster::default();
    let mut router = returned(NAS, "host-record=nas.lan,10.0.0.8", &mut cluster);
    cluster.delete("nas.lan");
    router.save(LAST, &mut cluster);
    assert_eq!(cluster.rows(), [""; 0]);
}

const LAST: &str = "host-record=nas.lan,10.0.0.9";
