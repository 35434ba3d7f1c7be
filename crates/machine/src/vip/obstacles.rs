//! Finds routes and firewall rules of this machine that would cost devices their answers, although nodes get theirs.

use hosts::Network;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;
use tokio::process::Command;
use tokio::time::timeout;
use vip::{Interfaces, Vip};

/// The obstacle that one program shows, if there is one.
type Look = Result<Option<String>, Unreadable>;

/// A program that lists routes or rules has failed, so they are unknown.
#[derive(Debug, derive_more::Display)]
#[display(
    "cannot test whether a route or the firewall blocks the address: `{command}` failed: {cause}"
)]
pub(super) struct Unreadable {
    command: String,
    cause: String,
}

/// The last obstacle that one program has shown. Its failure is no evidence that an obstacle has gone, or that there is none.
#[derive(Debug, Default)]
pub(super) struct Known {
    pub(super) obstacle: Option<String>,
    pub(super) failure: Option<String>,
}

impl Known {
    /// Notes a look. Returns its failure, unless the last one has failed, too.
    pub(super) fn note(&mut self, look: Look) -> Option<&str> {
        let before = self.failure.take();
        match look {
            Ok(obstacle) => self.obstacle = obstacle,
            Err(failure) => self.failure = Some(failure.to_string()),
        }
        self.failure.as_deref().filter(|_| before.is_none())
    }
}

/// A route that leads a part of the network of `vip` away from its interface.
pub(super) async fn route(vip: &Vip) -> Look {
    let interfaces = Interfaces::list();
    let Some(((name, own), (_, lan))) = vip.lan(&interfaces).zip(interfaces.lan_of(vip.address))
    else {
        return Ok(None);
    };
    let network = format!("{}/{}", lan.ip & lan.netmask, lan.prefixlen);
    let routes = output(&format!("ip -4 route show table all root {network}")).await?;
    let proxy = fs::read_to_string(format!("/proc/sys/net/ipv4/conf/{name}/proxy_arp"));
    let is_proxy = proxy.is_ok_and(|it| it.trim() == "1");
    for (route, first, device) in strays(&routes, &network, name).take(ROUTES_MAX) {
        // A macvlan is in the same LAN, and proxy ARP extends the LAN. No rule may lead to the table of a route.
        if let Some(device) = device {
            let link = output(&format!("ip link show dev {device}")).await?;
            if is_proxy || link.contains(&format!("@{name}:")) {
                continue;
            }
        }
        // The command fails for a route that drops packets.
        let used = output(&format!("ip route get {first} from {own}")).await;
        if after(&used.unwrap_or_default(), "dev") == device {
            return Ok(Some(route.to_owned()));
        }
    }
    Ok(None)
}

/// The routes that leave `network`, each with an address and its interface. One address at another interface is that of
/// a container or a peer.
fn strays<'a>(
    routes: &'a str,
    network: &'a str,
    interface: &'a str,
) -> impl Iterator<Item = (&'a str, Ipv4Addr, Option<&'a str>)> {
    routes.lines().map(str::trim).filter_map(move |route| {
        let (IpAddr::V4(first), IpAddr::V4(last)) = route.split(' ').take(2).find_map(range)?
        else {
            return None;
        };
        let ip = Ipv4Addr::from_bits(first.to_bits() + u32::from(first < last));
        let kind = route.split(' ').next()?;
        if matches!(kind, "blackhole" | "unreachable" | "prohibit") {
            return Some((route, ip, None));
        }
        let device = after(route, "dev").filter(|it| *it != interface && first < last)?;
        let direct = format!("{network} dev {device} ");
        let is_in_lan = |it: &str| it.starts_with(&direct) && it.contains(" src ");
        (!routes.lines().any(is_in_lan)).then_some((route, ip, Some(device)))
    })
}

/// A rule of nftables, of iptables and of ip6tables by which queries to an address of `vip` may fare worse than those to the
/// `own` address, or to the own one of IPv6. No query can test that before the machine holds the address.
pub(super) async fn rules(vip: &Vip, own: Ipv4Addr) -> [Look; 3] {
    let first = Some((vip.address.into(), own.into()));
    let second = vip.ipv6.zip(vip.own_ipv6(&Interfaces::list()));
    let second = second.map(|(address, own)| (address.into(), own.into()));
    [
        look("nft -s -t list ruleset", [first, second]).await,
        look("iptables-save", [first, None]).await,
        match second {
            Some(_) => look("ip6tables-save", [None, second]).await,
            None => Ok(None),
        },
    ]
}

async fn look(command: &str, pairs: [Option<(IpAddr, IpAddr)>; 2]) -> Look {
    let (rules, mut pairs) = (output(command).await?, pairs.into_iter().flatten());
    Ok(pairs.find_map(|(address, own)| unequal_rule(&rules, address, own)))
}

