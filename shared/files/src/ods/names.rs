//! Named ranges and formulas (ODF 1.2, 9.4.11). calamine does not distinguish the two, and omits sheet-scoped
//! names.

use quick_xml::escape::unescape;
use quick_xml::events::Event;
use rustidocs_sheet::formula::convert::rebase_to_cell;
use rustidocs_sheet::formula::to_absolute;
use rustidocs_sheet::{Axis, Position};

use super::{convert_formula, convert_reference};
use crate::FileError;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, attribute};

/// Reads the defined names and converts them to xlsx form. Each entry includes the name's sheet scope, if
/// any, and its formula.
pub(super) fn read(
    package: &mut Package<'_>,
    losses: &mut Losses,
) -> Result<Vec<(String, Option<usize>, String)>, FileError> {
    let (mut names, mut places, mut sheet) = (Vec::new(), 0.., None);
    package.visit_events("content.xml", |event| {
        if matches!(&event, Event::End(end) if end.local_name().as_ref() == "table") {
            sheet = None;
        }
        let Event::Start(start) = event else { return Ok(()) };
        let text = |name| Some(unescape(&attribute(&start, name)?).ok()?.into_owned());
        let (name, formula) = match start.local_name().as_ref() {
            "table" => {
                sheet = places.next();
                let Some(cells) = text("print-ranges") else { return Ok(()) };
                (
                    Some("Print_Area".to_owned()),
                    convert_reference(&cells).and_then(|it| to_absolute(&it).ok()),
                )
            }
            "named-range" => (text("name"), text("cell-range-address").and_then(|it| convert_reference(&it))),
            "named-expression" => {
                let formula = text("expression").unwrap_or_default();
                let formula = convert_formula(&format!(
                    "={}",
                    formula.trim_start_matches("of:").trim_start_matches('=')
                ));
                (text("name"), formula.map(|it| it[1..].to_owned()))
            }
            _ => return Ok(()),
        };
        match name.zip(formula.and_then(|it| rebase_to_a1(&it, text("base-cell-address").as_deref()))) {
            // Left over from an xlsx file. The sheet itself defines the print area.
            Some((name, _)) if name == "_xlnm.Print_Area" => {}
            Some((name, formula)) => names.push((name, sheet, formula)),
            None => losses.add(LossKind::Names, 1),
        }
        Ok(())
    })?;
    Ok(names)
}

/// Rewrites a formula that is relative to the cell `base` so that it is relative to A1.
fn rebase_to_a1(formula: &str, base: Option<&str>) -> Option<String> {
    let base = base
        .and_then(|base| Position::from_a1(&base.rsplit('.').next()?.replace('$', "")))
        .unwrap_or_default();
    rebase_to_cell(formula, Position { row: Axis::Row.count() - base.row, col: Axis::Col.count() - base.col })
        .ok()
}
