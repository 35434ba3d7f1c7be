//! Whatever a hook does, the node continues and reports it.

use std::fs;

use crate::lab::{Lab, TIMEOUT, pass};
use publish::hooks::{Facts, HookResult, RealShell, Shell as _};
use tokio::time::timeout;

#[tokio::test]
async fn a_hook_gets_its_environment_and_no_input() {
    let mut lab = Lab::of(
        "cat > $D/input; env | grep ^ROUTER_HOSTS_ > $D/facts",
        TIMEOUT,
    );
    let run = lab.run().await;
    assert_eq!(run.result, HookResult::Succeeded);
    let facts = fs::read_to_string(lab.path("facts")).unwrap();
    let mut facts: Vec<_> = facts.lines().collect();
    // A hook inherits the settings of a campaign.
    facts.retain(|fact| std::env::vars().all(|(name, value)| *fact != format!("{name}={value}")));
    facts.sort_unstable();
    let file = format!("ROUTER_HOSTS_FILE={}", lab.path("hosts").display());
    assert_eq!(
        facts,
        [
            "ROUTER_HOSTS_ENTRY_COUNT=",
            "ROUTER_HOSTS_ERROR=",
            "ROUTER_HOSTS_EVENT=success",
            &file,
            "ROUTER_HOSTS_NODE=attic",
            "ROUTER_HOSTS_REVISION=1",
        ]
    );
    assert_eq!(fs::read(lab.path("input")).unwrap(), b"");
}

#[tokio::test]
async fn the_result_of_a_hook_is_reported() {
    for (command, result, text) in [
        ("true", HookResult::Succeeded, "succeeded"),
        ("exit 3", HookResult::Exited(3), "exit status 3"),
        (
            "kill -TERM $$",
            HookResult::Killed(15),
            "killed by signal 15",
        ),
        (
            "/nowhere/reload",
            HookResult::Exited(127),
            "exit status 127: a command was not found",
        ),
        (
            "$ROUTER_HOSTS_FILE/..",
            HookResult::Exited(127),
            "exit status 127: a command was not found",
        ),
        (
            "/dev/null",
            HookResult::Exited(126),
            "exit status 126: a command could not be executed",
        ),
        ("if", HookResult::Exited(2), "exit status 2"),
    ] {
        let run = Lab::of(command, TIMEOUT).run().await;
        assert_eq!(
            (&run.result, run.to_string().as_str()),
            (&result, text),
            "{command}"
        );
    }
}

#[tokio::test]
async fn a_hook_that_hangs_is_killed_with_its_process_group() {
    let command = "trap '' TERM\nsleep 1000 & echo $! > $D/child\necho $$ > $D/shell\nwait";
    let mut lab = Lab::of(command, TIMEOUT);
    lab.write();
    let processes = [lab.process("child").await, lab.process("shell").await];
    pass(TIMEOUT).await;
    let run = lab.until_run(1).await;
    assert_eq!(run.result, HookResult::TimedOut(TIMEOUT));
    for process in processes {
        process.until_dead().await;
    }
}

#[tokio::test]
async fn a_node_that_stops_kills_a_hook_with_its_process_group() {
    let command = "sleep 1000 & echo $! > $D/child\nwait";
    let mut lab = Lab::of(command, TIMEOUT);
    lab.write();
    let child = lab.process("child").await;
    assert!(child.is_alive());
    lab.stop().await;
    child.until_dead().await;
    assert_eq!(lab.until_run(1).await.result, HookResult::Stopped);
}

#[tokio::test]
async fn a_flood_of_output_is_read_to_its_end() {
    // More than any pipe holds, and more than is read at full speed.
    let mut lab = Lab::of(
        "head -c 3000000 /dev/zero; head -c 300000 /dev/zero >&2",
        TIMEOUT,
    );
    assert_eq!(lab.run().await.result, HookResult::Succeeded);
}

