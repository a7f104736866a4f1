//! The tokens that members create for their scripts and agents.

use serde_json::{Value, json};

use crate::support::team::start_fixture;

const NULL: Value = Value::Null;

#[test]
fn token_has_the_lower_of_its_own_role_and_its_owners() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben] = ["Ana", "Ben"].map(|name| root.add_member(name, "write"));
    let own = ana.create_text("Own", "text");
    let [shared, private] = ["Shared", "Private"].map(|title| ben.create_text(title, "text"));
    let share = |role: Value| {
        ben.request(&format!("PATCH /documents/{shared}/sharing"), json!({ "people": { &ana.id: role } }))
    };
    share(json!("comment"));
    let writer = ana.create_token(json!({ "role": "write" }));
    let reader = ana.create_token(json!({ "role": "read" }));

    let documents = [&own, &shared, &private];
    assert_eq!(json!(documents.map(|id| writer.role(id))), json!(["write", "comment", null]));
    assert_eq!(json!(documents.map(|id| reader.role(id))), json!(["read", "read", null]));
    share(NULL);
    assert_eq!(writer.role(&shared), NULL);
    assert_eq!(writer.list_field("/documents", "title"), ["Own"]);
}

#[test]
fn token_for_one_document_neither_finds_nor_creates_others() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let [plan, diary] = ["Plan", "Diary"].map(|title| ana.create_text(title, "text"));
    let agent = ana.create_token(json!({ "role": "write", "documents": [plan] }));

    assert_eq!([agent.role(&plan), agent.role(&diary)], [json!("write"), NULL]);
    assert_eq!(agent.list_field("/documents", "title"), ["Plan"]);
    assert_eq!(agent.status("POST /documents", json!({ "kind": "text" })), 403);
    assert_eq!(agent.status(&format!("POST /documents/{plan}/copies"), json!({})), 403);
}

#[test]
fn token_of_an_administrator_cannot_share_delete_or_manage() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "admin");
    let private = root.add_member("Ben", "write").create_text("Diary", "text");
    let agent = ana.create_token(json!({ "role": "write" }));
    let id = agent.create_text("Notes", "text");
    assert_eq!(ana.get(&format!("/documents/{id}"))["sharing"]["owner"], json!(ana.id));

    let another = json!({ "name": "Another", "role": "write", "expires_in": "1d" });
    for (request, body) in [
        (format!("GET /documents/{private}"), NULL),
        (format!("DELETE /documents/{id}"), NULL),
        (format!("POST /documents/{id}/links"), json!({ "role": "read" })),
        (format!("PATCH /documents/{id}/sharing"), json!({ "workspace": "read" })),
        (
            format!("PATCH /folders/{}/sharing", ana.create_folder("Work", "private")),
            json!({ "workspace": "read" }),
        ),
        (format!("POST /members/{}/tokens", ana.id), another),
        (format!("POST /members/{}/invitations", ana.id), NULL),
        ("GET /audit".to_owned(), NULL),
    ] {
        assert_eq!(agent.status(&request, body), 403, "{request}");
    }
    let admin = json!({ "name": "Admin", "role": "admin", "expires_in": "1d" });
    assert_eq!(ana.status(&format!("POST /members/{}/tokens", ana.id), admin), 400);
}

#[tokio::test(flavor = "multi_thread")]
async fn token_ends_when_it_is_revoked_or_its_owner_is_suspended() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let id = ana.create_text("Plan", "text");
    let [first, second] = ["write", "read"].map(|role| ana.create_token(json!({ "role": role })));
    let mut socket = first.open(&id).await;

    ana.request(&format!("DELETE /members/{}/tokens/{}", ana.id, first.id), NULL);
    assert_eq!(socket.wait_closed().await.code, 4401);
    assert_eq!([&first, &second].map(|it| it.status("GET /documents", NULL)), [401, 200]);
    assert_eq!(ana.list_field(&format!("/members/{}/tokens", ana.id), "id"), [json!(second.id)]);

    root.request(&format!("PATCH /members/{}", ana.id), json!({ "suspended": true }));
    assert_eq!(second.status("GET /documents", NULL), 401);
}

#[test]
fn ending_a_stolen_session_revokes_the_tokens_that_it_created() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let path = format!("/members/{}/sessions", ana.id);
    let own_sessions = ana.list_field(&path, "id");
    let own_token = ana.create_token(json!({ "role": "write" }));
    let thiefs_token = ana.sign_in_as(&ana.id).create_token(json!({ "role": "write" }));

    let stolen = ana.list_field(&path, "id").into_iter().find(|id| !own_sessions.contains(id)).unwrap();
    ana.request(&format!("DELETE {path}/{}", stolen.as_str().unwrap()), NULL);
    assert_eq!([&own_token, &thiefs_token].map(|it| it.status("GET /documents", NULL)), [200, 401]);
}
