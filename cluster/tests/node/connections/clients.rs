//! Tests for CLIENT and related commands, including the client list and commands that affect other clients.

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, wait};
use std::time::{Duration, Instant};

use crate::conformance::scripts::assert_matches_redis;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// A field from the named client's CLIENT LIST line.
fn field(client: &mut RawClient, name: &str, field: &str) -> Option<String> {
    let list = client.call(&["CLIENT", "LIST"]);
    let text = String::from_utf8_lossy(&list.text).into_owned();
    let line = text.lines().find(|line| line.contains(&format!(" name={name} ")))?;
    line.split(' ').find_map(|word| word.strip_prefix(field)?.strip_prefix('=').map(str::to_owned))
}

#[test]
fn client_names_ids_and_errors_match_redis() {
    assert_matches_redis(
        &[],
        "a CLIENT GETNAME
         a CLIENT SETNAME ana
         a CLIENT GETNAME
         a CLIENT SETNAME ''
         a CLIENT GETNAME
         a CLIENT SETNAME a\u{e9}
         a CLIENT SETNAME
         a ? CLIENT ID
         a CLIENT NOSUCH
         a CLIENT
         a ? CLIENT INFO
         a ? CLIENT LIST
         a CLIENT LIST TYPE nosuch
         a ? CLIENT LIST TYPE normal
         a CLIENT LIST TYPE pubsub
         a CLIENT LIST ID abc
         a CLIENT LIST foo
         a CLIENT KILL 1.2.3.4:5
         a CLIENT KILL ID 0
         a CLIENT KILL ID 999999
         a CLIENT KILL TYPE nosuch
         a CLIENT KILL ID
         a CLIENT KILL USER nobody
         a CLIENT UNBLOCK 999999
         a CLIENT UNBLOCK abc
         a CLIENT UNBLOCK 1 NOSUCH
         a CLIENT PAUSE abc
         a CLIENT PAUSE 10 NOSUCH
         a CLIENT PAUSE -1
         a CLIENT UNPAUSE
         a CLIENT NO-EVICT on
         a CLIENT NO-EVICT off
         a CLIENT NO-EVICT maybe
         a CLIENT TRACKINGINFO
         a CLIENT GETREDIR
         a CLIENT REPLY nosuch
         a ? HELLO 3
         a CLIENT GETNAME
         a CLIENT TRACKINGINFO",
    );
}

#[test]
fn client_reply_command_can_suppress_replies() {
    assert_matches_redis(
        &[],
        "a + CLIENT REPLY OFF
         a + SET k 1
         a + NOSUCH
         a + CLIENT REPLY SKIP
         a + GET k
         a CLIENT REPLY ON
         a GET k
         a + CLIENT REPLY SKIP
         a + SET k 2
         a GET k
         a + CLIENT REPLY SKIP
         a + BLPOP none 0.01
         a GET k
         a + CLIENT REPLY OFF
         a + BLPOP none 0.01
         a + CLIENT REPLY SKIP
         a CLIENT REPLY ON
         a BLPOP none 0.01",
    );
}

#[test]
fn client_reply_modes_work_in_any_order() {
    let steps: &[&[&str]] = &[
        &["CLIENT REPLY ON"],
        &["CLIENT REPLY OFF"],
        &["CLIENT REPLY SKIP"],
        &["PING"],
        &["NOSUCH"],
        &["MULTI", "PING", "NOSUCH", "EXEC"],
        &["MULTI", "PING", "PING", "EXEC"],
        &["SUBSCRIBE c", "UNSUBSCRIBE c"],
    ];
    let folder = TestDir::new("replies");
    let nodes = [ServerBinary::Ours, ServerBinary::Redis]
        .map(|program| TestNode::start_in(program, folder.path(), &[]));
    for resp3 in [false, true] {
        let mut clients = nodes.each_ref().map(|node| RawClient::connect(node.port(), resp3));
        for number in 0..steps.len().pow(3) {
            let order =
                [number % steps.len(), number / steps.len() % steps.len(), number / steps.len().pow(2)];
            let chosen = order.iter().flat_map(|step| steps[*step]);
            let lines: Vec<&str> =
                chosen.copied().chain(["PING", "PING", "CLIENT REPLY ON", "ECHO end"]).collect();
            let [ours, redis] = clients.each_mut().map(|client| {
                // A single write sends them as one pipeline.
                let request = |line: &&str| -> String {
                    let argv = line.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len()));
                    format!("*{}\r\n{}", line.split(' ').count(), argv.collect::<String>())
                };
                client.send_bytes(lines.iter().map(request).collect::<String>().as_bytes());
                let mut replies = vec![];
                while replies.last().is_none_or(|last| last != "$end") {
                    replies.push(format!("{:?}", client.read()));
                }
                replies
            });
            assert_eq!(ours, redis, "{lines:?}");
        }
    }
}

