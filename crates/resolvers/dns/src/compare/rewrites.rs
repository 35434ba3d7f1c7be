//! Judges the answers of an AdGuard Home that gets the names as DNS rewrites (ADR 81).
//!
//! Rewrites give only addresses, so only wrong addresses are faults. Other missing data are a limit, which is harmless.

use super::{Cause, Compared, Context, Row, is_blocked};
use crate::check::Path;
use crate::query::Answer;
use hosts::{Host, Hostname, Lookup, Names, Projection, RecordName, RecordType};

impl Compared {
    /// Whether rewrites cannot give a better `answer` for this type.
    pub fn is_best_of_rewrites(&self, kind: RecordType, answer: &Answer) -> bool {
        let is_best = |row: &Row| {
            row.cluster.data.iter().any(is_blocked) || is_right(row, answer, self.name.wildcard)
        };
        !is_address(kind) || self.rows.iter().any(|row| row.kind == kind && is_best(row))
    }

    pub(super) fn judge_rewrites(&mut self, context: &Context<'_>, name: &Hostname) {
        let hosts = context.view.visible();
        let exists = self.exists();
        let is_wildcard = matches!(hosts.lookup(name.as_str()), Lookup::Wildcard(_));
        let is_covered = covering(hosts, name).is_some();
        self.rows.retain(|row| row.kind != RecordType::CNAME);

        let mut has_wrong_address = false;
        for row in &mut self.rows {
            let Some(theirs) = &row.resolver else {
                continue;
            };
            // The types that a name lacks get the answer of a wildcard above it, or of the user's exception.
            row.differs = if row.cluster.data.is_empty() {
                !exists && !is_covered && !theirs.data.is_empty()
            } else {
                !is_right(row, theirs, is_wildcard)
            };
            let end = row.cluster.alias.as_ref().unwrap_or(name);
            let has_rewrite = matches!(hosts.lookup(end.as_str()), Lookup::Rows(rows) | Lookup::Wildcard(rows)
                if rows.iter().any(|row| is_rewrite(row)));
            has_wrong_address |= row.differs && (!exists || (is_address(row.kind) && has_rewrite));
        }

        self.cause = if self.rows.iter().all(|row| row.resolver.is_none()) {
            context.unserved(name)
        } else if !self.rows.iter().any(|row| row.differs) {
            None
        } else if context.failing.contains(&Path::Resolver) {
            Some(Cause::Stopped)
        } else if !has_wrong_address {
            Some(limit(hosts, name))
        } else if context.failing.contains(&Path::HostsFile) {
            Some(Cause::PathMissing(Path::HostsFile))
        } else {
            Some(Cause::OwnData)
        };
        self.is_answered = self.cause.is_none();
    }
}

/// The name of the rewrite that answers all types of `name`. Unlike in DNS, a wildcard also covers names that exist.
pub fn covering(hosts: &Projection, name: &Hostname) -> Option<RecordName> {
    let text = name.as_str();
    let wildcards = text
        .match_indices('.')
        .filter_map(|(dot, _)| format!("*{}", text.get(dot..)?).parse().ok());
    let mut names = std::iter::once(RecordName::from(name.clone())).chain(wildcards);
    names.find(|name| hosts.stored_at(name).iter().any(|row| is_rewrite(row)))
}

/// A name that only the rewrites give to AdGuard Home, which can also have each host from /etc/hosts: a wildcard, or
/// a CNAME of a host. It may read all records.
pub fn sample(hosts: &Projection) -> Option<RecordName> {
    let gives_address = |row: &Host| {
        let Some(target) = row.record().and_then(|record| record.target()) else {
            return true;
        };
        matches!(hosts.lookup(target.as_str()), Lookup::Rows(rows)
            if rows.iter().any(|row| is_rewrite(row) && !row.is_record()))
    };
    let names = Names::of(hosts);
    let mut records = names.rows().take_while(|row| row.is_record());
    let record = records.find(|row| is_rewrite(row) && gives_address(row))?;
    Some(record.name())
}

/// Whether the list has a row for this host or record.
pub fn is_rewrite(row: &Host) -> bool {
    row.enabled && row.data.kind().gives_address() && !is_blocked(&row.data)
}

/// Why AdGuard Home lacks the data of `name` that no rewrite can hold.
pub(crate) fn limit(hosts: &Projection, name: &Hostname) -> Cause {
    match covering(hosts, name) {
        Some(_) => Cause::BehindRewrite,
        None => Cause::NoRewrite,
    }
}

/// AdGuard Home gives only the first address of a wildcard, also behind a CNAME.
fn is_right(row: &Row, answer: &Answer, is_wildcard: bool) -> bool {
    let may_be_partial = (is_wildcard || answer.alias.is_some()) && !answer.data.is_empty();
    answer.data == row.cluster.data || (may_be_partial && answer.data.is_subset(&row.cluster.data))
}

fn is_address(kind: RecordType) -> bool {
    [RecordType::A, RecordType::AAAA].contains(&kind)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::projection;
    use crate::samples::{Hosts, Paths, Records};
    use crate::{View, Zones, rcode};
    use hosts::Data;

    #[test]
    fn the_sample_is_a_name_that_no_hosts_file_has() {
        for (record, expected) in [
            ("*.apps.lan A 10.0.0.2", Some("*.apps.lan")),
            ("files.lan CNAME nas.lan", Some("files.lan")),
            ("docs.lan CNAME www.example.net", None),
            ("note.lan TXT x", None),
        ] {
            let hosts = projection(&format!("nas.lan A 10.0.0.1; {record}"));
            let name = sample(&hosts).map(|name| name.to_string());
            assert_eq!(name.as_deref(), expected);
        }
    }

    #[test]
    fn only_a_wrong_address_is_a_fault() {
        let rows = "nas A 10.0.0.1; www.example.com CNAME nas; *.apps.lan A 10.0.0.2; *.apps.lan A 10.0.0.3; \
            note.lan TXT x; _a.b.apps.lan TXT x; tv.lan A 10.0.0.4; tv.lan TXT x";
        let context = Context {
            view: &View::new(&projection(rows), None, Zones::new(Vec::new(), true)),
            settings: None,
            paths: Paths {
                hosts: Hosts::Rewrites,
                records: Records::None,
                has_second_file: false,
            },
            failing: &[].into(),
            is_apart: false,
        };
        for (name, address, cause) in [
            ("nas", "10.0.0.1", None),
            ("www.example.com", "10.0.0.1", None),
            ("*.apps.lan", "10.0.0.3", None),
            ("*.apps.lan", "", Some(Cause::OwnData)),
            ("www.example.com", "10.0.0.9", Some(Cause::OwnData)),
            ("tv.lan", "", Some(Cause::OwnData)),
            ("tv.lan", "10.0.0.4", Some(Cause::BehindRewrite)),
            ("_a.b.apps.lan", "", Some(Cause::BehindRewrite)),
            ("note.lan", "", Some(Cause::NoRewrite)),
        ] {
            let mut compared = Compared::new(context.view, name.parse().unwrap());
            for row in &mut compared.rows {
                let answer = row.resolver.insert(Answer::default());
                answer.code = Some(rcode::NOERROR);
                if row.kind == RecordType::A {
                    answer.data.extend(Data::parse(row.kind, false, address));
                }
            }
            compared.judge(&context);
            assert_eq!(compared.cause, cause, "{name}");
            assert_eq!(
                compared.is_missing(),
                cause == Some(Cause::OwnData),
                "{name}"
            );
            assert_eq!(
                compared.is_harmless(),
                cause.is_some_and(Cause::lacks_way),
                "{name}"
            );
        }
    }
}
