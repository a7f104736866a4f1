//! The list of a document's unresolved conflicts.

use rustidocs_document::api::Page;
use rustidocs_document::text::conflicts::TextConflict;
use rustidocs_sheet::conflict::Conflict;
use serde::Serialize;
use utoipa::ToSchema;

use super::Problem;
use crate::store::paging::PageQuery;

type ConflictPage = Page<ListedConflict>;

/// A conflict in a spreadsheet or in a text document.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
pub(super) enum ListedConflict {
    Sheet(Conflict),
    Text(TextConflict),
}

/// A page of conflicts. In a spreadsheet, move conflicts come first, followed by value conflicts sorted by
/// sheet, row and column. In a text document, they are in the order of the text.
#[derive(Debug, Serialize, ToSchema)]
pub struct ConflictList {
    #[serde(flatten)]
    page: ConflictPage,
    /// The number of conflicts on all pages.
    total: usize,
}

impl ConflictList {
    pub(super) fn select(
        all: impl IntoIterator<Item = ListedConflict>,
        page: &PageQuery,
    ) -> Result<ConflictList, Problem> {
        let all = Vec::from_iter(all);
        let total = all.len();
        let page = page.select_in_order("conflicts", all, |conflict| match conflict {
            ListedConflict::Sheet(Conflict { id, .. }) | ListedConflict::Text(TextConflict { id, .. }) => {
                id.clone()
            }
        })?;
        Ok(ConflictList { page, total })
    }
}
