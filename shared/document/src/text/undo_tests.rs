//! Property tests for text undo. The test environment seeds them through `PROPTEST_RNG_SEED`.

use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::prelude::*;

use super::TextDocument;

/// The clock never advances, so pauses never end an undo step.
const NOW_MS: u64 = 1;

#[test]
fn undo_removes_restored_text_that_was_edited_in_the_middle() {
    let mut user = User::new(1);
    for (at, deleted, inserted) in [(0, 0, "Pay 1"), (5, 0, "500"), (5, 3, "")] {
        user.document.splice(at, deleted, inserted, NOW_MS).unwrap();
        user.document.end_undo_step();
    }
    user.perform(&Action::Undo);
    user.document.splice(6, 1, "", NOW_MS).unwrap();
    user.document.end_undo_step();

    user.perform(&Action::Undo);
    assert_eq!(user.text(), "Pay 1500");
    user.perform(&Action::Undo);
    assert_eq!(user.text(), "Pay 1");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn undo_and_redo_visit_exactly_the_earlier_states(runs in vec(action_run(), 1..30)) {
        let mut actions = runs.concat();
        actions.extend(vec![Action::Undo; runs.len()]);
        actions.extend(vec![Action::Redo; runs.len()]);

        let mut user = User::new(1);
        let mut undo_stack = Vec::new();
        let mut redo_stack = Vec::new();
        for action in &actions {
            let before = user.text();
            user.perform(action);
            match action {
                Action::Edit(_) => {
                    undo_stack.push(before);
                    redo_stack.clear();
                }
                Action::Undo => assert_eq!(user.text(), restore(before, &mut undo_stack, &mut redo_stack)),
                Action::Redo => assert_eq!(user.text(), restore(before, &mut redo_stack, &mut undo_stack)),
            }
        }
    }

    #[test]
    fn undo_and_redo_preserve_the_other_users_text(
        client in prop_oneof![Just(1_u64), Just(3_u64)],
        rounds in vec((action_run(), vec(splice(), 0..2), any::<bool>(), any::<bool>()), 1..30),
    ) {
        let mut local = User::new(client);
        let mut remote = User::new(2);
        for (actions, remote_splices, sends, receives) in rounds {
            for action in &actions {
                let before = local.text();
                local.perform(action);
                let after = local.text();
                for removed in before.chars().filter(|character| !after.contains(*character)) {
                    let is_allowed = !remote.typed.contains(&removed) || local.deleted.contains(&removed);
                    assert!(is_allowed, "{action:?} removed the other user's {removed}");
                }
            }
            if sends {
                local.send_to(&mut remote);
            }
            for splice in &remote_splices {
                remote.splice(splice);
            }
            if receives {
                remote.send_to(&mut local);
            }
        }

        local.send_to(&mut remote);
        remote.send_to(&mut local);
        assert_eq!(local.text(), remote.text());
    }
}

/// Models an undo or a redo, and returns the expected text.
fn restore(current: String, from: &mut Vec<String>, to: &mut Vec<String>) -> String {
    let Some(restored) = from.pop() else { return current };
    to.push(current);
    restored
}

#[derive(Clone, Debug)]
enum Action {
    Edit(Vec<Splice>),
    Undo,
    Redo,
}

#[derive(Clone, Debug)]
struct Splice {
    /// The distance from the start of the last change. It wraps around at the end of the text.
    offset: usize,
    deleted: usize,
    inserted: usize,
}

/// Generates one edit, or a run of undos or redos.
fn action_run() -> impl Strategy<Value = Vec<Action>> {
    prop_oneof![
        3 => vec(splice(), 1..4).prop_map(|splices| vec![Action::Edit(splices)]),
        2 => vec(Just(Action::Undo), 1..3),
        1 => vec(Just(Action::Redo), 1..3),
    ]
}

/// Favors small offsets, which hit the middle and the edges of text that was just restored.
fn splice() -> impl Strategy<Value = Splice> {
    let offset = prop_oneof![3 => 0..4_usize, 1 => 0..100_usize];
    (offset, 0..4_usize, 0..5_usize).prop_map(|(offset, deleted, inserted)| Splice {
        offset,
        deleted,
        inserted,
    })
}

/// A replica whose user never types the same character twice.
struct User {
    document: TextDocument,
    next_code_point: u32,
    last_change_at: usize,
    typed: BTreeSet<char>,
    /// Characters deleted by this user's edits, not by undo or redo.
    deleted: BTreeSet<char>,
    unsent: Vec<Vec<u8>>,
}

impl User {
    fn new(client: u64) -> Self {
        Self {
            document: TextDocument::new(client).unwrap(),
            next_code_point: 0x4000 + 0x1000 * u32::try_from(client).unwrap(),
            last_change_at: 0,
            typed: BTreeSet::new(),
            deleted: BTreeSet::new(),
            unsent: Vec::new(),
        }
    }

    fn text(&self) -> String {
        self.document.visible().to_string()
    }

    fn perform(&mut self, action: &Action) {
        let before = self.text();
        match action {
            Action::Edit(splices) => self.edit(splices),
            Action::Undo => self.unsent.extend(self.document.undo().unwrap().map(|change| change.update)),
            Action::Redo => self.unsent.extend(self.document.redo().unwrap().map(|change| change.update)),
        }
        let after = self.text();
        self.last_change_at = before.chars().zip(after.chars()).take_while(|(old, new)| old == new).count();
    }

    /// Records one undo step, which always changes the text.
    fn edit(&mut self, splices: &[Splice]) {
        let before = self.text();
        for splice in splices {
            self.splice(splice);
        }
        if self.text() == before {
            self.splice(&Splice { offset: 0, deleted: 0, inserted: 3 });
        }
        self.document.end_undo_step();
    }

    fn splice(&mut self, splice: &Splice) {
        let characters: Vec<char> = self.text().chars().collect();
        let at = (self.last_change_at + splice.offset) % (characters.len() + 1);
        let deleted = splice.deleted.min(characters.len() - at);
        self.deleted.extend(&characters[at..at + deleted]);

        let inserted: String = (0..splice.inserted).map(|_| self.next_character()).collect();
        self.unsent.extend(self.document.splice(at, deleted, &inserted, NOW_MS).unwrap());
    }

    fn next_character(&mut self) -> char {
        let character = char::from_u32(self.next_code_point).unwrap();
        self.next_code_point += 1;
        self.typed.insert(character);
        character
    }

    fn send_to(&mut self, other: &mut Self) {
        for update in self.unsent.drain(..) {
            let results = other.document.apply(&[&update]).1;
            assert!(results.iter().all(Result::is_ok), "{results:?}");
        }
    }
}
