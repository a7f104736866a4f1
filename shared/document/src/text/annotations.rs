//! Records that the editors store with a text: its conflicts, and where commented text has moved.
//!
//! The root [`ANNOTATIONS`] maps `KIND/ID` to a JSON string. It is not content, so it is never exported,
//! compared or restored. Any writer can change it, so malformed records are ignored.

use serde::Serialize;
use serde::de::DeserializeOwned;
use yrs::{Any, Map, Out, ReadTxn, WriteTxn};

use crate::Document;
use crate::guard::EnginePanic;
use crate::roots::ANNOTATIONS;

/// The maximum size of a record, in bytes.
pub(super) const RECORD_BYTES_MAX: usize = 64 * 1024;

/// Returns the ids of all records of one kind, in order.
pub(super) fn ids(document: &Document, kind: &str) -> Vec<String> {
    let ids = document.read(|txn| {
        let map = txn.get_map(ANNOTATIONS)?;
        let ids = map.keys(txn).filter_map(|key| key.strip_prefix(kind)?.strip_prefix('/'));
        Some(Vec::from_iter(ids.map(str::to_owned)))
    });
    let mut ids = ids.ok().flatten().unwrap_or_default();
    ids.sort();
    ids
}

pub(super) fn read<T: DeserializeOwned>(document: &Document, kind: &str, id: &str) -> Option<T> {
    let value = document.read(|txn| txn.get_map(ANNOTATIONS)?.get(txn, &format!("{kind}/{id}")));
    let Out::Any(Any::String(json)) = value.ok()?? else { return None };
    if json.len() > RECORD_BYTES_MAX {
        return None;
    }
    serde_json::from_str(&json).ok()
}

/// Stores records, or removes those that are `None`. Returns the update to publish, if anything changed.
pub(super) fn write<T: Serialize>(
    document: &mut Document,
    kind: &str,
    records: &[(String, Option<T>)],
) -> Result<Option<Vec<u8>>, EnginePanic> {
    if records.is_empty() {
        return Ok(None);
    }
    let ((), update) = document.edit(|txn| {
        let map = txn.get_or_insert_map(ANNOTATIONS);
        for (id, record) in records {
            let key = format!("{kind}/{id}");
            match record.as_ref().and_then(|record| serde_json::to_string(record).ok()) {
                Some(json) => drop(map.insert(txn, key, json)),
                None => drop(map.remove(txn, &key)),
            }
        }
    })?;
    Ok(update)
}
