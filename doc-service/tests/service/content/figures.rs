//! Tests images, ranges and charts embedded in documents (`docs/using/documents.md`).

use serde_json::{Value, json};

use crate::support::fixture::ServiceFixture;
use crate::support::http::{TestResponse, send_text};
use crate::support::team::start_fixture;
use crate::support::tokens::token;

/// The header of a 16x16 image. The service only reads the header.
const GIF: &str = "GIF89a\x10\0\x10\0\0\0\0;;;;";

fn send_request(stage: &ServiceFixture, token: &str, request: &str, body: &str) -> TestResponse {
    let bearer = format!("Bearer {token}");
    send_text(&stage.address(), request.split_once(' ').unwrap(), &[("authorization", &bearer)], body)
}

#[test]
fn image_has_the_same_permissions_and_lifetime_as_its_document() {
    let (stage, root) = start_fixture(&[]);
    for id in ["plan", "other"] {
        root.request("POST /documents", json!({ "kind": "text", "id": id }));
    }
    let reader = token(json!({ "document": "plan", "role": "read" }));
    let add = |token: &str, body: &str| send_request(&stage, token, "POST /documents/plan/pictures", body);
    assert_eq!(add(&reader, GIF).status, 403);
    assert_eq!(add(&root.token, "<svg/>").error(), "unsupported image type: use PNG, JPEG, GIF or WebP");
    assert_eq!(add(&root.token, "GIF89a\x7f\x7f\x7f\x7f\0\0\0;;;;").status, 413);
    let [shown, taken_out] = [GIF, &format!("{GIF};")]
        .map(|file| add(&root.token, file).json()["address"].as_str().unwrap().to_owned());
    root.request(
        "POST /documents/plan/commands",
        json!({ "commands": [{ "do": "append", "text": format!("![]({shown})") }] }),
    );

    let read = |token: &str, id: &str, address: &str| {
        send_request(&stage, token, &format!("GET /documents/{id}/{address}"), "")
    };
    let picture = read(&reader, "plan", &shown);
    assert!(picture.body == GIF && picture.head.contains("content-type: image/gif"), "{picture:?}");
    assert_eq!(read(&token(json!({ "document": "other", "role": "write" })), "plan", &shown).status, 403);
    assert_eq!(read(&root.token, "other", &shown).status, 404);
    assert!(picture.head.contains("vary: authorization, cookie"), "{picture:?}");
    let unused = add(&root.token, &format!("{GIF};;")).json()["address"].as_str().unwrap().to_owned();
    assert_eq!([&reader, &root.token].map(|token| read(token, "plan", &unused).status), [404, 200]);
    root.request(&format!("DELETE /documents/plan/{unused}"), Value::Null);
    assert_eq!(read(&root.token, "plan", &unused).status, 404);

    let copy = root.request("POST /documents/plan/copies", json!({}))["id"].as_str().unwrap().to_owned();
    assert_eq!([&shown, &taken_out].map(|address| read(&root.token, &copy, address).status), [200, 404]);

    root.request("DELETE /documents/plan", Value::Null);
    assert_eq!(read(&root.token, "plan", &shown).status, 404);
    root.request("POST /trash/plan/restore", Value::Null);
    assert_eq!(read(&root.token, "plan", &taken_out).status, 200);
}

