//! What an entry defines, in the same terms for every syntax.

use std::net::IpAddr;

use dnsmasq::{Key, Line, Target, Value, Word};
use hosts::{Mac, RecordType};
use hosts_formats::unbound::{self, Directive};

use super::item::{Form, Item};

/// One name of an entry, with one of its meanings.
pub(super) struct Definition {
    /// The result of [`canonical`]. A static lease is also defined for its addresses.
    pub(super) name: String,
    pub(super) meaning: Meaning,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Meaning {
    Address(IpAddr),
    /// The address of the names below the name.
    Wildcard(IpAddr),
    /// `None` for a type that the cluster cannot have.
    Record(Option<RecordType>),
    /// A static lease has this MAC or IP address. A device can have one lease of each family.
    Lease {
        is_ipv4: bool,
    },
    /// The address from a static lease or an `address` rule. dnsmasq prefers any host of that name.
    FallbackAddress(IpAddr),
    /// The reverse lookup of this address gives the name.
    ReverseOf(IpAddr),
}

/// All that `item` defines.
pub(super) fn definitions(item: &Item<'_>) -> Vec<Definition> {
    let mut found = Vec::new();
    let mut define = |name: &str, meaning| {
        found.push(Definition {
            name: canonical(name),
            meaning,
        });
    };
    match item.form {
        Form::HostsLine | Form::GeneratedHostsLine => {
            if let Some(address) = item.addresses().next() {
                for name in item.text.split_whitespace().skip(1) {
                    define(name, Meaning::Address(address));
                }
            }
        }
        Form::Option => read_option(item, &mut define),
        Form::Unbound => read_attribute(&item.text, &mut define),
    }
    found
}

/// A name in lower case, without a wildcard and outer dots.
pub(super) fn canonical(name: &str) -> String {
    name.trim().trim_matches(['.', '*']).to_ascii_lowercase()
}

fn read_option(item: &Item<'_>, define: &mut dyn FnMut(&str, Meaning)) {
    let Some(line) = Line::parse(&item.text) else {
        return;
    };
    let key = Key::of(&line.name);
    if key == Key::DhcpHost {
        // An entry without an address only names a device, or sets its options.
        for address in item.addresses() {
            read_lease(&line.value, address, define);
        }
        return;
    }
    match Value::parse(key, &line.value) {
        Value::HostRecord(record) => {
            for address in record.answered().filter_map(|word| word.parse().ok()) {
                for name in &record.names {
                    define(name, Meaning::Address(address));
                }
            }
        }
        Value::Cname(cname) => {
            for alias in cname.aliases {
                define(alias, Meaning::Record(Some(RecordType::CNAME)));
            }
        }
        Value::Record { name, kind } => define(name, Meaning::Record(kind)),
        Value::Rule(rule) => {
            if let Target::Address(address) = rule.target
                && let Ok(address) = address.parse()
            {
                for pattern in rule.patterns() {
                    define(pattern, Meaning::Wildcard(address));
                    if !pattern.starts_with('*') {
                        define(pattern, Meaning::FallbackAddress(address));
                    }
                }
            }
        }
        Value::Range(_) | Value::Port(_) | Value::Path { .. } | Value::Other => {}
    }
}

fn read_lease(value: &str, address: IpAddr, define: &mut dyn FnMut(&str, Meaning)) {
    let lease = Meaning::Lease {
        is_ipv4: address.is_ipv4(),
    };
    define(&address.to_string(), lease);
    for (word, kind) in Word::split(value) {
        if let Ok(mac) = Mac::parse(word) {
            define(&mac.to_string(), lease);
        } else if kind == Word::Name {
            define(word, Meaning::FallbackAddress(address));
        }
    }
}

fn read_attribute(text: &str, define: &mut dyn FnMut(&str, Meaning)) {
    let mut reader = unbound::Reader::default();
    for statement in reader.line(1, text).statements {
        let directive = statement.directive();
        let Some(owner) = directive.owner() else {
            continue;
        };
        match directive {
            Directive::LocalData(record) => {
                let kind = record.kind.parse().ok();
                let is_address = kind == Some(RecordType::A) || kind == Some(RecordType::AAAA);
                match record.data.parse() {
                    Ok(address) if is_address => define(&owner, Meaning::Address(address)),
                    _ => define(&owner, Meaning::Record(kind)),
                }
            }
            Directive::LocalDataPtr(pair) => {
                define(&owner, Meaning::Record(Some(RecordType::PTR)));
                if let Ok(address) = pair.address.parse() {
                    define(pair.name, Meaning::ReverseOf(address));
                }
            }
            _ => {}
        }
    }
}
