//! Duplicates a sheet.
//!
//! Row and column ids are local to a sheet, so the stored entries are copied as they are. Only references
//! that include the sheet's id, and the defined names that lead to the sheet, need to change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shared::limits::{
    FORMULA_STORED_BYTES_MAX, LONG_MESSAGE_BYTES_MAX, NOTES_MAX, SHEET_NAME_CHARS_MAX, SHEET_NAMES_MAX,
    TABLES_MAX, VALIDATIONS_MAX,
};
use yrs::{Any, Array, Map, Out};

use super::cells::shared_key;
use super::dimensions::order_array;
use super::import::Entries;
use super::undo::content_checksum;
use super::{Axis, EditError};
use crate::action::SheetAction;
use crate::conflict::StepKind;
use crate::document::read;
use crate::formula::names::replace_names;
use crate::formula::stored::OPEN;
use crate::formula::stored::references;
use crate::grid::move_log::MOVE;
use crate::style::rules::{self, Operand, RuleEntry};
use crate::{Cell, NOTES, SHEETS, SheetDocument, SheetEdit, SheetId, VALIDATIONS, Workbook, key};

/// Maximum depth to which names that are defined in terms of other names are followed.
const NAME_DEPTH_MAX: usize = 64;

/// Points stored formulas at the copy instead of the original sheet.
struct Redirect {
    /// How a stored reference to the original starts.
    old: String,
    /// How a stored reference to the copy starts.
    new: String,
    /// The name of each copied name and its original formula, by the original name in lowercase.
    names: BTreeMap<String, (String, String)>,
}

/// The maximum number of copied formulas whose references to other sheets are logged.
const FORMULAS_LOGGED_MAX: usize = 1_000;

impl SheetDocument {
    /// Logs a sheet's references to other sheets. Their copies have no write records, so they are not
    /// adjusted to concurrent edits.
    fn add_outward_references(&mut self, sheet: &str) -> Result<(), EditError> {
        let is_outward = |(_, stored): &(_, &str)| references(stored).any(|it| it.sheet.is_some());
        let formulas = BTreeMap::from_iter(self.sheet(sheet)?.formulas().filter(is_outward));
        for stored in Vec::from_iter(formulas.into_values().take(FORMULAS_LOGGED_MAX).map(str::to_owned)) {
            self.add_reference_steps(StepKind::FixedReference, &stored, "");
        }
        Ok(())
    }

    /// Inserts a copy of a sheet after it and returns its id. Tables and names that refer to the sheet are
    /// copied under new names, which the copied formulas use.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if the copy would exceed a limit of the workbook. Also fails if the
    /// sheet does not exist or the document is corrupt.
    pub fn duplicate_sheet(&mut self, sheet: &str) -> Result<(SheetId, SheetEdit), EditError> {
        self.add_outward_references(sheet)?;
        let (here, workbook, id) = (self.sheet(sheet)?, &self.workbook, self.unique_id(0));
        let redirect = Redirect::new(workbook, sheet, &id)?;
        let names = redirect.names.values().map(|(name, stored)| (name.clone(), redirect.formula(stored)));
        let lists = workbook.validations.values().filter(|list| list.cells.contains(&redirect.old));
        let lists = Vec::from_iter(lists.enumerate().map(|(index, list)| {
            let source = list.source.cells().map(|stored| redirect.formula(stored));
            (format!("{id}-{index}"), list.retargeted(Some(redirect.formula(&list.cells)), source))
        }));
        let all_notes = self.entries_at(&[NOTES])?;
        let notes = Vec::from_iter(all_notes.iter().filter_map(|(key, text)| {
            Some((format!("{id}!{}", key.strip_prefix(sheet)?.strip_prefix('!')?), Some(text.clone())))
        }));
        let copy = |entries: Entries| Vec::from_iter(entries.into_iter().filter_map(|it| redirect.entry(it)));
        let (settings, mut parts) = (copy(self.entries_at(&[SHEETS, sheet])?), Vec::new());
        for part in key::MAPS.into_iter().filter(|part| *part != key::CELLS) {
            parts.push((part, copy(self.entries_at(&[SHEETS, sheet, part])?)));
        }
        let cells = BTreeMap::from_iter(here.cells().filter(|(key, _)| here.position(*key).is_some()));
        let cells = cells.into_iter().map(|(key, cell)| Some((shared_key(here, key), redirect.cell(cell)?)));
        parts.push((key::CELLS, cells.collect::<Option<_>>().ok_or(EditError::TooLarge)?));

        let entries = parts.iter().flat_map(|(_, entries)| entries).chain(&settings);
        let tables: usize = workbook.sheets().iter().chain([here]).map(|it| it.tables.len()).sum();
        if entries.map(|(key, value)| key.len() + value.to_string().len()).sum::<usize>()
            > LONG_MESSAGE_BYTES_MAX
            || tables > TABLES_MAX
            || workbook.names.len() + names.len() > SHEET_NAMES_MAX
            || workbook.validations.len() + lists.len() > VALIDATIONS_MAX
            || lists.iter().any(|(_, json)| json.is_none())
            || all_notes.len() + notes.len() > NOTES_MAX
        {
            return Err(EditError::TooLarge);
        }

        let position = workbook.sheets().iter().take_while(|other| other.id() != here.id()).count() + 1;
        let stem: String = here.name().chars().take(SHEET_NAME_CHARS_MAX - " (9999)".len()).collect();
        let name =
            (2..).map(|number| format!("{stem} ({number})")).find(|it| workbook.sheet_by_name(it).is_none());
        let (id, mut edit) = self.add_sheet(name.as_deref())?;
        // Undo only marks the copy as deleted, so its content needs no undo entries.
        self.without_undo(|document| {
            document.write_position(&mut edit, &id, position)?;
            document.mutate(&mut edit, |txn, sheets| {
                for axis in [Axis::Row, Axis::Col] {
                    if let [Some(old), Some(new)] = [sheet, &id].map(|it| order_array(txn, sheets, it, axis))
                    {
                        let ids =
                            Vec::from_iter(old.iter(txn).filter_map(read::shared_text).map(Any::String));
                        // The first position of an id wins, so the initial ids can stay.
                        new.insert_range(txn, 0, ids);
                    }
                }
            })?;
            parts
                .into_iter()
                .try_for_each(|(part, entries)| document.insert_all(&mut edit, &id, part, entries))?;
            document.write_map(
                &mut edit,
                &[SHEETS, &id],
                settings.into_iter().map(|(key, it)| (key, Some(it))),
            )
        })?;
        self.write_names(&mut edit, names.collect())?;
        self.write_map(&mut edit, &[VALIDATIONS], lists)?;
        self.write_map(&mut edit, &[NOTES], notes)?;
        self.undo_stacks.lock().record_copy(content_checksum(&self.workbook, self.sheet(&id)?));
        Ok((id, edit))
    }

