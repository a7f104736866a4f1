//! Simulated shards. Each log is modeled as a list of numbers. The simulation covers writes, replication,
//! disk syncs, acknowledgments, and data loss on a crash.

use std::collections::BTreeMap;

use persistence::StoreId;
use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::node_id::NodeId;

use super::transfers::MovingSlots;
use crate::engine::Effect;
use crate::engine::failover::{ConnectedReplica, LogStatus};
use crate::engine::tests::network::Network;
use crate::topology::{CopyId, MonotonicTime, ShardId, Topology};

/// Step duration in milliseconds.
pub(super) const STEP_MS: u64 = 20;

/// A simulated node's log, and the replication progress of its replicas.
#[derive(Debug, Clone)]
struct Disk {
    store: StoreId,
    log: Vec<u32>,
    /// Number of entries that survive a crash.
    synced: usize,
    /// This node's primary and its term.
    link: Option<(usize, Epoch)>,
    /// Entries acknowledged by each replica on its current link.
    acked: BTreeMap<usize, usize>,
    /// Number of log entries that a replica must have to be considered up to date.
    floor: usize,
    /// True if syncing has stalled, so nothing new is acknowledged.
    stalled: bool,
    stalled_ms: u64,
    /// True if writes fail.
    failed: bool,
}

/// A simulated cluster. The first nodes start as primaries, and the rest are assigned round-robin as
/// replicas.
pub(super) struct Shards {
    pub(super) count: usize,
    pub(super) network: Network,
    pub(super) rng: Rng,
    disks: Vec<Disk>,
    stores: u8,
    written: u32,
    /// Writes reported to clients as saved, per shard and in order.
    pub(super) saved: BTreeMap<ShardId, Vec<u32>>,
    /// The node that became primary in each term.
    elected: BTreeMap<(ShardId, Epoch), NodeId>,
    /// The highest epochs persisted by each node.
    epochs: Vec<(Epoch, Epoch)>,
    /// True if an administrator has accepted the loss of saved writes.
    pub(super) taken_over: bool,
    /// Slots being transferred between shards.
    pub(super) moving: MovingSlots,
    /// Number of times each node has started.
    pub(super) starts: Vec<u64>,
}

impl Shards {
    /// Creates a cluster with three shards.
    pub(super) fn new(replicas_each: usize, seed: u64) -> Shards {
        Shards::with_count(3, replicas_each, seed)
    }

    pub(super) fn with_count(count: usize, replicas_each: usize, seed: u64) -> Shards {
        let mut shards = Shards::unconnected(count, replicas_each, seed);
        shards.form_cluster(seed);
        shards
    }

    /// Creates nodes that are not yet connected to each other.
    pub(super) fn unconnected(count: usize, replicas_each: usize, seed: u64) -> Shards {
        let nodes = count + count * replicas_each;
        let mut network = Network::new(nodes, seed);
        let disks: Vec<Disk> = (0..nodes as u8).map(disk).collect();
        let mut shards = Shards {
            count,
            network: Network::new(0, seed),
            rng: Rng::from_seed(seed ^ 1),
            disks,
            stores: nodes as u8,
            written: 0,
            saved: BTreeMap::new(),
            elected: BTreeMap::new(),
            epochs: vec![(Epoch(0), Epoch(0)); nodes],
            taken_over: false,
            moving: MovingSlots::default(),
            starts: vec![0; nodes],
        };
        std::mem::swap(&mut shards.network, &mut network);
        for node in 0..nodes {
            shards.network.logs[node] = shards.status(node);
            shards.network.restart(node);
        }
        shards
    }

