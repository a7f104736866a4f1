//! A simulated network with link failures, message loss and reordering, all determined by a random seed.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::traffic::Traffic;
use crate::engine::engine::TICK_MS;
use crate::engine::failover::LogStatus;
use crate::engine::{Effect, Engine, EngineEvent, EngineSettings, LinkId, Message};
use crate::topology::{Address, Health, Member, MonotonicTime, RunId, Topology};

pub(crate) const TIMEOUT_MS: u64 = 1_000;

enum Delivery {
    Tick,
    Connect { link: u64, to: usize },
    Closed { link: u64 },
    Message { link: LinkId, remote: usize, sender: NodeId, message: Box<Message> },
}

/// A set of engines and the messages in flight between them.
pub(crate) struct Network {
    pub(crate) engines: Vec<Engine>,
    pub(crate) now: u64,
    /// Percentage of messages that are lost.
    pub(crate) loss: u64,
    /// Maximum message delay in milliseconds.
    pub(crate) delay_ms_max: u64,
    /// Nodes that cannot send or receive messages.
    pub(crate) silent: Vec<bool>,
    /// For each node, the slots that its engine has reported as lost.
    pub(crate) lost: Vec<SlotSet>,
    /// The `nodes.conf` of each node.
    pub(crate) saved: Vec<Topology>,
    /// The status of each node's log, which is reported on every tick.
    pub(crate) logs: Vec<LogStatus>,
    /// Slot migration actions, each with the node that requested it, oldest first.
    pub(crate) moves: Vec<(usize, Effect)>,
    /// Sender-receiver pairs whose messages are dropped.
    pub(crate) blocked: BTreeSet<(usize, usize)>,
    /// Message and save counters, if enabled by the test.
    pub(crate) traffic: Option<Traffic>,
    /// Links that stay open but silently drop all outgoing messages.
    dead: BTreeSet<(usize, LinkId)>,
    rng: Rng,
    due: BTreeMap<(u64, u64), (usize, Delivery)>,
    sequence: u64,
    /// Maps each (node, link) pair to the other end of the connection.
    ends: BTreeMap<(usize, LinkId), (usize, LinkId)>,
    next_incoming: u64,
}

pub(crate) fn settings() -> EngineSettings {
    EngineSettings {
        node_timeout_ms: TIMEOUT_MS,
        require_full_coverage: true,
        announce_ip: None,
        replica_priority: 100,
        replica_no_failover: false,
        allow_replica_migration: false,
        migration_barrier: 1,
        min_in_sync_copies: 1,
    }
}

/// Creates the engine for a node that starts up with the given topology and log on its disk.
fn engine(topology: Topology, log: LogStatus, run: RunId, now: MonotonicTime) -> Engine {
    let mut engine = Engine::new(topology, settings(), run, now);
    engine.on_log_opened(log);
    engine.mark_promoted();
    engine
}

fn ip(node: usize) -> IpAddr {
    IpAddr::from([127, 0, 0, node as u8 + 1])
}

impl Network {
    /// Creates nodes that have not yet discovered each other or their own IPs.
    pub(crate) fn new(nodes: usize, seed: u64) -> Network {
        let mut network = Network {
            engines: Vec::new(),
            now: 0,
            loss: 0,
            delay_ms_max: 2,
            silent: vec![false; nodes],
            lost: vec![SlotSet::new(); nodes],
            saved: Vec::new(),
            logs: vec![LogStatus::default(); nodes],
            moves: Vec::new(),
            blocked: BTreeSet::new(),
            traffic: None,
            dead: BTreeSet::new(),
            rng: Rng::from_seed(seed),
            due: BTreeMap::new(),
            sequence: 0,
            ends: BTreeMap::new(),
            next_incoming: 0,
        };
        for node in 0..nodes {
            let mut name = [0; NodeId::BYTES];
            name.iter_mut().for_each(|byte| *byte = network.rng.next_u64() as u8);
            let address = Address { ip: None, port: 7000, tls_port: 0, bus_port: 17000 };
            let topology = Topology::new(NodeId::from_bytes(name), address);
            network.saved.push(topology.clone());
            let run = RunId(network.rng.next_u64());
            network.engines.push(engine(topology, LogStatus::default(), run, MonotonicTime::default()));
            network.schedule(node, network.rng.clone().below(TICK_MS), Delivery::Tick);
        }
        network
    }

