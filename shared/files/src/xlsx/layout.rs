//! Reads a sheet's layout (styles, sizes, frozen panes and merged cells) and counts unsupported features.
//! Cell values are read separately.

use std::collections::BTreeSet;

use quick_xml::events::{BytesStart, Event};
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedDimension};
use rustidocs_sheet::grid::outline::Levels;
use rustidocs_sheet::{Axis, CellRange, Position};
use shared::limits::{
    FILE_MERGES_MAX, FROZEN_LINES_MAX, MERGED_CELLS_MAX, SHEET_CELLS_MAX, SHEET_COLS_MAX,
    SHEET_GROUP_LEVELS_MAX, SHEET_GROUPS_MAX, SHEET_ROWS_MAX,
};

use super::address::parse_ranges;
use super::unrecognized::{self, ElementCheck};
use super::{DIGIT_PIXELS, POINT_PIXELS, settings};
use crate::FileError;
use crate::arrays::ArrayFormulas;
use crate::element::{Element, TreeBuilder};
use crate::losses::{LossKind, Losses};
use crate::package::{Package, attribute, flag, number};

/// Maximum number of columns sharing one width. Some applications write a width for every unused column.
const EQUAL_COLUMNS_MAX: usize = 1_000;

/// Maximum height in points of a single-line row in the default font.
const PLAIN_POINTS_MAX: f64 = 17.0;

/// All of a sheet's data except the cell values.
#[derive(Default)]
pub(super) struct WorksheetLayout {
    /// Cells with their styles.
    pub(super) styles: Vec<(Position, usize)>,
    pub(super) lines: Vec<ImportedDimension>,
    /// Numbers of frozen rows and columns.
    pub(super) frozen: Position,
    pub(super) merges: Vec<CellRange>,
    /// The `conditionalFormatting` elements.
    pub(super) rules: Vec<Element>,
    /// The `dataValidation` elements.
    pub(super) validations: Vec<Element>,
    /// The elements named in [`settings::ELEMENTS`].
    pub(super) settings: Vec<Element>,
    pub(super) hides_grid: bool,
    /// The default column width, measured in characters.
    pub(super) usual_width: Option<f64>,
    /// Outline levels for rows and for columns.
    levels: [Levels; 2],
    pub(super) arrays: ArrayFormulas,
    /// The results of each what-if table, and the input cells for the values above and to the left of them.
    pub(super) data_tables: Vec<(CellRange, [Option<String>; 2])>,
    /// True if the current cell has metadata, which marks a dynamic array formula.
    is_dynamic: bool,
    /// The first cell in view.
    in_view: Position,
    /// Position to use for the next cell if it has no explicit address.
    next: Position,
    /// True if any row or column has a style, in which case unstyled cells must be marked explicitly.
    has_line_styles: bool,
}

/// Reads a worksheet part. Most of it is cells, so one pass collects everything else that an import needs.
pub(super) fn read(
    package: &mut Package<'_>,
    part: &str,
    losses: &mut Losses,
) -> Result<WorksheetLayout, FileError> {
    let mut layout = WorksheetLayout::default();
    let names = [&settings::ELEMENTS[..], &["conditionalFormatting", "dataValidation"]].concat();
    let mut trees = TreeBuilder::new(&names);
    let mut check = ElementCheck::default();
    unrecognized::report_parts(package, part, losses)?;
    package.visit_events(part, |event| {
        losses.add_if(LossKind::Unrecognized, check.is_unrecognized(&event));
        if let Event::Start(element) = &event {
            layout.read_element(element, losses)?;
        }
        if let Some(tree) = trees.push(&event)? {
            match tree.name() {
                "conditionalFormatting" => layout.rules.push(tree),
                "dataValidation" => layout.validations.push(tree),
                _ => layout.settings.push(tree),
            }
        }
        Ok(())
    })?;
    Ok(layout)
}

