//! References that only a file has: to several sheets at once, and to names of one sheet. They become plain
//! references and names. So do those to tables that a document cannot have.
//!
//! A name without `$` means other cells in each formula. It is replaced by what it stands for there.

use std::collections::{BTreeMap, BTreeSet};

use quick_xml::escape::unescape;
use quick_xml::events::Event;
use rustidocs_sheet::formula::absolute;
use rustidocs_sheet::formula::convert::{push_sheet_name, seen_from};
use rustidocs_sheet::formula::scan::{Piece, bracketed_len, scan};
use rustidocs_sheet::formula::structured;
use rustidocs_sheet::grid::address::Reference;
use rustidocs_sheet::{Position, Table};

use super::formula;
use crate::FileError;
use crate::package::{Package, attribute, number};

/// Errors that end like the name of a sheet.
const ERRORS: [&str; 7] = ["#REF!", "#NUM!", "#VALUE!", "#DIV/0!", "#NULL!", "#SPILL!", "#CALC!"];

/// Most names that are replaced inside each other. A name may use itself.
const DEPTH_MAX: usize = 16;

/// The sheets, tables and names of a file. A sheet is known by its position among all of the file.
#[derive(Default)]
pub(crate) struct Scope {
    sheets: Vec<String>,
    /// Each table with its sheet, and true if the document has it.
    pub(super) tables: Vec<(usize, Table, bool)>,
    /// The new name of each name that belongs to a sheet, by that sheet and the name in lower case.
    local: BTreeMap<(usize, String), String>,
    /// The formulas of the names that depend on the cell that uses them, by the name in lower case.
    relative: BTreeMap<String, String>,
}

/// The sheet and the cell of a formula, as far as it has them.
pub(crate) type Place = (Option<usize>, Option<Position>);

impl Scope {
    /// Makes the scope of a file with these sheets.
    pub(crate) fn new(sheets: Vec<String>) -> Scope {
        Scope { sheets, ..Scope::default() }
    }

    /// Reads the names of the workbook with this path: each with its sheet, if it has one, and its formula.
    pub(super) fn read_names(
        package: &mut Package<'_>,
        part: &str,
    ) -> Result<Vec<(String, Option<usize>, String)>, FileError> {
        let (mut names, mut is_open) = (Vec::<(String, _, String)>::new(), false);
        package.events(part, |event| {
            match (event, names.last_mut().filter(|_| is_open)) {
                (Event::Start(element), _) if element.local_name().as_ref() == "definedName" => {
                    let name = attribute(&element, "name").unwrap_or_default().into_owned();
                    names.push((name, number(&element, "localSheetId"), String::new()));
                    is_open = true;
                }
                (Event::Text(text), Some((.., formula))) => formula.push_str(&text),
                (Event::GeneralRef(name), Some((.., formula))) => {
                    formula.push_str(&unescape(&format!("&{};", &*name)).unwrap_or_default());
                }
                (Event::End(_), _) => is_open = false,
                _ => {}
            }
            Ok(())
        })?;
        Ok(names)
    }

