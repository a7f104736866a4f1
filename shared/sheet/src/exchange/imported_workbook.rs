//! The intermediate representation used to convert between documents and external files. It identifies sheets
//! and cells by name and position instead of by id.
//!
//! Each sheet feature that can be stored in a file has a corresponding field. `file/xlsx` reads and writes
//! these fields, and `edit/import` loads them into a document.

use std::collections::{BTreeMap, HashMap};

use crate::action::DimensionRange;
use crate::chart::{ChartOptions, ChartSeries, SheetImage};
use crate::data::notes;
use crate::data::validation::{DataValidation, ValidationSource};
use crate::formula;
use crate::grid::outline::OutlineGroup;
use crate::style::rules::{Operand, Rule, StoredRule};
use crate::{
    Axis, Cell, CellInput, CellKey, CellRange, Chart, ChartKind, Condition, DataLayout, Position, Sheet,
    SheetId, SheetProperties, SheetTable, Stacking, Style, Workbook,
};

/// The contents of a file.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ImportedWorkbook {
    /// The sheets, in order.
    pub sheets: Vec<ImportedSheet>,
    /// Defined names, with formulas in display form.
    pub names: Vec<(String, String)>,
    /// All styles. Sheets refer to them by index.
    pub styles: Vec<Style>,
}

/// One sheet.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ImportedSheet {
    /// The sheet name.
    pub name: String,
    /// Non-empty cells.
    pub cells: Vec<ImportedCell>,
    /// Explicitly styled cells. If a cell is listed more than once, the last style takes precedence.
    pub styles: Vec<(Position, usize)>,
    /// Rows and columns with non-default attributes.
    pub lines: Vec<ImportedDimension>,
    /// Row and column groups, and whether each is collapsed.
    pub groups: Vec<(DimensionRange, bool)>,
    /// Frozen row and column counts.
    pub frozen: Position,
    /// Merged cells.
    pub merges: Vec<CellRange>,
    /// Cell notes.
    pub notes: Vec<ImportedNote>,
    /// Multi-cell array ranges, each filled by the formula in its first cell.
    pub arrays: Vec<CellRange>,
    /// The remaining cells of the array ranges, with the cached values from the file.
    pub spilled: Vec<ImportedCell>,
    /// Cells whose formulas can spill to any size. Other formulas in a file have a fixed size.
    pub dynamic_arrays: Vec<Position>,
    /// Conditional formats, highest priority first. Formulas are in display form.
    pub rules: Vec<(CellRange, Rule)>,
    /// Drop-down lists. If several lists apply to a cell, the last one takes precedence.
    pub lists: Vec<ImportedValidation>,
    /// Charts, images and text boxes.
    pub charts: Vec<ImportedChart>,
    /// Tables.
    pub tables: Vec<SheetTable>,
    /// The shared filter.
    pub filter: Option<ImportedFilter>,
    /// Sheet settings.
    pub properties: SheetProperties,
}

/// A filter.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedFilter {
    /// The header row and the rows below it.
    pub range: CellRange,
    /// Conditions by column position.
    pub conditions: Vec<(usize, Condition)>,
    /// The filtered-out rows. Files store them as hidden rows.
    pub hidden: Vec<usize>,
}

/// A drop-down list.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedValidation {
    /// The cells that the list applies to.
    pub range: CellRange,
    /// The list items. Formulas are in display form.
    pub source: ValidationSource,
    /// Whether values that are not in the list are rejected.
    pub strict: bool,
}

/// A chart.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ImportedChart {
    /// The chart kind.
    pub kind: ChartKind,
    /// The title. May be empty.
    pub title: String,
    /// The data range.
    pub data: CellRange,
    /// Layout of the data range.
    pub layout: DataLayout,
    /// The top-left anchor cell.
    pub at: Position,
    /// Width and height, in pixels.
    pub size: [u32; 2],
    /// Offset from the anchor cell's corner, in pixels.
    pub offset: [u32; 2],
    /// Series stacking mode.
    pub stacking: Stacking,
    /// Explicit series, with references in display form.
    pub series: Vec<ChartSeries>,
    /// The image data, if this object is an image.
    pub picture: Option<SheetImage>,
    /// The style of a text box.
    pub style: Style,
    /// Axes, data labels and colors.
    pub options: ChartOptions,
}

/// One cell.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedCell {
    /// The cell position.
    pub at: Position,
    /// The cell's value, or the cached result if the cell contains a formula. Errors are stored as text.
    pub value: CellInput,
    /// The formula in display form, including the `=`.
    pub formula: Option<String>,
}

/// A cell note. The file formats allow only one note per cell.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedNote {
    /// Position of the cell.
    pub at: Position,
    /// Name of the original author.
    pub author: String,
    /// The note text.
    pub text: String,
}

