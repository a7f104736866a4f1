//! Tests data recovery after a node is killed, and the errors reported for corrupt files.

use rustidocs_runtime::testing::{Process, binary, test_seed, wait};
use shared::slot::Slot;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use crate::conformance::templates::{Generator, collections, strings};
use crate::support::contents::contents;
use crate::support::load::StopGuard;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Number of random commands to run from each command family before killing the node.
const COMMANDS: usize = 6_000;

pub(crate) const SAVED: &str = "*[:1, :0]";

fn start() -> TestServer {
    TestServer::start(&["--appendonly", "yes"])
}

pub(crate) fn kill_and_start(server: &mut TestServer) -> RawClient {
    server.node.kill();
    server.node.start();
    server.connect()
}

#[test]
fn all_writes_survive_a_crash_and_log_rewrite() {
    let mut server = start();
    let seed = test_seed();
    let mut client = server.connect();
    for (round, templates) in
        [strings::TEMPLATES, collections::TEMPLATES, strings::TEMPLATES].into_iter().enumerate()
    {
        let mut generator = Generator::new(seed.wrapping_add(round as u64), templates);
        let commands = (0..COMMANDS).map(|number| (number, generator.command()));
        let wanted =
            |number, argv: &[Vec<u8>]| number == COMMANDS / 2 || !argv[0].eq_ignore_ascii_case(b"flushall");
        let commands = commands.filter(|(number, argv)| wanted(*number, argv)).map(|(_, argv)| argv);
        client.call_all(&commands.collect::<Vec<_>>());
        // There are only about 15 string keys, and the last commands may have deleted many of them.
        wait::until("there are keys to compare", || {
            let enough = client.call(&["KEYS", "*"]).items.len() > 10;
            if !enough {
                let more = std::iter::repeat_with(|| generator.command()).take(20);
                let more = more.filter(|argv| !argv[0].eq_ignore_ascii_case(b"flushall"));
                client.call_all(&more.collect::<Vec<_>>());
            }
            enough
        });
        if round == 1 {
            assert_eq!(client.cmd("BGREWRITEAOF"), "+Background append only file rewriting started");
            wait::until("the log is rewritten", || {
                server.info("persistence", "aof_rewrite_in_progress") == "0"
            });
        }
        assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
        let before = contents(&mut client);
        assert!(before.len() > 10, "{} keys", before.len());
        client = kill_and_start(&mut server);
        let after = contents(&mut client);
        for (key, value) in &before {
            assert_eq!(after.get(key), Some(value), "RUSTIDOCS_SEED={seed} {}", key.escape_ascii());
        }
        assert_eq!(after.len(), before.len());
    }
}

#[test]
fn transactions_and_multi_slot_commands_are_recovered() {
    let mut server = start();
    let mut client = server.connect();
    for line in [
        "MSET a 1 b 2 c 3",
        "MULTI",
        "SET d 4",
        "RPUSH l x y z",
        "LPOP l",
        "RENAME a e",
        "EXEC",
        "SUNIONSTORE union nosuch",
        "SADD s1 a b",
        "SADD s2 b c",
        "SINTERSTORE inter s1 s2",
        "SMOVE s1 s2 a",
        "COPY b f",
        "PEXPIRE f 100000000",
        "RENAME f g",
        "MSETNX new1 x new2 y",
        "DEL c nosuch",
    ] {
        client.cmd(line);
    }
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    let before = contents(&mut client);
    assert_eq!(before.len(), 10);
    let mut client = kill_and_start(&mut server);
    assert_eq!(contents(&mut client), before);
    assert_eq!(client.cmd("FLUSHALL"), "+OK");
    client.cmd("SET after 1");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    let mut client = kill_and_start(&mut server);
    assert_eq!(client.cmd("KEYS *"), "*[$after]");
}

