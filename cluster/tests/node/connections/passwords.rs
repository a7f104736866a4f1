//! `requirepass`: the commands that clients may run before they give the password.

use crate::conformance::scripts::alike;
use crate::support::server::Server;

#[test]
fn before_the_password_nothing_is_told() {
    alike(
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
fn without_a_password_auth_says_so() {
    alike(&[], "a AUTH secret\na AUTH default anything\na GET k\na HELLO 4\na HELLO x\na HELLO 2 NOSUCH");
}

#[test]
fn a_new_password_is_asked_of_new_clients() {
    alike(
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
fn before_the_password_requests_are_short() {
    let server = Server::start(&["--requirepass", "secret"]);
    for (bytes, said) in [
        (&b"*11\r\n"[..], "-ERR Protocol error: unauthenticated multibulk length"),
        (b"*2\r\n$4\r\nAUTH\r\n$16385\r\n", "-ERR Protocol error: unauthenticated bulk length"),
    ] {
        let mut client = server.connect();
        client.send_bytes(bytes);
        assert_eq!(format!("{:?}", client.read()), said);
        assert!(client.try_read().is_none());
    }
}

#[test]
fn who_owes_the_password_and_reads_nothing_is_closed_before_it_takes_memory() {
    let server = Server::start(&["--requirepass", "secret"]);
    let before = server_memory(&server);
    let mut clients: Vec<_> = (0..8).map(|_| server.connect()).collect();
    let requests = "PING\r\n".repeat(16 * 1024);
    for client in &mut clients {
        // The buffers of the operating system do not count as memory of the node.
        let closed = (0..1_000).any(|_| !client.send_bytes(requests.as_bytes()));
        assert!(closed, "100 MB of requests were taken");
    }
    let grown = server_memory(&server).saturating_sub(before);
    assert!(grown < 8 * 1024 * 1024, "{grown} bytes");
    assert_eq!(server.connect().say("AUTH secret"), "+OK");
}

/// Resident memory of the node's process, bytes.
fn server_memory(server: &Server) -> u64 {
    let pid = server.node.process().unwrap().id();
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() * 1024
}
