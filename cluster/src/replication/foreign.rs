//! The link to a primary that is a Redis or a Valkey (`PSYNC`). The node gets a snapshot and then commands.
//! It runs them, and writes their effects to a log of its own.
//!
//! The position in the primary's stream is kept only in memory. So a lost link goes on where it was, and a
//! restart begins with a snapshot.

use std::io;

use bytes::{Buf, BytesMut};
use persistence::Store;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::ready::READ_BYTES;
use rustidocs_runtime::task::yield_now;
use rustidocs_runtime::time::{self, Duration, Instant, timeout};
use shared::resp::request::{Decoded, decode};
use shared::resp::write;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;

use super::greeting::{self, GreetingError};
use crate::command::{Args, Clock};
use crate::commit::import::Import;
use crate::node::Node;
use crate::node::role::{ForeignLink, LinkState, Role};
use crate::rdb::file::{Reader, Snapshot};
use crate::topology::Source;

/// Time between two signs of life, and between two attempts to connect.
const PERIOD: Duration = Duration::from_secs(1);

/// After REPLICAOF NO ONE, the node reads what has arrived. It stops when nothing has come for this time.
const ARRIVED: Duration = Duration::from_millis(5);
/// It stops after this time at the latest.
const ARRIVED_MAX: Duration = Duration::from_millis(200);

/// Longest line before a snapshot, bytes.
const LINE_BYTES_MAX: usize = 1_024;

/// Length of the mark that ends a snapshot of unknown size, bytes.
const MARK_BYTES: usize = 40;

/// Number of keys that are read or stored between two looks at the clock.
const KEYS_AT_ONCE: usize = 1_024;

/// The reason why a link ended.
#[derive(Debug, thiserror::Error)]
enum LinkError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("the primary {0}")]
    Greeting(#[from] GreetingError),
    #[error("no sign of life for repl-timeout")]
    Silent,
    /// Another attempt would end in the same way, and cost the primary a snapshot.
    #[error("the import has stopped: {0}")]
    Stopped(String),
}

fn stopped(why: impl ToString) -> LinkError {
    LinkError::Stopped(why.to_string())
}

/// Follows a Redis or Valkey until the role of the node changes. `may_replace` is true after REPLICAOF.
///
/// # Errors
///
/// [`GreetingError::Foreign`] if the server does not know the replication of Redis.
pub(super) async fn follow(
    node: &Node,
    store: &Store,
    source: &Source,
    may_replace: bool,
    roles: &mut watch::Receiver<Role>,
) -> Result<(), GreetingError> {
    node.replication.link.lock().foreign = Some(ForeignLink::default());
    let mut follower = Follower { node, store, import: Import::new(node), position: None, may_replace };
    let ended = loop {
        let error = match follower.link(source, roles).await {
            Ok(()) => break Ok(()),
            Err(LinkError::Greeting(GreetingError::Foreign)) => break Err(GreetingError::Foreign),
            Err(error) => error,
        };
        let is_final = matches!(error, LinkError::Stopped(_));
        follower.note_end(source, error.to_string(), is_final);
        // The role may have changed while the last commands were read.
        if *roles.borrow() == Role::Primary {
            break Ok(());
        }
        tokio::select! {
            biased;
            _ = roles.changed() => break Ok(()),
            () = time::sleep(PERIOD), if !is_final => {}
        }
    };
    node.replication.link.lock().foreign = None;
    ended
}

/// The state that outlives a connection.
struct Follower<'f> {
    node: &'f Node,
    store: &'f Store,
    import: Import<'f>,
    /// The primary's replication id, and the offset in its stream up to which all is applied here.
    position: Option<(String, u64)>,
    /// True if an empty primary may replace the keys here.
    may_replace: bool,
}

/// A snapshot with its position in the primary's stream.
type FullSync = ((String, u64), Snapshot);

impl<'f> Follower<'f> {
    /// Connects, and follows until an error or until the role changes.
    async fn link(&mut self, source: &Source, roles: &mut watch::Receiver<Role>) -> Result<(), LinkError> {
        let (mut connection, full_sync) = tokio::select! {
            biased;
            _ = roles.changed() => return Ok(()),
            opened = self.open(source) => opened?,
        };
        if let Some((position, snapshot)) = full_sync {
            self.replace(&mut connection, position, snapshot).await?;
        }
        self.node.replication.link.lock().trouble = None;
        self.import.abandon_transaction();
        // The bytes of a transaction count only at its end.
        let (mut uncounted, mut needed) = (0, 0);
        let mut asked = true;
        loop {
            asked |= self.apply(&mut connection.input, &mut uncounted, &mut needed)?;
            if std::mem::take(&mut asked) || connection.sent_at.elapsed() >= PERIOD {
                let offset = self.position.as_ref().map_or(0, |(_, offset)| *offset);
                connection.send(&["REPLCONF", "ACK", &offset.to_string()]).await?;
            }
            tokio::select! {
                biased;
                _ = roles.changed() => break,
                () = time::sleep_until(connection.sent_at + PERIOD) => {}
                read = connection.read() => read?,
            }
        }
        let until = Instant::now() + ARRIVED_MAX;
        while *roles.borrow() == Role::Primary
            && Instant::now() < until
            && matches!(timeout(ARRIVED, connection.read()).await, Ok(Ok(())))
        {
            self.apply(&mut connection.input, &mut uncounted, &mut needed)?;
        }
        Ok(())
    }