#[test]
fn expiry_survives_a_crash() {
    let mut server = start();
    let mut client = server.connect();
    client.cmd("SET far v EX 5000");
    client.cmd("SET near v PX 400");
    client.cmd("RPUSH list x");
    client.cmd("PEXPIRE list 400");
    client.cmd("SET gone v PX 1");
    // These two keys must still exist when the next command runs, even on a busy machine.
    client.cmd("SET kept v PX 3000");
    client.cmd("PERSIST kept");
    client.cmd("SET again v PX 3000");
    client.cmd("SET again v2 KEEPTTL");
    let far = client.cmd("PEXPIRETIME far");
    wait::until("the key has expired", || client.cmd("EXISTS gone") == ":0");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    let mut client = kill_and_start(&mut server);
    assert_eq!(client.cmd("PEXPIRETIME far"), far);
    assert_eq!(client.cmd("TTL kept"), ":-1");
    wait::until("the other keys expire", || client.cmd("EXISTS near list again gone") == ":0");
    wait::until("the expired keys are reclaimed", || client.cmd("DBSIZE") == ":2");
    let mut client = kill_and_start(&mut server);
    // No client waited for these keys to be deleted, so the deletion may not have been logged before the
    // kill. In that case, the keys expire again.
    wait::until("only the unexpired keys remain", || client.cmd("DBSIZE") == ":2");
}

#[test]
fn acked_writes_survive_sigkill_with_appendfsync_always() {
    let mut server = TestServer::start(&["--appendonly", "yes", "--appendfsync", "always"]);
    let mut answered = [0_u64; 3];
    for _ in 0..4 {
        let killed = AtomicBool::new(false);
        let port = server.node.port();
        thread::scope(|scope| {
            let stops = StopGuard(&killed);
            let writers: Vec<_> = answered
                .iter()
                .enumerate()
                .map(|(writer, first)| {
                    let (first, killed) = (*first, &killed);
                    scope.spawn(move || write_until_disconnected(port, writer, first, killed))
                })
                .collect();
            let mut client = server.connect();
            let enough: u64 = answered.iter().sum::<u64>() + 60;
            wait::until("something is written", || {
                let count = (0..3)
                    .map(|writer| client.cmd(&format!("LLEN {{{writer}}}l"))[1..].parse::<u64>().unwrap());
                count.sum::<u64>() > enough
            });
            server.node.kill();
            drop(stops);
            for (slot, writer) in answered.iter_mut().zip(writers) {
                *slot = writer.join().unwrap();
            }
        });
        server.node.start();
        let mut client = server.connect();
        for (writer, answered) in answered.iter_mut().enumerate() {
            let len: u64 = client.cmd(&format!("LLEN {{{writer}}}l"))[1..].parse().unwrap();
            // The last write may have been logged but not acknowledged.
            assert!(len == *answered || len == *answered + 1, "{answered} writes acknowledged, {len} found");
            *answered = len;
            assert_eq!(client.cmd(&format!("GET {{{writer}}}k")), format!("${}", len - 1));
        }
    }
}

/// Writes consecutive numbers until the connection closes. Returns the number of acknowledged writes.
fn write_until_disconnected(port: u16, writer: usize, first: u64, killed: &AtomicBool) -> u64 {
    let mut client = RawClient::connect(port, false);
    for number in first.. {
        if killed.load(Ordering::Acquire) {
            return number;
        }
        client.send_bytes(b"MULTI\r\n");
        client.send_bytes(
            format!("RPUSH {{{writer}}}l {number}\r\nSET {{{writer}}}k {number}\r\nEXEC\r\n").as_bytes(),
        );
        let answers: Option<Vec<_>> = (0..4).map(|_| client.try_read()).collect();
        match answers {
            Some(answers) => assert_eq!(answers[3].items.len(), 2, "{answers:?}"),
            None => {
                wait::until("the server is killed", || killed.load(Ordering::Acquire));
                return number;
            }
        }
    }
    unreachable!("numbers do not end")
}

/// The log file of the range that holds a key.
pub(crate) fn log_file_for_key(server: &TestServer, key: &str) -> PathBuf {
    let range = Slot::for_key(key.as_bytes()).range();
    let folder = server.node.dir().join(format!("appendonlydir/range-{range:02}"));
    let logs = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path());
    logs.filter(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("log.")))
        .max()
        .unwrap()
}

/// Restarts the node with its existing files and expects it to exit. Returns its output.
fn startup_error(server: &TestServer) -> String {
    startup_error_with(server, &["--appendonly", "yes"])
}

