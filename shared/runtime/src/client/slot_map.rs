//! The slot map: the client's view of which node owns each slot.

use super::address::Address;
use shared::limits::SLOTS;
use shared::resp::Value;
use shared::slot::Slot;

/// A snapshot of a cluster's primaries, replicas and slots.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SlotMap {
    shards: Vec<Shard>,
    /// Maps each slot to the index of the shard that owns it.
    owners: Box<[Option<u16>]>,
    cluster: bool,
    /// True if a redirect has patched the map since it was fetched, so the new owner's replicas are unknown.
    patched: bool,
}

/// One primary and its replicas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shard {
    /// The node that accepts writes.
    pub primary: Address,
    /// The replicas the cluster reports as available.
    pub replicas: Vec<Address>,
}

impl SlotMap {
    /// Creates the map for a standalone server, which owns every slot.
    pub fn standalone(server: Address) -> SlotMap {
        SlotMap {
            shards: vec![Shard { primary: server, replicas: Vec::new() }],
            owners: vec![Some(0); SLOTS].into(),
            cluster: false,
            patched: false,
        }
    }

    /// Parses a `CLUSTER SHARDS` reply. `asked` is the address of the node that sent it. Returns `None` if
    /// the reply is malformed.
    ///
    /// This command is preferred over `CLUSTER SLOTS`, which in Redis 7 omits replicas that have not
    /// replicated anything yet. The client would then report an edit as *saved* without waiting for those
    /// replicas. If `encrypted` is true, the TLS ports are used.
    pub fn from_cluster_shards(answer: &Value, asked: &Address, encrypted: bool) -> Option<SlotMap> {
        let ports = if encrypted { ["tls-port", "port"] } else { ["port", "tls-port"] };
        let mut map = SlotMap::unassigned();
        for shard in answer.elements()? {
            let slots = shard.field("slots")?.elements()?;
            let mut primary = None;
            let mut replicas = Vec::new();
            for node in shard.field("nodes")?.elements()? {
                let failed = node
                    .field("health")
                    .and_then(Value::as_str)
                    .is_some_and(|health| health.starts_with("fail"));
                let host = node.field("endpoint").or_else(|| node.field("ip"))?;
                let port = node.field(ports[0]).or_else(|| node.field(ports[1]))?;
                let address = parse_address(host, port, asked)?;
                match node.field("role")?.as_str()? {
                    "master" if primary.is_none() || !failed => primary = Some(address),
                    "replica" | "slave" if !failed => replicas.push(address),
                    _ => {}
                }
            }
            // Skip primaries with no slots, and shards with no known primary to contact.
            let (false, Some(primary)) = (slots.is_empty(), primary) else { continue };
            let index = map.get_or_insert_shard(primary);
            map.shards[usize::from(index)].replicas = replicas;
            for range in slots.chunks(2) {
                let [from, to] = range else { return None };
                map.assign_range(from, to, index)?;
            }
        }
        Some(map)
    }

    /// Parses a `CLUSTER SLOTS` reply, for servers before Redis 7. Returns `None` if it is malformed.
    pub fn from_cluster_slots(answer: &Value, asked: &Address) -> Option<SlotMap> {
        let mut map = SlotMap::unassigned();
        for range in answer.elements()? {
            let [from, to, primary, replicas @ ..] = range.elements()? else { return None };
            let index = map.get_or_insert_shard(parse_node(primary, asked)?);
            for replica in replicas {
                let replica = parse_node(replica, asked)?;
                let known = &mut map.shards[usize::from(index)].replicas;
                if !known.contains(&replica) {
                    known.push(replica);
                }
            }
            map.assign_range(from, to, index)?;
        }
        Some(map)
    }

    /// The shard that owns this slot. `None` if the slot has no owner.
    pub fn shard(&self, slot: Slot) -> Option<&Shard> {
        self.owners[slot.index()].map(|index| &self.shards[usize::from(index)])
    }

    /// All nodes. Each shard's replicas precede its primary.
    pub fn nodes(&self) -> impl Iterator<Item = &Address> {
        self.shards.iter().flat_map(|shard| shard.replicas.iter().chain([&shard.primary]))
    }

    /// The primary that owns this slot.
    pub fn owner(&self, slot: Slot) -> Option<&Address> {
        self.shard(slot).map(|shard| &shard.primary)
    }

    /// Returns the shard with the given primary.
    pub fn shard_by_primary(&self, primary: &Address) -> Option<&Shard> {
        self.shards.iter().find(|shard| shard.primary == *primary)
    }

    /// Every shard that owns slots, ordered by lowest slot.
    pub fn shards(&self) -> &[Shard] {
        &self.shards
    }

    /// Returns true for a cluster, and false for a standalone server.
    pub fn is_cluster(&self) -> bool {
        self.cluster
    }

    /// Returns true if a redirect has patched the map since it was fetched.
    pub fn is_patched(&self) -> bool {
        self.patched
    }

    /// Records the owner of a slot from a redirect.
    pub fn set_owner(&mut self, slot: Slot, owner: Address) {
        self.patched = true;
        let shard = self.get_or_insert_shard(owner);
        self.owners[slot.index()] = Some(shard);
    }

