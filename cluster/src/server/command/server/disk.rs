//! Persistence commands (SAVE and related) and SHUTDOWN.

use std::sync::Arc;

use persistence::Store;
use rustidocs_runtime::{task, time};
use shared::limits::RANGES;
use shared::slot::Slot;

use crate::command::{Args, CommandError, Reply, Result, bail, ensure};
use crate::keyspace::PartitionLocks;
use crate::keyspace::globals::Global;
use crate::log::rebuild::rebuild_slots;
use crate::log::snapshot_file;
use crate::node::Node;
use crate::rdb::file::SnapshotWriter;
use crate::server::command::SessionContext;

/// Returns the log that persistence commands operate on.
fn require_store(node: &Node) -> Result<&Store> {
    node.log.store().ok_or(CommandError::from_static("ERR persistence is disabled: appendonly is no"))
}

/// Starts writing the RDB file on another thread. The work continues even if the client disconnects.
fn start_snapshot(node: &Arc<Node>) -> Result<task::JoinHandle<Result>> {
    if std::mem::replace(&mut node.log.snapshot.lock().is_running, true) {
        bail!("ERR Background save already in progress");
    }
    let node = Arc::clone(node);
    Ok(task::spawn_blocking(move || {
        let result = write_snapshot(&node);
        let mut status = node.log.snapshot.lock();
        (status.is_running, status.has_failed) = (false, result.is_err());
        match &result {
            Ok(()) => status.saved_s = time::now_ms() / 1_000,
            Err(error) => tracing::error!(%error, "failed to save the snapshot"),
        }
        result
    }))
}

/// Writes a point-in-time snapshot without blocking clients, by rebuilding one range at a time from the log.
/// See `docs/decisions/dump-format.md`.
fn write_snapshot(node: &Node) -> Result {
    let store = require_store(node)?;
    let _paused = node.log.pause_rewrites();
    let _suspension = node.log.materialize_links(&node.keyspace)?;

    let locks = PartitionLocks::all(&node.keyspace);
    let checkpoint = store.checkpoint();
    ensure!(!node.replication.is_partial(), CommandError::Loading);
    let functions = node.keyspace.globals.get(Global::Functions);
    // The old owner still has all keys for a slot being imported.
    let importing: Vec<_> = Slot::all().filter(|slot| node.slot_migrations.is_importing(*slot)).collect();
    drop(locks);

    let config = node.config();
    snapshot_file::write(&config, |file| {
        let mut writer = SnapshotWriter::new(file, time::now_ms() / 1_000, &functions)?;
        for range in 0..RANGES {
            let slots: Vec<_> =
                Slot::in_range(range).filter(|slot| importing.binary_search(slot).is_err()).collect();
            let copy = rebuild_slots(store, &config, &checkpoint, &slots).map_err(|error| {
                CommandError::owned(format!("ERR cannot read the log for the snapshot: {error}"))
            })?;
            for slot in slots {
                copy.lock(slot.partition()).table(slot).iter().try_for_each(|entry| writer.add(entry))?;
            }
        }
        writer.finish()?;
        Ok(())
    })
}

/// `SAVE`: replies once all prior writes are on disk, both in the RDB file and in the log.
///
/// # Errors
///
/// The log is disabled, or a save is in progress. Disk failures are reported later, in the reply.
pub fn save(context: &mut SessionContext<'_>, _: Args<'_>, _: &mut Reply<'_>) -> Result {
    let (node, generation) = (Arc::clone(context.node), require_store(context.node)?.generation());
    let saving = start_snapshot(&node)?;
    context.reply_ok_later(async move {
        let saved = saving.await.unwrap_or(Err(CommandError::from_static("ERR the save was interrupted")));
        node.log.wait_durable(generation).await.and(saved)
    });
    Ok(())
}

/// `BGSAVE [SCHEDULE]`: starts writing the RDB file.
///
/// # Errors
///
/// [`CommandError::Syntax`] for any other argument. Also fails if the log is disabled, or a save is in
/// progress.
pub fn bgsave(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.len() > 2 || args.len() == 2 && !args.is_keyword(1, "schedule") {
        return Err(CommandError::Syntax);
    }
    require_store(context.node)?;
    let _detached = start_snapshot(context.node)?;
    reply.simple("Background saving started");
    Ok(())
}

/// `BGREWRITEAOF`: rewrites all ranges, one after another.
///
/// # Errors
///
/// Fails if the log is disabled.
pub fn bgrewriteaof(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    require_store(context.node)?;
    context.node.log.request_rewrite();
    reply.simple("Background append only file rewriting started");
    Ok(())
}

/// `LASTSAVE`
///
/// # Errors
///
/// Fails if the log is disabled.
pub fn lastsave(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    require_store(context.node)?;
    reply.finish(context.node.log.snapshot.lock().saved_s as i64)
}

/// `SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]`. The log, if enabled, is always flushed.
///
/// # Errors
///
/// Fails if an option is unknown, or `SAVE` is given with the log disabled. `ABORT` always fails, since a
/// shutdown is never pending.
pub fn shutdown(context: &mut SessionContext<'_>, args: Args<'_>, _: &mut Reply<'_>) -> Result {
    if args.len() == 2 && args.is_keyword(1, "abort") {
        bail!("ERR No shutdown in progress.");
    }
    let known = ["nosave", "save", "now", "force"];
    if (1..args.len()).any(|index| !known.iter().any(|word| args.is_keyword(index, word))) {
        return Err(CommandError::Syntax);
    }
    if (1..args.len()).any(|index| args.is_keyword(index, "save")) {
        require_store(context.node)?;
    }
    context.node.workers.request_shutdown();
    context.close();
    Ok(())
}
