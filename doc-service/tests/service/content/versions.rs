//! Tests version history and the trash (`docs/using/history.md`).

use std::path::Path;

use rustidocs_document::catalog::Meta;
use rustidocs_runtime::testing::{Service, TestDir, ports, wait};
use serde_json::{Value, json};

use crate::support::team::{TestUser, start_fixture};
use crate::support::ws::Ws;

const NULL: Value = Value::Null;

/// Returns the path of the newest version that was created for the given reason.
fn version(user: &TestUser, id: &str, reason: &str) -> String {
    let list = user.get(&format!("/documents/{id}/revisions"));
    let found = list["data"].as_array().unwrap().iter().find(|version| version["reason"] == reason);
    format!(
        "/documents/{id}/revisions/{}",
        found.unwrap_or_else(|| panic!("{reason}: {list}"))["revision"].as_str().unwrap()
    )
}

/// Formats runs as `kept[+added:AUTHOR][-removed:AUTHOR]`.
fn format_runs(changes: &Value, runs: &Value) -> String {
    let mark = |run: &Value| {
        let text = run["text"].as_str().unwrap();
        let name = run["author"]
            .as_u64()
            .map(|at| changes["authors"][at as usize]["author"]["name"].as_str().unwrap());
        match (run["change"].as_str().unwrap(), name) {
            ("kept", None) => text.to_owned(),
            (change, name) => format!(
                "[{}{text}:{}]",
                change[..1].replace('a', "+").replace('r', "-").replace('k', ""),
                name.unwrap_or("?")
            ),
        }
    };
    runs.as_array().unwrap().iter().map(mark).collect()
}

async fn save(ws: &mut Ws, letters: &str) {
    ws.type_text(letters).await;
    let (client, clock) = ws.own_clock();
    ws.wait_saved(client, clock).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_version_syncs_to_online_and_offline_clients() {
    let (mut stage, root) = start_fixture(&[]);
    let (ana, work) = (root.add_member("Ana", "write"), "A year of work. ".repeat(40));
    let id = ana.create_text("Book", &work);
    let guest = ana.create_link(&id, json!({ "role": "write", "name": "Guest" }));
    let (mut offline, mut careless) = (ana.open(&id).await, guest.open(&id).await);
    careless.delete_prefix(work.len() as u32).await;
    save(&mut careless, "oops").await;
    stage.service.kill();
    stage.service.start();

    let (before, mut tab) = (version(&ana, &id, "before_deletion"), ana.open(&id).await);
    assert_eq!(ana.get(&format!("{before}?as=text")), work);
    let undo = ana.request(&format!("POST {before}/restore"), NULL)["undo"].take();
    tab.wait_for_text(&work).await;
    offline = Ws::with_doc(&stage.address(), &format!("{id}?token={}", ana.token), offline.into_doc()).await;
    offline.sync().await;
    offline.send_full_state().await;
    offline.wait_for_echo().await;
    assert_eq!((ana.read(&id), offline.text()), (json!(work), work.clone()));

    ana.request(&format!("POST /documents/{id}/revisions/{}/restore", undo.as_str().unwrap()), NULL);
    tab.wait_for_text("oops").await;
}

#[test]
fn changes_are_attributed_to_their_share_link_and_can_be_reverted() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let id = ana.create_text("Plan", "We meet on Monday at noon.");
    let (named, guest) =
        (ana.name_version(&id, "Sent"), ana.create_link(&id, json!({ "role": "write", "name": "Eve" })));
    guest.request(
        &format!("POST /documents/{id}/commands"),
        json!({ "commands": [{ "do": "replace", "find": "Monday", "with": "Sunday" }] }),
    );
    ana.append(&id, " Bring tea.");

    let since = named.rsplit('/').next().unwrap();
    let changes = ana.get(&format!("/documents/{id}/revisions/current/changes?base={since}"));
    assert_eq!(
        format_runs(&changes, &changes["runs"]),
        "We meet on [-Monday:Eve][+Sunday:Eve] at noon.[+ Bring tea.:Ana]"
    );
    let blame = ana.get(&format!("{named}/changes"));
    assert_eq!(format_runs(&blame, &blame["runs"]), "[+We meet on Monday at noon.:Ana]");

    ana.request(
        &format!("POST /documents/{id}/revert"),
        json!({ "author": { "link": guest.id }, "since": "1970-01-01T00:00:00Z" }),
    );
    assert_eq!(ana.read(&id), "We meet on Monday at noon. Bring tea.");
    let again = ana.request(
        &format!("POST /documents/{id}/revert"),
        json!({ "author": { "link": guest.id }, "since": "1970-01-01T00:00:00Z" }),
    );
    assert_eq!((ana.read(&id), again), (json!("We meet on Monday at noon. Bring tea."), json!({})));
}