    /// Asks for what this node lacks. For a full sync, it returns the snapshot and its position. Nothing
    /// changes here until all of the snapshot is known to be good.
    async fn open(&mut self, source: &Source) -> Result<(Connection<'f>, Option<FullSync>), LinkError> {
        let node = self.node;
        node.replication.link.lock().state = LinkState::Connecting;
        let patience = Duration::from_secs(node.config().repl_timeout_s.max(1));
        let greeted = timeout(patience, greeting::greet_foreign(node, source)).await;
        let (stream, input) = greeted.map_err(|_| LinkError::Silent)??;
        let now = Instant::now();
        let mut connection = Connection { node, stream, input, patience, heard_at: now, sent_at: now };
        match &self.position {
            Some((id, offset)) => connection.send(&["PSYNC", id, &(offset + 1).to_string()]).await?,
            None => connection.send(&["PSYNC", "?", "-1"]).await?,
        }
        let answer = connection.line().await?;
        let position = match (&answer.split(' ').collect::<Vec<_>>()[..], &mut self.position) {
            (["+CONTINUE", new_id @ ..], Some((id, _))) => {
                new_id.iter().for_each(|new_id| *id = (*new_id).to_owned());
                tracing::info!(primary = %source, "the primary goes on where the link was lost");
                return Ok((connection, None));
            }
            (["+FULLRESYNC", id, offset], _) => {
                let offset = offset.parse::<i64>().ok().and_then(|offset| u64::try_from(offset).ok());
                ((*id).to_owned(), offset.ok_or(GreetingError::Protocol)?)
            }
            _ => return Err(GreetingError::Refused(answer.trim_start_matches('-').to_owned()).into()),
        };
        node.replication.link.lock().state = LinkState::Sync;
        let bytes = connection.snapshot().await?;
        let clock = Clock::at(time::now_ms(), &node.config()).new_key();
        let mut reader = Reader::open(&bytes, clock).map_err(stopped)?;
        while reader.advance().map_err(stopped)? {
            if reader.snapshot.entries.len().is_multiple_of(KEYS_AT_ONCE) {
                connection.keep_alive().await;
            }
        }
        let snapshot = reader.snapshot;
        self.import.check(&snapshot).map_err(stopped)?;
        let is_known = self.position.as_ref().is_some_and(|(id, _)| *id == position.0);
        if snapshot.entries.is_empty() && !node.keyspace.is_empty() && !is_known && !self.may_replace {
            let why = "the primary has no keys, as after a restart without its files, and this node has some";
            return Err(stopped(format!("{why}. Say REPLICAOF again to drop them")));
        }
        Ok((connection, Some((position, snapshot))))
    }

    /// Replaces all data by a snapshot. No reads are answered meanwhile.
    async fn replace(
        &mut self,
        connection: &mut Connection<'_>,
        position: (String, u64),
        mut snapshot: Snapshot,
    ) -> Result<(), LinkError> {
        let (replication, keys) = (&self.node.replication, snapshot.entries.len());
        self.position = None;
        replication.begin_own_log(self.store, &self.node.keyspace).map_err(stopped)?;
        self.import.begin(&snapshot).map_err(stopped)?;
        for (index, entry) in std::mem::take(&mut snapshot.entries).into_iter().enumerate() {
            self.import.insert(entry).map_err(stopped)?;
            if index.is_multiple_of(KEYS_AT_ONCE) {
                connection.keep_alive().await;
            }
        }
        self.store.mark_complete().map_err(stopped)?;
        replication.replaced();
        (self.position, self.may_replace) = (Some(position), false);
        connection.heard_at = Instant::now();
        tracing::info!(keys, "took over the snapshot of the primary");
        Ok(())
    }

