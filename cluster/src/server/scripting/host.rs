//! Runs commands called from scripts, applying the same checks as for client commands.

use std::sync::atomic::Ordering;

use rustidocs_lua::ScriptCommand;
use shared::resp::Protocol;
use shared::slot::Slot;

use super::slow::Timer;
use crate::command::{
    Args, CommandError, CommandSpec, OwnedRequest, Reply, Result, bail, ensure, flag, stream,
};
use crate::commit::Transaction;
use crate::commit::route::{self, Route};
use crate::server::access::{self, Context, requirements};
use crate::server::command::{Handler, ResolvedCommand, SessionContext, inner, metadata, table};
use crate::server::monitor::Caller;

const NOT_LOCAL: CommandError =
    CommandError::from_static("ERR Script attempted to access a non local key in a cluster node");

const OTHER_SLOT: CommandError =
    CommandError::from_static("ERR Script attempted to access keys that do not hash to the same slot");

/// A running script's view of the node.
pub(super) struct ScriptHost<'h, 'c, 't> {
    pub(super) context: &'h mut SessionContext<'c>,
    pub(super) running: &'h mut Transaction<'t>,
    pub(super) timer: Timer<'h>,
    /// The request that runs the script.
    pub(super) request: (&'static CommandSpec, Args<'h>),
    /// In cluster mode, the slot that all of the script's keys must belong to. If no keys are declared, the
    /// first command determines the slot.
    pub(super) slot: Option<Slot>,
    pub(super) is_read_only: bool,
    /// False if the node was out of memory when the script began.
    pub(super) has_room: bool,
    /// True if the script runs on a dedicated thread while no other command modifies keys.
    pub(super) is_alone: bool,
    /// True once the script has called a write command.
    pub(super) has_written: bool,
}

impl rustidocs_lua::ScriptHost for ScriptHost<'_, '_, '_> {
    fn call(&mut self, command: &ScriptCommand, protocol: Protocol, out: &mut Vec<u8>) {
        let args = Args::new(&command.request, &command.arg_ranges, &command.request);
        let (node, mut reply) = (self.context.node, Reply::new(out, protocol));
        let found = table::find(args.at(0))
            .ok_or(CommandError::from_static("ERR Unknown Redis command called from script"));
        let admitted = found.and_then(|found| {
            self.admit(found, &args)
                .map(|()| found)
                .inspect_err(|_| node.stats.record_rejected_call(found.stats_row(&args)))
        });
        match admitted {
            Ok(found) => inner::run_instrumented(
                self.context,
                (found, args),
                Caller::Script,
                &mut reply,
                |context, reply| inner::run(context, self.running, (found, args), reply),
            ),
            Err(error) => {
                node.stats.record_error(&error);
                reply.error(&error);
            }
        }
        self.timer.check_size(self.running);
        // Release the locks so that worker tasks do not block on them. A replica must keep them, because
        // nothing else holds back writes from the primary.
        if self.is_alone && !self.has_written && !node.replication.is_replica() {
            self.running.release();
        }
    }

    fn is_allowed(&mut self, command: &ScriptCommand) -> Option<bool> {
        let args = Args::new(&command.request, &command.arg_ranges, &command.request);
        let (found, session) = (table::find(args.at(0))?, &self.context.session);
        let allows = |user| requirements::check(user, found, &args, session.database).is_ok();
        Some(
            session.rights.as_deref().is_none_or(|user| found.spec.accepts_arity(args.len()) && allows(user)),
        )
    }

    fn check(&mut self) -> Result<(), String> {
        self.timer.check(self.context.node, self.context.config, self.running.holds_locks())
    }
}

