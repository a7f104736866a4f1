//! Tests that a revision works everywhere, wherever it was read (`docs/building/api-conventions.md`).

use rustidocs_runtime::testing::Cluster;
use serde_json::{Value, json};

use super::events::{Events, create};
use super::{etag, read, write};
use crate::support::fixture::ServiceFixture;
use crate::support::http::{request, send_text};
use crate::support::team::new_object_store;
use crate::support::ws::Ws;

fn start_with_history() -> ServiceFixture {
    let cluster = Cluster::start_rustidocs(3, 0);
    let objects = new_object_store(cluster.dir().path());
    ServiceFixture::with_cluster(cluster, &["--objects", &objects])
}

fn replace(old: &str, new: &str) -> Value {
    json!({ "commands": [{ "do": "replace", "find": old, "with": new }] })
}

#[tokio::test(flavor = "multi_thread")]
async fn revision_from_any_source_works_everywhere() {
    let stage = start_with_history();
    let service = &stage.service;
    for source in ["event", "etag", "history"] {
        let path = |rest: &str| format!("{source}/{rest}");
        create(service, json!({ "kind": "text", "id": source, "content": "X tea at five" }));
        let mut events = Events::open(service, &path("events"), &Value::Null);
        events.next();
        // A deletion has no clock, so only the hash of the deletions reflects it.
        let mut ana = Ws::join(&stage.address(), source).await;
        ana.delete_prefix(2).await;
        ana.wait_for_echo().await;
        let (_, from_event) = events.next();
        let revision = match source {
            "event" => from_event,
            "etag" => etag(&read(service, &path("content?as=yjs"))).trim_matches('"').into(),
            _ => write(service, &path("revisions"), &[], json!({ "name": "Five" })).json()["revision"].take(),
        };
        let name = revision.as_str().unwrap();

        let condition = [("if-match", name)];
        let written = write(service, &path("commands"), &condition, replace("five", "six"));
        assert_eq!(written.status, 200, "{source}: {written:?}");
        assert_eq!(
            write(service, &path("commands"), &condition, replace("tea", "jam")).status,
            412,
            "{source}"
        );

        let (missed, after) = Events::open(service, &path("events"), &revision).next();
        assert_eq!((&missed["type"], &after), (&json!("change"), &written.json()["revision"]), "{source}");

        assert_eq!(read(service, &path(&format!("revisions/{name}"))).body, "tea at five", "{source}");
        let changes = read(service, &path(&format!("revisions/current/changes?base={name}"))).body;
        assert!(changes.contains("removed") && !changes.contains('X'), "{source}: {changes}");

        let put = format!("/documents/{source}/content?base={name}");
        send_text(&stage.address(), ("PUT", &put), &[("content-type", "text/plain")], "cake at five");
        assert_eq!(read(service, &path("content")).body, "cake at six", "{source}");

        request(service, "POST", &format!("/documents/{source}/revisions/{name}/restore"), None);
        assert_eq!(read(service, &path("content")).body, "tea at five", "{source}");
    }
}

#[test]
fn unknown_revision_is_never_taken_for_another() {
    let stage = start_with_history();
    let service = &stage.service;
    create(service, json!({ "kind": "text", "id": "plan", "content": "tea" }));
    for name in ["0123456789abcdef", "5-5", "99999999999999-0"] {
        assert_eq!(write(service, "plan/commands", &[("if-match", name)], replace("tea", "jam")).status, 412);
        assert_eq!(read(service, &format!("plan/revisions/{name}")).status, 404, "{name}");
        assert_eq!(Events::open(service, "plan/events", &name.into()).next().0["text"], "tea");
        let put = format!("/documents/plan/content?base={name}");
        let merged = send_text(&stage.address(), ("PUT", &put), &[("content-type", "text/plain")], "jam");
        assert_eq!(merged.json()["code"], "unknown_base", "{name}");
    }
}

#[test]
fn stream_restarts_if_values_can_change_without_a_new_revision() {
    let stage = ServiceFixture::rustidocs();
    let service = &stage.service;
    create(service, json!({ "kind": "sheet", "id": "shop" }));
    let mut events = Events::open(service, "shop/events", &Value::Null);
    events.next();
    for (formula, expected) in [("=1+1", "change"), ("=TODAY()", "content")] {
        write(service, "shop/values/A1", &[], json!({ "values": [[formula]] }));
        let (_, revision) = events.next();
        write(service, "shop/values/B1", &[], json!({ "values": [[formula]] }));
        events.next();
        assert_eq!(Events::open(service, "shop/events", &revision).next().0["type"], expected, "{formula}");
    }
}
