//! Writes pivot tables. Their results always become plain cells.
//!
//! A definition is added if Excel would calculate the same table in the same cells from it. `rust_xlsxwriter`
//! cannot sort, filter or show percentages, so it only adds placeholders, whose XML we then replace.

use std::collections::{BTreeMap, BTreeSet};

use quick_xml::escape::escape;
use rust_xlsxwriter::{PivotTableValueField, Worksheet};
use rustidocs_calc::view::pivot::PivotLine;
use rustidocs_calc::{CalcValue, Values};
use rustidocs_sheet::chart::ChartSeries;
use rustidocs_sheet::data::pivot::source::total_rows;
use rustidocs_sheet::data::pivot::{Field, Grouping, PivotTable};
use rustidocs_sheet::exchange::imported_workbook::{ImportedSheet, ImportedWorkbook};
use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustidocs_sheet::{Cell, CellRange, Position, Sheet, Workbook};

use super::{FUNCTIONS, SHARES, VALUES_FIELD};
use crate::FileError;
use crate::losses::{LossKind, Losses};
use crate::xlsx::address::corners;
use crate::xlsx::chart_data::{join_references, parse_references};
use crate::xlsx::rewrite::rewrite_parts;

const PROLOG: &str = r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>"#;
const NAMESPACE: &str = r#"xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main""#;

/// Maximum length of a field's name or of an item, in bytes. Excel needs other markup for longer ones.
const TEXT_BYTES_MAX: usize = 255;

/// The pivot tables of a workbook that is being exported.
pub(in crate::xlsx) struct PivotExport(Vec<Definition>);

/// A pivot table that Excel can calculate.
struct Definition {
    /// The index of its sheet.
    sheet: usize,
    range: CellRange,
    /// The numbers of rows above its results and of columns to their left.
    labels: [usize; 2],
    /// The exported name of the source's sheet, and the source.
    source: (String, CellRange),
    table: PivotTable,
    headers: Vec<String>,
    /// The heading of each value.
    headings: Vec<String>,
    /// The items of the columns that are filtered or have a manual order, each with true if it is hidden.
    items: BTreeMap<usize, Vec<(String, bool)>>,
}

impl PivotExport {
    /// Turns the pivot tables in `book`, which is a copy of `workbook`, into formatted cells.
    pub(in crate::xlsx) fn prepare(
        book: &mut ImportedWorkbook,
        workbook: &Workbook,
        values: &Values,
        losses: &mut Losses,
    ) -> PivotExport {
        let mut definitions = Vec::new();
        let mut as_values = Vec::new();
        for (index, sheet) in workbook.sheets().iter().enumerate() {
            for at in sheet.pivot_cells() {
                let Some(range) = values.pivot_range(sheet, at) else { continue };
                flatten(book, index, (sheet, range), values);
                match Definition::new(book, workbook, values, index, range) {
                    Some(definition) => definitions.push(definition),
                    None => as_values.push((book.sheets[index].name.clone(), range)),
                }
            }
        }
        losses.add(LossKind::PivotTables, as_values.len());
        for sheet in &mut book.sheets {
            losses.add(LossKind::Formulas, drop_dependent_formulas(sheet, &as_values));
        }
        fix_chart_ranges(book, workbook, values);
        PivotExport(definitions)
    }

    /// Adds a placeholder for each definition. The sheets must have been added in order.
    pub(in crate::xlsx) fn add_placeholders(&mut self, sheets: &mut [Worksheet], losses: &mut Losses) {
        let mut added = 0;
        self.0.retain(|definition| {
            let placeholder = definition.placeholder(added);
            let (row, col, ..) = corners(definition.range);
            let is_added = sheets[definition.sheet].add_pivot_table(row, col, &placeholder).is_ok();
            losses.add_if(LossKind::PivotTables, !is_added);
            added += u32::from(is_added);
            is_added
        });
    }

