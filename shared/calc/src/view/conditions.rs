//! Evaluates conditional formatting.

use std::collections::HashSet;
use std::sync::Arc;

use rustidocs_sheet::format::format_computed;
use rustidocs_sheet::style::rules::{RangeValues, SharedRangeValues, StoredRule, Test, Threshold};
use rustidocs_sheet::style::{blend, rgb};
use rustidocs_sheet::{CellKey, CellRange, Sheet, Style};

use super::rendered::DataBar;
use crate::value::{CalcValue, Values};

/// Returns a key that is identical for equal values. `None` for empty cells and errors.
fn comparison_key(value: &CalcValue) -> Option<String> {
    match value {
        CalcValue::Number(number) => Some(format_computed(*number)),
        // An apostrophe distinguishes the text 7 from the number.
        CalcValue::Text(text) if !text.is_empty() => Some(format!("'{}", text.to_lowercase())),
        CalcValue::Bool(value) => Some(format!("={value}")),
        _ => None,
    }
}

impl Values {
    /// Returns the style and data bar that the rules apply to a cell.
    pub(super) fn conditional_style(
        &self,
        sheet: &Sheet,
        key: CellKey,
        value: &CalcValue,
    ) -> (Style, Option<DataBar>) {
        let (mut style, mut bar) = (Style::default(), None);
        let Some((row, col)) = sheet.position(key).filter(|_| !sheet.rules().is_empty()) else {
            return (style, bar);
        };
        let here = sheet.rules().iter().filter(|stored| stored.range.contains((row, col)));
        let mut shown = None;
        let mut holds = |stored: &StoredRule| {
            let rule = &stored.rule;
            match (rule.test, value) {
                (Test::Formula, _) => {
                    // A formula that is the same in all columns is computed only in the first one.
                    let col = if stored.is_column_independent() { stored.range.first_col } else { col };
                    self.rule_result(sheet, stored, row, col) == Some(&CalcValue::Bool(true))
                }
                (_, value) if value.is_uncalculated() => false,
                (Test::Scale | Test::Bar, value) => matches!(value, CalcValue::Number(_)),
                (Test::Empty, CalcValue::Nothing) => true,
                (Test::Empty, CalcValue::Text(text)) => text.is_empty(),
                (_, CalcValue::Nothing) => false,
                (Test::Duplicate, value) => comparison_key(value)
                    .is_some_and(|value| self.duplicate_values(sheet, stored).repeated.contains(&value)),
                (Test::Contains, _) => {
                    rule.matches_substring(shown.get_or_insert_with(|| self.display_text(sheet, key)))
                }
                (_, CalcValue::Number(number)) => rule.matches_number(*number),
                (_, value) => rule.matches_text(&value.format_for_display(None, sheet.locale())),
            }
        };
        for stored in here.filter(|stored| holds(stored)) {
            match (stored.rule.test, value) {
                (Test::Scale, CalcValue::Number(number)) => {
                    style.fill = style.fill.or_else(|| self.scale_color(sheet, stored, *number))
                }
                (Test::Bar, CalcValue::Number(number)) => {
                    bar = bar.or_else(|| self.data_bar(sheet, stored, *number))
                }
                _ => {}
            }
            style.inherit_from(&stored.rule.style);
            if !stored.rule.is_open {
                break;
            }
        }
        (style, bar)
    }

    fn rule_result(&self, sheet: &Sheet, stored: &StoredRule, row: usize, col: usize) -> Option<&CalcValue> {
        self.rules.sheets.get(sheet.id())?.get(&(stored.id.clone(), sheet.key_at(row, col)?))
    }

    /// Returns the formula value for a color scale or data bar.
    fn rule_formula_value(&self, sheet: &Sheet, stored: &StoredRule) -> Option<f64> {
        match self.rule_result(sheet, stored, stored.range.first_row, stored.range.first_col)? {
            CalcValue::Number(number) => Some(*number),
            _ => None,
        }
    }

    /// Returns a number's color on a color scale.
    fn scale_color(&self, sheet: &Sheet, stored: &StoredRule, number: f64) -> Option<String> {
        let (all, own) = (self.duplicate_values(sheet, stored), self.rule_formula_value(sheet, stored));
        let stops = stored
            .rule
            .stops
            .iter()
            .map(|stop| Some((threshold(stop.at, &all.numbers, own)?, rgb(&stop.color)?)));
        let stops: Vec<(f64, [u8; 3])> = stops.collect::<Option<_>>()?;
        let [(low, one), (high, other)] =
            stops.windows(2).find(|two| number <= two[1].0).or(stops.windows(2).last())?
        else {
            return None;
        };
        Some(blend(
            *one,
            *other,
            if high > low { ((number - low) / (high - low)).clamp(0.0, 1.0) } else { 1.0 },
        ))
    }

