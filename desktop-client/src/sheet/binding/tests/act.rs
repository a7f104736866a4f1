//! Edits of cells, lines and sheets.

use rustidocs_sheet::Axis;

use crate::sheet::binding::testing::{Fixture, at, range};
use crate::sheet::grid::{GridEvent, Part};
use crate::sheet::selection::{Direction, Selection};
use crate::sheet::tabs::TabEvent;
use crate::ui::find_bar::FindEvent;
use crate::ui::testing::on_display;

#[test]
fn clearing_empties_what_is_selected_and_nothing_else() {
    on_display(|| {
        let fixture = Fixture::new();
        for cell in ["A1", "B1", "B2", "C1"] {
            fixture.types(cell, "x");
        }
        fixture.selects(range("B2", "A1"));
        fixture.does(GridEvent::Clear);
        let shown: Vec<String> = ["A1", "B1", "B2", "C1"].map(|cell| fixture.text(cell)).into();
        assert_eq!(shown, ["", "", "", "x"]);
    });
}

#[test]
fn lines_are_inserted_deleted_hidden_and_sized_where_the_selection_is() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("B2", "here");
        fixture.selects(range("A1", "A2"));
        fixture.binding.insert(Axis::Row);
        assert_eq!(fixture.text("B4"), "here");
        fixture.selects(Selection::cell(at("A1")));
        fixture.binding.insert(Axis::Col);
        assert_eq!(fixture.text("C4"), "here");
        fixture.selects(range("A1", "A3"));
        fixture.binding.delete(Axis::Row);
        assert_eq!(fixture.text("C1"), "here");
        fixture.selects(range("A1", "B1"));
        fixture.binding.delete(Axis::Col);
        assert_eq!(fixture.text("A1"), "here");
        fixture.tells();
        assert_eq!(fixture.bens("A1"), "here");

        let rows = |fixture: &Fixture| fixture.binding.parts.grid.read(|model| model.rows.clone());
        let (usual, count) = (rows(&fixture).size(1), rows(&fixture).count());
        fixture.selects(Selection::cell(at("A2")));
        fixture.binding.hide(Axis::Row, true);
        assert_eq!((rows(&fixture).size(1), rows(&fixture).size(2)), (0.0, usual));
        fixture.selects(range("A1", "A3"));
        fixture.binding.hide(Axis::Row, false);
        assert_eq!(rows(&fixture).size(1), usual);
        fixture.does(GridEvent::Resize(Part::RowBorder(4), 77.4));
        assert_eq!((rows(&fixture).size(4), rows(&fixture).count()), (77.0, count));
        fixture.does(GridEvent::Resize(Part::ColumnBorder(0), 30.0));
        assert_eq!(fixture.binding.parts.grid.read(|model| model.cols.size(0)), 30.0);
    });
}

#[test]
fn a_sheet_whose_rows_are_all_deleted_is_empty_and_has_rows() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.types("A3", "x");
        let last = fixture.binding.parts.grid.read(|model| model.size().row);
        fixture.selects(range("A1", &format!("A{last}")));
        fixture.binding.delete(Axis::Row);
        assert_eq!((fixture.text("A3"), fixture.told()), (String::new(), Vec::new()));
        fixture.types("A3", "y");
        assert_eq!(fixture.text("A3"), "y");
    });
}

#[test]
fn ctrl_and_an_arrow_go_to_the_edge_of_what_is_filled() {
    on_display(|| {
        let fixture = Fixture::new();
        for cell in ["A2", "A3", "A4"] {
            fixture.types(cell, "x");
        }
        fixture.selects(Selection::cell(at("A2")));
        fixture.does(GridEvent::Jump { direction: Direction::Down, extend: true });
        assert_eq!(fixture.binding.selection(), range("A2", "A4"));
        fixture.does(GridEvent::Jump { direction: Direction::Up, extend: false });
        assert_eq!(fixture.active(), at("A1"));
    });
}

#[test]
fn sheets_are_added_named_turned_to_and_deleted_and_formulas_reach_across_them() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "20");
        fixture.binding.tab_event(TabEvent::Add);
        assert_eq!((fixture.binding.place(), fixture.text("A1")), (1, String::new()));
        fixture.types("A1", "=Sheet1!A1*2");
        fixture.computes();
        assert_eq!(fixture.text("A1"), "40");
        let second = fixture.binding.shown.borrow().clone();
        fixture.binding.rename(&second, "Totals");
        fixture.binding.rename(&second, "Sheet1");
        assert_eq!(fixture.told().len(), 1, "no two sheets have one name");
        fixture.does(GridEvent::OtherSheet(-1));
        assert_eq!((fixture.binding.place(), fixture.text("A1")), (0, "20".into()));
        fixture.types("B1", "=Totals!A1+2");
        fixture.computes();
        assert_eq!(fixture.text("B1"), "42");

        // Ben deletes the sheet that Ana sees.
        fixture.tells();
        fixture.binding.tab_event(TabEvent::Show(1));
        fixture.ben_does(|document, _| document.delete_sheet(&second));
        fixture.hears();
        fixture.computes();
        assert_eq!(
            (fixture.binding.place(), fixture.text("A1"), fixture.text("B1")),
            (0, "20".into(), "#REF!".into())
        );
        fixture.binding.tab_event(TabEvent::Delete(0));
        assert_eq!(fixture.told(), ["The last one cannot be deleted."]);
    });
}

