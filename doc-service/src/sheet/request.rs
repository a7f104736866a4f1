//! Messages from a browser, see [`super`].

use rustidocs_sheet::action::{Action, FontStyle, LineRange};
use rustidocs_sheet::rules::{Rule, Test};
use rustidocs_sheet::search::{Query, Replacement};
use rustidocs_sheet::selection::Direction;
use rustidocs_sheet::{
    Axis, ChartAction, EditError, Position, Selection, Sheet, Style, StyleChange, Workbook,
};
use serde::Deserialize;
use shared::limits::{SHEET_ACTION_CELLS_MAX, SHEET_ACTION_LINES_MAX};

use super::bounds::{check_replacement, check_style, filled};
use super::charts;
use super::tables::TableRequest;

/// A message with its number.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct Numbered {
    /// Number of an action. Others have none.
    #[serde(default)]
    pub n: u64,
    /// The message.
    #[serde(flatten)]
    pub request: Request,
}

/// One message.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(missing_docs, reason = "the module docs of `sheet` have the table of messages")]
pub enum Request {
    Person {
        name: String,
        color: Option<String>,
        locale: Option<String>,
        year: Option<i32>,
        #[serde(default)]
        dark: bool,
    },
    Look {
        sheet: String,
        rows: [usize; 2],
        cols: [usize; 2],
    },
    Select {
        sheet: String,
        area: Area,
    },
    Jump {
        way: Way,
        #[serde(default)]
        extend: bool,
    },
    Find {
        #[serde(flatten)]
        query: Query,
        #[serde(default)]
        back: bool,
        #[serde(default)]
        here: bool,
    },
    Replace {
        sheet: String,
        #[serde(flatten)]
        query: Query,
        with: String,
        at: Option<Cell>,
    },
    Go {
        name: String,
    },
    Note {
        sheet: String,
        at: Cell,
        text: String,
    },
    DeleteNotes {
        sheet: String,
        area: Area,
    },
    Choices {
        sheet: String,
        area: Area,
        source: String,
        #[serde(default)]
        strict: bool,
    },
    NameCells {
        sheet: String,
        area: Area,
        name: String,
    },
    DefineName {
        sheet: String,
        name: String,
        formula: String,
    },
    Type {
        sheet: String,
        at: Cell,
        text: String,
    },
    Clear {
        sheet: String,
        area: Area,
    },
    Bold {
        sheet: String,
        area: Area,
    },
    Italic {
        sheet: String,
        area: Area,
    },
    Underline {
        sheet: String,
        area: Area,
    },
    Strike {
        sheet: String,
        area: Area,
    },
    Format {
        sheet: String,
        area: Area,
        change: StyleChange,
    },
    Merge {
        sheet: String,
        area: Area,
    },
    Unmerge {
        sheet: String,
        area: Area,
    },
    AddRule {
        sheet: String,
        area: Area,
        test: Test,
        values: Vec<String>,
        style: Box<Style>,
    },
    RemoveRule {
        sheet: String,
        rule: String,
    },
    Fill {
        sheet: String,
        area: Area,
        axis: Lines,
    },
    Insert {
        sheet: String,
        area: Area,
        axis: Lines,
    },
    Delete {
        sheet: String,
        area: Area,
        axis: Lines,
    },
    Hide {
        sheet: String,
        area: Area,
        axis: Lines,
    },
    Show {
        sheet: String,
        area: Area,
        axis: Lines,
    },
    Resize {
        sheet: String,
        area: Area,
        axis: Lines,
        pixels: f64,
    },
    AddSheet,
    RenameSheet {
        sheet: String,
        name: String,
    },
    DeleteSheet {
        sheet: String,
    },
    InsertChart {
        sheet: String,
        area: Area,
    },
    ChangeChart {
        sheet: String,
        chart: String,
        #[serde(flatten)]
        change: charts::Change,
    },
    DeleteChart {
        sheet: String,
        chart: String,
    },
    Undo,
    Redo,
    Copy {
        sheet: String,
        area: Area,
        #[serde(default)]
        cut: bool,
        #[serde(default)]
        print: bool,
    },
    Paste {
        sheet: String,
        area: Area,
        text: String,
        html: Option<String>,
    },
    Table(TableRequest),
    Sync {
        mark: u64,
    },
}

/// A cell: its row and its column.
pub type Cell = [Line; 2];

/// Two opposite corners, the active one first.
pub type Area = [Cell; 2];

/// A row or column.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(untagged)]
pub enum Line {
    /// Its id.
    Id(String),
    /// Its position, from 0.
    At(usize),
}

/// Rows or columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Lines {
    /// Rows.
    Rows,
    /// Columns.
    Cols,
}

/// Direction of an arrow key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the names say it")]
pub enum Way {
    Up,
    Down,
    Left,
    Right,
}

