//! Tests for restore, revert and diff.

use proptest::prelude::*;
use yrs::{GetString, Map, Text, WriteTxn, Xml, XmlElementPrelim, XmlFragment, XmlTextPrelim};

use super::restore::restore_update;
use super::revert::{EditedMove, revert_update};
use super::schema::DiffKind;
use super::{Authorship, EditOrigin, Trace, word_diff};
use crate::text::contents::Contents;
use crate::update::parser::Id;
use crate::{ApplyOutcome, Document, DocumentKind, DocumentOptions, TextDocument};

const GUEST: EditOrigin = EditOrigin::By(1);
const FIRST: Id = Id { client: 3, clock: 0 };

/// A document that retains deleted content, plus its authorship. All authors share one client id.
struct TrackedDocument(TextDocument, Authorship);

impl TrackedDocument {
    fn new() -> TrackedDocument {
        let document = Document::new(DocumentOptions { kind: DocumentKind::Text, keep_deleted: true }, 7);
        TrackedDocument(TextDocument::from_document(document).unwrap(), Authorship::default())
    }

    fn splice(&mut self, author: EditOrigin, at: usize, deleted: usize, letters: &str) {
        let update = self.0.splice(at, deleted, letters, 0).unwrap();
        update.iter().for_each(|update| self.1.add(update, author, author));
    }

    /// Edits the text as a template shows: `[old/new]` replaces `old`, and the rest is the context.
    fn edit(&mut self, author: EditOrigin, template: &str) {
        let parts = Vec::from_iter(template.split(['[', '/', ']']));
        let [before, old, new, after] = parts[..] else { panic!("invalid template: {template}") };
        let text = self.0.visible().to_string();
        let start = text.find(&[before, old, after].concat()).expect(template) + before.len();
        self.splice(author, text[..start].chars().count(), old.chars().count(), new);
    }

    /// Reverts the guest's edits, and returns the text.
    fn reverted(mut self) -> String {
        let update = self.with_trace(|trace| revert_update(trace, GUEST, FIRST).unwrap());
        self.0.apply(&[&update]);
        self.0.visible().to_string()
    }

    fn with_trace<T>(&self, look: impl FnOnce(&Trace<'_, '_>) -> T) -> T {
        Trace::read(&self.0.document().snapshot().unwrap(), &self.1, look).unwrap()
    }
}

#[test]
fn diff_reports_word_level_changes_and_their_authors() {
    let mut past = TrackedDocument::new();
    past.splice(EditOrigin::Earlier, 0, 0, "We meet on Monday at nine.");
    past.splice(EditOrigin::By(0), 11, 3, "Fri");
    past.splice(GUEST, 17, 8, "");
    past.splice(GUEST, 0, 0, "oops ");
    past.splice(EditOrigin::By(0), 0, 5, "🙂 ");
    let shown =
        past.with_trace(|trace| word_diff::diff_runs(trace, 9)).into_iter().map(|run| match run.change {
            DiffKind::Kept => run.text,
            DiffKind::Added => format!("[+{}:{}]", run.author.unwrap(), run.text),
            DiffKind::Removed => format!("[-{}:{}]", run.author.unwrap(), run.text),
        });
    assert_eq!(shown.collect::<String>(), "[+0:🙂 ]We meet on [-0:Monday][+0:Friday][-1: at nine].");
}

proptest! {
    /// Every character is unique, so the expected text can be derived from which author inserted or deleted
    /// each character. They are symbols, because rewritten words have their own rule.
    #[test]
    fn revert_preserves_changes_by_other_authors(
        steps in prop::collection::vec((any::<bool>(), 0..40usize, 0..6usize, 0..5usize), 1..25),
    ) {
        let (mut past, mut letters) = (TrackedDocument::new(), ('\u{1f400}'..).zip('\u{2190}'..).flat_map(<[char; 2]>::from));
        let (mut wanted, mut seen) = (Vec::new(), Vec::new());
        for (is_guest, at, deleted, typed) in steps {
            let before: Vec<char> = past.0.visible().to_string().chars().collect();
            let at = at.min(before.len());
            let (gone, typed) = (&before[at..(at + deleted).min(before.len())], String::from_iter(letters.by_ref().take(typed)));
            past.splice(if is_guest { GUEST } else { EditOrigin::By(0) }, at, gone.len(), &typed);
            if !is_guest {
                wanted.retain(|letter| !gone.contains(letter));
                wanted.extend(typed.chars());
            }
            seen.push(before);
        }
        let update = past.with_trace(|trace| revert_update(trace, GUEST, FIRST).unwrap());
        let mut peer = TextDocument::load(8, &past.0.document().snapshot().unwrap()).unwrap();
        prop_assert!(matches!(peer.apply(&[&update]).1[..], [Ok(ApplyOutcome::New | ApplyOutcome::Known)]));
        let text: Vec<char> = peer.visible().to_string().chars().collect();
        let sorted = |letters: &[char]| Vec::from_iter(std::collections::BTreeSet::from_iter(letters.iter().copied()));
        prop_assert_eq!((sorted(&text), text.len()), (sorted(&wanted), wanted.len()));
        for earlier in seen {
            prop_assert!(earlier.iter().filter(|it| text.contains(it)).eq(text.iter().filter(|it| earlier.contains(it))));
        }
    }
}