#[test]
fn reverting_changes_by_author_does_not_remove_restored_text() {
    let (_stage, root) = start_fixture(&[]);
    let (id, cat) = (root.create_text("Plan", "original"), root.add_member("Cat", "write"));
    root.share_with_all(&id);
    let named = root.name_version(&id, "First");
    cat.request(
        &format!("POST /documents/{id}/commands"),
        json!({ "commands": [{ "do": "delete", "find": "original" }] }),
    );
    cat.request(&format!("POST {named}/restore"), NULL);
    root.request(
        &format!("POST /documents/{id}/revert"),
        json!({ "author": { "id": cat.id }, "since": "1970-01-01T00:00:00Z" }),
    );
    assert_eq!(root.read(&id), "original");
}

#[test]
fn version_is_created_before_sorting_a_spreadsheet() {
    let (_stage, root) = start_fixture(&[]);
    let ben = root.add_member("Ben", "write");
    root.request("POST /documents", json!({ "kind": "sheet", "id": "shop" }));
    root.request(
        "PUT /documents/shop/values/A1",
        json!({ "values": [["tea", 3, "=SUM(B:B)"], ["cake", 4]] }),
    );
    root.share_with_all("shop");
    let named = root.name_version("shop", "Prices");
    ben.request("PUT /documents/shop/values/B2", json!({ "values": [[5]] }));
    let changes = root.get(&format!(
        "/documents/shop/revisions/current/changes?base={}",
        named.rsplit('/').next().unwrap()
    ));
    assert_eq!(format_runs(&changes, &changes["sheets"][0]["rows"][1]["cells"][1]), "[-4:Ben][+5:Ben]");

    let sort = json!([{ "do": "sort", "range": "A1:B2", "by": [{ "column": "A", "descending": false }], "header": false }]);
    ben.request("POST /documents/shop/commands", json!({ "commands": sort }));
    let csv = |path: &str| root.get(&format!("{path}?as=csv"));
    assert_eq!(csv("/documents/shop/content"), "cake,5,\ntea,3,8\n");
    assert_eq!(csv(&version(&root, "shop", "before_deletion")), "tea,3,8\ncake,5,\n");
    root.request(&format!("POST {named}/restore"), NULL);
    assert_eq!(csv("/documents/shop/content"), "tea,3,7\ncake,4,\n");
    assert!(root.try_request(&format!("GET {named}?as=xlsx"), NULL).body.starts_with("PK"));
}

#[test]
fn undelete_restores_owner_and_versions_but_not_share_links() {
    let (_stage, root) = start_fixture(&[]);
    let (ana, ben) = (root.add_member("Ana", "write"), root.add_member("Ben", "write"));
    let id = ana.create_text("Diary", "one");
    let (named, guest) = (ana.name_version(&id, "First"), ana.create_link(&id, json!({ "role": "write" })));
    ana.append(&id, " two");
    let [cleo, eve] = ["Cleo", "Eve"].map(|name| root.add_member(name, "write"));
    ana.request(
        &format!("PUT /documents/{id}/sharing"),
        json!({ "owner": ana.id, "people": { &cleo.id: "read", &eve.id: "admin" } }),
    );
    eve.request(&format!("DELETE /documents/{id}"), NULL);
    let status = |user: &TestUser, id: &str| user.try_request(&format!("GET /trash/{id}"), NULL).json();
    assert_eq!(status(&ana, &id), json!({ "title": "Diary", "can_restore": true }));
    assert_eq!(status(&cleo, &id), json!({ "title": "Diary", "can_restore": false }));
    assert_eq!(status(&ben, &id), status(&ben, "never-existed"));
    assert_eq!(cleo.try_request(&format!("POST /trash/{id}/restore"), NULL).status, 404);
    assert_eq!(ana.get("/trash")["data"][0]["by"]["name"], "Eve");
    assert_eq!(ben.get("/trash")["data"], json!([]));
    assert_eq!(ben.try_request(&format!("POST /trash/{id}/restore"), NULL).status, 404);

    assert_eq!(ana.request(&format!("POST /trash/{id}/restore"), NULL)["title"], "Diary");
    assert_eq!([ana.read(&id), ana.get(&format!("{named}?as=text"))], ["one two", "one"]);
    assert_eq!(
        [&guest, &ben].map(|user| user.try_request(&format!("GET /documents/{id}"), NULL).status),
        [401, 403]
    );
    assert_eq!(ana.get("/trash")["data"], json!([]));
    ana.append(&id, " three");
}

/// Returns the files under a directory that contain this string. Compressed files are searched too.
fn files_containing(path: &Path, letters: &str) -> Vec<String> {
    let inside = std::fs::read_dir(path).into_iter().flatten().flatten();
    let mut found: Vec<String> = inside.flat_map(|entry| files_containing(&entry.path(), letters)).collect();
    let mut bytes = std::fs::read(path).unwrap_or_default();
    let _ = std::io::Read::read_to_end(&mut flate2::read::GzDecoder::new(&bytes.clone()[..]), &mut bytes);
    found.extend(String::from_utf8_lossy(&bytes).contains(letters).then(|| path.display().to_string()));
    found
}

