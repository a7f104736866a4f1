//! RDB length and string encodings, and a reader that validates them.

use std::borrow::Cow;

use shared::limits::BULK_BYTES_MAX;

use super::error::Error;

/// Maximum number of bytes by which decompression and repeated field names may expand a value while it is
/// read.
const EXPANSION_BYTES_MAX: usize = BULK_BYTES_MAX;

pub(super) const CUT_SHORT: Error = Error::Damaged("unexpected end of data");

/// Appends a length, or any other unsigned number.
pub(super) fn put_length(out: &mut Vec<u8>, length: u64) {
    match length {
        0..0x40 => out.push(length as u8),
        0x40..0x4000 => out.extend_from_slice(&(0x4000 | length as u16).to_be_bytes()),
        0x4000..0x1_0000_0000 => {
            out.push(0x80);
            out.extend_from_slice(&(length as u32).to_be_bytes());
        }
        _ => {
            out.push(0x81);
            out.extend_from_slice(&length.to_be_bytes());
        }
    }
}

/// Appends an uncompressed string.
pub(super) fn put_string(out: &mut Vec<u8>, string: &[u8]) {
    put_length(out, string.len() as u64);
    out.extend_from_slice(string);
}

/// Returns the error for a value that exceeds the request size limit.
pub(super) fn too_large_error() -> Error {
    Error::Lacks(format!("imported values larger than {BULK_BYTES_MAX} bytes"))
}

/// A sequential byte reader. It never uses a number from the input as an allocation size.
pub(super) struct RdbInput<'a> {
    rest: &'a [u8],
    /// How much of [`EXPANSION_BYTES_MAX`] the current value has used.
    expanded: usize,
}

impl<'a> RdbInput<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> RdbInput<'a> {
        RdbInput { rest: bytes, expanded: 0 }
    }

    /// Returns the unread bytes.
    pub(super) fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Checks that all bytes were read.
    pub(super) fn finish(&self) -> Result<(), Error> {
        if self.rest.is_empty() { Ok(()) } else { Err(Error::Damaged("unexpected trailing bytes")) }
    }

    /// Counts `bytes` toward the expansion limit.
    pub(super) fn track_expansion(&mut self, bytes: usize) -> Result<(), Error> {
        self.expanded = self.expanded.saturating_add(bytes);
        if self.expanded > EXPANSION_BYTES_MAX { Err(too_large_error()) } else { Ok(()) }
    }

    pub(super) fn take(&mut self, count: usize) -> Result<&'a [u8], Error> {
        self.rest.split_off(..count).ok_or(CUT_SHORT)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], Error> {
        self.take(N)?.try_into().map_err(|_| CUT_SHORT)
    }

    pub(super) fn byte(&mut self) -> Result<u8, Error> {
        self.array().map(|[byte]| byte)
    }

    /// Reads a signed little-endian integer of 1 to 8 bytes.
    pub(super) fn signed(&mut self, bytes: usize) -> Result<i64, Error> {
        let mut high = [0; 8];
        high[8 - bytes..].copy_from_slice(self.take(bytes)?);
        Ok(i64::from_le_bytes(high) >> (64 - 8 * bytes))
    }

    /// Reads a length, or any other unsigned number.
    pub(super) fn length(&mut self) -> Result<u64, Error> {
        match self.byte()? {
            first @ 0..0x40 => Ok(first.into()),
            first @ 0x40..0x80 => Ok(u16::from_be_bytes([first & 0x3f, self.byte()?]).into()),
            0x80 => Ok(u32::from_be_bytes(self.array()?).into()),
            0x81 => Ok(u64::from_be_bytes(self.array()?)),
            _ => Err(Error::Damaged("unknown length encoding")),
        }
    }

    fn size(&mut self) -> Result<usize, Error> {
        usize::try_from(self.length()?).map_err(|_| CUT_SHORT)
    }

    /// Reads a string, which may be stored as an integer or compressed.
    pub(super) fn string(&mut self) -> Result<Cow<'a, [u8]>, Error> {
        match self.rest.first() {
            Some(0xc0..=0xc2) => {
                let bytes = 1 << (self.byte()? & 3);
                Ok(self.signed(bytes)?.to_string().into_bytes().into())
            }
            Some(0xc3) => {
                self.byte()?;
                let (compressed, plain) = (self.size()?, self.size()?);
                let compressed = self.take(compressed)?;
                self.track_expansion(plain)?;
                decompress(compressed, plain).map(Cow::Owned)
            }
            _ => {
                let size = self.size()?;
                self.take(size).map(Cow::Borrowed)
            }
        }
    }
}

/// Decompresses LZF, which consists of literal runs and back-references.
fn decompress(compressed: &[u8], plain_bytes: usize) -> Result<Vec<u8>, Error> {
    const DAMAGED: Error = Error::Damaged("compressed string length mismatch");
    let (mut input, mut plain) = (RdbInput::new(compressed), Vec::new());
    while !input.rest.is_empty() && plain.len() <= plain_bytes {
        let control = usize::from(input.byte()?);
        let count = match control >> 5 {
            0 => {
                plain.extend_from_slice(input.take(control + 1)?);
                continue;
            }
            7 => 9 + usize::from(input.byte()?),
            short => 2 + short,
        };
        let distance = ((control & 0x1f) << 8 | usize::from(input.byte()?)) + 1;
        let (start, end) = (plain.len().checked_sub(distance).ok_or(DAMAGED)?, plain.len() + count);
        // A back-reference may overlap its own output, repeating it.
        while plain.len() < end {
            plain.extend_from_within(start..plain.len().min(start + end - plain.len()));
        }
    }
    if plain.len() == plain_bytes { Ok(plain) } else { Err(DAMAGED) }
}
