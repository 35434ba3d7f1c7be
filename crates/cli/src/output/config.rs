//! Reports of `config show` and `config check`.

use reports::table::{Table, Tint, or, pairs, records, tinted};
use reports::{Csv, Page, Report};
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

impl Report for Shown {
    fn table(&self, page: Page) -> String {
        let file = self.file.as_deref().unwrap_or("none");
        let settings = Table::of(&self.settings)
            .fixed("KEY", |setting| setting.key)
            .flowing("VALUE", |setting| or(setting.value.as_ref(), ""))
            .fixed("FROM", |setting| &setting.source)
            .text(page);
        format!("{settings}\nfile: {file}\n")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&["key", "value", "source"], &self.settings)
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
    const CSV: Csv = Csv::Keys(&[
        "server",
        "certificate",
        "identity",
        "certificate_expires_at",
    ]);

    fn table(&self, page: Page) -> String {
        let text = |value: &Option<String>| or(value.as_ref(), "none");
        let mut rows = vec![
            ("nodes", self.server.join(" ")),
            ("certificate", text(&self.certificate)),
            ("identity", text(&self.identity)),
            ("valid until", text(&self.certificate_expires_at)),
        ];
        rows.extend(self.node_config.clone().map(|path| ("this node", path)));
        format!(
            "{}{}\n",
            pairs(page, rows),
            tinted(Tint::Good, "valid", page)
        )
    }
}
