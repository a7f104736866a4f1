//! The list of documents.

use crate::desktop::Desktop;

#[test]
fn documents_are_made_renamed_and_deleted_for_everybody() {
    let desktop = Desktop::new("documents");
    let (ana, ben) = (desktop.window("Ana", "first"), desktop.window("Ben", "first"));
    ben.wait_for("the first document", |sight| sight.lists("first, text"));
    ana.presses(&["ctrl+n"]);
    ana.wait_for("a new document", |sight| {
        sight.lists("Untitled text, text") && sight.text().as_deref() == Some("")
    });
    ana.types("hello");
    ana.wait_says("All changes saved");
    ben.wait_for("the new document", |sight| sight.lists("Untitled text, text"));

    ana.presses(&["shift+F2"]);
    ana.wait_says("Rename Document");
    ana.types("Minutes");
    ana.presses(&["Return"]);
    ben.wait_for("the new title", |sight| sight.lists("Minutes, text"));

    // A deleted document closes in every window.
    let deleted = desktop.service.request("DELETE", "/documents/first", "").unwrap_or_default();
    assert!(deleted.starts_with("HTTP/1.1 204"), "{deleted}");
    ben.wait_says("Somebody deleted this document.");
    ben.wait_for("one document less", |sight| !sight.lists("first, text"));
}

#[test]
fn a_sheet_is_made_and_deleted_in_the_window() {
    let desktop = Desktop::new("sheet-deleted");
    let (ana, ben) = (desktop.window_without_document("Ana"), desktop.window_without_document("Ben"));
    ana.presses(&["ctrl+shift+n"]);
    ana.wait_for("the grid", |sight| sight.sheet().as_deref() == Some("A1: empty"));
    for window in [&ana, &ben] {
        window.wait_for("the new sheet", |sight| sight.lists("Untitled sheet, sheet"));
    }
    // The menu of the document in the list has the action: first its row, then the button in it, then the
    // last item.
    ana.presses(&["ctrl+k", "Return", "Tab", "space", "Up", "Return"]);
    ana.wait_says("Delete “Untitled sheet”?");
    ana.presses(&["alt+d"]);
    for window in [&ana, &ben] {
        window.wait_says("No documents yet");
    }
    ana.wait_for("no page", |sight| sight.sheet().is_none());
}

#[test]
fn what_is_deleted_on_the_cluster_itself_closes_here_and_for_whoever_has_it_from_the_service() {
    let desktop = Desktop::new("deleted-redis");
    let ana = desktop.sheet_on(&desktop.cluster.url(), "Ana", "plan");
    ana.wait_says("All changes saved");
    ana.wait_for("the sheet in the list", |sight| sight.lists("plan, sheet"));
    let (ben, carl) =
        (desktop.sheet("Ben", "plan"), desktop.sheet_on(&desktop.cluster.url(), "Carl", "plan"));
    for window in [&ben, &carl] {
        window.wait_says("All changes saved");
    }
    ana.presses(&["ctrl+k", "Return", "Tab", "space", "Down", "Return"]);
    ana.wait_says("Delete “plan”?");
    ana.presses(&["alt+d"]);
    ana.wait_for("no page", |sight| sight.sheet().is_none());
    for window in [&ben, &carl] {
        window.wait_says("Somebody deleted this document.");
    }
}

#[test]
fn without_a_connection_nobody_is_asked_whether_a_document_shall_go() {
    let mut desktop = Desktop::new("deleted-offline");
    let ana = desktop.sheet("Ana", "plan");
    ana.wait_says("All changes saved");
    ana.wait_for("the sheet in the list", |sight| sight.lists("plan, sheet"));
    desktop.service.kill();
    ana.wait_says("You are offline. Your edits are kept and will merge when the connection is back.");
    ana.presses(&["ctrl+k", "Return", "Tab", "space", "Down", "Return"]);
    ana.wait_says("This needs a connection. Try again when you are online.");
    ana.wait_for("the sheet", |sight| sight.sheet().is_some() && !sight.says("Delete “plan”?"));
}

#[test]
fn a_window_says_that_there_is_no_list_because_there_is_no_server_and_shows_it_when_there_is() {
    let mut desktop = Desktop::new("no-list");
    desktop.service.kill();
    let ana = desktop.window_without_document("Ana");
    ana.wait_says(&format!("{} cannot be reached. It is tried again.", desktop.service.address()));
    ana.presses(&["ctrl+n"]);
    ana.wait_says("This needs a connection. Try again when you are online.");
    desktop.service.start();
    ana.wait_says("No documents yet");
    ana.presses(&["ctrl+n"]);
    ana.wait_for("a new document", |sight| sight.lists("Untitled text, text"));
}

#[test]
fn a_screen_reader_that_asks_for_a_window_which_has_closed_does_no_harm() {
    let desktop = Desktop::new("gone-windows");
    let ana = desktop.window_without_document("Ana");
    ana.wait_says("No documents yet");
    ana.is_asked_for_gone_windows();
    // The window with the shortcuts opens and closes.
    ana.presses(&["ctrl+question"]);
    ana.wait_says("Shortcuts");
    ana.presses(&["Escape"]);
    ana.wait_for("the window of keys gone", |sight| !sight.says("Shortcuts"));
    ana.is_asked_for_gone_windows();
    ana.wait_says("No documents yet");
}
