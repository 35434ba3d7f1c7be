//! The advice about names that only some resolvers of an address have.

use super::advice::{advice, as_root};
use diagnosis::dns::{Service, Unshared};
use diagnosis::wire;
use findings::connection::ResolverKind;
use findings::faults::resolver::{ADD_UNFOLLOWED, SHARE_AS_REWRITES};
use findings::listed;
use reports::doctor::{Advice, Level};

/// One step for each machine of `service` whose resolver has names that the cluster lacks.
pub fn unshared_advice(service: &Service<'_>) -> Vec<Advice> {
    let condition = match service.virtual_address() {
        Some(address) => format!("while another machine holds {address}"),
        None => "when they ask another machine".to_owned(),
    };
    let mut steps = Vec::new();
    for Unshared { machine, mut names } in service.unshared_names() {
        if names.len() > NAMES_SHOWN_MAX {
            names.truncate(NAMES_SHOWN_MAX);
            names.push("more");
        }
        let text = format!(
            "The resolver of {} has names that the cluster lacks: {}. Devices can lose them {condition}",
            machine.name(),
            listed(&names)
        );
        let is_adguard = wire::machine(machine.node).connection.kind == Some(ResolverKind::AdGuard);
        if !is_adguard && machine.can_begin_following() {
            let command = as_root(&["dns", "follow"], [machine]);
            steps.push(advice(Level::Risk, &text, &command, &[machine]));
            continue;
        }
        let by_hand = if is_adguard {
            SHARE_AS_REWRITES
        } else {
            ADD_UNFOLLOWED
        };
        steps.push(Advice {
            command: None,
            ..advice(Level::Risk, &format!("{text}: {by_hand}"), "", &[machine])
        });
    }
    steps
}

const NAMES_SHOWN_MAX: usize = 5;
