//! Everything that a service with tokens refuses, in one table. Each row checks the error, and that no
//! document and no link has changed.

use futures_util::future::join_all;
use rustidocs_runtime::testing::{Cluster, wait};
use serde_json::{Value, json};
use shared::protocol::Message;

use crate::support::http::{Answer, send};
use crate::support::resp::wait_snapshot;
use crate::support::stage::Stage;
use crate::support::team::{User, objects};
use crate::support::tokens::{SECRET, after_s, by_key, by_secret, forged, keys, pem, token};
use crate::support::ws::{Ws, new_doc, typed};

/// A request that is refused.
struct Row {
    what: &'static str,
    method: &'static str,
    path: String,
    headers: Vec<(&'static str, String)>,
    body: Option<Value>,
    status: u16,
    words: &'static str,
}

fn row(
    what: &'static str,
    request: &str,
    token: &str,
    body: Option<Value>,
    status: u16,
    words: &'static str,
) -> Row {
    let (method, path) = request.split_once(' ').unwrap();
    let method =
        ["GET", "POST", "PUT", "PATCH", "DELETE"].into_iter().find(|known| *known == method).unwrap();
    let headers = vec![("authorization", format!("Bearer {token}"))];
    Row { what, method, path: path.to_owned(), headers, body, status, words }
}

fn claims(scope: &str, name: &str, role: &str) -> Value {
    json!({ scope: name, "role": role })
}

fn grants(scope: &str, name: &str, role: &str) -> String {
    token(claims(scope, name, role))
}

fn admin() -> String {
    token(json!({ "everything": true, "role": "admin" }))
}

/// Tokens that are no tokens, for a document that exists.
fn bad_tokens(revoked: &str) -> Vec<(&'static str, String, &'static str)> {
    let all = || json!({ "everything": true, "role": "admin" });
    let with = |name: &str, value: Value| {
        let mut claims = all();
        claims[name] = value;
        token(claims)
    };
    let good = admin();
    let (message, signature) = good.rsplit_once('.').unwrap();
    let reader = grants("document", "notes", "read");
    let (head, _) = message.split_once('.').unwrap();
    let (_, reader_signature) = reader.rsplit_once('.').unwrap();
    let admins_claims = message.split_once('.').unwrap().1;
    vec![
        ("no token", String::new(), "needs a token"),
        ("a word", "secret".into(), "damaged"),
        ("half a token", message.to_owned(), "damaged"),
        ("no signature", format!("{message}."), "signature"),
        ("half a signature", format!("{message}.{}", &signature[..20]), "signature"),
        ("claims of another token", format!("{head}.{admins_claims}.{reader_signature}"), "signature"),
        ("a long token", "x".repeat(5_000), "damaged"),
        ("alg none", forged(json!({ "alg": "none" }), all(), |_| Vec::new()), "not signed"),
        ("alg None", forged(json!({ "alg": "None" }), all(), |_| Vec::new()), "not signed"),
        ("no alg", forged(json!({ "typ": "JWT" }), all(), by_secret(SECRET)), "not signed"),
        ("HS512", forged(json!({ "alg": "HS512" }), all(), by_secret(SECRET)), "not signed"),
        ("RS256", forged(json!({ "alg": "RS256" }), all(), by_secret(SECRET)), "not signed"),
        ("another secret", forged(json!({ "alg": "HS256" }), all(), by_secret("guess")), "signature"),
        (
            "the public key as secret",
            forged(json!({ "alg": "HS256" }), all(), by_secret(&pem())),
            "signature",
        ),
        ("a secret as EdDSA", forged(json!({ "alg": "EdDSA" }), all(), by_secret(SECRET)), "signature"),
        ("another private key", forged(json!({ "alg": "EdDSA" }), all(), by_key(8)), "signature"),
        (
            "an unknown crit",
            forged(json!({ "alg": "HS256", "crit": ["x"] }), all(), by_secret(SECRET)),
            "damaged",
        ),
        ("its time is over", with("exp", json!(after_s(-1))), "has expired"),
        ("its time comes later", with("nbf", json!(after_s(3_600))), "not valid yet"),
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

/// Valid tokens for something else, or with a lower role.
fn too_little() -> Vec<Row> {
    let (read, write) = (grants("document", "notes", "read"), grants("document", "notes", "write"));
    let notes_admin = grants("document", "notes", "admin");
    let (team_read, team) = (grants("workspace", "team", "read"), grants("workspace", "team", "write"));
    let team_admin = grants("workspace", "team", "admin");
    let text = |id: &str| Some(json!({ "kind": "text", "id": id }));
    let title = Some(json!({ "title": "Mine" }));
    let link = Some(json!({ "role": "admin" }));
    let writer = token(json!({ "everything": true, "role": "write" }));
    let hook = Some(json!({ "url": "http://127.0.0.1:1/hook" }));
    let not_for_this = "not for this";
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
        row("the role elsewhere", "GET /access?document=plan", &read, None, 403, not_for_this),
        row("the role in the list", "GET /access", &read, None, 403, not_for_this),
        row("a reader renames", "PATCH /documents/notes", &read, title.clone(), 403, "role write"),
        row("a writer renames another", "PATCH /documents/plan", &write, title, 403, not_for_this),
        row("a reader deletes", "DELETE /documents/notes", &read, None, 403, "role admin"),
        row("a writer deletes", "DELETE /documents/notes", &write, None, 403, "role admin"),
        row("an admin deletes another", "DELETE /documents/plan", &notes_admin, None, 403, not_for_this),
        row("a reader creates", "POST /documents", &team_read, text("new"), 403, "role write"),
        row("a writer creates another", "POST /documents", &write, text("new"), 403, not_for_this),
        row("a workspace takes an id", "POST /documents", &team_admin, text("new"), 403, "chooses the id"),
        row(
            "a writer creates elsewhere",
            "POST /documents",
            &team,
            Some(json!({ "kind": "text", "workspace": "default" })),
            403,
            not_for_this,
        ),
        row("a writer lists links", "GET /links/notes", &write, None, 403, "role admin"),
        row("a writer makes a link", "POST /links/notes", &write, link.clone(), 403, "role admin"),
        row("a writer changes a link", "PATCH /links/notes?link=x", &write, link.clone(), 403, "role admin"),
        row("a writer revokes a link", "DELETE /links/notes?link=x", &write, None, 403, "role admin"),
        row("a link to another document", "POST /links/plan", &notes_admin, link.clone(), 403, not_for_this),
        row("a link to another workspace", "POST /links/notes", &team_admin, link, 403, not_for_this),
        row("events of another", "GET /documents/plan/events", &read, None, 403, not_for_this),
        row("webhooks of a workspace", "GET /webhooks", &team_admin, None, 403, not_for_this),
        row("a webhook of a workspace", "POST /webhooks", &team_admin, hook.clone(), 403, not_for_this),
        row("a writer adds a webhook", "POST /webhooks", &writer, hook, 403, "role admin"),
        row("a writer removes a webhook", "DELETE /webhooks/x", &writer, None, 403, "role admin"),
        row("counters for a document", "GET /metrics", &notes_admin, None, 403, not_for_this),
        row("counters for a workspace", "GET /metrics", &team_admin, None, 403, not_for_this),
        row("machines for a writer", "GET /cluster", &writer, None, 403, "role admin"),
        row("counters for a writer", "GET /metrics", &writer, None, 403, "role admin"),
    ]
}

/// Requests about versions, the trash and the team. Ben is a member who may write, and Rita one who may read.
fn beyond_the_role([ben, rita]: &[User; 2]) -> Vec<Row> {
    let (read, write) = (grants("document", "notes", "read"), grants("document", "notes", "write"));
    let (owner, root) = (grants("document", "notes", "admin"), admin());
    let (name, person) = (json!({ "name": "x" }), json!({ "name": "x", "role": "admin" }));
    let (mine, since) = (json!({ "owner": ben.id }), json!({ "author": {}, "since": 0 }));
    let (own, other) = (format!("/members/{}", ben.id), format!("/members/{}", rita.id));
    let (elsewhere, null) = ("not for this", Value::Null);
    let mut rows = Vec::new();
    let mut add = |request: &str, body: &Value, refusals: &[(&String, u16, &'static str)]| {
        let body = Some(body.clone()).filter(|body| !body.is_null());
        rows.push(row("without a token", request, "", body.clone(), 401, "needs a token"));
        rows.extend(refusals.iter().map(|(token, status, words)| {
            row("beyond the role", request, token, body.clone(), *status, words)
        }));
    };
    for (request, body) in [
        ("GET /documents/notes/versions", &null),
        ("POST /documents/notes/versions", &name),
        ("GET /documents/notes/versions/current", &null),
        ("GET /documents/notes/versions/current/changes", &null),
        ("POST /documents/notes/versions/1-0/restore", &null),
        ("POST /documents/notes/revert", &since),
    ] {
        add(request, body, &[(&read, 403, "role write"), (&rita.token, 403, "role write")]);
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
    ] {
        add(&request, body, &[(&ben.token, 403, "role admin"), (&owner, 403, elsewhere)]);
    }
    add("GET /trash", &null, &[]);
    add("GET /members", &null, &[(&owner, 403, elsewhere)]);
    add("GET /audit", &null, &[(&ben.token, 403, elsewhere), (&owner, 403, elsewhere)]);
    add("PUT /sharing/notes", &mine, &[(&ben.token, 403, "role admin"), (&owner, 403, elsewhere)]);
    add("PUT /sharing/notes", &json!({ "owner": "x" }), &[(&root, 400, "no member")]);
    add("DELETE /session", &null, &[(&root, 409, "no session")]);
    add("POST /copies/notes", &json!({}), &[(&rita.token, 403, "role write"), (&write, 403, elsewhere)]);
    for request in ["PUT /stars/plan", "DELETE /stars/plan", "PUT /recent/plan"] {
        add(request, &null, &[(&ben.token, 403, elsewhere), (&owner, 403, elsewhere)]);
    }
    rows
}

/// Requests that mean nothing, and pages that may not ask.
fn strange() -> Vec<Row> {
    let link = |json: Value| Some(json);
    let from = |what, request: &str, header: &'static str, value: &str, words| {
        let mut row = row(what, request, &admin(), Some(json!({ "kind": "text" })), 403, words);
        row.headers.push((header, value.to_owned()));
        row
    };
    let mut rows = vec![
        row(
            "an unknown role",
            "POST /links/notes",
            &admin(),
            link(json!({ "role": "owner" })),
            400,
            "a role is",
        ),
        row(
            "a time without an end",
            "POST /links/notes",
            &admin(),
            link(json!({ "role": "read", "expires": "soon" })),
            400,
            "a time is",
        ),
        row(
            "a name of two lines",
            "POST /links/notes",
            &admin(),
            link(json!({ "role": "read", "name": "a\nb" })),
            400,
            "a name is",
        ),
        row(
            "an unknown field",
            "POST /links/notes",
            &admin(),
            link(json!({ "role": "read", "until": "7d" })),
            400,
            "until",
        ),
        row(
            "a link to nothing",
            "POST /links/nothing",
            &admin(),
            link(json!({ "role": "read" })),
            404,
            "no document",
        ),
        row("no such link", "DELETE /links/notes?link=x", &admin(), None, 404, "no such link"),
        row(
            "no such link to change",
            "PATCH /links/notes?link=x",
            &admin(),
            link(json!({ "role": "read" })),
            404,
            "no such link",
        ),
        from("another origin reads", "GET /documents/notes", "origin", "https://evil.example", "pages of"),
        from("another origin writes", "POST /documents", "origin", "https://evil.example", "pages of"),
        from("another port writes", "POST /documents", "origin", "http://127.0.0.1:1", "pages of"),
        from("no origin", "POST /documents", "origin", "null", "pages of"),
        from("a picture elsewhere", "GET /documents/notes", "sec-fetch-site", "cross-site", "another origin"),
    ];
    let mut preflight =
        from("another origin asks first", "GET /documents", "origin", "https://evil.example", "pages of");
    preflight.method = "OPTIONS";
    preflight.headers.push(("access-control-request-method", "DELETE".into()));
    rows.push(preflight);
    let mut query = row("a token in the address", "GET /documents/notes", "", None, 401, "needs a token");
    query.path = format!("/documents/notes?token={}", admin());
    rows.push(query);
    let mut basic = row("a password", "GET /documents/notes", "", None, 401, "needs a token");
    basic.headers = vec![("authorization", "Basic YW5hOnNlY3JldA==".into())];
    rows.push(basic);
    rows
}

/// Everything that could have changed: texts, titles, lists, links, and the names of all keys.
fn state(stage: &Stage) -> Vec<Value> {
    let (address, bearer) = (stage.address(), format!("Bearer {}", admin()));
    let read = |path: &str| send(&address, "GET", path, &[("authorization", &bearer)], None).json();
    let mut state: Vec<Value> =
        ["/documents", "/documents?workspace=team", "/documents/notes", "/documents/plan"]
            .into_iter()
            .chain(["/links/notes", "/links/plan", "/members", "/trash"])
            .map(read)
            .collect();
    let mut keys: Vec<String> = Vec::new();
    for node in 0..3 {
        let names = stage.cluster.node(node).wire().call(&["KEYS", "doc*"]).into_elements().unwrap();
        keys.extend(names.iter().filter_map(|name| name.as_str()).map(str::to_owned));
    }
    // Reading is in the audit log, and history moves to the object store.
    keys.retain(|key| !key.ends_with(":lease") && !key.ends_with(":history") && !key.contains("audit"));
    keys.sort();
    state.push(json!(keys));
    state
}

/// Starts a service with two documents. Returns the token of a revoked link, too.
async fn stage() -> (Stage, String) {
    let cluster = Cluster::ours(3, 0);
    let keys = keys(cluster.folder().path());
    let mut options: Vec<&str> = keys.iter().map(String::as_str).collect();
    let objects = objects(cluster.folder().path());
    options.extend(["--objects", &objects, "--allow-origin", "https://app.example", "--save-every", "50ms"]);
    let stage = Stage::on(cluster, &options);
    let (address, bearer) = (stage.address(), format!("Bearer {}", admin()));
    let ask = |method: &str, path: &str, body: Value| -> Answer {
        send(&address, method, path, &[("authorization", &bearer)], Some(body))
    };
    for (id, workspace) in [("notes", "default"), ("plan", "team")] {
        let made = ask("POST", "/documents", json!({ "kind": "text", "id": id, "workspace": workspace }));
        assert_eq!(made.status, 201, "{made:?}");
        let mut ana = Ws::join(&address, &format!("{id}?token={}", admin())).await;
        ana.type_in("ours").await;
        ana.seen().await;
        // A late save would look like a change by a refused request.
        wait_snapshot(&stage.cluster, id, "ours");
    }
    ask("POST", "/documents", json!({ "kind": "text", "id": "gone" }));
    assert_eq!(ask("DELETE", "/documents/gone", json!({})).status, 204);
    let link = ask("POST", "/links/notes", json!({ "role": "admin" })).json();
    let path = format!("/links/notes?link={}", link["id"].as_str().unwrap());
    assert_eq!(ask("DELETE", &path, json!({})).status, 204);
    let revoked = link["address"].as_str().unwrap().split_once('#').unwrap().1.to_owned();
    wait::until("everything is saved", || {
        let before = state(&stage);
        std::thread::sleep(std::time::Duration::from_millis(200));
        state(&stage) == before
    });
    (stage, revoked)
}

#[tokio::test(flavor = "multi_thread")]
async fn what_nobody_may_do_is_refused_in_words_and_changes_nothing() {
    let (stage, revoked) = stage().await;
    let members = [("Ben", "write"), ("Rita", "read")]
        .map(|(name, role)| User::admin(&stage.service).welcomes(name, role));
    let (address, before) = (stage.address(), state(&stage));
    let mut rows = Vec::new();
    for (what, token, words) in bad_tokens(&revoked) {
        rows.push(row(what, "GET /documents/notes", &token, None, 401, words));
        rows.push(row(what, "GET /documents/notes/events", &token, None, 401, words));
        rows.push(row(what, "DELETE /documents/notes", &token, None, 401, words));
    }
    rows.extend(too_little());
    rows.extend(beyond_the_role(&members));
    rows.extend(strange());
    println!("{} requests", rows.len());
    for Row { what, method, path, headers, body, status, words } in rows {
        let headers: Vec<(&str, &str)> =
            headers.iter().map(|(name, value)| (*name, value.as_str())).collect();
        let answer = send(&address, method, &path, &headers, body);
        assert_eq!(answer.status, status, "{what}: {method} {path}: {answer:?}");
        assert!(answer.error().contains(words), "{what}: {method} {path}: {answer:?}");
        assert!(!answer.head.to_lowercase().contains("access-control"), "{what}: {answer:?}");
        assert!(!answer.body.contains("eyJ"), "a token in the answer: {what}: {answer:?}");
        assert_eq!(state(&stage), before, "{what}");
    }

    // WebSockets. They stay open for two seconds, so all of them run at the same time.
    let tokens = bad_tokens(&revoked).into_iter().filter(|(_, token, _)| token.len() < 4_000);
    let mut sockets: Vec<(&str, &str, String, bool, u16, &str)> =
        tokens.map(|(what, token, words)| (what, "notes", token, false, 4401, words)).collect();
    let read = grants("document", "notes", "read");
    let team = grants("workspace", "team", "write");
    sockets.extend([
        ("another document", "plan", read.clone(), false, 4403, "not for this"),
        ("another workspace", "notes", team.clone(), false, 4403, "not for this"),
        ("no document in a workspace", "nothing", team, false, 4403, "not for this"),
        ("a reader types", "notes", read, true, 4403, "read-only"),
    ]);
    join_all(sockets.into_iter().map(|(what, id, token, types, code, words)| {
        let address = &address;
        async move {
            let mut ws = Ws::connect(address, &format!("{id}?token={token}")).await;
            if types {
                ws.send(&Message::Update(&typed(&new_doc(), "mine")).encode()).await;
            }
            let closed = ws.wait_closed().await;
            assert!(closed.code == code && closed.reason.contains(words), "{what}: {closed:?}");
        }
    }))
    .await;
    assert_eq!(state(&stage), before);
    assert!(!stage.service.process().unwrap().log().contains("eyJ"), "a token in the log");
}