    /// Distributes the slots, connects the nodes, and waits until all replicas are in sync.
    pub(super) fn form_cluster(&mut self, seed: u64) {
        let limit_ms = 20 * self.network.engines[0].settings().node_timeout_ms;
        self.network.distribute_slots_among(self.count);
        self.network.meet_all();
        assert!(self.network.run_until(limit_ms, Network::all_up), "seed {seed}: the cluster did not form");
        for replica in self.count..self.nodes() {
            let primary = self.network.id(replica % self.count);
            self.network
                .execute(replica, |engine, now, rng| engine.replicate(primary, true, now, rng).unwrap());
        }
        assert!(self.run_until(limit_ms, Shards::all_in_sync), "seed {seed}: {}", self.dump_state());
    }

    /// Sets `cluster-min-in-sync-copies` on every node.
    pub(super) fn set_minimum(&mut self, copies: usize) {
        for node in 0..self.nodes() {
            self.network.configure(node, |settings| settings.min_in_sync_copies = copies);
        }
    }

    pub(super) fn nodes(&self) -> usize {
        self.disks.len()
    }

    pub(super) fn now(&self) -> MonotonicTime {
        MonotonicTime::from_ms(self.network.now)
    }

    pub(super) fn shard(&self, node: usize) -> ShardId {
        self.network.engines[node].topology().me().shard
    }

    /// Returns the shard's primary with the highest term, if it is serving. Nodes elected in earlier terms
    /// may still be acting as primaries.
    pub(super) fn primary(&self, shard: ShardId) -> Option<usize> {
        let newest = self.elected.keys().filter(|(of, _)| *of == shard).map(|(_, term)| *term).max();
        let serves = |node: &usize| {
            let (engine, me) = (&self.network.engines[*node], self.network.engines[*node].topology().me());
            me.shard == shard && engine.may_serve() && Some(me.term) == newest
        };
        (0..self.nodes()).find(serves)
    }

    /// Number of in-sync nodes in the given node's shard, according to its serving primary.
    pub(super) fn in_sync_count(&self, node: usize) -> usize {
        let primary = self.primary(self.shard(node));
        primary
            .and_then(|primary| self.network.engines[primary].in_sync_summary())
            .map_or(0, |(_, copies)| copies)
    }

    pub(super) fn store(&self, node: usize) -> StoreId {
        self.disks[node].store
    }

    pub(super) fn log(&self, node: usize) -> &[u32] {
        &self.disks[node].log
    }

    /// True if every shard has one serving primary, and all of its nodes are in sync and have identical logs.
    pub(super) fn all_in_sync(&self) -> bool {
        let copies = self.nodes() / self.count;
        (0..self.nodes()).all(|node| self.network.engines[node].is_up())
            && (0..self.count).all(|first| {
                let shard = self.shard(first);
                let Some(primary) = self.primary(shard) else { return false };
                let in_sync = self.network.engines[primary].in_sync_summary();
                let same = |node: usize| {
                    self.shard(node) != shard || self.disks[node].log == self.disks[primary].log
                };
                in_sync.is_some_and(|(_, count)| count == copies) && (0..self.nodes()).all(same)
            })
    }

    pub(super) fn run_until(&mut self, ms: u64, done: impl Fn(&Shards) -> bool) -> bool {
        let end = self.network.now + ms;
        while self.network.now < end {
            if done(self) {
                return true;
            }
            self.step();
        }
        done(self)
    }

    pub(super) fn run(&mut self, ms: u64) {
        self.run_until(ms, |_| false);
    }

    /// Advances the simulation by one step. Log entries are replicated, synced and acknowledged, and then the
    /// invariants are checked.
    pub(super) fn step(&mut self) {
        self.network.run(STEP_MS);
        self.apply_pending_effects();
        for node in 0..self.nodes() {
            self.replicate(node);
            let disk = &mut self.disks[node];
            disk.stalled_ms = if disk.stalled { disk.stalled_ms + STEP_MS } else { 0 };
            if !disk.stalled && !self.network.silent[node] && self.rng.below(3) > 0 {
                disk.synced = disk.log.len();
            }
        }
        for node in 0..self.nodes() {
            self.acknowledge(node);
        }
        for node in 0..self.nodes() {
            self.network.logs[node] = self.status(node);
            self.report_saved(node);
        }
        self.drive_transfers();
        self.check_invariants();
    }

