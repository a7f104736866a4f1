//! An owner shares documents with a writer, a commenter and a reader.

use crate::backend::Backend;
use crate::desktop::{Desktop, Window};
use crate::session::Client;

#[test]
fn links_let_guests_write_comment_or_read() {
    let mut desktop = Desktop::new(Backend::with_links());
    let ana = desktop.open(&["--server", &desktop.backend.link("--everything --role admin"), "notes"], "Ana");
    ana.wait_says("All changes saved");
    write_until_the_link_is_revoked(&desktop, &ana);
    suggest_offline_and_crash(&mut desktop, &ana);
    read_a_spreadsheet(&desktop);
}

fn write_until_the_link_is_revoked(desktop: &Desktop, ana: &Window) {
    ana.types("Ana");
    ana.clicks("Share");
    ana.wait_says("Share “notes”");
    ana.clicks("Make a Link");
    let link = ana.wait_for("a link", |sight| sight.link().is_some()).link().unwrap_or_default();
    let ben = desktop.open(&[&link], "Ben");
    ben.wait_text("Ana");
    ben.types("Ben and ");
    ana.wait_text("Ben and Ana");
    ben.wait_says("All changes saved");

    ana.clicks("Revoke the link for Anybody");
    ben.wait_says("This link was revoked: ask for a new one.");
    ben.wait_says("Not connected");
    ben.types("typed");
    ben.presses(&["ctrl+z", "BackSpace"]);
    ben.wait_text("Ben and Ana");
    ana.presses(&["Escape"]);
    ana.wait_for("no dialog", |sight| !sight.says("Share “notes”"));
    ana.presses(&["ctrl+End"]);
    ana.types("!");
    ana.wait_text("Ben and Ana!");
}

fn suggest_offline_and_crash(desktop: &mut Desktop, ana: &Window) {
    ana.presses(&["ctrl+a"]);
    ana.types("We meet on Monday");
    ana.presses(&["ctrl+a", "ctrl+c", "End"]);
    ana.clicks("Comments");
    ana.wait_says("There are no comments here.");
    let link = desktop.backend.link("--document notes --role comment");
    let gil = desktop.open(&[&link], "Gil");
    gil.wait_text("We meet on Monday");
    gil.wait_says("You can comment on this document, but not change it.");
    gil.types("typed");
    gil.presses(&["ctrl+End", "ctrl+v", "BackSpace", "ctrl+shift+Left", "ctrl+alt+m"]);
    gil.clicks("Suggest");

    desktop.backend.service.kill();
    gil.wait_for("the field", |sight| sight.entry("Replace with").as_deref() == Some("Monday"));
    gil.types("Sunday");
    gil.presses(&["ctrl+Return"]);
    gil.wait_says("Not sent yet");
    gil.kill();
    desktop.backend.service.start();

    let gil = desktop.open(&[&link], "Gil");
    ana.wait_says("Replace with: Sunday");
    ana.clicks("Accept");
    gil.wait_text("We meet on Sunday");
}

/// The link does not say that the document is a spreadsheet, so the app has to switch pages.
fn read_a_spreadsheet(desktop: &Desktop) {
    let everything = desktop.backend.link("--everything --role admin");
    let mut owner =
        Client::open(&desktop.backend, "Ida", &["--server", &everything, "--kind", "sheet", "plan"]);
    owner.wait_saved();
    owner.fill("A1", "42");
    owner.wait_saved();
    let rui = desktop.open(&[&desktop.backend.link("--document plan --role read")], "Rui");
    rui.wait_says("You can read this document, but not change it.");
    rui.wait_sheet("A1: 42");
    rui.types("7");
    rui.presses(&["Return", "Delete"]);
    rui.goes_to("B2");
    rui.goes_to("A1");
    rui.wait_sheet("A1: 42");
}
