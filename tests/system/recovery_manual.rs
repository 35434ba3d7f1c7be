//! Follows docs/operate/recovery.md literally, through each of its four disasters, and checks what the page promises.
//!
//! Each block runs as root on the machine that it names after `sh`. Only `INVITATION` is replaced, by the last printed one.

mod home;

use std::time::Duration;

use hosts::Role;
use identity::clock::{Clock as _, SystemClock};
use identity::issue::Authority;
use serde_json::{Value, json};

use home::{ATTIC, Block, CELLAR, Home, NAS, SHED, VOTE_FOLDER};

const PAGE: &str = include_str!("../../docs/operate/recovery.md");

const BACKUPS: &str = "Backups";
const MOST_LOST: &str = "Most nodes are lost";
const VOTE_LOST: &str = "One of two nodes and the vote file are lost";
const ALL_LOST: &str = "All nodes are lost";
const STOLEN: &str = "A node was stolen";
const FORMER: &str = "Former nodes";

/// The text below a heading of the page.
#[track_caller]
fn section(heading: &str) -> &'static str {
    let (_, rest) = PAGE.split_once(&format!("\n## {heading}\n")).unwrap();
    rest.split("\n## ").next().unwrap()
}

/// All blocks of a section, which must have `N`.
#[track_caller]
fn blocks<const N: usize>(heading: &str) -> [Block; N] {
    let block = |marked: &'static str| {
        let (machine, rest) = marked.split_once('\n').unwrap();
        let (text, _) = rest.split_once("```").unwrap();
        Block { machine, text }
    };
    let marked = section(heading).split("```sh ").skip(1);
    marked.map(block).collect::<Vec<_>>().try_into().unwrap()
}

/// The first JSON value in the output of a block.
#[track_caller]
fn report(printed: &str) -> Value {
    let mut values = serde_json::Deserializer::from_str(printed).into_iter();
    values.next().unwrap().unwrap()
}

#[test]
fn the_page_has_no_block_that_no_test_runs() {
    let followed = [BACKUPS, MOST_LOST, VOTE_LOST, ALL_LOST, STOLEN, FORMER];
    let marks = followed.map(|heading| section(heading).matches("```sh ").count());
    assert_eq!(marks.iter().sum::<usize>(), PAGE.matches("```sh").count());
}

#[test]
fn one_of_three_nodes_continues_and_the_others_stop_when_they_return() {
    let home = Home::of_three();
    let [attic, cellar] = [ATTIC, CELLAR].map(|name| home.machine(name));
    let [recover] = blocks(MOST_LOST);
    attic.fails(recover.text, &["needs no recovery"]);
    let before = home.state();
    attic.until("grep -q tv.lan /etc/hosts");
    attic.run("ip link set eth0 down");
    let lost = home.add_lost_host();
    home.lose(CELLAR);
    home.lose(NAS);
    attic.run("ip link set eth0 up");
    attic.until("router-hosts cluster status 2>&1 | grep -q 'cluster recover'");

    let recovered = report(&home.follow(recover));
    assert_eq!(recovered["removed"], json!([CELLAR, NAS]));
    assert_eq!(recovered["complete"], false);
    home.assert_continues(ATTIC, &before, lost, "recover");

    home.assert_stop_on_return(&[CELLAR, NAS]);
    cellar.run("cp /var/lib/router-hosts/saved-hosts-*.json /mnt/nas/backups/cellar.json");
    let difference = attic.run("router-hosts import --dry-run /mnt/nas/backups/cellar.json");
    attic.run("rm /var/lib/router-hosts/saved-hosts-on-*");
    assert!(difference.contains("lost.lan"), "{difference}");
    let [join_again] = blocks(FORMER);
    home.follow(join_again);
    home.until_published(CELLAR);
}

#[test]
fn one_of_two_nodes_continues_without_the_vote_file_and_gets_a_new_one() {
    let home = Home::of_two();
    let [attic, shed] = [ATTIC, SHED].map(|name| home.machine(name));
    let before = home.state();
    attic.until("grep -q tv.lan /etc/hosts");
    // cellar takes the vote, and continues alone.
    attic.run(&format!("ip link set eth0 down; umount -l {VOTE_FOLDER}"));
    let lost = home.add_lost_host();
    home.lose(CELLAR);
    attic.run("rm /mnt/share/*; ip link set eth0 up");

    let [recover, join] = blocks(VOTE_LOST);
    let printed = home.follow(recover);
    assert!(printed.contains("may have continued alone"), "{printed}");
    assert_eq!(report(&printed)["complete"], false);
    home.assert_continues(ATTIC, &before, lost, "recover");

    home.mount_share(ATTIC);
    home.mount_share(SHED);
    home.follow(join);
    home.until_published(SHED);
    home.assert_stop_on_return(&[CELLAR]);
    home.lose(ATTIC);
    shed.until(
        "router-hosts -s 192.168.1.14:50051 host add alone.lan 192.168.1.10 --request-id alone",
    );
}

