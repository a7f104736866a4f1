//! Checks with real keys that edits keep their meaning when Ana uses the desktop app and Ben the web app.

use std::path::Path;

use rustidocs_runtime::testing::Script;
use rustidocs_runtime::testing::curl::curl;
use serde_json::{Value, json};

use crate::backend::Backend;
use crate::desktop::Desktop;

fn create(desktop: &Desktop, document: &Value) {
    let documents = format!("http://{}/api/v1/documents", desktop.backend.service.address());
    curl(&[&documents, "--json", &document.to_string()]);
}

fn browser(desktop: &Desktop, document: &str) -> Script {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let mut page = Script::run(&folder, &["intent.mjs", &desktop.backend.service.address()], "");
    page.call("open", json!({ "document": document }));
    page
}

#[test]
fn replacing_the_same_word_is_a_conflict_that_either_app_resolves() {
    let desktop = Desktop::new(Backend::new());
    create(&desktop, &json!({ "kind": "text", "id": "offer", "content": "Pay 500" }));
    let ana = desktop.window("Ana", "offer");
    ana.wait_for_text("Pay 500");
    let mut ben = browser(&desktop, "offer");

    for (anas, bens, kept) in [("750", ["6", "0", "0"], "600"), ("120", ["3", "4", "0"], "120")] {
        ben.call("disconnect", json!({}));
        ben.call("press", json!({ "keys": ["End", "Backspace", "Backspace", "Backspace"] }));
        ben.call("press", json!({ "keys": bens }));
        ana.press(&["ctrl+End", "BackSpace", "BackSpace", "BackSpace"]);
        ana.type_text(anas);
        ana.wait_for_text(&format!("Pay {anas}"));
        ana.wait_for_label("All changes saved");
        ben.call("reconnect", json!({}));

        let sentence = format!("Ben entered “{}”, and someone else entered “{anas}”.", bens.concat());
        ben.call("seesConflict", json!({ "sentence": sentence, "marked": 6 }));
        ana.wait_for_label(&sentence);
        ana.shot("text-conflict");
        let button = format!("Keep “{kept}”");
        if kept == anas {
            ben.call("click", json!({ "name": button }));
        } else {
            ana.click(&button);
        }
        ana.wait_for_text(&format!("Pay {kept}"));
        ben.call("hasText", json!({ "text": format!("Pay {kept}") }));
        ben.call("seesNoConflict", json!({}));
    }
    assert_eq!(ben.call("faults", json!({})), json!([]));
}

#[test]
fn table_row_that_two_users_move_is_doubled_only_until_one_chooses() {
    let desktop = Desktop::new(Backend::new());
    let table = |rows: &[&str]| format!("| Item |\n| --- |\n| {} |", rows.join(" |\n| "));
    create(&desktop, &json!({ "kind": "text", "id": "list", "content": table(&["tea", "jam", "milk"]) }));
    let ana = desktop.window("Ana", "list");
    ana.wait_for_label("All changes saved");
    let mut ben = browser(&desktop, "list");

    ben.call("disconnect", json!({}));
    for _ in 0..2 {
        ben.call("moveRowUp", json!({ "cell": "milk" }));
    }
    ben.call("hasText", json!({ "text": table(&["milk", "tea", "jam"]) }));
    ana.press(&["ctrl+End", "Left", "Left"]);
    ana.click("Table");
    ana.wait_for_label("Move row up");
    ana.press(&["Down", "Down", "Down", "Down", "Return"]);
    ana.wait_for_text(&table(&["tea", "milk", "jam"]));
    ana.wait_for_label("All changes saved");
    ben.call("reconnect", json!({}));

    let sentence = "Simultaneous edits left two copies of “milk”.";
    ben.call("seesConflict", json!({ "sentence": sentence }));
    ana.wait_for_label(sentence);
    ana.shot("doubled-row");
    ben.call("click", json!({ "name": "Keep the first" }));
    ben.call("hasText", json!({ "text": table(&["milk", "tea", "jam"]) }));
    ana.wait_for_text(&table(&["milk", "tea", "jam"]));
    ben.call("seesNoConflict", json!({}));
}

#[test]
fn comments_follow_a_cut_and_headings_keep_their_markup_in_both_apps() {
    let desktop = Desktop::new(Backend::new());
    create(&desktop, &json!({ "kind": "text", "id": "list", "content": "Tea 5\nMilk 5\nJam 5\n## Notes" }));
    let mut ben = browser(&desktop, "list");
    ben.call("rearrangeText", json!({}));

    let ana = desktop.window("Ana", "list");
    ana.wait_for_text("Milk 5\nTea 5\n## Notes");
    ana.click("Comments");
    ana.wait_for_label("Enough?");
    ana.click("Text");
    ana.press(&["ctrl+Home", "shift+Down", "ctrl+x", "Down", "Up", "End", "Return", "ctrl+v"]);
    ben.call("hasText", json!({ "text": "Tea 5\nMilk 5\n\n## Notes" }));
    ben.call("seesComment", json!({ "line": "Milk" }));
    ana.press(&["shift+Down", "Delete"]);
    ben.call("hasText", json!({ "text": "Tea 5\nMilk 5\n## Notes" }));
}

#[test]
fn excel_keys_do_the_same_in_both_apps() {
    let desktop = Desktop::new(Backend::new());
    create(&desktop, &json!({ "kind": "sheet", "id": "page" }));
    let mut ben = browser(&desktop, "page");
    ben.call("useExcelKeys", json!({}));

    let ana = desktop.sheet("Ana", "window");
    ana.wait_for_label("All changes saved");
    ana.press_and_hear("shift+Right", "A1: empty; A1 to B1 selected");
    ana.press(&["shift+Down"]);
    ana.type_text("Apple\t2\tap\t=B1*2\t");
    ana.go_to("A3");
    ana.type_text("ap");
    ana.press(&["BackSpace", "Return", "ctrl+grave", "Up", "shift+Up", "ctrl+c"]);
    ana.wait_for_sheet("A3: ap; A3 to A2 selected");
    ana.shot("formulas");
    for document in ["page", "window"] {
        let csv = desktop.backend.wait_for_csv(document, "Sheet1", "ap,");
        let rows = Vec::from_iter(csv.lines().skip_while(|header| !header.is_empty()).skip(1));
        assert_eq!(rows, ["Apple,2", "Apple,4", "ap,"], "{document}");
    }

    ana.go_to("A2");
    ana.press_and_hear("Right", "B2: 4; formula =B1*2");
}

#[test]
fn keys_wait_for_a_slow_command() {
    let desktop = Desktop::new(Backend::new());
    let ana = desktop.sheet("Ana", "slow");
    ana.wait_for_label("All changes saved");
    ana.press(&["7", "Return", "ctrl+g"]);
    ana.type_text("A1:A20000");
    // The new sheet is queued behind the fill.
    ana.press(&["Return", "ctrl+d", "shift+F11", "l", "a", "t", "e", "Return"]);
    desktop.backend.wait_for_csv("slow", "Sheet2", "late");
    let filled = desktop.backend.wait_for_csv("slow", "Sheet1", "7");
    assert_eq!(filled.lines().filter(|line| *line == "7").count(), 20_000);
}
