//! The steps with which Unbound gets all names as local data: the table `[unbound]`, a file to include, and the control socket.

use super::Plan;
use crate::resolver::additions::{DROP_IN, Step};
use crate::resolver::settings;
use crate::resolver::unbound::{self, Control, DIRECTORY, INCLUDE, SOCKET};
use crate::system::{Service, own_node::OwnNode};
use reports::json_line;
use std::path::Path;

const ONLY_ZONES: &str = "Unbound gets only the names in the zones, because it takes commands over TCP, and the node needs a \
    socket. For all names and reverse names, make `control-interface: /run/unbound.ctl` its only control interface, \
    restart it, and run this command again.";

impl Plan {
    /// Adds the steps, and returns whether Unbound gets local data.
    pub(super) fn local_data(&mut self, node: &OwnNode) -> bool {
        let control = match (&node.config.unbound, unbound::control()) {
            (Some(places), _) if !places.file.starts_with(DIRECTORY) => return true,
            (_, Control::Socket(path)) => path,
            (Some(places), Control::Tcp) => places.control.clone(),
            (None, Control::Tcp) => {
                self.notes.push(ONLY_ZONES.to_owned());
                return false;
            }
            (_, Control::Off) => {
                self.steps.push(Step::Unbound {
                    text: format!("\nremote-control:\n    control-enable: yes\n    control-interface: {SOCKET}\n"),
                    what: "a control socket, through which it gets each change without a reload".to_owned(),
                });
                SOCKET.into()
            }
        };
        let value = json_line(&control.to_string_lossy()).trim_end().to_owned();
        match &node.config.unbound {
            None => self.steps.push(Step::Table {
                text: format!(
                    "[unbound]\nfile = \"{DIRECTORY}/local-data.conf\"\ncontrol = {value}\n"
                ),
                what: "[unbound], so the node gives Unbound all hosts, records and reverse names"
                    .to_owned(),
            }),
            Some(places) if places.control != control => self.steps.push(Step::Key {
                table: "unbound",
                key: "control",
                value,
            }),
            Some(_) => {}
        }
        if !settings::text(Path::new(unbound::FILE)).contains(INCLUDE) {
            self.steps.push(Step::Unbound {
                text: format!("\n{INCLUDE}\n"),
                what: format!(
                    "the names in {DIRECTORY}, which it answers also while the node is stopped"
                ),
            });
        }
        if node.service == Some(Service::Systemd) {
            self.permit_local_data();
        }
        true
    }

    fn permit_local_data(&mut self) {
        let mut lines = vec![format!("ReadWritePaths=-{DIRECTORY}")];
        lines.extend(unbound::group().map(|group| format!("SupplementaryGroups={group}")));
        let present = settings::text(Path::new(DROP_IN));
        lines.retain(|line| !present.lines().any(|other| other == line));
        if !lines.is_empty() {
            let what = format!(
                "lets the service write in {DIRECTORY}, and use the control socket of Unbound"
            );
            self.steps.push(Step::Unit { lines, what });
        }
    }
}
