//! Actions that type values and formulas into cells, or remove them.

use rustidocs_sheet::Position;
use serde_json::json;

use super::Action;
use crate::grid::{Area, Place};
use crate::scene::Scene;
use crate::trail::Miss;

/// Types a value into one cell, or writes a few cells of a row through the API.
pub(super) fn correct(scene: &mut Scene) -> Option<Action> {
    let area = Area::sized(scene.cell(), 1, if scene.one_in(4) { 2 } else { 1 });
    let values: Vec<_> = area.places().map(|place| scene.value_like(place)).collect();
    Some(Action::entry(move |aim| {
        if aim.is_original() && values.len() > 1 {
            aim.touch(area);
            aim.on_range(area, json!({"do": "set_values", "values": [values]}));
            return Ok(());
        }
        for (place, value) in area.places().zip(&values) {
            let place = aim.cell(place)?;
            aim.type_in(place, value);
        }
        Ok(())
    }))
}

/// Enters a value in all selected cells with Ctrl+Enter.
pub(super) fn type_into(scene: &mut Scene) -> Option<Action> {
    let area = Area::sized(scene.cell(), scene.between(1, 3), scene.between(1, 2));
    let text = scene.value_like(area.first);
    // The web app lists the cells instead if it is offline.
    let is_listed = !text.starts_with('=') && area.first.row.is_multiple_of(2);
    Some(Action::entry(move |aim| {
        for piece in aim.cells(area) {
            let cells = Vec::from_iter(piece.range().positions().map(|at| json!([at.name(), text])));
            let command = if is_listed {
                json!({"do": "enter_cells", "cells": cells})
            } else {
                json!({"do": "type_into", "text": text})
            };
            aim.on_range(piece, command);
        }
        Ok(())
    }))
}

pub(super) fn clear(scene: &mut Scene) -> Option<Action> {
    let area = scene.area();
    Some(Action::new(move |aim| {
        for piece in aim.cells(area) {
            aim.on_range(piece, json!({"do": "clear"}));
        }
        Ok(())
    }))
}

/// Replaces a value everywhere in the workbook.
pub(super) fn replace(scene: &mut Scene) -> Option<Action> {
    let workbook = scene.workbook();
    let model = scene.cell();
    if model.is_blank(workbook) || model.has_formula(workbook) {
        return None;
    }
    let find = model.input(workbook);
    let mut matches = scene.stage.occupied.clone();
    matches.retain(|place| place.input(workbook) == find);
    let with = scene.value_like(model);

    Some(Action::new(move |aim| {
        let places: Vec<_> = matches.iter().filter_map(|place| aim.cell(*place).ok()).collect();
        if aim.reading.is_piecewise {
            for place in places {
                aim.type_in(place, &with);
            }
        } else {
            let command =
                json!({"do": "replace", "find": find, "with": with, "whole_cell": true, "all_sheets": true});
            aim.commands.push(command);
        }
        Ok(())
    }))
}

/// Writes the total of a column directly below it.
pub(super) fn total(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    let col = scene.number_column()?;
    let seen_cell = Place { col, ..list.next_row().first };
    if !seen_cell.is_blank(scene.workbook()) {
        return None;
    }
    let uses_auto_sum = scene.one_in(3);

    Some(Action::entry(move |aim| {
        aim.touch(seen_cell);
        let mut numbers = aim.range(list.records().column(col))?;
        let current = aim.trail.list(list).ok_or(Miss::Gone)?;
        let below_list = Place { col: aim.list_column(list, col)?, ..current.next_row().first };
        let cell = if aim.reading.is_piecewise { aim.cell(seen_cell)? } else { below_list };
        // The list may have grown into or past the total's row, but nobody means a total to include itself.
        if numbers.contains(cell) && numbers.first.row < cell.row {
            numbers.last.row = cell.row - 1;
        }
        if uses_auto_sum && aim.is_original() {
            aim.on_range(cell, json!({"do": "auto_sum"}));
        } else {
            aim.type_in(cell, &format!("=SUM({})", aim.reference(numbers, cell.sheet)));
        }
        Ok(())
    }))
}

/// Writes a formula at a distance from the cells that it refers to.
pub(super) fn reference(scene: &mut Scene) -> Option<Action> {
    match scene.between(0, 3) {
        0 => conditional_sum(scene),
        1 => table_sum(scene),
        _ => Some(sum(scene.spare_cell(), scene.area())),
    }
}

fn sum(cell: Place, area: Area) -> Action {
    Action::entry(move |aim| {
        let cell = aim.cell(cell)?;
        let area = aim.range(area)?;
        aim.type_in(cell, &format!("=SUM({})", aim.reference(area, cell.sheet)));
        Ok(())
    })
}

fn conditional_sum(scene: &mut Scene) -> Option<Action> {
    let cell = scene.spare_cell();
    let records = scene.list.records();
    let shops = records.column(records.first.col + 1);
    let numbers = records.column(scene.number_column()?);
    Some(Action::entry(move |aim| {
        let cell = aim.cell(cell)?;
        let ranges = [aim.range(shops)?, aim.range(numbers)?];
        let [shops, numbers] = ranges.map(|range| aim.reference(range, cell.sheet));
        aim.type_in(cell, &format!("=SUMIF({shops},\"south\",{numbers})"));
        Ok(())
    }))
}

fn table_sum(scene: &mut Scene) -> Option<Action> {
    let cell = scene.spare_cell();
    let list = scene.list;
    let col = scene.number_column()?;
    Some(Action::entry(move |aim| {
        aim.touch(list.area.column(col));
        let cell = aim.cell(cell)?;
        let current = aim.trail.list(list).ok_or(Miss::Gone)?;
        let table = current.table(aim.workbook()).ok_or(Miss::Gone)?;
        let header = current.header(aim.list_column(list, col)?).input(aim.workbook());
        aim.type_in(cell, &format!("=SUM({}[{header}])", table.name));
        Ok(())
    }))
}

/// Restores the lost value of an earlier conflict.
pub(super) fn restore(scene: &mut Scene) -> Option<Action> {
    let conflict = scene.stage.conflicts.iter().find(|conflict| conflict["deleted"].is_null())?;
    let sheet = scene.workbook().sheets().iter().position(|sheet| conflict["sheet"] == sheet.name())?;
    let place = Place::new(sheet, Position::from_a1(conflict["cell"].as_str()?)?);
    let command = json!({"do": "resolve_conflicts", "conflicts": [conflict["id"]], "keep": "lost"});
    let value = conflict["lost"]["value"].as_str()?.to_owned();

    Some(Action::new(move |aim| {
        let place = aim.cell(place)?;
        if aim.is_original() {
            aim.commands.push(command.clone());
        } else {
            aim.type_in(place, &value);
        }
        Ok(())
    }))
}
