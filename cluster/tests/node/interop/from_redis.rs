//! Tests replacing Redis with a node, which must either import the Redis files or report why the import
//! failed. Also tests exporting the data back to Redis.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustidocs_runtime::testing::{TestDir, TestNode, binary, wait};

use crate::replication::{primary, replica_of, wait_in_sync};
use crate::support::raw::RawClient;
use crate::support::redis_data::{
    EXPIRING_FIELDS, assert_same, describe_keys, fill, is_valkey, run, supports_field_expiry,
};
use crate::support::server::TestServer;

/// Lists a directory recursively.
fn list_recursively(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut all: Vec<_> = paths
        .flat_map(|path| {
            [if path.is_dir() { list_recursively(&path) } else { Vec::new() }, vec![path]].concat()
        })
        .collect();
    all.sort();
    all
}

/// Starts a node in a directory and checks that it exits with these messages.
fn assert_startup_fails(dir: &Path, options: &[&str], message: &[&str]) {
    let mut command = Command::new("timeout");
    command
        .arg("20")
        .arg(binary::workspace_binary(binary::NODE))
        .args(["--port", "0", "--dir"])
        .arg(dir)
        .args(options);
    let ended = command.output().unwrap();
    let output = String::from_utf8_lossy(&ended.stderr);
    assert!(message.iter().all(|word| output.contains(word)) && ended.status.code() == Some(1), "{output}");
}

/// Fetches a snapshot from a port with `redis-cli --rdb`, into `dump.rdb` in `dir`.
pub(crate) fn snapshot(port: u16, dir: &Path) -> Vec<u8> {
    let mut command = Command::new("timeout");
    command.arg("20").arg(binary::installed_binary("redis-cli")).args(["-p", &port.to_string(), "--rdb"]);
    let ended = command.arg(dir.join("dump.rdb")).output().unwrap();
    assert!(ended.status.success(), "{ended:?}");
    fs::read(dir.join("dump.rdb")).unwrap()
}

/// Starts a node, with its log enabled, in the data directory of a redis-server.
fn start_in_redis_dir(redis: &TestNode, options: &[&str]) -> TestServer {
    TestServer::start(&[&["--appendonly", "yes", "--dir", redis.dir().to_str().unwrap()], options].concat())
}

/// Restarts a node after a clean shutdown, which syncs the log but leaves the RDB file alone.
fn restart(server: &mut TestServer) -> RawClient {
    server.node.terminate();
    server.node.start();
    server.connect()
}

#[test]
fn redis_files_are_imported_once_and_left_untouched() {
    let named = ["--appendonly", "yes", "--appenddirname", "logs", "--appendfilename", "a shop"];
    for (options, theirs_only) in [
        (&["--dbfilename", "shop.db"][..], &[][..]),
        (&named, &["--aof-timestamp-enabled", "yes"]),
        (&["--appendonly", "yes"], &["--aof-use-rdb-preamble", "no"]),
    ] {
        let folder = TestDir::new("redis");
        let mut redis = TestNode::start_redis(folder.path(), &[options, theirs_only].concat());
        let mut theirs = RawClient::connect(redis.port(), false);
        fill(&mut theirs);
        if supports_field_expiry(&mut theirs) {
            run(&mut theirs, EXPIRING_FIELDS);
        }
        // A base file in command format cannot represent a pending entry that was deleted. Redis loses that
        // entry too.
        run(&mut theirs, "XACK jobs g 2-0 | SAVE");
        if options.contains(&"yes") {
            run(&mut theirs, "BGREWRITEAOF");
            wait::until("the base file is written", || {
                theirs.cmd("INFO persistence").contains("aof_rewrite_in_progress:0")
            });
            run(&mut theirs, "MULTI | INCR int | SELECT 3 | RPUSH elsewhere b | EXEC | SELECT 0 | SPOP set");
        }
        let before = describe_keys(&mut theirs);
        redis.terminate();
        let files: Vec<_> =
            list_recursively(redis.dir()).into_iter().map(|path| (fs::read(&path).ok(), path)).collect();
        let mut server = start_in_redis_dir(&redis, options);
        server.node.kill();
        server.node.start();
        assert_same(&describe_keys(&mut server.connect()), &before);
        run(&mut server.connect(), "FLUSHALL");
        assert_eq!(restart(&mut server).cmd("DBSIZE"), ":0");
        assert!(files.iter().all(|(bytes, path)| fs::read(path).ok() == *bytes));
    }
}