fn startup_error_with(server: &TestServer, options: &[&str]) -> String {
    let dir = server.node.dir();
    let log = dir.join("refused");
    let dir = dir.display().to_string();
    let args = [&["--port", "0", "--bind", "127.0.0.1", "--dir", &dir], options].concat();
    let mut process = Process::spawn(&binary::workspace_binary(binary::NODE), &args, &log);
    assert!(!process.wait().success());
    process.log()
}

/// Returns a node that was killed after writing records one at a time to the log for `{t}`. The log can still
/// be repaired from the node's journal.
fn killed_node_with_records() -> (TestServer, PathBuf) {
    // Nothing is synced until a client waits for durability, and even then only the journal is synced.
    let mut server = TestServer::start(&["--appendonly", "yes", "--appendfsync", "no"]);
    let mut client = server.connect();
    let log = log_file_for_key(&server, "{t}0");
    for number in 0..20 {
        let value = format!("value-{number}-of-twenty");
        client.cmd(&format!("SET {{t}}{number} {value}"));
        wait::until("the write reaches the log", || {
            fs::read(&log).unwrap().windows(value.len()).any(|window| window == value.as_bytes())
        });
    }
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    server.node.kill();
    (server, log)
}

fn offset_of(bytes: &[u8], text: &str) -> usize {
    bytes.windows(text.len()).position(|window| window == text.as_bytes()).unwrap()
}

/// Starts the node with corrupt files for `{t}`, then kills it. Returns its output.
fn start_corrupted(server: &mut TestServer) -> String {
    server.node.start();
    let mut client = server.connect();
    for refused in ["GET {t}0", "SET {t}0 x", "MGET other {t}0", "DBSIZE", "SCAN 0", "FLUSHALL", "REPLSYNC 1"]
    {
        assert_eq!(client.cmd(refused), "-DAMAGED The files for slots 15360-16383 need repair", "{refused}");
    }
    assert_eq!((client.cmd("SET other v"), client.cmd("WAITAOF 1 0 0")), ("+OK".into(), SAVED.into()));
    assert_eq!(server.info("persistence", "aof_damaged_slots"), "15360-16383");
    let output = server.node.process().unwrap().log();
    server.node.kill();
    output
}

/// Runs `check` or `repair` on the node's files. Returns whether it succeeded, and its output.
fn run_offline(task: &str, server: &TestServer) -> (bool, String) {
    let ran = Command::new(binary::workspace_binary(binary::NODE))
        .arg(task)
        .arg(server.node.dir())
        .output()
        .unwrap();
    (ran.status.success(), String::from_utf8(ran.stdout).unwrap())
}

#[test]
fn corrupt_range_does_not_block_healthy_ranges() {
    let (mut server, log) = killed_node_with_records();
    let mut bytes = fs::read(&log).unwrap();
    let (before, at) = (offset_of(&bytes, "value-8-of-twenty"), offset_of(&bytes, "value-9-of-twenty"));
    bytes[at] ^= 1;
    fs::write(&log, &bytes).unwrap();
    // The journal is intact.
    server.node.start();
    assert_eq!(server.connect().cmd("DBSIZE"), ":20");
    server.node.kill();
    fs::write(&log, &bytes).unwrap();
    let start = format!("slots 15360-16383: {}: damaged at byte ", log.display());
    assert!(start_corrupted(&mut server).contains(&start));
    let (is_sound, output) = run_offline("check", &server);
    let place: usize = output.strip_prefix(&start).unwrap().split(':').next().unwrap().parse().unwrap();
    assert!(!is_sound && place > before && place <= at, "{output}");
    assert_eq!(fs::read(&log).unwrap(), bytes);
    // A single flipped bit would be corrected.
    bytes[at + 1] ^= 1;
    fs::write(&log, &bytes).unwrap();
    let (is_sound, output) = run_offline("repair", &server);
    assert!(is_sound && output.contains("Lost: 11 writes to slots 15891."), "{output}");
    let is_listed = |number| output.contains(&format!("may be stale: \"{{t}}{number}\" in database 0"));
    assert!((0..20).all(|number| is_listed(number) == (number >= 9)), "{output}");
    server.node.start();
    assert_eq!(server.connect().cmd("GET {t}8"), "$value-8-of-twenty");
    assert_eq!(server.connect().cmd("DBSIZE"), ":10");
}

/// Deletes the journal, simulating a power failure when no client had waited for a sync.
fn remove_journal(server: &TestServer) {
    fs::remove_file(server.node.dir().join("appendonlydir/journal")).unwrap();
}

