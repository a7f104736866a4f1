//! `requirepass`: which commands clients can run before authenticating.

use crate::conformance::scripts::assert_matches_redis;
use crate::support::server::TestServer;

#[test]
fn no_information_is_exposed_before_authentication() {
    assert_matches_redis(
        &["--requirepass", "secret"],
        "a GET k
         a PING
         a NOSUCH
         a GET
         a ? HELLO
         a ? HELLO 3
         a MULTI
         a EXEC
         a SUBSCRIBE c
         a RESET
         a AUTH wrong
         a AUTH default wrong
         a AUTH nobody secret
         a AUTH
         a AUTH a b c
         a GET k
         a AUTH secret
         a GET k
         a RESET
         a GET k
         a AUTH default secret
         a SET k v
         b HELLO 3 AUTH default wrong
         b HELLO 3 AUTH default
         b ? HELLO 3 AUTH default secret SETNAME me
         b GET k
         b CLIENT GETNAME
         b AUTH wrong
         b GET k
         c QUIT
         c gone",
    );
}

#[test]
fn auth_reports_when_no_password_is_set() {
    assert_matches_redis(
        &[],
        "a AUTH secret\na AUTH default anything\na GET k\na HELLO 4\na HELLO x\na HELLO 2 NOSUCH",
    );
}

#[test]
fn new_password_applies_to_new_clients() {
    assert_matches_redis(
        &[],
        "a PING
         a CONFIG SET requirepass secret
         a PING
         b PING
         b AUTH secret
         b PING
         a CONFIG SET requirepass ''
         c PING",
    );
}

#[test]
fn request_size_is_limited_before_auth() {
    let server = TestServer::start(&["--requirepass", "secret"]);
    for (bytes, expected) in [
        (&b"*11\r\n"[..], "-ERR Protocol error: unauthenticated multibulk length"),
        (b"*2\r\n$4\r\nAUTH\r\n$16385\r\n", "-ERR Protocol error: unauthenticated bulk length"),
    ] {
        let mut client = server.connect();
        client.send_bytes(bytes);
        assert_eq!(format!("{:?}", client.read()), expected);
        assert!(client.try_read().is_none());
    }
}

#[test]
fn disconnects_unauthenticated_client_that_never_reads() {
    let server = TestServer::start(&["--requirepass", "secret"]);
    let before = server_memory(&server);
    let mut clients: Vec<_> = (0..8).map(|_| server.connect()).collect();
    let requests = "PING\r\n".repeat(16 * 1024);
    for client in &mut clients {
        // Kernel buffers do not count toward the node's memory.
        let closed = (0..1_000).any(|_| !client.send_bytes(requests.as_bytes()));
        assert!(closed, "100 MB of requests were accepted");
    }
    let grown = server_memory(&server).saturating_sub(before);
    assert!(grown < 8 * 1024 * 1024, "{grown} bytes");
    assert_eq!(server.connect().cmd("AUTH secret"), "+OK");
}

/// The node's resident memory, in bytes.
fn server_memory(server: &TestServer) -> u64 {
    let pid = server.node.process().unwrap().id();
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() * 1024
}
