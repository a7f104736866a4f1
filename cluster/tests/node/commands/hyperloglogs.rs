//! HyperLogLog cases that are not covered by the small values in the random command tests: growth,
//! corruption, and the cached estimate.

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{TestDir, TestNode, test_seed};

use crate::durability::recovery::kill_and_start;
use crate::replication::{assert_same_data, primary, replica_of, wait_in_sync};
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

#[test]
fn bytes_and_estimates_match_redis_as_value_grows() {
    let folder = TestDir::new("hyperloglogs");
    let (server, other) = (TestServer::start(&[]), TestNode::start_redis(folder.path(), &[]));
    let mut clients = [server.connect(), RawClient::connect(other.port(), false)];
    let seed = test_seed();
    println!("seed {seed}");
    let mut rng = Rng::from_seed(seed);
    let mut both = |line: &str| {
        let [ours, theirs] = clients.each_mut().map(|client| client.cmd(line));
        assert!(ours == theirs, "{line:.60}\n ours  {ours:.200}\n other {theirs:.200}");
        ours
    };
    for count in [0, 1, 9].into_iter().chain([150; 14]).chain([20_000; 2]) {
        // The elements cover every length of the hash's final word.
        let element = |_| format!(" {}{}", "x".repeat(rng.below(20) as usize), rng.below(1 << 40));
        both(&format!("PFADD a{}", (0..count).map(element).collect::<String>()));
        both(&format!("PFADD b {}", rng.below(1_000)));
        for line in
            ["GET a", "PFCOUNT a", "GET a", "PFCOUNT a b", "PFMERGE c b a", "GET c", "PFDEBUG DECODE b"]
        {
            both(line);
        }
    }
    assert_eq!(both("PFDEBUG ENCODING a"), "+dense");
    for line in ["PFDEBUG TODENSE b", "GET b", "PFDEBUG GETREG c", "PFDEBUG DECODE c", "PFDEBUG NO c"] {
        both(line);
    }
    assert_eq!(server.connect().cmd("PFSELFTEST"), "+OK");
}

#[test]
fn corrupt_value_returns_error_and_is_unchanged() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    let value = |form: u8, registers: &[u8]| [b"HYLL", &[form][..], &[0; 10], &[0x80], registers].concat();
    for (value, error) in [
        (b"HYLL".to_vec(), "-WRONGTYPE"),
        (value(2, &[0x7f, 0xff]), "-WRONGTYPE"),
        (value(0, &[0; 100]), "-WRONGTYPE"),
        (value(1, &[]), "-INVALIDOBJ"),
        (value(1, &[0x7f]), "-INVALIDOBJ"),
        (value(1, &[0x7f, 0xfe]), "-INVALIDOBJ"),
        (value(1, &[0x7f, 0xff, 0x80]), "-INVALIDOBJ"),
    ] {
        client.call(&[b"SET", &b"k"[..], &value]);
        for line in ["PFCOUNT k", "PFCOUNT k no", "PFMERGE k no", "PFMERGE no k", "PFDEBUG GETREG k"] {
            let reply = client.cmd(line);
            assert!(reply.starts_with(error), "{line} on {}: {reply}", value.escape_ascii());
        }
        assert_eq!((client.call(&["GET", "k"]).text, client.cmd("EXISTS no")), (value, ":0".to_owned()));
    }
    // The register for the first element exists, but the register for a later element is missing.
    let half = value(1, &[0x7f, 0x00]);
    client.call(&[b"SET", &b"k"[..], &half]);
    let elements: String = (0..2_000).map(|number| format!(" {number}")).collect();
    assert!(client.cmd(&format!("PFADD k{elements}")).starts_with("-INVALIDOBJ"));
    assert_eq!(client.call(&["GET", "k"]).text, half);
    client.call(&[b"SET", &b"k"[..], &value(0, &[0xff; 12_288])]);
    assert!(client.cmd("PFCOUNT k").starts_with("-INVALIDOBJ"));
}

#[test]
fn only_the_primary_caches_the_estimate() {
    let mut primary = primary();
    let replica = replica_of(&primary);
    let mut client = primary.connect();
    for line in [
        "PFADD a 1 2",
        "PFADD b 2 3",
        "PFDEBUG TODENSE b",
        "PFADD b 4",
        "PFADD c 5",
        "EXPIRE c 999",
        "PFMERGE c a b",
    ] {
        client.cmd(line);
    }
    wait_in_sync(&primary, &replica);
    assert_eq!(replica.connect().cmd("PFCOUNT c"), ":5");
    assert_same_data(&primary, &replica);
    assert_eq!(client.cmd("PFCOUNT c"), ":5");
    client.cmd("WAITAOF 1 1 0");
    assert_same_data(&primary, &replica);
    client = kill_and_start(&mut primary);
    assert_eq!(client.call(&["GETRANGE", "c", "8", "15"]).text, 5_u64.to_le_bytes());
    assert_ne!(client.cmd("TTL c"), ":-1");
}
