//! The reports of `router add`, `list` and `remove`.

pub mod setup;

use crate::status::RouterState;
use crate::table::records;
use crate::user_command;
use crate::{Csv, Page, Report};
use hosts::shell::word;
use hosts::trust::RouterKind;
use proto::cluster as pb;
use serde::Serialize;
use setup::SetupStep;
use utoipa::ToSchema;

/// All routers by name, and then the access points.
#[derive(Serialize, Debug, ToSchema)]
pub struct Routers(pub Vec<RouterState>);

/// A router that was added, or the settings of a FRITZ!Box.
#[derive(Serialize, Debug, Default, ToSchema)]
pub struct RouterAdded {
    /// Absent for a FRITZ!Box, of which the cluster stores nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub router: Option<RouterState>,
    /// The host that it has answered; `null`: it is unchecked.
    pub answered: Option<String>,
    /// What remains to be done by hand.
    pub steps: Vec<SetupStep>,
    /// The names that it lacks or hides.
    pub warnings: Vec<String>,
    /// Whether a copy of the hosts has arrived there.
    #[serde(skip)]
    pub has_copy: bool,
}

/// A router that was removed.
#[derive(Serialize, Debug, ToSchema)]
pub struct RouterRemoved {
    /// Its name.
    pub removed: String,
    /// What remains to be done on the router.
    pub steps: Vec<SetupStep>,
}

/// The command that stores `router` in a cluster that lacks it.
pub fn add_command(router: &pb::Router) -> String {
    let port = router.ssh_port.to_string();
    let options = [
        ("name", &router.name, router.name != router.address),
        ("site", &router.site, !router.site.is_empty()),
        ("port", &port, ![0, 22].contains(&router.ssh_port)),
        ("user", &router.user, !["", "root"].contains(&&*router.user)),
    ];
    let options = options
        .into_iter()
        .chain(router.domains.iter().map(|it| ("domain", it, true)));
    let options = options.filter(|(.., is_needed)| *is_needed);
    let options: String = options
        .map(|(name, value, _)| format!(" --{name} {}", word(value)))
        .collect();
    format!(
        "{} {} --kind {}{options}",
        user_command::spelled("router-hosts router add"),
        word(&router.address),
        word(&router.kind)
    )
}

/// The steps as paragraphs. Their lines are not indented, so that they can be pasted.
pub fn steps_text(steps: &[SetupStep]) -> String {
    let paragraphs = steps.iter().map(|SetupStep { text, lines }| match lines {
        Some(lines) => format!("{text}:\n\n{lines}\n"),
        None => format!("{text}.\n"),
    });
    Vec::from_iter(paragraphs).join("\n")
}

fn after(first: String, steps: &[SetupStep]) -> String {
    match steps {
        [] => first,
        steps => format!("{first}\n{}", steps_text(steps)),
    }
}

impl Report for Routers {
    const CSV: Csv = Csv::Keys(&["name", "address", "kind", "site", "node", "state", "detail"]);

    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no router: add one with `router-hosts router add ADDRESS --kind KIND`\n"
                .to_owned();
        }
        let details = self.0.iter().filter_map(|it| {
            let detail = it
                .detail
                .as_ref()
                .map(|detail| format!("{} {detail}\n", it.name));
            detail.or_else(|| Some(it.warning()? + "\n"))
        });
        RouterState::table(&self.0).text(page) + &details.collect::<String>()
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

const COPY_STAYS: &str =
    "Devices that ask the router get these names, also while all nodes are off.\n";

impl Report for RouterAdded {
    fn table(&self, _: Page) -> String {
        let doctor = user_command::spelled("router-hosts doctor");
        let doctor = format!("\nSee what a failure would cost:\n  {doctor}\n");
        let copy = self.router.as_ref().and_then(|router| router.copy.as_ref());
        let devices = copy.and_then(|copy| copy.devices);
        let copy_stays = match devices {
            Some(_) => format!(
                "{COPY_STAYS}It serves no DHCP, so its LuCI also gets the names of devices.\n"
            ),
            None => COPY_STAYS.to_owned(),
        };
        let first = match (&self.router, &self.answered) {
            (Some(router), _) if router.is_access_point() && devices.is_some() => format!(
                "Added {} as an access point: it gets the names of devices for LuCI ({} now), and no DNS names.\n",
                router.name,
                devices.unwrap_or_default()
            ),
            (None, _) => "A FRITZ!Box stores no names, so its devices must ask a node. The cluster stores nothing.\n".to_owned(),
            (Some(router), Some(host)) if RouterKind::parse(&router.kind).is_some_and(RouterKind::is_secondary) => format!(
                "Added {}: it answers {host}.\nNot checked: names that it forwards in the same domains, such as those of \
                 DHCP. The zones hide them; --print shows the remedy.\n",
                router.name
            ),
            (Some(router), Some(host)) if self.has_copy => format!("Added {}: it answers {host}.\n{copy_stays}{doctor}", router.name),
            (Some(router), Some(host)) => format!(
                "Added {}: it answers {host}.\nDevices that ask the router get the names while a node runs.\n{doctor}",
                router.name
            ),
            (Some(router), None) if self.has_copy => format!(
                "Added {}: it gets a copy of the names after each change.\n{copy_stays}",
                router.name
            ),
            (Some(router), None) => {
                format!("Stored {}. It is unchecked: see `router-hosts router list`.\n", router.name)
            }
        };
        after(first, &self.steps)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        match &self.router {
            Some(router) if self.steps.is_empty() => Routers(vec![router.clone()]).csv(),
            _ => records(&["text", "lines"], &self.steps),
        }
    }

    fn done(&self) -> Option<String> {
        self.router
            .as_ref()
            .map(|it| format!("{} is stored", it.name))
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

impl Report for RouterRemoved {
    const CSV: Csv = Csv::Keys(&["removed"]);

    fn table(&self, _: Page) -> String {
        after(format!("Removed {}.\n", self.removed), &self.steps)
    }

    fn done(&self) -> Option<String> {
        Some(format!("{} is removed", self.removed))
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}
