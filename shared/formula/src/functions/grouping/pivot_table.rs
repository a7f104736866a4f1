//! `PIVOTTABLE`, whose arguments are described in [`rustidocs_sheet::data::pivot::syntax`].
//!
//! It groups and summarizes records as `PIVOTBY` does. Its cells are where Excel's tabular layout has them.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use rustidocs_sheet::Cell;
use rustidocs_sheet::data::pivot::calculated::CalculatedField;
use rustidocs_sheet::data::pivot::syntax::Argument;
use rustidocs_sheet::data::pivot::{
    Aggregate, DateGroup, Field, Grouping, ItemFilter, MONTH_LABELS, PivotTable, ShowAs, Summarizing,
};
use rustidocs_sheet::format::format_value;
use rustidocs_sheet::locale::Locale;
use shared::limits::PIVOT_CELLS_MAX;

use super::axis::{Arrangement, Axis, SortKey};
use super::measures::{CalculatedMeasure, Measure, Measures};
use super::report::{Headers, RelativeTo, Report};
use super::source_totals::source_totals;
use crate::engine::Engine;
use crate::eval::{Call, Operand, OperandArray, Outcome, Scope};
use crate::functions;
use crate::grid::{Address, Area};
use crate::limits::STEPS_PER_READ;
use crate::value::{
    Array, AxisLayout, Cause, Error, FieldLayout, Key, PivotLayout, Shape, Value, parse_date_time,
    parse_number,
};

/// The text of a pivot table that has no rows, columns or values yet.
const PLACEHOLDER: &str = "Pivot table";

/// The label of the records that have no value in a field.
pub(super) const BLANK_LABEL: &str = "(blank)";

/// The columns of the source that a pivot table uses. Row 0 is the header.
struct Source {
    columns: HashMap<usize, Arc<Array>>,
    /// The number of rows, up to the first of the empty ones at the end.
    rows: usize,
    /// The rows that are totals of the source itself.
    totals: BTreeSet<usize>,
    /// The calculated fields and the columns that they use, each with its index among the values.
    calculated: Vec<(usize, CalculatedField, Vec<usize>)>,
}

/// A pivot table whose records have been grouped.
struct Summary<'a> {
    table: &'a PivotTable,
    report: Report,
    layout: &'a PivotLayout,
    /// The totals for percentages, by value and by the group of rows or columns that they are for.
    totals: HashMap<(usize, usize), Value>,
}

pub(super) fn pivot_table(call: &mut Call<'_>) -> Outcome {
    let area = call.area(0).map_err(explain_reference)?;
    let arguments = call.args[1..].iter().map(|operand| argument(operand, area));
    let arguments = arguments.collect::<Result<Vec<_>, _>>().map_err(explain_reference)?;
    let table = PivotTable::from_arguments(&arguments).ok_or(Error::VALUE)?;
    if table.rows.is_empty() && table.columns.is_empty() && table.values.is_empty() {
        return Ok(PLACEHOLDER.into());
    }

    let engine = &mut *call.engine;
    let source = Source::read(engine, area, &table)?;
    let records = source.records(engine, &table)?;
    let measures = source.measures(engine, &table.values)?;
    let mut axis = |fields: &[Field<Grouping>], has_grand_total: bool| -> Outcome<Axis> {
        if fields.is_empty() {
            return Ok(Axis::ungrouped(&records));
        }
        let items = source.items(engine, fields)?;
        let arrangement = arrangement(fields, table.totals.subtotals);
        let mut axis = Axis::grouped(engine, items, arrangement, &records, &measures)?;
        axis.groups.retain(|group| has_grand_total || !group.labels.is_empty());
        Ok(axis)
    };
    let rows = axis(&table.rows, table.totals.row)?;
    let cols = axis(&table.columns, table.totals.column)?;

    let layout = PivotLayout {
        rows: source.axis_layout(&table.rows, &rows),
        cols: source.axis_layout(&table.columns, &cols),
        values: table.values.iter().map(|field| source.value_layout(field)).collect(),
    };
    if layout.shape().cells() > PIVOT_CELLS_MAX {
        return Err(Error::LIMIT.into());
    }
    let report =
        Report { rows, cols, measures, headers: Headers::Hidden, records, relative_to: RelativeTo::All };
    let mut summary = Summary { table: &table, report, layout: &layout, totals: HashMap::default() };
    let mut result = engine.build_array(layout.shape(), |engine, row, col| summary.cell(engine, row, col))?;
    if let Operand::Array(array) = &mut result
        && let Some(array) = Arc::get_mut(array)
    {
        array.pivot = Some(Arc::new(layout));
    }
    Ok(result)
}

