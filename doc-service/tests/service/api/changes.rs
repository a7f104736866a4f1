//! Tests change notifications for the desktop and web apps (`docs/decisions/one-replica.md`).

use futures_util::StreamExt;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::testing::Service;
use rustidocs_runtime::time::{Duration, timeout};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, client_async};

use crate::support::fixture::start_service_on;
use crate::support::team::{TestUser, start_fixture};
use crate::support::tokens::write_keys;

/// The timeout for these tests. It is shorter than the service's periodic notification interval.
const DEADLINE: Duration = Duration::from_secs(40);

struct Watcher(WebSocketStream<TcpStream>);

impl Watcher {
    async fn open(service: &Service, user: &TestUser, query: &str) -> Watcher {
        let request = format!("ws://{}/api/v1/changes?token={}&{query}", service.address(), user.token);
        Watcher(client_async(request, TcpStream::connect(&service.address()).await.unwrap()).await.unwrap().0)
    }

    /// Returns the next text message or close code.
    async fn next(&mut self) -> String {
        let next = async {
            loop {
                match self.0.next().await.unwrap().unwrap() {
                    Message::Text(text) => return text.to_string(),
                    Message::Close(frame) => return frame.unwrap().code.to_string(),
                    _ => {}
                }
            }
        };
        timeout(DEADLINE, next).await.expect("timed out waiting for a notification")
    }
}

#[tokio::test]
async fn watchers_on_other_instances_are_notified_of_changes() {
    let (stage, admin) = start_fixture(&[]);
    let other = start_service_on(
        &stage.cluster,
        &write_keys(stage.cluster.dir().path()).each_ref().map(String::as_str),
    );
    for (query, request, body) in [
        ("", "POST /documents", json!({ "kind": "sheet", "id": "shop" })),
        ("document=shop", "PATCH /documents/shop", json!({ "title": "Shop" })),
        ("content=shop", "PUT /documents/shop/values/A1", json!({ "values": [[1]] })),
        (
            "document=shop",
            "POST /documents/shop/comments",
            json!({ "do": "add", "cell": "A1", "text": "Why?" }),
        ),
    ] {
        let mut watcher = Watcher::open(&other, &admin, query).await;
        assert_eq!(watcher.next().await, "changed", "expected a notification on connecting to {query}");
        admin.request(request, body);
        assert_eq!(watcher.next().await, "changed", "after {request}");
    }
}

#[tokio::test]
async fn guests_can_watch_only_the_shared_document() {
    let (stage, admin) = start_fixture(&[]);
    let [shared, private] = ["Shared", "Private"].map(|title| admin.create_text(title, "text"));
    let guest = admin.create_link(&shared, json!({ "role": "read" }));
    for topic in ["document", "content"] {
        assert_eq!(
            Watcher::open(&stage.service, &guest, &format!("{topic}={private}")).await.next().await,
            "4403"
        );
    }
    let mut watcher = Watcher::open(&stage.service, &guest, &format!("content={shared}")).await;
    assert_eq!(watcher.next().await, "changed");
    admin.request(&format!("DELETE /documents/{shared}/links/{}", guest.id), Value::Null);
    assert_eq!(watcher.next().await, "4401");
}
