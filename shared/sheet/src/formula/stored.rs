//! The stored form of references: ids between `⟦` and `⟧`.

use super::scan::quoted_len;
use crate::Axis;

/// Starts a stored reference.
pub const OPEN: char = '⟦';
/// Ends a stored reference.
pub const CLOSE: char = '⟧';

/// The stored last row of an open-ended range. It is the highest implied row, far below the end of the sheet,
/// so a release that has no such ranges reads it as the sheet's last row.
pub(crate) const OPEN_END: StoredPart<'static> = StoredPart { id: "r16777215", absolute: true };

/// A token in a stored formula.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoredToken<'a> {
    /// Verbatim text.
    Text(&'a str),
    /// A reference.
    Reference(StoredReference<'a>),
    /// Bracketed text that is not a valid reference.
    Broken,
}

/// A cell or range, addressed by ids.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredReference<'a> {
    /// The sheet id, for cross-sheet references.
    pub sheet: Option<&'a str>,
    /// The referenced cell, or the first corner of a range.
    pub first: StoredCorner<'a>,
    /// The opposite corner, if this is a range.
    pub last: Option<StoredCorner<'a>>,
}

/// A cell, or one end of a range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredCorner<'a> {
    /// The row id, or `None` for a whole-column reference and the end of an open-ended range.
    pub row: Option<StoredPart<'a>>,
    /// The column id, or `None` for a whole-row reference.
    pub col: Option<StoredPart<'a>>,
}

/// A row or column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredPart<'a> {
    /// The row or column id.
    pub id: &'a str,
    /// True if the row or column was typed with `$`.
    pub absolute: bool,
}

/// Tokenizes a stored formula. The formula could come from any client, so invalid parts produce `Broken`
/// tokens instead of errors.
pub fn tokenize(formula: &str) -> impl Iterator<Item = StoredToken<'_>> {
    let mut rest = formula;
    std::iter::from_fn(move || {
        if let Some(inside) = rest.strip_prefix(OPEN) {
            let parts = inside.split_once(CLOSE);
            rest = parts.map_or("", |(_, after)| after);
            let reference = parts.and_then(|(text, _)| StoredReference::read(text));
            return Some(reference.map_or(StoredToken::Broken, StoredToken::Reference));
        }
        let mut end = 0;
        while let Some(c) = rest[end..].chars().next().filter(|c| *c != OPEN) {
            end += match c {
                '"' | '\'' => quoted_len(&rest[end..], c).unwrap_or(rest.len() - end),
                _ => c.len_utf8(),
            };
        }
        let (text, after) = rest.split_at(end);
        rest = after;
        (end > 0).then_some(StoredToken::Text(text))
    })
}

/// Returns the valid references in a stored formula.
pub(crate) fn references(formula: &str) -> impl Iterator<Item = StoredReference<'_>> {
    tokenize(formula).filter_map(|token| if let StoredToken::Reference(it) = token { Some(it) } else { None })
}

/// Adds the given sheet to every reference in a stored formula that does not already specify a sheet.
pub fn qualify_with_sheet(formula: &str, sheet: &str) -> String {
    let mut out = String::with_capacity(formula.len() + sheet.len());
    for piece in tokenize(formula) {
        match piece {
            StoredToken::Text(text) => out.push_str(text),
            StoredToken::Reference(reference) => {
                StoredReference { sheet: reference.sheet.or(Some(sheet)), ..reference }.write(&mut out);
            }
            StoredToken::Broken => out.push_str(super::REF_ERROR),
        }
    }
    out
}

