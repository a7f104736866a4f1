//! Tests for hash field expiry and other key commands added after Redis 7.0.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::{TestDir, TestNode, binary, test_seed, wait};

use crate::conformance::templates::{Generator, geo, valkey};
use crate::durability::recovery::kill_and_start;
use crate::replication::{primary, replica_of, rewrite, wait_in_sync};
use crate::resharding::manual::{id, tag_with_slot_below};
use crate::support::contents::contents;
use crate::support::raw::{RawClient, RawFrame};
use crate::support::server::TestServer;

/// Sets up the keys for each row of [`REPLIES`].
const BEFORE: &str = "FLUSHALL; HSET h a 1 b 2; HPEXPIREAT h 4000000000400 FIELDS 1 b; SET s xy; ZADD z 1.5 m; \
    GEOADD g 5 5 p 4 1 q 9 9 r";

/// Sequences of requests, each with the expected reply to its last request. The first column lists the
/// servers that give the same reply: Redis 8.8, Valkey 9.1, or neither.
const REPLIES: &str = "
RV | HEXPIRE h 100 FIELDS 2 a no                          | *[:1, :-2]
V  | MULTI; HEXPIRE h 1000 FIELDS 1 a; HTTL h FIELDS 2 a no; EXEC | *[*[:1], *[:1000, :-2]]
RV | HEXPIRE h 100 NX FIELDS 2 a b                        | *[:1, :0]
RV | HEXPIRE h 100 GT FIELDS 2 a b                        | *[:0, :0]
V  | HEXPIRE h 100 XX LT FIELDS 2 a b                     | *[:0, :1]
RV | HPEXPIRE h 0 FIELDS 2 a a                            | *[:2, :-2]
RV | HEXPIREAT h 1 FIELDS 2 a b; EXISTS h                 | :0
RV | HEXPIRE no 100 FIELDS 1 a                            | *[:-2]
RV | HEXPIRE s 100 FIELDS 1 a                             | -WRONGTYPE
V  | HEXPIRE h -1 FIELDS 1 a                              | -ERR invalid expire time in 'hexpire'
V  | HEXPIRE h 100 FIELDS 2 a                             | -ERR numfields should be
R  | HEXPIRE h 100 FIELDS 2 a b NX                        | *[:1, :0]
V  | HEXPIRETIME h FIELDS 2 a b                           | *[:-1, :4000000000]
RV | HPERSIST h FIELDS 3 a b no                           | *[:-1, :1, :-2]
RV | HSET h b 3; HPTTL h FIELDS 1 b                       | *[:-1]
RV | HINCRBY h b 1; HPEXPIRETIME h FIELDS 1 b             | *[:4000000000400]
RV | HINCRBYFLOAT h b 0.5; HPEXPIRETIME h FIELDS 1 b      | *[:4000000000400]
RV | COPY h c; RENAME c d; HPEXPIRETIME d FIELDS 2 a b    | *[:-1, :4000000000400]
RV | HGETDEL h FIELDS 3 a no a                            | *[$1, $null, $null]
RV | HGETEX h PERSIST FIELDS 2 b no                       | *[$2, $null]
RV | HGETEX h PERSIST FIELDS 1 b; HTTL h FIELDS 1 b       | *[:-1]
RV | HGETEX h PXAT 1 FIELDS 1 a; HKEYS h                  | *[$b]
RV | HSETEX h FNX FIELDS 2 a 5 c 5                        | :0
RV | HSETEX h FXX KEEPTTL FIELDS 1 b 5; HPEXPIRETIME h FIELDS 1 b | *[:4000000000400]
RV | HSETEX h EXAT 4100000000 FIELDS 1 c 5; HEXPIRETIME h FIELDS 1 c | *[:4100000000]
R  | HSETEX h FIELDS 1 c 5 EXAT 4100000000 FNX; HEXPIRETIME h FIELDS 1 c | *[:4100000000]
V  | HSETEX h NX FIELDS 1 c 5                             | :0
V  | HSETEX no EX 0 FIELDS 1 c 5; EXISTS no               | :0
V  | HSETEX h EX 5 KEEPTTL FIELDS 1 c 5                   | -ERR syntax error
-  | HGETDEL h FIELD 1 a                                  | -ERR syntax error
RV | MSETEX 2 s 1 t 2 NX                                  | :0
RV | MSETEX 2 s 1 h 2 EXAT 4100000000 XX; EXPIRETIME h    | :4100000000
RV | EXPIREAT s 4100000000; MSETEX 1 s 1 KEEPTTL; EXPIRETIME s | :4100000000
V  | MSETEX 2 s 1 t                                       | -ERR syntax error
RV | COMMAND GETKEYS MSETEX 2 s 1 t 2 NX                  | *[$s, $t]
RV | HDEL h a; HSCAN h 0 NOVALUES                         | *[$0, *[$b]]
V  | ZSCAN z 0 NOSCORES MATCH m*                          | *[$0, *[$m]]
RV | ZRANK z m WITHSCORE                                  | *[:0, $1.5]
RV | ZREVRANK z no WITHSCORE                              | *null[]
V  | BITCOUNT s 1                                         | :5
V  | GEOSEARCH g BYPOLYGON 3 0 0 10 0 5 10 ASC WITHDIST   | *[*[$p, $184851.9532], *[$q, $282806.4687]]
V  | GEOSEARCH g BYPOLYGON 4 0 0 10 0 5 10                | -ERR GEOSEARCH BYPOLYGON must have
V  | GEOSEARCH g FROMMEMBER p BYPOLYGON 3 0 0 10 0 5 10   | -ERR syntax error
-  | GEOADD e 180 0 east -179.9 0 west; GEORADIUS e 179.9 0 50 km ASC | *[$east, $west]
";

