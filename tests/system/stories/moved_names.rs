//! An owner edits each name on whichever machine is at hand. Both resolvers are followed, at first read-only: dnsmasq on
//! attic, which the virtual IP prefers, and Unbound on cellar. A device asks the virtual IP throughout.

use std::path::PathBuf;
use std::time::Instant;
use std::{env, thread};

use super::followed_names::{ATTIC, CELLAR, MAC, VIP, add_cellar, deploy, until_holds_vip};
use super::lan::Lan;
use super::queries::{LOST, NO_ADDRESS, Queries, now};
use super::two_machines::until_redundant;
use crate::following::resolver::Resolver;
use crate::support::{Debian, wait_for};

struct Home<'a> {
    lan: &'a Lan,
    attic: Debian<'a>,
    cellar: Debian<'a>,
    /// The device's queries for a name that nobody edits.
    printer: Queries<'a>,
}

type Chapter = fn(&mut Home<'_>);

/// With `ROUTER_HOSTS_FIRST_PACKAGE`, the owner begins to follow with that package.
#[test]
fn a_name_lives_where_it_was_last_edited() {
    let begun = Instant::now();
    let lan = Lan::boot();
    let _router = lan.add_upstream(1);
    let mut home = Home::install(&lan);

    let chapters: [(&str, Chapter); _] = [
        ("an upgrade allows no edits", upgrade_and_allow_edits),
        ("change, rename and delete", edit_hosts),
        ("wildcards", edit_wildcards),
        ("DHCP", edit_static_lease),
        ("equal files", edit_equal_entries),
        ("entries that are typed later", type_entries),
        ("the old file", deploy_old_file),
        ("a backup of /etc", restore_old_settings),
        ("a machine that was off", delete_while_off),
        ("a read-only file", deploy_read_only_file),
        ("without the nodes", stop_nodes),
    ];
    for (title, chapter) in chapters {
        eprintln!("{:>4} s: {title}", begun.elapsed().as_secs());
        chapter(&mut home);
    }

    let mut answers = home.printer.since(0.0);
    eprintln!(
        "{:>4} s: the device has asked {} times",
        begun.elapsed().as_secs(),
        answers.len()
    );
    answers.retain(|answer| answer.differs_from(PRINTER));
    assert!(answers.is_empty(), "{answers:?}");
}

fn upgrade_and_allow_edits(home: &mut Home<'_>) {
    let Home { attic, cellar, .. } = home;
    let files = "sudo find /etc -name home.conf -exec cat {} +";
    let before = [attic.run(files), cellar.run(files)];
    for machine in [&*cellar, attic] {
        machine.install_router_hosts();
        until_redundant(machine);
    }
    cellar.fails(&format!("{UPDATE_NAS} -f json"), &["FOLLOWED_NAME"]);
    cellar.fails(UPDATE_NAS, &["--entries follow"]);
    assert_eq!([attic.run(files), cellar.run(files)], before);

    for machine in [&*cellar, attic] {
        machine.run("sudo router-hosts dns follow --entries follow --yes");
        until_redundant(machine);
    }
    // The job restarts dnsmasq for this line.
    attic.until(r"sudo journalctl -b -u router-hosts-root | grep 'renewed.*lab\.lan'");
    cellar.fails(&format!("{UPDATE_NAS} -f json"), &["FOLLOWED_NAME"]);
}

fn edit_hosts(home: &mut Home<'_>) {
    home.time_edit("nas.lan", "192.168.1.18", || {
        let (shown, has_succeeded) = home.cellar.type_keys(UPDATE_NAS, "y\n");
        let questions = shown.matches("[Y/n]").chain(shown.matches("[y/N]"));
        assert!(has_succeeded && questions.count() == 1, "{shown}");
    });
    home.until_answer("storage.lan", "192.168.1.18");
    home.until_answer("files.lan", "192.168.1.18");

    home.time_edit("cam.lan", NO_ADDRESS, || {
        home.cellar
            .run("sudo router-hosts host update cam.lan --hostname door.lan --move");
    });
    home.until_answer("door.lan", "192.168.1.21");
    home.until_answer("video.lan", "192.168.1.21");

    home.time_edit("radio.lan", NO_ADDRESS, || {
        home.cellar
            .run("sudo router-hosts host delete radio.lan --move");
    });
}

fn edit_wildcards(home: &mut Home<'_>) {
    home.time_edit("wiki.apps.lan", "192.168.1.19", || {
        home.cellar
            .run("sudo router-hosts host update apps.lan --ip 192.168.1.19 --move");
    });
    home.time_edit("wiki.lab.lan", "192.168.1.16", || {
        home.attic
            .run("sudo router-hosts host update lab.lan --ip 192.168.1.16 --move");
    });
    home.until_wildcards();
}

/// DHCP was off when dnsmasq was connected.
fn edit_static_lease(home: &mut Home<'_>) {
    home.lan
        .device()
        .run(&format!("ip link set eth0 address {MAC}"));
    let until_lease = |address: &str| {
        home.lan.device().until(&format!(
            "busybox udhcpc -fqn -t 5 -T 1 -i eth0 -s /bin/true 2>&1 | grep 'lease of {address} '"
        ));
    };
    home.attic.write(
        "/etc/dnsmasq.d/dhcp.conf",
        "dhcp-range=192.168.1.101,192.168.1.199\n",
    );
    type_in(
        &home.attic,
        Resolver::Dnsmasq,
        &format!("dhcp-host={MAC},192.168.1.30,tv"),
    );
    until_lease("192.168.1.30");
    home.lan.until_answer(&[CELLAR], "tv.lan", "192.168.1.30");

    home.cellar
        .run("sudo router-hosts host update tv.lan --ip 192.168.1.31 --move");
    until_lease("192.168.1.31");
    home.until_answer("tv.lan", "192.168.1.31");
}

fn edit_equal_entries(home: &mut Home<'_>) {
    home.time_edit("both.lan", "192.168.1.41", || {
        home.cellar
            .run("sudo router-hosts host update both.lan --ip 192.168.1.41 --move");
    });
    // Both had this name, with different addresses, before they were followed.
    home.time_edit("disputed.lan", "192.168.1.44", || {
        home.cellar
            .run("sudo router-hosts host update disputed.lan --ip 192.168.1.44 --move");
    });
}

fn type_entries(home: &mut Home<'_>) {
    // Each of these names lives elsewhere: in the cluster, or in dnsmasq.
    for (name, address) in [("both.lan", "192.168.1.45"), ("music.lan", "192.168.1.46")] {
        home.time_edit(name, address, || {
            type_in(
                &home.cellar,
                Resolver::Unbound,
                &format!("host-record={name},{address}"),
            );
        });
        home.until_home_is_cellar(name);
    }

    // An equal entry adopts its name, so deleting the entry ends it.
    home.attic
        .run("sudo router-hosts host add equal.lan 192.168.1.47");
    home.until_answer("equal.lan", "192.168.1.47");
    type_in(
        &home.cellar,
        Resolver::Unbound,
        "host-record=equal.lan,192.168.1.47",
    );
    home.until_home_is_cellar("equal.lan");
    home.cellar.run(&format!(
        "sudo sed -i /equal.lan/d {}; sudo systemctl restart unbound",
        Resolver::Unbound.file()
    ));
    home.until_answer("equal.lan", NO_ADDRESS);
}

fn deploy_old_file(home: &mut Home<'_>) {
    let new_line = "host-record=new.lan,192.168.1.50";
    home.rest();
    let starts = dnsmasq_starts(&home.attic);
    deploy(&home.attic, &format!("{ATTIC_ENTRIES} {new_line}"));
    home.until_answer("new.lan", "192.168.1.50");
    home.until_last_edits();
    home.rest();
    assert_eq!(
        dnsmasq_starts(&home.attic) - starts,
        2,
        "one is that of the owner"
    );

    // The clean-up loses no name.
    deploy(
        &home.attic,
        &format!("host-record=printer.lan,{PRINTER} {new_line}"),
    );
    home.rest();
    home.until_last_edits();
}

/// The backup also has Debian's line for the machine itself, and lacks the fallback lines.
fn restore_old_settings(home: &mut Home<'_>) {
    let old_hosts = "127.0.0.1 localhost\n127.0.1.1 attic\n192.168.1.60 scanner.lan\n";
    home.attic.write("/etc/hosts", old_hosts);
    home.attic.run("sudo systemctl reload dnsmasq");
    home.until_answer("scanner.lan", "192.168.1.60");
    home.time_edit("scanner.lan", "192.168.1.61", || {
        home.cellar
            .run("sudo router-hosts host update scanner.lan --ip 192.168.1.61 --move");
    });

    let at_vip = Queries::begin(home.lan, VIP, "scanner.lan");
    let current = home.attic.run(&format!("cat {}", Resolver::Dnsmasq.file()));
    home.attic.write("/etc/hosts", old_hosts);
    home.attic
        .run("sudo sed -i /fallback/d /etc/dnsmasq.d/router-hosts-connect.conf");
    deploy(&home.attic, &current);
    let restored = now();
    home.cellar.until(
        "sudo router-hosts status -f json | tr -d '\\n' | grep FOLLOW_OLD_COPY | grep -F 'earlier entry for scanner.lan'",
    );
    home.until_answer("attic", ATTIC);
    home.until_answer("scanner.lan", "192.168.1.61");
    home.until_last_edits();
    home.rest();

    let journal = home.attic.run("sudo journalctl -b -u router-hosts-root");
    assert!(!journal.contains("taken back"), "{journal}");
    let seconds = seconds_with_old_answer(&at_vip, restored, "192.168.1.61");
    eprintln!("the virtual IP has given the old address for {seconds:.2} s after the restore");
    assert!(seconds < 2.0 + slack());
}

fn delete_while_off(home: &mut Home<'_>) {
    home.rest();
    home.attic.cut_power();
    until_holds_vip(&home.cellar);
    let (shown, has_succeeded) = home
        .cellar
        .type_keys("sudo router-hosts host delete new.lan", "y\n");
    assert!(has_succeeded, "{shown}");
    home.lan.until_answer(&[VIP], "new.lan", "NXDOMAIN");

    let [at_vip, at_attic] = [VIP, ATTIC].map(|server| Queries::begin(home.lan, server, "new.lan"));
    home.attic.power_on();
    let booted = now();
    home.until_answer("new.lan", NO_ADDRESS);
    home.rest();

    let mut old = at_vip.since(0.0);
    old.retain(|answer| answer.differs_from(NO_ADDRESS));
    assert!(old.is_empty(), "the virtual IP has given {old:?}");
    let seconds = seconds_with_old_answer(&at_attic, booted, NO_ADDRESS);
    eprintln!("attic has given new.lan for {seconds:.2} s after its boot");
    assert!(seconds < 10.0 + slack());
}

fn deploy_read_only_file(home: &mut Home<'_>) {
    let file = Resolver::Dnsmasq.file();
    home.attic.write(
        "/srv/home.conf",
        &format!("host-record=printer.lan,{PRINTER}\nhost-record=new.lan,192.168.1.50\n"),
    );
    home.attic.run(&format!(
        "sudo mount --bind -o ro /srv/home.conf {file}; sudo systemctl restart dnsmasq"
    ));
    home.cellar.until(&format!(
        "sudo router-hosts status -f json | tr -d '\\n' | grep FOLLOW_OUTDATED | grep -F {file}"
    ));
    until_holds_vip(&home.cellar);
    home.lan.until_answer(&[VIP], "new.lan", "NXDOMAIN");

    home.attic.run(&format!(
        "sudo umount {file}; sudo systemctl restart dnsmasq"
    ));
    home.until_answer("new.lan", NO_ADDRESS);
    home.rest();
}

fn stop_nodes(home: &mut Home<'_>) {
    for machine in [&home.cellar, &home.attic] {
        machine.run("sudo systemctl stop router-hosts");
    }
    // A restart empties the cache.
    home.attic.run("sudo systemctl restart dnsmasq");
    home.until_last_edits();
}

impl Drop for Home<'_> {
    fn drop(&mut self) {
        if !thread::panicking() {
            return;
        }
        for machine in [&self.attic, &self.cellar] {
            let journal =
                "sudo journalctl -b -n 60 -o short-precise -u router-hosts -u router-hosts-root";
            eprintln!("{}", machine.run(journal));
        }
    }
}

