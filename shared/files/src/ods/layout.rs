//! Everything in a sheet other than its values: styles, sizes, merged cells, notes, links and frozen panes.

use std::collections::{BTreeMap, HashMap};

use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::exchange::imported_workbook::{ImportedDimension, ImportedNote, ImportedSheet};
use rustidocs_sheet::style::is_link;
use rustidocs_sheet::{Axis, CellRange, Locale, Position, Style};
use shared::limits::{FILE_MERGES_MAX, FROZEN_LINES_MAX, MERGED_CELLS_MAX, NOTE_BYTES_MAX, SHEET_CELLS_MAX};

use super::styles::{Styles, parse_points};
use crate::FileError;
use crate::arrays::ArrayFormulas;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, number};
use crate::xlsx::{DIGIT_PIXELS, POINT_PIXELS, THEIR_DIGIT_PIXELS};

/// Maximum repeat count applied to a row or column. Longer runs are just padding up to the end of the sheet.
const REPEATED_MAX: usize = 200;

/// A sheet's layout and array formulas, without the cell contents.
type Layout = (ImportedSheet, ArrayFormulas);

struct Reader<'r> {
    named: Styles,
    styles: &'r mut Vec<Style>,
    /// Maps cell style names to their indexes.
    places: HashMap<String, usize>,
    losses: &'r mut Losses,
    layout: Layout,
    /// Each column's cell style name.
    columns: Vec<Option<String>>,
    row: usize,
}

/// Reads the layouts, keyed by sheet name, and adds their styles to `styles`.
pub(super) fn read(
    package: &mut Package<'_>,
    locale: &Locale,
    styles: &mut Vec<Style>,
    losses: &mut Losses,
) -> Result<BTreeMap<String, Layout>, FileError> {
    let named = Styles::read(package, locale)?;
    let mut reader = Reader {
        named,
        styles,
        places: HashMap::new(),
        losses,
        layout: Layout::default(),
        columns: Vec::new(),
        row: 0,
    };
    let (mut found, mut failure) = (BTreeMap::new(), Ok(()));
    // Parsing a whole table into one tree would use too much memory.
    package.visit_trees_within("content.xml", "table", &["table-column", "table-row"], |element| {
        match element.name() {
            "table" => {
                found.insert(reader.layout.0.name.clone(), std::mem::take(&mut reader.layout));
                reader.begin_sheet(&element);
            }
            "table-column" => reader.read_columns(&element),
            _ => failure = std::mem::replace(&mut failure, Ok(())).and_then(|()| reader.read_rows(&element)),
        }
    })?;
    failure?;
    found.insert(reader.layout.0.name.clone(), reader.layout);
    package.visit_trees("settings.xml", &["config-item-map-named"], |all| {
        for entry in &all.children {
            let Some((sheet, _)) = entry.attribute("name").and_then(|name| found.get_mut(&name)) else {
                continue;
            };
            let item =
                |name: &str| entry.children.iter().find(|it| it.has("name", name)).map(|it| it.text.trim());
            // Mode 2 means frozen panes.
            let frozen = |side: &str| {
                item(&format!("{side}SplitPosition"))
                    .filter(|_| item(&format!("{side}SplitMode")) == Some("2"))?
                    .parse::<usize>()
                    .ok()
            };
            let [row, col] = ["Vertical", "Horizontal"].map(|side| frozen(side).unwrap_or(0));
            losses.add_if(LossKind::FrozenPanes, row.max(col) > FROZEN_LINES_MAX);
            sheet.frozen =
                if row.max(col) > FROZEN_LINES_MAX { Position::default() } else { Position { row, col } };
            sheet.properties.hides_grid = item("ShowGrid") == Some("false");
        }
    })?;
    Ok(found)
}

