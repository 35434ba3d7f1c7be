//! The remedy for an entry of a resolver that contradicts the cluster. Only the user knows which of the two is right.

use crate::remedy::command;
use hosts::{Address, Data, Host, RecordName};

/// An entry that gives a name other data than the cluster has.
#[derive(Debug)]
pub struct Contradiction<'a> {
    pub name: &'a RecordName,
    /// The data of the entry, if they are known.
    pub data: Option<&'a Data>,
    /// The rows of the cluster with that name.
    pub rows: &'a [&'a Host],
}

impl Contradiction<'_> {
    /// Both ways out. `removal` is the order that deletes the entry.
    pub fn remedy(&self, removal: &str) -> String {
        self.remedy_with_domain(&[], removal)
    }

    /// The same for a wildcard whose entry also answers the domain itself, as an `address=` line does. A host among the
    /// `domain_rows` changes too, if it has the present address of the wildcard.
    pub fn remedy_with_domain(&self, domain_rows: &[&Host], removal: &str) -> String {
        let adoption = match (self.adoption(), self.adoption_by_domain(domain_rows)) {
            (Some(first), Some(second)) => format!("{first}, and {second}"),
            (Some(only), None) => only,
            (None, _) => "give the cluster the same data".to_owned(),
        };
        format!("if the entry is right, {adoption}; otherwise {removal}")
    }

    fn adoption_by_domain(&self, rows: &[&Host]) -> Option<String> {
        let data = self.data?;
        let old = self
            .rows
            .iter()
            .find(|row| row.data.kind() == data.kind())?;
        let old = Data::from(Address::new(old.record()?.ip()?));
        if rows.iter().all(|row| row.data != old) {
            return None;
        }
        let new = Data::from(Address::parse(&data.to_string()).ok()?);
        let of_domain = Contradiction {
            name: &RecordName::from(self.name.hostname.clone()),
            data: Some(&new),
            rows,
        };
        of_domain.adoption()
    }

    /// The order that makes the cluster agree with the entry; `None` if no command does that safely.
    fn adoption(&self) -> Option<String> {
        let name = self.name.to_string();
        let kind = self.data.map(Data::kind);
        let mut rows = self.rows.to_vec();
        if rows.iter().any(|row| Some(row.data.kind()) == kind) {
            rows.retain(|row| Some(row.data.kind()) == kind);
        }
        let row = match *rows {
            [row] if row.applied_by().is_none() => row,
            _ => return None,
        };

        if row.is_record() {
            let data = self.data?;
            if data.kind() != row.data.kind() || !data.kind().gives_address() {
                return None;
            }
            let update = command(&[
                "record",
                "update",
                &name,
                &data.kind().to_string(),
                &data.to_string(),
            ]);
            return Some(format!("run `{update}`"));
        }

        let host = if self.rows.len() == 1 {
            row.hostname.to_string()
        } else {
            format!("{}@{}", row.hostname, row.data)
        };
        // A new address for the host of an alias would move another device.
        if row.hostname.first_label() != self.name.hostname.first_label() {
            let update = command(&["host", "update", &host, "--remove-alias", &name]);
            return Some(format!(
                "run `{update}`, and then add that name with the data of the entry"
            ));
        }
        if kind != Some(row.data.kind()) {
            return None;
        }
        self.new_address(&host)
    }

    fn new_address(&self, host: &str) -> Option<String> {
        let address = self.data?.address()?.to_string();
        let update = command(&["host", "update", host, "--ip", &address]);
        Some(format!("run `{update}`"))
    }
}
