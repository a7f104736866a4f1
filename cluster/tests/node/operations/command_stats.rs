//! Command statistics: INFO commandstats and errorstats, SLOWLOG, CLIENT LIST.

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode};
use std::collections::BTreeMap;

use crate::conformance::scripts::assert_each_matches_redis;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Per-command counts of calls, rejected calls and failed calls.
fn command_stats(client: &mut RawClient) -> BTreeMap<String, Vec<String>> {
    let info = client.call(&["INFO", "commandstats"]);
    let text = String::from_utf8_lossy(&info.text).into_owned();
    let line = |line: &str| {
        let (name, fields) = line.strip_prefix("cmdstat_")?.split_once(':')?;
        let fields = fields.split(',').filter(|field| !field.starts_with("usec"));
        Some((name.to_owned(), fields.map(str::to_owned).collect()))
    };
    text.lines().filter_map(line).collect()
}

#[test]
fn only_reads_count_as_hits_or_misses() {
    let commands = "
        SET a 1|SET a 2|GET a|GET no|INCR n|EXISTS a no|TTL a|TTL no|DEL a no|HSET h f v|HGET h f|HGET h g|SADD s m|SISMEMBER s m|GETSET q 1
        GETSET q 2|GETDEL q|GETEX n|GETEX n EX 100|APPEND z x|STRLEN z|EXPIRE z 100|PERSIST z|TYPE z|OBJECT ENCODING z|RENAME z y|COPY y w
        LPUSH l a|LPOP l|LPOP l|ZADD zz 1 a|ZSCORE zz a|SET b 1 NX|SET b 1 NX GET|SETNX b 2|MSET m1 1 m2 2|MGET m1 m2 m3|SINTER s s no
        SINTERSTORE d s s|SUNIONSTORE d s no|SDIFF s no|ZUNIONSTORE d 2 zz no|ZINTER 2 zz zz|ZRANGESTORE d zz 0 -1|BITOP NOT e b|DUMP b
        UNLINK b|TOUCH m1 mm|XADD x 1-1 f v|XLEN x|XREAD STREAMS x 0|SMOVE s s2 m|HINCRBY h c 1|SETBIT bb 1 1|GETBIT bb 1|SETRANGE sr 0 x
        GETRANGE sr 0 1|HDEL h f|ZINCRBY zz 1 a|ZREM zz a|LINDEX l 0|RANDOMKEY|KEYS *";
    let folder = TestDir::new("hits");
    let [ours, redis] = [ServerBinary::Ours, ServerBinary::Redis].map(|program| {
        let node = TestNode::start_in(program, folder.path(), &[]);
        let mut client = RawClient::connect(node.port(), false);
        let lines = commands.split(['|', '\n']).map(str::trim).filter(|line| !line.is_empty());
        let reported = lines.map(|line| {
            client.cmd("CONFIG RESETSTAT");
            client.cmd(line);
            let info = client.call(&["INFO", "stats"]);
            let text = String::from_utf8_lossy(&info.text).into_owned();
            let counts: Vec<_> =
                text.lines().filter(|line| line.starts_with("keyspace_")).map(str::to_owned).collect();
            format!("{line}: {counts:?}")
        });
        reported.collect::<Vec<_>>()
    });
    let differences: Vec<_> = ours.iter().zip(&redis).filter(|(ours, redis)| ours != redis).collect();
    assert!(ours.len() > 50 && differences.is_empty(), "{differences:#?}");
}

#[test]
fn command_counters_match_redis() {
    let folder = TestDir::new("counted");
    let [ours, redis] = [ServerBinary::Ours, ServerBinary::Redis].map(|program| {
        let node = TestNode::start_in(program, folder.path(), &["--maxmemory-policy", "noeviction"]);
        let mut client = RawClient::connect(node.port(), false);
        for line in [
            "SET s v",
            "GET s",
            "GET",
            "INCR s",
            "INCR s",
            "LPUSH s x",
            "NOSUCH",
            "MULTI",
            "GET",
            "EXEC",
            "MULTI",
            "LPUSH s x",
            "STRLEN s",
            "WATCH s",
            "EXEC",
        ] {
            client.cmd(line);
        }
        let mut counted = command_stats(&mut client);
        // These commands come from test setup.
        counted.remove("ping");
        counted.remove("info");
        let errors = client.call(&["INFO", "errorstats"]);
        (counted, String::from_utf8_lossy(&errors.text).into_owned())
    });
    assert_eq!(ours, redis);
    assert_eq!(ours.0["get"], ["calls=1", "rejected_calls=2", "failed_calls=0"]);
    assert_eq!(ours.0["lpush"], ["calls=2", "rejected_calls=0", "failed_calls=2"]);
}

#[test]
fn resetstat_resets_counters() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    client.cmd("GET nothing");
    client.cmd("GET");
    client.cmd("GET nothing");
    assert_eq!(server.info("stats", "keyspace_misses"), "2");
    assert_eq!(client.cmd("CONFIG RESETSTAT"), "+OK");
    for field in ["keyspace_misses", "keyspace_hits", "total_error_replies", "expired_keys"] {
        assert_eq!(server.info("stats", field), "0", "{field}");
    }
    let counted = command_stats(&mut client);
    assert!(!counted.contains_key("get"), "{counted:?}");
}

