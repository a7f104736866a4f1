//! Checks that the same steps produce the same workbook in the desktop app, the web app and the API.

use std::path::Path;

use rustidocs_runtime::testing::Script;
use rustidocs_runtime::testing::curl::curl;
use rustidocs_sheet::SheetDocument;
use serde_json::json;

use crate::backend::Backend;
use crate::desktop::Desktop;

/// The starting cell, the text and keys to type, and the equivalent API command.
const STEPS: [(&str, &str, &[&str], &str); 11] = [
    ("A1", "10", &["Return"], r#"{"do":"type","cell":"A1","text":"10"}"#),
    ("A2", "$30", &["Return"], r#"{"do":"append_rows","values":[["$30"]]}"#),
    ("A3", "20", &["Return"], r#"{"do":"set_values","range":"A3","values":[[20]]}"#),
    ("B1", "=A1*2", &["Return"], r#"{"do":"type","cell":"B1","text":"=A1*2"}"#),
    ("B1", "", &["shift+Down", "shift+Down", "ctrl+d"], r#"{"do":"autofill","from":"B1","range":"B1:B3"}"#),
    ("A4", "=SUM(a1:b3", &["Return"], r#"{"do":"type","cell":"A4","text":"=SUM(a1:b3"}"#),
    ("A4", "", &["ctrl+b"], r#"{"do":"format","range":"A4","style":{"bold":true}}"#),
    ("A1", "", &["shift+space", "alt+Down"], r#"{"do":"move","range":"1:1","axis":"rows","before":"3:3"}"#),
    ("B3", "", &["Delete"], r#"{"do":"clear","range":"B3"}"#),
    ("B3", "", &["ctrl+z"], r#"{"do":"type","cell":"B3","text":"=A3*2"}"#),
    ("C1", "done", &["Return"], r#"{"do":"type","cell":"C1","text":"done"}"#),
];

/// Returns the content and the style of the first cells.
fn cells(documents: &str, id: &str) -> Vec<(String, String)> {
    let state = curl(&[&format!("{documents}/{id}/content?as=yjs")]);
    let document = SheetDocument::load(1, &state).expect("the workbook should load");
    let (workbook, sheet) = (
        document.workbook(),
        document.workbook().sheets().first().expect("the workbook should have a sheet"),
    );
    let keys = (0..4).flat_map(|row| (0..3).filter_map(move |col| sheet.key_at(row, col)));
    keys.map(|key| (workbook.input_text(sheet, key), format!("{:?}", sheet.style(key)))).collect()
}

#[test]
fn desktop_app_web_app_and_api_produce_the_same_workbook() {
    let desktop = Desktop::new(Backend::new());
    let documents = format!("http://{}/api/v1/documents", desktop.backend.service.address());
    for id in ["page", "api"] {
        curl(&[&documents, "--json", &json!({ "kind": "sheet", "id": id }).to_string()]);
    }
    let window = desktop.sheet("Ana", "window");
    window.wait_for_label("All changes saved");
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let mut page = Script::run(&folder, &["invoice.mjs", &desktop.backend.service.address()], "");
    page.call("open", json!({ "document": "page" }));

    for (at, text, keys, _) in STEPS {
        window.go_to(at);
        if !text.is_empty() {
            window.type_text(text);
        }
        window.press(keys);
        page.call("press", json!({ "at": at, "text": text, "keys": keys }));
    }
    let envelope = format!(r#"{{"commands":[{}]}}"#, STEPS.map(|step| step.3).join(","));
    curl(&[&format!("{documents}/api/commands"), "-d", &envelope]);

    let api = cells(&documents, "api");
    let typed: Vec<&str> = api.iter().map(|(typed, _)| typed.as_str()).collect();
    assert_eq!(typed, ["30", "=A1*2", "done", "10", "=A2*2", "", "20", "=A3*2", "", "=SUM(A1:B3)", "", ""]);
    for id in ["window", "page"] {
        rustidocs_runtime::testing::wait::until("the last step has arrived", || {
            cells(&documents, id)[2].0 == "done"
        });
        assert_eq!(cells(&documents, id), api, "{id}");
    }
}
