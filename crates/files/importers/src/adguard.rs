//! DNS rewrites and filter rules of `AdGuard` Home: its configuration `AdGuardHome.yaml`, and the answer of its API to
//! `/control/rewrite/list`, which is JSON and therefore also YAML.

pub(crate) mod leases;
mod rules;

use ::adguard::rewrites::Meaning;
use ::adguard::rules::is_record;
use hosts::limits::IMPORT_ROWS_MAX;
use hosts::sort;
use hosts_formats::ParseFault;
use saphyr_parser::Event;

use crate::yaml::{self, LIST, Level, is_at, is_indented_by_tab};
use entries::readers::known::Known;
use entries::readers::limits::CONFIG_BYTES_MAX;
use entries::readers::records::{Records, WhyLeftOut};
use entries::readers::unreadable;

/// Whether a text is a configuration of `AdGuard` Home, valid or not, or has a list of its rewrites.
pub(crate) fn recognises(text: &str) -> bool {
    has_own_keys(text) || has_rewrites(text)
}

/// Whether a text has keys that no other program has.
fn has_own_keys(text: &str) -> bool {
    let has = |key: &&str| {
        let is_first = |(at, _): (usize, &str)| {
            let before = text.get(..at).unwrap_or_default();
            let before = before.trim_end_matches([' ', '\t']);
            before.is_empty() || before.ends_with('\n')
        };
        text.match_indices(*key).any(is_first)
    };
    let own = [
        "user_rules:",
        "whitelist_filters:",
        "upstream_dns:",
        "bootstrap_dns:",
        "bind_hosts:",
        "filtering_enabled:",
    ];
    own.iter().any(has)
        || ["rewrites:", "schema_version:"].iter().any(has)
            && ["filtering:", "dns:"].iter().any(has)
}

/// Whether a text has a list of rewrites in a place where `AdGuard` Home keeps it.
fn has_rewrites(text: &str) -> bool {
    // Other files are not parsed.
    if !text.contains("rewrites") && !text.contains("\"answer\"") {
        return false;
    }
    let mut reader = Reader::default();
    let begin = text.floor_char_boundary(CONFIG_BYTES_MAX);
    let begin = text.get(..begin).unwrap_or_default();
    // `records` reports the errors. The first rewrite ends the search.
    let _stopped = yaml::walk(part_with_rewrites(begin), |levels, event, line| {
        reader.read(levels, event, line)?;
        (!reader.has_rewrites)
            .then_some(())
            .ok_or_else(|| unreadable(line, ""))
    });
    reader.has_rewrites || has_rewrites_and_tabs(begin)
}

/// The text from the top-level key on that has the first rewrites. The lists of filters and rules before it may be long,
/// and [`records`] parses them anyway.
fn part_with_rewrites(text: &str) -> &str {
    // In brackets, a line may begin anywhere.
    if text.trim_start().starts_with(['{', '[']) {
        return text;
    }
    let before = text.split("rewrites").next().unwrap_or_default();
    let lines = before.rmatch_indices('\n').map(|(end, _)| end + 1);
    let mut parts = lines.filter_map(|begin| text.get(begin..));
    let is_key = |part: &&str| part.starts_with(|c: char| c.is_ascii_alphanumeric());
    parts.find(is_key).unwrap_or(text)
}

/// Whether a text that is not valid YAML, because tabs indent its lines, has rewrites.
fn has_rewrites_and_tabs(text: &str) -> bool {
    let has_key = |key: &&str| {
        let mut lines = text.lines();
        lines.any(|line| line.trim_start_matches([' ', '\t', '-']).starts_with(key))
    };
    text.lines().any(is_indented_by_tab) && ["rewrites:", "domain:", "answer:"].iter().all(has_key)
}

pub(crate) fn records(text: &str, now: hosts::Timestamp) -> Result<Records, (u32, ParseFault)> {
    if let Some(records) = leases::records(text, now) {
        return Ok(records);
    }
    let mut reader = Reader::default();
    yaml::walk(text, |levels, event, line| reader.read(levels, event, line))?;
    Ok(reader.finish())
}

#[derive(Default)]
struct Reader {
    has_rewrites: bool,
    /// Whether all rewrites are switched off.
    are_disabled: bool,
    schema_version: Option<u32>,
    rewrites: Vec<Rewrite>,
    /// The filter rules that define or exempt names, with their lines.
    rules: Vec<(u32, String)>,
    /// Records that are neither rewrites nor rules.
    records: Records,
}

