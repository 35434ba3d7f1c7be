//! Lease files of dnsmasq, and the rules for the leases of all servers. The crate `leases` splits the lines.

use ::leases::{DnsmasqLine, End, is_forbidden};
use hosts::Timestamp;

use crate::readers::records::{Records, WhyLeftOut};
use crate::readers::text::{Fit, fits, statements};

/// Whether a text is a lease file.
pub fn recognises(text: &str) -> bool {
    fits(statements(text).map(|line| match DnsmasqLine::parse(line) {
        Some(_) => Fit::Distinctive,
        None if line.starts_with("duid ") => Fit::Valid,
        None => Fit::Odd,
    }))
}

/// Reads the leases that have not ended at `now`.
pub fn records(text: &str, now: Timestamp) -> Records {
    let mut records = Records::default();
    for (line, text) in (1..).zip(text.lines()) {
        if records.is_rejected() {
            break;
        }
        let has_more_words = text.split_ascii_whitespace().nth(5).is_some();
        let lease = DnsmasqLine::parse(text).filter(|_| !has_more_words);
        match lease.and_then(|it| Some((it.address, it.name, it.end()?))) {
            Some((_, "*", _)) => records.leave_out(line, text, WhyLeftOut::NoName),
            Some((address, name, end)) => add(&mut records, line, address, Some(name), end, now),
            None if statements(text).all(|text| text.starts_with("duid ")) => {}
            None => records.leave_out(line, text, WhyLeftOut::Syntax("it is not a lease")),
        }
    }
    records
}

/// Adds the host of a lease, unless it has ended or has a name that no device may take.
pub fn add(
    records: &mut Records,
    line: u32,
    address: &str,
    name: Option<&str>,
    end: End,
    now: Timestamp,
) {
    let Some(name) = name else {
        return records.host(line, address, &[], None);
    };
    let label = name.split('.').next().unwrap_or_default();
    let why = match end {
        End::Over => WhyLeftOut::Ended,
        End::At(end) if end < now.as_millis() / 1000 => WhyLeftOut::Ended,
        _ if is_forbidden(label) => WhyLeftOut::Forbidden,
        _ => {
            records.short_lease = records.short_lease.or((label == name).then_some(line));
            return records.host(line, address, &[name], None);
        }
    };
    records.leave_out(line, &format!("{address} {name}"), why);
}
