//! Tests import and export against other applications.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustidocs_calc::Program;
use rustidocs_files::{FileError, ImportOptions, process};
use rustidocs_runtime::fs;
use rustidocs_runtime::testing::service::full_path;
use rustidocs_runtime::testing::{Cluster, Service, TestDir, binary, npm, office, wait};
use serde_json::{Value, json};
use shared::limits::SHEET_CELLS_MAX;

use crate::support::fixture::ServiceFixture;
use crate::support::http::request;

/// Timeout in seconds for a program that writes or converts files.
const SECONDS_MAX: &str = "100";

/// Expected content of the first sheet in the workbook that each program generates.
const PRICES: &str = "Größe,1234.5,2469\n2026-02-14,TRUE,007\n1235,,\n";

/// Returns the response status, headers and body.
fn exchange(service: &Service, method: &str, path: &str, body: &[u8]) -> (u16, String, Vec<u8>) {
    let mut stream = TcpStream::connect(service.address()).unwrap();
    stream.set_read_timeout(Some(wait::TIMEOUT)).unwrap();
    let path = full_path(path);
    let head = format!(
        "{method} {path} HTTP/1.1\r\nhost: {}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
        service.address(),
        body.len()
    );
    stream.write_all(&[head.as_bytes(), body].concat()).unwrap();
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).unwrap();
    let end =
        answer.windows(4).position(|bytes| bytes == b"\r\n\r\n").expect("the response should have headers")
            + 4;
    let head = String::from_utf8_lossy(&answer[..end]).to_lowercase();
    (head.split(' ').nth(1).unwrap().parse().unwrap(), head, answer.split_off(end))
}

/// Imports a file as a document and returns the response.
fn import(service: &Service, query: &str, file: &[u8]) -> Value {
    let (status, _, body) = exchange(service, "POST", &format!("/imports?{query}"), file);
    let answer: Value = serde_json::from_slice(&body).unwrap();
    assert_eq!(status, 201, "{answer}");
    answer
}

fn run(program: &str, arguments: &[&str], folder: &Path) -> String {
    let mut command = Command::new("timeout");
    command.args([SECONDS_MAX, program]).args(arguments).current_dir(folder);
    let output = command.output().unwrap();
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success(),
        "{program} failed (install it with cargo xtask test --system): {printed}"
    );
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn comments_and_suggestions_round_trip_through_docx() {
    let stage = ServiceFixture::rustidocs();
    let send = |id: &str, command| {
        request(&stage.service, "POST", &format!("/documents/{id}/comments"), Some(command)).json()
    };
    let get = |path: &str| exchange(&stage.service, "GET", &format!("/documents/{path}"), b"").2;
    import(&stage.service, "name=a.md&id=a", "Zoë pays **100** today.\n".as_bytes());
    send("a", json!({ "do": "add", "name": "Ana", "find": "100", "suggestion": "900" }));
    send("a", json!({ "do": "add", "id": "t", "name": "Ben", "find": "today", "text": "Why?" }));
    send("a", json!({ "do": "reply", "name": "Ana", "thread": "t", "text": "It is due." }));
    send("a", json!({ "do": "resolve", "thread": "t" }));

    assert_eq!(import(&stage.service, "name=b.docx&id=b", &get("a/content?as=docx"))["not_kept"], json!({}));
    let list: Value = serde_json::from_slice(&get("b/comments")).unwrap();
    let on = |quote| {
        list["data"].as_array().unwrap().iter().find(|it| it["anchor"]["text"]["quote"] == quote).unwrap()
    };
    let reply = &on("today")["comments"][1];
    assert_eq!(
        json!([on("today")["state"], reply["author"], reply["text"], reply["imported"]]),
        json!(["resolved", { "name": "Ana" }, "It is due.", true])
    );
    send("b", json!({ "do": "accept", "thread": on("100")["id"] }));
    assert_eq!(get("b/content?as=text"), "Zoë pays **900** today.\n".as_bytes());
}

#[test]
fn line_endings_survive_editing_the_trash_and_copying() {
    let objects = TestDir::new("objects");
    let options = ["--objects", objects.path().to_str().unwrap()];
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 0), &options);
    let send = |method, path, body| request(&stage.service, method, path, body);
    import(&stage.service, "name=a.md&id=a", "\u{feff}one\r\n".as_bytes());
    send("POST", "/documents/a/commands", Some(json!({ "commands": [{ "do": "append", "text": "two\n" }] })));
    send("DELETE", "/documents/a", None);
    send("POST", "/trash/a/restore", None);
    let copy = send("POST", "/documents/a/copies", Some(json!({}))).json();
    let path = format!("/documents/{}/content?as=bundle", copy["id"].as_str().unwrap());
    assert_eq!(exchange(&stage.service, "GET", &path, b"").2, "\u{feff}one\r\ntwo\r\n".as_bytes());
}

