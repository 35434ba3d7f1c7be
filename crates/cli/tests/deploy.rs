//! Tests of the examples and service files in `deploy`, and of the packages that contain them.
#![cfg(feature = "node")]
#![expect(
    clippy::unwrap_used,
    reason = "the helpers of these tests stop them where they fail"
)]

use node_config::config::Config;
use node_config::limits;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

fn deploy() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy")
}

fn run(args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_router-hosts"))
        .args(args)
        .current_dir(deploy())
        .env("HOME", "/some-home")
        .env_remove("ROUTER_HOSTS_SERVER")
        .env_remove("ROUTER_HOSTS_NODE")
        .output()
        .unwrap()
}

fn succeeds(args: &[&str]) -> String {
    let output = run(args);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{args:?}: {errors}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn the_client_example_is_valid() {
    let shown = succeeds(&["config", "show", "-c", "client.toml", "-f", "json"]);
    for value in [
        "192.168.1.11:50051,192.168.1.12:50051,192.168.1.13:50051",
        "/some-home/cluster/alice/key.pem",
    ] {
        assert!(shown.contains(value), "{value} is not in {shown}");
    }
}

#[test]
fn the_openwrt_example_keeps_its_data_and_has_the_same_cluster() {
    let config = Config::load(&deploy().join("openwrt/node.toml")).unwrap();
    let other = Config::load(&deploy().join("node.toml")).unwrap();
    assert_eq!(config.cluster, other.cluster);
    assert_eq!(config.initial, other.initial);
    // `sysupgrade` keeps the data directory, and dnsmasq reads the directory of the hosts file.
    assert!(config.data_dir.starts_with("/etc/router-hosts"));
    assert_eq!(config.hosts_path, Path::new("/tmp/hosts/router-hosts"));
}

#[test]
fn the_examples_of_dnsmasq_and_its_node_agree() {
    let config = Config::load(&deploy().join("dnsmasq/node.toml")).unwrap();
    let resolver = fs::read_to_string(deploy().join("dnsmasq/dnsmasq.conf")).unwrap();
    let value = |key: &str| {
        let line = resolver.lines().find_map(|line| line.strip_prefix(key));
        line.unwrap().to_owned()
    };
    assert_eq!(Path::new(&value("addn-hosts=")), config.hosts_path);
    assert_eq!(value("pid-file="), publish::hooks::reload::DNSMASQ.pid_file);
    assert_eq!(config.hooks.len(), 1);
    let reload = publish::hooks::reload::DNSMASQ.command();
    for text in ["deploy/node.toml", "deploy/dnsmasq/node.toml"] {
        let text = fs::read_to_string(deploy().join("..").join(text)).unwrap();
        assert!(text.contains(&reload), "{text}");
    }
}

/// Regression: the program rejected an example, because no test loaded it.
#[test]
fn every_example_configuration_is_valid() {
    let mut taken = Vec::new();
    for entry in fs::read_dir(deploy()).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        if !name.ends_with(".toml") {
            continue;
        }
        if name.starts_with("client") {
            succeeds(&["config", "show", "-c", &name]);
        } else {
            // The whole configuration is read before the certificates, which do not exist here.
            let checked = run(&["config", "check", "--node", &name, "-f", "json"]);
            let errors = String::from_utf8_lossy(&checked.stderr);
            assert!(
                errors.contains("cannot read") && errors.contains(".pem"),
                "{name}: {errors}"
            );
        }
        taken.push(name);
    }
    taken.sort();
    assert_eq!(taken, ["client.toml", "node.toml"], "one more to look at");
}