impl WorksheetLayout {
    fn read_element(&mut self, element: &BytesStart<'_>, losses: &mut Losses) -> Result<(), FileError> {
        match element.local_name().as_ref() {
            "c" => self.read_cell(element)?,
            "row" => self.read_row(element),
            "col" => self.read_columns(element),
            "f" if attribute(element, "t").as_deref() == Some("array") => {
                if let Some(range) = range(element) {
                    self.arrays.add(range, !self.is_dynamic)?;
                }
            }
            "f" if attribute(element, "t").as_deref() == Some("dataTable") => {
                let is_deleted = flag(element, "del1") || flag(element, "del2");
                let [first, second] = ["r1", "r2"]
                    .map(|name| attribute(element, name).filter(|_| !is_deleted).map(String::from));
                let inputs = match (flag(element, "dt2D"), flag(element, "dtr")) {
                    (true, _) => [first, second],
                    (_, true) => [first, None],
                    _ => [None, first],
                };
                self.data_tables.extend(range(element).zip(Some(inputs)));
            }
            "mergeCell" => {
                if self.merges.len() >= FILE_MERGES_MAX {
                    return Err(limit_exceeded_error("merged cells"));
                }
                match range(element) {
                    Some(range) if range.cell_count() > MERGED_CELLS_MAX => losses.add(LossKind::Merges, 1),
                    range => self.merges.extend(range),
                }
            }
            "sheetFormatPr" => self.usual_width = number(element, "defaultColWidth"),
            "sparkline" => losses.add(LossKind::Sparklines, 1),
            "brk" => losses.add(LossKind::PageDetails, 1),
            "printOptions" => {
                let options = ["horizontalCentered", "verticalCentered", "gridLines", "headings"];
                losses.add_if(LossKind::PageDetails, options.iter().any(|name| flag(element, name)));
            }
            "oleObject" => losses.add(LossKind::Objects, 1),
            "oddHeader" | "oddFooter" => losses.add(LossKind::Headers, 1),
            "sheetProtection" if flag(element, "sheet") => losses.add(LossKind::Protection, 1),
            "sheetView" => {
                let is_off = |name| matches!(attribute(element, name).as_deref(), Some("0" | "false"));
                self.hides_grid |= is_off("showGridLines");
                losses.add_if(LossKind::SheetDetails, is_off("showZeros") || flag(element, "rightToLeft"));
                let first = attribute(element, "topLeftCell").and_then(|name| Position::from_a1(&name));
                self.in_view = first.unwrap_or_default();
            }
            "pane" if attribute(element, "state").is_some_and(|state| state.starts_with("frozen")) => {
                losses.add_if(LossKind::FrozenPanes, !self.read_frozen_panes(element));
            }
            _ => {}
        }
        Ok(())
    }

    /// Reads the frozen rows and columns. Returns false if there are too many.
    fn read_frozen_panes(&mut self, pane: &BytesStart<'_>) -> bool {
        // xlsx counts frozen rows and columns from the first visible one. Also freeze the preceding rows and
        // columns, which would otherwise be unreachable.
        let end = |name: &str, first: usize| match number::<f64>(pane, name) {
            Some(count) if count >= 1.0 => first.saturating_add(count as usize),
            _ => 0,
        };
        let frozen = Position { row: end("ySplit", self.in_view.row), col: end("xSplit", self.in_view.col) };
        let is_possible = frozen.row <= FROZEN_LINES_MAX && frozen.col <= FROZEN_LINES_MAX;
        // Any other panes belong to per-user views.
        if is_possible && self.frozen == Position::default() {
            self.frozen = frozen;
        }
        is_possible
    }

    fn read_cell(&mut self, element: &BytesStart<'_>) -> Result<(), FileError> {
        if let Some(at) = attribute(element, "r").and_then(|name| Position::from_a1(&name)) {
            self.next = at;
        }
        self.is_dynamic = attribute(element, "cm").is_some();
        let style: usize = number(element, "s").unwrap_or(0);
        if style > 0 || self.has_line_styles {
            if self.styles.len() >= SHEET_CELLS_MAX {
                return Err(limit_exceeded_error("formatted cells"));
            }
            self.styles.push((self.next, style));
        }
        self.next.col += 1;
        Ok(())
    }

    fn read_row(&mut self, element: &BytesStart<'_>) {
        let following = self.next.row + usize::from(self.next.col > 0);
        let row = number::<usize>(element, "r").map_or(following, |row| row.saturating_sub(1));
        self.next = Position { row, col: 0 };
        self.group(element, Axis::Row, row, usize::from(row < SHEET_ROWS_MAX));
        // Applications also write the heights they computed for large fonts and multi-line text.
        let height = number::<f64>(element, "ht")
            .filter(|points| flag(element, "customHeight") || *points > PLAIN_POINTS_MAX);
        let style = number(element, "s").filter(|style| *style > 0 && flag(element, "customFormat"));
        self.add_dimensions(ImportedDimension {
            range: DimensionRange { axis: Axis::Row, at: row, count: usize::from(row < SHEET_ROWS_MAX) },
            size: height.map(|points| (points * POINT_PIXELS).round()),
            hidden: flag(element, "hidden"),
            style,
        });
    }