#[test]
fn vault_that_is_imported_twice_links_to_its_own_notes() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 0), &[]);
    let notes = [("v/A.md", "[[B]]"), ("v/B.md", "b")].map(|(path, text)| (path.into(), text.as_bytes()));
    let vault = rustidocs_files::prose::zip(notes).unwrap();
    for imported in [(); 2].map(|()| import(&stage.service, "name=v.zip", &vault)) {
        let path = format!("/documents/{}/references?link=B", imported["id"].as_str().unwrap());
        let found = request(&stage.service, "GET", &path, None).json();
        assert_eq!(found["data"][0]["id"].as_str().unwrap(), imported["others"][0]["id"]);
    }
}

#[test]
fn notion_download_becomes_a_document_that_links_to_a_spreadsheet() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 0), &[]);
    let [home, tasks] = ["a", "b"].map(|digit| digit.repeat(32));
    let page = format!("# Home\n\n[Tasks](Home%20{home}/Tasks%20{tasks}.csv)\n");
    let files = [
        (format!("Home {home}.md"), page.as_bytes()),
        (format!("Home {home}/Tasks {tasks}.csv"), &b"Name,Hours\nDig,1.5\n"[..]),
    ];
    let part = rustidocs_files::prose::zip(files).unwrap();
    let download = rustidocs_files::prose::zip([("Export-1-Part-1.zip".to_owned(), &part[..])]).unwrap();

    let imported = import(&stage.service, "name=Export.zip", &download);
    let sheet = &imported["others"][0];
    assert_eq!([&imported["title"], &sheet["title"], &sheet["kind"]], ["Home", "Tasks", "sheet"]);
    let get = |document: &Value, rest: &str| {
        request(
            &stage.service,
            "GET",
            &format!("/documents/{}/{rest}", document["id"].as_str().unwrap()),
            None,
        )
    };
    assert_eq!(get(&imported, "content?as=markdown").body, "# Home\n\n[Tasks](./Home/Tasks)\n");
    assert_eq!(get(&imported, "references?link=./Home/Tasks").json()["data"][0]["id"], sheet["id"]);
    assert_eq!(get(sheet, "values/A2:B2").json()["values"], json!([["Dig", 1.5]]));
}

#[test]
fn values_round_trip_with_libreoffice_and_other_applications() {
    let (stage, folder) = (ServiceFixture::rustidocs(), TestDir::new("files"));
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    npm::install(&tests.join("node"));
    let file = |name: &str| folder.path().join(name);
    let (node, python) = (tests.join("node/files.mjs"), tests.join("service/files.py"));
    let programs = [("node", &node, "exceljs"), ("node", &node, "sheetjs")]
        .into_iter()
        .chain(["openpyxl", "pandas", "xlsxwriter"].map(|writer| ("/usr/bin/python3", &python, writer)));
    let mut files: Vec<PathBuf> = Vec::new();
    for (program, script, writer) in programs {
        let path = file(&format!("{writer}.xlsx"));
        run(program, &[script.to_str().unwrap(), writer, path.to_str().unwrap()], folder.path());
        files.push(path);
    }
    // Re-export the file through Gnumeric and LibreOffice.
    run("ssconvert", &["openpyxl.xlsx", "gnumeric.xlsx"], folder.path());
    run("ssconvert", &["openpyxl.xlsx", "gnumeric.ods"], folder.path());
    fs::create_dir(file("office")).unwrap();
    office::convert("xlsx", &[&file("openpyxl.xlsx")], &file("office"));
    files.extend([file("gnumeric.xlsx"), file("gnumeric.ods"), file("office/openpyxl.xlsx")]);

    let mut ours = Vec::new();
    for path in files {
        let made = import(&stage.service, "title=Prices&locale=sv_SE", &fs::read(&path).unwrap());
        let id = made["id"].as_str().unwrap();
        assert_eq!(made["not_kept"]["values"], Value::Null, "{path:?}");
        let csv = |sheet: &str| {
            let path = format!("/documents/{id}/content?as=csv&sheet={sheet}");
            request(&stage.service, "GET", &path, None).body
        };
        assert_eq!(csv("Prices%20%26%20more"), PRICES, "{path:?}");
        assert_eq!(csv("Other"), ",\n,0.5\n", "{path:?}");
        let (status, _, bytes) =
            exchange(&stage.service, "GET", &format!("/documents/{id}/content?as=xlsx"), b"");
        assert_eq!(status, 200);
        let name = format!("ours-{}.xlsx", ours.len());
        fs::write(file(&name), bytes).unwrap();
        ours.push(file(&name));
    }
    // UTF-8, raw values, one file per sheet.
    let filter = "csv:Text - txt - csv (StarCalc):44,34,76,1,,0,false,false,false,false,false,-1";
    office::convert(filter, &ours.iter().map(PathBuf::as_path).collect::<Vec<_>>(), folder.path());
    for path in ours {
        let name = path.file_stem().unwrap().to_str().unwrap();
        let csv = fs::read_to_string(file(&format!("{name}-Prices & more.csv"))).unwrap();
        assert_eq!(csv.replace('"', ""), PRICES, "{name}");
    }
}

