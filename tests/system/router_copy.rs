//! Routers that get a copy of the hosts file: real Dropbear, BusyBox and dnsmasq, with both SSH clients.

mod access_points;
mod disabling;
mod disturbance;
mod following;
mod keys;
mod luci;
mod one_verdict;
mod own_entries;
mod records;
mod reset;
mod settings;
mod upstream;
mod vlans;
mod wildcards;

use std::ops::{Deref, DerefMut};
use std::time::Instant;

use serde_json::Value;

use crate::support::namespaces::Machine;
use crate::support::small_router::{SSH_SETTINGS, SmallRouter, TYPING};
use crate::support::{Debian, Switch, wait_for};

#[test]
fn ssh_keeps_a_router_current_under_the_filters_of_the_unit() {
    let switch = Switch::boot();
    let mut node = Debian::boot(&switch, "attic", 11);
    node.write(
        "/etc/dnsmasq.d/home.conf",
        "no-resolv\ndomain=lan\nlocal=/lan/\n",
    );
    node.install("dnsmasq openssh-client bind9-dnsutils python3-minimal");
    node.install_router_hosts();
    node.log_in_as_root();
    node.run(SSH_SETTINGS);
    node.run("router-hosts cluster init --connect --entries leave; router-hosts host add nas.lan 192.168.1.8");
    life_of_a_router(&switch, &node);
}

#[test]
fn dbclient_keeps_a_router_current() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    // As on OpenWrt.
    node.run("ln -s /usr/bin/dbclient /run/tools/ssh");
    life_of_a_router(&switch, &node);
}

fn life_of_a_router(switch: &Switch, node: &Machine) {
    let mut router = Router::boot(switch, 2);
    router.run("printf 'ssh-ed25519 AAAA a key without the end of its line' >/etc/dropbear/authorized_keys");
    let before = router.files();
    router.add(node);
    assert_eq!(dig(node, 2, "nas.lan"), "192.168.1.8");
    until(|| router.try_run(&format!("grep nas.lan {HOME}/hosts")));
    // Only the first hosts and the first records go to flash at once.
    node.run("router-hosts record add note.lan TXT first");
    until(|| router.try_run(&format!("grep note.lan {HOME}/records")));
    let (writes, logins) = (router.writes(), router.logins());

    for number in 1..=3 {
        node.run(&format!("router-hosts host add h{number}.lan 10.0.0.{number} --comment '$(touch /run-me); `reboot`'"));
        let began = Instant::now();
        until_answers(
            node,
            2,
            &format!("h{number}.lan"),
            &format!("10.0.0.{number}"),
        );
        eprintln!("the router has a change after {:?}", began.elapsed());
    }
    node.run("router-hosts failover set www.lan --to 192.168.1.21 --to 192.168.1.22");
    until_answers(node, 2, "www.lan", "192.168.1.21");
    node.run("router-hosts failover drain 192.168.1.21");
    until_answers(node, 2, "www.lan", "192.168.1.22");
    node.run("router-hosts record add files.lan CNAME nas.lan");
    until_answers(node, 2, "files.lan", "nas.lan. 192.168.1.8");
    router.run(
        "echo '0 02:00:00:00:00:01 192.168.1.120 phone *
0 02:00:00:00:00:02 192.168.1.121 $(touch${IFS}/run-me) *
0 02:00:00:00:00:03 192.168.3.9 guest *
ok' >/tmp/dhcp.leases",
    );
    let began = Instant::now();
    until_answers(node, 11, "phone.lan", "192.168.1.120");
    eprintln!("the node has a lease after {:?}", began.elapsed());
    assert_eq!(
        dig(node, 11, "phone.router-192-168-1-2.lan guest.lan"),
        "192.168.1.120"
    );
    router.run("test ! -e /run-me; rm /tmp/hosts/router-hosts-copy");
    until(|| router.try_run("grep h3.lan /tmp/hosts/router-hosts-copy"));
    assert_eq!((router.writes(), router.logins()), (writes, logins));

    // The key is private, and runs only the receiver.
    let login = "cd /var/lib/router-hosts/ssh/*; test $(stat -c %a key) = 600; HOME=. ssh -i key root@192.168.1.2";
    assert_eq!(
        node.run(&format!("{login} 'touch /run-me' </dev/null")),
        "\nok\n"
    );
    router.run("test ! -e /run-me");

    node.run(
        "cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ /var/lib/log >/tmp/shown 2>/dev/null || true
        [ -e /var/lib/log ] || journalctl --all >>/tmp/shown
        for words in 'router list' status history doctor export; do router-hosts $words -f json >>/tmp/shown || true; done",
    );
    assert!(has_key(node, "/var/lib/router-hosts/ssh/*/key"));
    assert!(!has_key(node, "/tmp/shown"));

    // A second run repairs, and duplicates nothing.
    let keys = router.run("cat /etc/dropbear/authorized_keys");
    router.run(&format!(
        "sed -i 1d /etc/dropbear/authorized_keys; rm {HOME}/receiver; {END_SESSION}"
    ));
    until_fault(node, "LOGIN_REFUSED");
    router.add(node);
    router.add(node);
    assert_eq!(router.run("cat /etc/dropbear/authorized_keys"), keys);
    until_fault(node, Value::Null);

    node.run("router-hosts router remove 192.168.1.2 --drop-names");
    assert_eq!(router.files(), before);
    until_answers(node, 2, "nas.lan", "");
    until_answers(node, 11, "phone.lan", "");
    node.until("test -z \"$(ls /var/lib/router-hosts/ssh)\"");

    // After a reset, root has no password: only the host key keeps the node out.
    router.add(node);
    router.reset();
    router.run("echo root::0:0:root:/root:/bin/sh >/etc/passwd");
    until_fault(node, "HOST_KEY_CHANGED");
    assert_eq!(router.logins(), 0);
    router.add(node);
    assert_eq!(dig(node, 2, "h3.lan"), "10.0.0.3");
}

