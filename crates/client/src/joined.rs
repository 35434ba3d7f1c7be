//! Reports of a machine that has joined a cluster, and of an invitation. Clients and the setup of nodes share them.

use crate::{FolderTest, Invitee, NodeFolder, output::shell_word};
use leases::DhcpSettings;
use proto::cluster::NodeStatus;
use reports::members::{ClusterNode, Invitation};
use reports::user_command;
use reports::web::SignInLink;
use reports::{Csv, Page, Report, escape_controls, table::with_header};
use serde::Serialize;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

/// Report of `init`, `join` and `rejoin`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default)]
pub struct Joined {
    /// `node:41` or `editor:alice`.
    pub identity: String,
    /// The name of the node or client.
    pub name: String,
    /// The address of a node for other nodes and clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The name that this machine wanted, if another node has it.
    #[serde(skip)]
    pub taken: Option<String>,
    /// The configuration of a node, for `serve`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<PathBuf>,
    /// The configuration of the client on this machine.
    pub client: PathBuf,
    /// Whether commands on this machine find that configuration without `--config`.
    #[serde(skip)]
    pub finds_client: bool,
    /// Whether the service of the node runs.
    #[serde(skip)]
    pub is_running: bool,
    /// Whether the command runs in the container image, whose start is that of the node.
    #[serde(skip)]
    pub is_in_image: bool,
    /// Whether the node serves the page.
    #[serde(skip)]
    pub has_page: bool,
    /// The hosts file of the node; `None`: a witness, or a client.
    #[serde(rename = "hosts_file", skip_serializing_if = "Option::is_none")]
    pub hosts: Option<PathBuf>,
    /// The resolver that the command has connected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolver: Option<String>,
    /// What the command has done to the resolver and found there, as sentences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
    /// The virtual IPs of this machine.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub virtual_ips: Vec<Ipv4Addr>,
    /// The nodes that serve DHCP in the network of a virtual IP, and the addresses of other servers apart from the router.
    #[serde(skip)]
    pub dhcp_nodes: Vec<String>,
    /// The lines that tell how to give the virtual IP to devices, if the kind of the DHCP server is known.
    #[serde(skip)]
    pub dhcp_steps: Vec<String>,
    /// Which DNS servers the LAN gives to devices, and what to change there, as sentences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub announced_dns: Vec<String>,
    /// A link to the web UI. It is a secret.
    #[serde(skip)]
    pub link: Option<SignInLink>,
    /// Whether an earlier command has created the node.
    #[serde(skip)]
    pub is_repeated: bool,
    /// Whether that resolver has entries of its own, which may be followed.
    #[serde(skip)]
    pub has_entries: bool,
    /// For the first node: the router that devices probably ask.
    #[serde(skip)]
    pub router: Option<IpAddr>,
    /// The number of nodes in the cluster, for a node.
    #[serde(skip)]
    pub nodes: usize,
    /// Whether the node has a folder for a third vote.
    #[serde(skip)]
    pub has_vote_folder: bool,
    /// Whether a reboot deletes the data of the node.
    #[serde(skip)]
    pub is_in_memory: bool,
    /// The test of the folder, if the third vote was created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub third_vote: Option<FolderTest>,
    /// The invitation for the next node, if one was created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<Invited>,
    /// What `init --restore` adds.
    #[serde(flatten)]
    pub restored: Option<Restored>,
}

/// The result of a restore.
#[derive(Serialize, Clone, Copy, PartialEq, Eq, Debug)]
pub struct Restored {
    /// The revision of the restore.
    pub revision: u64,
    /// The last revision in the backup.
    pub backup_revision: u64,
    /// Whether the cluster continues the cluster of the backup, so its clients keep their access.
    pub clients_kept: bool,
}

impl Joined {
    /// Sets [`Self::dhcp_nodes`] from the reports of the nodes at this machine's site.
    pub fn find_dhcp_nodes(&mut self, nodes: &[NodeStatus]) {
        let own = nodes.iter().find(|node| node.name == self.name);
        for node in nodes {
            let Some(file) = &node.reservations else {
                continue;
            };
            let settings = DhcpSettings::parse(&file.settings, "");
            if own.is_some_and(|own| own.site == node.site)
                && settings.serves()
                && self.virtual_ips.iter().any(|ip| !settings.is_outside(*ip))
            {
                self.dhcp_nodes.push(node.name.clone());
            }
        }
    }

