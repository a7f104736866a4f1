//! Our extensions to `nodes.conf`: a voter's shard records, slot transfers, and primary state.
//!
//! ```text
//! format N
//! inSyncAt UNIX_MS
//! restored
//! shard ID term N [votes NODE:EPOCH,...] [inSync TERM VERSION COPIES]
//! log term N
//! giving|taking|claiming|taken ID shard ID epoch N slots SLOTS
//! moves [SLOT->-ID]|[SLOT->>-ID]...
//! office term N store ID|- inForce VERSION COPIES [proposed VERSION COPIES] [inherited COPIES] [resigned]
//! ```
//!
//! - `format`: the format level, if it is above 1. `inSyncAt`: when the node last had all saved writes.
//! - `restored`: the node started from a copy of its directory, and has not been in sync since.
//! - `moves`: the slot migrations last reported by this replica's primary. `->>-` marks slots that the
//!   primary has released.
//! - `inForce`: the committed in-sync set. `proposed`: the pending in-sync set.
//! - COPIES: comma-separated `node:store` pairs, one per shard member, or `-` if there are none.
//! - SLOTS: comma-separated `first-last` ranges.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::str::FromStr;

use shared::epoch::Epoch;
use shared::format::FORMAT_FRESHNESS;
use shared::limits::IN_SYNC_COPIES_MAX;
use shared::node_id::NodeId;

use super::parse::parse_epoch;
use crate::topology::transfer::{describe_slots, parse_slots};
use crate::topology::{
    CopyId, InSyncSet, PrimaryState, Shard, ShardId, SlotMoves, Topology, Transfer, TransferId, TransferRole,
    Transfers,
};

pub(super) fn render(topology: &Topology) -> String {
    let mut text = String::new();
    // Writing to a String cannot fail.
    if topology.format >= FORMAT_FRESHNESS {
        let _ = writeln!(text, "format {}", topology.format);
        if let Some(time_ms) = topology.in_sync_at_ms {
            let _ = writeln!(text, "inSyncAt {time_ms}");
        }
        if topology.is_restored {
            text.push_str("restored\n");
        }
    }
    for (id, shard) in topology.shards() {
        let _ = write!(text, "shard {id} term {}", shard.term);
        for (at, (candidate, epoch)) in shard.votes.iter().enumerate() {
            let _ = write!(text, "{}{candidate}:{epoch}", if at == 0 { " votes " } else { "," });
        }
        if let Some(InSyncSet { term, version, copies }) = &shard.recorded {
            let _ = write!(text, " inSync {term} {version} {}", render_copy_ids(copies));
        }
        text.push('\n');
    }
    if let Some(term) = topology.log_term {
        let _ = writeln!(text, "log term {term}");
    }
    text.push_str(&render_transfers(&topology.transfers, &topology.primary_moves));
    if let Some(state) = &topology.primary_state {
        let store = state.store.map_or_else(|| "-".to_owned(), |store| store.to_string());
        let InSyncSet { version, copies, .. } = &state.committed;
        let _ = write!(
            text,
            "office term {} store {store} inForce {version} {}",
            state.term,
            render_copy_ids(copies)
        );
        if let Some(InSyncSet { version, copies, .. }) = &state.pending {
            let _ = write!(text, " proposed {version} {}", render_copy_ids(copies));
        }
        if !state.inherited.is_empty() {
            let _ = write!(text, " inherited {}", render_copy_ids(&state.inherited));
        }
        if state.resigned {
            text.push_str(" resigned");
        }
        text.push('\n');
    }
    text
}

fn render_copy_ids(copies: &BTreeSet<CopyId>) -> String {
    if copies.is_empty() {
        return "-".to_owned();
    }
    copies.iter().map(CopyId::to_string).collect::<Vec<_>>().join(",")
}

/// Renders one line per transfer and one for the migrating slots, as in a replica's `nodes.conf`.
pub fn render_transfers(transfers: &Transfers, moves: &SlotMoves) -> String {
    let mut text = String::new();
    for (id, Transfer { side, shard, epoch, slots }) in transfers {
        let (side, slots) = (side.keyword(), describe_slots(slots, ","));
        // Writing to a String cannot fail.
        let _ = writeln!(text, "{side} {id} shard {shard} epoch {epoch} slots {slots}");
    }
    if *moves != SlotMoves::default() {
        let _ = writeln!(text, "moves{}", moves.encode());
    }
    text
}

/// Parses the tokens after `moves`.
///
/// # Errors
/// Fails if the tokens are not in the format written by [`render_transfers`].
pub fn parse_migrations(words: &[&str]) -> Result<SlotMoves, &'static str> {
    let mut moves = SlotMoves::default();
    words.iter().try_for_each(|word| moves.read(word))?;
    if moves.importing.is_empty() {
        Ok(moves)
    } else {
        Err("only migrating slots can be reported to replicas")
    }
}

