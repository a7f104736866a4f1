//! Finds the rows that a filter leaves out, and the values from which people choose.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;
use std::sync::Arc;

use foldhash::fast::FixedState;
use rustidocs_sheet::exchange::plain::Origin;
use rustidocs_sheet::{
    Action, CellKey, Condition, DimensionKey, Filter, InputContext, OwnFilter, OwnFilters, Selection, Sheet,
    Typed, format,
};
use shared::limits::FILTER_CHOICES_MAX;

use super::region::Region;
use super::sort::ValueOrder;
use crate::value::{Value, Values};

/// Most cells of a table that are looked up one by one to find its last row.
const LOOKED_UP_MAX: usize = 200_000;

/// A change that a person makes to a filter.
#[derive(Debug, Clone, PartialEq)]
pub enum FilterChange {
    /// Starts a filter of the table of these cells, or ends the current filter.
    Toggle(Selection),
    /// Sets the condition of a column, given by its position. If the flag is true, everybody gets the filter.
    Set(usize, Option<Condition>, bool),
    /// Applies the conditions again, also to new and changed rows.
    Again,
    /// Shows all rows. The filter stays without conditions.
    ShowAll,
}

/// A new filter, or none.
#[derive(Debug, Clone, PartialEq)]
pub enum Refiltered {
    /// For one person.
    Own(Option<Arc<OwnFilter>>),
    /// For everybody. A filter of the person's own ends.
    Shared(Action),
}

/// The values of a column from which people choose.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Choices {
    /// The values, in order.
    pub values: Vec<Choice>,
    /// True if there are more values.
    pub has_more: bool,
}

/// One value of a column.
#[derive(Debug, Clone, PartialEq)]
pub struct Choice {
    /// The value as conditions have it. It is the same in every country.
    pub value: String,
    /// The text that cells show.
    pub text: String,
    /// True if the filter shows its rows.
    pub chosen: bool,
}

impl Refiltered {
    /// Stores the filter of one person. Returns the action for everybody, if there is one.
    pub fn settle(self, sheet: &Sheet, own: &mut OwnFilters) -> Option<Action> {
        match self {
            Refiltered::Own(Some(filter)) => drop(own.insert(sheet.id().clone(), filter)),
            Refiltered::Own(None) => drop(own.remove(sheet.id())),
            Refiltered::Shared(action) => {
                own.remove(sheet.id());
                return Some(action);
            }
        }
        None
    }
}

impl Values {
    /// Changes the filter that a person sees. Returns `None` if there is no table to filter.
    pub fn refilter(&self, sheet: &Sheet, change: FilterChange) -> Option<Refiltered> {
        let (mut filter, is_own) = match (sheet.filter(), &change) {
            (Some((_, true)), FilterChange::Toggle(_)) => return Some(Refiltered::Own(None)),
            (Some((_, false)), FilterChange::Toggle(_)) => {
                return Some(Refiltered::Shared(Action::Filter(None, Vec::new())));
            }
            (Some(now), _) => now,
            (None, FilterChange::Toggle(selection)) => {
                let Region { range, .. } = self.region(sheet, selection)?;
                let col = |at| sheet.cols().at(at);
                let cols = (col(range.first_col)?, col(range.last_col)?);
                let header = sheet.rows().at(range.first_row)?;
                (Filter { header, cols, conditions: BTreeMap::new() }, true)
            }
            (None, _) => return None,
        };
        let mut for_all = !is_own;
        match change {
            FilterChange::Toggle(_) | FilterChange::Again => {}
            FilterChange::ShowAll => filter.conditions.clear(),
            FilterChange::Set(col, condition, everybody) => {
                let col = sheet.cols().at(col)?;
                match condition {
                    Some(condition) => drop(filter.conditions.insert(col, condition)),
                    None => drop(filter.conditions.remove(&col)),
                }
                for_all = everybody;
            }
        }
        let hidden = self.left_out(sheet, &filter);
        Some(if for_all {
            Refiltered::Shared(Action::Filter(Some(filter), hidden))
        } else {
            Refiltered::Own(Some(Arc::new(OwnFilter { filter, hidden: hidden.into() })))
        })
    }

