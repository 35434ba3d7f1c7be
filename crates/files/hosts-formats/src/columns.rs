//! The names of CSV columns and JSON keys, as people and programs write them.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::host_fields::{ADDRESS, HOSTNAME, on_one_line};
use super::policy_fields::PolicyColumn;
use hosts::{Absent, composed, shorten};

/// A column whose content is read.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Column {
    Id,
    Address,
    /// IPv6 addresses beside `Address`. Each makes a further host.
    Ipv6,
    Hostname,
    /// It completes a name without a dot.
    Domain,
    Aliases,
    Tags,
    Comment,
    /// A further column of comments, with its name. It is read where `Comment` is empty.
    OtherComment(&'static str),
    Disabled,
    /// The opposite of `Disabled`.
    Enabled,
    Policy(PolicyColumn),
    Ttl,
    Expires,
    /// The version that an exported host had.
    Version,
    /// Known, but without a meaning for the import: the cluster assigns its own times.
    Ignored,
    /// A MAC address. A file may have several such columns.
    Mac,
    /// It has no name; often a column at the end that is empty.
    Unnamed,
}

/// The columns of a file, or the keys of a JSON object, in their order.
#[derive(Default)]
pub(super) struct Columns {
    /// What each field contains; `None` for unknown ones and for second choices.
    pub(super) columns: Vec<Option<Column>>,
    /// The names of the fields that are not read, shortened. Fields without a name are not among them.
    pub(super) skipped: Vec<String>,
}

impl Columns {
    /// Finds the columns with these names. If several names could be the same column, such as `Name` and `Hostname`, the
    /// more precise one is read.
    ///
    /// # Errors
    /// The name that is repeated, shortened.
    pub(super) fn named<'a>(names: impl Iterator<Item = &'a str>) -> Result<Self, String> {
        let mut columns = Vec::new();
        let mut skipped = Vec::new();
        let mut chosen: BTreeMap<Column, (usize, usize, &str)> = BTreeMap::new();
        let names = Vec::from_iter(names);
        // A lease of Kea is no reservation.
        let has_leases = names.contains(&"valid_lifetime");
        for (place, name) in names.into_iter().enumerate() {
            let known = known_name(name).filter(|_| !(has_leases && name == "hwaddr"));
            columns.push(match known {
                Some((
                    _,
                    column @ (Column::Version | Column::Ignored | Column::Mac | Column::Unnamed),
                )) => Some(column),
                _ => None,
            });
            let Some((precision, column)) = known else {
                skipped.push(shown(name));
                continue;
            };
            let candidate = (precision, place, name);
            let other = match chosen.entry(column) {
                _ if columns.last() != Some(&None) => continue,
                Entry::Vacant(entry) => {
                    entry.insert(candidate);
                    continue;
                }
                Entry::Occupied(entry) if entry.get().0 == precision => return Err(shown(name)),
                Entry::Occupied(mut entry) if precision < entry.get().0 => entry.insert(candidate),
                Entry::Occupied(_) => candidate,
            };
            match (column, NAMES.get(other.0), columns.get_mut(other.1)) {
                (Column::Comment, Some((name, _)), Some(field)) => {
                    *field = Some(Column::OtherComment(name));
                }
                _ => skipped.push(shown(other.2)),
            }
        }
        if !chosen.contains_key(&Column::Address)
            && let Some(only) = chosen.remove(&Column::Ipv6)
        {
            chosen.insert(Column::Address, only);
        }
        for (column, (_, place, _)) in chosen {
            if let Some(chosen) = columns.get_mut(place) {
                *chosen = Some(column);
            }
        }
        Ok(Self { columns, skipped })
    }

    /// The first required column that is missing.
    pub(super) fn missing(&self) -> Option<&'static str> {
        let required = [(Column::Address, ADDRESS), (Column::Hostname, HOSTNAME)];
        let missing = |(column, _): &(Column, _)| !self.columns.contains(&Some(*column));
        required.into_iter().find(missing).map(|(_, name)| name)
    }

    /// Whether these are the fields of `host list`. Exports have them in another order.
    pub(super) fn are_of_list(&self) -> bool {
        self.columns.starts_with(&LIST)
    }

    /// How many columns have a known name.
    pub(super) fn known(&self) -> usize {
        let names = self.columns.iter().flatten();
        names.filter(|column| **column != Column::Unnamed).count()
    }
}

/// The optional fields that a file has columns for, as the bits of [`Absent`].
#[derive(Copy, Clone, Default)]
pub(super) struct Present(u16);

impl Present {
    const PRIORITY: u16 = 1 << 15;

