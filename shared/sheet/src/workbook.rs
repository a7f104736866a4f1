//! The spreadsheet data model: sheets, rows, columns, cells and styles. It can be read without using the
//! merge engine.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use shared::limits::SHEET_RULES_MAX;

use super::edit::InheritedFormatCache;
use super::entry::InputContext;
use super::locale::Locale;
use super::style::Style;
use crate::data::filter::PersonalFilter;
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
use crate::style::cache::StyleCache;
use crate::style::rules::{AnchoredRule, RangeValuesCache, StoredRule};

/// A sheet's immutable id.
pub type SheetId = Arc<str>;

/// All sheets of a document.
#[derive(Debug, Clone, Default)]
pub struct Workbook {
    /// Non-deleted sheets, in display order.
    sheets: Vec<Sheet>,
    /// Defined names, sorted, with formulas in stored form.
    pub(super) names: BTreeMap<String, String>,
    /// Drop-down lists, by id.
    pub(super) validations: BTreeMap<String, DataValidation>,
    /// The local input context. Not part of the document.
    input_context: InputContext,
}

/// One sheet.
#[derive(Debug, Clone, Default)]
pub struct Sheet {
    pub(super) id: SheetId,
    pub(super) given_name: String,
    /// The display name. This is `given_name`, made unique if an earlier sheet has the same name.
    name: String,
    pub(super) order: f64,
    /// The current user's locale.
    locale: Locale,
    pub(super) rows: Dimension,
    pub(super) cols: Dimension,
    pub(super) cells: CellMap<Cell>,
    pub(super) styles: CellMap<Arc<Style>>,
    pub(super) parsed_styles: StyleCache,
    pub(super) row_styles: BTreeMap<DimensionKey, Style>,
    pub(super) col_styles: BTreeMap<DimensionKey, Style>,
    /// Sheet-wide style.
    pub(super) whole_style: Option<Style>,
    /// Two corners of each merged range, by merge id.
    pub(super) merges: BTreeMap<String, (CellKey, CellKey)>,
    /// All merged ranges at their current positions.
    placed_merges: Merges,
    /// The merged ranges to display. Ranges that would hide content are excluded.
    merged: Merges,
    /// Conditional formatting rules, by id.
    pub(super) kept_rules: BTreeMap<Arc<str>, AnchoredRule>,
    /// The conditional formatting rules resolved to their current positions, in order.
    rules: Vec<StoredRule>,
    repeated: RangeValuesCache,
    pub(super) taken_formats: InheritedFormatCache,
    pub(super) notes: BTreeMap<CellKey, Note>,
    /// The current user's personal filter. Not part of the document.
    pub(super) own_filter: Option<Arc<PersonalFilter>>,
    /// Charts, by id.
    pub(super) charts: BTreeMap<String, super::Chart>,
    /// Tables at their current positions. Stored as defined names.
    pub(super) tables: Vec<super::SheetTable>,
    /// The tables' growth tags, by table name.
    pub(super) table_tags: BTreeMap<String, String>,
    pub(super) properties: super::SheetProperties,
}

impl Workbook {
    /// Returns the sheets in display order.
    pub fn sheets(&self) -> &[Sheet] {
        &self.sheets
    }

    /// Returns the first visible sheet, or the first sheet if concurrent edits have hidden them all.
    pub fn first_visible_sheet(&self) -> Option<&Sheet> {
        self.sheets.iter().find(|sheet| !sheet.properties.hidden).or(self.sheets.first())
    }

    /// Returns true if the sheet exists and is visible.
    pub fn is_visible(&self, id: &str) -> bool {
        self.sheet(id).is_some_and(|sheet| !sheet.properties.hidden)
            || self.first_visible_sheet().is_some_and(|first| *first.id == *id)
    }

    /// Returns true if iterative calculation is enabled.
    pub fn is_iteration_enabled(&self) -> bool {
        self.sheets.iter().any(|sheet| sheet.properties.iterates)
    }

    /// Returns the sheet with this id.
    pub fn sheet(&self, id: &str) -> Option<&Sheet> {
        self.sheets.iter().find(|sheet| *sheet.id == *id)
    }

