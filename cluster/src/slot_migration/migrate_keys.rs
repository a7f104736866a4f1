//! MIGRATE: moves individual keys to another node.
//!
//! A key is deleted locally only once it is equally durable on the target: if this node keeps a log, the key
//! must be on the target's disk. Redis deletes the key as soon as the target has it in memory, so the key is
//! lost if the target crashes.
//!
//! For a migrating slot, the reply is sent as soon as the target has the keys in memory, as in Redis. The
//! keys remain in flight until the target has persisted them, and clients that access them are blocked. The
//! target cannot claim the slot until this node releases it ([`slot_migration`](crate::slot_migration)).

use std::io;

use rustidocs_runtime::client::connection::RespConnection;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::resp::{Value, write};
use shared::slot::Slot;
use tokio::sync::oneshot;

use crate::command::CommandError;
use crate::commit::{InFlightKey, InFlightKeys};
use crate::keyspace::database::Database;
use crate::node::Node;
use crate::peer::MigrationTarget;
use crate::slot_migration::{wait_for_in_flight_keys, wait_until_migrations_persisted};

/// Maximum number of keys per batch.
const BATCH_KEYS_MAX: usize = 128;

/// The keys to migrate and the node to send them to.
pub struct Migration {
    /// The target node.
    pub target: MigrationTarget,
    /// The stored keys. Those that do not exist locally are skipped.
    pub keys: Vec<Box<[u8]>>,
    /// Timeout for a reply from the target.
    pub timeout: Duration,
    /// True to keep the local keys.
    pub copy: bool,
    /// True to replace existing keys on the target.
    pub replace: bool,
    /// True if the target is still importing the slot that the keys belong to.
    pub asking: bool,
}

/// A channel for the result of MIGRATE, which is either the number of keys sent or a Redis-compatible error.
/// On error, keys that reached the target are deleted locally. The other keys remain on this node and may
/// also exist on the target.
pub type MigrateResultSender = oneshot::Sender<Result<usize, CommandError>>;

/// Sends the keys, deletes the ones that the target received, and then replies. For a migrating slot, replies
/// without waiting for the disk syncs.
pub async fn migrate(node: &Node, migration: Migration, answer: MigrateResultSender) {
    let mut answer = Some(answer);
    let moved = send_all(node, migration, &mut answer).await;
    match (answer, moved) {
        // The client may have closed its connection.
        (Some(answer), moved) => drop(answer.send(moved)),
        (None, Err(error)) => tracing::warn!(%error, "migrated keys have not been removed from this node"),
        (None, Ok(_)) => {}
    }
}

async fn send_all(
    node: &Node,
    migration: Migration,
    answer: &mut Option<MigrateResultSender>,
) -> Result<usize, CommandError> {
    let mut connection = None;
    let mut sent = 0;
    let batches = migration.keys.len().div_ceil(BATCH_KEYS_MAX);
    for (number, batch) in migration.keys.chunks(BATCH_KEYS_MAX).enumerate() {
        let keys: Vec<&[u8]> = batch.iter().map(|key| &**key).collect();
        wait_for_other_migrations(node, &keys, migration.timeout).await;
        let mut in_transit = InFlightKeys::begin(node, &keys, time::now_ms())?;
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
        node.targets.release(migration.target, connection);
    }
    Ok(sent)
}

/// Waits up to `timeout` until no other MIGRATE has keys from these slots in flight.
async fn wait_for_other_migrations(node: &Node, keys: &[&[u8]], timeout: Duration) {
    let slots = keys.iter().map(|key| Slot::for_key(key)).filter(|slot| node.view.is_migrating(*slot));
    let mut slots: Vec<Slot> = slots.collect();
    slots.dedup();
    let all = async {
        for slot in slots {
            wait_for_in_flight_keys(node, slot).await;
        }
    };
    time::timeout(timeout, all).await.ok();
}

