//! Tests reading and writing through the plain HTTP API (`docs/building/http-api.md`).

mod bases;
mod changes;
mod concurrent;
mod conditions;
mod control;
mod envelope;
mod errors;
mod events;
mod examples;
mod http;
mod logging;
mod mcp;
mod mcp_tasks;
mod paging;
mod redis;
mod replica;
mod revisions;
mod roots;
mod routing;
mod set;
mod shared_types;
mod socket;
mod write_back;

use std::collections::BTreeMap;
use std::process::Command;
use std::thread;

use rustidocs_runtime::testing::curl::curl;
use rustidocs_runtime::testing::{Cluster, Service, TestDir, wait};
use serde_json::{Value, json};

use crate::support::browser::Browser;
use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::{TestResponse, request, send};
use crate::support::team::new_object_store;

/// Starts a service with the spreadsheet `shop` and the text document `plan`.
fn setup() -> ServiceFixture {
    let stage = ServiceFixture::rustidocs();
    for (kind, id) in [("sheet", "shop"), ("text", "plan")] {
        let created = request(&stage.service, "POST", "/documents", Some(json!({ "kind": kind, "id": id })));
        assert_eq!(created.status, 201);
    }
    stage
}

fn write(service: &Service, path: &str, headers: &[(&str, &str)], body: Value) -> TestResponse {
    let method = if path.contains("/values/") { "PUT" } else { "POST" };
    send(&service.address(), method, &format!("/documents/{path}"), headers, Some(body))
}

/// Appends one row to the list in a spreadsheet.
fn append_row(service: &Service, id: &str, headers: &[(&str, &str)], row: Value) -> TestResponse {
    let commands = json!({ "commands": [{ "do": "append_rows", "values": [row] }] });
    write(service, &format!("{id}/commands"), headers, commands)
}

fn read(service: &Service, path: &str) -> TestResponse {
    request(service, "GET", &format!("/documents/{path}"), None)
}

fn values(service: &Service, range: &str) -> Value {
    read(service, &format!("shop/values/{range}")).json()["values"].take()
}

fn put(service: &Service, path: &str, media_type: &str, data: &str) {
    let address = format!("http://{}/api/v1/documents/{path}", service.address());
    curl(&["-X", "PUT", &address, "-H", &format!("Content-Type: {media_type}"), "--data-binary", data]);
}

fn etag(answer: &TestResponse) -> &str {
    answer.head.lines().find_map(|line| line.strip_prefix("etag: ")).unwrap_or_else(|| panic!("{answer:?}"))
}

#[test]
fn commands_in_the_guide_print_the_documented_output() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let objects = new_object_store(cluster.dir().path());
    let stage = ServiceFixture::with_cluster(cluster, &["--objects", &objects]);
    let guide = concat!(
        include_str!("../../../../docs/building/http-api.md"),
        include_str!("../../../../docs/building/records.md"),
        include_str!("../../../../docs/building/rich-text.md"),
        include_str!("../../../../docs/using/history.md")
    );
    let blocks = |language: &str| -> Vec<&str> {
        let fenced = guide.split("```").skip(1).step_by(2);
        fenced.filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
    };
    let script = blocks("sh").join("echo; echo ---\n").replace("127.0.0.1:8080", &stage.address());
    let output = Command::new("bash").args(["-ec", &script]).env("no_proxy", "*").output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap().replace("\r\n", "\n");
    let printed: Vec<&str> = printed.split("---").map(str::trim).collect();
    assert_eq!(printed, blocks("text").into_iter().map(str::trim).collect::<Vec<_>>());
}

