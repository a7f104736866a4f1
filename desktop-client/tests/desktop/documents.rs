//! Tests for creating, renaming and deleting documents, and for typing before a document has finished
//! opening.

use rustidocs_runtime::testing::curl::curl;
use serde_json::Value;

use crate::OFFLINE;
use crate::backend::Backend;
use crate::desktop::{AppWindow, Desktop};

const NEEDS_CONNECTION: &str = "This action isn’t available offline. Reconnect and try again.";

/// Keys that choose "Delete" for the first document in the list: select its row, open the row's menu, and
/// pick the last item.
const DELETE_FIRST: [&str; 6] = ["ctrl+k", "Return", "Tab", "space", "Up", "Return"];

#[test]
fn users_can_create_switch_and_delete_documents() {
    let mut desktop = Desktop::new(Backend::new());
    let ben = start_before_the_service(&mut desktop);
    survive_queries_for_closed_windows(&ben);
    create_and_delete_a_spreadsheet(&mut desktop, &ben);
    let ana = type_ahead(&desktop, &ben);
    ben.wait_for("Ana's documents are listed", |screen| {
        screen.has_sidebar_row("notes, document") && screen.has_sidebar_row("Plan, spreadsheet")
    });
    leave_while_editing_a_cell(&desktop.backend, ana);

    ben.wait_for_text("one two\né three");
    // A deleted document closes in every window.
    let deleted = desktop.backend.service.request("DELETE", "/documents/notes", "").unwrap_or_default();
    assert!(deleted.starts_with("HTTP/1.1 204"), "{deleted}");
    ben.wait_for_label("This document was deleted.");
    ben.wait_for("the document is no longer listed", |screen| !screen.has_sidebar_row("notes, document"));
}

fn start_before_the_service(desktop: &mut Desktop) -> AppWindow {
    desktop.backend.service.kill();
    let ben = desktop.window_without_document("Ben");
    ben.wait_for_label(&format!("Can’t connect to {}. Retrying…", desktop.backend.service.address()));
    ben.press(&["ctrl+n"]);
    ben.wait_for_label(NEEDS_CONNECTION);
    desktop.backend.service.start();
    ben.wait_for_label("No documents yet");
    ben
}

fn survive_queries_for_closed_windows(ben: &AppWindow) {
    ben.query_closed_windows();
    // The shortcuts window opens and closes.
    ben.press(&["ctrl+question"]);
    ben.wait_for_label("Shortcuts");
    ben.press(&["Escape"]);
    ben.wait_for("the shortcuts window closes", |screen| !screen.has_text("Shortcuts"));
    ben.query_closed_windows();
    ben.wait_for_label("No documents yet");
}

fn create_and_delete_a_spreadsheet(desktop: &mut Desktop, ben: &AppWindow) {
    let question = "Delete “Untitled spreadsheet”?";
    ben.press(&["ctrl+shift+n"]);
    ben.wait_for_sheet("A1: empty");
    ben.wait_for_label("All changes saved");
    ben.wait_for("the new spreadsheet is listed and no toast is shown", |screen| {
        screen.has_sidebar_row("Untitled spreadsheet, spreadsheet") && !screen.has_text(NEEDS_CONNECTION)
    });

    desktop.backend.service.kill();
    ben.wait_for_label(OFFLINE);
    ben.press(&DELETE_FIRST);
    ben.wait_for_label(NEEDS_CONNECTION);
    ben.wait_for("the dialog closes", |screen| screen.sheet().is_some() && !screen.has_text(question));
    desktop.backend.service.start();
    ben.wait_for("the banner disappears", |screen| {
        screen.has_text("All changes saved") && !screen.has_text(OFFLINE)
    });

    ben.press(&DELETE_FIRST);
    ben.wait_for_label(question);
    ben.press(&["alt+d"]);
    ben.wait_for("no documents remain", |screen| {
        screen.has_text("No documents yet") && screen.sheet().is_none()
    });
}

