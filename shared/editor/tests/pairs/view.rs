//! What users can see in a workbook, as a set of facts that can be compared.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_sheet::{Axis, Position, Sheet, Style, Workbook};
use serde_json::json;

use crate::grid::{self, Area};
use crate::replica::User;

/// Facts by subject, such as `Sheet1!B2` or `Sheet1!B2 note`.
///
/// A name that may have been chosen automatically is replaced: that of a sheet by its position, and that of a
/// table or range by its definition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct View {
    facts: BTreeMap<String, BTreeSet<String>>,
    /// The subjects that need not match a serial order. These include the formats of inserted rows and
    /// columns, each of which is inherited from the neighbor that its user saw.
    exempt: BTreeSet<String>,
}

/// The replacements for names that may have been chosen automatically.
struct Aliases {
    sheets: Vec<(String, String)>,
    names: BTreeMap<String, String>,
}

impl View {
    /// Reads a workbook. The names that exist in `before` are compared as they are.
    pub(crate) fn new(workbook: &Workbook, before: &Workbook) -> View {
        let aliases = Aliases::new(workbook, before);
        let mut view = View { facts: BTreeMap::new(), exempt: BTreeSet::new() };
        for (name, definition) in workbook.listed_names() {
            view.add(format!("name {}", aliases.apply(name)), aliases.apply(&definition));
        }

        for (index, sheet) in workbook.sheets().iter().enumerate() {
            let name = aliases.sheet(sheet.name());
            view.add(format!("tab {}", index + 1), name.to_owned());
            for (subject, fact) in cell_facts(workbook, index).into_iter().chain(range_facts(sheet)) {
                view.add(format!("{name}!{subject}"), aliases.apply(&fact));
            }
            for position in inserted_cells(sheet, before) {
                view.exempt.insert(format!("{name}!{} format", position.name()));
            }
        }
        view
    }

    fn add(&mut self, subject: String, fact: String) {
        self.facts.entry(subject).or_default().insert(fact);
    }

    /// Exempts the cells with one of these formulas from comparisons.
    pub(crate) fn ignoring(mut self, formulas: &BTreeSet<String>) -> View {
        let cells = self.facts.iter().filter(|(_, facts)| facts.is_subset(formulas));
        self.exempt.extend(cells.map(|(subject, _)| subject.clone()));
        self
    }

    /// Copies these values from another view, if their cells are empty in this one.
    pub(crate) fn fill_empty_cells_from(&mut self, other: &View, values: &BTreeSet<String>) {
        for (subject, facts) in other.facts.iter().filter(|(_, facts)| facts.is_subset(values)) {
            self.facts.entry(subject.clone()).or_insert_with(|| facts.clone());
        }
    }

    pub(crate) fn without_broken_names(mut self) -> View {
        self.facts.retain(|subject, facts| {
            !subject.starts_with("name ") || !facts.iter().all(|fact| fact.contains("#REF!"))
        });
        self
    }

    /// Describes each subject in which this view differs from the expected one.
    pub(crate) fn differences(&self, expected: &View) -> Vec<String> {
        let subjects: BTreeSet<_> = self.facts.keys().chain(expected.facts.keys()).collect();
        subjects
            .into_iter()
            .filter(|subject| !self.exempt.contains(*subject))
            .filter(|subject| self.facts.get(*subject) != expected.facts.get(*subject))
            .map(|subject| format!("{subject} is {}, not {}", self.show(subject), expected.show(subject)))
            .collect()
    }

    fn show(&self, subject: &str) -> String {
        let Some(facts) = self.facts.get(subject) else { return "empty".to_owned() };
        facts.iter().map(String::as_str).collect::<Vec<_>>().join(" and ")
    }
}

/// Counts how many cells hold each value. Formulas are left out.
pub(crate) fn count_values(workbook: &Workbook) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for place in grid::occupied(workbook) {
        let input = place.input(workbook);
        if !input.starts_with('=') {
            *counts.entry(input).or_default() += 1;
        }
    }
    counts
}

