//! Folders, and the access of documents that have none of their own.

use rustidocs_runtime::testing::{Cluster, wait};
use serde_json::{Value, json};

use crate::support::fixture::start_service_on;
use crate::support::team::{TestUser, start_fixture};
use crate::support::tokens::{token, write_keys};

const NULL: Value = Value::Null;

#[track_caller]
fn create_in(user: &TestUser, folder: &str, title: &str) -> String {
    let meta =
        user.request("POST /documents", json!({ "kind": "text", "folder_id": folder, "title": title }));
    meta["id"].as_str().unwrap().to_owned()
}

#[track_caller]
fn share(user: &TestUser, folder: &str, change: Value) {
    user.request(&format!("PATCH /folders/{folder}/sharing"), change);
}

/// Returns a user's role for a document, and checks that their list and their search agree with it.
#[track_caller]
fn listed_role(user: &TestUser, id: &str, title: &str) -> Value {
    let role = user.role(id);
    for path in ["/documents".to_owned(), format!("/documents?search={title}")] {
        assert_eq!(user.list_field(&path, "id").contains(&json!(id)), !role.is_null(), "{path}");
    }
    role
}

#[tokio::test(flavor = "multi_thread")]
async fn documents_inherit_from_nested_folders_across_moves() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben, cleo] = ["Ana", "Ben", "Cleo"].map(|name| root.add_member(name, "write"));
    let work = ana.create_folder("Work", "private");
    let year = ana.create_folder("2026", &work);
    share(&ana, &work, json!({ "people": { &ben.id: "write" } }));
    share(&ana, &year, json!({ "people": { &cleo.id: "comment" } }));
    let may = ben.create_folder("May", &year);
    let plan = create_in(&ben, &year, "Plan");
    let roles = || json!([&ana, &ben, &cleo].map(|user| listed_role(user, &plan, "Plan")));
    assert_eq!(roles(), json!(["admin", "write", "comment"]));
    assert_eq!(cleo.list_field("/documents?view=shared", "title"), ["Plan"]);
    assert_eq!(cleo.list_field("/folders", "path"), ["Work/2026", "Work/2026/May"]);

    // An editor can reorganize a folder, but not change who has access.
    let move_plan = |to: &str| ben.status(&format!("PATCH /documents/{plan}"), json!({ "folder_id": to }));
    assert_eq!([&may, &work, ""].map(move_plan), [200, 403, 403]);
    assert_eq!(ben.status(&format!("PATCH /folders/{may}"), json!({ "parent_id": work })), 403);
    assert_eq!(ben.status(&format!("PATCH /folders/{may}/sharing"), json!({ "workspace": "read" })), 403);
    assert_eq!(ana.status(&format!("PATCH /folders/{work}"), json!({ "parent_id": may })), 400);

    let mut tab = ben.open(&plan).await;
    ana.request(&format!("PATCH /folders/{year}"), json!({ "name": "Last year", "parent_id": "private" }));
    assert_eq!(tab.wait_closed().await.code, 4403);
    assert_eq!(roles(), json!(["admin", null, "comment"]));
    assert_eq!(ana.get(&format!("/documents/{plan}"))["folder"], "Last year/May");
    ana.request(&format!("PATCH /folders/{may}"), json!({ "parent_id": work }));
    assert_eq!(roles(), json!(["admin", "write", null]));

    root.request(&format!("DELETE /members/{}?new_owner={}", ana.id, cleo.id), NULL);
    assert_eq!(listed_role(&cleo, &plan, "Plan"), "admin");
}

#[test]
fn restricted_folder_is_not_shared_along_with_its_parent() {
    let (_stage, root) = start_fixture(&[]);
    let admin = root.add_member("Admin", "admin");
    let [ana, ben, cleo] = ["Ana", "Ben", "Cleo"].map(|name| root.add_member(name, "write"));
    let hr = admin.create_folder("HR", "team");
    share(&admin, &hr, json!({ "people": { &ana.id: "admin", &cleo.id: "admin" } }));
    let salaries = ana.create_folder("Salaries", &hr);
    share(&ana, &salaries, json!({ "restricted": true, "people": { &ben.id: "read" } }));
    let pay = create_in(&ana, &salaries, "Pay");
    share(&admin, &hr, json!({ "workspace": "read" }));
    let roles = || json!([&admin, &ana, &ben, &cleo].map(|user| listed_role(user, &pay, "Pay")));
    assert_eq!(roles(), json!([null, "admin", "read", null]));

    // As its owner, Cleo would get access to the restricted folder.
    assert_eq!(cleo.status(&format!("PATCH /folders/{hr}"), json!({ "parent_id": "private" })), 403);
    assert_eq!(cleo.status(&format!("PATCH /folders/{hr}/sharing"), json!({ "owner": cleo.id })), 403);

    let gains = |path: String, change: Value| {
        let preview = ana.request(&format!("POST {path}/sharing/previews"), change);
        Vec::from_iter(preview["gains"].as_array().unwrap().iter().map(|it| it["name"].clone()))
    };
    assert_eq!(gains(format!("/documents/{pay}"), json!({ "move_to": hr })), ["Admin", "Cleo"]);
    let unrestrict = json!({ "restricted": false });
    assert_eq!(gains(format!("/folders/{salaries}"), json!({ "sharing": unrestrict })), ["Admin", "Cleo"]);
    assert_eq!(roles(), json!([null, "admin", "read", null]));

    share(&ana, &salaries, unrestrict);
    assert_eq!(roles(), json!(["admin", "admin", "read", "admin"]));
    let inherited = ana.get(&format!("/documents/{pay}/sharing"))["inherited"].take();
    let for_everyone = json!({ "grantee": "everyone", "name": "", "role": "read", "folder": "HR" });
    assert!(inherited.as_array().unwrap().contains(&for_everyone), "{inherited}");
}

