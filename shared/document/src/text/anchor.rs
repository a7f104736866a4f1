//! Positions that move with the characters around them: Yjs relative positions, in the JSON form that
//! y-codemirror and similar editors put into an awareness state.

use serde::{Deserialize, Serialize};
use shared::limits::CLOCK_MAX;
use shared::protocol::lib0::NUMBER_MAX;
use yrs::{Assoc, ID, IndexScope, IndexedSequence, ReadTxn, StickyIndex, TextRef};

use super::CONTENT;
use crate::update::parser::Id;

/// A position in a text document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anchor {
    /// The nested type that contains the anchor, or `None` if the anchor is in a root type.
    #[serde(rename = "type", default)]
    nested: Option<AnchorId>,
    /// The name of the root type that contains the anchor.
    #[serde(default)]
    tname: Option<String>,
    /// The character that the anchor is attached to, or `None` at the end of the text.
    #[serde(default)]
    item: Option<AnchorId>,
    /// If negative, the anchor is attached to the preceding character.
    #[serde(default)]
    assoc: i32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct AnchorId {
    client: u64,
    clock: u32,
}

/// The neighbor a position is attached to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AnchorSide {
    /// The preceding character. Text inserted at the anchor ends up after the anchor.
    Before,
    /// The following character. Text inserted at the anchor ends up before the anchor.
    After,
}

impl Anchor {
    /// Creates an anchor at an offset in UTF-16 code units.
    pub(super) fn at<T: ReadTxn>(content: &TextRef, txn: &T, unit: u32, side: AnchorSide) -> Anchor {
        let (assoc, number) = match side {
            AnchorSide::Before => (Assoc::Before, -1),
            AnchorSide::After => (Assoc::After, 0),
        };
        let item = content.sticky_index(txn, unit, assoc).and_then(|index| index.id().copied());
        let item = item.map(|id| AnchorId { client: id.client.get(), clock: id.clock });
        Anchor { nested: None, tname: Some(CONTENT.to_owned()), item, assoc: number }
    }

    /// Attaches a position to a character, which may have been deleted.
    pub(crate) fn attached_to(Id { client, clock }: Id, side: AnchorSide) -> Anchor {
        let assoc = if side == AnchorSide::Before { -1 } else { 0 };
        Anchor { nested: None, tname: None, item: Some(AnchorId { client, clock }), assoc }
    }

    /// Returns the character that the anchor is attached to.
    pub(crate) fn character(&self) -> Option<Id> {
        self.item.map(|AnchorId { client, clock }| Id { client, clock })
    }

    /// Returns the anchor's current offset in UTF-16 code units, or `None` if the anchor is not in this text
    /// or refers to an edit that has not been received yet.
    pub(super) fn utf16_offset<T: ReadTxn>(&self, content: &TextRef, txn: &T) -> Option<u32> {
        let assoc = if self.assoc < 0 { Assoc::Before } else { Assoc::After };
        let scope = match (self.item, &self.tname) {
            (Some(id), _) if id.client <= NUMBER_MAX && id.clock < CLOCK_MAX => {
                IndexScope::Relative(ID::new(yrs::ClientID::new(id.client), id.clock))
            }
            (None, Some(name)) if name == CONTENT => IndexScope::Root(CONTENT.into()),
            _ => return None,
        };
        let offset = StickyIndex::new(scope, assoc).get_offset(txn)?;
        let here: &yrs::branch::Branch = content.as_ref();
        (offset.branch == yrs::branch::BranchPtr::from(here)).then_some(offset.index)
    }
}
