//! Tests the router: how paths are matched, and which role each route requires
//! (`docs/decisions/one-router.md`).

use std::io::{Read, Write};
use std::net::TcpStream;

use rustidocs_runtime::testing::wait;
use serde_json::{Value, json};

use crate::support::fixture::ServiceFixture;
use crate::support::http::{request, send, send_text};
use crate::support::team::start_fixture;
use crate::support::tokens::token;

/// The operations below `/documents/{id}`, by the role that they require.
const REQUIRED_ROLES: [(&str, &str); 4] = [
    (
        "read",
        "copy_document draw_chart follow_events list_charts list_records list_references \
         list_roots list_tables mark_document_opened read_content read_data read_document \
         read_document_access read_excerpt read_picture read_values star_document unstar_document",
    ),
    ("comment", "change_comments list_comments"),
    (
        "write",
        "add_picture add_records convert_paste delete_records list_changes list_conflicts list_revisions \
         name_revision patch_data read_revision restore_revision revert_edits run_commands update_document \
         update_records upsert_records write_content write_values",
    ),
    (
        "admin",
        "create_link delete_document delete_picture list_links remove_roots revoke_link share_document \
         update_link update_sharing",
    ),
];

/// The operations that need no token.
const PUBLIC: [&str; 5] =
    ["check_health", "list_sign_in_methods", "read_openapi", "send_sign_in_link", "sign_in"];

#[test]
fn document_id_is_one_path_segment() {
    let stage = ServiceFixture::rustidocs();
    let get = |path: &str| request(&stage.service, "GET", path, None);
    for id in ["team", "team/plan", "team/content"] {
        let document = json!({ "kind": "text", "id": id, "content": format!("text of {id}") });
        assert_eq!(request(&stage.service, "POST", "/documents", Some(document)).status, 201);
    }

    assert_eq!(get("/api/v1/documents/team/plan").status, 404);
    assert_eq!(get("/api/v1/documents/team%2Fplan").json()["id"], "team/plan");
    assert_eq!(get("/api/v1/documents/team/content").body, "text of team");
    assert_eq!(get("/api/v1/documents/team%2Fcontent").json()["id"], "team/content");
    assert_eq!(get("/api/v1/documents/team%2Fcontent/content").body, "text of team/content");
}

#[test]
fn old_paths_have_no_aliases() {
    let stage = ServiceFixture::rustidocs();
    request(&stage.service, "POST", "/documents", Some(json!({ "kind": "sheet", "id": "shop" })));
    for path in [
        "/documents",
        "/documents/shop",
        "/openapi.json",
        "/api/v1/documents/shop/edits",
        "/api/v1/documents/shop/rows",
        "/api/v1/documents/shop/versions",
        "/api/v1/files",
        "/api/v1/links/shop",
        "/api/v1/sheets/shop",
    ] {
        let mut socket = TcpStream::connect(stage.address()).unwrap();
        socket.set_read_timeout(Some(wait::TIMEOUT)).unwrap();
        write!(socket, "GET {path} HTTP/1.0\r\nhost: {}\r\n\r\n", stage.address()).unwrap();
        let mut response = String::new();
        socket.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.0 404"), "{path}: {response}");
    }
}

#[test]
fn every_operation_requires_its_role() {
    let (stage, admin) = start_fixture(&[]);
    admin.request("POST /documents", json!({ "kind": "text", "id": "plan" }));
    let api = admin.get("/openapi.json");
    let outsider = token(json!({ "document": "other", "role": "admin" }));

    for (template, operations) in api["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let name = operation["operationId"].as_str().unwrap();
            let call = |id: &str, token: &str| {
                let path = template.replace("{id}", id).replace(['{', '}'], "");
                let bearer = format!("Bearer {token}");
                send_text(
                    &stage.address(),
                    (&method.to_uppercase(), &path),
                    &[("authorization", &bearer)],
                    "{}",
                )
            };
            assert_eq!(call("plan", "").status == 401, !PUBLIC.contains(&name), "{name}");
            if !template.starts_with("/api/v1/documents/{id}") {
                continue;
            }

            let existing = call("plan", &outsider);
            assert_eq!((existing.status, existing.body), (403, call("missing", &outsider).body), "{name}");
            if name == "request_access" {
                continue;
            }

            // Only members and administrators see who has access, and a preview needs the role of its change.
            if ["read_sharing", "preview_sharing"].contains(&name) {
                continue;
            }

            let level = REQUIRED_ROLES.iter().position(|(_, names)| names.split(' ').any(|it| it == name));
            let level = level.unwrap_or_else(|| panic!("add {name} to REQUIRED_ROLES"));
            let denial = format!("requires the {} role", REQUIRED_ROLES[level].0);
            let with_role = |role: &str| token(json!({ "everything": true, "role": role }));
            for (lower_role, _) in &REQUIRED_ROLES[..level] {
                let response = call("plan", &with_role(lower_role));
                assert!(response.status == 403 && response.body.contains(&denial), "{name}: {response:?}");
            }
            // A missing document keeps the request from changing anything.
            let response = call("missing", &with_role(REQUIRED_ROLES[level].0));
            assert!(![401, 403].contains(&response.status), "{name}: {response:?}");
        }
    }
}

