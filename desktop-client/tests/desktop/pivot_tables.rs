//! A desktop user and a web user each build a pivot table with a chart, and edit the other's.

use std::path::Path;

use rustidocs_runtime::testing::Script;
use serde_json::json;

use crate::backend::Backend;
use crate::desktop::{AppWindow, Desktop};

/// Adds the source column with this zero-based position to one of the panel's lists.
fn add_field(window: &AppWindow, list: &str, position: usize) {
    window.click(&format!("Add to {list}"));
    window.wait_for_label("Shop");
    window.press(&[vec!["Home"], vec!["Down"; position], vec!["Return"]].concat());
}

#[test]
fn pivot_tables_with_charts_are_built_in_both_apps() {
    let desktop = Desktop::new(Backend::new());
    let ana = desktop.sheet("Ana", "sales");
    ana.wait_for_label("All changes saved");
    // The filters are at the bottom of the panel.
    ana.resize(1300, 880);
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let mut cleo =
        Script::run(&folder, &["spreadsheets/pivot-tables.mjs", &desktop.backend.service.address()], "");
    cleo.call("enterSales", json!({ "document": "sales" }));
    ana.go_to("D5");
    ana.wait_for("the list arrives", |screen| {
        screen.sheet().is_some_and(|shown| shown.starts_with("D5: $8"))
    });

    // Ana sums the sales by shop, and charts them.
    ana.click("Pivot table");
    ana.wait_for("the panel opens", |screen| screen.entry("Data range").as_deref() == Some("Sheet1!A1:D"));
    add_field(&ana, "Rows", 0);
    ana.wait_for_label("Order");
    add_field(&ana, "Values", 3);
    cleo.call(
        "showSheet",
        json!({ "name": "Sheet2", "cells": { "A2": "Bern", "B2": "$10.00", "B4": "$15.00" } }),
    );
    ana.click("Order: Shop");
    ana.press(&["Down", "Return"]);
    cleo.call("showSheet", json!({ "name": "Sheet2", "cells": { "A2": "Oslo", "B2": "$5.00" } }));

    // Cleo filters Ana's pivot table, whose panel follows.
    cleo.call("excludeJam", json!({}));
    ana.wait_for_label("jam");
    ana.shot("pivot-table");
    ana.click("jam");
    cleo.call("showSheet", json!({ "name": "Sheet2", "cells": { "B4": "$15.00" } }));

    // Ana turns the value into a calculated field, and Cleo turns it back.
    ana.click("Formula on column sums: Sold");
    ana.type_text("Double = Sold * 2");
    ana.press(&["Return"]);
    cleo.call("showSheet", json!({ "name": "Sheet2", "cells": { "B1": "Double", "B4": "30.00" } }));
    ana.shot("calculated-field");
    cleo.call("removeFormula", json!({}));
    ana.wait_for_label("Summarize by");

    ana.click("Insert chart");
    ana.wait_for("the chart appears", |screen| screen.has_description("Sum of Sold, Column, 1 series"));
    ana.press(&["Return"]);
    ana.wait_for_label("Edit chart");
    ana.type_text("Shops");
    ana.shot("chart-panel");
    ana.press(&["Escape"]);
    ana.wait_for("the chart has its title", |screen| screen.has_description("Shops, Column, 1 series"));

    cleo.call("buildByQuarter", json!({}));
    assert_eq!(cleo.call("faults", json!({})), json!([]));
}
