//! The lib0 encoding used by Yjs and y-protocols. Numbers are varints with 7 bits per byte. Byte strings and
//! text are length-prefixed. The reader borrows its input, never allocates, and returns an error on overflow.

/// The largest integer that Yjs can represent exactly (2⁵³ − 1). This is also the largest possible client id.
pub const NUMBER_MAX: u64 = (1 << 53) - 1;

/// A lib0 decoding error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Lib0Error {
    /// The input ends in the middle of a value.
    #[error("unexpected end of input")]
    End,
    /// A number exceeds [`NUMBER_MAX`] or its field's limit.
    #[error("a number is too large")]
    Number,
    /// A string is not valid UTF-8.
    #[error("a string is not valid UTF-8")]
    Utf8,
}

/// Reads values sequentially from a byte slice.
#[derive(Debug, Clone)]
pub struct Lib0Reader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Lib0Reader<'a> {
    /// A reader for these bytes.
    pub fn new(bytes: &'a [u8]) -> Lib0Reader<'a> {
        Lib0Reader { bytes, at: 0 }
    }

    /// Number of bytes read so far.
    pub fn position(&self) -> usize {
        self.at
    }

    /// Number of remaining bytes.
    pub fn remaining(&self) -> usize {
        self.bytes.len() - self.at
    }

    /// Reads one byte.
    ///
    /// # Errors
    ///
    /// Returns [`Lib0Error::End`] at the end of the input.
    #[inline]
    pub fn byte(&mut self) -> Result<u8, Lib0Error> {
        let byte = *self.bytes.get(self.at).ok_or(Lib0Error::End)?;
        self.at += 1;
        Ok(byte)
    }

    /// Reads an unsigned number, at most [`NUMBER_MAX`].
    ///
    /// # Errors
    ///
    /// Returns [`Lib0Error::End`] if the number is truncated, or [`Lib0Error::Number`] if it is too large.
    #[inline]
    pub fn number(&mut self) -> Result<u64, Lib0Error> {
        let first = self.byte()?;
        if first < 0x80 {
            return Ok(u64::from(first));
        }
        self.multibyte_number(u64::from(first & 0x7f))
    }

    /// Reads an unsigned number of at most 32 bits.
    ///
    /// # Errors
    ///
    /// Returns [`Lib0Error::End`] if the number is truncated, or [`Lib0Error::Number`] if it is too large.
    #[inline]
    pub fn number_u32(&mut self) -> Result<u32, Lib0Error> {
        u32::try_from(self.number()?).map_err(|_| Lib0Error::Number)
    }

    /// Reads an element count, where each element takes at least `size` bytes.
    ///
    /// # Errors
    ///
    /// Returns [`Lib0Error::End`] if the remaining input is too short for that many elements, or
    /// [`Lib0Error::Number`] if the count is too large.
    #[inline]
    pub fn count(&mut self, size: usize) -> Result<usize, Lib0Error> {
        let count = usize::try_from(self.number()?).map_err(|_| Lib0Error::Number)?;
        if count > self.remaining() / size.max(1) { Err(Lib0Error::End) } else { Ok(count) }
    }

    /// Reads `len` bytes.
    ///
    /// # Errors
    ///
    /// Returns [`Lib0Error::End`] if fewer than `len` bytes remain.
    #[inline]
    pub fn take(&mut self, len: usize) -> Result<&'a [u8], Lib0Error> {
        let rest = self.bytes.get(self.at..).ok_or(Lib0Error::End)?;
        let taken = rest.get(..len).ok_or(Lib0Error::End)?;
        self.at += len;
        Ok(taken)
    }

    /// Reads a length-prefixed byte string.
    ///
    /// # Errors
    ///
    /// Returns [`Lib0Error::End`] if the input is truncated, or [`Lib0Error::Number`] if the length is too
    /// large.
    #[inline]
    pub fn byte_string(&mut self) -> Result<&'a [u8], Lib0Error> {
        let len = self.count(1)?;
        self.take(len)
    }

    /// Reads a string prefixed with its length in bytes.
    ///
    /// # Errors
    ///
    /// Returns [`Lib0Error::Utf8`] if the text is not valid UTF-8. Also returns any error from
    /// [`Self::byte_string`].
    #[inline]
    pub fn text(&mut self) -> Result<&'a str, Lib0Error> {
        std::str::from_utf8(self.byte_string()?).map_err(|_| Lib0Error::Utf8)
    }

    fn multibyte_number(&mut self, mut number: u64) -> Result<u64, Lib0Error> {
        for shift in (7..=49).step_by(7) {
            let byte = self.byte()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return if number <= NUMBER_MAX { Ok(number) } else { Err(Lib0Error::Number) };
            }
        }
        Err(Lib0Error::Number)
    }
}

/// Appends an unsigned number.
pub fn write_number(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Appends a length-prefixed byte string.
pub fn write_byte_string(out: &mut Vec<u8>, bytes: &[u8]) {
    write_number(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn number_encoding_matches_lib0() {
        for (number, bytes) in
            [(0, &[0][..]), (127, &[127]), (128, &[128, 1]), (691_529_286, &[0xC6, 0xCC, 0xDF, 0xC9, 2])]
        {
            let mut out = Vec::new();
            write_number(&mut out, number);
            assert_eq!(out, bytes);
        }
    }

    #[test]
    fn rejects_unterminated_numbers_and_numbers_over_53_bits() {
        let mut out = Vec::new();
        write_number(&mut out, NUMBER_MAX + 1);
        assert_eq!(Lib0Reader::new(&out).number(), Err(Lib0Error::Number));
        assert_eq!(Lib0Reader::new(&[0xff; 100]).number(), Err(Lib0Error::Number));
        assert_eq!(Lib0Reader::new(&[0x80]).number(), Err(Lib0Error::End));
    }

    #[test]
    fn element_count_cannot_exceed_remaining_bytes() {
        let mut out = Vec::new();
        write_number(&mut out, 1_000_000);
        out.extend_from_slice(&[0; 10]);
        assert_eq!(Lib0Reader::new(&out).count(1), Err(Lib0Error::End));
        assert_eq!(Lib0Reader::new(&out).byte_string(), Err(Lib0Error::End));
    }

    proptest! {
        #[test]
        fn values_round_trip(number in 0..=NUMBER_MAX, bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            let mut out = Vec::new();
            write_number(&mut out, number);
            write_byte_string(&mut out, &bytes);
            let mut reader = Lib0Reader::new(&out);
            prop_assert_eq!(reader.number(), Ok(number));
            prop_assert_eq!(reader.byte_string(), Ok(&bytes[..]));
            prop_assert_eq!(reader.remaining(), 0);
        }
    }
}
