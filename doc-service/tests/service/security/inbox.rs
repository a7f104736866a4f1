//! The inbox, access requests, and email through a real SMTP server.

use serde_json::{Value, json};

use crate::support::mail::{invitation_in, start_fixture_with_mail};
use crate::support::team::{TestUser, start_fixture};
use crate::support::tokens::{seconds_from_now, token};

const NULL: Value = Value::Null;

#[test]
fn members_are_notified_in_their_inbox_and_by_email() {
    let (mut smtp, _stage, root) = start_fixture_with_mail();
    let [ana, ben] = ["Ana", "Ben"].map(|name| root.add_member(name, "write"));
    let sessions = format!("/members/{}/sessions", ben.id);
    assert_eq!(ben.get(&sessions)["can_sign_in"], false);
    root.request(&format!("PUT /members/{}/email", ben.id), json!({ "email": "Ben@team.example" }));
    assert_eq!(ben.get(&sessions)["can_sign_in"], true);
    let mut next_mail = |subject: &str| smtp.expect("ben@team.example", subject);
    let inbox = |user: &TestUser| user.list_field("/inbox", "kind");

    // A request reveals nothing about the document, and a mention does not reach a member without access.
    let id = ana.create_text("Año", "plan");
    let comments = format!("POST /documents/{id}/comments");
    ana.request(&comments, json!({ "do": "add", "find": "plan", "text": "@Ben secret" }));
    for document in [&id[..], "missing", &id] {
        assert_eq!(
            ben.status(&format!("POST /documents/{document}/access-requests"), json!({ "role": "comment" })),
            204
        );
    }
    assert_eq!((inbox(&ana), inbox(&ben)), (vec![json!("access_request")], vec![]));
    let item = ana.list_field("/inbox", "id")[0].as_str().unwrap().to_owned();
    assert_eq!(ben.status(&format!("POST /inbox/{item}/grant"), NULL), 404);
    ana.request(&format!("POST /inbox/{item}/grant"), NULL);
    assert_eq!(ben.role(&id), "comment");
    assert!(next_mail("Ana shared “Año” with you").contains(&format!("https://docs.example/d/{id}")));

    ana.request(&comments, json!({ "do": "add", "id": "t", "find": "plan", "text": "@Ben look" }));
    assert!(next_mail("Ana mentioned you in “Año”").contains("> @Ben look"));
    ben.request(&comments, json!({ "do": "reply", "thread": "t", "text": "Done" }));
    let guest = ana.create_link(&id, json!({ "role": "comment" }));
    guest.request(&comments, json!({ "do": "reply", "thread": "t", "text": "Hi", "name": "Ana" }));
    next_mail("Ana (guest) replied in “Año”");
    assert_eq!([inbox(&ana), inbox(&ben)], [&["reply"; 2][..], &["reply", "mention", "share"]]);

    ben.request("DELETE /session", NULL);
    for email in ["stranger@team.example", "ben@team.example"] {
        assert_eq!(root.status("POST /session/link", json!({ "email": email })), 204);
    }
    let text = next_mail("Sign in to RustiDocs");
    let link = invitation_in(&text);
    assert_eq!(root.request("POST /session", json!({ "invitation": link }))["member"]["name"], "Ben");
    assert_eq!(root.status("POST /session", json!({ "invitation": link })), 401);
}

#[test]
fn member_is_warned_before_their_last_session_ends() {
    let (stage, root) = start_fixture(&[]);
    let mut ana = root.add_member("Ana", "write");
    assert_eq!(ana.get("/inbox")["data"], json!([]));
    let session = ana.list_field(&format!("/members/{}/sessions", ana.id), "id").remove(0);
    let end = seconds_from_now(3_600);
    let key = "docs:members";
    let record = json!({ "is_invitation": false, "expires": end, "by": null }).to_string();
    let field = format!("{}/{}", ana.id, session.as_str().unwrap());
    stage.cluster.node(stage.cluster.owner_of(key)).connect().call(&["HSET", key, &field, &record]);
    let claims = json!({ "workspace": "default", "role": "write", "sub": ana.id, "rustidocs_pass": session, "exp": end });
    ana.token = token(claims);
    assert_eq!(ana.list_field("/inbox", "kind"), ["session_ending"]);
    ana.sign_in_as(&ana.id);
    assert_eq!(ana.get("/inbox")["data"], json!([]));
}
