//! Named ranges and Go To targets.

use shared::limits::SHEET_NAME_CHARS_MAX;

use crate::formula;
use crate::formula::scan::{FormulaToken, scan};
use crate::grid::address::parse_cell;
use crate::grid::range::CellRange;
use crate::workbook::{SheetId, Workbook};

impl Workbook {
    /// Resolves a user-entered reference: `B7`, `A1:C5`, `Sheet2!B7` or a defined name. References without a
    /// sheet name are resolved against the current sheet (`here`).
    pub fn resolve_location(&self, name: &str, here: &str) -> Option<(SheetId, CellRange)> {
        let name = name.trim();
        if let Some((sheet, table)) = self.table(name) {
            return Some((sheet.id().clone(), table.data_range().unwrap_or(table.range)));
        }
        if let Some(stored) = self.canonical_name(name).and_then(|known| self.names.get(known)) {
            let (sheet, range) = formula::resolve_range(stored, self)?;
            return Some((sheet.id().clone(), range));
        }
        let pieces = scan(name).ok()?;
        let [FormulaToken::Reference { sheet, target, .. }] = &pieces[..] else { return None };
        Some((self.resolve_sheet(sheet.as_deref(), here)?.id().clone(), CellRange::from(target)))
    }

    /// Looks up a defined name, ignoring case, and returns its original spelling.
    pub fn canonical_name(&self, name: &str) -> Option<&str> {
        let lower = name.to_lowercase();
        self.names.keys().find(|known| known.to_lowercase() == lower).map(String::as_str)
    }
}

/// Returns true if this is a valid range name. It must not look like a cell reference, `TRUE` or `FALSE`.
pub fn is_valid_name(name: &str) -> bool {
    let letters = name.trim_end_matches(|c: char| c.is_ascii_digit());
    let is_like_cell =
        letters.len() < name.len() && letters.len() <= 3 && letters.chars().all(|c| c.is_ascii_alphabetic());
    name.chars().count() <= SHEET_NAME_CHARS_MAX
        && name.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '.')
        && !is_like_cell
        && parse_cell(name).is_none()
        && !["true", "false", "r", "c"].contains(&&*name.to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Axis, EditError, Position, SheetDocument};

    fn range(one: &str, other: &str) -> CellRange {
        CellRange::between(Position::from_a1(one).unwrap(), Position::from_a1(other).unwrap())
    }

    #[test]
    fn named_ranges_track_their_cells() {
        let mut document = SheetDocument::new(7).unwrap();
        let (second, _) = document.add_sheet(Some("Old prices")).unwrap();
        document.define_named_range(&second, range("B2", "B4"), "Prices").unwrap();
        document.insert_dimension(&second, Axis::Row, 0, 1).unwrap();
        let place = |name: &str| document.workbook().resolve_location(name, "s0");
        assert_eq!(place(" b7 "), Some(("s0".into(), range("B7", "B7"))));
        assert_eq!(place("'Old prices'!A1:C5"), Some((second.clone(), range("A1", "C5"))));
        assert_eq!(place("prices"), Some((second, range("B3", "B5"))));
        assert_eq!([place("ZZZ1"), place("Missing!A1"), place("A1+A2"), place("")], [None, None, None, None]);
    }

    #[test]
    fn names_ignore_case_and_cannot_be_cell_references() {
        let mut document = SheetDocument::new(7).unwrap();
        let (second, _) = document.add_sheet(None).unwrap();
        document.define_named_range("s0", range("A1", "A1"), "Tax").unwrap();
        document.define_name(&second, "TAX", "=B2").unwrap();
        let names: Vec<_> = document.workbook().names().collect();
        assert_eq!(names, [("Tax", "=Sheet2!$B$2".to_owned())]);
        for name in ["A1", "ZZZ1", "two words", "", "True", "1st"] {
            assert_eq!(
                document.define_named_range("s0", range("A1", "A1"), name),
                Err(EditError::Name),
                "{name}"
            );
        }
        document.define_name("s0", "tax", "").unwrap();
        assert_eq!(document.workbook().names().count(), 0);
    }
}
