//! Tests request ids, the request log and the HTTP metrics.

use rustidocs_runtime::testing::{Cluster, Service, wait};
use serde_json::json;

use crate::support::fixture::ServiceFixture;
use crate::support::http::{TestResponse, request, send};
use crate::support::team::start_fixture;

fn request_id(response: &TestResponse) -> &str {
    let id = response.head.lines().find_map(|line| line.strip_prefix("x-request-id: "));
    id.unwrap_or_else(|| panic!("no request id: {response:?}"))
}

/// Waits for the log line that reports a response.
fn log_line(service: &Service, response: &TestResponse) -> String {
    let find = || {
        let log = service.process().unwrap().log();
        log.lines()
            .find(|line| line.contains(request_id(response)) && line.contains("status="))
            .map(str::to_owned)
    };
    wait::until("the request is in the log", || find().is_some());
    find().unwrap()
}

#[test]
fn rejected_requests_are_logged_with_their_id_but_without_secrets() {
    let (stage, admin) = start_fixture(&[]);
    let bearer = format!("Bearer {}", admin.token);
    let origin = ("origin", "https://evil.example");
    for (method, path, header, status, route) in [
        ("GET", "/documents/Secret/events?token=Secret", None, 401, "/api/v1/documents/{id}/events"),
        ("GET", "/documents/Secret", Some(("authorization", &*bearer)), 404, "/api/v1/documents/{id}"),
        ("GET", "/documents?search=Secret", Some(origin), 403, "/api/v1/documents"),
        ("PUT", "/healthz?Secret", None, 405, "/healthz"),
        ("GET", "/Secret", None, 404, "unmatched"),
    ] {
        let response = send(&stage.address(), method, path, header.as_slice(), None);
        assert_eq!(response.status, status, "{response:?}");
        let line = log_line(&stage.service, &response);
        for part in ["DEBUG", &format!("method={method} route={route}}}"), &format!("status={status}")] {
            assert!(line.contains(part), "{part} in {line}");
        }
    }
    let log = stage.service.process().unwrap().log();
    assert!(!log.contains("Secret") && !log.contains(&admin.token), "{log}");
}

#[test]
fn server_errors_are_logged_as_warnings() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 0), &[]);
    stage.cluster.node_mut(0).kill();
    let response = request(&stage.service, "GET", "/cluster", None);
    assert_eq!(response.status, 503, "{response:?}");
    let line = log_line(&stage.service, &response);
    assert!(line.contains("WARN") && line.contains("status=503"), "{line}");
}

#[test]
fn client_can_choose_a_harmless_request_id() {
    let stage = ServiceFixture::rustidocs();
    let id_for = |id: &str| {
        request_id(&send(&stage.address(), "GET", "/help", &[("x-request-id", id)], None)).to_owned()
    };
    let uuid = "3f2b8c1e-9d4a-4e57-b0a6-1c2d3e4f5a6b";
    assert_eq!(id_for(uuid), uuid);
    for harmful in ["", "a status=200", &"x".repeat(65)] {
        assert_eq!(id_for(harmful).len(), 16, "{harmful:?}");
    }
    assert_ne!(id_for(""), id_for(""));
}

#[test]
fn metrics_count_requests_by_route_and_status() {
    let stage = ServiceFixture::rustidocs();
    request(&stage.service, "POST", "/documents", Some(json!({ "kind": "text", "id": "plan" })));
    for path in
        ["/documents/plan", "/documents/ghost1", "/documents/ghost2", "/ghost3", "/documents/ghost4/x"]
    {
        request(&stage.service, "GET", path, None);
    }
    let metrics = request(&stage.service, "GET", "/metrics", None).body;
    for line in [
        r#"rustidocs_http_requests_total{route="/api/v1/documents/{id}",status="200"} 1"#,
        r#"rustidocs_http_requests_total{route="/api/v1/documents/{id}",status="404"} 2"#,
        r#"rustidocs_http_requests_total{route="unmatched",status="404"} 2"#,
        r#"rustidocs_http_request_seconds_count{route="/api/v1/documents/{id}",status="404"} 2"#,
    ] {
        assert!(metrics.lines().any(|it| it == line), "{line} in {metrics}");
    }
    assert!(!metrics.contains("ghost"), "{metrics}");
}
