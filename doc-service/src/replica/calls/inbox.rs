//! The stream `doc:{ID}:edits`, in which JSON messages from Redis clients wait to be handled.
//!
//! Edits are read while the service holds the document's turn. The transaction that commits a batch also
//! removes its entries and stores their answers, so each edit is applied and answered exactly once. A query
//! ends the batch, and is answered before the edits that follow it are read.

use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::{Duration, sleep, timeout};
use serde::Deserialize;
use serde_json::Value;
use shared::limits::{CONTROL_NAME_BYTES_MAX, MESSAGE_BYTES_MAX};
use shared::names::DocumentId;
use shared::resp;
use tokio::sync::oneshot;

use super::messages::{self, ClientMessage, ClientRequest, Query};
use super::queue::Work;
use super::{ApiCall, CallResponse, Problem};
use crate::auth::{AuthorizedDocument, Claims};
use crate::replica::Replicas;
use crate::room::writes::{Answer, Guard, Origin, WriteTurn, answer_commands};

/// The entry field that holds the JSON.
const JSON_FIELD: &str = "json";

/// The entry field that marks a message that was published on the document's channel.
const PUBLISHED_FIELD: &str = "published";

/// Number of entries per read. A read cannot be limited in bytes, and an entry can be large.
const PAGE_ENTRIES: usize = 32;

/// No further page is read for a batch that has this many entries or bytes.
const BATCH_ENTRIES_MAX: usize = 1_000;
const BATCH_BYTES_MAX: usize = 1024 * 1024;

/// Timeout and polling interval for a request that waits for the edits in the stream.
const WAIT_DEADLINE: Duration = Duration::from_secs(10);
const WAIT_POLL_EVERY: Duration = Duration::from_millis(20);

/// An entry of the stream that is not a query.
#[derive(Debug)]
pub(super) struct InboxEntry {
    pub(super) sender: InboxSender,
    pub(super) call: Result<ApiCall, Problem>,
}

/// The Redis client that is waiting for an entry's result.
#[derive(Debug)]
pub(super) struct InboxSender {
    pub(super) entry: LogId,
    recipient: Recipient,
}

/// The channel for an answer, and the request id that identifies it.
#[derive(Debug)]
struct Recipient {
    /// The `id` that the client chose, or null.
    request: Value,
    channel: String,
}

/// A valid message.
enum Task {
    Edit(Box<ApiCall>),
    Query(Query),
}

/// An entry as it is stored.
struct StoredEntry<'a> {
    id: LogId,
    json: Option<&'a [u8]>,
    is_published: bool,
}

impl Replicas {
    /// Handles and answers the messages in `doc:{ID}:edits`, until the stream is empty. Any number of
    /// services can do so at the same time, although a query may then be answered twice.
    ///
    /// # Errors
    ///
    /// Fails if the document cannot be written right now. The remaining messages stay in the stream.
    pub async fn drain_inbox(&self, id: &DocumentId) -> Result<(), Problem> {
        let client = &self.service().client;
        loop {
            let page = match client.call(read_command(id, None, 1)).await {
                Err(error) if is_wrong_type(&error) => return Ok(discard_other_type(client, id).await?),
                page => page?,
            };
            let Some(oldest) = StoredEntry::parse_all(&page).next() else {
                remove_if_exhausted(client, id).await;
                return Ok(());
            };

            if let (sender, Ok(Task::Query(query))) = oldest.parse_message(id) {
                Box::pin(self.answer_query(id, sender, query, oldest.is_published)).await?;
                continue;
            }
            let (reply, result) = oneshot::channel();
            self.calls.push(&self.registry, id, Work::Inbox(reply))?;
            result.await.map_err(Problem::unavailable)??;
        }
    }

