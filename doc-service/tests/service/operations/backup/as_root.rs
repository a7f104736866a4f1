//! Tests that commands that are run with `sudo` leave the data usable for the service.

use std::fs;
use std::os::unix::process::CommandExt;
use std::process::Command;

use rustidocs_runtime::testing::{Service, TestDir, binary, ports};

use super::flip_bit;
use crate::support::team::TestUser;

const SERVICE_USER: u32 = 4_321;

#[test]
fn commands_run_by_root_create_files_as_the_owner_of_the_data() {
    let folder = TestDir::new("as-root");
    let probe = Command::new("ls").arg(folder.path()).uid(SERVICE_USER).gid(SERVICE_USER).status();
    if !probe.is_ok_and(|status| status.success()) {
        eprintln!("skipped: this test needs root, and a temporary directory that other users can read");
        return;
    }
    // The other user may not have access to the build directory.
    for name in [binary::SERVER, binary::NODE] {
        let built = binary::workspace_binary(name);
        assert!(Command::new("install").arg(built).arg(folder.path()).status().unwrap().success());
    }
    let shell = |line: &str| {
        let output = Command::new("sh").args(["-c", line]).current_dir(folder.path()).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };

    let data = folder.path().join("srv/data");
    let mut service = Service::start_standalone(&data, ports::free_port(), &[]);
    TestUser::admin(&service).create_text("Plan", "the words of plan");
    service.terminate();
    flip_bit(&data.join("cluster"), b"the words of plan");
    fs::create_dir_all(folder.path().join(format!("srv/new/cluster/{}", ports::free_port()))).unwrap();
    shell(&format!("chown -R {SERVICE_USER}:{SERVICE_USER} srv"));

    for line in [
        "./rustidocs-node repair srv/data",
        "./rustidocs-server backup srv/all.zip --data srv/data",
        "./rustidocs-server restore srv/all.zip --data srv/new",
    ] {
        shell(line);
        assert_eq!(shell("find srv -uid 0 -o -gid 0"), "", "{line}");
    }
}
