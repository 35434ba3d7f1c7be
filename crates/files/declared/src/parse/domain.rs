//! Completes the short names of a file with its `domain`.

use std::borrow::Cow;

use hosts::{Hostname, RecordType};

/// The `domain` of a file. Without one, all names stay as they are.
pub(super) struct Domain(pub(super) Option<Hostname>);

impl Domain {
    /// Completes `@`, `*`, `nas`, `*.apps` and `_sip._tcp`.
    pub(super) fn complete<'a>(&self, name: &'a str) -> Cow<'a, str> {
        let Some(domain) = &self.0 else {
            return name.into();
        };
        if name == "@" {
            return domain.to_string().into();
        }

        let base = name.strip_prefix("*.").unwrap_or(name);
        let is_short = match base.rsplit_once('.') {
            // No top-level domain begins with an underscore.
            Some((_, last_label)) => last_label.starts_with('_'),
            None => !base.is_empty() && !Hostname::parse(base).is_ok_and(|base| base == *domain),
        };
        if is_short {
            format!("{name}.{domain}").into()
        } else {
            name.into()
        }
    }

    /// Completes the name that the data of a record points to.
    pub(super) fn complete_target<'a>(&self, kind: RecordType, data: &'a str) -> Cow<'a, str> {
        let position = match kind {
            RecordType::CNAME | RecordType::PTR => 0,
            RecordType::MX | RecordType::SVCB | RecordType::HTTPS => 1,
            RecordType::SRV => 3,
            _ => return data.into(),
        };
        let is_separator = |character: char| character.is_whitespace() || "();".contains(character);
        let mut rest = data.trim_start_matches(is_separator);
        // The generic form of RFC 3597 has only digits.
        if rest.starts_with(r"\#") {
            return data.into();
        }
        for _ in 0..position {
            rest = rest.trim_start_matches(|character| !is_separator(character));
            rest = rest.trim_start_matches(is_separator);
        }

        let before = &data[..data.len() - rest.len()];
        let (target, after) = rest.split_at(rest.find(is_separator).unwrap_or(rest.len()));
        format!("{before}{}{after}", self.complete(target)).into()
    }
}
