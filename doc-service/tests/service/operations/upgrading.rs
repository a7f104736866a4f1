//! Every build opens the data folders of all releases. `tests/fixtures` has one of each, with the folder of
//! its node as `node`, and without its password. Never change one: add the next.

use std::fs;
use std::path::Path;
use std::process::Command;

use rustidocs_runtime::testing::{Service, TempFolder, ports};
use serde_json::{Value, json};

use crate::support::team::User;
use crate::support::tokens::keys;

#[test]
fn the_data_folder_of_each_release_opens_with_documents_versions_and_members() {
    let fixtures = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures")).unwrap();
    let fixtures: Vec<_> = fixtures.map(|entry| entry.unwrap().path()).collect();
    assert!(!fixtures.is_empty());
    for fixture in fixtures {
        let (folder, port) = (TempFolder::new("upgrade"), ports::free_port());
        let data = folder.path();
        assert!(Command::new("tar").arg("xzf").arg(&fixture).current_dir(data).status().unwrap().success());
        fs::create_dir(data.join("cluster")).unwrap();
        fs::rename(data.join("node"), data.join(format!("cluster/{port}"))).unwrap();
        let keys = keys(data);
        let service = Service::start_alone(data, port, &[&keys[0], &keys[1]]);
        let admin = User::admin(&service);
        let get = |path: &str| admin.tries(&format!("GET {path}"), Value::Null);

        assert_eq!(get("/documents/plan?format=text").body, "We meet on Friday. Bring tea.", "{fixture:?}");
        let versions = get("/documents/plan/versions").json();
        let named = versions["versions"].as_array().unwrap().iter().find(|it| it["name"] == "First draft");
        let id = named.unwrap()["id"].as_str().unwrap();
        assert_eq!(get(&format!("/documents/plan/versions/{id}")).body, "We meet on Monday.");
        assert!(get("/members").body.contains("Cleo"));
        admin.tries("PUT /documents/shop/values/B1", json!({ "values": [[10]] }));
        assert_eq!(get("/documents/shop/values/B3").json()["values"], json!([[14.5]]));
    }
}
