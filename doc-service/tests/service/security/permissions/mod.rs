//! Tests permissions: cross-origin requests, tokens, links and display names.

mod applications;

use rustidocs_document::users::presence::Presence;
use rustidocs_document::users::{Access, AccessRole};
use rustidocs_runtime::testing::{Cluster, Service, wait};
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};
use shared::limits::PERSON_SHEETS_MAX;
use shared::protocol::Message;
use shared::protocol::awareness::{self, AwarenessEntry};

use crate::support::browser::Browser;
use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::{TestResponse, send};
use crate::support::tokens::{ed25519_signer, forge_token, seconds_from_now, token, write_keys};
use crate::support::ws::Ws;

/// Returns a service that requires tokens, along with the options for starting a second service on the same
/// cluster.
fn setup() -> (ServiceFixture, Vec<String>) {
    let cluster = Cluster::start_rustidocs(3, 0);
    let options = write_keys(cluster.dir().path()).to_vec();
    (ServiceFixture::with_cluster(cluster, &options.iter().map(String::as_str).collect::<Vec<_>>()), options)
}

fn send_request(
    service: &Service,
    token: &str,
    method: &str,
    path: &str,
    body: Option<Value>,
) -> TestResponse {
    send(&service.address(), method, path, &[("authorization", &format!("Bearer {token}"))], body)
}

/// Returns the WebSocket path for a link such as `/d/notes#TOKEN`.
fn link_socket_path(link: &Value) -> String {
    let (path, token) = link["address"].as_str().unwrap().split_once('#').unwrap();
    format!("{}?saved=1&token={token}", path.strip_prefix("/d/").unwrap())
}

