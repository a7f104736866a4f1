//! Reports the parts of a workbook and the elements of its worksheets and charts that no other module imports
//! or reports.

use quick_xml::events::Event;

use super::charts;
use crate::FileError;
use crate::element::Element;
use crate::losses::{LossKind, Losses, is_listed};
use crate::package::Package;

/// The known kinds of relationships from a workbook, a worksheet or a chart.
const PARTS: &str = "worksheet chartsheet styles sharedStrings theme calcChain sheetMetadata externalLink \
                     customXml customProperty printerSettings drawing vmlDrawing comments threadedComment \
                     person hyperlink table image oleObject package vbaProject pivotTable \
                     pivotCacheDefinition slicer slicerCache timeline timelineCache richValueRel rdRichValue \
                     rdRichValueStructure rdRichValueTypes richStyles rdSupportingPropertyBag \
                     rdSupportingPropertyBagStructure volatileDependencies chartStyle chartColorStyle \
                     themeOverride";

/// The known children of a worksheet and of its extensions.
const ELEMENTS: &str = "sheetPr dimension sheetViews sheetFormatPr cols sheetData sheetCalcPr \
                        sheetProtection autoFilter sortState customSheetViews mergeCells phoneticPr \
                        conditionalFormatting dataValidations hyperlinks printOptions pageMargins pageSetup \
                        headerFooter rowBreaks colBreaks customProperties ignoredErrors smartTags drawing \
                        legacyDrawing legacyDrawingHF oleObjects tableParts extLst AlternateContent \
                        conditionalFormattings sparklineGroups slicerList timelineRefs PLV";

/// The known children of a chart, of its plot area, and of its groups, series and axes.
const CHART_ELEMENTS: &str = "title autoTitleDeleted pivotFmts view3D floor sideWall backWall legend \
                              plotVisOnly dispBlanksAs showDLblsOverMax extLst AlternateContent layout spPr \
                              txPr barDir grouping scatterStyle varyColors dLbls gapWidth gapDepth overlap \
                              shape marker smooth firstSliceAng holeSize hiLowLines idx order tx \
                              invertIfNegative explosion dPt trendline errBars cat val xVal yVal axId \
                              scaling delete axPos majorGridlines minorGridlines numFmt majorTickMark \
                              minorTickMark tickLblPos crossAx crosses crossesAt crossBetween majorUnit \
                              minorUnit baseTimeUnit majorTimeUnit minorTimeUnit auto lblAlgn lblOffset \
                              noMultiLvlLbl tickLblSkip tickMarkSkip";

/// Counts the unknown features in an element of a chart, such as a data table or drop lines.
pub(super) fn count_in_chart(parent: &Element) -> usize {
    let count = |child: &Element| match child.name() {
        "plotArea" | "ser" => count_in_chart(child),
        name if name.ends_with("Chart") || name.ends_with("Ax") => count_in_chart(child),
        "dispUnits" => usize::from(charts::display_format(child).is_none()),
        name => usize::from(!is_listed(CHART_ELEMENTS, name)),
    };
    parent.children.iter().map(count).sum()
}

/// Reports the unknown parts that a part refers to, such as data connections and form controls.
pub(super) fn report_parts(
    package: &mut Package<'_>,
    part: &str,
    losses: &mut Losses,
) -> Result<(), FileError> {
    let related = package.relationships(part)?;
    losses.add(LossKind::Unrecognized, related.iter().filter(|it| !is_listed(PARTS, &it.kind)).count());
    Ok(())
}

/// Follows the XML events of a worksheet.
#[derive(Default)]
pub(super) struct ElementCheck {
    /// The number of open elements.
    depth: usize,
    /// True inside the worksheet's `extLst`.
    is_in_extensions: bool,
}

impl ElementCheck {
    /// Returns true if an event starts an unknown feature, such as scenarios or a background image.
    pub(super) fn is_unrecognized(&mut self, event: &Event<'_>) -> bool {
        if let Event::End(_) = event {
            self.depth = self.depth.saturating_sub(1);
        }
        let Event::Start(element) = event else { return false };
        self.depth += 1;
        if self.depth == 2 {
            self.is_in_extensions = element.local_name().as_ref() == "extLst";
        }
        let is_feature = self.depth == 2 || self.depth == 4 && self.is_in_extensions;
        is_feature && !is_listed(ELEMENTS, element.local_name().as_ref())
    }
}
