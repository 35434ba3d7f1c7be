//! Replies of a resolver and settings of dnsmasq: nothing panics, and no line is proposed twice.

use dns::dnsmasq::{Settings, resolv_conf, version};
use dns::local_domain::{Safety, examine, is_local};
use dns::query::{Family, Question};
use hosts::{Hostname, RecordType};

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
    let arguments = Settings::of_arguments(text.split('\0'));
    for mut settings in [Settings::of_file(&text), arguments] {
        assert!(settings.address().is_none_or(|address| address.port() != 0));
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
