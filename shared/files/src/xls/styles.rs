//! Fonts, number formats and cell styles (MS-XLS 2.4.122, 2.4.126, 2.4.353).

use quick_xml::escape::escape;

use super::records::{self, Fields, bits};

const HORIZONTAL: [&str; 8] =
    ["general", "left", "center", "right", "fill", "justify", "centerContinuous", "distributed"];
const VERTICAL: [&str; 2] = ["top", "center"];
/// Border styles, indexed by code. Any higher code is a dashed style.
const LINES: [&str; 8] = ["none", "thin", "medium", "dashed", "dotted", "thick", "double", "hair"];

/// Palette color indexes. Higher indexes are system colors.
const COLORS: std::ops::Range<usize> = 8..64;

/// The color palette, with four bytes per color. Empty if the file uses the default palette.
#[derive(Default)]
pub(super) struct Palette(pub(super) Vec<u8>);

/// The sections of a style sheet, as XML.
#[derive(Default)]
struct Styles {
    formats: String,
    fonts: String,
    fills: String,
    borders: String,
    styles: Vec<String>,
}

/// Returns the equivalent xlsx style sheet.
pub(super) fn style_sheet(stream: &[u8], palette: &Palette) -> String {
    let mut all = Styles::default();
    for (kind, bytes) in records::records(stream).take_while(|(kind, _)| *kind != records::EOF) {
        // A corrupt font or style still occupies its index.
        match kind {
            records::FORMAT => all.formats.extend(number_format(Fields(&bytes))),
            records::FONT => {
                all.fonts += &format!("<font>{}</font>", font(Fields(&bytes), palette).unwrap_or_default())
            }
            records::XF => all.add_style(Fields(&bytes).words().unwrap_or_default(), palette),
            _ => {}
        }
    }
    let Styles { formats, fonts, fills, borders, styles } = all;
    format!(
        "<styleSheet><numFmts>{formats}</numFmts><fonts>{fonts}</fonts><fills>{fills}</fills>\
         <borders>{borders}</borders><cellXfs>{}</cellXfs></styleSheet>",
        styles.concat()
    )
}

fn number_format(mut fields: Fields<'_>) -> Option<String> {
    Some(format!("<numFmt numFmtId='{}' formatCode='{}'/>", fields.word()?, escape(fields.text()?)))
}

fn font(mut fields: Fields<'_>, palette: &Palette) -> Option<String> {
    let [twips, flags, color, weight, _, underline, _] = fields.words()?;
    let (points, color, name) =
        (twips as f64 / 20.0, palette.color("color", color), escape(fields.short_text()?));
    Some(format!(
        "{}<sz val='{points}'/>{color}<name val='{name}'/>",
        font_flags_xml(flags & 2 != 0, flags & 8 != 0, weight, underline)
    ))
}

/// Returns the XML elements for a font's boolean properties. In a conditional format, `weight` and
/// `underline` are unspecified if all their bits are set.
pub(super) fn font_flags_xml(is_italic: bool, is_struck: bool, weight: usize, underline: usize) -> String {
    let marks = [
        ((600..=1000).contains(&weight), "<b/>"),
        (is_italic, "<i/>"),
        (is_struck, "<strike/>"),
        (!matches!(underline & 0xff, 0 | 0xff), "<u/>"),
    ];
    marks.iter().filter_map(|(is_set, mark)| is_set.then_some(*mark)).collect()
}

/// Converts a font number to an index. Number 4 is never used.
pub(super) fn font_position(number: usize) -> usize {
    number - usize::from(number > 4)
}

/// Builds a cell's border element from its line styles and colors.
pub(super) fn border([lines, sides, ends]: [usize; 3], palette: &Palette) -> String {
    let side = |(name, place, colors): (&str, u32, usize)| {
        let line = LINES.get(bits(lines, 4 * place, 4)).unwrap_or(&"dashed");
        format!("<{name} style='{line}'>{}</{name}>", palette.color("color", bits(colors, place % 2 * 7, 7)))
    };
    let border = [("left", 0, sides), ("right", 1, sides), ("top", 2, ends), ("bottom", 3, ends)].map(side);
    format!("<border>{}</border>", border.concat())
}

impl Styles {
    fn add_style(
        &mut self,
        [font, format, _, align, indent, lines, sides, ends, pattern, fill]: [usize; 10],
        palette: &Palette,
    ) {
        self.borders += &border([lines, sides, ends], palette);
        let pattern = ["none", "solid"].get(bits(pattern, 10, 6)).unwrap_or(&"lightGray");
        let color = palette.color("fgColor", bits(fill, 0, 7));
        self.fills += &format!("<fill><patternFill patternType='{pattern}'>{color}</patternFill></fill>");
        let (own, font) = (self.styles.len(), font_position(font));
        self.styles.push(format!(
            "<xf numFmtId='{format}' fontId='{font}' fillId='{own}' borderId='{own}'>\
             <alignment horizontal='{}' wrapText='{}' vertical='{}' textRotation='{}' indent='{}' \
             shrinkToFit='{}'/></xf>",
            HORIZONTAL[bits(align, 0, 3)],
            bits(align, 3, 1),
            VERTICAL.get(bits(align, 4, 3)).unwrap_or(&"bottom"),
            bits(align, 8, 8),
            bits(indent, 0, 4),
            bits(indent, 4, 1),
        ));
    }
}

impl Palette {
    /// Returns a color element, or nothing for a system color.
    pub(super) fn color(&self, element: &str, number: usize) -> String {
        match number.checked_sub(COLORS.start).and_then(|at| self.0.as_chunks().0.get(at)) {
            _ if number >= COLORS.end => String::new(),
            Some([red, green, blue, _]) => format!("<{element} rgb='FF{red:02X}{green:02X}{blue:02X}'/>"),
            None => format!("<{element} indexed='{number}'/>"),
        }
    }
}
