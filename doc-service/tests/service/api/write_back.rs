//! Tests that whatever a client reads, it can write back unchanged (`docs/building/api-conventions.md`).

use serde_json::{Value, json};

use super::{etag, put, read, setup, values, write};
use crate::support::http::request;
use crate::support::team::start_fixture;

#[test]
fn unchanged_fields_of_a_file_keep_their_cells() {
    let stage = setup();
    let service = &stage.service;
    let rows = json!([[1.234, "1,5"], [2.125, "007"]]);
    write(service, "shop/values/A1", &[], json!({ "values": rows, "raw": true }));
    let total = write(service, "shop/values/A3", &[], json!({ "values": [["=A1*2"]] }));

    for (format, media_type) in [("csv", "text/csv"), ("tsv", "text/tab-separated-values")] {
        let file = read(service, &format!("shop/content?as={format}")).body;
        put(service, "shop/content", media_type, &file);
        assert_eq!(etag(&read(service, "shop/values/A1")), etag(&total), "{format}");
    }

    put(service, "shop/content", "text/csv", "1.235,\"1,5\"\n2.125,007\n");
    assert_eq!(values(service, "Sheet1"), json!([[1.235, "1,5"], [2.125, "007"]]));
    put(service, "shop/content", "text/csv", "1.235,\"1,5\"\n");
    assert_eq!(values(service, "Sheet1"), json!([[1.235, "1,5"]]));
}

#[test]
fn codes_in_an_uploaded_file_stay_text() {
    let stage = setup();
    let service = &stage.service;
    let file = "Zip,Version,Sold\n01292,1.10,1\n82226,1.2,2\n=1+2,=1+2,3\n";
    put(service, "shop/content", "text/csv", file);
    assert_eq!(
        values(service, "A2:C4"),
        json!([["01292", "1.10", 1], ["82226", "1.2", 2], ["=1+2", "=1+2", 3]])
    );

    // Only the unchanged rows show that the new row has codes.
    put(service, "shop/content", "text/csv", &format!("{file}90210,1.20,4\n"));
    assert_eq!(values(service, "A5:C5"), json!([["90210", "1.20", 4]]));
}

#[test]
fn uploaded_version_keeps_its_digits_in_a_column_of_numbers() {
    let stage = setup();
    put(&stage.service, "shop/content", "text/csv", "Version,Sold\n1.2,5\n");
    put(&stage.service, "shop/content", "text/csv", "Version,Sold\n1.2,5\n1.10,6\n");
    assert_eq!(values(&stage.service, "A2:A3"), json!([[1.2], ["1.10"]]));
}

#[test]
fn uploaded_fields_follow_the_types_of_their_columns() {
    let stage = setup();
    let service = &stage.service;
    write(service, "shop/values/A1", &[], json!({ "values": [["Zip", "Note"], [82226, "tea"]] }));
    let format = json!({ "do": "format", "range": "B1:B9", "style": { "number_format": "@" } });
    write(service, "shop/commands", &[], json!({ "commands": [format] }));

    put(service, "shop/content", "text/csv", "Zip,Note\n82226,1.10\n90210,007\n10115,=1+2\n");
    assert_eq!(values(service, "A2:B4"), json!([[82226, "1.10"], [90210, "007"], [10115, "=1+2"]]));
}

#[test]
fn text_that_was_read_as_a_result_does_not_become_a_formula() {
    let stage = setup();
    let moved = |raw| json!({ "values": [["=1+1"]], "as": "computed", "raw": raw });
    assert_eq!(write(&stage.service, "shop/values/A1", &[], moved(false)).status, 422);
    write(&stage.service, "shop/values/A1", &[], moved(true));
    assert_eq!(values(&stage.service, "A1"), json!([["=1+1"]]));
}

