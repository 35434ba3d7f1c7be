//! Two machines with cloud-init as the Raspberry Pi Imager sets it, and with ufw: from the install line to an upgrade.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use super::lan::Lan;
use super::two_machines::until_redundant;
use crate::support::{Debian, chosen_program};

/// With `ROUTER_HOSTS_RELEASE`, the first installation takes the signed files in that directory.
#[test]
fn one_line_installs_and_upgrades_and_the_names_outlast_each_boot() {
    let lan = Lan::boot();
    let _router = lan.add_upstream(1);
    let mut attic = flash(
        &lan,
        "attic",
        11,
        "192.168.1.8 nas.lan\n192.168.1.4 printer.lan",
    );
    let mut cellar = flash(&lan, "cellar", 12, "192.168.1.7 tv.lan");

    // The server of the release exists only in this LAN.
    attic.run("sudo mkdir /srv/release; sudo ufw allow 80/tcp");
    match env::var_os(RELEASE_VARIABLE) {
        Some(release) => upload(&attic, Path::new(&release)),
        None => publish(&attic, "100.0.0"),
    }
    for machine in [&attic, &cellar] {
        let printed = machine.run(&install_line());
        assert!(printed.contains("router-hosts init"), "{printed}");
    }

    set_up(&attic, &cellar);
    attic.run(
        "sudo router-hosts host update nas.lan --ip 192.168.1.18 --move
        sudo router-hosts host delete printer.lan --move",
    );
    until_names(&lan, &[ATTIC, CELLAR, VIP]);

    // Without a node, the resolver stays as it is early in a boot.
    for (machine, address) in [(&mut attic, ATTIC), (&mut cellar, CELLAR)] {
        machine.until("grep -F '/*.apps.lan/127.0.0.1#5300' /etc/dnsmasq.router-hosts");
        machine.run(
            "sudo systemctl disable router-hosts; echo '# until the boot' | sudo tee -a /etc/hosts",
        );
        machine.cut_power();
        machine.power_on();
        assert!(!machine.run("cat /etc/hosts").contains("until the boot"));
        for (name, expected) in NAMES {
            assert_eq!(lan.ask(address, name), expected, "{name} at {address}");
        }
        machine.run("sudo systemctl enable --now router-hosts");
    }

    // cloud-init can also run without a boot. The next start of the node repairs the file.
    attic.run("sudo systemctl stop router-hosts; sudo cloud-init single --name update_etc_hosts; sudo systemctl restart dnsmasq");
    lan.until_answer(&[ATTIC], "printer.lan", "192.168.1.4");
    attic.run("sudo systemctl start router-hosts");
    until_names(&lan, &[ATTIC]);

    // The template is still the home of a followed name.
    cellar.run(&format!(
        "echo 192.168.1.6 radio.lan | sudo tee -a {TEMPLATE}"
    ));
    attic.reboot();
    cellar.reboot();
    until_redundant(&attic);
    until_names(&lan, &[ATTIC, CELLAR, VIP]);
    lan.until_answer(&[ATTIC, CELLAR], "radio.lan", "192.168.1.6");

    upgrade(&attic, &cellar);
    until_names(&lan, &[ATTIC, CELLAR, VIP]);
}

/// Boots a machine whose template for /etc/hosts also has these `entries`.
fn flash<'a>(lan: &'a Lan, name: &str, number: u8, entries: &str) -> Debian<'a> {
    let mut machine = lan.add_debian(name, number);
    machine.write("/etc/cloud/cloud.cfg.d/99_raspberry-pi.cfg", CLOUD_SETTINGS);
    machine.write(
        "/boot/firmware/meta-data",
        "instance-id: rpios-image\ndsmode: local\n",
    );
    machine.write(
        "/boot/firmware/user-data",
        &format!("#cloud-config\nhostname: {name}\nmanage_etc_hosts: true\n"),
    );
    machine.install("--no-install-recommends cloud-init ufw curl openssh-client keepalived");
    machine.run(&format!(
        "echo '{entries}' | sudo tee -a {TEMPLATE}
        sudo ufw allow 53; sudo ufw allow 50051/tcp; sudo ufw logging off; sudo ufw --force enable"
    ));
    machine.reboot();
    machine.run("grep manage_etc_hosts /etc/hosts");
    machine
}

