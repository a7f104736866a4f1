//! EVAL, EVALSHA, FCALL, and their read-only variants.

use std::sync::Arc;

use rustidocs_lua::header::{self, ScriptFlags};
use rustidocs_lua::{Function, Interpreter, ScriptCall, sha1_hex};
use shared::slot::Slot;

use super::host::ScriptHost;
use super::interpreters::{error, with_libraries, with_script};
use super::slow::{SlowScriptGuard, Timer};
use crate::command::{
    Args, Clock, CommandError, CommandSpec, OwnedRequest, Reply, Result, bail, ensure, flag,
};
use crate::commit::route::Route;
use crate::commit::{self, Transaction};
use crate::node::Node;
use crate::node::scripts::Script;
use crate::server::blocked::BlockReason;
use crate::server::command::{ResolvedCommand, SessionContext, table};

/// The error for an unknown SHA-1.
pub(super) const NO_SCRIPT: CommandError =
    CommandError::from_static("NOSCRIPT No matching script. Please use EVAL.");

/// Runs a script or function in its own transaction.
pub(super) fn eval(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let found = table::find(args.at(0)).ok_or(CommandError::Syntax)?;
    let (node, config, spec) = (context.node, context.config, found.spec);
    let has_room = spec.has(flag::READ) || context.evict_if_needed();
    let effects = context
        .effects
        .take()
        .ok_or(CommandError::from_static("ERR Scripts are not allowed in this context"))?;
    let is_alone = context.session.slow_script.is_some();
    let route = match declared_slot(context, spec, &args) {
        Some(slot) if !is_alone => Route::Slot(slot),
        _ => Route::Growing(Vec::new()),
    };
    // The keys are only needed in their stored form before the script runs if the slot is migrating.
    let stored =
        config.cluster_enabled.then(|| context.session.database.stored_request(spec, &args)).flatten();
    let declared = std::iter::once((spec, stored.as_ref().map_or(args, OwnedRequest::args)));
    // Removing an expired key counts as a write, which would force the script to keep holding its locks.
    let keeps_expired = is_alone || node.clients.current_pause().is_some();
    let (mut result, place) = (Ok(None), ScriptEnv { has_room, is_whole_request: true, may_restart: true });
    commit::run_all(node, effects, declared, &route, Clock { keeps_expired, ..context.clock }, |running| {
        result = run(context, running, (found, args), place, reply);
    })?;
    match result? {
        Some(Rollback::Restart(slow)) => context.block_on(BlockReason::OwnThread(slow)),
        Some(Rollback::Abort(error)) => return Err(error),
        None => {}
    }
    Ok(())
}

/// The reason why a script's transaction was rolled back.
pub enum Rollback {
    /// The script is slow, so the request must be rerun on a dedicated thread.
    Restart(SlowScriptGuard),
    /// The node aborted the script.
    Abort(CommandError),
}

/// A script's execution environment.
#[derive(Clone, Copy)]
pub struct ScriptEnv {
    /// False if the node is out of memory.
    pub has_room: bool,
    /// False if the script is running inside EXEC.
    pub is_whole_request: bool,
    /// False if the request has side effects that a rollback cannot revert, so it must not run twice.
    pub may_restart: bool,
}

