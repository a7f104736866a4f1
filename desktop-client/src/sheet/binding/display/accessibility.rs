//! Describes the grid for assistive technologies: the active cell and its value, the selection, and other
//! users' positions.

use crate::i18n::tr;
use crate::sheet::binding::Binding;
use crate::sheet::grid::PeerSelection;
use crate::sheet::selection::Selection;

impl Binding {
    /// Updates the grid's accessible description.
    pub(crate) fn update_accessible_description(&self) {
        let active = self.selection().active;
        let shown = self.with_sheet(|_, sheet| {
            let key = sheet.key_at(active.row, active.col)?;
            Some(self.values.borrow().display_text(sheet, key))
        });
        let shown = shown.flatten().unwrap_or_default();
        let text = self.parts.grid.read(|model| description(&model.selection, &shown, &model.peers));
        let note = self.parts.grid.read(|model| model.notes.get(&active).cloned());
        self.parts
            .grid
            .describe(&note.map_or_else(|| text.clone(), |note| tr!("{text}; note: {note}", text, note)));
    }
}

/// A description such as `B3: 42; B3 to C5 selected; Ben at C4`.
fn description(selection: &Selection, shown: &str, peers: &[PeerSelection]) -> String {
    let shown = if shown.is_empty() { "empty" } else { shown };
    let mut parts = vec![format!("{}: {shown}", selection.active.name())];
    if !selection.is_single() {
        parts.push(tr!("{cells} selected", cells = format_selection(selection)));
    }
    parts.extend(
        peers.iter().map(|peer| {
            tr!("{name} at {cells}", name = peer.name, cells = format_selection(&peer.selection))
        }),
    );
    parts.join("; ")
}

fn format_selection(selection: &Selection) -> String {
    let active = selection.active.name();
    if selection.is_single() {
        active
    } else {
        tr!("{active} to {last}", active, last = selection.extent.name())
    }
}

#[cfg(test)]
mod tests {
    use relm4::gtk::gdk;

    use super::*;
    use crate::sheet::selection::Position;

    #[test]
    fn describes_cell_selection_and_peers() {
        let at = |row, col| Position { row, col };
        let selection = Selection { active: at(2, 1), extent: at(4, 2) };
        assert_eq!(description(&Selection::cell(at(2, 1)), "", &[]), "B3: empty");
        let peer = |name: &str, selection| PeerSelection {
            client: 2,
            named: true,
            name: name.into(),
            color: gdk::RGBA::BLACK,
            selection,
        };
        let peers = [peer("Ben", Selection::cell(at(3, 2))), peer("Carla", selection)];
        assert_eq!(
            description(&selection, "#DIV/0!", &peers),
            "B3: #DIV/0!; B3 to C5 selected; Ben at C4; Carla at B3 to C5"
        );
    }
}
