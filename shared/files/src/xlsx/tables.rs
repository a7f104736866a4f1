//! Table import and export (ECMA-376 part 1, 18.5.1.2).

use rust_xlsxwriter::{TableColumn, TableStyle, Worksheet};
use rustidocs_sheet::data::names::is_valid_name;
use rustidocs_sheet::exchange::imported_workbook::ImportedSheet;
use rustidocs_sheet::{SheetTable, Style};
use shared::limits::{SHEET_CELLS_MAX, TABLE_COLS_MAX, TABLES_MAX};

use super::address::corners;
use super::filters;
use super::layout::range;
use super::scope::WorkbookScope;
use super::table_styles::TableStyles;
use super::theme::Theme;
use crate::FileError;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, number};

/// Reads the tables of the sheet at this index and path. Unsupported tables are only registered with `scope`,
/// which rewrites references to them as addresses.
pub(super) fn read(
    package: &mut Package<'_>,
    (place, part): (usize, &str),
    theme: &Theme,
    sheet: &mut ImportedSheet,
    styles: &mut Vec<Style>,
    scope: &mut WorkbookScope,
    losses: &mut Losses,
) -> Result<(), FileError> {
    let mut relations = package.relationships(part)?;
    relations.retain(|relation| relation.kind == "table");
    if relations.is_empty() {
        return Ok(());
    }
    let own_styles = TableStyles::read(package, theme)?;
    for relation in relations {
        package.visit_trees(&relation.target, &["table"], |theirs| {
            let has_headings = number(&theirs.start, "headerRowCount") != Some(0);
            let table = table(&theirs, has_headings, theme);
            let fits = |table: &SheetTable| {
                has_headings && is_valid_name(&table.name) && table.range.cols() <= TABLE_COLS_MAX
            };
            let is_kept = table.as_ref().is_some_and(fits) && scope.tables.len() < TABLES_MAX;
            losses.add(LossKind::Tables, usize::from(!is_kept));
            theirs.child("autoFilter").into_iter().for_each(|filter| filters::read(filter, sheet, losses));
            table.iter().for_each(|table| own_styles.apply((table, &theirs), sheet, styles, losses));
            sheet.tables.extend(table.clone().filter(|_| is_kept));
            scope.tables.extend(table.map(|table| (place, table, is_kept)));
        })?;
    }
    Ok(())
}

/// Reads a table. If it has no header row, it is treated as starting one row higher, where the header would
/// be.
fn table(theirs: &Element, has_headings: bool, theme: &Theme) -> Option<SheetTable> {
    let mut range = range(&theirs.start)?;
    range.first_row = range.first_row.checked_sub(usize::from(!has_headings))?;
    let style = theirs.child("tableStyleInfo").and_then(|style| style.attribute("name")).unwrap_or_default();
    // Built-in styles come in groups of seven: one for the text color, then one for each of the six accent
    // colors.
    let place = style
        .trim_start_matches(char::is_alphabetic)
        .parse()
        .map_or(1, |number: usize| number.saturating_sub(1) % 7);
    let name = |column: &Element| column.attribute("name").unwrap_or_default().replace("_x000a_", "\n");
    Some(SheetTable {
        name: theirs.attribute("displayName")?,
        range,
        has_totals: number(&theirs.start, "totalsRowCount").is_some_and(|rows: usize| rows > 0),
        color: theme.color_at(if place == 0 { 1 } else { 3 + place })?,
        style,
        columns: theirs.find_all("tableColumn").into_iter().map(name).collect(),
    })
}

/// Writes a sheet's tables. Called before the cells are written. Returns the names of any tables that xlsx
/// cannot represent.
pub(super) fn write(out: &mut Worksheet, sheet: &ImportedSheet) -> Vec<String> {
    let mut is_written = |table: &SheetTable| {
        let columns: Vec<TableColumn> =
            table.columns.iter().map(|name| TableColumn::new().set_header(name)).collect();
        let theirs = rust_xlsxwriter::Table::new()
            .set_name(&table.name)
            .set_columns(&columns)
            .set_total_row(table.has_totals)
            .set_style(style(&table.style))
            .set_autofilter(sheet.filter.as_ref().is_some_and(|filter| filter.range.overlaps(&table.range)));
        let (first_row, first_col, last_row, last_col) = corners(table.range);
        // The xlsx writer allocates memory for every cell in the table.
        table.range.cell_count() <= SHEET_CELLS_MAX
            && out.add_table(first_row, first_col, last_row, last_col, &theirs).is_ok()
    };
    sheet.tables.iter().filter(|table| !is_written(table)).map(|table| table.name.clone()).collect()
}

fn style(name: &str) -> TableStyle {
    #[allow(clippy::enum_glob_use, reason = "the function uses every variant")]
    use TableStyle::*;
    let all = [
        Light1, Light2, Light3, Light4, Light5, Light6, Light7, Light8, Light9, Light10, Light11, Light12,
        Light13, Light14, Light15, Light16, Light17, Light18, Light19, Light20, Light21, Medium1, Medium2,
        Medium3, Medium4, Medium5, Medium6, Medium7, Medium8, Medium9, Medium10, Medium11, Medium12,
        Medium13, Medium14, Medium15, Medium16, Medium17, Medium18, Medium19, Medium20, Medium21, Medium22,
        Medium23, Medium24, Medium25, Medium26, Medium27, Medium28, Dark1, Dark2, Dark3, Dark4, Dark5, Dark6,
        Dark7, Dark8, Dark9, Dark10, Dark11,
    ];
    all.into_iter().find(|style| style.to_string() == name).unwrap_or(TableStyle::None)
}
