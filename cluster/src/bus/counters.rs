//! Counters for `CLUSTER INFO`.

use std::sync::atomic::{AtomicU64, Ordering};

use super::packet::PacketKind;

/// Bus statistics: the number of packets of each kind, and the number of link resets caused by a full queue.
#[derive(Debug, Default)]
pub struct Counters {
    sent: [AtomicU64; PacketKind::ALL.len()],
    received: [AtomicU64; PacketKind::ALL.len()],
    overflows: AtomicU64,
}

impl Counters {
    /// Increments the sent counter for a packet kind when packets are queued.
    pub fn record_sent(&self, kind: PacketKind, count: u64) {
        self.sent[index_of(kind)].fetch_add(count, Ordering::Relaxed);
    }

    /// Counts a received packet.
    pub fn record_received(&self, kind: PacketKind) {
        self.received[index_of(kind)].fetch_add(1, Ordering::Relaxed);
    }

    /// Records that a link was reset because the peer was not reading published messages.
    pub fn record_overflow(&self) {
        self.overflows.fetch_add(1, Ordering::Relaxed);
    }

    /// Number of sent packets by kind.
    pub fn sent_by_kind(&self) -> impl Iterator<Item = (PacketKind, u64)> {
        PacketKind::ALL.into_iter().map(|kind| (kind, self.sent[index_of(kind)].load(Ordering::Relaxed)))
    }

    /// Number of received packets by kind.
    pub fn received_by_kind(&self) -> impl Iterator<Item = (PacketKind, u64)> {
        PacketKind::ALL.into_iter().map(|kind| (kind, self.received[index_of(kind)].load(Ordering::Relaxed)))
    }

    /// Number of links that were reset because of a full queue.
    pub fn overflows(&self) -> u64 {
        self.overflows.load(Ordering::Relaxed)
    }
}

fn index_of(kind: PacketKind) -> usize {
    usize::from(kind as u16 - 1)
}
