//! Dispatch of requests: each is decoded, looked up, checked, routed and run.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use persistence::Generation;
use rustidocs_runtime::time::Instant;
use shared::resp::request::{Bounds, Decoded, decode_within};
use shared::resp::write;
use shared::resp::{Protocol, inline};

use super::access;
use super::barrier::{Barrier, ReplyDependencies};
use super::blocked::BlockedOn;
use super::command::cluster::endpoint;
use super::command::connection::client::redirect_to_primary;
use super::command::{Found, Handler, SessionContext, table, transaction};
use super::monitor::{self, Caller};
use super::pause;
use super::prefetch::Prefetch;
use super::scratch::Scratch;
use super::scripting::slow;
use super::session::{Replies, Session};
use super::timing::CommandTiming;
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, Clock, CommandError, CommandSpec, Reply, Request, flag, stream};
use crate::commit::route::{self, ClientFlags, Route};
use crate::commit::{self, Outcome, eviction};
use crate::config::Config;
use crate::config::Consistency;
use crate::config::validated::EndpointType;
use crate::node::Node;
use crate::proxy::batch::Batch;
use crate::proxy::forwarded_session;

/// Longest part of a request that an error message repeats, bytes.
const QUOTED_BYTES_MAX: usize = 128;

/// The result for the front of the input.
pub(super) enum Next {
    /// A request of this length was run.
    Ran { bytes: usize },
    /// A request of this length was run, and waits for something.
    Blocked { bytes: usize, on: BlockedOn },
    /// There is no complete request. The input is decoded again when it has this many bytes.
    Incomplete { needed: usize },
    /// The connection ends after its replies.
    Close,
    /// The request runs later, when the forwarded requests are answered.
    Later,
}

/// The result of one request.
pub(super) enum Ran {
    Done,
    Blocked(BlockedOn),
    Close,
    /// The request did not run. It is tried again when the forwarded requests are answered.
    Later,
}

/// The barriers and forwarded requests that the replies of a batch wait for.
#[derive(Default)]
pub(super) struct BatchOutcome {
    /// The conditions that the replies wait for, in order.
    pub(super) barriers: Vec<Barrier>,
    /// Requests that are forwarded to other nodes.
    pub(super) forwarded: Option<Box<Batch>>,
    /// A generation with a write of this batch. It must be sent to the replicas before the replies are sent.
    pub(super) unsent: Option<Generation>,
    /// Set if commands on keys ran as the primary of a shard: the number of promotions of the node when the
    /// batch began.
    pub(super) promotions: Option<u64>,
}

