//! Tests that the app restores its state after a restart.

use crate::backend::Backend;
use crate::desktop::Desktop;

#[test]
fn app_restores_the_last_position_when_started_offline() {
    let mut desktop = Desktop::new(Backend::new());
    std::fs::write(desktop.dir().join("en_US.aff"), "SET UTF-8\nTRY o").unwrap();
    std::fs::write(desktop.dir().join("en_US.dic"), "2\nbring\nspoons").unwrap();
    for made in
        [r#"{"id":"a","kind":"text","title":"Picnic"}"#, r#"{"id":"b","kind":"sheet","title":"Costs"}"#]
    {
        assert!(desktop.backend.service.request("POST", "/documents", made).is_some());
    }
    let ana = desktop.window("Ana", "a");
    ana.wait_for("the document list loads", |screen| screen.has_sidebar_row("Costs, spreadsheet"));
    ana.type_text("bring spons");
    ana.press(&["Home", "ctrl+Right"]);
    ana.wait_for_text("bring spons");
    ana.wait_for_label("All changes saved");
    ana.resize(360, 500);
    ana.terminate();

    desktop.backend.service.kill();
    let ana = desktop.window_without_document("Ana");
    ana.wait_for_text("bring spons");
    ana.wait_for_size(360, 500);
    ana.type_text(" Zorro");
    ana.wait_for_text("bring Zorro spons");
    ana.wait_for_label("6 unsaved changes");
    ana.press(&["Left", "Menu"]);
    ana.wait_for_label("Add to dictionary");
    ana.press(&["y"]);
    ana.wait_for("the menu closes", |screen| !screen.has_text("Add to dictionary"));
    assert_eq!(std::fs::read_to_string(desktop.dir().join("state-Ana/rustidocs/words")).unwrap(), "zorro\n");
    ana.press(&["End", "Menu"]);
    ana.wait_for_label("spoons");
    ana.press(&["Up", "Up", "Up", "Return"]);
    ana.wait_for_text("bring Zorro spoons");
    ana.press(&["F9"]);
    ana.wait_for("the document list loads", |screen| {
        screen.has_sidebar_row("Picnic, document") && screen.has_sidebar_row("Costs, spreadsheet")
    });
}
