//! What-if data tables. Each cell has the formula `=MULTIPLE.OPERATIONS(result, input, value)`, with an
//! optional second input and value (OpenDocument 1.3 part 4, 6.14.10). It returns what the result cell would
//! show if the input cells had those values.

use std::collections::BTreeMap;
use std::time::Duration;

use rustidocs_sheet::CellRange;
use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustix::time::{ClockId, clock_gettime};

use crate::input::{InputValue, parse_sheet_index};
use crate::ironcalc::IronCalc;
use crate::uncalculated::ComputedReferences;

/// Limits on the extra work per calculation, since every scenario recalculates the workbook: the number of
/// formula evaluations, and the CPU time. Beyond them, the tables show `#LIMIT!`.
const EVALUATIONS_MAX: usize = 500_000;
const TIMEOUT: Duration = Duration::from_secs(3);

/// Zero-based sheet, row and column.
pub(super) type Location = (usize, usize, usize);

/// Returns the arguments if a formula on this sheet consists of a valid call.
pub(super) fn parse(formula: &str, own: usize) -> Option<Vec<Location>> {
    formula.split_once('(').filter(|(name, _)| name.eq_ignore_ascii_case("=MULTIPLE.OPERATIONS"))?;
    let (mut cells, mut rest) = (Vec::new(), String::new());
    for token in scan(formula).ok()? {
        match token {
            FormulaToken::Text(text) => rest += text.trim(),
            FormulaToken::Reference { sheet, target, .. } => {
                let at = target.last.is_none().then(|| CellRange::from(&target).top_left())?;
                cells.push((sheet.map_or(Some(own), |name| parse_sheet_index(&name))?, at.row, at.col));
            }
        }
    }
    matches!((rest.split_once('(')?.1, cells.len()), (",,)", 3) | (",,,,)", 5)).then_some(cells)
}

/// Calculates the tables in a workbook with this many formulas, and stores their results as constants.
pub(super) fn evaluate(engine: &mut IronCalc, formulas: usize) {
    if engine.what_if.is_empty() {
        return;
    }
    let used = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default();
    let (deadline, calls) = (used() + TIMEOUT, engine.what_if.clone());
    for at in calls.keys() {
        engine.put(*at, &InputValue::OverLimit);
    }

    // A table that depends on a table or on an uncalculated cell keeps that error. Computed references must
    // be ignored here, or a single `OFFSET` would make every table depend on itself.
    let uncalculated = engine.uncalculated_formulas(ComputedReferences::Ignore);
    let mut scenarios: BTreeMap<&[Location], Vec<(Location, Location)>> = BTreeMap::new();
    for (at, arguments) in &calls {
        if !arguments.iter().any(|argument| uncalculated.contains(argument)) {
            scenarios.entry(&arguments[1..]).or_default().push((*at, arguments[0]));
        }
    }
    if scenarios.is_empty() || scenarios.len() * formulas.saturating_sub(calls.len()) > EVALUATIONS_MAX {
        return;
    }

    let read = |engine: &IronCalc, (sheet, row, col)| {
        InputValue::constant(engine.value(sheet, row, col)).unwrap_or(InputValue::Number(0.0))
    };
    engine.evaluate();
    let inputs =
        scenarios.keys().map(|pairs| pairs.chunks(2).map(|it| (it[0], read(engine, it[1]))).collect());
    let (inputs, mut results): (Vec<Vec<_>>, _) = (inputs.collect(), Vec::new());
    for (inputs, cells) in inputs.iter().zip(scenarios.values()).take_while(|_| used() < deadline) {
        engine.evaluate_with(inputs, |engine| {
            results.extend(cells.iter().map(|(at, of)| (*at, read(engine, *of))))
        });
    }
    results.iter().for_each(|(at, value)| engine.put(*at, value));
}
