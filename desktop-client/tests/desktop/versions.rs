//! A member at the window: signing in, versions, and the trash.

use rustidocs_runtime::testing::{Service, TempFolder, ports, wait};

use crate::desktop::Screen;

#[test]
fn the_first_administrator_signs_in_once_and_gets_back_an_emptied_and_a_deleted_text() {
    let folder = TempFolder::new("versions");
    let secret = folder.path().join("secret").display().to_string();
    let _service = Service::start_alone(folder.path(), ports::free_port(), &["--secret-file", &secret]);
    let link =
        wait::until_some("the first link", || std::fs::read_to_string(folder.path().join("first-link")).ok());
    let screen = Screen::new(folder.path());
    let ana = screen.open(&[link.trim()], "Ana");
    ana.wait_says("No documents yet");
    ana.close();

    let ana = screen.open(&["notes"], "Ana");
    ana.wait_says("All changes saved");
    ana.types("A year of work on this text");
    ana.presses(&["ctrl+a", "BackSpace"]);
    ana.wait_text("");
    ana.wait_says("All changes saved");
    ana.presses(&["ctrl+shift+h"]);
    ana.clicks("Before a large change · Administrator");
    ana.wait_for("its text", |sight| {
        sight.entry("Content of the version").as_deref() == Some("A year of work on this text")
    });
    ana.clicks("Restore this version");
    ana.wait_text("A year of work on this text");
    ana.presses(&["Escape"]);
    ana.wait_for("no dialog", |sight| sight.entry("Content of the version").is_none());

    ana.presses(&["ctrl+k", "Return", "Tab", "space", "Up", "Return"]);
    ana.wait_says("Delete “notes”?");
    ana.presses(&["alt+d"]);
    ana.wait_says("No documents yet");
    ana.presses(&["F10", "t"]);
    ana.clicks("Restore: notes");
    ana.wait_for("it is back", |sight| sight.lists("notes, text"));
}
