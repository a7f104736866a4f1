//! Conditional formats: styles that cells get while their values fulfil a condition.
//!
//! A rule is an entry of its own among the styles of the sheet, with the key `if/<id>`. So two people can add
//! and remove rules at the same time.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use shared::limits::{RULE_BYTES_MAX, SHEET_REPEATED_CELLS_MAX};
use ts_rs::TS;
use utoipa::ToSchema;

use super::Style;
use crate::entry::{InputContext, Typed};
use crate::formula::convert::replace_references;
use crate::formula::stored::{self, StoredPart};
use crate::grid::anchor::SLOT;
use crate::grid::cell_map::CellKey;
use crate::{Axis, CellRange, Position, Sheet, Workbook, format, formula};

/// Start of the keys of rules.
pub(crate) const KEY: &str = "if/";

/// A rule of conditional formats.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Rule {
    /// The condition.
    #[serde(rename = "t")]
    pub test: Test,
    /// The values of the condition, as many as it [needs](Test::values).
    #[serde(rename = "v", default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<Operand>,
    /// The style of cells that fulfil the condition. Letters, colours, borders and the number format count.
    #[serde(rename = "s", default)]
    pub style: Style,
    /// The ends of a colour scale or of bars, and the middle of a scale that has one.
    #[serde(rename = "p", default, skip_serializing_if = "Vec::is_empty")]
    pub stops: Vec<Stop>,
    /// True if weaker rules add to its style where it holds.
    #[serde(rename = "w", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_open: bool,
}

/// A number of a colour scale or of bars, with its colour.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Stop {
    /// The number.
    pub at: Threshold,
    /// Its colour, `#rrggbb`.
    pub color: String,
}

/// A number that may depend on all numbers of a range.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Threshold {
    /// This number.
    Number(f64),
    /// So many percent of the way from the least to the greatest number.
    Percent(f64),
    /// The number below which so many percent of the others lie.
    Percentile(f64),
    /// The value of the rule's formula.
    Formula,
}

/// The formula of a rule, and the cells for which it is computed.
#[derive(Debug, Clone, PartialEq)]
pub struct RuleFormula {
    /// The formula of the first cell, in stored form.
    pub stored: String,
    /// The cells. They are one column if the formula is the same in all columns.
    pub cells: CellRange,
    /// True if it gives a number of a scale or of bars, and not a condition.
    pub is_number: bool,
}

/// A condition for the value of a cell.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Test {
    /// A number above another one.
    #[default]
    Greater,
    /// A number above another one, or the same.
    AtLeast,
    /// A number below another one.
    Less,
    /// A number below another one, or the same.
    AtMost,
    /// A number between two others, including both.
    Between,
    /// An equal value. Upper and lower case are the same.
    Equal,
    /// Another value.
    Other,
    /// The cell shows this text somewhere.
    Contains,
    /// The cell is empty.
    Empty,
    /// Several cells of the range have this value.
    Duplicate,
    /// A formula is true. It is written for the first cell of the range.
    Formula,
    /// A number gets a colour that shows how great it is.
    Scale,
    /// A number gets a bar that shows how great it is.
    Bar,
}

/// A value of a condition.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Operand {
    /// A number, a date or a time.
    Number(f64),
    /// Anything else.
    Text(String),
}

/// A rule in the document.
#[derive(Debug, Clone, PartialEq)]
pub struct StoredRule {
    /// Its id.
    pub id: Arc<str>,
    /// Its current range.
    pub range: CellRange,
    /// The rule.
    pub rule: Rule,
}

/// A rule as the document has it. The range is given by its corners.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Entry {
    /// Two corners: `<row>:<col>,<row>:<col>`.
    #[serde(rename = "a")]
    pub(crate) range: String,
    /// Number that orders the rules. Of several rules that hold, the first one counts.
    #[serde(rename = "o", default)]
    pub(crate) order: f64,
    #[serde(flatten)]
    pub(crate) rule: Rule,
}

