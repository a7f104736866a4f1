//! The records of one sheet (MS-XLS 2.1.7.20.5).

use std::collections::{BTreeMap, HashMap};

use calamine::{Data, Range};
use quick_xml::escape::escape;
use rustidocs_sheet::exchange::imported_workbook::ImportedNote;
use rustidocs_sheet::grid::address::cell_name;
use rustidocs_sheet::{Axis, CellRange, Position};
use shared::limits::NOTE_BYTES_MAX;

use super::drawings::Drawings;
use super::formula::{self, FormulaOwner};
use super::parts::PackageBuilder;
use super::records::{self, Fields, bits};
use super::{Globals, charts, rules};
use crate::losses::{LossKind, Losses};

/// Default margins in inches: left, right, top and bottom.
const USUAL_MARGINS: [f64; 4] = [0.75, 0.75, 1.0, 1.0];

/// Default row height, column width and digit width.
const ROW_POINTS: f64 = 12.75;
const COL_POINTS: f64 = 48.0;
const DIGIT_POINTS: f64 = 5.25;

/// The first bytes of the class id that identifies a URL hyperlink. Hyperlinks with any other class id point
/// to files (MS-OSHARED 2.3.7.2).
const URL_MONIKER: [u8; 4] = [0xe0, 0xc9, 0xea, 0x79];

/// A worksheet, stored as xlsx XML fragments.
#[derive(Default)]
pub(super) struct Worksheet {
    rows: BTreeMap<usize, Row>,
    /// XML for all sheet elements except the rows.
    around: String,
    /// Each shared formula's length and tokens, keyed by its first cell.
    shared: HashMap<Position, (usize, Vec<u8>)>,
    /// The cell of the most recently read formula. The formula's tokens may be in the next record.
    latest: Position,
    is_frozen: bool,
    margins: [f64; 4],
    /// Custom column widths in points.
    widths: Vec<(std::ops::RangeInclusive<usize>, f64)>,
    /// The ranges to which the subsequent conditional format records apply.
    formatted: Vec<CellRange>,
    /// Hyperlinked ranges and their URLs.
    links: Vec<(CellRange, String)>,
    drawings: Drawings,
    pub(super) notes: Vec<ImportedNote>,
    /// True if circular references are calculated iteratively.
    pub(super) iterates: bool,
}

#[derive(Default)]
struct Row {
    attributes: String,
    points: Option<f64>,
    cells: BTreeMap<usize, Cell>,
}

#[derive(Default)]
struct Cell {
    style: usize,
    /// The cell's `f` element, or an empty string if there is none.
    formula: String,
    /// The first cell of the shared or array formula that this cell belongs to.
    first: Option<Position>,
}

impl Worksheet {
    /// Reads the sheet at the start of a stream, skipping truncated records.
    pub(super) fn read(stream: &[u8], globals: &Globals, losses: &mut Losses) -> Worksheet {
        let mut sheet = Worksheet { margins: USUAL_MARGINS, ..Worksheet::default() };
        let mut records = records::records(stream).skip(1);
        while let Some((kind, bytes)) = records.next().filter(|(kind, _)| *kind != records::EOF) {
            let fields = Fields(&bytes);
            match kind {
                // Chart records are embedded in the sheet's record stream.
                records::BOF => sheet.drawings.attach_chart(charts::read(&mut records, globals)),
                records::CF => match rules::rule(fields, &sheet.formatted, globals) {
                    Some(rule) => sheet.around += &rule,
                    None => losses.add(LossKind::ConditionalFormats, 1),
                },
                records::HLINK => match read_hyperlink(fields) {
                    Some(link) => sheet.links.push(link),
                    None => losses.add(LossKind::Links, 1),
                },
                _ => {
                    sheet.read_cell_record(kind, fields, globals);
                    sheet.read_layout_record(kind, fields, globals);
                    sheet.drawings.read_record(kind, fields, globals);
                    loss_kind(kind, fields).into_iter().for_each(|what| losses.add(what, 1));
                }
            }
        }
        sheet
    }

