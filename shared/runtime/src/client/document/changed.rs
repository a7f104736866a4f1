//! The sets of changed documents (`docs/decisions/snapshot-and-state.md`).
//!
//! Each durability barrier adds its documents to a set on its own shard. A saved edit is therefore always
//! listed, and saving never waits for another shard.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use shared::limits::RANGES;
use shared::names::DocumentId;
use shared::slot::Slot;

use crate::client::address::Address;
use crate::client::command::Command;
use crate::client::core::{Core, Payload};
use crate::client::nodes::Lane;

/// The keys of the sets, one in each slot range.
pub static CHANGED_KEYS: LazyLock<[String; RANGES]> = LazyLock::new(|| {
    std::array::from_fn(|range| {
        let mut keys = (0..u32::MAX).map(|tag| format!("docs:{{{tag}}}:changed"));
        keys.find(|key| Slot::for_key(key.as_bytes()).range() == range).unwrap_or_default()
    })
});

/// Returns the command that adds documents to one of this primary's sets, if it has any.
pub(super) fn add_on(core: &Core, primary: &Address, ids: &BTreeSet<DocumentId>) -> Option<Command> {
    let map = core.topology.map();
    let key = CHANGED_KEYS.iter().find(|key| map.owner(Slot::for_key(key.as_bytes())) == Some(primary))?;
    (!ids.is_empty()).then(|| add(key, ids))
}

/// Adds documents to a set on any shard, for when their own set is missing, migrating or corrupt.
pub(super) async fn add_anywhere(core: Arc<Core>, ids: BTreeSet<DocumentId>) {
    let Some(key) = ids.first().map(|id| &CHANGED_KEYS[id.slot().range()]) else { return };
    if let Err(error) = core.deliver(&Payload::command(&add(key, &ids)), &Lane::Calls).await {
        tracing::debug!(%error, key, "failed to record changed documents");
    }
}

fn add(key: &str, ids: &BTreeSet<DocumentId>) -> Command {
    ids.iter().map(DocumentId::as_str).fold(Command::new("SADD").key(key).idempotent(), Command::arg)
}
