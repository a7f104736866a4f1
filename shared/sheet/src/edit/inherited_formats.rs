//! Number formats that formulas inherit from their inputs, as in other spreadsheet apps. For example,
//! subtracting two times gives a duration in hours, adding 7 to a date gives a date, and subtracting two
//! dates gives a number of days.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

use foldhash::fast::FixedState;
use parking_lot::Mutex;
use shared::limits::SHEET_TAKEN_FORMATS_MAX;

use crate::format::{NumberFormat, NumberKind};
use crate::formula::convert::current_address;
use crate::formula::scan::{self, scan};
use crate::formula::stored::{StoredReference, StoredToken, tokenize};
use crate::grid::address::{AddressPart, Reference};
use crate::grid::cell::Cell;
use crate::{CellKey, CellRange, Sheet, Workbook};

/// Placeholder for a formula's first reference. Subsequent references use consecutive code points. These
/// private-use characters have no meaning in formulas.
const FIRST_REFERENCE: u32 = 0xE000;
/// Maximum number of references examined.
const REFERENCES_MAX: usize = 1000;
/// Maximum number of cells to scan when looking for the first number in a range.
const CELLS_MAX: usize = 100;
/// Maximum total number of cells to read for one formula's references. A visible formula may be reread on
/// every keystroke.
const CELLS_OF_FORMULA_MAX: usize = 3 * CELLS_MAX;
/// Maximum parenthesis depth that is parsed.
const DEPTH_MAX: usize = 20;

/// Date format for functions such as `TODAY`. It is the same in every locale, so it must be unambiguous.
const DATE: &str = "yyyy-mm-dd";
/// Maximum number of changed cells to check for dependent formulas that inherit their format.
const CHANGED_MAX: usize = 100;

/// A format and its number kind. `None` means a plain number.
type InheritedFormat = Option<(NumberKind, String)>;

/// Returns the format that an entered formula inherits from the cells it references.
pub(super) fn inherited_format(typed: &str, workbook: &Workbook, sheet: &Sheet) -> Option<String> {
    let mut text = String::with_capacity(typed.len());
    let mut looks: Vec<InheritedFormat> = Vec::new();
    for piece in scan(typed).ok()? {
        match piece {
            scan::FormulaToken::Text(piece) => text.push_str(piece),
            scan::FormulaToken::Reference { sheet: name, target, .. } => {
                let into = name.map_or(Some(sheet), |name| workbook.sheet_by_name(&name));
                text.push(char::from_u32(FIRST_REFERENCE + looks.len() as u32)?);
                looks.push(into.and_then(|into| range_format(into, &target)));
            }
        }
        if looks.len() > REFERENCES_MAX {
            return None;
        }
    }
    let reader = FormatInferrer { looks: &looks };
    reader.expression(text.strip_prefix('=')?, 0)?.map(|(_, format)| format)
}

/// Returns the format of the first number in a range.
fn range_format(sheet: &Sheet, target: &Reference) -> InheritedFormat {
    let corner = |part: Option<AddressPart>, usual: usize| part.map_or(usual, |part| part.position);
    let last = target.last.unwrap_or(target.first);
    let (first_row, last_row) = (corner(target.first.row, 0), corner(last.row, usize::MAX - 1));
    let (first_col, last_col) = (corner(target.first.col, 0), corner(last.col, usize::MAX - 1));
    let rows = first_row.min(last_row)..=first_row.max(last_row);
    let cols = first_col.min(last_col)..=first_col.max(last_col);
    let cells = rows.flat_map(|row| cols.clone().take(CELLS_MAX).map(move |col| (row, col))).take(CELLS_MAX);
    let keys = cells.filter_map(|(row, col)| sheet.key_at(row, col));
    first_number_format(sheet, keys, |key| sheet.number_format(key).map(str::to_owned))
}

/// Returns the format of the first number in the given cells.
fn first_number_format(
    sheet: &Sheet,
    keys: impl Iterator<Item = CellKey>,
    format: impl Fn(CellKey) -> Option<String>,
) -> InheritedFormat {
    let numbers = keys.filter(|key| matches!(sheet.cell(*key), Some(Cell::Number(_) | Cell::Formula(_))));
    let looks = numbers.map(|key| {
        let format = format(key)?;
        let number_kind = NumberFormat::parse(&format).number_kind();
        // A computed result may not fit the fraction format.
        (!matches!(number_kind, NumberKind::General | NumberKind::Text | NumberKind::Fraction))
            .then_some((number_kind, format))
    });
    let looks: Vec<InheritedFormat> = looks.collect();
    let is_number = |look: &InheritedFormat| {
        look.as_ref().is_none_or(|(number_kind, _)| *number_kind == NumberKind::Number)
    };
    let first = looks.first()?;
    let amount = looks.iter().find(|look| matches!(look, Some((NumberKind::Currency, _))));
    amount.filter(|_| is_number(first)).unwrap_or(first).clone()
}

