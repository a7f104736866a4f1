//! Tests the service running its own node (`--data DIR`), which requires only one command and one directory.

use std::net::TcpStream;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use rustidocs_runtime::fs::read_to_string;
use rustidocs_runtime::testing::{BlockingConnection, Process, Service, TestDir, binary, ports, wait};
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, prlimit};
use serde_json::{Value, json};

use crate::support::http::request;
use crate::support::ws::Ws;

/// Returns the PID of the node that is using the given data directory.
fn node_pid(folder: &TestDir, port: u16) -> Pid {
    let settings = read_to_string(folder.path().join("node.conf")).unwrap();
    let password = settings.lines().find_map(|line| line.strip_prefix("requirepass ")).unwrap();
    let mut wire = BlockingConnection::connect(port);
    wire.call(&["AUTH", password]);
    let info = wire.call(&["INFO", "server"]);
    let pid = info.as_str().unwrap().lines().find_map(|line| line.strip_prefix("process_id:")).unwrap();
    Pid::from_raw(pid.parse().unwrap()).unwrap()
}

/// Lists the paths under a directory that other users can access, including the directory itself.
fn exposed_paths(path: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(path).into_iter().flatten().flatten();
    let mut open: Vec<String> = entries.flat_map(|entry| exposed_paths(&entry.path())).collect();
    if path.metadata().is_ok_and(|metadata| metadata.mode() & 0o077 != 0) {
        open.push(path.display().to_string());
    }
    open
}

#[tokio::test]
async fn saved_edits_are_not_lost_when_either_process_is_killed() {
    let (folder, port) = (TestDir::new("alone"), ports::free_port());
    let mut service = Service::start_standalone(folder.path(), port, &[]);
    let mut ana = Ws::join(&service.address(), "notes?saved=1").await;
    let save = async |ana: &mut Ws, letters| {
        ana.type_text(letters).await;
        let (client, clock) = ana.own_clock();
        ana.wait_saved(client, clock).await;
    };
    save(&mut ana, "one ").await;

    // Kill the node. The service restarts it and users keep typing.
    let mut wire = BlockingConnection::connect(port);
    assert_eq!(wire.call(&["GET", "doc:{notes}"]).as_error().unwrap().code(), "NOAUTH");
    kill_process(node_pid(&folder, port), Signal::KILL).unwrap();
    save(&mut ana, "two ").await;

    // Kill the service. Its node exits too, and both restart from the same directory.
    service.kill();
    service.start();
    let text = || request(&service, "GET", "/documents/notes/content?as=text", None).body;
    assert_eq!(text(), "one two ");

    let (status, log) = service.stop();
    assert!(status.success() && log.contains("all open documents were saved"), "{log}");
    wait::until("the node has stopped with the service", || TcpStream::connect(("127.0.0.1", port)).is_err());
}

#[tokio::test]
async fn failed_node_restarts_once_disk_space_is_freed() {
    let (folder, port) = (TestDir::new("alone"), ports::free_port());
    let service = Service::start_standalone(folder.path(), port, &[]);
    let first = node_pid(&folder, port);
    // The limit applies only to the current node process, so the restarted node can write again.
    prlimit(Some(first), Resource::Fsize, Rlimit { current: Some(1), ..getrlimit(Resource::Fsize) }).unwrap();
    let mut ana = Ws::join(&service.address(), "notes?saved=1").await;
    ana.type_text("one").await;
    let (client, clock) = ana.own_clock();
    ana.wait_saved(client, clock).await;
    assert_ne!(node_pid(&folder, port), first);
    assert!(service.process().unwrap().log().contains("restarting the node"));
    wait::until("the service is healthy again", || request(&service, "GET", "/healthz", None).status == 200);
}

#[tokio::test]
async fn service_and_its_node_log_json() {
    let folder = TestDir::new("alone");
    let options = ["--log-format", "json", "--log", "info,doc_service=debug"];
    let mut service = Service::start_standalone(folder.path(), ports::free_port(), &options);
    let mut ana = Ws::join(&service.address(), "notes?saved=1").await;
    ana.type_text("one").await;
    let (client, clock) = ana.own_clock();
    ana.wait_saved(client, clock).await;
    drop(ana);
    wait::until("the client has left", || service.process().unwrap().log().contains("client disconnected"));

    let (_, log) = service.stop();
    let events: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).expect(line)).collect();
    assert!(events.iter().all(|event| event["message"].is_string() && event["level"].is_string()), "{log}");
    // Only the service names the module that logged an event.
    assert!(events.iter().any(|event| event["target"].is_string()), "{log}");
    assert!(events.iter().any(|event| event["target"].is_null()), "{log}");

    for (message, span) in [("opened a document", "room"), ("client disconnected", "socket")] {
        let event = events.iter().find(|event| event["message"] == message).expect(message);
        assert_eq!(event["span"], json!({ "name": span, "document": "notes" }));
    }
}

#[test]
fn data_directory_is_private() {
    let folder = TestDir::new("alone");
    // The directories were created manually and are world-readable.
    let data = folder.path().join("data");
    let node = data.join(format!("cluster/{}", ports::free_port()));
    rustidocs_runtime::fs::create_private_dir(&node).unwrap();
    for made in [&data, &data.join("cluster")] {
        std::fs::set_permissions(made, PermissionsExt::from_mode(0o755)).unwrap();
    }
    let log = folder.path().join("log");
    let arguments =
        ["--listen", "127.0.0.1:0", "--allow-host", "docs.example", "--data", data.to_str().unwrap()];
    let mut service = Process::spawn(&binary::workspace_binary(binary::SERVER), &arguments, &log);
    service.wait_ready(|| read_to_string(&log).unwrap().contains("durability of saved edits"));
    assert!(service.terminate().success() && data.join("secret").exists());
    assert_eq!(exposed_paths(&data), [""; 0]);
}
