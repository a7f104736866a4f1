//! The checks that a request passes before it runs: arity, authentication, permissions, routing, memory and
//! pauses.

use rustidocs_runtime::time::Instant;
use shared::resp::Protocol;

use super::command::connection::client::redirect_to_primary;
use super::command::{ResolvedCommand, table};
use super::dispatch::RequestBatch;
use super::scripting::slow;
use super::session::Session;
use super::{access, pause};
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, CommandError, CommandSpec, Result, flag, stream};
use crate::commit::eviction;
use crate::commit::route::{self, Route};
use crate::proxy::forwarded_session;

/// Maximum number of request bytes quoted in an error message.
const QUOTED_BYTES_MAX: usize = 128;

impl RequestBatch<'_> {
    /// If a slow script is blocking this request, returns the time until which the request should wait.
    #[inline]
    pub(super) fn blocked_by_script_until(
        &self,
        args: &Args<'_>,
        session: &Session,
    ) -> Result<Option<Instant>> {
        // An unauthenticated client receives NOAUTH immediately.
        if !self.is_held_back || !session.authenticated {
            return Ok(None);
        }
        let Some(found) = table::find(args.at(0)) else { return Ok(None) };
        slow::blocked_until(self.node, &self.config, (found.spec, args))
    }

    /// If CLIENT PAUSE blocks this command, returns the time at which the pause ends.
    #[inline]
    pub(super) fn paused_until(
        &self,
        found: ResolvedCommand,
        args: &Args<'_>,
        session: &Session,
    ) -> Option<Instant> {
        let pause = self.node.clients.current_pause()?;
        pause::paused_until(self.node, &pause, (found.spec, args), session, self.clock.now_ms)
    }

    /// If a request was rejected only because this primary is handing over its role, returns the deadline for
    /// waiting on the handover. After the handover, the request goes to the new primary.
    #[cold]
    pub(super) fn handover_deadline(&self, error: &CommandError) -> Option<Instant> {
        let paused = self.node.clients.current_pause()?;
        let transient =
            matches!(error, CommandError::ReadOnly) || error.to_string().starts_with("CLUSTERDOWN");
        let handed_over = self.config.cluster_enabled && transient;
        (handed_over && paused.until > Instant::now()).then_some(paused.until)
    }

    /// Frees memory if the command requires it. This is done at most once per batch.
    #[inline]
    pub(super) fn ensure_memory(&mut self, spec: &CommandSpec, effects: &mut PendingEffects) -> Result {
        if self.config.maxmemory == 0 || self.has_room || !spec.has(flag::DENY_OOM) {
            return Ok(());
        }
        self.has_room =
            eviction::evict_until_under_limit(self.node, &self.config, effects, self.clock.now_ms);
        if self.has_room { Ok(()) } else { Err(CommandError::OutOfMemory) }
    }

    /// Resolves a request's command and route. If the request is rejected, counts the rejection and returns
    /// the reason.
    #[inline]
    pub(super) fn admit(
        &mut self,
        args: &Args<'_>,
        session: &Session,
        effects: &mut PendingEffects,
    ) -> Result<(ResolvedCommand, Route)> {
        let found = table::find(args.at(0)).ok_or_else(|| unknown_command_error(args))?;
        let allowed = self.route(found, args, session).and_then(|route| {
            match self.ensure_memory(found.spec, effects) {
                Err(error) if !stream::is_oom_exempt(args) => Err(error),
                _ => Ok((found, route)),
            }
        });

        match &allowed {
            Ok((_, Route::Slot(slot)))
                if session.forwarded.as_ref().is_some_and(|forwarded| forwarded.was_rejected(*slot)) =>
            {
                return Err(forwarded_session::STUCK);
            }
            Ok(_) => {}
            // The request is forwarded.
            Err(CommandError::Moved(..)) if self.config.cluster_proxy || session.always_forwards => {}
            Err(_) => self.node.stats.record_rejected_call(found.stats_row(args)),
        }
        allowed
    }

    /// Returns a request's route, if the session can currently run it.
    #[inline]
    pub(super) fn route(&self, found: ResolvedCommand, args: &Args<'_>, session: &Session) -> Result<Route> {
        let spec = found.spec;
        if !spec.accepts_arity(args.len()) {
            return Err(CommandError::Arity(spec.name.to_owned()));
        }
        if !session.authenticated && !spec.has(flag::NO_AUTH) {
            return Err(CommandError::NoAuth);
        }

        // Check before routing, so forwarded requests are checked too.
        access::check(self.node, session, found, args, access::Context::TopLevel)?;
        let route = route::route(spec, args, &self.config, &self.node.view, session.routing_flags())?;
        if matches!(route, Route::All | Route::OneByOne) {
            self.check_all_keys_local(spec, session)?;
        }
        if self.node.replication.is_replica() {
            redirect_to_primary(self.node, spec, session)?;
        }

        self.node.check_state(spec, &self.config)?;
        if self.node.log.is_damaged() {
            self.node.log.check_damage(spec, args)?;
        }
        if session.protocol == Protocol::Resp2 && !spec.has(flag::WHILE_SUBSCRIBED) && session.is_subscribed()
        {
            return Err(CommandError::WhileSubscribed(spec.name));
        }
        Ok(route)
    }
}

fn unknown_command_error(args: &Args<'_>) -> CommandError {
    let mut quoted = String::new();
    for word in args.from(1) {
        if quoted.len() >= QUOTED_BYTES_MAX {
            break;
        }
        let room = QUOTED_BYTES_MAX - quoted.len();
        quoted += &format!("'{}' ", truncated(word, room));
    }

    let name = truncated(args.at(0), QUOTED_BYTES_MAX);
    CommandError::Unknown(format!("ERR unknown command '{name}', with args beginning with: {quoted}"))
}

fn truncated(bytes: &[u8], length_max: usize) -> String {
    String::from_utf8_lossy(&bytes[..bytes.len().min(length_max)]).into_owned()
}
