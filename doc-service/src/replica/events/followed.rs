//! The replica of a followed document, which turns edits into news. A call may take long.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustidocs_calc::Values;
use rustidocs_document::text::{self, VisibleText, delta};
use rustidocs_document::{Applied, BadUpdate, DocumentOptions, Kind, READ_ONLY_CLIENT, TextDocument};
use rustidocs_sheet::{Sheet, Workbook};

use super::event::{Cells, News};
use crate::replica::calls::Problem;
use crate::replica::calls::workbook::WorkbookReplica;

/// A replica, with the content that its followers know.
pub(super) enum Followed {
    Text {
        document: Box<TextDocument>,
        /// The plain text of a document that has more than a text, such as rich text.
        plain: Option<VisibleText>,
    },
    Workbook {
        replica: Box<WorkbookReplica>,
        told: Box<Workbook>,
        values: Arc<Values>,
    },
}

impl Followed {
    pub(super) fn load(options: DocumentOptions, state: &[u8]) -> Result<Followed, Problem> {
        if options.kind == Kind::Text {
            let document = Box::new(TextDocument::load(READ_ONLY_CLIENT, state).map_err(Problem::damaged)?);
            return Ok(Followed::Text {
                plain: plain(&document)?.as_deref().map(VisibleText::new),
                document,
            });
        }
        let mut replica = Box::new(WorkbookReplica::load(READ_ONLY_CLIENT, state).map_err(Problem::damaged)?);
        let (values, told) = (replica.computed()?, replica.document.workbook().clone().into());
        Ok(Followed::Workbook { replica, told, values })
    }

    pub(super) fn content(&self) -> News {
        match self {
            Followed::Text { document, plain } => {
                let text = plain.as_ref().unwrap_or(document.visible()).to_string();
                News::Content { text: Some(text), sheets: None, cells: None }
            }
            Followed::Workbook { told, values, .. } => {
                let sheets = told.sheets().iter().map(|sheet| sheet.name().to_owned());
                let cells =
                    sheets.clone().zip(told.sheets().iter().map(|sheet| Cells(values.json_cells(sheet))));
                News::Content { text: None, sheets: Some(sheets.collect()), cells: Some(cells.collect()) }
            }
        }
    }

    /// Applies edits. Returns `None` if the text and all values are as before.
    pub(super) fn apply(&mut self, updates: &[&[u8]]) -> Result<Option<News>, Problem> {
        match self {
            Followed::Text { document, plain: told } => {
                let before = told.take().map_or_else(|| Ok(document.visible().clone()), Err);
                let (steps, applied) = document.apply(updates);
                check(applied)?;
                let now = plain(document)?;
                let delta = match (before, &now) {
                    (Ok(_), None) => steps,
                    (Ok(before) | Err(before), Some(now)) => delta::between(&before, now),
                    (Err(before), None) => delta::between(&before, &document.visible().to_string()),
                };
                *told = now.as_deref().map(VisibleText::new);
                Ok((!delta.is_empty()).then_some(News::Change { delta: Some(delta), cells: None }))
            }
            Followed::Workbook { replica, told, values } => {
                check(replica.receive(updates))?;
                let old_values = std::mem::replace(values, replica.computed()?);
                let old = std::mem::replace(&mut **told, replica.document.workbook().clone());
                let identity = |sheet: &Sheet| (sheet.id().clone(), sheet.name().to_owned());
                if !told.sheets().iter().map(identity).eq(old.sheets().iter().map(identity)) {
                    return Ok(Some(self.content()));
                }
                let changes = told.sheets().iter().zip(old.sheets()).map(|(sheet, before)| {
                    (sheet.name().to_owned(), Cells(values.json_changes(sheet, (&old_values, before))))
                });
                let cells: BTreeMap<_, _> = changes.filter(|(_, cells)| !cells.0.is_empty()).collect();
                Ok((!cells.is_empty()).then_some(News::Change { delta: None, cells: Some(cells) }))
            }
        }
    }
}

/// Returns the plain text of a document, if it is not just the visible text.
fn plain(document: &TextDocument) -> Result<Option<String>, Problem> {
    Ok(text::contents(document.document()).map_err(Problem::damaged)?.map(|contents| contents.text()))
}

fn check(applied: Vec<Result<Applied, BadUpdate>>) -> Result<(), Problem> {
    applied.into_iter().try_for_each(|applied| applied.map(drop)).map_err(Problem::damaged)
}