/// What rules need to know about all values of a range.
#[derive(Debug, Default)]
pub struct RangeValues {
    /// The values that several cells have, as texts that are equal if the values are.
    pub repeated: HashSet<String>,
    /// The numbers, in rising order.
    pub numbers: Vec<f64>,
}

/// The values of a range, shared by its cells.
pub type Repeated = Arc<RangeValues>;

/// Repeated values by the range of their rules.
pub type RepeatedByRange = Vec<(CellRange, Repeated)>;

/// Repeated values with the number of the calculation to which they belong. They are forgotten when a cell
/// changes.
#[derive(Debug, Default)]
pub struct RepeatedValues(Mutex<Option<(u64, RepeatedByRange)>>);

/// A rule with its corners, for the workbook.
#[derive(Debug, Clone)]
pub(crate) struct Kept {
    pub(crate) corners: (CellKey, CellKey),
    pub(crate) order: f64,
    pub(crate) rule: Rule,
}

impl Test {
    /// All conditions, in the order of a menu.
    pub const ALL: [Test; 13] = [
        Test::Greater,
        Test::AtLeast,
        Test::Less,
        Test::AtMost,
        Test::Between,
        Test::Equal,
        Test::Other,
        Test::Contains,
        Test::Empty,
        Test::Duplicate,
        Test::Formula,
        Test::Scale,
        Test::Bar,
    ];

    /// Returns true if the look of a cell depends on the values of all cells of the range.
    pub fn compares_cells(self) -> bool {
        matches!(self, Test::Duplicate | Test::Scale | Test::Bar)
    }

    /// Returns the number of values that the condition needs.
    pub fn values(self) -> usize {
        match self {
            Test::Between => 2,
            Test::Greater | Test::AtLeast | Test::Less | Test::AtMost => 1,
            Test::Equal | Test::Other | Test::Contains | Test::Formula => 1,
            Test::Empty | Test::Duplicate | Test::Scale | Test::Bar => 0,
        }
    }
}

impl Operand {
    /// Reads a value as if it were typed into a cell.
    pub fn typed(text: &str, context: &InputContext) -> Operand {
        match Typed::parse(text, context) {
            Typed::Number(number, _) => Operand::Number(number),
            _ => Operand::Text(text.trim().to_owned()),
        }
    }
}

impl Rule {
    /// Makes a rule from typed values. `None` if a value is missing, or if a comparison has no number.
    pub fn typed(test: Test, values: &[&str], style: Style, context: &InputContext) -> Option<Rule> {
        let values = values.iter().take(test.values()).map(|text| match test {
            Test::Contains => Operand::Text((*text).to_owned()),
            Test::Formula if !text.trim().is_empty() => {
                Operand::Text(format!("={}", text.trim().trim_start_matches('=')))
            }
            _ => Operand::typed(text, context),
        });
        let mut rule = Rule { test, values: values.collect(), style, ..Rule::default() };
        if matches!(test, Test::Scale | Test::Bar) {
            let color = std::mem::take(&mut rule.style).fill?;
            let low = if test == Test::Bar { color.clone() } else { "#ffffff".to_owned() };
            rule.stops = vec![
                Stop { at: Threshold::Percent(0.0), color: low },
                Stop { at: Threshold::Percent(100.0), color },
            ];
            rule.is_open = true;
        }
        rule.is_complete().then_some(rule)
    }

    /// Returns its formula: that of its condition, or that of one number of a scale or of bars.
    pub fn formula(&self) -> Option<&str> {
        match (self.test, &self.values[..]) {
            (Test::Formula | Test::Scale | Test::Bar, [Operand::Text(formula)]) => Some(formula),
            _ => None,
        }
    }

    /// Returns the colour that stands for the rule in a list.
    pub fn swatch(&self) -> Option<String> {
        self.stops.last().map(|stop| stop.color.clone()).or_else(|| self.style.fill.clone())
    }

