//! Arguments of `router-hosts host`, and flags that other commands share.

use super::history::At;
use super::host_ref::{InvalidHost, NameOrAddress, new_name};
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand, ValueEnum};
use client::choices::{Conflict, Consistency, InvalidLines, Wait};
use hosts::failover::Site;
use hosts::{
    Address, Comment, Hostname, InvalidText, Lifetime, RecordName, RequestId, Revision, Tag, Ttl,
};
use hosts_formats::FileFormat;
use importers::{ImportFormat, SheetOptions};
use reports::failure::escaped;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use thiserror::Error;

pub(crate) use super::host_ref::HostRef;

/// Subcommands of `router-hosts host`.
#[derive(Subcommand, Debug)]
pub(crate) enum Host {
    /// Add a host or a wildcard
    #[command(after_help = "Examples:
  router-hosts host add nas.lan 10.0.0.7
  router-hosts host add nas.lan 10.0.0.8 --replace
  router-hosts host add 10.0.0.20 radio.lan --alias music.lan --tag home --wait
  router-hosts host add '*.dev.lan' 10.0.0.9
  router-hosts host add scanner.lan 10.2.0.7 --site berlin
  router-hosts host add guest.lan 10.0.0.80 --expires 2h
  router-hosts host add --ip 10.0.0.21 --hostname lamp.lan")]
    Add(Add),
    /// Show one host
    #[command(
        alias = "show",
        after_help = "Example:\n  router-hosts host get nas.lan"
    )]
    Get {
        /// Name or id of the host, or NAME@ADDRESS; that form selects one of several hosts with a name
        #[arg(value_name = "ID|NAME")]
        host: HostRef,
        #[command(flatten)]
        at: At,
        #[command(flatten)]
        read: Read,
    },
    /// Change fields of a host; the others stay
    #[command(alias = "set", after_help = UPDATE_HELP)]
    Update(Update),
    /// Rename a device, with all its addresses and its short alias
    #[command(after_help = RENAME_HELP)]
    Rename(Rename),
    /// Delete a host
    #[command(after_help = "Examples:
  router-hosts host delete nas.lan --missing-ok
  router-hosts host delete '*.dev.lan' --missing-ok
  router-hosts host rm radio.lan@10.0.0.20")]
    Delete(Delete),
    /// List hosts and wildcards, by address and then by name
    #[command(after_help = "Examples:
  router-hosts host list --filter 'tag:lab 10.0.0.0/8' --limit 50
  router-hosts host list --at '2026-12-24 18:00:00'")]
    List(List),
    /// Show the changes of one host
    #[command(after_help = "Example:\n  router-hosts host history nas.lan")]
    History {
        /// Name or id of the host, or NAME@ADDRESS; also of a deleted host, and also an earlier name
        #[arg(value_name = "ID|NAME")]
        host: HostRef,
        #[command(flatten)]
        read: Read,
    },
    /// Search for hosts
    #[command(after_help = "\
Terms, all of which must match:
  nas            part of a hostname, alias, comment, tag or address
  'nas*'         the start of one of these; * stands for any characters
  10.0.0.7       the address; 10.0.0.0/8 a network; ip: may precede both
  name:nas       part of a hostname or alias
  tag:lab        a tag
  comment:attic  part of a comment
  mac:5e:00      part of a MAC address; 'mac:*' finds all reservations
  is:disabled    disabled hosts; is:enabled the others

