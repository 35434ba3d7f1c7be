//! An operator follows docs/guides/two-sites.md. Each dnsmasq has its default settings, and so asks the router of its site.

use std::thread;

use crate::support::namespaces::Machine;
use crate::support::{Debian, Guide, Site};

const BERLIN_SERVER: &str = "10.1.0.21";
const PARIS_SERVER: &str = "10.2.0.21";

#[test]
fn each_site_keeps_its_internet_names_and_its_server_while_the_link_is_cut() {
    let [berlin, paris] = Site::berlin_and_paris();
    let _berlin_server = add_server(&berlin);
    let paris_server = add_server(&paris);
    let nodes = [(&berlin, "a1", 11), (&berlin, "a2", 12), (&paris, "b1", 11)];
    let [a1, a2, b1] = thread::scope(|scope| {
        nodes
            .map(|(site, name, number)| scope.spawn(move || install(site, name, number)))
            .map(|installing| installing.join().unwrap())
    });

    let machines = [("a1", &*a1), ("a2", &*a2), ("b1", &*b1)];
    let mut guide = Guide::open("guides/two-sites.md");
    guide.follow("## Create the cluster", &machines);
    a1.until(r#"router-hosts status -f json | grep '"spare_voters": *1'"#);
    guide.follow("## Give each site its list", &machines);

    // Each call has a new public name, which no cache has.
    let assert_own_answers = |label: &str| {
        for (site, name, number) in nodes {
            let public = site.ask(number, &format!("{label}.example.com"));
            assert_eq!(public, site.public_address, "{label}, at {name}");
            let own_server = format!("{}.21", site.switch.prefix);
            assert_eq!(
                site.ask(number, "app.lan"),
                own_server,
                "{label}, at {name}"
            );
        }
    };
    assert_own_answers("linked");

    // The server in Berlin is the standby of Paris. Without the link, that is no choice.
    paris_server.run("kill $(cat /run/server.pid)");
    paris.until_answer(11, "app.lan", BERLIN_SERVER);
    paris.cut_link();
    serve(&paris_server);
    paris.until_answer(11, "app.lan", PARIS_SERVER);
    guide.follow("## Try a failure", &machines);
    assert_own_answers("cut");

    a1.run("router-hosts host add wiki.lan 10.1.0.22");
    paris.repair_link();
    paris.until_answer(11, "wiki.lan", "10.1.0.22");
    guide.end();
}

fn install<'a>(site: &'a Site, name: &str, number: u8) -> Debian<'a> {
    let mut machine = Debian::boot(&site.switch, name, number);
    machine.install("dnsmasq");
    machine.install_router_hosts();
    machine.log_in_as_root();
    machine
}

fn add_server(site: &Site) -> Machine {
    let server = site.add_machine("server", 21);
    serve(&server);
    server
}

fn serve(server: &Machine) {
    server.run("python3 -m http.server 443 >/dev/null 2>&1 & echo $! >/run/server.pid");
    server.until("ss -ltn | grep -F :443");
}