#[test]
fn cells_are_found_by_what_they_show_around_the_end_of_the_sheet() {
    on_display(|| {
        let mut fixture = Fixture::new();
        for (cell, typed) in [("B2", "Apple pie"), ("A5", "=40+2"), ("C3", "PINEAPPLE"), ("A1", "pear")] {
            fixture.types(cell, typed);
        }
        fixture.computes();
        fixture.selects(Selection::cell(at("B3")));
        let find = |event| fixture.binding.find(event);
        assert_eq!((find(FindEvent::Words("apple".into())), fixture.active()), ("2 of 2".into(), at("C3")));
        assert_eq!((find(FindEvent::Next), fixture.active()), ("1 of 2".into(), at("B2")));
        assert_eq!((find(FindEvent::Previous), fixture.active()), ("2 of 2".into(), at("C3")));
        assert_eq!((find(FindEvent::Words("42".into())), fixture.active()), ("1 of 1".into(), at("A5")));
        assert_eq!((find(FindEvent::Words("=40".into())), fixture.active()), ("No matches".into(), at("A5")));
        // Cells of others are found too, at their current position.
        assert_eq!(find(FindEvent::Words("apple".into())), "1 of 2");
        fixture.tells();
        fixture.ben_types("A9", "Apples");
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.hears();
        let find = |event| fixture.binding.find(event);
        fixture.selects(Selection::cell(at("B3")));
        assert_eq!((find(FindEvent::Next), fixture.active()), ("2 of 3".into(), at("C4")));
        assert_eq!((find(FindEvent::Next), fixture.active()), ("3 of 3".into(), at("A10")));
    });
}

#[test]
fn the_selection_is_summed_up() {
    on_display(|| {
        let fixture = Fixture::new();
        for (cell, typed) in [("A1", "1"), ("A2", "=2+2"), ("A3", "words")] {
            fixture.types(cell, typed);
        }
        fixture.computes();
        fixture.selects(range("A1", "B3"));
        assert_eq!(fixture.binding.summary(), "Sum 5 · Average 2.5 · Count 2");
        fixture.selects(range("B1", "C4"));
        assert_eq!(fixture.binding.summary(), "4 × 2");
        fixture.selects(Selection::cell(at("A1")));
        assert_eq!(fixture.binding.summary(), "");
    });
}

#[test]
fn a_style_is_turned_off_where_the_active_cell_has_it() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "x");
        let bold = |fixture: &Fixture| fixture.drawn("A1").map(|shown| (shown.bold, shown.italic));
        fixture.does(GridEvent::Bold);
        fixture.does(GridEvent::Italic);
        assert_eq!(bold(&fixture), Some((true, true)));
        fixture.does(GridEvent::Bold);
        assert_eq!(bold(&fixture), Some((false, true)));
        assert_eq!(fixture.tells().0, 4);
    });
}

#[test]
fn a_cell_that_shows_an_error_says_why_and_a_deleted_sheet_how_it_comes_back() {
    on_display(|| {
        let fixture = Fixture::new();
        for (cell, typed, words) in [
            ("A1", "=1+", "#ERROR! This formula cannot be read"),
            ("A2", "=1/0", "#DIV/0! Something is divided by zero"),
            ("A3", "=A3", "#CIRC! It refers to itself"),
            ("A4", "=SUMME(1)", "#NAME? A name or function is not known"),
            ("A5", "=1+1", ""),
        ] {
            fixture.types(cell, typed);
            fixture.computes();
            fixture.selects(Selection::cell(at(cell)));
            assert_eq!(fixture.binding.summary(), words, "{typed}");
        }
        fixture.lives_in("de_DE");
        fixture.types("B1", "=1,5+2");
        fixture.computes();
        fixture.selects(Selection::cell(at("B1")));
        assert_eq!(
            fixture.binding.summary(),
            "#ERROR! This formula cannot be read. Write 1.5 for 1,5, and commas between values"
        );
        fixture.binding.tab_event(TabEvent::Add);
        fixture.types("A1", "kept");
        fixture.binding.tab_event(TabEvent::Delete(1));
        assert_eq!(
            (fixture.binding.place(), fixture.told()),
            (0, vec!["“Sheet2” was deleted. Ctrl+Z brings it back.".to_owned()])
        );
        fixture.does(GridEvent::Undo);
        fixture.binding.tab_event(TabEvent::Show(1));
        assert_eq!((fixture.binding.place(), fixture.text("A1")), (1, "kept".into()));
    });
}
