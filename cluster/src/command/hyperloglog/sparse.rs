//! The sparse HyperLogLog encoding: runs of registers with equal rank.
//!
//! | bits | run |
//! |---|---|
//! | `00llllll` | 1 to 64 registers that are 0 |
//! | `01llllll llllllll` | 1 to 16,384 registers that are 0 |
//! | `1rrrrrll` | 1 to 4 registers with a rank from 1 to 32 |
//!
//! Each length and rank is stored as its value minus 1.

use super::estimator::REGISTERS;
use super::{CORRUPT, HEADER_BYTES};
use crate::command::{Result, ensure};

/// Maximum size of the sparse encoding, in bytes. This is Redis's default for `hll-sparse-max-bytes`. It is
/// not configurable, because replaying the log must produce identical bytes on every node.
const SPARSE_BYTES_MAX: usize = 3_000;

const RANK_MAX: u8 = 32;
const RANKED_RUN_MAX: usize = 4;
const SHORT_RUN_MAX: usize = 64;

/// Number of steps spent merging adjacent runs after an update. This must match Redis for the encoded bytes
/// to be identical.
const JOINING_STEPS: usize = 5;

/// Adjacent registers with the same rank.
#[derive(Clone, Copy)]
pub(super) struct RegisterRun {
    pub(super) rank: u8,
    pub(super) registers: usize,
    /// Encoded size in bytes.
    pub(super) bytes: usize,
}

/// Reads the run at an offset. Returns `None` at the end or if the run is truncated.
fn run_at(value: &[u8], at: usize) -> Option<RegisterRun> {
    if at >= value.len() {
        return None;
    }
    let code = value[at];
    let low = usize::from(code & 0x3f);
    Some(match code >> 6 {
        0 => RegisterRun { rank: 0, registers: low + 1, bytes: 1 },
        1 => RegisterRun { rank: 0, registers: (low << 8 | usize::from(*value.get(at + 1)?)) + 1, bytes: 2 },
        _ => RegisterRun { rank: (code >> 2 & 0x1f) + 1, registers: (low & 3) + 1, bytes: 1 },
    })
}

/// Appends a run, unless it is empty.
pub(super) fn append_run(out: &mut Vec<u8>, rank: u8, registers: usize) {
    let Some(less) = registers.checked_sub(1) else { return };
    match rank {
        0 if registers <= SHORT_RUN_MAX => out.push(less as u8),
        0 => out.extend((0x4000 | less as u16).to_be_bytes()),
        _ => out.push(0x80 | (rank - 1) << 2 | less as u8),
    }
}

/// Calls the visitor with each run and the index of its first register. Fails unless the runs cover all
/// registers exactly.
pub(super) fn for_each_run(value: &[u8], mut each: impl FnMut(usize, RegisterRun)) -> Result {
    let (mut at, mut first) = (HEADER_BYTES, 0);
    while let Some(run) = run_at(value, at) {
        ensure!(first + run.registers <= REGISTERS, CORRUPT);
        each(first, run);
        (at, first) = (at + run.bytes, first + run.registers);
    }
    if at == value.len() && first == REGISTERS { Ok(()) } else { Err(CORRUPT) }
}

/// Merges a value into `ranks`, keeping each register's maximum. Fails if the value is corrupt.
pub(super) fn merge_into(value: &[u8], ranks: &mut [u8]) -> Result {
    for_each_run(value, |first, run| {
        if run.rank > 0 {
            ranks[first..first + run.registers].iter_mut().for_each(|rank| *rank = run.rank.max(*rank));
        }
    })
}

/// Outcome of [`update_register`].
pub(super) enum RegisterUpdateOutcome {
    /// The register was updated.
    Done,
    /// The register already had an equal or higher rank.
    Not,
    /// The register was not updated, because the rank is too high for the sparse encoding or the value would
    /// grow too large.
    NeedsDense,
}

/// Increases a register to `rank` by splitting the run that contains it. Fails if no run covers the register.
pub(super) fn update_register(
    value: &mut Vec<u8>,
    register: usize,
    rank: u8,
) -> Result<RegisterUpdateOutcome> {
    if rank > RANK_MAX {
        return Ok(RegisterUpdateOutcome::NeedsDense);
    }
    let (mut before, mut at, mut first) = (HEADER_BYTES, HEADER_BYTES, 0);
    let run = loop {
        let Some(run) = run_at(value, at) else { return Err(CORRUPT) };
        if register < first + run.registers {
            break run;
        }
        (before, at, first) = (at, at + run.bytes, first + run.registers);
    };
    if run.rank >= rank {
        return Ok(RegisterUpdateOutcome::Not);
    }
    let mut split = Vec::new();
    append_run(&mut split, run.rank, register - first);
    append_run(&mut split, rank, 1);
    append_run(&mut split, run.rank, first + run.registers - register - 1);
    if split.len() > run.bytes && value.len() + split.len() - run.bytes > SPARSE_BYTES_MAX {
        return Ok(RegisterUpdateOutcome::NeedsDense);
    }
    value.splice(at..at + run.bytes, split);
    merge_runs(value, before);
    Ok(RegisterUpdateOutcome::Done)
}

/// Merges adjacent runs of equal rank, starting at an offset.
fn merge_runs(value: &mut Vec<u8>, mut at: usize) {
    for _ in 0..JOINING_STEPS {
        let Some(run) = run_at(value, at) else { return };
        let next = run_at(value, at + run.bytes).filter(|next| run.rank > 0 && next.rank == run.rank);
        match next.filter(|next| run.registers + next.registers <= RANKED_RUN_MAX) {
            Some(next) => {
                // The opcode's low bits hold the length.
                value[at] += next.registers as u8;
                value.remove(at + 1);
            }
            None => at += run.bytes,
        }
    }
}
