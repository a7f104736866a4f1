//! Tests that every list pages in the same way (`docs/building/api-conventions.md`).

use rustidocs_runtime::testing::Cluster;
use serde_json::{Value, json};

use crate::support::fixture::ServiceFixture;
use crate::support::team::{TestUser, new_object_store, start_fixture};
use crate::support::tokens::write_keys;

/// Follows the cursors of a list, two items at a time. `between` runs after the first page.
fn read_in_pages(user: &TestUser, path: &str, between: impl FnOnce(&[Value])) -> Vec<Value> {
    let mut page = user.get(&format!("{path}limit=2"));
    let mut items = page["data"].as_array().unwrap().clone();
    between(&items);
    while let Some(cursor) = page["next_cursor"].as_str() {
        page = user.get(&format!("{path}limit=2&cursor={cursor}"));
        let data = page["data"].as_array().unwrap();
        assert!(data.len() <= 2, "{path}: {page}");
        items.extend(data.iter().cloned());
    }
    items
}

fn field(items: &[Value], name: &str) -> Vec<Value> {
    items.iter().map(|item| item[name].clone()).collect()
}

#[test]
fn pages_add_up_to_the_whole_list() {
    // A snapshot would reorder the documents.
    let cluster = Cluster::start_rustidocs(3, 0);
    let keys = write_keys(cluster.dir().path());
    let objects = new_object_store(cluster.dir().path());
    let options = [&keys[0], &keys[1], "--objects", &objects, "--save-every", "1h"];
    let stage = ServiceFixture::with_cluster(cluster, &options);
    let root = TestUser::admin(&stage.service);
    let ana = root.add_member("Ana", "write");
    let ben = root.add_member("Ben", "write");
    let plan = ana.create_text("Plan", "tea");
    let shop = ana.request("POST /documents", json!({ "kind": "sheet" }))["id"].take();
    let shop = shop.as_str().unwrap();
    for number in 0..5 {
        let name = format!("Item {number}");
        let id = ana.request("POST /documents", json!({ "kind": "text", "title": name, "content": "tea" }));
        let id = id["id"].as_str().unwrap();
        ana.request(&format!("PUT /documents/{id}/star"), Value::Null);
        let folder = ana.create_folder(&format!("Folder{number}"), "private");
        ana.request(&format!("PATCH /folders/{folder}/sharing"), json!({ "people": { &ben.id: "read" } }));
        let trashed = ana.request("POST /documents", json!({ "kind": "text" }));
        ana.request(&format!("DELETE /documents/{}", trashed["id"].as_str().unwrap()), Value::Null);
        ana.request(
            &format!("POST /documents/{plan}/comments"),
            json!({ "do": "add", "find": "tea", "text": name }),
        );
        ana.name_version(&plan, &name);
        ana.create_link(&plan, json!({ "role": "read" }));
        ana.sign_in_as(&ana.id);
        root.invite(&name, "read");
        root.request(
            "POST /webhooks",
            json!({ "url": "http://127.0.0.1:1/", "filter": { "documents": [] } }),
        );
        let cell = format!("A{}", 1 + 3 * number);
        ana.request(
            &format!("PUT /documents/{shop}/values/{cell}"),
            json!({ "values": [["item", "price"], ["tea", 3]] }),
        );
    }

    for (user, path, key) in [
        (&root, "/documents?", "id"),
        (&ana, "/documents?", "id"),
        (&ana, "/documents?search=item&", "id"),
        (&ana, "/documents?view=starred&", "id"),
        (&ana, &format!("/documents/{plan}/references?suggest=item&"), "id"),
        (&ana, &format!("/documents/{plan}/comments?"), "id"),
        (&ana, &format!("/documents/{plan}/revisions?"), "revision"),
        (&ana, &format!("/documents/{plan}/links?"), "id"),
        (&ana, &format!("/documents/{shop}/tables?"), "name"),
        (&ana, &format!("/members/{}/sessions?", ana.id), "id"),
        (&ana, "/trash?", "id"),
        (&ben, "/folders?", "path"),
        (&ben, "/inbox?", "id"),
        (&root, "/members?", "id"),
        (&root, "/webhooks?", "id"),
        (&root, &format!("/audit?user={}&document={plan}&", ana.id), "id"),
    ] {
        let whole = user.list_field(path, key);
        assert!(whole.len() >= 5, "{path}: {whole:?}");
        assert_eq!(field(&read_in_pages(user, path, |_| {}), key), whole, "{path}");
        for query in ["limit=0", "limit=1001", "limit=x", "cursor=x", "cursor=", "offset=2"] {
            assert_eq!(user.status(&format!("GET {path}{query}"), Value::Null), 400, "{path}{query}");
        }
    }
    let foreign = root.get("/members?limit=1")["next_cursor"].take();
    assert_eq!(root.status(&format!("GET /webhooks?cursor={}", foreign.as_str().unwrap()), Value::Null), 400);
}

