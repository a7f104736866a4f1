//! Tests TLS on every connection: `wss://` from y-websocket to the service, and `rediss://` from the service
//! to the nodes.

use std::process::Command;

use rustidocs_runtime::testing::{Certificates, Cluster, Process, TestDir, binary, ports, wait};
use serde_json::json;

use crate::support::resp::wait_for_snapshot;
use crate::support::yjs::Yjs;

/// Sends an HTTPS request and prints the status and response.
const ASK: &str = r#"
import ssl, sys, http.client
address, authority, path = sys.argv[1:]
connection = http.client.HTTPSConnection(address, context=ssl.create_default_context(cafile=authority))
connection.request("GET", path)
answer = connection.getresponse()
print(answer.status, answer.read().decode())
"#;

#[test]
fn all_connections_are_encrypted() {
    let folder = TestDir::new("encrypted");
    let certificates = Certificates::new(folder.path(), "ours");
    let cluster = Cluster::start_with_tls(3, 0, &certificates);
    let ([certificate, key], authority) = (certificates.issue("service"), certificates.ca_certificate());
    let [shown, shown_key] = certificates.issue("client");
    let cluster_url = format!(
        "rediss://127.0.0.1:{}?ssl_ca_certs={authority}&ssl_certfile={shown}&ssl_keyfile={shown_key}&ssl_check_hostname=false",
        cluster.node(0).tls_port()
    );
    let address = format!("localhost:{}", ports::free_port());
    let listen = address.replace("localhost", "127.0.0.1");
    let options =
        ["--listen", &listen, "--cluster", &cluster_url, "--tls-cert", &certificate, "--tls-key", &key];
    let log = folder.path().join("service.log");
    let mut service = Process::spawn(&binary::workspace_binary(binary::SERVER), &options, &log);
    let ask = |authority: &str, path: &str| {
        let ran = Command::new("/usr/bin/python3").args(["-c", ASK, &address, authority, path]).output();
        String::from_utf8_lossy(&ran.unwrap().stdout).into_owned()
    };
    let is_well = |authority: &str| ask(authority, "/healthz").starts_with("200 ");
    service.wait_ready(|| is_well(&authority));
    let help = ask(&authority, "/help");
    assert!(
        help.contains(&format!("https://{address}/d/ID")) && help.contains(&format!("wss://{address}/ws"))
    );
    assert!(!help.contains("http://") && !help.contains(" ws://"), "{help}");

    let server = format!("wss://{address}/ws");
    let join = |authority: &str| {
        let mut yjs = Yjs::run_with_ca_file(&["client.mjs", &server, "notes"], authority);
        yjs.call("connect", json!({}));
        yjs
    };
    let (mut ana, mut ben) = (join(&authority), join(&authority));
    ana.wait_synced();
    ben.wait_synced();
    let long = "Hello ".repeat(20_000);
    ana.append(&long);
    ben.wait_for_text(&long);
    wait_for_snapshot(&cluster, "notes", &long);

    // Certificate rotation needs no restart and drops no clients.
    let second = Certificates::new(folder.path(), "second");
    assert!(!is_well(&second.ca_certificate()), "verification against a different CA should fail");
    let [new_certificate, new_key] = second.issue("service");
    std::fs::copy(new_key, &key).unwrap();
    std::fs::copy(new_certificate, &certificate).unwrap();
    wait::until("the new certificate is used", || is_well(&second.ca_certificate()));
    ana.append("again");
    ben.wait_for_text(&format!("{long}again"));
}
