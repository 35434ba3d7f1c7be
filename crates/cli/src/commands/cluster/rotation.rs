//! Runs `cluster rotate-ca` and `cluster remove --stolen`.

use super::remove_node;
use crate::commands::prompt::confirm_loss;
use crate::output::Rotated;
use client::output::Output;
use client::{Client, Lockouts, Rotation};
use hosts::Actor;
use hosts::trust::RouterKind;
use reports::escape_controls;
use reports::failure::{Exit, Failure};
use reports::member_changes::NodeRemoved;
use reports::status::Status;

pub(super) async fn rotate(yes: bool, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let before = client.check_rotation().await?;
    let lockouts = client.lockouts().await?;
    confirm(&before, lockouts, None, yes, output).await?;
    let after = client.rotate_authority(before.generation).await?;
    report(None, &before, &after, lockouts, output)?;
    note_unreplaced_keys(&client.status_without_hashes().await, &after, output);
    Ok(())
}

/// The removal comes first: the node must not get the new key, and may be of a version that would prevent the change.
pub(super) async fn remove_stolen(
    node: &str,
    yes: bool,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let removed = client
        .find_node(node)
        .await
        .map_err(|failure| match failure.exit {
            Exit::NotFound => {
                failure.hint("if the node is removed already, run `router-hosts cluster rotate-ca`")
            }
            _ => failure,
        })?;
    let before = client.check_rotation().await?;
    let lockouts = client.lockouts().await?;
    confirm(&before, lockouts, Some(&removed.name), yes, output).await?;
    let voters = remove_node(client, &removed, yes).await?;
    let rotated = async {
        // Again: the node may have got the key of an authority that is newer than the first answer.
        let before = client.check_rotation().await?;
        let lockouts = client.lockouts().await?;
        let after = client.rotate_authority(before.generation).await?;
        Ok((before, after, lockouts))
    };
    let (before, after, lockouts) = rotated.await.map_err(|failure: Failure| {
        failure.hint(format!(
            "{} is removed, but its key can still give access: run `router-hosts cluster rotate-ca` until it succeeds",
            removed.name
        ))
    })?;
    report(
        Some(NodeRemoved {
            removed,
            voters,
            warnings: Vec::new(),
        }),
        &before,
        &after,
        lockouts,
        output,
    )?;
    let status = client.status_without_hashes().await;
    note_unreplaced_keys(&status, &after, output);
    let destinations = status.map(|status| status.destinations);
    let names: Vec<_> = destinations.iter().flatten().map(|it| &*it.name).collect();
    if !names.is_empty() || destinations.is_err() {
        let names = if names.is_empty() {
            "see `router-hosts alarm list`".to_owned()
        } else {
            names.join(", ")
        };
        output.note(&escape_controls(&format!(
            "The stolen node has the URLs of these destinations, so give them new ones: {names}"
        )));
    }
    Ok(())
}

/// Names the routers that keep their key, because a member has version 0.10.0.
fn note_unreplaced_keys(status: &Result<Status, Failure>, after: &Rotation, output: &Output) {
    let routers = status
        .iter()
        .flat_map(|status| status.answer.routers_and_access_points());
    let copies = routers
        .filter(|router| RouterKind::parse(&router.kind).is_some_and(RouterKind::has_receiver));
    for name in copies.map(|router| &router.name) {
        if !after.renewed_routers.contains(name) && !after.pending_routers.contains(name) {
            output.warn([format!(
                "the router {name} keeps its SSH key, because a node is too old to replace it: upgrade all nodes, and run \
                 `router-hosts cluster rotate-ca`"
            )]);
        }
    }
}

/// Asks if the rotation has consequences that the user must know of.
async fn confirm(
    before: &Rotation,
    lockouts: Lockouts,
    stolen: Option<&str>,
    yes: bool,
    output: &Output,
) -> Result<(), Failure> {
    let consequences = consequences(before, stolen);
    let warnings = lockout_warnings(before, lockouts);
    let may_stop_programs = lockouts.go_programs && !possible_programs(before).is_empty();
    let needs_consent = !consequences.is_empty() || may_stop_programs;
    if yes || !needs_consent {
        output.warn(&warnings);
        return Ok(());
    }

    let text = [consequences, warnings].concat().join("\n");
    let question = match stolen.map(escape_controls) {
        Some(name) => format!("Remove {name}, and replace the certificate authority?"),
        None => "Replace the certificate authority?".to_owned(),
    };
    confirm_loss(&text, &question).await
}

fn consequences(before: &Rotation, stolen: Option<&str>) -> Vec<String> {
    let silent = before
        .pending
        .iter()
        .filter(|name| Some(name.as_str()) != stolen);
    let silent = silent.map(|name| {
        format!(
            "{name} does not answer. If {name} was stolen, use `router-hosts cluster remove {name} --stolen`; otherwise it \
             gets the new key when it returns."
        )
    });
    let mut lines: Vec<_> = silent.collect();
    if !before.dns_keys.is_empty() {
        let keys = before.dns_keys.join(", ");
        lines.push(format!(
            "These DNS keys get new secrets, and their users fail until they have them: {keys}."
        ));
    }
    if before.has_web_root {
        lines.push("Every browser needs a new root for the web UI.".to_owned());
    }
    lines.iter().map(|line| escape_controls(line)).collect()
}