/// Sends `;`-separated requests and returns the last reply.
fn send_all(client: &mut RawClient, lines: &str) -> String {
    let requests: Vec<Vec<_>> = lines.split(';').map(|line| line.split_whitespace().collect()).collect();
    format!("{:?}", client.call_all(&requests).pop().unwrap())
}

/// Checks the rows whose first column contains `who`.
fn check(client: &mut RawClient, who: &str) {
    for row in REPLIES.trim().lines() {
        let [same, requests, reply] = row.split('|').map(str::trim).collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        if same.contains(who) {
            let response = send_all(client, &format!("{BEFORE}; {requests}"));
            assert!(
                response == reply || reply.starts_with('-') && response.starts_with(reply),
                "{requests}: {response}"
            );
        }
    }
}

/// The contents of all keys, with each field's expiry.
fn contents_with_expiry(client: &mut RawClient) -> BTreeMap<Vec<u8>, Vec<RawFrame>> {
    let mut all = contents(client);
    for (key, reported) in all.iter_mut().filter(|(_, reported)| reported[0].text == b"hash") {
        let names: Vec<_> = reported[2].items.iter().step_by(2).map(|name| name.text.clone()).collect();
        let head =
            [b"HPEXPIRETIME".to_vec(), key.clone(), b"FIELDS".to_vec(), names.len().to_string().into()];
        reported.push(client.call(&[&head[..], &names].concat()));
    }
    all
}

/// Subscribes to events for all keys.
fn listen(port: u16) -> RawClient {
    let mut listener = RawClient::connect(port, false);
    listener.cmd("CONFIG SET notify-keyspace-events KAn");
    listener.cmd("PSUBSCRIBE __key*");
    listener
}

/// Returns the events so far, each as `key event`.
fn events(client: &mut RawClient, listener: &mut RawClient) -> Vec<String> {
    client.cmd("PUBLISH __keyend__ end");
    let messages =
        std::iter::repeat_with(|| listener.read().items).take_while(|items| items[3].text != b"end");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace("__keyspace@0__:", "");
    messages.map(|items| format!("{} {}", text(&items[2].text), text(&items[3].text))).collect()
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
    let folder = TestDir::new("fields");
    let other = TestNode::start_redis(folder.path(), &[]);
    if !program.ends_with("valkey-server") {
        return check(&mut RawClient::connect(other.port(), false), "R");
    }
    check(&mut RawClient::connect(other.port(), false), "V");
    let mut sides = [server.node.port(), other.port()].map(|port| {
        let mut client = RawClient::connect(port, false);
        client.cmd("FLUSHALL");
        (client, listen(port))
    });
    let seed = test_seed();
    let (mut generator, mut differences) = (Generator::new(seed, valkey::TEMPLATES), BTreeMap::new());
    for number in 0..6_000 {
        // Valkey and Redis 7.0 return different errors for some mangled commands.
        let argv = generator.well_formed_command();
        let [ours, theirs] = sides.each_mut().map(|(client, listener)| {
            let reply = client.call(&argv);
            (reply, events(client, listener), (number % 200 == 0).then(|| contents_with_expiry(client)))
        });
        if ours != theirs {
            let line = argv.join(&b' ').escape_ascii().to_string();
            let [ours, theirs] = [ours, theirs].map(|side| format!("{side:?}"));
            differences.entry(argv[0].clone()).or_insert(format!("{line:.200}\n{ours:.300}\n{theirs:.300}"));
            sides.iter_mut().for_each(|(client, _)| drop(client.cmd("FLUSHALL")));
        }
    }
    assert!(
        differences.is_empty(),
        "seed {seed}\n{}",
        differences.into_values().collect::<Vec<_>>().join("\n")
    );
}

