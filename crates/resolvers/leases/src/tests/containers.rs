//! Names in labels, and their place among leases and records.

use serde_json::{Value, json};

use super::*;

fn listed(containers: &Value) -> Containers {
    let answer = format!("HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n\r\n{containers}\n");
    let domains = ["lan", "example.org"].map(|domain| domain.parse().unwrap());
    parse_containers(answer.as_bytes(), &domains).unwrap()
}

fn names_in(labels: &Value) -> String {
    let names = listed(&json!([{"Created": 1, "Labels": labels}])).names;
    names
        .keys()
        .map(|name| name.as_str())
        .collect::<Vec<_>>()
        .join(" ")
}

/// Sets the containers of a node, whose address is 10.0.0.200 + its number: one with these names, or none.
fn run(house: &mut House, at: usize, created: u64, names: &str) {
    let found = listed(&json!([{"Created": created, "Labels": {"router-hosts.names": names}}]));
    let (now, address) = (house.now(at), ip(200 + u16::try_from(at).unwrap()));
    house.nodes[at].table.set_containers(found, address, now);
    house.settle();
}

#[test]
fn an_answer_of_podman_is_read() {
    // From Podman 4.3.1, with two running containers.
    let answer = include_bytes!("samples/podman.http");
    let found = parse_containers(answer, &["lan".parse().unwrap()]).unwrap();
    let names: Vec<_> = found
        .names
        .iter()
        .map(|(name, created)| (name.as_str(), *created))
        .collect();
    assert_eq!(
        names,
        [("app.lan", 1_798_274_793), ("wiki.lan", 1_798_274_793)]
    );
}

#[test]
fn a_rule_of_traefik_gives_the_hosts_that_are_not_negated() {
    for (rule, names) in [
        ("Host(`App.lan`)", "app.lan"),
        (
            "Host(`a.lan`, \"b.lan\") || host (`c.lan`)",
            "a.lan b.lan c.lan",
        ),
        (
            "(Host(`a.lan`)||Host(`b.lan`)) && !PathPrefix(`/c.lan`)",
            "a.lan b.lan",
        ),
        ("!Host(`a.lan`) && Host(`b.lan`)", "b.lan"),
        (
            "!(Host(`a.lan`) || Host(`b.lan`)) && Host(`c.lan`)",
            "c.lan",
        ),
        (
            "HostRegexp(`a.lan`) || HostSNI(`b.lan`) || Header(`Host`, `c.lan`)",
            "",
        ),
        ("Path(`/!Host(\"a.lan\")`) && Host(`b.lan`)", "b.lan"),
        ("Host(`a.lan`", ""),
        ("Host(`a.lan)", ""),
        ("Host(`a.lan`))", ""),
    ] {
        assert_eq!(
            names_in(&json!({"traefik.http.routers.web.rule": rule})),
            names,
            "{rule}"
        );
    }
}

#[test]
fn a_tcp_router_of_traefik_gives_the_names_of_host_sni() {
    let labels = |rule: &str| json!({"traefik.tcp.routers.db.rule": rule});
    let rule = "HostSNI(`a.lan`, `b.lan`) && !HostSNI(`c.lan`) || HostSNIRegexp(`d.lan`)";
    assert_eq!(names_in(&labels(rule)), "a.lan b.lan");
    // It is no invalid name either.
    let all = json!([{"Created": 1, "Labels": labels("HostSNI(`*`)")}]);
    assert_eq!(listed(&all), Containers::default());
    let mut disabled = labels(rule);
    disabled["traefik.enable"] = "false".into();
    assert_eq!(names_in(&disabled), "");
}

