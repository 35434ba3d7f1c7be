//! Turns a file into the rows that it declares. docs/reference/apply-file.md describes the format.

mod domain;
mod failover;
pub(crate) mod keys;

use std::collections::BTreeMap;

use hosts::failover::{Policy, Site};
use hosts::limits::{LISTED_MAX, TAGS_MAX};
use hosts::{Address, HostFields, Hostname, Owner, RecordName, RecordType, Tag, Tags};

use self::domain::Domain;
use self::keys::{Keys, Seen};
use crate::limits::{FILE_BYTES_MAX, NODES_MAX, ROWS_MAX};
use crate::yaml::{self, LineError, Node};

/// The content of a valid file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Declaration {
    pub owner: Owner,
    /// In the order of the file. Each has the tag of the owner. No two share a name together with their data.
    pub rows: Vec<DeclaredRow>,
}

/// A host or record of a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeclaredRow {
    /// The line of its address or data.
    pub line: u32,
    pub fields: HostFields,
}

/// Parses a file.
///
/// # Errors
/// The first error of each name, for up to 100 names; or one error that concerns the whole file.
pub fn parse(bytes: &[u8]) -> Result<Declaration, Vec<LineError>> {
    let mut errors = Vec::new();
    match declaration(bytes, &mut errors) {
        Ok(declaration) if errors.is_empty() => return Ok(declaration),
        Ok(_) => {}
        Err(error) => errors.push(error),
    }
    hosts::sort::by_key(&mut errors, |error| error.line);
    Err(errors)
}

/// Whether a file is meant for `apply`: it has an owner and a section, even if their content is invalid.
pub fn is_apply_file(bytes: &[u8]) -> bool {
    let Ok(root) = read_tree(bytes) else {
        return false;
    };
    let pairs = root.pairs().unwrap_or_default();
    pairs.iter().any(|[key, _]| key.is_text("owner"))
        && sections(pairs)
            .iter()
            .any(|(_, _, names)| names.is_mapping())
}

/// Adds the errors of single names to `errors`, and returns one that ends the reading.
fn declaration(bytes: &[u8], errors: &mut Vec<LineError>) -> Result<Declaration, LineError> {
    let root = read_tree(bytes)?;
    let file = Keys::of(&root, keys::FILE)?;
    let owner: Owner = file.required("owner")?.parse(str::parse)?;
    let sections = sections(root.pairs()?);
    // A file that is cut off after `hosts:` must not delete all names.
    if sections.is_empty() {
        return Err(root.error(
            "the file declares nothing: to delete all names of this owner, write `hosts: {}`",
        ));
    }

    let mut rows = Rows {
        tag: owner.tag(),
        domain: Domain(file.parse("domain", Hostname::parse_domain)?),
        rows: Vec::new(),
        values: 0,
    };
    for (section, read_name, names) in sections {
        let mut seen = Seen::default();
        for [key, value] in names.pairs()? {
            let name = key.parse(|name| rows.domain.complete(name).parse::<RecordName>());
            let read = name.and_then(|name| {
                seen.add(name.to_string(), key)?;
                if name.wildcard && section != "records" {
                    return Err(key.error(format!("{name} is a wildcard: move it to `records`")));
                }
                read_name(&mut rows, &name, value)
            });
            match read {
                Err(error) if rows.is_full() || errors.len() + 1 == LISTED_MAX => {
                    return Err(error);
                }
                Err(error) => errors.push(error),
                Ok(()) => {}
            }
        }
    }
    check_distinct(&rows.rows)?;
    Ok(Declaration {
        owner,
        rows: rows.rows,
    })
}

fn read_tree(bytes: &[u8]) -> Result<Node, LineError> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err(LineError::new(
            1,
            format!("the file is larger than {FILE_BYTES_MAX} bytes: {SPLIT}"),
        ));
    }
    let text =
        hosts_formats::plain_text(bytes).map_err(|(line, fault)| LineError::new(line, fault))?;
    yaml::read(&text)
}

/// The sections that are not blank, in the order of the file.
fn sections(file: &[[Node; 2]]) -> Vec<(&str, ReadName, &Node)> {
    let known: [(&str, ReadName); 3] = [
        ("hosts", Rows::add_hosts),
        ("records", Rows::add_records),
        ("failover", Rows::add_failover),
    ];
    let mut sections = Vec::new();
    for [key, names] in file {
        for (title, read_name) in known {
            if key.is_text(title) && !names.is_blank() {
                sections.push((title, read_name, names));
            }
        }
    }
    sections
}

type ReadName = fn(&mut Rows, &RecordName, &Node) -> Result<(), LineError>;

