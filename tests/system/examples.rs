//! Runs every `sh` block of the documents on one cluster.
//!
//! A block that cannot run here has `<!-- not run: WHY -->` on the line above, or follows `<!-- not run below: WHY -->`. One
//! that names a machine, as in `sh attic`, belongs to the test of its guide. The blocks of one document run in order,
//! in a directory with the files that the documents mention. In the command reference each line stands alone: there a
//! command may also fail because a host exists or is missing. In a block that is not run, each call of the binary is parsed.
//!
//! The cluster and the blocks run in namespaces, so a block that lacks its mark reaches no network and changes nothing.

mod shell_calls;

use std::ffi::OsString;
use std::fmt::Write as _;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use test_support::{namespaces, needs};

use crate::support::{Cluster, ClusterPermit, CommandOutput, output_within};

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The example id of a snapshot. The wrapper replaces it by the id of the newest snapshot.
const SNAPSHOT: &str = "01JD8Q3Z5V7N0W6T4R2M9K1XAE";

/// The document that is generated from `--help`.
const REFERENCE: &str = "commands.md";

/// Programs that may be missing here, and their replacements.
const OTHERS: &[(&str, &str)] = &[
    ("code", "true"),
    // Only calls of the JSON API are real.
    (
        "curl",
        "case $* in *\"$ROUTER_HOSTS_WEB\"*) PATH=${PATH#*:}; exec curl --noproxy '*' \"$@\"; esac; cat home.hosts",
    ),
    ("jq", "cat"),
    ("man", "test -f \"$2\""),
];

/// Runs its arguments without privileges, with only loopback, without the sockets in /run and the machine's devices, and
/// with only `$TMPDIR` writable.
const CONFINE: &str = r#"
ip link set lo up
for place in $(cut -d' ' -f5 /proc/self/mountinfo); do
    place=$(printf "$place")
    mount -o remount,bind,ro "$place" 2>/dev/null || test ! -w "$place"
done
mount --bind "$TMPDIR" "$TMPDIR"
mount -o remount,bind,rw "$TMPDIR"
mount -t tmpfs tmpfs /run
mkdir /run/dev
for device in null zero random urandom; do
    touch /run/dev/$device
    mount --bind /dev/$device /run/dev/$device
done
ln -s /proc/self/fd /run/dev/fd
mount --rbind /run/dev /dev
# Not `exec`: the shell reaps orphans.
setpriv --bounding-set -all --inh-caps -all --no-new-privs "$@"
exit"#;

/// A code block and its line number.
struct Block {
    line: usize,
    text: String,
    not_run: Option<String>,
}

#[test]
fn every_example_in_the_documents_works() {
    if namespaces::inside().is_some() {
        return run_all_examples();
    }
    let _permit = ClusterPermit::take();
    let dir = tempfile::tempdir().unwrap();
    let mut unshare = Command::new("unshare");
    unshare.args(["--mount", "--net", "--uts", "--ipc", "--pid"]);
    unshare.args(["--kill-child", "--mount-proc", "sh", "-euc", CONFINE, "sh"]);
    unshare.env("TMPDIR", dir.path());

    needs::namespaces(&["--mount", "--net", "--pid", "--fork"]);
    namespaces::run_again(unshare, dir.path()).unwrap();
}

fn run_all_examples() {
    let cluster = Cluster::under_chaos(3);
    cluster.until_healthy();
    let tools = cluster.scratch("tools");
    fs::create_dir(&tools).unwrap();
    script(&tools.join("router-hosts"), &program());
    for (name, line) in OTHERS {
        script(&tools.join(name), line);
    }
    let confinement = format!(
        "test -z \"$(ip route)\" && test ! -w '{REPOSITORY}' && test ! -w /etc && test ! -w /proc/sys/kernel/hostname \
         && test ! -e /run/systemd && grep -q 'CapEff:.0*$' /proc/self/status"
    );
    assert_eq!(run(&confinement, &cluster.scratch(""), &tools).status, 0);
    let load = "router-hosts bench --writers 1 --for 200ms --acked acked.txt";
    run(load, &cluster.scratch(""), &tools);
    let mut failed = String::new();
    let mut ran = 0;
    for document in documents() {
        let name = document.strip_prefix(REPOSITORY).unwrap().to_str().unwrap();
        let folder = cluster.scratch(name);
        prepare(&folder, &cluster);
        for Block {
            line,
            text,
            not_run,
        } in blocks(&fs::read_to_string(&document).unwrap())
        {
            if not_run.is_some() {
                continue;
            }
            let output = run(&text, &folder, &tools);
            ran += 1;
            if output.status != 0 {
                writeln!(failed, "{name}:{line}: {output:?}\n{text}").unwrap();
            }
            if text.contains(" chaos ") {
                run("router-hosts chaos heal", &folder, &tools);
            }
        }
    }
    assert!(
        failed.is_empty(),
        "{failed}\nFix these blocks, or give the reason on the line above: `<!-- not run: WHY -->`. For commands.md that \
         is NOT_RUN in crates/cli/src/args/commands_md.rs."
    );
    assert!(ran >= 35, "only {ran} blocks were run");
}

