//! Parts of a file or document that the other one cannot keep. The person is told about them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Number of lost parts of each kind. A part that is lost as a whole counts as 1.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(transparent)]
pub struct Losses(BTreeMap<Lost, usize>);

/// A kind of part. Its name in JSON is a code for other programs.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, utoipa::ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Lost {
    /// Diagrams.
    Charts,
    /// Colours, labels and scales of charts that are kept.
    ChartDetails,
    /// Pictures.
    Pictures,
    /// Notes on cells.
    Notes,
    /// Formats that depend on values.
    ConditionalFormats,
    /// Parts of conditional formats and lists that are kept: borders, messages, several formats on one cell.
    RuleDetails,
    /// Lists of values from which people choose, and other rules for input.
    InputRules,
    /// Rows and columns that stay visible.
    FrozenPanes,
    /// Filters. Their rows stay hidden.
    Filters,
    /// Groups of rows and columns.
    Groups,
    /// Links of cells.
    Links,
    /// Pivot tables. Their values stay.
    PivotTables,
    /// Macros.
    Macros,
    /// Protection of cells.
    Protection,
    /// Hidden sheets. They are shown.
    HiddenSheets,
    /// Fonts, and sizes of letters.
    Fonts,
    /// Texts of which only a part has a format.
    RichTexts,
    /// Looks of cells, in a file from which only values and formulas are read.
    Looks,
    /// Formulas that cannot be kept. Their cells have the values.
    Formulas,
    /// Values of formulas that give others here. The first cells have a note with that of the file.
    Values,
    /// Values of formulas that take too long to compare.
    UncomparedValues,
    /// Names for formulas.
    Names,
    /// Other sheets, in a format for one sheet.
    Sheets,
    /// Names of sheets that are too long. They are shortened.
    SheetNames,
    /// Texts that are too long. They are cut.
    LongTexts,
    /// Merged ranges that are too large.
    Merges,
    /// Letters of a text file that are not in its encoding.
    Letters,
}

impl Losses {
    /// Adds lost parts.
    pub fn add(&mut self, what: Lost, count: usize) {
        if count > 0 {
            *self.0.entry(what).or_default() += count;
        }
    }

    /// Returns true if nothing is lost.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the number of lost parts of a kind.
    pub fn count(&self, what: Lost) -> usize {
        self.0.get(&what).copied().unwrap_or(0)
    }

    /// Returns a description of each kind, such as `2 charts`.
    pub fn words(&self) -> Vec<String> {
        self.0.iter().map(|(what, count)| what.words(*count)).collect()
    }
}

impl Lost {
    fn words(self, count: usize) -> String {
        let (one, many) = match self {
            Lost::Charts => ("chart", "charts"),
            Lost::Pictures => ("picture", "pictures"),
            Lost::Notes => ("note", "notes"),
            Lost::ConditionalFormats => ("conditional format", "conditional formats"),
            Lost::InputRules => ("rule for input", "rules for input"),
            Lost::Groups => ("group of rows or columns", "groups of rows and columns"),
            Lost::Links => ("link", "links"),
            Lost::PivotTables => ("pivot table (its values stay)", "pivot tables (their values stay)"),
            Lost::HiddenSheets => ("hidden sheet is shown", "hidden sheets are shown"),
            Lost::RichTexts => ("text with formats inside it", "texts with formats inside them"),
            Lost::Formulas => ("formula (its value stays)", "formulas (their values stay)"),
            Lost::Values => (
                "value of a formula (it gives another one here: see the note on its cell)",
                "values of formulas (they give others here: see the notes on their cells)",
            ),
            Lost::UncomparedValues => {
                return "values of formulas (they are computed anew, and could not be compared)".to_owned();
            }
            Lost::Names => ("name for a formula", "names for formulas"),
            Lost::Sheets => ("other sheet", "other sheets"),
            Lost::SheetNames => ("name of a sheet is shortened", "names of sheets are shortened"),
            Lost::LongTexts => ("text is cut", "texts are cut"),
            Lost::Merges => ("merged area", "merged areas"),
            Lost::Letters => (
                "letter that cannot be read (it may be another encoding)",
                "letters that cannot be read (it may be another encoding)",
            ),
            Lost::FrozenPanes => return "frozen rows and columns".to_owned(),
            Lost::Filters => return "filters (hidden rows stay hidden)".to_owned(),
            Lost::ChartDetails => return "colours, labels and scales of charts".to_owned(),
            Lost::RuleDetails => return "details of conditional formats and lists".to_owned(),
            Lost::Macros => return "macros".to_owned(),
            Lost::Protection => return "protection of cells".to_owned(),
            Lost::Fonts => return "fonts and sizes of letters".to_owned(),
            Lost::Looks => return "formats, widths and merged cells (hidden rows are shown)".to_owned(),
        };
        format!("{count} {}", if count == 1 { one } else { many })
    }
}