#[test]
fn the_systemd_unit_uses_existing_commands_and_files() {
    const PROGRAM: &str = "/usr/bin/router-hosts ";
    let unit = fs::read_to_string(deploy().join("systemd/router-hosts.service")).unwrap();
    let command = |key: &str| -> Vec<String> {
        let line = unit
            .lines()
            .find_map(|line| line.strip_prefix(key))
            .unwrap();
        let words = line.strip_prefix(PROGRAM).unwrap().split(' ');
        words
            .map(|word| word.replace("/etc/router-hosts/", ""))
            .collect()
    };
    let serve = command("ExecStart=");
    assert_eq!(serve.first().unwrap(), "serve");
    // The example is valid except for its certificates, which do not exist here.
    let serve: Vec<&str> = serve.iter().map(String::as_str).collect();
    for (words, status) in [
        (&serve[..], 64),
        (&["config", "check", "--node", "node.toml"], 2),
    ] {
        let ended = run(words);
        let errors = String::from_utf8_lossy(&ended.stderr);
        assert_eq!(ended.status.code(), Some(status), "{errors}");
        assert!(errors.contains("key.pem"), "{errors}");
    }
    assert!(unit.contains("RestartPreventExitStatus=64"));
    assert_eq!(
        settings("StartLimitIntervalSec"),
        ["0"],
        "it never gives up"
    );
    // systemd would not apply `RestartPreventExitStatus` to the status of another command.
    assert!(!unit.lines().any(|line| line.starts_with("ExecStartPre=")));
}

/// tests/service/monitoring.rs checks that the metrics exist.
#[test]
fn the_dashboard_is_valid() {
    let dashboard = fs::read(deploy().join("grafana/router-hosts.json")).unwrap();
    let dashboard: serde_json::Value = serde_json::from_slice(&dashboard).unwrap();
    let panels = dashboard["panels"].as_array().unwrap();
    assert!(
        panels
            .iter()
            .all(|panel| panel["targets"][0]["expr"].is_string())
    );
}

/// With a shorter timeout, the service manager would kill a node that flushes its log.
#[test]
fn the_systemd_stop_timeout_exceeds_the_shutdown_time() {
    let bounds = [
        limits::STOP_TIME,
        limits::RAFT_STOP_TIME,
        limits::STORE_CLOSE_TIME,
        // Time for remaining threads and the exit of the process.
        Duration::from_secs(2),
    ];
    let waits = settings("TimeoutStopSec");
    let waits: Vec<u64> = waits.iter().map(|value| value.parse().unwrap()).collect();
    assert_eq!(waits.len(), 1, "{waits:?}");
    let needs: Duration = bounds.iter().sum();
    assert!(
        Duration::from_secs(waits[0]) >= needs,
        "{waits:?} s, and a stop takes up to {needs:?}"
    );
}

#[test]
fn the_openwrt_script_has_the_settings_of_the_systemd_unit() {
    // Not a shell: `logread -e router-hosts` finds log lines by the name of the program.
    assert_eq!(procd_parameter("command "), settings("ExecStart")[0]);
    assert_eq!(procd_parameter("user "), settings("User")[0]);
    assert!(
        procd_parameter("respawn ").ends_with(" 0"),
        "it never gives up"
    );
}

/// The packages install the service files before there is a node.
#[test]
fn a_machine_without_a_configuration_starts_no_node() {
    assert_eq!(
        settings("ConditionPathExists"),
        [settings("ExecStart")[0].split(' ').nth(3).unwrap()]
    );
    let machine = "test() { echo \"$@\"; false; }; procd_open_instance() { echo started; }";
    let printed = shell(&format!(
        "{machine}; . ./openwrt/router-hosts.init; start_service"
    ));
    assert_eq!(printed, "-e /etc/router-hosts/node.toml\n");
}

