//! Fills a new document with the content of a file.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustidocs_document::people::person::Person;
use rustidocs_document::update::entries::{self, Entry};
use rustidocs_document::update::walk::Id;
use shared::limits::{
    CELL_TEXT_BYTES_MAX, DOCUMENT_BYTES_MAX, NOTES_MAX, PIECE_BYTES, SHEET_CELLS_MAX,
    SHEET_LINES_AT_ONCE_MAX, SHEET_NAME_CHARS_MAX, SHEET_NAMES_MAX, STYLE_BYTES_MAX, VALIDATIONS_MAX,
};
use yrs::{Any, Map};

use super::cells::shared_key;
use super::{Axis, EditError};
use crate::action::DimensionRange;
use crate::data::names::is_usable_name;
use crate::data::notes;
use crate::data::validation::Source;
use crate::document::read::{self, ALL};
use crate::entry::Typed;
use crate::exchange::imported_workbook::{
    ImportedCell, ImportedChart, ImportedDimension, ImportedFilter, ImportedNote, ImportedSheet,
    ImportedValidation, ImportedWorkbook,
};
use crate::formula::convert::push_sheet_name;
use crate::formula::scan::{Piece, scan};
use crate::grid::cell::Cell;
use crate::{
    CellRange, ChartChange, Edit, Filter, Position, Sheet, SheetDocument, SheetId, Style, Workbook, formula,
    key,
};

/// Approximate length of an entry of a map in an update, without its key and text, bytes.
const ENTRY_BYTES: usize = 16;

/// Entries of a shared map.
type Entries = Vec<(Arc<str>, Any)>;

/// Parts of a file that a document could not take as they were.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NotTaken {
    /// Formulas that cannot be stored. Their cells have the last known values.
    pub formulas: usize,
    /// Names for formulas that cannot be used here.
    pub names: usize,
    /// Notes beyond the most that a document has.
    pub notes: usize,
    /// Charts beyond the most that a sheet has.
    pub charts: usize,
    /// Conditional formats that are too many, or cannot be used here.
    pub rules: usize,
    /// Lists that are too many, or whose words cannot be found.
    pub lists: usize,
    /// Filters that leave out too many rows.
    pub filters: usize,
}

impl SheetDocument {
    /// Makes the updates of a new document. They are short, so that nobody waits long for one of them.
    /// `annotate` can read the whole workbook, and add notes to it.
    ///
    /// The cells never reach the merge engine: they are written as bytes, behind all other edits. So the
    /// document is used up.
    ///
    /// # Errors
    ///
    /// [`EditError::TooLarge`] or [`EditError::Beyond`] if the workbook exceeds a limit,
    /// [`EditError::Broken`] if the document is broken.
    pub fn import(
        mut self,
        book: &ImportedWorkbook,
        annotate: impl FnOnce(&mut SheetDocument, &mut Edit),
    ) -> Result<(Vec<Vec<u8>>, NotTaken), EditError> {
        let mut maps: Vec<(Id, Entries)> = Vec::new();
        let (mut edit, not_taken) = self.without_undo(|document| {
            document.import_book(book, |document, _, id, part, entries| {
                let map = document
                    .document
                    .read(|txn| read::id_of(&read::part_of(txn, &document.sheets, id, part)?))?;
                let (map, sheet) = map.zip(document.workbook.sheet_mut(id)).ok_or(EditError::NoSheet)?;
                let count = |sheet: &Sheet| sheet.cells.len() + sheet.styles.len();
                let before = count(sheet);
                entries.iter().for_each(|(key, value)| read::take_entry(sheet, part, key, value.clone()));
                let is_distinct = count(sheet) == before + entries.len();
                maps.push((map, if is_distinct { entries } else { last_of_each_key(entries) }));
                Ok(())
            })
        })?;
        // A small file may repeat a long text in all cells. Nobody could open such a document again.
        let is_too_long =
            |updates: &[Vec<u8>]| updates.iter().map(Vec::len).sum::<usize>() > DOCUMENT_BYTES_MAX;
        annotate(&mut self, &mut edit);
        let client = self.document.client();
        let mut clock = self.document.clock(client);
        for (map, entries) in maps {
            for piece in pieces(entries) {
                let entries = piece.iter().map(|(key, value)| Entry { map, key, value: value.clone() });
                edit.updates.push(entries::write(Id { client, clock }, entries));
                clock += piece.len() as u32;
                if is_too_long(&edit.updates) {
                    return Err(EditError::TooLarge);
                }
            }
        }
        if is_too_long(&edit.updates) { Err(EditError::TooLarge) } else { Ok((edit.updates, not_taken)) }
    }