/// A run of rows or columns with the same attributes.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedDimension {
    /// The rows or columns.
    pub range: DimensionRange,
    /// Height or width in pixels, if set.
    pub size: Option<f64>,
    /// Whether the rows or columns are hidden.
    pub hidden: bool,
    /// Default style for the cells in these rows or columns.
    pub style: Option<usize>,
}

/// The styles collected so far.
#[derive(Default)]
struct StyleInterner {
    styles: Vec<Style>,
    known: HashMap<String, usize>,
}

impl ImportedWorkbook {
    /// Returns true if formulas have cached values. Some apps omit them, or write 0 for every formula.
    pub fn has_cached_values(&self) -> bool {
        let is_known = |cell: &ImportedCell| {
            cell.formula.is_some() && !matches!(cell.value, CellInput::Nothing | CellInput::Number(0.0, _))
        };
        self.sheets.iter().any(|sheet| sheet.cells.iter().any(is_known))
    }

    /// Converts a document for export. `names` lists the sheet names to use in the file. `value` returns a
    /// cell's value, and `spilled` returns the empty cells that formulas spill into.
    pub fn from_workbook(
        workbook: &Workbook,
        names: &BTreeMap<SheetId, String>,
        value: impl Fn(&Sheet, CellKey) -> CellInput,
        spilled: impl Fn(&Sheet) -> Vec<CellKey>,
    ) -> ImportedWorkbook {
        let push_name = |out: &mut String, sheet: &Sheet| {
            let name = names.get(sheet.id()).map_or(sheet.name(), String::as_str);
            out.push_str(&format!("'{}'!", name.replace('\'', "''")));
        };
        let shown =
            |stored: &str, sheet: Option<&str>| formula::to_display_with(stored, workbook, sheet, push_name);
        let mut palette = StyleInterner::default();
        let sheets = workbook.sheets().iter().map(|sheet| {
            let local = |stored: &str| shown(stored, Some(sheet.id()));
            let cell = |key: CellKey| {
                let at = sheet.locate(key)?;
                let formula = match sheet.cell(key) {
                    Some(Cell::Formula(stored)) => Some(local(stored)),
                    _ => None,
                };
                Some(ImportedCell { at, value: value(sheet, key), formula })
            };
            let filled = sheet.cells().map(|(key, _)| key).chain(spilled(sheet));
            let mut cells: Vec<ImportedCell> = filled.filter_map(cell).collect();
            cells.sort_unstable_by_key(|cell| cell.at);
            let placed = sheet.styles.iter().filter_map(|(key, style)| Some((sheet.locate(key)?, style)));
            let mut styles: Vec<_> = placed.map(|(at, style)| (at, palette.intern(style))).collect();
            // Formulas inherit number formats from their inputs. Other apps would show days since 1900
            // instead of a date. If a cell has two styles, the last wins.
            styles.extend(sheet.cells().filter_map(|(key, cell)| {
                let is_bare = matches!(cell, Cell::Formula(_)) && sheet.number_format(key).is_none();
                let number_format = Some(sheet.effective_format(key).filter(|_| is_bare)?.into_owned());
                let style = Style { number_format, ..sheet.style(key).cloned().unwrap_or_default() };
                Some((sheet.locate(key)?, palette.intern(&style)))
            }));
            ImportedSheet {
                name: names.get(sheet.id()).map_or(sheet.name(), String::as_str).to_owned(),
                cells,
                styles,
                lines: export_dimensions(sheet, &mut palette),
                groups: export_groups(sheet),
                frozen: Position { row: sheet.rows().frozen_count(), col: sheet.cols().frozen_count() },
                merges: sheet.merges().collect(),
                notes: export_notes(sheet),
                rules: sheet.rules().iter().map(|it| (it.range, export_rule(it, sheet, local))).collect(),
                lists: export_validations(workbook, sheet, local),
                charts: export_charts(sheet, |stored| shown(stored, None)),
                tables: sheet.tables.clone(),
                filter: export_filter(sheet),
                properties: sheet.properties.clone(),
                ..ImportedSheet::default()
            }
        });
        let sheets = sheets.collect();
        let names = workbook
            .stored_names()
            .filter(|(name, _)| workbook.table(name).is_none())
            .map(|(name, stored)| (name.to_owned(), shown(stored, None)));
        ImportedWorkbook { sheets, names: names.collect(), styles: palette.styles }
    }
}

impl StyleInterner {
    fn intern(&mut self, style: &Style) -> usize {
        *self.known.entry(style.to_json()).or_insert_with(|| {
            self.styles.push(style.clone());
            self.styles.len() - 1
        })
    }
}

