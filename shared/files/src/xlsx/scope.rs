//! Reference types that xlsx supports but our documents do not: multi-sheet references and sheet-scoped
//! names. They are converted to plain references and names, as are references to unsupported tables.
//!
//! A defined name with relative references (no `$`) refers to different cells depending on where it is used,
//! so it is expanded inline.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use rustidocs_sheet::exchange::imported_workbook::ImportedSheet;
use rustidocs_sheet::formula::convert::{push_sheet_name, rebase_to_cell};
use rustidocs_sheet::formula::scan::{FormulaToken, bracketed_len, scan};
use rustidocs_sheet::formula::structured;
use rustidocs_sheet::formula::to_absolute;
use rustidocs_sheet::grid::address::Reference;
use rustidocs_sheet::{Position, SheetTable};

use super::formula;

/// Error values that end in `!` and could be mistaken for a sheet prefix.
const ERRORS: [&str; 7] = ["#REF!", "#NUM!", "#VALUE!", "#DIV/0!", "#NULL!", "#SPILL!", "#CALC!"];

/// Maximum depth of nested name expansion, which guards against self-referential names.
const DEPTH_MAX: usize = 16;

/// A file's sheets, tables and names. Sheets are identified by their index in the file.
#[derive(Default)]
pub(crate) struct WorkbookScope {
    sheets: Vec<String>,
    /// Each table, its sheet, and whether it was imported.
    pub(super) tables: Vec<(usize, SheetTable, bool)>,
    /// The new name for each sheet-scoped name, keyed by sheet and lowercased name.
    local: BTreeMap<(usize, String), String>,
    /// The formulas of defined names that are expanded inline, keyed by lowercased name.
    relative: BTreeMap<String, String>,
    /// The sheets that replace those of other files, keyed by a lowercased name such as `[1]prices`.
    links: BTreeMap<String, usize>,
    /// The names of those sheets that a formula has referred to.
    pub(super) used_links: RefCell<BTreeSet<String>>,
    /// True once a reference such as `Jan:Mar!A1` has been expanded.
    pub(crate) has_sheet_ranges: Cell<bool>,
}

/// A formula's sheet and cell, if any.
pub(crate) type FormulaLocation = (Option<usize>, Option<Position>);

impl WorkbookScope {
    /// Creates the scope for a file with these sheets.
    pub(crate) fn new(sheets: Vec<String>) -> WorkbookScope {
        WorkbookScope { sheets, ..WorkbookScope::default() }
    }

    /// Returns an empty hidden sheet. Its name is made unique.
    pub(super) fn hidden_sheet(&self, name: &str) -> ImportedSheet {
        let mut sheet = ImportedSheet { name: name.to_owned(), ..ImportedSheet::default() };
        while self.sheets.iter().any(|other| other.to_lowercase() == sheet.name.to_lowercase()) {
            sheet.name.push('_');
        }
        sheet.properties.hidden = true;
        sheet
    }

    /// Redirects references to another file's sheet, if the workbook has room for one more sheet.
    pub(super) fn add_link(&mut self, external: &str, sheet: &str) {
        if self.sheets.len() + 1 < shared::limits::SHEETS_MAX {
            self.links.insert(external.to_lowercase(), self.sheets.len());
            self.sheets.push(sheet.to_owned());
        }
    }

    /// Registers a name of another file, as in `[1]!Rate`, if it refers to one absolute range.
    pub(super) fn add_linked_name(&mut self, link: usize, name: &str, formula: &str) {
        let (sheet, cells) = formula.trim_start_matches('=').split_once('!').unwrap_or_default();
        if cells.starts_with('$') && Reference::read(cells).is_some_and(|(_, length)| length == cells.len()) {
            let reference = format!("'[{link}]{}'!{cells}", sheet.trim_matches('\''));
            self.relative.insert(format!("[{link}]!{}", name.to_lowercase()), reference);
        }
    }

