//! The data of a sheet document: sheets, lines, cells, styles. It can be read without the merge engine.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use shared::limits::SHEET_RULES_MAX;

use super::edit::TakenFormats;
use super::entry::InputContext;
use super::locale::Locale;
use super::style::Style;
use crate::data::filter::OwnFilter;
use crate::data::notes::Note;
use crate::data::validation::DataValidation;
use crate::formula;
use crate::grid::anchor;
use crate::grid::cell::Cell;
use crate::grid::cell_map::{CellKey, CellMap};
use crate::grid::dimension::{Axis, Dimension, DimensionKey};
use crate::grid::merged::Merges;
use crate::grid::permutation::Arrangement;
use crate::grid::range::{CellRange, Position};
use crate::style::cache::ParsedStyles;
use crate::style::rules::{Kept, RepeatedValues, StoredRule};

/// Id of a sheet. It never changes.
pub type SheetId = Arc<str>;

/// All sheets of a document.
#[derive(Debug, Clone, Default)]
pub struct Workbook {
    /// Sheets in the order in which they are shown, without deleted ones.
    sheets: Vec<Sheet>,
    /// Names for formulas, sorted by name, with formulas in stored form.
    pub(super) names: BTreeMap<String, String>,
    /// Lists from which people choose the content of cells, by their ids.
    pub(super) validations: BTreeMap<String, DataValidation>,
    /// Input context of this window. It is not part of the document.
    input_context: InputContext,
}

/// One sheet.
#[derive(Debug, Clone)]
pub struct Sheet {
    pub(super) id: SheetId,
    pub(super) given_name: String,
    /// `given_name`, changed if an earlier sheet has the same name.
    name: String,
    pub(super) order: f64,
    /// Formats of numbers and dates for the person who types.
    locale: Locale,
    pub(super) rows: Dimension,
    pub(super) cols: Dimension,
    pub(super) cells: CellMap<Cell>,
    pub(super) styles: CellMap<Arc<Style>>,
    pub(super) parsed_styles: ParsedStyles,
    pub(super) row_styles: BTreeMap<DimensionKey, Style>,
    pub(super) col_styles: BTreeMap<DimensionKey, Style>,
    /// Style of the whole sheet.
    pub(super) whole_style: Option<Style>,
    /// Two corners of each merged range, by the id of the merge.
    pub(super) merges: BTreeMap<String, (CellKey, CellKey)>,
    /// All merged ranges at their current positions.
    placed_merges: Merges,
    /// Those that are shown: they hide nothing.
    merged: Merges,
    /// Rules of conditional formats by their ids.
    pub(super) kept_rules: BTreeMap<Arc<str>, Kept>,
    /// The same at their current positions, in order.
    rules: Vec<StoredRule>,
    repeated: RepeatedValues,
    pub(super) taken_formats: TakenFormats,
    pub(super) notes: BTreeMap<CellKey, Note>,
    /// The filter of the person who acts. It is not part of the document.
    pub(super) own_filter: Option<Arc<OwnFilter>>,
    /// Charts by their ids.
    pub(super) charts: BTreeMap<String, super::Chart>,
    /// The tables at their current positions. They are stored among the names.
    pub(super) tables: Vec<super::Table>,
    /// The growth tags that are stored with the tables, by table name.
    pub(super) table_tags: BTreeMap<String, String>,
    pub(super) properties: super::SheetProperties,
}

impl Workbook {
    /// Returns the sheets in the order in which they are shown.
    pub fn sheets(&self) -> &[Sheet] {
        &self.sheets
    }

    /// Returns the first sheet that is not hidden. If people have hidden all at once, it is the first one.
    pub fn first_shown(&self) -> Option<&Sheet> {
        self.sheets.iter().find(|sheet| !sheet.properties.hidden).or(self.sheets.first())
    }

    /// Returns true if the sheet with this id exists, and has a tab.
    pub fn is_shown(&self, id: &str) -> bool {
        self.sheet(id).is_some_and(|sheet| !sheet.properties.hidden)
            || self.first_shown().is_some_and(|first| *first.id == *id)
    }

