//! Lua scripts and functions: replies, locking, logged writes, and slow scripts.

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, test_seed, wait};
use shared::slot::Slot;

use crate::clustering::proxy::{self, raw_client, tag_in_shard};
use crate::conformance::templates::{Generator, collections, strings};
use crate::replication::{assert_same_data, primary, replica_of, rewrite, wait_in_sync};
use crate::support::contents::contents;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// A script that runs its arguments as a command.
const CALL: &str = "return redis.call(unpack(ARGV))";

/// A script that runs several commands and ignores their errors. See [`eval_commands`].
pub(super) const CALL_EACH: &str = "local at = 1
    while ARGV[at] do
      redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
      at = at + ARGV[at] + 1
    end";

const LIBRARY: &str = "#!lua name=counters
redis.register_function('add', function(keys, args) return redis.call('incrby', keys[1], args[1]) end)
redis.register_function{function_name='read', flags={'no-writes'},
  callback=function(keys) return redis.call('get', keys[1]) end}";

/// Runs a script and returns its reply. `argv` contains the key count, followed by the keys and the
/// arguments.
pub(super) fn eval(client: &mut RawClient, script: &str, argv: &str) -> String {
    format!("{:?}", client.call(&["EVAL", script].into_iter().chain(argv.split(' ')).collect::<Vec<_>>()))
}

/// Runs a script and returns its reply. The arguments are the commands, each preceded by its length.
pub(super) fn eval_commands(client: &mut RawClient, script: &str, commands: &[Vec<Vec<u8>>]) -> String {
    let mut request = vec![b"EVAL".to_vec(), script.into(), b"0".to_vec()];
    for argv in commands {
        request.push(argv.len().to_string().into());
        request.extend_from_slice(argv);
    }
    format!("{:?}", client.call(&request))
}

#[track_caller]
pub(super) fn assert_starts_with(reply: &str, start: &str) {
    assert!(reply.starts_with(start), "{reply}");
}

