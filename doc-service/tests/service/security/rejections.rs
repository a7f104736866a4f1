//! Table-driven tests for all the requests that a token-protected service must reject. Each case checks the
//! error and verifies that no document or link has changed.

use futures_util::future::join_all;
use rustidocs_runtime::testing::{Cluster, wait};
use serde_json::{Value, json};
use shared::protocol::Message;

use crate::support::fixture::ServiceFixture;
use crate::support::http::{TestResponse, send};
use crate::support::resp::{connect_to_owner, wait_for_snapshot};
use crate::support::team::{TestUser, new_object_store};
use crate::support::tokens::{
    SECRET, ed25519_signer, forge_token, hmac_signer, pem, seconds_from_now, token, write_keys,
};
use crate::support::ws::{Ws, append_text, new_doc};

/// A request that must be rejected.
struct RejectionCase {
    what: &'static str,
    method: &'static str,
    path: String,
    headers: Vec<(&'static str, String)>,
    body: Option<Value>,
    status: u16,
    message: &'static str,
}

fn row(
    what: &'static str,
    request: &str,
    token: &str,
    body: Option<Value>,
    status: u16,
    message: &'static str,
) -> RejectionCase {
    let (method, path) = request.split_once(' ').unwrap();
    let method =
        ["GET", "POST", "PUT", "PATCH", "DELETE"].into_iter().find(|known| *known == method).unwrap();
    let headers = vec![("authorization", format!("Bearer {token}"))];
    RejectionCase { what, method, path: path.to_owned(), headers, body, status, message }
}

fn claims(scope: &str, name: &str, role: &str) -> Value {
    json!({ scope: name, "role": role })
}

fn grants(scope: &str, name: &str, role: &str) -> String {
    token(claims(scope, name, role))
}

fn admin_token() -> String {
    token(json!({ "everything": true, "role": "admin" }))
}

/// Invalid tokens for an existing document.
fn bad_tokens(revoked: &str) -> Vec<(&'static str, String, &'static str)> {
    let all = || json!({ "everything": true, "role": "admin" });
    let with = |name: &str, value: Value| {
        let mut claims = all();
        claims[name] = value;
        token(claims)
    };
    let good = admin_token();
    let (message, signature) = good.rsplit_once('.').unwrap();
    let reader = grants("document", "notes", "read");
    let (head, _) = message.split_once('.').unwrap();
    let (_, reader_signature) = reader.rsplit_once('.').unwrap();
    let admins_claims = message.split_once('.').unwrap().1;
    vec![
        ("no token", String::new(), "token is required"),
        ("a word", "secret".into(), "malformed"),
        ("half a token", message.to_owned(), "malformed"),
        ("no signature", format!("{message}."), "signature"),
        ("half a signature", format!("{message}.{}", &signature[..20]), "signature"),
        ("claims of another token", format!("{head}.{admins_claims}.{reader_signature}"), "signature"),
        ("a long token", "x".repeat(5_000), "malformed"),
        ("alg none", forge_token(json!({ "alg": "none" }), all(), |_| Vec::new()), "not signed"),
        ("alg None", forge_token(json!({ "alg": "None" }), all(), |_| Vec::new()), "not signed"),
        ("no alg", forge_token(json!({ "typ": "JWT" }), all(), hmac_signer(SECRET)), "not signed"),
        ("HS512", forge_token(json!({ "alg": "HS512" }), all(), hmac_signer(SECRET)), "not signed"),
        ("RS256", forge_token(json!({ "alg": "RS256" }), all(), hmac_signer(SECRET)), "not signed"),
        ("another secret", forge_token(json!({ "alg": "HS256" }), all(), hmac_signer("guess")), "signature"),
        (
            "the public key as secret",
            forge_token(json!({ "alg": "HS256" }), all(), hmac_signer(&pem())),
            "signature",
        ),
        (
            "a secret as EdDSA",
            forge_token(json!({ "alg": "EdDSA" }), all(), hmac_signer(SECRET)),
            "signature",
        ),
        (
            "another private key",
            forge_token(json!({ "alg": "EdDSA" }), all(), ed25519_signer(8)),
            "signature",
        ),
        (
            "an unknown crit",
            forge_token(json!({ "alg": "HS256", "crit": ["x"] }), all(), hmac_signer(SECRET)),
            "malformed",
        ),
        ("its time is over", with("exp", json!(seconds_from_now(-1))), "has expired"),
        ("its time comes later", with("nbf", json!(seconds_from_now(3_600))), "not valid yet"),
        ("a time in words", with("exp", json!("2030-01-01")), "exp"),
        ("for another program", with("aud", json!("shop")), "aud"),
        ("no role", token(json!({ "everything": true })), "role"),
        ("an unknown role", with("role", json!("owner")), "role"),
        ("for nothing", token(json!({ "role": "admin" })), "exactly one"),
        ("for two things", with("document", json!("notes")), "exactly one"),
        ("everything: false", with("everything", json!(false)), "everything"),
        ("a long name", with("name", json!("x".repeat(300))), "name"),
        (
            "a link that never was",
            token(json!({ "document": "notes", "role": "admin", "link": true, "jti": "0123456789abcdef" })),
            "revoked",
        ),
        ("a revoked link", revoked.to_owned(), "revoked"),
    ]
}

/// Valid tokens with the wrong scope or an insufficient role.
fn insufficient_token_cases() -> Vec<RejectionCase> {
    let (read, write) = (grants("document", "notes", "read"), grants("document", "notes", "write"));
    let notes_admin = grants("document", "notes", "admin");
    let (team_read, team) = (grants("workspace", "team", "read"), grants("workspace", "team", "write"));
    let team_admin = grants("workspace", "team", "admin");
    let text = |id: &str| Some(json!({ "kind": "text", "id": id }));
    let title = Some(json!({ "title": "Mine" }));
    let link = Some(json!({ "role": "admin" }));
    let writer = token(json!({ "everything": true, "role": "write" }));
    let hook = Some(json!({ "url": "http://127.0.0.1:1/hook" }));
    let not_for_this = "does not grant access";
    vec![
        row("another document", "GET /documents/plan", &read, None, 403, not_for_this),
        row("no document", "GET /documents/nothing", &read, None, 403, not_for_this),
        row("another workspace", "GET /documents/notes", &team, None, 403, not_for_this),
        row("no document in a workspace", "GET /documents/nothing", &team, None, 403, not_for_this),
        row("a list of others", "GET /documents?workspace=team", &read, None, 403, not_for_this),
        row(
            "the list of another workspace",
            "GET /documents?workspace=default",
            &team,
            None,
            403,
            not_for_this,
        ),
        row("the role elsewhere", "GET /documents/plan/access", &read, None, 403, not_for_this),
        row("the role in the list", "GET /access", &read, None, 403, not_for_this),
        row("a reader renames", "PATCH /documents/notes", &read, title.clone(), 403, "write role"),
        row("a writer renames another", "PATCH /documents/plan", &write, title, 403, not_for_this),
        row("a reader deletes", "DELETE /documents/notes", &read, None, 403, "admin role"),
        row("a writer deletes", "DELETE /documents/notes", &write, None, 403, "admin role"),
        row("an admin deletes another", "DELETE /documents/plan", &notes_admin, None, 403, not_for_this),
        row("a reader creates", "POST /documents", &team_read, text("new"), 403, "write role"),
        row("a writer creates another", "POST /documents", &write, text("new"), 403, not_for_this),
        row("a workspace takes an id", "POST /documents", &team_admin, text("new"), 403, "cannot choose"),
        row(
            "a writer creates elsewhere",
            "POST /documents",
            &team,
            Some(json!({ "kind": "text", "workspace": "default" })),
            403,
            not_for_this,
        ),
        row("a writer lists links", "GET /documents/notes/links", &write, None, 403, "admin role"),
        row("a writer makes a link", "POST /documents/notes/links", &write, link.clone(), 403, "admin role"),
        row(
            "a writer changes a link",
            "PATCH /documents/notes/links/x",
            &write,
            link.clone(),
            403,
            "admin role",
        ),
        row("a writer revokes a link", "DELETE /documents/notes/links/x", &write, None, 403, "admin role"),
        row(
            "a link to another document",
            "POST /documents/plan/links",
            &notes_admin,
            link.clone(),
            403,
            not_for_this,
        ),
        row(
            "a link to another workspace",
            "POST /documents/notes/links",
            &team_admin,
            link,
            403,
            not_for_this,
        ),
        row("events of another", "GET /documents/plan/events", &read, None, 403, not_for_this),
        row("webhooks of a workspace", "GET /webhooks", &team_admin, None, 403, not_for_this),
        row("a webhook of a workspace", "POST /webhooks", &team_admin, hook.clone(), 403, not_for_this),
        row("a writer adds a webhook", "POST /webhooks", &writer, hook, 403, "admin role"),
        row("a writer removes a webhook", "DELETE /webhooks/x", &writer, None, 403, "admin role"),
        row("counters for a document", "GET /metrics", &notes_admin, None, 403, not_for_this),
        row("counters for a workspace", "GET /metrics", &team_admin, None, 403, not_for_this),
        row("machines for a writer", "GET /cluster", &writer, None, 403, "admin role"),
        row("counters for a writer", "GET /metrics", &writer, None, 403, "admin role"),
    ]
}

/// Requests for versions, the trash and the team. Ben is a member with write access, and Rita is a member
/// with read access.
fn insufficient_role_cases([ben, rita]: &[TestUser; 2]) -> Vec<RejectionCase> {
    let (read, write) = (grants("document", "notes", "read"), grants("document", "notes", "write"));
    let (owner, root) = (grants("document", "notes", "admin"), admin_token());
    let (name, person) = (json!({ "name": "x" }), json!({ "name": "x", "role": "admin" }));
    let (mine, since) =
        (json!({ "owner": ben.id }), json!({ "author": {}, "since": "1970-01-01T00:00:00Z" }));
    let (own, other) = (format!("/members/{}", ben.id), format!("/members/{}", rita.id));
    let (elsewhere, null) = ("does not grant access", Value::Null);
    let mut rows = Vec::new();
    let mut add = |request: &str, body: &Value, refusals: &[(&String, u16, &'static str)]| {
        let body = Some(body.clone()).filter(|body| !body.is_null());
        rows.push(row("without a token", request, "", body.clone(), 401, "token is required"));
        rows.extend(refusals.iter().map(|(token, status, message)| {
            row("beyond the role", request, token, body.clone(), *status, message)
        }));
    };
    for (request, body) in [
        ("GET /documents/notes/revisions", &null),
        ("POST /documents/notes/revisions", &name),
        ("GET /documents/notes/revisions/current", &null),
        ("GET /documents/notes/revisions/current/changes", &null),
        ("POST /documents/notes/revisions/1-0/restore", &null),
        ("POST /documents/notes/revert", &since),
        ("GET /documents/notes/conflicts", &null),
    ] {
        add(request, body, &[(&read, 403, "write role"), (&rita.token, 403, "write role")]);
        add(
            &request.replace("notes", "plan"),
            body,
            &[(&write, 403, elsewhere), (&ben.token, 403, elsewhere)],
        );
    }
    for request in ["POST /trash/gone/restore", "DELETE /trash/gone"] {
        add(request, &null, &[(&ben.token, 404, "your trash"), (&owner, 404, "your trash")]);
    }
    for (request, body) in [
        ("POST /members".to_owned(), &person),
        (format!("PATCH {own}"), &json!({ "role": "admin" })),
        (format!("PATCH {other}"), &name),
        (format!("DELETE {other}"), &null),
        (format!("POST {other}/invitations"), &null),
        (format!("PATCH {own}"), &json!({ "suspended": false })),
        (format!("GET {other}/sessions"), &null),
        (format!("GET {other}/usage"), &null),
        (format!("PUT {other}/email"), &json!({ "email": "ben@example.org" })),
        (
            format!("PATCH {own}"),
            &json!({ "budget": { "jobs": 9, "requests_per_second": 9, "memory_mib": 9, "storage_mib": 9 } }),
        ),
        (format!("DELETE {other}/sessions/1"), &null),
    ] {
        add(&request, body, &[(&ben.token, 403, "admin role"), (&owner, 403, elsewhere)]);
    }
    let not_admins = [&read, &rita.token, &write].map(|token| (token, 403, "admin role"));
    add("DELETE /documents/notes/pictures/a.png", &null, &not_admins);
    add(
        "DELETE /documents/plan/pictures/a.png",
        &null,
        &[(&write, 403, elsewhere), (&ben.token, 403, elsewhere)],
    );
    add("GET /trash/gone", &null, &[(&owner, 404, "your trash")]);
    add("GET /trash", &null, &[]);
    add("GET /members", &null, &[(&owner, 403, elsewhere)]);
    for request in ["GET /audit", "GET /audit/export", "DELETE /quarantine"] {
        add(request, &null, &[(&ben.token, 403, elsewhere), (&owner, 403, elsewhere)]);
    }
    add("DELETE /members/x/personal-data", &null, &[(&ben.token, 403, "admin role")]);
    add("GET /folders", &null, &[(&owner, 403, elsewhere)]);
    add(
        "POST /folders",
        &json!({ "name": "b" }),
        &[(&rita.token, 403, "write role"), (&owner, 403, elsewhere)],
    );
    let planned_move = json!({ "move_to": "team" });
    for (request, body) in [
        ("GET /folders/a", &null),
        ("GET /folders/a/sharing", &null),
        ("PATCH /folders/a/sharing", &mine),
        ("POST /folders/a/sharing/previews", &planned_move),
        ("PATCH /folders/a", &json!({ "name": "b" })),
        ("DELETE /folders/a", &null),
    ] {
        add(request, body, &[(&ben.token, 403, elsewhere), (&owner, 403, elsewhere)]);
    }
    add("GET /documents/plan/sharing", &null, &[(&ben.token, 403, elsewhere)]);
    add("POST /documents/plan/sharing/previews", &planned_move, &[(&ben.token, 403, elsewhere)]);
    for (request, body) in [
        ("GET /inbox", &null),
        ("DELETE /inbox/x", &null),
        ("POST /inbox/x/grant", &null),
        ("POST /documents/plan/access-requests", &json!({ "role": "read" })),
    ] {
        add(request, body, &[(&root, 403, elsewhere), (&owner, 403, elsewhere)]);
    }
    add("PUT /documents/notes/sharing", &mine, &[(&ben.token, 403, "admin role"), (&owner, 403, elsewhere)]);
    add("PUT /documents/notes/sharing", &json!({ "owner": "x" }), &[(&root, 400, "not found")]);
    add(
        "PATCH /documents/notes/sharing",
        &mine,
        &[(&ben.token, 403, "admin role"), (&owner, 403, elsewhere)],
    );
    add(
        &format!("POST {other}/email/confirmation"),
        &json!({ "code": "1" }),
        &[(&ben.token, 403, "admin role"), (&root, 403, elsewhere)],
    );
    add("DELETE /session", &null, &[(&root, 409, "not a session")]);
    add(
        "POST /documents/notes/copies",
        &json!({}),
        &[(&rita.token, 403, "write role"), (&write, 403, elsewhere)],
    );
    for request in ["PUT /documents/plan/star", "DELETE /documents/plan/star", "PUT /documents/plan/recent"] {
        add(request, &null, &[(&ben.token, 403, elsewhere), (&owner, 403, elsewhere)]);
    }
    rows
}

/// Invalid requests and disallowed origins.
fn invalid_request_cases() -> Vec<RejectionCase> {
    let link = |json: Value| Some(json);
    let from = |what, request: &str, header: &'static str, value: &str, message| {
        let mut row = row(what, request, &admin_token(), Some(json!({ "kind": "text" })), 403, message);
        row.headers.push((header, value.to_owned()));
        row
    };
    let mut rows = vec![
        row(
            "an unknown role",
            "POST /documents/notes/links",
            &admin_token(),
            link(json!({ "role": "owner" })),
            400,
            "the role of a link must be",
        ),
        row(
            "a time without an end",
            "POST /documents/notes/links",
            &admin_token(),
            link(json!({ "role": "read", "expires_in": "soon" })),
            400,
            "expected a duration",
        ),
        row(
            "a name of two lines",
            "POST /documents/notes/links",
            &admin_token(),
            link(json!({ "role": "read", "name": "a\nb" })),
            400,
            "the name must be",
        ),
        row(
            "an unknown field",
            "POST /documents/notes/links",
            &admin_token(),
            link(json!({ "role": "read", "until": "7d" })),
            400,
            "until",
        ),
        row(
            "a link to nothing",
            "POST /documents/nothing/links",
            &admin_token(),
            link(json!({ "role": "read" })),
            404,
            "not found",
        ),
        row("no such link", "DELETE /documents/notes/links/x", &admin_token(), None, 404, "link not found"),
        row(
            "no such link to change",
            "PATCH /documents/notes/links/x",
            &admin_token(),
            link(json!({ "role": "read" })),
            404,
            "link not found",
        ),
        from(
            "another origin reads",
            "GET /documents/notes",
            "origin",
            "https://evil.example",
            "is not allowed",
        ),
        from("another origin writes", "POST /documents", "origin", "https://evil.example", "is not allowed"),
        from("another port writes", "POST /documents", "origin", "http://127.0.0.1:1", "is not allowed"),
        from("no origin", "POST /documents", "origin", "null", "is not allowed"),
        from("a picture elsewhere", "GET /documents/notes", "sec-fetch-site", "cross-site", "cross-site"),
    ];
    let mut preflight = from(
        "another origin asks first",
        "GET /documents",
        "origin",
        "https://evil.example",
        "is not allowed",
    );
    preflight.method = "OPTIONS";
    preflight.headers.push(("access-control-request-method", "DELETE".into()));
    rows.push(preflight);
    let mut query = row("a token in the address", "GET /documents/notes", "", None, 401, "token is required");
    query.path = format!("/documents/notes?token={}", admin_token());
    rows.push(query);
    let mut basic = row("a password", "GET /documents/notes", "", None, 401, "token is required");
    basic.headers = vec![("authorization", "Basic YW5hOnNlY3JldA==".into())];
    rows.push(basic);
    rows
}

/// Captures everything that a request could have changed: content, titles, lists, links, and all key names.
fn state(stage: &ServiceFixture) -> Vec<Value> {
    let (address, bearer) = (stage.address(), format!("Bearer {}", admin_token()));
    let read = |path: &str| send(&address, "GET", path, &[("authorization", &bearer)], None).json();
    let mut state: Vec<Value> = [
        "/documents",
        "/documents?workspace=team",
        "/documents/notes/content?as=raw",
        "/documents/plan/content?as=raw",
    ]
    .into_iter()
    .chain(["/documents/notes/links", "/documents/plan/links", "/members", "/trash"])
    .map(read)
    .collect();
    let mut keys: Vec<String> = Vec::new();
    for node in 0..3 {
        let names = stage.cluster.node(node).connect().call(&["KEYS", "doc*"]).into_elements().unwrap();
        keys.extend(names.iter().filter_map(|name| name.as_str()).map(str::to_owned));
    }
    // Reads add to the audit log, history moves to the object store, and the changed sets drain.
    keys.retain(|key| ![":lease", ":history", ":changed", "audit"].iter().any(|part| key.contains(part)));
    keys.sort();
    state.push(json!(keys));
    state
}

/// Starts a service with two documents. Also returns a revoked link's token.
async fn setup() -> (ServiceFixture, String) {
    let cluster = Cluster::start_rustidocs(3, 0);
    let keys = write_keys(cluster.dir().path());
    let mut options: Vec<&str> = keys.iter().map(String::as_str).collect();
    let objects = new_object_store(cluster.dir().path());
    options.extend(["--objects", &objects, "--allow-origin", "https://app.example", "--save-every", "50ms"]);
    // Closing a document writes its state, which would be mistaken for a change made by a rejected request.
    options.extend(["--idle-after", "24h"]);
    let stage = ServiceFixture::with_cluster(cluster, &options);
    let (address, bearer) = (stage.address(), format!("Bearer {}", admin_token()));
    let ask = |method: &str, path: &str, body: Value| -> TestResponse {
        send(&address, method, path, &[("authorization", &bearer)], Some(body))
    };
    for (id, workspace) in [("notes", "default"), ("plan", "team")] {
        let made = ask("POST", "/documents", json!({ "kind": "text", "id": id, "workspace": workspace }));
        assert_eq!(made.status, 201, "{made:?}");
        let mut ana = Ws::join(&address, &format!("{id}?token={}", admin_token())).await;
        ana.type_text("ours").await;
        ana.wait_for_echo().await;
        // Wait for the save, which could otherwise be mistaken for a change made by a rejected request.
        wait_for_snapshot(&stage.cluster, id, "ours");
        wait::until("a save has found the edit in the log", || {
            let shows =
                connect_to_owner(&stage.cluster, id).call(&["HGET", &format!("doc:{{{id}}}:meta"), "shows"]);
            shows.as_str().is_some_and(|shows| !shows.contains("update:"))
        });
    }
    ask("PATCH", "/documents/notes/sharing", json!({ "workspace": "write" }));
    ask("POST", "/documents", json!({ "kind": "text", "id": "gone" }));
    assert_eq!(ask("DELETE", "/documents/gone", json!({})).status, 204);
    let link = ask("POST", "/documents/notes/links", json!({ "role": "write" })).json();
    let path = format!("/documents/notes/links/{}", link["id"].as_str().unwrap());
    assert_eq!(ask("DELETE", &path, json!({})).status, 204);
    let revoked = link["address"].as_str().unwrap().split_once('#').unwrap().1.to_owned();
    wait::until("the background work is done", || {
        let keys = state(&stage).pop().unwrap();
        let exists = |key: &str| keys.as_array().unwrap().contains(&json!(key));
        ["docs:trash-clock", "docs:explicit-permissions"].into_iter().all(exists)
            && !exists("docs:revocations")
    });
    (stage, revoked)
}

#[tokio::test(flavor = "multi_thread")]
async fn forbidden_requests_return_errors_and_change_nothing() {
    let (stage, revoked) = setup().await;
    let members = [("Ben", "write"), ("Rita", "read")]
        .map(|(name, role)| TestUser::admin(&stage.service).add_member(name, role));
    let (address, before) = (stage.address(), state(&stage));
    let mut rows = Vec::new();
    for (what, token, message) in bad_tokens(&revoked) {
        rows.push(row(what, "GET /documents/notes", &token, None, 401, message));
        rows.push(row(what, "GET /documents/notes/events", &token, None, 401, message));
        rows.push(row(what, "DELETE /documents/notes", &token, None, 401, message));
    }
    rows.extend(insufficient_token_cases());
    rows.extend(insufficient_role_cases(&members));
    rows.extend(invalid_request_cases());
    println!("{} requests", rows.len());
    for RejectionCase { what, method, path, headers, body, status, message } in rows {
        let headers: Vec<(&str, &str)> =
            headers.iter().map(|(name, value)| (*name, value.as_str())).collect();
        let answer = send(&address, method, &path, &headers, body);
        assert_eq!(answer.status, status, "{what}: {method} {path}: {answer:?}");
        assert!(answer.error().contains(message), "{what}: {method} {path}: {answer:?}");
        assert!(!answer.head.to_lowercase().contains("access-control"), "{what}: {answer:?}");
        assert!(!answer.body.contains("eyJ"), "the response leaked a token: {what}: {answer:?}");
        assert_eq!(state(&stage), before, "{what}");
    }

    // WebSockets stay open for two seconds, so run them all concurrently.
    let tokens = bad_tokens(&revoked).into_iter().filter(|(_, token, _)| token.len() < 4_000);
    let mut sockets: Vec<(&str, &str, String, bool, u16, &str)> =
        tokens.map(|(what, token, message)| (what, "notes", token, false, 4401, message)).collect();
    let read = grants("document", "notes", "read");
    let team = grants("workspace", "team", "write");
    sockets.extend([
        ("another document", "plan", read.clone(), false, 4403, "does not grant access"),
        ("another workspace", "notes", team.clone(), false, 4403, "does not grant access"),
        ("no document in a workspace", "nothing", team, false, 4403, "does not grant access"),
        ("a reader types", "notes", read, true, 4403, "permission to edit"),
    ]);
    join_all(sockets.into_iter().map(|(what, id, token, types, code, message)| {
        let address = &address;
        async move {
            let mut ws = Ws::connect(address, &format!("{id}?token={token}")).await;
            if types {
                ws.send(&Message::Update(&append_text(&new_doc(), "mine")).encode()).await;
            }
            let closed = ws.wait_closed().await;
            assert!(closed.code == code && closed.reason.contains(message), "{what}: {closed:?}");
        }
    }))
    .await;
    assert_eq!(state(&stage), before);
    assert!(!stage.service.process().unwrap().log().contains("eyJ"), "a token leaked into the log");
}
