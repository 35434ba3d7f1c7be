//! `migrate --router` and `router remove --keep-names`, through the user's login.

mod interruptions;

use super::*;

#[test]
fn the_entries_of_a_router_move_and_return_without_new_rights_for_the_key() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = with_entries(&switch);
    router.add(&node);
    let rights = format!("cat /etc/dropbear/authorized_keys {HOME}/receiver {HOME}/setup");
    let earlier_rights = router.run(&rights);
    let earlier_files = router.run(OWN_FILES);
    let migrate = |flags: &str| {
        let report = node.json(&format!(
            "{TYPING} router-hosts migrate --router 192.168.1.2 {flags} -f json"
        ));
        assert_eq!(
            first_reply(&node, "proxmox mobile.lan wiki.apps.lan"),
            "192.168.1.5 phone.lan. 192.168.1.120 192.168.1.9"
        );
        report["state"].clone()
    };

    node.until(
        "router-hosts status -f table | grep 'the router .* lacks.*apps.lan, mobile.lan, proxmox'",
    );
    assert_eq!(migrate("--dry-run"), "planned");
    assert_eq!(router.run(OWN_FILES), earlier_files);
    assert_eq!(migrate("--yes"), "migrated");
    assert_eq!(
        router.run(&format!("{OWN_FILES} | grep -v '^#'")),
        "conf-file=/etc/more.conf\naddress=/ads.example/\ndhcp-host=02:00:00:00:00:11,192.168.1.11\n"
    );
    until_answers(&node, 11, "proxmox.lan", "192.168.1.5");
    assert_eq!(migrate("--yes"), "nothing_to_do");
    wait_for("the router has no names of its own", || {
        let status = node.run("router-hosts status -f json");
        if status.contains("NAMES_UNSHARED") {
            return Err(status);
        }
        Ok(())
    });

    // The copy has the CNAME now, and dnsmasq would not start with both.
    assert_eq!(migrate("--undo --yes"), "undone");
    assert_eq!(router.run(OWN_FILES), earlier_files);
    until_answers(&node, 11, "proxmox.lan", "");
    assert_eq!(router.run(&rights), earlier_rights);
    router.run("test ! -e /run-me");
}

#[test]
fn dns_follow_brings_the_migrated_entries_of_a_router_back() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = with_entries(&switch);
    let earlier_files = router.run(OWN_FILES);
    router.add(&node);
    node.run(&format!(
        "{TYPING} router-hosts migrate --router 192.168.1.2 --yes"
    ));

    let follow = format!("{TYPING} router-hosts dns follow --router 192.168.1.2");
    let printed = node.run(&format!("{follow} --yes"));
    assert!(
        printed.contains("migrate --router 192.168.1.2 --undo"),
        "{printed}"
    );
    let (shown, succeeded) = node.type_in(&follow);
    assert!(succeeded && shown.contains("Keep editing"), "{shown}");
    assert_eq!(router.run(OWN_FILES), earlier_files);
    node.run("router-hosts host get proxmox.lan | grep applied-by:resolver=router");
}

#[test]
fn a_followed_router_hands_its_names_over_at_a_migration_and_at_its_removal() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = with_entries(&switch);
    let earlier_files = router.run(OWN_FILES);
    router.trust_at(&node);
    node.fails(
        "router-hosts router add 192.168.1.2 --kind unifi --follow",
        &["needs a router with a copy"],
    );
    node.run(&format!("{} --entries read-only", router.add_command()));
    assert_eq!(router.run(OWN_FILES), earlier_files);
    let edit = "router-hosts host update proxmox.lan --comment mine";
    node.fails(edit, &["lives in the router 192.168.1.2"]);

    let migrate = format!("{TYPING} router-hosts migrate --router 192.168.1.2 --yes");
    node.run(&format!("{migrate}; {edit}"));
    node.run(&format!("{migrate} --undo"));
    node.fails("router-hosts host delete proxmox.lan", &["lives in"]);

    node.run("router-hosts router remove 192.168.1.2 --drop-names");
    node.until("router-hosts host update proxmox.lan --comment ours");
    until_answers(&node, 11, "proxmox.lan", "192.168.1.5");
    node.run("router-hosts dns follow --router 192.168.1.2 --off");
}

#[test]
fn the_offered_migration_completes_short_names_as_the_generated_settings_do() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = Router::boot(&switch, 2);
    router.run(
        r"printf '192.168.1.8 nas\nfd00:1::8 nas\n' >/etc/hosts
        echo cname=files.lan,nas.lan >/etc/dnsmasq.conf; /etc/init.d/dnsmasq restart",
    );
    router.trust_at(&node);
    node.run("router-hosts host add lan 192.168.1.9");
    // On a node, the command would offer following.
    let said = node.run(&format!(
        r"mv /etc/router-hosts/node.toml /tmp
        printf '\n\n' | {TYPING} script -qec 'router-hosts router add 192.168.1.2 --kind openwrt -f table' /dev/null
        mv /tmp/node.toml /etc/router-hosts"
    ));
    assert!(
        said.contains("\r\n\r\nThe router has names of its own.") && said.contains("no difference"),
        "{said}"
    );
    assert!(said.contains("names of the cluster: lan"), "{said}");
    assert_eq!(first_reply(&node, "files.lan AAAA"), "fd00:1::8");

    // A newer entry wins over the one that returns.
    router.run("echo host-record=nas.lan,fd00:1::88 >>/etc/dnsmasq.conf");
    let said = node.run(&format!(
        "{TYPING} router-hosts migrate --router 192.168.1.2 --undo --yes -f table"
    ));
    assert_eq!(first_reply(&node, "nas.lan AAAA"), "fd00:1::88");
    assert!(said.contains("`fd00:1::8 nas` does not return"), "{said}");
    node.run("grep -x 'fd00:1::8 nas' /etc/entries-before-router-hosts.txt");
}

#[test]
fn a_second_try_leaves_a_lease_of_the_router_its_name() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = with_entries(&switch);
    router.run("echo address=/cam.lan/192.168.1.120 >>/etc/more.conf; /etc/init.d/dnsmasq restart");
    router.add(&node);
    node.run(&format!(
        "{TYPING} router-hosts migrate --router 192.168.1.2 --yes -f table >&2"
    ));
    router.run("grep ^address=/cam /etc/more.conf; grep '^# moved.*proxmox' /etc/hosts");
    assert_eq!(first_reply(&node, "phone.lan"), "192.168.1.120");
}

#[test]
fn ctrl_c_rolls_back_although_it_ends_the_ssh_client() {
    let switch = Switch::boot();
    let node = first_node(&switch);
    let router = with_entries(&switch);
    router.add(&node);
    let earlier_files = router.run(OWN_FILES);
    node.run(&format!(
        "{TYPING} setsid env --default-signal=INT router-hosts migrate --router 192.168.1.2 --yes -f json >/tmp/said 2>&1 &
        echo $! >/tmp/group"
    ));
    until(|| router.try_run("[ $(sed '/^#/d' /etc/hosts /etc/more.conf | wc -l) = 0 ]"));
    node.run("kill -s INT -- -$(cat /tmp/group)");

    node.until("cat /tmp/said >&2; grep -q rolled_back /tmp/said");
    assert_eq!(router.run(OWN_FILES), earlier_files);
    assert_eq!(first_reply(&node, "proxmox.lan"), "192.168.1.5");
    until_answers(&node, 11, "proxmox.lan", "");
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
