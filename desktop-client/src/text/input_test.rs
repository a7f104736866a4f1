//! A buffer that Ana edits, and a text that Ben edits elsewhere.

use std::cell::Cell;

use proptest::prelude::*;
use rustidocs_document::Kind;

use super::*;
use crate::session::testing::{SentCommands, handle};
use crate::ui::testing::on_display;

/// Ana's buffer, and Ben's copy of the same text.
struct Fixture {
    buffer: Buffer,
    input: Rc<Input>,
    sent: SentCommands,
    ben: TextDocument,
    unheard: Vec<Bytes>,
    edited: Rc<Cell<usize>>,
}

impl Fixture {
    fn new() -> Fixture {
        let buffer = Buffer::new(None);
        buffer.set_enable_undo(false);
        let (handle, sent) = handle(Kind::Text, 1);
        let edited: Rc<Cell<usize>> = Rc::default();
        let counted = Rc::clone(&edited);
        let input = Input::bind(&buffer, TextReplica::new(1).unwrap(), handle, move || {
            counted.set(counted.get() + 1)
        });
        Fixture { buffer, input, sent, ben: TextDocument::new(2).unwrap(), unheard: Vec::new(), edited }
    }

    fn inserts(&self, at: i32, text: &str) {
        self.buffer.insert(&mut self.buffer.iter_at_offset(at), text);
    }

    fn deletes(&self, from: i32, to: i32) {
        let [mut from, mut to] = [from, to].map(|at| self.buffer.iter_at_offset(at));
        self.buffer.delete(&mut from, &mut to);
    }

    fn ben_splices(&mut self, at: usize, deleted: usize, inserted: &str) {
        self.unheard.extend(self.ben.splice(at, deleted, inserted, 0).unwrap().map(Bytes::from));
    }

    fn hears(&mut self) {
        self.input.receive(&std::mem::take(&mut self.unheard));
    }

    /// Ben receives Ana's edits. Returns the number of edits.
    fn tells(&mut self) -> usize {
        let (edits, _) = self.sent.take();
        let updates: Vec<&[u8]> = edits.iter().map(|update| &update[..]).collect();
        self.ben.apply(&updates);
        edits.len()
    }

    /// The text that Ana sees.
    fn seen(&self) -> String {
        let (start, end) = self.buffer.bounds();
        self.buffer.text(&start, &end, true).into()
    }

    fn caret(&self) -> i32 {
        self.buffer.iter_at_mark(&self.buffer.get_insert()).offset()
    }
}

#[test]
fn a_command_is_one_update_and_its_collision_is_repaired_for_everyone() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.inserts(0, "- Title");
        fixture.tells();
        fixture.ben_splices(0, 2, "## ");
        fixture.input.run_command(&[Splice { chars: 0..2, text: "## ".into() }]);
        assert_eq!(fixture.tells(), 1);
        fixture.hears();
        fixture.input.repair(false);
        fixture.tells();
        assert_eq!([fixture.seen(), fixture.ben.visible().to_string()], ["## Title"; 2]);
    });
}

#[test]
fn what_is_typed_is_told_once_and_what_is_heard_is_not_told_again() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.inserts(0, "Hello 😀");
        fixture.deletes(0, 1);
        fixture.inserts(0, "h");
        assert_eq!((fixture.tells(), fixture.edited.get()), (3, 3));
        assert_eq!(fixture.ben.visible().to_string(), "hello 😀");
        fixture.ben_splices(7, 0, " Ben");
        fixture.ben_splices(0, 1, "H");
        fixture.hears();
        assert_eq!((fixture.seen(), fixture.tells(), fixture.edited.get()), ("Hello 😀 Ben".into(), 0, 3));
        assert_eq!(fixture.input.text().to_string(), fixture.seen());
        assert!(!fixture.input.has_failed());
    });
}

#[test]
fn lines_that_end_otherwise_are_made_to_end_as_in_every_document() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.inserts(0, "one\r\ntwo\rthree\u{2029}four");
        assert_eq!(fixture.seen(), "one\ntwo\nthree\nfour");
        fixture.tells();
        assert_eq!(fixture.ben.visible().to_string(), fixture.seen());
    });
}

#[test]
fn what_a_buffer_cannot_hold_is_shown_as_one_letter_so_that_places_agree() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.ben_splices(0, 0, "a\0b\u{FFFC}c");
        fixture.hears();
        assert_eq!(fixture.seen(), "a\u{FFFD}b\u{FFFD}c");
        fixture.inserts(5, "!");
        fixture.tells();
        assert_eq!(fixture.ben.visible().to_string(), "a\0b\u{FFFC}c!");
    });
}

#[test]
fn a_caret_stays_before_what_others_write_where_it_stands_unless_a_letter_is_composed_there() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.inserts(0, "ab");
        fixture.buffer.place_cursor(&fixture.buffer.iter_at_offset(1));
        fixture.tells();
        fixture.ben_splices(1, 0, "XX");
        fixture.hears();
        assert_eq!((fixture.seen(), fixture.caret()), ("aXXb".into(), 1));
        fixture.ben_splices(0, 0, "__");
        fixture.hears();
        assert_eq!(fixture.caret(), 3);
        // Moving the caret would end the work of the input method.
        fixture.input.set_composing(true);
        fixture.ben_splices(3, 0, "YY");
        fixture.hears();
        assert_eq!((fixture.seen(), fixture.caret()), ("__aYYXXb".into(), 5));
    });
}

