//! Lists the names of the running Unbound. Scripts can add some with `unbound-control local_data`, which are in no file.

use super::edited::text_of_node;
use super::settings::Settings;
use super::{Places, control};
use dns::compare::is_blocked;
use dns::own_lines::canonical;
use hosts::Address;
use hosts_formats::unbound::LocalRecord;
use std::collections::{BTreeSet, HashSet};
use std::io;

/// The names with an address or a CNAME in Unbound, and no local data in the file of the node. The caller knows those in
/// the user's files, which can be too large to read here. Blocks.
///
/// `None` if Unbound has too much local data, as with a block list: it answers no query while it lists them.
///
/// # Errors
/// Unbound does not reply, or the file is unreadable.
pub fn names_beside_cluster(places: &Places) -> io::Result<Option<BTreeSet<String>>> {
    let Some(listing) = control::local_data(&places.control)? else {
        return Ok(None);
    };
    let running = names_in(&listing);
    let wanted = HashSet::from_iter(running.iter().map(String::as_str));
    let of_node = Settings::of_text(&text_of_node(places)?, Some(&wanted));
    if of_node.problem.is_some() {
        return Ok(None);
    }
    let others = running.iter().filter(|name| !of_node.has_records_at(name));
    Ok(Some(others.cloned().collect()))
}

/// Leaves out the built-in data of Unbound, and blocked names.
fn names_in(listing: &str) -> BTreeSet<String> {
    let gives_name = |record: &LocalRecord<'_>| match record.kind {
        "A" | "AAAA" => Address::parse(record.data)
            .is_ok_and(|address| !address.ip().is_loopback() && !is_blocked(&address.into())),
        kind => kind == "CNAME",
    };
    let records = listing.lines().map(LocalRecord::parse).filter(gives_name);
    records.map(|record| canonical(record.name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_data_and_blocked_names_are_no_names_of_the_user() {
        let listing = "localhost.\t10800\tIN\tA\t127.0.0.1\n\
            localhost.\t10800\tIN\tAAAA\t::1\n\
            test.\t10800\tIN\tNS\tlocalhost.\n\
            ads.example.\t3600\tIN\tA\t0.0.0.0\n\
            VM1.lan.\t3600\tIN\tA\t10.0.0.31\n\
            www.lan.\t3600\tIN\tCNAME\tvm1.lan.\n";
        assert_eq!(Vec::from_iter(names_in(listing)), ["vm1.lan", "www.lan"]);
    }
}
