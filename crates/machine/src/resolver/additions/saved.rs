//! The additions as the journal of the job keeps them: without the user's settings, and without what the node writes.

use super::{Additions, block};
use serde::{Deserialize, Serialize};

#[derive(Clone, Serialize, Deserialize)]
pub(in crate::resolver) struct SavedAdditions {
    block: String,
    dnsmasq: Option<String>,
    unbound: Option<String>,
    has_servers_file: bool,
    has_unbound_include: bool,
}

impl Additions {
    pub(in crate::resolver) fn saved(&self) -> SavedAdditions {
        SavedAdditions {
            block: self.inside().to_owned(),
            dnsmasq: self.dnsmasq.clone(),
            unbound: self.unbound.clone(),
            has_servers_file: self.servers.is_some(),
            has_unbound_include: self.has_unbound_include,
        }
    }

    /// The additions without the change from `before` to `after`, in each text that still has exactly that change.
    pub(in crate::resolver) fn without_change(
        &self,
        before: &SavedAdditions,
        after: &SavedAdditions,
    ) -> Self {
        let mut saved = self.saved();
        if saved.block == after.block {
            saved.block.clone_from(&before.block);
        }
        if saved.dnsmasq == after.dnsmasq {
            saved.dnsmasq.clone_from(&before.dnsmasq);
        }
        if saved.unbound == after.unbound {
            saved.unbound.clone_from(&before.unbound);
        }
        self.with_saved(saved)
    }

    /// The saved additions, with the present configuration around their block.
    pub(in crate::resolver) fn with_saved(&self, saved: SavedAdditions) -> Self {
        let mut config = self.config.clone();
        match block(&config) {
            Some((whole, _)) => config.replace_range(whole, &saved.block),
            None => config.push_str(&saved.block),
        }
        // A table of the user may name the servers file by now.
        let has_servers_file = saved.has_servers_file
            || self.servers.is_some() && config.contains(super::SERVERS_FILE);
        Self {
            path: self.path.clone(),
            config,
            dnsmasq: saved.dnsmasq,
            unbound: saved.unbound,
            servers: has_servers_file.then(|| self.servers.clone().unwrap_or_default()),
            has_unbound_include: saved.has_unbound_include,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_journal_with_the_links_of_a_pi_hole_is_loaded() {
        let journal = r#"{"block": "a", "drop_in": null, "dnsmasq": null, "unbound": null, "has_servers_file": true,
            "has_unbound_include": false, "links": {"hosts": "/dev/null"}}"#;
        let saved: SavedAdditions = serde_json::from_str(journal).unwrap();
        assert!(saved.block == "a" && saved.has_servers_file);
    }
}
