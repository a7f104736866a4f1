//! Peer message handling.

use std::net::IpAddr;

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::node_id::NodeId;

use super::effect::Effect;
use super::engine::Engine;
use super::event::LinkId;
use super::message::{Heartbeat, LogCondition, Message};
use crate::topology::{Address, JoinStage, Member, MonotonicTime};

/// The source of a message.
#[derive(Debug, Clone, Copy)]
pub(super) struct Packet {
    pub(super) link: LinkId,
    pub(super) local: IpAddr,
    pub(super) remote: IpAddr,
    pub(super) sender: NodeId,
}

impl Packet {
    /// The sender's announced address, falling back to the packet's source IP.
    pub(super) fn address(&self, announced: Address) -> Address {
        Address { ip: Some(announced.ip.unwrap_or(self.remote)), ..announced }
    }
}

impl Engine {
    pub(super) fn receive(&mut self, packet: Packet, message: Message, now: MonotonicTime, rng: &mut Rng) {
        if let (LinkId::In(_), Message::Meet(announced) | Message::Ping(announced)) = (packet.link, &message)
            && self.reject_if_duplicate(packet, announced, now)
        {
            return;
        }
        self.record_contact(packet.sender, now);
        match message {
            Message::Meet(heartbeat) => {
                self.learn_my_ip(packet.local, true);
                self.meet_unknown_node(packet, heartbeat.address, now, rng);
                self.send_pong(packet, &heartbeat, now, rng);
                self.handle_heartbeat(packet, &heartbeat, now);
            }
            Message::Ping(heartbeat) => {
                self.confirm_handshake(packet);
                let first = self.is_member(packet.sender) && std::mem::take(&mut self.ip_is_old);
                self.learn_my_ip(packet.local, first);
                // Process the sender's state first, because the reply may grant a lease.
                self.handle_heartbeat(packet, &heartbeat, now);
                self.send_pong(packet, &heartbeat, now, rng);
            }
            Message::Pong(heartbeat) => {
                if self.identify(packet, &heartbeat, now) {
                    self.handle_pong(packet, now);
                    self.handle_heartbeat(packet, &heartbeat, now);
                    self.handle_lease_grant(packet.sender, &heartbeat, now);
                }
            }
            Message::Fail(failed) if self.is_member(packet.sender) => self.handle_fail_message(failed, now),
            Message::Update(claim) if self.is_member(packet.sender) => {
                self.handle_claim_update(packet.sender, &claim)
            }
            Message::InSync(shard, set) if self.is_member(packet.sender) => {
                self.handle_in_sync_set(packet.sender, shard, &set);
            }
            Message::Recorded(shard, recorded) if self.is_member(packet.sender) => {
                self.handle_in_sync_ack(packet.sender, shard, recorded);
            }
            Message::VoteRequest(request) if self.is_member(packet.sender) => {
                self.handle_vote_request(packet.sender, &request, now);
            }
            Message::Vote(vote) if self.is_member(packet.sender) => {
                self.handle_vote(packet.sender, vote, now, rng);
            }
            Message::Handover if self.is_member(packet.sender) => {
                self.handle_handover_request(packet.sender, now)
            }
            Message::Stopping if self.is_member(packet.sender) => {
                self.handle_shutdown_notice(packet.sender, now, rng)
            }
            Message::Resigned(term) if self.is_member(packet.sender) => {
                self.handle_resignation(packet.sender, term, now, rng);
            }
            Message::TransferQuery(query) if self.is_member(packet.sender) => {
                self.handle_transfer_query(packet.sender, &query, now);
            }
            Message::TransferRefused(id) if self.is_member(packet.sender) => {
                self.handle_transfer_rejected(packet.sender, id)
            }
            Message::ClaimRequest(request) if self.is_member(packet.sender) => {
                self.handle_claim_request(packet.sender, request)
            }
            Message::ClaimAnswer(id, may) if self.is_member(packet.sender) => {
                self.handle_claim_reply(packet.sender, id, may);
            }
            // Ignore these from unknown nodes.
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

    /// True if `id` is a cluster member other than this node.
    pub(super) fn is_member(&self, id: NodeId) -> bool {
        id != self.topology.my_id() && self.topology.member(id).is_some_and(Member::has_joined)
    }

    /// Determines this node's IP from the address that peers connect to. A MEET always updates the IP, since
    /// it is initiated by an administrator. The first ping from a member after startup also updates it; other
    /// pings do so only if the IP is unknown.
    fn learn_my_ip(&mut self, local: IpAddr, counts: bool) {
        if self.settings.announce_ip.is_some() {
            return;
        }
        let Some(address) = &mut self.topology.me_mut().address else { return };
        if address.ip.is_none() || (counts && address.ip != Some(local)) {
            tracing::info!(ip = %local, "discovered this node's IP address");
            address.ip = Some(local);
            self.mark_changed();
        }
    }

    /// Replies to a ping. Unknown nodes also receive a reply containing our ID, but the contents of their
    /// pings are ignored.
    fn send_pong(&mut self, packet: Packet, asked: &Heartbeat, now: MonotonicTime, rng: &mut Rng) {
        let mut heartbeat = self.heartbeat(Some(packet.sender), now, rng);
        heartbeat.stamp = asked.stamp;
        heartbeat.lease_ms = 0;
        if self.is_member(packet.sender) {
            heartbeat.lease_ms = self.grant_lease(packet.sender, asked, now);
            heartbeat.overruled = self.is_stale_lease_request(asked) || self.is_from_obsolete_primary(asked);
            if heartbeat.lease_ms > 0 {
                heartbeat.terms = self.max_shard_terms();
            }
        }
        self.send(packet.link, Message::Pong(heartbeat));
    }

    /// Processes a member's own state and its gossip about other nodes.
    fn handle_heartbeat(&mut self, packet: Packet, heartbeat: &Heartbeat, now: MonotonicTime) {
        if !self.is_member(packet.sender) {
            return;
        }
        self.update_epochs(packet.sender, heartbeat);
        if let Some(member) = self.topology.member_mut(packet.sender) {
            member.contact.run = Some(heartbeat.run);
            member.contact.is_restored = heartbeat.log == LogCondition::Restored;
        }
        if matches!(packet.link, LinkId::In(_)) {
            // A message on our outgoing link came from the known address. On any other link, the address may
            // be new.
            self.update_address(packet.sender, packet.address(heartbeat.address), now);
        }
        if self.reject_stale_role(packet.sender, heartbeat, now) {
            return;
        }
        self.update_replication_state(packet.sender, heartbeat, now);
        self.handle_candidacy_report(packet.sender, heartbeat);
        self.update_role(packet.sender, heartbeat.primary);
        self.break_replication_cycle(packet.sender, heartbeat, now);
        if heartbeat.primary.is_none() {
            self.follow_reset_primary(packet.sender, heartbeat.shard);
            self.handle_new_primary(packet.sender, heartbeat.shard, heartbeat.term);
            self.handle_claims(packet, heartbeat);
        }
        self.handle_gossip(packet.sender, &heartbeat.rumors, now);
    }

    /// Records a member's shard and replication state.
    fn update_replication_state(&mut self, sender: NodeId, heartbeat: &Heartbeat, now: MonotonicTime) {
        let Some(member) = self.topology.member_mut(sender) else { return };
        (member.offset, member.priority) = (heartbeat.offset, heartbeat.priority);
        member.term = if heartbeat.primary.is_none() { heartbeat.term } else { Epoch::default() };
        member.serving = heartbeat.serving;
        member.keeps_log = heartbeat.log != LogCondition::Disabled;
        member.idle_since = if heartbeat.serving { None } else { member.idle_since.or(Some(now)) };
        if member.shard != heartbeat.shard || member.hostname != heartbeat.hostname {
            member.shard = heartbeat.shard;
            member.hostname = heartbeat.hostname.clone();
            self.mark_gossip_change();
        }
    }

    /// Records whether a member is a primary or a replica. If it is a replica, any slots assigned to it are
    /// unassigned.
    fn update_role(&mut self, sender: NodeId, primary: Option<NodeId>) {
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
            self.push_effect(Effect::Follow);
        }
        self.mark_gossip_change();
    }

    fn update_epochs(&mut self, sender: NodeId, heartbeat: &Heartbeat) {
        if heartbeat.current_epoch > self.topology.current_epoch {
            self.topology.current_epoch = heartbeat.current_epoch;
            self.mark_gossip_change();
        }
        if let Some(member) = self.topology.member_mut(sender)
            && heartbeat.config_epoch > member.config_epoch
        {
            member.config_epoch = heartbeat.config_epoch;
            self.mark_gossip_change();
        }
    }

    /// Tries to reconnect to an unreachable member using the address that its hostname resolves to. The
    /// address is confirmed when a pong arrives.
    pub fn try_resolved_address(&mut self, id: NodeId, address: Address, now: MonotonicTime) {
        if self.topology.member(id).is_some_and(|member| !member.is_connected()) {
            self.update_address(id, address, now);
            // The link may have broken because this node has moved too.
            self.ip_is_old = true;
        }
    }

    /// Records a member's new address.
    pub(super) fn update_address(&mut self, id: NodeId, address: Address, now: MonotonicTime) {
        let Some(member) = self.topology.member_mut(id) else { return };
        if member.address != Some(address) {
            tracing::info!(%id, %address, "node address changed");
            member.address = Some(address);
            self.close_link(id, now);
            self.mark_changed();
        }
    }

    fn handle_pong(&mut self, packet: Packet, now: MonotonicTime) {
        let LinkId::Out(link) = packet.link else { return };
        let Some(&id) = self.links.get(&link) else { return };
        if let Some(member) = self.topology.member_mut(id) {
            member.contact.pong_received = Some(now);
            member.contact.ping_sent = None;
            debug_assert!(member.stage == JoinStage::Joined, "`identify` must complete the handshake");
        }
        self.maybe_clear_failure(id, now);
    }
}
