//! Static DNS entries of MikroTik routers: the output of `/ip dns static export` and of `print terse` or `print detail`.
//! An export may have static leases, too.
//!
//! The table that `print` writes without these words shortens long names, so its entries are left out.

mod script;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::net::IpAddr;

use hosts::decode_text;
use hosts::limits::FILE_LINE_BYTES_MAX;
use hosts_formats::ParseFault;

use entries::readers::known::Known;
use entries::readers::records::dns::{Attributes, quoted};
use entries::readers::records::reservations::{Reservation, SERVER_OFF};
use entries::readers::records::{Records, WhyLeftOut, one_line};
use entries::readers::text::{Fit, fits, statements};

/// The menus with which exports begin.
const MENUS: [&str; 9] = [
    "caps-man",
    "certificate",
    "container",
    "disk",
    "interface",
    "ip",
    "ipv6",
    "routing",
    "system",
];

/// Whether a text is an export of a MikroTik router, or a list of its static DNS entries.
pub(crate) fn recognises(text: &str) -> bool {
    let has_header = has_header(text);
    // Before the first menu, there may be a few lines of a script or a terminal, but none of a hosts file.
    let is_host = |line: &str| {
        let first = line.split_whitespace().next().unwrap_or_default();
        first.parse::<IpAddr>().is_ok()
    };
    let begin = statements(text).take(LINES_TO_MENU);
    let has_menu = begin.take_while(|line| !is_host(line)).any(|line| {
        let path = line.strip_prefix('/').unwrap_or_default();
        let top = path.split([' ', '/']).next().unwrap_or_default();
        MENUS.contains(&top)
    });
    let begins_with_menu = statements(text).next().and_then(menu).is_some();
    let has_entries = || statements(text).any(|line| matches!(menu(line), Some((true, _))));
    // Copied into a hosts file, the header of an export says nothing about the lines after it.
    has_menu
        || has_header && statements(text).next().is_none()
        || (has_header || begins_with_menu) && has_entries()
        || is_table(text)
        || is_list(text)
}

const LINES_TO_MENU: usize = 20;

fn has_header(text: &str) -> bool {
    let first = text.trim_start().lines().next().unwrap_or_default();
    first.starts_with('#') && first.contains(" by RouterOS ")
}

/// The menu of a statement.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Menu {
    Root,
    Static,
    Leases,
    Servers,
    Other,
}

impl Menu {
    /// The menu of a statement that begins with a path, and the rest of the statement.
    fn of(statement: &str) -> Option<(Self, &str)> {
        // Other words are menus below that of the servers.
        let is_server = |rest: &str| rest.is_empty() || rest.starts_with("add ");
        Some(
            match (
                menu(statement)?,
                below(statement, &LEASES)?,
                below(statement, &SERVERS)?,
            ) {
                ((true, rest), ..) => (Self::Static, rest),
                (_, (true, rest), _) => (Self::Leases, rest),
                (.., (true, rest)) if is_server(rest) => (Self::Servers, rest),
                _ => (Self::Other, statement),
            },
        )
    }

    const fn has_entries(self) -> bool {
        matches!(self, Self::Static | Self::Leases)
    }
}

