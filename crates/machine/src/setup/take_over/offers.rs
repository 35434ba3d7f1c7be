//! Selects what a new node can take over from the rows of machines: a pure function.

use crate::setup::{Options, TakeOver};
use hosts::failover::Site;
use hosts::trust::{Machine, MachineAddress};
use reports::failure::{Failure, escaped, reasons};
use reports::status::Schedule;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

/// What the cluster remembers.
#[derive(Debug, Default)]
pub(in crate::setup) struct Remembered {
    pub(super) rows: Vec<(Machine, Standing)>,
    /// The daily backup, if its machine is no member any more.
    pub(super) backup: Option<Schedule>,
    /// As `Succession::followed`, for a backup. A running cluster is asked after the choice.
    pub(super) followed: BTreeSet<String>,
    /// Whether the new node is on an access point, which has no resolver.
    pub(super) is_for_access_point: bool,
}

/// How a row relates to the new node.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Standing {
    /// The invitation of the new node replaces its node.
    Replaced,
    Vacant,
    Member,
}

/// What the new node would get from one machine.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct Offer {
    /// The name of that machine.
    pub(super) from: String,
    /// Whether that machine is a member, and keeps what it has.
    pub(super) is_shared: bool,
    pub(super) site: Option<Site>,
    pub(super) connects: bool,
    /// Whether its question includes following the resolver.
    pub(super) follows: bool,
    pub(super) addresses: Vec<MachineAddress>,
    pub(super) upstream: Vec<IpAddr>,
    pub(super) backup: Option<Schedule>,
}

impl Remembered {
    /// The offers to the node `name`, of which it can accept one. `is_near` tells whether an address is in its networks.
    ///
    /// # Errors
    /// `--take-over` names no vacant row, or names none although the sites differ.
    pub(super) fn offers(
        &self,
        name: &str,
        setup: &Options,
        is_near: impl Fn(Ipv4Addr) -> bool,
    ) -> Result<Vec<Offer>, Failure> {
        let select = |test: &dyn Fn(&Machine, Standing) -> bool| {
            let rows = self.rows.iter().filter(|(row, it)| test(row, *it));
            let offers = rows.map(|(row, it)| self.offer(row, *it, setup, &is_near));
            Vec::from_iter(offers.filter(Offer::has_parts))
        };
        let is_named = |row: &Machine, standing, name: &str| {
            standing != Standing::Member && row.name.eq_ignore_ascii_case(name)
        };
        if let TakeOver::From(wanted) = &setup.take_over {
            let newest = select(&|row, it| is_named(row, it, wanted)).pop();
            let only_backup = || self.only_backup().filter(|it| it.from == *wanted);
            return newest
                .or_else(only_backup)
                .map(|it| vec![it])
                .ok_or_else(|| {
                    let message =
                        format!("no removed machine {} has left anything", escaped(wanted));
                    Failure::of(reasons::NOT_FOUND, message)
                });
        }
        let reaches = |row: &Machine| row.addresses.iter().any(|it| is_near(it.address));
        let fits = |row: &Machine| setup.site.is_none() || setup.site == row.site;
        let choices = [
            select(&|_, it| it == Standing::Replaced),
            Vec::from_iter(select(&|row, it| is_named(row, it, name)).pop()),
            select(&|row, it| it == Standing::Vacant && fits(row) && reaches(row)),
            select(&|row, it| {
                it == Standing::Member && fits(row) && reaches(row) && !setup.witness
            }),
            select(&|row, it| it == Standing::Vacant && fits(row) && row.addresses.is_empty()),
            Vec::from_iter(self.only_backup()),
        ];
        let mut offers: Vec<Offer> = Vec::new();
        for offer in choices
            .into_iter()
            .find(|it| !it.is_empty())
            .unwrap_or_default()
        {
            if offers.iter().all(|other| other.place() != offer.place()) {
                offers.push(offer);
            }
        }
        if !have_one_site(&offers) && setup.take_over == TakeOver::Yes {
            let names = Vec::from_iter(offers.iter().map(|it| &*it.from)).join(" and ");
            return Err(Failure::usage(format!(
                "{names} have different sites, so --take-over needs --site, or the name of a removed machine"
            )));
        }
        Ok(offers)
    }