/// A node must never start on an older copy of its data, and a firmware upgrade must not lose them.
#[test]
fn a_backup_of_openwrt_omits_the_data_and_an_upgrade_keeps_them() {
    let dir = tempfile::tempdir().unwrap();
    let node = dir.path().join("node");
    fs::create_dir_all(node.join("data/pki")).unwrap();
    fs::create_dir_all(node.join("data/raft")).unwrap();
    fs::create_dir_all(node.join("names")).unwrap();
    for file in [
        "node.toml",
        "adguard-http-shed.login",
        "data/MEMBER",
        "data/pki/key.pem",
        "data/raft/log",
        "names/hosts",
    ] {
        fs::write(node.join(file), "").unwrap();
    }
    // Another program may renew the certificate.
    symlink("/etc/ssl/attic.pem", node.join("cert.pem")).unwrap();
    let (node, list) = (node.display(), dir.path().join("list"));
    let kept = |backup: &str| {
        // sysupgrade lists what an operator has added to its configuration.
        fs::write(&list, format!("/etc/passwd\n{node}/data/raft/log\n")).unwrap();
        let hook = fs::read_to_string(deploy().join("openwrt/sysupgrade.sh")).unwrap();
        let hook = hook
            .replace("/etc/router-hosts", &node.to_string())
            .replace("/etc/init.d/router-hosts", "/bin/echo")
            .replace("/lib/upgrade", &dir.path().to_string_lossy());
        let list = list.display();
        let printed = shell(&format!(
            "CONF_BACKUP={backup} CONF_BACKUP_LIST=0 sysupgrade_init_conffiles=other\n{hook}\n\
             for hook in $sysupgrade_init_conffiles; do [ $hook = other ] || $hook {list}; done"
        ));
        let text = fs::read_to_string(dir.path().join("list")).unwrap();
        let mut files: Vec<_> = text
            .lines()
            .map(|line| line.replace(&node.to_string(), ""))
            .collect();
        files.sort();
        (printed, files)
    };
    let (printed, files) = kept("backup.tar.gz");
    assert_eq!(printed, "", "a backup does not stop the node");
    assert_eq!(
        files,
        [
            "/cert.pem",
            "/data/MEMBER",
            "/etc/passwd",
            "/names/hosts",
            "/node.toml"
        ]
    );
    let (printed, files) = kept("");
    assert_eq!(printed, "stop\n");
    assert_eq!(
        files,
        [
            "/adguard-http-shed.login",
            "/cert.pem",
            "/data/MEMBER",
            "/data/pki/key.pem",
            "/data/raft/log",
            "/etc/passwd",
            "/names/hosts",
            "/node.toml"
        ]
    );
}

/// Each round of `follow` stands for 30 s.
#[test]
fn openwrt_limits_its_writes_of_hosts_to_flash() {
    let writes_in_two_hours = |rounds_per_change: u32| {
        let printed = shell(&format!(
            r#". ./openwrt/router-hosts-names.init
            round=0 in_flash=none
            sleep() {{ [ $((round += 1)) -le 240 ]; }}
            present_sum() {{ echo $((round / {rounds_per_change})); }}
            is_unsaved() {{ [ "$1" != $in_flash ]; }}
            save() {{ in_flash=$(present_sum); echo write; }}
            follow"#
        ));
        printed.lines().count()
    };
    assert_eq!([1000, 1, 6].map(writes_in_two_hours), [1, 2, 10]);
}

/// procd restarts a service whatever its exit status is.
#[test]
fn a_node_on_openwrt_only_waits_if_a_restart_does_not_help() {
    let parameter = procd_parameter("env ");
    let (variable, service) = parameter.split_once('=').unwrap();
    let dir = tempfile::tempdir().unwrap();
    // A shell writes the stub of `sleep`: no other test can start a process that still has the file open.
    let sleep = dir.path().join("sleep");
    let sleep = sleep.display();
    shell(&format!(
        "printf '#!/bin/sh\\necho \"$@\"\\n' >{sleep}; chmod +x {sleep}"
    ));
    let ended = Command::new(env!("CARGO_BIN_EXE_router-hosts"))
        // Its certificates do not exist.
        .args(["serve", "--config", "node.toml"])
        .current_dir(deploy())
        .env(variable, service)
        .env("PATH", dir.path())
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&ended.stderr);
    assert!(errors.contains("key.pem"), "{errors}");
    assert_eq!(
        String::from_utf8_lossy(&ended.stdout),
        "2147483647\n",
        "{errors}"
    );
}

/// A parameter that the OpenWrt script gives to procd.
fn procd_parameter(key: &str) -> String {
    // `test` stands for the machine, which has a configuration.
    let procd = "procd_open_instance() { :; }; procd_close_instance() { :; }; procd_set_param() { echo \"$@\"; }; test() { :; }";
    let machine = "root_service() { :; }; enabled() { :; }; grep() { :; }; pgrep() { :; }";
    let script = fs::read_to_string(deploy().join("openwrt/router-hosts.init")).unwrap();
    let script = script.replace("/etc/init.d/router-hosts-root", "root_service");
    let printed = shell(&format!("{procd}; {machine}\n{script}\nstart_service"));
    let value = printed.lines().find_map(|line| line.strip_prefix(key));
    value.unwrap().to_owned()
}

