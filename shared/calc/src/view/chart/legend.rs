//! The legend: names with their colours.

use plotters::prelude::{Color, RGBColor, Rectangle};

use super::letters;
use super::picture::{Frame, LETTERS, Outcome, Side, Sketch, units, write};
use super::theme::Theme;

/// Height of a line of names, pixels.
const LINE: f64 = 19.0;

/// Side of the coloured square, and the space after it, pixels.
const SQUARE: f64 = 10.0;
const GAP: f64 = 6.0;

/// Space between two names, pixels.
const BETWEEN: f64 = 16.0;

/// Room for the number of names that do not fit, such as `+12`, pixels.
const REST: f64 = 36.0;

/// Draws names in a frame: each in a line of its own, or as many in a line as fit. Returns their height,
/// pixels.
pub(super) fn draw(
    sketch: &Sketch<'_>,
    theme: &Theme,
    names: &[(RGBColor, String)],
    frame: Frame,
    one_a_line: bool,
) -> Outcome<f64> {
    let (mut x, mut y) = (0.0, 0.0);
    let room = frame.width - REST;
    for (place, (color, name)) in names.iter().enumerate() {
        let name = letters::cut(name, LETTERS, room - SQUARE - GAP);
        let width = SQUARE + GAP + letters::width(&name, LETTERS);
        if place > 0 && (one_a_line || x + width > room) {
            if y + 2.0 * LINE > frame.height {
                let rest = format!("+{}", names.len() - place);
                let end = (frame.x + frame.width, frame.y + y + LINE / 2.0);
                write(sketch, &rest, theme.quiet, Side::Before, end)?;
                break;
            }
            (x, y) = (0.0, y + LINE);
        }
        let (left, middle) = (frame.x + x, frame.y + y + LINE / 2.0);
        let corners = [
            (units(left), units(middle - SQUARE / 2.0)),
            (units(left + SQUARE), units(middle + SQUARE / 2.0)),
        ];
        sketch.draw(&Rectangle::new(corners, color.filled()))?;
        write(sketch, &name, theme.ink, Side::After, (left + SQUARE + GAP, middle))?;
        x += width + BETWEEN;
    }
    Ok(y + LINE)
}