    fn unassigned() -> SlotMap {
        SlotMap { shards: Vec::new(), owners: vec![None; SLOTS].into(), cluster: true, patched: false }
    }

    fn assign_range(&mut self, from: &Value, to: &Value, shard: u16) -> Option<()> {
        let (from, to) = (usize::try_from(from.as_int()?).ok()?, usize::try_from(to.as_int()?).ok()?);
        self.owners.get_mut(from..to.checked_add(1)?)?.fill(Some(shard));
        Some(())
    }

    fn get_or_insert_shard(&mut self, primary: Address) -> u16 {
        let index = self.shards.iter().position(|shard| shard.primary == primary).unwrap_or_else(|| {
            self.shards.push(Shard { primary, replicas: Vec::new() });
            self.shards.len() - 1
        });
        // Each shard owns at least one slot, so there are at most 16,384 shards and the index fits in a
        // `u16`.
        index as u16
    }
}

/// Parses a `CLUSTER SLOTS` node entry, which starts with the host, port and id.
fn parse_node(value: &Value, asked: &Address) -> Option<Address> {
    let [host, port, ..] = value.elements()? else { return None };
    parse_address(host, port, asked)
}

/// Parses an address. A missing, empty or `?` host means the host that was queried.
fn parse_address(host: &Value, port: &Value, asked: &Address) -> Option<Address> {
    let host = host.as_str().filter(|host| !host.is_empty() && *host != "?").unwrap_or(asked.host());
    Some(Address::new(host, u16::try_from(port.as_int()?).ok()?))
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;

    use super::*;
    use shared::resp::{Protocol, ReplyDecoder};

    fn parse_reply(text: &str) -> Value {
        let mut buf = BytesMut::from(text.replace(' ', "\r\n").as_bytes());
        ReplyDecoder::new(Protocol::Resp2).next(&mut buf).unwrap().unwrap()
    }

    fn slot(number: u16) -> Slot {
        Slot::new(number).unwrap()
    }

    #[test]
    fn parses_cluster_slots() {
        let asked = Address::new("10.0.0.9", 7_000);
        let answer = parse_reply(
            "*3 *4 :0 :99 *3 $8 10.0.0.1 :7000 $1 a *3 $8 10.0.0.2 :7001 $1 b *3 :100 :100 *2 $0  :7002 *3 :200 :200 *3 $8 10.0.0.1 :7000 $1 a ",
        );
        let map = SlotMap::from_cluster_slots(&answer, &asked).unwrap();
        let first = map.shard(slot(99)).unwrap();
        assert_eq!((first.primary.to_string(), first.replicas.len()), ("10.0.0.1:7000".to_owned(), 1));
        assert_eq!(map.owner(slot(100)).unwrap().to_string(), "10.0.0.9:7002");
        assert_eq!(map.owner(slot(200)), map.owner(slot(0)));
        assert_eq!((map.owner(slot(101)), map.shards().len()), (None, 2));
    }

    #[test]
    fn parses_cluster_shards_with_live_replicas_only() {
        let asked = Address::new("10.0.0.9", 7_000);
        let node = |host: &str, port: u16, role: &str, health: &str| {
            format!("*8 +endpoint ${} {host} +port :{port} +role +{role} +health +{health} ", host.len())
        };
        let answer = parse_reply(&format!(
            "*2 *4 +slots *4 :0 :99 :200 :200 +nodes *3 {}{}{}*4 +slots *0 +nodes *1 {}",
            node("10.0.0.2", 7_001, "replica", "loading"),
            node("10.0.0.1", 7_000, "master", "online"),
            node("10.0.0.3", 7_002, "replica", "fail"),
            node("", 7_003, "master", "online"),
        ));
        let map = SlotMap::from_cluster_shards(&answer, &asked, false).unwrap();
        let shard = map.shard(slot(200)).unwrap();
        assert_eq!(shard.primary.to_string(), "10.0.0.1:7000");
        assert_eq!(shard.replicas, [Address::new("10.0.0.2", 7_001)]);
        assert_eq!(
            (map.owner(slot(99)).is_some(), map.owner(slot(100)), map.shards().len()),
            (true, None, 1)
        );
    }

    #[test]
    fn rejects_malformed_replies() {
        let asked = Address::new("h", 1);
        for text in [
            "+OK ",
            "*1 :1 ",
            "*1 *3 :0 :16384 *2 $1 h :1 ",
            "*1 *3 :-1 :2 *2 $1 h :1 ",
            "*1 *3 :5 :4 *1 :1 ",
        ] {
            assert_eq!(SlotMap::from_cluster_slots(&parse_reply(text), &asked), None, "{text}");
            assert_eq!(SlotMap::from_cluster_shards(&parse_reply(text), &asked, false), None, "{text}");
        }
    }

    #[test]
    fn redirect_updates_the_owner_of_only_one_slot() {
        let mut map = SlotMap::standalone(Address::new("a", 1));
        map.set_owner(slot(5), Address::new("b", 2));
        assert_eq!(map.owner(slot(5)).unwrap().to_string(), "b:2");
        assert_eq!(map.owner(slot(6)).unwrap().to_string(), "a:1");
    }
}
