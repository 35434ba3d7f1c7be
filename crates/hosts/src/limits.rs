//! All limits of this crate, each with its reason.

use std::time::Duration;

/// Hosts in one projection, disabled ones included. Resolvers already need seconds to reload 300,000 lines; a million
/// records still fit into the memory of a small server.
pub const HOSTS_MAX: usize = 1_000_000;

/// Records in one projection, disabled ones included. The servers file of dnsmasq is rendered whole after each change.
pub const RECORDS_MAX: usize = 10_000;

/// The most CNAME records in one answer.
pub const CNAMES_MAX: usize = 8;

/// The longest line in a settings file for dnsmasq, which reads what follows 1,024 bytes as another line.
pub const DNSMASQ_LINE_BYTES_MAX: usize = 1000;

/// Bytes of the data of one record: a DKIM key of 4,096 bits fits twice.
pub const RECORD_BYTES_MAX: usize = 2048;

/// Bytes of that data as text, in which a byte takes up to four characters.
pub const RECORD_TEXT_BYTES_MAX: usize = 5 * RECORD_BYTES_MAX;

/// Aliases of one host. More names belong into a DNS zone, and would spread one host over too many lines.
pub const ALIASES_MAX: usize = 64;

/// Tags of one host: enough to group by site, owner and purpose, and few enough for a table.
pub const TAGS_MAX: usize = 32;

/// Characters of one tag. Tags are words, not sentences.
pub const TAG_CHARS_MAX: usize = 64;

/// Bytes of one comment: one paragraph. Longer texts belong into documentation.
pub const COMMENT_BYTES_MAX: usize = 1024;

/// Bytes of a host name in text form (RFC 1035, 2.3.4: 255 on the wire, so 253 written).
pub const HOSTNAME_BYTES_MAX: usize = 253;

/// Bytes of one label (RFC 1035, 2.3.4).
pub const LABEL_BYTES_MAX: usize = 63;

/// Bytes of a host name before its conversion to ASCII: four for each of 253 characters.
pub const HOSTNAME_INPUT_BYTES_MAX: usize = 4 * HOSTNAME_BYTES_MAX;

/// Characters of a request id: enough for a UUID, a ULID or a path-like id of a pipeline.
pub const REQUEST_ID_CHARS_MAX: usize = 128;

/// Characters of the name of an actor, which comes from a certificate.
pub const ACTOR_NAME_CHARS_MAX: usize = 128;

/// Requests whose answers are kept for retries: at ten writes per second, those of 27 minutes. Under full load it is two
/// seconds, and a later retry is answered with "outcome unknown". An import is one request.
pub const REQUESTS_MAX: usize = 16_384;

/// Rows of one import: twice the largest block list in common use.
pub const IMPORT_ROWS_MAX: usize = 200_000;

/// Events of one change: an import that replaces all rows, each in five fields.
pub const CHANGE_EVENTS_MAX: usize = 5 * IMPORT_ROWS_MAX;

/// Conflicts, warnings or errors listed in one answer; the rest is only counted. 100 lines fill a screen or two.
pub const LISTED_MAX: usize = 100;

/// Hosts that the rejection of an undo names: its message must fit into the headers of a response.
pub const UNDO_NAMES_MAX: usize = 10;

/// The longest lifetime of a host: 10 years.
pub const LIFETIME_MAX: Duration = Duration::from_secs(3653 * 24 * 60 * 60);

/// Hosts that one expiry deletes: few enough for the history to keep them, so that it can be undone.
pub const EXPIRED_AT_ONCE_MAX: usize = 200;

/// Errors after which the rest of an imported file is not checked: ten times those that are listed. More are
/// not corrected before the next attempt, and a large file of another kind is rejected at once.
pub const FILE_ERRORS_MAX: usize = 1000;

/// Bytes of one change in the log: an import of the maximum of rows, with names, tags and a comment of 270 bytes each.
pub const CHANGE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Bytes of an imported file: the export of the largest import. In JSON, the keys, id and times of a host take 230 bytes.
pub const FILE_BYTES_MAX: usize = 128 * 1024 * 1024;

/// Bytes of a text that is no export, such as the file of another program: the maximum of rows at 160 bytes, five times
/// the length of a line in block lists.
pub const TEXT_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Bytes by which the encoding of a file is guessed, from the first one that is not ASCII: about 1,000 hosts. The guess
/// tries each byte in 27 encodings, which takes longer than parsing it.
pub const ENCODING_SAMPLE_BYTES_MAX: usize = 64 * 1024;

/// Bytes of one line of an imported hosts file, without its end. Older versions of `CoreDNS` have the same limit.
pub const FILE_LINE_BYTES_MAX: usize = 64 * 1024;

/// Bytes of one record of an imported JSON or CSV file. A host with all names and tags at their maximum length, in any
/// script, needs three quarters of it.
pub const FILE_RECORD_BYTES_MAX: usize = 128 * 1024;

/// Columns of an imported CSV file: three times those of an export.
pub const FILE_COLUMNS_MAX: usize = 32;

