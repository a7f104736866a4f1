//! The oracle. After the users have synced:
//!
//! 1. The replicas show the same workbook and the same conflicts.
//! 2. No value is lost, unless a user saw it and removed it, or a conflict offers it. A serial order is no
//!    excuse, because in a serial order the second user would have seen what they overwrote.
//! 3. The workbook equals the result of a serial order, or a conflict is stored. Because of rule 2, an entry
//!    may remain in a cell that the serial order leaves empty.
//! 4. A conflict is only stored if the actions touched the same data, and it concerns that data. A conflict
//!    between whole actions, about a range that a move has changed, or about a formula that the editor wrote
//!    by itself, may be a false alarm. Their share is limited.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_sheet::{Position, Sheet, Workbook};
use serde_json::{Value, json};

use crate::aim::Reading;
use crate::grid::{self, Place};
use crate::replica::{Replica, User};
use crate::round::Round;
use crate::trail::{Miss, Motion, Trail};
use crate::view::{View, count_values};

/// The client id of the replica that runs a serial order.
const SERIAL_CLIENT: u64 = 12;

/// How many differences and commands a failure lists for each serial order.
const DIFFERENCES_SHOWN_MAX: usize = 6;
const COMMANDS_SHOWN_MAX: usize = 5;

/// A way to break the law, from the most to the least severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Violation {
    Panic,
    ReplicasDiffer,
    ValueLost,
    NoSerialOrder,
    NeedlessConflict,
}

#[derive(Debug, Default)]
pub(crate) struct Verdict {
    pub(crate) has_conflict: bool,
    pub(crate) is_serial: bool,
    /// True if users are asked to check a result that is right.
    pub(crate) is_false_alarm: bool,
    pub(crate) violation: Option<Violation>,
    /// Lines that explain the violation.
    pub(crate) evidence: Vec<String>,
}

/// The result of a serial order that differs from the merged workbook.
struct Mismatch {
    /// The second user's commands.
    commands: Vec<Value>,
    differences: Vec<String>,
}

/// Syncs the replicas, on which the round's actions have run, and checks the result.
pub(crate) fn judge(round: &Round, mut replicas: [Replica; 2]) -> Verdict {
    let own_values = replicas.each_ref().map(|replica| count_values(replica.workbook()));
    let before = &round.stage.workbook;
    let pasted_errors = pasted_reference_errors(round, &replicas);
    Replica::sync(&mut replicas);

    let workbook = replicas[0].workbook();
    let [merged, bens_view] = replicas.each_ref().map(|replica| View::new(replica.workbook(), before));
    let [mut conflicts, bens_conflicts] = replicas.each_ref().map(Replica::conflicts);
    if merged != bens_view || conflicts != bens_conflicts {
        let mut evidence = merged.differences(&bens_view);
        evidence.push(format!("conflicts: {} and {}", Value::from(conflicts), Value::from(bens_conflicts)));
        return Verdict { violation: Some(Violation::ReplicasDiffer), evidence, ..Verdict::default() };
    }

    let lost = lost_values(round, &own_values, workbook, &conflicts);
    // An undo can reopen a conflict of the start workbook.
    let old_conflicts = [&round.start.stage, &round.stage].map(|stage| stage.conflicts.as_slice()).concat();
    conflicts.retain(|conflict| old_conflicts.iter().all(|old| old["id"] != conflict["id"]));
    let has_conflict = !conflicts.is_empty();
    let mismatches = compare_with_serial_orders(round, &merged.ignoring(&pasted_errors), has_conflict);
    let is_serial = mismatches.is_none();

    let is_about_actions = |conflict: &Value| conflict["actions"] != json!([]);
    let is_needless = |conflict: &Value| {
        // A table copies its formulas into a new row, where another user may have typed.
        let offers_entry = own_values.iter().any(|own| {
            conflict["lost"]["value"].as_str().is_some_and(|value| {
                let is_formula = value.starts_with('=');
                (own.contains_key(value) || is_formula && conflict["lost"]["author"] != "") && !is_serial
                    || is_formula && conflict["can_keep_both"] == true
            })
        });
        // A move can change a range that neither action touches.
        let reports_range = !conflict["moved"].is_null() && !is_serial;
        !is_about_actions(conflict)
            && !reports_range
            && !offers_entry
            && (!round.collides() || !concerns_target(round, workbook, conflict))
    };
    // Tables fill in formulas, and an undo restores those that had been rewritten.
    let is_tolerated = |conflict: &Value| {
        let is_formula = |side: &str| conflict[side]["value"].as_str().is_some_and(|it| it.starts_with('='));
        let offers_formula = is_formula("lost") || is_formula("current");
        is_about_actions(conflict)
            || (offers_formula || !conflict["moved"].is_null()) && is_needless(conflict)
    };
    let is_false_alarm = is_serial && has_conflict && conflicts.iter().all(is_tolerated);
    let violation = if !lost.is_empty() {
        Some(Violation::ValueLost)
    } else if !is_serial && conflicts.iter().all(is_needless) {
        Some(Violation::NoSerialOrder)
    } else if conflicts.iter().any(|conflict| is_needless(conflict) && !is_tolerated(conflict)) {
        Some(Violation::NeedlessConflict)
    } else {
        None
    };

    let mut evidence = Vec::from_iter(lost.iter().map(|value| format!("lost: {value}")));
    evidence.extend(conflicts.iter().map(|conflict| format!("conflict: {conflict}")));
    evidence.extend(mismatches.into_iter().flatten());
    Verdict { has_conflict, is_serial, is_false_alarm, violation, evidence }
}

