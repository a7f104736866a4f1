//! DUMP, RESTORE and MIGRATE between a node and Redis or Valkey.

use crc::{CRC_64_REDIS, Crc};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{TestDir, TestNode, test_seed};

use crate::support::raw::RawClient;
use crate::support::redis_data::{
    EXPIRING_FIELDS, assert_same, describe_keys, fill, is_valkey, run, supports_field_expiry,
};
use crate::support::server::TestServer;

/// Values in encodings that Debian's redis-server never writes. It can still read those with RDB version 9 or
/// lower. Each row contains the version, the bytes, a request and the expected reply.
const FORMS: &str = "
 9 | 0a 1d 1d000000170000000500 00026162 04f8 02fe9c 03c0e803 04f0c0bdf0 ff | LRANGE k 0 -1 | *[$ab, $7, $-100, $1000, $-1000000]
 9 | 0e 01 1b 1b000000100000000200 00d000000080 06e00000000001000000 ff | LRANGE k 0 -1 | *[$-2147483648, $4294967296]
 9 | 0d 11 110000000d0000000200 000166 030176 ff | HGETALL k | *[$f, $v]
 9 | 0c 13 130000000d0000000200 00016d 0303312e35 ff | ZSCORE k m | $1.5
 6 | 09 09 01 0166 0102 76 0000 ff | HGETALL k | *[$f, $v]
 6 | 03 02 0161 03322e35 0162 ff | ZRANGE k 0 -1 WITHSCORES | *[$b, $-inf, $a, $2.5]
 9 | 0f 01 10 00000000000000010000000000000001 1d 1d0000000a00 0101 0001 0101 816602 0001 0201 0001 0001 817602 0401 ff 01 0101 00 | XRANGE k - + | *[*[$1-1, *[$f, $v]]]
10 | 12 01 01 03 616263 | LRANGE k 0 -1 | *[$abc]
11 | 14 0a 0a0000000100 816102 ff | SMEMBERS k | *[$a]
80 | 15 00 00 0500 0000 0000 01 01 0167 0500 01 00 01 0163 0100000000000000 ffffffffffffffff 00 | XGROUP DELCONSUMER k g c | :0
14 | 1b 00 00 0500 0000 0000 01 01 0167 0500 01 00 00 00 4064 4064 00 00 00 | XGROUP DESTROY k g | :1
80 | 16 02 0161 c001 05d8c32cbb030000 0163 c003 ffffffffffffffff | HPEXPIRETIME k FIELDS 2 a c | *[:4102444800005, :-1]
14 | 18 00d8c32cbb030000 02 06 0161 c001 00 0163 c003 | HPEXPIRETIME k FIELDS 2 a c | *[:4102444800005, :-1]
14 | 19 05d8c32cbb030000 1d 1d0000000600 816102 0101 f405d8c32cbb03000009 816302 0301 0001 ff | HPEXPIRETIME k FIELDS 2 a c | *[:4102444800005, :-1]
";

/// Values that must be rejected. Each row contains the version, the bytes and part of the expected error
/// message.
const REFUSED: &str = "
15 | 00 0161 | version or checksum
14 | 1c 00 | does not support arrays
14 | 07 81 45e25238df912c03 | module type ReJSON-RL
14 | 16 01 0161 c001 05d8c32cbb030000 | RDB type 22
14 | 1b 00 00 0500 0000 0000 01 00 4064 4064 01 | XADD IDMP
14 | 1b 00 00 0500 0000 0000 01 01 0167 0500 01 00 00 01 | XNACK
10 | 02 02 0161 0161 | Bad data format
10 | 02 00 | Bad data format
10 | 00 0161 00 | Bad data format
10 | 01 81 ffffffffffffffff | Bad data format
10 | 00 c3 02 80 7fffffff 0061 | larger than
";

fn rows(table: &str) -> impl Iterator<Item = (u16, Vec<u8>, Vec<&str>)> {
    table.trim().lines().map(|row| {
        let columns: Vec<_> = row.split('|').map(str::trim).collect();
        let digits = columns[1].replace(' ', "");
        let bytes =
            (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap());
        (columns[0].parse().unwrap(), bytes.collect(), columns[2..].to_vec())
    })
}

