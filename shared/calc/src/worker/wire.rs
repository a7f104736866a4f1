//! Encodes batches and values for the pipe between an evaluator and its engine process. Both are the same
//! binary, so the format is unversioned. It is the postcard encoding of the types.

pub use postcard::from_bytes as decode;

/// Encodes a batch or its outcome.
pub fn encode(message: &impl serde::Serialize) -> Vec<u8> {
    // Only sequences of unknown length can fail. An empty message is rejected when it is decoded.
    postcard::to_vec(message).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proptest::prelude::*;

    use super::*;
    use crate::evaluator::{CalcBatch, CalcOutcome, ComputedCell};
    use crate::input::{CellInput, InputValue, SheetInput, WorkbookInput};
    use crate::subtotals::SkippedRows;
    use crate::value::CalcValue;

    fn input() -> impl Strategy<Value = InputValue> {
        prop_oneof![
            Just(InputValue::Nothing),
            any::<f64>()
                .prop_filter("equal to itself", |number| !number.is_nan())
                .prop_map(InputValue::Number),
            ".{0,9}".prop_map(|text| InputValue::Text(text.into())),
            any::<bool>().prop_map(InputValue::Bool),
            "=.{0,9}".prop_map(|text| InputValue::Formula(text.into())),
            Just(InputValue::Rejected),
            Just(InputValue::OverLimit),
            Just(InputValue::Excluded("=A1".into())),
        ]
    }

    fn workbook() -> impl Strategy<Value = WorkbookInput> {
        let cells = proptest::collection::btree_map((any::<u32>(), any::<u32>()), input(), 0..6);
        let runs = || proptest::collection::vec((any::<u32>(), any::<u32>()).prop_map(|(a, b)| a..b), 0..3);
        let sheet = (".{0,9}", cells, runs(), runs()).prop_map(|(name, cells, filtered, hidden)| {
            SheetInput { id: "".into(), name: name.into(), cells, skipped: SkippedRows { filtered, hidden } }
        });
        let names = proptest::collection::vec((".{0,5}", ".{0,5}"), 0..3);
        (proptest::collection::vec(sheet, 0..3), names).prop_map(|(sheets, names)| WorkbookInput {
            iterates: names.len() == 1,
            sheets,
            names,
        })
    }

    proptest! {
        #[test]
        fn batch_round_trips(
            load in proptest::option::of(workbook()),
            edits in proptest::collection::vec((0..3usize, 0..300_000usize, 0..5_000usize, input()), 0..5),
        ) {
            let edits = edits.into_iter().map(|(sheet, row, col, input)| (sheet, CellInput { row, col, input }));
            let load = load.map(Arc::new);
            let batch = CalcBatch { load, layout: None, edits: edits.collect(), alone: Some((1, 2, 3)) };
            prop_assert_eq!(decode(&encode(&batch)), Ok(batch));
        }

        #[test]
        fn values_round_trip(number in any::<f64>(), text in ".{0,9}", row in 0..300_000usize) {
            prop_assume!(!number.is_nan());
            let values = [
                CalcValue::Nothing, CalcValue::Number(number), CalcValue::Bool(true), CalcValue::Bool(false),
                CalcValue::Text(text.clone()), CalcValue::Error(text),
            ];
            let values = values.map(|value| ComputedCell { value, ..ComputedCell::uncalculated((1, row, 7)) });
            let outcome = CalcOutcome { values: values.into(), is_partial: row % 2 == 0, is_canceled: false };
            prop_assert_eq!(decode(&encode(&outcome)), Ok(outcome));
        }

        #[test]
        fn decoding_arbitrary_bytes_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let _ = (decode::<CalcBatch>(&bytes), decode::<CalcOutcome>(&bytes));
        }
    }
}
