//! A router with entries of its own is followed and removed, through the user's login.

use super::*;

#[test]
fn a_followed_router_hands_its_names_over_at_its_removal() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = with_entries(&switch);
    let earlier_files = router.run(OWN_FILES);
    router.trust_at(&node);
    node.fails(
        "router-hosts router add 192.168.1.2 --kind unifi --entries follow",
        &["needs a router with a copy"],
    );
    node.run(&format!("{} --entries read-only", router.add_command()));
    assert_eq!(router.run(OWN_FILES), earlier_files);
    let edit = "router-hosts host update proxmox.lan --comment mine";
    node.fails(edit, &["lives in the router 192.168.1.2"]);

    node.run("router-hosts router remove 192.168.1.2 --drop-names");
    node.until("router-hosts host update proxmox.lan --comment ours");
    until_answers(&node, 11, "proxmox.lan", "192.168.1.5");
    node.run("router-hosts dns follow --router 192.168.1.2 --off");
}

#[test]
fn following_completes_short_names_as_the_generated_settings_do() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.run(
        r"printf '192.168.1.8 nas\nfd00:1::8 nas\n' >/etc/hosts
        echo cname=files.lan,nas.lan >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart",
    );
    router.trust_at(&node);
    node.run(&format!("{} --entries read-only", router.add_command()));
    node.run("router-hosts host get nas.lan@fd00:1::8 | grep files.lan");
    assert!(first_reply(&node, "files.lan AAAA").ends_with("fd00:1::8"));
}

#[test]
fn a_removed_router_keeps_the_names_and_starts_with_its_own_static_lease() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let mut router = with_entries(&switch);
    node.run(
        "router-hosts host add attic.lan 192.168.1.11 --mac 02:00:00:00:00:11
        router-hosts host add tv 192.168.1.7 --mac 02:00:00:00:00:07
        router-hosts record add files.lan CNAME nas.lan
        router-hosts record add '*.media.lan' A 192.168.1.6",
    );
    let names = "tv.lan files.lan films.media.lan";
    let answers = "192.168.1.7 nas.lan. 192.168.1.8 192.168.1.6";
    // The records come last, with a restart of dnsmasq.
    let add_router = || {
        router.add(&node);
        until_answers(&node, 2, names, answers);
        until(|| router.try_run("test -e /var/run/router-hosts-copy/recorded"));
    };
    add_router();
    let remove = "router-hosts router remove 192.168.1.2";
    let printed = node.run(&format!("{remove} --drop-names -f table"));
    let leases: Vec<_> = printed
        .lines()
        .filter(|line| line.starts_with("dhcp-host"))
        .collect();
    assert_eq!(leases, ["dhcp-host=02:00:00:00:00:07,192.168.1.7"]);

    add_router();
    node.fails(
        &format!("{TYPING} DROPBEAR_PASSWORD=mistyped {remove} --keep-names"),
        &["refused the login"],
    );
    let said = node.run(&format!("{TYPING} {remove} -f table"));
    assert!(said.contains("no difference"), "{said}");

    router.reboot();
    assert_eq!(dig(&node, 2, names), answers);
    router.run(&format!(
        "test ! -e {HOME}; grep -x {} /var/etc/dnsmasq.conf.main",
        leases[0]
    ));
}

#[test]
fn a_failed_restart_leaves_the_router_with_its_copy_although_no_node_reaches_it() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = with_entries(&switch);
    node.run("router-hosts record add files.lan CNAME nas.lan");
    router.add(&node);
    until(|| router.try_run("test -e /var/run/router-hosts-copy/recorded"));
    router.run(&format!(
        "sed -i 1d /etc/dropbear/authorized_keys; {END_SESSION}
        rm /etc/hosts
        sed -i '/^start()/a ! grep -q files.lan /etc/config/dhcp || return' /etc/init.d/dnsmasq"
    ));
    let files =
        format!("test ! -e /etc/hosts && cat /etc/config/dhcp /etc/dnsmasq.conf {HOME}/records");
    let earlier_files = router.run(&files);

    node.fails(
        &format!("{TYPING} router-hosts router remove 192.168.1.2 --keep-names"),
        &["cannot restart dnsmasq"],
    );
    assert_eq!(router.run(&files), earlier_files);
    assert_eq!(dig(&node, 2, "files.lan"), "nas.lan. 192.168.1.8");
    node.run("router-hosts router list | grep -F 192.168.1.2");
}

/// The answers of the router. A query without a reply is repeated: late records may restart dnsmasq once more.
fn first_reply(node: &Machine, names: &str) -> String {
    wait_for("the router replies", || {
        let printed = dig(node, 2, &format!("{names} || [ $? = 9 ]"));
        if printed.contains(";;") {
            return Err(printed);
        }
        Ok(printed)
    })
}

fn with_entries(switch: &Switch) -> Router {
    let router = Router::boot(switch, 2);
    router.run(
        r##"mkdir /etc/config
        printf '%s\n' 'config dnsmasq' 'option domain lan' 'option local /lan/' 'option expandhosts 1' >/etc/config/dhcp
        echo '0 02:00:00:00:00:01 192.168.1.120 phone *' >/tmp/dhcp.leases
        echo dhcp-range=192.168.1.100,192.168.1.199 >/etc/ranges
        printf '%s\n' "# Ann's \$(touch /run-me) \\n %s" '192.168.1.5 proxmox' >/etc/hosts
        printf '%s\n' conf-file=/etc/more.conf address=/ads.example/ dhcp-host=02:00:00:00:00:11,192.168.1.11 >/etc/dnsmasq.conf
        printf '%s\n' cname=mobile.lan,phone.lan address=/apps.lan/192.168.1.9 >/etc/more.conf
        /etc/init.d/dnsmasq restart"##,
    );
    router
}

const OWN_FILES: &str = "cat /etc/hosts /etc/dnsmasq.conf /etc/more.conf";
