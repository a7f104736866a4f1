//! UI tests for sorting, filtering, filling series, and freezing or moving rows and columns.

use rustidocs_editor::Gesture;
use rustidocs_editor::table_command::TypedCondition;
use rustidocs_sheet::Axis;

use crate::sheet::binding::testing::{SheetFixture, at, range};
use crate::sheet::grid::{DimensionEvent, GridEvent, GridPart};
use crate::sheet::selection::Selection;
use crate::ui::testing::run_on_display;

/// A table of three people with their ages.
fn table() -> SheetFixture {
    let fixture = SheetFixture::new();
    let cells = ["Name", "Age", "Cem", "30", "Ana", "20", "Ben", "25"];
    for (n, text) in cells.into_iter().enumerate() {
        fixture.type_into(&format!("{}{}", if n % 2 == 0 { "A" } else { "B" }, n / 2 + 1), text);
    }
    // Rows are sorted by computed values.
    fixture.recalculate();
    fixture
}

fn names(fixture: &SheetFixture) -> String {
    ["A1", "A2", "A3", "A4"].map(|cell| fixture.text(cell)).join(" ")
}

#[test]
fn filter_applies_only_to_the_local_user() {
    run_on_display(|| {
        let mut fixture = table();
        fixture.select(Selection::cell(at("B3")));
        fixture.binding.sort_by_active_column(true);
        assert_eq!(names(&fixture), "Name Cem Ben Ana");
        fixture.sync_to_ben();
        assert_eq!(fixture.remote_input("A4"), "Ana");
        fixture.recalculate();

        fixture.emit(GridEvent::Action("filter"));
        let young = Some(TypedCondition::Less("28".into()));
        fixture.binding.set_condition(1, young, false);
        let size =
            |fixture: &SheetFixture, row| fixture.binding.parts.grid.read(|model| model.rows.size(row));
        assert_eq!((size(&fixture, 1), size(&fixture, 2) > 0.0), (0.0, true));
        assert_eq!(fixture.sync_to_ben().0, 0, "other users see all rows");
        fixture.binding.run(Gesture::ShowAll);
        assert!(size(&fixture, 1) > 0.0);
    });
}

#[test]
fn collapsing_a_group_applies_to_all_users() {
    run_on_display(|| {
        let mut fixture = table();
        fixture.select(range("A2", "A3"));
        fixture.emit(GridEvent::Dimension(DimensionEvent::Group(true)));
        fixture.emit(GridEvent::Dimension(DimensionEvent::Collapse(None, true)));
        let size =
            |fixture: &SheetFixture, row| fixture.binding.parts.grid.read(|model| model.rows.size(row));
        assert_eq!((size(&fixture, 1), size(&fixture, 2), fixture.active()), (0.0, 0.0, at("A4")));
        fixture.sync_to_ben();
        let hidden = |fixture: &SheetFixture| fixture.ben.workbook().sheets()[0].rows().collapsed().count();
        assert_eq!(hidden(&fixture), 2);
        // The button is beside the selected row now.
        fixture.emit(GridEvent::Dimension(DimensionEvent::Collapse(None, false)));
        fixture.sync_to_ben();
        assert_eq!((size(&fixture, 1) > 0.0, hidden(&fixture)), (true, 0));
    });
}

#[test]
fn autofill_cell_moves_and_frozen_panes_work() {
    run_on_display(|| {
        let fixture = table();
        fixture.type_into("C2", "1");
        fixture.type_into("C3", "2");
        fixture.select(range("C2", "C3"));
        fixture.emit(GridEvent::Dimension(DimensionEvent::FillDown));
        assert_eq!((fixture.text("C4"), fixture.text("C5")), ("3".into(), String::new()));
        let into = range("C2", "E4");
        fixture.emit(GridEvent::Dimension(DimensionEvent::FillTo { into, copies: true }));
        assert_eq!((fixture.text("E4"), fixture.binding.selection()), ("3".into(), into));

        fixture.select(Selection::cell(at("A2")));
        fixture.emit(GridEvent::Action("moveDown"));
        assert_eq!((names(&fixture), fixture.active()), ("Name Ana Cem Ben".into(), at("A3")));
        fixture.select(Selection::cell(at("A1")));
        fixture.binding.freeze(Axis::Row);
        assert_eq!(fixture.binding.parts.grid.read(|model| model.marks.frozen.row), 1);
        fixture.emit(GridEvent::Dimension(DimensionEvent::Fit(GridPart::ColumnBorder(0))));
        assert!(fixture.binding.parts.grid.read(|model| model.cols.size(0)) < 100.0);
    });
}

#[test]
fn sum_formula_can_be_restored_after_a_concurrent_move_breaks_it() {
    run_on_display(|| {
        let mut fixture = table();
        fixture.sync_to_ben();
        fixture.type_into("B6", "=SUM(B2:B4)");
        fixture.remote_edit(|document, sheet| document.move_dimension(sheet, Axis::Row, 1, 1, 4));
        fixture.sync_from_ben();
        fixture.resolve_conflict("Restore “B2:B4”");
    });
}
