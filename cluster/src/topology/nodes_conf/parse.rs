//! The `nodes.conf` parser.

use std::collections::BTreeMap;

use shared::epoch::Epoch;
use shared::format::{self, FORMAT_MIN, TooNew};
use shared::limits::{CLUSTER_NODES_MAX, EPOCH_MAX, TRANSFERS_RECORDED_MAX};
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::extensions;
use crate::topology::{
    Address, Health, Hostname, JoinStage, Member, MonotonicTime, PrimaryState, ShardId, SlotMoves, Topology,
    Transfers,
};

/// An error parsing `nodes.conf`.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseNodesConfError {
    /// A line is malformed.
    #[error("line {line}: {what}")]
    Line {
        /// The 1-based line number.
        line: usize,
        /// A description of the error.
        what: &'static str,
    },
    /// The lines contradict each other.
    #[error("{0}")]
    Whole(&'static str),
    /// A later release has written the file.
    #[error(transparent)]
    TooNew(#[from] TooNew),
}

/// A parsed line that has not yet been validated against the other lines.
struct ParsedNode {
    member: Member,
    slots: SlotSet,
    moves: SlotMoves,
    myself: bool,
}

/// Parses the contents of `nodes.conf`.
///
/// # Errors
/// - Fails if a line is not in a format written by Redis 7.0 or by this node.
/// - Fails if the file has a format level that this build does not support.
/// - Fails if two nodes have the same ID or own the same slot.
/// - Fails unless exactly one node is marked `myself`.
/// - Fails if a replica owns slots.
pub fn parse(text: &str) -> Result<Topology, ParseNodesConfError> {
    // Any other line of a newer file could look like corruption.
    let format =
        text.lines().find_map(|line| line.strip_prefix("format ")).map_or(Ok(FORMAT_MIN), str::parse);
    let format = format.map_err(|_| ParseNodesConfError::Whole("invalid format level"))?;
    format::check(format)?;

    let mut nodes: Vec<ParsedNode> = Vec::new();
    let mut in_sync_at_ms = None;
    let mut is_restored = false;
    let (mut shards, mut state, mut epochs, mut log_term) = (BTreeMap::new(), None, None, None);
    let (mut transfers, mut moves) = (Transfers::new(), SlotMoves::default());
    for (index, line) in text.lines().enumerate() {
        let at_line = |what| ParseNodesConfError::Line { line: index + 1, what };
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        match words.as_slice() {
            [] | ["format", _] => {}
            ["inSyncAt", time] => in_sync_at_ms = Some(time.parse().map_err(|_| at_line("invalid time"))?),
            ["restored"] => is_restored = true,
            ["shard", words @ ..] => {
                let (id, shard) = extensions::parse_shard(words).map_err(at_line)?;
                if shards.insert(id, shard).is_some() {
                    return Err(at_line("duplicate shard"));
                }
            }
            ["log", "term", term] => log_term = Some(parse_epoch(term).map_err(at_line)?),
            ["giving" | "taking" | "claiming" | "taken", ..] => {
                let (id, transfer) = extensions::parse_transfer(&words).map_err(at_line)?;
                if transfers.len() >= TRANSFERS_RECORDED_MAX || transfers.insert(id, transfer).is_some() {
                    return Err(at_line("duplicate transfer, or too many transfers"));
                }
            }
            ["moves", words @ ..] => moves = extensions::parse_migrations(words).map_err(at_line)?,
            ["office", words @ ..] => {
                if state.replace(extensions::parse_primary_state(words).map_err(at_line)?).is_some() {
                    return Err(at_line("duplicate primary state line"));
                }
            }
            ["vars", vars @ ..] => epochs = Some(parse_vars(vars).map_err(at_line)?),
            words => nodes.push(parse_node(words).map_err(at_line)?),
        }
    }
    let (current_epoch, last_vote_epoch) = epochs.ok_or(ParseNodesConfError::Whole("missing vars line"))?;
    let mut topology = build_topology(nodes)?;
    topology.last_vote_epoch = last_vote_epoch;
    topology.current_epoch = current_epoch;
    topology.current_epoch = topology.highest_epoch();
    if topology.me().primary.is_some() && state.is_some() {
        return Err(ParseNodesConfError::Whole("a replica cannot have a primary state"));
    }
    topology.me_mut().term = state.as_ref().map_or(Epoch::default(), |state: &PrimaryState| state.term);
    topology.primary_state = state;
    topology.log_term = log_term;
    topology.format = format;
    topology.is_restored = is_restored;
    topology.in_sync_at_ms = in_sync_at_ms;
    topology.transfers = transfers;
    topology.primary_moves = moves;
    shards.into_iter().for_each(|(id, shard)| *topology.shard_mut(id) = shard);
    Ok(topology)
}

fn build_topology(nodes: Vec<ParsedNode>) -> Result<Topology, ParseNodesConfError> {
    if nodes.len() > CLUSTER_NODES_MAX {
        return Err(ParseNodesConfError::Whole("too many nodes in the cluster"));
    }
    let mut mine = nodes.iter().filter(|n| n.myself);
    let (Some(me), None) = (mine.next(), mine.next()) else {
        return Err(ParseNodesConfError::Whole("exactly one node must be flagged myself"));
    };
    let address =
        me.member.address.ok_or(ParseNodesConfError::Whole("the node flagged myself has no address"))?;
    let mut topology = Topology::new(me.member.id, address);
    topology.me_mut().config_epoch = me.member.config_epoch;
    topology.me_mut().shard = me.member.shard;
    topology.me_mut().primary = me.member.primary;
    for ParsedNode { member, slots, moves, myself } in nodes {
        let id = member.id;
        if myself {
            topology.moves = moves;
        } else if topology.member(id).is_some() {
            return Err(ParseNodesConfError::Whole("duplicate node name"));
        } else {
            topology.insert(member);
        }
        for slot in slots.iter() {
            if topology.owner(slot).is_some() {
                return Err(ParseNodesConfError::Whole("two nodes own the same slot"));
            }
            topology.assign(slot, id);
        }
    }
    let is_mine = |slot: &Slot| topology.me().slots().contains(*slot);
    if !topology.moves.migrating.keys().all(is_mine) || topology.moves.importing.keys().any(is_mine) {
        return Err(ParseNodesConfError::Whole(
            "a migrating slot is not owned by this node, or an importing slot is already owned by it",
        ));
    }
    Ok(topology)
}

fn parse_vars(words: &[&str]) -> Result<(Epoch, Epoch), &'static str> {
    let mut epochs = (Epoch::default(), Epoch::default());
    for pair in words.chunks(2) {
        match pair {
            ["currentEpoch", value] => epochs.0 = parse_epoch(value)?,
            ["lastVoteEpoch", value] => epochs.1 = parse_epoch(value)?,
            _ => return Err("the vars line must contain currentEpoch and lastVoteEpoch"),
        }
    }
    Ok(epochs)
}

