//! `GETPIVOTDATA`, which finds one of the results that a pivot table shows.

use super::pivot_table::{BLANK_LABEL, keys};
use crate::eval::{Call, Outcome};
use crate::value::{AxisLayout, Cause, Error, FieldLayout, Key, Value, fold_case};

const NOT_SHOWN: Error = Error::REFERENCE.because(Cause::NoPivotResult);

/// A field of an axis, and the keys that the requested item may stand for, best first.
type Condition = (usize, Vec<Key>);

pub(super) fn get_pivot_data(call: &mut Call<'_>) -> Outcome {
    let cell = call.area(1)?.first();
    let (area, layout) = call.engine.read_pivot_table(cell)?;
    let value = find_field(&layout.values, &call.text(0)?).ok_or(NOT_SHOWN)?;
    if !call.args.len().is_multiple_of(2) {
        return Err(Error::VALUE.into());
    }

    let mut row_conditions = Vec::new();
    let mut col_conditions = Vec::new();
    for position in (2..call.args.len()).step_by(2) {
        let name = call.text(position)?;
        let item = match call.value(position + 1).checked()? {
            Value::Text(text) if **text == *BLANK_LABEL => vec![Key::Empty],
            Value::Text(text) => keys(text).collect(),
            other => vec![Key::new(other)],
        };
        match (find_field(&layout.rows.fields, &name), find_field(&layout.cols.fields, &name)) {
            (Some(field), None) => row_conditions.push((field, item)),
            (None, Some(field)) => col_conditions.push((field, item)),
            _ => return Err(NOT_SHOWN.into()),
        }
    }

    call.engine.frame.charge((layout.rows.groups.len() + layout.cols.groups.len()) * call.args.len())?;
    let row = layout.header_rows() + find_group(&layout.rows, &row_conditions)?;
    let col = layout.label_cols() + find_group(&layout.cols, &col_conditions)? * layout.group_width() + value;
    let result = call.engine.read_cell(area.cell(row, col))?;
    // As in Excel, a combination of items without records is 0.
    Ok(if result.is_blank() { 0.0.into() } else { result.into() })
}

/// Finds the only field with this heading, or else the only one from the column with this header.
fn find_field(fields: &[FieldLayout], name: &str) -> Option<usize> {
    let wanted = fold_case(name.trim());
    let find = |name_of: fn(&FieldLayout) -> &str| {
        only((0..fields.len()).filter(|index| fold_case(name_of(&fields[*index]).trim()) == wanted))
    };
    find(|field| &field.heading).or_else(|| find(|field| &field.header))
}

/// Finds the only group that has all of the records with these items.
fn find_group(axis: &AxisLayout, conditions: &[Condition]) -> Result<usize, Error> {
    let depth = conditions.iter().map(|(field, _)| field + 1).max().unwrap_or(0);
    // A field can have both the text `1` and the number 1.
    let mut wanted = Vec::new();
    for (field, keys) in conditions {
        let items = || axis.groups.iter().filter_map(|items| items.get(*field));
        let key = keys.iter().find(|key| items().any(|item| key.matches(item))).ok_or(NOT_SHOWN)?;
        wanted.push((*field, key));
    }
    let matches = |items: &[Value]| {
        items.len() == depth && wanted.iter().all(|(field, key)| key.matches(&items[*field]))
    };
    only((0..axis.groups.len()).filter(|group| matches(&axis.groups[*group]))).ok_or(NOT_SHOWN)
}

fn only(mut indexes: impl Iterator<Item = usize>) -> Option<usize> {
    indexes.next().filter(|_| indexes.next().is_none())
}
