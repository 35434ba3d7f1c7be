//! Arguments of `router-hosts record`.

use super::history::At;
use super::host::{Change, Import, Moves, Read, Remark, ttl};
use clap::{Args, Subcommand, ValueEnum};
use hosts::{Address, Data, InvalidRecord, RecordName, RecordType, Tag, Ttl};
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// Subcommands of `router-hosts record`.
#[derive(Subcommand, Debug)]
pub(crate) enum Record {
    /// Add a record
    #[command(after_help = ADD_HELP)]
    Add(Add),
    /// Change the data or other fields of a record, as one change
    #[command(after_help = UPDATE_HELP)]
    Update(Update),
    /// List records, by name
    #[command(after_help = "Examples:
  router-hosts record list
  router-hosts record list apps.lan --type TXT")]
    List {
        /// Only the records of this name and of the names below it
        name: Option<RecordName>,
        /// Only records of this type
        #[arg(long = "type", value_name = "TYPE")]
        kind: Option<RecordType>,
        #[command(flatten)]
        at: At,
        #[command(flatten)]
        read: Read,
    },
    /// Delete the records of a name and type, or one of them
    #[command(after_help = "Examples:
  router-hosts record delete files.lan CNAME
  router-hosts record delete '*.apps.lan' 10.0.0.10")]
    Delete(Delete),
    /// Import the records of a file as one change
    #[command(
        after_help = IMPORT_HELP,
        mut_arg("exact", |arg| arg.help(EXACT)),
        mut_arg("conflict", |arg| arg.help(CONFLICT)),
        mut_arg("delete_all", |arg| arg.help(DELETE_ALL))
    )]
    Import(Import),
    /// Export all records as a file
    #[command(after_help = EXPORT_HELP)]
    Export {
        /// Format of the file [default: json for a FILE that ends with .json, else zone]
        #[arg(long, value_enum, value_name = "FORMAT")]
        to: Option<RecordFile>,
        /// Replace this file atomically, instead of writing to standard output
        #[arg(short, long, value_name = "FILE")]
        output: Option<PathBuf>,
        #[command(flatten)]
        at: At,
        #[command(flatten)]
        read: Read,
    },
}

/// The value of `--to`.
#[derive(ValueEnum, Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum RecordFile {
    /// Lines of a zone file, without tags and disabled records
    Zone,
    /// A list of objects with all fields
    Json,
}

impl RecordFile {
    /// The format with this name, else by the suffix of the file.
    pub(crate) fn of(named: Option<Self>, file: Option<&Path>) -> Self {
        match (named, file.and_then(Path::extension)) {
            (Some(format), _) => format,
            (None, Some(suffix)) if suffix.eq_ignore_ascii_case("json") => Self::Json,
            (None, _) => Self::Zone,
        }
    }
}

#[derive(Args, Debug)]
pub(crate) struct Add {
    /// Name; '*.DOMAIN' stands for the names below the domain
    pub(crate) name: RecordName,
    /// A, AAAA, CNAME, TXT, SRV, MX or PTR; an address needs no type
    #[arg(value_name = "TYPE|IP")]
    pub(crate) first: TypeOrAddress,
    /// Data, as in a zone file
    pub(crate) data: Vec<String>,
    /// How long resolvers may keep the answer, such as 300 or 5m [default: 60]
    #[arg(long, value_name = "TIME", value_parser = ttl)]
    pub(crate) ttl: Option<Ttl>,
    /// Tag; may be repeated
    #[arg(long, value_parser = Tag::parse)]
    pub(crate) tag: Vec<Tag>,
    /// Comment
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub(crate) comment: Option<Remark>,
    /// Succeed without a change if it exists with these values
    #[arg(long)]
    pub(crate) if_not_exists: bool,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

#[derive(Args, Debug)]
pub(crate) struct Update {
    /// Name, as in `record list`
    pub(crate) name: RecordName,
    /// Type of the record, or its new address
    #[arg(value_name = "TYPE|IP")]
    pub(crate) first: Option<TypeOrAddress>,
    /// New data, as in a zone file
    pub(crate) data: Vec<String>,
    /// Present data: it selects the record, and a concurrent change is not overwritten
    #[arg(long, value_name = "DATA", allow_hyphen_values = true)]
    pub(crate) old: Option<String>,
    /// How long resolvers may keep the answer, such as 300 or 5m
    #[arg(long, value_name = "TIME", value_parser = ttl)]
    pub(crate) ttl: Option<Ttl>,
    /// Use the default TTL
    #[arg(long, conflicts_with = "ttl")]
    pub(crate) clear_ttl: bool,
    /// Replace all tags; may be repeated
    #[arg(long, value_parser = Tag::parse)]
    pub(crate) tag: Vec<Tag>,
    /// Remove all tags
    #[arg(long, conflicts_with = "tag")]
    pub(crate) clear_tags: bool,
    /// New comment; '' removes it
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub(crate) comment: Option<Remark>,
    /// Enable the record
    #[arg(long, conflicts_with = "disable")]
    pub(crate) enable: bool,
    /// Disable the record: it is kept, but not answered
    #[arg(long)]
    pub(crate) disable: bool,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

/// The argument after the name of a record. An address stands for its type and itself.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct TypeOrAddress(RecordType, Option<Address>);

impl TypeOrAddress {
    /// The type, and the data of this argument and the `rest`, if there is any.
    pub(crate) fn with(self, mut rest: Vec<String>) -> (RecordType, Option<String>) {
        if let Some(address) = self.1 {
            rest.insert(0, address.to_string());
        }
        (self.0, (!rest.is_empty()).then(|| rest.join(" ")))
    }
}

impl FromStr for TypeOrAddress {
    type Err = InvalidRecord;

