//! Tests that anonymous clients and guests cannot starve other users.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;

use rustidocs_runtime::fs::read_to_string;
use rustidocs_runtime::testing::service::full_path;
use rustidocs_runtime::testing::{Cluster, Process, binary, ports, wait};
use serde_json::{Value, json};
use shared::limits::{
    FILES_HELD_MAX, HTTP_HEAD_BYTES_MAX, LONG_MESSAGE_BYTES_MIN, LONG_MESSAGES_MAX, STRANGER_LOG_LINES_MAX,
};

use crate::support::fixture::ServiceFixture;
use crate::support::http::{TestResponse, send};
use crate::support::tokens::{token, write_keys};
use crate::support::ws::Ws;

fn setup() -> ServiceFixture {
    let cluster = Cluster::start_rustidocs(1, 0);
    let keys = write_keys(cluster.dir().path());
    let mut options: Vec<&str> = keys.iter().map(String::as_str).collect();
    // An operator who turns on the request log asks for one line per request.
    options.extend(["--log", "info,doc_service=debug,doc_service::api::http::layers::logging=info"]);
    ServiceFixture::with_cluster(cluster, &options)
}

fn admin_token() -> String {
    token(json!({ "everything": true, "role": "admin" }))
}

fn send_request(address: &str, method: &str, path: &str, body: Option<Value>) -> TestResponse {
    send(address, method, path, &[("authorization", &format!("Bearer {}", admin_token()))], body)
}

fn connect(address: &str, head: &str) -> TcpStream {
    let mut socket = TcpStream::connect(address).unwrap();
    socket.set_read_timeout(Some(wait::TIMEOUT)).unwrap();
    socket.write_all(head.as_bytes()).unwrap();
    socket
}

/// Reads until the given byte sequence is received.
fn read_until(socket: &mut TcpStream, message: &str) {
    let mut received = Vec::new();
    while !received.ends_with(message.as_bytes()) {
        let mut byte = [0];
        let read = socket.read_exact(&mut byte);
        assert!(read.is_ok(), "no {message:?} in {:?}", String::from_utf8_lossy(&received));
        received.extend(byte);
    }
}

fn websocket(address: &str, path: &str) -> TcpStream {
    let upgrade = "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13";
    let path = full_path(path);
    let key = "sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==";
    let mut socket =
        connect(address, &format!("GET {path} HTTP/1.1\r\nhost: a\r\n{upgrade}\r\n{key}\r\n\r\n"));
    read_until(&mut socket, "\r\n\r\n");
    socket
}

/// Opens a WebSocket and sends the first `bytes` of an 8 MiB message.
fn begin_message(address: &str, path: &str, bytes: usize) -> TcpStream {
    let mut socket = websocket(address, path);
    socket.set_write_timeout(Some(wait::TIMEOUT)).unwrap();
    let head = [&[0x82, 0xFF][..], &(8_u64 << 20).to_be_bytes(), &[0; 4]].concat();
    // The service may close the socket mid-write.
    let _ = socket.write_all(&[head, vec![0; bytes]].concat());
    socket
}

