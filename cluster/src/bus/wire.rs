//! Wire encoding of numbers, IDs and addresses. All numbers are big-endian.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use persistence::StoreId;
use shared::epoch::Epoch;
use shared::limits::{CLUSTER_NODES_MAX, EPOCH_MAX, IN_SYNC_COPIES_MAX};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::packet::PacketError;
use crate::topology::{Address, CopyId, Hostname, InSyncSet, Shard, ShardId, ShardTerms};

/// Flag set in the byte preceding the IP address if the address has a TLS port. Other addresses keep their
/// pre-TLS encoding, so old and new nodes can interoperate during a rolling upgrade.
const WITH_TLS_PORT: u8 = 0x80;

/// Reads a packet body sequentially. Missing or invalid fields are errors.
pub(super) struct PacketReader<'p> {
    rest: &'p [u8],
}

impl<'p> PacketReader<'p> {
    pub(super) fn new(body: &'p [u8]) -> PacketReader<'p> {
        PacketReader { rest: body }
    }

    pub(super) fn take(&mut self, count: usize) -> Result<&'p [u8], PacketError> {
        let (taken, rest) = self.rest.split_at_checked(count).ok_or(PacketError::Short)?;
        self.rest = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], PacketError> {
        let mut bytes = [0; N];
        bytes.copy_from_slice(self.take(N)?);
        Ok(bytes)
    }

    pub(super) fn u8(&mut self) -> Result<u8, PacketError> {
        Ok(u8::from_be_bytes(self.array()?))
    }

    pub(super) fn u16(&mut self) -> Result<u16, PacketError> {
        Ok(u16::from_be_bytes(self.array()?))
    }

    pub(super) fn epoch(&mut self) -> Result<Epoch, PacketError> {
        match u64::from_be_bytes(self.array()?) {
            epoch if epoch <= EPOCH_MAX => Ok(Epoch(epoch)),
            _ => Err(PacketError::Value("an out-of-range epoch")),
        }
    }

    pub(super) fn flag(&mut self) -> Result<bool, PacketError> {
        match self.u8()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(PacketError::Value("a boolean that is neither 0 nor 1")),
        }
    }

    pub(super) fn node_id(&mut self) -> Result<NodeId, PacketError> {
        Ok(NodeId::from_bytes(self.array()?))
    }

    pub(super) fn u32(&mut self) -> Result<u32, PacketError> {
        Ok(u32::from_be_bytes(self.array()?))
    }

    pub(super) fn u64(&mut self) -> Result<u64, PacketError> {
        Ok(u64::from_be_bytes(self.array()?))
    }

    pub(super) fn shard(&mut self) -> Result<ShardId, PacketError> {
        self.node_id().map(ShardId)
    }

    pub(super) fn store(&mut self) -> Result<StoreId, PacketError> {
        Ok(StoreId::from_bytes(self.array()?))
    }

    pub(super) fn in_sync_set(&mut self) -> Result<InSyncSet, PacketError> {
        let (term, version) = (self.epoch()?, self.u64()?);
        let count = usize::from(self.u8()?);
        if count > IN_SYNC_COPIES_MAX {
            return Err(PacketError::Value("an in-sync set with too many members"));
        }
        let mut copies = BTreeSet::new();
        for _ in 0..count {
            let copy = CopyId { node: self.node_id()?, store: self.store()? };
            if copies.last().is_some_and(|last| *last >= copy) {
                return Err(PacketError::Value("unsorted copies"));
            }
            copies.insert(copy);
        }
        Ok(InSyncSet { term, version, copies })
    }

    /// Reads a list length, which cannot exceed the maximum cluster size.
    pub(super) fn count(&mut self) -> Result<usize, PacketError> {
        match usize::from(self.u16()?) {
            count if count <= CLUSTER_NODES_MAX => Ok(count),
            _ => Err(PacketError::Value("a count above the node limit")),
        }
    }

    /// Reads a map keyed and sorted by node or shard ID.
    fn map<K: Ord, V>(
        &mut self,
        key: impl Fn(NodeId) -> K,
        value: impl Fn(&mut Self) -> Result<V, PacketError>,
    ) -> Result<BTreeMap<K, V>, PacketError> {
        let mut map = BTreeMap::new();
        for _ in 0..self.count()? {
            let key = key(self.node_id()?);
            if map.last_key_value().is_some_and(|(last, _)| *last >= key) {
                return Err(PacketError::Value("unsorted names"));
            }
            map.insert(key, value(self)?);
        }
        Ok(map)
    }

    pub(super) fn terms(&mut self) -> Result<ShardTerms, PacketError> {
        self.map(ShardId, PacketReader::epoch)
    }

    pub(super) fn known_shards(&mut self) -> Result<BTreeMap<ShardId, Shard>, PacketError> {
        self.map(ShardId, |reader| {
            Ok(Shard {
                term: reader.epoch()?,
                votes: reader.map(|candidate| candidate, PacketReader::epoch)?,
                recorded: if reader.flag()? { Some(reader.in_sync_set()?) } else { None },
            })
        })
    }

    pub(super) fn slot(&mut self) -> Result<Slot, PacketError> {
        Slot::new(self.u16()?).ok_or(PacketError::Value("an out-of-range slot"))
    }

    pub(super) fn slots(&mut self) -> Result<SlotSet, PacketError> {
        Ok(SlotSet::from_wire(&self.array()?))
    }

    pub(super) fn address(&mut self) -> Result<Address, PacketError> {
        let kind = self.u8()?;
        let ip = match kind & !WITH_TLS_PORT {
            0 => None,
            4 => Some(IpAddr::from(self.array::<4>()?)),
            6 => Some(IpAddr::from(self.array::<16>()?)),
            _ => return Err(PacketError::Value("an unknown IP version")),
        };
        let port = self.u16()?;
        let tls_port = match kind & WITH_TLS_PORT {
            0 => 0,
            _ => match self.u16()? {
                0 => return Err(PacketError::Value("an invalid TLS port")),
                port => port,
            },
        };
        Ok(Address { ip, port, tls_port, bus_port: self.u16()? })
    }

    pub(super) fn hostname(&mut self) -> Result<Hostname, PacketError> {
        let length = usize::from(self.u8()?);
        let name = std::str::from_utf8(self.take(length)?).ok().and_then(|name| name.parse().ok());
        name.ok_or(PacketError::Value("an invalid hostname"))
    }

    /// All remaining bytes, for a variable-length body.
    pub(super) fn rest(self) -> &'p [u8] {
        self.rest
    }

    /// Finishes reading. Fails if there are trailing bytes.
    pub(super) fn finish(self) -> Result<(), PacketError> {
        if self.rest.is_empty() { Ok(()) } else { Err(PacketError::Long) }
    }
}