#[test]
fn routers_share_leases_outlast_their_node_and_reboot_without_any() {
    let switch = Switch::boot();
    let (first, second) = (first_node(&switch), machine(&switch, 12));
    let invited = first.json("router-hosts cluster invite -f json");
    let token = invited["token"].as_str().unwrap();
    second.run(&format!(
        "router-hosts cluster join {token} --name cellar --address 192.168.1.12 --connect --entries leave"
    ));
    let mut routers = [2, 3, 4].map(|number| Router::boot(&switch, number));
    routers[0].run("echo 192.168.1.30 radio >/tmp/hosts/own");
    for router in &routers {
        router.add(&first);
    }

    // A router that hangs delays no other.
    // The login of `router add` may end between `pidof` and the first `kill`.
    routers[2].run("kill -STOP $(pidof dropbear) || kill -STOP $(pidof dropbear)");
    first.run("router-hosts host add tv.lan 192.168.1.9");
    // As odhcpd does.
    routers[0].run("echo fd00::120 phone.lan phone >/tmp/hosts/odhcpd; kill -HUP $(pidof dnsmasq)");
    routers[0].run("echo '0 02:00:00:00:00:01 192.168.1.120 phone *' >/tmp/dhcp.leases");
    for number in [3, 11, 12] {
        until_answers(
            &first,
            number,
            "tv.lan phone.lan",
            "192.168.1.9 192.168.1.120",
        );
    }
    for number in [3, 11] {
        until_answers(
            &first,
            number,
            "phone A phone.lan AAAA",
            "192.168.1.120 fd00::120",
        );
    }
    assert_eq!(dig(&first, 11, "-x 192.168.1.120"), "phone.lan.");
    assert_eq!(dig(&first, 4, "tv.lan"), "");

    let kill = "kill -9 $(cat /run/router-hosts.pid)";
    first.run(kill);
    routers[1].run("echo '0 02:00:00:00:00:02 192.168.1.121 tablet *\n0 02:00:00:00:00:03 192.168.1.122 radio *' >/tmp/dhcp.leases");
    for number in [2, 12] {
        until_answers(&first, number, "tablet.lan", "192.168.1.121");
    }
    assert_eq!(dig(&first, 2, "tablet radio"), "192.168.1.121 192.168.1.30");
    routers[0].run("rm /tmp/hosts/own");
    until_answers(&first, 2, "radio", "192.168.1.122");
    assert_eq!(dig(&first, 3, "phone.lan"), "192.168.1.120");
    second.run(kill);
    routers[2].run("kill -CONT $(pidof dropbear)");
    first.until("! pgrep -x ssh");

    // So that a backup or a firmware upgrade has the newest hosts, they are saved before sysupgrade lists its files.
    routers[0].run(&format!(
        "! grep tv.lan {HOME}/hosts && cp {HOME}/hosts /tmp/older &&
         list() {{ grep tv.lan {HOME}/hosts; }} && sysupgrade_init_conffiles=list && . /lib/upgrade/*.sh &&
         for hook in $sysupgrade_init_conffiles; do $hook || exit; done && mv /tmp/older {HOME}/hosts"
    ));
    // A shutdown saves them, too.
    routers[0].reboot();
    assert_eq!(dig(&first, 2, "nas.lan tv.lan"), "192.168.1.8 192.168.1.9");
    // Without one, they are saved after 2 minutes without a change. A firmware upgrade keeps what they need.
    routers[1].run(&format!("! grep tv.lan {HOME}/hosts && {SETTLE}"));
    until(|| routers[1].try_run(&format!("grep tv.lan {HOME}/hosts")));
    routers[0].run("tar -cf /kept.tar /etc/serversfile $(find $(cat /lib/upgrade/keep.d/*) -type f -o -type l)");
    let files = routers[0].run("find /etc /lib/upgrade | sort");
    routers[0].reset();
    routers[0].run("tar -xf /kept.tar -C /");
    assert_eq!(routers[0].run("find /etc /lib/upgrade | sort"), files);
    for router in &mut routers[..2] {
        router.power_off();
        router.power_on();
        assert_eq!(dig(&first, router.number, "tv.lan"), "192.168.1.9");
    }
}

#[test]
fn a_file_that_does_not_fit_is_refused_and_the_old_one_stays() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.run(SMALL_FLASH);
    router.add(&node);
    for (number, place, medium) in [(1, "/tmp", "memory"), (2, "/etc", "flash")] {
        router.run(&format!("! cat /dev/zero >{place}/filler"));
        node.run(&format!(
            "router-hosts host add h{number}.lan 10.0.0.{number}"
        ));
        until_fault(&node, "TOO_LARGE");
        node.until(&format!(
            "router-hosts router list | tr -s ' \n' ' ' | grep 'too little free {medium}'"
        ));
        assert_eq!(
            dig(&node, 2, &format!("nas.lan h{number}.lan")),
            "192.168.1.8"
        );
        router.run(&format!("rm {place}/filler"));
        until_answers(
            &node,
            2,
            &format!("h{number}.lan"),
            &format!("10.0.0.{number}"),
        );
        until_fault(&node, Value::Null);
    }
    assert_eq!(router.logins(), 1);
}

#[test]
fn a_failed_installation_leaves_the_router_as_it_was() {
    let switch = Switch::boot();
    let (node, mut router) = (first_node(&switch), Router::boot(&switch, 2));
    let full = format!("{SMALL_FLASH}; ! cat /dev/zero >/etc/filler");
    for (cause, words) in [
        (
            "sed -i 's/^root:[^:]*/root:$1$x$wrong/' /etc/passwd",
            "has refused the login of root",
        ),
        ("kill -9 $(pidof dropbear)", "has no SSH server at port 22"),
        ("/etc/init.d/dnsmasq stop", "dnsmasq does not run"),
        (
            "sed -i /addn-hosts/d /var/etc/dnsmasq.conf.main",
            "ignore_hosts_dir",
        ),
        (&full, "flash or disk is full"),
        (
            "mkdir /etc/router-hosts; touch /etc/router-hosts/node.toml",
            "it has a node",
        ),
        ("rm /etc/openwrt_release", "use --kind dnsmasq"),
        // The last step fails.
        (
            "mount --bind /etc/dropbear /etc/dropbear; mount -o remount,bind,ro /etc/dropbear",
            "cannot be written",
        ),
    ] {
        router.run(cause);
        let before = router.files();
        node.fails(&router.add_command(), &[words]);
        assert_eq!(router.files(), before, "{cause}");
        assert_eq!(node.run("router-hosts router list -f json").trim(), "[]");
        router.reset();
    }

    node.run("printf '#!/bin/sh\nexec sleep 600\n' >/run/tools/ssh; chmod 755 /run/tools/ssh");
    let hasty = format!("{} --timeout 2s", router.add_command());
    node.fails(&hasty, &["have not ended in 2s"]);
    // The output of a login shell.
    node.run(r#"printf '#!/bin/sh\nprintf "error: no mail\\ntitle"; exec /usr/bin/ssh "$@"\n' >/run/tools/ssh"#);
    router.add(&node);
    node.run("router-hosts router remove 192.168.1.2 --drop-names");

    // The node stops answering once the row is stored, so the command is killed between installation and confirmation.
    let before = router.files();
    node.run(&format!(
        "printf '#!/bin/sh\\nkill -STOP $(cat /run/router-hosts.pid); exec /usr/bin/ssh \"$@\"\\n' >/run/tools/ssh
        chmod 755 /run/tools/ssh
        {} >/dev/null 2>&1 & echo $! >/run/add.pid",
        router.add_command()
    ));
    until(|| router.try_run("grep receiver /etc/dropbear/authorized_keys"));
    node.run(
        "kill -9 $(cat /run/add.pid); rm /run/tools/ssh; kill -CONT $(cat /run/router-hosts.pid)",
    );
    until(|| {
        Some(router.files())
            .filter(|it| *it == before)
            .ok_or("files are left".into())
    });
    router.add(&node);
}

#[test]
fn the_receiver_takes_only_whole_files_of_newer_revisions() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.add(&node);
    node.run("systemctl stop router-hosts");
    // Sends the file only after `send`, and prints the result.
    let offer = |order: &str, sent: &str| {
        router.run(&format!(
            "cd /tmp; rm -f in; mkfifo in; printf '# router-hosts copy {order}\\n# $(touch /run-me)\\n' >file
            {HOME}/receiver <in | {{
                exec 3>in; read -r _; read -r reply
                echo hosts $(wc -c <file) $(sha256sum <file | cut -c-64) {order} >&3; read -r reply
                [ \"$reply\" != send ] || {{ {sent} file >&3; exec 3>&-; read -r reply; }}
                printf '%s, ' \"$reply\"
            }}
            head -n 1 hosts/router-hosts-copy | cut -d' ' -f4-"
        ))
    };
    assert_eq!(offer("A 20", "cat"), "ok, A 20\n");
    assert_eq!(offer("A 19", "cat"), "older, A 20\n");
    assert_eq!(offer("A 21", "head -c 30"), "full memory 0, A 20\n");
    assert_eq!(offer("A 21", "sed s/touch/TOUCH/"), "failed sum, A 20\n");
    // A restored cluster.
    assert_eq!(offer("B 3", "cat"), "ok, B 3\n");
    let requests = "'hosts $(touch /run-me)' 'hosts 1 x B a[$(touch /run-me)]' 'names -1' 'touch /run-me' boot 'hosts 999999999 x B 4'";
    let replies = router.run(&format!(
        "printf '%s\\n' {requests} | {HOME}/receiver; test ! -e /run-me"
    ));
    assert!(
        replies.starts_with(&format!(
            "\nok\n{}full memory ",
            "failed request\n".repeat(5)
        )),
        "{replies}"
    );
    assert_eq!(
        router.run("ls -A /tmp/hosts | grep -v leases"),
        "dhcp.main\nrouter-hosts-copy\n"
    );
}

#[test]
fn flash_gets_settled_hosts_until_its_reserve_of_writes_is_used() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.add(&node);
    until(|| router.try_run(&format!("grep nas.lan {HOME}/hosts")));
    node.run("systemctl stop router-hosts");
    // The receiver saves after a reply, so the second reply follows a save.
    let after = |count: u8, change: &str| {
        router.run(&format!(
            "cd /tmp; rm -f in; mkfifo in
            {HOME}/receiver <in | {{
                exec 3>in; read -r _; read -r reply
                for n in $(seq {count}); do
                    {change}
                    for _ in 1 2; do echo >&3; read -r reply; done
                done
            }}
            tail -n 1 {HOME}/hosts"
        ))
    };
    let (file, writes) = ("hosts/router-hosts-copy", router.writes());
    after(1, &format!("sed -i '1s/$/0/' {file}; {SETTLE}"));
    assert_eq!(router.writes(), writes, "only the revision is new");
    let change = format!("echo \"# $n\" >>{file}; {SETTLE}");
    assert_eq!(after(12, &change), "# 8\n");
}

