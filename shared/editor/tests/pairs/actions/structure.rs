//! Actions on rows, columns and sheets.

use std::cmp::Reverse;

use rustidocs_sheet::Axis;
use serde_json::json;

use super::Action;
use crate::aim::Aim;
use crate::grid::{Area, Line, Place};
use crate::scene::Scene;
use crate::trail::Miss;

/// Inserts a blank row or column.
pub(super) fn insert(scene: &mut Scene) -> Option<Action> {
    let axis = scene.axis();
    let next = scene.line(axis);
    let is_after = next.index > 0 && scene.one_in(3);
    Some(Action::new(move |aim| {
        // A blank line holds no data, so it need not follow a cut.
        let next = match aim.trail.cell_by_id(next.first_cell()) {
            Some(by_id) if aim.reading.is_piecewise => by_id.line(axis),
            _ => aim.gap(next)?,
        };
        if is_after && aim.is_original() {
            aim.on_line(next.at(next.index - 1), json!({"do": "insert_after"}));
        } else {
            aim.on_line(next, json!({"do": "insert"}));
        }
        Ok(())
    }))
}

/// Inserts a record or a column of numbers into a list.
pub(super) fn insert_and_fill(scene: &mut Scene) -> Option<Action> {
    if scene.one_in(3) {
        return insert_column(scene);
    }
    let list = scene.list;
    let next = list.area.row(scene.record_row()).first.line(Axis::Row);
    let fields = scene.new_record();
    Some(Action::entry(move |aim| {
        let row = aim.gap(next)?;
        aim.on_line(row, json!({"do": "insert"}));
        for (col, value) in &fields {
            aim.type_in(Place { col: aim.list_column(list, *col)?, ..row.first_cell() }, value);
        }
        Ok(())
    }))
}

fn insert_column(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    let next = list.header(scene.list_column() + 1).line(Axis::Col);
    let title = scene.word();
    let numbers = [(scene.record_row(), scene.number()), (list.area.last.row, scene.number())];
    Some(Action::entry(move |aim| {
        let column = aim.gap(next)?;
        aim.on_line(column, json!({"do": "insert"}));
        let header = aim.trail.list(list).ok_or(Miss::Gone)?.header(column.index);
        aim.type_in(header, &title);
        for (row, number) in &numbers {
            let row = aim.record(list, *row)?;
            aim.type_in(Place { row, ..header }, number);
        }
        Ok(())
    }))
}

pub(super) fn delete(scene: &mut Scene) -> Option<Action> {
    let mut lines = adjacent_lines(scene);
    // Deleting blank rows or columns after the last used one does nothing.
    lines.retain(|line| {
        let (rows, cols) = scene.workbook().sheets()[line.sheet].used_extent();
        line.index < if line.axis == Axis::Row { rows } else { cols }
    });
    Some(Action::new(move |aim| {
        let mut lines = follow_lines(aim, &lines);
        if aim.is_original() {
            aim.on_range(span(&lines)?, json!({"do": "delete", "axis": lines[0].axis}));
            return Ok(());
        }
        lines.sort_by_key(|line| Reverse(line.index));
        for line in lines {
            aim.on_line(line, json!({"do": "delete"}));
        }
        Ok(())
    }))
}

/// Moves rows or columns by dragging, or one step with the keyboard.
pub(super) fn move_lines(scene: &mut Scene) -> Option<Action> {
    let lines = adjacent_lines(scene);
    let last = *lines.last()?;
    let axis = last.axis;
    let is_step = scene.one_in(3);
    let before = if is_step { last.at(last.index + 2) } else { scene.line(axis) };

    Some(Action::new(move |aim| {
        // The lines that are passed change places too.
        for index in before.index.min(last.index)..before.index.max(last.index) {
            aim.touch(last.at(index).area());
        }
        let lines = follow_lines(aim, &lines);
        let before = aim.gap(before)?;
        if lines.iter().any(|line| line.sheet != before.sheet) {
            return Err(Miss::Scattered);
        }

        if is_step && aim.is_original() {
            aim.on_range(span(&lines)?, json!({"do": "step", "axis": axis}));
        } else if aim.reading.is_piecewise {
            move_one_by_one(aim, &lines, before);
        } else {
            let before = before.first_cell().position().name();
            aim.on_range(span(&lines)?, json!({"do": "move", "axis": axis, "before": before}));
        }
        Ok(())
    }))
}

/// Moves each line with its own command. They use ids, because each move changes the positions.
fn move_one_by_one(aim: &mut Aim, lines: &[Line], before: Line) {
    let workbook = aim.workbook();
    let sheet = &workbook.sheets()[before.sheet];
    let by_id = |line: Line| {
        let key = line.first_cell().key(workbook);
        let cell = json!([sheet.rows().id(key.row), sheet.cols().id(key.col)]);
        json!([cell, cell])
    };
    for line in lines.iter().filter(|line| **line != before) {
        let command =
            json!({"do": "move", "axis": line.axis, "range": by_id(*line), "before": by_id(before)});
        aim.on_sheet(line.sheet, command);
    }
}

fn adjacent_lines(scene: &mut Scene) -> Vec<Line> {
    let axis = scene.axis();
    let first = scene.line(axis);
    if scene.one_in(3) { vec![first, first.at(first.index + 1)] } else { vec![first] }
}

fn follow_lines(aim: &mut Aim, lines: &[Line]) -> Vec<Line> {
    lines.iter().filter_map(|line| aim.line(*line).ok()).collect()
}

fn span(lines: &[Line]) -> Result<Area, Miss> {
    let cells: Vec<_> = lines.iter().map(|line| line.first_cell()).collect();
    Area::around(&cells).ok_or(Miss::Gone)
}

/// Renames or moves a sheet, or adds one with a total.
pub(super) fn arrange_sheets(scene: &mut Scene) -> Option<Action> {
    let sheet = scene.sheet();
    let own_name = scene.word();
    let variant = scene.between(0, 3);
    if variant == 0 {
        return add_report(scene);
    }
    Some(Action::new(move |aim| {
        let last = aim.workbook().sheets().len() - 1;
        let command = match variant {
            1 => json!({"do": "rename_sheet", "name": own_name}),
            2 => json!({"do": "rename_sheet", "name": aim.unused_name("Report")}),
            _ => json!({"do": "move_sheet", "position": if sheet == 0 { last } else { 0 }}),
        };
        let sheet = aim.sheet(sheet)?;
        aim.on_sheet(sheet, command);
        Ok(())
    }))
}

fn add_report(scene: &mut Scene) -> Option<Action> {
    let numbers = scene.list.records().column(scene.number_column()?);
    Some(Action::entry(move |aim| {
        let name = aim.unused_name("Report");
        let numbers = aim.range(numbers)?;
        let text = format!("=SUM({})", aim.absolute_reference(numbers));
        aim.commands.push(json!({"do": "add_sheet", "name": name}));
        aim.commands.push(json!({"do": "type", "sheet": name, "cell": "A1", "text": text}));
        Ok(())
    }))
}

pub(super) fn duplicate_sheet(scene: &mut Scene) -> Option<Action> {
    Some(on_sheet(scene.sheet(), "duplicate_sheet"))
}

pub(super) fn delete_sheet(scene: &mut Scene) -> Option<Action> {
    Some(on_sheet(scene.sheet(), "delete_sheet"))
}

fn on_sheet(sheet: usize, operation: &'static str) -> Action {
    Action::new(move |aim| {
        aim.target.names.push(operation);
        let sheet = aim.sheet(sheet)?;
        aim.on_sheet(sheet, json!({"do": operation}));
        Ok(())
    })
}