    /// A command that uses the configuration of the client, on a line of its own.
    fn command(&self, words: &str) -> String {
        let command = user_command::spelled(&format!("router-hosts {words}"));
        match self.finds_client {
            true => format!("  {command}\n"),
            false => format!(
                "  {command} --config {}\n",
                shell_word(&self.client.to_string_lossy())
            ),
        }
    }

    /// Which failures the cluster survives. Only a third vote was tested; all else names its condition, because other
    /// nodes may be down or have no vote.
    const fn tolerance(&self) -> &'static str {
        match (self.nodes, self.has_vote_folder) {
            _ if self.third_vote.is_some() => "Either of the two nodes may fail now.\n",
            (1, _) if self.is_in_memory => "Its data is in memory: a reboot deletes the cluster.\n",
            _ if self.is_in_memory => {
                "Its data is in memory, so it does not vote: it cannot stand in for a node that fails.\n"
            }
            (1, true) => "With one more node, either of the two may fail.\n",
            (1, false) => "With a second node, the names survive the failure of either.\n",
            (2, true) => {
                "Changes need both nodes until `status` shows that the tiebreaker is free.\n"
            }
            (2, false) => "If one fails, changes continue after a confirmation.\n",
            (3, _) => "When `status` shows that all three nodes vote, any one of them may fail.\n",
            // The leader chooses by the sites of all nodes, and by the other witnesses.
            (4, _) if self.hosts.is_none() => {
                "Three of the four nodes vote, and a witness comes first: `status` shows which.\n"
            }
            (4, _) => "Three of the four nodes vote: `status` shows which.\n",
            _ => "",
        }
    }

    /// The next steps after `init`. Many homes never get a second machine, so the invitation comes last.
    fn steps_of_one_machine(&self, page: Page) -> String {
        let mut text = String::new();
        if self.virtual_ips.is_empty() {
            text += &self.steps_for_devices();
            if self.announced_dns.is_empty()
                && let Some(router) = self.router
            {
                text += "Most devices ask the router. Give it the names; `--help` lists the kinds, such as openwrt:\n";
                text += &self.command(&format!("router add {router} --kind KIND"));
            }
            if !self.has_entries && self.link.is_none() {
                text += "Add a first name:\n";
                text += &self.command("host add nas.lan 192.168.1.8");
            }
            text += "One machine is enough. ";
            text += self.tolerance();
        } else {
            text.extend(
                self.announced_dns
                    .iter()
                    .map(|line| escape_controls(line) + "\n"),
            );
        }
        match &self.next {
            Some(next) => text + &next.table(page),
            None => text + "Invite the next machine:\n" + &self.command("invite"),
        }
    }

    /// What the LAN must tell devices, and what it tells them.
    fn steps_for_devices(&self) -> String {
        let mut text = String::new();
        if let [address] = self.virtual_ips.as_slice() {
            let place = if self.dhcp_nodes.is_empty() {
                "your router's DHCP settings".to_owned()
            } else {
                format!(
                    "the DHCP settings of {}",
                    findings::listed(&self.dhcp_nodes)
                )
            };
            text += &format!("In {place}, {address} should be the only DNS server.\n");
            text.extend(self.dhcp_steps.iter().map(|line| format!("{line}\n")));
        }
        text.extend(self.announced_dns.iter().map(|line| format!("{line}\n")));
        escape_controls(&text)
    }

    /// What the node is and does.
    fn state(&self) -> String {
        let mut text = match (self.restored, self.nodes) {
            (Some(restored), _) => format!(
                "{} is the first node of {}, at revision {}.",
                self.name,
                match restored.clients_kept {
                    true => "the restored cluster",
                    false => "a new cluster with the data of the backup",
                },
                restored.revision
            ),
            (None, _) if self.is_repeated => format!("{} is a node already.", self.name),
            (None, 1) => format!("{} is the first node of a new cluster.", self.name),
            (None, nodes) => format!("{} is one of the {nodes} nodes of the cluster.", self.name),
        };
        if let Some(address) = &self.address {
            text += &format!(" Its address is {address}.");
        }
        text += "\n";
        text += &match &self.hosts {
            Some(_) if self.resolver.is_some() => String::new(),
            Some(hosts) => escape_controls(&format!(
                "It writes the host names into {}.\n",
                hosts.display()
            )),
            None if self.is_in_memory => "It writes no hosts file.\n".to_owned(),
            None => "It is a witness, and writes no hosts file.\n".to_owned(),
        };
        if let Some(taken) = &self.taken {
            text += &format!(
                "Another node is called {taken}, so this one is {}.\n",
                self.name
            );
        }
        if self.is_running && self.is_in_image {
            text += "It runs, and starts with its container.\n";
        }
        if let Some(test) = &self.third_vote {
            text += &raced(test);
        }
        if let Some(resolver) = &self.resolver {
            text +=
                &format!("{resolver} is connected: devices that ask this machine get the names.\n");
        }
        text
    }

    fn node_text(&self, config: &Path, page: Page) -> String {
        let mut text = self.state();
        if let Some(link) = &self.link {
            // Without a width, the link has no QR code, which would push the next steps off the screen.
            text += &link.table(Page {
                width: None,
                ..page
            });
        }
        let is_first = self.is_running && self.nodes == 1 && self.restored.is_none();
        if is_first && !self.has_vote_folder && !self.is_in_memory {
            return text + &self.steps_of_one_machine(page);
        }
        text += self.tolerance();
        if !self.is_running {
            let config = shell_word(&config.to_string_lossy());
            text += &match self.is_in_image {
                true => "\nStart or restart its container. Then, in that container:\n".to_owned(),
                false => format!(
                    "\nStart it:\n  {} --config {config}\n\nThen, in another terminal:\n",
                    user_command::spelled("router-hosts serve")
                ),
            };
            text += &self.command("status");
            if self.nodes == 1 {
                text += &self.command("invite");
            }
        }
        match &self.next {
            Some(next) => text += &next.table(page),
            None if !self.is_running => {}
            None if self.nodes == 1 => {
                text += "\nInvite the next machine:\n";
                text += &self.command("invite");
            }
            None if !self.virtual_ips.is_empty() => {}
            None => {
                text += "\nAdd a host, and show all nodes:\n";
                text += &self.command("host add camera.lan 192.168.1.20");
                text += &self.command("status");
                if self.has_page {
                    text += "\nOpen the web UI:\n";
                    text += &self.command("web");
                }
            }
        }
        text + &self.steps_for_devices()
    }
}

