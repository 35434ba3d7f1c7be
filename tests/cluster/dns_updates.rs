//! Dynamic updates and signed queries at a learner.

use std::net::TcpStream;

use crate::support::dns_updates::{Key, NOERROR, NOTAUTH, send};
use crate::support::installed::{Machine, directory, join};
use crate::support::{ClusterPermit, wait_for, wire};

#[test]
fn a_learner_has_no_secrets_and_a_sender_outside_allow_needs_a_signature() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut voter, mut learner] = ["voter", "learner"].map(|name| Machine::new(&home, name));
    voter.start(&["init"]);
    join(&mut learner, &voter.client(), &[], &["--in-memory"]);
    let open = |machine: &mut Machine, allowed: &str| {
        let port = wire::free_port();
        let table =
            format!("\n[dns]\nzones = ['lan']\nlisten = ['{port}']\nallow = ['{allowed}']\n");
        machine.add_settings(&table);
        wait_for("the DNS port is open", || {
            TcpStream::connect(port).map_err(|error| error.to_string())
        });
        port
    };
    let at_learner = open(&mut learner, "127.0.0.0/8");
    let at_voter = open(&mut voter, "192.0.2.0/24");
    let [first, second] = [&learner, &voter].map(|machine| machine.address().to_owned());
    let admin = voter.client().at(vec![first, second]);
    wait_for("the voter leads", || {
        let listed = admin.run(&["dns", "key", "list"]);
        (listed.status == 0).then_some(()).ok_or(listed.stderr)
    });

    let key = Key::create(&admin);
    let shown = admin.run(&["dns", "key", "show", "test.lan"]).json();
    assert_eq!(shown["secret"], key.secret);
    assert_eq!(shown["servers"], serde_json::json!([at_voter]));
    let update = key.update(7, &["60 app.lan A 10.0.0.1"]);
    assert_eq!(send(at_learner, &update), NOTAUTH);
    assert_eq!(send(at_voter, &update), NOERROR);

    // The first answer on this connection is that to the second message.
    let secret = "AAAA".to_owned();
    let wrong = Key { secret, ..key }.update(8, &["clear app.lan A"]);
    let mut stream = wire::connect(at_voter);
    wire::send(&mut stream, &wrong);
    wire::send(&mut stream, &update);
    assert_eq!(wire::receive(&mut stream)[..2], [0, 7]);
}
