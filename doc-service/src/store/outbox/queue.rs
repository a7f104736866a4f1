//! Pending messages: a sorted set in the cluster, scored by next attempt time. A message is only removed once
//! delivered or abandoned.

use std::collections::BTreeSet;

use rustidocs_catalog::Catalog;
use rustidocs_document::api::Timestamp;
use rustidocs_document::catalog::MetaLookup;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::{Duration, timeout};
use serde::{Deserialize, Serialize};
use serde_json::json;
use sha1::{Digest, Sha1};
use shared::limits::WEBHOOK_WAITING_MAX;
use shared::resp::Value;
use utoipa::ToSchema;

use super::courier::{Courier, DeliveryError, Message};
use super::event::{EventType, Subject};

/// Maximum number of entries in a queue.
const ENTRIES_MAX: usize = WEBHOOK_WAITING_MAX;

/// Debounce delay after the last save, in milliseconds. Saves are 3 s apart during typing.
const QUIET_MS: u64 = 5_000;

/// Maximum debounce delay during continuous typing, in milliseconds.
const DEBOUNCE_MS_MAX: u64 = 60_000;

/// Duration of a service's exclusive claim on an entry, in milliseconds. The claim only needs to cover one
/// round trip.
const CLAIM_DURATION: Duration = Duration::from_millis(5_000);

/// Time limit for checking whether a document was deleted.
const LOOKUP_DEADLINE: Duration = Duration::from_secs(1);

/// Retry delays, in seconds. They add up to three days, as recommended by Standard Webhooks.
const PAUSES_S: [u64; 10] = [5, 30, 300, 1_800, 7_200, 18_000, 36_000, 50_400, 72_000, 86_400];

/// Time to live of a queue after the last write, in seconds. The key must expire because a service may
/// write it just after its webhook is removed. The time is long, because a node's clock that jumps
/// past it discards the pending messages.
const KEPT_S: i64 = 2 * 365 * 24 * 3_600;

/// Time to live of a queue's last failure, in seconds.
const FAILURE_KEPT_S: i64 = 30 * 24 * 3_600;

/// A failed attempt to deliver a message.
#[derive(Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct DeliveryFailure {
    /// When the attempt failed.
    time: Timestamp,
    /// Why it failed.
    reason: String,
}

/// A member of the sorted set.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Member {
    /// A debounced change event for a document and author. Each further change postpones it.
    Quiet(Subject),
    /// The latest time at which a document's debounced change event is sent. Further changes do not postpone
    /// it.
    Deadline(Subject),
    Message(Message),
}

/// The queue of one webhook, or of all email.
#[derive(Debug, Clone)]
pub struct DeliveryQueue {
    client: Client,
    key: String,
}

impl Message {
    fn new(body: String) -> Message {
        Message { id: format!("msg_{:016x}{:016x}", rng::random_u64(), rng::random_u64()), body, attempts: 0 }
    }

    fn of_event(event: EventType, subject: &Subject, now_ms: u64) -> Message {
        let body = json!({ "type": event, "timestamp": Timestamp::from_millis(now_ms), "data": subject });
        Message::new(body.to_string())
    }

    /// Returns the delay after the latest attempt, in milliseconds. `None` if no retries remain.
    fn retry_delay_ms(&self) -> Option<u64> {
        PAUSES_S.get(self.attempts.saturating_sub(1)).map(|seconds| seconds * 1_000)
    }
}

impl DeliveryQueue {
    /// Creates a handle to the queue with this key, which must have a hash tag. Does no I/O.
    pub fn new(client: Client, key: String) -> DeliveryQueue {
        DeliveryQueue { client, key }
    }

    pub(super) fn key(&self) -> &str {
        &self.key
    }

    /// Adds a message, and waits until it is saved.
    pub(super) async fn add(&self, body: String, now_ms: u64) -> Result<(), ClientError> {
        self.save(vec![self.put(&[], now_ms, &Member::Message(Message::new(body)))]).await
    }