/// Returns the formulas that a user has copied so far that their references left the sheet. The user saw the
/// error. In a serial order, they might have pasted the formula in a row where it has room.
fn pasted_reference_errors(round: &Round, replicas: &[Replica; 2]) -> BTreeSet<String> {
    let copies = |user: &User| round.plans[*user as usize].commands.iter().any(|it| it["cut"] == false);
    let workbooks = User::BOTH.into_iter().filter(copies).map(|user| replicas[user as usize].workbook());
    let inputs =
        workbooks.flat_map(|workbook| grid::occupied(workbook).into_iter().map(|it| it.input(workbook)));
    inputs.filter(|input| input.contains("#REF!")).collect()
}

/// Returns the values that have disappeared although neither user meant that.
fn lost_values(
    round: &Round,
    own_values: &[BTreeMap<String, usize>; 2],
    merged: &Workbook,
    conflicts: &[Value],
) -> Vec<String> {
    let old_values = count_values(&round.stage.workbook);
    let merged_values = count_values(merged);
    let is_lost = |value: &&String| {
        let count = |values: &BTreeMap<String, usize>| values.get(*value).copied().unwrap_or(0);
        let old_count = count(&old_values);
        let [anas_count, bens_count] = User::BOTH.map(|user| {
            // A value that an undo brings back is not a new entry.
            let own_count = count(&own_values[user as usize]);
            if round.stage.reversals[user as usize].is_some() { own_count.min(old_count) } else { own_count }
        });
        let is_removed = old_count > 0 && (anas_count == 0 || bens_count == 0);
        let is_expected = anas_count + bens_count > old_count && !is_removed;
        let is_offered = conflicts.iter().any(|conflict| conflict["lost"]["value"] == **value);
        is_expected && count(&merged_values) == 0 && !is_offered
    };

    let mut lost: Vec<_> = own_values.iter().flat_map(BTreeMap::keys).filter(is_lost).cloned().collect();
    lost.sort();
    lost.dedup();
    lost
}

