//! Tests the service with the ACL users from `docs/hosting/acl.md`.

use rustidocs_runtime::testing::{BlockingConnection, Cluster, Service, TestNode};
use serde_json::json;

use crate::support::channel::{Subscriber, append};
use crate::support::http::request;
use crate::support::resp::{connect_to_owner, wait_for_snapshot};
use crate::support::ws::Ws;

/// Returns the user's name and rules from the guide.
fn documented_acl_user(name: &'static str) -> Vec<&'static str> {
    let guide = include_str!("../../../../docs/hosting/acl.md");
    let (_, rest) = guide.split_once(&format!("    user {name} ")).unwrap();
    let (rules, _) = rest.split_once("\n\n").unwrap();
    std::iter::once(name).chain(rules.split_whitespace()).collect()
}

#[tokio::test]
async fn documented_acl_user_has_exactly_the_required_permissions() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let mut admins: Vec<BlockingConnection> = cluster.nodes().iter().map(TestNode::connect).collect();
    for admin in &mut admins {
        assert!(admin.call(&[vec!["ACL", "SETUSER"], documented_acl_user("rustidocs")].concat()).is_ok());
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

#[test]
fn documented_user_is_confined_to_one_document_on_redis() {
    documented_user_is_confined_to_one_document(&Cluster::start_redis(3, 0));
}

#[test]
fn documented_user_is_confined_to_one_document_on_rustidocs_nodes() {
    documented_user_is_confined_to_one_document(&Cluster::start_rustidocs(3, 0));
}

fn documented_user_is_confined_to_one_document(cluster: &Cluster) {
    for node in cluster.nodes() {
        for name in ["rustidocs", "ana"] {
            assert!(
                node.connect().call(&[vec!["ACL", "SETUSER"], documented_acl_user(name)].concat()).is_ok()
            );
        }
    }
    let url = format!("redis://rustidocs:PASSWORD@{}", cluster.node(0).address());
    let service = Service::start_on(&url, cluster.dir().path(), &[]);
    let sign_in = || {
        let mut wire = connect_to_owner(cluster, "notes");
        assert!(wire.call(&["AUTH", "ana", "PASSWORD"]).is_ok());
        wire
    };
    let mut ana = sign_in();
    assert!(ana.call(&["SET", "doc:{notes}", "a"]).is_ok());
    let mut channel = Subscriber::on(sign_in(), "doc:{notes}");
    assert_eq!(channel.next_of_type("content")["text"], "a");

    ana.call(&["PUBLISH", "doc:{notes}", &append("b")]);
    assert_eq!(channel.next_answer()["type"], "result");
    ana.call(&["XADD", "doc:{notes}:edits", "*", "json", &append("c")]);
    assert_eq!(channel.next_answer()["type"], "result");
    assert_eq!(ana.call(&["XRANGE", "doc:{notes}:results", "-", "+"]).elements().unwrap().len(), 2);
    for reply in ["doc:{other}", "docs:control"] {
        let edit = json!({ "do": "append", "text": "x", "reply": reply }).to_string();
        ana.call(&["PUBLISH", "doc:{notes}", &edit]);
        assert_eq!(channel.next_answer()["pointer"], "/reply");
    }
    wait_for_snapshot(cluster, "notes", "abc");

    for line in [
        "GET doc:{notes}x",
        "PUBLISH doc:{other} m",
        "PUBLISH docs:control m",
        "SUBSCRIBE doc:{other}",
        "PSUBSCRIBE doc:*",
        "XADD doc:{other}:edits * json m",
        "SET doc:{notes}:journal m",
        "SET doc:{notes}:meta m",
        "SCAN 0",
    ] {
        let reply = ana.call(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(reply.as_error().map(|error| error.code()), Some("NOPERM"), "{line}");
    }
    let log = service.process().unwrap().log();
    assert!(!log.contains("NOPERM"), "{log}");
}
