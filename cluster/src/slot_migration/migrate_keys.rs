//! MIGRATE: moves single keys to another node.
//!
//! A key is removed here only when it is as safe on the other node as it was here. If this node keeps a log,
//! the key must be on the other node's disk. Redis removes it as soon as the other node has it in memory, so
//! a crash of that node loses the key.
//!
//! For a slot that is migrating, the reply also comes when the other node has the keys in memory. The keys
//! are then on their way until they are on its disk, and clients that want them wait. The other node cannot
//! claim the slot before this one has let go of it ([`slot_migration`](crate::slot_migration)).

use std::io;

use rustidocs_runtime::client::connection::Connection;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::resp::{Value, write};
use shared::slot::Slot;
use tokio::sync::oneshot;

use crate::command::CommandError;
use crate::commit::{KeyInTransit, KeysInTransit};
use crate::keyspace::database::Database;
use crate::node::Node;
use crate::peer::Target;
use crate::slot_migration::{settled, wait_moves_known};

/// Largest number of keys that are sent at once.
const BATCH_KEYS_MAX: usize = 128;

/// Keys to move, and their target.
pub struct Migration {
    /// The other node.
    pub target: Target,
    /// The stored keys. Those that do not exist here are left out.
    pub keys: Vec<Box<[u8]>>,
    /// Longest time without an answer from the other node.
    pub timeout: Duration,
    /// True if the keys also stay here.
    pub copy: bool,
    /// True if keys that exist on the other node are replaced.
    pub replace: bool,
    /// True if the other node is still importing their slot.
    pub asking: bool,
}

/// The number of keys that were sent, or an error in the words of Redis. After an error, the keys that had
/// arrived are removed here. The others are still here, and may also be on the other node.
pub type Answer = oneshot::Sender<Result<usize, CommandError>>;

/// Sends keys, and removes those that have arrived. Answers when this is done. For slots that are migrating,
/// it answers when only disks are still to be waited for.
pub async fn migrate(node: &Node, migration: Migration, answer: Answer) {
    let mut answer = Some(answer);
    let moved = send_all(node, migration, &mut answer).await;
    match (answer, moved) {
        // The client may have closed its connection.
        (Some(answer), moved) => drop(answer.send(moved)),
        (None, Err(error)) => tracing::warn!(%error, "keys that were sent to another node are still here"),
        (None, Ok(_)) => {}
    }
}

async fn send_all(
    node: &Node,
    migration: Migration,
    answer: &mut Option<Answer>,
) -> Result<usize, CommandError> {
    let mut connection = None;
    let mut sent = 0;
    let batches = migration.keys.len().div_ceil(BATCH_KEYS_MAX);
    for (number, batch) in migration.keys.chunks(BATCH_KEYS_MAX).enumerate() {
        let keys: Vec<&[u8]> = batch.iter().map(|key| &**key).collect();
        arrivals(node, &keys, migration.timeout).await;
        let mut in_transit = KeysInTransit::begin(node, &keys, time::now_ms())?;
        if in_transit.keys().is_empty() {
            continue;
        }
        let open = match connection.take() {
            Some(open) => open,
            None => connect(node, &migration).await?,
        };
        sent += in_transit.keys().len();
        let arrived = || {
            if let Some(answer) = answer.take_if(|_| number + 1 == batches) {
                answer.send(Ok(sent)).ok();
            }
        };
        connection = Some(send(node, &migration, &mut in_transit, open, arrived).await?);
    }
    if let Some(connection) = connection {
        node.targets.keep(migration.target, connection);
    }
    Ok(sent)
}

/// Waits until no other MIGRATE has keys of these slots on their way, or until `timeout` has passed.
async fn arrivals(node: &Node, keys: &[&[u8]], timeout: Duration) {
    let slots = keys.iter().map(|key| Slot::of_key(key)).filter(|slot| node.view.is_migrating(*slot));
    let mut slots: Vec<Slot> = slots.collect();
    slots.dedup();
    let all = async {
        for slot in slots {
            settled(node, slot).await;
        }
    };
    time::timeout(timeout, all).await.ok();
}

