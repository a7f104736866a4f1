//! Two users edit a text without seeing each other, and the second to reach the server finds the conflicts.

use super::*;
use crate::{Document, DocumentKind, DocumentOptions};

/// The copy of the document that a client keeps for its connection.
struct Client {
    document: Document,
    watcher: MergeWatcher,
    unsaved: Vec<Vec<u8>>,
}

impl Client {
    fn new(state: &[u8], unsaved: Vec<Vec<u8>>, keep_deleted: bool) -> Client {
        let options = DocumentOptions { kind: DocumentKind::Text, keep_deleted };
        let mut document = Document::load(options, 50, state).unwrap();
        unsaved.iter().for_each(|update| _ = document.apply(update).unwrap());
        Client { document, watcher: MergeWatcher::default(), unsaved }
    }

    fn receive(&mut self, update: &[u8], is_live: bool) {
        self.watcher.observe(&self.document, update, self.unsaved.iter().map(Vec::as_slice), is_live);
        self.document.apply(update).unwrap();
        self.watcher.store_conflicts(&mut self.document, "Ben").unwrap();
    }

    fn view(&self) -> TextDocument {
        TextDocument::load(60, &self.document.snapshot().unwrap()).unwrap()
    }
}

/// Splits the notation of `cases.tsv` into the original text and the edits, last first.
fn parse(notation: &str) -> (String, Vec<(usize, usize, String)>) {
    let mut original = String::new();
    let mut edits = Vec::new();
    for part in notation.replace('¶', "\n").split(['«', '»']) {
        let (old, new) = part.split_once('→').unzip();
        if let Some((old, new)) = old.zip(new) {
            edits.insert(0, (original.chars().count(), old.chars().count(), new.to_owned()));
        }
        original += old.unwrap_or(part);
    }
    (original, edits)
}

/// Makes a user's edits one keystroke at a time. Returns the updates and the resulting state.
fn type_edits(client: u64, state: &[u8], notation: &str) -> (Vec<Vec<u8>>, Vec<u8>) {
    let mut document = TextDocument::load(client, state).unwrap();
    let mut updates = Vec::new();
    for (at, deleted, typed) in parse(notation).1 {
        updates.extend(document.splice(at, deleted, "", 0).unwrap());
        for (at, character) in (at..).zip(typed.chars()) {
            updates.extend(document.splice(at, 0, &character.to_string(), 0).unwrap());
        }
    }
    (updates, document.document().snapshot().unwrap())
}

fn original_state(notation: &str) -> Vec<u8> {
    TextDocument::new(9).unwrap().splice(0, 0, &parse(notation).0, 0).unwrap().unwrap()
}

fn offline_merge(mine: &str, theirs: &str, keep_deleted: bool) -> TextDocument {
    let state = original_state(mine);
    let mut client = Client::new(&state, type_edits(1, &state, mine).0, keep_deleted);
    client.receive(&type_edits(2, &state, theirs).1, false);
    client.view()
}

fn with_version(document: &TextDocument, version: usize) -> String {
    let mut text = document.visible().clone();
    for (range, new) in document.conflict_version(&document.conflicts()[0].id, version).unwrap() {
        text.splice(range.start, range.len(), &new);
    }
    text.to_string().replace('\n', "¶")
}

#[test]
fn merge_raises_a_conflict_only_if_it_garbles_the_text() {
    for case in include_str!("cases.tsv").lines().filter(|line| !line.starts_with('#')) {
        let column = |index| case.split('\t').nth(index).unwrap_or_default();
        let state = original_state(column(1));
        for variant in 0..8 {
            let [is_swapped, is_higher, is_live] = [1, 2, 4].map(|bit| variant & bit != 0);
            let title = format!("{}, variant {variant}", column(0));
            let (mine, theirs) = if is_swapped { (column(2), column(1)) } else { (column(1), column(2)) };
            let mut client =
                Client::new(&state, type_edits(if is_higher { 3 } else { 1 }, &state, mine).0, true);
            let (keystrokes, whole) = type_edits(2, &state, theirs);
            for update in if is_live { keystrokes } else { vec![whole] } {
                client.receive(&update, is_live);
            }

            let merged = client.view();
            let kinds =
                Vec::from_iter(merged.conflicts().iter().map(|it| format!("{:?}", it.kind).to_lowercase()));
            assert_eq!(kinds.join(" "), column(3), "{title}");
            if kinds.is_empty() {
                let text = merged.visible().to_string().replace('\n', "¶");
                assert!(column(4).is_empty() || text == column(4), "{title}: {text}");
                continue;
            }
            let mut versions = [0, 1].map(|version| with_version(&merged, version));
            // The local user's version comes first if both users have typed.
            if is_swapped && column(3) == "replaced" && !column(1).contains("→»") {
                versions.reverse();
            }
            assert_eq!(versions, [column(4), column(5)], "{title}");
        }
    }
}

#[test]
fn conflict_marks_the_merged_word_and_names_the_local_author() {
    let merged = offline_merge("Pay «500→600» euros.", "Pay «500→750» euros.", true);
    let [conflict] = &merged.conflicts()[..] else { panic!("{:?}", merged.conflicts()) };
    assert_eq!(conflict.places, [MarkedText { at: 4, length: 6 }]);
    let version = |value: &str, author: &str| TextVersion {
        value: value.into(),
        author: author.into(),
        can_keep: true,
    };
    assert_eq!(conflict.versions, [version("600", "Ben"), version("750", "")]);
    assert_eq!(merged.document().non_text_block_count(), 0);
    assert_eq!(crate::text::Contents::read(merged.document()).unwrap().types().len(), 1);
}

