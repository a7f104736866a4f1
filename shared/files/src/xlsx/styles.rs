//! Cell style import and export.

use calamine::{BorderStyle, Color, FillPattern, HorizontalAlignment};
use rust_xlsxwriter::{Format, FormatAlign, FormatBorder, FormatUnderline};
use rustidocs_sheet::Locale;
use rustidocs_sheet::style::{Align, Border, BorderLine, Borders, Style, USUAL_SIZE, VerticalAlign};

/// Maximum length of an imported number format, in bytes.
const FORMAT_BYTES_MAX: usize = 200;

/// Built-in ids of the locale-dependent number formats: date, and date with time.
const DATE: u32 = 14;
const DATE_AND_TIME: u32 = 22;

/// Reads a style. Black text is treated as having no explicit color.
pub(super) fn read(theirs: &calamine::Style, locale: &Locale) -> Style {
    let mut style = Style::default();
    if let Some(font) = &theirs.font {
        (style.bold, style.italic) = (font.is_bold(), font.is_italic());
        (style.underline, style.strike) = (font.has_underline(), font.has_strikethrough());
        style.color = font.color.filter(|color| !color.is_black()).map(hex);
        (style.font, style.size) = normalize_font(font.name.clone(), font.size);
    }
    if let Some(fill) = theirs.fill.as_ref().filter(|fill| fill.pattern == FillPattern::Solid) {
        style.fill = fill.get_color().map(hex);
    }
    // White text would be invisible once its background pattern is dropped.
    style
        .color
        .take_if(|color| color == "#ffffff" && style.fill.is_none() && has_unsupported_features(theirs));
    if let Some(alignment) = &theirs.alignment {
        style.align = match alignment.horizontal {
            HorizontalAlignment::Left => Some(Align::Left),
            HorizontalAlignment::Center | HorizontalAlignment::CenterContinuous => Some(Align::Center),
            HorizontalAlignment::Right => Some(Align::Right),
            _ => None,
        };
        style.vertical = match alignment.vertical {
            calamine::VerticalAlignment::Top => Some(VerticalAlign::Top),
            calamine::VerticalAlignment::Center => Some(VerticalAlign::Middle),
            _ => None,
        };
        (style.wrap, style.shrink) = (alignment.wrap_text, alignment.shrink_to_fit);
        style.indent = alignment.indent.filter(|steps| *steps > 0);
    }
    if let Some(borders) = &theirs.borders {
        let [top, right, bottom, left] =
            [&borders.top, &borders.right, &borders.bottom, &borders.left].map(border);
        style.borders = Borders { top, right, bottom, left };
    }
    if let Some(format) = &theirs.number_format {
        style.number_format = match format.format_id {
            Some(DATE) => Some(locale.date_format()),
            Some(DATE_AND_TIME) => Some(format!("{} hh:mm", locale.date_format())),
            Some(id) if format.format_code == "General" => regional_format(id, locale),
            _ => Some(format.format_code.clone()).filter(|code| {
                !code.is_empty() && !code.eq_ignore_ascii_case("General") && code.len() <= FORMAT_BYTES_MAX
            }),
        };
    }
    style
}

/// Returns a built-in format that has no code in the file because it depends on the author's region:
/// currencies, and East Asian and Thai dates, times and numbers (ECMA-376 part 1, 18.8.30).
fn regional_format(id: u32, locale: &Locale) -> Option<String> {
    let code = match id {
        // East Asian dates start with the year.
        27..=31 | 36 | 50..=58 => "yyyy-mm-dd",
        71 | 72 | 81 => return Some(locale.date_format()),
        77 => return Some(format!("{} hh:mm", locale.date_format())),
        32..=35 | 76 => "h:mm:ss",
        5 | 63 => "$#,##0_);($#,##0)",
        6 | 64 => "$#,##0_);[Red]($#,##0)",
        7 | 65 => "$#,##0.00_);($#,##0.00)",
        8 | 66 => "$#,##0.00_);[Red]($#,##0.00)",
        59 => "0",
        60 => "0.00",
        61 => "#,##0",
        62 => "#,##0.00",
        67 => "0%",
        68 => "0.00%",
        69 => "# ?/?",
        70 => "# ??/??",
        73 => "d-mmm",
        74 => "mmm-yy",
        75 => "h:mm",
        78 => "mm:ss",
        79 => "[h]:mm:ss",
        80 => "mm:ss.0",
        _ => return None,
    };
    Some(code.to_owned())
}

/// Converts a font name and point size. The xlsx defaults map to our defaults.
pub(crate) fn normalize_font(name: Option<String>, points: Option<f64>) -> (Option<String>, Option<u16>) {
    let name =
        name.filter(|name| name.len() <= 64 && !matches!(&name[..], "Calibri" | "Aptos Narrow" | "Aptos"));
    (name, points.map(|points| (points * 2.0).round() as u16).filter(|size| *size != USUAL_SIZE && *size > 0))
}

