//! Comfort of people who type: help with formulas, names of cells, replacement.

use relm4::gtk::gdk::{Key, ModifierType};

use crate::sheet::binding::testing::{Fixture, at, range};
use crate::sheet::cell_editor::Outcome;
use crate::sheet::grid::GridEvent;
use crate::sheet::replace_bar::ReplaceEvent;
use crate::sheet::selection::{Direction, Selection};
use crate::ui::find_bar::FindEvent;
use crate::ui::testing::on_display;

impl Fixture {
    /// Ana presses a key in an open cell. Returns true if it has a special meaning.
    fn presses(&self, key: Key, modifiers: ModifierType) -> bool {
        self.binding.take_key(key, modifiers)
    }

    /// The cells with frames of references, each with the number of its colour.
    fn referred(&self) -> Vec<(Selection, usize)> {
        self.binding.parts.grid.read(|model| model.referred.clone())
    }
}

const NONE: ModifierType = ModifierType::empty();

#[test]
fn an_open_formula_shows_its_cells_completes_names_and_turns_dollars() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.selects(range("B1", "B3"));
        fixture.binding.go("Rates");
        fixture.selects(Selection::cell(at("D1")));
        fixture.begins("=A1+A1*r");
        assert_eq!(fixture.referred(), [(range("A1", "A1"), 0), (range("A1", "A1"), 0)]);
        assert!(fixture.presses(Key::Tab, NONE));
        assert_eq!(fixture.bar(), "=A1+A1*Rates", "own names come first");
        assert!(!fixture.presses(Key::Return, NONE), "the name is complete, so Return ends the formula");
        fixture.types_on("+su");
        assert!(fixture.presses(Key::Down, NONE) && fixture.presses(Key::Up, NONE));
        assert!(fixture.presses(Key::Return, NONE));
        assert_eq!(fixture.bar(), "=A1+A1*Rates+SUM(");
        fixture.types_on("C2");
        assert!(!fixture.presses(Key::Return, NONE), "nothing is offered for a cell");
        assert!(fixture.presses(Key::F4, NONE) && fixture.presses(Key::F4, NONE));
        assert_eq!(fixture.bar(), "=A1+A1*Rates+SUM(C$2");
        fixture.ends(Outcome::Cancel);
        assert_eq!(fixture.referred(), []);

        fixture.begins("two");
        assert!(fixture.presses(Key::Return, ModifierType::ALT_MASK));
        fixture.types_on("lines");
        fixture.ends(Outcome::Commit(None));
        assert_eq!(fixture.bar(), "two\nlines");
    });
}

#[test]
fn return_after_a_row_of_tabs_goes_back_to_where_they_began() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.selects(Selection::cell(at("B2")));
        for (text, way) in [("1", Direction::Right), ("2", Direction::Right), ("3", Direction::Down)] {
            fixture.begins(text);
            fixture.ends(Outcome::Commit(Some(way)));
        }
        assert_eq!(fixture.active(), at("B3"));
        fixture.begins("4");
        fixture.ends(Outcome::Arrow { way: Direction::Right, extend: false });
        fixture.binding.parts.grid.step(Direction::Down);
        assert_eq!(fixture.active(), at("C4"), "an arrow is no Tab");
    });
}

#[test]
fn names_lead_to_their_cells_in_any_sheet() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.selects(range("C2", "C4"));
        fixture.binding.go("Prices");
        assert_eq!(fixture.told(), ["The selected cells are called “Prices” now."]);
        fixture.binding.tab_event(crate::sheet::tabs::TabEvent::Add);
        fixture.binding.go("prices");
        assert_eq!((fixture.binding.place(), fixture.binding.selection()), (0, range("C2", "C4")));
        fixture.binding.go("Sheet2!B7");
        assert_eq!((fixture.binding.place(), fixture.active()), (1, at("B7")));
        fixture.types("A1", "=SUM(Prices)");
        fixture.tells();
        fixture.ben_types("C3", "5");
        fixture.hears();
        fixture.computes();
        assert_eq!(fixture.text("A1"), "5");
    });
}

#[test]
fn replacement_keeps_what_another_person_typed_meanwhile_and_is_one_step() {
    on_display(|| {
        let mut fixture = Fixture::new();
        for (cell, text) in [("A1", "red door"), ("A2", "Red wall"), ("A3", "red")] {
            fixture.types(cell, text);
        }
        fixture.tells();
        fixture.selects(Selection::cell(at("A1")));
        assert_eq!(fixture.binding.find(FindEvent::Words("red".into())), "1 of 3");
        fixture.ben_types("A1", "a green door");
        fixture.hears();
        assert_eq!(fixture.binding.replace(ReplaceEvent::One("blue".into())), "1 of 2");
        assert_eq!((fixture.text("A1"), fixture.active()), ("a green door".into(), at("A2")));
        assert_eq!(fixture.binding.replace(ReplaceEvent::All("blue".into())), "2 replaced");
        assert_eq!([fixture.text("A2"), fixture.text("A3")], ["blue wall", "blue"]);
        fixture.does(GridEvent::Undo);
        assert_eq!([fixture.text("A2"), fixture.text("A3")], ["Red wall", "red"]);
    });
}

#[test]
fn a_note_is_shown_and_a_cell_takes_only_what_its_list_has() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.ben_does(|document, sheet| document.write_note(sheet, at("B2"), "Ben", "Really?"));
        fixture.ben_does(|document, sheet| {
            document.set_validation(sheet, range("B2", "B4").range(), "oak, beech", true)
        });
        fixture.selects(Selection::cell(at("B2")));
        fixture.hears();
        assert!(fixture.binding.parts.grid.read(|model| model.choosable));
        assert_eq!(fixture.described(), "B2: empty; note: Ben: Really?");
        fixture.begins("pine");
        fixture.ends(Outcome::Commit(Some(Direction::Down)));
        assert_eq!((fixture.told().len(), fixture.bar(), fixture.active()), (1, "pine".into(), at("B2")));
        fixture.rewrites("oak");
        fixture.ends(Outcome::Commit(Some(Direction::Down)));
        assert_eq!((fixture.text("B2"), fixture.active()), ("oak".into(), at("B3")));
    });
}