#[test]
fn a_second_cluster_says_that_it_replaces_the_copy_of_the_first() {
    let switch = Switch::boot();
    let (first, second) = (first_node(&switch), machine(&switch, 12));
    second.run("router-hosts cluster init --name shed --address 192.168.1.12; router-hosts host add tv.lan 192.168.1.9");
    let router = Router::boot(&switch, 2);
    let warns = |node| router.add(node).contains("the copy of another cluster");
    assert_eq!([&first, &first, &second].map(warns), [false, false, true]);
}

#[test]
fn dnsmasq_restarts_only_for_a_new_line_and_never_ends_in_silence() {
    let switch = Switch::boot();
    let (node, linux) = (first_node(&switch), linux(&switch, "-w"));
    let add = "router-hosts router add 192.168.1.2 --kind dnsmasq --port 2222 --entries leave";
    let install = printed_lines(&node, add);
    let refuses = |script: &str, words| linux.fails(&format!("exec >&2\n{script}"), &[words]);
    let (typo, remove) = (
        "echo dhcp-hots=1 >/etc/dnsmasq.d/mine.conf",
        &format!("sh {HOME}/setup remove"),
    );
    linux.restarts();

    refuses(
        &format!("{typo}\n{install}"),
        "line 1 of /etc/dnsmasq.d/mine.conf",
    );
    linux.run(&format!("test ! -e {HOME}; rm /etc/dnsmasq.d/mine.conf"));
    assert_eq!(linux.restarts(), "");
    // An init script of this machine must not start it instead.
    linux.run("rm -f /etc/init.d/dnsmasq; echo addn-hosts >/run/dnsmasq-rejects");
    refuses(&install, "runs without them");
    linux.run("pidof dnsmasq; rm /run/dnsmasq-rejects");
    linux.restarts();

    linux.run(&install);
    let shown = linux.run(&install);
    assert_eq!(linux.restarts(), "dnsmasq");
    // Its SSH server does not admit root.
    let key = shown.trim().strip_prefix("host key: ").unwrap();
    node.run(&format!("{add} --host-key '{key}' --no-wait"));
    until_fault(&node, "LOGIN_REFUSED");
    node.until(&format!(
        "{add} --host-key '{key}' --timeout 3s 2>&1 | grep 'PermitRootLogin forced-commands-only'"
    ));

    linux.run(&format!(
        "{typo}; {remove}; pidof dnsmasq; rm /etc/dnsmasq.d/mine.conf"
    ));
    assert_eq!(linux.restarts(), "");
    linux.run(&install);
    linux.run("echo '# mine' | tee /run/dnsmasq-rejects >/etc/dnsmasq.d/mine.conf");
    refuses(remove, "DNS and DHCP are down");
    linux.run("mv /run/dnsmasq-rejects /run/later; systemctl restart dnsmasq; mv /run/later /run/dnsmasq-rejects");
    refuses(&install, "DNS and DHCP are down");
}