#[derive(Default)]
struct Rewrite {
    line: u32,
    domain: String,
    /// An address or a name. `A` and `AAAA` mean that the answer of the upstream server is used.
    answer: String,
    is_disabled: bool,
    has_enabled_key: bool,
}

/// The end of the rule that `dns connect` prints. At another address, that port may be another program's.
const OWN_RULE_END: &str = "]127.0.0.1:5300";

/// From this `schema_version` on, a rewrite without `enabled` is disabled.
const SCHEMA_WITH_ENABLED: u32 = 31;

/// Where the rewrites are: since version 0.107.37, before it, and in a part of the file or the JSON of the API.
const REWRITES: [&[&str]; 4] = [
    &["filtering", "rewrites", LIST],
    &["dns", "rewrites", LIST],
    &["rewrites", LIST],
    &[LIST],
];

impl Reader {
    fn read(
        &mut self,
        levels: &[Level],
        event: &Event<'_>,
        line: u32,
    ) -> Result<(), (u32, ParseFault)> {
        match event {
            Event::MappingStart(..) if REWRITES.iter().any(|path| is_at(levels, path)) => {
                self.begin_rewrite(line)
            }
            Event::SequenceStart(..) => {
                self.has_rewrites |= is_at(levels, &["filtering", "rewrites"])
                    || is_at(levels, &["dns", "rewrites"]);
            }
            Event::Scalar(text, ..) => match levels.split_last() {
                Some((Level::Mapping(None), outer)) => self.key(outer, text, line),
                _ => self.scalar(levels, text, line),
            },
            Event::Alias(_) => return Err(unreadable(line, yaml::NO_REFERENCES)),
            _ => {}
        }
        Ok(())
    }

    fn begin_rewrite(&mut self, line: u32) {
        if self.rewrites.len() == IMPORT_ROWS_MAX {
            self.records.reject_hosts_from(line);
            return;
        }
        self.rewrites.push(Rewrite {
            line,
            ..Rewrite::default()
        });
    }

    /// Lists an unknown key of the file, of a section with names, or of a rewrite.
    fn key(&mut self, outer: &[Level], key: &str, line: u32) {
        let (section, is_known) = match outer {
            [] => ("", SECTIONS.has(key)),
            _ if is_at(outer, &["dns"]) => ("dns.", SETTINGS.has(key)),
            _ if is_at(outer, &["filtering"]) => ("filtering.", SETTINGS.has(key)),
            _ if REWRITES.iter().any(|path| is_at(outer, path)) => {
                ("rewrites.", matches!(key, "domain" | "answer" | "enabled"))
            }
            _ => return,
        };
        if !is_known {
            self.records.unknown(line, &format!("{section}{key}"));
        }
    }

    fn scalar(&mut self, levels: &[Level], text: &str, line: u32) {
        if is_at(levels, &["filtering", "rewrites_enabled"]) {
            self.are_disabled = is_false(text);
        } else if is_at(levels, &["schema_version"]) {
            self.schema_version = text.parse().ok();
        } else if is_at(levels, &["user_rules", LIST]) {
            if is_record(text.trim()) {
                self.rules.push((line, text.trim().to_owned()));
            }
        } else if is_at(levels, &["dns", "upstream_dns", LIST]) {
            if text.trim_start().starts_with("[/") && !text.trim_end().ends_with(OWN_RULE_END) {
                self.records.leave_out(line, text, WhyLeftOut::Forwarder);
            }
        } else if is_at(levels, &["dns", "upstream_dns_file"]) && !text.is_empty()
            || is_at(levels, &["filters", LIST, "url"]) && text.starts_with('/')
        {
            self.records.leave_out(line, text, WhyLeftOut::OtherFile);
        } else if is_at(levels, &["dns", "hostsfile_enabled"]) && !is_false(text) {
            let record = "hostsfile_enabled: true, for /etc/hosts";
            self.records.leave_out(line, record, WhyLeftOut::OtherFile);
        } else if is_at(levels, &["dhcp", "enabled"]) && text.eq_ignore_ascii_case("true") {
            let record = "dhcp.enabled: true, for data/leases.json";
            self.records.leave_out(line, record, WhyLeftOut::OtherFile);
        }
        let Some((Level::Mapping(Some(key)), list)) = levels.split_last() else {
            return;
        };
        if !REWRITES.iter().any(|path| is_at(list, path)) {
            return;
        }
        if let Some(rewrite) = self.rewrites.last_mut() {
            match key.as_str() {
                "domain" => text.trim().clone_into(&mut rewrite.domain),
                "answer" => text.trim().clone_into(&mut rewrite.answer),
                "enabled" => {
                    rewrite.has_enabled_key = true;
                    rewrite.is_disabled = is_false(text);
                }
                _ => {}
            }
            self.has_rewrites |= !rewrite.domain.is_empty() && !rewrite.answer.is_empty();
        }
    }

