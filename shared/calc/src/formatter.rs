//! Implements `TEXT` using the cell formatter (`docs/decisions/text-function-formatting.md`).
//!
//! The engine cannot call external code, but it does expose the last link that `HYPERLINK` created in a cell.
//! A rewritten `TEXT` call therefore encodes its arguments in a link, which acts as a request, and returns a
//! provisional result. The response is written to an internal sheet at the formula's row and column, and the
//! formula is recalculated.

use std::collections::HashMap;

use ironcalc_base::Model;
use ironcalc_base::types::{Cell, Link, SheetData};
use rustidocs_sheet::format::NumberFormat;
use rustidocs_sheet::{CellInput, InputContext};

use super::dependency_graph::Address;
use super::stepwise::StepwiseEvaluation;

// Unicode reserves these code points for internal use.

/// Marks the start of a request, which consists of a column count followed by the elements.
pub(super) const QUESTION: char = '\u{fdd0}';
/// Separates a request from its response.
pub(super) const ANSWER: char = '\u{fdd1}';
/// Separates a value from its format. Also used as the column separator in a response.
pub(super) const BETWEEN: char = '\u{fdd2}';
/// Precedes each request element, and separates response rows.
pub(super) const END: char = '\u{fdd3}';
/// The response for a value that is invalid for its format.
pub(super) const FAILED: char = '\u{fdd4}';

/// Maximum number of full recalculations. Each incorrect provisional result requires another recalculation.
const ROUNDS_MAX: usize = 8;

/// Number of rounds in which only the formulas that made a format request are calculated individually. Later
/// rounds calculate all formulas individually, which resolves long dependency chains.
const SHORT_ROUNDS: usize = 2;

/// Calculates all formulas, storing the responses in the sheet at index `sheet`. `is_random` identifies
/// formulas that never make the same request twice. These keep their provisional result, which is the
/// engine's own output for a simple format, or an error.
pub(super) fn evaluate(model: &mut Model<'_>, sheet: u32, is_random: impl Fn(&Model<'_>, Address) -> bool) {
    let texts = model.workbook.shared_strings.len();
    let mut answers = FormatResponses { sheet, places: HashMap::new() };
    for round in 0..ROUNDS_MAX {
        model.evaluate();
        let mut asked: Vec<_> = (0..sheet).flat_map(|sheet| format_requests(model, sheet)).collect();
        asked.retain(|(at, _)| !is_random(model, *at));
        if asked.is_empty() {
            break;
        }
        asked.iter().for_each(|(at, question)| answers.respond(model, *at, question));
        let mut cells: Vec<Address> = asked.into_iter().map(|(at, _)| at).collect();
        if round >= SHORT_ROUNDS {
            cells = super::stepwise::formulas(model).filter(|at| !is_random(model, *at)).collect();
        }
        let (mut steps, mut is_changed) = (StepwiseEvaluation::enter_frozen(model), false);
        for at in cells {
            is_changed |= steps.compute(model, at);
            // Each call in a `LAMBDA` can make a request. The calculation timeout bounds this loop.
            while let Some((_, question)) = format_requests(model, at.0).next() {
                answers.respond(model, at, &question);
                is_changed |= steps.compute(model, at);
            }
        }
        steps.leave(model);
        if !is_changed {
            break;
        }
    }
    model.workbook.worksheets[sheet as usize].sheet_data = SheetData::new();
    model.workbook.shared_strings.truncate(texts);
}

/// Returns the most recent format request of each formula on a sheet, for formulas that made a request in the
/// last calculation.
fn format_requests(model: &Model<'_>, sheet: u32) -> impl Iterator<Item = (Address, String)> + use<> {
    model.get_links_list(sheet).unwrap_or_default().into_iter().filter_map(move |cell| match cell.link {
        Link::External { target, .. } if target.starts_with(QUESTION) => {
            Some(((sheet, cell.row, cell.column), target))
        }
        _ => None,
    })
}

/// The responses to the format requests made during one calculation.
struct FormatResponses {
    sheet: u32,
    /// Maps a formula's row and column to the index of its responses in the model's string table.
    places: HashMap<(i32, i32), usize>,
}

impl FormatResponses {
    fn respond(&mut self, model: &mut Model<'_>, (_, row, col): Address, question: &str) {
        let texts = &mut model.workbook.shared_strings;
        let place = *self.places.entry((row, col)).or_insert_with(|| {
            texts.push(QUESTION.to_string());
            texts.len() - 1
        });
        let question = question.trim_start_matches(QUESTION);
        texts[place].push_str(&format!("{question}{ANSWER}{}{QUESTION}", build_response(question)));
        let cell = Cell::SharedString { si: place as i32, s: 0 };
        model.workbook.worksheets[self.sheet as usize].sheet_data.set_cell(row, col, cell);
    }
}

fn build_response(question: &str) -> String {
    let mut elements = question.split(END).peekable();
    let cols = elements.next().and_then(|cols| cols.trim_end_matches(", ").parse().ok()).unwrap_or(1_usize);
    let mut texts = Vec::new();
    while let Some(element) = elements.next() {
        // The engine writes a comma between the elements of an array.
        let element = element.strip_suffix(", ").filter(|_| elements.peek().is_some()).unwrap_or(element);
        let text = element.split_once(BETWEEN).and_then(|(value, code)| format_value(value, code));
        texts.push(
            text.filter(|text| !text.contains([QUESTION, ANSWER, BETWEEN, END]))
                .unwrap_or_else(|| FAILED.to_string()),
        );
    }
    let rows = texts.chunks(cols.max(1)).map(|row| row.join(&BETWEEN.to_string()));
    rows.collect::<Vec<_>>().join(&END.to_string())
}

/// Formats a value. A string that contains a number or date is formatted as that number or date.
fn format_value(value: &str, code: &str) -> Option<String> {
    // All users see the same values, so ignore their locales.
    let context = InputContext::default();
    let format = NumberFormat::try_parse(code)?;
    let number = value.parse().ok().filter(|number: &f64| number.is_finite()).or_else(|| {
        if let CellInput::Number(number, _) = CellInput::parse(value, &context) { Some(number) } else { None }
    });
    match number.filter(|_| !format.is_for_text()) {
        Some(number) => format.try_format(number, &context.locale),
        None => Some(format.format_text(value)),
    }
}
