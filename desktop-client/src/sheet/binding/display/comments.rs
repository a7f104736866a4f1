//! Marks the cells of threads.

use std::rc::Rc;

use rustidocs_editor::comments::{CellAnchor, CommentAnchor, CommentPlace, Thread};
use rustidocs_sheet::{CellRange, Position};

use crate::sheet::binding::Binding;
use crate::ui::comments::Subject;

impl Binding {
    /// Gives the grid the cells of threads in the shown sheet.
    pub(crate) fn show_comments(&self) {
        let cells = self.commented_here().into_iter().map(|(at, _)| at).collect();
        if self.parts.grid.read(|model| model.commented != cells) {
            self.parts.grid.update(|model| model.commented = cells);
        }
    }

    fn commented_here(&self) -> Vec<(Position, String)> {
        let (replica, shown, commented) =
            (self.replica.borrow(), self.shown.borrow(), self.commented.borrow());
        let here = commented.iter().filter(|(_, anchor)| *anchor.sheet == **shown);
        here.filter_map(|(id, anchor)| Some((anchor.position(replica.workbook())?.1, id.clone()))).collect()
    }
}

impl Subject for Rc<Binding> {
    fn selected(&self) -> Option<CommentAnchor> {
        self.leave();
        let at = self.selection().active;
        self.with_sheet(|workbook, sheet| CellAnchor::new(workbook, sheet, at))?.map(CommentAnchor::Cell)
    }

    fn mark(&self, threads: &[&Thread]) -> Vec<Option<CommentPlace>> {
        self.commented
            .replace(threads.iter().filter_map(|it| Some((it.id.clone(), cell(it)?.clone()))).collect());
        self.show_comments();
        let replica = self.replica.borrow();
        threads.iter().map(|thread| cell(thread)?.place(replica.workbook())).collect()
    }

    fn at_caret(&self) -> Option<String> {
        let active = self.selection().active;
        self.commented_here().into_iter().find(|(at, _)| *at == active).map(|(_, id)| id)
    }

    fn reveal(&self, thread: &Thread) {
        let place = cell(thread).and_then(|anchor| {
            anchor.position(self.replica.borrow().workbook()).map(|(sheet, at)| (sheet.id().clone(), at))
        });
        if let Some((sheet, at)) = place {
            self.go_to(&sheet, CellRange::cell(at));
        }
    }

    fn focus(&self) {
        Binding::focus(self);
    }
}

fn cell(thread: &Thread) -> Option<&CellAnchor> {
    if let CommentAnchor::Cell(anchor) = &thread.anchor { Some(anchor) } else { None }
}