#[test]
fn writing_back_content_changes_nothing() {
    let stage = setup();
    let service = &stage.service;
    let run = |commands: Value| write(service, "shop/commands", &[], json!({ "commands": commands }));
    let rows = json!([
        ["Code", "Net", "Gross", "Due"],
        ["'007", "$1.567", "=B2*1.2", "2026-02-14"],
        ["'=1+1", "=1+1", "=B3*1.2", null],
        ["'TRUE", 3, "=B4*1.2", "'2026-02-14"],
    ]);
    let created = run(json!([
        { "do": "add_sheet", "name": "Last year" },
        { "do": "set_values", "sheet": "Last year", "range": "A1", "values": rows },
        { "do": "insert_chart", "range": "'Last year'!A1:B4" },
        { "do": "define_name", "sheet": "Last year", "name": "Nets", "formula": "=B2:B4" },
    ]));
    assert_eq!(created.status, 200, "{created:?}");
    let send = |method: &str, path: &str, body: Value| {
        let answer = request(service, method, &format!("/documents/shop/{path}"), Some(body.clone()));
        assert_eq!(answer.status, 200, "{method} {path} {body}: {answer:?}");
        answer
    };
    let assert_unchanged = |method: &str, path: &str, body: Value| {
        assert_eq!(etag(&send(method, path, body.clone())), etag(&created), "{method} {path} {body}");
    };

    for rendering in ["computed", "shown", "formulas", "explained"] {
        let mut cells = read(service, &format!("shop/values/Last%20year?as={rendering}")).json();
        assert_unchanged("PUT", "values/Last%20year", cells.clone());
        cells["do"] = "set_values".into();
        assert_unchanged("POST", "commands", json!({ "commands": [cells] }));

        let table = "tables/Last%20year/records";
        let records = read(service, &format!("shop/{table}?as={rendering}")).json()["data"].take();
        assert_eq!(records.as_array().unwrap().len(), 3);
        assert_unchanged("PATCH", table, json!({ "records": records, "as": rendering }));
        if rendering == "computed" {
            assert_unchanged("PATCH", table, json!({ "records": records }));
            assert_unchanged("PUT", table, json!({ "records": records, "key": ["Code"] }));
        }
    }

    let structure =
        || [read(service, "shop/charts").json(), read(service, "shop/tables").json()["names"].take()];
    let before = structure();
    let chart = &before[0]["data"][0];
    let commands = json!([
        { "do": "change_chart", "chart": chart["id"], "sheet": chart["sheet"], "kind": chart["kind"], "title": chart["title"] },
        { "do": "define_name", "name": "Nets", "formula": before[1]["Nets"] },
    ]);
    send("POST", "commands", json!({ "commands": commands }));
    assert_eq!(structure(), before);
}

#[test]
fn writing_back_a_resource_changes_nothing() {
    let (_stage, root) = start_fixture(&[]);
    root.request(
        "POST /documents",
        json!({ "kind": "text", "id": "plan", "title": "Plan", "folder": "Trips" }),
    );
    root.request("POST /documents/plan/links", json!({ "role": "read", "name": "Cleo", "expires_in": "7d" }));
    let member =
        root.request("POST /members", json!({ "name": "Ben", "role": "write", "email": "ben@example.org" }));
    let document = root.get("/documents/plan");

    let listed = root.get("/documents")["data"][0].take();
    assert_eq!(root.request("PATCH /documents/plan", listed), document);
    assert_eq!(root.request("PATCH /documents/plan", document.clone()), document);
    assert_eq!(root.request("PUT /documents/plan/sharing", document["sharing"].clone()), document);

    let link = root.get("/documents/plan/links")["data"][0].take();
    let change_link = format!("PATCH /documents/plan/links/{}", link["id"].as_str().unwrap());
    assert_eq!(root.request(&change_link, link.clone()), link);

    let member = &member["member"];
    let change_member = format!("PATCH /members/{}", member["id"].as_str().unwrap());
    assert_eq!(&root.request(&change_member, member.clone()), member);

    // Changing a read-only field is not silently ignored.
    assert_eq!(root.status("PATCH /documents/plan", json!({ "title": "Plan", "kind": "sheet" })), 400);
    assert_eq!(root.status(&change_link, json!({ "role": "read", "name": "Dan" })), 400);
}

#[test]
fn changing_metadata_does_not_modify_a_document() {
    let (_stage, root) = start_fixture(&[]);
    let created = root.request("POST /documents", json!({ "kind": "text", "id": "older" }));
    root.request("POST /documents", json!({ "kind": "text", "id": "newer" }));
    let ids = |query: &str| {
        let list = root.get(&format!("/documents{query}"));
        Vec::from_iter(list["data"].as_array().unwrap().iter().map(|document| document["id"].clone()))
    };
    let order = ids("");

    let [trips, travel] = ["Trips", "Travel"].map(|name| root.create_folder(name, "team"));
    let [in_trips, in_travel] = [&trips, &travel].map(|id| format!("?folder_id={id}"));
    for (request, body, query) in [
        ("PATCH /documents/older", json!({ "folder": "Trips" }), &in_trips[..]),
        ("PATCH /documents/older", json!({ "title": "Rome" }), "?search=rome"),
        (&format!("PATCH /folders/{trips}"), json!({ "parent_id": travel }), &in_travel),
        ("PUT /documents/older/sharing", json!({ "owner": "", "workspace": "read" }), &in_travel),
    ] {
        assert!(root.status(request, body) < 300, "{request}");
        assert_eq!(root.get("/documents/older")["modified"], created["modified"], "{request}");
        assert_eq!(ids(""), order, "{request}");
        assert_eq!(ids(query), ["older"], "the index should have the change: {request}");
    }
}
