//! Imports a file into a new document.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustidocs_document::update::entries::{self, FirstEntry};
use rustidocs_document::update::parser::Id;
use rustidocs_document::users::collaborator::Collaborator;
use shared::limits::{
    CELL_TEXT_BYTES_MAX, DOCUMENT_BYTES_MAX, NOTES_MAX, PIECE_BYTES, SHEET_CELLS_MAX,
    SHEET_LINES_AT_ONCE_MAX, SHEET_NAME_CHARS_MAX, SHEET_NAMES_MAX, STYLE_BYTES_MAX, VALIDATIONS_MAX,
};
use yrs::{Any, Map};

use super::cells::shared_key;
use super::{Axis, EditError};
use crate::action::DimensionRange;
use crate::data::list_source::SourceError;
use crate::data::names::is_valid_name;
use crate::data::notes;
use crate::data::validation::ValidationSource;
use crate::document::read::{self, ALL};
use crate::entry::CellInput;
use crate::exchange::imported_workbook::{
    ImportedCell, ImportedChart, ImportedDimension, ImportedFilter, ImportedNote, ImportedSheet,
    ImportedValidation, ImportedWorkbook,
};
use crate::formula::convert::push_sheet_name;
use crate::formula::scan::{FormulaToken, scan};
use crate::grid::cell::Cell;
use crate::{
    CellRange, ChartChange, Filter, NOTES, Position, Sheet, SheetDocument, SheetEdit, SheetId, Style,
    Workbook, formula, key,
};

/// Approximate encoded size of a map entry in bytes, excluding its key and text.
const ENTRY_BYTES: usize = 16;

/// Entries of a shared map.
pub(super) type Entries = Vec<(Arc<str>, Any)>;

/// Counts of items that could not be imported as is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SkippedItems {
    /// Formulas that cannot be stored. Their cells keep the cached values.
    pub formulas: usize,
    /// Unsupported defined names.
    pub names: usize,
    /// The number of notes skipped because of the per-document limit.
    pub notes: usize,
    /// The number of charts skipped because of the per-sheet limit.
    pub charts: usize,
    /// Conditional formats that are unsupported or over the limit.
    pub rules: usize,
    /// Drop-down lists that are over the limit or have no resolvable items.
    pub lists: usize,
    /// Filters that hide too many rows.
    pub filters: usize,
}

impl SheetDocument {
    /// Builds the updates for a new document. Each update is kept small so that applying it does not block
    /// for long. `annotate` can read the entire workbook and add notes to it.
    ///
    /// This consumes the document, because cells bypass the merge engine and are encoded directly after all
    /// other edits.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] or [`EditError::Beyond`] if the workbook exceeds a limit, or
    /// [`EditError::Broken`] if the document is corrupt.
    pub fn import(
        mut self,
        book: &ImportedWorkbook,
        annotate: impl FnOnce(&mut SheetDocument, &mut SheetEdit),
    ) -> Result<(Vec<Vec<u8>>, SkippedItems), EditError> {
        let mut maps: Vec<(Id, Entries)> = Vec::new();
        let (mut edit, not_taken) = self.without_undo(|document| {
            document.import_workbook(book, |document, _, id, part, entries| {
                let map = document.document.read(|txn| {
                    read::shared_type_id(&read::sheet_child_map(txn, &document.sheets, id, part)?)
                })?;
                let (map, sheet) = map.zip(document.workbook.sheet_mut(id)).ok_or(EditError::NoSheet)?;
                let count = |sheet: &Sheet| sheet.cells.len() + sheet.styles.len();
                let before = count(sheet);
                entries.iter().for_each(|(key, value)| read::load_entry(sheet, part, key, value.clone()));
                let is_distinct = count(sheet) == before + entries.len();
                maps.push((map, if is_distinct { entries } else { dedup_keeping_last(entries) }));
                Ok(())
            })
        })?;
        // A small file can repeat a long string in every cell, producing a document too large to reopen.
        let is_too_long =
            |updates: &[Vec<u8>]| updates.iter().map(Vec::len).sum::<usize>() > DOCUMENT_BYTES_MAX;
        annotate(&mut self, &mut edit);
        let client = self.document.client();
        let mut clock = self.document.clock(client);
        for (map, entries) in maps {
            for piece in chunk_entries(entries) {
                let entries = piece.iter().map(|(key, value)| FirstEntry { map, key, value: value.clone() });
                edit.updates.push(entries::write(Id { client, clock }, entries));
                clock += piece.len() as u32;
                if is_too_long(&edit.updates) {
                    return Err(EditError::TooLarge);
                }
            }
        }
        if is_too_long(&edit.updates) { Err(EditError::TooLarge) } else { Ok((edit.updates, not_taken)) }
    }

