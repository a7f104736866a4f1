//! Tests for sharing documents with write, comment and read-only access.

use rustidocs_runtime::testing::wait;
use rustidocs_sheet::Axis;
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use serde_json::json;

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

#[test]
fn app_manages_accounts_folders_and_access_requests() {
    let desktop = Desktop::new(Backend::with_link_auth());
    let [ana, eve] = ["Ana", "Eve"].map(|name| {
        let issued = desktop.backend.request("POST /members", &json!({ "name": name, "role": "admin" }));
        format!(
            "http://{}{}",
            desktop.backend.service.address(),
            issued["address"].as_str().unwrap_or_default()
        )
    });
    let logins = || std::fs::read_to_string(desktop.dir().join("state-Ana/rustidocs/logins")).ok();
    let first = desktop.open(&[&ana], "Ana");
    let session = wait::until_some("Ana is signed in", logins);
    first.kill();
    let window = desktop.open(&[&eve], "Ana");
    window.wait_for_label("Switch to the account of Eve?");
    assert_eq!(logins().as_ref(), Some(&session));
    window.click("Switch account");
    wait::until("Eve is signed in", || logins().is_some_and(|now| now != session));

    window.wait_for_label("No documents yet");
    window.press(&["F10", "m"]);
    window.click("Suspend: Ana");
    window.wait_for_label("Suspended");
    window.click("Sessions of Ana");
    window.click("Sign out: 127.0.0.1");
    window.wait_for_label("Not signed in on any device.");
    window.press(&["Escape"]);
    window.click("Email address of Ana");
    window.wait_for_label("Cancel");
    window.type_text("ana@team.example");
    window.press(&["Return"]);
    window.wait_for_label("ana@team.example · Suspended");
    window.shot("members");
    window.click("Budget of Ana");
    window.wait_for_label("Storage (MiB)");
    window.shot("budget");
    window.click("Save");
    window.wait_for("the budget is saved", |screen| !screen.has_text("Storage (MiB)"));
    window.press(&["Escape"]);
    request_access_and_share_a_folder(&desktop, &window);
}

fn request_access_and_share_a_folder(desktop: &Desktop, eve: &AppWindow) {
    let (backend, root) = (&desktop.backend, format!("http://{}", desktop.backend.service.address()));
    backend.request("POST /documents", &json!({ "kind": "text", "id": "pay", "folder": "Work" }));
    backend.request("PUT /documents/pay/sharing", &json!({ "owner": "" }));
    let issued = backend.request("POST /members", &json!({ "name": "Ben", "role": "write" }));
    let ben = desktop.open(&[&format!("{root}{}", issued["address"].as_str().unwrap_or_default())], "Ben");
    ben.wait_for_label("Inbox");
    ben.close();
    let ben = desktop.open(&[&format!("{root}/d/pay")], "Ben");
    ben.wait_for_label("Request access");
    ben.shot("request");
    ben.click("Request access");
    eve.click("Inbox (1)");
    eve.wait_for_label("Give access");
    eve.shot("inbox");
    eve.click("Give access: Ben requested access to “pay”");
    eve.wait_for_label("You’re all caught up.");
    eve.press(&["Escape"]);

    eve.click("Work (team)");
    eve.click("Share folder");
    eve.click("Add people");
    eve.press(&["End", "Up", "Return"]);
    eve.click("Access level");
    eve.press(&["Down", "Down", "Return"]);
    eve.click("Add");
    eve.wait_for_label("2 members have access");
    eve.click("Role for Ben");
    eve.press(&["End", "Return"]);
    eve.wait_for_label("Save: Role for Ben");
    eve.shot("share-folder");
    eve.press(&["Escape"]);
    eve.click("Folder options");
    eve.press(&["r"]);
    eve.wait_for_label("Rename folder");
    eve.type_text("Team");
    eve.press(&["Return"]);
    wait::until("the folder is renamed", || {
        backend.request("GET /folders", &json!({}))["data"][0]["path"] == "Team"
    });
    // Eve selected Owner for Ben, but did not save it.
    let folder = backend.request("GET /folders", &json!({}))["data"][0].take();
    let ben_id = issued["member"]["id"].as_str().unwrap_or_default();
    let path = format!("GET /folders/{}/sharing", folder["id"].as_str().unwrap_or_default());
    assert_eq!(backend.request(&path, &json!({}))["sharing"]["people"][ben_id], "comment");
    eve.press(&["ctrl+n"]);
    ben.wait_for_label("Untitled document");
    eve.shot("folder");
    ben.click("Inbox (2)");
    ben.click("Open: Eve shared “pay” with you");
    ben.wait_for_label("All changes saved");
    restrict_a_subfolder(eve);
    move_and_delete_the_subfolder(desktop, eve);
    eve.press(&["F10", "l"]);
    eve.wait_for_label("Ben requested access");
    eve.shot("audit");
}

