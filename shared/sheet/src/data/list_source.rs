//! Finds the cells that supply the items of a drop-down list.
//!
//! A list is needed whenever the selection moves, so this cannot wait for the calculation engine. Only the
//! usual forms are supported: ranges, names, table columns, `INDIRECT` and `OFFSET`.

use crate::formula::convert::push_sheet_name;
use crate::formula::scan::{FormulaToken, scan};
use crate::formula::{structured, to_display};
use crate::grid::address::column_name;
use crate::{Axis, CellRange, Position, Sheet, Workbook};

/// Maximum number of names, calls and operands in a source. This also stops names that refer to themselves.
const STEPS_MAX: usize = 64;

/// Maximum length of the text that `INDIRECT` receives, in bytes.
const TEXT_BYTES_MAX: usize = 512;

/// The reason that a source has no cells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SourceError {
    /// The formula has a form that lists do not support.
    Unsupported,
    /// The formula refers to nothing at the moment, for example because another cell is still empty.
    NoCells,
}

/// Returns the text of the non-empty cells in a range, or `None` if there are too many.
pub type ReadCells<'r> = &'r dyn Fn(&Sheet, CellRange) -> Option<Vec<String>>;

impl Workbook {
    /// Returns the cells that a display-form formula offers to the cell `at` of a sheet.
    ///
    /// # Errors
    ///
    /// Fails if the formula is not supported or refers to no cells.
    pub fn list_source(
        &self,
        formula: &str,
        (sheet, at): (&str, Position),
        read: ReadCells<'_>,
    ) -> Result<(&Sheet, CellRange), SourceError> {
        Resolver { workbook: self, sheet, at, read, steps: 0 }.range(formula)
    }
}

/// Returns true for a display-form formula that calls `INDIRECT`. Its list can depend on the cell's row.
pub fn is_dependent(formula: &str) -> bool {
    call(ungroup(formula)).is_some_and(|(name, _)| name == "INDIRECT")
}

/// Widens the relative references of a dependent list to all rows or columns of its `range`: for `B2:B9`,
/// `A2` becomes `$A$2:$A$9`. Each cell then reads its own row, even after the first row is deleted. Returns
/// `None` if a reference is relative but in neither the same row nor the same column.
pub(crate) fn widen_references(formula: &str, range: CellRange) -> Option<String> {
    let mut out = String::new();
    for token in scan(formula).ok()? {
        let (target, typed) = match token {
            FormulaToken::Text(text) => {
                out.push_str(text);
                continue;
            }
            FormulaToken::Reference { target, typed, .. } => (target, typed),
        };
        let (row, col) = target.first.row.zip(target.first.col)?;
        let mut cells = CellRange::from(&target);
        match (!row.absolute && range.rows() > 1, !col.absolute && range.cols() > 1) {
            (false, false) => {}
            (true, false) if cells.first_row == range.first_row => cells.last_row = range.last_row,
            (false, true) if cells.first_col == range.first_col => cells.last_col = range.last_col,
            _ => return None,
        }
        out.push_str(typed.rfind('!').map_or("", |at| &typed[..=at]));
        out += &format!("${}${}", column_name(cells.first_col), cells.first_row + 1);
        if cells.cell_count() > 1 {
            out += &format!(":${}${}", column_name(cells.last_col), cells.last_row + 1);
        }
    }
    Some(out)
}

struct Resolver<'w, 'r> {
    workbook: &'w Workbook,
    sheet: &'r str,
    at: Position,
    read: ReadCells<'r>,
    steps: usize,
}

