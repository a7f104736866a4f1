//! Tests two users editing together in a real Chromium browser.

use rustidocs_runtime::testing::Cluster;
use serde_json::{Value, json};
use shared::limits::DOCUMENTS_LISTED_MAX;
use shared::names::{DocumentId, workspace_key};

use crate::support::fixture::ServiceFixture;
use crate::support::http::request;
use crate::support::team;
use crate::support::yjs::Yjs;

/// Maximum number of bytes transferred on the first visit to a document.
const FIRST_LOAD_BYTES_MAX: u64 = 300 * 1024;

/// Uses a single node, because the node count makes no difference to the web app and idle nodes would consume
/// CPU time throughout the scenario.
fn single_node() -> ServiceFixture {
    ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 0), &[])
}

#[track_caller]
fn assert_first_load_is_small(visited: &str, bytes: &Value) {
    let bytes = bytes.as_u64().unwrap();
    println!("the first visit to {visited} transfers {bytes} bytes");
    assert!(bytes <= FIRST_LOAD_BYTES_MAX, "the first visit to {visited} transfers {bytes} bytes");
}

/// Creates a document, then enough newer documents to push it off the list. The newer documents are created
/// by copying keys on the node, which is much faster than making a thousand requests.
fn create_document_beyond_list_limit(stage: &ServiceFixture, title: &str) {
    for (id, title) in [("old", title), ("newer", "Newer")] {
        let body = json!({ "kind": "text", "id": id, "title": title });
        assert_eq!(request(&stage.service, "POST", "/documents", Some(body)).status, 201);
    }
    let key = |id: &str| id.parse::<DocumentId>().expect("the ID should be valid").meta_key();
    let mut wire = stage.cluster.node(0).connect();
    let [workspace, modified] = ["workspace", "modified"]
        .map(|field| wire.call(&["HGET", &key("newer"), field]).as_str().expect(field).to_owned());
    let dump = wire.call(&["DUMP", &key("newer")]);
    let copies = DOCUMENTS_LISTED_MAX + 50;
    for id in (0..copies).map(|number| format!("newer-{number}")) {
        wire.send(&[
            &b"RESTORE"[..],
            key(&id).as_bytes(),
            b"0",
            dump.as_bytes().expect("DUMP should return bytes"),
        ]);
        wire.send(&["ZADD", &workspace_key(&workspace), &modified, &id]);
    }
    for _ in 0..copies {
        assert_eq!((wire.read().as_str(), wire.read().as_int()), (Some("OK"), Some(1)));
    }
}

/// All steps share a single browser instance, because launching the browser takes several seconds.
#[test]
fn users_can_collaborate_on_a_document_in_the_browser() {
    let mut stage = single_node();
    let page = stage.service.get("/").unwrap();
    assert!(page.contains("<script"), "the web app is not built into the service: run `cargo xtask web`");
    let mut people = Yjs::run(&["browser.mjs", &stage.address()]);
    let mut ask = |step: &str, with: Value| people.call(step, with);

    let id = ask("makeWithKeyboard", json!({})).as_str().unwrap().to_owned();
    ask("typeTogether", json!({}));
    ask("undoOwn", json!({}));
    stage.service.kill();
    ask("writeOffline", json!({}));
    stage.service.start();
    let merged = ask("merged", json!({}));
    // The API returns the same content that users see.
    let read = request(&stage.service, "GET", &format!("/documents/{id}/content?as=text"), None);
    assert_eq!(json!(read.body), merged);

    ask("preview", json!({}));
    ask("takeAway", json!({}));
    ask("readAndPrintNote", json!({}));
    ask("bringIn", json!({}));
    ask("copyAddress", json!({}));
    let replaced = ask("replace", json!({ "words": "paint", "by": "colour" }));
    assert!(replaced.as_str().unwrap().contains("Buy *colour*"), "{replaced}");
    assert_first_load_is_small("a document", &ask("firstLoad", json!({ "document": id })));
    ask("renameAndDelete", json!({}));
    ask("keepNothing", json!({}));
    ask("spanish", json!({}));
    create_document_beyond_list_limit(&stage, "Old résumé");
    ask("findOld", json!({}));
    let spreadsheet = json!({ "kind": "sheet", "id": "budget", "content": "1,=A1*2\n" });
    assert_eq!(request(&stage.service, "POST", "/documents", Some(spreadsheet)).status, 201);
    assert_first_load_is_small("a spreadsheet", &ask("firstLoad", json!({ "document": "budget" })));
    assert_eq!(ask("faults", json!({})), json!([]));
}

