//! Drop-down list import and export (ECMA-376 part 1, `dataValidation`).

use rust_xlsxwriter::{DataValidation, DataValidationErrorStyle, Formula, Worksheet};
use rustidocs_sheet::data::list_source::is_dependent;
use rustidocs_sheet::data::validation::ValidationSource;
use rustidocs_sheet::exchange::imported_workbook::ImportedValidation;
use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustidocs_sheet::formula::{shift, to_absolute};
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{CellRange, Position};

use super::address::{corners, parse_ranges};
use super::scope::WorkbookScope;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::flag;

/// Maximum number of ranges written per list.
const RANGES_MAX: usize = 100;

/// Reads the drop-down lists among a worksheet's validation rules. Other rules are not imported.
pub(super) fn read(validations: &[Element], losses: &mut Losses) -> Vec<ImportedValidation> {
    let mut found = Vec::new();
    for theirs in validations {
        let Some(lists) = lists(theirs) else {
            losses.add(LossKind::InputRules, 1);
            continue;
        };
        let has_message = ["prompt", "error"]
            .into_iter()
            .filter_map(|name| theirs.attribute(name))
            .any(|text| !text.is_empty());
        losses.add_if(LossKind::RuleDetails, has_message);
        found.extend(lists);
    }
    found
}

fn lists(theirs: &Element) -> Option<Vec<ImportedValidation>> {
    theirs.attribute("type").filter(|kind| kind == "list")?;
    // Excel uses an extended form, with more elements, for list items on another sheet.
    let ranges = parse_ranges(&theirs.attribute("sqref").unwrap_or_else(|| theirs.joined_text("sqref")));
    let formula = theirs.child("formula1")?;
    let formula = formula.child("f").unwrap_or(formula).text.trim();
    let source = match super::formula::as_string_literal(formula) {
        Some(items) => ValidationSource::parse_items(&items),
        None => ValidationSource::Cells(formula.to_owned()),
    };
    let strict = flag(&theirs.start, "showErrorMessage")
        && theirs.attribute("errorStyle").is_none_or(|style| style == "stop");
    // The formula is written for the first cell of the first range.
    let first = ranges.first()?.top_left();
    let list = |range: &CellRange| {
        let mut source = source.clone();
        if let ValidationSource::Cells(formula) = &mut source
            && range.top_left() != first
        {
            let rows = range.first_row as isize - first.row as isize;
            *formula = shift(formula, rows, range.first_col as isize - first.col as isize).ok()?;
        }
        Some(ImportedValidation { range: *range, source, strict })
    };
    ranges.iter().map(list).collect()
}

/// Converts the formulas of the lists on the sheet at `place` to input syntax, once all names are known.
pub(super) fn convert_sources(
    lists: &mut Vec<ImportedValidation>,
    (scope, place): (&WorkbookScope, usize),
    losses: &mut Losses,
) {
    let before = lists.len();
    lists.retain_mut(|list| {
        let ValidationSource::Cells(formula) = &mut list.source else { return true };
        let location = (Some(place), Some(list.range.top_left()));
        let Some(typed) = scope.to_input_syntax(formula, location) else { return false };
        *formula = typed;
        // Without `$`, each cell would get different items.
        is_dependent(formula) || list.range.cell_count() == 1 || shift(formula, 1, 1) == shift(formula, 0, 0)
    });
    losses.add(LossKind::InputRules, before - lists.len());
}

/// Writes a sheet's drop-down lists.
pub(super) fn write(out: &mut Worksheet, lists: &[ImportedValidation], losses: &mut Losses) {
    for (place, list) in lists.iter().enumerate() {
        losses.add_if(LossKind::InputRules, write_list(out, list, &lists[place + 1..]).is_none());
    }
}

fn write_list(out: &mut Worksheet, list: &ImportedValidation, later: &[ImportedValidation]) -> Option<()> {
    if list.source == ValidationSource::Items(Vec::new()) {
        return Some(());
    }
    // In xlsx, a cell can have only one list.
    let mut ranges = vec![list.range];
    for other in later {
        ranges = ranges.iter().flat_map(|range| range.subtract(&other.range)).collect();
        if ranges.len() > RANGES_MAX {
            return None;
        }
    }
    for range in ranges {
        let theirs = match &list.source {
            ValidationSource::Items(items) => DataValidation::new().allow_list_strings(items).ok()?,
            ValidationSource::Cells(cells) => DataValidation::new()
                .allow_list_formula(Formula::new(exported_source(cells, range.top_left())?)),
        };
        let theirs =
            if list.strict { theirs } else { theirs.set_error_style(DataValidationErrorStyle::Warning) };
        let (first_row, first_col, last_row, last_col) = corners(range);
        out.add_data_validation(first_row, first_col, last_row, last_col, &theirs).ok()?;
    }
    Some(())
}

/// Returns the formula for a list whose first cell is `first`. A dependent list reads one cell of each range,
/// which Excel expresses with a relative reference.
fn exported_source(cells: &str, first: Position) -> Option<String> {
    if !is_dependent(cells) {
        let translated = super::excel_dialect::translate_closed(cells, &Default::default());
        return to_absolute(&translated.filter(|_| !is_two_dimensional(cells))?).ok();
    }
    let mut out = String::new();
    for token in scan(cells).ok()? {
        match token {
            FormulaToken::Reference { target, typed, .. } if target.last.is_some() => {
                let range = CellRange::from(&target);
                out.push_str(typed.rfind('!').map_or("", |at| &typed[..=at]));
                out += &match range.rows() {
                    1 => format!("{}${}", column_name(first.col), range.first_row + 1),
                    _ => format!("${}{}", column_name(range.first_col), first.row + 1),
                };
            }
            FormulaToken::Reference { typed: text, .. } | FormulaToken::Text(text) => out.push_str(text),
        }
    }
    Some(out)
}

/// Returns true if a reference spans multiple rows and columns. Excel only takes list items from a single row
/// or column.
fn is_two_dimensional(reference: &str) -> bool {
    reference
        .rsplit(['=', '!'])
        .take(1)
        .flat_map(parse_ranges)
        .any(|range| range.rows() > 1 && range.cols() > 1)
}
