//! MULTI, EXEC, DISCARD, WATCH, UNWATCH.

use std::sync::atomic::Ordering;

use shared::slot::Slot;

use super::{CommandEntry, Handler, ResolvedCommand, SessionContext, inner};
use crate::command::flag::{self, FAST, NOT_QUEUED};
use crate::command::spec::ALL_KEYS;
use crate::command::{Args, CommandError, CommandGroup, OwnedRequest, Reply, Result, bail, ensure};
use crate::commit;
use crate::commit::route::{self, Route};
use crate::config::Config;
use crate::keyspace::database::Database;
use crate::server::access::{self, Context};
use crate::server::blocked::BlockReason;
use crate::server::monitor::Caller;
use crate::server::scripting::eval::{self, Rollback, ScriptEnv};
use crate::server::scripting::slow::SlowScriptGuard;
use crate::server::session::{Transaction, Watch};

const GROUP: CommandGroup = CommandGroup::Transactions;

/// This module's commands.
pub const COMMANDS: &[CommandEntry] = &[
    GROUP.session_row("multi", 1, FAST | NOT_QUEUED, "Begins a transaction.", multi),
    GROUP.session_row("exec", 1, NOT_QUEUED, "Runs a transaction.", exec),
    GROUP.session_row("discard", 1, FAST | NOT_QUEUED, "Discards a transaction.", discard),
    GROUP
        .session_row(
            "watch",
            -2,
            FAST | NOT_QUEUED,
            "Watches keys and aborts the next transaction if they change.",
            watch,
        )
        .with_keys(ALL_KEYS),
    GROUP.session_row("unwatch", 1, FAST | NOT_QUEUED, "Stops watching all keys.", unwatch),
];

fn multi(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(context.session.transaction.is_none(), "ERR MULTI calls can not be nested");
    context.session.transaction = Some(Transaction::default());
    reply.finish(Reply::OK)
}

fn discard(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(context.session.transaction.take().is_some(), "ERR DISCARD without MULTI");
    context.session.watch.clear(context.node);
    reply.finish(Reply::OK)
}

fn watch(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(context.session.transaction.is_none(), "ERR WATCH inside MULTI is not allowed");
    let Watch { flag, keys, .. } = &mut context.session.watch;
    for name in args.from(1) {
        let key = &*context.session.database.stored_key(name);
        // Remove the key first if it has expired. Otherwise its removal after WATCH would count as a change.
        if let Some(effects) = &mut context.effects {
            commit::expire_key(context.node, effects, key, context.clock.now_ms);
        }
        context.node.keyspace.lock(Slot::for_key(key).partition()).watched.watch(key, flag);
        keys.push(key.into());
    }
    reply.finish(Reply::OK)
}

fn unwatch(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.session.watch.clear(context.node);
    reply.finish(Reply::OK)
}

fn exec(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let transaction =
        context.session.transaction.take().ok_or(CommandError::from_static("ERR EXEC without MULTI"))?;
    let mut watch = std::mem::take(&mut context.session.watch);
    let result = run(context, &transaction, &watch, reply);
    if let Ok(Some(_)) | Err(CommandError::InTransfer(_)) = result {
        // Nothing has changed. EXEC is retried on a dedicated thread, or once the slot has its new owner.
        (context.session.transaction, context.session.watch) = (Some(transaction), watch);
        return result.map(|slow| slow.map_or((), |slow| context.block_on(BlockReason::OwnThread(slow))));
    }
    watch.clear(context.node);
    if let Some(duration) = context.session.sleep_after_exec.take() {
        context.block_on(BlockReason::Reply(Box::pin(async move {
            rustidocs_runtime::time::sleep(duration).await;
            Vec::new()
        })));
    }
    result.map(drop)
}

/// Runs the queued commands. If a script turns out to be slow, rolls back and returns its registration.
fn run(
    context: &mut SessionContext<'_>,
    transaction: &Transaction,
    watch: &Watch,
    reply: &mut Reply<'_>,
) -> Result<Option<SlowScriptGuard>> {
    ensure!(!transaction.failed, "EXECABORT Transaction discarded because of previous errors.");
    let route = route(context, transaction, watch)?;
    let has_room = check_state(context, transaction).map_err(abort_error)?;
    if let Some((found, _)) = transaction.queue.iter().find(|(found, _)| found.spec.has(flag::LOCKS))
        && route != Route::NoKeys
    {
        let name = found.spec.name.to_uppercase();
        bail!(
            "EXECABORT Transaction discarded because {name} cannot be combined with commands that \
             access keys."
        );
    }
    let Some(effects) = context.effects.take() else { bail!("ERR EXEC inside EXEC") };
    let (mut changed, mut rollback) = (false, None);
    let may_restart = transaction.queue.iter().all(|(found, _)| can_run_twice(*found));
    let place = ScriptEnv { has_room, is_whole_request: false, may_restart };
    let stored = stored_requests(context, transaction);
    let queue = transaction.queue.iter().enumerate().map(|(index, (found, request))| {
        (found.spec, stored.get(index).and_then(Option::as_ref).unwrap_or(request).args())
    });
    commit::run_all(context.node, effects, queue, &route, context.clock, |running| {
        watch.keys.iter().for_each(|key| running.expire(key));
        changed = watch.flag.load(Ordering::Acquire);
        if changed {
            return;
        }
        reply.array(transaction.queue.len());
        for (found, request) in &transaction.queue {
            let (found, args, mut one) = (*found, request.args(), reply.nested(context.session.protocol));
            if let Err(error) = access::check(context.node, context.session, found, &args, Context::Multi) {
                one.error(&error);
                context.node.stats.record_error(&error);
                context.node.stats.record_rejected_call(found.stats_row(&args));
                continue;
            }
            inner::run_instrumented(context, (found, args), Caller::Client, &mut one, |context, one| {
                if found.spec.has(flag::SCRIPT) {
                    eval::run(context, running, (found, args), place, one).map(|ended| rollback = ended)
                } else {
                    inner::run(context, running, (found, args), one)
                }
            });
            if rollback.is_some() {
                // The watched keys are still locked, so only the reverted writes can have set the flag.
                watch.flag.store(false, Ordering::Release);
                return reply.discard();
            }
        }
    })
    .map_err(|error| if error == CommandError::ReadOnly { abort_error(error) } else { error })?;
    if changed {
        reply.null_array();
    }
    match rollback {
        Some(Rollback::Restart(slow)) => Ok(Some(slow)),
        Some(Rollback::Abort(error)) => Err(abort_error(error)),
        None => Ok(None),
    }
}

