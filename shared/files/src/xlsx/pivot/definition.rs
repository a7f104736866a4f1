//! Reads the definitions of pivot tables. Functions return `None` for a feature that we do not have.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use rustidocs_sheet::data::pivot::calculated::CalculatedField;
use rustidocs_sheet::data::pivot::source::open_ended;
use rustidocs_sheet::data::pivot::{
    DateGroup, Field, Grouping, ItemFilter, MONTH_LABELS, PivotTable, PivotTotals, Summarizing,
};
use rustidocs_sheet::exchange::imported_workbook::{ImportedSheet, ImportedWorkbook};
use rustidocs_sheet::{CellInput, CellRange, Position};
use shared::limits::PIVOT_FIELDS_MAX;

use super::cache::ColumnSummary;
use super::slicers::{SlicedFields, timeline_filter};
use super::{FUNCTIONS, SHARES, VALUES_FIELD, entries, read_root};
use crate::FileError;
use crate::element::Element;
use crate::package::{Package, flag, number};
use crate::xlsx::chart_data::parse_references;
use crate::xlsx::layout::range;

/// Maximum number of items whose manual order is kept.
const ORDERED_ITEMS_MAX: usize = 100;

/// The attribute that says whether a filter shows the items that are added later.
const INCLUDE_NEW_ITEMS: &str = "includeNewItemsInFilter";

/// The built-in number formats that values commonly have, by id.
const BUILT_IN_FORMATS: [(&str, &str); 6] =
    [("1", "0"), ("2", "0.00"), ("3", "#,##0"), ("4", "#,##0.00"), ("9", "0%"), ("10", "0.00%")];

/// A pivot table that we can calculate.
pub(in crate::xlsx) struct FilePivotTable {
    /// The index of its sheet.
    pub(super) sheet: usize,
    /// The cells that it fills in the file.
    pub(super) range: CellRange,
    /// The first cell with a result.
    pub(super) first_result: Position,
    /// The path of its cache's definition.
    pub(super) cache: String,
    /// The current content of the columns that it summarizes, each with the index of its field in the cache.
    pub(super) summaries: Vec<(usize, ColumnSummary)>,
    table: PivotTable,
    /// The name of the sheet with its data, and those cells.
    source: (String, CellRange),
}

impl FilePivotTable {
    pub(super) fn formula(&self) -> String {
        self.table.formula(&self.source.0, self.source.1)
    }
}

/// A definition, and the parts that it refers to.
struct Reader<'a> {
    book: &'a ImportedWorkbook,
    source: (&'a ImportedSheet, CellRange),
    definition: &'a Element,
    /// The settings of each field, and its description in the cache.
    fields: Vec<(&'a Element, &'a Element)>,
    formats: &'a HashMap<String, String>,
    sliced: &'a SlicedFields,
}

/// Reads the pivot tables of the sheets with these names and paths, except those that we cannot calculate.
pub(in crate::xlsx) fn read_definitions(
    package: &mut Package<'_>,
    parts: &[(String, String)],
    book: &ImportedWorkbook,
) -> Result<Vec<FilePivotTable>, FileError> {
    let mut found = Vec::new();
    if !package.contains("xl/pivotTables/") {
        return Ok(found);
    }
    let mut formats = HashMap::from(BUILT_IN_FORMATS.map(|(id, code)| (id.to_owned(), code.to_owned())));
    package.visit_trees("xl/styles.xml", &["numFmts"], |list| {
        let custom = list.children.iter();
        formats.extend(custom.filter_map(|it| it.attribute("numFmtId").zip(it.attribute("formatCode"))));
    })?;

    let sliced = SlicedFields::read(package)?;
    let mut caches = BTreeMap::new();
    for (name, part) in parts {
        let Some(sheet) = book.sheets.iter().position(|sheet| sheet.name == *name) else { continue };
        for relation in package.relationships(part)?.into_iter().filter(|it| it.kind == "pivotTable") {
            let mut related = package.relationships(&relation.target)?.into_iter();
            let Some(cache) = related.find(|it| it.kind == "pivotCacheDefinition") else { continue };
            if !caches.contains_key(&cache.target) {
                let root = read_root(package, &cache.target, "pivotCacheDefinition")?;
                caches.insert(cache.target.clone(), root);
            }
            let definition = read_root(package, &relation.target, "pivotTableDefinition")?;
            if let Some((definition, root)) = definition.as_ref().zip(caches[&cache.target].as_ref()) {
                let reader = Reader::new(book, definition, root, &formats, &sliced);
                found.extend(reader.and_then(|reader| reader.read(sheet, cache.target)));
            }
        }
    }
    extend_sources(&mut found, book);
    Ok(found)
}