fn lockout_warnings(before: &Rotation, lockouts: Lockouts) -> Vec<String> {
    let mut warnings = Vec::new();
    if lockouts.go_programs {
        let mut warning = "Programs in Go, such as the earlier server's CLI, operator and sinks, lose their access until \
            they have the new ca.pem, because the old CA is from version 0.7 or earlier."
            .to_owned();
        let programs = possible_programs(before);
        if !programs.is_empty() {
            warning += &format!(
                " Check these clients: {}.",
                escape_controls(&programs.join(", "))
            );
        }
        warnings.push(warning);
    }
    if lockouts.oldest_authority {
        warnings.push(
            "A client whose files have missed the three rotations before this one loses its access, and needs a new invitation."
                .to_owned(),
        );
    }
    warnings
}

/// The clients and tokens that another program than this CLI may use: all but root on the nodes.
fn possible_programs(before: &Rotation) -> Vec<&str> {
    let is_root = |identity: &str| {
        identity
            .parse()
            .is_ok_and(|actor: Actor| actor.root_of().is_some())
    };
    let all = before
        .clients
        .iter()
        .chain(&before.tokens)
        .map(String::as_str);
    all.filter(|identity| !is_root(identity)).collect()
}

fn report(
    removal: Option<NodeRemoved>,
    before: &Rotation,
    after: &Rotation,
    lockouts: Lockouts,
    output: &Output,
) -> Result<(), Failure> {
    let steps = next_steps(after, before.has_web_root, removal.is_some());
    output.report(&Rotated {
        removal,
        generation: after.generation,
        fingerprint: after.fingerprint.clone(),
        renewed: after.renewed.clone(),
        pending: after.pending.clone(),
        clients: after.clients.clone(),
        renewed_routers: after.renewed_routers.clone(),
        pending_routers: after.pending_routers.clone(),
        go_needs_new_ca: lockouts.go_programs,
        forgets_oldest_ca: lockouts.oldest_authority,
    })?;
    if lockouts.go_programs {
        output.note(
            "Give each program in Go the new ca.pem now, and restart it: see docs/reference/grpc-api.md, CA rotation.",
        );
    }
    for step in steps {
        output.note(&escape_controls(&step));
    }
    Ok(())
}

fn next_steps(after: &Rotation, had_web_root: bool, was_stolen: bool) -> Vec<String> {
    let mut steps = Vec::new();
    let mut list = |names: &[String], text: &str| {
        if !names.is_empty() {
            steps.push(format!("{text}: {}", names.join(", ")));
        }
    };
    list(&after.accounts, "These accounts keep their access");
    list(&after.tokens, "These tokens keep their access");
    list(
        &after.dns_keys,
        "Give the users of these DNS keys the new secrets, from `router-hosts dns key show NAME`",
    );
    if after.keeps_other_authority {
        steps.push(
            "The external CA is not replaced, and its certificates still give access. If \
             its key is stolen, too, see docs/reference/external-ca.md."
                .to_owned(),
        );
    }
    if was_stolen {
        steps.push(
            "Check `router-hosts log` and these lists for what the thief has added.".to_owned(),
        );
        if !after.accounts.is_empty() {
            steps.push("Set new passwords: the stolen node has their hashes.".to_owned());
        }
    }
    if had_web_root {
        steps.push(
            "Remove the old root from every browser, because it still trusts the old key. Then run `router-hosts web trust`."
                .to_owned(),
        );
    }
    steps.push(
        "Save the new recovery key (`router-hosts backup key`), and make a new backup.".to_owned(),
    );
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silent_nodes_dns_keys_and_a_root_are_reasons_to_ask_but_not_the_stolen_node() {
        let mut before = Rotation {
            pending: vec!["nas".to_owned()],
            ..Rotation::default()
        };
        assert_eq!(consequences(&before, Some("nas")), [""; 0]);
        before.dns_keys.push("k8s.lan".to_owned());
        before.has_web_root = true;
        let lines = consequences(&before, None);
        assert_eq!(lines.len(), 3);
        for (line, words) in lines
            .iter()
            .zip(["remove nas --stolen", "k8s.lan", "browser"])
        {
            assert!(line.contains(words), "{line}");
        }
    }

    #[test]
    fn a_ca_that_locks_out_go_is_announced_with_the_clients_that_may_be_programs() {
        let before = Rotation {
            clients: vec!["admin:root@attic.1".into(), "editor:operator".into()],
            tokens: vec!["viewer:script".into()],
            ..Rotation::default()
        };
        let mut lockouts = Lockouts::default();
        assert_eq!(lockout_warnings(&before, lockouts), [""; 0]);
        lockouts.go_programs = true;
        let text = lockout_warnings(&before, lockouts).concat();
        assert!(
            text.ends_with("clients: editor:operator, viewer:script."),
            "{text}"
        );
    }

    #[test]
    fn new_passwords_are_advised_only_after_a_theft() {
        let after = Rotation {
            accounts: vec!["admin:ada".to_owned()],
            ..Rotation::default()
        };
        for was_stolen in [false, true] {
            let text = next_steps(&after, false, was_stolen).join("\n");
            assert_eq!(text.contains("new passwords"), was_stolen, "{text}");
            assert!(
                text.contains("admin:ada") && !text.contains("browser"),
                "{text}"
            );
        }
    }
}
