//! Users write one text document in the desktop app and in Chromium.

use std::path::Path;
use std::thread;

use rustidocs_runtime::testing::Script;
use serde_json::json;

use crate::backend::Backend;
use crate::desktop::{Desktop, Window};

#[test]
fn users_write_one_document_together() {
    let mut desktop = Desktop::new(Backend::new());
    let ana = desktop.window("Ana", "notes");
    ana.wait_says("All changes saved");
    type_at_once_with_two_browsers(&desktop, &ana);

    // `cargo xtask test` compiles the translations.
    desktop.speaks("es");
    let dora = desktop.window("Dora", "notes");
    dora.wait_says("Todos los cambios guardados");
    dora.wait_says("15 palabras · 1 línea");
    dora.close();

    desktop.speaks("en");
    let ben = desktop.window("Ben", "notes");
    ben.wait_says("15 words · 1 line");
    for step in [take_turns_and_undo, compose_a_character, find_replace_and_format] {
        ana.presses(&["ctrl+a", "BackSpace"]);
        ben.wait_text("");
        step(&ana, &ben);
    }
}

fn type_at_once_with_two_browsers(desktop: &Desktop, ana: &Window) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let mut pages = Script::run(&folder, &["window.mjs", &desktop.backend.service.address()], "");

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
    assert_eq!(pages.ask("faults", json!({})), json!([]));
}

fn take_turns_and_undo(ana: &Window, ben: &Window) {
    ana.wait_for("Ben is here", |sight| sight.describes("Ben is here"));
    ben.wait_for("Ana is here", |sight| sight.describes("Ana is here"));
    ana.types("The garden");
    ben.wait_text("The garden");
    ben.presses(&["ctrl+End"]);
    ben.types(" is green.");
    ana.wait_text("The garden is green.");
    for window in [ana, ben] {
        window.wait_says("All changes saved");
        window.wait_says("4 words · 1 line");
    }

    // Undo takes back the person's own last word.
    ana.presses(&["ctrl+z"]);
    ben.wait_text("The  is green.");
    ana.presses(&["ctrl+shift+z"]);
    ben.wait_text("The garden is green.");
    ana.wait_text("The garden is green.");
    ana.wait_says("All changes saved");
}

/// A character is not sent while it is being composed, and remote edits do not interrupt it.
fn compose_a_character(ana: &Window, ben: &Window) {
    ana.types("caf");
    ben.wait_text("caf");
    ana.wait_says("All changes saved");
    // Ana types a letter by its number. GTK shows "u00e9" underlined in its place.
    ana.presses(&["ctrl+shift+u"]);
    ana.types("00e9");
    // Ben writes in front of it meanwhile.
    ben.presses(&["ctrl+Home"]);
    ben.types("one ");
    ana.wait_text("one caf");
    ben.wait_text("one caf");
    ana.wait_says("All changes saved");
    ana.presses(&["space"]);
    ana.wait_text("one café");
    ben.wait_text("one café");
    ana.presses(&["ctrl+z"]);
    ben.wait_for("a composed letter is undone as one", |sight| {
        sight.text().is_some_and(|text| !text.contains('é') && text.starts_with("one "))
    });
}

fn find_replace_and_format(ana: &Window, ben: &Window) {
    ana.types("pine nuts and walnuts");
    ana.wait_text("pine nuts and walnuts");
    ana.presses(&["ctrl+Home", "ctrl+f"]);
    ana.types("nuts");
    ana.wait_says("1 of 2");
    ana.presses(&["Return"]);
    ana.wait_says("2 of 2");
    ana.presses(&["Return"]);
    ana.wait_says("1 of 2");
    ana.presses(&["shift+Return"]);
    ana.wait_says("2 of 2");
    ana.types("x");
    ana.wait_says("No matches");
    // The last match stays selected when the bar closes, so the next letters replace it.
    ana.presses(&["BackSpace"]);
    ana.wait_says("2 of 2");
    ana.presses(&["Escape"]);
    ana.types("chart");
    ana.wait_text("pine nuts and walchart");

    // All matches are replaced in one step of undo.
    ana.presses(&["ctrl+f"]);
    ana.types("n");
    ana.wait_says("1 of 3");
    ana.clicks("Replace All");
    ana.wait_text("pie uts ad walchart");
    ana.presses(&["Escape", "ctrl+z", "ctrl+End", "ctrl+shift+8", "Return", "Tab", "ctrl+b"]);
    ana.types("tea");
    ben.wait_text("- pine nuts and walchart\n  - **tea**");
}