fn cell_facts(workbook: &Workbook, index: usize) -> Vec<(String, String)> {
    let sheet = &workbook.sheets()[index];
    let window = Area::whole_sheet(index).range();
    let mut facts = Vec::new();

    for (key, _) in sheet.cells() {
        facts.extend(sheet.locate(key).map(|position| (position.name(), workbook.input_text(sheet, key))));
    }
    for (position, note) in sheet.notes_in(window) {
        facts.extend(note.values().map(|text| (format!("{} note", position.name()), text.to_string())));
    }
    for position in window.positions() {
        let style = sheet.style(sheet.key_at(position.row, position.col).unwrap());
        if let Some(style) = style.filter(|style| **style != Style::default()) {
            facts.push((format!("{} format", position.name()), json!(style).to_string()));
        }
        if workbook.has_validations()
            && let Some(validation) = workbook.validation_at(sheet.id(), position)
        {
            let options = workbook.validation_input(sheet.id(), validation);
            facts.push((format!("{} drop-down", position.name()), options));
        }
    }
    for stored in sheet.rules() {
        let operands = stored.display_values(workbook, sheet).join(" ");
        let rule = format!("{:?} {operands} {}", stored.rule.test, json!(stored.rule.style));
        let positions =
            stored.range.positions().filter(|position| window.contains((position.row, position.col)));
        facts.extend(positions.map(|position| (format!("{} rule", position.name()), rule.clone())));
    }
    facts
}

/// Returns the cells in rows and columns that `before` has never had.
fn inserted_cells(sheet: &Sheet, before: &Workbook) -> Vec<Position> {
    let Some(old_sheet) = before.sheet(sheet.id()) else { return Vec::new() };
    let corner = Area::whole_sheet(0).last;
    let mut cells = Vec::new();
    for last in [corner.line(Axis::Row), corner.line(Axis::Col)] {
        let lines = sheet.dimension(last.axis);
        for index in 0..=last.index {
            let id = lines.id(lines.at(index).unwrap());
            if old_sheet.dimension(last.axis).key_for_id(&id).is_none() {
                cells.extend(last.at(index).area().range().positions());
            }
        }
    }
    cells
}

fn range_facts(sheet: &Sheet) -> Vec<(String, String)> {
    let mut facts = Vec::new();
    for merged in sheet.merges() {
        facts.push((merged.name(), "merged".to_owned()));
    }
    for table in sheet.tables() {
        facts.push((format!("{} table", table.range.name()), format!("{} {:?}", table.name, table.columns)));
    }
    for (_, chart) in sheet.charts() {
        let range = chart.range(sheet).map_or("#REF!".to_owned(), |range| range.name());
        facts.push((format!("chart {:?} {:?}", chart.kind, chart.title), range));
    }
    facts
}

impl Aliases {
    fn new(workbook: &Workbook, before: &Workbook) -> Aliases {
        let mut aliases = Aliases { sheets: Vec::new(), names: BTreeMap::new() };
        for (index, sheet) in workbook.sheets().iter().enumerate() {
            let is_personal = User::BOTH.iter().any(|user| sheet.name()[1..].starts_with(user.name()));
            let is_copy = sheet.name().ends_with(')');
            if before.sheet_by_name(sheet.name()).is_none() && (is_copy || !is_personal) {
                aliases.sheets.push((sheet.name().to_owned(), format!("Tab{}", index + 1)));
            }
        }
        for (name, definition) in workbook.listed_names() {
            if before.listed_names().all(|(known, _)| known != name) {
                let alias = format!("<{}>", aliases.apply(&definition).replace(['=', '$'], ""));
                aliases.names.insert(name.to_owned(), alias);
            }
        }
        aliases
    }

    fn sheet<'a>(&'a self, name: &'a str) -> &'a str {
        self.sheets.iter().find(|(actual, _)| actual == name).map_or(name, |(_, alias)| alias)
    }

    /// Replaces the names in a formula or other fact.
    fn apply(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (name, alias) in &self.sheets {
            text = text.replace(&format!("'{name}'!"), &format!("{alias}!"));
            text = text.replace(&format!("{name}!"), &format!("{alias}!"));
        }
        if self.names.is_empty() {
            return text;
        }

        let is_separator = |character: char| !character.is_alphanumeric() && character != '_';
        let mut replaced = String::new();
        for piece in text.split_inclusive(is_separator) {
            let word = piece.trim_end_matches(is_separator);
            replaced.push_str(self.names.get(word).map_or(word, String::as_str));
            replaced.push_str(&piece[word.len()..]);
        }
        replaced
    }
}
