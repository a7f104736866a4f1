//! The list of a workbook's unresolved conflicts.

use rustidocs_document::api::Page;
use rustidocs_sheet::conflict::{Conflict, Conflicts};
use serde::Serialize;
use utoipa::ToSchema;

use super::Problem;
use crate::store::paging::PageQuery;

type ConflictPage = Page<Conflict>;

/// A page of conflicts. Move conflicts come first, followed by value conflicts sorted by sheet, row and
/// column.
#[derive(Debug, Serialize, ToSchema)]
pub struct ConflictList {
    #[serde(flatten)]
    page: ConflictPage,
    /// The number of conflicts on all pages.
    total: usize,
}

impl ConflictList {
    pub(super) fn select(all: Conflicts, page: &PageQuery) -> Result<ConflictList, Problem> {
        let page = page.select_in_order("conflicts", all.conflicts, |conflict| conflict.id.clone())?;
        Ok(ConflictList { page, total: all.total })
    }
}