/// Runs a script or function in a transaction. Script errors are written as replies, so they are not mistaken
/// for retryable rejections. If the transaction was rolled back, writes no reply and returns the reason.
///
/// # Errors
///
/// Fails without starting the script if it is unknown or malformed, or if its flags declare behavior that the
/// node does not allow.
pub fn run(
    context: &mut SessionContext<'_>,
    running: &mut Transaction<'_>,
    (found, args): (ResolvedCommand, Args<'_>),
    place: ScriptEnv,
    reply: &mut Reply<'_>,
) -> Result<Option<Rollback>> {
    let (node, now_ms) = (context.node, context.clock.now_ms);
    let mut start = |interpreter: &mut Interpreter, code: Code<'_>| {
        call(context, running, (found, args), (interpreter, code), place, reply)
    };
    if found.spec.name.starts_with("fcall") {
        return with_libraries(node, |libraries| {
            let unknown =
                || libraries.failure.clone().unwrap_or(CommandError::from_static("ERR Function not found"));
            let found = libraries.find(args.at(1)).ok_or_else(unknown)?;
            let (function, flags, name) = (found.function, Some(found.flags), found.name.clone());
            let keys = key_count(&args, CommandError::from_static("ERR Bad number of keys provided"))?;
            start(&mut libraries.interpreter, Code { function, name: &name, flags, keys })
        });
    }
    let keys = key_count(&args, CommandError::NotAnInteger)?;
    let script = if found.spec.name.starts_with("evalsha") {
        node.scripts.get(args.at(1), now_ms).ok_or(NO_SCRIPT)?
    } else {
        load(node, args.at(1), false, now_ms)?
    };
    with_script(&script, |interpreter, function| {
        start(interpreter, Code { function, name: &script.sha, flags: script.flags, keys })
    })
}

/// Returns the script for `source` and caches it. If `stays` is set, the script remains cached until SCRIPT
/// FLUSH.
///
/// # Errors
///
/// Fails if the script does not compile or the cache is full.
pub(super) fn load(node: &Node, source: &[u8], stays: bool, now_ms: u64) -> Result<Arc<Script>> {
    let sha = sha1_hex(source);
    // SHA-1 can collide. An attacker with a colliding pair must not be able to substitute one script for the
    // other.
    let script = match node.scripts.get(&sha, now_ms) {
        Some(script) if *script.source != *source => {
            return Err(error("Another script has the same SHA-1".into()));
        }
        Some(script) if !stays => return Ok(script),
        Some(script) => script,
        None => Arc::new(Script::new(
            sha.escape_ascii().to_string(),
            source,
            header::script_flags(source).map_err(error)?,
            now_ms,
        )),
    };
    with_script(&script, |_, _| node.scripts.insert(&script, stays))?;
    Ok(script)
}

/// Rewrites EVALSHA as EVAL if the script is cached here, since the forwarding target may not have it.
pub fn rewrite_as_eval(
    node: &Node,
    spec: &CommandSpec,
    args: &Args<'_>,
    now_ms: u64,
) -> Option<OwnedRequest> {
    let name: &[u8] = match spec.name {
        "evalsha" => b"EVAL",
        "evalsha_ro" => b"EVAL_RO",
        _ => return None,
    };
    let script = node.scripts.get(args.at(1), now_ms)?;
    let argv: Vec<_> = [name, &script.source].into_iter().chain(args.from(2)).collect();
    Some(OwnedRequest::from_argv(argv.into_iter()))
}

/// Returns true if a request's script or function is read-only, because of either the command used or the
/// script's flags.
pub fn is_read_only(node: &Node, spec: &CommandSpec, args: &Args<'_>, now_ms: u64) -> bool {
    let flags = match spec.name {
        "eval" => header::script_flags(args.at(1)).ok().flatten(),
        "evalsha" => node.scripts.get(args.at(1), now_ms).and_then(|script| script.flags),
        "fcall" => {
            with_libraries(node, |all| Ok(all.find(args.at(1)).map(|found| found.flags))).ok().flatten()
        }
        _ => return spec.has(flag::READ),
    };
    flags.is_some_and(|flags| flags.has(ScriptFlags::NO_WRITES))
}

/// A compiled script or function, along with the number of keys that the request passes to it.
struct Code<'c> {
    function: Function,
    name: &'c str,
    flags: Option<ScriptFlags>,
    keys: usize,
}

fn key_count(args: &Args<'_>, malformed: CommandError) -> Result<usize> {
    match usize::try_from(args.int(2).map_err(|_| malformed)?) {
        Ok(keys) if keys <= args.len() - 3 => Ok(keys),
        Ok(_) => Err(CommandError::from_static("ERR Number of keys can't be greater than number of args")),
        Err(_) => Err(CommandError::from_static("ERR Number of keys can't be negative")),
    }
}

