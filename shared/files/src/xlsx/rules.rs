//! Conditional format import and export (ECMA-376 part 1, `cfRule` and `dxf`).

use rust_xlsxwriter::{
    ConditionalFormat2ColorScale, ConditionalFormat3ColorScale, ConditionalFormatBlank,
    ConditionalFormatCell, ConditionalFormatCellRule as Compare, ConditionalFormatDataBar,
    ConditionalFormatDuplicate, ConditionalFormatFormula, ConditionalFormatText, ConditionalFormatTextRule,
    ConditionalFormatType, ConditionalFormatValue, Formula, Worksheet, XlsxError,
};
use rustidocs_sheet::formula::{shift, to_absolute};
use rustidocs_sheet::style::rules::{ColorStop, Operand, Rule, Test, Threshold};
use rustidocs_sheet::style::{Border, BorderLine, Borders};
use rustidocs_sheet::{CellRange, Style};
use shared::limits::SHEET_RULES_MAX;

use super::address::{corners, parse_ranges};
use super::theme::Theme;
use super::{formula, styles};
use crate::FileError;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, flag, number};

/// Maximum number of cells for a rule whose formula scans the whole range for every cell.
const COMPARED_CELLS_MAX: usize = 2_000;

/// The number format for cells that show only their data bars.
const NO_NUMBER: &str = ";;;";

/// Reads a worksheet's rules, highest priority first. Their formulas are still in file syntax.
pub(super) fn read(
    package: &mut Package<'_>,
    groups: &[Element],
    theme: &Theme,
    losses: &mut Losses,
) -> Result<Vec<(CellRange, Rule)>, FileError> {
    let mut styles = Vec::new();
    package.visit_trees("xl/styles.xml", &["dxf"], |theirs| styles.push(style(&theirs, theme)))?;
    let mut found: Vec<(i64, CellRange, Rule)> = Vec::new();
    for group in groups {
        // Excel uses an extended form, with more elements, for formulas that refer to other sheets.
        let ranges = parse_ranges(&group.attribute("sqref").unwrap_or_else(|| group.joined_text("sqref")));
        let Some(all) = ranges.iter().copied().reduce(|one, other| one.bounding_union(&other)) else {
            continue;
        };
        for theirs in group.find_all("cfRule") {
            // An entry with no priority only extends another rule.
            let Some(priority) = number(&theirs.start, "priority") else { continue };
            let look = number(&theirs.start, "dxfId").and_then(|at: usize| styles.get(at).cloned());
            let look = look.or_else(|| Some(style(theirs.child("dxf")?, theme))).unwrap_or_default();
            let Some(rule) = rule(theirs, &ranges, all, theme) else {
                losses.add(LossKind::ConditionalFormats, 1);
                continue;
            };
            let style = if rule.stops.is_empty() { look } else { rule.style };
            let rule = Rule { style, is_open: !flag(&theirs.start, "stopIfTrue"), ..rule };
            // We support only one range per rule, and a scale only compares the cells within that range.
            losses.add_if(LossKind::RuleDetails, ranges.len() > 1 && rule.test.compares_cells());
            found.extend(
                ranges.iter().filter_map(|range| Some((priority, *range, rebase_rule(&rule, all, *range)?))),
            );
        }
    }
    found.sort_by_key(|(priority, ..)| *priority);
    losses.add(LossKind::ConditionalFormats, found.len().saturating_sub(SHEET_RULES_MAX));
    Ok(found.into_iter().take(SHEET_RULES_MAX).map(|(_, range, rule)| (range, rule)).collect())
}

/// Adjusts a rule's formula to be relative to one of the rule's ranges. The original formula is relative to
/// the first cell of all the ranges combined.
fn rebase_rule(rule: &Rule, all: CellRange, own: CellRange) -> Option<Rule> {
    let (Test::Formula, [Operand::Text(formula)]) = (rule.test, &rule.values[..]) else {
        return Some(rule.clone());
    };
    let formula =
        shift(formula, (own.first_row - all.first_row) as isize, (own.first_col - all.first_col) as isize)
            .ok()?;
    Some(Rule { values: vec![Operand::Text(formula)], ..rule.clone() })
}

