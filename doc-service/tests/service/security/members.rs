//! Members, owners, sessions and the audit log: `docs/MEMBERS.md`.

use std::time::{Duration, Instant};

use rustidocs_runtime::testing::ports;
use serde_json::{Value, json};

use crate::support::http::{Answer, send};
use crate::support::stage::service_on;
use crate::support::team::{User, stage};
use crate::support::tokens::{after_s, keys};
use crate::support::yjs::Yjs;

const NULL: Value = Value::Null;

fn role(user: &User, id: &str) -> Value {
    user.tries(&format!("GET /access?document={id}"), NULL).json()["role"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_member_and_their_links_are_closed_within_two_seconds_on_every_service() {
    let (stage, root) = stage(&[]);
    let other =
        service_on(&stage.cluster, &keys(stage.cluster.folder().path()).each_ref().map(String::as_str));
    let ben = root.welcomes("Ben", "write");
    let id = ben.writes("Plan", "text");
    let friend = ben.links(&id, json!({ "role": "admin" }));
    let stranger = friend.links(&id, json!({ "role": "read" }));
    let mut open =
        [ben.at(&other).opens(&id).await, friend.opens(&id).await, stranger.at(&other).opens(&id).await];

    // The service closes no connection in its first two seconds.
    open[2].hear_until(rustidocs_runtime::time::Instant::now() + Duration::from_secs(2)).await;
    let start = Instant::now();
    root.does(&format!("DELETE /members/{}", ben.id), NULL);
    for socket in &mut open {
        assert_eq!(socket.wait_closed().await.code, 4401);
    }
    assert!(start.elapsed() < Duration::from_secs(2), "{:?}", start.elapsed());
    assert_eq!(
        [&ben, &friend, &stranger].map(|user| user.tries(&format!("GET /documents/{id}"), NULL).status),
        [401; 3]
    );
    assert_eq!(root.reads(&id), "text");
    let actions = root.lists("/audit", "entries", "action");
    for action in ["invited", "signed_in", "shared", "removed_member", "exported"] {
        assert!(actions.contains(&json!(action)), "{action}: {actions:?}");
    }
    assert_eq!(root.gets("/audit")["entries"][0]["from"], "127.0.0.1");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owner_says_who_has_access_and_no_link_exceeds_its_maker() {
    let (_stage, root) = stage(&[]);
    let [ana, ben, rita] =
        [("Ana", "write"), ("Ben", "write"), ("Rita", "read")].map(|(name, role)| root.welcomes(name, role));
    let id = ana.writes("Plan", "text");
    let share = |workspace: Value, people: Value| {
        ana.does(
            &format!("PUT /sharing/{id}"),
            json!({ "owner": ana.id, "workspace": workspace, "people": people }),
        );
    };
    assert_eq!(json!([&ana, &ben, &rita].map(|user| role(user, &id))), json!(["admin", null, null]));
    share(json!("write"), json!({}));
    assert_eq!([&ben, &rita].map(|user| role(user, &id)), ["write", "read"]);

    share(NULL, json!({ &ben.id: "admin" }));
    let (guest, mut open) = (ben.links(&id, json!({ "role": "write" })), ben.opens(&id).await);
    assert_eq!(role(&guest, &id), "write");
    share(NULL, json!({}));
    assert_eq!((open.wait_closed().await.code, role(&guest, &id)), (4403, NULL));

    let short = ana.links(&id, json!({ "role": "admin", "expires": "1h" }));
    let endless = short.does(&format!("POST /links/{id}"), json!({ "role": "read" }));
    assert!(endless["expires"].as_i64().unwrap() <= after_s(3_600), "{endless}");
}

#[test]
fn an_invitation_ends_when_its_maker_is_no_administrator_any_more() {
    let (_stage, root) = stage(&[]);
    let ana = root.welcomes("Ana", "admin");
    let (_, invitation) = ana.invites("Ana again", "admin");
    root.does(&format!("PATCH /members/{}", ana.id), json!({ "role": "write" }));
    assert_eq!(root.tries("POST /session", json!({ "invitation": invitation })).status, 401);
}

#[test]
fn the_token_of_a_program_is_listed_and_revoked() {
    let (_stage, root) = stage(&[]);
    let issued = root.does("POST /members", json!({ "name": "Shop", "role": "write", "program": true }));
    let mut program = root.clone();
    program.token = issued["token"].as_str().unwrap().to_owned();
    let id = program.writes("Orders", "tea");
    assert_eq!(root.lists("/members", "members", "state"), ["program"]);
    root.does(&format!("DELETE /members/{}", issued["member"]["id"].as_str().unwrap()), NULL);
    assert_eq!(program.tries(&format!("GET /documents/{id}"), NULL).status, 401);
}

#[test]
fn a_session_is_a_cookie_that_only_pages_of_the_service_can_use() {
    let (stage, root) = stage(&["--allow-origin", "https://app.example"]);
    let (address, (_, invitation)) = (stage.address(), root.invites("Ana", "write"));
    let own = format!("http://{address}");
    let join =
        || send(&address, "POST", "/session", &[("origin", &own)], Some(json!({ "invitation": invitation })));
    let Answer { head, body, .. } = join();
    let line = head.lines().find_map(|line| line.strip_prefix("set-cookie: rustidocs_session")).unwrap();
    assert!(
        line.contains("HttpOnly") && line.contains("SameSite=Lax") && !body.contains("eyJ"),
        "{head}{body}"
    );
    assert_eq!(join().status, 401);
    assert_eq!(root.gets("/audit")["entries"][0]["action"], "sign_in_failed");

    let cookie = format!("rustidocs_session{}", line.split(';').next().unwrap());
    let ask = |method, path, header| {
        send(&address, method, path, &[("cookie", &cookie), header], Some(json!({ "kind": "text" }))).status
    };
    assert_eq!(ask("POST", "/documents", ("origin", &own)), 201);
    assert_eq!(ask("POST", "/documents", ("origin", "https://app.example")), 401);
    assert_eq!(ask("POST", "/documents", ("origin", "https://other.example")), 403);
    assert_eq!(ask("POST", "/documents", ("accept", "*/*")), 401);
    assert_eq!(ask("DELETE", "/session", ("origin", &own)), 204);
    assert_eq!(ask("GET", "/documents", ("origin", &own)), 401);
}

#[test]
fn people_sign_in_at_an_identity_provider() {
    let port = ports::free_port().to_string();
    let issuer = format!("http://127.0.0.1:{port}");
    let client =
        ["--oidc-client-id", "docs", "--oidc-client-secret", "a secret", "--oidc-domain", "team.example"];
    let (stage, root) = stage(&[&["--oidc-issuer", &issuer], &client[..]].concat());
    let mut browser = Yjs::run(&["provider.mjs", &port, &stage.address()]);
    let mut sign_in = |email: &str| browser.ask("signIn", json!({ "email": email }));
    root.does("POST /members", json!({ "name": "Ben", "email": "ben@else.example", "role": "read" }));

    assert_eq!(sign_in("ana@team.example"), json!({ "page": "/d/plan", "name": "ana", "role": "write" }));
    assert_eq!(sign_in("ben@else.example"), json!({ "page": "/d/plan", "name": "Ben", "role": "read" }));
    assert_eq!(
        sign_in("eve@else.example"),
        "You are not signed in: eve@else.example is not invited: ask an administrator.\n"
    );
    root.does(
        &format!("DELETE /members/{}", root.lists("/members", "members", "id")[0].as_str().unwrap()),
        NULL,
    );
    assert_eq!(sign_in("ana@team.example"), "You are not signed in: ana was removed.\n");
}
