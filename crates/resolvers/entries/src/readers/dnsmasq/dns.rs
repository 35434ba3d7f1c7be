//! The settings of dnsmasq that define DNS records.

use super::Setting;
use crate::readers::records::dns::{generic, quoted};
use crate::readers::records::{Records, WhyLeftOut};
use dnsmasq::{Record, RecordData, RecordOption};

/// Lists a setting as left out, and adds its record instead. `domain` completes the name of a service.
pub(super) fn add(
    records: &mut Records,
    option: RecordOption,
    setting: &Setting<'_>,
    domain: Option<&str>,
) {
    // A hosts file can have reverse names.
    if option != RecordOption::Ptr {
        records.leave_out(setting.line, &setting.text, WhyLeftOut::OtherRecord);
    }
    let Some(Record { mut name, data }) = Record::parse(option, &setting.text, &setting.value)
    else {
        return;
    };

    match data {
        RecordData::Ptr { target } => records.reverse(setting.line, &name, &target),
        RecordData::Txt(strings) => {
            let strings: Vec<_> = strings.iter().map(|string| quoted(string)).collect();
            records.instead(&name, "TXT", &strings.join(" "));
        }
        RecordData::Mx { preference, target } => {
            records.instead(&name, "MX", &format!("{preference} {target}"));
        }
        RecordData::Srv {
            priority,
            weight,
            port,
            target,
        } => {
            if let Some(domain) = domain
                && name.split('.').count() == 2
            {
                name = format!("{name}.{domain}");
            }
            records.instead(&name, "SRV", &[priority, weight, port, target].join(" "));
        }
        RecordData::Caa { flags, tag, value } => {
            records.instead(&name, "CAA", &format!("{flags} {tag} {}", quoted(&value)));
        }
        RecordData::Raw { type_number, hex } => {
            records.instead(&name, &format!("TYPE{type_number}"), &generic(&hex));
        }
    }
}
