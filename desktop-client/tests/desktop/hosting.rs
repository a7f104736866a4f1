//! The service as `docs/HOSTING.md` hosts it, and people on other machines. They reach it by a name, over
//! plain http, on a line that takes 100 ms there and back (`doc-service/tests/node/line.mjs`).

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;

use rustidocs_runtime::testing::guide::{Servers, commands};
use rustidocs_runtime::testing::machines::isolated;
use rustidocs_runtime::testing::{Process, Script, TempFolder, office, wait};
use serde_json::json;

use crate::OFFLINE;
use crate::desktop::{Screen, Window};

/// The name of the service in the guide.
const NAME: &str = "docs.example";

#[test]
fn people_on_other_machines_write_together_on_a_line_that_goes_silent_or_slow() {
    isolated(|| {
        let servers = Servers::new(1);
        let (_service, [anas_link, bens_link]) = start(&servers);
        let mut team = Team::new(servers.address(8080), "hosting.mjs");
        let text = team.works(&anas_link, &bens_link);

        let written = "Still Ana Cleo Ben offline";
        text.while_asleep(|| {
            team.pages.ask("guestDestroys", json!({}));
            team.pages
                .ask("ownerMends", json!({ "text": written, "cells": { "C1": "56", "C2": "offline" } }));
        });
        text.presses(&["ctrl+End"]);
        text.types("!");
        text.wait_text(&format!("{written}!"));
        team.pages.ask("show", json!({ "text": format!("{written}!"), "cells": {} }));
        assert_eq!(team.pages.ask("faults", json!({})), json!([]));

        team.pages.ask("pasteSlowly", json!({}));
        text.wait_for("the long text", |sight| sight.text().is_some_and(|text| text.ends_with("the end")));
        team.pages.ask("stayedConnected", json!({}));
    });
}

#[test]
fn they_do_so_behind_nginx_under_a_path() {
    isolated(|| {
        let servers = Servers::new(1);
        let ([start, enter], [invite]) = (commands("Behind nginx"), commands("Let people in"));
        let (_service, _nginx) = (servers.serve(0, &start), servers.nginx());
        // The address without its last slash leads to the list too.
        let first_link = servers.run(&enter).replace("/docs/#", "/docs#");
        Team::new(servers.address(80), "hosting.mjs")
            .works(&first_link, &servers.run(&invite.replace(":8080", "/docs")));
        let help = request(servers.address(80), "GET /docs/help", "", "");
        assert!(help.contains("ws://docs.example/docs/ws"), "{help}");
    });
}

