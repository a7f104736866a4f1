//! `TEXT`, by the formatter of cells (`docs/decisions/text-asks-the-formatter.md`).
//!
//! The engine cannot call other code. But it tells the last link that `HYPERLINK` has made in a cell. So a
//! rewritten `TEXT` puts its arguments into a link, as a question, and goes on with a guess. The answer is
//! written into a sheet of the engine, at the row and column of the formula, which is then computed again.

use std::collections::HashMap;

use ironcalc_base::Model;
use ironcalc_base::types::{Cell, Link, SheetData};
use rustidocs_sheet::format::NumberFormat;
use rustidocs_sheet::{InputContext, Typed};

use super::dependency_graph::Address;
use super::stepwise::Stepwise;

// Unicode keeps these code points for the use inside programs.

/// Stands before a question. That has its number of columns, and its elements.
pub(super) const QUESTION: char = '\u{fdd0}';
/// Stands between a question and its answer.
pub(super) const ANSWER: char = '\u{fdd1}';
/// Stands between a value and its format, and between the columns of an answer.
pub(super) const BETWEEN: char = '\u{fdd2}';
/// Stands before each element of a question, and between the rows of an answer.
pub(super) const END: char = '\u{fdd3}';
/// The answer for a value that does not suit its format.
pub(super) const FAILED: char = '\u{fdd4}';

/// Most calculations of all formulas. Another one is needed if a guess was wrong.
const ROUNDS_MAX: usize = 8;

/// Rounds in which only the formulas that ask are computed one by one. Later all are, which ends long chains.
const SHORT_ROUNDS: usize = 2;

/// Computes all formulas, with answers in the sheet at position `sheet`. `is_random` tells the formulas that
/// never ask the same twice. They keep their guesses: the engine's text for a plain format, or an error.
pub(super) fn evaluate(model: &mut Model<'_>, sheet: u32, is_random: impl Fn(&Model<'_>, Address) -> bool) {
    let texts = model.workbook.shared_strings.len();
    let mut answers = Answers { sheet, places: HashMap::new() };
    for round in 0..ROUNDS_MAX {
        model.evaluate();
        let mut asked: Vec<_> = (0..sheet).flat_map(|sheet| questions(model, sheet)).collect();
        asked.retain(|(at, _)| !is_random(model, *at));
        if asked.is_empty() {
            break;
        }
        asked.iter().for_each(|(at, question)| answers.give(model, *at, question));
        let mut cells: Vec<Address> = asked.into_iter().map(|(at, _)| at).collect();
        if round >= SHORT_ROUNDS {
            cells = super::stepwise::formulas(model).filter(|at| !is_random(model, *at)).collect();
        }
        let (mut steps, mut is_changed) = (Stepwise::frozen(model), false);
        for at in cells {
            is_changed |= steps.compute(model, at);
            // Each call in a `LAMBDA` may ask. The limit for the time of a calculation ends this.
            while let Some((_, question)) = questions(model, at.0).next() {
                answers.give(model, at, &question);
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

/// Returns the last question of each formula of a sheet that has asked in the last calculation.
fn questions(model: &Model<'_>, sheet: u32) -> impl Iterator<Item = (Address, String)> + use<> {
    model.get_links_list(sheet).unwrap_or_default().into_iter().filter_map(move |cell| match cell.link {
        Link::External { target, .. } if target.starts_with(QUESTION) => {
            Some(((sheet, cell.row, cell.column), target))
        }
        _ => None,
    })
}

/// The answers of one calculation.
struct Answers {
    sheet: u32,
    /// For each row and column, the position of its answers among the texts of the model.
    places: HashMap<(i32, i32), usize>,
}

impl Answers {
    fn give(&mut self, model: &mut Model<'_>, (_, row, col): Address, question: &str) {
        let texts = &mut model.workbook.shared_strings;
        let place = *self.places.entry((row, col)).or_insert_with(|| {
            texts.push(QUESTION.to_string());
            texts.len() - 1
        });
        let question = question.trim_start_matches(QUESTION);
        texts[place].push_str(&format!("{question}{ANSWER}{}{QUESTION}", answer(question)));
        let cell = Cell::SharedString { si: place as i32, s: 0 };
        model.workbook.worksheets[self.sheet as usize].sheet_data.set_cell(row, col, cell);
    }
}

fn answer(question: &str) -> String {
    let mut elements = question.split(END).peekable();
    let cols = elements.next().and_then(|cols| cols.trim_end_matches(", ").parse().ok()).unwrap_or(1_usize);
    let mut texts = Vec::new();
    while let Some(element) = elements.next() {
        // The engine writes a comma between the elements of an array.
        let element = element.strip_suffix(", ").filter(|_| elements.peek().is_some()).unwrap_or(element);
        let text = element.split_once(BETWEEN).and_then(|(value, code)| formatted(value, code));
        texts.push(
            text.filter(|text| !text.contains([QUESTION, ANSWER, BETWEEN, END]))
                .unwrap_or_else(|| FAILED.to_string()),
        );
    }
    let rows = texts.chunks(cols.max(1)).map(|row| row.join(&BETWEEN.to_string()));
    rows.collect::<Vec<_>>().join(&END.to_string())
}

/// Returns a value in a format. A text that is a number or a date counts as that.
fn formatted(value: &str, code: &str) -> Option<String> {
    // All people see the same values, so their countries do not count.
    let context = InputContext::default();
    let format = NumberFormat::checked(code)?;
    let number = value.parse().ok().filter(|number: &f64| number.is_finite()).or_else(|| {
        if let Typed::Number(number, _) = Typed::parse(value, &context) { Some(number) } else { None }
    });
    match number {
        Some(number) => format.text_of(number, &context.locale),
        None => Some(format.show_text(value)),
    }
}
