//! Chooses the columns of a table: by the user's option, else by a known title, else by their values.

use std::collections::BTreeSet;

use hosts::sort;
use hosts_formats::cells::{Meaning, excerpt, is_address};

use super::values::{full_name, has_word, is_name, is_no_name, is_remark, mac, title_key};
use super::{SheetField, SheetOptions, Table, TakenColumn};
use crate::ContentError;

/// The columns that are read, counted from 0.
pub(super) struct Layout {
    pub(super) name: usize,
    /// Its cell replaces a name without a domain.
    pub(super) full_name: Option<usize>,
    /// Its cell replaces a missing name, as that of `Name` beside `Hostname`.
    pub(super) spare_name: Option<usize>,
    /// The lines in which a word such as `unknown` is the name of an existing host.
    pub(super) literal_lines: BTreeSet<u32>,
    pub(super) ip: usize,
    /// The titles with which the parser reads these columns.
    pub(super) titles: Vec<String>,
    /// What the parser makes of `titles`.
    meanings: Vec<Meaning>,
}

impl Layout {
    /// # Errors
    /// [`ContentError::Column`] if an option names no column, or if no column or several fit a required field.
    pub(super) fn choose(table: &Table<'_>, options: &SheetOptions) -> Result<Self, ContentError> {
        let mut choice = Choice {
            table,
            titles: table.titles.clone(),
            taken: Vec::new(),
        };
        let given_ip = choice.given(SheetField::Ip, options.ip_column.as_deref())?;
        let given_name = choice.given(SheetField::Name, options.name_column.as_deref())?;
        choice.given(SheetField::Mac, options.mac_column.as_deref())?;

        let ip = match given_ip {
            Some(column) => column,
            None => choice.only(SheetField::Ip, &choice.ip_candidates())?,
        };
        let mut full_name = None;
        let mut spare_name = None;
        let name = match given_name {
            Some(column) => column,
            None => {
                let name = choice.only(SheetField::Name, &choice.name_candidates())?;
                full_name = choice.full_names_beside(name);
                spare_name = choice.spare_names_beside(name, full_name);
                name
            }
        };
        // A file with known titles must not gain reservations by a guess: its column may list access points.
        if !table.has_known_titles
            && let [column] = unread_macs(table, &meanings(&choice.titles))[..]
        {
            choice.take(SheetField::Mac, column);
        }

        let mut titles = choice.titles;
        if let Some(title) = full_name.and_then(|column| titles.get_mut(column)) {
            title.clear();
        }
        let meanings = meanings(&titles);
        Ok(Self {
            name,
            full_name,
            spare_name,
            literal_lines: BTreeSet::new(),
            ip,
            titles,
            meanings,
        })
    }

    /// The columns that the parser reads as `meaning`.
    pub(super) fn columns(&self, meaning: Meaning) -> impl Iterator<Item = usize> {
        positions(&self.meanings, meaning)
    }

    /// The columns with MAC addresses, if none is read.
    pub(super) fn unread_macs(&self, table: &Table<'_>) -> Vec<usize> {
        unread_macs(table, &self.meanings)
    }

    /// The columns for the report.
    pub(super) fn taken(&self, table: &Table<'_>) -> Vec<TakenColumn> {
        let mut taken = vec![
            (SheetField::Name, self.full_name.unwrap_or(self.name)),
            (SheetField::Ip, self.ip),
        ];
        taken.extend(
            self.columns(Meaning::Mac)
                .map(|column| (SheetField::Mac, column)),
        );
        let describe = |(field, column): (SheetField, usize)| TakenColumn {
            field,
            number: column + 1,
            title: excerpt(table.title(column)),
        };
        taken.into_iter().map(describe).collect()
    }
}

/// A layout while its columns are chosen.
struct Choice<'a> {
    table: &'a Table<'a>,
    titles: Vec<String>,
    taken: Vec<usize>,
}

