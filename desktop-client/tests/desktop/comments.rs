//! Comments and suggestions.

use crate::desktop::Desktop;

#[test]
fn a_suggestion_of_a_commenter_outlasts_an_outage_and_a_kill_and_is_accepted() {
    let mut desktop = Desktop::with_links("comments");
    let ana = desktop.open(&["--server", &desktop.link("--everything --role admin"), "notes"], "Ana");
    ana.wait_says("All changes saved");
    ana.types("We meet on Monday");
    ana.clicks("Comments");
    ana.wait_says("There are no comments here.");
    let link = desktop.link("--document notes --role comment");
    let gil = desktop.open(&[&link], "Gil");
    gil.wait_text("We meet on Monday");
    gil.wait_says("You can comment on this document, but not change it.");
    gil.types("typed");
    gil.presses(&["ctrl+End", "ctrl+shift+Left", "ctrl+alt+m"]);
    gil.clicks("Suggest");

    desktop.service.kill();
    gil.wait_for("the field", |sight| sight.entry("Replace with").as_deref() == Some("Monday"));
    gil.types("Sunday");
    gil.presses(&["ctrl+Return"]);
    gil.wait_says("Not sent yet");
    gil.kill();
    desktop.service.start();

    let gil = desktop.open(&[&link], "Gil");
    ana.wait_says("Replace with: Sunday");
    ana.clicks("Accept");
    gil.wait_text("We meet on Sunday");
}
