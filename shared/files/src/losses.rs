//! Features lost on import or export, which are reported to the user.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shared::messages::{msgid, msgid_plural};

/// The number of lost items of each kind. A feature that is dropped entirely counts as one item.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(transparent)]
pub struct Losses(BTreeMap<LossKind, usize>);

/// Where items of each kind were lost: the opening words of up to three paragraphs at or before them.
#[derive(Debug, Clone, Default, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(transparent)]
pub struct LossPlaces(BTreeMap<LossKind, Vec<String>>);

impl LossPlaces {
    const PLACES_MAX: usize = 3;
    const PLACE_CHARS_MAX: usize = 32;

    pub(crate) fn add(&mut self, kind: LossKind, paragraph: impl Iterator<Item = char>) {
        let mut rest = paragraph.skip_while(|it| it.is_whitespace());
        let start: String = rest.by_ref().take(Self::PLACE_CHARS_MAX).collect();
        let place = start.split_whitespace().collect::<Vec<_>>().join(" ") + rest.next().map_or("", |_| "…");
        let places = self.0.entry(kind).or_default();
        if places.len() < Self::PLACES_MAX && !place.is_empty() && !places.contains(&place) {
            places.push(place);
        }
    }

    /// Returns the places for each of the [descriptions](Losses::descriptions) of these losses.
    pub fn of(&self, losses: &Losses) -> Vec<&[String]> {
        losses.0.keys().map(|kind| self.0.get(kind).map_or(&[][..], Vec::as_slice)).collect()
    }
}

/// A kind of lost feature. Its JSON name is a machine-readable code.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, utoipa::ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum LossKind {
    /// Charts.
    Charts,
    /// Trendlines, error bars, custom labels and titles linked to cells. The charts themselves are preserved.
    ChartDetails,
    /// Links to other workbooks. Their cached values are kept on hidden sheets.
    ExternalLinks,
    /// References such as `Jan:Mar!A1`. They become a list of the sheets that are in the range now.
    SheetRanges,
    /// Images.
    Pictures,
    /// Cell notes.
    Notes,
    /// Conditional formats.
    ConditionalFormats,
    /// Details of conditional formats and drop-down lists: borders, messages, and multiple formats on one
    /// cell. The rules themselves are preserved.
    RuleDetails,
    /// Drop-down lists and other data validation rules.
    InputRules,
    /// Frozen rows and columns.
    FrozenPanes,
    /// Filters or individual filter conditions. Rows that were filtered out stay hidden.
    Filters,
    /// Row and column groups.
    Groups,
    /// Hyperlinks.
    Links,
    /// Pivot tables. Their values are kept.
    PivotTables,
    /// The results of pivot tables that were not refreshed after their data changed. They are recalculated.
    OutdatedPivotResults,
    /// Rotated text, patterns, gradients and diagonal borders in cells.
    CellDetails,
    /// Sparklines.
    Sparklines,
    /// Page breaks and other print settings.
    PageDetails,
    /// Right-to-left sheets and hidden zeros.
    SheetDetails,
    /// Arrows, buttons, slicers and other shapes.
    Shapes,
    /// Tables that have no header row or cannot be represented in the file. Their cells are preserved.
    Tables,
    /// Table banding and highlighted columns. The tables themselves are preserved.
    TableDetails,
    /// Macros.
    Macros,
    /// Cell protection.
    Protection,
    /// Mixed formatting within a cell's text.
    RichTexts,
    /// All features other than values, formulas and defined names. This applies to file formats for which
    /// only those three can be imported.
    AllButCells,
    /// Sheets whose formulas cannot be read. Their values are kept.
    SheetFormulas,
    /// Formulas that cannot be preserved. Their values are kept.
    Formulas,
    /// Cached values that do not match the recalculated results. A note with the original value is added to
    /// the first few affected cells.
    Values,
    /// Cached formula values that were not verified because the comparison timed out.
    UncomparedValues,
    /// Defined names.
    Names,
    /// Sheets that were omitted because the format only supports a single sheet.
    Sheets,
    /// Sheet names that were too long and were shortened.
    SheetNames,
    /// Text that was too long and was truncated.
    LongTexts,
    /// Merged ranges that are too large.
    Merges,
    /// Characters that are invalid in a text file's encoding.
    Letters,
    /// Fonts, colors and alignment in a text document.
    TextLooks,
    /// Colors applied by hand to text or empty cells.
    TextColors,
    /// Hidden text.
    HiddenText,
    /// All-caps formatting. The text keeps the case in which it was typed.
    Capitals,
    /// Borders and emphasis marks on text, and lines through cells.
    Markings,
    /// The distinction between placeholders and entered text in a form.
    Placeholders,
    /// Alt text of tables, and tooltips of links.
    Descriptions,
    /// Fields, such as dates, whose result is not stored in the file.
    Fields,
    /// Images, equations and meaningful formatting in comments.
    CommentDetails,
    /// Details of a text file that prevent it from being exported byte for byte.
    ExactSource,
    /// The properties in a document's front matter.
    Properties,
    /// Characters of symbol fonts with no known equivalent.
    Symbols,
    /// Unsupported list number formats and numbering fields.
    Numbering,
    /// Headings and tables inside table cells. Their text is kept.
    CellBlocks,
    /// The rows and columns of tables that were treated as page layout.
    LayoutTables,
    /// Cropping that could not be applied to an image.
    Cropping,
    /// Page headers and footers.
    Headers,
    /// Comments in a text document.
    Comments,
    /// Tracked changes that cannot become suggestions. They are accepted on import.
    TrackedChanges,
    /// Equation layout. The text is kept.
    Equations,
    /// Video, audio, frames and other embedded objects.
    Objects,
    /// Spreadsheet ranges embedded in a document that cannot be read or converted to a table.
    Ranges,
    /// Rows and columns omitted from large ranges embedded in a document.
    CutRanges,
    /// Table cells in a document that have no matching header column.
    Cells,
    /// Files in an archive that were skipped: hidden files, and anything other than notes and the files they
    /// use.
    Files,
    /// Elements, styles and parts of a file that the importer does not know. Any text in them may be kept.
    Unrecognized,
}

