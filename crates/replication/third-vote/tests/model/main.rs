//! All interleavings of two nodes, the file of the third vote and the renames in its folder, up to a bound.
//!
//! A message may arrive late or never, a crash loses what is not flushed, and a rename may be carried out long after its
//! sender has given up. After each step the test checks that no acknowledged change is lost, that at most one node holds
//! the file, and that each node could continue without the other one if the file permits it.
//!
//! `rules` has the protocol, with the name of the function in this crate that enforces each rule. Changes of the members
//! are not part of the model, and neither are disks that lose flushed data. `splits` has a coarser model for a copied node and a
//! restored folder, and `pair` one for two nodes without the file.
//!
//! `ROUTER_HOSTS_MODEL=3,4,4` sets larger bounds: terms, log entries and renames. These need some minutes, and up to 2 GB
//! of memory.
#![expect(
    clippy::panic,
    clippy::indexing_slicing,
    clippy::print_stderr,
    reason = "clippy takes the helpers of these tests for code that ships"
)]

mod pair;
mod raft;
mod rules;
mod search;
mod splits;
mod state;

use rules::{Mistake, Rules};
use search::search;

/// Terms, log entries and renames for every run of the tests.
const BOUNDS: [u8; 3] = [2, 3, 3];

fn bounds() -> [u8; 3] {
    let Ok(text) = std::env::var("ROUTER_HOSTS_MODEL") else {
        return BOUNDS;
    };
    let numbers: Result<Vec<u8>, _> = text.split([',', ' ']).map(str::parse).collect();
    match numbers.as_deref() {
        Ok(&[terms, entries, renames]) if usize::from(entries) <= state::ENTRIES_MAX => {
            [terms, entries, renames]
        }
        _ => panic!("ROUTER_HOSTS_MODEL={text}: expected three small numbers, such as 3,4,4"),
    }
}

fn rules(mistake: Option<Mistake>, [terms, entries, renames]: [u8; 3]) -> Rules {
    Rules {
        mistake,
        terms,
        entries,
        renames,
    }
}

#[test]
fn no_interleaving_loses_an_edit() {
    match search(&rules(None, bounds())) {
        Ok(states) => eprintln!("{states} states"),
        Err(found) => panic!("{found}"),
    }
}

#[test]
fn each_of_seven_mistakes_is_found() {
    use Mistake as M;
    for (mistake, expected) in [
        (M::TrustsItsName, "hold"),
        (M::GivenBackEarly, "without an acknowledged change"),
        (M::NamesRepeat, "hold"),
        (M::BothRenamesWin, "hold"),
        (M::FromABackup, "hold"),
        (M::WithoutAFile, "hold"),
        (M::BeforeTheFlush, "acknowledged change"),
    ] {
        match search(&rules(Some(mistake), BOUNDS)) {
            Ok(states) => panic!("{mistake:?} was not found in {states} states"),
            Err(found) => {
                eprintln!("{mistake:?}: {found}");
                assert!(found.contains(expected), "{mistake:?}: {found}");
            }
        }
    }
}
