//! Search areas and the score ranges that cover them.
//!
//! Each score range corresponds to a grid cell. Cells are derived from the area's exact bounds, so no point
//! is missed. The cell size and order match Redis, because they determine the order of results when neither
//! `ASC` nor `DESC` is given.

use std::f64::consts::FRAC_PI_2;
use std::ops::{Range, RangeInclusive};

use super::point::{BITS_MAX, EARTH_RADIUS_M, LATITUDE, LONGITUDE, Point, degrees, interleave};

/// Half the length of the equator in the Mercator projection, in meters.
const HALF_EQUATOR_M: f64 = 20_037_726.37;

/// Maximum number of grid cells per search. If more would be needed, a coarser grid is used.
const CELLS_MAX: usize = 64;

/// Margin added to the bounds to allow for rounding errors, in degrees (about a centimeter).
const MARGIN: f64 = 1e-7;

/// The order in which cells are searched, given as (east, north) offsets from the center cell.
const CELL_ORDER: [(i32, i32); 9] =
    [(0, 0), (0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1)];

/// The shape of an area. Lengths are in meters.
pub(super) enum GeoShape {
    /// Points within a radius of the center.
    Circle { radius: f64 },
    /// A box that extends the given distances east-west and north-south from the center.
    Box { half_width: f64, half_height: f64 },
    /// A polygon with the given vertices. Edges are straight lines in longitude/latitude coordinates and
    /// never cross the antimeridian.
    Polygon(Vec<Point>),
}

/// A search area.
pub(super) struct Area {
    /// The point from which distances are measured.
    pub(super) centre: Point,
    pub(super) shape: GeoShape,
}

/// An area's bounding box, in degrees. May exceed the valid coordinate range.
#[derive(Clone, Copy)]
struct BoundingBox {
    west: f64,
    east: f64,
    south: f64,
    north: f64,
}

impl Area {
    /// Returns a point's distance from the center in meters, if it is inside the area.
    pub(super) fn distance_if_inside(&self, point: Point) -> Option<f64> {
        let is_inside = match &self.shape {
            GeoShape::Circle { radius } => {
                return Some(self.centre.distance(point)).filter(|far| far <= radius);
            }
            GeoShape::Box { half_width, half_height } => {
                let on_meridian = Point { longitude: self.centre.longitude, ..point };
                on_meridian.distance(self.centre) <= *half_height
                    && point.distance(on_meridian) <= *half_width
            }
            GeoShape::Polygon(corners) => polygon_contains(corners, point),
        };
        is_inside.then(|| self.centre.distance(point))
    }

    /// Returns disjoint score ranges that cover the area.
    pub(super) fn score_ranges(&self) -> Vec<Range<u64>> {
        let (bounds, mut bits) = (self.bounds(), self.grid_bits());
        let (columns, rows) = loop {
            let (columns, rows) = (bounds.columns(bits), bounds.rows(bits));
            let width: usize = columns.iter().map(|columns| columns.clone().count()).sum();
            if bits == 1 || width.saturating_mul(rows.clone().count()) <= CELLS_MAX {
                break (columns, rows);
            }
            bits -= 1;
        };
        let columns = columns.into_iter().flatten();
        let mut cells: Vec<_> =
            columns.flat_map(|column| rows.clone().map(move |row| (column, row))).collect();
        let (column, row) = self.center_cell(bits);
        let step = |index: u32, step| index.wrapping_add_signed(step) % (1 << bits);
        let order = CELL_ORDER.map(|(east, north)| (step(column, east), step(row, north)));
        cells.sort_by_key(|cell| (order.iter().position(|known| known == cell).unwrap_or(usize::MAX), *cell));
        cells.dedup();
        let shift = 2 * (BITS_MAX - bits);
        let numbers = cells.into_iter().map(|(column, row)| interleave(column, row));
        numbers.map(|number| number << shift..(number + 1) << shift).collect()
    }

    fn center_cell(&self, bits: u32) -> (u32, u32) {
        (LONGITUDE.index(self.centre.longitude, bits), LATITUDE.index(self.centre.latitude, bits))
    }

    fn bounds(&self) -> BoundingBox {
        // A sine of 1 or more means the area wraps around the globe.
        let angle = |sine: f64| if sine < 1.0 { degrees(sine.asin()) } else { LONGITUDE.limit };
        let sine = |metres: f64| (metres / EARTH_RADIUS_M).min(FRAC_PI_2).sin();
        let latitude = self.centre.latitude.abs();
        match &self.shape {
            GeoShape::Circle { radius } => {
                self.bounds_around_center(angle(sine(*radius) / latitude.to_radians().cos()), *radius)
            }
            GeoShape::Box { half_width, half_height } => {
                let polemost = (latitude + degrees(half_height / EARTH_RADIUS_M)).min(LATITUDE.limit);
                self.bounds_around_center(
                    2.0 * angle(sine(half_width / 2.0) / polemost.to_radians().cos()),
                    *half_height,
                )
            }
            GeoShape::Polygon(corners) => {
                let none = BoundingBox { west: f64::MAX, east: f64::MIN, south: f64::MAX, north: f64::MIN };
                corners.iter().fold(none, |bounds, corner| BoundingBox {
                    west: bounds.west.min(corner.longitude),
                    east: bounds.east.max(corner.longitude),
                    south: bounds.south.min(corner.latitude),
                    north: bounds.north.max(corner.latitude),
                })
            }
        }
    }

