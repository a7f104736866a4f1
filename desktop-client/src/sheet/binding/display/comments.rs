//! Marks cells that have comment threads.

use std::rc::Rc;

use rustidocs_editor::comments::{CellAnchor, CommentAnchor, CommentLocation, Thread};
use rustidocs_sheet::{CellRange, Position};

use crate::sheet::binding::Binding;
use crate::ui::comments::CommentTarget;

impl Binding {
    /// Updates the grid with the current sheet's commented cells.
    pub(crate) fn show_comments(&self) {
        let cells = self.commented_cells().into_iter().map(|(at, _)| at).collect();
        self.parts.grid.set_field(|model| &mut model.commented, cells);
    }

    fn commented_cells(&self) -> Vec<(Position, String)> {
        let (replica, shown, commented) =
            (self.replica.borrow(), self.shown.borrow(), self.commented.borrow());
        let here = commented.iter().filter(|(_, anchor)| *anchor.sheet == **shown);
        here.filter_map(|(id, anchor)| Some((anchor.position(replica.workbook())?.1, id.clone()))).collect()
    }
}

impl CommentTarget for Rc<Binding> {
    fn selection_anchor(&self) -> Option<CommentAnchor> {
        self.flush_before_close();
        let at = self.selection().active;
        self.with_sheet(|workbook, sheet| CellAnchor::new(workbook, sheet, at))?.map(CommentAnchor::Cell)
    }

    fn mark(&self, threads: &[&Thread]) -> Vec<Option<CommentLocation>> {
        self.commented.replace(
            threads.iter().filter_map(|it| Some((it.id.clone(), cell_anchor(it)?.clone()))).collect(),
        );
        self.show_comments();
        let replica = self.replica.borrow();
        threads.iter().map(|thread| cell_anchor(thread)?.location(replica.workbook())).collect()
    }

    fn at_caret(&self) -> Option<String> {
        let active = self.selection().active;
        self.commented_cells().into_iter().find(|(at, _)| *at == active).map(|(_, id)| id)
    }

    fn reveal(&self, thread: &Thread) {
        let place = cell_anchor(thread).and_then(|anchor| {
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

fn cell_anchor(thread: &Thread) -> Option<&CellAnchor> {
    if let CommentAnchor::Cell(anchor) = &thread.anchor { Some(anchor) } else { None }
}