#[test]
fn client_reply_off_and_skip_are_rejected_in_transactions() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    for mode in ["OFF", "SKIP"] {
        client.cmd("MULTI");
        client.cmd(&format!("CLIENT REPLY {mode}"));
        client.cmd("PING");
        let refused =
            "-ERR CLIENT REPLY OFF and SKIP cannot run in a transaction: EXEC must reply to every command";
        assert_eq!(client.cmd("EXEC"), format!("*[{refused}, +PONG]"));
        assert_eq!(client.cmd("ECHO next"), "$next");
    }
}

#[test]
fn client_list_reports_connection_state() {
    let server = TestServer::start(&[]);
    let (mut one, mut other) = (server.connect(), server.connect());
    one.cmd("CLIENT SETNAME one");
    other.cmd("CLIENT SETNAME other");
    let mut reported = |name: &str| field(&mut other, "one", name).unwrap();
    assert_eq!(
        [reported("flags"), reported("multi"), reported("sub"), reported("resp"), reported("db")],
        ["N", "-1", "0", "2", "0"]
    );
    assert_eq!(reported("addr"), one.address());
    let id = one.cmd("CLIENT ID");
    assert_eq!(format!(":{}", reported("id")), id);
    one.cmd("MULTI");
    one.cmd("SET k v");
    assert_eq!([reported("flags"), reported("multi")], ["x", "1"]);
    one.cmd("DISCARD");
    one.call(&["HELLO", "3"]);
    one.cmd("CLIENT NO-EVICT on");
    assert_eq!([reported("flags"), reported("resp")], ["e", "3"]);
    one.send_line("SUBSCRIBE a b");
    (0..2).for_each(|_| drop(one.read()));
    one.cmd("PSUBSCRIBE p*");
    assert_eq!([reported("flags"), reported("sub"), reported("psub")], ["Pe", "2", "1"]);
    one.cmd("RESET");
    one.cmd("CLIENT SETNAME one");
    one.send_line("BLPOP nothing 0");
    wait::until("the client is blocked", || field(&mut other, "one", "flags").as_deref() == Some("b"));
    drop(one);
    wait::until("the client is disconnected", || field(&mut other, "one", "id").is_none());
}

#[test]
fn client_kill_disconnects_only_the_target_client() {
    let server = TestServer::start(&[]);
    let mut killer = server.connect();
    let mut client = server.connect();
    let id = client.cmd("CLIENT ID");
    assert_eq!(killer.cmd(&format!("CLIENT KILL ID {}", &id[1..])), ":1");
    assert!(client.try_read().is_none());
    let mut client = server.connect();
    client.cmd("PING");
    assert_eq!(killer.cmd(&format!("CLIENT KILL {}", client.address())), "+OK");
    assert!(client.try_read().is_none());
    let mut waiting = server.connect();
    waiting.send_line("BLPOP nothing 0");
    let mut listening = server.connect();
    listening.cmd("SUBSCRIBE c");
    wait::until("one client is blocked", || server.info_number("clients", "blocked_clients") == 1);
    assert_eq!(killer.cmd("CLIENT KILL TYPE pubsub"), ":1");
    assert!(listening.try_read().is_none());
    assert_eq!(killer.cmd("CLIENT KILL ADDR 1.2.3.4:5 SKIPME no"), ":0");
    assert_eq!(killer.cmd(&format!("CLIENT KILL ADDR {} TYPE normal", waiting.address())), ":1");
    assert!(waiting.try_read().is_none());
    wait::until("no clients are blocked", || server.info_number("clients", "blocked_clients") == 0);
    assert_eq!(killer.cmd("PING"), "+PONG");
    assert_eq!(killer.cmd(&format!("CLIENT KILL {}", killer.address())), "+OK");
    assert!(killer.try_read().is_none(), "the connection closes after the reply");
    wait::until("only one client remains", || server.info_number("clients", "connected_clients") == 1);
}

#[test]
fn client_pause_temporarily_blocks_writes_or_all_commands() {
    let server = TestServer::start(&[]);
    let (mut operator, mut client) = (server.connect(), server.connect());
    operator.cmd("SET k 1");
    assert_eq!(operator.cmd("CLIENT PAUSE 100000 WRITE"), "+OK");
    assert_eq!(client.cmd("GET k"), "$1", "reads are not paused");
    client.send_line("SET k 2");
    assert!(client.is_silent_for(Duration::from_millis(100)));
    assert_eq!(operator.cmd("GET k"), "$1");
    assert_eq!(operator.cmd("CLIENT UNPAUSE"), "+OK");
    assert_eq!(format!("{:?}", client.read()), "+OK");

    assert_eq!(operator.cmd("CLIENT PAUSE 100000"), "+OK");
    client.send_line("GET k");
    assert!(client.is_silent_for(Duration::from_millis(100)));
    assert_eq!(operator.cmd("CLIENT UNPAUSE"), "+OK");
    assert_eq!(format!("{:?}", client.read()), "$2");

    let begin = Instant::now();
    assert_eq!(operator.cmd("CLIENT PAUSE 150 ALL"), "+OK");
    assert_eq!(client.cmd("GET k"), "$2", "the pause expires");
    assert!(begin.elapsed() >= Duration::from_millis(149), "{:?}", begin.elapsed());

    client.cmd("MULTI");
    client.cmd("SET k 3");
    assert_eq!(operator.cmd("CLIENT PAUSE 100000 WRITE"), "+OK");
    client.send_line("EXEC");
    assert!(client.is_silent_for(Duration::from_millis(100)));
    assert_eq!(operator.cmd("CLIENT UNPAUSE"), "+OK");
    assert_eq!(format!("{:?}", client.read()), "*[+OK]");
}

