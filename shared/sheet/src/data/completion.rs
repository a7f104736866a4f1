//! Completes typed text from the other entries in its column, as Excel does. The web app has the same rule in
//! `doc-service/web/src/sheet/formula/completion.ts`, and both are tested against `completion.tsv`.

use crate::{Cell, Position, Sheet, Workbook};

/// The maximum number of cells that are examined above a cell, and below it.
const ROWS_MAX: usize = 1_000;

/// Scripts from this character on are typed with an input method, which shows its own suggestions.
const FIRST_COMPOSED: char = '\u{1100}';

impl Workbook {
    /// Returns the only entry that starts with `typed`, ignoring case, among the cells that are connected to
    /// a cell within its column. Numbers, dates and formulas are never completed.
    pub fn complete_entry<'s>(&self, sheet: &'s Sheet, at: Position, typed: &str) -> Option<&'s str> {
        let is_word = typed.starts_with(char::is_alphabetic) && typed.chars().all(|it| it < FIRST_COMPOSED);
        if !is_word {
            return None;
        }

        let filled = |row| sheet.key_at(row, at.col).and_then(|key| Some((key, sheet.cell(key)?)));
        let above = (0..at.row).rev().take(ROWS_MAX).map_while(filled);
        let below = (at.row + 1..).take(ROWS_MAX).map_while(filled);
        let prefix = typed.to_lowercase();
        let mut matches = above.chain(below).filter_map(|(key, cell)| match cell {
            Cell::Text(text) if text.to_lowercase().starts_with(&prefix) => Some((key, &**text)),
            _ => None,
        });

        let (key, entry) = matches.next()?;
        let is_unique = matches.all(|(_, other)| other.to_lowercase() == entry.to_lowercase());
        let is_longer = entry.chars().count() > typed.chars().count();
        // Text such as `May 5` would be entered as a date.
        let is_retyped = || self.input_text(sheet, key) == entry && !entry.contains('\n');
        (is_unique && is_longer && is_retyped()).then_some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SheetDocument;

    #[test]
    fn completion_matches_shared_fixtures() {
        for line in include_str!("completion.tsv").lines().filter(|line| !line.starts_with('#')) {
            let [column, typed, expected] = line.split('\t').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let mut document = SheetDocument::new(7).unwrap();
            let mut at = Position::default();
            for (row, text) in column.split('|').enumerate() {
                match text {
                    "?" => at.row = row,
                    _ => _ = document.enter_input("s0", Position { row, col: 0 }, text).unwrap(),
                }
            }
            let workbook = document.workbook();
            let completed = workbook.complete_entry(workbook.sheet("s0").unwrap(), at, typed);
            assert_eq!(completed.unwrap_or("-"), expected, "{line}");
        }
    }
}