    /// Learns the names of a file. Returns those that can be kept with their formulas, and the number of the
    /// others. If a name has several meanings, that of a sheet gets the sheet's name behind it.
    pub(crate) fn define(
        &mut self,
        mut names: Vec<(String, Option<usize>, String)>,
    ) -> (Vec<(String, String)>, usize) {
        for (name, _, cells) in names.iter_mut().filter(|(name, ..)| name.starts_with("_xlnm.Print_")) {
            *name = name.trim_start_matches("_xlnm.").to_owned();
            // Titles may have columns before their rows.
            *cells = cells.rsplit(',').next().filter(|_| name == "Print_Titles").unwrap_or(cells).to_owned();
        }
        // These belong to filters, and to functions that older programs lack.
        names.retain(|(name, ..)| !name.starts_with("_xl"));
        // LibreOffice may write a print area twice.
        let mut seen = BTreeSet::new();
        names.retain(|name| seen.insert(name.clone()));
        let mut meanings: BTreeMap<String, usize> = BTreeMap::new();
        names.iter().for_each(|(name, ..)| *meanings.entry(name.to_lowercase()).or_default() += 1);
        let mut taken: BTreeSet<String> = meanings.keys().cloned().collect();
        for (name, sheet, _) in &mut names {
            let (Some(sheet), lower) = (*sheet, name.to_lowercase()) else { continue };
            if meanings.get(&lower) != Some(&1) {
                let of_sheet = self.sheets.get(sheet).map_or("", String::as_str);
                *name = format!("{name}_{}", of_sheet.replace(|c: char| !c.is_alphanumeric(), ""));
                while !taken.insert(name.to_lowercase()) {
                    name.push('_');
                }
            }
            self.local.insert((sheet, lower), name.clone());
        }
        let (all, mut usable) = (names.len(), Vec::new());
        // A name that uses a relative one is relative too.
        for _ in 0..DEPTH_MAX {
            let before = names.len();
            usable.clear();
            names.retain(|(name, sheet, stored)| {
                let Some(typed) = self.for_all_cells(stored, *sheet) else {
                    self.relative.insert(name.to_lowercase(), stored.clone());
                    return false;
                };
                usable.push((name.clone(), typed));
                true
            });
            if names.len() == before {
                break;
            }
        }
        (usable, all - names.len())
    }

    /// Returns the formula of a name as people type it, if it means the same in all cells.
    fn for_all_cells(&self, stored: &str, sheet: Option<usize>) -> Option<String> {
        let typed = self.typed(stored, (sheet, None)).and(self.with_tables(stored, (sheet, None)))?;
        let dollars = |formula: &str| formula.matches('$').count();
        (dollars(&absolute(&typed).ok()?) == dollars(&typed)).then_some(typed)
    }

    /// Returns a formula of the file as people type it, with addresses in the place of tables. `None` if it
    /// refers to another file, or to a table that does not exist.
    pub(crate) fn typed(&self, stored: &str, place: Place) -> Option<String> {
        formula::typed(&self.converted(stored, place, false, 0)?)
    }

    /// Returns the same with the references to those tables that the document has.
    pub(super) fn with_tables(&self, stored: &str, place: Place) -> Option<String> {
        formula::typed(&self.converted(stored, place, true, 0)?)
    }

    fn converted(&self, stored: &str, place: Place, keeps_tables: bool, depth: usize) -> Option<String> {
        let push_name = |out: &mut String, name: &str| {
            let relative = (!self.relative.is_empty()).then(|| self.relative.get(&name.to_lowercase()));
            let Some(stored) = relative.flatten() else {
                out.push_str(name);
                return Some(());
            };
            let cell = place.1.filter(|_| depth < DEPTH_MAX && out.len() < formula::UNITS_MAX)?;
            let meant = self.converted(&seen_from(stored, cell).ok()?, place, keeps_tables, depth + 1)?;
            let is_reference = matches!(scan(&meant).ok()?[..], [Piece::Reference { .. }]);
            out.push_str(&if is_reference { meant } else { format!("({meant})") });
            Some(())
        };
        let (mut out, mut rest) = (String::with_capacity(stored.len()), stored);
        while let Some(first) = rest.chars().next() {
            let is_error = first == '#';
            let length = if is_error {
                ERRORS.iter().find(|it| rest.starts_with(*it)).map_or(1, |it| it.len())
            } else {
                word_length(rest)?
            };
            let (word, after) = rest.split_at(length);
            rest = if first == '"' || is_error {
                out.push_str(word);
                after
            } else if let Some((sheets, after)) = self.sheets_at(word, after) {
                self.push_reference(&mut out, sheets?, after, push_name)?
            } else if after.starts_with('[') || length == 0 && first == '[' {
                let (brackets, after) = after.split_at(bracketed_len(after)?);
                out.push_str(&self.cells(self.table(word, place)?, brackets, place, keeps_tables)?);
                after
            } else if length == 0 {
                out.push(first);
                &rest[first.len_utf8()..]
            } else {
                let is_name = !after.starts_with('(');
                match (self.local_name(place.0, word), self.table(word, place).filter(|_| is_name)) {
                    (Some(name), _) if is_name => push_name(&mut out, name)?,
                    (_, Some(table)) if !(keeps_tables && table.2) => {
                        out.push_str(&self.cells(table, "[]", place, false)?)
                    }
                    _ if is_name => push_name(&mut out, word)?,
                    _ => out.push_str(word),
                }
                after
            };
        }
        Some(out)
    }

