//! The sparse form of a HyperLogLog: runs of registers with one rank.
//!
//! | bits | run |
//! |---|---|
//! | `00llllll` | 1 to 64 registers that are 0 |
//! | `01llllll llllllll` | 1 to 16,384 registers that are 0 |
//! | `1rrrrrll` | 1 to 4 registers with a rank from 1 to 32 |
//!
//! Lengths and ranks are stored less 1.

use super::estimator::REGISTERS;
use super::{CORRUPT, HEADER_BYTES};
use crate::command::CommandError;

/// Length up to which a value stays sparse, bytes: the default of Redis's `hll-sparse-max-bytes`. It is no
/// setting, because the log must give the same bytes on every node.
const SPARSE_BYTES_MAX: usize = 3_000;

const RANK_MAX: u8 = 32;
const RANKED_RUN_MAX: usize = 4;
const SHORT_RUN_MAX: usize = 64;

/// Steps in which runs are joined after a change. With another number, the bytes would not be those of Redis.
const JOINING_STEPS: usize = 5;

/// Neighbouring registers with one rank.
#[derive(Clone, Copy)]
pub(super) struct Run {
    pub(super) rank: u8,
    pub(super) registers: usize,
    /// Length of its code, bytes.
    pub(super) bytes: usize,
}

/// Reads the run at an offset. Returns `None` at the end, and if the run is cut short.
fn run_at(value: &[u8], at: usize) -> Option<Run> {
    if at >= value.len() {
        return None;
    }
    let code = value[at];
    let low = usize::from(code & 0x3f);
    Some(match code >> 6 {
        0 => Run { rank: 0, registers: low + 1, bytes: 1 },
        1 => Run { rank: 0, registers: (low << 8 | usize::from(*value.get(at + 1)?)) + 1, bytes: 2 },
        _ => Run { rank: (code >> 2 & 0x1f) + 1, registers: (low & 3) + 1, bytes: 1 },
    })
}

/// Appends a run, unless it has no registers.
pub(super) fn put(out: &mut Vec<u8>, rank: u8, registers: usize) {
    let Some(less) = registers.checked_sub(1) else { return };
    match rank {
        0 if registers <= SHORT_RUN_MAX => out.push(less as u8),
        0 => out.extend((0x4000 | less as u16).to_be_bytes()),
        _ => out.push(0x80 | (rank - 1) << 2 | less as u8),
    }
}

/// Calls back with each run and its first register. Returns an error unless the runs cover exactly all
/// registers.
pub(super) fn each_run(value: &[u8], mut each: impl FnMut(usize, Run)) -> Result<(), CommandError> {
    let (mut at, mut first) = (HEADER_BYTES, 0);
    while let Some(run) = run_at(value, at) {
        if first + run.registers > REGISTERS {
            return Err(CORRUPT);
        }
        each(first, run);
        (at, first) = (at + run.bytes, first + run.registers);
    }
    if at == value.len() && first == REGISTERS { Ok(()) } else { Err(CORRUPT) }
}

/// Raises the ranks of all registers to those of a value. Returns an error for a damaged value.
pub(super) fn merge_into(value: &[u8], ranks: &mut [u8]) -> Result<(), CommandError> {
    each_run(value, |first, run| {
        if run.rank > 0 {
            ranks[first..first + run.registers].iter_mut().for_each(|rank| *rank = run.rank.max(*rank));
        }
    })
}

/// Outcome of [`raise`].
pub(super) enum Raised {
    /// The register has the rank now.
    Done,
    /// The register was not lower.
    Not,
    /// Nothing has changed, because the rank is too high for this form, or the value would be too long.
    NeedsDense,
}

/// Raises a register to a rank, by splitting its run. Returns an error if the runs end before the register.
pub(super) fn raise(value: &mut Vec<u8>, register: usize, rank: u8) -> Result<Raised, CommandError> {
    if rank > RANK_MAX {
        return Ok(Raised::NeedsDense);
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
        return Ok(Raised::Not);
    }
    let mut split = Vec::new();
    put(&mut split, run.rank, register - first);
    put(&mut split, rank, 1);
    put(&mut split, run.rank, first + run.registers - register - 1);
    if split.len() > run.bytes && value.len() + split.len() - run.bytes > SPARSE_BYTES_MAX {
        return Ok(Raised::NeedsDense);
    }
    value.splice(at..at + run.bytes, split);
    join(value, before);
    Ok(Raised::Done)
}

/// Joins neighbouring runs of one rank, from an offset on.
fn join(value: &mut Vec<u8>, mut at: usize) {
    for _ in 0..JOINING_STEPS {
        let Some(run) = run_at(value, at) else { return };
        let next = run_at(value, at + run.bytes).filter(|next| run.rank > 0 && next.rank == run.rank);
        match next.filter(|next| run.registers + next.registers <= RANKED_RUN_MAX) {
            Some(next) => {
                // The lowest bits of the code are the length.
                value[at] += next.registers as u8;
                value.remove(at + 1);
            }
            None => at += run.bytes,
        }
    }
}
