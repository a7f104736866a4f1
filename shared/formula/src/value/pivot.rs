//! The meaning of a pivot table's cells, which formatting, charts and `GETPIVOTDATA` need.

use serde::{Deserialize, Serialize};

use super::{Shape, Value};

/// The purpose of a row or column in a pivot table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PivotLine {
    /// Headings or labels.
    Labels,
    /// The results for one item of the innermost field.
    Item,
    /// The results for one item of an outer field.
    Subtotal,
    /// The results for all items.
    GrandTotal,
}

/// A cell of a pivot table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PivotCell {
    /// The numbers of rows and columns between the pivot table's formula and this cell.
    pub offset: [usize; 2],
    /// The numbers of rows and columns in the pivot table.
    pub size: [usize; 2],
    /// The purpose of the cell's row.
    pub row: PivotLine,
    /// The purpose of the cell's column.
    pub col: PivotLine,
    /// The number format, unless the cell has one of its own.
    pub number_format: Option<String>,
}

/// The structure of a pivot table's result.
#[derive(Debug)]
pub(crate) struct PivotLayout {
    pub(crate) rows: AxisLayout,
    pub(crate) cols: AxisLayout,
    pub(crate) values: Vec<FieldLayout>,
}

/// The rows or the columns of a pivot table.
#[derive(Debug)]
pub(crate) struct AxisLayout {
    pub(crate) fields: Vec<FieldLayout>,
    /// The items of each group, outermost first. A total has fewer items than there are fields.
    pub(crate) groups: Vec<Vec<Value>>,
}

/// A field as it appears in a pivot table.
#[derive(Debug)]
pub(crate) struct FieldLayout {
    pub(crate) heading: String,
    /// The header of the source column.
    pub(crate) header: String,
    pub(crate) number_format: Option<String>,
}

impl PivotLayout {
    /// Returns the number of rows above the results. Column fields need one for their names and one each for
    /// their items, and several values then need another.
    pub(crate) fn header_rows(&self) -> usize {
        match self.cols.fields.len() {
            0 => 1,
            fields => 1 + fields + usize::from(self.values.len() > 1),
        }
    }

    /// Returns the number of columns to the left of the results.
    pub(crate) fn label_cols(&self) -> usize {
        self.rows.fields.len().max(usize::from(!self.cols.fields.is_empty()))
    }

    /// Returns the number of columns for each group of columns.
    pub(crate) fn group_width(&self) -> usize {
        self.values.len().max(usize::from(!self.cols.fields.is_empty()))
    }

    pub(crate) fn shape(&self) -> Shape {
        // The names of the column fields need room even if the filters leave no groups.
        let result_cols = (self.cols.groups.len() * self.group_width()).max(self.cols.fields.len());
        Shape::new(self.header_rows() + self.rows.groups.len(), self.label_cols() + result_cols)
    }

    /// Returns the index of the group in a row of the result.
    pub(crate) fn row_group(&self, row: usize) -> Option<usize> {
        row.checked_sub(self.header_rows())
    }

    /// Returns the indexes of the group and the value in a column of the result.
    pub(crate) fn col_group(&self, col: usize) -> Option<(usize, usize)> {
        let col = col.checked_sub(self.label_cols())?;
        let group = col.checked_div(self.group_width()).filter(|group| *group < self.cols.groups.len())?;
        Some((group, col % self.group_width()))
    }

    pub(crate) fn cell(&self, row: usize, col: usize) -> PivotCell {
        let row_group = self.row_group(row);
        let col_group = self.col_group(col);
        let field = match (row_group, col_group) {
            (Some(_), Some((_, value))) => self.values.get(value),
            (Some(_), None) => self.rows.fields.get(col),
            (None, Some(_)) => row.checked_sub(1).and_then(|field| self.cols.fields.get(field)),
            (None, None) => None,
        };
        let shape = self.shape();
        PivotCell {
            offset: [row, col],
            size: [shape.rows, shape.cols],
            row: self.rows.line(row_group),
            col: self.cols.line(col_group.map(|(group, _)| group)),
            number_format: field.and_then(|field| field.number_format.clone()),
        }
    }
}

impl AxisLayout {
    fn line(&self, group: Option<usize>) -> PivotLine {
        match group.and_then(|group| self.groups.get(group)).map(Vec::len) {
            None => PivotLine::Labels,
            Some(items) if items == self.fields.len() => PivotLine::Item,
            Some(0) => PivotLine::GrandTotal,
            Some(_) => PivotLine::Subtotal,
        }
    }
}