/// Reads a rule's condition. `all` is the bounding box of its ranges.
fn rule(theirs: &Element, ranges: &[CellRange], all: CellRange, theme: &Theme) -> Option<Rule> {
    let (kind, operator) = (theirs.attribute("type")?, theirs.attribute("operator").unwrap_or_default());
    if let Some((test, element)) = [(Test::Scale, "colorScale"), (Test::Bar, "dataBar")]
        .into_iter()
        .find_map(|(test, name)| Some((test, theirs.child(name)?)))
    {
        let colors: Vec<&Element> =
            element.children.iter().filter(|it| matches!(it.name(), "color" | "fillColor")).collect();
        let mut values = Vec::new();
        let stop = |(at, color): (&Element, &&Element)| {
            Some(ColorStop { at: threshold(at, &mut values)?, color: theme.cell_color(color)? })
        };
        let stops = element
            .find_all("cfvo")
            .into_iter()
            .zip(colors.iter().cycle())
            .map(stop)
            .collect::<Option<_>>()?;
        let is_hidden = element.is_false("showValue");
        let style = Style { number_format: is_hidden.then(|| NO_NUMBER.to_owned()), ..Style::default() };
        return Some(Rule { test, stops, values, style, is_open: true })
            .filter(|rule| rule.values.len() <= 1);
    }
    let formulas: Vec<&Element> =
        theirs.children.iter().filter(|it| matches!(it.name(), "formula" | "f")).collect();
    let test = match (&*kind, &*operator) {
        ("cellIs", "between") => Test::Between,
        ("cellIs", _) if let Some((test, _)) = comparison(&operator) => test,
        ("containsText", _) => Test::Contains,
        ("containsBlanks", _) => Test::Empty,
        ("duplicateValues", _) if ranges.len() == 1 => Test::Duplicate,
        _ => Test::Formula,
    };
    let values: Option<Vec<Operand>> = match test {
        Test::Formula => None,
        Test::Contains => {
            theirs.attribute("text").filter(|text| is_literal(text)).map(|text| vec![Operand::Text(text)])
        }
        _ => formulas.iter().take(test.operand_count()).map(|it| operand(it)).collect(),
    };
    match values.map(|values| Rule { test, values, ..Rule::default() }).filter(Rule::is_complete) {
        None => {
            let formula = as_formula(theirs, (&kind, &operator), &formulas, ranges, all)?;
            Some(Rule { test: Test::Formula, values: vec![Operand::Text(formula)], ..Rule::default() })
        }
        plain => plain,
    }
}

/// Returns the test and the formula operator for an xlsx comparison.
fn comparison(operator: &str) -> Option<(Test, &'static str)> {
    Some(match operator {
        "greaterThan" => (Test::Greater, ">"),
        "greaterThanOrEqual" => (Test::AtLeast, ">="),
        "lessThan" => (Test::Less, "<"),
        "lessThanOrEqual" => (Test::AtMost, "<="),
        "equal" => (Test::Equal, "="),
        "notEqual" => (Test::Other, "<>"),
        _ => return None,
    })
}