    /// Waits until this service can read the edits that are in `doc:{ID}:edits` now. Gives up after a while.
    pub async fn wait_for_inbox(&self, id: &DocumentId) {
        let applied = async {
            while has_entries(&self.service().client, id).await? {
                sleep(WAIT_POLL_EVERY).await;
            }
            self.catch_up_with_writes(id).await
        };
        let _ = timeout(WAIT_DEADLINE, Box::pin(applied)).await;
    }

    /// Waits for the batches that any service has committed.
    async fn catch_up_with_writes(&self, id: &DocumentId) -> Result<(), Problem> {
        let service = self.service();
        WriteTurn::recover(&service.client, id).await?;
        service.directory.catch_up(id).await;
        Ok(())
    }

    async fn answer_query(
        &self,
        id: &DocumentId,
        sender: InboxSender,
        query: Query,
        is_published: bool,
    ) -> Result<(), Problem> {
        self.catch_up_with_writes(id).await?;
        let answer =
            sender.answer_with(self.query(&AuthorizedDocument::for_cluster_client(id.clone()), query).await);

        // A client that polls for the content must not fill the stream of results with copies of it.
        let mut commands = if is_published { vec![publish(&answer)] } else { answer_commands(id, &[answer]) };
        commands.push(Command::new("XDEL").key(id.edits_key()).arg(sender.entry.to_string()));
        self.service().client.transaction(id.edits_key(), commands).await?;
        Ok(())
    }
}

/// Builds the command that adds a message from the document's channel.
pub fn add_published(id: &DocumentId, json: &[u8]) -> Command {
    Command::new("XADD").key(id.edits_key()).arg("*").arg(JSON_FIELD).arg(json).arg(PUBLISHED_FIELD).int(1)
}

/// Returns the answer to a published message that does not reach the stream.
pub fn rejection(id: &DocumentId, json: &[u8], problem: Problem) -> Answer {
    let recipient = Recipient::of_invalid_message(id, json);
    recipient.address(&messages::answer_with(Err(problem), recipient.request.clone()))
}

/// Returns true if [`Replicas::drain_inbox`] has anything to do.
///
/// # Errors
///
/// Fails if the cluster request fails.
pub async fn has_entries(client: &Client, id: &DocumentId) -> Result<bool, ClientError> {
    match client.call(Command::new("XLEN").key(id.edits_key())).await {
        Err(error) if is_wrong_type(&error) => Ok(true),
        length => Ok(length?.as_int() != Some(0)),
    }
}

/// Removes the stream of a document that does not exist, unless it has entries. Failures are ignored.
pub async fn remove_if_empty(client: &Client, id: &DocumentId) {
    let key = id.edits_key();
    let decide = |replies: &[resp::Value]| {
        (replies.first()?.as_int() == Some(0)).then(|| vec![Command::new("DEL").key(&key)])
    };
    let _ = client.watched_transaction(&[&key], vec![Command::new("XLEN").key(&key)], decide).await;
}

/// Removes an empty stream that is running out of ids, because it would reject all further edits.
async fn remove_if_exhausted(client: &Client, id: &DocumentId) {
    let info = client.call(Command::new("XINFO").arg("STREAM").key(id.edits_key()).idempotent()).await;
    let last = info.ok().and_then(|info| info.field("last-generated-id")?.as_str()?.parse().ok());
    if last.is_some_and(is_at_end_of_ids) {
        remove_if_empty(client, id).await;
    }
}

fn is_at_end_of_ids(entry: LogId) -> bool {
    entry.ms == u64::MAX
}

