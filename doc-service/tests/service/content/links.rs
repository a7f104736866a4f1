//! Tests links between documents, backlinks and templates (`docs/using/links.md`).

use serde_json::{Value, json};
use shared::names::path_segment;

use crate::support::team::{TestUser, start_fixture};

fn create(user: &TestUser, path: &str, content: &str) -> String {
    let (folder, title) = path.rsplit_once('/').unwrap();
    let new = json!({ "kind": "text", "title": title, "folder": folder, "content": content });
    user.request("POST /documents", new)["id"].as_str().unwrap().to_owned()
}

/// Returns one field of each listed document, sorted and separated by spaces.
fn references(user: &TestUser, id: &str, query: &str, field: &str) -> String {
    let found = user.get(&format!("/documents/{id}/references?{query}"));
    let mut found: Vec<_> =
        found["data"].as_array().unwrap().iter().map(|it| it[field].as_str().unwrap()).collect();
    found.sort_unstable();
    found.join(" ")
}

#[test]
fn links_open_the_nearest_document_and_survive_renames() {
    let (_stage, root) = start_fixture(&[]);
    let far = create(&root, "Other/B", "");
    create(&root, "Other/C", "[[B]]");
    let a = create(&root, "Vault/x/A", "[[B]] [[B|the other]] [b](../B.md) [[#First steps]]");
    let b = create(&root, "Vault/B", "");
    let target = |link: &str| references(&root, &a, &format!("link={}", path_segment(link)), "id");
    assert_eq!(["Other/B", "./B.md", "../../B", "x/B", ".."].map(target), [&far, "", "", "", ""]);
    assert_eq!(references(&root, &a, "suggest=b", "markdown"), "[[/Other/B|B]] [[B]]");
    for (request, body) in [
        (format!("PATCH /documents/{b}"), json!({ "title": "Renamed" })),
        (format!("PATCH /documents/{b}"), json!({ "title": "Again", "folder": "Archive" })),
        (format!("PATCH /folders/{}", root.folder_of(&b)), json!({ "name": "Moved" })),
        (format!("POST /trash/{b}/restore"), Value::Null),
    ] {
        if body.is_null() {
            root.request(&format!("DELETE /documents/{b}"), Value::Null);
        }
        root.request(&request, body);
        let links = ["b#Heading", "../B.md", "Vault/B", "Renamed", &format!("/d/{b}")];
        assert_eq!(links.map(target), [b.as_str(); 5], "{request}");
        assert_eq!(references(&root, &b, "", "title"), "A", "{request}");
    }
    let html = root.get(&format!("/documents/{a}/content?as=html")).as_str().unwrap().to_owned();
    assert!(
        html.contains(&format!("/d/{a}?link=B\">the other</a>")) && html.contains("\"#first-steps\""),
        "{html}"
    );
}

#[test]
fn links_and_templates_reveal_only_readable_documents() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben] = ["Ana", "Ben"].map(|name| root.add_member(name, "write"));
    let plan = create(&root, "/Plan", "[[Secret]]");
    root.share_with_all(&plan);
    let secret = create(&ana, "Ana/Templates/Secret", "[[Plan]]");
    ana.request(&format!("PUT /documents/{secret}/sharing"), json!({ "owner": ana.id, "workspace": null }));
    let guest = root.create_link(&plan, json!({ "role": "write" }));
    for query in ["", "link=Secret", &format!("link=/d/{secret}"), "suggest=sec", "suggest="] {
        assert_eq!(
            [&ana, &ben, &guest].map(|it| references(it, &plan, query, "title")),
            ["Secret", "", ""],
            "{query}"
        );
    }
    assert_eq!(ben.status(&format!("GET /documents/{secret}/references"), Value::Null), 403);

    let copy =
        ana.request(&format!("POST /documents/{secret}/copies"), json!({ "title": "May", "folder_id": "" }));
    assert_eq!(ana.read(copy["id"].as_str().unwrap()), "[[Plan]]");
    let templates = [&ana, &ben].map(|it| it.list_field("/documents?view=templates", "title"));
    assert_eq!(json!(templates), json!([["Secret"], []]));
}
