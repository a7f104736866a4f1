//! Conflicts: places where a merge has produced text that nobody wrote, such as `750600` after two users
//! replaced `500` (`docs/decisions/text-conflicts.md`).
//!
//! A conflict marks one or more places, and stores two versions of each. It lasts until a user resolves it or
//! edits the marked text. The web app implements the same rules in `doc-service/web/src/text/conflicts`, and
//! both are tested against `cases.tsv`.
//!
//! # Layout
//!
//! - `watcher`: compares the remote updates that arrive with the local edits that are not saved yet.
//! - `weave`: the characters of both versions, in order. `collisions`: decides which changes conflict.

mod collisions;
#[cfg(test)]
mod tests;
mod watcher;
mod weave;

use std::ops::Range;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
pub use watcher::MergeWatcher;

use super::{Anchor, TextDocument, annotations};
use crate::guard::EnginePanic;

const KIND: &str = "conflict";

/// The maximum number of conflicts that are listed, and that one merge can add.
pub const TEXT_CONFLICTS_MAX: usize = 100;

/// The maximum number of places in a conflict.
const PLACES_MAX: usize = 200;

/// The maximum length of [`TextVersion::value`], in characters.
const VALUE_CHARS_MAX: usize = 500;

/// The cause of a conflict in a text document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum TextConflictKind {
    /// Two users changed the same words.
    Replaced,
    /// A user typed into a passage that another user deleted. The first version restores the passage.
    Deleted,
    /// A user typed into a passage that another user moved. The first version moves the typed words too.
    Moved,
    /// A table row or column, or a passage that two users moved, appears twice. Each version keeps one copy.
    Duplicated,
}

/// One of the two ways to resolve a conflict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
pub struct TextVersion {
    /// The words that the author entered, truncated with `…` after 500 characters.
    pub value: String,
    /// The author's name, or an empty string if it is unknown.
    pub author: String,
    /// False if the version's full text is unknown or too long to store.
    pub can_keep: bool,
}

/// An unresolved conflict in a text document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
pub struct TextConflict {
    /// Identifies the conflict in `resolve_conflict`.
    pub id: String,
    /// The cause.
    pub kind: TextConflictKind,
    /// The marked text.
    pub places: Vec<MarkedText>,
    /// The two versions of the marked text.
    #[serde(rename = "choices")]
    pub versions: Vec<TextVersion>,
}

/// A range of characters that a conflict marks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
pub struct MarkedText {
    /// Zero-based offset in Unicode characters.
    pub at: usize,
    /// The number of characters.
    pub length: usize,
}

/// A conflict that is about to be stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewConflict {
    /// The cause.
    pub kind: TextConflictKind,
    /// Each place's characters, and its text in both versions if that is known. The places are in order.
    pub places: Vec<(Range<usize>, [Option<String>; 2])>,
    /// The words that describe each version.
    pub values: [String; 2],
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct StoredConflict {
    kind: TextConflictKind,
    places: Vec<StoredPlace>,
    values: [String; 2],
    authors: [String; 2],
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct StoredPlace {
    start: Anchor,
    end: Anchor,
    /// The text that the merge produced.
    text: String,
    versions: [Option<String>; 2],
}

/// The reason why a conflict cannot be resolved.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ResolveError {
    /// The conflict does not exist, or its text has been edited.
    #[error("this conflict has already been resolved")]
    Resolved,
    /// See [`TextVersion::can_keep`].
    #[error("this version is not available: edit the text instead")]
    NoVersion,
}

impl TextDocument {
    /// Lists the first [`TEXT_CONFLICTS_MAX`] unresolved conflicts, in the order of the text.
    pub fn conflicts(&self) -> Vec<TextConflict> {
        let mut conflicts = Vec::new();
        for id in annotations::ids(self.document(), KIND).into_iter().take(10 * TEXT_CONFLICTS_MAX) {
            let Some((stored, ranges)) = self.open_conflict(&id) else { continue };
            let version = |side: usize| TextVersion {
                value: truncate(&stored.values[side]),
                author: truncate(&stored.authors[side]),
                can_keep: stored.places.iter().all(|place| place.versions[side].is_some()),
            };
            let places = ranges.iter().map(|range| MarkedText { at: range.start, length: range.len() });
            let versions = vec![version(0), version(1)];
            conflicts.push(TextConflict { id, kind: stored.kind, places: places.collect(), versions });
        }
        conflicts.sort_by_key(|conflict| conflict.places[0].at);
        conflicts.truncate(TEXT_CONFLICTS_MAX);
        conflicts
    }

