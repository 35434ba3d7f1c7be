//! Runs `export --to yaml`, and says where the file differs from the cluster.

use client::output::Output;
use client::{Client, View};
use declared::{Step, describe};
use hosts::{Host, HostFields, Owner, RecordName};
use reports::failure::Failure;
use std::collections::BTreeSet;
use std::path::Path;

pub(super) async fn run(
    owner: Option<Owner>,
    file: Option<&Path>,
    view: View,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let owner = owner.unwrap_or_else(|| "main".parse().expect("letters are an owner"));
    let (rows, revision) = client.all_rows(view).await?;
    let export = declared::export(&owner, &rows);
    super::write(file, export.text.as_bytes(), Some(revision), output)?;
    if !export.left_out.is_empty() {
        output.note(&format!(
            "left out, because they expire, name a machine of the cluster, have another owner than `{owner}`, or have 32 tags: {}",
            listed(&export.left_out)
        ));
    }
    output.warn(difference(&export.text, &rows));
    Ok(())
}

/// Reads the export back. The file cannot express every state: for example, one list has only one check.
fn difference(text: &str, rows: &[Host]) -> Option<String> {
    let file = match declared::parse(text.as_bytes()) {
        Ok(file) => file,
        Err(errors) => {
            return Some(format!(
                "edit the file before you apply it: {}",
                errors.first()?
            ));
        }
    };
    let names: BTreeSet<_> = match declared::plan(&file, rows) {
        Ok(plan) => {
            let changes = plan.steps.iter().filter(|step| !changes_only_owner(step));
            let reverse_names = plan.reverse_names.differing.iter().map(|name| RecordName {
                hostname: name.answered.clone(),
                wildcard: false,
            });
            changes
                .map(|step| step.row().name())
                .chain(reverse_names)
                .collect()
        }
        Err(conflicts) => conflicts
            .into_iter()
            .map(|conflict| conflict.name)
            .collect(),
    };
    if names.is_empty() {
        return None;
    }
    Some(format!(
        "the file cannot express the present state of {}: review its plan with --dry-run before you apply it",
        listed(&names)
    ))
}

fn changes_only_owner(step: &Step) -> bool {
    let without_owner = |row: &HostFields| {
        let mut fields = describe(row);
        fields.retain(|(key, _)| *key != "owner");
        (row.data.clone(), fields)
    };
    step.before().map(|old| without_owner(&old.fields)) == step.after().map(without_owner)
}

fn listed(names: &BTreeSet<RecordName>) -> String {
    let mut shown: Vec<_> = names
        .iter()
        .take(SHOWN_MAX)
        .map(ToString::to_string)
        .collect();
    if names.len() > SHOWN_MAX {
        shown.push(format!("and {} more", names.len() - SHOWN_MAX));
    }
    shown.join(", ")
}

/// The names in one message.
const SHOWN_MAX: usize = 8;
