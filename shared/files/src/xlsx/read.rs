//! Reads xlsx files.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;

use calamine::{DataRef, Reader, SheetType, SheetVisible, Xlsx, XlsxError};
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::exchange::imported_workbook::{
    ImportedCell, ImportedDimension, ImportedSheet, ImportedWorkbook,
};
use rustidocs_sheet::formula::to_absolute;
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::style::rules::{Operand, Test};
use rustidocs_sheet::{Axis, CellInput, CellRange, Locale, Position, Style};
use shared::limits::{SHEET_CELLS_MAX, SHEETS_MAX};

use super::chart_data::ChartData;
use super::layout::{self, WorksheetLayout};
use super::scope::WorkbookScope;
use super::shared_formulas::SharedFormulas;
use super::theme::Theme;
use super::{
    DIGIT_PIXELS, drawings, external, formula, notes, pivot, rules, settings, styles, tables, validations,
};
use crate::cached_values::{mark_formula_lost, replace_with_value};
use crate::losses::{LossKind, Losses};
use crate::package::{Package, corrupt_file_error, flag, number};
use crate::{FileError, date_time};

/// Days between the epochs of the two date systems.
const DAYS_UNTIL_1904: f64 = 1_462.0;

/// Unsupported parts, by path prefix.
const LOST_PARTS: [(&str, LossKind); 2] =
    [("xl/richData/richValueRel.xml", LossKind::Pictures), ("xl/vbaProject", LossKind::Macros)];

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
    let main = WorkbookPart::read(&mut package, &mut losses)?;
    let theme = Theme::read(&mut package)?;
    let mut workbook: Xlsx<_> = Xlsx::new(Cursor::new(file)).map_err(to_file_error)?;
    let (mut book, mut detailed, mut all_arrays) = (ImportedWorkbook::default(), BTreeSet::new(), Vec::new());
    let mut across = BTreeSet::new();
    let known = workbook.sheets_metadata().to_vec();
    if known.len() > SHEETS_MAX {
        return Err(FileError::TooLarge(format!("it has more than {SHEETS_MAX} sheets")));
    }
    let mut scope = WorkbookScope::new(known.iter().map(|sheet| sheet.name.clone()).collect());
    let parts = Vec::from_iter(known.iter().map(|sheet| sheet.name.clone()).zip(main.sheets.clone()));
    let mut chart_data = ChartData::new(scope.hidden_sheet("Chart data"));
    for (place, (sheet, part)) in known.into_iter().zip(main.sheets).enumerate() {
        let hidden = sheet.visible != SheetVisible::Visible;
        if sheet.typ != SheetType::WorkSheet {
            // A chart sheet becomes an empty sheet with the chart on top.
            let mut sheet = ImportedSheet { name: sheet.name, ..ImportedSheet::default() };
            (sheet.properties.hidden, sheet.properties.hides_grid) = (hidden, true);
            (sheet.properties.page.landscape, sheet.properties.page.fit) = (true, Some([1, 1]));
            sheet.charts = drawings::read(&mut package, &part, &theme, &sheet, &mut chart_data, &mut losses)?;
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
        for ImportedCell { at, formula, .. } in &mut cells {
            let table = layout.data_tables.iter().find(|(range, _)| range.contains((at.row, at.col)));
            let Some((range, inputs)) = table else { continue };
            *formula = what_if_formula(*at, *range, inputs);
            if formula.is_none() {
                mark_formula_lost(
                    *at,
                    "The input cells of its what-if data table are unknown.",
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
        settings::read(
            &mut package,
            &part,
            &layout.settings,
            &theme,
            &mut sheet,
            &mut book.styles,
            &mut losses,
        )?;
        tables::read(
            &mut package,
            (place, &part),
            &theme,
            &mut sheet,
            &mut book.styles,
            &mut scope,
            &mut losses,
        )?;
        if !layout.rules.is_empty() {
            sheet.rules = rules::read(&mut package, &layout.rules, &theme, &mut losses)?;
        }
        sheet.lists = validations::read(&layout.validations, &mut losses);
        apply_defaults(&mut sheet, &book.styles, layout.usual_width);
        sheet.charts = drawings::read(&mut package, &part, &theme, &sheet, &mut chart_data, &mut losses)?;
        book.sheets.push(sheet);
    }
    if let Some(first) = book.sheets.first_mut() {
        first.properties.iterates = main.iterates;
    }
    let charts =
        book.sheets.iter().flat_map(|sheet| &sheet.charts).filter(|chart| chart.kind.plots_data()).count();
    losses.add(LossKind::Charts, package.count("xl/charts/chart").saturating_sub(charts));
    let (names, others) = scope.define(main.names);
    losses.add(LossKind::Names, others);
    let (has_values, ranges) = (book.has_cached_values(), formula::range_names(&names));
    let mut linked = external::read(&mut package, &main.links, &mut scope);
    let copies = std::mem::take(&mut chart_data.copies);
    all_arrays.extend(chart_data.add_to(&mut book).map(|arrays| (usize::MAX, arrays)));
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
        validations::convert_sources(&mut sheet.lists, (&scope, place), &mut losses);
        for cell in &mut sheet.cells {
            let Some(stored) = cell.formula.take() else { continue };
            match typed(&stored, cell.at) {
                // Only Excel can run Python. The first cell of its result is often empty.
                _ if stored.contains("_xlws.PY(") => {
                    replace_with_value(cell, &stored, &mut sheet.notes, &mut losses)
                }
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
    linked.retain(|sheet| scope.used_links.borrow().contains(&sheet.name));
    losses.add(LossKind::ExternalLinks, linked.len());
    book.sheets.extend(linked);
    book.names = names;
    let pivots = pivot::read_definitions(&mut package, &parts, &book)?;
    let live = pivot::make_live(&mut package, &mut book, &pivots, &copies, &mut losses);
    losses.add(LossKind::PivotTables, package.count("xl/pivotTables/pivotTable").saturating_sub(live));
    losses.add_if(LossKind::SheetRanges, scope.has_sheet_ranges.get());
    Ok((book, losses))
}

/// Returns the formula for a cell of a what-if table, whose headers are above and to the left of `results`.
fn what_if_formula(at: Position, results: CellRange, inputs: &[Option<String>; 2]) -> Option<String> {
    let (top, side) =
        (Some(results.first_row).filter(|row| *row > 0)?, column_name(results.first_col.checked_sub(1)?));
    let (above, left) = (format!("{}${top}", column_name(at.col)), format!("${side}{}", at.row + 1));
    let arguments = match inputs.each_ref().map(|input| to_absolute(input.as_ref()?).ok()) {
        [Some(row), Some(col)] => format!("${side}${top},{row},{above},{col},{left}"),
        [Some(row), None] => format!("{left},{row},{above}"),
        [None, col] => format!("{above},{},{left}", col?),
    };
    Some(format!("{}{arguments})", formula::WHAT_IF))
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

/// The contents of `workbook.xml`.
#[derive(Default)]
struct WorkbookPart {
    /// The paths of the sheets and of the links to other files, in order.
    sheets: Vec<String>,
    links: Vec<String>,
    /// Each defined name, its sheet scope, and its formula.
    names: Vec<(String, Option<usize>, String)>,
    /// True if iterative calculation is enabled.
    iterates: bool,
}

impl WorkbookPart {
    fn read(package: &mut Package<'_>, losses: &mut Losses) -> Result<WorkbookPart, FileError> {
        let path = package.relationships("")?.into_iter().find(|relation| relation.kind == "officeDocument");
        let path = path.ok_or(FileError::Unknown)?.target;
        super::unrecognized::report_parts(package, &path, losses)?;
        let (relations, mut main) = (package.relationships(&path)?, WorkbookPart::default());
        package.visit_trees(&path, &["sheet", "externalReference", "definedName", "calcPr"], |it| {
            let part = relations.iter().find(|relation| it.has("id", &relation.id));
            let part = part.map(|relation| relation.target.clone()).unwrap_or_default();
            match (it.name(), it.attribute("name")) {
                ("sheet", _) => main.sheets.push(part),
                ("externalReference", _) => main.links.push(part),
                (_, Some(name)) => main.names.push((name, number(&it.start, "localSheetId"), it.text)),
                _ => main.iterates |= flag(&it.start, "iterate"),
            }
        })?;
        Ok(main)
    }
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