/// Returns a formula that is true wherever the rule matches.
fn as_formula(
    theirs: &Element,
    (kind, operator): (&str, &str),
    formulas: &[&Element],
    ranges: &[CellRange],
    all: CellRange,
) -> Option<String> {
    let cell = all.top_left().name();
    let part = |at: usize| formulas.get(at).map(|formula| formula.text.trim());
    let fixed: Vec<String> = ranges.iter().filter_map(|range| to_absolute(&range.name()).ok()).collect();
    let small = (all.cell_count() <= COMPARED_CELLS_MAX).then_some(&fixed);
    Some(match (kind, operator) {
        ("cellIs", "between" | "notBetween") => {
            let inside = format!("AND({cell}>=MIN({0},{1}),{cell}<=MAX({0},{1}))", part(0)?, part(1)?);
            if operator == "between" { inside } else { format!("NOT({inside})") }
        }
        ("cellIs", _) => format!("{cell}{}({})", comparison(operator)?.1, part(0)?),
        ("duplicateValues" | "uniqueValues", _) => {
            let counts: Vec<String> = small?.iter().map(|range| format!("COUNTIF({range},{cell})")).collect();
            format!(
                "AND({cell}<>\"\",{}{}1)",
                counts.join("+"),
                if kind == "uniqueValues" { "=" } else { ">" }
            )
        }
        ("top10", _) => {
            let ([range], rank) = (&small?[..], number::<u32>(&theirs.start, "rank")?) else { return None };
            let rank = if flag(&theirs.start, "percent") {
                format!("MAX(1,INT(COUNT({range})*{rank}/100))")
            } else {
                format!("MIN({rank},COUNT({range}))")
            };
            let test = if flag(&theirs.start, "bottom") { "<=SMALL" } else { ">=LARGE" };
            format!("AND(ISNUMBER({cell}),{cell}{test}({range},{rank}))")
        }
        ("aboveAverage", _) if theirs.attribute("stdDev").is_none() => {
            let sign = if theirs.is_false("aboveAverage") { "<" } else { ">" };
            let equal = if flag(&theirs.start, "equalAverage") { "=" } else { "" };
            format!("AND(ISNUMBER({cell}),{cell}{sign}{equal}AVERAGE({}))", small?.join(","))
        }
        // All other types come with an equivalent formula.
        _ => part(0)?.to_owned(),
    })
}

/// Reads a color scale or data bar threshold. If it is a formula, it is added to `formulas`.
fn threshold(theirs: &Element, formulas: &mut Vec<Operand>) -> Option<Threshold> {
    let text = theirs.attribute("val").unwrap_or_else(|| theirs.joined_text("f"));
    let value = || text.parse().ok().filter(|it: &f64| it.is_finite());
    Some(match &*theirs.attribute("type")? {
        "min" | "autoMin" => Threshold::Percent(0.0),
        "max" | "autoMax" => Threshold::Percent(100.0),
        "percent" => Threshold::Percent(value()?),
        "percentile" => Threshold::Percentile(value()?),
        _ => value().map(Threshold::Number).unwrap_or_else(|| {
            formulas.push(Operand::Text(text));
            Threshold::Formula
        }),
    })
}

fn exported_formula(text: &str) -> Option<Formula> {
    let text = super::excel_dialect::translate_closed(text, &Default::default())?;
    (formula::is_exportable(&text) && !text.contains(['[', '@'])).then(|| Formula::new(text))
}

/// Returns true if a string contains no xlsx wildcards.
fn is_literal(text: &str) -> bool {
    !text.contains(['*', '?', '~'])
}

/// Reads a constant. `None` for any other formula.
fn operand(theirs: &Element) -> Option<Operand> {
    match theirs.text.trim() {
        truth @ ("TRUE" | "FALSE") => Some(Operand::Text(truth.to_owned())),
        text => match text.parse::<f64>() {
            Ok(number) => number.is_finite().then_some(Operand::Number(number)),
            Err(_) => formula::as_string_literal(text).map(Operand::Text),
        },
    }
}

/// Reads one border of a `dxf`.
pub(super) fn border(theirs: &Element, side: &str, theme: &Theme) -> Option<Border> {
    let side = theirs.child("border")?.child(side)?;
    let line = match &*side.attribute("style")? {
        "none" => return None,
        "medium" => BorderLine::Medium,
        "thick" => BorderLine::Thick,
        "double" => BorderLine::Double,
        _ => BorderLine::Thin,
    };
    Some(Border { line, color: side.child("color").and_then(|color| theme.cell_color(color)) })
}

