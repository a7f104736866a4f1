//! Conditional formats in both directions (ECMA-376 part 1, `cfRule` and `dxf`).

use rust_xlsxwriter::{
    ConditionalFormatBlank, ConditionalFormatCell, ConditionalFormatCellRule as Compare,
    ConditionalFormatDuplicate, ConditionalFormatText, ConditionalFormatTextRule, Formula, Worksheet,
    XlsxError,
};
use rustidocs_sheet::rules::{Operand, Rule, Test};
use rustidocs_sheet::{CellRange, Style};
use shared::limits::SHEET_RULES_MAX;

use super::address::{corners, ranges};
use super::{formula, look};
use crate::FileError;
use crate::element::Element;
use crate::losses::{Losses, Lost};
use crate::package::{Package, flag, number};

/// Reads the rules of a part with a sheet, the strongest first.
pub(super) fn read(
    package: &mut Package<'_>,
    sheet: &str,
    losses: &mut Losses,
) -> Result<Vec<(CellRange, Rule)>, FileError> {
    let mut styles = Vec::new();
    package.trees("xl/styles.xml", &["dxf"], |theirs| styles.push(theirs))?;
    let mut found: Vec<(i64, CellRange, Rule, bool)> = Vec::new();
    package.trees(sheet, &["conditionalFormatting"], |group| {
        let ranges = ranges(&group.attribute("sqref").unwrap_or_default());
        for theirs in group.all("cfRule") {
            // Without a priority, it only has more details of another rule.
            let Some(priority) = number(&theirs.start, "priority") else { continue };
            // Here a rule has one range, and would miss a value that is repeated in another one.
            let fits = |rule: &Rule| ranges.len() == 1 || !ranges.is_empty() && rule.test != Test::Duplicate;
            let look = number(&theirs.start, "dxfId").and_then(|at: usize| styles.get(at));
            let Some((look, rule)) = look.and_then(|look| Some((look, rule(theirs, look).filter(fits)?)))
            else {
                losses.add(Lost::ConditionalFormats, 1);
                continue;
            };
            let has_border = look
                .all("border")
                .iter()
                .flat_map(|all| &all.children)
                .any(|side| side.attribute("style").is_some());
            losses.add(Lost::RuleDetails, usize::from(has_border || look.child("numFmt").is_some()));
            let stops = flag(&theirs.start, "stopIfTrue");
            found.extend(ranges.iter().map(|range| (priority, *range, rule.clone(), stops)));
        }
    })?;
    found.sort_by_key(|(priority, ..)| *priority);
    losses.add(Lost::ConditionalFormats, found.len().saturating_sub(SHEET_RULES_MAX));
    found.truncate(SHEET_RULES_MAX);
    // In a file, a weaker rule adds to the style of a stronger one. Here only the stronger one counts.
    for (place, (_, range, rule, stops)) in found.iter().enumerate() {
        let mut weaker = found[place + 1..].iter().filter(|(_, other, ..)| !stops && range.touches(other));
        losses.add(
            Lost::RuleDetails,
            usize::from(weaker.any(|(_, _, other, _)| adds_to(&other.style, &rule.style))),
        );
    }
    Ok(found.into_iter().map(|(_, range, rule, _)| (range, rule)).collect())
}

fn adds_to(weaker: &Style, stronger: &Style) -> bool {
    let set =
        |it: &Style| [it.bold, it.italic, it.underline, it.strike, it.color.is_some(), it.fill.is_some()];
    set(weaker).into_iter().zip(set(stronger)).any(|(weaker, stronger)| weaker && !stronger)
}

fn rule(theirs: &Element, look: &Element) -> Option<Rule> {
    let style = style(look)?;
    let test = match (&*theirs.attribute("type")?, &*theirs.attribute("operator").unwrap_or_default()) {
        ("cellIs", "greaterThan") => Test::Greater,
        ("cellIs", "greaterThanOrEqual") => Test::AtLeast,
        ("cellIs", "lessThan") => Test::Less,
        ("cellIs", "lessThanOrEqual") => Test::AtMost,
        ("cellIs", "between") => Test::Between,
        ("cellIs", "equal") => Test::Equal,
        ("cellIs", "notEqual") => Test::Other,
        ("containsText", _) => Test::Contains,
        ("containsBlanks", _) => Test::Empty,
        ("duplicateValues", _) => Test::Duplicate,
        _ => return None,
    };
    let values = match test {
        Test::Contains => vec![Operand::Text(theirs.attribute("text").filter(|text| is_literal(text))?)],
        _ => theirs.all("formula").into_iter().take(test.values()).map(operand).collect::<Option<_>>()?,
    };
    Some(Rule { test, values, style })
}