pub(super) fn put_address(out: &mut Vec<u8>, address: Address) {
    let with_tls_port = if address.tls_port == 0 { 0 } else { WITH_TLS_PORT };
    match address.ip {
        None => out.push(with_tls_port),
        Some(IpAddr::V4(ip)) => {
            out.push(4 | with_tls_port);
            out.extend_from_slice(&ip.octets());
        }
        Some(IpAddr::V6(ip)) => {
            out.push(6 | with_tls_port);
            out.extend_from_slice(&ip.octets());
        }
    }
    out.extend_from_slice(&address.port.to_be_bytes());
    if address.tls_port != 0 {
        out.extend_from_slice(&address.tls_port.to_be_bytes());
    }
    out.extend_from_slice(&address.bus_port.to_be_bytes());
}

pub(super) fn put_hostname(out: &mut Vec<u8>, hostname: &Hostname) {
    let name = hostname.get().unwrap_or_default();
    // A hostname's length always fits in one byte.
    out.push(u8::try_from(name.len()).unwrap_or_default());
    out.extend_from_slice(name.as_bytes());
}

pub(super) fn put_shard(out: &mut Vec<u8>, shard: ShardId) {
    out.extend_from_slice(shard.0.as_bytes());
}

pub(super) fn put_in_sync_set(out: &mut Vec<u8>, set: &InSyncSet) {
    put_epoch(out, set.term);
    out.extend_from_slice(&set.version.to_be_bytes());
    // The number of nodes that a primary lists always fits in one byte.
    out.push(u8::try_from(set.copies.len().min(IN_SYNC_COPIES_MAX)).unwrap_or(u8::MAX));
    for copy in set.copies.iter().take(IN_SYNC_COPIES_MAX) {
        out.extend_from_slice(copy.node.as_bytes());
        out.extend_from_slice(copy.store.as_bytes());
    }
}

pub(super) fn put_epoch(out: &mut Vec<u8>, epoch: Epoch) {
    out.extend_from_slice(&epoch.0.to_be_bytes());
}

/// Appends a flag that says whether the value is present, followed by the value if it is.
pub(super) fn put_optional<T>(out: &mut Vec<u8>, value: Option<T>, put: impl FnOnce(&mut Vec<u8>, T)) {
    out.push(u8::from(value.is_some()));
    if let Some(value) = value {
        put(out, value);
    }
}

fn put_map<K: Copy, V>(
    out: &mut Vec<u8>,
    map: &BTreeMap<K, V>,
    name: impl Fn(K) -> NodeId,
    put: impl Fn(&mut Vec<u8>, &V),
) {
    // A cluster has at most this many nodes, and no more shards than nodes, so the count fits.
    let count = u16::try_from(map.len().min(CLUSTER_NODES_MAX)).unwrap_or(u16::MAX);
    out.extend_from_slice(&count.to_be_bytes());
    for (&key, value) in map.iter().take(usize::from(count)) {
        out.extend_from_slice(name(key).as_bytes());
        put(out, value);
    }
}

pub(super) fn put_terms(out: &mut Vec<u8>, terms: &ShardTerms) {
    put_map(out, terms, |shard| shard.0, |out, term| put_epoch(out, *term));
}

pub(super) fn put_known_shards(out: &mut Vec<u8>, shards: &BTreeMap<ShardId, Shard>) {
    let put = |out: &mut Vec<u8>, shard: &Shard| {
        put_epoch(out, shard.term);
        put_map(out, &shard.votes, |candidate| candidate, |out, epoch| put_epoch(out, *epoch));
        put_optional(out, shard.recorded.as_ref(), put_in_sync_set);
    };
    put_map(out, shards, |shard| shard.0, put);
}
