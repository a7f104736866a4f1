//! Point-in-time document content. An event is the diff between two snapshots.

use std::collections::BTreeMap;

use rustidocs_document::text::{Delta, VisibleText, delta};
use rustidocs_sheet::Sheet;
use serde_json::{Value, json};

use super::event::{Cells, EventPayload};
use crate::replica::calls::commands::pointer;
use crate::replica::view::session::mentions_function;
use crate::store::export::{ExportError, WorkbookState};

/// Objects with a longer JSON pointer are replaced whole, because every operation repeats its pointer.
const POINTER_BYTES_MAX: usize = 256;

/// An immutable copy of the content, which shares its memory with the replica. Its methods block until
/// formulas are calculated.
pub(crate) enum Snapshot {
    Text {
        text: VisibleText,
        /// The maps and arrays, if the document has more than plain text. Yjs deltas then do not apply.
        data: Option<Value>,
    },
    Workbook(Box<WorkbookState>),
}

impl Snapshot {
    /// Returns true if the values can change without a new revision.
    pub(super) fn is_volatile(&self) -> bool {
        let Snapshot::Workbook(state) = self else { return false };
        mentions_function(&state.workbook, &["NOW", "TODAY", "RAND"])
    }

    /// Returns true if a Yjs delta describes every change to this content.
    pub(super) fn is_plain_text(&self) -> bool {
        matches!(self, Snapshot::Text { data: None, .. })
    }

    pub(super) fn content(&self) -> Result<EventPayload, ExportError> {
        Ok(match self {
            Snapshot::Text { text, data } => {
                let data = data.clone().filter(|data| *data != json!({}));
                EventPayload::Content { text: Some(text.to_string()), data, sheets: None, cells: None }
            }
            Snapshot::Workbook(state) => {
                let values = state.values()?;
                let sheets = state.workbook.sheets().iter();
                let names = sheets.clone().map(|sheet| sheet.name().to_owned());
                let cells = names.clone().zip(sheets.map(|sheet| Cells(values.json_cells(sheet))));
                EventPayload::Content {
                    text: None,
                    data: None,
                    sheets: Some(names.collect()),
                    cells: Some(cells.collect()),
                }
            }
        })
    }

    /// Returns the change since `earlier`. `exact` is the Yjs delta between the two, if known.
    pub(super) fn diff_since(
        &self,
        earlier: &Snapshot,
        exact: Option<Vec<Delta>>,
    ) -> Result<EventPayload, ExportError> {
        let identity = |sheet: &Sheet| (sheet.id().clone(), sheet.name().to_owned());
        let tabs = |state: &WorkbookState| state.workbook.sheets().iter().map(identity).collect::<Vec<_>>();

        match (earlier, self) {
            (Snapshot::Text { text: old, data: old_data }, Snapshot::Text { text, data }) => {
                let exact = exact.filter(|_| old_data.is_none() && data.is_none());
                let delta = exact.unwrap_or_else(|| delta::diff(old, &text.to_string()));

                let empty = json!({});
                let mut patch = Vec::new();
                diff_json("", old_data.as_ref().or(Some(&empty)), data.as_ref().or(Some(&empty)), &mut patch);
                let patch = (!patch.is_empty()).then_some(patch);
                Ok(EventPayload::Change { delta: Some(delta), patch, cells: None })
            }
            (Snapshot::Workbook(old), Snapshot::Workbook(new)) if tabs(old) == tabs(new) => {
                let old_values = old.values()?;
                let values = new.values()?;
                let changes =
                    new.workbook.sheets().iter().zip(old.workbook.sheets()).map(|(sheet, before)| {
                        (sheet.name().to_owned(), Cells(values.json_changes(sheet, (&old_values, before))))
                    });
                let cells: BTreeMap<_, _> = changes.filter(|(_, cells)| !cells.0.is_empty()).collect();
                Ok(EventPayload::Change { delta: None, patch: None, cells: Some(cells) })
            }
            _ => self.content(),
        }
    }
}

/// Appends the JSON Patch operations that turn one value into another. Arrays are replaced whole.
fn diff_json(path: &str, old: Option<&Value>, new: Option<&Value>, patch: &mut Vec<Value>) {
    match (old, new) {
        _ if old == new => {}
        (Some(Value::Object(old)), Some(Value::Object(new))) if path.len() <= POINTER_BYTES_MAX => {
            for key in new.keys().chain(old.keys().filter(|key| !new.contains_key(*key))) {
                diff_json(&format!("{path}{}", pointer(key)), old.get(key), new.get(key), patch);
            }
        }
        (_, Some(value)) => patch.push(json!({ "op": "add", "path": path, "value": value })),
        (_, None) => patch.push(json!({ "op": "remove", "path": path })),
    }
}
