//! The session: the state that a connection keeps between requests.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use persistence::Generation;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{PROXY_BATCH_REQUESTS_MAX, TRANSFER_WAIT_MS};
use shared::resp::Protocol;
use shared::slot::Slot;

use super::command::Found;
use super::scripting::slow::Slow;
use super::tracking::Tracking;
use crate::acl::user::User;
use crate::command::Request;
use crate::commit::route::ClientFlags;
use crate::config::Consistency;
use crate::keyspace::Keyspace;
use crate::keyspace::database::Database;
use crate::keyspace::watch::WatchFlag;
use crate::node::clients::Client;
use crate::proxy::claim::Written;
use crate::proxy::dedicated_request::RemoteWatch;
use crate::proxy::forwarded_session::ForwardedSession;
use crate::pubsub::{Scope, Subscription};

/// The state that a connection keeps between requests. Only its own task uses it.
pub struct Session {
    /// The facts that other connections can see.
    pub client: Arc<Client>,
    /// The protocol that it uses.
    pub protocol: Protocol,
    /// True if it gave the password, or no password is set.
    pub authenticated: bool,
    /// Its user, unless that one may do everything. [`super::access`] keeps it up to date.
    pub rights: Option<Arc<User>>,
    /// The version of the users from which `rights` is; 0 before the first batch.
    pub users_version: u64,
    /// True if it does the node's own work, and so has all rights.
    pub is_internal: bool,
    /// Its subscriptions. The first SUBSCRIBE creates this, and RESET removes it.
    pub subscription: Option<Subscription>,
    /// Set if it has new subscriptions since its last batch. Its replies wait until other nodes know this
    /// version of this node's subscriptions.
    pub new_subscriptions: Option<u64>,
    /// Requests queued since MULTI.
    pub transaction: Option<Transaction>,
    /// The time of the DEBUG SLEEPs in the running transaction.
    pub sleep_after_exec: Option<Duration>,
    /// Keys it watches.
    pub watch: Watch,
    /// The generation with its last write, for WAITAOF.
    pub generation: Option<Generation>,
    /// Number of promotions of the node at that time. If it has grown, those writes may be lost.
    pub promotions: u64,
    /// CLIENT REPLY.
    pub replies: Replies,
    /// ASKING, which is valid for the next command, and READONLY.
    pub flags: ClientFlags,
    /// CLIENT CONSISTENCY. Without it, the setting `consistency` holds.
    pub asked_consistency: Option<Consistency>,
    /// The consistency of the running batch.
    pub consistency: Consistency,
    /// Time since which its request waits for a slot in transfer.
    pub waiting_since: Option<Instant>,
    /// The time at which the request began to wait for keys.
    pub(super) blocked_since: Option<Instant>,
    /// Set if another node forwards requests over this connection (CLIENT PROXY).
    pub forwarded: Option<Box<ForwardedSession>>,
    /// True if its requests are forwarded whatever `cluster-proxy` says, because it cannot follow MOVED.
    pub always_forwards: bool,
    /// Its writes on other nodes. WAIT and WAITAOF ask these nodes.
    pub written: Written,
    /// Largest number of its requests that are forwarded together.
    pub forwarded_together_max: usize,
    /// Its database. [`Session::select`] changes it.
    pub database: Database,
    /// Set while its request, a slow script, is started on a thread of its own.
    pub slow_script: Option<Slow>,
    /// CLIENT NO-TOUCH: its reads do not count as use of a key.
    pub no_touch: bool,
    /// The options of REPLCONF.
    pub snapshot: SnapshotOptions,
    /// Set after CLIENT TRACKING ON.
    pub tracking: Option<Tracking>,
}

/// The state of CLIENT REPLY: whether the client gets the reply of the running request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Replies {
    /// It gets the reply.
    On,
    /// It gets neither this reply nor later ones.
    Off,
    /// It does not get this reply, but the next one.
    Skip,
    /// This is CLIENT REPLY SKIP, which has no reply. The next request has none either.
    SkipNext,
}

/// The options of REPLCONF, for the next SYNC.
#[derive(Debug, Clone, Copy, Default)]
pub struct SnapshotOptions {
    /// True if the client wants a snapshot, and no later writes.
    pub rdb_only: bool,
    /// True if the snapshot is to have functions, but no keys.
    pub functions_only: bool,
}

/// Requests between MULTI and EXEC.
#[derive(Default)]
pub struct Transaction {
    /// The requests, in their order.
    pub queue: Vec<(Found, Request)>,
    /// Size of the requests, bytes.
    pub bytes: usize,
    /// The database after the last queued SELECT that will succeed.
    pub database: Option<Database>,
    /// True if a request was refused. EXEC will then refuse all.
    pub failed: bool,
}

/// The keys of a WATCH.
#[derive(Default)]
pub struct Watch {
    /// Set when one of them was changed.
    pub flag: WatchFlag,
    /// The stored keys.
    pub keys: Vec<Box<[u8]>>,
    /// Watched keys on another node.
    pub remote: Option<RemoteWatch>,
}

impl Watch {
    /// Ends the WATCH.
    pub fn end(&mut self, keyspace: &Keyspace) {
        for key in self.keys.drain(..) {
            keyspace.lock(Slot::of_key(&key).partition()).watched.unwatch(&key, &self.flag);
        }
        self.flag = WatchFlag::default();
        self.remote = None;
    }
}