#[test]
fn labels_give_names_only_in_the_domains() {
    let own = " a.lan,,example.org , bank.com,plan,*.lan,a b.lan";
    assert_eq!(
        names_in(&json!({"router-hosts.names": own})),
        "a.lan example.org"
    );
    let mut labels = json!({
        "router-hosts.names": "a.lan",
        "Traefik.HTTP.routers.web.Rule": "Host(`b.lan`)",
        "traefik.tcp.routers.db.rule": "Host(`c.lan`)",
    });
    assert_eq!(names_in(&labels), "a.lan b.lan");
    labels["traefik.enable"] = "False".into();
    assert_eq!(names_in(&labels), "a.lan");
    assert_eq!(names_in(&Value::Null), "");
}

#[test]
fn the_names_of_the_newest_containers_are_used() {
    let container = |n: u64| json!({"Created": n, "Labels": {"router-hosts.names": format!("all.lan,c{n}.lan")}});
    let names = listed(&(1..=300).map(container).collect()).names;
    assert_eq!((names.len(), names.values().next()), (256, Some(&300)));
    assert_eq!(names.values().min(), Some(&46));
}

#[test]
fn an_answer_that_is_no_list_is_rejected_with_the_cause() {
    for (answer, why) in [
        (&b""[..], InvalidAnswer::NoHttp),
        (b"SSH-2.0-200\r\n\r\n[]", InvalidAnswer::NoHttp),
        (b"HTTP/1.0 200 OK\r\n", InvalidAnswer::NoHttp),
        (
            b"HTTP/1.1 403 Forbidden\r\n\r\n[]",
            InvalidAnswer::Status(403),
        ),
        (
            b"HTTP/1.0 200 OK\r\n\r\n[{\"Created\":1",
            InvalidAnswer::NoList,
        ),
        (b"HTTP/1.0 200 OK\r\n\r\n{}", InvalidAnswer::NoList),
        (&vec![0; ANSWER_BYTES_MAX + 1], InvalidAnswer::TooLarge),
    ] {
        assert_eq!(parse_containers(answer, &[]), Err(why));
    }
}

#[test]
fn records_win_over_containers_and_containers_over_leases() {
    let mut house = House::new();
    run(
        &mut house,
        ATTIC,
        START - HOUR,
        "app.lan,nas.lan,wpad.lan,shed.lan,bank.com,db.shed.lan",
    );
    house.write(CELLAR, &house.line(CELLAR, 1, 1, "app", HOUR));
    house.add(record("nas.lan A 10.0.0.20"));
    for at in [ATTIC, CELLAR, SHED] {
        let file = "10.0.0.1 app.cellar.lan\n10.0.0.200 containers.attic.lan app.lan\n\
                    10.0.0.200 containers.attic.lan db.shed.lan\n";
        assert_eq!(house.file(at), file);
    }
    assert_eq!(
        house.notes(SHED)[1],
        "app.lan not used: a container on attic has this name"
    );
    let warnings = house.warnings(ATTIC);
    assert!(
        warnings[0].starts_with("1 container name left out: a name such as \"bank.com\""),
        "{warnings:?}"
    );

    run(&mut house, SHED, START - 2 * HOUR, "app.lan");
    house.assert_resolves("app.lan", Some(200));
    run(&mut house, SHED, START, "app.lan");
    house.assert_resolves("app.lan", Some(202));
}

#[test]
fn a_name_outlasts_its_container_by_30_seconds_and_its_node_by_10_minutes() {
    let mut house = House::new();
    run(&mut house, ATTIC, START, "app.lan,old.lan");
    run(&mut house, ATTIC, START, "");
    house.wait(20);
    run(&mut house, ATTIC, START + 20, "app.lan");
    house.wait(9);
    house.assert_resolves("old.lan", Some(200));
    house.wait(1);
    house.assert_resolves("old.lan", None);

    // A restart of the node does not interrupt the name either.
    house.start(ATTIC, "");
    house.wait(5);
    house.assert_resolves("app.lan", Some(200));
    run(&mut house, ATTIC, START + 20, "app.lan");
    house.wait(60);
    house.nodes[ATTIC].is_connected = false;
    house.wait(599);
    house.assert_resolves("app.lan", Some(200));
    house.wait(1);
    house.assert_resolves("app.lan", None);
}