#[test]
fn journal_restores_log_data_lost_in_power_failure() {
    let none: fn(&[u8]) -> Vec<u8> = |_| Vec::new();
    let before_the_last = |whole: &[u8]| whole[..offset_of(whole, "value-19-of-twenty")].to_vec();
    let and_zeros = |whole: &[u8]| [&whole[..offset_of(whole, "value-9-of-twenty")], &[0; 7]].concat();
    for left in [none, before_the_last, and_zeros] {
        let (mut server, log) = killed_node_with_records();
        let whole = fs::read(&log).unwrap();
        fs::write(&log, left(&whole)).unwrap();
        server.node.start();
        assert_eq!(server.connect().cmd("DBSIZE"), ":20");
        assert_eq!(fs::read(&log).unwrap(), whole);
        assert!(
            !server.node.dir().join("appendonlydir/journal").exists(),
            "the journal was merged into the logs"
        );
    }
}

#[test]
fn incomplete_last_record_is_truncated_and_reported() {
    let (mut server, log) = killed_node_with_records();
    remove_journal(&server);
    let whole = fs::read(&log).unwrap();
    // Only part of this record reached the disk.
    let last = offset_of(&whole, "value-19-of-twenty");
    fs::write(&log, &whole[..last + 5]).unwrap();
    server.node.start();
    let output = server.node.process().unwrap().log();
    assert!(output.contains("torn") && output.contains(&log.display().to_string()), "{output}");
    let mut client = server.connect();
    assert_eq!(client.cmd("DBSIZE"), ":19");
    client.cmd("SET {t}more v");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    let mut client = kill_and_start(&mut server);
    assert_eq!(client.cmd("DBSIZE"), ":20");
}

#[test]
fn unrecognized_log_file_is_rejected_and_left_untouched() {
    let (mut server, log) = killed_node_with_records();
    remove_journal(&server);
    let whole = fs::read(&log).unwrap();
    let letter = b"This is fifty-five bytes of a letter to somebody else.\n";
    for foreign in [&letter[..], &[&whole[..], letter].concat()] {
        fs::write(&log, foreign).unwrap();
        let at = foreign.len() - letter.len();
        let output = start_corrupted(&mut server);
        assert!(output.contains(&format!("{}: damaged at byte {at}: ", log.display())), "{output}");
        assert_eq!(fs::read(&log).unwrap(), foreign);
    }
    fs::write(&log, &whole).unwrap();
    server.node.start();
    assert_eq!(server.connect().cmd("DBSIZE"), ":21");
    // The node records the length of its log at startup, so it can also detect a file that was emptied.
    server.node.kill();
    fs::write(&log, b"").unwrap();
    let output = start_corrupted(&mut server);
    assert!(output.contains(&log.display().to_string()) && output.contains("durable up to"), "{output}");
}

#[test]
fn errors_identify_missing_file_and_corrupt_manifest() {
    let (mut server, log) = killed_node_with_records();
    let whole = fs::read(&log).unwrap();
    remove_journal(&server);
    fs::remove_file(&log).unwrap();
    assert!(start_corrupted(&mut server).contains(&log.display().to_string()));
    fs::write(&log, whole).unwrap();
    let manifest = log.with_file_name("manifest");
    fs::write(&manifest, "rustidocs range manifest 1\nrange 99\n").unwrap();
    assert!(start_corrupted(&mut server).contains(&manifest.display().to_string()));
    assert!(run_offline("repair", &server).1.contains("No data was lost."));
    server.node.start();
    assert_eq!(server.connect().cmd("DBSIZE"), ":21");
}

#[test]
fn two_processes_cannot_share_a_data_directory() {
    let server = start();
    server.connect().cmd("SET k v");
    assert!(startup_error(&server).contains("in use by another process"));
    assert_eq!(server.connect().cmd("GET k"), "$v");
}