/// Reads the font, colors, borders and number format of a `dxf`.
pub(super) fn style(theirs: &Element, theme: &Theme) -> Style {
    let of_font = |name| theirs.child("font")?.child(name);
    let is_on = |set: &Element| !matches!(set.attribute("val").as_deref(), Some("0" | "false" | "none"));
    let [bold, italic, underline, strike] =
        ["b", "i", "u", "strike"].map(|name| of_font(name).is_some_and(is_on));
    let [top, right, bottom, left] =
        ["top", "right", "bottom", "left"].map(|side| border(theirs, side, theme));
    Style {
        bold,
        italic,
        underline,
        strike,
        color: of_font("color").and_then(|color| theme.cell_color(color)),
        // A solid fill uses the background color here, but the foreground color in a cell style.
        fill: theirs.find_all("bgColor").pop().and_then(|color| theme.cell_color(color)),
        borders: Borders { top, right, bottom, left },
        number_format: theirs.child("numFmt").and_then(|format| format.attribute("formatCode")),
        ..Style::default()
    }
}

/// Writes a sheet's rules, highest priority first.
pub(super) fn write(out: &mut Worksheet, rules: &[(CellRange, Rule)], losses: &mut Losses) {
    for (range, rule) in rules {
        let written = write_rule(out, *range, rule);
        losses.add_if(LossKind::ConditionalFormats, !matches!(written, Some(Ok(()))));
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
    // The rule types have the same methods but no common trait.
    macro_rules! put {
        ($theirs:expr) => {
            Some(out.add_conditional_format(first_row, first_col, last_row, last_col, &$theirs).map(drop))
        };
    }
    macro_rules! add {
        ($theirs:expr) => {
            put!($theirs.set_format(styles::write(&rule.style)).set_stop_if_true(!rule.is_open))
        };
    }
    let stop = |stop: &ColorStop| {
        let (kind, value) = match stop.at {
            Threshold::Percent(0.0) => (ConditionalFormatType::Lowest, 0.0),
            Threshold::Percent(100.0) => (ConditionalFormatType::Highest, 0.0),
            Threshold::Percent(value) => (ConditionalFormatType::Percent, value),
            Threshold::Percentile(value) => (ConditionalFormatType::Percentile, value),
            Threshold::Number(value) => (ConditionalFormatType::Number, value),
            Threshold::Formula => (ConditionalFormatType::Formula, 0.0),
        };
        let value: ConditionalFormatValue = match stop.at {
            Threshold::Formula => exported_formula(rule.formula()?)?.into(),
            _ => value.into(),
        };
        Some((kind, value, styles::rgb(&stop.color)?))
    };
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
        (Test::Formula, [Operand::Text(text)]) => {
            return add!(ConditionalFormatFormula::new().set_rule(exported_formula(text)?));
        }
        (Test::Contains | Test::Formula, _) => return None,
        (Test::Scale | Test::Bar, _) => {
            return match (rule.test, &rule.stops.iter().map(stop).collect::<Option<Vec<_>>>()?[..]) {
                (Test::Bar, [low, high]) => put!(
                    ConditionalFormatDataBar::new()
                        .set_minimum(low.0, low.1.clone())
                        .set_maximum(high.0, high.1.clone())
                        .set_fill_color(low.2)
                        .set_bar_only(rule.style.number_format.as_deref() == Some(NO_NUMBER))
                ),
                (_, [low, high]) => put!(
                    ConditionalFormat2ColorScale::new()
                        .set_minimum(low.0, low.1.clone())
                        .set_maximum(high.0, high.1.clone())
                        .set_minimum_color(low.2)
                        .set_maximum_color(high.2)
                ),
                (_, [low, middle, high]) => put!(
                    ConditionalFormat3ColorScale::new()
                        .set_minimum(low.0, low.1.clone())
                        .set_midpoint(middle.0, middle.1.clone())
                        .set_maximum(high.0, high.1.clone())
                        .set_minimum_color(low.2)
                        .set_midpoint_color(middle.2)
                        .set_maximum_color(high.2)
                ),
                _ => None,
            };
        }
        (Test::Empty, _) => return add!(ConditionalFormatBlank::new()),
        (Test::Duplicate, _) => return add!(ConditionalFormatDuplicate::new()),
    };
    add!(ConditionalFormatCell::new().set_rule(comparison))
}
