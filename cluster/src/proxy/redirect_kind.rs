//! Classifies redirect replies.

use std::net::SocketAddr;

use rustidocs_runtime::client::Address;
use rustidocs_runtime::client::redirect::{self, RetryDecision};
use shared::resp::ServerError;

use super::forwarded_session::STUCK;

/// The kind of redirect in a reply. A redirect means that the request was not executed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RedirectKind {
    /// MOVED: another node owns the slot.
    Moved(SocketAddr),
    /// ASK: this key is on another node.
    Ask(SocketAddr),
    /// Retry later.
    Later,
    /// The request was rejected because an earlier request for the same slot had been rejected.
    Stuck,
}

impl RedirectKind {
    /// Classifies a reply from the node at `from`. Returns `None` if the reply is final.
    #[inline]
    pub(super) fn from_reply(reply: &[u8], from: &Address) -> Option<RedirectKind> {
        match reply {
            [b'-', error @ ..] => from_error(error.strip_suffix(b"\r\n").unwrap_or(error), from),
            _ => None,
        }
    }
}

#[cold]
fn from_error(error: &[u8], from: &Address) -> Option<RedirectKind> {
    // If a transaction was discarded, none of its commands ran.
    let error = redirect::exec_abort_reason(ServerError::new(error));
    let socket = |to: Address| Some(SocketAddr::new(to.host().parse().ok()?, to.port()));
    match RetryDecision::classify(&error, from) {
        // Disk-full and missing-replica errors go straight to the client.
        RetryDecision::Later if matches!(error.code(), "MISCONF" | "NOREPLICAS") => None,
        RetryDecision::Later if error.as_str() == STUCK.to_string() => Some(RedirectKind::Stuck),
        RetryDecision::Later | RetryDecision::NotPrimary => Some(RedirectKind::Later),
        RetryDecision::Moved(_, to) => Some(socket(to).map_or(RedirectKind::Later, RedirectKind::Moved)),
        RetryDecision::Ask(to) => Some(socket(to).map_or(RedirectKind::Later, RedirectKind::Ask)),
        RetryDecision::Final => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirects_include_a_target_and_other_errors_are_not_retried() {
        let from = Address::new("10.0.0.1", 7_000);
        let of = |reply: &str| RedirectKind::from_reply(format!("{reply}\r\n").as_bytes(), &from);
        let at = |text: &str| text.parse().unwrap();
        for (reply, kind) in [
            ("-MOVED 5 10.0.0.2:7001", RedirectKind::Moved(at("10.0.0.2:7001"))),
            ("-MOVED 5 :7001", RedirectKind::Moved(at("10.0.0.1:7001"))),
            ("-MOVED 5 fe80::1:7001", RedirectKind::Moved(at("[fe80::1]:7001"))),
            ("-MOVED 5 somewhere:7001", RedirectKind::Later),
            ("-ASK 5 10.0.0.2:7001", RedirectKind::Ask(at("10.0.0.2:7001"))),
            ("-TRYAGAIN Multiple keys request during rehashing of slot", RedirectKind::Later),
            (
                "-EXECABORT Transaction discarded because of: TRYAGAIN Slot 1 is being migrated",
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
