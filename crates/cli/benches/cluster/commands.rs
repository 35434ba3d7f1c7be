//! Wall time and CPU time of each command, through the CLI and the REST API, by the number of hosts.

use std::collections::BTreeMap;
use std::fs;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use test_support::free_ports;

use crate::ours::{Ours, program};
use crate::quiet::{children_time, processor};
use crate::{head, row};

/// A title, the number of runs, and the shell lines for the CLI and for the REST API, which may lack the command.
type Case = (&'static str, u32, [&'static str; 2]);

/// The cases run in this order, in a new cluster. `$N` is the number of the run, and [`FUNCTIONS`] has the functions.
#[rustfmt::skip]
const CASES: [Case; 38] = [
    ("Start of the binary", 5, ["rh --version", ""]),
    DRY_IMPORT,
    ("Import: JSON", 1, ["rh import names.json", "api POST import --data-binary @names.json"]),
    ("Export: hosts", 1, ["rh host export --to hosts -o out.hosts", "api GET export -o out.hosts"]),
    ("Export: CSV", 1, ["rh host export --to csv -o out.csv", "api GET 'export?format=csv' -o out.csv"]),
    ("Export: JSON", 1, ["rh export", "api GET 'export?format=all'"]),
    ("Export: dnsmasq", 1, ["rh export --to dnsmasq -o out.conf", ""]),
    ("Export: Unbound", 1, ["rh export --to unbound", ""]),
    ("Dry import of an export: hosts", 1, ["rh import --dry-run out.hosts", "api POST 'import?dry_run=true' --data-binary @out.hosts"]),
    ("Dry import of an export: CSV", 1, ["rh import --dry-run out.csv", "api POST 'import?dry_run=true' --data-binary @out.csv"]),
    ("Dry import of an export: dnsmasq", 1, ["rh import --dry-run out.conf --from dnsmasq", ""]),
    ("`snapshot create`", 1, ["rh snapshot create >snapshot", "api POST snapshots -o snapshot"]),
    ("`host add`", 5, ["rh host add new$N.lan 198.19.0.$N", r#"send POST hosts '{"hostname":"new'$N'.lan","ip_address":"198.19.0.'$N'"}'"#]),
    ("`host get`", 5, ["rh host get new$N.lan", "api GET hosts/new$N.lan"]),
    ("`host update`", 5, ["rh host update new$N.lan --comment moved", r#"send PATCH hosts/new$N.lan '{"comment":"moved"}'"#]),
    ("`host rename`", 5, ["rh host rename new$N.lan old$N.lan", r#"send PATCH hosts/new$N.lan '{"hostname":"old'$N'.lan"}'"#]),
    ("`host search`", 5, ["rh host search old$N", "api GET hosts?query=old$N"]),
    ("`host list`: 50", 5, ["rh host list --limit 50", "api GET hosts?limit=50"]),
    ("`host list`: all", 1, ["rh host list", "api GET hosts"]),
    ("`log`", 5, ["rh log --limit 10", "api GET changes?limit=10"]),
    ("`explain`", 5, ["rh explain old$N.lan", "api GET explain/old$N.lan"]),
    ("`status`", 5, ["rh status", "api GET cluster"]),
    ("`doctor`, without its probe", 5, ["ROUTER_HOSTS_NO_LAN_PROBE=1 rh doctor || [ $? = 1 ]", ""]),
    ("`host delete`", 5, ["rh host delete old$N.lan >deleted", "api DELETE hosts/old$N.lan -D deleted"]),
    ("`undo`", 1, ["rh undo $(revision deleted)", "api POST changes/$(revision deleted)/undo"]),
    ("`snapshot diff`", 1, ["rh snapshot diff $(ulid snapshot)", "api GET snapshots/$(ulid snapshot)/diff"]),
    ("`snapshot rollback`", 1, ["rh snapshot rollback $(ulid snapshot)", "api POST snapshots/$(ulid snapshot)/rollback"]),
    ("`edit`, one line", 1, ["export VISUAL='sed -i /host1.floor/s/10.0.0.1/198.19.1.1/'; rh edit --yes", ""]),
    ("`backup create`", 1, ["rh backup create all.backup", "api GET backup"]),
    ("`backup verify`", 1, ["rh backup verify all.backup", ""]),
    ("Restore, until the hosts file exists", 1, ["rh init --restore all.backup $(files_in restored); serve_until_written restored", ""]),
    ("Export: YAML", 1, ["rh export --to yaml --owner office -o out.yaml", ""]),
    ("`apply`: first dry run", 1, ["rh apply out.yaml --dry-run", ""]),
    ("`apply`: first", 1, ["rh apply out.yaml", ""]),
    ("`apply`: one change", 1, ["sed -i s/198.19.1.1/198.19.1.2/ out.yaml; rh apply out.yaml", ""]),
    ("`host add --wait`", 5, ["rh host add late$N.lan 198.19.2.$N --wait", ""]),
    ("Restart of one node", 1, ["rh chaos restart n3; rh host add after.lan 198.19.3.1 --wait --require-all", ""]),
    ("Join, until the hosts file exists", 1, ["rh join $(rh invite | grep -o 'rh1-[0-9a-z]*' | head -n 1) $(files_in joined); serve_until_written joined", ""]),
];

const DRY_IMPORT: Case = (
    "Dry import: JSON",
    1,
    [
        "rh import --dry-run names.json",
        "api POST 'import?dry_run=true' --data-binary @names.json",
    ],
);

const FUNCTIONS: &str = r#"
rh() { "$PROGRAM" --format json "$@"; }
api() {
    method=$1 path=$2; shift 2
    curl -sS --fail --noproxy '*' --cacert "$WEB_CA" -H "Authorization: Bearer $WEB_TOKEN" -X "$method" "$@" "$WEB/api/v1/$path"
}
send() { api "$1" "$2" -H 'Content-Type: application/json' -d "$3"; }
files_in() { echo --dir "$1" --address "127.0.0.1:$PORT" --no-service; }
serve_until_written() {
    "$PROGRAM" serve --config "$1/node.toml" 2>/dev/null &
    until grep -qs host1.floor1 "$1/hosts"; do kill -0 $!; sleep 0.01; done
    kill -KILL $!; wait
}
ulid() { grep -Eo -m 1 '[0-9A-Z]{26}' "$1" | head -n 1; }
revision() { grep -Ei -m 1 '^router-hosts-revision:|"revision":' "$1" | tr -dc 0-9; }
"#;

const WAYS: [&str; 2] = ["CLI", "REST"];

pub(crate) fn commands() {
    for (way, name) in WAYS.into_iter().enumerate() {
        let columns = [30, 3_000, 30_000].map(|names| {
            let ours = with_file(names);
            CASES.map(|case| measure(&ours, case, way))
        });
        head(
            &format!("{name}: wall time / CPU time of the client and three nodes, in ms"),
            &["command", "30", "3,000", "30,000"],
        );
        for (index, (title, ..)) in CASES.into_iter().enumerate() {
            let costs = columns.iter().filter_map(|column| column[index]);
            let mut cells = vec![title.to_owned()];
            cells.extend(costs.map(|cost| cost.to_string()));
            if cells.len() > 1 {
                row(&cells);
            }
        }
    }

    let [few, many] = [30_000, 150_000].map(|names| {
        let ours = with_file(names);
        [0, 1].map(|way| measure(&ours, DRY_IMPORT, way).unwrap())
    });
    head(
        "Dry import of JSON: wall time / CPU time, in ms",
        &["through", "30,000", "150,000", "ratio"],
    );
    for (way, name) in WAYS.into_iter().enumerate() {
        let wall = many[way].wall.div_duration_f64(few[way].wall);
        let cpu = many[way].cpu.div_duration_f64(few[way].cpu);
        row(&[
            name.to_owned(),
            few[way].to_string(),
            many[way].to_string(),
            format!("{wall:.1} / {cpu:.1}"),
        ]);
    }
}

/// The mean of the runs of a case.
#[derive(Clone, Copy)]
struct Cost {
    wall: Duration,
    cpu: Duration,
}

impl std::fmt::Display for Cost {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} / {}", self.wall.as_millis(), self.cpu.as_millis())
    }
}

/// An empty cluster, beside the file `names.json` with so many names.
fn with_file(names: u32) -> Ours {
    let ours = Ours::start();
    let rows = Value::from_iter((1..=names).map(mixed_row));
    fs::write(ours.scratch("names.json"), rows.to_string()).unwrap();
    ours
}

/// One row in 15 is a wildcard or a CNAME. Some of the hosts have an alias, tags, a comment or an IPv6 address.
fn mixed_row(number: u32) -> Value {
    let ipv4 = Ipv4Addr::from_bits(0x0a00_0000 + number).to_string();
    let name = format!("host{number}.floor{}.lan", number % 7);
    match number % 30 {
        0 => return json!({"name": format!("*.{name}"), "type": "A", "data": ipv4}),
        15 => return json!({"name": name, "type": "CNAME", "data": "host1.floor1.lan."}),
        _ => {}
    }

    let mut host = json!({"hostname": name, "ip_address": ipv4});
    if number.is_multiple_of(2) {
        host["tags"] = json!(["lab", format!("rack{}", number % 20)]);
    }
    if number.is_multiple_of(3) {
        host["aliases"] = json!([format!("host{number}")]);
    }
    if number.is_multiple_of(4) {
        host["comment"] = json!(format!("Socket {number}, behind the door"));
    }
    if number.is_multiple_of(5) {
        host["ip_address"] = json!(format!("fd00::{:x}:{:x}", number >> 16, number & 0xffff));
    }
    host
}

/// `None` if that way lacks the command. The CPU time includes what the nodes do after their answer.
fn measure(ours: &Ours, (_, runs, lines): Case, way: usize) -> Option<Cost> {
    let line = lines[way];
    if line.is_empty() {
        return None;
    }
    let addresses = ours.addresses();
    let mut shell = Command::new("sh");
    shell
        .args(["-ec", &format!("{FUNCTIONS}{line}")])
        .current_dir(ours.scratch(""))
        .env("PROGRAM", program())
        .env("ROUTER_HOSTS_CONFIG", ours.dir().join("client.toml"))
        .env("ROUTER_HOSTS_DEV", ours.dir())
        .env("PORT", free_ports().to_string())
        .stdout(Stdio::null());
    for key in ["web", "web_token", "web_ca"] {
        shell.env(key.to_uppercase(), addresses[key].as_str().unwrap());
    }

    let nodes_before = times_of_idle_nodes(ours);
    let clients_before = children_time();
    let begun = Instant::now();
    for run in 1..=runs {
        let ended = shell.env("N", run.to_string()).output().unwrap();
        let error = String::from_utf8_lossy(&ended.stderr);
        assert!(ended.status.success(), "{line}: {error}");
    }
    let wall = begun.elapsed();
    let mut cpu = children_time().saturating_sub(clients_before);
    for (process, time) in times_of_idle_nodes(ours) {
        // A restarted node is a new process.
        let before = nodes_before.get(&process).copied();
        cpu += time.saturating_sub(before.unwrap_or_default());
    }
    Some(Cost {
        wall: wall / runs,
        cpu: cpu / runs,
    })
}

/// The CPU time of each node by its process id, once it has not grown for 100 ms, or after 30 s.
fn times_of_idle_nodes(ours: &Ours) -> BTreeMap<String, Duration> {
    let mut last = processor(ours);
    for _ in 0..300 {
        sleep(Duration::from_millis(100));
        let now = processor(ours);
        if now == last {
            break;
        }
        last = now;
    }
    let processes = Ours::NODES.map(|node| ours.process(node));
    processes.into_iter().zip(last).collect()
}