fn explain_reference(error: Error) -> Error {
    if error == Error::REFERENCE { error.because(Cause::PivotSource) } else { error }
}

fn argument(operand: &Operand, source: Area) -> Result<Argument, Error> {
    match operand.checked()? {
        Operand::Value(value) => Ok(Argument::Text(value.to_text()?.to_string())),
        Operand::Reference(header) if header.sheet != source.sheet || header.top != source.top => {
            Err(Error::REFERENCE)
        }
        Operand::Reference(header) if header.is_cell() => Ok(Argument::Header(header.left as usize)),
        _ => Err(Error::VALUE),
    }
}

fn arrangement(fields: &[Field<Grouping>], has_subtotals: bool) -> Arrangement {
    let mut sort_keys = Vec::new();
    for (index, Field { settings, .. }) in fields.iter().enumerate() {
        let key = SortKey {
            column: index,
            is_descending: settings.descending,
            field: Some(index),
            ranks: Rc::default(),
        };
        if let Some(value) = settings.sort_by_value {
            sort_keys.push(SortKey { column: fields.len() + value, ..key });
            continue;
        }
        let mut order = Vec::from_iter(settings.order.iter().map(String::as_str));
        if order.is_empty() && settings.by == Some(DateGroup::MonthOfYear) {
            order.extend(MONTH_LABELS);
        }
        let ranks =
            order.into_iter().zip(0..).flat_map(|(item, rank)| keys(item).map(move |key| (key, rank)));
        sort_keys.extend([SortKey { ranks: Rc::new(ranks.collect()), ..key.clone() }, key]);
    }
    let total_depth = if has_subtotals { fields.len() as i64 } else { 1 };
    Arrangement { total_depth, sort_keys, is_flat: false }
}

/// Returns the keys of the values that an item in a definition stands for.
pub(super) fn keys(item: &str) -> impl Iterator<Item = Key> {
    let text = Value::from(item);
    let other = match (item, text.to_bool()) {
        ("", _) => Some(Value::Empty),
        (_, Ok(value)) => Some(value.into()),
        // A label such as `2026-01` may parse as a date, but no other item of its field is a number.
        _ => parse_number(item, None).or_else(|| parse_date_time(item, None)).map(Value::from),
    };
    [Some(text), other].into_iter().flatten().map(|value| Key::new(&value))
}

/// Returns true if an item in a pivot table's definition stands for this value.
pub fn is_pivot_item(item: &str, value: &Value) -> bool {
    keys(item).any(|key| key.matches(value))
}

/// Returns the source's columns with these headers. Each must match exactly one, regardless of case.
fn find_columns(engine: &mut Engine, source: Area, names: &[String]) -> Outcome<Vec<usize>> {
    let headers = engine.array(&Operand::Reference(Area { bottom: source.top, ..source }))?;
    engine.frame.charge(headers.shape.cols * (STEPS_PER_READ + names.len()))?;
    let header = |col: usize| headers.get(0, col).to_text().ok().map(|text| text.trim().to_lowercase());
    let headers = Vec::from_iter((0..headers.shape.cols).map(header));
    let find = |name: &String| {
        let wanted = Some(name.trim().to_lowercase());
        match Vec::from_iter((0..headers.len()).filter(|col| headers[*col] == wanted))[..] {
            [col] => Ok(source.left as usize + col),
            _ => Err(Error::NAME.into()),
        }
    };
    names.iter().map(find).collect()
}

impl Source {
    fn read(engine: &mut Engine, area: Area, table: &PivotTable) -> Outcome<Source> {
        let totals = source_totals(engine, area)?;
        let mut calculated = Vec::new();
        for (index, value) in table.values.iter().enumerate() {
            let Some(field) = value.settings.calculated() else { continue };
            let cols = find_columns(engine, area, &field.columns)?;
            calculated.push((index, field, cols));
        }
        let mut source = Source { columns: HashMap::default(), rows: 1, totals, calculated };
        for col in BTreeSet::from_iter(table.cols().chain(source.calculated_cols())) {
            let cells = Area { left: col as u32, right: col as u32, ..area };
            let column = engine.array(&Operand::Reference(cells))?;
            source.rows = source.rows.max(column.shape.stored_rows);
            source.columns.insert(col, column);
        }
        Ok(source)
    }

    fn calculated_cols(&self) -> impl Iterator<Item = usize> {
        self.calculated.iter().flat_map(|(.., cols)| cols.iter().copied())
    }

