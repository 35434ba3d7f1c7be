//! `dns connect`, and the question of `cluster init`, as root on a machine with a real dnsmasq.
//!
//! Scripts take the place of systemd, procd, `uci` and Pi-hole's own commands.

mod adguard;
mod import_advice;
mod lan_address;
mod leaving;
mod moving_in;
mod obstacles;
mod openwrt_entries;
mod openwrt_secrets;
mod own_answers;
pub(crate) mod pihole;
mod records;
mod removal;
mod shared_list;
mod warnings;

use crate::support::namespaces::Machine;
use test_support::script;

const INIT: &str = "router-hosts cluster init --name attic --address 127.0.0.1:50051";
const ADD: &str = "router-hosts host add tv.lan 192.168.1.7 --wait";
const APPLY: &str = "router-hosts dns connect --apply --entries leave -f table";
const UNDO: &str = "router-hosts dns connect --undo -f table";
const LINES: &str = "/etc/dnsmasq.d/router-hosts-connect.conf";

/// Removes the block of `cluster init`, which has `[leases]`. Nodes from earlier versions lack it.
const AS_UPGRADED: &str =
    r"sed -zi 's/\n# BEGIN router-hosts dns connect.*//' /etc/router-hosts/node.toml";

const SECOND_FILE: &str = "/run/router-hosts-leases/hosts";

/// Prints all files that the command may change.
const FILES: &str = "cd /etc; grep -r '' router-hosts/node.toml dnsmasq.d | sort
    find dnsmasq.* unbound -name '*router-hosts*' 2>/dev/null || true";

