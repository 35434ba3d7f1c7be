//! The commands of the owner, as the manual has them.

use std::os::unix::fs::symlink;
use std::time::{Duration, Instant};
use std::{fs, thread};

use serde_json::Value;

use super::dhcp::mac;
use super::following::{Source, is_about_following};
use super::house::{House, installation};
use super::invariants::{NO_LOSS, POLL, ensure, list, until};
use super::model::Model;
use super::network::{INTERNET, PUBLIC_ANSWER, VIRTUAL_ADDRESSES, ask_within};
use super::steps::Step::{self, *};
use super::steps::{Alteration, FAILOVER, Fault, HOSTS, Name, Place, Shape, WILDCARDS};
use super::trouble;

/// The number of backups that the schedule keeps. It is above the default, and a run soon reaches it.
pub(crate) const KEEP: usize = 18;

impl House {
    /// Sets up the boxes, the address, the names, the alarms and the daily backup, which has run for 16 days.
    /// With `upgrades`, outdated boxes get the new program before the last backup.
    pub(crate) fn move_in(&mut self, upgrades: bool) -> Result<(), String> {
        self.wire()?;
        if self.model.following.has_begun {
            self.write_file(Source::Node(0))?;
        }
        let init = format!("router-hosts init {}", self.options(0));
        self.on(0).run(&init)?;
        for place in self.model.shape.places().skip(1) {
            self.join(0, place, "", &self.options(place))?;
        }
        for place in self.model.shape.places() {
            if self.model.shape.lan(place) == 1 && self.model.shape != Shape::Routers {
                let [ipv4, ipv6] = VIRTUAL_ADDRESSES;
                let add = format!("router-hosts vip add {ipv4} --ipv6 {ipv6}");
                self.on(place).run(&add)?;
            }
        }
        for &name in self.model.data.names.entries.keys() {
            self.on(0).run(&self.command(Add(name), &self.model))?;
        }
        let alarm = format!("router-hosts alarm add http://{INTERNET}/phone --after 8s");
        self.on(0).run(&alarm)?;
        if self.model.shape == Shape::Routers {
            return self.add_routers();
        }
        self.on(0).run(&format!(
            "router-hosts backup schedule /mnt/nas/backups --keep {KEEP}
            router-hosts backup key >/mnt/nas/key"
        ))?;
        for day in 2..=16 {
            if day == 16 {
                self.await_rows()?;
                if upgrades {
                    self.upgrade_all()?;
                }
            }
            let change = format!("router-hosts host update {} --comment {day}", HOSTS[0]);
            self.on(0).run(&format!("{change}\n{TIMER}"))?;
        }
        Ok(())
    }

    /// Upgrades the boxes in turn, as upgrade.md says.
    fn upgrade_all(&mut self) -> Result<(), String> {
        while let Some(&place) = self.outdated.last() {
            self.upgrade(place)?;
            let is_healthy = "router-hosts status -f table | tee /dev/stderr | grep -q ^healthy";
            until(|| self.on(place).run(is_healthy))?;
        }
        Ok(())
    }

    /// Installs the package.
    fn upgrade(&mut self, place: Place) -> Result<(), String> {
        if !self.outdated.remove(&place) {
            return self.on(place).run(&installation()).map(drop);
        }
        let program = "/run/tools/router-hosts";
        let unpack = format!("umount --lazy {program}; mount --bind /run/upgrade {program}");
        self.on(place)
            .run(&format!("{unpack}\n{}", installation()))?;
        // Each further boot has the new program.
        fs::remove_file(self.dir.join("program")).unwrap();
        symlink("upgrade", self.dir.join("program")).unwrap();
        self.await_rows()
    }

    /// With a recent program on all boxes, waits until the cluster knows what each has.
    fn await_rows(&mut self) -> Result<(), String> {
        self.model.is_recent =
            self.outdated.is_empty() && self.on(0).output("router-hosts doctor --help").succeeded;
        match self.model.is_recent {
            true => until(|| self.has_rows()),
            false => Ok(()),
        }
    }