/// Returns true for *Center Across Selection*.
pub(super) fn is_centered_across(theirs: &calamine::Style) -> bool {
    theirs.alignment.as_ref().is_some_and(|it| it.horizontal == HorizontalAlignment::CenterContinuous)
}

/// Returns true if a style has unsupported features.
pub(super) fn has_unsupported_features(theirs: &calamine::Style) -> bool {
    let is_turned = |it: &calamine::Alignment| {
        !matches!(it.text_rotation, calamine::TextRotation::None | calamine::TextRotation::Degrees(0))
    };
    theirs.alignment.as_ref().is_some_and(is_turned)
        || theirs
            .fill
            .as_ref()
            .is_some_and(|fill| !matches!(fill.pattern, FillPattern::None | FillPattern::Solid))
        || theirs
            .borders
            .as_ref()
            .is_some_and(|all| border(&all.diagonal_down).or(border(&all.diagonal_up)).is_some())
}

fn border(theirs: &calamine::Border) -> Option<Border> {
    let line = match theirs.style {
        BorderStyle::None => return None,
        BorderStyle::Medium => BorderLine::Medium,
        BorderStyle::Thick => BorderLine::Thick,
        BorderStyle::Double => BorderLine::Double,
        BorderStyle::Hair | BorderStyle::Dotted => BorderLine::Dotted,
        BorderStyle::Thin => BorderLine::Thin,
        _ => BorderLine::Dashed,
    };
    Some(Border { line, color: theirs.color.filter(|color| !color.is_black()).map(hex) })
}

fn hex(color: Color) -> String {
    format!("#{:02x}{:02x}{:02x}", color.red, color.green, color.blue)
}

/// Converts a style to an xlsx format.
pub(super) fn write(style: &Style) -> Format {
    let switches = [
        (style.bold, Format::set_bold as fn(Format) -> Format),
        (style.italic, Format::set_italic),
        (style.underline, |format| format.set_underline(FormatUnderline::Single)),
        (style.strike, Format::set_font_strikethrough),
        (style.wrap, Format::set_text_wrap),
        (style.shrink, Format::set_shrink),
    ];
    let mut format = switches.iter().filter(|(is_on, _)| *is_on).fold(Format::new(), |it, (_, set)| set(it));
    if let Some(color) = style.color.as_deref().and_then(rgb) {
        format = format.set_font_color(color);
    }
    if let Some(color) = style.fill.as_deref().and_then(rgb) {
        format = format.set_background_color(color);
    }
    if let Some(align) = style.align {
        format = format.set_align(match align {
            Align::Left => FormatAlign::Left,
            Align::Center => FormatAlign::Center,
            Align::Right => FormatAlign::Right,
        });
    }
    if let Some(vertical) = style.vertical {
        format = format.set_align(match vertical {
            VerticalAlign::Top => FormatAlign::Top,
            VerticalAlign::Middle => FormatAlign::VerticalCenter,
            VerticalAlign::Bottom => FormatAlign::Bottom,
        });
    }
    if let Some(font) = style.font_family() {
        format = format.set_font_name(font);
    }
    if style.size.is_some() {
        format = format.set_font_size(style.font_scale() * f64::from(USUAL_SIZE) / 2.0);
    }
    if let Some(steps) = style.indent {
        format = format.set_indent(steps);
    }
    if let Some(code) = &style.number_format {
        format = format.set_num_format(code.as_str());
    }
    type Setter<T> = fn(Format, T) -> Format;
    let sides: [(_, Setter<FormatBorder>, Setter<rust_xlsxwriter::Color>); 4] = [
        (&style.borders.top, Format::set_border_top, Format::set_border_top_color),
        (&style.borders.right, Format::set_border_right, Format::set_border_right_color),
        (&style.borders.bottom, Format::set_border_bottom, Format::set_border_bottom_color),
        (&style.borders.left, Format::set_border_left, Format::set_border_left_color),
    ];
    for (border, set_line, set_color) in sides {
        let Some(border) = border else { continue };
        format = border.color.iter().filter_map(|it| rgb(it)).fold(set_line(format, line(border)), set_color);
    }
    format
}

fn line(border: &Border) -> FormatBorder {
    match border.line {
        BorderLine::Thin => FormatBorder::Thin,
        BorderLine::Medium => FormatBorder::Medium,
        BorderLine::Thick => FormatBorder::Thick,
        BorderLine::Dashed => FormatBorder::Dashed,
        BorderLine::Dotted => FormatBorder::Dotted,
        BorderLine::Double => FormatBorder::Double,
    }
}

/// Parses a `#rrggbb` color. The value comes from the document and may be malformed.
pub(super) fn rgb(color: &str) -> Option<rust_xlsxwriter::Color> {
    let digits = color.strip_prefix('#').filter(|digits| digits.len() == 6)?;
    u32::from_str_radix(digits, 16).ok().map(rust_xlsxwriter::Color::RGB)
}