    /// Replaces all sheets and names by those of another workbook. Nobody can undo it.
    ///
    /// # Errors
    ///
    /// The other workbook is too large. A part of it may be in the document then, which must be discarded.
    pub fn replace_by(&mut self, other: &Workbook) -> Result<Edit, EditError> {
        let content = |sheet: &Sheet, key| match sheet.cell(key) {
            Some(Cell::Number(number)) => Typed::Number(*number, None),
            Some(Cell::Text(text)) => Typed::Text(text.to_string()),
            Some(Cell::Bool(value)) => Typed::Bool(*value),
            Some(Cell::Formula(_)) | None => Typed::Nothing,
        };
        let book = ImportedWorkbook::of(other, &BTreeMap::new(), content, |_| Vec::new());
        self.without_undo(|document| {
            let old: Vec<SheetId> =
                document.workbook.sheets().iter().map(|sheet| sheet.id().clone()).collect();
            let names: Vec<String> = document.workbook.names.keys().cloned().collect();
            let (new, mut edit) = document.add_sheet(None)?;
            for name in names {
                edit.extend(document.define_name(&new, &name, "")?);
            }
            for sheet in old {
                // A deleted sheet keeps its cells, and the document would grow with each replacement.
                let last = Position { row: Axis::Row.count() - 1, col: Axis::Col.count() - 1 };
                edit.extend(document.clear(&sheet, CellRange::between(Position::default(), last))?);
                edit.extend(document.delete_sheet(&sheet)?);
            }
            edit.extend(document.import_book(&book, SheetDocument::insert_all)?.0);
            Ok(edit)
        })
    }

    /// `insert` gets the contents and the styles of cells, as [`SheetDocument::insert_all`] does.
    fn import_book(
        &mut self,
        book: &ImportedWorkbook,
        mut insert: impl FnMut(&mut SheetDocument, &mut Edit, &str, &str, Entries) -> Result<(), EditError>,
    ) -> Result<(Edit, NotTaken), EditError> {
        let (mut edit, mut not_taken) = (self.begin(), NotTaken::default());
        // The formulas need all sheets.
        let ids = self.make_sheets(&mut edit, &book.sheets)?;
        let renamed = self.with_new_sheet_names(book, &ids);
        let book = renamed.as_ref().unwrap_or(book);
        let styles: Vec<Arc<str>> = book.styles.iter().map(|style| style.to_json().into()).collect();
        if styles.iter().any(|json| json.len() > STYLE_BYTES_MAX) {
            return Err(EditError::TooLarge);
        }
        // The formulas need the headings of tables, before any cell is there.
        for (id, sheet) in ids.iter().zip(&book.sheets) {
            self.workbook.sheet_mut(id).into_iter().for_each(|here| here.tables.clone_from(&sheet.tables));
        }
        let contents = ids.iter().zip(&book.sheets).map(|(id, sheet)| self.cell_entries(id, &sheet.cells));
        let contents: Vec<_> = contents.collect::<Result<_, _>>()?;
        self.workbook.place_tables();
        for ((id, sheet), (cells, refused)) in ids.iter().zip(&book.sheets).zip(contents) {
            self.import_lines(&mut edit, id, &sheet.lines, &styles)?;
            self.import_groups(&mut edit, id, &sheet.groups)?;
            self.put_merges(&mut edit, id, &sheet.merges)?;
            let looks = self.style_entries(id, sheet, &styles)?;
            insert(self, &mut edit, id, key::STYLES, looks)?;
            insert(self, &mut edit, id, key::CELLS, cells)?;
            not_taken.formulas += refused;
            for (axis, count) in [(Axis::Row, sheet.frozen.row), (Axis::Col, sheet.frozen.col)] {
                let frozen = self.freeze_dimension(id, axis, count)?;
                edit.updates.extend(frozen.updates);
                edit.changes.extend(frozen.changes);
            }
        }
        not_taken.names = self.import_names(&mut edit, &book.names)?;
        not_taken.notes = self.import_notes(&mut edit, &ids, &book.sheets)?;
        for (id, sheet) in ids.iter().zip(&book.sheets) {
            sheet.tables.iter().try_for_each(|table| self.put_table(&mut edit, id, table))?;
            for change in sheet.properties.changes() {
                refused(&mut edit, self.change_sheet(id, &change))?;
            }
            if let Some(filter) = &sheet.filter {
                not_taken.filters += refused(&mut edit, self.import_filter(id, filter))?;
            }
            for chart in &sheet.charts {
                not_taken.charts += refused(&mut edit, self.import_chart(id, chart))?;
            }
            for (range, rule) in &sheet.rules {
                not_taken.rules += refused(&mut edit, self.add_rule(id, *range, rule))?;
            }
            for list in &sheet.lists {
                not_taken.lists += refused(&mut edit, self.import_list(id, list))?;
            }
        }
        Ok((edit, not_taken))
    }

