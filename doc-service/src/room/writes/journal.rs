//! The hash `doc:{ID}:journal`, which orders a document's batches across services.
//!
//! | field | contents |
//! |---|---|
//! | `batches` | the ids of the latest batches, newest first, separated by spaces |
//! | `pending` | the newest [`Batch`], until its edits are saved in the log |
//! | `snapshot` | exists while the readable snapshot contains the edits of the pending batch |

use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use shared::names::DocumentId;
use shared::resp::Value;

use super::batch::{Answer, Batch};

const BATCHES_FIELD: &str = "batches";
const PENDING_FIELD: &str = "pending";
const SNAPSHOT_FIELD: &str = "snapshot";

/// Number of batch ids that the journal keeps. They tell a service that was interrupted whether its batch was
/// committed.
const BATCHES_KEPT: usize = 32;

/// How long the journal is kept after the last batch, in seconds.
const KEPT_SECONDS: i64 = 30 * 24 * 3_600;

/// Number of results that `doc:{ID}:results` keeps, and for how many seconds after the last one.
const RESULTS_KEPT: i64 = 10_000;
const RESULTS_KEPT_SECONDS: i64 = 24 * 3_600;

/// The field of an entry in `doc:{ID}:results`.
const RESULT_FIELD: &str = "json";

/// Maximum attempts to remove a published batch. An attempt fails if its connection is lost.
const CLEAR_TRIES: usize = 4;

/// The ids of the latest batches, newest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct BatchIds(Vec<String>);

/// What became of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BatchFate {
    Committed,
    /// The journal is unchanged, so the batch can still be committed.
    Missing,
    /// Another batch was committed instead.
    Superseded,
    /// So many batches have followed that the journal no longer knows.
    Unknown,
}

impl BatchIds {
    pub(super) fn from_reply(reply: &Value) -> BatchIds {
        BatchIds(reply.as_str().unwrap_or_default().split_whitespace().map(str::to_owned).collect())
    }

    pub(super) fn newest(&self) -> Option<&str> {
        self.0.first().map(String::as_str)
    }

    /// Returns the ids after another batch is committed.
    pub(super) fn followed_by(&self, batch: &str) -> BatchIds {
        let earlier = self.0.iter().take(BATCHES_KEPT - 1).cloned();
        BatchIds([batch.to_owned()].into_iter().chain(earlier).collect())
    }

    /// Returns the fate of a batch that was meant to follow the `earlier` ones.
    pub(super) fn fate_of(&self, batch: &str, earlier: &BatchIds) -> BatchFate {
        let contains = |wanted: &str| self.0.iter().any(|id| id == wanted);
        if contains(batch) {
            BatchFate::Committed
        } else if self == earlier {
            BatchFate::Missing
        } else if self.0.len() < BATCHES_KEPT || earlier.newest().is_some_and(contains) {
            BatchFate::Superseded
        } else {
            BatchFate::Unknown
        }
    }
}

/// Builds the command that reads the [`BatchIds`].
pub(super) fn read_ids(id: &DocumentId) -> Command {
    Command::new("HGET").key(id.journal_key()).arg(BATCHES_FIELD)
}

/// Builds the command that checks for a pending batch.
pub(super) fn has_pending(id: &DocumentId) -> Command {
    Command::new("HEXISTS").key(id.journal_key()).arg(PENDING_FIELD)
}

/// Builds the command that reads the encoded pending batch.
pub(super) fn read_pending(id: &DocumentId) -> Command {
    Command::new("HGET").key(id.journal_key()).arg(PENDING_FIELD)
}

/// Builds the command that records that a batch is committed together with a snapshot that contains its
/// edits.
pub fn mark_snapshot_pending(id: &DocumentId) -> Command {
    Command::new("HSET").key(id.journal_key()).arg(SNAPSHOT_FIELD).arg("1")
}

/// Builds the command that checks whether the snapshot contains edits that may not be published yet.
pub fn is_snapshot_pending(id: &DocumentId) -> Command {
    Command::new("HEXISTS").key(id.journal_key()).arg(SNAPSHOT_FIELD)
}

