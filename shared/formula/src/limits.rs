//! The budget. Work is counted in steps rather than seconds, so that a result does not depend on the machine
//! or its load. One step is roughly the work of copying one array element.

/// Maximum number of steps for one formula.
pub(crate) const FORMULA_STEPS_MAX: u64 = 100_000_000;

/// Maximum number of steps for all formulas together. Beyond it, the most expensive one is excluded.
pub(crate) const WORKBOOK_STEPS_MAX: u64 = 300_000_000;

/// Maximum number of steps in one calculation, including those for results that were discarded.
pub(crate) const CALCULATION_STEPS_MAX: u64 = 500_000_000;

/// Maximum size of the intermediate results that a formula holds at the same time.
pub(crate) const FORMULA_MEMORY_BYTES_MAX: usize = 384 * 1024 * 1024;

/// Maximum size of the intermediate results that formulas share.
pub(crate) const CACHE_BYTES_MAX: usize = 128 * 1024 * 1024;

/// Maximum evaluation depth within one formula, including recursive calls.
pub(crate) const FORMULA_DEPTH_MAX: usize = 10_000;

/// The evaluation depth beyond which a formula is suspended while the cells that it needs are calculated.
pub(crate) const NESTING_DEPTH_MAX: usize = 1_000;

/// The memory of waiting formulas beyond which they are suspended too.
pub(crate) const NESTING_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The stack size that an engine's thread needs, in bytes of address space.
pub const STACK_BYTES: usize = 256 * 1024 * 1024;

/// The steps for scheduling a formula and storing its result.
pub(crate) const STEPS_PER_FORMULA: usize = 50;

/// The steps for finding a range and recording the dependency on it.
pub(crate) const STEPS_PER_READ: usize = 8;

/// The steps for evaluating one operator or calling one function.
pub(crate) const STEPS_PER_OPERATION: usize = 4;

/// The number of bytes of text that one step processes.
pub(crate) const TEXT_BYTES_PER_STEP: usize = 16;

const _: () = assert!(FORMULA_STEPS_MAX < WORKBOOK_STEPS_MAX && WORKBOOK_STEPS_MAX < CALCULATION_STEPS_MAX);
