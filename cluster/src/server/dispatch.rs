//! Request dispatch: decode, look up, check, route and execute.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use persistence::Generation;
use rustidocs_runtime::time::Instant;
use shared::resp::request::{DecodedRequest, RequestLimits, decode_with_limits};
use shared::resp::write;
use shared::resp::{Protocol, inline};

use super::access;
use super::barrier::{Barrier, ReplyDependencies};
use super::blocked::BlockReason;
use super::command::cluster::endpoint;
use super::command::connection::client::redirect_to_primary;
use super::command::{Handler, ResolvedCommand, SessionContext, table, transaction};
use super::monitor::{self, Caller};
use super::pause;
use super::prefetch::Prefetch;
use super::scratch::Scratch;
use super::scripting::slow;
use super::session::{ReplyMode, Session};
use super::timing::CommandTiming;
use crate::command::pending_effects::PendingEffects;
use crate::command::{
    Args, Clock, CommandError, CommandSpec, OwnedRequest, Reply, Result, bail, flag, stream,
};
use crate::commit::route::{self, ClientFlags, Route};
use crate::commit::{self, CommandOutcome, eviction};
use crate::config::Config;
use crate::config::Consistency;
use crate::config::validated::EndpointType;
use crate::node::Node;
use crate::proxy::batch::ForwardBatch;
use crate::proxy::forwarded_session;

/// Maximum number of request bytes quoted in an error message.
const QUOTED_BYTES_MAX: usize = 128;

/// The result of processing the next request in the input.
pub(super) enum DispatchResult {
    /// A request was executed. `bytes` is its length.
    Ran { bytes: usize },
    /// A request was executed and is now blocked. `bytes` is its length.
    Blocked { bytes: usize, on: BlockReason },
    /// The input does not contain a complete request. Decoding should be retried once the input has this many
    /// bytes.
    Incomplete { needed: usize },
    /// Close the connection after sending its replies.
    Close,
    /// The request is deferred until the forwarded requests complete.
    Later,
}

/// The result of one request.
pub(super) enum RequestOutcome {
    Done,
    Blocked(BlockReason),
    Close,
    /// The request was not executed and will be retried once the forwarded requests complete.
    Later,
}

/// The barriers and forwarded requests that a batch's replies wait for.
#[derive(Default)]
pub(super) struct BatchOutcome {
    /// The conditions that the replies wait for, in order.
    pub(super) barriers: Vec<Barrier>,
    /// Requests to forward to other nodes.
    pub(super) forwarded: Option<Box<ForwardBatch>>,
    /// A generation containing a write from this batch. Must be sent to replicas before replying.
    pub(super) unsent: Option<Generation>,
    /// The node's promotion count at the start of the batch, if key commands ran while it was a shard
    /// primary.
    pub(super) promotions: Option<u64>,
}

/// Requests that arrived together on a connection. They share one timestamp and configuration.
pub(super) struct RequestBatch<'b> {
    pub(super) node: &'b Arc<Node>,
    pub(super) config: Arc<Config>,
    pub(super) clock: Clock,
    commands: u64,
    timing: CommandTiming,
    dependencies: ReplyDependencies,
    /// True if a command in this batch passed the memory check.
    has_room: bool,
    /// True if the current request is the last one received.
    last: bool,
    pub(super) prefetch: Prefetch,
    /// Requests to forward to other nodes.
    pub(super) forwarded: Option<Box<ForwardBatch>>,
    /// True if a slow script was running when the batch started, which blocks most requests.
    pub(super) is_held_back: bool,
    /// True if the current EXEC watches local keys.
    pub(super) watched: bool,
}