/// A batch: the requests of a connection that arrived together. They use the same time and the same
/// configuration.
pub(super) struct RequestBatch<'b> {
    pub(super) node: &'b Arc<Node>,
    pub(super) config: Arc<Config>,
    pub(super) clock: Clock,
    commands: u64,
    timing: CommandTiming,
    dependencies: ReplyDependencies,
    /// True if there was enough memory for a command of this batch.
    has_room: bool,
    /// True if the running request is the last one that arrived.
    last: bool,
    prefetch: Prefetch,
    /// Requests that are forwarded to other nodes.
    pub(super) forwarded: Option<Box<Batch>>,
    /// True if a slow script ran when the batch began. Most requests must wait then.
    pub(super) is_held_back: bool,
    /// True if the running EXEC watches keys of this node.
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
            dependencies: ReplyDependencies::new(node.replication.promotions()),
            has_room: false,
            last: false,
            prefetch: Prefetch::default(),
            forwarded: None,
            is_held_back: node.scripts.has_slow(),
            watched: false,
        }
    }

    /// Ends the batch: counts its commands, and returns what its replies must wait for.
    pub(super) fn end(mut self, session: &mut Session) -> BatchOutcome {
        self.timing.flush(&self.node.stats);
        session.client.traffic.ran(self.commands);
        session.show(self.clock.now_ms, self.timing.last_command());
        BatchOutcome {
            barriers: self.dependencies.barriers(
                self.node,
                session.consistency,
                session.new_subscriptions.take(),
            ),
            forwarded: self.forwarded.take(),
            unsent: self.dependencies.unsent(session.consistency),
            promotions: self.dependencies.keys.then_some(self.dependencies.promotions),
        }
    }

    /// Decodes and runs the request at the front of `input`.
    pub(super) fn next(&mut self, input: &[u8], session: &mut Session, scratch: &mut Scratch) -> Next {
        let Scratch { output, words, prefetch_words, effects, .. } = scratch;
        let bounds = if session.authenticated {
            Bounds { bulk_bytes_max: self.config.bulk_bytes_max, ..Bounds::AUTHENTICATED }
        } else {
            Bounds::UNAUTHENTICATED
        };
        let (bytes, ran) = match decode_within(&bounds, input, words) {
            Ok(Decoded::Incomplete { needed }) => return Next::Incomplete { needed },
            Ok(Decoded::Request { consumed }) if words.is_empty() => return Next::Ran { bytes: consumed },
            Ok(Decoded::Request { consumed }) => {
                self.last = consumed == input.len();
                self.prefetch.before_request(&self.node.keyspace, (input, consumed), prefetch_words);
                (consumed, self.run(Args::new(input, words, &input[..consumed]), session, effects, output))
            }
            Ok(Decoded::Inline { line, consumed }) => {
                self.last = consumed == input.len();
                let mut buffer = Vec::new();
                match inline::split(&input[line], &mut buffer, words) {
                    Ok(()) if words.is_empty() => return Next::Ran { bytes: consumed },
                    Ok(()) if is_http(&Args::new(&buffer, words, &[])) => return Next::Close,
                    Ok(()) => (consumed, self.run(Args::new(&buffer, words, &[]), session, effects, output)),
                    Err(error) => return refused(output, &error),
                }
            }
            Err(error) => return refused(output, &error),
        };
        self.commands += u64::from(!matches!(ran, Ran::Later));
        if let Some(text) = effects.unsynced_move.take() {
            self.dependencies.unsynced_move = self.dependencies.unsynced_move.max(Some(text));
        }
        match ran {
            Ran::Later => Next::Later,
            Ran::Done => Next::Ran { bytes },
            Ran::Blocked(on) if on.runs_request_again() => Next::Blocked { bytes: 0, on },
            Ran::Blocked(on) => Next::Blocked { bytes, on },
            Ran::Close => Next::Close,
        }
    }

    /// Runs one request and appends its reply.
    fn run(
        &mut self,
        args: Args<'_>,
        session: &mut Session,
        effects: &mut PendingEffects,
        output: &mut Vec<u8>,
    ) -> Ran {
        if self.forwarded.is_some() && self.must_wait(&args) {
            return Ran::Later;
        }
        let asked = session.flags.asking;
        let mut reply = Reply::new(output, session.protocol);
        let allowed = match self.held_back(&args, session) {
            Ok(Some(until)) => return Ran::Blocked(BlockedOn::SlowScript(until)),
            Ok(None) => self.allowed(&args, session, effects),
            Err(busy) => Err(busy),
        };
        let result = match allowed {
            Err(error @ CommandError::InTransfer(_)) => Err(error),
            Err(error) => match self.forward(&args, error, session, effects, &mut reply) {
                Ok(ran) => Ok(ran),
                Err(error) => match self.changes_hands(&error) {
                    Some(until) if !session.never_blocks() => {
                        return Ran::Blocked(BlockedOn::ClientPause(until));
                    }
                    _ => Err(self.refuse(&args, session, error)),
                },
            },
            Ok((_, route)) if self.is_barred(&route) => return Ran::Later,
            Ok((found, route)) if session.transaction.is_some() && !found.spec.has(flag::NOT_QUEUED) => {
                let clock = Clock { database: session.next_database(), ..self.clock };
                match commit::check_queued(self.node, effects, (found.spec, &args), &route, clock) {
                    Ok(()) => self.queue(found, &args, session, &mut reply),
                    Err(error @ CommandError::InTransfer(_)) => Err(error),
                    // This EXEC will be forwarded.
                    Err(error) if self.forwards(session) && error.is_redirection() => {
                        self.queue(found, &args, session, &mut reply)
                    }
                    Err(error) => Err(self.refuse(&args, session, error)),
                }
            }
            Ok((found, route)) => match self.paused(found, &args, session) {
                Some(_) if session.never_blocks() => Err(forwarded_session::WOULD_WAIT),
                Some(until) => return Ran::Blocked(BlockedOn::ClientPause(until)),
                None => match self.execute(found, &route, args, session, effects, &mut reply) {
                    Err(error) => self.forward(&args, error, session, effects, &mut reply),
                    ran => ran,
                },
            },
        };
        if let Err(CommandError::InTransfer(slot)) = result
            && !session.never_blocks()
            && let Some(until) = session.waits_for_transfer()
        {
            reply.cut();
            return Ran::Blocked(BlockedOn::SlotTransfer(slot, until));
        }
        session.waiting_since = None;
        let result = match result {
            Err(error @ CommandError::InTransfer(_)) => Err(self.refuse(&args, session, error)),
            result => result,
        };
        let ran = result.unwrap_or_else(|error| {
            reply.cut();
            Self::note_refusal(&args, &error, session);
            self.node.stats.failed(&error);
            reply.error(&self.for_client(error, session));
            Ran::Done
        });
        // ASKING is valid for one command or one transaction.
        let runs_again = || matches!(&ran, Ran::Blocked(on) if on.runs_request_again());
        if asked && session.transaction.is_none() && !args.is(0, "asking") && !runs_again() {
            session.flags.asking = false;
        }
        if let Some(tracking) = &mut session.tracking {
            // So is CLIENT CACHING.
            tracking.caching &= session.transaction.is_some() || args.is(0, "client");
        }
        // This uses the present state: CLIENT REPLY ON is answered, whatever the state was before.
        if session.replies != Replies::On && !reply.pushes() {
            reply.cut();
        }
        // A request that waits is answered when its wait ends.
        if matches!(ran, Ran::Done | Ran::Close) {
            session.replied();
        } else if matches!(ran, Ran::Blocked(_))
            && let Some(found) = table::find(args.at(0))
        {
            access::note_waiting(session, found, &args);
        }
        ran
    }

    /// Adapts an error for the client: a redirection names the port for its kind of connection, and the
    /// preferred endpoint of the other node.
    fn for_client(&self, error: CommandError, session: &Session) -> CommandError {
        if !matches!(error, CommandError::Moved(..) | CommandError::Ask(..)) {
            return error;
        }
        // A node that forwards requests needs the IP address.
        let is_node = session.forwarded.is_some();
        let preferred = if is_node { EndpointType::Ip } else { self.config.cluster_preferred_endpoint };
        endpoint::of_redirection(self.node, preferred, session.client.encrypted, error)
    }

    pub(super) fn execute(
        &mut self,
        found: Found,
        route: &Route,
        args: Args<'_>,
        session: &mut Session,
        effects: &mut PendingEffects,
        reply: &mut Reply<'_>,
    ) -> Result<Ran, CommandError> {
        let is_monitored = self.node.monitors.any();
        if is_monitored && !monitor::is_shown_late(found) {
            monitor::feed(self.node, session, found, &args, Caller::Client);
        }
        self.timing.begin(found, &args, &self.node.stats);
        if let Some(tracking) = &session.tracking {
            tracking.before(found.spec, &args);
        }
        let (client, database) = (session.client.id, session.database);
        let clock = Clock { no_touch: session.no_touch, client, database, ..self.clock };
        let result = match found.handler {
            Handler::Keys(handler) => {
                self.dependencies.keys |= !self.node.replication.is_replica();
                let stored = session.database.stored_request(found.spec, &args);
                let args = stored.as_ref().map_or(args, Request::args);
                match commit::run(self.node, effects, (found.spec, handler, args), route, clock, reply) {
                    Ok(Outcome::Done) => Ok(Ran::Done),
                    Ok(Outcome::Blocked(wait)) if session.never_blocks() => {
                        commit::leave(&self.node.keyspace, &wait);
                        Err(forwarded_session::WOULD_WAIT)
                    }
                    Ok(Outcome::Blocked(wait)) => Ok(Ran::Blocked(BlockedOn::Keys(wait))),
                    Err(error) => Err(error),
                }
            }
            Handler::Session(handler) => {
                session.client.last_command.store(self.timing.last_command(), Ordering::Relaxed);
                if self.forwards(session)
                    && let Some(ran) = self.forward_session(found.spec, &args, session, reply)?
                {
                    return Ok(ran);
                }
                let touches =
                    found.spec.name == "exec" || found.spec.has(flag::SCRIPT) || *route != Route::NoKeys;
                self.dependencies.keys |= touches && !self.node.replication.is_replica();
                let mut context =
                    SessionContext::new(self.node, &self.config, session, clock, Some(&mut *effects));
                handler(&mut context, args, reply).map(|()| match context.finish() {
                    (true, _) => Ran::Close,
                    (false, Some(on)) => Ran::Blocked(on),
                    (false, None) => Ran::Done,
                })
            }
        };
        if let Some(appended) = effects.appended.take() {
            self.dependencies.keys |= !self.node.replication.is_replica();
            session.wrote(appended.generation, self.dependencies.promotions);
            self.dependencies.wrote(appended, self.config.appendfsync);
        }
        self.timing.end(found, (&args, reply.len()), self.last, session, &self.config, self.node);
        if is_monitored && monitor::is_shown_late(found) {
            monitor::feed(self.node, session, found, &args, Caller::Client);
        }
        if result.is_err() {
            self.node.stats.command_failed(found.row(&args));
        }
        result
    }

    /// Handles a refused request. A transaction that it belongs to fails. A refused EXEC ends its
    /// transaction.
    #[cold]
    fn refuse(&self, args: &Args<'_>, session: &mut Session, error: CommandError) -> CommandError {
        if args.is(0, "exec") {
            session.transaction = None;
            session.watch.end(&self.node.keyspace);
            return transaction::aborted(error);
        }
        if let Some(transaction) = &mut session.transaction {
            transaction.failed = true;
        }
        error
    }

    /// Queues a request after MULTI.
    pub(super) fn queue(
        &self,
        found: Found,
        args: &Args<'_>,
        session: &mut Session,
        reply: &mut Reply<'_>,
    ) -> Result<Ran, CommandError> {
        let Some(transaction) = &mut session.transaction else { return Ok(Ran::Done) };
        if found.spec.has(flag::NO_MULTI) {
            transaction.failed = true;
            self.node.stats.command_rejected(found.row(args));
            return Err(CommandError::text("ERR Command not allowed inside a transaction"));
        }
        if transaction.failed {
            // EXEC will refuse the whole transaction, so the request is not kept.
            reply.simple("QUEUED");
            return Ok(Ran::Done);
        }
        let request = Request::copy(args);
        transaction.bytes += request.memory();
        if transaction.bytes as u64 > self.config.query_buffer_bytes_max {
            tracing::warn!(id = session.client.id, "a transaction outgrew client-query-buffer-limit");
            return Ok(Ran::Close);
        }
        transaction.database = transaction::selected(found, args, &self.config).or(transaction.database);
        transaction.queue.push((found, request));
        reply.simple("QUEUED");
        Ok(Ran::Done)
    }

    /// The time until which a slow script holds back this request, if it does.
    #[inline]
    fn held_back(&self, args: &Args<'_>, session: &Session) -> Result<Option<Instant>, CommandError> {
        // A client without a password gets NOAUTH at once.
        match self.is_held_back.then(|| table::find(args.at(0))).flatten() {
            Some(found) if session.authenticated => {
                slow::holds_back(self.node, &self.config, (found.spec, args))
            }
            _ => Ok(None),
        }
    }

    /// The time until which CLIENT PAUSE holds back this command, if it does.
    #[inline]
    pub(super) fn paused(&self, found: Found, args: &Args<'_>, session: &Session) -> Option<Instant> {
        pause::paused_until(
            self.node,
            &self.node.clients.paused()?,
            (found.spec, args),
            session,
            self.clock.now_ms,
        )
    }

    /// The time until which a request waits, if it is refused only because this primary hands over. It is
    /// then sent to the new primary.
    #[cold]
    fn changes_hands(&self, error: &CommandError) -> Option<Instant> {
        let paused = self.node.clients.paused()?;
        let transient =
            matches!(error, CommandError::ReadOnly) || error.to_string().starts_with("CLUSTERDOWN");
        let handed_over = self.config.cluster_enabled && transient;
        (handed_over && paused.until > Instant::now()).then_some(paused.until)
    }

    /// Frees memory for a command that needs some, once in a batch.
    #[inline]
    pub(super) fn has_room(
        &mut self,
        spec: &CommandSpec,
        effects: &mut PendingEffects,
    ) -> Result<(), CommandError> {
        if self.config.maxmemory == 0 || self.has_room || !spec.has(flag::DENY_OOM) {
            return Ok(());
        }
        self.has_room = eviction::make_room(self.node, &self.config, effects, self.clock.now_ms);
        if self.has_room { Ok(()) } else { Err(CommandError::OutOfMemory) }
    }

    /// Finds the row and the route of a request, or the reason why it is refused. Refusals are counted.
    #[inline]
    fn allowed(
        &mut self,
        args: &Args<'_>,
        session: &Session,
        effects: &mut PendingEffects,
    ) -> Result<(Found, Route), CommandError> {
        let found = table::find(args.at(0)).ok_or_else(|| unknown(args))?;
        let allowed =
            self.route(found, args, session).and_then(|route| match self.has_room(found.spec, effects) {
                Err(error) if !stream::needs_no_memory(args) => Err(error),
                _ => Ok((found, route)),
            });
        match &allowed {
            Ok((_, Route::Slot(slot)))
                if session.forwarded.as_ref().is_some_and(|forwarded| forwarded.is_stuck(*slot)) =>
            {
                return Err(forwarded_session::STUCK);
            }
            Ok(_) => {}
            // The request is forwarded.
            Err(CommandError::Moved(..)) if self.config.cluster_proxy || session.always_forwards => {}
            Err(_) => self.node.stats.command_rejected(found.row(args)),
        }
        allowed
    }

    /// The route of a request, if the session may make it now.
    #[inline]
    pub(super) fn route(
        &self,
        found: Found,
        args: &Args<'_>,
        session: &Session,
    ) -> Result<Route, CommandError> {
        let spec = found.spec;
        if !spec.takes(args.len()) {
            return Err(CommandError::Arity(spec.name.to_owned()));
        }
        if !session.authenticated && !spec.has(flag::NO_AUTH) {
            return Err(CommandError::NoAuth);
        }
        // This comes before the route, so a request is checked before it is forwarded.
        access::check(self.node, session, found, args, access::Context::TopLevel)?;
        let readonly = session.flags.readonly && session.consistency == Consistency::One;
        let flags = ClientFlags { readonly, ..session.flags };
        let route = route::route(spec, args, &self.config, &self.node.view, flags)?;
        if matches!(route, Route::All | Route::OneByOne) {
            self.check_covers_cluster(spec, session)?;
        }
        if self.node.replication.is_replica() {
            redirect_to_primary(self.node, spec, session)?;
        }
        self.node.check_state(spec, &self.config)?;
        if self.node.log.is_damaged() {
            self.node.log.check_damage(spec, args)?;
        }
        if session.protocol == Protocol::Resp2 && !spec.has(flag::WHILE_SUBSCRIBED) && session.subscribed() {
            return Err(CommandError::WhileSubscribed(spec.name));
        }
        Ok(route)
    }
}

/// Answers a violation of the protocol. Then the connection ends.
fn refused(output: &mut Vec<u8>, error: &shared::resp::ProtocolError) -> Next {
    write::error(output, &format!("ERR {error}"));
    Next::Close
}

/// True if this is a line of an HTTP request. A web page can make a browser send such a request to a node on
/// its user's machine, with lines that would run as commands. Redis also ends the connection after these two
/// words.
fn is_http(args: &Args<'_>) -> bool {
    let is_http = args.is(0, "post") || args.is(0, "host:");
    if is_http {
        tracing::warn!(
            "Possible SECURITY ATTACK detected: a client sent a line of HTTP. Connection aborted."
        );
    }
    is_http
}

fn unknown(args: &Args<'_>) -> CommandError {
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