/// The requests in the slow log, oldest first.
fn slow_log_requests(client: &mut RawClient) -> Vec<String> {
    let entries = client.call(&["SLOWLOG", "GET", "-1"]).items;
    let argv = |entry: &crate::support::raw::RawFrame| {
        let argv = entry.items[3].items.iter().map(|word| String::from_utf8_lossy(&word.text).into_owned());
        argv.collect::<Vec<_>>().join(" ")
    };
    entries.iter().rev().map(argv).collect()
}

#[test]
fn slow_log_records_every_command_when_threshold_is_zero() {
    let server = TestServer::start(&["--slowlog-log-slower-than", "0", "--requirepass", "secret"]);
    let mut client = server.connect();
    client.cmd("AUTH secret");
    client.send_bytes(b"SET a 1\r\nSET b 2\r\nGET a\r\nGET b\r\nGET\r\n");
    (0..5).for_each(|_| drop(client.read()));
    for line in ["MULTI", "INCR a", "INCR b", "EXEC", "CONFIG SET requirepass other"] {
        client.cmd(line);
    }
    let slow = slow_log_requests(&mut client);
    let expected = ["AUTH (redacted)", "SET a 1", "SET b 2", "GET a", "GET b", "MULTI", "INCR a", "INCR b"];
    assert_eq!(slow[..expected.len()], expected);
    assert!(!slow.iter().any(|argv| argv.contains("secret") || argv.contains("other")), "{slow:?}");
}

#[test]
fn unusually_slow_call_appears_in_slow_log() {
    let server = TestServer::start(&["--slowlog-log-slower-than", "1000"]);
    let mut client = server.connect();
    let mut many = vec!["EXISTS".to_owned()];
    many.extend((0..200_000).map(|number| format!("key{number}")));
    assert_eq!(format!("{:?}", client.call(&many)), ":0");
    // The log may start with the PING from the readiness check.
    assert!(
        slow_log_requests(&mut client).iter().any(|entry| entry.starts_with("EXISTS key0 key1 ")),
        "a long request"
    );
    many[0] = "SADD".to_owned();
    client.call(&many);
    assert_eq!(client.cmd("SLOWLOG RESET"), "+OK");
    assert_eq!(client.cmd("SUNIONSTORE copy key0"), ":199999");
    // On a busy machine, any other command may take a millisecond too.
    assert!(
        slow_log_requests(&mut client).iter().any(|entry| entry == "SUNIONSTORE copy key0"),
        "a request sent on its own"
    );
}

#[test]
fn slow_log_keeps_newest_entries() {
    let server = TestServer::start(&["--slowlog-log-slower-than", "0", "--slowlog-max-len", "3"]);
    let mut client = server.connect();
    (0..9).for_each(|number| drop(client.cmd(&format!("ECHO {number}"))));
    assert_eq!(slow_log_requests(&mut client), ["ECHO 6", "ECHO 7", "ECHO 8"]);
    assert_eq!(client.cmd("SLOWLOG LEN"), ":3");
    assert_eq!(client.cmd("CONFIG SET slowlog-log-slower-than -1"), "+OK");
    client.cmd("SLOWLOG RESET");
    client.cmd("ECHO a");
    assert_eq!(slow_log_requests(&mut client), [""; 0]);
}

#[test]
fn client_list_reports_last_command() {
    let server = TestServer::start(&[]);
    let (mut one, mut other) = (server.connect(), server.connect());
    one.cmd("CLIENT SETNAME one");
    one.cmd("HSET h f v");
    let command = |client: &mut RawClient| {
        let list = client.call(&["CLIENT", "LIST"]);
        let text = String::from_utf8_lossy(&list.text).into_owned();
        let field =
            |line: &str| line.split(' ').find_map(|word| word.strip_prefix("cmd=").map(str::to_owned));
        text.lines().filter(|line| line.contains("name=one ")).find_map(field)
    };
    assert_eq!(command(&mut other).as_deref(), Some("hset"));
    one.send_bytes(b"GET a\r\nGET b\r\nSTRLEN c\r\n");
    (0..3).for_each(|_| drop(one.read()));
    assert_eq!(command(&mut other).as_deref(), Some("strlen"));
    assert_eq!(command(&mut one).as_deref(), Some("client|list"), "the running command is also shown");
}

#[test]
fn in_place_string_update_switches_to_raw_encoding() {
    let shown = |lines: &str| lines.lines().map(|line| format!("a {line}\na OBJECT ENCODING s\n")).collect();
    let scripts: [String; 3] = [
        shown("APPEND s 12\nAPPEND s x\nEXPIRE s 100\nSET s 10\nSETRANGE s 0 2\nINCR s\nAPPEND s ''"),
        shown("SETRANGE s 0 a\nSET s b\nSETRANGE s 0 ''\nSETBIT s 1 1\nPERSIST s\nGETSET s c"),
        shown("BITFIELD s SET u8 0 49\nSET s 1\nBITFIELD s GET u8 0\nAPPEND s 1\nRENAME s t\nRENAME t s"),
    ];
    assert_each_matches_redis(&[], &scripts);
}
