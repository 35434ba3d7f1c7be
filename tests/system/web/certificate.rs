//! The certificate of the page of a voter, and the root for browsers, as curl checks them.

use std::process::Command;

use crate::support::installed::{LIMIT, Machine, directory};
use crate::support::{ClusterPermit, free_ports, output_within, replace_in, wait_for};
use identity::clock::{Clock as _, SystemClock};
use identity::issue::Authority;
use identity::uri_name::ClusterId;
use std::fs;
use std::path::Path;

/// Fetches the page at `port` under `name`, and returns the error of curl.
fn fetch(name: &str, port: u16, root: &Path) -> Result<(), String> {
    let mut curl = Command::new(test_support::needs::path_of("curl"));
    curl.args([
        "--disable",
        "--silent",
        "--show-error",
        "--fail",
        "--noproxy",
        "*",
    ]);
    curl.args(["--connect-to", "::127.0.0.1:", "--cacert"])
        .arg(root);
    let output = output_within(curl.arg(format!("https://{name}:{port}/")), LIMIT);
    match output.status.success() {
        true => Ok(()),
        false => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
    }
}

#[test]
fn a_voter_signs_its_page_for_the_names_that_the_root_permits() {
    let (_permit, home) = (ClusterPermit::take(), directory());
    let (mut attic, port) = (Machine::new(&home, "attic"), free_ports());
    attic.set_up(&["init"]).json();
    let config = attic.dir.join("node.toml");
    replace_in(&config, ":8053\"", &format!(":{port}\""));
    attic.serve();
    let (ca, root) = (
        attic.dir.join("data/pki/ca.pem"),
        home.path().join("root.pem"),
    );
    let until_trusted =
        |name, root: &Path| wait_for("curl trusts the page", || fetch(name, port, root));
    until_trusted("localhost", &ca);

    let cli = attic.client();
    let trust = || {
        cli.run(&["web", "trust", "-o", root.to_str().unwrap()])
            .json()
    };
    assert_eq!(trust(), trust());
    for name in ["attic", "bank.example", "attic.lan"] {
        cli.add(name, "127.0.0.1");
    }
    until_trusted("attic.lan", &root);
    for root in [&ca, &root] {
        assert_eq!(fetch("127.0.0.1", port, root), Ok(()));
        for outside in ["attic", "bank.example"] {
            assert!(
                fetch(outside, port, root)
                    .unwrap_err()
                    .contains("subject name")
            );
        }
    }

    let saved = || fs::read_to_string(attic.dir.join("data/pki/page.pem")).unwrap();
    let (before, dir) = (saved(), attic.dir.clone());
    attic.kill();
    attic.serve();
    until_trusted("attic.lan", &root);
    assert_eq!(
        fs::read_to_string(dir.join("data/pki/page.pem")).unwrap(),
        before
    );

    // A new authority needs a new root. Until then, its link serves programs with the old CA file.
    let old_root = home.path().join("old-root.pem");
    fs::copy(&root, &old_root).unwrap();
    let asked = cli
        .run(&["cluster", "rotate-ca"])
        .refused(2, "INVALID_ARGUMENT");
    assert!(asked.message.contains("browser"), "{asked:?}");
    cli.run(&["cluster", "rotate-ca", "--yes"]).json();
    until_trusted("attic.lan", &dir.join("client/ca.pem"));
    until_trusted("attic.lan", &ca);
    trust();
    until_trusted("attic.lan", &root);
    assert!(fetch("attic.lan", port, &old_root).is_err());

    // The configured certificate replaces it.
    let now = SystemClock.now();
    let other = Authority::new(ClusterId::from_u128(7), now).unwrap();
    let own = other.issue_page(&["localhost".to_owned()], now).unwrap();
    for (file, text) in [
        ("c.pem", &*own.cert_pem),
        ("k.pem", &own.key_pem),
        ("other.pem", other.ca_pem()),
    ] {
        fs::write(dir.join(file), text).unwrap();
    }
    replace_in(&config, "[web]\n", "[web]\ncert = 'c.pem'\nkey = 'k.pem'\n");
    attic.kill();
    attic.serve();
    until_trusted("localhost", &dir.join("other.pem"));
}

#[test]
fn a_session_outlasts_the_first_invitation_and_ends_with_the_authority() {
    let (_permit, home) = (ClusterPermit::take(), directory());
    let mut attic = Machine::new(&home, "attic");
    attic.set_up(&["init"]).json();
    replace_in(
        &attic.dir.join("node.toml"),
        "127.0.0.1:8053",
        "127.0.0.1:0",
    );
    attic.serve();
    let link = wait_for("the page is open", || match attic.client().run(&["web"]) {
        output if output.status == 0 => Ok(output.json()),
        output => Err(output.stderr),
    });
    let browser = crate::web::curl::Web::by_link(&link, attic.dir.join("data/pki/ca.pem"));
    attic.invitation(&[]);
    browser.get("/cluster/invitations").json(200);
    attic.client().run(&["cluster", "rotate-ca"]).json();
    // The node replaces the CA file just before the certificate of the page.
    let answer = wait_for("the page has a certificate of the new authority", || {
        Some(browser.get("/cluster/invitations"))
            .filter(|answer| answer.status != 0)
            .ok_or_else(String::new)
    });
    answer.json(401);
}
