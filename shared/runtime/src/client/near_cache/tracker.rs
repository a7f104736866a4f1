//! The tracking connection to one node, and the task that keeps its [`Store`] coherent.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::io::AsyncReadExt;
use tokio::sync::{mpsc, oneshot};

use super::store::{CachedValue, Store};
use crate::client::address::Address;
use crate::client::connection::Dialer;
use crate::task;
use crate::time::{Duration, Instant, sleep_until, timeout};
use shared::limits::{NEAR_CACHE_LEASE_MS, NEAR_CACHE_READS_MAX};
use shared::resp::{Protocol, Value};

const LEASE: Duration = Duration::from_millis(NEAR_CACHE_LEASE_MS);

/// Idle time after which a PING renews the lease.
const PING_AFTER: Duration = Duration::from_millis(NEAR_CACHE_LEASE_MS / 4);

/// Minimum interval between attempts to connect to a node.
const RECONNECT_AFTER: Duration = Duration::from_secs(1);

/// A GET request, or a PING if there is no key. On failure, the reply sender is dropped.
struct ReadRequest {
    key: Option<Box<[u8]>>,
    answer: oneshot::Sender<CachedValue>,
}

/// A handle to the tracking task. The task exits when the handle is dropped or the connection is lost.
pub(super) struct Tracker {
    store: Arc<Mutex<Store>>,
    reads: mpsc::Sender<ReadRequest>,
    started: Instant,
    timeout: Duration,
}

impl Tracker {
    pub(super) fn start(node: Address, dialer: Arc<Dialer>, bytes_max: usize) -> Tracker {
        let (reads, mut queue) = mpsc::channel(NEAR_CACHE_READS_MAX);
        let store = Arc::new(Mutex::new(Store::new(bytes_max)));
        let timeout = dialer.config.connect_deadline + dialer.config.reply_deadline;
        let tracker = Tracker { store: Arc::clone(&store), reads, started: Instant::now(), timeout };
        task::spawn(async move {
            if let Err(error) = run_tracker(&node, &dialer, &store, &mut queue).await {
                tracing::debug!(%node, %error, "the near cache lost its connection to a node");
            }
            store.lock().clear();
        });
        tracker
    }

    /// True if the connection has closed and a reconnect is due.
    pub(super) fn should_reconnect(&self) -> bool {
        self.reads.is_closed() && self.started.elapsed() >= RECONNECT_AFTER
    }

    pub(super) fn cached(&self, key: &[u8]) -> Option<CachedValue> {
        self.store.lock().get(key, Instant::now())
    }

    /// Fetches a key from the node and caches it. Returns `None` on any failure.
    pub(super) async fn fetch(&self, key: &[u8]) -> Option<CachedValue> {
        self.request(Some(key.into())).await
    }

    /// Waits to receive all invalidations that the node has queued so far. If the node does not reply, all
    /// values cached from it are invalidated.
    pub(super) async fn sync(&self) {
        if self.request(None).await.is_none() {
            let mut store = self.store.lock();
            store.clear();
            store.trusted_until = None;
        }
    }

    async fn request(&self, key: Option<Box<[u8]>>) -> Option<CachedValue> {
        let (answer, answered) = oneshot::channel();
        let asked = async {
            self.reads.send(ReadRequest { key, answer }).await.ok()?;
            answered.await.ok()
        };
        timeout(self.timeout, asked).await.ok()?
    }
}

/// Connects and serves reads until the queue closes.
async fn run_tracker(
    node: &Address,
    dialer: &Dialer,
    store: &Mutex<Store>,
    queue: &mut mpsc::Receiver<ReadRequest>,
) -> io::Result<()> {
    let (config, connected) = (&dialer.config, Box::pin(dialer.connect(node)).await);
    let mut connection = connected.map_err(|why| io::Error::other(why.into_error(node)))?;
    let deadline = Instant::now() + config.reply_deadline;
    let reply = connection.call(&["CLIENT", "TRACKING", "ON"], deadline).await?;
    // Over RESP2, Redis accepts the command but never sends pushes.
    if !reply.is_ok() || connection.decoder.protocol() != Protocol::Resp3 {
        return Err(io::Error::other(format!("the node does not support RESP3 key tracking: {reply}")));
    }
    let mut sent: VecDeque<(Instant, ReadRequest)> = VecDeque::new();
    let mut last_sent = Instant::now();
    loop {
        while let Some(value) = connection.decoder.next(&mut connection.input).map_err(io::Error::other)? {
            match value {
                Value::Push(push) => invalidate(&mut store.lock(), &push),
                reply => {
                    let request =
                        sent.pop_front().ok_or_else(|| io::Error::other("received an unsolicited reply"))?;
                    handle_reply(&mut store.lock(), request, &reply);
                }
            }
        }
        let wake = sent.front().map_or(last_sent + PING_AFTER, |(at, _)| *at + config.reply_deadline);
        let read = tokio::select! {
            biased;
            received = connection.stream.read_buf(&mut connection.input) => match received? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                _ => continue,
            },
            () = sleep_until(wake) => match sent.is_empty() {
                true => ReadRequest { key: None, answer: oneshot::channel().0 },
                false => return Err(io::ErrorKind::TimedOut.into()),
            },
            read = queue.recv(), if sent.len() < NEAR_CACHE_READS_MAX => match read {
                Some(read) => read,
                None => return Ok(()),
            },
        };
        last_sent = Instant::now();
        let deadline = last_sent + config.reply_deadline;
        match &read.key {
            Some(key) => connection.send(&[&b"GET"[..], key], deadline).await?,
            None => connection.send(&["PING"], deadline).await?,
        }
        sent.push_back((last_sent, read));
    }
}

/// Evicts the keys listed in an invalidation message. After FLUSHALL, Redis sends the message without a key
/// list.
fn invalidate(store: &mut Store, push: &[Value]) {
    match push {
        [kind, ..] if kind.as_str() != Some("invalidate") => {}
        [_, Value::Array(keys)] => keys.iter().filter_map(Value::as_bytes).for_each(|key| store.remove(key)),
        _ => store.clear(),
    }
}

/// Handles the reply to a request sent at the given time.
fn handle_reply(store: &mut Store, (sent, read): (Instant, ReadRequest), reply: &Value) {
    if reply.as_error().is_some() {
        return;
    }
    // A slice would keep the whole read buffer alive.
    let value = reply.as_bytes().map(Bytes::copy_from_slice);
    store.trusted_until = Some(sent + LEASE);
    if let Some(key) = &read.key {
        store.put(key, value.clone());
    }
    let _unreceived = read.answer.send(value);
}