    /// Returns the data bar for a number. The bar starts at 0 unless the rule specifies other bounds.
    fn data_bar(&self, sheet: &Sheet, stored: &StoredRule, number: f64) -> Option<DataBar> {
        let ([first, last], all) = (stored.rule.stops.first_chunk()?, self.duplicate_values(sheet, stored));
        let own = self.rule_formula_value(sheet, stored);
        let (low, high) = (threshold(first.at, &all.numbers, own)?, threshold(last.at, &all.numbers, own)?);
        let low = if first.at == Threshold::Percent(0.0) { low.min(0.0) } else { low };
        let high = if last.at == Threshold::Percent(100.0) { high.max(0.0) } else { high };
        let share = |number: f64| ((number - low) / (high - low)).clamp(0.0, 1.0);
        let (zero, own) = (share(0.0), share(number));
        let color = blend(if number < 0.0 { [255, 0, 0] } else { rgb(&first.color)? }, [255; 3], 0.25);
        (own != zero && own.is_finite()).then_some(DataBar { from: zero.min(own), to: zero.max(own), color })
    }

    /// Returns the duplicate values in a rule's range.
    fn duplicate_values(&self, sheet: &Sheet, stored: &StoredRule) -> SharedRangeValues {
        sheet
            .range_values_cache()
            .get_or_compute(stored.range, self.generation, || self.find_duplicates(sheet))
    }

    /// Finds duplicates for all of a sheet's rules in a single pass, so each additional rule adds little
    /// cost.
    fn find_duplicates(&self, sheet: &Sheet) -> Vec<(CellRange, SharedRangeValues)> {
        let ranges = sheet.duplicate_check_ranges(None, || self.filled_cells(sheet));
        let mut found: Vec<RangeValuesBuilder> =
            ranges.iter().map(|_| RangeValuesBuilder::default()).collect();
        let value =
            |key: CellKey| Some(self.cell_value(sheet, key)).filter(|value| *value != CalcValue::Nothing);
        if ranges.iter().map(CellRange::cell_count).fold(0, usize::saturating_add)
            <= sheet.filled_cell_count()
        {
            for (range, found) in ranges.iter().zip(&mut found) {
                let keys = range.positions().filter_map(|at| sheet.key_at(at.row, at.col));
                keys.filter_map(value).for_each(|value| found.add(&value));
            }
        } else {
            for key in self.filled_cells(sheet) {
                let Some(at) = sheet.position(key) else { continue };
                let mut here =
                    ranges.iter().zip(&mut found).filter(|(range, _)| range.contains(at)).peekable();
                let value = here.peek().and_then(|_| value(key));
                here.zip(value.iter().cycle()).for_each(|((_, found), value)| found.add(value));
            }
        }
        ranges.into_iter().zip(found).map(|(range, found)| (range, Arc::new(found.finish()))).collect()
    }
}

/// Collects a range's values and its duplicates.
#[derive(Default)]
struct RangeValuesBuilder {
    all: HashSet<String>,
    values: RangeValues,
    has_uncalculated: bool,
}

impl RangeValuesBuilder {
    fn add(&mut self, value: &CalcValue) {
        if let CalcValue::Number(number) = value {
            self.values.numbers.push(*number);
        }
        self.has_uncalculated |= value.is_uncalculated();
        self.values.repeated.extend(comparison_key(value).and_then(|value| self.all.replace(value)));
    }

    fn finish(mut self) -> RangeValues {
        // The minimum, the maximum and the percentiles are unknown.
        if self.has_uncalculated {
            self.values.numbers.clear();
        }
        self.values.numbers.sort_by(f64::total_cmp);
        self.values
    }
}

