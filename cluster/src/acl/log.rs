//! Recently denied requests and logins (`ACL LOG`).

use std::collections::VecDeque;

use parking_lot::Mutex;

/// Maximum length of a name stored in an entry, in bytes.
const NAME_BYTES_MAX: usize = 1024;

/// Number of recent entries searched for a matching denial.
const GROUPED_MAX: usize = 10;

/// Time window within which identical denials are grouped into one entry, in milliseconds.
const GROUPED_MS: u64 = 60_000;

/// The kind of access that was denied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DenialReason {
    /// A login.
    Auth,
    /// A command.
    Command,
    /// A database.
    Database,
    /// A key.
    Key,
    /// A channel.
    Channel,
}

impl DenialReason {
    /// Returns the value of the `reason` field in `ACL LOG`.
    pub fn name(self) -> &'static str {
        match self {
            DenialReason::Auth => "auth",
            DenialReason::Command => "command",
            DenialReason::Database => "database",
            DenialReason::Key => "key",
            DenialReason::Channel => "channel",
        }
    }
}

/// A denied request or login.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeniedAttempt {
    /// The kind of access denied.
    pub denied: DenialReason,
    /// `toplevel`, `multi` or `lua`.
    pub context: &'static str,
    /// The name of the command, key or channel.
    pub object: Vec<u8>,
    /// The username.
    pub user: Vec<u8>,
}

/// A log entry that groups identical denials occurring within a short time.
#[derive(Debug, Clone)]
pub struct AclLogEntry {
    /// A unique, increasing entry ID.
    pub id: u64,
    /// The attempt that was denied.
    pub refusal: DeniedAttempt,
    /// Number of denials.
    pub count: u64,
    /// First occurrence, in Unix milliseconds.
    pub first_ms: u64,
    /// Last occurrence, in Unix milliseconds.
    pub last_ms: u64,
    /// The most recently denied client, in `CLIENT INFO` format.
    pub client: String,
}

/// The most recent denials.
#[derive(Default)]
pub struct AclLog(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    entries: VecDeque<AclLogEntry>,
    next_id: u64,
    counts: [u64; DenialReason::Channel as usize + 1],
}

impl AclLog {
    /// Records a denial. If the log then has more than `len_max` entries, the oldest are dropped.
    pub fn add(&self, mut refusal: DeniedAttempt, client: String, now_ms: u64, len_max: usize) {
        refusal.object = refusal.object[..refusal.object.len().min(NAME_BYTES_MAX)].to_vec();
        refusal.user = refusal.user[..refusal.user.len().min(NAME_BYTES_MAX)].to_vec();
        let mut inner = self.0.lock();
        inner.counts[refusal.denied as usize] += 1;
        let is_equal =
            |old: &AclLogEntry| old.refusal == refusal && now_ms.abs_diff(old.last_ms) <= GROUPED_MS;
        let equal = inner.entries.iter().take(GROUPED_MAX).position(is_equal);
        let entry = match equal.and_then(|at| inner.entries.remove(at)) {
            Some(old) => AclLogEntry { count: old.count + 1, last_ms: now_ms, client, ..old },
            None => {
                inner.next_id += 1;
                AclLogEntry {
                    id: inner.next_id - 1,
                    refusal,
                    count: 1,
                    first_ms: now_ms,
                    last_ms: now_ms,
                    client,
                }
            }
        };
        inner.entries.push_front(entry);
        inner.entries.truncate(len_max);
    }

    /// Returns the `count` most recent entries, newest first.
    pub fn newest(&self, count: usize) -> Vec<AclLogEntry> {
        self.0.lock().entries.iter().take(count).cloned().collect()
    }

    /// Removes all entries.
    pub fn clear(&self) {
        self.0.lock().entries.clear();
    }

    /// Returns the number of denials of this kind since startup.
    pub fn count(&self, denied: DenialReason) -> u64 {
        self.0.lock().counts[denied as usize]
    }
}
