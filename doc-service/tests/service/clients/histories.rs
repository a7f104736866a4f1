//! Tests histories that unmodified Yjs 13 and 14 make from seeds (`tests/node/histories.mjs`). They have
//! subdocuments, values of all kinds, undo, offline sessions, and names that mean a text in one program and a
//! map in another. The service accepts every update as it is, in any order, and the saved document equals the
//! one that Yjs has.

use rustidocs_document::text::contents::Contents;
use rustidocs_document::{Applied, Document, Kind, text};
use rustidocs_runtime::testing::cases;
use serde_json::{Value, json};

use crate::support::yjs::Yjs;

/// Number of histories in each test, every day and in a deep run. There are four tests.
const HISTORIES: (u64, u64) = (28, 112);
const STEPS: u64 = 60;

fn bytes(hex: &Value) -> Vec<u8> {
    let digits = hex.as_str().unwrap();
    (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap()).collect()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn histories_are_taken_as_they_come(version: &str, first_seed: u64) {
    let mut yjs = Yjs::run(&["histories.mjs", version]);
    for seed in first_seed..first_seed + cases(HISTORIES.0, HISTORIES.1) {
        let context = format!("{version}, seed {seed}");
        let history = yjs.ask("make", json!({ "seed": seed, "steps": STEPS }));
        let mut waiting: Vec<Vec<u8>> = history["updates"].as_array().unwrap().iter().map(bytes).collect();
        let (mut service, mut listener) = (Document::new(Kind::Text, 0), Document::new(Kind::Text, 0));
        // The updates arrive out of order. An update that builds on missing ones is sent again later.
        let mut turn = seed as usize;
        while !waiting.is_empty() {
            let mut round = std::mem::take(&mut waiting);
            let before = round.len();
            while !round.is_empty() {
                turn = turn.wrapping_mul(0x5851_F42D).wrapping_add(0x1405_7B7F) % (1 << 31);
                let update = round.swap_remove((turn >> 8) % round.len());
                match service.accept(&update) {
                    Ok(Applied::Waits) => waiting.push(update),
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
            let differs = yjs.ask("compare", json!({ "state": hex(&state) }));
            assert!(differs.is_null(), "{context}: {differs:#}");
            let loaded = Document::load(Kind::Text, 0, &state).expect(&context);
            let again = loaded.snapshot().expect(&context);
            let differs = yjs.ask("compare", json!({ "state": hex(&again) }));
            assert!(differs.is_null(), "{context}, loaded: {differs:#}");
            let contents = Contents::read(document).expect(&context);
            assert_eq!(contents, Contents::read(&loaded).expect(&context), "{context}");
            let has_more = contents.types().keys().any(|name| name != "meta");
            assert_eq!(text::plain(document).unwrap().is_empty(), !has_more, "{context}: {contents:?}");
        }
    }
}

#[test]
fn histories_of_yjs_13_are_taken_as_they_come() {
    histories_are_taken_as_they_come("yjs", 1);
}

#[test]
fn more_histories_of_yjs_13_are_taken_as_they_come() {
    histories_are_taken_as_they_come("yjs", 1_000);
}

#[test]
fn histories_of_yjs_14_are_taken_as_they_come() {
    histories_are_taken_as_they_come("y14", 1);
}

#[test]
fn more_histories_of_yjs_14_are_taken_as_they_come() {
    histories_are_taken_as_they_come("y14", 1_000);
}
