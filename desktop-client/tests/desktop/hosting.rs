//! Tests the deployment described in `docs/hosting/setup.md` with remote users. They connect by host name
//! over plain HTTP, with a 100 ms round-trip time (`doc-service/tests/node/line.mjs`).

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;

use rustidocs_runtime::testing::guide::{Servers, commands};
use rustidocs_runtime::testing::machines::run_isolated;
use rustidocs_runtime::testing::{Process, Script, TestDir, office, wait};
use serde_json::json;

use crate::OFFLINE;
use crate::desktop::{AppWindow, Screen};

/// The host name used in the guide.
const NAME: &str = "docs.example";

#[test]
fn collaboration_works_over_slow_or_stalled_connections() {
    run_isolated(|| {
        let servers = Servers::new(1);
        let (_service, [anas_link, bens_link]) = start(&servers);
        let mut team = Team::new(servers.address(8080), "hosting.mjs");
        let text = team.run_scenario(&anas_link, &bens_link);

        let written = "Still Ana Cleo Ben offline";
        text.while_suspended(|| {
            team.pages.call("guestDestroys", json!({}));
            team.pages
                .call("ownerMends", json!({ "text": written, "cells": { "C1": "56", "C2": "offline" } }));
        });
        text.press(&["ctrl+End"]);
        text.type_text("!");
        text.wait_for_text(&format!("{written}!"));
        team.pages.call("show", json!({ "text": format!("{written}!"), "cells": {} }));
        assert_eq!(team.pages.call("faults", json!({})), json!([]));

        team.pages.call("pasteSlowly", json!({}));
        text.wait_for("the long text arrives", |screen| {
            screen.text().is_some_and(|text| text.ends_with("the end"))
        });
        team.pages.call("stayedConnected", json!({}));
    });
}

#[test]
fn collaboration_works_behind_nginx_on_a_subpath() {
    run_isolated(|| {
        let servers = Servers::new(1);
        let ([start, enter], [invite]) = (commands("Behind nginx"), commands("Invite users"));
        let (_service, _nginx) = (servers.start_server(0, &start), servers.start_nginx());
        // The URL must open the document list even without a trailing slash.
        let first_link = servers.run(&enter).replace("/docs/#", "/docs#");
        Team::new(servers.address(80), "hosting.mjs")
            .run_scenario(&first_link, &servers.run(&invite.replace(":8080", "/docs")));
        let help = request(servers.address(80), "GET /docs/help", "", "");
        assert!(help.contains("ws://docs.example/docs/ws"), "{help}");
    });
}

#[test]
fn guest_reviewed_minutes_can_be_opened_in_libreoffice() {
    run_isolated(|| {
        let servers = Servers::new(1);
        let (_service, [ana, ben]) = start(&servers);
        let Team { mut pages, screen, folder } = Team::new(servers.address(8080), "minutes.mjs");
        let links = pages.call("begin", json!({ "ana": ana, "ben": ben }));
        let [list, id] =
            ["list", "id"].map(|name| links[name].as_str().expect("the link should be a string"));
        let ben = screen.open(&["--server", list, id], "Ben");
        ben.wait_for("the image is inserted", |current_screen| {
            current_screen.text().is_some_and(|text| text.contains("](pictures/"))
        });
        ben.press(&["ctrl+End"]);
        ben.click("Insert linked range or chart");
        ben.wait_for("the range is set to the first sheet", |current_screen| {
            current_screen.entry("Range").as_deref() == Some("Sheet1")
        });
        ben.click("Insert");
        pages.call("seeCells", json!({}));

        pages.call("reviewOffline", json!({}));
        ben.wait_for_label(OFFLINE);
        ben.press(&["ctrl+Home", "End"]);
        ben.type_text(" of May");
        pages.call("comeBack", json!({}));
        ben.click("Comments");
        ben.press(&["ctrl+End"]);
        ben.wait_for_label("Replace with: Sunday");
        ben.wait_for_label("Your reply");
        ben.click("Accept");

        let file = folder.path().join("minutes.docx");
        assert_eq!(pages.call("download", json!({ "file": file })), json!([]));
        office::convert("fodt", &[&file], folder.path());
        let read = std::fs::read_to_string(file.with_extension("fodt"))
            .expect("failed to read LibreOffice's output");
        let mut rest = read.split_once("<office:body>").expect("the document should have a body").1;
        let (table, picture) = ("<table:table ", "<draw:image");
        for part in [
            "<text:h ",
            "Of which day?",
            "Minutes",
            "<text:list ",
            "Dates",
            table,
            "who",
            picture,
            table,
            "42",
            "Sunday",
        ] {
            rest = rest.split_once(part).unwrap_or_else(|| panic!("{part} in {rest}")).1;
        }
    });
}

