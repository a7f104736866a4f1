//! Tests how a node behaves when its disk is full.
//!
//! The test sets a file size limit (RLIMIT_FSIZE) on the running node, so writes fail as on a full disk.

use rustidocs_runtime::testing::{BlockingConnection, Process, TestDir, binary, ports, wait};
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use std::path::Path;

use crate::support::raw::RawClient;

/// The file size limit used to simulate a full disk, in bytes.
const FULL_BYTES: u64 = 256 * 1024;

const SAVED: &str = "*[:1, :0]";

/// Starts a node that gets an error instead of a signal when a file exceeds the limit.
fn start(folder: &Path, port: u16, fsync: &str) -> Process {
    let (port_text, dir) = (port.to_string(), folder.display().to_string());
    let node = binary::workspace_binary(binary::NODE).display().to_string();
    let mut args =
        vec!["-c", "trap '' XFSZ; exec \"$@\"", "sh", &node, "--port", &port_text, "--bind", "127.0.0.1"];
    args.extend(["--dir", &dir, "--appendonly", "yes", "--appendfsync", fsync]);
    let mut process = Process::spawn(Path::new("/bin/sh"), &args, &folder.join("log"));
    process.wait_ready(|| {
        BlockingConnection::try_connect(port).and_then(|mut wire| wire.try_call(&["PING"])).is_some()
    });
    process
}

fn fill_disk(process: &Process) {
    let limit = Rlimit { current: Some(FULL_BYTES), maximum: None };
    prlimit(Pid::from_raw(process.id() as i32), Resource::Fsize, limit).unwrap();
}

#[test]
fn full_disk_makes_the_node_read_only() {
    let folder = TestDir::new("full");
    let port = ports::free_port();
    let mut process = start(folder.path(), port, "everysec");
    let (mut client, mut other) = (RawClient::connect(port, false), RawClient::connect(port, false));
    let value = "x".repeat(1_000);
    // All keys share one slot, and thus one file.
    let mut saved = 0;
    let refused = loop {
        if saved == 100 {
            fill_disk(&process);
        }
        let written = client.cmd(&format!("SET {{t}}{saved} {value}"));
        if written != "+OK" {
            break written;
        }
        match client.cmd("WAITAOF 1 0 0") {
            reply if reply == SAVED => saved += 1,
            reply => break reply,
        }
        assert!(saved < 2_000, "the disk never filled up");
    };
    assert!(refused.starts_with("-MISCONF Errors writing to the AOF file: "), "{refused}");
    assert!(
        refused.contains("range-") && refused.contains("File too large"),
        "the error names the file and cause: {refused}"
    );
    assert!(saved > 150, "{saved} keys were saved");
    for line in ["SET {t}more v", "SET elsewhere v", "DEL {t}0", "FLUSHALL", "EXPIRE {t}0 1"] {
        let reply = other.cmd(line);
        assert!(reply.starts_with("-MISCONF "), "{line}: {reply}");
    }
    assert!(other.cmd("WAITAOF 1 0 0").starts_with("-MISCONF "), "nothing is reported as saved");
    assert_eq!(client.cmd("MULTI"), "+OK");
    assert!(client.cmd("SET {t}more v").starts_with("-MISCONF "));
    assert_eq!(client.cmd("EXEC"), "-EXECABORT Transaction discarded because of previous errors.");
    for number in 0..saved {
        assert_eq!(other.cmd(&format!("STRLEN {{t}}{number}")), ":1000");
    }
    let info = other.cmd("INFO persistence");
    assert!(info.contains("aof_last_write_status:err") && info.contains("aof_last_write_error:"), "{info}");
    assert!(process.is_running());
    process.kill();
    let mut process = start(folder.path(), port, "everysec");
    let mut client = RawClient::connect(port, false);
    for number in 0..saved {
        assert_eq!(client.cmd(&format!("GET {{t}}{number}")), format!("${value}"));
    }
    assert_eq!(client.cmd("SET {t}more v"), "+OK");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    assert!(!process.log().contains("panicked"));
    assert!(process.terminate().success());
}

#[test]
fn only_persisted_writes_are_acknowledged_with_appendfsync_always() {
    let folder = TestDir::new("full");
    let port = ports::free_port();
    let mut process = start(folder.path(), port, "always");
    let (mut client, mut reader) = (RawClient::connect(port, false), RawClient::connect(port, false));
    let value = "x".repeat(1_000);
    fill_disk(&process);
    let mut answered = 0;
    loop {
        client.send_line(&format!("SET {{t}}{answered} {value}"));
        // The write that did not fit receives no reply, and its connection is closed.
        match client.try_read() {
            Some(reply) if reply.kind == '+' => answered += 1,
            Some(reply) => break assert!(format!("{reply:?}").starts_with("-MISCONF "), "{reply:?}"),
            None => break,
        }
        assert!(answered < 2_000, "the disk never filled up");
    }
    assert!(answered > 150, "{answered} writes were acknowledged");
    assert!(reader.cmd("SET k v").starts_with("-MISCONF "));
    assert_eq!(reader.cmd("STRLEN {t}0"), ":1000");
    process.kill();
    let _process = start(folder.path(), port, "always");
    wait::until("the server responds", || RawClient::connect(port, false).cmd("PING") == "+PONG");
    let size: usize = RawClient::connect(port, false).cmd("DBSIZE")[1..].parse().unwrap();
    assert!(size >= answered, "{answered} writes acknowledged, {size} found");
}

#[test]
fn recovers_from_full_disk_during_first_startup() {
    let folder = TestDir::new("full");
    let mut command = std::process::Command::new("/bin/sh");
    command
        .args(["-c", "trap '' XFSZ; ulimit -f 0; exec \"$@\"", "sh"])
        .arg(binary::workspace_binary(binary::NODE));
    let ended = command.args(["--port", "0", "--dir"]).arg(folder.path()).output().unwrap();
    assert!(String::from_utf8_lossy(&ended.stderr).contains("File too large"), "{ended:?}");
    let port = ports::free_port();
    let _process = start(folder.path(), port, "always");
    assert_eq!(RawClient::connect(port, false).cmd("SET k v"), "+OK");
}