    pub(super) fn add(&mut self, columns: &Columns) {
        for column in columns.columns.iter().flatten() {
            self.0 |= match column {
                Column::Aliases => Absent::ALIASES,
                Column::Tags => Absent::TAGS,
                Column::Comment | Column::OtherComment(_) => Absent::COMMENT,
                Column::Disabled | Column::Enabled => Absent::STATE,
                Column::Ttl => Absent::TTL,
                Column::Expires => Absent::EXPIRES,
                Column::Policy(PolicyColumn::Priority) => Self::PRIORITY,
                Column::Policy(PolicyColumn::Check) => Absent::CHECK,
                Column::Policy(PolicyColumn::Interval) => Absent::INTERVAL,
                Column::Policy(PolicyColumn::Timeout) => Absent::TIMEOUT,
                Column::Policy(PolicyColumn::Mode) => Absent::MODE,
                Column::Policy(PolicyColumn::Drained) => Absent::DRAINED,
                Column::Policy(PolicyColumn::Status) => Absent::STATUS,
                Column::Policy(PolicyColumn::Contains) => Absent::CONTAINS,
                Column::Policy(PolicyColumn::Host) => Absent::HOST_NAME,
                Column::Policy(PolicyColumn::DownAfter) => Absent::DOWN_AFTER,
                Column::Policy(PolicyColumn::Site | PolicyColumn::Lists | PolicyColumn::Send)
                | Column::Id
                | Column::Address
                | Column::Ipv6
                | Column::Hostname
                | Column::Version
                | Column::Domain
                | Column::Ignored
                | Column::Mac
                | Column::Unnamed => 0,
            };
        }
    }

    /// The other fields. Without a priority, a row has no failover, and its host keeps all of its own.
    pub(super) const fn absent(self) -> Absent {
        let failover = if self.0 & Self::PRIORITY == 0 {
            0
        } else {
            Absent::FAILOVER | Absent::OPTIONS
        };
        Absent((Absent::HOST | failover) & !self.0)
    }
}

/// The first fields of `host list`, in JSON and CSV.
const LIST: [Option<Column>; 6] = [
    Some(Column::Id),
    Some(Column::Address),
    Some(Column::Hostname),
    Some(Column::Aliases),
    Some(Column::Tags),
    Some(Column::Comment),
];

/// A name for a message, shortened. It may be in a legacy code page.
pub(super) fn shown(name: &str) -> String {
    shorten(&on_one_line(name))
}

/// The column with this name, and the position of the name in [`NAMES`]. Only letters and digits matter, in either case:
/// `IP Address`, `ip_address` and `"IP-Address"` are equal.
pub(super) fn known_name(name: &str) -> Option<(usize, Column)> {
    let name = composed(name);
    if name.trim() == DOCUMENT_ID {
        return None;
    }
    let letters = name.chars().filter(|c| c.is_alphanumeric());
    let letters = letters.collect::<String>().to_lowercase();
    let mut names = (0..).zip(NAMES);
    let (precision, (_, column)) = names.find(|(_, (known, _))| *known == letters)?;
    Some((precision, *column))
}

/// The id of a document in MongoDB and CouchDB, which may also have an `id` of its own.
const DOCUMENT_ID: &str = "_id";

