//! Two people who keep the budget of one household, with mouse and keys.

use desktop_client::sheet::grid::model::{COLUMN_WIDTH, HEADER_HEIGHT, ROW_HEIGHT};

use crate::backend::Backend;
use crate::desktop::{Desktop, Window};

/// Width of the row headers for row numbers of three digits, pixels.
const ROW_HEADERS: f64 = 55.0;

/// The middle of a cell in the grid.
fn middle(col: u32, row: u32) -> (f64, f64) {
    let (col, row) = (f64::from(col) - 0.5, f64::from(row) - 0.5);
    (ROW_HEADERS + col * COLUMN_WIDTH, HEADER_HEIGHT + row * ROW_HEIGHT)
}

#[test]
fn two_people_keep_one_budget_right_to_the_cent() {
    let desktop = Desktop::new(Backend::with_nodes(3));
    let ana = desktop.sheet("Ana", "budget");
    // Ben connects to the cluster directly.
    let ben = desktop.open(&["--server", &desktop.backend.cluster.url(), "--kind", "sheet", "budget"], "Ben");
    for window in [&ana, &ben] {
        window.wait_says("All changes saved");
    }
    // Ana types dates, payees and paid amounts from the first cell on, one bill a row, as they stand on the
    // bills.
    for (when, what, paid) in [
        ("2026-02-01", "Rent", "1,149.99"),
        ("2/14/2026", "Food", "$412.37"),
        ("Feb 20, 2026", "Power", "39.50"),
        ("21.02.2026", "Tram", "0,10 €"),
        ("2026-02-28", "Tea", ".2"),
    ] {
        ana.types(when);
        ana.presses(&["Tab"]);
        ana.types(what);
        ana.presses(&["Tab"]);
        ana.types(paid);
        ana.presses(&["Return"]);
    }
    // Ben sums them up in a sheet of his own. He clicks "+", types, and points at Ana's cells.
    ben.wait_for("Ana's last line", |sight| sight.describes("A1: 2026-02-01; Ana at A6"));
    ben.clicks("Add a sheet");
    ben.wait_for("his sheet", |sight| sight.shows_tab("Sheet2"));
    ben.types("Income");
    ben.presses(&["Tab"]);
    ben.types("$2,500.00");
    // Return goes back to the column of the first Tab.
    ben.presses(&["Return", "Right"]);
    ben.types("=SUM(");
    ben.clicks("Sheet1");
    ben.wait_for("Ana's sheet", |sight| sight.shows_tab("Sheet1"));
    ben.drags("Sheet", middle(3, 1), middle(3, 5));
    ben.types(")");
    ben.presses(&["Return"]);
    ben.types("=");
    ben.drags("Sheet", middle(2, 1), middle(2, 1));
    ben.types("-");
    ben.drags("Sheet", middle(2, 2), middle(2, 2));
    ben.presses(&["Return"]);
    ben.types("=");
    ben.clicks("Sheet1");
    ben.wait_for("Ana's sheet", |sight| sight.shows_tab("Sheet1"));
    ben.drags("Sheet", middle(1, 5), middle(1, 5));
    ben.types("-");
    ben.drags("Sheet", middle(1, 1), middle(1, 1));
    ben.presses(&["Return"]);
    ben.wait_for("he is where he typed", |sight| sight.shows_tab("Sheet2"));

    let shows = |window: &Window, cell: &str, value: &str, typed: &str| {
        window.goes_to(cell);
        window.wait_for(&format!("{value} in {cell}"), |sight| {
            sight.sheet().is_some_and(|words| words.split(';').next() == Some(&format!("{cell}: {value}")))
                && sight.entry("Cell content").as_deref() == Some(typed)
        });
    };
    ana.wait_for("Ben's sheet", |sight| sight.has_tab("Sheet2"));
    ana.presses(&["ctrl+Next"]);
    for window in [&ana, &ben] {
        shows(window, "B2", "$1,602.16", "=SUM(Sheet1!C1:C5)");
        shows(window, "B3", "$897.84", "=B1-B2");
        shows(window, "B4", "27", "=Sheet1!A5-Sheet1!A1");
    }
    // Ana adds a bill below the last one. Then both see the money that is left.
    ana.clicks("Sheet1");
    ana.goes_to("C6");
    ana.types("=47.44+.001*10");
    ana.presses(&["Return"]);
    ben.goes_to("B2");
    ben.presses(&["F2", "BackSpace", "BackSpace"]);
    ben.types("6)");
    ben.presses(&["Return"]);
    ana.clicks("Sheet2");
    for window in [&ana, &ben] {
        shows(window, "B3", "$850.39", "=B1-B2");
    }
    desktop.backend.wait_csv("budget", "Sheet2", "850.39");
    desktop.backend.wait_csv("budget", "Sheet2", "1649.61");

    // Ana starts a shopping list, and searches it.
    ana.presses(&["shift+F11"]);
    ana.wait_for("her new sheet", |sight| sight.shows_tab("Sheet3"));
    for item in ["pine nuts", "Walnuts"] {
        ana.types(item);
        ana.presses(&["Return"]);
    }
    ana.presses(&["ctrl+h"]);
    ana.types("nuts");
    ana.wait_says("1 of 2");
    ana.wait_sheet("A1: pine nuts");
    ana.presses(&["Return"]);
    ana.wait_sheet("A2: Walnuts");
    ana.presses(&["shift+Return"]);
    ana.wait_sheet("A1: pine nuts");
    ana.presses(&["Escape", "Right"]);
    ana.wait_sheet("B1: empty");
}
