//! The user's hosts files, as the receiver of a router reports them.

use super::reply::printable;
use dns::own_lines::canonical;
use std::net::IpAddr;

/// What a receiver says about the user's hosts files.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct OwnHosts {
    /// The host name of the router.
    pub(super) machine: String,
    /// Each name with its address, and with the `line_breaks` before it.
    hosts: Vec<(String, IpAddr, usize)>,
    /// How often a line has had the address of the line before it.
    line_breaks: usize,
    pub(super) is_cut: bool,
    /// Whether the receiver reports `missing`, and wildcards that it leaves out.
    pub(super) reports_gaps: bool,
    /// Whether OpenWrt's settings turn DHCP on in a network.
    pub(super) has_dhcp_pool: bool,
    /// The first file that the settings name, and that does not exist.
    pub(super) missing: Option<String>,
    /// When OpenWrt's files were last installed or restored, by its clock. Receivers before version 0.10 do not tell.
    pub(super) restored_at: Option<String>,
}

impl OwnHosts {
    /// Takes a line of the reply, without its tag.
    pub(super) fn add(&mut self, fact: &str) {
        match fact.split_once(' ') {
            Some(("machine", name)) => self.machine = printable(name),
            Some(("missing", path)) => _ = self.missing.get_or_insert_with(|| printable(path)),
            Some(("restored", time)) => self.restored_at = Some(printable(time)),
            Some(("reports", "gaps")) => self.reports_gaps = true,
            Some(("has", "pool")) => self.has_dhcp_pool = true,
            Some(("next", "line")) => self.line_breaks += 1,
            Some((address, name)) => {
                if let Ok(address) = address.parse() {
                    self.hosts
                        .push((canonical(name), address, self.line_breaks));
                }
            }
            None => self.is_cut |= fact == "cut",
        }
    }

    /// The hosts as lines of a hosts file, without the name `generated`.
    pub(super) fn lines(&self, generated: Option<&str>) -> String {
        let mut hosts = Vec::from_iter(&self.hosts);
        if let Some(generated) = generated {
            hosts.retain(|(name, ..)| !name.eq_ignore_ascii_case(generated));
        }

        let mut text = String::new();
        for line in hosts.chunk_by(|one, next| (one.1, one.2) == (next.1, next.2)) {
            let names: Vec<_> = line.iter().map(|(name, ..)| name.as_str()).collect();
            if let Some((_, address, _)) = line.first() {
                text += &format!("{address} {}\n", names.join(" "));
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_lines_with_one_address_stay_two_hosts() {
        let mut hosts = OwnHosts::default();
        for fact in ["10.0.0.7 nas", "10.0.0.7 files", "next line", "10.0.0.7 tv"] {
            hosts.add(fact);
        }
        assert_eq!(hosts.lines(None), "10.0.0.7 nas files\n10.0.0.7 tv\n");
    }
}