#[test]
fn another_linux_gets_its_copy_from_the_printed_lines() {
    let switch = Switch::boot();
    let (node, linux) = (first_node(&switch), linux(&switch, ""));
    linux.run(
        "sed -i s/domain=lan/domain=other/ /etc/dnsmasq.conf
        echo '0 02:00:00:00:00:01 192.168.1.120 phone *' >/var/lib/misc/dnsmasq.leases",
    );
    let files =
        "find /etc /root /var/lib/router* /run/router* 2>/dev/null | sort; cat /etc/dnsmasq.conf";
    let before = linux.run(files);
    let add =
        "router-hosts router add 192.168.1.2 --kind dnsmasq --name pi --port 2222 --entries leave";
    let shown = linux.run(&printed_lines(&node, add));
    node.run(&format!(
        "{add} --host-key '{}'",
        shown.trim().strip_prefix("host key: ").unwrap()
    ));
    until_answers(&node, 2, "nas.lan", "192.168.1.8");
    // Its leases keep the domain of its dnsmasq, and follow a change of that domain.
    until_answers(
        &node,
        11,
        "phone.other phone.pi.other",
        "192.168.1.120 192.168.1.120",
    );
    linux
        .run("sed -i s/domain=other/domain=home.lan/ /etc/dnsmasq.conf; systemctl restart dnsmasq");
    until_answers(&node, 11, "phone.home.lan", "192.168.1.120");
    linux.run("sed -i s/domain=home.lan/domain=other/ /etc/dnsmasq.conf");

    linux.run("sh /etc/router-hosts-copy/setup remove");
    assert_eq!(linux.run(files), before);
    assert_eq!(dig(&node, 2, "nas.lan"), "");
}

