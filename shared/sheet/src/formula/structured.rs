//! Structured references: `Costs[Price]`, `Costs[@Price]`, `Costs[[#Totals],[Price]]` (ECMA-376 part 1,
//! 18.17.2.3).
//!
//! In stored form, a column name is preceded by a reference to its header cell, so the formula is updated
//! when the column is renamed. The name is used as a fallback if that cell is no longer a header.

use std::ops::Range;

use super::scan::{bracketed_len, is_word_char, quoted_len};
use super::{REF_ERROR, reference_to};
use crate::grid::address::column_name;
use crate::{CellRange, Position, Sheet, SheetTable, Workbook};

/// Characters escaped with `'` in a column name.
const ESCAPED: [char; 4] = ['[', ']', '#', '\''];

/// A structured reference.
pub struct StructuredReference<'f> {
    /// The table name. May be empty.
    pub table: &'f str,
    /// The text between the outer brackets.
    inside: &'f str,
}

/// Replaces each structured reference with the result of `map`. If `map` returns `None`, the reference is
/// left unchanged.
pub fn replace(formula: String, mut map: impl FnMut(&StructuredReference<'_>) -> Option<String>) -> String {
    if !formula.contains('[') {
        return formula;
    }
    let (mut out, mut rest) = (String::with_capacity(formula.len()), &formula[..]);
    // For each open parenthesis, true if it holds the arguments of a `LAMBDA`.
    let mut calls = Vec::new();
    let mut previous = "";
    while let Some(first) = rest.chars().next() {
        match first {
            '(' => calls.push(previous.trim_start_matches("_xlfn.").eq_ignore_ascii_case("LAMBDA")),
            ')' => _ = calls.pop(),
            _ => {}
        }
        let word = rest.find(|c| !is_word_char(c)).unwrap_or(rest.len());
        let brackets = bracketed_len(&rest[word..]);
        let len = match (first, brackets) {
            (_, Some(len)) => word + len,
            ('"' | '\'', _) => quoted_len(rest, first).unwrap_or(rest.len()),
            _ => word.max(first.len_utf8()),
        };
        let is_optional_parameter =
            word == 0 && calls.last() == Some(&true) && rest[len..].trim_start().starts_with(',');
        let new = brackets.filter(|_| !is_optional_parameter).and_then(|_| {
            map(&StructuredReference { table: &rest[..word], inside: &rest[word + 1..len - 1] })
        });
        out.push_str(new.as_deref().unwrap_or(&rest[..len]));
        (previous, rest) = rest.split_at(len);
    }
    out
}

/// Replaces structured references with addresses in a display-form formula. `row` is the formula's row.
/// `push_name` writes a sheet name and its `!`.
pub fn expand_to_addresses(
    formula: String,
    workbook: &Workbook,
    row: Option<usize>,
    push_name: impl Fn(&mut String, &Sheet),
) -> String {
    replace(formula, |reference| {
        let found = workbook
            .table(reference.table)
            .and_then(|(sheet, table)| Some((sheet, reference.address(table, row)?)));
        let Some((sheet, address)) = found else { return Some(REF_ERROR.to_owned()) };
        let mut out = String::new();
        push_name(&mut out, sheet);
        Some(out + &address)
    })
}

/// Adds header cell references to structured references. A reference without a table name resolves to the
/// only table on the sheet that has the named columns.
pub(super) fn to_stored(stored: String, workbook: &Workbook, here: &str) -> String {
    replace(stored, |reference| {
        let (sheet, table) = workbook.table(reference.table).or_else(|| {
            let sheet = workbook.sheet(here).filter(|_| reference.table.is_empty())?;
            let mut fitting = sheet.tables().iter().filter(|table| reference.cols(table).is_some());
            Some((sheet, fitting.next().filter(|_| fitting.next().is_none())?))
        })?;
        let mut inside = reference.inside.to_owned();
        for item in reference
            .items()
            .into_iter()
            .rev()
            .filter(|item| !reference.inside[item.clone()].starts_with('#'))
        {
            let name = &reference.inside[item.clone()];
            let heading =
                CellRange::cell(Position { row: table.range.first_row, col: table.column(&unescape(name))? });
            // A quote in the name would cause later references to be parsed as quoted text.
            let name = if name.contains(['"', '\'']) { "" } else { name };
            inside.replace_range(item, &(reference_to(sheet, heading, true, true)? + name));
        }
        Some(format!("{}[{inside}]", table.name))
    })
}

/// Returns the column name for this header cell, as written in a formula.
pub(super) fn header_column_name(sheet: &Sheet, at: Position) -> Option<String> {
    let table = sheet
        .tables()
        .iter()
        .find(|table| table.range.first_row == at.row && table.range.contains((at.row, at.col)))?;
    table.columns.get(at.col - table.range.first_col).map(|name| escape(name))
}

impl StructuredReference<'_> {
    /// Resolves the reference to an address in a table, without the sheet name. `row` is the formula's row.
    pub fn address(&self, table: &SheetTable, row: Option<usize>) -> Option<String> {
        let (all, mut rows) = (table.range, Vec::new());
        let is_own_row = self.is_this_row();
        for item in self.items() {
            match &*self.inside[item].to_lowercase() {
                "#all" => rows.extend([all.first_row, all.last_row]),
                "#data" => rows.extend([table.data_range()?.first_row, table.data_range()?.last_row]),
                "#headers" => rows.push(all.first_row),
                "#totals" => rows.push(table.has_totals.then_some(all.last_row)?),
                _ => {}
            }
        }
        if is_own_row {
            rows.push(row.filter(|row| {
                table.data_range().is_some_and(|data| data.contains((*row, data.first_col)))
            })?);
        } else if rows.is_empty() {
            rows.extend([table.data_range()?.first_row, table.data_range()?.last_row]);
        }
        let cols = self.cols(table)?;
        let corner = |row: &usize, col| {
            format!("${}{}{}", column_name(col), if is_own_row { "" } else { "$" }, row + 1)
        };
        let first = corner(rows.iter().min()?, cols.iter().copied().min().unwrap_or(all.first_col));
        let last = corner(rows.iter().max()?, cols.iter().copied().max().unwrap_or(all.last_col));
        Some(if first == last { first } else { format!("{first}:{last}") })
    }

    /// Formats the reference with its table name, using either the display syntax or the file syntax.
    pub fn to_qualified_string(&self, table: &str, is_for_file: bool) -> String {
        let items = self.items().into_iter().map(|item| &self.inside[item]);
        let (parts, cols): (Vec<&str>, Vec<&str>) = items.partition(|item| item.starts_with('#'));
        let is_plain = |name: &str| name.chars().all(|c| c.is_alphanumeric() || c == ' ');
        let bracketed = |names: &[&str], sign| {
            names.iter().map(|name| format!("[{name}]")).collect::<Vec<_>>().join(sign)
        };
        let inside = match (self.is_this_row(), &parts[..], &cols[..]) {
            (true, _, [one]) if !is_for_file && is_plain(one) && !one.contains(' ') => format!("@{one}"),
            (true, _, _) if !is_for_file => format!("@{}", bracketed(&cols, ":")),
            (true, _, []) => "#This Row".to_owned(),
            (true, _, _) => format!("[#This Row],{}", bracketed(&cols, ":")),
            (false, [], [one]) | (false, [one], []) if is_plain(one.trim_start_matches('#')) => {
                (*one).to_owned()
            }
            (false, [], _) => bracketed(&cols, ":"),
            (false, _, []) => bracketed(&parts, ","),
            (false, _, _) => format!("{},{}", bracketed(&parts, ","), bracketed(&cols, ":")),
        };
        format!("{table}[{inside}]")
    }

    fn is_this_row(&self) -> bool {
        self.inside.starts_with('@')
            || self.items().into_iter().any(|item| self.inside[item].eq_ignore_ascii_case("#this row"))
    }

    /// Returns the positions of the referenced columns, or `None` if any column is missing.
    fn cols(&self, table: &SheetTable) -> Option<Vec<usize>> {
        let is_part = |name: &&str| {
            ["#all", "#data", "#headers", "#totals", "#this row"].contains(&&*name.to_lowercase())
        };
        let names = self.items().into_iter().map(|item| &self.inside[item]).filter(|name| !is_part(name));
        names.map(|name| table.column(&unescape(name))).collect()
    }

    /// Returns the byte ranges of the column names and of specifiers such as `#All`.
    fn items(&self) -> Vec<Range<usize>> {
        let (mut items, mut at) = (Vec::new(), usize::from(self.inside.starts_with('@')));
        while at < self.inside.len() {
            let rest = self.inside[at..].trim_start_matches([',', ':', ' ']);
            let start = self.inside.len() - rest.len();
            let Some(len) = bracketed_len(rest) else {
                // A single name needs no inner brackets and may begin with a space.
                items.extend(
                    (items.is_empty() || !rest.is_empty())
                        .then_some(if items.is_empty() { at } else { start }..self.inside.len()),
                );
                break;
            };
            items.push(start + 1..start + len - 1);
            at = start + len;
        }
        items
    }
}

fn escape(name: &str) -> String {
    let letters = name.chars().enumerate();
    letters
        .flat_map(|(at, c)| {
            (ESCAPED.contains(&c) || at == 0 && c == '@').then_some('\'').into_iter().chain([c])
        })
        .collect()
}

fn unescape(name: &str) -> String {
    name.split("''").map(|part| part.replace('\'', "")).collect::<Vec<_>>().join("'")
}
