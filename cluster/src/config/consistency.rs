//! Consistency levels. Clients can request a level, and the `consistency` setting provides the default.

/// Which nodes must have the data before a key command replies (CLIENT CONSISTENCY). Stricter levels compare
/// as greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Consistency {
    /// Only this node, as in Redis. A failover may lose the data.
    #[default]
    One,
    /// All electable replicas, so the data survives any failover. For each read, the replicas must confirm,
    /// after the request arrives, that this node is still their primary and that they have the data being
    /// returned. This makes reads linearizable.
    Quorum,
    /// All replicas of the shard.
    All,
}

impl Consistency {
    /// The reason a standalone node rejects the stronger levels. It has no control over which replica
    /// Sentinel or an operator promotes.
    pub const NEEDS_CLUSTER: &str = "QUORUM and ALL require cluster mode, because a standalone node cannot \
        prevent the promotion of a stale replica. Use WAITAOF or appendfsync always instead";

    /// Parses a name, ignoring case.
    pub fn parse(name: &[u8]) -> Option<Consistency> {
        let all = [Consistency::One, Consistency::Quorum, Consistency::All];
        all.into_iter().find(|level| level.name().as_bytes().eq_ignore_ascii_case(name))
    }

    /// Returns the name used by CLIENT CONSISTENCY.
    pub fn name(self) -> &'static str {
        match self {
            Consistency::One => "ONE",
            Consistency::Quorum => "QUORUM",
            Consistency::All => "ALL",
        }
    }
}
