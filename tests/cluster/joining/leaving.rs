//! Machines that leave a cluster, and clients whose access has ended.

use super::*;
use rustix::process::Signal;

impl Machine {
    fn leave(&self, more: &[&str]) -> CommandOutput {
        let mut leave = binary(["cluster", "leave", "--yes", "-f", "json", "--dir"]);
        CommandOutput::of(output_within(leave.arg(&self.dir).args(more), LIMIT))
    }

    /// Gives `copy` the files of this machine and a port of its own. The node restarts for that.
    fn copy_to(&mut self, copy: &Self) {
        self.kill();
        test_support::process::copy(&self.dir, &copy.dir);
        self.serve();
        let config = copy.dir.join("node.toml");
        let [old, new] = [&*self, copy].map(|it| it.dir.to_str().unwrap());
        let text = fs::read_to_string(&config).unwrap().replace(old, new);
        fs::write(config, text.replace(&self.address, &copy.address)).unwrap();
    }

    #[track_caller]
    fn assert_is_copy(&self) {
        let mut set = binary(["config", "set", "address", &self.address, "--dir"]);
        let refused = output_within(set.arg(&self.dir), LIMIT).stderr;
        assert!(String::from_utf8_lossy(&refused).contains("is a copy"));
    }

    /// Checks that only the log of the test and earlier configurations are left.
    #[track_caller]
    fn assert_empty(&self) {
        for entry in fs::read_dir(&self.dir).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            assert!(name == "log" || name.starts_with("node.toml.old"), "{name}");
        }
    }
}

#[test]
fn a_machine_leaves_its_own_cluster_joins_another_and_leaves_that() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut cellar, mut nas] =
        ["attic", "cellar", "nas"].map(|n| Machine::new(&home, n));
    attic.start(&["init"]);
    cellar.start(&["init"]);
    attic.invitation(&[]);
    // This copy knows no other node, so none ever refuses it.
    let mut early = Machine::new(&home, "early");
    attic.copy_to(&early);
    early.serve();
    let token = attic.invitation(&[]);
    let refusal = cellar.set_up(&["join", &token]).refused(2, "SETUP");
    assert!(refusal.message.contains("cluster leave"), "{refusal:?}");
    cellar.invitation(&[]);
    cellar.leave(&[]).refused(3, "NODE_RUNS");
    cellar.kill();
    // The kill may interrupt the replacement of any file.
    for unfinished in ["FORMED.tmp", ".WEB_KEY.unfinished", "saved-hosts.tmp"] {
        fs::write(cellar.dir.join("data").join(unfinished), "").unwrap();
    }
    for unfinished in [".hosts.rh-1-0", ".hosts-leases.rh-1-1"] {
        fs::write(cellar.dir.join(unfinished), "").unwrap();
    }
    cellar.leave(&[]).json();
    cellar.assert_empty();

    cellar.start(&["join", &token]);
    join(&mut nas, &attic.client(), &[], &[]);
    until_voters(&[&attic, &cellar, &nas]);
    attic.client().add("nas.lan", "10.0.0.7");
    until_in_all_files(&[&attic], "nas.lan");
    // A copy of a running node deletes only itself.
    let copy = Machine::new(&home, "copy");
    nas.copy_to(&copy);
    until_voters(&[&attic, &cellar, &nas]);
    copy.assert_is_copy();
    assert_eq!(copy.leave(&[]).json()["is_copy"], true);
    copy.assert_empty();
    wait_for("the copy answers", || {
        early.client().at(vec![early.address.clone()]).status()
    });
    early.assert_is_copy();
    let refusal = early.leave(&[]).refused(3, "NODE_RUNS");
    assert!(refusal.message.contains("still runs"), "{refusal:?}");
    // A copy that hangs cannot tell that it is one. The hint is to stop it.
    early.node.as_ref().unwrap().signal(Signal::STOP);
    let refusal = early.leave(&[]).refused(3, "NODE_RUNS");
    assert!(refusal.message.contains("not confirmed"), "{refusal:?}");
    early.kill();
    assert_eq!(early.leave(&[]).json()["is_copy"], true);
    until_voters(&[&attic, &cellar, &nas]);
    // The leader.
    assert_eq!(attic.leave(&[]).json()["is_still_member"], false);
    attic.assert_empty();
    until_voters(&[&cellar, &nas]);
    cellar.client().get("nas.lan").json();

    cellar.kill();
    nas.kill();
    let hint = nas.leave(&[]).refused(5, "UNAVAILABLE").hint;
    assert!(hint.contains("--force"), "{hint}");
    assert!(nas.dir.join("data/MEMBER").exists());
    let left = nas.leave(&["--force"]).json();
    assert_eq!(left["is_still_member"], true);
    // It may have had the last copy of the names.
    let export = left["export"].as_str().unwrap();
    assert!(fs::read_to_string(export).unwrap().contains("nas.lan"));
    fs::remove_file(export).unwrap();
    nas.assert_empty();
}

