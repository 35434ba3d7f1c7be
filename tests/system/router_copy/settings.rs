//! A router's own settings of dnsmasq and sshd are read as those programs read them.

use super::*;

#[test]
fn the_settings_of_a_router_are_read_as_dnsmasq_reads_them() {
    let switch = Switch::boot();
    let (node, router) = (first_node(&switch), Router::boot(&switch, 2));
    router.run(
        r#"mkdir /etc/more; echo ' conf-file = "/etc/first"' >/etc/dnsmasq.conf
        printf '%s\n' conf-dir=/etc/more conf-file=/etc/first >/etc/first
        printf '%s\n' '  dhcp-range=192.168.1.100,192.168.1.200' ' dhcp-host=02:00:00:00:00:01,192.168.1.61' \
            'dhcp-host = 02:00:00:00:00:02,192.168.1.62' '# dhcp-host=02:00:00:00:00:03,192.168.1.63' >/etc/more/dhcp"#,
    );
    router.add(&node);
    assert_eq!(
        router.run(&format!(
            "echo look | {HOME}/receiver | sed 's/^set *//' | grep -E '^(reserves|dhcp-(range|host) ?=)'"
        )),
        "reserves
dhcp-range=192.168.1.100,192.168.1.200
dhcp-host=02:00:00:00:00:01,192.168.1.61
dhcp-host = 02:00:00:00:00:02,192.168.1.62
"
    );
}

#[test]
fn arguments_and_quoted_values_are_settings_of_a_router() {
    let switch = Switch::boot();
    let (node, linux) = (first_node(&switch), linux(&switch, ""));
    let install = printed_lines(&node, "router-hosts router add 192.168.1.2 --kind dnsmasq");
    linux.run(&format!(
        r#"printf '%s\n' 'domain = "home"' "dhcp-leasefile=\"/run/pi's leases\" # mine" >/etc/dnsmasq.conf
        {install}
        systemctl stop dnsmasq; echo 0 02:00:00:00:00:01 10.0.0.7 tv >"/run/pi's leases"
        echo 'DNSMASQ_OPTS="-q -F10.0.0.5,10.0.0.9 --dhcp-host=tv,10.0.0.2"' >/etc/default/dnsmasq"#
    ));
    let state = format!("echo look | {HOME}/receiver | grep -E '^(lease|set (domain|dhcp-[rh]))'");
    let expected = "lease 0 02:00:00:00:00:01 10.0.0.7 tv\nset domain = \"home\"
set dhcp-range=10.0.0.5,10.0.0.9\nset dhcp-host=tv,10.0.0.2\n";
    assert_eq!(linux.run(&state), expected);
    linux.run(": >/etc/dnsmasq.conf; dnsmasq -x /run/dnsmasq/dnsmasq.pid --dhcp-range 10.0.0.5,10.0.0.9 -G tv,10.0.0.3");
    assert_eq!(
        linux.run(&state),
        "set dhcp-range=10.0.0.5,10.0.0.9\nset dhcp-host=tv,10.0.0.3\n"
    );
}

#[test]
fn only_changed_settings_need_a_restart_of_dnsmasq() {
    let switch = Switch::boot();
    let (node, linux) = (first_node(&switch), linux(&switch, ""));
    let install = printed_lines(&node, "router-hosts router add 192.168.1.2 --kind dnsmasq");
    let mine = "/etc/dnsmasq.d/mine.conf";
    linux.run(&format!(
        "echo dhcp-range=192.168.1.100,192.168.1.200 >{mine}\n{install}"
    ));
    // A start in the past, because a shell may compare whole seconds.
    linux.run("touch -d '-1 hour' /etc/dnsmasq.conf /etc/dnsmasq.d /etc/dnsmasq.d/* /run/dnsmasq/dnsmasq.pid");
    let needs_restart = |change: &str| {
        let state = linux.run(&format!("{change}\necho look | {HOME}/receiver"));
        state.contains("\nrestart\n")
    };
    assert!(!needs_restart(&install));
    assert!(!needs_restart(
        "touch /etc/dnsmasq.d/.mine.swp; rm /etc/dnsmasq.d/.mine.swp"
    ));
    assert!(needs_restart(&format!(
        "echo dhcp-host=tv,192.168.1.9 >>{mine}"
    )));
    assert!(!needs_restart("systemctl restart dnsmasq"));

    // Records that are not taken arrive before the receiver has seen this start.
    linux.run("touch -d '-2 hours' /etc/dnsmasq.conf /etc/dnsmasq.d /etc/dnsmasq.d/* /run/dnsmasq/dnsmasq.pid");
    assert!(!needs_restart(&format!(
        "printf 'records 2 0 a 1\\nx\\n' | {HOME}/receiver | grep 'failed sum'"
    )));
}

#[test]
fn the_key_goes_into_a_file_that_sshd_reads() {
    let switch = Switch::boot();
    let (node, linux) = (first_node(&switch), machine(&switch, 2));
    let install = printed_lines(&node, "router-hosts router add 192.168.1.2 --kind dnsmasq");
    linux.run(
        "echo ssh-ed25519 AAAA >/etc/ssh/ssh_host_ed25519_key.pub
        printf '#!/bin/sh\necho authorizedkeysfile $(cat /run/listed)\n' >/run/tools/sshd; chmod 755 /run/tools/sshd",
    );
    let files = "grep -rl router-hosts-copy /etc/ssh /root || true";
    for (listed, file) in [
        (
            "/etc/ssh/keys/%u %h/.ssh/authorized_keys",
            "/root/.ssh/authorized_keys\n",
        ),
        (".ssh/other .ssh/more", "/root/.ssh/other\n"),
        ("/etc/ssh/keys/%u", "/etc/ssh/keys/root\n"),
    ] {
        linux.run(&format!("echo {listed} >/run/listed\n{install}"));
        assert_eq!(linux.run(files), file);
    }
    let key = linux.run(
        "echo 'echo hostkey /run/ecdsa; echo hostkey /run/ed25519' >>/run/tools/sshd; cd /run
        for type in ecdsa ed25519; do ssh-keygen -q -N '' -t $type -f $type; done
        cut -d' ' -f1,2 ed25519.pub; rm ed25519.pub",
    );
    assert_eq!(linux.run(&install), format!("host key: {key}"));
    linux.fails(
        &format!("exec >&2; echo none >/run/listed\n{install}"),
        &["AuthorizedKeysFile none"],
    );
    linux.run(&format!("sh {HOME}/setup remove; test ! -e /etc/ssh/keys"));
    assert_eq!(linux.run(files), "");
}