pub(crate) fn records(text: &str) -> Records {
    let mut records = Records::default();
    let table = is_table(text);
    // Without a menu, the text is the output of `print`.
    let is_output = text.lines().all(|line| menu(line).is_none());
    let mut entered = if is_output { Menu::Static } else { Menu::Root };
    // The menu of the last statement with a path.
    let mut last = entered;
    let mut disabled_servers = BTreeSet::new();
    let (mut blocks, is_export) = (script::Blocks::default(), has_header(text));
    for (line, command) in commands(text) {
        if records.is_rejected() {
            break;
        }
        if command.len() > FILE_LINE_BYTES_MAX {
            records.leave_out(line, &command, ParseFault::LineTooLong.into());
            continue;
        }
        let command = command.trim();
        let statements = match is_numbered(command) || command.starts_with("Flags:") {
            true => vec![command],
            false => script::split(command),
        };
        for statement in statements.into_iter().map(str::trim) {
            let is_conditional = blocks.pass(statement);
            let path = Menu::of(statement);
            let current = if entered.has_entries() { entered } else { last };
            let (menu, rest) = path.unwrap_or((current, statement));
            if path.is_some() {
                last = menu;
                if script::is_path(statement) || menu.has_entries() && rest.starts_with(['{', '#'])
                {
                    entered = menu;
                }
                if !menu.has_entries() && !is_known_menu(statement) {
                    let words = statement.split_whitespace();
                    let path: Vec<_> = words.take_while(|word| !word.contains('=')).collect();
                    records.unknown(line, &path.join(" "));
                }
            }
            if rest.is_empty() || rest.starts_with('#') || rest.starts_with("Flags:") {
                continue;
            }
            if ends_with_continuation(rest) {
                // Other menus have passwords.
                let shown = if menu.has_entries() { rest } else { "\\" };
                records.leave_out(line, shown, WhyLeftOut::Syntax(CUT));
            } else if !menu.has_entries() && !is_export && adds_entry(rest) {
                // In a script, an unknown command looks like the path of another menu.
                records.leave_out(line, rest, WhyLeftOut::Syntax(SCRIPT));
            } else if !menu.has_entries() {
                if menu == Menu::Servers
                    && fields(rest).any(|it| it.0 == "disabled" && it.1 == "yes")
                {
                    disabled_servers.extend(fields(rest).find(|it| it.0 == "name").map(|it| it.1));
                }
                other_statement(&mut records, line, statement, entered == Menu::Root);
            } else if table {
                if is_numbered(rest) {
                    let hint = "the table shortens names: use `/ip dns static export`";
                    records.leave_out(line, rest, WhyLeftOut::Syntax(hint));
                }
            } else if let Some(entry) = rest.strip_prefix("add ") {
                match menu {
                    _ if is_conditional || !script::is_literal(entry) => {
                        records.leave_out(line, rest, WhyLeftOut::Syntax(SCRIPT));
                    }
                    Menu::Leases => add_lease(&mut records, line, entry, &disabled_servers),
                    _ => add(&mut records, line, statement, entry, false),
                }
            } else if is_numbered(rest) && menu == Menu::Static {
                let (flags, _) = rest.split_once('=').unwrap_or_default();
                let is_disabled = flags.split(' ').any(|word| word.contains('X'));
                add(&mut records, line, statement, rest, is_disabled);
            } else if ["name=", "regexp=", "address="]
                .iter()
                .any(|key| rest.contains(key))
            {
                records.leave_out(line, rest, WhyLeftOut::Syntax(SCRIPT));
            } else if !["Columns:", "print", "export"]
                .iter()
                .any(|word| rest.starts_with(word))
            {
                records.leave_out(line, rest, WhyLeftOut::Unknown);
            }
        }
    }
    records
}

/// Whether a statement adds an item that has the fields of a static entry or of a lease, and no others.
fn adds_entry(statement: &str) -> bool {
    let keys = || raw_fields(statement).map(|(key, _)| key);
    let has = |wanted: [&str; 2]| keys().any(|key| wanted.contains(&key));
    statement.starts_with("add ")
        && has(["name", "mac-address"])
        && has(["address", "cname"])
        && keys().all(|key| ENTRY_FIELDS.has(key) || OTHER_FIELDS.has(key))
}

/// Lists a statement outside of the menus with entries, if it may define one. `is_at_root`: no menu was entered.
fn other_statement(records: &mut Records, line: u32, statement: &str, is_at_root: bool) {
    let first = script::words(statement).next().unwrap_or_default();
    let is_relative = !statement.starts_with('/')
        && (matches!(first, "static" | "lease") || is_at_root && first == "add");
    // As in `add lease-script="…"`. The entries that such a script has made are in the export.
    let is_stored = script::is_literal(statement)
        && !script::touches_entries(statement.split('"').next().unwrap_or_default())
        && !statement.starts_with(':');
    match (is_relative, script::touches_entries(statement)) {
        (false, false) => {}
        (false, true) if is_stored => {
            let why = WhyLeftOut::Doubtful("it is a script that the router runs later");
            records.leave_out(line, statement.split('=').next().unwrap_or_default(), why);
        }
        _ => records.leave_out(line, statement, WhyLeftOut::Syntax(SCRIPT)),
    }
}

