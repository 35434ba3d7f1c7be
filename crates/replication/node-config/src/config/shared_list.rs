//! The tables `[shared_list]` and `[[shared_rewrites]]`: a resolver's own list of names shows the hosts, and can change them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use dns::ShortNames;
use serde::{Deserialize, Deserializer, de};

use super::{Check, Config, ConfigError};
use crate::data_dir::SHARED_REWRITES;

/// The list of Pi-hole that a node shares.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SharedList {
    /// The directory with pihole.toml, as the node sees it.
    pub pihole: PathBuf,
}

/// An AdGuard Home whose DNS rewrites a node shares.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SharedRewrites {
    /// The URL of its web UI.
    pub url: String,
    /// The file with `USER:PASSWORD`; `None` if it has no login.
    pub login_file: Option<PathBuf>,
    /// Whether it is the resolver of the table `[resolver]`.
    #[serde(default)]
    pub is_resolver: bool,
    /// How its list completes short names.
    #[serde(
        default,
        rename = "short_name_domains",
        deserialize_with = "short_names"
    )]
    pub short_names: ShortNames,
}

impl SharedRewrites {
    /// The URL as a part of a file name.
    pub fn id(&self) -> String {
        let (_, place) = self.url.split_once("://").unwrap_or_default();
        place
            .trim_end_matches('/')
            .replace(|letter: char| !letter.is_ascii_alphanumeric(), "-")
    }

    /// The file with the list as last read and written, and its edits that wait.
    pub fn state_file(&self, data_dir: &Path) -> PathBuf {
        data_dir.join(SHARED_REWRITES).join(self.id())
    }

    /// The file with the rows that the cluster has replaced. Only the user deletes it.
    pub fn replaced_file(&self, data_dir: &Path) -> PathBuf {
        data_dir.join(format!("replaced-rewrites-{}.txt", self.id()))
    }
}

impl Config {
    /// The table of the node's own resolver, if that gets its names as rewrites.
    pub fn resolver_rewrites(&self) -> Option<&SharedRewrites> {
        self.shared_rewrites.iter().find(|table| table.is_resolver)
    }
}

impl Check<'_> {
    pub(super) fn shared_rewrites(
        &self,
        mut tables: Vec<SharedRewrites>,
    ) -> Result<Vec<SharedRewrites>, ConfigError> {
        let invalid = |message| Err(self.invalid("shared_rewrites", message));
        if tables.len() > REWRITES_MAX {
            return invalid(format!("a node shares at most {REWRITES_MAX} lists"));
        }
        if tables.iter().filter(|table| table.is_resolver).count() > 1 {
            return invalid("only one table can have `is_resolver`".into());
        }

        let mut ids = BTreeSet::new();
        for table in &mut tables {
            // The message must not repeat a password.
            if !is_plain_url(&table.url) {
                return invalid("`url` must have the form http://127.0.0.1:3000; a password belongs in `login_file`".into());
            }
            if !ids.insert(table.id()) {
                return invalid(format!("two tables are for {}: delete one", table.url));
            }
            table.login_file = table.login_file.take().map(|path| self.resolve(path));
        }
        Ok(tables)
    }

    pub(super) fn shared_list(
        &self,
        SharedList { pihole }: SharedList,
        is_witness: bool,
    ) -> Result<SharedList, ConfigError> {
        let message = if is_witness {
            "a witness writes no files for a resolver: delete this table"
        } else if pihole.as_os_str().is_empty() {
            "is empty: name the directory with pihole.toml, or delete the table"
        } else {
            let pihole = self.resolve(pihole);
            return Ok(SharedList { pihole });
        };
        Err(self.invalid("shared_list.pihole", message.into()))
    }
}

fn short_names<'de, D: Deserializer<'de>>(value: D) -> Result<ShortNames, D::Error> {
    ShortNames::of_options(&Vec::<String>::deserialize(value)?)
        .ok_or_else(|| de::Error::custom(NEEDS_DOMAINS))
}

/// The status shows the URL, also inside commands.
fn is_plain_url(url: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~:/[]%".contains(&byte);
    let has_host = matches!(url.split_once("://"), Some(("http" | "https", place)) if !place.is_empty() && !place.starts_with('/'));
    has_host && url.len() <= URL_BYTES_MAX && url.bytes().all(is_plain)
}

pub(super) const NEEDS_DOMAINS: &str =
    "needs domains such as \"lan\", or with their network, as in \"iot.lan,10.0.1.0/24\"";

const REWRITES_MAX: usize = 8;

/// The URL becomes a part of file names.
const URL_BYTES_MAX: usize = 200;

#[cfg(test)]
mod tests {
    use crate::config::tests::{GOOD, parse};

    #[test]
    fn each_adguard_home_has_one_table_and_no_password_in_its_url() {
        let beside = |url: &str| {
            let table = "[[shared_rewrites]]\nurl =";
            parse(&format!(
                "{GOOD}\n{table} 'http://127.0.0.1'\n{table} '{url}'"
            ))
        };
        assert_eq!(
            beside("https://[::1]:8443/dns")
                .unwrap()
                .shared_rewrites
                .len(),
            2
        );
        for url in [
            "http://127.0.0.1/",
            "http://a:secret@127.0.0.2",
            "127.0.0.2",
            "http://",
        ] {
            let error = beside(url).unwrap_err();
            assert!(
                error.contains("shared_rewrites") && !error.contains("secret"),
                "{error}"
            );
        }
    }
}