#[test]
fn users_can_collaborate_on_a_spreadsheet_in_the_browser() {
    let mut stage = single_node();
    let created = json!({ "kind": "sheet", "title": "Budget", "id": "budget" });
    assert_eq!(request(&stage.service, "POST", "/documents", Some(created)).status, 201);
    let mut people = Yjs::run(&["sheets.mjs", &stage.address()]);
    let mut does = |step: &str| drop(people.call(step, json!({})));
    ["typeTogether", "sayCell", "undoOwn", "pasteAndCopy", "sumUpAndFind", "format", "typeFormula"]
        .into_iter()
        .for_each(&mut does);
    ["useCellTools", "insertRows", "followFormula", "drawChart", "addSheet", "freezeLabel", "sortAndFilter"]
        .into_iter()
        .for_each(&mut does);
    stage.service.kill();
    does("typeOffline");
    stage.service.start();
    ["merged", "openSlowly", "phone", "monthlyChores", "useExcelKeys", "keepBothRows"]
        .into_iter()
        .for_each(&mut does);
    let csv = request(&stage.service, "GET", "/documents/budget/content?as=csv", None).body;
    assert!(csv.contains("40,Ben again!"), "{csv}");
    assert_eq!(people.call("faults", json!({})), json!([]));
}

#[test]
fn web_app_explains_why_edits_are_pending() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &[]);
    let created = json!({ "kind": "text", "id": "notes" });
    assert_eq!(request(&stage.service, "POST", "/documents", Some(created)).status, 201);
    let mut ana = Yjs::run(&["servers-down.mjs", &stage.address()]);
    ana.call("open", json!({}));

    let owner = stage.cluster.owner_of("doc:{notes}");
    stage.cluster.node_mut(owner).kill();
    ana.call("typeAndReadBanner", json!({}));
    stage.cluster.node_mut(owner).start();
    ana.call("waitUntilSaved", json!({}));
    assert_eq!(request(&stage.service, "GET", "/documents/notes/content?as=text", None).body, "pending");
    assert_eq!(ana.call("faults", json!({})), json!([]));
}

#[test]
fn keystrokes_are_applied_correctly_when_the_service_stalls() {
    let stage = single_node();
    let created = json!({ "kind": "sheet", "title": "Quick", "id": "quick" });
    assert_eq!(request(&stage.service, "POST", "/documents", Some(created)).status, 201);
    let mut ana = Yjs::run(&["typing.mjs", &stage.address()]);
    let mut does = |step: &str| drop(ana.call(step, json!({})));
    ["beginText", "formatText", "beginSheet", "editContent", "typeAhead"].into_iter().for_each(&mut does);
    ["extendTotal", "useTools", "composeInCells", "refuse", "getBack"].into_iter().for_each(&mut does);
    assert_eq!(ana.call("faults", json!({})), json!([]));
}

#[test]
fn spreadsheet_can_be_read_cleared_pasted_into_and_undone_offline_in_the_browser() {
    let stage = single_node();
    let send = |method: &str, path: &str, body: Option<Value>| {
        let response = request(&stage.service, method, &format!("/documents{path}"), body);
        assert!(response.status < 300, "{method} {path}: {}", response.body);
        response.body
    };
    let run = |commands: Value| send("POST", "/prices/commands", Some(json!({ "commands": commands })));
    let items = Vec::from_iter((1..=200).map(|row| json!([format!("item {row}"), 1])));
    send("POST", "", Some(json!({ "kind": "sheet", "id": "prices" })));
    run(json!([
        { "do": "set_values", "range": "A1", "values": items },
        { "do": "type", "cell": "D1", "text": "=SUM(B1:B200)" },
        { "do": "add_sheet" },
        { "do": "type", "sheet": "Sheet2", "cell": "A1", "text": "=Sheet1!D1" },
    ]));

    let mut ben = Yjs::run(&["intent.mjs", &stage.address()]);
    ben.call("open", json!({ "document": "prices" }));
    ben.call("editSheetOffline", json!({}));
    // A new row between the cleared cells survives, and a newer value that was pasted over is a conflict.
    run(json!([
        { "do": "insert", "range": "A191", "axis": "rows" },
        { "do": "type", "cell": "B191", "text": "1000" },
        { "do": "type", "cell": "B2", "text": "7" },
    ]));
    ben.call("reconnect", json!({}));
    ben.call("seesTotal", json!({ "total": "1226" }));
    ben.call("seesConflict", json!({ "sentence": "entered “7”, and Ben entered “10”" }));
    let summary = send("GET", "/prices/content?as=csv&sheet=Sheet2", None);
    assert_eq!(Vec::from_iter(summary.lines()), ["1226", "checked"]);
    assert_eq!(ben.call("faults", json!({})), json!([]));
}