impl<'b> RequestBatch<'b> {
    pub(super) fn new(node: &'b Arc<Node>, now_ms: u64) -> RequestBatch<'b> {
        let config = node.config();
        let clock = Clock::at(now_ms, &config);
        let timing = CommandTiming::start(&config);
        RequestBatch {
            node,
            config,
            clock,
            commands: 0,
            timing,
            dependencies: ReplyDependencies::new(node.replication.promotion_count()),
            has_room: false,
            last: false,
            prefetch: Prefetch::default(),
            forwarded: None,
            is_held_back: node.scripts.has_slow_script(),
            watched: false,
        }
    }

    /// Finishes the batch: records command statistics and returns the conditions that must be met before the
    /// replies are sent.
    pub(super) fn end(mut self, session: &mut Session) -> BatchOutcome {
        self.timing.flush(&self.node.stats);
        session.client.traffic.record_commands(self.commands);
        session.update_client_info(self.clock.now_ms, self.timing.last_command());
        BatchOutcome {
            barriers: self.dependencies.barriers(
                self.node,
                session.consistency,
                session.new_subscriptions.take(),
            ),
            forwarded: self.forwarded.take(),
            unsent: self.dependencies.generation_to_send(session.consistency),
            promotions: self.dependencies.keys.then_some(self.dependencies.promotions),
        }
    }

    /// Decodes and runs the request at the front of `input`.
    pub(super) fn run_next(
        &mut self,
        input: &[u8],
        session: &mut Session,
        scratch: &mut Scratch,
    ) -> DispatchResult {
        let Scratch { output, words, prefetch_words, effects, .. } = scratch;
        let bounds = if session.authenticated {
            RequestLimits { bulk_bytes_max: self.config.bulk_bytes_max, ..RequestLimits::AUTHENTICATED }
        } else {
            RequestLimits::UNAUTHENTICATED
        };
        let (bytes, ran) = match decode_with_limits(&bounds, input, words) {
            Ok(DecodedRequest::Incomplete { needed }) => return DispatchResult::Incomplete { needed },
            Ok(DecodedRequest::Request { consumed }) if words.is_empty() => {
                return DispatchResult::Ran { bytes: consumed };
            }
            Ok(DecodedRequest::Request { consumed }) => {
                self.last = consumed == input.len();
                self.prefetch.before_request(&self.node.keyspace, (input, consumed), prefetch_words);
                (consumed, self.run(Args::new(input, words, &input[..consumed]), session, effects, output))
            }
            Ok(DecodedRequest::Inline { line, consumed }) => {
                self.last = consumed == input.len();
                let mut buffer = Vec::new();
                match inline::split(&input[line], &mut buffer, words) {
                    Ok(()) if words.is_empty() => return DispatchResult::Ran { bytes: consumed },
                    Ok(()) if is_http(&Args::new(&buffer, words, &[])) => return DispatchResult::Close,
                    Ok(()) => (consumed, self.run(Args::new(&buffer, words, &[]), session, effects, output)),
                    Err(error) => return protocol_error(output, &error),
                }
            }
            Err(error) => return protocol_error(output, &error),
        };
        self.commands += u64::from(!matches!(ran, RequestOutcome::Later));
        if let Some(text) = effects.unsynced_move.take() {
            self.dependencies.unsynced_move = self.dependencies.unsynced_move.max(Some(text));
        }
        match ran {
            RequestOutcome::Later => DispatchResult::Later,
            RequestOutcome::Done => DispatchResult::Ran { bytes },
            RequestOutcome::Blocked(on) if on.retries_request() => DispatchResult::Blocked { bytes: 0, on },
            RequestOutcome::Blocked(on) => DispatchResult::Blocked { bytes, on },
            RequestOutcome::Close => DispatchResult::Close,
        }
    }

    /// Runs one request and appends its reply.
    fn run(
        &mut self,
        args: Args<'_>,
        session: &mut Session,
        effects: &mut PendingEffects,
        output: &mut Vec<u8>,
    ) -> RequestOutcome {
        if self.forwarded.is_some() && self.must_wait_for_forwarded(&args) {
            return RequestOutcome::Later;
        }
        let (asked, mut loaded) = (session.flags.asking, session.loaded.take());
        let mut reply = Reply::new(output, session.protocol);
        let allowed = match self.blocked_by_script_until(&args, session) {
            Ok(Some(until)) => return RequestOutcome::Blocked(BlockReason::SlowScript(until)),
            Ok(None) => self.admit(&args, session, effects),
            Err(busy) => Err(busy),
        };
        let result = match allowed {
            Err(error @ CommandError::InTransfer(_)) => Err(error),
            Err(error) => match self.forward(&args, error, session, effects, &mut reply) {
                Ok(ran) => Ok(ran),
                Err(error) => match self.handover_deadline(&error) {
                    Some(until) if !session.never_blocks() => {
                        return RequestOutcome::Blocked(BlockReason::ClientPause(until));
                    }
                    _ => Err(self.reject(&args, session, error)),
                },
            },
            Ok((_, route)) if self.conflicts_with_forwarded(&route) => return RequestOutcome::Later,
            Ok((found, route)) if session.transaction.is_some() && !found.spec.has(flag::NOT_QUEUED) => {
                let clock = Clock { database: session.next_database(), ..self.clock };
                match commit::check_queued(self.node, effects, (found.spec, &args), &route, clock) {
                    Ok(()) => self.queue(found, &args, session, &mut reply),
                    Err(error @ CommandError::InTransfer(_)) => Err(error),
                    // This EXEC will be forwarded.
                    Err(error) if self.should_forward(session) && error.is_redirection() => {
                        self.queue(found, &args, session, &mut reply)
                    }
                    Err(error) => Err(self.reject(&args, session, error)),
                }
            }
            Ok((found, route)) => match self.paused_until(found, &args, session) {
                Some(_) if session.never_blocks() => Err(forwarded_session::WOULD_WAIT),
                Some(until) => return RequestOutcome::Blocked(BlockReason::ClientPause(until)),
                None => {
                    if let Some(on) = self.load_cold_values((found.spec, &args, &route), session, &mut loaded)
                    {
                        return RequestOutcome::Blocked(on);
                    }
                    match self.execute(found, &route, args, session, effects, &mut reply) {
                        Err(error) => self.forward(&args, error, session, effects, &mut reply),
                        ran => ran,
                    }
                }
            },
        };
        if let Err(CommandError::InTransfer(slot)) = result
            && !session.never_blocks()
            && let Some(until) = session.transfer_deadline()
        {
            reply.discard();
            return RequestOutcome::Blocked(BlockReason::SlotTransfer(slot, until));
        }
        session.waiting_since = None;
        let result = match result {
            Err(error @ CommandError::InTransfer(_)) => Err(self.reject(&args, session, error)),
            result => result,
        };
        let ran = result.unwrap_or_else(|error| {
            reply.discard();
            Self::record_rejection(&args, &error, session);
            self.node.stats.record_error(&error);
            reply.error(&self.rewrite_redirect(error, session));
            RequestOutcome::Done
        });
        // ASKING is valid for one command or one transaction.
        let runs_again = || matches!(&ran, RequestOutcome::Blocked(on) if on.retries_request());
        if asked && session.transaction.is_none() && !args.is_keyword(0, "asking") && !runs_again() {
            session.flags.asking = false;
        }
        if let Some(tracking) = &mut session.tracking {
            // CLIENT CACHING is also valid for only one command or one transaction.
            tracking.caching &= session.transaction.is_some() || args.is_keyword(0, "client");
        }
        // Use the current state, so CLIENT REPLY ON receives a reply regardless of the previous mode.
        if session.replies != ReplyMode::On && !reply.is_push() {
            reply.discard();
        }
        // A blocked request receives its reply once it unblocks.
        if matches!(ran, RequestOutcome::Done | RequestOutcome::Close) {
            session.finish_request();
        } else if matches!(ran, RequestOutcome::Blocked(_))
            && let Some(found) = table::find(args.at(0))
        {
            access::record_blocked_request(session, found, &args);
        }
        ran
    }

    /// Adapts an error for the client. Redirects are rewritten to use the target's preferred endpoint and the
    /// port that matches the client's connection type.
    fn rewrite_redirect(&self, error: CommandError, session: &Session) -> CommandError {
        if !matches!(error, CommandError::Moved(..) | CommandError::Ask(..)) {
            return error;
        }
        // A forwarding node needs the IP address.
        let is_node = session.forwarded.is_some();
        let preferred = if is_node { EndpointType::Ip } else { self.config.cluster_preferred_endpoint };
        endpoint::rewrite_redirect(self.node, preferred, session.client.encrypted, error)
    }

    pub(super) fn execute(
        &mut self,
        found: ResolvedCommand,
        route: &Route,
        args: Args<'_>,
        session: &mut Session,
        effects: &mut PendingEffects,
        reply: &mut Reply<'_>,
    ) -> Result<RequestOutcome> {
        let is_monitored = self.node.monitors.is_active();
        if is_monitored && !monitor::is_reported_after_run(found) {
            monitor::feed(self.node, session, found, &args, Caller::Client);
        }
        self.timing.begin(found, &args, &self.node.stats);
        if let Some(tracking) = &session.tracking {
            tracking.track_before_run(found.spec, &args);
        }
        let (client, database) = (session.client.id, session.database);
        let clock = Clock { no_touch: session.no_touch, client, database, ..self.clock };
        let result = match found.handler {
            Handler::Keys(handler) => {
                self.dependencies.keys |= !self.node.replication.is_replica();
                let stored = session.database.stored_request(found.spec, &args);
                let args = stored.as_ref().map_or(args, OwnedRequest::args);
                match commit::run(self.node, effects, (found.spec, handler, args), route, clock, reply) {
                    Ok(CommandOutcome::Done) => Ok(RequestOutcome::Done),
                    Ok(CommandOutcome::Blocked(wait)) if session.never_blocks() => {
                        commit::dequeue(&self.node.keyspace, &wait);
                        Err(forwarded_session::WOULD_WAIT)
                    }
                    Ok(CommandOutcome::Blocked(wait)) => Ok(RequestOutcome::Blocked(BlockReason::Keys(wait))),
                    Err(error) => Err(error),
                }
            }
            Handler::Session(handler) => {
                session.client.last_command.store(self.timing.last_command(), Ordering::Relaxed);
                if self.should_forward(session)
                    && let Some(ran) = self.forward_session_command(found.spec, &args, session, reply)?
                {
                    return Ok(ran);
                }
                let touches =
                    found.spec.name == "exec" || found.spec.has(flag::SCRIPT) || *route != Route::NoKeys;
                self.dependencies.keys |= touches && !self.node.replication.is_replica();
                let mut context =
                    SessionContext::new(self.node, &self.config, session, clock, Some(&mut *effects));
                handler(&mut context, args, reply).map(|()| match context.finish() {
                    (true, _) => RequestOutcome::Close,
                    (false, Some(on)) => RequestOutcome::Blocked(on),
                    (false, None) => RequestOutcome::Done,
                })
            }
        };
        if let Some(appended) = effects.appended.take() {
            self.dependencies.keys |= !self.node.replication.is_replica();
            session.record_write(appended.generation, self.dependencies.promotions);
            self.dependencies.record_write(appended, self.config.appendfsync);
        }
        self.timing.end(found, (&args, reply.len()), self.last, session, &self.config, self.node);
        if is_monitored && monitor::is_reported_after_run(found) {
            monitor::feed(self.node, session, found, &args, Caller::Client);
        }
        if result.is_err() {
            self.node.stats.record_failed_call(found.stats_row(&args));
        }
        result
    }

    /// Handles a rejected request, failing any enclosing transaction. A rejected EXEC discards its
    /// transaction.
    #[cold]
    fn reject(&self, args: &Args<'_>, session: &mut Session, error: CommandError) -> CommandError {
        if args.is_keyword(0, "exec") {
            session.transaction = None;
            session.watch.clear(self.node);
            return transaction::abort_error(error);
        }
        if let Some(transaction) = &mut session.transaction {
            transaction.failed = true;
        }
        error
    }

    /// Queues a request after MULTI.
    pub(super) fn queue(
        &self,
        found: ResolvedCommand,
        args: &Args<'_>,
        session: &mut Session,
        reply: &mut Reply<'_>,
    ) -> Result<RequestOutcome> {
        let Some(transaction) = &mut session.transaction else { return Ok(RequestOutcome::Done) };
        if found.spec.has(flag::NO_MULTI) {
            transaction.failed = true;
            self.node.stats.record_rejected_call(found.stats_row(args));
            bail!("ERR Command not allowed inside a transaction");
        }
        if transaction.failed {
            // EXEC will reject the whole transaction, so there is no need to store the request.
            reply.simple("QUEUED");
            return Ok(RequestOutcome::Done);
        }
        let request = OwnedRequest::copy(args);
        transaction.bytes += request.memory_bytes();
        if transaction.bytes as u64 > self.config.query_buffer_bytes_max {
            tracing::warn!(id = session.client.id, "a transaction exceeded client-query-buffer-limit");
            return Ok(RequestOutcome::Close);
        }
        transaction.database =
            transaction::selected_database(found, args, &self.config).or(transaction.database);
        transaction.queue.push((found, request));
        reply.simple("QUEUED");
        Ok(RequestOutcome::Done)
    }

    /// If a slow script is blocking this request, returns the time until which the request should wait.
    #[inline]
    fn blocked_by_script_until(&self, args: &Args<'_>, session: &Session) -> Result<Option<Instant>> {
        // An unauthenticated client receives NOAUTH immediately.
        match self.is_held_back.then(|| table::find(args.at(0))).flatten() {
            Some(found) if session.authenticated => {
                slow::blocked_until(self.node, &self.config, (found.spec, args))
            }
            _ => Ok(None),
        }
    }

    /// If CLIENT PAUSE blocks this command, returns the time at which the pause ends.
    #[inline]
    pub(super) fn paused_until(
        &self,
        found: ResolvedCommand,
        args: &Args<'_>,
        session: &Session,
    ) -> Option<Instant> {
        pause::paused_until(
            self.node,
            &self.node.clients.current_pause()?,
            (found.spec, args),
            session,
            self.clock.now_ms,
        )
    }

    /// If a request was rejected only because this primary is handing over its role, returns the deadline for
    /// waiting on the handover. After the handover, the request goes to the new primary.
    #[cold]
    fn handover_deadline(&self, error: &CommandError) -> Option<Instant> {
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
    fn admit(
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
        let readonly = session.flags.readonly && session.consistency == Consistency::One;
        let flags = ClientFlags { readonly, ..session.flags };
        let route = route::route(spec, args, &self.config, &self.node.view, flags)?;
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

/// Replies to a protocol violation, then closes the connection.
fn protocol_error(output: &mut Vec<u8>, error: &shared::resp::ProtocolError) -> DispatchResult {
    write::error(output, &format!("ERR {error}"));
    DispatchResult::Close
}

/// True if this is a line from an HTTP request. A web page can make a browser send an HTTP request to a local
/// node, and its lines would be executed as commands. Redis disconnects on the same two keywords.
fn is_http(args: &Args<'_>) -> bool {
    let is_http = args.is_keyword(0, "post") || args.is_keyword(0, "host:");
    if is_http {
        tracing::warn!(
            "Possible SECURITY ATTACK detected: a client sent an HTTP request. Connection aborted."
        );
    }
    is_http
}

fn unknown_command_error(args: &Args<'_>) -> CommandError {
    let short =
        |bytes: &[u8]| String::from_utf8_lossy(&bytes[..bytes.len().min(QUOTED_BYTES_MAX)]).into_owned();
    let mut quoted = String::new();
    for word in args.from(1) {
        if quoted.len() >= QUOTED_BYTES_MAX {
            break;
        }
        let room = QUOTED_BYTES_MAX - quoted.len();
        quoted += &format!("'{}' ", String::from_utf8_lossy(&word[..word.len().min(room)]));
    }
    let name = short(args.at(0));
    CommandError::Unknown(format!("ERR unknown command '{name}', with args beginning with: {quoted}"))
}