Example:
  router-hosts host search tag:lab is:disabled")]
    Search {
        /// Search terms
        #[arg(required = true)]
        query: Vec<String>,
        /// Shorten nothing, and also show ids and versions, as in a pipe
        #[arg(long)]
        wide: bool,
        #[command(flatten)]
        at: At,
        #[command(flatten)]
        read: Read,
    },
    /// Import all hosts of a file as one change
    #[command(after_help = IMPORT_HELP)]
    Import(Import),
    /// Export all hosts as a file
    #[command(after_help = EXPORT_HELP)]
    Export {
        /// Format of the file [default: by the suffix of FILE; hosts for .hosts, .txt and none]
        #[arg(long, value_enum, value_name = "FORMAT")]
        to: Option<FileKind>,
        /// Replace this file atomically, instead of writing to standard output
        #[arg(short, long, value_name = "FILE")]
        output: Option<PathBuf>,
        #[command(flatten)]
        at: At,
        #[command(flatten)]
        read: Read,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Add {
    /// Host name or '*.DOMAIN', before or after the address
    #[arg(value_name = "NAME")]
    first: Option<NameOrAddress>,
    /// IPv4 or IPv6 address
    #[arg(value_name = "IP")]
    second: Option<NameOrAddress>,
    /// The address, instead of the argument IP
    #[arg(long, required_unless_present = "first")]
    ip: Option<Address>,
    /// The name, instead of the argument NAME
    #[arg(
        long,
        visible_alias = "name",
        value_name = "NAME",
        value_parser = new_name,
        required_unless_present = "first"
    )]
    hostname: Option<RecordName>,
    /// Additional name; may be repeated
    #[arg(long, value_name = "NAME")]
    pub(crate) alias: Vec<Hostname>,
    /// Tag; may be repeated
    #[arg(long, value_parser = Tag::parse)]
    pub(crate) tag: Vec<Tag>,
    /// Comment
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub(crate) comment: Option<Remark>,
    /// Reserve the address for this device; a static DHCP lease (admins only)
    #[arg(long)]
    pub(crate) mac: Option<hosts::Mac>,
    /// Publish it only on the nodes of this site
    #[arg(long)]
    pub(crate) site: Option<Site>,
    /// Delete it after this time, such as 30min, 2h or 7d
    #[arg(long, value_name = "TIME", value_parser = lifetime, conflicts_with = "site")]
    pub(crate) expires: Option<Lifetime>,
    /// How long resolvers may cache built-in DNS answers, such as 300 or 5m
    #[arg(long, value_name = "TIME", value_parser = ttl)]
    pub(crate) ttl: Option<Ttl>,
    /// Succeed without a change if it exists with these values
    #[arg(long)]
    pub(crate) if_not_exists: bool,
    /// If the name has an address of this family, replace it
    #[arg(long, conflicts_with_all = ["additional", "if_not_exists"])]
    pub(crate) replace: bool,
    /// If the name has an address of this family, keep it, and add this one
    #[arg(long)]
    pub(crate) additional: bool,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

impl Add {
    /// The address and the name, from arguments and flags.
    pub(crate) fn host(&self) -> Result<(Address, RecordName), InvalidHost> {
        let (mut address, mut name) = (self.ip, self.hostname.clone());
        for word in self.first.iter().chain(&self.second) {
            match word {
                NameOrAddress::Address(new) => {
                    if let Some(old) = address.replace(*new) {
                        return Err(InvalidHost::TwoAddresses(old, *new));
                    }
                }
                NameOrAddress::Name(new) => {
                    if let Some(old) = name.replace(new.clone()) {
                        return Err(InvalidHost::TwoNames(old, new.clone()));
                    }
                }
            }
        }
        match (address, name) {
            (Some(address), Some(name)) => Ok((address, name)),
            (None, Some(name)) => Err(InvalidHost::NoAddress(name)),
            (_, None) => Err(InvalidHost::NoName),
        }
    }
}

/// Parses the value of `--ttl`: as in a zone file, or as other durations.
pub(super) fn ttl(text: &str) -> Result<Ttl, hosts::InvalidTtl> {
    text.parse().or_else(|invalid| {
        let time = humantime::parse_duration(text).ok();
        let whole = time.filter(|time| time.subsec_nanos() == 0);
        let ttl = whole.and_then(|time| Ttl::new(time.as_secs().try_into().ok()?));
        ttl.ok_or(invalid)
    })
}