/// Resolves a threshold. `numbers` are the range's values in ascending order.
fn threshold(at: Threshold, numbers: &[f64], of_formula: Option<f64>) -> Option<f64> {
    let between = |low: &f64, high: &f64, share: f64| low + (high - low) * share;
    Some(match at {
        Threshold::Number(number) => number,
        Threshold::Formula => of_formula?,
        Threshold::Percent(percent) => between(numbers.first()?, numbers.last()?, percent / 100.0),
        Threshold::Percentile(percent) => {
            let place = (percent / 100.0).clamp(0.0, 1.0) * numbers.len().checked_sub(1)? as f64;
            between(numbers.get(place as usize)?, numbers.get(place.ceil() as usize)?, place.fract())
        }
    })
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::style::rules::Rule;
    use rustidocs_sheet::{InputContext, Position, SheetDocument};

    use super::*;

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    #[test]
    fn first_matching_rule_sets_the_style() {
        let mut document = SheetDocument::new(1).unwrap();
        let texts = ["5", "7.5", "10", "table", "Chair", "2026-03-01", "chair", "", "=1/0", "7.5"];
        let cells: Vec<_> = (0..).map(|row| Position { row, col: 0 }).zip(texts).collect();
        document.enter_inputs(FIRST_SHEET, &cells).unwrap();
        let column = CellRange::between(at("A1"), at("A10"));
        let mut found = |test, values: &[&str]| {
            let style = Style { bold: true, ..Style::default() };
            let rule = Rule::from_input(test, values, style, &InputContext::default())?;
            document.add_rule(FIRST_SHEET, column, &rule).unwrap();
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            let is_bold = |row: &usize| {
                let key = sheet.key_at(*row, 0).unwrap();
                Values::default().render(sheet, key).is_some_and(|look| look.bold)
            };
            let rows = (0..texts.len()).filter(is_bold).map(|row| row + 1).collect::<Vec<_>>();
            document.undo().unwrap();
            Some(rows)
        };
        assert_eq!(found(Test::Greater, &["7.5"]), Some(vec![3, 6]));
        assert_eq!(found(Test::AtLeast, &["10"]), Some(vec![3, 6]));
        assert_eq!(found(Test::AtMost, &["7.5"]), Some(vec![1, 2, 10]));
        assert_eq!(found(Test::Less, &["10"]), Some(vec![1, 2, 10]));
        assert_eq!(found(Test::Between, &["10", "7.5"]), Some(vec![2, 3, 10]));
        assert_eq!(found(Test::Equal, &["CHAIR"]), Some(vec![5, 7]));
        assert_eq!(found(Test::Equal, &["3/1/2026"]), Some(vec![6]));
        assert_eq!(found(Test::Other, &["5"]), Some(vec![2, 3, 4, 5, 6, 7, 10]));
        assert_eq!(found(Test::Contains, &["a"]), Some(vec![4, 5, 7]));
        assert_eq!(found(Test::Duplicate, &[]), Some(vec![2, 5, 7, 10]));
        assert_eq!(found(Test::Greater, &["many"]), None, "a comparison should require a number");
        assert_eq!(found(Test::Between, &["1"]), None);
    }

    #[test]
    fn cell_scan_limit_is_shared_by_all_formatting_rules() {
        use shared::limits::SHEET_REPEATED_CELLS_MAX;
        let mut document = SheetDocument::new(1).unwrap();
        let cells: Vec<_> = (0..4).map(|row| (Position { row, col: 0 }, "7")).collect();
        document.enter_inputs(FIRST_SHEET, &cells).unwrap();
        let rule = Rule { test: Test::Duplicate, ..Rule::default() };
        let columns = |last| CellRange::between(at("A1"), at(last));
        for last in ["A1048576", "A1048576", "B1048576"] {
            document.add_rule(FIRST_SHEET, columns(last), &rule).unwrap();
        }
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let values = Values::default().find_duplicates(sheet);
        assert_eq!(values.len(), 2, "identical ranges should be searched only once");
        assert!(values.iter().all(|(_, values)| values.repeated.contains("7")), "{values:?}");
        // Two of the ranges fit within the filled cell limit, but not the third.
        let key = sheet.key_at(0, 0).unwrap();
        let filled = || std::iter::repeat_n(key, SHEET_REPEATED_CELLS_MAX / 2);
        let searched = sheet.duplicate_check_ranges(Some(columns("C1048576")), filled);
        assert_eq!(searched, [columns("A1048576"), columns("B1048576")]);
    }

    #[test]
    fn concurrently_added_rules_are_both_kept() {
        let people = [1, 2].map(|client| SheetDocument::new(client).unwrap());
        let [mut ana, mut ben] = people;
        let rule = |fill: &str| {
            let style = Style { fill: Some(fill.into()), ..Style::default() };
            Rule::from_input(Test::Empty, &[], style, &InputContext::default()).unwrap()
        };
        let of_ana = ana.add_rule(FIRST_SHEET, CellRange::cell(at("A1")), &rule("#ff0000")).unwrap();
        let of_ben = ben.add_rule(FIRST_SHEET, CellRange::cell(at("A1")), &rule("#00ff00")).unwrap();
        for (person, edit) in [(&mut ana, of_ben), (&mut ben, of_ana)] {
            person.apply(&edit.updates.iter().map(|update| &update[..]).collect::<Vec<_>>());
        }
        let rules = |person: &SheetDocument| person.workbook().sheet(FIRST_SHEET).unwrap().rules().to_vec();
        assert_eq!(rules(&ana).len(), 2);
        assert_eq!(rules(&ana), rules(&ben));
        let first = rules(&ana)[0].id.clone();
        ana.remove_rule(FIRST_SHEET, &first).unwrap();
        assert_eq!(rules(&ana).len(), 1);
        ana.undo().unwrap();
        assert_eq!(rules(&ana), rules(&ben));
    }
}