#[test]
fn documents_are_neither_skipped_nor_repeated_when_the_list_changes() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let create = || ana.request("POST /documents", json!({ "kind": "text" }));
    // An administrator's list is read from the cluster, and a member's from the index.
    for user in [&root, &ana] {
        for _ in 0..5 {
            create();
        }
        let expected = user.list_field("/documents", "id");
        let after_inserts = read_in_pages(user, "/documents?", |_| _ = [create(), create(), create()]);
        assert_eq!(field(&after_inserts, "id"), expected);

        let expected = user.list_field("/documents", "id");
        let after_deletes = read_in_pages(user, "/documents?", |read| {
            for document in read {
                ana.request(&format!("DELETE /documents/{}", document["id"].as_str().unwrap()), Value::Null);
            }
        });
        assert_eq!(field(&after_deletes, "id"), expected);
    }
}

#[test]
fn cursor_is_rejected_by_the_same_list_of_another_document_or_table() {
    let (_stage, root) = start_fixture(&[]);
    // Documents that are imported from the same file have the same record ids.
    for id in ["shop", "copy"] {
        root.request(
            "POST /documents",
            json!({ "kind": "sheet", "id": id, "content": "item,n\na,1\nb,2\n" }),
        );
        let duplicate = json!({ "do": "duplicate_sheet", "name": "Other" });
        root.request(&format!("POST /documents/{id}/commands"), json!({ "commands": [duplicate] }));
        for text in ["first", "second"] {
            root.create_link(id, json!({ "role": "read" }));
            root.name_version(id, text);
            root.request(&format!("PUT /documents/{id}/values/Other!A2"), json!({ "values": [[text]] }));
        }
    }

    for (own, other) in [
        ("shop/tables/Sheet1/records", "copy/tables/Sheet1/records"),
        ("shop/tables/Sheet1/records", "shop/tables/Other/records"),
        ("shop/tables", "copy/tables"),
        ("shop/links", "copy/links"),
        ("shop/revisions", "copy/revisions"),
    ] {
        let first_page = root.get(&format!("/documents/{own}?limit=1"));
        let cursor = first_page["next_cursor"].as_str().unwrap();
        let status = |list| root.status(&format!("GET /documents/{list}?cursor={cursor}"), Value::Null);
        assert_eq!((status(own), status(other)), (200, 400), "{other}");
    }
}

#[test]
fn records_continue_after_the_client_deletes_those_that_it_has_read() {
    let (_stage, root) = start_fixture(&[]);
    root.request(
        "POST /documents",
        json!({ "kind": "sheet", "id": "shop", "content": "item,n\na,1\nb,2\nc,3\nd,4\ne,5\n" }),
    );
    let path = "/documents/shop/tables/Sheet1/records?";
    let records = read_in_pages(&root, path, |read| {
        let ids: Vec<_> = read.iter().map(|record| record["id"].as_str().unwrap()).collect();
        root.request(&format!("DELETE {path}ids={}", ids.join(",")), Value::Null);
    });
    assert_eq!(field(&field(&records, "fields"), "item"), ["a", "b", "c", "d", "e"]);
}
