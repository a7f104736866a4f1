//! Keeps both definitions when two users give the same name to different things, as they do when each creates
//! a first table. One definition gets another name, and its author's formulas follow it.

use std::collections::BTreeMap;

use super::Adjustments;
use super::late::LateWrites;
use super::log::{Entry, Operation, OperationLog};
use crate::conflict::BatchId;
use crate::data::table::is_table_definition;
use crate::formula::convert::current_address;
use crate::formula::names::replace_names;
use crate::formula::stored::references;
use crate::grid::anchor::without_tags;
use crate::{Cell, CellRange, SheetId, Workbook};

/// A logged definition.
#[derive(Clone, Copy)]
struct Definition<'l> {
    entry: &'l Entry,
    name: &'l str,
    formula: &'l str,
}

pub(super) fn separate(
    workbook: &mut Workbook,
    log: &OperationLog,
    late: &mut LateWrites<'_>,
    adjustments: &mut Adjustments,
) {
    for rivals in rival_definitions(log, late).into_values() {
        let mut rivals = Vec::from_iter(rivals.into_values());
        rivals.sort_by_key(|rival| rival.likeness_to_stored(workbook));
        let Some(winner) = rivals.pop() else { continue };
        rivals.sort_by_key(|rival| rival.entry.id);
        for loser in
            rivals.into_iter().filter(|rival| !rival.is_same_as(&winner, workbook)).collect::<Vec<_>>()
        {
            let name = loser.replacement_name(workbook);
            adjustments.set_name(workbook, &name, loser.formula.to_owned());
            adjustments.replacement_names.insert(loser.entry.id, name);
        }
    }

    for (entry, missed) in &late.operations {
        let Some(definition) = Definition::new(entry) else { continue };
        let renamed = replacement_names(log, missed, |id| entry.seen.includes(id), adjustments);
        let formula = replace_names(definition.formula, |name| renamed.get(name).copied());
        let name =
            adjustments.replacement_names.get(&entry.id).map_or(definition.name, String::as_str).to_owned();
        if formula != definition.formula
            && workbook.names.get(&name).is_some_and(|it| it == definition.formula)
        {
            adjustments.set_name(workbook, &name, formula);
        }
    }

    for (place, write) in &mut late.cells {
        let Cell::Formula(stored) = &write.cell else { continue };
        let renamed =
            replacement_names(log, &write.missed, |id| log.includes(&write.frontier, id), adjustments);
        if renamed.is_empty() {
            continue;
        }
        let cell = Cell::Formula(replace_names(stored, |name| renamed.get(name).copied()).into());
        if cell != write.cell {
            write.cell = cell.clone();
            adjustments.set_cell(workbook, place.clone(), Some(cell), &write.author);
        }
    }
}

/// Returns the definitions that were concurrent with another one of the same name, grouped by that name.
fn rival_definitions<'l>(
    log: &OperationLog,
    late: &LateWrites<'l>,
) -> BTreeMap<&'l str, BTreeMap<BatchId, Definition<'l>>> {
    let has_own_name = |definition: &Definition<'_>| log.replacement_name(definition.entry.id).is_none();
    let mut groups: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
    for (entry, missed) in &late.operations {
        let Some(one) = Definition::new(entry).filter(has_own_name) else { continue };
        let others = missed.iter().filter_map(|entry| Definition::new(entry)).filter(has_own_name);
        for other in others.filter(|other| other.name == one.name) {
            groups.entry(one.name).or_default().extend([(one.entry.id, one), (other.entry.id, other)]);
        }
    }
    groups
}

/// Returns the new name and the formula of each renamed definition that a late write refers to, by the old
/// name in lowercase.
fn replacement_names<'a>(
    log: &'a OperationLog,
    missed: &[&Entry],
    has_seen: impl Fn(BatchId) -> bool,
    adjustments: &'a Adjustments,
) -> BTreeMap<String, (&'a str, &'a str)> {
    let mut names = BTreeMap::new();
    for missed in missed.iter().filter_map(|entry| Definition::new(entry)) {
        let seen = log
            .entries()
            .filter_map(Definition::new)
            .filter(|definition| definition.name == missed.name && has_seen(definition.entry.id));
        let seen: Vec<Definition<'_>> = seen.collect();
        // A name may have been deleted and defined again. An author who saw two rivals saw the rename too.
        let is_current = |definition: &&Definition<'_>| {
            !seen.iter().any(|later| later.entry.seen.includes(definition.entry.id))
        };
        let meant =
            seen.iter().filter(is_current).min_by_key(|it| log.replacement_name(it.entry.id).is_some());
        let Some(meant) = meant else { continue };
        let id = meant.entry.id;
        let name = adjustments.replacement_names.get(&id).map(String::as_str).or(log.replacement_name(id));
        names.extend(name.map(|name| (meant.name.to_lowercase(), (name, meant.formula))));
    }
    names
}

impl<'l> Definition<'l> {
    fn new(entry: &'l Entry) -> Option<Definition<'l>> {
        let Operation::DefineName { name, formula } = &entry.operation else { return None };
        Some(Definition { entry, name, formula })
    }

    /// Orders rivals so that the last one is the definition that the document has kept. Its author may have
    /// changed it since. If nothing else decides, Yjs keeps the write of the higher client id.
    fn likeness_to_stored(&self, workbook: &Workbook) -> impl Ord + use<> {
        let stored = workbook.names.get(self.name).map_or("", String::as_str);
        (is_same_formula(self.formula, stored), overlap(self.formula, stored, workbook), self.entry.id.client)
    }

    /// Returns true if both users defined the same thing. Tables cannot overlap, so those count as the same.
    fn is_same_as(&self, other: &Definition<'_>, workbook: &Workbook) -> bool {
        let are_tables = is_table_definition(self.formula) && is_table_definition(other.formula);
        is_same_formula(self.formula, other.formula)
            || are_tables && overlap(self.formula, other.formula, workbook)
    }

    /// Returns the first free name in the series `Table1`, `Table2`, or else `Rate_2`, `Rate_3`.
    fn replacement_name(&self, workbook: &Workbook) -> String {
        let stem =
            if is_table_definition(self.formula) { "Table".to_owned() } else { format!("{}_", self.name) };
        // Another replica may already have stored the same replacement.
        let is_free = |name: &String| {
            let taken = workbook.canonical_name(name).and_then(|name| workbook.names.get(name));
            taken.is_none_or(|formula| is_same_formula(formula, self.formula))
        };
        (2..).map(|number| format!("{stem}{number}")).find(is_free).unwrap_or_default()
    }
}

fn is_same_formula(one: &str, other: &str) -> bool {
    without_tags(one) == without_tags(other)
}

/// Returns true if the first references of two stored formulas have a cell in common.
fn overlap(one: &str, other: &str, workbook: &Workbook) -> bool {
    let first_range = |stored: &str| -> Option<(SheetId, CellRange)> {
        let reference = references(stored).next()?;
        let sheet = workbook.sheet(reference.sheet?)?;
        Some((sheet.id().clone(), CellRange::from(&current_address(sheet, &reference)?)))
    };
    first_range(one)
        .zip(first_range(other))
        .is_some_and(|(one, other)| one.0 == other.0 && one.1.overlaps(&other.1))
}