/// Caches the number formats that formula cells without an explicit format inherit from the cells they
/// reference. The cache is not part of the document.
#[derive(Debug, Default)]
pub(crate) struct InheritedFormatCache(Mutex<FormatsByCell>);

type FormatsByCell = HashMap<CellKey, CachedFormat, FixedState>;

/// A formula's inherited format.
#[derive(Debug)]
struct CachedFormat {
    look: InheritedFormat,
    /// Bounding range of the formula's references on this sheet.
    from: Option<CellRange>,
}

impl InheritedFormatCache {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }
}

/// A clone starts with an empty cache and recomputes the formats.
impl Clone for InheritedFormatCache {
    fn clone(&self) -> InheritedFormatCache {
        InheritedFormatCache::default()
    }
}

impl Sheet {
    /// Returns a cell's effective number format, which is either set explicitly or inherited from the cells
    /// that its formula references on the same sheet. For example, a sum is displayed as currency as soon as
    /// its inputs are.
    pub fn effective_format(&self, key: CellKey) -> Option<Cow<'_, str>> {
        if let Some(own) = self.number_format(key) {
            return Some(Cow::Borrowed(own));
        }
        let is_formula = matches!(self.cell(key), Some(Cell::Formula(_)));
        // In larger sheets, formulas keep the format they were assigned when they were entered.
        if !is_formula || self.cells.len() > SHEET_TAKEN_FORMATS_MAX {
            return None;
        }
        let mut known = self.taken_formats.0.lock();
        self.resolve_formats(key, &mut known);
        known.get(&key)?.look.as_ref().map(|(_, format)| Cow::Owned(format.clone()))
    }

    /// Updates inherited formats after cells change. Returns true if any formula results may now look
    /// different. Their formats are recomputed the next time they are displayed.
    pub(crate) fn update_inherited_formats(&mut self, changed: &[CellKey]) -> bool {
        let mut known = std::mem::take(&mut self.taken_formats).0.into_inner();
        if known.is_empty() {
            return false;
        }
        if changed.len() > CHANGED_MAX || self.cells.len() > SHEET_TAKEN_FORMATS_MAX {
            return true;
        }
        let places: Vec<(usize, usize)> = changed.iter().filter_map(|key| self.position(*key)).collect();
        let mut before: Vec<(CellKey, InheritedFormat)> = Vec::new();
        known.retain(|key, taken| {
            let is_changed = changed.contains(key);
            let refers = taken.from.is_some_and(|range| places.iter().any(|at| range.contains(*at)));
            if refers && !is_changed {
                before.push((*key, taken.look.take()));
            }
            !refers && !is_changed
        });
        // If the formats of the direct dependents are unchanged, no other formula's format can have changed.
        let is_same = before.into_iter().all(|(key, look)| {
            self.resolve_formats(key, &mut known);
            known.get(&key).is_some_and(|taken| taken.look == look)
        });
        if is_same {
            self.taken_formats = InheritedFormatCache(Mutex::new(known));
        }
        !is_same
    }

    /// Resolves a formula's format, first resolving the formats of the formulas it references.
    fn resolve_formats(&self, key: CellKey, known: &mut FormatsByCell) {
        let mut waiting = vec![key];
        // Formulas whose references are resolved or pending. This breaks cycles.
        let mut begun: HashSet<CellKey, FixedState> = HashSet::default();
        while let Some(cell) = waiting.last().copied() {
            let Some(Cell::Formula(stored)) = self.cell(cell).filter(|_| !known.contains_key(&cell)) else {
                waiting.pop();
                continue;
            };
            let (text, targets, from) = self.extract_references(stored);
            if begun.insert(cell) {
                let is_open = |cell: &&CellKey| {
                    matches!(self.cell(**cell), Some(Cell::Formula(_)))
                        && self.number_format(**cell).is_none()
                        && !known.contains_key(*cell)
                        && !begun.contains(*cell)
                };
                waiting.extend(targets.iter().flatten().filter(is_open).copied());
                continue;
            }
            let format = |key: CellKey| match self.number_format(key) {
                Some(own) => Some(own.to_owned()),
                None => known.get(&key)?.look.as_ref().map(|(_, format)| format.clone()),
            };
            let looks: Vec<InheritedFormat> = targets
                .into_iter()
                .map(|cells| first_number_format(self, cells.into_iter(), format))
                .collect();
            let reader = FormatInferrer { looks: &looks };
            let look = text.strip_prefix('=').and_then(|text| reader.expression(text, 0)).flatten();
            known.insert(cell, CachedFormat { look, from });
            waiting.pop();
        }
    }

    /// Returns a stored formula with placeholders for its references, the first cells of each reference, and
    /// their bounding range. Cells on other sheets count as plain numbers.
    fn extract_references(&self, stored: &str) -> (String, Vec<Vec<CellKey>>, Option<CellRange>) {
        let mut from: Option<CellRange> = None;
        let mut text = String::with_capacity(stored.len());
        let (mut targets, mut room) = (Vec::new(), CELLS_OF_FORMULA_MAX);
        for piece in tokenize(stored) {
            match piece {
                StoredToken::Text(piece) => text.push_str(piece),
                StoredToken::Broken => text.push('!'),
                StoredToken::Reference(reference) => {
                    text.extend(char::from_u32(FIRST_REFERENCE + targets.len() as u32));
                    let range = self.referenced_range(&reference);
                    from = from.zip(range).map(|(one, other)| one.bounding_union(&other)).or(from).or(range);
                    let cells = range.into_iter().flat_map(CellRange::positions).take(CELLS_MAX.min(room));
                    let cells: Vec<CellKey> = cells.filter_map(|at| self.key_at(at.row, at.col)).collect();
                    room -= cells.len();
                    targets.push(cells);
                }
            }
            if targets.len() >= REFERENCES_MAX {
                return (String::new(), Vec::new(), None);
            }
        }
        (text, targets, from)
    }

    /// Returns the cells of a reference to this sheet.
    fn referenced_range(&self, reference: &StoredReference<'_>) -> Option<CellRange> {
        if reference.sheet.is_some_and(|sheet| *sheet != **self.id()) {
            return None;
        }
        Some(CellRange::from(&current_address(self, reference)?))
    }
}

