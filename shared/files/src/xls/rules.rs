//! Conditional formats (MS-XLS 2.4.42, 2.5.95).

use quick_xml::escape::escape;
use rustidocs_sheet::CellRange;

use super::Globals;
use super::formula::{self, FormulaOwner};
use super::records::{Fields, bits};
use super::styles::{self, Palette};

/// Comparison operators, starting at code 1.
const OPERATORS: [&str; 8] = [
    "between",
    "notBetween",
    "equal",
    "notEqual",
    "greaterThan",
    "lessThan",
    "greaterThanOrEqual",
    "lessThanOrEqual",
];

/// Returns the XML element for a rule that applies to the given ranges. For each cell, the first matching
/// rule wins.
pub(super) fn rule(mut fields: Fields<'_>, ranges: &[CellRange], globals: &Globals) -> Option<String> {
    let (kind, operator, lengths) = (fields.byte()?, fields.byte()?, fields.words::<2>()?);
    let format = Fields(fields.bytes(fields.0.len().checked_sub(lengths.iter().sum())?)?);
    let first = ranges.iter().copied().reduce(|one, other| one.bounding_union(&other))?.positions().next()?;
    let mut content = differential_format(format, &globals.palette)?;
    for length in lengths.into_iter().filter(|length| *length > 0) {
        let text = formula::decode(fields.bytes(length)?, length, FormulaOwner::Shared(first), globals);
        content += &format!("<formula>{}</formula>", escape(text));
    }
    let (kind, operator) =
        if kind == 1 { ("cellIs", *OPERATORS.get(operator.checked_sub(1)?)?) } else { ("expression", "") };
    let ranges: Vec<String> = ranges.iter().map(|range| range.name()).collect();
    Some(format!(
        "<conditionalFormatting sqref='{}'><cfRule type='{kind}' operator='{operator}' priority='1' \
         stopIfTrue='1'>{content}</cfRule></conditionalFormatting>",
        ranges.join(" ")
    ))
}

/// Reads a rule's formatting. The high bits of the flags field indicate which blocks follow, and the low bits
/// indicate which properties are unchanged.
fn differential_format(mut fields: Fields<'_>, palette: &Palette) -> Option<String> {
    let (flags, has_code, mut xml) = (fields.long()?, fields.word()? & 1 == 1, String::new());
    let [has_number, has_font, has_alignment, has_border, has_fill] =
        [25, 26, 27, 28, 29].map(|flag| bits(flags, flag, 1) == 1);
    if has_number {
        fields.skip(2)?;
        if has_code {
            xml += &format!("<numFmt formatCode='{}'/>", escape(fields.text()?));
        }
    }
    if has_font {
        let [marks, _, weight, _, underline, _, color, _, _, _, unchanged, ..] =
            fields.skip(68)?.words::<25>()?;
        let [is_italic, is_struck] = [1, 7].map(|flag| bits(marks & !unchanged, flag, 1) == 1);
        let marks = styles::font_flags_xml(is_italic, is_struck, weight, underline);
        xml += &format!("<font>{marks}{}</font>", palette.color("color", color));
    }
    if has_alignment {
        fields.skip(8)?;
    }
    if has_border {
        let [border @ .., _] = fields.words::<4>()?;
        xml += &styles::border(border, palette);
    }
    if has_fill && bits(flags, 18, 1) == 0 {
        xml += &format!("<fill>{}</fill>", palette.color("bgColor", bits(fields.skip(2)?.word()?, 7, 7)));
    }
    Some(format!("<dxf>{xml}</dxf>"))
}
