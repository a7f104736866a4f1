//! The gossip engine: the state of one node of the cluster, and its reactions to events.

use std::collections::BTreeMap;
use std::net::IpAddr;

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::limits::EPOCH_MAX;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::effect::Effect;
use super::event::{Event, LinkId};
use super::failover::Failover;
use super::message::Message;
use super::slots::transfer::TransferState;
use super::state::ClusterState;
use crate::topology::{Address, Contact, Hostname, Link, Moment, RunId, Topology};

/// Time between two ticks of the driver, milliseconds, as in Redis's `clusterCron`. With a short node
/// timeout, ticks are more frequent.
pub const TICK_MS: u64 = 100;
/// Least number of ticks in a node timeout.
const TICKS_A_TIMEOUT: u64 = 20;

/// The settings of the cluster bus.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settings {
    /// Time without an answer after which a node is suspected, milliseconds (`cluster-node-timeout`).
    pub node_timeout_ms: u64,
    /// True if one unserved slot stops the whole cluster (`cluster-require-full-coverage`).
    pub require_full_coverage: bool,
    /// The IP to announce, if it is not the one that other nodes see (`cluster-announce-ip`).
    pub announce_ip: Option<IpAddr>,
    /// Of several replicas with the same offset, the one with the lowest number becomes a candidate first. A
    /// replica with 0 never does (`replica-priority`).
    pub replica_priority: u32,
    /// True if this replica becomes a candidate only in a manual failover (`cluster-replica-no-failover`).
    pub replica_no_failover: bool,
    /// True if a replica may move to a primary that has lost all of its own
    /// (`cluster-allow-replica-migration`).
    pub allow_replica_migration: bool,
    /// Number of replicas that its old primary must keep (`cluster-migration-barrier`).
    pub migration_barrier: usize,
}

/// The engine state of one node. It is deterministic: the same events, times and random bits give the same
/// effects.
#[derive(Debug)]
pub struct Engine {
    pub(crate) topology: Topology,
    pub(crate) settings: Settings,
    /// The id of this process.
    pub(super) run: RunId,
    /// True if the node's own IP is from before the start, and no node has reached it there since. The IP may
    /// have come from old settings.
    pub(super) ip_is_old: bool,
    pub(crate) failover: Failover,
    pub(crate) transfers: TransferState,
    pub(super) state: ClusterState,
    /// Forgotten nodes, and the time until which rumors about them are ignored.
    pub(super) forgotten: BTreeMap<NodeId, Moment>,
    /// The member at the other end of each outgoing link, by link number.
    pub(super) links: BTreeMap<u64, NodeId>,
    next_link: u64,
    pub(super) next_random_ping: Moment,
    effects: Vec<Effect>,
    /// A change must be saved to survive a restart.
    unsaved: bool,
    /// A change must be saved before anything depends on it.
    unsaved_move: bool,
    /// A change must be saved, but nothing depends on it yet. It is saved with the next change, or by
    /// [`Engine::save_delayed`].
    unsaved_delayed: bool,
    /// A change must be told to the replicas of the shard. The request path does not see it.
    untold: bool,
    /// A change came from other nodes, which will tell it again if it is forgotten. It is saved together with
    /// all changes until `next_heard_save`.
    unsaved_heard: bool,
    next_heard_save: Moment,
    /// A change must be shown to the request path.
    unshown: bool,
}

impl Engine {
    /// Number of entries that the engine holds about other nodes, so that a test can check their bounds.
    #[cfg(feature = "sim")]
    pub fn held(&self) -> Vec<(&'static str, usize)> {
        let mut held = self.failover.held().to_vec();
        held.extend(self.transfers.held());
        held.extend([("forgotten nodes", self.forgotten.len()), ("outgoing links", self.links.len())]);
        held
    }

