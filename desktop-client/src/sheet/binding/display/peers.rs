//! Publishes the local user's selection and displays other users' selections.

use std::rc::Rc;

use relm4::gtk::prelude::*;
use relm4::gtk::{gdk, glib};
use rustidocs_document::users::presence::SheetCursor;
use rustidocs_sheet::{Position, Sheet};

use crate::session::collaborator::Peer;
use crate::session::presence::SHEET;
use crate::sheet::binding::Binding;
use crate::sheet::grid;
use crate::sheet::selection::Selection;
use crate::ui::NAME_SHOWN;

impl Binding {
    /// Updates the list of other users who have the document open.
    pub(in crate::sheet) fn set_peers(self: &Rc<Self>, peers: Vec<Peer>) {
        self.peers.replace(peers);
        self.show_peers();
        self.update_accessible_description();
    }

    /// Draws remote selections on the current sheet.
    pub(crate) fn show_peers(self: &Rc<Self>) {
        let peers = self.peers.borrow();
        let mut shown = self
            .with_sheet(|_, sheet| {
                peers.iter().filter_map(|peer| peer_selection(sheet, peer)).collect::<Vec<_>>()
            })
            .unwrap_or_default();
        drop(peers);
        for peer in &mut shown {
            let known = |model: &grid::Model| {
                let stands = |known: &&grid::PeerSelection| {
                    known.client == peer.client && known.selection == peer.selection
                };
                model.peers.iter().find(stands).map(|known| known.named)
            };
            peer.named = self.parts.grid.read(known).unwrap_or_else(|| {
                self.hide_name_later(peer.client, peer.selection);
                true
            });
        }
        self.parts.grid.set_field(|model| &mut model.peers, shown);
    }

    /// Hides an idle user's name label after a delay, since it covers cells.
    fn hide_name_later(self: &Rc<Self>, client: u64, selection: Selection) {
        let binding = Rc::downgrade(self);
        glib::timeout_add_local_once(NAME_SHOWN, move || {
            let Some(binding) = binding.upgrade() else { return };
            binding.parts.grid.update(|model| {
                let stands =
                    |peer: &&mut grid::PeerSelection| peer.client == client && peer.selection == selection;
                model.peers.iter_mut().filter(stands).for_each(|peer| peer.named = false);
            });
        });
    }

    /// The local selection, as sheet, row and column ids.
    pub(in crate::sheet) fn cursor(&self) -> Option<serde_json::Value> {
        let selection = self.selection();
        serde_json::to_value(self.with_sheet(|_, sheet| sheet.cursor(&selection))??).ok()
    }

    /// Restores the selection from an earlier [`Binding::cursor`], if its cells still exist.
    pub(in crate::sheet) fn restore_cursor(self: &Rc<Self>, cursor: serde_json::Value) {
        let Ok(cursor) = serde_json::from_value::<SheetCursor>(cursor) else { return };
        let find = |sheet: &Sheet| Some((sheet.id().clone(), sheet.resolve_cursor(&cursor)?));
        let found = self.replica.borrow().workbook().sheets().iter().find_map(find);
        let Some((sheet, selection)) = found else { return };
        self.go_to(&sheet, selection.range());
        // The grid had not been allocated a size yet, so the cell was scrolled to the corner of the viewport.
        self.parts.grid.add_tick_callback(move |grid, _| {
            if grid.height() == 0 {
                return glib::ControlFlow::Continue;
            }
            grid.reveal(Position::default());
            grid.reveal(selection.active);
            glib::ControlFlow::Break
        });
    }

    /// Sends the local selection to peers.
    pub(crate) fn publish_selection(&self) {
        if let Some(cursor) = self.cursor() {
            // If the session is busy, skip this update. The next selection change sends a new one.
            let _ = self.outgoing.handle().set_presence(SHEET, cursor);
        }
    }
}

/// A peer's selection. `None` if it is on another sheet or its cells were deleted.
fn peer_selection(sheet: &Sheet, peer: &Peer) -> Option<grid::PeerSelection> {
    let cursor: SheetCursor = serde_json::from_value(peer.state.get(SHEET)?.clone()).ok()?;
    Some(grid::PeerSelection {
        client: peer.client,
        named: false,
        name: peer.person.name.as_str().into(),
        color: gdk::RGBA::parse(&peer.person.color).ok()?,
        selection: sheet.resolve_cursor(&cursor)?,
    })
}