const CUT: &str = "the rest of the command after `\\` is missing: export the file again";
const SCRIPT: &str = "only plain `add` commands are read: import the output of `/export`";
const SERVERS: [&str; 2] = ["ip", "dhcp-server"];
const LEASES: [&str; 3] = ["ip", "dhcp-server", "lease"];

/// Adds a static lease. It has no name, so the host of its address gets the MAC.
fn add_lease(records: &mut Records, line: u32, entry: &str, disabled_servers: &BTreeSet<String>) {
    let (mut addresses, mut lease) = (Vec::new(), Reservation::default());
    for (key, value) in fields(entry) {
        match (key, value.as_str()) {
            ("address", _) => addresses.push(value),
            ("mac-address", _) => lease.macs.push(value),
            ("disabled" | "block-access", "yes") => {
                lease.inactive = Some("it is disabled or blocks the device")
            }
            ("server", name) if disabled_servers.contains(name) => {
                lease.inactive = Some(SERVER_OFF)
            }
            // RouterOS copies the client id from the dynamic lease.
            ("client-id" | "comment" | "server", _) | (_, "" | "no") => {}
            _ => lease.has_options = true,
        }
    }
    records.reservation(&Reservation {
        line,
        text: entry,
        addresses: addresses.iter().map(String::as_str).collect(),
        ..lease
    });
}

/// Whether a command begins with a menu that has no DNS names.
fn is_known_menu(command: &str) -> bool {
    let words = command.split(|c: char| c == '/' || c.is_whitespace());
    let mut path = words.filter(|word| !word.is_empty());
    match (path.next(), path.next(), path.next()) {
        (Some("ip"), Some("dns"), Some(below)) => matches!(
            below,
            "adlist" | "cache" | "forwarders" | "set" | "print" | "export"
        ),
        (top, ..) => top.is_none_or(|top| MENUS.contains(&top) || OTHER_MENUS.has(top)),
    }
}

/// Adds an entry such as `address=10.0.0.5 name=nas.lan`.
fn add(records: &mut Records, line: u32, command: &str, entry: &str, disabled: bool) {
    let mut name = None;
    let mut address = None;
    let mut target = None;
    let mut comment = None;
    let mut kind = String::new();
    let mut disabled = disabled;
    let mut subdomains = false;
    let mut pattern = String::new();
    for (key, value) in fields(entry) {
        match key {
            "name" => name = Some(value),
            "address" => address = Some(value),
            "cname" => target = Some(value),
            "comment" => comment = Some(value),
            "type" => kind = value.to_ascii_uppercase(),
            "disabled" => disabled = value == "yes" || value == "true",
            "match-subdomain" => subdomains = value == "yes" || value == "true",
            "regexp" => pattern = value,
            _ if OTHER_FIELDS.has(key) => {}
            _ => records.unknown(line, &format!("{key}=")),
        }
    }
    let field = |wanted| {
        fields(entry)
            .find(|(key, _)| *key == wanted)
            .map(|(_, value)| value)
    };
    records.attributes = Attributes {
        ttl: field("ttl").and_then(|ttl| ttl.parse().ok()),
        comment: comment.as_deref().and_then(one_line),
    };
    let why = match (&name, kind.as_str()) {
        _ if disabled => WhyLeftOut::Disabled,
        _ if !pattern.is_empty() => WhyLeftOut::Wildcard,
        (None, _) => WhyLeftOut::NoName,
        (_, "NXDOMAIN") => WhyLeftOut::Blocked,
        (_, "FWD") => WhyLeftOut::Forwarder,
        (Some(name), "" | "A" | "AAAA" | "CNAME") => {
            match (&address, &target) {
                (Some(address), _) => {
                    records.host(line, address, &[name], comment.as_deref());
                }
                (None, Some(target)) => records.alias(line, name, target),
                (None, None) => records.leave_out(line, command, WhyLeftOut::NoAddress),
            }
            if !subdomains {
                return;
            }
            WhyLeftOut::Subdomains
        }
        _ => WhyLeftOut::OtherRecord,
    };
    let (is_pattern, is_other) = (why == WhyLeftOut::Wildcard, why == WhyLeftOut::OtherRecord);
    let is_below = why == WhyLeftOut::Subdomains;
    records.leave_out(line, command, why);
    let domain = match is_pattern {
        true => domain_of(&pattern),
        false => name.clone().filter(|_| is_below),
    };
    if let (Some(domain), Some(answer)) = (domain, address.or(target)) {
        records.wildcard_instead(&domain, &answer);
    }
    let number = |key| field(key).unwrap_or_else(|| "0".to_owned());
    let text = |key| field(key).unwrap_or_default();
    let data = match kind.as_str() {
        "TXT" => quoted(&text("text")),
        "MX" => format!("{} {}", number("mx-preference"), text("mx-exchange")),
        "SRV" => format!(
            "{} {}",
            ["srv-priority", "srv-weight", "srv-port"]
                .map(number)
                .join(" "),
            text("srv-target")
        ),
        _ => return,
    };
    if let Some(name) = name.filter(|_| is_other) {
        records.instead(&name, &kind, &data);
    }
}

