//! The tracked connection to one node, and the task that keeps its [`Store`] true.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::io::AsyncReadExt;
use tokio::sync::{mpsc, oneshot};

use super::store::{Cached, Store};
use crate::client::address::Address;
use crate::client::config::ClientConfig;
use crate::client::connection::{Connection, connect};
use crate::task;
use crate::time::{Duration, Instant, sleep_until, timeout};
use shared::limits::{NEAR_CACHE_LEASE_MS, NEAR_CACHE_READS_MAX};
use shared::resp::{Protocol, Value, write};

const LEASE: Duration = Duration::from_millis(NEAR_CACHE_LEASE_MS);

/// Time without a request after which a PING renews the lease.
const PING_AFTER: Duration = Duration::from_millis(NEAR_CACHE_LEASE_MS / 4);

/// Least time between two connections to a node.
const RECONNECT_AFTER: Duration = Duration::from_secs(1);

/// A GET, or a PING if there is no key. If it fails, its sender is dropped.
struct Read {
    key: Option<Box<[u8]>>,
    answer: oneshot::Sender<Cached>,
}

/// The handle of the task. The task ends when this is dropped, or its connection breaks.
pub(super) struct Tracker {
    store: Arc<Mutex<Store>>,
    reads: mpsc::Sender<Read>,
    started: Instant,
    timeout: Duration,
}

impl Tracker {
    pub(super) fn start(node: Address, config: Arc<ClientConfig>, bytes_max: usize) -> Tracker {
        let (reads, mut queue) = mpsc::channel(NEAR_CACHE_READS_MAX);
        let store = Arc::new(Mutex::new(Store::new(bytes_max)));
        let timeout = config.connect_deadline + config.reply_deadline;
        let tracker = Tracker { store: Arc::clone(&store), reads, started: Instant::now(), timeout };
        task::spawn(async move {
            if let Err(error) = track(&node, &config, &store, &mut queue).await {
                tracing::debug!(%node, %error, "the near cache has lost a node");
            }
            store.lock().clear();
        });
        tracker
    }

    /// True if the connection has ended, and it is time for a new one.
    pub(super) fn is_spent(&self) -> bool {
        self.reads.is_closed() && self.started.elapsed() >= RECONNECT_AFTER
    }

    pub(super) fn cached(&self, key: &[u8]) -> Option<Cached> {
        self.store.lock().get(key, Instant::now())
    }

    /// Reads a key from the node, and caches it. Returns `None` if that has failed, for any reason.
    pub(super) async fn fetch(&self, key: &[u8]) -> Option<Cached> {
        self.ask(Some(key.into())).await
    }

    /// Waits for the invalidations that the node has queued until now. Without an answer, all is void.
    pub(super) async fn sync(&self) {
        if self.ask(None).await.is_none() {
            let mut store = self.store.lock();
            store.clear();
            store.trusted_until = None;
        }
    }

    async fn ask(&self, key: Option<Box<[u8]>>) -> Option<Cached> {
        let (answer, answered) = oneshot::channel();
        let asked = async {
            self.reads.send(Read { key, answer }).await.ok()?;
            answered.await.ok()
        };
        timeout(self.timeout, asked).await.ok()?
    }
}

/// Connects, and serves reads until there are no more.
async fn track(
    node: &Address,
    config: &ClientConfig,
    store: &Mutex<Store>,
    queue: &mut mpsc::Receiver<Read>,
) -> io::Result<()> {
    let mut connection = connect(node, config).await.map_err(|why| io::Error::other(why.into_error(node)))?;
    let deadline = Instant::now() + config.reply_deadline;
    send(&mut connection, &[b"CLIENT", b"TRACKING", b"ON"], deadline).await?;
    let reply = connection.read(deadline).await?;
    // Over RESP2, Redis accepts the command and then pushes nothing.
    if !reply.is_ok() || connection.decoder.protocol() != Protocol::Resp3 {
        return Err(io::Error::other(format!("it cannot track keys over RESP3: {reply}")));
    }
    let mut sent: VecDeque<(Instant, Read)> = VecDeque::new();
    let mut last_sent = Instant::now();
    loop {
        while let Some(value) = connection.decoder.next(&mut connection.input).map_err(io::Error::other)? {
            match value {
                Value::Push(push) => invalidate(&mut store.lock(), &push),
                reply => {
                    let request = sent.pop_front().ok_or_else(|| io::Error::other("a reply came unasked"))?;
                    answer(&mut store.lock(), request, &reply);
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
                true => Read { key: None, answer: oneshot::channel().0 },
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
            Some(key) => send(&mut connection, &[b"GET", key], deadline).await?,
            None => send(&mut connection, &[b"PING"], deadline).await?,
        }
        sent.push_back((last_sent, read));
    }
}

async fn send(connection: &mut Connection, words: &[&[u8]], deadline: Instant) -> io::Result<()> {
    let mut request = Vec::new();
    write::request(&mut request, words);
    connection.write(&request, deadline).await
}

/// Drops the keys that a push names. Redis names none after FLUSHALL.
fn invalidate(store: &mut Store, push: &[Value]) {
    match push {
        [kind, ..] if kind.as_str() != Some("invalidate") => {}
        [_, Value::Array(keys)] => keys.iter().filter_map(Value::as_bytes).for_each(|key| store.remove(key)),
        _ => store.clear(),
    }
}

/// Takes the reply to a request that was sent at this time.
fn answer(store: &mut Store, (sent, read): (Instant, Read), reply: &Value) {
    if reply.as_error().is_some() {
        return;
    }
    // A slice would keep the whole read buffer.
    let value = reply.as_bytes().map(Bytes::copy_from_slice);
    store.trusted_until = Some(sent + LEASE);
    if let Some(key) = &read.key {
        store.put(key, value.clone());
    }
    let _unheard = read.answer.send(value);
}
