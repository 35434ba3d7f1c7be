//! The host name of each row, and the converted names that would collide.

use std::collections::BTreeMap;

use hosts::{HostId, Hostname};
use hosts_formats::cells::{CellRow, Meaning, in_domain};

use super::columns::Layout;
use super::values::{full_name, has_domain, is_name, is_no_name, name_of_description};

/// The name that a row is imported with.
pub(super) struct RowName {
    /// With the domain of the row, else with that of the option.
    pub(super) name: Hostname,
    /// Whether the cell is a description, such as `Office PC`.
    pub(super) is_converted: bool,
    /// Whether the name is from the spare column.
    pub(super) is_spare: bool,
    /// What the cell must become; `None` if the parser finds the name as it is.
    pub(super) new_cell: Option<String>,
}

impl RowName {
    /// `None` if the row has no name, or an invalid one.
    pub(super) fn of(row: &CellRow, layout: &Layout, domain: Option<&Hostname>) -> Option<Self> {
        Self::of_cell(name_cell(row, layout), row, layout, domain)
    }

    /// As [`Self::of`], if `cell` names the device.
    pub(super) fn of_cell(
        cell: &str,
        row: &CellRow,
        layout: &Layout,
        domain: Option<&Hostname>,
    ) -> Option<Self> {
        let written = Hostname::parse(cell).ok();
        let mut name = written.clone();
        if !written.as_ref().is_some_and(has_domain)
            && let Some(full) = layout
                .full_name
                .and_then(|column| full_name(row.cell(column)))
        {
            name = Some(full);
        }
        let is_converted = name.is_none();
        if is_converted && !is_exported(row, layout) {
            name = name_of_description(cell);
        }
        let mut name = name?;
        let is_spare = !cell.is_empty() && cell != row.cell(layout.name);
        let is_changed = is_spare || written.as_ref() != Some(&name);
        let mut new_cell = is_changed.then(|| name.to_string());

        if let Some(column) = layout.columns(Meaning::Domain).next() {
            name = in_domain(name, row.cell(column));
        }
        if let Some(domain) = domain
            && !has_domain(&name)
        {
            // If this is too long, the parser rejects the cell.
            let full = format!("{name}.{domain}");
            name = Hostname::parse(&full).unwrap_or(name);
            new_cell = Some(full);
        }
        Some(Self {
            name,
            is_converted,
            is_spare,
            new_cell,
        })
    }
}

/// The cell that names the device of a row; empty if none does.
pub(super) fn name_cell<'a>(row: &'a CellRow, layout: &Layout) -> &'a str {
    let cell = row.cell(layout.name);
    if !is_no_name(cell)
        || is_exported(row, layout)
        || layout.literal_lines.contains(&row.place.line)
    {
        return cell;
    }
    match layout.spare_name.map(|column| row.cell(column)) {
        Some(spare) if is_name(spare) && !is_no_name(spare) => spare,
        _ => "",
    }
}

/// Whether the row has the id of a host. It changes that host, so nothing in it is guessed.
pub(super) fn is_exported(row: &CellRow, layout: &Layout) -> bool {
    let mut columns = layout.columns(Meaning::Id);
    columns.any(|column| row.cell(column).parse::<HostId>().is_ok())
}

/// For each converted name, the first rows of different devices that have it.
#[derive(Default)]
pub(super) struct Claims(BTreeMap<Hostname, Vec<Claim>>);

impl Claims {
    pub(super) fn watch(&mut self, name: Hostname) {
        self.0.entry(name).or_default();
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records the name and the aliases of a row, as far as they are watched.
    pub(super) fn add(&mut self, name: Hostname, row: &CellRow, layout: &Layout) {
        let aliases = layout
            .columns(Meaning::Aliases)
            .flat_map(|column| row.cell(column).split([' ', ',', ';']))
            .filter_map(|alias| Hostname::parse(alias).ok());
        for name in aliases.chain([name]) {
            let Some(claims) = self.0.get_mut(&name) else {
                continue;
            };
            let claim = Claim::of(row, layout);
            let is_repeated =
                |other: &Claim| other.spelling == claim.spelling && other.address == claim.address;
            if claims.len() < CLAIMS_MAX && !claims.iter().any(is_repeated) {
                claims.push(claim);
            }
        }
    }

    /// The line of another device with the same name.
    pub(super) fn rival(&self, name: &Hostname, row: &CellRow, layout: &Layout) -> Option<u32> {
        let own = Claim::of(row, layout);
        let claims = self.0.get(name)?;
        let is_crowded = claims.len() == CLAIMS_MAX;
        let mut others = claims.iter().filter(|other| other.line != own.line);
        let rival = others.find(|other| is_crowded || !own.is_same_device(other))?;
        Some(rival.line)
    }
}

struct Claim {
    line: u32,
    spelling: String,
    address: String,
}

impl Claim {
    fn of(row: &CellRow, layout: &Layout) -> Self {
        Self {
            line: row.place.line,
            spelling: name_cell(row, layout).to_lowercase(),
            address: row.cell(layout.ip).to_owned(),
        }
    }

    /// A device may have one row for IPv4 and one for IPv6.
    fn is_same_device(&self, other: &Self) -> bool {
        let is_other_family = self.address.contains(':') != other.address.contains(':');
        self.spelling == other.spelling && (self.address == other.address || is_other_family)
    }
}

/// Three different rows cannot be one device.
const CLAIMS_MAX: usize = 3;