    /// Returns the positions of the rows below the header of a filter, up to the first empty one.
    pub fn rows_of_filter(&self, sheet: &Sheet, filter: &Filter) -> Range<usize> {
        let Some((header, cols)) = filter.place(sheet) else { return 0..0 };
        let is_filled =
            |key: CellKey| sheet.cell(key).is_some() || self.of_formula(sheet.id(), key).is_some();
        let is_inside = |key: &CellKey| sheet.cols().position(key.col).is_some_and(|col| cols.contains(&col));
        let (mut looked_up, mut filled_rows) = (0, None);
        let has_content = |row: &usize| {
            let Some(line) = sheet.rows().at(*row) else { return false };
            if looked_up > LOOKED_UP_MAX {
                // A wide table may be almost empty. Then it is faster to read the filled cells, once.
                let rows = filled_rows.get_or_insert_with(|| -> HashSet<DimensionKey, FixedState> {
                    self.filled(sheet).filter(is_inside).map(|key| key.row).collect()
                });
                return rows.contains(&line);
            }
            cols.clone().any(|col| {
                looked_up += 1;
                sheet.key_at(*row, col).is_some_and(is_filled)
            })
        };
        let rows = (header + 1..sheet.rows().len()).take_while(has_content).count();
        header + 1..header + 1 + rows
    }

    /// Returns the rows that do not meet the conditions, sorted.
    fn left_out(&self, sheet: &Sheet, filter: &Filter) -> Vec<DimensionKey> {
        let Some((_, cols)) = filter.place(sheet) else { return Vec::new() };
        // A condition beside the table has no button. There is one if its column was deleted, or if two
        // people made filters at the same time.
        let is_inside = |col: DimensionKey| sheet.cols().position(col).is_some_and(|at| cols.contains(&at));
        let conditions = filter.conditions.iter().filter(|(col, _)| is_inside(**col));
        let conditions: Vec<(DimensionKey, Test<'_>)> =
            conditions.map(|(col, condition)| (*col, Test::of(condition))).collect();
        if conditions.is_empty() {
            return Vec::new();
        }
        let rows = self.rows_of_filter(sheet, filter).filter_map(|at| sheet.rows().at(at));
        let meets = |row: DimensionKey| {
            conditions.iter().all(|(col, test)| test.holds(self, sheet, CellKey { row, col: *col }))
        };
        let mut hidden: Vec<DimensionKey> = rows.filter(|row| !meets(*row)).collect();
        hidden.sort_unstable();
        hidden
    }

    /// Returns the values of a column in the rows that meet the conditions of the other columns.
    pub fn choices(&self, sheet: &Sheet, filter: &Filter, col: usize) -> Choices {
        let Some(col) = sheet.cols().at(col) else { return Choices::default() };
        let mut others = filter.clone();
        let own = others.conditions.remove(&col);
        let test = own.as_ref().map(Test::of);
        let left_out = self.left_out(sheet, &others);
        let rows = self.rows_of_filter(sheet, filter).filter_map(|at| sheet.rows().at(at));
        let mut values: BTreeMap<String, (Value, Choice)> = BTreeMap::new();
        let mut has_more = false;
        for row in rows.filter(|row| left_out.binary_search(row).is_err()) {
            let key = CellKey { row, col };
            let value = plain(self, sheet, key);
            if values.contains_key(&value) {
                continue;
            }
            if values.len() >= FILTER_CHOICES_MAX {
                has_more = true;
                break;
            }
            let chosen = test.as_ref().is_none_or(|test| test.holds(self, sheet, key));
            let choice = Choice { value: value.clone(), text: self.shown(sheet, key), chosen };
            values.insert(value, (self.of(sheet, key), choice));
        }
        let order = ValueOrder::of(sheet.locale());
        let mut values: Vec<(Value, Choice)> = values.into_values().collect();
        values.sort_by(|(one, _), (other, _)| order.compare(one, other));
        Choices { values: values.into_iter().map(|(_, choice)| choice).collect(), has_more }
    }
}

/// A condition that is ready to be applied to many cells.
enum Test<'a> {
    Values(&'a BTreeSet<String>),
    Except(&'a BTreeSet<String>),
    Contains(String),
    Between(f64, f64, bool),
    IsEmpty(bool),
}

impl Test<'_> {
    fn of(condition: &Condition) -> Test<'_> {
        match condition {
            Condition::Values(values) => Test::Values(values),
            Condition::Except(values) => Test::Except(values),
            Condition::Contains(text) => Test::Contains(text.to_lowercase()),
            Condition::Greater(number) => Test::Between(seen(*number), f64::INFINITY, false),
            Condition::Less(number) => Test::Between(f64::NEG_INFINITY, seen(*number), false),
            Condition::Between(one, other) => {
                Test::Between(seen(one.min(*other)), seen(one.max(*other)), true)
            }
            Condition::Empty => Test::IsEmpty(true),
            Condition::Filled => Test::IsEmpty(false),
        }
    }

