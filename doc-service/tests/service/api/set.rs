//! Tests `SET` of the readable key: its base, its order among other writes, and its conflict messages.

use rustidocs_runtime::testing::{BlockingConnection, Cluster};
use serde_json::{Value, json};

use crate::support::fixture::ServiceFixture;
use crate::support::http::{request, send_text};
use crate::support::resp::{connect_to_owner, snapshot, wait_for_snapshot};
use crate::support::ws::Ws;

/// A document that a user has open, and a script's connections.
struct Scene {
    stage: ServiceFixture,
    ana: Ws,
    script: BlockingConnection,
    listener: BlockingConnection,
}

impl Scene {
    async fn start(text: &str) -> Scene {
        let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "20ms"]);
        let ana = Ws::join(&stage.address(), "notes").await;
        let script = connect_to_owner(&stage.cluster, "notes");
        let mut listener = connect_to_owner(&stage.cluster, "notes");
        listener.call(&["SUBSCRIBE", "doc:{notes}"]);

        let mut scene = Scene { stage, ana, script, listener };
        scene.edit(0, 0, text).await;
        scene
    }

    /// Makes the user's edit, and waits for its snapshot.
    async fn edit(&mut self, at: u32, deleted: u32, inserted: &str) {
        self.ana.splice(at, deleted, inserted).await;
        wait_for_snapshot(&self.stage.cluster, "notes", &self.ana.text());
    }

    fn revision(&mut self) -> String {
        self.script.call(&["HGET", "doc:{notes}:meta", "revision"]).as_str().unwrap().to_owned()
    }

    fn set(&mut self, base: Option<&str>, text: &str) {
        self.script.call(&["MULTI"]);
        if let Some(base) = base {
            self.script.call(&["SET", "doc:{notes}:base", base]);
        }
        self.script.call(&["SET", "doc:{notes}", text]);
        assert!(self.script.call(&["EXEC"]).elements().is_some());
    }

    /// Makes another write, which is applied after any waiting value.
    fn append(&self, text: &str) {
        let body = json!({ "commands": [{ "do": "append", "text": text }] });
        let response = request(&self.stage.service, "POST", "/documents/notes/commands", Some(body));
        assert_eq!(response.status, 200, "{response:?}");
    }

    fn next_conflict(&mut self) -> Value {
        loop {
            let message = self.listener.read().into_elements().unwrap();
            let message: Value = serde_json::from_slice(message[2].as_bytes().unwrap()).unwrap();
            if message["type"] == "conflict" {
                return message;
            }
        }
    }
}

#[tokio::test]
async fn value_is_merged_from_the_revision_that_it_names() {
    let mut scene = Scene::start("Ana paid\n").await;
    scene.edit(9, 0, "Ben open\n").await;
    let base = scene.revision();
    scene.edit(18, 0, "Dora open\n").await;

    // Without a base, this value would look like an unchanged copy of the first snapshot.
    scene.set(Some(&base), "Ana paid\n");
    scene.append("Eve open\n");
    scene.ana.wait_for_text("Ana paid\nDora open\nEve open\n").await;
    assert!(scene.script.call(&["GET", "doc:{notes}:base"]).is_null());

    let path = format!("/documents/notes/content?base={base}");
    let plain = [("content-type", "text/plain")];
    let response = send_text(&scene.stage.address(), ("PUT", &path), &plain, "Ana left\nBen open\n");
    assert_eq!(response.status, 200, "{response:?}");
    scene.ana.wait_for_text("Ana left\nDora open\nEve open\n").await;
}

#[tokio::test]
async fn base_of_an_unchanged_value_is_not_used_for_the_next_one() {
    let mut scene = Scene::start("one\n").await;
    let base = scene.revision();
    scene.edit(4, 0, "two and three\n").await;
    scene.set(Some(&base), "one\ntwo and three\n");
    scene.append("");

    scene.set(None, "one\ntwo and four\n");
    scene.append("five\n");
    scene.ana.wait_for_text("one\ntwo and four\nfive\n").await;
}

#[tokio::test]
async fn later_write_is_applied_after_the_value() {
    let mut scene = Scene::start("count 0").await;
    for count in 1..=5 {
        let base = scene.revision();
        scene.set(Some(&base), &format!("count {count} draft"));
        let body = json!({ "commands": [{ "do": "replace", "find": "draft", "with": "final" }] });
        let response = request(&scene.stage.service, "POST", "/documents/notes/commands", Some(body));
        assert_eq!(response.status, 200, "{response:?}");
        wait_for_snapshot(&scene.stage.cluster, "notes", &format!("count {count} final"));
    }
}

#[tokio::test]
async fn conflicts_and_rejections_are_reported_once_on_the_channel() {
    let mut scene = Scene::start("Pay 100 euros.").await;
    let base = scene.revision();
    scene.edit(4, 3, "250").await;

    scene.set(Some(&base), "Pay 175 euros.");
    scene.append("");
    let message = scene.next_conflict();
    let passages = json!([{ "line": 1, "base": "100", "current": "250", "written": "175" }]);
    assert_eq!((&message["applied"], &message["conflicts"]), (&json!(true), &passages));
    scene.ana.wait_for_text("Pay 250 175 euros.").await;

    scene.set(Some("0123456789abcdef"), "Pay nothing.");
    scene.append("");
    let message = scene.next_conflict();
    assert_eq!((&message["applied"], &message["code"]), (&json!(false), &json!("unknown_base")));
    assert_eq!(scene.script.call(&["GET", "doc:{notes}:refused"]).as_str(), Some("Pay nothing."));

    scene.script.call(&["MULTI"]);
    scene.script.call(&["DEL", "doc:{notes}"]);
    scene.script.call(&["LPUSH", "doc:{notes}", "item"]);
    scene.script.call(&["EXEC"]);
    scene.append("!");
    assert_eq!(scene.next_conflict()["detail"], "the value is not a string");
    wait_for_snapshot(&scene.stage.cluster, "notes", "Pay 250 175 euros.!");
}

#[tokio::test]
async fn bare_value_changes_a_line_that_a_user_has_added() {
    let mut scene = Scene::start("Ana paid\n").await;
    scene.edit(9, 0, "Ben open\n").await;
    let read = snapshot(&scene.stage.cluster, "notes").unwrap();
    scene.set(None, &read.replace("open", "paid"));
    scene.ana.wait_for_text("Ana paid\nBen paid\n").await;
}

#[tokio::test]
async fn value_that_builds_on_an_unmerged_one_inherits_its_base() {
    for names_base in [true, false] {
        let mut scene = Scene::start("first\nlog\n").await;
        let base = scene.revision();
        scene.edit(0, 0, "typed\n").await;
        scene.stage.service.process().unwrap().pause();
        scene.set(names_base.then_some(&base), "first\nlog\none\n");

        // The snapshot's revision has the typed line, so naming it would delete that line.
        assert_ne!(scene.revision(), base);
        let inherited = scene.script.call(&["GET", "doc:{notes}:base"]);
        scene.set(Some(inherited.as_str().unwrap_or_default()), "first\nlog\none\ntwo\n");
        scene.stage.service.process().unwrap().resume();
        scene.ana.wait_for_text("typed\nfirst\nlog\none\ntwo\n").await;
    }
}