    fn has_rows(&self) -> Result<(), String> {
        let status = self.on(0).output("router-hosts status").json;
        let has_address = |it: &&Value| !list(&it["addresses"]).is_empty();
        let (rows, shape) = (list(&status["machines"]), self.model.shape);
        let shares = |&it: &Place| shape.lan(it) == 1 && shape != Shape::Routers;
        let sharing = shape.places().filter(shares).count();
        let lacks_upstream =
            |it: &Value| shape == Shape::Dhcp && it["upstream_servers"] == serde_json::json!([]);
        let is_complete = rows.len() == shape.places().len()
            && !rows.iter().any(lacks_upstream)
            && rows.iter().filter(has_address).count() == sharing;
        let lack = || format!("the cluster does not learn what the boxes have: {rows:?}");
        is_complete.then_some(()).ok_or_else(lack)
    }

    /// The options of `init` and `join` for a new box.
    fn options(&self, place: Place) -> String {
        match self.model.site(self.model.shape.lan(place)) {
            Some(site) => format!("{} --site {site}", self.connect(place)),
            None => self.options_without_site(place),
        }
    }

    fn options_without_site(&self, place: Place) -> String {
        let options = format!("{} {}", self.connect(place), self.vote());
        match self.model.shape {
            Shape::Dual => format!("{options} --address {}", self.model.node_address(place)),
            _ => options,
        }
    }

    fn connect(&self, place: Place) -> String {
        format!("--connect {}", self.entries_option(Source::Node(place)))
    }