#[test]
fn a_reload_sends_the_signal_that_reads_certificates_again() {
    assert_eq!(
        settings("ExecReload"),
        ["/bin/sh -c 'kill -HUP ${MAINPID}'"]
    );
    let machine = "pgrep() { echo 4711; }; kill() { echo \"$@\"; }";
    let script = format!("{machine}; . ./openwrt/router-hosts.init; reload_service");
    assert_eq!(shell(&script), "-HUP 4711\n");
    let stopped = "pgrep() { false; }; kill() { echo \"$@\"; }";
    let script = format!("{stopped}; . ./openwrt/router-hosts.init; reload_service");
    assert_eq!(shell(&script), "");
}

/// procd would kill the node after 5 s. With a longer `term_timeout`, it would sleep before a firmware upgrade until
/// the watchdog resets the router.
#[test]
fn a_stop_on_openwrt_waits_for_the_end_of_the_node() {
    // The fake `pgrep` finds the process twice; the script sleeps 1 s each time.
    let machine = "asked=0; pgrep() { asked=$((asked + 1)); [ \"$asked\" -le 2 ]; }; sleep() { echo \"slept $1\"; }";
    let script = format!("{machine}; . ./openwrt/router-hosts.init; service_stopped");
    assert_eq!(shell(&script), "slept 1\nslept 1\n");
    let hangs = "pgrep() { :; }; sleep() { echo; }";
    let script = format!("{hangs}; . ./openwrt/router-hosts.init; service_stopped");
    assert_eq!(
        shell(&script).len().to_string(),
        settings("TimeoutStopSec")[0]
    );
    let runs =
        "runs=1; pgrep() { [ \"$runs\" = 1 ] && echo 4711; }; kill() { echo \"$@\"; runs=0; }";
    let script = format!("{runs}; . ./openwrt/router-hosts.init; stop_service");
    assert_eq!(shell(&script), "4711\n");
}

#[test]
fn the_scripts_for_alarms_pass_every_text_unchanged() {
    // `curl` would read a file for `@`, and a shell would run the rest.
    let text = "@/etc/passwd \"n2\" 'x' $(echo run) `echo run` \\n & %s";
    let values = format!(
        "export ROUTER_HOSTS_ALARM=NODE_SILENT ROUTER_HOSTS_ALARM_STATE=begins ROUTER_HOSTS_ALARM_NODE=n2 \
         ROUTER_HOSTS_ALARM_ID=c0ffee ROUTER_HOSTS_ALARM_TEXT='{}'",
        text.replace('\'', "'\\''")
    );
    let programs = "curl() { printf '%s\\n' \"$@\"; }; sendmail() { cat; }";
    for (script, line) in [
        ("ntfy.sh", format!("--data-raw\n{text}")),
        ("mail.sh", format!("\n\n{text}")),
        (
            "home-assistant.sh",
            format!("--data-urlencode\ntext={text}"),
        ),
    ] {
        let printed = shell(&format!("{values}; {programs}; . ./alarms/{script}"));
        assert!(printed.contains(&format!("{line}\n")), "{printed}");
        assert!(printed.contains("NODE_SILENT"), "{printed}");
    }
    let scripts = fs::read_dir(deploy().join("alarms")).unwrap();
    assert_eq!(scripts.count(), 3, "one more to look at");
}

