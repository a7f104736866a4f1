//! Describes a workbook's conflicts for the conflict bar.

use rustidocs_sheet::Axis;
use rustidocs_sheet::conflict::{ActionKind, Conflict, ConflictSide, Conflicts, DeletedPart};
use rustidocs_sheet::formula::convert::push_sheet_name;

use crate::i18n::{interpolate, tr};
use crate::ui::conflict_bar::{ConflictList, ConflictRow, shorten};

/// A user action in the conflict bar.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum ConflictEvent {
    /// Selects the cell with an address such as `Sheet1!B2`.
    Go(String),
    /// Resolves the conflicts with these ids.
    Resolve(Vec<String>, ConflictSide),
}

/// Returns the contents of the bar.
pub(super) fn list(Conflicts { conflicts, total }: &Conflicts) -> ConflictList<ConflictEvent> {
    let count = conflicts.len();
    let resolve_all = |side| ConflictEvent::Resolve(conflicts.iter().map(|it| it.id.clone()).collect(), side);
    let mut bulk = Vec::new();
    if count > 1 {
        bulk.push((tr!("Restore these {count}", count), resolve_all(ConflictSide::Lost)));
        bulk.push((tr!("Discard these {count}", count), resolve_all(ConflictSide::Current)));
    }
    ConflictList { rows: conflicts.iter().map(row).collect(), bulk, total: *total }
}

fn row(conflict: &Conflict) -> ConflictRow<ConflictEvent> {
    let Conflict { id, cell, moved, actions, lost, current, .. } = conflict;
    let resolve = |side| ConflictEvent::Resolve(vec![id.clone()], side);
    let is_notice = (moved.is_some() || !actions.is_empty()) && lost.value.is_empty();

    let mut choices = Vec::new();
    if !is_notice {
        choices.push((tr!("Restore “{value}”", value = shorten(&lost.value)), resolve(ConflictSide::Lost)));
    }
    let keep = match current.value.as_str() {
        "" if is_notice => tr("Dismiss").to_owned(),
        "" => tr("Discard").to_owned(),
        value => tr!("Keep “{value}”", value = shorten(value)),
    };
    choices.push((keep, resolve(ConflictSide::Current)));
    if conflict.can_keep_both {
        choices.push((tr("Keep both rows").to_owned(), resolve(ConflictSide::Both)));
    }

    let place = address(conflict);
    let go = cell.is_some().then(|| ConflictEvent::Go(place.clone()));
    ConflictRow { place, go, sentence: describe_conflict(conflict), choices }
}

fn address(Conflict { sheet, cell, .. }: &Conflict) -> String {
    let Some(cell) = cell else { return sheet.clone() };
    let mut address = String::new();
    push_sheet_name(&mut address, sheet);
    address + cell
}

fn describe_conflict(Conflict { deleted, moved, actions, lost, current, .. }: &Conflict) -> String {
    let [author, other] =
        [lost, current].map(|it| if it.author.is_empty() { tr("Someone") } else { &it.author });
    if let [first, second] = actions[..] {
        let [first, second] = [first, second].map(action_name);
        return tr!(
            "{author} ({first}) and {other} ({second}) worked on these cells at the same time. Check the result.",
            author,
            first,
            other,
            second
        );
    }
    let message = match deleted {
        Some(DeletedPart::Row) => tr("{author} entered “{lost}”, and {other} deleted the row."),
        Some(DeletedPart::Column) => tr("{author} entered “{lost}”, and {other} deleted the column."),
        Some(DeletedPart::Sheet) => tr("{author} entered “{lost}”, and {other} deleted the sheet."),
        None if moved.is_some() && !lost.value.is_empty() => {
            tr("{other} moved cells at the same time, so the range is {current} instead of {lost}.")
        }
        None if *moved == Some(Axis::Row) => {
            tr("{other} moved rows while someone was editing here. Check your totals.")
        }
        None if moved.is_some() => {
            tr("{other} moved columns while someone was editing here. Check your totals.")
        }
        None if current.value.is_empty() => tr("{author} entered “{lost}”, and {other} cleared the cell."),
        None => tr("{author} entered “{lost}”, and {other} entered “{current}”."),
    };
    interpolate(
        message,
        &[("author", &author), ("other", &other), ("lost", &lost.value), ("current", &current.value)],
    )
}

fn action_name(kind: ActionKind) -> &'static str {
    match kind {
        ActionKind::Cut => tr("cut and paste"),
        ActionKind::Sort => tr("sorting"),
        ActionKind::RemoveRecords => tr("removing rows"),
        ActionKind::Move => tr("moving rows or columns"),
        ActionKind::Insert => tr("inserting rows or columns"),
        ActionKind::Delete => tr("deleting rows or columns"),
        ActionKind::Merge => tr("merging"),
        ActionKind::Format => tr("formatting"),
        ActionKind::Note => tr("a note"),
        ActionKind::Clear => tr("clearing"),
        ActionKind::Formula => tr("a formula"),
        ActionKind::ChartOrRule => tr("a chart or rule"),
        ActionKind::Table => tr("a table"),
        ActionKind::Rename => tr("renaming the sheet"),
        ActionKind::Undo => tr("undo or redo"),
        ActionKind::Edit => tr("entering data"),
    }
}