/// A machine on which dnsmasq runs with these settings, and an upgraded node with one host.
fn with_dnsmasq(settings: &str, flags: &str) -> Machine {
    let machine = Machine::boot();
    machine.run(&format!(
        "echo '{settings}' >/etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    let printed = machine.run(&format!("{INIT} {flags}; {ADD}; {AS_UPGRADED}"));
    assert!(
        printed.contains("  router-hosts dns connect --apply\n"),
        "{printed}"
    );
    machine.restarts();
    machine
}

/// Adds a host, and waits until the resolver answers it.
#[track_caller]
fn follows_changes(machine: &Machine) {
    machine.run("router-hosts host add nas.lan 192.168.1.8");
    machine.until("dig @127.0.0.1 +short nas.lan | grep -x 192.168.1.8");
}

/// Adds a wildcard, and waits until the resolver answers a name below it.
#[track_caller]
fn serves_wildcards(machine: &Machine) {
    machine.run("router-hosts record add '*.apps.lan' A 10.0.0.9");
    machine.until("dig @127.0.0.1 +short wiki.apps.lan | grep -x 10.0.0.9");
}

/// Writes a lease of ISC dhcpd, which dnsmasq cannot know by itself.
const LEASE: &str = r#"mkdir -p /var/lib/dhcp
printf 'lease 192.168.1.120 {\n  ends never;\n  binding state active;\n  client-hostname "laptop";\n}\n' >/var/lib/dhcp/dhcpd.leases"#;

/// Waits until the resolver answers the name of [`LEASE`] in this domain.
#[track_caller]
fn serves_leases(machine: &Machine, domain: &str) {
    machine.until(&format!(
        "dig @127.0.0.1 +short laptop.{domain} | grep -x 192.168.1.120"
    ));
}

#[track_caller]
/// Adds a second voter, and stops it. The result starts it again; no client can have taken its port meanwhile.
fn lose_quorum(machine: &Machine) -> &'static str {
    let start = "cd /run/disk; setsid router-hosts serve --config cellar/node.toml >cellar.log 2>&1 </dev/null &
        echo $! >/run/cellar.pid";
    let invitation = machine.json("router-hosts cluster invite");
    machine.run(&format!(
        "cd /run/disk; router-hosts cluster join {} --name cellar --address 127.0.0.1:30062 --dir cellar --no-service
        {start}",
        invitation["token"]
    ));
    machine.until("router-hosts status -f table | grep '^cellar .* voter '");
    machine.run("kill -9 $(cat /run/cellar.pid)");
    start
}

fn has(text: &str, words: &[&str]) {
    assert!(
        words.iter().all(|words| text.contains(words)),
        "{words:?} in {text}"
    );
}

#[test]
fn dnsmasq_is_connected_once_and_disconnected_completely() {
    let machine = with_dnsmasq("", "");
    // The address of systemd-resolved, which answers from /etc/hosts by itself.
    machine.run("echo nameserver 127.0.0.53 >/etc/resolv.conf; echo no-resolv >/etc/dnsmasq.conf");
    machine.run(LEASE);
    let before = machine.run(FILES);
    for (flags, steps) in [("", 10), ("--no-local", 9)] {
        let plan = machine.json(&format!("router-hosts dns connect {flags}"));
        assert_eq!(plan["steps"].as_array().unwrap().len(), steps, "{plan}");
    }
    assert_eq!(
        (machine.run(FILES), machine.restarts()),
        (before.clone(), String::new())
    );

    let answer = "127.0.0.1:53 answers tv.lan with 192.168.1.7.";
    has(
        &machine.run(APPLY),
        &[
            "Restarted dnsmasq and router-hosts.",
            answer,
            "Wildcards and other records resolve at 127.0.0.1:53.",
        ],
    );
    assert_eq!(machine.restarts(), "dnsmasq router-hosts");
    has(
        &machine.run(FILES),
        &["address = \"127.0.0.1:53\"", "local=/lan/"],
    );
    assert_eq!(
        machine.run("stat -c '%U:%G %a' /etc/router-hosts/node.toml"),
        "root:router-hosts 640\n"
    );
    machine.denies_node("write:/etc/dnsmasq.router-hosts create:/etc/dnsmasq.d signal:dnsmasq");
    follows_changes(&machine);
    serves_leases(&machine, "lan");
    // Without `local=` and an upstream server, this query is refused.
    has(
        &machine.run("dig @127.0.0.1 tv.lan AAAA"),
        &["status: NOERROR"],
    );

    machine.run("sed -i s/10s/20s/ /etc/router-hosts/node.toml");
    let edited = machine.run(FILES);
    machine.run("sed -i '1i 127.0.1.1 attic' /etc/hosts");
    has(
        &machine.run(APPLY),
        &[
            "No step is missing.",
            "gives devices the address 127.0.1.1 for attic",
        ],
    );
    assert_eq!(
        (machine.run(FILES), machine.restarts()),
        (edited, String::new())
    );

    machine.run("router-hosts host add www.example.com 192.168.1.9 --wait");
    machine.run("for n in mac tv; do router-hosts host add $n.local 192.168.1.8 --wait; done");
    let notes = machine.run(APPLY);
    has(&notes, &["Unknown names in example.com still go"]);
    assert!(!notes.contains("--local example.com"), "{notes}");
    assert_eq!(notes.matches(".local is reserved").count(), 1, "{notes}");
    assert!(!notes.contains("--local mac.local"), "{notes}");
    machine.run(&format!("{APPLY} --local example.com"));
    assert_eq!(machine.restarts(), "dnsmasq");
    has(
        &machine.run(FILES),
        &["local=/lan/", "local=/example.com/", "20s"],
    );

    has(&machine.run(UNDO), &["add the line `[leases]`"]);
    assert_eq!(
        (machine.run(FILES), machine.restarts()),
        (before, "dnsmasq router-hosts".into())
    );
    has(&machine.run(UNDO), &["has added nothing"]);
    machine.run(&format!(
        "router-hosts host get tv.lan; test ! -e {SECOND_FILE}"
    ));
}

#[test]
fn a_failed_step_leaves_the_earlier_settings_running() {
    let machine = with_dnsmasq("", "");
    let before = machine.run(FILES);
    for (fault, cause, restarts) in [
        ("echo no-such-option >/etc/dnsmasq.conf", "bad option", ""),
        (
            ": >/etc/dnsmasq.conf; echo local= >/run/dnsmasq-rejects",
            "dnsmasq.service failed",
            "dnsmasq dnsmasq",
        ),
        (
            "rm /run/dnsmasq-rejects; echo '[resolver]' >/run/router-hosts-rejects",
            "router-hosts.service failed",
            "dnsmasq router-hosts dnsmasq router-hosts",
        ),
    ] {
        machine.run(fault);
        machine.fails(APPLY, &[cause, "the earlier settings are restored"]);
        assert_eq!(
            (machine.run(FILES), machine.restarts()),
            (before.clone(), restarts.into())
        );
        machine.run("dig @127.0.0.1 +short localhost | grep -x 127.0.0.1");
        machine.until("router-hosts host get tv.lan");
    }
}

#[test]
fn a_setup_reloads_systemd_once_before_it_starts_the_services() {
    let machine = Machine::boot();
    machine.run(&format!(
        r#"systemctl restart dnsmasq; mkdir /run/noting
        printf '%s\n' '#!/bin/sh' 'echo "$*" >>/run/calls' 'exec /run/tools/systemctl "$@"' >/run/noting/systemctl
        chmod +x /run/noting/systemctl
        PATH=/run/noting:$PATH {INIT} --connect"#
    ));
    // Without that option, `enable` reloads, too.
    assert_eq!(
        machine.run("grep -E '^(enable|daemon-reload|restart router-hosts-root)' /run/calls"),
        "enable --no-reload router-hosts-root\nenable --no-reload router-hosts\ndaemon-reload\nrestart router-hosts-root\n"
    );

    machine.run("rm /run/calls; PATH=/run/noting:$PATH router-hosts cluster leave --yes");
    assert_eq!(
        machine.run("grep -E '^(disable|daemon-reload|stop router-hosts)' /run/calls"),
        "disable --no-reload router-hosts\nstop router-hosts\ndisable --no-reload router-hosts-root\nstop router-hosts-root\n\
         daemon-reload\n"
    );
}

/// Starts a dnsmasq that does not read /etc/dnsmasq.d, so that it takes no lines.
pub(crate) const WITHOUT_DIRECTORY: &str =
    "systemctl stop dnsmasq; dnsmasq -x /run/dnsmasq/dnsmasq.pid -u nobody";

#[test]
fn a_resolver_that_does_not_answer_the_name_is_not_connected() {
    let machine = with_dnsmasq("no-hosts", "");
    machine.run(WITHOUT_DIRECTORY);
    let before = machine.run(FILES);
    machine.fails(
        APPLY,
        &["does not read /etc/hosts, because it has no-hosts"],
    );
    assert_eq!(machine.run(FILES), before);

    // Unlike the block in /etc/hosts, this file has no copy that dnsmasq could answer from.
    let machine = with_dnsmasq("", "--hosts /var/lib/names");
    let before = machine.run(FILES);
    machine.run("chmod 600 /var/lib/names");
    machine.fails(
        APPLY,
        &[
            "answers tv.lan with NXDOMAIN instead of 192.168.1.7",
            "restored",
        ],
    );
    assert_eq!(machine.run(FILES), before);
}

#[test]
fn the_names_of_an_upstream_server_are_hidden_only_on_request() {
    let settings = "bind-interfaces\nlisten-address=127.0.0.1\nserver=127.0.0.2";
    let machine = with_dnsmasq(settings, "--hosts /var/lib/names");
    machine.run(
        "dnsmasq -C /dev/null -x /run/router.pid -u nobody -zRh -a 127.0.0.2 --host-record=router.lan,127.0.0.2 \
         --host-record=phone.lan,192.168.1.50",
    );
    let phone = "dig @127.0.0.1 +short phone.lan";
    has(
        &machine.run(APPLY),
        &[
            "the upstream server 127.0.0.2 seems to have names",
            "--local lan",
        ],
    );
    assert_eq!(
        machine.run(&format!("grep -v '#' {LINES}; {phone}")),
        "addn-hosts=/var/lib/names\nservers-file=/etc/dnsmasq.router-hosts\naddn-hosts=/run/router-hosts-leases/hosts\ndhcp-hostsfile=/etc/router-hosts-reservations\n192.168.1.50\n"
    );
    follows_changes(&machine);
    machine.run(&format!("{APPLY} --local lan"));
    assert_eq!(machine.run(phone), "");
}

#[test]
fn the_steps_depend_on_the_version_and_the_settings_of_dnsmasq() {
    let settings =
        "leasefile-ro\ndnssec\ntrust-anchor=.,20326,8,2,E06D\ndhcp-range=192.168.1.50,192.168.1.99";
    let machine = with_dnsmasq(settings, "");
    let steps = |version: &str| {
        machine.run(&format!(
            "printf '#!/bin/sh\necho Dnsmasq version {version}\n' >/run/version; chmod +x /run/version
            mount --bind /run/version /usr/sbin/dnsmasq
            router-hosts dns connect -f table --zone example.com
            umount /usr/sbin/dnsmasq"
        ))
    };
    // The tests of the planner have the steps of each version.
    for (version, is_old) in [("UNKNOWN", false), ("2.85", true)] {
        let steps = steps(version);
        assert!(!steps.contains("local_hosts"), "{steps}");
        assert_eq!(
            steps.contains("Wildcards do not resolve"),
            is_old,
            "{steps}"
        );
    }
    // The installed dnsmasq starts with its steps.
    machine.run(APPLY);
    has(&machine.run(FILES), &["domain=lan", "local_hosts = true"]);
    machine.run("sed -i 's/^local_hosts = true/local_hosts = false/' /etc/router-hosts/node.toml");
    has(&machine.run(APPLY), &["No step is missing."]);
}

#[test]
fn the_setup_asks_in_a_terminal_and_flags_answer_for_scripts() {
    let machine = Machine::boot();
    let leave = "router-hosts cluster leave --yes --drop-names";
    machine.fails(&format!("{INIT} --connect"), &["no such resolver"]);
    machine.run(&format!(
        "test ! -e /etc/router-hosts; {LEASE}; echo domain=home.arpa >/etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    let typed = |keys: &str| format!("printf '{keys}' | script -qec '{INIT}' /dev/null");
    let question = "Let dnsmasq answer the names of the cluster, and follow its entries? It restarts once. [Y/n]";
    for (command, words, is_connected) in [
        (typed("n\\n"), question, false),
        (typed("\\n"), question, true),
        (
            format!("{INIT} --connect --entries leave"),
            r#""resolver": "dnsmasq""#,
            true,
        ),
        (
            script::lacks(&format!("{INIT} --no-connect 2>&1"), "dnsmasq"),
            "",
            false,
        ),
    ] {
        let printed = machine.run(&command);
        has(&printed, &[words]);
        assert!(!printed.contains("/etc/dnsmasq"), "{printed}");
        // Only a terminal gets the link to the page.
        assert_eq!(
            printed.contains("https://127.0.0.1:8053/#login="),
            command.contains("script"),
            "{printed}"
        );
        assert_eq!(
            machine.run(FILES).contains("[resolver]"),
            is_connected,
            "{command}"
        );
        if is_connected {
            follows_changes(&machine);
            serves_wildcards(&machine);
            serves_leases(&machine, "home.arpa");
        } else {
            machine.until("router-hosts lease list | grep laptop.lan");
        }
        machine.run(leave);
        machine.run(&format!(
            "test ! -e {LINES} -a ! -e {SECOND_FILE} -a ! -e /etc/dnsmasq.router-hosts -a ! -e /etc/systemd/system/router-hosts-root.service"
        ));
    }
}

#[test]
fn other_resolvers_are_found_by_their_processes() {
    let machine = Machine::boot();
    machine.fails(APPLY, &["this machine is no node"]);
    machine.run(&format!("{INIT}; {ADD}"));
    machine.fails(APPLY, &["no such resolver runs"]);
    let before = machine.run(FILES);
    let start = |name: &str, before: &str| {
        machine.run(&format!(
            "cp /bin/sleep /run/{name}; {before} /run/{name} 1000 >/dev/null 2>&1 &"
        ));
        machine.until(&format!("grep -qx {name} /proc/[0-9]*/comm"));
    };
    start("pihole-FTL", "unshare --pid --fork");
    assert_eq!(machine.json("router-hosts dns connect")["state"], "manual");
    machine.fails(APPLY, &["Pi-hole runs in a container"]);
    start("unbound", "");
    machine.run("rm -rf /etc/unbound");
    machine.fails(APPLY, &["an Unbound that reads /etc/unbound/unbound.conf"]);
    assert_eq!(machine.run(FILES), before);

    machine.run("cp \"$(command -v dnsmasq)\" /run/AdGuardHome; /run/AdGuardHome -C /dev/null -x /run/a.pid -u nobody -p 54");
    has(
        &machine.run(&format!("{APPLY} --address 127.0.0.1:54")),
        &[
            "10 s",
            "filtering",
            "`[/lan/]127.0.0.1:5300`",
            "Restarted router-hosts.",
            "records do not resolve yet, because 127.0.0.1:54 ",
            "`local_domain_name`",
        ],
    );
    let after = machine.run(FILES);
    assert!(
        after.contains("127.0.0.1:54") && !after.contains("hooks"),
        "{after}"
    );
    machine.fails(
        &format!("{APPLY} --address 127.0.0.1"),
        &["correct it there"],
    );
    machine.run("kill $(cat /run/a.pid)");
    // The port is free when the children that serve the node's connections have ended, too.
    machine.until(
        "/run/AdGuardHome -C /dev/null -x /run/a.pid -u nobody -p 54 --server=/lan/127.0.0.1#5300",
    );
    for resolver in ["adguard", "other --address 127.0.0.1:54"] {
        has(
            &machine.run(&format!("{APPLY} {resolver}")),
            &["Wildcards and other records resolve at 127.0.0.1:54."],
        );
    }

    machine.run("touch /etc/openwrt_release; mkdir -p /etc/init.d; echo procd_add_jail >/etc/init.d/adguardhome");
    machine.fails(
        &format!("{APPLY} adguard"),
        &["cannot follow the hosts file", "router-hosts dns follow"],
    );
}

/// Makes the machine an OpenWrt system. /sbin/procd is on an overlay, because /usr is that of the real machine.
pub(crate) const OPENWRT: &str = concat!(
    "cat >/run/sections.awk <<'END'\n",
    include_str!("support/openwrt-sections.awk"),
    r#"END
sbin=$(readlink -f /sbin)
mkdir /run/layer
touch /run/layer/procd /etc/openwrt_release
mount -t overlay overlay -o "lowerdir=/run/layer:$sbin" "$sbin"
rmdir /run/systemd/system
mkdir -p /etc/config /etc/init.d /etc/rc.d /tmp/hosts /run/upgrade
touch /etc/config/dhcp
cat >/etc/rc.common <<'END'
script=$1
enable() { ln -s "$script" "/etc/rc.d/S$START${script##*/}"; }
. "$script"
"$2"
END
printf '%s\n' '#!/bin/sh' 'case $* in *delete*dnsmasq*) exec systemctl stop dnsmasq ;; esac' >/run/tools/ubus
touch /run/upgrade/router-hosts.sh /run/server /run/address_list /run/rebind_domain /run/serversfile /run/dhcphostsfile /run/options
echo 0 >/run/noresolv
mkdir /run/var-layer /run/var-layer/etc /run/lib
mount --bind /var/lib /run/lib
mount -t overlay overlay -o lowerdir=/run/var-layer:/var /var
mount --bind /run/lib /var/lib
mount -t tmpfs tmpfs /var/etc
# Another instance, whose name comes first.
echo port=54 >/var/etc/dnsmasq.conf.a
lib=$(readlink -f /lib)
mkdir /run/lib-layer
mv /run/upgrade /run/lib-layer
mount -t overlay overlay -o "lowerdir=/run/lib-layer:$lib" "$lib"
printf '%s\n' 'ExecStart=router-hosts serve --config /etc/router-hosts/node.toml --root-service' User=router-hosts \
    Wants=router-hosts-root >/etc/systemd/system/router-hosts.service
echo ExecStart=router-hosts root-service >/etc/systemd/system/router-hosts-root.service
cat >/etc/init.d/router-hosts <<'END'
#!/bin/sh
[ "$1" != restart ] || router-hosts config install-service --no-start >/dev/null
exec systemctl "$1" "${0##*/}"
END
cp /etc/init.d/router-hosts /etc/init.d/router-hosts-root
cat >/etc/init.d/dnsmasq <<'END'
#!/bin/sh
case $1 in start | restart | reload) echo "$1" >>/run/verbs ;; *) exit 0 ;; esac
sections() { awk -v output="$1" -f /run/sections.awk /etc/config/dhcp; }
{
    sections hosts
    # The router's own name gets each of its addresses.
    ip -o address show scope global | awk -F '[ /]+' -v name="$(hostname)" '{ print $4, name }'
} >/tmp/hosts/dhcp.cfg01411c
{
    sections options
    printf '%s\n' conf-file=/etc/dnsmasq.conf domain=home local=/lan/ stop-dns-rebind
    grep -q ignore_hosts_dir /run/options || echo addn-hosts=/tmp/hosts
    sed s/^/server=/ /run/server
    sed s/^/address=/ /run/address_list
    sed s/^/rebind-domain-ok=/ /run/rebind_domain
    sed s/^/servers-file=/ /run/serversfile
    [ ! -e "$(cat /run/dhcphostsfile)" ] || sed s/^/dhcp-hostsfile=/ /run/dhcphostsfile
} >/var/etc/dnsmasq.conf.cfg01411c
# Its jail has the file that exists at the start.
[ ! -s /run/serversfile ] || ln -f "$(cat /run/serversfile)" /etc/jailed || exit
sed 's,^servers-file=.*,servers-file=/etc/jailed,; /^conf-file=/d' /var/etc/dnsmasq.conf.cfg01411c >/etc/dnsmasq.d/generated
exec systemctl restart dnsmasq
END
cat >/run/tools/uci <<'END'
#!/bin/sh
section='dhcp.@dnsmasq[0]'
setting=${2#"$section".}
case $* in
"-X show dhcp") printf '%s\n' dhcp.cfg01411c=dnsmasq dhcp.a=dnsmasq; cat /run/options ;;
"-q get $section.address") tr '\n' ' ' </run/address_list ;;
"add_list $section.address="*) echo "${2#*=}" >>/run/address_list ;;
"del_list $section.address="*) grep -vxF "${2#*=}" /run/address_list >/run/rest; mv /run/rest /run/address_list ;;
"-q get $section."*) tr '\n' ' ' <"/run/${3##*.}" ;;
"add_list $section."*) echo "${2#*=}" >>"/run/${setting%%=*}" ;;
"del_list $section."*) sed -i "\,^${2#*=}$,d" "/run/${setting%%=*}" ;;
"set $section.serversfile="*) echo "${2#*=}" >/run/serversfile ;;
"delete $section.serversfile") : >/run/serversfile ;;
"set $section.dhcphostsfile="*) echo "${2#*=}" >/run/dhcphostsfile ;;
"delete $section.dhcphostsfile") : >/run/dhcphostsfile ;;
"set $section.noresolv="*) echo "${2#*=}" >/run/noresolv ;;
"delete $section.noresolv") : >/run/noresolv ;;
"changes dhcp") [ ! -e /run/staged ] || cat /run/staged ;;
"commit dhcp") sed -i '/^[[:space:]]*#/d' /etc/config/dhcp; cat /run/server /run/rebind_domain /run/serversfile >/run/committed ;;
*) exit 1 ;;
esac
END
chmod +x /etc/init.d/router-hosts* /etc/init.d/dnsmasq /run/tools/uci /run/tools/ubus
echo /corp/127.0.0.9 >/run/server
/etc/init.d/dnsmasq restart"#
);

