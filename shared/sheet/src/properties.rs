//! Settings of a whole sheet. Each is a JSON text in the shared map of the sheet, under `set/<name>`, with
//! the names of [`SheetChange`]. So two people can change different settings at the same time.

use serde::{Deserialize, Serialize};
use shared::limits::STYLE_BYTES_MAX;
use ts_rs::TS;
use utoipa::ToSchema;
use yrs::{Any, Map, MapRef, Out, ReadTxn};

use super::style::rgb;

/// Beginning of their keys.
pub(super) const PREFIX: &str = "set/";

const NAMES: [&str; 5] = ["hidden", "tab_color", "hides_grid", "iterates", "page"];

/// The settings of a sheet.
#[derive(Debug, Clone, Default, PartialEq, Serialize, TS)]
pub struct SheetProperties {
    /// True if it has no tab. Formulas still read it.
    pub hidden: bool,
    /// Colour of its tab, `#rrggbb`.
    pub tab_color: Option<String>,
    /// True if the lines between cells are not drawn.
    pub hides_grid: bool,
    /// True if formulas in a circle are computed until they settle. It counts for all sheets.
    pub iterates: bool,
    /// How it is printed.
    pub page: PageSetup,
}

/// How a sheet is printed. A name that begins with `Print_Area` chooses its cells, and one that begins with
/// `Print_Titles` the rows at the top of each page.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(default)]
pub struct PageSetup {
    /// True if the long side of the paper is at the top.
    pub landscape: bool,
    /// Size of the paper, by its number in ECMA-376: 1 is Letter, 8 is A3. 0 and 9 are A4.
    pub paper: u8,
    /// Most pages across and down. The sheet is made smaller until it fits. 0 allows any number.
    pub fit: Option<[u16; 2]>,
    /// Size in percent, without `fit`.
    pub scale: Option<u16>,
    /// Margins at the left, right, top and bottom, inches.
    pub margins: Option<[f64; 4]>,
}

/// A change of one setting, such as `{"hidden": true}`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SheetChange {
    /// Hides the sheet, or shows it.
    Hidden(bool),
    /// Colour of the tab, `#rrggbb`.
    TabColor(Option<String>),
    /// Hides the lines between cells, or shows them.
    HidesGrid(bool),
    /// Computes formulas in a circle until they settle, or not.
    Iterates(bool),
    /// How the sheet is printed.
    Page(PageSetup),
}

impl SheetProperties {
    /// Returns the changes that give a new sheet these settings.
    pub(super) fn changes(&self) -> impl Iterator<Item = SheetChange> {
        let all = |it: &SheetProperties| {
            let SheetProperties { hidden, tab_color, hides_grid, iterates, page } = it.clone();
            use SheetChange::{Hidden, HidesGrid, Iterates, Page, TabColor};
            [Hidden(hidden), TabColor(tab_color), HidesGrid(hides_grid), Iterates(iterates), Page(page)]
        };
        all(self)
            .into_iter()
            .zip(all(&SheetProperties::default()))
            .filter(|(own, usual)| own != usual)
            .map(|(own, _)| own)
    }

    pub(super) fn read<T: ReadTxn>(txn: &T, map: &MapRef) -> SheetProperties {
        let mut found = SheetProperties::default();
        for name in NAMES {
            let Some(Out::Any(Any::String(json))) = map.get(txn, &format!("{PREFIX}{name}")) else {
                continue;
            };
            let json = if json.len() <= STYLE_BYTES_MAX { &*json } else { "" };
            match serde_json::from_str(&format!("{{\"{name}\":{json}}}")) {
                Ok(SheetChange::Hidden(hidden)) => found.hidden = hidden,
                Ok(SheetChange::TabColor(color)) => {
                    found.tab_color = color.filter(|color| rgb(color).is_some())
                }
                Ok(SheetChange::HidesGrid(hides)) => found.hides_grid = hides,
                Ok(SheetChange::Iterates(iterates)) => found.iterates = iterates,
                Ok(SheetChange::Page(page)) => found.page = page,
                Err(_) => {}
            }
        }
        found
    }
}

impl SheetChange {
    /// Returns the key and the text in the shared map.
    pub(super) fn entry(&self) -> Option<(String, String)> {
        let serde_json::Value::Object(object) = serde_json::to_value(self).ok()? else { return None };
        object.into_iter().next().map(|(name, value)| (format!("{PREFIX}{name}"), value.to_string()))
    }
}
