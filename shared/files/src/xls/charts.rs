//! Charts (MS-XLS 2.1.7.20.1). Their records are nested between `BEGIN` and `END`.

use quick_xml::escape::escape;

use super::Globals;
use super::formula::{self, FormulaOwner};
use super::records::{BOF, EOF, Fields, Record};

const CHART: usize = 0x1002;
const SERIES: usize = 0x1003;
const DATA_FORMAT: usize = 0x1006;
const LINE_FORMAT: usize = 0x1007;
const AREA_FORMAT: usize = 0x100a;
const ATTACHED_LABEL: usize = 0x100c;
const SERIES_TEXT: usize = 0x100d;
const CHART_FORMAT: usize = 0x1014;
const BAR: usize = 0x1017;
const LINE: usize = 0x1018;
const PIE: usize = 0x1019;
const AREA: usize = 0x101a;
const SCATTER: usize = 0x101b;
const AXIS: usize = 0x101d;
const VALUE_RANGE: usize = 0x101f;
const CAT_SER_RANGE: usize = 0x1020;
const TEXT: usize = 0x1025;
const OBJECT_LINK: usize = 0x1027;
const BEGIN: usize = 0x1033;
const END: usize = 0x1034;
const AXIS_PARENT: usize = 0x1041;
const SHT_PROPS: usize = 0x1044;
const SER_TO_CRT: usize = 0x1045;
const BRAI: usize = 0x1051;

/// The point index that refers to the whole series.
const ALL_POINTS: usize = 0xffff;

/// The pattern value for an invisible line.
const NO_LINE: usize = 5;

/// A record and its nested records.
#[derive(Clone, Copy)]
struct Node<'r> {
    kind: usize,
    fields: Fields<'r>,
    nested: &'r [Record<'r>],
}

/// Reads the records that follow a chart's first record. Returns the chart's xlsx part, which is empty if the
/// chart is unsupported.
pub(super) fn read<'r>(records: &mut impl Iterator<Item = Record<'r>>, globals: &Globals) -> String {
    // A chart can contain nested charts.
    let mut depth = 1;
    let own = records.take_while(|(kind, _)| {
        depth += i32::from(*kind == BOF) - i32::from(*kind == EOF);
        depth > 0
    });
    xml(&own.collect::<Vec<_>>(), globals).unwrap_or_default()
}