#[test]
fn undo_takes_back_ones_own_letters_and_goes_to_where_they_were() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.inserts(0, "mine");
        fixture.tells();
        fixture.ben_splices(4, 0, " his");
        fixture.hears();
        fixture.buffer.place_cursor(&fixture.buffer.end_iter());
        fixture.input.undo();
        assert_eq!((fixture.seen(), fixture.caret()), (" his".into(), 0));
        assert_eq!(fixture.input.undo_state(), (false, true));
        fixture.input.redo();
        assert_eq!((fixture.seen(), fixture.caret()), ("mine his".into(), 4));
        assert_eq!(fixture.tells(), 2);
        assert_eq!(fixture.ben.visible().to_string(), "mine his");
        assert_eq!(fixture.edited.get(), 1, "undo is no typing");
    });
}

#[test]
fn carets_are_told_and_found_again_after_edits() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.inserts(0, "one 😀 two");
        fixture.buffer.select_range(&fixture.buffer.iter_at_offset(6), &fixture.buffer.iter_at_offset(9));
        let caret = fixture.input.caret();
        let peer = Peer {
            client: 9,
            person: crate::session::Person::new("Ana again", None),
            caret,
            state: serde_json::Value::Null,
        };
        assert_eq!(fixture.input.resolve(&peer), Some((9, 6)), "from where it began to where it blinks");
        fixture.tells();
        fixture.ben_splices(0, 0, "😀");
        fixture.hears();
        assert_eq!(fixture.input.resolve(&peer), Some((10, 7)));
    });
}

#[test]
fn whatever_both_do_the_buffer_shows_the_text() {
    on_display(|| {
        let config = ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() };
        let edit = (0usize..5, any::<prop::sample::Index>(), 0usize..4, "[a-c\n😀]{0,3}");
        proptest!(config, |(steps in prop::collection::vec(edit, 1..60))| {
            let mut fixture = Fixture::new();
            for (what, at, count, text) in steps {
                match what {
                    0 => {
                        let at = at.index(fixture.seen().chars().count() + 1);
                        fixture.inserts(at as i32, &text);
                    }
                    1 => {
                        let length = fixture.seen().chars().count();
                        let at = at.index(length + 1);
                        fixture.deletes(at as i32, (at + count).min(length) as i32);
                    }
                    2 => {
                        let length = fixture.ben.visible().len();
                        let at = at.index(length + 1);
                        fixture.ben_splices(at, count.min(length - at), &text);
                    }
                    3 => fixture.hears(),
                    _ if count == 0 => fixture.input.undo(),
                    _ => drop(fixture.tells()),
                }
                prop_assert_eq!(fixture.seen(), fixture.input.text().to_string());
            }
            for _ in 0..2 {
                fixture.tells();
                fixture.hears();
            }
            prop_assert_eq!(fixture.seen(), fixture.ben.visible().to_string());
        });
    });
}

#[test]
fn a_passage_begins_near_the_screen_until_somebody_opens_a_block_of_code_far_above() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.inserts(0, &"é *word*\n\n".repeat(10_000));
        fixture.tells();
        let last = 99_990..99_998;
        let look = |fixture: &Fixture| {
            fixture.input.passage(&last);
            let passage = fixture.input.passage(&last);
            let wanted = passage.bytes(&last);
            assert_eq!((&passage.source[wanted.clone()], passage.chars(&wanted)), ("é *word*", last.clone()));
            let mut spans = rustidocs_markdown::spans(&passage.source, wanted, None).into_iter();
            (
                spans.any(|span| span.kind == rustidocs_markdown::Kind::CodeBlock),
                passage.source.len() < 30_000,
            )
        };
        assert_eq!(look(&fixture), (false, true));
        fixture.ben_splices(0, 4, "```\n");
        fixture.hears();
        assert_eq!(look(&fixture), (true, false));
        fixture.deletes(0, 1);
        fixture.inserts(99_000, "a");
        assert_eq!(look(&fixture), (false, true));
        fixture.inserts(0, "`");
        fixture.deletes(99_001, 99_002);
        assert_eq!(look(&fixture), (true, false));
        fixture.deletes(0, 1);
        fixture.inserts(99_000, "a");
        assert_eq!(look(&fixture), (false, true));
    });
}

#[test]
fn the_caret_and_new_text_follow_a_row_that_another_user_moves() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.inserts(0, "|a|\n|-|\n|b|\n|c|");
        fixture.tells();
        let moved = fixture.ben.splice_all([(7..7, "\n|c|"), (15..19, "")]).unwrap().unwrap();
        fixture.inserts(14, "at");
        let Input { buffer, .. } = &*fixture.input;
        buffer.place_cursor(&buffer.iter_at_offset(16));
        fixture.input.keep_cell(|| {
            fixture.input.receive(&[moved.into()]);
            fixture.input.repair(false);
        });
        buffer.insert_at_cursor("s");
        assert_eq!(fixture.seen(), "|a|\n|-|\n|cats|\n|b|");
    });
}