impl<'a> Home<'a> {
    fn install(lan: &'a Lan) -> Self {
        let (attic, cellar) = thread::scope(|scope| {
            let cellar = scope.spawn(|| add_cellar(lan));
            let attic = lan.add_debian("attic", 11);
            attic.write("/etc/dnsmasq.d/lan.conf", "domain=lan\nlocal=/lan/\n");
            attic.write(
                Resolver::Dnsmasq.file(),
                &Resolver::Dnsmasq.text(ATTIC_ENTRIES),
            );
            attic.install("dnsmasq keepalived");
            (attic, cellar.join().unwrap())
        });
        cellar.write(
            Resolver::Unbound.file(),
            &Resolver::Unbound.text(CELLAR_ENTRIES),
        );
        cellar.run("sudo systemctl restart unbound");
        for machine in [&attic, &cellar] {
            match env::var_os("ROUTER_HOSTS_FIRST_PACKAGE") {
                Some(package) => machine.install_file(&PathBuf::from(package)),
                None => machine.install_router_hosts(),
            }
        }

        let read_only = match env::var_os("ROUTER_HOSTS_FIRST_PACKAGE") {
            Some(_) => "--follow",
            None => "--entries read-only",
        };
        let init = format!("sudo router-hosts init {read_only} -f json");
        let token = attic.json(&init)["next"]["token"].take();
        attic.run(&format!("sudo router-hosts vip add {VIP} --prefer"));
        cellar.run(&format!(
            "sudo router-hosts join {token} {read_only}; sudo router-hosts vip add {VIP}"
        ));
        until_redundant(&attic);
        until_holds_vip(&attic);
        Self {
            lan,
            attic,
            cellar,
            printer: Queries::begin(lan, VIP, "printer.lan"),
        }
    }