    /// Replaces the placeholders in the finished file.
    pub(in crate::xlsx) fn finish(&self, file: Vec<u8>) -> Result<Vec<u8>, FileError> {
        if self.0.is_empty() {
            return Ok(file);
        }
        rewrite_parts(&file, "xl/pivot", |path, xml| {
            let find = |start: &str| {
                let number: usize = path.strip_prefix(start)?.strip_suffix(".xml")?.parse().ok()?;
                Some((number, self.0.get(number.checked_sub(1)?)?))
            };
            match (find("xl/pivotTables/pivotTable"), find("xl/pivotCache/pivotCacheDefinition")) {
                (Some((number, definition)), _) => definition.table_xml(number, &xml),
                (_, Some((_, definition))) => definition.cache_xml(),
                _ => xml,
            }
        })
    }
}

/// Removes a pivot table's formula from the sheet with this index, and gives its cells their formatting.
fn flatten(book: &mut ImportedWorkbook, index: usize, (own, range): (&Sheet, CellRange), values: &Values) {
    let sheet = &mut book.sheets[index];
    sheet.arrays.retain(|array| array.top_left() != range.top_left());
    if let Some(cell) = sheet.cells.iter_mut().find(|cell| cell.at == range.top_left()) {
        cell.formula = None;
    }
    let mut known = BTreeMap::new();
    for at in range.positions() {
        let Some(key) = own.key_at(at.row, at.col) else { continue };
        let mut style = own.style(key).cloned().unwrap_or_default();
        let pivot_style = values.pivot_style(own, key).unwrap_or_default();
        style.inherit_from(&pivot_style);
        let number = *known.entry(serde_json::json!(style).to_string()).or_insert_with(|| {
            book.styles.push(style);
            book.styles.len() - 1
        });
        sheet.styles.push((at, number));
    }
}

/// Keeps only the values of the formulas that Excel could not calculate: those that use `PIVOTTABLE` inside
/// another function, or `GETPIVOTDATA` on one of the given ranges. Returns their number.
fn drop_dependent_formulas(sheet: &mut ImportedSheet, as_values: &[(String, CellRange)]) -> usize {
    let reaches_values = |token: &FormulaToken<'_>| {
        let FormulaToken::Reference { sheet: name, target, .. } = token else { return false };
        let name = name.as_deref().unwrap_or(&sheet.name);
        as_values.iter().any(|(home, range)| home == name && range.overlaps(&CellRange::from(target)))
    };
    let is_lost = |formula: &mut String| {
        let code = formula.to_ascii_uppercase();
        code.contains("PIVOTTABLE(")
            || code.contains("GETPIVOTDATA(") && scan(formula).unwrap_or_default().iter().any(reaches_values)
    };
    sheet.cells.iter_mut().filter_map(|cell| cell.formula.take_if(is_lost)).count()
}

/// Gives the charts that follow a pivot table the ranges that they currently plot.
fn fix_chart_ranges(book: &mut ImportedWorkbook, workbook: &Workbook, values: &Values) {
    let names = Vec::from_iter(book.sheets.iter().map(|sheet| sheet.name.clone()));
    for ImportedSheet { name, charts, .. } in &mut book.sheets {
        for chart in charts.iter_mut().filter(|chart| chart.kind.plots_data()) {
            let data = match chart.series.first() {
                Some(series) => parse_references(&series.cells[2]),
                None => vec![(name.clone(), chart.data)],
            };
            let [(home, cell)] = &data[..] else { continue };
            let sheet = names.iter().position(|name| name == home).map(|index| &workbook.sheets()[index]);
            let Some(pivot) = sheet.and_then(|sheet| values.pivot_series(sheet, *cell)) else { continue };

            let text = |ranges: &[CellRange]| {
                join_references(&Vec::from_iter(ranges.iter().map(|it| (home.clone(), *it))))
            };
            let series = pivot.series.iter().enumerate().map(|(index, (name, values))| ChartSeries {
                cells: [text(&[*name]), text(&pivot.labels), text(values)],
                ..chart.series.get(index).cloned().unwrap_or_default()
            });
            chart.series = series.collect();
        }
    }
}