/// Checks that keys pressed while a document is loading are not lost. Returns Ana's window, which shows
/// "Plan".
fn type_ahead(desktop: &Desktop, ben: &AppWindow) -> AppWindow {
    let service = desktop.backend.service.process().expect("the service should be running");
    service.pause();
    let ana = desktop.window("Ana", "notes");
    ana.type_text("one twx");
    ana.press(&["BackSpace", "o", "Return", "dead_acute", "e"]);
    service.resume();
    ana.type_text(" three");
    ana.wait_for_text("one two\né three");
    ana.wait_for_label("All changes saved");
    ben.click("notes, document");
    // Raise Ana's window again: keys go to the top window when a dialog closes.
    ana.click("Text");

    // These keys belong to the new spreadsheet, not to the document still on screen.
    service.pause();
    ana.press(&["ctrl+shift+n"]);
    ana.type_text("12");
    // Shift+Space and Super are only used for shortcuts, whereas a dead key begins composing a character.
    ana.press(&["Return", "dead_acute", "e", "Return", "Up", "Up", "shift+space", "super+x", "Down"]);
    service.resume();
    ana.wait_for_sheet("A2: é");
    ana.press(&["Up"]);
    ana.wait_for_sheet("A1: 12");

    ana.press(&["shift+F2"]);
    ana.wait_for_label("Rename document");
    ana.type_text("Plan");
    // The key pressed after Return must not end up in the title.
    ana.press(&["Return", "x"]);
    // Without a window manager, the test has to refocus the window itself.
    ana.wait_for("the dialog closes", |screen| {
        !screen.has_text("Rename document") && screen.has_sidebar_row("Plan, spreadsheet")
    });
    ana.press(&["Escape", "7", "Return", "Up"]);
    ana.wait_for_sheet("A1: 7");
    ana
}

/// Checks that text in the cell editor is committed when another document is opened and when the window is
/// closed.
fn leave_while_editing_a_cell(backend: &Backend, ana: AppWindow) {
    let begin_edit = |text: &str| {
        ana.type_text(text);
        ana.wait_for(text, |screen| screen.entry("Formula bar").as_deref() == Some(text));
    };
    begin_edit("switched");
    ana.press(&["ctrl+n"]);
    ana.wait_for("a new document opens", |screen| {
        screen.has_sidebar_row("Untitled document, document") && screen.text().as_deref() == Some("")
    });
    backend.wait_for_csv(&find_id_by_title(backend, "Plan"), "Sheet1", "switched");
    ana.type_text("hello");
    ana.wait_for_text("hello");

    // Both documents keep their selection and undo history.
    ana.press(&["shift+Left"]);
    switch_to(&ana, "Plan");
    ana.wait_for_sheet("A1: switched");
    ana.press(&["ctrl+z"]);
    ana.wait_for_sheet("A1: 7");
    switch_to(&ana, "Untitled document");
    ana.wait_for_text("hello");
    ana.type_text("!");
    ana.wait_for_text("hell!");
    ana.press(&["ctrl+z"; 6]);
    ana.wait_for_text("");

    ana.press(&["ctrl+shift+n"]);
    ana.wait_for_sheet("A1: empty");
    ana.wait_for_label("All changes saved");
    begin_edit("closed");
    ana.close();
    backend.wait_for_csv(&find_id_by_title(backend, "Untitled spreadsheet"), "Sheet1", "closed");
}

/// Opens a document by searching for it. A click could miss its row, because the list is sorted again
/// whenever a recent edit is saved.
fn switch_to(window: &AppWindow, title: &str) {
    window.click("Search documents");
    window.press(&["ctrl+a"]);
    window.type_text(title);
    window.press(&["Return"]);
}

fn find_id_by_title(backend: &Backend, title: &str) -> String {
    let list = curl(&[&format!("http://{}/api/v1/documents", backend.service.address())]);
    let list: Value = serde_json::from_slice(&list).expect("JSON");
    let found = list["data"].as_array().into_iter().flatten().find(|entry| entry["title"] == title);
    found.and_then(|entry| entry["id"].as_str()).unwrap_or_else(|| panic!("{title} in {list}")).to_owned()
}
