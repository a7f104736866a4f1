//! Runs the programs in `examples/`.

use std::path::Path;
use std::process::Command;

use rustidocs_runtime::testing::{Cluster, npm, ports, wait};
use serde_json::{Value, json};

use crate::support::fixture::ServiceFixture;
use crate::support::http::{request, send};
use crate::support::lines::ProcessLines;
use crate::support::tokens::{token, write_keys};
use crate::support::yjs::Yjs;

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples");

/// Flight statuses, in order.
const STATUSES: [&str; 5] = ["Scheduled", "Delayed", "Boarding", "In the air", "Landed"];

#[test]
fn python_example_keeps_receiving_spreadsheet_changes_after_restart() {
    let mut stage = ServiceFixture::rustidocs();
    let put = |stage: &ServiceFixture, values| {
        request(&stage.service, "PUT", "/documents/shop/values/A1", Some(json!({ "values": [values] })));
    };
    request(&stage.service, "POST", "/documents", Some(json!({ "kind": "sheet", "id": "shop" })));
    put(&stage, json!([3, "=A1*2"]));
    let script = format!("{EXAMPLES}/follow_sheet.py");
    let printed = ProcessLines::spawn("python3", &[&script, &format!("http://{}", stage.address()), "shop"]);
    assert_eq!([printed.next(), printed.next()], ["Sheet1!A1 = 3", "Sheet1!B1 = 6"]);
    put(&stage, json!([4]));
    assert_eq!(
        [printed.next(), printed.next()],
        ["Sheet1!A1 = 4 (API client)", "Sheet1!B1 = 8 (API client)"]
    );
    stage.service.kill();
    stage.service.start();
    put(&stage, json!([4, null]));
    assert!(printed.next().starts_with("Sheet1!B1 = null"));
}

#[test]
fn tiptap_example_works_end_to_end() {
    npm::install(&Path::new(EXAMPLES).join("tiptap"));
    let (cluster, port) = (Cluster::start_rustidocs(3, 0), ports::free_port());
    let [flag, secret, ..] = write_keys(cluster.dir().path());
    let stage = ServiceFixture::with_cluster(
        cluster,
        &[&flag, &secret, "--allow-origin", &format!("http://127.0.0.1:{port}")],
    );
    let reader = token(json!({ "document": "handbook", "role": "read" }));
    let mut people = Yjs::run(&["examples.mjs", &stage.address()]);
    people.call("signIn", json!({ "port": port, "secret": secret }));
    people.call("type", json!({ "text": "Tea" }));
    people.call("follow", json!({ "token": reader }));
    people.call("follows", json!({ "logged": [null, "Tea"] }));
    people.call("type", json!({ "text": " & cake" }));
    people.call("follows", json!({ "logged": ["Ana", "Tea & cake"] }));
    let path = "/documents/handbook/content?as=html";
    let html = send(&stage.address(), "GET", path, &[("authorization", &format!("Bearer {reader}"))], None);
    assert_eq!(html.body.trim(), "<p>Tea &amp; cake</p>");
}

