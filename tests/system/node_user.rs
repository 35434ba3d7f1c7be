//! The node has its own user, and root's commands do not trust its directory.

use crate::support::namespaces::Machine;

const INIT: &str =
    "router-hosts init --name attic --address 127.0.0.1:50051 --connect --entries leave";
const DATA: &str = "/var/lib/router-hosts";

#[test]
fn a_link_in_the_directory_of_the_node_makes_no_command_change_a_file_of_root() {
    let machine = Machine::boot();
    machine.run(&format!(
        "echo no-resolv >/etc/dnsmasq.conf; systemctl restart dnsmasq; {INIT}; router-hosts host add nas.lan 10.0.0.7
        mkdir -p /etc/of-root/ssh; touch /etc/of-root/ssh/key"
    ));
    let files = "find /etc/of-root -printf '%p %u %s %T@\\n' | sort";
    let before = machine.run(files);

    for (link, target, command) in [
        ("FOLLOWING", "", "dns follow --entries read-only"),
        ("raft/LOCK", "/lock", "cluster recover --yes"),
        ("raft/snapshots", "", "cluster recover --yes"),
        ("raft/state", "", "dns withdraw"),
        ("pki", "", "cluster rejoin"),
        ("REPLACED", "", "cluster leave --yes"),
    ] {
        machine.run(&format!(
            "systemctl stop router-hosts; cd {DATA}; [ ! -e {link} ] || mv {link} /run/disk/kept
            ln -s /etc/of-root{target} {link}; chown -h router-hosts: {link}
            [ {link} != FOLLOWING ] || {{ systemctl restart router-hosts; until router-hosts host list; do sleep 0.1; done; }}
            router-hosts {command} || true
            systemctl stop router-hosts; rm -f {link}; [ ! -e /run/disk/kept ] || mv /run/disk/kept {link}"
        ));
        assert_eq!(machine.run(files), before, "{link} in `{command}`");
    }
}

#[test]
fn a_node_with_an_external_ca_gets_the_same_services_unless_it_could_not_read_its_key() {
    let machine = Machine::boot();
    machine.run(&format!(
        r#"router-hosts init --dir /run/disk/first --no-service --name attic --address 127.0.0.1:50051
        umask 077; mkdir /etc/router-hosts /etc/keys; cp /run/disk/first/data/pki/*.pem /etc/keys
        cat >/etc/router-hosts/node.toml <<END
[node]
name = "attic"
data_dir = "{DATA}"
[hosts]
path = "/etc/hosts"
mode = "block"
[cluster]
id = $(sed -n 's/^cluster = //p' /run/disk/first/data/MEMBER)
initial = [{{ id = 1, name = "attic", address = "127.0.0.1:50051" }}]
[tls]
cert = "/etc/keys/cert.pem"
key = "/etc/keys/key.pem"
ca = "/etc/keys/ca.pem"
[[hooks.on_alarm]]
name = "private"
command = "/etc/router-hosts/alarm.sh loud"
END
        echo true >/etc/router-hosts/alarm.sh; chmod 700 /etc/router-hosts/alarm.sh"#
    ));
    let install = "router-hosts config install-service";
    machine.fails(
        install,
        &["cannot read /etc/keys/cert.pem", "copy the file"],
    );

    machine.run(&format!(
        "mv /etc/keys/* /etc/router-hosts; sed -i s,/etc/keys/,, /etc/router-hosts/node.toml; {install}"
    ));
    machine.until("router-hosts -c /run/disk/first/client.toml host add nas.lan 10.0.0.7");
    machine.until("grep nas.lan /etc/hosts");
    machine.run("setpriv --reuid router-hosts --regid router-hosts --clear-groups sh /etc/router-hosts/alarm.sh");
    machine.denies_node_only("write:/etc/hosts write:/etc/router-hosts/alarm.sh write:/etc/router-hosts/ca.pem create:/etc/router-hosts");
}

#[test]
fn root_reaches_a_node_in_memory_that_has_joined_again_without_its_files() {
    let machine = Machine::boot();
    machine.run(
        "cd /run/disk; router-hosts init --dir first --no-service --name attic --address 127.0.0.1:30061
        setsid router-hosts serve --config first/node.toml >first.log 2>&1 </dev/null &",
    );
    let first = "router-hosts -c /run/disk/first/client.toml";
    machine.until(&format!("{first} host add nas.lan 10.0.0.7"));
    let token = machine.json(&format!("{first} invite"))["token"].take();
    machine.run(&format!(
        "router-hosts join {token} --name shed --address 127.0.0.1:50051 --in-memory --no-connect"
    ));
    machine.until("grep nas.lan /etc/hosts");
    let identity = "router-hosts cert show -f json | grep identity";
    let before = machine.run(identity);

    machine.run(&format!(
        "systemctl stop router-hosts; rm -r /run/router-hosts/*; {first} host add tv.lan 10.0.0.8; systemctl restart router-hosts"
    ));
    machine.until("grep tv.lan /etc/hosts");
    machine.run("echo | router-hosts host add pc.lan 10.0.0.9");
    assert_ne!(machine.run(identity), before);
    machine.denies_node("");
}