impl<'a> StoredReference<'a> {
    /// Parses the text between the brackets. On such short text, array patterns are faster than characters.
    fn read(text: &'a str) -> Option<StoredReference<'a>> {
        let (sheet, range) = match text.split_once(['!']) {
            Some((sheet, range)) => (Some(sheet), range),
            None => (None, text),
        };
        let (first, last) = match range.split_once([',']) {
            Some((first, last)) => (StoredCorner::read(first)?, Some(StoredCorner::read(last)?)),
            None => (StoredCorner::read(range)?, None),
        };
        let alike = last.is_none_or(|last| {
            last.row.is_some() == first.row.is_some() && last.col.is_some() == first.col.is_some()
        });
        let whole = first.row.is_some() && first.col.is_some();
        let last =
            last.map(|last| StoredCorner { row: last.row.filter(|row| !whole || *row != OPEN_END), ..last });
        (alike && (whole || last.is_some())).then_some(StoredReference { sheet, first, last })
    }

    /// Returns the anchors of the first and last rows, or `None` if the reference has no last row.
    pub(crate) fn rows(&self) -> Option<[&'a str; 2]> {
        Some([self.first.row?.id, self.last.unwrap_or(self.first).row?.id])
    }

    /// Like [`Self::rows`], but an open-ended range has [`OPEN_END`] as its last row.
    pub(crate) fn rows_or_open_end(&self) -> Option<[&'a str; 2]> {
        self.rows().or(self.first.row.map(|top| [top.id, OPEN_END.id]))
    }

    /// Returns two flags indicating whether the first and last rows are absolute (`$`).
    pub(crate) fn absolute_rows(&self) -> [bool; 2] {
        [self.first, self.last.unwrap_or(self.first)].map(|corner| corner.row.is_some_and(|row| row.absolute))
    }

    /// Returns the anchors of the first and last row or column, or `None` if the reference has no such ends.
    pub(crate) fn anchors(&self, axis: Axis) -> Option<[&'a str; 2]> {
        match axis {
            Axis::Row => self.rows(),
            Axis::Col => Some([self.first.col?.id, self.last.unwrap_or(self.first).col?.id]),
        }
    }

    /// Returns true if both ends on an axis are absolute (`$`).
    pub(crate) fn is_absolute(&self, axis: Axis) -> bool {
        [self.first, self.last.unwrap_or(self.first)].into_iter().all(|corner| {
            let end = if axis == Axis::Row { corner.row } else { corner.col };
            end.is_some_and(|end| end.absolute)
        })
    }

    /// Returns true if the reference has a growth tag.
    pub(crate) fn is_tagged(&self) -> bool {
        self.rows().is_some_and(|[_, last]| crate::grid::anchor::tags(last).next().is_some())
    }

    /// Returns true if the reference has a relative anchor.
    pub(crate) fn is_relative(&self) -> bool {
        self.rows().into_iter().flatten().any(|id| id.contains(crate::grid::anchor::RELATIVE))
    }

    /// Returns the id of the first column, or an empty string for a whole-row reference.
    pub(crate) fn column(&self) -> &'a str {
        self.first.col.map_or("", |col| col.id)
    }

    /// Replaces the row anchors of the reference.
    pub(crate) fn with_rows(self, one: &'a str, other: &'a str) -> StoredReference<'a> {
        let with = |corner: StoredCorner<'a>, id| StoredCorner {
            row: corner.row.map(|row| StoredPart { id, ..row }),
            ..corner
        };
        StoredReference {
            first: with(self.first, one),
            last: self.last.map(|last| with(last, other)),
            ..self
        }
    }

    /// Replaces the row or column anchors of the reference.
    pub(crate) fn with_anchors(self, axis: Axis, one: &'a str, other: &'a str) -> StoredReference<'a> {
        if axis == Axis::Row {
            return self.with_rows(one, other);
        }
        let with = |corner: StoredCorner<'a>, id| StoredCorner {
            col: corner.col.map(|col| StoredPart { id, ..col }),
            ..corner
        };
        StoredReference {
            first: with(self.first, one),
            last: self.last.map(|last| with(last, other)),
            ..self
        }
    }

    /// Returns the reference, including the brackets.
    pub(crate) fn to_text(self) -> String {
        let mut text = String::with_capacity(64);
        self.write(&mut text);
        text
    }

    /// Writes the reference, including the brackets.
    pub fn write(&self, out: &mut String) {
        out.push(OPEN);
        if let Some(sheet) = self.sheet {
            out.push_str(sheet);
            out.push('!');
        }
        self.first.write(out);
        if let Some(last) = self.last {
            out.push(',');
            StoredCorner { row: last.row.or(self.first.row.and(Some(OPEN_END))), ..last }.write(out);
        }
        out.push(CLOSE);
    }
}

impl<'a> StoredCorner<'a> {
    fn read(text: &'a str) -> Option<StoredCorner<'a>> {
        let (row, col) = text.split_once([':'])?;
        let (row, col) = (StoredPart::read(row)?, StoredPart::read(col)?);
        (row.is_some() || col.is_some()).then_some(StoredCorner { row, col })
    }

    fn write(&self, out: &mut String) {
        StoredPart::write(self.row, out);
        out.push(':');
        StoredPart::write(self.col, out);
    }
}

impl<'a> StoredPart<'a> {
    fn read(text: &'a str) -> Option<Option<StoredPart<'a>>> {
        if text == "*" {
            return Some(None);
        }
        let (absolute, id) = text.strip_prefix('$').map_or((false, text), |id| (true, id));
        (!id.is_empty()).then_some(Some(StoredPart { id, absolute }))
    }

    fn write(part: Option<StoredPart<'_>>, out: &mut String) {
        let Some(part) = part else { return out.push('*') };
        if part.absolute {
            out.push('$');
        }
        out.push_str(part.id);
    }
}
