//! File records (MS-XLS 2.1.4) and their fields.

use std::borrow::Cow;

use rustidocs_sheet::{CellRange, Position};

// Record types, named as in MS-XLS 2.3.
pub(super) const FORMULA: usize = 0x06;
pub(super) const EOF: usize = 0x0a;
pub(super) const CALC_ITER: usize = 0x11;
pub(super) const PROTECT: usize = 0x12;
pub(super) const HEADER: usize = 0x14;
pub(super) const FOOTER: usize = 0x15;
pub(super) const EXTERN_SHEET: usize = 0x17;
pub(super) const LBL: usize = 0x18;
pub(super) const VERTICAL_PAGE_BREAKS: usize = 0x1a;
pub(super) const HORIZONTAL_PAGE_BREAKS: usize = 0x1b;
pub(super) const NOTE: usize = 0x1c;
pub(super) const EXTERN_NAME: usize = 0x23;
pub(super) const LEFT_MARGIN: usize = 0x26;
pub(super) const BOTTOM_MARGIN: usize = 0x29;
pub(super) const PRINT_ROW_COL: usize = 0x2a;
pub(super) const PRINT_GRID: usize = 0x2b;
pub(super) const FILE_PASS: usize = 0x2f;
pub(super) const FONT: usize = 0x31;
pub(super) const CONTINUE: usize = 0x3c;
pub(super) const PANE: usize = 0x41;
pub(super) const DEF_COL_WIDTH: usize = 0x55;
pub(super) const OBJ: usize = 0x5d;
pub(super) const COL_INFO: usize = 0x7d;
pub(super) const WS_BOOL: usize = 0x81;
pub(super) const H_CENTER: usize = 0x83;
pub(super) const V_CENTER: usize = 0x84;
pub(super) const BOUND_SHEET: usize = 0x85;
pub(super) const PALETTE: usize = 0x92;
pub(super) const AUTO_FILTER_INFO: usize = 0x9d;
pub(super) const SETUP: usize = 0xa1;
pub(super) const SX_VIEW: usize = 0xb0;
pub(super) const MUL_RK: usize = 0xbd;
pub(super) const MUL_BLANK: usize = 0xbe;
pub(super) const OB_PROJ: usize = 0xd3;
pub(super) const XF: usize = 0xe0;
pub(super) const MERGE_CELLS: usize = 0xe5;
pub(super) const MSO_DRAWING_GROUP: usize = 0xeb;
pub(super) const MSO_DRAWING: usize = 0xec;
pub(super) const SST: usize = 0xfc;
pub(super) const LABEL_SST: usize = 0xfd;
pub(super) const SUP_BOOK: usize = 0x1ae;
pub(super) const COND_FMT: usize = 0x1b0;
pub(super) const CF: usize = 0x1b1;
pub(super) const TXO: usize = 0x1b6;
pub(super) const HLINK: usize = 0x1b8;
pub(super) const DV: usize = 0x1be;
pub(super) const BLANK: usize = 0x201;
pub(super) const NUMBER: usize = 0x203;
pub(super) const LABEL: usize = 0x204;
pub(super) const BOOL_ERR: usize = 0x205;
pub(super) const ROW: usize = 0x208;
pub(super) const ARRAY: usize = 0x221;
pub(super) const TABLE: usize = 0x236;
pub(super) const WINDOW2: usize = 0x23e;
pub(super) const RK: usize = 0x27e;
pub(super) const FORMAT: usize = 0x41e;
pub(super) const SHR_FMLA: usize = 0x4bc;
pub(super) const BOF: usize = 0x809;
pub(super) const SHEET_EXT: usize = 0x862;
pub(super) const FEATURE11: usize = 0x872;
pub(super) const CF12: usize = 0x87a;

/// Maximum size of a record fragment in bytes. A full fragment of two-byte characters is one byte shorter.
const PIECE_BYTES_MAX: usize = 8_224;

/// A record's type and payload.
pub(super) type Record<'r> = (usize, Cow<'r, [u8]>);

/// Returns a stream's records, merging large records with their continuations. The exception is a `CONTINUE`
/// record that follows an object, its text or its chart: it belongs to the sheet's drawing and is returned
/// separately.
pub(super) fn records(stream: &[u8]) -> impl Iterator<Item = Record<'_>> {
    let mut pieces = fragments(stream).peekable();
    std::iter::from_fn(move || {
        let (kind, first) = pieces.next()?;
        let mut bytes = Cow::Borrowed(first);
        let mut room = match kind {
            OBJ | EOF => 0,
            // The characters and their fonts.
            TXO => Fields(first).words::<6>().map_or(0, |[.., letters]| 2 * usize::from(letters > 0)),
            _ => usize::MAX,
        };
        while let Some((_, more)) = pieces.next_if(|(kind, _)| *kind == CONTINUE && room > 0) {
            room -= usize::from(more.len() < PIECE_BYTES_MAX - 1);
            bytes.to_mut().extend(more);
        }
        Some((kind, bytes))
    })
}

