//! The service and its client in one process, with files in a temporary directory.

use super::handlers::Server;
use super::reach;
use hosts::{Projection, RenderOptions};
use hosts_formats::{block, render};
use publish::hooks::{Event, Hook, by_hand, checked_facts};
use publish::outputs::FileKind;
use publish::readable::Status;
use publish::root::{Client, HookCall, Request, RootFiles, RootShell, message};
use publish::{Files as _, Overwrite, ReplaceError};
use std::fs;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Duration;
use tempfile::TempDir;
use test_support::wait_for;

const CONFIG: &str = r#"
[node]
data_dir = "data"
[hosts]
path = "hosts"
[resolver]
address = "127.0.0.1:5353"
[dns]
listen = ["127.0.0.1:5300"]
servers_file = "servers"
[unbound]
file = "local-data.conf"
control = "unbound.ctl"
settings = "unbound.conf"
[[hooks.on_success]]
name = "reload"
command = 'echo "$ROUTER_HOSTS_NODE $ROUTER_HOSTS_REVISION" >>"$ROUTER_HOSTS_FILE.reloads"'
[[hooks.on_failure]]
name = "tell"
command = 'echo "$ROUTER_HOSTS_ERROR" >"$ROUTER_HOSTS_FILE.error"'
"#;

const OWN_LINES: &str = "127.0.0.1 localhost\n";

struct Lab(TempDir);

impl Lab {
    fn new() -> Self {
        let lab = Self(tempfile::tempdir().unwrap());
        fs::write(lab.path("node.toml"), CONFIG).unwrap();
        fs::write(lab.path("hosts"), OWN_LINES).unwrap();
        lab
    }

    fn serving() -> Self {
        let lab = Self::new();
        lab.serve();
        lab
    }

    fn serve(&self) {
        let listener = UnixListener::bind(self.path("socket")).unwrap();
        let server = Arc::new(Server::new(self.path("node.toml")));
        thread::spawn(move || server.accept(&listener));
    }

    fn connect(&self, name: &str) -> Client {
        let client = Client::start(self.path("socket"), name).unwrap();
        until_connected(&client);
        client
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }
}

fn until_connected(client: &Client) {
    wait_for("the connection", || {
        client
            .absent_for()
            .map_or(Ok(()), |_| Err("absent".to_owned()))
    });
}

fn rendering(lines: &str) -> String {
    let empty = render::render(&Projection::default(), &RenderOptions::default());
    String::from_utf8(empty).unwrap() + lines
}

fn hook(name: &str, event: Event) -> Hook {
    Hook {
        name: name.into(),
        event,
        command: "the node's own text".into(),
        timeout: Duration::from_secs(30),
    }
}

#[test]
fn a_node_changes_only_its_block_and_only_to_lines_of_hosts() {
    let lab = Lab::serving();
    let files = RootFiles(lab.connect("attic"));
    let path = lab.path("hosts");
    let put = |text: &str| files.replace(&path, &[text.as_bytes()], Overwrite::Anything);
    let inside = rendering("10.0.0.7 nas.lan\n");
    let replaced = put(&inside).unwrap();
    let expected = block::append(OWN_LINES.as_bytes(), inside.as_bytes());
    assert_eq!(lab.text("hosts").as_bytes(), expected);
    assert_eq!(files.mark(&path).unwrap(), Some(replaced.mark));

    for lines in [
        "10.0.0.7 localhost\n",
        "# END router-hosts\n",
        "root::0:0::/:/bin/sh\n",
    ] {
        let refused = put(&rendering(lines));
        assert!(
            matches!(refused, Err(ReplaceError::Refused { .. })),
            "{refused:?}"
        );
    }
    let stale = files.replace(&path, &[inside.as_bytes()], Overwrite::Only(None));
    assert!(
        matches!(stale, Err(ReplaceError::Changed { .. })),
        "{stale:?}"
    );
    assert!(files.rewrite(&lab.path("node.toml"), b"").is_err());
    assert_eq!(lab.text("hosts").as_bytes(), expected);
    assert_eq!(lab.text("node.toml"), CONFIG);
}

#[test]
fn a_request_that_is_cut_off_changes_no_file() {
    let lab = Lab::serving();
    let _node = lab.connect("attic");
    let mut bytes = Vec::new();
    let request = Request::Put(FileKind::Hosts, Overwrite::Anything);
    let text = rendering("");
    message::write_request(&mut bytes, &request, &|out| out.write_all(text.as_bytes())).unwrap();
    let mut stream = UnixStream::connect(lab.path("socket")).unwrap();
    stream.write_all(&bytes[..bytes.len() - 4]).unwrap();
    stream.shutdown(std::net::Shutdown::Write).unwrap();
    assert_eq!(stream.read(&mut [0]).unwrap(), 0);
    assert_eq!(lab.text("hosts"), OWN_LINES);
}

