//! A terminal changes only how a question is asked. Each command that asks has a row in [`QUESTIONS`], except for
//! the setups, which need machines with a resolver.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use test_support::on_terminal;

use crate::support::installed::{Machine, directory, first_node};
use crate::support::{
    Cli, Cluster, ClusterPermit, CommandOutput, LIMIT, output_within, process_of, wait_for,
};

#[test]
fn a_script_gets_the_state_that_a_terminal_gets() {
    for question in &QUESTIONS {
        let typed = in_a_terminal(question);
        assert_eq!(in_a_script(question), typed, "{}", question.line);
    }
}

/// A command that asks.
struct Question {
    /// Creates a cluster in which the command asks.
    home: fn() -> Home,
    line: &'static str,
    /// The keys that agree.
    yes: &'static str,
    /// What a script adds to agree.
    option: &'static str,
}

const ENTER: &str = "\n";

const QUESTIONS: [Question; 12] = [
    Question {
        home: with_a_host,
        line: "host add nas.lan 10.0.0.8",
        yes: ENTER,
        option: "--replace",
    },
    Question {
        home: with_a_host,
        line: "host add nas.lan 10.0.0.8",
        yes: "n\n",
        option: "--additional",
    },
    Question {
        home: with_a_host,
        line: "undo",
        yes: "y\n",
        option: "REVISION",
    },
    Question {
        home: with_a_host,
        line: "edit",
        yes: "y\n",
        option: "--yes",
    },
    Question {
        home: with_a_host,
        line: "host import /dev/null --exact",
        yes: "y\n",
        option: "--delete-all",
    },
    Question {
        home: with_an_outdated_export,
        line: "import FILE",
        yes: "y\n",
        option: "--yes",
    },
    Question {
        home: with_a_followed_name,
        line: "host delete nas.lan",
        yes: "y\n",
        option: "--move",
    },
    Question {
        home: with_an_autonomous_site,
        line: "failover set app.lan --to 127.0.0.8 --check tcp:9",
        yes: "y\n",
        option: "--yes",
    },
    Question {
        home: three_nodes,
        line: "cluster remove n3",
        yes: "y\n",
        option: "--yes",
    },
    Question {
        home: half_a_pair,
        line: "cluster continue",
        yes: "y\n",
        option: "--yes",
    },
    Question {
        home: with_a_dns_key,
        line: "cluster rotate-ca",
        yes: "y\n",
        option: "--yes",
    },
    Question {
        home: last_node,
        line: "cluster leave --dir DIR",
        yes: "y\n",
        option: "--yes",
    },
];

/// Types Enter, and then agrees unless Enter has. Returns the states before and afterwards.
fn in_a_terminal(question: &Question) -> [Value; 2] {
    let home = (question.home)();
    let before = (home.state)();
    let command = home.command(question.line);
    let declines = question.yes == "y\n";
    if declines {
        let (shown, status) = on_terminal(&command, ENTER, 0);
        assert_ne!(status, Some(0), "{shown}");
        assert_eq!((home.state)(), before, "{shown}");
    }

    let (shown, status) = on_terminal(&command, question.yes, 0);
    assert!(
        status == Some(0) && shown.to_lowercase().contains("[y"),
        "{shown}"
    );
    let after = (home.state)();
    assert_ne!(after, before, "{shown}");
    [before, after]
}

/// Runs the command without and with its option. Returns the states before and afterwards.
fn in_a_script(question: &Question) -> [Value; 2] {
    let home = (question.home)();
    let before = (home.state)();
    let run = |line: &str| CommandOutput::of(output_within(&mut home.command(line), LIMIT));
    let refused = run(question.line);
    let names_option = refused.stderr.contains(&home.filled(question.option));
    assert!(refused.status != 0 && names_option, "{refused:?}");
    assert_eq!((home.state)(), before, "{refused:?}");

    let agreed = run(&format!("{} {}", question.line, question.option));
    assert_eq!(agreed.status, 0, "{agreed:?}");
    [before, (home.state)()]
}

/// A running cluster.
struct Home {
    client: Cli,
    /// A word in capitals of the command line, and its value.
    placeholder: Option<(&'static str, String)>,
    /// Reads what a command can change, without ids and times. It owns the cluster.
    state: Box<dyn Fn() -> Value>,
}

impl Home {
    fn of(cluster: Cluster, node: &str) -> Self {
        Self {
            client: cluster.via(node),
            placeholder: None,
            state: Box::new({
                let node = node.to_owned();
                move || state(&cluster.via(&node))
            }),
        }
    }

