//! A link's send queue.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::Mutex;
use shared::limits::BUS_QUEUE_BYTES_MAX;
use tokio::sync::Notify;

/// A FIFO packet queue with a byte limit.
#[derive(Debug, Default)]
pub struct SendQueue {
    inner: Mutex<Inner>,
    filled: Notify,
}

#[derive(Debug, Default)]
struct Inner {
    packets: VecDeque<Bytes>,
    bytes: usize,
    closed: bool,
}

impl SendQueue {
    /// Queues a gossip packet. If the queue is full, the oldest packets are dropped, because newer gossip
    /// supersedes them.
    pub fn push_gossip(&self, packet: Bytes) {
        let mut inner = self.inner.lock();
        while inner.bytes + packet.len() > BUS_QUEUE_BYTES_MAX {
            let Some(oldest) = inner.packets.pop_front() else { return };
            inner.bytes -= oldest.len();
        }
        self.append(inner, packet);
    }

    /// Queues a packet without dropping others. Returns false if the queue is full.
    #[must_use]
    pub fn push(&self, packet: Bytes) -> bool {
        let inner = self.inner.lock();
        let fits = inner.bytes + packet.len() <= BUS_QUEUE_BYTES_MAX;
        if fits {
            self.append(inner, packet);
        }
        fits
    }

    fn append(&self, mut inner: parking_lot::MutexGuard<'_, Inner>, packet: Bytes) {
        if inner.closed {
            return;
        }
        inner.bytes += packet.len();
        inner.packets.push_back(packet);
        let first = inner.packets.len() == 1;
        drop(inner);
        if first {
            self.filled.notify_one();
        }
    }

    /// Drops all packets.
    pub fn clear(&self) {
        let mut inner = self.inner.lock();
        (inner.packets, inner.bytes) = (VecDeque::new(), 0);
    }

    /// Closes the link, drops all queued packets and rejects new ones.
    pub fn close(&self) {
        self.inner.lock().closed = true;
        self.clear();
        self.filled.notify_one();
    }

    /// True if the link is closed.
    pub fn is_closed(&self) -> bool {
        self.inner.lock().closed
    }

    /// Number of queued bytes.
    pub fn bytes(&self) -> usize {
        self.inner.lock().bytes
    }

    /// Waits for packets and drains them into `out`, in order. Returns false once the link is closed.
    pub async fn take(&self, out: &mut Vec<Bytes>) -> bool {
        loop {
            let filled = self.filled.notified();
            {
                let mut inner = self.inner.lock();
                if inner.closed {
                    return false;
                }
                if !inner.packets.is_empty() {
                    inner.bytes = 0;
                    out.extend(inner.packets.drain(..));
                    return true;
                }
            }
            filled.await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packet_of_size(bytes: usize) -> Bytes {
        vec![0; bytes].into()
    }

    #[tokio::test]
    async fn queue_preserves_order_and_reports_when_it_is_closed() {
        let queue = SendQueue::default();
        queue.push_gossip(packet_of_size(1));
        assert!(queue.push(packet_of_size(2)));
        let mut out = Vec::new();
        assert!(queue.take(&mut out).await);
        assert_eq!(out.iter().map(Bytes::len).collect::<Vec<_>>(), vec![1, 2]);
        assert_eq!(queue.bytes(), 0);
        queue.close();
        assert!(!queue.take(&mut out).await);
        assert!(queue.push(packet_of_size(1)) && queue.bytes() == 0, "the packet is not queued");
    }

    #[test]
    fn full_queue_drops_oldest_gossip_and_rejects_messages() {
        let queue = SendQueue::default();
        let half = BUS_QUEUE_BYTES_MAX / 2;
        queue.push_gossip(packet_of_size(1));
        queue.push_gossip(packet_of_size(half));
        queue.push_gossip(packet_of_size(half));
        assert_eq!(queue.bytes(), 2 * half, "the oldest is gone");
        assert!(!queue.push(packet_of_size(1)));
        queue.clear();
        assert!(queue.push(packet_of_size(2 * half)) && !queue.push(packet_of_size(1)));
    }
}
