//! Reads xlsx files.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;

use calamine::{DataRef, Reader, SheetType, SheetVisible, Xlsx, XlsxError};
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::exchange::imported_workbook::{
    ImportedCell, ImportedDimension, ImportedSheet, ImportedWorkbook,
};
use rustidocs_sheet::style::rules::{Operand, Test};
use rustidocs_sheet::{Axis, CellInput, Locale, Position, Style};
use shared::limits::{SHEET_CELLS_MAX, SHEETS_MAX};

use super::layout::{self, WorksheetLayout};
use super::scope::WorkbookScope;
use super::shared_formulas::SharedFormulas;
use super::theme::Theme;
use super::{DIGIT_PIXELS, drawings, formula, notes, rules, settings, styles, tables, validations};
use crate::cached_values::{mark_formula_lost, replace_with_value};
use crate::losses::{LossKind, Losses};
use crate::package::{Package, attribute, corrupt_file_error, flag};
use crate::{FileError, date_time};

/// Days between the epochs of the two date systems.
const DAYS_UNTIL_1904: f64 = 1_462.0;

/// Unsupported parts, by path prefix.
const LOST_PARTS: [(&str, LossKind); 3] = [
    ("xl/richData/richValueRel.xml", LossKind::Pictures),
    ("xl/pivotTables/pivotTable", LossKind::PivotTables),
    ("xl/vbaProject", LossKind::Macros),
];