    /// Registers a file's defined names. Returns the supported names with their formulas, and the number of
    /// unsupported names. If a name is defined more than once, the sheet name is appended to each
    /// sheet-scoped definition.
    pub(crate) fn define(
        &mut self,
        mut names: Vec<(String, Option<usize>, String)>,
    ) -> (Vec<(String, String)>, usize) {
        for (name, _, cells) in names.iter_mut().filter(|(name, ..)| name.starts_with("_xlnm.Print_")) {
            *name = name.trim_start_matches("_xlnm.").to_owned();
            // Print titles may list columns before rows.
            *cells = cells.rsplit(',').next().filter(|_| name == "Print_Titles").unwrap_or(cells).to_owned();
        }
        // Skip the internal names used for filters and for functions that older applications lack.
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
        // A name that depends on a relative name is also relative.
        for _ in 0..DEPTH_MAX {
            let before = names.len();
            usable.clear();
            names.retain(|(name, sheet, stored)| {
                let Some(typed) = self.absolute_formula(stored, *sheet) else {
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

    /// Returns a name's formula in input syntax, provided that it does not depend on which cell uses the
    /// name.
    fn absolute_formula(&self, stored: &str, sheet: Option<usize>) -> Option<String> {
        let typed = self
            .to_input_syntax(stored, (sheet, None))
            .and(self.to_input_syntax_with_tables(stored, (sheet, None)))?;
        let dollars = |formula: &str| formula.matches('$').count();
        (dollars(&to_absolute(&typed).ok()?) == dollars(&typed)).then_some(typed)
    }

    /// Converts a formula to input syntax, replacing table references with addresses. Returns `None` if it
    /// refers to a nonexistent table, or to another file whose values are unknown.
    pub(crate) fn to_input_syntax(&self, stored: &str, place: FormulaLocation) -> Option<String> {
        formula::to_input_syntax(&self.convert(stored, place, false, 0)?)
    }

    /// Like `to_input_syntax`, but keeps references to imported tables.
    pub(super) fn to_input_syntax_with_tables(&self, stored: &str, place: FormulaLocation) -> Option<String> {
        formula::to_input_syntax(&self.convert(stored, place, true, 0)?)
    }

    fn convert(
        &self,
        stored: &str,
        place: FormulaLocation,
        keeps_tables: bool,
        depth: usize,
    ) -> Option<String> {
        let push_name = |out: &mut String, name: &str| {
            let relative = (!self.relative.is_empty()).then(|| self.relative.get(&name.to_lowercase()));
            let Some(stored) = relative.flatten() else {
                out.push_str(name);
                return (!name.starts_with('[')).then_some(());
            };
            let cell = place.1.filter(|_| depth < DEPTH_MAX && out.len() < formula::UNITS_MAX)?;
            let meant = self.convert(&rebase_to_cell(stored, cell).ok()?, place, keeps_tables, depth + 1)?;
            let is_reference = matches!(scan(&meant).ok()?[..], [FormulaToken::Reference { .. }]);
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
            } else if let Some((sheets, after)) = self.parse_sheet_prefix(word, after) {
                self.push_reference(&mut out, sheets?, after, push_name)?
            } else if after.starts_with('[') || length == 0 && first == '[' {
                let (brackets, after) = after.split_at(bracketed_len(after)?);
                out.push_str(&self.structured_reference(
                    self.table(word, place)?,
                    brackets,
                    place,
                    keeps_tables,
                )?);
                after
            } else if length == 0 {
                out.push(first);
                &rest[first.len_utf8()..]
            } else {
                let is_name = !after.starts_with('(');
                match (self.local_name(place.0, word), self.table(word, place).filter(|_| is_name)) {
                    _ if first == '[' && !is_name => return None,
                    (Some(name), _) if is_name => push_name(&mut out, name)?,
                    (_, Some(table)) if !(keeps_tables && table.2) => {
                        out.push_str(&self.structured_reference(table, "[]", place, false)?)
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

    /// Returns the table with this name or, if there is no name, the table containing the formula.
    fn table(&self, name: &str, (sheet, cell): FormulaLocation) -> Option<&(usize, SheetTable, bool)> {
        self.tables.iter().find(|(own, table, _)| match name {
            "" => Some(*own) == sheet && cell.is_some_and(|at| table.range.contains((at.row, at.col))),
            name => table.name.to_lowercase() == name.to_lowercase(),
        })
    }

    /// Returns a structured reference in input syntax, or its address. `brackets` is the part after the table
    /// name.
    fn structured_reference(
        &self,
        (own, table, is_kept): &(usize, SheetTable, bool),
        brackets: &str,
        (sheet, cell): FormulaLocation,
        keeps: bool,
    ) -> Option<String> {
        let (mut out, mut found) = (String::new(), None);
        if !(keeps && *is_kept) && (cell.is_none() || sheet != Some(*own)) {
            push_sheet_name(&mut out, self.sheets.get(*own)?);
        }
        structured::replace(brackets.to_owned(), |reference| {
            let address = reference.address(table, cell.map(|at| at.row));
            found = if keeps && *is_kept {
                Some(reference.to_qualified_string(&table.name, false))
            } else {
                address
            };
            None
        });
        // Outside the table's rows, there is no "this row".
        let is_outside = cell.is_some() && brackets.contains("#This Row");
        found.map(|found| out + &found).or(is_outside.then(|| "#VALUE!".to_owned()))
    }

    /// Parses a sheet prefix such as `Jan!` or `Jan:Mar!` that begins with the given word. Returns the
    /// indexes of the first and last sheets, if they exist, and the text after the `!`.
    fn parse_sheet_prefix<'t>(&self, word: &str, after: &'t str) -> Option<(Option<[usize; 2]>, &'t str)> {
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
        if let Some(index) = self.links.get(&name.to_lowercase()).filter(|_| Reference::read(after).is_some())
        {
            self.used_links.borrow_mut().insert(self.sheets[*index].clone());
            return Some((Some([*index; 2]), after));
        }
        let (first, last) = name.split_once(':').unwrap_or((&name, &name));
        Some((find(first).zip(find(last)).map(<[usize; 2]>::from), after))
    }

    /// Writes the reference or name at the start of the text, once for each of the given sheets. Returns the
    /// remaining text.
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
        self.has_sheet_ranges.update(|it| it || first != last);
        for (index, sheet) in self.sheets[first.min(last)..=first.max(last)].iter().enumerate() {
            out.push_str(if index > 0 { "," } else { "" });
            push_sheet_name(out, sheet);
            out.push_str(&text[..length]);
        }
        Some(&text[length..])
    }
}

/// Returns the byte length of the leading word or quoted string, or `None` for an unterminated quote.
fn word_length(text: &str) -> Option<usize> {
    // A sheet or name of another file, as in `[1]Prices!B2` or `[1]!Rate`.
    if let Some((link, name)) = text.strip_prefix('[').and_then(|rest| rest.split_once(']'))
        && link.parse::<u16>().is_ok()
        && let name = name.strip_prefix('!').unwrap_or(name)
        && name.starts_with(|c: char| c.is_alphanumeric() || c == '_')
    {
        return Some(text.len() - name.len() + word_length(name)?);
    }
    let Some(quote) = text.chars().next().filter(|first| matches!(first, '"' | '\'')) else {
        return Some(text.find(|c: char| !c.is_alphanumeric() && !"_.$\\".contains(c)).unwrap_or(text.len()));
    };
    let mut end = 0;
    while text[end..].starts_with(quote) {
        end += text[end + 1..].find(quote)? + 2;
    }
    Some(end)
}
