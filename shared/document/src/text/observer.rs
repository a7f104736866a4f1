//! Converts the merge engine's text changes, in UTF-16 units, to deltas in scalars.

use std::sync::Arc;

use parking_lot::Mutex;
use yrs::types::Delta as YDelta;
use yrs::types::text::YChange;
use yrs::{Any, Observable, Out, Text, TextRef};

use super::delta::{self, Delta};
use super::visible::VisibleText;
use super::{CONTENT, EMBED};
use crate::guard::LOCAL;

/// Changes that did not come from local edits. Each change is a list of operations.
pub(super) type Changes = Arc<Mutex<Vec<Vec<YDelta<String>>>>>;

/// Collects all text changes except local edits, which the caller made itself.
pub(super) fn observe(content: &TextRef) -> Changes {
    let changes = Changes::default();
    let sink = changes.clone();
    content.observe(CONTENT, move |txn, event| {
        if txn.origin().is_none_or(|origin| *origin != LOCAL.into()) {
            sink.lock().push(event.delta(txn).iter().map(|delta| delta.clone().map(to_text)).collect());
        }
    });
    changes
}

/// Returns the visible text, with each embed as one character.
pub(super) fn visible_text<T: yrs::ReadTxn>(content: &TextRef, txn: &T) -> String {
    content.diff(txn, YChange::identity).into_iter().map(|diff| to_text(diff.insert)).collect()
}

/// Returns the positions of the embeds in the visible text, in scalars.
pub(super) fn embed_positions<T: yrs::ReadTxn>(content: &TextRef, txn: &T) -> Vec<usize> {
    let mut positions = Vec::new();
    let mut at = 0;
    for diff in content.diff(txn, YChange::identity) {
        if let Out::Any(Any::String(letters)) = &diff.insert {
            at += letters.chars().count();
        } else {
            positions.push(at);
            at += 1;
        }
    }
    positions
}

/// Applies the observed changes to the visible text, and returns them as deltas measured in Unicode scalars.
///
/// If half of a surrogate pair is deleted, or something is inserted between the halves, Yjs shows U+FFFD for
/// each half without reporting it. In that case, or if the lengths differ afterward, the whole text is
/// diffed.
pub(super) fn apply_observed(
    visible: &mut VisibleText,
    changes: Vec<Vec<YDelta<String>>>,
    len_utf16: usize,
    letters: impl FnOnce() -> String,
) -> Vec<Delta> {
    let before = visible.clone();
    let mut all = Vec::new();
    let mut splits = false;
    for change in changes {
        let steps = to_scalar_deltas(visible, change, &mut splits);
        visible.apply(&steps);
        all.push(steps);
    }
    if splits || visible.len_utf16() != len_utf16 || all.len() > 1 {
        let letters = letters();
        let steps = delta::diff(&before, &letters);
        *visible = before;
        visible.apply(&steps);
        return steps;
    }
    all.pop().unwrap_or_default()
}

fn to_scalar_deltas(visible: &VisibleText, change: Vec<YDelta<String>>, splits: &mut bool) -> Vec<Delta> {
    // Current position in the text before the change.
    let (mut unit, mut scalar) = (0usize, 0usize);
    let mut forward = |units: u32| {
        unit += units as usize;
        let next = visible.utf16_to_scalar(unit);
        *splits |= visible.scalar_to_utf16(next) != unit;
        let passed = next.saturating_sub(scalar);
        scalar = next;
        passed
    };
    let steps = change.into_iter().map(|step| match step {
        YDelta::Retain(units, _) => Delta::Retain(forward(units)),
        YDelta::Deleted(units) => Delta::Delete(forward(units)),
        YDelta::Inserted(text, _) => Delta::Insert(text),
    });
    steps.collect()
}

fn to_text(value: Out) -> String {
    if let Out::Any(Any::String(letters)) = value { String::from(&*letters) } else { EMBED.into() }
}
