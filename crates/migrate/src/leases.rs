//! Lease files of dnsmasq, as hosts. The crate `leases` splits the lines.

use ::leases::DnsmasqLine;

use crate::records::{Records, WhyLeftOut};
use crate::text::{Fit, fits, statements};

/// Whether a text is a lease file.
pub(crate) fn recognises(text: &str) -> bool {
    fits(statements(text).map(|line| match lease(line) {
        Some(_) => Fit::Distinctive,
        None if line.starts_with("duid ") => Fit::Valid,
        None => Fit::Odd,
    }))
}

pub(crate) fn records(text: &str) -> Records {
    let mut records = Records::default();
    for (line, text) in (1..).zip(text.lines()) {
        if records.is_rejected() {
            break;
        }
        match lease(text) {
            Some((_, "*")) => records.leave_out(line, text, WhyLeftOut::NoName),
            Some((address, name)) => records.host(line, address, &[name], None),
            None if statements(text).all(|text| text.starts_with("duid ")) => {}
            None => records.leave_out(line, text, WhyLeftOut::Syntax("it is not a lease")),
        }
    }
    records
}

/// The address and the name of a device; `*` is an unknown name.
fn lease(line: &str) -> Option<(&str, &str)> {
    DnsmasqLine::parse(line).map(|lease| (lease.address, lease.name))
}
