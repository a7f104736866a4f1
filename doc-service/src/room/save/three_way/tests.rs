//! Checks merges against what both sides meant.

use proptest::prelude::*;

use super::comparison::words;
use super::*;

#[test]
fn independent_changes_are_combined() {
    for [base, current, written, expected] in [
        ["tea 3\ncake 4\n", "tea 5\ncake 4\n", "tea 3\ncake 6\n", "tea 5\ncake 6\n"],
        ["100 euros", "250 euros", "100 dollars", "250 dollars"],
        ["100 euros", "250 euros", "250 euros", "250 euros"],
        ["a\nb\nc\n", "a\nc\n", "a\nb\nC\n", "a\nC\n"],
        ["log\n", "log\none\n", "log\ntwo\n", "log\none\ntwo\n"],
        ["log\n", "log\nstill typ", "log\ntwo\n", "log\ntwo\nstill typ"],
        ["a\n  b", "a\n  x\n  b", "a\n  y\n  b", "a\n  x\n  y\n  b"],
        ["- milk\n", "- milk 2L\n- eggs\n", "- oat milk\n", "- oat milk 2L\n- eggs\n"],
        ["a b\nc d", "a B\nC d", "a b\nc D", "a B\nC D"],
        ["so hel", "so hello you", "so hel\nP.S.", "so hello you\nP.S."],
        ["- [ ] a\n- [ ] b\n", "- [ ] a\n- [x] b\n", "- [ ] b\n", "- [x] b\n"],
        ["月曜です。百円です。", "火曜です。百円です。", "月曜です。千円です。", "火曜です。千円です。"],
    ] {
        let merged = merge(base, current, written);
        assert_eq!((merged.text.as_str(), merged.conflicts), (expected, vec![]));
    }
}

#[test]
fn overlapping_changes_are_reported_with_both_versions() {
    for ([base, current, written], line, expected) in [
        (["Fee\n100 euros", "Fee\n250 euros", "Fee\n175 euros"], 2, ["100", "250", "175"]),
        (["1,000.50", "2,000.50", "1,000.75"], 1, ["1,000.50", "2,000.50", "1,000.75"]),
        (["pay euros", "pay 250 euros", "pay 175 euros"], 1, ["", "250 ", "175 "]),
        (["is good", "is not good", "is bad"], 1, ["good", "not good", "bad"]),
        (["a\nb c\nd", "a\nb c e\nd", "a\nd"], 2, ["b c\n", "b c e\n", ""]),
        (["- [ ] a\n- [ ] b", "- [x] a\n- [ ] b", "- [ ] b"], 1, ["- [ ] a\n", "- [x] a\n", ""]),
        (
            ["- [ ] a\n- [ ] b", "- [x] a\n- [ ] b", "- [ ] b c"],
            1,
            ["- [ ] a\n- [ ] b", "- [x] a\n- [ ] b", "- [ ] b c"],
        ),
    ] {
        let found = merge(base, current, written).conflicts;
        let [base, current, written] = expected.map(str::to_owned);
        assert_eq!(found, [WriteConflict { base, current, line, written }]);
    }
}

#[test]
fn doubtful_merges_are_conflicts() {
    for [base, current, written] in [
        ["1. [ ] a\n2. [ ] b", "1. [x] a\n2. [ ] b", "1. [ ] b"],
        ["- [ ] a\n- [ ] b", "- [x] a\n- [ ] b", "- [ ] b c\n- [ ] d"],
        ["- [ ] buy milk\n", "- [ ] buy tea\n- [ ] buy oatmilk\n", "- [x] buy milk\n"],
        ["Total:", "Total: 250", "Total: 175\n"],
        ["a\nb\n", "a\nnot b\n", "a\n"],
        ["log\n", "log\none\ntwo\n", "log\none\n"],
    ] {
        let merged = merge(base, current, written);
        assert_eq!(merged.conflicts.len(), 1, "{merged:?}");
    }
}

#[test]
fn move_is_kept_or_conflicts_with_another_move() {
    const NAMES: [&str; 4] = ["Ana", "Ben", "Cleo", "Dora"];
    let moved = |from: usize, to: usize| {
        let mut names = NAMES.to_vec();
        names.remove(from);
        names.insert(to, NAMES[from]);
        names.iter().map(|name| format!("| {name} | open |\n")).collect::<String>()
    };
    let texts = BTreeSet::from_iter((0..16).map(|number| moved(number / 4, number % 4)));
    for (current, written) in texts.iter().flat_map(|current| texts.iter().map(move |other| (current, other)))
    {
        let merged = merge(&moved(0, 0), current, written);
        for (first, second) in (0..4).flat_map(|second| (0..second).map(move |first| (first, second))) {
            let is_swapped = |text: &str| text.find(NAMES[first]) > text.find(NAMES[second]);
            let is_lost = (is_swapped(current) || is_swapped(written)) && !is_swapped(&merged.text);
            assert!(!is_lost || !merged.conflicts.is_empty(), "{current}and\n{written}gave\n{}", merged.text);
        }
    }
}

