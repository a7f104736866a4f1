//! The guarded document, which validates every update before it reaches the merge engine.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::OnceLock;

use shared::protocol::state_vector::{ClientId, StateVector};
use yrs::updates::decoder::Decode;
use yrs::{Doc, ReadTxn, TransactionMut};

use super::engine::{self, EnginePanic};
use super::pending::PendingUpdates;
use super::structure::{RecordOutcome, RollbackState, Structure};
use super::text_cache::TextCache;
use crate::update::parser::Id;
use crate::update::weight::BLOCK_BYTES;
use crate::update::wrap::{unwrap, wrap};
use crate::update::{MisplacedEditPolicy, PendingPolicy, Update, UpdateLimits, UpdateValidationError};
use crate::{DocumentKind, DocumentOptions};

/// A document that accepts updates from any client.
///
/// Updates are applied atomically. The same updates in the same order produce the same document everywhere.
#[derive(Debug)]
pub struct Document {
    kind: DocumentKind,
    client: ClientId,
    doc: Doc,
    pub(super) structure: Structure,
    pending: PendingUpdates,
    broken: bool,
    impersonated: bool,
    /// True if the merge engine contains wrapped content, so that its updates must be unwrapped.
    wraps: bool,
    /// True if a local edit has been made since the last update was applied. Any pending updates that depend
    /// on that edit are applied before the next update, in the same order as on other clients.
    edited: bool,
    /// Cached hash of all deletions, which take linear time to collect. Most edits update it, so that
    /// every event can carry a revision.
    deletions: OnceLock<u64>,
    /// Dropped whenever it cannot follow an update.
    pub(super) text_cache: Option<TextCache>,
}

/// Result of applying an update.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ApplyOutcome {
    /// The update was applied, along with any pending ones that it unblocked.
    New,
    /// The update contained no new insertions, although it may have contained new deletions.
    Known,
    /// The update was applied, but some of its edits have no valid position and are treated as deleted.
    /// Contains a sanitized update with those edits deleted. This never happens with a well-behaved client.
    /// Relay only the sanitized update: clients without this guard would diverge on the original.
    Cleaned(Vec<u8>),
    /// The update is pending because it depends on an edit that has not been received. The caller should read
    /// the log from the last known position.
    Waits,
}

impl Document {
    /// Creates an empty document. `client` is the Yjs client id for local edits. It must be random, fit in 53
    /// bits, and never be reused.
    pub fn new(options: impl Into<DocumentOptions>, client: ClientId) -> Document {
        let DocumentOptions { kind, keep_deleted } = options.into();
        Document {
            kind,
            client,
            doc: Doc::with_options(yrs::Options { skip_gc: keep_deleted, ..engine::options(client) }),
            structure: Structure::new(kind),
            pending: PendingUpdates::default(),
            broken: false,
            impersonated: false,
            wraps: false,
            edited: false,
            deletions: OnceLock::new(),
            text_cache: None,
        }
    }

    /// Loads a document from a snapshot, which must be complete.
    ///
    /// # Errors
    ///
    /// Returns [`UpdateValidationError`] if the snapshot is malformed or exceeds a limit. The variant is
    /// [`UpdateValidationError::Engine`] if the snapshot is incomplete or the merge engine fails.
    pub fn load(
        options: impl Into<DocumentOptions>,
        client: ClientId,
        snapshot: &[u8],
    ) -> Result<Document, UpdateValidationError> {
        let mut document = Document::new(options, client);
        let applied = document.apply_with_limits(snapshot, UpdateLimits::DOCUMENT)?;
        document.impersonated = false;
        match applied {
            ApplyOutcome::Waits => Err(UpdateValidationError::Engine),
            ApplyOutcome::New | ApplyOutcome::Cleaned(_) | ApplyOutcome::Known => Ok(document),
        }
    }

    /// Returns the document kind.
    pub fn kind(&self) -> DocumentKind {
        self.kind
    }

    /// Returns the client id for local edits.
    pub fn client(&self) -> ClientId {
        self.client
    }