/// The domain of a regular expression for the names below one, such as `.*\.apps\.lan$`.
pub(crate) fn domain_of(pattern: &str) -> Option<String> {
    let pattern = pattern.strip_prefix('^').unwrap_or(pattern);
    let rest = [r".*\.", r".+\."]
        .iter()
        .find_map(|any| pattern.strip_prefix(any))?;
    let domain = rest.strip_suffix('$').unwrap_or(rest).replace(r"\.", ".");
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    domain.chars().all(is_plain).then_some(domain)
}

/// Whether a text is the table of `print`.
fn is_table(text: &str) -> bool {
    let mut lines = text.lines().map(str::trim_start);
    let is_header =
        |line: &str| line.starts_with('#') && line.contains(" NAME ") && line.contains(" TTL");
    let is_legend = |line: &str| line.starts_with("Flags:") || line.starts_with("Columns:");
    // First, because it needs no lines.
    text.contains(" NAME ") && lines.any(is_legend) && lines.any(is_header)
}

/// Whether a text is the output of `print terse` or `print detail`.
fn is_list(text: &str) -> bool {
    fits(commands(text).filter_map(|(_, command)| {
        let command = command.trim_start();
        let is_entry = is_numbered(command)
            && fields(command).any(|(key, _)| key == "name" || key == "regexp");
        let is_record = !command.is_empty() && !command.starts_with("Flags:");
        is_record.then_some(if is_entry { Fit::Distinctive } else { Fit::Odd })
    }))
}

/// Whether a command begins with the number of an entry.
fn is_numbered(command: &str) -> bool {
    let number = command.split_whitespace().next().unwrap_or_default();
    !number.is_empty() && number.bytes().all(|b| b.is_ascii_digit())
}

/// The rest of a command after the path of a menu, and whether that is the menu of static entries. `None` without a
/// path.
fn menu(command: &str) -> Option<(bool, &str)> {
    below(command, &["ip", "dns", "static"])
}

/// As [`menu`], for the menu with this path.
fn below<'a>(command: &'a str, path: &[&str]) -> Option<(bool, &'a str)> {
    let mut rest = command.trim_start().strip_prefix('/')?;
    for word in path {
        let separators = |c: char| c == '/' || c.is_whitespace();
        match rest.trim_start_matches(separators).strip_prefix(word) {
            Some(after) if after.is_empty() || after.starts_with(separators) => rest = after,
            _ => return Some((false, "")),
        }
    }
    Some((
        true,
        rest.trim_start_matches(|c: char| c == '/' || c.is_whitespace()),
    ))
}

/// The commands of a text with their first lines. A line continues after a `\` at its end; an entry of `print detail`
/// continues on indented lines.
fn commands(text: &str) -> impl Iterator<Item = (u32, Cow<'_, str>)> {
    // Copied from a terminal, the text has the prompt, too.
    let is_change = |line: &str| script::changes(line) && script::touches_entries(line);
    let is_prompt =
        move |line: &str| line.starts_with('[') && line.contains("] >") && !is_change(line);
    let lines = (1..).zip(text.trim_end().lines());
    let mut lines = lines.filter(move |(_, line)| !is_prompt(line)).peekable();
    std::iter::from_fn(move || {
        let (first, text) = lines.next()?;
        let listed = is_numbered(text);
        let mut command = if listed {
            with_comment(text)
        } else {
            text.into()
        };
        let mut continues = ends_with_continuation(&command) && !text.trim_start().starts_with('#');
        loop {
            if continues {
                let Some((_, next)) = lines.next() else {
                    return Some((first, command));
                };
                let next = next.trim_start();
                let command = command.to_mut();
                command.pop();
                command.push_str(next);
                continues = ends_with_continuation(next);
                continue;
            }
            let indented = |line: &str| line.starts_with([' ', '\t']) && !is_numbered(line);
            match lines.next_if(|(_, line)| listed && indented(line)) {
                Some((_, next)) => {
                    let next = with_comment(next.trim_start());
                    let command = command.to_mut();
                    command.push(' ');
                    command.push_str(&next);
                    continues = ends_with_continuation(&next);
                }
                None => return Some((first, command)),
            }
        }
    })
}

