//! HyperLogLogs beyond the small ones of the random commands: growth, damage, and the cached estimate.

use rustidocs_runtime::rng::{Rng, random_u64};
use rustidocs_runtime::testing::{Node, TempFolder};

use crate::durability::recovery::kill_and_start;
use crate::replication::{in_sync, primary, replica_of, same};
use crate::support::raw::Raw;
use crate::support::server::Server;

#[test]
fn bytes_and_estimates_are_those_of_redis_while_a_value_grows() {
    let folder = TempFolder::new("hyperloglogs");
    let (server, other) = (Server::start(&[]), Node::redis(folder.path(), &[]));
    let mut clients = [server.connect(), Raw::connect(other.port(), false)];
    let seed = random_u64();
    println!("seed {seed}");
    let mut rng = Rng::from_seed(seed);
    let mut both = |line: &str| {
        let [ours, theirs] = clients.each_mut().map(|client| client.say(line));
        assert!(ours == theirs, "{line:.60}\n ours  {ours:.200}\n other {theirs:.200}");
        ours
    };
    for count in [0, 1, 9].into_iter().chain([150; 14]).chain([20_000; 2]) {
        // Elements have every length of the last word of the hash.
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
    assert_eq!(server.connect().say("PFSELFTEST"), "+OK");
}

#[test]
fn a_damaged_value_gets_an_error_and_stays_as_it_is() {
    let server = Server::start(&[]);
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
            let reply = client.say(line);
            assert!(reply.starts_with(error), "{line} on {}: {reply}", value.escape_ascii());
        }
        assert_eq!((client.call(&["GET", "k"]).text, client.say("EXISTS no")), (value, ":0".to_owned()));
    }
    // The first element has a register here, and a later one has none.
    let half = value(1, &[0x7f, 0x00]);
    client.call(&[b"SET", &b"k"[..], &half]);
    let elements: String = (0..2_000).map(|number| format!(" {number}")).collect();
    assert!(client.say(&format!("PFADD k{elements}")).starts_with("-INVALIDOBJ"));
    assert_eq!(client.call(&["GET", "k"]).text, half);
    client.call(&[b"SET", &b"k"[..], &value(0, &[0xff; 12_288])]);
    assert!(client.say("PFCOUNT k").starts_with("-INVALIDOBJ"));
}

#[test]
fn only_the_primary_caches_an_estimate_and_a_merge_of_several_slots_is_logged() {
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
        client.say(line);
    }
    in_sync(&primary, &replica);
    assert_eq!(replica.connect().say("PFCOUNT c"), ":5");
    same(&primary, &replica);
    assert_eq!(client.say("PFCOUNT c"), ":5");
    client.say("WAITAOF 1 1 0");
    same(&primary, &replica);
    client = kill_and_start(&mut primary);
    assert_eq!(client.call(&["GETRANGE", "c", "8", "15"]).text, 5_u64.to_le_bytes());
    assert_ne!(client.say("TTL c"), ":-1");
}
