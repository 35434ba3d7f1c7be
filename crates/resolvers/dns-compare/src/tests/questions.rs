//! The questions that follow from settings.

use super::questions_of;

fn asked(text: &str, count_max: usize) -> Vec<String> {
    let (chosen, _) = questions_of(text).choose(count_max, count_max);
    chosen
        .iter()
        .map(|(question, _)| format!("{} {}", question.name, question.record_type))
        .collect()
}

#[test]
fn each_syntax_gives_a_name_with_its_forms_and_neighbours() {
    for text in [
        "10.0.0.7 NAS.home.net # storage",
        "host-record=nas.home.net,10.0.0.7",
        "address=/.nas.home.net/10.0.0.7",
        "dhcp-host=02:00:00:00:00:01,set:a,nas,10.0.0.7,12h\ndomain=home.net",
        "server: local-data: \"nas.home.net. 60 IN A 10.0.0.7\"",
        "config dnsmasq\n option domain 'home.net'\nconfig host\n option name 'nas'\n option ip '10.0.0.7'",
        "[dns]\n hosts = [\n  \"10.0.0.7 nas\"\n ] ### CHANGED\n [dns.domain]\n name = \"home.net\"",
        "[dns]\n hosts = [\"10.0.0.7 tv\"]\n cnameRecords = [\n  \"nas.home.net,tv\"\n ]",
        "[misc]\n dnsmasq_lines = [\n  \"address=/nas.home.net/10.0.0.7\",\n ]",
    ] {
        let asked = asked(text, 1000);
        for question in [
            "nas.home.net A",
            "nas.home.net AAAA",
            "nas.home.net MX",
            "nas A",
            "any-name.nas.home.net A",
            "_acme-challenge.nas.home.net TXT",
            "home.net MX",
            "7.0.0.10.in-addr.arpa PTR",
        ] {
            assert!(
                asked.contains(&question.to_owned()),
                "{question} for {text}"
            );
        }
    }
}

#[test]
fn a_rare_type_is_asked_if_the_line_names_it() {
    for text in [
        "caa-record=a.lan,0,issue,ca",
        "dns-rr=a.lan,257,00",
        "local-data: 'a.lan CAA 0 issue \"ca\"'",
    ] {
        assert!(
            asked(text, 1000).contains(&"a.lan CAA".to_owned()),
            "{text}"
        );
    }
}

#[test]
fn secrets_and_comments_are_not_sent_to_the_resolver() {
    let text = "txt-record=a.lan,secret\nlocal-data: 'a.lan TXT \"secret\"'\n10.0.0.1 a # secret\n#10.0.0.2 secret\n\
        option password 'secret'\n[webserver.api]\npwhash = \"secret\"\nname = \"secret\"";
    let asked = asked(text, 1000).join("\n");
    assert!(
        asked.contains("a.lan TXT") && !asked.contains("secret"),
        "{asked}"
    );
}

#[test]
fn a_sample_has_every_entry_before_any_blocked_name() {
    let blocked = (0..20_000).map(|number| format!("0.0.0.0 ad{number}.net\n"));
    let entries = (0..50).map(|number| format!("10.0.0.{number} host{number}.lan\n"));
    let text = String::from_iter(blocked.chain(entries));
    let hosts = asked(&text, 52)
        .into_iter()
        .filter(|question| question.starts_with("host") && question.ends_with(".lan A"));
    assert_eq!(hosts.count(), 50);
    assert!(questions_of(&text).choose(10_000, 10_000).1.is_some());
}
