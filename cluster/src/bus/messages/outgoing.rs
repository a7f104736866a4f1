//! Outgoing message links, opened by this node for publishing.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use rustidocs_runtime::net::{ReadHalf, TcpStream, WriteHalf};
use rustidocs_runtime::time::{self, Duration};
use shared::node_id::NodeId;
use tokio::io::AsyncReadExt as _;
use tokio::sync::{Notify, watch};

use super::super::bus::Bus;
use super::super::connection::{LinkCloseReason, write_with_timeout};
use super::super::packet::{self, PacketError, PacketKind};
use super::super::queue::SendQueue;
use super::link_packet::{self, LinkPacket};
use super::peer_interests::PeerInterests;

/// Initial reconnect delay after a link breaks or fails to open, in milliseconds. Doubles up to
/// [`BACKOFF_MS_MAX`].
const BACKOFF_MS_MIN: u64 = 50;
/// Maximum reconnect delay in milliseconds. Messages remain queued during the delay.
const BACKOFF_MS_MAX: u64 = 800;
/// Size of each read, in bytes. For comparison, a peer's full interest set is 2 KiB.
const READ_BYTES: usize = 4 * 1024;

/// A message queue and auto-reconnecting connection to one peer. Messages stay queued across reconnects, as
/// long as the peer accepts connections.
#[derive(Debug)]
pub struct OutgoingLink {
    /// The peer.
    pub peer: NodeId,
    /// The peer's cluster bus address.
    pub address: SocketAddr,
    /// Creation time in Unix milliseconds.
    pub since_unix_ms: u64,
    /// Messages waiting to be sent.
    pub queue: SendQueue,
    /// The peer's subscription interest set.
    pub interests: PeerInterests,
    /// Drops the current connection, forcing a reconnect.
    reset: Notify,
    /// Set when the link is permanently closed.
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

    /// Drops all queued messages and reconnects. Used when the peer is not reading.
    pub(super) fn reset(&self) {
        self.queue.clear();
        self.reset.notify_waiters();
    }

    /// Closes the link permanently.
    pub(super) fn close(&self) {
        self.queue.close();
        self.closed.send_replace(true);
    }
}

/// Maintains a connection to the peer until the link is closed.
pub async fn run(bus: Arc<Bus>, link: Arc<OutgoingLink>) {
    let mut closed = link.closed.subscribe();
    let kept = async {
        let mut backoff_ms = BACKOFF_MS_MIN;
        loop {
            let ended = connect(&bus, &link).await;
            tracing::debug!(peer = %link.peer, %ended, "message link closed");
            if link.interests.is_known() {
                backoff_ms = BACKOFF_MS_MIN;
            }
            link.interests.invalidate();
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

async fn connect(bus: &Bus, link: &OutgoingLink) -> LinkCloseReason {
    match bus.dial(link.address, bus.messages.timeout()).await {
        Ok(stream) => {
            let is_encrypted = stream.is_encrypted();
            let ended = serve(bus, link, stream).await;
            if !link.interests.is_known() {
                bus.encryption.record_rejection(link.address, is_encrypted);
            }
            ended
        }
        Err(error) => {
            // The peer is down, so it has no subscribers.
            link.queue.clear();
            error.into()
        }
    }
}

async fn serve(bus: &Bus, link: &OutgoingLink, mut stream: TcpStream) -> LinkCloseReason {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "no TCP_NODELAY");
    }
    let (reader, writer) = stream.split();
    let (acknowledged, acknowledgments) = watch::channel(None);
    let ended = tokio::select! {
        biased;
        () = link.reset.notified() => LinkCloseReason::Stuck,
        ended = write(bus, link, writer, acknowledgments) => ended,
        ended = read(bus, link, reader, acknowledged) => ended,
    };
    if let LinkCloseReason::Packet(error) = &ended {
        tracing::warn!(peer = %link.peer, %error, "message link closed");
    }
    ended
}

/// Writes published messages and interest acknowledgments. Acknowledgments go first, because a SUBSCRIBE is
/// waiting for them.
async fn write(
    bus: &Bus,
    link: &OutgoingLink,
    mut writer: WriteHalf<'_>,
    mut acknowledged: watch::Receiver<Option<u64>>,
) -> LinkCloseReason {
    let mut buffer = Vec::new();
    let mut packets: Vec<Bytes> = vec![link_packet::encode_handshake(bus.my_id(), link.peer)];
    bus.counters.record_sent(PacketKind::Publisher, 1);
    loop {
        if let Err(ended) =
            write_with_timeout(&mut writer, &mut packets, &mut buffer, bus.messages.timeout()).await
        {
            return ended;
        }
        tokio::select! {
            biased;
            changed = acknowledged.changed() => {
                let version = *acknowledged.borrow_and_update();
                let (Ok(()), Some(version)) = (changed, version) else { return LinkCloseReason::Here };
                bus.counters.record_sent(PacketKind::InterestAck, 1);
                packets.push(link_packet::encode_interest_ack(bus.my_id(), version));
            }
            open = link.queue.take(&mut packets) => {
                if !open {
                    return LinkCloseReason::Here;
                }
            }
        }
    }
}

/// Reads subscription updates from the peer.
async fn read(
    bus: &Bus,
    link: &OutgoingLink,
    mut reader: ReadHalf<'_>,
    acknowledged: watch::Sender<Option<u64>>,
) -> LinkCloseReason {
    let mut buffer = BytesMut::with_capacity(READ_BYTES);
    loop {
        match reader.read_buf(&mut buffer).await {
            Ok(0) => return LinkCloseReason::ByPeer,
            Ok(_) => {}
            Err(error) => return error.into(),
        }
        loop {
            match handle_packet(bus, link, &buffer) {
                Ok(Some((version, bytes))) => {
                    acknowledged.send_replace(Some(version));
                    buffer.advance(bytes);
                }
                Ok(None) => break,
                Err(error) => return error.into(),
            }
        }
    }
}

/// Handles the next packet. Returns the interest set version that it carries, and the packet length.
fn handle_packet(bus: &Bus, link: &OutgoingLink, buffer: &[u8]) -> Result<Option<(u64, usize)>, PacketError> {
    let Some(frame) = packet::decode_frame(buffer)? else { return Ok(None) };
    if frame.sender != link.peer {
        return Err(PacketError::Sender(frame.sender));
    }
    let LinkPacket::Interest(version, update) = link_packet::read(frame)? else {
        return Err(PacketError::Link(frame.kind));
    };
    bus.counters.record_received(frame.kind);
    link.interests.apply_update(&update)?;
    Ok(Some((version, frame.len())))
}