async fn connect(node: &Node, migration: &Migration) -> Result<Connection, CommandError> {
    let Migration { target, timeout, .. } = migration;
    if let Some(connection) = node.targets.take(target) {
        return Ok(connection);
    }
    let unknown = CommandError::text("IOERR error or timeout connecting to the client");
    let port: u16 = target.port.parse().map_err(|_| unknown)?;
    let deadline = Instant::now() + *timeout;
    let tls = node.tls.for_nodes(node.config().tls.cluster).map_err(writing)?;
    let opened = Connection::open(&target.host, port, tls.as_ref(), deadline).await;
    let mut connection = opened.map_err(writing)?;
    let database = target.database.to_string();
    let auth = [&b"AUTH"[..]].into_iter().chain(target.auth.iter().map(Vec::as_slice)).collect();
    let auth: Option<Vec<&[u8]>> = (!target.auth.is_empty()).then_some(auth);
    let select = (target.database != 0).then(|| vec![&b"SELECT"[..], database.as_bytes()]);
    for words in [auth, select].into_iter().flatten() {
        let mut request = Vec::new();
        write::request(&mut request, &words);
        connection.write(&request, deadline).await.map_err(writing)?;
        if let Value::Error(error) = connection.read(deadline).await.map_err(reading)? {
            return Err(CommandError::owned(format!("ERR Target instance replied with error: {error}")));
        }
    }
    Ok(connection)
}

/// Sends the keys in transit, and settles each by the other node's answer. If their slot is migrating,
/// `arrived` is called when the other node has them all in memory, and only disks are still to be waited for.
async fn send(
    node: &Node,
    migration: &Migration,
    in_transit: &mut KeysInTransit<'_>,
    mut connection: Connection,
    arrived: impl FnOnce(),
) -> Result<Connection, CommandError> {
    let mut request = Vec::new();
    for key in in_transit.keys() {
        let name: &[u8] = if migration.asking { b"RESTORE-ASKING" } else { b"RESTORE" };
        let ttl = key.ttl_ms.to_string();
        let mut words = vec![name, Database::split(&key.key).1, ttl.as_bytes(), &key.dump];
        if migration.replace {
            words.push(b"REPLACE");
        }
        write::request(&mut request, &words);
    }
    let durable = node.log.store().is_some() && !migration.copy;
    if durable {
        let timeout = migration.timeout.as_millis().to_string();
        write::request(&mut request, &["WAITAOF", "1", "0", &timeout]);
    }
    connection.write(&request, Instant::now() + migration.timeout).await.map_err(writing)?;
    let mut answers = Vec::with_capacity(in_transit.keys().len());
    for _ in 0..in_transit.keys().len() {
        answers.push(connection.read(Instant::now() + migration.timeout).await.map_err(reading)?);
    }
    let moves = |sent: &KeyInTransit| node.view.is_migrating(Slot::of_key(&sent.key));
    if durable
        && in_transit.keys().iter().all(moves)
        && answers.iter().all(|answer| answer.as_error().is_none())
    {
        arrived();
    }
    if durable {
        // The other node waits for its own timeout before it says that the data is not on disk.
        let answer = connection.read(Instant::now() + 2 * migration.timeout).await.map_err(reading)?;
        let on_disk = answer.elements().and_then(|counts| counts.first()?.as_int()) == Some(1);
        if !on_disk && !answer.as_error().is_some_and(|error| promises_no_disk(&error.to_string())) {
            return Err(reading(io::ErrorKind::TimedOut.into()));
        }
    }
    if !migration.copy {
        // If this fact were lost, this node or its successor would believe that the slot is complete. It
        // would then answer that the keys never existed.
        let known = wait_moves_known(node, migration.timeout).await;
        known.map_err(|why| CommandError::owned(format!("IOERR {why}")))?;
    }
    let mut outcome = Ok(());
    for answer in answers {
        let settled = in_transit.end_first(answer.as_error().is_none() && !migration.copy);
        outcome = match answer {
            Value::Error(error) => outcome
                .and(Err(CommandError::owned(format!("ERR Target instance replied with error: {error}")))),
            _ => outcome.and(settled),
        };
    }
    outcome.map(|()| connection)
}

/// True if this error of WAITAOF comes from a node without a log, or from a server that does not know the
/// command. Such a node never promised more safety. Other errors mean that the keys may be lost, for example
/// because a disk failed or the node is not a primary any more.
fn promises_no_disk(error: &str) -> bool {
    error.starts_with("ERR unknown command") || error.contains("appendonly is disabled")
}

fn writing(_: io::Error) -> CommandError {
    CommandError::text("IOERR error or timeout writing to target instance")
}

fn reading(_: io::Error) -> CommandError {
    CommandError::text("IOERR error or timeout reading from target instance")
}
