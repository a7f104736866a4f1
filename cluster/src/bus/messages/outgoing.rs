//! Outgoing message links: this node opened them, to publish over them.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use rustidocs_runtime::net::{ReadHalf, TcpStream, WriteHalf};
use rustidocs_runtime::time::{self, Duration};
use shared::node_id::NodeId;
use tokio::io::AsyncReadExt as _;
use tokio::sync::{Notify, watch};

use super::super::bus::Bus;
use super::super::connection::{Ended, WriteBuffer, write_timeout};
use super::super::packet::{self, BadPacket, Kind};
use super::super::queue::SendQueue;
use super::link_packet::{self, LinkPacket};
use super::peer_interests::PeerInterests;

/// First delay after a link broke or could not be opened, milliseconds. It doubles up to [`BACKOFF_MS_MAX`].
const BACKOFF_MS_MIN: u64 = 50;
/// Longest delay, milliseconds. Messages wait in the queue meanwhile.
const BACKOFF_MS_MAX: u64 = 800;
/// Number of bytes read at once. The full list of a peer's interests has 2 KiB.
const READ_BYTES: usize = 4 * 1024;

/// The way of messages to one peer: a queue, and a connection that is opened again when it breaks. Messages
/// wait meanwhile, as long as the peer accepts connections.
#[derive(Debug)]
pub struct OutgoingLink {
    /// The peer.
    pub peer: NodeId,
    /// Address of its cluster bus.
    pub address: SocketAddr,
    /// Time at which it was made, Unix milliseconds.
    pub since_unix_ms: u64,
    /// Messages that wait to be sent.
    pub queue: SendQueue,
    /// The interests of the peer.
    pub interests: PeerInterests,
    /// Ends the present connection. A new one will be opened.
    reset: Notify,
    /// Becomes true when the peer gets no more connections.
    closed: watch::Sender<bool>,
}

impl OutgoingLink {
    pub(super) fn new(peer: NodeId, address: SocketAddr, since_unix_ms: u64) -> OutgoingLink {
        OutgoingLink {
            peer,
            address,
            since_unix_ms,
            queue: SendQueue::default(),
            interests: PeerInterests::default(),
            reset: Notify::new(),
            closed: watch::Sender::new(false),
        }
    }

    /// Drops all waiting messages and opens a new connection, because the peer does not read.
    pub(super) fn reset(&self) {
        self.queue.clear();
        self.reset.notify_waiters();
    }

    /// Ends the connection for good.
    pub(super) fn close(&self) {
        self.queue.close();
        self.closed.send_replace(true);
    }
}

/// Keeps a connection to the peer until the link is closed.
pub async fn run(bus: Arc<Bus>, link: Arc<OutgoingLink>) {
    let mut closed = link.closed.subscribe();
    let kept = async {
        let mut backoff_ms = BACKOFF_MS_MIN;
        loop {
            let ended = connect(&bus, &link).await;
            tracing::debug!(peer = %link.peer, %ended, "message link ended");
            if link.interests.is_known() {
                backoff_ms = BACKOFF_MS_MIN;
            }
            link.interests.forget();
            time::sleep(Duration::from_millis(backoff_ms)).await;
            backoff_ms = (2 * backoff_ms).min(BACKOFF_MS_MAX);
        }
    };
    tokio::select! {
        biased;
        _ = closed.wait_for(|closed| *closed) => {}
        () = kept => {}
    }
}

async fn connect(bus: &Bus, link: &OutgoingLink) -> Ended {
    let connected = time::timeout(bus.messages.timeout(), bus.dial(link.address)).await;
    let connected = connected.unwrap_or_else(|_| Err(std::io::ErrorKind::TimedOut.into()));
    match connected {
        Ok(stream) => {
            let is_encrypted = stream.is_encrypted();
            let ended = serve(bus, link, stream).await;
            if !link.interests.is_known() {
                bus.encryption.was_refused(link.address, is_encrypted);
            }
            ended
        }
        Err(error) => {
            // The peer is not there, so it has no subscribers.
            link.queue.clear();
            error.into()
        }
    }
}

async fn serve(bus: &Bus, link: &OutgoingLink, mut stream: TcpStream) -> Ended {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "no TCP_NODELAY");
    }
    let (reader, writer) = stream.split();
    let (heard, hearing) = watch::channel(None);
    let ended = tokio::select! {
        biased;
        () = link.reset.notified() => Ended::Stuck,
        ended = write(bus, link, writer, hearing) => ended,
        ended = read(bus, link, reader, heard) => ended,
    };
    if let Ended::Packet(error) = &ended {
        tracing::warn!(peer = %link.peer, %error, "message link ended");
    }
    ended
}

/// Writes published messages, and confirms the versions that this node knows. The confirmations go first,
/// because a SUBSCRIBE waits for them.
async fn write(
    bus: &Bus,
    link: &OutgoingLink,
    mut writer: WriteHalf<'_>,
    mut heard: watch::Receiver<Option<u64>>,
) -> Ended {
    let mut buffer = WriteBuffer::default();
    let mut packets: Vec<Bytes> = vec![link_packet::publisher(bus.my_id(), link.peer)];
    bus.counters.sent(Kind::Publisher, 1);
    loop {
        if let Err(ended) =
            write_timeout(&mut writer, &mut packets, &mut buffer, bus.messages.timeout()).await
        {
            return ended;
        }
        tokio::select! {
            biased;
            changed = heard.changed() => {
                let version = *heard.borrow_and_update();
                let (Ok(()), Some(version)) = (changed, version) else { return Ended::Here };
                bus.counters.sent(Kind::InterestHeard, 1);
                packets.push(link_packet::heard(bus.my_id(), version));
            }
            open = link.queue.take(&mut packets) => {
                if !open {
                    return Ended::Here;
                }
            }
        }
    }
}

/// Reads the interests of the peer.
async fn read(
    bus: &Bus,
    link: &OutgoingLink,
    mut reader: ReadHalf<'_>,
    heard: watch::Sender<Option<u64>>,
) -> Ended {
    let mut buffer = BytesMut::with_capacity(READ_BYTES);
    loop {
        match reader.read_buf(&mut buffer).await {
            Ok(0) => return Ended::ByPeer,
            Ok(_) => {}
            Err(error) => return error.into(),
        }
        loop {
            match take(bus, link, &buffer) {
                Ok(Some((version, bytes))) => {
                    heard.send_replace(Some(version));
                    buffer.advance(bytes);
                }
                Ok(None) => break,
                Err(error) => return error.into(),
            }
        }
    }
}

/// Handles the packet at the front. Returns its version and its length.
fn take(bus: &Bus, link: &OutgoingLink, buffer: &[u8]) -> Result<Option<(u64, usize)>, BadPacket> {
    let Some(frame) = packet::frame(buffer)? else { return Ok(None) };
    if frame.sender != link.peer {
        return Err(BadPacket::Sender(frame.sender));
    }
    let LinkPacket::Interest(version, update) = link_packet::read(frame)? else {
        return Err(BadPacket::Link(frame.kind));
    };
    bus.counters.received(frame.kind);
    link.interests.hear(&update)?;
    Ok(Some((version, frame.len())))
}