/// Reads an xlsx file.
pub(crate) fn read(file: &[u8], locale: &Locale) -> Result<(ImportedWorkbook, Losses), FileError> {
    let mut package = Package::open(file)?;
    let mut losses = Losses::default();
    LOST_PARTS.iter().for_each(|(start, what)| losses.add(*what, package.count(start)));
    let (mut rich_texts, mut is_new) = (0, false);
    package.visit_elements("xl/sharedStrings.xml", |element| {
        match element.local_name().as_ref() {
            "si" => is_new = true,
            "rPr" => rich_texts += usize::from(std::mem::take(&mut is_new)),
            _ => {}
        }
        Ok(())
    })?;
    losses.add(LossKind::RichTexts, rich_texts);
    let ((main, parts, iterates), theme) = (sheet_parts(&mut package)?, Theme::read(&mut package)?);
    let mut workbook: Xlsx<_> = Xlsx::new(Cursor::new(file)).map_err(to_file_error)?;
    let (mut book, mut detailed, mut all_arrays) = (ImportedWorkbook::default(), BTreeSet::new(), Vec::new());
    let mut across = BTreeSet::new();
    let known = workbook.sheets_metadata().to_vec();
    if known.len() > SHEETS_MAX {
        return Err(FileError::TooLarge(format!("it has more than {SHEETS_MAX} sheets")));
    }
    let mut scope = WorkbookScope::new(known.iter().map(|sheet| sheet.name.clone()).collect());
    for (place, (sheet, part)) in known.into_iter().zip(parts).enumerate() {
        let hidden = sheet.visible != SheetVisible::Visible;
        if sheet.typ != SheetType::WorkSheet {
            // A chart sheet becomes an empty sheet with the chart on top.
            let mut sheet = ImportedSheet { name: sheet.name, ..ImportedSheet::default() };
            (sheet.properties.hidden, sheet.properties.hides_grid) = (hidden, true);
            (sheet.properties.page.landscape, sheet.properties.page.fit) = (true, Some([1, 1]));
            sheet.charts = drawings::read(&mut package, &part, &theme, &sheet, &mut losses)?;
            if !sheet.charts.is_empty() {
                all_arrays.push((place, Default::default()));
                book.sheets.push(sheet);
            }
            continue;
        }
        let mut layout = layout::read(&mut package, &part, &mut losses)?;
        let mut notes = notes::read(&mut package, &part, &mut losses)?;
        let is_1904 = workbook.has_1904_epoch();
        let mut reader = workbook.worksheet_cells_reader(&sheet.name).map_err(to_file_error)?;
        if book.styles.is_empty() {
            let those = |test: fn(&calamine::Style) -> bool| {
                reader.styles().iter().zip(0..).filter(|(style, _)| test(style)).map(|(_, at)| at).collect()
            };
            (detailed, across) = (those(styles::has_unsupported_features), those(styles::is_centered_across));
            book.styles = reader.styles().iter().map(|style| styles::read(style, locale)).collect();
        }
        let (mut cells, mut shared) = (Vec::new(), SharedFormulas::default());
        while let Some(found) = reader.next_cell_with_formula_metadata().map_err(to_file_error)? {
            if cells.len() >= SHEET_CELLS_MAX {
                return Err(FileError::TooLarge("it has too many cells".to_owned()));
            }
            let at = Position { row: found.pos.0 as usize, col: found.pos.1 as usize };
            let cell = cell(at, found.value, found.formula.and_then(|it| shared.formula(at, it)), is_1904);
            if cell.value != CellInput::Nothing || cell.formula.is_some() || shared.is_pending(at) {
                cells.push(cell);
            }
        }
        losses.add(LossKind::Formulas, shared.finish(&mut cells));
        for ImportedCell { at, .. } in &cells {
            if layout.data_tables.iter().any(|table| table.contains((at.row, at.col))) {
                mark_formula_lost(
                    *at,
                    "It is part of a what-if data table, which is not supported.",
                    &mut notes,
                    &mut losses,
                );
            }
        }
        layout.merge_centered(&across, &cells);
        let groups = layout.take_groups(&mut losses);
        let WorksheetLayout { mut styles, mut lines, merges, frozen, .. } = layout;
        all_arrays.push((place, layout.arrays));
        losses.add_if(LossKind::CellDetails, styles.iter().any(|(_, style)| detailed.contains(style)));
        // Many applications write a style even for default formatting.
        let is_plain =
            |style: usize| book.styles.get(style).is_none_or(|style| Some(style) == book.styles.first());
        lines.iter_mut().for_each(|lines| lines.style = lines.style.filter(|style| !is_plain(*style)));
        let has_line_styles = lines.iter().any(|lines| lines.style.is_some());
        styles.retain(|(_, style)| has_line_styles || !is_plain(*style));
        let mut sheet = ImportedSheet {
            name: sheet.name,
            cells,
            styles,
            lines,
            groups,
            frozen,
            merges,
            notes,
            ..ImportedSheet::default()
        };
        (sheet.properties.hidden, sheet.properties.hides_grid) = (hidden, layout.hides_grid);
        if layout.has_settings {
            settings::read(&mut package, &part, &theme, &mut sheet, &mut book.styles, &mut losses)?;
        }
        tables::read(
            &mut package,
            (place, &part),
            &theme,
            &mut sheet,
            &mut book.styles,
            &mut scope,
            &mut losses,
        )?;
        if layout.has_rules {
            sheet.rules = rules::read(&mut package, &part, &theme, &mut losses)?;
        }
        if layout.has_lists {
            sheet.lists = validations::read(&mut package, &part, &mut losses)?;
        }
        apply_defaults(&mut sheet, &book.styles, layout.usual_width);
        sheet.charts = drawings::read(&mut package, &part, &theme, &sheet, &mut losses)?;
        book.sheets.push(sheet);
    }
    if let Some(first) = book.sheets.first_mut() {
        first.properties.iterates = iterates;
    }
    let charts =
        book.sheets.iter().flat_map(|sheet| &sheet.charts).filter(|chart| chart.kind.plots_data()).count();
    losses.add(LossKind::Charts, package.count("xl/charts/chart").saturating_sub(charts));
    let (names, others) = scope.define(WorkbookScope::read_names(&mut package, &main)?);
    losses.add(LossKind::Names, others);
    let (has_values, ranges) = (book.has_cached_values(), formula::range_names(&names));
    for (sheet, (place, arrays)) in book.sheets.iter_mut().zip(all_arrays) {
        let typed = |stored: &str, at| {
            let plain = scope.to_input_syntax(stored, (Some(place), Some(at)))?;
            let meant = if arrays.contains(at) {
                plain.clone()
            } else {
                formula::add_implicit_intersection(&plain, &ranges)
            };
            // Only an address can take an `@` prefix.
            if scope.tables.is_empty() || meant != plain {
                Some(meant)
            } else {
                scope.to_input_syntax_with_tables(stored, (Some(place), Some(at)))
            }
        };
        let before = sheet.rules.len();
        sheet.rules.retain_mut(|(range, rule)| match (rule.test, &mut rule.values[..]) {
            (Test::Formula | Test::Scale | Test::Bar, [Operand::Text(text)]) => {
                let first = range.top_left();
                scope.to_input_syntax(text, (Some(place), Some(first))).map(|typed| *text = typed).is_some()
            }
            _ => true,
        });
        losses.add(LossKind::ConditionalFormats, before - sheet.rules.len());
        for cell in &mut sheet.cells {
            let Some(stored) = cell.formula.take() else { continue };
            match typed(&stored, cell.at) {
                None if has_values && cell.value != CellInput::Nothing => {
                    replace_with_value(cell, &stored, &mut sheet.notes, &mut losses)
                }
                // If there is no cached value, the cell shows an error.
                typed => cell.formula = typed.or_else(|| Some(format!("={stored}"))),
            }
        }
        arrays.clear_spill_ranges(sheet, &mut losses);
        sheet.dynamic_arrays = arrays.dynamic_anchors();
    }
    book.names = names;
    Ok((book, losses))
}

