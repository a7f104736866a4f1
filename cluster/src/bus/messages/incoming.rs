//! Incoming message links, opened by peers to publish to this node.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{Buf, Bytes, BytesMut};
use parking_lot::Mutex;
use rustidocs_runtime::net::{DetachedStream, ReadHalf, TcpStream, WriteHalf};
use rustidocs_runtime::task;
use rustidocs_runtime::time;
use shared::limits::BUS_PACKET_BYTES_MAX;
use shared::node_id::NodeId;
use tokio::io::AsyncReadExt as _;
use tokio::sync::watch;

use super::super::bus::Bus;
use super::super::connection::{LinkCloseReason, READ_BYTES, reserve_read_space, write_with_timeout};
use super::super::packet::{self, PacketError, PacketKind};
use super::link_packet::{self, LinkPacket};

/// A link over which a peer publishes to this node.
#[derive(Debug)]
pub struct IncomingLink {
    /// The peer.
    pub peer: NodeId,
    /// Creation time in Unix milliseconds.
    pub since_unix_ms: u64,
    /// The version of our interest set that the peer has acknowledged, or 0 if none.
    acknowledged: AtomicU64,
    /// True once message delivery has stopped. The lock is held while messages are being delivered.
    closed: Mutex<bool>,
    /// Set together with `closed`, to wake waiting tasks.
    ended: watch::Sender<bool>,
}

impl IncomingLink {
    pub(super) fn new(peer: NodeId, since_unix_ms: u64) -> IncomingLink {
        IncomingLink {
            peer,
            since_unix_ms,
            acknowledged: AtomicU64::new(0),
            closed: Mutex::new(false),
            ended: watch::Sender::new(false),
        }
    }

    /// Signals the link to close.
    pub(super) fn request_close(&self) {
        self.ended.send_replace(true);
    }

    /// Closes the link. No messages are delivered after this returns, so they cannot interleave with messages
    /// from a replacement link.
    pub(super) fn close(&self) {
        *self.closed.lock() = true;
        self.request_close();
    }

    /// Returns a guard that must be held while delivering messages, or `None` if the link is closed.
    pub(super) fn open(&self) -> Option<impl Drop + '_> {
        let closed = self.closed.lock();
        (!*closed).then_some(closed)
    }

    pub(super) fn acked_version(&self) -> u64 {
        self.acknowledged.load(Ordering::Acquire)
    }

    pub(super) fn record_ack(&self, version: u64) {
        self.acknowledged.fetch_max(version, Ordering::AcqRel);
    }
}

/// Takes over a connection whose first packet, at the front of `buffer`, identifies it as a message link.
pub(in super::super) fn adopt_connection(
    bus: &Arc<Bus>,
    stream: TcpStream,
    buffer: BytesMut,
) -> Result<(), LinkCloseReason> {
    let peer = validate_handshake(bus, &buffer)?;
    bus.counters.record_received(PacketKind::Publisher);
    let stream = DetachedStream::from(stream)?;
    let host = bus.host().ok_or(LinkCloseReason::Here)?;
    host.spawn(Box::pin(serve(Arc::clone(bus), peer, stream, buffer)));
    Ok(())
}

/// Validates the first packet and returns the peer's ID. The packet must come from a cluster member and be
/// addressed to this node.
fn validate_handshake(bus: &Bus, buffer: &[u8]) -> Result<NodeId, LinkCloseReason> {
    let Some(frame) = packet::decode_frame(buffer)? else { return Err(LinkCloseReason::Here) };
    let LinkPacket::Publisher(meant) = link_packet::read(frame)? else {
        return Err(PacketError::Link(frame.kind).into());
    };
    if meant != bus.my_id() || !bus.is_member(frame.sender) {
        return Err(LinkCloseReason::Stranger(frame.sender));
    }
    Ok(frame.sender)
}

