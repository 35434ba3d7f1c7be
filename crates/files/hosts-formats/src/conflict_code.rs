//! The reason codes of lines that an import refuses although they are valid.

hosts::text_enum! {
    /// What a line of an imported file conflicts with.
    ConflictCode {
        /// A host of the table has its name or id.
        Taken = "TAKEN",
        /// An earlier line has its name or id.
        Repeated = "REPEATED",
    }
}