#[test]
fn attachments_are_downloads_and_follow_pasted_text() {
    let (stage, root) = start_fixture(&[]);
    let [plan, other] = ["Plan", "Other"].map(|title| root.create_text(title, "\n"));
    let upload = |name: &str, body| {
        send_request(&stage, &root.token, &format!("POST /documents/{plan}/pictures{name}"), body)
    };
    for (name, body) in [("?name=a.png", "<script>"), ("?name=a.pdf", ""), ("?name=", "a")] {
        assert_eq!(upload(name, body).status, 400, "{name}");
    }
    let [page, image] = [("?name=../a%20b.html", "<script>"), ("", GIF)]
        .map(|(name, body)| upload(name, body).json()["address"].as_str().unwrap().to_owned());
    let read = |token: &str, id: &str| {
        let name = page.replace('/', "%2F");
        send_request(&stage, token, &format!("GET /documents/{id}/pictures/{name}"), "")
    };
    let reader = root.create_link(&plan, json!({ "role": "read" }));
    assert_eq!(read(&reader.token, &plan).status, 404);
    let text = format!("[a]({page}) ![]({image}) ![[gone.png]]");
    root.append(&plan, &text);
    let file = read(&reader.token, &plan);
    for header in ["application/octet-stream", "disposition: attachment", "a%20b.html", "nosniff"] {
        assert!(file.head.contains(header), "{file:?}");
    }

    let paste = |token: &str| {
        send_request(&stage, token, &format!("POST /documents/{other}/pastes?from={plan}"), &text)
    };
    assert_eq!(paste(&root.create_link(&other, json!({ "role": "write" })).token).status, 403);
    assert_eq!(paste(&root.token).json(), json!({ "markdown": null, "not_kept": { "pictures": 1 } }));
    assert_eq!(root.get(&format!("/documents/{other}/{image}")), GIF);
    let copy = root.request(&format!("POST /documents/{plan}/copies"), json!({}));
    for id in [&other, copy["id"].as_str().unwrap()] {
        assert_eq!(read(&root.token, id).body, "<script>");
    }
}

#[test]
fn embedded_range_stays_up_to_date_and_requires_spreadsheet_access() {
    let (stage, root) = start_fixture(&[]);
    root.request("POST /documents", json!({ "kind": "sheet", "id": "shop" }));
    root.request(
        "PUT /documents/shop/values/A1",
        json!({ "values": [["tea", 1.5], ["cake", 3], ["pie", "=3*3"]] }),
    );
    let edit = |command: Value| {
        drop(root.request("POST /documents/shop/commands", json!({ "commands": [command] })))
    };
    let seen = |range: &str| {
        let excerpt = root.get(&format!("/documents/shop/excerpts/{range}?locale=de-DE"));
        let cells = excerpt["rows"].as_array().unwrap().iter().flat_map(|row| row.as_array().unwrap());
        let texts: Vec<_> = cells.map(|cell| cell["text"].as_str().unwrap()).collect();
        texts.join(" ").trim().to_owned()
    };
    edit(json!({ "do": "define_name", "name": "Prices", "formula": "=Sheet1!$A$1:$B$3" }));
    edit(
        json!({ "do": "sort", "range": "A1:B3", "by": [{ "column": "A", "descending": false }], "header": false }),
    );
    let all = "cake 3 pie 9 tea 1,5";
    assert_eq!(["A1:B3", "Prices", "Sheet1"].map(seen), [all; 3], "sorting should not drop rows");
    edit(json!({ "do": "insert", "range": "A1", "axis": "rows" }));
    assert_eq!(["A1:B3", "Prices", "Sheet1"].map(seen), ["cake 3 pie 9", all, all]);
    assert_eq!(root.get("/documents/shop/excerpts/A1:B101")["is_cut"], true);

    edit(json!({ "do": "insert_chart", "range": "A2:B4" }));
    let chart = root.get("/documents/shop/charts")["data"][0]["address"].as_str().unwrap().to_owned();
    let svg = root.get(&chart).as_str().unwrap().to_owned();
    assert!(svg.starts_with("<svg width=\"") && svg.contains("cake"), "{svg}");
    let guest = token(json!({ "document": "plan", "role": "write" }));
    for path in ["/documents/shop/excerpts/A1", &chart, "/documents/shop/charts"] {
        assert_eq!(send_request(&stage, &guest, &format!("GET {path}"), "").status, 403);
    }

    edit(json!({ "do": "hide", "range": "A2", "axis": "rows" }));
    assert_eq!(seen("Prices"), "pie 9 tea 1,5");
    edit(json!({ "do": "delete", "range": "A2:A4", "axis": "rows" }));
    assert_eq!(root.try_request("GET /documents/shop/excerpts/Prices", Value::Null).status, 404);
    assert_eq!(root.try_request(&format!("GET {chart}"), Value::Null).status, 409);
}
