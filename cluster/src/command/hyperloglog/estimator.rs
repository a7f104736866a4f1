//! HyperLogLog math. Each element maps to a register and a rank, and each register keeps the highest rank
//! seen.
//!
//! Uses the improved estimator from Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog
//! sketches" (2017), algorithm 6. Its standard error is 0.81%.

use std::f64::consts::LN_2;

use super::CORRUPT;
use crate::command::Result;

/// Number of hash bits that select the register.
const REGISTER_BITS: u32 = 14;

/// Number of registers.
pub(super) const REGISTERS: usize = 1 << REGISTER_BITS;

/// Rank of a hash whose remaining bits are all 0.
const RANK_MAX: usize = (u64::BITS - REGISTER_BITS + 1) as usize;

/// The hash seed used by Redis.
const SEED: u64 = 0xadc8_3b19;

/// Returns an element's register and rank (the position of the lowest set bit in the rest of its hash).
pub(super) fn register_and_rank(element: &[u8]) -> (usize, u8) {
    let hash = murmur_64a(element);
    let rank = (hash >> REGISTER_BITS).trailing_zeros() as usize + 1;
    (hash as usize % REGISTERS, rank.min(RANK_MAX) as u8)
}

/// Austin Appleby's MurmurHash64A, little-endian variant.
fn murmur_64a(bytes: &[u8]) -> u64 {
    const FACTOR: u64 = 0xc6a4_a793_5bd1_e995;
    let fold = |word: u64| word ^ word >> 47;
    let (words, rest) = bytes.as_chunks::<8>();
    let mut hash = SEED ^ (bytes.len() as u64).wrapping_mul(FACTOR);
    for word in words {
        let word = fold(u64::from_le_bytes(*word).wrapping_mul(FACTOR)).wrapping_mul(FACTOR);
        hash = (hash ^ word).wrapping_mul(FACTOR);
    }
    if !rest.is_empty() {
        let word = rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte));
        hash = (hash ^ word).wrapping_mul(FACTOR);
    }
    fold(fold(hash).wrapping_mul(FACTOR))
}

/// Estimates the cardinality from the register ranks.
///
/// # Errors
///
/// Fails if a rank is invalid or the estimate is too large for an integer reply.
pub(super) fn estimate(ranks: &[u8]) -> Result<i64> {
    let mut histogram = [0_u32; 256];
    for rank in ranks {
        histogram[usize::from(*rank)] += 1;
    }
    let registers = REGISTERS as f64;
    let share = |rank: usize| f64::from(histogram[rank]) / registers;
    let highest = registers * tau(1.0 - share(RANK_MAX));
    let sum = histogram[1..RANK_MAX].iter().rev().fold(highest, |sum, count| (sum + f64::from(*count)) * 0.5);
    let estimate = 0.5 / LN_2 * registers * registers / (sum + registers * sigma(share(0)));
    let possible = histogram[RANK_MAX + 1..].iter().all(|count| *count == 0) && estimate < i64::MAX as f64;
    if possible { Ok(estimate.round() as i64) } else { Err(CORRUPT) }
}

/// Correction for the fraction of registers that are 0.
fn sigma(share: f64) -> f64 {
    if share == 1.0 {
        return f64::INFINITY;
    }
    let (mut power, mut weight, mut sum) = (share, 1.0, share);
    loop {
        power *= power;
        let next = sum + power * weight;
        if next == sum {
            return sum;
        }
        (sum, weight) = (next, weight * 2.0);
    }
}

/// Correction for the fraction of registers below the maximum rank.
fn tau(share: f64) -> f64 {
    if share == 0.0 || share == 1.0 {
        return 0.0;
    }
    let (mut root, mut weight, mut sum) = (share, 1.0, 1.0 - share);
    loop {
        (root, weight) = (root.sqrt(), weight * 0.5);
        let next = sum - (1.0 - root) * (1.0 - root) * weight;
        if next == sum {
            return sum / 3.0;
        }
        sum = next;
    }
}
