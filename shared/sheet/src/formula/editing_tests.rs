//! Runs the test cases in `editing.tsv`. The web app must pass the same cases.

use super::convert::push_sheet_name;
use super::functions::{CaretContext, Function, context_at_caret};
use super::references::{expects_operand, reference_highlights, toggle_absolute};
use crate::data::names::is_valid_name;
use crate::grid::address::{cell_name, parse_cell};
use crate::{SheetDocument, Workbook};

#[test]
fn formula_editing_matches_shared_fixtures() {
    let mut document = SheetDocument::new(7).unwrap();
    for name in ["Q 1", "Bob's", "2026", "Año"] {
        document.add_sheet(Some(name)).unwrap();
    }
    for line in include_str!("editing.tsv").lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let [rule, input, expected] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        assert_eq!(apply(rule, input, document.workbook()).as_deref().unwrap_or("-"), expected, "{line}");
    }
}

fn apply(rule: &str, input: &str, workbook: &Workbook) -> Option<String> {
    match rule {
        "references" => reference_highlights(input, workbook, "s0")
            .into_iter()
            .map(|mark| format!("{} {}", &input[mark.text], mark.color))
            .reduce(|list, mark| format!("{list}, {mark}")),
        "f4" => toggle_absolute(&input.replace('|', ""), input.find('|').unwrap())
            .map(|(text, caret)| format!("{}|{}", &text[..caret], &text[caret..])),
        "help" => context_at_caret(input).map(|place| match place {
            CaretContext::Name { start, letters } => format!("name {letters} {start}"),
            CaretContext::Argument { function, number } => format!("argument {function} {number}"),
        }),
        "parameters" => {
            let function = Function::by_name(&input.to_lowercase())?;
            let index = |argument| function.parameter(argument).map_or("-".to_owned(), |at| at.to_string());
            Some([0, 1, 2, 3, 4, 5].map(index).join(" "))
        }
        "operand" => Some(expects_operand(input.split_once('|')?.0).to_string()),
        "name" => Some(is_valid_name(input).to_string()),
        "sheet" => {
            let mut prefix = String::new();
            push_sheet_name(&mut prefix, input);
            Some(prefix)
        }
        "cell" => parse_cell(input).map(|(row, col)| format!("{row} {col} {}", cell_name(row, col))),
        _ => panic!("unknown rule {rule}"),
    }
}