#[test]
fn they_write_minutes_with_a_picture_and_live_cells_which_a_guest_reviews_and_libreoffice_opens() {
    isolated(|| {
        let servers = Servers::new(1);
        let (_service, [ana, ben]) = start(&servers);
        let Team { mut pages, screen, folder } = Team::new(servers.address(8080), "minutes.mjs");
        let links = pages.ask("begin", json!({ "ana": ana, "ben": ben }));
        let [list, id] = ["list", "id"].map(|name| links[name].as_str().expect("an address"));
        let ben = screen.open(&["--server", list, id], "Ben");
        ben.wait_for("the picture", |sight| sight.text().is_some_and(|text| text.contains("](pictures/")));
        ben.presses(&["ctrl+End"]);
        ben.clicks("Cells or chart of a sheet");
        ben.wait_for("the first sheet", |sight| sight.entry("Cells").as_deref() == Some("Sheet1"));
        ben.clicks("Insert");
        pages.ask("seeCells", json!({}));

        pages.ask("reviewOffline", json!({}));
        ben.wait_says(OFFLINE);
        ben.presses(&["ctrl+Home", "End"]);
        ben.types(" of May");
        pages.ask("comeBack", json!({}));
        ben.clicks("Comments");
        ben.wait_says("Replace with: Sunday");
        ben.clicks("Accept");

        let file = folder.path().join("minutes.docx");
        assert_eq!(pages.ask("download", json!({ "file": file })), json!([]));
        office::convert("fodt", &[&file], folder.path());
        let read = std::fs::read_to_string(file.with_extension("fodt")).expect("the file of LibreOffice");
        let mut rest = read.split_once("<office:body>").expect("a body").1;
        let (table, picture) = ("<table:table ", "<draw:image");
        for part in [
            "<text:h ",
            "Minutes of May",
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

/// Starts the service by the guide. Returns it with the links of its owner, and of somebody who may write.
fn start(servers: &Servers) -> (Process, [String; 2]) {
    let ([start], [invite]) = (commands("Start"), commands("Let people in"));
    // `script` gives it a terminal.
    let service = servers.serve(0, &format!("script --quiet --flush --command 'exec {start}' /dev/null"));
    let first_link = wait::until_some("the first link is printed", || {
        let log = service.log();
        let link = log.split_inclusive('\n').find(|line| line.contains("/#") && line.ends_with('\n'));
        link.map(|link| link.trim().replace("127.0.0.1", NAME))
    });
    (service, [first_link, servers.run(&invite)])
}

/// Sends a request such as `GET /help`. Returns the answer, which must be a success.
fn request(address: SocketAddr, what: &str, token: &str, body: &str) -> String {
    let mut stream = TcpStream::connect(address).expect("a connection");
    stream.set_read_timeout(Some(wait::TIMEOUT)).expect("a time limit");
    let head = format!("host: {NAME}\r\nauthorization: Bearer {token}\r\ncontent-type: application/json");
    write!(stream, "{what} HTTP/1.0\r\n{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len())
        .expect("a request");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    assert!(answer.split(' ').nth(1).is_some_and(|status| status.starts_with('2')), "{what}: {answer}");
    answer
}

/// Ana at a desktop and Cleo on a phone, both in Chromium, and Ben at windows.
struct Team {
    pages: Script,
    screen: Screen,
    folder: TempFolder,
}

impl Team {
    fn new(service: SocketAddr, script: &str) -> Team {
        let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
        let pages = Script::run(&scripts, &[script, &service.to_string()], "");
        let folder = TempFolder::new("team");
        Team { pages, screen: Screen::new(folder.path()).knowing(NAME), folder }
    }

    /// The whole story. Ana may do everything, and Ben may write in all documents. Returns his window on the
    /// text.
    fn works(&mut self, anas_link: &str, bens_link: &str) -> Window {
        let links = self.pages.ask("begin", json!({ "ana": anas_link, "ben": bens_link }));
        let link = |name: &str| links[name].as_str().expect("a link");
        let text = self.screen.open(&[link("text")], "Ben");
        let sheet =
            self.screen.open(&["--server", link("list"), "--kind", "sheet", link("sheetId")], "Ben-2");
        text.wait_text("Ana Cleo");
        text.presses(&["ctrl+End"]);
        text.types(" Ben");
        sheet.wait_for("the sheet", |sight| sight.sheet().is_some_and(|words| words.starts_with("A1: 6")));
        sheet.goes_to("C1");
        sheet.types("=A1*B1");
        sheet.presses(&["Return"]);
        self.pages.ask("show", json!({ "text": "Ana Cleo Ben", "cells": { "C1": "42" } }));

        self.pages.ask("goSilent", json!({}));
        text.wait_says(OFFLINE);
        text.types(" offline");
        sheet.wait_says(OFFLINE);
        sheet.types("offline");
        sheet.presses(&["Return"]);
        let merged = "Still Ana Cleo Ben offline";
        self.pages.ask("comeBack", json!({ "text": merged, "cells": { "C1": "56", "C2": "offline" } }));
        text.wait_text(merged);
        for window in [&text, &sheet] {
            window.wait_says("All changes saved");
        }
        self.pages.ask("walkAround", json!({}));
        assert_eq!(self.pages.ask("faults", json!({})), json!([]));
        text
    }
}
