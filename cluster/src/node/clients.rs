//! The client registry, used by CLIENT LIST, CLIENT KILL and CLIENT PAUSE.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use dashmap::DashMap;
use parking_lot::Mutex;
use rustidocs_runtime::time::Instant;
use tokio::sync::{oneshot, watch};

use super::traffic::{ClientTraffic, Traffic};
use crate::acl::user::{AclUser, DEFAULT};
use crate::pubsub::Subscriber;
use crate::pubsub::outbox::Outbox;

/// A predicate on a user's permissions.
pub type PermissionCheck = Box<dyn Fn(&AclUser) -> bool + Send>;

/// Client state that is visible to other connections.
pub struct ClientInfo {
    /// The client ID. IDs are unique and increase monotonically while the node is running.
    pub id: u64,
    /// Address of the client.
    pub peer: SocketAddr,
    /// The local address the client connected to.
    pub local: SocketAddr,
    /// The socket path for Unix socket clients, whose `peer` is the loopback address.
    pub unix_socket: OnceLock<String>,
    /// True if the connection is encrypted.
    pub encrypted: bool,
    /// Connection time, in Unix milliseconds.
    pub since_ms: u64,
    /// Last request time, in Unix milliseconds.
    pub last_ms: AtomicU64,
    /// The client's username.
    pub user: Mutex<Vec<u8>>,
    /// The client's subscriptions. Their permissions are rechecked when the client's ACL user changes.
    pub subscriber: Mutex<Weak<Subscriber>>,
    /// Set while a request is blocked, so that the request's permissions can be rechecked when the user
    /// changes.
    pub may_wait: Mutex<Option<PermissionCheck>>,
    /// The name set by CLIENT SETNAME.
    pub name: Mutex<String>,
    /// Library name and version (CLIENT SETINFO).
    pub library: Mutex<(String, String)>,
    /// The selected database index.
    pub database: AtomicUsize,
    /// True if CLIENT NO-EVICT is enabled.
    pub no_evict: AtomicBool,
    /// True if CLIENT TRACKING is enabled.
    pub tracks: AtomicBool,
    /// ID of the client that this client's tracking messages are redirected to, or 0 if there is no redirect.
    pub redirect: AtomicU64,
    /// True if the redirect target had already disconnected when a message was sent.
    pub redirect_is_broken: AtomicBool,
    /// Number of BCAST prefixes.
    pub prefixes: AtomicUsize,
    /// Outgoing push messages.
    pub outbox: Arc<Outbox>,
    /// The channel used by CLIENT UNBLOCK, set while the client is blocked on keys. Sending true makes the
    /// blocked command return an error.
    pub unblock: Mutex<Option<oneshot::Sender<bool>>>,
    /// True while the client is blocked on something other than keys: replicas, the disk, another node, or a
    /// pause.
    pub waits: AtomicBool,
    /// True if the client is in MONITOR mode.
    pub monitors: AtomicBool,
    /// True if this connection streams the log to a replica.
    pub is_replica: AtomicBool,
    /// True if the client has sent CLIENT CAPA REDIRECT.
    pub follows_redirects: AtomicBool,
    /// True if the client is in READONLY mode.
    pub readonly: AtomicBool,
    /// True if CLIENT NO-TOUCH is enabled.
    pub no_touch: AtomicBool,
    /// Byte and request counters.
    pub traffic: ClientTraffic,
    /// Size of running and pending requests, in bytes.
    pub input_bytes: AtomicUsize,
    /// Reply bytes not yet written to the socket.
    pub unsent_bytes: AtomicUsize,
    /// Size of the MULTI queue, in bytes.
    pub queued_bytes: AtomicUsize,
    /// Number of watched keys.
    pub watched: AtomicUsize,
    /// Number of requests queued since MULTI, or -1 if no transaction is open.
    pub queued: AtomicI64,
    /// Subscription counts for channels, patterns and sharded channels.
    pub listens: [AtomicUsize; 3],
    /// True if the client uses RESP3.
    pub resp3: AtomicBool,
    /// Table index of the last command or subcommand, plus one.
    pub last_command: AtomicUsize,
}

impl ClientInfo {
    /// True if the client has any subscriptions.
    pub fn is_subscribed(&self) -> bool {
        self.listens.iter().any(|count| count.load(Ordering::Relaxed) > 0)
    }

    /// The peer address as shown by CLIENT LIST.
    pub fn address(&self) -> String {
        self.unix_socket.get().map_or_else(|| self.peer.to_string(), |path| format!("{path}:0"))
    }

    /// The local address as shown by CLIENT LIST.
    pub fn local_address(&self) -> String {
        self.unix_socket.get().map_or_else(|| self.local.to_string(), |path| format!("{path}:0"))
    }

    /// Size of pending replies and messages, in bytes.
    pub fn output_bytes(&self) -> usize {
        self.unsent_bytes.load(Ordering::Relaxed) + self.outbox.bytes()
    }

    /// Total size of buffered requests, replies and messages, in bytes.
    pub fn memory(&self) -> usize {
        self.input_bytes.load(Ordering::Relaxed)
            + self.queued_bytes.load(Ordering::Relaxed)
            + self.output_bytes()
    }

    /// True if the client is blocked for any reason.
    pub fn is_waiting(&self) -> bool {
        self.waits.load(Ordering::Relaxed) || self.is_blocked()
    }

