//! Versions and the trash: `docs/VERSIONS.md`.

use std::path::Path;

use rustidocs_runtime::testing::{Service, TempFolder, ports, wait};
use serde_json::{Value, json};

use crate::support::team::{User, stage};
use crate::support::ws::Ws;

const NULL: Value = Value::Null;

/// Returns the path of the newest version with this reason.
fn version(user: &User, id: &str, reason: &str) -> String {
    let list = user.gets(&format!("/documents/{id}/versions"));
    let found = list["versions"].as_array().unwrap().iter().find(|version| version["reason"] == reason);
    format!(
        "/documents/{id}/versions/{}",
        found.unwrap_or_else(|| panic!("{reason}: {list}"))["id"].as_str().unwrap()
    )
}

/// Writes runs as `kept[+added:AUTHOR][-removed:AUTHOR]`.
fn marked(changes: &Value, runs: &Value) -> String {
    let mark = |run: &Value| {
        let text = run["text"].as_str().unwrap();
        let name = run["author"]
            .as_u64()
            .map(|at| changes["authors"][at as usize]["author"]["name"].as_str().unwrap());
        match (run["change"].as_str().unwrap(), name) {
            ("kept", None) => text.to_owned(),
            (change, name) => format!(
                "[{}{text}:{}]",
                &change[..1].replace('a', "+").replace('r', "-").replace('k', ""),
                name.unwrap_or("?")
            ),
        }
    };
    runs.as_array().unwrap().iter().map(mark).collect()
}