/// Scripts whose replies must match redis-server. Each gets the keys `k` and `l`, and the arguments 1.5 and
/// `x`.
const SCRIPTS: &str = r#"
return {KEYS[1], KEYS[2], ARGV[1], ARGV[2], #KEYS}
return {1, 2.9, -2.9, true, false, 'a', {ok='fine'}, {err='BAD news'}, nil, 5}
return {redis.call('set', KEYS[1], 10 / 4), redis.call('get', KEYS[1]), redis.call('get', 'none')}
return {redis.call('rpush', KEYS[2], 1e15, 1700000000000 * 4096, 0.5), redis.call('lrange', KEYS[2], 0, -1)}
return redis.call('incr', KEYS[2])
return redis.pcall('incr', KEYS[2])
return {pcall(redis.call, 'incr', KEYS[2])}
return redis.call('nosuch')
return redis.call('get')
return redis.call('multi')
return redis.call('eval', 'return 1', 0)
return redis.call('get', {})
redis.call('hset', 'h', 'a', 1) redis.setresp(3) return redis.call('hgetall', 'h')
redis.call('zadd', 'z', 1.5, 'a') redis.setresp(3) return {redis.call('zscore', 'z', 'a'), true}
redis.call('select', 3) redis.call('set', 'k', 'three') return redis.call('keys', '*')
return redis.call('get', 'k')
return redis.call('mset', 'a', 1, 'b', 2, 'c', 3) and redis.call('mget', 'a', 'b', 'c')
error('plain')
error({err='MINE own'})
return redis.error_reply('no code')
return redis.status_reply('PONG')
return missing
fresh = 1
return 1 +
return string.format('%x %08X %u %o %#x %#o %.3d %5.3d|%-5d|%+d % d %05d %.0d%%', -1, -2, -1, -1, 255, 8, 5, -5, 3, 4, 5, -6, 0)
return string.format('%g %e %.3f %10.4g %-8.2f| %c %q %5s|%.1s %i', 1e20, 12345.678, 2.5, 0.00001234, -1, 65, 'a"b', 'x', 'yz', '7')
return cjson.encode(cjson.decode('{"a":[1,2.5,null,"\\u00e4/"]}'))
cjson.encode_max_depth(1) local ok = pcall(cjson.encode, {{}}) return {tostring(ok), cjson.encode_max_depth(1000)}
cjson.decode_max_depth(1) local ok = pcall(cjson.decode, '[[]]') return {tostring(ok), cjson.decode_max_depth(1000)}
cjson.encode_invalid_numbers('null') return {cjson.encode({1/0}), cjson.encode_invalid_numbers(true), cjson.encode({-1/0}), cjson.encode_invalid_numbers('off')}
return {cmsgpack.unpack(cmsgpack.pack(1, 'a', {2, 3}))}
return {struct.unpack('>I2s', struct.pack('>I2s', 258, 'ab'))}
return {bit.tohex(bit.bxor(255, 15)), redis.sha1hex(''), string.format('%5.2f', ARGV[1]), tostring(1e100)}
"#;

#[test]
fn replies_match_redis() {
    let folder = TestDir::new("lua");
    let (server, redis) = (TestServer::start(&[]), TestNode::start_redis(folder.path(), &[]));
    for resp3 in [false, true] {
        let mut clients = [server.node.port(), redis.port()].map(|port| RawClient::connect(port, resp3));
        let mut compare = |argv: &[&str]| {
            let [ours, redis] = clients.each_mut().map(|client| format!("{:?}", client.call(argv)));
            assert_eq!(ours, redis, "{argv:?}");
        };
        for script in SCRIPTS.trim().lines() {
            compare(&["EVAL", script, "2", "k", "l", "1.5", "x"]);
        }
        let sha = "E0E1F9FABFC9D4800C877A703B823AC0578FF8DB";
        for line in [
            "SCRIPT|FLUSH",
            &format!("EVALSHA|{sha}|0"),
            "SCRIPT|LOAD|return 1",
            &format!("EVALSHA|{sha}|0"),
            &format!("EVALSHA|{sha}|2|k"),
            &format!("EVALSHA|{sha}|-1"),
            &format!("EVAL_RO|{CALL}|0|del|k"),
            &format!("EVAL|#!lua flags=no-writes\n{CALL}|0|publish|c|m"),
            "EVAL_RO|#!lua\nreturn 1|0",
            "EVAL|#!lua flags=odd\nreturn 1|0",
            "SCRIPT|KILL",
            &format!("FUNCTION|LOAD|{LIBRARY}"),
            &format!("FUNCTION|LOAD|{LIBRARY}"),
            &format!("FUNCTION|LOAD|REPLACE|{LIBRARY}"),
            "FUNCTION|LOAD|#!lua name=other\nredis.register_function('add', function() end)",
            "FCALL|ADD|1|n|2",
            "FCALL_RO|add|1|n|2",
            "FCALL_RO|read|1|n",
            "FUNCTION|STATS",
            "FUNCTION|DELETE|counters",
            "FUNCTION|DELETE|counters",
            "FCALL|add|1|n|2",
            "FUNCTION|LOAD|#!lua name=one\nredis.register_function('f', function() end)",
            "FUNCTION|LIST|WITHCODE|LIBRARYNAME|O*",
            "FUNCTION|FLUSH",
            "MULTI",
            "SET|m|1",
            &format!("EVAL|{CALL}|0|mget|m|a|b"),
            &format!("EVAL|{CALL}|0|lpop|m"),
            "INCR|m",
            "EXEC",
            "CONFIG|SET|maxmemory|1",
            &format!("EVAL|{CALL}|0|set|m|1"),
            "EVAL|redis.call('del', 'm') return redis.call('set', 'm', 1)|0",
            "CONFIG|SET|maxmemory|0",
        ] {
            compare(&line.split('|').collect::<Vec<_>>());
        }
    }
}

#[test]
fn cjson_settings_are_reset_between_scripts() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    for _ in 0..2 {
        assert_eq!(
            eval(&mut client, "return cjson.encode_max_depth() + cjson.encode_max_depth(1)", "0"),
            ":1001"
        );
    }
}

#[test]
fn protocol_test_replies_match_redis_inside_and_outside_scripts() {
    let (folder, options) = (TestDir::new("lua-samples"), ["--enable-debug-command", "yes"]);
    let (server, redis) = (TestServer::start(&options), TestNode::start_redis(folder.path(), &options));
    let script = "redis.setresp(3) return redis.call('debug', 'protocol', ARGV[1])";
    assert_starts_with(
        &eval(&mut server.connect(), script, "0 null"),
        "-ERR This Redis command is not allowed",
    );
    for resp3 in [false, true] {
        let mut clients = [server.node.port(), redis.port()].map(|port| RawClient::connect(port, resp3));
        for client in &mut clients {
            assert_eq!(client.cmd("DEBUG SET-DISABLE-DENY-SCRIPTS 1"), "+OK");
        }
        for kind in "string integer double bignum null array attrib verbatim true false".split(' ') {
            let [ours, redis] = clients.each_mut().map(|client| eval(client, script, &format!("0 {kind}")));
            assert_eq!(ours, redis, "{kind}");
        }
    }
}

