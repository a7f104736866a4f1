//! Features lost on import or export, which are reported to the user.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shared::messages::{msgid, msgid_plural};

/// Number of lost items of each kind. A feature lost as a whole counts as 1.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(transparent)]
pub struct Losses(BTreeMap<Lost, usize>);

/// A kind of lost feature. Its JSON name is a machine-readable code.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, utoipa::ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Lost {
    /// Charts.
    Charts,
    /// Labels and scales of otherwise preserved charts.
    ChartDetails,
    /// Images.
    Pictures,
    /// Cell notes.
    Notes,
    /// Conditional formats.
    ConditionalFormats,
    /// Details of otherwise preserved conditional formats and lists: borders, messages, multiple formats on
    /// one cell.
    RuleDetails,
    /// Drop-down lists and other data validation rules.
    InputRules,
    /// Frozen rows and columns.
    FrozenPanes,
    /// Filters, or some of their conditions. Their rows stay hidden.
    Filters,
    /// Row and column groups.
    Groups,
    /// Cell hyperlinks.
    Links,
    /// Pivot tables. Their values are kept.
    PivotTables,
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
    /// Tables with no header row, or that the file cannot represent. Their cells are kept.
    Tables,
    /// Banding and highlighted columns of otherwise preserved tables.
    TableDetails,
    /// Macros.
    Macros,
    /// Cell protection.
    Protection,
    /// Partially formatted text.
    RichTexts,
    /// Everything except values, formulas and names, for files where only those can be read.
    AllButCells,
    /// Sheets whose formulas cannot be read. Their values are kept.
    SheetFormulas,
    /// Formulas that cannot be preserved. Their values are kept.
    Formulas,
    /// Cached values of formulas that evaluate differently here. The first such cells get a note with the
    /// original value.
    Values,
    /// Cached formula values that took too long to compare.
    UncomparedValues,
    /// Defined names.
    Names,
    /// Additional sheets, in a single-sheet format.
    Sheets,
    /// Sheet names that were too long and were shortened.
    SheetNames,
    /// Text that was too long and was truncated.
    LongTexts,
    /// Merged ranges that are too large.
    Merges,
    /// Characters that are invalid in a text file's encoding.
    Letters,
    /// Fonts, colors, underlining and alignment in a text document.
    TextLooks,
    /// Page headers and footers.
    Headers,
    /// Comments in a text document.
    Comments,
    /// Tracked changes, which are accepted.
    TrackedChanges,
    /// Equation layout. The text is kept.
    Equations,
    /// Video, audio, frames and other embedded objects.
    Objects,
    /// Spreadsheet ranges embedded in a document that cannot be read or converted to a table.
    Ranges,
    /// Rows and columns omitted from large ranges embedded in a document.
    CutRanges,
    /// Links between notes. Their source text is kept.
    NoteLinks,
    /// Table cells in a document that have no matching header column.
    Cells,
    /// Archive files that are hidden, or are neither notes nor their images.
    Files,
}

impl Losses {
    /// Records lost items.
    pub fn add(&mut self, what: Lost, count: usize) {
        if count > 0 {
            *self.0.entry(what).or_default() += count;
        }
    }

    /// Adds the losses from another step.
    pub fn extend(&mut self, other: Losses) {
        other.0.into_iter().for_each(|(what, count)| self.add(what, count));
    }

    /// Returns true if nothing is lost.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the number of lost items of a kind.
    pub fn count(&self, what: Lost) -> usize {
        self.0.get(&what).copied().unwrap_or(0)
    }

    /// Returns a description of each kind, such as `2 charts`.
    pub fn descriptions(&self) -> Vec<String> {
        self.localized_descriptions(|one, many, count| if count == 1 { one } else { many }.to_owned())
    }

    /// Returns translated descriptions. `translate` receives the English singular and plural, and a number
    /// that replaces `{count}` in its result.
    pub fn localized_descriptions(&self, translate: impl Fn(&str, &str, usize) -> String) -> Vec<String> {
        let words = |(what, count): (&Lost, &usize)| {
            let (one, many) = what.plural_forms();
            translate(one, many, *count).replace("{count}", &count.to_string())
        };
        self.0.iter().map(words).collect()
    }
}

