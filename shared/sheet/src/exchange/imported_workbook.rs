//! A workbook by names and positions, without ids. This is the form between a document and a file of another
//! program.
//!
//! A part of sheets that files can have too gets a field here. Then `file/xlsx` reads and writes it, and
//! `edit/imported` puts it into a document.

use std::collections::{BTreeMap, HashMap};

use crate::action::DimensionRange;
use crate::chart::{Picture, Series};
use crate::data::notes;
use crate::data::validation::{DataValidation, Source};
use crate::formula;
use crate::grid::outline::Group;
use crate::style::rules::{Operand, Rule, StoredRule};
use crate::{
    Axis, Cell, CellKey, CellRange, Chart, ChartKind, Condition, DataLayout, Position, Sheet, SheetId,
    SheetProperties, Stacking, Style, Table, Typed, Workbook,
};

/// The content of a file.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ImportedWorkbook {
    /// Its sheets, in order.
    pub sheets: Vec<ImportedSheet>,
    /// Names for formulas, with formulas as they are shown.
    pub names: Vec<(String, String)>,
    /// All styles. The sheets refer to them by their positions here.
    pub styles: Vec<Style>,
}

/// One sheet.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ImportedSheet {
    /// Its name.
    pub name: String,
    /// Cells with content.
    pub cells: Vec<ImportedCell>,
    /// Cells with a style of their own. If a cell has several, the last one counts.
    pub styles: Vec<(Position, usize)>,
    /// Rows and columns that differ from others.
    pub lines: Vec<ImportedDimension>,
    /// Groups of rows and columns, and true for collapsed ones.
    pub groups: Vec<(DimensionRange, bool)>,
    /// Numbers of frozen rows and columns.
    pub frozen: Position,
    /// Merged cells.
    pub merges: Vec<CellRange>,
    /// Notes on cells.
    pub notes: Vec<ImportedNote>,
    /// Ranges that the formula in their first cell fills. Each has several cells.
    pub arrays: Vec<CellRange>,
    /// The other cells of these ranges, with the values that a file has for them.
    pub spilled: Vec<ImportedCell>,
    /// Cells whose formulas may fill any number of cells. The other formulas of a file have a fixed size.
    pub dynamic_arrays: Vec<Position>,
    /// Conditional formats, the strongest first. A formula is in the form in which it is shown.
    pub rules: Vec<(CellRange, Rule)>,
    /// Lists to choose from. If a cell has several, the last one counts.
    pub lists: Vec<ImportedValidation>,
    /// Charts, pictures and text boxes.
    pub charts: Vec<ImportedChart>,
    /// Tables.
    pub tables: Vec<Table>,
    /// The filter for everybody.
    pub filter: Option<ImportedFilter>,
    /// Its settings.
    pub properties: SheetProperties,
}

/// A filter.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedFilter {
    /// Its header row, and the rows below.
    pub range: CellRange,
    /// Conditions by the positions of their columns.
    pub conditions: Vec<(usize, Condition)>,
    /// The rows that it leaves out. In a file they are hidden.
    pub hidden: Vec<usize>,
}

/// A list from which people choose the content of cells.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedValidation {
    /// The cells that have it.
    pub range: CellRange,
    /// Its words. A formula is in the form in which it is shown.
    pub source: Source,
    /// True if other content is refused.
    pub strict: bool,
}

/// A chart.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ImportedChart {
    /// Its kind.
    pub kind: ChartKind,
    /// Its title. It may be empty.
    pub title: String,
    /// The cells that it draws.
    pub data: CellRange,
    /// Meaning of these cells.
    pub layout: DataLayout,
    /// The cell at its upper left corner.
    pub at: Position,
    /// Width and height, pixels.
    pub size: [u32; 2],
    /// Distance from the corner of its cell, pixels.
    pub offset: [u32; 2],
    /// How the series lie on each other.
    pub stacking: Stacking,
    /// Its own series, with references as they are shown.
    pub series: Vec<Series>,
    /// The picture, if it is one.
    pub picture: Option<Picture>,
    /// The style of a text box.
    pub style: Style,
}

/// One cell.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedCell {
    /// Its position.
    pub at: Position,
    /// Its content, or the last known value of its formula. An error is a text.
    pub value: Typed,
    /// Its formula as it is shown, with the `=`.
    pub formula: Option<String>,
}

/// A note on a cell. In a file, a cell has only one.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedNote {
    /// Position of the cell.
    pub at: Position,
    /// Name of the person who began it.
    pub author: String,
    /// Its text.
    pub text: String,
}