impl Choice<'_> {
    /// Takes the column that an option names.
    fn given(
        &mut self,
        field: SheetField,
        option: Option<&str>,
    ) -> Result<Option<usize>, ContentError> {
        let Some(option) = option else {
            return Ok(None);
        };
        let all = 0..self.titles.len();
        let is_meant = |column: &usize| match option.trim().parse::<usize>() {
            Ok(number) => number == column + 1,
            Err(_) => title_key(self.table.title(*column)) == title_key(option),
        };
        let meant: Vec<usize> = all.clone().filter(is_meant).collect();
        let shown = excerpt(option);
        if meant.is_empty() {
            let why = format!(
                "it has no column `{shown}`, only {}",
                self.table.listed(all)
            );
            return Err(ContentError::Column { field, why });
        }
        if meant.iter().all(|column| self.taken.contains(column)) {
            let why =
                format!("the column `{shown}` cannot have both the {field} and another field");
            return Err(ContentError::Column { field, why });
        }
        self.only(field, &meant).map(Some)
    }

    /// Takes the only candidate.
    fn only(&mut self, field: SheetField, candidates: &[usize]) -> Result<usize, ContentError> {
        let why = match candidates {
            [column] => {
                self.take(field, *column);
                return Ok(*column);
            }
            [] => {
                let all = self.table.listed(0..self.titles.len());
                format!("none of its columns clearly has the {field}: {all}")
            }
            _ => {
                let several = self.table.listed(candidates.iter().copied());
                format!("several columns could have the {field}: {several}")
            }
        };
        Err(ContentError::Column { field, why })
    }

    /// Changes the titles so that the parser reads `field` from this column only.
    fn take(&mut self, field: SheetField, column: usize) {
        let (meaning, known_title) = match field {
            SheetField::Name => (Meaning::Name, "hostname"),
            SheetField::Ip => (Meaning::Address, "ip_address"),
            SheetField::Mac => (Meaning::Mac, "mac"),
        };
        self.taken.push(column);
        if self.titled(meaning) == [column] {
            return;
        }
        for (position, title) in self.titles.iter_mut().enumerate() {
            if position == column {
                known_title.clone_into(title);
            } else if Meaning::of_title(title) == meaning {
                title.push_str(&format!(" (column {})", position + 1));
            }
        }
    }

    fn titled(&self, meaning: Meaning) -> Vec<usize> {
        positions(&meanings(&self.titles), meaning).collect()
    }

    /// The unread columns whose title has none of these words.
    fn unread_without(&self, words: &[&str]) -> Vec<usize> {
        let mut columns = self.titled(Meaning::Unread);
        columns.retain(|column| !has_word(self.table.title(*column), words));
        columns
    }

    fn ip_candidates(&self) -> Vec<usize> {
        let table = self.table;
        let titled = self.titled(Meaning::Address);
        // `Address` may be that of a building, and `IPv6` may stand beside an unknown title for IPv4.
        let is_certain = |column: &usize| {
            let title = table.title(*column);
            let has_addresses = table.values(*column).into_iter().any(is_address);
            if Meaning::of_title(title) == Meaning::Ipv6 {
                return has_addresses && table.has_known_titles;
            }
            has_addresses || title_key(title).contains("ip")
        };
        if titled.iter().any(is_certain) {
            return titled;
        }

        let mut columns = self.unread_without(OTHER_ADDRESSES);
        columns.retain(|column| {
            let mut values = table.values(*column);
            values.retain(|cell| !is_remark(cell));
            are_most(&values, |cell| {
                is_address(cell) && !cell.starts_with("255.")
            })
        });
        // A gateway is the same in every row.
        prefer(&mut columns, |column| {
            let values = table.values(column);
            values.len() == 1 || sort::set(values).len() > 1
        });
        if columns.is_empty() { titled } else { columns }
    }

    fn name_candidates(&self) -> Vec<usize> {
        let table = self.table;
        let titled = self.titled(Meaning::Name);
        if !titled.is_empty() {
            return titled;
        }
        let mut columns = self.unread_without(PROPERTIES);
        columns.retain(|column| are_most(&table.values(*column), is_name));
        // A name tells the devices apart.
        let devices = table.filled_rows();
        let is_distinct = |column| 2 * sort::set(table.values(column)).len() > devices;
        columns.retain(|column| is_distinct(*column) || has_word(table.title(*column), DEVICES));
        prefer(&mut columns, is_distinct);
        prefer(&mut columns, |column| {
            has_word(table.title(column), DEVICES)
        });
        prefer(&mut columns, |column| {
            are_most(&table.values(column), |cell| full_name(cell).is_some())
        });
        columns
    }

    /// The column with the full names of the short ones in the column `name`.
    fn full_names_beside(&self, name: usize) -> Option<usize> {
        let table = self.table;
        self.titled(Meaning::Unread).into_iter().find(|column| {
            let title = table.title(*column);
            let is_certain = has_word(title, &["fqdn"]) || title_key(title) == "dnsname";
            let is_possible =
                Meaning::of_title(title) == Meaning::Name || has_word(title, FULL_NAMES);
            table.sample.iter().any(|row| {
                let Some(full) = full_name(row.cell(*column)) else {
                    return false;
                };
                let short = row.cell(name);
                let extends = full.first_label().eq_ignore_ascii_case(short);
                full_name(short).is_none() && (is_certain || (is_possible && extends))
            })
        })
    }

    /// A further column with the title of a name, if it names a device that the column `name` does not.
    fn spare_names_beside(&self, name: usize, full_name: Option<usize>) -> Option<usize> {
        let table = self.table;
        self.titled(Meaning::Unread).into_iter().find(|column| {
            Some(*column) != full_name
                && Meaning::of_title(table.title(*column)) == Meaning::Name
                && table
                    .rows()
                    .any(|row| is_no_name(row.cell(name)) && is_name(row.cell(*column)))
        })
    }
}

