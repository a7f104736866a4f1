//! Logs of recent commands that were slow, or had a large request or reply (`COMMANDLOG`, `SLOWLOG`).

use std::collections::VecDeque;

use parking_lot::Mutex;
use rustidocs_runtime::time;

use super::clients::Client;
use super::redaction;
use crate::command::{Args, CommandSpec};
use crate::config::validated::LogLimit;

/// Largest number of words that an entry keeps (Redis's `SLOWLOG_ENTRY_MAX_ARGC`).
const WORDS_MAX: usize = 32;

/// Largest length of a word that an entry keeps, bytes (Redis's `SLOWLOG_ENTRY_MAX_STRING`).
const WORD_BYTES_MAX: usize = 128;

/// One command.
#[derive(Clone)]
pub struct Entry {
    /// Unique and ascending in its log.
    pub id: u64,
    /// Time of the command, Unix seconds.
    pub at_s: u64,
    /// Its duration in microseconds, or the size of its request or reply in bytes.
    pub measure: u64,
    /// Its words, shortened, and without passwords.
    pub words: Vec<Vec<u8>>,
    /// Address of the client.
    pub peer: String,
    /// The name that the client has set.
    pub name: String,
}

/// The three logs of a node.
#[derive(Default)]
pub struct CommandLogs {
    /// Slow commands.
    pub slow: CommandLog,
    /// Commands with a large request.
    pub large_request: CommandLog,
    /// Commands with a large reply.
    pub large_reply: CommandLog,
}

/// The newest commands that were beyond a threshold.
#[derive(Default)]
pub struct CommandLog {
    /// The next id, and the entries with the newest first.
    inner: Mutex<(u64, VecDeque<Entry>)>,
}

impl CommandLog {
    /// Adds a command if its measure reaches the threshold. The oldest entries make room for it.
    #[inline]
    pub fn note(&self, limit: LogLimit, measure: u64, request: (&CommandSpec, &Args<'_>), client: &Client) {
        if measure >= limit.threshold {
            self.add(limit.len_max, measure, request, client);
        }
    }

    #[cold]
    fn add(&self, len_max: usize, measure: u64, (spec, args): (&CommandSpec, &Args<'_>), client: &Client) {
        let mut words: Vec<_> =
            redaction::shown(spec, args).into_iter().take(WORDS_MAX).map(shortened).collect();
        if args.len() > WORDS_MAX {
            words.truncate(WORDS_MAX - 1);
            words.push(format!("... ({} more arguments)", args.len() - WORDS_MAX + 1).into_bytes());
        }
        let (peer, name) = (client.address(), client.name.lock().clone());
        let mut inner = self.inner.lock();
        let id = inner.0;
        inner.0 += 1;
        inner.1.push_front(Entry { id, at_s: time::now_ms() / 1_000, measure, words, peer, name });
        inner.1.truncate(len_max);
    }

    /// This many of the newest entries, newest first.
    pub fn newest(&self, count: usize) -> Vec<Entry> {
        self.inner.lock().1.iter().take(count).cloned().collect()
    }

    /// Number of entries.
    pub fn len(&self) -> usize {
        self.inner.lock().1.len()
    }

    /// True if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Removes all entries.
    pub fn clear(&self) {
        self.inner.lock().1.clear();
    }
}

fn shortened(word: &[u8]) -> Vec<u8> {
    if word.len() <= WORD_BYTES_MAX {
        return word.to_vec();
    }
    let more = format!("... ({} more bytes)", word.len() - WORD_BYTES_MAX);
    [&word[..WORD_BYTES_MAX], more.as_bytes()].concat()
}