#[test]
fn member_who_leaves_a_folder_loses_what_they_created_there() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben] = ["Ana", "Ben"].map(|name| root.add_member(name, "write"));
    for location in ["team", "private"] {
        let board = ana.create_folder("Board", location);
        share(&ana, &board, json!({ "people": { &ben.id: "admin" } }));
        let [minutes, deleted] = ["Minutes", "Old"].map(|title| create_in(&ben, &board, title));
        let guest = ben.create_link(&minutes, json!({ "role": "read" }));
        ben.request(&format!("PATCH /documents/{minutes}"), json!({ "title": "Minutes of May" }));
        let seen = guest.get(&format!("/documents/{minutes}"));
        assert_eq!([&seen["folder"], &seen["former_paths"]], [&NULL; 2]);
        ben.request(&format!("DELETE /documents/{deleted}"), NULL);

        share(&ana, &board, json!({ "people": { &ben.id: null } }));
        assert_eq!(
            [listed_role(&ben, &minutes, "Minutes"), guest.role(&minutes)],
            [NULL, NULL],
            "{location}"
        );
        assert_eq!(ben.status(&format!("DELETE /trash/{deleted}"), NULL), 404);
        ana.request(&format!("POST /trash/{deleted}/restore"), NULL);
        assert_eq!([ana.role(&deleted), ben.role(&deleted)], [json!("admin"), NULL]);
    }
}

#[test]
fn folder_name_neither_shares_a_document_nor_captures_a_link() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, eve] = ["Ana", "Eve"].map(|name| root.add_member(name, "write"));
    let handbook = ana.create_folder("Handbook", "team");
    share(&ana, &handbook, json!({ "workspace": "read" }));
    let start = create_in(&ana, &handbook, "Start");
    let real = create_in(&ana, &ana.create_folder("Finance", &handbook), "Bank details");
    let create = |body: Value| eve.try_request("POST /documents", body);
    assert_eq!(create(json!({ "kind": "text", "folder_id": handbook })).status, 403);
    assert!(create(json!({ "kind": "text", "folder": "Handbook" })).error().contains(&handbook));

    for location in ["private", "team"] {
        let bait = eve.create_folder("Handbook", location);
        share(&eve, &bait, json!({ "workspace": "write" }));
        create_in(&eve, &bait, "Bank details");
    }
    let targets = |id: &str| ana.list_field(&format!("/documents/{id}/references?link=Bank%20details"), "id");
    for source in [start, create_in(&ana, "", "Notes")] {
        assert_eq!(targets(&source), [&*real]);
    }
    let gift = eve.create_text("Bank details", "");
    eve.request(&format!("PATCH /documents/{gift}/sharing"), json!({ "owner": ana.id }));
    assert_eq!(targets(&create_in(&ana, "", "More notes")), [&*real]);

    // Ana's paths lead neither to a folder that Eve has given her, nor to one that Eve has renamed.
    share(&eve, &eve.create_folder("Journal", "private"), json!({ "owner": ana.id }));
    let drop_box = ana.create_folder("Drop box", "private");
    share(&ana, &drop_box, json!({ "people": { &eve.id: "write" } }));
    eve.request(&format!("PATCH /folders/{drop_box}"), json!({ "name": "Diary" }));
    for path in ["Journal", "Diary"] {
        assert_eq!(ana.status("POST /documents", json!({ "kind": "text", "folder": path })), 409, "{path}");
    }
    let draft = ana.request("POST /documents", json!({ "kind": "text", "folder": "Handbook/Drafts" }));
    assert_eq!(eve.role(draft["id"].as_str().unwrap()), "read");
}

