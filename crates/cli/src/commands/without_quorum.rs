//! What commands do without a quorum: `cluster continue`, the same question after a refused change, and local reads.

use super::prompt::{self, Confirmation};
use crate::args::host::Read;
use crate::args::purpose::Purpose;
use client::output::{Output, end_progress};
use client::signals::Interrupt;
use client::{Client, WithoutQuorum};
use proto::convert::Consistency;
use reports::continuation::Continuation;
use reports::escape_controls;
use reports::failure::{Failure, reasons};
use std::io::{self, IsTerminal as _};

/// Runs `cluster continue`.
pub(super) async fn continue_alone(
    yes: bool,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let offer = client.find_survivor().await?;
    if !yes && !offer.was_alone {
        Confirmation::new(false).map_err(|failure| {
            failure.hint(format!("use --yes to continue without {}", offer.absent))
        })?;
        if !confirms(&offer).await? {
            return Err(Failure::of(reasons::DECLINED, "nothing was changed"));
        }
    }
    output.report(&client.continue_alone(&offer.absent, false).await?)
}

/// What the client of a command does without a quorum. The `--yes` of that command is about something else.
pub(super) fn behaviour(purpose: Purpose, output: &Output) -> WithoutQuorum {
    match purpose {
        Purpose::Change if Confirmation::given().has_terminal() => {
            WithoutQuorum::Ask(|offer| Box::pin(confirms(offer)))
        }
        Purpose::Show if io::stdout().is_terminal() => WithoutQuorum::ReadLocally(output.clone()),
        _ => WithoutQuorum::Fail,
    }
}

/// The consistency for all reads of a command.
pub(super) async fn consistency_of(
    read: Read,
    client: &mut Client,
) -> Result<Consistency, Failure> {
    match read.consistency {
        Some(chosen) => Ok(chosen.into()),
        None => client.default_consistency().await,
    }
}

/// Replaces the hint if a read failed because there is no majority.
pub(super) fn suggest_local_read(failure: Failure) -> Failure {
    if failure.reason != reasons::NO_QUORUM_FOR_READ.reason() || failure.data.is_leader_uncalled {
        return failure;
    }
    let hint = match &failure.data.pair {
        Some(pair) => format!(
            "read what {} has with --consistency local; {}",
            pair.present,
            pair.hint()
        ),
        None => reasons::NO_QUORUM_FOR_READ.hint().to_owned(),
    };
    failure.hint(hint)
}

/// Asks whether the node shall continue alone.
async fn confirms(offer: &Continuation) -> Result<bool, Failure> {
    end_progress();
    let question = escape_controls(&offer.question());
    prompt::affirms(&question, &mut Interrupt::watch()).await
}
