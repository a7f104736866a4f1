//! Tests the HTTP document API.

use rustidocs_runtime::testing::{Cluster, wait};
use serde_json::json;
use shared::limits::DOCUMENT_TITLE_BYTES_MAX;

use crate::support::fixture::ServiceFixture;
use crate::support::http::{TestResponse, request};
use crate::support::ws::Ws;

#[tokio::test]
async fn document_crud_works_on_redis() {
    document_crud_works(ServiceFixture::redis()).await;
}

#[tokio::test]
async fn document_crud_works_on_rustidocs_nodes() {
    document_crud_works(ServiceFixture::rustidocs()).await;
}

async fn document_crud_works(stage: ServiceFixture) {
    let service = &stage.service;
    let created =
        request(service, "POST", "/documents", Some(json!({ "kind": "text", "title": "My notes" })));
    assert_eq!(created.status, 201);
    let id = created.json()["id"].as_str().unwrap().to_owned();
    let mut ana = Ws::join(&stage.address(), &id).await;
    ana.type_text("now").await;
    ana.wait_for_echo().await;
    // This reads the open document, so the response has the current text, not the saved one.
    let read = request(service, "GET", &format!("/documents/{id}/content?as=text"), None);
    assert_eq!((read.status, read.body.as_str()), (200, "now"));
    let all = request(service, "GET", &format!("/documents/{id}/content?as=raw"), None).json();
    assert_eq!((&all["kind"], &all["text"]), (&json!("text"), &json!("now")));
    let renamed = request(service, "PATCH", &format!("/documents/{id}"), Some(json!({ "title": "Ours" })));
    assert_eq!(renamed.json()["title"], "Ours");
    let listed = request(service, "GET", "/documents?limit=10", None).json();
    assert_eq!(listed["data"][0]["title"], "Ours");
    assert_eq!(request(service, "GET", &format!("/documents/{id}/content?as=csv"), None).status, 406);

    assert_eq!(request(service, "DELETE", &format!("/documents/{id}"), None).status, 204);
    let closed = ana.wait_closed().await;
    assert_eq!((closed.code, closed.reason.as_str()), (4410, "no_document: the document was deleted"));
    assert_eq!(request(service, "GET", &format!("/documents/{id}"), None).status, 404);
    // A client that had the document open does not resurrect it.
    let mut back = Ws::with_doc(&stage.address(), &id, ana.into_doc()).await;
    assert_eq!(back.wait_closed().await.code, 4410);
    assert_eq!(request(service, "GET", "/documents", None).json()["data"], json!([]));
    // A new document with the same id starts empty.
    let anew = request(service, "POST", "/documents", Some(json!({ "kind": "text", "id": id })));
    assert_eq!(anew.status, 201);
    assert_eq!(Ws::join(&stage.address(), &id).await.text(), "");
}

#[test]
fn creating_a_duplicate_document_returns_conflict() {
    let stage = ServiceFixture::redis();
    let twice = Some(json!({ "kind": "sheet", "title": "Budget", "id": "budget" }));
    assert_eq!(request(&stage.service, "POST", "/documents", twice.clone()).status, 201);
    assert_eq!(request(&stage.service, "POST", "/documents", twice).status, 409);
    let health = request(&stage.service, "GET", "/healthz", None);
    assert!(health.json()["saved"].as_str().unwrap().contains("disk"), "{health:?}");
    let metrics = request(&stage.service, "GET", "/metrics", None).body;
    assert!(metrics.contains("rustidocs_saved_info{meaning="), "{metrics}");
    assert!(stage.service.process().unwrap().log().contains("durability of saved edits: "));
}

