//! The service with a node of its own (`--data DIR`): one command and one folder.

use std::net::TcpStream;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use rustidocs_runtime::fs::read_to_string;
use rustidocs_runtime::testing::{Process, Service, TempFolder, Wire, binary, ports, wait};
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, prlimit};

use crate::support::http::request;
use crate::support::ws::Ws;

/// Asks the node of a folder for its process.
fn node_of(folder: &TempFolder, port: u16) -> Pid {
    let settings = read_to_string(folder.path().join("node.conf")).unwrap();
    let password = settings.lines().find_map(|line| line.strip_prefix("requirepass ")).unwrap();
    let mut wire = Wire::connect(port);
    wire.call(&["AUTH", password]);
    let info = wire.call(&["INFO", "server"]);
    let pid = info.as_str().unwrap().lines().find_map(|line| line.strip_prefix("process_id:")).unwrap();
    Pid::from_raw(pid.parse().unwrap()).unwrap()
}

/// Lists what others may read or enter in a folder, and the folder itself.
fn open_to_others(path: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(path).into_iter().flatten().flatten();
    let mut open: Vec<String> = entries.flat_map(|entry| open_to_others(&entry.path())).collect();
    if path.metadata().is_ok_and(|metadata| metadata.mode() & 0o077 != 0) {
        open.push(path.display().to_string());
    }
    open
}

#[tokio::test]
async fn one_command_keeps_what_was_saved_whichever_process_is_killed() {
    let (folder, port) = (TempFolder::new("alone"), ports::free_port());
    let mut service = Service::start_alone(folder.path(), port, &[]);
    let mut ana = Ws::join(&service.address(), "notes?saved=1").await;
    let save = async |ana: &mut Ws, letters| {
        ana.type_in(letters).await;
        let (client, clock) = ana.own();
        ana.wait_saved(client, clock).await;
    };
    save(&mut ana, "one ").await;

    // The node is killed. The service starts it again, and people go on typing.
    let mut wire = Wire::connect(port);
    assert_eq!(wire.call(&["GET", "doc:{notes}"]).as_error().unwrap().code(), "NOAUTH");
    kill_process(node_of(&folder, port), Signal::KILL).unwrap();
    save(&mut ana, "two ").await;

    // The service is killed. Its node ends too, and both start again with the same folder.
    service.kill();
    service.start();
    let text = || request(&service, "GET", "/documents/notes?format=text", None).body;
    assert_eq!(text(), "one two ");

    let (status, log) = service.stop();
    assert!(status.success() && log.contains("every open document is saved"), "{log}");
    wait::until("the node has stopped with the service", || TcpStream::connect(("127.0.0.1", port)).is_err());
}

#[tokio::test]
async fn a_node_that_could_not_write_is_restarted_when_there_is_room() {
    let (folder, port) = (TempFolder::new("alone"), ports::free_port());
    let service = Service::start_alone(folder.path(), port, &[]);
    let first = node_of(&folder, port);
    // The limit ends with this process, so the next one has room.
    prlimit(Some(first), Resource::Fsize, Rlimit { current: Some(1), ..getrlimit(Resource::Fsize) }).unwrap();
    let mut ana = Ws::join(&service.address(), "notes?saved=1").await;
    ana.type_in("one").await;
    let (client, clock) = ana.own();
    ana.wait_saved(client, clock).await;
    assert_ne!(node_of(&folder, port), first);
    assert!(service.process().unwrap().log().contains("the node is restarted"));
    wait::until("the service is well again", || request(&service, "GET", "/healthz", None).status == 200);
}

#[test]
fn the_folder_and_its_files_are_for_their_owner_only() {
    let folder = TempFolder::new("alone");
    // Somebody has made the folders by hand, for everybody to read.
    let data = folder.path().join("data");
    let node = data.join(format!("cluster/{}", ports::free_port()));
    rustidocs_runtime::fs::create_private_dir(&node).unwrap();
    for made in [&data, &data.join("cluster")] {
        std::fs::set_permissions(made, PermissionsExt::from_mode(0o755)).unwrap();
    }
    let log = folder.path().join("log");
    let arguments =
        ["--listen", "127.0.0.1:0", "--allow-host", "docs.example", "--data", data.to_str().unwrap()];
    let mut service = Process::spawn(&binary::ours(binary::SERVER), &arguments, &log);
    service.wait_ready(|| read_to_string(&log).unwrap().contains("saved means"));
    assert!(service.terminate().success() && data.join("secret").exists());
    assert_eq!(open_to_others(&data), [""; 0]);
}
