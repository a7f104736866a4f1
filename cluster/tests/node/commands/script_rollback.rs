//! Scripts that the node aborts or restarts leave nothing behind.

use rustidocs_runtime::testing::{test_seed, wait};

use super::lua::{CALL_EACH, assert_starts_with, eval, eval_commands};
use crate::conformance::templates::{Generator, collections, geo, groups, sorting, strings, valkey};
use crate::replication::{assert_same_data, primary, replica_of, wait_in_sync};
use crate::support::raw::{RawClient, RawFrame};
use crate::support::server::TestServer;

/// A statement that exceeds the memory limit immediately.
const EXHAUST_MEMORY: &str = "string.rep('x', 2^30)";

/// Statements that run for 200 ms, which makes a script slow.
const SPIN: &str = "local function now() local time = redis.call('time') return time[1] + time[2] / 1e6 end
    local began = now()
    while now() < began + 0.2 do end";

/// Creates values that are too large to be copied for a rollback.
const FILL: &str = "for key = 0, 2 do
      redis.pcall('setrange', 'k' .. key, 5000, 'x')
      for i = 1, 200 do
        redis.pcall('hset', '{tag}h' .. key, 'f' .. i, string.rep('v', 70))
        redis.pcall('sadd', '{tag}s' .. key, 'm' .. i)
        redis.pcall('zadd', '{tag}z' .. key, i % 9, 'm' .. i)
        redis.pcall('rpush', '{tag}l' .. key, 'v' .. i % 6, string.rep('x', 64))
        redis.pcall('xadd', '{tag}x' .. key, i .. '-*', 'f', string.rep('v', 64))
      end
    end";

/// Commands that move or remove whole values, mixed with edits to those values.
const WHOLE_VALUES: &str = "
rename @h @h | rename @l @z | rename @x @k | move @h 1 | move @l 0 | select 0 | select 1 | swapdb 0 1 | del @z
hset @h @fv | hdel @h @f | lpop @l @n | ltrim @l 1 0 | zadd @z @dm | set @h @w | append @k @w | xtrim @x maxlen @n
expire @h 90000 | persist @h | copy @z @l replace | pfadd @pf @m*900 | pfadd @pf @m | pfcount @pf | flushdb | flushall";

/// Returns everything that clients can observe about the keys of the first two databases, including the
/// order of their members.
fn state(client: &mut RawClient) -> Vec<(String, Vec<RawFrame>)> {
    let mut state = Vec::new();
    for database in [1, 0] {
        client.cmd(&format!("SELECT {database}"));
        let mut keys: Vec<_> = client.call(&["KEYS", "*"]).items.into_iter().map(|key| key.text).collect();
        keys.sort();
        for key in keys {
            let reads = ["DUMP K", "PEXPIRETIME K", "OBJECT ENCODING K", "ZSCAN K 0 COUNT 9999"];
            let word = |word: &'static str| if word == "K" { &key[..] } else { word.as_bytes() };
            let reads = reads.map(|read| read.split(' ').map(word).collect::<Vec<_>>());
            let mut replies = client.call_all(&reads);
            // A list's encoding depends on how its elements are split into nodes, which is not restored.
            if client.call(&[b"TYPE", &key[..]]).text == b"list" {
                replies.remove(2);
            }
            state.push((format!("{database}:{}", key.escape_ascii()), replies));
        }
    }
    state
}