#[tokio::test]
async fn an_endless_flood_of_output_ends_at_the_timeout() {
    // The file follows more output than is read at full speed.
    let command = "yes & head -c 2000000 /dev/zero; echo $$ > $D/shell; wait";
    let mut lab = Lab::of(command, TIMEOUT);
    lab.write();
    let shell = lab.process("shell").await;
    pass(TIMEOUT).await;
    let run = lab.until_run(1).await;
    assert_eq!(run.result, HookResult::TimedOut(TIMEOUT));
    shell.until_dead().await;
}

#[tokio::test]
async fn processes_that_a_hook_leaves_in_its_group_are_killed() {
    let mut lab = Lab::of("sleep 1000 & echo $! > $D/child", TIMEOUT);
    let run = lab.run().await;
    assert_eq!(
        (run.result, run.left_behind),
        (HookResult::Succeeded, false)
    );
    lab.process("child").await.until_dead().await;
}

#[tokio::test]
async fn a_daemon_is_neither_waited_for_nor_killed() {
    let command = "setsid sh -c 'echo $$ > $D/daemon; exec sleep 1000' &\n\
                   until [ -s $D/daemon ]; do sleep 0.01; done";
    let mut lab = Lab::of(&format!("export D\n{command}"), TIMEOUT);
    let run = lab.run().await;
    assert_eq!(run.result, HookResult::Succeeded);
    assert_eq!(
        run.to_string(),
        "succeeded, and left a process running outside its group"
    );
    let daemon = lab.process("daemon").await;
    assert!(daemon.is_alive());
    daemon.kill();
}

#[tokio::test]
async fn after_a_failed_hook_the_next_write_starts_it_again() {
    let command = "echo run >> $D/runs\n[ $(wc -l < $D/runs) -gt 1 ] || kill -KILL $$";
    let mut lab = Lab::of(command, TIMEOUT);
    assert_eq!(lab.run().await.result, HookResult::Killed(9));
    lab.write();
    assert_eq!(lab.until_run(2).await.result, HookResult::Succeeded);
    let runs = fs::read_to_string(lab.path("runs")).unwrap();
    assert_eq!(runs.lines().count(), 2);
}

#[tokio::test]
async fn the_last_line_of_the_output_is_kept() {
    for (command, line) in [
        ("exit 1", "".to_owned()),
        (
            "echo reloading; printf 'no\\tsuch\\033 process\\r\\n \\n' >&2; exit 1",
            "no such  process".to_owned(),
        ),
        (
            "head -c 9000 /dev/zero | tr '\\0' x; exit 1",
            "x".repeat(160),
        ),
    ] {
        let run = Lab::of(command, TIMEOUT).run().await;
        assert_eq!(run.last_line, line, "{command}");
    }
}

#[tokio::test]
async fn the_end_of_the_output_is_kept_on_one_line() {
    for (command, output) in [
        ("", "".to_owned()),
        (
            "echo out; echo err >&2; printf 'a\\tb\\033[0m'",
            "out err a b [0m".to_owned(),
        ),
        (
            "head -c 100000 /dev/zero | tr '\\0' x; echo the end",
            format!("[100008 bytes, the last:] {}the end", "x".repeat(4096 - 8)),
        ),
    ] {
        let facts: Facts = std::array::from_fn(|_| ("FACT", String::new()));
        let mut running = RealShell.start(command, &facts).unwrap();
        let ended = timeout(TIMEOUT, running.ended()).await.unwrap().unwrap();
        assert_eq!(ended.output, output, "{command}");
    }
}

#[tokio::test]
async fn a_resolver_that_restarts_is_no_failure() {
    for program in ["pihole-FTL", "dnsmasq"] {
        let hook =
            format!("[ -e $D/back ] || {{ touch $D/back; echo '{program} is stopped'; exit 1; }}");
        let mut lab = Lab::of(&hook, TIMEOUT);
        assert_eq!(lab.run().await.result, HookResult::Succeeded, "{program}");
    }
}
