//! A name with a row and a static lease. The test makes the edits of the follower.

use hosts::{Host, Origin, Owner, Tags};

use super::*;

#[test]
fn a_row_stays_while_its_name_gets_and_loses_a_lease() {
    let mut home = Home::with(&[NAS]);
    let id = home.only_host().id;
    let fields = lease("nas.lan");
    home.follow(HostEdit::Replace { id, fields });
    assert_eq!(home.settle(), []);
    assert_eq!(home.shown(), [NAS]);
    assert!(home.only_host().mac.is_some());

    home.follow(HostEdit::Delete { id, expected: None });
    assert_eq!(home.settle(), []);
    assert_eq!(home.shown(), [NAS]);
    assert_eq!(home.only_host().fields, host("nas.lan"));
}

#[test]
fn a_row_stays_when_its_lease_gets_another_name() {
    let mut home = Home::with(&[NAS]);
    let id = home.only_host().id;
    for name in ["nas.lan", "files.lan"] {
        let fields = lease(name);
        home.follow(HostEdit::Replace { id, fields });
    }
    assert_eq!(home.settle(), []);
    assert_eq!(home.shown(), [NAS]);
    assert_eq!(home.hosts.len(), 2);
}

#[test]
fn a_lease_stays_while_its_name_gets_and_loses_a_row() {
    let mut home = Home::with(&[]);
    home.follow(HostEdit::Add(lease("nas.lan")));
    home.settle();
    assert!(home.shown().is_empty());

    home.edit(|rows| rows.extend([NAS.into(), TV.into()]));
    assert_eq!(home.settle(), []);
    assert_eq!(home.names(), [NAS, TV]);
    assert_eq!(home.shown(), [NAS, TV]);

    home.edit(|rows| rows.retain(|row| rows::is_marker(row)));
    assert_eq!(home.settle(), []);
    assert!(home.shown().is_empty());
    assert_eq!(home.only_host().fields, lease("nas.lan"));

    let id = home.only_host().id;
    home.follow(HostEdit::Delete { id, expected: None });
    assert!(home.hosts.is_empty());
}

#[test]
fn a_name_that_moves_from_a_file_into_a_lease_gets_no_row() {
    let mut home = Home::with(&[]);
    let entry = HostFields {
        mac: None,
        ..lease("nas.lan")
    };
    home.follow(HostEdit::Add(entry));
    let id = home.only_host().id;
    for fields in [host("nas.lan"), lease("nas.lan")] {
        home.follow(HostEdit::Replace { id, fields });
    }
    assert!(home.names().is_empty());
}

#[test]
fn an_edit_that_does_nothing_says_where_its_name_lives() {
    let mut home = Home::with(&[NAS]);
    home.edit(|rows| drop(rows.remove(0)));
    let id = home.only_host().id;
    let fields = HostFields {
        mac: None,
        ..lease("nas.lan")
    };
    home.follow(HostEdit::Replace { id, fields });
    home.settle();

    let faults = list_faults(&home.round());
    let [ListFault::EditRefused { why, .. }] = faults.as_slice() else {
        panic!("{faults:?}");
    };
    assert!(why.contains("the resolver on attic"), "{why}");
}

impl Home<PiholeList> {
    /// Commits an edit as the follower of this Pi-hole does.
    fn follow(&mut self, edit: HostEdit) {
        let edits = shared_list::keeping_rows(&self.hosts, vec![edit], true);
        let command = Command::IfUnchanged {
            since: self.hosts.revision(),
            import: Arc::new(Command::Edits(edits)),
        };
        self.random += 1;
        let request = Origin::Following.request_id(self.random);
        self.apply(Owner::of_resolver("attic").author(), request, &command);
    }

    fn only_host(&self) -> Arc<Host> {
        assert_eq!(self.hosts.len(), 1);
        Arc::clone(self.hosts.hosts().next().unwrap())
    }
}

fn lease(name: &str) -> HostFields {
    HostFields {
        mac: Some(Mac::parse("02:00:00:00:00:01").unwrap()),
        tags: Tags::new(vec![Owner::of_resolver("attic").tag()]).unwrap(),
        ..host(name)
    }
}
