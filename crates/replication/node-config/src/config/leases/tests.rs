use super::*;
use crate::config::tests::{GOOD, parse};

fn with(keys: &str) -> Result<LeasesConfig, String> {
    let whole = GOOD.replace("[hosts]", "[hosts]\nmode = 'whole'");
    parse(&format!("{whole}\n[leases]\n{keys}")).map(|config| config.leases.unwrap())
}

#[test]
fn an_empty_table_has_the_defaults() {
    assert_eq!(parse(GOOD).unwrap().leases, None);
    let expected = LeasesConfig {
        files: None,
        path: Some("/etc/router-hosts/hosts-leases".into()),
        domain: "lan".parse().unwrap(),
        networks: None,
        share: true,
        containers: None,
    };
    assert_eq!(with(""), Ok(expected));
    let beside_a_block = parse(&format!("{GOOD}\n[leases]")).unwrap().leases;
    assert_eq!(beside_a_block.unwrap().path, None);
    assert_eq!(with("path = ''").unwrap().path, None);
}

#[test]
fn reservations_need_their_table_and_a_directory() {
    let read = |table: &str| parse(&format!("{GOOD}\n{table}")).map(|it| it.reservations);
    assert_eq!(read("[leases]"), Ok(None));
    let example = include_str!("../../../../../../deploy/node.toml");
    let (_, rest) = example.split_once("# [reservations]\n").unwrap();
    let key = rest.lines().find(|line| line.contains(" = ")).unwrap();
    let table = format!("[reservations]\n{}", key.trim_start_matches("# "));
    let directory = "/etc/router-hosts-reservations";
    assert_eq!(read(&table), Ok(Some(directory.into())));
    let refusal = read("[reservations]\ndirectory = ''").unwrap_err();
    assert!(refusal.contains("reservations.directory"), "{refusal}");
}

#[test]
fn every_key_has_an_effect_and_a_line_in_deploy() {
    let example = include_str!("../../../../../../deploy/node.toml");
    let (_, table) = example.split_once("# [leases]\n").unwrap();
    let (table, _) = table.split_once("\n\n").unwrap();
    let is_toml = |line: &&str| line.contains(" = ") || line.starts_with('[');
    let lines = table.lines().map(|line| line.trim_start_matches("# "));
    let keys = lines.filter(is_toml).collect::<Vec<_>>().join("\n");
    let keys = keys
        .replace("true", "false")
        .replace("\"lan\"", "\".Home\"");
    let expected = LeasesConfig {
        files: Some(vec!["/tmp/dhcp.leases".into()]),
        path: Some("/tmp/hosts/router-hosts-leases".into()),
        domain: "home".parse().unwrap(),
        networks: Some(vec!["192.168.1.0/24".parse().unwrap()]),
        share: false,
        containers: Some(ContainersConfig {
            socket: "/run/docker.sock".into(),
            domains: vec!["apps.lan".parse().unwrap()],
        }),
    };
    assert_eq!(with(&keys), Ok(expected));
}

#[test]
fn paths_start_at_the_configuration_and_containers_have_the_domain() {
    let keys = "files = ['a', 'a']\npath = 'b'\ndomain = 'home'\ncontainers.socket = 'c'";
    let (leases, here) = (with(keys).unwrap(), Path::new("/etc/router-hosts"));
    assert_eq!(leases.lease_files(false), [here.join("a")]);
    assert_eq!(leases.path, Some(here.join("b")));
    let containers = leases.containers.unwrap();
    assert_eq!(containers.socket, here.join("c"));
    assert_eq!(containers.domains, [leases.domain]);
}

#[test]
fn a_file_in_tmp_is_a_default_only_on_openwrt() {
    let (usual, in_tmp) = (with("").unwrap(), PathBuf::from("/tmp/dhcp.leases"));
    assert!(usual.lease_files(true).contains(&in_tmp));
    assert!(!usual.lease_files(false).contains(&in_tmp));
    let named = with("files = ['/tmp/dhcp.leases']").unwrap();
    assert_eq!(named.lease_files(false), [in_tmp]);
}

#[test]
fn an_invalid_value_names_its_key() {
    let long = format!("domain = '{0}.{0}'", "a".repeat(63));
    for (keys, words) in [
        ("path = 'hosts'", "leases.path: the node would overwrite"),
        ("path = '/tmp/dhcp.leases'", "leases.path: the node would"),
        ("files = ['a']\npath = 'a'", "leases.path: the node would"),
        ("files = ['']", "leases.files: has an empty path"),
        ("domain = 'my home'", "leases.domain: "),
        (&long, "leases.domain: leaves no room"),
        (
            "networks = ['lan']",
            "leases.networks: `lan` is not a network",
        ),
        (
            "containers.socket = ''",
            "leases.containers.socket: is empty",
        ),
        ("[leases.containers]", "missing field `socket`"),
        ("file = 'a'", "`files`"),
    ] {
        let error = with(keys).unwrap_err();
        assert!(error.contains(words), "{keys}: {error}");
    }
}
