//! The one-line node format shared by `CLUSTER NODES` and `nodes.conf` (Redis's `clusterGenNodeDescription`).

use super::transfer::describe_slots;
use super::{Health, JoinStage, Member, MonotonicTime, Topology};

/// Converts the node's clock readings to Unix milliseconds for display.
#[derive(Debug, Clone, Copy)]
pub struct WallClock {
    /// The node's startup time, in Unix milliseconds.
    pub started_unix_ms: u64,
}

impl WallClock {
    /// Converts a `MonotonicTime` to Unix milliseconds. `None` becomes 0, which means "never" in Redis.
    pub fn unix_ms(self, moment: Option<MonotonicTime>) -> u64 {
        moment.map_or(0, |m| self.started_unix_ms + m.as_ms())
    }
}

/// Formats one line per node, including nodes that are still in the handshake. `encrypted` selects the TLS
/// ports.
pub fn nodes(topology: &Topology, clock: WallClock, encrypted: bool) -> String {
    topology.members().map(|member| node(topology, member, clock, encrypted) + "\n").collect()
}

/// Describes every node for `nodes.conf`, with its shard ID after its address as in Redis 7.2.
pub(super) fn nodes_with_shards(topology: &Topology, clock: WallClock) -> String {
    let mut text = String::new();
    for member in topology.members().filter(|m| m.has_joined()) {
        let tls_port = member.address.map_or(0, |address| address.tls_port);
        let tls_port = if tls_port == 0 { String::new() } else { format!(",tls-port={tls_port}") };
        let fields = format!(",shard-id={}{tls_port}", member.shard);
        text.push_str(&format_line(topology, member, clock, &fields, false));
        text.push('\n');
    }
    text
}

/// Formats a node as `id ip:port@bus-port[,hostname] flags primary ping-sent pong-received config-epoch
/// link-state slot…`. Times are in Unix milliseconds.
pub fn node(topology: &Topology, member: &Member, clock: WallClock, encrypted: bool) -> String {
    format_line(topology, member, clock, "", encrypted)
}

fn format_line(
    topology: &Topology,
    member: &Member,
    clock: WallClock,
    fields: &str,
    encrypted: bool,
) -> String {
    let me = member.id == topology.my_id();
    let address =
        member.address.map_or_else(|| ":0@0".to_owned(), |a| a.for_transport(encrypted).to_string());
    let linked = if me || member.contact.open_link().is_some() { "connected" } else { "disconnected" };
    let hostname = match member.hostname.get() {
        Some(name) => format!(",{name}"),
        None if fields.is_empty() => String::new(),
        None => ",".to_owned(),
    };
    let mut line = format!(
        "{} {address}{hostname}{fields} {} {} {} {} {} {linked}",
        member.id,
        flags(member, me),
        member.primary.map_or_else(|| "-".to_owned(), |primary| primary.to_string()),
        clock.unix_ms(member.contact.ping_sent),
        clock.unix_ms(member.contact.pong_received),
        member.config_epoch,
    );
    // Omit slots that their owner no longer claims. After a restart, they go to the next claimant.
    let slots = if fields.is_empty() { member.slots().clone() } else { topology.confirmed_slots(member) };
    if !slots.is_empty() {
        line.push(' ');
        line.push_str(&describe_slots(&slots, " "));
    }
    if me {
        let moves = &topology.moves;
        line.push_str(&if fields.is_empty() { moves.describe() } else { moves.encode() });
    }
    line
}

fn flags(member: &Member, me: bool) -> String {
    let mut words = Vec::new();
    if me {
        words.push("myself");
    }
    words.push(match member.stage {
        JoinStage::Joined if member.primary.is_some() => "slave",
        JoinStage::Joined => "master",
        JoinStage::Handshake { .. } => "handshake",
    });
    match member.health {
        Health::Reachable => {}
        Health::Suspected => words.push("fail?"),
        Health::Failed { .. } => words.push("fail"),
    }
    if member.address.is_none() {
        words.push("noaddr");
    }
    words.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::OutboundLink;
    use crate::topology::tests::{id, three_nodes};
    use shared::epoch::Epoch;
    use shared::slot::Slot;

    #[test]
    fn node_description_matches_redis_format() {
        let mut topology = three_nodes();
        for slot in Slot::all().take(5_461) {
            topology.assign(slot, id(2));
        }
        topology.assign(Slot::new(9_000).unwrap(), id(2));
        let member = topology.member_mut(id(2)).unwrap();
        member.config_epoch = Epoch(3);
        member.contact.pong_received = Some(MonotonicTime::from_ms(338));
        member.contact.link = OutboundLink::Open { link: 1, since: MonotonicTime::default() };
        let clock = WallClock { started_unix_ms: 1_795_253_404_000 };
        let line = node(&topology, topology.member(id(2)).unwrap(), clock, false);
        let name = "02".repeat(20);
        assert_eq!(
            line,
            format!("{name} 127.0.0.2:7000@17000 master - 0 1795253404338 3 connected 0-5460 9000")
        );
        topology.member_mut(id(3)).unwrap().health = Health::Suspected;
        topology.member_mut(id(3)).unwrap().address = None;
        assert!(nodes(&topology, clock, false).contains(" :0@0 master,fail?,noaddr - 0 0 0 disconnected\n"));
        assert!(
            nodes(&topology, clock, false)
                .contains(" 127.0.0.1:7000@17000 myself,master - 0 0 0 connected\n")
        );
    }
}
