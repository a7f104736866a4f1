//! Draws the chart legend, which maps names to colors.

use rustidocs_sheet::chart::NO_FILL;

use super::svg::{Canvas, ChartRect, LETTERS, RIGHT};
use super::text_layout;
use super::theme::Swatch;

/// Line height in pixels.
const LINE: f64 = 19.0;

/// Color swatch size and the gap after it, in pixels.
const SQUARE: f64 = 10.0;
const GAP: f64 = 6.0;

/// Gap between entries, in pixels.
const BETWEEN: f64 = 16.0;

/// Width for the overflow count, such as `+12`, in pixels.
const REST: f64 = 36.0;

/// Draws the legend entries inside a frame, either one per line or as many per line as will fit. Returns
/// their total height in pixels.
pub(super) fn draw(canvas: &mut Canvas, frame: ChartRect, one_a_line: bool) -> f64 {
    let names: Vec<Swatch> = canvas.swatches.iter().filter(|it| it.color != NO_FILL).cloned().collect();
    let (mut x, mut y) = (0.0, 0.0);
    let room = frame.width - REST;
    for (place, Swatch { color, name, .. }) in names.iter().enumerate() {
        let name = text_layout::ellipsize(name, LETTERS, room - SQUARE - GAP);
        let width = SQUARE + GAP + text_layout::width(&name, LETTERS);
        if place > 0 && (one_a_line || x + width > room) {
            if y + 2.0 * LINE > frame.height {
                let rest = format!("+{}", names.len() - place);
                let end = (frame.x + frame.width, frame.y + y + LINE / 2.0);
                canvas.text(&rest, canvas.theme.quiet, RIGHT, end);
                break;
            }
            (x, y) = (0.0, y + LINE);
        }
        let (left, middle) = (frame.x + x, frame.y + y + LINE / 2.0);
        canvas.rectangle((left, middle - SQUARE / 2.0), (left + SQUARE, middle + SQUARE / 2.0), color);
        canvas.text(&name, canvas.theme.ink, "", (left + SQUARE + GAP, middle));
        x += width + BETWEEN;
    }
    y + LINE
}
