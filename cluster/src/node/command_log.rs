//! Logs of recent commands that were slow, or had a large request or reply (`COMMANDLOG`, `SLOWLOG`).

use std::collections::VecDeque;

use parking_lot::Mutex;
use rustidocs_runtime::time;

use super::clients::ClientInfo;
use super::redaction;
use crate::command::{Args, CommandSpec};
use crate::config::validated::LogLimit;

/// Maximum number of arguments stored per entry (Redis's `SLOWLOG_ENTRY_MAX_ARGC`).
const ARGUMENTS_MAX: usize = 32;

/// Maximum number of bytes stored per argument (Redis's `SLOWLOG_ENTRY_MAX_STRING`).
const WORD_BYTES_MAX: usize = 128;

/// A logged command.
#[derive(Clone)]
pub struct CommandLogEntry {
    /// The entry ID. IDs are unique and increase monotonically within the log.
    pub id: u64,
    /// When the command ran, in Unix seconds.
    pub at_s: u64,
    /// The measured value: either a duration in microseconds or the size of the request or reply in bytes.
    pub measure: u64,
    /// The arguments, truncated and with passwords redacted.
    pub argv: Vec<Vec<u8>>,
    /// Address of the client.
    pub peer: String,
    /// The client's name.
    pub name: String,
}

/// The node's three command logs.
#[derive(Default)]
pub struct CommandLogs {
    /// Slow commands.
    pub slow: CommandLog,
    /// Commands with a large request.
    pub large_request: CommandLog,
    /// Commands with a large reply.
    pub large_reply: CommandLog,
}

/// A log of the most recent commands that exceeded a threshold.
#[derive(Default)]
pub struct CommandLog {
    /// The next ID and the entries, newest first.
    inner: Mutex<(u64, VecDeque<CommandLogEntry>)>,
}

impl CommandLog {
    /// Logs a command if `measure` reaches the threshold, evicting the oldest entries.
    #[inline]
    pub fn record(
        &self,
        limit: LogLimit,
        measure: u64,
        request: (&CommandSpec, &Args<'_>),
        client: &ClientInfo,
    ) {
        if measure >= limit.threshold {
            self.add(limit.len_max, measure, request, client);
        }
    }

    #[cold]
    fn add(
        &self,
        len_max: usize,
        measure: u64,
        (spec, args): (&CommandSpec, &Args<'_>),
        client: &ClientInfo,
    ) {
        let mut argv: Vec<_> =
            redaction::redacted_args(spec, args).into_iter().take(ARGUMENTS_MAX).map(truncate_arg).collect();
        if args.len() > ARGUMENTS_MAX {
            argv.truncate(ARGUMENTS_MAX - 1);
            argv.push(format!("... ({} more arguments)", args.len() - ARGUMENTS_MAX + 1).into_bytes());
        }
        let (peer, name) = (client.address(), client.name.lock().clone());
        let mut inner = self.inner.lock();
        let id = inner.0;
        inner.0 += 1;
        inner.1.push_front(CommandLogEntry { id, at_s: time::now_ms() / 1_000, measure, argv, peer, name });
        inner.1.truncate(len_max);
    }

    /// The latest `count` entries, newest first.
    pub fn newest(&self, count: usize) -> Vec<CommandLogEntry> {
        self.inner.lock().1.iter().take(count).cloned().collect()
    }

    /// Number of entries.
    pub(crate) fn len(&self) -> usize {
        self.inner.lock().1.len()
    }

    /// Removes all entries.
    pub fn clear(&self) {
        self.inner.lock().1.clear();
    }
}

fn truncate_arg(word: &[u8]) -> Vec<u8> {
    if word.len() <= WORD_BYTES_MAX {
        return word.to_vec();
    }
    let more = format!("... ({} more bytes)", word.len() - WORD_BYTES_MAX);
    [&word[..WORD_BYTES_MAX], more.as_bytes()].concat()
}
