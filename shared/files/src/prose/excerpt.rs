//! The cells that a text shows of a range: the answer of `GET /documents/{id}/excerpts/{range}`.

use rustidocs_sheet::style::Align;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Cells as people see them. Hidden rows and columns are left out.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Excerpt {
    /// The present address of the cells, with their sheet.
    pub range: String,
    /// At most 100 rows of at most 26 cells.
    pub rows: Vec<Vec<ExcerptCell>>,
    /// True if the range has more rows or columns.
    pub is_cut: bool,
}

/// A cell of an excerpt.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ExcerptCell {
    /// Its formatted value.
    pub text: String,
    /// The alignment of the text.
    pub align: Align,
    /// True for bold letters.
    pub bold: bool,
}
