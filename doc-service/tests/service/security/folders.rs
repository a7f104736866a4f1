//! Shared folders, and the permissions of documents that have none of their own.

use rustidocs_runtime::testing::wait;
use serde_json::{Value, json};

use crate::support::team::{TestUser, start_fixture};

const NULL: Value = Value::Null;

fn create_in(user: &TestUser, folder: &str) -> String {
    let meta = user.request("POST /documents", json!({ "kind": "text", "folder": folder }));
    meta["id"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn documents_inherit_from_nested_folders_across_renames() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben, cleo] = ["Ana", "Ben", "Cleo"].map(|name| root.add_member(name, "write"));
    let old = create_in(&ana, "Work/2026");
    ana.request("PUT /folders/Work", json!({ "owner": ana.id, "people": { &ben.id: "write" } }));
    ana.request("PUT /folders/Work%2F2026", json!({ "owner": ana.id, "people": { &cleo.id: "comment" } }));
    let (by_ben, top) = (create_in(&ben, "Work/2026/May"), create_in(&ben, "Work"));
    let roles = |id: &str| json!([&ana, &ben, &cleo].map(|user| user.role(id)));
    let check = || {
        assert_eq!(roles(&old), json!(["admin", "write", "comment"]));
        assert_eq!(roles(&by_ben), json!(["admin", "admin", "comment"]));
        assert_eq!(roles(&top), json!(["admin", "admin", null]));
    };
    check();
    assert_eq!(cleo.list_field("/documents?view=shared", "id").len(), 2);

    // An editor can reorganize a folder, but not change who has access.
    ben.request(&format!("PATCH /documents/{old}"), json!({ "folder": "Work/2026/June" }));
    assert_eq!(ben.status(&format!("PATCH /documents/{old}"), json!({ "folder": "Mine" })), 403);
    assert_eq!(ben.status("PATCH /folders/Work", json!({ "path": "Mine" })), 403);
    assert_eq!(ben.status("PUT /folders/Work%2FDrafts", json!({ "owner": ben.id })), 403);
    ana.request("PATCH /folders/Work", json!({ "path": "Archive / Work" }));
    check();
    assert_eq!(cleo.list_field("/folders", "path"), ["Archive/Work/2026"]);
    assert_eq!(ana.get(&format!("/documents/{old}"))["folder"], "Archive/Work/2026/June");

    let mut tab = ben.open(&old).await;
    ana.request("PATCH /folders/Archive%2FWork%2F2026", json!({ "path": "2026" }));
    assert_eq!(tab.wait_closed().await.code, 4403);
    assert_eq!(roles(&old), json!(["admin", null, "comment"]));
    root.request(&format!("DELETE /members/{}?new_owner={}", ana.id, cleo.id), NULL);
    assert_eq!(cleo.role(&top), "admin");
    cleo.request("DELETE /folders/Archive%2FWork", NULL);
    assert_eq!(roles(&top), json!([null, "admin", null]));
}

#[test]
fn folder_name_alone_never_shares_a_document() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, eve] = ["Ana", "Eve"].map(|name| root.add_member(name, "write"));
    let (diary, bait) = (create_in(&ana, "Private"), create_in(&eve, "Bait"));
    let with_ana = json!({ "owner": eve.id, "people": { &ana.id: "write" } });
    assert_eq!(eve.status("PUT /folders/Private", with_ana.clone()), 409);
    assert_eq!(eve.status("PUT /folders/Other", json!({ "owner": ana.id })), 403);
    eve.request("PUT /folders/Bait", with_ana);
    assert_eq!(eve.status("PATCH /folders/Bait", json!({ "path": "Private" })), 409);
    assert_eq!(eve.status("PATCH /folders/Private", json!({ "path": "Bait/Loot" })), 403);

    let guest = eve.create_link(&create_in(&eve, "Drafts"), json!({ "role": "write" }));
    let draft = guest.list_field("/documents", "id").remove(0);
    assert_eq!(
        guest.status(&format!("PATCH /documents/{}", draft.as_str().unwrap()), json!({ "folder": "Bait" })),
        403
    );

    ana.request(&format!("DELETE /documents/{diary}"), NULL);
    eve.request("PUT /folders/Private", json!({ "owner": eve.id }));
    ana.request(&format!("POST /trash/{diary}/restore"), NULL);
    let later = create_in(&ana, "Private");
    for admin in [&eve, &root] {
        admin.request("PUT /folders/Private", json!({ "owner": eve.id, "workspace": "read" }));
    }
    eve.request("PUT /folders/Private", json!({ "owner": eve.id, "workspace": "write" }));
    ana.request(&format!("PATCH /documents/{later}"), json!({ "title": "Diary", "folder": "Private" }));
    assert_eq!([eve.role(&diary), eve.role(&later), ana.role(&bait)], [NULL, NULL, json!("write")]);
}

#[test]
fn upgrade_makes_permissions_explicit_and_missing_ones_grant_nothing() {
    let (mut stage, root) = start_fixture(&[]);
    let ben = root.add_member("Ben", "write");
    let id = root.create_text("Old", "text");
    let (key, marker) = (format!("doc:{{{id}}}:meta"), "docs:explicit-permissions");
    let [mut wire, mut other] =
        [&key[..], marker].map(|key| stage.cluster.node(stage.cluster.owner_of(key)).connect());
    stage.service.kill();
    other.call(&["DEL", marker]);
    wire.call(&["HDEL", &key, "sharing", "sharing_version"]);
    stage.service.start();
    assert_eq!(ben.role(&id), "write");
    wait::until("the document is upgraded", || wire.call(&["HEXISTS", &key, "sharing"]).as_int() == Some(1));
    assert_eq!(ben.role(&id), "write");
    wire.call(&["HDEL", &key, "sharing"]);
    assert_eq!([ben.role(&id), root.role(&id)], [NULL, json!("admin")]);
}

#[test]
fn viewer_cannot_become_the_owner_of_a_folder() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let rita = root.add_member("Rita", "read");
    ana.request("PATCH /folders/Work/sharing", json!({ "workspace": "read" }));
    assert_eq!(ana.status("PATCH /folders/Work/sharing", json!({ "owner": rita.id })), 409);
}

#[test]
fn new_document_of_an_api_client_or_agent_has_only_its_folders_access() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben] = ["Ana", "Ben"].map(|name| root.add_member(name, "write"));
    let issued = root.request("POST /members", json!({ "name": "Robot", "role": "write", "program": true }));
    let mut client = root.clone();
    client.token = issued["token"].as_str().unwrap().to_owned();
    let client_id = issued["member"]["id"].as_str().unwrap();
    ana.request("PUT /folders/HR", json!({ "owner": ana.id, "people": { client_id: "write" } }));

    for creator in [&client, &ana.create_token(json!({ "role": "write" })), &root] {
        let id = create_in(creator, "HR");
        assert_eq!([ana.role(&id), ben.role(&id)], [json!("admin"), NULL]);
    }
    assert_eq!(ben.role(&create_in(&client, "")), NULL);
}