#[test]
fn access_is_checked_again_after_the_body_has_arrived() {
    let (stage, admin) = start_fixture(&[]);
    let id = admin.create_text("Plan", "Monday");
    for (route, body) in [
        ("PATCH ", json!({ "title": "Mine" })),
        ("POST /commands", json!({ "commands": [{ "do": "append", "text": "!" }] })),
        ("POST /comments", json!({ "do": "add", "find": "Monday", "text": "Sure?" })),
        ("POST /links", json!({ "role": "write" })),
        ("POST /pastes", json!("<b>bold</b>")),
        ("POST /pictures?name=a.txt", json!("text")),
        ("POST /revisions", json!({ "name": "Mine" })),
        ("PUT /content?as=text", json!("Friday")),
    ] {
        let manager = admin.add_member("Ben", "admin");
        let (method, resource) = route.split_once(' ').unwrap();
        let body = body.to_string();
        let mut socket = TcpStream::connect(stage.address()).unwrap();
        socket.set_read_timeout(Some(wait::TIMEOUT)).unwrap();
        let head = format!(
            "{method} /api/v1/documents/{id}{resource} HTTP/1.1\r\nhost: {}\r\nauthorization: Bearer {}\r\n\
             connection: close\r\nexpect: 100-continue\r\ncontent-type: application/json\r\n\
             content-length: {}\r\n\r\n",
            stage.address(),
            manager.token,
            body.len()
        );
        socket.write_all(head.as_bytes()).unwrap();
        // The service asks for the body once the first check has passed.
        let mut interim = [0; 25];
        socket.read_exact(&mut interim).unwrap();
        assert_eq!(&interim, b"HTTP/1.1 100 Continue\r\n\r\n", "{route}");

        admin.request(&format!("DELETE /members/{}", manager.id), Value::Null);
        socket.write_all(body.as_bytes()).unwrap();
        let mut response = String::new();
        socket.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.1 401"), "{route}: {response}");
    }
}

#[test]
fn addresses_in_documents_and_share_links_have_no_prefix() {
    let (stage, admin) = start_fixture(&[]);
    admin.request(
        "POST /documents",
        json!({ "kind": "sheet", "id": "team/shop", "content": "tea,42\ncake,7\n" }),
    );
    let insert_chart = json!({ "commands": [{ "do": "insert_chart", "range": "A1:B2" }] });
    admin.request("POST /documents/team%2Fshop/commands", insert_chart);
    let chart = admin.get("/documents/team%2Fshop/charts")["data"][0]["address"].take();
    let chart = chart.as_str().unwrap();
    assert!(chart.starts_with("/documents/team%2Fshop/charts/"), "{chart}");

    let text = format!("![cells](/documents/team%2Fshop/values/A1:B1)\n\n![chart]({chart})\n");
    admin.request("POST /documents", json!({ "kind": "text", "id": "team/plan", "content": text }));
    let html = admin.get("/documents/team%2Fplan/content?as=html");
    assert!(html.as_str().unwrap().contains(">42<"), "{html}");
    assert!(admin.get(chart).as_str().unwrap().contains("<svg"));

    let link = admin.request("POST /documents/team%2Fplan/links", json!({ "role": "read" }));
    let (page, _token) = link["address"].as_str().unwrap().split_once('#').unwrap();
    assert_eq!(page, "/d/team/plan");
    assert_eq!(request(&stage.service, "GET", page, None).status, 200);
}

#[test]
fn session_cookies_cover_the_service_but_not_other_apps_on_its_host() {
    let (stage, admin) = start_fixture(&[]);
    let origin = format!("http://{}", stage.address());
    for (name, prefix, path) in
        [("Ana", "", "/"), ("Ben", "/docs/", "/docs"), ("Eve", "/a;Domain=b", "/a%3BDomain=b")]
    {
        let (_, invitation) = admin.invite(name, "write");
        let headers = [("origin", origin.as_str()), ("x-forwarded-prefix", prefix)];
        let response =
            send(&stage.address(), "POST", "/session", &headers, Some(json!({ "invitation": invitation })));
        assert_eq!(response.head.matches(&format!("; Path={path};")).count(), 2, "{response:?}");
    }
}