#[test]
fn two_processes_cannot_run_as_same_cluster_node() {
    for appendonly in ["yes", "no"] {
        let options = ["--cluster-enabled", "yes", "--appendonly", appendonly];
        let server = TestServer::start(&options);
        let nodes_conf = server.node.dir().join("nodes.conf");
        // Flushes all of the node's pending changes.
        assert_eq!(server.connect().cmd("CLUSTER SAVECONFIG"), "+OK");
        let before = fs::read(&nodes_conf).unwrap();
        // The second process gets a free port from a test node. An OS-assigned port might leave no room for a
        // bus port.
        let port = server.node.port().to_string();
        let other = TestServer::start(&["--cluster-enabled", "no"]);
        let free = other.node.port().to_string();
        drop(other);
        assert_ne!(port, free);
        let output = startup_error_with(&server, &[&options[..], &["--port", &free]].concat());
        assert!(output.contains("nodes.conf is already used by a different cluster node"), "{output}");
        assert_eq!(fs::read(&nodes_conf).unwrap(), before);
        assert_eq!(server.connect().cmd("PING"), "+PONG");
    }
}

#[test]
fn incomplete_last_record_is_kept_when_truncation_is_disabled() {
    let (server, log) = killed_node_with_records();
    remove_journal(&server);
    let whole = fs::read(&log).unwrap();
    let torn = &whole[..whole.len() - 3];
    fs::write(&log, torn).unwrap();
    let output = startup_error_with(&server, &["--appendonly", "yes", "--aof-load-truncated", "no"]);
    assert!(
        output.contains(&log.display().to_string()) && output.contains("truncation is disabled"),
        "{output}"
    );
    assert_eq!(fs::read(&log).unwrap(), torn);
}

#[test]
fn sigterm_and_shutdown_flush_everything_and_exit_cleanly() {
    let mut server =
        TestServer::start(&["--appendonly", "yes", "--appendfsync", "no", "--pidfile", "node.pid"]);
    let pidfile = server.node.dir().join("node.pid");
    for (round, by_command) in [false, true].into_iter().enumerate() {
        assert!(pidfile.exists());
        let mut client = server.connect();
        let mut waiting = server.connect();
        waiting.send_line("BLPOP nothing 0");
        wait::until("the client is blocked", || server.info_number("clients", "blocked_clients") == 1);
        for number in 0..2_000 {
            client.send_line(&format!("SET {round}-{number} v"));
        }
        (0..2_000).for_each(|_| drop(client.read()));
        if by_command {
            client.send_line("SHUTDOWN");
        }
        server.node.terminate();
        assert!(client.try_read().is_none() && waiting.try_read().is_none());
        let log = fs::read_to_string(server.node.log_path()).unwrap();
        assert!(log.contains("bye bye...") && !log.contains("panicked"), "{log}");
        assert!(!Path::new(&pidfile).exists());
        server.node.start();
        assert_eq!(server.connect().cmd("DBSIZE"), format!(":{}", 2_000 * (round + 1)));
    }
}

#[test]
fn blocking_pop_is_persisted_across_a_crash() {
    let mut server = start();
    let (mut client, mut waiting) = (server.connect(), server.connect());
    waiting.send_line("BLPOP l 0");
    wait::until("the client is blocked", || client.cmd("INFO clients").contains("blocked_clients:1"));
    assert_eq!(client.cmd("RPUSH l a b"), ":2");
    assert_eq!(format!("{:?}", waiting.read()), "*[$l, $a]");
    waiting.send_line("BLMOVE other moved LEFT LEFT 0");
    wait::until("the client is blocked", || client.cmd("INFO clients").contains("blocked_clients:1"));
    assert_eq!(client.cmd("RPUSH other c"), ":1");
    assert_eq!(format!("{:?}", waiting.read()), "$c");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), SAVED);
    let mut client = kill_and_start(&mut server);
    assert_eq!(client.cmd("LRANGE l 0 -1"), "*[$b]");
    assert_eq!(client.cmd("EXISTS other"), ":0");
    assert_eq!(client.cmd("LRANGE moved 0 -1"), "*[$c]");
}

#[test]
fn repair_refuses_data_from_a_later_release() {
    let mut server = start();
    server.node.terminate();
    fs::write(server.node.dir().join("format"), "999\n").unwrap();
    let mut repair = Command::new(binary::workspace_binary(binary::NODE));
    let output = repair.arg("repair").arg(server.node.dir()).output().unwrap();
    assert!(!output.status.success());
    assert!(String::from_utf8_lossy(&output.stderr).contains("the data has format 999"), "{output:?}");
}