/// Parses the value of `--expires`.
fn lifetime(text: &str) -> Result<Lifetime, String> {
    let time = humantime::parse_duration(text);
    let time = time.map_err(|_| "it must be a time such as 30min, 2h or 7d")?;
    Lifetime::from_seconds(time.as_secs()).map_err(|error| error.to_string())
}

#[derive(Args, Debug)]
pub(crate) struct Rename {
    /// Current host name, or its short alias
    pub(crate) old: Hostname,
    /// New host name; without a dot, it keeps the domain
    pub(crate) new: Hostname,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

#[derive(Args, Debug)]
pub(crate) struct Delete {
    /// Name or id of the host, or NAME@ADDRESS; that form selects one of several hosts with a name
    #[arg(value_name = "ID|NAME")]
    pub(crate) host: HostRef,
    /// Only if the host still has this version (see `host get`)
    #[arg(long, value_name = "VERSION")]
    pub(crate) if_version: Option<Revision>,
    /// Exit with status 0 if the host does not exist
    #[arg(long)]
    pub(crate) missing_ok: bool,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

#[derive(Args, Debug)]
pub(crate) struct Import {
    /// File to import; `-` for standard input
    pub(crate) file: PathBuf,
    /// Format of the file, or its program [default: by its content, else by its suffix, else hosts]
    #[arg(long, value_parser = import_formats(), value_name = "FORMAT")]
    pub(crate) from: Option<ImportFormat>,
    /// What to do if a host with the same address and name exists; move also changes addresses
    #[arg(long, value_enum, default_value_t)]
    pub(crate) conflict: Conflict,
    /// Make the hosts equal to the file: also delete all hosts that it does not contain
    #[arg(long, conflicts_with = "conflict")]
    pub(crate) exact: bool,
    /// Do not ask before --exact deletes all hosts
    #[arg(long, requires = "exact")]
    pub(crate) delete_all: bool,
    /// Do not ask before an outdated export undoes later changes
    #[arg(short, long, hide_short_help = true)]
    pub(crate) yes: bool,
    /// What to do with a file that has invalid lines
    #[arg(long, value_enum, default_value_t)]
    pub(crate) invalid: InvalidLines,
    /// Show every change and the result, but apply none
    #[arg(long, conflicts_with_all = ["wait", "request_id"])]
    pub(crate) dry_run: bool,
    /// As --dry-run, and exit with status 3 if anything would change
    #[arg(long, conflicts_with_all = ["wait", "request_id"])]
    pub(crate) check: bool,
    /// Reject a file that is a symbolic link
    #[arg(long)]
    pub(crate) no_follow_symlinks: bool,
    #[command(flatten)]
    pub(crate) sheet: Box<Sheet>,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

#[derive(Args, Debug)]
pub(crate) struct ImportAll {
    #[command(flatten)]
    pub(crate) import: Import,
    /// Repeat only the changes since this earlier export, and list the conflicts
    #[arg(long, value_name = "FILE", conflicts_with_all = ["from", "conflict", "exact", "invalid", "check", "yes", "request_id", "Sheet"])]
    pub(crate) base: Option<PathBuf>,
}

#[derive(Args, Debug)]
pub(crate) struct Sheet {
    /// CSV: append this domain to each name without a dot
    #[arg(long, value_parser = SheetOptions::parse_domain)]
    domain: Option<Hostname>,
    /// CSV: title or number of the column with the names
    #[arg(long, value_name = "COLUMN")]
    name_column: Option<String>,
    /// CSV: title or number of the column with the IP addresses
    #[arg(long, value_name = "COLUMN")]
    ip_column: Option<String>,
    /// CSV: title or number of the column with the MAC addresses
    #[arg(long, value_name = "COLUMN")]
    mac_column: Option<String>,
}

impl From<Sheet> for SheetOptions {
    fn from(sheet: Sheet) -> Self {
        let Sheet {
            domain,
            name_column,
            ip_column,
            mac_column,
        } = sheet;
        Self {
            domain,
            name_column,
            ip_column,
            mac_column,
        }
    }
}

/// Arguments of `router-hosts export`.
#[derive(Args, Debug)]
pub(crate) struct Export {
    /// Format of the file
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    pub(crate) to: ExportKind,
    /// With --to yaml: the owner of the file [default: main]
    #[arg(long, value_name = "NAME")]
    pub(crate) owner: Option<hosts::Owner>,
    /// Replace this file atomically, instead of writing to standard output
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) at: At,
    #[command(flatten)]
    pub(crate) read: Read,
}

/// The value of `export --to`.
#[derive(ValueEnum, Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum ExportKind {
    /// All fields, for `router-hosts import`
    #[default]
    Json,
    /// Only what a person declares, for `router-hosts apply`
    Yaml,
    /// Settings of dnsmasq 2.86 or later
    Dnsmasq,
    /// The lists of pihole.toml, for Pi-hole 6
    Pihole,
    /// Local zones and local data of Unbound
    Unbound,
}

/// The value of `host export --to`.
#[derive(ValueEnum, Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum FileKind {
    /// Lines of `ADDRESS NAME…`, as in /etc/hosts
    Hosts,
    /// A list of objects, or one object per line
    Json,
    /// A header with column names, then records
    Csv,
}

