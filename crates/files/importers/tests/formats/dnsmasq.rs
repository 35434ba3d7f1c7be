use importers::Program;

use crate::check;

#[test]
fn names_are_those_that_dnsmasq_answers() {
    check(
        Program::Dnsmasq,
        &[
            ("host-record=nas.lan,10.0.0.5", &["10.0.0.5 nas.lan"], &[]),
            (
                "host-record=nas.lan,nas,10.0.0.5,fd00::5,600",
                &["10.0.0.5 nas.lan nas", "fd00::5 nas.lan nas"],
                &[],
            ),
            // dnsmasq keeps the last address.
            (
                "host-record=nas.lan,10.0.0.5,10.0.0.6",
                &["10.0.0.6 nas.lan"],
                &["1: 10.0.0.5 nas.lan: the program answers from another record"],
            ),
            // Devices have a short and a long name.
            (
                "domain=lan\ndhcp-host=02:00:00:00:00:05,nas,10.0.0.5,infinite",
                &["10.0.0.5 nas.lan nas"],
                &[
                    "2: dhcp-host=02:00:00:00:00:05,nas,10.0.0.5,infinite: it is imported only in part",
                ],
            ),
            (
                "domain=lan\ndhcp-fqdn\ndhcp-host=2:0:0:0:0:5,nas.lan,10.0.0.5",
                &["10.0.0.5 nas.lan"],
                &[],
            ),
            (
                "dhcp-host=02:*:*:*:*:*,nas,10.0.0.5,12h",
                &["10.0.0.5 nas"],
                &["1: dhcp-host=02:*:*:*:*:*,nas,10.0.0.5,12h: the reservation is not"],
            ),
            // Other short names are completed, too, and stay the reverse name.
            (
                "domain=lan\nhost-record=nas,10.0.0.5\ncname=photos,nas",
                &["10.0.0.5 nas nas.lan photos photos.lan"],
                &[],
            ),
            (
                "domain=lan\nhost-record=nas,10.0.0.5\nhost-record=nas.lan,10.0.0.6",
                &["10.0.0.5 nas", "10.0.0.6 nas.lan"],
                &[],
            ),
            (
                "cname=photos,nas\nhost-record=nas,10.0.0.5",
                &["10.0.0.5 nas photos"],
                &[],
            ),
            // The kinds of settings have an order of their own, and the domain may be the last one.
            (
                "address=/c.lan/10.0.0.3\ndhcp-host=2:0:0:0:0:2,b,10.0.0.2\nhost-record=a.lan,10.0.0.1\n\
                 address=/d.lan/10.0.0.4\nhost-record=e,10.0.0.5\ndomain=lan",
                &[
                    "10.0.0.1 a.lan",
                    "10.0.0.5 e e.lan",
                    "10.0.0.2 b.lan b",
                    "10.0.0.3 c.lan",
                    "10.0.0.4 d.lan",
                ],
                &[
                    "1: /c.lan/10.0.0.3: only the name itself",
                    "4: /d.lan/10.0.0.4: only the name itself",
                ],
            ),
            // A domain may be for a range only.
            (
                "domain=guests.lan,10.9.0.0/16\ndomain=lan\ndomain=lab.lan,10.8.0.1,10.8.0.9\n\
                 dhcp-host=2:0:0:0:0:a,a,10.9.1.1\ndhcp-host=2:0:0:0:0:b,b,10.0.0.1\n\
                 dhcp-host=2:0:0:0:0:c,c,10.8.0.9\ndhcp-host=2:0:0:0:0:d,d,10.8.0.10",
                &[
                    "10.9.1.1 a.guests.lan a",
                    "10.0.0.1 b.lan b",
                    "10.8.0.9 c.lab.lan c",
                    "10.8.0.10 d.lan d",
                ],
                &[],
            ),
            // A setting `address` defines only the names that the others do not, and no reverse name.
            (
                "address=/nas.lan/10.0.0.9\naddress=/nas.lan/fd00::9\naddress=/www.lan/10.0.0.5\n\
                 host-record=nas.lan,10.0.0.5",
                &["10.0.0.5 nas.lan", "fd00::9 nas.lan", "10.0.0.5 www.lan"],
                &[
                    "1: /nas.lan/10.0.0.9: only the name itself",
                    "1: 10.0.0.9 nas.lan: the program answers from another record",
                    "2: /nas.lan/fd00::9: only the name itself",
                    "3: /www.lan/10.0.0.5: only the name itself",
                ],
            ),
            (
                "address=/x.lan/#",
                &["0.0.0.0 x.lan", ":: x.lan"],
                &["1: /x.lan/#: only the name"],
            ),
            (
                "cname=a.lan,b.lan,nas.lan,60\ncname=c.lan,a.lan\nhost-record=nas.lan,10.0.0.5",
                &["10.0.0.5 nas.lan a.lan b.lan c.lan"],
                &[],
            ),
        ],
    );
}

