//! Replies of a resolver and settings of dnsmasq and Unbound: nothing panics, no line is proposed twice, and parking is final.

use dns::domain_rules::DomainRules;
use dns::local_domain::{Safety, examine, is_local};
use dns::query::{Family, Question};
use dns::routes::{Routes, parked};
use dns::{local_data::LocalData, own_lines};
use dnsmasq::{Settings, resolv_conf, version};
use hosts::{Hostname, RecordType};

use crate::dns_answer::HOSTS;

/// Reads the bytes as a reply, and as each source of settings.
pub fn run(bytes: &[u8]) {
    let name = Hostname::parse("tv.lan").unwrap();
    if let Ok(reply) = Question::addresses(1, &name, Family::V4)
        .unwrap()
        .reply(bytes)
    {
        assert!(reply.addresses.iter().all(|address| address.is_ipv4()));
    }
    let question = Question::records(1, &name, RecordType::TXT).unwrap();
    if let Ok(answer) = question.answer(bytes) {
        assert!(answer.data.iter().all(|it| it.kind() == RecordType::TXT));
        assert!(!answer.to_string().contains('\n'));
    }
    let text = String::from_utf8_lossy(bytes);
    assert!(resolv_conf(&text, "search").all(|word| !word.is_empty()));
    assert!(version(&text).is_none() || text.contains('.'));
    read_directives(&text);
    read_as_unbound(&text);
    let port = "127.0.0.1:5300".parse().unwrap();
    let once = parked(&text, port);
    assert_eq!(parked(&once, port), once);
    let of_file = Settings::of_file(&text);
    let rules = DomainRules::of(&of_file);
    assert_eq!(DomainRules::parse(&rules.lines()).lines(), rules.lines());
    let is_read = |file: &str| publish::resolver_settings::would_read(&of_file, file.as_ref());
    assert!(!is_read("/etc/dnsmasq.d/a.conf") || text.contains("conf-"));
    let routes = Routes {
        hosts: &HOSTS,
        leases: &[],
        port,
        sample: &name,
        settings: Some(&of_file),
        upstreams: &dns::relay::Upstreams::new(&of_file, &[]),
        local_hosts: true,
        has_aliases: true,
        untested: &[],
        added_lines: &Vec::from_iter(dnsmasq::fallback::AddedLine::all(&of_file)),
    };
    for line in parked(&routes.servers_file(), port).lines().skip(1) {
        assert!(line.starts_with("server=/"), "{line}");
    }
    let arguments = Settings::of_arguments(text.split('\0'));
    for mut settings in [of_file, arguments] {
        assert!(settings.address().is_none_or(|address| address.port() != 0));
        assert!(own_lines::of_dnsmasq(&settings).len() <= 2 * bytes.len());
        assert!(settings.servers().count() <= bytes.len());
        for (domain, safety) in examine(&settings, &[], [&name].into_iter()) {
            assert!(!is_local(&settings, &domain), "{domain:?}");
            if safety == Safety::Safe {
                settings.extend(Settings::of_file(&format!("local=/{}/", domain.as_str())));
                assert!(is_local(&settings, &domain), "{domain:?}");
            }
        }
    }
}

/// Each directive is in the line that it names, and none is lost in a container without mounts.
fn read_directives(text: &str) {
    let settings = Settings::of_file_at("/etc/dnsmasq.conf".as_ref(), text);
    let lines: Vec<_> = text.lines().collect();
    for directive in settings.directives() {
        let line = lines.get(directive.place().unwrap().line - 1).unwrap();
        let alone = Settings::of_file(line);
        assert_eq!(
            alone.directives().next().unwrap().value(),
            directive.value()
        );
    }
    assert!(
        settings
            .scoped_domains()
            .all(|domain| !domain.name.is_empty())
    );

    let unmounted = settings.with_paths(|_| None);
    assert_eq!(
        unmounted.directives().count(),
        settings.directives().count()
    );
    assert_eq!(unmounted.paths().next(), None);
}

/// Only lines about the wanted name are kept, and what the node reads of its own file is stable.
fn read_as_unbound(text: &str) {
    use publish::unbound::settings::Settings;
    assert!(Settings::of_text(text, None).lines.len() <= text.len());
    for line in Settings::of_text(text, Some(&["tv.lan"].into())).lines {
        assert!(
            dns::is_within(&line.name, "tv.lan") || dns::is_within("tv.lan", &line.name),
            "{line:?}"
        );
    }
    let (data, outdated) = LocalData::parse(text);
    assert_eq!(
        LocalData::parse(&data.text(|_| true, &outdated)),
        (data, outdated)
    );
}
