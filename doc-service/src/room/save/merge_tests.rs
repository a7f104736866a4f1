//! Tests which edits a written text stands for.

use proptest::prelude::*;

use super::*;

/// A text with its changes, the newest first.
struct Story {
    text: String,
    changes: Vec<Change>,
    now_ms: u64,
    is_edited: bool,
}

impl Story {
    /// People type, and these are the snapshots, 3 s apart.
    fn of(snapshots: &[&str]) -> Story {
        let mut story = Story { text: snapshots[0].into(), changes: Vec::new(), now_ms: 0, is_edited: false };
        snapshots[1..].iter().for_each(|snapshot| story.typed(snapshot));
        story
    }

    fn typed(&mut self, snapshot: &str) {
        self.now_ms += 3_000;
        self.changes.insert(0, Change::typed(&self.text, snapshot, self.now_ms));
        self.text = snapshot.into();
    }

    fn later(mut self, seconds: u64) -> Story {
        self.now_ms += seconds * 1_000;
        self
    }

    fn set(&mut self, text: &str) -> &str {
        let changes = [&[Change::typed(&self.text, &self.text, self.now_ms)], &self.changes[..]].concat();
        let (current, is_edited, now_ms) = (&self.text, self.is_edited, self.now_ms);
        let (merged, hunks) = Written { text, current, changes: &changes, is_edited, now_ms }.merge();
        let mut back = merged.clone();
        for hunk in hunks.iter().rev() {
            back.replace_range(hunk.at..hunk.at + hunk.inserted, &hunk.deleted);
        }
        assert_eq!(back, self.text, "the hunks lead back");
        self.changes.insert(0, Change { at_ms: now_ms, is_set: true, bytes: merged.len(), hunks });
        self.text = merged;
        &self.text
    }
}

#[test]
fn words_that_the_script_never_saw_stay_and_those_that_people_deleted_stay_away() {
    let snapshots =
        ["round 1\nmilk and tea, hel", "round 1\nmilk and tea, hello you", "round 1\ntea, hello you all"];
    assert_eq!(Story::of(&snapshots).set("round 2\nmilk and tea, hel"), "round 2\ntea, hello you all");
    assert_eq!(
        Story::of(&snapshots).set("round 1\nmilk and tea, hel\nP.S."),
        "round 1\ntea, hello you all\nP.S."
    );
    assert_eq!(Story::of(&snapshots).set(snapshots[0]), snapshots[2], "a script that changed nothing");
}

#[test]
fn a_script_that_changes_every_word_or_appends_the_same_words_deletes_nothing_that_it_never_saw() {
    let snapshots = ["pears\napples\nplums\n", "pears\napples\nplums\nand then the"];
    assert_eq!(Story::of(&snapshots).set("PEARS\nAPPLES\nPLUMS\n"), "PEARS\nAPPLES\nPLUMS\nand then the");
    assert!(Story::of(&snapshots).set("apples\npears\nplums\n").ends_with("and then the"));
    let more = "Wash and cut them, then boil the rest.";
    assert_eq!(
        Story::of(&snapshots).set(&format!("{}{more}", snapshots[0])),
        format!("{}{more}", snapshots[1])
    );
    let mut typing = Story { is_edited: true, ..Story::of(&snapshots) };
    assert!(typing.set("Birnen\nÄpfel\nPflaumen\n").ends_with("and then the"));
}

#[test]
fn a_script_that_read_the_newest_snapshot_may_delete_and_replace() {
    let snapshots = ["buy milk", "buy milk, bread and six eggs"];
    for text in ["buy milk, six eggs", "buy bread and six eggs", "something else", ""] {
        assert_eq!(Story::of(&snapshots).set(text), text);
    }
}

#[test]
fn an_old_snapshot_is_the_base_only_of_a_text_that_edits_it() {
    let snapshots = ["# Plan\nWe meet on Monday.\n", "# Plan\nWe meet on Monday.\nBring tea.\n"];
    let later = |seconds| Story::of(&snapshots).later(seconds);
    assert_eq!(later(300).set("# Plan\nWe meet on Monday!\n"), "# Plan\nWe meet on Monday!\nBring tea.\n");
    for text in [snapshots[0], "# Plan\nThere is none, and nobody has to come.\n"] {
        assert_eq!(later(31).set(text), text);
    }
    assert_eq!(later(601).set("# Plan\nWe meet on Monday!\n"), "# Plan\nWe meet on Monday!\n");
}

#[test]
fn among_scripts_the_last_one_wins() {
    let mut story = Story::of(&["status: good\n"]);
    for text in ["status: bad\n", "status: good\n", "status: bad\n"] {
        assert_eq!(story.set(text), text);
    }
    // The script reads nothing, and so it never sees the remark.
    story.typed("status: bad\nWhy?");
    assert_eq!(story.set("status: good\n"), "status: good\nWhy?");
    assert_eq!(story.set("status: fine\n"), "status: fine\nWhy?");
}

#[test]
fn changes_that_do_not_fit_are_not_used() {
    for (at, inserted, bytes) in [(0, 2, 99), (1, 1, 6), (0, 1, 6), (99, 0, 6), (0, usize::MAX, 7)] {
        let mut story = Story::of(&["ééé"]);
        let hunks = vec![Hunk { at, inserted, deleted: "a b c".into() }];
        story.changes.push(Change { at_ms: 0, is_set: false, bytes, hunks });
        assert_eq!(story.set("a b céé"), "a b céé");
    }
}

proptest! {
    #[test]
    fn where_nobody_types_the_text_is_what_was_written(
        texts in proptest::collection::vec("[abé 🙂\n]{0,30}", 2..6),
    ) {
        let mut story = Story::of(&[&texts[0]]);
        for text in &texts[1..] {
            prop_assert_eq!(story.set(text), text);
        }
    }

    #[test]
    fn a_new_first_line_changes_no_typed_word_whichever_snapshot_was_read(
        rounds in proptest::collection::vec((0..50_usize, 0..4_usize), 1..12),
        lag in 0..4_usize,
    ) {
        let (mut words, mut read) = (Vec::new(), vec!["Round 0\n".to_owned()]);
        let mut story = Story { is_edited: true, ..Story::of(&[&read[0]]) };
        for (round, (at, count)) in rounds.into_iter().enumerate() {
            let at = at % (words.len() + 1);
            words.splice(at..at, (0..count).map(|number| format!("w{round}.{number} ")));
            story.typed(&format!("Round {round}\n{}", words.concat()));
            read.push(story.text.clone());
            let (_, body) = read[read.len().saturating_sub(1 + lag)].split_once('\n').unwrap();
            let expected = format!("Round {}\n{}", round + 1, words.concat());
            prop_assert_eq!(story.set(&format!("Round {}\n{body}", round + 1)), expected);
        }
    }
}