#[test]
fn array_formulas_have_the_same_ranges_in_libreoffice() {
    let (stage, folder) = (ServiceFixture::rustidocs(), TestDir::new("arrays"));
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/service/files.py");
    run("/usr/bin/python3", &[script, "arrays", "arrays.xlsx"], folder.path());
    let file = |name: &str| folder.path().join(name);
    fs::create_dir(file("office")).unwrap();
    for format in ["xlsx", "xls", "ods", "csv"] {
        office::convert(format, &[&file("arrays.xlsx")], &file("office"));
    }
    let theirs = fs::read_to_string(file("office/arrays.csv")).unwrap();
    assert!(theirs.contains("5,,10,12,6,6,3,3\n90,"), "{theirs}");
    for name in ["arrays.xlsx", "office/arrays.xlsx", "office/arrays.xls", "office/arrays.ods"] {
        let made = import(&stage.service, "title=Arrays", &fs::read(file(name)).unwrap());
        let path = format!("/documents/{}/content?as=csv", made["id"].as_str().unwrap());
        assert_eq!(request(&stage.service, "GET", &path, None).body, theirs, "{name}");
        assert_eq!(made["not_kept"]["values"], Value::Null, "{name}");
    }
}

#[test]
fn export_preserves_features_in_libreoffice_or_warns_when_they_are_dropped() {
    let (stage, folder) = (ServiceFixture::rustidocs(), TestDir::new("report"));
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/service/report.py");
    let report = |command, name| run("/usr/bin/python3", &[script, command, name], folder.path());
    let file = |name: &str| folder.path().join(name);
    let through_us = |from: &str, to: &str| {
        let made = import(&stage.service, "title=Sales", &fs::read(file(from)).unwrap());
        let path = format!("/documents/{}/content?as=xlsx", made["id"].as_str().unwrap());
        fs::write(file(to), exchange(&stage.service, "GET", &path, b"").2).unwrap();
        made
    };
    report("write", "theirs.xlsx");
    let made = through_us("theirs.xlsx", "ours.xlsx");
    assert_eq!(made["not_kept"], json!({ "rule_details": 1, "input_rules": 1 }), "{made}");
    fs::create_dir(file("office")).unwrap();
    office::convert("xlsx", &[&file("ours.xlsx")], &file("office"));
    through_us("office/ours.xlsx", "again.xlsx");
    let kept = "bar clustered Sales & more Sales!$B$2:$B$3 Sales!$C$2:$C$3\n\
                numbers from minMax\n\
                col stacked Sales & more Sales!$B$2:$B$3 Sales!$C$2:$C$3\n\
                numbers from minMax\n\
                line standard Sales & more Sales!$C$2:$C$3\n\
                numbers from minMax\n\
                A2:A3 None A2=($D$1) FFFFC7CE\n\
                B2:C3 greaterThanOrEqual 9 FFFFC7CE\n\
                D2:D3 \"open,paid\"\n";
    for name in ["ours.xlsx", "office/ours.xlsx", "again.xlsx"] {
        assert_eq!(report("read", name), kept, "{name}");
    }
}

#[test]
fn import_honors_text_options_and_rejects_unsupported_files() {
    let stage = ServiceFixture::rustidocs();
    let file = b"Tag;Preis\n14.02.2026;1.234,50\n";
    let (status, _, preview) = exchange(&stage.service, "POST", "/imports?preview=true&locale=de_DE", file);
    let preview: Value = serde_json::from_slice(&preview).unwrap();
    let form = json!({ "encoding": "UTF-8", "separator": ";", "decimal": "," });
    assert_eq!((status, &preview["form"]), (200, &form));
    assert_eq!(preview["rows"], json!([["Tag", "Preis"], ["14.02.2026", "1.234,50"]]));
    let read = |query: &str| {
        let made = import(&stage.service, query, file);
        let path = format!("/documents/{}/content?as=csv", made["id"].as_str().unwrap());
        request(&stage.service, "GET", &path, None).body
    };
    assert_eq!(read("locale=de_DE"), "Tag,Preis\n2026-02-14,1234.5\n");
    assert_eq!(read("separator=,"), "Tag;Preis,\n14.02.2026;1.234,50\n");
    let listed =
        || request(&stage.service, "GET", "/documents", None).json()["data"].as_array().unwrap().len();
    assert_eq!(listed(), 2);
    for (file, reason) in [(&b"PK\x03\x04 cut off"[..], "damaged"), (&[0; 100], "unsupported file type")] {
        let (status, _, body) = exchange(&stage.service, "POST", "/imports", file);
        assert!(status == 400 && String::from_utf8_lossy(&body).contains(reason), "{status} {reason}");
    }
    assert_eq!(listed(), 2);
}

#[test]
fn import_timeout_kills_only_the_reader_process() {
    let read = |rows, seconds| {
        let path = binary::workspace_binary(binary::SERVER);
        let program = Program { path, memory_bytes: 1 << 30, seconds };
        process::read_with(&program, "1\n".repeat(rows).as_bytes(), &ImportOptions::default(), 5)
    };
    // An optimized build on a fast machine would meet any other limit.
    assert_eq!(read(SHEET_CELLS_MAX, 0).err(), Some(FileError::Limit));
    assert!(read(10, 2).is_ok());
}