    /// Adds an event, and waits until it is saved. Changes are debounced.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable.
    pub async fn add_event(
        &self,
        event: EventType,
        subject: Subject,
        now_ms: u64,
    ) -> Result<(), ClientError> {
        let commands = match event {
            EventType::Changed => vec![
                self.put(&[], now_ms + QUIET_MS, &Member::Quiet(subject.clone())),
                self.put(&["NX"], now_ms + DEBOUNCE_MS_MAX, &Member::Deadline(subject)),
            ],
            _ => vec![self.put(&[], now_ms, &Member::Message(Message::of_event(event, &subject, now_ms)))],
        };
        self.save(commands).await
    }

    /// Claims messages that are due, at most one for each recipient and none for those that are `busy`. They
    /// remain in the queue in case this service crashes.
    pub(super) async fn claim_due<C: Courier>(
        &self,
        now_ms: u64,
        mut busy: BTreeSet<String>,
    ) -> Result<Vec<Message>, ClientError> {
        let mut claimed = Vec::new();
        let mut skipped = 0;
        while busy.len() < C::ATTEMPTS_MAX {
            let due = Command::new("ZRANGEBYSCORE").key(&self.key).arg("-inf").arg(now_ms.to_string());
            let due =
                self.client.call(due.arg("LIMIT").int(skipped).int(C::ATTEMPTS_MAX as i64).idempotent());
            let entries = due.await?.into_elements().unwrap_or_default();
            for entry in entries.iter().filter_map(Value::as_bytes) {
                match self.claim::<C>(entry, now_ms, &busy).await? {
                    Some(message) => {
                        busy.insert(C::recipient(&message));
                        claimed.push(message);
                    }
                    None => skipped += 1,
                }
            }
            if entries.len() < C::ATTEMPTS_MAX {
                break;
            }
        }
        Ok(claimed)
    }

    /// Records an attempt's result. Returns true if the message is abandoned.
    pub(super) async fn record_attempt(
        &self,
        message: Message,
        result: Result<(), DeliveryError>,
        now_ms: u64,
    ) -> Result<bool, ClientError> {
        let can_retry = matches!(result, Err(DeliveryError::Temporary(_)));
        let pause_ms = message.retry_delay_ms().filter(|_| can_retry);
        let member = Member::Message(message);
        let mut commands = vec![
            pause_ms.map_or_else(|| self.remove(&member), |pause| self.put(&["XX"], now_ms + pause, &member)),
        ];
        if let Err(why) = &result {
            let note = Command::new("SET")
                .key(self.failure_key())
                .arg(format!("{}: {why}", Timestamp::from_millis(now_ms)));
            commands.push(note.arg("EX").int(FAILURE_KEPT_S));
        }
        self.write(commands).await.map(|_| result.is_err() && pause_ms.is_none())
    }

    /// Returns the number of entries, and the last failure.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable.
    pub async fn status(&self) -> Result<(u64, Option<DeliveryFailure>), ClientError> {
        let waiting = self.client.call(Command::new("ZCARD").key(&self.key).idempotent()).await?;
        let failure = self.client.call(Command::new("GET").key(self.failure_key()).idempotent()).await?;
        Ok((waiting.as_int().unwrap_or(0).unsigned_abs(), failure.as_str().and_then(parse_failure)))
    }

    /// Discards all entries.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable.
    pub async fn clear(&self) -> Result<(), ClientError> {
        let delete = Command::new("DEL").key(&self.key).key(self.failure_key());
        self.client.call(delete.idempotent()).await.map(drop)
    }

