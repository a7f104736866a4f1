//! Makes a new document from the last good snapshot and the log after it, without the updates that break it.

use shared::protocol::state_vector::ClientId;

use super::document::Document;
use crate::DocumentOptions;
use crate::update::BadUpdate;

/// Result of [`rebuild`].
#[derive(Debug)]
pub struct Rebuilt {
    /// The document.
    pub document: Document,
    /// Positions of the updates that broke it, in order. They must never be applied again, so remove them
    /// from the log.
    pub culprits: Vec<usize>,
}

/// Loads `snapshot` and applies `updates` in order, without those that break the document. Updates that are
/// only refused are no culprits.
///
/// # Errors
///
/// [`BadUpdate`] if the snapshot cannot be loaded. [`BadUpdate::Engine`] if the result gives no valid
/// snapshot and no update is to blame.
pub fn rebuild(
    options: impl Into<DocumentOptions>,
    client: ClientId,
    snapshot: &[u8],
    updates: &[&[u8]],
) -> Result<Rebuilt, BadUpdate> {
    let (options, mut culprits) = (options.into(), Vec::new());
    'again: loop {
        let mut document = Document::load(options, client, snapshot)?;
        for (at, update) in updates.iter().enumerate() {
            if culprits.contains(&at) {
                continue;
            }
            let _ = document.apply(update);
            // A document without a valid snapshot broke as well, but this shows only later.
            if document.is_broken() {
                culprits.push(at);
                continue 'again;
            }
        }
        if document.snapshot().is_ok() {
            return Ok(Rebuilt { document, culprits });
        }
        match first_that_spoils_the_snapshot(options, client, snapshot, updates, &culprits)? {
            Some(at) => culprits.push(at),
            None => return Err(BadUpdate::Engine),
        }
    }
}

fn first_that_spoils_the_snapshot(
    options: DocumentOptions,
    client: ClientId,
    snapshot: &[u8],
    updates: &[&[u8]],
    culprits: &[usize],
) -> Result<Option<usize>, BadUpdate> {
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