#[tokio::test]
async fn written_values_are_attributed_to_the_api_client() {
    let mut stage = setup();
    let mut ana = Browser::open(&stage.address(), "shop", "Ana").await;
    let service = &stage.service;
    write(service, "shop/values/A1", &[], json!({ "values": [["$4.50", "=A1*2", "2026-02-14", true]] }));
    write(service, "shop/values/A2", &[], json!({ "values": [["007", "=A1"]], "raw": true }));
    write(service, "shop/values/C2?locale=de_DE", &[], json!({ "values": [["1,5"]] }));
    ana.wait_for_text("B1", "$9.00").await;
    ana.wait("the program", |ana| ana.latest.get("people").is_some_and(|all| all[0]["name"] == "API client"))
        .await;
    assert_eq!(values(service, "A1:B1?as=shown"), json!([["$4.50", "$9.00"]]));
    assert_eq!(values(service, "A1:B2?as=formulas"), json!([[4.5, "=A1*2"], ["007", "'=A1"]]));
    write(service, "shop/values/F1", &[], json!({ "values": [["1,500", "1,5"]] }));
    assert_eq!(values(service, "F1:G1"), json!([[1500, 1.5]]), "each value should be parsed independently");
    write(service, "shop/commands", &[], json!({ "commands": [{ "do": "clear", "range": "F:G" }] }));
    // Acknowledged writes are saved.
    stage.service.kill();
    stage.service.start();
    let all = json!([[4.5, 9, "2026-02-14", true], ["007", "=A1", 1.5, null]]);
    assert_eq!(values(&stage.service, "Sheet1"), all);
}

#[test]
fn concurrent_appends_and_upserts_return_the_ids_of_their_own_rows() {
    let stage = setup();
    let other = start_service_on(&stage.cluster, &[]);
    let addresses = [stage.address(), other.address()];
    write(&stage.service, "shop/values/A1", &[], json!({ "values": [["writer", "row"]] }));
    let records = "/documents/shop/tables/Sheet1/records";
    let run = |writer: usize| {
        let send = |method, path, body| send(&addresses[writer % 2], method, path, &[], Some(body)).json();
        let both = |row: usize| {
            // All writers upsert the same key.
            let [own, common] = [writer, 9].map(|writer| json!({ "writer": writer, "row": row }));
            let upserted =
                send("PUT", records, json!({ "key": ["writer", "row"], "records": [{ "fields": common }] }));
            let appended = send("POST", records, json!({ "records": [{ "fields": own }] }));
            [(appended, own), (upserted, common)]
                .map(|(response, fields)| (response["ids"][0].to_string(), fields))
        };
        Vec::from_iter((0..20).flat_map(both))
    };
    let wanted: BTreeMap<_, _> = thread::scope(|scope| {
        [0, 1, 2, 3]
            .map(|writer| scope.spawn(move || run(writer)))
            .into_iter()
            .flat_map(|it| it.join().unwrap())
            .collect()
    });
    let page = |query: &str| request(&other, "GET", &format!("{records}?limit=60{query}"), None).json();
    wait::until("all rows have arrived", || page("")["total"].as_u64() >= Some(100));
    let pages = [page(""), page(&format!("&cursor={}", page("")["next_cursor"].as_str().unwrap()))];
    let listed = pages.iter().flat_map(|page| page["data"].as_array().unwrap());
    assert_eq!(BTreeMap::from_iter(listed.map(|it| (it["id"].to_string(), it["fields"].clone()))), wanted);
    assert_eq!(wanted.len(), 100);
}

#[test]
fn rejected_request_leaves_document_unchanged() {
    let stage = setup();
    let typed = json!({ "do": "type", "cell": "A1", "text": "first" });
    let appended = json!({ "do": "append", "text": "first" });
    for (path, body, status, pointer) in [
        (
            "shop/commands",
            json!({ "commands": [typed, { "do": "type", "cell": "A2", "text": "=1)" }] }),
            422,
            "/commands/1",
        ),
        (
            "shop/commands",
            json!({ "commands": [typed, { "do": "clear", "range": "A1", "sheet": "No" }] }),
            422,
            "/commands/1/sheet",
        ),
        (
            "shop/commands",
            json!({ "commands": [{ "do": "format", "range": "A1", "style": { "fill": "red" } }] }),
            422,
            "/commands/0",
        ),
        ("shop/values/A1", json!({ "values": [["first", "=1)"]] }), 422, "/values/0/1"),
        ("shop/values/A1:B1", json!({ "values": [[1, 2, 3]] }), 422, "/values"),
        ("shop/values/A1", json!({ "values": [[1]], "shet": "Prices" }), 400, "/shet"),
        (
            "plan/commands",
            json!({ "commands": [appended, { "do": "delete", "find": "second" }] }),
            422,
            "/commands/1",
        ),
    ] {
        let refused = write(&stage.service, path, &[], body);
        assert_eq!(
            (refused.status, refused.json()["pointer"].as_str()),
            (status, Some(pointer)),
            "{refused:?}"
        );
        assert!(refused.head.contains("application/problem+json"), "{refused:?}");
    }
    assert_eq!(values(&stage.service, "A1"), json!([[null]]));
    assert_eq!(read(&stage.service, "plan/content").body, "");
    assert_eq!(read(&stage.service, "plan/values/A1").status, 409);
    let deleted = request(&stage.service, "DELETE", "/documents/shop/commands", None);
    assert!(deleted.status == 405 && deleted.head.contains("allow: POST"), "{deleted:?}");
    assert_eq!(append_row(&stage.service, "nothing", &[], json!([1])).status, 404);
}

