use super::*;

#[test]
fn the_dns_servers_of_devices_are_those_of_option_6_with_any_tag() {
    let servers = |lines: &str| {
        Settings::of_file(&format!("dhcp-range=10.0.0.9,10.0.0.99\n{lines}")).dhcp_dns_servers()
    };
    let given = Some(vec![Ipv4Addr::new(10, 0, 0, 53)]);
    for line in [
        "dhcp-option=lan,6,10.0.0.53",
        "dhcp-option-force=tag:a, option:dns-server, 10.0.0.53",
    ] {
        assert_eq!(servers(line), given, "{line}");
    }
    for line in [
        "dhcp-option=3,10.0.0.1",
        "dhcp-option=23,6",
        "dhcp-option=option6:dns-server,[fd00::53]",
    ] {
        assert_eq!(servers(line), Some(Vec::new()), "{line}");
    }
    assert_eq!(servers("dhcp-optsfile=/etc/options"), None);
    let tagged =
        "dhcp-range=lan,10.0.0.9,10.0.0.99\ndhcp-option=lan,6,10.0.0.53\ndhcp-option=6,10.0.0.1";
    assert_eq!(Settings::of_file(tagged).dhcp_dns_servers(), given);
    assert_eq!(
        Settings::of_file("dhcp-option=6,10.0.0.53").dhcp_dns_servers(),
        None
    );
}

#[test]
fn a_file_and_the_arguments_give_the_same_settings() {
    let file = "# no-resolv\r\nport = 54 # not 53\nno-hosts\nserver=10.0.0.1#5353\nserver=/A.lan/b.lan/\n\
                    addn-hosts=\"/tmp/hosts\"\nresolv-file=/r\n";
    let arguments = "dnsmasq -x /run/pid -p54 -h --server 10.0.0.1#5353 -S /A.lan/b.lan/ --addn-hosts=/tmp/hosts -r /r";
    for settings in [
        Settings::of_file(file),
        Settings::of_arguments(arguments.split(' ')),
    ] {
        assert_eq!(settings.address(), "127.0.0.1:54".parse().ok());
        assert!(settings.reads(Path::new("/tmp/hosts/router-hosts")));
        assert!(!settings.reads(Path::new("/etc/hosts")));
        assert!(!settings.is_on(Switch::NoResolv));
        assert!(
            settings
                .paths_of(PathOption::ResolvFile)
                .eq([Path::new("/r")])
        );
        assert!(settings.servers().eq("10.0.0.1:5353".parse().ok()));
        let local = |domain: &str| Rule {
            domain: domain.into(),
            server: None,
        };
        assert_eq!(settings.rules(), [local("a.lan"), local("b.lan")]);
    }
}

#[test]
fn the_address_is_one_at_which_dnsmasq_listens() {
    for (text, address) in [
        ("", "127.0.0.1:53"),
        ("listen-address=10.0.0.2", "10.0.0.2:53"),
        ("listen-address=10.0.0.2,::1,127.0.0.2", "127.0.0.2:53"),
        ("listen-address=10.0.0.2\ninterface=eth1", "127.0.0.1:53"),
        ("port=0", "none"),
    ] {
        let found = Settings::of_file(text).address();
        assert_eq!(found, address.parse().ok(), "{text}");
    }
}

#[test]
fn the_version_is_that_of_dnsmasq_also_in_pi_hole() {
    for (printed, expected) in [
        (
            "Dnsmasq version 2.85  Copyright (c) 2000-2021",
            Some((2, 85)),
        ),
        ("Dnsmasq version 2.100rc1", Some((2, 100))),
        (
            "Version: v6.4.1\nVersion: pi-hole-v2.92test21\n",
            Some((2, 92)),
        ),
        ("Dnsmasq version pi-hole-2.81", Some((2, 81))),
        ("Dnsmasq version UNKNOWN  Copyright. 5", None),
        ("", None),
    ] {
        assert_eq!(version(printed), expected, "{printed}");
    }
}

#[test]
fn a_directory_includes_files_by_their_ends() {
    for (name, filters, expected) in [
        ("a.conf", &[][..], true),
        ("a.conf~", &[], false),
        (".a.conf", &[], false),
        ("a.dpkg-old", &[".dpkg-new", ".dpkg-old"], false),
        ("a.conf", &["*.conf"], true),
        ("README", &["*.conf"], false),
    ] {
        assert_eq!(is_included(name, filters), expected, "{name} {filters:?}");
    }
}

#[test]
fn dnsmasq_listens_at_an_address_that_it_names_or_finds_on_an_interface() {
    for (lines, expected) in [
        ("", true),
        ("interface=eth0 bind-dynamic", true),
        ("interface=eth0 bind-interfaces", false),
        ("listen-address=127.0.0.1,10.0.0.2", false),
        ("listen-address=10.0.0.2 interface=lo", false),
        ("listen-address=127.0.0.1 interface=eth0", true),
        ("listen-address=10.0.0.2,10.0.0.53 bind-dynamic", true),
        ("listen-address=0.0.0.0 bind-interfaces", true),
    ] {
        let settings = Settings::of_file(&lines.replace(' ', "\n"));
        assert_eq!(
            settings.would_listen_at([10, 0, 0, 53].into()),
            expected,
            "{lines}"
        );
    }
}

#[test]
fn a_range_of_dnsmasq_ends_at_its_second_address() {
    for (range, has_it) in [
        ("set:lan,192.168.1.50,192.168.1.150,255.255.255.0,12h", true),
        ("192.168.1.100, 192.168.1.150", false),
        ("192.168.1.0,static,255.255.255.0", false),
        ("::,constructor:eth0,ra-only", false),
    ] {
        assert_eq!(
            Settings::of_file(&format!("dhcp-range={range}"))
                .pool_with(Ipv4Addr::new(192, 168, 1, 53))
                .is_some(),
            has_it,
            "{range}"
        );
    }
}

#[test]
fn an_option_with_an_unmounted_path_stays_and_names_no_file_of_this_machine() {
    let text =
        "# Copied.\nservers-file=/var/servers\nconf-dir=/etc/more,*.conf\naddn-hosts=/var/hosts";
    let settings = Settings::of_file_at(Path::new("/main"), text)
        .with_paths(|path| Some(Path::new("/srv").join(path.strip_prefix("/etc").ok()?)));

    let kept = settings.servers_files().next().unwrap();
    assert!(kept.is_unmounted());
    assert_eq!(kept.to_string(), "servers-file=/var/servers");
    assert_eq!(kept.place().unwrap().to_string(), "/main:2");
    assert!(settings.has_other_servers_file(Path::new("/own")));
    assert!(!settings.reads(Path::new("/var/hosts")));
    assert!(settings.paths().eq([Path::new("/srv/more")]));
    assert!(
        settings
            .directories()
            .eq([(Path::new("/srv/more"), vec!["*.conf"])])
    );
}

#[test]
fn a_rule_for_a_server_is_found_in_any_spelling() {
    let server = "10.0.0.2:53".parse().unwrap();
    for (line, expected) in [
        ("server=/lan/10.0.0.2#53", true),
        ("server=/home/LAN/10.0.0.2", true),
        ("server=/lan/10.0.0.2#54", false),
        ("server=/*.lan/10.0.0.2", false),
        ("address=/lan/10.0.0.2", false),
    ] {
        assert_eq!(
            Settings::of_file(line).forwards_to("lan", server),
            expected,
            "{line}"
        );
    }
}