#[test]
fn save_writes_a_file_that_redis_loads_and_the_node_does_not_import() {
    let folder = TestDir::new("redis");
    let (mut redis, mut server) = (TestNode::start_redis(folder.path(), &[]), primary());
    fill(&mut server.connect());
    for command in ["SAVE", "BGSAVE"] {
        let mut client = server.connect();
        run(&mut client, &format!("SET last {command} | {command}"));
        wait::until("the save ends", || server.info_number("persistence", "rdb_bgsave_in_progress") == 0);
        redis.kill();
        fs::copy(server.node.dir().join("dump.rdb"), redis.dir().join("dump.rdb")).unwrap();
        redis.start();
        assert_same(
            &describe_keys(&mut client),
            &describe_keys(&mut RawClient::connect(redis.port(), false)),
        );
        run(&mut client, "SET last later");
        assert_eq!(restart(&mut server).cmd("GET last"), "$later");
    }
}

#[test]
fn failed_save_is_reported_and_keeps_the_previous_file() {
    let mut server = primary();
    let (mut client, file) = (server.connect(), server.node.dir().join("dump.rdb"));
    run(&mut client, "SET key old | SAVE | SET key new");
    let before = fs::read(&file).unwrap();
    fs::create_dir(file.with_extension("saving")).unwrap();
    assert!(client.cmd("SAVE").starts_with("-ERR cannot write the RDB file"));
    assert!(client.cmd("INFO persistence").contains("rdb_last_bgsave_status:err"));
    assert_eq!(fs::read(&file).unwrap(), before);
    assert_eq!(restart(&mut server).cmd("GET key"), "$new");
}

#[test]
fn interrupted_import_restarts_from_scratch() {
    let folder = TestDir::new("redis");
    let (dir, log) = (folder.path(), folder.path().join("appendonlydir"));
    let commands =
        "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n*1\r\n$4\r\nEX";
    fs::write(dir.join("appendonly.aof"), commands).unwrap();
    assert_startup_fails(dir, &["--aof-load-truncated", "no"], &["appendonly.aof", "is truncated"]);
    let mut server = TestServer::start(&["--appendonly", "yes", "--dir", dir.to_str().unwrap()]);
    run(&mut server.connect(), "SET part 1");
    assert_eq!(restart(&mut server).cmd("MGET n part"), "*[$1, $1]");
    // Simulate a crash during the import.
    fs::rename(log.join("imported"), log.join("importing")).unwrap();
    assert_eq!(restart(&mut server).cmd("MGET n part"), "*[$1, $null]");
    snapshot(server.node.port(), dir);
    server.node.terminate();
    assert_startup_fails(dir, &[], &["dump.rdb", "already has data"]);
    fs::rename(log.join("imported"), log.join("importing")).unwrap();
    ["dump.rdb", "appendonly.aof"].iter().for_each(|name| fs::remove_file(dir.join(name)).unwrap());
    assert_startup_fails(dir, &[], &["interrupted"]);
}

#[test]
fn copied_files_with_ambiguous_timestamps_are_rejected() {
    let source = TestServer::start(&[]);
    // If the files were copied much later, the snapshot reveals that. If they were copied right after
    // shutdown, only the older base file does.
    for late in ["dump.rdb", "appendonlydir/base.rdb"] {
        let folder = TestDir::new("redis");
        let (dir, log) = (folder.path(), folder.path().join("appendonlydir"));
        snapshot(source.node.port(), dir);
        fs::create_dir(&log).unwrap();
        fs::copy(dir.join("dump.rdb"), log.join("base.rdb")).unwrap();
        fs::write(log.join("incr.aof"), "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n").unwrap();
        fs::write(log.join("appendonly.aof.manifest"), "file base.rdb type b\nfile incr.aof type i\n")
            .unwrap();
        let copied = std::time::SystemTime::now() + std::time::Duration::from_secs(600);
        for path in [dir.join(late), log.join("incr.aof")] {
            fs::File::open(path).unwrap().set_modified(copied).unwrap();
        }
        assert_startup_fails(dir, &[], &["dump.rdb", "timestamps do not show which is newer"]);
    }
}

#[test]
fn corruption_and_unsupported_features_abort_import() {
    let folder = TestDir::new("redis");
    let dir = folder.path();
    for (name, bytes, message) in [
        (
            "dump.rdb",
            &b"REDIS0014\xfe\x02\x1c\x05seats\x00"[..],
            "key 'seats' in database 2: this node does not support arrays",
        ),
        ("dump.rdb", b"REDIS0010\x00\x01k\x01v\xff12345678", "checksum"),
        ("dump.rdb", b"REDIS0010\x00\x01k\x01v", "unexpected end of data"),
        ("dump.rdb", b"REDIS0099\xff", "REDIS0099"),
        (
            "appendonly.aof",
            b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n*2\r\n$6\r\nBF.ADD\r\n$4\r\nseen\r\n",
            "key 'seen' in database 0: BF.ADD",
        ),
        ("appendonlydir/other.aof.1.base.rdb", b"REDIS0010", "appendfilename setting"),
    ] {
        fs::write(dir.join(name), bytes).unwrap();
        assert_startup_fails(dir, &[], &[name, message]);
        fs::remove_file(dir.join(name)).unwrap();
    }
    let server = TestServer::start(&["--appendonly", "yes", "--dir", dir.to_str().unwrap()]);
    assert_eq!(server.connect().cmd("DBSIZE"), ":0");
}