/// attic allows edits. cellar gets dnsmasq beside the file that comes with Ubuntu's docker.io, and is read-only.
fn set_up(attic: &Debian<'_>, cellar: &Debian<'_>) {
    // Both `interface` and `except-interface` end Debian's `local-service`, so the machines answer the same devices.
    attic.write(
        "/etc/dnsmasq.d/home.conf",
        "interface=eth0\naddress=/apps.lan/192.168.1.9\n",
    );
    attic.install("dnsmasq");
    cellar.write(
        "/etc/dnsmasq.d/ubuntu-fan",
        "bind-interfaces\nexcept-interface=fan-*\n",
    );

    let run_behind_firewall = |machine: &Debian<'_>, arguments: &str| {
        let command = format!("sudo router-hosts {arguments} --vip {VIP} -f table");
        machine.fails(&command, &["VRRP", PERMIT_VRRP]);
        assert!(!machine.run("ip address show").contains(VIP));
        machine.run(&format!("{PERMIT_VRRP}; {command} --if-not-exists"));
    };
    run_behind_firewall(attic, "init");
    let invitation = attic.json("sudo router-hosts invite -f json")["token"].take();
    run_behind_firewall(
        cellar,
        &format!("join {invitation} --install --entries read-only"),
    );
    until_redundant(attic);
}

/// A changed package leaves the node alone, and the right one restarts it.
fn upgrade(attic: &Debian<'_>, cellar: &Debian<'_>) {
    publish(attic, "100.0.1");
    let run_id = "systemctl show --value -p InvocationID router-hosts";
    let before = cellar.run(run_id);
    attic.run("sudo truncate --size +1 /srv/release/*.deb");
    cellar.fails(
        &install_line(),
        &["wrong checksum", "nothing was installed"],
    );
    assert_eq!(cellar.run(run_id), before);
    attic.run("sudo truncate --size -1 /srv/release/*.deb");

    for machine in [cellar, attic] {
        let before = machine.run(run_id);
        machine.run(&install_line());
        assert_eq!(
            machine.run("dpkg-query --show router-hosts | cut -f2"),
            "100.0.1\n"
        );
        assert_ne!(machine.run(run_id), before);
        machine.run("systemctl is-enabled router-hosts-root");
        until_redundant(machine);
    }
}

/// Signs a release of the binary under test, and uploads it.
fn publish(server: &Debian<'_>, version: &str) {
    let release = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut make = Command::new(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../tests/packages/signed-release.sh"
    ));
    make.env("VERSION", version)
        .arg(chosen_program())
        .arg(server.run("dpkg --print-architecture").trim())
        .arg(release.path())
        .args([URL, "deb"]);
    assert!(make.status().unwrap().success(), "{make:?}");
    upload(server, release.path());
}

/// Serves the files of `release` from /srv/release, until the next boot.
fn upload(server: &Debian<'_>, release: &Path) {
    for file in fs::read_dir(release).unwrap().map(Result::unwrap) {
        fs::copy(
            file.path(),
            server.path("/srv/release").join(file.file_name()),
        )
        .unwrap();
    }
    server.run(&format!(
        "sudo systemd-run python3 -m http.server --bind {ATTIC} --directory /srv/release 80"
    ));
    server.until(&format!("curl -fsS {URL}/VERSION"));
}

fn install_line() -> String {
    let line = format!("curl -fsSL {URL}/install.sh | sudo sh");
    if env::var_os(RELEASE_VARIABLE).is_none() {
        return line;
    }
    // That script has another address.
    format!("{line} -s -- --from {URL}")
}

#[track_caller]
fn until_names(lan: &Lan, servers: &[&str]) {
    for (name, expected) in NAMES {
        lan.until_answer(servers, name, expected);
    }
}

const ATTIC: &str = "192.168.1.11";
const CELLAR: &str = "192.168.1.12";
const VIP: &str = "192.168.1.53";

const NAMES: [(&str, &str); 6] = [
    ("attic", ATTIC),
    ("cellar", CELLAR),
    ("nas.lan", "192.168.1.18"),
    ("printer.lan", "NXDOMAIN"),
    ("tv.lan", "192.168.1.7"),
    ("wiki.apps.lan", "192.168.1.9"),
];

const RELEASE_VARIABLE: &str = "ROUTER_HOSTS_RELEASE";
const URL: &str = "http://192.168.1.11";
const TEMPLATE: &str = "/etc/cloud/templates/hosts.debian.tmpl";
const PERMIT_VRRP: &str = "sudo ufw allow to 224.0.0.18";

/// The only source is the boot partition, so cloud-init asks no metadata server. Network and disk belong to the test.
const CLOUD_SETTINGS: &str = "datasource_list: [ NoCloud, None ]
datasource: { NoCloud: { seedfrom: 'file:///boot/firmware/' } }
network: { config: disabled }
growpart: { mode: 'off' }
resize_rootfs: false
ssh_genkeytypes: [ ed25519 ]
locale: false
";
