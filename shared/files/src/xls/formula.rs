//! Formulas, stored as tokens in postfix order (MS-XLS 2.5.198).

use std::collections::BTreeMap;
use std::sync::LazyLock;

use rustidocs_sheet::Position;
use rustidocs_sheet::formula::convert::push_sheet_name;
use rustidocs_sheet::formula::functions::{FUNCTIONS, Function};
use rustidocs_sheet::grid::address::{AddressPart, Corner, Reference};
use shared::limits::{SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::Globals;
use super::records::{Fields, bits};

/// Sheet dimensions in this format.
const ROWS: usize = 1 << 16;
const COLS: usize = 1 << 8;

/// Binary operators, starting at token 3.
const OPERATORS: [&str; 15] = ["+", "-", "*", "/", "^", "&", "<", "<=", "=", ">=", ">", "<>", " ", ",", ":"];

/// Index of the special function that calls another function by name. The name is passed as the first
/// argument.
const BY_NAME: usize = 255;

/// Prefix for a reference to another file. The brackets cause the importer to use the cell's cached value.
const OTHER_FILE: &str = "[other file]";

/// Placeholder for a formula with an unknown token. Works like `OTHER_FILE`.
const UNREADABLE: &str = "[unreadable]";

static BY_NUMBER: LazyLock<BTreeMap<usize, &Function>> = LazyLock::new(|| {
    FUNCTIONS.iter().filter_map(|function| Some((function.xls_number?, function))).collect()
});

/// Where a formula is defined, which determines how relative references (without `$`) are interpreted.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum FormulaOwner {
    /// A single cell. Relative references are stored as positions.
    Cell,
    /// A shared formula. Relative references are stored as offsets from the given cell.
    Shared(Position),
    /// A defined name. Relative references are stored as offsets from the cell that uses the name.
    Name,
}

/// Decodes a formula to xlsx syntax. `bytes` contains `length` bytes of tokens, followed by the array
/// constants.
pub(super) fn decode(bytes: &[u8], length: usize, owner: FormulaOwner, globals: &Globals) -> String {
    let text = bytes.split_at_checked(length).and_then(|(tokens, extra)| {
        let mut decoder =
            Decoder { tokens: Fields(tokens), extra: Fields(extra), owner, globals, stack: Vec::new() };
        while let Some(token) = decoder.tokens.byte() {
            // The upper bits select the operand class: value, reference or array.
            decoder.read_token(if token < 0x20 { token } else { token & 0x1f | 0x20 })?;
        }
        decoder.stack.pop().filter(|_| decoder.stack.is_empty())
    });
    text.unwrap_or_else(|| UNREADABLE.to_owned())
}

struct Decoder<'a> {
    tokens: Fields<'a>,
    extra: Fields<'a>,
    owner: FormulaOwner,
    globals: &'a Globals,
    /// The operand stack.
    stack: Vec<String>,
}

