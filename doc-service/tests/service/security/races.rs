//! Concurrent changes of access, through two services.

use std::thread;

use serde_json::{Value, json};

use crate::support::fixture::start_service_on;
use crate::support::team::start_fixture;
use crate::support::tokens::write_keys;

const ROUNDS: usize = 20;

#[test]
fn removed_manager_cannot_keep_access_by_sharing_at_the_same_moment() {
    let (stage, root) = start_fixture(&[]);
    let keys = write_keys(stage.cluster.dir().path());
    let other = start_service_on(&stage.cluster, &keys.each_ref().map(String::as_str));
    let [ana, ben, cleo] = ["Ana", "Ben", "Cleo"].map(|name| root.add_member(name, "write"));
    let ben = ben.with_service(&other);
    let id = ana.create_text("Plan", "text");
    let path = format!("/documents/{id}/sharing");
    let replace = format!("PUT {path}");

    for round in 0..ROUNDS {
        ana.request(&replace, json!({ "owner": ana.id, "people": { &ben.id: "admin" } }));
        let with_cleo = json!({ "owner": ana.id, "people": { &ben.id: "admin", &cleo.id: "read" } });
        thread::scope(|scope| {
            scope.spawn(|| ben.status(&replace, with_cleo));
            ana.request(&replace, json!({ "owner": ana.id }));
        });
        assert_eq!(ben.role(&id), Value::Null, "round {round}");
    }
}

#[test]
fn concurrent_grants_equal_a_serial_order() {
    let (stage, root) = start_fixture(&[]);
    let keys = write_keys(stage.cluster.dir().path());
    let other = start_service_on(&stage.cluster, &keys.each_ref().map(String::as_str));
    let [ana, ben, cleo, dan] = ["Ana", "Ben", "Cleo", "Dan"].map(|name| root.add_member(name, "write"));
    let ben = ben.with_service(&other);
    let plan = ana.create_text("Plan", "text");
    let in_folder = ana.request("POST /documents", json!({ "kind": "text", "folder": "Work" }))["id"].take();

    let in_folder = in_folder.as_str().unwrap();
    let folder = format!("/folders/{}", ana.folder_of(in_folder));
    for (path, id) in [(format!("/documents/{plan}"), &plan[..]), (folder, in_folder)] {
        let change = format!("PATCH {path}/sharing");
        for round in 0..ROUNDS / 2 {
            ana.request(&change, json!({ "people": { &ben.id: "admin", &cleo.id: null, &dan.id: null } }));
            let bens_status = thread::scope(|scope| {
                let by_ben = scope.spawn(|| ben.status(&change, json!({ "people": { &cleo.id: "read" } })));
                scope.spawn(|| root.request(&change, json!({ "people": { &dan.id: "comment" } })));
                ana.request(&change, json!({ "people": { &ben.id: null } }));
                by_ben.join().unwrap()
            });
            assert!([200, 204, 403].contains(&bens_status), "{path}, round {round}: {bens_status}");
            let expected = json!(["admin", null, (bens_status != 403).then_some("read"), "comment"]);
            assert_eq!(
                json!([&ana, &ben, &cleo, &dan].map(|user| user.role(id))),
                expected,
                "{path}, round {round}"
            );
        }
    }
}
