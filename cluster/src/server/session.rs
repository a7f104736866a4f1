//! Per-connection state that persists between requests.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use persistence::Generation;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{PROXY_BATCH_REQUESTS_MAX, TRANSFER_WAIT_MS};
use shared::resp::Protocol;
use shared::slot::Slot;

use super::command::ResolvedCommand;
use super::scripting::slow::SlowScriptGuard;
use super::tracking::Tracking;
use crate::acl::user::AclUser;
use crate::command::OwnedRequest;
use crate::commit::route::ClientFlags;
use crate::config::Consistency;
use crate::keyspace::Keyspace;
use crate::keyspace::cold::Loaded;
use crate::keyspace::database::Database;
use crate::keyspace::watch::WatchFlag;
use crate::node::Node;
use crate::node::clients::ClientInfo;
use crate::proxy::dedicated_request::RemoteWatch;
use crate::proxy::forwarded_session::ForwardedSession;
use crate::proxy::forwarded_wait::ForwardedWrites;
use crate::pubsub::{Subscription, SubscriptionKind};

/// Connection state that persists between requests. Used only by the connection's task.
pub struct Session {
    /// State visible to other connections.
    pub client: Arc<ClientInfo>,
    /// The protocol in use.
    pub protocol: Protocol,
    /// True if the client has authenticated or no password is set.
    pub authenticated: bool,
    /// The session's user, or `None` if the user has no restrictions. Kept up to date by [`super::access`].
    pub rights: Option<Arc<AclUser>>,
    /// The user table version that `rights` was loaded from; 0 before the first batch.
    pub users_version: u64,
    /// True for internal sessions, which have full permissions.
    pub is_internal: bool,
    /// Subscriptions. Created by the first SUBSCRIBE and removed by RESET.
    pub subscription: Option<Subscription>,
    /// Set if subscriptions were added since the last batch. Replies wait until other nodes have this
    /// subscription version.
    pub new_subscriptions: Option<u64>,
    /// Set if sharded subscriptions were added on a replica since the last batch. Replies wait until this
    /// request to relay the channels is completed.
    pub relay_request: Option<u64>,
    /// Requests queued since MULTI.
    pub transaction: Option<Transaction>,
    /// Total DEBUG SLEEP time in the current transaction.
    pub sleep_after_exec: Option<Duration>,
    /// Watched keys.
    pub watch: Watch,
    /// The generation containing the last write, for WAITAOF.
    pub generation: Option<Generation>,
    /// The node's promotion count at the time of the last write. If the count has since increased, the
    /// session's writes may have been lost.
    pub promotions: u64,
    /// The mode set by CLIENT REPLY.
    pub replies: ReplyMode,
    /// ASKING (valid for the next command) and READONLY.
    pub flags: ClientFlags,
    /// The level set by CLIENT CONSISTENCY. Defaults to the `consistency` setting.
    pub asked_consistency: Option<Consistency>,
    /// The consistency level of every request in the current batch. A new level takes effect in the next
    /// batch.
    pub consistency: Consistency,
    /// Set by a request that changes something that is read once per batch: the consistency level or
    /// the configuration. Later requests then run in a new batch.
    pub ends_batch: bool,
    /// When the request started waiting for a slot transfer.
    pub waiting_since: Option<Instant>,
    /// The time at which the request started blocking on keys.
    pub(super) blocked_since: Option<Instant>,
    /// Set if another node forwards requests over this connection (CLIENT PROXY).
    pub forwarded: Option<Box<ForwardedSession>>,
    /// True to forward requests regardless of `cluster-proxy`, for clients that cannot follow MOVED.
    pub always_forwards: bool,
    /// Tracks writes that were executed on other nodes, for use by WAIT and WAITAOF.
    pub written: ForwardedWrites,
    /// Maximum number of requests per forwarded batch.
    pub forwarded_together_max: usize,
    /// The current database, set by [`Session::select`].
    pub database: Database,
    /// Set while a slow script is being started on a dedicated thread.
    pub slow_script: Option<SlowScriptGuard>,
    /// The cold values that were read for the next request.
    pub(super) loaded: Option<Vec<Loaded>>,
    /// CLIENT NO-TOUCH: reads do not count as key accesses.
    pub no_touch: bool,
    /// REPLCONF options.
    pub snapshot: SnapshotOptions,
    /// Set after CLIENT TRACKING ON.
    pub tracking: Option<Tracking>,
}

/// CLIENT REPLY state: whether the current request receives a reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplyMode {
    /// Send the reply.
    On,
    /// Suppress this and all later replies.
    Off,
    /// Suppress this reply only.
    Skip,
    /// Suppress the replies to this CLIENT REPLY SKIP and the next request.
    SkipNext,
}

/// REPLCONF options for the next SYNC.
#[derive(Debug, Clone, Copy, Default)]
pub struct SnapshotOptions {
    /// True if the client requested only a snapshot, without the subsequent stream of writes.
    pub rdb_only: bool,
    /// True if the client has described itself as a replica does, and therefore expects a stream of writes.
    pub is_replica: bool,
    /// True if the snapshot should contain functions but no keys.
    pub functions_only: bool,
}

/// Requests between MULTI and EXEC.
#[derive(Default)]
pub struct Transaction {
    /// The requests, in order.
    pub queue: Vec<(ResolvedCommand, OwnedRequest)>,
    /// Total request size, in bytes.
    pub bytes: usize,
    /// The database selected by the last valid SELECT in the queue.
    pub database: Option<Database>,
    /// True if a request was rejected while being queued, in which case EXEC aborts the transaction.
    pub failed: bool,
}