/// Whether a `\` at the end of a line continues the command on the next line. `\\` is a character of a value.
fn ends_with_continuation(line: &str) -> bool {
    let backslashes = line.len() - line.trim_end_matches('\\').len();
    backslashes % 2 == 1
}

/// A line of `print detail`, with the comment after `;;;` as a field.
fn with_comment(line: &str) -> Cow<'_, str> {
    match line.split_once(";;;") {
        Some((before, comment)) => {
            let comment = comment.replace(['"', '\\'], "");
            format!("{before}comment=\"{}\"", comment.trim()).into()
        }
        None => line.into(),
    }
}

/// The fields `key=value` of an entry, without quotes. Routers store a comment as the bytes that were typed, in any
/// encoding.
fn fields(entry: &str) -> impl Iterator<Item = (&str, String)> {
    raw_fields(entry).map(|(key, value)| (key, decode_text(&value).into_owned()))
}

fn raw_fields(entry: &str) -> impl Iterator<Item = (&str, Vec<u8>)> {
    let mut rest = entry;
    std::iter::from_fn(move || {
        loop {
            rest = rest.trim_start();
            let end = rest.find(|c: char| c == '=' || c.is_whitespace())?;
            let (key, after) = rest.split_at(end);
            match after.strip_prefix('=') {
                None => rest = after,
                Some(text) => {
                    let (value, after) = value(text);
                    rest = after;
                    return Some((key, value));
                }
            }
        }
    })
}

/// The value at the start of a text, and the rest of the text.
fn value(text: &str) -> (Vec<u8>, &str) {
    let Some(quoted) = text.strip_prefix('"') else {
        let (value, rest) = text.split_at(text.find(char::is_whitespace).unwrap_or(text.len()));
        return (value.into(), rest);
    };
    let mut bytes = Vec::new();
    let mut rest = quoted.char_indices();
    while let Some((at, c)) = rest.next() {
        match c {
            '"' => return (bytes, quoted.get(at + 1..).unwrap_or_default()),
            '\\' => {
                let is_digit = |b: u8| matches!(b, b'0'..=b'9' | b'A'..=b'F');
                let hex = quoted.get(at + 1..at + 3);
                let hex = hex.filter(|hex| hex.bytes().all(is_digit));
                let hex = hex.and_then(|hex| u8::from_str_radix(hex, 16).ok());
                match (hex, rest.next()) {
                    (Some(byte), _) => {
                        bytes.push(byte);
                        rest.next();
                    }
                    (None, Some((_, 'n' | 'r' | 't' | '_'))) => bytes.push(b' '),
                    (None, Some((_, c))) => bytes.extend(c.encode_utf8(&mut [0; 4]).bytes()),
                    (None, None) => {}
                }
            }
            c => bytes.extend(c.encode_utf8(&mut [0; 4]).bytes()),
        }
    }
    (bytes, "")
}

/// The outermost menus besides [`MENUS`].
static OTHER_MENUS: Known = Known::new(
    "app console dude export file iot lcd log lora mpls openflow partitions port ppp queue radius snmp special-login tool
    tr069-client user user-manager zerotier",
);

/// The usual fields of an entry and of a lease.
static ENTRY_FIELDS: Known = Known::new(
    "address client-id cname comment disabled mac-address match-subdomain name server type",
);
/// The fields of an entry that only some types have, or that define no name.
static OTHER_FIELDS: Known =
    Known::new("address-list dynamic forward-to mx-* ns place-before srv-* text ttl");