/// Starts the service as described in the guide. Returns the service, an owner link and a writer link.
fn start(servers: &Servers) -> (Process, [String; 2]) {
    let ([start], [invite]) = (commands("Start"), commands("Invite users"));
    // `script` runs the service in a pseudo-terminal.
    let service =
        servers.start_server(0, &format!("script --quiet --flush --command 'exec {start}' /dev/null"));
    let first_link = wait::until_some("the first link is printed", || {
        let log = service.log();
        let link = log.split_inclusive('\n').find(|line| line.contains("/#") && line.ends_with('\n'));
        link.map(|link| link.trim().replace("127.0.0.1", NAME))
    });
    (service, [first_link, servers.run(&invite)])
}

/// Sends a request such as `GET /help`, asserts success, and returns the response.
fn request(address: SocketAddr, what: &str, token: &str, body: &str) -> String {
    let mut stream = TcpStream::connect(address).expect("failed to connect");
    stream.set_read_timeout(Some(wait::TIMEOUT)).expect("failed to set the read timeout");
    let head = format!("host: {NAME}\r\nauthorization: Bearer {token}\r\ncontent-type: application/json");
    write!(stream, "{what} HTTP/1.0\r\n{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len())
        .expect("failed to send the request");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("failed to read the response");
    assert!(answer.split(' ').nth(1).is_some_and(|status| status.starts_with('2')), "{what}: {answer}");
    answer
}

/// Ana (desktop) and Cleo (phone) use Chromium. Ben uses the desktop app.
struct Team {
    pages: Script,
    screen: Screen,
    folder: TestDir,
}

impl Team {
    fn new(service: SocketAddr, script: &str) -> Team {
        let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
        let pages = Script::run(&scripts, &[script, &service.to_string()], "");
        let folder = TestDir::new("team");
        Team { pages, screen: Screen::new(folder.path()).with_host_alias(NAME), folder }
    }

    /// Runs the full scenario. Ana has all permissions, and Ben can edit all documents. Returns Ben's text
    /// document window.
    fn run_scenario(&mut self, anas_link: &str, bens_link: &str) -> AppWindow {
        let links = self.pages.call("begin", json!({ "ana": anas_link, "ben": bens_link }));
        let link = |name: &str| links[name].as_str().expect("the link should be a string");
        let text = self.screen.open(&[link("text")], "Ben");
        let sheet =
            self.screen.open(&["--server", link("list"), "--kind", "sheet", link("sheetId")], "Ben-2");
        text.wait_for_text("Ana Cleo");
        text.press(&["ctrl+End"]);
        text.type_text(" Ben");
        sheet.wait_for("the sheet loads", |screen| {
            screen.sheet().is_some_and(|description| description.starts_with("A1: 6"))
        });
        sheet.go_to("C1");
        sheet.type_text("=A1*B1");
        sheet.press(&["Return"]);
        self.pages.call("show", json!({ "text": "Ana Cleo Ben", "cells": { "C1": "42" } }));

        self.pages.call("goSilent", json!({}));
        text.wait_for_label(OFFLINE);
        text.type_text(" offline");
        sheet.wait_for_label(OFFLINE);
        sheet.type_text("offline");
        sheet.press(&["Return"]);
        let merged = "Still Ana Cleo Ben offline";
        self.pages.call("comeBack", json!({ "text": merged, "cells": { "C1": "56", "C2": "offline" } }));
        text.wait_for_text(merged);
        for window in [&text, &sheet] {
            window.wait_for_label("All changes saved");
        }
        self.pages.call("walkAround", json!({}));
        assert_eq!(self.pages.call("faults", json!({})), json!([]));
        text
    }
}