    /// The name of the machine that the node `name` succeeds: by its invitation, by the `accepted` offer, or by its name.
    pub(super) fn predecessor(&self, name: &str, accepted: &Offer) -> Option<&str> {
        let vacant = |name: &str| {
            self.rows.iter().find(|(row, standing)| {
                *standing == Standing::Vacant && row.name.eq_ignore_ascii_case(name)
            })
        };
        let mut rows = self.rows.iter();
        let replaced = rows.find(|(_, standing)| *standing == Standing::Replaced);
        let (row, _) = replaced
            .or_else(|| vacant(&accepted.from))
            .or_else(|| vacant(name))?;
        Some(&row.name)
    }

    fn offer(
        &self,
        row: &Machine,
        standing: Standing,
        setup: &Options,
        is_near: &impl Fn(Ipv4Addr) -> bool,
    ) -> Offer {
        let is_shared = standing == Standing::Member;
        let serves_dns = !setup.witness && !self.is_for_access_point;
        let addresses = row.addresses.iter();
        let addresses = addresses.filter(|vip| serves_dns && (!is_shared || is_near(vip.address)));
        // `--vip` has answered the question about its address.
        let addresses = addresses.filter(|vip| !is_shared || setup.vip != Some(vip.address));
        // The upstream servers of a machine at another site would make this one depend on that site.
        let has_moved = row.site.is_some() && setup.site.is_some() && row.site != setup.site;
        let upstream: &[IpAddr] = if has_moved { &[] } else { &row.upstream };
        Offer {
            from: row.name.clone(),
            is_shared,
            site: row.site.clone().filter(|_| setup.site.is_none()),
            connects: row.checks_resolver && !self.is_for_access_point,
            follows: false,
            addresses: addresses.copied().collect(),
            upstream: upstream.to_vec(),
            backup: self.backup.clone(),
        }
    }

    fn only_backup(&self) -> Option<Offer> {
        Some(Offer {
            from: self.backup.as_ref()?.node.clone()?,
            backup: self.backup.clone(),
            ..Offer::default()
        })
    }
}

/// Whether the choice among `offers` makes no difference for the site.
pub(super) fn have_one_site(offers: &[Offer]) -> bool {
    offers.array_windows().all(|[a, b]| a.site == b.site)
}

impl Offer {
    /// The resolver is no such part: a setup offers to connect it anyway.
    const fn has_parts(&self) -> bool {
        self.site.is_some() || !self.addresses.is_empty() || self.backup.is_some()
    }

    /// What tells offers apart.
    fn place(&self) -> (Option<&Site>, Vec<Ipv4Addr>) {
        let addresses = self.addresses.iter().map(|it| it.address);
        (self.site.as_ref(), addresses.collect())
    }

    /// The whole question, if the offer is only one virtual IP of a member.
    pub(super) fn short_question(&self) -> Option<String> {
        let [vip] = self.addresses.as_slice() else {
            return None;
        };
        if !self.is_shared || !self.connects || self.site.is_some() || self.backup.is_some() {
            return None;
        }
        let following = if self.follows {
            " follow its entries,"
        } else {
            ""
        };
        Some(format!(
            "Connect this machine's resolver,{following} and share the virtual IP {} with {}?",
            vip.address, self.from
        ))
    }

