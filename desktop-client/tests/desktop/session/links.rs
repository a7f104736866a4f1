//! Tests for read-only, invalid and HTTPS links.

use std::process::Command;

use rustidocs_runtime::testing::{Certificates, Process, binary, ports, wait};

use super::SessionClient;
use crate::backend::{Backend, SECRET};

#[test]
fn read_only_user_receives_edits_but_cannot_write() {
    let backend = Backend::with_link_auth();
    let mut ana = SessionClient::open(
        &backend,
        "Ana",
        &["--server", &backend.link("--everything --role admin"), "notes"],
    );
    ana.wait_saved();
    let mut ben = SessionClient::open(&backend, "Ben", &[&backend.link("--document notes --role read")]);
    ben.wait_saved();
    ben.wait_for_banner("You can view this document, but you can’t edit it.");
    assert!(!ben.reported.status.can_write());
    ana.insert(0, "for your eyes only");
    ben.wait_for_text("for your eyes only");
}

#[test]
fn expired_or_missing_token_shows_an_error() {
    let backend = Backend::with_link_auth();
    let expired = backend.link("--document notes --role write --expires 1s");
    let token = format!(
        "Authorization: Bearer {}",
        expired.split_once('#').expect("the link should contain a token").1
    );
    let list = format!("http://{}/api/v1/documents", backend.service.address());
    wait::until("the link has expired", || {
        let answer = Command::new("curl").args(["-s", "--noproxy", "*", "-H", &token, &list]).output();
        String::from_utf8_lossy(&answer.expect("curl should be installed").stdout).contains("has expired")
    });
    let without_token = format!("http://{}/d/notes", backend.service.address());
    for (link, banner) in [
        (expired, "This link or session has expired. Ask for a new link, or sign in again."),
        (without_token, "Sign in, or open a link that was shared with you."),
    ] {
        let mut ana = SessionClient::open(&backend, "Ana", &[&link]);
        ana.wait_for_banner(banner);
        assert!(!ana.reported.status.can_write());
    }
}

#[test]
fn https_link_requires_trusted_ca() {
    let backend = Backend::with_link_auth();
    let certificates = Certificates::new(backend.dir(), "ours");
    let [certificate, key] = certificates.issue("service");
    let (port, secret) = (ports::free_port(), backend.dir().join(SECRET).display().to_string());
    let (listen, cluster) = (format!("127.0.0.1:{port}"), backend.cluster.url());
    let options = [
        ["--listen", &listen],
        ["--cluster", &cluster],
        ["--secret-file", &secret],
        ["--tls-cert", &certificate],
        ["--tls-key", &key],
    ];
    let log = backend.dir().join("https.log");
    let _service = Process::spawn(&binary::workspace_binary(binary::SERVER), options.as_flattened(), &log);
    let link = backend.link("--document notes --role write");
    let (_, token) = link.split_once('#').expect("the link should contain a token");
    let encrypted = format!("https://localhost:{port}/d/notes#{token}");
    let mut ana =
        SessionClient::open(&backend, "Ana", &[&encrypted, "--tls-ca-cert", &certificates.ca_certificate()]);
    ana.wait_saved();
    ana.insert(0, "encrypted");
    SessionClient::open(&backend, "Ben", &[&link]).wait_for_text("encrypted");
    SessionClient::open(&backend, "Carla", &[&encrypted]).wait_for_banner(&format!(
        "localhost:{port} is not trusted: its certificate is signed by an unknown authority. \
         To trust your own certificate authority, start the app with --tls-ca-cert FILE."
    ));
}
