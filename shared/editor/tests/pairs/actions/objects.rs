//! Actions on what is attached to cells: formats, merges, notes, names, drop-down lists, rules, charts and
//! pivot tables.

use rustidocs_sheet::Workbook;
use serde_json::json;

use super::Action;
use crate::grid::{Area, Place};
use crate::scene::Scene;
use crate::trail::{Miss, Trail};

pub(super) fn format(scene: &mut Scene) -> Option<Action> {
    let area = scene.area();
    let style = match scene.between(0, 5) {
        0 => return paint_format(scene, area),
        1 | 2 => return format_with_button(scene, area),
        3 => json!({"clear": true}),
        4 => json!({"number_format": "0.0"}),
        _ => json!({"fill": color(scene)}),
    };
    Some(Action::new(move |aim| {
        for piece in aim.cells(area) {
            aim.on_range(piece, json!({"do": "format", "style": style}));
        }
        Ok(())
    }))
}

/// Clicks a button on unformatted cells, where it turns its format on.
fn format_with_button(scene: &mut Scene, area: Area) -> Option<Action> {
    let workbook = scene.workbook();
    if area.places().any(|place| workbook.sheets()[place.sheet].style(place.key(workbook)).is_some()) {
        return None;
    }
    let button = scene.pick(["bold", "italic", "underline", "strike", "indent"])?;
    let (click, style) = match button {
        "indent" => (json!({"do": button, "increase": true}), json!({button: 1})),
        _ => (json!({"do": button}), json!({button: true})),
    };
    let result = json!({"do": "format", "style": style});

    Some(Action::new(move |aim| {
        let command = if aim.is_original() { &click } else { &result };
        for piece in aim.cells(area) {
            aim.on_range(piece, command.clone());
        }
        Ok(())
    }))
}

fn paint_format(scene: &mut Scene, area: Area) -> Option<Action> {
    let source = scene.cell();
    let action = Action::new(move |aim| {
        let command = if aim.reading.copies_early {
            json!({"do": "paste", "mode": "formats"})
        } else {
            let from = aim.cell(source)?;
            let from_sheet = aim.sheet_name(from.sheet);
            json!({"do": "paint_format", "from": from.position().name(), "from_sheet": from_sheet})
        };
        for piece in aim.cells(area) {
            aim.on_range(piece, command.clone());
        }
        Ok(())
    });
    Some(action.copying(source))
}

/// Merges two cells, or unmerges cells.
pub(super) fn merge(scene: &mut Scene) -> Option<Action> {
    let sheet = scene.list.area.sheet();
    let (operation, area) = match scene.pick(scene.workbook().sheets()[sheet].merges()) {
        Some(merged) if scene.one_in(2) => ("unmerge", Area::new(sheet, merged)),
        _ if scene.one_in(2) => ("merge", Area::sized(scene.cell(), 2, 1)),
        _ => ("merge", Area::sized(scene.cell(), 1, 2)),
    };
    Some(Action::new(move |aim| {
        // A merge that no longer fits can be dropped, like a rejected command.
        let Ok(block) = aim.block(area) else { return Ok(()) };
        if !(aim.reading.is_piecewise && covers_unseen_content(aim.trail, area, block)) {
            aim.on_range(block, json!({"do": operation}));
        }
        Ok(())
    }))
}

/// Returns true if merging `block` would cover a value or a merge that was not in `seen`.
fn covers_unseen_content(trail: &Trail, seen: Area, block: Area) -> bool {
    let merge_count = |workbook: &Workbook, area: Area| {
        workbook.sheets()[area.sheet()].merged_ranges().overlapping(area.range()).count()
    };
    let seen_inputs: Vec<_> = seen.places().map(|place| place.input(trail.before)).collect();
    let mut inputs = block.places().skip(1).map(|place| place.input(trail.after));
    inputs.any(|input| !input.is_empty() && !seen_inputs.contains(&input))
        || merge_count(trail.after, block) > merge_count(trail.before, seen)
}

/// Writes a note, or deletes notes.
pub(super) fn note(scene: &mut Scene) -> Option<Action> {
    let area = scene.area();
    if !scene.workbook().sheets()[area.sheet()].notes_in(area.range()).is_empty() {
        return Some(Action::new(move |aim| {
            for piece in aim.cells(area) {
                aim.on_range(piece, json!({"do": "delete_notes"}));
            }
            Ok(())
        }));
    }
    let place = scene.cell();
    let text = scene.word();
    Some(Action::entry(move |aim| {
        let place = aim.cell(place)?;
        aim.on_sheet(place.sheet, json!({"do": "note", "cell": place.position().name(), "text": text}));
        Ok(())
    }))
}

/// Names a range and uses the name in a formula, or redefines a name. Both users want the same name.
pub(super) fn name(scene: &mut Scene) -> Option<Action> {
    let area = scene.area();
    if area.first == area.last {
        return None;
    }
    if scene.workbook().canonical_name("Prices").is_some() && scene.one_in(2) {
        return Some(Action::new(move |aim| {
            aim.target.names.push("Prices");
            let area = aim.range(area)?;
            let formula = format!("={}", aim.absolute_reference(area));
            aim.commands.push(json!({"do": "define_name", "name": "Prices", "formula": formula}));
            Ok(())
        }));
    }
    let cell = scene.spare_cell();
    Some(Action::entry(move |aim| {
        let name = aim.unused_name("Chosen");
        let area = aim.range(area)?;
        let cell = aim.cell(cell)?;
        aim.on_range(area, json!({"do": "name_cells", "name": name}));
        aim.type_in(cell, &format!("=SUM({name})"));
        Ok(())
    }))
}

