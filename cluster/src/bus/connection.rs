//! The task of a gossip link: it reads packets and gives them to the engine, and writes the queued ones.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use rustidocs_runtime::net::{ReadHalf, TcpStream, WriteHalf};
use rustidocs_runtime::time::{self, Duration};
use shared::node_id::NodeId;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::bus::Bus;
use super::links::Link;
use super::messages::incoming;
use super::packet::{self, BadPacket, Kind};

/// Number of bytes read at once.
pub(super) const READ_BYTES: usize = 64 * 1024;
/// Small packets are copied together up to this length, bytes, so that one system call sends many.
const WRITE_BYTES: usize = 64 * 1024;
/// Time without a packet after which a link is closed, in node timeouts. Peers ping twice in each.
pub(super) const IDLE_TIMEOUTS: u32 = 8;
/// Least write timeout for a peer, milliseconds.
const WRITE_TIMEOUT_MS_MIN: u64 = 1_000;

/// The reason why a link ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum Ended {
    #[error("closed by the peer")]
    ByPeer,
    #[error("closed by this node")]
    Here,
    #[error("silent for too long")]
    Silent,
    #[error("the peer does not read")]
    Stuck,
    #[error("{0} publishes to another node, or is no member")]
    Stranger(NodeId),
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Packet(#[from] BadPacket),
}

/// Serves an incoming link until it ends. The first packet shows what the link is for.
pub(super) async fn receive(bus: &Arc<Bus>, link: &Arc<Link>, mut stream: TcpStream) {
    let mut buffer = BytesMut::with_capacity(READ_BYTES);
    loop {
        match packet::frame(&buffer).map(|frame| frame.map(|frame| frame.kind)) {
            Ok(None) => {}
            Ok(Some(Kind::Publisher)) => {
                if let Err(ended) = incoming::take_over(bus, stream, buffer) {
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

/// Serves a gossip link until it ends. `buffer` has the bytes that were already read. Returns true if the
/// peer has said anything.
pub(super) async fn serve(bus: &Arc<Bus>, link: &Arc<Link>, mut stream: TcpStream, buffer: BytesMut) -> bool {
    let (local, remote) = match (stream.local_addr(), stream.peer_addr()) {
        (Ok(local), Ok(remote)) => (local.ip().to_canonical(), remote.ip().to_canonical()),
        _ => return false,
    };
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "no TCP_NODELAY");
    }
    let (reader, writer) = stream.split();
    let mut was_heard = false;
    let ended = tokio::select! {
        biased;
        ended = write(bus, link, writer) => ended,
        ended = read(bus, link, (reader, buffer), local, remote, &mut was_heard) => ended,
    };
    match ended {
        Ended::Packet(error) => tracing::warn!(link = ?link.id, %remote, %error, "link ended"),
        ended => tracing::debug!(link = ?link.id, %remote, %ended, "link ended"),
    }
    was_heard
}

async fn read(
    bus: &Arc<Bus>,
    link: &Link,
    (mut reader, mut buffer): (ReadHalf<'_>, BytesMut),
    local: IpAddr,
    remote: IpAddr,
    was_heard: &mut bool,
) -> Ended {
    loop {
        loop {
            // If this node has refused the peer, it reads nothing more.
            if link.queue.is_closed() {
                return Ended::Here;
            }
            match packet::next(&mut buffer) {
                Ok(Some(packet)) => {
                    *was_heard = true;
                    bus.received(link, local, remote, packet);
                }
                Ok(None) => break,
                Err(error) => return error.into(),
            }
        }
        make_room(&mut buffer);
        match time::timeout(bus.peer_timeout() * IDLE_TIMEOUTS, reader.read_buf(&mut buffer)).await {
            Ok(Ok(0)) => return Ended::ByPeer,
            Ok(Ok(_)) => {}
            Ok(Err(error)) => return error.into(),
            Err(_) => return Ended::Silent,
        }
    }
}

/// Makes room for the next read, unless a packet is incomplete.
pub(super) fn make_room(buffer: &mut BytesMut) {
    if !buffer.is_empty() {
        return;
    }
    // This frees the memory of a long packet.
    if buffer.capacity() > 2 * READ_BYTES {
        *buffer = BytesMut::new();
    }
    buffer.reserve(READ_BYTES);
}

async fn write(bus: &Arc<Bus>, link: &Link, mut writer: WriteHalf<'_>) -> Ended {
    let (mut packets, mut buffer) = (Vec::new(), WriteBuffer::default());
    while link.queue.take(&mut packets).await {
        if let Err(ended) = write_timeout(&mut writer, &mut packets, &mut buffer, bus.peer_timeout()).await {
            return ended;
        }
    }
    Ended::Here
}

/// Small packets that are sent together.
#[derive(Default)]
pub(super) struct WriteBuffer(Vec<u8>);

/// Writes packets. Returns an error if the peer takes none of them within the timeout.
pub(super) async fn write_timeout(
    writer: &mut WriteHalf<'_>,
    packets: &mut Vec<Bytes>,
    buffer: &mut WriteBuffer,
    timeout: Duration,
) -> Result<(), Ended> {
    let timeout = timeout.max(Duration::from_millis(WRITE_TIMEOUT_MS_MIN));
    match time::timeout(timeout, write_all(writer, packets, &mut buffer.0)).await {
        Ok(written) => Ok(written?),
        Err(_) => Err(Ended::Stuck),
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
