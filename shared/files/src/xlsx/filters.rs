//! Filter import and export (ECMA-376 part 1, `autoFilter`).

use std::collections::BTreeSet;

use rust_xlsxwriter::{FilterCondition, FilterCriteria, Worksheet};
use rustidocs_sheet::exchange::imported_workbook::{ImportedFilter, ImportedSheet};
use rustidocs_sheet::{Axis, CellInput, Condition};

use super::address::corners;
use super::layout::range;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{flag, number};

/// Reads a sheet or table filter. Only one filter per sheet is supported, so the first filter that has
/// conditions is kept.
pub(super) fn read(theirs: &Element, sheet: &mut ImportedSheet, losses: &mut Losses) {
    let (Some(range), columns) = (range(&theirs.start), theirs.find_all("filterColumn")) else { return };
    let columns: Vec<&Element> = columns.into_iter().filter(|column| !column.children.is_empty()).collect();
    if let Some(known) = &sheet.filter {
        losses.add(LossKind::Filters, 1);
        if columns.is_empty() || !known.hidden.is_empty() {
            return;
        }
    }
    let read = |column: &&Element| {
        let col = range.first_col.checked_add(number(&column.start, "colId")?)?;
        Some((col, condition(column, sheet, col)?))
    };
    let conditions: Vec<(usize, Condition)> = columns.iter().filter_map(read).collect();
    losses.add_if(LossKind::Filters, conditions.len() < columns.len());
    let mut hidden = Vec::new();
    for lines in sheet
        .lines
        .iter_mut()
        .filter(|lines| lines.hidden && lines.range.axis == Axis::Row && !columns.is_empty())
    {
        if (range.first_row + 1..=range.last_row).contains(&lines.range.at) {
            hidden.push(lines.range.at);
            lines.hidden = false;
        }
    }
    sheet.filter = Some(ImportedFilter { range, conditions, hidden });
}

fn condition(column: &Element, sheet: &ImportedSheet, col: usize) -> Option<Condition> {
    if let Some(list) = column.child("filters") {
        let values = list.find_all("filter").into_iter().filter_map(|one| one.attribute("val"));
        let values: BTreeSet<String> = values.chain(flag(&list.start, "blank").then(String::new)).collect();
        // xlsx filters list numbers as formatted text, so only unformatted numbers match our filter values.
        let is_text = |value: &String| {
            sheet.cells.iter().any(|cell| {
                cell.at.col == col && matches!(&cell.value, CellInput::Text(text) if text == value)
            })
        };
        let is_same = |value: &String| {
            !value.contains(|c: char| c.is_ascii_digit()) || value.parse::<i64>().is_ok() || is_text(value)
        };
        return (list.child("dateGroupItem").is_none() && values.iter().take(100).all(is_same))
            .then_some(Condition::Values(values));
    }
    let all = column.child("customFilters")?;
    let tests: Vec<(String, String)> = all
        .children
        .iter()
        .map(|one| (one.attribute("operator").unwrap_or_default(), one.attribute("val").unwrap_or_default()))
        .collect();
    let tests: Vec<(&str, &str)> =
        tests.iter().map(|(operator, value)| (&operator[..], &value[..])).collect();
    let number = |text: &str| text.parse().ok().filter(|number: &f64| number.is_finite());
    Some(match tests[..] {
        [("greaterThan", value)] => Condition::Greater(number(value)?),
        [("lessThan", value)] => Condition::Less(number(value)?),
        [("greaterThanOrEqual", low), ("lessThanOrEqual", high)] if flag(&all.start, "and") => {
            Condition::Between(number(low)?, number(high)?)
        }
        [("notEqual", " " | "")] => Condition::Filled,
        [("" | "equal", value)] => Condition::Contains(
            value.strip_prefix('*')?.strip_suffix('*').filter(|it| !it.contains(['*', '?']))?.to_owned(),
        ),
        _ => return None,
    })
}

/// Writes a sheet's filter. Skips a filter on a table, because tables have their own filter buttons.
pub(super) fn write(out: &mut Worksheet, sheet: &ImportedSheet, losses: &mut Losses) {
    let Some(filter) = &sheet.filter else { return };
    if sheet.tables.iter().any(|table| table.range.overlaps(&filter.range)) {
        return losses.add_if(LossKind::Filters, !filter.conditions.is_empty());
    }
    let (first_row, first_col, last_row, last_col) = corners(filter.range);
    // The rows are already hidden.
    let mut is_whole =
        out.filter_automatic_off().autofilter(first_row, first_col, last_row, last_col).is_ok();
    for (col, condition) in &filter.conditions {
        let listed = |values: BTreeSet<&str>| {
            let add = |all: FilterCondition, value: &str| {
                if value.is_empty() { all.add_list_blanks_filter() } else { all.add_list_filter(value) }
            };
            values.into_iter().fold(FilterCondition::new(), add)
        };
        let none = FilterCondition::new();
        let theirs = match condition {
            Condition::Values(values) => listed(values.iter().map(String::as_str).collect()),
            Condition::Except(left_out) => {
                let cells = sheet
                    .cells
                    .iter()
                    .filter(|cell| cell.at.col == *col && cell.at.row > filter.range.first_row);
                let texts: Option<BTreeSet<&str>> = cells
                    .map(|cell| if let CellInput::Text(text) = &cell.value { Some(&text[..]) } else { None })
                    .collect();
                is_whole &= texts.is_some();
                let Some(texts) = texts else { continue };
                listed(texts.into_iter().chain([""]).filter(|text| !left_out.contains(*text)).collect())
            }
            Condition::Contains(text) => none.add_custom_filter(FilterCriteria::Contains, text.as_str()),
            Condition::Greater(number) => none.add_custom_filter(FilterCriteria::GreaterThan, *number),
            Condition::Less(number) => none.add_custom_filter(FilterCriteria::LessThan, *number),
            Condition::Between(low, high) => none
                .add_custom_filter(FilterCriteria::GreaterThanOrEqualTo, *low)
                .add_custom_filter(FilterCriteria::LessThanOrEqualTo, *high),
            Condition::Empty => none.add_list_blanks_filter(),
            Condition::Filled => none.add_custom_filter(FilterCriteria::NotEqualTo, " "),
        };
        is_whole &= out.filter_column(*col as u16, &theirs).is_ok();
    }
    losses.add_if(LossKind::Filters, !is_whole);
}
