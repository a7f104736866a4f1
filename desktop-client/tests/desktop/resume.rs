//! What a window remembers for the next one.

use crate::backend::Backend;
use crate::desktop::Desktop;

#[test]
fn a_window_starts_offline_where_the_last_one_ended_and_mends_a_word() {
    let mut desktop = Desktop::new(Backend::new());
    std::fs::write(desktop.folder().join("en_US.aff"), "SET UTF-8\nTRY o").unwrap();
    std::fs::write(desktop.folder().join("en_US.dic"), "2\nbring\nspoons").unwrap();
    for made in
        [r#"{"id":"a","kind":"text","title":"Picnic"}"#, r#"{"id":"b","kind":"sheet","title":"Costs"}"#]
    {
        assert!(desktop.backend.service.request("POST", "/documents", made).is_some());
    }
    let ana = desktop.window("Ana", "a");
    ana.wait_for("the list", |sight| sight.lists("Costs, sheet"));
    ana.types("bring spons");
    ana.presses(&["Home", "ctrl+Right"]);
    ana.wait_text("bring spons");
    ana.wait_says("All changes saved");
    ana.takes_size(360, 500);
    ana.close();

    desktop.backend.service.kill();
    let ana = desktop.window_without_document("Ana");
    ana.wait_text("bring spons");
    ana.wait_size(360, 500);
    ana.types(" Zorro");
    ana.wait_text("bring Zorro spons");
    ana.wait_says("6 changes not saved");
    ana.presses(&["Left", "Menu"]);
    ana.wait_says("Add to Dictionary");
    ana.presses(&["y"]);
    ana.wait_for("no menu", |sight| !sight.says("Add to Dictionary"));
    assert_eq!(
        std::fs::read_to_string(desktop.folder().join("state-Ana/rustidocs/words")).unwrap(),
        "zorro\n"
    );
    ana.presses(&["End", "Menu"]);
    ana.wait_says("spoons");
    ana.presses(&["Up", "Up", "Up", "Return"]);
    ana.wait_text("bring Zorro spoons");
    ana.presses(&["F9"]);
    ana.wait_for("the list", |sight| sight.lists("Picnic, text") && sight.lists("Costs, sheet"));
}
