//! Tests for sharing documents with write, comment and read-only access.

use crate::backend::Backend;
use crate::desktop::{AppWindow, Desktop};
use crate::session::SessionClient;

#[test]
fn share_links_grant_guests_the_specified_access_level() {
    let mut desktop = Desktop::new(Backend::with_link_auth());
    let ana = desktop.open(&["--server", &desktop.backend.link("--everything --role admin"), "notes"], "Ana");
    ana.wait_for_label("All changes saved");
    write_until_the_link_is_revoked(&desktop, &ana);
    suggest_offline_and_crash(&mut desktop, &ana);
    read_a_spreadsheet(&desktop);
}

fn write_until_the_link_is_revoked(desktop: &Desktop, ana: &AppWindow) {
    ana.type_text("Ana");
    ana.click("Share");
    ana.wait_for_label("Share “notes”");
    ana.wait_for_label("Only people with access can open this link.");
    ana.wait_for_label("Viewer");
    ana.click("Role");
    ana.press(&["Down", "Down", "Return"]);
    ana.click("Create link");
    let link = ana.wait_for("a link appears", |sight| sight.link().is_some()).link().unwrap_or_default();
    let ben = desktop.open(&[&link], "Ben");
    ben.wait_for_text("Ana");
    ben.type_text("Ben and ");
    ana.wait_for_text("Ben and Ana");
    ben.wait_for_label("All changes saved");

    ana.click("Revoke link for Anyone");
    ben.wait_for_label("This link was revoked: ask for a new one.");
    ben.wait_for_label("Not connected");
    ben.type_text("typed");
    ben.press(&["ctrl+z", "BackSpace"]);
    ben.wait_for_text("Ben and Ana");
    ana.press(&["Escape"]);
    ana.wait_for("the dialog closes", |sight| !sight.has_text("Share “notes”"));
    ana.press(&["ctrl+End"]);
    ana.type_text("!");
    ana.wait_for_text("Ben and Ana!");
}

fn suggest_offline_and_crash(desktop: &mut Desktop, ana: &AppWindow) {
    ana.press(&["ctrl+a"]);
    ana.type_text("We meet on Monday");
    ana.press(&["ctrl+a", "ctrl+c", "End"]);
    ana.click("Comments");
    ana.wait_for_label("No comments");
    let link = desktop.backend.link("--document notes --role comment");
    let gil = desktop.open(&[&link], "Gil");
    gil.wait_for_text("We meet on Monday");
    gil.wait_for_label("You can comment on this document, but you can’t edit it.");
    gil.type_text("typed");
    gil.press(&["ctrl+End", "ctrl+v", "BackSpace", "ctrl+shift+Left", "ctrl+alt+m"]);
    gil.click("Suggest");

    desktop.backend.service.kill();
    gil.wait_for("the replacement field is filled in", |sight| {
        sight.entry("Replace with").as_deref() == Some("Monday")
    });
    gil.type_text("Sunday");
    gil.press(&["ctrl+Return"]);
    gil.wait_for_label("Not sent yet");
    gil.kill();
    desktop.backend.service.start();

    let gil = desktop.open(&[&link], "Gil");
    ana.wait_for_label("Replace with: Sunday");
    gil.click("Comments");
    gil.click("Go to Monday");
    gil.click("Your reply");
    gil.type_text("Than");
    ana.click("Accept");
    gil.wait_for_text("We meet on Sunday");
    // The reply box keeps its text and keyboard focus.
    gil.type_text("ks");
    gil.wait_for("the draft reply appears", |sight| sight.entry("Your reply").as_deref() == Some("Thanks"));
}

/// The link does not indicate that the document is a spreadsheet, so the app has to switch to the spreadsheet
/// page.
fn read_a_spreadsheet(desktop: &Desktop) {
    let everything = desktop.backend.link("--everything --role admin");
    let mut owner =
        SessionClient::open(&desktop.backend, "Ida", &["--server", &everything, "--kind", "sheet", "plan"]);
    owner.wait_saved();
    owner.fill("A1", "42");
    owner.wait_saved();
    let rui = desktop.open(&[&desktop.backend.link("--document plan --role read")], "Rui");
    rui.wait_for_label("You can view this document, but you can’t edit it.");
    rui.wait_for_sheet("A1: 42");
    rui.type_text("7");
    rui.press(&["Return", "Delete"]);
    rui.go_to("B2");
    rui.go_to("A1");
    rui.wait_for_sheet("A1: 42");
}