/// Some rows or columns with equal attributes.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportedDimension {
    /// The rows or columns.
    pub range: DimensionRange,
    /// Height or width in pixels, if it was set.
    pub size: Option<f64>,
    /// True if they are not shown.
    pub hidden: bool,
    /// Style of their cells without a style of their own.
    pub style: Option<usize>,
}

/// The styles that were found so far.
#[derive(Default)]
struct Palette {
    styles: Vec<Style>,
    known: HashMap<String, usize>,
}

impl ImportedWorkbook {
    /// Returns true if the values of formulas are known. Some programs write none, or 0 for all.
    pub fn has_values(&self) -> bool {
        let is_known = |cell: &ImportedCell| {
            cell.formula.is_some() && !matches!(cell.value, Typed::Nothing | Typed::Number(0.0, _))
        };
        self.sheets.iter().any(|sheet| sheet.cells.iter().any(is_known))
    }

    /// Makes the form of a document for a file. `names` has the names of the sheets in the file. `value`
    /// returns the value of a cell, and `spilled` the cells without content that formulas fill.
    pub fn of(
        workbook: &Workbook,
        names: &BTreeMap<SheetId, String>,
        value: impl Fn(&Sheet, CellKey) -> Typed,
        spilled: impl Fn(&Sheet) -> Vec<CellKey>,
    ) -> ImportedWorkbook {
        let push_name = |out: &mut String, sheet: &Sheet| {
            let name = names.get(sheet.id()).map_or(sheet.name(), String::as_str);
            out.push_str(&format!("'{}'!", name.replace('\'', "''")));
        };
        let shown =
            |stored: &str, sheet: Option<&str>| formula::show_with(stored, workbook, sheet, push_name);
        let mut palette = Palette::default();
        let sheets = workbook.sheets().iter().map(|sheet| {
            let cell = |key: CellKey| {
                let (row, col) = sheet.position(key)?;
                let formula = match sheet.cell(key) {
                    Some(Cell::Formula(stored)) => Some(shown(stored, Some(sheet.id()))),
                    _ => None,
                };
                Some(ImportedCell { at: Position { row, col }, value: value(sheet, key), formula })
            };
            let filled = sheet.cells().map(|(key, _)| key).chain(spilled(sheet));
            let mut cells: Vec<ImportedCell> = filled.filter_map(cell).collect();
            cells.sort_unstable_by_key(|cell| cell.at);
            let styles = sheet.styles.iter().filter_map(|(key, style)| {
                let (row, col) = sheet.position(key)?;
                Some((Position { row, col }, palette.place(style)))
            });
            let mut styles: Vec<(Position, usize)> = styles.collect();
            // Formulas are shown in the number formats of their cells. Other programs would show days since
            // 1900 instead of a date. Of two styles for a cell, the last one counts.
            styles.extend(sheet.cells().filter_map(|(key, cell)| {
                let is_bare = matches!(cell, Cell::Formula(_)) && sheet.number_format(key).is_none();
                let number_format = Some(sheet.shown_format(key).filter(|_| is_bare)?.into_owned());
                let (row, col) = sheet.position(key)?;
                let style = Style { number_format, ..sheet.style(key).cloned().unwrap_or_default() };
                Some((Position { row, col }, palette.place(&style)))
            }));
            ImportedSheet {
                name: names.get(sheet.id()).map_or(sheet.name(), String::as_str).to_owned(),
                cells,
                styles,
                lines: lines(sheet, &mut palette),
                groups: groups(sheet),
                frozen: Position { row: sheet.rows().frozen(), col: sheet.cols().frozen() },
                merges: sheet.merges().collect(),
                notes: notes_of(sheet),
                arrays: Vec::new(),
                spilled: Vec::new(),
                dynamic_arrays: Vec::new(),
                rules: sheet
                    .rules()
                    .iter()
                    .map(|rule| {
                        (rule.range, shown_rule(rule, sheet, |stored| shown(stored, Some(sheet.id()))))
                    })
                    .collect(),
                lists: lists(workbook, sheet, |stored| shown(stored, Some(sheet.id()))),
                charts: charts(sheet, |stored| shown(stored, None)),
                tables: sheet.tables.clone(),
                filter: filter(sheet),
                properties: sheet.properties.clone(),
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

impl Palette {
    fn place(&mut self, style: &Style) -> usize {
        *self.known.entry(style.to_json()).or_insert_with(|| {
            self.styles.push(style.clone());
            self.styles.len() - 1
        })
    }
}

fn lists(workbook: &Workbook, sheet: &Sheet, shown: impl Fn(&str) -> String) -> Vec<ImportedValidation> {
    let mut all: Vec<&DataValidation> = workbook.validations.values().collect();
    all.sort_by_key(|list| list.order);
    let list = |list: &DataValidation| {
        let (_, range) = formula::referred(&list.cells, workbook).filter(|(of, _)| of.id() == sheet.id())?;
        let source = match &list.source {
            Source::Cells(stored) => Source::Cells(shown(stored)),
            words => words.clone(),
        };
        Some(ImportedValidation { range, source, strict: list.strict })
    };
    all.into_iter().filter_map(list).collect()
}

fn shown_rule(stored: &StoredRule, sheet: &Sheet, shown: impl Fn(&str) -> String) -> Rule {
    let values = stored.formula(sheet).map(|formula| vec![Operand::Text(shown(&formula.stored))]);
    Rule { values: values.unwrap_or_else(|| stored.rule.values.clone()), ..stored.rule.clone() }
}

fn filter(sheet: &Sheet) -> Option<ImportedFilter> {
    let filter = sheet.shared_filter()?;
    let (first_row, cols) = filter.place(sheet)?;
    let last_row = sheet.used().0.max(first_row + 1) - 1;
    let conditions = filter
        .conditions
        .into_iter()
        .filter_map(|(col, condition)| Some((sheet.cols().position(col)?, condition)));
    Some(ImportedFilter {
        range: CellRange { first_row, last_row, first_col: *cols.start(), last_col: *cols.end() },
        conditions: conditions.collect(),
        hidden: sheet.rows().filtered().filter_map(|row| sheet.rows().position(row)).collect(),
    })
}

/// Returns the charts whose cells exist.
fn charts(sheet: &Sheet, shown: impl Fn(&str) -> String) -> Vec<ImportedChart> {
    let chart = |(_, chart): (&str, &Chart)| {
        let Chart { kind, title, layout, size, offset, stacking, mut series, picture, style, .. } =
            chart.clone();
        series.iter_mut().flat_map(|series| &mut series.cells).for_each(|cells| *cells = shown(cells));
        let data =
            chart.range(sheet).or((!kind.draws_cells() || !series.is_empty()).then(CellRange::default))?;
        Some(ImportedChart {
            kind,
            title,
            data,
            layout,
            at: chart.place(sheet),
            size,
            offset,
            stacking,
            series,
            picture,
            style,
        })
    };
    sheet.charts().filter_map(chart).collect()
}

/// Returns the notes as people read them.
fn notes_of(sheet: &Sheet) -> Vec<ImportedNote> {
    let last = Position { row: Axis::Row.count(), col: Axis::Col.count() };
    let found = sheet.notes_in(CellRange::between(Position::default(), last)).into_iter();
    let note = |(at, note): (Position, &notes::Note)| {
        let author = note.keys().next().cloned().unwrap_or_default();
        ImportedNote { at, author, text: notes::words(note) }
    };
    found.map(note).collect()
}

/// Returns the groups of rows and of columns.
fn groups(sheet: &Sheet) -> Vec<(DimensionRange, bool)> {
    let of = |axis: Axis| {
        let range = move |group: &Group| DimensionRange {
            axis,
            at: group.first,
            count: group.last + 1 - group.first,
        };
        sheet.dimension(axis).groups().iter().map(move |group| (range(group), group.collapsed))
    };
    of(Axis::Row).chain(of(Axis::Col)).collect()
}

/// Returns the rows and columns with attributes or styles. The style of the whole sheet comes first, as one
/// of all columns.
fn lines(sheet: &Sheet, palette: &mut Palette) -> Vec<ImportedDimension> {
    let mut found = Vec::new();
    if let Some(style) = &sheet.whole_style {
        let range = DimensionRange { axis: Axis::Col, at: 0, count: Axis::Col.count() };
        found.push(ImportedDimension { range, size: None, hidden: false, style: Some(palette.place(style)) });
    }
    for (axis, styles) in [(Axis::Col, &sheet.col_styles), (Axis::Row, &sheet.row_styles)] {
        let lines = sheet.dimension(axis);
        // A person's own filter is not part of the document.
        let has_filter = lines.filters().next().is_some();
        let mut by_position: BTreeMap<usize, ImportedDimension> = BTreeMap::new();
        let plain = |at| ImportedDimension {
            range: DimensionRange { axis, at, count: 1 },
            size: None,
            hidden: false,
            style: None,
        };
        for (at, said) in lines.with_attributes() {
            let hidden = said.hidden || said.filtered && has_filter;
            by_position.insert(at, ImportedDimension { size: said.size, hidden, ..plain(at) });
        }
        for (line, style) in styles {
            if let Some(at) = lines.position(*line) {
                by_position.entry(at).or_insert_with(|| plain(at)).style = Some(palette.place(style));
            }
        }
        found.extend(by_position.into_values());
    }
    found
}