/// Applies the file's default font and column width. Also sets the height of rows with large fonts, because
/// libraries that generate xlsx files expect the viewer to calculate it.
fn apply_defaults(sheet: &mut ImportedSheet, styles: &[Style], width: Option<f64>) {
    let lines = |axis, at, count, size, style| ImportedDimension {
        range: DimensionRange { axis, at, count },
        size,
        hidden: false,
        style,
    };
    let mut scales = BTreeMap::new();
    for (at, scale) in sheet
        .styles
        .iter()
        .filter_map(|(at, style)| Some((at, styles.get(*style)?.font_scale())))
        .filter(|(_, scale)| *scale > 1.2)
    {
        scales.entry(at.row).and_modify(|most: &mut f64| *most = most.max(scale)).or_insert(scale);
    }
    let mut widths: BTreeSet<usize> =
        sheet.cells.iter().filter(|_| width.is_some()).map(|cell| cell.at.col).collect();
    for own in sheet.lines.iter().filter(|own| own.size.is_some()).map(|own| own.range) {
        match own.axis {
            Axis::Row => drop(scales.remove(&own.at)),
            Axis::Col => widths.retain(|col| !(own.at..own.at + own.count).contains(col)),
        }
    }
    let width = width
        .map(|digits| (digits * DIGIT_PIXELS).round())
        .filter(|pixels| (pixels / Axis::Col.default_size() - 0.85).abs() > 0.2);
    sheet.lines.extend(
        widths.into_iter().filter(|_| width.is_some()).map(|col| lines(Axis::Col, col, 1, width, None)),
    );
    sheet.lines.extend(scales.into_iter().map(|(row, scale)| {
        lines(Axis::Row, row, 1, Some((scale * Axis::Row.default_size()).round()), None)
    }));
    if styles.first().is_some_and(|usual| *usual != Style::default()) {
        sheet.lines.insert(0, lines(Axis::Col, 0, Axis::Col.count(), None, Some(0)));
    }
}

/// Returns the workbook path, the sheet paths in order, and whether iteration is enabled.
fn sheet_parts(package: &mut Package<'_>) -> Result<(String, Vec<String>, bool), FileError> {
    let whole = package.relationships("")?;
    let workbook = whole.into_iter().find(|relation| relation.kind == "officeDocument");
    let workbook = workbook.ok_or(FileError::Unknown)?.target;
    let relations = package.relationships(&workbook)?;
    let (mut parts, mut iterates) = (Vec::new(), false);
    package.visit_elements(&workbook, |element| {
        iterates |= element.local_name().as_ref() == "calcPr" && flag(element, "iterate");
        if element.local_name().as_ref() == "sheet" {
            let id = attribute(element, "id").unwrap_or_default();
            let part = relations.iter().find(|relation| relation.id == id);
            parts.push(part.map(|relation| relation.target.clone()).unwrap_or_default());
        }
        Ok(())
    })?;
    Ok((workbook, parts, iterates))
}

/// Builds a cell from calamine's output. `has_1904_epoch` gives the file's date system.
pub(crate) fn cell(
    at: Position,
    value: DataRef<'_>,
    formula: Option<String>,
    has_1904_epoch: bool,
) -> ImportedCell {
    let shift = if has_1904_epoch { DAYS_UNTIL_1904 } else { 0.0 };
    // We represent an error constant as a formula.
    let formula = match (&value, formula) {
        (DataRef::Error(error), None) => Some(error.to_string()),
        (_, formula) => formula,
    };
    let value = match value {
        DataRef::Int(number) => CellInput::Number(number as f64, None),
        DataRef::Float(number) if number.is_finite() => CellInput::Number(number, None),
        DataRef::DateTime(date_time) => {
            // Do not shift a time that has no date. It is the same in both date systems, and formulas
            // multiply it to get hours.
            let shift = if date_time.is_duration() || date_time.as_f64() < 1.0 { 0.0 } else { shift };
            CellInput::Number(date_time.as_f64() + shift, None)
        }
        DataRef::String(text) => CellInput::Text(text),
        DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => date_time::read(text),
        DataRef::SharedString(text) => CellInput::Text(text.to_owned()),
        DataRef::Bool(value) => CellInput::Bool(value),
        DataRef::Error(error) => CellInput::Text(error.to_string()),
        DataRef::Float(_) | DataRef::Empty => CellInput::Nothing,
    };
    ImportedCell { at, value, formula }
}

fn to_file_error(error: XlsxError) -> FileError {
    match error {
        XlsxError::Password => FileError::Locked,
        error => corrupt_file_error(error),
    }
}
