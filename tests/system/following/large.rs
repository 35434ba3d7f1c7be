//! A followed resolver with as many entries as it may have.

use super::{form, until_addresses, until_problem, with_dnsmasq};
use crate::support::Switch;
use std::time::Instant;

#[test]
fn ten_thousand_entries_are_followed_and_one_more_is_reported() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    let c = with_dnsmasq(&switch, "c", 13);
    a.run(
        r#"seq 10000 | awk '{ print "host-record=h" $1 ".lan,10.1." int($1 / 250) "." $1 % 250 + 1 }' >/etc/dnsmasq.d/home.conf
        systemctl restart dnsmasq"#,
    );
    form(&a, &[&c]);
    let begun = Instant::now();
    assert_eq!(a.json("router-hosts dns follow")["rows"], 10_000);
    until_addresses(&c, "h10000.lan", "10.1.40.1");
    eprintln!("the first reading: {:?}", begun.elapsed());

    let begun = Instant::now();
    a.run("sed -i '/=h7.lan/s/,.*/,10.2.0.7/' /etc/dnsmasq.d/home.conf; systemctl restart dnsmasq");
    until_addresses(&c, "h7.lan", "10.2.0.7");
    eprintln!("an edit of the file: {:?}", begun.elapsed());

    c.until("router-hosts host get h8.lan | grep resolver:movable");
    let begun = Instant::now();
    c.run("router-hosts host update h8.lan --ip 10.2.0.8 --move");
    until_addresses(&a, "h8.lan", "10.2.0.8");
    eprintln!("an edit elsewhere: {:?}", begun.elapsed());

    a.run(
        "printf 'host-record=%s.lan,10.3.0.1\n' one two >>/etc/dnsmasq.d/home.conf; systemctl restart dnsmasq",
    );
    until_problem(&a, "FOLLOW_INCOMPLETE", "more than 10000 entries");
}