#[test]
fn revert_keeps_a_word_that_another_user_has_rewritten() {
    for (at, deleted, typed, expected) in [(3, 2, "35", "35"), (4, 1, "5", "25"), (3, 2, "", "10")] {
        let mut past = TrackedDocument::new();
        past.splice(EditOrigin::Earlier, 0, 0, "is 10 old euros");
        past.splice(GUEST, 3, 2, "20");
        past.splice(GUEST, 6, 3, "new");
        past.splice(EditOrigin::By(0), at, deleted, typed);
        let update = past.with_trace(|trace| revert_update(trace, GUEST, FIRST).unwrap());
        past.0.apply(&[&update]);
        assert_eq!(past.0.visible().to_string(), format!("is {expected} old euros"));
    }
}

#[test]
fn revert_never_restores_text_that_another_user_has_replaced() {
    // The position, the number of deleted characters, and the new text.
    type Splice = (usize, usize, &'static str);
    let author_edits: [Splice; 4] = [(4, 3, "175"), (5, 2, "75"), (4, 9, "175 euros"), (4, 9, "175 Euros")];
    let user_edits: [(Splice, &str); 5] = [
        ((4, 9, "250 dollars"), "Pay 250 dollars today."),
        ((4, 9, "nothing at all"), "Pay nothing at all today."),
        ((0, 13, "Send 250 dollars"), "Send 250 dollars today."),
        ((0, 20, ""), ""),
        ((20, 0, " Thanks."), "Pay 100 euros today. Thanks."),
    ];
    for (at, deleted, written) in author_edits {
        for ((user_at, user_deleted, typed), expected) in user_edits {
            for inserts_first in [false, true] {
                let mut past = TrackedDocument::new();
                past.splice(EditOrigin::Earlier, 0, 0, "Pay 100 euros today.");
                past.splice(GUEST, at, deleted, written);
                if inserts_first {
                    past.splice(EditOrigin::By(0), user_at, 0, typed);
                    past.splice(EditOrigin::By(0), user_at + typed.len(), user_deleted, "");
                } else {
                    past.splice(EditOrigin::By(0), user_at, user_deleted, typed);
                }
                assert_eq!(past.reverted(), expected, "{written}, inserts first: {inserts_first}");
            }
        }
    }
}

#[test]
fn revert_forms_no_word_that_nobody_wrote() {
    for (written, at, typed, expected) in [("", 4, "250", "Pay 250 euros"), ("175", 7, "0", "Pay 1750 euros")]
    {
        let mut past = TrackedDocument::new();
        past.splice(EditOrigin::Earlier, 0, 0, "Pay 100 euros");
        past.splice(GUEST, 4, 3, written);
        past.splice(EditOrigin::By(0), at, 0, typed);
        assert_eq!(past.reverted(), expected);
    }
}

#[test]
fn revert_keeps_the_text_that_another_user_has_amended() {
    for (text, guest, user, expected) in [
        ("Fee: 20\n", "20[/ plus tax of 10]", "10[/0]", "Fee: 20 plus tax of 100\n"),
        ("Fee: 20\n", "20[/ plus 10\nand more]", "10[/0]", "Fee: 20 plus 100\n"),
        ("20 euros\n", "[/about 5 or ]20", "[/4]about", "4about 5 or 20 euros\n"),
        ("Hi. ", "Hi. [/The house 🏠 is red.]", "house[/s]", "Hi. The houses 🏠 is red."),
        ("- Ana\nEnd\n", "[/- Ben\n- Eve\n]End", "Ben[/ has paid]", "- Ana\n- Ben has paid\nEnd\n"),
        ("- Ana\nEnd\n", "Ana[/\n- Ben\n- Eve]", "Eve[/ has paid]", "- Ana\n- Eve has paid\nEnd\n"),
        ("| A | 1 |\n", "|\n[/| B | 2 |\n| C | 3 |\n]", "[2/7]", "| A | 1 |\n| B | 7 |\n"),
        // These edits do not build on the guest's.
        ("Hello", "Hello[/ spam ]", "spam [/world]", "Hello world"),
        ("Hello ", "Hello [/spam]", "spam[/world]", "Hello world"),
        ("a\n", "a\n[/spam\n]", "spam\n[/mine\n]", "a\nmine\n"),
        ("a\n", "a\n[/spam\n]", "spam[/\nmine]", "a\n\nmine"),
        ("a\n100\n", "[100/175]", "175[/ euros]", "a\n100 euros\n"),
    ] {
        let mut past = TrackedDocument::new();
        past.splice(EditOrigin::Earlier, 0, 0, text);
        past.edit(GUEST, guest);
        past.edit(EditOrigin::By(0), user);
        assert_eq!(past.reverted(), expected, "{guest}, then {user}");
    }
}

#[test]
fn revert_removes_what_the_author_has_added_to_a_later_line_of_another_user() {
    let mut past = TrackedDocument::new();
    past.edit(GUEST, "[/spam\n]");
    past.edit(EditOrigin::By(0), "spam\n[/Pay 10]");
    past.edit(GUEST, "10[/0 euros\n]");
    assert_eq!(past.reverted(), "Pay 10");
}

#[test]
fn move_is_reverted_unless_another_user_has_edited_the_moved_line() {
    let to_end = ["[Ben open\n/]", "Eve open\n[/Ben open\n]"];
    let to_end_of_line = ["[\nBen open/]", "Eve open[/\nBen open]"];
    let swap = ["[Eve open/Ben open]", "Ana open\n[Ben open/Eve open]"];
    for moves in [to_end, to_end_of_line, swap] {
        let after = |user| {
            let mut past = TrackedDocument::new();
            past.splice(EditOrigin::Earlier, 0, 0, "Ana open\nBen open\nCleo open\nEve open\n");
            for template in moves {
                past.edit(GUEST, template);
            }
            past.edit(EditOrigin::By(0), user);
            past
        };
        for user in ["Ben [open/paid]", "Ben open[/ today]", "Ben[ open/]"] {
            let result = after(user).with_trace(|trace| revert_update(trace, GUEST, FIRST));
            assert_eq!(result, Err(EditedMove), "{moves:?}, then {user}");
        }
        assert_eq!(after("Cleo [open/paid]").reverted(), "Ana open\nBen open\nCleo paid\nEve open\n");
    }
}

#[test]
fn long_passage_is_restored_unless_another_user_has_rewritten_it() {
    let original = "A year of work.\n".repeat(40);
    for (typed, is_restored) in [("Who did this?".to_owned(), true), ("A better text.\n".repeat(30), false)] {
        let mut past = TrackedDocument::new();
        past.splice(EditOrigin::Earlier, 0, 0, &original);
        past.splice(GUEST, 0, original.len(), "spam");
        past.splice(EditOrigin::By(0), 0, 4, &typed);
        let text = past.reverted();
        assert_eq!((text.contains(&original), text.contains(&typed)), (is_restored, true));
    }
}

#[test]
fn rich_text_revert_keeps_paragraph_edited_by_others() {
    let (options, mut authorship) =
        (DocumentOptions { kind: DocumentKind::Text, keep_deleted: true }, Authorship::default());
    let (mut document, mut texts) = (Document::new(options, 7), Vec::new());
    let mut edit = |author, edit: &mut dyn FnMut(&mut yrs::TransactionMut<'_>)| {
        authorship.add(&document.edit(edit).unwrap().1.unwrap(), author, author);
    };
    for (author, letters) in [(EditOrigin::Earlier, "plan"), (GUEST, "spam"), (GUEST, "junk")] {
        edit(author, &mut |txn| {
            let paragraph =
                txn.get_or_insert_xml_fragment("default").push_back(txn, XmlElementPrelim::empty("p"));
            texts.push(paragraph.push_back(txn, XmlTextPrelim::new(letters)));
            txn.get_or_insert_map("settings").insert(txn, "theme", letters);
        });
    }
    edit(EditOrigin::By(0), &mut |txn| texts[1].push(txn, "mine"));
    edit(GUEST, &mut |txn| txn.get_or_insert_xml_fragment("default").remove_range(txn, 0, 1));
    let update = Trace::read(&document.snapshot().unwrap(), &authorship, |trace| {
        revert_update(trace, GUEST, FIRST).unwrap()
    });
    assert_eq!(document.accept(&update.unwrap()), Ok(ApplyOutcome::New));
    let read = |txn: &mut yrs::TransactionMut<'_>| {
        let theme = txn.get_or_insert_map("settings").get(txn, "theme").unwrap().to_string(txn);
        theme + &txn.get_or_insert_xml_fragment("default").get_string(txn)
    };
    assert_eq!(document.edit(read).unwrap().0, "plan<p>plan</p><p>mine</p>");
}

