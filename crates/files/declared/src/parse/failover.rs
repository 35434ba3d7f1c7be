//! Turns the lists of a failover name into its hosts. Each list has the options of one `failover set`.

use std::collections::BTreeMap;

use hosts::failover::{
    Check, Failover, InvalidPolicy, Mode, Policy, Probe, SetFailover, Site, Timing,
};
use hosts::limits::POLICY_NAME_HOSTS_MAX;
use hosts::{Address, HostFields, Hostname};

use super::DeclaredRow;
use super::domain::Domain;
use super::keys::{self, Keys};
use crate::yaml::{LineError, Node};

/// One address, with its priority in each list that has it.
struct Target {
    row: DeclaredRow,
    check: Option<Check>,
    mode: Mode,
    priorities: BTreeMap<Option<Site>, u8>,
}

pub(super) fn rows(
    name: &Hostname,
    lists: &Node,
    domain: &Domain,
) -> Result<Vec<DeclaredRow>, LineError> {
    let mut sites = BTreeMap::new();
    let mut targets = Vec::new();
    for list in lists.one_or_more()? {
        let keys = Keys::of(list, keys::FAILOVER)?;
        let site = keys.parse("site", Site::parse)?;
        if let Some(first) = sites.insert(site.clone(), list.line) {
            return Err(list.error(format!(
                "the list on line {first} has the same site: give each list its own `site`"
            )));
        }
        let check = check(&keys)?;
        let mode = mode(&keys, list)?;
        let pools = pools(name, &keys, domain)?;

        // The rules for a list are those of the command.
        let addresses =
            |pool: &Vec<DeclaredRow>| pool.iter().filter_map(|row| row.fields.address()).collect();
        let addresses = pools.iter().map(addresses).collect();
        SetFailover::new(name.clone(), site.clone(), addresses, check.clone(), mode)
            .map_err(|error| list.invalid(&error))?;

        for (priority, pool) in (1..).zip(pools) {
            for row in pool {
                let target = Target {
                    row,
                    check: check.clone(),
                    mode,
                    priorities: BTreeMap::from([(site.clone(), priority)]),
                };
                merge(&mut targets, target)?;
            }
        }
    }
    Ok(targets.into_iter().map(Target::into_row).collect())
}

fn pools(
    name: &Hostname,
    list: &Keys<'_>,
    domain: &Domain,
) -> Result<Vec<Vec<DeclaredRow>>, LineError> {
    let mut pools = Vec::new();
    let mut count = 0;
    for pool in list.required("to")?.one_or_more()? {
        let mut rows = Vec::new();
        for target in pool.one_or_more()? {
            let own = Keys::or_value(target, "ip", keys::TARGET)?;
            let ip = own.required("ip")?;
            // `--to` separates the addresses of a pool by commas.
            for text in ip.text()?.split(',') {
                count += 1;
                if count > POLICY_NAME_HOSTS_MAX {
                    return Err(ip.invalid(&InvalidPolicy::Addresses));
                }
                let address = text.trim().parse::<Address>();
                let address = address.map_err(|error| ip.invalid(&error))?;
                let shared = list.fill(HostFields::new(address, name.clone()), domain)?;
                let fields = own.fill(shared, domain)?;
                rows.push(DeclaredRow {
                    line: ip.line,
                    fields,
                });
            }
        }
        pools.push(rows);
    }
    Ok(pools)
}

fn check(keys: &Keys<'_>) -> Result<Option<Check>, LineError> {
    let Some(node) = keys.get("check") else {
        for option in [
            "interval",
            "timeout",
            "down-after",
            "status",
            "send",
            "contains",
            "host",
        ] {
            if let Some(node) = keys.get(option) {
                return Err(node.error(format!("`{option}` needs a `check`")));
            }
        }
        return Ok(None);
    };

    // The options are added one by one, so that an error has the line of its option.
    let plain = node.parse(Probe::parse)?;
    let mut probe = plain.clone();
    let text = |key| keys.get(key).map_or(Ok(""), Node::text);
    let [status, contains, host] = [text("status")?, text("contains")?, text("host")?];
    for (key, texts) in [
        ("status", [status, "", "", ""]),
        ("contains", [status, contains, "", ""]),
        ("host", [status, contains, host, ""]),
        ("send", [status, contains, host, text("send")?]),
    ] {
        if let Some(option) = keys.get(key) {
            probe = plain
                .with_options(texts)
                .map_err(|error| option.invalid(&error))?;
        }
    }

    let time = |key| keys.parse(key, humantime::parse_duration);
    let down_after = time("down-after")?.unwrap_or_default();
    let timing = Timing::new(time("interval")?, time("timeout")?)
        .and_then(|timing| timing.with_down_after(down_after))
        .map_err(|error| {
            let key = match error {
                InvalidPolicy::Interval(_) => "interval",
                InvalidPolicy::Timeout(_) => "timeout",
                _ => "down-after",
            };
            keys.get(key).unwrap_or(node).invalid(&error)
        })?;
    Ok(Some(Check { probe, timing }))
}

fn mode(keys: &Keys<'_>, list: &Node) -> Result<Mode, LineError> {
    let mut chosen = Mode::Failback;
    for mode in [Mode::STAY, Mode::Elected, Mode::Autonomous] {
        if !keys.flag(mode.as_str())? {
            continue;
        }
        if chosen != Mode::Failback {
            return Err(list.error("use only one of `stay`, `elected` and `autonomous`"));
        }
        chosen = mode;
    }
    Ok(chosen)
}

/// An address in several lists is one host.
fn merge(targets: &mut Vec<Target>, new: Target) -> Result<(), LineError> {
    let address = &new.row.fields.data;
    let Some(known) = targets
        .iter_mut()
        .find(|known| known.row.fields.data == *address)
    else {
        if targets.len() == POLICY_NAME_HOSTS_MAX {
            return Err(LineError::new(new.row.line, InvalidPolicy::Addresses));
        }
        targets.push(new);
        return Ok(());
    };
    if known.row.fields != new.row.fields || known.check != new.check || known.mode != new.mode {
        let message = format!(
            "{address} has other settings on line {}: give it the same check, mode and fields in each list",
            known.row.line
        );
        return Err(LineError::new(new.row.line, message));
    }
    known.priorities.extend(new.priorities);
    Ok(())
}

impl Target {
    fn into_row(mut self) -> DeclaredRow {
        let (site, priority) = self
            .priorities
            .pop_first()
            .expect("a target comes from a list");
        let further = self.priorities.into_iter();
        let failover = Failover {
            priority,
            check: self.check,
            drained: false,
            mode: self.mode,
            lists: further
                .filter_map(|(site, priority)| Some((site?, priority)))
                .collect(),
        };
        self.row.fields.policy = Policy::new(site, Some(failover));
        self.row
    }
}
