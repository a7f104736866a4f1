//! Results do not depend on how requests are batched: one by one, all at once, in random pieces, after slow
//! commands, or followed by a half-close. `tls` covers encrypted connections.

use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, test_seed, wait};

use crate::clustering::proxy::{info, raw_client};
use crate::replication::consistency::long_timeout_cluster;
use crate::support::raw::{RawClient, RawFrame};
use crate::support::server::TestServer;

const ALWAYS_FSYNC: [&str; 4] = ["--appendonly", "yes", "--appendfsync", "always"];

/// Groups of requests whose replies depend on the earlier requests. In a cluster, node 0 owns their keys.
const STEPS: [&str; 8] = [
    "INCR {b}n",
    "LPUSH {b}n wrong-type",
    "RPUSH {b}list a b;BLPOP {b}list 0",
    "MULTI;INCR {b}n;LLEN {b}list;EXEC",
    "WATCH {b}n;MULTI;INCR {b}n;EXEC",
    "EVAL return(redis.call(ARGV[1],KEYS[1])) 1 {b}n incr",
    "APPEND {b}text x",
    "NO-SUCH-COMMAND",
];

#[derive(Debug, Clone, Copy)]
enum Delivery {
    AtOnce,
    InPieces,
    AfterSleep,
    AfterSlowScript,
}

/// Returns a request that keeps the server busy for this many milliseconds.
fn slow_script(ms: u64) -> String {
    let now = "local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end";
    format!("EVAL \"{now} local start = now() while now() < start + {ms} do end return 1\" 0\r\n")
}

fn workload(extra_steps: &[&str], rng: &mut Rng) -> Vec<String> {
    let mut steps = vec!["MSET {b}n 0 {b}list x {b}text x;DEL {b}list"];
    for step in STEPS.iter().chain(extra_steps) {
        steps.extend([*step, STEPS[rng.below(STEPS.len() as u64) as usize]]);
    }
    steps.iter().flat_map(|step| step.split(';')).map(|request| format!("{request}\r\n")).collect()
}

fn send(client: &mut RawClient, mut bytes: &[u8], delivery: Delivery, rng: &mut Rng) {
    while !bytes.is_empty() {
        let size =
            if matches!(delivery, Delivery::InPieces) { 1 + rng.below(40) as usize } else { bytes.len() };
        let (piece, rest) = bytes.split_at(size.min(bytes.len()));
        assert!(client.send_bytes(piece));
        bytes = rest;
    }
}

fn read_until_closed(client: &mut RawClient) -> Vec<RawFrame> {
    std::iter::from_fn(|| client.try_read()).collect()
}

/// Compares every kind of delivery with sending the requests one by one.
fn assert_batching_is_invisible(node: &TestNode, extra_steps: &[&str]) {
    let mut rng = Rng::from_seed(test_seed());
    let requests = workload(extra_steps, &mut rng);
    let mut client = raw_client(node);
    let mut expected = Vec::new();
    for request in &requests {
        assert!(client.send_bytes(request.as_bytes()));
        expected.push(client.read());
    }

    for delivery in [Delivery::AtOnce, Delivery::InPieces, Delivery::AfterSleep, Delivery::AfterSlowScript] {
        for half_closes in [false, true] {
            let first = match delivery {
                Delivery::AtOnce | Delivery::InPieces => "PING\r\n".to_owned(),
                Delivery::AfterSleep => "DEBUG SLEEP 0.02\r\n".to_owned(),
                // This is slow enough to be moved to its own thread.
                Delivery::AfterSlowScript => slow_script(120),
            };
            let mut client = raw_client(node);
            send(&mut client, (first + &requests.concat()).as_bytes(), delivery, &mut rng);
            if half_closes {
                client.close_sending_side();
            }

            let case = format!("{delivery:?}, half-close: {half_closes}");
            assert!(client.try_read().is_some_and(|reply| reply.kind != '-'), "{case}");
            for (request, reply) in requests.iter().zip(&expected) {
                assert!(client.try_read().as_ref() == Some(reply), "{case}: {request}");
            }
            assert!(!half_closes || client.try_read().is_none(), "{case}");
        }
    }
}