    fn holds(&self, values: &Values, sheet: &Sheet, key: CellKey) -> bool {
        match self {
            Test::Values(chosen) => chosen.contains(&plain(values, sheet, key)),
            Test::Except(left_out) => !left_out.contains(&plain(values, sheet, key)),
            Test::Contains(text) => values.shown(sheet, key).to_lowercase().contains(text),
            Test::Between(from, to, with_ends) => match values.of(sheet, key) {
                Value::Number(number) if *with_ends => (*from..=*to).contains(&seen(number)),
                Value::Number(number) => *from < seen(number) && seen(number) < *to,
                _ => false,
            },
            Test::IsEmpty(empty) => plain(values, sheet, key).is_empty() == *empty,
        }
    }
}

/// Returns the value of a cell in a form that is the same in every country.
fn plain(values: &Values, sheet: &Sheet, key: CellKey) -> String {
    values.of(sheet, key).to_text(sheet.number_format(key), Origin::Computed)
}

/// Returns a number with the 15 digits that people see. So 0.1+0.2 is not greater than 0.3.
fn seen(number: f64) -> f64 {
    format::computed(number).parse().unwrap_or(number)
}

/// Reads the number or the date in a condition, as it is typed into cells.
pub fn read_limit(text: &str, context: &InputContext) -> Option<f64> {
    if let Typed::Number(number, _) = Typed::parse(text, context) { Some(number) } else { None }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::{Axis, CellRange, Position, SheetDocument};

    use super::*;

    fn at(name: &str) -> Position {
        Position::named(name).unwrap()
    }

    /// A table whose rows are filtered by one person.
    struct Fixture {
        document: SheetDocument,
        own: OwnFilters,
    }

    impl Fixture {
        fn new() -> Fixture {
            let mut document = SheetDocument::new(1).unwrap();
            let table = "What\tPrice\tDay\ntea\t3\t2026-01-05\nmilk\t2\t2026-01-06\ntea\t4\t2026-01-07\nbread\t\t2026-01-08";
            document.paste_text(FIRST_SHEET, CellRange::cell(at("A1")), table).unwrap();
            document.type_into(FIRST_SHEET, at("A7"), "below").unwrap();
            let mut fixture = Fixture { document, own: OwnFilters::new() };
            fixture.does(FilterChange::Toggle(Selection::cell(at("B2"))));
            fixture
        }

        fn does(&mut self, change: FilterChange) {
            let sheet = self.document.workbook().sheet(FIRST_SHEET).unwrap();
            let next = Values::default().refilter(sheet, change).unwrap();
            if let Some(action) = next.settle(sheet, &mut self.own) {
                self.document.act(FIRST_SHEET, &action).unwrap();
            }
            self.document.set_own_filters(&self.own);
        }

        /// The rows in view, from 1, of the first eight.
        fn seen(&self) -> Vec<usize> {
            let sheet = self.document.workbook().sheet(FIRST_SHEET).unwrap();
            sheet.rows().unfiltered(0..8).map(|row| row + 1).collect()
        }

        fn typed(&self, name: &str) -> String {
            let (workbook, Position { row, col }) = (self.document.workbook(), at(name));
            let sheet = workbook.sheet(FIRST_SHEET).unwrap();
            workbook.typed(sheet, sheet.key_at(row, col).unwrap())
        }
    }

    #[test]
    fn rows_that_meet_all_conditions_stay_in_view() {
        let mut fixture = Fixture::new();
        let day = read_limit("2026-01-05", &InputContext::default()).unwrap();
        for (col, condition, seen) in [
            (0, Condition::Values(["tea".to_owned()].into()), vec![1, 2, 4, 6, 7, 8]),
            (1, Condition::Greater(3.0), vec![1, 4, 6, 7, 8]),
            (0, Condition::Except(["tea".to_owned()].into()), vec![1, 6, 7, 8]),
            (1, Condition::Empty, vec![1, 5, 6, 7, 8]),
            (0, Condition::Contains("IL".into()), vec![1, 6, 7, 8]),
            (1, Condition::Between(3.0, 2.0), vec![1, 3, 6, 7, 8]),
            (2, Condition::Less(day + 1.0), vec![1, 6, 7, 8]),
        ] {
            fixture.does(FilterChange::Set(col, Some(condition.clone()), false));
            assert_eq!(fixture.seen(), seen, "{condition:?}");
        }
        fixture.does(FilterChange::ShowAll);
        assert_eq!(fixture.seen().len(), 8);
        fixture.document.type_into(FIRST_SHEET, at("B2"), "0.30000000000000004").unwrap();
        for (condition, seen) in [
            (Condition::Greater(0.3), vec![1, 3, 4, 6, 7, 8]),
            (Condition::Between(0.0, 0.3), vec![1, 2, 6, 7, 8]),
        ] {
            fixture.does(FilterChange::Set(1, Some(condition), false));
            assert_eq!(fixture.seen(), seen, "a rest of binary arithmetic does not count");
        }
    }

    #[test]
    fn the_values_of_a_column_are_offered_in_order_with_those_that_are_chosen() {
        let mut fixture = Fixture::new();
        fixture.does(FilterChange::Set(0, Some(Condition::Except(["milk".to_owned()].into())), false));
        let offered = |fixture: &Fixture, col| {
            let sheet = fixture.document.workbook().sheet(FIRST_SHEET).unwrap();
            let choices = Values::default().choices(sheet, &sheet.filter().unwrap().0, col);
            choices.values.into_iter().map(|one| (one.text, one.chosen)).collect::<Vec<_>>()
        };
        let texts = |texts: &[(&str, bool)]| -> Vec<(String, bool)> {
            texts.iter().map(|(text, chosen)| ((*text).to_owned(), *chosen)).collect()
        };
        assert_eq!(offered(&fixture, 0), texts(&[("bread", true), ("milk", false), ("tea", true)]));
        assert_eq!(offered(&fixture, 1), texts(&[("3", true), ("4", true), ("", true)]));
    }

    #[test]
    fn everybody_sees_a_shared_filter_and_new_rows_stay_until_it_is_applied_again() {
        let mut fixture = Fixture::new();
        fixture.does(FilterChange::Set(0, Some(Condition::Values(["tea".to_owned()].into())), true));
        let ben = |fixture: &Fixture| {
            let whole = fixture.document.document().encode_since(&Default::default()).unwrap();
            Fixture { document: SheetDocument::load(2, &whole).unwrap(), own: OwnFilters::new() }
        };
        assert_eq!(ben(&fixture).seen(), [1, 2, 4, 6, 7, 8]);
        fixture.document.type_into(FIRST_SHEET, at("A6"), "salt").unwrap();
        assert_eq!(ben(&fixture).seen(), [1, 2, 4, 6, 7, 8]);
        fixture.does(FilterChange::Again);
        assert_eq!(ben(&fixture).seen(), [1, 2, 4, 8], "all rows up to the first empty one");
        let mut other = ben(&fixture);
        other.does(FilterChange::Set(0, None, false));
        assert_eq!((other.seen().len(), ben(&other).seen()), (8, vec![1, 2, 4, 8]));
        fixture.does(FilterChange::Toggle(Selection::default()));
        assert_eq!(ben(&fixture).seen().len(), 8);
    }

    #[test]
    fn nothing_reaches_rows_that_a_filter_leaves_out() {
        let mut fixture = Fixture::new();
        fixture.does(FilterChange::Set(0, Some(Condition::Values(["tea".to_owned()].into())), false));
        let range = |from, to| CellRange::between(at(from), at(to));
        let sheet = fixture.document.workbook().sheet(FIRST_SHEET).unwrap();
        let summary = Values::default().summary(sheet, range("B2", "B5")).unwrap();
        assert_eq!((summary.sum, summary.count), (7.0, 2));
        let copied = fixture.document.copy(FIRST_SHEET, range("B2", "B5")).unwrap();
        fixture.document.paste(FIRST_SHEET, CellRange::cell(at("E2")), &copied).unwrap();
        assert_eq!(["E2", "E3", "E4", "E5"].map(|cell| fixture.typed(cell)), ["3", "", "4", ""]);
        fixture.document.autofill(FIRST_SHEET, range("E2", "E4"), range("E2", "E7"), false).unwrap();
        assert_eq!(["E3", "E5", "E6", "E7"].map(|cell| fixture.typed(cell)), ["", "", "5", "6"]);
        fixture.document.clear(FIRST_SHEET, range("A2", "B5")).unwrap();
        fixture.document.delete_dimension(FIRST_SHEET, Axis::Row, 1, 4).unwrap();
        fixture.does(FilterChange::ShowAll);
        assert_eq!(
            ["A1", "A2", "A3", "A5"].map(|cell| fixture.typed(cell)),
            ["What", "milk", "bread", "below"]
        );
    }
}