/// Returns true if a name is in a list of names separated by spaces. Importers list what they know, and
/// report everything else as [`LossKind::Unrecognized`].
pub(crate) fn is_listed(list: &str, name: &str) -> bool {
    list.split(' ').any(|it| it == name)
}

impl Losses {
    /// Records lost items.
    pub fn add(&mut self, what: LossKind, count: usize) {
        if count > 0 {
            *self.0.entry(what).or_default() += count;
        }
    }

    /// Records one loss if `is_lost` is true.
    pub fn add_if(&mut self, what: LossKind, is_lost: bool) {
        self.add(what, usize::from(is_lost));
    }

    /// Merges in the features lost in another conversion step.
    pub fn extend(&mut self, other: Losses) {
        other.0.into_iter().for_each(|(what, count)| self.add(what, count));
    }

    /// Returns true if nothing is lost.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the number of lost items of a kind.
    pub fn count(&self, what: LossKind) -> usize {
        self.0.get(&what).copied().unwrap_or(0)
    }

    /// Returns a description of each kind, such as `2 charts`.
    pub fn descriptions(&self) -> Vec<String> {
        self.localized_descriptions(|one, many, count| if count == 1 { one } else { many }.to_owned())
    }

    /// Returns translated descriptions. `translate` receives the English singular and plural forms and the
    /// count. The count is substituted for `{count}` in the translated string.
    pub fn localized_descriptions(&self, translate: impl Fn(&str, &str, usize) -> String) -> Vec<String> {
        let message = |(what, count): (&LossKind, &usize)| {
            let (one, many) = what.plural_forms();
            translate(one, many, *count).replace("{count}", &count.to_string())
        };
        self.0.iter().map(message).collect()
    }
}