    /// Looks up a sheet by display name, ignoring case.
    pub fn sheet_by_name(&self, name: &str) -> Option<&Sheet> {
        let name = name.to_lowercase();
        self.sheets.iter().find(|sheet| sheet.name.to_lowercase() == name)
    }

    /// Returns the sheet that a reference names, or the sheet with the id `home` if it names none.
    pub(super) fn resolve_sheet(&self, name: Option<&str>, home: &str) -> Option<&Sheet> {
        name.map_or_else(|| self.sheet(home), |name| self.sheet_by_name(name))
    }

    /// Returns the defined names, with formulas in display form.
    pub fn names(&self) -> impl Iterator<Item = (&str, String)> {
        self.names.iter().map(|(name, formula)| (&name[..], formula::to_display(formula, self, None)))
    }

    /// Returns the defined names, with formulas in stored form.
    pub fn stored_names(&self) -> impl Iterator<Item = (&str, &str)> {
        self.names.iter().map(|(name, formula)| (&name[..], &formula[..]))
    }

    /// Returns the workbook's layout, which is a copy that contains only the sheet names, rows and columns.
    /// It captures which cells the addresses in a formula currently refer to.
    pub fn layout(&self) -> Workbook {
        let bare = |sheet: &Sheet| Sheet {
            name: sheet.name.clone(),
            rows: sheet.rows.clone(),
            cols: sheet.cols.clone(),
            ..Sheet::new(sheet.id.clone())
        };
        Workbook { sheets: self.sheets.iter().map(bare).collect(), ..Workbook::default() }
    }

    /// Returns a hash of the [layout](Workbook::layout) that is the same on every replica. It has 53 bits to
    /// fit in a JavaScript number.
    pub fn layout_id(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        for sheet in &self.sheets {
            (&sheet.id, &sheet.name).hash(&mut hasher);
            sheet.rows.hash_order(&mut hasher);
            sheet.cols.hash_order(&mut hasher);
        }
        hasher.finish() >> 11
    }

    /// Returns the local input context.
    pub fn input_context(&self) -> &InputContext {
        &self.input_context
    }

    /// Returns a cell's content as a user would type it, or an empty string if the cell is empty.
    pub fn input_text(&self, sheet: &Sheet, cell: CellKey) -> String {
        match sheet.cells.get(&cell) {
            Some(Cell::Formula(stored)) => formula::to_display(stored, self, Some(&sheet.id)),
            Some(other) => other.input_text(sheet.number_format(cell), &self.input_context.locale),
            None => String::new(),
        }
    }

    /// Returns a copy of the workbook for another user, with that user's input context and no personal
    /// filters. This is cheap because the copy shares its cells with the original.
    pub fn for_reader(&self, context: InputContext) -> Workbook {
        let mut copy = self.clone();
        copy.set_input_context(context);
        copy.set_personal_filters(&Default::default());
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

    /// Sorts the sheets and disambiguates duplicate names from concurrent edits.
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
        Sheet { id, rows: Dimension::new(Axis::Row), cols: Dimension::new(Axis::Col), ..Sheet::default() }
    }

    /// Returns the sheet id.
    pub fn id(&self) -> &SheetId {
        &self.id
    }

    /// Returns the unique display name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the locale for numbers and dates.
    pub fn locale(&self) -> &Locale {
        &self.locale
    }

    /// Returns true if the sheet is hidden, or has rows or columns that are hidden, filtered or collapsed.
    pub fn hides_content(&self) -> bool {
        self.properties.hidden
            || [&self.rows, &self.cols].into_iter().any(|lines| {
                lines.collapsed().next().is_some()
                    || lines.iter_attributes().iter().any(|(_, it)| it.hidden || it.filtered)
            })
    }

    /// Returns the sheet settings.
    pub fn properties(&self) -> &super::SheetProperties {
        &self.properties
    }

    /// Returns the rows.
    pub fn rows(&self) -> &Dimension {
        &self.rows
    }

    /// Returns the columns.
    pub fn cols(&self) -> &Dimension {
        &self.cols
    }