    /// Returns true if formulas in a circle are computed until they settle.
    pub fn iterates(&self) -> bool {
        self.sheets.iter().any(|sheet| sheet.properties.iterates)
    }

    /// Returns the sheet with this id.
    pub fn sheet(&self, id: &str) -> Option<&Sheet> {
        self.sheets.iter().find(|sheet| *sheet.id == *id)
    }

    /// Returns the sheet with this shown name, ignoring upper and lower case.
    pub fn sheet_named(&self, name: &str) -> Option<&Sheet> {
        let name = name.to_lowercase();
        self.sheets.iter().find(|sheet| sheet.name.to_lowercase() == name)
    }

    /// Returns the names for formulas, with formulas as they are shown.
    pub fn names(&self) -> impl Iterator<Item = (&str, String)> {
        self.names.iter().map(|(name, formula)| (&name[..], formula::show(formula, self, None)))
    }

    /// Returns the names for formulas, with formulas in stored form.
    pub fn stored_names(&self) -> impl Iterator<Item = (&str, &str)> {
        self.names.iter().map(|(name, formula)| (&name[..], &formula[..]))
    }

    /// Returns the layout: a copy that has only the names of the sheets, and their rows and columns. It tells
    /// which cells the addresses in a formula meant at this moment.
    pub fn layout(&self) -> Workbook {
        let bare = |sheet: &Sheet| Sheet {
            name: sheet.name.clone(),
            rows: sheet.rows.clone(),
            cols: sheet.cols.clone(),
            ..Sheet::new(sheet.id.clone())
        };
        Workbook { sheets: self.sheets.iter().map(bare).collect(), ..Workbook::default() }
    }

    /// Returns a hash of the [layout](Workbook::layout), which is the same in every replica. It has 53 bits,
    /// so that JavaScript can hold it.
    pub fn layout_id(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        for sheet in &self.sheets {
            (&sheet.id, &sheet.name).hash(&mut hasher);
            sheet.rows.hash_order(&mut hasher);
            sheet.cols.hash_order(&mut hasher);
        }
        hasher.finish() >> 11
    }

    /// Returns the input context of this window.
    pub fn input_context(&self) -> &InputContext {
        &self.input_context
    }

    /// Returns the text that must be typed to get the content of a cell. It is empty for an empty cell.
    pub fn typed(&self, sheet: &Sheet, cell: CellKey) -> String {
        match sheet.cells.get(&cell) {
            Some(Cell::Formula(stored)) => formula::show(stored, self, Some(&sheet.id)),
            Some(other) => other.typed(sheet.number_format(cell), &self.input_context.locale),
            None => String::new(),
        }
    }

    /// Returns a copy for another user: with their input context, and without private filters. The copy
    /// shares its cells with the original, so it is cheap.
    pub fn for_reader(&self, context: InputContext) -> Workbook {
        let mut copy = self.clone();
        copy.set_input_context(context);
        copy.set_own_filters(&Default::default());
        copy
    }

    pub(super) fn set_input_context(&mut self, context: InputContext) {
        self.input_context = context;
        self.sheets.iter_mut().for_each(|sheet| sheet.locale = context.locale);
    }

    pub(super) fn sheet_mut(&mut self, id: &str) -> Option<&mut Sheet> {
        self.sheets.iter_mut().find(|sheet| *sheet.id == *id)
    }

    pub(super) fn sheets_mut(&mut self) -> &mut [Sheet] {
        &mut self.sheets
    }

    pub(super) fn take_sheets(&mut self) -> Vec<Sheet> {
        std::mem::take(&mut self.sheets)
    }

    /// Sorts the sheets, and distinguishes equal names that two people gave at the same time.
    pub(super) fn set_sheets(&mut self, mut sheets: Vec<Sheet>) {
        sheets.sort_by(|a, b| a.order.total_cmp(&b.order).then_with(|| a.id.cmp(&b.id)));
        let mut taken = std::collections::HashSet::new();
        for sheet in &mut sheets {
            let mut shown = sheet.given_name.clone();
            let mut number = 2;
            while !taken.insert(shown.to_lowercase()) {
                shown = format!("{} ({number})", sheet.given_name);
                number += 1;
            }
            sheet.name = shown;
            sheet.locale = self.input_context.locale;
        }
        self.sheets = sheets;
    }
}