    /// Returns true if the condition has all its values, in the right form.
    pub fn is_complete(&self) -> bool {
        let is_usable = |value: &Operand| match (self.test, value) {
            (Test::Greater | Test::AtLeast | Test::Less | Test::AtMost | Test::Between, value) => {
                matches!(value, Operand::Number(_))
            }
            (_, Operand::Text(text)) => !text.is_empty(),
            (_, Operand::Number(_)) => true,
        };
        let stops = match self.test {
            Test::Scale => 2..=3,
            Test::Bar => 2..=2,
            _ => 0..=0,
        };
        stops.contains(&self.stops.len())
            && self.values.len()
                == self.test.values() + self.stops.iter().filter(|it| it.at == Threshold::Formula).count()
            && self.values.iter().all(is_usable)
    }

    /// Returns true if a number fulfils the condition. Numbers are equal if their first 15 digits are.
    pub fn holds_for_number(&self, number: f64) -> bool {
        let to = |value: &Operand| match value {
            Operand::Number(other) if format::computed(*other) == format::computed(number) => {
                Some(Ordering::Equal)
            }
            Operand::Number(other) => number.partial_cmp(other),
            Operand::Text(_) => None,
        };
        match (self.test, &self.values[..]) {
            (Test::Greater, [than]) => to(than) == Some(Ordering::Greater),
            (Test::AtLeast, [least]) => to(least).is_some_and(Ordering::is_ge),
            (Test::AtMost, [most]) => to(most).is_some_and(Ordering::is_le),
            (Test::Less, [than]) => to(than) == Some(Ordering::Less),
            (Test::Equal, [value]) => to(value) == Some(Ordering::Equal),
            (Test::Other, [value]) => to(value) != Some(Ordering::Equal),
            (Test::Between, [one, other]) => {
                let (one, other) = (to(one), to(other));
                one == Some(Ordering::Equal)
                    || other == Some(Ordering::Equal)
                    || one.is_some() && other.is_some() && one != other
            }
            _ => false,
        }
    }

    /// Returns true if a text, a truth value or an error fulfils the condition.
    pub fn holds_for_text(&self, text: &str) -> bool {
        let is = |value: &Operand| matches!(value, Operand::Text(other) if other.to_lowercase() == text.to_lowercase());
        match (self.test, &self.values[..]) {
            (Test::Equal, [value]) => is(value),
            (Test::Other, [value]) => !is(value),
            _ => false,
        }
    }

    /// Returns true if the condition is that cells show a text, and this one has it.
    pub fn is_contained_in(&self, shown: &str) -> bool {
        match (self.test, &self.values[..]) {
            (Test::Contains, [Operand::Text(words)]) => shown.to_lowercase().contains(&words.to_lowercase()),
            _ => false,
        }
    }
}

impl Entry {
    pub(crate) fn from_json(json: &str) -> Option<Entry> {
        if json.len() > RULE_BYTES_MAX {
            return None;
        }
        serde_json::from_str(json).ok().filter(|entry: &Entry| entry.rule.is_complete())
    }
}

impl RepeatedValues {
    /// Returns the repeated values of a range. `find` finds those of all ranges, if they are not known.
    pub fn of(&self, range: CellRange, calculation: u64, find: impl FnOnce() -> RepeatedByRange) -> Repeated {
        let mut kept = self.0.lock();
        if !matches!(&*kept, Some((known, _)) if *known == calculation) {
            *kept = Some((calculation, find()));
        }
        let mut known = kept.iter().flat_map(|(_, known)| known);
        known.find(|(other, _)| *other == range).map(|(_, values)| values.clone()).unwrap_or_default()
    }
}