/// Returns true if a rollback reverts all of a command's effects.
fn can_run_twice(found: ResolvedCommand) -> bool {
    matches!(found.handler, Handler::Keys(_))
        || found.spec.has(flag::SCRIPT)
        || matches!(found.spec.name, "publish" | "ping")
}

/// Returns the selected database if the request is a valid SELECT.
pub fn selected_database(found: ResolvedCommand, args: &Args<'_>, config: &Config) -> Option<Database> {
    (found.spec.name == "select").then(|| Database::parse(args, 1, config.databases).ok()).flatten()
}

/// Returns the requests with their keys converted to the storage format where necessary. The converted
/// requests are only needed in advance during a slot migration, so the result is empty outside cluster mode.
fn stored_requests(context: &SessionContext<'_>, transaction: &Transaction) -> Vec<Option<OwnedRequest>> {
    if !context.config.cluster_enabled {
        return Vec::new();
    }
    let mut database = context.session.database;
    let stored = transaction.queue.iter().map(|(found, request)| {
        database = selected_database(*found, &request.args(), context.config).unwrap_or(database);
        database.stored_request(found.spec, &request.args())
    });
    stored.collect()
}

/// Fails if any command in the transaction is not allowed in the node's current state, which may have changed
/// since the command was queued. Otherwise returns false if the transaction's scripts will run while the node
/// is out of memory.
fn check_state(context: &mut SessionContext<'_>, transaction: &Transaction) -> Result<bool> {
    let specs = || transaction.queue.iter().map(|(found, _)| found.spec);
    specs().try_for_each(|spec| context.node.check_state(spec, context.config))?;
    let has_room =
        specs().all(|spec| spec.flags & (flag::DENY_OOM | flag::SCRIPT) == 0) || context.evict_if_needed();
    if !has_room && specs().any(|spec| spec.has(flag::DENY_OOM)) {
        return Err(CommandError::OutOfMemory);
    }
    Ok(has_room)
}

/// Returns the EXEC reply for a transaction aborted by `error` before anything ran.
pub fn abort_error(error: CommandError) -> CommandError {
    let reason = error.to_string();
    let reason = reason.strip_prefix("ERR ").unwrap_or(&reason);
    CommandError::owned(format!("EXECABORT Transaction discarded because of: {reason}"))
}

/// Determines which locks are needed for the transaction's commands and watched keys.
fn route(context: &SessionContext<'_>, transaction: &Transaction, watch: &Watch) -> Result<Route> {
    let mut slots: Vec<Slot> = watch.keys.iter().map(|key| Slot::for_key(key)).collect();
    let (mut whole, mut common) = (false, None);
    for (found, request) in &transaction.queue {
        let args = request.args();
        let flags = context.session.routing_flags();
        match route::route(found.spec, &args, context.config, &context.node.view, flags)? {
            Route::NoKeys => {}
            Route::All | Route::OneByOne => whole = true,
            Route::Slot(slot) if found.spec.has(flag::CHANNEL_KEYS) && !context.config.cluster_enabled => {
                slots.push(slot);
            }
            Route::Slot(slot) => {
                let other = common.replace(slot).is_some_and(|other| other != slot);
                if other && context.config.cluster_enabled {
                    return Err(CommandError::CrossSlot);
                }
                slots.push(slot);
            }
            Route::Several(_) | Route::Growing(_) => {
                found.spec.keys.for_each_key(&args, &mut |index| slots.push(Slot::for_key(args.at(index))))
            }
        }
    }
    slots.sort_unstable_by_key(|slot| slot.number());
    slots.dedup();
    let has_script = transaction.queue.iter().any(|(found, _)| found.spec.has(flag::SCRIPT));
    Ok(match slots[..] {
        _ if whole => Route::All,
        [] if !has_script => Route::NoKeys,
        [slot] if !has_script || context.config.cluster_enabled => Route::Slot(slot),
        _ => {
            let mut partitions: Vec<_> = slots.iter().map(|slot| slot.partition()).collect();
            partitions.dedup();
            if has_script { Route::Growing(partitions) } else { Route::Several(partitions) }
        }
    })
}