/// Reads the oldest entries, up to the first query.
pub(super) async fn read(client: &Client, id: &DocumentId) -> Result<Vec<InboxEntry>, ClientError> {
    let mut entries: Vec<InboxEntry> = Vec::new();
    let mut bytes = 0;
    loop {
        let after = entries.last().map(|last| last.sender.entry);
        let page = client.call(read_command(id, after, PAGE_ENTRIES)).await?;
        for stored in StoredEntry::parse_all(&page) {
            bytes += stored.json.map_or(0, <[u8]>::len);
            let (sender, task) = stored.parse_message(id);
            let call = match task {
                Ok(Task::Query(_)) => return Ok(entries),
                Ok(Task::Edit(call)) => Ok(*call),
                Err(problem) => Err(problem),
            };
            entries.push(InboxEntry { sender, call });
            if entries.len() >= BATCH_ENTRIES_MAX || bytes >= BATCH_BYTES_MAX || is_at_end_of_ids(stored.id) {
                return Ok(entries);
            }
        }
        if page.elements().unwrap_or_default().len() < PAGE_ENTRIES {
            return Ok(entries);
        }
    }
}

/// Returns the condition that the entries up to and including `last` are still in the stream. They may not
/// have been saved when they were read, and a published edit that a failover loses is added again.
pub(super) fn still_contains(id: &DocumentId, last: LogId) -> Guard {
    let lookup = Command::new("XRANGE").key(id.edits_key()).arg(last.to_string()).arg(last.to_string());
    Guard { entry_lookup: Some(lookup), ..Guard::default() }
}

/// Builds the commands that remove the entries up to and including `last`.
pub(super) fn remove_through(id: &DocumentId, last: LogId) -> Vec<Command> {
    // The client chooses the id, and the largest one has no successor to trim to.
    vec![
        Command::new("XTRIM").key(id.edits_key()).arg("MINID").arg(last.to_string()),
        Command::new("XDEL").key(id.edits_key()).arg(last.to_string()),
    ]
}

fn read_command(id: &DocumentId, after: Option<LogId>, count: usize) -> Command {
    let start = after.map_or("-".to_owned(), |after| format!("({after}"));
    Command::new("XRANGE").key(id.edits_key()).arg(start).arg("+").arg("COUNT").int(count as i64)
}

fn publish(answer: &Answer) -> Command {
    Command::new("PUBLISH").arg(&answer.channel).arg(&answer.json)
}

fn is_wrong_type(error: &ClientError) -> bool {
    matches!(error, ClientError::Server(error) if error.code() == "WRONGTYPE")
}

/// Removes a value that a client has stored in place of the stream, because it would block all edits.
async fn discard_other_type(client: &Client, id: &DocumentId) -> Result<(), ClientError> {
    let key = id.edits_key();
    let problem = Problem::invalid(format!("{key} was removed because it was not a stream: use XADD"));
    let decide = |replies: &[resp::Value]| {
        let mut commands = answer_commands(id, &[rejection(id, b"", problem)]);
        commands.push(Command::new("DEL").key(&key));
        (!matches!(replies.first()?.as_str()?, "stream" | "none")).then_some(commands)
    };
    client.watched_transaction(&[&key], vec![Command::new("TYPE").key(&key)], decide).await.map(drop)
}

impl StoredEntry<'_> {
    fn parse_all(page: &resp::Value) -> impl Iterator<Item = StoredEntry<'_>> {
        page.elements().unwrap_or_default().iter().filter_map(|entry| {
            let [id, fields] = entry.elements()? else { return None };
            Some(StoredEntry {
                id: id.as_str()?.parse().ok()?,
                json: fields.field(JSON_FIELD).and_then(resp::Value::as_bytes),
                is_published: fields.field(PUBLISHED_FIELD).is_some(),
            })
        })
    }

    fn parse_message(&self, id: &DocumentId) -> (InboxSender, Result<Task, Problem>) {
        let missing = || Problem::invalid(format!("the entry has no field `{JSON_FIELD}`"));
        let (recipient, task) = match self.json.ok_or_else(missing).and_then(messages::parse_fields) {
            Ok(fields) => parse_task(id, fields),
            Err(problem) => (Recipient::of_invalid_message(id, self.json.unwrap_or_default()), Err(problem)),
        };
        (InboxSender { entry: self.id, recipient }, task)
    }
}