#[test]
fn hocuspocus_import_copies_verifies_and_can_be_repeated() {
    let folder = Path::new(EXAMPLES).join("hocuspocus-import");
    npm::install(&folder);
    let cluster = Cluster::start_rustidocs(3, 0);
    let database = cluster.dir().path().join("hocuspocus.sqlite");
    let load = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])";
    let dump = include_str!("../../hocuspocus/database.sql");
    assert!(Command::new("python3").args(["-c", load]).arg(&database).arg(dump).status().unwrap().success());
    let keys = write_keys(cluster.dir().path());
    let stage = ServiceFixture::with_cluster(cluster, &keys.each_ref().map(String::as_str));
    let admin = token(json!({ "everything": true, "role": "admin" }));
    let import = |token: &str| {
        let mut command = Command::new("node");
        command.arg(folder.join("import.mjs")).arg(&database).arg(format!("http://{}", stage.address()));
        let output = command.env("RUSTIDOCS_TOKEN", token).output().unwrap();
        (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    };
    let authorization = format!("Bearer {admin}");
    let call = |method, path: &str, body| {
        send(&stage.address(), method, path, &[("authorization", &authorization)], body)
    };
    let read = |id: &str, format: &str| call("GET", &format!("/documents/{id}/content?as={format}"), None);
    call("POST", "/documents", Some(json!({ "kind": "text", "id": "taken", "content": "Ours" })));

    let (status, printed) = import("wrong");
    assert!(status == Some(2) && printed.contains("RUSTIDOCS_TOKEN"), "{printed}");

    let (status, printed) = import(&admin);
    assert_eq!(status, Some(1), "{printed}");
    for line in [
        "9 copied, 0 already there, 3 failed",
        r#"failed "page{1}": a document id cannot contain '{'"#,
        "a document id must be at most 200 bytes",
        r#"failed "taken": a different document has this id"#,
        r#"copied "incomplete" (without the pending updates"#,
    ] {
        assert!(printed.contains(line), "{line}: {printed}");
    }
    for (id, text) in [
        ("team%2F2027%2Fplan", "team/2027/plan"),
        ("Caf%C3%A9%20%E2%98%95%20100%25%20a%2Bb%3Fc%23d%26e", "Café ☕ 100% a+b?c#d&e"),
        ("..", ".."),
        ("%20padded%20", " padded "),
        ("42", "42"),
        ("incomplete", "visible"),
        ("taken", "Ours"),
    ] {
        assert_eq!(read(id, "text").body, text);
    }
    assert_eq!(read("tiptap", "html").body.trim(), "<p><strong>Tea</strong> and cake</p>");
    assert!(read("board", "json").body.contains("quince"));
    assert!(read("versions", "yjs").body.contains("old "), "snapshots need the deleted text");

    let append = json!({ "commands": [{ "do": "append", "text": "!" }] });
    assert_eq!(call("POST", "/documents/42/commands", Some(append)).status, 200);
    let edited = read("42", "text").body;
    let (_, printed) = import(&admin);
    assert!(printed.contains("0 copied, 9 already there, 3 failed"), "{printed}");
    assert_eq!(read("42", "text").body, edited);
}

#[test]
fn flight_board_example_stays_consistent_during_failover() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 1), &[]);
    let nodes = stage.cluster.addresses();
    let run = |script: &str, option: &str| {
        let script = format!("{EXAMPLES}/flight-board/{script}");
        let mut arguments = vec!["-B", script.as_str(), option];
        arguments.extend(nodes.iter().map(String::as_str));
        ProcessLines::spawn("/usr/bin/python3", &arguments)
    };
    let simulator = run("simulator.py", "--speed=30");
    let _board = run("board.py", &format!("http://{}", stage.address()));
    let mut sheet = FlightSheet::default();
    sheet.wait_for(&stage, "the flights are there", |rows| rows[3][0] == "RD104");
    let mut change_gate = |stage: &ServiceFixture, gate: &str| {
        wait::until("the gate change is saved", || {
            let body = json!({ "values": [[gate]] });
            request(&stage.service, "PUT", "/documents/flights/values/E5", Some(body)).status == 200
        });
        while simulator.next() != format!("RD104 moves to gate {gate}") {}
        let remark = format!("New gate: {gate}");
        sheet.wait_for(stage, "the new gate is announced", |rows| {
            assert_eq!(rows[3][4], gate);
            rows[3][6] == remark
        });
    };
    change_gate(&stage, "X1");
    // This primary also holds the spreadsheet.
    let primary = stage.cluster.owner_of("flight:RD104");
    stage.cluster.node_mut(primary).kill();
    change_gate(&stage, "X2");
    // Simulated time advances by a fixed step per tick, so the simulation takes longer on a busy machine.
    sheet.wait_for(&stage, "RD104 is boarding", |rows| rows[3][5] != "Scheduled");
    sheet.wait_for(&stage, "RD104 has left", |rows| rows[3][5] == "In the air" || rows[3][5] == "Landed");
}

/// Reads the flight board, checking each time that no status has regressed.
#[derive(Default)]
struct FlightSheet {
    /// For each row, the index in [`STATUSES`] of the last status read.
    reached: [Option<usize>; 24],
}

impl FlightSheet {
    /// Polls the flight rows until `done` returns true.
    fn wait_for(&mut self, stage: &ServiceFixture, what: &str, done: impl Fn(&Value) -> bool) {
        wait::until(what, || {
            let answer = request(&stage.service, "GET", "/documents/flights/values/A2:G25", None);
            if answer.status != 200 {
                return false;
            }
            let rows = answer.json()["values"].clone();
            for (row, reached) in self.reached.iter_mut().enumerate() {
                let status = STATUSES.iter().position(|status| rows[row][5] == *status);
                assert!(status >= *reached, "a status has regressed: {}", rows[row]);
                *reached = status;
            }
            done(&rows)
        });
    }
}
