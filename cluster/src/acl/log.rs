//! Recent refusals of requests and logins: `ACL LOG`.

use std::collections::VecDeque;

use parking_lot::Mutex;

/// Largest length of a name that an entry keeps, bytes.
const NAME_BYTES_MAX: usize = 1024;

/// Number of the newest entries in which an equal refusal is searched.
const GROUPED_MAX: usize = 10;

/// Time after which an equal refusal gets an entry of its own, milliseconds.
const GROUPED_MS: u64 = 60_000;

/// The thing that was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Denied {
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

impl Denied {
    /// Returns the `reason` in `ACL LOG`.
    pub fn name(self) -> &'static str {
        match self {
            Denied::Auth => "auth",
            Denied::Command => "command",
            Denied::Database => "database",
            Denied::Key => "key",
            Denied::Channel => "channel",
        }
    }
}

/// A refusal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    /// The kind of thing that was refused.
    pub denied: Denied,
    /// `toplevel`, `multi` or `lua`.
    pub context: &'static str,
    /// The name of the command, key or channel.
    pub object: Vec<u8>,
    /// The name of the user.
    pub user: Vec<u8>,
}

/// Equal refusals that came soon after each other.
#[derive(Debug, Clone)]
pub struct AclLogEntry {
    /// Unique and ascending.
    pub id: u64,
    /// The refusal.
    pub refusal: Refusal,
    /// Number of refusals.
    pub count: u64,
    /// Time of the first one, Unix milliseconds.
    pub first_ms: u64,
    /// Time of the last one, Unix milliseconds.
    pub last_ms: u64,
    /// The last client, as in `CLIENT INFO`.
    pub client: String,
}

/// The newest refusals.
#[derive(Default)]
pub struct AclLog(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    entries: VecDeque<AclLogEntry>,
    next_id: u64,
    counts: [u64; Denied::Channel as usize + 1],
}

impl AclLog {
    /// Adds a refusal. Entries beyond `len_max` are dropped, the oldest first.
    pub fn add(&self, mut refusal: Refusal, client: String, now_ms: u64, len_max: usize) {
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

    /// Returns this many of the newest entries, newest first.
    pub fn newest(&self, count: usize) -> Vec<AclLogEntry> {
        self.0.lock().entries.iter().take(count).cloned().collect()
    }

    /// Removes all entries.
    pub fn clear(&self) {
        self.0.lock().entries.clear();
    }

    /// Returns the number of refusals of this kind since the start.
    pub fn count(&self, denied: Denied) -> u64 {
        self.0.lock().counts[denied as usize]
    }
}