/// Builds the commands that store a batch.
pub(super) fn store(id: &DocumentId, ids: &BatchIds, batch: &Batch) -> [Command; 2] {
    let set = Command::new("HSET").key(id.journal_key()).arg(BATCHES_FIELD).arg(ids.0.join(" "));
    [set.arg(PENDING_FIELD).arg(batch.encode()), keep(id)]
}

/// Runs reads, and returns their replies once the journal as they saw it is saved.
pub(super) async fn read_saved(
    client: &Client,
    id: &DocumentId,
    reads: &[Command],
) -> Result<Vec<Value>, ClientError> {
    // A server only confirms writes. Once this one is saved, so are all earlier writes to its slot.
    let commands = [reads, &[keep(id)]].concat();
    let mut replies = client.durable_transaction(&id.journal_key(), &commands).await?;
    replies.pop();
    Ok(replies)
}

/// Removes a published batch and sends its answers, unless another service has already done so.
pub(super) async fn clear(
    client: &Client,
    id: &DocumentId,
    ids: &BatchIds,
    answers: &[Answer],
) -> Result<(), ClientError> {
    for _ in 0..CLEAR_TRIES {
        let decide = |replies: &[Value]| {
            let [stored, pending] = replies else { return None };
            let is_pending = BatchIds::from_reply(stored) == *ids && pending.as_int() == Some(1);
            is_pending.then(|| clear_commands(id, answers))
        };
        let reads = vec![read_ids(id), has_pending(id)];
        if client.watched_transaction(&[id.journal_key()], reads, decide).await? != WatchOutcome::Changed {
            return Ok(());
        }
    }
    Err(ClientError::Deadline("too many concurrent writes to this document".into()))
}

fn clear_commands(id: &DocumentId, answers: &[Answer]) -> Vec<Command> {
    let mut commands = answer_commands(id, answers);
    commands.push(Command::new("HDEL").key(id.journal_key()).arg(PENDING_FIELD).arg(SNAPSHOT_FIELD));
    commands
}

/// Builds the commands that publish answers, and add them to the document's stream of results.
pub fn answer_commands(id: &DocumentId, answers: &[Answer]) -> Vec<Command> {
    let mut commands = Vec::new();
    let results = id.results_key();
    for Answer { channel, json } in answers {
        let add = Command::new("XADD").key(&results).arg("MAXLEN").arg("~").int(RESULTS_KEPT);
        commands.push(add.arg("*").arg(RESULT_FIELD).arg(json));
        commands.push(Command::new("PUBLISH").arg(channel).arg(json));
    }
    if !answers.is_empty() {
        commands.push(Command::new("EXPIRE").key(&results).int(RESULTS_KEPT_SECONDS));
    }
    commands
}

fn keep(id: &DocumentId) -> Command {
    Command::new("EXPIRE").key(id.journal_key()).int(KEPT_SECONDS).idempotent()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn followed_by_others(ids: &BatchIds, count: usize) -> BatchIds {
        (0..count).fold(ids.clone(), |ids, number| ids.followed_by(&format!("other-{number}")))
    }

    #[test]
    fn fate_of_a_batch_is_known_until_the_journal_has_moved_on() {
        for earlier in [BatchIds::default(), BatchIds::default().followed_by("first")] {
            let committed = earlier.followed_by("ours");
            let fate = |ids: &BatchIds, count| followed_by_others(ids, count).fate_of("ours", &earlier);

            assert_eq!(fate(&earlier, 0), BatchFate::Missing);
            assert_eq!(fate(&earlier, 1), BatchFate::Superseded);
            assert_eq!(fate(&earlier, BATCHES_KEPT - 1), BatchFate::Superseded);
            assert_eq!(fate(&earlier, BATCHES_KEPT), BatchFate::Unknown);
            assert_eq!(fate(&committed, BATCHES_KEPT - 1), BatchFate::Committed);
            assert_eq!(fate(&committed, BATCHES_KEPT), BatchFate::Unknown);
        }
    }
}