    /// Returns the rows or columns.
    pub fn dimension(&self, axis: Axis) -> &Dimension {
        match axis {
            Axis::Row => &self.rows,
            Axis::Col => &self.cols,
        }
    }

    pub(super) fn dimension_mut(&mut self, axis: Axis) -> &mut Dimension {
        if axis == Axis::Row { &mut self.rows } else { &mut self.cols }
    }

    /// Returns the cell key at a zero-based position.
    pub fn key_at(&self, row: usize, col: usize) -> Option<CellKey> {
        Some(CellKey { row: self.rows.at(row)?, col: self.cols.at(col)? })
    }

    /// Returns a cell's zero-based position, or `None` if its row or column is deleted.
    pub fn position(&self, cell: CellKey) -> Option<(usize, usize)> {
        Some((self.rows.position(cell.row)?, self.cols.position(cell.col)?))
    }

    /// Like [`Self::position`], but returns a [`Position`].
    pub fn locate(&self, cell: CellKey) -> Option<Position> {
        self.position(cell).map(|(row, col)| Position { row, col })
    }

    /// Returns the content of a cell.
    pub fn cell(&self, cell: CellKey) -> Option<&Cell> {
        self.cells.get(&cell)
    }

    /// Returns the content of the cell at a position.
    pub fn cell_at(&self, row: usize, col: usize) -> Option<&Cell> {
        self.cells.get(&self.key_at(row, col)?)
    }

    /// Returns all non-empty cells in arbitrary order, including those in deleted rows and columns.
    pub fn cells(&self) -> impl Iterator<Item = (CellKey, &Cell)> {
        self.cells.iter()
    }

    /// Returns the storage of [`Self::cells`].
    pub fn cell_map(&self) -> &CellMap<Cell> {
        &self.cells
    }

    /// Returns the formulas among [`Self::cells`], in stored form. Large areas of plain data are skipped.
    pub fn formulas(&self) -> impl Iterator<Item = (CellKey, &str)> {
        self.cells.formulas()
    }

    /// Returns the number of non-empty cells.
    pub fn filled_cell_count(&self) -> usize {
        self.cells.len()
    }

    /// Returns a cell's style, falling back to its row, column or sheet style.
    pub fn style(&self, cell: CellKey) -> Option<&Style> {
        let own = self.styles.get(&cell).map(|style| &**style).or_else(|| self.row_styles.get(&cell.row));
        own.or_else(|| self.col_styles.get(&cell.col)).or(self.whole_style.as_ref())
    }

    /// Returns the number format of a cell, if it has one.
    pub fn number_format(&self, cell: CellKey) -> Option<&str> {
        self.style(cell)?.number_format.as_deref()
    }

    /// Returns the merged ranges that still span several cells.
    pub fn merges(&self) -> impl Iterator<Item = CellRange> {
        self.merged.iter()
    }

    /// Returns the merged ranges at their current positions. A range is omitted if any cell other than its
    /// first has content. This can happen if one user sorts or fills cells while another merges them.
    pub fn merged_ranges(&self) -> &Merges {
        &self.merged
    }

    /// Recomputes merge positions after merges, rows or columns change.
    pub(super) fn update_merge_positions(&mut self) {
        self.placed_merges =
            Merges::new(self.merges.values().filter_map(|corners| self.range_from_corners(*corners)));
        self.update_visible_merges();
    }

    /// Returns all merged ranges, including suppressed ones.
    pub(super) fn all_merges(&self) -> &Merges {
        &self.placed_merges
    }

    /// Returns true if any of these cells is in a merged range. Pass `None` to check the whole sheet.
    pub(super) fn merges_cover_any(&self, cells: Option<&[CellKey]>) -> bool {
        let is_covered = |key: &CellKey| self.locate(*key).and_then(|at| self.placed_merges.at(at)).is_some();
        !self.placed_merges.is_empty() && cells.is_none_or(|cells| cells.iter().any(is_covered))
    }