    /// Checks that all resolvers soon give only the `new` answer, and that no restart of one shows at the virtual IP.
    #[track_caller]
    fn time_edit(&self, name: &str, new: &str, edit: impl FnOnce()) {
        self.rest();
        let servers = [ATTIC, CELLAR, VIP];
        let queries = servers.map(|server| Queries::begin(self.lan, server, name));
        let begun = now();
        edit();
        let command_seconds = now() - begun;
        self.until_answer(name, new);
        self.rest();

        let seconds = queries.map(|queries| seconds_with_old_answer(&queries, begun, new));
        eprintln!(
            "{name}: the edit took {command_seconds:.2} s; old answers at {servers:?} for {seconds:.2?} s"
        );
        assert!(seconds.iter().all(|&seconds| seconds < 5.0 + slack()));

        // A query can be on its way at the moment at which the address moves. It moves twice.
        let mut missed = self.printer.since(begun);
        missed.retain(|answer| answer.text != PRINTER);
        let is_of_moves = missed.len() <= 2 && missed.iter().all(|answer| answer.text == LOST);
        assert!(is_of_moves, "the virtual IP has given {missed:?}");
        eprintln!("{name}: lost queries at the virtual IP: {}", missed.len());
    }

    /// Waits until attic holds the virtual IP, and until each machine may restart its resolver at once.
    fn rest(&self) {
        for (machine, unit) in [(&self.attic, "dnsmasq"), (&self.cellar, "unbound")] {
            machine.until(&format!(
                "[ $(ps -o etimes= -p $(systemctl show --value -p MainPID {unit})) -gt 10 ]"
            ));
        }
        until_redundant(&self.attic);
        until_holds_vip(&self.attic);
    }