#[test]
fn write_pause_blocks_only_scripts_that_may_write() {
    let server = TestServer::start(&[]);
    let (mut reader, mut writer) = (server.connect(), server.connect());
    reader.call(&["FUNCTION", "LOAD", LIBRARY]);
    assert_eq!(reader.cmd("CLIENT PAUSE 600000 WRITE"), "+OK");
    writer.send_line("FCALL add 1 n 1");
    wait::until("the writer is blocked", || server.info_number("clients", "blocked_clients") == 1);
    let script = "#!lua flags=no-writes\nreturn redis.call('exists', 'n')";
    assert_eq!(eval(&mut reader, script, "0"), ":0");
    assert_eq!(
        reader.cmd(&format!("EVALSHA {} 0", rustidocs_lua::sha1_hex(script.as_bytes()).escape_ascii())),
        ":0"
    );
    assert_eq!(reader.cmd("FCALL read 1 n"), reader.cmd("GET n"));
    assert_eq!(reader.cmd("CLIENT UNPAUSE"), "+OK");
    assert_eq!(format!("{:?}", writer.read()), ":1");
}

#[test]
fn script_writes_and_functions_are_replicated_and_persisted() {
    let (mut server, seed) = (primary(), test_seed());
    println!("seed {seed}");
    let replica = replica_of(&server);
    let mut client = server.connect();
    client.call(&["FUNCTION", "LOAD", LIBRARY]);
    let mut generators = [strings::TEMPLATES, collections::TEMPLATES].map(|all| Generator::new(seed, all));
    for round in 0..100 {
        let commands: Vec<_> = std::iter::repeat_with(|| generators[round % 2].command()).take(10).collect();
        assert_eq!(eval_commands(&mut client, CALL_EACH, &commands), "$null");
        if round == 50 {
            rewrite(&server);
        }
    }
    assert_eq!(client.cmd("FCALL add 1 counter 5"), ":5");
    wait_in_sync(&server, &replica);
    assert_same_data(&server, &replica);
    assert_eq!(replica.connect().cmd("FCALL_RO read 1 counter"), "$5");
    assert_starts_with(&replica.connect().cmd("FCALL add 1 counter 1"), "-READONLY");
    assert_starts_with(&eval(&mut replica.connect(), CALL, "0 del counter"), "-READONLY");
    client.cmd("WAITAOF 1 0 0");
    let before = contents(&mut client);
    server.node.kill();
    server.node.start();
    assert_eq!(contents(&mut server.connect()), before);
    assert_eq!(server.connect().cmd("FCALL add 1 counter 1"), ":6");
}

#[test]
fn scripts_are_atomic_and_deadlock_free_in_any_key_order() {
    let server = TestServer::start(&["--io-threads", "3"]);
    let transfer = "redis.call('decr', ARGV[1]) redis.call('incr', ARGV[2])";
    server.connect().cmd("MSET a 0 b 0 c 0");
    std::thread::scope(|scope| {
        for argv in ["0 a b", "0 b c", "0 c a", "0 b a"] {
            scope.spawn(|| {
                let mut client = server.connect();
                for _ in 0..300 {
                    assert_eq!(eval(&mut client, transfer, argv), "$null");
                    let values = client.cmd("MGET a b c");
                    let numbers = values.split(['$', ',', ']']).filter_map(|word| word.parse::<i64>().ok());
                    assert_eq!(numbers.sum::<i64>(), 0, "{values}");
                }
            });
        }
    });
    assert_eq!(server.connect().cmd("MGET a b c"), "*[$300, $-300, $0]");
}

#[test]
fn infinite_loop_can_be_killed_on_single_worker_node() {
    let server = TestServer::start(&["--io-threads", "1", "--busy-reply-threshold", "10"]);
    let (mut runner, mut other) = (server.connect(), server.connect());
    other.cmd("SET k v PX 3600000");
    let endless = "while true do pcall(function() redis.call('get', 'k') while true do end end) end";
    other.call(&[
        "FUNCTION",
        "LOAD",
        &format!("#!lua name=l\nredis.register_function('f', function() {endless} end)"),
    ]);
    for (argv, kill, wrong) in
        [(["EVAL", endless], "SCRIPT", "FUNCTION"), (["FCALL", "f"], "FUNCTION", "SCRIPT")]
    {
        runner.send(&[argv[0], argv[1], "1", "k"]);
        wait::until("the node is busy", || other.cmd("GET k").starts_with("-BUSY"));
        assert_starts_with(&server.connect().cmd(&format!("{wrong} KILL")), "-BUSY");
        assert_eq!(other.cmd(&format!("{kill} KILL")), "+OK");
        assert_starts_with(&format!("{:?}", runner.read()), "-ERR Script killed by user");
        assert_eq!([runner.cmd("GET k"), other.cmd("GET k")], ["$v", "$v"]);
    }
}