/// A rule that tells the two addresses apart counts, unless it clearly concerns no query, or harms only the own address.
/// Within its table, it is masked by the same rule for `address`, or by an accept without further conditions.
fn unequal_rule(rules: &str, address: IpAddr, own: IpAddr) -> Option<String> {
    let (mut is_input, mut is_masked) = (true, false);
    // The rules for the own address, by the words that their twin would have; and the words of those for the other one.
    let (mut only_own, mut twins) = (BTreeMap::new(), BTreeSet::new());
    for rule in rules.lines().map(str::trim) {
        let text = words(rule, address.is_ipv6());
        let value = |keys: &[&str]| keys.iter().find_map(|key| after(&text, key));
        let has = |words: &[&str]| parts(&text).any(|it| words.contains(&it));
        if text.starts_with("table ") || text.starts_with('*') {
            if !only_own.is_empty() {
                break;
            }
            (is_masked, twins) = (false, BTreeSet::new());
        }
        if let Some(chain) = value(&["chain", "hook", "-a"]) {
            is_input = !["forward", "output", "postrouting"]
                .iter()
                .any(|it| chain.contains(it));
        }
        let ports = value(&["dport", "--dport", "--dports"]);
        let protocol =
            value(&["l4proto", "protocol", "-p"]).filter(|it| !it.starts_with(['!', '@']));
        let is_old =
            |states| parts(states).all(|it| ["established", "related", "invalid"].contains(&it));
        let is_other = !ports.is_none_or(may_be_dns)
            || (!has(&["udp"]) && (protocol.is_some() || has(&["tcp", "icmp", "icmpv6"])))
            || value(&["state", "--state", "--ctstate"]).is_some_and(is_old);
        if !is_input || is_masked || is_other {
            continue;
        }
        // The keys of a concatenation come before its values. A named set is taken to have just the own address.
        let is_key = |it: &str| parts(it).any(|it| ["ip_daddr", "-d", "--dst-range"].contains(&it));
        let mut rest = text.split(' ').skip_while(|it| !is_key(it));
        let list = rest.find(|it| it.contains(['.', ':', '@']));
        let is_negated = list.is_some_and(|it| it.starts_with('!'));
        let matches = |ip| {
            let has_ip = |it: &str| match parts(it)
                .filter_map(range)
                .nth(text.contains("saddr+").into())
            {
                Some((first, last)) => (first..=last).contains(&ip) && may_be_dns(it),
                None => it.starts_with('@') && ports.is_some() && ip == own,
            };
            list.is_none_or(|it| it.trim_start_matches('!').split(',').any(has_ip) != is_negated)
        };
        let is_plain = |it: &str| {
            PLAIN.split(' ').any(|word| word == it)
                || it.starts_with(|c: char| c.is_ascii_digit())
                || range(it).is_some()
        };
        let start = if text.starts_with("-a ") { 2 } else { 0 };
        let is_sure = parts(&text).skip(start).all(is_plain) && (list.is_some() || ports.is_some());
        let drops = has(&["drop", "reject"]) && !has(&["accept"]);
        let passes = has(&["accept", "dnat", "redirect"]);
        match (matches(address), matches(own)) {
            (true, false) if drops || (is_negated && !passes) => return Some(rule.to_owned()),
            (true, _) if is_sure && drops && !only_own.is_empty() => break,
            (true, _) if is_sure && passes => (is_masked, only_own) = (true, BTreeMap::new()),
            (true, false) => {
                only_own.remove(&text);
                twins.insert(text);
            }
            (false, true) if !drops => {
                let twin = text.replacen(&own.to_string(), &address.to_string(), 1);
                if !twins.contains(&twin) {
                    only_own.insert(twin, rule);
                }
            }
            _ => {}
        }
    }
    only_own.into_values().next().map(str::to_owned)
}

/// The words of a rule that has no conditions but the destination, the protocol and the port.
const PLAIN: &str = "ip ip_daddr meta l4proto protocol udp tcp th dport counter accept drop reject -d -p -m -j --dport --dports multiport";