    /// The lines before the question.
    pub(super) fn text(&self) -> String {
        let from = &self.from;
        let mut text = match self.is_shared {
            true => format!("This machine can have the same as {from}, which loses nothing:\n"),
            false => format!("This machine can take over what the old machine {from} had:\n"),
        };
        if let Some(site) = &self.site {
            text += &format!("  the site {site}\n");
        }
        for it in &self.addresses {
            let second = it.ipv6.map(|ip| format!(" with {ip}")).unwrap_or_default();
            text += &format!("  the DNS address {}{second}\n", it.address);
        }
        if self.follows {
            text += "  a connected resolver; the cluster will follow its entries\n";
        } else if self.connects {
            text += "  a connected resolver\n";
        }
        if let Some(it) = &self.backup {
            if let Some(owner) = it.node.as_ref().filter(|owner| **owner != self.from) {
                text += &format!("and {owner} had:\n");
            }
            let keep = it
                .keep
                .map(|n| format!(", keeping {n}"))
                .unwrap_or_default();
            text += &format!("  the daily backup to {}{keep}\n", it.directory);
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::Standing::{Member, Replaced, Vacant};
    use super::*;

    /// The machines that are offered to the node `new` in 10.0.1.0/24, or the reason of the failure. Each row has a name, a
    /// site and the third byte of an address.
    fn offered(rows: &[(&str, &str, u8, Standing)], setup: &Options) -> String {
        let row = |&(name, site, lan, standing): &(&str, &str, u8, Standing)| {
            let row = Machine {
                node: 1,
                name: name.into(),
                site: Site::parse_optional(site).unwrap(),
                checks_resolver: true,
                upstream: Vec::new(),
                addresses: vec![MachineAddress {
                    address: [10, 0, lan, 53].into(),
                    router_id: 53.try_into().unwrap(),
                    prefer: true,
                    ipv6: None,
                    no_upstream_check: false,
                }],
            };
            (row, standing)
        };
        let remembered = Remembered {
            rows: rows.iter().map(row).collect(),
            ..Remembered::default()
        };
        match remembered.offers("new", setup, |ip| ip.octets()[2] == 1) {
            Ok(offers) => Vec::from_iter(offers.into_iter().map(|offer| offer.from)).join(" "),
            Err(failure) => failure.reason.to_string(),
        }
    }

    #[test]
    fn a_replacement_at_another_site_gets_no_upstream_servers() {
        let row = Machine {
            node: 1,
            name: "old".into(),
            site: Site::parse_optional("berlin").unwrap(),
            checks_resolver: true,
            upstream: vec![[10, 1, 0, 1].into()],
            addresses: Vec::new(),
        };
        for (site, count) in [("", 1), ("berlin", 1), ("paris", 0)] {
            let setup = Options {
                site: Site::parse_optional(site).unwrap(),
                ..Options::default()
            };
            let offer = Remembered::default().offer(&row, Replaced, &setup, &|_| false);
            assert_eq!(offer.upstream.len(), count, "{site}");
        }
    }

    #[test]
    fn the_replaced_machine_comes_first_then_the_same_name_then_the_same_network() {
        let rows = [
            ("far", "oslo", 2, Vacant),
            ("peer", "rome", 1, Member),
            ("near", "rome", 1, Vacant),
            ("twin", "rome", 1, Vacant),
            ("new", "oslo", 2, Vacant),
            ("old", "oslo", 2, Replaced),
        ];
        let first = |count| offered(&rows[..count], &Options::default());
        assert_eq!(
            [6, 5, 4, 2, 1].map(first),
            ["old", "new", "near", "peer", ""]
        );
    }

    #[test]
    fn a_site_is_never_guessed_and_a_witness_shares_no_address() {
        let rows = [
            ("a", "rome", 1, Vacant),
            ("b", "oslo", 1, Vacant),
            ("c", "", 1, Member),
        ];
        let with = |take_over, site: &str| {
            let setup = Options {
                take_over,
                site: Site::parse_optional(site).unwrap(),
                ..Options::default()
            };
            offered(&rows, &setup)
        };
        assert_eq!(with(TakeOver::Ask, ""), "a b");
        assert_eq!(with(TakeOver::Yes, ""), "INVALID_ARGUMENT");
        assert_eq!(with(TakeOver::Yes, "oslo"), "b");
        assert_eq!(with(TakeOver::From("B".into()), ""), "b");
        assert_eq!(with(TakeOver::From("c".into()), ""), "NOT_FOUND");
        let witness = Options {
            witness: true,
            ..Options::default()
        };
        assert_eq!(offered(&[("c", "rome", 1, Member)], &witness), "");
    }
}