    /// Applies a published update.
    ///
    /// # Errors
    ///
    /// Returns [`UpdateValidationError`] if the update is malformed, exceeds a limit, or would overflow the
    /// pending queue. The document is then unchanged, unless it [is broken](Document::is_broken).
    pub fn apply(&mut self, update: &[u8]) -> Result<ApplyOutcome, UpdateValidationError> {
        self.apply_with_limits(update, UpdateLimits::MESSAGE)
    }

    /// Applies an update that has not been published yet.
    ///
    /// An edit with no valid position is rejected ([`UpdateValidationError::Misplaced`]) instead of being
    /// treated as deleted. Doing this for published updates would make peers diverge: a peer that loaded a
    /// snapshot has less information about deleted content than a peer that received every update, so the two
    /// could reach different results.
    ///
    /// The same applies to new data outside a spreadsheet's maps ([`UpdateValidationError::OutsideSheets`]).
    ///
    /// A [pending](ApplyOutcome::Waits) update is discarded and must not be published, because it cannot be
    /// validated yet. Its author must resend it.
    ///
    /// # Errors
    ///
    /// Returns [`UpdateValidationError::Misplaced`] or [`UpdateValidationError::OutsideSheets`] as described
    /// above. Also fails if the update is malformed or exceeds a limit, or if the document is broken.
    pub fn accept(&mut self, update: &[u8]) -> Result<ApplyOutcome, UpdateValidationError> {
        self.apply_with_limits(update, UpdateLimits::UNPUBLISHED)
    }

    /// Like [`Document::apply`], but also returns the new part of the update, or `None` if nothing was new. A
    /// peer's reply to a state vector repeats all of the document's deletions, and only the new part is worth
    /// relaying.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Document::apply`].
    pub fn apply_with_delta(
        &mut self,
        update: &[u8],
    ) -> Result<(ApplyOutcome, Option<Vec<u8>>), UpdateValidationError> {
        self.apply_with_delta_and_limits(update, UpdateLimits::MESSAGE)
    }

