//! The color picker palette. The web app uses the same table.

use crate::Style;

/// A color with text and fill variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PaletteColor {
    /// The English name.
    pub name: &'static str,
    /// The dark shade for text, as `#rrggbb`.
    pub letters: &'static str,
    /// The light shade for fills, as `#rrggbb`.
    pub fill: &'static str,
}

impl PaletteColor {
    /// Returns a style with this fill and text color.
    pub fn style(&self) -> Style {
        let (fill, color) = (Some(self.fill.to_owned()), Some(self.letters.to_owned()));
        Style { fill, color, ..Style::default() }
    }
}

/// Returns all colors in order.
pub fn palette() -> impl Iterator<Item = PaletteColor> {
    include_str!("palette.tsv").lines().filter_map(|line| {
        let mut fields = line.split('\t');
        Some(PaletteColor { name: fields.next()?, letters: fields.next()?, fill: fields.next()? })
    })
}
