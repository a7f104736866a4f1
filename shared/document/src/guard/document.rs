//! The guarded document, which checks every update before the merge engine gets it.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::OnceLock;

use shared::protocol::state_vector::{ClientId, StateVector};
use yrs::updates::decoder::Decode;
use yrs::{Doc, ReadTxn, TransactionMut};

use super::engine::{self, Broken};
use super::pending::Pending;
use super::structure::{Before, Fit, Structure};
use crate::update::weight::BLOCK_BYTES;
use crate::update::wrap::{unwrap, wrap};
use crate::update::{BadUpdate, Bounds, MisplacedEdits, Update, Waits};
use crate::{DocumentOptions, Kind};

/// A document that accepts updates from any client.
///
/// It applies an update as a whole or not at all. The same updates in the same order give the same document
/// everywhere.
#[derive(Debug)]
pub struct Document {
    kind: Kind,
    client: ClientId,
    doc: Doc,
    structure: Structure,
    pending: Pending,
    broken: bool,
    impersonated: bool,
    /// True if the merge engine holds wrapped content, so that its updates must be unwrapped.
    wraps: bool,
    /// True if a local edit was made since the last update was applied. Updates may have waited for it. They
    /// are applied before the next update, in the same order as on other clients.
    edited: bool,
    /// A hash of all deletions, until there may be others. Finding them takes time in proportion to the
    /// document, and a program that appends rows makes none.
    deletions: OnceLock<u64>,
}

/// Result of applying an update.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Applied {
    /// The update was applied, and perhaps others that waited for it.
    New,
    /// It inserted nothing new. It may still have deleted something.
    Known,
    /// The update was applied, but some of its edits fit nowhere and count as deleted. These bytes are the
    /// same update with those edits deleted. No honest client sends such an update. Programs without this
    /// guard would build another document from the original, so relay only these bytes.
    Cleaned(Vec<u8>),
    /// The update builds on an unknown edit and waits for it. Read the log from the last known position.
    Waits,
}

impl Document {
    /// Makes an empty document. `client` is the Yjs client id for local edits. It must be random, have at
    /// most 53 bits, and never be used twice.
    pub fn new(options: impl Into<DocumentOptions>, client: ClientId) -> Document {
        let DocumentOptions { kind, keep_deleted } = options.into();
        Document {
            kind,
            client,
            doc: Doc::with_options(yrs::Options { skip_gc: keep_deleted, ..engine::options(client) }),
            structure: Structure::new(kind),
            pending: Pending::default(),
            broken: false,
            impersonated: false,
            wraps: false,
            edited: false,
            deletions: OnceLock::new(),
        }
    }

    /// Loads a document from a snapshot, which must be complete.
    ///
    /// # Errors
    ///
    /// [`BadUpdate`] if the snapshot is malformed or exceeds a limit. It is [`BadUpdate::Engine`] if the
    /// snapshot is incomplete or the merge engine fails.
    pub fn load(
        options: impl Into<DocumentOptions>,
        client: ClientId,
        snapshot: &[u8],
    ) -> Result<Document, BadUpdate> {
        let mut document = Document::new(options, client);
        let applied = document.apply_within(snapshot, Bounds::DOCUMENT)?;
        document.impersonated = false;
        match applied {
            Applied::Waits => Err(BadUpdate::Engine),
            Applied::New | Applied::Cleaned(_) | Applied::Known => Ok(document),
        }
    }

