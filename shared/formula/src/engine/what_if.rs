//! What-if data tables. Each cell has the formula `=MULTIPLE.OPERATIONS(result, input, value)`, with an
//! optional second input and value (OpenDocument 1.3 part 4, 6.14.10). It returns what the result cell would
//! show if the input cells had those values.
//!
//! All tables show `#LIMIT!` while the scenarios run, so a table that depends on a table keeps that error.

use std::collections::BTreeMap;

use super::Engine;
use crate::grid::{Address, Area};
use crate::syntax::Expr;
use crate::value::{Error, Value};

/// Maximum number of steps for all scenarios. Beyond it, the remaining cells show `#LIMIT!`.
const SCENARIO_STEPS_MAX: u64 = 250_000_000;

/// The table cells that substitute the same values.
struct Scenario {
    inputs: Vec<(Address, Value)>,
    /// Each table cell, and the cell whose value it shows.
    outputs: Vec<(Address, Address)>,
}

impl Engine {
    pub(super) fn reset_what_if_tables(&mut self) {
        for at in Vec::from_iter(self.what_if.keys().copied()) {
            self.set_table_cell(at, Error::LIMIT.into());
        }
    }

    pub(super) fn calculate_what_if_tables(&mut self) {
        if self.what_if.is_empty() {
            return;
        }
        let step_limit = self.budget.spent_steps() + SCENARIO_STEPS_MAX;
        let exclusions = self.budget.exclusions();
        let random: Vec<Address> = self.volatile.iter().copied().filter(|at| self.is_random(*at)).collect();
        let mut results = Vec::new();
        for scenario in self.scenarios() {
            if self.budget.spent_steps() > step_limit || self.is_canceled {
                break;
            }
            // Simulations rely on new random numbers in each scenario.
            for &at in &random {
                self.invalidate(at);
            }
            results.extend(self.run_scenario(scenario));
        }
        // A formula that was too expensive in a scenario may be affordable with the real inputs.
        if self.budget.exclusions() > exclusions {
            self.invalidate_all();
        }
        for (at, value) in results {
            self.set_table_cell(at, value);
        }
        self.settle();
    }

    fn is_random(&self, at: Address) -> bool {
        let mut is_random = false;
        self.visit_formula(at, |expr| {
            is_random |= matches!(expr, Expr::Call(function, _) if function.is_random)
        });
        is_random
    }

    fn set_table_cell(&mut self, at: Address, value: Value) {
        self.what_if.insert(at, value);
        self.invalidate(at);
    }

    fn scenarios(&self) -> Vec<Scenario> {
        let mut scenarios: BTreeMap<Vec<Address>, Scenario> = BTreeMap::new();
        for &at in self.what_if.keys() {
            let Some(Expr::WhatIf(args)) = self.formula(at).map(|formula| &formula.expr) else { continue };
            let cells: Vec<Address> = args.iter().map(|cell| cell.resolve(at.row).first()).collect();
            let scenario = scenarios.entry(cells[1..].to_vec()).or_insert_with_key(|pairs| Scenario {
                inputs: pairs
                    .as_chunks()
                    .0
                    .iter()
                    .map(|&[input, source]| (input, self.value(source).clone()))
                    .collect(),
                outputs: Vec::new(),
            });
            scenario.outputs.push((at, cells[0]));
        }
        // Part of an array cannot be replaced.
        let is_in_array =
            |at: Address| self.spills.values().any(|area| area.intersection(Area::from(at)).is_some());
        scenarios
            .into_values()
            .filter(|scenario| !scenario.inputs.iter().any(|(at, _)| is_in_array(*at)))
            .collect()
    }

    /// Substitutes the inputs, calculates, and restores them. Returns the values of the table cells.
    fn run_scenario(&mut self, scenario: Scenario) -> Vec<(Address, Value)> {
        let mut originals = Vec::new();
        for (at, value) in scenario.inputs {
            originals.push((at, self.remove_formula(at), self.value(at).clone()));
            self.grid.set(at, value);
        }
        self.settle();
        let results = scenario.outputs.iter().map(|&(at, result)| (at, self.value(result).clone())).collect();

        for (at, formula, value) in originals.into_iter().rev() {
            self.invalidate(at);
            match formula {
                Some(cell) => self.insert_formula(at, cell.formula, cell.is_excluded),
                None => self.grid.set(at, value),
            }
        }
        results
    }
}