    /// Returns the workbook with other formulas, if a sheet could not keep its name.
    fn with_new_sheet_names(&self, book: &ImportedWorkbook, ids: &[SheetId]) -> Option<ImportedWorkbook> {
        let names = ids.iter().zip(&book.sheets).filter_map(|(id, old)| {
            let new = self.workbook.sheet(id)?.name();
            (new != old.name).then(|| (old.name.to_lowercase(), new))
        });
        let names: BTreeMap<String, &str> = names.collect();
        let mut book = (!names.is_empty()).then(|| book.clone())?;
        let of_cells = book.sheets.iter_mut().flat_map(|sheet| {
            let series = sheet
                .charts
                .iter_mut()
                .flat_map(|chart| &mut chart.series)
                .flat_map(|series| &mut series.cells);
            sheet.cells.iter_mut().flat_map(|cell| &mut cell.formula).chain(series)
        });
        for formula in of_cells.chain(book.names.iter_mut().map(|(_, formula)| formula)) {
            let (Ok(pieces), mut out) = (scan(formula), String::new()) else { continue };
            for piece in pieces {
                match piece {
                    Piece::Reference { sheet: Some(old), target, .. } => {
                        push_sheet_name(&mut out, names.get(&old.to_lowercase()).copied().unwrap_or(&old));
                        target.write(&mut out);
                    }
                    Piece::Reference { typed: text, .. } | Piece::Text(text) => out.push_str(text),
                }
            }
            *formula = out;
        }
        Some(book)
    }

    fn import_chart(&mut self, sheet: &str, chart: &ImportedChart) -> Result<Edit, EditError> {
        let mut series = chart.series.clone();
        for cells in series.iter_mut().flat_map(|series| &mut series.cells) {
            *cells = formula::store(cells, &self.workbook, "")?;
        }
        let chart = ChartChange {
            kind: Some(chart.kind),
            title: Some(chart.title.clone()),
            data: Some(chart.data),
            layout: Some(chart.layout),
            at: Some(chart.at),
            size: Some(chart.size),
            offset: Some(chart.offset).filter(|offset| *offset != [0, 0]),
            stacking: Some(chart.stacking),
            series: Some(series).filter(|series| !series.is_empty()),
            picture: chart.picture.clone(),
            style: Some(chart.style.clone()).filter(|style| *style != Style::default()),
        };
        self.add_chart(sheet, chart)
    }

    fn import_filter(&mut self, sheet: &str, filter: &ImportedFilter) -> Result<Edit, EditError> {
        let (here, range) = (self.sheet(sheet)?, filter.range);
        let first = here.key_at(range.first_row, range.first_col).ok_or(EditError::Beyond)?;
        let last = here.cols().at(range.last_col).ok_or(EditError::Beyond)?;
        let conditions = filter
            .conditions
            .iter()
            .filter_map(|(col, condition)| Some((here.cols().at(*col)?, condition.clone())));
        let ours = Filter { header: first.row, cols: (first.col, last), conditions: conditions.collect() };
        let hidden: Vec<_> = filter.hidden.iter().filter_map(|row| here.rows().at(*row)).collect();
        self.filter_for_all(sheet, Some(&ours), &hidden)
    }

    fn import_list(&mut self, sheet: &str, list: &ImportedValidation) -> Result<Edit, EditError> {
        // `set_validation` would look through all lists first.
        if self.workbook.validations.len() >= VALIDATIONS_MAX {
            return Err(EditError::TooLarge);
        }
        let typed = match &list.source {
            // With the comma, the first word cannot be taken for a formula.
            Source::Words(words) => format!(",{}", words.join(",")),
            Source::Cells(cells) => {
                self.workbook.place(cells.trim_start_matches('='), sheet).ok_or(EditError::Name)?;
                cells.clone()
            }
        };
        self.set_validation(sheet, list.range, &typed, list.strict)
    }