impl<'w> Resolver<'w, '_> {
    fn step<'f>(&mut self, formula: &'f str) -> Result<&'f str, SourceError> {
        self.steps += 1;
        if self.steps > STEPS_MAX { Err(SourceError::Unsupported) } else { Ok(ungroup(formula)) }
    }

    fn range(&mut self, formula: &str) -> Result<(&'w Sheet, CellRange), SourceError> {
        let formula = self.step(formula)?;
        match call(formula).as_ref().map(|(name, arguments)| (name.as_str(), &arguments[..])) {
            Some(("INDIRECT", [text])) => {
                let address = self.text(text)?;
                self.location(&address).map_err(|_| SourceError::NoCells)
            }
            Some(("OFFSET", [base, rows, cols, size @ ..])) if size.len() <= 2 => {
                let (sheet, base) = self.range(base)?;
                let rows = self.span(Axis::Row, (base.first_row, base.rows()), rows, size.first().copied());
                let cols = self.span(Axis::Col, (base.first_col, base.cols()), cols, size.get(1).copied());
                let (rows, cols) = rows?.zip(cols?).ok_or(SourceError::NoCells)?;
                let (first_row, last_row) = rows;
                let (first_col, last_col) = cols;
                Ok((sheet, CellRange { first_row, first_col, last_row, last_col }))
            }
            Some(_) => Err(SourceError::Unsupported),
            None => self.location(formula),
        }
    }

    /// Resolves an address, a name or a table column.
    fn location(&mut self, text: &str) -> Result<(&'w Sheet, CellRange), SourceError> {
        let workbook = self.workbook;
        let push_name = |out: &mut String, sheet: &Sheet| push_sheet_name(out, sheet.name());
        let text = structured::expand_to_addresses(text.to_owned(), workbook, Some(self.at.row), push_name);
        if let Some((sheet, range)) = workbook.resolve_location(&text, self.sheet) {
            return Ok((workbook.sheet(&sheet).ok_or(SourceError::NoCells)?, range));
        }
        let stored = workbook.canonical_name(text.trim()).and_then(|name| workbook.names.get(name));
        self.range(&to_display(stored.ok_or(SourceError::Unsupported)?, workbook, None))
    }

    /// Returns the first and last row or column of an `OFFSET`, or `None` if it is empty or outside the
    /// sheet.
    fn span(
        &mut self,
        axis: Axis,
        (start, base_count): (usize, usize),
        offset: &str,
        count: Option<&str>,
    ) -> Result<Option<(usize, usize)>, SourceError> {
        let first = start as isize + self.number(offset)?;
        let count = match count.filter(|it| !it.trim().is_empty()) {
            Some(count) => self.number(count)?,
            None => base_count as isize,
        };
        let is_valid = first >= 0 && count > 0 && first + count <= axis.count() as isize;
        Ok(is_valid.then(|| (first as usize, (first + count - 1) as usize)))
    }

    /// Evaluates sums and differences of whole numbers and `COUNTA`.
    fn number(&mut self, formula: &str) -> Result<isize, SourceError> {
        let formula = self.step(formula)?;
        if let terms @ [_, _, ..] = &split(formula, '+')[..] {
            return terms.iter().map(|term| self.number(term)).sum();
        }
        if let [first, rest @ ..] = &split(formula, '-')[..]
            && !rest.is_empty()
        {
            return rest.iter().try_fold(self.number(first)?, |left, term| Ok(left - self.number(term)?));
        }
        match call(formula).as_ref().map(|(name, arguments)| (name.as_str(), &arguments[..])) {
            Some(("COUNTA", [cells])) => {
                let (sheet, range) = self.range(cells)?;
                Ok((self.read)(sheet, range).ok_or(SourceError::NoCells)?.len() as isize)
            }
            _ if formula.is_empty() => Ok(0),
            _ => formula.parse::<u32>().map(|it| it as isize).map_err(|_| SourceError::Unsupported),
        }
    }

    /// Evaluates strings, cells, `&` and `SUBSTITUTE`.
    fn text(&mut self, formula: &str) -> Result<String, SourceError> {
        let formula = self.step(formula)?;
        let called = call(formula);
        let text = match (&split(formula, '&')[..], called.as_ref().map(|it| (it.0.as_str(), &it.1[..]))) {
            (parts @ [_, _, ..], _) | (_, Some(("CONCATENATE" | "CONCAT", parts))) => {
                parts.iter().map(|part| self.text(part)).collect::<Result<String, _>>()?
            }
            (_, Some(("SUBSTITUTE", [text, old, new]))) => {
                let text = self.text(text)?;
                let old = self.text(old)?;
                let new = self.text(new)?;
                if old.is_empty() { text } else { text.replace(&old, &new) }
            }
            _ if let Some(literal) = formula.strip_prefix('"').and_then(|it| it.strip_suffix('"')) => {
                literal.replace("\"\"", "\"")
            }
            _ => {
                // A range stands for its cell in the same row or column.
                let (sheet, range) = self.range(formula)?;
                let row = if range.rows() > 1 { self.at.row } else { range.first_row };
                let col = if range.cols() > 1 { self.at.col } else { range.first_col };
                let cell = Some(CellRange::cell(Position { row, col })).filter(|it| range.overlaps(it));
                cell.and_then(|cell| (self.read)(sheet, cell)).unwrap_or_default().concat()
            }
        };
        if text.len() > TEXT_BYTES_MAX { Err(SourceError::NoCells) } else { Ok(text) }
    }
}

/// Removes the leading `=`, and any parentheses around the whole formula.
fn ungroup(formula: &str) -> &str {
    let mut formula = formula.trim().trim_start_matches('=').trim();
    while formula.starts_with('(') && call(formula).is_some_and(|(_, inside)| inside.len() == 1) {
        formula = formula[1..formula.len() - 1].trim();
    }
    formula
}

/// Returns the uppercase name and the arguments of a formula that is a single call.
fn call(formula: &str) -> Option<(String, Vec<&str>)> {
    let (name, inside) = formula.strip_suffix(')')?.split_once('(')?;
    // In `F(a)&G(b)`, the first parenthesis closes before the end.
    let is_call = name.chars().all(char::is_alphanumeric) && split(inside, ')').len() == 1;
    is_call.then(|| (name.to_uppercase(), split(inside, ',')))
}

/// Splits a formula at a character, except inside quotes and brackets.
fn split(formula: &str, separator: char) -> Vec<&str> {
    let mut depth = 0usize;
    let mut quote = None;
    let is_separator = |letter: char| {
        match letter {
            _ if quote.is_some() => quote = quote.filter(|it| *it != letter),
            _ if depth == 0 && letter == separator => return true,
            '"' | '\'' => quote = Some(letter),
            '(' | '[' => depth += 1,
            ')' | ']' => depth = depth.saturating_sub(1),
            _ => {}
        }
        false
    };
    formula.split(is_separator).collect()
}
