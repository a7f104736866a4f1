//! The registry of clients: for CLIENT LIST, CLIENT KILL and CLIENT PAUSE.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use dashmap::DashMap;
use parking_lot::Mutex;
use rustidocs_runtime::time::Instant;
use tokio::sync::{oneshot, watch};

use super::traffic::{ClientTraffic, Traffic};
use crate::acl::user::{DEFAULT, User};
use crate::pubsub::Subscriber;
use crate::pubsub::outbox::Outbox;

/// A test of the rights of a user.
pub type UserTest = Box<dyn Fn(&User) -> bool + Send>;

/// The facts about a client that other connections can see.
pub struct Client {
    /// Unique and ascending while the node runs.
    pub id: u64,
    /// Address of the client.
    pub peer: SocketAddr,
    /// Address of the node that the client connected to.
    pub local: SocketAddr,
    /// Path of the Unix socket, if it came that way. `peer` is then the loopback address.
    pub unix_socket: OnceLock<String>,
    /// True if its connection is encrypted.
    pub encrypted: bool,
    /// Time of the connection, Unix milliseconds.
    pub since_ms: u64,
    /// Time of its last request, Unix milliseconds.
    pub last_ms: AtomicU64,
    /// The name of its user.
    pub user: Mutex<Vec<u8>>,
    /// Its subscriptions, so that they can be checked when its user changes.
    pub subscriber: Mutex<Weak<Subscriber>>,
    /// Set while a request of it waits, for the same reason: tells if a user may make that request.
    pub may_wait: Mutex<Option<UserTest>>,
    /// CLIENT SETNAME.
    pub name: Mutex<String>,
    /// CLIENT SETINFO: name and version of its library.
    pub library: Mutex<(String, String)>,
    /// The number of its database.
    pub database: AtomicUsize,
    /// CLIENT NO-EVICT.
    pub no_evict: AtomicBool,
    /// CLIENT TRACKING.
    pub tracks: AtomicBool,
    /// The id of the client that gets its messages of tracking; 0 if it gets them itself.
    pub redirect: AtomicU64,
    /// True if that client was gone when there was a message.
    pub redirect_is_broken: AtomicBool,
    /// Number of its prefixes of BCAST.
    pub prefixes: AtomicUsize,
    /// Messages pushed to it.
    pub outbox: Arc<Outbox>,
    /// Set while the client waits for keys. CLIENT UNBLOCK sends through it; true answers with an error.
    pub unblock: Mutex<Option<oneshot::Sender<bool>>>,
    /// True while it waits for something else than keys: replicas, the disk, another node, or a pause.
    pub waits: AtomicBool,
    /// MONITOR.
    pub monitors: AtomicBool,
    /// True if a replica gets the log over this connection.
    pub is_replica: AtomicBool,
    /// CLIENT CAPA REDIRECT.
    pub follows_redirects: AtomicBool,
    /// READONLY.
    pub readonly: AtomicBool,
    /// CLIENT NO-TOUCH.
    pub no_touch: AtomicBool,
    /// Its bytes and requests so far.
    pub traffic: ClientTraffic,
    /// Bytes of its running requests, and of those that have not run yet.
    pub input_bytes: AtomicUsize,
    /// Bytes of replies that its socket has not taken yet.
    pub unsent_bytes: AtomicUsize,
    /// Bytes of the requests queued after MULTI.
    pub queued_bytes: AtomicUsize,
    /// Number of keys that it watches.
    pub watched: AtomicUsize,
    /// Number of requests queued after MULTI; -1 without MULTI.
    pub queued: AtomicI64,
    /// Number of its subscriptions to channels, patterns and sharded channels.
    pub listens: [AtomicUsize; 3],
    /// True if it uses RESP3.
    pub resp3: AtomicBool,
    /// The row of its last command or subcommand, plus one.
    pub last_command: AtomicUsize,
}

impl Client {
    /// True if it has any subscription.
    pub fn subscribed(&self) -> bool {
        self.listens.iter().any(|count| count.load(Ordering::Relaxed) > 0)
    }

    /// Its address as CLIENT LIST shows it.
    pub fn address(&self) -> String {
        self.unix_socket.get().map_or_else(|| self.peer.to_string(), |path| format!("{path}:0"))
    }

    /// The address that it connected to, in the same form.
    pub fn local_address(&self) -> String {
        self.unix_socket.get().map_or_else(|| self.local.to_string(), |path| format!("{path}:0"))
    }

