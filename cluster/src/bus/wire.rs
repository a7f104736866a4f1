//! Wire encoding of the values in packet bodies. All numbers are big-endian.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use persistence::StoreId;
use shared::epoch::Epoch;
use shared::limits::{CLUSTER_NODES_MAX, EPOCH_MAX, IN_SYNC_COPIES_MAX};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::packet::PacketError;
use crate::engine::{
    Claim, ClaimRequest, GossipEntry, GossipedHealth, Heartbeat, InSyncAck, LogCondition, TransferQuery,
    Vote, VoteRequest,
};
use crate::topology::{Address, CopyId, Hostname, InSyncSet, RunId, Shard, ShardId, TransferId};

/// Flag set in the byte preceding the IP address if the address has a TLS port. Other addresses keep their
/// pre-TLS encoding, so old and new nodes can interoperate during a rolling upgrade.
const WITH_TLS_PORT: u8 = 0x80;

type Result<T> = std::result::Result<T, PacketError>;

/// A value that can be part of a packet body.
pub(super) trait Wire: Sized {
    /// Appends the value.
    fn put(&self, out: &mut Vec<u8>);
    /// Reads a value from the front of `body`, and advances it. Missing or invalid fields are errors.
    fn read(body: &mut &[u8]) -> Result<Self>;
}

/// Reads a value of the type that the caller expects.
pub(super) fn read<T: Wire>(body: &mut &[u8]) -> Result<T> {
    T::read(body)
}

/// Reads `count` bytes.
pub(super) fn take<'p>(body: &mut &'p [u8], count: usize) -> Result<&'p [u8]> {
    body.split_off(..count).ok_or(PacketError::Short)
}

fn check(is_valid: bool, otherwise: &'static str) -> Result<()> {
    if is_valid { Ok(()) } else { Err(PacketError::Value(otherwise)) }
}

/// Encodes each struct as the listed fields, in that order.
macro_rules! structs {
    ($($type:ident { $($field:tt),+ })*) => {$(
        impl Wire for $type {
            fn put(&self, out: &mut Vec<u8>) {
                $(self.$field.put(out);)+
            }

            fn read(body: &mut &[u8]) -> Result<Self> {
                Ok($type { $($field: read(body)?),+ })
            }
        }
    )*};
}

structs! {
    Heartbeat {
        current_epoch, config_epoch, primary, shard, term, candidate_epoch, serving, offset, stamp, lease_ms,
        overruled, terms, priority, address, hostname, log, run, up, slots, rumors
    }
    GossipEntry { node, address, health }
    Claim { node, config_epoch, shard, term, slots }
    InSyncSet { term, version, copies }
    InSyncAck { term, version, terms }
    VoteRequest { epoch, shard, store, slots, config_epoch, in_sync, manual, resigned }
    Vote { epoch, shard, recorded, others }
    Shard { term, votes, recorded }
    TransferQuery { id, slots }
    ClaimRequest { id, slot }
    CopyId { node, store }
    RunId { 0 }
    ShardId { 0 }
    TransferId { 0 }
}

/// Encodes each type as a simpler one, with a conversion to it and a fallible conversion back.
macro_rules! conversions {
    ($($type:ty: |$value:ident| $encode:expr, |$raw:ident| $decode:expr;)*) => {$(
        impl Wire for $type {
            fn put(&self, out: &mut Vec<u8>) {
                let $value = self;
                $encode.put(out);
            }

            fn read(body: &mut &[u8]) -> Result<Self> {
                read(body).and_then(|$raw| $decode)
            }
        }
    )*};
}

conversions! {
    u8: |number| number.to_be_bytes(), |bytes| Ok(u8::from_be_bytes(bytes));
    u16: |number| number.to_be_bytes(), |bytes| Ok(u16::from_be_bytes(bytes));
    u32: |number| number.to_be_bytes(), |bytes| Ok(u32::from_be_bytes(bytes));
    u64: |number| number.to_be_bytes(), |bytes| Ok(u64::from_be_bytes(bytes));
    NodeId: |id| id.as_bytes(), |bytes| Ok(NodeId::from_bytes(bytes));
    StoreId: |id| id.as_bytes(), |bytes| Ok(StoreId::from_bytes(bytes));
    SlotSet: |slots| slots.to_wire(), |bytes| Ok(SlotSet::from_wire(&bytes));
    Slot: |slot| slot.number(), |number| Slot::new(number).ok_or(PacketError::Value("an out-of-range slot"));
    Epoch: |epoch| epoch.0, |raw| check(raw <= EPOCH_MAX, "an out-of-range epoch").and(Ok(Epoch(raw)));
    Box<VoteRequest>: |request| request.as_ref(), |request| Ok(Box::new(request));
    bool: |flag| u8::from(*flag), |byte| match byte {
        0_u8 | 1 => Ok(byte == 1),
        _ => Err(PacketError::Value("a boolean that is neither 0 nor 1")),
    };
    LogCondition: |condition| *condition as u8, |byte| match byte {
        0_u8 => Ok(LogCondition::Disabled),
        1 => Ok(LogCondition::Enabled),
        2 => Ok(LogCondition::Restored),
        _ => Err(PacketError::Value("an unknown log condition")),
    };
    GossipedHealth: |health| *health as u8, |byte| match byte {
        0_u8 => Ok(GossipedHealth::Reachable),
        1 => Ok(GossipedHealth::Suspected),
        2 => Ok(GossipedHealth::Failed),
        _ => Err(PacketError::Value("an unknown health state")),
    };
}

