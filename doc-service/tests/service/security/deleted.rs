//! Tests that readers receive no deleted content. Each test puts markers into every kind of content, deletes
//! them in every way, and searches all bytes that a reader can obtain.

use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::testing::service::full_path;
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{Position, SheetDocument};
use serde_json::{Value, json};
use shared::protocol::Message;
use shared::protocol::lib0::write_byte_string;
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message as Frame;

use crate::support::browser::Browser;
use crate::support::fixture::ServiceFixture;
use crate::support::team::{TestUser, start_fixture};

/// The prefix of all deleted content.
const GONE: &str = "Gone_";

/// The prefix of content that readers must receive.
const KEPT: &str = "Kept_";

/// Sends the messages to a WebSocket endpoint. Returns all bytes received until [`KEPT`] has arrived.
async fn read_socket(address: &str, path: &str, messages: Vec<Vec<u8>>) -> String {
    let stream = TcpStream::connect(address).await.unwrap();
    let (mut socket, _) = client_async(format!("ws://{address}{}", full_path(path)), stream).await.unwrap();
    for message in messages {
        socket.send(Frame::Binary(message.into())).await.unwrap();
    }
    let mut received = String::new();
    while !received.contains(KEPT) {
        let frame = timeout(Duration::from_secs(20), socket.next()).await.expect(path).expect(path).unwrap();
        received += &String::from_utf8_lossy(&frame.into_data());
    }
    received
}

/// Returns the responses of every endpoint that serves the document to this user, by endpoint.
async fn read_everything(stage: &ServiceFixture, user: &TestUser, id: &str) -> Vec<(String, String)> {
    let formats = ["text", "markdown", "html", "csv", "tsv", "json", "raw", "yjs"];
    let parts =
        ["comments", "comments?places=false", "conflicts", "charts", "revisions", "revisions/current"];
    let paths = (formats.iter().map(|it| format!("/content?as={it}"))).chain(
        parts.into_iter().chain(["values/A1:Z99?as=formulas", "excerpts/A1:Z99"]).map(|it| format!("/{it}")),
    );
    let read = |path| (user.try_request(&format!("GET /documents/{id}{path}"), Value::Null).body, path);
    let mut responses: Vec<_> = paths.map(read).map(|(body, path)| (path, body)).collect();

    let (token, sync) = (&user.token, Message::SyncStep1(&[0]).encode());
    let [mut sign_in, mut hocuspocus_sync] = [Vec::new(), Vec::new()];
    write_byte_string(&mut sign_in, id.as_bytes());
    hocuspocus_sync.extend(sign_in.iter().chain(&sync));
    sign_in.extend([2, 0]);
    write_byte_string(&mut sign_in, token.as_bytes());
    for (path, messages) in [
        (format!("/ws/{id}"), vec![sync]),
        ("/hocuspocus".to_owned(), vec![sign_in, hocuspocus_sync]),
        (format!("/documents/{id}/events"), Vec::new()),
    ] {
        let query = if path == "/hocuspocus" { String::new() } else { format!("?token={token}") };
        responses.push((path.clone(), read_socket(&stage.address(), &(path + &query), messages).await));
    }
    responses
}

/// Checks a reader, a commenter, and the copy that a reader could make. Also checks that an editor still
/// receives the `retained` markers.
async fn assert_nothing_leaks(stage: &ServiceFixture, root: &TestUser, id: &str, retained: &[&str]) {
    let copy = root.request(&format!("POST /documents/{id}/copies"), json!({}))["id"].take();
    let [reader, commenter] = ["read", "comment"].map(|role| root.create_link(id, json!({ "role": role })));
    for (user, id) in [(&reader, id), (&commenter, id), (root, copy.as_str().unwrap())] {
        for (path, body) in read_everything(stage, user, id).await {
            assert_no_marker(&path, &body);
        }
    }
    for thread in root.list_field(&format!("/documents/{id}/comments"), "id") {
        let reply = json!({ "do": "reply", "thread": thread, "text": "Why?" });
        assert_no_marker(
            "a reply",
            &commenter.request(&format!("POST /documents/{id}/comments"), reply).to_string(),
        );
    }
    let for_editors = format!("{:?}", read_everything(stage, root, id).await);
    retained.iter().for_each(|marker| assert!(for_editors.contains(marker), "{marker}"));
}

