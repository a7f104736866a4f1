//! Describes the grid for screen readers: the active cell with its value and formula, the selection, and
//! other users' positions.

use rustidocs_sheet::Cell;

use crate::i18n::tr;
use crate::sheet::binding::Binding;
use crate::sheet::grid::PeerSelection;
use crate::sheet::selection::Selection;

/// The maximum length of the spoken text, in characters.
const SPOKEN_CHARS_MAX: usize = 2_000;

impl Binding {
    /// Updates the grid's accessible name and description.
    pub(crate) fn update_accessible_description(&self) {
        let (grid, selection) = (&self.parts.grid, self.selection());
        let active = selection.active;
        let content = self.with_sheet(|workbook, sheet| {
            let key = sheet.key_at(active.row, active.col)?;
            let is_formula = matches!(sheet.cell(key), Some(Cell::Formula(_)));
            let formula = is_formula.then(|| workbook.input_text(sheet, key));
            Some((self.values.borrow().display_text(sheet, key), formula))
        });
        let (shown, formula) = content.flatten().unwrap_or_default();
        let mut text = describe_cell(&selection, &shown, formula.as_deref());
        if let Some(note) = grid.read(|model| model.notes.get(&active).cloned()) {
            text = tr!("{text}; note: {note}", text, note);
        }
        let peers = grid.read(|model| describe_peers(&model.peers));
        grid.describe(text.chars().take(SPOKEN_CHARS_MAX).collect(), &peers);
    }
}

/// A description such as `B3: 42; formula =B2*2; B3 to C5 selected`.
fn describe_cell(selection: &Selection, shown: &str, formula: Option<&str>) -> String {
    let address = selection.active.name();
    let mut parts = vec![match (shown, formula) {
        ("", None) => format!("{address}: {}", tr("empty")),
        // The result may not have been calculated yet.
        ("", Some(_)) => address,
        _ => format!("{address}: {shown}"),
    }];
    parts.extend(formula.map(|formula| tr!("formula {formula}", formula)));
    if !selection.is_single() {
        parts.push(tr!("{cells} selected", cells = format_selection(selection)));
    }
    parts.join("; ")
}

/// A description such as `Ben at C4`.
fn describe_peers(peers: &[PeerSelection]) -> String {
    let place = |peer: &PeerSelection| {
        tr!("{name} at {cells}", name = peer.name, cells = format_selection(&peer.selection))
    };
    Vec::from_iter(peers.iter().map(place)).join("; ")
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
        assert_eq!(describe_cell(&Selection::cell(at(2, 1)), "", None), "B3: empty");
        let peer = |name: &str, selection| PeerSelection {
            client: 2,
            named: true,
            name: name.into(),
            color: gdk::RGBA::BLACK,
            selection,
        };
        let peers = [peer("Ben", Selection::cell(at(3, 2))), peer("Carla", selection)];
        assert_eq!(
            describe_cell(&selection, "#DIV/0!", Some("=1/0")),
            "B3: #DIV/0!; formula =1/0; B3 to C5 selected"
        );
        assert_eq!(describe_peers(&peers), "Ben at C4; Carla at B3 to C5");
    }
}
