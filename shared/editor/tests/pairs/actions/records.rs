//! Actions on a list and its records.

use rustidocs_sheet::Axis;
use rustidocs_sheet::grid::address::column_name;
use serde_json::{Map, Value, json};

use super::Action;
use crate::aim::Aim;
use crate::grid::Place;
use crate::list::List;
use crate::replica::NEW_TABLE;
use crate::scene::Scene;
use crate::trail::{Miss, Motion};

/// Types a record into the next free row. If the totals are there, inserts a row above them first.
pub(super) fn enter(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    let seen_row = list.next_row();
    let has_totals = !seen_row.is_blank(scene.workbook());
    let fields = scene.new_record();
    Some(Action::entry(move |aim| {
        let mut row = aim.list_end(list)?.next_row();
        if has_totals && aim.reading.is_piecewise {
            // The row that the user inserted can also end up above the other user's new record.
            let next = aim.gap(seen_row.first.line(Axis::Row))?;
            aim.on_line(next, json!({"do": "insert"}));
            row = row.row(next.index);
        } else if aim.reading.is_piecewise {
            // The record can also end up below the other user's.
            while !row.is_blank(aim.workbook()) {
                row = row.row(row.first.row + 1);
            }
        } else if !row.is_blank(aim.workbook()) {
            aim.touch(seen_row.first.line(Axis::Row).area());
            aim.on_line(row.first.line(Axis::Row), json!({"do": "insert"}));
        }
        for (col, value) in &fields {
            aim.type_in(Place { col: aim.list_column(list, *col)?, ..row.first }, value);
        }
        Ok(())
    }))
}

/// Adds a record through the API.
pub(super) fn append(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    let fields = scene.new_record();
    let operation = scene.pick(["append_rows", "add_records", "upsert_records"])?;
    Some(Action::entry(move |aim| {
        // Adding a record inserts a whole row.
        aim.touch(list.next_row().first.line(Axis::Row).area());
        let current = aim.list_end(list)?;

        let mut row = vec![Value::Null; list.area.width()];
        let mut named = Map::new();
        for (col, value) in &fields {
            row[col - list.area.first.col] = json!(value);
            named.insert(current.header(aim.list_column(list, *col)?).input(aim.workbook()), json!(value));
        }
        let records = json!([{"fields": named}]);
        let command = match operation {
            "append_rows" if aim.is_original() => json!({"do": operation, "values": [row]}),
            "upsert_records" if aim.is_original() => {
                json!({"do": operation, "key": [named.keys().next().ok_or(Miss::Gone)?], "records": records})
            }
            _ => json!({"do": "add_records", "records": records}),
        };
        on_list(aim, current, command);
        Ok(())
    }))
}

/// Changes one field of a record through the API.
pub(super) fn update(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    let place = Place { row: scene.record_row(), col: scene.value_column()?, ..list.area.first };
    let value = scene.value_like(place);
    Some(Action::entry(move |aim| {
        let place = aim.cell(place)?;
        if aim.is_original() {
            let header = list.header(place.col).input(aim.workbook());
            let record = json!({"id": record_id(aim, list, place.row), "fields": {header: value}});
            on_list(aim, list, json!({"do": "update_records", "records": [record]}));
        } else {
            aim.type_in(place, &value);
        }
        Ok(())
    }))
}

/// Deletes a record through the API.
pub(super) fn delete(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    let seen_row = scene.record_row();
    Some(Action::new(move |aim| {
        // Deleting a record removes its row.
        aim.touch(list.area.row(seen_row).first.line(Axis::Row).area());
        let row = aim.record(list, seen_row)?;
        let current = aim.trail.list(list).ok_or(Miss::Gone)?;
        // The API cannot address the record if the other user has overwritten the list's header.
        if aim.reading.is_piecewise && !aim.is_original() {
            aim.on_line(current.area.row(row).first.line(Axis::Row), json!({"do": "delete"}));
            return Ok(());
        }
        let command = json!({"do": "delete_records", "ids": [record_id(aim, current, row)]});
        on_list(aim, current, command);
        Ok(())
    }))
}

