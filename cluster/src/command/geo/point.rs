//! Geographic points, distances and geohashes.
//!
//! A score interleaves 26 bits of longitude with 26 bits of latitude. Because scores and distances are
//! visible to clients, the constants and the order of operations are chosen to reproduce Redis's results
//! exactly.

use std::f64::consts::PI;

/// Radius of a spherical Earth, in meters.
pub(super) const EARTH_RADIUS_M: f64 = 6_372_797.560_856;

/// Bits per coordinate in a score.
pub(super) const BITS_MAX: u32 = 26;

/// The longitude axis.
pub(super) const LONGITUDE: Axis = Axis { limit: 180.0 };

/// The Web Mercator (EPSG:3857) latitude axis, which excludes the poles.
pub(super) const LATITUDE: Axis = Axis { limit: 85.051_128_78 };

/// A coordinate axis divided into equal intervals.
#[derive(Clone, Copy)]
pub(super) struct Axis {
    /// Maximum absolute value, in degrees.
    pub(super) limit: f64,
}

impl Axis {
    /// Divides the axis into 2^`bits` intervals and returns the index of the one containing the value. A
    /// value equal to the upper limit falls into an extra interval.
    pub(super) fn index(self, degrees: f64, bits: u32) -> u32 {
        let share = (degrees.clamp(-self.limit, self.limit) + self.limit) / (2.0 * self.limit);
        (share * f64::from(1_u32 << bits)) as u32
    }

    /// Returns the start of an interval, in degrees.
    pub(super) fn start(self, index: u32, bits: u32) -> f64 {
        -self.limit + f64::from(index) / f64::from(1_u32 << bits) * (2.0 * self.limit)
    }

    fn midpoint(self, index: u32) -> f64 {
        let sum = self.start(index, BITS_MAX) + self.start(index.wrapping_add(1), BITS_MAX);
        (sum / 2.0).clamp(-self.limit, self.limit)
    }
}

/// A geographic point.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Point {
    /// Degrees east.
    pub(super) longitude: f64,
    /// Degrees north.
    pub(super) latitude: f64,
}

impl Point {
    /// Returns the center of the cell encoded by a score.
    pub(super) fn from_score(score: f64) -> Point {
        let bits = score as i64 as u64;
        Point {
            longitude: LONGITUDE.midpoint(even_bits(bits >> 1)),
            latitude: LATITUDE.midpoint(even_bits(bits)),
        }
    }

    /// Returns the score.
    pub(super) fn score(self) -> u64 {
        self.bits(LATITUDE)
    }

    /// Returns the standard 11-character geohash, which uses the full latitude range. The last character is
    /// always `0`.
    pub(super) fn geohash(self) -> [u8; 11] {
        const LETTERS: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";
        let bits = self.bits(Axis { limit: 90.0 });
        std::array::from_fn(|at| if at < 10 { LETTERS[(bits >> (47 - 5 * at) & 31) as usize] } else { b'0' })
    }

    /// Returns the great-circle distance in meters (haversine formula).
    pub(super) fn distance(self, other: Point) -> f64 {
        let (from, to) = (self.latitude.to_radians(), other.latitude.to_radians());
        let east = ((other.longitude.to_radians() - self.longitude.to_radians()) / 2.0).sin();
        if east == 0.0 {
            return EARTH_RADIUS_M * (to - from).abs();
        }
        let north = ((to - from) / 2.0).sin();
        let haversine = north * north + from.cos() * to.cos() * east * east;
        2.0 * EARTH_RADIUS_M * haversine.min(1.0).sqrt().asin()
    }

    fn bits(self, latitudes: Axis) -> u64 {
        interleave(LONGITUDE.index(self.longitude, BITS_MAX), latitudes.index(self.latitude, BITS_MAX))
    }
}

/// Converts radians to degrees. Avoids `f64::to_degrees`, which uses multiplication and can differ in the
/// last digit.
pub(super) fn degrees(radians: f64) -> f64 {
    radians / (PI / 180.0)
}

/// Returns a cell number, with the column in the odd bits and the row in the even bits.
pub(super) fn interleave(column: u32, row: u32) -> u64 {
    let spread = |number: u32| (0..32).fold(0, |bits, at| bits | u64::from(number >> at & 1) << (2 * at));
    spread(column) << 1 | spread(row)
}

/// Extracts the even bits. Each step merges adjacent groups.
fn even_bits(bits: u64) -> u32 {
    const GROUPS: [(u32, u64); 5] = [
        (1, 0x3333_3333_3333_3333),
        (2, 0x0F0F_0F0F_0F0F_0F0F),
        (4, 0x00FF_00FF_00FF_00FF),
        (8, 0x0000_FFFF_0000_FFFF),
        (16, 0x0000_0000_FFFF_FFFF),
    ];
    GROUPS.iter().fold(bits & 0x5555_5555_5555_5555, |bits, (gap, mask)| (bits | bits >> gap) & mask) as u32
}