#[test]
fn a_node_that_continues_alone_warns_new_nodes_and_saves_its_changes_when_it_leaves() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut cellar, shed] =
        ["attic", "cellar", "shed"].map(|name| Machine::new(&home, name));
    attic.start(&["init"]);
    cellar.start(&["join", &attic.invitation(&[])]);
    until_voters(&[&attic, &cellar]);
    cellar.kill();
    attic.client().continue_alone();
    attic.client().add("only.lan", "10.0.0.8");

    let invited = attic.client().line("invite");
    assert!(
        invited.stderr.contains("invite --replaces cellar"),
        "{invited:?}"
    );
    let joined = shed.set_up(&["join", invited.json()["token"].as_str().unwrap()]);
    assert!(
        joined.stderr.contains("cluster remove cellar"),
        "{joined:?}"
    );

    attic.kill();
    let left = attic.leave(&["--force"]).json();
    let [file, base] = ["file", "base"].map(|key| left["saved"][key].as_str().unwrap());
    cellar.serve();
    cellar.client().continue_alone();
    cellar
        .client()
        .run(&["import", file, "--base", base])
        .json();
    cellar.client().get("only.lan").json();
}

#[test]
fn a_revoked_client_joins_again_with_a_new_key() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, laptop] = ["attic", "laptop"].map(|name| Machine::new(&home, name));
    attic.start(&["init"]);
    let invite = |name| attic.invitation(&["--role", "editor", name]);
    let key = || fs::read(laptop.dir.join("client/key.pem")).unwrap();
    laptop.set_up(&["join", &invite("alice")]).json();
    laptop
        .set_up(&["join", &invite("bob")])
        .refused(3, "CLIENT_EXISTS");
    let stolen = key();
    attic.client().run(&["cert", "revoke", "alice"]).json();
    laptop.set_up(&["join", &invite("alice")]).json();
    laptop.client().add("nas.lan", "10.0.0.7");
    assert!(key() != stolen);
}

#[test]
fn a_new_cluster_keeps_the_names_of_the_old_one_until_its_first_change_of_hosts() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let mut attic = Machine::new(&home, "attic");
    attic.start(&["init"]);
    attic.invitation(&[]);
    attic.client().add("old.lan", "10.0.0.7");
    until_in_all_files(&[&attic], "old.lan");
    attic.kill();
    fs::remove_dir_all(attic.dir.join("data")).unwrap();

    attic.start(&["init"]);
    attic.invitation(&[]);
    wait_for("the node has seen the change of the trust table", || {
        let status = attic.client().run(&["status"]).json();
        let (node, file) = (&status["nodes"][0], &status["nodes"][0]["published"]);
        match node["revision"] != 0 && file["revision"] == node["revision"] {
            true => Ok(()),
            false => Err(status.to_string()),
        }
    });
    until_in_all_files(&[&attic], "old.lan");
    attic.client().add("new.lan", "10.0.0.8");
    until_in_all_files(&[&attic], "new.lan");
    let file = attic.hosts_file();
    assert!(!file.contains("old.lan"), "{file}");
}
