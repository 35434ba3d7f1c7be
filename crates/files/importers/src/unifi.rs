//! The static DNS records of `UniFi` Network, as its API lists them at `v2/api/site/SITE/static-dns`, or since
//! version 10.1 at `integration/v1/sites/SITE/dns/policies`.

use hosts_formats::ParseFault;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use entries::readers::known::Known;
use entries::readers::lines::Lines;
use entries::readers::records::dns::quoted;
use entries::readers::records::{Records, WhyLeftOut};
use entries::readers::unreadable;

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

/// A page of the list `dns/policies`.
#[derive(Deserialize)]
struct Page<'a> {
    #[serde(borrow)]
    data: Vec<&'a RawValue>,
    #[serde(rename = "totalCount", default)]
    total: usize,
}

pub(crate) fn recognises(text: &str) -> bool {
    let has = |word: &str| text.contains(&format!("\"{word}\""));
    let is_policy = || POLICIES.iter().any(|(name, ..)| has(name));
    let text = text.trim_start();
    text.starts_with('[') && has("record_type") && has("key")
        || text.starts_with(['[', '{']) && has("domain") && is_policy()
        || error_of(text).is_some()
}

/// The code in an answer such as `{"meta": {"rc": "error", "msg": "api.err.LoginRequired"}, "data": []}`.
fn error_of(text: &str) -> Option<String> {
    let answer: Value = serde_json::from_str(text.get(..text.len().min(4096))?).ok()?;
    let code = answer.pointer("/meta/msg")?.as_str()?;
    code.starts_with("api.err.").then(|| code.to_owned())
}

pub(crate) fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    if let Some(code) = error_of(text) {
        let why = format!("the console answered `{code}`: sign in, and get the list again");
        return Err(unreadable(1, &why));
    }
    let page = match text.trim_start().starts_with('{') {
        true => serde_json::from_str(text),
        false => serde_json::from_str(text).map(|data| Page { data, total: 0 }),
    };
    let Page { data, total } = page.map_err(|error| {
        let line = u32::try_from(error.line().max(1)).unwrap_or(u32::MAX);
        unreadable(line, &format!("it is not a JSON list: {error}"))
    })?;
    let (mut records, lines) = (Records::default(), Lines::of(text));
    let why = "the names of clients are in this other list: import it, too";
    records.leave_out(1, "static-dns/devices", WhyLeftOut::OtherList(why));
    if total > data.len() {
        records.leave_out(1, &format!("totalCount: {total}"), WhyLeftOut::OnePage);
    }
    for raw in data.into_iter().map(RawValue::get) {
        if records.is_rejected() {
            break;
        }
        // `raw` is a slice of `text`.
        let line = lines.at(raw.as_ptr().addr() - text.as_ptr().addr());
        let fields: Map<String, Value> = serde_json::from_str(raw).unwrap_or_default();
        for key in fields.keys().filter(|key| !KEYS.has(key)) {
            records.unknown(line, key);
        }
        match policy(&fields).or_else(|| serde_json::from_str(raw).ok()) {
            Some(entry) => add(&mut records, line, &entry),
            None => records.leave_out(
                line,
                raw,
                WhyLeftOut::Syntax("a field is missing or has another type"),
            ),
        }
    }
    Ok(records)
}

/// The type of a policy, its type in `static-dns`, and the key of its value.
const POLICIES: [(&str, &str, &str); 7] = [
    ("A_RECORD", "A", "ipv4Address"),
    ("AAAA_RECORD", "AAAA", "ipv6Address"),
    ("CNAME_RECORD", "CNAME", "targetDomain"),
    ("MX_RECORD", "MX", "mailServerDomain"),
    ("TXT_RECORD", "TXT", "text"),
    ("SRV_RECORD", "SRV", "serverDomain"),
    ("FORWARD_DOMAIN", "NS", "ipAddress"),
];

/// An item of `dns/policies` as an entry of `static-dns`.
fn policy(fields: &Map<String, Value>) -> Option<Entry> {
    let text = |key: &str| fields.get(key)?.as_str();
    let (_, kind, value) = POLICIES
        .iter()
        .find(|(name, ..)| text("type") == Some(*name))?;
    let labels = [text("service"), text("protocol"), Some(text("domain")?)];
    let [ttl, priority, weight, port] =
        ["ttlSeconds", "priority", "weight", "port"].map(|key| fields.get(key).cloned());
    Some(Entry {
        key: labels.into_iter().flatten().collect::<Vec<_>>().join("."),
        record_type: (*kind).to_owned(),
        value: text(value)?.to_owned(),
        enabled: fields.get("enabled").and_then(Value::as_bool),
        ttl,
        priority,
        weight,
        port,
    })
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
        "SRV" if name.split('.').take(2).eq(name.split('.').skip(2).take(2)) => {
            let why = "its domain repeats the service and the protocol: remove them there";
            return records.leave_out(line, &record, WhyLeftOut::Doubtful(why));
        }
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

/// The keys of both lists.
static KEYS: Known = Known::new(
    "_id attr_* domain enabled id ipAddress ipv4Address ipv6Address key mailServerDomain metadata port priority protocol
    record_type serverDomain service site_id targetDomain text ttl ttlSeconds type value weight",
);
