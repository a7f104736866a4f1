//! Tests how Ben's remote caret is displayed in Ana's view.

use serde_json::Value;

use super::*;
use crate::session::collaborator::{Caret, Collaborator};
use crate::ui::testing::{run_on_display, wait_for};

fn ben() -> Peer {
    let caret = Caret { anchor: Value::Null, head: Value::Null };
    Peer { client: 2, person: Collaborator::new("Ben", None), caret: Some(caret), state: Value::Null }
}

/// A test window containing Ana's text view.
struct Fixture {
    view: gtk::TextView,
    carets: Carets,
    _window: gtk::Window,
}

impl Fixture {
    fn new(text: &str) -> Fixture {
        let view = gtk::TextView::builder().top_margin(60).left_margin(40).build();
        view.buffer().set_text(text);
        let window = gtk::Window::builder().child(&view).default_width(700).default_height(300).build();
        window.present();
        wait_for("the text is laid out", || view.iter_location(&view.buffer().iter_at_offset(1)).x() > 0);
        Fixture { view, carets: Carets::default(), _window: window }
    }

    fn place(&mut self, place: Option<(i32, i32)>) {
        self.carets.update_positions(&self.view.buffer(), &[ben()], |_| place)
    }

    /// A character's left edge, in pixels.
    fn x(&self, offset: i32) -> f32 {
        self.view.iter_location(&self.view.buffer().iter_at_offset(offset)).x() as f32
    }

    fn selection(&self) -> Option<graphene::Rect> {
        let snapshot = gtk::Snapshot::new();
        self.carets.draw_selections(&self.view, &snapshot);
        Some(snapshot.to_node()?.bounds())
    }

    fn caret(&mut self) -> Option<graphene::Rect> {
        let snapshot = gtk::Snapshot::new();
        self.carets.draw_carets(&self.view, &snapshot);
        Some(snapshot.to_node()?.bounds())
    }

    fn marks_at(&self, offset: i32) -> usize {
        self.view.buffer().iter_at_offset(offset).marks().len()
    }
}

#[test]
fn remote_selection_moves_with_the_selected_text() {
    run_on_display(|| {
        let mut fixture = Fixture::new("The garden is green");
        fixture.place(Some((4, 10)));
        let drawn = fixture.selection().expect("a selection");
        assert_eq!((drawn.x(), drawn.x() + drawn.width()), (fixture.x(4), fixture.x(10)));
        // A backward selection looks the same.
        fixture.place(Some((10, 4)));
        assert_eq!(fixture.selection(), Some(drawn));
        fixture.view.buffer().insert(&mut fixture.view.buffer().start_iter(), "Oh! ");
        let drawn = fixture.selection().expect("a selection");
        assert_eq!((drawn.x(), drawn.x() + drawn.width()), (fixture.x(8), fixture.x(14)));
        fixture.place(Some((8, 8)));
        assert_eq!(fixture.selection(), None);
        assert!(fixture.caret().is_some());
    });
}

#[test]
fn unresolved_caret_keeps_its_last_position() {
    run_on_display(|| {
        let mut fixture = Fixture::new("The garden is green");
        let before = fixture.marks_at(4);
        fixture.place(Some((4, 4)));
        let drawn = fixture.caret();
        assert!(drawn.is_some());
        fixture.place(None);
        assert_eq!(fixture.caret(), drawn);
        fixture.carets.update_positions(&fixture.view.buffer(), &[], |_| None);
        assert_eq!(fixture.caret(), None);
        assert_eq!(fixture.marks_at(4), before, "no caret marks remain in the text");
    });
}

#[test]
fn name_label_is_hidden_when_caret_is_idle() {
    run_on_display(|| {
        let mut fixture = Fixture::new("The garden is green");
        fixture.place(Some((4, 4)));
        let named = fixture.caret().expect("a caret");
        wait_for("the name label is hidden", || !fixture.carets.has_visible_names());
        fixture.place(Some((4, 4)));
        let unnamed = fixture.caret().expect("a caret");
        assert!(unnamed.width() < named.width() && unnamed.height() < named.height(), "{unnamed:?}");
        fixture.place(Some((5, 5)));
        assert_eq!(fixture.caret().expect("a caret").width(), named.width());
    });
}
