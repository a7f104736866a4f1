//! Links to documents, and people who may only read.

use std::process::Command;

use rustidocs_runtime::testing::{Certificates, Process, binary, ports, wait};

use crate::desktop::Desktop;

const READER: &str = "You can read this document, but not change it.";

#[test]
fn a_link_from_the_window_lets_somebody_write_until_it_is_revoked() {
    let desktop = Desktop::with_links("sharing");
    let ana = desktop.open(&["--server", &desktop.link("--everything --role admin"), "notes"], "Ana");
    ana.wait_says("All changes saved");
    ana.types("Ana");
    ana.clicks("Share");
    ana.wait_says("Share “notes”");
    ana.clicks("Make a Link");
    let link = ana.wait_for("a link", |sight| sight.link().is_some()).link().unwrap_or_default();
    let ben = desktop.open(&[&link], "Ben");
    ben.wait_text("Ana");
    ben.types("Ben and ");
    ana.wait_text("Ben and Ana");
    ben.wait_says("All changes saved");

    ana.clicks("Revoke the link for Anybody");
    ben.wait_says("This link was revoked: ask for a new one.");
    ben.wait_says("Not connected");
    ben.types("typed");
    ben.presses(&["ctrl+z", "BackSpace"]);
    ben.wait_text("Ben and Ana");
    ana.presses(&["Escape"]);
    ana.presses(&["ctrl+End"]);
    ana.types("!");
    ana.wait_text("Ben and Ana!");
}

#[test]
fn a_reader_is_told_and_changes_nothing() {
    let desktop = Desktop::with_links("reader");
    let everything = desktop.link("--everything --role admin");
    let ana = desktop.open(&["--server", &everything, "notes"], "Ana");
    ana.wait_says("All changes saved");
    ana.types("for your eyes");
    let ben = desktop.open(&[&desktop.link("--document notes --role read")], "Ben");
    ben.wait_text("for your eyes");
    ben.wait_says(READER);
    ben.types("typed");
    ben.presses(&["ctrl+v", "BackSpace"]);
    ana.types(" only");
    ben.wait_text("for your eyes only");
}

#[test]
fn a_reader_changes_no_sheet() {
    let desktop = Desktop::with_links("sheet-reader");
    let everything = desktop.link("--everything --role admin");
    let ana = desktop.open(&["--server", &everything, "--kind", "sheet", "plan"], "Ana");
    ana.wait_says("All changes saved");
    ana.types("42");
    ana.presses(&["Return"]);
    let ben = desktop.open(&[&desktop.link("--document plan --role read")], "Ben");
    ben.wait_says(READER);
    ben.wait_for("the cell", |sight| sight.sheet().is_some_and(|words| words.starts_with("A1: 42")));
    ben.types("7");
    ben.presses(&["Return", "Delete"]);
    ben.goes_to("A1");
    ben.wait_for("the cell", |sight| sight.sheet().is_some_and(|words| words.starts_with("A1: 42")));
    ana.wait_for("it stays", |sight| sight.sheet().is_some_and(|words| words.starts_with("A2: empty")));
}

#[test]
fn a_link_without_a_right_says_why_before_anything_is_typed() {
    let desktop = Desktop::with_links("no-right");
    let expired = desktop.link("--document notes --role write --expires 1s");
    let words = "This link or token has expired: ask for a new one.";
    // A window that is quick enough would come in with the link, and keep what is typed after its end.
    let token = format!("Authorization: Bearer {}", expired.split_once('#').expect("a token").1);
    let list = format!("http://{}/documents", desktop.service.address());
    wait::until("the link has expired", || {
        let answer = Command::new("curl").args(["-s", "--noproxy", "*", "-H", &token, &list]).output();
        String::from_utf8_lossy(&answer.expect("curl is installed").stdout).contains("has expired")
    });
    let ana = desktop.open(&[&expired], "Ana");
    ana.wait_says(words);
    ana.types("typed");
    ana.wait_text("");
    let address = format!("http://{}/d/notes", desktop.service.address());
    let ben = desktop.open(&[&address], "Ben");
    ben.wait_says("This needs a token: open a link that somebody shared with you.");
}

#[test]
fn an_encrypted_link_needs_an_authority_that_this_computer_knows() {
    let desktop = Desktop::with_links("https");
    let certificates = Certificates::new(desktop.folder(), "ours");
    let [certificate, key] = certificates.issue("service");
    let (port, secret) = (ports::free_port(), desktop.folder().join("secret").display().to_string());
    let (listen, cluster) = (format!("127.0.0.1:{port}"), desktop.cluster.url());
    let options = [
        ["--listen", &listen],
        ["--cluster", &cluster],
        ["--secret-file", &secret],
        ["--tls-cert", &certificate],
        ["--tls-key", &key],
    ];
    let log = desktop.folder().join("https.log");
    let _service = Process::spawn(&binary::ours(binary::SERVER), options.as_flattened(), &log);
    let link = desktop.link("--document notes --role write");
    let (_, token) = link.split_once('#').expect("a token");
    let encrypted = format!("https://localhost:{port}/d/notes#{token}");
    let ana = desktop.open(&[&encrypted, "--tls-ca-cert", &certificates.authority()], "Ana");
    ana.wait_says("All changes saved");
    ana.types("encrypted");
    desktop.open(&[&link], "Ben").wait_text("encrypted");
    let carla = desktop.open(&[&encrypted], "Carla");
    carla.wait_says(&format!(
        "localhost:{port} is not trusted: its certificate is signed by an authority that this computer does \
         not know. If it is yours, start with --tls-ca-cert FILE. Your edits are kept, and merge when there \
         is a connection."
    ));
}