impl Session {
    /// Records that a write will be in this generation. Each range is logged on its own, so a later write in
    /// another range may be in an earlier generation.
    pub fn wrote(&mut self, generation: Generation, promotions: u64) {
        let before = self.generation.filter(|_| self.promotions == promotions);
        (self.generation, self.promotions) = (before.max(Some(generation)), promotions);
    }

    /// The session of a new connection.
    pub fn new(client: Arc<Client>, authenticated: bool) -> Session {
        Session {
            client,
            protocol: Protocol::Resp2,
            authenticated,
            rights: None,
            users_version: 0,
            is_internal: false,
            subscription: None,
            new_subscriptions: None,
            transaction: None,
            sleep_after_exec: None,
            watch: Watch::default(),
            generation: None,
            promotions: 0,
            replies: Replies::On,
            flags: ClientFlags::default(),
            asked_consistency: None,
            consistency: Consistency::One,
            waiting_since: None,
            blocked_since: None,
            forwarded: None,
            always_forwards: false,
            written: Written::default(),
            forwarded_together_max: PROXY_BATCH_REQUESTS_MAX,
            database: Database::FIRST,
            slow_script: None,
            no_touch: false,
            snapshot: SnapshotOptions::default(),
            tracking: None,
        }
    }

    /// Updates the facts that other clients see, after a batch of requests. `last_command` is a row of the
    /// table plus one, or 0 if no command ran.
    #[inline]
    pub(super) fn show(&self, now_ms: u64, last_command: usize) {
        let client = &self.client;
        client.last_ms.store(now_ms, Ordering::Relaxed);
        if last_command != 0 {
            client.last_command.store(last_command, Ordering::Relaxed);
        }
        let queued = self.transaction.as_ref().map_or(-1, |transaction| transaction.queue.len() as i64);
        client.queued.store(queued, Ordering::Relaxed);
        client.queued_bytes.store(self.transaction.as_ref().map_or(0, |it| it.bytes), Ordering::Relaxed);
        client.watched.store(self.watch.keys.len(), Ordering::Relaxed);
        client.resp3.store(self.protocol == Protocol::Resp3, Ordering::Relaxed);
        if let Some(subscription) = &self.subscription {
            for (count, scope) in client.listens.iter().zip([Scope::Channel, Scope::Pattern, Scope::Shard]) {
                count.store(subscription.names(scope).len(), Ordering::Relaxed);
            }
        }
    }

    /// Records that a request has ended, with or without a reply.
    #[inline]
    pub fn replied(&mut self) {
        self.blocked_since = None;
        self.replies = match self.replies {
            Replies::SkipNext => Replies::Skip,
            Replies::Skip => Replies::On,
            on_or_off => on_or_off,
        };
    }

    /// True if no request may wait on this connection. Another node forwards requests of several clients over
    /// it, and asks again instead.
    pub fn never_blocks(&self) -> bool {
        self.forwarded.as_ref().is_some_and(|forwarded| forwarded.is_shared())
    }

    /// The time until which the request may wait for a slot in transfer. `None` if that has passed.
    pub fn waits_for_transfer(&mut self) -> Option<Instant> {
        let since = *self.waiting_since.get_or_insert_with(Instant::now);
        let until = since + Duration::from_millis(TRANSFER_WAIT_MS);
        (Instant::now() < until).then_some(until)
    }

    /// Changes its database.
    pub fn select(&mut self, database: Database) {
        self.database = database;
        self.client.database.store(database.number(), Ordering::Relaxed);
    }

    /// The database in which its next request will run, also if that is queued.
    pub fn next_database(&self) -> Database {
        self.transaction.as_ref().and_then(|transaction| transaction.database).unwrap_or(self.database)
    }

    /// Turns CLIENT TRACKING off.
    pub fn stop_tracking(&mut self) {
        self.tracking = None;
        self.client.tracks.store(false, Ordering::Relaxed);
        self.client.redirect_is_broken.store(false, Ordering::Relaxed);
        self.client.prefixes.store(0, Ordering::Relaxed);
    }

    /// True if it has any subscription.
    pub fn subscribed(&self) -> bool {
        self.subscription.as_ref().is_some_and(|subscription| subscription.count() > 0)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, SocketAddr};

    use persistence::{Config, Store};
    use rustidocs_runtime::testing::TempFolder;

    use super::*;
    use crate::node::clients::Clients;

    #[test]
    fn what_was_written_is_in_the_latest_generation_of_all_that_was() {
        let folder = TempFolder::new("session");
        let (store, _) = Store::open(&Config::new(folder.path()), &()).unwrap();
        let (mut writer, _syncer) = store.drivers().unwrap();
        let mut next = || {
            writer.step().unwrap();
            store.generation()
        };
        let (first, second) = (next(), next());
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 1));
        let mut session = Session::new(Clients::default().add(address, address, false, 0), true);
        session.wrote(second, 1);
        // This write is in a range that the writer had not reached yet.
        session.wrote(first, 1);
        assert_eq!((session.generation, session.promotions), (Some(second), 1));
        // The node was promoted again, so earlier generations do not count any more.
        session.wrote(first, 2);
        assert_eq!((session.generation, session.promotions), (Some(first), 2));
    }
}
