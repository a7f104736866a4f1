//! Tests for conditional writes that depend on the current value: `SET … IFEQ` and its variants, DELIFEQ,
//! DELEX and DIGEST.

use rustidocs_runtime::testing::{TestDir, TestNode, binary};

use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Requests and their expected replies. Each request runs with `k` set to the string `a`, `l` set to a list,
/// and `no` missing. The first column lists the servers that give the same reply: Redis 8.8, Valkey 9.1, or
/// neither. The last column is the subsequent MGET reply for `k` and `no`.
const REPLIES: &str = "
RV | SET k b IFEQ a                     | +OK        | $b, $null
RV | SET k b ifeq x                     | $null      | $a, $null
RV | SET k b IFEQ x GET                 | $a         | $a, $null
RV | SET k b GET IFEQ a EX 100          | $a         | $b, $null
RV | SET no b IFEQ a                    | $null      | $a, $null
RV | SET l b IFEQ a                     | -WRONGTYPE | $a, $null
RV | SET k b IFEQ                       | -ERR syntax error | $a, $null
RV | SET k b XX IFEQ a                  | -ERR syntax error | $a, $null
RV | SET k b IFEQ a IFNE x              | -ERR syntax error | $a, $null
V  | SET k b IFEQ a NX                  | -ERR syntax error | $a, $null
V  | SET k b IFEQ x IFEQ a              | -ERR syntax error | $a, $null
RV | SET k b IFEQ x EX 0                | -ERR invalid expire time | $a, $null
R  | SET k b IFNE a                     | $null      | $a, $null
R  | SET k b IFNE x                     | +OK        | $b, $null
R  | SET no b IFNE x                    | +OK        | $a, $b
R  | SET k b IFDEQ e6c632b61e964e1f     | +OK        | $b, $null
R  | SET k b IFDEQ E6C632B61E964E1F     | +OK        | $b, $null
R  | SET k b IFDEQ 0000000000000000     | $null      | $a, $null
R  | SET no b IFDEQ e6c632b61e964e1f    | $null      | $a, $null
R  | SET k b IFDNE e6c632b61e964e1f     | $null      | $a, $null
R  | SET k b IFDNE 0000000000000000     | +OK        | $b, $null
R  | SET no b IFDNE 0000000000000000    | +OK        | $a, $b
R  | SET k b IFDNE e6c6                 | -ERR must be exactly 16 | $a, $null
-  | SET k b IFDNE e6c6 GET             | -ERR must be exactly 16 | $a, $null
-  | SET k b IFDNE zzzzzzzzzzzzzzzz     | -ERR must be exactly 16 | $a, $null
R  | DIGEST k                           | $e6c632b61e964e1f | $a, $null
R  | DIGEST no                          | $null      | $a, $null
R  | DIGEST l                           | -WRONGTYPE | $a, $null
V  | DELIFEQ k a                        | :1         | $null, $null
V  | DELIFEQ k x                        | :0         | $a, $null
V  | DELIFEQ no a                       | :0         | $a, $null
V  | DELIFEQ l a                        | -WRONGTYPE | $a, $null
R  | DELEX k                            | :1         | $null, $null
R  | DELEX l                            | :1         | $a, $null
R  | DELEX k IFEQ a                     | :1         | $null, $null
R  | DELEX k IFEQ x                     | :0         | $a, $null
R  | DELEX k IFNE a                     | :0         | $a, $null
R  | DELEX k IFNE x                     | :1         | $null, $null
R  | DELEX no IFNE x                    | :0         | $a, $null
R  | DELEX k IFDEQ e6c632b61e964e1f     | :1         | $null, $null
R  | DELEX k IFDNE e6c632b61e964e1f     | :0         | $a, $null
R  | DELEX k IFDEQ e6c6                 | -ERR must be exactly 16 | $a, $null
R  | DELEX l IFEQ a                     | -ERR Key should be of string type | $a, $null
R  | DELEX k IFEQ                       | -ERR wrong number of arguments for 'delex' | $a, $null
R  | DELEX k IF a                       | -ERR Invalid condition | $a, $null
-  | DELEX no IF a                      | -ERR Invalid condition | $a, $null
";

/// Checks the rows whose first column contains `who`.
fn check(client: &mut RawClient, who: &str) {
    for row in REPLIES.trim().lines() {
        let [same, request, reply, after] = row.split('|').map(str::trim).collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        if same.contains(who) {
            client.call_all(&[&["FLUSHALL"][..], &["SET", "k", "a"], &["RPUSH", "l", "a"]]);
            let response = client.cmd(request);
            assert!(
                response == reply || reply.starts_with('-') && response.starts_with(reply),
                "{request}: {response}"
            );
            assert_eq!(client.cmd("MGET k no"), format!("*[{after}]"), "{request}");
        }
    }
}

#[test]
fn replies_match_golden_file() {
    let server = TestServer::start(&[]);
    check(&mut server.connect(), "");
}

/// Debian's redis-server does not support these commands.
#[test]
fn compat_golden_file_is_up_to_date() {
    let program = binary::other_server_binary().expect("run this with `cargo xtask test --other-servers`");
    let server = TestServer::start(&[]);
    let folder = TestDir::new("conditions");
    let other = TestNode::start_redis(folder.path(), &[]);
    let (mut ours, mut other) = (server.connect(), RawClient::connect(other.port(), false));
    if program.ends_with("valkey-server") {
        return check(&mut other, "V");
    }
    check(&mut other, "R");
    // XXH3 picks its algorithm by input length.
    for length in (0..300).chain([5_000, 100_000]) {
        let value = "0123456789".repeat(length / 10 + 1);
        let requests = [&["SET", "k", &value[..length]][..], &["DIGEST", "k"]];
        assert_eq!(ours.call_all(&requests), other.call_all(&requests), "{length} bytes");
    }
}

#[test]
fn concurrent_clients_do_not_lose_updates() {
    let server = TestServer::start(&["--io-threads", "2"]);
    server.connect().cmd("SET n 0");
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                let (mut client, mut added) = (server.connect(), 0);
                while added < 100 {
                    let old: u32 = client.cmd("GET n")[1..].parse().unwrap();
                    added += u32::from(client.cmd(&format!("SET n {} IFEQ {old}", old + 1)) == "+OK");
                }
            });
        }
    });
    assert_eq!(server.connect().cmd("GET n"), "$400");
}

#[test]
fn conditional_write_survives_a_crash() {
    let mut server = TestServer::start(&["--appendonly", "yes"]);
    let mut client = server.connect();
    for line in ["MSET a 1 b 1 c 1 d 1", "SET a 2 IFEQ 1", "DELIFEQ b 1", "DELEX c IFNE 2", "DELEX d IFEQ 2"]
    {
        client.cmd(line);
    }
    assert_eq!(client.cmd("WAITAOF 1 0 0"), "*[:1, :0]");
    server.node.kill();
    server.node.start();
    assert_eq!(server.connect().cmd("MGET a b c d"), "*[$2, $null, $null, $1]");
}