/// Reason why a request is refused. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The edit is not possible.
    #[error(transparent)]
    Edit(#[from] EditError),
    /// Somebody deleted the row, column or sheet.
    #[error("somebody deleted this cell")]
    Gone,
    /// No cell and no name is called so.
    #[error("there is no such cell")]
    NoCell,
    /// The cell takes only what is in its list.
    #[error("the cell takes only what is in its list")]
    NotListed,
    /// The text is not in the list of the cell. It was entered all the same.
    #[error("the text is not in the list of the cell, but was entered")]
    Unlisted,
    /// The person may only read.
    #[error("this document is read-only for you")]
    ReadOnly,
    /// There is no table around the selected cells.
    #[error("there is no table here")]
    NoTable,
    /// The limit of a condition is no number and no date.
    #[error("this is no number and no date")]
    NoNumber,
    /// The values of formulas did not come in time.
    #[error("formulas are still being computed: try again in a moment")]
    Computing,
    /// The document has no room.
    #[error("the document is full")]
    Full,
    /// The message is not understood. The text says why.
    #[error("the message is not understood: {0}")]
    Bad(String),
}

impl Refusal {
    /// Word for the reason, by which a browser finds its own sentence.
    pub fn code(&self) -> &'static str {
        match self {
            Refusal::Edit(EditError::NoSheet | EditError::Moved) | Refusal::Gone => "gone",
            Refusal::Edit(EditError::NoChart) => "no_chart",
            Refusal::Edit(EditError::Beyond) => "beyond",
            Refusal::Edit(EditError::Last) => "last",
            Refusal::Edit(EditError::Name) => "name",
            Refusal::Edit(EditError::TooLarge) => "too_large",
            Refusal::Edit(EditError::Merged) => "merged",
            Refusal::Edit(EditError::Filtered) => "filtered",
            Refusal::Edit(EditError::CopyAgain) => "copy_again",
            Refusal::Edit(EditError::Formula(_)) => "formula",
            Refusal::Edit(EditError::Condition) => "condition",
            Refusal::Edit(EditError::Broken(_)) => "broken",
            Refusal::NoCell => "no_cell",
            Refusal::NotListed => "not_listed",
            Refusal::Unlisted => "unlisted",
            Refusal::NoTable => "no_table",
            Refusal::NoNumber => "no_number",
            Refusal::Computing => "computing",
            Refusal::ReadOnly => "read_only",
            Refusal::Full => "full",
            Refusal::Bad(_) => "bad",
        }
    }
}

impl Way {
    /// The direction in the sheet.
    pub fn direction(self) -> Direction {
        match self {
            Way::Up => Direction::Up,
            Way::Down => Direction::Down,
            Way::Left => Direction::Left,
            Way::Right => Direction::Right,
        }
    }
}

impl Lines {
    pub(super) fn axis(self) -> Axis {
        match self {
            Lines::Rows => Axis::Row,
            Lines::Cols => Axis::Col,
        }
    }
}

impl Line {
    pub(super) fn position(&self, sheet: &Sheet, axis: Axis) -> Option<usize> {
        let lines = sheet.lines(axis);
        match self {
            Line::Id(id) => lines.position(lines.line(id)?),
            Line::At(position) => (*position < lines.len()).then_some(*position),
        }
    }
}

/// Returns the current position of a cell.
pub fn position(sheet: &Sheet, [row, col]: &Cell) -> Result<Position, Refusal> {
    let row = row.position(sheet, Axis::Row).ok_or(Refusal::Gone)?;
    let col = col.position(sheet, Axis::Col).ok_or(Refusal::Gone)?;
    Ok(Position { row, col })
}

/// Returns the current positions of the corners of an area.
pub fn selection(sheet: &Sheet, [active, extent]: &Area) -> Result<Selection, Refusal> {
    Ok(Selection { active: position(sheet, active)?, extent: position(sheet, extent)? })
}

/// Returns a sheet that must exist.
pub fn sheet<'a>(workbook: &'a Workbook, id: &str) -> Result<&'a Sheet, Refusal> {
    workbook.sheet(id).ok_or(Refusal::Gone)
}

impl Request {
    /// Returns true if the outcome depends on the values of formulas.
    pub(super) fn needs_values(&self) -> bool {
        match self {
            Request::Table(asked) => asked.needs_values(),
            other => matches!(other, Request::Copy { .. }),
        }
    }