async fn connect(node: &Node, migration: &Migration) -> Result<RespConnection, CommandError> {
    let Migration { target, timeout, .. } = migration;
    if let Some(connection) = node.targets.take(target) {
        return Ok(connection);
    }
    let unknown = CommandError::from_static("IOERR error or timeout connecting to the client");
    let port: u16 = target.port.parse().map_err(|_| unknown)?;
    let deadline = Instant::now() + *timeout;
    let tls = node.tls.internode_context(node.config().tls.cluster).map_err(write_error)?;
    let opened = RespConnection::open(&target.host, port, tls.as_ref(), deadline).await;
    let mut connection = opened.map_err(write_error)?;
    let database = target.database.to_string();
    let auth = [&b"AUTH"[..]].into_iter().chain(target.auth.iter().map(Vec::as_slice)).collect();
    let auth: Option<Vec<&[u8]>> = (!target.auth.is_empty()).then_some(auth);
    let select = (target.database != 0).then(|| vec![&b"SELECT"[..], database.as_bytes()]);
    for argv in [auth, select].into_iter().flatten() {
        let mut request = Vec::new();
        write::request(&mut request, &argv);
        connection.write(&request, deadline).await.map_err(write_error)?;
        if let Value::Error(error) = connection.read(deadline).await.map_err(read_error)? {
            return Err(CommandError::owned(format!("ERR Target instance replied with error: {error}")));
        }
    }
    Ok(connection)
}

/// Sends the in-flight keys and determines each key's outcome from the target's reply. If the slot is
/// migrating, calls `arrived` once the target has all the keys in memory and only the disk syncs remain.
async fn send(
    node: &Node,
    migration: &Migration,
    in_transit: &mut InFlightKeys<'_>,
    mut connection: RespConnection,
    arrived: impl FnOnce(),
) -> Result<RespConnection, CommandError> {
    let mut request = Vec::new();
    for key in in_transit.keys() {
        let name: &[u8] = if migration.asking { b"RESTORE-ASKING" } else { b"RESTORE" };
        let ttl = key.ttl_ms.to_string();
        let mut argv = vec![name, Database::split(&key.key).1, ttl.as_bytes(), &key.dump];
        if migration.replace {
            argv.push(b"REPLACE");
        }
        write::request(&mut request, &argv);
    }
    let durable = node.log.store().is_some() && !migration.copy;
    if durable {
        let timeout = migration.timeout.as_millis().to_string();
        write::request(&mut request, &["WAITAOF", "1", "0", &timeout]);
    }
    connection.write(&request, Instant::now() + migration.timeout).await.map_err(write_error)?;
    let mut answers = Vec::with_capacity(in_transit.keys().len());
    for _ in 0..in_transit.keys().len() {
        answers.push(connection.read(Instant::now() + migration.timeout).await.map_err(read_error)?);
    }
    let moves = |sent: &InFlightKey| node.view.is_migrating(Slot::for_key(&sent.key));
    if durable
        && in_transit.keys().iter().all(moves)
        && answers.iter().all(|answer| answer.as_error().is_none())
    {
        arrived();
    }
    if durable {
        // The target waits for its own timeout to expire before reporting that the data is not on disk.
        let answer = connection.read(Instant::now() + 2 * migration.timeout).await.map_err(read_error)?;
        let on_disk = answer.elements().and_then(|counts| counts.first()?.as_int()) == Some(1);
        if !on_disk && !answer.as_error().is_some_and(|error| is_durability_unsupported(&error.to_string())) {
            return Err(read_error(io::ErrorKind::TimedOut.into()));
        }
    }
    if !migration.copy {
        // If this state were lost, this node or its successor would treat the slot as complete and the keys
        // as nonexistent.
        let known = wait_until_migrations_persisted(node, migration.timeout).await;
        known.map_err(|why| CommandError::owned(format!("IOERR {why}")))?;
    }
    let mut outcome = Ok(());
    for answer in answers {
        let settled = in_transit.finish_first_key(answer.as_error().is_none() && !migration.copy);
        outcome = match answer {
            Value::Error(error) => outcome
                .and(Err(CommandError::owned(format!("ERR Target instance replied with error: {error}")))),
            _ => outcome.and(settled),
        };
    }
    outcome.map(|()| connection)
}

/// True if this WAITAOF error comes from a node that offers no durability guarantee, because it has no log or
/// does not support the command. Other errors mean that the keys may be lost, e.g. after a disk failure or
/// demotion.
fn is_durability_unsupported(error: &str) -> bool {
    error.starts_with("ERR unknown command") || error.contains("appendonly is disabled")
}

fn write_error(_: io::Error) -> CommandError {
    CommandError::from_static("IOERR error or timeout writing to target instance")
}

fn read_error(_: io::Error) -> CommandError {
    CommandError::from_static("IOERR error or timeout reading from target instance")
}
