//! The states in which programs have read a text. A new text is merged as the difference from the one that it
//! is most like. They are kept in the cluster, because the read and the write may come to different services.

use std::collections::VecDeque;

use rustidocs_runtime::client::{Client, ClientError, Command, Watched};
use rustidocs_runtime::task;
use rustidocs_runtime::time::now_ms;
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;
use shared::resp::Value;

use super::Problem;
use crate::room::save::changes::{Change, KEPT};

/// Most changes between texts that programs have read, and most bytes in them.
const CHANGES_MAX: usize = 64;
const CHANGES_BYTES_MAX: usize = 1024 * 1024;

/// Attempts to record a text. One fails if another service records one meanwhile.
const TRIES: usize = 4;

/// The value of `doc:{ID}:seen`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Seen {
    /// The text that a program has read or written last.
    pub(super) text: Option<String>,
    /// The changes that lead back from there, the newest first.
    pub(super) changes: VecDeque<Change>,
}

/// What a program has learnt of a text by one call.
#[derive(Debug, Clone)]
pub(super) struct Sight {
    pub(super) read: String,
    /// The text that it has written instead, and the difference.
    pub(super) written: Option<(String, Change)>,
}

impl Seen {
    pub(super) async fn read(client: &Client, id: &DocumentId) -> Result<Seen, ClientError> {
        Ok(Seen::of(&client.call(Command::new("GET").key(id.seen_key())).await?))
    }

    /// Adds a sight to the value in the cluster.
    pub(super) async fn record(client: &Client, id: &DocumentId, sight: Sight) -> Result<(), Problem> {
        let (key, kept) = (id.seen_key(), KEPT.as_millis().to_string());
        for _ in 0..TRIES {
            let get = Command::new("GET").key(&key);
            let (old, sight) = (client.call(get.clone()).await?, sight.clone());
            let add = move || (serde_json::to_vec(&Seen::of(&old).with(sight)).unwrap_or_default(), old);
            let (new, old) = task::spawn_blocking(add).await.map_err(Problem::damaged)?;
            if old.as_bytes() == Some(&new) {
                return Ok(client
                    .call(Command::new("PEXPIRE").key(&key).arg(&kept).idempotent())
                    .await
                    .map(drop)?);
            }
            let set = Command::new("SET").key(&key).arg(new).arg("PX").arg(&kept);
            if let Watched::Done(_) =
                client.watched(&[&key], vec![get], |now| (now == [old]).then(|| vec![set])).await?
            {
                return Ok(());
            }
        }
        Err(Problem::busy("others read this text all the time"))
    }

    fn of(value: &Value) -> Seen {
        value.as_bytes().and_then(|json| serde_json::from_slice(json).ok()).unwrap_or_default()
    }

    fn with(mut self, Sight { read, written }: Sight) -> Seen {
        let typed = self.text.as_ref().map(|before| Change::typed(before, &read, now_ms()));
        let (text, set) = written.map_or((read, None), |(text, change)| (text, Some(change)));
        typed
            .into_iter()
            .chain(set)
            .filter(|it| !it.hunks.is_empty())
            .for_each(|it| self.changes.push_front(it));
        let mut bytes = 0;
        let fits = |change: &&Change| {
            bytes += change.hunks.iter().map(|hunk| size_of_val(hunk) + hunk.deleted.len()).sum::<usize>();
            bytes <= CHANGES_BYTES_MAX
        };
        self.changes.truncate(self.changes.iter().take(CHANGES_MAX).take_while(fits).count());
        Seen { text: Some(text), ..self }
    }
}
