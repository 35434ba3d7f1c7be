//! Reads the `client.toml` of the earlier single server's client, which has the same path.

use super::file::{File, KEYS};
use reports::failure::escaped;
use std::path::Path;
use toml::{Table, Value};

/// Whether there is such a file at `path`.
pub(crate) fn is_at(path: &Path) -> bool {
    File::read(path).is_ok_and(|file| file.note.is_some())
}

/// The settings that still apply. Paths stay as they are: that client resolves them from the working directory.
///
/// Returns `None` if this is not such a file. A file with keys of both clients is not.
pub(super) fn read(table: &Table) -> Option<File> {
    let has_current_key =
        |(name, value): (&String, &Value)| KEYS.contains(&name.as_str()) && !value.is_table();
    if table.iter().any(has_current_key) {
        return None;
    }
    let mut file = File::default();
    let (mut used, mut unused) = (Vec::new(), Vec::new());
    for (key, value) in keys(table) {
        let text = value.as_str().map(str::to_owned);
        let is_used = text.is_some_and(|text| {
            match key.as_str() {
                "server.address" | "server_address" => file.server = Some(vec![text]),
                "tls.cert_path" | "cert_path" => file.cert = Some(text.into()),
                "tls.key_path" | "key_path" => file.key = Some(text.into()),
                "tls.ca_cert_path" | "ca_cert_path" => file.ca = Some(text.into()),
                _ => return false,
            }
            true
        });
        match is_used {
            true => used.push(key),
            false => unused.push(escaped(&key)),
        }
    }
    if used.is_empty() {
        return None;
    }
    let mut note = format!(
        "it is a file of the earlier client; used: {}",
        used.join(", ")
    );
    if !unused.is_empty() {
        note.push_str(&format!("; without effect: {}", unused.join(", ")));
    }
    file.note = Some(note);
    Some(file)
}

/// All keys, as `table.key` or `key`.
fn keys(table: &Table) -> Vec<(String, &Value)> {
    let mut keys = Vec::new();
    for (name, value) in table {
        match value {
            Value::Table(inner) => keys.extend(
                inner
                    .iter()
                    .map(|(key, value)| (format!("{name}.{key}"), value)),
            ),
            value => keys.push((name.clone(), value)),
        }
    }
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_text(text: &str) -> Option<File> {
        read(&text.parse().unwrap())
    }

    #[test]
    fn both_forms_of_the_earlier_file_are_read() {
        let tables = "\
            [server]\naddress = 'router.lan:50051'\n\
            [tls]\ncert_path = '~/c.pem'\nkey_path = '/k.pem'\nca_cert_path = 'ca.pem'\n";
        let flat = "server_address = 'router.lan:50051'\n\
            cert_path = '~/c.pem'\nkey_path = '/k.pem'\nca_cert_path = 'ca.pem'\n";
        for text in [tables, flat] {
            let file = read_text(text).unwrap();
            assert_eq!(file.server, Some(vec!["router.lan:50051".to_owned()]));
            assert_eq!(file.cert, Some("~/c.pem".into()));
            assert_eq!(file.key, Some("/k.pem".into()));
            assert_eq!(file.ca, Some("ca.pem".into()));
            assert!(!file.note.unwrap().contains("without effect"));
        }
    }

    #[test]
    fn settings_without_effect_are_named() {
        let text = "server_address = 'a:1'\nretries = 3\n[output]\nformat = 'table'\ncolor = true";
        let note = read_text(text).unwrap().note.unwrap();
        let expected = "without effect: output.color, output.format, retries";
        assert!(note.ends_with(expected), "{note}");
    }

    #[test]
    fn a_current_or_unknown_file_is_not_an_earlier_one() {
        for text in [
            "",
            "[server]",
            "server = ['a:1']\ncert_path = 'c.pem'",
            "ca = 'ca.pem'\n[tls]\nkey_path = 'k.pem'",
            "colour = true",
            "server_address = 5",
        ] {
            assert_eq!(read_text(text), None, "{text}");
        }
    }
}
