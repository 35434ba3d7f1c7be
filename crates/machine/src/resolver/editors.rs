//! Reads and edits the settings of each resolver. Planning, in `kinds` and `plan`, lies above these modules.

pub(crate) mod pihole {
    pub(crate) mod file;
    pub(crate) mod lines;
    pub(crate) mod running;
}

pub(crate) mod uci;

pub(crate) mod unbound {
    pub(crate) mod checker;
    pub(crate) mod conf;
    pub(crate) mod mounted;

    pub(crate) const PROGRAM: &str = "unbound";
}
