//! The task that serves a gossip link. It passes incoming packets to the engine and sends queued packets to
//! the peer.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use rustidocs_runtime::net::{ReadHalf, TcpStream, WriteHalf};
use rustidocs_runtime::time::{self, Duration};
use shared::node_id::NodeId;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::bus::Bus;
use super::links::GossipLink;
use super::messages::incoming;
use super::packet::{self, PacketError, PacketKind};

/// Bytes per read.
pub(super) const READ_BYTES: usize = 64 * 1024;
/// Small packets are coalesced up to this many bytes, so that they can be sent in a single system call.
const WRITE_BYTES: usize = 64 * 1024;
/// Idle time before a link is closed, as a multiple of the node timeout. Peers send two pings per timeout
/// period.
pub(super) const IDLE_TIMEOUTS: u32 = 8;
/// Minimum peer write timeout in milliseconds.
const WRITE_TIMEOUT_MS_MIN: u64 = 1_000;

/// The reason a link closed.
#[derive(Debug, thiserror::Error)]
pub(super) enum LinkCloseReason {
    #[error("closed by the peer")]
    ByPeer,
    #[error("closed by this node")]
    Here,
    #[error("idle for too long")]
    Silent,
    #[error("the peer is not reading")]
    Stuck,
    #[error("{0} connected to the wrong node, or is not a cluster member")]
    Stranger(NodeId),
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Packet(#[from] PacketError),
}

/// Serves an incoming link until it closes. The first packet determines the link type.
pub(super) async fn serve_incoming(bus: &Arc<Bus>, link: &Arc<GossipLink>, mut stream: TcpStream) {
    let mut buffer = BytesMut::with_capacity(READ_BYTES);
    loop {
        match packet::decode_frame(&buffer).map(|frame| frame.map(|frame| frame.kind)) {
            Ok(None) => {}
            Ok(Some(PacketKind::Publisher)) => {
                if let Err(ended) = incoming::adopt_connection(bus, stream, buffer) {
                    tracing::debug!(link = ?link.id, %ended, "message link refused");
                }
                return;
            }
            // `serve` handles an invalid packet.
            Ok(Some(_)) | Err(_) => {
                serve(bus, link, stream, buffer).await;
                return;
            }
        }
        match time::timeout(bus.peer_timeout() * IDLE_TIMEOUTS, stream.read_buf(&mut buffer)).await {
            Ok(Ok(1..)) => {}
            Ok(Ok(0) | Err(_)) | Err(_) => return,
        }
    }
}

/// Serves a gossip link until it closes. `buffer` holds any bytes already read. Returns true if the peer sent
/// anything.
pub(super) async fn serve(
    bus: &Arc<Bus>,
    link: &Arc<GossipLink>,
    mut stream: TcpStream,
    buffer: BytesMut,
) -> bool {
    let (local, remote) = match (stream.local_addr(), stream.peer_addr()) {
        (Ok(local), Ok(remote)) => (local.ip().to_canonical(), remote.ip().to_canonical()),
        _ => return false,
    };
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "no TCP_NODELAY");
    }
    let (reader, writer) = stream.split();
    let mut has_received = false;
    let ended = tokio::select! {
        biased;
        ended = write(bus, link, writer) => ended,
        ended = read(bus, link, (reader, buffer), local, remote, &mut has_received) => ended,
    };
    match ended {
        LinkCloseReason::Packet(error) => tracing::warn!(link = ?link.id, %remote, %error, "link closed"),
        ended => tracing::debug!(link = ?link.id, %remote, %ended, "link closed"),
    }
    has_received
}

async fn read(
    bus: &Arc<Bus>,
    link: &GossipLink,
    (mut reader, mut buffer): (ReadHalf<'_>, BytesMut),
    local: IpAddr,
    remote: IpAddr,
    has_received: &mut bool,
) -> LinkCloseReason {
    loop {
        loop {
            // Stop reading once this node has rejected the peer.
            if link.queue.is_closed() {
                return LinkCloseReason::Here;
            }
            match packet::next_gossip_packet(&mut buffer) {
                Ok(Some(packet)) => {
                    *has_received = true;
                    bus.handle_packet(link, local, remote, packet);
                }
                Ok(None) => break,
                Err(error) => return error.into(),
            }
        }
        reserve_read_space(&mut buffer);
        match time::timeout(bus.peer_timeout() * IDLE_TIMEOUTS, reader.read_buf(&mut buffer)).await {
            Ok(Ok(0)) => return LinkCloseReason::ByPeer,
            Ok(Ok(_)) => {}
            Ok(Err(error)) => return error.into(),
            Err(_) => return LinkCloseReason::Silent,
        }
    }
}

/// Reserves buffer space for the next read, unless the buffer contains a partial packet.
pub(super) fn reserve_read_space(buffer: &mut BytesMut) {
    if !buffer.is_empty() {
        return;
    }
    // Free the memory used by a large packet.
    if buffer.capacity() > 2 * READ_BYTES {
        *buffer = BytesMut::new();
    }
    buffer.reserve(READ_BYTES);
}

async fn write(bus: &Arc<Bus>, link: &GossipLink, mut writer: WriteHalf<'_>) -> LinkCloseReason {
    let (mut packets, mut buffer) = (Vec::new(), Vec::new());
    while link.queue.take(&mut packets).await {
        if let Err(ended) =
            write_with_timeout(&mut writer, &mut packets, &mut buffer, bus.peer_timeout()).await
        {
            return ended;
        }
    }
    LinkCloseReason::Here
}

/// Writes packets, coalescing small ones in `buffer`. Fails if the write makes no progress within the
/// timeout.
pub(super) async fn write_with_timeout(
    writer: &mut WriteHalf<'_>,
    packets: &mut Vec<Bytes>,
    buffer: &mut Vec<u8>,
    timeout: Duration,
) -> Result<(), LinkCloseReason> {
    let timeout = timeout.max(Duration::from_millis(WRITE_TIMEOUT_MS_MIN));
    match time::timeout(timeout, write_all(writer, packets, buffer)).await {
        Ok(written) => Ok(written?),
        Err(_) => Err(LinkCloseReason::Stuck),
    }
}

async fn write_all(
    writer: &mut WriteHalf<'_>,
    packets: &mut Vec<Bytes>,
    together: &mut Vec<u8>,
) -> std::io::Result<()> {
    for packet in packets.drain(..) {
        if together.len() + packet.len() > WRITE_BYTES {
            writer.write_all(together).await?;
            together.clear();
        }
        if packet.len() > WRITE_BYTES {
            writer.write_all(&packet).await?;
        } else {
            together.extend_from_slice(&packet);
        }
    }
    writer.write_all(together).await?;
    together.clear();
    Ok(())
}
