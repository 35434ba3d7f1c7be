//! Configuration of dnsmasq on OpenWrt: `/etc/config/dhcp`, and the output of `uci show dhcp` and `uci export dhcp`.
//!
//! The sections are translated to settings of dnsmasq, as the init script of OpenWrt does
//! (`package/network/services/dnsmasq/files/dnsmasq.init`).

pub mod removal;
pub mod uci;

use hosts::sort;

use uci::Section;

use crate::readers::dnsmasq::{self, Setting, is_lease_time};
use crate::readers::known::Known;
use crate::readers::limits::INSTANCE_BYTES_MAX;
use crate::readers::records::{Records, WhyLeftOut, completed};
use crate::readers::text::{Fit, fits};

/// The kinds of sections that only this file has.
const KINDS: [&str; 7] = [
    "cname",
    "dhcp",
    "dnsmasq",
    "domain",
    "host",
    "hostrecord",
    "odhcpd",
];

/// Whether this section makes odhcpd a DHCP server, which then reads the `host` sections, too.
fn enables_odhcpd(section: &Section) -> bool {
    match section.kind.as_str() {
        "odhcpd" => section.is("maindhcp", false),
        "dhcp" => matches!(section.get("dhcpv6"), Some("server" | "hybrid")),
        _ => false,
    }
}

/// Whether a text is the configuration of dnsmasq on OpenWrt.
pub fn recognises(text: &str) -> bool {
    fits(uci::sections(text).flat_map(|section| {
        let (fit, options) = match section {
            Ok(section) if KINDS.contains(&section.kind.as_str()) => {
                (Fit::Distinctive, section.len())
            }
            Ok(section) => (Fit::Valid, section.len()),
            Err(_) => (Fit::Odd, 0),
        };
        std::iter::repeat_n(fit, 1 + options)
    }))
}

/// A process of dnsmasq. It reads the sections that name it in `option instance`, and those without this option.
#[derive(Default)]
struct Instance {
    /// The line and the name of its section.
    line: u32,
    name: Option<String>,
    domain: Option<String>,
    expands: bool,
    is_disabled: bool,
}

/// Reads /etc/config/dhcp, or the output of `uci`.
pub fn records(text: &str) -> Records {
    let mut records = Records::of_lines(text);
    let mut instances = Vec::new();
    let mut has_bound_sections = false;
    let mut lines = (1..).zip(text.lines()).peekable();
    for section in uci::sections(text) {
        if records.is_rejected() {
            return records;
        }
        if let Ok(section) = &section {
            list_unknown(&mut records, section);
        }
        match section {
            Ok(section) if section.kind == "dnsmasq" => {
                if instances.len().saturating_mul(text.len()) > INSTANCE_BYTES_MAX {
                    let why = "the file has too many instances of dnsmasq for its size";
                    records.reject(section.line, why);
                }
                instances.push(Instance {
                    line: section.line,
                    name: section.name().map(str::to_owned),
                    domain: section.get("domain").map(str::to_owned),
                    expands: section.is("expandhosts", false),
                    is_disabled: section.is("disabled", false),
                });
            }
            Ok(section) => has_bound_sections |= section.get("instance").is_some(),
            Err((line, why)) => {
                while lines.next_if(|(number, _)| *number < line).is_some() {}
                records.leave_out(line, lines.peek().map_or("", |(_, text)| *text), why);
            }
        }
    }
    if instances.is_empty() {
        instances.push(Instance::default());
    }
    let sections = || uci::sections(text).filter_map(Result::ok);
    let names = sort::set(instances.iter().filter_map(|one| one.name.as_deref()));
    // A section without a name gets one such as `cfg01411c`, which is not in the file.
    let unnamed = instances.iter().position(|one| one.name.is_none());
    let are_all_disabled = instances.iter().all(|one| one.is_disabled);
    for (number, instance) in instances.iter().enumerate() {
        let expanded = instance.domain.as_deref().filter(|_| instance.expands);
        let is_mine = |name: &str| match &instance.name {
            Some(own) => name == own,
            None => unnamed == Some(number) && !names.contains(name),
        };
        let translate = |section: Section| {
            let (is_read, is_off) = match (section.kind.as_str(), section.get("instance")) {
                ("dnsmasq", _) => (section.line == instance.line, instance.is_disabled),
                (_, Some(name)) => (is_mine(name), instance.is_disabled),
                (_, None) => (number == 0 || gets_domain(&section), are_all_disabled),
            };
            let found = is_read.then(|| settings(&section, expanded));
            found
                .into_iter()
                .flatten()
                .map(move |one| Setting { is_off, ..one })
        };
        records = dnsmasq::read(records, || {
            let domain = instance.domain.iter();
            let domain = domain.map(|domain| setting(1, String::new(), "domain", domain));
            domain.chain(sections().flat_map(&translate))
        });
    }
    if has_bound_sections && unnamed.is_none() {
        let is_lost = |one: &Section| {
            one.get("instance")
                .is_some_and(|name| !names.contains(name))
        };
        for lost in sections()
            .filter(is_lost)
            .flat_map(|one| settings(&one, None))
        {
            let why = WhyLeftOut::Syntax("no section `dnsmasq` has the name of its instance");
            records.leave_out(lost.line, &lost.text, why);
        }
    }
    records
}

