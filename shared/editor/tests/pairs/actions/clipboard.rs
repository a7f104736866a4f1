//! Actions that copy or move cells.

use rustidocs_sheet::Axis;
use serde_json::json;

use super::Action;
use crate::aim::Aim;
use crate::grid::{Area, Place};
use crate::scene::Scene;
use crate::trail::{Miss, Motion};

pub(super) fn copy(scene: &mut Scene) -> Option<Action> {
    let from = scene.area();
    let to = destination(scene, from)?;
    let has_formulas = from.places().any(|place| place.has_formula(scene.workbook()));
    let mode = if !has_formulas && scene.one_in(4) { "values" } else { "all" };

    let action = Action::new(move |aim| {
        if aim.reading.copies_early {
            let to = aim.block(to)?;
            aim.on_range(to.first, json!({"do": "paste", "mode": mode}));
        } else if aim.reading.is_piecewise {
            for (from, to) in follow_pairs(aim, from.places().zip(to.places()))? {
                paste(aim, from.into(), to, false, mode);
            }
        } else {
            let [from, to] = follow_blocks(aim, from, to)?;
            paste(aim, from, to.first, false, mode);
        }
        Ok(())
    });
    Some(action.copying(from))
}

pub(super) fn cut(scene: &mut Scene) -> Option<Action> {
    let from = scene.area();
    let to = destination(scene, from)?;
    let is_whole_list = from == scene.list.area;

    let action = Action::new(move |aim| {
        let was_cut = from.places().filter(|place| aim.trail.was_cut(*place));
        let cut_by_both: Vec<_> = was_cut.filter_map(|place| aim.trail.cell(place)).collect();
        let blocks = follow_blocks(aim, from, to);

        // A user who moves a whole list means the list, with its current order and records.
        let stays_whole = is_whole_list && blocks.is_ok() && cut_by_both.is_empty();
        if stays_whole || !aim.reading.is_piecewise {
            let [from, to] = blocks?;
            paste(aim, from, to.first, true, "all");
            return Ok(());
        }
        for (from, to) in follow_pairs(aim, from.places().zip(to.places()))? {
            // The guide: "If you both cut the same cells, both destinations keep the values."
            let is_shared = cut_by_both.contains(&from);
            paste(aim, from.into(), to, !is_shared, "all");
            if is_shared && from.has_formula(aim.workbook()) {
                aim.type_in(to, &from.input(aim.workbook()));
            }
        }
        Ok(())
    });
    Some(action.moving(Motion::Cut { from, to }))
}

/// Repeats a cell down or to the right, with the keyboard or the fill handle.
pub(super) fn fill(scene: &mut Scene) -> Option<Action> {
    let source = scene.cell();
    let records = scene.list.records();
    let operation = scene.pick(["fill", "autofill", "autofill_down"])?;
    let area = match operation {
        "autofill_down" if !records.contains(source) => return None,
        "autofill_down" => Area { first: source, last: Place { col: source.col, ..records.last } },
        _ if scene.one_in(4) => Area::sized(source, 1, 2),
        _ => Area::sized(source, scene.between(2, 3), 1),
    };
    // A total below the list would make the fill go further.
    let is_longer = operation == "autofill_down" && !scene.list.next_row().is_blank(scene.workbook());
    if is_longer || source.is_blank(scene.workbook()) {
        return None;
    }

    let targets = Area::around(&area.places().skip(1).collect::<Vec<_>>())?;

    let action = Action::new(move |aim| {
        if aim.is_original() {
            aim.touch(area);
            let from = source.position().name();
            let axis = if area.width() == 1 { Axis::Row } else { Axis::Col };
            match operation {
                "fill" => aim.on_range(area, json!({"do": operation, "axis": axis})),
                "autofill" => aim.on_range(area, json!({"do": operation, "from": from, "repeat": true})),
                _ => aim.on_sheet(source.sheet, json!({"do": operation, "from": from})),
            }
            return Ok(());
        }
        if !aim.reading.copies_early {
            let source = aim.cell(source)?;
            aim.on_range(source, json!({"do": "copy"}));
        }
        for piece in aim.cells(targets) {
            aim.on_range(piece, json!({"do": "paste"}));
        }
        Ok(())
    });
    Some(action.copying(source))
}

/// Returns where to paste: beside the list, below it, onto the source itself, onto other data, or on another
/// sheet.
fn destination(scene: &mut Scene, from: Area) -> Option<Area> {
    let first = match scene.between(0, 7) {
        0 | 1 => Place { col: 11, ..from.first },
        2 => from.first.offset(9, 0),
        3 => from.first.offset(1, 0),
        4 => from.first.offset(0, 1),
        5 => Place { sheet: scene.last_sheet(), ..from.first.offset(4, 3) },
        6 => Place { col: from.first.col, ..scene.list.next_row().first },
        _ => scene.cell(),
    };
    (first != from.first).then(|| from.moved_to(first))
}

fn follow_blocks(aim: &mut Aim, from: Area, to: Area) -> Result<[Area; 2], Miss> {
    let from = if aim.reading.includes_new_records { aim.range(from)? } else { aim.block(from)? };
    Ok([from, aim.block(to)?])
}

/// Follows pairs of a source and a destination, and orders them so that no source is overwritten too early.
fn follow_pairs(
    aim: &mut Aim,
    pairs: impl Iterator<Item = (Place, Place)>,
) -> Result<Vec<(Place, Place)>, Miss> {
    let followed = pairs.filter_map(|(from, to)| Some((aim.cell(from).ok()?, aim.cell(to).ok()?)));
    let mut pending: Vec<_> = followed.filter(|(from, to)| from != to).collect();

    let mut ordered = Vec::new();
    while !pending.is_empty() {
        let is_source = |place: Place| pending.iter().any(|(from, _)| *from == place);
        let next = pending.iter().position(|(_, to)| !is_source(*to)).ok_or(Miss::Scattered)?;
        ordered.push(pending.remove(next));
    }
    Ok(ordered)
}

fn paste(aim: &mut Aim, from: Area, to: Place, cut: bool, mode: &str) {
    aim.on_range(from, json!({"do": "copy", "cut": cut}));
    aim.on_range(to, json!({"do": "paste", "mode": mode}));
}
