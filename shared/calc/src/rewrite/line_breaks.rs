//! Lets wildcards match line breaks. In the engine, `*` and `?` match everything except a line feed, so line
//! feeds are swapped with vertical tabs as text enters and leaves it. Both are white space and control
//! characters, so only a few functions can tell them apart.

use std::borrow::Cow;

use ironcalc_base::expressions::parser::Node;
use rustidocs_sheet::formula::functions::{ParameterKind, parameter};

use super::{RewriteResult, Rewriter};

/// The replacements that swap the two characters, by way of a Unicode noncharacter.
const STEPS: [[&str; 2]; 3] = [["\n", "\u{fdef}"], ["\x0b", "\n"], ["\u{fdef}", "\x0b"]];

/// Converts text to the engine's form, or back.
pub(crate) fn swap(text: &str) -> Cow<'_, str> {
    let steps = if text.contains(['\n', '\x0b']) { &STEPS[..] } else { &[] };
    steps.iter().fold(text.into(), |text, [from, to]| text.replace(from, to).into())
}

/// Converts the string literals in a formula.
pub(crate) fn swap_in_literals(formula: &str) -> String {
    let parts = formula.split_inclusive('"').enumerate();
    parts.map(|(at, part)| if at % 2 == 1 { swap(part) } else { part.into() }).collect()
}

impl Rewriter {
    /// Makes a function that works with character codes or regular expressions see the real text.
    pub(super) fn call_with_line_feeds(&mut self, name: &str, args: &[Node]) -> RewriteResult {
        let args = args.iter().cloned().enumerate().map(|(at, arg)| match parameter(name, at) {
            ParameterKind::Text => self.swapped(arg),
            _ => Ok(arg),
        });
        let args = args.collect::<Result<Vec<_>, _>>()?;
        let call = self.build_call(name, &args);
        if matches!(name, "CODE" | "UNICODE" | "REGEXTEST") { Ok(call) } else { self.swapped(call) }
    }

    fn swapped(&mut self, text: Node) -> RewriteResult {
        STEPS.iter().try_fold(text, |text, [from, to]| {
            let call = self.fill(&format!("SUBSTITUTE(_a,\"{from}\",\"{to}\")"), &[text]);
            self.rewrite_call("SUBSTITUTE", call)
        })
    }
}