impl Sheet {
    /// Returns the ranges in which rules search for repeated values, each once. Together they have at most
    /// [`SHEET_REPEATED_CELLS_MAX`] filled cells. `filled` returns all filled cells of the sheet, and `new`
    /// is the range of one more rule.
    pub fn searched_ranges<K: Iterator<Item = CellKey>>(
        &self,
        new: Option<CellRange>,
        filled: impl Fn() -> K,
    ) -> Vec<CellRange> {
        let rules = self.rules().iter().filter(|stored| stored.rule.test.compares_cells());
        let mut ranges: Vec<CellRange> = Vec::new();
        for range in rules.map(|stored| stored.range).chain(new) {
            if !ranges.contains(&range) {
                ranges.push(range);
            }
        }
        let all = filled().count();
        let mut counts: Vec<usize> = ranges.iter().map(|range| range.cells().min(all)).collect();
        if counts.iter().sum::<usize>() > SHEET_REPEATED_CELLS_MAX {
            counts.fill(0);
            for at in filled().filter_map(|key| self.position(key)) {
                for (range, count) in ranges.iter().zip(&mut counts) {
                    *count += usize::from(range.contains(at));
                }
            }
        }
        let mut room = SHEET_REPEATED_CELLS_MAX;
        let fitting = ranges.into_iter().zip(counts).filter(|(_, count)| {
            let left = room.checked_sub(*count);
            room = left.unwrap_or(room);
            left.is_some()
        });
        fitting.map(|(range, _)| range).collect()
    }
}

/// A copy finds the values anew.
impl Clone for RepeatedValues {
    fn clone(&self) -> RepeatedValues {
        RepeatedValues::default()
    }
}

impl StoredRule {
    /// Returns the values of the condition as texts, in the number format of the first cell.
    pub fn shown_values(&self, workbook: &Workbook, sheet: &Sheet) -> Vec<String> {
        if let Some(RuleFormula { stored, .. }) = self.formula(sheet) {
            return vec![formula::show(&stored, workbook, Some(sheet.id()))];
        }
        let key = sheet.key_at(self.range.first_row, self.range.first_col);
        let code = key.and_then(|key| sheet.number_format(key));
        let text = |value: &Operand| match value {
            Operand::Number(number) => format::show(*number, code, sheet.locale()),
            Operand::Text(text) => text.clone(),
        };
        self.rule.values.iter().map(text).collect()
    }

    /// Returns its formula, if it has one. Of a long range, the cells far behind the last content are left
    /// out.
    pub fn formula(&self, sheet: &Sheet) -> Option<RuleFormula> {
        let (kept, range) = (self.rule.formula()?, self.range);
        let stored = without_offsets(kept, sheet, Position { row: range.first_row, col: range.first_col });
        if self.rule.test != Test::Formula {
            let first = Position { row: range.first_row, col: range.first_col };
            return Some(RuleFormula { stored, cells: CellRange::cell(first), is_number: true });
        }
        // The steps spare most edits a new start of the engine.
        let (rows, cols) = sheet.used();
        let end = |used: usize, step: usize, first: usize, last: usize| {
            last.min((used.max(first) / step + 2) * step)
        };
        let last_col = if self.is_same_in_columns() {
            range.first_col
        } else {
            end(cols, 16, range.first_col, range.last_col)
        };
        let last_row = end(rows, 256, range.first_row, range.last_row);
        Some(RuleFormula { stored, cells: CellRange { last_row, last_col, ..range }, is_number: false })
    }

    /// Returns true if its formula has the same value in all columns of a row.
    pub fn is_same_in_columns(&self) -> bool {
        let [Operand::Text(kept)] = &self.rule.values[..] else { return false };
        let mut is_same = !kept.to_ascii_uppercase().contains("COLUMN(") && !kept.contains('@');
        map_parts(kept, |part, axis, _| {
            is_same &= axis == Axis::Row || part.absolute;
            None
        });
        is_same
    }

    /// Returns true if the rule is for this cell.
    pub fn is_for(&self, at: Position) -> bool {
        self.range.contains((at.row, at.col))
    }
}

/// Stands in a rule's formula in the place of an id, before a distance from the first cell of its range.
const OFFSET: char = '~';

