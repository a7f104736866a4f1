//! Places on the earth, their distances, and their geohashes.
//!
//! The score of a place has 26 bits of its longitude and 26 of its latitude, in turn. Clients see scores and
//! distances, so the constants and the order of the operations give the digits that Redis gives.

use std::f64::consts::PI;

/// Radius of the earth as a sphere, metres.
pub(super) const EARTH_RADIUS_M: f64 = 6_372_797.560_856;

/// Bits of each coordinate in a score.
pub(super) const BITS_MAX: u32 = 26;

/// Longitudes.
pub(super) const LONGITUDE: Axis = Axis { limit: 180.0 };

/// Latitudes of the Web Mercator projection (EPSG:3857). It leaves out the poles.
pub(super) const LATITUDE: Axis = Axis { limit: 85.051_128_78 };

/// A coordinate that is divided into equal intervals.
#[derive(Clone, Copy)]
pub(super) struct Axis {
    /// Largest value, degrees. The smallest one is its negative.
    pub(super) limit: f64,
}

impl Axis {
    /// Returns the interval of a value, among 2^`bits`. The limit itself has one more interval of its own.
    pub(super) fn index(self, degrees: f64, bits: u32) -> u32 {
        let share = (degrees.clamp(-self.limit, self.limit) + self.limit) / (2.0 * self.limit);
        (share * f64::from(1_u32 << bits)) as u32
    }

    /// Returns the value at which an interval begins, degrees.
    pub(super) fn start(self, index: u32, bits: u32) -> f64 {
        -self.limit + f64::from(index) / f64::from(1_u32 << bits) * (2.0 * self.limit)
    }

    fn middle(self, index: u32) -> f64 {
        let sum = self.start(index, BITS_MAX) + self.start(index.wrapping_add(1), BITS_MAX);
        (sum / 2.0).clamp(-self.limit, self.limit)
    }
}

/// A place.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Point {
    /// Degrees east.
    pub(super) longitude: f64,
    /// Degrees north.
    pub(super) latitude: f64,
}

impl Point {
    /// Returns the middle of the cell that a score names.
    pub(super) fn of_score(score: f64) -> Point {
        let bits = score as i64 as u64;
        Point {
            longitude: LONGITUDE.middle(even_bits(bits >> 1)),
            latitude: LATITUDE.middle(even_bits(bits)),
        }
    }

    /// Returns the score.
    pub(super) fn score(self) -> u64 {
        self.bits(LATITUDE)
    }

    /// Returns the usual geohash, whose latitudes reach the poles. The last of its 11 letters is always `0`.
    pub(super) fn geohash(self) -> [u8; 11] {
        const LETTERS: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";
        let bits = self.bits(Axis { limit: 90.0 });
        std::array::from_fn(|at| if at < 10 { LETTERS[(bits >> (47 - 5 * at) & 31) as usize] } else { b'0' })
    }

    /// Returns the distance on a great circle, metres (haversine formula).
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

/// Converts radians. `f64::to_degrees` multiplies, which may give another last digit.
pub(super) fn degrees(radians: f64) -> f64 {
    radians / (PI / 180.0)
}

/// Returns the number of a cell: the bits of its column at the odd places, and of its row at the even ones.
pub(super) fn interleave(column: u32, row: u32) -> u64 {
    let spread = |number: u32| (0..32).fold(0, |bits, at| bits | u64::from(number >> at & 1) << (2 * at));
    spread(column) << 1 | spread(row)
}

/// Gathers the bits at the even places. Each step joins neighbouring groups.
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
