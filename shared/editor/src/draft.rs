//! Keeps the addresses in an unfinished formula right while others insert, delete, move and rename.

use rustidocs_sheet::{KnownMoves, SheetId, Workbook, formula};

/// A formula that is being typed, by the ids of its cells.
#[derive(Debug)]
pub struct Draft {
    /// The sheet of the cell that gets the formula.
    home: SheetId,
    /// The text before cells moved.
    shown: String,
    whole: Prefix,
    known: KnownMoves,
    /// The text before each mark.
    marks: Vec<Option<Prefix>>,
}

/// The first part of a formula, in stored form.
#[derive(Debug)]
struct Prefix {
    stored: String,
    /// Number of brackets that the stored form closes, but the user has not closed yet.
    open: usize,
    /// A quoted text without its end.
    quote: String,
}

impl Draft {
    /// Finds the cells that a text names in this workbook. `marks` are places in the text, such as the caret,
    /// in characters. Returns `None` if the text is no formula, or cannot become one.
    pub fn new(text: &str, marks: &[usize], workbook: &Workbook, home: &SheetId) -> Option<Draft> {
        let prefix = |text: &str| Prefix::of(text, workbook, home);
        let whole = prefix(Some(text).filter(|text| text.starts_with('='))?)?;
        let marks = marks.iter().map(|mark| prefix(&text.chars().take(*mark).collect::<String>())).collect();
        let known = KnownMoves::of(workbook);
        Some(Draft { home: home.clone(), shown: whole.show(workbook, home, &known), whole, known, marks })
    }

    /// Returns the text with the current addresses of its cells, and the places of the marks in it. `None` if
    /// the addresses are still right.
    pub fn follow(&self, workbook: &Workbook) -> Option<(String, Vec<usize>)> {
        let text = self.whole.show(workbook, &self.home, &self.known);
        if text == self.shown || workbook.sheet(&self.home).is_none() {
            return None;
        }
        let length = text.chars().count();
        let place =
            |before: &Prefix| before.show(workbook, &self.home, &self.known).chars().count().min(length);
        let marks = self.marks.iter().map(|before| before.as_ref().map_or(length, place)).collect();
        Some((text, marks))
    }

    /// Returns true if the caret, in characters, is in a reference or at its end. `A1` may be on its way to
    /// `A12`, so such a formula must stay in its old layout until the caret moves on.
    pub fn is_in_reference(text: &str, caret: usize, workbook: &Workbook, home: &str) -> bool {
        let caret: usize = text.chars().take(caret).map(char::len_utf8).sum();
        let references = formula::references::marks(text, workbook, home);
        // The second corner of `B2:B` has no row yet.
        let is_corner =
            |rest: &str| !rest.is_empty() && rest.chars().all(|it| it.is_ascii_alphabetic() || it == '$');
        references.iter().map(|reference| &reference.text).any(|at| {
            at.start < caret
                && (caret <= at.end || text[at.end..caret].strip_prefix(':').is_some_and(is_corner))
        })
    }

    /// Returns true if the formula names cells by their addresses.
    pub fn has_addresses(&self) -> bool {
        let is_reference = |piece: &_| matches!(piece, formula::stored::Piece::Reference(_));
        formula::stored::pieces(&self.whole.stored).iter().any(is_reference)
    }
}

impl Prefix {
    fn of(text: &str, workbook: &Workbook, home: &str) -> Option<Prefix> {
        let is_quoted = text.matches('"').count() % 2 == 1;
        let (whole, quote) = text.split_at(text.rfind('"').filter(|_| is_quoted).unwrap_or(text.len()));
        let (stored, open) = (formula::store(whole, workbook, home).ok()?, formula::check(whole).ok()?);
        Some(Prefix { stored, open, quote: quote.to_owned() })
    }

    fn show(&self, workbook: &Workbook, home: &str, known: &KnownMoves) -> String {
        let followed = known.follow_others(&self.stored, workbook, home);
        let mut text = formula::show(followed.as_ref().unwrap_or(&self.stored), workbook, Some(home));
        text.truncate(text.len().saturating_sub(self.open));
        text + &self.quote
    }
}