#[test]
fn editing_the_marked_text_ends_the_conflict_but_typing_next_to_it_does_not() {
    let mut merged = offline_merge("Pay «500→600» euros.", "Pay «500→750» euros.", true);
    let id = merged.conflicts().remove(0).id;
    merged.splice(10, 0, " net", 0).unwrap();
    merged.splice(4, 0, "only ", 0).unwrap();
    assert_eq!(with_version(&merged, 1), "Pay only 750 net euros.");
    assert_eq!(merged.remove_edited_conflicts(), Ok(None));

    merged.splice(9, 3, "", 0).unwrap();
    assert_eq!(merged.conflicts(), []);
    assert_eq!(merged.conflict_version(&id, 0), Err(ResolveError::Resolved));
    assert!(merged.remove_edited_conflicts().unwrap().is_some());
}

#[test]
fn version_is_not_offered_if_part_of_it_was_discarded() {
    let merged = offline_merge("Pay «500→600» euros.", "Pay «5→7»00 euros.", false);
    let conflict = merged.conflicts().remove(0);
    assert_eq!(with_version(&merged, 0), "Pay 600 euros.");
    assert!(!conflict.versions[1].can_keep);
    assert_eq!(merged.conflict_version(&conflict.id, 1), Err(ResolveError::NoVersion));
}

#[test]
fn different_resolutions_of_one_conflict_raise_a_new_one() {
    let state = offline_merge("«500→600»", "«500→750»", true).document().snapshot().unwrap();
    let [mine, theirs] = [0, 1].map(|version| {
        let mut user = TextDocument::load(10 + version as u64, &state).unwrap();
        let id = user.conflicts().remove(0).id;
        let (range, text) = user.conflict_version(&id, version).unwrap().remove(0);
        vec![
            user.splice_all([(range, &*text)]).unwrap().unwrap(),
            user.dismiss_conflict(&id).unwrap().unwrap(),
        ]
    });
    let mut client = Client::new(&state, mine, true);
    theirs.iter().for_each(|update| client.receive(update, true));
    assert_eq!([0, 1].map(|version| with_version(&client.view(), version)), ["600", "750"]);
}

#[test]
fn edit_of_a_word_that_its_author_has_seen_is_no_conflict() {
    let state = original_state("Pay 500.");
    let (mine, with_mine) = type_edits(1, &state, "Pay «500→600».");
    let (_, theirs) = type_edits(2, &with_mine, "Pay «600→750».");
    // The connection dropped before the server could confirm the edit.
    let mut client = Client::new(&state, mine, true);
    client.receive(&theirs, false);
    assert_eq!(client.view().conflicts(), []);
}

/// Replays the two editing traces in the directory `RUSTIDOCS_TRACES` in adjacent paragraphs. Without that
/// variable, both users type and correct a sentence instead.
#[test]
fn typing_side_by_side_raises_no_conflict() {
    let mut traces = traces();
    let state = original_state("\n\n");
    let mut users = [1, 2].map(|client| TextDocument::load(client, &state).unwrap());
    let mut clients = [(), ()].map(|()| Client::new(&state, Vec::new(), true));
    // The second user's text starts after the first user's text and the blank line.
    let mut lengths = [0, 0];
    for round in 0.. {
        if traces.iter().all(Vec::is_empty) {
            break;
        }
        for side in [0, 1] {
            let count = traces[side].len().min(1 + round * (7 + side) % 97);
            for (at, deleted, typed) in traces[side].drain(..count) {
                let start = if side == 0 { 0 } else { users[side].visible().len() - lengths[side] };
                lengths[side] = lengths[side] + typed.chars().count() - deleted;
                let Some(update) = users[side].splice(start + at, deleted, &typed, 0).unwrap() else {
                    continue;
                };
                clients[side].document.apply(&update).unwrap();
                clients[side].unsaved.push(update);
            }
        }
        for side in [0, 1] {
            let Some(update) = yrs::merge_updates_v1(&clients[1 - side].unsaved).ok() else { continue };
            clients[side].receive(&update, false);
            users[side].apply(&[&update]);
            assert_eq!(annotations::ids(&clients[side].document, KIND), [""; 0], "round {round}");
        }
        for client in &mut clients {
            client.unsaved.clear();
            client.watcher.reset();
            client.document.discard_deleted().unwrap();
        }
    }
    assert_eq!(users[0].visible(), users[1].visible());
}

/// Returns two users' edits, each with its position, the number of deleted characters and the typed text.
fn traces() -> [Vec<(usize, usize, String)>; 2] {
    let Some(directory) = std::env::var_os("RUSTIDOCS_TRACES") else {
        let typed = |at: usize| {
            [(at, 0, "x".into()), (at, 1, String::new()), (at, 0, "tea 12 "[at % 7..][..1].into())]
        };
        return [(), ()].map(|()| (0..300).flat_map(typed).collect());
    };
    ["sveltecomponent", "json-crdt-blog-post"].map(|name| {
        let json = std::fs::read(std::path::Path::new(&directory).join(format!("{name}.json"))).unwrap();
        let trace: serde_json::Value = serde_json::from_slice(&json).unwrap();
        let patches =
            trace["txns"].as_array().unwrap().iter().flat_map(|it| it["patches"].as_array().unwrap());
        patches.map(|patch| serde_json::from_value(patch.clone()).unwrap()).collect()
    })
}