    /// Returns the kind of the document.
    pub fn kind(&self) -> Kind {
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
    /// [`BadUpdate`] if the update is malformed, exceeds a limit, or must wait while too many others do. The
    /// document is then unchanged, unless it [is broken](Document::is_broken).
    pub fn apply(&mut self, update: &[u8]) -> Result<Applied, BadUpdate> {
        self.apply_within(update, Bounds::MESSAGE)
    }

    /// Applies an update that is not published yet.
    ///
    /// An edit that fits nowhere is refused ([`BadUpdate::Misplaced`]) and not just counted as deleted. This
    /// is impossible for published updates, because then peers would differ: a peer that loaded a snapshot
    /// knows less about deletions than one that saw all updates, and could decide differently.
    ///
    /// The same holds for new data beside the maps of a sheet ([`BadUpdate::OutsideSheets`]).
    ///
    /// An update that [waits](Applied::Waits) is not kept and must not be published, because nobody can tell
    /// yet if it fits. Its author must send it again.
    ///
    /// # Errors
    ///
    /// [`BadUpdate::Misplaced`] and [`BadUpdate::OutsideSheets`] as described above. Also if the update is
    /// malformed or exceeds a limit, or if the document is broken.
    pub fn accept(&mut self, update: &[u8]) -> Result<Applied, BadUpdate> {
        self.apply_within(update, Bounds::UNPUBLISHED)
    }

    /// Like [`Document::apply`], but also returns the new part of the update, or `None` if nothing was new. A
    /// peer's answer to a state vector repeats all deletions of the document, and only the new part is worth
    /// relaying.
    ///
    /// # Errors
    ///
    /// The same as for [`Document::apply`].
    pub fn apply_for_news(&mut self, update: &[u8]) -> Result<(Applied, Option<Vec<u8>>), BadUpdate> {
        self.apply_for_news_within(update, Bounds::MESSAGE)
    }

    /// Combines [`Document::accept`] and [`Document::apply_for_news`].
    ///
    /// # Errors
    ///
    /// The same as for [`Document::accept`].
    pub fn accept_for_news(&mut self, update: &[u8]) -> Result<(Applied, Option<Vec<u8>>), BadUpdate> {
        self.apply_for_news_within(update, Bounds::UNPUBLISHED)
    }

    /// Merges a document that another service has saved. Returns the new part as an update.
    ///
    /// # Errors
    ///
    /// The same as for [`Document::apply`], but with the limits of a whole document.
    pub fn merge_snapshot(&mut self, snapshot: &[u8]) -> Result<Option<Vec<u8>>, BadUpdate> {
        Ok(self.apply_for_news_within(snapshot, Bounds::DOCUMENT)?.1)
    }

    fn apply_for_news_within(
        &mut self,
        update: &[u8],
        bounds: Bounds,
    ) -> Result<(Applied, Option<Vec<u8>>), BadUpdate> {
        let (decoded, applied) = self.admit_one(update, bounds);
        if decoded.is_empty() {
            return Ok((applied?, None));
        }
        let news = engine::apply_for_news(&self.doc, decoded).map_err(|Broken| {
            self.broken = true;
            BadUpdate::Engine
        })?;
        let news = news.map(|news| self.unwrapped(news)).transpose().map_err(|Broken| BadUpdate::Engine)?;
        Ok((applied?, news))
    }

    /// Applies many updates in one transaction, as a window does once per frame. Returns the result of each.
    ///
    /// # Errors
    ///
    /// Each update can fail as in [`Document::apply`]. A refused update does not stop the others.
    pub fn apply_all(&mut self, updates: &[&[u8]]) -> Vec<Result<Applied, BadUpdate>> {
        self.apply_all_within(updates, Bounds::MESSAGE)
    }

    /// Like [`Document::apply_all`], but for a log or other updates that are in memory anyway. All updates
    /// that must wait are kept, without a limit.
    ///
    /// # Errors
    ///
    /// Each update can fail as in [`Document::apply`]. A refused update does not stop the others.
    pub fn apply_log(&mut self, updates: &[&[u8]]) -> Vec<Result<Applied, BadUpdate>> {
        self.apply_all_within(updates, Bounds { waits: Waits::KeepAll, ..Bounds::MESSAGE })
    }

    fn apply_all_within(&mut self, updates: &[&[u8]], bounds: Bounds) -> Vec<Result<Applied, BadUpdate>> {
        let mut decoded = Vec::new();
        self.admit_after_edits(&mut decoded);
        let results: Vec<_> = updates
            .iter()
            .map(|update| {
                let applied = self.admit(update, &mut { bounds }, &mut decoded);
                // This runs after each update and not once at the end. Otherwise updates that build on
                // waiting ones would fill the waiting list.
                self.admit_after(&applied, &mut decoded);
                applied
            })
            .collect();
        match self.merge(decoded) {
            Ok(()) => results,
            Err(bad) => vec![Err(bad); updates.len()],
        }
    }

    /// Returns true if the merge engine broke. Then only [`rebuild`](super::rebuild) helps.
    pub fn is_broken(&self) -> bool {
        self.broken
    }

    /// Returns true if another client published edits with the id of [`Document::client`]. Further local
    /// edits could collide with them. Load a snapshot with another client id, as Yjs does.
    pub fn is_impersonated(&self) -> bool {
        self.impersonated
    }

    /// Returns the state vector: for each client, the clock of its next edit. Waiting updates are not
    /// included.
    pub fn state_vector(&self) -> StateVector {
        self.structure.state_vector()
    }

    /// Returns the clock of a client's next edit.
    pub fn clock(&self, client: ClientId) -> u32 {
        self.structure.clock(client)
    }

    /// Returns the update that a peer with the state vector `known` lacks.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken, or the merge engine fails while reading it.
    pub fn encode_since(&self, known: &StateVector) -> Result<Vec<u8>, Broken> {
        self.usable()?;
        let known = yrs::StateVector::decode_v1(&known.encode()).map_err(|_| Broken)?;
        self.unwrapped(engine::read(&self.doc, |txn| txn.encode_state_as_update_v1(&known))?)
    }

    /// Returns the whole document as one update. It is decoded again first, so that it can certainly be
    /// loaded.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken, or the snapshot could not be loaded again.
    pub fn snapshot(&self) -> Result<Vec<u8>, Broken> {
        let snapshot = self.encode_since(&StateVector::new())?;
        let walked = Update::walk(&snapshot, Bounds::DOCUMENT).map_err(|_| Broken)?;
        let mut again = Structure::new(self.kind);
        let mut before = Before::default();
        let fit = again.enter(&walked, &mut { usize::MAX }, &mut before).map_err(|_| Broken)?;
        let whole = !matches!(fit, Fit::Missing(_)) && again.state_vector() == self.state_vector();
        let wrapped = wrap(&walked, &snapshot, &before.exceptions);
        let decodes = engine::decode(wrapped.as_deref().unwrap_or(&snapshot))?.is_some();
        if whole && decodes { Ok(snapshot) } else { Err(Broken) }
    }

    /// Returns the updates that wait for unknown edits. They are in no snapshot, so they must be kept when a
    /// log is trimmed.
    pub fn waiting(&self) -> impl Iterator<Item = &[u8]> {
        self.pending.iter()
    }

    /// Returns the number of blocks so far that may be in [other roots](crate::other_roots). While it
    /// stays the same, they have not grown.
    pub fn extra_blocks(&self) -> usize {
        self.structure.extra_blocks
    }

    /// Returns the number of blocks that are no text in `content`, such as root types of other programs, and
    /// values. If there are none, the text of `content` is the whole document.
    pub fn others(&self) -> usize {
        self.structure.others()
    }

    /// Returns the least [weight](crate::update::Weight) of the document, bytes. The guard remembers
    /// deleted types and their lists until the document is loaded again, although they are in no snapshot.
    pub fn least_weight(&self) -> usize {
        self.structure.records() * BLOCK_BYTES / 2
    }

    /// Changes the document by a local edit. Returns the update to publish, if something changed.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during the edit. A panic in `change` breaks it
    /// too.
    pub fn edit<T>(
        &mut self,
        change: impl FnOnce(&mut TransactionMut<'_>) -> T,
    ) -> Result<(T, Option<Vec<u8>>), Broken> {
        self.edit_as(engine::LOCAL, change)
    }

    /// Edits in a transaction with this origin.
    pub(crate) fn edit_as<T>(
        &mut self,
        origin: &str,
        change: impl FnOnce(&mut TransactionMut<'_>) -> T,
    ) -> Result<(T, Option<Vec<u8>>), Broken> {
        self.usable()?;
        let outcome = engine::transact(&self.doc, origin, |txn| {
            let result = change(txn);
            (result, txn.has_changes().then(|| txn.encode_update_v1()))
        });
        let (result, update) = outcome.inspect_err(|_| self.broken = true)?;
        let update = update.map(|update| self.note(update)).transpose()?;
        Ok((result, update))
    }

    /// Applies an update that is part of a local edit. Updates that wait for it go on waiting until the next
    /// one arrives, so that nothing else changes in the middle of the edit.
    ///
    /// # Errors
    ///
    /// The same as for [`Document::apply`].
    pub fn apply_own(&mut self, update: &[u8]) -> Result<(), BadUpdate> {
        let mut decoded = Vec::new();
        self.admit(update, &mut { Bounds::MESSAGE }, &mut decoded)?;
        self.edited = true;
        self.merge(decoded)
    }

    /// Applies a local edit that was written as bytes with the id of [`Document::client`]. It is checked as
    /// in [`Document::accept`], so an edit beyond a limit is refused and breaks nothing.
    pub(crate) fn accept_own(&mut self, update: &[u8]) -> Result<(), BadUpdate> {
        let (mut decoded, impersonated) = (Vec::new(), self.impersonated);
        let applied = self.admit(update, &mut { Bounds::UNPUBLISHED }, &mut decoded);
        self.impersonated = impersonated;
        if applied? != Applied::New {
            return Err(BadUpdate::Misplaced);
        }
        self.edited = true;
        self.merge(decoded)
    }

    /// Records a local change that was not made by [`Document::edit`], such as one by the undo manager.
    /// Returns the update to publish.
    pub(crate) fn note(&mut self, update: Vec<u8>) -> Result<Vec<u8>, Broken> {
        let update = self.unwrapped(update).inspect_err(|_| self.broken = true)?;
        let walked = Update::walk(&update, Bounds::DOCUMENT).map_err(|_| Broken);
        let entered = walked.and_then(|walked| {
            if !walked.deletes.is_empty() {
                self.deletions.take();
            }
            self.structure.enter(&walked, &mut { usize::MAX }, &mut Before::default()).map_err(|_| Broken)
        });
        match entered {
            Ok(Fit::New | Fit::Known) => {
                self.edited = true;
                Ok(update)
            }
            Ok(Fit::Missing(_)) | Err(_) => {
                self.broken = true;
                Err(Broken)
            }
        }
    }

    /// Reads the content in a transaction of the merge engine.
    ///
    /// # Errors
    ///
    /// The document is broken, or breaks now.
    pub fn read<T>(&self, look: impl FnOnce(&yrs::Transaction<'_>) -> T) -> Result<T, Broken> {
        self.usable()?;
        engine::read(&self.doc, look)
    }

    /// Returns a hash of all edits and deletions. Replicas with the same content have the same one.
    ///
    /// # Errors
    ///
    /// The document is broken.
    pub fn revision(&self) -> Result<u64, Broken> {
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let deletions =
            self.read(|txn| *self.deletions.get_or_init(|| hasher.hash_one(engine::deletions(txn))))?;
        let mut known: Vec<_> = self.state_vector().iter().collect();
        known.sort_unstable();
        Ok(hasher.hash_one((known, deletions)))
    }

    /// The document of the merge engine, for observers. Edits go through [`Document::edit`], so that the
    /// guard knows them.
    pub fn doc(&self) -> &Doc {
        &self.doc
    }

    fn apply_within(&mut self, update: &[u8], bounds: Bounds) -> Result<Applied, BadUpdate> {
        let (decoded, applied) = self.admit_one(update, bounds);
        self.merge(decoded)?;
        applied
    }

    /// Checks and records an update, and those that waited for it. Returns the updates to merge, and the
    /// result of this one.
    fn admit_one(
        &mut self,
        update: &[u8],
        mut bounds: Bounds,
    ) -> (Vec<yrs::Update>, Result<Applied, BadUpdate>) {
        let mut decoded = Vec::new();
        self.admit_after_edits(&mut decoded);
        let applied = self.admit(update, &mut bounds, &mut decoded);
        self.admit_after(&applied, &mut decoded);
        (decoded, applied)
    }

    /// Applies waiting updates if an update with this result may have brought what they wait for.
    fn admit_after(&mut self, applied: &Result<Applied, BadUpdate>, decoded: &mut Vec<yrs::Update>) {
        if matches!(applied, Ok(Applied::New | Applied::Cleaned(_))) {
            self.admit_waiting(decoded);
        }
    }

    fn admit_after_edits(&mut self, decoded: &mut Vec<yrs::Update>) {
        if std::mem::take(&mut self.edited) {
            self.admit_waiting(decoded);
        }
    }

    /// Checks and records an update, and appends the updates to merge to `decoded`.
    fn admit(
        &mut self,
        update: &[u8],
        bounds: &mut Bounds,
        decoded: &mut Vec<yrs::Update>,
    ) -> Result<Applied, BadUpdate> {
        self.usable().map_err(|_| BadUpdate::Engine)?;
        let walked = Update::walk(update, *bounds)?;
        let mut before = Before::default();
        let own = self.structure.clock(self.client);
        self.impersonated |=
            walked.blocks.iter().any(|block| block.id.client == self.client && block.end() > own);
        let fit = match self.structure.enter(&walked, &mut bounds.looks, &mut before)? {
            Fit::Missing(id) => {
                let has_room = match bounds.waits {
                    Waits::Refuse => true,
                    Waits::Keep => self.pending.push(id, update),
                    Waits::KeepAll => self.pending.keep(id, update),
                };
                return if has_room { Ok(Applied::Waits) } else { Err(BadUpdate::NoRoom) };
            }
            fit => fit,
        };
        if fit == Fit::Known && walked.deletes.is_empty() {
            return Ok(Applied::Known);
        }
        if (before.is_strange || before.is_outside_sheets) && bounds.misplaced == MisplacedEdits::Refuse {
            self.structure.remove(&mut before);
            return Err(if before.is_strange { BadUpdate::Misplaced } else { BadUpdate::OutsideSheets });
        }
        let cleaned = (!before.forgotten.is_empty()).then(|| walked.without(update, &before.forgotten));
        let wrapped = match &cleaned {
            Some(cleaned) => wrap(&Update::walk(cleaned, Bounds::DOCUMENT)?, cleaned, &before.exceptions),
            None => wrap(&walked, update, &before.exceptions),
        };
        match engine::decode(wrapped.as_deref().or(cleaned.as_deref()).unwrap_or(update)) {
            Ok(Some(update)) => {
                self.wraps |= wrapped.is_some();
                self.deletions.take();
                decoded.push(update);
                Ok(match (fit, cleaned) {
                    (Fit::New, Some(cleaned)) => Applied::Cleaned(cleaned),
                    (Fit::New, None) => Applied::New,
                    (Fit::Known | Fit::Missing(_), _) => Applied::Known,
                })
            }
            Ok(None) | Err(Broken) => {
                self.structure.remove(&mut before);
                Err(BadUpdate::Engine)
            }
        }
    }

    /// Applies waiting updates that fit now. Updates that turn out to be bad are dropped, as if they had just
    /// arrived. All of them together have the limit on comparisons of one message.
    fn admit_waiting(&mut self, decoded: &mut Vec<yrs::Update>) {
        // The update had room before, so it always fits into the waiting list.
        let mut bounds = Bounds { waits: Waits::KeepAll, ..Bounds::MESSAGE };
        while !self.pending.is_empty() {
            let structure = &self.structure;
            let Some(update) = self.pending.take_ready(|id| id.clock < structure.clock(id.client)) else {
                return;
            };
            let _ = self.admit(&update, &mut bounds, decoded);
        }
    }

    fn merge(&mut self, decoded: Vec<yrs::Update>) -> Result<(), BadUpdate> {
        if decoded.is_empty() {
            return Ok(());
        }
        engine::apply(&self.doc, decoded).map_err(|Broken| {
            self.broken = true;
            BadUpdate::Engine
        })
    }

    fn unwrapped(&self, written: Vec<u8>) -> Result<Vec<u8>, Broken> {
        if self.wraps { unwrap(written).map_err(|_| Broken) } else { Ok(written) }
    }

    fn usable(&self) -> Result<(), Broken> {
        if self.broken { Err(Broken) } else { Ok(()) }
    }
}

const _: fn() = || {
    fn moves_between_threads<T: Send>() {}
    moves_between_threads::<Document>();
};