    /// Adds the xlsx parts for this sheet, given its index.
    pub(super) fn write(
        &mut self,
        number: usize,
        values: &Range<Data>,
        globals: &Globals,
        parts: &mut PackageBuilder,
        losses: &mut Losses,
    ) {
        let (path, [left, right, top, bottom]) = (format!("xl/worksheets/{number}.xml"), self.margins);
        self.around += &format!("<pageMargins left='{left}' right='{right}' top='{top}' bottom='{bottom}'/>");
        for (cells, address) in &self.links {
            let id = parts.add_relationship(&path, "hyperlink", address);
            self.around += &format!("<hyperlink ref='{}' id='{id}'/>", cells.name());
        }
        let drawings = self.drawings.write(number, |axis, at| self.size_in_points(axis, at), parts, losses);
        parts.add_relationship(&path, "drawing", &format!("/{drawings}"));
        parts.add(&path, self.xml(values, globals));
    }

    /// Returns the size of a row or column.
    fn size_in_points(&self, axis: Axis, at: usize) -> f64 {
        match axis {
            Axis::Row => self.rows.get(&at).and_then(|row| row.points).unwrap_or(ROW_POINTS),
            Axis::Col => self
                .widths
                .iter()
                .find(|(cols, _)| cols.contains(&at))
                .map_or(COL_POINTS, |(_, points)| *points),
        }
    }

    fn xml(&mut self, values: &Range<Data>, globals: &Globals) -> String {
        for (at, _) in crate::binary::used_cells(values) {
            self.cell(at);
        }
        let mut xml = format!("<worksheet>{}<sheetData>", self.around);
        for (&row, Row { attributes, cells, .. }) in &self.rows {
            xml += &format!("<row r='{}' {attributes}>", row + 1);
            for (&col, Cell { style, formula, first }) in cells {
                let shared = first.and_then(|first| self.shared.get(&first)).map(|(length, bytes)| {
                    let text =
                        formula::decode(bytes, *length, FormulaOwner::Shared(Position { row, col }), globals);
                    format!("<f>{}</f>", escape(text))
                });
                let (name, formula) = (cell_name(row, col), shared.as_ref().unwrap_or(formula));
                let (kind, value) = value(values.get_value((row as u32, col as u32)).unwrap_or(&Data::Empty));
                xml += &format!("<c r='{name}' s='{style}' t='{kind}'>{formula}{value}</c>");
            }
            xml += "</row>";
        }
        xml + "</sheetData></worksheet>"
    }

    fn cell(&mut self, at: Position) -> &mut Cell {
        self.rows.entry(at.row).or_default().cells.entry(at.col).or_default()
    }

