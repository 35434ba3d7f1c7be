//! The questions with which a node asks a resolver for all names of the cluster.

use crate::check::asked;
use crate::compare::{Compared, ReverseNames, Row, is_blocked};
use crate::local_data::is_flattened;
use crate::local_domain::domain_of;
use crate::query::Answer;
use crate::routes::is_top_of_public_domain;
use crate::samples::Hosts;
use crate::ways::Ways;
use crate::zone::View;
use hosts::{Address, Data, Hostname, RecordName, RecordType};
use std::collections::{BTreeMap, BTreeSet};

/// One type of one name, with the data of the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Question {
    pub name: RecordName,
    /// The name in the query: for a wildcard, one that it covers.
    pub asked: Hostname,
    pub kind: RecordType,
    data: BTreeSet<Data>,
    reverse_names: ReverseNames,
    /// Whether it is the reverse name of a host. A resolver may know the address by another name, too.
    is_derived: bool,
    /// What a right answer does not rule out.
    doubt: Option<Deviation>,
}

/// How an answer deviates from the data of the cluster, the worse one first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Deviation {
    /// It lacks data.
    Lacks,
    /// It has further data.
    Adds,
    /// It has the CNAME, and only a query for the addresses can show whether the resolver follows it.
    MayLackAddress,
    /// It has the address of a public domain. No other name in that domain shows what the other types get.
    MayGetPublicAnswer,
}

/// The most names that are asked at a time. Above that, the names are a sample.
pub const NAMES_MAX: usize = 1000;

/// The questions for all names and reverse names that have a way to the resolver. A sample has each domain and kind, and
/// each `turn` has other names of them. Reads all names.
pub fn questions(view: &View, ways: &Ways<'_>, turn: usize) -> Vec<Question> {
    let mut groups = BTreeMap::<_, Vec<Candidate<'_>>>::new();
    for (name, row) in view.visible().zone_rows("") {
        let (kind, wildcard) = (row.data.kind(), row.data.is_wildcard());
        if kind == RecordType::DHCID || ways.obstacle(view, name, row).is_some() {
            continue;
        }
        // A block list has thousands of domains, and all take one path.
        let domain = domain_of(name).filter(|_| !is_blocked(&row.data));
        let candidate = Candidate::Stored {
            name,
            kind,
            wildcard,
        };
        let group = groups.entry((kind, wildcard, domain)).or_default();
        if group.last() != Some(&candidate) {
            group.push(candidate);
        }
    }
    for (address, _) in view
        .visible()
        .reverse_rows(Address::before_all(), Address::after_all())
    {
        let name = Hostname::stored(&address.reverse_name()).ok();
        if name.is_some_and(|name| ways.gets_reverse(&name)) {
            let group = groups.entry((RecordType::PTR, false, None)).or_default();
            group.push(Candidate::Reverse(address));
        }
    }
    let question = |candidate: Candidate<'_>| {
        let (name, mut kind, is_derived) = match candidate {
            Candidate::Stored {
                name,
                kind,
                wildcard,
            } => {
                let hostname = name.clone();
                (RecordName { hostname, wildcard }, kind, false)
            }
            Candidate::Reverse(address) => {
                let name = Hostname::stored(&address.reverse_name()).ok()?;
                (RecordName::from(name), RecordType::PTR, true)
            }
        };
        let compared = Compared::new(view, name.clone());
        let rows = compared.rows;
        let has_address = |row: &Row| {
            matches!(row.kind, RecordType::A | RecordType::AAAA) && !row.cluster.data.is_empty()
        };
        let is_rewritten = ways.paths.hosts == Hosts::Rewrites && kind == RecordType::CNAME;
        if is_rewritten
            || (ways.paths.hosts == Hosts::LocalData && is_flattened(view, &asked(&name)?))
        {
            kind = rows.iter().find(|row| has_address(row))?.kind;
        }
        let lacks_target = kind == RecordType::CNAME && !rows.iter().any(has_address);
        let data = rows.into_iter().find(|row| row.kind == kind)?.cluster.data;
        let text = name.hostname.as_str();
        let is_public_domain =
            !name.wildcard && text.contains('.') && is_top_of_public_domain(text);
        let is_of_device = |data: &Data| data.address().is_some() && !is_blocked(data);
        let doubt = if lacks_target {
            Some(Deviation::MayLackAddress)
        } else if is_public_domain && data.iter().any(is_of_device) {
            Some(Deviation::MayGetPublicAnswer)
        } else {
            None
        };
        Some(Question {
            asked: asked(&name)?,
            name,
            kind,
            data,
            reverse_names: compared.reverse_names,
            is_derived,
            doubt,
        })
    };
    let sample = sample(groups.into_values().collect(), turn);
    sample.into_iter().filter_map(question).collect()
}

