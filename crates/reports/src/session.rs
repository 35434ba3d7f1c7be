//! Reports of edit sessions.

use crate::change::CommitInfo;
use crate::record::ChangedRecords;
use crate::table::{Table, pairs, records};
use crate::{Csv, Page, Report};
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
        Self {
            session_id: state.id.to_string(),
            owner: state.by.to_string(),
            began_at: state.began.to_string(),
            revision: state.base.get(),
            staged: state.staged,
            expires_in_seconds: state.expires_in.as_secs(),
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

    /// The time until its end, such as `14m 59s`.
    fn expires_in(&self) -> String {
        humantime::format_duration(Duration::from_secs(self.expires_in_seconds)).to_string()
    }
}

impl Report for SessionView {
    const CSV: Csv = Csv::Keys(&Self::FIELDS);

    fn table(&self, page: Page) -> String {
        let rows = vec![
            ("id", self.session_id.clone()),
            ("owner", crate::members::label(&self.owner)),
            ("since", self.began_at.clone()),
            ("revision", self.revision.to_string()),
            ("staged", self.staged.to_string()),
            ("expires in", self.expires_in()),
        ];
        pairs(page, rows)
    }
}

/// Report of `session list`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
#[serde(transparent)]
pub struct Sessions(pub Vec<SessionView>);

impl Report for Sessions {
    const CSV: Csv = Csv::Keys(&SessionView::FIELDS);

    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no edit session is open\n".to_owned();
        }
        Table::of(&self.0)
            .fixed("ID", |session| &session.session_id)
            .flowing("OWNER", |session| crate::members::label(&session.owner))
            .fixed("SINCE", |session| &session.began_at)
            .spare("REVISION", |session| session.revision)
            .fixed("STAGED", |session| session.staged)
            .fixed("EXPIRES IN", SessionView::expires_in)
            .text(page)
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
        let (edit_token, session_id) = (&self.edit_token, &self.session.session_id);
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
        Self {
            created: counts.created,
            updated: counts.updated,
            deleted: counts.deleted,
            left_out: counts.left_out,
            records: ChangedRecords::of(counts.records),
            done,
        }
    }
}

impl Report for SessionFinished {
    const CSV: Csv = Csv::Change(&["created", "updated", "deleted", "left_out"]);

    fn table(&self, page: Page) -> String {
        let (created, updated, deleted) = (self.created, self.updated, self.deleted);
        let left_out = match self.left_out {
            0 => String::new(),
            many => format!(", {many} left out because others changed them"),
        };
        match created + updated + deleted {
            0 if self.records.is_none() => "finished: no changes\n".to_owned(),
            _ => format!(
                "finished: {created} created, {updated} updated, {deleted} deleted{left_out}{}{}",
                ChangedRecords::clause(self.records),
                self.done.tail(page)
            ),
        }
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
    const CSV: Csv = Csv::Keys(&["session_id", "ended"]);

    fn table(&self, _: Page) -> String {
        let id = &self.session_id;
        format!("edit session {id} is closed; none of its changes were committed\n")
    }
}