/// Makes each source that is a whole list open-ended, as it would be in a new pivot table. In a file, a
/// source always has a last row.
fn extend_sources(pivots: &mut [FilePivotTable], book: &ImportedWorkbook) {
    let places = Vec::from_iter(pivots.iter().map(|pivot| (pivot.sheet, pivot.range)));
    for (name, source) in pivots.iter_mut().map(|pivot| &mut pivot.source) {
        let Some(index) = book.sheets.iter().position(|sheet| sheet.name == *name) else { continue };
        let sheet = &book.sheets[index];
        let extended =
            open_ended(sheet, *source, sheet.cells.iter().chain(&sheet.spilled).map(|cell| cell.at));
        // A table grows without this, and a file need not have the cells of a pivot table.
        let tables = sheet.tables.iter().map(|table| table.range);
        let mut obstacles = tables.chain(places.iter().filter(|place| place.0 == index).map(|place| place.1));
        if let Some(extended) = extended.filter(|extended| !obstacles.any(|range| range.overlaps(extended))) {
            *source = extended;
        }
    }
}

/// Finds a cache's source, unless it is in another file or a database.
fn find_source<'b>(book: &'b ImportedWorkbook, cache: &Element) -> Option<(&'b ImportedSheet, CellRange)> {
    let source =
        cache.child("cacheSource")?.child("worksheetSource").filter(|it| it.attribute("id").is_none())?;
    let is_same = |one: &str, other: &str| one.to_lowercase() == other.to_lowercase();
    let sheet_named = |name: &str| book.sheets.iter().find(|sheet| is_same(&sheet.name, name));
    if let Some(cells) = range(&source.start) {
        return Some((sheet_named(&source.attribute("sheet")?)?, cells));
    }

    let name = source.attribute("name")?;
    let mut tables =
        book.sheets.iter().flat_map(|sheet| sheet.tables.iter().map(move |table| (sheet, table)));
    if let Some((sheet, table)) = tables.find(|(_, table)| is_same(&table.name, &name)) {
        return Some((sheet, CellRange { last_row: table.data_range()?.last_row, ..table.range }));
    }
    let (_, formula) = book.names.iter().find(|(defined, _)| is_same(defined, &name))?;
    let [(sheet, cells)] = &parse_references(formula)[..] else { return None };
    Some((sheet_named(sheet)?, *cells))
}

