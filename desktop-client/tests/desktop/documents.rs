//! A user creates, renames and deletes documents, and types without waiting for them to open.

use rustidocs_runtime::testing::curl::curl;
use serde_json::Value;

use crate::OFFLINE;
use crate::backend::Backend;
use crate::desktop::{Desktop, Window};

const NEEDS_CONNECTION: &str = "This needs a connection. Try again when you are online.";

/// Chooses "Delete" for the first document in the list: its row, the row's menu button, the last item.
const DELETE_FIRST: [&str; 6] = ["ctrl+k", "Return", "Tab", "space", "Up", "Return"];

#[test]
fn documents_are_created_renamed_and_deleted_without_losing_a_keystroke() {
    let mut desktop = Desktop::new(Backend::new());
    let ben = start_before_the_service(&mut desktop);
    survive_a_screen_reader_that_asks_for_closed_windows(&ben);
    create_and_delete_a_spreadsheet(&mut desktop, &ben);
    let ana = type_ahead(&desktop, &ben);
    ben.wait_for("Ana's documents", |sight| sight.lists("notes, text") && sight.lists("Plan, sheet"));
    leave_while_editing_a_cell(&desktop.backend, ana);

    ben.wait_text("one two\né three");
    // A deleted document closes in every window.
    let deleted = desktop.backend.service.request("DELETE", "/documents/notes", "").unwrap_or_default();
    assert!(deleted.starts_with("HTTP/1.1 204"), "{deleted}");
    ben.wait_says("Somebody deleted this document.");
    ben.wait_for("one document less", |sight| !sight.lists("notes, text"));
}

fn start_before_the_service(desktop: &mut Desktop) -> Window {
    desktop.backend.service.kill();
    let ben = desktop.window_without_document("Ben");
    ben.wait_says(&format!("{} cannot be reached. It is tried again.", desktop.backend.service.address()));
    ben.presses(&["ctrl+n"]);
    ben.wait_says(NEEDS_CONNECTION);
    desktop.backend.service.start();
    ben.wait_says("No documents yet");
    ben
}

fn survive_a_screen_reader_that_asks_for_closed_windows(ben: &Window) {
    ben.is_asked_for_gone_windows();
    // The window with the shortcuts opens and closes.
    ben.presses(&["ctrl+question"]);
    ben.wait_says("Shortcuts");
    ben.presses(&["Escape"]);
    ben.wait_for("the window of keys gone", |sight| !sight.says("Shortcuts"));
    ben.is_asked_for_gone_windows();
    ben.wait_says("No documents yet");
}

fn create_and_delete_a_spreadsheet(desktop: &mut Desktop, ben: &Window) {
    let question = "Delete “Untitled sheet”?";
    ben.presses(&["ctrl+shift+n"]);
    ben.wait_sheet("A1: empty");
    ben.wait_says("All changes saved");
    ben.wait_for("the new spreadsheet, and no toast", |sight| {
        sight.lists("Untitled sheet, sheet") && !sight.says(NEEDS_CONNECTION)
    });

    desktop.backend.service.kill();
    ben.wait_says(OFFLINE);
    ben.presses(&DELETE_FIRST);
    ben.wait_says(NEEDS_CONNECTION);
    ben.wait_for("no dialog", |sight| sight.sheet().is_some() && !sight.says(question));
    desktop.backend.service.start();
    ben.wait_for("no banner", |sight| sight.says("All changes saved") && !sight.says(OFFLINE));

    ben.presses(&DELETE_FIRST);
    ben.wait_says(question);
    ben.presses(&["alt+d"]);
    ben.wait_for("no document", |sight| sight.says("No documents yet") && sight.sheet().is_none());
}

/// Keys that are pressed before a document has loaded reach it. Returns Ana's window, which shows "Plan".
fn type_ahead(desktop: &Desktop, ben: &Window) -> Window {
    let service = desktop.backend.service.process().expect("the service runs");
    service.pause();
    let ana = desktop.window("Ana", "notes");
    ana.types("one twx");
    ana.presses(&["BackSpace", "o", "Return", "dead_acute", "e"]);
    service.resume();
    ana.types(" three");
    ana.wait_text("one two\né three");
    ana.wait_says("All changes saved");
    ben.clicks("notes, text");
    // Raise Ana's window again: keys go to the top window when a dialog closes.
    ana.clicks("Text");

    // These keys are for the new sheet, and not for the text that is still shown.
    service.pause();
    ana.presses(&["ctrl+shift+n"]);
    ana.types("12");
    // Only a shortcut begins with Shift+Space or Super. A dead key begins a letter.
    ana.presses(&["Return", "dead_acute", "e", "Return", "Up", "Up", "shift+space", "super+x", "Down"]);
    service.resume();
    ana.wait_sheet("A2: é");
    ana.presses(&["Up"]);
    ana.wait_sheet("A1: 12");

    ana.presses(&["shift+F2"]);
    ana.wait_says("Rename Document");
    ana.types("Plan");
    // The next key is no part of the title.
    ana.presses(&["Return", "x"]);
    // Without a window manager, only the test can give the focus back to the window.
    ana.wait_for("no dialog", |sight| !sight.says("Rename Document") && sight.lists("Plan, sheet"));
    ana.presses(&["Escape", "7", "Return", "Up"]);
    ana.wait_sheet("A1: 7");
    ana
}

/// The text in the cell editor is stored when another document opens, and when the window closes.
fn leave_while_editing_a_cell(backend: &Backend, ana: Window) {
    let begin_edit = |text: &str| {
        ana.types(text);
        ana.wait_for(text, |sight| sight.entry("Cell content").as_deref() == Some(text));
    };
    begin_edit("switched");
    ana.presses(&["ctrl+n"]);
    ana.wait_for("a new document", |sight| {
        sight.lists("Untitled text, text") && sight.text().as_deref() == Some("")
    });
    backend.wait_csv(&id_of(backend, "Plan"), "Sheet1", "switched");
    ana.types("hello");
    ana.wait_text("hello");

    ana.presses(&["ctrl+shift+n"]);
    ana.wait_sheet("A1: empty");
    ana.wait_says("All changes saved");
    begin_edit("closed");
    ana.close();
    backend.wait_csv(&id_of(backend, "Untitled sheet"), "Sheet1", "closed");
}

fn id_of(backend: &Backend, title: &str) -> String {
    let list = curl(&[&format!("http://{}/documents", backend.service.address())]);
    let list: Value = serde_json::from_slice(&list).expect("JSON");
    let found = list["documents"].as_array().into_iter().flatten().find(|entry| entry["title"] == title);
    found.and_then(|entry| entry["id"].as_str()).unwrap_or_else(|| panic!("{title} in {list}")).to_owned()
}
