//! Tests a single machine whose system clock is wrong. `machines` tests one such machine in a cluster.

use std::process::Command;

use rustidocs_runtime::testing::{Service, TestDir, ports, wait};
use rustidocs_runtime::time::now_ms;
use serde_json::{Value, json};

use crate::support::team::TestUser;
use crate::support::tokens::write_keys;

/// Returns the environment variables that load libfaketime, as `NAME=VALUE`.
pub(super) fn fake_time_env() -> Vec<String> {
    let found = Command::new("faketime").args(["-m", "-f", "+0", "printenv", "LD_PRELOAD"]).output().unwrap();
    let library = String::from_utf8(found.stdout).unwrap();
    vec![format!("LD_PRELOAD={}", library.trim()), "FAKETIME_DONT_FAKE_MONOTONIC=1".into()]
}

/// Checks that a version's timestamp is not in the future.
#[track_caller]
pub(super) fn assert_not_in_future(version: &str) {
    let (time, _) = version.rsplit('/').next().unwrap().split_once('-').unwrap();
    assert!(time.parse::<u64>().unwrap() < now_ms() + 60_000, "version {version} is in the future");
}

#[test]
fn wrong_clock_does_not_affect_history_trash_links_or_sessions() {
    let folder = TestDir::new("clock");
    let (keys, offset) = (write_keys(folder.path()), folder.path().join("offset"));
    let mut service = Service::start_standalone(folder.path(), ports::free_port(), &[&keys[0], &keys[1]]);
    let root = TestUser::admin(&service);
    let ana = root.add_member("Ana", "write");
    let [plan, gone] = ["Plan", "Gone"].map(|title| ana.create_text(title, "one"));
    let guest = ana.create_link(&plan, json!({ "role": "read", "expires_in": "1h" }));
    ana.request(&format!("DELETE /documents/{gone}"), Value::Null);
    let mut env = fake_time_env();
    env.extend([format!("FAKETIME_TIMESTAMP_FILE={}", offset.display()), "FAKETIME_NO_CACHE=1".into()]);

    // The clock jumps while the service is running.
    service.terminate();
    std::fs::write(&offset, "+0").unwrap();
    service.start_with_env(&env);
    std::fs::write(&offset, "+400d").unwrap();
    assert_not_in_future(&ana.name_version(&plan, "Meanwhile"));
    assert!(service.stop().1.contains("ignoring the system clock"));

    // The service starts with the wrong clock. Erase requests are handled right after the trash is swept.
    let request = folder.path().join("objects/erase/request");
    std::fs::create_dir_all(request.parent().unwrap()).unwrap();
    std::fs::write(&request, "").unwrap();
    service.start_with_env(&env);
    wait::until("the trash has been swept", || !request.exists());
    assert_eq!(root.get(&format!("/documents/{plan}/links"))["data"], json!([]));
    service.terminate();

    service.start();
    ana.request(&format!("POST /trash/{gone}/restore"), Value::Null);
    assert_eq!([ana.read(&gone), guest.read(&plan)], ["one", "one"]);
}