/// A Linux at 192.168.1.2, whose Dropbear has port 2222 and these options.
pub(crate) fn linux(switch: &Switch, options: &str) -> Machine {
    let linux = machine(switch, 2);
    linux.run(&format!(
        "mount --bind /run/tools/systemctl /usr/bin/systemctl
        rm -rf /etc/dropbear; mkdir /etc/dropbear; chmod 700 /root
        dropbearkey -t ed25519 -f /etc/dropbear/dropbear_ed25519_host_key
        dropbear -s {options} -p 2222 -P /run/dropbear.pid"
    ));
    linux
}

/// Gives a [`linux`] its copy.
pub(crate) fn add_linux(node: &Machine, linux: &Machine) {
    let add = "router-hosts router add 192.168.1.2 --kind dnsmasq --port 2222 --entries leave";
    let shown = linux.run(&printed_lines(node, add));
    let key = shown.trim().strip_prefix("host key: ").unwrap();
    node.run(&format!("{add} --host-key '{key}'"));
}

/// The lines that `add` prints for pasting.
fn printed_lines(node: &Machine, add: &str) -> String {
    let printed = node.run(&format!("{add} --print -f table"));
    let lines = &printed[printed.find("sh <<").unwrap()..];
    let lines = &lines[..lines.find("Then run here").unwrap()];
    lines[..lines.rfind("END_OF_INSTALLATION").unwrap() + 19].to_owned()
}

