//! Replication from a Redis or Valkey primary (`PSYNC`). The node receives a snapshot followed by commands,
//! executes the commands, and records the resulting changes in its own log.
//!
//! The stream position is kept only in memory, so a dropped link resumes where it left off but a restart
//! needs a new snapshot.
//!
//! A snapshot may be larger than memory. It is stored in an unlinked file and read twice: once to validate
//! it, and once to load it.

use std::io::{self, Seek, Write};

use bytes::{Buf, BytesMut};
use persistence::Store;
use rustidocs_runtime::fs::{self, File, OpenOptions};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::nonblocking::READ_BYTES;
use rustidocs_runtime::task::yield_now;
use rustidocs_runtime::time::{self, Duration, Instant, timeout};
use shared::resp::request::{DecodedRequest, decode};
use shared::resp::write;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;

use super::handshake::{self, HandshakeError};
use crate::command::{Args, Clock};
use crate::commit::import::Import;
use crate::keyspace::cold::Spill;
use crate::log::damage::log_dir;
use crate::node::Node;
use crate::node::cold_threshold::cold_threshold;
use crate::node::role::{ForeignLink, LinkState, ReplicationRole};
use crate::rdb::file::{Snapshot, SnapshotReader};
use crate::topology::PrimaryAddress;

/// Heartbeat and reconnect interval.
const PERIOD: Duration = Duration::from_secs(1);

/// After REPLICAOF NO ONE, the node keeps reading from the link until no data has arrived for this long.
const ARRIVED: Duration = Duration::from_millis(5);
/// Maximum time to spend reading the primary's remaining data.
const ARRIVED_MAX: Duration = Duration::from_millis(200);

/// Maximum length of a line before the snapshot, in bytes.
const LINE_BYTES_MAX: usize = 1_024;

/// Length of the EOF marker for a snapshot of unknown size, in bytes.
const MARK_BYTES: usize = 40;

/// Number of bytes of entries to read or store between checks of the elapsed time.
const BATCH_BYTES: usize = 256 * 1024;

/// Number of batches to store before moving values to disk.
const BATCHES_PER_SPILL: usize = 32;

/// The reason a link closed.
#[derive(Debug, thiserror::Error)]
enum LinkError {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("the primary {0}")]
    Greeting(#[from] HandshakeError),
    #[error("no response within repl-timeout")]
    Silent,
    /// A permanent failure. Retrying would fail in the same way and force the primary to create another
    /// snapshot.
    #[error("the import has stopped: {0}")]
    Stopped(String),
}

fn fatal_error(why: impl ToString) -> LinkError {
    LinkError::Stopped(why.to_string())
}

/// Replicates from Redis or Valkey until the node's role changes. `may_replace` is true after REPLICAOF.
///
/// # Errors
///
/// Returns [`HandshakeError::Foreign`] if the server does not support Redis replication.
pub(super) async fn follow(
    node: &Node,
    store: &Store,
    source: &PrimaryAddress,
    may_replace: bool,
    roles: &mut watch::Receiver<ReplicationRole>,
) -> Result<(), HandshakeError> {
    node.replication.link.lock().foreign = Some(ForeignLink::default());
    let mut follower = Follower { node, store, import: Import::new(node), position: None, may_replace };
    let ended = loop {
        let error = match follower.run_link(source, roles).await {
            Ok(()) => break Ok(()),
            Err(LinkError::Greeting(HandshakeError::Foreign)) => break Err(HandshakeError::Foreign),
            Err(error) => error,
        };
        let is_final = matches!(error, LinkError::Stopped(_));
        follower.record_disconnect(source, error.to_string(), is_final);
        // The role may have changed while the last commands were read.
        if *roles.borrow() == ReplicationRole::Primary {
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

/// State that persists across connections.
struct Follower<'f> {
    node: &'f Node,
    store: &'f Store,
    import: Import<'f>,
    /// The primary's replication ID and the locally applied stream offset.
    position: Option<(String, u64)>,
    /// True if an empty primary may overwrite local keys.
    may_replace: bool,
}

/// A snapshot that has been validated.
struct FullSync {
    /// Its position in the primary's stream.
    position: (String, u64),
    file: File,
    /// Its contents, without the keys.
    metadata: Snapshot,
    keys: usize,
}

/// Creates the file that holds a snapshot until it is loaded.
fn create_unlinked_file(node: &Node) -> io::Result<File> {
    let path = log_dir(&node.config()).join("incoming-snapshot");
    let file = OpenOptions::new().read(true).write(true).create(true).truncate(true).open(&path)?;
    fs::remove_file(&path)?;
    Ok(file)
}

fn storage_error(error: io::Error) -> LinkError {
    fatal_error(format!("cannot store the snapshot on disk: {error}"))
}

fn open_snapshot<'f>(node: &Node, mut file: &'f File) -> Result<SnapshotReader<&'f File>, LinkError> {
    file.rewind().map_err(storage_error)?;
    let clock = Clock::at(time::now_ms(), &node.config()).initial_access_clock();
    SnapshotReader::open(file, clock).map_err(fatal_error)
}