#[test]
fn etags_and_idempotency_keys_prevent_duplicate_writes() {
    let stage = setup();
    let services = [&stage.service, &start_service_on(&stage.cluster, &[])];
    let before = read(services[0], "shop/values/A1");
    let statuses = services.map(|service| {
        write(service, "shop/values/A1", &[("if-match", etag(&before))], json!({ "values": [[1]] })).status
    });
    assert_eq!(statuses, [200, 412]);

    let key = [("idempotency-key", "order-1")];
    wait::until("both services have the cell", || values(services[1], "A1") == json!([[1]]));
    let answers = services.map(|service| append_row(service, "shop", &key, json!([2])).body);
    assert!(answers[0] == answers[1] && answers[0].contains("ids"), "{answers:?}");
    assert_eq!(append_row(services[0], "shop", &key, json!([3])).json()["code"], "key_reused");
    assert_eq!(values(services[0], "A:A"), json!([[1], [2]]));
}

#[test]
fn conditional_format_can_be_removed_with_the_id_that_adding_it_returns() {
    let stage = setup();
    let run =
        |command: Value| write(&stage.service, "shop/commands", &[], json!({ "commands": [command] })).json();
    let rule = json!({ "do": "add_rule", "range": "A1", "test": "empty", "operands": [], "style": { "bold": true } });
    let added = run(rule);
    let removed = run(json!({ "do": "remove_rule", "rule": added["results"][0]["rule"] }));
    assert!(removed["revision"].is_string() && removed["revision"] != added["revision"], "{removed}");
}

#[test]
fn file_upload_replaces_spreadsheet() {
    let (stage, folder) = (setup(), TestDir::new("api"));
    let service = &stage.service;
    write(service, "shop/values/A1", &[], json!({ "values": [[1, 2, 3], [4], [5]] }));
    put(service, "shop/content?locale=de_DE", "text/csv", "\"1,500\",1.250\n");
    assert_eq!(values(service, "Sheet1"), json!([[1.5, 1250]]));
    put(service, "shop/content", "text/csv", "tea,3\ncake,4\n");
    append_row(service, "shop", &[], json!(["all", "=SUM(B1:B2)"]));
    assert_eq!(values(service, "Sheet1"), json!([["tea", 3], ["cake", 4], ["all", 7]]));

    let xlsx = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
    for (format, media_type) in [("xlsx", xlsx), ("yjs", "application/vnd.yjs.update")] {
        let file = folder.path().join(format).display().to_string();
        curl(&[
            "-o",
            &file,
            &format!("http://{}/api/v1/documents/shop/content?as={format}", service.address()),
        ]);
        request(
            service,
            "POST",
            "/documents",
            Some(json!({ "kind": "sheet", "id": format!("copy/{format}") })),
        );
        put(service, &format!("copy%2F{format}/content"), media_type, &format!("@{file}"));
        let copy = read(service, &format!("copy%2F{format}/values/A3:B3?as=formulas")).json();
        assert_eq!(copy["values"], json!([["all", "=SUM(B1:B2)"]]), "{format}");
    }
}

#[test]
fn errors_can_be_read_with_their_causes() {
    let stage = setup();
    write(
        &stage.service,
        "shop/values/A1",
        &[],
        json!({ "values": [["=1/0", "=A1+1", "=MATCH(7,D1,0)", "=2"]] }),
    );
    assert_eq!(
        values(&stage.service, "B1:D1?as=explained"),
        json!([["#DIV/0! Division by zero. The error began in A1", "#N/A MATCH found no match", 2]])
    );
}