#[test]
fn title_can_be_any_single_line_within_the_length_limit() {
    let stage = ServiceFixture::rustidocs();
    let service = &stage.service;
    let body = |title: &str| Some(json!({ "kind": "text", "title": title }));
    let longest = "x".repeat(DOCUMENT_TITLE_BYTES_MAX);
    for title in ["👩‍👩‍👧 naïve 中文", "<b>\"'&%00", "\u{202e}right to left", &longest] {
        let created = request(service, "POST", "/documents", body(title));
        assert_eq!((created.status, &created.json()["title"]), (201, &json!(title)));
        let id = created.json()["id"].as_str().unwrap().to_owned();
        let listed = request(service, "GET", "/documents?limit=1", None).json();
        assert_eq!((&listed["data"][0]["id"], &listed["data"][0]["title"]), (&json!(id), &json!(title)));
        let renamed =
            request(service, "PATCH", &format!("/documents/{id}"), Some(json!({ "title": "plain" })));
        assert_eq!(renamed.json()["title"], "plain");
        let again = request(service, "PATCH", &format!("/documents/{id}"), Some(json!({ "title": title })));
        assert_eq!(again.json()["title"], title);
        for bad in
            ["x".repeat(10_000), "🙂".repeat(10_000), "a\u{0}b".into(), "a\u{1b}[31m".into(), "\t ".into()]
        {
            for (method, path) in [("POST", "/documents".to_owned()), ("PATCH", format!("/documents/{id}"))] {
                let json = if method == "POST" { body(&bad) } else { Some(json!({ "title": bad })) };
                let refused = request(service, method, &path, json);
                assert!(refused.status == 400 && refused.error().contains("title"), "{refused:?}");
            }
        }
        let untouched = request(service, "GET", "/documents?limit=1", None).json();
        assert_eq!(untouched["data"][0]["title"], title);
    }
    assert_eq!(request(service, "PATCH", "/documents/no-such", Some(json!({ "title": "x" }))).status, 404);
}

#[test]
fn document_list_is_paginated_newest_first() {
    let stage = ServiceFixture::rustidocs();
    let service = &stage.service;
    for number in 0..25 {
        let document = json!({ "kind": "text", "id": format!("d{number:02}"), "workspace": "shelf" });
        assert_eq!(request(service, "POST", "/documents", Some(document)).status, 201);
    }
    let page = |query: &str| -> (Vec<String>, Option<String>) {
        let answer = request(service, "GET", &format!("/documents?workspace=shelf{query}"), None).json();
        let documents = answer["data"].as_array().unwrap();
        let ids = documents.iter().map(|document| document["id"].as_str().unwrap().to_owned()).collect();
        (ids, answer["next_cursor"].as_str().map(|cursor| format!("&cursor={cursor}")))
    };
    let newest_first: Vec<String> = (0..25).rev().map(|number| format!("d{number:02}")).collect();
    for query in ["", "&limit=25", "&limit=1000"] {
        assert_eq!(page(query), (newest_first.clone(), None), "{query}");
    }
    let (first, cursor) = page("&limit=10");
    let (second, cursor) = page(&format!("&limit=10{}", cursor.unwrap()));
    let (third, cursor) = page(&format!("&limit=10{}", cursor.unwrap()));
    assert_eq!(([first, second, third].concat(), cursor), (newest_first, None));
    assert_eq!(
        request(service, "GET", "/documents", None).json()["data"],
        json!([]),
        "another workspace should list no documents"
    );
}

#[tokio::test]
async fn documents_can_be_exported_whether_open_or_closed() {
    let stage = ServiceFixture::with_cluster(
        Cluster::start_rustidocs(3, 0),
        &["--idle-after", "100ms", "--save-every", "50ms"],
    );
    let service = &stage.service;
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("one, \"two\"\n三 🙂").await;
    ana.wait_for_echo().await;
    assert_eq!(
        request(service, "POST", "/documents", Some(json!({ "kind": "sheet", "id": "sums" }))).status,
        201
    );
    let check = |when: &str| {
        let read = |path: &str| request(service, "GET", path, None);
        assert_eq!(read("/documents/notes/content?as=text").body, "one, \"two\"\n三 🙂", "{when}");
        assert_eq!(read("/documents/notes/content?as=raw").json()["text"], "one, \"two\"\n三 🙂", "{when}");
        assert_eq!(
            (read("/documents/sums/content?as=csv").status, read("/documents/sums/content?as=text").status),
            (200, 406)
        );
        assert_eq!(
            read("/documents/sums/content?as=json").json()["sheets"].as_array().unwrap().len(),
            1,
            "{when}"
        );
        for path in [
            "/documents/notes/content?as=text",
            "/documents/notes/content",
            "/documents/notes/content?as=csv",
            "/documents/notes/content?as=pdf",
            "/documents/sums/content?as=csv",
            "/documents/sums/content?as=text",
            "/documents/nothing/content",
        ] {
            let (whole, head) = (read(path), request(service, "HEAD", path, None));
            let kind = |answer: &TestResponse| {
                let lines = answer.head.lines().find(|line| line.starts_with("content-type: "));
                (answer.status, lines.map(str::to_owned))
            };
            assert_eq!(kind(&head), kind(&whole), "{when}: {path}");
            // The length is only known after loading the document.
            let has_length = head.head.contains("content-length") && head.status == 200;
            assert!(head.body.is_empty() && !has_length, "{when}: {head:?}");
        }
    };
    check("while it is open");
    drop(ana);
    wait::until("the document is closed", || {
        request(service, "GET", "/metrics", None).body.contains("\nrustidocs_rooms 0\n")
    });
    check("when it is closed");
}

