//! Encodes batches and values for the pipe between an evaluator and its engine process. Both are the same
//! binary, so the format is unversioned. Numbers and strings use lib0 encoding.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use shared::protocol::lib0::{Lib0Error, Lib0Reader, write_byte_string, write_number};

use super::evaluator::{CalcBatch, CalcOutcome, ComputedCell};
use super::input::{CellInput, InputValue, SheetInput, WorkbookInput};
use super::subtotals::SkippedRows;
use super::value::CalcValue;

const NOTHING: u8 = 0;
const NUMBER: u8 = 1;
const TEXT: u8 = 2;
const TRUE: u8 = 3;
const FALSE: u8 = 4;
const FORMULA: u8 = 5;
const REFUSED: u8 = 6;
const ERROR: u8 = 7;
const OVER_LIMIT: u8 = 8;

/// Encodes a batch. Sheet, row and column ids are omitted, because the engine works with positions.
pub fn encode_batch(batch: &CalcBatch) -> Vec<u8> {
    let mut out = Vec::new();
    out.push(u8::from(batch.load.is_some()));
    if let Some(workbook) = &batch.load {
        out.push(u8::from(workbook.iterates));
        write_size(&mut out, workbook.names.len());
        for (name, formula) in &workbook.names {
            write_byte_string(&mut out, name.as_bytes());
            write_byte_string(&mut out, formula.as_bytes());
        }
        write_size(&mut out, workbook.sheets.len());
        for sheet in &workbook.sheets {
            write_byte_string(&mut out, sheet.name.as_bytes());
            write_size(&mut out, sheet.cells.len());
            for ((row, col), input) in &sheet.cells {
                write_number(&mut out, u64::from(*row));
                write_number(&mut out, u64::from(*col));
                write_input(&mut out, input);
            }
            for runs in [&sheet.skipped.filtered, &sheet.skipped.hidden] {
                write_size(&mut out, runs.len());
                for run in runs {
                    write_number(&mut out, u64::from(run.start));
                    write_number(&mut out, u64::from(run.end));
                }
            }
        }
    }
    write_size(&mut out, batch.edits.len());
    for (sheet, cell) in &batch.edits {
        write_size(&mut out, *sheet);
        write_size(&mut out, cell.row);
        write_size(&mut out, cell.col);
        write_input(&mut out, &cell.input);
    }
    out.push(u8::from(batch.alone.is_some()));
    batch.alone.into_iter().flat_map(<[usize; 3]>::from).for_each(|part| write_size(&mut out, part));
    out
}

/// Decodes a batch.
///
/// # Errors
///
/// Returns [`Lib0Error`] if the input is truncated or contains an unknown tag, an out-of-range number or
/// invalid UTF-8.
pub fn decode_batch(bytes: &[u8]) -> Result<CalcBatch, Lib0Error> {
    let mut reader = Lib0Reader::new(bytes);
    let load = if reader.byte()? == 1 { Some(Arc::new(read_workbook(&mut reader)?)) } else { None };
    let edits = (0..reader.count(4)?).map(|_| {
        let sheet = read_size(&mut reader)?;
        let (row, col) = (read_size(&mut reader)?, read_size(&mut reader)?);
        Ok((sheet, CellInput { row, col, input: read_input(&mut reader)? }))
    });
    let edits = edits.collect::<Result<_, Lib0Error>>()?;
    let is_alone = reader.byte()? == 1;
    let mut part = || read_size(&mut reader);
    Ok(CalcBatch { load, edits, alone: if is_alone { Some((part()?, part()?, part()?)) } else { None } })
}

/// Encodes values.
pub fn encode_values(CalcOutcome { values, is_partial }: &CalcOutcome) -> Vec<u8> {
    let mut out = vec![u8::from(*is_partial)];
    write_size(&mut out, values.len());
    for ComputedCell { sheet, row, col, value } in values {
        write_size(&mut out, *sheet);
        write_size(&mut out, *row);
        write_size(&mut out, *col);
        match value {
            CalcValue::Nothing => out.push(NOTHING),
            CalcValue::Number(number) => write_double(&mut out, *number),
            CalcValue::Text(text) => write_text(&mut out, TEXT, text),
            CalcValue::Bool(value) => out.push(if *value { TRUE } else { FALSE }),
            CalcValue::Error(error) => write_text(&mut out, ERROR, error),
        }
    }
    out
}

/// Decodes values.
///
/// # Errors
///
/// Returns [`Lib0Error`] if the input is truncated or contains an unknown tag, an out-of-range number or
/// invalid UTF-8.
pub fn decode_values(bytes: &[u8]) -> Result<CalcOutcome, Lib0Error> {
    let mut reader = Lib0Reader::new(bytes);
    let is_partial = reader.byte()? == 1;
    let values = (0..reader.count(4)?).map(|_| {
        let sheet = read_size(&mut reader)?;
        let (row, col) = (read_size(&mut reader)?, read_size(&mut reader)?);
        let value = match reader.byte()? {
            NOTHING => CalcValue::Nothing,
            NUMBER => CalcValue::Number(read_double(&mut reader)?),
            TEXT => CalcValue::Text(reader.text()?.to_owned()),
            TRUE => CalcValue::Bool(true),
            FALSE => CalcValue::Bool(false),
            ERROR => CalcValue::Error(reader.text()?.to_owned()),
            _ => return Err(Lib0Error::Number),
        };
        Ok(ComputedCell { sheet, row, col, value })
    });
    Ok(CalcOutcome { values: values.collect::<Result<_, _>>()?, is_partial })
}