#[test]
fn fields_expire_regardless_of_how_ttl_was_set() {
    let server = TestServer::start(&[]);
    let (mut client, mut listener) = (server.connect(), listen(server.node.port()));
    // All commands in a transaction use the same timestamp, so nothing expires between them.
    send_all(
        &mut client,
        "MULTI; HSETEX one PX 20 FIELDS 2 a 1 b 2; COPY one copied; COPY one old; RENAME old renamed;
         COPY one replaced; SET replaced text; HSET stays a 1 b 2 c 3 d 4 e 5; HPEXPIRE stays 20 FIELDS 5 a b c d e;
         HPERSIST stays FIELDS 1 a; HSET stays b 9; HEXPIRE stays 1000 FIELDS 1 c; HINCRBY stays d 1;
         HSETEX moved EX 1000 FIELDS 1 a 1; HPEXPIRE moved 20 FIELDS 1 a; EXEC",
    );
    let many: String = (0..3_000).map(|number| format!(" f{number} v")).collect();
    client.cmd(&format!("HSETEX large PX 20 FIELDS 3000 {many}"));
    wait::until("the fields are reclaimed", || server.info_number("stats", "expired_fields") == 3_009);
    assert_eq!(client.cmd("DBSIZE"), ":2");
    assert_eq!(client.cmd("HMGET stays a b c d e"), "*[$1, $9, $3, $null, $null]");
    let mut received = events(&mut client, &mut listener);
    received.retain(|event| event.starts_with("one "));
    assert_eq!(received, ["one new", "one hset", "one hexpire", "one hexpired", "one del"]);
}

/// Checks that the hash `h` contains only the field named `stays`, and that the key named `gone` does not
/// exist.
fn assert_expired_fields_hidden(client: &mut RawClient, question: usize) {
    const QUESTIONS: [(&str, &str); 10] = [
        ("HMGET h a stays", "*[$null, $1]"),
        ("HLEN h", ":1"),
        ("HGETALL h", "*[$stays, $1]"),
        ("HEXISTS h b", ":0"),
        ("HSCAN h 0", "*[$0, *[$stays, $1]]"),
        ("HRANDFIELD h -3", "*[$stays, $stays, $stays]"),
        ("HPTTL h FIELDS 1 a", "*[:-2]"),
        ("EXISTS gone", ":0"),
        ("TYPE gone", "+none"),
        ("KEYS *", "*[$h]"),
    ];
    let (request, reply) = QUESTIONS[question % QUESTIONS.len()];
    assert_eq!(client.cmd(request), reply, "{request}");
}

#[test]
fn expired_field_is_hidden_before_it_is_deleted() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    for question in 0..50 {
        send_all(
            &mut client,
            "HSET h stays 1; HSETEX h PX 1 FIELDS 2 a 1 b 2; HSETEX gone PX 1 FIELDS 1 a 1",
        );
        let set = Instant::now();
        while set.elapsed() < Duration::from_millis(3) {
            std::hint::spin_loop();
        }
        assert_expired_fields_hidden(&mut client, question);
        assert_eq!(client.cmd("HINCRBY h a 5"), ":5");
    }
}

#[test]
fn replica_hides_expired_fields_and_deletes_them_after_promotion() {
    let mut primary = primary();
    let replica = replica_of(&primary);
    wait_in_sync(&primary, &replica);
    // The pause prevents the primary from removing any fields, no matter how long it takes to kill it.
    let lines = "MULTI; HSETEX gone PX 300 FIELDS 1 a 1; HSETEX h PX 300 FIELDS 1 a 1; HSET h stays 1;
        HSETEX h PX 300 FIELDS 1 b 2; CLIENT PAUSE 600000 WRITE; EXEC; WAIT 1 0";
    assert_eq!(send_all(&mut primary.connect(), lines), ":1");
    primary.node.kill();
    let mut client = replica.connect();
    wait::until("the last field has expired", || client.cmd("HGET h b") == "$null");
    (0..10).for_each(|question| assert_expired_fields_hidden(&mut client, question));
    assert_eq!((client.cmd("DBSIZE"), replica.info_number("stats", "expired_fields")), (":2".into(), 0));
    assert_eq!(client.cmd("REPLICAOF NO ONE"), "+OK");
    wait::until("the fields are reclaimed", || replica.info_number("stats", "expired_fields") == 3);
    assert_eq!(client.cmd("DBSIZE"), ":1");
}

