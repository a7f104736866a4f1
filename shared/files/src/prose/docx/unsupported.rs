//! Reports the elements of a docx file that carry meaning but have no equivalent in Markdown, and those
//! that the importer does not know.

use std::collections::BTreeSet;

use super::styles::{fill, is_color, is_on, is_tint};
use crate::element::Element;
use crate::losses::{LossKind, is_listed};
use crate::package::Relationship;
use crate::prose::Notes;

/// The known kinds of relationships from the main part.
const PARTS: &str = "styles stylesWithEffects numbering settings webSettings fontTable theme footnotes \
                     endnotes header footer comments commentsExtended commentsIds commentsExtensible people \
                     image hdphoto hyperlink chart oleObject package aFChunk subDocument customXml \
                     glossaryDocument printerSettings keyMapCustomizations intelligence documenttasks \
                     diagramData diagramLayout diagramQuickStyle diagramColors diagramDrawing";

/// The known elements whose children must be known too.
const STRUCTURE: &str = "p r pPr rPr tbl tr tc hyperlink fldSimple sdt sdtContent smartTag customXml ins del \
                         moveFrom moveTo";

/// The known content that is imported, reported or invisible, together with everything inside it.
const CONTENT: &str = "t delText instrText delInstrText tab ptab br cr sym noBreakHyphen softHyphen ruby \
                       fldChar drawing pict object AlternateContent oMath oMathPara footnoteReference \
                       endnoteReference footnoteRef endnoteRef separator continuationSeparator annotationRef \
                       commentReference commentRangeStart commentRangeEnd bookmarkStart bookmarkEnd \
                       moveFromRangeStart moveFromRangeEnd moveToRangeStart moveToRangeEnd \
                       customXmlInsRangeStart customXmlInsRangeEnd customXmlDelRangeStart \
                       customXmlDelRangeEnd permStart permEnd proofErr lastRenderedPageBreak sectPr tblPr \
                       tblPrEx tblGrid trPr tcPr sdtPr sdtEndPr smartTagPr customXmlPr fldData altChunk \
                       contentPart subDoc pgNum dayShort dayLong monthShort monthLong yearShort yearLong";

/// The known properties of runs and paragraphs. Most only select fonts and page layout.
const PROPERTIES: &str = "rStyle rFonts b bCs i iCs u strike dstrike caps smallCaps vanish specVanish \
                          webHidden color highlight shd bdr em vertAlign position sz szCs spacing w kern \
                          lang noProof rtl cs snapToGrid outline shadow emboss imprint effect fitText \
                          eastAsianLayout ligatures numForm numSpacing cntxtAlts stylisticSets textOutline \
                          textFill glow reflection props3d scene3d rPrChange pStyle numPr outlineLvl pBdr \
                          tabs ind jc keepNext keepLines pageBreakBefore widowControl framePr \
                          contextualSpacing mirrorIndents bidi suppressLineNumbers suppressAutoHyphens \
                          suppressOverlap kinsoku wordWrap overflowPunct topLinePunct autoSpaceDE \
                          autoSpaceDN adjustRightInd textDirection textAlignment textboxTightWrap divId \
                          cnfStyle collapsed pPrChange";

/// Reports the unknown parts of a file, such as macros and ActiveX controls.
pub(super) fn report_parts(related: &[Relationship], imported: &mut Notes) {
    let unknown = related.iter().filter(|it| !is_listed(PARTS, &it.kind));
    imported.losses.add(LossKind::Unrecognized, unknown.count());
}

/// Reports the first use of each unknown element. `place` is the innermost paragraph around `parent`.
fn report_unrecognized<'e>(
    parent: &'e Element,
    place: &Element,
    reported: &mut BTreeSet<&'e str>,
    imported: &mut Notes,
) {
    for child in &parent.children {
        let name = child.name();
        if is_listed(STRUCTURE, name) {
            report_unrecognized(child, if name == "p" { child } else { place }, reported, imported);
        } else if is_listed(CONTENT, name) {
            for text_box in child.find_all("txbxContent") {
                report_unrecognized(text_box, place, reported, imported);
            }
        } else if !is_listed(PROPERTIES, name) && reported.insert(name) {
            imported.record_loss(LossKind::Unrecognized, &place.joined_text("t"));
        }
    }
}

/// Reports the unsupported elements in a document's body or in a note.
pub(super) fn report(root: &Element, imported: &mut Notes) {
    report_unrecognized(root, root, &mut BTreeSet::new(), imported);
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
