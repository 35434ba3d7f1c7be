//! The rules for a dnsmasq that cannot reach the node's DNS port, because of a firewall or the network of its container.

use super::ResolverCheck;
use super::compare::Comparer;
use dns::View;
use dns::check::{Path, asked};
use dns::compare::{Cause, Compared};
use findings::faults::resolver::{Difference, Symptom};
use hosts::{Lookup, RecordType};
use publish::servers_file::{PortReach, PortTest};
use std::mem;
use std::sync::Arc;

impl ResolverCheck {
    /// Gives the result of the last attempt to the writer of the servers file, and its cause to the status.
    pub(super) fn note_port_reach(&self) {
        let comparer = &self.comparer;
        let (Some(servers_file), Some(reach)) = (&comparer.servers_file, self.port_reach()) else {
            return;
        };
        comparer
            .queries
            .port_reach
            .send_if_modified(|known| mem::replace(known, reach) != reach);

        // A dnsmasq without the servers file asks its upstream server, which may be silent, too.
        let settings = comparer.settings.borrow().clone();
        let has_rule = settings.is_some_and(|found| found.has_servers_file(servers_file));
        let cause = match &self.machine {
            Some(machine) if has_rule && reach == PortReach::Blocked => {
                machine.dns_port.map(Difference::blocked_port)
            }
            _ => None,
        };
        self.state
            .send_modify(|state| state.set_cause(Path::Port, cause));
    }

    /// `None` while the resolver itself is silent, or a failure is too new to be reported.
    fn port_reach(&self) -> Option<PortReach> {
        if self.is_silent() {
            return None;
        }
        if !self.comparer.queries.failing.lock().contains(&Path::Port) {
            return Some(PortReach::Clear);
        }
        match self.state.borrow().wrong.get(&Path::Port)?.symptom {
            Symptom::Silent => Some(PortReach::Blocked),
            _ => Some(PortReach::Clear),
        }
    }
}

impl Comparer {
    /// Lets the writer of the servers file request a query through the port.
    pub fn port_test(&self) -> PortTest {
        PortTest::new(
            Arc::clone(&self.queries.again),
            self.queries.port_passed.subscribe(),
        )
    }

    /// While the port is blocked, a right answer for a record comes from a line of the user, who must keep that line.
    pub(super) fn note_blocked_port(&self, compared: &mut Compared, view: &View) {
        let reach = *self.queries.port_reach.borrow();
        let fails = self.queries.failing.lock().contains(&Path::Port);
        if reach == PortReach::Clear || !fails || self.servers_file.is_none() {
            return;
        }
        if let Some(name) = asked(&compared.name)
            && let Lookup::Rows(rows) | Lookup::Wildcard(rows) =
                view.visible().lookup(name.as_str())
            && rows.iter().any(|row| row.is_record())
        {
            compared.cause = Some(Cause::PathMissing(Path::Port));
        }
    }

    /// A resolver that cannot have the port still gets a CNAME to a host, as a line of the second hosts file.
    pub(super) fn note_alias_in_file(&self, compared: &mut Compared, view: &View) {
        let cannot_have_port =
            compared.cause == Some(Cause::NoPort) && self.connection.obstacle.is_some();
        if !cannot_have_port || !self.paths.has_second_file || compared.name.wildcard {
            return;
        }
        if let Some(addresses) = compared.rows.iter().find(|row| row.kind == RecordType::A)
            && !addresses.lacks_data()
            && let Some(target) = &addresses.cluster.alias
            && let Lookup::Rows(rows) = view.visible().lookup(target.as_str())
            && rows.iter().any(|row| !row.is_record())
        {
            compared.cause = None;
            compared.is_answered = true;
        }
    }
}
