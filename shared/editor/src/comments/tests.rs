//! Tests for anchors, mentions and permissions.

use std::ops::Range;

use rustidocs_document::TextDocument;
use serde_json::{Value, json};

use super::*;

/// Parses text with a range marked by `«` and `»`.
fn parse_marked(written: &str) -> (TextDocument, Option<Range<usize>>) {
    let mut document = TextDocument::new(1).unwrap();
    document.splice(0, 0, &written.replace(['«', '»'], ""), 0).unwrap();
    let at = |mark| written.chars().position(|letter| letter == mark);
    (document, at('«').zip(at('»')).map(|(start, end)| start..end - 1))
}

fn named_author(name: &str) -> Author {
    Author { id: Some(name.to_lowercase()), link: None, name: Some(name.to_owned()) }
}

#[test]
fn comment_anchor_never_resolves_to_unrelated_text() {
    for case in include_str!("anchors.tsv").lines().skip(1) {
        let columns: Vec<_> = case.split('\t').skip(1).map(parse_marked).collect();
        let [(first, text), (later, followed), (_, due)] = &columns[..] else { panic!("{case}") };
        let anchor = Locator::new(first).anchor(text.clone().unwrap()).unwrap();
        assert_eq!(Locator::new(later).resolve_range(&anchor, followed.clone()), *due, "{case}");
    }
}

#[test]
fn anchor_survives_nearby_typing_and_undo() {
    let (mut ana, mut ben) = (TextDocument::new(1).unwrap(), TextDocument::new(2).unwrap());
    ben.apply(&[&ana.splice(0, 0, "on Monday", 0).unwrap().unwrap()]);
    let anchor = Locator::new(&ben).anchor(3..9).unwrap();
    for (at, text) in [(9, "s"), (3, "all ")] {
        ben.apply(&[&ana.splice(at, 0, text, 0).unwrap().unwrap()]);
    }
    assert_eq!(Locator::new(&ben).range(&anchor), Some(7..13));
    ana.end_undo_step();
    ben.apply(&[&ana.splice(7, 6, "", 0).unwrap().unwrap()]);
    assert_eq!(Locator::new(&ben).range(&anchor), None);
    ben.apply(&[&ana.undo().unwrap().unwrap().update]);
    assert_eq!(Locator::new(&ben).range(&anchor), Some(7..13));
}

#[test]
fn mentions_match_longest_name_and_ignore_email_addresses() {
    let people = ["Ana", "Ana Souza", "Ben"].map(named_author);
    for (text, due) in [
        ("@ana souza, @BEN!", &people[1..]),
        ("@Ana and @Ana", &people[..1]),
        ("me@ben.example @Benjamin @", &[]),
    ] {
        assert_eq!(find_mentions(text, &people), due, "{text}");
    }
}

#[test]
fn commenter_cannot_moderate_threads() {
    let (document, text) = parse_marked("on «Monday»");
    let anchor = CommentAnchor::Text(Locator::new(&document).anchor(text.unwrap()).unwrap().into());
    let run = |id: &str, name, role, known: Option<Thread>, command: Value| {
        let by = Commenter { author: named_author(name), key: None, role, time: 1, mentions: Vec::new() };
        serde_json::from_value::<CommentAction>(command).unwrap().apply(id, known, &by)
    };
    let add = json!({ "do": "add", "anchor": anchor, "suggestion": "Sunday" });
    assert_eq!(
        run("a", "Gil", AccessRole::Read, None, add.clone()),
        Err(CommentError::Role(AccessRole::Comment))
    );
    let alone = run("a", "Gil", AccessRole::Comment, None, add).unwrap();
    let reply = json!({ "do": "reply", "thread": "a", "text": "Why?" });
    let answered = run("b", "Ana", AccessRole::Write, alone.clone(), reply).unwrap();
    assert_eq!(Vec::from_iter(answered.as_ref().unwrap().awaiting_reply_from(Some("ana"))), ["gil"]);
    for (command, needed) in [
        (json!({ "do": "accept", "thread": "a" }), AccessRole::Write),
        (json!({ "do": "reject", "thread": "a" }), AccessRole::Write),
        (json!({ "do": "delete", "thread": "a", "comment": "b" }), AccessRole::Admin),
        (json!({ "do": "delete", "thread": "a", "comment": "a" }), AccessRole::Admin),
    ] {
        let refused = run("c", "Gil", AccessRole::Comment, answered.clone(), command.clone());
        assert_eq!(refused, Err(CommentError::Role(needed)), "{command}");
        assert_ne!(run("c", "Gil", needed, answered.clone(), command).unwrap(), answered);
    }
    let withdraw = json!({ "do": "delete", "thread": "a", "comment": "a" });
    assert_eq!(run("c", "Gil", AccessRole::Comment, alone, withdraw), Ok(None));
}