    /// Bytes of replies and messages that wait for it.
    pub fn output_bytes(&self) -> usize {
        self.unsent_bytes.load(Ordering::Relaxed) + self.outbox.bytes()
    }

    /// Bytes of all its requests, replies and messages that the node holds.
    pub fn memory(&self) -> usize {
        self.input_bytes.load(Ordering::Relaxed)
            + self.queued_bytes.load(Ordering::Relaxed)
            + self.output_bytes()
    }

    /// True if its request waits, for keys or for something else.
    pub fn is_waiting(&self) -> bool {
        self.waits.load(Ordering::Relaxed) || self.blocked()
    }

    /// The id of REDIRECT as clients see it: 0 without one, and -1 without tracking.
    pub fn redirection(&self) -> i64 {
        if self.tracks.load(Ordering::Relaxed) { self.redirect.load(Ordering::Relaxed) as i64 } else { -1 }
    }

    /// True if it waits for keys.
    pub fn blocked(&self) -> bool {
        self.unblock.lock().is_some()
    }
}

/// A CLIENT PAUSE.
#[derive(Debug, Clone, Copy)]
pub struct Paused {
    /// End of the pause, unless it is lifted before.
    pub until: Instant,
    /// True if reads are held back too.
    pub all: bool,
}

/// All clients of a node.
pub struct Clients {
    by_id: DashMap<u64, Arc<Client>, foldhash::fast::RandomState>,
    last_id: AtomicU64,
    count: AtomicUsize,
    /// The traffic of the clients that have left. Its lock keeps a client from being counted twice or never.
    gone: Mutex<Traffic>,
    pausing: AtomicBool,
    pause: watch::Sender<Option<Paused>>,
}

impl Default for Clients {
    fn default() -> Clients {
        Clients {
            by_id: DashMap::default(),
            last_id: AtomicU64::new(0),
            count: AtomicUsize::new(0),
            gone: Mutex::default(),
            pausing: AtomicBool::new(false),
            pause: watch::Sender::new(None),
        }
    }
}

impl Clients {
    /// Registers a client.
    pub fn add(&self, peer: SocketAddr, local: SocketAddr, encrypted: bool, now_ms: u64) -> Arc<Client> {
        let id = self.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        let client = Arc::new(Client {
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
        if rustidocs_runtime::sim::strikes("client-not-forgotten") {
            return;
        }
        let mut gone = self.gone.lock();
        if let Some((_, client)) = self.by_id.remove(&id) {
            *gone = gone.plus(client.traffic.total());
            self.count.fetch_sub(1, Ordering::Relaxed);
        }
    }

    /// The traffic of all clients since the start.
    pub fn traffic(&self) -> Traffic {
        let gone = self.gone.lock();
        self.by_id.iter().fold(*gone, |sum, client| sum.plus(client.traffic.total()))
    }

    /// The client with this id.
    pub fn get(&self, id: u64) -> Option<Arc<Client>> {
        self.by_id.get(&id).map(|client| Arc::clone(&client))
    }

    /// Number of entries.
    pub fn len(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    /// True if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// All clients, in the order of their ids.
    pub fn all(&self) -> Vec<Arc<Client>> {
        let mut all: Vec<_> = self.by_id.iter().map(|client| Arc::clone(&client)).collect();
        all.sort_unstable_by_key(|client| client.id);
        all
    }

    /// Holds back commands until this time. If a pause is running, the longer time counts, and reads are held
    /// back if one of both does so.
    pub fn pause(&self, until: Instant, all: bool) {
        self.pause.send_modify(|pause| {
            let old = pause.filter(|old| old.until > Instant::now());
            let until = old.map_or(until, |old| old.until.max(until));
            *pause = Some(Paused { until, all: all || old.is_some_and(|old| old.all) });
        });
        self.pausing.store(true, Ordering::Release);
    }

    /// Ends a pause.
    pub fn unpause(&self) {
        self.pausing.store(false, Ordering::Release);
        self.pause.send_replace(None);
    }

    /// The running pause, if there is one.
    #[inline]
    pub fn paused(&self) -> Option<Paused> {
        if !self.pausing.load(Ordering::Acquire) {
            return None;
        }
        let paused = *self.pause.borrow();
        if paused.is_none_or(|paused| paused.until <= Instant::now()) {
            self.pausing.store(false, Ordering::Release);
        }
        paused
    }

    /// A receiver that tells changes of the pause.
    pub(crate) fn pauses(&self) -> watch::Receiver<Option<Paused>> {
        self.pause.subscribe()
    }
}
