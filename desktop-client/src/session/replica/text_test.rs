//! Tests for text documents edited by several replicas. Each replica has a view that is updated only through
//! the changes that the replica reports.

use proptest::prelude::*;
use ropey::Rope;

use super::*;

/// A replica and the text displayed in its window.
struct Window {
    replica: TextReplica,
    shown: Rope,
    sent: Vec<Bytes>,
}

impl Window {
    fn new(client: u64) -> Window {
        Window { replica: TextReplica::new(client).unwrap(), shown: Rope::new(), sent: Vec::new() }
    }

    fn insert(&mut self, at: usize, text: &str) {
        self.shown.insert(at, text);
        self.sent.extend(self.replica.splice(at, 0, text).unwrap());
    }

    fn delete(&mut self, at: usize, chars: usize) {
        self.shown.remove(at..at + chars);
        self.sent.extend(self.replica.splice(at, chars, "").unwrap());
    }

    fn receive(&mut self, updates: &[Bytes]) {
        let changes = self.replica.apply(updates).unwrap();
        self.show(&changes);
    }

    fn undo(&mut self) {
        let undone = self.replica.undo().unwrap();
        self.show(&undone.changes);
        self.sent.extend(undone.update);
    }

    fn redo(&mut self) {
        let undone = self.replica.redo().unwrap();
        self.show(&undone.changes);
        self.sent.extend(undone.update);
    }

    fn show(&mut self, changes: &[ViewChange]) {
        for change in changes {
            match change {
                ViewChange::Insert { at, text } => self.shown.insert(*at, text),
                ViewChange::Delete { at, chars } => self.shown.remove(*at..at + chars),
            }
        }
        assert_eq!(self.text(), self.replica.text().to_string());
    }

    fn text(&self) -> String {
        self.shown.to_string()
    }
}

#[test]
fn undo_reverts_only_local_edits() {
    let (mut ana, mut ben) = (Window::new(1), Window::new(2));
    ana.insert(0, "Hello");
    ben.receive(&ana.sent);
    ben.insert(5, " world");
    ana.receive(&ben.sent);
    ana.replica.close_undo_group();
    ana.insert(0, "> ");
    assert_eq!(ana.text(), "> Hello world");
    ana.undo();
    assert_eq!(ana.text(), "Hello world");
    ana.undo();
    assert_eq!(ana.text(), " world");
    assert!(!ana.replica.can_undo());
    ana.undo();
    assert_eq!(ana.text(), " world", "Ana cannot undo Ben's edit");
    ana.redo();
    assert_eq!(ana.text(), "Hello world");
    ben.receive(&ana.sent);
    assert_eq!(ben.text(), "Hello world");
}

#[test]
fn caret_tracks_remote_edits_even_between_emoji() {
    let (mut ana, mut ben) = (Window::new(1), Window::new(2));
    ana.insert(0, "one 😀 two");
    ben.receive(&ana.sent);
    let caret = ben.replica.encode_selection(6, 9).unwrap();
    assert_eq!(ana.replica.resolve_selection(&caret), Some((6, 9)));
    ana.insert(0, "😀😀 ");
    assert_eq!(ana.replica.resolve_selection(&caret), Some((9, 12)));
}

#[test]
fn invalid_remote_positions_are_handled_safely() {
    let mut ana = Window::new(1);
    ana.insert(0, "text");
    for hostile in [
        serde_json::json!({"item": {"client": u64::MAX, "clock": 0}, "assoc": 0}),
        serde_json::json!({"item": {"client": 1, "clock": u64::MAX}}),
        serde_json::json!({"type": {"client": 1, "clock": -1}}),
        serde_json::json!({"item": {"client": 1, "clock": 4_000_000}}),
        serde_json::json!({"tname": "meta", "assoc": 0}),
        serde_json::json!([1, 2]),
        serde_json::json!("x"),
        Value::Null,
    ] {
        let caret = Caret { anchor: hostile.clone(), head: hostile.clone() };
        assert_eq!(ana.replica.resolve_selection(&caret), None, "{hostile}");
    }
    let javascript =
        serde_json::json!({"type": null, "tname": null, "item": {"client": 1, "clock": 2}, "assoc": 0});
    let caret = Caret { anchor: javascript.clone(), head: javascript };
    assert_eq!(ana.replica.resolve_selection(&caret), Some((2, 2)));
}

#[test]
fn invalid_update_leaves_text_unchanged() {
    let mut ana = Window::new(1);
    ana.insert(0, "text");
    ana.receive(&[Bytes::from_static(b"\xff\xff\xff")]);
    assert_eq!(ana.text(), "text");
}

