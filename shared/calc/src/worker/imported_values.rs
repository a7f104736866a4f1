//! Keeps the values of recently imported workbooks, so that opening one does not calculate it again.
//!
//! The key is the engine's entire input. A workbook therefore only gets values that it would have calculated
//! itself.
//!
//! If the file had no values, the engine that first calculates them is also kept for a moment. Otherwise the
//! editor would need a second engine to repeat the calculation before the first edit.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};

use super::pool::RunningEngine;
use super::wire;
use crate::evaluator::{CalcBatch, CalcOutcome};
use crate::input::WorkbookInput;

/// How long values are kept. This also limits the age of `NOW()`.
const KEPT: Duration = Duration::from_secs(60);

/// Maximum total size of the entries.
const BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum number of entries.
const ENTRIES_MAX: usize = 64;

/// How long an engine waits for its workbook to be opened.
const ENGINE_KEPT: Duration = Duration::from_secs(20);

/// The size of an input from which its engine is worth keeping.
const KEPT_ENGINE_INPUT_BYTES_MIN: usize = 64 * 1024;

/// The entries, newest first.
static RECENT: Mutex<VecDeque<Entry>> = Mutex::new(VecDeque::new());

struct Entry {
    created: Instant,
    imported: ImportedValues,
    engine: SpareEngine,
}

/// An engine that has calculated an imported workbook, and nothing since. The first taker gets it.
#[derive(Clone, Default)]
pub(super) struct SpareEngine(Weak<Mutex<Option<RunningEngine>>>);

impl SpareEngine {
    fn keep(engine: RunningEngine) -> SpareEngine {
        let slot = Arc::new(Mutex::new(Some(engine)));
        let spare = SpareEngine(Arc::downgrade(&slot));
        // If the thread cannot start, the engine ends at once.
        let _ = thread::Builder::new().name("spare engine".to_owned()).spawn(move || {
            thread::sleep(ENGINE_KEPT);
            drop(slot);
        });
        spare
    }

    pub(super) fn take(self) -> Option<RunningEngine> {
        self.0.upgrade()?.lock().take()
    }
}

/// What the recent imports know about a workbook.
pub(super) enum Lookup {
    NotImported,
    /// The import has left the calculation to the first evaluator.
    Uncalculated(ImportedValues),
    Calculated(CalcOutcome, SpareEngine),
}

/// A workbook and its values, in [`wire`] format.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ImportedValues {
    /// The engine's input. Empty if the values must not be reused.
    pub input: Vec<u8>,
    /// The values. If the import has none, this is empty until the workbook is first calculated.
    pub values: Vec<u8>,
}

impl ImportedValues {
    /// Creates an entry without values.
    pub fn new(workbook: &Arc<WorkbookInput>) -> ImportedValues {
        let batch = CalcBatch { load: Some(workbook.clone()), ..CalcBatch::default() };
        ImportedValues { input: wire::encode(&batch), values: Vec::new() }
    }

    /// Makes the entry available to all evaluators in this process.
    pub fn remember(self) {
        self.remember_with(SpareEngine::default());
    }

    /// Looks for an import of exactly this workbook.
    pub(super) fn find(workbook: &Arc<WorkbookInput>) -> Lookup {
        if recent().is_empty() {
            return Lookup::NotImported;
        }
        let wanted = ImportedValues::new(workbook);
        let (values, engine) = match recent().iter().find(|entry| entry.imported.input == wanted.input) {
            Some(entry) => (entry.imported.values.clone(), entry.engine.clone()),
            None => return Lookup::NotImported,
        };
        wire::decode(&values)
            .map_or(Lookup::Uncalculated(wanted), |outcome| Lookup::Calculated(outcome, engine))
    }

    /// Adds the values to an uncalculated import. If the workbook is large, its engine is taken too.
    pub(super) fn complete(
        self,
        outcome: &CalcOutcome,
        engine: Option<&mut RunningEngine>,
    ) -> Option<SpareEngine> {
        let engine = engine.filter(|_| self.input.len() >= KEPT_ENGINE_INPUT_BYTES_MIN);
        let spare = engine.and_then(RunningEngine::detach).map(SpareEngine::keep);
        ImportedValues { values: wire::encode(outcome), ..self }
            .remember_with(spare.clone().unwrap_or_default());
        spare
    }

    fn remember_with(self, engine: SpareEngine) {
        if self.input.is_empty() {
            return;
        }
        let mut recent = recent();
        recent.retain(|entry| entry.imported.input != self.input);
        recent.push_front(Entry { created: Instant::now(), imported: self, engine });
        recent.truncate(ENTRIES_MAX);

        let mut bytes = 0;
        recent.retain(|Entry { imported, .. }| {
            bytes += imported.input.len() + imported.values.len();
            bytes <= BYTES_MAX
        });
    }
}

fn recent() -> MutexGuard<'static, VecDeque<Entry>> {
    let mut recent = RECENT.lock();
    recent.retain(|entry| entry.created.elapsed() < KEPT);
    recent
}
