//! Tests for the MONITOR command.

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode};

use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Runs requests while another client is in MONITOR mode. Returns the monitor output without timestamps or
/// addresses.
fn monitor_output(node: &TestNode, requests: &[Vec<&[u8]>]) -> Vec<String> {
    let (mut monitor, mut client) =
        (RawClient::connect(node.port(), false), RawClient::connect(node.port(), false));
    assert_eq!(monitor.cmd("MONITOR"), "+OK");
    requests.iter().for_each(|argv| drop(client.call(argv)));
    client.cmd("ECHO end");
    let lines = std::iter::repeat_with(|| String::from_utf8(monitor.read().text).unwrap());
    let lines = lines.take_while(|line| !line.ends_with("\"end\"")).map(|line| {
        let (time, rest) = line.split_once(' ').unwrap();
        assert!(time.parse::<f64>().is_ok() && time.len() == 17, "{line}");
        rest.replace(&client.address(), "client")
    });
    lines.collect()
}

fn requests(lines: &str) -> Vec<Vec<&[u8]>> {
    lines.split('|').map(|line| line.split_whitespace().map(str::as_bytes).collect()).collect()
}

#[test]
fn monitor_output_matches_redis() {
    let mut requests = requests(
        "SET k v|get k|INCR k|GET|NOSUCH|CONFIG GET port|CLIENT LIST|CLIENT ID|MULTI|INCR n|PING|EXEC|MULTI|INCR n
         |DISCARD|AUTH secret|AUTH ana secret|HELLO 2 AUTH ana secret|MIGRATE localhost 1 no 0 9 AUTH2 ana secret
         |BLPOP no 0.01|PUBLISH c m|SELECT 3|SET k v|MULTI|SELECT 4|GET k|EXEC",
    );
    let bytes: Vec<u8> = (0..=255).collect();
    requests.push(vec![b"SET", b"", &bytes]);
    let folder = TestDir::new("monitor");
    let [ours, redis] = [ServerBinary::Ours, ServerBinary::Redis]
        .map(|it| monitor_output(&TestNode::start_in(it, folder.path(), &[]), &requests));
    assert_eq!(ours, redis);
    assert_eq!(ours[0], r#"[0 client] "SET" "k" "v""#);
    assert!(ours.len() > 15 && !ours.concat().contains("secret"), "{ours:?}");
}

#[test]
fn reset_command_exits_monitor_mode() {
    let server = TestServer::start(&[]);
    let mut monitor = server.connect();
    monitor.send_bytes(b"MONITOR\r\nPING\r\nRESET\r\nECHO a\r\n");
    let replies: Vec<_> = (0..5).map(|_| format!("{:?}", monitor.read())).collect();
    assert!(replies[2].ends_with("\"PING\""), "{replies:?}");
    assert_eq!(replies[3..], ["+RESET", "$a"]);
    server.connect().cmd("PING");
    assert_eq!(monitor.cmd("ECHO b"), "$b");
}

#[test]
fn monitor_truncates_long_requests_and_disconnects_stalled_clients() {
    let server = TestServer::start(&[]);
    let (mut monitor, mut client) = (server.connect(), server.connect());
    monitor.cmd("MONITOR");
    let value = vec![0; 1_100_000];
    client.call(&[&b"MSET"[..], b"k", &value, b"l", b"w"]);
    assert!(monitor.read().text.ends_with(br#"\x00... (51431 more bytes)" "... (2 more arguments)""#));
    for _ in 0..100 {
        assert_eq!(client.call(&[&b"SET"[..], b"k", &value]).text, b"OK");
        if client.cmd("CLIENT LIST FLAGS O") == "$" {
            return assert_eq!(server.info_number("stats", "client_output_buffer_limit_disconnections"), 1);
        }
    }
    panic!("the monitor is still connected");
}