/// Keys of an object in an imported JSON file. Inventory programs export about a hundred for each device.
pub const FILE_KEYS_MAX: usize = 1024;

/// Lines with text in which the header of a CSV file is searched. Titles and notes above a table need fewer.
pub const HEADER_LINES_MAX: usize = 20;

/// Names of unknown columns or keys that a warning lists; the rest is only counted. More do not fit on a line.
pub const SKIPPED_FIELDS_LISTED: usize = 10;

/// Characters of a JSON parser's message that an error repeats: the message may quote the file.
pub const PARSER_WORDS_CHARS_MAX: usize = 160;

/// Bytes of one piece of an export: the size that gRPC clients expect in a message.
pub const EXPORT_PIECE_BYTES: usize = 64 * 1024;

/// Bytes of one rendered line, without its end. musl reads 511 bytes at a time and treats the rest of a longer line as
/// a new one.
pub const RENDERED_LINE_BYTES_MAX: usize = 500;

/// Names on one rendered line. Windows ignores the tenth and all others.
pub const RENDERED_NAMES_MAX: usize = 9;

/// Bytes of a query: enough for a long list of terms.
pub const QUERY_BYTES_MAX: usize = 1024;

/// Terms of a query. Every host is compared with every term.
pub const QUERY_TERMS_MAX: usize = 16;

/// Characters of the name or trigger of a snapshot: the width of a table column.
pub const LABEL_CHARS_MAX: usize = 64;

/// Upper limit of named snapshots for any configuration: three a day for a year. Some lookups scan all of them.
pub const SNAPSHOTS_MAX: usize = 1000;

/// Upper limit of the snapshots of users. It leaves room for the scheduled ones, and for a rollback to an automatic one.
pub const USER_SNAPSHOTS_MAX: usize = SNAPSHOTS_MAX - SCHEDULED_SNAPSHOTS_KEPT - 2;

/// Default maximum of the snapshots of users, and of the automatic ones before changes.
pub const SNAPSHOTS_KEPT: usize = 50;

/// Scheduled snapshots, beside the others: two weeks of daily ones.
pub const SCHEDULED_SNAPSHOTS_KEPT: usize = 14;

/// Upper limit of the size of named snapshots in memory, in bytes, for any configuration: all old records of
/// [`SNAPSHOT_ROWS_MAX`].
pub const SNAPSHOT_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// Default maximum of the size of named snapshots in bytes: some 50,000 changed or deleted hosts, which fit on a router
/// with 64 MB.
pub const SNAPSHOT_BYTES_KEPT: usize = 16 * 1024 * 1024;

/// Default age at which automatic snapshots are deleted: 30 days.
pub const SNAPSHOT_AGE_KEPT: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// Upper limit of changes in the history for any configuration. Each needs its request, so there cannot be more than in
/// the request table.
pub const HISTORY_CHANGES_MAX: usize = REQUESTS_MAX;

/// Default maximum of changes in the history: one every 15 minutes for three months.
pub const HISTORY_CHANGES_KEPT: usize = 10_000;

/// Upper limit of the history's size in memory, in bytes, for any configuration. Records that it shares with other
/// tables are counted, too.
pub const HISTORY_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Default maximum of the history's size in bytes: some 8,000 changes, which fit on a router with 64 MB.
pub const HISTORY_BYTES_KEPT: usize = 4 * 1024 * 1024;

/// Default age at which changes are removed from the history: 90 days.
pub const HISTORY_AGE_KEPT: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// Bytes of one change in the history: some 4,000 new hosts. Of a larger change, only the number of hosts is kept.
pub const HISTORY_CHANGE_BYTES_MAX: usize = 1024 * 1024;

/// Bytes of the first row of a history entry with more than one host. The state store writes up to 17 neighbouring rows
/// together, and a flush must stay below 128 KiB.
pub(crate) const HISTORY_FIRST_ROW_BYTES: usize = 1024;

/// Bytes of each further row, which the state store writes with up to 16 others. Two records with the maximum in every
/// field have 52 KiB.
pub(crate) const HISTORY_ROW_BYTES: usize = 7 * 1024;

/// Old records in all named snapshots together, each of some 300 bytes in memory: enough to replace all hosts twice.
/// Above it, the leader deletes older snapshots.
pub const SNAPSHOT_ROWS_MAX: usize = 2 * HOSTS_MAX;

/// Commands in one edit session: enough for a script. Each has a row in the session's request table, which holds more
/// ([`REQUESTS_MAX`]) and so never removes one. Larger changes can be imported, which is one command.
pub const SESSION_COMMANDS_MAX: u32 = 10_000;

/// Bytes of all commands in one edit session: a large import. The first command is always accepted, as outside of a
/// session.
pub const SESSION_BYTES_MAX: usize = TEXT_BYTES_MAX;

/// Lower limit of the configured idle limit of edit sessions: users need time to think.
pub const SESSION_IDLE_MIN: Duration = Duration::from_secs(60);

/// Upper limit of the configured idle limit of edit sessions: an unused session blocks other users.
pub const SESSION_IDLE_MAX: Duration = Duration::from_secs(60 * 60);