    /// Stores conflicts. Returns the update to publish, if anything changed.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn add_conflicts(&mut self, conflicts: Vec<NewConflict>) -> Result<Option<Vec<u8>>, EnginePanic> {
        let mut records = Vec::new();
        for NewConflict { kind, places, values } in conflicts.into_iter().take(TEXT_CONFLICTS_MAX) {
            let mut stored = StoredConflict { kind, places: Vec::new(), values, authors: Default::default() };
            for (range, versions) in places {
                let [start, end] = self.range_anchors(range.clone())?;
                stored.places.push(StoredPlace { start, end, text: self.visible().slice(range), versions });
            }
            // Editors that find the same conflict choose the same id.
            let Some(first) = stored.places.first() else { continue };
            let id = first.start.character().map_or("end".into(), |id| format!("{}-{}", id.client, id.clock));
            records.extend(stored.within_limits().map(|stored| (id, Some(stored))));
        }
        self.annotate(|document| annotations::write(document, KIND, &records))
    }

    /// Returns the replacements that turn a conflict's places into one of its versions, in descending order.
    ///
    /// Places are always replaced as a whole. If only the unwanted characters were deleted, two users who
    /// chose different versions at the same time would delete both, and no new conflict would show it.
    ///
    /// # Errors
    ///
    /// Fails if the conflict has been resolved, or the version is not available.
    pub fn conflict_version(
        &self,
        id: &str,
        version: usize,
    ) -> Result<Vec<(Range<usize>, String)>, ResolveError> {
        let (stored, ranges) = self.open_conflict(id).ok_or(ResolveError::Resolved)?;
        let texts = stored.places.into_iter().map(|place| place.versions.into_iter().nth(version).flatten());
        let replacements = ranges.into_iter().zip(texts).rev().map(|(range, text)| Some((range, text?)));
        replacements.collect::<Option<_>>().ok_or(ResolveError::NoVersion)
    }

    /// Removes a conflict, along with those whose text has been edited. Returns the update to publish.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn dismiss_conflict(&mut self, id: &str) -> Result<Option<Vec<u8>>, EnginePanic> {
        self.remove_conflicts(Some(id))
    }

    /// Removes the conflicts whose text has been edited, because their versions contain deleted text. Returns
    /// the update to publish, if there were any.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn remove_edited_conflicts(&mut self) -> Result<Option<Vec<u8>>, EnginePanic> {
        self.remove_conflicts(None)
    }

    fn remove_conflicts(&mut self, dismissed: Option<&str>) -> Result<Option<Vec<u8>>, EnginePanic> {
        let mut ids = annotations::ids(self.document(), KIND);
        ids.retain(|id| Some(id.as_str()) == dismissed || self.is_edited(id));
        let records = Vec::from_iter(ids.into_iter().map(|id| (id, None::<StoredConflict>)));
        self.annotate(|document| annotations::write(document, KIND, &records))
    }

    /// Returns false for a conflict that is open, or whose text has not been received yet.
    fn is_edited(&self, id: &str) -> bool {
        let places = annotations::read(self.document(), KIND, id).map(|it: StoredConflict| it.places);
        let mut anchors =
            places.iter().flatten().take(PLACES_MAX).flat_map(|place| [&place.start, &place.end]);
        anchors.all(|anchor| self.position(anchor).is_some()) && self.open_conflict(id).is_none()
    }

    /// Returns a conflict and the ranges of its places, unless any of them has been edited.
    fn open_conflict(&self, id: &str) -> Option<(StoredConflict, Vec<Range<usize>>)> {
        let stored: StoredConflict = annotations::read(self.document(), KIND, id)?;
        let mut ranges: Vec<Range<usize>> = Vec::new();
        for place in stored.places.iter().take(PLACES_MAX) {
            let start = self.position(&place.start)?;
            let end = if place.text.is_empty() { start } else { self.position(&place.end)? };
            let is_in_order = ranges.last().map_or(0, |last| last.end) <= start && start <= end;
            if !is_in_order
                || end - start > place.text.len()
                || self.visible().slice(start..end) != place.text
            {
                return None;
            }
            ranges.push(start..end);
        }
        (!ranges.is_empty() && ranges.len() == stored.places.len()).then_some((stored, ranges))
    }
}

impl StoredConflict {
    /// Drops the versions of a conflict that is too large to store. Returns `None` if that is not enough.
    fn within_limits(mut self) -> Option<StoredConflict> {
        let fits = |conflict: &StoredConflict| {
            conflict.places.len() <= PLACES_MAX
                && serde_json::to_string(conflict)
                    .is_ok_and(|json| json.len() <= annotations::RECORD_BYTES_MAX)
        };
        self.values = self.values.each_ref().map(|value| truncate(value.trim()));
        if !fits(&self) {
            self.places.truncate(1);
            self.places[0].versions = [None, None];
        }
        fits(&self).then_some(self)
    }
}

fn truncate(text: &str) -> String {
    match text.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