async fn serve(bus: Arc<Bus>, peer: NodeId, stream: DetachedStream, mut buffer: BytesMut) {
    let mut stream = match stream.attach() {
        Ok(stream) => stream,
        Err(error) => return tracing::warn!(%error, "cannot register a message link"),
    };
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "no TCP_NODELAY");
    }
    if let Ok(Some(greeting)) = packet::decode_frame(&buffer).map(|frame| frame.map(|frame| frame.len())) {
        buffer.advance(greeting);
    }
    let link = Arc::new(IncomingLink::new(peer, time::now_ms()));
    // Register the link before sending the interest set, so that new subscriptions wait for this peer's
    // acknowledgment.
    bus.messages.incoming.add(&link);
    let (reader, writer) = stream.split();
    let mut closed = link.ended.subscribe();
    let ended = tokio::select! {
        biased;
        _ = closed.wait_for(|closed| *closed) => LinkCloseReason::Here,
        ended = write(&bus, writer) => ended,
        ended = read(&bus, &link, reader, buffer) => ended,
    };
    bus.messages.incoming.remove(&link);
    match ended {
        LinkCloseReason::Packet(error) => tracing::warn!(%peer, %error, "message link closed"),
        ended => tracing::debug!(%peer, %ended, "message link closed"),
    }
}

/// Sends this node's full subscription interest set, followed by incremental updates.
async fn write(bus: &Bus, mut writer: WriteHalf<'_>) -> LinkCloseReason {
    let interest = &bus.pubsub().interest;
    let mut versions = interest.watch_version();
    let mut reported = None;
    let (mut packets, mut buffer): (Vec<Bytes>, _) = (Vec::new(), Vec::new());
    loop {
        if let Some((version, update)) = interest.changes_since(reported) {
            reported = Some(version);
            bus.counters.record_sent(link_packet::kind(&update), 1);
            packets.push(link_packet::encode_interest(bus.my_id(), version, &update));
            let timeout = bus.messages.timeout();
            if let Err(ended) = write_with_timeout(&mut writer, &mut packets, &mut buffer, timeout).await {
                return ended;
            }
        }
        if versions.changed().await.is_err() {
            return LinkCloseReason::Here;
        }
    }
}

/// Delivers published messages.
async fn read(
    bus: &Bus,
    link: &IncomingLink,
    mut reader: ReadHalf<'_>,
    mut buffer: BytesMut,
) -> LinkCloseReason {
    loop {
        let before = buffer.len();
        match handle_packets(bus, link, &buffer) {
            Ok(bytes) => buffer.advance(bytes),
            Err(ended) => return ended,
        }
        if before >= READ_BYTES / 2 {
            // This worker also serves subscribers. Let them drain these messages before reading more.
            task::yield_now().await;
        }
        reserve_read_space(&mut buffer);
        match reader.read_buf(&mut buffer).await {
            Ok(0) => return LinkCloseReason::ByPeer,
            Ok(_) => {}
            Err(error) => return error.into(),
        }
    }
}

/// Handles all complete packets in the buffer. Returns the bytes consumed.
fn handle_packets(bus: &Bus, link: &IncomingLink, buffer: &[u8]) -> Result<usize, LinkCloseReason> {
    let Some(_open) = link.open() else { return Err(LinkCloseReason::Here) };
    let mut taken = 0;
    loop {
        let Some(frame) = packet::decode_frame_with_limit(BUS_PACKET_BYTES_MAX, &buffer[taken..])? else {
            return Ok(taken);
        };
        if frame.sender != link.peer {
            return Err(PacketError::Sender(frame.sender).into());
        }
        match link_packet::read(frame)? {
            LinkPacket::Publish { channel, payload } => {
                bus.counters.record_received(frame.kind);
                bus.pubsub().deliver(channel, payload);
            }
            LinkPacket::Ack(version) => {
                bus.counters.record_received(frame.kind);
                bus.messages.incoming.record_ack(link, version);
            }
            LinkPacket::Publisher(_) | LinkPacket::Interest(..) => {
                return Err(PacketError::Link(frame.kind).into());
            }
        }
        taken += frame.len();
    }
}