/// An upstream server that has no data for any name.
const UPSTREAM: &str = r#"python3 -c '
import socket
own = socket.socket(type=socket.SOCK_DGRAM)
own.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
own.bind(("127.0.0.2", 53))
while True:
    query, client = own.recvfrom(512)
    own.sendto(query[:2] + b"\x81\x80" + query[4:], client)
' >/dev/null 2>&1 </dev/null &"#;

#[test]
fn openwrt_gets_options_and_the_safe_hook() {
    let machine = Machine::boot();
    machine.run(OPENWRT);
    machine.run(&format!(
        "{LEASE}\n{INIT}; {ADD}; router-hosts host add tv.home.arpa 192.168.1.7 --wait"
    ));
    serves_leases(&machine, "home");
    let config = "cat /etc/router-hosts/node.toml";
    let before = machine.run(&format!("{AS_UPGRADED}; {config}"));
    machine.run(
        "echo \"dhcp.cfg01411c.ignore_hosts_dir='1'\" >/run/options; /etc/init.d/dnsmasq restart",
    );
    machine.fails(APPLY, &["because it has ignore_hosts_dir"]);
    machine.run(": >/run/options; echo servers-file=/etc/adblock >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart");
    has(
        &machine.run("router-hosts dns connect"),
        &["another program has its one servers-file, /etc/adblock"],
    );
    // The rule in the included file keeps `local=` from this domain.
    machine.run("echo server=/internal/127.0.0.9 >/etc/dnsmasq.conf; router-hosts host add tv.internal 192.168.1.7 --wait");

    has(
        &machine.run(APPLY),
        &[
            "The devices of a get no records",
            "in internal still go to the upstream server, because a rule forwards it to 127.0.0.9",
            "Restarted dnsmasq and router-hosts.",
        ],
    );
    has(&machine.run(APPLY), &["No step is missing."]);
    assert_eq!(
        machine.run("cat /run/committed"),
        "/corp/127.0.0.9\n/home/\n/home.arpa/\n/lan/\n/home/\n/internal/\n/home.arpa/\n/etc/dnsmasq.router-hosts\n"
    );
    serves_wildcards(&machine);
    has(
        &machine.run("dig @127.0.0.1 tv.home.arpa AAAA"),
        &["status: NOERROR"],
    );
    follows_changes(&machine);
    serves_leases(&machine, "home");
    machine.run(UPSTREAM);
    machine.until("dig @127.0.0.2 +tries=1 +time=1 a.example.com | grep NOERROR");
    machine.run(&format!("{APPLY} --upstream 127.0.0.2"));
    machine.run("grep -x 127.0.0.2 /run/committed; grep -x 1 /run/noresolv");
    machine.run(&format!("{UNDO}; grep -x 1 /run/noresolv"));
    machine.until("dig @127.0.0.1 +short laptop.home >/run/answer; test ! -s /run/answer");
    assert_eq!(
        machine.run("cat /run/committed"),
        "/corp/127.0.0.9\n127.0.0.2\n"
    );
    assert_eq!(machine.run(config), before);
}