    fn make_sheets(&mut self, edit: &mut Edit, sheets: &[ImportedSheet]) -> Result<Vec<SheetId>, EditError> {
        let mut ids = Vec::with_capacity(sheets.len());
        for sheet in sheets {
            let name = sheet.name.replace(|c: char| c.is_control() || "[]*?:/\\!⟦⟧".contains(c), " ");
            let name: String = name.trim().trim_matches('\'').chars().take(SHEET_NAME_CHARS_MAX).collect();
            let first = self.workbook.sheets().first().map(|first| first.id().clone());
            let (id, made) = match first.filter(|_| ids.is_empty()) {
                Some(first) => {
                    let renamed = self.rename_sheet(&first, &name).or_else(|error| match error {
                        EditError::Name => Ok(Edit::default()),
                        error => Err(error),
                    })?;
                    (first, renamed)
                }
                None => self.add_sheet(Some(&name)).or_else(|error| match error {
                    EditError::Name => self.add_sheet(None),
                    error => Err(error),
                })?,
            };
            edit.updates.extend(made.updates);
            edit.changes.extend(made.changes);
            ids.push(id);
        }
        Ok(ids)
    }

    fn import_lines(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        lines: &[ImportedDimension],
        styles: &[Arc<str>],
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let (mut rows, mut cols, mut looks): (Entries, Entries, Entries) = Default::default();
        for ImportedDimension { range, size, hidden, style } in lines {
            let style = style.and_then(|style| styles.get(style));
            if let Some(json) = style.filter(|_| range.count == range.axis.count()) {
                looks.push((format!("{ALL}:{ALL}").into(), Any::String(json.clone())));
                continue;
            }
            let attributes = if range.axis == Axis::Row { &mut rows } else { &mut cols };
            if attributes.len() + looks.len() + range.count > 2 * SHEET_LINES_AT_ONCE_MAX {
                return Err(EditError::TooLarge);
            }
            let lines = here.dimension(range.axis);
            for line in (range.at..range.at.saturating_add(range.count)).map_while(|at| lines.at(at)) {
                let id = lines.id(line);
                if let Some(size) = size.filter(|size| *size != range.axis.usual_size()) {
                    attributes.push((format!("{id}/h").into(), Any::from(size)));
                }
                if *hidden {
                    attributes.push((format!("{id}/x").into(), Any::Bool(true)));
                }
                if let Some(json) = style {
                    let key =
                        if range.axis == Axis::Row { format!("{id}:{ALL}") } else { format!("{ALL}:{id}") };
                    looks.push((key.into(), Any::String(json.clone())));
                }
            }
        }
        self.insert_all(edit, sheet, key::ROW_ATTRIBUTES, rows)?;
        self.insert_all(edit, sheet, key::COL_ATTRIBUTES, cols)?;
        self.insert_all(edit, sheet, key::STYLES, looks)
    }

    fn import_groups(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        groups: &[(DimensionRange, bool)],
    ) -> Result<(), EditError> {
        for (axis, part) in [(Axis::Row, key::ROW_ATTRIBUTES), (Axis::Col, key::COL_ATTRIBUTES)] {
            let here = self.sheet(sheet)?.dimension(axis);
            let entry = |(lines, collapsed): &(DimensionRange, bool)| {
                let ends = (here.at(lines.at)?, here.at(lines.at + lines.count - 1)?);
                Some((here.group_key(ends).into(), Any::Bool(*collapsed)))
            };
            let groups = groups.iter().filter(|(lines, _)| lines.axis == axis && lines.count > 0);
            let entries = groups.filter_map(entry).collect();
            self.insert_all(edit, sheet, part, entries)?;
        }
        Ok(())
    }

    fn style_entries(
        &self,
        sheet: &str,
        from: &ImportedSheet,
        styles: &[Arc<str>],
    ) -> Result<Entries, EditError> {
        if from.styles.len() > SHEET_CELLS_MAX {
            return Err(EditError::TooLarge);
        }
        let here = self.sheet(sheet)?;
        let entry = |(at, style): &(super::Position, usize)| {
            let key = here.key_at(at.row, at.col)?;
            Some((shared_key(here, key), Any::String(styles.get(*style)?.clone())))
        };
        Ok(from.styles.iter().filter_map(entry).collect())
    }

