//! A node in the place of Redis: it keeps the data, or says that it cannot.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use shared::testing::{Node, TempFolder, binary, wait};

use crate::raw::Raw;
use crate::replication::{in_sync, primary, replica_of};
use crate::server::Server;

/// All files and folders below a folder.
fn below(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut all: Vec<_> = paths
        .flat_map(|path| [if path.is_dir() { below(&path) } else { Vec::new() }, vec![path]].concat())
        .collect();
    all.sort();
    all
}

/// Starts a node in a folder, and checks that it ends, names this file, and changes nothing.
fn refuses(dir: &Path, options: &[&str], file: &str) {
    let before = below(dir);
    let mut command = Command::new("timeout");
    command.arg("20").arg(binary::ours(binary::NODE)).args(["--port", "0", "--dir"]).arg(dir).args(options);
    let ended = command.output().unwrap();
    let said = String::from_utf8_lossy(&ended.stderr);
    assert!(said.contains(file) && said.contains("holds data of Redis or Valkey"), "{options:?}: {said}");
    assert_eq!((ended.status.code(), below(dir)), (Some(1), before));
}

#[test]
fn a_node_does_not_start_beside_the_data_of_redis() {
    for (options, file) in [
        (&["--appendonly", "no"][..], "dump.rdb"),
        (&["--dbfilename", "shop.db"], "shop.db"),
        (&["--appendonly", "yes"], "appendonlydir/appendonly.aof"),
        (&["--appendonly", "yes", "--appenddirname", "logs", "--appendfilename", "shop"], "logs/shop"),
    ] {
        let folder = TempFolder::new("redis");
        let mut redis = Node::redis(folder.path(), options);
        let mut client = Raw::connect(redis.port(), false);
        client.say("SET k v");
        if !options.contains(&"yes") {
            assert_eq!(client.say("SAVE"), "+OK");
        }
        redis.terminate();
        refuses(redis.dir(), options, file);
    }
    let of_redis_6 = TempFolder::new("redis");
    fs::write(of_redis_6.path().join("appendonly.aof"), "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n").unwrap();
    refuses(of_redis_6.path(), &["--cluster-enabled", "yes"], "appendonly.aof");
}

#[test]
fn replicaof_a_redis_is_refused_in_words_and_changes_nothing() {
    for options in [&[][..], &["--requirepass", "secret"]] {
        let folder = TempFolder::new("redis");
        let (redis, server) = (Node::redis(folder.path(), options), primary());
        let mut client = server.connect();
        let said = client.say(&format!("REPLICAOF 127.0.0.1 {}", redis.port()));
        assert!(said.starts_with("-ERR 127.0.0.1:") && said.contains("cannot replicate Redis"), "{said}");
        assert_eq!(client.say("SET k v"), "+OK");
    }
    let folder = TempFolder::new("redis");
    let redis = Node::redis(folder.path(), &[]);
    let server =
        Server::start(&["--appendonly", "yes", "--replicaof", "127.0.0.1", &redis.port().to_string()]);
    wait::until("INFO tells", || {
        server.info("replication", "master_link_trouble").contains("cannot replicate")
    });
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