#[test]
fn restores_documents_created_by_real_world_editors() {
    for fixture in [
        include_str!("../../fixtures/rich/tiptap.json"),
        include_str!("../../fixtures/rich/blocknote.json"),
        include_str!("../../fixtures/rich/lexical.json"),
    ] {
        let fixture: serde_json::Value = serde_json::from_str(fixture).unwrap();
        let hex = fixture["hex"].as_str().unwrap();
        let bytes: Vec<u8> =
            (0..hex.len() / 2).map(|at| u8::from_str_radix(&hex[2 * at..][..2], 16).unwrap()).collect();
        let mut document = Document::load(DocumentKind::Text, 7, &bytes).unwrap();
        document.edit(|txn| txn.get_or_insert_map("settings").insert(txn, "theme", "dark")).unwrap();
        let (earlier, wanted) = (document.snapshot().unwrap(), Contents::read(&document).unwrap());
        assert_eq!(restore_update(&earlier, &earlier, FIRST, None).unwrap(), [0, 0]);
        let root = wanted.types().keys().find(|name| *name != "settings").unwrap().as_str();
        let spoil = |txn: &mut yrs::TransactionMut<'_>| {
            txn.get_or_insert_xml_fragment(root).remove_range(txn, 0, 1);
            txn.get_or_insert_map("settings").insert(txn, "theme", "light");
            txn.get_or_insert_map("junk").insert(txn, "more", 1);
        };
        document.edit(spoil).unwrap();
        assert!(Contents::read(&document).unwrap() != wanted);
        let update = restore_update(&document.snapshot().unwrap(), &earlier, FIRST, None).unwrap();
        assert_eq!(document.accept(&update), Ok(ApplyOutcome::New));
        assert_eq!(Contents::read(&document).unwrap().types(), wanted.types());
    }
}