fn with_footer(version: u16, body: &[u8]) -> Vec<u8> {
    let summed = [body, &version.to_le_bytes()].concat();
    [&summed[..], &Crc::<u64>::new(&CRC_64_REDIS).checksum(&summed).to_le_bytes()].concat()
}

fn restore(client: &mut RawClient, key: &[u8], payload: &[u8]) -> String {
    format!("{:?}", client.call(&[b"RESTORE", key, b"0", payload, b"REPLACE"]))
}

/// Uses MIGRATE to move all of a server's keys to the server on `port`.
fn migrate(from: &mut RawClient, port: u16) {
    for database in ["3", "0"] {
        from.call(&["SELECT", database]);
        let keys =
            from.call(&["KEYS", "*"]).items.into_iter().map(|key| String::from_utf8(key.text).unwrap());
        let argv =
            ["MIGRATE", "127.0.0.1", &port.to_string(), "", database, "20000", "KEYS"].map(str::to_owned);
        assert_eq!(format!("{:?}", from.call(&argv.into_iter().chain(keys).collect::<Vec<_>>())), "+OK");
        assert_eq!(from.cmd("DBSIZE"), ":0");
    }
}

#[test]
fn keys_can_be_migrated_from_redis_and_back() {
    let folder = TestDir::new("payloads");
    let redis = TestNode::start_redis(
        folder.path(),
        &["--list-compress-depth", "1", "--sanitize-dump-payload", "yes"],
    );
    let (mut server, mut theirs) =
        (TestServer::start(&["--appendonly", "yes"]), RawClient::connect(redis.port(), false));
    fill(&mut theirs);
    run(&mut theirs, "PERSIST short");
    // MIGRATE sends the remaining TTL, so expiry times shift slightly.
    let everything = |client: &mut RawClient| {
        let mut all = describe_keys(client);
        assert!(all.remove("0 later").unwrap().contains(":410244"));
        all
    };
    let before = everything(&mut theirs);
    migrate(&mut theirs, server.node.port());
    assert_eq!(server.connect().cmd("SAVE"), "+OK");
    server.node.kill();
    server.node.start();
    assert_same(&everything(&mut server.connect()), &before);
    migrate(&mut server.connect(), redis.port());
    assert_same(&everything(&mut theirs), &before);
    // The other server can also read our listpacks backward and append to them.
    assert_eq!(theirs.call(&["XREVRANGE", "long", "+", "-"]).items.len(), 8);
    run(&mut theirs, "XADD stream 999-1 n 1 | XDEL stream 2-1 | XTRIM stream MAXLEN 10");
}

#[test]
fn migration_never_drops_field_expiry() {
    let folder = TestDir::new("payloads");
    let (redis, server) = (TestNode::start_redis(folder.path(), &[]), TestServer::start(&[]));
    let (mut ours, mut theirs) = (server.connect(), RawClient::connect(redis.port(), false));
    let source = if supports_field_expiry(&mut theirs) { &mut theirs } else { &mut ours };
    run(source, &format!("HSET hash field7 {} field9 1 stays 1 | {EXPIRING_FIELDS}", "x".repeat(100)));
    let before = describe_keys(source);
    for key in ["few", "hash"] {
        let payload = source.call(&["DUMP", key]).text;
        assert_eq!(restore(&mut server.connect(), key.as_bytes(), &payload), "+OK");
    }
    assert_same(&describe_keys(&mut ours), &before);
    theirs.cmd("FLUSHALL");
    let reply = ours.cmd(&format!("MIGRATE 127.0.0.1 {} few 0 20000", redis.port()));
    if is_valkey() {
        assert_eq!((&*reply, &describe_keys(&mut theirs)["0 few"]), ("+OK", &before["0 few"]));
    } else {
        assert!(reply.contains("payload version"), "{reply}");
        assert_same(&describe_keys(&mut ours), &before);
    }
}