#[test]
fn other_records_are_listed() {
    check(
        Program::Dnsmasq,
        &[
            (
                "address=/#/10.0.0.5",
                &[],
                &["1: /#/10.0.0.5: a hosts file has no wildcards"],
            ),
            (
                "address=/*.lan/10.0.0.5",
                &[],
                &["1: /*.lan/10.0.0.5: a hosts file has no wildcards"],
            ),
            (
                "address=/ads.example/",
                &[],
                &["1: ads.example: it keeps a domain local"],
            ),
            (
                "address=10.0.0.5",
                &[],
                &["1: address=10.0.0.5: it cannot be read"],
            ),
            (
                "address=/nas.lan/10.0.0.300",
                &[],
                &["1: 10.0.0.300 nas.lan: `10.0.0.300`"],
            ),
            (
                "host-record=nas.lan",
                &[],
                &["1: host-record=nas.lan: it has no address"],
            ),
            (
                "host-record=10.0.0.5",
                &[],
                &["1: 10.0.0.5: it has no name"],
            ),
            (
                "host-record=nas.lan,10.0.0.05",
                &[],
                &["1: 10.0.0.05 nas.lan: `10.0.0.05`"],
            ),
            (
                "dhcp-host=nas",
                &[],
                &["1: dhcp-host=nas: it has no address"],
            ),
            (
                "dhcp-host=02:00:00:00:00:05,10.0.0.5",
                &[],
                &["1: dhcp-host=02:00:00:00:00:05,10.0.0.5: the reservation is not"],
            ),
            (
                "dhcp-host=02:00:00:00:00:05,nas,10.0.0.5,ignore",
                &[],
                &[
                    "1: dhcp-host=02:00:00:00:00:05,nas,10.0.0.5,ignore: it makes the DHCP server ignore",
                ],
            ),
            (
                "dhcp-host=id:01:02,nas,[::5]",
                &[],
                &["1: dhcp-host=id:01:02,nas,[::5]: its address is not in the file"],
            ),
            (
                "dhcp-host=nas,10.0.0.5,[fd00::5]",
                &["10.0.0.5 nas", "fd00::5 nas"],
                &["1: dhcp-host=nas,10.0.0.5,[fd00::5]: the reservation is not"],
            ),
            (
                "cname=a.lan,b.lan\ncname=b.lan,a.lan",
                &[],
                &[
                    "1: a.lan b.lan: `b.lan` has no address",
                    "2: b.lan a.lan: `a.lan` has no address",
                ],
            ),
            (
                "cname=*.lan,nas.lan\nhost-record=nas.lan,10.0.0.5",
                &["10.0.0.5 nas.lan"],
                &["1: *.lan nas.lan: a hosts file has no wildcards"],
            ),
            (
                "server=/corp.example/10.0.0.1",
                &[],
                &["1: server=/corp.example/10.0.0.1: a hosts"],
            ),
            (
                "txt-record=lan,\"a, # b\"",
                &[],
                &["1: txt-record=lan,\"a, # b\": a hosts file"],
            ),
            (
                "interface-name=router.lan,eth0",
                &[],
                &["1: interface-name=router.lan,eth0: its"],
            ),
            (
                "conf-dir=/etc/dnsmasq.d",
                &[],
                &["1: conf-dir=/etc/dnsmasq.d: it refers to other"],
            ),
            (
                "host-record=\"nas.lan,10.0.0.5",
                &[],
                &["1: host-record=\"nas.lan,10.0.0.5: it cannot"],
            ),
            // Only settings: nothing is lost.
            (
                "domain=lan\nlocal=/lan/\nlocal=//\ncache-size=100\nno-resolv\n# a=b",
                &[],
                &[],
            ),
            (
                "local=/lan/\nhost-record=nas.lan,10.0.0.5",
                &["10.0.0.5 nas.lan"],
                &[],
            ),
            (
                "local=/an/\nhost-record=nas.lan,10.0.0.5",
                &["10.0.0.5 nas.lan"],
                &["1: an: it keeps a domain local"],
            ),
        ],
    );
}