#[test]
fn aborted_script_leaves_data_and_log_unchanged() {
    let (server, seed) = (primary(), test_seed());
    println!("seed {seed}");
    let (replica, mut client) = (replica_of(&server), server.connect());
    let aborted = format!("{CALL_EACH} {EXHAUST_MEMORY}");
    for (templates, rounds) in [
        (strings::TEMPLATES, 10),
        (collections::TEMPLATES, 25),
        (groups::TEMPLATES, 15),
        (valkey::TEMPLATES, 10),
        (geo::TEMPLATES, 2),
        (sorting::TEMPLATES, 2),
        (WHOLE_VALUES, 10),
    ] {
        let mut generator = Generator::new(seed, templates);
        for round in 0..rounds {
            if round % 5 == 0 || templates == WHOLE_VALUES {
                assert_eq!(eval(&mut client, FILL, "0"), "$null");
            }
            let count = if templates == WHOLE_VALUES { 12 } else { 60 };
            let commands: Vec<_> = std::iter::repeat_with(|| generator.command()).take(count).collect();
            let offset = || server.info_number("replication", "master_repl_offset");
            let (before, offset_before) = (state(&mut client), offset());
            assert_starts_with(&eval_commands(&mut client, &aborted, &commands), "-ERR not enough memory");
            let after = state(&mut client);
            let differing = before.iter().zip(&after).find(|(before, after)| before != after);
            assert_eq!(differing.map(|(before, after)| (&before.0, &after.0)), None, "round {round}");
            assert_eq!((after.len(), offset()), (before.len(), offset_before));
            assert_eq!(eval_commands(&mut client, CALL_EACH, &commands), "$null");
        }
        wait_in_sync(&server, &replica);
        assert_same_data(&server, &replica);
    }
}

#[test]
fn elements_are_not_lost_when_a_move_exceeds_the_memory_limit() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    for number in 0..30_u8 {
        client.call(&[&b"RPUSH"[..], b"from", &vec![number; 1 << 20]]);
    }
    // The ballast uses most of the limit, which keeps the test small.
    let script = "local ballast, taken = {}, {}
        for i = 1, 7 do ballast[i] = string.rep(string.rep(i, 2^15), 2^10) end
        local more = string.rep(string.rep(0, 2^14), 2^10)
        for i = 1, 30 do taken[i] = redis.call('lpop', 'from') end
        for i = 1, 30 do redis.call('rpush', 'to', taken[i]) end";
    let reply = eval(&mut client, script, "0");
    assert!(reply.starts_with("-ERR not enough memory") && reply.contains("rolled back"), "{reply}");
    assert_eq!([client.cmd("LLEN from"), client.cmd("EXISTS to")], [":30", ":0"]);
    assert_eq!(client.call(&["LINDEX", "from", "7"]).text[0], 7);
}

#[test]
fn ordinary_error_keeps_earlier_writes() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    assert_starts_with(&eval(&mut client, "redis.call('incr', 'n') error('no')", "0"), "-ERR");
    assert_eq!(client.cmd("GET n"), "$1");
}

#[test]
fn node_stays_responsive_while_a_script_that_has_written_loops() {
    let mut server =
        TestServer::start(&["--io-threads", "1", "--busy-reply-threshold", "10", "--appendonly", "yes"]);
    let (mut runner, mut other) = (server.connect(), server.connect());
    other.cmd("SET {a}balance 100");
    let script = "redis.call('decrby', KEYS[1], 10) while true do end";
    for in_transaction in [false, true] {
        // When these clients disconnect, the node needs the lock that the script is holding.
        let (mut watcher, mut blocked) = (server.connect(), server.connect());
        watcher.cmd("WATCH {a}balance");
        blocked.send_line("BLPOP {a}queue 0");
        wait::until("the client is blocked", || server.info_number("clients", "blocked_clients") == 1);
        if in_transaction {
            assert_eq!([runner.cmd("MULTI"), runner.cmd("INCR {a}balance")], ["+OK", "+QUEUED"]);
            runner.call(&["EVAL", script, "1", "{a}balance"]);
            runner.send_line("EXEC");
        } else {
            runner.send(&["EVAL", script, "1", "{a}balance"]);
        }
        wait::until("the node is busy", || other.cmd("PING").starts_with("-BUSY"));
        drop((watcher, blocked));
        (0..200).for_each(|_| assert_starts_with(&other.cmd("WATCH {a}balance"), "-BUSY"));
        assert_eq!(other.cmd("SCRIPT KILL"), "+OK");
        let reply = format!("{:?}", runner.read());
        assert!(
            reply.contains("Script killed") && reply.starts_with("-EXECABORT") == in_transaction,
            "{reply}"
        );
        assert_eq!(runner.cmd("GET {a}balance"), "$100");
        wait::until("the client is gone", || server.info_number("clients", "blocked_clients") == 0);
    }
    runner.send(&["EVAL", script, "1", "{a}balance"]);
    wait::until("the node is busy", || other.cmd("PING").starts_with("-BUSY"));
    other.send_line("SHUTDOWN NOSAVE");
    assert!(other.try_read().is_none());
    server.node.terminate();
    server.node.start();
    assert_eq!(server.connect().cmd("GET {a}balance"), "$100");
}