#[test]
fn cluster_node_claims_slots_of_imported_keys() {
    let folder = TestDir::new("redis");
    let mut redis = TestNode::start_redis(
        folder.path(),
        &["--cluster-enabled", "yes", "--cluster-config-file", "theirs.conf"],
    );
    let mut theirs = RawClient::connect(redis.port(), false);
    run(&mut theirs, "CLUSTER ADDSLOTSRANGE 0 16383");
    wait::until("the cluster is up", || theirs.cmd("SET foo 1") == "+OK");
    run(&mut theirs, "SAVE");
    redis.terminate();
    let server = start_in_redis_dir(&redis, &["--cluster-enabled", "yes"]);
    run(&mut server.connect(), "CLUSTER ADDSLOTSRANGE 0 12181 12183 16383");
    wait::until("the key is served", || server.connect().cmd("GET foo") == "$1");
}

#[test]
fn point_in_time_snapshot_can_be_loaded_by_redis() {
    let folder = TestDir::new("redis");
    let (mut redis, server) =
        (TestNode::start_redis(folder.path(), &[]), TestServer::start(&["--io-threads", "2"]));
    let mut ours = server.connect();
    fill(&mut ours);
    if is_valkey() {
        run(&mut ours, EXPIRING_FIELDS);
    }
    let before = describe_keys(&mut ours);
    redis.terminate();
    std::thread::scope(|scope| {
        // These keys are in partitions near the start and the end of the keyspace.
        run(&mut ours, "MSET b 0 a 0");
        let taking = scope.spawn(|| snapshot(server.node.port(), redis.dir()));
        for round in (1..).take_while(|_| !taking.is_finished()) {
            run(&mut ours, &format!("MSET b {round} a {round}"));
        }
    });
    redis.start();
    let mut theirs = RawClient::connect(redis.port(), false);
    assert_eq!(theirs.cmd("GETDEL a"), theirs.cmd("GETDEL b"));
    assert_same(&describe_keys(&mut theirs), &before);
    assert_eq!(ours.cmd("REPLCONF listening-port 6379"), "+OK");
    assert!(ours.cmd("SYNC").contains("redis-cli --rdb"));
}

#[test]
fn accepts_writes_immediately_after_promotion() {
    let primary = primary();
    let replica = replica_of(&primary);
    wait_in_sync(&primary, &replica);
    let replies = replica.connect().call_all(&[["REPLICAOF", "NO", "ONE"], ["SET", "k", "v"]]);
    assert_eq!(format!("{replies:?}"), "[+OK, +OK]");
}

#[test]
fn node_files_are_readable_only_by_owner() {
    let mut server = TestServer::start(&["--appendonly", "yes", "--cluster-enabled", "yes"]);
    let store = server.node.dir().join("appendonlydir");
    server.node.terminate();
    // Earlier versions left the directory world-readable.
    fs::set_permissions(&store, fs::Permissions::from_mode(0o755)).unwrap();
    server.node.start();
    let files = list_recursively(server.node.dir());
    assert!(files.contains(&store) && files.contains(&server.node.dir().join("nodes.conf")));
    for path in files.into_iter().filter(|path| *path != server.node.log_path()) {
        let mode = fs::metadata(&path).map_or(0, |file| file.permissions().mode());
        assert_eq!(mode & 0o077, 0, "{}", path.display());
    }
}

#[test]
fn cluster_node_that_lost_its_log_does_not_import_its_own_snapshot() {
    let mut server = TestServer::start(&["--appendonly", "yes", "--cluster-enabled", "yes"]);
    let mut client = server.connect();
    run(&mut client, "CLUSTER ADDSLOTSRANGE 0 16383");
    wait::until("the node accepts writes", || client.cmd("SET key outdated") == "+OK");
    run(&mut client, "SAVE");
    server.node.terminate();
    fs::remove_dir_all(server.node.dir().join("appendonlydir")).unwrap();
    server.node.start();
    assert_eq!(server.connect().cmd("DBSIZE"), ":0");
}
