//! The save lease: when several services have a document open, the lease holder saves it. The lease is a key
//! with a time to live.
//!
//! The lease is only an optimization that avoids duplicate work. No data is lost if two services save at
//! once, because each one merges the stored state first and only writes if no other client has written in the
//! meantime.

use rustidocs_runtime::client::Command;
use rustidocs_runtime::time::Duration;
use shared::names::DocumentId;
use shared::resp::Value;

/// The lease TTL, which is reset on every save. If the lease holder fails, saving is delayed by at most this
/// long.
pub const LEASE: Duration = Duration::from_secs(10);

/// Builds the commands that acquire the lease if it is free. [`is_held`] parses their replies.
pub fn acquire(id: &DocumentId, holder: &str) -> Vec<Command> {
    vec![renew(id, holder).arg("NX").idempotent(), Command::new("GET").key(id.lease_key())]
}

/// Returns true if the replies to [`acquire`] show that `holder` has the lease.
pub fn is_held(replies: &[Value], holder: &str) -> bool {
    replies.last().and_then(Value::as_str) == Some(holder)
}

/// Builds the command that renews the lease.
pub fn renew(id: &DocumentId, holder: &str) -> Command {
    Command::new("SET").key(id.lease_key()).arg(holder).arg("PX").arg(LEASE.as_millis().to_string())
}

/// Builds the command that releases the lease.
pub fn release(id: &DocumentId) -> Command {
    Command::new("DEL").key(id.lease_key())
}