/// A rule without its comment, in which a value is one word, with `!` for a negation and `+` for a concatenation.
/// The word `ip` stands for the version of the address.
fn words(rule: &str, is_ipv6: bool) -> String {
    let mut text = rule.to_lowercase();
    for key in [" -m comment --comment ", " comment "] {
        if let Some((start, rest)) = text.split_once(key) {
            let end = rest
                .strip_prefix('"')
                .map_or(rest.split_once(' '), |it| it.split_once('"'));
            text = format!("{start} {}", end.unwrap_or_default().1.trim());
        }
    }
    for key in [
        "-d",
        "-p",
        "--dport",
        "--dports",
        "--dst-range",
        "--ctstate",
    ] {
        text = text.replace(&format!("! {key} "), &format!("{key} !"));
    }
    if is_ipv6 {
        text = text.replace("ip ", "ip4 ").replace("ip6 ", "ip ");
    }
    let joins = [
        ("ip nexthdr", "ip protocol"),
        (", ", ","),
        ("{ ", ""),
        (" }", ""),
        (" . ", "+"),
        (" : ", "+"),
        ("!= ", "!"),
        ("ip daddr", "ip_daddr"),
    ];
    joins
        .iter()
        .fold(text.trim().to_owned(), |text, (from, to)| {
            text.replace(from, to)
        })
}

fn parts(text: &str) -> impl Iterator<Item = &str> {
    text.split([' ', ',', '+'])
}

/// False if the numbers in a list of ports exclude 53.
fn may_be_dns(list: &str) -> bool {
    let has_dns = |it: &str| {
        let (first, last) = it.split_once(['-', ':']).unwrap_or((it, it));
        Some((first.parse::<u16>().ok()?..=last.parse().ok()?).contains(&53))
    };
    let found = parts(list.trim_start_matches('!'))
        .filter_map(has_dns)
        .max();
    found.is_none_or(|it| it != list.starts_with('!'))
}

/// The ends of an address, a network or a range.
pub(super) fn range(text: &str) -> Option<(IpAddr, IpAddr)> {
    if let Some((first, last)) = text.split_once('-') {
        return first.parse().ok().zip(last.parse().ok());
    }
    let network: Network = text.parse().ok()?;
    Some((network.first().ip(), network.last().ip()))
}

fn after<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    text.split_whitespace().skip_while(|it| *it != key).nth(1)
}

/// What a command prints. A machine without the program, or without nftables in its kernel, has no such rules.
pub(super) async fn output(command: &str) -> Result<String, Unreadable> {
    let mut words = command.split(' ');
    let mut program = Command::new(words.next().unwrap_or_default());
    program.env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
    let ended = timeout(
        PROGRAM_TIME,
        program.args(words).kill_on_drop(true).output(),
    )
    .await;
    let cause = match ended.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into())) {
        Ok(it) if it.status.success() => return Ok(String::from_utf8_lossy(&it.stdout).into()),
        Ok(it) => match String::from_utf8_lossy(&it.stderr).lines().next() {
            Some(line) if line.ends_with("Protocol not supported") => return Ok(String::new()),
            Some(line) => line.to_owned(),
            None => it.status.to_string(),
        },
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(String::new()),
        Err(error) => error.to_string(),
    };
    let command = command.to_owned();
    Err(Unreadable { command, cause })
}

