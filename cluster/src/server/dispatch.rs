//! Request dispatch: decode, look up, check, route and execute.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use persistence::Generation;
use rustidocs_runtime::time;
use shared::resp::request::{DecodedRequest, RequestLimits, decode_with_limits};
use shared::resp::{inline, write};

use super::access;
use super::barrier::{Barrier, ReplyDependencies};
use super::blocked::{BlockReason, RequestOutcome};
use super::command::cluster::endpoint;
use super::command::{Handler, ResolvedCommand, SessionContext, table, transaction};
use super::monitor::{self, Caller};
use super::prefetch::Prefetch;
use super::scratch::Scratch;
use super::session::{ReplyMode, Session};
use super::timing::CommandTiming;
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, Clock, CommandError, OwnedRequest, Reply, Result, bail, flag};
use crate::commit::route::Route;
use crate::commit::{self, CommandOutcome};
use crate::config::Config;
use crate::config::validated::EndpointType;
use crate::node::Node;
use crate::proxy::batch::ForwardBatch;
use crate::proxy::forwarded_session;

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

/// Requests that arrived together on a connection. They share one configuration and consistency level.
/// They also share a timestamp, which is renewed after slow commands.
pub(super) struct RequestBatch<'b> {
    pub(super) node: &'b Arc<Node>,
    pub(super) config: Arc<Config>,
    pub(super) clock: Clock,
    commands: u64,
    timing: CommandTiming,
    dependencies: ReplyDependencies,
    /// True if a command in this batch passed the memory check.
    pub(super) has_room: bool,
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

        let subscriptions = session.new_subscriptions.take();
        self.dependencies.relay_request = session.relay_request.take();
        BatchOutcome {
            barriers: self.dependencies.barriers(self.node, session.consistency, subscriptions),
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
        let Scratch { output, arg_ranges, prefetch_arg_ranges, effects, .. } = scratch;
        let limits = if session.authenticated {
            RequestLimits { bulk_bytes_max: self.config.bulk_bytes_max, ..RequestLimits::AUTHENTICATED }
        } else {
            RequestLimits::UNAUTHENTICATED
        };

        let (bytes, ran) = match decode_with_limits(&limits, input, arg_ranges) {
            Ok(DecodedRequest::Incomplete { needed }) => return DispatchResult::Incomplete { needed },
            Ok(DecodedRequest::Request { consumed }) if arg_ranges.is_empty() => {
                return DispatchResult::Ran { bytes: consumed };
            }
            Ok(DecodedRequest::Request { consumed }) => {
                self.last = consumed == input.len();
                self.prefetch.before_request(&self.node.keyspace, (input, consumed), prefetch_arg_ranges);
                let args = Args::new(input, arg_ranges, &input[..consumed]);
                (consumed, self.run(args, session, effects, output))
            }
            Ok(DecodedRequest::Inline { line, consumed }) => {
                self.last = consumed == input.len();
                let mut buffer = Vec::new();
                if let Err(error) = inline::split(&input[line], &mut buffer, arg_ranges) {
                    return protocol_error(output, &error);
                }
                if arg_ranges.is_empty() {
                    return DispatchResult::Ran { bytes: consumed };
                }
                let args = Args::new(&buffer, arg_ranges, &[]);
                if is_http(&args) {
                    return DispatchResult::Close;
                }
                (consumed, self.run(args, session, effects, output))
            }
            Err(error) => return protocol_error(output, &error),
        };

        if !matches!(ran, RequestOutcome::Later) {
            self.commands += 1;
        }
        if let Some(revision) = effects.unsynced_move.take() {
            self.dependencies.unsynced_move = self.dependencies.unsynced_move.max(Some(revision));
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
        let was_asking = session.flags.asking;
        let mut loaded = session.loaded.take();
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
                self.check_and_queue(found, &route, &args, session, effects, &mut reply)
            }
            Ok((found, route)) => match self.paused_until(found, &args, session) {
                Some(_) if session.never_blocks() => Err(forwarded_session::WOULD_WAIT),
                Some(until) => return RequestOutcome::Blocked(BlockReason::ClientPause(until)),
                None => {
                    let request = (found.spec, &args, &route);
                    if let Some(on) = self.load_cold_values(request, session, &mut loaded) {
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

        let outcome = result.unwrap_or_else(|error| {
            self.reply_with_error(&args, session, error, &mut reply);
            RequestOutcome::Done
        });
        expire_one_time_flags(session, &args, was_asking, &outcome);
        // Use the current state, so CLIENT REPLY ON receives a reply regardless of the previous mode.
        if session.replies != ReplyMode::On && !reply.is_push() {
            reply.discard();
        }

        match outcome {
            RequestOutcome::Done | RequestOutcome::Close => session.finish_request(),
            // A blocked request receives its reply once it unblocks.
            RequestOutcome::Blocked(_) => {
                if let Some(found) = table::find(args.at(0)) {
                    access::record_blocked_request(session, found, &args);
                }
            }
            RequestOutcome::Later => {}
        }
        outcome
    }

    /// Replaces a request's reply with an error.
    fn reply_with_error(
        &self,
        args: &Args<'_>,
        session: &mut Session,
        mut error: CommandError,
        reply: &mut Reply<'_>,
    ) {
        // The request has stopped waiting for the slot transfer, so it now counts as rejected.
        if matches!(error, CommandError::InTransfer(_)) {
            error = self.reject(args, session, error);
        }
        reply.discard();
        Self::record_rejection(args, &error, session);
        self.node.stats.record_error(&error);
        reply.error(&self.rewrite_redirect(error, session));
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

    /// Runs the handler of an admitted request, and records what its reply depends on.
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
        if self.timing.take_tick() {
            self.clock.now_ms = time::now_ms();
        }
        if let Some(tracking) = &session.tracking {
            tracking.track_before_run(found.spec, &args);
        }

        let clock = Clock {
            no_touch: session.no_touch,
            client: session.client.id,
            database: session.database,
            ..self.clock
        };
        let result = match found.handler {
            Handler::Keys(handler) => {
                self.dependencies.before_key_access(&self.node.replication);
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

                let accesses_keys =
                    found.spec.name == "exec" || found.spec.has(flag::SCRIPT) || *route != Route::NoKeys;
                if accesses_keys {
                    self.dependencies.before_key_access(&self.node.replication);
                }
                let mut context =
                    SessionContext::new(self.node, &self.config, session, clock, Some(&mut *effects));
                handler(&mut context, args, reply).map(|()| context.finish())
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

    /// Queues a request after MULTI, unless its slot is migrating and its keys are on another node.
    #[inline]
    fn check_and_queue(
        &self,
        found: ResolvedCommand,
        route: &Route,
        args: &Args<'_>,
        session: &mut Session,
        effects: &mut PendingEffects,
        reply: &mut Reply<'_>,
    ) -> Result<RequestOutcome> {
        let clock = Clock { database: session.next_database(), ..self.clock };
        match commit::check_queued(self.node, effects, (found.spec, args), route, clock) {
            Ok(()) => self.queue(found, args, session, reply),
            Err(error @ CommandError::InTransfer(_)) => Err(error),
            // This EXEC will be forwarded.
            Err(error) if self.should_forward(session) && error.is_redirection() => {
                self.queue(found, args, session, reply)
            }
            Err(error) => Err(self.reject(args, session, error)),
        }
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

        if let Some(database) = transaction::selected_database(found, args, &self.config) {
            transaction.database = Some(database);
        }
        transaction.queue.push((found, request));
        reply.simple("QUEUED");
        Ok(RequestOutcome::Done)
    }
}

/// Clears the flags that are valid for only one command or one transaction: ASKING and CLIENT CACHING.
#[inline]
fn expire_one_time_flags(session: &mut Session, args: &Args<'_>, was_asking: bool, outcome: &RequestOutcome) {
    if session.transaction.is_some() {
        return;
    }
    if was_asking && !args.is_keyword(0, "asking") {
        let runs_again = matches!(outcome, RequestOutcome::Blocked(on) if on.retries_request());
        if !runs_again {
            session.flags.asking = false;
        }
    }
    if let Some(tracking) = &mut session.tracking
        && !args.is_keyword(0, "client")
    {
        tracking.caching = false;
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