/// Returns true if a text has none of the wildcards of a file.
fn is_literal(text: &str) -> bool {
    !text.contains(['*', '?', '~'])
}

/// Reads a constant. `None` for any other formula.
fn operand(theirs: &Element) -> Option<Operand> {
    match theirs.text.trim() {
        truth @ ("TRUE" | "FALSE") => Some(Operand::Text(truth.to_owned())),
        text => match text.parse::<f64>() {
            Ok(number) => number.is_finite().then_some(Operand::Number(number)),
            Err(_) => formula::unquoted(text).map(Operand::Text),
        },
    }
}

/// Reads letters and colours. `None` if it has none of them, or a colour of the file's theme.
fn style(theirs: &Element) -> Option<Style> {
    let color = |color: Option<&Element>| match color {
        None => Some(None),
        Some(color) => {
            let argb = u32::from_str_radix(&color.attribute("rgb")?, 16).ok()?;
            Some(Some(format!("#{:06x}", argb & 0xff_ffff)))
        }
    };
    let of_font = |name| theirs.child("font")?.child(name);
    let is_on = |set: &Element| !matches!(set.attribute("val").as_deref(), Some("0" | "false" | "none"));
    let [bold, italic, underline, strike] =
        ["b", "i", "u", "strike"].map(|name| of_font(name).is_some_and(is_on));
    // A plain fill is the background colour here, but the foreground colour in the style of a cell.
    let fill = color(theirs.all("bgColor").pop())?;
    let style =
        Style { bold, italic, underline, strike, color: color(of_font("color"))?, fill, ..Style::default() };
    (style != Style::default()).then_some(style)
}

/// Writes the rules of a sheet. The first one that holds for a cell counts.
pub(super) fn write(out: &mut Worksheet, rules: &[(CellRange, Rule)], losses: &mut Losses) {
    for (range, rule) in rules {
        let written = write_rule(out, *range, rule);
        losses.add(Lost::ConditionalFormats, usize::from(!matches!(written, Some(Ok(())))));
    }
}

fn write_rule(out: &mut Worksheet, range: CellRange, rule: &Rule) -> Option<Result<(), XlsxError>> {
    let value = |at: usize| {
        Some(Formula::new(match rule.values.get(at)? {
            Operand::Number(number) => number.to_string(),
            Operand::Text(text) if matches!(&*text.to_uppercase(), "TRUE" | "FALSE") => text.to_uppercase(),
            Operand::Text(text) => format!("\"{}\"", text.replace('"', "\"\"")),
        }))
    };
    let (first_row, first_col, last_row, last_col) = corners(range);
    // The kinds of rules have the same methods, but no trait for them.
    macro_rules! add {
        ($theirs:expr) => {{
            let theirs = $theirs.set_format(look::write(&rule.style)).set_stop_if_true(true);
            Some(out.add_conditional_format(first_row, first_col, last_row, last_col, &theirs).map(drop))
        }};
    }
    let comparison = match (rule.test, &rule.values[..]) {
        (Test::Greater, _) => Compare::GreaterThan(value(0)?),
        (Test::AtLeast, _) => Compare::GreaterThanOrEqualTo(value(0)?),
        (Test::Less, _) => Compare::LessThan(value(0)?),
        (Test::AtMost, _) => Compare::LessThanOrEqualTo(value(0)?),
        (Test::Between, _) => Compare::Between(value(0)?, value(1)?),
        (Test::Equal, _) => Compare::EqualTo(value(0)?),
        (Test::Other, _) => Compare::NotEqualTo(value(0)?),
        (Test::Contains, [Operand::Text(text)]) if is_literal(text) => {
            return add!(
                ConditionalFormatText::new().set_rule(ConditionalFormatTextRule::Contains(text.clone()))
            );
        }
        (Test::Contains, _) => return None,
        (Test::Empty, _) => return add!(ConditionalFormatBlank::new()),
        (Test::Duplicate, _) => return add!(ConditionalFormatDuplicate::new()),
    };
    add!(ConditionalFormatCell::new().set_rule(comparison))
}