/// Returns the stored formula of a range's first cell as a rule keeps it. Rows without `$` become distances
/// from that cell, and so does its own column. Their ids would follow when rows are sorted or deleted.
pub(crate) fn with_offsets(stored: &str, sheet: &Sheet, first: Position) -> String {
    let with_rows = replace_references(stored, |reference| {
        let [one, other] = reference.rows().filter(|_| reference.sheet.is_none())?;
        let (rows, absolute) = (sheet.rows(), reference.absolute_rows());
        let lines = rows.resolve(one, other, reference.column()).filter(|_| absolute != [true; 2])?;
        let anchor = |end: usize| {
            let at = rows.position(lines[end])?;
            let offset = format!("{OFFSET}{}", at as isize - first.row as isize);
            Some(if absolute[end] { rows.id(rows.slot_at(at)?).into_owned() } else { offset })
        };
        Some(reference.with_rows(&anchor(0)?, &anchor(1)?).to_text())
    });
    map_parts(with_rows.as_deref().unwrap_or(stored), |part, axis, into| {
        let is_relative = axis == Axis::Col && !part.absolute && into.is_none();
        (is_relative && sheet.cols().line(part.id) == sheet.cols().at(first.col))
            .then(|| format!("{OFFSET}0"))
    })
}

/// The inverse of [`with_offsets`].
fn without_offsets(kept: &str, sheet: &Sheet, first: Position) -> String {
    let slot = |axis, id: &str| {
        let (lines, origin) = (sheet.dimension(axis), if axis == Axis::Row { first.row } else { first.col });
        let at = origin.checked_add_signed(id.strip_prefix(OFFSET)?.parse().ok()?)?;
        Some(lines.id(lines.slot_at(at)?).into_owned())
    };
    let with_rows = replace_references(kept, |reference| {
        let rows = reference.rows().filter(|rows| rows.iter().any(|id| id.starts_with(OFFSET)))?;
        let [one, other] = rows.map(|id| slot(Axis::Row, id).unwrap_or_else(|| id.to_owned()));
        let prefix = if one == other { SLOT.to_string() } else { String::new() };
        Some(reference.with_rows(&(prefix.clone() + &one), &(prefix + &other)).to_text())
    });
    map_parts(with_rows.as_deref().unwrap_or(kept), |part, axis, _| slot(axis, part.id))
}

/// Replaces ids in a stored formula. `map` also gets the id of the sheet, if it is another one.
fn map_parts(
    formula: &str,
    mut map: impl FnMut(StoredPart<'_>, Axis, Option<&str>) -> Option<String>,
) -> String {
    let mut out = String::new();
    for piece in stored::pieces(formula) {
        let reference = match piece {
            stored::Piece::Reference(reference) => reference,
            stored::Piece::Text(text) => {
                out.push_str(text);
                continue;
            }
            stored::Piece::Broken => return formula::REF_ERROR.to_owned(),
        };
        let mut ids = |corner: stored::StoredCorner<'_>| {
            [(corner.row, Axis::Row), (corner.col, Axis::Col)]
                .map(|(part, axis)| map(part?, axis, reference.sheet))
        };
        let (first, last) = (ids(reference.first), reference.last.map(&mut ids).unwrap_or_default());
        let (first, last) =
            (with_ids(reference.first, &first), reference.last.map(|corner| with_ids(corner, &last)));
        stored::StoredReference { sheet: reference.sheet, first, last }.write(&mut out);
    }
    out
}

fn with_ids<'a>(
    corner: stored::StoredCorner<'a>,
    [row, col]: &'a [Option<String>; 2],
) -> stored::StoredCorner<'a> {
    let part = |part: Option<StoredPart<'a>>, id: &'a Option<String>| {
        part.map(|part| StoredPart { id: id.as_deref().unwrap_or(part.id), ..part })
    };
    stored::StoredCorner { row: part(corner.row, row), col: part(corner.col, col) }
}