/// Lists a section of an unknown kind, or its unknown options.
fn list_unknown(records: &mut Records, section: &Section) {
    let (line, kind) = (section.line, section.kind.as_str());
    let known = match kind {
        _ if section.is_foreign || WITHOUT_NAMES.has(kind) => return,
        crate::marks::UCI_SECTION => return,
        "dnsmasq" => &SERVER_OPTIONS,
        "dhcp" => &POOL_OPTIONS,
        "host" | "domain" | "hostrecord" | "cname" | "srvhost" | "mxhost" | "dnsrr" => {
            &NAME_OPTIONS
        }
        _ => return records.unknown(line, &format!("config {kind}")),
    };
    for key in section.keys().filter(|key| !known.has(key)) {
        records.unknown(line, &format!("config {kind}, option {key}"));
    }
}

/// Whether a section defines names that each instance completes with its own domain.
fn gets_domain(section: &Section) -> bool {
    matches!(section.kind.as_str(), "host" | "domain")
        && section.get("name").is_some()
        && section.get("ip").is_some()
        && section.is("enable", true)
}

/// Translates a section. Lines of a hosts file become `host-record`; `expanded` is the domain that completes their
/// names.
pub(crate) fn settings(section: &Section, expanded: Option<&str>) -> Vec<Setting<'static>> {
    let line = section.line;
    let list = |option: &str, name: &'static str| -> Vec<_> {
        let values = section.all(option).filter(|value| !value.is_empty());
        values
            .map(|value| setting(line, format!("{option} {value}"), name, value))
            .collect()
    };
    let joined = |options: &[&str]| -> String {
        let values = options.iter().flat_map(|option| section.all(option));
        let words: Vec<_> = values.flat_map(str::split_whitespace).collect();
        words.join(",")
    };
    let one = |name: &'static str, value: String| {
        let keys = [
            "name", "cname", "srv", "domain", "rrname", "target", "relay", "ip", "mac",
        ];
        let values = keys.into_iter().filter_map(|key| section.get(key));
        let words = Vec::from_iter(["config", &section.kind].into_iter().chain(values));
        vec![setting(line, words.join(" "), name, &value)]
    };
    // The first options are required, and the others have their defaults here.
    let record = |name: &'static str, required: &[&str], others: &[(&str, &str)]| {
        let required = required.iter().map(|option| (*option, ""));
        let all = required.chain(others.iter().copied());
        let values: Vec<_> = all
            .map(|(option, default)| section.get(option).unwrap_or(default))
            .collect();
        one(name, values.join(","))
    };
    match section.kind.as_str() {
        "dnsmasq" => [
            list("address", "address"),
            list("server", "server"),
            list("local", "local"),
            list("addnhosts", "addn-hosts"),
            list("confdir", "conf-dir"),
            list("dhcphostsfile", "dhcp-hostsfile"),
            list("serversfile", "servers-file"),
            match section.is("readethers", false) {
                true => vec![setting(
                    line,
                    "readethers, for /etc/ethers".to_owned(),
                    "read-ethers",
                    "",
                )],
                false => Vec::new(),
            },
        ]
        .concat(),
        "domain" => {
            let names = section.all("name").flat_map(str::split_whitespace);
            let names = names.flat_map(|name| {
                let full = completed(name, expanded);
                let short = (full != name).then(|| name.to_owned());
                [Some(full), short].into_iter().flatten()
            });
            let names: Vec<_> = names.collect();
            one(
                "host-record",
                format!("{},{}", names.join(","), joined(&["ip"])),
            )
        }
        "host" if !section.is("enable", true) => one(dnsmasq::DISABLED, String::new()),
        "host" => one("dhcp-host", device(section)),
        "hostrecord" => one("host-record", joined(&["name", "ip"])),
        "cname" => one("cname", joined(&["cname", "target"])),
        "srvhost" => record(
            "srv-host",
            &["srv", "target", "port"],
            &[("class", "0"), ("weight", "0")],
        ),
        "mxhost" => record("mx-host", &["domain", "relay"], &[("pref", "0")]),
        "dnsrr" => record("dns-rr", &["rrname", "rrnumber"], &[("hexdata", "")]),
        "dhcp" => list("interface_name", "interface-name"),
        _ => Vec::new(),
    }
}

