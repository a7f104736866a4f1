//! Calls yrs under `catch_unwind`.
//!
//! A yrs transaction commits when it is dropped, even while a panic unwinds, and a second panic would abort
//! the process. Therefore a transaction that panicked is leaked, not dropped. Its document stays locked and
//! is discarded as a whole.

use std::mem::ManuallyDrop;
use std::panic::{AssertUnwindSafe, catch_unwind};

use shared::protocol::lib0::NUMBER_MAX;
use shared::protocol::state_vector::ClientId;
use yrs::updates::decoder::Decode;
use yrs::{Doc, OffsetKind, Options, ReadTxn, Transact, TransactionMut, Update};

/// Origin of transactions with updates from others.
pub(crate) const REMOTE: &str = "remote";
/// Origin of transactions with local edits.
pub const LOCAL: &str = "local";

/// The merge engine panicked, so the document must be discarded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the document broke inside the merge engine")]
pub struct Broken;

/// Makes an empty document of the merge engine, with the options that all peers share.
pub fn new_doc(client: ClientId) -> Doc {
    Doc::with_options(options(client))
}

pub(super) fn options(client: ClientId) -> Options {
    let client = client & NUMBER_MAX;
    let mut options = Options::with_guid_and_client_id(client.to_string().into(), yrs::ClientID::new(client));
    options.offset_kind = OffsetKind::Utf16;
    // Each peer would clean up formatting by itself, and peers with the same updates would differ.
    options.cleanup_formatting = false;
    options
}

/// Decodes an update that was parsed before. Returns `None` if yrs refuses it.
pub(super) fn decode(update: &[u8]) -> Result<Option<Update>, Broken> {
    catch_unwind(|| Update::decode_v1(update).ok()).map_err(|_| Broken)
}

/// Applies updates in one transaction.
pub(super) fn apply(doc: &Doc, updates: Vec<Update>) -> Result<(), Broken> {
    transact(doc, REMOTE, |txn| merge(txn, updates))?
}

/// Like [`apply`], but also returns the changes as an update.
pub(super) fn apply_for_news(doc: &Doc, updates: Vec<Update>) -> Result<Option<Vec<u8>>, Broken> {
    transact(doc, REMOTE, |txn| {
        merge(txn, updates)?;
        Ok(txn.has_changes().then(|| txn.encode_update_v1()))
    })?
}

fn merge(txn: &mut TransactionMut<'_>, updates: Vec<Update>) -> Result<(), Broken> {
    for update in updates {
        txn.apply_update(update).map_err(|_| Broken)?;
    }
    // The engine gets only updates that fit, so nothing may be left over.
    if txn.has_missing_updates() { Err(Broken) } else { Ok(()) }
}

/// Runs a transaction, including its commit.
pub(super) fn transact<T>(
    doc: &Doc,
    origin: &str,
    change: impl FnOnce(&mut TransactionMut<'_>) -> T,
) -> Result<T, Broken> {
    let mut txn = ManuallyDrop::new(doc.try_transact_mut_with(origin).map_err(|_| Broken)?);
    let result = catch_unwind(AssertUnwindSafe(|| change(&mut txn))).map_err(|_| Broken)?;
    catch_unwind(AssertUnwindSafe(|| drop(ManuallyDrop::into_inner(txn)))).map_err(|_| Broken)?;
    Ok(result)
}

/// Reads the document under `catch_unwind`.
pub(super) fn read<T>(doc: &Doc, look: impl FnOnce(&yrs::Transaction<'_>) -> T) -> Result<T, Broken> {
    let txn = doc.try_transact().map_err(|_| Broken)?;
    catch_unwind(AssertUnwindSafe(|| look(&txn))).map_err(|_| Broken)
}

/// Returns client, start and end of all deleted ranges, in order.
pub(super) fn deletions(txn: &yrs::Transaction<'_>) -> Vec<(ClientId, u32, u32)> {
    let mut deleted = Vec::new();
    for (client, ranges) in txn.snapshot().delete_set.iter() {
        deleted.extend(ranges.iter().map(|range| (client.get(), range.start, range.end)));
    }
    deleted.sort_unstable();
    // Replicas split their deleted ranges in different places.
    deleted.dedup_by(|next, last| {
        let is_adjacent = (next.0, next.1) == (last.0, last.2);
        if is_adjacent {
            last.2 = next.2;
        }
        is_adjacent
    });
    deleted
}