    /// Tries to claim an entry. If several services race for it, only one of them gets its message.
    async fn claim<C: Courier>(
        &self,
        entry: &[u8],
        now_ms: u64,
        busy: &BTreeSet<String>,
    ) -> Result<Option<Message>, ClientError> {
        if busy.len() >= C::ATTEMPTS_MAX {
            return Ok(None);
        }
        let mut commands = vec![Command::new("ZREM").key(&self.key).arg(entry)];
        let (mut message, name) = match serde_json::from_slice(entry) {
            Ok(Member::Quiet(subject) | Member::Deadline(subject)) => {
                let both = [Member::Quiet(subject.clone()), Member::Deadline(subject.clone())];
                commands.extend(both.iter().map(|member| self.remove(member)));
                if self.is_deleted(&subject).await {
                    return self.write(commands).await.map(|_| None);
                }
                (Message::of_event(EventType::Changed, &subject, now_ms), encode_member(&both[0]))
            }
            Ok(Member::Message(message)) => (message, entry.to_vec()),
            Err(_) => return self.write(commands).await.map(|_| None),
        };

        let claim_key = format!("{}:claim:{}", self.key, base16ct::lower::encode_string(&Sha1::digest(name)));
        if busy.contains(&C::recipient(&message)) || !self.client.claim(&claim_key, CLAIM_DURATION).await? {
            return Ok(None);
        }
        message.attempts += 1;
        let again_ms = now_ms + C::DEADLINE.as_millis() as u64 + message.retry_delay_ms().unwrap_or(0);
        commands.push(self.put(&[], again_ms, &Member::Message(message.clone())));
        self.write(commands).await?;
        Ok(Some(message))
    }

    /// Adds entries durably. A full queue loses those that are due last.
    async fn save(&self, mut commands: Vec<Command>) -> Result<(), ClientError> {
        commands.push(Command::new("ZREMRANGEBYRANK").key(&self.key).int(ENTRIES_MAX as i64).int(-1));
        let replies = self.client.durable_transaction(&self.key, &self.with_expiry(commands)).await?;
        let dropped = replies.iter().rev().nth(1).and_then(Value::as_int).unwrap_or(0);
        if dropped > 0 {
            tracing::error!(queue = self.key, dropped, "the delivery queue is full");
        }
        Ok(())
    }

    async fn is_deleted(&self, subject: &Subject) -> bool {
        let Ok(id) = subject.id.parse() else { return false };
        let found = timeout(LOOKUP_DEADLINE, Catalog::new(self.client.clone()).find(&id)).await;
        matches!(found, Ok(Ok(MetaLookup::Deleted)))
    }

    async fn write(&self, commands: Vec<Command>) -> Result<Vec<Value>, ClientError> {
        self.client.transaction(&self.key, self.with_expiry(commands)).await
    }

    fn with_expiry(&self, commands: Vec<Command>) -> Vec<Command> {
        let expire = Command::new("EXPIRE").key(&self.key).int(KEPT_S);
        commands.into_iter().chain([expire]).map(Command::idempotent).collect()
    }

    fn put(&self, options: &[&str], due_ms: u64, member: &Member) -> Command {
        let add = options.iter().fold(Command::new("ZADD").key(&self.key), Command::arg);
        add.arg(due_ms.to_string()).arg(encode_member(member))
    }

    fn remove(&self, member: &Member) -> Command {
        Command::new("ZREM").key(&self.key).arg(encode_member(member))
    }

    fn failure_key(&self) -> String {
        format!("{}:failure", self.key)
    }
}

fn encode_member(member: &Member) -> Vec<u8> {
    serde_json::to_vec(member).unwrap_or_default()
}

/// Parses a stored failure: `TIME: REASON`.
fn parse_failure(stored: &str) -> Option<DeliveryFailure> {
    let (time, reason) = stored.split_once(": ")?;
    Some(DeliveryFailure { time: time.parse().ok()?, reason: reason.to_owned() })
}

#[cfg(test)]
mod tests {
    use rustidocs_document::catalog::Meta;
    use rustidocs_runtime::testing::TestNode;
    use rustidocs_runtime::testing::test_dir::TestDir;

    use super::*;

    /// Treats a message's body as its recipient.
    struct ByBody;

    impl Courier for ByBody {
        const DEADLINE: Duration = Duration::from_secs(15);
        const ATTEMPTS_MAX: usize = 8;

