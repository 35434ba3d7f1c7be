//! The steps for each resolver with a dnsmasq, in their order.

use super::Planner;
use crate::resolver::step::Step;
use dns::local_domain::{self, Safety, added};
use hosts::Hostname;
use reports::failure::Failure;
use std::net::SocketAddr;

impl Planner<'_> {
    pub(crate) fn dnsmasq_steps(&mut self) -> Result<(), Failure> {
        let facts = self.facts;
        if self.settings.is_only_for_dhcp() {
            self.dhcp_steps_without_names();
            return Ok(());
        }
        self.note_separate_network();
        self.upstream_steps();
        self.site_rules();
        self.note_front();
        self.plan.notes.extend(facts.installation.limit.clone());

        // Hosts.
        self.resolver_table(false);
        self.remove_earlier_dnsmasq();
        self.remove_earlier_unbound();
        self.hosts_file_steps();
        self.container_table();
        self.pihole_layout();
        self.hosts_line();

        // Records, and the names that do not exist.
        let server = if facts.is_apart() {
            None
        } else {
            self.record_steps()?
        };
        if !self.wanted.no_local {
            self.local_domains(server);
        }

        self.dhcp_steps();
        Ok(())
    }

    fn note_front(&mut self) {
        let facts = self.facts;
        let Some((front, own)) = facts.access.front.zip(self.settings.address()) else {
            return;
        };
        let kind = facts.resolver.kind;
        let advice = if facts.access.address.port() == front.port() {
            format!(
                "let it forward the domains of your names to {own}, or check only {kind} with `--address {own}`"
            )
        } else {
            format!(
                "to check what they get, write that address into [resolver] in {}",
                facts.node.path.display()
            )
        };
        self.note(format!(
            "Devices ask the program at {front}, not {kind}: {advice}."
        ));
        self.plan.front = Some(format!("another program answers at {front}: {advice}"));
    }

    /// `local=` for the domains of the arguments, and those for which it is safe. `server` is the node's DNS port.
    fn local_domains(&mut self, server: Option<SocketAddr>) {
        let facts = self.facts;
        let hiding = added::hiding(&self.settings);
        for domain in &hiding {
            self.step(Step::RemoveLine {
                setting: self.plan.store,
                line: added::line(domain),
            });
        }
        for domain in &self.wanted.local {
            let loses_line = hiding.iter().any(|other| other == domain.as_str());
            if loses_line || !local_domain::is_local(&self.settings, domain) {
                self.local_domain(domain.as_str());
            }
        }

        let is_multicast = |name: &&Hostname| name.as_str().ends_with(".local");
        if let Some(first) = facts.names.iter().find(is_multicast) {
            self.note(format!("Many devices do not ask the resolver for names such as {first}: .local is reserved for multicast DNS."));
        }

        let own = server.map(|server| format!("{}#{}", server.ip(), server.port()));
        let names = facts.names.iter().filter(|name| !is_multicast(name));
        let mut served_suffixes: Vec<String> = Vec::new();
        for (domain, safety) in local_domain::examine(&self.settings, &facts.remote.served, names) {
            let domain = domain.as_str();
            if matches!(safety, Safety::Served(_)) {
                // The evidence is about the parent domain, whose message and command cover this one.
                if served_suffixes
                    .iter()
                    .any(|suffix| domain.ends_with(suffix.as_str()))
                {
                    continue;
                }
                served_suffixes.push(format!(".{domain}"));
            }
            match safety {
                // The node has all its names.
                Safety::Forwarded(server) if own.as_ref() == Some(&server) => {}
                Safety::Safe => self.local_domain(domain),
                Safety::Public if !self.keeps_hosts_local => self.plan.details.push(format!(
                    "Unknown names in {domain} still go to the upstream server, because {safety}. So do queries for the other \
                     record types of its hosts. If devices need none of its public names, hide them all with `router-hosts dns \
                     connect --apply --local {domain}`."
                )),
                // The hosts need no `--local`, which would hide the public names, such as the user's web site.
                Safety::Public => self.plan.details.push(format!(
                    "Unknown names in {domain} still go to the upstream server, because {safety}."
                )),
                Safety::Covered => self.plan.details.push(format!(
                    "The domain {domain} gets no `local=` line, because {safety}."
                )),
                Safety::Addressed(_) => self.plan.details.push(format!(
                    "Unknown names in {domain} still go to the upstream server, because {safety}. To change that, import that \
                     line, delete it, and run `router-hosts dns connect --apply`. Its wildcard then needs the running node."
                )),
                _ => self.plan.details.push(format!(
                    "Unknown names in {domain} still go to the upstream server, because {safety}. While that server is off, such \
                     a lookup can take 15 s. If this machine has all names in {domain}, run `router-hosts dns connect --apply \
                     --local {domain}`."
                )),
            }
        }
    }

    fn local_domain(&mut self, domain: &str) {
        if !self.keep_local(domain) {
            return;
        }
        let line = if local_domain::is_private(domain) && added::is_covered(&self.settings, domain)
        {
            added::forced_line(domain)
        } else {
            added::line(domain)
        };
        self.rule(line, "so these names resolve at once without the Internet");
    }
}