#[test]
fn comparing_digests_with_a_replica_does_not_abort_a_slow_script() {
    let options = ["--io-threads", "1", "--busy-reply-threshold", "10", "--repl-digest-period", "1"];
    let server = TestServer::start(&[&options[..], &["--appendonly", "yes"]].concat());
    let replica = replica_of(&server);
    wait_in_sync(&server, &replica);
    // The script outlasts a full round of digests, plus the time that a worker waits for its lock.
    let script = format!("redis.call('set', KEYS[1], 1) {} return 7", SPIN.replace("0.2", "3"));
    assert_eq!(format!("{:?}", server.connect().call(&["EVAL", &script, "1", "k"])), ":7");
}

#[test]
fn script_that_blocks_a_worker_is_aborted() {
    let server = TestServer::start(&["--busy-reply-threshold", "10", "--appendonly", "yes"]);
    let mut client = server.connect();
    // CLIENT SETNAME cannot be rolled back, so the transaction cannot move to a dedicated thread.
    client.cmd("MULTI");
    client.cmd("CLIENT SETNAME stuck");
    eval(&mut client, "redis.call('incr', 'n') while true do end", "0");
    assert!(client.cmd("EXEC").contains("exceeded busy-reply-threshold"));
    assert_eq!(client.cmd("EXISTS n"), ":0");
}

#[test]
fn other_clients_see_only_committed_scripts() {
    let server = TestServer::start(&["--notify-keyspace-events", "El"]);
    let [mut runner, mut listener, mut popper, mut reader] = std::array::from_fn(|_| server.connect());
    listener.cmd("PSUBSCRIBE *");
    runner.cmd("XGROUP CREATE stream group $ MKSTREAM");
    popper.send_line("BLPOP list 0");
    reader.send_line("XREADGROUP GROUP group consumer BLOCK 0 STREAMS stream >");
    wait::until("both clients are blocked", || server.info_number("clients", "blocked_clients") == 2);
    let writes = "redis.call('rpush', 'list', ARGV[1]) redis.call('xadd', 'stream', '1-1', 'f', ARGV[1])
        assert(redis.call('publish', 'channel', ARGV[1]) == 1)";
    let aborted = format!("{writes} redis.call('del', 'stream') {EXHAUST_MEMORY}");
    assert_starts_with(&eval(&mut runner, &aborted, "0 aborted"), "-ERR not enough memory");
    // This transaction is rolled back and restarted, which must not count as a change to the watched key.
    runner.cmd("WATCH runs");
    runner.cmd("MULTI");
    runner.cmd("INCR runs");
    eval(&mut runner, &format!("{writes} {SPIN}"), "0 committed");
    assert_eq!(runner.cmd("EXEC"), "*[:1, $null]");
    assert_eq!(format!("{:?}", popper.read()), "*[$list, $committed]");
    assert!(format!("{:?}", reader.read()).contains("$committed"));
    runner.cmd("PUBLISH channel last");
    let messages = [(); 4].map(|()| format!("{:?}", listener.read().items.split_off(2)));
    let event = |name| format!("[$__keyevent@0__:{name}, $list]");
    assert_eq!(messages, ["[$channel, $committed]", &event("rpush"), &event("lpop"), "[$channel, $last]"]);
}

#[test]
fn rollback_restores_expired_keys_because_their_removal_was_not_logged() {
    let server = TestServer::start(&["--enable-debug-command", "yes"]);
    let mut client = server.connect();
    for line in
        ["DEBUG SET-ACTIVE-EXPIRE 0", "HSETEX h PX 1 FIELDS 1 f v", "SET k v PX 1", "DEBUG SLEEP 0.01"]
    {
        assert!(!client.cmd(line).starts_with('-'), "{line}");
    }
    let script = format!("assert(redis.call('exists', 'k', 'h') == 0) {EXHAUST_MEMORY}");
    assert_starts_with(&eval(&mut client, &script, "0"), "-ERR not enough memory");
    assert_eq!(["DBSIZE", "EXISTS k h", "DBSIZE"].map(|line| client.cmd(line)), [":2", ":0", ":0"]);
}