    /// Also returns the number of formulas that cannot be stored.
    fn cell_entries(&self, sheet: &str, cells: &[ImportedCell]) -> Result<(Entries, usize), EditError> {
        if cells.len() > SHEET_CELLS_MAX {
            return Err(EditError::TooLarge);
        }
        let here = self.sheet(sheet)?;
        let (mut entries, mut refused) = (Entries::with_capacity(cells.len()), 0);
        for ImportedCell { at, value, formula } in cells {
            let stored = formula.as_deref().map(|formula| formula::store(formula, &self.workbook, sheet));
            let content = match (stored, value) {
                (Some(Ok(stored)), _) => Cell::Formula(stored.into()),
                (Some(Err(_)), Typed::Nothing) => {
                    refused += 1;
                    // Without a value, the cell shows the formula itself.
                    Cell::Text(formula.as_deref().unwrap_or_default().into())
                }
                (refusal, value) => {
                    refused += usize::from(refusal.is_some());
                    match value {
                        Typed::Nothing => continue,
                        Typed::Number(number, _) => Cell::Number(*number),
                        Typed::Bool(value) => Cell::Bool(*value),
                        Typed::Text(text) | Typed::Formula(text) => Cell::Text(text.as_str().into()),
                    }
                }
            };
            if matches!(&content, Cell::Text(text) if text.len() > CELL_TEXT_BYTES_MAX) {
                return Err(EditError::TooLarge);
            }
            let key = here.key_at(at.row, at.col).ok_or(EditError::Beyond)?;
            entries.push((shared_key(here, key), content.to_shared()));
        }
        Ok((entries, refused))
    }

    /// Returns the number of names that cannot be used.
    fn import_names(&mut self, edit: &mut Edit, names: &[(String, String)]) -> Result<usize, EditError> {
        let stored = |(name, formula): &(String, String)| {
            let formula = formula::absolute(formula).ok().filter(|_| is_usable_name(name))?;
            // A name belongs to no sheet, so all its references name theirs.
            Some((name.clone(), formula::store(&formula, &self.workbook, "").ok()?))
        };
        let usable: Vec<(String, String)> = names.iter().filter_map(stored).take(SHEET_NAMES_MAX).collect();
        let (refused, map) = (names.len() - usable.len(), self.names.clone());
        if !usable.is_empty() {
            self.change(edit, |txn, _| {
                for (name, formula) in usable {
                    map.insert(txn, name, formula);
                }
            })?;
        }
        Ok(refused)
    }

    /// Returns the number of notes beyond the most that a document has.
    fn import_notes(
        &mut self,
        edit: &mut Edit,
        ids: &[SheetId],
        sheets: &[ImportedSheet],
    ) -> Result<usize, EditError> {
        let mut entries = Entries::new();
        for (id, sheet) in ids.iter().zip(sheets) {
            let here = self.sheet(id)?;
            for ImportedNote { at, author, text } in &sheet.notes {
                let cell = shared_key(here, here.key_at(at.row, at.col).ok_or(EditError::Beyond)?);
                let author = Person::new(author, None).name;
                let key = notes::shared_key(id, &cell, &author);
                entries.push((key.into(), Any::String(text.as_str().into())));
            }
        }
        let refused = entries.len().saturating_sub(NOTES_MAX);
        entries.truncate(NOTES_MAX);
        let map = self.notes.clone();
        for piece in pieces(entries) {
            self.change(edit, |txn, _| {
                for (key, value) in piece {
                    map.insert(txn, key, value);
                }
            })?;
        }
        Ok(refused)
    }

    /// Inserts entries into a shared map of a sheet, in updates of about [`PIECE_BYTES`].
    fn insert_all(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        part: &str,
        entries: Entries,
    ) -> Result<(), EditError> {
        for piece in pieces(entries) {
            // No other user knows this sheet yet, so its cells need no records for conflicts.
            let ((), update) = self.document.edit(|txn| {
                let Some(map) = read::part_of(txn, &self.sheets, sheet, part) else { return };
                for (key, value) in piece {
                    map.insert(txn, key, value);
                }
            })?;
            edit.updates.extend(update);
            edit.changes.extend(self.follow()?);
        }
        Ok(())
    }
}

/// Adds a part to an edit. Returns 1 if the part was refused, and else 0.
fn refused(edit: &mut Edit, part: Result<Edit, EditError>) -> Result<usize, EditError> {
    match part {
        Ok(part) => {
            edit.updates.extend(part.updates);
            edit.changes.extend(part.changes);
            Ok(0)
        }
        Err(broken @ EditError::Broken(_)) => Err(broken),
        Err(_) => Ok(1),
    }
}

/// A file may name a cell twice.
fn last_of_each_key(entries: Entries) -> Entries {
    BTreeMap::from_iter(entries).into_iter().collect()
}

/// Splits entries into pieces of about [`PIECE_BYTES`].
fn pieces(entries: Entries) -> impl Iterator<Item = Entries> {
    let mut rest = entries.into_iter().peekable();
    std::iter::from_fn(move || {
        rest.peek()?;
        let (mut piece, mut bytes) = (Entries::new(), 0);
        while let Some((key, value)) = rest.next_if(|_| bytes < PIECE_BYTES) {
            bytes += key.len() + ENTRY_BYTES + if let Any::String(text) = &value { text.len() } else { 0 };
            piece.push((key, value));
        }
        Some(piece)
    })
}
