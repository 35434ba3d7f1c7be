//! Tests of callers that give up, and of the memory budgets.

use super::*;
use hosts::{Address, ConflictMode, HostFields, HostId, Hostname, Outcome};

const TIME: Duration = Duration::from_secs(4);

fn command() -> Command {
    let address = Address::parse("10.0.0.7").unwrap();
    Command::AddHost(HostFields::new(
        address,
        Hostname::parse("nas.lan").unwrap(),
    ))
}

fn import(rows: usize) -> Command {
    let Command::AddHost(host) = command() else {
        panic!("an add");
    };
    Command::import(vec![host; rows], ConflictMode::Skip)
}

fn submission(command: Command) -> Submission {
    Submission {
        order: WriteOperation::Command(Arc::new(command)),
        by: "editor:some-editor".parse().unwrap(),
        from: None,
        request: RequestId::parse("one").unwrap(),
        since: None,
        fingerprint: None,
        deadline: Instant::now() + TIME,
    }
}

fn outcome() -> CommitOutcome {
    CommitOutcome::Committed(Answer {
        revision: Revision::new(41),
        outcome: Outcome::Deleted(HostId::from_u128(1)),
    })
}

#[tokio::test(start_paused = true)]
async fn a_command_that_the_leader_does_not_reach_is_busy_and_never_appended() {
    let (proposer, mut arrivals) = Proposer::new();
    let begun = Instant::now();
    let refused = proposer.propose(submission(command())).await;
    assert!(matches!(refused, Err(ProposeError::Busy)), "{refused:?}");
    assert!(begun.elapsed() < TIME, "the answer must arrive in time");
    let late = arrivals.recv().await.unwrap();
    assert!(!late.stage.take_effect(), "the leader must skip it");
}

#[tokio::test(start_paused = true)]
async fn a_full_queue_is_busy() {
    let (proposer, arrivals) = Proposer::new();
    let waiting = (0..QUEUE_MAX).map(|_| proposer.propose(submission(command())));
    let mut waiting = Box::pin(futures::future::join_all(waiting));
    while arrivals.len() < QUEUE_MAX {
        assert!(futures::poll!(&mut waiting).is_pending());
        tokio::task::yield_now().await;
    }
    let refused = proposer.propose(submission(command())).await;
    assert!(matches!(refused, Err(ProposeError::Busy)), "{refused:?}");
}

#[tokio::test(start_paused = true)]
async fn an_answer_that_no_majority_confirms_in_time_is_no_leader() {
    let (proposer, mut arrivals) = Proposer::new();
    let leader = async {
        let pending = arrivals.recv().await.unwrap();
        pending.stage.confirming();
        pending
    };
    let (refused, pending) = tokio::join!(proposer.propose(submission(command())), leader);
    assert!(
        matches!(refused, Err(ProposeError::NotLeader)),
        "{refused:?}"
    );
    assert!(!pending.stage.take_effect(), "the leader must skip it");
}

#[tokio::test(start_paused = true)]
async fn a_proposed_change_is_awaited_to_the_deadline_and_then_unknown() {
    let (proposer, mut arrivals) = Proposer::new();
    let begun = Instant::now();
    let leader = async {
        let pending = arrivals.recv().await.unwrap();
        assert!(pending.stage.take_effect());
        // Rejected at apply and decided again: the first proposal may still be in Raft.
        pending.stage.confirming();
        pending
    };
    let (unknown, pending) = tokio::join!(proposer.propose(submission(command())), leader);
    assert!(matches!(unknown, Err(ProposeError::Unknown)), "{unknown:?}");
    assert_eq!(begun.elapsed(), TIME);
    drop(pending);

    let leader = async {
        let pending = arrivals.recv().await.unwrap();
        assert!(pending.stage.take_effect());
        tokio::time::sleep_until(pending.submission.deadline - Duration::from_millis(1)).await;
        pending.reply(Ok(outcome()));
    };
    let (late, ()) = tokio::join!(proposer.propose(submission(command())), leader);
    assert_eq!(late.unwrap(), outcome());
}

#[tokio::test(start_paused = true)]
async fn when_the_leader_task_ends_only_proposed_changes_are_unknown() {
    for in_raft in [false, true] {
        let (proposer, mut arrivals) = Proposer::new();
        let leader = async move {
            let pending = arrivals.recv().await.unwrap();
            assert!(!in_raft || pending.stage.take_effect());
        };
        let (ended, ()) = tokio::join!(proposer.propose(submission(command())), leader);
        assert!(
            match in_raft {
                true => matches!(ended, Err(ProposeError::Unknown)),
                false => matches!(ended, Err(ProposeError::Stopped)),
            },
            "{ended:?}"
        );
        let after = proposer.propose(submission(command())).await;
        assert!(matches!(after, Err(ProposeError::Stopped)), "{after:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn commands_wait_for_memory_and_release_it() {
    let (proposer, mut arrivals) = Proposer::new();
    let rest = SMALL_BUDGET_KIB - 1;
    let taken = Arc::clone(&proposer.budget.small)
        .acquire_many_owned(rest)
        .await
        .unwrap();
    let mut first = Box::pin(proposer.propose(submission(command())));
    assert!(futures::poll!(&mut first).is_pending());
    let mut second = Box::pin(proposer.propose(submission(command())));
    assert!(futures::poll!(&mut second).is_pending());
    assert_eq!(arrivals.len(), 1, "there is memory for one");
    arrivals.recv().await.unwrap().reply(Ok(outcome()));
    assert!(futures::poll!(&mut second).is_pending());
    assert_eq!(arrivals.len(), 1, "the second has its memory");
    drop(taken);
    first.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_small_write_does_not_wait_for_the_memory_of_imports() {
    let (proposer, mut arrivals) = Proposer::new();
    let mut imports: Vec<_> = (0..2)
        .map(|_| Box::pin(proposer.propose(submission(import(400_000)))))
        .collect();
    for import in &mut imports {
        assert!(futures::poll!(import).is_pending());
    }
    assert_eq!(
        arrivals.len(),
        1,
        "there is no memory for the second import yet"
    );
    let first = arrivals.recv().await.unwrap();
    let mut small = Box::pin(proposer.propose(submission(command())));
    assert!(futures::poll!(&mut small).is_pending());
    assert_eq!(arrivals.len(), 1, "the small write waits for an import");
    arrivals.recv().await.unwrap().reply(Ok(outcome()));
    small.await.unwrap();
    first.reply(Ok(outcome()));
}

#[test]
fn the_size_of_a_command_is_that_of_its_text_and_the_largest_takes_the_whole_budget() {
    let kib = |command| kib(&WriteOperation::Command(Arc::new(command)));
    assert_eq!(kib(command()), 1);
    let each = size_of::<HostFields>() + "nas.lan".len();
    assert_eq!(kib(import(10_000)) as usize, 10_000 * each / 1024 + 1);
    assert_eq!(kib(import(1_000_000)), LARGE_BUDGET_KIB);
}