        fn recipient(message: &Message) -> String {
            message.body.clone()
        }

        async fn deliver(&self, _: &Message) -> Result<(), DeliveryError> {
            Ok(())
        }
    }

    async fn start_queue(folder: &TestDir) -> (TestNode, DeliveryQueue) {
        let node = TestNode::start_redis(folder.path(), &[]);
        let client = Client::connect_url(&node.url()).await.unwrap();
        (node, DeliveryQueue::new(client, "{queue}".into()))
    }

    async fn claim(queue: &DeliveryQueue, now_ms: u64) -> Vec<Message> {
        queue.claim_due::<ByBody>(now_ms, BTreeSet::new()).await.unwrap()
    }

    fn unavailable() -> Result<(), DeliveryError> {
        Err(DeliveryError::Temporary("503".into()))
    }

    fn subject(id: &str) -> Subject {
        Subject::new(&Meta::default_for(&id.parse().unwrap(), 0), None)
    }

    #[tokio::test]
    async fn webhooks_are_debounced_and_retried() {
        let folder = TestDir::new("webhooks");
        let (_node, queue) = start_queue(&folder).await;
        for now_ms in (0..DEBOUNCE_MS_MAX).step_by(3_000) {
            queue.add_event(EventType::Changed, subject("notes"), now_ms).await.unwrap();
            assert_eq!(
                claim(&queue, now_ms + 2_999).await,
                [],
                "nothing should be due while a user is typing"
            );
        }
        let [mut message] = claim(&queue, DEBOUNCE_MS_MAX).await.try_into().unwrap();
        let (first, mut now_ms) = (message.clone(), DEBOUNCE_MS_MAX);
        for pause_s in PAUSES_S {
            assert!(!queue.record_attempt(message, unavailable(), now_ms).await.unwrap());
            now_ms += pause_s * 1_000;
            assert_eq!(claim(&queue, now_ms - 1).await, []);
            [message] = claim(&queue, now_ms).await.try_into().unwrap();
            assert_eq!((&message.id, &message.body), (&first.id, &first.body));
        }
        assert!(
            queue.record_attempt(message, unavailable(), now_ms).await.unwrap(),
            "the delivery should be abandoned"
        );

        queue.add_event(EventType::Changed, subject("gone"), 0).await.unwrap();
        Catalog::new(queue.client.clone()).delete(&"gone".parse().unwrap(), "default").await.unwrap();
        queue.add_event(EventType::Deleted, subject("gone"), 1).await.unwrap();
        let [deleted] = claim(&queue, DEBOUNCE_MS_MAX).await.try_into().unwrap();
        // The service crashes during its attempt.
        let [again] = claim(&queue, 2 * DEBOUNCE_MS_MAX).await.try_into().unwrap();
        assert!(again.id == deleted.id && again.body.contains("document.deleted"), "{again:?}");
        queue.record_attempt(again, Ok(()), 0).await.unwrap();
        assert_eq!(queue.status().await.unwrap().0, 0);
    }

    #[tokio::test]
    async fn backlog_of_a_busy_recipient_does_not_hide_other_messages() {
        let folder = TestDir::new("outbox");
        let (_node, queue) = start_queue(&folder).await;
        for _ in 0..2 * ByBody::ATTEMPTS_MAX {
            queue.add("slow".into(), 0).await.unwrap();
        }
        for _ in 0..2 {
            queue.add("quick".into(), 1).await.unwrap();
        }
        let claimed = queue.claim_due::<ByBody>(1, BTreeSet::from(["slow".into()])).await.unwrap();
        let [message] = claimed.try_into().unwrap();
        assert_eq!(message.body, "quick");

        let rejected = Err(DeliveryError::Permanent("550".into()));
        assert!(queue.record_attempt(message, rejected, 1).await.unwrap(), "it should not be retried");
        assert_eq!(queue.status().await.unwrap().0, 2 * ByBody::ATTEMPTS_MAX as u64 + 1);
    }
}
