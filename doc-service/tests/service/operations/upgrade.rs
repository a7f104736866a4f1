//! Every build must be able to open the data directories of all releases. `tests/fixtures` contains one
//! directory per release, with the node's directory renamed to `node` and the password removed. Never edit an
//! existing fixture. Add a new one instead.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustidocs_runtime::testing::{Service, TestDir, binary, ports, wait};
use serde_json::{Value, json};
use shared::format::{FORMAT_MAX, VERSION};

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

/// Returns the contents of all files under a directory.
fn read_files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(read_files(&path));
        } else {
            files.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    files
}

#[test]
fn reports_its_version_and_refuses_newer_data_without_touching_it() {
    let folder = TestDir::new("format");
    let data = folder.path();
    let port = ports::free_port();
    let keys = write_keys(data);
    let node = data.join(format!("cluster/{port}"));
    let mut service = Service::start_standalone(data, port, &[&keys[0], &keys[1]]);
    let admin = TestUser::admin(&service);
    let current = format!("format {FORMAT_MAX}\n");
    wait::until("the format is recorded", || {
        data.join("format").exists()
            && fs::read_to_string(node.join("nodes.conf")).unwrap().contains(&current)
    });

    let health = admin.try_request("GET /healthz", Value::Null).json();
    assert_eq!(health["format"], FORMAT_MAX);
    for (release, program) in [(&health["releases"][0], "node"), (&health["releases"][1], "service")] {
        assert_eq!(release["version"], VERSION, "{health}");
        assert_eq!(release["program"], program, "{health}");
    }
    let metrics = admin.try_request("GET /metrics", Value::Null).body;
    assert!(metrics.contains(&format!("program=\"service\",version=\"{VERSION}\"")), "{metrics}");
    service.terminate();

    let newer = FORMAT_MAX + 1;
    let mut server = Command::new(binary::workspace_binary(binary::SERVER));
    server.args(["--listen", "127.0.0.1:0", "--data"]).arg(data);
    let start_node = || {
        let mut command = Command::new(binary::workspace_binary(binary::NODE));
        command.args(["--cluster-enabled", "yes", "--port", &port.to_string(), "--dir"]).arg(&node);
        command
    };
    for (mut command, file, text) in [
        (server, data.join("format"), format!("{newer}\n")),
        (start_node(), node.join("nodes.conf"), format!("unknown line\nformat {newer}\n")),
        (start_node(), node.join("appendonlydir/format"), format!("rustidocs store {newer}\n")),
    ] {
        let original = fs::read(&file).unwrap();
        fs::write(&file, text).unwrap();
        let before = read_files(data);
        let output = command.output().unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(!output.status.success(), "{file:?}");
        assert!(
            printed.contains(&format!("format {newer}")) || printed.contains("unsupported format"),
            "{printed}"
        );
        assert!(read_files(data) == before, "{file:?}: the data has changed");
        fs::write(&file, original).unwrap();
    }
}