fn fragments(stream: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let mut rest = Fields(stream);
    std::iter::from_fn(move || {
        let [kind, length] = rest.words()?;
        Some((kind, rest.bytes(length)?))
    })
}

/// Returns the number of strings with mixed fonts (MS-XLS 2.5.293).
pub(super) fn count_rich_strings(stream: &[u8]) -> usize {
    let mut pieces = fragments(stream).skip_while(|(kind, _)| *kind != SST);
    let mut rest = Fields(pieces.next().and_then(|(_, bytes)| bytes.get(8..)).unwrap_or_default());
    let mut more = pieces.map_while(|(kind, bytes)| (kind == CONTINUE).then_some(Fields(bytes)));
    let runs_of_next = || {
        if rest.0.is_empty() {
            rest = more.next()?;
        }
        let (mut letters, mut flags) = (rest.word()?, rest.byte()?);
        let runs = if flags & 8 == 0 { 0 } else { rest.word()? };
        let mut behind = 4 * runs + if flags & 4 == 0 { 0 } else { rest.long()? };
        // Each fragment of a string repeats the flag that selects one-byte or two-byte characters.
        while rest.skip(letters << (flags & 1)).is_none() {
            letters -= rest.0.len() >> (flags & 1);
            rest = more.next()?;
            flags = rest.byte()?;
        }
        while rest.skip(behind).is_none() {
            behind -= rest.0.len();
            rest = more.next()?;
        }
        Some(runs)
    };
    std::iter::from_fn(runs_of_next).filter(|runs| *runs > 0).count()
}

/// A record's unread fields. Every method returns `None` if the record is too short.
#[derive(Clone, Copy)]
pub(super) struct Fields<'r>(pub(super) &'r [u8]);

impl<'r> Fields<'r> {
    pub(super) fn bytes(&mut self, count: usize) -> Option<&'r [u8]> {
        self.0.split_off(..count)
    }

    pub(super) fn skip(&mut self, count: usize) -> Option<&mut Self> {
        self.bytes(count).map(|_| self)
    }

    pub(super) fn byte(&mut self) -> Option<usize> {
        self.0.split_off_first().map(|byte| usize::from(*byte))
    }

    /// Reads a 16-bit integer.
    pub(super) fn word(&mut self) -> Option<usize> {
        Some(self.byte()? | self.byte()? << 8)
    }

    /// Reads a 32-bit integer.
    pub(super) fn long(&mut self) -> Option<usize> {
        Some(self.word()? | self.word()? << 16)
    }

    pub(super) fn words<const N: usize>(&mut self) -> Option<[usize; N]> {
        let mut words = Fields(self.bytes(2 * N)?);
        Some(std::array::from_fn(|_| words.word().unwrap_or_default()))
    }

    pub(super) fn float(&mut self) -> Option<f64> {
        Some(f64::from_le_bytes(self.bytes(8)?.try_into().ok()?))
    }

    /// Reads a string with the given number of code units. A leading flag byte indicates whether each unit is
    /// one or two bytes wide.
    pub(super) fn string(&mut self, count: usize) -> Option<String> {
        self.byte().and_then(|flags| self.code_units(count, flags & 1 == 1))
    }

    /// Reads a string with no flag byte.
    pub(super) fn code_units(&mut self, count: usize, is_wide: bool) -> Option<String> {
        let units =
            (0..count).map(|_| if is_wide { self.word() } else { self.byte() }.map(|unit| unit as u16));
        Some(String::from_utf16_lossy(&units.collect::<Option<Vec<u16>>>()?))
    }

    /// Reads a string with a one-byte length prefix.
    pub(super) fn short_text(&mut self) -> Option<String> {
        self.byte().and_then(|count| self.string(count))
    }

    /// Reads a string with a two-byte length prefix.
    pub(super) fn text(&mut self) -> Option<String> {
        self.word().and_then(|count| self.string(count))
    }

    pub(super) fn cell(&mut self) -> Option<Position> {
        self.words().map(|[row, col]| Position { row, col })
    }

    /// Reads a cell range. The `col` callback reads a column index, which is only one byte wide in some
    /// records.
    pub(super) fn range(&mut self, col: fn(&mut Self) -> Option<usize>) -> Option<CellRange> {
        let [first, last] = self.words()?;
        Some(CellRange::between(
            Position { row: first, col: col(self)? },
            Position { row: last, col: col(self)? },
        ))
    }

    /// Reads a count-prefixed list of ranges.
    pub(super) fn ranges(&mut self) -> Option<Vec<CellRange>> {
        (0..self.word()?).map(|_| self.range(Fields::word)).collect()
    }
}

/// Extracts bits from a field. Bit 0 is the least significant.
pub(super) fn bits(field: usize, first: u32, count: u32) -> usize {
    field >> first & ((1 << count) - 1)
}
