//! The lease file for the LuCI of an access point.

use hosts::failover::Site;

use super::*;
use crate::Devices;

fn devices(house: &House) -> Devices {
    Devices::of(&house.records, house.names(SHED).grants(), None)
}

#[test]
fn a_device_has_the_name_of_its_reservation_or_of_its_host_or_its_own() {
    let mut house = House::new();
    for (last, text) in [(1, "nas.lan A 10.0.0.20"), (2, "tv.lan A 10.0.0.21")] {
        house.add(HostFields {
            mac: Some(Mac::observed([2, 0, 0, 0, 0, last])),
            ..record(text)
        });
    }
    house.add(record("printer.lan A 10.0.0.103"));
    let leases = [
        (1, 101, "DiskStation"),
        (3, 103, "npi4711"),
        (4, 21, "stranger"),
        (5, 105, "*"),
    ];
    let lines = leases.map(|(mac, host, name)| house.line(ATTIC, mac, host, name, HOUR));
    house.write(ATTIC, &lines.concat());

    let (end, _) = lines[0].split_once(' ').unwrap();
    let found = devices(&house);
    let expected = format!(
        "# router-hosts
0 02:00:00:00:00:01 10.0.0.20 nas *
0 02:00:00:00:00:02 10.0.0.21 tv *
{end} 02:00:00:00:00:04 10.0.0.21 stranger *
{end} 02:00:00:00:00:01 10.0.0.101 nas *
{end} 02:00:00:00:00:03 10.0.0.103 printer *
{end} 02:00:00:00:00:05 10.0.0.105 * *
"
    );
    assert_eq!(found.text, expected);
    assert_eq!(found.count, 5);
}

#[test]
fn the_file_has_the_devices_of_each_network_of_its_site_and_no_others() {
    let mut house = House::with(|at, settings| {
        if at == CELLAR {
            settings.site = Site::parse("paris").ok();
        }
    });
    house.write(ATTIC, "0 02:00:00:00:00:01 192.168.20.7 sensor *\n");
    house.write(CELLAR, "0 02:00:00:00:00:02 10.0.0.102 phone *\n");
    assert_eq!(
        devices(&house).text,
        "# router-hosts\n0 02:00:00:00:00:01 192.168.20.7 sensor *\n"
    );
}