#[test]
fn out_of_order_update_is_not_lost() {
    let (mut ana, mut ben, mut carla) = (Window::new(1), Window::new(2), Window::new(3));
    ana.insert(0, "a");
    ben.receive(&ana.sent);
    ben.insert(1, "b");
    carla.receive(&ben.sent);
    carla.receive(&ana.sent);
    assert_eq!(carla.text(), "ab");
}

/// An action that a window can take in the test.
#[derive(Debug, Clone)]
enum Step {
    Insert(usize, String),
    Delete(usize, usize),
    Undo,
    Redo,
    /// The window receives all updates sent by the other windows.
    Hear,
}

fn step() -> impl Strategy<Value = (usize, Step)> {
    let step = prop_oneof![
        4 => (any::<prop::sample::Index>(), "[a-c\\né😀]{1,4}").prop_map(|(at, text)| Step::Insert(at.index(1_000), text)),
        3 => (any::<prop::sample::Index>(), 1usize..5).prop_map(|(at, chars)| Step::Delete(at.index(1_000), chars)),
        1 => Just(Step::Undo),
        1 => Just(Step::Redo),
        2 => Just(Step::Hear),
    ];
    (0usize..3, step)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn windows_converge_regardless_of_update_order(steps in prop::collection::vec(step(), 1..80)) {
        let mut windows = [Window::new(1), Window::new(2), Window::new(3)];
        let mut received = [[0usize; 3]; 3];
        let receive = |windows: &mut [Window; 3], received: &mut [[usize; 3]; 3], me: usize| {
            for other in (0..3).filter(|&other| other != me) {
                let delta = windows[other].sent[received[me][other]..].to_vec();
                received[me][other] = windows[other].sent.len();
                windows[me].receive(&delta);
            }
        };
        for (me, step) in steps {
            let length = windows[me].shown.len_chars();
            match step {
                Step::Insert(at, text) => windows[me].insert(at % (length + 1), &text),
                Step::Delete(at, chars) if length > 0 => {
                    let at = at % length;
                    windows[me].delete(at, chars.min(length - at));
                }
                Step::Delete(..) => {}
                Step::Undo => windows[me].undo(),
                Step::Redo => windows[me].redo(),
                Step::Hear => receive(&mut windows, &mut received, me),
            }
            prop_assert_eq!(windows[me].text(), windows[me].replica.text().to_string());
        }
        for _ in 0..2 {
            (0..3).for_each(|me| receive(&mut windows, &mut received, me));
        }
        prop_assert_eq!(windows[0].text(), windows[1].text());
        prop_assert_eq!(windows[1].text(), windows[2].text());
    }
}

/// `Y.encodeStateAsUpdate` of a document created by Tiptap 3 with yjs 13.6. It has a heading, a list with
/// bold text, a paragraph, and a `config` map.
const TIPTAP: &str = "0111070007010764656661756c74030768656164696e6707000700060400070104506c616e28000700056c6576656c017d0287\
                      0700030a62756c6c65744c6973740700070703086c6973744974656d070007080309706172616772617068070007090604\
                      00070a044275792087070a060600070f04626f6c64027b7d840710046d696c6b86071404626f6c64046e756c6c87070703\
                      0970617261677261706807000716060400071705446f6e652e280106636f6e66696714696e697469616c436f6e74656e74\
                      4c6f61646564017800";

#[test]
fn document_from_another_editor_is_read_only() {
    let digits: Vec<char> = TIPTAP.chars().collect();
    let byte = |pair: &[char]| u8::from_str_radix(&pair.iter().collect::<String>(), 16).unwrap();
    let page: Bytes = digits.chunks(2).map(byte).collect::<Vec<u8>>().into();
    let mut ana = Window::new(1);
    ana.receive(std::slice::from_ref(&page));
    assert_eq!(ana.text(), "Plan\nBuy milk\nDone.");
    assert!(ana.replica.is_read_only());
    assert_eq!(ana.replica.splice(0, 0, "typed"), Ok(None), "read-only text cannot be edited");
    assert!(ana.replica.encode_selection(0, 1).is_none() && !ana.replica.can_undo());

    // Another editor's content arrives while a user is typing here. Both are shown.
    let mut ben = Window::new(2);
    ben.insert(0, "letters");
    ben.receive(&[page]);
    assert_eq!((ben.text(), ben.replica.is_read_only()), ("letters\nPlan\nBuy milk\nDone.".into(), true));
    let sent = std::mem::take(&mut ben.sent);
    ana.receive(&sent);
    assert_eq!(ana.text(), ben.text());
}