/// Parses just enough of a formula to infer its result format.
struct FormatInferrer<'a> {
    looks: &'a [InheritedFormat],
}

impl FormatInferrer<'_> {
    /// Parses an expression and returns its format, or `None` if the value is not a number or the format is
    /// unknown.
    fn expression(&self, text: &str, depth: usize) -> Option<InheritedFormat> {
        if depth > DEPTH_MAX {
            return None;
        }
        let mut rest = text.trim_start();
        let mut look = self.operand(&mut rest, depth)?;
        while let Some(operator) = rest.trim_start().chars().next() {
            rest = rest.trim_start().strip_prefix(['+', '-', '*', '/'])?;
            let right = self.operand(&mut rest, depth)?;
            look = binary_op_format(look, operator, right);
        }
        Some(look)
    }

    /// Parses a leading number, reference, function call or parenthesized expression.
    fn operand(&self, rest: &mut &str, depth: usize) -> Option<InheritedFormat> {
        let text = rest.trim_start_matches([' ', '+', '-']);
        let first = text.chars().next()?;
        if let Some(look) =
            (first as u32).checked_sub(FIRST_REFERENCE).and_then(|at| self.looks.get(at as usize))
        {
            *rest = &text[first.len_utf8()..];
            return Some(look.clone());
        }
        let len = text
            .find(|letter: char| !letter.is_alphanumeric() && !matches!(letter, '.' | '_'))
            .unwrap_or(text.len());
        let (word, after) = text.split_at(len);
        let Some(inside) = after.strip_prefix('(') else {
            *rest = after.strip_prefix('%').unwrap_or(after);
            // A number or a name.
            return (!word.is_empty()).then_some(None);
        };
        let arguments = arguments(inside)?;
        let end = arguments.iter().map(|argument| argument.len() + 1).sum::<usize>();
        *rest = inside.get(end..)?;
        let argument = |at: usize| self.expression(arguments.get(at)?, depth + 1);
        let date_time = |format: &str| Some(Some((NumberKind::DateTime, format.to_owned())));
        match &word.to_ascii_uppercase()[..] {
            "" | "MIN" | "MAX" | "AVERAGE" | "MEDIAN" | "ROUND" | "ROUNDUP" | "ROUNDDOWN" | "ABS"
            | "LARGE" | "SMALL" | "IFERROR" | "INDEX" | "MINIFS" | "MAXIFS" | "AVERAGEIFS" => argument(0),
            "SUM" | "SUMIFS" => argument(0).map(sum_format),
            "SUBTOTAL" => argument(1).map(sum_format),
            "SUMIF" => argument(arguments.len() - 1).map(sum_format),
            "IF" => argument(1),
            "TODAY" | "DATE" | "EDATE" | "EOMONTH" | "WORKDAY" | "DATEVALUE" => date_time(DATE),
            "NOW" => date_time(&format!("{DATE} hh:mm")),
            "TIME" | "TIMEVALUE" => date_time("hh:mm"),
            _ => Some(None),
        }
    }
}

