//! Services and windows that stop or die while people write.

use crate::desktop::Desktop;

const OFFLINE: &str = "You are offline. Your edits are kept and will merge when the connection is back.";

#[test]
fn edits_made_while_the_service_is_dead_merge_when_it_is_back() {
    let mut desktop = Desktop::new("dead-service");
    let (ana, ben) = (desktop.window("Ana", "notes"), desktop.window("Ben", "notes"));
    ana.types("one");
    ben.wait_text("one");
    ana.wait_says("All changes saved");
    desktop.service.kill();
    ana.wait_says(OFFLINE);
    ben.wait_says(OFFLINE);
    ana.types(" ana");
    ana.wait_says("4 changes not saved");
    ben.presses(&["ctrl+Home"]);
    ben.types("ben ");
    ben.wait_text("ben one");
    desktop.service.start();
    for window in [&ana, &ben] {
        window.wait_text("ben one ana");
        window.wait_says("All changes saved");
        window.wait_for("no banner", |sight| !sight.says(OFFLINE));
    }
}

#[test]
fn a_service_that_stands_still_is_noticed() {
    let desktop = Desktop::new("paused-service");
    let ana = desktop.window("Ana", "notes");
    ana.wait_says("All changes saved");
    let service = desktop.service.process().expect("the service runs");
    service.pause();
    ana.wait_says(OFFLINE);
    ana.types("while it slept");
    service.resume();
    ana.wait_says("All changes saved");
    ana.wait_text("while it slept");
}

#[test]
fn unsaved_edits_survive_the_death_of_their_window() {
    let mut desktop = Desktop::new("dead-window");
    let ana = desktop.window("Ana", "notes");
    ana.types("saved ");
    ana.wait_text("saved ");
    ana.wait_says("All changes saved");
    desktop.service.kill();
    ana.wait_says(OFFLINE);
    ana.types("unsaved");
    ana.wait_says("7 changes not saved");
    ana.kill();

    // A new window without a connection shows the copy on this computer. That has at least the unsaved edits.
    let ana = desktop.window("Ana", "notes");
    ana.wait_says("7 changes not saved");
    desktop.service.start();
    ana.wait_text("saved unsaved");
    ana.wait_says("All changes saved");
    let ben = desktop.window("Ben", "notes");
    ben.wait_text("saved unsaved");
}

#[test]
fn words_that_were_typed_offline_into_what_is_a_sheet_are_kept_and_stay_out_of_it() {
    let mut desktop = Desktop::new("other-kind");
    let made = desktop.service.request("POST", "/documents", r#"{"id":"R&D","kind":"sheet"}"#);
    assert!(made.is_some_and(|answer| answer.starts_with("HTTP/1.1 201")));
    desktop.service.kill();
    let ana = desktop.window("Ana", "R&D");
    ana.wait_says(OFFLINE);
    ana.types("words");
    ana.wait_says("5 changes not saved");
    desktop.service.start();
    ana.wait_says("“R&D” is a sheet. What you typed is kept on this computer.");
    ana.wait_for("the sheet", |sight| sight.sheet().as_deref() == Some("A1: empty"));
    ana.wait_says("All changes saved");
    ana.close();
    // The next window does not send the words either.
    let ana = desktop.sheet("Ana", "R&D");
    ana.wait_says("All changes saved");
    ana.wait_for("the sheet", |sight| sight.sheet().as_deref() == Some("A1: empty"));
}

#[test]
fn unsaved_edits_survive_closing_their_window() {
    let mut desktop = Desktop::new("closed-window");
    let ana = desktop.window("Ana", "notes");
    ana.wait_says("All changes saved");
    desktop.service.kill();
    ana.wait_says(OFFLINE);
    ana.types("offline");
    ana.wait_says("7 changes not saved");
    ana.close();
    desktop.service.start();
    // The next window sends the edits, even if it opens another document.
    let ana = desktop.window("Ana", "other");
    let ben = desktop.window("Ben", "notes");
    ben.wait_text("offline");
    ana.wait_says("All changes saved");
}
