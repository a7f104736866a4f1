//! Every build must be able to open the data directories of all releases. `tests/fixtures` contains one
//! directory per release, with the node's directory renamed to `node` and the password removed. Never edit an
//! existing fixture. Add a new one instead.

use std::fs;
use std::path::Path;
use std::process::Command;

use rustidocs_runtime::testing::{Service, TestDir, ports};
use serde_json::{Value, json};

use crate::support::team::TestUser;
use crate::support::tokens::write_keys;

#[test]
fn opens_data_from_all_previous_releases() {
    let fixtures = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures")).unwrap();
    let fixtures: Vec<_> = fixtures.map(|entry| entry.unwrap().path()).collect();
    assert!(!fixtures.is_empty());
    for fixture in fixtures {
        let (folder, port) = (TestDir::new("upgrade"), ports::free_port());
        let data = folder.path();
        assert!(Command::new("tar").arg("xzf").arg(&fixture).current_dir(data).status().unwrap().success());
        fs::create_dir(data.join("cluster")).unwrap();
        fs::rename(data.join("node"), data.join(format!("cluster/{port}"))).unwrap();
        let keys = write_keys(data);
        let service = Service::start_standalone(data, port, &[&keys[0], &keys[1]]);
        let admin = TestUser::admin(&service);
        let get = |path: &str| admin.try_request(&format!("GET {path}"), Value::Null);

        assert_eq!(
            get("/documents/plan/content?as=text").body,
            "We meet on Friday. Bring tea.",
            "{fixture:?}"
        );
        let versions = get("/documents/plan/revisions").json();
        let named = versions["data"].as_array().unwrap().iter().find(|it| it["name"] == "First draft");
        let id = named.unwrap()["revision"].as_str().unwrap();
        assert_eq!(get(&format!("/documents/plan/revisions/{id}")).body, "We meet on Monday.");
        assert!(get("/members").body.contains("Cleo"));
        admin.try_request("PUT /documents/shop/values/B1", json!({ "values": [[10]] }));
        assert_eq!(get("/documents/shop/values/B3").json()["values"], json!([[14.5]]));
    }
}
