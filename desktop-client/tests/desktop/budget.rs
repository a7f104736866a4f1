//! Tests in which two users edit a household budget with the mouse and keyboard.

use desktop_client::sheet::grid::model::{COLUMN_WIDTH, HEADER_HEIGHT, ROW_HEIGHT};

use crate::backend::Backend;
use crate::desktop::{AppWindow, Desktop};

/// Row header width for three-digit row numbers, in pixels.
const ROW_HEADERS: f64 = 55.0;

/// The center of a grid cell.
fn cell_center(col: u32, row: u32) -> (f64, f64) {
    let (col, row) = (f64::from(col) - 0.5, f64::from(row) - 0.5);
    (ROW_HEADERS + col * COLUMN_WIDTH, HEADER_HEIGHT + row * ROW_HEIGHT)
}

#[test]
fn collaboratively_edited_budget_has_correct_totals() {
    let desktop = Desktop::new(Backend::with_nodes(3));
    let ana = desktop.sheet("Ana", "budget");
    // Ben connects to the cluster directly.
    let ben = desktop.open(&["--server", &desktop.backend.cluster.url(), "--kind", "sheet", "budget"], "Ben");
    for window in [&ana, &ben] {
        window.wait_for_label("All changes saved");
    }
    // Starting at the first cell, Ana enters one bill per row: date, payee and amount, as printed on the
    // bill.
    for (when, what, paid) in [
        ("2026-02-01", "Rent", "1,149.99"),
        ("2/14/2026", "Food", "$412.37"),
        ("Feb 20, 2026", "Power", "39.50"),
        ("21.02.2026", "Tram", "0,10 €"),
        ("2026-02-28", "Tea", ".2"),
    ] {
        ana.type_text(when);
        ana.press(&["Tab"]);
        ana.type_text(what);
        ana.press(&["Tab"]);
        ana.type_text(paid);
        ana.press(&["Return"]);
    }
    // Ben totals the bills on a separate sheet. He clicks "+", types a formula, and selects Ana's cells.
    ben.wait_for("Ana is on her last row", |screen| {
        screen.sheet().as_deref() == Some("A1: 2026-02-01; Ana at A6")
    });
    ben.click("Add sheet");
    ben.wait_for("Ben's sheet is active", |screen| screen.is_active_tab("Sheet2"));
    ben.type_text("Income");
    ben.press(&["Tab"]);
    ben.type_text("$2,500.00");
    // Return moves back to the column where Tab was first pressed.
    ben.press(&["Return", "Right"]);
    ben.type_text("=SUM(");
    ben.click("Sheet1");
    ben.wait_for("Ana's sheet is active", |screen| screen.is_active_tab("Sheet1"));
    ben.drag("table", cell_center(3, 1), cell_center(3, 5));
    ben.type_text(")");
    ben.press(&["Return"]);
    ben.type_text("=");
    ben.drag("table", cell_center(2, 1), cell_center(2, 1));
    ben.type_text("-");
    ben.drag("table", cell_center(2, 2), cell_center(2, 2));
    ben.press(&["Return"]);
    ben.type_text("=");
    ben.click("Sheet1");
    ben.wait_for("Ana's sheet is active", |screen| screen.is_active_tab("Sheet1"));
    ben.drag("table", cell_center(1, 5), cell_center(1, 5));
    ben.type_text("-");
    ben.drag("table", cell_center(1, 1), cell_center(1, 1));
    ben.press(&["Return"]);
    ben.wait_for("Ben's sheet is active", |screen| screen.is_active_tab("Sheet2"));

    let shows = |window: &AppWindow, cell: &str, value: &str, typed: &str| {
        window.go_to(cell);
        window.wait_for(&format!("{value} in {cell}"), |screen| {
            screen
                .sheet()
                .is_some_and(|description| description.split(';').next() == Some(&format!("{cell}: {value}")))
                && screen.entry("Formula bar").as_deref() == Some(typed)
        });
    };
    ana.wait_for("Ben's sheet appears", |screen| screen.has_tab("Sheet2"));
    ana.press(&["ctrl+Next"]);
    for window in [&ana, &ben] {
        shows(window, "B2", "$1,602.16", "=SUM(Sheet1!C1:C5)");
        shows(window, "B3", "$897.84", "=B1-B2");
        shows(window, "B4", "27", "=Sheet1!A5-Sheet1!A1");
    }
    // Ana adds a bill at the bottom. Both then see the remaining balance.
    ana.click("Sheet1");
    ana.go_to("C6");
    ana.type_text("=47.44+.001*10");
    ana.press(&["Return"]);
    ben.go_to("B2");
    ben.press(&["F2", "BackSpace", "BackSpace"]);
    ben.type_text("6)");
    ben.press(&["Return"]);
    ana.click("Sheet2");
    for window in [&ana, &ben] {
        shows(window, "B3", "$850.39", "=B1-B2");
    }
    desktop.backend.wait_for_csv("budget", "Sheet2", "850.39");
    desktop.backend.wait_for_csv("budget", "Sheet2", "1649.61");

    // Ana starts a shopping list, and searches it.
    ana.press(&["shift+F11"]);
    ana.wait_for("Ana's new sheet is active", |screen| screen.is_active_tab("Sheet3"));
    for item in ["pine nuts", "Walnuts"] {
        ana.type_text(item);
        ana.press(&["Return"]);
    }
    ana.press(&["ctrl+h"]);
    ana.type_text("nuts");
    ana.wait_for_label("1 of 2");
    ana.wait_for_sheet("A1: pine nuts");
    ana.press(&["Return"]);
    ana.wait_for_sheet("A2: Walnuts");
    ana.press(&["shift+Return"]);
    ana.wait_for_sheet("A1: pine nuts");
    ana.press(&["Escape", "Right"]);
    ana.wait_for_sheet("B1: empty");
}
