//! People in browsers and somebody at a window, who write together.

use std::path::Path;
use std::thread;

use rustidocs_runtime::testing::Script;
use serde_json::json;

use crate::desktop::Desktop;

#[test]
fn two_people_in_chromium_and_one_at_a_window_write_one_text_and_fill_one_sheet() {
    let desktop = Desktop::new("browsers");
    let ana = desktop.window("Ana", "notes");
    ana.wait_says("All changes saved");
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let mut pages = Script::run(&folder, &["window.mjs", &desktop.service.address()], "");

    pages.ask("openText", json!({ "document": "notes" }));
    thread::scope(|scope| {
        scope.spawn(|| ana.types("a1 a2 a3 a4 a5 "));
        pages.ask("typeText", json!({ "typed": ["b1 b2 b3 b4 b5 ", "c1 c2 c3 c4 c5 "] }));
    });
    let expected = |text: &str| {
        let mut words: Vec<&str> = text.split_whitespace().collect();
        words.sort_unstable();
        // The last space must be there too, because the pages are compared with this text.
        text.len() == 15 * 3
            && words.len() == 15
            && words.iter().zip("aaaaabbbbbccccc".chars()).all(|(word, by)| word.starts_with(by))
    };
    let seen = ana.wait_for("all words", |sight| sight.text().is_some_and(|text| expected(&text)));
    pages.ask("showText", json!({ "text": seen.text() }));
    ana.wait_for("Ben and Cleo", |sight| {
        sight.describes("Ben and Cleo are here") || sight.describes("Cleo and Ben are here")
    });
    ana.close();

    let ana = desktop.sheet("Ana", "budget");
    ana.wait_says("All changes saved");
    pages.ask("openSheet", json!({ "document": "budget" }));
    thread::scope(|scope| {
        scope.spawn(|| {
            ana.types("6");
            ana.presses(&["Return"]);
        });
        pages.ask("typeCells", json!({ "cells": { "B1": "=A1*7", "C1": "=B1+1" } }));
    });
    pages.ask("showCells", json!({ "cells": { "A1": "6", "B1": "42", "C1": "43" } }));
    for (cell, value) in [("A1", "6"), ("B1", "42"), ("C1", "43")] {
        ana.goes_to(cell);
        let words = format!("{cell}: {value}");
        ana.wait_for(&words, |sight| sight.sheet().is_some_and(|shown| shown.starts_with(&words)));
    }
    assert_eq!(pages.ask("faults", json!({})), json!([]));
}
