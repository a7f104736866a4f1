//! Tests the service with the user that `docs/USERS.md` gives it.

use rustidocs_runtime::testing::{Cluster, Node, Service, Wire};
use serde_json::json;

use crate::support::http::request;
use crate::support::resp::wait_snapshot;
use crate::support::ws::Ws;

/// Returns the name and the rules of the user, as the guide has them.
fn user_of_the_guide() -> Vec<&'static str> {
    let (_, rest) = include_str!("../../../../docs/USERS.md").split_once("    user rustidocs").unwrap();
    let (rules, _) = rest.split_once("\n\n").unwrap();
    std::iter::once("rustidocs").chain(rules.split_whitespace()).collect()
}

#[tokio::test]
async fn the_user_of_the_guide_is_refused_nothing_that_the_service_needs_and_reaches_nothing_else() {
    let cluster = Cluster::ours(3, 0);
    let mut admins: Vec<Wire> = cluster.nodes().iter().map(Node::wire).collect();
    for admin in &mut admins {
        assert!(admin.call(&[vec!["ACL", "SETUSER"], user_of_the_guide()].concat()).is_ok());
    }
    let url = format!("redis://rustidocs:PASSWORD@{}", cluster.node(0).address());
    let mut service = Service::start_on(&url, cluster.folder().path(), &[]);
    let mut ana = Ws::join(&service.address(), "notes?saved=1").await;
    ana.type_in("confined").await;
    let (client, clock) = ana.own();
    ana.wait_saved(client, clock).await;
    wait_snapshot(&cluster, "notes", "confined");
    for (method, path, body) in [
        ("POST", "/documents", Some(json!({ "kind": "sheet", "title": "Budget" }))),
        ("GET", "/documents", None),
        ("GET", "/documents/notes", None),
        ("GET", "/metrics", None),
        ("DELETE", "/documents/notes", None),
    ] {
        let answer = request(&service, method, path, body);
        assert!(answer.status < 300, "{method} {path}: {answer:?}");
    }
    service.kill();

    for admin in &mut admins {
        for entry in admin.call(&["ACL", "LOG", "128"]).elements().unwrap() {
            // The service asks for a setting that it needs only on Redis and Valkey.
            assert_eq!(entry.field("object").unwrap().as_str(), Some("config|get"), "{entry:?}");
        }
    }
    let mut wire = cluster.node(0).wire();
    assert!(wire.call(&["AUTH", "rustidocs", "PASSWORD"]).is_ok());
    for line in ["GET other", "PUBLISH other m", "PSUBSCRIBE *", "FLUSHALL", "ACL SETUSER rustidocs ~*"] {
        let reply = wire.call(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(reply.as_error().map(|error| error.code()), Some("NOPERM"), "{line}");
    }
}
