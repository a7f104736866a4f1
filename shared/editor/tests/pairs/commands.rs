//! Checks that every command is either used by an action, or known to have no cell data.

use std::collections::BTreeSet;

use rustidocs_editor::{Command, Gesture};
use rustidocs_runtime::rng::Rng;
use serde_json::json;

use crate::actions::KINDS;
use crate::replica::User;
use crate::scene::Scene;
use crate::starts;

/// The commands that only change how rows, columns or sheets are displayed, or change nothing.
const WITHOUT_CELL_DATA: &[&str] = &[
    "change_sheet",
    "collapse",
    "expand",
    "filter_column",
    "fit",
    "freeze",
    "freeze_panes",
    "group",
    "hide",
    "print",
    "reapply_filter",
    "remove_filter",
    "resize",
    "restore_filter",
    "set_filter",
    "show",
    "show_all",
    "toggle_filter",
    "ungroup",
];

/// The commands of the action that needs a history, which only a full round has.
const REVERSALS: [&str; 2] = ["undo", "redo"];

/// How often each kind of action is drawn in each start workbook.
const DRAWS: usize = 20;

#[test]
fn every_command_is_generated_or_has_no_cell_data() {
    let mut classified = generated_commands();
    classified.extend(WITHOUT_CELL_DATA.iter().chain(&REVERSALS).map(|name| (*name).to_owned()));

    let all = all_commands();
    let unmatched: Vec<_> = all.symmetric_difference(&classified).collect();
    assert!(unmatched.is_empty(), "use {unmatched:?} in an action, or update WITHOUT_CELL_DATA");
}

fn generated_commands() -> BTreeSet<String> {
    let mut rng = Rng::from_seed(0);
    let mut names = BTreeSet::new();
    for start in starts::all() {
        for kind in KINDS.iter().cycle().take(DRAWS * KINDS.len()) {
            let action = (kind.draw)(&mut Scene::new(&start.stage, User::Ana, 0, &mut rng));
            let Some(plan) = action.and_then(|action| action.plan(&start.stage)) else { continue };
            names.extend(plan.commands.iter().map(|command| command["do"].as_str().unwrap().to_owned()));
        }
    }
    names
}

/// Reads the names from serde's errors: "unknown variant `?`, expected one of `type`, `set_values`, …".
fn all_commands() -> BTreeSet<String> {
    let unknown = json!({"do": "?"});
    let errors = [
        serde_json::from_value::<Command>(unknown.clone()).unwrap_err().to_string(),
        serde_json::from_value::<Gesture>(unknown).unwrap_err().to_string(),
    ];
    errors.iter().flat_map(|error| error.split('`').skip(3).step_by(2)).map(str::to_owned).collect()
}