    fn filled(&self, text: &str) -> String {
        match &self.placeholder {
            Some((word, value)) => text.replace(word, value),
            None => text.to_owned(),
        }
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.client.command(&self.filled(line));
        command.env("VISUAL", "sed -i s/nas.lan/tv.lan/");
        command.env("TMPDIR", env!("CARGO_TARGET_TMPDIR"));
        command
    }
}

fn state(client: &Cli) -> Value {
    let mut hosts = client.line("host list --consistency local").json();
    for host in hosts.as_array_mut().unwrap() {
        for key in ["id", "version", "created_at", "updated_at"] {
            host[key].take();
        }
    }
    let status = client.line("status").json();
    json!({
        "hosts": hosts,
        "nodes": status["nodes"].as_array().unwrap().len(),
        "continues_alone": !status["alone"].is_null(),
    })
}

fn with_a_host() -> Home {
    let mut home = Home::of(Cluster::of(1), "n1");
    let revision = home.client.add("nas.lan", "10.0.0.7");
    home.placeholder = Some(("REVISION", revision.to_string()));
    home
}

fn with_an_outdated_export() -> Home {
    let cluster = Cluster::of(1);
    let file = cluster.scratch("names.json").display().to_string();
    let mut home = Home::of(cluster, "n1");
    home.client.add("nas.lan", "10.0.0.7");
    home.client.line(&format!("export -o {file}")).json();
    home.client.update("nas.lan", "10.0.0.8");
    home.placeholder = Some(("FILE", file));
    home
}

fn with_a_followed_name() -> Home {
    let home = Home::of(Cluster::of(1), "n1");
    for line in [
        "router add 127.0.0.82:5399 --name gw --kind other --domain lan --print",
        "host add nas.lan 10.0.0.7 --tag applied-by:resolver=router.gw --tag resolver:movable",
    ] {
        home.client.line(line).json();
    }
    home
}

fn with_an_autonomous_site() -> Home {
    let home = Home::of(Cluster::started(1, "", &["--sites", "paris"]), "n1");
    for list in [
        "--to 127.0.0.8",
        "--site paris --to 127.0.0.7 --to 127.0.0.8",
    ] {
        let line = format!("failover set app.lan {list} --check tcp:9 --autonomous");
        home.client.line(&line).json();
    }
    home
}

fn three_nodes() -> Home {
    let cluster = Cluster::of(3);
    cluster.until_healthy();
    let removed = cluster.node_dir("n3");
    let mut home = Home::of(cluster, "n1");
    let read = home.state;
    home.state = Box::new(move || {
        let state = read();
        // A removed node ends with an error, which `dev` would report if it stopped at that moment.
        wait_for("a removed node has ended", || {
            let is_settled = state["nodes"] == 3 || process_of(&removed).is_none();
            is_settled.then_some(()).ok_or("it runs".to_owned())
        });
        state
    });
    home
}

fn half_a_pair() -> Home {
    let cluster = Cluster::of(2);
    let survivor = cluster.leader();
    cluster.kill(cluster.others(&survivor));
    let home = Home::of(cluster, &survivor);
    home.client.until_without_quorum();
    home
}

/// The state is whether the key still has its first secret.
fn with_a_dns_key() -> Home {
    let create = |attic: &mut Machine| {
        attic
            .client()
            .line("dns key create scripts --domain lan")
            .json();
    };
    let mut home = installed(create, |_| Value::Null);
    let client = home.client.clone();
    let key = move || client.line("dns key show scripts.lan").json();
    let first = key();
    let running = home.state;
    home.state = Box::new(move || json!([running(), key() == first]));
    home
}

/// The state is whether the machine is a node, and whether it has a file with the names.
fn last_node() -> Home {
    // Without a service, the user stops the node.
    installed(Machine::kill, |attic| {
        let export = fs::read_to_string(attic.dir.join("router-hosts-names.json"));
        json!({
            "is_node": attic.dir.join("node.toml").exists(),
            "keeps_names": export.is_ok_and(|names| names.contains("nas.lan")),
        })
    })
}

/// One node of `init`.
fn installed(prepare: fn(&mut Machine), state: fn(&Machine) -> Value) -> Home {
    let permit = ClusterPermit::take();
    let directory = directory();
    let mut attic = first_node(&directory);
    prepare(&mut attic);
    let client = attic.client();
    let placeholder = Some(("DIR", attic.dir.display().to_string()));
    // The node ends before its directory.
    let running = (attic, directory, permit);
    Home {
        client,
        placeholder,
        state: Box::new(move || {
            // A closure would capture only the field that it uses.
            let whole = &running;
            state(&whole.0)
        }),
    }
}