/// Returns the arguments up to the closing parenthesis.
fn arguments(text: &str) -> Option<Vec<&str>> {
    let (mut depth, mut quoted, mut start) = (0, false, 0);
    let mut arguments = Vec::new();
    for (at, letter) in text.char_indices() {
        match letter {
            '"' => quoted = !quoted,
            _ if quoted => {}
            '(' | '{' => depth += 1,
            ')' if depth == 0 => {
                arguments.push(&text[start..at]);
                return Some(arguments);
            }
            ')' | '}' => depth -= 1,
            ',' if depth == 0 => {
                arguments.push(&text[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    None
}

/// Returns the format of a sum. Dates cannot be added together, but times can, and the total may exceed 24
/// hours.
fn sum_format(look: InheritedFormat) -> InheritedFormat {
    match look {
        Some((NumberKind::DateTime, format)) => duration_format(&format, &format),
        look => look,
    }
}

fn binary_op_format(left: InheritedFormat, operator: char, right: InheritedFormat) -> InheritedFormat {
    use NumberKind::{Currency, DateTime, Percent};
    let dated = |format: &str| NumberFormat::parse(format).date_and_duration_flags().0;
    let adds = matches!(operator, '+' | '-');
    match (left, right) {
        (Some((DateTime, one)), Some((DateTime, other))) if adds => match (dated(&one), dated(&other)) {
            (false, false) => duration_format(&one, &other),
            (true, true) => None,
            (true, false) if one.contains('h') => Some((DateTime, one)),
            (true, false) => Some((DateTime, format!("{one} hh:mm"))),
            (false, true) => Some((DateTime, other)),
        },
        (Some((DateTime, format)), None) if adds => Some((DateTime, format)),
        (None, Some((DateTime, format))) if operator == '+' => Some((DateTime, format)),
        (Some((DateTime, _)), other) | (other, Some((DateTime, _))) => {
            other.filter(|(number_kind, _)| *number_kind == Currency)
        }
        (Some((Currency, _)), Some((Currency, _))) if !adds => None,
        (Some((Currency, format)), _) => Some((Currency, format)),
        (_, Some((Currency, format))) if operator != '/' => Some((Currency, format)),
        (Some((Percent, format)), Some((Percent, _))) if adds => Some((Percent, format)),
        (Some((Percent, _)), other) | (other, Some((Percent, _))) => other,
        (left, right) if adds => left.or(right),
        _ => None,
    }
}

/// Returns an hours-and-minutes format for durations that may exceed 24 hours, or `None` for dates.
fn duration_format(one: &str, other: &str) -> InheritedFormat {
    let is_dated = |format: &str| NumberFormat::parse(format).date_and_duration_flags().0;
    let seconds = if one.contains('s') || other.contains('s') { ":ss" } else { "" };
    (!is_dated(one) && !is_dated(other)).then(|| (NumberKind::DateTime, format!("[h]:mm{seconds}")))
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;

    use crate::document::genesis::FIRST_SHEET;
    use crate::{CellRange, Position, SheetDocument};

    #[test]
    fn sum_inherits_format_from_values_entered_later() {
        let mut document = SheetDocument::new(1).unwrap();
        let mut type_into = |cells: &[(&str, &str)]| {
            for (name, text) in cells {
                document.enter_input(FIRST_SHEET, Position::from_a1(name).unwrap(), text).unwrap();
            }
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            let format = |name| {
                let Position { row, col } = Position::from_a1(name).unwrap();
                sheet.effective_format(sheet.key_at(row, col).unwrap()).map(std::borrow::Cow::into_owned)
            };
            ["A3", "A4", "A5", "B1"].map(format)
        };
        let sums =
            [("A3", "=SUM(A1:A2)"), ("A4", "=A3*0.19"), ("A5", "=A3+A4"), ("B1", "=B2"), ("B2", "=B1")];
        assert_eq!(type_into(&sums), [const { None }; 4]);
        let amount = Some("$#,##0.00".to_owned());
        let with_amount = type_into(&[("A1", "$5")]);
        assert_eq!(with_amount, [amount.clone(), amount.clone(), amount, None]);
    }

    #[test]
    fn formulas_keep_their_formats_when_a_number_changes() {
        let mut document = SheetDocument::new(1).unwrap();
        let cells = [("A1", "$5"), ("A2", "7"), ("B1", "=A1"), ("B2", "=B1+A2"), ("B3", "=B2")];
        let cells = cells.map(|(name, text)| (Position::from_a1(name).unwrap(), text));
        document.enter_inputs(FIRST_SHEET, &cells).unwrap();
        let plain = |style: &mut crate::Style| style.number_format = None;
        let formulas = CellRange::between(Position::from_a1("B1").unwrap(), Position::from_a1("B3").unwrap());
        document.restyle(FIRST_SHEET, formulas, plain).unwrap();
        let known = |document: &SheetDocument, shown: bool| {
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            let format = |row| sheet.effective_format(sheet.key_at(row, 1).unwrap()).map(Cow::into_owned);
            let formats = if shown { (0..3).filter_map(format).collect() } else { Vec::new() };
            (sheet.taken_formats.0.lock().len(), formats)
        };
        let amounts = vec!["$#,##0.00".to_owned(); 3];
        assert_eq!(known(&document, true).1, amounts);
        document.enter_input(FIRST_SHEET, Position { row: 1, col: 0 }, "8").unwrap();
        assert_eq!(known(&document, false).0, 3, "the search should not be repeated");
        document.enter_input(FIRST_SHEET, Position { row: 0, col: 0 }, "text").unwrap();
        assert_eq!(known(&document, true).1, Vec::<String>::new());
        document.undo().unwrap();
        assert_eq!(known(&document, true).1, amounts);
    }

    #[test]
    fn formula_inherits_format_from_its_operands() {
        let mut document = SheetDocument::new(1).unwrap();
        let column = [
            "9:00",
            "17:30",
            "2026-02-14",
            "2026-03-01",
            "$5",
            "$7.50",
            "10%",
            "20%",
            "3",
            "1,200.50",
            "14.05.2026 9:00",
            "1,149.99",
            "$412.37",
        ];
        for (row, text) in column.iter().enumerate() {
            document.enter_input(FIRST_SHEET, Position { row, col: 0 }, text).unwrap();
        }
        for (formula, format) in [
            ("=A2-A1", Some("[h]:mm")),
            ("=SUM(A1:A2)", Some("[h]:mm")),
            ("=MAX(A1:A2)", Some("h:mm")),
            ("=A3+7", Some("yyyy-mm-dd")),
            ("=7+A3", Some("yyyy-mm-dd")),
            ("=A4-A3", None),
            ("=A3+A1", Some("yyyy-mm-dd hh:mm")),
            ("=A11-A1", Some("dd.mm.yyyy h:mm")),
            ("=SUM(A5:A6)", Some("$#,##0.00")),
            ("=A5*3", Some("$#,##0.00")),
            ("=A5*A7", Some("$#,##0.00")),
            ("=(A5+A6)/2", Some("$#,##0.00")),
            ("=A5/A6", None),
            ("=A2*A5", Some("$#,##0.00")),
            ("=A7+A8", Some("0%")),
            ("=A9*A7", None),
            ("=SUMIF(A9:A9,\">1\",A5:A6)", Some("$#,##0.00")),
            ("=IF(A9>1,A3,\"\")", Some("yyyy-mm-dd")),
            ("=ROUND(A10*1.19,2)", None),
            ("=A10+A9", Some("#,##0.00")),
            ("=TODAY()", Some("yyyy-mm-dd")),
            ("=TODAY()-A3", None),
            ("=YEAR(A3)", None),
            ("=COUNT(A5:A6)", None),
            ("=A5&\"x\"", None),
            ("=A5>A6", None),
            ("=Sheet1!A5", Some("$#,##0.00")),
            ("=SUM(A:A)", Some("[h]:mm")),
            ("=SUM(A12:A13)", Some("$#,##0.00")),
            ("=A13/SUM(A12:A13)", None),
        ] {
            let workbook = document.workbook();
            let sheet = workbook.sheet(FIRST_SHEET).unwrap();
            assert_eq!(super::inherited_format(formula, workbook, sheet).as_deref(), format, "{formula}");
        }
    }
}
