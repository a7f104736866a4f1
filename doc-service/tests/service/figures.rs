//! Pictures, ranges and charts that stand in texts: `docs/WRITING.md`.

use serde_json::{Value, json};

use crate::support::http::{Answer, send_text};
use crate::support::stage::Stage;
use crate::support::team::stage;
use crate::support::tokens::token;

/// The head of a picture of 16 by 16 pixels. The service reads no more.
const GIF: &str = "GIF89a\x10\0\x10\0\0\0\0;;;;";

fn ask(stage: &Stage, token: &str, request: &str, body: &str) -> Answer {
    let bearer = format!("Bearer {token}");
    send_text(&stage.address(), request.split_once(' ').unwrap(), &[("authorization", &bearer)], body)
}

#[test]
fn a_picture_has_the_rights_of_its_text_and_shares_its_fate() {
    let (stage, root) = stage(&[]);
    for id in ["plan", "other"] {
        root.does("POST /documents", json!({ "kind": "text", "id": id }));
    }
    let reader = token(json!({ "document": "plan", "role": "read" }));
    let add = |token: &str, body: &str| ask(&stage, token, "POST /documents/plan/pictures", body);
    assert_eq!(add(&reader, GIF).status, 403);
    assert_eq!(add(&root.token, "<svg/>").error(), "this file is no picture: use PNG, JPEG, GIF or WebP");
    assert_eq!(add(&root.token, "GIF89a\x7f\x7f\x7f\x7f\0\0\0;;;;").status, 413);
    let [shown, taken_out] = [GIF, &format!("{GIF};")]
        .map(|file| add(&root.token, file).json()["address"].as_str().unwrap().to_owned());
    root.does("POST /documents/plan/edits", json!([{ "do": "append", "text": format!("![]({shown})") }]));

    let read = |token: &str, id: &str, address: &str| {
        ask(&stage, token, &format!("GET /documents/{id}/{address}"), "")
    };
    let picture = read(&reader, "plan", &shown);
    assert!(picture.body == GIF && picture.head.contains("content-type: image/gif"), "{picture:?}");
    assert_eq!(read(&token(json!({ "document": "other", "role": "write" })), "plan", &shown).status, 403);
    assert_eq!(read(&root.token, "other", &shown).status, 404);

    let copy = root.does("POST /copies/plan", json!({}))["id"].as_str().unwrap().to_owned();
    assert_eq!([&shown, &taken_out].map(|address| read(&root.token, &copy, address).status), [200, 404]);

    root.does("DELETE /documents/plan", Value::Null);
    assert_eq!(read(&root.token, "plan", &shown).status, 404);
    root.does("POST /trash/plan/restore", Value::Null);
    assert_eq!(read(&root.token, "plan", &taken_out).status, 200);
}

#[test]
fn a_range_stays_with_its_cells_and_only_readers_of_the_sheet_see_it() {
    let (stage, root) = stage(&[]);
    root.does("POST /documents", json!({ "kind": "sheet", "id": "shop" }));
    root.does(
        "PUT /documents/shop/values/A1",
        json!({ "values": [["tea", 1.5], ["cake", "=B1*2"], ["x", 9]] }),
    );
    let edit = |command: Value| drop(root.does("POST /documents/shop/edits", json!([command])));
    let lasting =
        |range: &str| root.gets(&format!("/documents/shop/excerpts/{range}"))["lasting_range"].take();
    assert_eq!([lasting("Sheet1"), lasting("A:B")], ["Sheet1", "A:B"], "these grow with their content");
    let path = format!("/documents/shop/excerpts/{}?locale=de-DE", lasting("A1:B2").as_str().unwrap());
    let seen = || {
        let excerpt = root.gets(&path);
        let cells = excerpt["rows"].as_array().unwrap().iter().flat_map(|row| row.as_array().unwrap());
        let texts: Vec<_> = cells.map(|cell| cell["text"].as_str().unwrap()).collect();
        format!("{}: {}", excerpt["range"].as_str().unwrap(), texts.join(" "))
    };
    assert_eq!(seen(), "Sheet1!A1:B2: tea 1,5 cake 3");
    edit(json!({ "do": "insert", "range": "A1", "axis": "rows" }));
    edit(json!({ "do": "rename_sheet", "name": "Prices" }));
    edit(json!({ "do": "type", "at": "B2", "text": "4" }));
    assert_eq!(seen(), "Prices!A2:B3: tea 4 cake 8");
    assert_eq!(root.gets("/documents/shop/excerpts/A1:B101")["is_cut"], true);

    edit(json!({ "do": "insert_chart", "range": "A2:B3" }));
    let chart = root.gets("/documents/shop/charts")["charts"][0]["address"].as_str().unwrap().to_owned();
    let svg = root.gets(&chart).as_str().unwrap().to_owned();
    assert!(svg.starts_with("<svg width=\"") && svg.contains("cake"), "{svg}");
    let guest = token(json!({ "document": "plan", "role": "write" }));
    for path in [&path, &chart, "/documents/shop/charts"] {
        assert_eq!(ask(&stage, &guest, &format!("GET {path}"), "").status, 403);
    }

    edit(json!({ "do": "hide", "range": "A2", "axis": "rows" }));
    assert_eq!(seen(), "Prices!A2:B3: cake 8");
    edit(json!({ "do": "delete", "range": "A2:A3", "axis": "rows" }));
    assert_eq!(root.tries(&format!("GET {path}"), Value::Null).error(), "these cells were deleted");
    assert_eq!(root.tries(&format!("GET {chart}"), Value::Null).status, 409);
}