/// Replaces the reader's entries with the next batch. Returns false if that is the last batch.
fn read_batch(reader: &mut SnapshotReader<&File>) -> Result<bool, LinkError> {
    reader.snapshot.entries.clear();
    let mut bytes = 0;
    while bytes < BATCH_BYTES {
        let index = reader.snapshot.entries.len();
        if !reader.advance().map_err(fatal_error)? {
            return Ok(false);
        }
        bytes += reader.snapshot.entries.get(index).map_or(0, |entry| entry.memory());
    }
    Ok(true)
}

impl<'f> Follower<'f> {
    /// Connects and replicates until an error occurs or the node's role changes.
    async fn run_link(
        &mut self,
        source: &PrimaryAddress,
        roles: &mut watch::Receiver<ReplicationRole>,
    ) -> Result<(), LinkError> {
        let (mut connection, full_sync) = tokio::select! {
            biased;
            _ = roles.changed() => return Ok(()),
            opened = self.open(source) => opened?,
        };
        if let Some(full_sync) = full_sync {
            self.replace_dataset(&mut connection, full_sync).await?;
        }
        self.node.replication.link.lock().last_error = None;
        self.import.abandon_transaction();
        // A transaction's bytes are not added to the offset until the transaction is complete.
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
        while *roles.borrow() == ReplicationRole::Primary
            && Instant::now() < until
            && matches!(timeout(ARRIVED, connection.read()).await, Ok(Ok(())))
        {
            self.apply(&mut connection.input, &mut uncounted, &mut needed)?;
        }
        Ok(())
    }

