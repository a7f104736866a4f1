//! Handling of messages from peers.

use std::net::IpAddr;

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::node_id::NodeId;

use super::effect::Effect;
use super::engine::Engine;
use super::event::LinkId;
use super::message::{Heartbeat, Message};
use crate::topology::{Address, Member, Moment, Stage};

/// The source of a message.
#[derive(Debug, Clone, Copy)]
pub(super) struct Packet {
    pub(super) link: LinkId,
    pub(super) local: IpAddr,
    pub(super) remote: IpAddr,
    pub(super) sender: NodeId,
}

impl Packet {
    /// The sender's address: the one that it announces, with the IP that the packet came from if it announces
    /// none.
    pub(super) fn address(&self, told: Address) -> Address {
        Address { ip: Some(told.ip.unwrap_or(self.remote)), ..told }
    }
}

impl Engine {
    pub(super) fn receive(&mut self, packet: Packet, message: Message, now: Moment, rng: &mut Rng) {
        if let (LinkId::In(_), Message::Meet(said) | Message::Ping(said)) = (packet.link, &message)
            && self.refuses(packet, said, now)
        {
            return;
        }
        self.heard(packet.sender, now);
        match message {
            Message::Meet(heartbeat) => {
                self.learn_my_ip(packet.local, true);
                self.meet_stranger(packet, heartbeat.address, now, rng);
                self.answer(packet, &heartbeat, now, rng);
                self.hear(packet, &heartbeat, now);
            }
            Message::Ping(heartbeat) => {
                let first = self.is_member(packet.sender) && std::mem::take(&mut self.ip_is_old);
                self.learn_my_ip(packet.local, first);
                // The sender's facts come first, because the answer may contain a promise.
                self.hear(packet, &heartbeat, now);
                self.answer(packet, &heartbeat, now, rng);
            }
            Message::Pong(heartbeat) => {
                if self.identify(packet, &heartbeat, now) {
                    self.ponged(packet, now);
                    self.hear(packet, &heartbeat, now);
                    self.lease_granted(packet.sender, &heartbeat, now);
                }
            }
            Message::Fail(failed) if self.is_member(packet.sender) => self.told_of_failure(failed, now),
            Message::Update(claim) if self.is_member(packet.sender) => {
                self.told_of_claim(packet.sender, &claim)
            }
            Message::InSync(shard, set) if self.is_member(packet.sender) => {
                self.told_in_sync(packet.sender, shard, &set);
            }
            Message::Recorded(shard, recorded) if self.is_member(packet.sender) => {
                self.heard_recorded(packet.sender, shard, recorded);
            }
            Message::VoteRequest(request) if self.is_member(packet.sender) => {
                self.asked_to_vote(packet.sender, &request, now);
            }
            Message::Vote(vote) if self.is_member(packet.sender) => {
                self.heard_vote(packet.sender, vote, now, rng);
            }
            Message::Handover if self.is_member(packet.sender) => self.asked_to_hand_over(packet.sender, now),
            Message::Stopping if self.is_member(packet.sender) => self.told_of_stop(packet.sender, now, rng),
            Message::Resigned(term) if self.is_member(packet.sender) => {
                self.told_of_resignation(packet.sender, term, now, rng);
            }
            Message::TransferQuery(query) if self.is_member(packet.sender) => {
                self.asked_about_transfer(packet.sender, &query, now);
            }
            Message::TransferRefused(id) if self.is_member(packet.sender) => {
                self.heard_transfer_refused(packet.sender, id)
            }
            Message::ClaimRequest(request) if self.is_member(packet.sender) => {
                self.asked_to_claim(packet.sender, request)
            }
            Message::ClaimAnswer(id, may) if self.is_member(packet.sender) => {
                self.told_whether_to_claim(packet.sender, id, may);
            }
            // Unknown nodes decide nothing here.
            Message::Fail(_)
            | Message::Update(_)
            | Message::InSync(..)
            | Message::Recorded(..)
            | Message::VoteRequest(_)
            | Message::Vote(_)
            | Message::Handover
            | Message::Stopping
            | Message::Resigned(_)
            | Message::TransferQuery(_)
            | Message::TransferRefused(_)
            | Message::ClaimRequest(_)
            | Message::ClaimAnswer(..) => {}
        }
    }

    /// True if a node of this name belongs to the cluster and is not this node.
    pub(super) fn is_member(&self, id: NodeId) -> bool {
        id != self.topology.my_id() && self.topology.member(id).is_some_and(Member::joined)
    }

    /// Learns this node's own IP from the address at which others reach it. A meet comes from an
    /// administrator, so it sets the IP. So does the first ping of a member since the start. Other pings set
    /// it only if it is unknown.
    fn learn_my_ip(&mut self, local: IpAddr, counts: bool) {
        if self.settings.announce_ip.is_some() {
            return;
        }
        let Some(address) = &mut self.topology.me_mut().address else { return };
        if address.ip.is_none() || (counts && address.ip != Some(local)) {
            tracing::info!(ip = %local, "learned my own IP");
            address.ip = Some(local);
            self.changed();
        }
    }