impl Lost {
    fn plural_forms(self) -> (&'static str, &'static str) {
        let uncounted = |words| (words, words);
        match self {
            Lost::Cells => msgid_plural(
                "{count} table cell with no column header",
                "{count} table cells with no column header",
            ),
            Lost::Charts => msgid_plural("{count} chart", "{count} charts"),
            Lost::Pictures => msgid_plural("{count} image", "{count} images"),
            Lost::Notes => msgid_plural("{count} note", "{count} notes"),
            Lost::ConditionalFormats => {
                msgid_plural("{count} conditional formatting rule", "{count} conditional formatting rules")
            }
            Lost::InputRules => msgid_plural("{count} data validation rule", "{count} data validation rules"),
            Lost::Groups => msgid_plural("{count} row or column group", "{count} row or column groups"),
            Lost::Links => msgid_plural("{count} link", "{count} links"),
            Lost::PivotTables => msgid_plural(
                "{count} pivot table (converted to values)",
                "{count} pivot tables (converted to values)",
            ),
            Lost::Tables => {
                msgid_plural("{count} table (converted to a range)", "{count} tables (converted to ranges)")
            }
            Lost::RichTexts => {
                msgid_plural("rich text formatting in {count} cell", "rich text formatting in {count} cells")
            }
            Lost::Formulas => msgid_plural(
                "{count} formula (converted to a value)",
                "{count} formulas (converted to values)",
            ),
            Lost::Values => msgid_plural(
                "{count} formula result (differs after recalculation; see the cell note)",
                "{count} formula results (differ after recalculation; see the cell notes)",
            ),
            Lost::UncomparedValues => {
                uncounted(msgid("formula results (recalculated, but not checked against the originals)"))
            }
            Lost::Names => msgid_plural("{count} named formula", "{count} named formulas"),
            Lost::Sheets => msgid_plural("{count} other sheet", "{count} other sheets"),
            Lost::SheetNames => {
                msgid_plural("{count} long sheet name (shortened)", "{count} long sheet names (shortened)")
            }
            Lost::LongTexts => {
                msgid_plural("{count} long text value (truncated)", "{count} long text values (truncated)")
            }
            Lost::Merges => msgid_plural("{count} merged range", "{count} merged ranges"),
            Lost::Letters => msgid_plural(
                "{count} unreadable character (check the encoding)",
                "{count} unreadable characters (check the encoding)",
            ),
            Lost::FrozenPanes => uncounted(msgid("frozen rows and columns")),
            Lost::Filters => uncounted(msgid("filters (hidden rows stay hidden)")),
            Lost::ChartDetails => uncounted(msgid("chart labels and axis scales")),
            Lost::RuleDetails => uncounted(msgid("some conditional formatting and dropdown settings")),
            Lost::TextLooks => uncounted(msgid("fonts, colors, underlining, and alignment")),
            Lost::Headers => uncounted(msgid("headers and footers")),
            Lost::Comments => msgid_plural("{count} comment", "{count} comments"),
            Lost::TrackedChanges => msgid_plural(
                "{count} tracked change (accepted automatically)",
                "{count} tracked changes (accepted automatically)",
            ),
            Lost::Equations => {
                msgid_plural("{count} equation (converted to text)", "{count} equations (converted to text)")
            }
            Lost::Objects => msgid_plural("{count} embedded object", "{count} embedded objects"),
            Lost::Ranges => msgid_plural("{count} linked range", "{count} linked ranges"),
            Lost::CutRanges => {
                msgid_plural("{count} large range (truncated)", "{count} large ranges (truncated)")
            }
            Lost::NoteLinks => msgid_plural("{count} link between notes", "{count} links between notes"),
            Lost::Files => msgid_plural("{count} other file", "{count} other files"),
            Lost::SheetFormulas => msgid_plural(
                "formulas on {count} sheet (converted to values)",
                "formulas on {count} sheets (converted to values)",
            ),
            Lost::AllButCells => uncounted(msgid(
                "formatting, column widths, charts, images, and notes (save as .xlsx to keep them)",
            )),
            Lost::CellDetails => uncounted(msgid("rotated text, fill patterns, and diagonal borders")),
            Lost::Sparklines => msgid_plural("{count} sparkline", "{count} sparklines"),
            Lost::PageDetails => uncounted(msgid("page breaks and some print settings")),
            Lost::SheetDetails => uncounted(msgid("hidden zeros and right-to-left sheet layout")),
            Lost::Shapes => msgid_plural("{count} shape or control", "{count} shapes and controls"),
            Lost::TableDetails => uncounted(msgid("table banding and highlighted columns")),
            Lost::Macros => uncounted(msgid("macros")),
            Lost::Protection => uncounted(msgid("cell protection")),
        }
    }
}
