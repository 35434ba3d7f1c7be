//! Commands about the trust table, as another node forwards them to the leader.

use crate::support::{Cluster, until};
use hosts::limits::INVITATION_TIME;
use hosts::trust::{
    Applicant, AuthorityCertificate, NewInvitation, Purpose, TrustCommand, TrustOutcome,
    TrustRejection,
};
use hosts::{ActorName, Answer, Command, Outcome, Rejection, Sha256};
use raft_store::record::ForwardOutcome;

/// The leader's answer to a command of `actor`.
async fn send(
    cluster: &Cluster,
    actor: &str,
    request: &str,
    command: &TrustCommand,
) -> ForwardOutcome {
    let command = Command::Trust(command.clone());
    cluster
        .forward(cluster.leader().await, actor, request, &command)
        .await
}

/// Repeats a command until it is answered: after a start, the leader does not know yet what all nodes can read.
async fn run(
    cluster: &Cluster,
    actor: &str,
    request: &str,
    command: &TrustCommand,
) -> TrustOutcome {
    let mut found = None;
    until(async || {
        if let ForwardOutcome::Answered(Answer {
            outcome: Outcome::Trust(outcome),
            ..
        }) = send(cluster, actor, request, command).await
        {
            found = Some(outcome);
        }
        found.is_some()
    })
    .await;
    found.unwrap()
}

fn found() -> TrustCommand {
    TrustCommand::Found {
        authorities: vec![AuthorityCertificate::from_der(b"der").unwrap()],
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_checks_the_role_and_knows_the_names_of_all_members() {
    let cluster = Cluster::with_lasting_leader(2).await;
    let refused = send(&cluster, "editor:bob", "a", &found()).await;
    assert!(
        matches!(
            refused,
            ForwardOutcome::Rejected(Rejection::Trust(TrustRejection::Forbidden { .. }))
        ),
        "{refused:?}"
    );

    run(&cluster, "admin:alice", "b", &found()).await;
    let secret = Sha256::of("secret");
    let invite = TrustCommand::Invite(NewInvitation {
        purpose: Purpose::Voter,
        name: None,
        secret,
        valid_for: INVITATION_TIME,
        replaces: None,
    });
    run(&cluster, "admin:alice", "c", &invite).await;
    let admit = TrustCommand::Admit(Applicant {
        secret,
        key: Sha256::of("key"),
        name: ActorName::parse("n2").unwrap(),
        is_node: true,
    });
    let TrustOutcome::Admitted(invitation) = run(&cluster, "node:1", "d", &admit).await else {
        panic!("not admitted");
    };
    let used = invitation.used.as_ref().unwrap();
    assert_eq!(used.name.as_str(), "n2-2");
    assert_eq!(used.from, Some([192, 0, 2, 9].into()));
    cluster.end().await;
}
