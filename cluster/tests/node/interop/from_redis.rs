//! A node in the place of Redis: it imports the files, or says why it cannot. It also gives its data back.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustidocs_runtime::testing::{Node, TempFolder, binary, wait};

use crate::replication::{in_sync, primary, replica_of};
use crate::support::raw::Raw;
use crate::support::redis_data::{
    EXPIRING_FIELDS, assert_same, everything, fill, has_expiring_fields, is_valkey, run,
};
use crate::support::server::Server;

/// All files and folders below a folder.
fn below(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut all: Vec<_> = paths
        .flat_map(|path| [if path.is_dir() { below(&path) } else { Vec::new() }, vec![path]].concat())
        .collect();
    all.sort();
    all
}

/// Starts a node in a folder, and checks that it ends with these words.
fn refuses(dir: &Path, options: &[&str], words: &[&str]) {
    let mut command = Command::new("timeout");
    command.arg("20").arg(binary::ours(binary::NODE)).args(["--port", "0", "--dir"]).arg(dir).args(options);
    let ended = command.output().unwrap();
    let said = String::from_utf8_lossy(&ended.stderr);
    assert!(words.iter().all(|word| said.contains(word)) && ended.status.code() == Some(1), "{said}");
}

/// Returns what `redis-cli --rdb` gets from a port. The file is `dump.rdb` in this folder.
pub(crate) fn snapshot(port: u16, dir: &Path) -> Vec<u8> {
    let mut command = Command::new("timeout");
    command.arg("20").arg(binary::installed("redis-cli")).args(["-p", &port.to_string(), "--rdb"]);
    let ended = command.arg(dir.join("dump.rdb")).output().unwrap();
    assert!(ended.status.success(), "{ended:?}");
    fs::read(dir.join("dump.rdb")).unwrap()
}

/// Starts a node with a log on the folder of a redis-server.
fn in_place_of(redis: &Node, options: &[&str]) -> Server {
    Server::start(&[&["--appendonly", "yes", "--dir", redis.dir().to_str().unwrap()], options].concat())
}

fn restart(server: &mut Server) -> Raw {
    assert_eq!(server.connect().say("SAVE"), "+OK");
    server.node.kill();
    server.node.start();
    server.connect()
}

#[test]
fn files_of_redis_are_imported_once_and_stay_as_they_are() {
    let named = ["--appendonly", "yes", "--appenddirname", "logs", "--appendfilename", "a shop"];
    for (options, theirs_only) in [
        (&["--dbfilename", "shop.db"][..], &[][..]),
        (&named, &["--aof-timestamp-enabled", "yes"]),
        (&["--appendonly", "yes"], &["--aof-use-rdb-preamble", "no"]),
    ] {
        let folder = TempFolder::new("redis");
        let mut redis = Node::redis(folder.path(), &[options, theirs_only].concat());
        let mut theirs = Raw::connect(redis.port(), false);
        fill(&mut theirs);
        if has_expiring_fields(&mut theirs) {
            run(&mut theirs, EXPIRING_FIELDS);
        }
        // A base of commands cannot hold a pending entry that was deleted. Redis loses it too.
        run(&mut theirs, "XACK jobs g 2-0 | SAVE");
        if options.contains(&"yes") {
            run(&mut theirs, "BGREWRITEAOF");
            wait::until("a base", || theirs.say("INFO persistence").contains("aof_rewrite_in_progress:0"));
            run(&mut theirs, "MULTI | INCR int | SELECT 3 | RPUSH elsewhere b | EXEC | SELECT 0 | SPOP set");
        }
        let before = everything(&mut theirs);
        redis.terminate();
        let files: Vec<_> = below(redis.dir()).into_iter().map(|path| (fs::read(&path).ok(), path)).collect();
        let mut server = in_place_of(&redis, options);
        server.node.kill();
        server.node.start();
        assert_same(&everything(&mut server.connect()), &before);
        run(&mut server.connect(), "FLUSHALL");
        assert_eq!(restart(&mut server).say("DBSIZE"), ":0");
        assert!(files.iter().all(|(bytes, path)| fs::read(path).ok() == *bytes));
    }
}

#[test]
fn an_interrupted_import_begins_again_and_other_files_are_not_mixed_in() {
    let folder = TempFolder::new("redis");
    let (dir, log) = (folder.path(), folder.path().join("appendonlydir"));
    let commands =
        "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n*1\r\n$4\r\nEX";
    fs::write(dir.join("appendonly.aof"), commands).unwrap();
    refuses(dir, &["--aof-load-truncated", "no"], &["appendonly.aof", "ends inside"]);
    let mut server = Server::start(&["--appendonly", "yes", "--dir", dir.to_str().unwrap()]);
    run(&mut server.connect(), "SET part 1");
    assert_eq!(restart(&mut server).say("MGET n part"), "*[$1, $1]");
    // This is how a crash during the import leaves the folder.
    fs::rename(log.join("imported"), log.join("importing")).unwrap();
    assert_eq!(restart(&mut server).say("MGET n part"), "*[$1, $null]");
    snapshot(server.node.port(), dir);
    server.node.terminate();
    refuses(dir, &[], &["dump.rdb", "data of its own"]);
    fs::rename(log.join("imported"), log.join("importing")).unwrap();
    ["dump.rdb", "appendonly.aof"].iter().for_each(|name| fs::remove_file(dir.join(name)).unwrap());
    refuses(dir, &[], &["interrupted"]);
}