/// A name that a sample can have. It owns no text, because there is one for each name of the cluster.
#[derive(PartialEq)]
enum Candidate<'a> {
    Stored {
        name: &'a Hostname,
        kind: RecordType,
        wildcard: bool,
    },
    Reverse(Address),
}

/// Takes one item of each group after the other, until [`NAMES_MAX`] are taken.
fn sample<T>(mut groups: Vec<Vec<T>>, turn: usize) -> Vec<T> {
    let share = NAMES_MAX.div_ceil(groups.len().max(1));
    for group in &mut groups {
        let skipped = turn.wrapping_mul(share) % group.len();
        group.rotate_right(skipped);
    }
    let skipped = turn.wrapping_mul(NAMES_MAX) % groups.len().max(1);
    groups.rotate_left(skipped);
    let mut taken = Vec::new();
    while !groups.is_empty() && taken.len() < NAMES_MAX {
        taken.extend(groups.iter_mut().filter_map(Vec::pop));
        groups.retain(|group| !group.is_empty());
    }
    taken.truncate(NAMES_MAX);
    taken
}

impl Question {
    /// `None` if `answer` is right.
    pub fn judge(&self, answer: &Answer) -> Option<Deviation> {
        if self.is_derived {
            return answer.data.is_empty().then_some(Deviation::Lacks);
        }
        if self.reverse_names.accepts(answer) {
            return None;
        }
        if !self.data.is_subset(&answer.data) {
            return Some(Deviation::Lacks);
        }
        if self.data != answer.data {
            return Some(Deviation::Adds);
        }
        self.doubt
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::projection;
    use crate::samples::{Paths, Records};
    use crate::zone::Zones;

    #[test]
    fn each_name_and_reverse_name_with_a_way_is_asked_for_its_types() {
        let zones = Zones::new(vec!["lan".parse().unwrap()], true);
        let rows = projection(
            "nas.lan A 10.0.0.5; nas.lan TXT x; *.apps.lan A 10.0.0.9; a.example.com A 10.0.0.6",
        );
        let view = View::new(&rows, None, zones.clone());
        let asked = |hosts| {
            let paths = Paths {
                hosts,
                records: Records::Transferred,
                has_second_file: false,
            };
            let all = questions(
                &view,
                &Ways {
                    paths,
                    zones: &zones,
                    settings: None,
                },
                0,
            );
            let all = BTreeSet::from_iter(all.iter().map(|it| format!("{} {}", it.name, it.kind)));
            Vec::from_iter(all).join(", ")
        };
        assert_eq!(asked(Hosts::Zones), "*.apps.lan A, nas.lan A, nas.lan TXT");
        assert_eq!(
            asked(Hosts::LocalData),
            "*.apps.lan A, 5.0.0.10.in-addr.arpa PTR, 6.0.0.10.in-addr.arpa PTR, a.example.com A, nas.lan A, nas.lan TXT"
        );
    }

    #[test]
    fn a_sample_has_each_group_and_the_turns_reach_all_names() {
        let groups = || vec![Vec::from_iter(0..3000), vec![3000], vec![3001, 3002]];
        let mut seen = BTreeSet::new();
        for turn in 0..9 {
            let taken = sample(groups(), turn);
            assert_eq!(taken.len(), NAMES_MAX);
            assert!((3000..3003).all(|it| taken.contains(&it)));
            seen.extend(taken);
        }
        assert_eq!(seen.len(), 3003);
    }
}
