//! Tests the merge of values that name no base.

use proptest::prelude::*;

use super::*;
use crate::room::save::changes::Hunk;

/// A document's text and its changes, newest first.
struct Scenario {
    text: String,
    changes: Vec<SnapshotDiff>,
    now_ms: u64,
    is_edited: bool,
    /// The number of conflicts that were reported for the last write.
    reported: usize,
}

impl Scenario {
    /// Creates a scenario from a series of snapshots of typed text, taken 3 s apart.
    fn from_snapshots(snapshots: &[&str]) -> Scenario {
        let mut story = Scenario {
            text: snapshots[0].into(),
            changes: Vec::new(),
            now_ms: 0,
            is_edited: false,
            reported: 0,
        };
        snapshots[1..].iter().for_each(|snapshot| story.user_types(snapshot));
        story
    }

    fn user_types(&mut self, snapshot: &str) {
        self.now_ms += 3_000;
        self.changes.insert(0, SnapshotDiff::from_typing(&self.text, snapshot, self.now_ms));
        self.text = snapshot.into();
    }

    fn advance(mut self, seconds: u64) -> Scenario {
        self.now_ms += seconds * 1_000;
        self
    }

    fn set(&mut self, text: &str) -> &str {
        let snapshots = Snapshots { revision: None, text: self.text.clone(), changes: self.changes.clone() };
        let write = BareWrite { text, snapshots: &snapshots, is_edited: self.is_edited, now_ms: self.now_ms };
        let Merged { text: merged, hunks, conflicts } = write.merge(&self.text);
        self.reported = conflicts.len();

        let mut back = merged.clone();
        for hunk in hunks.iter().rev() {
            back.replace_range(hunk.at..hunk.at + hunk.inserted, &hunk.deleted);
        }
        assert_eq!(back, self.text, "reverting the hunks should restore the text");
        self.changes.insert(
            0,
            SnapshotDiff { at_ms: self.now_ms, is_set: true, bytes: merged.len(), hunks, old_revision: None },
        );
        self.text = merged;
        &self.text
    }
}

#[test]
fn script_write_preserves_concurrent_user_edits() {
    let snapshots =
        ["round 1\nmilk and tea, hel", "round 1\nmilk and tea, hello you", "round 1\ntea, hello you all"];
    assert_eq!(
        Scenario::from_snapshots(&snapshots).set("round 2\nmilk and tea, hel"),
        "round 2\ntea, hello you all"
    );
    assert_eq!(
        Scenario::from_snapshots(&snapshots).set("round 1\nmilk and tea, hel\nP.S."),
        "round 1\ntea, hello you all\nP.S."
    );
    assert_eq!(
        Scenario::from_snapshots(&snapshots).set(snapshots[0]),
        snapshots[2],
        "a no-op script should have no effect"
    );
}

#[test]
fn script_never_deletes_text_it_has_not_read() {
    let snapshots = ["pears\napples\nplums\n", "pears\napples\nplums\nand then the"];
    assert_eq!(
        Scenario::from_snapshots(&snapshots).set("PEARS\nAPPLES\nPLUMS\n"),
        "PEARS\nAPPLES\nPLUMS\nand then the"
    );
    assert!(Scenario::from_snapshots(&snapshots).set("apples\npears\nplums\n").ends_with("and then the"));
    let more = "Wash and cut them, then boil the rest.";
    assert_eq!(
        Scenario::from_snapshots(&snapshots).set(&format!("{}{more}", snapshots[0])),
        format!("{} {more}", snapshots[1])
    );
    let mut typing = Scenario { is_edited: true, ..Scenario::from_snapshots(&snapshots) };
    assert!(typing.set("Birnen\nÄpfel\nPflaumen\n").ends_with("and then the"));
}

#[test]
fn up_to_date_script_can_delete_and_replace_text() {
    let snapshots = ["buy milk", "buy milk, bread and six eggs"];
    for text in ["buy milk, six eggs", "buy bread and six eggs", "something else", ""] {
        assert_eq!(Scenario::from_snapshots(&snapshots).set(text), text);
    }
}

#[test]
fn merge_base_is_the_snapshot_that_the_script_read() {
    let snapshots = ["# Plan\nWe meet on Monday.\n", "# Plan\nWe meet on Monday.\nBring tea.\n"];
    let later = |seconds| Scenario::from_snapshots(&snapshots).advance(seconds);
    assert_eq!(later(300).set("# Plan\nWe meet on Monday!\n"), "# Plan\nWe meet on Monday!\nBring tea.\n");
    let rewritten = "# Plan\nThere is none, and nobody has to come.\n";
    assert_eq!(later(31).set(rewritten), rewritten);
    assert_eq!(Scenario::from_snapshots(&["", "buy milk"]).advance(31).set(""), "");
    assert_eq!(later(601).set("# Plan\nWe meet on Monday!\n"), "# Plan\nWe meet on Monday!\n");
}

