//! Reports of edit sessions.

use crate::change::{CommitInfo, commit_records};
use crate::record::ChangedRecords;
use crate::table::{Columns, columns, pairs, record, records};
use crate::{Page, Report};
use hosts::{EditCounts, EditToken, SessionId, SessionState};
use serde::Serialize;
use std::time::Duration;

/// A session, with the field names of the API. Report of `session status`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct SessionView {
    /// The id of the session.
    pub session_id: String,
    /// The identity that started it.
    pub owner: String,
    /// The time of its start, RFC 3339.
    pub began_at: String,
    /// The revision at its start.
    pub revision: u64,
    /// Number of staged changes.
    pub staged: u32,
    /// The time until it ends, if it is not used.
    pub expires_in_seconds: u64,
}

impl From<&SessionState> for SessionView {
    fn from(state: &SessionState) -> Self {
        let SessionState {
            id,
            by,
            began,
            base,
            staged,
            expires_in,
        } = state;
        Self {
            session_id: id.to_string(),
            owner: by.to_string(),
            began_at: began.to_string(),
            revision: base.get(),
            staged: *staged,
            expires_in_seconds: expires_in.as_secs(),
        }
    }
}

impl SessionView {
    const FIELDS: [&'static str; 6] = [
        "session_id",
        "owner",
        "began_at",
        "revision",
        "staged",
        "expires_in_seconds",
    ];

    /// The row of a table: all fields, the last one as a duration such as `14m 59s`.
    fn row(&self) -> Vec<String> {
        let left = humantime::format_duration(Duration::from_secs(self.expires_in_seconds));
        let mut row = record(&Self::FIELDS, self);
        row.pop();
        row.push(left.to_string());
        row
    }
}

impl Report for SessionView {
    fn table(&self, page: Page) -> String {
        let names = ["id", "owner", "since", "revision", "staged", "expires in"];
        pairs(page, names.into_iter().zip(self.row()).collect())
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&Self::FIELDS, [self])
    }
}

/// Report of `session list`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
#[serde(transparent)]
pub struct Sessions(pub Vec<SessionView>);

impl Report for Sessions {
    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no edit session is open\n".to_owned();
        }
        columns(
            page,
            Columns {
                header: &["ID", "OWNER", "SINCE", "REVISION", "STAGED", "EXPIRES IN"],
                flowing: &["OWNER"],
                spare: &["REVISION"],
            },
            self.0.iter().map(SessionView::row),
        )
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&SessionView::FIELDS, &self.0)
    }
}

/// Report of `session start`. Contains the secret token.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct SessionStarted {
    /// The token that commands in the session send.
    pub edit_token: String,
    /// The new session.
    #[serde(flatten)]
    pub session: SessionView,
}

impl SessionStarted {
    /// The report of this answer.
    pub fn new(token: EditToken, state: &SessionState) -> Self {
        Self {
            edit_token: token.to_string(),
            session: state.into(),
        }
    }
}

impl Report for SessionStarted {
    /// A line for `eval` in a shell.
    fn table(&self, _: Page) -> String {
        let Self {
            edit_token,
            session: SessionView { session_id, .. },
        } = self;
        format!(
            "export ROUTER_HOSTS_SESSION={edit_token}\n\
             # edit session {session_id} is open until `router-hosts session finish` or `session cancel`\n"
        )
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = [&["edit_token"][..], &SessionView::FIELDS].concat();
        records(&fields, [self])
    }
}

/// Report of `session finish`.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct SessionFinished {
    /// Number of new hosts.
    pub created: u32,
    /// Number of changed hosts.
    pub updated: u32,
    /// Number of deleted hosts.
    pub deleted: u32,
    /// Hosts that `--rebase` did not change, because others had changed them.
    pub left_out: u32,
    /// The changed DNS records, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub records: Option<ChangedRecords>,
    /// The commit of the change.
    #[serde(flatten)]
    pub done: CommitInfo,
}

impl SessionFinished {
    /// The report of this answer.
    pub fn new(counts: EditCounts, done: CommitInfo) -> Self {
        let EditCounts {
            created,
            updated,
            deleted,
            left_out,
            records,
        } = counts;
        Self {
            created,
            updated,
            deleted,
            left_out,
            records: ChangedRecords::of(records),
            done,
        }
    }
}

impl Report for SessionFinished {
    fn done(&self) -> Option<String> {
        Some(self.done.fact())
    }

    fn table(&self, _: Page) -> String {
        let Self {
            created,
            updated,
            deleted,
            left_out,
            records,
            done,
        } = self;
        let left_out = match left_out {
            0 => String::new(),
            many => format!(", {many} left out because others changed them"),
        };
        match created + updated + deleted {
            0 if records.is_none() => "finished: no changes\n".to_owned(),
            _ => format!(
                "finished: {created} created, {updated} updated, {deleted} deleted{left_out}{}{}",
                ChangedRecords::clause(*records),
                done.tail()
            ),
        }
    }

    fn csv(&self) -> Vec<Vec<String>> {
        commit_records(&["created", "updated", "deleted", "left_out"], self)
    }
}

/// Report of `session cancel` and `session break`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct SessionEnded {
    /// The id of the session.
    pub session_id: String,
    /// Always true.
    pub ended: bool,
}

impl SessionEnded {
    /// The report of this answer.
    pub fn new(id: SessionId) -> Self {
        Self {
            session_id: id.to_string(),
            ended: true,
        }
    }
}

impl Report for SessionEnded {
    fn table(&self, _: Page) -> String {
        let id = &self.session_id;
        format!("edit session {id} is closed; none of its changes were committed\n")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&["session_id", "ended"], [self])
    }
}