/// Returns true if a conflict is in a cell that one of the actions touched or inserted. A conflict about a
/// deletion or a move has no such cell, and always counts.
fn concerns_target(round: &Round, merged: &Workbook, conflict: &Value) -> bool {
    if !conflict["deleted"].is_null() || !conflict["moved"].is_null() {
        return true;
    }
    let sheet = merged.sheets().iter().position(|sheet| conflict["sheet"] == sheet.name());
    let position = conflict["cell"].as_str().and_then(Position::from_a1);
    let (Some(sheet), Some(position)) = (sheet, position) else { return false };

    let back = Trail::new(merged, &round.stage.workbook, Motion::None);
    let Some(place) = back.cell_by_id(Place::new(sheet, position)) else { return true };
    round.plans.iter().flat_map(|plan| &plan.target.areas).any(|area| area.contains(place))
}

/// Returns `None` if a serial order produces the merged workbook, and otherwise how each order differs.
fn compare_with_serial_orders(round: &Round, merged: &View, has_conflict: bool) -> Option<Vec<String>> {
    // An action that moves nothing usually behaves as if it came first, so trying that first saves time.
    let mut users = User::BOTH;
    users.sort_by_key(|user| !matches!(round.plans[*user as usize].action.motion, Motion::None));

    let mut lines = Vec::new();
    for first in users {
        let mismatches = compare_with_order(round, first, merged, has_conflict)?;
        let closest = mismatches.into_iter().min_by_key(|mismatch| mismatch.differences.len());
        lines.extend(describe(round, first, closest));
    }
    Some(lines)
}

/// Runs one serial order with each reading of the second action. Returns `None` if a result equals the merged
/// workbook.
fn compare_with_order(
    round: &Round,
    first: User,
    merged: &View,
    has_conflict: bool,
) -> Option<Vec<Mismatch>> {
    let second = &round.plans[first.other() as usize].action;
    let (before, replica) = run_first(round, first);
    let after = replica.workbook().clone();
    let trail = Trail::new(&before, &after, round.plans[first as usize].action.motion);

    let mut unused_replica = Some(replica);
    let mut tried = Vec::new();
    let mut mismatches = Vec::new();
    for reading in Reading::all() {
        let mut commands = match second.follow(&trail, &round.stage.lists, reading) {
            Ok(commands) => commands,
            Err(Miss::Gone) => Vec::new(),
            Err(Miss::Scattered) => continue,
        };
        if tried.contains(&commands) {
            continue;
        }
        tried.push(commands.clone());

        let mut replica = unused_replica.take().unwrap_or_else(|| run_first(round, first).1);
        if replica.run(first.other(), &commands).is_err() {
            commands.clear();
        }
        if commands.is_empty() && second.is_entry {
            continue;
        }

        let result = if commands.is_empty() { &after } else { replica.workbook() };
        let mut expected = View::new(result, &round.stage.workbook);
        if !has_conflict {
            let mut erased = erased_entries(&before, &after, result);
            erased.extend(changed_pivot_table(round, first, &after));
            expected.fill_empty_cells_from(merged, &erased);
        }
        let differences = merged.differences(&expected);
        if differences.is_empty() {
            return None;
        }
        mismatches.push(Mismatch { commands, differences });
    }

    let is_match = |deletion: Value| {
        let mut replica = run_first(round, first).1;
        let is_deleted = replica.run(first.other(), &[deletion]).is_ok();
        // The undo also removes the names that were copied with the sheet. A deletion leaves them broken.
        let expected = View::new(replica.workbook(), &round.stage.workbook).without_broken_names();
        is_deleted && merged.clone().without_broken_names().differences(&expected).is_empty()
    };
    (!sheet_deletions(round, first.other()).into_iter().any(is_match)).then_some(mismatches)
}

/// Returns the values that the first action of a serial order has entered, and the second has erased.
fn erased_entries(before: &Workbook, between: &Workbook, after: &Workbook) -> BTreeSet<String> {
    let [before, between, after] = [before, between, after].map(count_values);
    between.into_keys().filter(|value| !before.contains_key(value) && !after.contains_key(value)).collect()
}

