//! Converts the merge engine's text changes, in UTF-16 units, to deltas in scalars.

use std::sync::Arc;

use parking_lot::Mutex;
use yrs::types::Delta as YDelta;
use yrs::types::text::{Diff, YChange};
use yrs::{Any, Observable, Out, Text, TextRef};

use super::delta::{self, Delta};
use super::visible::VisibleText;
use super::{CONTENT, EMBED};
use crate::guard::LOCAL;

/// A delta operation in UTF-16 units.
#[derive(Debug)]
pub(super) enum Utf16Delta {
    Retain(u32),
    Insert(String),
    Delete(u32),
}

/// Changes that did not come from local edits. Each change is a list of operations.
pub(super) type Changes = Arc<Mutex<Vec<Vec<Utf16Delta>>>>;

/// Collects all text changes except local edits, which the caller made itself.
pub(super) fn observe(content: &TextRef) -> Changes {
    let changes = Changes::default();
    let sink = changes.clone();
    content.observe(CONTENT, move |txn, event| {
        if txn.origin().is_none_or(|origin| *origin != LOCAL.into()) {
            sink.lock().push(event.delta(txn).iter().map(convert_delta).collect());
        }
    });
    changes
}

/// Returns the visible text, with each embed as one character.
pub(super) fn visible_text<T: yrs::ReadTxn>(content: &TextRef, txn: &T) -> String {
    let diffs = content.diff(txn, YChange::identity);
    diffs.into_iter().fold(String::new(), |mut text, Diff { insert, .. }| {
        push_text(&mut text, &insert);
        text
    })
}

/// Applies the observed changes to the visible text, and returns them as deltas measured in Unicode scalars.
///
/// If half of a surrogate pair is deleted, or something is inserted between the halves, Yjs shows U+FFFD for
/// each half without reporting it. In that case, or if the lengths differ afterward, the whole text is
/// diffed.
pub(super) fn apply_observed(
    visible: &mut VisibleText,
    changes: Vec<Vec<Utf16Delta>>,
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

fn to_scalar_deltas(visible: &VisibleText, change: Vec<Utf16Delta>, splits: &mut bool) -> Vec<Delta> {
    let mut steps = Vec::with_capacity(change.len());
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
    for step in change {
        steps.push(match step {
            Utf16Delta::Retain(units) => Delta::Retain(forward(units)),
            Utf16Delta::Delete(units) => Delta::Delete(forward(units)),
            Utf16Delta::Insert(text) => Delta::Insert(text),
        });
    }
    steps
}

fn convert_delta(delta: &YDelta) -> Utf16Delta {
    match delta {
        YDelta::Retain(units, _) => Utf16Delta::Retain(*units),
        YDelta::Deleted(units) => Utf16Delta::Delete(*units),
        YDelta::Inserted(value, _) => {
            let mut text = String::new();
            push_text(&mut text, value);
            Utf16Delta::Insert(text)
        }
    }
}

fn push_text(text: &mut String, value: &Out) {
    match value {
        Out::Any(Any::String(letters)) => text.push_str(letters),
        _ => text.push(EMBED),
    }
}
