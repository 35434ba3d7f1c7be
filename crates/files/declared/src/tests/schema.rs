//! The JSON Schema and the parser accept the same keys and shapes. Only the parser checks the text of a value.

use std::collections::BTreeSet;

use hosts::RecordType;
use serde_json::{Value, json};

use crate::parse::keys;
use crate::{SCHEMA, parse};

#[test]
fn the_schema_has_the_keys_and_record_types_of_the_parser() {
    let schema: Value = serde_json::from_str(SCHEMA).unwrap();
    for (path, known) in [
        ("", keys::FILE),
        ("/definitions/host", keys::HOST),
        ("/definitions/record", keys::RECORD),
        ("/definitions/target", keys::TARGET),
        ("/definitions/failover", keys::FAILOVER),
    ] {
        let listed = schema.pointer(path).unwrap()["properties"].as_object();
        let listed: BTreeSet<_> = listed.unwrap().keys().map(String::as_str).collect();
        assert_eq!(listed, known.iter().copied().collect::<BTreeSet<_>>());
    }
    let listed = &schema["properties"]["records"]["additionalProperties"]["propertyNames"]["enum"];
    let listed: BTreeSet<String> = serde_json::from_value(listed.clone()).unwrap();
    let types = (0..=u16::MAX).filter_map(RecordType::from_number);
    assert_eq!(
        listed,
        types.map(|kind| kind.to_string()).collect::<BTreeSet<_>>()
    );
}

#[test]
fn the_schema_and_the_parser_agree_on_each_change_of_shape() {
    let schema: Value = serde_json::from_str(SCHEMA).unwrap();
    let file = json!({
        "owner": "a",
        "domain": "lan",
        "x-a": 1,
        "hosts": {
            "a.lan": "10.0.0.1",
            "b.lan": [{"ip": ["10.0.0.2"], "aliases": ["c.lan"], "mac": "00:00:5e:00:53:01", "site": "rome",
                       "ttl": 5, "tags": "x", "comment": "x", "disabled": true}],
        },
        "records": {"a.lan": {"TXT": ["x", {"data": "y", "ttl": "5m"}], "MX": "1 b.lan"}},
        "failover": {
            "d.lan": [{"to": "10.0.0.3"}],
            "e.lan": {"to": ["10.0.0.3", ["10.0.0.4", {"ip": "10.0.0.5"}]], "check": "http:80/", "interval": "2s",
                      "timeout": "1s", "down-after": "5s", "status": 200, "contains": "x", "host": "a.lan",
                      "stay": true, "elected": false, "autonomous": false},
        },
    });
    assert!(accepts(&schema, &schema, &file));
    let one_section = json!({"owner": "a", "domain": "lan", "hosts": {}});
    for variant in [variants(&file), variants(&one_section)].concat() {
        // JSON is YAML.
        let parsed = parse(variant.to_string().as_bytes()).map(drop);
        assert_eq!(
            accepts(&schema, &schema, &variant),
            parsed.is_ok(),
            "{variant}: {parsed:?}"
        );
    }
}

/// `value` with one part replaced, nested, removed or added.
fn variants(value: &Value) -> Vec<Value> {
    let mut all = vec![Value::Null, json!([]), json!({}), json!([value])];
    let mut edited = |edit: &dyn Fn(&mut Value)| {
        let mut copy = value.clone();
        edit(&mut copy);
        all.push(copy);
    };
    if let Some(object) = value.as_object() {
        edited(&|copy| copy["unknown"] = json!("10.0.0.9"));
        edited(&|copy| copy["x-b"] = json!("10.0.0.9"));
        for (key, part) in object {
            edited(&|copy| drop(copy.as_object_mut().unwrap().remove(key)));
            for variant in variants(part) {
                edited(&|copy| copy[key] = variant.clone());
            }
        }
    }
    for (index, part) in value.as_array().into_iter().flatten().enumerate() {
        for variant in variants(part) {
            edited(&|copy| copy[index] = variant.clone());
        }
    }
    all
}

/// Validates with the keywords of draft 7 that the schema uses.
fn accepts(root: &Value, schema: &Value, value: &Value) -> bool {
    if let Some(verdict) = schema.as_bool() {
        return verdict;
    }
    let members = || value.as_object().into_iter().flatten();
    let has_all = |keys: &Value| items(keys).all(|key| value.get(key.as_str().unwrap()).is_some());
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    let mut keywords = schema.as_object().unwrap().iter();
    keywords.all(|(keyword, rule)| match keyword.as_str() {
        "$schema" | "title" | "description" | "definitions" => true,
        "$ref" => accepts(
            root,
            root.pointer(&rule.as_str().unwrap()[1..]).unwrap(),
            value,
        ),
        "type" => rule == kind || items(rule).any(|allowed| allowed == kind),
        "enum" => items(rule).any(|allowed| allowed == value),
        "anyOf" => items(rule).any(|choice| accepts(root, choice, value)),
        "items" => items(value).all(|item| accepts(root, rule, item)),
        "minItems" => items(value).count() as u64 >= rule.as_u64().unwrap(),
        "maxItems" => items(value).count() as u64 <= rule.as_u64().unwrap(),
        "patternProperties" => *rule == json!({"^x-": true}),
        "minProperties" => members().count() as u64 >= rule.as_u64().unwrap(),
        "required" => has_all(rule),
        "dependencies" => members().all(|(key, _)| has_all(&rule[key])),
        "propertyNames" => members().all(|(key, _)| accepts(root, rule, &json!(key))),
        "properties" => {
            members().all(|(key, part)| rule.get(key).is_none_or(|rule| accepts(root, rule, part)))
        }
        "additionalProperties" => members().all(|(key, part)| {
            let is_extension = key.starts_with("x-") && schema.get("patternProperties").is_some();
            is_extension || schema["properties"].get(key).is_some() || accepts(root, rule, part)
        }),
        other => panic!("this test does not know the keyword {other}"),
    })
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