/// Checks that a half-close cancels a blocked request and those after it, but not earlier ones.
fn assert_half_close_cancels_blocked_request(node: &TestNode, owner: &TestNode) {
    let mut client = raw_client(node);
    client.send_bytes(b"INCR {b}count\r\nBLPOP {b}jobs 0\r\nINCR {b}count\r\n");
    client.close_sending_side();
    assert_eq!(format!("{:?}", read_until_closed(&mut client)), "[:1]");

    wait::until("no client is blocked", || info(owner, "blocked_clients") == "0");
    let mut client = raw_client(owner);
    client.cmd("RPUSH {b}jobs job");
    assert_eq!(client.cmd("LLEN {b}jobs"), ":1");
    assert_eq!(client.cmd("GET {b}count"), "$1");
}

#[test]
fn batching_does_not_change_results_in_redis() {
    let folder = TestDir::new("batching");
    let redis = TestNode::start_redis(folder.path(), &["--enable-debug-command", "yes"]);
    assert_batching_is_invisible(&redis, &[]);
    assert_half_close_cancels_blocked_request(&redis, &redis);
}

#[test]
fn batching_does_not_change_results_when_replies_wait_for_the_disk() {
    let server = TestServer::start(&ALWAYS_FSYNC);
    let steps = [
        "EVAL \"return redis.call('set','cold',string.rep('x',300000))\" 0;DEBUG SPILL;GET cold",
        "INCR {b}n;WAITAOF 1 0 0",
        "ACL SETUSER default -incr;INCR {b}n;ACL SETUSER default +incr;INCR {b}n",
    ];
    assert_batching_is_invisible(&server.node, &steps);
    assert!(server.info_number("memory", "cold_values_reads") > 0);
    assert_half_close_cancels_blocked_request(&server.node, &server.node);
}

#[test]
fn batching_does_not_change_results_at_quorum() {
    let cluster = long_timeout_cluster(&["--consistency", "quorum"]);
    assert_batching_is_invisible(cluster.node(0), &[]);
}

#[test]
fn batching_does_not_change_results_through_the_proxy() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &["--cluster-proxy", "yes"]);
    for node in cluster.nodes() {
        assert_eq!(raw_client(node).cmd("CONFIG SET cluster-node-timeout 60000"), "+OK");
    }
    assert_batching_is_invisible(cluster.node(1), &[]);
    assert_half_close_cancels_blocked_request(cluster.node(1), cluster.node(0));
}

#[test]
fn long_pipeline_completes_after_a_half_close() {
    let server = TestServer::start(&[&ALWAYS_FSYNC[..], &["--unixsocket", "sock"]].concat());
    let requests = "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n".repeat(5_000) + "*2\r\n$4\r\nINCR";
    let mut client = server.connect();
    client.send_bytes(requests.as_bytes());
    client.close_sending_side();
    assert_eq!(read_until_closed(&mut client).len(), 5_000);

    let mut unix = UnixStream::connect(server.node.dir().join("sock")).unwrap();
    unix.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    unix.write_all(requests.as_bytes()).unwrap();
    unix.shutdown(Shutdown::Write).unwrap();
    let mut replies = String::new();
    unix.read_to_string(&mut replies).unwrap();
    assert!(replies.lines().eq((5_001..=10_000).map(|count| format!(":{count}"))));
}

#[test]
fn reply_larger_than_the_socket_buffer_survives_a_half_close() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    client.cmd("SETRANGE large 19999999 x");
    client.send_line("GET large");
    client.close_sending_side();
    assert_eq!(client.read().text.len(), 20_000_000);
}

#[test]
fn keys_expire_during_a_slow_command_in_the_same_pipeline() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    client.cmd("DEBUG SET-ACTIVE-EXPIRE 0");
    client.send_bytes(format!("SET key value PX 5\r\n{}EXISTS key\r\nQUIT\r\n", slow_script(20)).as_bytes());
    assert_eq!(format!("{:?}", read_until_closed(&mut client)), "[+OK, :1, :0, +OK]");
}
