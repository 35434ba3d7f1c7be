//! Changes of the leader and the members, each during another fault.
//!
//! A machine whose node has left joins again with an invitation. The checks at the end of the trial wait for its vote.

use std::process::{Child, Command, Stdio};

use test_support::LIMIT;

use super::Target::Members;
use super::{Context, Evidence, Fault, Ongoing, SHORT, network, nothing, process};
use crate::cluster::members::report_of;
use crate::trial::within;

pub(super) const FAULTS: &[Fault] = &[
    Fault {
        name: "members: a follower leaves and joins",
        target: Members,
        lasts: SHORT,
        prepare: nothing,
        begin: |context| {
            let follower = context.follower();
            leave(context, follower)
        },
    },
    Fault {
        name: "members: the leader leaves and joins",
        target: Members,
        lasts: SHORT,
        prepare: nothing,
        begin: |context| leave(context, context.leader),
    },
    Fault {
        name: "members: a lost follower is replaced",
        target: Members,
        lasts: SHORT,
        prepare: nothing,
        begin: replace,
    },
    Fault {
        name: "members: another node leads",
        target: Members,
        lasts: SHORT,
        prepare: nothing,
        begin: transfer,
    },
];

/// Begins a random fault of the network, of the leader or of the node that the change is about.
fn meanwhile(context: &mut Context<'_>, changed: usize) -> Ongoing {
    match context.rng.below(6) {
        0 => network::loss(context, 20),
        1 => network::delay(context),
        2 => network::cut(context, true, true),
        3 => process::kill(context, vec![context.leader]),
        4 => process::pause(context, context.leader),
        _ => process::pause(context, changed),
    }
}

fn leave(context: &mut Context<'_>, number: usize) -> Ongoing {
    let id = context.cluster.id_of(number);
    let fault = meanwhile(context, number);
    let name = id.to_string();
    let mut first = attempt(&mut context.cluster.administer(&["remove", &name, "--yes"]));
    Box::new(move |context| {
        let seen = fault(context);
        first.wait().unwrap();
        let cluster = &mut *context.cluster;
        let changed = cluster.remove(number, id).and_then(|()| {
            cluster.clear(number);
            let token = cluster.invite(None)?;
            cluster.join(number, &token)
        });
        seen.and(done(changed, format!("n{number} has left and joined")))
    })
}

fn replace(context: &mut Context<'_>) -> Ongoing {
    let lost = context.follower();
    let id = context.cluster.id_of(lost);
    context.cluster.node(lost).kill();
    context.cluster.clear(lost);
    let token = match context.cluster.invite(Some(id)) {
        Ok(token) => token,
        Err(error) => return Box::new(move |_| Evidence::Wrong(error)),
    };
    let fault = meanwhile(context, context.leader);
    let mut first = attempt(&mut context.cluster.join_command(lost, &token));
    Box::new(move |context| {
        let seen = fault(context);
        first.wait().unwrap();
        let joined = context.cluster.join(lost, &token);
        let replaced = joined.and_then(|()| context.cluster.forget(id));
        seen.and(done(replaced, format!("n{lost} was replaced")))
    })
}

fn transfer(context: &mut Context<'_>) -> Ongoing {
    let next = context.follower();
    let id = context.cluster.id_of(next).to_string();
    let fault = meanwhile(context, next);
    let mut first = attempt(&mut context.cluster.administer(&["transfer-leader", &id]));
    Box::new(move |context| {
        let seen = fault(context);
        first.wait().unwrap();
        let moved = within(LIMIT, || {
            report_of(&mut context.cluster.administer(&["transfer-leader", &id])).map(drop)
        });
        seen.and(done(moved, format!("n{next} leads")))
    })
}

/// Starts a command during a fault. It is repeated afterwards, so it may fail.
fn attempt(command: &mut Command) -> Child {
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap()
}

fn done(changed: Result<(), String>, what: String) -> Evidence {
    match changed {
        Ok(()) => Evidence::Seen(what),
        Err(error) => Evidence::Wrong(error),
    }
}