#[test]
fn an_access_point_has_nothing_to_connect() {
    let machine = Machine::boot();
    machine.run(OPENWRT);
    machine.run("systemctl stop dnsmasq; rm /etc/init.d/dnsmasq");
    has(
        &machine.run(&format!("{INIT} --connect --entries leave 2>&1")),
        &["dnsmasq is disabled"],
    );
    machine.run(&format!("{INIT} --connect --entries leave --if-not-exists"));
}

const RESERVE: &str = "router-hosts host update tv.lan --mac 00:00:5e:00:53:01";
const IS_RESERVED: &str = "grep -x 00:00:5e:00:53:01,192.168.1.7 /etc/router-hosts-reservations/*";

#[test]
fn openwrt_reads_the_reservations_unless_it_has_another_hostsfile() {
    let machine = Machine::boot();
    machine.run(OPENWRT);
    machine.run(&format!(
        "printf '%s\n' dhcp-leasefile=/run/leases dhcp-range=192.168.1.50,192.168.1.99 >/etc/dnsmasq.conf
        touch /etc/mine; echo /etc/mine >/run/dhcphostsfile; /etc/init.d/dnsmasq restart
        {INIT}; {ADD}; {RESERVE}"
    ));
    has(&machine.run(APPLY), &["its one dhcphostsfile is /etc/mine"]);
    machine.run(&format!(
        "grep -x /etc/mine /run/dhcphostsfile; : >/run/dhcphostsfile; /etc/init.d/dnsmasq restart; {APPLY}
        grep -x dhcp-hostsfile=/etc/router-hosts-reservations /var/etc/dnsmasq.conf.cfg01411c"
    ));
    machine.run(IS_RESERVED);
    machine.until("router-hosts host get tv.lan -f table | grep 'attic: written'");
    machine.run(&format!(
        "{UNDO}; test ! -s /run/dhcphostsfile -a ! -e /etc/router-hosts-reservations"
    ));
}

#[test]
fn openwrt_is_reloaded_and_commits_no_staged_change() {
    let machine = Machine::boot();
    machine.run(OPENWRT);
    machine.run(&format!(
        "{INIT} --no-connect; {ADD}; echo dhcp.printer=host >/run/staged"
    ));
    machine.fails(APPLY, &["not committed", "uci changes dhcp"]);
    machine.run(&format!(
        "test ! -e /run/committed; rm /run/staged /run/verbs; {APPLY}"
    ));
    assert_eq!(machine.run("cat /run/verbs"), "reload\n");
}
