//! Tells which names of the cluster a resolver loses by `dns connect --undo`.
//!
//! That command is no way out: the node keeps the names, so entries in the resolver would contradict its later changes.

use super::keep::export_source;
use super::local::LocalResolver;
use crate::User;
use crate::system::node_client::client_of_node;
use client::View;
use client::client_files::ClientFiles;
use client::export::Names;
use dns_compare::{Questions, SavedAnswers, Server};
use node_config::image::system_directory;
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;
use std::time::Duration;

/// The answers of a connected resolver for the names of the cluster, or why they are unknown.
pub(super) struct EarlierAnswers(Result<(Server, SavedAnswers), Failure>);

impl EarlierAnswers {
    pub(super) async fn ask(user: &impl User) -> Self {
        Self(Box::pin(ask(user)).await)
    }

    /// A note with the names that have lost their answers; `None` if none has.
    pub(super) async fn note(self, user: &impl User) -> Option<String> {
        let (server, answers) = match self.0 {
            Ok(earlier) => earlier,
            Err(Failure { message, .. }) => {
                return Some(format!(
                    "It is unknown whether the resolver has lost names of the cluster ({message}). {ADVICE}"
                ));
            }
        };
        let progress = user.progress("comparing the answers");
        let mut differences = answers.compare(server, &progress).await.differences;
        differences.retain(|difference| difference.before.has_records());
        let lost = BTreeSet::from_iter(differences.into_iter().map(|difference| difference.name));
        if lost.is_empty() {
            return None;
        }

        let mut shown = Vec::from_iter(lost.iter().take(SHOWN_MAX).cloned());
        if lost.len() > SHOWN_MAX {
            shown.push(format!("{} more", lost.len() - SHOWN_MAX));
        }
        Some(format!(
            "The resolver has lost the cluster's answers for {}. {ADVICE}",
            findings::listed(&shown)
        ))
    }
}

async fn ask(user: &impl User) -> Result<(Server, SavedAnswers), Failure> {
    let server = LocalResolver::find()?.as_server();
    let mut client = client_of_node(&ClientFiles::new(system_directory()), Some(READ_TIME)).await?;
    let names = Names::read(View::default(), &mut client).await?;
    let export = names.render(resolver_export::Resolver::Dnsmasq)?.text;

    let questions = Questions::of(&[export_source(&export)]);
    let progress = user.progress("saving the answers");
    let answers = SavedAnswers::ask(server, questions, &progress).await;
    let answers = answers.map_err(|cause| Failure::of(reasons::RESOLVER_SILENT, cause))?;
    Ok((server, answers))
}

const ADVICE: &str = "The cluster still has all names. `router-hosts dns connect --apply` brings them back, and \
    `router-hosts cluster leave` then leaves them in the resolver's own settings.";

/// The command must also work without the node, and without a quorum.
const READ_TIME: Duration = Duration::from_secs(3);

const SHOWN_MAX: usize = 8;