/// A small router at 192.168.1.`number`.
struct Router {
    router: SmallRouter,
    number: u8,
    _network: Machine,
}

impl Router {
    fn boot(switch: &Switch, number: u8) -> Self {
        let network = switch.add_machine(number);
        Self {
            router: SmallRouter::boot(format!("/proc/{}/ns/net", network.process())),
            number,
            _network: network,
        }
    }

    fn add_command(&self) -> String {
        format!(
            "HOME=/root {TYPING} router-hosts router add 192.168.1.{} --kind openwrt",
            self.number
        )
    }

    #[track_caller]
    fn add(&self, node: &Machine) -> String {
        self.trust_at(node);
        node.run(&format!("{} --entries leave", self.add_command()))
    }

    /// Makes the SSH client of root on `node` trust the host key.
    fn trust_at(&self, node: &Machine) {
        let key =
            self.run("dropbearkey -y -f /etc/dropbear/*_host_key | grep ^ssh | cut -d' ' -f1,2");
        let known = format!(
            "mkdir -p /root/.ssh; echo 192.168.1.{} {} >/root/.ssh/known_hosts",
            self.number,
            key.trim()
        );
        node.run(&known);
    }

    /// Replaces the receiver with that of a release, and ends the session.
    fn install_receiver(&self, script: &str) {
        let file = self.flash().join("etc/router-hosts-copy/receiver.old");
        std::fs::write(file, script).unwrap();
        self.run(&format!(
            "chmod +x {HOME}/receiver.old; mv {HOME}/receiver.old {HOME}/receiver; {END_SESSION}"
        ));
    }

    /// The paths, modes and contents in flash, and our paths in memory.
    fn files(&self) -> String {
        self.run(
            "find /etc /lib/upgrade /root -exec stat -c '%n %a' {} + | sort
            find /etc -type f -exec sha256sum {} + | sort; find /tmp -name '*router-hosts*'",
        )
    }

    /// Changes with each write to flash.
    fn writes(&self) -> String {
        self.run("find /etc /lib/upgrade /root -exec stat -c '%n %i %z' {} + | sort")
    }

    /// The logins without a password since its start.
    fn logins(&self) -> usize {
        let log = self.run("cat /tmp/log");
        log.matches("Pubkey auth succeeded").count() + log.matches("blank password").count()
    }
}

impl Deref for Router {
    type Target = SmallRouter;

    fn deref(&self) -> &SmallRouter {
        &self.router
    }
}