pub(super) fn parse_epoch(word: &str) -> Result<Epoch, &'static str> {
    match word.parse() {
        Ok(number) if number <= EPOCH_MAX => Ok(Epoch(number)),
        _ => Err("invalid epoch"),
    }
}

fn parse_node(words: &[&str]) -> Result<ParsedNode, &'static str> {
    let [id, address, flags, primary, _ping, _pong, epoch, _link, slots @ ..] = words else {
        return Err("a node line must have at least eight fields");
    };
    let id: NodeId = id.parse().map_err(|_| "a node ID must be 40 hexadecimal digits")?;
    let (address, hostname, shard) = parse_address(address)?;
    let mut member = Member::new(id, Some(address), JoinStage::Joined);
    member.hostname = hostname;
    member.primary = match *primary {
        "-" => None,
        primary => Some(primary.parse().map_err(|_| "a primary ID must be 40 hexadecimal digits")?),
    };
    // Files without shard ids come from Redis 7.0 or older.
    member.shard = shard.unwrap_or(ShardId(member.primary.unwrap_or(id)));
    member.config_epoch = parse_epoch(epoch)?;
    let mut myself = false;
    for flag in flags.split(',') {
        match flag {
            "myself" => myself = true,
            "noflags" | "nofailover" => {}
            "master" | "slave" if (flag == "slave") != member.primary.is_some() => {
                return Err("a replica must specify a primary, and a primary must not");
            }
            "master" | "slave" => {}
            "fail?" => member.health = Health::Suspected,
            "fail" => member.health = Health::Failed { since: MonotonicTime::default() },
            "noaddr" => member.address = None,
            _ => return Err("unknown flag"),
        }
    }
    let (moves, slots): (Vec<&str>, Vec<&str>) = slots.iter().partition(|word| word.starts_with('['));
    let mut moving = SlotMoves::default();
    if !myself && !moves.is_empty() {
        return Err("only the node flagged myself can list migrating slots");
    }
    moves.into_iter().try_for_each(|word| moving.read(word))?;
    let slots = parse_slots(&slots)?;
    if member.primary.is_some() && !slots.is_empty() {
        return Err("a replica cannot own slots");
    }
    Ok(ParsedNode { member, slots, moves: moving, myself })
}