    fn until_last_edits(&self) {
        for (name, answer) in [
            ("nas.lan", "192.168.1.18"),
            ("storage.lan", "192.168.1.18"),
            ("files.lan", "192.168.1.18"),
            ("cam.lan", NO_ADDRESS),
            ("video.lan", "192.168.1.21"),
            ("radio.lan", NO_ADDRESS),
            ("both.lan", "192.168.1.45"),
            ("disputed.lan", "192.168.1.44"),
            ("music.lan", "192.168.1.46"),
        ] {
            self.until_answer(name, answer);
        }
        self.until_wildcards();
    }

    fn until_wildcards(&self) {
        for (domain, address) in [
            ("apps.lan", "192.168.1.19"),
            ("b.lan", "192.168.1.9"),
            ("lab.lan", "192.168.1.16"),
        ] {
            self.until_answer(domain, address);
            self.until_answer(&format!("wiki.{domain}"), address);
        }
    }

    /// Waits until each resolver gives only this answer, if need be behind a CNAME.
    #[track_caller]
    fn until_answer(&self, name: &str, expected: &str) {
        for server in [ATTIC, CELLAR, VIP] {
            wait_for(&format!("{server} answers {name} with {expected}"), || {
                let answer = self.lan.ask(server, name);
                let addresses = match answer.rsplit(". ").next().unwrap() {
                    "NXDOMAIN" | "NOERROR" => NO_ADDRESS,
                    addresses => addresses,
                };
                if addresses == expected {
                    return Ok(());
                }
                Err(answer)
            });
        }
    }