impl Decoder<'_> {
    fn read_token(&mut self, token: usize) -> Option<()> {
        let operand = match token {
            0x03..=0x11 => self.operands(2)?.join(OPERATORS[token - 3]),
            0x12 => format!("+{}", self.stack.pop()?),
            0x13 => format!("-{}", self.stack.pop()?),
            0x14 => format!("{}%", self.stack.pop()?),
            0x15 => format!("({})", self.stack.pop()?),
            // An omitted argument.
            0x16 => String::new(),
            0x17 => quote(&self.tokens.short_text()?),
            // Spaces, and jumps for `IF` and `CHOOSE`.
            0x19 => match (self.tokens.byte()?, self.tokens.word()?) {
                (0x10, _) => format!("SUM({})", self.stack.pop()?),
                (0x04, choices) => return self.tokens.skip(2 * choices + 2).map(drop),
                _ => return Some(()),
            },
            0x1c => error(self.tokens.byte()?)?,
            0x1d => logical(self.tokens.byte()?),
            0x1e => self.tokens.word()?.to_string(),
            0x1f => number(self.tokens.float()?),
            0x20 => self.array()?,
            0x21 => self.call(None)?,
            0x22 => self.tokens.byte().and_then(|count| self.call(Some(count)))?,
            0x23 => self.tokens.words().and_then(|[name, _]| self.name(name))?,
            0x24 | 0x25 => self.reference(token == 0x25, FormulaOwner::Cell)?,
            // These four tokens introduce a computed range, whose own tokens follow.
            0x26 => return self.extra.ranges().and(self.tokens.skip(6)).map(drop),
            0x27 | 0x28 => return self.tokens.skip(6).map(drop),
            0x29 => return self.tokens.skip(2).map(drop),
            0x2a => self.deleted_reference(4)?,
            0x2b => self.deleted_reference(8)?,
            0x2c | 0x2d => self.reference(token == 0x2d, self.owner)?,
            0x39 => self.external_name()?,
            0x3a | 0x3b => self.sheet_reference(token == 0x3b)?,
            0x3c => self.deleted_reference(6)?,
            0x3d => self.deleted_reference(10)?,
            _ => return None,
        };
        self.stack.push(operand);
        Some(())
    }

    fn operands(&mut self, count: usize) -> Option<Vec<String>> {
        Some(self.stack.split_off(self.stack.len().checked_sub(count)?))
    }

    /// Reads a function call. Fixed-arity functions have no argument count.
    fn call(&mut self, count: Option<usize>) -> Option<String> {
        let number = self.tokens.word()?;
        if number == BY_NAME {
            let operands = self.operands(count?)?;
            return operands
                .split_first()
                .map(|(name, arguments)| format!("{name}({})", arguments.join(",")));
        }
        let function = BY_NUMBER.get(&number)?;
        let arguments = self.operands(count.unwrap_or(function.parameters.len()))?;
        Some(format!("{}({})", function.name, arguments.join(",")))
    }

    fn array(&mut self) -> Option<String> {
        self.tokens.skip(7)?;
        let (cols, rows) = (self.extra.byte()? + 1, self.extra.word()? + 1);
        let elements = (0..rows * cols).map(|_| match self.extra.byte()? {
            1 => self.extra.float().map(number),
            2 => Some(quote(&self.extra.text()?)),
            4 => Some(logical(self.extra.bytes(8)?[0].into())),
            16 => error(self.extra.bytes(8)?[0].into()),
            _ => None,
        });
        let elements: Vec<String> = elements.collect::<Option<_>>()?;
        let rows: Vec<String> = elements.chunks(cols).map(|row| row.join(",")).collect();
        Some(format!("{{{}}}", rows.join(";")))
    }

    /// Returns a name by one-based index.
    fn name(&self, number: usize) -> Option<String> {
        let (name, mut out) = (self.globals.names.get(number.checked_sub(1)?)?, String::new());
        if let Some(sheet) = name.sheet {
            push_sheet_name(&mut out, &self.globals.sheets.get(sheet)?.name);
        }
        Some(out + &name.name)
    }

    /// Reads an external name from another sheet, file or add-in. `EDATE` and `XIRR` used to be stored as
    /// external names.
    fn external_name(&mut self) -> Option<String> {
        let [link, number, _] = self.tokens.words()?;
        let book = self.globals.books.get(self.globals.links.get(link)?[0])?;
        if book.is_own {
            return self.name(number);
        }
        let name = book.names.get(number.checked_sub(1)?)?;
        Some(if book.is_add_in { name.clone() } else { format!("{OTHER_FILE}{name}") })
    }

    fn deleted_reference(&mut self, length: usize) -> Option<String> {
        self.tokens.skip(length).map(|_| "#REF!".to_owned())
    }

    fn sheet_reference(&mut self, is_range: bool) -> Option<String> {
        let [book, first, last] = *self.globals.links.get(self.tokens.word()?)?;
        let (cells, mut out) = (self.reference(is_range, self.owner)?, String::new());
        match [first, last].map(|sheet| self.globals.sheets.get(sheet)) {
            _ if !self.globals.books.get(book)?.is_own => out.push_str(OTHER_FILE),
            [Some(sheet), _] if first == last => push_sheet_name(&mut out, &sheet.name),
            [Some(first), Some(last)] => push_sheet_name(&mut out, &format!("{}:{}", first.name, last.name)),
            _ => return Some("#REF!".to_owned()),
        }
        Some(out + &cells)
    }

    fn reference(&mut self, is_range: bool, owner: FormulaOwner) -> Option<String> {
        let [top, bottom, left, right] = if is_range {
            self.tokens.words()?
        } else {
            self.tokens.words().map(|[row, col]| [row, row, col, col])?
        };
        let (mut first, mut last) =
            (decode_cell_reference(top, left, owner), decode_cell_reference(bottom, right, owner));
        if (first.row?.position, last.row?.position) == (0, ROWS - 1) {
            (first.row, last.row) = (None, None);
        } else if (first.col?.position, last.col?.position) == (0, COLS - 1) {
            (first.col, last.col) = (None, None);
        }
        let mut out = String::new();
        Reference { first, last: is_range.then_some(last) }.write(&mut out);
        Some(out)
    }
}

/// Decodes a cell reference. The top two bits of the column field indicate whether the row and column are
/// relative (written without `$`).
fn decode_cell_reference(row: usize, col: usize, owner: FormulaOwner) -> Corner {
    let from = if let FormulaOwner::Shared(cell) = owner { cell } else { Position::default() };
    let part = |stored: usize, flag: u32, from: usize, theirs: usize, ours: usize| {
        let absolute = bits(col, flag, 1) == 0;
        let position = match owner {
            _ if absolute => stored,
            // Negative offsets wrap around the edge of the sheet, so they must be adjusted for our larger
            // sheet size.
            FormulaOwner::Name if stored >= theirs / 2 => stored + ours - theirs,
            _ => (stored + from) % theirs,
        };
        Some(AddressPart { position, absolute })
    };
    Corner {
        row: part(row, 15, from.row, ROWS, SHEET_ROWS_MAX),
        col: part(col % COLS, 14, from.col, COLS, SHEET_COLS_MAX),
    }
}

fn quote(text: &str) -> String {
    format!("\"{}\"", text.replace('"', "\"\""))
}

fn number(number: f64) -> String {
    if number == 0.0 || (1e-15..1e15).contains(&number.abs()) {
        number.to_string()
    } else {
        format!("{number:E}")
    }
}

fn logical(value: usize) -> String {
    if value == 0 { "FALSE" } else { "TRUE" }.to_owned()
}

fn error(code: usize) -> Option<String> {
    let errors = [
        (0, "#NULL!"),
        (7, "#DIV/0!"),
        (15, "#VALUE!"),
        (23, "#REF!"),
        (29, "#NAME?"),
        (36, "#NUM!"),
        (42, "#N/A"),
    ];
    errors.iter().find(|(own, _)| *own == code).map(|(_, error)| (*error).to_owned())
}