impl<'a> Reader<'a> {
    fn new(
        book: &'a ImportedWorkbook,
        definition: &'a Element,
        cache: &'a Element,
        formats: &'a HashMap<String, String>,
        sliced: &'a SlicedFields,
    ) -> Option<Reader<'a>> {
        if !entries(cache, "calculatedItems").is_empty() {
            return None;
        }
        let fields = entries(definition, "pivotFields").iter().zip(entries(cache, "cacheFields")).collect();
        Some(Reader { book, source: find_source(book, cache)?, definition, fields, formats, sliced })
    }

    fn read(&self, sheet: usize, cache: String) -> Option<FilePivotTable> {
        let rows = self.shown_fields("rowFields");
        let columns = self.shown_fields("colFields");
        let outer = Vec::from_iter(
            [&rows, &columns]
                .into_iter()
                .flat_map(|axis| axis.iter().rev().skip(1))
                .map(|index| self.fields[*index].0),
        );
        // Our subtotals always use the functions of the values.
        let mut kinds =
            outer.iter().flat_map(|field| entries(field, "items")).filter_map(|item| item.attribute("t"));
        if kinds.any(|kind| kind != "default" && kind != "data") {
            return None;
        }
        let table = PivotTable {
            totals: PivotTotals {
                subtotals: outer.is_empty() || outer.iter().any(|field| !field.is_false("defaultSubtotal")),
                // These attributes are named after where the total is, not after what it adds up.
                row: !self.definition.is_false("rowGrandTotals"),
                column: !self.definition.is_false("colGrandTotals"),
            },
            rows: rows.iter().map(|index| self.grouping(*index)).collect::<Option<_>>()?,
            columns: columns.iter().map(|index| self.grouping(*index)).collect::<Option<_>>()?,
            values: entries(self.definition, "dataFields")
                .iter()
                .map(|it| self.value(it))
                .collect::<Option<_>>()?,
            filters: [self.item_filters()?, self.timeline_filters()?].concat(),
        };

        let location = self.definition.child("location")?;
        let range = range(&location.start)?;
        let first_result = Position {
            row: range.first_row.checked_add(number(&location.start, "firstDataRow")?)?,
            col: range.first_col.checked_add(number(&location.start, "firstDataCol")?)?,
        };
        let source = (self.source.0.name.clone(), self.source.1);
        Some(FilePivotTable { sheet, range, first_result, cache, summaries: self.summaries(), table, source })
    }

    fn summaries(&self) -> Vec<(usize, ColumnSummary)> {
        let (sheet, source) = self.source;
        let fields = entries(self.definition, "dataFields").iter().take(PIVOT_FIELDS_MAX);
        let indexes = BTreeSet::from_iter(fields.filter_map(|field| number::<usize>(&field.start, "fld")));
        let summary = |index| Some((index, ColumnSummary::of(sheet, source, self.source_col(index)?)));
        indexes.into_iter().filter_map(summary).collect()
    }

    /// Returns the indexes of an axis's fields, up to the first one whose items are all collapsed.
    fn shown_fields(&self, list: &str) -> Vec<usize> {
        let indexes = entries(self.definition, list).iter().filter_map(|field| number(&field.start, "x"));
        let mut shown = Vec::from_iter(indexes.filter(|index| *index < self.fields.len()));
        let is_collapsed = |index: &usize| {
            let mut items = self.items(*index).filter(|item| !flag(&item.start, "h")).peekable();
            items.peek().is_some() && items.all(|item| item.is_false("sd"))
        };
        if let Some(last) = shown.iter().position(is_collapsed) {
            shown.truncate(last + 1);
        }
        shown
    }

    /// Returns a field's column, and the period by which it is grouped.
    fn column(&self, index: usize) -> Option<(usize, Option<DateGroup>)> {
        let (_, cached) =
            self.fields.get(index).filter(|(_, cached)| cached.attribute("formula").is_none())?;
        let (base, by) = match cached.child("fieldGroup").filter(|group| !group.children.is_empty()) {
            None => (index, None),
            Some(group) => {
                let period = group.child("rangePr")?;
                let is_limited = period.is_false("autoStart") || period.is_false("autoEnd");
                let by = match period.attribute("groupBy").filter(|_| !is_limited)?.as_str() {
                    "years" => DateGroup::Year,
                    "quarters" => DateGroup::QuarterOfYear,
                    "months" => DateGroup::MonthOfYear,
                    "days" if period.attribute("groupInterval").is_none() => DateGroup::Day,
                    _ => return None,
                };
                (number(&group.start, "base").unwrap_or(index), Some(by))
            }
        };
        Some((self.source_col(base)?, by))
    }

    /// Finds a field's column by its name, since columns may have been inserted after the last refresh. The
    /// name of a column with a repeated or calculated header matches none.
    fn source_col(&self, index: usize) -> Option<usize> {
        let (sheet, source) = self.source;
        let name = self.fields.get(index)?.1.attribute("name")?;
        let cells = sheet.cells.iter().skip_while(|cell| cell.at.row < source.first_row);
        let headers = cells.take_while(|cell| cell.at.row == source.first_row);
        let mut named = headers.filter(|cell| {
            source.contains((cell.at.row, cell.at.col))
                && matches!(&cell.value, CellInput::Text(text) if *text == name)
        });
        let in_order = (index < source.cols()).then_some(source.first_col + index);
        named.next().map(|cell| cell.at.col).or(in_order)
    }

    fn field_named(&self, name: &str) -> Option<usize> {
        self.fields.iter().position(|(_, cached)| cached.has("name", name))
    }

    /// Returns a field's items in their displayed order, without the entries for subtotals.
    fn items(&self, index: usize) -> impl Iterator<Item = &'a Element> + use<'a> {
        entries(self.fields[index].0, "items").iter().filter(|item| item.attribute("x").is_some())
    }

    /// Returns an item as our definitions write it.
    fn item_text(&self, index: usize, item: &Element) -> Option<String> {
        let (_, cached) = self.fields[index];
        let position: usize = number(&item.start, "x")?;
        // The first and last group are for dates outside the range. Their labels match nothing.
        let period = position.checked_sub(1);
        let shared = match self.column(index)?.1 {
            None => entries(cached, "sharedItems").get(position)?,
            Some(DateGroup::MonthOfYear) => {
                return Some(period.and_then(|month| MONTH_LABELS.get(month)).unwrap_or(&"-").to_string());
            }
            Some(DateGroup::QuarterOfYear) => return Some(format!("Q{position}")),
            Some(DateGroup::Year) => entries(cached.child("fieldGroup")?, "groupItems").get(position)?,
            Some(_) => return None,
        };
        let text = shared.attribute("v").unwrap_or_default();
        Some(match shared.name() {
            "d" => text.trim_end_matches("T00:00:00").replace('T', " "),
            "b" => flag(&shared.start, "v").to_string(),
            _ => text,
        })
    }

    fn grouping(&self, index: usize) -> Option<Field<Grouping>> {
        let (col, by) = self.column(index)?;
        let (field, _) = self.fields[index];
        let mut settings =
            Grouping { by, descending: field.has("sortType", "descending"), ..Grouping::default() };
        settings.number_format = match by {
            None => self.source_format(col),
            Some(DateGroup::Day) => Some("yyyy-mm-dd".to_owned()),
            Some(_) => None,
        };
        let sort_key =
            field.child("autoSortScope").map(|scope| scope.find_all("reference")).unwrap_or_default();
        if let Some(reference) = sort_key.into_iter().find(|reference| reference.has("field", VALUES_FIELD)) {
            settings.sort_by_value = Some(number(&reference.child("x")?.start, "v").unwrap_or(0));
            return Some(Field { col, settings });
        }

        if !settings.descending && self.items(index).count() <= ORDERED_ITEMS_MAX {
            let order = if by.is_some() { self.period_order(index) } else { self.item_order(index) };
            settings.order = order.unwrap_or_default();
        }
        Some(Field { col, settings })
    }

    /// Returns a field's items, unless they are in our default order. Users can drag items, and Excel sorts
    /// the names of months and weekdays by the calendar.
    fn item_order(&self, index: usize) -> Option<Vec<String>> {
        let mut order = Vec::from_iter(self.items(index).filter_map(|item| self.item_text(index, item)));
        order.retain(|item| !item.is_empty());
        let values = entries(self.fields[index].1, "sharedItems");
        let has_only = |kind| values.iter().all(|value| value.name() == kind || value.name() == "m");
        let is_manual = if has_only("n") {
            !order.is_sorted_by_key(|item| item.parse::<f64>().ok())
        } else {
            has_only("s") && !order.is_sorted_by_key(|item| item.to_lowercase())
        };
        is_manual.then_some(order)
    }

    /// Returns the periods of a field that groups dates, unless they are in chronological order.
    fn period_order(&self, index: usize) -> Option<Vec<String>> {
        let groups = entries(self.fields[index].1.child("fieldGroup")?, "groupItems");
        let position = |item: &&Element| number::<usize>(&item.start, "x").unwrap_or(0);
        // The first and last group are for dates outside the range.
        let periods = 1..groups.len().saturating_sub(1);
        let items = Vec::from_iter(self.items(index).filter(|item| periods.contains(&position(item))));
        if items.is_sorted_by_key(position) {
            return None;
        }
        items.into_iter().map(|item| self.item_text(index, item)).collect()
    }

    fn value(&self, field: &Element) -> Option<Field<Summarizing>> {
        let index: usize = number(&field.start, "fld")?;
        let (_, cached) = self.fields.get(index)?;
        let formula = match cached.attribute("formula") {
            Some(formula) => Some(CalculatedField::with_name(&cached.attribute("name")?, &formula)),
            None if cached.is_false("databaseField") => return None,
            None => None,
        };
        let function = field.attribute("subtotal").unwrap_or_else(|| "sum".to_owned());
        let share = field.attribute("showDataAs").unwrap_or_else(|| "normal".to_owned());
        // Newer ways to show values, such as ranks, are in an extension.
        if field.find_all("dataField").iter().any(|extension| extension.attribute("pivotShowAs").is_some()) {
            return None;
        }
        let mut settings = Summarizing {
            function: FUNCTIONS.iter().find(|(name, _)| *name == function)?.1,
            show_as: SHARES.iter().find(|(name, _)| *name == share)?.1,
            formula,
            name: field.attribute("name"),
            number_format: field.attribute("numFmtId").and_then(|id| self.formats.get(&id).cloned()),
        };
        let col = match settings.formula {
            Some(_) => self.source_col(self.field_named(settings.calculated()?.columns.first()?)?)?,
            None => self.source_col(index)?,
        };
        if settings.number_format.as_deref().is_none_or(|code| code.eq_ignore_ascii_case("general")) {
            settings.number_format = settings.default_format(self.source_format(col));
        }
        Some(Field { col, settings })
    }

    /// Returns the filters above the table, and those that hide items of other fields.
    fn item_filters(&self) -> Option<Vec<Field<ItemFilter>>> {
        let pages = entries(self.definition, "pageFields");
        let mut filters = Vec::new();
        for index in (0..self.fields.len()).filter(|index| self.can_filter(*index)) {
            let page = pages.iter().find(|page| number(&page.start, "fld") == Some(index));
            let (hidden, mut shown): (Vec<&Element>, Vec<_>) =
                self.items(index).partition(|it| flag(&it.start, "h"));
            let chosen = page.and_then(|page| number::<usize>(&page.start, "item"));
            let field = self.fields[index].0;
            let shows_new_items =
                field.attribute(INCLUDE_NEW_ITEMS).map(|_| flag(&field.start, INCLUDE_NEW_ITEMS));
            if let Some(chosen) = chosen {
                shown = vec![self.items(index).nth(chosen)?];
            } else if hidden.is_empty() && shows_new_items != Some(false) {
                let unfiltered = page.and_then(|_| self.column(index));
                let all =
                    |(col, by)| Field { col, settings: ItemFilter { items: Vec::new(), exclude: true, by } };
                filters.extend(unfiltered.map(all));
                continue;
            }

            // If the file does not say, the shorter list is the more likely to fit in the formula.
            let exclude = chosen.is_none() && shows_new_items.unwrap_or(hidden.len() < shown.len());
            let listed = if exclude { hidden } else { shown };
            let items = listed.into_iter().map(|item| self.item_text(index, item)).collect::<Option<_>>()?;
            let (col, by) = self.column(index)?;
            filters.push(Field { col, settings: ItemFilter { items, exclude, by } });
        }
        Some(filters)
    }

    /// Returns false if a field's hidden items have no effect. A file keeps them after the field has been
    /// removed from the table, or its slicer has been cleared or disconnected.
    fn can_filter(&self, index: usize) -> bool {
        let (field, cached) = self.fields[index];
        let names = self.definition.attribute("name").zip(cached.attribute("name"));
        field.attribute("axis").is_some()
            || names.is_some_and(|(table, name)| self.sliced.contains(table, name))
    }

    fn timeline_filters(&self) -> Option<Vec<Field<ItemFilter>>> {
        let convert = |filter: &Element| {
            let (col, _) = self.column(number(&filter.start, "fld")?)?;
            Some(Field { col, settings: timeline_filter(filter)? })
        };
        entries(self.definition, "filters").iter().map(convert).collect()
    }

    /// Returns the number format of a column's first number.
    fn source_format(&self, col: usize) -> Option<String> {
        let (sheet, source) = self.source;
        let mut cells =
            sheet.cells.iter().filter(|cell| cell.at.col == col && cell.at.row > source.first_row);
        let first = cells.find(|cell| matches!(cell.value, CellInput::Number(..)))?;
        let (_, style) = sheet.styles.iter().find(|(at, _)| *at == first.at)?;
        self.book.styles.get(*style)?.number_format.clone()
    }
}
