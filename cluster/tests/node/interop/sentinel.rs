//! Tests that Redis Sentinel can monitor a primary and its replica.

use std::fs;

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{BlockingConnection, Process, TestDir, TestNode, binary, ports, wait};

#[test]
fn sentinel_promotes_replica_and_demotes_old_primary() {
    let folder = TestDir::new("sentinel");
    let mut primary = TestNode::start_in(ServerBinary::Ours, folder.path(), &[]);
    let [port, replica_port, sentinel_port] = [primary.port(), ports::free_port(), ports::free_port()];
    let file = |name: &str, text: String| {
        fs::create_dir(folder.path().join(name)).unwrap();
        let path = folder.path().join(name).join("settings.conf");
        fs::write(&path, format!("dir {}\n{text}", folder.path().join(name).display())).unwrap();
        path.display().to_string()
    };
    let replica_file = file("replica", format!("port {replica_port}\nreplicaof 127.0.0.1 {port}\n"));
    let start_replica = || {
        Process::spawn(&binary::workspace_binary(binary::NODE), &[&replica_file], &folder.path().join("log"))
    };
    let mut replica = start_replica();
    primary.connect().call(&["SET", "key", "kept"]);
    wait::until("the replica has caught up", || {
        primary.connect().call(&["WAIT", "1", "100"]).as_int() == Some(1)
    });

    let rules =
        format!("sentinel monitor ours 127.0.0.1 {port} 1\nsentinel down-after-milliseconds ours 500\n");
    let argv =
        [file("sentinel", format!("port {sentinel_port}\nbind 127.0.0.1\n{rules}")), "--sentinel".into()];
    let sentinel =
        Process::spawn(&binary::installed_binary("redis-server"), &argv, &folder.path().join("watch"));
    let say = |port, argv: &[&str]| Some(BlockingConnection::try_connect(port)?.try_call(argv)?.to_string());
    let says = |port, argv: &[&str], part: &str| say(port, argv).is_some_and(|reply| reply.contains(part));
    wait::until("Sentinel has discovered the replica", || {
        let replicas = BlockingConnection::try_connect(sentinel_port)
            .map(|mut it| it.call(&["SENTINEL", "REPLICAS", "ours"]));
        let fields = replicas.as_ref().and_then(|replicas| replicas.elements()?.first()?.elements());
        fields.is_some_and(|fields| fields.iter().any(|field| field.as_str() == Some("ok")))
    });
    primary.kill();
    wait::until("Sentinel has failed over", || sentinel.log().contains("+switch-master"));
    assert!(says(replica_port, &["APPEND", "key", "!"], "5"));

    replica.terminate();
    let _replica = start_replica();
    wait::until("the new primary accepts another write", || says(replica_port, &["APPEND", "key", "!"], "6"));
    // Send the commands directly, since Sentinel would wait 8 seconds before sending them.
    primary.start();
    let mut old = primary.connect();
    old.call(&["MULTI"]);
    old.call(&["SLAVEOF", "127.0.0.1", &replica_port.to_string()]);
    old.call(&["EXEC"]);
    wait::until("the old primary is replicating", || says(port, &["GET", "key"], "kept!!"));
}
