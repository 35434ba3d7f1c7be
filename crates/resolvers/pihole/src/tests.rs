use super::*;

fn with_host(text: &str) -> Result<String, UnusableList> {
    Document::parse(text)
        .unwrap()
        .with_lists(&[(HOSTS, vec!["a"])])
}

#[test]
fn an_edit_keeps_all_other_text() {
    for (before, after) in [
        (
            "[dns]\n# hosts = []\nhosts = [\n 'b'\n] # c\n",
            "[dns]\n# hosts = []\nhosts = [\"a\"] # c\n",
        ),
        ("[dns]\nhosts = [\n 'a'\n]", "[dns]\nhosts = [\n 'a'\n]"),
        ("dns = { hosts = [] }", "dns = { hosts = [\"a\"] }"),
        ("[dns]", "[dns]\nhosts = [\"a\"]"),
        (
            "[dns.cache]\n [dns] # c\nport = 1\n",
            "[dns.cache]\n [dns] # c\nhosts = [\"a\"]\nport = 1\n",
        ),
    ] {
        assert_eq!(with_host(before).unwrap(), after);
    }
}

#[test]
fn an_edit_needs_a_list_or_the_header_of_its_table() {
    for text in [
        "",
        "[dns.cache]",
        "dns.port = 1",
        "dns = {}",
        "dns = []",
        "[[dns]]",
    ] {
        assert!(
            matches!(with_host(text), Err(UnusableList::NoTable { .. })),
            "{text}"
        );
    }
    for text in [
        "dns.hosts = 'b'",
        "dns.hosts = ['b', 1]",
        "[dns.hosts]",
        "[[dns.hosts]]",
    ] {
        assert!(
            matches!(with_host(text), Err(UnusableList::OtherType { .. })),
            "{text}"
        );
    }
}

#[test]
fn several_lists_are_read_back_with_any_characters() {
    let item = "\"'\\\n\0\u{7f}ü";
    let lists = [DNSMASQ_LINES, HOSTS, HOST_RECORD, CNAME_RECORDS].map(|key| (key, vec![item]));
    let before = Document::parse("[dns]\r\nhostRecord = ''\r\n[misc]").unwrap();
    assert!(before.list(HOST_RECORD).is_empty());
    let text = before.with_lists(&lists).unwrap();
    for (key, items) in lists {
        assert_eq!(Document::parse(&text).unwrap().list(key), items);
    }
}

#[test]
fn a_variable_or_the_read_only_switch_locks_a_list() {
    for (text, environment, lock) in [
        (
            "dns.hosts = [] ### CHANGED\ndns.port = 1 ### CHANGED (env)",
            "FTLCONF_dns_port=1",
            None,
        ),
        (
            "dns.hosts = [\n] ### CHANGED (env)",
            "",
            Some(Lock::Variable),
        ),
        (
            "misc.readOnly = true",
            "TZ=UTC\0FTLCONF_DNS_HOSTS=\0",
            Some(Lock::Variable),
        ),
        ("misc.readOnly = true", "", Some(Lock::ReadOnly)),
    ] {
        let document = Document::parse(text).unwrap();
        assert_eq!(
            document.lock(HOSTS, &Variables::parse(environment)),
            lock,
            "{text}"
        );
    }
}

#[test]
fn the_rate_limit_is_that_of_the_user_or_the_default() {
    let limit = |text| RateLimit::of(text).map(|limit| (limit.queries, limit.interval.as_secs()));
    assert_eq!(limit("[dns]"), Some((1000, 60)));
    assert_eq!(limit("[dns"), Some((1000, 60)));
    assert_eq!(limit("[dns.rateLimit]\ncount = 0"), None);
    assert_eq!(
        limit("[dns.rateLimit]\ncount = 5_000\ninterval = 5"),
        Some((5000, 5))
    );
}

#[test]
fn a_planned_change_keeps_what_the_user_has_saved_meanwhile() {
    let [before, after, present] = [
        "[dns]\nport = 53\nhosts = ['moved', 'deleted']\ncnameRecords = ['a,b']\n",
        "[dns]\nport = 53\nhosts = ['deleted', 'ours']\ncnameRecords = []\n",
        "[dns]\nport = 54\nhosts = ['moved', 'typed']\ncnameRecords = ['a,b']\n",
    ]
    .map(|text| Document::parse(text).unwrap());
    assert_eq!(
        present.with_changes(&before, &after).unwrap(),
        "[dns]\nport = 54\nhosts = [\"typed\",\"ours\"]\ncnameRecords = []\n"
    );
}