    /// Creates a connected cluster with evenly distributed slots.
    pub(crate) fn with_cluster(nodes: usize, seed: u64) -> Network {
        let mut network = Network::new(nodes, seed);
        network.distribute_slots();
        network.meet_all();
        assert!(network.run_until(20_000, Network::all_up), "seed {seed}: the cluster did not form");
        network
    }

    pub(crate) fn id(&self, node: usize) -> NodeId {
        self.engines[node].topology().my_id()
    }

    pub(crate) fn distribute_slots(&mut self) {
        self.distribute_slots_among(self.engines.len());
    }

    /// Distributes all slots among the first `nodes` nodes.
    pub(crate) fn distribute_slots_among(&mut self, nodes: usize) {
        for node in 0..nodes {
            let share: SlotSet = Slot::all().filter(|s| s.index() * nodes / 16_384 == node).collect();
            self.execute(node, |engine, _, _| engine.add_slots(&share).unwrap());
            self.execute(node, |engine, _, _| engine.set_config_epoch(node as i64 + 1).unwrap());
        }
    }

    pub(crate) fn meet_all(&mut self) {
        for other in 1..self.engines.len() {
            self.execute(0, |engine, now, rng| engine.meet(ip(other), 7000, 17000, now, rng));
        }
    }

    pub(crate) fn meet(&mut self, node: usize, other: usize) {
        self.execute(node, |engine, now, rng| engine.meet(ip(other), 7000, 17000, now, rng));
    }

    /// Changes the settings of one node.
    pub(crate) fn configure(&mut self, node: usize, change: impl FnOnce(&mut EngineSettings)) {
        let mut settings = self.engines[node].settings();
        change(&mut settings);
        let address = self.engines[node].topology().me().address.unwrap();
        self.engines[node].configure(settings, address, Default::default());
    }

    /// Runs an admin command on one node.
    pub(crate) fn execute<T>(
        &mut self,
        node: usize,
        order: impl FnOnce(&mut Engine, MonotonicTime, &mut Rng) -> T,
    ) -> T {
        let now = MonotonicTime::from_ms(self.now);
        let answer = order(&mut self.engines[node], now, &mut self.rng);
        let effects = self.engines[node].effects(now);
        self.apply_effects(node, effects);
        answer
    }

    /// Passes an event to an engine and performs the actions it returns.
    pub(crate) fn dispatch(&mut self, node: usize, event: EngineEvent) {
        let before = DurableState::from_engine(&self.engines[node]);
        let effects = self.engines[node].handle(event, MonotonicTime::from_ms(self.now), &mut self.rng);
        if !DurableState::from_engine(&self.engines[node]).is_covered_by(&before) {
            assert_eq!(effects.first(), Some(&Effect::Save), "changes are saved before they are announced");
        }
        self.apply_effects(node, effects);
    }

    /// Restarts a node from its `nodes.conf`, breaking its links.
    pub(crate) fn restart(&mut self, node: usize) {
        self.cut_links(node);
        self.start_clone(node, node);
    }

    /// Starts a process on a copy of a node's disk.
    pub(crate) fn start_clone(&mut self, node: usize, to: usize) {
        let log = self.logs[node].clone();
        let mut topology = self.saved[node].clone();
        // `nodes.conf` does not contain the terms of peers.
        topology.peers_mut().for_each(|peer| peer.term = Epoch::default());
        let run = RunId(self.rng.next_u64());
        let min_in_sync_copies = self.engines[node].settings().min_in_sync_copies;
        self.engines[to] = engine(topology, log, run, MonotonicTime::from_ms(self.now));
        if min_in_sync_copies > 1 {
            self.configure(to, |settings| settings.min_in_sync_copies = min_in_sync_copies);
        }
        self.silent[to] = false;
        let effects = self.engines[to].effects(MonotonicTime::from_ms(self.now));
        self.apply_effects(to, effects);
    }