    /// Recomputes which merges can be displayed without hiding content, after cells change. Returns true if
    /// the result changed.
    pub(super) fn update_visible_merges(&mut self) -> bool {
        let merges = &self.placed_merges;
        let size = merges.iter().map(|range| range.cell_count()).fold(0, usize::saturating_add);
        let mut filled: Vec<Position> = if size <= self.cells.len() {
            let inside = merges.iter().flat_map(CellRange::positions);
            inside.filter(|at| self.cell_at(at.row, at.col).is_some()).collect()
        } else {
            self.cells.keys().filter_map(|key| self.locate(key)).collect()
        };
        filled.sort_unstable();
        let shown = merges.without_hidden_content(&filled);
        let is_new = shown != self.merged;
        self.merged = shown;
        is_new
    }

    /// Returns the conditional formatting rules, highest priority first.
    pub fn rules(&self) -> &[StoredRule] {
        &self.rules
    }

    /// Returns the cache of duplicate values.
    pub fn range_values_cache(&self) -> &RangeValuesCache {
        &self.repeated
    }

    /// Returns a copy in which these cells have other content. The copy belongs to no document.
    pub fn with_cells(&self, cells: impl Iterator<Item = (CellKey, Cell)>) -> Sheet {
        let mut copy = self.clone();
        for (key, cell) in cells {
            copy.cells.insert(key, cell);
        }
        copy
    }

    /// Returns true if changing one cell can affect the formatting of others.
    pub fn has_cross_cell_rules(&self) -> bool {
        self.rules.iter().any(|stored| stored.rule.test.compares_cells())
    }

    /// Invalidates cached data after cells change. Pass `None` if any cell may have changed. Returns true if
    /// formula results may now be displayed differently because of inherited number formats.
    pub(super) fn invalidate_caches(&mut self, changed: Option<&[CellKey]>) -> bool {
        self.repeated = RangeValuesCache::default();
        match changed {
            Some(changed) => self.update_inherited_formats(changed),
            None => !std::mem::take(&mut self.taken_formats).is_empty(),
        }
    }

    /// Recomputes rule ranges after rules, rows or columns change.
    pub(super) fn update_rule_ranges(&mut self) {
        let mut rules: Vec<(f64, StoredRule)> = Vec::new();
        for (id, kept) in &self.kept_rules {
            if let Some(range) = self.range_from_corners(kept.corners) {
                rules.push((kept.order, StoredRule { id: id.clone(), range, rule: kept.rule.clone() }));
            }
        }
        // Rules with the same order are already sorted by id.
        rules.sort_by(|one, other| one.0.total_cmp(&other.0));
        self.rules = rules.into_iter().map(|(_, rule)| rule).take(SHEET_RULES_MAX).collect();
        self.invalidate_caches(None);
    }

    /// Returns the cell that is stored under these ids.
    pub(super) fn intern_cell(&mut self, row: &str, col: &str) -> CellKey {
        let stored = self.rows.intern(row);
        CellKey { row: self.rows.arrangement().display_row(stored, col), col: self.cols.intern(col) }
    }

    /// Returns the cell with a stored key such as `r4:c2`, or `None` if the sheet has no such row or column.
    pub(crate) fn key_for_stored(&self, stored: &str) -> Option<CellKey> {
        let (row, col) = stored.split_once(':')?;
        self.key_for_stored_ids(row, col)
    }

    /// Returns the cell with a [stored row](Self::stored_row) and a column id, or `None` if the sheet has no
    /// such row or column.
    pub fn key_for_stored_ids(&self, row: &str, col: &str) -> Option<CellKey> {
        let row = self.rows.arrangement().display_row(self.rows.key_for_id(row)?, col);
        Some(CellKey { row, col: self.cols.key_for_id(col)? })
    }

    /// Returns the position of the cell with a stored key, or `None` if it is deleted.
    pub(crate) fn locate_stored(&self, stored: &str) -> Option<Position> {
        self.locate(self.key_for_stored(stored)?)
    }