#[test]
fn loopback_server_accepts_api_clients_but_rejects_cross_origin_requests() {
    let stage = ServiceFixture::with_cluster(
        Cluster::start_rustidocs(3, 0),
        &["--allow-origin", "https://app.example"],
    );
    let address = stage.address();
    let get = |headers: &[(&str, &str)]| send(&address, "GET", "/documents", headers, None);
    let own = format!("http://{address}");
    assert_eq!((get(&[]).status, get(&[("origin", &own)]).status), (200, 200));
    let rebound = get(&[("host", "evil.example")]);
    assert!(rebound.status == 403 && rebound.error().contains("--allow-host evil.example"), "{rebound:?}");
    let other = get(&[("origin", "https://evil.example")]);
    assert!(other.status == 403 && other.error().contains("--allow-host evil.example"), "{other:?}");
    for header in ["forwarded", "x-forwarded-for", "x-real-ip", "via"] {
        let proxy = get(&[(header, "for=192.0.2.1")]);
        assert!(proxy.status == 403 && proxy.error().contains("--secret-file FILE"), "{proxy:?}");
    }

    let app = ("origin", "https://app.example");
    let allowed = get(&[app]);
    assert!(allowed.head.contains("access-control-allow-origin: https://app.example"), "{allowed:?}");
    let asks = ("access-control-request-method", "DELETE");
    let preflight = send(&address, "OPTIONS", "/documents/notes", &[app, asks], None);
    assert_eq!(preflight.status, 204);
    for header in
        ["allow-origin: https://app.example", "allow-methods: GET, POST, PUT, PATCH, DELETE", "authorization"]
    {
        assert!(preflight.head.contains(header), "{header}: {preflight:?}");
    }

    let upgrade = [
        ("connection", "upgrade"),
        ("upgrade", "websocket"),
        ("sec-websocket-version", "13"),
        ("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ=="),
    ];
    let socket = |origin| send(&address, "GET", "/ws/notes", &[&upgrade[..], &[origin]].concat(), None);
    assert_eq!(socket(("origin", "https://evil.example")).status, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn link_works_on_all_instances_until_revoked() {
    let (stage, options) = setup();
    let second = start_service_on(&stage.cluster, &options.iter().map(String::as_str).collect::<Vec<_>>());
    let admin = token(json!({ "everything": true, "role": "admin" }));
    let ask = |method: &str, path: &str, body| send_request(&stage.service, &admin, method, path, body);
    assert_eq!(ask("POST", "/documents", Some(json!({ "kind": "text", "id": "notes" }))).status, 201);
    let make = |role: &str| {
        let link = ask(
            "POST",
            "/documents/notes/links",
            Some(json!({ "role": role, "name": "Ben", "expires_in": "7d" })),
        );
        assert_eq!(link.status, 201, "{link:?}");
        link.json()
    };
    let (writes, reads) = (make("write"), make("read"));
    assert_eq!(ask("GET", "/documents/notes/links", None).json()["data"].as_array().unwrap().len(), 2);

    let mut ben = Ws::join(&second.address(), &format!("{}&access=1", link_socket_path(&writes))).await;
    let mut cleo = Ws::join(&second.address(), &link_socket_path(&reads)).await;
    ben.type_text("hello ").await;
    ben.wait_for_echo().await;
    ben.delete_prefix(1).await;
    cleo.wait_for_text("ello ").await;
    // A read-only client sends its entire delete set when it reconnects. This does not count as an edit.
    let mut cleo = Ws::with_doc(&second.address(), &link_socket_path(&reads), cleo.into_doc()).await;
    cleo.sync().await;

    // The writer becomes a commenter, who cannot edit but can keep reading.
    let change = |link: &Value| format!("/documents/notes/links/{}", link["id"].as_str().unwrap());
    assert_eq!(ask("PATCH", &change(&writes), Some(json!({ "role": "comment" }))).json()["role"], "comment");
    // The other service is notified shortly after.
    while !matches!(Message::decode(&ben.receive().await.unwrap()), Ok(Message::Access(_))) {}
    let mut ana = Ws::join(&stage.address(), &format!("notes?token={admin}")).await;
    ana.type_text("there").await;
    ben.wait_for_text("ello there").await;
    cleo.wait_for_text("ello there").await;
    ben.type_text("!").await;
    let closed = ben.wait_closed().await;
    assert_eq!(
        (closed.code, closed.reason.as_str()),
        (4403, "read_only: you do not have permission to edit this document")
    );

    // Revocation applies on the other service too.
    let revoked_at = Instant::now();
    assert_eq!(ask("DELETE", &change(&reads), None).status, 204);
    let closed = cleo.wait_closed().await;
    println!("closed {:?} after the link was revoked", revoked_at.elapsed());
    assert!(closed.code == 4401 && closed.reason.contains("revoked"), "{closed:?}");
    assert!(
        revoked_at.elapsed() < Duration::from_secs(5),
        "revocation should not wait for the periodic check"
    );
    assert_eq!(Ws::connect(&stage.address(), &link_socket_path(&reads)).await.wait_closed().await.code, 4401);
    assert_eq!(ask("GET", "/documents/notes/content?as=text", None).body, "ello there");
}

#[tokio::test]
async fn client_can_subscribe_to_role_changes() {
    let (stage, _) = setup();
    let admin = token(json!({ "everything": true, "role": "admin" }));
    let ask = |method: &str, path: &str, body| send_request(&stage.service, &admin, method, path, body);
    assert_eq!(ask("POST", "/documents", Some(json!({ "kind": "text", "id": "notes" }))).status, 201);
    let link = ask("POST", "/documents/notes/links", Some(json!({ "role": "write", "name": "Ben" }))).json();
    let mut ben = Ws::connect(&stage.address(), &format!("{}&access=1", link_socket_path(&link))).await;
    let reported = |message: &[u8]| match Message::decode(message) {
        Ok(Message::Access(json)) => Access::from_json(json),
        _ => None,
    };
    let access = reported(&ben.receive().await.unwrap()).expect("the access message should come first");
    assert_eq!((access.role, access.name.as_deref(), access.links), (AccessRole::Write, Some("Ben"), false));
    let path = format!("/documents/notes/links/{}", link["id"].as_str().unwrap());
    assert_eq!(ask("PATCH", &path, Some(json!({ "role": "read" }))).status, 200);
    let changed = loop {
        if let Some(access) = reported(&ben.receive().await.unwrap()) {
            break access;
        }
    };
    assert_eq!(changed, Access { role: AccessRole::Read, ..access });
}

#[tokio::test]
async fn token_is_rejected_after_it_expires() {
    let (stage, _) = setup();
    let expires = seconds_from_now(8);
    let claims = json!({ "document": "notes", "role": "write", "exp": expires });
    // The host application signs with its own key.
    let token = forge_token(json!({ "alg": "EdDSA" }), claims, ed25519_signer(7));
    let mut ben = Ws::join(&stage.address(), &format!("notes?token={token}")).await;
    ben.type_text("in time").await;
    ben.wait_for_echo().await;
    let closed = ben.wait_closed().await;
    assert!(closed.code == 4401 && closed.reason.contains("has expired"), "{closed:?}");
    assert!(seconds_from_now(0) >= expires, "the connection closed before the token expired");
    assert_eq!(send_request(&stage.service, &token, "GET", "/documents/notes", None).status, 401);
}

#[test]
fn users_see_only_their_own_documents_and_roles() {
    let (stage, _) = setup();
    let ask =
        |token: &str, method: &str, path: &str, body| send_request(&stage.service, token, method, path, body);
    let admin = token(json!({ "everything": true, "role": "admin" }));
    for (id, workspace) in [("notes", "default"), ("plan", "team"), ("budget", "team")] {
        let document = json!({ "kind": "text", "id": id, "workspace": workspace });
        assert_eq!(ask(&admin, "POST", "/documents", Some(document)).status, 201);
    }
    let listed = |token: &str| -> Vec<String> {
        let answer = ask(token, "GET", "/documents", None).json();
        let documents = answer["data"].as_array().unwrap().iter();
        documents.map(|document| document["id"].as_str().unwrap().to_owned()).collect()
    };
    let end = seconds_from_now(3_600);
    let plan = token(json!({ "document": "plan", "role": "read", "name": "Ana", "exp": end }));
    let team = token(json!({ "workspace": "team", "role": "write" }));
    assert_eq!(listed(&plan), ["plan"]);
    assert_eq!(listed(&team), ["budget", "plan"]);
    assert_eq!(listed(&admin), ["notes"]);
    for (token, role, may_create) in [(&plan, "read", false), (&team, "write", true)] {
        let found = ask(token, "GET", "/documents?search=PL%C3%81", None).json();
        assert_eq!((&found["role"], &found["may_create"]), (&json!(role), &json!(may_create)));
        assert_eq!((&found["data"][0]["id"], &found["data"][1]), (&json!("plan"), &json!(null)));
    }
    let made = ask(&team, "POST", "/documents", Some(json!({ "kind": "text", "title": "New" })));
    assert_eq!(made.json()["workspace"], "team");

    let access = |token: &str, document: &str| ask(token, "GET", &format!("{document}/access"), None).json();
    assert_eq!(
        access(&plan, "/documents/plan"),
        json!({ "role": "read", "name": "Ana", "expires": rustidocs_document::api::Timestamp::from_seconds(end.cast_unsigned()), "links": false })
    );
    assert_eq!(access(&team, ""), json!({ "role": "write", "name": null, "expires": null, "links": false }));
    assert_eq!(access(&admin, "/documents/plan")["links"], json!(true));
    assert_eq!(ask("", "GET", "/healthz", None).status, 200, "health checks should not require a token");
    assert!(ask(&admin, "GET", "/metrics", None).body.contains("rustidocs_rooms"));

    let monitor = token(json!({ "metrics": true, "role": "admin" }));
    let metrics = ask(&monitor, "GET", "/metrics", None).body;
    for name in ["documents", "resident_bytes", "open_files", "cluster_at_risk", "machine_slots"] {
        assert!(metrics.contains(&format!("\nrustidocs_{name}")), "{name} in {metrics}");
    }
    for what in ["GET /documents", "GET /documents/plan", "GET /cluster", "GET /members", "GET /audit"] {
        let (method, path) = what.split_once(' ').unwrap();
        assert_eq!(ask(&monitor, method, path, None).status, 403, "{what}");
    }
}

#[test]
fn save_error_details_are_visible_only_to_admins() {
    let (mut stage, _) = setup();
    stage.cluster.node_mut(0).kill();
    let health = |token: &str| send_request(&stage.service, token, "GET", "/healthz", None);
    wait::until("a node is reported as unavailable", || health("").status == 503);
    let is_secret = |token: &str| {
        let health = health(token);
        assert_eq!(health.status, 503, "{health:?}");
        health.error().contains("use a server-wide token")
    };
    assert!(is_secret("") && is_secret(&token(json!({ "workspace": "team", "role": "admin" }))));
    assert!(!is_secret(&token(json!({ "everything": true, "role": "admin" }))));
}

#[tokio::test]
async fn display_name_is_taken_from_the_token() {
    let (stage, _) = setup();
    let joined = |claims: Value| format!("notes?token={}", token(claims));
    let ana = joined(json!({ "everything": true, "role": "admin", "name": "Ana" }));
    let mut ana = Ws::join(&stage.address(), &ana).await;
    let ben = joined(json!({ "document": "notes", "role": "read", "name": "Ben", "sub": "ben@example" }));
    let mut ben = Ws::join(&stage.address(), &ben).await;
    let state = r##"{"user":{"name":"The boss","color":"#30bced","id":"boss"}}"##;
    let update = awareness::encode(&[AwarenessEntry { client: 5, clock: 1, state }]);
    ben.send(&Message::Awareness(&update).encode()).await;
    let seen = loop {
        let received = ana.receive().await.unwrap();
        if let Ok(Message::Awareness(update)) = Message::decode(&received) {
            break awareness::decode(update).unwrap()[0].state.to_owned();
        }
    };
    let user = Presence::from_json(&seen).user.unwrap();
    assert_eq!((user.name.as_str(), user.color.as_str()), ("Ben", "#30bced"));
    assert!(seen.contains("ben@example") && !seen.contains("boss"), "{seen}");
}

#[tokio::test]
async fn open_spreadsheets_are_limited_per_user() {
    let (stage, _) = setup();
    let address = stage.address();
    let admin = token(json!({ "everything": true, "role": "admin", "sub": "ana" }));
    let ben = token(json!({ "everything": true, "role": "read", "sub": "ben" }));
    let mut open = Vec::new();
    for number in 0..=PERSON_SHEETS_MAX {
        let sheet = json!({ "kind": "sheet", "id": format!("s{number}") });
        assert_eq!(send_request(&stage.service, &admin, "POST", "/documents", Some(sheet)).status, 201);
        let mut browser = Browser::connect(&address, &format!("s{number}?token={admin}")).await;
        if number < PERSON_SHEETS_MAX {
            browser.wait("it is open", |browser| browser.latest.contains_key("view")).await;
            open.push(browser);
            continue;
        }
        let closed = browser.wait_closed().await;
        let message = "at_capacity: too many open spreadsheets using your link or token, try again later";
        assert_eq!((closed.code, closed.reason.as_str()), (1013, message));
    }
    // The spreadsheets stay open for a while, so they still count toward the limit.
    open.clear();
    let clients = || send_request(&stage.service, &admin, "GET", "/metrics", None).body;
    wait::until("all clients have disconnected", || clients().contains("\nrustidocs_clients 0\n"));
    let last = format!("s{PERSON_SHEETS_MAX}?token=");
    assert_eq!(Browser::connect(&address, &format!("{last}{admin}")).await.wait_closed().await.code, 1013);
    Browser::open(&address, &format!("{last}{ben}"), "Ben").await;
}

#[tokio::test]
async fn permissions_apply_to_spreadsheets_in_the_web_app() {
    let (stage, _) = setup();
    let address = stage.address();
    let admin = token(json!({ "everything": true, "role": "admin" }));
    let ask = |method: &str, path: &str, body| send_request(&stage.service, &admin, method, path, body);
    assert_eq!(ask("POST", "/documents", Some(json!({ "kind": "sheet", "id": "budget" }))).status, 201);
    assert_eq!(Browser::connect(&address, "budget").await.wait_closed().await.code, 4401);

    let link = ask("POST", "/documents/budget/links", Some(json!({ "role": "write", "name": "Ben" }))).json();
    let link_path = format!("/documents/budget/links/{}", link["id"].as_str().unwrap());
    let mut ana = Browser::open(&address, &format!("budget?token={admin}"), "Ana").await;
    let mut ben = Browser::open(&address, &link_socket_path(&link).replace("saved=1&", ""), "The boss").await;
    ben.type_into("A1", "1").await;
    ana.wait_for_text("A1", "1").await;
    ana.wait("Ana sees Ben", |ana| {
        let seen = json!(ana.latest).to_string();
        seen.contains("\"Ben (guest)\"") && !seen.contains("boss")
    })
    .await;
    assert_eq!(ask("PATCH", &link_path, Some(json!({ "role": "comment" }))).status, 200);
    ben.wait("Ben may only comment", |ben| ben.latest["write"] == json!(false)).await;
    ben.type_into("A1", "2").await;
    ana.type_into("B1", "3").await;
    ben.wait_for_text("B1", "3").await;
    assert_eq!((ana.text("A1"), ben.text("A1")), ("1", "1"));
    assert_eq!(ask("DELETE", &link_path, None).status, 204);
    assert_eq!(ben.wait_closed().await.code, 4401);
}
