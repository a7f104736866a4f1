//! Forged messages: well-formed, but with false contents.

use std::net::IpAddr;

use persistence::StoreId;
use proptest::prelude::*;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::cases;
use shared::epoch::Epoch;
use shared::limits::{CLUSTER_NODES_MAX, EPOCH_MAX, IN_SYNC_COPIES_MAX};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::network::Network;
use crate::engine::{
    Claim, ClaimRequest, EngineEvent, GossipEntry, GossipedHealth, Heartbeat, InSyncAck, LinkId,
    LogCondition, Message, TransferQuery, Vote, VoteRequest,
};
use crate::topology::describe::WallClock;
use crate::topology::{
    Address, CopyId, InSyncSet, RunId, Shard, ShardId, ShardTerms, TransferId, nodes_conf,
};

/// Generates messages with arbitrary epochs, slots and health states. Node IDs may be known, unknown, or the
/// receiver's own.
struct MessageForger {
    rng: Rng,
    names: Vec<NodeId>,
}

impl MessageForger {
    fn node_id(&mut self) -> NodeId {
        let known = self.rng.below(self.names.len() as u64 + 1) as usize;
        self.names.get(known).copied().unwrap_or_else(|| NodeId::from_bytes([self.rng.next_u64() as u8; 20]))
    }

    fn epoch(&mut self) -> Epoch {
        Epoch([0, 1, 5, EPOCH_MAX][self.rng.below(4) as usize])
    }

    fn address(&mut self) -> Address {
        let ip = (self.rng.below(3) > 0).then(|| IpAddr::from([127, 0, 0, self.rng.next_u64() as u8]));
        Address { ip, port: 1 + self.rng.below(9) as u16, tls_port: 0, bus_port: 17_000 }
    }

    fn slots(&mut self) -> SlotSet {
        let modulus = 1 + self.rng.below(5_000) as usize;
        Slot::all().filter(|slot| slot.index().is_multiple_of(modulus)).collect()
    }

    fn gossip_entry(&mut self) -> GossipEntry {
        let health = [GossipedHealth::Reachable, GossipedHealth::Suspected, GossipedHealth::Failed];
        let address = (self.rng.below(4) > 0).then(|| self.address());
        GossipEntry { node: self.node_id(), address, health: health[self.rng.below(3) as usize] }
    }

    fn heartbeat(&mut self) -> Heartbeat {
        Heartbeat {
            current_epoch: self.epoch(),
            config_epoch: self.epoch(),
            primary: (self.rng.below(3) == 0).then(|| self.node_id()),
            shard: self.shard(),
            term: self.epoch(),
            candidate_epoch: self.epoch(),
            serving: self.rng.below(2) == 0,
            offset: self.rng.below(9),
            stamp: self.rng.below(9_000),
            lease_ms: [0, 1, 1_000, u64::MAX][self.rng.below(4) as usize],
            overruled: self.rng.below(4) == 0,
            terms: self.terms(),
            priority: 100,
            address: self.address(),
            hostname: Default::default(),
            log: LogCondition::Enabled,
            run: RunId(self.rng.below(3)),
            up: true,
            slots: self.slots(),
            rumors: (0..self.rng.below(20)).map(|_| self.gossip_entry()).collect(),
        }
    }

    fn shard(&mut self) -> ShardId {
        ShardId(self.node_id())
    }

    fn terms(&mut self) -> ShardTerms {
        [(self.shard(), self.epoch())].into()
    }

    fn known_shard(&mut self) -> Shard {
        Shard {
            term: self.epoch(),
            votes: [(self.node_id(), self.epoch())].into(),
            recorded: Some(self.in_sync()),
        }
    }

    fn in_sync(&mut self) -> InSyncSet {
        let copy = |liar: &mut MessageForger| CopyId {
            node: liar.node_id(),
            store: StoreId::from_bytes([liar.rng.next_u64() as u8; 20]),
        };
        let copies = (0..self.rng.below(IN_SYNC_COPIES_MAX as u64 + 1)).map(|_| copy(self)).collect();
        InSyncSet { term: self.epoch(), version: self.rng.below(4), copies }
    }

    fn vote_request(&mut self) -> VoteRequest {
        VoteRequest {
            epoch: self.epoch(),
            shard: self.shard(),
            store: StoreId::from_bytes([1; 20]),
            slots: self.slots(),
            config_epoch: self.epoch(),
            in_sync: (self.rng.below(2) == 0).then(|| self.in_sync()),
            manual: self.rng.below(2) == 0,
            resigned: (self.rng.below(2) == 0).then(|| self.epoch()),
        }
    }