/// Known names, the more precise ones of a column first, in English, German, French and Spanish.
const NAMES: &[(&str, Column)] = &[
    ("", Column::Unnamed),
    ("id", Column::Id),
    ("ipaddress", Column::Address),
    ("ip", Column::Address),
    ("ipaddr", Column::Address),
    ("ipadresse", Column::Address),
    ("adresseip", Column::Address),
    ("direcciónip", Column::Address),
    ("direccionip", Column::Address),
    ("ipv4address", Column::Address),
    ("ipv4adresse", Column::Address),
    ("ipv4", Column::Address),
    ("address", Column::Address),
    ("adresse", Column::Address),
    ("dirección", Column::Address),
    ("direccion", Column::Address),
    ("primaryip", Column::Address),
    ("primaryipv4", Column::Address),
    ("primaryip4", Column::Address),
    ("ipv6address", Column::Ipv6),
    ("ipv6adresse", Column::Ipv6),
    ("ipv6", Column::Ipv6),
    ("hostname", Column::Hostname),
    ("rechnername", Column::Hostname),
    ("nomdhôte", Column::Hostname),
    ("nomdhote", Column::Hostname),
    ("nombredehost", Column::Hostname),
    ("fqdn", Column::Hostname),
    ("dnsname", Column::Hostname),
    ("computername", Column::Hostname),
    ("host", Column::Hostname),
    ("name", Column::Hostname),
    ("nom", Column::Hostname),
    ("nombre", Column::Hostname),
    ("devicename", Column::Hostname),
    ("gerätename", Column::Hostname),
    ("geraetename", Column::Hostname),
    ("nomdelappareil", Column::Hostname),
    ("nombredeldispositivo", Column::Hostname),
    ("clientname", Column::Hostname),
    ("device", Column::Hostname),
    ("domain", Column::Domain),
    ("dnsdomain", Column::Domain),
    ("dnssuffix", Column::Domain),
    ("domäne", Column::Domain),
    ("domaine", Column::Domain),
    ("dominio", Column::Domain),
    ("aliases", Column::Aliases),
    ("alias", Column::Aliases),
    ("tags", Column::Tags),
    ("tag", Column::Tags),
    ("labels", Column::Tags),
    ("comment", Column::Comment),
    ("comments", Column::Comment),
    ("kommentar", Column::Comment),
    ("commentaire", Column::Comment),
    ("comentario", Column::Comment),
    ("description", Column::Comment),
    ("beschreibung", Column::Comment),
    ("descripción", Column::Comment),
    ("descripcion", Column::Comment),
    ("notes", Column::Comment),
    ("note", Column::Comment),
    ("bemerkung", Column::Comment),
    ("bemerkungen", Column::Comment),
    ("notizen", Column::Comment),
    ("notas", Column::Comment),
    ("disabled", Column::Disabled),
    ("deaktiviert", Column::Disabled),
    ("désactivé", Column::Disabled),
    ("desactivado", Column::Disabled),
    ("enabled", Column::Enabled),
    ("aktiviert", Column::Enabled),
    ("activé", Column::Enabled),
    ("activado", Column::Enabled),
    ("policysite", Column::Policy(PolicyColumn::Site)),
    ("policypriority", Column::Policy(PolicyColumn::Priority)),
    ("policycheck", Column::Policy(PolicyColumn::Check)),
    ("policyintervalms", Column::Policy(PolicyColumn::Interval)),
    ("policytimeoutms", Column::Policy(PolicyColumn::Timeout)),
    ("policymode", Column::Policy(PolicyColumn::Mode)),
    ("policydrained", Column::Policy(PolicyColumn::Drained)),
    ("policylists", Column::Policy(PolicyColumn::Lists)),
    ("policystatus", Column::Policy(PolicyColumn::Status)),
    ("policycontains", Column::Policy(PolicyColumn::Contains)),
    ("policyhost", Column::Policy(PolicyColumn::Host)),
    ("policydownafterms", Column::Policy(PolicyColumn::DownAfter)),
    ("policysend", Column::Policy(PolicyColumn::Send)),
    ("ttl", Column::Ttl),
    ("expiresat", Column::Expires),
    ("version", Column::Version),
    ("unicode", Column::Ignored),
    ("createdat", Column::Ignored),
    ("updatedat", Column::Ignored),
    ("mac", Column::Mac),
    ("macaddress", Column::Mac),
    ("hwaddr", Column::Mac),
    ("hwaddress", Column::Mac),
    ("macadresse", Column::Mac),
    ("adressemac", Column::Mac),
    ("direcciónmac", Column::Mac),
    ("direccionmac", Column::Mac),
];

#[cfg(test)]
mod tests {
    use super::*;

    fn columns(names: &str) -> Columns {
        Columns::named(names.split(',')).unwrap()
    }

    #[test]
    fn a_hardware_address_is_a_mac_except_in_a_lease_file() {
        assert_eq!(columns("hwaddr,hw_address").columns, [Some(Column::Mac); 2]);
        assert_eq!(columns("hwaddr,valid_lifetime").columns, [None; 2]);
    }

    #[test]
    fn spelling_does_not_matter() {
        for name in [
            "ip_address",
            "IP Address",
            " \"Ip-Address\" ",
            "\u{feff}IP\u{a0}ADDRESS",
            "IPv4",
            "Dirección IP",
            "Direccio\u{301}n IP",
            "IP-Adresse",
        ] {
            assert_eq!(columns(name).columns, [Some(Column::Address)], "{name}");
        }
        assert_eq!(columns("Alias(es)").columns, [Some(Column::Aliases)]);
        assert_eq!(columns("Nom d’hôte").columns, [Some(Column::Hostname)]);
        let decomposed = "De\u{301}sactive\u{301}";
        assert_eq!(columns(decomposed).columns, [Some(Column::Disabled)]);
    }

    #[test]
    fn the_more_precise_name_is_read_and_the_others_are_listed() {
        for (names, place) in [("Name,Hostname,IP", 1), ("Hostname,Name,IP", 0)] {
            let columns = columns(names);
            let found = columns
                .columns
                .iter()
                .position(|c| *c == Some(Column::Hostname));
            assert_eq!(found, Some(place));
            assert_eq!(columns.skipped, ["Name"]);
            assert_eq!(columns.missing(), None);
        }
        let columns = columns("Rack,,MAC,version,IP Address,owner,ip");
        assert_eq!(columns.skipped, ["Rack", "owner", "ip"]);
        assert_eq!(columns.missing(), Some("hostname"));
    }

    #[test]
    fn a_repeated_name_is_an_error_if_its_content_is_read() {
        let repeated = Columns::named(["Host name", "IP", "hostname"].into_iter());
        assert_eq!(repeated.err().unwrap(), "hostname");
        assert!(Columns::named(["MAC", "MAC", "x", "x"].into_iter()).is_ok());
    }
}
