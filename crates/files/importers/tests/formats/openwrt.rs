use importers::Program;

use crate::check;

const LAN: &str = "config dnsmasq\n option domain lan\n option expandhosts 1\n";

#[test]
fn names_are_those_that_openwrt_answers() {
    let with_lan = |text: &str| format!("{LAN}{text}");
    for (text, expected) in [
        (
            "config domain\n option name nas\n option ip 10.0.0.5",
            "10.0.0.5 nas.lan nas",
        ),
        (
            "config domain\n option name 'nas www.lan'\n option ip '10.0.0.5'",
            "10.0.0.5 nas.lan nas www.lan",
        ),
        (
            "config domain\n list name nas\n list name www\n option ip 10.0.0.5",
            "10.0.0.5 nas.lan nas www.lan www",
        ),
        (
            "config host nas\n option name \"nas\"\n option ip 10.0.0.5\n option dns 1\n list mac 02:00:00:00:00:05",
            "10.0.0.5 nas.lan nas",
        ),
        (
            "config hostrecord\n list name nas.lan\n list ip 10.0.0.5",
            "10.0.0.5 nas.lan",
        ),
        (
            "config 'domain'\r\n\toption\t'name'\t'n'a\"s\" ; option ip 10.0.0.5 # 10.0.0.6",
            "10.0.0.5 nas.lan nas",
        ),
        (
            "config domain\n option name na\\\ns\n option ip \"10.0\\.0.5\"",
            "10.0.0.5 nas.lan nas",
        ),
    ] {
        let (hosts, left_out) = crate::read(Program::OpenWrt, with_lan(text));
        assert_eq!(hosts, [expected], "{text}");
        assert_eq!(left_out, [""; 0], "{text}");
    }
    check(
        Program::OpenWrt,
        &[(
            "config domain\n option name nas\n option ip 10.0.0.5\nconfig dnsmasq\n option domain lan",
            &["10.0.0.5 nas nas.lan"],
            &[],
        )],
    );
}

#[test]
fn other_records_are_listed() {
    check(
        Program::OpenWrt,
        &[
            (
                "config host\n option name nas\n option ip 10.0.0.5\n option enable 0",
                &[],
                &["1: config host nas 10.0.0.5: it is disabled"],
            ),
            (
                "config host\n option name nas\n option mac 02:00:00:00:00:05",
                &[],
                &["1: config host nas 02:00:00:00:00:05: the reservation is not"],
            ),
            (
                "config host\n option ip 10.0.0.5",
                &[],
                &["1: config host 10.0.0.5: it has no name"],
            ),
            (
                "config host\n option name nas\n option hostid 5",
                &[],
                &["1: config host nas: its address is not in the file"],
            ),
            (
                "config cname\n option cname a.lan\n option target b.lan",
                &[],
                &["1: a.lan b.lan: `b.lan` has no address"],
            ),
            (
                "config mxhost\n option domain lan\n option relay nas.lan",
                &[],
                &["1: config mxhost lan nas.lan: a hosts"],
            ),
            (
                "config dnsmasq\n list addnhosts /etc/hosts.lan",
                &[],
                &["1: addnhosts /etc/hosts.lan: it refers"],
            ),
            (
                "config domain\n option name 'nas\n",
                &[],
                &[
                    "1: config domain: it has no address",
                    "2: option name 'nas: it cannot be read",
                ],
            ),
            (
                "option name nas\nconfig domain",
                &[],
                &["1: option name nas: it cannot be read", "2: "],
            ),
        ],
    );
}

#[test]
fn a_host_gets_the_domain_of_each_instance_that_reads_it() {
    let instances =
        "config dnsmasq main\n option domain lan\nconfig dnsmasq guest\n option domain guest\n";
    let cases: [(_, &[&str], &[&str]); 4] = [
        ("option instance guest", &["10.0.0.7 tv.guest tv"], &[]),
        ("option instance main", &["10.0.0.7 tv.lan tv"], &[]),
        ("", &["10.0.0.7 tv.lan tv tv.guest"], &[]),
        (
            "option instance gone",
            &[],
            &["5: config host tv 10.0.0.7 02:00:00:00:00:07: it cannot be read: no section"],
        ),
    ];
    for (option, hosts, left_out) in cases {
        let text = format!(
            "{instances}config host\n option name tv\n option ip 10.0.0.7\n list mac 02:00:00:00:00:07\n {option}"
        );
        check(Program::OpenWrt, &[(&text, hosts, left_out)]);
    }
    let shown = "dhcp.@dnsmasq[0]=dnsmasq\ndhcp.@dnsmasq[0].domain='lan'\ndhcp.@dnsmasq[0].readethers='1'\n\
                 dhcp.tv=host\ndhcp.tv.name='tv'\ndhcp.tv.ip='10.0.0.7'\ndhcp.tv.instance='cfg01411c'\n\
                 dhcp.tv.mac='02:00:00:00:00:07'\n";
    let ethers = ["1: readethers, for /etc/ethers: it refers to other files"];
    check(
        Program::OpenWrt,
        &[(shown, &["10.0.0.7 tv.lan tv"], &ethers)],
    );
}

#[test]
fn the_options_after_a_mistyped_section_do_not_join_the_one_before() {
    let text = "config domain\n option name nas\n option ip 10.0.0.5\nconfg domain\n option name tv\n option ip 10.0.0.7";
    let left_out = [
        "4: confg domain",
        "5: option name tv",
        "6: option ip 10.0.0.7",
    ];
    check(Program::OpenWrt, &[(text, &["10.0.0.5 nas"], &left_out)]);
}
