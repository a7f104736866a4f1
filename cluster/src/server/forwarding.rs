//! Forwarding: sends requests of a batch to other nodes (`cluster-proxy yes`).

use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustidocs_runtime::time::Duration;
use shared::resp::{Protocol, write};
use shared::slot::Slot;

use super::access;
use super::blocked::BlockedOn;
use super::command::{Found, Handler, table};
use super::dispatch::{Ran, RequestBatch};
use super::scripting::eval;
use super::session::{Replies, Session};
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, CommandError, CommandSpec, Reply, Request, flag};
use crate::commit;
use crate::commit::route::Route;
use crate::proxy::batch::Batch;
use crate::proxy::claim::Claims;
use crate::proxy::dedicated_request::{DedicatedRequest, RequestKind};
use crate::proxy::forwarded_session;
use crate::proxy::mode::Mode;
use crate::proxy::pool::Origin;
use crate::proxy::split::{Share, Split};

impl RequestBatch<'_> {
    /// True if requests of this client are forwarded. A tracking client gets MOVED, because this node would
    /// not learn of changes to the keys of another one.
    #[inline]
    pub(super) fn forwards(&self, session: &Session) -> bool {
        (self.config.cluster_proxy || session.always_forwards)
            && session.forwarded.is_none()
            && session.tracking.is_none()
    }

    /// True if a request must wait until the forwarded ones are answered. It may read or change the state of
    /// the client, or need a connection of its own.
    pub(super) fn must_wait(&self, args: &Args<'_>) -> bool {
        let (Some(forwarded), Some(found)) = (&self.forwarded, table::find(args.at(0))) else { return false };
        let alone = found.spec.has(flag::BLOCKING) || !is_on_keys(found);
        alone || forwarded.is_full()
    }

    /// True if a request that runs here must wait because an earlier one on the same slot is forwarded.
    #[inline]
    pub(super) fn is_barred(&self, route: &Route) -> bool {
        match (&self.forwarded, route) {
            (Some(forwarded), Route::Slot(slot)) => forwarded.holds(*slot),
            _ => false,
        }
    }

    /// Forwards a request that was refused because its slot is on another node.
    ///
    /// # Errors
    /// The refusal, if it has another reason or the request cannot be forwarded.
    #[inline(never)]
    pub(super) fn forward(
        &mut self,
        args: &Args<'_>,
        refusal: CommandError,
        session: &mut Session,
        effects: &mut PendingEffects,
        reply: &mut Reply<'_>,
    ) -> Result<Ran, CommandError> {
        let crosses = refusal == CommandError::CrossSlot;
        let settles = matches!(refusal, CommandError::InTransfer(_));
        if !self.forwards(session) || settles || !crosses && !refusal.is_redirection() {
            return Err(refusal);
        }
        let Some(found) = table::find(args.at(0)) else { return Err(refusal) };
        let spec = found.spec;
        reply.cut();
        if spec.name == "exec" && matches!(refusal, CommandError::Moved(..) | CommandError::Ask(..)) {
            if !self.watched {
                return Err(CommandError::text(
                    "TRYAGAIN The slot moved before the transaction was executed",
                ));
            }
            // The slot of the watched keys has moved. The transaction fails, as if a key had changed.
            reply.null_array();
            return Ok(Ran::Done);
        }
        let Some(slot) = first_slot(spec, args) else { return Err(refusal) };
        let cluster_down = matches!(&refusal, CommandError::Text(text) if text.starts_with("CLUSTERDOWN"));
        if cluster_down || refusal == CommandError::Loading {
            return Err(refusal);
        }
        if session.protocol == Protocol::Resp2 && !spec.has(flag::WHILE_SUBSCRIBED) && session.subscribed() {
            return Err(CommandError::WhileSubscribed(spec.name));
        }
        if session.transaction.is_some() && !spec.has(flag::NOT_QUEUED) {
            return if crosses { Err(refusal) } else { self.queue(found, args, session, reply) };
        }
        access::check_forwarded(session, spec)?;
        if let Some(until) = self.paused(found, args, session) {
            return Ok(Ran::Blocked(BlockedOn::ClientPause(until)));
        }
        match found.handler {
            Handler::Session(_) if spec.name == "watch" && !crosses => self.watch(slot, args, session, reply),
            _ if !is_on_keys(found) => Err(refusal),
            _ if crosses => self.split(found, args, session, effects, reply),
            _ => {
                self.note(found, session);
                let (request, writes) = (self.for_owner(spec, args), !spec.has(flag::READ));
                if waits(spec, args) {
                    let kind = RequestKind::Blocking { slot, request, writes };
                    return Ok(self.dedicated(kind, session));
                }
                let answer = (reply.start(), session.replies == Replies::On);
                let encrypted = self.config.tls.cluster;
                let forwarded = self.forwarded(session);
                match refusal {
                    CommandError::Moved(..) => forwarded.push(slot, &request, writes, answer),
                    CommandError::Ask(_, to) => {
                        let to = to.over(encrypted).client();
                        forwarded.push_asking((slot, to), &request, writes, answer);
                    }
                    // This node owns the slot. The request goes through the batch like others, until this
                    // node can answer it.
                    _ => forwarded.push_asking((slot, None), &request, writes, answer),
                }
                Ok(Ran::Done)
            }
        }
    }

    /// Encodes a request for the owner of its slot.
    fn for_owner(&self, spec: &CommandSpec, args: &Args<'_>) -> Vec<u8> {
        let with_source = eval::with_source(self.node, spec, args, self.clock.now_ms);
        raw(&with_source.as_ref().map_or(*args, Request::args))
    }

    /// The requests that are forwarded with this batch.
    fn forwarded(&mut self, session: &Session) -> &mut Batch {
        let origin = self.origin(session);
        self.forwarded.get_or_insert_with(|| {
            Box::new(Batch::new(origin, mode(session), session.forwarded_together_max))
        })
    }

    fn origin(&self, session: &Session) -> Origin {
        let mut own = session.client.local;
        own.set_port(self.node.port_for_nodes(self.config.tls.cluster));
        own.set_ip(own.ip().to_canonical());
        Origin { client: session.client.id, own }
    }

    fn dedicated(&self, kind: RequestKind, session: &Session) -> Ran {
        let request = DedicatedRequest {
            origin: self.origin(session),
            mode: mode(session),
            client: Arc::clone(&session.client),
            kind,
        };
        Ran::Blocked(BlockedOn::Dedicated(Box::new(request)))
    }

    fn note(&self, found: Found, session: &Session) {
        session.client.last_command.store(found.index + 1, Ordering::Relaxed);
        self.node.stats.called(found.index, 1, Duration::ZERO);
    }

    /// Splits a command whose keys are in several slots. The parts for slots of this node run now.
    fn split(
        &mut self,
        found: Found,
        args: &Args<'_>,
        session: &mut Session,
        effects: &mut PendingEffects,
        reply: &mut Reply<'_>,
    ) -> Result<Ran, CommandError> {
        let split = Split::of(found.spec).ok_or(CommandError::CrossSlot)?;
        let arity = || CommandError::Arity(found.spec.name.to_owned());
        let shares = split.shares(args).ok_or_else(arity)?;
        let held =
            |share: &Share| self.forwarded.as_ref().is_some_and(|forwarded| forwarded.holds(share.slot));
        if shares.iter().any(held) {
            return Ok(Ran::Later);
        }
        self.has_room(found.spec, effects)?;
        let mut parts = Vec::with_capacity(shares.len());
        for share in shares {
            let done = self.share(found, &share, session, effects);
            parts.push((share, done));
        }
        self.node.proxy.split.fetch_add(1, Ordering::Relaxed);
        let answer = (reply.start(), session.replies == Replies::On);
        self.forwarded(session).push_split(split.kind, parts, !found.spec.has(flag::READ), answer);
        Ok(Ran::Done)
    }

    /// Runs the part for one slot here, if the slot is this node's. Returns its reply.
    fn share(
        &mut self,
        found: Found,
        share: &Share,
        session: &mut Session,
        effects: &mut PendingEffects,
    ) -> Option<Vec<u8>> {
        let args = share.request.args();
        let mut out = Vec::new();
        let mut reply = Reply::new(&mut out, session.protocol);
        let result = match self.route(found, &args, session) {
            Ok(route) if self.is_whole(share.slot) => {
                self.execute(found, &route, args, session, effects, &mut reply)
            }
            Ok(_) => return None,
            Err(error) => Err(error),
        };
        match result {
            Ok(Ran::Blocked(BlockedOn::Keys(wait))) => {
                // The slot began to move at this moment.
                commit::leave(&self.node.keyspace, &wait);
                return None;
            }
            Ok(_) => {}
            Err(CommandError::Moved(..) | CommandError::Ask(..) | CommandError::InTransfer(_)) => {
                return None;
            }
            Err(error) => {
                reply.cut();
                self.node.stats.failed(&error);
                reply.error(&error);
            }
        }
        Some(out)
    }

    /// Refuses a command on all keys if other nodes have some. A client of the proxy would take the keys of
    /// this node for all.
    pub(super) fn check_covers_cluster(
        &self,
        spec: &CommandSpec,
        session: &Session,
    ) -> Result<(), CommandError> {
        if !self.forwards(session) || spec.name == "memory" || Slot::all().all(|slot| self.is_whole(slot)) {
            return Ok(());
        }
        Err(CommandError::owned(format!(
            "ERR cluster-proxy: '{}' would cover only this node, not the cluster. Send it to each primary, after CLIENT PROXY ON",
            spec.name
        )))
    }

    /// True if this node has all keys of a slot, as its owner or as a replica.
    fn is_whole(&self, slot: Slot) -> bool {
        self.node.view.is_mine(slot) || self.node.view.follows(slot)
    }

    /// Handles WATCH for keys in a slot of another node. All watched keys must be in one slot, like all keys
    /// of a transaction.
    fn watch(
        &mut self,
        slot: Slot,
        args: &Args<'_>,
        session: &mut Session,
        reply: &mut Reply<'_>,
    ) -> Result<Ran, CommandError> {
        let watch = session.watch.remote.take();
        let others = session.watch.keys.iter().map(|key| Slot::of_key(key));
        if others.chain(watch.as_ref().map(|watch| watch.slot)).any(|other| other != slot) {
            session.watch.remote = watch;
            return Err(CommandError::CrossSlot);
        }
        if !session.watch.keys.is_empty() {
            // The slot has left this node since. EXEC will do nothing.
            reply.ok();
            return Ok(Ran::Done);
        }
        Ok(self.dedicated(RequestKind::Watch { slot, request: raw(args), watch }, session))
    }

    /// Handles commands about the session that affect other nodes too. Returns `None` for other commands.
    ///
    /// # Errors
    /// The other node cannot do it.
    pub(super) fn forward_session(
        &mut self,
        spec: &CommandSpec,
        args: &Args<'_>,
        session: &mut Session,
        reply: &mut Reply<'_>,
    ) -> Result<Option<Ran>, CommandError> {
        match spec.name {
            "wait" | "waitaof" if !session.written.is_empty() => Ok(self.claim(args, session)),
            "watch" if session.transaction.is_none() => self.watch_here(args, session, reply),
            "exec" => self.exec(session, reply),
            _ => Ok(None),
        }
    }

    fn claim(&self, args: &Args<'_>, session: &Session) -> Option<Ran> {
        let timeout = u64::try_from(args.int(args.len() - 1).ok()?).ok()?;
        let timeout = (timeout > 0).then(|| Duration::from_millis(timeout));
        let own = session.generation.map(|_| {
            let token = forwarded_session::token(self.node, session.promotions);
            (self.origin(session).own, token.into())
        });
        let claims = Claims::new(raw(args), timeout, args.len() - 2, &session.written, own);
        Some(self.dedicated(RequestKind::Claim(claims), session))
    }

    /// Handles WATCH for keys of this node, if the client already watches keys of another one.
    fn watch_here(
        &self,
        args: &Args<'_>,
        session: &mut Session,
        reply: &mut Reply<'_>,
    ) -> Result<Option<Ran>, CommandError> {
        let Some(watch) = &mut session.watch.remote else { return Ok(None) };
        if args.from(1).any(|key| Slot::of_key(key) != watch.slot) {
            return Err(CommandError::CrossSlot);
        }
        // The slot has come here since. EXEC will do nothing.
        watch.lose();
        reply.ok();
        Ok(Some(Ran::Done))
    }

    /// Forwards an EXEC as a whole, if the slot of its transaction belongs to another node.
    fn exec(&mut self, session: &mut Session, reply: &mut Reply<'_>) -> Result<Option<Ran>, CommandError> {
        let Some(transaction) = session.transaction.as_ref().filter(|transaction| !transaction.failed) else {
            return Ok(None);
        };
        self.watched = !session.watch.keys.is_empty();
        let mut slots = Vec::new();
        for (found, request) in &transaction.queue {
            let args = request.args();
            found.spec.keys.each(&args, &mut |index| slots.push(Slot::of_key(args.at(index))));
        }
        slots.dedup();
        let watch = session.watch.remote.take();
        let slot = match (&slots[..], &watch) {
            ([], None) => return Ok(None),
            ([slot], None) if self.node.view.is_mine(*slot) => return Ok(None),
            ([slot], None) => Some(*slot),
            ([], Some(_)) => None,
            ([slot], Some(watch)) if *slot == watch.slot => None,
            _ => {
                session.transaction = None;
                session.watch.end(&self.node.keyspace);
                return Err(CommandError::CrossSlot);
            }
        };
        if slot.is_some() && self.watched {
            // The transaction can run here, or the watched keys have left this node.
            return Ok(None);
        }
        let Some(transaction) = session.transaction.take() else { return Ok(None) };
        let stranger = |(found, _): &&(Found, Request)| !may_be_forwarded(*found);
        if let Some((found, _)) = transaction.queue.iter().find(stranger) {
            session.watch.end(&self.node.keyspace);
            return Err(CommandError::owned(format!(
                "EXECABORT Transaction discarded because of: cluster-proxy: another node would execute it, and '{}' is about this one",
                found.spec.name
            )));
        }
        // The owner does not know the user. So a transaction that has lost a right is refused as a whole.
        let allowed = transaction.queue.iter().try_for_each(|(found, request)| {
            access::check_forwarded(session, found.spec)?;
            access::check(self.node, session, *found, &request.args(), access::Context::Multi)
        });
        if let Err(error) = allowed {
            session.watch.end(&self.node.keyspace);
            return Err(super::command::transaction::aborted(error));
        }
        let requests = transaction.queue.len() + 2;
        let mut request = Vec::with_capacity(transaction.bytes);
        write::request(&mut request, &["MULTI"]);
        for (found, queued) in &transaction.queue {
            request.extend(self.for_owner(found.spec, &queued.args()));
        }
        write::request(&mut request, &["EXEC"]);
        match (slot, watch) {
            (_, Some(watch)) => {
                Ok(Some(self.dedicated(RequestKind::Exec { request, requests, watch }, session)))
            }
            (None, None) => Ok(None),
            (Some(slot), None) => {
                let answer = (reply.start(), session.replies == Replies::On);
                self.forwarded(session).push_transaction(slot, &request, requests, answer);
                Ok(Some(Ran::Done))
            }
        }
    }

    /// Records that a request on a slot was refused. This is for a shared connection that another node
    /// forwards requests over.
    #[cold]
    pub(super) fn note_refusal(args: &Args<'_>, error: &CommandError, session: &mut Session) {
        let Some(forwarded) = session.forwarded.as_mut().filter(|_| error.is_redirection()) else { return };
        let slot = table::find(args.at(0)).and_then(|found| first_slot(found.spec, args));
        slot.into_iter().for_each(|slot| forwarded.refuse(slot));
    }
}