fn restrict_a_subfolder(eve: &AppWindow) {
    eve.click("New folder");
    eve.wait_for_label("Create");
    eve.type_text("Salaries");
    eve.shot("new-folder");
    eve.press(&["Return"]);
    eve.wait_for_label("Salaries");
    eve.click("Share folder");
    eve.wait_for_label("From the folder “Team”");
    eve.click("Restrict");
    eve.wait_for_label("1 member has access");
    eve.click("Remove restriction");
    eve.wait_for_label("Give 1 member more access?");
    eve.wait_for_label("Ben: Commenter");
    eve.shot("preview");
    eve.click("Cancel");
    eve.wait_for("the question closes", |screen| !screen.has_text("Ben: Commenter"));
    eve.wait_for_label("1 member has access");
    eve.press(&["Escape"]);
    eve.wait_for("the dialog closes", |screen| !screen.has_text("Remove restriction"));
    eve.shot("folder-tree");
}

fn move_and_delete_the_subfolder(desktop: &Desktop, eve: &AppWindow) {
    let has_folder = |path: &str| {
        let folders = desktop.backend.request("GET /folders", &json!({}));
        folders["data"].as_array().into_iter().flatten().any(|folder| folder["path"] == path)
    };
    eve.click("Folder options");
    eve.press(&["m"]);
    eve.wait_for_label("Move to folder");
    eve.shot("move-folder");
    eve.click("Folder");
    eve.press(&["Home", "Return"]);
    eve.click("Move");
    eve.wait_for_label("Change the owner?");
    eve.click("Continue");
    wait::until("the folder has moved", || has_folder("Salaries"));

    eve.wait_for("the dialog closes", |screen| !screen.has_text("Change the owner?"));
    eve.click("Folder options");
    eve.press(&["d"]);
    eve.wait_for_label("Delete “Salaries”?");
    eve.click("Delete");
    wait::until("the folder is deleted", || !has_folder("Salaries"));
    eve.wait_for("the folder disappears", |screen| !screen.has_text("Salaries"));
}

#[test]
fn administrator_opens_a_private_document_and_erases_its_former_owner() {
    let desktop = Desktop::new(Backend::with_link_auth());
    let backend = &desktop.backend;
    let root = format!("http://{}", backend.service.address());
    let ben =
        backend.request("POST /members", &json!({ "name": "Ben", "role": "write" }))["member"]["id"].take();
    backend.request("POST /documents", &json!({ "kind": "text", "id": "diary", "content": "Dear diary" }));
    backend.request("PUT /documents/diary/sharing", &json!({ "owner": ben }));
    let issued = backend.request("POST /members", &json!({ "name": "Eve", "role": "admin" }));
    let eve = desktop.open(&[&format!("{root}{}", issued["address"].as_str().unwrap_or_default())], "Eve");
    eve.wait_for_label("Inbox");
    eve.close();

    let eve = desktop.open(&[&format!("{root}/d/diary")], "Eve");
    eve.click("Open as administrator");
    eve.wait_for_label("Continue");
    eve.shot("open-as-administrator");
    eve.click("Continue");
    eve.wait_for_text("Dear diary");

    backend.request(&format!("DELETE /members/{}", ben.as_str().unwrap_or_default()), &json!({}));
    eve.press(&["F10", "m"]);
    eve.click("Erase: Ben");
    eve.wait_for_label("Erase Ben?");
    eve.shot("erase");
    eve.press(&["Tab", "Return"]);
    wait::until("Ben is erased", || !backend.request("GET /members", &json!({})).to_string().contains("Ben"));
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
    let link = ana.wait_for("a link appears", |screen| screen.link().is_some()).link().unwrap_or_default();
    let ben = desktop.open(&[&link], "Ben");
    ben.wait_for_text("Ana");
    ben.type_text("Ben and ");
    ana.wait_for_text("Ben and Ana");
    ben.wait_for_label("All changes saved");

    ana.click("Revoke link for Anyone");
    ben.wait_for_label("This link was revoked. Ask for a new one.");
    ben.wait_for_label("Not connected");
    ben.type_text("typed");
    ben.press(&["ctrl+z", "BackSpace"]);
    ben.wait_for_text("Ben and Ana");
    ana.press(&["Escape"]);
    ana.wait_for("the dialog closes", |screen| !screen.has_text("Share “notes”"));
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
    gil.wait_for("the replacement field is filled in", |screen| {
        screen.entry("Replace with").as_deref() == Some("Monday")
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
    gil.wait_for("the draft reply appears", |screen| screen.entry("Your reply").as_deref() == Some("Thanks"));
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

    // The service withholds a deleted row from viewers, so the app has to reload when the row is restored.
    owner.fill("A2", "43");
    owner.edit_sheet(|sheet| sheet.delete_dimension(FIRST_SHEET, Axis::Row, 0, 1).ok());
    owner.wait_saved();
    let eve = desktop.open(&[&desktop.backend.link("--document plan --role read")], "Eve");
    eve.wait_for("the sheet loads", |screen| screen.sheet().is_some_and(|it| it.starts_with("A1: 43")));
    owner.edit_sheet(|sheet| sheet.undo().ok());
    for viewer in [&rui, &eve] {
        viewer.wait_for("the selection follows its row", |screen| {
            screen.sheet().is_some_and(|it| it.starts_with("A2: 43"))
        });
        viewer.go_to("A1");
        viewer.wait_for("the row is restored", |screen| {
            screen.sheet().is_some_and(|it| it.starts_with("A1: 42"))
        });
    }

    // A viewer's local copy has no conflict records, so an editor cannot use it.
    eve.close();
    let mut editor =
        SessionClient::open(&desktop.backend, "Eve", &["--server", &everything, "--kind", "sheet", "plan"]);
    editor.wait_stale();
}
