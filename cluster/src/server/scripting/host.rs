//! The commands that a script calls. Each is checked as that of a client is.

use std::sync::atomic::Ordering;

use rustidocs_lua::Command;
use shared::resp::Protocol;
use shared::slot::Slot;

use super::slow::Timer;
use crate::command::{Args, CommandError, CommandSpec, Reply, Request, flag, stream};
use crate::commit::Transaction;
use crate::commit::route::{self, Route};
use crate::server::access::{self, Context, needs};
use crate::server::command::{Found, Handler, SessionContext, facts, inner, table};
use crate::server::monitor::Caller;

const NOT_LOCAL: CommandError =
    CommandError::text("ERR Script attempted to access a non local key in a cluster node");

const OTHER_SLOT: CommandError =
    CommandError::text("ERR Script attempted to access keys that do not hash to the same slot");

/// The node, as a running script sees it.
pub(super) struct Host<'h, 'c, 't> {
    pub(super) context: &'h mut SessionContext<'c>,
    pub(super) running: &'h mut Transaction<'t>,
    pub(super) timer: Timer<'h>,
    /// The request that runs the script.
    pub(super) request: (&'static CommandSpec, Args<'h>),
    /// In a cluster, the slot of all its keys. Without declared keys, the first command decides it.
    pub(super) slot: Option<Slot>,
    pub(super) is_read_only: bool,
    /// False if the node was out of memory when the script began.
    pub(super) has_room: bool,
    /// True if it runs on a thread of its own, while nothing else changes keys.
    pub(super) is_alone: bool,
}

impl rustidocs_lua::Host for Host<'_, '_, '_> {
    fn call(&mut self, command: &Command, protocol: Protocol, out: &mut Vec<u8>) {
        let args = Args::new(&command.request, &command.words, &command.request);
        let (node, mut reply) = (self.context.node, Reply::new(out, protocol));
        let found =
            table::find(args.at(0)).ok_or(CommandError::text("ERR Unknown Redis command called from script"));
        let admitted = found.and_then(|found| {
            self.admit(found, &args)
                .map(|()| found)
                .inspect_err(|_| node.stats.command_rejected(found.row(&args)))
        });
        match admitted {
            Ok(found) => {
                inner::counted(self.context, (found, args), Caller::Script, &mut reply, |context, reply| {
                    inner::run(context, self.running, (found, args), reply)
                })
            }
            Err(error) => {
                node.stats.failed(&error);
                reply.error(&error);
            }
        }
        // Tasks of the workers must not wait for these locks. On a replica only they keep the primary's
        // writes away.
        if self.is_alone && !self.timer.has_written() && !node.replication.is_replica() {
            self.running.release();
        }
    }

    fn is_allowed(&mut self, command: &Command) -> Option<bool> {
        let args = Args::new(&command.request, &command.words, &command.request);
        let (found, session) = (table::find(args.at(0))?, &self.context.session);
        let allows = |user| needs::check(user, found, &args, session.database).is_ok();
        Some(session.rights.as_deref().is_none_or(|user| found.spec.takes(args.len()) && allows(user)))
    }

    fn check(&mut self) -> Result<(), String> {
        self.timer.check(self.context.node, self.context.config)
    }
}