    fn from_str(text: &str) -> Result<Self, InvalidRecord> {
        if !text.contains(':') && !text.starts_with(|c: char| c.is_ascii_digit()) {
            return Ok(Self(text.parse()?, None));
        }
        let address: Address = text.parse()?;
        Ok(Self(Data::from(address).kind(), Some(address)))
    }
}

#[derive(Args, Debug)]
pub(crate) struct Delete {
    /// Name, as in `record list`
    pub(crate) name: RecordName,
    /// Type of the records, or the address of one
    #[arg(value_name = "TYPE|IP")]
    pub(crate) first: TypeOrAddress,
    /// Only the record with this data
    pub(crate) data: Vec<String>,
    /// Exit with status 0 if there is no such record
    #[arg(long)]
    pub(crate) missing_ok: bool,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

pub(crate) const HELP: &str = "\
Records are what a hosts file cannot express. Each node's built-in DNS server answers them,
and `dns connect` makes the resolver ask it.

Examples:
  router-hosts record add '*.apps.lan' A 10.0.0.9
  router-hosts record list";

const UPDATE_HELP: &str = "\
The record keeps its id, name and type. The type is needed only before new data that is no
address, or if the name has records of several types.

Examples:
  router-hosts record update '*.apps.lan' 10.0.0.10
  router-hosts record update files.lan CNAME storage.lan --ttl 1h --comment moved
  router-hosts record update nas.lan TXT 'rack 3' --old 'rack 2'";

const EXACT: &str = "Also delete all records that the file does not contain";
const CONFLICT: &str = "What to do if the same record exists";
const DELETE_ALL: &str = "Do not ask before --exact deletes all records";

const IMPORT_HELP: &str = "\
The file has lines of a zone file or JSON, as `record export` writes them, or is that of another
program. Its hosts are not imported: `router-hosts import` takes both.

Examples:
  router-hosts record export | router-hosts record import - --dry-run
  router-hosts record export --to json | router-hosts record import - --exact";

const EXPORT_HELP: &str = "\
Examples:
  router-hosts record export
  router-hosts record export -o records.json";

pub(crate) const EXPORT_ALL_HELP: &str = "\
JSON has every field of the hosts, failover names and records.
`router-hosts import --exact` reads it back. Access, routers, history and snapshots are
only in a backup.

With the settings for a resolver, that resolver answers the names without router-hosts.
What its format cannot express is listed on standard error, and at the end of the file.

Examples:
  router-hosts export -o names.json
  router-hosts export --to dnsmasq -o names.conf
  router-hosts export --consistency local";

pub(crate) const IMPORT_ALL_HELP: &str = "\
The file is one that `host import` or `record import` reads. Of a file of another program, names
with an address and their aliases become hosts; wildcards, other aliases, TXT, MX and SRV become
records. The report lists the rest.

--exact also deletes the records that the file does not contain, except with a hosts file, CSV,
and JSON without records that is not a file of `router-hosts export`. For a file in Git, use
`router-hosts apply`: it compares every field, and keeps the names of other writers.

--base merges the saved hosts of a node. It takes back no change of the cluster, and renames
saved-hosts-X.json to merged-hosts-X.json.

Examples:
  router-hosts export | router-hosts import - --exact --check
  router-hosts import home.hosts --dry-run
  printf 'Server,Static IP\\nOffice PC,10.0.0.31\\n' | router-hosts import - --domain lan --dry-run
  curl -s https://example.com/dnsmasq.conf | router-hosts import -";

const ADD_HELP: &str = "\
A and AAAA of a name without a wildcard add a host. A text needs no quotes of its own, and
is split after 255 bytes; write `--` before one that begins with `-`. CAA, DHCID, HTTPS,
SSHFP, SVCB and TLSA are written as in a zone file, such as HTTPS 1 . alpn=h2 port=8443.

Examples:
  router-hosts record add '*.apps.lan' 10.0.0.9
  router-hosts record add files.lan CNAME nas.lan
  router-hosts record add _smb._tcp.lan SRV 0 0 445 nas.lan --ttl 5m
  router-hosts record add nas.lan TXT 'rack 2'";
