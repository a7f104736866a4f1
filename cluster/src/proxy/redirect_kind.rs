//! The kind of redirect in a reply.

use std::net::SocketAddr;

use rustidocs_runtime::client::Address;
use rustidocs_runtime::client::redirect::{self, Refusal};
use shared::resp::ServerError;

use super::forwarded_session::STUCK;

/// The kind of redirect in a reply. The request did not run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RedirectKind {
    /// MOVED: another node owns the slot.
    Moved(SocketAddr),
    /// ASK: this key is on another node.
    Ask(SocketAddr),
    /// The request must be sent again later.
    Later,
    /// Refused, because an earlier request on the slot was refused.
    Stuck,
}

impl RedirectKind {
    /// The kind of redirect in a reply of the node at this address. `None` if the reply is the answer.
    #[inline]
    pub(super) fn of(reply: &[u8], from: &Address) -> Option<RedirectKind> {
        match reply {
            [b'-', error @ ..] => of_error(error.strip_suffix(b"\r\n").unwrap_or(error), from),
            _ => None,
        }
    }
}

#[cold]
fn of_error(error: &[u8], from: &Address) -> Option<RedirectKind> {
    // If a transaction was discarded, none of its commands ran.
    let error = redirect::cause(ServerError::new(error));
    let socket = |to: Address| Some(SocketAddr::new(to.host().parse().ok()?, to.port()));
    match Refusal::of(&error, from) {
        // The client gets errors about full disks and missing replicas at once.
        Refusal::Later if matches!(error.code(), "MISCONF" | "NOREPLICAS") => None,
        Refusal::Later if error.as_str() == STUCK.to_string() => Some(RedirectKind::Stuck),
        Refusal::Later | Refusal::NotPrimary => Some(RedirectKind::Later),
        Refusal::Moved(_, to) => Some(socket(to).map_or(RedirectKind::Later, RedirectKind::Moved)),
        Refusal::Ask(to) => Some(socket(to).map_or(RedirectKind::Later, RedirectKind::Ask)),
        Refusal::Final => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_say_where_to_go_and_other_errors_are_answers() {
        let from = Address::new("10.0.0.1", 7_000);
        let of = |reply: &str| RedirectKind::of(format!("{reply}\r\n").as_bytes(), &from);
        let at = |text: &str| text.parse().unwrap();
        for (reply, kind) in [
            ("-MOVED 5 10.0.0.2:7001", RedirectKind::Moved(at("10.0.0.2:7001"))),
            ("-MOVED 5 :7001", RedirectKind::Moved(at("10.0.0.1:7001"))),
            ("-MOVED 5 fe80::1:7001", RedirectKind::Moved(at("[fe80::1]:7001"))),
            ("-MOVED 5 somewhere:7001", RedirectKind::Later),
            ("-ASK 5 10.0.0.2:7001", RedirectKind::Ask(at("10.0.0.2:7001"))),
            ("-TRYAGAIN Multiple keys request during rehashing of slot", RedirectKind::Later),
            (
                "-EXECABORT Transaction discarded because of: TRYAGAIN Slot 1 is changing hands",
                RedirectKind::Later,
            ),
            ("-CLUSTERDOWN The cluster is down", RedirectKind::Later),
            ("-READONLY You can't write against a read only replica.", RedirectKind::Later),
            (&format!("-{STUCK}"), RedirectKind::Stuck),
        ] {
            assert_eq!(of(reply), Some(kind), "{reply}");
        }
        for reply in [
            "+OK",
            "-WRONGTYPE Operation against a key",
            "-EXECABORT Transaction discarded because of previous errors.",
            "-MISCONF Errors writing to the AOF file: No space left on device",
        ] {
            assert_eq!(of(reply), None, "{reply}");
        }
    }
}