    fn read_columns(&mut self, element: &BytesStart<'_>) {
        let Some(first) = number::<usize>(element, "min").and_then(|min| min.checked_sub(1)) else { return };
        let end = number::<usize>(element, "max").unwrap_or(first + 1).min(SHEET_COLS_MAX);
        let count = end.saturating_sub(first);
        self.group(element, Axis::Col, first, count);
        let width = number::<f64>(element, "width").filter(|digits| {
            (flag(element, "customWidth") || digits * DIGIT_PIXELS > Axis::Col.default_size())
                && count <= EQUAL_COLUMNS_MAX
        });
        self.add_dimensions(ImportedDimension {
            range: DimensionRange { axis: Axis::Col, at: first, count },
            size: width.map(|digits| (digits * DIGIT_PIXELS).round()),
            hidden: flag(element, "hidden"),
            style: number(element, "style").filter(|style| *style > 0),
        });
    }

    fn group(&mut self, element: &BytesStart<'_>, axis: Axis, at: usize, count: usize) {
        let level = number::<usize>(element, "outlineLevel").unwrap_or(0).min(SHEET_GROUP_LEVELS_MAX);
        if level > 0 && count > 0 {
            self.levels[usize::from(axis == Axis::Col)].change(at..at + count, |_| level);
        }
    }

    /// Converts text that is centered across empty cells into merged cells. `across` lists the styles that
    /// use this alignment.
    pub(super) fn merge_centered(&mut self, across: &BTreeSet<usize>, cells: &[ImportedCell]) {
        let is_filled = |at: &Position| cells.binary_search_by_key(at, |cell| cell.at).is_ok();
        let centered: Vec<Position> =
            self.styles.iter().filter(|(_, style)| across.contains(style)).map(|(at, _)| *at).collect();
        let runs =
            centered.chunk_by(|at, next| *next == Position { col: at.col + 1, ..*at } && !is_filled(next));
        for run in runs.filter(|run| run.len() > 1 && is_filled(&run[0])) {
            let range = CellRange::between(run[0], run[run.len() - 1]);
            if self.merges.len() < FILE_MERGES_MAX && !self.merges.iter().any(|other| other.overlaps(&range))
            {
                self.merges.push(range);
            }
        }
    }

    /// Returns the row and column groups and whether each is collapsed. In xlsx, the rows or columns of a
    /// collapsed group are marked as hidden.
    pub(super) fn take_groups(&mut self, losses: &mut Losses) -> Vec<(DimensionRange, bool)> {
        let mut found = Vec::new();
        for (axis, levels) in [Axis::Row, Axis::Col].into_iter().zip(&self.levels) {
            let mut groups = levels.groups();
            losses.add(LossKind::Groups, groups.len().saturating_sub(SHEET_GROUPS_MAX));
            groups.truncate(SHEET_GROUPS_MAX);
            let mut hidden: Vec<&mut ImportedDimension> =
                self.lines.iter_mut().filter(|lines| lines.range.axis == axis && lines.hidden).collect();
            hidden.sort_by_key(|lines| lines.range.at);
            for lines in groups {
                let first = hidden.partition_point(|one| one.range.at < lines.start);
                let end = hidden.partition_point(|one| one.range.at < lines.end);
                let inside = &mut hidden[first..end];
                // Groups nested in a collapsed group are imported as expanded, because their rows or columns
                // have already been unhidden.
                let is_collapsed =
                    inside.iter().filter(|one| one.hidden).map(|one| one.range.count).sum::<usize>()
                        >= lines.len();
                if is_collapsed {
                    inside.iter_mut().for_each(|one| one.hidden = false);
                }
                found.push((DimensionRange { axis, at: lines.start, count: lines.len() }, is_collapsed));
            }
        }
        found
    }

    fn add_dimensions(&mut self, mut lines: ImportedDimension) {
        // Applications write a size of 0 for a hidden row or column.
        lines.size = lines.size.filter(|size| *size >= 1.0);
        self.has_line_styles |= lines.style.is_some();
        if lines.range.count > 0 && (lines.size.is_some() || lines.hidden || lines.style.is_some()) {
            self.lines.push(lines);
        }
    }
}

/// Parses the `ref` attribute, such as `A1:B2`.
pub(super) fn range(element: &BytesStart<'_>) -> Option<CellRange> {
    parse_ranges(&attribute(element, "ref")?).pop()
}

fn limit_exceeded_error(what: &str) -> FileError {
    FileError::TooLarge(format!("it has too many {what}"))
}
