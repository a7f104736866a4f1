//! Valkey's additions to CLIENT: LIST and KILL filters, and CAPA.

use rustidocs_runtime::testing::{TestDir, TestNode, wait};

use crate::replication::{primary, replica_of};
use crate::support::raw::RawClient;
use crate::support::redis_data::is_valkey;

/// Filters, each with the names of the matching clients or the expected error prefix. The requests are sent
/// by the client named `me`.
const FILTERS: &str = "
NAME ana                        | ana
NOT-NAME ana                    | bo me
NOT-NAME ana SKIPME yes         | bo
LIB-NAME lib                    | ana bo
LIB-NAME lib NOT-LIB-VER 1      | bo
CAPA r                          | ana
NOT-CAPA r FLAGS N              | me
FLAGS P                         | bo
TYPE pubsub                     | bo
NOT-TYPE pubsub NOT-FLAGS x     | ana me
TYPE primary                    |
IP 127.0.0.1 DB 0 USER default  | ana bo me
NOT-IP 127.0.0.1                |
NOT-DB 0                        |
NOT-ID 999998 999999 NAME bo    | bo
ID 999998 999999                |
MAXAGE 1000                     |
IDLE 1000                       |
IDLE 0                          | -ERR idle should be greater than 0
MAXAGE x                        | -ERR maxage is not an integer
ID 0                            | -ERR client-id should be greater than 0
FLAGS Q                         | -ERR Unknown flags
CAPA x                          | -ERR Unknown capa
USER nobody                     | -ERR No such user
NOT-IDLE 1                      | -ERR syntax error
NAME                            | -ERR syntax error
";

fn check_filters(port: u16) {
    let [mut me, _ana, mut bo] = [
        "SETNAME me",
        "SETNAME ana,SETINFO LIB-NAME lib,SETINFO LIB-VER 1,CAPA nosuch redirect",
        "SETNAME bo,SETINFO LIB-NAME lib",
    ]
    .map(|lines| {
        let mut client = RawClient::connect(port, false);
        lines.split(',').for_each(|line| assert_eq!(client.cmd(&format!("CLIENT {line}")), "+OK"));
        client
    });
    bo.cmd("SUBSCRIBE c");
    for (filter, due) in FILTERS.lines().filter_map(|row| row.split_once('|')) {
        let (reply, due) = (me.cmd(&format!("CLIENT LIST {filter}")), due.trim());
        let mut names: Vec<_> = reply.split(' ').filter_map(|field| field.strip_prefix("name=")).collect();
        names.sort_unstable();
        let is_due = if reply.starts_with('-') {
            due.starts_with('-') && reply.starts_with(due)
        } else {
            names.join(" ").trim() == due
        };
        assert!(is_due, "{filter}: {reply}");
    }
    assert_eq!(me.cmd("CLIENT KILL LIB-NAME lib NOT-NAME ana"), ":1");
    assert!(bo.try_read().is_none());
}

fn check_redirects(primary_port: u16, replica_port: u16) {
    let (mut client, redirect) =
        (RawClient::connect(replica_port, false), format!("-REDIRECT 127.0.0.1:{primary_port}"));
    wait::until("the node serves reads", || client.cmd("GET k") == "$null");
    assert!(client.cmd("SET k v").starts_with("-READONLY"));
    for (line, due) in [
        ("CLIENT CAPA redirect", "+OK"),
        ("SET k v", &redirect),
        ("GET k", &redirect),
        ("PING", "+PONG"),
        ("READONLY", "+OK"),
        ("GET k", "$null"),
        ("MULTI", "+OK"),
        ("SET k v", &redirect),
        ("EXEC", "-EXECABORT Transaction discarded because of previous errors."),
        ("READWRITE", "+OK"),
        ("DBSIZE", &redirect),
        ("REPLICAOF NO ONE", "+OK"),
        ("SET k v", "+OK"),
    ] {
        assert_eq!(client.cmd(line), due, "{line}");
    }
}

#[test]
fn replies_match_golden_file() {
    let primary = primary();
    let replica = replica_of(&primary);
    check_filters(primary.node.port());
    check_redirects(primary.node.port(), replica.node.port());
}

/// Debian's redis-server does not support these features.
#[test]
fn compat_valkey_golden_file_is_up_to_date() {
    assert!(is_valkey(), "run this with `cargo xtask test --other-servers`");
    let folder = TestDir::new("filters");
    let primary = TestNode::start_redis(folder.path(), &[]);
    check_filters(primary.port());
    let replica =
        TestNode::start_redis(folder.path(), &["--replicaof", "127.0.0.1", &primary.port().to_string()]);
    check_redirects(primary.port(), replica.port());
}
