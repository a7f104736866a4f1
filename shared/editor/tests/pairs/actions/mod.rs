//! The things that users do. An action is one step to its user, but can take several commands.

mod clipboard;
mod entries;
mod objects;
mod records;
mod structure;

use serde_json::{Value, json};

use crate::aim::{Aim, Reading, Target};
use crate::grid::Area;
use crate::list::List;
use crate::scene::{Scene, Stage};
use crate::trail::{Miss, Motion, Trail};

/// A kind of action.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Kind {
    pub(crate) name: &'static str,
    /// Draws an action, or returns `None` if the scene or the random choices do not suit this kind.
    pub(crate) draw: fn(&mut Scene) -> Option<Action>,
}

/// The kind that needs an earlier action by the same user.
pub(crate) const UNDO: &str = "undo";

pub(crate) const KINDS: &[Kind] = &[
    Kind { name: "correct", draw: entries::correct },
    Kind { name: "type_into", draw: entries::type_into },
    Kind { name: "clear", draw: entries::clear },
    Kind { name: "replace", draw: entries::replace },
    Kind { name: "total", draw: entries::total },
    Kind { name: "reference", draw: entries::reference },
    Kind { name: "restore", draw: entries::restore },
    Kind { name: "enter_record", draw: records::enter },
    Kind { name: "append_record", draw: records::append },
    Kind { name: "update_record", draw: records::update },
    Kind { name: "delete_record", draw: records::delete },
    Kind { name: "sort", draw: records::sort },
    Kind { name: "remove_duplicates", draw: records::remove_duplicates },
    Kind { name: "make_table", draw: records::make_table },
    Kind { name: "add_column", draw: records::add_column },
    Kind { name: "copy", draw: clipboard::copy },
    Kind { name: "cut", draw: clipboard::cut },
    Kind { name: "fill", draw: clipboard::fill },
    Kind { name: "insert", draw: structure::insert },
    Kind { name: "insert_and_fill", draw: structure::insert_and_fill },
    Kind { name: "delete", draw: structure::delete },
    Kind { name: "move", draw: structure::move_lines },
    Kind { name: "arrange_sheets", draw: structure::arrange_sheets },
    Kind { name: "duplicate_sheet", draw: structure::duplicate_sheet },
    Kind { name: "delete_sheet", draw: structure::delete_sheet },
    Kind { name: "format", draw: objects::format },
    Kind { name: "merge", draw: objects::merge },
    Kind { name: "note", draw: objects::note },
    Kind { name: "name", draw: objects::name },
    Kind { name: "drop_down", draw: objects::drop_down },
    Kind { name: "rule", draw: objects::rule },
    Kind { name: "chart", draw: objects::chart },
    Kind { name: "pivot_table", draw: objects::pivot_table },
    Kind { name: UNDO, draw: undo },
];

type Script = dyn Fn(&mut Aim) -> Result<(), Miss>;

/// What a user means to do, independent of where the targets are when it runs.
pub(crate) struct Action {
    script: Box<Script>,
    /// True if the user enters data, so the action must not be dropped.
    pub(crate) is_entry: bool,
    pub(crate) motion: Motion,
    /// The cells that are on the clipboard in a [`Reading`] that copies early.
    pub(crate) source: Option<Area>,
}

/// An action with the commands that its user sends.
pub(crate) struct Plan {
    pub(crate) action: Action,
    pub(crate) commands: Vec<Value>,
    pub(crate) target: Target,
}

impl Action {
    fn new(script: impl Fn(&mut Aim) -> Result<(), Miss> + 'static) -> Action {
        Action { script: Box::new(script), is_entry: false, motion: Motion::None, source: None }
    }

    fn entry(script: impl Fn(&mut Aim) -> Result<(), Miss> + 'static) -> Action {
        Action { is_entry: true, ..Action::new(script) }
    }

    fn moving(self, motion: Motion) -> Action {
        Action { motion, ..self }
    }

    fn copying(self, source: impl Into<Area>) -> Action {
        Action { source: Some(source.into()), ..self }
    }

    /// Aims the action at the workbook that its user sees.
    pub(crate) fn plan(self, stage: &Stage) -> Option<Plan> {
        let trail = Trail::new(&stage.workbook, &stage.workbook, Motion::None);
        let mut aim = Aim::new(&trail, &stage.lists, Reading::default());
        (self.script)(&mut aim).ok()?;
        Some(Plan { action: self, commands: aim.commands, target: aim.target })
    }

    /// Returns the commands that have the same meaning after another action.
    pub(crate) fn follow(&self, trail: &Trail, lists: &[List], reading: Reading) -> Result<Vec<Value>, Miss> {
        let mut aim = Aim::new(trail, lists, reading);
        (self.script)(&mut aim)?;
        Ok(aim.commands)
    }
}

/// Undoes or redoes the user's previous action.
fn undo(scene: &mut Scene) -> Option<Action> {
    let reversal = scene.stage.reversals[scene.user as usize].clone()?;
    let action = Action::new(move |aim| {
        aim.target = reversal.target.clone();
        aim.commands.push(json!({"do": reversal.command}));
        Ok(())
    });
    Some(action.moving(reversal.motion))
}
