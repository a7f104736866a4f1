//! Text colors that are legible on any background.

use relm4::gtk::gdk;

/// Returns black or white, whichever is more legible on this color (WCAG 2 relative luminance).
pub fn text_color_on(color: &gdk::RGBA) -> gdk::RGBA {
    if luminance(color) > 0.36 { gdk::RGBA::BLACK } else { gdk::RGBA::WHITE }
}

/// Darkens or lightens a text color until it is legible on a background. WCAG 2 requires a contrast ratio of
/// 4.5.
pub fn ensure_contrast(color: &gdk::RGBA, background: &gdk::RGBA) -> gdk::RGBA {
    const CONTRAST_MIN: f32 = 4.5;
    const STEPS: u8 = 10;
    let behind = luminance(background) + 0.05;
    let is_readable = |color: &gdk::RGBA| {
        let letters = luminance(color) + 0.05;
        letters.max(behind) / letters.min(behind) >= CONTRAST_MIN
    };
    let end = text_color_on(background);
    let mut shades = (0..=STEPS).map(|step| blend(color, &end, f32::from(step) / f32::from(STEPS)));
    shades.find(is_readable).unwrap_or(end)
}

/// Adapts a cell's fill color to the theme. In a dark theme, light colors are darkened but keep their hue,
/// and white is replaced by the background color.
pub fn themed_fill(fill: &gdk::RGBA, background: &gdk::RGBA) -> gdk::RGBA {
    let (red, green, blue) = (fill.red(), fill.green(), fill.blue());
    let paleness = (red.max(green).max(blue) + red.min(green).min(blue) - 1.0).max(0.0);
    let shift = paleness * (1.0 - background.green());
    gdk::RGBA::new(red - shift, green - shift, blue - shift, fill.alpha())
}

/// Blends two colors. `share` is the weight of the second color.
pub fn blend(from: &gdk::RGBA, to: &gdk::RGBA, share: f32) -> gdk::RGBA {
    let mix = |a: f32, b: f32| a + (b - a) * share;
    gdk::RGBA::new(mix(from.red(), to.red()), mix(from.green(), to.green()), mix(from.blue(), to.blue()), 1.0)
}

fn luminance(color: &gdk::RGBA) -> f32 {
    let part = |weight: f32, value: f32| weight * value.powf(2.2);
    part(0.2126, color.red()) + part(0.7152, color.green()) + part(0.0722, color.blue())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::collaborator::PALETTE;

    #[test]
    fn banded_rows_use_dark_colors_only_in_dark_theme() {
        let [band, navy, dark] = ["#dae3f3", "#1f3864", "#1e1e1e"].map(|it| gdk::RGBA::parse(it).unwrap());
        assert_eq!(themed_fill(&band, &gdk::RGBA::WHITE), band);
        assert!((luminance(&dark)..0.05).contains(&luminance(&themed_fill(&band, &dark))));
        assert_eq!(themed_fill(&navy, &dark), navy);
    }

    #[test]
    fn text_color_contrasts_with_its_background() {
        let letters = |color: &str| text_color_on(&gdk::RGBA::parse(color).unwrap());
        assert!(PALETTE.iter().all(|color| letters(color) == gdk::RGBA::WHITE));
        assert!(["#ffff00", "#ffffff", "#8ff0a4"].iter().all(|color| letters(color) == gdk::RGBA::BLACK));
    }

    #[test]
    fn cell_colors_are_legible_in_light_and_dark_themes() {
        let color = |color: &str| gdk::RGBA::parse(color).unwrap();
        let (light, dark) = (color("#ffffff"), color("#1e1e1e"));
        for shade in rustidocs_sheet::style::palette::palette() {
            let letters = color(shade.letters);
            assert_eq!(ensure_contrast(&letters, &light), letters, "{}", shade.name);
            assert!(luminance(&ensure_contrast(&letters, &dark)) > luminance(&letters), "{}", shade.name);
            assert_eq!(text_color_on(&color(shade.fill)), gdk::RGBA::BLACK, "{}", shade.name);
        }
    }
}
