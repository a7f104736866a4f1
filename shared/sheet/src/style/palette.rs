//! The colours that people choose from. The browser page uses the same table.

use crate::Style;

/// A colour, for letters and for cells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shade {
    /// Its name in English.
    pub name: &'static str,
    /// The dark shade for letters, `#rrggbb`.
    pub letters: &'static str,
    /// The light shade for cells, `#rrggbb`.
    pub fill: &'static str,
}

impl Shade {
    /// Returns a style with this colour for cells and letters.
    pub fn style(&self) -> Style {
        let (fill, color) = (Some(self.fill.to_owned()), Some(self.letters.to_owned()));
        Style { fill, color, ..Style::default() }
    }
}

/// Returns all colours in their order.
pub fn palette() -> impl Iterator<Item = Shade> {
    include_str!("palette.tsv").lines().filter_map(|line| {
        let mut fields = line.split('\t');
        Some(Shade { name: fields.next()?, letters: fields.next()?, fill: fields.next()? })
    })
}