impl Sheet {
    pub(super) fn new(id: SheetId) -> Sheet {
        Sheet {
            id,
            given_name: String::new(),
            name: String::new(),
            order: 0.0,
            locale: Locale::default(),
            rows: Dimension::new(Axis::Row),
            cols: Dimension::new(Axis::Col),
            cells: CellMap::default(),
            styles: CellMap::default(),
            parsed_styles: ParsedStyles::default(),
            row_styles: BTreeMap::new(),
            col_styles: BTreeMap::new(),
            whole_style: None,
            merges: BTreeMap::new(),
            placed_merges: Merges::default(),
            merged: Merges::default(),
            kept_rules: BTreeMap::new(),
            rules: Vec::new(),
            repeated: RepeatedValues::default(),
            taken_formats: TakenFormats::default(),
            notes: BTreeMap::new(),
            own_filter: None,
            charts: BTreeMap::new(),
            tables: Vec::new(),
            table_tags: BTreeMap::new(),
            properties: super::SheetProperties::default(),
        }
    }

    /// Its id.
    pub fn id(&self) -> &SheetId {
        &self.id
    }

    /// Returns the shown name. No other sheet has it.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the formats of numbers and dates.
    pub fn locale(&self) -> &Locale {
        &self.locale
    }

    /// Its settings.
    pub fn properties(&self) -> &super::SheetProperties {
        &self.properties
    }

    /// Its rows.
    pub fn rows(&self) -> &Dimension {
        &self.rows
    }

    /// Its columns.
    pub fn cols(&self) -> &Dimension {
        &self.cols
    }

    /// Returns its rows or its columns.
    pub fn dimension(&self, axis: Axis) -> &Dimension {
        match axis {
            Axis::Row => &self.rows,
            Axis::Col => &self.cols,
        }
    }

    /// Returns the cell at a position, from 0.
    pub fn key_at(&self, row: usize, col: usize) -> Option<CellKey> {
        Some(CellKey { row: self.rows.at(row)?, col: self.cols.at(col)? })
    }

    /// Returns the position of a cell, from 0, or `None` if its row or column is deleted.
    pub fn position(&self, cell: CellKey) -> Option<(usize, usize)> {
        Some((self.rows.position(cell.row)?, self.cols.position(cell.col)?))
    }

    /// Returns the content of a cell.
    pub fn cell(&self, cell: CellKey) -> Option<&Cell> {
        self.cells.get(&cell)
    }

    /// Returns the content of the cell at a position.
    pub fn cell_at(&self, row: usize, col: usize) -> Option<&Cell> {
        self.cells.get(&self.key_at(row, col)?)
    }

    /// Returns all cells with content in no particular order, including those of deleted lines.
    pub fn cells(&self) -> impl Iterator<Item = (CellKey, &Cell)> {
        self.cells.iter()
    }

    /// Returns the number of these cells.
    pub fn filled_cells(&self) -> usize {
        self.cells.len()
    }

    /// Returns the style of a cell: its own, or that of its row, its column or the sheet.
    pub fn style(&self, cell: CellKey) -> Option<&Style> {
        let own = self.styles.get(&cell).map(|style| &**style).or_else(|| self.row_styles.get(&cell.row));
        own.or_else(|| self.col_styles.get(&cell.col)).or(self.whole_style.as_ref())
    }

    /// Returns the number format of a cell, if it has one.
    pub fn number_format(&self, cell: CellKey) -> Option<&str> {
        self.style(cell)?.number_format.as_deref()
    }

    /// Returns the merged ranges. Ranges that no longer have several cells are left out.
    pub fn merges(&self) -> impl Iterator<Item = CellRange> {
        self.merged.iter()
    }

    /// Returns the merged ranges at their current positions. A range is left out while another cell than its
    /// first one has content. This happens if somebody sorts rows or fills cells while another person merges
    /// them.
    pub fn merged(&self) -> &Merges {
        &self.merged
    }

    /// Finds the current positions of merged ranges, after merges or lines have changed.
    pub(super) fn place_merges(&mut self) {
        self.placed_merges = Merges::new(self.merges.values().filter_map(|corners| self.range_of(*corners)));
        self.show_merges();
    }

