//! The replies of a router's receiver: each takes whole lines, its texts are safe to show, and its leases and routes can be
//! parsed. A node on OpenWrt reads the settings of odhcpd itself.

use futures::FutureExt as _;
use resolving::copy::ipv6::Ipv6Facts;
use resolving::copy::reply::{BYTES_MAX, End, read};

/// Reads replies until the input ends.
pub fn run(mut bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    if Ipv6Facts::of_odhcpd(&text).odhcpd_serves_dhcpv6() {
        assert!(text.contains("dhcpv6"));
    }

    loop {
        let before = bytes;
        let Ok(reply) = read(&mut bytes).now_or_never().unwrap() else {
            return;
        };
        let (taken, _) = before.split_at(before.len() - bytes.len());
        assert!(taken.ends_with(b"\n") && taken.len() as u64 <= BYTES_MAX);
        if let End::Failed(text) | End::Waits(text) | End::Full { medium: text, .. } = &reply.end {
            assert!(text.len() <= 200 && text.bytes().all(|byte| matches!(byte, b' '..=b'~')));
        }
        assert!(reply.sums.iter().all(|sum| sum.len() == 64));
        compare_dhcp(&reply.dhcp, &reply.routes);
        leases::default_network(&reply.routes, [192, 168, 1, 2].into());
        if let Ok(file) = leases::parse(reply.leases.as_bytes()) {
            assert!(file.leases.len() <= taken.len());
        }
    }
}

/// Judges a server with these settings beside one that sends them as its report.
fn compare_dhcp(text: &str, routes: &str) {
    let server = leases::Server {
        name: "hall",
        site: None,
        settings: leases::DhcpSettings::parse(text, routes),
        leases: &leases::Names::default(),
    };
    let report = server.report(&[]);
    let servers = [("192.168.1.2", &*report), ("192.168.1.3", text)].map(|(address, settings)| {
        leases::pair::ReportedServer {
            name: address,
            site: "",
            address,
            is_router: false,
            settings,
        }
    });
    for scopes in leases::pair::networks(servers) {
        for (server, other, _) in leases::pair::conflicts(&scopes) {
            assert_ne!(server.name, other.name);
        }
    }
}
