//! Tests that every route in `/openapi.json` either honors or rejects conditional headers.

use rustidocs_runtime::testing::Cluster;
use serde_json::json;

use super::events::create;
use super::{append_row, etag, read, write};
use crate::support::fixture::ServiceFixture;
use crate::support::http::{request, send_text};
use crate::support::team::new_object_store;

#[test]
fn no_route_ignores_a_condition_or_an_idempotency_key() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let objects = new_object_store(cluster.dir().path());
    let stage = ServiceFixture::with_cluster(cluster, &["--objects", &objects]);
    create(&stage.service, json!({ "kind": "sheet", "id": "shop" }));
    create(&stage.service, json!({ "kind": "text", "id": "notes" }));
    let append = || append_row(&stage.service, "shop", &[], json!(["tea"]));
    let (stale, _) = (append(), append());
    let (api, mut honoring) = (request(&stage.service, "GET", "/openapi.json", None).json(), 0);
    for (template, operations) in api["paths"].as_object().unwrap() {
        let path = template.replace("{id}", "shop").replace("{range}", "A1").replace("{revision}", "current");
        let path = path.replace("tables/{table}", "tables/Sheet2").replace(['{', '}'], "");
        let path = path.replace("shop/data", "notes/data");
        let (media_type, body) = match path.rsplit('/').next().unwrap() {
            "data" => ("application/json-patch+json", r#"[{"op":"add","path":"/list/-","value":1}]"#),
            "content" => ("text/csv", "1,2"),
            "commands" => ("application/json", r#"{"commands":[{"do":"clear","range":"A:A"}]}"#),
            "revert" => {
                ("application/json", r#"{"author":{"name":"API client"},"since":"1970-01-01T00:00:00Z"}"#)
            }
            _ => ("application/json", r#"{"values":[[1]]}"#),
        };
        for (method, operation) in operations.as_object().unwrap() {
            let (mut path, mut body) = (path.clone(), body.to_owned());
            if path.ends_with("/records") {
                let list =
                    json!({ "do": "set_values", "sheet": "Sheet2", "range": "A1", "values": [["a"], [1]] });
                write(
                    &stage.service,
                    "shop/commands",
                    &[],
                    json!({ "commands": [{ "do": "add_sheet" }, list] }),
                );
                let id = read(&stage.service, "shop/tables/Sheet2/records").json()["data"][0]["id"].take();
                path.extend((method == "delete").then(|| format!("?ids={}", id.as_str().unwrap())));
                let record = json!({ "id": (method == "patch").then_some(id), "fields": { "a": method } });
                body =
                    json!({ "records": [record], "key": Vec::from_iter((method == "put").then_some("a")) })
                        .to_string();
            }
            let key = format!("{method} {path}");
            let (route, parameters) =
                ((&*method.to_uppercase(), &*path), operation["parameters"].to_string());
            let body = if method == "get" { "" } else { &body };
            let send =
                |header| send_text(&stage.address(), route, &[header, ("content-type", media_type)], body);
            let headers = [("If-Match", etag(&stale)), ("If-None-Match", "*"), ("Idempotency-Key", &*key)];
            if method == "get" {
                assert!(send(headers[0]).status >= 400 && send(headers[1]).status >= 304, "{route:?}");
                continue;
            }
            for header in headers {
                let response = send(header);
                if !parameters.contains(header.0) {
                    assert_eq!(response.json()["code"], "unsupported_header", "{route:?} {header:?}");
                } else if header.0 == "If-Match" {
                    assert_eq!(response.status, 412, "{route:?} {response:?}");
                } else {
                    let (between, again) = (append(), send(header));
                    assert_eq!((etag(&again), &again.body), (etag(&response), &response.body), "{route:?}");
                    assert_eq!(etag(&read(&stage.service, "shop/values/A1")), etag(&between), "{route:?}");
                    honoring += 1;
                }
            }
        }
    }
    assert_eq!(honoring, 10);
    let statuses = [etag(&append()), etag(&stale)].map(|tag| {
        send_text(&stage.address(), ("GET", "/documents/shop/content"), &[("If-None-Match", tag)], "").status
    });
    assert_eq!(statuses, [304, 200]);
}
