//! Tests for formula help, named ranges, and find and replace.

use relm4::gtk::gdk::{Key, ModifierType};
use relm4::gtk::prelude::*;

use crate::sheet::binding::testing::{SheetFixture, at, range};
use crate::sheet::cell_editor::CellEditOutcome;
use crate::sheet::grid::GridEvent;
use crate::sheet::replace_bar::ReplaceEvent;
use crate::sheet::selection::{Direction, Selection};
use crate::ui::find_bar::FindEvent;
use crate::ui::testing::run_on_display;

impl SheetFixture {
    /// Simulates Ana pressing a key in the cell editor. Returns true if the key was intercepted.
    fn press(&self, key: Key, modifiers: ModifierType) -> bool {
        self.binding.intercept_key(key, modifiers)
    }

    /// The highlighted references, each with its color index.
    fn highlighted_references(&self) -> Vec<(Selection, usize)> {
        self.binding.parts.grid.read(|model| model.referred.clone())
    }
}

const NONE: ModifierType = ModifierType::empty();

#[test]
fn formula_editor_offers_highlighting_and_completion() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.select(range("B1", "B3"));
        fixture.binding.go_to_name("Rates");
        fixture.select(Selection::cell(at("D1")));
        fixture.begin_edit("=A1+A1*r");
        assert_eq!(fixture.highlighted_references(), [(range("A1", "A1"), 0), (range("A1", "A1"), 0)]);
        assert!(fixture.press(Key::Tab, NONE));
        assert_eq!(fixture.formula_bar_text(), "=A1+A1*Rates", "user-defined names come first");
        assert!(!fixture.press(Key::Return, NONE), "the name is complete, so Return ends the formula");
        fixture.type_more("+su");
        assert!(fixture.press(Key::Down, NONE) && fixture.press(Key::Up, NONE));
        assert!(fixture.press(Key::Return, NONE));
        assert_eq!(fixture.formula_bar_text(), "=A1+A1*Rates+SUM(");
        fixture.type_more("C2");
        assert!(!fixture.press(Key::Return, NONE), "no suggestions for a cell reference");
        assert!(fixture.press(Key::F4, NONE) && fixture.press(Key::F4, NONE));
        assert_eq!(fixture.formula_bar_text(), "=A1+A1*Rates+SUM(C$2");
        fixture.end_edit(CellEditOutcome::Cancel);
        assert_eq!(fixture.highlighted_references(), []);

        fixture.begin_edit("two");
        assert!(fixture.press(Key::Return, ModifierType::ALT_MASK));
        fixture.type_more("lines");
        fixture.end_edit(CellEditOutcome::Commit(None));
        assert_eq!(fixture.formula_bar_text(), "two\nlines");
    });
}

#[test]
fn suggested_entry_is_selected_again_after_other_text_was_selected() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.type_into("F1", "Carla");
        fixture.select(Selection::cell(at("F2")));
        fixture.type_more("C");
        assert_eq!(fixture.formula_bar_text(), "Carla");

        let field = fixture.binding.parts.editor.entry();
        field.primary_clipboard().set_text("selected in another window");
        assert_eq!(field.selection_bounds(), None);
        fixture.binding.reselect_completion();
        assert_eq!(field.selection_bounds(), Some((1, 5)));
    });
}

#[test]
fn pressing_enter_after_tab_returns_to_the_starting_column() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.select(Selection::cell(at("B2")));
        for (text, way) in [("1", Direction::Right), ("2", Direction::Right), ("3", Direction::Down)] {
            fixture.begin_edit(text);
            fixture.end_edit(CellEditOutcome::Commit(Some(way)));
        }
        assert_eq!(fixture.active(), at("B3"));
        fixture.begin_edit("4");
        fixture.end_edit(CellEditOutcome::Arrow(Direction::Right));
        fixture.binding.parts.grid.step(Direction::Down);
        assert_eq!(fixture.active(), at("C4"), "an arrow key does not act like Tab");
    });
}

#[test]
fn named_range_navigation_works_across_sheets() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.select(range("C2", "C4"));
        fixture.binding.go_to_name("Prices");
        assert_eq!(fixture.take_messages(), ["The selected range is now named “Prices”."]);
        fixture.binding.handle_tab_event(crate::sheet::tabs::TabEvent::Add);
        fixture.binding.go_to_name("prices");
        assert_eq!((fixture.binding.tab_index(), fixture.binding.selection()), (0, range("C2", "C4")));
        fixture.binding.go_to_name("Sheet2!B7");
        assert_eq!((fixture.binding.tab_index(), fixture.active()), (1, at("B7")));
        fixture.type_into("A1", "=SUM(Prices)");
        fixture.sync_to_ben();
        fixture.remote_type_into("C3", "5");
        fixture.sync_from_ben();
        fixture.recalculate();
        assert_eq!(fixture.text("A1"), "5");
    });
}

#[test]
fn replace_preserves_concurrent_edits() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        for (cell, text) in [("A1", "red door"), ("A2", "Red wall"), ("A3", "red")] {
            fixture.type_into(cell, text);
        }
        fixture.sync_to_ben();
        fixture.select(Selection::cell(at("A1")));
        assert_eq!(fixture.binding.find(FindEvent::Query("red".into())), "1 of 3");
        fixture.remote_type_into("A1", "a green door");
        fixture.sync_from_ben();
        assert_eq!(fixture.binding.replace(ReplaceEvent::One("blue".into())), "1 of 2");
        assert_eq!((fixture.text("A1"), fixture.active()), ("a green door".into(), at("A2")));
        assert_eq!(fixture.binding.replace(ReplaceEvent::All("blue".into())), "2 replaced");
        assert_eq!([fixture.text("A2"), fixture.text("A3")], ["blue wall", "blue"]);
        fixture.emit(GridEvent::Action("undo"));
        assert_eq!([fixture.text("A2"), fixture.text("A3")], ["Red wall", "red"]);
    });
}

#[test]
fn dropdown_restricts_input_to_its_items() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.remote_edit(|document, sheet| document.write_note(sheet, at("B2"), "Ben", "Really?"));
        fixture.remote_edit(|document, sheet| {
            document.set_validation(sheet, range("B2", "B4").range(), "oak, beech", true)
        });
        fixture.select(Selection::cell(at("B2")));
        fixture.sync_from_ben();
        assert!(fixture.binding.parts.grid.read(|model| model.choosable));
        assert_eq!(fixture.description(), "B2: empty; note: Ben: Really?");
        fixture.begin_edit("pine");
        fixture.end_edit(CellEditOutcome::Commit(Some(Direction::Down)));
        assert_eq!(
            (fixture.take_messages().len(), fixture.formula_bar_text(), fixture.active()),
            (1, "pine".into(), at("B2"))
        );
        fixture.replace_text("oak");
        fixture.end_edit(CellEditOutcome::Commit(Some(Direction::Down)));
        assert_eq!((fixture.text("B2"), fixture.active()), ("oak".into(), at("B3")));
    });
}
