//! The settings of dnsmasq that define DNS records, with the defaults of dnsmasq(8).

use super::Setting;
use crate::records::Records;
use crate::records::dns::{generic, quoted};
use dnsmasq::Line;

/// Adds the record of a setting that was just left out, if it has one. `domain` completes the name of a service.
pub(super) fn add(records: &mut Records, setting: &Setting<'_>, domain: Option<&str>) {
    let fields = fields(setting);
    let fields: Vec<&str> = fields.iter().map(String::as_str).collect();
    let or = |index: usize, default| {
        fields
            .get(index)
            .copied()
            .filter(|text| !text.is_empty())
            .unwrap_or(default)
    };
    let is_number = |word: &str| word.bytes().all(|byte| byte.is_ascii_digit());
    match (setting.name.as_ref(), fields.as_slice()) {
        ("txt-record", [name]) => records.instead(name, "TXT", &quoted("")),
        ("txt-record", [name, strings @ ..]) => {
            let strings: Vec<_> = strings.iter().copied().map(quoted).collect();
            records.instead(name, "TXT", &strings.join(" "));
        }
        // Without a target, it is the name of the machine.
        ("mx-host", [name, target, ..]) if !is_number(target) => {
            records.instead(name, "MX", &format!("{} {target}", or(2, "1")));
        }
        ("srv-host", [name, ..]) => {
            let name = match domain.filter(|_| name.split('.').count() == 2) {
                Some(domain) => format!("{name}.{domain}"),
                None => (*name).to_owned(),
            };
            let data = [or(3, "0"), or(4, "0"), or(2, "1"), or(1, ".")];
            records.instead(&name, "SRV", &data.join(" "));
        }
        ("caa-record", [name, flags, tag, value]) => {
            records.instead(name, "CAA", &format!("{flags} {tag} {}", quoted(value)));
        }
        ("dns-rr", [name, number, ..]) => {
            let digits = or(2, "").replace([':', ' '], "");
            records.instead(name, &format!("TYPE{number}"), &generic(&digits));
        }
        _ => {}
    }
}

/// The parts of the value between commas. Those in quotes may have commas, and blanks at their ends.
fn fields(setting: &Setting<'_>) -> Vec<String> {
    // No text has these characters: a file with NUL is rejected.
    const HIDDEN: [(char, &str); 7] = [
        (',', "\0c"),
        (' ', "\0s"),
        ('\x08', "\0b"),
        ('\x1b', "\0e"),
        ('\n', "\0n"),
        ('\r', "\0r"),
        ('\t', "\0t"),
    ];
    let mut hidden = String::new();
    let (mut is_quoted, mut is_escaped) = (false, false);
    for c in setting.text.chars() {
        match HIDDEN.iter().find(|(plain, _)| is_quoted && *plain == c) {
            Some((_, code)) => hidden.push_str(code),
            // The code of a control character has the letter of its escape.
            None if is_escaped && "benrt".contains(c) => {
                hidden.pop();
                hidden.extend(['\0', c]);
            }
            None => hidden.push(c),
        }
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = is_quoted && c == '\\' && !is_escaped;
    }
    // The text of a translated setting is only a summary.
    let plain = Line::parse(&hidden).filter(|_| hidden.contains('\0'));
    let value = plain.as_ref().map(|line| &*line.value);
    let shown = |field: &str| {
        HIDDEN
            .iter()
            .fold(field.trim().to_owned(), |text, (plain, code)| {
                text.replace(code, &plain.to_string())
            })
    };
    value
        .unwrap_or(&setting.value)
        .split(',')
        .map(shown)
        .collect()
}