/// Returns a source up to its last record, or `None` if it has subtotals, which Excel would count as records.
fn records_only(sheet: &Sheet, source: CellRange, values: &Values) -> Option<CellRange> {
    let totals = total_rows(sheet, source);
    let has_value = |row: usize, col: usize| {
        sheet.key_at(row, col).is_some_and(|key| values.cell_value(sheet, key) != CalcValue::Nothing)
    };
    let is_record = |row: &usize| {
        !totals.contains(row) && (source.first_col..=source.last_col).any(|col| has_value(*row, col))
    };
    let last_used = source.last_row.min(values.used_extent(sheet).row.saturating_sub(1));
    let last_row = (source.first_row + 1..=last_used).rfind(is_record).unwrap_or(source.first_row + 1);
    totals.range(..=last_row).next().is_none().then_some(CellRange { last_row, ..source })
}

fn is_plain_text(text: &str) -> bool {
    text.len() <= TEXT_BYTES_MAX && !text.contains(char::is_control)
}

fn are_distinct<'t>(mut names: impl Iterator<Item = &'t String>) -> bool {
    let mut seen = BTreeSet::new();
    names.all(|name| !name.is_empty() && is_plain_text(name) && seen.insert(name.to_lowercase()))
}

impl Definition {
    /// Returns `None` if Excel would calculate something else, or would need more cells.
    fn new(
        book: &ImportedWorkbook,
        workbook: &Workbook,
        values: &Values,
        index: usize,
        range: CellRange,
    ) -> Option<Definition> {
        let sheet = &workbook.sheets()[index];
        let placed = workbook.pivot_table(sheet, range.top_left()).filter(|_| range.cell_count() > 1)?;
        let (data, source) = placed.source?;
        let source = records_only(data, source, values)?;
        let mut table = placed.table;
        table.filters.retain(|filter| !filter.settings.exclude || !filter.settings.items.is_empty());

        // In Excel, a field has one place, and a filter on another field needs rows above the table.
        let groups = Vec::from_iter(table.rows.iter().chain(&table.columns));
        let grouped = BTreeSet::from_iter(groups.iter().map(|field| field.col));
        let is_supported = grouped.len() == groups.len()
            && groups.iter().all(|field| field.settings.by.is_none())
            && table.filters.iter().all(|it| it.settings.by.is_none() && grouped.contains(&it.col))
            && table.values.iter().all(|it| FUNCTIONS.iter().any(|(_, own)| *own == it.settings.function))
            && table.values.iter().all(|it| it.settings.formula.is_none())
            && table.cols().all(|col| source.contains((source.first_row, col)));

        let header = |col| match data.cell_at(source.first_row, col)? {
            Cell::Text(text) => Some(text.to_string()),
            _ => None,
        };
        let headers: Vec<String> = (source.first_col..=source.last_col).map(header).collect::<Option<_>>()?;
        let headings = table.values.iter().map(|it| Some(it.settings.heading(&header(it.col)?)));
        let headings: Vec<String> = headings.collect::<Option<_>>()?;
        if !is_supported || !are_distinct(headers.iter().chain(&headings)) {
            return None;
        }

        let mut items = BTreeMap::new();
        for field in groups {
            if !field.settings.order.is_empty() || table.filters.iter().any(|filter| filter.col == field.col)
            {
                items.insert(field.col, text_items(&table, field, (data, source), values)?);
            }
        }
        let place = |at: Position| values.pivot_cell(sheet, sheet.key_at(at.row, at.col)?);
        let first_col = CellRange { last_col: range.first_col, ..range }.positions().filter_map(place);
        let first_row = CellRange { last_row: range.first_row, ..range }.positions().filter_map(place);
        let labels = [
            first_col.take_while(|cell| cell.row == PivotLine::Labels).count(),
            first_row.take_while(|cell| cell.col == PivotLine::Labels).count(),
        ];
        let home = workbook.sheets().iter().position(|other| other.id() == data.id())?;
        let source = (book.sheets[home].name.clone(), source);
        Some(Definition { sheet: index, range, labels, source, table, headers, headings, items })
    }

    /// Returns a pivot table with the number formats of the values. Each `index` gets a cache of its own.
    fn placeholder(&self, index: u32) -> rust_xlsxwriter::PivotTable {
        let (row, col, ..) = corners(self.source.1);
        let source = (self.source.0.as_str(), row, col, row + 1 + index, col);
        let mut placeholder = rust_xlsxwriter::PivotTable::new().set_data_source(source);
        for Field { settings, .. } in &self.table.values {
            let format = settings.number_format.as_deref().unwrap_or("General");
            placeholder = placeholder
                .add_value_field(&PivotTableValueField::new(&self.headers[0]).set_num_format(format));
        }
        placeholder
    }