/// The watched keys.
#[derive(Default)]
pub struct Watch {
    /// Set when any watched key changes.
    pub flag: WatchFlag,
    /// The watched keys, in the form in which they are stored.
    pub keys: Vec<Box<[u8]>>,
    /// Watched keys on another node.
    pub remote: Option<RemoteWatch>,
}

impl Watch {
    /// Unwatches all keys.
    pub fn clear(&mut self, node: &Arc<Node>) {
        if self.keys.is_empty() && self.remote.is_none() {
            return self.flag.store(false, Ordering::Release);
        }
        let Watch { flag, keys, .. } = std::mem::take(self);
        let must_wait = !keys.is_empty() && node.scripts.has_slow_script();
        let unwatch = move |keyspace: &Keyspace| {
            keys.iter()
                .for_each(|key| keyspace.lock(Slot::for_key(key).partition()).watched.unwatch(key, &flag));
        };
        if !must_wait {
            return unwatch(&node.keyspace);
        }
        // The script may be holding the locks.
        let later = Arc::clone(node);
        node.workers.spawn(async move {
            later.scripts.wait_idle().await;
            unwatch(&later.keyspace);
        });
    }
}

impl Session {
    /// Records a write's generation. Ranges are logged independently, so a later write to another range may
    /// land in an earlier generation.
    pub fn record_write(&mut self, generation: Generation, promotions: u64) {
        let before = self.generation.filter(|_| self.promotions == promotions);
        self.generation = before.max(Some(generation));
        self.promotions = promotions;
    }

    /// Creates a session for a new connection.
    pub fn new(client: Arc<ClientInfo>, authenticated: bool) -> Session {
        Session {
            client,
            protocol: Protocol::Resp2,
            authenticated,
            rights: None,
            users_version: 0,
            is_internal: false,
            subscription: None,
            new_subscriptions: None,
            relay_request: None,
            transaction: None,
            sleep_after_exec: None,
            watch: Watch::default(),
            generation: None,
            promotions: 0,
            replies: ReplyMode::On,
            flags: ClientFlags::default(),
            asked_consistency: None,
            consistency: Consistency::One,
            ends_batch: false,
            waiting_since: None,
            blocked_since: None,
            forwarded: None,
            always_forwards: false,
            written: ForwardedWrites::default(),
            forwarded_together_max: PROXY_BATCH_REQUESTS_MAX,
            database: Database::FIRST,
            slow_script: None,
            loaded: None,
            no_touch: false,
            snapshot: SnapshotOptions::default(),
            tracking: None,
        }
    }

    /// Updates the state visible to other clients after a batch. `last_command` is the table row plus one, or
    /// 0 if no command ran.
    #[inline]
    pub(super) fn update_client_info(&self, now_ms: u64, last_command: usize) {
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
            for (count, scope) in client.listens.iter().zip(SubscriptionKind::ALL) {
                count.store(subscription.names(scope).len(), Ordering::Relaxed);
            }
        }
    }

    /// Marks a request as finished, whether or not a reply was sent.
    #[inline]
    pub fn finish_request(&mut self) {
        self.blocked_since = None;
        self.replies = match self.replies {
            ReplyMode::SkipNext => ReplyMode::Skip,
            ReplyMode::Skip => ReplyMode::On,
            on_or_off => on_or_off,
        };
    }

    /// True if requests must not block because another node shares this connection among several clients.
    /// That node retries the requests instead.
    pub fn never_blocks(&self) -> bool {
        self.forwarded.as_ref().is_some_and(|forwarded| forwarded.is_shared())
    }

    /// The request's deadline for waiting on a slot transfer, or `None` if it has passed.
    pub fn transfer_deadline(&mut self) -> Option<Instant> {
        let since = *self.waiting_since.get_or_insert_with(Instant::now);
        let until = since + Duration::from_millis(TRANSFER_WAIT_MS);
        (Instant::now() < until).then_some(until)
    }

    /// Sets the consistency level for later requests. `None` selects the `consistency` setting.
    pub fn set_consistency(&mut self, level: Option<Consistency>) {
        self.asked_consistency = level;
        self.ends_batch = true;
    }

    /// Returns the flags that requests are routed by. READONLY applies only at consistency level ONE.
    #[inline]
    pub fn routing_flags(&self) -> ClientFlags {
        let readonly = self.flags.readonly && self.consistency == Consistency::One;
        ClientFlags { readonly, ..self.flags }
    }

    /// Selects a database.
    pub fn select(&mut self, database: Database) {
        self.database = database;
        self.client.database.store(database.number(), Ordering::Relaxed);
    }

    /// Returns the database that the next request will run in, taking into account any SELECT queued in a
    /// transaction.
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

    /// True if the session has any subscriptions.
    pub fn is_subscribed(&self) -> bool {
        self.subscription.as_ref().is_some_and(|subscription| subscription.count() > 0)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, SocketAddr};

    use persistence::{Config, Store};
    use rustidocs_runtime::testing::TestDir;

    use super::*;
    use crate::node::clients::Clients;

    #[test]
    fn tracks_latest_write_generation() {
        let folder = TestDir::new("session");
        let (store, _) = Store::open(&Config::new(folder.path()), &()).unwrap();
        let (mut writer, _syncer) = store.drivers().unwrap();
        let mut next = || {
            writer.step().unwrap();
            store.generation()
        };
        let first = next();
        let second = next();
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 1));
        let mut session = Session::new(Clients::default().add(address, address, false, 0), true);
        session.record_write(second, 1);
        // This write is in a range that the writer had not reached yet.
        session.record_write(first, 1);
        assert_eq!((session.generation, session.promotions), (Some(second), 1));
        // The node was promoted again, so earlier generations no longer count.
        session.record_write(first, 2);
        assert_eq!((session.generation, session.promotions), (Some(first), 2));
    }
}
