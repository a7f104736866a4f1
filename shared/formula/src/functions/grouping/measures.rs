//! The values that are summarized for each group. Each group gets a block of results: one column for each
//! column of values or function in `HSTACK(SUM,MAX)`, and one row for each function in `VSTACK(SUM,MAX)`.

use std::sync::Arc;

use foldhash::HashMap;

use crate::engine::Engine;
use crate::eval::{Operand, OperandArray, Outcome, catch};
use crate::value::{Array, Cause, Error, Shape, Value};

/// The values, and the functions to apply to them.
pub(super) struct Measures {
    pub(super) values: Arc<Array>,
    pub(super) functions: Arc<OperandArray>,
    /// The size of each group's block.
    pub(super) block: Shape,
    /// The number of records. The last stored one stands for all that follow.
    input: Shape,
    /// The columns of the block that a pivot table calculates from sums, instead of applying their functions.
    pub(super) calculated: HashMap<usize, CalculatedMeasure>,
}

/// A function of the sums of some columns.
pub(super) struct CalculatedMeasure {
    pub(super) function: Operand,
    /// The values to add up for each argument.
    pub(super) columns: Vec<Arc<Array>>,
}

/// A position in a group's block of results.
#[derive(Clone, Copy)]
pub(super) struct Measure {
    pub(super) row: usize,
    pub(super) col: usize,
}

impl CalculatedMeasure {
    fn evaluate(&self, engine: &mut Engine, records: &[usize]) -> Outcome {
        let shape = Shape::new(records.len(), 1);
        let mut sums = Vec::new();
        for column in &self.columns {
            let values = engine.build_array(shape, |_, row, _| Ok(column.get(records[row], 0).clone()))?;
            sums.push(catch(engine.call_by_name("sum", vec![values]))?);
        }
        engine.apply(&self.function, sums)
    }
}

impl Measures {
    pub(super) fn new(values: Arc<Array>, functions: &Operand, input: Shape) -> Result<Measures, Error> {
        let functions = match functions.checked()? {
            Operand::Functions(functions) => functions.clone(),
            single => Arc::new(OperandArray { shape: Shape::SINGLE, elements: vec![single.clone()] }),
        };
        if !functions
            .elements
            .iter()
            .all(|function| function.accepts_arguments(1) || function.accepts_arguments(2))
        {
            return Err(Error::VALUE);
        }

        let block = Shape::new(functions.shape.rows, functions.shape.cols.max(values.shape.cols));
        if ![1, block.cols].contains(&functions.shape.cols.min(values.shape.cols)) {
            return Err(Error::VALUE.because(Cause::DifferentSizes));
        }
        Ok(Measures { values, functions, block, input, calculated: HashMap::default() })
    }

    fn function(&self, measure: Measure) -> &Operand {
        // The functions form a single row or a single column.
        &self.functions.elements[measure.row + measure.col % self.functions.shape.cols]
    }

    pub(super) fn function_name(&self, measure: Measure) -> Value {
        match self.function(measure) {
            Operand::Function(function) => function.name.into(),
            _ => "CUSTOM".into(),
        }
    }

    pub(super) fn value_column(&self, measure: Measure) -> usize {
        measure.col % self.values.shape.cols
    }

    /// Returns true if a function compares a group with a larger one, as `PERCENTOF` does.
    fn is_relative(&self, measure: Measure) -> bool {
        !self.function(measure).accepts_arguments(1)
    }

    /// Summarizes some records. A [relative](Measures::is_relative) function also receives those in `whole`.
    pub(super) fn summarize(
        &self,
        engine: &mut Engine,
        measure: Measure,
        records: &[usize],
        whole: &[usize],
    ) -> Outcome<Value> {
        let result = engine.nested(|engine| {
            if let Some(calculated) = self.calculated.get(&measure.col) {
                return calculated.evaluate(engine, records);
            }
            let mut args = vec![self.values_of(engine, measure, records)?];
            if self.is_relative(measure) {
                args.push(self.values_of(engine, measure, whole)?);
            }
            engine.apply(self.function(measure), args)
        })?;
        if result.shape().cells() > 1 {
            return Ok(Error::VALUE.because(Cause::NestedArray).into());
        }
        engine.first_value(&result)
    }

    fn values_of(&self, engine: &mut Engine, measure: Measure, records: &[usize]) -> Outcome {
        let repeated = records.last().map_or(0, |last| self.input.repetitions(*last) - 1);
        let shape = Shape { rows: records.len() + repeated, cols: 1, stored_rows: records.len() };
        let col = self.value_column(measure);
        engine.build_array(shape, |_, row, _| Ok(self.values.get(records[row], col).clone()))
    }
}
