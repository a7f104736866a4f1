//! Tests collaborative text editing between the desktop app and Chromium.

use std::path::Path;
use std::thread;

use rustidocs_runtime::testing::Script;
use serde_json::json;

use crate::backend::Backend;
use crate::desktop::{AppWindow, Desktop};

#[test]
fn users_can_edit_a_document_concurrently() {
    let mut desktop = Desktop::new(Backend::new());
    let ana = desktop.window("Ana", "notes");
    ana.wait_for_label("All changes saved");
    type_concurrently_with_two_browsers(&desktop, &ana);

    // `cargo xtask test` compiles the translations.
    desktop.set_language("es");
    let dora = desktop.window("Dora", "notes");
    dora.wait_for_label("Todos los cambios guardados");
    dora.wait_for_label("15 palabras · 1 línea");
    dora.close();

    desktop.set_language("en");
    let ben = desktop.window("Ben", "notes");
    ben.wait_for_label("15 words · 1 line");
    for step in [take_turns_and_undo, compose_a_character, find_replace_and_format] {
        ana.press(&["ctrl+a", "BackSpace"]);
        ben.wait_for_text("");
        step(&ana, &ben);
    }
}

fn type_concurrently_with_two_browsers(desktop: &Desktop, ana: &AppWindow) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let mut pages = Script::run(&folder, &["window.mjs", &desktop.backend.service.address()], "");

    pages.call("openText", json!({ "document": "notes" }));
    thread::scope(|scope| {
        scope.spawn(|| ana.type_text("a1 a2 a3 a4 a5 "));
        pages.call("typeText", json!({ "typed": ["b1 b2 b3 b4 b5 ", "c1 c2 c3 c4 c5 "] }));
    });
    let expected = |text: &str| {
        let mut words: Vec<&str> = text.split_whitespace().collect();
        words.sort_unstable();
        // Wait for the trailing space too, because the web clients' content is compared with this text.
        text.len() == 15 * 3
            && words.len() == 15
            && words.iter().zip("aaaaabbbbbccccc".chars()).all(|(word, by)| word.starts_with(by))
    };
    let seen = ana.wait_for("all words appear", |screen| screen.text().is_some_and(|text| expected(&text)));
    pages.call("showText", json!({ "text": seen.text() }));
    ana.wait_for("Ben and Cleo are listed", |screen| {
        screen.has_description("Ben and Cleo are here") || screen.has_description("Cleo and Ben are here")
    });
    assert_eq!(pages.call("faults", json!({})), json!([]));
}

fn take_turns_and_undo(ana: &AppWindow, ben: &AppWindow) {
    ana.wait_for("Ben is here", |screen| screen.has_description("Ben is here"));
    ben.wait_for("Ana is here", |screen| screen.has_description("Ana is here"));
    ana.type_text("The garden");
    ben.wait_for_text("The garden");
    ben.press(&["ctrl+End"]);
    ben.type_text(" is green.");
    ana.wait_for_text("The garden is green.");
    for window in [ana, ben] {
        window.wait_for_label("All changes saved");
        window.wait_for_label("4 words · 1 line");
    }

    // Undo reverts the user's own last word.
    ana.press(&["ctrl+z"]);
    ben.wait_for_text("The  is green.");
    ana.press(&["ctrl+shift+z"]);
    ben.wait_for_text("The garden is green.");
    ana.wait_for_text("The garden is green.");
    ana.wait_for_label("All changes saved");
}

/// Checks that a character is not sent while it is being composed, and that remote edits do not interrupt the
/// composition.
fn compose_a_character(ana: &AppWindow, ben: &AppWindow) {
    ana.type_text("caf");
    ben.wait_for_text("caf");
    ana.wait_for_label("All changes saved");
    // Ana enters a character by code point. GTK shows an underlined "u00e9" in its place.
    ana.press(&["ctrl+shift+u"]);
    ana.type_text("00e9");
    // Meanwhile, Ben types in front of the character being composed.
    ben.press(&["ctrl+Home"]);
    ben.type_text("one ");
    ana.wait_for_text("one caf");
    ben.wait_for_text("one caf");
    ana.wait_for_label("All changes saved");
    ana.press(&["space"]);
    ana.wait_for_text("one café");
    ben.wait_for_text("one café");
    ana.press(&["ctrl+z"]);
    ben.wait_for("a composed character is undone in one step", |screen| {
        screen.text().is_some_and(|text| !text.contains('é') && text.starts_with("one "))
    });
}

fn find_replace_and_format(ana: &AppWindow, ben: &AppWindow) {
    ana.type_text("pine nuts and walnuts");
    ana.wait_for_text("pine nuts and walnuts");
    ana.press(&["ctrl+Home", "ctrl+f"]);
    ana.type_text("nuts");
    ana.wait_for_label("1 of 2");
    ana.press(&["Return"]);
    ana.wait_for_label("2 of 2");
    ana.press(&["Return"]);
    ana.wait_for_label("1 of 2");
    ana.press(&["shift+Return"]);
    ana.wait_for_label("2 of 2");
    ana.type_text("x");
    ana.wait_for_label("No matches");
    // The last match stays selected when the bar closes, so typing replaces it.
    ana.press(&["BackSpace"]);
    ana.wait_for_label("2 of 2");
    ana.press(&["Escape"]);
    ana.type_text("chart");
    ana.wait_for_text("pine nuts and walchart");

    // Replacing all matches is a single undo step.
    ana.press(&["ctrl+f"]);
    ana.type_text("n");
    ana.wait_for_label("1 of 3");
    ana.click("Replace all");
    ana.wait_for_text("pie uts ad walchart");
    ana.press(&["Escape", "ctrl+z", "ctrl+End", "ctrl+shift+8", "Return", "Tab", "ctrl+b"]);
    ana.type_text("tea");
    ben.wait_for_text("- pine nuts and walchart\n  - **tea**");

    // Punctuation and spaces that would invalidate the bold markup are moved out of it.
    ana.type_text(":");
    ana.press(&["ctrl+b"]);
    ana.type_text("green");
    ana.press(&["ctrl+b"]);
    ana.type_text(" hot ");
    ana.press(&["ctrl+Home"]);
    ben.wait_for_text("- pine nuts and walchart\n  - **tea**:green **hot** ");
}
