//! Arguments of `router-hosts record`.

use super::history::At;
use super::host::{Change, Import, Read, Remark};
use clap::{Args, Subcommand, ValueEnum};
use hosts::{RecordName, RecordType, Tag, Ttl};
use std::path::PathBuf;

/// Subcommands of `router-hosts record`.
#[derive(Subcommand, Debug)]
pub(crate) enum Record {
    /// Add a record
    #[command(after_help = ADD_HELP)]
    Add(Add),
    /// List records, by name
    #[command(
        visible_alias = "ls",
        after_help = "Examples:
  router-hosts record list
  router-hosts record list apps.lan --type TXT"
    )]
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
    #[command(visible_aliases = ["rm", "remove"], after_help = "Examples:
  router-hosts record delete files.lan CNAME
  router-hosts record delete '*.apps.lan' A 10.0.0.9")]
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

#[derive(Args, Debug)]
pub(crate) struct Add {
    /// Name; '*.DOMAIN' stands for the names below the domain
    pub(crate) name: RecordName,
    /// A, AAAA, CNAME, TXT, SRV, MX or PTR
    #[arg(value_name = "TYPE")]
    pub(crate) kind: RecordType,
    /// Data, as in a zone file
    #[arg(required = true)]
    pub(crate) data: Vec<String>,
    /// How long resolvers may keep the answer, such as 300 or 5m [default: 60]
    #[arg(long, value_name = "TIME")]
    pub(crate) ttl: Option<Ttl>,
    /// Tag; may be repeated
    #[arg(long, value_parser = Tag::parse)]
    pub(crate) tag: Vec<Tag>,
    /// Comment
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub(crate) comment: Option<Remark>,
    #[command(flatten)]
    pub(crate) change: Change,
}

#[derive(Args, Debug)]
pub(crate) struct Delete {
    /// Name, as in `record list`
    pub(crate) name: RecordName,
    /// Type of the records
    #[arg(value_name = "TYPE")]
    pub(crate) kind: RecordType,
    /// Only the record with this data
    pub(crate) data: Vec<String>,
    /// Exit with status 0 if there is no such record
    #[arg(long)]
    pub(crate) missing_ok: bool,
    #[command(flatten)]
    pub(crate) change: Change,
}

pub(crate) const HELP: &str = "\
Records are what a hosts file cannot express. The DNS port of each node answers them,
and `dns connect` makes the resolver ask it.

Examples:
  router-hosts record add '*.apps.lan' A 10.0.0.9
  router-hosts record list";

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
The file is JSON, with every field of the hosts, failover names and records.
`router-hosts import --exact` reads it back. Access, history and snapshots are only in a backup.

Examples:
  router-hosts export -o names.json
  router-hosts export --consistency local";

pub(crate) const IMPORT_ALL_HELP: &str = "\
The file is one that `host import` or `record import` reads. Of a file of another program, names
with an address and their aliases become hosts; wildcards, other aliases, TXT, MX and SRV become
records. The report lists the rest.

--exact also deletes the records that the file does not contain, except with a hosts file, CSV,
and JSON without records that is not a file of `router-hosts export`.

Examples:
  router-hosts export | router-hosts import - --exact --check
  router-hosts import home.hosts --dry-run
  curl -s https://example.com/dnsmasq.conf | router-hosts import -";

const ADD_HELP: &str = "\
A and AAAA of a name without a wildcard add a host. A text needs no quotes of its own, and
is split after 255 bytes; write `--` before one that begins with `-`. DHCID, CAA, SSHFP,
TLSA, SVCB and HTTPS have the form of RFC 3597: '\\# LENGTH HEX'.

Examples:
  router-hosts record add '*.apps.lan' A 10.0.0.9
  router-hosts record add files.lan CNAME nas.lan
  router-hosts record add _smb._tcp.lan SRV 0 0 445 nas.lan --ttl 5m
  router-hosts record add nas.lan TXT 'rack 2'";