#[test]
fn nonportable_stream_is_exported_in_valkey_format() {
    let folder = TestDir::new("payloads");
    let (redis, server) = (TestNode::start_redis(folder.path(), &[]), TestServer::start(&[]));
    let (mut ours, mut theirs) = (server.connect(), RawClient::connect(redis.port(), false));
    run(&mut theirs, &format!("XADD odd 1-1 f {} g 1", "y".repeat(16_378)));
    let before = describe_keys(&mut theirs);
    assert_eq!(restore(&mut ours, b"odd", &theirs.call(&["DUMP", "odd"]).text), "+OK");
    assert_same(&describe_keys(&mut ours), &before);
    let reply = restore(&mut theirs, b"odd", &ours.call(&["DUMP", "odd"]).text);
    assert!(reply.contains(if is_valkey() { "+OK" } else { "payload version" }), "{reply}");
    assert_same(&describe_keys(&mut theirs), &before);
}

#[test]
fn reads_older_and_newer_encodings() {
    let folder = TestDir::new("payloads");
    let (redis, server) =
        (TestNode::start_redis(folder.path(), &["--sanitize-dump-payload", "yes"]), TestServer::start(&[]));
    let mut clients = [server.connect(), RawClient::connect(redis.port(), false)];
    for (version, body, columns) in rows(FORMS) {
        for client in &mut clients[..if version <= 10 { 2 } else { 1 }] {
            assert_eq!(restore(client, b"k", &with_footer(version, &body)), "+OK", "{columns:?}");
            assert_eq!(client.cmd(columns[0]), columns[1]);
        }
    }
    for (version, body, columns) in rows(REFUSED) {
        let reply = restore(&mut clients[0], b"k", &with_footer(version, &body));
        assert!(reply.starts_with("-ERR") && reply.contains(columns[0]), "{columns:?}: {reply}");
    }
}

#[test]
fn restore_distinguishes_native_payloads_from_rdb_payloads() {
    let own = |body: &[u8]| [body, &shared::slot::crc16(body).to_le_bytes()].concat();
    let mut server = TestServer::start(&["--appendonly", "yes"]);
    let mut client = server.connect();
    assert_eq!(
        (restore(&mut client, b"old", &own(b"\0text")), client.cmd("GET old")),
        ("+OK".into(), "$text".into())
    );
    // A payload with a bad CRC-64 whose last bytes happen to be a valid CRC-16.
    let payload = with_footer(10, b"\0\x01a");
    assert!(restore(&mut client, b"k", &own(&payload[..payload.len() - 2])).contains("checksum"));
    // In log format, this list has a payload version at the expected offset.
    client.call(&[&b"RPUSH"[..], b"k", b"x\x0a\x00123456"]);
    run(&mut client, "RENAME k moved | SAVE");
    let before = describe_keys(&mut client);
    server.node.kill();
    server.node.start();
    assert_same(&describe_keys(&mut server.connect()), &before);
}

/// The body of the `rdb` fuzz target.
#[test]
fn mutated_payloads_either_round_trip_or_are_rejected() {
    let folder = TestDir::new("payloads");
    let redis = TestNode::start_redis(folder.path(), &[]);
    let mut theirs = RawClient::connect(redis.port(), false);
    fill(&mut theirs);
    let keys = theirs.call(&["KEYS", "*"]).items;
    let dumps =
        keys.iter().map(|key| theirs.call(&[b"DUMP", &key.text[..]]).text).filter(|it| it.len() < 800);
    let bodies = dumps.map(|dump| dump[..dump.len() - 10].to_vec());
    let bodies: Vec<_> = bodies.chain(rows(FORMS).map(|(_, body, _)| body)).collect();
    let seed = test_seed();
    println!("seed {seed}");
    let (mut rng, mut accepted) = (Rng::from_seed(seed), 0);
    let mut below = |bound: usize| rng.below(bound as u64) as usize;
    for _ in 0..5_000 {
        let mut body = bodies[below(bodies.len())].clone();
        for _ in 0..=below(2) {
            let at = below(body.len());
            match below(5) {
                0 => body.insert(at, below(256) as u8),
                1 => body[at] = [0, 0x7f, 0x80, 0x81, 0xc3, 0xf4, 0xff][below(7)],
                // Inserting a key after the type turns a value into a snapshot record.
                2 => body.insert(1, 0),
                _ => body[at] ^= 1 << below(8),
            }
        }
        accepted += cluster::rdb::invariants::check_input(&body);
    }
    assert!(accepted > 500, "{accepted}");
}