#[test]
fn deleted_folder_returns_with_a_document_from_the_trash() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben] = ["Ana", "Ben"].map(|name| root.add_member(name, "write"));
    let outer = ana.create_folder("Outer", "private");
    let inner = ana.create_folder("Inner", &outer);
    share(&ana, &inner, json!({ "people": { &ben.id: "admin" } }));
    let id = create_in(&ana, &inner, "Plan");
    let delete = |folder: &String| ana.status(&format!("DELETE /folders/{folder}"), NULL);
    assert_eq!([&outer, &inner].map(delete), [409, 409]);
    ana.request(&format!("DELETE /documents/{id}"), NULL);
    assert_eq!([&outer, &inner, &outer].map(delete), [409, 204, 204]);
    assert_eq!(ana.list_field("/folders", "path"), [NULL; 0]);
    assert_eq!(ben.status(&format!("POST /trash/{id}/restore"), NULL), 404);
    assert_eq!(ana.request(&format!("POST /trash/{id}/restore"), NULL)["folder"], "Outer/Inner");
    assert_eq!(ana.list_field("/folders", "path"), ["Outer", "Outer/Inner"]);
}

#[test]
fn administrator_has_no_access_to_a_deleted_folder() {
    let (_stage, root) = start_fixture(&[]);
    let admin = root.add_member("Admin", "admin");
    let ana = root.add_member("Ana", "write");
    let deleted = ana.create_folder("Finance", "private");
    assert_eq!(admin.status(&format!("GET /folders/{deleted}/sharing"), NULL), 200);
    assert_eq!(ana.status(&format!("DELETE /folders/{deleted}"), NULL), 204);

    let change = json!({ "people": { &admin.id: "admin" } });
    for folder in [deleted.as_str(), "0123456789abcdef"] {
        let sharing = format!("/folders/{folder}/sharing");
        for caller in [&root, &admin, &ana] {
            assert_eq!(caller.status(&format!("GET /folders/{folder}"), NULL), 403);
            assert_eq!(caller.status(&format!("GET {sharing}"), NULL), 403);
            assert_eq!(caller.status(&format!("PATCH {sharing}"), change.clone()), 403);
            assert_eq!(caller.status(&format!("POST {sharing}/previews"), json!({ "sharing": change })), 403);
        }
    }
}

#[test]
fn document_that_is_created_while_its_folder_is_deleted_keeps_the_folder() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    for round in 0..20 {
        let folder = ana.create_folder(&format!("Round {round}"), "private");
        let new = json!({ "kind": "text", "folder_id": folder });
        let created = std::thread::scope(|scope| {
            scope.spawn(|| ana.status(&format!("DELETE /folders/{folder}"), NULL));
            ana.status("POST /documents", new)
        });
        let exists = ana.status(&format!("GET /folders/{folder}"), NULL) == 200;
        assert_eq!(exists, created == 201, "round {round}");
    }
}

#[test]
fn guest_learns_nothing_about_the_team_from_references() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let id = create_in(&ana, &ana.create_folder("Layoffs", "private"), "Plan");
    let guest = ana.create_link(&id, json!({ "role": "write" }));
    let found = guest.get(&format!("/documents/{id}/references?link=Plan")).to_string();
    assert!(found.contains(&id) && !found.contains("Layoffs") && !found.contains(&ana.id), "{found}");
}

#[test]
fn administrator_opens_a_private_document_only_by_adding_themselves() {
    let (_stage, root) = start_fixture(&[]);
    let admin = root.add_member("Admin", "admin");
    let ana = root.add_member("Ana", "write");
    let diary = ana.create_text("Diary", "secret");
    assert_eq!(listed_role(&admin, &diary, "Diary"), NULL);
    assert_eq!(admin.status(&format!("GET /documents/{diary}/content"), NULL), 403);
    assert_eq!(admin.status(&format!("POST /documents/{diary}/links"), json!({ "role": "read" })), 403);

    admin.request(&format!("PATCH /documents/{diary}/sharing"), json!({ "people": { &admin.id: "admin" } }));
    assert_eq!(admin.read(&diary), "secret");
    assert_eq!(ana.get(&format!("/documents/{diary}/sharing"))["members"][0]["name"], "Admin");
    assert!(root.list_field(&format!("/audit?document={diary}"), "action").contains(&json!("admin_access")));
}

