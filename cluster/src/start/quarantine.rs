//! Flags the documents in repaired slot ranges before the node serves them. The lost writes may have revoked
//! access, so the document service restricts flagged documents to administrators.

use std::io;

use rustidocs_runtime::fs;
use shared::limits::RANGES;
use shared::names::{DocumentId, QUARANTINED_FIELD};
use shared::resp::write;
use shared::slot::Slot;

use super::NodeError;
use super::redis_files::run_commands;
use crate::commit::import::Import;
use crate::keyspace::database::Database;
use crate::log::damage::log_dir;
use crate::node::Node;

pub(super) fn flag_repaired_documents(node: &Node) -> Result<(), NodeError> {
    let Some(store) = node.log.store() else { return Ok(()) };
    let dir = log_dir(&node.config());
    for range in 0..RANGES {
        let marker = persistence::loss_marker(&dir, range);
        let failed = |source| NodeError::File { path: marker.clone(), source };
        if fs::metadata(&marker).is_err() || Slot::in_range(range).any(|it| node.log.check_slot(it).is_err())
        {
            continue;
        }
        // A replica receives the range from its primary again.
        let slots = Slot::in_range(range).filter(|_| !node.replication.is_replica());
        let keys = slots.flat_map(|slot| node.keyspace.keys_in_slot(slot, Database::FIRST, usize::MAX));
        let (mut import, mut count) = (Import::new(node), 0);
        for key in keys.filter(|key| DocumentId::from_meta_key(key).is_some()) {
            let mut command = Vec::new();
            write::request(&mut command, &[&b"HSET"[..], &key, QUARANTINED_FIELD.as_bytes(), b"1"]);
            match run_commands(&mut import, &command) {
                Ok(_) => count += 1,
                Err(why) if why.contains("WRONGTYPE") => {}
                Err(why) => return Err(failed(io::Error::other(why))),
            }
        }
        store.wait_durable_blocking(store.generation())?;
        fs::remove_file(&marker).map_err(failed)?;
        if count > 0 {
            tracing::warn!(count, "an administrator must confirm who can access the repaired documents");
        }
    }
    Ok(())
}