    /// Sends a write to a node if the node is serving requests.
    pub(super) fn write(&mut self, node: usize) {
        let engine = &self.network.engines[node];
        let serves = engine.may_serve() && engine.is_up() && !self.network.silent[node];
        if serves {
            self.written += 1;
            self.disks[node].log.push(self.written);
        }
    }

    /// Sends writes to a shard's primary until the given number of writes have been saved.
    pub(super) fn write_until_saved(&mut self, primary: usize, count: usize) {
        let shard = self.shard(primary);
        for _ in 0..count {
            self.write(primary);
            self.step();
        }
        let saved = |shards: &Shards| shards.saved.get(&shard).map_or(0, Vec::len) >= count;
        assert!(self.run_until(5_000, saved), "{}", self.dump_state());
    }

    /// Kills and restarts a node. Unsynced entries are lost.
    pub(super) fn crash(&mut self, node: usize) {
        let disk = &mut self.disks[node];
        disk.log.truncate(disk.synced);
        self.start(node);
    }

    /// Deletes a node's data directory.
    pub(super) fn wipe(&mut self, node: usize) {
        self.stores += 1;
        self.disks[node] = disk(self.stores);
        self.start(node);
    }

    /// Restarts a node from an old copy of its directory that is missing some synced entries.
    pub(super) fn roll_back(&mut self, node: usize, entries: usize) {
        let disk = &mut self.disks[node];
        disk.log.truncate(disk.log.len().saturating_sub(entries));
        disk.synced = disk.log.len();
        self.start(node);
    }

    /// Restarts a node from an old copy of its directory, including its `nodes.conf`.
    pub(super) fn restore(&mut self, node: usize, topology: Topology, lost_entries: usize) {
        self.epochs[node] = (topology.current_epoch, topology.last_vote_epoch);
        self.network.saved[node] = topology;
        self.roll_back(node, lost_entries);
    }

    pub(super) fn stall(&mut self, node: usize, stalled: bool) {
        self.disks[node].stalled = stalled;
    }

    pub(super) fn break_disk(&mut self, node: usize) {
        (self.disks[node].failed, self.disks[node].stalled) = (true, true);
    }

    fn start(&mut self, node: usize) {
        self.starts[node] += 1;
        self.disks[node].link = None;
        self.disks[node].acked.clear();
        self.disks[node].floor = self.disks[node].log.len();
        self.cut_links(node);
        self.network.logs[node] = self.status(node);
        self.network.restart(node);
    }

    fn cut_links(&mut self, node: usize) {
        self.clear_sent_slots(node);
        for disk in &mut self.disks {
            disk.acked.remove(&node);
            disk.link = disk.link.filter(|(primary, _)| *primary != node);
        }
        self.disks[node].acked.clear();
    }

    fn apply_pending_effects(&mut self) {
        for (node, effect) in std::mem::take(&mut self.network.moves) {
            match effect {
                Effect::Promote => {
                    self.disks[node].link = None;
                    self.disks[node].floor = self.disks[node].log.len();
                    self.cut_links(node);
                    self.network.execute(node, |engine, _, _| engine.mark_promoted());
                }
                Effect::Follow => {
                    self.disks[node].link = None;
                    self.cut_links(node);
                }
                _ => {}
            }
        }
    }

    pub(super) fn can_reach(&self, from: usize, to: usize) -> bool {
        !self.network.silent[from] && !self.network.silent[to] && !self.network.blocked.contains(&(from, to))
    }

