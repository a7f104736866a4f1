//! Tests in which Ana edits a buffer while Ben edits a remote replica.

use std::cell::Cell;

use proptest::prelude::*;
use rustidocs_document::DocumentKind;

use super::*;
use crate::session::testing::{SentCommands, handle};
use crate::ui::testing::run_on_display;

/// Ana's buffer, and Ben's copy of the same text.
struct Fixture {
    buffer: Buffer,
    input: Rc<BufferBinding>,
    sent: SentCommands,
    ben: TextDocument,
    undelivered: Vec<Bytes>,
    edited: Rc<Cell<usize>>,
}

impl Fixture {
    fn new() -> Fixture {
        let buffer = Buffer::new(None);
        buffer.set_enable_undo(false);
        let (handle, sent) = handle(DocumentKind::Text, 1);
        let edited: Rc<Cell<usize>> = Rc::default();
        let counted = Rc::clone(&edited);
        let input = BufferBinding::bind(&buffer, TextReplica::new(1).unwrap(), handle, move || {
            counted.set(counted.get() + 1)
        });
        Fixture { buffer, input, sent, ben: TextDocument::new(2).unwrap(), undelivered: Vec::new(), edited }
    }

    fn insert_text(&self, at: i32, text: &str) {
        self.buffer.insert(&mut self.buffer.iter_at_offset(at), text);
    }

    fn delete_range(&self, from: i32, to: i32) {
        let [mut from, mut to] = [from, to].map(|at| self.buffer.iter_at_offset(at));
        self.buffer.delete(&mut from, &mut to);
    }

    fn remote_splice(&mut self, at: usize, deleted: usize, inserted: &str) {
        self.undelivered.extend(self.ben.splice(at, deleted, inserted, 0).unwrap().map(Bytes::from));
    }

    fn sync_from_ben(&mut self) {
        self.input.receive(&std::mem::take(&mut self.undelivered));
    }

    /// Delivers Ana's edits to Ben. Returns the number of edits.
    fn sync_to_ben(&mut self) -> usize {
        let (edits, _) = self.sent.take();
        let updates: Vec<&[u8]> = edits.iter().map(|update| &update[..]).collect();
        self.ben.apply(&updates);
        edits.len()
    }

    /// The text that Ana sees.
    fn buffer_text(&self) -> String {
        let (start, end) = self.buffer.bounds();
        self.buffer.text(&start, &end, true).into()
    }

    fn caret(&self) -> i32 {
        self.buffer.iter_at_mark(&self.buffer.get_insert()).offset()
    }
}

#[test]
fn conflicting_markup_is_repaired_on_all_clients() {
    run_on_display(|| {
        let mut fixture = Fixture::new();
        fixture.insert_text(0, "- Title");
        fixture.sync_to_ben();
        fixture.remote_splice(0, 2, "## ");
        fixture.input.run_command(&[Splice { chars: 0..2, text: "## ".into() }]);
        assert_eq!(fixture.sync_to_ben(), 1);
        fixture.sync_from_ben();
        fixture.input.repair(false);
        fixture.sync_to_ben();
        assert_eq!([fixture.buffer_text(), fixture.ben.visible().to_string()], ["## Title"; 2]);
    });
}

#[test]
fn local_edits_are_sent_once_and_remote_edits_are_not_echoed() {
    run_on_display(|| {
        let mut fixture = Fixture::new();
        fixture.insert_text(0, "Hello 😀");
        fixture.delete_range(0, 1);
        fixture.insert_text(0, "h");
        assert_eq!((fixture.sync_to_ben(), fixture.edited.get()), (3, 3));
        assert_eq!(fixture.ben.visible().to_string(), "hello 😀");
        fixture.remote_splice(7, 0, " Ben");
        fixture.remote_splice(0, 1, "H");
        fixture.sync_from_ben();
        assert_eq!(
            (fixture.buffer_text(), fixture.sync_to_ben(), fixture.edited.get()),
            ("Hello 😀 Ben".into(), 0, 3)
        );
        assert_eq!(fixture.input.text().to_string(), fixture.buffer_text());
        assert!(!fixture.input.has_failed());
    });
}

#[test]
fn line_endings_are_normalized() {
    run_on_display(|| {
        let mut fixture = Fixture::new();
        fixture.insert_text(0, "one\r\ntwo\rthree\u{2029}four");
        assert_eq!(fixture.buffer_text(), "one\ntwo\nthree\nfour");
        fixture.sync_to_ben();
        assert_eq!(fixture.ben.visible().to_string(), fixture.buffer_text());
    });
}

#[test]
fn unsupported_characters_become_placeholders() {
    run_on_display(|| {
        let mut fixture = Fixture::new();
        fixture.remote_splice(0, 0, "a\0b\u{FFFC}c");
        fixture.sync_from_ben();
        assert_eq!(fixture.buffer_text(), "a\u{FFFD}b\u{FFFD}c");
        fixture.insert_text(5, "!");
        fixture.sync_to_ben();
        assert_eq!(fixture.ben.visible().to_string(), "a\0b\u{FFFC}c!");
    });
}

#[test]
fn remote_insert_at_caret_moves_the_caret_only_during_ime_composition() {
    run_on_display(|| {
        let mut fixture = Fixture::new();
        fixture.insert_text(0, "ab");
        fixture.buffer.place_cursor(&fixture.buffer.iter_at_offset(1));
        fixture.sync_to_ben();
        fixture.remote_splice(1, 0, "XX");
        fixture.sync_from_ben();
        assert_eq!((fixture.buffer_text(), fixture.caret()), ("aXXb".into(), 1));
        fixture.remote_splice(0, 0, "__");
        fixture.sync_from_ben();
        assert_eq!(fixture.caret(), 3);
        // Moving the caret would interrupt input method composition.
        fixture.input.set_composing(true);
        fixture.remote_splice(3, 0, "YY");
        fixture.sync_from_ben();
        assert_eq!((fixture.buffer_text(), fixture.caret()), ("__aYYXXb".into(), 5));
    });
}