#[test]
fn every_block_that_is_not_run_has_a_reason() {
    for document in documents() {
        for block in blocks(&fs::read_to_string(&document).unwrap()) {
            let why = block.not_run.is_none_or(|why| why.split(' ').count() > 2);
            assert!(why, "{}:{}", document.display(), block.line);
        }
    }
}

#[test]
fn every_command_in_a_block_that_is_not_run_is_valid() {
    let mut failed = String::new();
    let mut parsed = 0;
    for document in documents() {
        let blocks = blocks(&fs::read_to_string(&document).unwrap());
        for block in blocks.iter().filter(|block| block.not_run.is_some()) {
            for call in shell_calls::calls_of_binary(&block.text) {
                parsed += 1;
                let arguments = Vec::from_iter(call.iter().map(OsString::from));
                if let Some(failure) = router_hosts::usage_error(&arguments) {
                    let place = format!("{}:{}", document.display(), block.line);
                    writeln!(failed, "{place}: {call:?}: {}", failure.message).unwrap();
                }
            }
        }
    }
    assert!(failed.is_empty(), "{failed}");
    assert!(parsed >= 200, "only {parsed} commands were parsed");
}

fn documents() -> Vec<PathBuf> {
    let root = Path::new(REPOSITORY);
    let mut documents = Vec::new();
    let mut folders = vec![root.join("docs")];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_file() {
                documents.push(path);
            } else if !path.ends_with("adr") {
                folders.push(path);
            }
        }
    }
    documents.retain(|path| path.extension().is_some_and(|end| end == "md"));
    documents.extend(["", "dist", "tests"].map(|it| root.join(it).join("README.md")));
    documents.push(root.join("CONTRIBUTING.md"));
    documents.sort();
    documents
}

fn blocks(text: &str) -> Vec<Block> {
    let mut blocks = Vec::new();
    let mut lines = (1..).zip(text.lines());
    let mut above = "";
    let mut mark_of_page = None;
    while let Some((line, start)) = lines.next() {
        if let Some(why) = start.strip_prefix("<!-- not run below: ") {
            mark_of_page = Some(why);
        }
        let is_step = start.starts_with("```sh ");
        if start == "```sh" || is_step {
            let inside = lines.by_ref().map(|(_, line)| line);
            let inside = inside.take_while(|line| !line.starts_with("```"));
            let mark = if is_step {
                Some("the test of its guide runs it")
            } else {
                above.strip_prefix("<!-- not run: ").or(mark_of_page)
            };
            blocks.push(Block {
                line,
                text: inside.collect::<Vec<_>>().join("\n"),
                not_run: mark.map(|why| why.trim_end_matches(" -->").to_owned()),
            });
        }
        above = start;
    }
    blocks
}

/// Creates the files that the documents mention: a cluster in `lab`, a node's configuration, hosts, and acknowledged
/// writes.
fn prepare(folder: &Path, cluster: &Cluster) {
    fs::create_dir_all(folder.join(".local/share/bash-completion/completions")).unwrap();
    symlink(cluster.dir(), folder.join("lab")).unwrap();
    let node = fs::read_to_string(cluster.node_dir("n1").join("config.toml")).unwrap();
    let home = fs::read_to_string(Path::new(REPOSITORY).join("examples/home.hosts")).unwrap();
    for (name, text) in [
        ("node.toml", node.replace("\"../", "\"lab/")),
        ("home.hosts", home),
        (
            "hosts.csv",
            "ip_address,hostname\n10.9.0.1,new.lan\n".to_owned(),
        ),
    ] {
        fs::write(folder.join(name), text).unwrap();
    }
    for name in ["cert.pem", "key.pem"] {
        fs::copy(cluster.node_dir("n1").join(name), folder.join(name)).unwrap();
    }
    symlink(cluster.scratch("acked.txt"), folder.join("acked.txt")).unwrap();
}