impl LossKind {
    fn plural_forms(self) -> (&'static str, &'static str) {
        let uncounted = |message| (message, message);
        match self {
            LossKind::Cells => msgid_plural(
                "{count} table cell with no column header",
                "{count} table cells with no column header",
            ),
            LossKind::Charts => msgid_plural("{count} chart", "{count} charts"),
            LossKind::Pictures => msgid_plural("{count} image", "{count} images"),
            LossKind::Notes => msgid_plural("{count} note", "{count} notes"),
            LossKind::ConditionalFormats => {
                msgid_plural("{count} conditional formatting rule", "{count} conditional formatting rules")
            }
            LossKind::InputRules => {
                msgid_plural("{count} data validation rule", "{count} data validation rules")
            }
            LossKind::Groups => msgid_plural("{count} row or column group", "{count} row or column groups"),
            LossKind::Links => msgid_plural("{count} link", "{count} links"),
            LossKind::PivotTables => msgid_plural(
                "{count} pivot table (converted to values)",
                "{count} pivot tables (converted to values)",
            ),
            LossKind::OutdatedPivotResults => msgid_plural(
                "out-of-date results of {count} pivot table (recalculated)",
                "out-of-date results of {count} pivot tables (recalculated)",
            ),
            LossKind::Tables => {
                msgid_plural("{count} table (converted to a range)", "{count} tables (converted to ranges)")
            }
            LossKind::RichTexts => {
                msgid_plural("rich text formatting in {count} cell", "rich text formatting in {count} cells")
            }
            LossKind::Formulas => msgid_plural(
                "{count} formula (converted to a value)",
                "{count} formulas (converted to values)",
            ),
            LossKind::Values => msgid_plural(
                "{count} formula result (differs after recalculation; see the cell note)",
                "{count} formula results (differ after recalculation; see the cell notes)",
            ),
            LossKind::UncomparedValues => {
                uncounted(msgid("formula results (recalculated, but not checked against the originals)"))
            }
            LossKind::Names => msgid_plural("{count} named formula", "{count} named formulas"),
            LossKind::Sheets => msgid_plural("{count} other sheet", "{count} other sheets"),
            LossKind::SheetNames => {
                msgid_plural("{count} long sheet name (shortened)", "{count} long sheet names (shortened)")
            }
            LossKind::LongTexts => {
                msgid_plural("{count} long text value (truncated)", "{count} long text values (truncated)")
            }
            LossKind::Merges => msgid_plural("{count} merged range", "{count} merged ranges"),
            LossKind::Letters => msgid_plural(
                "{count} unreadable character (check the encoding)",
                "{count} unreadable characters (check the encoding)",
            ),
            LossKind::FrozenPanes => uncounted(msgid("frozen rows and columns")),
            LossKind::Filters => uncounted(msgid("filters (hidden rows stay hidden)")),
            LossKind::ChartDetails => uncounted(msgid(
                "chart trendlines, error bars, lines across gaps, custom labels, or linked titles",
            )),
            LossKind::SheetRanges => {
                uncounted(msgid("references to a range of sheets (sheets added later are not included)"))
            }
            LossKind::ExternalLinks => {
                uncounted(msgid("links to other files (last known values kept on hidden sheets)"))
            }
            LossKind::RuleDetails => uncounted(msgid("some conditional formatting and dropdown settings")),
            LossKind::TextLooks => uncounted(msgid("fonts, colors, and alignment")),
            LossKind::TextColors => uncounted(msgid("text and cell colors")),
            LossKind::HiddenText => uncounted(msgid("hidden text")),
            LossKind::Capitals => uncounted(msgid("all-caps formatting")),
            LossKind::Markings => {
                uncounted(msgid("boxes around text, emphasis marks, and lines through cells"))
            }
            LossKind::Placeholders => uncounted(msgid("form placeholders (shown as ordinary text)")),
            LossKind::Descriptions => uncounted(msgid("table alt text and link tooltips")),
            LossKind::Fields => uncounted(msgid("automatic fields with no saved value")),
            LossKind::CommentDetails => uncounted(msgid("images and formatting in comments")),
            LossKind::ExactSource => uncounted(msgid("the original encoding, line endings, or image URLs")),
            LossKind::Properties => uncounted(msgid("properties (front matter)")),
            LossKind::Symbols => uncounted(msgid("some symbols (shown as �)")),
            LossKind::Numbering => uncounted(msgid("some automatic numbering")),
            LossKind::CellBlocks => uncounted(msgid("headings and tables in cells (text is kept)")),
            LossKind::LayoutTables => uncounted(msgid("table layout (cells became paragraphs)")),
            LossKind::Cropping => uncounted(msgid("cropping (the whole image is shown)")),
            LossKind::Headers => uncounted(msgid("headers and footers")),
            LossKind::Comments => msgid_plural("{count} comment", "{count} comments"),
            LossKind::TrackedChanges => msgid_plural(
                "{count} tracked change (accepted automatically)",
                "{count} tracked changes (accepted automatically)",
            ),
            LossKind::Equations => {
                msgid_plural("{count} equation (converted to text)", "{count} equations (converted to text)")
            }
            LossKind::Objects => msgid_plural("{count} embedded object", "{count} embedded objects"),
            LossKind::Ranges => msgid_plural("{count} linked range", "{count} linked ranges"),
            LossKind::CutRanges => {
                msgid_plural("{count} large range (truncated)", "{count} large ranges (truncated)")
            }
            LossKind::Files => msgid_plural("{count} other file", "{count} other files"),
            LossKind::Unrecognized => {
                msgid_plural("{count} unrecognized feature", "{count} unrecognized features")
            }
            LossKind::SheetFormulas => msgid_plural(
                "formulas on {count} sheet (converted to values)",
                "formulas on {count} sheets (converted to values)",
            ),
            LossKind::AllButCells => uncounted(msgid(
                "formatting, column widths, charts, images, and notes (save as .xlsx to keep them)",
            )),
            LossKind::CellDetails => uncounted(msgid("rotated text, fill patterns, and diagonal borders")),
            LossKind::Sparklines => msgid_plural("{count} sparkline", "{count} sparklines"),
            LossKind::PageDetails => uncounted(msgid("page breaks and some print settings")),
            LossKind::SheetDetails => uncounted(msgid("hidden zeros and right-to-left sheet layout")),
            LossKind::Shapes => msgid_plural("{count} shape or control", "{count} shapes and controls"),
            LossKind::TableDetails => uncounted(msgid("table banding and highlighted columns")),
            LossKind::Macros => uncounted(msgid("macros")),
            LossKind::Protection => uncounted(msgid("cell protection")),
        }
    }
}
