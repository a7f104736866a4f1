//! The meaning of an error reply for the next attempt (Redis Cluster specification, redirection and
//! resharding).

use super::address::Address;
use shared::resp::ServerError;
use shared::slot::Slot;

/// The reaction to an error reply. If it leads to another attempt, the command had no effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// `MOVED`: the slot now belongs to another node.
    Moved(Slot, Address),
    /// `ASK`: another node must execute this one command, after `ASKING`.
    Ask(Address),
    /// The problem ends by itself, so the client tries again later. Examples: a slot that is being moved or
    /// has no owner, a node that is loading its data, a full disk, a missing replica.
    Later,
    /// The node is not a primary (any more), so the slot map is old.
    NotPrimary,
    /// The command itself is at fault, so the caller gets the error.
    Final,
}

impl Refusal {
    /// Interprets an error reply of the node at `asked`.
    pub fn of(error: &ServerError, asked: &Address) -> Refusal {
        match error.code() {
            "MOVED" => match target(error, asked) {
                Some((slot, address)) => Refusal::Moved(slot, address),
                None => Refusal::Final,
            },
            "ASK" => match target(error, asked) {
                Some((_, address)) => Refusal::Ask(address),
                None => Refusal::Final,
            },
            "TRYAGAIN" | "CLUSTERDOWN" | "LOADING" | "MISCONF" | "NOREPLICAS" => Refusal::Later,
            "READONLY" | "MASTERDOWN" => Refusal::NotPrimary,
            _ => Refusal::Final,
        }
    }
}

/// The reason why EXEC was refused although every command was queued, for example a full disk. Since Redis
/// 6.2 the reason follows `EXECABORT`.
pub fn cause(error: ServerError) -> ServerError {
    match error.detail().strip_prefix("Transaction discarded because of: ") {
        Some(cause) if error.code() == "EXECABORT" => ServerError::new(cause.as_bytes()),
        _ => error,
    }
}

/// Parses the slot and the address, as in `3999 127.0.0.1:6381`.
fn target(error: &ServerError, asked: &Address) -> Option<(Slot, Address)> {
    let (slot, address) = error.detail().split_once(' ')?;
    Some((Slot::new(slot.parse().ok()?)?, Address::named_by(address, asked).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_are_told_apart() {
        let asked = Address::new("10.0.0.1", 7_000);
        let of = |text: &str| Refusal::of(&ServerError::new(text.as_bytes()), &asked);
        let slot = Slot::new(3_999).unwrap();
        assert_eq!(of("MOVED 3999 10.0.0.2:7001"), Refusal::Moved(slot, Address::new("10.0.0.2", 7_001)));
        assert_eq!(of("MOVED 3999 :7001"), Refusal::Moved(slot, Address::new("10.0.0.1", 7_001)));
        assert_eq!(of("ASK 3999 10.0.0.2:7001"), Refusal::Ask(Address::new("10.0.0.2", 7_001)));
        assert_eq!(of("TRYAGAIN Multiple keys request during rehashing of slot"), Refusal::Later);
        assert_eq!(of("CLUSTERDOWN The cluster is down"), Refusal::Later);
        assert_eq!(of("MISCONF Errors writing to the AOF file: No space left on device"), Refusal::Later);
        assert_eq!(of("READONLY You can't write against a read only replica."), Refusal::NotPrimary);
        for text in ["WRONGTYPE no", "MOVED", "MOVED x y", "MOVED 99999 h:1", "ASK 1 nowhere"] {
            assert_eq!(of(text), Refusal::Final, "{text}");
        }
    }
}
