//! Two people at windows and one in a browser, who write one invoice.

use std::path::Path;
use std::thread;

use rustidocs_runtime::testing::{Script, office};
use serde_json::json;

use crate::backend::Backend;
use crate::desktop::{Desktop, Window};

/// Types rows of cells from the first cell on.
fn types_rows(window: &Window, rows: &[&[&str]]) {
    for row in rows {
        for (at, cell) in row.iter().enumerate() {
            window.types(cell);
            window.presses(&[if at + 1 < row.len() { "Tab" } else { "Return" }]);
        }
    }
}

/// Selects the cells below and beside a cell.
fn selects(window: &Window, cell: &str, right: usize, down: usize) {
    window.goes_to(cell);
    window.presses(&[vec!["shift+Right"; right], vec!["shift+Down"; down]].concat());
}

#[test]
fn two_windows_and_a_page_write_an_invoice_that_is_right_to_the_cent_in_libreoffice() {
    let desktop = Desktop::new(Backend::new());
    let (ana, ben) = (desktop.sheet("Ana", "invoice"), desktop.sheet("Ben", "invoice"));
    for window in [&ana, &ben] {
        window.wait_says("All changes saved");
    }
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let mut cleo = Script::run(&folder, &["invoice.mjs", &desktop.backend.service.address()], "");
    cleo.ask("open", json!({ "document": "invoice" }));

    // Ana types what was sold. At the same time, Cleo adds it up.
    thread::scope(|scope| {
        scope.spawn(|| {
            let rows: [&[&str]; 5] = [
                &["Item", "Number", "Price", "Amount"],
                &["Lamps", "3", "19.99"],
                &["Cable", "12", "0.35"],
                &["Work", "7.5", "48"],
                &["Paint", "2", "24.95"],
            ];
            types_rows(&ana, &rows);
        });
        let typed = "Net\t=SUM(D2:D5)\nVAT\t=ROUND(D7*19%,2)\nTotal\t=D7+D8\n";
        cleo.ask("type", json!({ "at": "C7", "typed": typed }));
    });
    // Ben computes the amounts, and shows them as money.
    ben.goes_to("D2");
    ben.types("=B2*C2");
    ben.presses(&["Return"]);
    selects(&ben, "D2", 0, 3);
    ben.presses(&["ctrl+d"]);
    selects(&ben, "C2", 1, 7);
    ben.presses(&["ctrl+shift+4"]);
    selects(&ben, "A1", 3, 0);
    ben.presses(&["ctrl+b"]);
    cleo.ask("showCells", json!({ "cells": { "D2": "$59.97", "D7": "$474.07", "D9": "$564.14" } }));

    // Cleo has forgotten something. Then she sorts the rows, looks at some of them, and draws them.
    cleo.ask("insertRow", json!({ "at": "A4" }));
    cleo.ask("type", json!({ "at": "A4", "typed": "Screws\t=LET(pack,50,2*pack)\t$0.07\t=B4*C4\n" }));
    cleo.ask("showCells", json!({ "cells": { "A5": "Work", "D4": "$7.00", "D10": "$572.47" } }));
    cleo.ask("sort", json!({ "at": "A2" }));
    let sorted = json!({ "A2": "Cable", "A3": "Lamps", "A4": "Paint", "A5": "Screws", "A6": "Work" });
    cleo.ask("showCells", json!({ "cells": sorted }));
    cleo.ask("drawChart", json!({ "from": "A1", "to": "B6", "name": "Columns, 1 series" }));
    cleo.ask("filter", json!({ "header": "A1", "without": "Work" }));
    for window in [&ana, &ben] {
        window.wait_for("the chart", |sight| sight.describes("Number, Columns, 1 series"));
        for (cell, value) in [("A6", "Work"), ("D5", "$7.00"), ("D9", "$91.40"), ("D10", "$572.47")] {
            window.goes_to(cell);
            let words = format!("{cell}: {value}");
            window.wait_for(&words, |sight| sight.sheet().is_some_and(|shown| shown.starts_with(&words)));
        }
    }
    // Undo takes back what Ben did last, and nothing of the others.
    ben.goes_to("C3");
    for (keys, price) in [("ctrl+z", "C3: 19.99"), ("ctrl+y", "C3: $19.99")] {
        ben.presses(&[keys, keys]);
        ben.wait_for(price, |sight| sight.sheet().is_some_and(|shown| shown.starts_with(price)));
        cleo.ask("showCells", json!({ "cells": { "A3": "Lamps", "C5": "$0.07", "D10": "$572.47" } }));
    }
    ben.wait_says("All changes saved");

    // Cleo is told that the file has only the value of `LET`.
    let file = desktop.folder().join("invoice.xlsx");
    cleo.ask("download", json!({ "path": file }));
    let bytes = std::fs::read(&file).expect("a file");
    assert!(String::from_utf8_lossy(&bytes).contains("xl/charts/chart1.xml"));
    // Values as they are shown.
    office::convert("csv:Text - txt - csv (StarCalc):44,34,76", &[&file], desktop.folder());
    let read = std::fs::read_to_string(desktop.folder().join("invoice.csv")).expect("a file");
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
    assert_eq!(cleo.ask("faults", json!({})), json!([]));
}
