//! The configuration of a user's keepalived: a comment changes nothing, and each address has its text in the file.

use vip::keepalived_conf::KeepalivedConf;

/// Parses the input as `keepalived.conf`.
pub fn run(bytes: &[u8]) {
    let parse = |text: &str| {
        let mut conf = KeepalivedConf::default();
        conf.read(text);
        conf
    };
    let text = String::from_utf8_lossy(bytes);
    let conf = parse(&text);
    let mut ipv4 = conf.addresses.iter().filter(|ip| ip.is_ipv4());
    assert!(ipv4.all(|ip| text.contains(&ip.to_string())), "{conf:?}");
    let commented = text.replace('\n', " # virtual_ipaddress { 10.0.0.1\n");
    assert_eq!(parse(&commented), conf);
}