    #[track_caller]
    fn until_home_is_cellar(&self, name: &str) {
        self.attic.until(&format!(
            "sudo router-hosts host list -f csv | grep -F {name} | grep resolver=cellar"
        ));
    }
}

/// The time from `begin` to the last reply with another answer than `new`.
fn seconds_with_old_answer(queries: &Queries<'_>, begin: f64, new: &str) -> f64 {
    let answers = queries.since(begin);
    let last_old = answers.iter().rfind(|answer| answer.differs_from(new));
    last_old.map_or(0.0, |answer| answer.time - begin)
}

/// The seconds that a loaded machine may add to a time of the manual.
fn slack() -> f64 {
    test_support::number::<u32>("ROUTER_HOSTS_SLACK", 5).into()
}

/// Adds an entry to the owner's file, and restarts the resolver.
fn type_in(machine: &Debian<'_>, resolver: Resolver, option: &str) {
    let text = machine.run(&format!("cat {}", resolver.file())) + &resolver.text(option);
    machine.write(resolver.file(), &text);
    machine.run(&format!("sudo {}", resolver.restart()));
}

fn dnsmasq_starts(attic: &Debian<'_>) -> usize {
    let journal = attic.run("sudo journalctl -b -u dnsmasq -o cat");
    journal.matches("started, version").count()
}

const PRINTER: &str = "192.168.1.4";
const UPDATE_NAS: &str = "sudo router-hosts host update nas.lan --ip 192.168.1.18";

const ATTIC_ENTRIES: &str = "host-record=printer.lan,192.168.1.4
    host-record=nas.lan,storage.lan,192.168.1.8
    cname=files.lan,nas.lan
    host-record=cam.lan,video.lan,192.168.1.21
    host-record=radio.lan,192.168.1.22
    host-record=music.lan,192.168.1.23
    address=/apps.lan/b.lan/192.168.1.9
    host-record=both.lan,192.168.1.40
    host-record=disputed.lan,192.168.1.42";

const CELLAR_ENTRIES: &str = "address=/lab.lan/192.168.1.6
    host-record=both.lan,192.168.1.40
    host-record=disputed.lan,192.168.1.43";
