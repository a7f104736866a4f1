//! Random numbers from the OS. Engines do not call these functions directly; an [`Rng`] is passed to them.

/// A small, seedable random number generator for engines (xorshift64*). Do not use it for secrets.
#[derive(Debug, Clone)]
pub struct Rng {
    state: u64,
}

impl Rng {
    /// Creates a generator from a seed. The same seed produces the same sequence.
    pub fn from_seed(seed: u64) -> Rng {
        Rng { state: splitmix(seed).max(1) }
    }

    /// Creates a generator seeded by the OS.
    pub fn from_system() -> Rng {
        Rng::from_seed(random_u64())
    }

    /// 64 random bits.
    pub fn next_u64(&mut self) -> u64 {
        self.state ^= self.state >> 12;
        self.state ^= self.state << 25;
        self.state ^= self.state >> 27;
        self.state.wrapping_mul(0x2545_F491_4F6C_DD1D)
    }

    /// Returns a number less than `bound`, or 0 if `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        ((u128::from(self.next_u64()) * u128::from(bound)) >> 64) as u64
    }
}

/// Fills a buffer with random bytes from the OS, suitable for ids and seeds.
#[cfg(not(feature = "sim"))]
pub fn fill(buffer: &mut [u8]) {
    if getrandom::fill(buffer).is_err() {
        // The OS has no randomness source (never observed since Linux 3.17). The clock and buffer address
        // differ between processes, which is enough for ids and seeds.
        let mut rng = Rng::from_seed(super::time::now_us() ^ buffer.as_ptr().addr() as u64);
        buffer.iter_mut().for_each(|byte| *byte = rng.next_u64() as u8);
    }
}

/// Fills a buffer with random bytes derived from the simulation seed. Used for ids and seeds.
#[cfg(feature = "sim")]
pub use super::sim::fill;

/// Fills a buffer with cryptographically secure random bytes.
///
/// # Errors
/// Fails if the OS has no secure randomness source.
#[cfg(not(feature = "sim"))]
pub fn fill_secret(buffer: &mut [u8]) -> std::io::Result<()> {
    getrandom::fill(buffer).map_err(|error| std::io::Error::other(error.to_string()))
}

/// Fills a buffer with random bytes that are predictable from the simulation seed.
///
/// # Errors
///
/// Never fails in the simulation.
#[cfg(feature = "sim")]
pub fn fill_secret(buffer: &mut [u8]) -> std::io::Result<()> {
    fill(buffer);
    Ok(())
}

/// 64 random bits from the system.
pub fn random_u64() -> u64 {
    let mut bytes = [0; 8];
    fill(&mut bytes);
    u64::from_le_bytes(bytes)
}

fn splitmix(seed: u64) -> u64 {
    let mut z = seed.wrapping_add(0x9E37_79B9_7F4A_7C15);
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ (z >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeded_values_are_reproducible_and_in_range() {
        let (mut a, mut b) = (Rng::from_seed(7), Rng::from_seed(7));
        assert!((0..1_000).all(|_| a.next_u64() == b.next_u64()));
        assert!((0..1_000).all(|_| a.below(10) < 10));
        assert_eq!(a.below(0), 0);
    }
}
