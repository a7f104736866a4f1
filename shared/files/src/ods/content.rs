//! Checks a file's `content.xml` for features that are not imported, and prepares it for calamine.

use std::collections::BTreeSet;

use quick_xml::events::{BytesStart, BytesText, Event};

use crate::FileError;
use crate::losses::{LossKind, Losses, is_listed};
use crate::package::{Package, attribute, corrupt_file_error, flag};

/// The elements in a document's body that are imported, or that only hold other elements.
const STRUCTURE: &str = "spreadsheet table table-columns table-column table-rows table-row table-cell \
                         covered-table-cell table-header-rows table-header-columns table-row-group \
                         table-column-group p h span a s tab line-break sheet-name date time title shapes \
                         frame g named-expressions named-range named-expression database-ranges \
                         database-range";

/// The elements that are imported or reported together with everything inside them.
const WHOLES: &str = "annotation calculation-settings content-validations conditional-formats \
                      sparkline-groups data-pilot-tables table-protection filter sort forms image object \
                      desc soft-page-break";

/// The `draw` elements that are not imported.
const SHAPES: &str = "custom-shape text-box control line rect ellipse circle polygon polyline path connector \
                      caption measure regular-polygon";

/// Counts the features that are lost on import. Returns true if calamine would misread the text of a cell.
pub(super) fn count_losses(package: &mut Package<'_>, losses: &mut Losses) -> Result<bool, FileError> {
    let mut unrecognized = BTreeSet::new();
    let mut needs_cleaning = false;
    // For each open element, true if its children must be known.
    let mut open: Vec<bool> = Vec::new();
    package.visit_events("content.xml", |event| {
        if let Event::End(_) = event {
            open.pop();
        }
        let Event::Start(element) = event else { return Ok(()) };
        let name = element.local_name().into_inner();
        if let Some(kind) = loss(&element) {
            losses.add(kind, 1);
        }
        needs_cleaning |= is_drawing(&element) || whitespace(&element).is_some();

        let is_checked = open.last() == Some(&true);
        let is_structure = is_listed(STRUCTURE, name);
        if is_checked && !is_structure && !is_listed(WHOLES, name) && !is_listed(SHAPES, name) {
            unrecognized.insert(name.to_owned());
        }
        open.push(name == "body" || is_checked && is_structure);
        Ok(())
    })?;
    losses.add(LossKind::Unrecognized, unrecognized.len());
    Ok(needs_cleaning)
}

fn loss(element: &BytesStart<'_>) -> Option<LossKind> {
    let breaks_page = || attribute(element, "break-before").is_some_and(|it| it == "page");
    let is_rotated = || attribute(element, "rotation-angle").is_some_and(|it| it != "0");
    Some(match element.local_name().as_ref() {
        "conditional-format" => LossKind::ConditionalFormats,
        "content-validation" => LossKind::InputRules,
        "table-row-group" | "table-column-group" => LossKind::Groups,
        "database-range" if flag(element, "display-filter-buttons") => LossKind::Filters,
        "table" if flag(element, "protected") => LossKind::Protection,
        "sparkline" => LossKind::Sparklines,
        "table-header-rows" | "table-header-columns" => LossKind::PageDetails,
        "table-row-properties" | "table-column-properties" if breaks_page() => LossKind::PageDetails,
        "table-cell-properties" if is_rotated() => LossKind::CellDetails,
        "filter" => LossKind::Filters,
        "data-pilot-table" => LossKind::PivotTables,
        name if is_drawing(element) && is_listed(SHAPES, name) => LossKind::Shapes,
        _ => return None,
    })
}

/// Returns `content.xml` without drawings, and with tabs and line breaks as characters. calamine adds the
/// text of a drawing to the cell that it is anchored to, and ignores those two elements.
pub(super) fn clean(package: &mut Package<'_>) -> Result<Vec<u8>, FileError> {
    let mut writer = quick_xml::Writer::new(Vec::new());
    let mut skipped_depth = 0;
    package.visit_events("content.xml", |event| {
        let kept = match &event {
            Event::Start(element) if skipped_depth > 0 || is_drawing(element) => {
                skipped_depth += 1;
                None
            }
            Event::Start(element) if let Some(text) = whitespace(element) => {
                skipped_depth = 1;
                Some(Event::Text(BytesText::new(text)))
            }
            Event::End(_) if skipped_depth > 0 => {
                skipped_depth -= 1;
                None
            }
            _ => (skipped_depth == 0).then_some(event),
        };
        kept.map_or(Ok(()), |event| writer.write_event(event)).map_err(corrupt_file_error)
    })?;
    Ok(writer.into_inner())
}

fn is_drawing(element: &BytesStart<'_>) -> bool {
    element.name().into_inner().starts_with("draw:")
}

fn whitespace(element: &BytesStart<'_>) -> Option<&'static str> {
    match element.name().into_inner() {
        "text:tab" => Some("\t"),
        "text:line-break" => Some("\n"),
        _ => None,
    }
}
