//! Ansible sets up two machines with systemd-resolved over SSH, with the playbook, the inventory and the role in deploy/ansible.

use std::fs;
use std::path::{Path, absolute};
use std::process::Command;

use serde_json::json;
use test_support::needs;
use test_support::process::run;

use super::lan::{Lan, PUBLIC_ADDRESS};
use super::two_machines::UNBOUND_UPSTREAM;
use crate::support::Debian;

#[test]
fn the_second_run_of_the_role_changes_nothing() {
    needs::programs(&["ansible-playbook", "ssh"]);
    let lan = Lan::boot();
    let _router = lan.add_upstream(1);
    let machines = [lan.add_debian("attic", 11), lan.add_debian("cellar", 12)];

    let home = tempfile::tempdir().unwrap();
    let package = absolute(machines[0].package(home.path())).unwrap();
    let key = home.path().join("key");
    run(&[
        "ssh-keygen",
        "-qt",
        "ed25519",
        "-N",
        "",
        "-f",
        key.to_str().unwrap(),
    ]);
    let public_key = fs::read_to_string(key.with_extension("pub")).unwrap();
    for machine in &machines {
        machine.install("openssh-server python3 python3-apt");
        machine.install_resolved();
        machine.run(&format!(
            "umask 077; mkdir -p ~/.ssh; echo '{public_key}' >~/.ssh/authorized_keys"
        ));
    }
    let [attic, cellar] = &machines;
    // A debug build is large, and one transfer over SSH tests that task.
    fs::copy(&package, cellar.path("/var/cache/router-hosts.deb")).unwrap();
    attic.run("echo '192.168.1.30 tv.lan' | sudo tee -a /etc/hosts");
    cellar.write(
        "/etc/unbound/unbound.conf.d/upstream.conf",
        UNBOUND_UPSTREAM,
    );
    let variables = json!({
        "ansible_user": "owner",
        "ansible_ssh_private_key_file": key,
        "ansible_ssh_common_args": "-F /dev/null -o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no",
        "ansible_python_interpreter": "/usr/bin/python3",
        "router_hosts_package": package,
        "router_hosts_site": "home",
        "router_hosts_resolver": "{{ 'unbound' if inventory_hostname == 'cellar' else 'dnsmasq' }}",
        "router_hosts_connect_options": "{{ ['--local', 'home.test'] if inventory_hostname == 'attic' else [] }}",
    })
    .to_string();

    let play = |options: &[&str]| playbook(&lan, home.path(), &variables, options);

    // Without packages to look up, this takes a second.
    let no_packages =
        r#"{"router_hosts_package": "", "router_hosts_resolver": "", "router_hosts_vip": ""}"#;
    play(&["--check", "-e", no_packages]).unwrap();

    let first = play(&[]).unwrap();
    assert!(!first.contains("is not served"), "{first}");
    assert!(first.contains("dnsmasq has 1 host"), "{first}");
    assert!(!first.contains("that the cluster lacks"), "{first}");
    assert!(first.contains("Added the host attic"), "{first}");
    attic.run("grep -rx no-resolv /etc/dnsmasq.d && grep -r local=/home.test/ /etc/dnsmasq.d");
    assert_eq!(first.matches(" changed=0 ").count(), 0, "{first}");
    let servers = ["192.168.1.11", "192.168.1.12", "192.168.1.53"];
    lan.until_answer(&servers, "nas.lan", "192.168.1.8");
    lan.until_answer(&servers, "attic", "192.168.1.11");
    lan.until_answer(&servers, "cellar", "192.168.1.12");
    lan.until_answer(&servers, "tv.lan", "192.168.1.30");
    lan.until_answer(&servers, "wiki.apps.lan", "192.168.1.9");
    lan.until_answer(&servers, "example.com", PUBLIC_ADDRESS);

    let before = machines.each_ref().map(state);
    let second = play(&[]).unwrap();
    assert_eq!(second.matches(" changed=0 ").count(), 2, "{second}");
    assert_eq!(machines.each_ref().map(state), before);

    add_entries_beside_the_cluster(attic, cellar);
    let degraded = play(&[
        "--tags=router_hosts_verify",
        "-e",
        "router_hosts_health_retries=1",
    ])
    .unwrap_err();
    for words in [
        "The cluster is not healthy",
        "lacks: *.lab.lan and radio.lan.",
    ] {
        assert!(degraded.contains(words), "{degraded}");
    }
}

/// Gives each resolver names that the other lacks, and attic a wrong answer. `doctor` and `vip add` must notice.
fn add_entries_beside_the_cluster(attic: &Debian<'_>, cellar: &Debian<'_>) {
    attic.run(
        "echo '192.168.1.31 radio.lan nas.lan' | sudo tee -a /etc/hosts
        echo address=/lab.lan/192.168.1.33 | sudo tee /etc/dnsmasq.d/lab.conf
        sudo systemctl restart dnsmasq",
    );
    cellar.write(
        "/etc/unbound/unbound.conf.d/names.conf",
        "server:\nlocal-data: \"scanner.lan. A 192.168.1.32\"\n",
    );
    attic.until("{ sudo router-hosts doctor || true; } | grep -F 'lacks: scanner.lan.'");
    let added = cellar.run("sudo router-hosts vip add 192.168.1.53 2>&1");
    for words in ["lacks: scanner.lan.", "sudo router-hosts migrate"] {
        assert!(added.contains(words), "{added}");
    }
    attic.until("{ sudo router-hosts doctor || true; } | grep -F '*.lab.lan and radio.lan'");
    attic.until("sudo router-hosts status -f json | grep NAMES_DIFFER");
}

/// Runs the playbook in the network of the device, and returns its output. Its SSH connections end with its PID namespace.
fn playbook(lan: &Lan, home: &Path, variables: &str, options: &[&str]) -> Result<String, String> {
    let ended = Command::new("nsenter")
        .args(["--net", "--target", lan.device().process()])
        .args(["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"])
        .args([
            "ansible-playbook",
            "-i",
            "inventory.yml",
            "site.yml",
            "-e",
            variables,
        ])
        .args(options)
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/ansible"))
        .env("HOME", home)
        .env("LC_ALL", "C.UTF-8")
        .env("ANSIBLE_PIPELINING", "true")
        .env("ANSIBLE_TIMEOUT", "60")
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned();
    if ended.status.success() {
        Ok(printed)
    } else {
        Err(printed)
    }
}

/// The runs of the services, the files with their settings, and the versions of the hosts.
fn state(machine: &Debian<'_>) -> String {
    machine.run(
        "systemctl show -p InvocationID router-hosts router-hosts-vip dnsmasq unbound
        sudo stat -c '%n %y' /etc/router-hosts/node.toml /etc/router-hosts/vip.toml
        sudo find /etc -type f '(' -path '*/dnsmasq.d/*' -o -path '*/unbound.conf.d/*' ')' -printf '%p %t\\n'
        sudo router-hosts host list -qf csv",
    )
}