    /// Reads cell styles, formulas and notes.
    fn read_cell_record(&mut self, kind: usize, mut fields: Fields<'_>, globals: &Globals) -> Option<()> {
        use records::{BLANK, BOOL_ERR, LABEL, LABEL_SST, MUL_BLANK, MUL_RK, NUMBER, RK};
        let text = |fields: Fields<'_>, length| {
            escape(formula::decode(fields.0, length, FormulaOwner::Cell, globals))
        };
        match kind {
            BLANK | BOOL_ERR | LABEL | LABEL_SST | NUMBER | RK => {
                let [row, col, style] = fields.words()?;
                self.cell(Position { row, col }).style = style;
            }
            MUL_BLANK | MUL_RK => {
                let (first, (cells, _)) = (fields.cell()?, fields.0.split_last_chunk::<2>()?);
                for (cell, col) in cells.chunks(if kind == MUL_RK { 6 } else { 2 }).zip(first.col..) {
                    self.cell(Position { col, ..first }).style = Fields(cell).word()?;
                }
            }
            records::FORMULA => {
                self.latest = fields.cell()?;
                let ([style, .., length], cell) = (fields.words::<9>()?, self.cell(self.latest));
                cell.style = style;
                match fields.0 {
                    [1 | 2, first @ ..] => cell.first = Fields(first).cell(),
                    _ => cell.formula = format!("<f>{}</f>", text(fields, length)),
                }
            }
            records::SHR_FMLA => {
                let (first, length) = (self.cell(self.latest).first?, fields.skip(8)?.word()?);
                self.shared.insert(first, (length, fields.0.to_vec()));
            }
            records::ARRAY => {
                let (range, length) = (fields.range(Fields::byte)?.name(), fields.skip(6)?.word()?);
                self.cell(self.latest).formula =
                    format!("<f t='array' ref='{range}'>{}</f>", text(fields, length));
            }
            records::TABLE => {
                let range = fields.range(Fields::byte)?.name();
                let (flags, first, second) = (fields.word()?, fields.cell()?.name(), fields.cell()?.name());
                let [is_row, has_two, is_deleted] = [4, 8, 0x30].map(|mask| flags & mask != 0);
                let inputs =
                    format!("r1='{first}' r2='{second}' dtr='{is_row}' dt2D='{has_two}' del1='{is_deleted}'");
                self.cell(self.latest).formula = format!("<f t='dataTable' ref='{range}' {inputs}/>");
            }
            records::NOTE => {
                let (at, text) = (fields.cell()?, self.drawings.text(fields.skip(2)?.word()?)?);
                let text = text[..text.floor_char_boundary(NOTE_BYTES_MAX)].to_owned();
                self.notes.push(ImportedNote { at, author: fields.text().unwrap_or_default(), text });
            }
            _ => {}
        }
        Some(())
    }

    /// Reads sizes, merged cells, lists and settings.
    fn read_layout_record(&mut self, kind: usize, mut fields: Fields<'_>, globals: &Globals) -> Option<()> {
        match kind {
            records::ROW => {
                let [row, _, _, twips, _, _, flags, style] = fields.words()?;
                let [hidden, has_height, has_style] = [5, 6, 7].map(|flag| bits(flags, flag, 1));
                let (points, level, style) =
                    (bits(twips, 0, 15) as f64 / 20.0, bits(flags, 0, 3), bits(style, 0, 12));
                let row = self.rows.entry(row).or_default();
                row.points = Some(points);
                row.attributes = format!(
                    "ht='{points}' customHeight='{has_height}' hidden='{hidden}' outlineLevel='{level}' \
                     s='{style}' customFormat='{has_style}'"
                );
            }
            records::COL_INFO => {
                let [first, last, width, style, flags] = fields.words()?;
                let (min, max, digits) = (first + 1, last + 1, width as f64 / 256.0);
                let (hidden, level) = (bits(flags, 0, 1), bits(flags, 8, 3));
                self.widths.push((first..=last, digits * DIGIT_POINTS));
                self.around += &format!(
                    "<col min='{min}' max='{max}' width='{digits}' customWidth='1' style='{style}' \
                     hidden='{hidden}' outlineLevel='{level}'/>"
                );
            }
            records::DEF_COL_WIDTH => {
                // This width excludes cell padding.
                self.around += &format!("<sheetFormatPr defaultColWidth='{}'/>", fields.word()? + 1);
            }
            records::MERGE_CELLS => {
                self.around
                    .extend(fields.ranges()?.iter().map(|it| format!("<mergeCell ref='{}'/>", it.name())));
            }
            records::WINDOW2 => {
                let [flags, row, col] = fields.words()?;
                let [grid, frozen, zeros, mirrored] = [1, 3, 4, 6].map(|flag| bits(flags, flag, 1));
                self.is_frozen = frozen == 1;
                self.around += &format!(
                    "<sheetView showGridLines='{grid}' showZeros='{zeros}' rightToLeft='{mirrored}' \
                     topLeftCell='{}'/>",
                    cell_name(row, col)
                );
            }
            records::PANE if self.is_frozen => {
                let [cols, rows] = fields.words()?;
                self.around += &format!("<pane state='frozen' xSplit='{cols}' ySplit='{rows}'/>");
            }
            records::WS_BOOL => {
                self.around += &format!("<pageSetUpPr fitToPage='{}'/>", bits(fields.word()?, 8, 1))
            }
            records::SETUP => {
                // One of the flags indicates that the other fields were never initialized from printer
                // settings.
                let [paper, scale, _, wide, high, flags] =
                    fields.words::<6>().filter(|[.., flags]| flags & 4 == 0)?;
                let orientation = if flags & 0x42 == 0 { "landscape" } else { "portrait" };
                self.around += &format!(
                    "<pageSetup paperSize='{paper}' scale='{scale}' fitToWidth='{wide}' fitToHeight='{high}' \
                     orientation='{orientation}'/>"
                );
            }
            records::LEFT_MARGIN..=records::BOTTOM_MARGIN => {
                self.margins[kind - records::LEFT_MARGIN] = fields.float()?
            }
            records::SHEET_EXT => {
                self.around += &globals.palette.color("tabColor", bits(fields.skip(16)?.word()?, 0, 7))
            }
            records::COND_FMT => {
                self.formatted = fields.skip(12).and_then(Fields::ranges).unwrap_or_default()
            }
            records::DV => self.around += &data_validation(fields, globals)?,
            records::CALC_ITER => self.iterates = fields.word()? == 1,
            _ => {}
        }
        Some(())
    }
}

