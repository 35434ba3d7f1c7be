//! Tests of the questions, of the rules, and of whole comparisons with a server on loopback.

mod asking;
mod effects;
mod questions;

use crate::{Questions, Source};

fn questions_of(text: &str) -> Questions {
    Questions::of(&[Source {
        file: "home.conf".to_owned(),
        text: text.to_owned(),
    }])
}