#[test]
fn a_backup_and_its_key_restore_a_cluster_that_has_lost_all_nodes() {
    let home = Home::of_three();
    let [attic, shed] = [ATTIC, SHED].map(|name| home.machine(name));
    for block in blocks::<2>(BACKUPS) {
        home.follow(block);
    }
    assert_eq!(attic.run("stat -c %a /mnt/key/key.json"), "600\n");
    let before = home.state();
    let lost = home.add_lost_host();
    // The timer's command saves the next state beside the backup that the schedule has begun with.
    attic.run("sed -n 's/^ExecStart=//p' /etc/systemd/system/router-hosts-backup.service | sh -e");
    let scheduled = attic.run("ls /mnt/nas/backups/router-hosts-*.backup");
    assert_eq!(scheduled.lines().count(), 2, "{scheduled}");
    let [restore] = blocks(ALL_LOST);
    shed.fails(restore.text, &["still runs", "cluster recover"]);
    for name in [ATTIC, CELLAR, NAS] {
        home.lose(name);
    }

    shed.run("ip address flush dev eth0; ip address add 192.168.1.11/24 dev eth0");
    home.laptop().run("ip neighbour flush all");
    let restored = report(&home.follow(restore));
    assert_eq!(restored["clients_kept"], true);
    home.assert_continues(SHED, &before, lost, "restore");

    home.assert_stop_on_return(&[CELLAR, NAS]);
    let [join_again] = blocks(FORMER);
    home.follow(join_again);
    home.until_published(CELLAR);
}

#[test]
fn the_key_of_a_stolen_node_gives_no_access_after_its_removal() {
    let home = Home::of_three();
    let [attic, shed] = [ATTIC, SHED].map(|name| home.machine(name));
    for block in blocks::<2>(BACKUPS) {
        home.follow(block);
    }
    let before = home.state();
    let as_thief = sign_admin_with_key_of(&home, CELLAR);
    home.lose(CELLAR);
    shed.until(&format!("{as_thief} -s 192.168.1.11:50051 host list"));

    let [remove] = blocks(STOLEN);
    let removed = report(&home.follow(remove));
    assert_eq!(removed["renewed"], json!([ATTIC, NAS]));
    for node in ["192.168.1.11:50051", "192.168.1.13:50051"] {
        shed.fails(
            &format!("{as_thief} -s {node} host list"),
            &["certificate /mnt/cert.pem is not signed by a CA"],
        );
    }
    home.assert_keeps(&before);
    assert!(home.add("after.lan") > before.revision());
    let verify = |backup: &str, key: &str| {
        format!(
            "router-hosts backup verify /mnt/nas/backups/{backup}.backup --recovery-key-file /mnt/key/{key}.json"
        )
    };
    attic.run(&verify("home", "key"));
    attic.run(&verify("new", "new-key"));
    attic.fails(&verify("new", "key"), &["does not fit"]);

    home.assert_stop_on_return(&[CELLAR]);
    home.run(ATTIC, "router-hosts cluster invite");
    home.run(SHED, "router-hosts cluster join INVITATION");
    home.until_published(SHED);
}

/// Signs an admin with the authority's key on the disk of a node. Returns the command line of that admin.
fn sign_admin_with_key_of(home: &Home, name: &str) -> String {
    let node = home.machine(name);
    let status = node.json("router-hosts cluster status");
    let cluster = status["cluster_id"].as_str().unwrap().parse().unwrap();
    let stolen = node.run("cat /var/lib/router-hosts/pki/authority-*.key");
    let authority = Authority::from_pem(cluster, &stolen, &stolen).unwrap();
    let day = Duration::from_secs(24 * 60 * 60);
    let admin = authority.issue_client(Role::Admin, "thief", SystemClock.now(), day);
    let admin = admin.unwrap();
    let files = [
        ("cert", &*admin.cert_pem),
        ("key", &*admin.key_pem),
        ("ca", authority.ca_pem()),
    ];
    let flags = files.map(|(flag, text)| {
        node.run(&format!("umask 077; echo '{text}' >/mnt/{flag}.pem"));
        format!("--{flag} /mnt/{flag}.pem")
    });
    format!("router-hosts {}", flags.join(" "))
}
