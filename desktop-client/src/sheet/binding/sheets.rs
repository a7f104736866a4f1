//! Actions on entire sheets, from the tabs and their context menu.

use std::rc::Rc;

use relm4::gtk;
use relm4::gtk::prelude::*;
use rustidocs_editor::Operation;
use rustidocs_sheet::{SheetChange, SheetId};

use super::Binding;
use super::menu::ActionFn;
use crate::i18n::tr;
use crate::sheet::tabs::TabEvent;
use crate::ui::controls;

/// Handlers for the tab menu. They apply to the current sheet.
pub(super) const ACTIONS: &[(&str, ActionFn)] = &[
    ("renameSheet", Binding::prompt_rename),
    ("duplicateSheet", |binding| binding.run(Operation::DuplicateSheet { name: None })),
    ("hideSheet", |binding| binding.run(Operation::ChangeSheet { change: SheetChange::Hidden(true) })),
    ("deleteSheet", Binding::delete_sheet),
    ("moveSheetLeft", |it| {
        it.adjacent_tab(-1).into_iter().for_each(|to| it.run(Operation::MoveSheet { position: to }))
    }),
    ("moveSheetRight", |it| {
        it.adjacent_tab(1).into_iter().for_each(|to| it.run(Operation::MoveSheet { position: to }))
    }),
];

impl Binding {
    pub(super) fn handle_tab_event(self: &Rc<Self>, event: TabEvent) {
        match event {
            TabEvent::Show(place) => self.switch_to_tab(place),
            _ if !self.editable.get() => {}
            TabEvent::Add => self.run(Operation::AddSheet { name: None }),
            TabEvent::Rename => self.prompt_rename(),
            TabEvent::Move(sheet, to) => {
                self.run_with_callback(&sheet, Operation::MoveSheet { position: to }, |_| {})
            }
            TabEvent::Menu(x) => {
                self.end_typing();
                self.focus();
                // The tab itself cannot be the parent, since it is replaced whenever a sheet changes.
                let grid = &self.parts.grid;
                let holds = |side: &str| self.adjacent_tab(if side == "next" { 1 } else { -1 }).is_some();
                let menu = self.menu("tabMenu", grid, &holds);
                menu.set_position(gtk::PositionType::Top);
                return controls::popup_at(&menu, grid, x, f64::from(grid.height() - 1));
            }
        }
        // After picking a sheet, the user expects to type into it. A formula being edited keeps the focus.
        if !self.parts.editor.is_editing() {
            self.focus();
        }
    }

    /// Returns the index of the next (`1`) or previous (`-1`) visible sheet.
    pub(super) fn adjacent_tab(&self, by: isize) -> Option<usize> {
        let places = std::iter::successors(Some(self.tab_index()), |place| place.checked_add_signed(by));
        self.with_sheet(|workbook, _| {
            let mut places = places.skip(1).take_while(|place| *place < workbook.sheets().len());
            places.find(|place| workbook.is_visible(workbook.sheets()[*place].id()))
        })?
    }

    fn prompt_rename(self: &Rc<Self>) {
        let Some((id, name)) = self.id_and_name() else { return };
        self.prompt([tr("Rename sheet"), "", tr("Title"), tr("_Rename")], &name, move |binding, name| {
            binding.run_with_callback(&id, Operation::RenameSheet { name }, |_| {});
        });
    }

    fn delete_sheet(self: &Rc<Self>) {
        let Some((id, name)) = self.id_and_name() else { return };
        self.run_with_callback(&id, Operation::DeleteSheet, move |binding| {
            binding.show_message(tr!("“{name}” was deleted. Undo to restore it.", name));
        });
    }

    fn id_and_name(&self) -> Option<(SheetId, String)> {
        self.with_sheet(|_, sheet| (sheet.id().clone(), sheet.name().to_owned()))
    }
}