#[test]
fn client_unblock_causes_a_timeout_or_error_reply() {
    let server = TestServer::start(&[]);
    let mut operator = server.connect();
    for (how, expected) in [
        ("", "*null[]"),
        (" TIMEOUT", "*null[]"),
        (" ERROR", "-UNBLOCKED client unblocked via CLIENT UNBLOCK"),
    ] {
        let mut client = server.connect();
        let id = client.cmd("CLIENT ID")[1..].to_owned();
        assert_eq!(operator.cmd(&format!("CLIENT UNBLOCK {id}{how}")), ":0", "the client is not blocked yet");
        client.send_line("BLPOP nothing 0");
        wait::until("the client is blocked", || server.info_number("clients", "blocked_clients") == 1);
        assert_eq!(operator.cmd(&format!("CLIENT UNBLOCK {id}{how}")), ":1");
        assert_eq!(format!("{:?}", client.read()), expected);
        assert_eq!(client.cmd("PING"), "+PONG");
    }
}

#[test]
fn connections_beyond_maxclients_are_rejected_with_error() {
    let server = TestServer::start(&["--maxclients", "5"]);
    // Use one of the five existing clients for the query. An extra connection would still be counted for a
    // short time after it closed.
    let mut clients = vec![server.connect()];
    wait::until("the setup connections are closed", || {
        clients[0].cmd("INFO clients").contains("connected_clients:1")
    });
    clients.extend((1..5).map(|_| server.connect()));
    clients.iter_mut().for_each(|client| assert_eq!(client.cmd("PING"), "+PONG"));
    let mut refused = server.connect();
    assert_eq!(format!("{:?}", refused.read()), "-ERR max number of clients reached");
    assert!(refused.try_read().is_none());
    assert!(clients[0].cmd("INFO stats").contains("rejected_connections:1"));
    clients.pop();
    wait::until("a new connection is accepted", || {
        let mut client = server.connect();
        client.send_line("PING");
        client.try_read().is_some_and(|reply| format!("{reply:?}") == "+PONG")
    });
    clients.iter_mut().for_each(|client| assert_eq!(client.cmd("PING"), "+PONG"));
}

#[test]
fn idle_timeout_does_not_apply_to_subscribed_or_blocked_clients() {
    let server = TestServer::start(&["--timeout", "1"]);
    let [mut waiting, mut listener, mut idle] = [server.connect(), server.connect(), server.connect()];
    waiting.send_line("BLPOP l 0");
    listener.cmd("SUBSCRIBE c");
    // The node measures idle time from the request, not from when the reply is read.
    let begin = Instant::now();
    idle.cmd("PING");
    assert!(idle.try_read().is_none());
    assert!(begin.elapsed() >= Duration::from_millis(900));
    assert_eq!(server.connect().cmd("PUBLISH c hello"), ":1");
    assert_eq!(format!("{:?}", listener.read()), "*[$message, $c, $hello]");
    assert_eq!(server.connect().cmd("RPUSH l v"), ":1");
    assert_eq!(format!("{:?}", waiting.read()), "*[$l, $v]");
}

#[test]
fn longest_pause_takes_precedence() {
    let server = TestServer::start(&[]);
    let (mut client, mut writer) = (server.connect(), server.connect());
    assert_eq!(client.cmd("CLIENT PAUSE 60000 WRITE"), "+OK");
    assert_eq!(client.cmd("CLIENT PAUSE 1 WRITE"), "+OK");
    writer.send_line("SET k v");
    assert!(writer.is_silent_for(Duration::from_millis(200)), "the first pause is still in effect");
    assert_eq!(client.cmd("CLIENT UNPAUSE"), "+OK");
    assert_eq!(format!("{:?}", writer.read()), "+OK");
}

#[test]
fn output_buffer_limit_disconnects_only_offending_client() {
    let limit = "normal 4mb 0 0";
    let server = TestServer::start(&["--client-output-buffer-limit", limit]);
    let mut other = server.connect();
    assert_eq!(other.call(&["SET", "k", &"x".repeat(1 << 20)]).kind, '+');
    let mut greedy = server.connect();
    greedy.cmd("CLIENT SETNAME greedy");
    // The kernel buffers absorb some of the 64 MB, but not all.
    greedy.send_bytes(&b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n".repeat(64));
    wait::until("the client is disconnected", || !other.cmd("CLIENT LIST").contains("name=greedy"));
    assert_eq!(other.cmd("STRLEN k"), ":1048576");
}