    /// Returns the action on cells, lines or sheets that this message asks for, with the id of its sheet.
    /// `None` if it asks for something else.
    pub fn action(self, workbook: &Workbook) -> Result<Option<(String, Action)>, Refusal> {
        let selected = |id: &str, area: &Area| selection(sheet(workbook, id)?, area);
        let lines = |id: &str, area: &Area, axis: Lines| {
            let lines = LineRange::selected(axis.axis(), &selected(id, area)?);
            let fits = lines.count <= SHEET_ACTION_LINES_MAX;
            if fits { Ok(lines) } else { Err(Refusal::Edit(EditError::TooLarge)) }
        };
        Ok(Some(match self {
            Request::Type { sheet: id, at, text } => {
                let at = position(sheet(workbook, &id)?, &at)?;
                (id, Action::Type(at, text))
            }
            Request::Clear { sheet, area } => {
                let area = selected(&sheet, &area)?.area();
                (sheet, Action::Clear(area))
            }
            Request::Bold { sheet, area } => {
                let selection = styled(selected(&sheet, &area)?)?;
                (sheet, Action::Toggle(selection, FontStyle::Bold))
            }
            Request::Italic { sheet, area } => {
                let selection = styled(selected(&sheet, &area)?)?;
                (sheet, Action::Toggle(selection, FontStyle::Italic))
            }
            Request::Underline { sheet, area } => {
                let selection = styled(selected(&sheet, &area)?)?;
                (sheet, Action::Toggle(selection, FontStyle::Underline))
            }
            Request::Strike { sheet, area } => {
                let selection = styled(selected(&sheet, &area)?)?;
                (sheet, Action::Toggle(selection, FontStyle::Strike))
            }
            Request::Format { sheet, area, change } => {
                check_style(&change)?;
                let area = styled(selected(&sheet, &area)?)?.area();
                (sheet, Action::Format(area, change))
            }
            Request::Merge { sheet, area } => {
                let area = styled(selected(&sheet, &area)?)?.area();
                (sheet, Action::Merge(area))
            }
            Request::Unmerge { sheet, area } => {
                let area = selected(&sheet, &area)?.area();
                (sheet, Action::Unmerge(area))
            }
            Request::AddRule { sheet, area, test, values, style } => {
                let area = selected(&sheet, &area)?.area();
                let values: Vec<&str> = values.iter().map(String::as_str).collect();
                let rule = Rule::typed(test, &values, *style, workbook.input_context());
                (sheet, Action::AddRule(area, Box::new(rule.ok_or(EditError::Condition)?)))
            }
            Request::RemoveRule { sheet, rule } => (sheet, Action::RemoveRule(rule)),
            Request::Fill { sheet: id, area, axis } => {
                let here = sheet(workbook, &id)?;
                let area = selection(here, &area)?.area();
                let (row, col) = here.used();
                if filled(area, Position { row, col }).cells() > SHEET_ACTION_CELLS_MAX {
                    return Err(Refusal::Edit(EditError::TooLarge));
                }
                (id, Action::Fill(area, axis.axis()))
            }
            Request::Insert { sheet, area, axis } => {
                let lines = lines(&sheet, &area, axis)?;
                (sheet, Action::Insert(lines))
            }
            Request::Delete { sheet, area, axis } => {
                let lines = lines(&sheet, &area, axis)?;
                (sheet, Action::Delete(lines))
            }
            Request::Hide { sheet, area, axis } => {
                let lines = lines(&sheet, &area, axis)?;
                (sheet, Action::Hide(lines))
            }
            Request::Show { sheet, area, axis } => {
                let lines = lines(&sheet, &area, axis)?;
                (sheet, Action::Show(lines))
            }
            Request::Resize { sheet, area, axis, pixels } => {
                let lines = lines(&sheet, &area, axis)?;
                (sheet, Action::Resize(lines, pixels))
            }
            Request::Replace { sheet: id, query, with, at } => {
                let here = sheet(workbook, &id)?;
                let only = at.map(|at| position(here, &at)).transpose()?;
                check_replacement(&query.text, &with)?;
                let cells_max = SHEET_ACTION_CELLS_MAX;
                (id, Action::Replace(Replacement { query, with, only, cells_max }))
            }
            Request::NameCells { sheet, area, name } => {
                let area = selected(&sheet, &area)?.area();
                // A browser does not know all names. Formulas must not get other cells by accident.
                let lower = name.to_lowercase();
                if workbook.names().any(|(known, _)| known.to_lowercase() == lower) {
                    return Err(Refusal::Edit(EditError::Name));
                }
                (sheet, Action::NameCells(area, name))
            }
            Request::DefineName { sheet, name, formula } => (sheet, Action::DefineName(name, formula)),
            Request::Note { sheet: id, at, text } => {
                let at = position(sheet(workbook, &id)?, &at)?;
                // The name of the person is added by `Live::act`.
                (id, Action::Note(at, String::new(), text))
            }
            Request::DeleteNotes { sheet, area } => {
                let area = selected(&sheet, &area)?.area();
                (sheet, Action::DeleteNotes(area))
            }
            Request::Choices { sheet, area, source, strict } => {
                let area = selected(&sheet, &area)?.area();
                (sheet, Action::Choices(area, source, strict))
            }
            Request::AddSheet => (String::new(), Action::AddSheet),
            Request::RenameSheet { sheet, name } => (sheet, Action::RenameSheet(name)),
            Request::DeleteSheet { sheet } => (sheet, Action::DeleteSheet),
            Request::InsertChart { sheet, area } => {
                let area = selected(&sheet, &area)?.area();
                (sheet, Action::Chart(ChartAction::Insert(area)))
            }
            Request::ChangeChart { sheet: id, chart, change } => {
                let action = change.action(sheet(workbook, &id)?, chart)?;
                (id, Action::Chart(action))
            }
            Request::DeleteChart { sheet, chart } => (sheet, Action::Chart(ChartAction::Delete(chart))),
            _ => return Ok(None),
        }))
    }
}

