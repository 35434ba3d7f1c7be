//! Options for rendering the hosts file. Two nodes with equal options write equal bytes at equal revisions.

/// Options of one rendering. The default writes neither comments nor the cluster id.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct RenderOptions {
    /// Whether the comment of a host is written after its names, on its first line.
    pub comments: bool,
    /// The cluster's ULID, for the header; `None` omits it, as in an export. A node reads it back from its own file and
    /// ignores the revision of another cluster.
    pub cluster: Option<u128>,
}
