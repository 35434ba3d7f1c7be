//! What an edit of followed names would meet.

use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Query, parsed};
use crate::reply::Reply;
use hosts::{Host, HostId, RecordName, RecordSet};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct EditedRows {
    /// The ids of the hosts and records to change or delete, separated by commas.
    ids: Option<String>,
    /// A name that gets another address or a CNAME.
    name: Option<String>,
}

/// What an edit would meet. It is empty if the edit concerns no followed name.
#[derive(Serialize, ToSchema, Default)]
struct Foreseen {
    /// The edit needs `move=true`: the question for its user.
    #[serde(skip_serializing_if = "Option::is_none")]
    move_question: Option<String>,
    /// A name cannot move: where to edit it, and why.
    #[serde(skip_serializing_if = "Option::is_none")]
    refusal: Option<String>,
}

/// Show whether an edit would move followed names to the cluster
///
/// It reads the copy of this node, and so needs no quorum.
#[utoipa::path(get, path = "/followed", tag = "hosts", params(EditedRows),
    responses((status = 200, description = "What the edit would get with `FOLLOWED_NAME`.", body = Foreseen)))]
pub(crate) async fn foresee_move(
    mut call: Call,
    Query(EditedRows { ids, name }): Query<EditedRows>,
) -> Result<Reply, ApiError> {
    let ids = ids.iter().flat_map(|list| list.split(','));
    let ids: Vec<HostId> = ids.map(|id| parsed("ids", id)).collect::<Result<_, _>>()?;
    let name: Option<RecordName> = name.map(|name| parsed("name", &name)).transpose()?;
    let addresses = name.map(|name| RecordSet { name, kind: None });
    let is_edited = |row: &Host| {
        ids.contains(&row.id)
            || row
                .record_sets()
                .any(|set| Some(&set) == addresses.as_ref())
    };

    let mut foreseen = Foreseen::default();
    if let Some(rejection) = call.client.foresee_move(&is_edited).await? {
        match rejection.question() {
            Some(question) => foreseen.move_question = Some(question.to_owned()),
            None => foreseen.refusal = Some(rejection.to_string()),
        }
    }
    Ok(Reply::json(&foreseen))
}