/// A wrapper of the program. It replaces the example snapshot id and revision, opens an edit session where an example needs
/// one, heals the partition of the line before, shortens long runs, and answers confirmations with `--yes`.
fn program() -> String {
    let program = env!("CARGO_BIN_EXE_router-hosts");
    format!(
        "case \" $* \" in *\" {SNAPSHOT} \"*)\n\
         newest=$({program} snapshot list --limit 1 -f csv | sed -n '2s/,.*//p') ;;\n\
         esac\n\
         flag=\n\
         for word; do\n\
         shift\n\
         case \"$flag $word\" in\n\
         *' {SNAPSHOT}') word=$newest ;;\n\
         '--for '[0-9]*) word=300ms ;;\n\
         'undo 41') {program} host add undone.lan 10.9.0.2 >/dev/null 2>&1 || true\n\
         word=$({program} log --limit 1 -f csv | sed -n '2s/,.*//p') ;;\n\
         '--lines '*) word=1000 ;;\n\
         '--dir /var/'*) word=. ;;\n\
         esac\n\
         flag=$word\n\
         set -- \"$@\" \"$word\"\n\
         done\n\
         case \"$*:${{ROUTER_HOSTS_SESSION-}}\" in\n\
         'session start'*|'session list'*|'session break'*) ;;\n\
         'session '*:) own=$({program} session start -f csv | sed -n '2s/,.*//p')\n\
         export ROUTER_HOSTS_SESSION=$own ;;\n\
         watch*) timeout 1 {program} \"$@\" || [ $? = 124 ]; exit ;;\n\
         edit:*) set -- edit --yes ;;\n\
         'bench disk --dir .:'*) set -- \"$@\" --for 300ms ;;\n\
         esac\n\
         case ${{PWD##*/}}:$* in {REFERENCE}:'bench verify'*|{REFERENCE}:'assert no-lost-writes'*)\n\
         rm acked.txt\n\
         {program} bench --writers 1 --for 300ms --acked acked.txt >/dev/null ;;\n\
         {REFERENCE}:'chaos partition '*) {program} chaos heal >/dev/null ;;\n\
         esac\n\
         {program} \"$@\" || status=$?\n\
         [ -z \"${{own-}}\" ] || {program} session cancel >/dev/null 2>&1 || true\n\
         case ${{PWD##*/}}:${{status:=0}} in {REFERENCE}:[34]) exit 0; esac\n\
         exit $status"
    )
}

/// Creates a script. Another process writes it: a concurrent test could fork while this one has the file open, and then
/// executing it would fail with ETXTBSY.
fn script(path: &Path, lines: &str) {
    let write = r#"printf '#!/bin/sh\n%s\n' "$1" > "$0" && chmod 755 "$0""#;
    let mut shell = Command::new("sh");
    let written = shell.args(["-c", write]).arg(path).arg(lines).status();
    assert!(written.unwrap().success());
}

fn run(block: &str, folder: &Path, tools: &Path) -> CommandOutput {
    let path = std::env::var("PATH").unwrap_or_default();
    let dev = |name| tools.with_file_name("c").join(name);
    let cluster: serde_json::Value =
        serde_json::from_slice(&fs::read(dev("cluster.json")).unwrap()).unwrap();
    let token = fs::read_to_string(dev("web-token")).unwrap();
    let mut command = Command::new("sh");
    command
        .env(
            "ROUTER_HOSTS_WEB",
            format!("https://{}", cluster["nodes"][0]["web"].as_str().unwrap()),
        )
        .env(
            "ROUTER_HOSTS_WEB_TOKEN",
            token.split_whitespace().nth(1).unwrap(),
        )
        .env("ROUTER_HOSTS_WEB_CA", dev("ca/ca.pem"))
        .args(["-euc", block])
        .current_dir(folder)
        .env("HOME", folder)
        .env("EDITOR", "true")
        .env("PATH", format!("{}:{path}", tools.display()))
        .env("ROUTER_HOSTS_CONFIG", tools.with_file_name("c/client.toml"))
        .env("ROUTER_HOSTS_DEV", tools.with_file_name("c"));
    CommandOutput::of(output_within(&mut command, Duration::from_secs(60)))
}
