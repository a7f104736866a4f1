//! Tests for clients that connect over a Unix socket.

use std::fs;
use std::io::{Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Command;

use rustidocs_runtime::testing::{Process, TestDir, binary, wait};

use crate::support::server::TestServer;

/// Sends requests and QUIT. Returns all replies, or `None` if nothing is listening.
fn query(socket: &Path, requests: &str) -> Option<String> {
    let (mut stream, mut replies) = (UnixStream::connect(socket).ok()?, String::new());
    stream.write_all(format!("{requests}\r\nQUIT\r\n").as_bytes()).unwrap();
    stream.read_to_string(&mut replies).unwrap();
    Some(replies)
}

#[test]
fn unix_socket_behaves_like_tcp() {
    let mut server =
        TestServer::start(&["--unixsocket", "sock", "--unixsocketperm", "770", "--requirepass", "pw"]);
    let socket = server.node.dir().join("sock");
    assert_eq!(fs::metadata(&socket).unwrap().permissions().mode() & 0o777, 0o770);
    assert!(query(&socket, "GET k").unwrap().starts_with("-NOAUTH"));
    let replies = query(&socket, "AUTH pw\r\nSET k v\r\nCLIENT INFO").unwrap();
    assert!(
        replies.contains(&format!(" addr={}:0 ", socket.display())) && replies.contains(" flags=U "),
        "{replies}"
    );
    assert_eq!(server.connect().call_all(&[["AUTH", "pw"], ["GET", "k"]])[1].text, b"v");

    let folder = TestDir::new("second");
    let mut second = Command::new("timeout");
    second
        .arg("20")
        .arg(binary::workspace_binary(binary::NODE))
        .args(["--port", "0", "--dir"])
        .arg(folder.path());
    let ended = second.arg("--unixsocket").arg(&socket).output().unwrap();
    assert!(String::from_utf8_lossy(&ended.stderr).contains("Unix listening socket"), "{ended:?}");

    server.node.kill();
    server.node.start();
    assert!(query(&socket, "AUTH pw").unwrap().starts_with("+OK"), "the stale socket is replaced");
    server.node.terminate();
    assert!(!socket.exists());
}

#[test]
fn setting_port_to_zero_allows_only_unix_socket_connections() {
    let folder = TestDir::new("only");
    let (socket, dir) = (folder.path().join("sock"), folder.path().display().to_string());
    let options = ["--port", "0", "--unixsocket", "sock", "--dir", &dir];
    let _node = Process::spawn(&binary::workspace_binary(binary::NODE), &options, &folder.path().join("log"));
    let info = wait::until_some("it listens", || query(&socket, "INFO server"));
    assert!(info.contains("tcp_port:0\r\n"), "{info}");
    assert_eq!(fs::metadata(&socket).unwrap().permissions().mode() & 0o077, 0);
}