#[test]
fn random_commands_are_replicated_and_persisted() {
    let seed = test_seed();
    println!("seed {seed}");
    let mut primary = primary();
    let mut client = primary.connect();
    // Short-lived fields expire between commands.
    let brief = "hsetex @h px 1 fields 3 @fv*3 | hpexpire @h 2 fields 4 @f*4";
    let mut generators =
        [valkey::TEMPLATES, geo::TEMPLATES, brief].map(|templates| Generator::new(seed, templates));
    let mut run = |client: &mut RawClient| {
        let commands = (0..2_000).map(|number| generators[[0, 0, 1, 0, 0, 0, 2, 0][number % 8]].command());
        client.call_all(&commands.collect::<Vec<_>>());
        client.cmd("SET last 1 PX 200");
        wait::until("the short-lived fields have expired", || client.cmd("EXISTS last") == ":0");
    };
    run(&mut client);
    rewrite(&primary);
    let replica = replica_of(&primary);
    wait_in_sync(&primary, &replica);
    run(&mut client);
    let before = contents_with_expiry(&mut client);
    assert_eq!(send_all(&mut client, "SET last 1; DEL last; WAITAOF 1 1 0"), "*[:1, :1]");
    assert_eq!(contents_with_expiry(&mut replica.connect()), before);
    assert_eq!(contents_with_expiry(&mut kill_and_start(&mut primary)), before);
}

#[test]
fn field_expiry_is_preserved_when_a_slot_or_key_moves() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let [mut from, mut to] = [0, 1].map(|index| RawClient::connect(cluster.node(index).port(), false));
    let [from_id, to_id] = [0, 1].map(|index| id(&mut cluster.node(index).connect()));
    let (tag, slot) = tag_with_slot_below(5_000);
    let reported = format!("HPEXPIRETIME {tag} FIELDS 2 a b");
    send_all(&mut from, &format!("HSET {tag} a 1; HSETEX {tag} PXAT 4000000000400 FIELDS 1 b 2"));
    from.cmd(&format!("HSETEX {{{tag}}}soon PX 300 FIELDS 1 a 1"));
    assert_eq!(from.cmd(&format!("CLUSTER MIGRATESLOTS SLOTSRANGE {slot} {slot} NODE {to_id}")), "+OK");
    wait::until("the slot has moved", || to.cmd(&reported) == "*[:-1, :4000000000400]");
    wait::until("expired data is removed on the target", || to.cmd("DBSIZE") == ":1");
    wait::until("the import is accepted", || {
        from.cmd(&format!("CLUSTER SETSLOT {slot} IMPORTING {to_id}")) == "+OK"
    });
    wait::until("the migration is accepted", || {
        to.cmd(&format!("CLUSTER SETSLOT {slot} MIGRATING {from_id}")) == "+OK"
    });
    assert_eq!(to.cmd(&format!("MIGRATE 127.0.0.1 {} {tag} 0 10000", cluster.node(0).port())), "+OK");
    assert_eq!(send_all(&mut from, &format!("ASKING; {reported}")), "*[:-1, :4000000000400]");
}

#[test]
fn small_hashes_use_little_memory() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    client.cmd("HSET plain name alice age 30 city paris");
    client.cmd("HSETEX expiring EX 1000 FIELDS 2 a 1 b 2");
    for key in ["plain", "expiring"] {
        let bytes: usize = client.cmd(&format!("MEMORY USAGE {key}"))[1..].parse().unwrap();
        assert!(bytes <= 80, "{key}: {bytes} bytes");
    }
}

#[test]
fn fields_expire_after_a_small_hash_grows() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    let many: String = (0..40).map(|number| format!(" f{number} v")).collect();
    let long = "x".repeat(65);
    send_all(
        &mut client,
        &format!(
            "MULTI; HSETEX many PX 20 FIELDS 1 a 1; HSET many {many}; HSETEX long PX 20 FIELDS 1 a 1;
             HSET long b {long}; HSET late a 1 {many}; HPEXPIRE late 20 FIELDS 1 a; EXEC"
        ),
    );
    wait::until("the fields are reclaimed", || server.info_number("stats", "expired_fields") == 3);
    for (key, len) in [("many", ":40"), ("long", ":1"), ("late", ":40")] {
        assert_eq!(client.cmd(&format!("HLEN {key}")), len);
    }
    client.cmd("DEL many long late");
    assert!(client.cmd("MEMORY STATS").contains("$dataset.bytes, :0,"));
}