#[test]
fn conflicting_words_are_both_kept_whole() {
    let mut story = Scenario::from_snapshots(&["The fee is 100 euros.", "The fee is 250 euros.\nAsk Ana."]);
    assert_eq!(story.set("The fee is 175 euros."), "The fee is 250 175 euros.\nAsk Ana.");
}

#[test]
fn script_changes_text_that_was_typed_before_it_read() {
    for seconds in [1, 40] {
        for (snapshots, text) in [
            (&["Ana paid\n", "Ana paid\nBen open\n"][..], "Ana paid\nBen paid\n"),
            (&["Ana paid", "Ana paid\nBe", "Ana paid\nBen open"], "Ana paid\nBen paid"),
            (&["| Ana | open |\n", "| Ana | open |\n| Ben | open |\n"], "| Ana | open |\n| Ben | paid |\n"),
            (&["- [x] tea\n", "- [x] tea\n- [ ] milk\n"], "- [x] tea\n- [x] milk\n"),
            (&["安娜已付\n", "安娜已付\n本杰明未付\n"], "安娜已付\n本杰明已付\n"),
        ] {
            let mut story = Scenario::from_snapshots(snapshots).advance(seconds);
            assert_eq!(story.set(text), text);
            assert_eq!(story.reported, 0, "{text}");
        }
    }

    for partial in ["Ana paid\nBen ", "Ana paid\nBen op"] {
        let mut story = Scenario::from_snapshots(&["Ana paid", partial, "Ana paid\nBen open"]).advance(40);
        assert_eq!(story.set("Ana paid\nBen paid"), "Ana paid\nBen paid");
        assert_eq!(story.reported, 0, "{partial}");
    }
}

#[test]
fn typing_that_a_slow_script_may_have_missed_is_kept_and_reported() {
    let added = ["Ana paid\nEve open\n", "Ana paid\nEve open\nBen open\n"];
    let retyped = ["Pay 100 euros to Ana", "Pay 250 euros to Ana"];
    for (snapshots, seconds, text, expected) in [
        (added, 1, "Ana paid\nEve open\n", added[1]),
        (added, 40, "Ana paid\nEve paid\n", "Ana paid\nEve paid\nBen open\n"),
        (added, 40, "Ana paid\nEve open\n", added[1]),
        (added, 40, "Eve open\n", "Eve open\nBen open\n"),
        (added, 40, "Ana paid\nEve open\nCarl open\n", "Ana paid\nEve open\nBen open\nCarl open\n"),
        (retyped, 1, "Pay 175 euros to Ana", "Pay 250 175 euros to Ana"),
        (retyped, 40, "Pay 100 euros to Ben", "Pay 250 euros to Ben"),
        (["Total: 5", "Total: 5 (check with Ben)"], 40, "Total: 7", "Total: 7 (check with Ben)"),
        (retyped, 40, retyped[0], retyped[1]),
    ] {
        let mut story = Scenario::from_snapshots(&snapshots).advance(seconds);
        assert_eq!(story.set(text), expected);
        assert_eq!(story.reported, 1, "{text}");
    }
}

#[test]
fn words_that_a_script_shares_by_chance_do_not_erase_typing() {
    for seconds in [1, 40] {
        for (snapshots, text, kept) in [
            (&["Ana paid\n", "Ana paid\nBen open\n"][..], "Ana paid\nCleo open\n", &["Ben open"][..]),
            (
                &["Ana paid\n", "Ana paid\nBen ", "Ana paid\nBen open\n"],
                "Ana paid\nCleo open\n",
                &["Ben open"],
            ),
            (
                &["| Ana | paid |\n", "| Ana | paid |\n| Ben | open |\n"],
                "| Ana | paid |\n| Eve | open |\n",
                &["| Ben | open |"],
            ),
            (
                &["Log\n", "Log\nAna will call the bank\n"],
                "Log\nBen will call the plumber\n",
                &["Ana will call the bank"],
            ),
            (
                &[
                    "Notes\nAna paid\n",
                    "Notes\nWe meet on Friday\nAna paid\n",
                    "Notes\nWe meet on Friday\nAna paid\nBen open\n",
                ],
                "Notes\nAna paid\nCleo open\n",
                &["We meet on Friday", "Ben open"],
            ),
            (
                &[
                    "Status: open\nAna\n",
                    "Status: open\nAna\nBen owes forty\n",
                    "Status: done\nAna\nBen owes forty\n",
                ],
                "Status: done\nAna\n",
                &["Ben owes forty"],
            ),
        ] {
            let mut story = Scenario::from_snapshots(snapshots).advance(seconds);
            let merged = story.set(text).to_owned();
            for line in text.lines().chain(kept.iter().copied()) {
                assert_eq!(merged.lines().filter(|found| *found == line).count(), 1, "{line} in {merged:?}");
            }
            assert!(story.reported > 0, "{text}");
        }
    }
}