#[track_caller]
fn assert_no_marker(source: &str, body: &str) {
    let found: Vec<String> = body.split(GONE).skip(1).map(|rest| rest.chars().take(20).collect()).collect();
    assert!(found.is_empty(), "{source} contains deleted content: {found:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn reader_receives_nothing_that_was_deleted_from_a_spreadsheet() {
    let (stage, root) = start_fixture(&[]);
    root.request("POST /documents", json!({ "kind": "sheet", "id": "pay" }));
    let edit =
        |commands: Value| root.request("POST /documents/pay/commands", json!({ "commands": commands }));
    let fill = |sheet: &str, cell: &str, place: &str| {
        let marker = |kind: &str| format!("{GONE}{place}_{kind}");
        let mut commands = json!([
            { "do": "type", "cell": cell, "text": marker("old") },
            { "do": "type", "cell": cell, "text": format!("=\"{}\"", marker("formula")) },
            { "do": "note", "cell": cell, "text": marker("note") },
            { "do": "choices", "range": cell, "source": marker("choice") },
            { "do": "add_rule", "range": cell, "test": "equal", "operands": [marker("rule")], "style": {} },
            { "do": "format", "range": cell, "style": { "number_format": format!("0\"{}\"", marker("format")) } },
        ]);
        commands.as_array_mut().unwrap().iter_mut().for_each(|command| command["sheet"] = json!(sheet));
        edit(commands);
        let comment = json!({ "do": "add", "cell": format!("{sheet}!{cell}"), "text": "Sure?" });
        root.request("POST /documents/pay/comments", comment);
    };
    edit(json!([
        { "do": "set_values", "range": "A1", "values": [["Kept_1"], ["Kept_hidden"], ["Gone_cleared"], ["Gone_replaced"]] },
        { "do": "hide", "range": "A2", "axis": "rows" },
        { "do": "define_name", "name": "Gone_name", "formula": "=\"Gone_definition\"" },
        { "do": "note", "cell": "A1", "text": "Gone_note" },
        { "do": "add_sheet" },
        { "do": "rename_sheet", "sheet": "Sheet2", "name": "Gone_sheet" },
        { "do": "set_values", "sheet": "Gone_sheet", "range": "A1", "values": [["Gone_header", 1], ["b", 2]] },
        { "do": "insert_chart", "sheet": "Gone_sheet", "range": "A1:B2" },
    ]));
    let address = root.get("/documents/pay/charts")["data"][0]["address"].take();
    let chart = address.as_str().unwrap().rsplit(['/', '=']).next();
    edit(json!([{ "do": "change_chart", "sheet": "Gone_sheet", "chart": chart, "title": "Gone_chart" }]));
    fill("Sheet1", "B6", "row");
    fill("Sheet1", "D1", "column");
    fill("Gone_sheet", "D4", "sheet");
    let (version, mut offline) = (root.name_version("pay", "Before"), SheetDocument::new(7).unwrap());
    edit(json!([
        { "do": "clear", "range": "A3" },
        { "do": "type", "cell": "A4", "text": "new" },
        { "do": "define_name", "name": "Gone_name", "formula": "" },
        { "do": "delete_notes", "range": "A1" },
        { "do": "delete", "range": "B6", "axis": "rows" },
        { "do": "delete", "range": "D1", "axis": "cols" },
        { "do": "delete_sheet", "sheet": "Gone_sheet" },
    ]));

    // Offline edits that lose conflicts arrive while a reader is connected.
    let reader = root.create_link("pay", json!({ "role": "read" }));
    let (mut connected, mut editor) = (reader.open("pay").await, root.open("pay").await);
    for (cell, text) in [("A4", "Gone_conflict"), ("C6", "Gone_into_deleted"), ("A9", "Kept_last")] {
        for update in
            offline.enter_input(FIRST_SHEET, Position::from_a1(cell).unwrap(), text).unwrap().updates
        {
            editor.send(&Message::Update(&update).encode()).await;
        }
    }
    let mut received = String::new();
    while !received.contains("Kept_last") {
        received += &String::from_utf8_lossy(&connected.receive().await.unwrap());
    }
    assert_no_marker("an open connection", &received);
    let mut browser = Browser::open(&stage.address(), &format!("pay?token={}", reader.token), "Gil").await;
    browser.wait_for_text("A8", "Kept_last").await;
    assert_no_marker("the web app", &json!(browser.latest).to_string());

    let retained = ["Gone_row_note", "Gone_column_rule", "Gone_sheet_choice", "Gone_conflict", "Gone_chart"];
    assert_nothing_leaks(&stage, &root, "pay", &retained).await;
    let copy = root.request("POST /documents/pay/copies", json!({}))["id"].take();
    let export = |user: &TestUser, id: &str| user.get(&format!("/documents/{id}/content?as=raw"));
    assert_eq!(export(&root, copy.as_str().unwrap()), export(&root, "pay"));
    root.request(&format!("POST {version}/restore"), Value::Null);
    assert!(export(&reader, "pay").to_string().contains("Gone_row_formula"));
}

#[tokio::test(flavor = "multi_thread")]
async fn reader_receives_nothing_that_was_deleted_from_a_text_document() {
    let (stage, root) = start_fixture(&[]);
    let id = root.create_text("Plan", "Kept_1 ");
    let reader = root.create_link(&id, json!({ "role": "comment" }));
    let events = format!("/documents/{id}/events?token={}", reader.token);
    let first: Value =
        serde_json::from_str(&read_socket(&stage.address(), &events, Vec::new()).await).unwrap();
    root.append(&id, "Gone_context Kept_2 Gone_quote, Gone_changed, Gone_accepted");
    for (quote, suggestion) in
        [("Kept_2", None), ("Gone_quote", None), (", Gone_changed", None), ("Gone_accepted", Some("x"))]
    {
        let comment = json!({ "do": "add", "id": format!("c{}", quote.len()), "find": quote, "text": "Sure?", "suggestion": suggestion });
        root.request(&format!("POST /documents/{id}/comments"), comment);
    }
    root.request(&format!("POST /documents/{id}/comments"), json!({ "do": "accept", "thread": "c13" }));
    for text in ["Gone_context", "Gone_quote", "Gone_changed"] {
        root.request(
            &format!("POST /documents/{id}/commands"),
            json!({ "commands": [{ "do": "delete", "find": text }] }),
        );
    }
    assert_nothing_leaks(&stage, &root, &id, &["Gone_context", "Gone_quote"]).await;
    assert_eq!(
        reader.get(&format!("/documents/{id}/comments"))["data"][0]["anchor"]["text"]["quote"],
        "Kept_2"
    );

    let resumed = format!("{events}&base={}", first["revision"].as_str().unwrap());
    assert_no_marker("a resumed event stream", &read_socket(&stage.address(), &resumed, Vec::new()).await);
}

#[test]
fn deleting_a_document_forever_removes_its_subdocuments() {
    let (_stage, root) = start_fixture(&[]);
    let ids =
        ["plan", "plan%2Fsubdocuments%2F1", "plan%2Fsubdocuments%2F1%2Fsubdocuments%2F2", "plan%2Fother"];
    for id in ids {
        root.request("POST /documents", json!({ "kind": "text", "id": id.replace("%2F", "/") }));
    }
    let statuses = || ids.map(|id| root.try_request(&format!("GET /documents/{id}"), Value::Null).status);
    root.request("DELETE /documents/plan", Value::Null);
    assert_eq!(statuses(), [404, 200, 200, 200]);
    root.request("DELETE /trash/plan", Value::Null);
    assert_eq!(statuses(), [404, 404, 404, 200]);
}
