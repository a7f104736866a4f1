//! Computes the rows that a filter excludes and the values listed in its menu.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;
use std::sync::Arc;

use foldhash::fast::FixedState;
use rustidocs_sheet::exchange::plain::NumberOrigin;
use rustidocs_sheet::{
    CellInput, CellKey, Condition, DimensionKey, Filter, InputContext, PersonalFilter, PersonalFilters,
    Selection, Sheet, SheetAction, format,
};
use shared::limits::FILTER_CHOICES_MAX;

use super::region::Region;
use super::sort::ValueOrder;
use crate::value::{CalcValue, Values};

/// Maximum number of individual cell lookups when searching for a table's last row.
const LOOKED_UP_MAX: usize = 200_000;

/// A user's change to a filter.
#[derive(Debug, Clone, PartialEq)]
pub enum FilterChange {
    /// Adds a filter to the table that contains these cells, or removes the current filter.
    Toggle(Selection),
    /// Sets the condition for the column at this index. If the flag is true, the filter is shared.
    Set(usize, Option<Condition>, bool),
    /// Reapplies the conditions, including to new and changed rows.
    Again,
    /// Shows all rows, keeping the filter but clearing its conditions.
    ShowAll,
}

/// A replacement filter, or the removal of the filter.
#[derive(Debug, Clone, PartialEq)]
pub enum FilterUpdate {
    /// A personal filter, which applies only to one user.
    Own(Option<Arc<PersonalFilter>>),
    /// A shared filter, which applies to all users. Clears the user's personal filter.
    Shared(SheetAction),
}

/// The values offered for filtering a column.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Choices {
    /// The values, in order.
    pub values: Vec<Choice>,
    /// True if the column has more values than are listed.
    pub has_more: bool,
}

/// One value of a column.
#[derive(Debug, Clone, PartialEq)]
pub struct Choice {
    /// The locale-independent value used in conditions.
    pub value: String,
    /// The displayed text.
    pub text: String,
    /// True if rows with this value pass the filter.
    pub chosen: bool,
}

impl FilterUpdate {
    /// Stores the personal filter. Returns the action that updates the shared filter, if one is needed.
    pub fn apply(self, sheet: &Sheet, own: &mut PersonalFilters) -> Option<SheetAction> {
        match self {
            FilterUpdate::Own(Some(filter)) => drop(own.insert(sheet.id().clone(), filter)),
            FilterUpdate::Own(None) => drop(own.remove(sheet.id())),
            FilterUpdate::Shared(action) => {
                own.remove(sheet.id());
                return Some(action);
            }
        }
        None
    }
}

