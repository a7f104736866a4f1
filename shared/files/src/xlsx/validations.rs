//! Drop-down list import and export (ECMA-376 part 1, `dataValidation`).

use rust_xlsxwriter::{DataValidation, DataValidationErrorStyle, Formula, Worksheet};
use rustidocs_sheet::data::validation::ValidationSource;
use rustidocs_sheet::exchange::imported_workbook::ImportedValidation;
use rustidocs_sheet::formula::{shift, to_absolute};

use super::address::{corners, parse_ranges};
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
        None => {
            let cells = super::formula::to_input_syntax(formula)?;
            // Without `$`, each cell would get different items.
            let is_same = shift(&cells, 1, 1) == shift(&cells, 0, 0);
            (is_same || matches!(&ranges[..], [one] if one.cell_count() == 1))
                .then_some(ValidationSource::Cells(cells))?
        }
    };
    let strict = flag(&theirs.start, "showErrorMessage")
        && theirs.attribute("errorStyle").is_none_or(|style| style == "stop");
    let list = |range: &_| ImportedValidation { range: *range, source: source.clone(), strict };
    (!ranges.is_empty()).then(|| ranges.iter().map(list).collect())
}

/// Writes a sheet's drop-down lists.
pub(super) fn write(out: &mut Worksheet, lists: &[ImportedValidation], losses: &mut Losses) {
    for (place, list) in lists.iter().enumerate() {
        losses.add_if(LossKind::InputRules, write_list(out, list, &lists[place + 1..]).is_none());
    }
}

fn write_list(out: &mut Worksheet, list: &ImportedValidation, later: &[ImportedValidation]) -> Option<()> {
    let theirs = match &list.source {
        ValidationSource::Items(items) if items.is_empty() => return Some(()),
        ValidationSource::Items(items) => DataValidation::new().allow_list_strings(items).ok()?,
        ValidationSource::Cells(cells) if is_two_dimensional(cells) => return None,
        ValidationSource::Cells(cells) => {
            let cells = super::excel_dialect::translate_closed(cells, &Default::default())?;
            DataValidation::new().allow_list_formula(Formula::new(to_absolute(&cells).ok()?))
        }
    };
    let theirs = if list.strict { theirs } else { theirs.set_error_style(DataValidationErrorStyle::Warning) };
    // In xlsx, a cell can have only one list.
    let mut ranges = vec![list.range];
    for other in later {
        ranges = ranges.iter().flat_map(|range| range.subtract(&other.range)).collect();
        if ranges.len() > RANGES_MAX {
            return None;
        }
    }
    for (first_row, first_col, last_row, last_col) in ranges.into_iter().map(corners) {
        out.add_data_validation(first_row, first_col, last_row, last_col, &theirs).ok()?;
    }
    Some(())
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