#[test]
fn permanent_deletion_purges_content_from_all_files() {
    let folder = TestDir::new("erase");
    let service = Service::start_standalone(folder.path(), ports::free_port(), &[]);
    let user = TestUser::admin(&service);
    let (id, other) =
        (user.create_text("Letter", "my-secret-words"), user.create_text("Other", "words-that-stay"));
    user.name_version(&id, "Draft");
    user.request(&format!("DELETE /documents/{id}"), NULL);
    assert!(
        files_containing(folder.path(), "my-secret-words").len() > 1,
        "both the node and the store should contain the text"
    );
    user.request(&format!("DELETE /trash/{id}"), NULL);
    wait::until("no file contains the text", || {
        files_containing(folder.path(), "my-secret-words").is_empty()
    });
    assert_eq!(user.read(&other), "words-that-stay");
}

#[tokio::test(flavor = "multi_thread")]
async fn editing_continues_during_object_store_outage() {
    let folder = TestDir::new("store-away");
    let mut service = Service::start_standalone(folder.path(), ports::free_port(), &["--save-every", "50ms"]);
    let (user, objects) = (TestUser::admin(&service), folder.path().join("objects"));
    let id = user.create_text("Notes", "one");
    std::fs::rename(&objects, folder.path().join("away")).unwrap();
    // An unmounted file system leaves an empty mount point behind.
    std::fs::create_dir(&objects).unwrap();

    let refused = user.try_request(&format!("DELETE /documents/{id}"), NULL);
    assert!(refused.status == 503 && refused.error().contains("object store"), "{refused:?}");
    service.terminate();
    service.start();
    assert_eq!(
        user.try_request("GET /trash", NULL).status,
        503,
        "a restart should not adopt the mount point"
    );
    save(&mut user.open(&id).await, " two").await;
    let named = user.name_version(&id, "Meanwhile");
    assert!(user.get("/healthz")["versions"].as_str().unwrap().contains("unavailable"));

    std::fs::remove_dir(&objects).expect("nothing should be written to the mount point");
    std::fs::rename(folder.path().join("away"), &objects).unwrap();
    assert_eq!(user.get(&format!("{named}?as=text")), "one two");
    assert!(!user.get("/healthz")["versions"].as_str().unwrap().contains("unavailable"));
}

#[test]
fn diff_falls_back_to_whole_lines_only_to_keep_markup_valid() {
    let (_stage, root) = start_fixture(&[]);
    let id = root.create_text("Plan", "- [ ] task\n\n- on Monday\n\n| tea | 3 |");
    let named = root.name_version(&id, "Draft");
    let edits = [("[ ]", "[x]"), ("Monday", "Friday"), ("3", "5 | 6")]
        .map(|(find, with)| json!({ "do": "replace", "find": find, "with": with }));
    root.request(&format!("POST /documents/{id}/commands"), json!({ "commands": edits }));
    let path =
        format!("/documents/{id}/revisions/current/changes?base={}", named.rsplit('/').next().unwrap());
    let texts =
        Vec::from_iter(root.get(&path)["runs"].as_array().unwrap().iter().map(|run| run["text"].clone()));
    assert_eq!(texts[..2], ["- [ ] task\n", "- [x] task\n"]);
    assert_eq!(texts[2..], ["\n- on ", "Monday", "Friday", "\n\n", "| tea | 3 |\n", "| tea | 5 | 6 |"]);
}

#[test]
fn retry_is_not_applied_again_after_a_restore_from_the_trash() {
    let (_stage, root) = start_fixture(&[]);
    let create = || root.request("POST /documents", json!({ "kind": "text", "id": "orders" }));
    let order = json!({ "commands": [{ "do": "append", "text": "tea;" }], "idempotency_key": "order-1" });
    let send = || root.request("POST /documents/orders/commands", order.clone());
    create();
    let first = send();

    root.request("DELETE /documents/orders", NULL);
    root.request("POST /trash/orders/restore", NULL);
    assert_eq!(send(), first);
    assert_eq!(root.get("/documents/orders/content?as=text"), "tea;");

    // A new document with the same id has not seen the request.
    root.request("DELETE /documents/orders", NULL);
    create();
    send();
    assert_eq!(root.get("/documents/orders/content?as=text"), "tea;");
}

#[tokio::test]
async fn copy_can_sync_after_a_restore_but_not_after_its_id_is_reused() {
    let (stage, root) = start_fixture(&[]);
    let create = || root.request("POST /documents", json!({ "kind": "text", "id": "plan", "content": "a" }));
    let created: Meta = serde_json::from_value(create()).unwrap();
    let path = format!("plan?token={}&copy_created={}", root.token, created.created);

    root.request("DELETE /documents/plan", NULL);
    root.request("POST /trash/plan/restore", NULL);
    assert_eq!(Ws::join(&stage.address(), &path).await.text(), "a");

    root.request("DELETE /documents/plan", NULL);
    create();
    assert_eq!(Ws::connect(&stage.address(), &path).await.wait_closed().await.code, 4410);
}