/// Gives cells a drop-down list of fixed options or of the list's items, or removes their drop-down list.
pub(super) fn drop_down(scene: &mut Scene) -> Option<Action> {
    let area = scene.area();
    let items = scene.list.records().column(scene.list.area.first.col);
    let options = format!("north,{}", scene.word());
    let variant = scene.between(0, 3);
    Some(Action::new(move |aim| {
        let source = match variant {
            0 => String::new(),
            1 => {
                let items = aim.range(items)?;
                format!("={}", aim.absolute_reference(items))
            }
            _ => options.clone(),
        };
        let area = aim.range(area)?;
        aim.on_range(area, json!({"do": "choices", "source": source}));
        Ok(())
    }))
}

/// Adds or removes a conditional format.
pub(super) fn rule(scene: &mut Scene) -> Option<Action> {
    let sheet = scene.list.area.sheet();
    if let Some(rule) = scene.workbook().sheets()[sheet].rules().first()
        && scene.one_in(2)
    {
        let area = Area::new(sheet, rule.range);
        return Some(Action::new(move |aim| {
            aim.touch(area);
            let id = &*aim.trail.before.sheets()[sheet].rules()[0].id;
            let sheet = aim.trail.sheet(sheet).ok_or(Miss::Gone)?;
            aim.on_sheet(sheet, json!({"do": "remove_rule", "rule": id}));
            Ok(())
        }));
    }

    let area = scene.area();
    let limit = scene.number();
    let style = json!({"fill": color(scene)});
    let is_formula = scene.one_in(3);
    Some(Action::new(move |aim| {
        let area = aim.range(area)?;
        let formula = format!("={}>{limit}", area.first.position().name());
        let (test, operand) = if is_formula { ("formula", &formula) } else { ("greater", &limit) };
        aim.on_range(area, json!({"do": "add_rule", "test": test, "operands": [operand], "style": style}));
        Ok(())
    }))
}

/// Inserts a chart, changes its range or deletes it.
pub(super) fn chart(scene: &mut Scene) -> Option<Action> {
    let list = scene.list.area;
    let data = Area { first: list.first, last: Place { col: scene.number_column()?, ..list.last } };
    let sheet = &scene.workbook().sheets()[list.sheet()];
    let existing = sheet.charts().next().and_then(|(_, chart)| chart.range(sheet));
    let Some(existing) = existing.filter(|_| !scene.one_in(3)) else {
        let title = scene.word();
        return Some(Action::new(move |aim| {
            let data = aim.range(data)?;
            aim.on_range(data, json!({"do": "insert_chart", "kind": "line", "title": title}));
            Ok(())
        }));
    };

    let is_deleted = scene.one_in(3);
    Some(Action::new(move |aim| {
        aim.touch(Area::new(list.sheet(), existing));
        let (id, _) = aim.trail.before.sheets()[list.sheet()].charts().next().ok_or(Miss::Gone)?;
        if is_deleted {
            let sheet = aim.trail.sheet(list.sheet()).ok_or(Miss::Gone)?;
            aim.on_sheet(sheet, json!({"do": "delete_chart", "chart": id}));
        } else {
            let data = aim.range(data)?;
            aim.on_range(data, json!({"do": "change_chart", "chart": id}));
        }
        Ok(())
    }))
}

/// Inserts a pivot table for the list, or changes the totals of an existing one.
pub(super) fn pivot_table(scene: &mut Scene) -> Option<Action> {
    let sheet = scene.last_sheet();
    if let Some(at) = scene.workbook().sheets()[sheet].pivot_cells().pop().filter(|_| scene.one_in(2)) {
        let place = Place { sheet, row: at.row, col: at.col };
        let totals = json!({"row": scene.user as usize == 0, "column": false});
        return Some(Action::entry(move |aim| {
            let place = aim.cell(place)?;
            let cell = place.position().name();
            aim.on_sheet(place.sheet, json!({"do": "change_pivot_table", "cell": cell, "totals": totals}));
            Ok(())
        }));
    }

    let list = scene.list;
    let cols = [scene.list_column(), scene.number_column()?];
    let cell = scene.spare_cell();
    Some(Action::entry(move |aim| {
        let source = aim.range(list.area)?;
        let [rows, values] =
            cols.map(|col| aim.cell(list.header(col)).map(|header| json!({"index": header.col})));
        let cell = aim.cell(cell)?;
        let command = json!({
            "do": "insert_pivot_table",
            "cell": aim.reference(cell, source.sheet()),
            "rows": [{"column": rows?, "number_format": "0"}],
            "values": [{"column": values?, "number_format": "0"}],
        });
        aim.on_range(source, command);
        Ok(())
    }))
}

fn color(scene: &Scene) -> &'static str {
    ["#fbd3d3", "#d3e3fb"][scene.user as usize]
}