fn is_open(socket: &TcpStream) -> bool {
    socket.set_nonblocking(true).unwrap();
    socket.peek(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}

/// Runs a shell command, then starts a service.
fn start_after_shell_command(command: &str, cluster: &Cluster) -> (Process, String) {
    let (folder, address) = (cluster.dir().path(), format!("127.0.0.1:{}", ports::free_port()));
    let (script, program) =
        (format!("{command}; exec \"$0\" \"$@\""), binary::workspace_binary(binary::SERVER));
    let own = ["-c", &script, program.to_str().unwrap(), "--listen", &address, "--cluster", &cluster.url()];
    let arguments = [&own.map(str::to_owned)[..], &write_keys(folder)].concat();
    let mut service = Process::spawn("/bin/sh".as_ref(), &arguments, &folder.join("service.log"));
    service.wait_ready(|| read_to_string(folder.join("service.log")).unwrap().contains("Ready to accept"));
    (service, address)
}

#[tokio::test]
async fn one_user_cannot_prevent_other_users_from_pasting() {
    let stage = setup();
    let address = stage.address();
    let begin = |role: &str| {
        let path = format!("/ws/plan?token={}", token(json!({ "document": "plan", "role": role })));
        let begin = |_| begin_message(&address, &path, LONG_MESSAGE_BYTES_MIN + 20_000);
        (0..LONG_MESSAGES_MAX).map(begin).collect::<Vec<_>>()
    };
    let (readers, _writers) = (begin("read"), begin("write"));
    let mut ana = Ws::join(&address, &format!("notes?saved=1&token={}", admin_token())).await;
    ana.type_text(&"x".repeat(2 * LONG_MESSAGE_BYTES_MIN)).await;
    let (client, clock) = ana.own_clock();
    ana.wait_saved(client, clock).await;
    for mut reader in readers {
        read_until(&mut reader, "permission to edit");
    }
}

#[test]
fn one_user_cannot_prevent_other_users_from_uploading() {
    let stage = setup();
    let address = stage.address();
    send_request(&address, "POST", "/documents", Some(json!({ "kind": "text", "id": "plan" })));
    let link =
        send_request(&address, "POST", "/documents/plan/links", Some(json!({ "role": "write" }))).json();
    send_request(
        &address,
        "DELETE",
        &format!("/documents/plan/links/{}", link["id"].as_str().unwrap()),
        None,
    );
    let begin = |token: &str| {
        let head = format!("host: a\r\nauthorization: Bearer {token}\r\ncontent-length: 9\r\n\r\n");
        let begin = |_| connect(&address, &format!("POST /api/v1/imports?id=plan HTTP/1.1\r\n{head}"));
        (0..FILES_HELD_MAX).map(begin).collect::<Vec<_>>()
    };
    let _writers = begin(&token(json!({ "document": "plan", "role": "write" })));
    // Unauthorized uploads are rejected before the request body arrives.
    for mut reader in begin(&token(json!({ "document": "plan", "role": "read" }))) {
        read_until(&mut reader, "403 Forbidden");
    }
    for mut revoked in begin(link["address"].as_str().unwrap().split_once('#').unwrap().1) {
        read_until(&mut revoked, "401 Unauthorized");
    }
    assert_eq!(send_request(&address, "POST", "/imports", Some(json!(7))).status, 201);
}

#[test]
fn memory_and_logging_are_capped_for_anonymous_clients() {
    let stage = setup();
    let (address, service) = (stage.address(), stage.service.process().unwrap());
    let peak_kb = || {
        let status = read_to_string(format!("/proc/{}/status", service.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        line.trim_end_matches("kB").trim().parse::<usize>().unwrap()
    };
    let (memory_before, log_before) = (peak_kb(), service.log().len());
    let paths = ["/hocuspocus", "/ws/notes", "/documents/budget/view", "/nowhere"].iter().cycle().take(200);
    let sockets: Vec<TcpStream> = std::thread::scope(|threads| {
        let address = &address;
        let begun: Vec<_> =
            paths.map(|path| threads.spawn(move || begin_message(address, path, 900_000))).collect();
        begun.into_iter().map(|thread| thread.join().unwrap()).collect()
    });
    for mut socket in sockets {
        let _ = socket.read_to_end(&mut Vec::new());
    }
    let memory_kb = peak_kb() - memory_before;
    let origin = format!("http://{}", "x".repeat(HTTP_HEAD_BYTES_MAX / 2));
    for _ in 0..5 * STRANGER_LOG_LINES_MAX {
        assert_eq!(send(&address, "GET", "/", &[("origin", &origin)], None).status, 403);
    }
    assert_eq!(send(&address, "GET", "/", &[("origin", &origin.repeat(40))], None).status, 431);
    let log_bytes = service.log().len() - log_before;
    println!("200 strangers took {memory_kb} kB, and the log grew by {log_bytes} bytes");
    assert!(memory_kb < 50_000 && log_bytes < 20_000);
}

#[tokio::test]
async fn anonymous_clients_cannot_exhaust_file_descriptors() {
    let cluster = Cluster::start_rustidocs(1, 0);
    let (service, address) = start_after_shell_command("ulimit -n 256", &cluster);
    assert!(service.log().contains("allows only 144 connections"));
    let path = format!("notes?saved=1&token={}", admin_token());
    let mut ana = Ws::join(&address, &path).await;
    let stranger = |number| match number % 3 {
        0 => connect(&address, ""),
        1 => connect(&address, "GET / HT"),
        _ => websocket(&address, "/hocuspocus"),
    };
    let strangers: Vec<TcpStream> = (0..400).map(stranger).collect();
    let mut ben = Ws::join(&address, &path).await;
    ana.type_text("still here").await;
    ben.wait_for_text("still here").await;
    wait::until("the service is healthy", || send(&address, "GET", "/healthz", &[], None).status == 200);
    assert!(strangers.iter().filter(|socket| is_open(socket)).count() <= 48);
    assert!(!service.log().contains("failed to accept"), "{}", service.log());
}

#[test]
fn service_raises_its_open_file_limit() {
    let cluster = Cluster::start_rustidocs(1, 0);
    let (service, _) = start_after_shell_command("ulimit -n 1000; ulimit -Sn 256", &cluster);
    let limits = read_to_string(format!("/proc/{}/limits", service.id())).unwrap();
    let files = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
    assert_eq!(files.split_whitespace().next(), Some("1000"));
}