/// Refuses to style more single cells than one action may change. Whole rows and columns have one style.
fn styled(selection: Selection) -> Result<Selection, Refusal> {
    let area = selection.area();
    let is_whole = area.rows() == Axis::Row.lines() || area.cols() == Axis::Col.lines();
    let lines = if area.rows() == Axis::Row.lines() { area.cols() } else { area.rows() };
    let changed = if is_whole { lines } else { area.cells() };
    let is_all = area.cells() == Axis::Row.lines() * Axis::Col.lines();
    if is_all || changed <= SHEET_ACTION_CELLS_MAX {
        Ok(selection)
    } else {
        Err(Refusal::Edit(EditError::TooLarge))
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::genesis::FIRST_SHEET;
    use rustidocs_sheet::style::{Border, BorderLine};
    use rustidocs_sheet::{SheetDocument, Sides};

    use super::*;

    fn action(json: &str, document: &SheetDocument) -> Result<Option<(String, Action)>, Refusal> {
        serde_json::from_str::<Numbered>(json).unwrap().request.action(document.workbook())
    }

    #[test]
    fn a_cell_is_found_where_it_stands_now() {
        let mut document = SheetDocument::new(7).unwrap();
        // Lines that are inserted before nothing change nothing.
        document.type_into(FIRST_SHEET, Position { row: 9, col: 0 }, "below").unwrap();
        let typed = r#"{"n":3,"do":"type","sheet":"s0","at":["r1",2],"text":"x"}"#;
        let at = |row| Ok(Some(("s0".to_owned(), Action::Type(Position { row, col: 2 }, "x".into()))));
        assert_eq!(action(typed, &document), at(1));
        document.insert_lines(FIRST_SHEET, Axis::Row, 0, 3).unwrap();
        assert_eq!(action(typed, &document), at(4));
        document.delete_lines(FIRST_SHEET, Axis::Row, 4, 1).unwrap();
        assert_eq!(action(typed, &document), Err(Refusal::Gone));
    }

    #[test]
    fn a_change_of_the_look_is_a_small_message() {
        let document = SheetDocument::new(7).unwrap();
        let line = Border { line: BorderLine::Double, color: None };
        for (change, means) in [
            (r##"{"fill":"#fbd3d3"}"##, StyleChange::Fill(Some("#fbd3d3".into()))),
            (r#"{"align":null}"#, StyleChange::Align(None)),
            (r#"{"borders":["outer",{"k":"double"}]}"#, StyleChange::Borders(Sides::Outer, Some(line))),
            (r#""clear""#, StyleChange::Clear),
        ] {
            let json = format!(r#"{{"do":"format","sheet":"s0","area":[[0,0],[0,0]],"change":{change}}}"#);
            let cell = rustidocs_sheet::Area::cell(Position::default());
            assert_eq!(action(&json, &document), Ok(Some(("s0".into(), Action::Format(cell, means)))));
        }
    }

    #[test]
    fn an_action_that_would_hold_up_others_is_refused() {
        let document = SheetDocument::new(7).unwrap();
        for (what, fits) in [
            (r#""do":"insert","area":[[0,0],[9999,0]],"axis":"rows""#, true),
            (r#""do":"insert","area":[[0,0],[10000,0]],"axis":"rows""#, false),
            (r#""do":"bold","area":[[0,0],[99999,0]]"#, true),
            (r#""do":"bold","area":[[0,0],[99999,1]]"#, false),
            (r#""do":"bold","area":[[0,0],[1048575,1]]"#, true),
            (r#""do":"bold","area":[[0,0],[1048575,16383]]"#, true),
            (r#""do":"bold","area":[[0,0],[1048576,1]]"#, false),
            (r#""do":"fill","area":[[0,0],[9999,9]],"axis":"rows""#, true),
            (r#""do":"fill","area":[[0,0],[9999,10]],"axis":"rows""#, false),
        ] {
            let json = format!(r#"{{"sheet":"s0",{what}}}"#);
            assert_eq!(action(&json, &document).is_ok(), fits, "{json}");
        }
    }
}
