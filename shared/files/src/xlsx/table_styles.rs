//! Custom table styles, which most templates define (ECMA-376 part 1, 18.8.40). Documents only support
//! built-in styles, so custom ones are merged into the table's cell styles.

use std::collections::HashMap;

use rustidocs_sheet::exchange::imported_workbook::ImportedSheet;
use rustidocs_sheet::style::{Border, Borders};
use rustidocs_sheet::{CellRange, Position, SheetTable, Style};

use super::rules;
use super::theme::Theme;
use crate::FileError;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, flag, number};

/// Maximum number of cells a table style is applied to.
const CELLS_MAX: usize = 50_000;

/// The formatting of one table region. Its borders surround the region.
#[derive(Clone)]
struct PartStyle {
    style: Style,
    between_rows: Option<Border>,
    between_cols: Option<Border>,
}

/// A file's table styles, keyed by name. Each style maps region types to their formatting.
pub(super) struct TableStyles(HashMap<String, HashMap<String, PartStyle>>);

impl TableStyles {
    pub(super) fn read(package: &mut Package<'_>, theme: &Theme) -> Result<TableStyles, FileError> {
        let (mut formats, mut styles) = (Vec::new(), HashMap::new());
        package.visit_trees("xl/styles.xml", &["dxf", "tableStyle"], |theirs| {
            if theirs.name() == "dxf" {
                let [between_rows, between_cols] =
                    ["horizontal", "vertical"].map(|side| rules::border(&theirs, side, theme));
                return formats.push(PartStyle {
                    style: rules::style(&theirs, theme),
                    between_rows,
                    between_cols,
                });
            }
            let part = |part: &Element| {
                Some((part.attribute("type")?, formats.get(number::<usize>(&part.start, "dxfId")?)?.clone()))
            };
            let parts = theirs.children.iter().filter_map(part).collect();
            styles.entry(theirs.attribute("name").unwrap_or_default()).or_insert(parts);
        })?;
        Ok(TableStyles(styles))
    }

    /// If the table uses a custom style, merges that style into the table's cell styles. `theirs` is the
    /// table's XML element.
    pub(super) fn apply(
        &self,
        (table, theirs): (&SheetTable, &Element),
        sheet: &mut ImportedSheet,
        styles: &mut Vec<Style>,
        losses: &mut Losses,
    ) {
        let shows = |what| theirs.child("tableStyleInfo").is_some_and(|info| flag(&info.start, what));
        let [has_stripes, has_col_stripes, has_first, has_last] =
            ["showRowStripes", "showColumnStripes", "showFirstColumn", "showLastColumn"].map(shows);
        let Some(parts) = self.0.get(&table.style) else {
            let is_unusual = !has_stripes || has_col_stripes || has_first || has_last;
            losses.add(LossKind::TableDetails, usize::from(is_unusual && !table.style.is_empty()));
            return clear_default_header_color(table, sheet, styles);
        };
        if table.range.cell_count() > CELLS_MAX {
            return losses.add(LossKind::TextLooks, 1);
        }
        let headings = table.range.first_row;
        let lacks_headings = number(&theirs.start, "headerRowCount") == Some(0);
        let all = CellRange { first_row: headings + usize::from(lacks_headings), ..table.range };
        let own: HashMap<Position, usize> = sheet.styles.iter().copied().collect();
        let (usual, first_new) = (styles.first().cloned().unwrap_or_default(), styles.len());
        for at in all.positions() {
            let row = CellRange { first_row: at.row, last_row: at.row, ..all };
            let col = CellRange { first_col: at.col, last_col: at.col, ..all };
            let (is_heading, is_total) = (at.row == headings, table.has_totals && at.row == all.last_row);
            let stripe = if (at.row - headings) % 2 == 1 { "firstRowStripe" } else { "secondRowStripe" };
            let col_stripe = ["firstColumnStripe", "secondColumnStripe"][(at.col - all.first_col) % 2];
            let strongest_first = [
                (is_total, "totalRow", row),
                (is_heading, "headerRow", row),
                (has_first && at.col == all.first_col, "firstColumn", col),
                (has_last && at.col == all.last_col, "lastColumn", col),
                (has_stripes && !is_heading && !is_total, stripe, row),
                (has_col_stripes && !is_heading && !is_total, col_stripe, col),
                (true, "wholeTable", all),
            ];
            let mut style = own.get(&at).and_then(|own| styles.get(*own)).unwrap_or(&usual).clone();
            // The table's colors override the default cell colors.
            let weak = Style {
                color: style.color.take_if(|color| Some(&*color) == usual.color.as_ref()),
                fill: style.fill.take_if(|fill| Some(&*fill) == usual.fill.as_ref()),
                ..Style::default()
            };
            for (_, name, range) in strongest_first.into_iter().filter(|(holds, ..)| *holds) {
                parts.get(name).into_iter().for_each(|part| style.inherit_from(&part.cell_style(at, range)));
            }
            style.inherit_from(&weak);
            let known = (first_new..styles.len()).find(|known| styles[*known] == style);
            sheet.styles.push((at, known.unwrap_or(styles.len())));
            styles.extend(known.is_none().then_some(style));
        }
    }
}

/// Removes the default font color from a table's header cells so that a built-in style can color them.
fn clear_default_header_color(table: &SheetTable, sheet: &mut ImportedSheet, styles: &mut Vec<Style>) {
    let Some(usual) = styles.first().and_then(|usual| usual.color.clone()) else { return };
    let headings = CellRange { last_row: table.range.first_row, ..table.range };
    let own: HashMap<Position, usize> =
        sheet.styles.iter().copied().filter(|(at, _)| at.row == headings.last_row).collect();
    for at in headings.positions().filter(|_| !table.style.is_empty()) {
        let mut style = styles.get(own.get(&at).copied().unwrap_or(0)).cloned().unwrap_or_default();
        if style.color.take_if(|color| *color == usual).is_some() {
            sheet.styles.push((at, styles.len()));
            styles.push(style);
        }
    }
}

impl PartStyle {
    /// Returns the style of a cell within the table region that covers the given range.
    fn cell_style(&self, at: Position, range: CellRange) -> Style {
        let Borders { top, right, bottom, left } = self.style.borders.clone();
        let borders = Borders {
            top: top.filter(|_| at.row == range.first_row),
            left: left.filter(|_| at.col == range.first_col),
            bottom: if at.row == range.last_row { bottom } else { self.between_rows.clone() },
            right: if at.col == range.last_col { right } else { self.between_cols.clone() },
        };
        Style { borders, ..self.style.clone() }
    }
}
