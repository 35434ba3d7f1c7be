//! The names that the publisher reports to the resolver check are those in its file.

use crate::support::{History, Publisher, options};
use hosts::failover::{Check, FailoverCommand, Fault, Judgement, Mode, SetFailover, Site, Timing};
use hosts::{Command, Hostname};
use publish::PublishOptions;
use publish::memory::MemoryFiles;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::watch;

#[tokio::test(start_paused = true)]
async fn the_reported_names_follow_verdicts_and_the_site_of_the_node() {
    let name = Hostname::parse("db.lan").unwrap();
    let set = |site: &str, addresses: &[&str]| {
        let pools = addresses
            .iter()
            .map(|one| vec![one.parse().unwrap()])
            .collect();
        let check = Check {
            probe: "tcp:5432".parse().unwrap(),
            timing: Timing::new(None, None).unwrap(),
        };
        let site = Site::parse_optional(site).unwrap();
        let set = SetFailover::new(name.clone(), site, pools, Some(check), Mode::Failback);
        Command::Failover(FailoverCommand::Set(set.unwrap()))
    };
    for (site, before, after) in [
        ("", "10.0.0.7", "10.0.0.8"),
        ("berlin", "10.2.0.7", "10.2.0.7"),
    ] {
        let mut history = History::default();
        history.accept(set("", &["10.0.0.7", "10.0.0.8"]));
        history.accept(set("berlin", &["10.2.0.7"]));
        let (files, path) = (Arc::new(MemoryFiles::new()), Path::new("/hosts"));
        let (sender, written) = watch::channel(None);
        let options = PublishOptions {
            site: Site::parse_optional(site).unwrap(),
            written: Some(sender),
            ..options(path)
        };
        let mut publisher = Publisher::start_with(files.clone(), options, &history);
        let mut assert_has = async |history: &History, address: &str| {
            publisher.feed(history);
            publisher.until_at(history.projection.revision()).await;
            let now = written.borrow().clone().unwrap();
            assert_eq!(now.revision, history.projection.revision());
            assert_eq!(
                now.names.data(&name.clone().into()),
                [hosts::Address::parse(address).unwrap().into()].into(),
                "{site}"
            );
            assert!(
                String::from_utf8(files.bytes(path).unwrap())
                    .unwrap()
                    .contains(address)
            );
        };
        assert_has(&history, before).await;
        let target = history.projection.hosts().next().unwrap().target().unwrap();
        history.accept(Command::Judge(vec![Judgement {
            target,
            fault: Some(Fault::Refused),
            observations: Vec::new(),
        }]));
        assert_has(&history, after).await;
        history.tag();
        assert_has(&history, after).await;
    }
}