fn export_validations(
    workbook: &Workbook,
    sheet: &Sheet,
    shown: impl Fn(&str) -> String,
) -> Vec<ImportedValidation> {
    let mut all: Vec<&DataValidation> = workbook.validations.values().collect();
    all.sort_by_key(|list| list.order);
    let list = |list: &DataValidation| {
        let (_, range) =
            formula::resolve_range(&list.cells, workbook).filter(|(of, _)| of.id() == sheet.id())?;
        let source = match &list.source {
            ValidationSource::Cells(stored) => ValidationSource::Cells(shown(stored)),
            items => items.clone(),
        };
        Some(ImportedValidation { range, source, strict: list.strict })
    };
    all.into_iter().filter_map(list).collect()
}

fn export_rule(stored: &StoredRule, sheet: &Sheet, shown: impl Fn(&str) -> String) -> Rule {
    let values = stored.formula(sheet).map(|formula| vec![Operand::Text(shown(&formula.stored))]);
    Rule { values: values.unwrap_or_else(|| stored.rule.values.clone()), ..stored.rule.clone() }
}

fn export_filter(sheet: &Sheet) -> Option<ImportedFilter> {
    let filter = sheet.shared_filter()?;
    let (first_row, cols) = filter.bounds(sheet)?;
    let last_row = sheet.used_extent().0.max(first_row + 1) - 1;
    let conditions = filter
        .conditions
        .into_iter()
        .filter_map(|(col, condition)| Some((sheet.cols().position(col)?, condition)));
    Some(ImportedFilter {
        range: CellRange { first_row, last_row, first_col: *cols.start(), last_col: *cols.end() },
        conditions: conditions.collect(),
        hidden: sheet.rows().filtered_rows().filter_map(|row| sheet.rows().position(row)).collect(),
    })
}

/// Returns the charts whose data still exists.
fn export_charts(sheet: &Sheet, shown: impl Fn(&str) -> String) -> Vec<ImportedChart> {
    let chart = |(_, chart): (&str, &Chart)| {
        let Chart {
            kind, title, layout, size, offset, stacking, mut series, picture, style, options, ..
        } = chart.clone();
        series.iter_mut().flat_map(|series| &mut series.cells).for_each(|cells| *cells = shown(cells));
        let data =
            chart.range(sheet).or((!kind.plots_data() || !series.is_empty()).then(CellRange::default))?;
        let at = chart.anchor_position(sheet);
        Some(ImportedChart {
            kind,
            title,
            data,
            layout,
            at,
            size,
            offset,
            stacking,
            series,
            picture,
            style,
            options,
        })
    };
    sheet.charts().filter_map(chart).collect()
}

/// Returns the notes in display form.
fn export_notes(sheet: &Sheet) -> Vec<ImportedNote> {
    let last = Position { row: Axis::Row.count(), col: Axis::Col.count() };
    let found = sheet.notes_in(CellRange::between(Position::default(), last)).into_iter();
    let note = |(at, note): (Position, &notes::Note)| {
        let author = note.keys().next().cloned().unwrap_or_default();
        ImportedNote { at, author, text: notes::format_note(note) }
    };
    found.map(note).collect()
}

/// Returns the row and column groups.
fn export_groups(sheet: &Sheet) -> Vec<(DimensionRange, bool)> {
    let of = |axis: Axis| {
        let range = move |group: &OutlineGroup| DimensionRange {
            axis,
            at: group.first,
            count: group.last + 1 - group.first,
        };
        sheet.dimension(axis).groups().iter().map(move |group| (range(group), group.collapsed))
    };
    of(Axis::Row).chain(of(Axis::Col)).collect()
}

/// Returns the rows and columns with attributes or styles. The sheet-wide style comes first, as a style on
/// all columns.
fn export_dimensions(sheet: &Sheet, palette: &mut StyleInterner) -> Vec<ImportedDimension> {
    let mut found = Vec::new();
    if let Some(style) = &sheet.whole_style {
        let range = DimensionRange { axis: Axis::Col, at: 0, count: Axis::Col.count() };
        found.push(ImportedDimension {
            range,
            size: None,
            hidden: false,
            style: Some(palette.intern(style)),
        });
    }
    for (axis, styles) in [(Axis::Col, &sheet.col_styles), (Axis::Row, &sheet.row_styles)] {
        let lines = sheet.dimension(axis);
        // A personal filter is not part of the document.
        let has_filter = lines.filters().next().is_some();
        let mut by_position: BTreeMap<usize, ImportedDimension> = BTreeMap::new();
        let plain = |at| ImportedDimension {
            range: DimensionRange { axis, at, count: 1 },
            size: None,
            hidden: false,
            style: None,
        };
        for (at, properties) in lines.iter_attributes() {
            let hidden = properties.hidden || properties.filtered && has_filter;
            by_position.insert(at, ImportedDimension { size: properties.size, hidden, ..plain(at) });
        }
        for (line, style) in styles {
            if let Some(at) = lines.position(*line) {
                by_position.entry(at).or_insert_with(|| plain(at)).style = Some(palette.intern(style));
            }
        }
        found.extend(by_position.into_values());
    }
    found
}
