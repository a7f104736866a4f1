//! Where commented text has been pasted. Yjs cannot move text, so the anchors of a comment stay with the
//! characters that were cut. The editor that pastes the text records new ones.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::{Anchor, TextDocument, annotations};
use crate::guard::EnginePanic;

const KIND: &str = "moved";

/// The anchors that replace a range's original ones.
#[derive(Serialize, Deserialize)]
struct MovedRange {
    start: Anchor,
    end: Anchor,
}

impl TextDocument {
    /// Records that the text that was anchored by `start` and `end` is now at `range`. Returns the update to
    /// publish.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn move_anchors(
        &mut self,
        [start, end]: [&Anchor; 2],
        range: Range<usize>,
    ) -> Result<Option<Vec<u8>>, EnginePanic> {
        let Some(id) = record_id(start, end) else { return Ok(None) };
        let [start, end] = self.range_anchors(range)?;
        let records = [(id, Some(MovedRange { start, end }))];
        self.annotate(|document| annotations::write(document, KIND, &records))
    }

    /// Returns the range that an anchored text was last moved to, unless it has been deleted there.
    pub fn moved_range(&self, [start, end]: [&Anchor; 2]) -> Option<Range<usize>> {
        let moved: MovedRange = annotations::read(self.document(), KIND, &record_id(start, end)?)?;
        Some(self.position(&moved.start)?..self.position(&moved.end)?).filter(|range| !range.is_empty())
    }
}

fn record_id(start: &Anchor, end: &Anchor) -> Option<String> {
    let [start, end] = [start.character()?, end.character()?];
    Some(format!("{}-{}/{}-{}", start.client, start.clock, end.client, end.clock))
}
