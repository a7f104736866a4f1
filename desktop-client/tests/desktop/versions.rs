//! Tests for sign-in, version history and the trash in the desktop app.

use rustidocs_runtime::testing::{Service, TestDir, ports, wait};

use crate::desktop::Screen;

#[test]
fn admin_can_restore_cleared_and_deleted_documents() {
    let folder = TestDir::new("versions");
    let secret = folder.path().join("secret").display().to_string();
    let _service = Service::start_standalone(folder.path(), ports::free_port(), &["--secret-file", &secret]);
    let link =
        wait::until_some("the first link", || std::fs::read_to_string(folder.path().join("first-link")).ok());
    let screen = Screen::new(folder.path());
    let ana = screen.open(&[link.trim()], "Ana");
    ana.wait_for_label("No documents yet");
    ana.close();

    let ana = screen.open(&["notes"], "Ana");
    ana.wait_for_label("All changes saved");
    ana.type_text("A year of work on this text");
    ana.press(&["ctrl+a", "BackSpace"]);
    ana.wait_for_text("");
    ana.wait_for_label("All changes saved");
    ana.press(&["ctrl+shift+h"]);
    ana.click("Before major change · Administrator");
    ana.wait_for("the version preview appears", |current_screen| {
        current_screen.entry("Version preview").as_deref() == Some("A year of work on this text")
    });
    ana.click("Restore this version");
    ana.wait_for_text("A year of work on this text");
    ana.press(&["Escape"]);
    ana.wait_for("the dialog closes", |current_screen| current_screen.entry("Version preview").is_none());

    ana.press(&["ctrl+k", "Return", "Tab", "space", "Up", "Return"]);
    ana.wait_for_label("Delete “notes”?");
    ana.press(&["alt+d"]);
    ana.wait_for_label("No documents yet");
    ana.press(&["F10", "t"]);
    ana.click("Restore notes");
    ana.wait_for("the document is restored", |current_screen| {
        current_screen.has_sidebar_row("notes, document")
    });
}