    /// Connects a replica to its primary or, if it is already connected, replicates some log entries.
    fn replicate(&mut self, node: usize) {
        let Some(primary) = self.network.engines[node].topology().me().primary else {
            self.disks[node].link = None;
            return;
        };
        let Some(from) = (0..self.nodes()).find(|&other| self.network.id(other) == primary) else { return };
        if !self.can_reach(from, node) || !self.can_reach(node, from) {
            self.disks[from].acked.remove(&node);
            self.disks[node].link = None;
            return;
        }
        let Some((id, term)) = self.network.engines[from].active_primary() else { return };
        if !self.network.engines[node].is_following(id, term) {
            self.disks[node].link = None;
            return;
        }
        if self.disks[node].link != Some((from, term)) {
            let (mine, theirs) = (&self.disks[node].log, &self.disks[from].log);
            let shared = mine.iter().zip(theirs).take_while(|(a, b)| a == b).count();
            if shared < mine.len() && !self.network.engines[node].can_replace_data(term) {
                self.network.execute(node, |engine, now, rng| engine.handle_primary_behind(now, rng));
                let copy = CopyId { node: self.network.id(node), store: self.disks[node].store };
                let log_term = self.network.engines[node].log_term().unwrap();
                self.network.execute(from, |engine, now, _| engine.handle_replica_ahead(copy, log_term, now));
                return;
            }
            let disk = &mut self.disks[node];
            disk.log.truncate(shared);
            disk.synced = disk.synced.min(shared);
            disk.link = Some((from, term));
            self.network.execute(node, |engine, _, _| engine.mark_in_sync(term));
            self.disks[from].acked.remove(&node);
            self.clear_sent_slots(node);
            self.send_shard_slots(from, node);
        }
        if self.rng.below(4) > 0 {
            self.send_shard_slots(from, node);
        }
        let (have, there) = (self.disks[node].log.len(), self.disks[from].log.len());
        let more = (there - have).min(self.rng.below(4) as usize);
        let streamed = self.disks[from].log[have..have + more].to_vec();
        self.disks[node].log.extend(streamed);
    }

    /// Sends an acknowledgment from a replica, provided that the node it is streaming from is still its
    /// primary.
    fn acknowledge(&mut self, node: usize) {
        let Some((from, term)) = self.disks[node].link else { return };
        let id = self.network.id(from);
        if self.network.engines[node].is_following(id, term)
            && self.can_reach(node, from)
            && self.rng.below(4) > 0
        {
            let synced = self.disks[node].synced;
            self.disks[from].acked.insert(node, synced);
        }
    }

    fn status(&self, node: usize) -> LogStatus {
        let disk = &self.disks[node];
        let follower = |(&replica, &acked): (&usize, &usize)| ConnectedReplica {
            copy: CopyId { node: self.network.id(replica), store: self.disks[replica].store },
            follows: true,
            level: acked >= disk.floor,
            behind_ms: if acked < disk.log.len() { self.disks[replica].stalled_ms } else { 0 },
            caught_up: self.disks[replica].log.len() == disk.log.len(),
        };
        LogStatus {
            current_at_ms: None,
            store: Some(disk.store),
            offset: disk.log.len() as u64,
            whole: true,
            failed: disk.failed,
            behind_ms: if disk.synced < disk.log.len() { disk.stalled_ms } else { 0 },
            followers: disk.acked.iter().map(follower).collect(),
        }
    }

    /// Returns the number of entries in a primary's log that have been persisted by all electable nodes.
    pub(super) fn saved_entry_count(&self, node: usize) -> usize {
        let Some(waits) = self.network.engines[node].required_replicas() else { return 0 };
        let disk = &self.disks[node];
        let acked = |copy: &CopyId| {
            let replica = (0..self.nodes())
                .find(|&n| self.network.id(n) == copy.node && self.disks[n].store == copy.store);
            replica.and_then(|replica| disk.acked.get(&replica).copied()).unwrap_or(0)
        };
        waits.iter().map(acked).fold(disk.synced, usize::min)
    }

    /// True if a replica streams from this node in its current term.
    pub(super) fn is_linked(&self, replica: usize, node: usize) -> bool {
        let term = self.network.engines[node].topology().me().term;
        self.disks[replica].link == Some((node, term))
    }