/// Parses `ip:port@bus-port`, then optionally `,hostname`, `,shard-id=ID` and `,tls-port=PORT`. The IP is
/// empty if it is unknown.
fn parse_address(word: &str) -> Result<(Address, Hostname, Option<ShardId>), &'static str> {
    const WHAT: &str = "invalid address: expected ip:port@bus-port";
    let mut parts = word.split(',');
    let word = parts.next().unwrap_or_default();
    let hostname = parts.clone().next().filter(|part| !part.contains('=')).unwrap_or_default();
    let hostname = hostname.parse().map_err(|_| "invalid hostname")?;
    let field = |name: &str| parts.clone().find_map(|part| part.strip_prefix(name));
    let (shard, tls_port) = (field("shard-id="), field("tls-port=").unwrap_or("0"));
    let shard = shard.map(str::parse).transpose().map_err(|_| "a shard ID must be 40 hexadecimal digits")?;
    let (client, bus_port) = word.split_once('@').ok_or(WHAT)?;
    let (ip, client_port) = client.rsplit_once(':').ok_or(WHAT)?;
    let ip = if ip.is_empty() { None } else { Some(ip.parse().map_err(|_| WHAT)?) };
    let port = |text: &str| text.parse().map_err(|_| WHAT);
    let address =
        Address { ip, port: port(client_port)?, tls_port: port(tls_port)?, bus_port: port(bus_port)? };
    Ok((address, hostname, shard))
}

