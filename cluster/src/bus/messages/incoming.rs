//! Incoming message links: a peer opened them, to publish on this node.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{Buf, Bytes, BytesMut};
use parking_lot::Mutex;
use rustidocs_runtime::net::{Detached, ReadHalf, TcpStream, WriteHalf};
use rustidocs_runtime::task;
use rustidocs_runtime::time;
use shared::limits::BUS_PACKET_BYTES_MAX;
use shared::node_id::NodeId;
use tokio::io::AsyncReadExt as _;
use tokio::sync::watch;

use super::super::bus::Bus;
use super::super::connection::{Ended, READ_BYTES, WriteBuffer, make_room, write_timeout};
use super::super::packet::{self, BadPacket, Kind};
use super::link_packet::{self, LinkPacket};

/// A link over which a peer publishes on this node.
#[derive(Debug)]
pub struct IncomingLink {
    /// The peer.
    pub peer: NodeId,
    /// Time at which it was made, Unix milliseconds.
    pub since_unix_ms: u64,
    /// The version of this node's interests that the peer knows; 0 for none.
    heard: AtomicU64,
    /// True if no more messages are handed over. Locked while some are.
    closed: Mutex<bool>,
    /// Becomes true together with `closed`, for tasks that wait.
    ended: watch::Sender<bool>,
}

impl IncomingLink {
    pub(super) fn new(peer: NodeId, since_unix_ms: u64) -> IncomingLink {
        IncomingLink {
            peer,
            since_unix_ms,
            heard: AtomicU64::new(0),
            closed: Mutex::new(false),
            ended: watch::Sender::new(false),
        }
    }

    /// Asks the link to end soon.
    pub(super) fn end(&self) {
        self.ended.send_replace(true);
    }

    /// Ends the link. After this returns, it delivers no more messages. So the messages of the next link come
    /// after all of this one.
    pub(super) fn close(&self) {
        *self.closed.lock() = true;
        self.end();
    }

    /// The guard to hold while messages are handed over. `None` if the link has ended.
    pub(super) fn open(&self) -> Option<impl Drop + '_> {
        let closed = self.closed.lock();
        (!*closed).then_some(closed)
    }

    pub(super) fn heard(&self) -> u64 {
        self.heard.load(Ordering::Acquire)
    }

    pub(super) fn has_heard(&self, version: u64) {
        self.heard.fetch_max(version, Ordering::AcqRel);
    }
}

/// Takes over a connection whose first packet, at the front of `buffer`, says that it is a message link.
pub(in super::super) fn take_over(bus: &Arc<Bus>, stream: TcpStream, buffer: BytesMut) -> Result<(), Ended> {
    let peer = greeted(bus, &buffer)?;
    bus.counters.received(Kind::Publisher);
    let stream = Detached::from(stream)?;
    let host = bus.host().ok_or(Ended::Here)?;
    host.spawn(Box::pin(serve(Arc::clone(bus), peer, stream, buffer)));
    Ok(())
}

/// Checks the first packet. Returns the name of the peer, which must be a member and must mean this node.
fn greeted(bus: &Bus, buffer: &[u8]) -> Result<NodeId, Ended> {
    let Some(frame) = packet::frame(buffer)? else { return Err(Ended::Here) };
    let LinkPacket::Publisher(meant) = link_packet::read(frame)? else {
        return Err(BadPacket::Link(frame.kind).into());
    };
    if meant != bus.my_id() || !bus.knows(frame.sender) {
        return Err(Ended::Stranger(frame.sender));
    }
    Ok(frame.sender)
}

async fn serve(bus: Arc<Bus>, peer: NodeId, stream: Detached, mut buffer: BytesMut) {
    let mut stream = match stream.attach() {
        Ok(stream) => stream,
        Err(error) => return tracing::warn!(%error, "a message link could not be taken over"),
    };
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "no TCP_NODELAY");
    }
    if let Ok(Some(greeting)) = packet::frame(&buffer).map(|frame| frame.map(|frame| frame.len())) {
        buffer.advance(greeting);
    }
    let link = Arc::new(IncomingLink::new(peer, time::now_ms()));
    // This comes before the peer is told the interests. So new subscriptions wait for it from now on.
    bus.messages.incoming.add(&link);
    let (reader, writer) = stream.split();
    let mut closed = link.ended.subscribe();
    let ended = tokio::select! {
        biased;
        _ = closed.wait_for(|closed| *closed) => Ended::Here,
        ended = write(&bus, writer) => ended,
        ended = read(&bus, &link, reader, buffer) => ended,
    };
    bus.messages.incoming.remove(&link);
    match ended {
        Ended::Packet(error) => tracing::warn!(%peer, %error, "message link ended"),
        ended => tracing::debug!(%peer, %ended, "message link ended"),
    }
}

/// Sends the interests of this node, and each change.
async fn write(bus: &Bus, mut writer: WriteHalf<'_>) -> Ended {
    let interest = &bus.pubsub().interest;
    let mut versions = interest.versions();
    let mut told = None;
    let (mut packets, mut buffer): (Vec<Bytes>, _) = (Vec::new(), WriteBuffer::default());
    loop {
        if let Some((version, update)) = interest.since(told) {
            told = Some(version);
            bus.counters.sent(link_packet::kind(&update), 1);
            packets.push(link_packet::interest(bus.my_id(), version, &update));
            let timeout = bus.messages.timeout();
            if let Err(ended) = write_timeout(&mut writer, &mut packets, &mut buffer, timeout).await {
                return ended;
            }
        }
        if versions.changed().await.is_err() {
            return Ended::Here;
        }
    }
}

/// Hands over published messages.
async fn read(bus: &Bus, link: &IncomingLink, mut reader: ReadHalf<'_>, mut buffer: BytesMut) -> Ended {
    loop {
        let before = buffer.len();
        match take(bus, link, &buffer) {
            Ok(bytes) => buffer.advance(bytes),
            Err(ended) => return ended,
        }
        if before >= READ_BYTES / 2 {
            // This worker also serves subscribers. They take the present messages before more are read.
            task::yield_now().await;
        }
        make_room(&mut buffer);
        match reader.read_buf(&mut buffer).await {
            Ok(0) => return Ended::ByPeer,
            Ok(_) => {}
            Err(error) => return error.into(),
        }
    }
}

/// Handles the complete packets at the front. Returns their length, bytes.
fn take(bus: &Bus, link: &IncomingLink, buffer: &[u8]) -> Result<usize, Ended> {
    let Some(_open) = link.open() else { return Err(Ended::Here) };
    let mut taken = 0;
    loop {
        let Some(frame) = packet::frame_within(BUS_PACKET_BYTES_MAX, &buffer[taken..])? else {
            return Ok(taken);
        };
        if frame.sender != link.peer {
            return Err(BadPacket::Sender(frame.sender).into());
        }
        match link_packet::read(frame)? {
            LinkPacket::Publish { channel, payload } => {
                bus.counters.received(frame.kind);
                bus.pubsub().deliver(channel, payload);
            }
            LinkPacket::Heard(version) => {
                bus.counters.received(frame.kind);
                bus.messages.incoming.heard(link, version);
            }
            LinkPacket::Publisher(_) | LinkPacket::Interest(..) => {
                return Err(BadPacket::Link(frame.kind).into());
            }
        }
        taken += frame.len();
    }
}