#[test]
fn script_that_has_read_the_latest_words_can_change_earlier_ones() {
    let snapshots = [
        "Ana pad\n",
        "Ana pad\nBen ",
        "Ana pad\nBen opn",
        "Ana paid\nBen open",
        "Ana paid\nBen open\nCleo late",
    ];
    let mut story = Scenario::from_snapshots(&snapshots);
    assert_eq!(story.set("Ana paid\nBen paid\nCleo late"), "Ana paid\nBen paid\nCleo late");
}

#[test]
fn words_that_a_script_has_read_are_not_repeated_if_it_lacks_an_earlier_line() {
    let snapshots = ["Tea\n", "Buy jam\nTea\n", "Buy jam\nTea\nBen open\n", "Buy jam\nTea\nBen paid\n"];
    let mut story = Scenario::from_snapshots(&snapshots);
    assert_eq!(story.set("Tea\nBen paid today\n"), "Buy jam\nTea\nBen paid today\n");
}

#[test]
fn slow_script_does_not_undo_a_move() {
    let table = |rows: [&str; 4]| rows.map(|row| format!("| {row} |\n")).concat();
    let before = table(["Ana | open", "Ben | open", "Cleo | open", "Dora | open"]);
    let after = table(["Ana | open", "Cleo | open", "Dora | open", "Ben | open"]);
    let pay = |text: &str| text.replace("Ana | open", "Ana | paid");
    for seconds in [1, 40] {
        for (read, reported) in [(&before, true), (&after, false)] {
            let mut story = Scenario::from_snapshots(&[&before, &after]).advance(seconds);
            assert_eq!(story.set(&pay(read)), pay(&after));
            assert_eq!(story.reported > 0, reported);
        }
    }
}

#[test]
fn typing_that_a_value_replaces_is_reported_unless_the_value_shows_that_it_was_read() {
    for (snapshots, text) in [
        (["Pay 100 euros to Ana", "Pay 250 euros to Ana"], "Pay 175 euros to Ana"),
        (["Total: 5", "Total: 5\nMy notes, typed by hand"], "Sum: 7"),
    ] {
        let mut story = Scenario::from_snapshots(&snapshots).advance(40);
        assert_eq!(story.set(text), text);
        assert_eq!(story.reported, 1, "{text}");
    }

    let slowly_retyped = ["Pay 100 euros to Ana", "Pay  euros to Ana", "Pay 250 euros to Ana"];
    let mut story = Scenario::from_snapshots(&slowly_retyped).advance(40);
    story.set("Pay 175 euros to Ana");
    assert_eq!(story.reported, 1);
}

#[test]
fn last_script_write_wins() {
    let mut story = Scenario::from_snapshots(&["status: good\n"]);
    for text in ["status: bad\n", "status: good\n", "status: bad\n"] {
        assert_eq!(story.set(text), text);
    }
    // The script never reads the document, so it never sees the user's remark.
    story.user_types("status: bad\nWhy?");
    assert_eq!(story.set("status: good\n"), "status: good\nWhy?");
    assert_eq!(story.set("status: fine\n"), "status: fine\nWhy?");
}

#[test]
fn changes_that_cannot_be_applied_are_ignored() {
    for (at, inserted, bytes) in [(0, 2, 99), (1, 1, 6), (0, 1, 6), (99, 0, 6), (0, usize::MAX, 7)] {
        let mut story = Scenario::from_snapshots(&["ééé"]);
        let hunks = vec![Hunk { at, inserted, deleted: "a b c".into() }];
        story.changes.push(SnapshotDiff { at_ms: 0, is_set: false, bytes, hunks, old_revision: None });
        assert_eq!(story.set("a b céé"), "a b céé");
    }
}

proptest! {
    #[test]
    fn text_is_written_verbatim_when_there_are_no_concurrent_edits(
        texts in proptest::collection::vec("[abé 🙂\n]{0,30}", 2..6),
    ) {
        let mut story = Scenario::from_snapshots(&[&texts[0]]);
        for text in &texts[1..] {
            prop_assert_eq!(story.set(text), text);
        }
    }

    #[test]
    fn prepending_a_line_preserves_concurrent_typing(
        rounds in proptest::collection::vec((0..50_usize, 0..4_usize), 1..12),
        lag in 0..4_usize,
    ) {
        let (mut words, mut read) = (Vec::new(), vec!["Round 0\n".to_owned()]);
        let mut story = Scenario { is_edited: true, ..Scenario::from_snapshots(&[&read[0]]) };
        for (round, (at, count)) in rounds.into_iter().enumerate() {
            let at = at % (words.len() + 1);
            words.splice(at..at, (0..count).map(|number| format!("w{round}.{number} ")));
            story.user_types(&format!("Round {round}\n{}", words.concat()));
            read.push(story.text.clone());
            let (_, body) = read[read.len().saturating_sub(1 + lag)].split_once('\n').unwrap();
            let expected = format!("Round {}\n{}", round + 1, words.concat());
            prop_assert_eq!(story.set(&format!("Round {}\n{body}", round + 1)), expected);
        }
    }
}
