//! The subset of REPLCONF and SYNC that `redis-cli --rdb` and `--cluster backup` need to export an RDB file.

use std::io::Cursor;
use std::sync::Arc;

use rustidocs_runtime::{task, time};
use shared::slot::Slot;

use crate::command::{Args, CommandError, Reply, Result, bail, ensure};
use crate::keyspace::PartitionLocks;
use crate::keyspace::globals::Global;
use crate::node::Node;
use crate::rdb::file::SnapshotWriter;
use crate::server::blocked::BlockReason;
use crate::server::command::SessionContext;

/// `REPLCONF [option value]…`
///
/// # Errors
///
/// Fails if an option is unknown or its value is missing or invalid.
pub fn replconf(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(!args.len().is_multiple_of(2), CommandError::Syntax);
    let wish = &mut context.session.snapshot;
    for at in (1..args.len()).step_by(2) {
        match &args.at(at).to_ascii_lowercase()[..] {
            b"rdb-only" => wish.rdb_only = args.int(at + 1)? != 0,
            b"rdb-filter-only" if args.is_keyword(at + 1, "functions") => wish.functions_only = true,
            // The values are ignored, since any client can read our format.
            b"capa" | b"listening-port" | b"ip-address" | b"version" => wish.is_replica = true,
            _ => {
                let option = crate::rdb::file::quoted(args.at(at));
                bail!("ERR Unrecognized REPLCONF option: {option}");
            }
        }
    }
    reply.finish(Reply::OK)
}

/// `SYNC`: sends a length-prefixed snapshot, without a bulk string's trailing CRLF. It then closes the
/// connection, so that no client waits for writes that will never be sent.
///
/// # Errors
///
/// Fails if the client is a replica, because it would expect a stream of writes after the snapshot.
pub fn sync(context: &mut SessionContext<'_>, _: Args<'_>, _: &mut Reply<'_>) -> Result {
    let (node, wish) = (Arc::clone(context.node), context.session.snapshot);
    if wish.is_replica && !wish.rdb_only {
        bail!(
            "ERR only another rustidocs-node can replicate from this node. For a snapshot, use \
             redis-cli --rdb"
        );
    }
    context.block_on(BlockReason::LastReply(Box::pin(async move {
        let built = task::spawn_blocking(move || snapshot(&node, wish.functions_only)).await;
        match built.unwrap_or(Err(CommandError::from_static("ERR the snapshot was interrupted"))) {
            Ok(mut bytes) => {
                bytes.splice(..0, format!("${}\r\n", bytes.len()).into_bytes());
                bytes
            }
            Err(error) => {
                let mut reply = Vec::new();
                shared::resp::write::error(&mut reply, &error.to_string());
                reply
            }
        }
    })));
    Ok(())
}

/// Returns a point-in-time snapshot. Locks all partitions, then unlocks each partition as soon as it has been
/// written. Unlike SAVE, this works if the log is disabled or has failed.
fn snapshot(node: &Node, functions_only: bool) -> Result<Vec<u8>> {
    let mut locks = (!functions_only).then(|| PartitionLocks::all(&node.keyspace));
    let locked = match &mut locks {
        Some(PartitionLocks::All(locked, _)) => std::mem::take(locked),
        _ => Vec::new(),
    };
    ensure!(!node.replication.is_partial(), CommandError::Loading);
    let functions = node.keyspace.globals.get(Global::Functions);
    let mut writer = SnapshotWriter::new(Cursor::new(Vec::new()), time::now_ms() / 1_000, &functions)?;
    let mut cold = Vec::new();
    for (index, partition) in locked.into_iter().enumerate() {
        // The old owner still has all keys for a slot being imported.
        let is_here = |slot: &Slot| !node.slot_migrations.is_importing(*slot);
        for slot in partition.slots_in_use(index).into_iter().filter(is_here) {
            partition.table(slot).iter_in_memory(&mut cold).try_for_each(|entry| writer.add(entry))?;
        }
    }
    drop(locks);
    cold.iter().try_for_each(|entry| writer.add(entry))?;
    Ok(writer.finish()?.into_inner())
}