/// The value of `dhcp-host` for a device.
fn device(section: &Section) -> String {
    let values = |option| {
        let values = section
            .all(option)
            .flat_map(|it| it.split([' ', '\t', ',']));
        values.filter(|value| !value.is_empty())
    };
    // dnsmasq takes a word without a colon for a name.
    let mut words: Vec<_> = values("mac")
        .map(|mac| format!("{}{mac}", if mac.contains(':') { "" } else { "mac:" }))
        .collect();
    for (option, prefix) in [
        ("duid", "id"),
        ("match_tag", "tag"),
        ("networkid", "set"),
        ("tag", "set"),
    ] {
        words.extend(values(option).map(|value| format!("{prefix}:{value}")));
    }
    let broadcasts = section.is("broadcast", false);
    words.extend(broadcasts.then(|| "set:needs-broadcast".to_owned()));
    words.extend(section.get("name").map(str::to_owned));
    words.extend(
        section
            .all("ip")
            .flat_map(str::split_whitespace)
            .map(str::to_owned),
    );
    words.extend(section.get("hostid").map(|suffix| format!("[::{suffix}]")));
    let time = section.get("leasetime").filter(|it| is_lease_time(it));
    words.extend(time.map(str::to_owned));
    words.join(",")
}

fn setting(line: u32, text: String, name: &'static str, value: &str) -> Setting<'static> {
    Setting {
        line,
        text: text.into(),
        name: name.into(),
        value: value.to_owned().into(),
        comment: None,
        is_off: false,
    }
}

/// The kinds of sections that define no names.
static WITHOUT_NAMES: Known = Known::new(
    "boot boot6 circuitid ipset mac match odhcpd relay remoteid subscrid tag userclass vendorclass",
);

/// The options of `dnsmasq`. Those that are not read define no names.
static SERVER_OPTIONS: Known = Known::new(
    "add_local_* add_wan_fqdn addmac addmount addnhosts address addsubnet allservers authoritative bogusnxdomain
    boguspriv cache_rr cachelocal cachesize confdir connmark_* dbus dhcp_* dhcpbogushostname dhcphostsfile dhcpleasemax
    dhcpscript disabled dns_redirect dnsforwardmax dnssec* doh_* domain domainneeded ednspacket_max enable_tftp
    expandhosts filter* fqdn ignore_hosts_dir interface ipset leasefile listen_address local local_ttl localise_queries
    localservice localuse log* max_* maxport min_* minport nftset no_id nohosts nonegcache nonwildcard noping noresolv
    notinterface port proxydnssec queryport quietdhcp rapidcommit readethers rebind_* resolvfile scriptarp sequential_ip
    server serversfile strictorder stripmac stripsubnet tftp_* ubus",
);

/// The options of `dhcp`, for dnsmasq and odhcpd.
static POOL_OPTIONS: Known = Known::new(
    "captive_portal_uri dhcp* dnr dns dns_service domain dynamicdhcp* force ignore instance interface interface_name
    leasetime limit master max_* ndp* netmask networkid ntp preferred_lifetime prefix_filter ra ra_* router start tag
    upstream",
);

/// The options of the sections with names.
pub(crate) static NAME_OPTIONS: Known = Known::new(
    "broadcast class cname comment description dhcp_option* dns domain duid enable force hexdata hostid instance ip
    leasetime mac match_tag name networkid port pref relay rrname rrnumber srv tag target weight",
);