#[test]
fn slow_script_runs_atomically() {
    let server = primary();
    let (mut runner, mut other) = (server.connect(), server.connect());
    other.cmd("CONFIG SET busy-reply-threshold 0");
    let slow = "local function now() local time = redis.call('time') return time[1] + time[2] / 1e6 end
        local before, began = redis.call('get', 'n'), now()
        while now() < began + 0.3 do assert(redis.call('get', 'n') == before) end
        return redis.call('incr', 'runs')";
    runner.send(&["EVAL", slow, "0"]);
    runner.send(&["GET", "runs"]);
    wait::until("the script has written", || {
        other.cmd("INCR n").starts_with(':') && other.cmd("GET runs") == "$1"
    });
    assert_eq!([runner.read(), runner.read()].map(|reply| format!("{reply:?}")), [":1", "$1"]);
    assert_same_data(&server, &replica_of(&server));
}

#[test]
fn script_runs_with_the_permissions_of_its_caller() {
    let server = TestServer::start(&[]);
    let (mut admin, mut guest) = (server.connect(), RawClient::connect(server.node.port(), true));
    admin.cmd("ACL SETUSER guest on >secret ~mine:* +@all -del");
    guest.cmd("AUTH guest secret");
    guest.cmd("CLIENT TRACKING ON");
    for refused in ["0 get other", "0 del mine:a", "0 publish channel m"] {
        assert_starts_with(&eval(&mut guest, CALL, refused), "-ERR ACL failure in script");
    }
    let asks = "return {redis.acl_check_cmd('get', 'mine:a'), redis.acl_check_cmd('get', 'other') or 0}";
    assert_eq!(eval(&mut guest, asks, "0"), "*[:1, :0]");
    eval(&mut guest, CALL, "0 get mine:a");
    admin.cmd("SET mine:a 1");
    assert!(format!("{:?}", guest.read()).contains("$invalidate, *[$mine:a]"));
}

#[test]
fn script_is_limited_to_one_slot_in_cluster_mode() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &proxy::OPTIONS);
    let (here, there) = (tag_in_shard(&cluster, 1), tag_in_shard(&cluster, 2));
    let [mut proxy, mut owner] = [0, 1].map(|node| raw_client(cluster.node(node)));
    let sha = String::from_utf8(proxy.call(&["SCRIPT", "LOAD", CALL]).text).unwrap();
    assert_eq!(proxy.cmd(&format!("EVALSHA {sha} 1 {here} incr {{{here}}}undeclared")), ":1");
    owner.cmd("SCRIPT FLUSH");
    let transaction =
        ["MULTI", &format!("EVALSHA {sha} 1 {here} incr {here}"), "EXEC"].map(|line| proxy.cmd(line));
    assert_eq!(transaction[2], "*[:1]");
    assert_eq!(eval(&mut owner, CALL, &format!("0 get {{{here}}}undeclared")), "$1");
    let neighbour = (0..).map(|n| format!("n{n}")).find(|key| cluster.owner_of(key) == 1).unwrap();
    for (argv, error) in [
        (format!("1 {here} set {neighbour} x"), "-ERR Script attempted to access keys that do not hash"),
        (format!("0 set {there} x"), "-ERR Script attempted to access a non local key"),
        (format!("2 {here} {there} ping"), "-CROSSSLOT"),
        (format!("1 {here} flushall"), "-ERR 'flushall' operates on all keys"),
    ] {
        assert_starts_with(&eval(&mut owner, CALL, &argv), error);
    }
    // The slot migrates key by key, so a missing key may be on the target.
    let (slot, target) = (Slot::for_key(here.as_bytes()), raw_client(cluster.node(2)).cmd("CLUSTER MYID"));
    assert_eq!(owner.cmd(&format!("CLUSTER SETSLOT {slot} MIGRATING {}", &target[1..])), "+OK");
    let moved = eval(&mut owner, CALL, &format!("1 {here} set {{{here}}}new x"));
    assert_starts_with(&moved, "-ERR Script attempted to access a non local key");
    let again = "redis.call('del', KEYS[1]) return redis.call('incr', KEYS[1])";
    assert_eq!(eval(&mut owner, again, &format!("1 {here}")), ":1");
}