#[test]
fn edit_is_never_merged_into_another_item() {
    for [base, current, written] in [
        [
            "| Ana | paid |\n| Ben | open |\n",
            "| Ana | paid |\n| Ben | paid |\n",
            "| Ana | paid |\n| Dora | open |\n",
        ],
        ["- [ ] Ana\n- [ ] Ben\n", "- [ ] Ana\n- [x] Ben\n", "- [ ] Ana\n- [ ] Dora\n"],
        ["Ben is open, Dora is open", "Ben is paid, Dora is open", "Dora is open, Ben is open"],
        ["- Ana\n- Ben\n- Eve\n", "- Ana\n  - late\n- Ben\n- Eve\n", "- Ben\n- Eve\n- Ana\n"],
        ["Ana\nBen\nEve\nGus\n", "Ben\nEve\nGus\n", "Ben\nEve\nGus\nAna\n"],
    ] {
        let merged = merge(base, current, written);
        assert!(!merged.conflicts.is_empty(), "{merged:?}");
    }
}

#[test]
fn conflict_over_a_whole_line_keeps_whole_lines() {
    let base = "| Ana | paid |\n| Ben | open |\n| Eve | open |\n";
    let current = base.replace("Ben | open", "Ben | paid");
    assert_eq!(merge(base, &current, "| Ana | paid |\n| Eve | open |\n").text, current);
    assert_eq!(
        merge(base, &current, &base.replace("Ben", "Dora")).text,
        "| Ana | paid |\n| Ben | paid |\n| Dora | open |\n| Eve | open |\n"
    );
}

/// Builds one side's text from what it does to each word of the base.
fn edited(steps: impl Iterator<Item = (u8, &'static str)>, side: char) -> String {
    let word = |(at, (step, space))| match step {
        0 => String::new(),
        1 => format!("{side}{at}{space}"),
        2 => format!("w{at} {side}{at}{space}"),
        3 => format!("{side}{at}\nw{at}{space}"),
        _ => format!("w{at}{space}"),
    };
    steps.enumerate().map(word).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn merge_has_exactly_the_words_that_were_added_or_that_both_kept(
        steps in prop::collection::vec((0..12_u8, 0..12_u8, prop::sample::select(&[" ", "\n", "\n\n"][..])), 0..12),
    ) {
        let base = edited(steps.iter().map(|it| (9, it.2)), 'w');
        let current = edited(steps.iter().map(|it| (it.0, it.2)), 'c');
        let written = edited(steps.iter().map(|it| (it.1, it.2)), 'n');
        let Merged { text: merged, conflicts, .. } = merge(&base, &current, &written);
        // A conflict that spans lines keeps both versions of those lines, with all of their words.
        let has_lines = [&base, &current, &written].iter().any(|text| text.contains('\n'));
        let keeps_lines = has_lines && !conflicts.is_empty();
        let [current, written, merged] = [&current, &written, &merged].map(|it| Vec::from_iter(it.split_whitespace()));
        for (side, other, foreign) in [(&current, &written, 'n'), (&written, &current, 'c')] {
            let expected = side.iter().filter(|it| !it.starts_with('w') || other.contains(it));
            let found = merged.iter().filter(|it| !it.starts_with(foreign));
            if keeps_lines {
                prop_assert!(expected.clone().all(|word| merged.contains(word)), "{:?}", merged);
            } else {
                prop_assert_eq!(Vec::from_iter(found), Vec::from_iter(expected));
            }
        }
    }

    #[test]
    fn merge_never_invents_a_word([base, current, written] in ["[aé。 \n]{0,24}"; 3]) {
        let Merged { text, hunks, .. } = merge(&base, &current, &written);
        let known = [words(&current), words(&written)].concat();
        prop_assert!(words(&text).iter().all(|word| known.contains(word)), "{:?}", text);
        let mut edited = current.clone();
        for hunk in hunks {
            edited.replace_range(hunk.at..hunk.at + hunk.deleted.len(), &text[hunk.at..][..hunk.inserted]);
        }
        prop_assert_eq!(edited, text);
        for (one, other) in [(&base, &written), (&written, &base), (&written, &written)] {
            let merged = merge(&base, one, other);
            prop_assert_eq!((&merged.text, merged.conflicts), (&written, vec![]));
        }
    }
}