    fn local_name(&self, sheet: Option<usize>, name: &str) -> Option<&String> {
        self.local.get(&(sheet.filter(|_| !self.local.is_empty())?, name.to_lowercase()))
    }

    /// Returns the table with this name. Without a name, it is the one around the formula.
    fn table(&self, name: &str, (sheet, cell): Place) -> Option<&(usize, Table, bool)> {
        self.tables.iter().find(|(own, table, _)| match name {
            "" => Some(*own) == sheet && cell.is_some_and(|at| table.range.contains((at.row, at.col))),
            name => table.name.to_lowercase() == name.to_lowercase(),
        })
    }

    /// Returns a structured reference as people type it, or its address. `brackets` is its part behind the
    /// name of the table.
    fn cells(
        &self,
        (own, table, is_kept): &(usize, Table, bool),
        brackets: &str,
        (sheet, cell): Place,
        keeps: bool,
    ) -> Option<String> {
        let (mut out, mut found) = (String::new(), None);
        if !(keeps && *is_kept) && (cell.is_none() || sheet != Some(*own)) {
            push_sheet_name(&mut out, self.sheets.get(*own)?);
        }
        structured::replace(brackets.to_owned(), |reference| {
            let address = reference.address(table, cell.map(|at| at.row));
            found = if keeps && *is_kept { Some(reference.written(&table.name, false)) } else { address };
            None
        });
        Some(out + &found?)
    }

    /// Reads `Jan!` or `Jan:Mar!`, which begins with this word. Returns the positions of the first and the
    /// last sheet if they exist, and the text behind the `!`.
    fn sheets_at<'t>(&self, word: &str, after: &'t str) -> Option<(Option<[usize; 2]>, &'t str)> {
        let find = |name: &str| {
            self.sheets.iter().position(|sheet| sheet == name || sheet.to_lowercase() == name.to_lowercase())
        };
        if let Some(rest) = after.strip_prefix(':') {
            let (last, after) = rest.split_at(word_length(rest)?);
            let after = after.strip_prefix('!')?;
            return Some((Some([find(word)?, find(last)?]), after));
        }
        let after = after.strip_prefix('!').filter(|_| !word.is_empty())?;
        let name = word
            .strip_prefix('\'')
            .and_then(|name| name.strip_suffix('\''))
            .unwrap_or(word)
            .replace("''", "'");
        let (first, last) = name.split_once(':').unwrap_or((&name, &name));
        Some((find(first).zip(find(last)).map(<[usize; 2]>::from), after))
    }

    /// Writes the cells or the name at the start of a text, for each of some sheets. Returns the rest.
    fn push_reference<'t>(
        &self,
        out: &mut String,
        [first, last]: [usize; 2],
        text: &'t str,
        push_name: impl Fn(&mut String, &str) -> Option<()>,
    ) -> Option<&'t str> {
        let Some((_, length)) = Reference::read(text) else {
            let (name, after) = text.split_at(word_length(text)?);
            push_name(out, self.local_name(Some(first), name).map_or(name, String::as_str))?;
            return Some(after);
        };
        for sheet in first.min(last)..=first.max(last) {
            out.push_str(if sheet > first.min(last) { "," } else { "" });
            push_sheet_name(out, &self.sheets[sheet]);
            out.push_str(&text[..length]);
        }
        Some(&text[length..])
    }
}

/// Returns the length in bytes of the word or the quoted text at the start. `None` if a quote does not end.
fn word_length(text: &str) -> Option<usize> {
    let Some(quote) = text.chars().next().filter(|first| matches!(first, '"' | '\'')) else {
        return Some(text.find(|c: char| !c.is_alphanumeric() && !"_.$\\".contains(c)).unwrap_or(text.len()));
    };
    let mut end = 0;
    while text[end..].starts_with(quote) {
        end += text[end + 1..].find(quote)? + 2;
    }
    Some(end)
}