fn xml(records: &[Record<'_>], globals: &Globals) -> Option<String> {
    let chart = nodes(records).find(|node| node.kind == CHART)?;
    // Trend lines and error bars are series that belong to no group.
    let has_extras = chart.all(SERIES).any(|one| one.nested_record_value(SER_TO_CRT).is_none());
    let (title, mut plots) = (chart.title(1), if has_extras { "<trendline/>" } else { "" }.to_owned());
    for (axis, axes) in chart.all(AXIS_PARENT).enumerate() {
        for mut group in axes.all(CHART_FORMAT) {
            let (number, (name, mut content)) =
                (group.fields.skip(18)?.word()?, plot(nodes(group.nested).next()?)?);
            for one in chart.all(SERIES).filter(|one| one.nested_record_value(SER_TO_CRT) == Some(number)) {
                content += &series(one, group, globals)?;
            }
            plots +=
                &format!("<{name}Chart>{content}<axId val='{axis}0'/><axId val='{axis}1'/></{name}Chart>");
        }
        for (one, (index, link)) in axes.all(AXIS).zip([(0, 3), (1, 2)]) {
            let (title, scaling) =
                (axes.title(link), nodes(one.nested).find_map(scaling).unwrap_or_default());
            plots +=
                &format!("<valAx><axId val='{axis}{index}'/>{title}<scaling>{scaling}</scaling></valAx>");
        }
    }
    let visible_only = chart.nested_record_value(SHT_PROPS).is_none_or(|flags| flags & 2 != 0);
    Some(format!("<chart>{title}<plotArea>{plots}</plotArea><plotVisOnly val='{visible_only}'/></chart>"))
}

/// Converts the record that defines an axis's scale.
fn scaling(Node { kind, mut fields, .. }: Node<'_>) -> Option<String> {
    let reversed = |flag: usize| if flag == 0 { "" } else { "<orientation val='maxMin'/>" }.to_owned();
    if kind != VALUE_RANGE {
        return (kind == CAT_SER_RANGE).then_some(reversed(fields.skip(6)?.word()? & 4));
    }
    let (min, max, flags) = (fields.float()?, fields.float()?, fields.skip(24)?.word()?);
    let (is_logarithmic, mut xml) = (flags & 0x20 != 0, reversed(flags & 0x40));
    for (name, bound, _) in
        [("min", min, 1), ("max", max, 2)].into_iter().filter(|(.., auto)| flags & auto == 0)
    {
        xml += &format!("<{name} val='{:.12e}'/>", if is_logarithmic { 10f64.powf(bound) } else { bound });
    }
    Some(xml + if is_logarithmic { "<logBase val='10'/>" } else { "" })
}

/// Returns a series group's type and settings.
fn plot(Node { kind, mut fields, .. }: Node<'_>) -> Option<(&'static str, String)> {
    let grouping = |flags: usize| {
        format!("<grouping val='{}'/>", ["standard", "stacked", "standard", "percentStacked"][flags & 3])
    };
    Some(match kind {
        BAR => {
            let flags = fields.skip(4)?.word()?;
            ("bar", format!("<barDir val='{}'/>{}", ["col", "bar"][flags & 1], grouping(flags >> 1)))
        }
        LINE => ("line", grouping(fields.word()?)),
        AREA => ("area", grouping(fields.word()?)),
        PIE => ("pie", String::new()),
        // This flag indicates a bubble chart.
        SCATTER if fields.skip(4)?.word()? & 1 == 0 => {
            ("scatter", "<scatterStyle val='lineMarker'/>".to_owned())
        }
        _ => return None,
    })
}

fn series(series: Node<'_>, group: Node<'_>, globals: &Globals) -> Option<String> {
    let mut xml = String::new();
    for Node { mut fields, .. } in series.all(BRAI) {
        let (role, is_literal, length) = (fields.byte()?, fields.byte()? == 1, fields.skip(4)?.word()?);
        let name = ["tx", "val", "cat", "bubbleSize"].get(role)?;
        if length > 0 {
            let cells = escape(formula::decode(fields.0, length, FormulaOwner::Cell, globals));
            xml += &format!("<{name}><ref><f>{cells}</f></ref></{name}>");
        } else if is_literal && *name == "tx" {
            xml.extend(series.text().map(|text| format!("<tx>{text}</tx>")));
        } else if is_literal && *name == "cat" {
            // Without the categories, the points would be misplaced.
            return None;
        }
    }
    let own = series.all(DATA_FORMAT).filter(|format| { format.fields }.word() == Some(ALL_POINTS));
    let formats: Vec<_> = own.chain(group.all(DATA_FORMAT)).flat_map(|format| nodes(format.nested)).collect();
    let labels = formats.iter().find(|it| it.kind == ATTACHED_LABEL).and_then(|it| { it.fields }.word());
    let look: String = formats.into_iter().filter_map(explicit_color).collect();
    Some(format!(
        "<ser>{xml}<spPr>{look}</spPr><dLbls><showVal val='{}'/></dLbls></ser>",
        labels.unwrap_or(0) & 1
    ))
}

/// Reads a line or area color, unless it is automatic.
fn explicit_color(Node { kind, mut fields, .. }: Node<'_>) -> Option<String> {
    let &[red, green, blue, _] = fields.bytes(4)? else { return None };
    let fill = format!("<solidFill><srgbClr val='{red:02X}{green:02X}{blue:02X}'/></solidFill>");
    match (kind, fields.words()?) {
        (LINE_FORMAT, [_, _, flags, _]) if flags & 1 == 1 => Some("<ln/>".to_owned()),
        (LINE_FORMAT, [NO_LINE, ..]) => Some("<ln><noFill/></ln>".to_owned()),
        (LINE_FORMAT, _) => Some(format!("<ln>{fill}</ln>")),
        (AREA_FORMAT, [_, _, 0, flags]) if flags & 1 == 0 => Some("<noFill/>".to_owned()),
        (AREA_FORMAT, [_, _, (1..), flags]) if flags & 1 == 0 => Some(fill),
        _ => None,
    }
}

/// Returns the top-level records.
fn nodes<'r>(mut rest: &'r [Record<'r>]) -> impl Iterator<Item = Node<'r>> {
    std::iter::from_fn(move || {
        let ((kind, bytes), mut depth) = (rest.split_off_first()?, 0);
        let inside = rest.iter().take_while(|(kind, _)| {
            depth += i32::from(*kind == BEGIN) - i32::from(*kind == END);
            depth > 0
        });
        let nested = rest.split_off(..inside.count())?.get(1..).unwrap_or_default();
        Some(Node { kind: *kind, fields: Fields(bytes), nested })
    })
}

impl<'r> Node<'r> {
    fn all(self, kind: usize) -> impl Iterator<Item = Node<'r>> {
        nodes(self.nested).filter(move |node| node.kind == kind)
    }

    /// Returns the first field of a nested record.
    fn nested_record_value(self, kind: usize) -> Option<usize> {
        self.all(kind).next()?.fields.word()
    }

    /// Returns the title element, if any, of the chart (1), the value axis (2) or the category axis (3).
    fn title(self, link: usize) -> String {
        let text = self.all(TEXT).find(|text| text.nested_record_value(OBJECT_LINK) == Some(link));
        text.and_then(Node::text).map(|text| format!("<title>{text}</title>")).unwrap_or_default()
    }

    /// Returns the element that contains a title's text or a series name.
    fn text(self) -> Option<String> {
        let text = self.all(SERIES_TEXT).next()?.fields.skip(2)?.short_text()?;
        Some(format!("<v>{}</v>", escape(text.replace('\n', " "))))
    }
}