/// Reads a link's range and URL (MS-OSHARED 2.3.7.1). Returns `None` for a file link.
fn read_hyperlink(mut fields: Fields<'_>) -> Option<(CellRange, String)> {
    let (cells, flags) = (fields.range(Fields::word)?, fields.skip(20)?.long()?);
    let [has_address, has_place, has_label, has_frame, is_plain] =
        [0, 3, 4, 7, 8].map(|flag| bits(flags, flag, 1) == 1);
    // Strings are NUL-terminated, with a length in either code units or bytes.
    let text = |fields: &mut Fields<'_>, length_of_unit: usize| {
        let text = fields.long().and_then(|length| fields.code_units(length / length_of_unit, true))?;
        text.split('\0').next().map(str::to_owned)
    };
    for _ in 0..usize::from(has_label) + usize::from(has_frame) {
        text(&mut fields, 1)?;
    }
    let address = match (has_address, is_plain) {
        (false, _) => String::new(),
        (_, false) if fields.bytes(16)?.starts_with(&URL_MONIKER) => text(&mut fields, 2)?,
        _ => return None,
    };
    Some((cells, if has_place { format!("{address}#{}", text(&mut fields, 1)?) } else { address }))
}

fn data_validation(mut fields: Fields<'_>, globals: &Globals) -> Option<String> {
    let [low, high] = fields.words()?;
    let _messages = [fields.text()?, fields.text()?, fields.text()?, fields.text()?];
    let mut tokens = || fields.words().and_then(|[length, _]| fields.bytes(length));
    let (source, _upper_bound, ranges) = (tokens()?, tokens()?, fields.ranges()?);
    let first = ranges.first()?.positions().next()?;
    let source = escape(
        formula::decode(source, source.len(), FormulaOwner::Shared(first), globals).replace('\0', ","),
    );
    let kind = if bits(low, 0, 4) == 3 { "list" } else { "custom" };
    let is_strict = bits(high, 3, 1) == 1 && bits(low, 4, 3) == 0;
    let ranges: Vec<String> = ranges.iter().map(|range| range.name()).collect();
    Some(format!(
        "<dataValidation type='{kind}' showErrorMessage='{is_strict}' sqref='{}'>\
         <formula1>{source}</formula1></dataValidation>",
        ranges.join(" ")
    ))
}

/// Returns a cell's type and value element.
fn value(value: &Data) -> (&'static str, String) {
    match value {
        Data::Empty => ("n", String::new()),
        Data::Int(_) | Data::Float(_) => ("n", format!("<v>{value}</v>")),
        Data::DateTime(time) => ("n", format!("<v>{}</v>", time.as_f64())),
        Data::Bool(value) => ("b", format!("<v>{}</v>", u8::from(*value))),
        Data::Error(error) => ("e", format!("<v>{error}</v>")),
        Data::String(text) | Data::DateTimeIso(text) | Data::DurationIso(text) => {
            // `_x0041_` would be decoded as a character escape.
            let text = escape(text.replace("_x", "_x005F_x"));
            ("inlineStr", format!("<is><t xml:space='preserve'>{text}</t></is>"))
        }
    }
}

/// Returns the kind of lost feature to report for an unsupported record.
fn loss_kind(kind: usize, mut fields: Fields<'_>) -> Option<LossKind> {
    use records::{
        H_CENTER, HORIZONTAL_PAGE_BREAKS, PRINT_GRID, PRINT_ROW_COL, V_CENTER, VERTICAL_PAGE_BREAKS,
    };
    Some(match kind {
        records::CF12 => LossKind::ConditionalFormats,
        records::FEATURE11 => LossKind::Tables,
        records::AUTO_FILTER_INFO => LossKind::Filters,
        records::SX_VIEW => LossKind::PivotTables,
        records::HEADER | records::FOOTER if fields.word()? > 0 => LossKind::Headers,
        HORIZONTAL_PAGE_BREAKS | VERTICAL_PAGE_BREAKS if fields.word()? > 0 => LossKind::PageDetails,
        H_CENTER | V_CENTER | PRINT_GRID | PRINT_ROW_COL if fields.word()? > 0 => LossKind::PageDetails,
        records::PROTECT if fields.word()? > 0 => LossKind::Protection,
        _ => return None,
    })
}
