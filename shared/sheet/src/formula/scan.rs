//! Splits a typed formula into references and the text between them.

use std::borrow::Cow;

use super::FormulaError;
use super::stored::{CLOSE, OPEN};
use crate::grid::address::Reference;

/// A piece of a typed formula.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Piece<'a> {
    /// Operators, numbers, quoted texts, and names.
    Text(&'a str),
    /// A reference.
    Reference {
        /// Name of the sheet in front of it, without quotes.
        sheet: Option<Cow<'a, str>>,
        /// Address of the cell or range.
        target: Reference,
        /// Text of the reference as it was typed.
        typed: &'a str,
    },
}

/// Splits a formula. All pieces together give the same formula again.
///
/// # Errors
///
/// [`FormulaError::Quote`] if a quote is not closed, [`FormulaError::Character`] for a bracket that is
/// reserved for stored references.
pub fn scan(formula: &str) -> Result<Vec<Piece<'_>>, FormulaError> {
    let mut scan = Scan { formula, at: 0, text_from: 0, pieces: Vec::new() };
    while let Some(c) = scan.rest().chars().next() {
        scan.step(c)?;
    }
    scan.end_text(formula.len());
    Ok(scan.pieces)
}

/// Splits a formula that is still being typed. Everything after an unclosed quote or `[` is text.
pub fn scan_unfinished(formula: &str) -> Vec<Piece<'_>> {
    let mut scan = Scan { formula, at: 0, text_from: 0, pieces: Vec::new() };
    while let Some(c) = scan.rest().chars().next() {
        if c == '[' && bracketed_len(scan.rest()).is_none() || scan.step(c).is_err() {
            break;
        }
    }
    scan.end_text(formula.len());
    scan.pieces
}

struct Scan<'a> {
    formula: &'a str,
    at: usize,
    /// Start of the text that belongs to no piece yet.
    text_from: usize,
    pieces: Vec<Piece<'a>>,
}

impl<'a> Scan<'a> {
    fn step(&mut self, c: char) -> Result<(), FormulaError> {
        match c {
            '"' => self.at += quoted_len(self.rest(), '"')?,
            '\'' => {
                let len = quoted_len(self.rest(), '\'')?;
                let name = self.rest()[1..len - 1].replace("''", "'");
                self.sheet_or_text(len, Cow::Owned(name));
            }
            '[' => {
                // The name of a column may look like a cell.
                let len =
                    bracketed_len(self.rest()).filter(|len| !self.rest()[..*len].contains([OPEN, CLOSE]));
                self.at += len.unwrap_or(1);
            }
            OPEN | CLOSE => return Err(FormulaError::Character(c)),
            _ if is_word(c) => self.word(),
            _ => self.at += c.len_utf8(),
        }
        Ok(())
    }

    /// Reads a reference, a number, a name, a function, or the name of a sheet.
    fn word(&mut self) {
        let rest = self.rest();
        if let Some((target, len)) = Reference::read(rest).filter(|(_, len)| !rest[*len..].starts_with('[')) {
            self.push_reference(None, target, self.at, len);
            return;
        }
        let len = rest.find(|c| !is_word(c)).unwrap_or(rest.len());
        self.sheet_or_text(len, Cow::Borrowed(&rest[..len]));
    }

    /// Reads a name of this length in bytes. It names a sheet if `!` and a reference follow.
    fn sheet_or_text(&mut self, len: usize, name: Cow<'a, str>) {
        let start = self.at;
        self.at += len;
        if let Some(after) = self.rest().strip_prefix('!')
            && let Some((target, target_len)) = Reference::read(after)
        {
            self.push_reference(Some(name), target, start, len + 1 + target_len);
        }
    }

    fn push_reference(&mut self, sheet: Option<Cow<'a, str>>, target: Reference, start: usize, len: usize) {
        self.end_text(start);
        let typed = &self.formula[start..start + len];
        self.pieces.push(Piece::Reference { sheet, target, typed });
        self.at = start + len;
        self.text_from = self.at;
    }

    fn end_text(&mut self, end: usize) {
        if self.text_from < end {
            self.pieces.push(Piece::Text(&self.formula[self.text_from..end]));
        }
        self.text_from = end;
    }

    fn rest(&self) -> &'a str {
        &self.formula[self.at..]
    }
}

/// Returns the length in bytes of the quoted text at the start, including its quotes. A doubled quote stands
/// for one quote.
pub(super) fn quoted_len(text: &str, quote: char) -> Result<usize, FormulaError> {
    let mut at = quote.len_utf8();
    loop {
        at += text[at..].find(quote).ok_or(FormulaError::Quote)? + 1;
        if !text[at..].starts_with(quote) {
            return Ok(at);
        }
        at += 1;
    }
}

/// Returns the length in bytes of the square brackets at the start of a text. `'` escapes a letter in them.
pub fn bracketed_len(text: &str) -> Option<usize> {
    let (mut depth, mut letters) = (0, text.strip_prefix('[')?.char_indices());
    loop {
        match letters.next()? {
            (_, '\'') => _ = letters.next(),
            // Brackets are nested only once. So no text is searched again and again.
            (_, '[') if depth > 0 => return None,
            (_, '[') => depth += 1,
            (at, ']') if depth == 0 => return Some(at + 2),
            (_, ']') => depth -= 1,
            _ => {}
        }
    }
}

pub(super) fn is_word(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '.' | '$' | '\\')
}