    fn value(&self, row: usize, col: usize) -> &Value {
        self.columns.get(&col).map_or(&Value::Empty, |column| column.get(row, 0))
    }

    /// Returns the item to which a record belongs. Text in a field of dates stays as it is.
    fn item(&self, row: usize, col: usize, by: Option<DateGroup>) -> Value {
        match (self.value(row, col), by) {
            (value, _) if value.is_blank() => Value::Empty,
            (Value::Number(serial), Some(period)) => match period.item(*serial) {
                Some(Cell::Number(number)) => number.into(),
                Some(Cell::Text(text)) => Value::Text(text),
                _ => Error::NUMBER.into(),
            },
            (value, _) => value.clone(),
        }
    }

    /// Returns the records that pass the filters, unless all of the fields that they would show are blank.
    fn records(&self, engine: &mut Engine, table: &PivotTable) -> Outcome<Vec<usize>> {
        let fields = table.cols().take(table.cols().count() - table.filters.len());
        let shown = Vec::from_iter(fields.chain(self.calculated_cols()));
        engine.frame.charge(self.rows * (shown.len() + table.filters.len() * (1 + STEPS_PER_READ)))?;
        let has_values = |row: &usize| shown.iter().any(|col| !self.value(*row, *col).is_blank());
        let mut records =
            Vec::from_iter((1..self.rows).filter(|row| !self.totals.contains(row)).filter(has_values));

        for Field { col, settings: ItemFilter { items, exclude, by } } in &table.filters {
            let listed: HashSet<Key> = items.iter().flat_map(|item| keys(item)).collect();
            records.retain(|row| {
                let key = match self.item(*row, *col, *by) {
                    Value::Error(error) => Key::new(&error.code().into()),
                    item => Key::new(&item),
                };
                listed.contains(&key) != *exclude
            });
        }
        Ok(records)
    }

    fn items(&self, engine: &mut Engine, fields: &[Field<Grouping>]) -> Outcome<Arc<Array>> {
        let items = engine.build_array(Shape::new(self.rows, fields.len()), |_, row, index| {
            Ok(self.item(row, fields[index].col, fields[index].settings.by))
        })?;
        engine.array(&items)
    }

    /// Returns the measures. Without values, there is one, which is never shown.
    fn measures(&self, engine: &mut Engine, fields: &[Field<Summarizing>]) -> Outcome<Measures> {
        let shape = Shape::new(self.rows, fields.len().max(1));
        let values = engine.build_array(shape, |_, row, index| {
            Ok(fields.get(index).map_or(Value::Empty, |field| self.value(row, field.col).clone()))
        })?;
        let function = |index: usize| {
            let aggregate = fields.get(index).map(|field| field.settings.function).unwrap_or_default();
            functions::find(aggregate.names().0).map(Operand::Function).ok_or(Error::NAME)
        };
        let elements = (0..shape.cols).map(function).collect::<Result<_, _>>()?;
        let functions =
            Operand::Functions(Arc::new(OperandArray { shape: Shape::new(1, shape.cols), elements }));
        let mut measures = Measures::new(engine.array(&values)?, &functions, shape)?;

        for (index, field, cols) in &self.calculated {
            engine.frame.charge_text(field.lambda.len())?;
            let lambda = engine.compiler.compile(&field.lambda, Address::default());
            let function = engine.evaluate(&lambda.expr, &Scope::default())?;
            let columns = cols.iter().filter_map(|col| self.columns.get(col).cloned()).collect();
            measures.calculated.insert(*index, CalculatedMeasure { function, columns });
        }
        Ok(measures)
    }

    fn header(&self, col: usize) -> String {
        self.value(0, col).to_text().map_or_else(|error| error.code().to_owned(), |text| text.to_string())
    }

    fn axis_layout(&self, fields: &[Field<Grouping>], axis: &Axis) -> AxisLayout {
        let field = |Field { col, settings }: &Field<Grouping>| {
            let header = self.header(*col);
            let heading =
                settings.by.map_or_else(|| header.clone(), |by| format!("{header} ({})", by.unit()));
            FieldLayout { heading, header, number_format: settings.number_format.clone() }
        };
        // Items that differ only in case are the same item, so they are spelled alike in every group.
        let mut spellings = HashMap::default();
        let mut spell = |(field, item): (usize, &Value)| {
            spellings.entry((field, Key::new(item))).or_insert_with(|| item.clone()).clone()
        };
        let groups =
            axis.groups.iter().map(|group| group.labels.iter().enumerate().map(&mut spell).collect());
        AxisLayout { fields: fields.iter().map(field).collect(), groups: groups.collect() }
    }