async fn save(ws: &mut Ws, letters: &str) {
    ws.type_in(letters).await;
    let (client, clock) = ws.own();
    ws.wait_saved(client, clock).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_emptied_text_comes_back_to_open_and_offline_copies_also_after_a_crash() {
    let (mut stage, root) = stage(&[]);
    let (ana, work) = (root.welcomes("Ana", "write"), "A year of work. ".repeat(40));
    let id = ana.writes("Book", &work);
    let guest = ana.links(&id, json!({ "role": "write", "name": "Guest" }));
    let (mut offline, mut careless) = (ana.opens(&id).await, guest.opens(&id).await);
    careless.delete_first(work.len() as u32).await;
    save(&mut careless, "oops").await;
    stage.service.kill();
    stage.service.start();

    let (before, mut tab) = (version(&ana, &id, "before_deletion"), ana.opens(&id).await);
    assert_eq!(ana.gets(&format!("{before}?as=text")), work);
    let undo = ana.does(&format!("POST {before}/restore"), NULL)["undo"].take();
    tab.wait_text(&work).await;
    offline = Ws::with_doc(&stage.address(), &format!("{id}?token={}", ana.token), offline.into_doc()).await;
    offline.sync().await;
    offline.send_everything().await;
    offline.seen().await;
    assert_eq!((ana.reads(&id), offline.text()), (json!(work), work.clone()));

    ana.does(&format!("POST /documents/{id}/versions/{}/restore", undo.as_str().unwrap()), NULL);
    tab.wait_text("oops").await;
}

#[test]
fn changes_have_their_authors_and_those_of_one_link_are_taken_back() {
    let (_stage, root) = stage(&[]);
    let ana = root.welcomes("Ana", "write");
    let id = ana.writes("Plan", "We meet on Monday at noon.");
    let (named, guest) = (ana.names(&id, "Sent"), ana.links(&id, json!({ "role": "write", "name": "Eve" })));
    guest.does(
        &format!("POST /documents/{id}/edits"),
        json!([{ "do": "replace", "find": "Monday", "with": "Sunday" }]),
    );
    ana.appends(&id, " Bring tea.");

    let since = named.rsplit('/').next().unwrap();
    let changes = ana.gets(&format!("/documents/{id}/versions/current/changes?since={since}"));
    assert_eq!(
        marked(&changes, &changes["runs"]),
        "We meet on [-Monday:Eve][+Sunday:Eve] at noon.[+ Bring tea.:Ana]"
    );
    let blame = ana.gets(&format!("{named}/changes"));
    assert_eq!(marked(&blame, &blame["runs"]), "[+We meet on Monday at noon.:Ana]");

    ana.does(&format!("POST /documents/{id}/revert"), json!({ "author": { "link": guest.id }, "since": 0 }));
    assert_eq!(ana.reads(&id), "We meet on Monday at noon. Bring tea.");
    let again = ana
        .does(&format!("POST /documents/{id}/revert"), json!({ "author": { "link": guest.id }, "since": 0 }));
    assert_eq!((ana.reads(&id), again), (json!("We meet on Monday at noon. Bring tea."), json!({})));
}

#[test]
fn who_has_deleted_and_restored_a_text_does_not_take_it_along() {
    let (_stage, root) = stage(&[]);
    let (id, cat) = (root.writes("Plan", "original"), root.welcomes("Cat", "write"));
    let named = root.names(&id, "First");
    cat.does(&format!("POST /documents/{id}/edits"), json!([{ "do": "delete", "find": "original" }]));
    cat.does(&format!("POST {named}/restore"), NULL);
    root.does(&format!("POST /documents/{id}/revert"), json!({ "author": { "id": cat.id }, "since": 0 }));
    assert_eq!(root.reads(&id), "original");
}

#[test]
fn a_sheet_has_versions_before_a_sort_and_changes_by_cell() {
    let (_stage, root) = stage(&[]);
    let ben = root.welcomes("Ben", "write");
    root.does("POST /documents", json!({ "kind": "sheet", "id": "shop" }));
    root.does("PUT /documents/shop/values/A1", json!({ "values": [["tea", 3, "=SUM(B:B)"], ["cake", 4]] }));
    let named = root.names("shop", "Prices");
    ben.does("PUT /documents/shop/values/B2", json!({ "values": [[5]] }));
    let changes = root.gets(&format!(
        "/documents/shop/versions/current/changes?since={}",
        named.rsplit('/').next().unwrap()
    ));
    assert_eq!(marked(&changes, &changes["sheets"][0]["rows"][1]["cells"][1]), "[-4:Ben][+5:Ben]");

    let sort = json!([{ "do": "table", "what": "sort", "range": "A1:B2", "by": [{ "col": "A", "down": false }], "header": false }]);
    ben.does("POST /documents/shop/edits", sort);
    let csv = |path: &str| root.gets(&format!("{path}?as=csv"));
    assert_eq!(csv("/documents/shop/content"), "cake,5,\ntea,3,8\n");
    assert_eq!(csv(&version(&root, "shop", "before_deletion")), "tea,3,8\ncake,5,\n");
    root.does(&format!("POST {named}/restore"), NULL);
    assert_eq!(csv("/documents/shop/content"), "tea,3,7\ncake,4,\n");
    assert!(root.tries(&format!("GET {named}?as=xlsx"), NULL).body.starts_with("PK"));
}

#[test]
fn a_deleted_document_comes_back_with_its_owner_and_its_versions_but_not_its_links() {
    let (_stage, root) = stage(&[]);
    let (ana, ben) = (root.welcomes("Ana", "write"), root.welcomes("Ben", "write"));
    let id = ana.writes("Diary", "one");
    let (named, guest) = (ana.names(&id, "First"), ana.links(&id, json!({ "role": "admin", "name": "Eve" })));
    ana.appends(&id, " two");
    guest.does(&format!("DELETE /documents/{id}"), NULL);
    assert_eq!(ana.gets("/trash")["documents"][0]["by"]["name"], "Eve");
    assert_eq!(ben.gets("/trash")["documents"], json!([]));
    assert_eq!(ben.tries(&format!("POST /trash/{id}/restore"), NULL).status, 404);

    assert_eq!(ana.does(&format!("POST /trash/{id}/restore"), NULL)["title"], "Diary");
    assert_eq!([ana.reads(&id), ana.gets(&format!("{named}?as=text"))], ["one two", "one"]);
    assert_eq!(
        [&guest, &ben].map(|user| user.tries(&format!("GET /documents/{id}"), NULL).status),
        [401, 403]
    );
    assert_eq!(ana.gets("/trash")["documents"], json!([]));
    ana.appends(&id, " three");
}

/// Returns the files below a folder that have these letters, packed or not.
fn files_with(path: &Path, letters: &str) -> Vec<String> {
    let inside = std::fs::read_dir(path).into_iter().flatten().flatten();
    let mut found: Vec<String> = inside.flat_map(|entry| files_with(&entry.path(), letters)).collect();
    let mut bytes = std::fs::read(path).unwrap_or_default();
    let _ = std::io::Read::read_to_end(&mut flate2::read::GzDecoder::new(&bytes.clone()[..]), &mut bytes);
    found.extend(String::from_utf8_lossy(&bytes).contains(letters).then(|| path.display().to_string()));
    found
}

#[test]
fn what_is_deleted_for_ever_leaves_every_file() {
    let folder = TempFolder::new("erase");
    let service = Service::start_alone(folder.path(), ports::free_port(), &[]);
    let user = User::admin(&service);
    let (id, other) = (user.writes("Letter", "my-secret-words"), user.writes("Other", "words-that-stay"));
    user.names(&id, "Draft");
    user.does(&format!("DELETE /documents/{id}"), NULL);
    assert!(files_with(folder.path(), "my-secret-words").len() > 1, "the node and the store have it");
    user.does(&format!("DELETE /trash/{id}"), NULL);
    wait::until("no file has it", || files_with(folder.path(), "my-secret-words").is_empty());
    assert_eq!(user.reads(&other), "words-that-stay");
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_store_people_type_on_and_nothing_is_deleted() {
    let folder = TempFolder::new("store-away");
    let service = Service::start_alone(folder.path(), ports::free_port(), &["--save-every", "50ms"]);
    let (user, objects) = (User::admin(&service), folder.path().join("objects"));
    let id = user.writes("Notes", "one");
    std::fs::rename(&objects, folder.path().join("away")).unwrap();
    std::fs::write(&objects, "a file in the place of the folder").unwrap();

    let refused = user.tries(&format!("DELETE /documents/{id}"), NULL);
    assert!(refused.status == 503 && refused.error().contains("object store"), "{refused:?}");
    save(&mut user.opens(&id).await, " two").await;
    let named = user.names(&id, "Meanwhile");
    assert!(user.gets("/healthz")["versions"].as_str().unwrap().contains("away"));

    std::fs::remove_file(&objects).unwrap();
    std::fs::rename(folder.path().join("away"), &objects).unwrap();
    assert_eq!(user.gets(&format!("{named}?as=text")), "one two");
    assert!(!user.gets("/healthz")["versions"].as_str().unwrap().contains("away"));
}