#[test]
fn help_lists_all_endpoints() {
    let stage = ServiceFixture::rustidocs();
    let answer = stage.service.request("GET", "/help", "").unwrap();
    let address = stage.address();
    for message in ["HTTP/1.1 200 ", "content-type: text/plain; charset=utf-8", &format!("ws://{address}/ws")]
    {
        assert!(answer.contains(message), "{message} in {answer}");
    }
    let api = request(&stage.service, "GET", "/openapi.json", None).json();
    for (path, operations) in api["paths"].as_object().unwrap() {
        for method in operations.as_object().unwrap().keys() {
            let line = format!("  {:6} {path}\n", method.to_uppercase());
            assert!(answer.contains(&line), "{line} in {answer}");
        }
    }
    assert_eq!(request(&stage.service, "POST", "/", None).status, 405);
    // The service responds at every document URL, whether or not the web app is embedded.
    for path in ["/", "/d/project/42/page"] {
        let answer = stage.service.request("GET", path, "").unwrap();
        for message in
            ["HTTP/1.1 200 ", "content-security-policy: default-src 'none'", "referrer-policy: no-referrer"]
        {
            assert!(answer.contains(message), "{message} in {answer}");
        }
    }
}

#[tokio::test]
async fn api_rejects_invalid_query_parameters() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 0), &[]);
    let ask = |line: &str| {
        let (method, path) = line.split_once(' ').unwrap();
        request(&stage.service, method, path, None)
    };
    request(&stage.service, "POST", "/documents", Some(json!({ "kind": "sheet", "id": "budget" })));
    for (line, message) in [
        ("GET /documents?limt=1", "limt"),
        ("GET /documents?limit=1&limit=2", "duplicate"),
        ("POST /documents?kind=text", "takes no parameters"),
        ("GET /documents/budget?fromat=csv", "fromat"),
        ("GET /documents/budget?format=csv", "format"),
        ("GET /documents/budget/content?as=pdf", "pdf"),
        ("PATCH /documents/budget?title=New", "title"),
        ("DELETE /documents/budget?link=1", "link"),
        ("POST /imports?titel=Budget", "titel"),
        ("POST /imports?preview=perhaps", "perhaps"),
        ("POST /imports?encoding=klingon", "klingon"),
        ("POST /imports?decimal=x", "decimal"),
        ("POST /imports?name=notes", "name"),
        ("POST /imports?separator=ab", "separator"),
        ("POST /imports?locale=German", "de_DE"),
        ("POST /imports?locale=xx", "de_DE"),
        ("GET /documents?limit=1001", "limit"),
        ("GET /licences?x=1", "no parameters"),
        ("GET /access?id=budget", "id"),
        ("GET /documents/budget/links?role=read", "role"),
        ("POST /documents/budget/links?role=read", "role"),
        ("GET /healthz?verbose", "verbose"),
        ("GET /metrics?name=rooms", "name"),
        ("GET /help?x=1", "x"),
        ("GET /ws/notes?saved=yes", "yes"),
        ("GET /documents/budget/view?saved=1", "saved"),
    ] {
        let answer = ask(line);
        assert!(answer.status == 400 && answer.error().contains(message), "{line}: {answer:?}");
    }
    let answer = ask("GET /documents/budget/content?as=xlsx&sheet=Sheet1");
    assert!(answer.status == 406 && answer.error().contains("csv and tsv"), "{answer:?}");
    for line in
        ["GET /d/budget?utm_source=mail&fbclid=1", "GET /?ref=chat", "GET /documents/budget?", "GET /help?"]
    {
        assert_eq!(ask(line).status, 200, "{line}");
    }
    let closed = Ws::connect(&stage.address(), "notes?saved=perhaps").await.wait_closed().await;
    assert!(closed.code == 4404 && closed.reason.contains("perhaps"), "{closed:?}");
}

#[test]
fn can_rename_document_created_via_redis() {
    let stage = ServiceFixture::rustidocs();
    crate::support::resp::connect_to_owner(&stage.cluster, "loose").call(&["SET", "doc:{loose}", "words"]);
    let renamed = request(&stage.service, "PATCH", "/documents/loose", Some(json!({ "title": "Found" })));
    assert_eq!(renamed.json()["title"], "Found", "{renamed:?}");
    assert_eq!(request(&stage.service, "GET", "/documents?limit=1001", None).status, 400);
}
