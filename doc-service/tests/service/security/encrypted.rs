//! Encrypted on every way: y-websocket reaches the service with `wss://`, and the service the nodes with
//! `rediss://`.

use std::process::Command;

use rustidocs_runtime::testing::{Certificates, Cluster, Process, TempFolder, binary, ports, wait};
use serde_json::json;

use crate::support::resp::wait_snapshot;
use crate::support::yjs::Yjs;

/// Asks the service by HTTPS, and prints the status and the answer.
const ASK: &str = r#"
import ssl, sys, http.client
address, authority, path = sys.argv[1:]
connection = http.client.HTTPSConnection(address, context=ssl.create_default_context(cafile=authority))
connection.request("GET", path)
answer = connection.getresponse()
print(answer.status, answer.read().decode())
"#;

#[test]
fn letters_travel_encrypted_from_client_to_client_and_to_the_nodes() {
    let folder = TempFolder::new("encrypted");
    let certificates = Certificates::new(folder.path(), "ours");
    let cluster = Cluster::encrypted(3, 0, &certificates);
    let ([certificate, key], authority) = (certificates.issue("service"), certificates.authority());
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
    let mut service = Process::spawn(&binary::ours(binary::SERVER), &options, &log);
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
        let mut yjs = Yjs::run_trusting(&["client.mjs", &server, "notes"], authority);
        yjs.ask("connect", json!({}));
        yjs
    };
    let (mut ana, mut ben) = (join(&authority), join(&authority));
    ana.synced();
    ben.synced();
    let long = "Hello ".repeat(20_000);
    ana.append(&long);
    ben.wait_text(&long);
    wait_snapshot(&cluster, "notes", &long);

    // A new certificate needs no restart, and nobody is disconnected.
    let second = Certificates::new(folder.path(), "second");
    assert!(!is_well(&second.authority()), "it is another authority");
    let [new_certificate, new_key] = second.issue("service");
    std::fs::copy(new_key, &key).unwrap();
    std::fs::copy(new_certificate, &certificate).unwrap();
    wait::until("the new certificate is used", || is_well(&second.authority()));
    ana.append("again");
    ben.wait_text(&format!("{long}again"));
}
