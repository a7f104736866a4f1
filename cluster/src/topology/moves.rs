//! One node's view of its key-by-key slot migrations (see live resharding in the Redis Cluster
//! specification).

use std::collections::{BTreeMap, BTreeSet};

use shared::node_id::NodeId;
use shared::slot::Slot;

/// This node's slot migrations. A slot is migrating if the node owns it, and importing otherwise.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SlotMoves {
    /// Slots whose keys are moving to another node. Any key that is not found locally is looked up on that
    /// node.
    pub migrating: BTreeMap<Slot, NodeId>,
    /// Slots whose keys are arriving from another node. Clients must send ASKING before accessing them here.
    pub importing: BTreeMap<Slot, NodeId>,
    /// Migrating slots that have no local keys left. Each of these slots is assigned to the target as soon as
    /// the target claims it, regardless of the claim's epoch, because the target may already have been
    /// notified of the release. The only other way to change these slots is for an administrator to unassign
    /// them on all nodes.
    pub let_go: BTreeSet<Slot>,
}

impl SlotMoves {
    /// Ends a slot's migration.
    pub fn end(&mut self, slot: Slot) {
        self.migrating.remove(&slot);
        self.importing.remove(&slot);
        self.let_go.remove(&slot);
    }

    /// Returns only the migrating slots, which are sent to replicas. Without this information, a promoted
    /// replica would report migrated keys as nonexistent.
    pub fn only_migrating(&self) -> SlotMoves {
        SlotMoves { migrating: self.migrating.clone(), let_go: self.let_go.clone(), ..SlotMoves::default() }
    }

    /// Cancels migrations to and from a removed node. If that node's shard has a new primary, slots that were
    /// migrating to the removed node migrate to the new primary instead.
    pub fn remove_node(&mut self, id: NodeId, successor: Option<NodeId>) {
        if let Some(successor) = successor {
            self.migrating.values_mut().filter(|to| **to == id).for_each(|to| *to = successor);
        }
        self.migrating.retain(|_, to| *to != id);
        self.let_go.retain(|slot| self.migrating.contains_key(slot));
        self.importing.retain(|_, from| *from != id);
    }

    /// The format used in this node's `CLUSTER NODES` line: ` [slot->-to]`, ` [slot-<-from]`.
    pub fn describe(&self) -> String {
        self.format_entries(|_| "->-")
    }

    /// The `nodes.conf` format. Released slots are written as ` [slot->>-to]`.
    pub fn encode(&self) -> String {
        self.format_entries(|slot| if self.let_go.contains(slot) { "->>-" } else { "->-" })
    }

    fn format_entries(&self, migrates: impl Fn(&Slot) -> &'static str) -> String {
        let migrating =
            self.migrating.iter().map(|(slot, to)| (slot, format!(" [{slot}{}{to}]", migrates(slot))));
        let importing = self.importing.iter().map(|(slot, from)| (slot, format!(" [{slot}-<-{from}]")));
        let words: BTreeMap<_, _> = migrating.chain(importing).collect();
        words.into_values().collect()
    }

    /// Parses a `nodes.conf` token and adds its entry.
    ///
    /// # Errors
    /// Fails if the token is not in the format written by [`SlotMoves::encode`].
    pub fn read(&mut self, word: &str) -> Result<(), &'static str> {
        const WHAT: &str = "a migrating slot must be [slot->-node], [slot->>-node] or [slot-<-node]";
        let inner = word.strip_prefix('[').and_then(|word| word.strip_suffix(']')).ok_or(WHAT)?;
        let number = |word: &str| word.parse().ok().and_then(Slot::new).ok_or(WHAT);
        let name = |word: &str| word.parse::<NodeId>().map_err(|_| WHAT);
        if let Some((slot, to)) = inner.split_once("->-") {
            self.migrating.insert(number(slot)?, name(to)?);
        } else if let Some((slot, to)) = inner.split_once("->>-") {
            self.migrating.insert(number(slot)?, name(to)?);
            self.let_go.insert(number(slot)?);
        } else if let Some((slot, from)) = inner.split_once("-<-") {
            self.importing.insert(number(slot)?, name(from)?);
        } else {
            return Err(WHAT);
        }
        Ok(())
    }
}
