#!/usr/bin/env bash
# rust_xlsxwriter 0.106.0, ChartTitle::set_name with a plain text:
# A title that ends like a cell, such as "Sold!Q1", is taken for a reference although it has no "=". The chart is accepted. But
# the whole workbook cannot be saved, because it has no sheet "Sold". "Sold! Q1" is a text.
# Seen: "Sold! Q1": saved; "Sold!Q1": UnknownWorksheetNameOrIndex.
# Do instead: put an invisible character (U+2060) after each "!" of a title that people have typed.
set -euo pipefail
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
cd "$folder"
cargo init --quiet --name title --vcs none
cargo add --quiet rust_xlsxwriter@=0.106.0
cat > src/main.rs <<'RS'
use rust_xlsxwriter::{Chart, ChartType, Workbook, XlsxError};

fn main() {
    let saved = ["Sold! Q1", "Sold!Q1"].map(|title| {
        let (mut book, mut chart) = (Workbook::new(), Chart::new(ChartType::Line));
        chart.add_series().set_values(("Sheet1", 0, 0, 1, 0));
        chart.title().set_name(title);
        book.add_worksheet().write_column(0, 0, [1, 2]).unwrap().insert_chart(0, 2, &chart).unwrap();
        let saved = book.save_to_buffer().map(|_| "saved");
        println!("{title:?}: {saved:?}");
        saved
    });
    assert!(matches!(saved, [Ok(_), Err(XlsxError::UnknownWorksheetNameOrIndex(_))]));
}
RS
cargo run --quiet
