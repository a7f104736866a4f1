//! Lease for saving: of several services that have a document open, the holder of the lease saves it. The
//! lease is a key with a time to live.
//!
//! The lease only avoids double work. If two services save, nothing is lost: each merges the state of the
//! cluster before it writes, and writes only if no other client wrote in between.

use rustidocs_runtime::client::Command;
use rustidocs_runtime::time::Duration;
use shared::names::DocumentId;
use shared::resp::Value;

/// Time to live of a lease. Every save renews it. If the holder is gone, saving is delayed by no more than
/// this.
pub const LEASE: Duration = Duration::from_secs(10);

/// Makes the commands that take the lease if it is free. [`is_held`] reads their replies.
pub fn take(id: &DocumentId, holder: &str) -> Vec<Command> {
    vec![renew(id, holder).arg("NX").idempotent(), Command::new("GET").key(id.lease_key())]
}

/// Returns true if the replies to [`take`] say that `holder` has the lease.
pub fn is_held(replies: &[Value], holder: &str) -> bool {
    replies.last().and_then(Value::as_str) == Some(holder)
}

/// Makes the command that gives the lease its whole time again.
pub fn renew(id: &DocumentId, holder: &str) -> Command {
    Command::new("SET").key(id.lease_key()).arg(holder).arg("PX").arg(LEASE.as_millis().to_string())
}

/// Makes the command that frees the lease.
pub fn release(id: &DocumentId) -> Command {
    Command::new("DEL").key(id.lease_key())
}
