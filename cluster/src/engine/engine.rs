//! The gossip engine: a cluster node's state and event handling.

use std::collections::BTreeMap;
use std::net::IpAddr;

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::limits::EPOCH_MAX;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::effect::Effect;
use super::event::{EngineEvent, LinkId};
use super::failover::Failover;
use super::message::Message;
use super::slots::transfer::TransferState;
use super::state::ClusterState;
use crate::topology::{Address, Contact, Hostname, MonotonicTime, OutboundLink, RunId, Topology};

/// Tick interval in milliseconds, as in Redis's `clusterCron`. A short node timeout makes ticks more
/// frequent.
pub const TICK_MS: u64 = 100;
/// Minimum number of ticks per node timeout.
const TICKS_A_TIMEOUT: u64 = 20;

/// Cluster bus settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EngineSettings {
    /// Time after which an unresponsive node is flagged as possibly failing, in milliseconds
    /// (`cluster-node-timeout`).
    pub node_timeout_ms: u64,
    /// True if the entire cluster stops serving requests when any slot is uncovered
    /// (`cluster-require-full-coverage`).
    pub require_full_coverage: bool,
    /// The IP to announce, if different from the one peers observe (`cluster-announce-ip`).
    pub announce_ip: Option<IpAddr>,
    /// Election priority (`replica-priority`). Among replicas with the same offset, the one with the lowest
    /// value starts an election first. A replica with priority 0 never starts one.
    pub replica_priority: u32,
    /// True if this replica becomes a candidate only in a manual failover (`cluster-replica-no-failover`).
    pub replica_no_failover: bool,
    /// True if a replica can migrate to an orphaned primary (`cluster-allow-replica-migration`).
    pub allow_replica_migration: bool,
    /// Minimum number of replicas that a primary must retain when one migrates away
    /// (`cluster-migration-barrier`).
    pub migration_barrier: usize,
    /// Minimum size of the in-sync set, including the primary (`cluster-min-in-sync-copies`).
    pub min_in_sync_copies: usize,
}

/// The engine state of one node. The engine is deterministic: the same events, timestamps and random numbers
/// always produce the same output.
#[derive(Debug)]
pub struct Engine {
    pub(crate) topology: Topology,
    pub(crate) settings: EngineSettings,
    /// This process's run ID.
    pub(super) run: RunId,
    /// True if this node's IP was recorded before startup and no peer has connected to that IP since. The IP
    /// may come from outdated settings.
    pub(super) ip_is_old: bool,
    pub(crate) failover: Failover,
    pub(crate) transfers: TransferState,
    pub(super) state: ClusterState,
    /// Nodes that were removed with `CLUSTER FORGET`, each with the time until which gossip about it is
    /// ignored.
    pub(super) forgotten: BTreeMap<NodeId, MonotonicTime>,
    /// The peer of each outgoing link, by link ID.
    pub(super) links: BTreeMap<u64, NodeId>,
    next_link: u64,
    pub(super) next_random_ping: MonotonicTime,
    effects: Vec<Effect>,
    /// True if a change must be persisted.
    unsaved: bool,
    /// True if there is a slot migration change that must be saved before it is acted on.
    unsaved_move: bool,
    /// True if there is an unsaved change that nothing depends on yet. It is saved with the next change, or
    /// by [`Engine::save_deferred_changes`].
    unsaved_delayed: bool,
    /// True if a change must be sent to the shard's replicas even though it does not affect request handling.
    has_unannounced_changes: bool,
    /// True if there are unsaved changes received through gossip. Peers resend these if they are lost, so
    /// they are saved in a batch at `next_gossip_save`.
    has_unsaved_gossip: bool,
    next_gossip_save: MonotonicTime,
    /// True if the copy of the topology used by request handlers is out of date.
    unshown: bool,
}

impl Engine {
    /// Sizes of the engine's per-peer collections, so tests can check that they stay bounded.
    #[cfg(feature = "sim")]
    pub fn collection_sizes(&self) -> Vec<(&'static str, usize)> {
        let mut held = self.failover.collection_sizes().to_vec();
        held.extend(self.transfers.collection_sizes());
        held.extend([("forgotten nodes", self.forgotten.len()), ("outgoing links", self.links.len())]);
        held
    }