    /// Adds the rules and the rewrites. If a name has one to another name, then `AdGuard` Home ignores those to addresses.
    fn finish(mut self) -> Records {
        self.rewrites
            .retain(|rewrite| !matches!(rewrite.meaning(), Meaning::Marker { .. }));
        if self.schema_version >= Some(SCHEMA_WITH_ENABLED) {
            for rewrite in &mut self.rewrites {
                rewrite.is_disabled |= !rewrite.has_enabled_key;
            }
        }

        let mut records = self.records;
        let answered = self.rewrites.iter().filter(|rewrite| {
            !self.are_disabled && !rewrite.is_disabled && !rewrite.is_exception()
        });
        let answered = answered.map(|rewrite| (rewrite.domain.as_str(), rewrite.answer.as_str()));
        rules::add(&mut records, &self.rules, answered);
        let aliases = self.rewrites.iter().filter(|rewrite| rewrite.is_alias());
        let aliases = sort::set(aliases.map(|rewrite| rewrite.domain.to_lowercase()));
        for rewrite in &self.rewrites {
            if records.is_rejected() {
                break;
            }
            let (line, domain, answer) = (rewrite.line, &rewrite.domain, &rewrite.answer);
            let why = match rewrite {
                _ if domain.is_empty() || answer.is_empty() => {
                    WhyLeftOut::Syntax("a rewrite needs a domain and an answer")
                }
                _ if rewrite.is_disabled || self.are_disabled => WhyLeftOut::Disabled,
                _ if domain.contains('*') => WhyLeftOut::Wildcard,
                _ if rewrite.is_exception() => WhyLeftOut::OtherRecord,
                _ if rewrite.is_alias() => {
                    records.alias(line, domain, answer);
                    continue;
                }
                _ if aliases.contains(&domain.to_lowercase()) => WhyLeftOut::Overridden,
                _ => {
                    records.host(line, answer, &[domain], None);
                    continue;
                }
            };
            let is_wildcard = why == WhyLeftOut::Wildcard && !rewrite.is_exception();
            records.leave_out(line, &format!("{domain} {answer}"), why);
            if let Some(domain) = domain.strip_prefix("*.").filter(|_| is_wildcard) {
                records.wildcard_instead(domain, answer);
            }
        }
        records
    }
}

impl Rewrite {
    fn meaning(&self) -> Meaning<'_> {
        Meaning::of(&self.domain, &self.answer)
    }

    /// Whether it leaves the answer to the upstream server.
    fn is_exception(&self) -> bool {
        self.meaning() == Meaning::Exception
    }

    /// Whether it is enabled, and leads to another name.
    fn is_alias(&self) -> bool {
        !self.is_disabled && matches!(self.meaning(), Meaning::Cname(target) if !target.is_empty())
    }
}

/// Whether a text is `false`, which YAML also accepts as `False` and `FALSE`.
fn is_false(text: &str) -> bool {
    text.eq_ignore_ascii_case("false")
}

/// The outermost keys of all versions. Those that are not read define no names.
static SECTIONS: Known = Known::new(
    "auth_* beta_bind_port bind_host bind_port block_auth_min clients debug_pprof dhcp dns filtering filters http
    http_proxy language log log_* os querylog rewrites rlimit_nofile schema_version statistics theme tls user_rules
    users verbose web_session_ttl whitelist_filters",
);

/// The keys of `dns` and `filtering`, which were one section in earlier versions.
static SETTINGS: Known = Known::new(
    "aaaa_disabled all_servers allowed_clients anonymize_client_ip autohost_tld bind_host bind_hosts blocked_* blocking_*
    bogus_nxdomain bootstrap_* cache_* disallowed_clients dns64_prefixes edns_client_subnet enable_dnssec fallback_dns
    fastest_* filtering_enabled filters_update_interval handle_ddr hostsfile_enabled ipset ipset_file local_domain_name
    local_ptr_upstreams max_* parental_* pending_requests port private_networks protection_* querylog_* ratelimit*
    refuse_any resolve_clients rewrites rewrites_enabled safe_* safebrowsing_* safesearch_* serve_* statistics_interval
    trusted_proxies upstream_* use_*",
);
