//! Runs the programs in `examples/`.

use std::path::Path;

use serde_json::json;
use shared::testing::{Cluster, npm, ports};

use crate::support::http::{request, send};
use crate::support::lines::Lines;
use crate::support::stage::Stage;
use crate::support::tokens::{keys, token};
use crate::support::yjs::Yjs;

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples");

#[test]
fn python_follows_a_sheet_also_over_a_restart() {
    let mut stage = Stage::ours();
    let put = |stage: &Stage, values| {
        request(&stage.service, "PUT", "/documents/shop/values/A1", Some(json!({ "values": [values] })));
    };
    request(&stage.service, "POST", "/documents", Some(json!({ "kind": "sheet", "id": "shop" })));
    put(&stage, json!([3, "=A1*2"]));
    let script = format!("{EXAMPLES}/follow_sheet.py");
    let printed = Lines::of("python3", &[&script, &format!("http://{}", stage.address()), "shop"]);
    assert_eq!([printed.next(), printed.next()], ["Sheet1!A1 = 3", "Sheet1!B1 = 6"]);
    put(&stage, json!([4]));
    assert_eq!([printed.next(), printed.next()], ["Sheet1!A1 = 4 (Program)", "Sheet1!B1 = 8 (Program)"]);
    stage.service.kill();
    stage.service.start();
    put(&stage, json!([4, null]));
    assert!(printed.next().starts_with("Sheet1!B1 = null"));
}

#[test]
fn people_sign_in_to_the_tiptap_page_and_ten_lines_follow_them() {
    npm::install(&Path::new(EXAMPLES).join("tiptap"));
    let (cluster, port) = (Cluster::ours(3, 0), ports::free_port());
    let [flag, secret, ..] = keys(cluster.folder().path());
    let stage = Stage::on(cluster, &[&flag, &secret, "--allow-origin", &format!("http://127.0.0.1:{port}")]);
    let reader = token(json!({ "document": "handbook", "role": "read" }));
    let mut people = Yjs::run(&["examples.mjs", &stage.address()]);
    people.ask("signIn", json!({ "port": port, "secret": secret }));
    people.ask("type", json!({ "text": "Tea" }));
    people.ask("follow", json!({ "token": reader }));
    people.ask("follows", json!({ "said": [null, "Tea"] }));
    people.ask("type", json!({ "text": " & cake" }));
    people.ask("follows", json!({ "said": ["Ana", "Tea & cake"] }));
    let path = "/documents/handbook/content?as=html";
    let html = send(&stage.address(), "GET", path, &[("authorization", &format!("Bearer {reader}"))], None);
    assert_eq!(html.body.trim(), "<p>Tea &amp; cake</p>");
}