/// With this many nodes, one may fail. Until then, a script gets an invitation for the next one from each new node.
pub const fn nodes_usual(has_vote_folder: bool) -> usize {
    match has_vote_folder {
        true => 2,
        false => 3,
    }
}

impl Report for Joined {
    fn done(&self) -> Option<String> {
        Some(format!("{} belongs to the cluster", self.name))
    }

    fn table(&self, page: Page) -> String {
        match &self.config {
            Some(config) => self.node_text(config, page),
            None => format!(
                "{} has access to the cluster. Try it:\n{}",
                self.name,
                self.command("host list")
            ),
        }
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let config = self.config.as_ref().unwrap_or(&self.client);
        let config = config.display().to_string();
        let row = vec![self.identity.clone(), self.name.clone(), config];
        with_header(&["identity", "name", "config"], [row])
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

/// Report of `invite`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct Invited {
    /// The token and its end.
    #[serde(flatten)]
    pub invitation: Invitation,
    /// What it is for.
    #[serde(skip)]
    pub invitee: Invitee,
    /// The folder of the third vote, if the new node will be the second one.
    #[serde(skip)]
    pub vote_folder: Option<String>,
}

impl Report for Invited {
    const CSV: Csv = Csv::Keys(&["token", "ends_at"]);

    fn done(&self) -> Option<String> {
        Some("the invitation exists".to_owned())
    }

