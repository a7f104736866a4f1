//! Sheet-level settings. Each setting is stored separately, so two users can change different settings
//! concurrently. The value is a JSON string in the sheet's shared map under `set/<name>`, where the name
//! comes from [`SheetChange`].

use serde::{Deserialize, Serialize};
use shared::limits::STYLE_BYTES_MAX;
use ts_rs::TS;
use utoipa::ToSchema;
use yrs::{Any, Map, MapRef, Out, ReadTxn};

use super::style::rgb;

/// Prefix of setting keys.
pub(super) const PREFIX: &str = "set/";

const NAMES: [&str; 5] = ["hidden", "tab_color", "hides_grid", "iterates", "page"];

/// The settings of a sheet.
#[derive(Debug, Clone, Default, PartialEq, Serialize, TS)]
pub struct SheetProperties {
    /// Whether the tab is hidden. Formulas can still read the sheet.
    pub hidden: bool,
    /// Tab color, as `#rrggbb`.
    pub tab_color: Option<String>,
    /// Whether gridlines are hidden.
    pub hides_grid: bool,
    /// Whether circular references are iterated until they converge. Applies to all sheets.
    pub iterates: bool,
    /// Print settings.
    pub page: PageSetup,
}

/// A sheet's print settings. A defined name that starts with `Print_Area` specifies the cells to print. A
/// name that starts with `Print_Titles` specifies the rows to repeat on each page.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(default)]
pub struct PageSetup {
    /// Whether to use landscape orientation.
    pub landscape: bool,
    /// The ECMA-376 paper size code: 1 for Letter, 8 for A3, and 0 or 9 for A4.
    pub paper: u8,
    /// Maximum width and height, in pages. The sheet is scaled down to fit. 0 means unlimited.
    pub fit: Option<[u16; 2]>,
    /// Scale in percent, if `fit` is not set.
    pub scale: Option<u16>,
    /// Left, right, top and bottom margins, in inches.
    pub margins: Option<[f64; 4]>,
}

/// A change to one setting, such as `{"hidden": true}`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SheetChange {
    /// Hides or unhides the sheet.
    Hidden(bool),
    /// Tab color, as `#rrggbb`.
    TabColor(Option<String>),
    /// Hides or shows gridlines.
    HidesGrid(bool),
    /// Turns iterative calculation on or off.
    Iterates(bool),
    /// Print settings.
    Page(PageSetup),
}

impl SheetProperties {
    /// Returns the changes needed to apply these settings to a new sheet.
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
    /// Returns the shared map key and value.
    pub(super) fn entry(&self) -> Option<(String, String)> {
        let serde_json::Value::Object(object) = serde_json::to_value(self).ok()? else { return None };
        object.into_iter().next().map(|(name, value)| (format!("{PREFIX}{name}"), value.to_string()))
    }
}
