//! Rebuilds a document from the last good snapshot and the subsequent log, skipping updates that break it.

use shared::protocol::state_vector::ClientId;

use super::document::Document;
use crate::DocumentOptions;
use crate::update::UpdateValidationError;

/// Result of [`rebuild`].
#[derive(Debug)]
pub struct RebuildOutcome {
    /// The document.
    pub document: Document,
    /// Indexes of the updates that broke the document, in order. They must never be applied again, so remove
    /// them from the log.
    pub culprits: Vec<usize>,
}

/// Loads `snapshot` and applies `updates` in order, skipping any that break the document. Updates that are
/// simply rejected are not reported in `culprits`.
///
/// # Errors
///
/// Returns [`UpdateValidationError`] if the snapshot cannot be loaded, or [`UpdateValidationError::Engine`]
/// if the rebuilt document cannot produce a valid snapshot and the failure cannot be traced to an update.
pub fn rebuild(
    options: impl Into<DocumentOptions>,
    client: ClientId,
    snapshot: &[u8],
    updates: &[&[u8]],
) -> Result<RebuildOutcome, UpdateValidationError> {
    let (options, mut culprits) = (options.into(), Vec::new());
    'again: loop {
        let mut document = Document::load(options, client, snapshot)?;
        for (at, update) in updates.iter().enumerate() {
            if culprits.contains(&at) {
                continue;
            }
            let _ = document.apply(update);
            // A document that yields no valid snapshot is broken too, but that only surfaces later.
            if document.is_broken() {
                culprits.push(at);
                continue 'again;
            }
        }
        if document.snapshot().is_ok() {
            return Ok(RebuildOutcome { document, culprits });
        }
        let culprit = first_to_corrupt_snapshot(options, client, snapshot, updates, &culprits)?;
        culprits.push(culprit.ok_or(UpdateValidationError::Engine)?);
    }
}

fn first_to_corrupt_snapshot(
    options: DocumentOptions,
    client: ClientId,
    snapshot: &[u8],
    updates: &[&[u8]],
    culprits: &[usize],
) -> Result<Option<usize>, UpdateValidationError> {
    let mut document = Document::load(options, client, snapshot)?;
    for (at, update) in updates.iter().enumerate() {
        if !culprits.contains(&at) {
            let _ = document.apply(update);
            if document.is_broken() || document.snapshot().is_err() {
                return Ok(Some(at));
            }
        }
    }
    Ok(None)
}
