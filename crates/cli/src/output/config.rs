//! Reports of `config show` and `config check`.

use super::{Page, Report};
use client::output::table::{Columns, Tint, columns, pairs, record, records, tinted};
use serde::Serialize;

/// Report of `config show`: every setting and its source.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Shown {
    /// The configuration file, if one was read.
    pub(crate) file: Option<String>,
    pub(crate) settings: Vec<Setting>,
}

/// One setting.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Setting {
    pub(crate) key: &'static str,
    pub(crate) value: Option<String>,
    pub(crate) source: String,
}

impl Shown {
    /// Adds a setting.
    pub(crate) fn add(&mut self, key: &'static str, value: Option<String>, source: impl ToString) {
        self.settings.push(Setting {
            key,
            value,
            source: source.to_string(),
        });
    }
}

/// The fields of a [`Setting`].
const SETTING: [&str; 3] = ["key", "value", "source"];

impl Report for Shown {
    fn table(&self, page: Page) -> String {
        let file = self.file.as_deref().unwrap_or("none");
        let layout = Columns {
            header: &["KEY", "VALUE", "FROM"],
            flowing: &["VALUE"],
            spare: &[],
        };
        let rows = self.settings.iter().map(|one| record(&SETTING, one));
        let settings = columns(page, layout, rows);
        format!("{settings}\nfile: {file}\n")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&SETTING, &self.settings)
    }
}

/// Report of `config check`, if it has found no error.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Checked {
    pub(crate) server: Vec<String>,
    pub(crate) certificate: Option<String>,
    pub(crate) identity: Option<String>,
    pub(crate) certificate_expires_at: Option<String>,
    /// The configuration of the node on this machine, if that was checked, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) node_config: Option<String>,
}

impl Report for Checked {
    fn table(&self, page: Page) -> String {
        let Self {
            server,
            certificate,
            identity,
            certificate_expires_at,
            node_config,
        } = self.clone();
        let text = |value: Option<String>| value.unwrap_or_else(|| "none".to_owned());
        let mut rows = vec![
            ("nodes", server.join(" ")),
            ("certificate", text(certificate)),
            ("identity", text(identity)),
            ("valid until", text(certificate_expires_at)),
        ];
        rows.extend(node_config.map(|path| ("this node", path)));
        format!(
            "{}{}\n",
            pairs(page, rows),
            tinted(Tint::Good, "valid", page)
        )
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = [
            "server",
            "certificate",
            "identity",
            "certificate_expires_at",
        ];
        records(&fields, [self])
    }
}

/// Report of `alarm test`: the hooks that have succeeded.
#[cfg(feature = "node")]
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct AlarmTested {
    pub(crate) hooks: Vec<String>,
}

#[cfg(feature = "node")]
impl Report for AlarmTested {
    fn table(&self, _: Page) -> String {
        let hooks = self.hooks.join(", ");
        format!("ran {hooks} for the beginning and the end of the alarm TEST\n")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&["hooks"], [self])
    }
}