/// The output of a shell script that runs in `deploy`.
fn shell(script: &str) -> String {
    let output = Command::new("sh")
        .args(["-eu", "-c", script])
        .current_dir(deploy())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Without an error number, a filtered system call kills the process. An alarm hook may make such a call.
#[test]
fn the_systemd_unit_denies_a_system_call_without_killing_the_process() {
    let filters = settings("SystemCallFilter");
    assert!(
        filters.iter().any(|value| value.contains("~@privileged")),
        "{filters:?}"
    );
    assert_eq!(settings("SystemCallErrorNumber"), ["EPERM"]);
}

#[test]
fn the_user_of_the_unit_is_created_and_does_not_own_the_hosts_file() {
    let fields = |name: &str| -> Vec<String> {
        let text = fs::read_to_string(deploy().join("systemd").join(name)).unwrap();
        let line = text.lines().find(|line| !line.starts_with('#')).unwrap();
        line.split_whitespace().map(str::to_owned).collect()
    };
    let user = settings("User").remove(0);
    assert_eq!(fields("router-hosts.sysusers.conf")[..2], ["u", &user]);
    let folder = fields("router-hosts.tmpfiles.conf");
    assert_eq!(folder[3..5], ["root", "root"]);
}

/// tests/packages installs them.
#[cfg(target_os = "linux")]
#[test]
fn the_packages_are_complete_and_the_same_input_gives_the_same_bytes() {
    let dir = tempfile::tempdir().unwrap();
    // A small file stands for the program: compression would take most of the time.
    let program = dir.path().join("program");
    fs::write(&program, "program").unwrap();
    let pack = |out: &str| {
        let out = dir.path().join(out);
        let packed = Command::new("sh")
            .arg(deploy().join("../dist/pack.sh"))
            .args([program.as_os_str(), "amd64".as_ref(), out.as_os_str()])
            .args(["tar.gz", "ipk", "oci"])
            .env("HOST_PROGRAM", env!("CARGO_BIN_EXE_router-hosts"))
            .env("VERSION", "1.2.3")
            .env("SOURCE_DATE_EPOCH", "1796083200")
            .status();
        assert!(packed.unwrap().success());
        let entries = fs::read_dir(out).unwrap();
        let mut paths: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
        paths.sort();
        paths
    };
    let (first, second) = (pack("first"), pack("second"));
    assert_eq!(first.len(), 3, "{first:?}");
    for (one, other) in first.iter().zip(&second) {
        assert_eq!(one.file_name(), other.file_name());
        assert!(
            fs::read(one).unwrap() == fs::read(other).unwrap(),
            "{one:?}"
        );
    }
    let archive = dir
        .path()
        .join("first/router-hosts-1.2.3-linux-amd64.tar.gz");
    let listed = Command::new("tar")
        .arg("-tzf")
        .arg(archive)
        .output()
        .unwrap();
    let listed = String::from_utf8(listed.stdout).unwrap();
    for path in [
        "install.sh",
        "own-unit.sh",
        "purge.sh",
        "withdraw.sh",
        "files/usr/bin/router-hosts",
        "files/usr/lib/systemd/system/router-hosts.service",
        "files/usr/share/bash-completion/completions/router-hosts",
        "files/usr/share/man/man1/router-hosts-host-add.1.gz",
        "files/usr/share/doc/router-hosts/LICENSE-MIT",
        "files/usr/share/doc/router-hosts/examples/node.toml",
        "files/etc/init.d/router-hosts",
        "files/lib/upgrade/router-hosts.sh",
    ] {
        let path = format!("router-hosts-1.2.3-linux-amd64/{path}");
        assert!(listed.lines().any(|line| line == path), "{path}: {listed}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn each_package_has_the_name_and_version_that_its_installer_expects() {
    let dir = tempfile::tempdir().unwrap();
    let (out, program) = (dir.path().display(), env!("CARGO_BIN_EXE_router-hosts"));
    let printed = shell(&format!(
        r#"echo program >{out}/program
        HOST_PROGRAM={program} VERSION=1.2.3-rc.1 SOURCE_DATE_EPOCH=0 ../dist/pack.sh {out}/program arm64 {out} ipk oci
        tar -xzOf {out}/*.ipk ./control.tar.gz | tar -xzO ./control | grep ^Version
        ../dist/apk.sh {out}/*.ipk {out}
        tar --warning=no-unknown-keyword -xzOf {out}/*.apk .PKGINFO | grep ^pkgver
        tar -xOf {out}/*.tar index.json"#
    ));
    let lines: Vec<_> = printed.lines().collect();
    assert_eq!(lines[..2], ["Version: 1.2.3~rc.1", "pkgver = 1.2.3_rc1-r1"]);
    let index: serde_json::Value = serde_json::from_str(lines[2]).unwrap();
    assert_eq!(
        index["manifests"][0]["annotations"]["io.containerd.image.name"],
        "docker.io/library/router-hosts:1.2.3-rc.1"
    );
}

/// The values of a key in the systemd unit, in order.
fn settings(key: &str) -> Vec<String> {
    let unit = fs::read_to_string(deploy().join("systemd/router-hosts.service")).unwrap();
    let values = unit.lines().filter_map(|line| line.split_once('='));
    values
        .filter(|(name, _)| *name == key)
        .map(|(_, value)| value.to_owned())
        .collect()
}