#[test]
fn undo_moves_caret_to_the_reverted_edit() {
    run_on_display(|| {
        let mut fixture = Fixture::new();
        fixture.insert_text(0, "mine");
        fixture.sync_to_ben();
        fixture.remote_splice(4, 0, " his");
        fixture.sync_from_ben();
        fixture.buffer.place_cursor(&fixture.buffer.end_iter());
        fixture.input.undo();
        assert_eq!((fixture.buffer_text(), fixture.caret()), (" his".into(), 0));
        assert_eq!(fixture.input.undo_state(), (false, true));
        fixture.input.redo();
        assert_eq!((fixture.buffer_text(), fixture.caret()), ("mine his".into(), 4));
        assert_eq!(fixture.sync_to_ben(), 2);
        assert_eq!(fixture.ben.visible().to_string(), "mine his");
        assert_eq!(fixture.edited.get(), 1, "undo does not count as typing");
    });
}

#[test]
fn encoded_caret_positions_resolve_correctly_after_edits() {
    run_on_display(|| {
        let mut fixture = Fixture::new();
        fixture.insert_text(0, "one 😀 two");
        fixture.buffer.select_range(&fixture.buffer.iter_at_offset(6), &fixture.buffer.iter_at_offset(9));
        let caret = fixture.input.caret().unwrap();
        assert_eq!(fixture.input.locate(&caret), Some((9, 6)), "the range runs from anchor to caret");
        fixture.sync_to_ben();
        fixture.remote_splice(0, 0, "😀");
        fixture.sync_from_ben();
        assert_eq!(fixture.input.locate(&caret), Some((10, 7)));
    });
}

#[test]
fn buffer_matches_replica_under_concurrent_edits() {
    run_on_display(|| {
        let config = ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() };
        let edit = (0usize..5, any::<prop::sample::Index>(), 0usize..4, "[a-c\n😀]{0,3}");
        proptest!(config, |(steps in prop::collection::vec(edit, 1..60))| {
            let mut fixture = Fixture::new();
            for (what, at, count, text) in steps {
                match what {
                    0 => {
                        let at = at.index(fixture.buffer_text().chars().count() + 1);
                        fixture.insert_text(at as i32, &text);
                    }
                    1 => {
                        let length = fixture.buffer_text().chars().count();
                        let at = at.index(length + 1);
                        fixture.delete_range(at as i32, (at + count).min(length) as i32);
                    }
                    2 => {
                        let length = fixture.ben.visible().len();
                        let at = at.index(length + 1);
                        fixture.remote_splice(at, count.min(length - at), &text);
                    }
                    3 => fixture.sync_from_ben(),
                    _ if count == 0 => fixture.input.undo(),
                    _ => drop(fixture.sync_to_ben()),
                }
                prop_assert_eq!(fixture.buffer_text(), fixture.input.text().to_string());
            }
            for _ in 0..2 {
                fixture.sync_to_ben();
                fixture.sync_from_ben();
            }
            prop_assert_eq!(fixture.buffer_text(), fixture.ben.visible().to_string());
        });
    });
}

#[test]
fn parsing_starts_near_viewport_unless_inside_a_code_block() {
    run_on_display(|| {
        let mut fixture = Fixture::new();
        fixture.insert_text(0, &"é *word*\n\n".repeat(10_000));
        fixture.sync_to_ben();
        let last = 99_990..99_998;
        let look = |fixture: &Fixture| {
            fixture.input.passage(&last);
            let passage = fixture.input.passage(&last);
            let wanted = passage.to_byte_range(&last);
            assert_eq!(
                (&passage.source[wanted.clone()], passage.to_char_range(&wanted)),
                ("é *word*", last.clone())
            );
            let mut spans = rustidocs_markdown::spans(&passage.source, wanted, None).into_iter();
            (
                spans.any(|span| span.kind == rustidocs_markdown::SpanKind::CodeBlock),
                passage.source.len() < 30_000,
            )
        };
        assert_eq!(look(&fixture), (false, true));
        fixture.remote_splice(0, 4, "```\n");
        fixture.sync_from_ben();
        assert_eq!(look(&fixture), (true, false));
        fixture.delete_range(0, 1);
        fixture.insert_text(99_000, "a");
        assert_eq!(look(&fixture), (false, true));
        fixture.insert_text(0, "`");
        fixture.delete_range(99_001, 99_002);
        assert_eq!(look(&fixture), (true, false));
        fixture.delete_range(0, 1);
        fixture.insert_text(99_000, "a");
        assert_eq!(look(&fixture), (false, true));
    });
}

#[test]
fn typing_continues_in_the_same_row_after_another_user_moves_it() {
    run_on_display(|| {
        let mut fixture = Fixture::new();
        fixture.insert_text(0, "|a|\n|-|\n|b|\n|c|");
        fixture.sync_to_ben();
        let moved = fixture.ben.splice_all([(7..7, "\n|c|"), (15..19, "")]).unwrap().unwrap();
        fixture.insert_text(14, "at");
        let BufferBinding { buffer, .. } = &*fixture.input;
        buffer.place_cursor(&buffer.iter_at_offset(16));
        fixture.input.preserve_cell_selection(|| {
            fixture.input.receive(&[moved.into()]);
            fixture.input.repair(false);
        });
        buffer.insert_at_cursor("s");
        assert_eq!(fixture.buffer_text(), "|a|\n|-|\n|cats|\n|b|");
    });
}