/// If a user has changed a pivot table's settings, returns its new formula, which is that user's entry.
fn changed_pivot_table(round: &Round, user: User, after: &Workbook) -> Option<String> {
    let change = round.plans[user as usize].commands.iter().find(|it| it["do"] == "change_pivot_table")?;
    let sheet = after.sheets().iter().position(|sheet| change["sheet"] == sheet.name())?;
    Some(Place::new(sheet, Position::from_a1(change["cell"].as_str()?)?).input(after))
}

/// If a user's action undoes adding a sheet, returns the deletions that this may mean. A real undo would keep
/// a sheet that has been changed, but this user had not seen the change.
fn sheet_deletions(round: &Round, user: User) -> Vec<Value> {
    let is_undo = round.plans[user as usize].commands.iter().any(|command| command["do"] == "undo");
    let earlier = round.history.iter().filter(|(author, _)| *author == user).filter_map(|it| it.1.last());
    let has_added = earlier.into_iter().any(|it| it["do"] == "add_sheet" || it["do"] == "duplicate_sheet");
    let is_new = |sheet: &&Sheet| round.start.stage.workbook.sheet(sheet.id()).is_none();
    let added = round.stage.workbook.sheets().iter().filter(|sheet| is_undo && has_added && is_new(sheet));
    added.map(|sheet| json!({"do": "delete_sheet", "sheet": sheet.name()})).collect()
}

fn describe(round: &Round, first: User, closest: Option<Mismatch>) -> Vec<String> {
    let second = first.other();
    let order = format!("{} first, then {}", first.name(), second.name());
    let Some(Mismatch { commands, mut differences }) = closest else {
        return vec![format!("{order}: not possible")];
    };

    if differences.len() > DIFFERENCES_SHOWN_MAX {
        let hidden = differences.split_off(DIFFERENCES_SHOWN_MAX);
        differences.push(format!("{} more", hidden.len()));
    }
    let commands = match commands.len() {
        0 => "no effect".to_owned(),
        _ if commands == round.plans[second as usize].commands => "as above".to_owned(),
        1..=COMMANDS_SHOWN_MAX => Value::from(commands).to_string(),
        count => format!("{count} commands, cell by cell"),
    };
    vec![format!("{order}: {commands}"), format!("  merged {}", differences.join("; "))]
}

/// Runs the history and one user's action on a new replica. Also returns the workbook between the two, which
/// is when the other user makes an early copy.
fn run_first(round: &Round, first: User) -> (Workbook, Replica) {
    if round.history.len() == User::BOTH.len() {
        return undo_first(round, first);
    }
    let mut replica = Replica::load(SERIAL_CLIENT, &round.start.snapshot);
    for (user, commands) in &round.history {
        replica.run(*user, commands).unwrap();
    }

    if let Some(source) = round.plans[first.other() as usize].action.source {
        let sheet = replica.workbook().sheets()[source.sheet()].name();
        let copy = json!({"do": "copy", "sheet": sheet, "range": source.range().name()});
        replica.run(first.other(), &[copy]).unwrap();
    }

    // The history's rows and charts have other ids on this replica, so the commands are written again.
    let before = replica.workbook().clone();
    let trail = Trail::new(&before, &before, Motion::None);
    let commands = round.plans[first as usize].action.follow(&trail, &round.stage.lists, Reading::default());
    replica.run(first, &commands.unwrap()).unwrap();
    (before, replica)
}

/// Like [`run_first`], if both users undo. The second user's earlier action may refer to ids from the first
/// one's, and may have rewritten its cells, so the history needs the same replicas as in the round.
fn undo_first(round: &Round, first: User) -> (Workbook, Replica) {
    let mut replicas = round.clients.map(|client| Replica::load(client, &round.start.snapshot));
    let undo = (first, round.plans[first as usize].commands.clone());
    for (user, commands) in round.history.iter().chain([&undo]) {
        replicas[*user as usize].run(*user, commands).unwrap();
        Replica::sync(&mut replicas);
    }
    let [ana, ben] = replicas;
    (round.stage.workbook.clone(), if first == User::Ana { ben } else { ana })
}