    /// Appends a sheet and performs actions on it, all as one undo step.
    ///
    /// # Errors
    ///
    /// Fails like [`SheetDocument::add_sheet`], or if an action is rejected.
    pub fn add_sheet_with(&mut self, actions: &[SheetAction]) -> Result<(SheetId, SheetEdit), EditError> {
        self.as_one_step(|document| {
            let (id, mut edit) = document.add_sheet(None)?;
            for action in actions {
                edit.extend(document.apply_action(&id, action)?);
            }
            let checksum = content_checksum(&document.workbook, document.sheet(&id)?);
            document.undo_stacks.lock().record_copy(checksum);
            Ok((id, edit))
        })
    }

    /// Returns the plain values in the shared map at `path`, sorted by key.
    fn entries_at(&self, path: &[&str]) -> Result<Entries, EditError> {
        let plain =
            |(key, value): (&str, Out)| if let Out::Any(it) = value { Some((key.into(), it)) } else { None };
        let entries = self.document.read(|txn| {
            read::map_at(txn, path).map(|map| BTreeMap::from_iter(map.iter(txn).filter_map(plain)))
        })?;
        Ok(entries.into_iter().flatten().collect())
    }
}

impl Redirect {
    fn new(workbook: &Workbook, original: &str, copy: &str) -> Result<Redirect, EditError> {
        let [old, new] = [original, copy].map(|id| format!("{OPEN}{id}!"));
        let mut redirect = Redirect { old, new, names: BTreeMap::new() };
        let mut taken: BTreeSet<_> = workbook.names.keys().map(|it| it.to_lowercase()).collect();
        // Counting from 2 would give the same names to copies that two users create concurrently.
        let first_number = 10_000 + u32::from(shared::slot::crc16(copy.as_bytes()));
        let mut others = Vec::from_iter(&workbook.names);
        for _ in 0..NAME_DEPTH_MAX {
            let found =
                Vec::from_iter(others.extract_if(.., |(_, stored)| redirect.formula(stored) != **stored));
            if found.is_empty() {
                return Ok(redirect);
            }
            for (name, stored) in found {
                let numbered =
                    name.rsplit_once('_').filter(|(_, end)| matches!(end.parse(), Ok(10_000..100_000)));
                let stem = numbered.map_or(&**name, |(stem, _)| stem);
                let unused = (first_number..)
                    .map(|it| format!("{stem}_{it}"))
                    .find(|it| taken.insert(it.to_lowercase()));
                redirect.names.extend(unused.map(|new| (name.to_lowercase(), (new, stored.clone()))));
            }
        }
        Err(EditError::TooLarge)
    }

    /// Returns the stored form of a cell's copy, or `None` if its formula would be too long.
    fn cell(&self, cell: &Cell) -> Option<Any> {
        let Cell::Formula(stored) = cell else { return Some(cell.to_shared()) };
        let stored = self.formula(stored);
        (stored.len() <= FORMULA_STORED_BYTES_MAX).then(|| Cell::Formula(stored.into()).to_shared())
    }

    /// Returns the copy of a setting, chart property, style or attribute, unless it only applies to the
    /// original.
    fn entry(&self, (key, value): (Arc<str>, Any)) -> Option<(Arc<str>, Any)> {
        let is_log_entry = key.ends_with(MOVE) || key.starts_with(crate::rebase::KEY);
        if [key::NAME, key::ORDER, key::DELETED, key::MOVING].contains(&&*key) || is_log_entry {
            return None;
        }
        let value = match value {
            Any::String(json) if key.starts_with(rules::KEY) => {
                let mut entry = RuleEntry::from_json(&json)?;
                if let Some(stored) = entry.rule.formula() {
                    entry.rule.values = vec![Operand::Text(self.formula(stored))];
                }
                serde_json::to_string(&entry).ok()?.into()
            }
            Any::String(text) if text.contains(&self.old) => text.replace(&self.old, &self.new).into(),
            other => other,
        };
        Some((key, value))
    }

    fn formula(&self, stored: &str) -> String {
        let replacement = |name: &str| self.names.get(name).map(|(name, formula)| (&**name, &**formula));
        replace_names(stored, replacement).replace(&self.old, &self.new)
    }
}