impl Values {
    /// Changes the filter that a user sees. Returns `None` if there is no table to filter.
    pub fn update_filter(&self, sheet: &Sheet, change: FilterChange) -> Option<FilterUpdate> {
        let (mut filter, is_own) = match (sheet.filter(), &change) {
            (Some((_, true)), FilterChange::Toggle(_)) => return Some(FilterUpdate::Own(None)),
            (Some((_, false)), FilterChange::Toggle(_)) => {
                return Some(FilterUpdate::Shared(SheetAction::Filter(None, Vec::new())));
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
        let hidden = self.excluded_rows(sheet, &filter);
        Some(if for_all {
            FilterUpdate::Shared(SheetAction::Filter(Some(filter), hidden))
        } else {
            FilterUpdate::Own(Some(Arc::new(PersonalFilter { filter, hidden: hidden.into() })))
        })
    }

    /// Returns the rows below a filter's header, up to the first empty row.
    pub fn filter_body_rows(&self, sheet: &Sheet, filter: &Filter) -> Range<usize> {
        let Some((header, cols)) = filter.bounds(sheet) else { return 0..0 };
        let is_filled =
            |key: CellKey| sheet.cell(key).is_some() || self.formula_value(sheet.id(), key).is_some();
        let is_inside = |key: &CellKey| sheet.cols().position(key.col).is_some_and(|col| cols.contains(&col));
        let (mut looked_up, mut filled_rows) = (0, None);
        let has_content = |row: &usize| {
            let Some(line) = sheet.rows().at(*row) else { return false };
            if looked_up > LOOKED_UP_MAX {
                // For a wide, nearly empty table, scanning the filled cells once is faster.
                let rows = filled_rows.get_or_insert_with(|| -> HashSet<DimensionKey, FixedState> {
                    self.filled_cells(sheet).filter(is_inside).map(|key| key.row).collect()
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
    fn excluded_rows(&self, sheet: &Sheet, filter: &Filter) -> Vec<DimensionKey> {
        let Some((_, cols)) = filter.bounds(sheet) else { return Vec::new() };
        // A condition on a column outside the table has no filter button. This happens if the column was
        // deleted or two users created filters concurrently.
        let is_inside = |col: DimensionKey| sheet.cols().position(col).is_some_and(|at| cols.contains(&at));
        let conditions = filter.conditions.iter().filter(|(col, _)| is_inside(**col));
        let conditions: Vec<(DimensionKey, Predicate<'_>)> =
            conditions.map(|(col, condition)| (*col, Predicate::from_condition(condition))).collect();
        if conditions.is_empty() {
            return Vec::new();
        }
        let rows = self.filter_body_rows(sheet, filter).filter_map(|at| sheet.rows().at(at));
        let meets = |row: DimensionKey| {
            conditions.iter().all(|(col, test)| test.matches(self, sheet, CellKey { row, col: *col }))
        };
        let mut hidden: Vec<DimensionKey> = rows.filter(|row| !meets(*row)).collect();
        hidden.sort_unstable();
        hidden
    }

    /// Returns the values in a column, skipping rows that are filtered out by conditions on other columns.
    pub fn filter_choices(&self, sheet: &Sheet, filter: &Filter, col: usize) -> Choices {
        let Some(col) = sheet.cols().at(col) else { return Choices::default() };
        let mut others = filter.clone();
        let own = others.conditions.remove(&col);
        let test = own.as_ref().map(Predicate::from_condition);
        let left_out = self.excluded_rows(sheet, &others);
        let rows = self.filter_body_rows(sheet, filter).filter_map(|at| sheet.rows().at(at));
        let mut values: BTreeMap<String, (CalcValue, Choice)> = BTreeMap::new();
        let mut has_more = false;
        for row in rows.filter(|row| left_out.binary_search(row).is_err()) {
            let key = CellKey { row, col };
            let value = canonical_text(self, sheet, key);
            if values.contains_key(&value) {
                continue;
            }
            if values.len() >= FILTER_CHOICES_MAX {
                has_more = true;
                break;
            }
            let chosen = test.as_ref().is_none_or(|test| test.matches(self, sheet, key));
            let choice = Choice { value: value.clone(), text: self.display_text(sheet, key), chosen };
            values.insert(value, (self.cell_value(sheet, key), choice));
        }
        let order = ValueOrder::for_locale(sheet.locale());
        let mut values: Vec<(CalcValue, Choice)> = values.into_values().collect();
        values.sort_by(|(one, _), (other, _)| order.compare(one, other));
        Choices { values: values.into_iter().map(|(_, choice)| choice).collect(), has_more }
    }
}

/// A condition compiled for matching many cells.
enum Predicate<'a> {
    Values(&'a BTreeSet<String>),
    Except(&'a BTreeSet<String>),
    Contains(String),
    Between(f64, f64, bool),
    IsEmpty(bool),
}

impl Predicate<'_> {
    fn from_condition(condition: &Condition) -> Predicate<'_> {
        match condition {
            Condition::Values(values) => Predicate::Values(values),
            Condition::Except(values) => Predicate::Except(values),
            Condition::Contains(text) => Predicate::Contains(text.to_lowercase()),
            Condition::Greater(number) => Predicate::Between(round_to_display(*number), f64::INFINITY, false),
            Condition::Less(number) => {
                Predicate::Between(f64::NEG_INFINITY, round_to_display(*number), false)
            }
            Condition::Between(one, other) => {
                Predicate::Between(round_to_display(one.min(*other)), round_to_display(one.max(*other)), true)
            }
            Condition::Empty => Predicate::IsEmpty(true),
            Condition::Filled => Predicate::IsEmpty(false),
        }
    }

    fn matches(&self, values: &Values, sheet: &Sheet, key: CellKey) -> bool {
        match self {
            Predicate::Values(chosen) => chosen.contains(&canonical_text(values, sheet, key)),
            Predicate::Except(left_out) => !left_out.contains(&canonical_text(values, sheet, key)),
            Predicate::Contains(text) => values.display_text(sheet, key).to_lowercase().contains(text),
            Predicate::Between(from, to, with_ends) => match values.cell_value(sheet, key) {
                CalcValue::Number(number) if *with_ends => (*from..=*to).contains(&round_to_display(number)),
                CalcValue::Number(number) => {
                    *from < round_to_display(number) && round_to_display(number) < *to
                }
                _ => false,
            },
            Predicate::IsEmpty(empty) => canonical_text(values, sheet, key).is_empty() == *empty,
        }
    }
}

/// Returns a cell's value in locale-independent form.
fn canonical_text(values: &Values, sheet: &Sheet, key: CellKey) -> String {
    values.cell_value(sheet, key).to_text(sheet.number_format(key), NumberOrigin::Computed)
}

/// Rounds to the 15 displayed digits, so that 0.1+0.2 is not greater than 0.3.
fn round_to_display(number: f64) -> f64 {
    format::format_computed(number).parse().unwrap_or(number)
}

/// Parses the number or date in a condition, using the same rules as for cell input.
pub fn parse_limit(text: &str, context: &InputContext) -> Option<f64> {
    if let CellInput::Number(number, _) = CellInput::parse(text, context) { Some(number) } else { None }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::{Axis, CellRange, Position, SheetDocument};

    use super::*;

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    /// A table filtered by one user.
    struct Fixture {
        document: SheetDocument,
        own: PersonalFilters,
    }

    impl Fixture {
        fn new() -> Fixture {
            let mut document = SheetDocument::new(1).unwrap();
            let table = "What\tPrice\tDay\ntea\t3\t2026-01-05\nmilk\t2\t2026-01-06\ntea\t4\t2026-01-07\nbread\t\t2026-01-08";
            document.paste_text(FIRST_SHEET, CellRange::cell(at("A1")), table).unwrap();
            document.enter_input(FIRST_SHEET, at("A7"), "below").unwrap();
            let mut fixture = Fixture { document, own: PersonalFilters::new() };
            fixture.change_filter(FilterChange::Toggle(Selection::cell(at("B2"))));
            fixture
        }

        fn change_filter(&mut self, change: FilterChange) {
            let sheet = self.document.workbook().sheet(FIRST_SHEET).unwrap();
            let next = Values::default().update_filter(sheet, change).unwrap();
            if let Some(action) = next.apply(sheet, &mut self.own) {
                self.document.apply_action(FIRST_SHEET, &action).unwrap();
            }
            self.document.set_personal_filters(&self.own);
        }

        /// Returns the one-based numbers of the visible rows among the first eight.
        fn visible_rows(&self) -> Vec<usize> {
            let sheet = self.document.workbook().sheet(FIRST_SHEET).unwrap();
            sheet.rows().unfiltered_positions(0..8).map(|row| row + 1).collect()
        }

        fn input_text(&self, name: &str) -> String {
            let (workbook, Position { row, col }) = (self.document.workbook(), at(name));
            let sheet = workbook.sheet(FIRST_SHEET).unwrap();
            workbook.input_text(sheet, sheet.key_at(row, col).unwrap())
        }
    }

    #[test]
    fn rows_matching_all_conditions_stay_visible() {
        let mut fixture = Fixture::new();
        let day = parse_limit("2026-01-05", &InputContext::default()).unwrap();
        for (col, condition, seen) in [
            (0, Condition::Values(["tea".to_owned()].into()), vec![1, 2, 4, 6, 7, 8]),
            (1, Condition::Greater(3.0), vec![1, 4, 6, 7, 8]),
            (0, Condition::Except(["tea".to_owned()].into()), vec![1, 6, 7, 8]),
            (1, Condition::Empty, vec![1, 5, 6, 7, 8]),
            (0, Condition::Contains("IL".into()), vec![1, 6, 7, 8]),
            (1, Condition::Between(3.0, 2.0), vec![1, 3, 6, 7, 8]),
            (2, Condition::Less(day + 1.0), vec![1, 6, 7, 8]),
        ] {
            fixture.change_filter(FilterChange::Set(col, Some(condition.clone()), false));
            assert_eq!(fixture.visible_rows(), seen, "{condition:?}");
        }
        fixture.change_filter(FilterChange::ShowAll);
        assert_eq!(fixture.visible_rows().len(), 8);
        fixture.document.enter_input(FIRST_SHEET, at("B2"), "0.30000000000000004").unwrap();
        for (condition, seen) in [
            (Condition::Greater(0.3), vec![1, 3, 4, 6, 7, 8]),
            (Condition::Between(0.0, 0.3), vec![1, 2, 6, 7, 8]),
        ] {
            fixture.change_filter(FilterChange::Set(1, Some(condition), false));
            assert_eq!(fixture.visible_rows(), seen, "floating-point rounding errors should be ignored");
        }
    }

    #[test]
    fn column_values_are_listed_in_order_with_selection_state() {
        let mut fixture = Fixture::new();
        fixture.change_filter(FilterChange::Set(
            0,
            Some(Condition::Except(["milk".to_owned()].into())),
            false,
        ));
        let offered = |fixture: &Fixture, col| {
            let sheet = fixture.document.workbook().sheet(FIRST_SHEET).unwrap();
            let choices = Values::default().filter_choices(sheet, &sheet.filter().unwrap().0, col);
            choices.values.into_iter().map(|one| (one.text, one.chosen)).collect::<Vec<_>>()
        };
        let texts = |texts: &[(&str, bool)]| -> Vec<(String, bool)> {
            texts.iter().map(|(text, chosen)| ((*text).to_owned(), *chosen)).collect()
        };
        assert_eq!(offered(&fixture, 0), texts(&[("bread", true), ("milk", false), ("tea", true)]));
        assert_eq!(offered(&fixture, 1), texts(&[("3", true), ("4", true), ("", true)]));
    }

    #[test]
    fn shared_filter_shows_new_rows_until_reapplied() {
        let mut fixture = Fixture::new();
        fixture.change_filter(FilterChange::Set(0, Some(Condition::Values(["tea".to_owned()].into())), true));
        let ben = |fixture: &Fixture| {
            let whole = fixture.document.document().encode_since(&Default::default()).unwrap();
            Fixture { document: SheetDocument::load(2, &whole).unwrap(), own: PersonalFilters::new() }
        };
        assert_eq!(ben(&fixture).visible_rows(), [1, 2, 4, 6, 7, 8]);
        fixture.document.enter_input(FIRST_SHEET, at("A6"), "salt").unwrap();
        assert_eq!(ben(&fixture).visible_rows(), [1, 2, 4, 6, 7, 8]);
        fixture.change_filter(FilterChange::Again);
        assert_eq!(
            ben(&fixture).visible_rows(),
            [1, 2, 4, 8],
            "the filter should extend to the first empty row"
        );
        let mut other = ben(&fixture);
        other.change_filter(FilterChange::Set(0, None, false));
        assert_eq!((other.visible_rows().len(), ben(&other).visible_rows()), (8, vec![1, 2, 4, 8]));
        fixture.change_filter(FilterChange::Toggle(Selection::default()));
        assert_eq!(ben(&fixture).visible_rows().len(), 8);
    }

    #[test]
    fn edits_skip_rows_hidden_by_a_filter() {
        let mut fixture = Fixture::new();
        fixture.change_filter(FilterChange::Set(
            0,
            Some(Condition::Values(["tea".to_owned()].into())),
            false,
        ));
        let range = |from, to| CellRange::between(at(from), at(to));
        let sheet = fixture.document.workbook().sheet(FIRST_SHEET).unwrap();
        let summary = Values::default().summary(sheet, range("B2", "B5")).unwrap();
        assert_eq!((summary.sum, summary.count), (7.0, 2));
        let copied = fixture.document.copy(FIRST_SHEET, range("B2", "B5")).unwrap();
        fixture.document.paste(FIRST_SHEET, CellRange::cell(at("E2")), &copied).unwrap();
        assert_eq!(["E2", "E3", "E4", "E5"].map(|cell| fixture.input_text(cell)), ["3", "", "4", ""]);
        fixture.document.autofill(FIRST_SHEET, range("E2", "E4"), range("E2", "E7"), false).unwrap();
        assert_eq!(["E3", "E5", "E6", "E7"].map(|cell| fixture.input_text(cell)), ["", "", "5", "6"]);
        fixture.document.clear(FIRST_SHEET, range("A2", "B5")).unwrap();
        fixture.document.delete_dimension(FIRST_SHEET, Axis::Row, 1, 4).unwrap();
        fixture.change_filter(FilterChange::ShowAll);
        assert_eq!(
            ["A1", "A2", "A3", "A5"].map(|cell| fixture.input_text(cell)),
            ["What", "milk", "bread", "below"]
        );
    }
}