proptest! {
    #[test]
    fn rich_text_restore_preserves_offline_edits(
        steps in prop::collection::vec((0..5, 1..6u32), 2..20),
    ) {
        let (mut document, mut first, mut earlier) = (Document::new(DocumentKind::Text, 7), None, Vec::new());
        let read = |document: &mut Document| {
            document.edit(|txn| txn.get_or_insert_xml_fragment("default").get_string(txn)).unwrap().0
        };
        for (number, (step, at)) in [(0, 0)].into_iter().chain(steps.iter().copied()).enumerate() {
            let edit = |txn: &mut yrs::TransactionMut<'_>| {
                let root = txn.get_or_insert_xml_fragment("default");
                let at = at.min(root.len(txn));
                match (step, root.get(txn, at).and_then(|node| node.into_xml_element())) {
                    (1, Some(_)) => root.remove_range(txn, at, 1),
                    (2, Some(paragraph)) => _ = paragraph.insert_attribute(txn, "level", number.to_string()),
                    (3, Some(paragraph)) => paragraph.get(txn, 0).unwrap().into_xml_text().unwrap().insert(txn, 0, "x"),
                    _ => {
                        let paragraph = root.insert(txn, at, XmlElementPrelim::empty("p"));
                        first.get_or_insert(paragraph.push_back(txn, XmlTextPrelim::new(format!("[{number}]"))));
                    }
                }
            };
            document.edit(edit).unwrap();
            if number == steps.len() / 2 {
                earlier = document.snapshot().unwrap();
            }
        }
        let update = restore_update(&document.snapshot().unwrap(), &earlier, FIRST, None).unwrap();
        document.edit(|txn| first.unwrap().push(txn, "offline")).unwrap();
        prop_assert!(document.accept(&update).is_ok());
        let wanted = read(&mut Document::load(DocumentKind::Text, 8, &earlier).unwrap());
        prop_assert_eq!(read(&mut document), wanted.replace("[0]", "[0]offline"));
    }
}
