//! Chart colors for light and dark mode.

use plotters::style::RGBColor;

/// A chart's colors.
#[derive(Debug)]
pub(super) struct Theme {
    /// The background.
    pub(super) paper: RGBColor,
    /// The color of titles and names.
    pub(super) ink: RGBColor,
    /// Axis labels.
    pub(super) quiet: RGBColor,
    /// Gridlines.
    pub(super) grid: RGBColor,
    /// The axes.
    pub(super) axis: RGBColor,
    /// Colors for the first ten series.
    series: [RGBColor; 10],
}

const LIGHT: Theme = Theme {
    paper: RGBColor(0xff, 0xff, 0xff),
    ink: RGBColor(0x1d, 0x21, 0x29),
    quiet: RGBColor(0x4f, 0x57, 0x64),
    grid: RGBColor(0xe3, 0xe6, 0xeb),
    axis: RGBColor(0x9a, 0xa1, 0xad),
    series: [
        RGBColor(0x1f, 0x6f, 0xd0),
        RGBColor(0xd9, 0x5f, 0x0e),
        RGBColor(0x2a, 0x8c, 0x55),
        RGBColor(0x8e, 0x3f, 0xb0),
        RGBColor(0xc0, 0x9a, 0x00),
        RGBColor(0xc4, 0x2b, 0x52),
        RGBColor(0x13, 0x8f, 0xa3),
        RGBColor(0x7a, 0x5a, 0x3c),
        RGBColor(0xe0, 0x7a, 0xb0),
        RGBColor(0x6b, 0x74, 0x82),
    ],
};

const DARK: Theme = Theme {
    paper: RGBColor(0x26, 0x28, 0x2d),
    ink: RGBColor(0xee, 0xef, 0xf2),
    quiet: RGBColor(0xb4, 0xba, 0xc5),
    grid: RGBColor(0x3c, 0x40, 0x48),
    axis: RGBColor(0x7c, 0x83, 0x90),
    series: [
        RGBColor(0x6e, 0xae, 0xf7),
        RGBColor(0xff, 0x9b, 0x5c),
        RGBColor(0x62, 0xc9, 0x8d),
        RGBColor(0xcf, 0x94, 0xea),
        RGBColor(0xec, 0xcb, 0x52),
        RGBColor(0xff, 0x86, 0xa3),
        RGBColor(0x5b, 0xd0, 0xe2),
        RGBColor(0xc9, 0xa5, 0x82),
        RGBColor(0xf7, 0xb4, 0xd6),
        RGBColor(0xa9, 0xb2, 0xc0),
    ],
};

impl Theme {
    pub(super) fn for_mode(is_dark: bool) -> &'static Theme {
        if is_dark { &DARK } else { &LIGHT }
    }

    /// Returns the custom color of a series, falling back to the next theme color.
    pub(super) fn series_color(&self, series: &super::plot::Series) -> RGBColor {
        series
            .own_color
            .map_or_else(|| self.color(series.color), |[red, green, blue]| RGBColor(red, green, blue))
    }

    /// Returns the color for a series or slice. Once the ten base colors are used up, lighter variants are
    /// used, followed by darker variants.
    pub(super) fn color(&self, place: usize) -> RGBColor {
        let color = self.series[place % self.series.len()];
        match place / self.series.len() {
            0 => color,
            1 => blend(color, self.paper, 0.45),
            _ => blend(color, self.ink, 0.45),
        }
    }
}

fn blend(one: RGBColor, other: RGBColor, share: f64) -> RGBColor {
    let mix = |a: u8, b: u8| (f64::from(a) + (f64::from(b) - f64::from(a)) * share).round() as u8;
    RGBColor(mix(one.0, other.0), mix(one.1, other.1), mix(one.2, other.2))
}
