//! Excel 97 to 2003 files (BIFF8, MS-XLS). They are translated to xlsx in memory, so the rules for sizes,
//! styles, names and array formulas are implemented only once (`docs/decisions/files.md`).
//!
//! # Layout
//!
//! - `records`: records and their fields.
//! - `worksheet`: one sheet's records. `calamine` reads the values.
//! - `styles`: fonts, formats, fills and borders. `formula`: formulas.
//! - `rules`: conditional formats. `drawings`: images, text boxes and chart positions. `charts`: chart
//!   definitions.
//! - `parts`: the xlsx file. `fuzz`: the body of the fuzz target.

use std::collections::HashMap;
use std::io::{Cursor, Read};

use calamine::{Data, Range, Reader};
use quick_xml::escape::escape;
use rustidocs_sheet::exchange::imported_workbook::ImportedWorkbook;
use rustidocs_sheet::{Locale, Position};

use self::formula::FormulaOwner;
use self::parts::{PackageBuilder, RELATIONSHIPS};
use self::records::Fields;
use self::styles::Palette;
use self::worksheet::Worksheet;
use super::losses::{LossKind, Losses};
use super::package::corrupt_file_error;
use super::{FileError, binary, xlsx};

mod charts;
mod drawings;
mod formula;
#[cfg(any(test, feature = "testing"))]
pub(super) mod fuzz;
pub(super) mod parts;
mod records;
mod rules;
mod styles;
#[cfg(test)]
mod tests;
mod worksheet;

const WORKBOOK: &str = "xl/workbook.xml";

/// Workbook-level data that sheets refer to by index.
#[derive(Default)]
struct Globals {
    sheets: Vec<BoundSheet>,
    names: Vec<DefinedName>,
    books: Vec<SupportingBook>,
    /// The targets of cross-sheet references. Each target specifies a workbook and the first and last sheets
    /// of a sheet range.
    links: Vec<[usize; 3]>,
    palette: Palette,
    /// Each font's size in twips.
    font_sizes: Vec<usize>,
    /// The concatenated records that contain the images for all sheets.
    drawing_group: Vec<u8>,
}

struct BoundSheet {
    name: String,
    /// Byte offset of the sheet's first record in the stream.
    start: usize,
    is_hidden: bool,
    is_chart: bool,
}

struct DefinedName {
    name: String,
    /// The sheet that the name is scoped to.
    sheet: Option<usize>,
    /// Length of the name's formula tokens in bytes. Names of macros and newer functions have no tokens.
    length: usize,
    formula: Vec<u8>,
}

/// The source of a reference: this workbook, an external workbook, or add-in functions.
struct SupportingBook {
    is_own: bool,
    is_add_in: bool,
    names: Vec<String>,
}

/// Returns true if an OLE compound file contains a BIFF8 workbook.
pub(super) fn is_biff8(file: &[u8]) -> bool {
    workbook_stream(file, 6)
        .is_ok_and(|start| matches!(Fields(&start).words(), Some([records::BOF, _, 0x600])))
}

/// Reads a file.
pub(super) fn read(file: &[u8], locale: &Locale) -> Result<(ImportedWorkbook, Losses), FileError> {
    let stream = workbook_stream(file, file.len()).map_err(corrupt_file_error)?;
    let (globals, losses) = read_globals(&stream)?;
    let mut xls = binary::open_xls(file)?;
    let is_1904 = xls.has_1904_epoch();
    let values = |id| xls.worksheet_range_at(id).ok_or(FileError::Unknown)?.map_err(corrupt_file_error);
    read_sheets(&stream, &globals, losses, is_1904, locale, values)
}

/// Reads the records that precede the first sheet.
fn read_globals(stream: &[u8]) -> Result<(Globals, Losses), FileError> {
    let (mut globals, mut losses) = (Globals::default(), Losses::default());
    for (kind, bytes) in records::records(stream).take_while(|(kind, _)| *kind != records::EOF) {
        match kind {
            records::FILE_PASS => return Err(FileError::Locked),
            records::OB_PROJ => losses.add(LossKind::Macros, 1),
            _ => globals
                .read_record(kind, Fields(&bytes))
                .ok_or_else(|| corrupt_file_error("a record is too short"))?,
        }
    }
    Ok((globals, losses))
}

