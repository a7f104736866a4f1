//! Point-in-time document content. An event is the diff between two snapshots.

use std::collections::BTreeMap;

use rustidocs_document::text::{Delta, VisibleText, delta};
use rustidocs_sheet::Sheet;

use super::event::{Cells, EventPayload};
use crate::store::export::{ExportError, WorkbookState};

/// An immutable copy of the content, which shares its memory with the replica. Its methods block until
/// formulas are calculated.
pub(crate) enum Snapshot {
    Text {
        text: VisibleText,
        /// Whether the text was extracted from other root types, in which case Yjs deltas do not apply.
        is_rich: bool,
    },
    Workbook(Box<WorkbookState>),
}

impl Snapshot {
    pub(super) fn content(&self) -> Result<EventPayload, ExportError> {
        Ok(match self {
            Snapshot::Text { text, .. } => {
                EventPayload::Content { text: Some(text.to_string()), sheets: None, cells: None }
            }
            Snapshot::Workbook(state) => {
                let (values, sheets) = (state.values()?, state.workbook.sheets().iter());
                let names = sheets.clone().map(|sheet| sheet.name().to_owned());
                let cells = names.clone().zip(sheets.map(|sheet| Cells(values.json_cells(sheet))));
                EventPayload::Content {
                    text: None,
                    sheets: Some(names.collect()),
                    cells: Some(cells.collect()),
                }
            }
        })
    }

    /// Returns the change since `earlier`, or `None` if the text and all values are the same. `exact` is the
    /// Yjs delta between the two, if known.
    pub(super) fn diff_since(
        &self,
        earlier: &Snapshot,
        exact: Option<Vec<Delta>>,
    ) -> Result<Option<EventPayload>, ExportError> {
        let identity = |sheet: &Sheet| (sheet.id().clone(), sheet.name().to_owned());
        let tabs = |state: &WorkbookState| state.workbook.sheets().iter().map(identity).collect::<Vec<_>>();
        match (earlier, self) {
            (Snapshot::Text { text: old, is_rich: was_rich }, Snapshot::Text { text, is_rich }) => {
                let exact = exact.filter(|_| !was_rich && !is_rich);
                let delta = exact.unwrap_or_else(|| delta::diff(old, &text.to_string()));
                Ok((!delta.is_empty()).then_some(EventPayload::Change { delta: Some(delta), cells: None }))
            }
            (Snapshot::Workbook(old), Snapshot::Workbook(new)) if tabs(old) == tabs(new) => {
                let (old_values, values) = (old.values()?, new.values()?);
                let changes =
                    new.workbook.sheets().iter().zip(old.workbook.sheets()).map(|(sheet, before)| {
                        (sheet.name().to_owned(), Cells(values.json_changes(sheet, (&old_values, before))))
                    });
                let cells: BTreeMap<_, _> = changes.filter(|(_, cells)| !cells.0.is_empty()).collect();
                Ok((!cells.is_empty()).then_some(EventPayload::Change { delta: None, cells: Some(cells) }))
            }
            _ => self.content().map(Some),
        }
    }
}