    /// Requests the missing data. For a full sync, returns the snapshot and its position. Local data is
    /// untouched until the entire snapshot is validated.
    async fn open(
        &mut self,
        source: &PrimaryAddress,
    ) -> Result<(Connection<'f>, Option<FullSync>), LinkError> {
        let node = self.node;
        node.replication.link.lock().state = LinkState::Connecting;
        let patience = Duration::from_secs(node.config().repl_timeout_s.max(1));
        let greeted = timeout(patience, handshake::foreign_handshake(node, source)).await;
        let (stream, input) = greeted.map_err(|_| LinkError::Silent)??;
        let now = Instant::now();
        let mut connection =
            Connection { node, stream, input, patience, last_received_at: now, sent_at: now };
        match &self.position {
            Some((id, offset)) => connection.send(&["PSYNC", id, &(offset + 1).to_string()]).await?,
            None => connection.send(&["PSYNC", "?", "-1"]).await?,
        }
        let answer = connection.read_line().await?;
        let position = match (&answer.split(' ').collect::<Vec<_>>()[..], &mut self.position) {
            (["+CONTINUE", new_id @ ..], Some((id, _))) => {
                new_id.iter().for_each(|new_id| *id = (*new_id).to_owned());
                tracing::info!(primary = %source, "resuming replication with a partial sync");
                return Ok((connection, None));
            }
            (["+FULLRESYNC", id, offset], _) => {
                let offset = offset.parse::<i64>().ok().and_then(|offset| u64::try_from(offset).ok());
                ((*id).to_owned(), offset.ok_or(HandshakeError::Protocol)?)
            }
            _ => return Err(HandshakeError::Rejected(answer.trim_start_matches('-').to_owned()).into()),
        };
        node.replication.link.lock().state = LinkState::Sync;
        let file = create_unlinked_file(node).map_err(storage_error)?;
        connection.read_snapshot(&file).await?;

        let mut reader = open_snapshot(node, &file)?;
        let mut keys = 0;
        let mut has_more = true;
        while has_more {
            has_more = read_batch(&mut reader)?;
            self.import.check(&reader.snapshot).map_err(fatal_error)?;
            keys += reader.snapshot.entries.len();
            connection.keep_alive().await;
        }
        let metadata = Snapshot { entries: Vec::new(), ..reader.snapshot };

        let is_known = self.position.as_ref().is_some_and(|(id, _)| *id == position.0);
        if keys == 0 && !node.keyspace.is_empty() && !is_known && !self.may_replace {
            let why =
                "this node has keys, but the primary is empty (it may have restarted without its data files)";
            return Err(fatal_error(format!("{why}. Run REPLICAOF again to discard this node's keys")));
        }
        Ok((connection, Some(FullSync { position, file, metadata, keys })))
    }

    /// Replaces all data with a snapshot. Reads are not served until this completes.
    async fn replace_dataset(
        &mut self,
        connection: &mut Connection<'_>,
        FullSync { position, file, metadata, keys }: FullSync,
    ) -> Result<(), LinkError> {
        let Node { replication, keyspace, .. } = self.node;
        let mut reader = open_snapshot(self.node, &file)?;
        self.position = None;
        replication.begin_snapshot_import(self.store, keyspace).map_err(fatal_error)?;
        self.import.begin(&metadata).map_err(fatal_error)?;

        for batch in 1_usize.. {
            let has_more = read_batch(&mut reader)?;
            for entry in reader.snapshot.entries.drain(..) {
                self.import.insert(entry).map_err(fatal_error)?;
            }
            if !has_more {
                break;
            }
            // The background thread alone would fall behind.
            if batch.is_multiple_of(BATCHES_PER_SPILL) {
                keyspace.spill(cold_threshold(&self.node.config(), keyspace), Spill::All);
            }
            connection.keep_alive().await;
        }

        self.store.mark_complete().map_err(fatal_error)?;
        replication.finish_replace();
        (self.position, self.may_replace) = (Some(position), false);
        connection.last_received_at = Instant::now();
        tracing::info!(keys, "loaded the primary's snapshot");
        Ok(())
    }