    /// Replaces all sheets and names with those of another workbook. Cannot be undone.
    ///
    /// # Errors
    ///
    /// Fails if the other workbook is too large. The document may then be partly written and must be
    /// discarded.
    pub fn replace_with(&mut self, other: &Workbook) -> Result<SheetEdit, EditError> {
        let content = |sheet: &Sheet, key| match sheet.cell(key) {
            Some(Cell::Number(number)) => CellInput::Number(*number, None),
            Some(Cell::Text(text)) => CellInput::Text(text.to_string()),
            Some(Cell::Bool(value)) => CellInput::Bool(*value),
            Some(Cell::Formula(_)) | None => CellInput::Nothing,
        };
        let book = ImportedWorkbook::from_workbook(other, &BTreeMap::new(), content, |_| Vec::new());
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
            edit.extend(document.import_workbook(&book, SheetDocument::insert_all)?.0);
            Ok(edit)
        })
    }

    /// Imports a workbook. Cell contents and styles are passed to `insert`, which works like
    /// [`SheetDocument::insert_all`].
    fn import_workbook(
        &mut self,
        book: &ImportedWorkbook,
        mut insert: impl FnMut(&mut SheetDocument, &mut SheetEdit, &str, &str, Entries) -> Result<(), EditError>,
    ) -> Result<(SheetEdit, SkippedItems), EditError> {
        let (mut edit, mut not_taken) = (self.begin(), SkippedItems::default());
        // All sheets must exist before formulas are stored.
        let ids = self.create_sheets(&mut edit, &book.sheets)?;
        let renamed = self.with_new_sheet_names(book, &ids);
        let book = renamed.as_ref().unwrap_or(book);
        let styles: Vec<Arc<str>> = book.styles.iter().map(|style| style.to_json().into()).collect();
        if styles.iter().any(|json| json.len() > STYLE_BYTES_MAX) {
            return Err(EditError::TooLarge);
        }
        // Formulas need the table headers before any cell is written.
        for (id, sheet) in ids.iter().zip(&book.sheets) {
            self.workbook.sheet_mut(id).into_iter().for_each(|here| here.tables.clone_from(&sheet.tables));
        }
        let contents = ids.iter().zip(&book.sheets).map(|(id, sheet)| self.cell_entries(id, &sheet.cells));
        let contents: Vec<_> = contents.collect::<Result<_, _>>()?;
        self.workbook.refresh_tables();
        for ((id, sheet), (cells, refused)) in ids.iter().zip(&book.sheets).zip(contents) {
            self.import_dimension(&mut edit, id, &sheet.lines, &styles)?;
            self.import_groups(&mut edit, id, &sheet.groups)?;
            self.write_merges(&mut edit, id, &sheet.merges)?;
            let looks = self.style_entries(id, sheet, &styles)?;
            insert(self, &mut edit, id, key::STYLES, looks)?;
            insert(self, &mut edit, id, key::CELLS, cells)?;
            not_taken.formulas += refused;
            for (axis, count) in [(Axis::Row, sheet.frozen.row), (Axis::Col, sheet.frozen.col)] {
                edit.extend(self.freeze_dimension(id, axis, count)?);
            }
        }
        not_taken.names = self.import_names(&mut edit, &book.names)?;
        not_taken.notes = self.import_notes(&mut edit, &ids, &book.sheets)?;
        for (id, sheet) in ids.iter().zip(&book.sheets) {
            sheet.tables.iter().try_for_each(|table| self.write_table(&mut edit, id, table))?;
            for change in sheet.properties.changes() {
                append_or_skip(&mut edit, self.change_sheet_setting(id, &change))?;
            }
            if let Some(filter) = &sheet.filter {
                not_taken.filters += append_or_skip(&mut edit, self.import_filter(id, filter))?;
            }
            for chart in &sheet.charts {
                not_taken.charts += append_or_skip(&mut edit, self.import_chart(id, chart))?;
            }
            for (range, rule) in &sheet.rules {
                not_taken.rules += append_or_skip(&mut edit, self.add_rule(id, *range, rule))?;
            }
            for list in &sheet.lists {
                not_taken.lists += append_or_skip(&mut edit, self.import_validation(id, list))?;
            }
        }
        Ok((edit, not_taken))
    }

    /// Returns the workbook with rewritten formulas if a sheet had to be renamed.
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
                    FormulaToken::Reference { sheet: Some(old), target, .. } => {
                        push_sheet_name(&mut out, names.get(&old.to_lowercase()).copied().unwrap_or(&old));
                        target.write(&mut out);
                    }
                    FormulaToken::Reference { typed: text, .. } | FormulaToken::Text(text) => {
                        out.push_str(text)
                    }
                }
            }
            *formula = out;
        }
        Some(book)
    }

    fn import_chart(&mut self, sheet: &str, chart: &ImportedChart) -> Result<SheetEdit, EditError> {
        let mut series = chart.series.clone();
        for cells in series.iter_mut().flat_map(|series| &mut series.cells) {
            *cells = formula::to_stored(cells, &self.workbook, "")?;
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
            options: chart.options.clone(),
            style: Some(chart.style.clone()).filter(|style| *style != Style::default()),
        };
        self.add_chart(sheet, chart)
    }

    fn import_filter(&mut self, sheet: &str, filter: &ImportedFilter) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        let mut ours = Filter::new(here, filter.range).ok_or(EditError::Beyond)?;
        let conditions = filter.conditions.iter().cloned();
        ours.conditions.extend(conditions.filter_map(|(col, it)| Some((here.cols().at(col)?, it))));
        let hidden: Vec<_> = filter.hidden.iter().filter_map(|row| here.rows().at(*row)).collect();
        self.set_shared_filter(sheet, Some(&ours), &hidden)
    }

    fn import_validation(&mut self, sheet: &str, list: &ImportedValidation) -> Result<SheetEdit, EditError> {
        // Avoid `set_validation`, which would scan all existing drop-down lists first.
        if self.workbook.validations.len() >= VALIDATIONS_MAX {
            return Err(EditError::TooLarge);
        }
        let typed = match &list.source {
            // The leading comma stops the first item from parsing as a formula.
            ValidationSource::Items(items) => format!(",{}", items.join(",")),
            ValidationSource::Cells(cells) => {
                let source = self
                    .workbook
                    .list_source(cells, (sheet, list.range.top_left()), &|_, _| Some(Vec::new()));
                if source.err() == Some(SourceError::Unsupported) {
                    return Err(EditError::Name);
                }
                cells.clone()
            }
        };
        self.set_validation(sheet, list.range, &typed, list.strict)
    }

    fn create_sheets(
        &mut self,
        edit: &mut SheetEdit,
        sheets: &[ImportedSheet],
    ) -> Result<Vec<SheetId>, EditError> {
        let mut ids = Vec::with_capacity(sheets.len());
        for sheet in sheets {
            let name = sheet.name.replace(|c: char| c.is_control() || "[]*?:/\\!⟦⟧".contains(c), " ");
            let name: String = name.trim().trim_matches('\'').chars().take(SHEET_NAME_CHARS_MAX).collect();
            let first = self.workbook.sheets().first().map(|first| first.id().clone());
            let (id, made) = match first.filter(|_| ids.is_empty()) {
                Some(first) => match self.rename_sheet(&first, &name) {
                    Err(EditError::Name) => (first, SheetEdit::default()),
                    renamed => (first, renamed?),
                },
                None => match self.add_sheet(Some(&name)) {
                    Err(EditError::Name) => self.add_sheet(None)?,
                    added => added?,
                },
            };
            edit.extend(made);
            ids.push(id);
        }
        Ok(ids)
    }

    fn import_dimension(
        &mut self,
        edit: &mut SheetEdit,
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
            EditError::check_limit(
                attributes.len() + looks.len() + range.count,
                2 * SHEET_LINES_AT_ONCE_MAX,
            )?;
            let lines = here.dimension(range.axis);
            for line in (range.at..range.at.saturating_add(range.count)).map_while(|at| lines.at(at)) {
                let id = lines.id(line);
                if let Some(size) = size.filter(|size| *size != range.axis.default_size()) {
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
        edit: &mut SheetEdit,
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
        EditError::check_limit(from.styles.len(), SHEET_CELLS_MAX)?;
        let here = self.sheet(sheet)?;
        let entry = |(at, style): &(super::Position, usize)| {
            let key = here.key_at(at.row, at.col)?;
            Some((shared_key(here, key), Any::String(styles.get(*style)?.clone())))
        };
        Ok(from.styles.iter().filter_map(entry).collect())
    }

    /// Returns the map entries for the cells, and the number of formulas that cannot be stored.
    fn cell_entries(&self, sheet: &str, cells: &[ImportedCell]) -> Result<(Entries, usize), EditError> {
        EditError::check_limit(cells.len(), SHEET_CELLS_MAX)?;
        let here = self.sheet(sheet)?;
        let (mut entries, mut refused) = (Entries::with_capacity(cells.len()), 0);
        for ImportedCell { at, value, formula } in cells {
            let stored = formula.as_deref().map(|formula| formula::to_stored(formula, &self.workbook, sheet));
            refused += usize::from(matches!(stored, Some(Err(_))));
            let content = match (stored, value) {
                (Some(Ok(stored)), _) => Cell::Formula(stored.into()),
                // Without a value, the cell shows the formula itself.
                (Some(Err(_)), CellInput::Nothing) => Cell::Text(formula.as_deref().unwrap_or("").into()),
                (None, CellInput::Nothing) => continue,
                (_, CellInput::Number(number, _)) => Cell::Number(*number),
                (_, CellInput::Bool(value)) => Cell::Bool(*value),
                (_, CellInput::Text(text) | CellInput::Formula(text)) => Cell::Text(text.as_str().into()),
            };
            if matches!(&content, Cell::Text(text) if text.len() > CELL_TEXT_BYTES_MAX) {
                return Err(EditError::TooLarge);
            }
            let key = here.key_at(at.row, at.col).ok_or(EditError::Beyond)?;
            entries.push((shared_key(here, key), content.to_shared()));
        }
        Ok((entries, refused))
    }

    /// Imports defined names and returns the number that are unsupported.
    fn import_names(&mut self, edit: &mut SheetEdit, names: &[(String, String)]) -> Result<usize, EditError> {
        let stored = |(name, formula): &(String, String)| {
            let formula = formula::to_absolute(formula).ok().filter(|_| is_valid_name(name))?;
            // Names are not scoped to a sheet, so all their references are sheet-qualified.
            Some((name.clone(), formula::to_stored(&formula, &self.workbook, "").ok()?))
        };
        let usable: Vec<(String, String)> = names.iter().filter_map(stored).take(SHEET_NAMES_MAX).collect();
        let refused = names.len() - usable.len();
        self.write_names(edit, usable)?;
        Ok(refused)
    }

    /// Imports notes and returns the number that exceed the per-document limit.
    fn import_notes(
        &mut self,
        edit: &mut SheetEdit,
        ids: &[SheetId],
        sheets: &[ImportedSheet],
    ) -> Result<usize, EditError> {
        let mut entries = Entries::new();
        for (id, sheet) in ids.iter().zip(sheets) {
            let here = self.sheet(id)?;
            for ImportedNote { at, author, text } in &sheet.notes {
                let cell = shared_key(here, here.key_at(at.row, at.col).ok_or(EditError::Beyond)?);
                let author = Collaborator::new(author, None).name;
                let key = notes::shared_key(id, &cell, &author);
                entries.push((key.into(), Any::String(text.as_str().into())));
            }
        }
        let refused = entries.len().saturating_sub(NOTES_MAX);
        entries.truncate(NOTES_MAX);
        for piece in chunk_entries(entries) {
            self.write_map(edit, &[NOTES], piece.into_iter().map(|(key, text)| (key, Some(text))))?;
        }
        Ok(refused)
    }

    /// Inserts entries into one of a sheet's shared maps, splitting them into updates of about
    /// [`PIECE_BYTES`] bytes each.
    pub(super) fn insert_all(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        part: &str,
        entries: Entries,
    ) -> Result<(), EditError> {
        for piece in chunk_entries(entries) {
            // No other user has seen this sheet yet, so its cells need no conflict records.
            let ((), update) = self.document.edit(|txn| {
                let Some(map) = read::sheet_child_map(txn, &self.sheets, sheet, part) else { return };
                for (key, value) in piece {
                    map.insert(txn, key, value);
                }
            })?;
            edit.updates.extend(update);
            edit.changes.extend(self.sync_after_transaction()?);
        }
        Ok(())
    }
}

/// Appends the result of one import step to an edit. Returns 1 if the step was rejected, otherwise 0.
fn append_or_skip(edit: &mut SheetEdit, part: Result<SheetEdit, EditError>) -> Result<usize, EditError> {
    match part {
        Ok(part) => {
            edit.extend(part);
            Ok(0)
        }
        Err(broken @ EditError::Broken(_)) => Err(broken),
        Err(_) => Ok(1),
    }
}

/// Removes duplicates, keeping the last occurrence. A file may list the same cell twice.
fn dedup_keeping_last(entries: Entries) -> Entries {
    BTreeMap::from_iter(entries).into_iter().collect()
}

/// Splits entries into chunks of about [`PIECE_BYTES`].
fn chunk_entries(entries: Entries) -> impl Iterator<Item = Entries> {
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