fn parse_slots(words: &[&str]) -> Result<SlotSet, &'static str> {
    let number = |word: &str| word.parse().ok().and_then(Slot::new).ok_or("invalid slot");
    let mut slots = SlotSet::new();
    for word in words {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        let (first, last) = (number(first)?, number(last)?);
        for slot in (first.number()..=last.number()).filter_map(Slot::new) {
            if !slots.insert(slot) {
                return Err("duplicate slot on one line");
            }
        }
    }
    Ok(slots)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::describe::WallClock;
    use crate::topology::nodes_conf::render;
    use crate::topology::{ShardId, Transfer, TransferId, TransferRole};
    use proptest::prelude::*;

    /// A sample file written by redis-server 7.0.15.
    const OF_REDIS: &str = "\
35937b1015e794f960f6be191a41f5e16e4ef87a 127.0.0.1:41001@51001 myself,master - 0 0 1 connected 0-5460
0ca2f6862794e4fba984bd4d84a6c598d0af49a4 127.0.0.1:41003@51003 master - 0 1795253401823 3 connected 10923-16383
f2071eacd1fefddfaa6dff73223da3a4824f38cd :0@0 master,fail?,noaddr - 0 1795253401523 2 connected 5461-10920 10922
vars currentEpoch 3 lastVoteEpoch 0
";
    const CLOCK: WallClock = WallClock { started_unix_ms: 0 };

    #[test]
    fn parses_redis_file() {
        let topology = parse(OF_REDIS).unwrap();
        assert_eq!(topology.me().slots().ranges(), vec![0..=5460]);
        assert_eq!((topology.len(), topology.voter_count(), topology.current_epoch), (3, 3, Epoch(3)));
        assert_eq!(topology.unassigned().ranges(), vec![10_921..=10_921]);
        let suspect = topology.members().find(|m| m.address.is_none()).unwrap();
        assert_eq!((suspect.health, suspect.config_epoch), (Health::Suspected, Epoch(2)));
    }

    #[test]
    fn topology_round_trips() {
        let topology = parse(OF_REDIS).unwrap();
        let text = render(&topology, CLOCK);
        assert_eq!(render(&parse(&text).unwrap(), CLOCK), text);
    }

    #[test]
    fn hostnames_round_trip() {
        let topology = parse(&OF_REDIS.replacen("@51003", "@51003,b.example", 1)).unwrap();
        let names = |topology: &Topology| {
            topology.members().filter_map(|m| m.hostname.get().map(str::to_owned)).collect::<Vec<_>>()
        };
        assert_eq!(names(&topology), ["b.example"]);
        let text = render(&topology, CLOCK);
        assert!(text.contains("@51003,b.example,shard-id="), "{text}");
        assert_eq!(names(&parse(&text).unwrap()), ["b.example"]);
    }

    #[test]
    fn tls_ports_round_trip() {
        let mut topology = parse(OF_REDIS).unwrap();
        topology.me_mut().address.as_mut().unwrap().tls_port = 6_380;
        let text = render(&topology, CLOCK);
        assert_eq!(text.matches(",tls-port=6380").count(), 1, "{text}");
        assert_eq!(parse(&text).unwrap().me().address, topology.me().address);
    }

    #[test]
    fn replicas_round_trip_with_their_primaries() {
        let line = "07c37dfeb235213a872192d90877d0cd55635b91 127.0.0.1:41004@51004 slave 35937b1015e794f960f6be191a41f5e16e4ef87a 0 1795253401523 1 connected\nvars";
        let topology = parse(&OF_REDIS.replacen("vars", line, 1)).unwrap();
        let replicas: Vec<_> = topology.replicas(topology.my_id()).map(|m| m.id.to_string()).collect();
        assert_eq!(replicas, ["07c37dfeb235213a872192d90877d0cd55635b91"]);
        assert_eq!((topology.len(), topology.voter_count()), (4, 3));
        let text = render(&topology, CLOCK);
        assert_eq!(render(&parse(&text).unwrap(), CLOCK), text);
        assert!(text.contains("41004@51004,,shard-id=35937b1015e794f960f6be191a41f5e16e4ef87a slave 35937b1015e794f960f6be191a41f5e16e4ef87a "), "{text}");
    }

    #[test]
    fn slot_migrations_round_trip() {
        let id = "0ca2f6862794e4fba984bd4d84a6c598d0af49a4";
        let with_moves = format!("0-5460 [93->-{id}] [10923-<-{id}]");
        let topology = parse(&OF_REDIS.replacen("0-5460", &with_moves, 1)).unwrap();
        let (migrating, importing) = (Slot::new(93).unwrap(), Slot::new(10_923).unwrap());
        assert_eq!(topology.moves.migrating[&migrating].to_string(), id);
        assert_eq!(topology.moves.importing[&importing].to_string(), id);
        let text = render(&topology, CLOCK);
        assert!(text.contains(&with_moves), "{text}");
        assert_eq!(parse(&text).unwrap().moves, topology.moves);
    }

    #[test]
    fn slot_transfers_round_trip() {
        let mut topology = parse(OF_REDIS).unwrap();
        let sides = [TransferRole::Giving, TransferRole::Taking, TransferRole::Claiming, TransferRole::Taken];
        for (number, side) in (1_u8..).zip(sides) {
            let slots = [Slot::new(number.into()).unwrap()].into_iter().collect();
            let transfer =
                Transfer { side, shard: ShardId(topology.my_id()), epoch: Epoch(number.into()), slots };
            topology.transfers.insert(TransferId(NodeId::from_bytes([number; 20])), transfer);
        }
        assert_eq!(parse(&render(&topology, CLOCK)).unwrap().transfers, topology.transfers);
    }

    #[test]
    fn replica_config_preserves_migrations_reported_by_the_primary() {
        let line = "moves [93->>-0ca2f6862794e4fba984bd4d84a6c598d0af49a4] [94->-0ca2f6862794e4fba984bd4d84a6c598d0af49a4]\n";
        let topology = parse(&format!("{OF_REDIS}{line}")).unwrap();
        assert_eq!(topology.primary_moves.migrating.len(), 2);
        assert_eq!(topology.primary_moves.let_go.iter().map(|slot| slot.number()).collect::<Vec<_>>(), [93]);
        let text = render(&topology, CLOCK);
        assert!(text.contains(line), "{text}");
        assert_eq!(parse(&text).unwrap().primary_moves, topology.primary_moves);
        let importing = format!("{OF_REDIS}{}", line.replace("94->-", "94-<-"));
        let refused = parse(&importing).unwrap_err().to_string();
        assert_eq!(refused, "line 5: only migrating slots can be reported to replicas");
    }

    #[test]
    fn corrupt_file_error_includes_line_number() {
        let broken = |from: &str, to: &str| parse(&OF_REDIS.replacen(from, to, 1)).unwrap_err().to_string();
        assert_eq!(broken("myself,", ""), "exactly one node must be flagged myself");
        assert_eq!(broken("0-5460", "0-16384"), "line 1: invalid slot");
        assert_eq!(
            broken("10923-", "[10923->-"),
            "line 2: only the node flagged myself can list migrating slots"
        );
        let what = "line 1: a migrating slot must be [slot->-node], [slot->>-node] or [slot-<-node]";
        let stray = broken("0-5460", "0-5460 [9000->-0ca2f6862794e4fba984bd4d84a6c598d0af49a4]");
        assert_eq!(
            stray,
            "a migrating slot is not owned by this node, or an importing slot is already owned by it"
        );
        for bad in ["[7]", "[7->-x]", "[16384-<-0ca2f6862794e4fba984bd4d84a6c598d0af49a4]", "[7->-"] {
            assert_eq!(broken("0-5460", &format!("0-5460 {bad}")), what);
        }
        assert_eq!(broken("10923-16383", "5000-16383"), "two nodes own the same slot");
        let what = "line 3: a replica must specify a primary, and a primary must not";
        assert_eq!(broken("master,fail?", "slave,fail?"), what);
        let named = "slave,fail?,noaddr 35937b1015e794f960f6be191a41f5e16e4ef87a";
        assert_eq!(broken("master,fail?,noaddr -", named), "line 3: a replica cannot own slots");
        assert_eq!(broken("vars", "#vars"), "line 4: a node line must have at least eight fields");
        assert_eq!(broken("currentEpoch 3", "currentEpoch -3"), "line 4: invalid epoch");
        assert_eq!(
            broken("127.0.0.1:41003", "localhost:41003"),
            "line 2: invalid address: expected ip:port@bus-port"
        );
        assert_eq!(parse("").unwrap_err(), ParseNodesConfError::Whole("missing vars line"));
    }

    proptest! {
        #[test]
        fn arbitrary_input_does_not_panic(cut in 0..OF_REDIS.len(), with in ".{0,20}") {
            let mut text = OF_REDIS.to_owned();
            text.replace_range(cut..(cut + with.len()).min(text.len()), &with);
            if let Ok(topology) = parse(&text) {
                prop_assert!(parse(&render(&topology, CLOCK)).is_ok());
            }
        }
    }
}
