//! The `PIVOTTABLE` formula.
//!
//! ```text
//! =PIVOTTABLE(Sales!$A$1:$D,"no_subtotals",Sales!$A$1,"rows month",Sales!$D$1,"sum","$0.00")
//! ```
//!
//! The first argument is the source, including its header row. It can be followed by a string of
//! [`OMISSIONS`]. Each field is then a reference to its header cell, a string of keywords, and more strings:
//!
//! | first keyword | other keywords | further strings |
//! |---|---|---|
//! | `rows`, `columns` | a [`DateGroup`], `descending`, `by_value_1` | number format, items that come first |
//! | an [`Aggregate`] | a [`ShowAs`] | number format, heading, formula of a calculated field |
//! | `only`, `except` | a [`DateGroup`] | items |

use serde::Serialize;
use serde::de::{DeserializeOwned, IntoDeserializer};

use super::{
    Aggregate, DateGroup, Field, Grouping, ItemFilter, PivotTable, PivotTotals, ShowAs, Summarizing,
};
use crate::formula::REF_ERROR;
use crate::formula::convert::push_sheet_name;
use crate::formula::scan::{FormulaToken, quoted_len, scan};
use crate::grid::address::column_name;
use crate::{Axis, Cell, CellRange, Position, Sheet, Workbook};

/// The start of the formula.
const START: &str = "=PIVOTTABLE(";

/// The keywords that leave out the subtotals, the total row and the total column.
pub const OMISSIONS: [&str; 3] = ["no_subtotals", "no_total_row", "no_total_column"];

/// The start of the keyword that sorts by a value, which it numbers from 1.
const BY_VALUE: &str = "by_value_";

/// An argument after the source.
#[derive(Debug, Clone, PartialEq)]
pub enum Argument {
    /// The header cell in this column.
    Header(usize),
    /// A header cell that no longer exists.
    Deleted,
    /// A string.
    Text(String),
}

/// A pivot table in a workbook.
#[derive(Debug, Clone)]
pub struct PlacedPivotTable<'w> {
    /// The source, including its header row, or `None` if it was deleted. An open-ended source reaches the
    /// last row of its sheet.
    pub source: Option<(&'w Sheet, CellRange)>,
    /// The settings, without the fields whose headers are no longer in the source's first row.
    pub table: PivotTable,
}

/// Returns true if a formula, in any form, starts like that of a pivot table.
pub fn is_pivot_formula(formula: &str) -> bool {
    formula.get(..START.len()).is_some_and(|start| start.eq_ignore_ascii_case(START))
}

impl PivotTable {
    /// Reads the arguments after the source. Returns `None` if they are invalid.
    pub fn from_arguments(arguments: &[Argument]) -> Option<PivotTable> {
        let mut table = PivotTable::default();
        // The index of each value in `table`, unless its column was deleted.
        let mut value_indexes = Vec::new();
        for part in arguments.chunk_by(|_, next| matches!(next, Argument::Text(_))) {
            let texts = Vec::from_iter(part.iter().filter_map(Argument::text));
            let keywords = texts.first()?.to_ascii_lowercase();
            let keywords = Vec::from_iter(keywords.split_whitespace());
            let is_value = keywords.first().is_some_and(|first| from_keyword::<Aggregate>(first).is_some());
            match part[0] {
                Argument::Text(_) if texts.len() == 1 => table.totals = read_totals(&keywords)?,
                Argument::Text(_) => return None,
                Argument::Deleted => value_indexes.extend(is_value.then_some(None)),
                Argument::Header(col) => {
                    value_indexes.extend(is_value.then_some(Some(table.values.len())));
                    table.add_field(col, &keywords, &texts[1..])?;
                }
            }
        }

        let mut groups = table.rows.iter().chain(&table.columns);
        if groups.any(|field| field.settings.sort_by_value.is_some_and(|index| index >= value_indexes.len()))
        {
            return None;
        }
        table.follow_values(|index| value_indexes[index]);
        Some(table).filter(PivotTable::is_within_limits)
    }