    /// Executes all complete commands in the input. Returns true if the primary requested an ack.
    fn apply(
        &mut self,
        input: &mut BytesMut,
        uncounted: &mut u64,
        needed: &mut usize,
    ) -> Result<bool, LinkError> {
        let Some((id, offset)) = &mut self.position else { return Ok(false) };
        let (mut arg_ranges, mut asked, mut outcome) = (Vec::new(), false, Ok(()));
        while input.len() >= *needed && outcome.is_ok() {
            *needed = 0;
            let consumed = match decode(input, &mut arg_ranges).map_err(fatal_error)? {
                DecodedRequest::Incomplete { needed: bytes } => {
                    *needed = bytes;
                    break;
                }
                DecodedRequest::Inline { line, consumed } if line.is_empty() => consumed,
                DecodedRequest::Inline { .. } => {
                    return Err(fatal_error("the primary sent an invalid command"));
                }
                DecodedRequest::Request { consumed } if arg_ranges.is_empty() => consumed,
                DecodedRequest::Request { consumed } => {
                    let args = Args::new(input, &arg_ranges, &input[..consumed]);
                    asked |= args.is_keyword(0, "replconf");
                    outcome = self.import.apply_command(args);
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
        outcome.map(|()| asked).map_err(fatal_error)
    }

    /// Records why a link closed. Repeated errors are logged once.
    fn record_disconnect(&self, source: &PrimaryAddress, last_error: String, is_final: bool) {
        let mut status = self.node.replication.link.lock();
        status.state = LinkState::Connect;
        status.foreign.iter_mut().for_each(|foreign| foreign.has_stopped = is_final);
        if is_final {
            tracing::error!(primary = %source, "{last_error}");
        } else if status.last_error.as_ref() != Some(&last_error) {
            tracing::warn!(primary = %source, error = last_error, "the link to the primary was closed");
        }
        status.last_error = Some(last_error);
    }
}

struct Connection<'c> {
    node: &'c Node,
    stream: TcpStream,
    input: BytesMut,
    /// The `repl-timeout` setting.
    patience: Duration,
    last_received_at: Instant,
    sent_at: Instant,
}

impl Connection<'_> {
    /// Reads more input.
    async fn read(&mut self) -> Result<(), LinkError> {
        self.input.reserve(READ_BYTES);
        let read =
            time::timeout_at(self.last_received_at + self.patience, self.stream.read_buf(&mut self.input));
        if read.await.map_err(|_| LinkError::Silent)?? == 0 {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the primary closed the link").into());
        }
        self.last_received_at = Instant::now();
        self.node.replication.link.lock().last_received_ms = time::now_ms();
        Ok(())
    }

    /// Sends a request. If the primary has disconnected, the error is reported only after its remaining
    /// commands have been read.
    async fn send(&mut self, argv: &[&str]) -> Result<(), LinkError> {
        let mut request = Vec::new();
        write::request(&mut request, argv);
        self.sent_at = Instant::now();
        timeout(self.patience, self.stream.write_all(&request)).await.map(drop).map_err(|_| LinkError::Silent)
    }

    /// Signals to the primary that the snapshot is still loading, and gives the node a chance to shut down.
    async fn keep_alive(&mut self) {
        if self.sent_at.elapsed() >= PERIOD {
            self.sent_at = Instant::now();
            // The snapshot is valid even if the link is down. The next read will detect that.
            let _written = timeout(PERIOD, self.stream.write_all(b"\n")).await;
        }
        yield_now().await;
    }

    /// Reads a line. Empty lines are heartbeats sent while the primary builds its snapshot.
    async fn read_line(&mut self) -> Result<String, LinkError> {
        loop {
            match self.input.iter().position(|byte| *byte == b'\n') {
                Some(end) => match self.input.split_to(end + 1).trim_ascii() {
                    [] => {}
                    line => return Ok(String::from_utf8_lossy(line).into_owned()),
                },
                None if self.input.len() > LINE_BYTES_MAX => return Err(HandshakeError::Protocol.into()),
                None => self.read().await?,
            }
        }
    }

    /// Copies a snapshot to a file. It is either length-prefixed or enclosed in matching markers.
    async fn read_snapshot(&mut self, file: &File) -> Result<(), LinkError> {
        let line = self.read_line().await?;
        if let Some(mark) = line.strip_prefix("$EOF:").filter(|mark| mark.len() == MARK_BYTES) {
            loop {
                self.move_input(self.input.len().saturating_sub(MARK_BYTES), file)?;
                // Nothing follows the marker until this node acks.
                if self.input == mark.as_bytes() {
                    self.input.clear();
                    return Ok(());
                }
                self.read().await?;
            }
        }

        let size = line.strip_prefix('$').and_then(|size| size.parse().ok());
        let mut missing: usize = size.ok_or(HandshakeError::Protocol)?;
        while self.input.len() < missing {
            missing -= self.input.len();
            self.move_input(self.input.len(), file)?;
            self.read().await?;
        }
        self.move_input(missing, file)
    }

    /// Moves the first bytes of the input to a file.
    fn move_input(&mut self, bytes: usize, mut file: &File) -> Result<(), LinkError> {
        file.write_all(&self.input[..bytes]).map_err(storage_error)?;
        self.input.advance(bytes);
        Ok(())
    }
}
