use super::*;
use std::fs::File;
use std::time::Duration;
use tempfile::TempDir;

/// A root directory, and the search in it.
struct Machine {
    root: TempDir,
    marks: Marks,
    found: watch::Sender<Option<Arc<ResolverSettings>>>,
}

impl Machine {
    fn with(files: &[(&str, &str)]) -> Self {
        let machine = Self {
            root: tempfile::tempdir().unwrap(),
            marks: Marks::new(),
            found: watch::Sender::default(),
        };
        for (path, text) in files {
            machine.put(path, text);
        }
        machine
    }

    fn put(&self, path: &str, text: &str) {
        let path = self.root.path().join(&path[1..]);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn look(&mut self) -> Option<Arc<ResolverSettings>> {
        let search = Search {
            container: None,
            root: self.root.path().to_owned(),
            hosts_file: "/tmp/hosts/own".into(),
            servers_file: Some("/own".into()),
        };
        self.marks = search.update(mem::take(&mut self.marks), &self.found);
        self.found.borrow().clone()
    }

    fn domains(&mut self) -> Vec<String> {
        let found = self.look().unwrap();
        found.settings.domains().map(str::to_owned).collect()
    }
}

#[test]
fn the_upstream_servers_follow_the_file_that_dnsmasq_reads() {
    let mut machine = Machine::with(&[
        ("/etc/dnsmasq.conf", "servers-file=/own"),
        (
            "/etc/resolv.conf",
            "nameserver 127.0.0.1\nnameserver 10.0.0.1",
        ),
        ("/run/dnsmasq/resolv.conf", "nameserver 10.0.0.3"),
    ]);
    let mut servers_after = |path, text| {
        machine.put(path, text);
        let port = "127.0.0.1:5300".parse().unwrap();
        let servers = machine.look().unwrap().upstreams.servers("a.net", port);
        Vec::from_iter(servers.iter().map(|server| server.ip().to_string())).join(" ")
    };
    assert_eq!(servers_after("/etc/hosts", ""), "10.0.0.1");
    assert_eq!(
        servers_after("/etc/resolv.conf", "nameserver 10.0.0.2"),
        "10.0.0.2"
    );
    let arguments = "DNSMASQ_OPTS=\"-r /run/dnsmasq/resolv.conf\"";
    assert_eq!(servers_after(DEBIAN_DEFAULTS, arguments), "10.0.0.3");
    assert_eq!(
        servers_after("/etc/dnsmasq.conf", "servers-file=/own\nno-resolv"),
        ""
    );
}

#[test]
fn a_deleted_file_needs_a_restart_and_the_swap_file_of_an_editor_does_not() {
    let machine = Machine::with(&[("/d/a", ""), ("/pid", "")]);
    let [directory, file, pid] = ["d", "d/a", "pid"].map(|it| machine.root.path().join(it));
    let options = format!(
        "conf-dir={}\npid-file={}",
        directory.display(),
        pid.display()
    );
    let found = || Reader::below(Path::new("/")).set(&options);
    fs::write(&file, "dhcp-host=tv,10.0.0.2").unwrap();
    // Later than the start of any dnsmasq on this machine.
    let touch = |path: &Path, hours| {
        let time = SystemTime::now() + Duration::from_hours(hours);
        File::open(path).unwrap().set_modified(time).unwrap();
    };
    let mut running = None;
    touch(&pid, 1);
    touch(&file, 9);
    machine.put("/d/.a.swp", "");
    touch(&directory, 2);
    assert!(!needs_restart(&found(), &mut running));
    fs::remove_file(file).unwrap();
    touch(&directory, 2);
    assert!(needs_restart(&found(), &mut running));
    touch(&pid, 3);
    assert!(!needs_restart(&found(), &mut running));
}

#[test]
fn a_file_that_is_written_again_needs_a_restart_only_with_other_options() {
    let machine = tempfile::tempdir().unwrap();
    let [file, pid] = ["extra.conf", "pid"].map(|it| machine.path().join(it));
    let options = format!("conf-file={}\npid-file={}", file.display(), pid.display());
    let mut running = None;
    let mut needs_it = || needs_restart(&Reader::below(Path::new("/")).set(&options), &mut running);
    fs::write(&file, "dhcp-host=tv,10.0.0.2").unwrap();
    fs::write(&pid, "1").unwrap();
    assert!(!needs_it());
    for (text, expected) in [
        ("dhcp-host=tv,10.0.0.2", false),
        ("dhcp-host=tv,10.0.0.3", true),
    ] {
        // Until the file is later than the start, by the clock of the kernel.
        while modified(&file) <= modified(&pid) || fs::read_to_string(&file).unwrap() != text {
            fs::write(&file, text).unwrap();
        }
        assert_eq!(needs_it(), expected, "{text}");
    }
}

#[test]
fn the_set_that_names_the_servers_file_wins_over_one_that_reads_the_hosts_file() {
    let mut machine = Machine::with(&[(USUAL, "domain=usual\n")]);
    assert_eq!(machine.look(), None);
    machine.put(PIHOLE, "domain=pihole\naddn-hosts=/tmp/hosts\n");
    assert_eq!(machine.domains(), ["pihole"]);
    assert!(machine.look().unwrap().is_pihole);
    machine.put("/etc/dnsmasq.d/a.dpkg-old", "domain=old\n");
    machine.put("/etc/dnsmasq.d/b", "servers-file=/own\n");
    assert_eq!(machine.domains(), ["usual"]);
    machine.put("/var/etc/dnsmasq.conf.cfg0", "domain=guests\n");
    let generated = "conf-file=/etc/dnsmasq.conf\ndomain=openwrt\nservers-file=/own\n";
    machine.put("/var/etc/dnsmasq.conf.cfg1", generated);
    assert_eq!(machine.domains(), ["openwrt", "usual"]);
    assert!(!machine.look().unwrap().is_pihole);
}

#[test]
fn reservations_in_the_arguments_count_also_while_dnsmasq_is_stopped() {
    let defaults = ("/etc/default/dnsmasq", "DNSMASQ_OPTS=\"-q --dhcp-host=a\"");
    let mut machine = Machine::with(&[(USUAL, "servers-file=/own"), defaults]);
    assert_eq!(
        machine.look().unwrap().settings.dhcp_lines(),
        "dhcp-host=a\n"
    );
    machine.put("/proc/7/cmdline", "/usr/sbin/dnsmasq\0-G\0b\0");
    machine.put(DNSMASQ.pid_file, "7\n");
    assert_eq!(
        machine.look().unwrap().settings.dhcp_lines(),
        "dhcp-host=b\n"
    );
}

#[test]
fn only_other_options_are_sent_and_the_lines_of_the_node_are_none() {
    let mut machine = Machine::with(&[(USUAL, "servers-file=/own\nlocal=/lan/\n")]);
    machine.look();
    let found = machine.found.subscribe();
    machine.put("/own", &format!("{HEADER}server=/a.lan/127.0.0.1#5300\n"));
    machine.put(USUAL, "servers-file=/own\nlocal=/lan/\n# A comment.\n");
    assert_eq!(machine.look().unwrap().settings.rules().len(), 1);
    assert!(!found.has_changed().unwrap());
    machine.put(USUAL, "servers-file=/own\n");
    assert_eq!(machine.look().unwrap().settings.rules(), []);
    assert!(found.has_changed().unwrap());
}

#[test]
fn unreadable_huge_and_circular_settings_are_named_and_a_block_list_is_not() {
    let main =
        "servers-file=/own\nconf-file=/dev/null\nconf-dir=/more\nconf-file=/more/a\ndomain=lan\n";
    let mut machine = Machine::with(&[(USUAL, main)]);
    let blocked = "local=/ads.example/\naddress=/ads.example/0.0.0.0\n".repeat(10_000);
    for (text, problem) in [
        ("", None),
        (&blocked, None),
        (&"x".repeat(300_000), Some("/more/a is not read")),
        ("conf-dir=/more\n", Some("/more/a includes itself")),
        ("conf-file=/more/a/b\n", Some("/more/a/b cannot be read")),
    ] {
        machine.put("/more/a", text);
        match (&machine.look().unwrap().problem, problem) {
            (Some(found), Some(words)) => assert!(found.contains(words), "{found}"),
            (found, problem) => assert_eq!(found.as_deref(), problem),
        }
        assert_eq!(machine.domains(), ["lan"]);
    }
    machine.put("/more/a", "");
    (0..300).for_each(|number| machine.put(&format!("/more/{number}"), ""));
    let found = machine.look().unwrap();
    assert!(found.problem.as_ref().unwrap().contains("256 files"));
}

#[test]
fn the_files_of_a_process_are_read_once() {
    let dir = tempfile::tempdir().unwrap();
    let top = dir.path().display();
    for (name, text) in [
        ("cmdline", format!("dnsmasq\0-C\0{top}/main\0")),
        (
            "main",
            format!("conf-dir={top}/,*.conf\nconf-file=/dev/zero\n"),
        ),
        ("a.conf", format!("domain=a\nconf-file={top}/main\n")),
        ("b.old", "domain=b\n".to_owned()),
    ] {
        fs::write(dir.path().join(name), text).unwrap();
    }
    let settings = of_process(dir.path());
    assert!(settings.domains().eq(["a"]));
    assert!(would_read(&settings, &dir.path().join("new.conf")));
    assert!(!would_read(&settings, Path::new("/etc/dnsmasq.d/new.conf")));
}