    /// Creates the engine for a node starting with this topology.
    pub fn new(mut topology: Topology, settings: EngineSettings, run: RunId, now: MonotonicTime) -> Engine {
        for peer in topology.peers_mut() {
            peer.contact = Contact::default();
        }
        let owns_slots = !topology.me().slots().is_empty();
        Engine {
            topology,
            settings,
            run,
            ip_is_old: true,
            failover: Failover::new(now, settings.node_timeout_ms),
            transfers: TransferState::default(),
            state: ClusterState::new(now, owns_slots, settings.node_timeout_ms),
            forgotten: BTreeMap::new(),
            links: BTreeMap::new(),
            next_link: 0,
            next_random_ping: now,
            effects: Vec::new(),
            unsaved: true,
            unsaved_move: false,
            unsaved_delayed: false,
            has_unannounced_changes: false,
            has_unsaved_gossip: false,
            next_gossip_save: now,
            unshown: true,
        }
    }

    /// Handles an event. Returns the actions for the driver, in order.
    pub fn handle(&mut self, event: EngineEvent, now: MonotonicTime, rng: &mut Rng) -> Vec<Effect> {
        match event {
            EngineEvent::Tick => {
                if self.has_unsaved_gossip && now >= self.next_gossip_save {
                    self.unsaved = true;
                    self.next_gossip_save = now.after(TICK_MS);
                }
                self.save_deferred_changes();
                self.expire_outgoing_slots();
                self.tick(now, rng);
                self.tick_failover(now, rng);
                self.query_transfers(now);
            }
            EngineEvent::Connected(link) => self.on_link_connected(link, now, rng),
            EngineEvent::Closed(link) => self.on_link_closed(link, now),
            EngineEvent::Received { link, local, remote, sender, message } => {
                self.receive(super::receive::Packet { link, local, remote, sender }, message, now, rng);
            }
        }
        self.update_candidacy(now, rng);
        self.finish(now)
    }

    /// This node's view of the topology.
    pub fn topology(&self) -> &Topology {
        &self.topology
    }

    /// True if the cluster state is ok.
    pub fn is_up(&self) -> bool {
        self.state.is_up()
    }

    /// The current settings.
    pub fn settings(&self) -> EngineSettings {
        self.settings
    }

    /// Tick interval in milliseconds.
    pub fn tick_ms(&self) -> u64 {
        (self.settings.node_timeout_ms / TICKS_A_TIMEOUT).clamp(10, TICK_MS)
    }

    /// Updates the settings and announced address, effective from the next event.
    pub fn configure(&mut self, settings: EngineSettings, mut address: Address, hostname: Hostname) {
        if self.settings.announce_ip.is_some() && settings.announce_ip.is_none() {
            // The announced IP is no longer valid. The next ping reveals this node's address.
            address.ip = None;
        }
        self.settings = settings;
        let me = self.topology.me_mut();
        if me.address != Some(address) || me.hostname != hostname {
            (me.address, me.hostname) = (Some(address), hostname);
            self.mark_changed();
        }
    }

    /// Finishes handling an event. Returns the actions for the driver, with any required disk writes first.
    pub(crate) fn finish(&mut self, now: MonotonicTime) -> Vec<Effect> {
        let has_unannounced_changes = std::mem::take(&mut self.has_unannounced_changes);
        let tells = (self.unshown || has_unannounced_changes) && self.prune_transfers();
        self.update_cluster_state(now);
        let mut effects = Vec::with_capacity(self.effects.len() + 2);
        let moved = std::mem::take(&mut self.unsaved_move);
        let saved = std::mem::take(&mut self.unsaved);
        if saved || moved {
            (self.has_unsaved_gossip, self.unsaved_delayed) = (false, false);
            effects.push(if saved { Effect::Save } else { Effect::Write });
        }
        // Notify the replicas before exposing the change to clients, since replies may block until the
        // replicas have received it.
        if tells {
            effects.push(Effect::TellCopies);
        }
        if std::mem::take(&mut self.unshown) {
            effects.push(Effect::Show);
        }
        effects.append(&mut self.effects);
        effects
    }