    /// Combines [`Document::accept`] and [`Document::apply_with_delta`].
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Document::accept`].
    pub fn accept_with_delta(
        &mut self,
        update: &[u8],
    ) -> Result<(ApplyOutcome, Option<Vec<u8>>), UpdateValidationError> {
        self.apply_with_delta_and_limits(update, UpdateLimits::UNPUBLISHED)
    }

    /// Merges a document that another service has saved. Returns the new part as an update.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Document::apply`], except that the limits for a whole document apply.
    pub fn merge_snapshot(&mut self, snapshot: &[u8]) -> Result<Option<Vec<u8>>, UpdateValidationError> {
        Ok(self.apply_with_delta_and_limits(snapshot, UpdateLimits::DOCUMENT)?.1)
    }

    fn apply_with_delta_and_limits(
        &mut self,
        update: &[u8],
        bounds: UpdateLimits,
    ) -> Result<(ApplyOutcome, Option<Vec<u8>>), UpdateValidationError> {
        let mut decoded = Vec::new();
        let applied = self.admit_with_pending(update, bounds, &mut decoded);
        if decoded.is_empty() {
            return Ok((applied?, None));
        }
        self.deletions.take();
        let delta = engine::apply_with_diff(&self.doc, decoded).inspect_err(|_| self.broken = true)?;
        let delta = delta.map(|delta| self.unwrap_update(delta)).transpose()?;
        Ok((applied?, delta))
    }

    /// Applies multiple updates in one transaction, and returns one result per update.
    ///
    /// # Errors
    ///
    /// Each update can fail as in [`Document::apply`]. A rejected update does not stop the others.
    pub fn apply_all(&mut self, updates: &[&[u8]]) -> Vec<Result<ApplyOutcome, UpdateValidationError>> {
        self.apply_all_with_limits(updates, UpdateLimits::MESSAGE)
    }

    /// Like [`Document::apply_all`], but for a log or other updates already in memory. There is no limit on
    /// pending updates.
    ///
    /// # Errors
    ///
    /// Each update can fail as in [`Document::apply`]. A rejected update does not stop the others.
    pub fn apply_log(&mut self, updates: &[&[u8]]) -> Vec<Result<ApplyOutcome, UpdateValidationError>> {
        let bounds = UpdateLimits { waits: PendingPolicy::KeepAll, ..UpdateLimits::MESSAGE };
        self.apply_all_with_limits(updates, bounds)
    }

    fn apply_all_with_limits(
        &mut self,
        updates: &[&[u8]],
        bounds: UpdateLimits,
    ) -> Vec<Result<ApplyOutcome, UpdateValidationError>> {
        let mut decoded = Vec::new();
        self.admit_pending_after_edits(&mut decoded);
        let results = updates.iter().map(|it| self.admit_with_pending(it, bounds, &mut decoded)).collect();
        match self.merge(decoded) {
            Ok(()) => results,
            Err(bad) => vec![Err(bad); updates.len()],
        }
    }

    /// Returns true if the merge engine has failed. Only [`rebuild`](super::rebuild) can recover from that.
    pub fn is_broken(&self) -> bool {
        self.broken
    }

    /// Returns true if another client has published edits under the local client id ([`Document::client`]).
    /// Further local edits could collide with them, so the caller should reload from a snapshot and switch to
    /// a new client id, as Yjs does.
    pub fn has_client_id_conflict(&self) -> bool {
        self.impersonated
    }

    /// Returns the state vector: the clock of each client's next edit. Pending updates are not included.
    pub fn state_vector(&self) -> StateVector {
        self.structure.state_vector()
    }

    /// Returns the clock of a client's next edit.
    pub fn clock(&self, client: ClientId) -> u32 {
        self.structure.clock(client)
    }

    /// Returns an update with the edits that are missing from the state vector `known`.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is broken, or the merge engine fails while reading it.
    pub fn encode_since(&self, known: &StateVector) -> Result<Vec<u8>, EnginePanic> {
        self.ensure_usable()?;
        let known = yrs::StateVector::decode_v1(&known.encode()).map_err(|_| EnginePanic)?;
        self.unwrap_update(engine::read(&self.doc, |txn| txn.encode_state_as_update_v1(&known))?)
    }

    /// Returns the whole document as one update, after decoding it to verify that it can be loaded.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is broken, or the snapshot could not be loaded again.
    pub fn snapshot(&self) -> Result<Vec<u8>, EnginePanic> {
        let snapshot = self.encode_since(&StateVector::new())?;
        let walked = Update::parse(&snapshot, UpdateLimits::DOCUMENT).map_err(|_| EnginePanic)?;
        let mut again = Structure::new(self.kind);
        let mut before = RollbackState::default();
        let fit = again.record(&walked, &mut { usize::MAX }, &mut before).map_err(|_| EnginePanic)?;
        let whole = !matches!(fit, RecordOutcome::Missing(_)) && again.state_vector() == self.state_vector();
        let wrapped = wrap(&walked, &snapshot, &before.exceptions);
        let decodes = engine::decode(wrapped.as_deref().unwrap_or(&snapshot))?.is_some();
        if whole && decodes { Ok(snapshot) } else { Err(EnginePanic) }
    }

    /// Returns the pending updates, which depend on unknown edits. Snapshots exclude them, so they must be
    /// kept when a log is trimmed.
    pub fn pending_updates(&self) -> impl Iterator<Item = &[u8]> {
        self.pending.iter()
    }

    /// Returns the number of [pending updates](Self::pending_updates), in constant time.
    pub fn pending_count(&self) -> usize {
        self.pending.len()
    }

    /// Returns the number of blocks recorded so far that are neither characters in `content` nor part of a
    /// spreadsheet's maps: formatting, embeds and [other roots](crate::other_roots). If this is zero, a text
    /// document is only plain text. The blocks may have been deleted since, so the reverse does not hold.
    pub fn non_text_block_count(&self) -> usize {
        self.structure.extra_blocks
    }

    /// Returns a lower bound on the document's [`Weight`](crate::update::Weight) in bytes. The guard retains
    /// deleted types and their lists until the document is reloaded, even though snapshots omit them.
    pub fn min_weight(&self) -> usize {
        self.structure.record_count() * BLOCK_BYTES / 2
    }

    /// Makes a local edit. Returns the update to publish, if anything changed.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during the edit. A panic in
    /// `change` also breaks it.
    pub fn edit<T>(
        &mut self,
        change: impl FnOnce(&mut TransactionMut<'_>) -> T,
    ) -> Result<(T, Option<Vec<u8>>), EnginePanic> {
        self.edit_with_origin(engine::LOCAL, change)
    }

    /// Makes a local edit in a transaction with the given origin.
    pub(crate) fn edit_with_origin<T>(
        &mut self,
        origin: &str,
        change: impl FnOnce(&mut TransactionMut<'_>) -> T,
    ) -> Result<(T, Option<Vec<u8>>), EnginePanic> {
        self.ensure_usable()?;
        let mut deletions = self.deletions.take();
        let outcome = engine::transact(&self.doc, origin, |txn| {
            let result = change(txn);
            deletions = deletions.map(|sum| sum.wrapping_add(engine::hash_deletions(txn.delete_set())));
            (result, txn.has_changes().then(|| txn.encode_update_v1()))
        });
        let (result, update) = outcome.inspect_err(|_| self.broken = true)?;
        let update = update.map(|update| self.record_local_change(update)).transpose()?;
        self.deletions = deletions.map(OnceLock::from).unwrap_or_default();
        Ok((result, update))
    }

    /// Applies an update that is part of a local edit. Dependent updates stay pending until another update
    /// arrives, so that nothing else changes during the edit.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Document::apply`].
    pub fn apply_local(&mut self, update: &[u8]) -> Result<(), UpdateValidationError> {
        let mut decoded = Vec::new();
        self.admit(update, &mut { UpdateLimits::MESSAGE }, &mut decoded)?;
        self.edited = true;
        self.merge(decoded)
    }

    /// Discards the deleted content that [`DocumentOptions::keep_deleted`] has retained so far.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn discard_deleted(&mut self) -> Result<(), EnginePanic> {
        self.ensure_usable()?;
        engine::transact(&self.doc, engine::LOCAL, |txn| txn.gc(None)).inspect_err(|_| self.broken = true)
    }

    /// Returns the first edit and the length of each deleted range.
    pub(crate) fn deleted_ranges(&self) -> Result<Vec<(Id, u32)>, EnginePanic> {
        let ranges = self.read(engine::deletions)?.into_iter();
        Ok(ranges.map(|(client, clock, end)| (Id { client, clock }, end - clock)).collect())
    }

    /// Returns the id of the next local edit.
    pub(crate) fn next_id(&self) -> Id {
        Id { client: self.client(), clock: self.clock(self.client()) }
    }

    /// Applies a local edit that was encoded with the local client id ([`Document::client`]). The edit is
    /// validated as in [`Document::accept`], so it is safely rejected if it exceeds a limit.
    pub(crate) fn accept_local(&mut self, update: &[u8]) -> Result<(), UpdateValidationError> {
        let (mut decoded, impersonated) = (Vec::new(), self.impersonated);
        let applied = self.admit(update, &mut { UpdateLimits::UNPUBLISHED }, &mut decoded);
        self.impersonated = impersonated;
        if !matches!(applied?, ApplyOutcome::New | ApplyOutcome::Known) {
            return Err(UpdateValidationError::Misplaced);
        }
        self.edited = true;
        self.merge(decoded)
    }

    /// Records a local change that was not made by [`Document::edit`], such as one by the undo manager.
    /// Returns the update to publish.
    pub(crate) fn record_local_change(&mut self, update: Vec<u8>) -> Result<Vec<u8>, EnginePanic> {
        self.deletions.take();
        self.text_cache = None;
        let update = self.unwrap_update(update).inspect_err(|_| self.broken = true)?;
        let entered = Update::parse(&update, UpdateLimits::DOCUMENT).and_then(|walked| {
            self.structure.record(&walked, &mut { usize::MAX }, &mut RollbackState::default())
        });
        if !matches!(entered, Ok(RecordOutcome::New | RecordOutcome::Known)) {
            self.broken = true;
            return Err(EnginePanic);
        }
        self.edited = true;
        Ok(update)
    }

    /// Reads the content in a merge engine transaction.
    ///
    /// # Errors
    ///
    /// Fails if the document is or becomes broken.
    pub fn read<T>(&self, look: impl FnOnce(&yrs::Transaction<'_>) -> T) -> Result<T, EnginePanic> {
        self.ensure_usable()?;
        engine::read(&self.doc, look)
    }

    /// Returns a hash of all edits and deletions. Replicas with the same content have the same hash. Only the
    /// first call reads the whole document.
    ///
    /// # Errors
    ///
    /// Fails if the document is broken.
    pub fn revision(&self) -> Result<u64, EnginePanic> {
        self.ensure_usable()?;
        let deletions = match self.deletions.get() {
            Some(cached) => *cached,
            None => self.read(|txn| {
                *self.deletions.get_or_init(|| engine::hash_deletions(&txn.snapshot().delete_set))
            })?,
        };
        Ok(BuildHasherDefault::<DefaultHasher>::default().hash_one((self.structure.hash_clocks(), deletions)))
    }

    /// Returns the merge engine's underlying document, for registering observers. Edits must go through
    /// [`Document::edit`] so that the guard can track them.
    pub fn doc(&self) -> &Doc {
        &self.doc
    }

    fn apply_with_limits(
        &mut self,
        update: &[u8],
        bounds: UpdateLimits,
    ) -> Result<ApplyOutcome, UpdateValidationError> {
        let mut decoded = Vec::new();
        let applied = self.admit_with_pending(update, bounds, &mut decoded);
        self.merge(decoded)?;
        applied
    }

    /// Validates and records an update, along with any pending updates that it unblocks. Returns the updates
    /// to merge and the outcome of the given update.
    fn admit_with_pending(
        &mut self,
        update: &[u8],
        mut bounds: UpdateLimits,
        decoded: &mut Vec<yrs::Update>,
    ) -> Result<ApplyOutcome, UpdateValidationError> {
        self.admit_pending_after_edits(decoded);
        let applied = self.admit(update, &mut bounds, decoded);
        // Run this after each update, not once per batch, or updates that depend on pending ones would fill
        // the queue.
        if matches!(applied, Ok(ApplyOutcome::New | ApplyOutcome::Cleaned(_))) {
            self.admit_pending(decoded);
        }
        applied
    }

    fn admit_pending_after_edits(&mut self, decoded: &mut Vec<yrs::Update>) {
        if std::mem::take(&mut self.edited) {
            self.admit_pending(decoded);
        }
    }

    /// Checks and records an update, and appends the updates to merge to `decoded`.
    fn admit(
        &mut self,
        update: &[u8],
        bounds: &mut UpdateLimits,
        decoded: &mut Vec<yrs::Update>,
    ) -> Result<ApplyOutcome, UpdateValidationError> {
        self.ensure_usable()?;
        let walked = Update::parse(update, *bounds)?;
        let mut before = RollbackState::default();
        let own = self.structure.clock(self.client);
        self.impersonated |=
            walked.blocks.iter().any(|block| block.id.client == self.client && block.end() > own);
        let fit = self.structure.record(&walked, &mut bounds.looks, &mut before)?;
        if let RecordOutcome::Missing(id) = fit {
            let has_room = match bounds.waits {
                PendingPolicy::Refuse => true,
                PendingPolicy::Keep => self.pending.push(id, update),
                PendingPolicy::KeepAll => self.pending.force_push(id, update),
            };
            return if has_room { Ok(ApplyOutcome::Waits) } else { Err(UpdateValidationError::NoRoom) };
        }
        if fit == RecordOutcome::Known && walked.deletes.is_empty() {
            return Ok(ApplyOutcome::Known);
        }
        if (before.is_strange || before.is_outside_sheets) && bounds.misplaced == MisplacedEditPolicy::Refuse
        {
            self.structure.remove(&mut before);
            return Err(if before.is_strange {
                UpdateValidationError::Misplaced
            } else {
                UpdateValidationError::OutsideSheets
            });
        }
        let cleaned =
            (!before.forgotten.is_empty()).then(|| walked.without_blocks(update, &before.forgotten));
        let wrapped = match &cleaned {
            Some(cleaned) => {
                wrap(&Update::parse(cleaned, UpdateLimits::DOCUMENT)?, cleaned, &before.exceptions)
            }
            None => wrap(&walked, update, &before.exceptions),
        };
        let Ok(Some(changes)) = engine::decode(wrapped.as_deref().or(cleaned.as_deref()).unwrap_or(update))
        else {
            self.structure.remove(&mut before);
            return Err(UpdateValidationError::Engine);
        };
        self.wraps |= wrapped.is_some();
        self.text_cache
            .take_if(|cache| cleaned.is_some() || cache.apply(&self.structure, &walked, update).is_none());
        decoded.push(changes);
        Ok(match (fit, cleaned) {
            (RecordOutcome::New, Some(cleaned)) => ApplyOutcome::Cleaned(cleaned),
            (RecordOutcome::New, None) => ApplyOutcome::New,
            (RecordOutcome::Known | RecordOutcome::Missing(_), _) => ApplyOutcome::Known,
        })
    }

    /// Applies pending updates that are no longer blocked. Invalid updates are dropped, just as they would be
    /// on arrival. All of these updates share the comparison limit of a single message.
    fn admit_pending(&mut self, decoded: &mut Vec<yrs::Update>) {
        // The update was already queued, so there is always room for it.
        let mut bounds = UpdateLimits { waits: PendingPolicy::KeepAll, ..UpdateLimits::MESSAGE };
        while !self.pending.is_empty()
            && let Some(update) = self.pending.take_ready(|id| id.clock < self.structure.clock(id.client))
        {
            let _ = self.admit(&update, &mut bounds, decoded);
        }
    }

    fn merge(&mut self, decoded: Vec<yrs::Update>) -> Result<(), UpdateValidationError> {
        if decoded.is_empty() {
            return Ok(());
        }
        let deletions = engine::apply(&self.doc, decoded, self.deletions.take());
        let deletions = deletions.inspect_err(|_| self.broken = true)?;
        self.deletions = deletions.map(OnceLock::from).unwrap_or_default();
        Ok(())
    }

    fn unwrap_update(&self, written: Vec<u8>) -> Result<Vec<u8>, EnginePanic> {
        if self.wraps { unwrap(written).map_err(|_| EnginePanic) } else { Ok(written) }
    }

    fn ensure_usable(&self) -> Result<(), EnginePanic> {
        if self.broken { Err(EnginePanic) } else { Ok(()) }
    }
}

const _: fn() = || {
    fn assert_send<T: Send>() {}
    assert_send::<Document>();
};

#[cfg(test)]
mod tests {
    use yrs::{Text, WriteTxn};

    use super::*;

    #[test]
    fn cached_revision_survives_echoes_and_follows_remote_deletions() {
        let [mut local, mut remote] = [1, 2].map(|client| Document::new(DocumentKind::Text, client));
        let typed = local.edit(|txn| txn.get_or_insert_text("content").insert(txn, 0, "abc"));
        remote.apply(&typed.unwrap().1.unwrap()).unwrap();
        let before = remote.revision();
        assert_eq!(local.revision(), before);
        let deleted = local.edit(|txn| txn.get_or_insert_text("content").remove_range(txn, 1, 1));
        let deleted = deleted.unwrap().1.unwrap();
        local.apply(&deleted).unwrap();
        assert!(local.deletions.get().is_some());
        remote.apply(&deleted).unwrap();
        assert!(remote.deletions.get().is_some());
        assert_ne!(remote.revision(), before);
        assert_eq!(remote.revision(), local.revision());
    }
}
