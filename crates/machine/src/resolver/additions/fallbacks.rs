//! Removes the added `address=` lines whose wildcards have left the cluster (ADR 79).

use super::{Additions, LineStore, RECORDED, Step};
use dnsmasq::fallback::AddedLine;
use hosts::{Host, Hostname};

impl Additions {
    /// The additions without the `address=` lines that have no wildcard among `rows`.
    pub(in crate::resolver) fn without_unused_fallbacks(&self, rows: &[Host]) -> Self {
        let has_wildcard = |domain: &Hostname| {
            rows.iter()
                .any(|row| row.data.is_wildcard() && row.hostname == *domain)
        };
        let in_file = self.dnsmasq.iter().flat_map(|text| text.lines());
        let mut stores = vec![(LineStore::File, Vec::from_iter(in_file))];
        stores.extend(RECORDED.map(|(store, _)| (store, self.lines_in(store))));

        let mut rest = self.clone();
        for (setting, lines) in stores {
            for line in lines {
                let added = line.strip_prefix("address=").and_then(AddedLine::of_value);
                if added.is_some_and(|added| !has_wildcard(&added.domain)) {
                    let line = line.to_owned();
                    rest.add(&Step::RemoveLine { setting, line }, setting);
                }
            }
        }
        rest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{HostFields, Revision, Timestamp};

    #[test]
    fn only_the_line_without_a_wildcard_leaves_each_store() {
        let rows = [Host {
            id: "01JD8Q0000000000000000000B".parse().unwrap(),
            fields: HostFields::parse_record("*.tv.lan", "A", "10.0.0.7").unwrap(),
            version: Revision::default(),
            created: Timestamp::default(),
            updated: Timestamp::default(),
        }];
        let lines = [
            "local=/lan/",
            "address=/*.tv.lan/fallback.router-hosts.invalid/10.0.0.7",
            "address=/*.apps.lan/fallback.router-hosts.invalid/10.0.0.5",
        ];
        for store in [
            LineStore::File,
            LineStore::Uci,
            LineStore::PiHoleFile,
            LineStore::Container,
        ] {
            let mut additions = Additions::default();
            for line in lines {
                additions.add_line(line, store);
            }
            let rest = additions.without_unused_fallbacks(&rows);
            assert_eq!(lines.map(|line| rest.has_line(line)), [true, true, false]);
        }
    }
}