/// Returns the slot of the declared keys in cluster mode. Routing guarantees that they are all in the same
/// slot.
fn declared_slot(context: &SessionContext<'_>, spec: &CommandSpec, args: &Args<'_>) -> Option<Slot> {
    let has_keys = context.config.cluster_enabled && spec.keys.has_all_keys(args);
    has_keys.then(|| Slot::for_key(args.at(3)))
}

/// Rejects a script or function whose flags are incompatible with the node's current state.
fn check_flags(
    context: &SessionContext<'_>,
    spec: &CommandSpec,
    flags: ScriptFlags,
    has_room: bool,
) -> Result {
    let SessionContext { node, config, .. } = context;
    if flags.has(ScriptFlags::NO_CLUSTER) && config.cluster_enabled {
        bail!("ERR Can not run script on cluster, 'no-cluster' flag is set.");
    }
    if flags.has(ScriptFlags::NO_WRITES) {
        return Ok(());
    }
    ensure!(!spec.has(flag::READ), "ERR Can not execute a script with write flag using *_ro command.");
    node.check_write(config)?;
    if !has_room && !flags.has(ScriptFlags::ALLOW_OOM) {
        return Err(CommandError::OutOfMemory);
    }
    Ok(())
}

fn call(
    context: &mut SessionContext<'_>,
    running: &mut Transaction<'_>,
    (found, args): (ResolvedCommand, Args<'_>),
    (interpreter, code): (&mut Interpreter, Code<'_>),
    place: ScriptEnv,
    reply: &mut Reply<'_>,
) -> Result<Option<Rollback>> {
    let (Code { function, name, flags, keys }, spec) = (code, found.spec);
    flags.map_or(Ok(()), |flags| check_flags(context, spec, flags, place.has_room))?;
    let has = |flag| flags.is_some_and(|flags| flags.has(flag));
    let (slow, database) = (context.session.slow_script.as_ref(), context.session.database);
    context.clock.database = database;
    let mut host = ScriptHost {
        slot: declared_slot(context, spec, &args)
            .or(running.single_slot().filter(|_| context.config.cluster_enabled)),
        is_alone: slow.is_some() && place.is_whole_request,
        has_written: false,
        timer: Timer::new(name, spec.name.starts_with("fcall").then_some(args), slow, place.may_restart),
        request: (spec, args),
        is_read_only: spec.has(flag::READ) || has(ScriptFlags::NO_WRITES),
        has_room: place.has_room || has(ScriptFlags::ALLOW_OOM),
        context,
        running,
    };
    let (keys, arguments) = (args.from(3).take(keys), args.from(3 + keys).take(args.len()));
    let call = ScriptCall { function, name, keys, arguments, protocol: reply.protocol() };
    let result = interpreter.run(call, &mut host, reply.output());
    let aborted = match &result {
        Err(failure) if failure.is_abort => Some(failure.text.clone()),
        _ => host.timer.abort_error().map(str::to_owned),
    };
    let (has_written, restart) = (host.has_written, host.timer.into_restart());
    // SELECT only applies within the script.
    if context.session.database != database {
        context.session.select(database);
    }
    if let Some(reason) = aborted {
        let note = if has_written { " (its writes were rolled back)" } else { "" };
        let error = CommandError::owned(format!("{reason}{note}"));
        running.roll_back();
        reply.discard();
        return Ok(Some(restart.map_or(Rollback::Abort(error), Rollback::Restart)));
    }
    if let Err(failure) = result {
        let (error, stats) = (CommandError::owned(failure.text), &context.node.stats);
        reply.error(&error);
        stats.record_failed_call(found.stats_row(&args));
        if !failure.is_of_command {
            stats.record_error(&error);
        }
    }
    Ok(None)
}
