//! Forwards a batch's requests to other nodes (`cluster-proxy yes`).

use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustidocs_runtime::time::Duration;
use shared::resp::{Protocol, write};
use shared::slot::Slot;

use super::access;
use super::blocked::{BlockReason, RequestOutcome};
use super::command::{Handler, ResolvedCommand, table};
use super::dispatch::RequestBatch;
use super::scripting::eval;
use super::session::{ReplyMode, Session};
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, CommandError, CommandSpec, OwnedRequest, Reply, Result, bail, flag};
use crate::commit;
use crate::commit::route::Route;
use crate::proxy::batch::ForwardBatch;
use crate::proxy::dedicated_request::{DedicatedRequest, RequestKind};
use crate::proxy::forwarded_session;
use crate::proxy::forwarded_wait::ForwardedWait;
use crate::proxy::mode::SessionMode;
use crate::proxy::pool::RequestOrigin;
use crate::proxy::split::{SlotRequest, Split};

impl RequestBatch<'_> {
    /// True if this client's requests are forwarded. Clients that use CLIENT TRACKING receive MOVED instead,
    /// since this node cannot detect changes to remote keys.
    #[inline]
    pub(super) fn should_forward(&self, session: &Session) -> bool {
        (self.config.cluster_proxy || session.always_forwards)
            && session.forwarded.is_none()
            && session.tracking.is_none()
    }

    /// True if a request must wait for earlier forwarded requests to complete, because it may access client
    /// state or need a dedicated connection.
    pub(super) fn must_wait_for_forwarded(&self, args: &Args<'_>) -> bool {
        let (Some(forwarded), Some(found)) = (&self.forwarded, table::find(args.at(0))) else { return false };
        let alone = found.spec.has(flag::BLOCKING) || !is_key_command(found);
        alone || forwarded.is_full()
    }

    /// True if a local request must wait for an earlier forwarded request on the same slot.
    #[inline]
    pub(super) fn conflicts_with_forwarded(&self, route: &Route) -> bool {
        match (&self.forwarded, route) {
            (Some(forwarded), Route::Slot(slot)) => forwarded.contains_slot(*slot),
            _ => false,
        }
    }

    /// Forwards a request that was rejected because its slot is on another node.
    ///
    /// # Errors
    /// Returns the original error if the request was rejected for another reason or cannot be forwarded.
    #[inline(never)]
    pub(super) fn forward(
        &mut self,
        args: &Args<'_>,
        refusal: CommandError,
        session: &mut Session,
        effects: &mut PendingEffects,
        reply: &mut Reply<'_>,
    ) -> Result<RequestOutcome> {
        let crosses = refusal == CommandError::CrossSlot;
        let settles = matches!(refusal, CommandError::InTransfer(_));
        if !self.should_forward(session) || settles || !crosses && !refusal.is_redirection() {
            return Err(refusal);
        }
        let Some(found) = table::find(args.at(0)) else { return Err(refusal) };
        let spec = found.spec;
        reply.discard();
        if spec.name == "exec" && matches!(refusal, CommandError::Moved(..) | CommandError::Ask(..)) {
            if !self.watched {
                bail!("TRYAGAIN The slot moved before the transaction was executed");
            }
            // The watched keys' slot has moved. Fail the transaction as if a key had changed.
            reply.null_array();
            return Ok(RequestOutcome::Done);
        }
        let Some(slot) = first_slot(spec, args) else { return Err(refusal) };
        let cluster_down = matches!(&refusal, CommandError::Text(text) if text.starts_with("CLUSTERDOWN"));
        if cluster_down || refusal == CommandError::Loading {
            return Err(refusal);
        }
        if session.protocol == Protocol::Resp2 && !spec.has(flag::WHILE_SUBSCRIBED) && session.is_subscribed()
        {
            return Err(CommandError::WhileSubscribed(spec.name));
        }
        if session.transaction.is_some() && !spec.has(flag::NOT_QUEUED) {
            return if crosses { Err(refusal) } else { self.queue(found, args, session, reply) };
        }
        access::check_forwarded(session, spec)?;
        if let Some(until) = self.paused_until(found, args, session) {
            return Ok(RequestOutcome::Blocked(BlockReason::ClientPause(until)));
        }
        match found.handler {
            Handler::Session(_) if spec.name == "watch" && !crosses => self.watch(slot, args, session, reply),
            _ if !is_key_command(found) => Err(refusal),
            _ if crosses => self.split(found, args, session, effects, reply),
            _ => {
                self.record_forwarded(found, session);
                let (request, writes) = (self.encode_for_owner(spec, args), !spec.has(flag::READ));
                if may_block(spec, args) {
                    let kind = RequestKind::Blocking { slot, request, writes };
                    return Ok(self.block_on_dedicated_connection(kind, session));
                }
                let answer = (reply.start(), session.replies == ReplyMode::On);
                let encrypted = self.config.tls.cluster;
                let forwarded = self.forwarded_batch_mut(session);
                match refusal {
                    CommandError::Moved(..) => forwarded.push(slot, &request, writes, answer),
                    CommandError::Ask(_, to) => {
                        let to = to.for_transport(encrypted).client();
                        forwarded.push_asking((slot, to), &request, writes, answer);
                    }
                    // This node owns the slot. The request goes through the batch like any other until it can
                    // be served locally.
                    _ => forwarded.push_asking((slot, None), &request, writes, answer),
                }
                Ok(RequestOutcome::Done)
            }
        }
    }

    /// Encodes a request for its slot's owner.
    fn encode_for_owner(&self, spec: &CommandSpec, args: &Args<'_>) -> Vec<u8> {
        let with_source = eval::rewrite_as_eval(self.node, spec, args, self.clock.now_ms);
        encode_request(&with_source.as_ref().map_or(*args, OwnedRequest::args))
    }

    /// This batch's forwarded requests.
    fn forwarded_batch_mut(&mut self, session: &Session) -> &mut ForwardBatch {
        let origin = self.origin(session);
        self.forwarded.get_or_insert_with(|| {
            Box::new(ForwardBatch::new(origin, session_mode(session), session.forwarded_together_max))
        })
    }

    fn origin(&self, session: &Session) -> RequestOrigin {
        let mut own = session.client.local;
        own.set_port(self.node.internode_port(self.config.tls.cluster));
        own.set_ip(own.ip().to_canonical());
        RequestOrigin { client: session.client.id, own }
    }

    fn block_on_dedicated_connection(&self, kind: RequestKind, session: &Session) -> RequestOutcome {
        let request = DedicatedRequest {
            origin: self.origin(session),
            mode: session_mode(session),
            client: Arc::clone(&session.client),
            kind,
        };
        RequestOutcome::Blocked(BlockReason::Dedicated(Box::new(request)))
    }

    fn record_forwarded(&self, found: ResolvedCommand, session: &Session) {
        session.client.last_command.store(found.index + 1, Ordering::Relaxed);
        self.node.stats.record_calls(found.index, 1, Duration::ZERO);
    }

    /// Splits a multi-slot command. Parts for local slots run immediately.
    fn split(
        &mut self,
        found: ResolvedCommand,
        args: &Args<'_>,
        session: &mut Session,
        effects: &mut PendingEffects,
        reply: &mut Reply<'_>,
    ) -> Result<RequestOutcome> {
        let split = Split::for_command(found.spec).ok_or(CommandError::CrossSlot)?;
        let arity = || CommandError::Arity(found.spec.name.to_owned());
        let shares = split.by_slot(args).ok_or_else(arity)?;
        let held = |share: &SlotRequest| {
            self.forwarded.as_ref().is_some_and(|forwarded| forwarded.contains_slot(share.slot))
        };
        if shares.iter().any(held) {
            return Ok(RequestOutcome::Later);
        }
        self.ensure_memory(found.spec, effects)?;
        let mut parts = Vec::with_capacity(shares.len());
        for share in shares {
            let done = self.run_local_part(found, &share, session, effects);
            parts.push((share, done));
        }
        self.node.proxy.split.fetch_add(1, Ordering::Relaxed);
        let answer = (reply.start(), session.replies == ReplyMode::On);
        self.forwarded_batch_mut(session).push_split(split.kind, parts, !found.spec.has(flag::READ), answer);
        Ok(RequestOutcome::Done)
    }

    /// Runs the part of a split command for one slot, if that slot is local, and returns the reply.
    fn run_local_part(
        &mut self,
        found: ResolvedCommand,
        share: &SlotRequest,
        session: &mut Session,
        effects: &mut PendingEffects,
    ) -> Option<Vec<u8>> {
        let args = share.request.args();
        let mut out = Vec::new();
        let mut reply = Reply::new(&mut out, session.protocol);
        let result = match self.route(found, &args, session) {
            Ok(route) if self.has_all_keys(share.slot) => {
                self.execute(found, &route, args, session, effects, &mut reply)
            }
            Ok(_) => return None,
            Err(error) => Err(error),
        };
        match result {
            Ok(RequestOutcome::Blocked(BlockReason::Keys(wait))) => {
                // The slot just started migrating.
                commit::dequeue(&self.node.keyspace, &wait);
                return None;
            }
            Ok(_) => {}
            Err(CommandError::Moved(..) | CommandError::Ask(..) | CommandError::InTransfer(_)) => {
                return None;
            }
            Err(error) => {
                reply.discard();
                self.node.stats.record_error(&error);
                reply.error(&error);
            }
        }
        Some(out)
    }

    /// Rejects a keyspace-wide command if other nodes also store keys, because a proxy client would mistake
    /// this node's keys for the entire keyspace.
    pub(super) fn check_all_keys_local(&self, spec: &CommandSpec, session: &Session) -> Result {
        if !self.should_forward(session)
            || spec.name == "memory"
            || Slot::all().all(|slot| self.has_all_keys(slot))
        {
            return Ok(());
        }
        Err(CommandError::owned(format!(
            "ERR cluster-proxy: '{}' would apply only to this node, not the cluster. Connect to each \
             primary, run CLIENT PROXY ON, then send the command",
            spec.name
        )))
    }

    /// Returns true if this node has all of a slot's keys, either as the slot's owner or as a replica.
    fn has_all_keys(&self, slot: Slot) -> bool {
        self.node.view.serves_slot(slot) || self.node.view.replicates_slot(slot)
    }

    /// Handles WATCH for keys in a remote slot. As in a transaction, all keys must be in one slot.
    fn watch(
        &mut self,
        slot: Slot,
        args: &Args<'_>,
        session: &mut Session,
        reply: &mut Reply<'_>,
    ) -> Result<RequestOutcome> {
        let watch = session.watch.remote.take();
        let others = session.watch.keys.iter().map(|key| Slot::for_key(key));
        if others.chain(watch.as_ref().map(|watch| watch.slot)).any(|other| other != slot) {
            session.watch.remote = watch;
            return Err(CommandError::CrossSlot);
        }
        if !session.watch.keys.is_empty() {
            // The slot has moved to another node in the meantime, so EXEC will abort.
            reply.put(Reply::OK);
            return Ok(RequestOutcome::Done);
        }
        Ok(self.block_on_dedicated_connection(
            RequestKind::Watch { slot, request: encode_request(args), watch },
            session,
        ))
    }

    /// Handles session commands that also affect other nodes. Returns `None` for other commands.
    ///
    /// # Errors
    /// Fails if the other node cannot execute the command.
    pub(super) fn forward_session_command(
        &mut self,
        spec: &CommandSpec,
        args: &Args<'_>,
        session: &mut Session,
        reply: &mut Reply<'_>,
    ) -> Result<Option<RequestOutcome>> {
        match spec.name {
            "wait" | "waitaof" if !session.written.is_empty() => Ok(self.forward_wait(args, session)),
            "watch" if session.transaction.is_none() => self.watch_local(args, session, reply),
            "exec" => self.exec(session, reply),
            _ => Ok(None),
        }
    }

    fn forward_wait(&self, args: &Args<'_>, session: &Session) -> Option<RequestOutcome> {
        let timeout = u64::try_from(args.int(args.len() - 1).ok()?).ok()?;
        let timeout = (timeout > 0).then(|| Duration::from_millis(timeout));
        let own = session.generation.map(|_| {
            let token = forwarded_session::term_token(self.node, session.promotions);
            (self.origin(session).own, token.into())
        });
        let claims = ForwardedWait::new(encode_request(args), timeout, args.len() - 2, &session.written, own);
        Some(self.block_on_dedicated_connection(RequestKind::Claim(claims), session))
    }

    /// Handles WATCH for local keys when the client is already watching keys on another node.
    fn watch_local(
        &self,
        args: &Args<'_>,
        session: &mut Session,
        reply: &mut Reply<'_>,
    ) -> Result<Option<RequestOutcome>> {
        let Some(watch) = &mut session.watch.remote else { return Ok(None) };
        if args.from(1).any(|key| Slot::for_key(key) != watch.slot) {
            return Err(CommandError::CrossSlot);
        }
        // The slot has moved to this node in the meantime, so EXEC will abort.
        watch.invalidate();
        reply.put(Reply::OK);
        Ok(Some(RequestOutcome::Done))
    }

    /// Forwards the entire transaction on EXEC if its slot belongs to another node.
    fn exec(&mut self, session: &mut Session, reply: &mut Reply<'_>) -> Result<Option<RequestOutcome>> {
        let Some(transaction) = session.transaction.as_ref().filter(|transaction| !transaction.failed) else {
            return Ok(None);
        };
        self.watched = !session.watch.keys.is_empty();
        let mut slots = Vec::new();
        for (found, request) in &transaction.queue {
            let args = request.args();
            found.spec.keys.for_each_key(&args, &mut |index| slots.push(Slot::for_key(args.at(index))));
        }
        slots.dedup();
        let watch = session.watch.remote.take();
        let slot = match (&slots[..], &watch) {
            ([], None) => return Ok(None),
            ([slot], None) if self.node.view.serves_slot(*slot) => return Ok(None),
            ([slot], None) => Some(*slot),
            ([], Some(_)) => None,
            ([slot], Some(watch)) if *slot == watch.slot => None,
            _ => {
                session.transaction = None;
                session.watch.clear(self.node);
                return Err(CommandError::CrossSlot);
            }
        };
        if slot.is_some() && self.watched {
            // Either the transaction can run locally, or the watched keys have moved to another node.
            return Ok(None);
        }
        let Some(transaction) = session.transaction.take() else { return Ok(None) };
        let stranger = |(found, _): &&(ResolvedCommand, OwnedRequest)| !is_forwardable(*found);
        if let Some((found, _)) = transaction.queue.iter().find(stranger) {
            session.watch.clear(self.node);
            bail!(
                "EXECABORT Transaction discarded because of: cluster-proxy: the transaction would be \
                 forwarded to another node, but '{}' must run on this node",
                found.spec.name
            );
        }
        // The slot owner cannot check this user's permissions, so reject the whole transaction here if a
        // permission was revoked.
        let allowed = transaction.queue.iter().try_for_each(|(found, request)| {
            access::check_forwarded(session, found.spec)?;
            access::check(self.node, session, *found, &request.args(), access::Context::Multi)
        });
        if let Err(error) = allowed {
            session.watch.clear(self.node);
            return Err(super::command::transaction::abort_error(error));
        }
        let requests = transaction.queue.len() + 2;
        let mut request = Vec::with_capacity(transaction.bytes);
        write::request(&mut request, &["MULTI"]);
        for (found, queued) in &transaction.queue {
            request.extend(self.encode_for_owner(found.spec, &queued.args()));
        }
        write::request(&mut request, &["EXEC"]);
        match (slot, watch) {
            (_, Some(watch)) => Ok(Some(
                self.block_on_dedicated_connection(RequestKind::Exec { request, requests, watch }, session),
            )),
            (None, None) => Ok(None),
            (Some(slot), None) => {
                let answer = (reply.start(), session.replies == ReplyMode::On);
                self.forwarded_batch_mut(session).push_transaction(slot, &request, requests, answer);
                Ok(Some(RequestOutcome::Done))
            }
        }
    }

    /// Records the slot of a request that was rejected on a shared forwarding connection.
    #[cold]
    pub(super) fn record_rejection(args: &Args<'_>, error: &CommandError, session: &mut Session) {
        let Some(forwarded) = session.forwarded.as_mut().filter(|_| error.is_redirection()) else { return };
        let slot = table::find(args.at(0)).and_then(|found| first_slot(found.spec, args));
        slot.into_iter().for_each(|slot| forwarded.mark_rejected(slot));
    }
}