/// Reads all sheets. `values` returns the cell values of the sheet with a given index.
fn read_sheets(
    stream: &[u8],
    globals: &Globals,
    mut losses: Losses,
    is_1904: bool,
    locale: &Locale,
    mut values: impl FnMut(usize) -> Result<Range<Data>, FileError>,
) -> Result<(ImportedWorkbook, Losses), FileError> {
    losses.add(LossKind::RichTexts, records::count_rich_strings(stream));
    let (mut parts, mut listed) = (PackageBuilder::default(), String::new());
    drawings::add_images(&globals.drawing_group, &mut parts);
    let (mut notes, mut iterates) = (HashMap::new(), false);
    for (id, sheet) in globals.sheets.iter().enumerate() {
        let kind = if sheet.is_chart { "chartsheet" } else { "worksheet" };
        let state = if sheet.is_hidden { "hidden" } else { "visible" };
        let related = parts.add_relationship(WORKBOOK, kind, &format!("{kind}s/{id}.xml"));
        listed += &format!("<sheet name='{}' state='{state}' r:id='{related}'/>", escape(&sheet.name));
        let (name, own) = (&sheet.name, stream.get(sheet.start..).unwrap_or_default());
        if sheet.is_chart {
            drawings::add_chart_sheet(
                id,
                &charts::read(&mut records::records(own).skip(1), globals),
                &mut parts,
            );
            continue;
        }
        let values = values(id)?;
        let mut sheet = Worksheet::read(own, globals, &mut losses);
        sheet.write(id, &values, globals, &mut parts, &mut losses);
        iterates |= sheet.iterates;
        notes.insert(name, sheet.notes);
    }
    let workbook = format!(
        "<workbook xmlns:r='{RELATIONSHIPS}'><workbookPr date1904='{is_1904}'/><sheets>{listed}</sheets>\
         <definedNames>{}</definedNames><calcPr iterate='{iterates}'/></workbook>",
        globals.defined_names()
    );
    parts.add_relationship("", "officeDocument", WORKBOOK);
    parts.add(WORKBOOK, workbook);
    parts.add("xl/styles.xml", styles::style_sheet(stream, &globals.palette));
    let (mut book, more) = xlsx::read(&parts.into_file().map_err(corrupt_file_error)?, locale)?;
    for sheet in &mut book.sheets {
        sheet.notes.extend(notes.remove(&sheet.name).unwrap_or_default());
    }
    losses.extend(more);
    Ok((book, losses))
}

/// Returns the workbook's record stream, or a prefix of it.
fn workbook_stream(file: &[u8], bytes_max: usize) -> std::io::Result<Vec<u8>> {
    let (mut file, mut bytes) = (cfb::CompoundFile::open(Cursor::new(file))?, Vec::new());
    file.open_stream("Workbook")?.take(bytes_max as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

impl Globals {
    fn read_record(&mut self, kind: usize, mut fields: Fields<'_>) -> Option<()> {
        match kind {
            records::BOUND_SHEET => {
                let (start, flags, name) = (fields.long()?, fields.word()?, fields.short_text()?);
                let (is_hidden, is_chart) = (flags & 3 != 0, flags >> 8 == 2);
                self.sheets.push(BoundSheet { name, start, is_hidden, is_chart });
            }
            records::PALETTE => self.palette = Palette(fields.skip(2)?.0.to_vec()),
            records::FONT => self.font_sizes.push(fields.word()?),
            records::MSO_DRAWING_GROUP => self.drawing_group.extend(fields.0),
            records::SUP_BOOK => {
                let [_, mark] = fields.words()?;
                let (is_own, is_add_in) = (mark == 0x401, mark == 0x3a01);
                self.books.push(SupportingBook { is_own, is_add_in, names: Vec::new() });
            }
            records::EXTERN_NAME => {
                self.books.last_mut()?.names.push(fields.skip(6)?.short_text().unwrap_or_default());
            }
            records::EXTERN_SHEET => {
                self.links.extend((0..fields.word()?).map_while(|_| fields.words::<3>()))
            }
            records::LBL => {
                let [flags, letters, length, _, sheet, _, _] = fields.words()?;
                let name = match (flags & 0x20 != 0, fields.string(letters >> 8)?.as_str()) {
                    (true, "\u{6}") => "_xlnm.Print_Area",
                    (true, "\u{7}") => "_xlnm.Print_Titles",
                    (true, _) => "_xlnm.BuiltIn",
                    (false, name) => name,
                }
                .to_owned();
                // `Tax1` used to be a valid name, but is now a cell address.
                let name = if Position::from_a1(&name).is_some() { format!("_{name}") } else { name };
                self.names.push(DefinedName {
                    name,
                    sheet: sheet.checked_sub(1),
                    length,
                    formula: fields.0.to_vec(),
                });
            }
            _ => {}
        }
        Some(())
    }

    fn defined_names(&self) -> String {
        let element = |DefinedName { name, sheet, length, formula }: &DefinedName| {
            let scope = sheet.map(|sheet| format!("localSheetId='{sheet}'")).unwrap_or_default();
            let formula = escape(formula::decode(formula, *length, FormulaOwner::Name, self));
            format!("<definedName name='{}' {scope}>{formula}</definedName>", escape(name))
        };
        self.names.iter().filter(|name| name.length > 0).map(element).collect()
    }
}
