//! Cell border styles, drawn as rectangles.

use rustidocs_sheet::style::BorderLine;

/// Calls `paint` for each segment of a border, passing the segment's start, end, offset from the gridline,
/// and thickness. All values are in pixels.
pub(super) fn stroke(line: BorderLine, (start, end): (f64, f64), paint: impl Fn(f64, f64, f64, f64)) {
    let gaps = |length: f64, gap: f64| {
        let parts = std::iter::successors(Some(start), |from| Some(from + length + gap));
        for from in parts.take_while(|from| *from < end) {
            paint(from, (from + length).min(end), 0.0, 1.0);
        }
    };
    match line {
        BorderLine::Thin => paint(start, end, 0.0, 1.0),
        BorderLine::Medium => paint(start, end, 0.0, 2.0),
        BorderLine::Thick => paint(start, end, 1.0, 3.0),
        BorderLine::Dashed => gaps(4.0, 3.0),
        BorderLine::Dotted => gaps(1.0, 2.0),
        BorderLine::Double => {
            paint(start, end, 1.0, 1.0);
            paint(start, end, -1.0, 1.0);
        }
    }
}
