//! Sorting, filters, series, frozen and moved lines, as a person reaches them.

use rustidocs_editor::TableOperation;
use rustidocs_editor::table_command::TypedCondition;
use rustidocs_sheet::Axis;

use crate::sheet::binding::testing::{Fixture, at, range};
use crate::sheet::grid::{DimensionEvent, GridEvent, Part};
use crate::sheet::selection::Selection;
use crate::ui::testing::on_display;

/// A table of three people with their ages.
fn table() -> Fixture {
    let fixture = Fixture::new();
    let cells = ["Name", "Age", "Cem", "30", "Ana", "20", "Ben", "25"];
    for (n, text) in cells.into_iter().enumerate() {
        fixture.types(&format!("{}{}", if n % 2 == 0 { "A" } else { "B" }, n / 2 + 1), text);
    }
    // Rows are sorted by computed values.
    fixture.computes();
    fixture
}

fn names(fixture: &Fixture) -> String {
    ["A1", "A2", "A3", "A4"].map(|cell| fixture.text(cell)).join(" ")
}

#[test]
fn a_table_is_sorted_and_only_the_person_who_filters_sees_fewer_rows() {
    on_display(|| {
        let mut fixture = table();
        fixture.selects(Selection::cell(at("B3")));
        fixture.binding.sort_by_active(true);
        assert_eq!(names(&fixture), "Name Cem Ben Ana");
        fixture.tells();
        assert_eq!(fixture.bens("A4"), "Ana");
        fixture.computes();

        fixture.does(GridEvent::Dimension(DimensionEvent::Filter));
        let young = Some(TypedCondition::Less("28".into()));
        fixture.binding.set_condition(1, young, false);
        let size = |fixture: &Fixture, row| fixture.binding.parts.grid.read(|model| model.rows.size(row));
        assert_eq!((size(&fixture, 1), size(&fixture, 2) > 0.0), (0.0, true));
        assert_eq!(fixture.tells().0, 0, "the others see all rows");
        fixture.binding.run_table(TableOperation::ShowAll);
        assert!(size(&fixture, 1) > 0.0);
    });
}

#[test]
fn a_group_is_collapsed_for_everybody_and_the_selection_leaves_it() {
    on_display(|| {
        let mut fixture = table();
        fixture.selects(range("A2", "A3"));
        fixture.does(GridEvent::Dimension(DimensionEvent::Group(true)));
        fixture.does(GridEvent::Dimension(DimensionEvent::Collapse(None, true)));
        let size = |fixture: &Fixture, row| fixture.binding.parts.grid.read(|model| model.rows.size(row));
        assert_eq!((size(&fixture, 1), size(&fixture, 2), fixture.active()), (0.0, 0.0, at("A4")));
        fixture.tells();
        let hidden = |fixture: &Fixture| fixture.ben.workbook().sheets()[0].rows().collapsed().count();
        assert_eq!(hidden(&fixture), 2);
        // The button is beside the selected row now.
        fixture.does(GridEvent::Dimension(DimensionEvent::Collapse(None, false)));
        fixture.tells();
        assert_eq!((size(&fixture, 1) > 0.0, hidden(&fixture)), (true, 0));
    });
}

#[test]
fn cells_are_continued_and_lines_are_moved_and_frozen() {
    on_display(|| {
        let fixture = table();
        fixture.types("C2", "1");
        fixture.types("C3", "2");
        fixture.selects(range("C2", "C3"));
        fixture.does(GridEvent::Dimension(DimensionEvent::FillDown));
        assert_eq!((fixture.text("C4"), fixture.text("C5")), ("3".into(), String::new()));
        let into = range("C2", "E4");
        fixture.does(GridEvent::Dimension(DimensionEvent::FillTo { into, copies: true }));
        assert_eq!((fixture.text("E4"), fixture.binding.selection()), ("3".into(), into));

        fixture.selects(Selection::cell(at("A2")));
        fixture.does(GridEvent::Dimension(DimensionEvent::Step { axis: Axis::Row, forward: true }));
        assert_eq!((names(&fixture), fixture.active()), ("Name Ana Cem Ben".into(), at("A3")));
        fixture.selects(Selection::cell(at("A1")));
        fixture.binding.freeze(Axis::Row);
        assert_eq!(fixture.binding.parts.grid.read(|model| model.marks.frozen.row), 1);
        fixture.does(GridEvent::Dimension(DimensionEvent::Fit(Part::ColumnBorder(0))));
        assert!(fixture.binding.parts.grid.read(|model| model.cols.size(0)) < 100.0);
    });
}

#[test]
fn restores_a_sum_that_a_concurrent_move_tore() {
    on_display(|| {
        let mut fixture = table();
        fixture.tells();
        fixture.types("B6", "=SUM(B2:B4)");
        fixture.ben_does(|document, sheet| document.move_dimension(sheet, Axis::Row, 1, 1, 4));
        fixture.hears();
        fixture.resolves("Restore “B2:B4”");
    });
}
