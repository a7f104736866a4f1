//! Keeps the references in a partially typed formula correct during concurrent inserts, deletes, moves and
//! renames.

use rustidocs_sheet::{KnownMoves, SheetId, Workbook, formula};

/// A formula being typed, with its references stored as cell ids.
#[derive(Debug)]
pub struct Draft {
    /// The sheet containing the cell being edited.
    home: SheetId,
    /// The formula text as displayed before any cells moved.
    shown: String,
    whole: Prefix,
    known: KnownMoves,
    /// The formula prefix up to each tracked offset.
    marks: Vec<Option<Prefix>>,
}

/// The first part of a formula, in stored form.
#[derive(Debug)]
struct Prefix {
    stored: String,
    /// Number of unclosed parentheses. They are closed automatically in the stored formula.
    open: usize,
    /// An unterminated quoted string.
    quote: String,
}

impl Draft {
    /// Resolves the text's references in the given workbook. `marks` are character offsets to track, such as
    /// the caret. Returns `None` if the text is not a formula or cannot be completed to a valid formula.
    pub fn new(text: &str, marks: &[usize], workbook: &Workbook, home: &SheetId) -> Option<Draft> {
        let prefix = |text: &str| Prefix::parse(text, workbook, home);
        let whole = prefix(Some(text).filter(|text| text.starts_with('='))?)?;
        let marks = marks.iter().map(|mark| prefix(&text.chars().take(*mark).collect::<String>())).collect();
        let known = KnownMoves::capture(workbook);
        Some(Draft { home: home.clone(), shown: whole.render(workbook, home, &known), whole, known, marks })
    }

    /// Returns the text with updated references and the new marker offsets, or `None` if no reference
    /// changed.
    pub fn rebase(&self, workbook: &Workbook) -> Option<(String, Vec<usize>)> {
        let text = self.whole.render(workbook, &self.home, &self.known);
        if text == self.shown || workbook.sheet(&self.home).is_none() {
            return None;
        }
        let length = text.chars().count();
        let place =
            |before: &Prefix| before.render(workbook, &self.home, &self.known).chars().count().min(length);
        let marks = self.marks.iter().map(|before| before.as_ref().map_or(length, place)).collect();
        Some((text, marks))
    }

    /// Returns true if the caret (a character offset) is inside or at the end of a reference. `A1` may be a
    /// partially typed `A12`, so references must not be rewritten until the caret moves away.
    pub fn is_in_reference(text: &str, caret: usize, workbook: &Workbook, home: &str) -> bool {
        let caret: usize = text.chars().take(caret).map(char::len_utf8).sum();
        let references = formula::references::reference_highlights(text, workbook, home);
        // The second corner of `B2:B` has no row yet.
        let is_corner =
            |rest: &str| !rest.is_empty() && rest.chars().all(|it| it.is_ascii_alphabetic() || it == '$');
        references.iter().map(|reference| &reference.text).any(|at| {
            at.start < caret
                && (caret <= at.end || text[at.end..caret].strip_prefix(':').is_some_and(is_corner))
        })
    }

    /// Returns true if the formula refers to cells by address.
    pub fn has_addresses(&self) -> bool {
        let is_reference = |piece| matches!(piece, formula::stored::StoredToken::Reference(_));
        formula::stored::tokenize(&self.whole.stored).any(is_reference)
    }
}

impl Prefix {
    fn parse(text: &str, workbook: &Workbook, home: &str) -> Option<Prefix> {
        let is_quoted = text.matches('"').count() % 2 == 1;
        let (whole, quote) = text.split_at(text.rfind('"').filter(|_| is_quoted).unwrap_or(text.len()));
        let stored = formula::to_stored(whole, workbook, home).ok()?;
        let open = formula::check(whole).ok()?;
        Some(Prefix { stored, open, quote: quote.to_owned() })
    }

    fn render(&self, workbook: &Workbook, home: &str, known: &KnownMoves) -> String {
        let followed = known.apply_later_moves(&self.stored, workbook, home);
        let mut text = formula::to_display(followed.as_ref().unwrap_or(&self.stored), workbook, Some(home));
        text.truncate(text.len().saturating_sub(self.open));
        text + &self.quote
    }
}