impl Reader<'_> {
    fn begin_sheet(&mut self, table: &Element) {
        (self.layout.0.name, self.columns, self.row) =
            (table.attribute("name").unwrap_or_default(), Vec::new(), 0);
        self.layout.0.properties.tab_color = self.named.property(table, "tab-color");
        self.layout.0.properties.page = self.named.page_setup(table, self.losses).unwrap_or_default();
    }

    fn read_columns(&mut self, column: &Element) {
        let at = self.columns.len();
        let count = repeat_count(column, "number-columns-repeated").min(Axis::Col.count() - at);
        self.columns.resize(at + count, column.attribute("default-cell-style-name"));
        let width = self.named.property(column, "column-width").and_then(|width| parse_points(&width));
        let size = width.map(|points| (points * 96.0 / 72.0 / THEIR_DIGIT_PIXELS * DIGIT_PIXELS).round());
        self.add_dimensions(
            column,
            DimensionRange { axis: Axis::Col, at, count },
            size.filter(|size| (size / Axis::Col.default_size() - 1.0).abs() > 0.08),
        );
    }

    fn read_rows(&mut self, row: &Element) -> Result<(), FileError> {
        let first = self.row;
        let count = repeat_count(row, "number-rows-repeated").min(Axis::Row.count().saturating_sub(first));
        self.row += count;
        let is_found = self.named.property(row, "use-optimal-row-height").is_some_and(|it| it == "true");
        let height = self
            .named
            .property(row, "row-height")
            .and_then(|height| parse_points(&height))
            .filter(|points| !is_found || *points > 17.0);
        self.add_dimensions(
            row,
            DimensionRange { axis: Axis::Row, at: first, count },
            height.map(|points| (points * POINT_PIXELS).round()),
        );
        let mut col = 0;
        for cell in row.children.iter().filter(|_| count > 0) {
            let at = Position { row: first, col };
            let cols = repeat_count(cell, "number-columns-repeated").min(Axis::Col.count() - col);
            col += cols;
            if cols == 0 {
                break;
            }
            let is_filled = !cell.children.is_empty();
            for row in
                (first..first + count).filter(|_| is_filled || count <= REPEATED_MAX && cols <= REPEATED_MAX)
            {
                for col in at.col..at.col + cols {
                    self.read_style(cell, Position { row, col })?;
                }
            }
            self.read_cell(cell, at)?;
        }
        Ok(())
    }

    fn read_style(&mut self, cell: &Element, at: Position) -> Result<(), FileError> {
        let name =
            cell.attribute("style-name").or_else(|| self.columns.get(at.col)?.clone()).unwrap_or_default();
        let mut place = *self.places.entry(name).or_insert_with_key(|name| {
            self.styles.push(self.named.cell_style(name));
            self.styles.len() - 1
        });
        let lines = cell.children.iter().filter(|it| it.name() == "p");
        if let Some(link) =
            lines.flat_map(|line| line.find_all("a")).next().and_then(|link| link.attribute("href"))
        {
            let link = if link.starts_with('#') { link.replacen('.', "!", 1) } else { link };
            self.losses.add_if(LossKind::Links, !is_link(&link));
            self.styles
                .push(Style { link: Some(link).filter(|link| is_link(link)), ..self.styles[place].clone() });
            place = self.styles.len() - 1;
        }
        let style = &self.styles[place];
        // An empty cell has no text to style.
        if !cell.children.is_empty() && *style != Style::default()
            || style.fill.is_some()
            || style.borders != Default::default()
        {
            self.layout.0.styles.push((at, place));
        }
        if self.layout.0.styles.len() > SHEET_CELLS_MAX {
            return Err(FileError::TooLarge("it has too many formatted cells".to_owned()));
        }
        Ok(())
    }

    fn read_cell(&mut self, cell: &Element, at: Position) -> Result<(), FileError> {
        let (sheet, arrays) = &mut self.layout;
        let has_spans = cell.children.iter().any(|line| line.child("span").is_some());
        self.losses.add_if(LossKind::RichTexts, has_spans);
        let span = |rows, cols| {
            let last =
                |first: usize, name, axis: Axis| (first + repeat_count(cell, name)).min(axis.count()) - 1;
            CellRange::between(
                at,
                Position { row: last(at.row, rows, Axis::Row), col: last(at.col, cols, Axis::Col) },
            )
        };
        if cell.attribute("number-matrix-rows-spanned").is_some() {
            arrays.add(span("number-matrix-rows-spanned", "number-matrix-columns-spanned"), true)?;
        }
        match span("number-rows-spanned", "number-columns-spanned") {
            merged if merged.cell_count() > MERGED_CELLS_MAX || sheet.merges.len() >= FILE_MERGES_MAX => {
                self.losses.add_if(LossKind::Merges, merged.cell_count() > 1)
            }
            merged => sheet.merges.extend((merged.cell_count() > 1).then_some(merged)),
        }
        if let Some(note) = cell.child("annotation") {
            let lines: Vec<String> = note
                .find_all("p")
                .into_iter()
                .map(|line| line.text.clone() + &line.joined_text("span"))
                .collect();
            let text = lines.join("\n");
            self.losses.add_if(LossKind::LongTexts, text.len() > NOTE_BYTES_MAX);
            sheet.notes.push(ImportedNote {
                at,
                author: note.joined_text("creator"),
                text: text[..text.floor_char_boundary(NOTE_BYTES_MAX)].to_owned(),
            });
        }
        Ok(())
    }

    fn add_dimensions(&mut self, lines: &Element, range: DimensionRange, size: Option<f64>) {
        let hidden = lines.attribute("visibility").is_some_and(|it| it != "visible");
        let size = size.filter(|size| *size >= 1.0 && range.count <= REPEATED_MAX);
        if range.count > 0 && (size.is_some() || hidden && range.at + range.count < range.axis.count()) {
            self.layout.0.lines.push(ImportedDimension { range, size, hidden, style: None });
        }
    }
}

fn repeat_count(element: &Element, name: &str) -> usize {
    number(&element.start, name).unwrap_or(1).clamp(1, Axis::Row.count())
}
