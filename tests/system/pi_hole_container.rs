//! The compose file of version 0.5.0 for Pi-hole, with dnsmasq in its place, and namespaces for the containers.

use crate::support::namespaces::Machine;

const COMPOSE: &str = include_str!("../released/pi-hole-0.5.0.yaml");

/// As in Pi-hole's image, process 1 is root, and the resolver has another user.
const START: &str = r#"#!/bin/bash
setpriv --reuid 1000 --regid 1000 --clear-groups --inh-caps +net_bind_service --ambient-caps +net_bind_service \
    pihole-FTL --keep-in-foreground --log-facility=- --pid-file=/run/pihole-FTL.pid --conf-file=/opt/lines \
    --no-hosts --no-resolv --server=127.0.0.2 --bind-interfaces --listen-address=127.0.0.1,192.168.1.11 &
wait $!"#;

/// The upstream server, and the steps of the guide for the node.
const SET_UP: &str = r#"
ip address add 192.168.1.11/32 dev lo
dnsmasq --conf-file=/dev/null --no-hosts --no-resolv --bind-interfaces --listen-address=127.0.0.2 --pid-file= \
    --local=/example.com/ --local-ttl=3600 --host-record=music.example.com,cdn.example.com,198.18.0.1 \
    --host-record=mail.example.com,2001:2::1 --cname=photos.example.com,cdn.example.com
cd /run/disk
cp "$(command -v dnsmasq)" image/pihole-FTL
install -d -o 65532 -g 65532 data hosts
container node router-hosts cluster init --dir /data --hosts /hosts/hosts --no-service --address 192.168.1.11
printf '[resolver]\naddress = "127.0.0.1:53"\n' >>data/node.toml
container node router-hosts serve --config /data/node.toml >>/var/lib/log 2>&1 &"#;

const NODE: &str = "container node router-hosts";

const PUBLIC_NAMES: [&str; 2] = ["music.example.com", "photos.example.com"];

/// The script of `entrypoint`, as Compose passes it to bash.
fn entry_point() -> String {
    let (_, rest) = COMPOSE
        .split_once("- bash\n      - -c\n      - |\n")
        .unwrap();
    let lines = rest.lines().map_while(|line| line.strip_prefix("        "));
    let script = Vec::from_iter(lines).join("\n");
    assert!(!script.replace("$$", "").contains('$'), "{script}");
    script.replace("$$", "$")
}

fn dnsmasq_lines() -> &'static str {
    let (_, rest) = COMPOSE.split_once("FTLCONF_misc_dnsmasq_lines: ").unwrap();
    rest.lines().next().unwrap()
}

fn install(machine: &Machine, path: &str, text: &str) {
    machine.run(&format!(
        "install -D /dev/null {path}; cat >{path} <<'END'\n{text}\nEND"
    ));
}

/// A machine on which the container of the node runs.
fn with_node() -> Machine {
    let machine = Machine::boot();
    machine.needs(&["bash", "setpriv"]);
    let container = include_str!("support/container");
    install(&machine, "/run/tools/container", container);
    install(&machine, "/run/disk/image/start.sh", START);
    machine.run(SET_UP);
    machine.until(&format!("{NODE} host list"));
    machine
}

fn start_pi_hole(machine: &Machine, entry_point: &str, lines: &str) {
    install(machine, "/run/disk/image/entry", entry_point);
    install(machine, "/run/disk/image/lines", &lines.replace(';', "\n"));
    machine.run(
        r#"container pihole bash -c "$(cat /run/disk/image/entry)" >>/var/lib/log 2>&1 &
           echo $! >/run/pihole-container"#,
    );
}

fn addresses(machine: &Machine, name: &str) -> String {
    machine.run(&format!("dig +short @127.0.0.1 {name}"))
}

fn cache_public_answer(machine: &Machine, name: &str) {
    machine.until(&format!("dig +short @127.0.0.1 {name} | grep 198.18.0.1"));
}