    /// Adds writes to a node's log.
    pub(super) fn append(&mut self, node: usize, writes: &[u32]) {
        self.disks[node].log.extend(writes);
    }

    /// Reports newly saved writes to a primary's clients.
    fn report_saved(&mut self, node: usize) {
        let engine = &self.network.engines[node];
        if engine.required_replicas().is_none()
            || !engine.is_active_primary()
            || !engine.may_serve()
            || self.network.silent[node]
        {
            return;
        }
        let safe = self.saved_entry_count(node);
        let shard = self.shard(node);
        let reported = &self.disks[node].log[..safe];
        let saved = self.saved.entry(shard).or_default();
        let both = saved.len().min(safe);
        let same = saved[..both] == reported[..both];
        assert!(same || self.taken_over, "saved twice at one position: {saved:?} and {reported:?}");
        if safe > saved.len() {
            let new = reported[if same { both } else { 0 }..].to_vec();
            *saved = reported.to_vec();
            self.record_saved_slot_writes(shard, &new);
        }
        let disk = &mut self.disks[node];
        disk.floor = disk.floor.max(safe);
    }

    fn check_invariants(&mut self) {
        for node in 0..self.nodes() {
            let topology = self.network.engines[node].topology();
            let (me, shard) = (topology.me(), topology.me().shard);
            if self.network.engines[node].is_active_primary() {
                let holder = *self.elected.entry((shard, me.term)).or_insert(me.id);
                assert_eq!(holder, me.id, "two primaries in the same term");
            }
            let on_disk = (self.network.saved[node].current_epoch, self.network.saved[node].last_vote_epoch);
            assert!(
                on_disk.0 >= self.epochs[node].0 && on_disk.1 >= self.epochs[node].1,
                "an epoch decreased"
            );
            self.epochs[node] = on_disk;
        }
        for (&shard, saved) in &self.saved {
            let Some(primary) = self.primary(shard) else { continue };
            let log = &self.disks[primary].log;
            assert!(
                log.starts_with(saved) || self.taken_over,
                "node {primary} of the newest term has {log:?}, saved was {saved:?}\n{}",
                self.dump_state()
            );
            let newest = self.network.engines[primary].topology().me().term;
            for node in (0..self.nodes()).filter(|&node| node != primary && self.shard(node) == shard) {
                let engine = &self.network.engines[node];
                let alone =
                    engine.may_serve() && engine.lease_expiry().is_none_or(|until| until > self.now());
                let ordered = self.taken_over;
                assert!(
                    !alone || ordered,
                    "node {node} answers alone in a term below {newest}\n{}",
                    self.dump_state()
                );
            }
        }
    }

    pub(super) fn dump_state(&self) -> String {
        let line = |node: usize| {
            let engine = &self.network.engines[node];
            let me = engine.topology().me();
            let disk = &self.disks[node];
            format!(
                "{node}: shard {:.4} primary {:?} term {} serving {} up {} log {} synced {} link {:?} acked {:?} active {:?} moving {}\n",
                me.shard.to_string(),
                me.primary.map(|p| p.to_string()[..4].to_owned()),
                me.term,
                engine.is_serving(),
                engine.is_up(),
                disk.log.len(),
                disk.synced,
                disk.link,
                disk.acked,
                engine.topology().primary_state.as_ref().map(|o| (
                    o.committed.version,
                    o.committed.copies.len(),
                    o.pending.is_some(),
                    o.inherited.len(),
                    o.resigned
                )),
                self.dump_transfer_state(node),
            )
        };
        (0..self.nodes()).map(line).collect()
    }
}

fn disk(store: u8) -> Disk {
    Disk {
        store: StoreId::from_bytes([store; NodeId::BYTES]),
        log: Vec::new(),
        synced: 0,
        link: None,
        acked: BTreeMap::new(),
        floor: 0,
        stalled: false,
        stalled_ms: 0,
        failed: false,
    }
}