#[test]
fn cells_that_are_not_loaded_are_locked_in_the_browser() {
    let stage = single_node();
    let send = |method: &str, path: &str, body: Value| {
        let response = request(&stage.service, method, path, Some(body));
        assert!(response.status < 300, "{method} {path}: {}", response.body);
    };
    let record = |row: usize| (1..=26).map(|col| (row * 100 + col).to_string()).collect::<Vec<_>>();
    let mut records: Vec<_> = (1..=200).map(record).collect();
    send("POST", "/documents", json!({ "kind": "sheet", "id": "records" }));
    send("PUT", "/documents/records/values/A1", json!({ "values": records }));
    send("POST", "/documents/records/commands", json!({ "commands": [{ "do": "add_sheet" }] }));

    let mut ana = Yjs::run(&["unloaded.mjs", &stage.address()]);
    for step in ["typeAhead", "loseConnection", "tryToEdit", "copyAndSum", "finishEdit"] {
        ana.call(step, json!({}));
    }
    assert_eq!(ana.call("faults", json!({})), json!([]));

    records[189][1] = "ahead".to_owned();
    records[0][0] = "loaded".to_owned();
    records[1][0] = "scrolled".to_owned();
    let csv = request(&stage.service, "GET", "/documents/records/content?as=csv", None).body;
    assert_eq!(csv.lines().map(|line| line.split(',').collect()).collect::<Vec<Vec<_>>>(), records);
}

#[test]
fn web_app_opens_offline_and_clears_data_when_access_is_lost() {
    let (stage, admin) = team::start_fixture(&[]);
    let does = |request: &str, body: Value| {
        let answer = admin.try_request(request, body);
        assert!(answer.status < 300, "{request}: {}", answer.body);
        serde_json::from_str::<Value>(&answer.body).unwrap_or_default()
    };
    does("POST /documents", json!({ "kind": "text", "title": "Plan", "id": "plan" }));
    does("POST /documents/plan/commands", json!({ "commands": [{ "do": "append", "text": "Monday" }] }));
    does("POST /documents", json!({ "kind": "sheet", "title": "Costs", "id": "costs" }));
    does("PUT /documents/costs/values/A1", json!({ "values": [["tea"], ["cake"], ["milk"]] }));
    admin.share_with_all("plan");
    admin.share_with_all("costs");
    let member = does("POST /members", json!({ "name": "Ana", "role": "write", "program": true }));
    let mut ana = Yjs::run(&["offline.mjs", &stage.address(), member["token"].as_str().unwrap()]);
    ana.call("visit", json!({}));
    ana.call("workOffline", json!({}));
    does("PUT /documents/costs/values/B1", json!({ "values": [["newer"]] }));
    let row = |what: &str, cell: &str| json!({ "do": what, "range": cell, "axis": "rows" });
    does("POST /documents/costs/commands", json!({ "commands": [row("delete", "A2"), row("insert", "A1")] }));
    ana.call("comeBack", json!({}));
    let csv = admin.try_request("GET /documents/costs/content?as=csv", Value::Null).body;
    assert_eq!(csv.lines().skip(1).collect::<Vec<_>>(), ["tea,newer", "milk,"]);
    let listed = does("GET /documents/costs/conflicts", Value::Null);
    let conflict = &listed["data"][0];
    assert_eq!(
        json!([listed["total"], conflict["cell"], conflict["deleted"], conflict["lost"]]),
        json!([1, "B3", "row", { "value": "4", "author": "Ana" }])
    );
    let resolve = json!([{ "do": "resolve_conflicts", "conflicts": [conflict["id"]], "keep": "lost" }]);
    does("POST /documents/costs/commands", json!({ "commands": resolve }));
    assert_eq!(does("GET /documents/costs/values/A3:B3", Value::Null)["values"], json!([["cake", 4]]));
    assert_eq!(admin.try_request("GET /documents/plan/content?as=text", Value::Null).body, "Not Monday");
    ana.call("getNewVersion", json!({}));
    does(&format!("DELETE /members/{}", member["member"]["id"].as_str().unwrap()), Value::Null);
    assert_eq!(ana.call("loseRight", json!({})), json!([]));
}

#[test]
fn web_app_updates_without_polling() {
    let stage = single_node();
    assert_eq!(Yjs::run(&["changes.mjs", &stage.address()]).call("follow", json!({})), json!([]));
}

#[test]
fn links_attachments_and_templates_work_in_the_browser() {
    let (stage, admin) = team::start_fixture(&[]);
    let mut ana = Yjs::run(&["links.mjs", &stage.address(), &admin.token]);
    assert_eq!(ana.call("tour", json!({})), json!([]));
}
