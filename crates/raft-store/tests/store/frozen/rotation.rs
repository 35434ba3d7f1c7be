//! Frozen bytes of the replacement of an authority.

use std::sync::Arc;

use hosts::trust::{
    Accepts, Authority, AuthorityCertificate, TrustCommand, TrustEvent, TrustOutcome, TrustReply,
    TrustRow,
};
use hosts::{Answer, Change, Command, Event, Outcome, Reply, Revision};
use raft_store::record::{self, Proposal};

use super::frozen;
use super::samples::change;

#[test]
fn the_replacement_of_an_authority_keeps_its_bytes_and_needs_format_12() {
    let [certificate, link] =
        [b"cert", b"link"].map(|der| AuthorityCertificate::from_der(der).unwrap());
    let new = Arc::new(Authority {
        generation: 2,
        certificate: certificate.clone(),
        accepts: Accepts::Anyone,
        link: Some(link.clone()),
    });
    let row = TrustRow::Authority(Arc::clone(&new));
    frozen(
        "row_trust_authority_linked",
        &row,
        record::encode_trust_row,
        record::decode_trust_row,
    );

    let command = Command::Trust(TrustCommand::ReplaceAuthority {
        replaces: 1,
        certificate,
        link,
    });
    assert_eq!(record::command_format(&command), 12);
    frozen(
        "command_trust_replace_authority",
        &command,
        record::encode_command,
        record::decode_command,
    );

    let change = Change {
        events: vec![Event::Trust(TrustEvent::AuthorityReplaced(new))],
        reply: Reply::Trust(TrustReply::AuthorityReplaced),
        ..change()
    };
    assert_eq!(record::change_format(&change), 12);
    let proposal = Proposal::Change { term: 3, change };
    frozen(
        "proposal_authority_replaced",
        &proposal,
        record::encode_proposal,
        record::decode_proposal,
    );

    let answer = Answer {
        revision: Revision::new(42),
        outcome: Outcome::Trust(TrustOutcome::AuthorityReplaced { generation: 2 }),
    };
    frozen(
        "answer_trust_authority_replaced",
        &answer,
        record::encode_answer,
        record::decode_answer,
    );
}