#[test]
fn a_new_host_replaces_a_cached_public_answer_also_after_a_restart_of_pi_hole() {
    let machine = with_node();
    for name in PUBLIC_NAMES {
        start_pi_hole(&machine, &entry_point(), dnsmasq_lines());
        // A new loop reloads once, which must not be what empties the cache.
        machine.until(&format!("dig @127.0.0.1 {name}"));
        machine.run(&format!(
            "{NODE} host add {name}.lan 192.168.1.6 --wait=answering"
        ));
        cache_public_answer(&machine, name);
        machine.run(&format!(
            "{NODE} host add {name} 192.168.1.7 --wait=answering"
        ));
        assert_eq!(addresses(&machine, name), "192.168.1.7\n");
        machine.run("kill -KILL $(cat /run/pihole-container)");
        machine.until("! dig +tcp +tries=1 @127.0.0.1 tv.lan");
    }
}

#[test]
fn the_remedy_for_a_public_answer_works_in_a_container() {
    let machine = with_node();
    start_pi_hole(&machine, &entry_point(), dnsmasq_lines());
    machine.run(&format!("{NODE} host add mail.example.com 192.168.1.7"));
    let explain = format!("{NODE} explain mail.example.com -f json");
    machine.until(&format!("{explain} | grep PUBLIC_ANSWER"));
    let advice = machine.run(&format!("{explain} || true"));
    assert!(advice.contains("`local=/mail.example.com/`"), "{advice}");
    assert!(!advice.contains("dns connect"), "{advice}");

    machine.run("kill -KILL $(cat /run/pihole-container)");
    machine.until("! dig +tcp +tries=1 @127.0.0.1 tv.lan");
    let lines = format!("{};local=/mail.example.com/", dnsmasq_lines());
    start_pi_hole(&machine, &entry_point(), &lines);
    machine.until("dig +short @127.0.0.1 mail.example.com | grep 192.168.1.7");
    let explained = machine.run(&explain);
    assert!(!explained.contains("PUBLIC_ANSWER"), "{explained}");
}

#[test]
fn the_loop_does_not_end_a_pi_hole_that_is_starting() {
    let machine = with_node();
    // This program has the name and the process id, and no handler.
    let starting = "#!/bin/bash\npihole-FTL 600 &\necho $! >/run/pihole-FTL.pid\nwait $!";
    install(&machine, "/run/disk/image/start.sh", starting);
    machine.run("cp /usr/bin/sleep /run/disk/image/pihole-FTL");
    let traced = format!("set -x\n{}", entry_point());
    start_pi_hole(&machine, &traced, "");
    machine.until("pidof pihole-FTL");
    machine.run(&format!("{NODE} host add tv.lan 192.168.1.7"));
    machine.until("grep -A 9 SigCgt /var/lib/log | grep 'sleep 0'");
    machine.run("! grep 'kill -HUP' /var/lib/log && pidof pihole-FTL");
}

#[test]
fn beside_a_watched_directory_the_status_names_the_cache() {
    let machine = with_node();
    start_pi_hole(&machine, "start.sh", "hostsdir=/router-hosts;local=/lan/");
    let status = format!("{NODE} status -f table | tr -s ' \\n' ' '");
    let words = ["in its cache", "from its cache"];
    for (name, words) in PUBLIC_NAMES.into_iter().zip(words) {
        cache_public_answer(&machine, name);
        // A reply of the upstream server to the node's query for another type would evict a cached CNAME.
        machine.run("kill -STOP $(pidof dnsmasq)");
        let add = format!("{NODE} host add {name} 192.168.1.7 --wait=answering --timeout 2s");
        machine.fails(&add, &[]);
        machine.until(&format!("{status} | grep '{words}'"));
        let shown = machine.run(&status);
        assert!(shown.contains("`pihole reloaddns`"), "{shown}");
        assert!(!shown.contains("dns connect"), "{shown}");
        let explained = machine.run(&format!("{NODE} explain {name} -f json || true"));
        assert!(explained.contains("\"CACHED\""), "{explained}");
        machine.run("kill -CONT $(pidof dnsmasq)");

        // What that command does.
        machine.run("kill -HUP $(pidof pihole-FTL)");
        machine.until(&format!(
            "test \"$(dig +short @127.0.0.1 {name})\" = 192.168.1.7"
        ));
    }
    machine.until(&format!("{status} | grep healthy | grep -v cache"));
    machine.run(&format!(
        "{NODE} host add tv.lan 192.168.1.8 --wait=answering"
    ));
}