    /// Returns the id of the row under which a cell is stored. For cells to the left or right of a sorted
    /// range, this differs from the row where the cell is displayed.
    pub fn stored_row(&self, cell: CellKey) -> Cow<'_, str> {
        self.rows.id(self.rows.arrangement().stored_row(cell.row, &self.cols.id(cell.col)))
    }

    /// Reassigns the cells on either side of a sorted range to the rows that now occupy their slots.
    pub(super) fn rekey_after_sort(&mut self, before: &Arrangement) {
        let now = self.rows.arrangement();
        let ids = before.columns.keys().chain(now.columns.keys());
        let columns: BTreeMap<_, _> = ids.filter_map(|id| Some((self.cols.key_for_id(id)?, id))).collect();
        if columns.is_empty() || before == now {
            return;
        }
        let moved = |key: CellKey| {
            let id = columns.get(&key.col)?;
            Some(CellKey { row: now.display_row(before.stored_row(key.row, id), id), ..key })
        };
        self.cells.rekey(moved);
        self.styles.rekey(moved);
        let notes = std::mem::take(&mut self.notes).into_iter();
        self.notes = notes.map(|(key, note)| (moved(key).unwrap_or(key), note)).collect();
    }

    /// Returns the stored form of a range that is not part of a formula. The result can include a growth tag.
    pub(super) fn stored_corners(&self, range: CellRange, tag: Option<String>) -> Option<String> {
        let [left, right] = self.cols.anchors(range.first_col, range.last_col, "")?;
        let [top, bottom] = self.rows.anchors(range.first_row, range.last_row, &left)?;
        let bottom = tag.map_or_else(|| bottom.to_string(), |tag| anchor::with_tag(&bottom, &tag));
        Some(format!("{top}:{left},{bottom}:{right}"))
    }

    /// Returns the range between two stored corners, ignoring deleted rows and columns.
    pub(super) fn range_from_corners(&self, (one, other): (CellKey, CellKey)) -> Option<CellRange> {
        let (first_row, last_row) = self.rows.anchored_span((one.row, other.row), &self.cols.id(one.col))?;
        let (first_col, last_col) = self.cols.span(one.col, other.col)?;
        Some(CellRange { first_row, first_col, last_row, last_col })
    }

    /// Returns the positions whose content or style may differ from an earlier copy of this sheet. The result
    /// is unordered and may contain duplicates.
    pub fn differences(&self, before: &Sheet) -> Vec<Position> {
        let is_alike = self.cols.order() == before.cols.order()
            && (&self.row_styles, &self.col_styles, &self.whole_style)
                == (&before.row_styles, &before.col_styles, &before.whole_style);
        let moved = self.rows.order().differing_span(before.rows.order()).map(|(first, _)| first);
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

    /// Returns the number of rows and columns needed to cover all content, ignoring deleted cells.
    pub fn used_extent(&self) -> (usize, usize) {
        self.cells.extent(&self.rows, &self.cols)
    }

    /// Returns the number of rows and columns up to the last one that has content, styles, notes or
    /// attributes. Inserting or deleting beyond that point cannot lose data.
    pub(super) fn touched_extent(&self) -> (usize, usize) {
        let corners = self.merges.values().flat_map(|(one, other)| [*one, *other]);
        let beside = self.extent_of(self.notes.keys().copied().chain(corners));
        let ends = [beside, self.used_extent(), self.styles.extent(&self.rows, &self.cols)];
        let (rows, cols) =
            ends.into_iter().fold((0, 0), |(rows, cols), (row, col)| (rows.max(row), cols.max(col)));
        let end = |lines: &Dimension, styles: &BTreeMap<DimensionKey, Style>| {
            let styled = styles.keys().filter_map(|line| lines.position(*line)).max();
            let last_with_attributes = lines.iter_attributes().last().map(|(position, _)| *position);
            let grouped = lines.groups().iter().map(|group| group.last).max();
            styled.max(last_with_attributes).max(grouped).map_or(0, |last| last + 1)
        };
        (rows.max(end(&self.rows, &self.row_styles)), cols.max(end(&self.cols, &self.col_styles)))
    }

    pub(super) fn extent_of(&self, keys: impl Iterator<Item = CellKey>) -> (usize, usize) {
        keys.filter_map(|key| self.position(key))
            .fold((0, 0), |(rows, cols), (row, col)| (rows.max(row + 1), cols.max(col + 1)))
    }
}