    /// Runs the complete commands in the input. Returns true if the primary asked for an acknowledgement.
    fn apply(
        &mut self,
        input: &mut BytesMut,
        uncounted: &mut u64,
        needed: &mut usize,
    ) -> Result<bool, LinkError> {
        let Some((id, offset)) = &mut self.position else { return Ok(false) };
        let (mut words, mut asked, mut outcome) = (Vec::new(), false, Ok(()));
        while input.len() >= *needed && outcome.is_ok() {
            *needed = 0;
            let consumed = match decode(input, &mut words).map_err(stopped)? {
                Decoded::Incomplete { needed: bytes } => {
                    *needed = bytes;
                    break;
                }
                Decoded::Inline { line, consumed } if line.is_empty() => consumed,
                Decoded::Inline { .. } => return Err(stopped("the primary sent what is no command")),
                Decoded::Request { consumed } if words.is_empty() => consumed,
                Decoded::Request { consumed } => {
                    let args = Args::new(input, &words, &input[..consumed]);
                    asked |= args.is(0, "replconf");
                    outcome = self.import.take(args);
                    consumed
                }
            };
            input.advance(consumed);
            *uncounted += consumed as u64;
            if outcome.is_ok() && !self.import.in_transaction() {
                *offset += std::mem::take(uncounted);
            }
        }
        let mut status = self.node.replication.link.lock();
        status.state = LinkState::Connected;
        status.foreign = Some(ForeignLink { id: id.clone(), offset: *offset, ..ForeignLink::default() });
        outcome.map(|()| asked).map_err(stopped)
    }

    /// Records why a link ended. An error that repeats is logged once.
    fn note_end(&self, source: &Source, trouble: String, is_final: bool) {
        let mut status = self.node.replication.link.lock();
        status.state = LinkState::Connect;
        status.foreign.iter_mut().for_each(|foreign| foreign.has_stopped = is_final);
        if is_final {
            tracing::error!(primary = %source, "{trouble}");
        } else if status.trouble.as_ref() != Some(&trouble) {
            tracing::warn!(primary = %source, error = trouble, "the link to the primary ended");
        }
        status.trouble = Some(trouble);
    }
}

struct Connection<'c> {
    node: &'c Node,
    stream: TcpStream,
    input: BytesMut,
    /// The setting `repl-timeout`.
    patience: Duration,
    heard_at: Instant,
    sent_at: Instant,
}

impl Connection<'_> {
    /// Reads more input.
    async fn read(&mut self) -> Result<(), LinkError> {
        self.input.reserve(READ_BYTES);
        let read = time::timeout_at(self.heard_at + self.patience, self.stream.read_buf(&mut self.input));
        if read.await.map_err(|_| LinkError::Silent)?? == 0 {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the primary closed the link").into());
        }
        self.heard_at = Instant::now();
        self.node.replication.link.lock().heard_ms = time::now_ms();
        Ok(())
    }

    /// Sends a request. If the primary is gone, its last commands can still be read, and then that is told.
    async fn send(&mut self, words: &[&str]) -> Result<(), LinkError> {
        let mut request = Vec::new();
        write::request(&mut request, words);
        self.sent_at = Instant::now();
        timeout(self.patience, self.stream.write_all(&request)).await.map(drop).map_err(|_| LinkError::Silent)
    }

    /// Tells the primary that this node is still busy with the snapshot, and lets the node stop.
    async fn keep_alive(&mut self) {
        if self.sent_at.elapsed() >= PERIOD {
            self.sent_at = Instant::now();
            // The snapshot is good without the link. The next read finds out about that.
            let _written = timeout(PERIOD, self.stream.write_all(b"\n")).await;
        }
        yield_now().await;
    }

    /// Reads a line. Empty ones are signs of life, while the primary makes its snapshot.
    async fn line(&mut self) -> Result<String, LinkError> {
        loop {
            match self.input.iter().position(|byte| *byte == b'\n') {
                Some(end) => match self.input.split_to(end + 1).trim_ascii() {
                    [] => {}
                    line => return Ok(String::from_utf8_lossy(line).into_owned()),
                },
                None if self.input.len() > LINE_BYTES_MAX => return Err(GreetingError::Protocol.into()),
                None => self.read().await?,
            }
        }
    }

    /// Reads a snapshot. It comes after its size, or between two equal marks.
    async fn snapshot(&mut self) -> Result<BytesMut, LinkError> {
        let line = self.line().await?;
        let (size, mark_bytes) = match line.strip_prefix("$EOF:").map(str::as_bytes) {
            Some(mark) if mark.len() == MARK_BYTES => {
                // Nothing follows the mark until this node acknowledges.
                while !self.input.ends_with(mark) {
                    self.read().await?;
                }
                (self.input.len() - MARK_BYTES, MARK_BYTES)
            }
            _ => (
                line.strip_prefix('$').and_then(|size| size.parse().ok()).ok_or(GreetingError::Protocol)?,
                0,
            ),
        };
        while self.input.len() < size {
            self.read().await?;
        }
        // The rest is copied, so that it does not keep the memory of the snapshot.
        let rest = BytesMut::from(&self.input[size + mark_bytes..]);
        self.input.truncate(size);
        Ok(std::mem::replace(&mut self.input, rest))
    }
}
