//! `compression-threshold`: large strings use less memory, and compression is transparent to clients.

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::wait;

use crate::support::raw::RawClient;
use crate::support::server::TestServer;

const ON: [&str; 4] = ["--compression-threshold", "200", "--appendonly", "yes"];

/// Commands that read or change strings. `K` is a key, `V` a value.
pub(super) const COMMANDS: &str = "SET K V|SET K V|SET K V GET|SET K V KEEPTTL|SET K V EXAT 4000000000|MSET K V K V|GET K\
    |MGET K K|GETDEL K|GETSET K V|STRLEN K|APPEND K V|GETRANGE K 150 250|SETRANGE K 190 xyz|SETRANGE K 2000 x\
    |SETBIT K 9 1|GETBIT K 1601|BITCOUNT K|BITPOS K 0|BITOP XOR K K K|BITFIELD K INCRBY u8 1600 1|INCR K\
    |LCS K K LEN|DIGEST K|SET K V IFEQ V|DELIFEQ K V|DUMP K|COPY K K REPLACE|RENAME K K|PERSIST K\
    |EXPIREAT K 4000000000|OBJECT ENCODING K|DEBUG DIGEST";

pub(super) fn memory_usage(client: &mut RawClient, key: &str) -> usize {
    client.cmd(&format!("MEMORY USAGE {key}"))[1..].parse().unwrap()
}

#[test]
fn compression_does_not_change_replies_to_random_commands() {
    let seed = rustidocs_runtime::testing::test_seed();
    println!("seed {seed}");
    let mut rng = Rng::from_seed(seed);
    let noise: String = (0..300).map(|_| char::from(b'!' + rng.below(90) as u8)).collect();
    let mut values = vec!["12".to_owned(), "abc".repeat(100), "xy".repeat(200), noise];
    // One of these has the same length as a compressed value and overwrites it in place.
    values.extend((18..26).map(|length| "z".repeat(length)));
    let commands: Vec<_> = COMMANDS.split('|').collect();
    let request = |_| {
        let command = commands[rng.below(commands.len() as u64) as usize];
        let word = |word: &str| match word {
            "K" => format!("k{}", rng.below(3)),
            "V" if rng.below(2) == 0 => values[1].clone(),
            "V" => values[rng.below(values.len() as u64) as usize].clone(),
            word => word.to_owned(),
        };
        command.split(' ').map(word).collect::<Vec<_>>()
    };
    let requests: Vec<_> = (0..4_000).map(request).collect();
    let servers = [TestServer::start(&ON), TestServer::start(&[])];
    let [with, without] = servers.each_ref().map(|server| server.connect().call_all(&requests));
    for ((request, with), without) in requests.iter().zip(with).zip(without) {
        assert_eq!(with, without, "{request:?}");
    }
}

#[test]
fn large_values_stay_compressed_after_restart() {
    let mut server = TestServer::start(&ON);
    let primary = server.node.port().to_string();
    let replica = TestServer::start(&["--appendonly", "yes", "--replicaof", "127.0.0.1", &primary]);
    let (mut client, long) = (server.connect(), "flight ".repeat(10_000));
    client.call_all(&[["SET", "base", &long], ["SET", "short", &long[..199]]]);
    assert!(memory_usage(&mut client, "base") < 1_000 && memory_usage(&mut client, "short") > 199);
    // `used_memory` includes log data that is not yet written.
    assert!(server.info_number("memory", "used_memory_dataset") < 2_000);
    wait::until("the replica has the value", || {
        replica.connect().call(&["GET", "base"]).text == long.as_bytes()
    });
    assert!(memory_usage(&mut replica.connect(), "base") >= long.len());

    client.cmd("BGREWRITEAOF");
    wait::until("the value is in the AOF base file", || {
        server.info_number("persistence", "aof_base_size") >= long.len() as u64
    });
    client.call_all(&[&["SET", "log", &long][..], &["WAITAOF", "1", "0", "0"]]);
    server.node.kill();
    server.node.start();
    let mut client = server.connect();
    for key in ["base", "log"] {
        assert!(memory_usage(&mut client, key) < 1_000, "{key}");
        assert!(client.call(&["GET", key]).text == long.as_bytes(), "{key}");
    }
}