/// Default idle limit of edit sessions.
pub const SESSION_IDLE: Duration = Duration::from_secs(15 * 60);

/// Certificate authorities in the trust table: some are made by hand, the others have succeeded each other.
pub const AUTHORITIES_MAX: usize = 8;

/// Replaced authorities that stay in the trust table. A node or client can miss as many replacements.
pub const REPLACED_AUTHORITIES_KEPT: usize = 3;

/// Bytes of the certificate of an authority: four times those of one with an RSA key of 4,096 bits.
pub const AUTHORITY_BYTES_MAX: usize = 8 * 1024;

/// Accounts in the trust table.
pub const ACCOUNTS_MAX: usize = 64;

/// Tokens in the trust table, also those that have ended.
pub const TOKENS_MAX: usize = 128;

/// Characters in the name of an account or a token.
pub const LOGIN_NAME_CHARS_MAX: usize = 64;

/// Upper limit of the time for which a token with an end is accepted: ten years.
pub const TOKEN_TIME_MAX: Duration = Duration::from_secs(3653 * 24 * 60 * 60);

/// How long a revoked token still limits its identity to its domain: longer than any call lasts.
pub const REVOKED_TOKEN_KEPT: Duration = Duration::from_secs(60 * 60);

/// Bytes of the root for browsers with its cross-certificates: enough for 8 authorities with RSA keys of 4,096 bits.
pub const WEB_ROOT_BYTES_MAX: usize = 16 * 1024;

/// Invitations in the trust table. A used one makes place for a new one.
pub const INVITATIONS_MAX: usize = 64;

/// Default time for which an invitation is accepted: enough to walk to another machine.
pub const INVITATION_TIME: Duration = Duration::from_secs(15 * 60);

/// Upper limit of the time for which an invitation is accepted: a week.
pub const INVITATION_TIME_MAX: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// How long after its end a used invitation is kept: a machine that uses a further one is recognised by its key, and
/// others learn when and by whom it was used.
pub const INVITATION_USE_KEPT: Duration = Duration::from_secs(24 * 60 * 60);

/// Pinned keys in the trust table. Those of revoked identities stay while their certificates could count again.
pub const PINNED_KEYS_MAX: usize = 1024;

/// How long after its revocation an identity may have a certificate that the cluster would renew: 400 days in which a
/// node that was cut off has renewed it, the 400 days of its validity, and 400 days after its end.
pub const REVOCATION_KEPT: Duration = Duration::from_secs(1200 * 24 * 60 * 60);

/// Characters of the name of a node.
pub const NODE_NAME_CHARS_MAX: usize = 64;

/// Hosts with a site or a role in a failover name. Each write of a hosts file selects among all of them.
pub const POLICY_HOSTS_MAX: usize = 1000;

/// Hosts that have one name with a policy, and so also the highest priority. Each selection reads all of them.
pub const POLICY_NAME_HOSTS_MAX: usize = 64;

/// Sticky pools that have lost all their hosts: enough for one change that deletes as many names of two addresses as
/// there can be.
pub const EMPTY_STICKY_POOLS_MAX: usize = POLICY_HOSTS_MAX / 2;

/// The lists of one name that a host can be in.
pub const HOST_LISTS_MAX: usize = 8;

/// Targets of checks. Every node probes them, and has a connection to each while it does.
pub const TARGETS_MAX: usize = 100;

/// Probes that all checks together need in a second: all targets twice, which a router sends beside its other work.
pub const PROBES_PER_SECOND_MAX: u32 = 200;

/// Characters of the path of an HTTP check: enough for a query.
pub const CHECK_PATH_CHARS_MAX: usize = 256;

/// Ranges of the statuses that pass an HTTP check.
pub const CHECK_STATUS_RANGES_MAX: usize = 8;

/// Bytes of the text that a check looks for, and of the one that a TCP check sends.
pub const CHECK_TEXT_BYTES_MAX: usize = 128;

/// Upper limit of the time for which probes must fail before a node finds their target down.
pub const CHECK_DOWN_AFTER_MAX: Duration = Duration::from_mins(10);

/// Default interval of a check.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Lower limit of the interval of a check: a hosts file is not written more often.
pub const CHECK_INTERVAL_MIN: Duration = Duration::from_millis(100);

/// Lower limit of the timeout of a check: a shorter one would measure the load of the node.
pub const CHECK_TIMEOUT_MIN: Duration = Duration::from_millis(10);

/// Upper limit of the interval and of the timeout of a check.
pub const CHECK_TIME_MAX: Duration = Duration::from_secs(60);

/// How long a target must be up until its earlier falls no longer count.
pub const FALLS_FORGOTTEN_AFTER: Duration = Duration::from_secs(60 * 60);

/// Characters of a site: those of a label in a host name.
pub const SITE_CHARS_MAX: usize = LABEL_BYTES_MAX;

/// Destinations of alarms. Every node has a task for each.
pub const DESTINATIONS_MAX: usize = 8;

/// Routers. A node has a task for each that it looks after.
pub const ROUTERS_MAX: usize = 16;