    /// The engine of a node that starts now with this topology.
    pub fn new(mut topology: Topology, settings: Settings, run: RunId, now: Moment) -> Engine {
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
            untold: false,
            unsaved_heard: false,
            next_heard_save: now,
            unshown: true,
        }
    }

    /// Handles an event. Returns the actions for the driver, in order.
    pub fn handle(&mut self, event: Event, now: Moment, rng: &mut Rng) -> Vec<Effect> {
        match event {
            Event::Tick => {
                if self.unsaved_heard && now >= self.next_heard_save {
                    self.unsaved = true;
                    self.next_heard_save = now.after(TICK_MS);
                }
                self.save_delayed();
                self.forget_leaving();
                self.tick(now, rng);
                self.tick_failover(now, rng);
                self.ask_about_transfers(now);
            }
            Event::Connected(link) => self.connected(link, now, rng),
            Event::Closed(link) => self.closed(link, now),
            Event::Received { link, local, remote, sender, message } => {
                self.receive(super::receive::Packet { link, local, remote, sender }, message, now, rng);
            }
        }
        self.update_candidacy(now, rng);
        self.finish(now)
    }

    /// The topology that this node knows.
    pub fn topology(&self) -> &Topology {
        &self.topology
    }

    /// True if the cluster is in state ok.
    pub fn up(&self) -> bool {
        self.state.up()
    }

    /// The present settings.
    pub fn settings(&self) -> Settings {
        self.settings
    }

    /// Time between two ticks, milliseconds.
    pub fn tick_ms(&self) -> u64 {
        (self.settings.node_timeout_ms / TICKS_A_TIMEOUT).clamp(10, TICK_MS)
    }

    /// Changes the settings and the announced address. They apply from the next event on.
    pub fn configure(&mut self, settings: Settings, mut address: Address, hostname: Hostname) {
        if self.settings.announce_ip.is_some() && settings.announce_ip.is_none() {
            // The announced IP is not valid any more. The next ping shows the address at which this node is
            // reached.
            address.ip = None;
        }
        self.settings = settings;
        let me = self.topology.me_mut();
        if me.address != Some(address) || me.hostname != hostname {
            (me.address, me.hostname) = (Some(address), hostname);
            self.changed();
        }
    }

    /// Ends the handling of an event. What must be on disk first comes first in the list of effects.
    pub(crate) fn finish(&mut self, now: Moment) -> Vec<Effect> {
        let untold = std::mem::take(&mut self.untold);
        let tells = (self.unshown || untold) && self.settle_transfers();
        self.judge_state(now);
        let mut effects = Vec::with_capacity(self.effects.len() + 2);
        let moved = std::mem::take(&mut self.unsaved_move);
        let saved = std::mem::take(&mut self.unsaved);
        if saved || moved {
            (self.unsaved_heard, self.unsaved_delayed) = (false, false);
            effects.push(if saved { Effect::Save } else { Effect::Write });
        }
        // This comes before clients see the change. Replies to them may wait until the copies know it.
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
    pub(crate) fn changed(&mut self) {
        self.unsaved = true;
        self.unshown = true;
    }

    /// Records that a slot began to move. Commands on its keys wait until this is on disk.
    pub(crate) fn slot_moves(&mut self) {
        self.unsaved_move = true;
        self.unshown = true;
    }

    /// Records that a slot will be claimed. Nothing depends on it before [`Engine::save_delayed`].
    pub(crate) fn claimed_soon(&mut self) {
        self.unsaved_delayed = true;
        self.unshown = true;
    }

    /// Records that a slot was let go. Nothing depends on it yet, and clients do not see it.
    pub(crate) fn let_go_soon(&mut self) {
        self.unsaved_delayed = true;
        self.untold = true;
    }

    /// Asks for a save of the changes that could wait until now.
    pub fn save_delayed(&mut self) {
        self.unsaved_move |= self.unsaved_delayed;
    }

    /// Records something that other nodes will say again, such as the owners of slots and their epochs.
    pub(crate) fn heard_change(&mut self) {
        self.unsaved_heard = true;
        self.unshown = true;
    }

    /// Records that the state of the cluster changed. Clients see it, but it need not be saved.
    pub(crate) fn state_changed(&mut self) {
        self.unshown = true;
    }

    pub(crate) fn effect(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    pub(crate) fn send(&mut self, link: LinkId, message: Message) {
        self.effects.push(Effect::Send { link, message });
    }

    /// Sends a message to every member with an open link.
    pub(crate) fn broadcast(&mut self, message: &Message) {
        let links: Vec<u64> =
            self.topology.peers().filter(|p| p.joined()).filter_map(|p| p.contact.open_link()).collect();
        for link in links {
            self.send(LinkId::Out(link), message.clone());
        }
    }

    pub(crate) fn slots_lost(&mut self, slots: SlotSet) {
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
        member.contact.link = Link::Opening { link, backoff_ms };
        self.links.insert(link, id);
        self.effects.push(Effect::Connect { link, to });
    }

    /// Closes the outgoing link to a member, if there is one. The next tick opens a new one.
    pub(super) fn close_link(&mut self, id: NodeId, now: Moment) {
        let Some(member) = self.topology.member_mut(id) else { return };
        if let Some(link) = member.contact.any_link() {
            member.contact.link = Link::Down { retry_at: now, backoff_ms: 0 };
            self.links.remove(&link);
            self.effects.push(Effect::Close(LinkId::Out(link)));
        }
    }

    /// Removes a member and its link.
    pub(super) fn drop_member(&mut self, id: NodeId, now: Moment) {
        self.close_link(id, now);
        let Some(member) = self.topology.remove(id) else { return };
        for peer in self.topology.peers_mut() {
            peer.reports.remove(&id);
        }
        if member.joined() {
            self.changed();
        }
    }

    /// Takes a config epoch that is higher than all that this node knows.
    pub(crate) fn take_new_epoch(&mut self) -> Epoch {
        let epoch = Epoch(self.topology.highest_epoch().next().0.min(EPOCH_MAX));
        self.topology.current_epoch = epoch;
        self.topology.me_mut().config_epoch = epoch;
        self.changed();
        epoch
    }
}