impl FileKind {
    /// The format with this name, else by the suffix of the file.
    pub(crate) fn of(named: Option<Self>, file: Option<&Path>) -> FileFormat {
        match named {
            Some(Self::Hosts) => FileFormat::Hosts,
            Some(Self::Json) => FileFormat::Json,
            Some(Self::Csv) => FileFormat::Csv,
            None => {
                let suffix = file.and_then(Path::extension);
                FileFormat::of_suffix(suffix.and_then(|suffix| suffix.to_str()))
            }
        }
    }
}

/// The suffix of an output file names no format.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error(
    "cannot tell the format of {file}: .hosts, .txt and no suffix are hosts files, \
     .json (.jsonl, .ndjson) is JSON, .csv is CSV"
)]
pub(crate) struct UnknownSuffix {
    file: String,
}

impl FileKind {
    /// The format for an output file. An unknown suffix is an error, and not a hosts file: that format would lose tags
    /// and disabled hosts.
    pub(crate) fn to_write(
        named: Option<Self>,
        file: Option<&Path>,
    ) -> Result<FileFormat, UnknownSuffix> {
        let format = Self::of(named, file);
        let suffix = file.and_then(Path::extension).map(OsStr::to_string_lossy);
        let known = suffix.as_ref().is_none_or(|suffix| {
            let plain = ["hosts", "txt"];
            plain.iter().any(|known| suffix.eq_ignore_ascii_case(known))
        });
        match file {
            Some(file) if named.is_none() && format == FileFormat::Hosts && !known => {
                let file = escaped(&file.display().to_string());
                Err(UnknownSuffix { file })
            }
            _ => Ok(format),
        }
    }
}

const RENAME_HELP: &str = "\
All hosts with the name, such as one for IPv4 and one for IPv6, are renamed in one change.
An alias that equals the first label follows: tv.lan with tv becomes telly.lan with telly.
Other aliases, the reservation and DNS records stay as they are.

Example:
  router-hosts host rename tv.lan telly.lan";

const UPDATE_HELP: &str = "\
--add-alias, --remove-alias, --add-tag and --remove-tag keep the other aliases and tags,
also those that others add at the same time. The command lists what it has changed on
standard error; with JSON or CSV only what it has removed.

Examples:
  router-hosts host update nas.lan --add-alias files.lan
  router-hosts host update nas.lan --ip 10.0.0.8
  router-hosts host update nas.lan@10.0.0.8 --remove-tag home
  router-hosts host update '*.dev.lan' --ip 10.0.0.10
  router-hosts host update guest.lan --expires 1w
  router-hosts host update nas.lan --comment '' --clear-tags --if-version 41";

