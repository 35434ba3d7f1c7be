//! The static DNS records of `UniFi` Network, as its API lists them at `v2/api/site/SITE/static-dns`.

use hosts::format::ParseFault;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::lines::Lines;
use crate::records::dns::quoted;
use crate::records::{Records, WhyLeftOut};
use crate::unreadable;

#[derive(Deserialize)]
struct Entry {
    key: String,
    record_type: String,
    value: String,
    enabled: Option<bool>,
    /// 0 is the default of the gateway.
    ttl: Option<Value>,
    priority: Option<Value>,
    weight: Option<Value>,
    port: Option<Value>,
}

pub(crate) fn recognises(text: &str) -> bool {
    text.trim_start().starts_with('[')
        && text.contains("\"record_type\"")
        && text.contains("\"key\"")
}

pub(crate) fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    let list: Vec<&RawValue> = serde_json::from_str(text).map_err(|error| {
        let line = u32::try_from(error.line().max(1)).unwrap_or(u32::MAX);
        unreadable(line, &format!("it is not a JSON list: {error}"))
    })?;
    let (mut records, lines) = (Records::default(), Lines::of(text));
    for raw in list.into_iter().map(RawValue::get) {
        // `raw` is a slice of `text`.
        let line = lines.at(raw.as_ptr().addr() - text.as_ptr().addr());
        match serde_json::from_str(raw) {
            _ if records.is_rejected() => break,
            Ok(entry) => add(&mut records, line, &entry),
            Err(_) => records.leave_out(
                line,
                raw,
                WhyLeftOut::Syntax("a field is missing or has another type"),
            ),
        }
    }
    Ok(records)
}

fn add(records: &mut Records, line: u32, entry: &Entry) {
    let (name, kind, value) = (
        entry.key.trim(),
        entry.record_type.as_str(),
        entry.value.trim(),
    );
    let [ttl, priority, weight, port] =
        [&entry.ttl, &entry.priority, &entry.weight, &entry.port].map(|it| number(it.as_ref()));
    let record = format!("{name} {kind} {value}");
    records.attributes.ttl = ttl.parse().ok().filter(|_| ttl != "0");
    let data = match kind {
        _ if entry.enabled == Some(false) => {
            return records.leave_out(line, &record, WhyLeftOut::Disabled);
        }
        "A" | "AAAA" => return records.host(line, value, &[name], None),
        "CNAME" => return records.alias(line, name, value),
        "NS" => return records.leave_out(line, &record, WhyLeftOut::Forwarder),
        "MX" => format!("{priority} {value}"),
        "SRV" => format!("{priority} {weight} {port} {value}"),
        "TXT" if !value.starts_with('"') => quoted(value),
        _ => value.to_owned(),
    };
    records.leave_out(line, &record, WhyLeftOut::OtherRecord);
    records.instead(name, kind, &data);
}

/// A number, which scripts also write in quotes or with a point.
fn number(value: Option<&Value>) -> String {
    let text = value.map_or_else(|| "0".to_owned(), Value::to_string);
    text.trim_matches('"').trim_end_matches(".0").to_owned()
}
