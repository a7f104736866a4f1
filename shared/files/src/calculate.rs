//! Calculates a workbook that no app has open.

use std::time::Duration;

use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_sheet::Workbook;
use shared::limits::VALUES_WAIT_SECONDS_MAX;

use super::FileError;

/// Calculates all formulas and waits for the results.
///
/// # Errors
///
/// Returns [`FileError::Limit`] if the evaluator cannot start or times out.
pub fn calculate_values(workbook: &Workbook) -> Result<std::sync::Arc<Values>, FileError> {
    let mut evaluator = EvaluatorClient::spawn(|| {}).map_err(|_| FileError::Limit)?;
    evaluator.load(workbook);
    evaluator.wait(Duration::from_secs(VALUES_WAIT_SECONDS_MAX)).ok_or(FileError::Limit)
}
