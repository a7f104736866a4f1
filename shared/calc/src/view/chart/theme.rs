//! Chart colors for light and dark mode.

use rustidocs_sheet::ChartKind;
use rustidocs_sheet::style::{blend, rgb};

use super::plot::Plot;

/// A chart's colors.
#[derive(Debug)]
pub(super) struct Theme {
    /// The background.
    pub(super) paper: &'static str,
    /// The color of titles and names.
    pub(super) ink: &'static str,
    /// Axis labels.
    pub(super) quiet: &'static str,
    /// Gridlines.
    pub(super) grid: &'static str,
    /// The axes.
    pub(super) axis: &'static str,
    /// Colors for the first ten series.
    series: [&'static str; 10],
}

const LIGHT: Theme = Theme {
    paper: "#ffffff",
    ink: "#1d2129",
    quiet: "#4f5764",
    grid: "#e3e6eb",
    axis: "#9aa1ad",
    series: [
        "#1f6fd0", "#d95f0e", "#2a8c55", "#8e3fb0", "#c09a00", "#c42b52", "#138fa3", "#7a5a3c", "#e07ab0",
        "#6b7482",
    ],
};

const DARK: Theme = Theme {
    paper: "#26282d",
    ink: "#eeeff2",
    quiet: "#b4bac5",
    grid: "#3c4048",
    axis: "#7c8390",
    series: [
        "#6eaef7", "#ff9b5c", "#62c98d", "#cf94ea", "#eccb52", "#ff86a3", "#5bd0e2", "#c9a582", "#f7b4d6",
        "#a9b2c0",
    ],
};

impl Theme {
    pub(super) fn for_mode(is_dark: bool) -> &'static Theme {
        if is_dark { &DARK } else { &LIGHT }
    }

    /// Returns the color for a series or slice. Once the ten base colors are used up, lighter variants are
    /// used, followed by darker variants.
    fn color(&self, index: usize) -> String {
        let color = self.series[index % self.series.len()];
        let other = [color, self.paper, self.ink][(index / self.series.len()).min(2)];
        blend(rgb(color).unwrap_or_default(), rgb(other).unwrap_or_default(), 0.45)
    }
}

/// The color of a series or pie slice.
#[derive(Debug, Clone, PartialEq, serde::Serialize, ts_rs::TS)]
pub struct Swatch {
    /// The key in the chart's `colors` option.
    pub key: String,
    /// The name in the legend.
    pub name: String,
    /// `#rrggbb`, or `none`.
    pub color: String,
}

impl Plot {
    /// Returns the color of each series, or of each slice of a pie chart.
    pub fn swatches(&self, is_dark: bool) -> Vec<Swatch> {
        let swatch = |key: String, name: &String, index| {
            let color =
                self.options.color(&key).map_or_else(|| Theme::for_mode(is_dark).color(index), str::to_owned);
            Swatch { key, name: name.clone(), color }
        };
        let (ChartKind::Pie, Some(pie)) = (self.kind, self.series.first()) else {
            return self.series.iter().map(|it| swatch(it.index.to_string(), &it.name, it.index)).collect();
        };
        let slices =
            self.points.iter().zip(&pie.values).zip(0..).filter(|((_, value), _)| **value > Some(0.0));
        let slices = slices.zip(0..shared::limits::CHART_SERIES_MAX);
        slices
            .map(|(((name, _), point), index)| swatch(format!("{}:{point}", pie.index), name, index))
            .collect()
    }
}
