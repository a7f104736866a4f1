//! Tests reverts, restores and suggestions that compete with typing, and with each other through two
//! services.

use rustidocs_runtime::testing::{Cluster, Service};
use serde_json::{Value, json};

use super::events::create;
use super::{put, read};
use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::{TestResponse, request, send};
use crate::support::team::new_object_store;
use crate::support::ws::Ws;

/// Two services with a history, and the document "plan", which a user has typed.
struct Scene {
    stage: ServiceFixture,
    other: Service,
    ana: Ws,
}

impl Scene {
    async fn start(text: &str) -> Scene {
        let cluster = Cluster::start_rustidocs(3, 0);
        let objects = new_object_store(cluster.dir().path());
        let stage = ServiceFixture::with_cluster(cluster, &["--objects", &objects]);
        let other = start_service_on(&stage.cluster, &["--objects", &objects]);
        create(&stage.service, json!({ "kind": "text", "id": "plan" }));

        let ana = Ws::join(&stage.address(), "plan").await;
        let mut scene = Scene { stage, other, ana };
        scene.edit(0, 0, text).await;
        scene
    }

    async fn edit(&mut self, at: u32, deleted: u32, inserted: &str) {
        self.ana.splice(at, deleted, inserted).await;
        self.ana.wait_for_echo().await;
    }

    fn post(&self, path: &str, body: Value) -> TestResponse {
        request(&self.other, "POST", &format!("/documents/plan/{path}"), Some(body))
    }

    /// Sends the same request to both services at once. Both must succeed.
    fn post_to_both(&self, path: &str, body: Option<Value>) {
        let path = format!("/documents/plan/{path}");
        std::thread::scope(|scope| {
            for address in [self.stage.address(), self.other.address()] {
                let path = &path;
                let body = body.clone();
                scope.spawn(move || {
                    let response = send(&address, "POST", path, &[], body);
                    assert_eq!(response.status, 200, "{response:?}");
                });
            }
        });
    }

    /// Waits until the user has received every write, and checks the text.
    async fn assert_text(&mut self, expected: &str) {
        self.post("commands", json!({ "commands": [{ "do": "append", "text": "#" }] }));
        self.ana.wait_for_text(&format!("{expected}#")).await;
        self.edit(expected.len() as u32, 1, "").await;
    }
}

fn revert_request() -> Value {
    json!({ "author": { "name": "API client" }, "since": "1970-01-01T00:00:00Z" })
}

#[tokio::test]
async fn revert_keeps_what_a_user_has_retyped_and_is_applied_once() {
    let mut scene = Scene::start("Pay 100 euros to Ben on Monday.").await;
    put(&scene.other, "plan/content", "text/plain", "Pay 175 euros to Ben.");
    scene.ana.wait_for_text("Pay 175 euros to Ben.").await;
    scene.edit(4, 9, "250 dollars").await;

    scene.post_to_both("revert", Some(revert_request()));
    scene.assert_text("Pay 250 dollars to Ben on Monday.").await;
}

#[tokio::test]
async fn concurrent_restores_restore_the_text_once() {
    let mut scene = Scene::start("tea and cake").await;
    scene.assert_text("tea and cake").await;
    let revision = super::etag(&read(&scene.stage.service, "plan/content")).trim_matches('"').to_owned();
    scene.edit(3, 9, "").await;

    scene.post_to_both(&format!("revisions/{revision}/restore"), None);
    scene.assert_text("tea and cake").await;
}

#[tokio::test]
async fn suggestion_is_applied_once_and_only_to_unchanged_words() {
    let mut scene = Scene::start("Pay 100 euros and 300 yen.").await;
    scene.assert_text("Pay 100 euros and 300 yen.").await;
    for (id, find, suggestion) in [("euros", "100", "175"), ("yen", "300", "375")] {
        let body = json!({ "id": id, "do": "add", "find": find, "text": "Fee", "suggestion": suggestion });
        let response = scene.post("comments", body);
        assert_eq!(response.status, 200, "{response:?}");
    }

    scene.edit(21, 0, "0").await;
    let outdated = scene.post("comments", json!({ "do": "accept", "thread": "yen" }));
    assert_eq!(outdated.status, 409, "{outdated:?}");
    scene.post_to_both("comments", Some(json!({ "do": "accept", "thread": "euros" })));
    scene.assert_text("Pay 175 euros and 3000 yen.").await;
}