const ROUTES_MAX: usize = 8;
const PROGRAM_TIME: Duration = Duration::from_secs(30);

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_missing_program_has_no_rules_and_one_that_fails_is_reported() {
        assert_eq!(output("no-such-firewall list").await.unwrap(), "");
        let failed = output("ls /no-such-rules").await.unwrap_err().to_string();
        assert!(
            failed.contains("`ls /no-such-rules` failed: ls"),
            "{failed}"
        );
    }

    #[test]
    fn a_failed_look_keeps_the_obstacle_and_is_logged_once() {
        let mut known = Known::default();
        // The look, where `Err` is a failure; the obstacle after it, and whether a line is logged.
        for (look, obstacle, logs) in [
            (Err(()), None, true),
            (Ok(Some("drop")), Some("drop"), false),
            (Err(()), Some("drop"), true),
            (Err(()), Some("drop"), false),
            (Ok(None), None, false),
        ] {
            let failure = |()| Unreadable {
                command: "nft".into(),
                cause: "no".into(),
            };
            let logged = known.note(look.map(|it| it.map(str::to_owned)).map_err(failure));
            assert_eq!(logged.is_some(), logs);
            assert_eq!(known.obstacle.as_deref(), obstacle);
            assert_eq!(known.failure.is_some(), look.is_err());
        }
    }

    #[test]
    fn only_the_rules_of_its_version_concern_an_address_of_ipv6() {
        let [address, own] = ["fd00::53", "fd00::2"].map(|it| it.parse().unwrap());
        for (rules, counts) in [
            ("ip6 daddr fd00::2 udp dport 53 accept", true),
            ("ip6 daddr != fd00::2 udp dport 53 drop", true),
            ("ip6 daddr fd00::50/124 drop", true),
            ("ip6 daddr . udp dport { fd00::2 . 53 } accept", true),
            ("ip6 daddr @own udp dport 53 accept", true),
            ("-A INPUT -d fd00::2/128 -p udp --dport 53 -j ACCEPT", true),
            ("ip protocol udp accept\nip6 daddr fd00::2 accept", true),
            (
                "ip6 daddr fd00::/64 accept\nip6 daddr fd00::2 accept",
                false,
            ),
            ("ip6 daddr fd00::2 accept\nip6 daddr fd00::53 accept", false),
            ("ip6 daddr fd00::2 icmpv6 type echo-request accept", false),
            ("ip6 daddr fd00::2 ip6 nexthdr ospf accept", false),
            ("ip6 daddr fe80::/64 udp dport 546 accept", false),
            ("ip daddr @own udp dport 53 accept", false),
        ] {
            let found = unequal_rule(rules, address, own);
            assert_eq!(found.is_some(), counts, "{rules}");
        }
    }

    #[test]
    fn a_route_strays_if_it_drops_packets_or_takes_a_range_out_of_the_lan() {
        let routes = "10.0.0.0/24 dev eth0 src 10.0.0.2\n10.0.0.0/24 dev wlan0 src 10.0.0.3\n10.0.0.8/29 dev wlan0\n\
            10.0.0.16/28 via 10.0.0.1 dev eth0\n10.0.0.7 dev wg0\nlocal 10.0.0.2 dev lo table local\n\
            unreachable 10.0.0.9\n10.0.0.96/28 dev tun0 table 52";
        let found = strays(routes, "10.0.0.0/24", "eth0").map(|(_, ip, to)| (ip.octets()[3], to));
        assert_eq!(Vec::from_iter(found), [(9, None), (97, Some("tun0"))]);
    }

    #[test]
    fn a_rule_counts_if_it_treats_queries_to_the_virtual_address_worse() {
        for (rules, counts) in [
            (
                "ip daddr != 10.0.0.2 meta l4proto { tcp, udp } th dport 53 drop",
                true,
            ),
            (
                "ip daddr { 10.0.0.2, 10.0.0.9 } udp dport { 53, 67 } accept",
                true,
            ),
            ("ip daddr @own udp dport 53 accept", true),
            (
                "ip daddr 10.0.0.48/28 reject\nip daddr 10.0.0.53 accept",
                true,
            ),
            (
                "-A INPUT ! -d 10.0.0.2/32 -p udp -m udp --dport 53 -j DROP",
                true,
            ),
            ("-A in -d 10.0.0.2/32 -j ACCEPT", true),
            (
                "-A in -d 10.0.0.2/32 -j ACCEPT\n-A in -d 10.0.0.53/32 -j ACCEPT",
                false,
            ),
            ("ip daddr 10.0.0.0/24 udp dport 53 accept", false),
            ("ip daddr 10.0.0.2 udp dport 123 accept", false),
            ("ip daddr != 10.0.0.2 udp dport 53 dnat to 10.0.0.2", false),
            (
                "chain forward_lan {\nip daddr != 10.0.0.2 udp dport 53 drop",
                false,
            ),
        ] {
            let found = unequal_rule(rules, [10, 0, 0, 53].into(), [10, 0, 0, 2].into());
            assert_eq!(found.is_some(), counts, "{rules}");
        }
        let counting = "ip daddr OWN udp dport @svc accept
            ip daddr OWN udp dport 53-67 accept comment \"no tcp drop\"
            -A in -d OWN/32 -p udp ! --dport 5:9 -j RETURN
            ip daddr . udp dport { OWN . 53, VIP . 22 } accept
            ip saddr . ip daddr { 10.0.0.0/24 . OWN } accept
            ip daddr vmap { OWN : accept }
            ip daddr OWN udp dport 53 dnat to 172.17.0.2
            ip saddr 10.8.0.0/24 ip daddr 10.0.0.0/24 udp dport 53 accept; ip daddr OWN accept
            ip daddr OWN accept; udp dport 53 drop; ip daddr VIP accept
            ip daddr VIP accept; table ip second {; ip daddr OWN accept";
        let harmless = "ip daddr OWN ct state established,related accept
            ip daddr OWN ip protocol vrrp accept
            ip daddr . udp dport { OWN . 123 } accept
            ip daddr OWN drop
            udp dport 53 counter accept; ip daddr != OWN drop
            iif eth0 ip daddr OWN accept; iif eth0 ip daddr VIP accept comment \"dns\"";
        for (cases, counts) in [(counting, true), (harmless, false)] {
            for case in cases.lines() {
                let rules = case
                    .replace("OWN", "10.0.0.2")
                    .replace("VIP", "10.0.0.53")
                    .replace(';', "\n");
                let found = unequal_rule(&rules, [10, 0, 0, 53].into(), [10, 0, 0, 2].into());
                assert_eq!(found.is_some(), counts, "{case}");
            }
        }
    }
}