fn read_workbook(reader: &mut Lib0Reader<'_>) -> Result<WorkbookInput, Lib0Error> {
    let iterates = reader.byte()? == 1;
    let names = (0..reader.count(2)?).map(|_| Ok((reader.text()?.to_owned(), reader.text()?.to_owned())));
    let names = names.collect::<Result<_, Lib0Error>>()?;
    let sheets = (0..reader.count(2)?).map(|_| {
        let name = reader.text()?.into();
        let cells = (0..reader.count(3)?).map(|_| {
            let (row, col) = (reader.number_u32()?, reader.number_u32()?);
            Ok(((row, col), read_input(reader)?))
        });
        let cells = cells.collect::<Result<BTreeMap<_, _>, Lib0Error>>()?;
        let skipped = SkippedRows { filtered: read_runs(reader)?, hidden: read_runs(reader)? };
        Ok(SheetInput { id: Arc::from(""), name, cells, skipped, rows: Arc::default(), cols: Arc::default() })
    });
    let sheets = sheets.collect::<Result<_, Lib0Error>>()?;
    Ok(WorkbookInput { sheets, names, iterates })
}

fn read_runs(reader: &mut Lib0Reader<'_>) -> Result<Vec<Range<u32>>, Lib0Error> {
    (0..reader.count(2)?).map(|_| Ok(reader.number_u32()?..reader.number_u32()?)).collect()
}

fn write_input(out: &mut Vec<u8>, input: &InputValue) {
    match input {
        InputValue::Nothing => out.push(NOTHING),
        InputValue::Number(number) => write_double(out, *number),
        InputValue::Text(text) => write_text(out, TEXT, text),
        InputValue::Bool(value) => out.push(if *value { TRUE } else { FALSE }),
        InputValue::Formula(formula) => write_text(out, FORMULA, formula),
        InputValue::Refused => out.push(REFUSED),
        InputValue::OverLimit => out.push(OVER_LIMIT),
    }
}

fn read_input(reader: &mut Lib0Reader<'_>) -> Result<InputValue, Lib0Error> {
    Ok(match reader.byte()? {
        NOTHING => InputValue::Nothing,
        NUMBER => InputValue::Number(read_double(reader)?),
        TEXT => InputValue::Text(reader.text()?.into()),
        TRUE => InputValue::Bool(true),
        FALSE => InputValue::Bool(false),
        FORMULA => InputValue::Formula(reader.text()?.into()),
        REFUSED => InputValue::Refused,
        OVER_LIMIT => InputValue::OverLimit,
        _ => return Err(Lib0Error::Number),
    })
}

fn write_size(out: &mut Vec<u8>, size: usize) {
    write_number(out, size as u64);
}

fn read_size(reader: &mut Lib0Reader<'_>) -> Result<usize, Lib0Error> {
    usize::try_from(reader.number()?).map_err(|_| Lib0Error::Number)
}

fn write_double(out: &mut Vec<u8>, number: f64) {
    out.push(NUMBER);
    out.extend_from_slice(&number.to_le_bytes());
}

fn read_double(reader: &mut Lib0Reader<'_>) -> Result<f64, Lib0Error> {
    let bytes = reader.take(8)?.try_into().map_err(|_| Lib0Error::End)?;
    Ok(f64::from_le_bytes(bytes))
}

fn write_text(out: &mut Vec<u8>, kind: u8, text: &str) {
    out.push(kind);
    write_byte_string(out, text.as_bytes());
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn input() -> impl Strategy<Value = InputValue> {
        prop_oneof![
            Just(InputValue::Nothing),
            any::<f64>()
                .prop_filter("equal to itself", |number| !number.is_nan())
                .prop_map(InputValue::Number),
            ".{0,9}".prop_map(|text| InputValue::Text(text.into())),
            any::<bool>().prop_map(InputValue::Bool),
            "=.{0,9}".prop_map(|text| InputValue::Formula(text.into())),
            Just(InputValue::Refused),
        ]
    }

    fn workbook() -> impl Strategy<Value = WorkbookInput> {
        let cells = proptest::collection::btree_map((any::<u32>(), any::<u32>()), input(), 0..6);
        let runs = || proptest::collection::vec((any::<u32>(), any::<u32>()).prop_map(|(a, b)| a..b), 0..3);
        let sheet =
            (".{0,9}", cells, runs(), runs()).prop_map(|(name, cells, filtered, hidden)| SheetInput {
                id: "".into(),
                name: name.into(),
                cells,
                skipped: SkippedRows { filtered, hidden },
                rows: Arc::default(),
                cols: Arc::default(),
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
            let batch = CalcBatch { load: load.map(Arc::new), edits: edits.collect(), alone: Some((1, 2, 3)) };
            prop_assert_eq!(decode_batch(&encode_batch(&batch)), Ok(batch));
        }

        #[test]
        fn values_round_trip(number in any::<f64>(), text in ".{0,9}", row in 0..300_000usize) {
            prop_assume!(!number.is_nan());
            let values = [
                CalcValue::Nothing, CalcValue::Number(number), CalcValue::Bool(true), CalcValue::Bool(false),
                CalcValue::Text(text.clone()), CalcValue::Error(text),
            ];
            let values: Vec<ComputedCell> =
                values.into_iter().map(|value| ComputedCell { sheet: 1, row, col: 700, value }).collect();
            let outcome = CalcOutcome { values, is_partial: row % 2 == 0 };
            prop_assert_eq!(decode_values(&encode_values(&outcome)), Ok(outcome));
        }

        #[test]
        fn decoding_arbitrary_bytes_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let _ = (decode_batch(&bytes), decode_values(&bytes));
        }
    }
}