/// The rows that have been read.
struct Rows {
    tag: Tag,
    domain: Domain,
    rows: Vec<DeclaredRow>,
    /// Their aliases and tags, which a list of addresses multiplies.
    values: usize,
}

impl Rows {
    fn add_hosts(&mut self, name: &RecordName, entries: &Node) -> Result<(), LineError> {
        let first = self.rows.len();
        for entry in entries.one_or_more()? {
            let keys = Keys::or_value(entry, "ip", keys::HOST)?;
            let mut previous: Option<HostFields> = None;
            for ip in keys.required("ip")?.one_or_more()? {
                let address: Address = ip.parse(str::parse)?;
                let fields = match previous {
                    Some(shared) => HostFields {
                        data: address.into(),
                        ..shared
                    },
                    None => HostFields {
                        policy: Policy::new(keys.parse("site", Site::parse)?, None),
                        ..keys.fill(
                            HostFields::new(address, name.hostname.clone()),
                            &self.domain,
                        )?
                    },
                };
                previous = Some(fields.clone());
                self.add(ip.line, fields)?;
            }
        }
        keep_macs_on_ipv4(self.rows.split_at_mut(first).1);
        Ok(())
    }

    fn add_records(&mut self, name: &RecordName, types: &Node) -> Result<(), LineError> {
        if types.pairs()?.is_empty() {
            return Err(types.error(format!("{name} has no record: add one, or remove the name")));
        }
        let name = name.to_string();
        let mut seen = Seen::default();
        for [key, entries] in types.pairs()? {
            let kind = key.parse(str::parse::<RecordType>)?;
            seen.add(kind.to_string(), key)?;
            for entry in entries.one_or_more()? {
                let keys = Keys::or_value(entry, "data", keys::RECORD)?;
                let data = keys.required("data")?;
                let record = data.parse(|text| {
                    let text = self.domain.complete_target(kind, text);
                    HostFields::parse_record(&name, &kind.to_string(), &text)
                })?;
                self.add(data.line, keys.fill(record, &self.domain)?)?;
            }
        }
        Ok(())
    }

    fn add_failover(&mut self, name: &RecordName, lists: &Node) -> Result<(), LineError> {
        for row in failover::rows(&name.hostname, lists, &self.domain)? {
            self.add(row.line, row.fields)?;
        }
        Ok(())
    }

    fn add(&mut self, line: u32, mut fields: HostFields) -> Result<(), LineError> {
        if self.is_full() {
            let message = format!(
                "the file has more than {ROWS_MAX} hosts and records, or {NODES_MAX} aliases and tags: {SPLIT}"
            );
            return Err(LineError::new(line, message));
        }
        if fields.mac.is_some()
            && let Some(address) = fields.address()
            && address.ip().is_loopback()
        {
            let message = format!(
                "{address} is a loopback address and cannot be reserved: remove `mac`, or choose another address"
            );
            return Err(LineError::new(line, message));
        }
        let tags = fields.tags.iter().chain([&self.tag]).cloned().collect();
        fields.tags = Tags::new(tags).map_err(|_| {
            LineError::new(
                line,
                format!("use fewer than {TAGS_MAX} tags: the owner needs one"),
            )
        })?;
        self.values += fields.aliases.len() + fields.tags.len();
        self.rows.push(DeclaredRow { line, fields });
        Ok(())
    }

    const fn is_full(&self) -> bool {
        self.rows.len() >= ROWS_MAX || self.values >= NODES_MAX
    }
}

/// Takes the MAC address off the IPv6 rows of one name, because DHCP reserves only its IPv4 address.
/// One without an IPv4 row stays, so that the plan is rejected as `host add` is.
fn keep_macs_on_ipv4(rows: &mut [DeclaredRow]) {
    let is_ipv4 = |row: &DeclaredRow| row.fields.data.kind() == RecordType::A;
    let reserved = hosts::sort::set(
        rows.iter()
            .filter(|row| is_ipv4(row))
            .filter_map(|row| row.fields.mac),
    );
    for row in rows.iter_mut().filter(|row| !is_ipv4(row)) {
        row.fields.mac = row.fields.mac.filter(|mac| !reserved.contains(mac));
    }
}

fn check_distinct(rows: &[DeclaredRow]) -> Result<(), LineError> {
    let mut lines = BTreeMap::<(&Hostname, _), u32>::new();
    for DeclaredRow { line, fields } in rows {
        for name in fields.names() {
            if let Some(other) = lines.insert((name, &fields.data), *line) {
                let data = hosts::shorten(&fields.data.notation());
                let message = format!("{name} {data} is also on line {other}: declare it once");
                return Err(LineError::new(*line, message));
            }
        }
    }
    Ok(())
}

const SPLIT: &str = "split it into files with different owners";
