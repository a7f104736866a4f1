//! Classifies error replies to decide whether to retry (Redis Cluster specification, redirection and
//! resharding).

use super::address::Address;
use shared::resp::ServerError;
use shared::slot::Slot;

/// The action to take on an error reply. A command is only retried if it had no effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RetryDecision {
    /// `MOVED`: the slot now belongs to another node.
    Moved(Slot, Address),
    /// `ASK`: the client must send `ASKING` to another node and then retry the command there. The redirect
    /// applies only to this command.
    Ask(Address),
    /// A transient error, such as a migrating or unassigned slot, a node that is still loading its data, a
    /// full disk, or a missing replica. The client retries later.
    Later,
    /// The node is not, or is no longer, a primary, so the slot map is stale.
    NotPrimary,
    /// The error is caused by the command itself, so it is returned to the caller.
    Final,
}

impl RetryDecision {
    /// Classifies an error reply. `asked` is the address of the node that sent the reply.
    pub fn classify(error: &ServerError, asked: &Address) -> RetryDecision {
        match error.code() {
            "MOVED" if let Some((slot, to)) = parse_target(error, asked) => RetryDecision::Moved(slot, to),
            "ASK" if let Some((_, to)) = parse_target(error, asked) => RetryDecision::Ask(to),
            "TRYAGAIN" | "CLUSTERDOWN" | "LOADING" | "MISCONF" | "NOREPLICAS" => RetryDecision::Later,
            "READONLY" | "MASTERDOWN" => RetryDecision::NotPrimary,
            _ => RetryDecision::Final,
        }
    }
}

/// The reason EXEC was rejected even though every command was queued, such as a full disk. Since Redis 6.2,
/// the reason is appended to the `EXECABORT` error.
pub fn exec_abort_reason(error: ServerError) -> ServerError {
    match error.detail().strip_prefix("Transaction discarded because of: ") {
        Some(cause) if error.code() == "EXECABORT" => ServerError::new(cause.as_bytes()),
        _ => error,
    }
}

/// Parses the slot and the address, as in `3999 127.0.0.1:6381`.
fn parse_target(error: &ServerError, asked: &Address) -> Option<(Slot, Address)> {
    let (slot, address) = error.detail().split_once(' ')?;
    Some((Slot::new(slot.parse().ok()?)?, Address::parse_relative_to(address, asked).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_error_replies() {
        let asked = Address::new("10.0.0.1", 7_000);
        let of = |text: &str| RetryDecision::classify(&ServerError::new(text.as_bytes()), &asked);
        let slot = Slot::new(3_999).unwrap();
        assert_eq!(
            of("MOVED 3999 10.0.0.2:7001"),
            RetryDecision::Moved(slot, Address::new("10.0.0.2", 7_001))
        );
        assert_eq!(of("MOVED 3999 :7001"), RetryDecision::Moved(slot, Address::new("10.0.0.1", 7_001)));
        assert_eq!(of("ASK 3999 10.0.0.2:7001"), RetryDecision::Ask(Address::new("10.0.0.2", 7_001)));
        assert_eq!(of("TRYAGAIN Multiple keys request during rehashing of slot"), RetryDecision::Later);
        assert_eq!(of("CLUSTERDOWN The cluster is down"), RetryDecision::Later);
        assert_eq!(
            of("MISCONF Errors writing to the AOF file: No space left on device"),
            RetryDecision::Later
        );
        assert_eq!(of("READONLY You can't write against a read only replica."), RetryDecision::NotPrimary);
        for text in ["WRONGTYPE no", "MOVED", "MOVED x y", "MOVED 99999 h:1", "ASK 1 nowhere"] {
            assert_eq!(of(text), RetryDecision::Final, "{text}");
        }
    }
}