/// The mode of replies that a session wants.
fn mode(session: &Session) -> Mode {
    Mode {
        protocol: session.protocol,
        consistency: session.consistency,
        no_touch: session.no_touch,
        database: session.database,
    }
}

/// True if a command of a transaction has the same result on another node, and does not change the state of
/// the connection there. Other clients use that connection too.
fn may_be_forwarded(found: Found) -> bool {
    is_on_keys(found) || matches!(found.spec.name, "ping" | "echo" | "time" | "publish")
}

/// True if a command works on keys, and not on the connection or the node.
fn is_on_keys(found: Found) -> bool {
    matches!(found.handler, Handler::Keys(_)) || found.spec.has(flag::SCRIPT)
}

fn first_slot(spec: &CommandSpec, args: &Args<'_>) -> Option<Slot> {
    let mut first = None;
    spec.keys.each(args, &mut |index| {
        first.get_or_insert_with(|| Slot::of_key(args.at(index)));
    });
    first
}

/// Encodes a request as a RESP array.
fn raw(args: &Args<'_>) -> Vec<u8> {
    match args.raw() {
        [] => Request::copy(args).args().raw().to_vec(),
        raw => raw.to_vec(),
    }
}

/// True if a command may wait for keys.
fn waits(spec: &CommandSpec, args: &Args<'_>) -> bool {
    // A key or group with this name only costs a connection.
    let blocks = || args.from(1).any(|word| word.eq_ignore_ascii_case(b"block"));
    spec.has(flag::BLOCKING) && (!spec.name.starts_with("xread") || blocks())
}