impl Host<'_, '_, '_> {
    /// Checks that the script may run a command, and takes a lock for it.
    fn admit(&mut self, found: Found, args: &Args<'_>) -> Result<(), CommandError> {
        let (node, config, spec) = (self.context.node, self.context.config, found.spec);
        if !spec.takes(args.len()) {
            return Err(CommandError::text("ERR Wrong number of args calling Redis command from script"));
        }
        let is_session = matches!(found.handler, Handler::Session(_));
        if self.timer.has_ended() || is_session && !self.may_call(spec, args) {
            return Err(CommandError::text("ERR This Redis command is not allowed from script"));
        }
        access::check(node, self.context.session, found, args, Context::Lua)?;
        let writes = spec.has(flag::WRITE);
        let acts = writes || matches!(spec.name, "publish" | "spublish");
        if self.is_read_only && acts {
            return Err(CommandError::text("ERR Write commands are not allowed from read-only scripts."));
        }
        let route = self.route(spec, args)?;
        self.running.enter(&route);
        // After its first write, a script is not stopped halfway.
        if !self.timer.has_written() {
            node.check_state(spec, config)?;
            if !self.has_room && spec.has(flag::DENY_OOM) && !stream::needs_no_memory(args) {
                return Err(CommandError::OutOfMemory);
            }
        }
        if node.log.is_damaged() {
            node.log.check_damage(spec, args)?;
        }
        if let (Route::Slot(slot), true) = (route, config.cluster_enabled) {
            self.check_here(slot, spec, args)?;
        }
        if writes {
            if self.is_alone {
                // It may have been killed a moment ago.
                self.timer.check(node, config).map_err(CommandError::owned)?;
            }
            self.timer.writes();
            self.running.remove_expired();
        } else if acts {
            self.timer.acts();
        }
        Ok(())
    }

    /// Returns true if a command on the connection or the node may run inside a script.
    fn may_call(&self, spec: &CommandSpec, args: &Args<'_>) -> bool {
        if spec.name == "debug" && args.is(1, "protocol") {
            return self.context.node.scripts.may_debug.load(Ordering::Relaxed);
        }
        let is_barred = spec.flags & (flag::NO_MULTI | flag::SCRIPT | flag::ADMIN) != 0
            || spec.group == self.request.0.group
            || spec.has(flag::LOCKS) && self.running.holds_locks();
        !is_barred && !facts::has_flag(spec.name, args, "noscript")
    }

    /// Returns the route of a command, if the locks of the script can cover it.
    fn route(&mut self, spec: &CommandSpec, args: &Args<'_>) -> Result<Route, CommandError> {
        let SessionContext { node, config, session, .. } = &*self.context;
        // The script may hold the lock of its slot since before that began to leave.
        let mut is_in_slot = None;
        if let Some(slot) = self.slot {
            spec.keys.each(args, &mut |index| {
                is_in_slot = Some(is_in_slot != Some(false) && Slot::of_key(args.at(index)) == slot);
            });
        }
        let route = match self.slot.zip(is_in_slot) {
            Some((slot, true)) => return Ok(Route::Slot(slot)),
            Some((_, false)) => return Err(OTHER_SLOT),
            None => route::route(spec, args, config, &node.view, session.flags).map_err(not_local)?,
        };
        match route {
            Route::Slot(slot) if config.cluster_enabled => self.slot = Some(slot),
            Route::All | Route::OneByOne
                if self.running.only_slot().is_some() || config.cluster_proxy || session.always_forwards =>
            {
                return Err(CommandError::owned(format!(
                    "ERR '{}' covers all keys of a node. In a cluster, only a script without keys may call it, and not \
                     with cluster-proxy",
                    spec.name
                )));
            }
            _ => {}
        }
        Ok(route)
    }

    /// Checks that the keys of a command are on this node. Their slot may be moving key by key.
    fn check_here(&mut self, slot: Slot, spec: &CommandSpec, args: &Args<'_>) -> Result<(), CommandError> {
        if !self.context.node.view.is_mine(slot) && !self.is_alone && self.are_declared(spec, args) {
            return Ok(());
        }
        let stored = self.context.session.database.stored_request(spec, args);
        self.running
            .check_here(slot, (spec, stored.as_ref().map(Request::args).as_ref().unwrap_or(args)))
            .map_err(not_local)
    }

    /// Returns true if the request named all keys of a command. They were checked before the script began.
    #[cold]
    fn are_declared(&self, spec: &CommandSpec, args: &Args<'_>) -> bool {
        let ((script, request), mut declared) = (self.request, Vec::new());
        script.keys.each(&request, &mut |index| declared.push(request.at(index)));
        let mut are_declared = self.context.session.database == self.context.clock.database;
        spec.keys.each(args, &mut |index| are_declared &= declared.contains(&args.at(index)));
        are_declared
    }
}

/// Turns a redirection into a plain error. A client would send the whole script again.
fn not_local(error: CommandError) -> CommandError {
    match error {
        CommandError::CrossSlot => OTHER_SLOT,
        CommandError::Text(text) if text.starts_with("CLUSTERDOWN") => {
            CommandError::text("ERR Script attempted to access a key while the cluster is down")
        }
        _ => NOT_LOCAL,
    }
}