    fn table(&self, _: Page) -> String {
        let token = &self.invitation.token;
        let (machine, leaves) = match &self.invitee {
            Invitee::Node { replaces, .. } => ("new machine, as root", replaces.as_ref()),
            Invitee::Client(_) => ("machine that is to have access", None),
        };
        let leaves = leaves.map(|ClusterNode { name, .. }| {
            format!("{name} leaves the cluster, and can never come back as it was.\n")
        });
        let folder = self.vote_folder.as_deref();
        let (option, remark) = match folder {
            Some(folder) => (
                format!(" --vote {}", shell_word(folder)),
                "The folder of --vote is that of the other node: change it if this machine has another path.\n",
            ),
            None => (String::new(), ""),
        };
        // With sudo, the certificate of a client would belong to root.
        let join = match self.invitee {
            Invitee::Node { .. } => user_command::spelled("router-hosts join"),
            Invitee::Client(_) => "router-hosts join".to_owned(),
        };
        format!(
            "Run this on the {machine}, within 15 minutes. It works once:\n  {join} {token}{option}\n\
             {remark}{}",
            leaves.unwrap_or_default()
        )
    }
}

/// The result of the race for the folder of the third vote, as a line.
pub fn raced(test: &FolderTest) -> String {
    let (folders, rounds) = (&test.folders, test.rounds);
    let (average_ms, slowest_ms) = (test.average_ms, test.slowest_ms);
    let names: Vec<&str> = folders.iter().map(|folder| &*folder.node).collect();
    let paths = match folders.as_slice() {
        [one, others @ ..] if others.iter().all(|other| other.path == one.path) => one.path.clone(),
        _ => {
            let paths = folders.iter();
            let paths = paths.map(|NodeFolder { node, path }| format!("{path} of {node}"));
            paths.collect::<Vec<_>>().join(" and ")
        }
    };
    format!(
        "{} have tested the folder {paths}: all {rounds} tests passed, in {average_ms} ms on average and \
         {slowest_ms} ms at most.\n",
        names.join(" and ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: Page = Page {
        width: None,
        color: false,
    };

    fn invited(replaces: Option<&str>) -> Invited {
        Invited {
            invitation: Invitation {
                token: "rh1-04g0820c20a1".into(),
                ends_at: None,
            },
            invitee: Invitee::Node {
                is_witness: false,
                replaces: replaces.map(|name| ClusterNode {
                    id: 2,
                    name: name.into(),
                }),
            },
            vote_folder: None,
        }
    }

    fn joined(nodes: usize, is_running: bool) -> Joined {
        Joined {
            is_in_image: false,
            identity: "node:1".into(),
            name: "attic".into(),
            address: None,
            taken: None,
            config: Some("/x/node.toml".into()),
            client: "/x/client.toml".into(),
            finds_client: is_running,
            is_running,
            has_page: true,
            hosts: Some("/etc/hosts".into()),
            resolver: None,
            details: Vec::new(),
            router: None,
            nodes,
            has_vote_folder: false,
            is_in_memory: false,
            third_vote: None,
            restored: None,
            next: (is_running && nodes < nodes_usual(false)).then(|| invited(None)),
            ..Joined::default()
        }
    }

    #[test]
    fn a_followed_resolver_with_entries_needs_no_first_name() {
        let report = Joined {
            has_entries: true,
            ..joined(1, true)
        };
        let text = report.table(Page {
            width: None,
            color: false,
        });
        assert!(!text.contains("host add"), "{text}");
    }

    #[test]
    fn the_last_step_names_the_node_that_serves_dhcp_in_the_network() {
        for (settings, expected) in [
            (
                "dhcp-range=10.0.1.0,static,255.255.255.0",
                "In the DHCP settings of attic,",
            ),
            (
                "dhcp-range=10.0.2.0,static,255.255.255.0",
                "In your router's",
            ),
            ("", "In your router's"),
        ] {
            let mut node = NodeStatus {
                name: "attic".into(),
                ..NodeStatus::default()
            };
            node.reservations.get_or_insert_default().settings = settings.into();
            let mut report = joined(2, true);
            report.virtual_ips.push([10, 0, 1, 53].into());
            report.find_dhcp_nodes(&[node]);
            assert!(report.table(PAGE).contains(expected), "{settings}");

            report.dhcp_steps.push("Step.".into());
            assert!(report.table(PAGE).ends_with("only DNS server.\nStep.\n"));
        }
    }

    #[test]
    fn a_new_node_names_the_next_steps() {
        let first = "\
attic is the first node of a new cluster.
dnsmasq is connected: devices that ask this machine get the names.
Most devices ask the router. Give it the names; `--help` lists the kinds, such as openwrt:
  router-hosts router add 192.168.1.1 --kind KIND
Add a first name:
  router-hosts host add nas.lan 192.168.1.8
One machine is enough. With a second node, the names survive the failure of either.
Run this on the new machine, as root, within 15 minutes. It works once:
  router-hosts join rh1-04g0820c20a1
";
        let beside_router = Joined {
            resolver: Some("dnsmasq".into()),
            router: Some([192, 168, 1, 1].into()),
            ..joined(1, true)
        };
        assert_eq!(beside_router.table(PAGE), first);
        let last = "\
attic is one of the 3 nodes of the cluster.
It writes the host names into /etc/hosts.
When `status` shows that all three nodes vote, any one of them may fail.

Start it:
  router-hosts serve --config /x/node.toml

Then, in another terminal:
  router-hosts status --config /x/client.toml
";
        assert_eq!(joined(3, false).table(PAGE), last);
    }

    #[test]
    fn every_node_whose_service_runs_has_a_next_step() {
        let third = "\
openwrt-2 is one of the 3 nodes of the cluster.
It writes the host names into /etc/hosts.
Another node is called openwrt, so this one is openwrt-2.
When `status` shows that all three nodes vote, any one of them may fail.

Add a host, and show all nodes:
  router-hosts host add camera.lan 192.168.1.20
  router-hosts status

Open the web UI:
  router-hosts web
";
        let renamed = Joined {
            name: "openwrt-2".into(),
            taken: Some("openwrt".into()),
            ..joined(3, true)
        };
        assert_eq!(renamed.table(PAGE), third);
        let without_invitation = Joined {
            next: None,
            ..joined(1, true)
        };
        let text = without_invitation.table(PAGE);
        let next = "\nInvite the next machine:\n  router-hosts invite\n";
        assert!(text.ends_with(next), "{text}");
    }

    #[test]
    fn a_node_with_its_data_in_memory_promises_nothing() {
        for nodes in 1..=4 {
            let in_memory = Joined {
                is_in_memory: true,
                ..joined(nodes, true)
            };
            let text = in_memory.table(PAGE);
            assert!(
                text.contains("Its data is in memory") && !text.contains("may fail"),
                "{text}"
            );
        }
    }

    #[test]
    fn a_fourth_node_is_not_said_to_stay_without_a_vote() {
        let witness = Joined {
            hosts: None,
            ..joined(4, true)
        };
        let lines = "It is a witness, and writes no hosts file.\nThree of the four nodes vote, and a witness comes first";
        assert!(witness.table(PAGE).contains(lines));
        // At a site of its own, it gets the vote of another node, too.
        assert!(!joined(4, true).table(PAGE).contains("reserve"));
    }

    #[test]
    fn with_a_third_vote_two_nodes_are_enough() {
        let with_vote = |nodes| Joined {
            has_vote_folder: true,
            ..joined(nodes, false)
        };
        let (first, second) = (with_vote(1).table(PAGE), with_vote(2).table(PAGE));
        assert!(
            first.contains("\nWith one more node, either of the two may fail.\n")
                && first.contains("router-hosts invite"),
            "{first}"
        );
        assert!(
            second.contains("\nChanges need both nodes until ")
                && !second.contains("may fail")
                && !second.contains("router-hosts invite"),
            "{second}"
        );
        for (folder, word) in [("/mnt/nas", "/mnt/nas"), ("/mnt/my nas", "'/mnt/my nas'")] {
            let invited = Invited {
                vote_folder: Some(folder.into()),
                ..invited(None)
            };
            let text = invited.table(PAGE);
            let command = format!("  router-hosts join rh1-04g0820c20a1 --vote {word}\n");
            assert!(text.contains(&command), "{text}");
        }
    }

    #[test]
    fn an_invitation_names_the_node_that_leaves() {
        let text = invited(Some("cellar")).table(PAGE);
        assert!(text.contains("cellar leaves the cluster,"), "{text}");
    }

    #[test]
    fn the_race_names_each_folder_once() {
        let test = |other: &str| {
            let folder = |node: &str, path: &str| NodeFolder {
                node: node.into(),
                path: path.into(),
            };
            raced(&FolderTest {
                folders: vec![folder("attic", "/mnt/nas"), folder("cellar", other)],
                rounds: 200,
                average_ms: 14,
                slowest_ms: 31,
            })
        };
        let result = "all 200 tests passed, in 14 ms on average and 31 ms at most.";
        for (other, folders) in [
            ("/mnt/nas", "/mnt/nas"),
            ("/nas", "/mnt/nas of attic and /nas of cellar"),
        ] {
            assert_eq!(
                test(other),
                format!("attic and cellar have tested the folder {folders}: {result}\n")
            );
        }
    }
}