    /// Returns the merged ranges, also those that are not shown.
    pub(super) fn placed_merges(&self) -> &Merges {
        &self.placed_merges
    }

    /// Returns true if merged ranges have some of these cells. `None` stands for any cells.
    pub(super) fn cover_any(&self, cells: Option<&[CellKey]>) -> bool {
        let is_covered = |key: &CellKey| {
            let at = self.position(*key).map(|(row, col)| Position { row, col });
            at.is_some_and(|at| self.placed_merges.at(at).is_some())
        };
        !self.placed_merges.is_empty() && cells.is_none_or(|cells| cells.iter().any(is_covered))
    }

    /// Finds the merged ranges that hide nothing, after cells have changed. Returns true if they are others
    /// than before.
    pub(super) fn show_merges(&mut self) -> bool {
        let merges = &self.placed_merges;
        let size = merges.iter().map(|range| range.cells()).fold(0, usize::saturating_add);
        let mut filled: Vec<Position> = if size <= self.cells.len() {
            let inside = merges.iter().flat_map(CellRange::positions);
            inside.filter(|at| self.cell_at(at.row, at.col).is_some()).collect()
        } else {
            let places = self.cells.keys().filter_map(|key| self.position(key));
            places.map(|(row, col)| Position { row, col }).collect()
        };
        filled.sort_unstable();
        let shown = merges.hiding_nothing(&filled);
        let is_new = shown != self.merged;
        self.merged = shown;
        is_new
    }

    /// Returns the rules of conditional formats. The strongest comes first.
    pub fn rules(&self) -> &[StoredRule] {
        &self.rules
    }

    /// Returns the values that several cells have, as far as they are known.
    pub fn repeated(&self) -> &RepeatedValues {
        &self.repeated
    }

    /// Returns true if a change of one cell may change the look of others.
    pub fn compares_cells(&self) -> bool {
        self.rules.iter().any(|stored| stored.rule.test.compares_cells())
    }

    /// Forgets what was found out about cells, after some have changed. `None` stands for any cells. Returns
    /// true if formulas may look different, because they take number formats from others.
    pub(super) fn forget_found(&mut self, changed: Option<&[CellKey]>) -> bool {
        self.repeated = RepeatedValues::default();
        match changed {
            Some(changed) => self.update_taken_formats(changed),
            None => !std::mem::take(&mut self.taken_formats).is_empty(),
        }
    }

    /// Finds the current ranges of the rules, after rules or lines have changed.
    pub(super) fn place_rules(&mut self) {
        let mut rules: Vec<(f64, StoredRule)> = Vec::new();
        for (id, kept) in &self.kept_rules {
            if let Some(range) = self.range_of(kept.corners) {
                rules.push((kept.order, StoredRule { id: id.clone(), range, rule: kept.rule.clone() }));
            }
        }
        // Rules with the same order are sorted by their ids already.
        rules.sort_by(|one, other| one.0.total_cmp(&other.0));
        self.rules = rules.into_iter().map(|(_, rule)| rule).take(SHEET_RULES_MAX).collect();
        self.forget_found(None);
    }

    /// Returns the cell that is stored under these ids.
    pub(super) fn intern_cell(&mut self, row: &str, col: &str) -> CellKey {
        let stored = self.rows.intern(row);
        CellKey { row: self.rows.arrangement().shown_row(stored, col), col: self.cols.intern(col) }
    }

