//! The HyperLogLog string encoding.
//!
//! The header is `HYLL`, an encoding byte, three unused bytes, and the cached estimate as eight little-endian
//! bytes. The estimate's top bit marks it as stale. The registers follow, in either the [`sparse`] or the
//! dense encoding. The latter uses six bits per register, least significant first.
//!
//! All functions here require a value that passes [`is_valid`].

use super::HEADER_BYTES;
use super::estimator::REGISTERS;
use super::sparse::{self, RegisterUpdateOutcome};
use crate::command::Result;

const MAGIC: &[u8] = b"HYLL";
const FORM_AT: usize = 4;
const CACHE_AT: usize = 8;
const DENSE: u8 = 0;
const SPARSE: u8 = 1;
const RANK_BITS: usize = 6;
const RANK_MASK: u8 = (1 << RANK_BITS) - 1;
const DENSE_BYTES: usize = HEADER_BYTES + REGISTERS * RANK_BITS / 8;

/// Returns an empty HyperLogLog.
pub(super) fn empty() -> Vec<u8> {
    let mut value = MAGIC.to_vec();
    value.resize(HEADER_BYTES, 0);
    value[FORM_AT] = SPARSE;
    invalidate(&mut value);
    sparse::append_run(&mut value, 0, REGISTERS);
    value
}

/// Returns true if a string has a HyperLogLog header and a valid length for its encoding.
pub(super) fn is_valid(value: &[u8]) -> bool {
    value.len() >= HEADER_BYTES
        && value.starts_with(MAGIC)
        && (value[FORM_AT] == SPARSE || is_dense(value) && value.len() == DENSE_BYTES)
}

pub(super) fn is_dense(value: &[u8]) -> bool {
    value[FORM_AT] == DENSE
}

/// Returns the cached estimate, unless it is stale.
pub(super) fn cached_estimate(value: &[u8]) -> Option<i64> {
    Some(i64::from_le_bytes(*value[CACHE_AT..].first_chunk()?)).filter(|count| *count >= 0)
}

pub(super) fn set_cached_estimate(value: &mut [u8], count: i64) {
    value[CACHE_AT..HEADER_BYTES].copy_from_slice(&count.to_le_bytes());
}

/// Marks the cached estimate as stale.
pub(super) fn invalidate(value: &mut [u8]) {
    value[HEADER_BYTES - 1] |= 0x80;
}

/// Returns all register ranks. Fails if the value is corrupt.
pub(super) fn ranks(value: &[u8]) -> Result<Vec<u8>> {
    let mut ranks = vec![0; REGISTERS];
    merge_into(value, &mut ranks).map(|()| ranks)
}

/// Merges a value into `ranks`, keeping each register's maximum. Fails if the value is corrupt.
pub(super) fn merge_into(value: &[u8], ranks: &mut [u8]) -> Result {
    if !is_dense(value) {
        return sparse::merge_into(value, ranks);
    }
    // Three bytes hold four registers.
    for (&[a, b, c], ranks) in value[HEADER_BYTES..].as_chunks().0.iter().zip(ranks.as_chunks_mut().0) {
        let [first, second, third, fourth] = *ranks;
        *ranks = [
            first.max(a & RANK_MASK),
            second.max((a >> 6 | b << 2) & RANK_MASK),
            third.max((b >> 4 | c << 4) & RANK_MASK),
            fourth.max(c >> 2),
        ];
    }
    Ok(())
}

/// Increases a register to at least `rank`. Returns true if the register changed. Fails if the value is
/// corrupt.
pub(super) fn update_register(value: &mut Vec<u8>, register: usize, rank: u8) -> Result<bool> {
    if !is_dense(value) {
        match sparse::update_register(value, register, rank)? {
            RegisterUpdateOutcome::Not => return Ok(false),
            RegisterUpdateOutcome::Done => {
                invalidate(value);
                return Ok(true);
            }
            RegisterUpdateOutcome::NeedsDense => make_dense(value)?,
        }
    }
    Ok(update_dense_register(value, register, rank))
}

/// Increases a dense register to at least `rank`. Returns true if the register changed.
pub(super) fn update_dense_register(value: &mut [u8], register: usize, rank: u8) -> bool {
    let lower = set_if_higher(&mut value[HEADER_BYTES..], register, rank);
    if lower {
        invalidate(value);
    }
    lower
}

fn set_if_higher(dense: &mut [u8], register: usize, rank: u8) -> bool {
    let (at, shift) = (register / 4 * 3, register % 4 * RANK_BITS);
    let four = u32::from_le_bytes([dense[at], dense[at + 1], dense[at + 2], 0]);
    let old = (four >> shift) as u8 & RANK_MASK;
    if old < rank {
        dense[at..at + 3].copy_from_slice(&(four ^ u32::from(old ^ rank) << shift).to_le_bytes()[..3]);
    }
    old < rank
}

/// Converts a value to the dense encoding. Fails if it is corrupt.
pub(super) fn make_dense(value: &mut Vec<u8>) -> Result {
    if is_dense(value) {
        return Ok(());
    }
    let ranks = ranks(value)?;
    value.truncate(HEADER_BYTES);
    value.resize(DENSE_BYTES, 0);
    value[FORM_AT] = DENSE;
    for (register, rank) in ranks.into_iter().enumerate().filter(|(_, rank)| *rank > 0) {
        set_if_higher(&mut value[HEADER_BYTES..], register, rank);
    }
    Ok(())
}