    fn event(&mut self) -> EngineEvent {
        let message = match self.rng.below(15) {
            0 => Message::Ping(self.heartbeat()),
            1 => Message::Pong(self.heartbeat()),
            2 => Message::Meet(self.heartbeat()),
            3 => Message::Fail(self.node_id()),
            4 => Message::InSync(self.shard(), self.in_sync()),
            5 => {
                let (term, version, terms) = (self.epoch(), self.rng.below(3), self.terms());
                Message::Recorded(self.shard(), InSyncAck { term, version, terms })
            }
            6 => Message::VoteRequest(Box::new(self.vote_request())),
            7 => Message::Vote(Vote {
                epoch: self.epoch(),
                shard: self.shard(),
                recorded: self.in_sync(),
                others: [(self.shard(), self.known_shard())].into(),
            }),
            8 => Message::Handover,
            9 => Message::Resigned(self.epoch()),
            10 => {
                Message::TransferQuery(TransferQuery { id: TransferId(self.node_id()), slots: self.slots() })
            }
            11 => Message::TransferRefused(TransferId(self.node_id())),
            12 => {
                let slot = Slot::new(self.rng.below(16_384) as u16).unwrap();
                Message::ClaimRequest(ClaimRequest { id: TransferId(self.node_id()), slot })
            }
            13 => Message::ClaimAnswer(TransferId(self.node_id()), self.rng.below(2) == 0),
            _ => Message::Update(Claim {
                node: self.node_id(),
                config_epoch: self.epoch(),
                shard: self.shard(),
                term: self.epoch(),
                slots: self.slots(),
            }),
        };
        let number = self.rng.below(20);
        let link = if self.rng.below(2) == 0 { LinkId::Out(number) } else { LinkId::In(number) };
        let (local, remote) = (IpAddr::from([127, 0, 0, 1]), IpAddr::from([127, 0, 0, 2]));
        EngineEvent::Received { link, local, remote, sender: self.node_id(), message }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(4, 40), ..ProptestConfig::default() })]

    #[test]
    fn messages_from_unknown_nodes_are_ignored(seed: u64) {
        let mut network = Network::with_cluster(3, seed);
        let written = |network: &Network| {
            nodes_conf::render(network.engines[0].topology(), WallClock { started_unix_ms: 0 })
        };
        // No time passes here, so no other node sends anything.
        let before = written(&network);
        let mut liar = MessageForger { rng: Rng::from_seed(seed), names: (0..3).map(|n| network.id(n)).collect() };
        for _ in 0..60 {
            let event = liar.event();
            let EngineEvent::Received { local, remote, message, .. } = event else { continue };
            // A MEET is a join request, so the node records an anonymous handshake.
            if matches!(message, Message::Meet(_)) {
                continue;
            }
            let (link, sender) = (LinkId::In(1_000), NodeId::from_bytes([9; NodeId::BYTES]));
            network.dispatch(0, EngineEvent::Received { link, local, remote, sender, message });
            prop_assert_eq!(&written(&network), &before);
        }
    }

    #[test]
    fn forged_messages_cannot_break_topology_invariants(seed: u64) {
        let mut network = Network::with_cluster(3, seed);
        let me = network.id(0);
        let mut liar = MessageForger { rng: Rng::from_seed(seed), names: (0..3).map(|n| network.id(n)).collect() };
        for _ in 0..60 {
            let event = liar.event();
            network.dispatch(0, event);
            if liar.rng.below(10) == 0 {
                network.dispatch(0, EngineEvent::Tick);
                let topology = network.engines[0].topology();
                prop_assert!(topology.shards().count() <= topology.len(), "the number of shards is bounded");
            }
            let topology = network.engines[0].topology();
            prop_assert_eq!(topology.my_id(), me);
            prop_assert!(topology.len() <= CLUSTER_NODES_MAX && topology.highest_epoch() <= Epoch(EPOCH_MAX));
            let owned: usize = topology.members().map(|m| m.slots().len()).sum();
            let by_slot = Slot::all().filter(|&slot| topology.owner(slot).is_some()).count();
            prop_assert_eq!(owned, by_slot, "each slot has at most one owner, and both sides agree");
            let text = nodes_conf::render(topology, WallClock { started_unix_ms: 0 });
            let read = nodes_conf::parse(&text).map(drop);
            prop_assert_eq!(read, Ok(()), "the saved config can be parsed on restart");
        }
    }
}