    fn cache_xml(&self) -> String {
        let (sheet, source) = &self.source;
        let mut xml = format!(
            "{PROLOG}<pivotCacheDefinition {NAMESPACE} saveData=\"0\" refreshOnLoad=\"1\" createdVersion=\"3\" \
             refreshedVersion=\"3\" minRefreshableVersion=\"3\"><cacheSource type=\"worksheet\">\
             <worksheetSource ref=\"{}\" sheet=\"{}\"/></cacheSource><cacheFields count=\"{}\">",
            source.name(),
            escape(sheet),
            self.headers.len(),
        );
        for (header, col) in self.headers.iter().zip(source.first_col..) {
            let items = self.items.get(&col).map_or(&[][..], Vec::as_slice);
            let blank =
                if items.iter().any(|(item, _)| item.is_empty()) { r#" containsBlank="1""# } else { "" };
            xml += &format!(r#"<cacheField name="{}" numFmtId="0"><sharedItems{blank}>"#, escape(header));
            for (item, _) in items {
                xml += &if item.is_empty() {
                    "<m/>".to_owned()
                } else {
                    format!(r#"<s v="{}"/>"#, escape(item))
                };
            }
            xml += "</sharedItems></cacheField>";
        }
        xml + "</cacheFields></pivotCacheDefinition>"
    }

    /// Returns the definition with this one-based number. `placeholder` has the ids of the number formats.
    fn table_xml(&self, number: usize, placeholder: &str) -> String {
        let PivotTable { rows, columns, values, totals, .. } = &self.table;
        let first_col = self.source.1.first_col;
        let has_values_field = values.len() > 1;
        let mut xml = format!(
            "{PROLOG}<pivotTableDefinition {NAMESPACE} name=\"PivotTable{number}\" cacheId=\"{number}\" \
             dataCaption=\"Values\" updatedVersion=\"3\" minRefreshableVersion=\"3\" createdVersion=\"3\" \
             rowGrandTotals=\"{}\" colGrandTotals=\"{}\" indent=\"0\" compact=\"0\" compactData=\"0\">\
             <location ref=\"{}\" firstHeaderRow=\"{}\" firstDataRow=\"{}\" firstDataCol=\"{}\"/>",
            u8::from(totals.row),
            u8::from(totals.column),
            self.range.name(),
            u8::from(!columns.is_empty() || !has_values_field),
            self.labels[0],
            self.labels[1],
        );
        xml += &list("pivotFields", (first_col..=self.source.1.last_col).map(|col| self.field_xml(col)));

        let field = |field: &Field<Grouping>| format!(r#"<field x="{}"/>"#, field.col - first_col);
        xml += &list("rowFields", rows.iter().map(field));
        let values_field = has_values_field.then(|| r#"<field x="-2"/>"#.to_owned());
        xml += &list("colFields", columns.iter().map(field).chain(values_field));

        let written = placeholder.split("<dataField ").skip(1);
        let formats = written
            .map(|field| field.split_once(r#"numFmtId=""#).and_then(|(_, rest)| rest.split('"').next()));
        let data_fields = values.iter().zip(&self.headings).zip(formats).map(|((field, heading), format)| {
            let function = FUNCTIONS.iter().find(|(_, own)| *own == field.settings.function);
            let share = SHARES.iter().find(|(_, own)| *own == field.settings.show_as);
            format!(
                "<dataField name=\"{}\" fld=\"{}\" subtotal=\"{}\" showDataAs=\"{}\" baseField=\"0\" \
                 baseItem=\"0\" numFmtId=\"{}\"/>",
                escape(heading),
                field.col - first_col,
                function.unwrap_or(&FUNCTIONS[0]).0,
                share.unwrap_or(&SHARES[0]).0,
                format.unwrap_or("0"),
            )
        });
        xml += &list("dataFields", data_fields);
        xml + r#"<pivotTableStyleInfo name="PivotStyleLight16" showRowHeaders="1" showColHeaders="1"/>"#
            + "</pivotTableDefinition>"
    }

    fn field_xml(&self, col: usize) -> String {
        let table = &self.table;
        let is_value = u8::from(table.values.iter().any(|field| field.col == col));
        let start = format!(r#"<pivotField dataField="{is_value}" compact="0" outline="0" showAll="0""#);
        let axes = [("axisRow", &table.rows), ("axisCol", &table.columns)].into_iter();
        let mut groups = axes.flat_map(|(axis, fields)| fields.iter().map(move |field| (axis, field)));
        let Some((axis, Field { settings, .. })) = groups.find(|(_, field)| field.col == col) else {
            return start + "/>";
        };

        let order = match settings {
            Grouping { order, sort_by_value: None, .. } if !order.is_empty() => "manual",
            Grouping { descending: true, .. } => "descending",
            _ => "ascending",
        };
        let items = self.items.get(&col).into_iter().flatten().enumerate();
        let items = items
            .map(|(index, (_, is_hidden))| format!(r#"<item h="{}" x="{index}"/>"#, u8::from(*is_hidden)));
        // A subtotal of the innermost field is never shown, so it can keep the default.
        let is_innermost =
            [&table.rows, &table.columns].iter().any(|it| it.last().is_some_and(|it| it.col == col));
        let has_subtotal = table.totals.subtotals || is_innermost;
        let items = list("items", items.chain(has_subtotal.then(|| r#"<item t="default"/>"#.to_owned())));
        let sort_key = settings.sort_by_value.map(|value| {
            format!(
                "<autoSortScope><pivotArea dataOnly=\"0\" outline=\"0\" fieldPosition=\"0\">\
                 <references count=\"1\"><reference field=\"{VALUES_FIELD}\" count=\"1\" selected=\"0\">\
                 <x v=\"{value}\"/></reference></references></pivotArea></autoSortScope>"
            )
        });
        let filters = Vec::from_iter(table.filters.iter().filter(|filter| filter.col == col));
        let start = if filters.is_empty() {
            start
        } else {
            let shows_new_items = filters.iter().all(|filter| filter.settings.exclude);
            format!(r#"{start} includeNewItemsInFilter="{}""#, u8::from(shows_new_items))
        };
        format!(
            r#"{start} axis="{axis}" sortType="{order}" defaultSubtotal="{}">{items}{}</pivotField>"#,
            u8::from(has_subtotal),
            sort_key.unwrap_or_default(),
        )
    }
}

/// Returns a field's items in order, each with true if a filter hides it. Returns `None` unless all are text.
fn text_items(
    table: &PivotTable,
    Field { col, settings }: &Field<Grouping>,
    (sheet, source): (&Sheet, CellRange),
    values: &Values,
) -> Option<Vec<(String, bool)>> {
    let mut distinct = BTreeMap::new();
    for key in (source.first_row + 1..=source.last_row).filter_map(|row| sheet.key_at(row, *col)) {
        let text = match values.cell_value(sheet, key) {
            CalcValue::Nothing => String::new(),
            CalcValue::Text(text) if is_plain_text(&text) => text,
            _ => return None,
        };
        distinct.entry((text.is_empty(), text.to_lowercase())).or_insert(text);
    }

    let position = |list: &[String], text: &str| {
        let value = CalcValue::Text(text.to_owned());
        list.iter().position(|item| value.is_pivot_item(item))
    };
    let mut items = Vec::from_iter(distinct.into_values());
    items.sort_by_cached_key(|text| position(&settings.order, text).unwrap_or(usize::MAX));
    if settings.descending && !settings.order.is_empty() {
        items.reverse();
    }
    let with_visibility = |text: String| {
        let mut filters = table.filters.iter().filter(|filter| filter.col == *col);
        let is_hidden =
            filters.any(|it| position(&it.settings.items, &text).is_some() == it.settings.exclude);
        (text, is_hidden)
    };
    Some(items.into_iter().map(with_visibility).collect())
}

/// Returns an element with these children and their count, or nothing if there are none.
fn list(name: &str, children: impl Iterator<Item = String>) -> String {
    let children = Vec::from_iter(children);
    if children.is_empty() {
        return String::new();
    }
    format!(r#"<{name} count="{}">{}</{name}>"#, children.len(), children.concat())
}
