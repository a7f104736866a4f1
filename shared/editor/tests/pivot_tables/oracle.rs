//! Compares random pivot tables with a calculation that filters the records again for every cell.

use std::collections::BTreeSet;

use rustidocs_calc::CalcValue;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::test_seed;
use serde_json::{Value, json};

use crate::Book;

const LISTS: usize = 30;
const TABLES_PER_LIST: usize = 8;

/// The ways to group, as a column and a period.
const GROUPINGS: [(&str, Option<&str>); 5] = [
    ("Shop", None),
    ("Item", None),
    ("Date", Some("year")),
    ("Date", Some("quarter")),
    ("Date", Some("month")),
];
const FUNCTIONS: [&str; 7] = ["sum", "count", "count_unique", "average", "median", "min", "max"];
const SHARES: [&str; 3] = ["percent_of_total", "percent_of_row", "percent_of_column"];

struct Record {
    shop: &'static str,
    item: &'static str,
    year: u64,
    month: u64,
    sold: u64,
}

struct Group {
    /// An index into [`GROUPINGS`].
    field: usize,
    descending: bool,
    sort_by_value: Option<usize>,
}

struct Definition {
    rows: Vec<Group>,
    columns: Vec<Group>,
    values: Vec<(&'static str, Option<&'static str>)>,
    /// A field, an item, and true to exclude it.
    filter: Option<(usize, String, bool)>,
    has_subtotals: bool,
    has_total_row: bool,
}

/// A row or column of results: its labels, and the numbers of its records.
type Line = (Vec<String>, BTreeSet<usize>);

fn pick<T: Copy>(rng: &mut Rng, options: &[T]) -> T {
    options[rng.below(options.len() as u64) as usize]
}

impl Record {
    fn random(rng: &mut Rng) -> Record {
        Record {
            shop: pick(rng, &["bern", "Bern", "oslo", "rome", ""]),
            item: pick(rng, &["jam", "tea", "TEA"]),
            year: 2025 + rng.below(2),
            month: pick(rng, &[1, 3, 4, 12]),
            sold: 1 + rng.below(9),
        }
    }

    fn cells(&self) -> Value {
        json!([self.shop, self.item, format!("{}-{:02}-28", self.year, self.month), self.sold])
    }

    fn label(&self, field: usize) -> String {
        match GROUPINGS[field] {
            ("Shop", _) => self.shop.to_lowercase(),
            ("Item", _) => self.item.to_lowercase(),
            (_, Some("year")) => self.year.to_string(),
            (_, Some("quarter")) => format!("{}-q{}", self.year, self.month.div_ceil(3)),
            _ => format!("{}-{:02}", self.year, self.month),
        }
    }
}

impl Definition {
    fn random(rng: &mut Rng, records: &[Record]) -> Definition {
        let value = |rng: &mut Rng| (pick(rng, &FUNCTIONS), (rng.below(3) == 0).then(|| pick(rng, &SHARES)));
        let values = Vec::from_iter((0..=rng.below(2)).map(|_| value(rng)));
        let group = |rng: &mut Rng| Group {
            field: rng.below(5) as usize,
            descending: rng.below(2) == 0,
            sort_by_value: Some(rng.below(4) as usize).filter(|index| *index < values.len()),
        };
        let rows = (0..=rng.below(3)).map(|_| group(rng)).collect();
        let columns = (0..rng.below(3)).map(|_| group(rng)).collect();
        let field = rng.below(10) as usize;
        let filter = (field < GROUPINGS.len()).then(|| (field, records[0].label(field), rng.below(2) == 0));
        Definition {
            rows,
            columns,
            values,
            filter,
            has_subtotals: rng.below(3) > 0,
            has_total_row: rng.below(3) > 0,
        }
    }

    fn command(&self) -> Value {
        let group = |Group { field, descending, sort_by_value }: &Group| {
            let (column, by) = GROUPINGS[*field];
            json!({"column": column, "by": by, "descending": descending, "sort_by_value": sort_by_value})
        };
        let value = |(function, show_as): &(&str, Option<&str>)| json!({"column": "Sold", "function": function, "show_as": show_as});
        let filter = |(field, item, exclude): &(usize, String, bool)| {
            let (column, by) = GROUPINGS[*field];
            json!({"column": column, "by": by, "items": [item], "exclude": exclude})
        };
        json!({
            "do": "change_pivot_table",
            "cell": "Sheet2!A1",
            "rows": Vec::from_iter(self.rows.iter().map(group)),
            "columns": Vec::from_iter(self.columns.iter().map(group)),
            "values": Vec::from_iter(self.values.iter().map(value)),
            "filters": Vec::from_iter(self.filter.iter().map(filter)),
            "totals": {"subtotals": self.has_subtotals, "row": self.has_total_row},
        })
    }

    /// Returns the lines for the records of `outer`, divided by the remaining fields.
    fn lines(&self, records: &[Record], groups: &[Group], outer: &Line) -> Vec<Line> {
        let Some(group) = groups.get(outer.0.len()) else { return vec![outer.clone()] };
        let labels = BTreeSet::from_iter(outer.1.iter().map(|index| records[*index].label(group.field)));
        let line = |label: String| {
            let members = outer.1.iter().copied().filter(|index| records[*index].label(group.field) == label);
            let members = members.collect();
            ([outer.0.clone(), vec![label]].concat(), members)
        };
        let mut inner: Vec<Line> = labels.into_iter().map(line).collect();
        if group.descending && group.sort_by_value.is_none() {
            inner.reverse();
        }
        inner.sort_by_key(|(labels, _)| labels.last().unwrap().is_empty());
        if let Some(value) = group.sort_by_value {
            let sign = if group.descending { -1.0 } else { 1.0 };
            let total = |line: &Line| sign * summarize(self.values[value].0, records, &line.1);
            inner.sort_by(|one, other| total(one).total_cmp(&total(other)));
        }

        let mut lines = Vec::from_iter(inner.iter().flat_map(|line| self.lines(records, groups, line)));
        if self.has_subtotals || outer.0.is_empty() {
            lines.push(outer.clone());
        }
        lines
    }