#[test]
fn a_copy_that_hides_which_files_are_newer_is_refused() {
    let source = Server::start(&[]);
    // A late copy shows in the snapshot. One right after the shutdown shows only in the older base.
    for late in ["dump.rdb", "appendonlydir/base.rdb"] {
        let folder = TempFolder::new("redis");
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
        refuses(dir, &[], &["dump.rdb", "a copy has changed their times"]);
    }
}

#[test]
fn damage_and_what_a_node_lacks_stop_the_import() {
    let folder = TempFolder::new("redis");
    let dir = folder.path();
    for (name, bytes, words) in [
        (
            "dump.rdb",
            &b"REDIS0014\xfe\x02\x1c\x05seats\x00"[..],
            "key 'seats' in database 2: this node cannot hold an array",
        ),
        ("dump.rdb", b"REDIS0010\x00\x01k\x01v\xff12345678", "checksum"),
        ("dump.rdb", b"REDIS0010\x00\x01k\x01v", "ends too early"),
        ("dump.rdb", b"REDIS0099\xff", "REDIS0099"),
        (
            "appendonly.aof",
            b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n*2\r\n$6\r\nBF.ADD\r\n$4\r\nseen\r\n",
            "key 'seen' in database 0: BF.ADD",
        ),
        ("appendonlydir/other.aof.1.base.rdb", b"REDIS0010", "see appendfilename"),
    ] {
        fs::write(dir.join(name), bytes).unwrap();
        refuses(dir, &[], &[name, words]);
        fs::remove_file(dir.join(name)).unwrap();
    }
    let server = Server::start(&["--appendonly", "yes", "--dir", dir.to_str().unwrap()]);
    assert_eq!(server.connect().say("DBSIZE"), ":0");
}

#[test]
fn a_node_of_a_cluster_gets_the_slots_of_the_keys() {
    let folder = TempFolder::new("redis");
    let mut redis =
        Node::redis(folder.path(), &["--cluster-enabled", "yes", "--cluster-config-file", "theirs.conf"]);
    let mut theirs = Raw::connect(redis.port(), false);
    run(&mut theirs, "CLUSTER ADDSLOTSRANGE 0 16383");
    wait::until("the cluster is up", || theirs.say("SET foo 1") == "+OK");
    run(&mut theirs, "SAVE");
    redis.terminate();
    let server = in_place_of(&redis, &["--cluster-enabled", "yes"]);
    run(&mut server.connect(), "CLUSTER ADDSLOTSRANGE 0 12181 12183 16383");
    wait::until("the key is served", || server.connect().say("GET foo") == "$1");
}

#[test]
fn redis_starts_on_a_snapshot_of_one_moment() {
    let folder = TempFolder::new("redis");
    let (mut redis, server) = (Node::redis(folder.path(), &[]), Server::start(&["--io-threads", "2"]));
    let mut ours = server.connect();
    fill(&mut ours);
    if is_valkey() {
        run(&mut ours, EXPIRING_FIELDS);
    }
    let before = everything(&mut ours);
    redis.terminate();
    std::thread::scope(|scope| {
        // These keys are in partitions near both ends.
        run(&mut ours, "MSET b 0 a 0");
        let taking = scope.spawn(|| snapshot(server.node.port(), redis.dir()));
        for round in (1..).take_while(|_| !taking.is_finished()) {
            run(&mut ours, &format!("MSET b {round} a {round}"));
        }
    });
    redis.start();
    let mut theirs = Raw::connect(redis.port(), false);
    assert_eq!(theirs.say("GETDEL a"), theirs.say("GETDEL b"));
    assert_same(&everything(&mut theirs), &before);
    assert!(ours.say("SYNC").contains("redis-cli --rdb"));
}

#[test]
fn a_write_right_behind_replicaof_no_one_is_taken() {
    let primary = primary();
    let replica = replica_of(&primary);
    in_sync(&primary, &replica);
    let replies = replica.connect().call_all(&[["REPLICAOF", "NO", "ONE"], ["SET", "k", "v"]]);
    assert_eq!(format!("{replies:?}"), "[+OK, +OK]");
}

#[test]
fn only_its_owner_can_read_the_files_of_a_node() {
    let mut server = Server::start(&["--appendonly", "yes", "--cluster-enabled", "yes"]);
    let store = server.node.dir().join("appendonlydir");
    server.node.terminate();
    // Earlier versions left the folder open.
    fs::set_permissions(&store, fs::Permissions::from_mode(0o755)).unwrap();
    server.node.start();
    let files = below(server.node.dir());
    assert!(files.contains(&store) && files.contains(&server.node.dir().join("nodes.conf")));
    for path in files.into_iter().filter(|path| *path != server.node.log_path()) {
        let mode = fs::metadata(&path).map_or(0, |file| file.permissions().mode());
        assert_eq!(mode & 0o077, 0, "{}", path.display());
    }
}
