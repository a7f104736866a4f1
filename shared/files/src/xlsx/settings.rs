//! Import and export of sheet settings and cell hyperlinks.

use std::collections::HashMap;

use rust_xlsxwriter::{Url, Worksheet, XlsxError};
use rustidocs_sheet::exchange::imported_workbook::ImportedSheet;
use rustidocs_sheet::style::is_link;
use rustidocs_sheet::{CellRange, Position, Style};

use super::address::corners;
use super::layout::range;
use super::theme::Theme;
use super::{filters, styles};
use crate::FileError;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, flag, number};

/// The sheet elements this module reads. Per-user views are listed so that their own settings are ignored.
pub(super) const ELEMENTS: [&str; 7] =
    ["tabColor", "pageSetUpPr", "pageMargins", "pageSetup", "hyperlink", "autoFilter", "customSheetViews"];

/// Maximum number of hyperlinks per sheet, matching Excel's limit.
const LINKS_MAX: usize = 65_530;

/// Default margins in inches.
const USUAL_MARGINS: [f64; 4] = [0.7, 0.7, 0.75, 0.75];

/// Reads a worksheet part's settings, filter and links. A link adds a style to `styles`.
pub(super) fn read(
    package: &mut Package<'_>,
    part: &str,
    elements: &[Element],
    theme: &Theme,
    sheet: &mut ImportedSheet,
    styles: &mut Vec<Style>,
    losses: &mut Losses,
) -> Result<(), FileError> {
    let relations = package.relationships(part)?;
    let addresses: HashMap<&str, &str> = relations.iter().map(|it| (&*it.id, &*it.address)).collect();
    let mut links = Vec::new();
    for element in elements {
        let (page, start) = (&mut sheet.properties.page, &element.start);
        match element.name() {
            "tabColor" => sheet.properties.tab_color = theme.cell_color(element),
            "pageSetUpPr" => page.fit = flag(start, "fitToPage").then_some([1, 1]),
            "pageMargins" => {
                let margins = ["left", "right", "top", "bottom"]
                    .map(|side| number(start, side).filter(|it: &f64| it.is_finite()).unwrap_or(0.7));
                page.margins = Some(margins).filter(|margins| *margins != USUAL_MARGINS);
            }
            "pageSetup" => {
                page.landscape = element.has("orientation", "landscape");
                page.paper = number(start, "paperSize").unwrap_or(0);
                page.scale = number(start, "scale").filter(|scale| *scale != 100 && page.fit.is_none());
                page.fit = page
                    .fit
                    .map(|_| ["fitToWidth", "fitToHeight"].map(|name| number(start, name).unwrap_or(1)));
            }
            "hyperlink" => links.push((range(start), target(element, &addresses))),
            "autoFilter" => filters::read(element, sheet, losses),
            _ => {}
        }
    }
    let own: HashMap<Position, usize> = sheet.styles.iter().filter(|_| !links.is_empty()).copied().collect();
    let mut room = LINKS_MAX;
    for (cells, link) in links {
        let Some(cells) = cells.filter(|cells| is_link(&link) && cells.cell_count() <= room) else {
            losses.add(LossKind::Links, 1);
            continue;
        };
        room -= cells.cell_count();
        for at in cells.positions() {
            let style = styles.get(own.get(&at).copied().unwrap_or(0)).cloned().unwrap_or_default();
            sheet.styles.push((at, styles.len()));
            styles.push(Style { link: Some(link.clone()), ..style });
        }
    }
    Ok(())
}

fn target(link: &Element, addresses: &HashMap<&str, &str>) -> String {
    let address = link.attribute("id").and_then(|id| addresses.get(&*id).copied()).unwrap_or_default();
    link.attribute("location").map_or_else(|| address.to_owned(), |place| format!("{address}#{place}"))
}

/// Writes a sheet's settings and links. Called before the cells are written. `printed` contains the print
/// area and the rows to repeat at the top of each page.
pub(super) fn write(
    out: &mut Worksheet,
    sheet: &ImportedSheet,
    styles: &[Style],
    [area, titles]: [Option<CellRange>; 2],
    losses: &mut Losses,
) -> Result<(), XlsxError> {
    let (properties, page) = (&sheet.properties, sheet.properties.page);
    out.set_hidden(properties.hidden).set_screen_gridlines(!properties.hides_grid).set_paper_size(page.paper);
    if let Some(color) = properties.tab_color.as_deref().and_then(styles::rgb) {
        out.set_tab_color(color);
    }
    if page.landscape {
        out.set_landscape();
    }
    if let Some([left, right, top, bottom]) = page.margins {
        out.set_margins(left, right, top, bottom, -1.0, -1.0);
    }
    match (page.fit, page.scale) {
        (Some([across, down]), _) => out.set_print_fit_to_pages(across, down),
        (None, Some(scale)) => out.set_print_scale(scale.clamp(10, 400)),
        (None, None) => &mut *out,
    };
    if let Some((first_row, first_col, last_row, last_col)) = area.map(corners) {
        out.set_print_area(first_row, first_col, last_row, last_col)?;
    }
    if let Some((first_row, _, last_row, _)) = titles.map(corners) {
        out.set_repeat_rows(first_row, last_row)?;
    }
    for (at, link) in
        sheet.styles.iter().filter_map(|(at, style)| Some((at, styles.get(*style)?.link.as_deref()?)))
    {
        let address =
            link.strip_prefix('#').map_or_else(|| link.to_owned(), |place| format!("internal:{place}"));
        let (row, col) = (at.row as u32, at.col as u16);
        losses.add_if(LossKind::Links, !is_link(link) || out.write_url(row, col, Url::new(address)).is_err());
        // Clearing the cell preserves the link. The cell's content is written later.
        out.clear_cell(row, col);
    }
    Ok(())
}