    /// Records a change that must survive a restart and that clients may see.
    pub(crate) fn mark_changed(&mut self) {
        self.unsaved = true;
        self.unshown = true;
    }

    /// Records that a slot has started migrating. Commands that access the slot wait until this change has
    /// been written to disk.
    pub(crate) fn mark_migration_started(&mut self) {
        self.unsaved_move = true;
        self.unshown = true;
    }

    /// Records that a slot will be claimed. Nothing depends on this change until
    /// [`Engine::save_deferred_changes`] is called.
    pub(crate) fn mark_claim_pending(&mut self) {
        self.unsaved_delayed = true;
        self.unshown = true;
    }

    /// Records that a slot was released. Nothing depends on this change yet, and it is not visible to
    /// clients.
    pub(crate) fn mark_release_pending(&mut self) {
        self.unsaved_delayed = true;
        self.has_unannounced_changes = true;
    }

    /// Requests a save of deferred changes.
    pub fn save_deferred_changes(&mut self) {
        self.unsaved_move |= self.unsaved_delayed;
    }

    /// Records a change that can be recovered from gossip if it is lost, such as a new slot owner or epoch.
    pub(crate) fn mark_gossip_change(&mut self) {
        self.has_unsaved_gossip = true;
        self.unshown = true;
    }

    /// Records a cluster state change that is visible to clients but need not be saved.
    pub(crate) fn mark_state_changed(&mut self) {
        self.unshown = true;
    }

    pub(crate) fn push_effect(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    pub(crate) fn send(&mut self, link: LinkId, message: Message) {
        self.effects.push(Effect::Send { link, message });
    }

    /// Sends a message to every member with an open link.
    pub(crate) fn broadcast(&mut self, message: &Message) {
        let links: Vec<u64> =
            self.topology.peers().filter(|p| p.has_joined()).filter_map(|p| p.contact.open_link()).collect();
        for link in links {
            self.send(LinkId::Out(link), message.clone());
        }
    }

    pub(crate) fn notify_slots_lost(&mut self, slots: SlotSet) {
        if !slots.is_empty() {
            self.effects.push(Effect::SlotsLost(slots));
        }
    }

    /// Opens the outgoing link to a member, if its address is known.
    pub(super) fn open_link(&mut self, id: NodeId, backoff_ms: u64) {
        let Some(member) = self.topology.member_mut(id) else { return };
        let Some(to) = member.address.and_then(|a| a.bus()) else { return };
        self.next_link += 1;
        let link = self.next_link;
        member.contact.link = OutboundLink::Opening { link, backoff_ms };
        self.links.insert(link, id);
        self.effects.push(Effect::Connect { link, to });
    }

    /// Closes the outgoing link to a member, if any. The link is reopened on the next tick.
    pub(super) fn close_link(&mut self, id: NodeId, now: MonotonicTime) {
        let Some(member) = self.topology.member_mut(id) else { return };
        if let Some(link) = member.contact.any_link() {
            member.contact.link = OutboundLink::Down { retry_at: now, backoff_ms: 0 };
            self.links.remove(&link);
            self.effects.push(Effect::Close(LinkId::Out(link)));
        }
    }

    /// Removes a member and its link.
    pub(super) fn drop_member(&mut self, id: NodeId, now: MonotonicTime) {
        self.close_link(id, now);
        let Some(member) = self.topology.remove(id) else { return };
        for peer in self.topology.peers_mut() {
            peer.reports.remove(&id);
        }
        if member.has_joined() {
            self.mark_changed();
        }
    }

    /// Assigns this node a config epoch higher than any known epoch.
    pub(crate) fn assign_new_epoch(&mut self) -> Epoch {
        let epoch = Epoch(self.topology.highest_epoch().next().0.min(EPOCH_MAX));
        self.topology.current_epoch = epoch;
        self.topology.me_mut().config_epoch = epoch;
        self.mark_changed();
        epoch
    }
}