/// Returns the session's reply mode.
fn session_mode(session: &Session) -> SessionMode {
    SessionMode {
        protocol: session.protocol,
        consistency: session.consistency,
        no_touch: session.no_touch,
        database: session.database,
    }
}

/// True if a queued command can be forwarded. The command must produce the same result on another node and
/// must not change connection state, because the connection is shared with other clients.
fn is_forwardable(found: ResolvedCommand) -> bool {
    is_key_command(found) || matches!(found.spec.name, "ping" | "echo" | "time" | "publish")
}

/// True if a command operates on keys rather than the connection or node.
fn is_key_command(found: ResolvedCommand) -> bool {
    matches!(found.handler, Handler::Keys(_)) || found.spec.has(flag::SCRIPT)
}

fn first_slot(spec: &CommandSpec, args: &Args<'_>) -> Option<Slot> {
    let mut first = None;
    spec.keys.for_each_key(args, &mut |index| {
        first.get_or_insert_with(|| Slot::for_key(args.at(index)));
    });
    first
}

/// Encodes a request as a RESP array.
fn encode_request(args: &Args<'_>) -> Vec<u8> {
    match args.raw() {
        [] => OwnedRequest::copy(args).args().raw().to_vec(),
        raw => raw.to_vec(),
    }
}

/// True if a command may block on keys.
fn may_block(spec: &CommandSpec, args: &Args<'_>) -> bool {
    // A key or group named "block" is a false positive, but that only wastes a connection.
    let blocks = || args.from(1).any(|word| word.eq_ignore_ascii_case(b"block"));
    spec.has(flag::BLOCKING) && (!spec.name.starts_with("xread") || blocks())
}