    /// The REDIRECT ID reported to clients: 0 if none, -1 if tracking is off.
    pub fn redirect_id(&self) -> i64 {
        if self.tracks.load(Ordering::Relaxed) { self.redirect.load(Ordering::Relaxed) as i64 } else { -1 }
    }

    /// True if the client is blocked on keys.
    pub fn is_blocked(&self) -> bool {
        self.unblock.lock().is_some()
    }
}

/// A pause requested with CLIENT PAUSE.
#[derive(Debug, Clone, Copy)]
pub struct ClientPause {
    /// The time at which the pause ends, unless it is lifted earlier.
    pub until: Instant,
    /// True if reads are paused too.
    pub all: bool,
}

/// The node's connected clients.
#[derive(Default)]
pub struct Clients {
    by_id: DashMap<u64, Arc<ClientInfo>, foldhash::fast::RandomState>,
    last_id: AtomicU64,
    count: AtomicUsize,
    /// Traffic from disconnected clients. The lock ensures each client is counted exactly once.
    gone: Mutex<Traffic>,
    pausing: AtomicBool,
    pause: watch::Sender<Option<ClientPause>>,
}

impl Clients {
    /// Registers a client.
    pub fn add(&self, peer: SocketAddr, local: SocketAddr, encrypted: bool, now_ms: u64) -> Arc<ClientInfo> {
        let id = self.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        let client = Arc::new(ClientInfo {
            id,
            peer,
            local,
            unix_socket: OnceLock::new(),
            encrypted,
            since_ms: now_ms,
            last_ms: AtomicU64::new(now_ms),
            user: Mutex::new(DEFAULT.to_vec()),
            subscriber: Mutex::default(),
            may_wait: Mutex::default(),
            name: Mutex::default(),
            library: Mutex::default(),
            database: AtomicUsize::new(0),
            no_evict: AtomicBool::new(false),
            tracks: AtomicBool::new(false),
            redirect: AtomicU64::new(0),
            redirect_is_broken: AtomicBool::new(false),
            prefixes: AtomicUsize::new(0),
            outbox: Arc::new(Outbox::new(id)),
            unblock: Mutex::new(None),
            waits: AtomicBool::new(false),
            monitors: AtomicBool::new(false),
            is_replica: AtomicBool::new(false),
            follows_redirects: AtomicBool::new(false),
            readonly: AtomicBool::new(false),
            no_touch: AtomicBool::new(false),
            traffic: ClientTraffic::default(),
            input_bytes: AtomicUsize::new(0),
            unsent_bytes: AtomicUsize::new(0),
            queued_bytes: AtomicUsize::new(0),
            watched: AtomicUsize::new(0),
            queued: AtomicI64::new(-1),
            listens: Default::default(),
            resp3: AtomicBool::new(false),
            last_command: AtomicUsize::new(0),
        });
        self.by_id.insert(id, Arc::clone(&client));
        self.count.fetch_add(1, Ordering::Relaxed);
        client
    }

    /// Removes a client.
    pub fn remove(&self, id: u64) {
        #[cfg(feature = "sim")]
        if rustidocs_runtime::sim::trigger_bug("client-not-forgotten") {
            return;
        }
        let mut gone = self.gone.lock();
        if let Some((_, client)) = self.by_id.remove(&id) {
            *gone = gone.plus(client.traffic.total());
            self.count.fetch_sub(1, Ordering::Relaxed);
        }
    }

    /// Total client traffic since startup.
    pub fn traffic(&self) -> Traffic {
        let gone = self.gone.lock();
        self.by_id.iter().fold(*gone, |sum, client| sum.plus(client.traffic.total()))
    }

    /// Looks up a client by ID.
    pub fn get(&self, id: u64) -> Option<Arc<ClientInfo>> {
        self.by_id.get(&id).map(|client| Arc::clone(&client))
    }

    /// Returns the number of clients.
    pub(crate) fn len(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    /// All clients, ordered by ID.
    pub fn all(&self) -> Vec<Arc<ClientInfo>> {
        let mut all: Vec<_> = self.by_id.iter().map(|client| Arc::clone(&client)).collect();
        all.sort_unstable_by_key(|client| client.id);
        all
    }

    /// Pauses commands until the given time. If a pause is already active, the two are merged: the later end
    /// time is used, and reads are paused if either pause applies to reads.
    pub fn pause(&self, until: Instant, all: bool) {
        self.pause.send_modify(|pause| {
            let old = pause.filter(|old| old.until > Instant::now());
            let until = old.map_or(until, |old| old.until.max(until));
            *pause = Some(ClientPause { until, all: all || old.is_some_and(|old| old.all) });
        });
        self.pausing.store(true, Ordering::Release);
    }

    /// Ends a pause.
    pub fn unpause(&self) {
        self.pausing.store(false, Ordering::Release);
        self.pause.send_replace(None);
    }

    /// The active pause, if any.
    #[inline]
    pub fn current_pause(&self) -> Option<ClientPause> {
        if !self.pausing.load(Ordering::Acquire) {
            return None;
        }
        let paused = *self.pause.borrow();
        if paused.is_none_or(|paused| paused.until <= Instant::now()) {
            self.pausing.store(false, Ordering::Release);
        }
        paused
    }

    /// Subscribes to pause changes.
    pub(crate) fn watch_pause(&self) -> watch::Receiver<Option<ClientPause>> {
        self.pause.subscribe()
    }
}
