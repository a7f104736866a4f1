//! Reports the elements of a docx file that carry meaning but have no equivalent in Markdown.

use std::collections::BTreeSet;

use super::styles::{fill, is_color, is_on, is_tint};
use crate::element::Element;
use crate::losses::LossKind;
use crate::prose::Notes;

/// Reports the unsupported elements in a document's body or in a note.
pub(super) fn report(root: &Element, imported: &mut Notes) {
    let (text, has_notes) = (root.joined_text("t"), !root.find_all("footnoteReference").is_empty());
    // Each element comes with the innermost paragraph, row, table or form control around it.
    let (mut pending, mut reported) = (vec![(root, root)], BTreeSet::new());
    while let Some((element, outer)) = pending.pop() {
        let place = if matches!(element.name(), "p" | "tr" | "tbl" | "sdt") { element } else { outer };
        pending.extend(element.children.iter().rev().map(|child| (child, place)));
        let says_more =
            |name, text: &str| element.attribute(name).is_some_and(|it| !text.contains(it.trim()));
        let is_custom = |(name, default)| element.setting(name).is_some_and(|it| it != default);
        let numbering = [("numFmt", "decimal"), ("numStart", "1"), ("numRestart", "continuous")];
        let kind = match element.name() {
            "tblCaption" | "tblDescription" if says_more("val", &text) => LossKind::Descriptions,
            "hyperlink" if says_more("tooltip", &element.joined_text("t")) => LossKind::Descriptions,
            "showingPlcHdr" if is_on(element) => LossKind::Placeholders,
            "bdr" | "em" | "tl2br" | "tr2bl" if is_on(element) => LossKind::Markings,
            "altChunk" | "contentPart" | "subDoc" => LossKind::Objects,
            "cellIns" | "cellDel" | "cellMerge" => LossKind::TrackedChanges,
            "hMerge" if element.has("val", "restart") => LossKind::Merges,
            "lnNumType" if element.attribute("countBy").is_some_and(|it| it != "0") => LossKind::Numbering,
            "footnotePr" if has_notes && numbering.into_iter().any(is_custom) => LossKind::Numbering,
            "oMath" if element.contains(&["footnoteReference", "endnoteReference"]) => LossKind::Notes,
            "oMath" if element.find_all("vanish").into_iter().any(is_on) => LossKind::HiddenText,
            "group" if element.contains(&["line", "polyline", "textpath"]) => LossKind::Shapes,
            "pgNum" | "dayShort" | "dayLong" | "monthShort" | "monthLong" | "yearShort" | "yearLong" => {
                LossKind::Fields
            }
            "tbl" if is_color_coded(element) => LossKind::TextColors,
            _ => continue,
        };
        if reported.insert((kind, std::ptr::from_ref(place))) {
            imported.record_loss(kind, &place.find_all("p").first().unwrap_or(&place).joined_text("t"));
        }
    }
}

/// Returns true if cell colors vary in a way that headers and banded rows do not explain.
fn is_color_coded(table: &Element) -> bool {
    let mut tints = BTreeSet::new();
    table.find_all("tr").iter().skip(1).any(|row| {
        let fills = Vec::from_iter(row.find_all("tc").iter().map(|cell| fill(cell.child("tcPr")?)));
        let [label, data @ ..] = &fills[..] else { return false };
        tints.extend(data.iter().filter(|it| *it != label).flatten().filter(|it| is_tint(it)).cloned());
        let stands_out = data.iter().flatten().any(|it| label.is_none() || is_color(it.clone()));
        stands_out || tints.len() > 1 || data.windows(2).any(|it| it[0] != it[1])
    })
}