    fn add_field(&mut self, col: usize, keywords: &[&str], texts: &[&str]) -> Option<()> {
        let (role, options) = keywords.split_first()?;
        let text = |index: usize| texts.get(index).filter(|text| !text.is_empty()).map(ToString::to_string);
        let items = |first: usize| texts.iter().skip(first).map(ToString::to_string).collect();
        match *role {
            "rows" | "columns" => {
                let settings =
                    Grouping { number_format: text(0), order: items(1), ..read_grouping(options)? };
                let fields = if *role == "rows" { &mut self.rows } else { &mut self.columns };
                fields.push(Field { col, settings });
            }
            "only" | "except" => {
                let by = read_option::<DateGroup>(options)?;
                let settings = ItemFilter { items: items(0), exclude: *role == "except", by };
                self.filters.push(Field { col, settings });
            }
            _ if texts.len() > 3 => return None,
            function => {
                let settings = Summarizing {
                    function: from_keyword(function)?,
                    show_as: read_option::<ShowAs>(options)?,
                    number_format: text(0),
                    name: text(1),
                    formula: text(2),
                };
                if settings.formula.is_some() {
                    settings.calculated()?;
                }
                self.values.push(Field { col, settings });
            }
        }
        Some(())
    }

    /// Returns the formula in display form, for a source on the sheet with this name.
    pub fn formula(&self, sheet: &str, source: CellRange) -> String {
        let mut prefix = String::new();
        push_sheet_name(&mut prefix, sheet);
        let header = |col: usize| format!("{prefix}${}${}", column_name(col), source.first_row + 1);

        let mut formula = format!("{START}{}:${}", header(source.first_col), column_name(source.last_col));
        if source.last_row + 1 < Axis::Row.count() {
            formula += &format!("${}", source.last_row + 1);
        }
        let PivotTotals { subtotals, row, column } = self.totals;
        let omitted = OMISSIONS.into_iter().zip([subtotals, row, column]).filter(|(_, is_shown)| !is_shown);
        let omitted = Vec::from_iter(omitted.map(|(keyword, _)| keyword));
        if !omitted.is_empty() {
            push_string(&mut formula, &omitted.join(" "));
        }

        for (col, keywords, texts) in self.written_fields() {
            formula += &format!(",{}", header(col));
            push_string(&mut formula, &keywords.join(" "));
            for text in texts {
                push_string(&mut formula, &text);
            }
        }
        formula + ")"
    }

    /// Returns each field's column, keywords and further strings.
    fn written_fields(&self) -> Vec<(usize, Vec<String>, Vec<String>)> {
        let with_format = |format: &Option<String>, rest: Vec<String>| match format {
            None if rest.is_empty() => rest,
            _ => [vec![format.clone().unwrap_or_default()], rest].concat(),
        };
        let mut written = Vec::new();
        for (role, fields) in [("rows", &self.rows), ("columns", &self.columns)] {
            for Field { col, settings } in fields {
                let mut keywords = vec![role.to_owned()];
                keywords.extend(settings.by.map(to_keyword));
                keywords.extend(settings.descending.then(|| "descending".to_owned()));
                keywords.extend(settings.sort_by_value.map(|index| format!("{BY_VALUE}{}", index + 1)));
                written.push((*col, keywords, with_format(&settings.number_format, settings.order.clone())));
            }
        }
        for Field { col, settings } in &self.values {
            let mut keywords = vec![to_keyword(settings.function)];
            keywords.extend(settings.show_as.map(to_keyword));
            let texts = match &settings.formula {
                Some(formula) => vec![settings.name.clone().unwrap_or_default(), formula.clone()],
                None => Vec::from_iter(settings.name.clone()),
            };
            written.push((*col, keywords, with_format(&settings.number_format, texts)));
        }
        for Field { col, settings } in &self.filters {
            let mut keywords = vec![if settings.exclude { "except" } else { "only" }.to_owned()];
            keywords.extend(settings.by.map(to_keyword));
            written.push((*col, keywords, settings.items.clone()));
        }
        written
    }
}

impl Argument {
    fn text(&self) -> Option<&str> {
        if let Argument::Text(text) = self { Some(text) } else { None }
    }
}

impl Sheet {
    /// Returns the cells whose formulas start like that of a pivot table, in order.
    pub fn pivot_cells(&self) -> Vec<Position> {
        let formulas = self.formulas().filter(|(_, stored)| is_pivot_formula(stored));
        let mut cells = Vec::from_iter(formulas.filter_map(|(key, _)| self.locate(key)));
        cells.sort_unstable();
        cells
    }
}

