//! People who type without waiting for the window.

use crate::desktop::Desktop;

#[test]
fn keys_that_come_before_the_document_reach_it() {
    let desktop = Desktop::new("type-ahead");
    let service = desktop.service.process().expect("the service runs");
    service.pause();
    let ana = desktop.window("Ana", "notes");
    ana.types("one twx");
    ana.presses(&["BackSpace", "o", "Return", "dead_acute", "e"]);
    service.resume();
    ana.types(" three");
    ana.wait_text("one two\né three");
    ana.wait_says("All changes saved");

    // These keys are for the new sheet, and not for the text that is still shown.
    service.pause();
    ana.presses(&["ctrl+shift+n"]);
    ana.types("12");
    // Only a shortcut begins with Shift+Space or Super. A dead key begins a letter.
    ana.presses(&["Return", "dead_acute", "e", "Return", "Up", "Up", "shift+space", "super+x", "Down"]);
    service.resume();
    let shows = |words: &str| ana.wait_for(words, |sight| sight.sheet().as_deref() == Some(words));
    shows("A2: é");
    ana.presses(&["Up"]);
    shows("A1: 12");

    ana.presses(&["shift+F2"]);
    ana.wait_says("Rename Document");
    ana.types("Plan");
    // The next key is no part of the title.
    ana.presses(&["Return", "x"]);
    // Without a window manager, only the test can give the focus back to the window.
    ana.wait_for("no dialog", |sight| !sight.says("Rename Document") && sight.lists("Plan, sheet"));
    ana.presses(&["Escape", "7", "Return", "Up"]);
    shows("A1: 7");
    desktop.window("Ben", "notes").wait_text("one two\né three");
}