const IMPORT_HELP: &str = "\
JSON and CSV have the keys ip_address and hostname, and may have aliases, tags,
comment and disabled; lists in CSV are separated by `;`. A row with the id of an
existing host changes that host. A host keeps the fields whose columns the file
lacks. The cluster sets version and times.

A file of another program becomes hosts; the report lists the records that a hosts
file cannot represent. It also lists skipped lines that differ from the existing host.
`router-hosts import` takes wildcards and other records, too.

If --exact deletes all hosts, the command asks first.
Without a terminal it fails, unless --delete-all is given. So does an export that
would undo later changes, unless --yes is given.

Examples:
  router-hosts host import home.hosts
  router-hosts host import hosts.csv --dry-run --conflict strict
  router-hosts host import home.hosts --exact --dry-run
  curl -s https://example.com/hosts | router-hosts host import - --invalid skip";

const EXPORT_HELP: &str = "\
A hosts file contains the hosts that the answering node publishes, with their comments.
It has no disabled hosts, tags, sites, checks, ids, versions and times; a message on
standard error counts what is omitted. JSON and CSV contain all fields.
No format contains DNS records: `router-hosts export` writes hosts and records.
Other suffixes of FILE need --to. Without FILE, -f json and -f csv select the format, too.

Examples:
  router-hosts host export -o hosts.json
  router-hosts host export --to csv | sort";

#[derive(Args, Debug)]
pub(crate) struct Update {
    /// Name or id of the host, or NAME@ADDRESS; that form selects one of several hosts with a name
    #[arg(value_name = "ID|NAME")]
    pub(crate) host: HostRef,
    #[command(flatten)]
    pub(crate) fields: Fields,
    /// Only if the host still has this version (see `host get`)
    #[arg(long, value_name = "VERSION")]
    pub(crate) if_version: Option<Revision>,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

/// The fields that an update changes; at least one.
#[derive(Args, Debug)]
#[group(required = true, multiple = true)]
pub(crate) struct Fields {
    /// New address
    #[arg(long)]
    pub(crate) ip: Option<Address>,
    /// New host name; an alias that equals its first label follows
    #[arg(long, visible_alias = "name", value_name = "NAME")]
    pub(crate) hostname: Option<Hostname>,
    /// Add an additional name; may be repeated
    #[arg(long, value_name = "NAME", conflicts_with_all = ["alias", "clear_aliases"])]
    pub(crate) add_alias: Vec<Hostname>,
    /// Remove an additional name; may be repeated
    #[arg(long, value_name = "NAME", conflicts_with_all = ["alias", "clear_aliases"])]
    pub(crate) remove_alias: Vec<Hostname>,
    /// Replace all additional names; may be repeated
    #[arg(long, value_name = "NAME")]
    pub(crate) alias: Vec<Hostname>,
    /// Remove all additional names
    #[arg(long, conflicts_with = "alias")]
    pub(crate) clear_aliases: bool,
    /// Add a tag; may be repeated
    #[arg(long, value_name = "TAG", value_parser = Tag::parse, conflicts_with_all = ["tag", "clear_tags"])]
    pub(crate) add_tag: Vec<Tag>,
    /// Remove a tag; may be repeated
    #[arg(long, value_name = "TAG", value_parser = Tag::parse, conflicts_with_all = ["tag", "clear_tags"])]
    pub(crate) remove_tag: Vec<Tag>,
    /// Replace all tags; may be repeated
    #[arg(long, value_parser = Tag::parse)]
    pub(crate) tag: Vec<Tag>,
    /// Remove all tags
    #[arg(long, conflicts_with = "tag")]
    pub(crate) clear_tags: bool,
    /// New comment; '' removes it
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub(crate) comment: Option<Remark>,
    /// Reserve the address for this device; a static DHCP lease (admins only)
    #[arg(long)]
    pub(crate) mac: Option<hosts::Mac>,
    /// Remove the MAC address; this ends the reservation (admins only)
    #[arg(long, conflicts_with = "mac")]
    pub(crate) clear_mac: bool,
    /// Publish it only on the nodes of this site
    #[arg(long)]
    pub(crate) site: Option<Site>,
    /// Publish it on all nodes
    #[arg(long, conflicts_with = "site")]
    pub(crate) clear_site: bool,
    /// How long resolvers may cache built-in DNS answers, such as 300 or 5m
    #[arg(long, value_name = "TIME", value_parser = ttl)]
    pub(crate) ttl: Option<Ttl>,
    /// Use the default TTL
    #[arg(long, conflicts_with = "ttl")]
    pub(crate) clear_ttl: bool,
    /// Delete it so long from now; such as 30min, 2h or 1w
    #[arg(long, value_name = "TIME", value_parser = lifetime, conflicts_with = "site")]
    pub(crate) expires: Option<Lifetime>,
    /// Remove its expiry time, and keep the host
    #[arg(long, conflicts_with = "expires")]
    pub(crate) clear_expires: bool,
    /// Enable the host
    #[arg(long, conflicts_with = "disable")]
    pub(crate) enable: bool,
    /// Disable the host: it is kept, but not published
    #[arg(long)]
    pub(crate) disable: bool,
}

#[derive(Args, Debug)]
pub(crate) struct List {
    /// Only hosts that match these terms (see `host search`)
    #[arg(long, value_name = "QUERY")]
    pub(crate) filter: Option<String>,
    /// Maximum number of hosts
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    pub(crate) limit: Option<i32>,
    /// Number of hosts to skip first
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(0..))]
    pub(crate) offset: Option<i32>,
    /// Shorten nothing, and also show ids and versions, as in a pipe
    #[arg(long)]
    pub(crate) wide: bool,
    #[command(flatten)]
    pub(crate) at: At,
    #[command(flatten)]
    pub(crate) read: Read,
}