fn parse_task(
    id: &DocumentId,
    mut fields: serde_json::Map<String, Value>,
) -> (Recipient, Result<Task, Problem>) {
    let channel = reply_channel(id, fields.remove("reply").unwrap_or_default());
    let name = messages::take_author_name(&mut fields);
    let ClientMessage { id: request_id, request } = ClientMessage::from_fields(fields);
    let recipient =
        Recipient { request: request_id.clone(), channel: channel.clone().unwrap_or_else(|_| id.channel()) };

    let task = channel.and(request).and_then(|request| {
        let envelope = match request {
            ClientRequest::Query(query) => return Ok(Task::Query(query)),
            ClientRequest::Edit(envelope) => envelope,
        };
        // Anyone who can write to the stream can edit the document.
        let mut call = envelope.into_call(&Claims::unrestricted())?;
        call.options.author.name = name?;
        call.options.origin = Origin::Redis;
        call.options.request = Some(request_id).filter(|request| !request.is_null());
        Ok(Task::Edit(Box::new(call)))
    });
    (recipient, task)
}

/// Validates the field `reply`. A client that is confined to one document must not be able to make the
/// service publish anywhere else.
fn reply_channel(id: &DocumentId, reply: Value) -> Result<String, Problem> {
    let own = id.channel();
    let is_allowed = |suffix: &str| {
        suffix.is_empty() || (suffix.starts_with(':') && suffix.len() <= CONTROL_NAME_BYTES_MAX)
    };
    match reply {
        Value::Null => Ok(own),
        Value::String(channel) if channel.strip_prefix(&own).is_some_and(is_allowed) => Ok(channel),
        _ => {
            let message = format!("expected `{own}:` followed by less than {CONTROL_NAME_BYTES_MAX} bytes");
            Err(Problem::invalid(message).with_pointer("/reply"))
        }
    }
}

impl Recipient {
    /// Finds the recipient without keeping the rest of the message, which may be too large.
    fn of_invalid_message(id: &DocumentId, json: &[u8]) -> Recipient {
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Address {
            id: Value,
            reply: Value,
        }
        let address = json.starts_with(b"{").then(|| serde_json::from_slice::<Address>(json));
        let address = address.and_then(Result::ok).unwrap_or_default();
        let channel = reply_channel(id, address.reply).unwrap_or_else(|_| id.channel());
        Recipient { request: address.id, channel }
    }

    fn address(&self, message: &Value) -> Answer {
        Answer { channel: self.channel.clone(), json: message.to_string().into() }
    }
}

impl InboxSender {
    /// Returns the message that reports an edit's result to this client.
    pub(super) fn answer(&self, result: Result<CallResponse, Problem>) -> Answer {
        self.with_entry(result.map(CallResponse::into_message))
    }

    /// Returns the answer to a query.
    fn answer_with(&self, fields: Result<Value, Problem>) -> Answer {
        let answer = self.with_entry(fields);
        if answer.json.len() > MESSAGE_BYTES_MAX {
            return self.with_entry(Err(Problem::too_large("the answer is too large to publish")));
        }
        answer
    }

    fn with_entry(&self, fields: Result<Value, Problem>) -> Answer {
        let mut message = messages::answer_with(fields, self.recipient.request.clone());
        message["entry"] = self.entry.to_string().into();
        self.recipient.address(&message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reply_channel_must_belong_to_the_document() {
        let id: DocumentId = "notes".parse().unwrap();
        for allowed in ["doc:{notes}", "doc:{notes}:ana"] {
            assert_eq!(reply_channel(&id, allowed.into()).unwrap(), allowed);
        }
        let long = format!("doc:{{notes}}:{}", "x".repeat(CONTROL_NAME_BYTES_MAX));
        for denied in ["doc:{other}", "docs:control", "doc:{notes}x", "doc:{notes", "", &long] {
            assert!(reply_channel(&id, denied.into()).is_err(), "{denied}");
        }
    }
}