#[test]
fn a_line_is_read_as_dnsmasq_reads_it() {
    let plain: &[&str] = &["10.0.0.5 nas.lan"];
    let cases: [(&str, &[&str]); 6] = [
        ("host-record=nas.lan,10.0.0.5", plain),
        ("--host-record=nas.lan,10.0.0.5", plain),
        ("  host-record = nas.lan , 10.0.0.5", plain),
        (
            "\thost-record\t=\tNAS.Lan.,10.0.0.5\t# in the hall, 10.0.0.6",
            &["10.0.0.5 nas.lan # in the hall, 10.0.0.6"],
        ),
        // A `#` begins a comment only after a blank.
        ("host-record=\"nas.lan\",10.0.0.5#", &[]),
        (
            "host-record=\"nas.lan,10.0.0.5\" #\"",
            &["10.0.0.5 nas.lan # \""],
        ),
    ];
    for (line, expected) in cases {
        let (hosts, _) = crate::read(Program::Dnsmasq, line);
        assert_eq!(hosts, expected, "{line}");
    }
}

#[test]
fn a_lease_has_a_name_or_is_listed() {
    let leases = "1766313600 02:00:00:00:00:05 10.0.0.5 NAS *\n0 02:00:00:00:00:06 10.0.0.6 * *\n\
                  duid 00:01\n1766313600 1 fd00::5 nas 00:01\n";
    check(
        Program::Dnsmasq,
        &[(
            leases,
            &["10.0.0.5 nas", "fd00::5 nas"],
            &["2: 0 02:00:00:00:00:06 10.0.0.6 * *: it has no name"],
        )],
    );
}

#[test]
fn a_domain_applies_to_its_addresses_or_is_listed() {
    for (scope, host, listed) in [
        (
            "eth1",
            "10.0.0.1 a.lan a",
            &["2: domain=iot.lan,eth1: the names of these devices"][..],
        ),
        ("10.0.0.1", "10.0.0.1 a.iot.lan a", &[]),
        ("10.0.0.0/24,local", "10.0.0.1 a.iot.lan a", &[]),
    ] {
        let text = format!("domain=lan\ndomain=iot.lan,{scope}\ndhcp-host=2:0:0:0:0:1,10.0.0.1,a");
        check(Program::Dnsmasq, &[(&text, &[host], listed)]);
    }
}

#[test]
fn a_host_gets_the_comment_at_the_end_of_its_line() {
    for entry in [
        "host-record=tv,10.0.0.5",
        "dhcp-host=02:00:00:00:00:05,tv,10.0.0.5",
        "address=/tv/10.0.0.5",
    ] {
        let (hosts, _) = crate::read(Program::Dnsmasq, format!("{entry} # living room"));
        assert_eq!(hosts, ["10.0.0.5 tv # living room"], "{entry}");
    }
}