/// Flags of every read.
#[derive(Args, Clone, Debug)]
pub(crate) struct Read {
    /// How current the answer must be [default: linearizable]
    #[arg(long, value_enum)]
    pub(crate) consistency: Option<Consistency>,
}

/// Flags of every change.
#[derive(Args, Clone, Debug)]
pub(crate) struct Change {
    /// Request id; a retry with the same id is applied once [default: random]
    #[arg(long, value_name = "ID")]
    pub(crate) request_id: Option<RequestId>,
    /// Log index before the first attempt; 0 if unknown
    #[arg(long, value_name = "INDEX", requires = "request_id")]
    pub(crate) request_since: Option<Revision>,
    #[command(flatten)]
    pub(crate) waits: Waits,
}

/// The flag of a change that may edit a followed name.
#[derive(Args, Copy, Clone, Debug)]
pub(crate) struct Moves {
    /// Move followed names to the cluster without asking; a host changes with its wildcard
    #[arg(long = "move", id = "move")]
    pub(crate) is_permitted: bool,
}

/// The flags with which a change waits.
#[derive(Args, Copy, Clone, Debug)]
pub(crate) struct Waits {
    /// Wait until the change is published; with =committed only for its commit, as without this flag
    #[arg(
        long,
        value_enum,
        value_name = "STATE",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "published"
    )]
    pub(crate) wait: Option<Wait>,
    /// With --wait: fail if a node is unreachable
    #[arg(long, requires = "wait")]
    pub(crate) require_all: bool,
}

/// The value of `--comment`; an empty text removes the comment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Remark(pub(crate) Option<Comment>);

impl FromStr for Remark {
    type Err = InvalidText;

    fn from_str(text: &str) -> Result<Self, InvalidText> {
        Comment::parse_optional(text).map(Self)
    }
}

/// Parses the value of `--from`: a format of this program, or another program.
fn import_formats() -> impl TypedValueParser<Value = ImportFormat> {
    let value = |format: ImportFormat| PossibleValue::new(format.as_str()).help(format.words());
    PossibleValuesParser::new(ImportFormat::all().map(value)).try_map(|name| name.parse())
}