    /// Breaks all of a node's links.
    pub(crate) fn cut_links(&mut self, node: usize) {
        let ends: Vec<_> = self.ends.keys().copied().filter(|&(at, _)| at == node).collect();
        for end in ends {
            self.close(end.0, end.1);
        }
    }

    /// Makes a node's outgoing links drop all traffic while staying open.
    pub(crate) fn blackhole(&mut self, node: usize) {
        let asks = |&(at, link): &(usize, LinkId)| at == node && matches!(link, LinkId::Out(_));
        self.dead.extend(self.ends.keys().copied().filter(asks));
    }

    /// Runs until the condition is met or `ms` milliseconds have elapsed. Returns true if the condition was
    /// met.
    pub(crate) fn run_until(&mut self, ms: u64, mut done: impl FnMut(&Network) -> bool) -> bool {
        let end = self.now + ms;
        while !done(self) {
            let Some((&(at, sequence), _)) = self.due.first_key_value() else { return false };
            if at > end {
                self.now = end;
                return false;
            }
            self.now = at;
            if let Some((node, delivery)) = self.due.remove(&(at, sequence)) {
                self.deliver(node, delivery);
            }
        }
        true
    }

    pub(crate) fn run(&mut self, ms: u64) {
        self.run_until(ms, |_| false);
    }

    pub(crate) fn all_up(&self) -> bool {
        (0..self.engines.len()).all(|n| self.silent[n] || self.engines[n].is_up())
    }

    pub(crate) fn health(&self, at: usize, of: usize) -> Health {
        self.engines[at].topology().member(self.id(of)).map_or(Health::Reachable, |m| m.health)
    }

    pub(crate) fn is_failed(&self, at: usize, of: usize) -> bool {
        matches!(self.health(at, of), Health::Failed { .. })
    }

    /// One node's view of slot owners and their epochs.
    pub(crate) fn ownership_view(&self, node: usize) -> Vec<(NodeId, Option<Address>, Epoch, SlotSet)> {
        self.owners(node).map(|(id, address, epoch, slots)| (id, address, epoch, slots.clone())).collect()
    }

    fn owners(&self, node: usize) -> impl Iterator<Item = (NodeId, Option<Address>, Epoch, &SlotSet)> {
        let members = self.engines[node].topology().members().filter(|m| m.has_joined());
        members.map(|m| (m.id, m.address, m.config_epoch, m.slots()))
    }

    /// True if all responsive nodes have the same view of the cluster.
    pub(crate) fn all_agree(&self) -> bool {
        let mut speaking = (0..self.engines.len()).filter(|&n| !self.silent[n]);
        let Some(first) = speaking.next() else { return true };
        speaking.all(|n| self.owners(n).eq(self.owners(first)))
    }

    fn schedule(&mut self, node: usize, after_ms: u64, delivery: Delivery) {
        self.sequence += 1;
        self.due.insert((self.now + after_ms, self.sequence), (node, delivery));
    }

    fn deliver(&mut self, node: usize, delivery: Delivery) {
        match delivery {
            Delivery::Tick => {
                self.schedule(node, TICK_MS, Delivery::Tick);
                if !self.silent[node] {
                    let log = self.logs[node].clone();
                    self.engines[node].set_log(log);
                    self.dispatch(node, EngineEvent::Tick);
                }
            }
            Delivery::Connect { link, to } => {
                if self.silent[node] || to >= self.engines.len() || self.silent[to] {
                    return self.dispatch(node, EngineEvent::Closed(link));
                }
                self.next_incoming += 1;
                let incoming = LinkId::In(self.next_incoming);
                self.ends.insert((node, LinkId::Out(link)), (to, incoming));
                self.ends.insert((to, incoming), (node, LinkId::Out(link)));
                self.dispatch(node, EngineEvent::Connected(link));
            }
            Delivery::Closed { link } => self.dispatch(node, EngineEvent::Closed(link)),
            Delivery::Message { link, remote, sender, message } => {
                if self.ends.contains_key(&(node, link)) && !self.silent[node] {
                    let (local, remote) = (ip(node), ip(remote));
                    self.dispatch(
                        node,
                        EngineEvent::Received { link, local, remote, sender, message: *message },
                    );
                }
            }
        }
    }