impl ScriptHost<'_, '_, '_> {
    /// Checks that the script is allowed to run a command, and acquires a lock for that command.
    fn admit(&mut self, found: ResolvedCommand, args: &Args<'_>) -> Result {
        let (node, config, spec) = (self.context.node, self.context.config, found.spec);
        ensure!(spec.accepts_arity(args.len()), "ERR Wrong number of args calling Redis command from script");
        let is_session = matches!(found.handler, Handler::Session(_));
        if self.timer.abort_error().is_some() || is_session && !self.may_call(spec, args) {
            bail!("ERR This Redis command is not allowed from script");
        }
        access::check(node, self.context.session, found, args, Context::Lua)?;
        let writes = spec.has(flag::WRITE);
        let acts = writes || matches!(spec.name, "publish" | "spublish");
        if self.is_read_only && acts {
            bail!("ERR Write commands are not allowed from read-only scripts.");
        }
        let route = self.route(spec, args)?;
        self.running.lock_route(&route);
        // Once a script has performed a write, it is not interrupted.
        if !self.has_written {
            node.check_state(spec, config)?;
            if !self.has_room && spec.has(flag::DENY_OOM) && !stream::is_oom_exempt(args) {
                return Err(CommandError::OutOfMemory);
            }
        }
        if node.log.is_damaged() {
            node.log.check_damage(spec, args)?;
        }
        if let (Route::Slot(slot), true) = (route, config.cluster_enabled) {
            self.check_keys_local(slot, spec, args)?;
        }
        if writes {
            self.has_written = true;
            self.running.enable_expiration();
        }
        Ok(())
    }

    /// Returns true if a connection or server command is allowed in scripts.
    fn may_call(&self, spec: &CommandSpec, args: &Args<'_>) -> bool {
        if spec.name == "debug" && args.is_keyword(1, "protocol") {
            return self.context.node.scripts.may_debug.load(Ordering::Relaxed);
        }
        let is_forbidden = spec.flags & (flag::NO_MULTI | flag::SCRIPT | flag::ADMIN) != 0
            || spec.group == self.request.0.group
            || spec.has(flag::LOCKS) && self.running.holds_locks();
        !is_forbidden && !metadata::has_flag(spec.name, args, "noscript")
    }

    /// Returns a command's route, provided that the script can acquire the locks that the command needs.
    fn route(&mut self, spec: &CommandSpec, args: &Args<'_>) -> Result<Route> {
        let SessionContext { node, config, session, .. } = &*self.context;
        // The script may have locked its slot before the migration started.
        let mut is_in_slot = None;
        if let Some(slot) = self.slot {
            spec.keys.for_each_key(args, &mut |index| {
                is_in_slot = Some(is_in_slot != Some(false) && Slot::for_key(args.at(index)) == slot);
            });
        }
        let route = match self.slot.zip(is_in_slot) {
            Some((slot, true)) => return Ok(Route::Slot(slot)),
            Some((_, false)) => return Err(OTHER_SLOT),
            None => route::route(spec, args, config, &node.view, session.routing_flags())
                .map_err(non_local_error)?,
        };
        match route {
            Route::Slot(slot) if config.cluster_enabled => self.slot = Some(slot),
            Route::All | Route::OneByOne
                if self.running.single_slot().is_some()
                    || config.cluster_proxy
                    || session.always_forwards =>
            {
                bail!(
                    "ERR '{}' operates on all keys of a node. In cluster mode, it is only allowed \
                     in scripts that declare no keys, with cluster-proxy disabled",
                    spec.name
                );
            }
            _ => {}
        }
        Ok(route)
    }

    /// Checks that a command's keys are local. Their slot may be migrating key by key.
    fn check_keys_local(&mut self, slot: Slot, spec: &CommandSpec, args: &Args<'_>) -> Result {
        if !self.context.node.view.serves_slot(slot) && !self.is_alone && self.are_keys_declared(spec, args) {
            return Ok(());
        }
        let stored = self.context.session.database.stored_request(spec, args);
        self.running
            .check_keys_local(slot, (spec, stored.as_ref().map(OwnedRequest::args).as_ref().unwrap_or(args)))
            .map_err(non_local_error)
    }

    /// Returns true if all of a command's keys were declared in the script request. Declared keys have
    /// already been checked before the script started.
    #[cold]
    fn are_keys_declared(&self, spec: &CommandSpec, args: &Args<'_>) -> bool {
        let ((script, request), mut declared) = (self.request, Vec::new());
        script.keys.for_each_key(&request, &mut |index| declared.push(request.at(index)));
        let mut are_declared = self.context.session.database == self.context.clock.database;
        spec.keys.for_each_key(args, &mut |index| are_declared &= declared.contains(&args.at(index)));
        are_declared
    }
}

/// Converts a redirect into a plain error, since a client would otherwise resend the whole script.
fn non_local_error(error: CommandError) -> CommandError {
    match error {
        CommandError::CrossSlot => OTHER_SLOT,
        CommandError::Text(text) if text.starts_with("CLUSTERDOWN") => {
            CommandError::from_static("ERR Script attempted to access a key while the cluster is down")
        }
        _ => NOT_LOCAL,
    }
}
