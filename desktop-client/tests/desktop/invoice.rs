//! Tests in which two desktop users and one web user edit an invoice together.

use std::path::Path;
use std::thread;

use rustidocs_runtime::testing::{Script, office};
use serde_json::json;

use crate::backend::Backend;
use crate::desktop::{AppWindow, Desktop};

/// Types rows, starting at the first cell.
fn type_rows(window: &AppWindow, rows: &[&[&str]]) {
    for row in rows {
        for (at, cell) in row.iter().enumerate() {
            window.type_text(cell);
            window.press(&[if at + 1 < row.len() { "Tab" } else { "Return" }]);
        }
    }
}

/// Selects a range extending right and down from a cell.
fn select_range(window: &AppWindow, cell: &str, right: usize, down: usize) {
    window.go_to(cell);
    window.press(&[vec!["shift+Right"; right], vec!["shift+Down"; down]].concat());
}

#[test]
fn shared_invoice_opens_correctly_in_libreoffice() {
    let desktop = Desktop::new(Backend::new());
    let (ana, ben) = (desktop.sheet("Ana", "invoice"), desktop.sheet("Ben", "invoice"));
    for window in [&ana, &ben] {
        window.wait_for_label("All changes saved");
    }
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let mut cleo = Script::run(&folder, &["invoice.mjs", &desktop.backend.service.address()], "");
    cleo.call("open", json!({ "document": "invoice" }));

    // Ana enters the items sold while Cleo adds them up.
    thread::scope(|scope| {
        scope.spawn(|| {
            let rows: [&[&str]; 5] = [
                &["Item", "Number", "Price", "Amount"],
                &["Lamps", "3", "19.99"],
                &["Cable", "12", "0.35"],
                &["Work", "7.5", "48"],
                &["Paint", "2", "24.95"],
            ];
            type_rows(&ana, &rows);
        });
        let typed = "Net\t=SUM(D2:D5)\nVAT\t=ROUND(D7*19%,2)\nTotal\t=D7+D8\n";
        cleo.call("type", json!({ "at": "C7", "typed": typed }));
    });
    // Ben computes the amounts and formats them as currency.
    ben.go_to("D2");
    ben.type_text("=B2*C2");
    ben.press(&["Return"]);
    select_range(&ben, "D2", 0, 3);
    ben.press(&["ctrl+d"]);
    select_range(&ben, "C2", 1, 7);
    ben.press(&["ctrl+shift+4"]);
    select_range(&ben, "A1", 3, 0);
    ben.press(&["ctrl+b"]);
    cleo.call("showCells", json!({ "cells": { "D2": "$59.97", "D7": "$474.07", "D9": "$564.14" } }));

    // Cleo adds a forgotten item. Then she sorts, filters and charts the rows.
    cleo.call("insertRow", json!({ "at": "A4" }));
    cleo.call("type", json!({ "at": "A4", "typed": "Screws\t=LET(pack,50,2*pack)\t$0.07\t=B4*C4\n" }));
    cleo.call("showCells", json!({ "cells": { "A5": "Work", "D4": "$7.00", "D10": "$572.47" } }));
    cleo.call("sort", json!({ "at": "A2" }));
    let sorted = json!({ "A2": "Cable", "A3": "Lamps", "A4": "Paint", "A5": "Screws", "A6": "Work" });
    cleo.call("showCells", json!({ "cells": sorted }));
    cleo.call("drawChart", json!({ "from": "A1", "to": "B6", "name": "Column, 1 series" }));
    cleo.call("filter", json!({ "header": "A1", "without": "Work" }));
    for window in [&ana, &ben] {
        window.wait_for("the chart appears", |screen| screen.has_description("Number, Column, 1 series"));
        for (cell, value) in [("A6", "Work"), ("D5", "$7.00"), ("D9", "$91.40"), ("D10", "$572.47")] {
            window.go_to(cell);
            let description = format!("{cell}: {value}");
            window.wait_for(&description, |screen| {
                screen.sheet().is_some_and(|shown| shown.starts_with(&description))
            });
        }
    }
    // Undo reverts Ben's last edit, and no one else's.
    ben.go_to("C3");
    for (keys, price) in [("ctrl+z", "C3: 19.99"), ("ctrl+y", "C3: $19.99")] {
        ben.press(&[keys, keys]);
        ben.wait_for(price, |screen| screen.sheet().is_some_and(|shown| shown.starts_with(price)));
        cleo.call("showCells", json!({ "cells": { "A3": "Lamps", "C5": "$0.07", "D10": "$572.47" } }));
    }
    ben.wait_for_label("All changes saved");

    // Cleo is warned that the `LET` formula is exported only as its computed value.
    let file = desktop.dir().join("invoice.xlsx");
    cleo.call("download", json!({ "path": file }));
    let bytes = std::fs::read(&file).expect("failed to read the CSV file");
    assert!(String::from_utf8_lossy(&bytes).contains("xl/charts/chart1.xml"));
    // Export the values with their display formatting.
    office::convert("csv:Text - txt - csv (StarCalc):44,34,76", &[&file], desktop.dir());
    let read =
        std::fs::read_to_string(desktop.dir().join("invoice.csv")).expect("failed to read the CSV file");
    let expected = "Item,Number,Price,Amount\n\
                    Cable,12,$0.35,$4.20\n\
                    Lamps,3,$19.99,$59.97\n\
                    Paint,2,$24.95,$49.90\n\
                    Screws,100,$0.07,$7.00\n\
                    Work,7.5,$48.00,$360.00\n\
                    ,,,\n\
                    ,,Net,$481.07\n\
                    ,,VAT,$91.40\n\
                    ,,Total,$572.47\n";
    assert_eq!(read, expected);
    assert_eq!(cleo.call("faults", json!({})), json!([]));
}