    /// Returns the rows and the columns.
    fn axes(&self, records: &[Record]) -> (Line, Vec<Line>, Vec<Line>) {
        let passes = |record: &Record| {
            self.filter
                .as_ref()
                .is_none_or(|(field, item, exclude)| (record.label(*field) == *item) != *exclude)
        };
        let all = (Vec::new(), (0..records.len()).filter(|index| passes(&records[*index])).collect());
        let mut rows = self.lines(records, &self.rows, &all);
        rows.retain(|(labels, _)| self.has_total_row || !labels.is_empty());
        let columns = self.lines(records, &self.columns, &all);
        (all, rows, columns)
    }
}

fn summarize(function: &str, records: &[Record], members: &BTreeSet<usize>) -> f64 {
    let mut sold = Vec::from_iter(members.iter().map(|index| records[*index].sold));
    sold.sort_unstable();
    let count = sold.len();
    let sum = sold.iter().sum::<u64>() as f64;
    match function {
        "sum" => sum,
        "count" => count as f64,
        "count_unique" => BTreeSet::from_iter(sold).len() as f64,
        "average" => sum / count as f64,
        "median" => (sold[count / 2] + sold[(count - 1) / 2]) as f64 / 2.0,
        "min" => sold[0] as f64,
        _ => sold[count - 1] as f64,
    }
}

/// Returns what a line shows for each field, in lowercase.
fn shown_labels((labels, _): &Line, fields: usize) -> Vec<String> {
    let mut shown =
        Vec::from_iter(labels.iter().map(|it| if it.is_empty() { "(blank)".into() } else { it.clone() }));
    if shown.len() < fields {
        let last = shown.pop().unwrap_or_else(|| "grand".to_owned());
        shown.push(format!("{last} total"));
    }
    shown.resize(fields, String::new());
    shown
}

fn check(book: &Book, records: &[Record], definition: &Definition, context: &str) {
    let values = book.values();
    let sheet = book.sheet("Sheet2");
    let text = |row, col| values.display_text(sheet, sheet.key_at(row, col).unwrap()).to_lowercase();
    let (all, rows, columns) = definition.axes(records);
    let left = definition.rows.len();
    let levels = definition.columns.len();
    let width = definition.values.len();
    let top = if levels == 0 { 1 } else { 1 + levels + usize::from(width > 1) };
    assert_eq!(book.shown().len(), top + rows.len(), "{context}");

    for (column, col) in columns.iter().zip((left..).step_by(width)) {
        let labels = Vec::from_iter((1..=levels).map(|row| text(row, col)));
        assert_eq!(labels, shown_labels(column, levels), "{context}");
    }
    for (line, row) in rows.iter().zip(top..) {
        assert_eq!(
            Vec::from_iter((0..left).map(|col| text(row, col))),
            shown_labels(line, left),
            "{context}"
        );
        let cells =
            columns.iter().flat_map(|column| definition.values.iter().map(move |value| (column, value)));
        for ((column, (function, share)), col) in cells.zip(left..) {
            let members = &line.1 & &column.1;
            let actual = values.cell_value(sheet, sheet.key_at(row, col).unwrap());
            if members.is_empty() {
                assert_eq!(actual, CalcValue::Text(String::new()), "{context}");
                continue;
            }
            let whole = share.map(|share| match share {
                "percent_of_total" => &all.1,
                "percent_of_row" => &line.1,
                _ => &column.1,
            });
            let divisor = whole.map_or(1.0, |whole| summarize(function, records, whole));
            let expected = summarize(function, records, &members) / divisor;
            let is_right = matches!(actual, CalcValue::Number(number) if (number - expected).abs() < 1e-12);
            assert!(is_right, "row {row}, column {col} is {actual:?} instead of {expected}: {context}");
        }
    }
}

#[test]
fn random_pivot_tables_match_a_naive_calculation_before_and_after_edits() {
    let mut rng = Rng::from_seed(test_seed());
    for _ in 0..LISTS {
        let mut records = Vec::from_iter((0..=rng.below(25)).map(|_| Record::random(&mut rng)));
        let header = json!(["Shop", "Item", "Date", "Sold"]);
        let mut book =
            Book::with_rows([header].into_iter().chain(records.iter().map(Record::cells)).collect());
        book.run(json!({"do": "insert_pivot_table", "range": "B1"}));

        for _ in 0..TABLES_PER_LIST {
            let definition = Definition::random(&mut rng, &records);
            let context = definition.command().to_string();
            book.run(definition.command());
            check(&book, &records, &definition, &context);

            // Replace a record, or insert one anywhere.
            let index = rng.below(records.len() as u64 + 1) as usize;
            let range = format!("Sheet1!A{}", index + 2);
            if index < records.len() && rng.below(2) == 0 {
                records.remove(index);
            } else {
                book.run(json!({"do": "insert", "range": range, "axis": "rows"}));
            }
            records.insert(index, Record::random(&mut rng));
            book.run(json!({"do": "set_values", "range": range, "values": [records[index].cells()]}));
            check(&book, &records, &definition, &context);
        }
    }
}