    fn value_layout(&self, Field { col, settings }: &Field<Summarizing>) -> FieldLayout {
        let header = settings.calculated().map_or_else(|| self.header(*col), |field| field.name);
        let heading = settings.heading(&header);
        FieldLayout { heading, header, number_format: settings.number_format.clone() }
    }
}

impl Summary<'_> {
    fn cell(&mut self, engine: &mut Engine, row: usize, col: usize) -> Outcome<Value> {
        let layout = self.layout;
        let heading =
            |field: Option<&FieldLayout>| Value::from(field.map_or("", |field| field.heading.as_str()));
        let only_value = layout.values.first().filter(|_| layout.values.len() == 1);
        let has_col_fields = !layout.cols.fields.is_empty();

        Ok(match (layout.row_group(row), layout.col_group(col)) {
            (Some(group), Some((col_group, value))) => self.result(engine, group, col_group, value)?,
            (Some(_), None) if layout.rows.fields.is_empty() && col == 0 => "Total".into(),
            (Some(group), None) => label(&layout.rows, group, col),
            (None, _) if has_col_fields && row == 0 => match col.checked_sub(layout.label_cols()) {
                Some(field) => heading(layout.cols.fields.get(field)),
                None => heading(only_value.filter(|_| col == 0)),
            },
            (None, Some((group, _))) if has_col_fields && row <= layout.cols.fields.len() => {
                label(&layout.cols, group, row - 1)
            }
            (None, Some((_, value))) => heading(layout.values.get(value)),
            (None, None) => heading(layout.rows.fields.get(col).filter(|_| row + 1 == layout.header_rows())),
        })
    }

    /// Returns true if a value is blank in all records of a cell's row and column.
    fn is_blank(&self, engine: &mut Engine, row: usize, col: usize, value: usize) -> Outcome<bool> {
        let report = &self.report;
        let records = report.common_records(engine, &report.rows.groups[row], &report.cols.groups[col])?;
        Ok(records.iter().all(|record| report.measures.values.get(*record, value).is_blank()))
    }

    fn result(&mut self, engine: &mut Engine, row: usize, col: usize, value: usize) -> Outcome<Value> {
        let Some(field) = self.table.values.get(value) else { return Ok("".into()) };
        let result = self.report.result(engine, row, col * self.table.values.len() + value)?;
        // MIN and MAX return 0 for blank cells, which would look like a real amount, or a date in 1899.
        let is_extreme = matches!(field.settings.function, Aggregate::Min | Aggregate::Max)
            && field.settings.formula.is_none();
        if is_extreme && matches!(result, Value::Number(0.0)) && self.is_blank(engine, row, col, value)? {
            return Ok("".into());
        }
        let (Value::Number(part), Some(show_as)) = (&result, field.settings.show_as) else {
            return Ok(result);
        };

        let (group, records) = match show_as {
            ShowAs::PercentOfTotal => (0, &self.report.records[..]),
            ShowAs::PercentOfRow => (row, &self.report.rows.groups[row].records[..]),
            ShowAs::PercentOfColumn => (col, &self.report.cols.groups[col].records[..]),
        };
        let total = match self.totals.get(&(value, group)) {
            Some(total) => total.clone(),
            None => {
                self.report.measures.summarize(engine, Measure { row: 0, col: value }, records, records)?
            }
        };
        self.totals.insert((value, group), total.clone());
        match engine.number(&total)? {
            0.0 => Err(Error::DIVISION_BY_ZERO.into()),
            total => Ok((part / total).into()),
        }
    }
}

/// Returns what a group shows for one field. A total says so after its last item.
fn label(axis: &AxisLayout, group: usize, field: usize) -> Value {
    let items = &axis.groups[group];
    let item = match items.get(field) {
        None if field == 0 => return "Grand Total".into(),
        None => return "".into(),
        Some(Value::Empty) => BLANK_LABEL.into(),
        Some(item) => item.clone(),
    };
    if field + 1 < items.len() || items.len() == axis.fields.len() {
        return item;
    }
    let text = match (&item, &axis.fields[field].number_format) {
        // All replicas must calculate the same text, whatever their locales.
        (Value::Number(number), Some(format)) => format_value(*number, Some(format), &Locale::default()),
        _ => item.to_text().map_or_else(|error| error.code().to_owned(), |text| text.to_string()),
    };
    format!("{text} Total").into()
}
