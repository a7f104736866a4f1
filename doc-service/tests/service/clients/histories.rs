//! Tests seeded histories from unmodified Yjs 13 and 14 (`tests/node/histories.mjs`). They include
//! subdocuments, all value types, undo, offline sessions, and names used for text in one app and a map in
//! another. The service accepts every update unchanged, in any order, and the saved document matches Yjs's.

use rustidocs_document::text::contents::Contents;
use rustidocs_document::{ApplyOutcome, Document, DocumentKind, text};
use rustidocs_runtime::testing::cases;
use serde_json::{Value, json};

use crate::support::yjs::Yjs;

/// Histories per test, in normal and deep runs. There are four tests.
const HISTORIES: (u64, u64) = (28, 112);
const STEPS: u64 = 60;

fn bytes(hex: &Value) -> Vec<u8> {
    let digits = hex.as_str().unwrap();
    (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap()).collect()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn check_histories(version: &str, first_seed: u64) {
    let mut yjs = Yjs::run(&["histories.mjs", version]);
    for seed in first_seed..first_seed + cases(HISTORIES.0, HISTORIES.1) {
        let context = format!("{version}, seed {seed}");
        let history = yjs.call("make", json!({ "seed": seed, "steps": STEPS }));
        let mut waiting: Vec<Vec<u8>> = history["updates"].as_array().unwrap().iter().map(bytes).collect();
        let (mut service, mut listener) =
            (Document::new(DocumentKind::Text, 0), Document::new(DocumentKind::Text, 0));
        // Updates arrive out of order. One with missing dependencies is resent later.
        let mut turn = seed as usize;
        while !waiting.is_empty() {
            let mut round = std::mem::take(&mut waiting);
            let before = round.len();
            while !round.is_empty() {
                turn = turn.wrapping_mul(0x5851_F42D).wrapping_add(0x1405_7B7F) % (1 << 31);
                let update = round.swap_remove((turn >> 8) % round.len());
                match service.accept(&update) {
                    Ok(ApplyOutcome::Waits) => waiting.push(update),
                    Ok(_) => {
                        let heard = listener.apply(&update);
                        assert!(heard.is_ok(), "{context}: {heard:?} of {}", hex(&update));
                    }
                    Err(bad) => panic!("{context}: {bad}: {}", hex(&update)),
                }
            }
            assert!(waiting.len() < before, "{context}: {before} updates wait for ever");
        }
        assert_eq!(hex(&service.state_vector().encode()).len(), history["vector"].as_str().unwrap().len());
        for document in [&service, &listener] {
            let state = document.snapshot().expect(&context);
            let differs = yjs.call("compare", json!({ "state": hex(&state) }));
            assert!(differs.is_null(), "{context}: {differs:#}");
            let loaded = Document::load(DocumentKind::Text, 0, &state).expect(&context);
            let again = loaded.snapshot().expect(&context);
            let differs = yjs.call("compare", json!({ "state": hex(&again) }));
            assert!(differs.is_null(), "{context}, loaded: {differs:#}");
            let contents = Contents::read(document).expect(&context);
            assert_eq!(contents, Contents::read(&loaded).expect(&context), "{context}");
            let has_more = contents.types().keys().any(|name| name != "meta");
            assert_eq!(text::plain_text(document).unwrap().is_empty(), !has_more, "{context}: {contents:?}");
        }
    }
}

#[test]
fn accepts_yjs_13_histories_in_any_order() {
    check_histories("yjs", 1);
}

#[test]
fn accepts_more_yjs_13_histories_in_any_order() {
    check_histories("yjs", 1_000);
}

#[test]
fn accepts_yjs_14_histories_in_any_order() {
    check_histories("y14", 1);
}

#[test]
fn accepts_more_yjs_14_histories_in_any_order() {
    check_histories("y14", 1_000);
}