impl<const N: usize> Wire for [u8; N] {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self);
    }

    fn read(body: &mut &[u8]) -> Result<Self> {
        take(body, N)?.try_into().map_err(|_| PacketError::Short)
    }
}

/// A flag that says whether the value is present, followed by the value if it is.
impl<T: Wire> Wire for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        self.iter().for_each(|value| value.put(out));
    }

    fn read(body: &mut &[u8]) -> Result<Self> {
        bool::read(body)?.then(|| read(body)).transpose()
    }
}

/// Appends the length of a list with one item per node or shard, and returns it.
fn put_count(len: usize, out: &mut Vec<u8>) -> usize {
    // A cluster has at most this many nodes, and no more shards than nodes, so the count fits.
    let count = u16::try_from(len.min(CLUSTER_NODES_MAX)).unwrap_or(u16::MAX);
    count.put(out);
    count.into()
}

/// Reads a list length, which cannot exceed the maximum cluster size.
fn read_count(body: &mut &[u8]) -> Result<usize> {
    let count = usize::from(u16::read(body)?);
    check(count <= CLUSTER_NODES_MAX, "a count above the node limit").and(Ok(count))
}

impl Wire for Vec<GossipEntry> {
    fn put(&self, out: &mut Vec<u8>) {
        self.iter().take(put_count(self.len(), out)).for_each(|entry| entry.put(out));
    }

    fn read(body: &mut &[u8]) -> Result<Self> {
        (0..read_count(body)?).map(|_| read(body)).collect()
    }
}

/// A map keyed and sorted by node or shard ID.
impl<K: Wire + Ord, V: Wire> Wire for BTreeMap<K, V> {
    fn put(&self, out: &mut Vec<u8>) {
        for (key, value) in self.iter().take(put_count(self.len(), out)) {
            key.put(out);
            value.put(out);
        }
    }

    fn read(body: &mut &[u8]) -> Result<Self> {
        let mut map = BTreeMap::new();
        for _ in 0..read_count(body)? {
            let key = K::read(body)?;
            check(map.keys().next_back() < Some(&key), "unsorted names")?;
            map.insert(key, read(body)?);
        }
        Ok(map)
    }
}

impl Wire for BTreeSet<CopyId> {
    fn put(&self, out: &mut Vec<u8>) {
        // The number of nodes that a primary lists always fits in one byte.
        out.push(u8::try_from(self.len().min(IN_SYNC_COPIES_MAX)).unwrap_or(u8::MAX));
        self.iter().take(IN_SYNC_COPIES_MAX).for_each(|copy| copy.put(out));
    }

    fn read(body: &mut &[u8]) -> Result<Self> {
        let count = usize::from(u8::read(body)?);
        check(count <= IN_SYNC_COPIES_MAX, "an in-sync set with too many members")?;
        let copies = (0..count).map(|_| read(body)).collect::<Result<Vec<CopyId>>>()?;
        check(copies.is_sorted_by(|one, next| one < next), "unsorted copies")?;
        Ok(copies.into_iter().collect())
    }
}

impl Wire for Address {
    fn put(&self, out: &mut Vec<u8>) {
        let with_tls_port = if self.tls_port == 0 { 0 } else { WITH_TLS_PORT };
        match self.ip {
            None => out.push(with_tls_port),
            Some(IpAddr::V4(ip)) => out.extend([4 | with_tls_port].into_iter().chain(ip.octets())),
            Some(IpAddr::V6(ip)) => out.extend([6 | with_tls_port].into_iter().chain(ip.octets())),
        }
        self.port.put(out);
        if self.tls_port != 0 {
            self.tls_port.put(out);
        }
        self.bus_port.put(out);
    }

    fn read(body: &mut &[u8]) -> Result<Self> {
        let kind = u8::read(body)?;
        let ip = match kind & !WITH_TLS_PORT {
            0 => None,
            4 => Some(IpAddr::from(read::<[u8; 4]>(body)?)),
            6 => Some(IpAddr::from(read::<[u8; 16]>(body)?)),
            _ => return Err(PacketError::Value("an unknown IP version")),
        };
        let port = read(body)?;
        let tls_port = (kind & WITH_TLS_PORT != 0).then(|| u16::read(body)).transpose()?;
        check(tls_port != Some(0), "an invalid TLS port")?;
        Ok(Address { ip, port, tls_port: tls_port.unwrap_or(0), bus_port: read(body)? })
    }
}

impl Wire for Hostname {
    fn put(&self, out: &mut Vec<u8>) {
        let name = self.get().unwrap_or_default();
        // A hostname's length always fits in one byte.
        out.push(u8::try_from(name.len()).unwrap_or_default());
        out.extend_from_slice(name.as_bytes());
    }

    fn read(body: &mut &[u8]) -> Result<Self> {
        let length = usize::from(u8::read(body)?);
        let name = std::str::from_utf8(take(body, length)?).ok().and_then(|name| name.parse().ok());
        name.ok_or(PacketError::Value("an invalid hostname"))
    }
}
