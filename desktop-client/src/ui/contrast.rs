//! Letters that are readable on any colour.

use relm4::gtk::gdk;

/// Returns black or white: the one that is easier to read on this colour (relative luminance of WCAG 2).
pub fn letters_on(color: &gdk::RGBA) -> gdk::RGBA {
    if luminance(color) > 0.36 { gdk::RGBA::BLACK } else { gdk::RGBA::WHITE }
}

/// Returns the colour of letters, made darker or lighter until it is readable on a background. WCAG 2 asks
/// for a contrast of 4.5.
pub fn readable(color: &gdk::RGBA, background: &gdk::RGBA) -> gdk::RGBA {
    const CONTRAST_MIN: f32 = 4.5;
    const STEPS: u8 = 10;
    let behind = luminance(background) + 0.05;
    let is_readable = |color: &gdk::RGBA| {
        let letters = luminance(color) + 0.05;
        letters.max(behind) / letters.min(behind) >= CONTRAST_MIN
    };
    let end = letters_on(background);
    let mut shades = (0..=STEPS).map(|step| mixed(color, &end, f32::from(step) / f32::from(STEPS)));
    shades.find(is_readable).unwrap_or(end)
}

/// Returns a colour between two others. `share` is that of the second one.
pub fn mixed(from: &gdk::RGBA, to: &gdk::RGBA, share: f32) -> gdk::RGBA {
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
    use crate::session::person::PALETTE;

    #[test]
    fn letters_are_white_on_the_palette_and_black_on_bright_colours() {
        let letters = |color: &str| letters_on(&gdk::RGBA::parse(color).unwrap());
        assert!(PALETTE.iter().all(|color| letters(color) == gdk::RGBA::WHITE));
        assert!(["#ffff00", "#ffffff", "#8ff0a4"].iter().all(|color| letters(color) == gdk::RGBA::BLACK));
    }

    #[test]
    fn the_colours_of_cells_are_readable_in_light_and_dark() {
        let color = |color: &str| gdk::RGBA::parse(color).unwrap();
        let (light, dark) = (color("#ffffff"), color("#1e1e1e"));
        for shade in rustidocs_sheet::style::palette::palette() {
            let letters = color(shade.letters);
            assert_eq!(readable(&letters, &light), letters, "{}", shade.name);
            assert!(luminance(&readable(&letters, &dark)) > luminance(&letters), "{}", shade.name);
            assert_eq!(letters_on(&color(shade.fill)), gdk::RGBA::BLACK, "{}", shade.name);
        }
    }
}
