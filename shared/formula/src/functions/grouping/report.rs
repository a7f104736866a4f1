//! Lays out the header rows, the row labels and the results.

use std::borrow::Cow;

use super::axis::{Axis, Group};
use super::measures::{Measure, Measures};
use crate::engine::Engine;
use crate::eval::Outcome;
use crate::limits::STEPS_PER_OPERATION;
use crate::value::{Array, Shape, Value};

/// The treatment of field names.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Headers {
    /// The input has none, and neither has the result.
    Absent,
    /// The input has them, but the result does not.
    Hidden,
    /// The input has none, so the result has names such as `Value 1`.
    Generated,
    Shown,
}

/// The records with which a function such as `PERCENTOF` compares a group.
#[derive(Clone, Copy)]
pub(super) enum RelativeTo {
    Column,
    Row,
    All,
    ParentColumn,
    ParentRow,
}

#[derive(Clone, Copy, PartialEq)]
enum HeaderRow {
    ColumnFieldNames,
    ColumnLabels { field: usize },
    FunctionNames,
    FieldNames,
}

/// A summary of records, grouped along two axes.
pub(super) struct Report {
    pub(super) rows: Axis,
    pub(super) cols: Axis,
    pub(super) measures: Measures,
    pub(super) headers: Headers,
    pub(super) records: Vec<usize>,
    pub(super) relative_to: RelativeTo,
}

impl Report {
    pub(super) fn build(&self, engine: &mut Engine) -> Outcome {
        let block = self.measures.block;
        let header_rows = self.header_rows();
        let label_cols = self.rows.field_count + usize::from(block.rows > 1);
        let shape = Shape::new(
            header_rows.len() + self.rows.groups.len() * block.rows,
            label_cols + self.cols.groups.len() * block.cols,
        );

        engine.build_array(shape, |engine, row, col| {
            match (row.checked_sub(header_rows.len()), col.checked_sub(label_cols)) {
                (None, None) => Ok(self.corner(header_rows[row], col)),
                (None, Some(col)) => self.header(engine, header_rows[row], col),
                (Some(row), None) => Ok(self.row_label(row, col)),
                (Some(row), Some(col)) => self.result(engine, row, col),
            }
        })
    }

    fn header_rows(&self) -> Vec<HeaderRow> {
        let has_names = matches!(self.headers, Headers::Generated | Headers::Shown);
        let mut rows = Vec::new();
        if has_names && self.cols.field_count > 0 {
            rows.push(HeaderRow::ColumnFieldNames);
        }
        rows.extend((0..self.cols.field_count).map(|field| HeaderRow::ColumnLabels { field }));
        if self.measures.functions.shape.cols > 1 {
            rows.push(HeaderRow::FunctionNames);
        }
        if has_names {
            rows.push(HeaderRow::FieldNames);
        }
        rows
    }

    fn name(&self, table: &Array, col: usize, generated_prefix: &str) -> Value {
        match self.headers {
            Headers::Generated => format!("{generated_prefix} {}", col + 1).into(),
            _ => table.get(0, col).clone(),
        }
    }

    fn corner(&self, header: HeaderRow, col: usize) -> Value {
        if header == HeaderRow::FieldNames && col < self.rows.field_count {
            self.name(&self.rows.fields, col, "Row Field")
        } else {
            "".into()
        }
    }

    fn header(&self, engine: &mut Engine, header: HeaderRow, col: usize) -> Outcome<Value> {
        let width = self.measures.block.cols;
        let measure = Measure { row: 0, col: col % width };
        Ok(match header {
            HeaderRow::ColumnFieldNames if col > 0 => "".into(),
            HeaderRow::ColumnFieldNames if self.headers == Headers::Generated => "Column Field".into(),
            HeaderRow::ColumnFieldNames => {
                let names = self.cols.fields.stored()[..self.cols.field_count].iter().map(Value::to_text);
                let names = names.collect::<Result<Vec<_>, _>>()?.join(", ");
                engine.frame.charge_text(names.len())?;
                names.into()
            }
            HeaderRow::ColumnLabels { field } => self.cols.label(&self.cols.groups[col / width], field),
            HeaderRow::FunctionNames => self.measures.function_name(measure),
            HeaderRow::FieldNames => {
                self.name(&self.measures.values, self.measures.value_column(measure), "Value")
            }
        })
    }

    fn row_label(&self, row: usize, col: usize) -> Value {
        let height = self.measures.block.rows;
        if col < self.rows.field_count {
            self.rows.label(&self.rows.groups[row / height], col)
        } else {
            self.measures.function_name(Measure { row: row % height, col: 0 })
        }
    }

    pub(super) fn result(&self, engine: &mut Engine, row: usize, col: usize) -> Outcome<Value> {
        let block = self.measures.block;
        let measure = Measure { row: row % block.rows, col: col % block.cols };
        let row = &self.rows.groups[row / block.rows];
        let col = &self.cols.groups[col / block.cols];
        let records = self.common_records(engine, row, col)?;
        if records.is_empty() {
            return Ok("".into());
        }
        let whole = self.whole(engine, row, col)?;
        self.measures.summarize(engine, measure, &records, &whole)
    }

    /// Returns the records that are in both a group of rows and a group of columns.
    pub(super) fn common_records(
        &self,
        engine: &mut Engine,
        row: &Group,
        col: &Group,
    ) -> Outcome<Vec<usize>> {
        if row.records.len() <= col.records.len() {
            self.cols.select(engine, col, &row.records)
        } else {
            self.rows.select(engine, row, &col.records)
        }
    }

    fn whole<'a>(&'a self, engine: &mut Engine, row: &'a Group, col: &'a Group) -> Outcome<Cow<'a, [usize]>> {
        Ok(match self.relative_to {
            RelativeTo::Column => col.records[..].into(),
            RelativeTo::Row => row.records[..].into(),
            RelativeTo::All => self.records[..].into(),
            RelativeTo::ParentColumn => intersection(engine, &row.records, &col.parent)?.into(),
            RelativeTo::ParentRow => intersection(engine, &row.parent, &col.records)?.into(),
        })
    }
}

/// Returns the records that are in both of two ascending lists.
fn intersection(engine: &mut Engine, one: &[usize], other: &[usize]) -> Outcome<Vec<usize>> {
    if one.len() > other.len() {
        return intersection(engine, other, one);
    }
    engine.frame.charge(one.len() * STEPS_PER_OPERATION)?;
    Ok(one.iter().copied().filter(|record| other.binary_search(record).is_ok()).collect())
}
