//! Reads what a keepalived of the user does from the text of one of its files (keepalived.conf(5)).
//!
//! It expands no parameter and evaluates no `@` condition. A line that it cannot read so is another job.

use std::net::IpAddr;

/// The parts of a configuration that decide whether `vip run` can replace its keepalived.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeepalivedConf {
    /// The virtual addresses of all instances.
    pub addresses: Vec<IpAddr>,
    /// The ids of these instances.
    pub router_ids: Vec<u8>,
    /// The patterns of further files, as they are written.
    pub includes: Vec<String>,
    /// The first keyword, or unreadable address, for work that `vip run` would not do.
    pub other_job: Option<String>,
}

impl KeepalivedConf {
    /// Adds the settings in `text`.
    pub fn read(&mut self, text: &str) {
        let mut is_in_addresses = false;
        for line in text.lines() {
            let code = line.split(['#', '!']).next().unwrap_or_default();
            for statement in code.split_inclusive(['{', '}']) {
                let words = statement.trim_end_matches(['{', '}']).split_whitespace();
                let mut words = words.map(|word| word.trim_matches('"'));
                if let Some(first) = words.find(|word| !word.starts_with('@')) {
                    if is_in_addresses {
                        self.read_address(first);
                    } else {
                        is_in_addresses = ADDRESS_LISTS.contains(&first);
                        self.read_setting(first, words.next().unwrap_or_default());
                    }
                }
                if statement.ends_with('}') {
                    is_in_addresses = false;
                }
            }
        }
    }

    fn read_address(&mut self, word: &str) {
        let address = word.split('/').next().unwrap_or_default();
        match address.parse() {
            Ok(address) => self.addresses.push(address),
            Err(_) => self.note_job(word),
        }
    }

    fn read_setting(&mut self, keyword: &str, value: &str) {
        if keyword == "virtual_router_id" {
            self.router_ids.extend(value.parse::<u8>());
        } else if keyword.starts_with("include") {
            self.includes.push(value.to_owned());
        } else if OTHER_JOBS.iter().any(|start| keyword.starts_with(start)) {
            self.note_job(keyword);
        }
    }

    fn note_job(&mut self, word: &str) {
        self.other_job.get_or_insert_with(|| word.to_owned());
    }
}

const ADDRESS_LISTS: [&str; 2] = ["virtual_ipaddress", "virtual_ipaddress_excluded"];

/// How the keywords begin for scripts that run at a move, as to start a DHCP server, for routes, and for load balancing.
const OTHER_JOBS: [&str; 6] = [
    "notify",
    "vrrp_notify_fifo",
    "virtual_routes",
    "virtual_rules",
    "virtual_server",
    "static_",
];

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> KeepalivedConf {
        let mut conf = KeepalivedConf::default();
        conf.read(text);
        conf
    }

    #[test]
    fn only_the_lists_of_virtual_addresses_give_addresses() {
        let conf = parse(
            "include \"conf.d/*.conf\"
            global_defs { notification_email { me@example.com } }
            vrrp_instance PIHOLE {
              virtual_router_id 55 ! the same on both
              unicast_peer { 192.168.1.12 }
              virtual_ipaddress
              {
                192.168.1.53/24 dev eth0 label eth0:1
                # 192.168.1.54
              }
              @attic virtual_ipaddress_excluded { fd00::53/64 }
              track_script { chk_ftl }
            }",
        );
        let expected = KeepalivedConf {
            addresses: vec![[192, 168, 1, 53].into(), "fd00::53".parse().unwrap()],
            router_ids: vec![55],
            includes: vec!["conf.d/*.conf".to_owned()],
            other_job: None,
        };
        assert_eq!(conf, expected);
    }

    #[test]
    fn scripts_routes_load_balancing_and_parameters_are_other_jobs() {
        for (text, job) in [
            ("notify_master /etc/dhcp-on", "notify_master"),
            ("virtual_routes {\n10.0.0.0/8 dev eth0\n}", "virtual_routes"),
            ("virtual_server 192.168.1.53 53 {\n}", "virtual_server"),
            ("virtual_ipaddress {\n$SECOND\n}", "$SECOND"),
        ] {
            assert_eq!(parse(text).other_job.as_deref(), Some(job));
        }
    }
}