#[test]
fn migration_keeps_every_role() {
    let (mut stage, root) = start_fixture(&[]);
    let members = ["Ana", "Ben", "Cleo", "Dan"].map(|name| root.add_member(name, "write"));
    let [ana, ben, cleo, _] = members.each_ref().map(|member| &member.id);
    let owned_by = |owner: &str| json!({ "owner": owner, "workspace": null });
    let open = json!({ "owner": "", "workspace": "write" });
    // Each document has a path, its own settings, the folders that it inherits from, and the members' roles.
    let documents = [
        ("HR/Salaries/2026", owned_by(ben), "hr pay", json!(["admin", "admin", "comment", null])),
        ("HR", owned_by(cleo), "", json!([null, null, "admin", null])),
        ("HR/Salaries", owned_by(ben), "pay", json!([null, "admin", "comment", null])),
        ("HR", open, "", json!(["write", "write", "write", "write"])),
        ("Notes", owned_by(""), "", json!([null, null, null, null])),
        ("Notes", owned_by(ana), "unshared", json!(["admin", null, null, null])),
    ];
    let ids = documents.each_ref().map(|_| root.create_text("Old", "text"));
    stage.service.kill();
    let call =
        |command: &[&str]| stage.cluster.node(stage.cluster.owner_of(command[1])).connect().call(command);
    for (id, path, sharing) in [
        ("hr", "HR", json!({ "owner": ana, "workspace": null, "people": { ben: "read" } })),
        ("pay", "HR/Salaries", json!({ "owner": ben, "workspace": null, "people": { cleo: "comment" } })),
    ] {
        let record = json!({ "path": path, "sharing": sharing, "version": id }).to_string();
        call(&["HSET", "docs:members", &format!("folder:{id}"), &record]);
    }
    for (id, (path, sharing, inherits, _)) in ids.iter().zip(&documents) {
        let key = format!("doc:{{{id}}}:meta");
        call(&["HSET", &key, "folder", path, "sharing", &sharing.to_string(), "shared_folders", inherits]);
    }
    call(&["DEL", "docs:folders-migrated"]);
    stage.service.start();

    wait::until("all documents have a folder", || {
        !root.list_field("/documents", "folder_id").contains(&NULL)
    });
    for (id, (path, .., roles)) in ids.iter().zip(&documents) {
        assert_eq!(&json!(members.each_ref().map(|member| listed_role(member, id, "Old"))), roles, "{path}");
        assert_eq!(root.get(&format!("/documents/{id}"))["folder"], *path);
    }
    // The first document still follows its shared folder.
    share(&members[0], "pay", json!({ "people": { cleo: null } }));
    assert_eq!(members[2].role(&ids[0]), NULL);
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
    let work = ana.create_folder("Work", "private");
    assert_eq!(ana.status(&format!("PATCH /folders/{work}/sharing"), json!({ "owner": rita.id })), 409);
}

#[test]
fn new_document_of_an_api_client_or_agent_has_only_its_folders_access() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben] = ["Ana", "Ben"].map(|name| root.add_member(name, "write"));
    let issued = root.request("POST /members", json!({ "name": "Robot", "role": "write", "program": true }));
    let client = root.with_token(issued["token"].as_str().unwrap());
    let hr = ana.create_folder("HR", "team");
    share(&ana, &hr, json!({ "people": { issued["member"]["id"].as_str().unwrap(): "write" } }));

    for creator in [&client, &ana.create_token(json!({ "role": "write" })), &root] {
        let id = create_in(creator, &hr, "Review");
        assert_eq!([ana.role(&id), ben.role(&id)], [json!("admin"), NULL]);
    }
    assert_eq!(ben.role(&create_in(&client, "", "Log")), NULL);
}

#[test]
fn documents_without_an_owner_are_private_or_go_to_the_default_folder() {
    let (mut stage, root) = start_fixture(&[]);
    let ben = root.add_member("Ben", "write");
    let application = root.with_token(&token(json!({ "workspace": "default", "role": "write" })));
    let inbox = root.create_folder("Inbox", "team");
    share(&root, &inbox, json!({ "workspace": "read" }));
    let check = |cluster: &Cluster, application: &TestUser, ben: &TestUser, id: &str, role: Value| {
        let key = format!("doc:{{{id}}}");
        cluster.node(cluster.owner_of(&key)).connect().call(&["SET", &key, "from Redis"]);
        wait::until("the document exists", || application.role(id) == "write");
        let created = create_in(application, "", "Note");
        assert_eq!(
            [ben.role(id), ben.role(&created), application.role(&created)],
            [role.clone(), role, json!("write")]
        );
    };
    check(&stage.cluster, &application, &ben, "first", NULL);

    stage.service.kill();
    let keys = write_keys(stage.cluster.dir().path());
    let service = start_service_on(&stage.cluster, &[&keys[0], &keys[1], "--default-folder", &inbox]);
    check(
        &stage.cluster,
        &application.with_service(&service),
        &ben.with_service(&service),
        "second",
        json!("read"),
    );
}