impl Workbook {
    /// Returns the pivot table whose formula is in this cell. Returns `None` for any other content, and for a
    /// formula that calculates its arguments.
    pub fn pivot_table<'w>(&'w self, sheet: &'w Sheet, at: Position) -> Option<PlacedPivotTable<'w>> {
        if !matches!(sheet.cell_at(at.row, at.col)?, Cell::Formula(stored) if is_pivot_formula(stored)) {
            return None;
        }
        let formula = self.input_text(sheet, sheet.key_at(at.row, at.col)?);
        let mut references = Vec::new();
        let mut arguments = Vec::new();
        for token in scan(formula.get(START.len()..)?.strip_suffix(')')?).ok()? {
            match token {
                FormulaToken::Text(text) => read_constants(text, &mut arguments)?,
                FormulaToken::Reference { sheet: name, target, .. } => {
                    let home = self.resolve_sheet(name.as_deref(), sheet.id())?;
                    references.push((arguments.len(), home, CellRange::from(&target)));
                    arguments.push(Argument::Deleted);
                }
            }
        }

        let source = references.first().filter(|(index, ..)| *index == 0).map(|(_, home, all)| (*home, *all));
        for (index, home, cell) in references {
            if source.is_some_and(|(own, all)| own.id() == home.id() && all.first_row == cell.first_row) {
                arguments[index] = Argument::Header(cell.first_col);
            }
        }
        let (_, arguments) = arguments.split_first().filter(|(first, _)| first.text().is_none())?;
        Some(PlacedPivotTable { source, table: PivotTable::from_arguments(arguments)? })
    }
}

/// Reads the arguments between two references. Returns `None` unless each is a string or `#REF!`.
fn read_constants(mut text: &str, arguments: &mut Vec<Argument>) -> Option<()> {
    loop {
        text = text.trim_start_matches([',', ' ']);
        if text.is_empty() {
            return Some(());
        }
        if let Some(rest) = text.strip_prefix(REF_ERROR) {
            arguments.push(Argument::Deleted);
            text = rest;
            continue;
        }
        text.strip_prefix('"')?;
        let (literal, rest) = text.split_at(quoted_len(text, '"').ok()?);
        arguments.push(Argument::Text(literal[1..literal.len() - 1].replace("\"\"", "\"")));
        text = rest;
    }
}

fn read_totals(keywords: &[&str]) -> Option<PivotTotals> {
    let [subtotals, row, column] = OMISSIONS.map(|omission| !keywords.contains(&omission));
    keywords.iter().all(|keyword| OMISSIONS.contains(keyword)).then_some(PivotTotals {
        subtotals,
        row,
        column,
    })
}

fn read_grouping(keywords: &[&str]) -> Option<Grouping> {
    let mut grouping = Grouping::default();
    for keyword in keywords {
        if *keyword == "descending" {
            grouping.descending = true;
        } else if let Some(number) = keyword.strip_prefix(BY_VALUE) {
            grouping.sort_by_value = Some(number.parse::<usize>().ok()?.checked_sub(1)?);
        } else {
            grouping.by = Some(from_keyword(keyword)?);
        }
    }
    Some(grouping)
}

/// Reads at most one keyword. The outer `None` means that the keywords are invalid.
fn read_option<T: DeserializeOwned>(keywords: &[&str]) -> Option<Option<T>> {
    match keywords {
        [] => Some(None),
        [keyword] => from_keyword(keyword).map(Some),
        _ => None,
    }
}

/// Reads an enum from the name that it has in commands.
fn from_keyword<T: DeserializeOwned>(keyword: &str) -> Option<T> {
    let parsed: Result<T, serde::de::value::Error> = T::deserialize(keyword.into_deserializer());
    parsed.ok()
}

fn to_keyword(option: impl Serialize) -> String {
    serde_json::json!(option).as_str().unwrap_or_default().to_owned()
}

fn push_string(formula: &mut String, text: &str) {
    *formula += &format!(",\"{}\"", text.replace('"', "\"\""));
}
