//! Theme colors and indexed colors (ECMA-376 part 1, 18.8.27, 20.1.6.2).

use rustidocs_sheet::style::{blend, rgb};

use crate::FileError;
use crate::element::Element;
use crate::package::{Package, number};

/// Theme colors, in index order.
const NAMES: [&str; 12] = [
    "lt1", "dk1", "lt2", "dk2", "accent1", "accent2", "accent3", "accent4", "accent5", "accent6", "hlink",
    "folHlink",
];

/// The default theme.
const USUAL: &str = "ffffff 000000 eeece1 1f497d 4f81bd c0504d 9bbb59 8064a2 4bacc6 f79646 0000ff 800080";

/// Indexed colors, starting at 8. Indexes below 8 repeat the first eight.
const NUMBERED: &str = "000000 ffffff ff0000 00ff00 0000ff ffff00 ff00ff 00ffff 800000 008000 000080 808000 800080 \
    008080 c0c0c0 808080 9999ff 993366 ffffcc ccffff 660066 ff8080 0066cc ccccff 000080 ff00ff ffff00 00ffff \
    800080 800000 008080 0000ff 00ccff ccffff ccffcc ffff99 99ccff ff99cc cc99ff ffcc99 3366ff 33cccc 99cc00 \
    ffcc00 ff9900 ff6600 666699 969696 003366 339966 003300 333300 993300 993366 333399 333333";

/// A theme's colors as RGB.
pub(super) struct Theme(Vec<[u8; 3]>);

impl Theme {
    pub(super) fn read(package: &mut Package<'_>) -> Result<Theme, FileError> {
        let mut colors: Vec<[u8; 3]> = USUAL.split(' ').filter_map(parse_hex).collect();
        package.visit_trees("xl/theme/theme1.xml", &["clrScheme"], |scheme| {
            for (name, color) in NAMES.iter().zip(&mut colors) {
                let own = scheme.child(name).and_then(|it| it.children.first());
                *color = own
                    .and_then(|it| parse_hex(&it.attribute("lastClr").or(it.attribute("val"))?))
                    .unwrap_or(*color);
            }
        })?;
        Ok(Theme(colors))
    }

    /// Returns the theme color at an index, as `#rrggbb`.
    pub(super) fn color_at(&self, number: usize) -> Option<String> {
        self.0.get(number).map(|color| adjust_lightness(*color, 1.0, 0.0))
    }

    /// Reads a worksheet color. Returns `None` if the color is set to automatic.
    pub(super) fn cell_color(&self, color: &Element) -> Option<String> {
        let numbered = || {
            number(&color.start, "indexed")
                .and_then(|at: usize| NUMBERED.split_whitespace().nth(at.checked_sub(8).unwrap_or(at)))
        };
        let themed = || self.0.get(number::<usize>(&color.start, "theme")?).copied();
        let base = color
            .attribute("rgb")
            .and_then(|argb| parse_hex(&argb))
            .or_else(themed)
            .or_else(|| parse_hex(numbered()?))?;
        let tint: f64 = number(&color.start, "tint").unwrap_or(0.0);
        Some(adjust_lightness(base, 1.0 - tint.abs(), tint.max(0.0)))
    }

    /// Reads the color from a drawing element such as `solidFill`.
    pub(super) fn drawing_color(&self, fill: &Element) -> Option<String> {
        let color = fill.children.first()?;
        let value = color.attribute("lastClr").or(color.attribute("val"))?;
        let name = value.replace("bg", "lt").replace("tx", "dk");
        let base = NAMES
            .iter()
            .position(|own| *own == name)
            .and_then(|at| self.0.get(at).copied())
            .or_else(|| parse_hex(&value))?;
        let share = |name| color.setting(name)?.parse::<f64>().ok().map(|value| value / 100_000.0);
        Some(adjust_lightness(base, share("lumMod").unwrap_or(1.0), share("lumOff").unwrap_or(0.0)))
    }
}

/// Parses the last six hex digits of a string.
fn parse_hex(text: &str) -> Option<[u8; 3]> {
    rgb(&format!("#{}", text.get(text.len().checked_sub(6)?..)?))
}

/// Scales and then offsets a color's lightness, preserving hue and saturation.
fn adjust_lightness(color: [u8; 3], times: f64, plus: f64) -> String {
    let parts = color.map(|part| f64::from(part) / 255.0);
    let old = (parts.into_iter().fold(0.0, f64::max) + parts.into_iter().fold(1.0, f64::min)) / 2.0;
    let new = (old * times + plus).clamp(0.0, 1.0);
    let range = |lightness: f64| 1.0 - (2.0 * lightness - 1.0).abs();
    let stretch = if range(old) > 0.0 { range(new) / range(old) } else { 0.0 };
    let color = parts.map(|part| ((new + (part - old) * stretch) * 255.0).round() as u8);
    blend(color, color, 0.0)
}