    /// Returns a bounding box around the center, given its east-west extent in degrees and its north-south
    /// extent in meters on each side.
    fn bounds_around_center(&self, sideways: f64, upwards_m: f64) -> BoundingBox {
        let (Point { longitude, latitude }, upwards) = (self.centre, degrees(upwards_m / EARTH_RADIUS_M));
        BoundingBox {
            west: longitude - sideways,
            east: longitude + sideways,
            south: latitude - upwards,
            north: latitude + upwards,
        }
    }

    /// Returns the precision, in bits per coordinate, at which a grid of roughly 3×3 cells covers the area.
    fn grid_bits(&self) -> u32 {
        let latitude = self.centre.latitude.abs();
        let rough = |half_width: f64, half_height: f64| {
            let polemost = (latitude + degrees(half_height / EARTH_RADIUS_M)).to_radians();
            self.bounds_around_center(degrees(half_width / EARTH_RADIUS_M / polemost.cos()), half_height)
        };
        let (reach_m, bounds) = match self.shape {
            GeoShape::Circle { radius } => (radius, rough(radius, radius)),
            GeoShape::Box { half_width, half_height } => {
                (half_width.hypot(half_height), rough(half_width, half_height))
            }
            GeoShape::Polygon(_) => {
                let bounds @ BoundingBox { west, east, south, north } = self.bounds();
                let corners = [(west, south), (west, north), (east, south), (east, north)];
                let far =
                    corners.map(|(longitude, latitude)| self.centre.distance(Point { longitude, latitude }));
                (far.into_iter().fold(0.0, f64::max), bounds)
            }
        };
        let doublings =
            (0..32).take_while(|times| reach_m * 2_f64.powi(*times) < HALF_EQUATOR_M).count() as u32;
        // Cells are narrower near the poles.
        let coarser = 1 + u32::from(latitude > 66.0) + u32::from(latitude > 80.0);
        let bits = doublings.saturating_sub(coarser).clamp(1, BITS_MAX);
        let (column, row) = self.center_cell(bits);
        let neighbour = |index: u32, step| index.wrapping_add_signed(step) % (1 << bits);
        let covers = LONGITUDE.start(neighbour(column, -1), bits) <= bounds.west
            && LONGITUDE.start(neighbour(column, 1) + 1, bits) >= bounds.east
            && LATITUDE.start(neighbour(row, -1), bits) <= bounds.south
            && LATITUDE.start(neighbour(row, 1) + 1, bits) >= bounds.north;
        if covers { bits } else { (bits - 1).max(1) }
    }
}

impl BoundingBox {
    /// Returns the grid columns that intersect the bounding box, wrapping around at the antimeridian.
    fn columns(self, bits: u32) -> Vec<RangeInclusive<u32>> {
        let turned = [-360.0, 0.0, 360.0].map(|turn| (self.west + turn - MARGIN, self.east + turn + MARGIN));
        let real =
            turned.into_iter().filter(|(west, east)| *west <= LONGITUDE.limit && *east >= -LONGITUDE.limit);
        real.map(|(west, east)| LONGITUDE.index(west, bits)..=LONGITUDE.index(east, bits)).collect()
    }

    fn rows(self, bits: u32) -> RangeInclusive<u32> {
        LATITUDE.index(self.south - MARGIN, bits)..=LATITUDE.index(self.north + MARGIN, bits)
    }
}

/// Returns a polygon's center: the 3D mean of its vertices, projected onto the surface.
pub(super) fn polygon_center(corners: &[Point]) -> Point {
    let sum = corners.iter().fold([0.0; 3], |[x, y, z], corner| {
        let (longitude, latitude) = (corner.longitude.to_radians(), corner.latitude.to_radians());
        [x + latitude.cos() * longitude.cos(), y + latitude.cos() * longitude.sin(), z + latitude.sin()]
    });
    let [x, y, z] = sum.map(|sum: f64| sum / corners.len() as f64);
    Point { longitude: degrees(y.atan2(x)), latitude: degrees(z.atan2((x * x + y * y).sqrt())) }
}

/// Returns true if a ray cast east from the point crosses an odd number of edges.
fn polygon_contains(corners: &[Point], point: Point) -> bool {
    let edges = corners.iter().cycle().skip(1).zip(corners);
    let crossed = edges.filter(|(from, to)| {
        let (east, north) = (to.longitude - from.longitude, to.latitude - from.latitude);
        (from.latitude > point.latitude) != (to.latitude > point.latitude)
            && point.longitude < east * (point.latitude - from.latitude) / north + from.longitude
    });
    crossed.count() % 2 == 1
}
