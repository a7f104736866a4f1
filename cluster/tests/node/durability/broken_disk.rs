//! Broken disks: a full device, a device that cannot sync, and files that cannot be created during a log
//! rewrite. The tests check the node's errors, which commands still work, and which data survives.
//!
//! The tests replace one of the node's files with a device (`/dev/full`, `/dev/null`) or a directory, so the
//! errors come from the OS itself.

use rustidocs_runtime::testing::{Process, TestDir, binary, wait};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use crate::durability::recovery::{SAVED, kill_and_start, log_file_for_key};
use crate::support::server::TestServer;

/// A key in a different range from all `{t}` keys.
const ELSEWHERE: &str = "elsewhere";

fn start(fsync: &str) -> TestServer {
    TestServer::start(&["--appendonly", "yes", "--appendfsync", fsync])
}

/// Starts a node whose log file for `{t}` is replaced with the given device. Another range already contains
/// saved data.
fn start_on_device(device: &str, fsync: &str) -> TestServer {
    let mut server = start(fsync);
    let mut client = server.connect();
    client.cmd(&format!("SET {ELSEWHERE} kept"));
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    server.node.terminate();
    let log = log_file_for_key(&server, "{t}");
    assert_ne!(log, log_file_for_key(&server, ELSEWHERE));
    fs::remove_file(&log).unwrap();
    symlink(device, &log).unwrap();
    server.node.start();
    server
}

#[test]
fn disk_errors_are_reported_to_the_client() {
    for (device, what) in
        [("/dev/full", "cannot write: No space left on device"), ("/dev/null", "cannot fsync: ")]
    {
        let mut server = start_on_device(device, "everysec");
        let log = log_file_for_key(&server, "{t}");
        let (mut client, mut other) = (server.connect(), server.connect());
        client.cmd(&format!("SET {ELSEWHERE}2 kept"));
        assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED, "the other ranges are unaffected");
        // The node accepts the write in memory. The disk error surfaces later.
        assert_eq!(client.cmd("SET {t} lost"), "+OK");
        let reply = client.cmd("WAITAOF 1 0 0");
        let expected = format!(
            "-MISCONF Errors writing to the AOF file: the store no longer accepts writes: {}: {what}",
            log.display()
        );
        assert!(reply.starts_with(&expected), "{reply}");
        for line in ["SET {t} more", "SET elsewhere v", "DEL elsewhere", "FLUSHALL", "LPUSH new v"] {
            let reply = other.cmd(line);
            assert!(reply.starts_with("-MISCONF "), "{line}: {reply}");
        }
        assert!(other.cmd("WAITAOF 1 0 0").starts_with("-MISCONF "));
        assert_eq!(other.cmd(&format!("GET {ELSEWHERE}")), "$kept");
        assert_eq!(server.info("persistence", "aof_last_write_status"), "err");
        // Space is available again, but after a failure the node must first reload its files.
        fs::remove_file(&log).unwrap();
        fs::write(&log, b"").unwrap();
        assert!(other.cmd("SET {t} more").starts_with("-MISCONF "));
        let mut client = kill_and_start(&mut server);
        for key in [ELSEWHERE.to_owned(), format!("{ELSEWHERE}2")] {
            assert_eq!(client.cmd(&format!("GET {key}")), "$kept");
        }
        assert_eq!(client.cmd("SET {t} v"), "+OK");
        assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
        assert_eq!(server.info("persistence", "aof_last_write_status"), "ok");
    }
}

#[test]
fn unsynced_write_is_not_acknowledged_with_appendfsync_always() {
    let server = start_on_device("/dev/null", "always");
    let mut client = server.connect();
    client.send_line("SET {t} lost");
    if let Some(reply) = client.try_read() {
        assert!(format!("{reply:?}").starts_with("-MISCONF "), "{reply:?}");
    }
    assert_eq!(server.connect().cmd(&format!("GET {ELSEWHERE}")), "$kept");
}

/// Rewrites the whole log and waits for completion.
fn rewrite(server: &TestServer) {
    let reply = server.connect().cmd("BGREWRITEAOF");
    assert_eq!(reply, "+Background append only file rewriting started");
    wait::until("the rewrite finishes", || server.info("persistence", "aof_rewrite_in_progress") == "0");
}

#[test]
fn failed_rewrite_does_not_affect_other_operations() {
    for name in ["base.2", "log.2", "manifest.new"] {
        let mut server = start("everysec");
        let mut client = server.connect();
        assert_eq!(client.cmd("SET {t} 1"), "+OK");
        let in_the_way = log_file_for_key(&server, "{t}").with_file_name(name);
        fs::create_dir(&in_the_way).unwrap();
        rewrite(&server);
        assert_eq!(server.info("persistence", "aof_last_bgrewrite_status"), "err", "{name}");
        assert_eq!(server.info("persistence", "aof_last_write_status"), "ok");
        let log = fs::read_to_string(server.node.log_path()).unwrap();
        assert!(log.contains("failed to rewrite a log range"), "{log}");
        assert!(log.contains(&in_the_way.display().to_string()), "{log}");
        // Writes continue and are saved.
        assert_eq!(client.cmd("APPEND {t} 2"), ":2");
        assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
        fs::remove_dir(&in_the_way).unwrap();
        rewrite(&server);
        assert_eq!(server.info("persistence", "aof_last_bgrewrite_status"), "ok", "{name}");
        assert_eq!(client.cmd("APPEND {t} 3"), ":3");
        assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
        let mut client = kill_and_start(&mut server);
        assert_eq!(client.cmd("GET {t}"), "$123");
    }
}

#[test]
fn node_rejects_writes_but_loses_no_data_if_manifest_cannot_be_written() {
    let mut server = start("everysec");
    let mut client = server.connect();
    assert_eq!(client.cmd("SET {t} 1"), "+OK");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    let manifest = log_file_for_key(&server, "{t}").with_file_name("manifest");
    let old = fs::read(&manifest).unwrap();
    fs::remove_file(&manifest).unwrap();
    fs::create_dir(&manifest).unwrap();
    rewrite(&server);
    let reply = client.cmd("SET {t} 2");
    assert!(reply.starts_with("-MISCONF ") && reply.contains("manifest.new: cannot rename"), "{reply}");
    assert!(client.cmd("WAITAOF 1 0 0").starts_with("-MISCONF "));
    assert_eq!(client.cmd("GET {t}"), "$1");
    server.node.kill();
    fs::remove_dir(&manifest).unwrap();
    fs::write(&manifest, old).unwrap();
    server.node.start();
    assert_eq!(server.connect().cmd("GET {t}"), "$1");
}

#[test]
fn startup_error_identifies_the_unwritable_directory() {
    let folder = TestDir::new("no-files");
    let file = folder.path().join("file");
    fs::write(&file, b"").unwrap();
    // Not even root can create files in the first path, a system directory. The second is not a directory.
    for dir in [Path::new("/proc/sys"), &file] {
        let args =
            ["--port", "0", "--bind", "127.0.0.1", "--appendonly", "yes", "--dir", dir.to_str().unwrap()];
        let mut process =
            Process::spawn(&binary::workspace_binary(binary::NODE), &args, &folder.path().join("log"));
        assert!(!process.wait().success());
        let reply = process.log();
        assert!(reply.contains(dir.to_str().unwrap()) && !reply.contains("panicked"), "{reply}");
    }
}