    /// Returns the id of the row under which a cell is stored. Beside a sorted range, this is not the row
    /// that shows the cell.
    pub fn stored_row(&self, cell: CellKey) -> Cow<'_, str> {
        self.rows.id(self.rows.arrangement().stored_row(cell.row, &self.cols.id(cell.col)))
    }

    /// Reassigns the cells beside sorted ranges to the rows that are now in their slots.
    pub(super) fn follow_sorts(&mut self, before: &Arrangement) {
        let now = self.rows.arrangement();
        let ids = before.columns.keys().chain(now.columns.keys());
        let columns: BTreeMap<_, _> = ids.filter_map(|id| Some((self.cols.line(id)?, id))).collect();
        if columns.is_empty() || before == now {
            return;
        }
        let moved = |key: CellKey| {
            let id = columns.get(&key.col)?;
            Some(CellKey { row: now.shown_row(before.stored_row(key.row, id), id), ..key })
        };
        self.cells.rekey(moved);
        self.styles.rekey(moved);
        let notes = std::mem::take(&mut self.notes).into_iter();
        self.notes = notes.map(|(key, note)| (moved(key).unwrap_or(key), note)).collect();
    }

    /// Returns the stored form of a range outside of formulas, with an optional growth tag.
    pub(super) fn corners(&self, range: CellRange, tag: Option<String>) -> Option<String> {
        let [left, right] = self.cols.anchors(range.first_col, range.last_col, "")?;
        let [top, bottom] = self.rows.anchors(range.first_row, range.last_row, &left)?;
        let bottom = tag.map_or_else(|| bottom.to_string(), |tag| anchor::with_tag(&bottom, &tag));
        Some(format!("{top}:{left},{bottom}:{right}"))
    }

    /// Returns the range between two stored corners. Deleted rows and columns do not count.
    pub(super) fn range_of(&self, (one, other): (CellKey, CellKey)) -> Option<CellRange> {
        let (first_row, last_row) = self.rows.anchored_span((one.row, other.row), &self.cols.id(one.col))?;
        let (first_col, last_col) = self.cols.span(one.col, other.col)?;
        Some(CellRange { first_row, first_col, last_row, last_col })
    }

    /// Returns the positions whose content or style may be another than in an earlier copy of this sheet, in
    /// no particular order. Some may be there twice.
    pub fn differences(&self, before: &Sheet) -> Vec<Position> {
        let is_alike = self.cols.order() == before.cols.order()
            && (&self.row_styles, &self.col_styles, &self.whole_style)
                == (&before.row_styles, &before.col_styles, &before.whole_style);
        let moved = self.rows.order().difference(before.rows.order()).map(|(first, _)| first);
        let changed =
            [self.cells.differences(&before.cells), self.styles.differences(&before.styles)].concat();
        let mut found = Vec::new();
        for sheet in [self, before] {
            found.extend(changed.iter().filter_map(|key| sheet.position(*key)));
            if let Some(first) = if is_alike { moved } else { Some(0) } {
                let all = sheet.cells.keys().filter_map(|key| sheet.position(key));
                found.extend(all.filter(|(row, _)| *row >= first));
            }
        }
        found.into_iter().map(|(row, col)| Position { row, col }).collect()
    }

    /// Returns the numbers of rows and columns up to the last shown cell with content.
    pub fn used(&self) -> (usize, usize) {
        self.cells.reach(&self.rows, &self.cols)
    }

    /// Returns the numbers of rows and columns up to the last one with content, styles, notes or attributes.
    /// After them, nothing is lost when lines are inserted or removed.
    pub(super) fn touched(&self) -> (usize, usize) {
        let corners = self.merges.values().flat_map(|(one, other)| [*one, *other]);
        let beside = self.reach(self.notes.keys().copied().chain(corners));
        let ends = [beside, self.used(), self.styles.reach(&self.rows, &self.cols)];
        let (rows, cols) =
            ends.into_iter().fold((0, 0), |(rows, cols), (row, col)| (rows.max(row), cols.max(col)));
        let end = |lines: &Dimension, styles: &BTreeMap<DimensionKey, Style>| {
            let styled = styles.keys().filter_map(|line| lines.position(*line)).max();
            let said = lines.with_attributes().last().map(|(position, _)| *position);
            let grouped = lines.groups().iter().map(|group| group.last).max();
            styled.max(said).max(grouped).map_or(0, |last| last + 1)
        };
        (rows.max(end(&self.rows, &self.row_styles)), cols.max(end(&self.cols, &self.col_styles)))
    }

    pub(super) fn reach(&self, keys: impl Iterator<Item = CellKey>) -> (usize, usize) {
        keys.filter_map(|key| self.position(key))
            .fold((0, 0), |(rows, cols), (row, col)| (rows.max(row + 1), cols.max(col + 1)))
    }
}