pub(super) fn sort(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    let seen_col = scene.value_column()?;
    let descending = scene.one_in(2);
    let uses_button = scene.one_in(2);
    let action = Action::new(move |aim| {
        let current = whole_rows(aim, list)?;
        let col = aim.list_column(list, seen_col)?;
        if uses_button && aim.is_original() {
            let command = json!({"do": "quick_sort", "descending": descending});
            aim.on_range(list.records().column(col).first, command);
        } else {
            let by = json!([{"column": {"index": column_name(col)}, "descending": descending}]);
            aim.on_range(current.area, json!({"do": "sort", "by": by, "header": true}));
        }
        Ok(())
    });
    Some(action.moving(Motion::Reorder(list.records())))
}

/// Keeps the first record of each shop.
pub(super) fn remove_duplicates(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    let action = Action::new(move |aim| {
        let current = whole_rows(aim, list)?;
        let shops = json!({"index": column_name(aim.list_column(list, list.area.first.col + 1)?)});
        aim.on_range(current.area, json!({"do": "remove_duplicates", "columns": [shops], "header": true}));
        Ok(())
    });
    Some(action.moving(Motion::Reorder(list.records())))
}

/// Converts a list to a table, and sums one of its columns.
pub(super) fn make_table(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    if list.table(scene.workbook()).is_some() {
        return None;
    }
    let col = scene.number_column()?;
    let cell = scene.spare_cell();

    Some(Action::entry(move |aim| {
        aim.target.names.push(NEW_TABLE);
        aim.touch(list.next_row());
        let current = aim.list(list)?;
        let table = current.table(aim.workbook()).map(|table| table.name.as_str());
        if table.is_none() {
            aim.on_range(current.area, json!({"do": "make_table"}));
        }
        let header = current.header(aim.list_column(list, col)?).input(aim.workbook());
        let cell = aim.cell(cell)?;
        aim.type_in(cell, &format!("=SUM({}[{header}])", table.unwrap_or(NEW_TABLE)));
        Ok(())
    }))
}

/// Types a header next to the list, and gives the new column a formula.
pub(super) fn add_column(scene: &mut Scene) -> Option<Action> {
    let list = scene.list;
    let col = scene.number_column()?;
    let title = scene.word();
    let factor = scene.number();
    let is_structured = list.table(scene.workbook()).is_some() && scene.one_in(2);

    Some(Action::entry(move |aim| {
        aim.touch(list.area.column(list.area.last.col + 1));
        aim.touch(list.next_row());
        let current = aim.list(list)?;
        let cells = current.records().column(current.area.last.col + 1);
        let operand = if is_structured {
            format!("[@{}]", current.header(aim.list_column(list, col)?).input(aim.workbook()))
        } else {
            let numbers = aim.range(list.records().column(col))?;
            aim.reference(numbers.first, cells.sheet())
        };

        let formula = format!("={operand}*{factor}");
        aim.type_in(current.header(cells.first.col), &title);
        if current.table(aim.workbook()).is_some() {
            aim.type_in(cells.first, &formula);
        } else {
            aim.on_range(cells, json!({"do": "type_into", "text": formula}));
        }
        Ok(())
    }))
}

/// Follows a list for a command that can move or delete the whole rows of its records.
fn whole_rows(aim: &mut Aim, list: List) -> Result<List, Miss> {
    for place in list.area.column(list.area.first.col).places() {
        aim.touch(place.line(Axis::Row).area());
    }
    aim.list(list)
}

fn on_list(aim: &mut Aim, list: List, mut command: Value) {
    let corner = list.area.first;
    command["table"] = format!("'{}'!{}", aim.sheet_name(corner.sheet), corner.position().name()).into();
    aim.commands.push(command);
}

fn record_id(aim: &Aim, list: List, row: usize) -> String {
    let rows = aim.workbook().sheets()[list.area.sheet()].rows();
    rows.id(rows.at(row).unwrap()).into_owned()
}
