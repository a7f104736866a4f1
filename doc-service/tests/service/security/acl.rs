//! Tests the service with the ACL user from `docs/hosting/acl.md`.

use rustidocs_runtime::testing::{BlockingConnection, Cluster, Service, TestNode};
use serde_json::json;

use crate::support::http::request;
use crate::support::resp::wait_for_snapshot;
use crate::support::ws::Ws;

/// Returns the user's name and rules from the guide.
fn documented_acl_user() -> Vec<&'static str> {
    let (_, rest) = include_str!("../../../../docs/hosting/acl.md").split_once("    user rustidocs").unwrap();
    let (rules, _) = rest.split_once("\n\n").unwrap();
    std::iter::once("rustidocs").chain(rules.split_whitespace()).collect()
}

#[tokio::test]
async fn documented_acl_user_has_exactly_the_required_permissions() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let mut admins: Vec<BlockingConnection> = cluster.nodes().iter().map(TestNode::connect).collect();
    for admin in &mut admins {
        assert!(admin.call(&[vec!["ACL", "SETUSER"], documented_acl_user()].concat()).is_ok());
    }
    let url = format!("redis://rustidocs:PASSWORD@{}", cluster.node(0).address());
    let mut service = Service::start_on(&url, cluster.dir().path(), &[]);
    let mut ana = Ws::join(&service.address(), "notes?saved=1").await;
    ana.type_text("confined").await;
    let (client, clock) = ana.own_clock();
    ana.wait_saved(client, clock).await;
    wait_for_snapshot(&cluster, "notes", "confined");
    for (method, path, body) in [
        ("POST", "/documents", Some(json!({ "kind": "sheet", "title": "Budget" }))),
        ("GET", "/documents", None),
        ("GET", "/documents/notes", None),
        ("GET", "/documents/notes/content", None),
        ("GET", "/metrics", None),
        ("DELETE", "/documents/notes", None),
    ] {
        let answer = request(&service, method, path, body);
        assert!(answer.status < 300, "{method} {path}: {answer:?}");
    }
    service.kill();

    for admin in &mut admins {
        for entry in admin.call(&["ACL", "LOG", "128"]).elements().unwrap() {
            // The service queries a setting that it needs only on Redis and Valkey.
            assert_eq!(entry.field("object").unwrap().as_str(), Some("config|get"), "{entry:?}");
        }
    }
    let mut wire = cluster.node(0).connect();
    assert!(wire.call(&["AUTH", "rustidocs", "PASSWORD"]).is_ok());
    for line in ["GET other", "PUBLISH other m", "PSUBSCRIBE *", "FLUSHALL", "ACL SETUSER rustidocs ~*"] {
        let reply = wire.call(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(reply.as_error().map(|error| error.code()), Some("NOPERM"), "{line}");
    }
}