    /// Answers a ping. Unknown nodes get an answer too: they learn this node's name, but this node learns
    /// nothing from them.
    fn answer(&mut self, packet: Packet, asked: &Heartbeat, now: Moment, rng: &mut Rng) {
        let mut heartbeat = self.heartbeat(Some(packet.sender), now, rng);
        heartbeat.stamp = asked.stamp;
        heartbeat.lease_ms = 0;
        if self.is_member(packet.sender) {
            heartbeat.lease_ms = self.promise(packet.sender, asked, now);
            heartbeat.overruled = self.has_overruled(asked);
            if heartbeat.lease_ms > 0 {
                heartbeat.terms = self.terms();
            }
        }
        self.send(packet.link, Message::Pong(heartbeat));
    }

    /// Handles a member's facts about itself, and its rumors about others.
    fn hear(&mut self, packet: Packet, heartbeat: &Heartbeat, now: Moment) {
        if !self.is_member(packet.sender) {
            return;
        }
        self.hear_epochs(packet.sender, heartbeat);
        if let Some(member) = self.topology.member_mut(packet.sender) {
            member.contact.run = Some(heartbeat.run);
        }
        if matches!(packet.link, LinkId::In(_)) {
            // A message over this node's own link came from the known address. Over another link, it may come
            // from a new one.
            self.moved(packet.sender, packet.address(heartbeat.address), now);
        }
        self.hear_copy(packet.sender, heartbeat, now);
        self.heard_of_candidacy(packet.sender, heartbeat);
        self.hear_role(packet.sender, heartbeat.primary);
        if heartbeat.primary.is_none() {
            self.heard_primary(packet.sender, heartbeat.shard, heartbeat.term);
        }
        if heartbeat.primary.is_none() {
            self.hear_claims(packet, heartbeat);
        }
        self.hear_rumors(packet.sender, &heartbeat.rumors, now);
    }

    /// Records the shard of a member, and the state of its copy.
    fn hear_copy(&mut self, sender: NodeId, heartbeat: &Heartbeat, now: Moment) {
        let Some(member) = self.topology.member_mut(sender) else { return };
        (member.offset, member.priority) = (heartbeat.offset, heartbeat.priority);
        member.term = if heartbeat.primary.is_none() { heartbeat.term } else { Epoch::default() };
        member.serving = heartbeat.serving;
        member.keeps_log = heartbeat.keeps_log;
        member.idle_since = if heartbeat.serving { None } else { member.idle_since.or(Some(now)) };
        if member.shard != heartbeat.shard || member.hostname != heartbeat.hostname {
            member.shard = heartbeat.shard;
            member.hostname = heartbeat.hostname.clone();
            self.heard_change();
        }
    }

    /// Records whether a member is a primary or a replica. A replica owns no slots, whatever was known
    /// before.
    fn hear_role(&mut self, sender: NodeId, primary: Option<NodeId>) {
        let Some(member) = self.topology.member_mut(sender).filter(|m| m.primary != primary) else { return };
        member.primary = primary;
        if primary.is_some() {
            let owned = member.slots().clone();
            for slot in owned.iter() {
                self.topology.unassign(slot);
            }
        }
        // If this node's primary became a replica, this node follows the new primary too.
        let me = self.topology.me();
        if let (Some(next), true) = (primary, me.primary == Some(sender))
            && next != me.id
            && self.topology.member(next).is_some_and(Member::is_primary)
        {
            self.become_replica(next);
            self.effect(Effect::Follow);
        }
        self.heard_change();
    }

    fn hear_epochs(&mut self, sender: NodeId, heartbeat: &Heartbeat) {
        if heartbeat.current_epoch > self.topology.current_epoch {
            self.topology.current_epoch = heartbeat.current_epoch;
            self.heard_change();
        }
        if let Some(member) = self.topology.member_mut(sender)
            && heartbeat.config_epoch > member.config_epoch
        {
            member.config_epoch = heartbeat.config_epoch;
            self.heard_change();
        }
    }

    /// Tries the address to which the hostname of a lost member leads. Its pong shows whether it is there.
    pub fn found(&mut self, id: NodeId, address: Address, now: Moment) {
        if self.topology.member(id).is_some_and(|member| !member.is_linked()) {
            self.moved(id, address, now);
            // The link may have broken because this node has moved too.
            self.ip_is_old = true;
        }
    }

    /// Records the new address of a member.
    pub(super) fn moved(&mut self, id: NodeId, address: Address, now: Moment) {
        let Some(member) = self.topology.member_mut(id) else { return };
        if member.address != Some(address) {
            tracing::info!(%id, %address, "a node has another address");
            member.address = Some(address);
            self.close_link(id, now);
            self.changed();
        }
    }

    fn ponged(&mut self, packet: Packet, now: Moment) {
        let LinkId::Out(link) = packet.link else { return };
        let Some(&id) = self.links.get(&link) else { return };
        if let Some(member) = self.topology.member_mut(id) {
            member.contact.pong_received = Some(now);
            member.contact.ping_sent = None;
            debug_assert!(member.stage == Stage::Joined, "identify ends the handshake");
        }
        self.reachable_again(id, now);
    }
}