    fn apply_effects(&mut self, node: usize, effects: Vec<Effect>) {
        for effect in effects {
            if let Some(traffic) = &mut self.traffic {
                traffic.count(self.engines[node].topology().my_id(), &effect, self.now);
            }
            match effect {
                Effect::Save => self.saved[node] = self.engines[node].topology().clone(),
                // A crash loses this revision unless a later one was synced.
                Effect::Write => {}
                Effect::Show | Effect::TellCopies | Effect::ClaimAnswered => {}
                // The nodes have no keys.
                Effect::AskedToClaim(to, request) => {
                    self.execute(node, |engine, _, _| {
                        engine.release_slot(request.slot, to, crate::keyspace::SlotKeys::None).unwrap();
                        engine.send_claim_reply(to, request, true);
                    });
                }
                Effect::Forget(_)
                | Effect::WaitFor(_)
                | Effect::Follow
                | Effect::Promote
                | Effect::Pause(_) => {
                    self.moves.push((node, effect));
                }
                Effect::SlotsLost(slots) => slots.iter().for_each(|s| {
                    self.lost[node].insert(s);
                }),
                Effect::Connect { link, to } => {
                    let IpAddr::V4(v4) = to.ip() else { continue };
                    // No address ends in 0. The index is out of range, so no node responds.
                    let to = usize::from(v4.octets()[3]).checked_sub(1).unwrap_or(usize::MAX);
                    let delay = self.rng.below(self.delay_ms_max + 1);
                    self.schedule(node, delay, Delivery::Connect { link, to });
                }
                Effect::Close(link) => self.close(node, link),
                Effect::Send { link, message } => self.send(node, link, message),
            }
        }
    }

    fn send(&mut self, node: usize, link: LinkId, message: Message) {
        let Some(&(to, at_peer)) = self.ends.get(&(node, link)) else { return };
        if self.dead.contains(&(node, link)) {
            return;
        }
        if self.silent[node] || self.blocked.contains(&(node, to)) || self.rng.below(100) < self.loss {
            return;
        }
        let delay = self.rng.below(self.delay_ms_max + 1);
        let sender = self.id(node);
        let message = Box::new(message);
        self.schedule(to, delay, Delivery::Message { link: at_peer, remote: node, sender, message });
    }

    fn close(&mut self, node: usize, link: LinkId) {
        let Some((peer, at_peer)) = self.ends.remove(&(node, link)) else { return };
        self.ends.remove(&(peer, at_peer));
        for (node, link) in [(node, link), (peer, at_peer)] {
            if let LinkId::Out(link) = link {
                self.schedule(node, 0, Delivery::Closed { link });
            }
        }
    }
}

/// State that cannot be recovered from peers: the members, and this node's claims and votes.
struct DurableState {
    /// Each member's ID, address and failure flag.
    members: Vec<(NodeId, Option<Address>, bool)>,
    epochs: (Epoch, Epoch),
    slots: SlotSet,
}

impl DurableState {
    fn from_engine(engine: &Engine) -> DurableState {
        let topology = engine.topology();
        let fact = |m: &Member| (m.id, m.address, matches!(m.health, Health::Failed { .. }));
        let me = topology.me();
        DurableState {
            members: topology.members().filter(|m| m.has_joined()).map(fact).collect(),
            epochs: (me.config_epoch, topology.last_vote_epoch),
            slots: me.slots().clone(),
        }
    }

    /// True if this state does not need to be saved, given that `earlier` is already on disk. Slots that this
    /// node no longer owns are ignored.
    fn is_covered_by(&self, earlier: &DurableState) -> bool {
        self.members == earlier.members
            && self.epochs == earlier.epochs
            && self.slots.difference(&earlier.slots).is_empty()
    }
}