/// The meanings of titles. If one is repeated, each counts on its own.
fn meanings(titles: &[String]) -> Vec<Meaning> {
    Meaning::of_header(titles).unwrap_or_else(|| {
        titles
            .iter()
            .map(|title| Meaning::of_title(title))
            .collect()
    })
}

fn positions(meanings: &[Meaning], wanted: Meaning) -> impl Iterator<Item = usize> {
    (0..meanings.len()).filter(move |column| meanings.get(*column) == Some(&wanted))
}

fn unread_macs(table: &Table<'_>, meanings: &[Meaning]) -> Vec<usize> {
    if meanings.contains(&Meaning::Mac) {
        return Vec::new();
    }
    let has_macs = |column: &usize| {
        let title = table.title(*column);
        // Twelve digits without separators may be a serial number.
        let is_mac = |cell: &str| {
            mac(cell).is_some()
                && (cell.contains([':', '-', '.', ' ']) || has_word(title, &["mac"]))
        };
        !has_word(title, &["bssid", "gateway", "uplink"])
            && are_most(&table.values(*column), is_mac)
    };
    positions(meanings, Meaning::Unread)
        .filter(has_macs)
        .collect()
}

/// Whether there are values, and at least half of them fit.
fn are_most(values: &[&str], fits: impl Fn(&str) -> bool) -> bool {
    !values.is_empty() && 2 * values.iter().filter(|cell| fits(cell)).count() >= values.len()
}

/// Keeps the better columns, if there are any.
fn prefer(columns: &mut Vec<usize>, is_better: impl Fn(usize) -> bool) {
    if columns.iter().any(|column| is_better(*column)) {
        columns.retain(|column| is_better(*column));
    }
}

/// Words in the titles of addresses that are not the device's own.
const OTHER_ADDRESSES: &[&str] = &[
    "gateway",
    "gw",
    "dns",
    "mask",
    "netmask",
    "subnet",
    "broadcast",
    "firmware",
];

/// Words in the titles of names.
const DEVICES: &[&str] = &[
    "name", "hostname", "fqdn", "host", "server", "device", "item", "machine", "computer", "pc",
    "node", "vm", "client", "gerät", "rechner", "appareil", "equipo",
];

/// Words in the titles of full names.
const FULL_NAMES: &[&str] = &["full", "qualified", "dns", "domain"];

/// Words in the titles of other properties of a device.
const PROPERTIES: &[&str] = &[
    "type", "model", "vendor", "location", "room", "owner", "user", "username", "password", "port",
    "os", "serial", "status", "vlan", "site", "typ", "raum", "standort", "passwort",
];