#[test]
fn the_servers_file_is_parked_and_the_hooks_run_when_the_node_has_gone() {
    let lab = Lab::serving();
    let files = RootFiles(lab.connect("attic"));
    let route = b"server=/*.ci.lan/127.0.0.1#5300\n";
    files.rewrite(&lab.path("servers"), route).unwrap();
    assert_eq!(lab.text("servers").as_bytes(), route);
    drop(files);
    wait_for("the hook", || match lab.text("hosts.reloads") {
        text if text == "attic 0\n" => Ok(()),
        text => Err(text),
    });
    assert_eq!(lab.text("servers"), "server=/*.ci.lan/127.0.0.1#0\n");
}

#[test]
fn a_node_connects_by_itself_to_a_service_that_starts_later() {
    let lab = Lab::new();
    let client = Client::start(lab.path("socket"), "attic").unwrap();
    let absent = client.ask::<()>(&Request::Review).unwrap_err();
    assert_eq!(absent.kind(), ErrorKind::NotConnected);
    lab.serve();
    until_connected(&client);
    client.ask::<()>(&Request::Review).unwrap();
}

#[tokio::test]
async fn a_hook_is_the_text_of_root_and_gets_no_text_of_the_node() {
    let lab = Lab::serving();
    let shell = RootShell(lab.connect("$(reboot)"));
    let run = async |hook: Hook| {
        let call = HookCall {
            name: String::new(),
            revision: 7,
            entries: None,
        };
        let facts = checked_facts(&hook, &call, "node", Path::new("/other"), "text".into());
        by_hand::run(&shell, &hook, &facts).await
    };
    run(hook("reload", Event::Success)).await.unwrap();
    assert_eq!(lab.text("hosts.reloads"), " 7\n");
    assert!(run(hook("other", Event::Success)).await.is_err());

    fs::write(lab.path("hosts"), "# BEGIN router-hosts\n").unwrap();
    run(hook("tell", Event::Failure)).await.unwrap();
    assert!(
        lab.text("hosts.error")
            .contains("no `# END router-hosts` follows")
    );
}

#[test]
fn a_node_reads_only_what_the_settings_name_with_its_times_and_without_secrets() {
    let lab = Lab::serving();
    let client = lab.connect("attic");
    let read = |name: &str| io::read_to_string(client.read(&lab.path(name))?);
    fs::create_dir(lab.path("more")).unwrap();
    fs::write(lab.path("more/key"), "secret").unwrap();
    fs::write(
        lab.path("more/a.conf"),
        "server:\ncookie-secret: 00ff\nlocal-zone: lan static\n",
    )
    .unwrap();
    fs::write(lab.path("unbound.conf"), "").unwrap();
    assert_eq!(
        read("more/a.conf").unwrap_err().kind(),
        ErrorKind::PermissionDenied
    );

    fs::write(lab.path("unbound.conf"), "include: more/*.conf\n").unwrap();
    assert_eq!(
        read("more/a.conf").unwrap(),
        "server:\n\nlocal-zone: lan static\n"
    );
    let status: Status = client
        .ask(&Request::Status(lab.path("more/a.conf")))
        .unwrap();
    assert_eq!(
        status,
        publish::readable::status(&lab.path("more/a.conf")).unwrap()
    );
    let listed: Vec<PathBuf> = client.ask(&Request::List(lab.path("more"))).unwrap();
    assert_eq!(listed, [lab.path("more/a.conf")]);
    for name in ["more/key", "more/../node.toml", "/etc/shadow"] {
        assert_eq!(
            read(name).unwrap_err().kind(),
            ErrorKind::PermissionDenied,
            "{name}"
        );
    }
}

#[test]
fn a_path_through_anything_of_the_node_is_refused() {
    let lab = Lab::new();
    symlink("hosts", lab.path("link")).unwrap();
    symlink("loop", lab.path("loop")).unwrap();
    let owner = fs::metadata(lab.path("hosts")).unwrap().uid();
    assert!(reach::check(&lab.path("link"), Some(owner)).is_err());

    let stranger = Some(owner + 1);
    assert!(reach::check(&lab.path("link"), stranger).unwrap());
    assert!(!reach::check(&lab.path("missing"), stranger).unwrap());
    assert!(reach::check(&lab.path("missing/file"), stranger).is_err());
    assert!(reach::check(&lab.path("loop"), stranger).is_err());
}
