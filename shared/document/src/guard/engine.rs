//! Calls yrs under `catch_unwind`.
//!
//! A yrs transaction commits on drop, even during unwinding, and a second panic would abort the process. A
//! transaction that panicked is therefore leaked instead of dropped. Its document stays locked and is
//! discarded.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::mem::ManuallyDrop;
use std::panic::{AssertUnwindSafe, catch_unwind};

use shared::protocol::lib0::NUMBER_MAX;
use shared::protocol::state_vector::ClientId;
use yrs::updates::decoder::Decode;
use yrs::{Doc, OffsetKind, Options, ReadTxn, Transact, TransactionMut, Update};

use crate::update::UpdateValidationError;

/// Transaction origin for remote updates.
pub(crate) const REMOTE: &str = "remote";
/// Transaction origin for local edits.
pub const LOCAL: &str = "local";

/// The merge engine panicked, so the document must be discarded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the merge engine left the document in an invalid state")]
pub struct EnginePanic;

impl From<EnginePanic> for UpdateValidationError {
    fn from(_: EnginePanic) -> UpdateValidationError {
        UpdateValidationError::Engine
    }
}

/// Creates an empty yrs document with the options shared by all peers.
pub fn new_doc(client: ClientId) -> Doc {
    Doc::with_options(options(client))
}

pub(super) fn options(client: ClientId) -> Options {
    let client = client & NUMBER_MAX;
    let mut options = Options::with_guid_and_client_id(client.to_string().into(), yrs::ClientID::new(client));
    options.offset_kind = OffsetKind::Utf16;
    // Each peer would clean up formatting independently, so peers with the same updates would diverge.
    options.cleanup_formatting = false;
    options
}

/// Decodes an already parsed update. Returns `None` if yrs rejects it.
pub(super) fn decode(update: &[u8]) -> Result<Option<Update>, EnginePanic> {
    catch_unwind(|| Update::decode_v1(update).ok()).map_err(|_| EnginePanic)
}

/// Applies updates in one transaction. `deletions` is the document's [`hash_deletions`], if it is known.
/// Returns the new hash in that case.
pub(super) fn apply(
    doc: &Doc,
    updates: Vec<Update>,
    deletions: Option<u64>,
) -> Result<Option<u64>, EnginePanic> {
    transact(doc, REMOTE, |txn| {
        merge(txn, updates)?;
        // The transaction's deletions include the new blocks that arrive already deleted.
        Ok(deletions.map(|sum| sum.wrapping_add(hash_deletions(txn.delete_set()))))
    })?
}

/// Like [`apply`], but also returns the changes as an update.
pub(super) fn apply_with_diff(doc: &Doc, updates: Vec<Update>) -> Result<Option<Vec<u8>>, EnginePanic> {
    transact(doc, REMOTE, |txn| {
        merge(txn, updates)?;
        Ok(txn.has_changes().then(|| txn.encode_update_v1()))
    })?
}

fn merge(txn: &mut TransactionMut<'_>, updates: Vec<Update>) -> Result<(), EnginePanic> {
    for update in updates {
        txn.apply_update(update).map_err(|_| EnginePanic)?;
    }
    // The engine only receives updates that are ready to apply, so nothing can be pending.
    if txn.has_missing_updates() { Err(EnginePanic) } else { Ok(()) }
}

/// Runs a transaction, including its commit.
pub(super) fn transact<T>(
    doc: &Doc,
    origin: &str,
    change: impl FnOnce(&mut TransactionMut<'_>) -> T,
) -> Result<T, EnginePanic> {
    let mut txn = ManuallyDrop::new(doc.try_transact_mut_with(origin).map_err(|_| EnginePanic)?);
    let result = catch_unwind(AssertUnwindSafe(|| change(&mut txn))).map_err(|_| EnginePanic)?;
    catch_unwind(AssertUnwindSafe(|| drop(ManuallyDrop::into_inner(txn)))).map_err(|_| EnginePanic)?;
    Ok(result)
}

/// Reads the document under `catch_unwind`.
pub(super) fn read<T>(doc: &Doc, look: impl FnOnce(&yrs::Transaction<'_>) -> T) -> Result<T, EnginePanic> {
    let txn = doc.try_transact().map_err(|_| EnginePanic)?;
    catch_unwind(AssertUnwindSafe(|| look(&txn))).map_err(|_| EnginePanic)
}

/// Returns a hash of deleted edits. The hashes of disjoint sets add up to the hash of their union, and the
/// ends of adjacent ranges cancel out, so it does not matter where a replica splits its ranges.
pub(super) fn hash_deletions(deleted: &yrs::IdSet) -> u64 {
    let mut sum = 0u64;
    for (client, ranges) in deleted.iter() {
        let hash =
            |clock: u32| BuildHasherDefault::<DefaultHasher>::default().hash_one((client.get(), clock));
        sum = ranges
            .iter()
            .fold(sum, |sum, range| sum.wrapping_add(hash(range.end)).wrapping_sub(hash(range.start)));
    }
    sum
}

/// Returns the client, start and end of every deleted range, in order.
pub(super) fn deletions(txn: &yrs::Transaction<'_>) -> Vec<(ClientId, u32, u32)> {
    let mut deleted = Vec::new();
    for (client, ranges) in txn.snapshot().delete_set.iter() {
        deleted.extend(ranges.iter().map(|range| (client.get(), range.start, range.end)));
    }
    deleted.sort_unstable();
    deleted
}