/// Parses the tokens of one line written by [`render_transfers`].
///
/// # Errors
/// Fails if the tokens are not in the format written by [`render_transfers`].
pub fn parse_transfer(words: &[&str]) -> Result<(TransferId, Transfer), &'static str> {
    let [side, id, "shard", shard, "epoch", epoch, "slots", slots] = words else {
        return Err("a transfer line must have a state, an ID, a shard, an epoch and slots");
    };
    let sides = [TransferRole::Giving, TransferRole::Taking, TransferRole::Claiming, TransferRole::Taken];
    let side = sides.into_iter().find(|known| known.keyword() == *side);
    let transfer = Transfer {
        side: side.ok_or("a transfer state must be giving, taking, claiming or taken")?,
        epoch: parse_epoch(epoch)?,
        shard: shard.parse().map_err(|_| "a shard ID must be 40 hexadecimal digits")?,
        slots: parse_slots(slots)?,
    };
    Ok((id.parse().map_err(|_| "a transfer ID must be 40 hexadecimal digits")?, transfer))
}

/// Parses the tokens after `shard`.
pub(super) fn parse_shard(words: &[&str]) -> Result<(ShardId, Shard), &'static str> {
    let [id, "term", term, rest @ ..] = words else {
        return Err("a shard line must have an ID and a term");
    };
    let (votes, rest) = match rest {
        ["votes", votes, rest @ ..] => (votes.split(',').map(parse_vote).collect::<Result<_, _>>()?, rest),
        _ => (BTreeMap::new(), rest),
    };
    let recorded = match rest {
        [] => None,
        ["inSync", term, version, copies] => Some(parse_in_sync_set(parse_epoch(term)?, version, copies)?),
        _ => return Err("unknown shard fields"),
    };
    let id = id.parse().map_err(|_| "a shard ID must be 40 hexadecimal digits")?;
    Ok((id, Shard { term: parse_epoch(term)?, votes, recorded }))
}

fn parse_vote(word: &str) -> Result<(NodeId, Epoch), &'static str> {
    let (candidate, epoch) = word.split_once(':').ok_or("invalid vote: expected node:epoch")?;
    Ok((candidate.parse().map_err(|_| "a node ID must be 40 hexadecimal digits")?, parse_epoch(epoch)?))
}

/// Parses the tokens after `office`.
pub(super) fn parse_primary_state(words: &[&str]) -> Result<PrimaryState, &'static str> {
    let ["term", term, "store", store, "inForce", version, copies, rest @ ..] = words else {
        return Err("a primary state line must have a term, a store ID and an in-sync set");
    };
    let term = parse_epoch(term)?;
    let store = match *store {
        "-" => None,
        store => Some(store.parse().map_err(|_| "a store ID must be 40 hexadecimal digits")?),
    };
    let committed = parse_in_sync_set(term, version, copies)?;
    let mut state =
        PrimaryState { term, store, committed, pending: None, inherited: BTreeSet::new(), resigned: false };
    let mut rest = rest;
    loop {
        rest = match rest {
            [] => return Ok(state),
            ["proposed", version, copies, rest @ ..] => {
                state.pending = Some(parse_in_sync_set(term, version, copies)?);
                rest
            }
            ["inherited", copies, rest @ ..] => {
                state.inherited = parse_copy_ids(copies)?;
                rest
            }
            ["resigned", rest @ ..] => {
                state.resigned = true;
                rest
            }
            _ => return Err("unknown primary state fields"),
        };
    }
}

fn parse_in_sync_set(term: Epoch, version: &str, copies: &str) -> Result<InSyncSet, &'static str> {
    let version = version.parse().map_err(|_| "invalid in-sync set version")?;
    Ok(InSyncSet { term, version, copies: parse_copy_ids(copies)? })
}

fn parse_copy_ids(words: &str) -> Result<BTreeSet<CopyId>, &'static str> {
    if words == "-" {
        return Ok(BTreeSet::new());
    }
    let copies: Result<BTreeSet<CopyId>, _> = words.split(',').map(CopyId::from_str).collect();
    let copies = copies.map_err(|_| "invalid in-sync set member: expected node:store")?;
    if copies.len() > COPIES_LISTED_MAX { Err("too many copies in a shard") } else { Ok(copies) }
}

/// Maximum number of nodes in a list. Taken together, the votes for one primary can list more nodes than fit
/// in a single in-sync set.
const COPIES_LISTED_MAX: usize = 4 * IN_SYNC_COPIES_MAX;
