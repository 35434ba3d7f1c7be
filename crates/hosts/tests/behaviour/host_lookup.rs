//! Resolving host names: one host per request, and an error if there is none or several.

use hosts::{
    Command, Decision, Fingerprint, HostId, HostLookupError, HostPatch, Hostname, Projection,
    RequestId, Revision, Stamp, Target, decide,
};

use crate::world::{World, name};

fn rename(to: &str) -> impl Fn(HostId) -> Command {
    let patch = HostPatch {
        hostname: Some(name(to)),
        ..HostPatch::default()
    };
    move |id| Command::UpdateHost {
        id,
        patch: patch.clone(),
        expected: None,
    }
}

fn delete(id: HostId) -> Command {
    Command::DeleteHost { id, expected: None }
}

fn target(
    hosts: &Projection,
    name: &Hostname,
    stamp: &Stamp,
    fingerprint: &Fingerprint,
) -> Result<Target, HostLookupError> {
    hosts.target(name, &stamp.by, &stamp.request, fingerprint, stamp.since)
}

#[test]
fn a_retry_by_name_gets_the_first_answer_even_if_the_name_moved() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    let (called, command) = (name("nas.lan"), rename("tv.lan"));
    let mut stamp = world.stamp(&command(nas.id));
    stamp.fingerprint = Command::fingerprint_by_name(&command, &called);
    let fingerprint = stamp.fingerprint;
    let found = target(&world.hosts, &called, &stamp, &fingerprint);
    assert_eq!(found, Ok(Target::Host(nas.id)));
    let Ok(Decision::Commit(change)) = decide(&world.hosts, &command(nas.id), stamp.clone()) else {
        panic!("not a change");
    };
    let first = world.apply(&change).unwrap().answer;

    let again = |world: &World| target(&world.hosts, &called, &stamp, &fingerprint);
    assert_eq!(again(&world), Ok(Target::Answered(first.clone())));
    world.add("10.0.0.8 nas.lan");
    assert_eq!(again(&world), Ok(Target::Answered(first.clone())));
    world.run(&delete(nas.id)).unwrap();
    assert_eq!(again(&world), Ok(Target::Answered(first)));

    // The same command with another name, or another command, is another request.
    for other in [
        Command::fingerprint_by_name(&command, &name("tv.lan")),
        Command::fingerprint_by_name(delete, &called),
        command(nas.id).fingerprint(),
    ] {
        let reused = target(&world.hosts, &called, &stamp, &other).unwrap_err();
        assert!(
            reused.to_string().contains("was used for another"),
            "{reused}"
        );
    }
}

#[test]
fn a_name_of_no_host_or_several_hosts_is_an_error() {
    let mut world = World::new();
    let fingerprint = Command::fingerprint_by_name(delete, &name("nas.lan"));
    let lookup = |world: &World, called: &str| {
        let request = RequestId::parse("new").unwrap();
        let by = "editor:alice".parse().unwrap();
        let since = Some(Revision::new(0));
        world
            .hosts
            .target(&name(called), &by, &request, &fingerprint, since)
            .map_err(|error| error.to_string())
    };
    assert_eq!(
        lookup(&world, "nas.lan").unwrap_err(),
        "no host is named nas.lan"
    );
    let nas = world.add("10.0.0.7 nas.lan files.lan");
    assert_eq!(lookup(&world, "files.lan"), Ok(Target::Host(nas.id)));
    let other = world.add("10.0.0.8 backup.lan nas.lan");
    assert_eq!(
        lookup(&world, "nas.lan").unwrap_err(),
        format!(
            "2 hosts are named nas.lan\n  {}  10.0.0.7  nas.lan\n  {}  10.0.0.8  backup.lan",
            nas.id, other.id
        )
    );
    for n in 9..=18 {
        world.add(&format!("10.0.0.{n} nas.lan"));
    }
    let many = lookup(&world, "nas.lan").unwrap_err();
    assert!(many.ends_with("10.0.0.16  nas.lan\n  and 2 more"), "{many}");
}
