//! Reports about accounts, tokens and the root for browsers.

use crate::table::{Table, or, records};
use crate::web::qr_for_terminal;
use crate::{Csv, Page, Report, visible};
use hosts::trust::WebRoot;
use proto::access::{GetWebRootResponse, Login};
use proto::convert::timestamp_from_wire;
use serde::Serialize;

/// An account.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct UserView {
    /// Its name.
    pub name: String,
    /// `admin`, `editor` or `viewer`.
    pub role: String,
    /// For `If-Match`. It changes with the role.
    pub version: String,
    /// `ROLE:NAME`, as the history has it.
    pub identity: String,
    /// Whether a link has set its password.
    pub has_password: bool,
    /// When it was added.
    pub created_at: Option<String>,
    /// The identity that has added it.
    pub created_by: String,
}

/// A token, without its text.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct TokenView {
    /// Its name.
    pub name: String,
    /// `admin`, `editor` or `viewer`.
    pub role: String,
    /// For `If-Match`. It changes with the role.
    pub version: String,
    /// `ROLE:NAME`, as the history has it.
    pub identity: String,
    /// It changes only this name and those below it.
    pub domain: Option<String>,
    /// When it ends.
    pub expires_at: Option<String>,
    /// Whether it has ended.
    pub expired: bool,
    /// When it was created.
    pub created_at: Option<String>,
    /// The identity that has created it.
    pub created_by: String,
}

/// Report of `user list`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct UserList(pub Vec<UserView>);

/// Report of `token list`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct TokenList(pub Vec<TokenView>);

/// Report of `user update`, `user remove` and `token revoke`: the account or token, after the change or before its
/// removal.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct LoginChanged<T> {
    /// The account or token.
    #[serde(flatten)]
    pub login: T,
    /// What has happened, such as `removed editor:family`.
    #[serde(skip)]
    pub done: String,
}

/// Report of `token create`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct TokenCreated {
    /// The secret. The cluster keeps only its hash.
    pub token: String,
    /// The rest.
    #[serde(flatten)]
    pub view: TokenView,
}

/// Report of `user add` and `user reset`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct PasswordLink {
    /// A link that sets the password, once.
    pub url: String,
    /// When the link ends.
    pub expires_at: String,
    /// The account.
    #[serde(flatten)]
    pub user: UserView,
}

/// The root for browsers; the report of `web trust -o`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct WebRootView {
    /// Whether it exists.
    pub created: bool,
    /// Its fingerprint, as browsers show it.
    pub sha256: Option<String>,
    /// The domains for which it counts, besides private addresses.
    pub domains: Vec<String>,
}

impl From<Login> for UserView {
    fn from(login: Login) -> Self {
        let created = timestamp_from_wire("created_at", login.created_at);
        Self {
            identity: format!("{}:{}", login.role, login.name),
            name: login.name,
            version: login.role.clone(),
            role: login.role,
            has_password: login.has_password,
            created_at: created.ok().map(|time| time.to_string()),
            created_by: login.created_by,
        }
    }
}

impl From<Login> for TokenView {
    fn from(login: Login) -> Self {
        let time = |time| Some(timestamp_from_wire("time", time).ok()?.to_string());
        Self {
            identity: format!("{}:{}", login.role, login.name),
            name: login.name,
            version: login.role.clone(),
            role: login.role,
            domain: login.domain,
            expires_at: time(login.expires_at),
            expired: login.expired,
            created_at: time(login.created_at),
            created_by: login.created_by,
        }
    }
}

impl From<&GetWebRootResponse> for WebRootView {
    fn from(GetWebRootResponse { sha256, .. }: &GetWebRootResponse) -> Self {
        let pairs: Vec<_> = sha256.iter().map(|byte| format!("{byte:02X}")).collect();
        Self {
            created: !pairs.is_empty(),
            sha256: (!pairs.is_empty()).then(|| pairs.join(":")),
            domains: WebRoot::DOMAINS.map(str::to_owned).into(),
        }
    }
}

const TOKEN: [&str; 7] = [
    "name",
    "role",
    "domain",
    "expires_at",
    "expired",
    "created_at",
    "created_by",
];

impl Report for UserList {
    const CSV: Csv = Csv::Keys(&["name", "role", "has_password", "created_at", "created_by"]);

    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no accounts: add one with `router-hosts user add`\n".to_owned();
        }
        let password = |user: &UserView| if user.has_password { "set" } else { "none" };
        let table = Table::of(&self.0)
            .flowing("NAME", |user| &user.name)
            .fixed("ROLE", |user| &user.role)
            .fixed("PASSWORD", password)
            .spare("CREATED", |user| or(user.created_at.as_ref(), ""))
            .spare("BY", |user| crate::members::label(&user.created_by));
        table.text(page) + "\n"
    }

    fn quotes_commands(&self) -> bool {
        self.0.is_empty()
    }
}

impl Report for TokenList {
    const CSV: Csv = Csv::Keys(&TOKEN);

    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no tokens: create one with `router-hosts token create`\n".to_owned();
        }
        let table = Table::of(&self.0)
            .flowing("NAME", |token| &token.name)
            .fixed("ROLE", |token| &token.role)
            .fixed("DOMAIN", |token| or(token.domain.as_ref(), ""))
            .fixed("EXPIRES", |token| match &token.expires_at {
                None => "never",
                Some(_) if token.expired => "expired",
                Some(end) => end.as_str(),
            })
            .spare("CREATED", |token| or(token.created_at.as_ref(), ""))
            .spare("BY", |token| crate::members::label(&token.created_by));
        table.text(page) + "\n"
    }

    fn quotes_commands(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T: Serialize> Report for LoginChanged<T> {
    const CSV: Csv = Csv::Keys(&["name", "role"]);

    fn table(&self, _: Page) -> String {
        visible(self.done.clone()) + "\n"
    }

    fn done(&self) -> Option<String> {
        Some(self.done.clone())
    }
}

impl Report for TokenCreated {
    fn table(&self, _: Page) -> String {
        format!("{}\n", self.token)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&[&["token"][..], &TOKEN].concat(), [self])
    }

    fn done(&self) -> Option<String> {
        Some(format!("the token {} is created", self.view.name))
    }
}

impl Report for PasswordLink {
    const CSV: Csv = Csv::Keys(&["url", "expires_at", "name", "role"]);

    fn table(&self, page: Page) -> String {
        format!(
            "Send this link to {} privately. It sets the password once, within 10 minutes:\n  {}\n{}",
            visible(self.user.name.clone()),
            visible(self.url.clone()),
            qr_for_terminal(&self.url, page)
        )
    }

    fn done(&self) -> Option<String> {
        Some(format!("the account {} has no password", self.user.name))
    }
}

impl Report for WebRootView {
    const CSV: Csv = Csv::Keys(&["sha256", "domains"]);

    fn table(&self, _: Page) -> String {
        format!("SHA-256 {}\n", self.sha256.as_deref().unwrap_or_default())
    }
}