impl DerefMut for Router {
    fn deref_mut(&mut self) -> &mut SmallRouter {
        &mut self.router
    }
}

/// A machine with dnsmasq and an SSH client.
fn machine(switch: &Switch, number: u8) -> Machine {
    let machine = switch.add_machine(number);
    machine.run(SSH_SETTINGS);
    machine.run("mkdir /var/lib/misc; printf '%s\n' no-resolv domain=lan local=/lan/ >/etc/dnsmasq.conf; systemctl restart dnsmasq");
    machine
}

/// The only node of a cluster, at 192.168.1.11, with one host.
fn first_node(switch: &Switch) -> Machine {
    let node = machine(switch, 11);
    node.run(
        "router-hosts cluster init --name attic --address 192.168.1.11 --connect --entries leave",
    );
    node.run("router-hosts host add nas.lan 192.168.1.8");
    node
}

/// Follows the advice of the status about the wildcards that are newer than the connection of the node's own dnsmasq.
#[track_caller]
fn add_fallback_lines(node: &Machine) {
    crate::remedies::Printed::of("StepMissing", "no current fallback line", &[node]).ends_it();
}

/// Whether a file has the secret half of the cluster's key: as bytes, in hexadecimal, or in Base64 at any offset.
fn has_key(node: &Machine, file: &str) -> bool {
    let search = r#"
import base64, sys
key, text = (open(path, "rb").read() for path in sys.argv[1:])
is_openssh = key.startswith(b"-")
secret = base64.b64decode(b"".join(key.splitlines()[1:-1]))[161:193] if is_openssh else key[19:51]
forms = [secret, secret.hex().encode()] + [base64.b64encode(secret[n : n + 30]) for n in range(3)]
print(any(form in text for form in forms))"#;
    let script = format!("/usr/bin/python3 -c '{search}' /var/lib/router-hosts/ssh/*/key {file}");
    node.run(&script) == "True\n"
}

/// The answers of 192.168.1.`number`, separated by spaces.
fn dig(from: &Machine, number: u8, names: &str) -> String {
    let answers = from.run(&format!("dig @192.168.1.{number} +short +tries=9 {names}"));
    answers.trim().replace('\n', " ")
}

#[track_caller]
fn until_answers(from: &Machine, number: u8, names: &str, expected: &str) {
    wait_for(
        &format!("192.168.1.{number} answers {names} with {expected}"),
        || {
            // New records restart dnsmasq. Meanwhile, dig prints an error and ends with status 9.
            let answers = dig(from, number, &format!("{names} || [ $? = 9 ]"));
            (answers == expected).then_some(()).ok_or(answers)
        },
    );
}

/// Waits until the first router is right, and the status has no problem.
#[track_caller]
fn until_no_problem(node: &Machine) {
    wait_for("the status has no problem", || {
        let status = node.json("router-hosts status -f json");
        if status["routers"][0]["state"] == "right" && status["problems"][0].is_null() {
            return Ok(());
        }
        Err(format!("{} {}", status["problems"], status["routers"]))
    });
}

/// Waits until the copy of the first router has this fault.
#[track_caller]
fn until_fault(node: &Machine, expected: impl Into<Value>) {
    let expected = expected.into();
    wait_for(&format!("the copy has the fault {expected}"), || {
        let listed = node.json("router-hosts router list -f json");
        let value = listed[0]["copy"].get("fault");
        (value == Some(&expected))
            .then_some(())
            .ok_or(listed.to_string())
    });
}

#[track_caller]
fn until(poll: impl FnMut() -> Result<String, String>) {
    wait_for("the router has the expected files", poll);
}

/// Ends the receiver. Its subshells have the same name, and may be gone before the signal.
const END_SESSION: &str =
    "pids=$(pidof receiver); for pid in $pids; do kill $pid || [ ! -e /proc/$pid ]; done";

/// Makes the last change of the hosts old.
const SETTLE: &str = "echo -999 >/var/run/router-hosts-copy/changed";

const HOME: &str = "/etc/router-hosts-copy";

/// Moves `/etc` to a file system of 256 KiB.
const SMALL_FLASH: &str = "cp -a /etc /tmp/flash; mount -t tmpfs -o size=256k,mode=755 tmpfs /etc; cp -a /tmp/flash/. /etc";