    fn vote(&self) -> &'static str {
        match self.model.shape.has_vote_file() {
            true => "--vote /mnt/nas/vote",
            false => "",
        }
    }

    fn take_over(&self) -> &'static str {
        if self.model.is_recent {
            "--take-over"
        } else {
            ""
        }
    }

    fn join(&self, desk: Place, new: Place, invite: &str, join: &str) -> Result<(), String> {
        let invitation = until(|| self.on(desk).run(&format!("router-hosts invite {invite}")))?;
        let command = format!("router-hosts join {} {join}", invitation["token"]);
        self.on(new).run(&command).map(drop)
    }

    /// Takes a step that the model has applied already. `before` is the model without it.
    pub(crate) fn take(&mut self, step: Step, before: &Model) -> Result<(), String> {
        let desk_without = |place| *before.majority.iter().find(|&&it| it != place).unwrap();
        match step {
            Begin(Fault::Removed(it)) => {
                let remove = format!("router-hosts cluster remove {} --yes", before.name(it));
                self.on(desk_without(it)).run(&remove)?;
            }
            Begin(fault) => self.begin(fault)?,
            Trouble(fault, kind) => {
                self.trouble = Some(trouble::Trouble::begin(self, fault, kind)?);
                await_notice(|| self.shows_problem());
            }
            Repair(fault) if before.kind(fault).is_some() => {
                self.trouble.take().unwrap().end()?;
                self.wire()?;
            }
            Alter(Alteration::Gateway, _) => {}
            Alter(what, it) => self.alter(what, it, before)?,
            Renew => {
                for place in self.model.members() {
                    self.on(place).lease(&self.model, place)?;
                }
            }
            Reset => self.reset_router()?,
            Repair(Fault::Power(it) | Fault::Removed(it)) if !before.boxes[it].is_member => {
                self.wire()?;
                let follow = self.entries_option(Source::Node(it));
                let options = format!("--yes {follow} {}", self.vote());
                self.join(desk_without(it), it, "", &options)?;
                if before.boxes[it].has_lost_changes {
                    let saved = self
                        .on(it)
                        .run("ls /var/lib/router-hosts/saved-hosts-*.json");
                    saved.map_err(|error| format!("{NO_LOSS}: {error}"))?;
                }
            }
            Repair(fault) => self.repair(fault)?,
            Wait => thread::sleep(Duration::from_secs(30)),
            Night => self.night()?,
            Reboot(it) => {
                self.machines[it] = None;
                self.wire()?;
            }
            Upgrade(it) => self.upgrade(it)?,
            Replace(it) => {
                self.machines[it] = None;
                self.wire()?;
                let (invite, options) = match before.boxes[it].is_member {
                    true => {
                        let options = self.options_without_site(it);
                        (format!("--replaces {}", before.name(it)), options)
                    }
                    false => (String::new(), self.options(it)),
                };
                let options = format!("{options} {}", self.take_over());
                self.join(desk_without(it), it, &invite, &options)?;
                self.has_public_names_at_once(it)?;
            }
            On(source, act) => self.act(source, act, before)?,
            Edit(name) | Withdraw(name) => self.edit_by_command(name, before)?,
            Continue(it) => drop(self.on(it).run("router-hosts cluster continue --yes")?),
            Recover(it) => drop(self.on(it).run("router-hosts cluster recover --yes")?),
            Restore => self.restore()?,
            _ => {
                let command = self.command(step, before);
                let result = self.on(before.desk().unwrap()).run(&command)?;
                if step != Snapshot {
                    self.revision = result["revision"].as_u64().unwrap_or_default();
                }
            }
        }
        Ok(())
    }

    /// Changes the machine, and tells its node as nodes.md says.
    fn alter(&self, what: Alteration, place: Place, before: &Model) -> Result<(), String> {
        let (model, machine) = (&self.model, self.on(place));
        machine.run(&match what {
            Alteration::Listen => {
                let listen =
                    ["127.0.0.1:8054", "0.0.0.0:8055"][usize::from(model.is_altered(place, what))];
                format!(
                    r#"sed -i '/^\[health]/,/^listen/d' /etc/router-hosts/node.toml
                    printf '[health]\nlisten = "{listen}"\n' >>/etc/router-hosts/node.toml
                    router-hosts config check; systemctl restart router-hosts"#
                )
            }
            _ => model.configure(place, Some(before)),
        })?;
        if what != Alteration::Listen {
            machine.lease(model, place)?;
        }
        let address = model.node_address(place);
        if address != before.node_address(place) {
            machine.run(&format!("router-hosts config set address {address}"))?;
        }
        await_notice(|| self.is_proven(place));
        Ok(())
    }

    fn shows_problem(&self) -> bool {
        let mut statuses = self.statuses().into_iter();
        statuses.any(|(_, it)| it["verdict"] == "degraded" || it["verdict"] == "no quorum")
    }

    /// Whether the box reports that keepalived works on its present interface, with the full rank. The preferred
    /// machine has 4 more.
    fn is_proven(&self, place: Place) -> bool {
        let status = self.on(place).output("router-hosts status").json;
        let mut nodes = list(&status["nodes"]).iter();
        let own = nodes.find(|it| it["name"] == self.model.name(place));
        let works = |it: &Value| {
            it["interface"] == self.model.interface(place)
                && it["proven"] == true
                && matches!(it["rank"].as_u64(), Some(220 | 224))
        };
        // The box in Paris has no virtual address.
        self.model.shape.lan(place) == 2
            || own.is_some_and(|it| list(&it["vips"]).iter().any(works))
    }

    /// The command that gives the cluster the data of the model.
    fn command(&self, step: Step, before: &Model) -> String {
        let model = &self.model;
        let entry = |name: Name| model.data.names.entries[name];
        let snapshot = || &model.data.snapshot.as_ref().unwrap().0;
        let web = |server| model.shape.web_address(server);
        let words = match step {
            Add(name) | Change(name) if FAILOVER.contains(&name) => {
                let set = |lan| {
                    let [first, second] = entry(name).servers(lan).map(web);
                    let site = ["", "berlin", "paris"][usize::from(lan)];
                    let mode = match model.shape {
                        Shape::Sites => format!("--site {site} --autonomous"),
                        _ => String::new(),
                    };
                    format!("failover set {name} --to {first} --to {second} --check tcp:80 {mode}")
                };
                let lists: Vec<_> = model.shape.lans().map(set).collect();
                lists.join("\nrouter-hosts ")
            }
            Delete(name) if FAILOVER.contains(&name) => format!(
                "failover delete {name}
                for id in $(router-hosts host list -f csv | grep -F {name} | cut -d, -f1); do router-hosts host delete $id; done"
            ),
            Add(name) if WILDCARDS.contains(&name) => {
                format!("record add '{name}' A {}", entry(name).address())
            }
            Change(name) if WILDCARDS.contains(&name) => {
                format!("record update '{name}' A {}", entry(name).address())
            }
            Delete(name) if WILDCARDS.contains(&name) => format!("record delete '{name}' A"),
            Add(name) => {
                let site = entry(name).site.map(|it| format!("--site {it}"));
                let address = entry(name).address();
                let mac = entry(name).has_mac.then(|| format!("--mac {}", mac(name)));
                let options = String::from_iter(site.or(mac));
                format!("host add {name} {address} {options}")
            }
            Reserve(name) if entry(name).has_mac => format!("host update {name} --mac {}", mac(name)),
            Reserve(name) => format!("host update {name} --clear-mac"),
            Change(name) => format!("host update {name} --ip {}", entry(name).address()),
            Delete(name) => format!("host delete {name}"),
            Move(name) => match entry(name).site {
                Some(site) => format!("host update {name} --site {site}"),
                None => format!("host update {name} --clear-site"),
            },
            Drain(server) => format!("failover drain {}", web(server)),
            DrainName(server) => format!("failover drain {} --name {}", web(server), FAILOVER[0]),
            Resume if before.data.names.is_drain_limited => {
                let server = before.data.names.drained.unwrap();
                format!("failover resume {} --name {}", web(server), FAILOVER[0])
            }
            Resume => format!("failover resume {}", web(before.data.names.drained.unwrap())),
            Undo => format!("undo {}", self.revision),
            Snapshot => format!("snapshot create --name {}", snapshot()),
            Rollback => format!("snapshot rollback {}", snapshot()),
            _ => panic!("`{step}` is no change"),
        };
        format!("router-hosts {words}")
    }

    /// Runs the timer of each box that has one. It must succeed with a majority and the share.
    fn night(&mut self) -> Result<(), String> {
        let model = &self.model;
        let mut timers = 0;
        let mut has_failed = false;
        for place in model.members() {
            let is_enabled = "systemctl is-enabled router-hosts-backup.timer";
            let is_installed = model.is_on(place) && !model.has(Fault::Uninstalled(place));
            if is_installed && self.on(place).output(is_enabled).succeeded {
                timers += 1;
                match self.on(place).run(TIMER) {
                    Err(error) if model.majority.contains(&place) && model.has_folder(place) => {
                        return Err(format!("{NO_LOSS}: {error}"));
                    }
                    result => has_failed |= result.is_err(),
                }
            }
        }
        if timers == 0 && model.faults.is_empty() {
            return Err(format!("{NO_LOSS}: no box has the daily backup"));
        }
        self.model.lacks_backup |= has_failed;
        Ok(())
    }

    fn restore(&mut self) -> Result<(), String> {
        self.machines.fill_with(|| None);
        // No node knows of the open alarms any more: recovery.md, "All nodes are lost".
        self.phone.clear();
        self.wire()?;
        let newest = self.backups.last().unwrap();
        self.on(0).run(&format!(
            "router-hosts init --restore /mnt/nas/backups/{} --recovery-key-file /mnt/nas/key {} {}",
            newest.file_name().unwrap().display(),
            self.options(0),
            self.take_over()
        ))?;
        self.has_public_names_at_once(0)?;
        for place in self.model.shape.places().skip(1) {
            let options = format!("{} {}", self.options(place), self.take_over());
            self.join(0, place, "", &options)?;
            self.has_public_names_at_once(place)?;
        }
        Ok(())
    }

    /// A new box answers a device's query for a public name without the cluster, and before the owner has run a remedy.
    fn has_public_names_at_once(&self, place: Place) -> Result<(), String> {
        let model = &self.model;
        if model.shape != Shape::Dhcp {
            return Ok(());
        }
        self.does_not_ask_itself(place)?;
        let name = format!("{}.example.com", model.name(place));
        let got = ask_within(&model.address(place), &[&name], Duration::from_secs(5)).remove(0);
        ensure(got == PUBLIC_ANSWER || !model.has_upstream(place), || {
            format!("on the new box, {name} is {got}")
        })
    }

    /// Starts all boxes with their new addresses. No message may propose to give one up, and each needs one command.
    fn reset_router(&mut self) -> Result<(), String> {
        self.machines.fill_with(|| None);
        let earlier = self.phone.messages().len();
        self.wire()?;
        let about_members = || {
            let messages = self.phone.messages().split_off(earlier).into_iter();
            Vec::from_iter(
                messages
                    .filter(|it| ["NODE_SILENT", "NO_QUORUM"].contains(&&*it.kind))
                    .map(|it| it.text),
            )
        };
        until(|| {
            ensure(!about_members().is_empty(), || {
                "no alarm says that the boxes have lost each other".to_owned()
            })
        })?;
        let mut said = Vec::new();
        for place in self.model.members() {
            // Once the quorum is back, the status also has the commands for the other boxes.
            let own = format!(
                "router-hosts config set address {}",
                self.model.address(place)
            );
            let command = until(|| {
                let status = self.on(place).output("router-hosts status -f table").text;
                let command = status
                    .split(['`', '\n'])
                    .map(str::trim)
                    .find(|line| line.ends_with(&own));
                let command = command
                    .map(str::to_owned)
                    .ok_or_else(|| format!("no command is printed: {status}"));
                said.push(status);
                command
            })?;
            self.on(place).run(&command)?;
        }
        let mut said = said.into_iter().chain(about_members());
        let harmful =
            said.find(|text| text.contains("--replaces") || text.contains("cluster recover"));
        ensure(harmful.is_none(), || {
            format!("a box has only moved, and the owner reads {harmful:?}")
        })
    }

    /// What the owner does about a problem of the status: a box and a command. While faults are present, the owner
    /// only clears up after those that are repaired.
    pub(crate) fn remedies(&self, problem: &Value) -> Vec<(Place, String)> {
        let model = &self.model;
        let text = problem["text"].as_str().unwrap();
        let running = || model.members().filter(|&it| model.runs(it));
        if problem["code"] == "HOSTS_SAVED" || text.contains("saved its hosts") {
            let delete = "rm -f /var/lib/router-hosts/saved-hosts-*";
            return running().map(|it| (it, delete.to_owned())).collect();
        }
        // `mend_entries` has these.
        if is_about_following(problem) {
            return Vec::new();
        }
        let is_shut = model.members().any(|it| model.has(Fault::Firewall(it)));
        let is_old_claim = text.contains(" answer there") && !is_shut && model.trouble.is_none();
        if !model.faults.is_empty() && !is_old_claim {
            return Vec::new();
        }
        // Version 0.3 has its commands only in the text.
        let remedy = &problem["remedy"];
        // Without a fault, the other node only restarts.
        if remedy["command"] == "router-hosts cluster continue" {
            return Vec::new();
        }
        let command = match remedy.is_null() {
            true if is_old_claim => Some("systemctl restart router-hosts-vip"),
            true => text.split('`').nth(1),
            false => remedy["command"].as_str(),
        };
        let named = remedy["node"].as_str().unwrap_or(text);
        let position = |it| Some((named.find(&model.name(it))?, it));
        let place = running().filter_map(position).min().map(|(_, it)| it);
        let place = place.or_else(|| running().next());
        Vec::from_iter(place.zip(command.map(str::to_owned)))
    }
}

/// Waits until the boxes have noticed a step, because the invariants would hold by mere delay before. A step that does no
/// harm may never show, so the end of [`NOTICE_TIME`] is no failure.
fn await_notice(has_noticed: impl Fn() -> bool) {
    let end = Instant::now() + NOTICE_TIME;
    while !has_noticed() && Instant::now() < end {
        thread::sleep(POLL);
    }
}

/// A box that cannot take the address is a problem within this time.
const NOTICE_TIME: Duration = Duration::from_secs(20);

/// What systemd runs for the timer of the daily backup.
const TIMER: &str =
    "sed -n 's/^ExecStart=//p' /etc/systemd/system/router-hosts-backup.service | grep . | sh -e";
