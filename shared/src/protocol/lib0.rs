//! The encoding of lib0, as Yjs and y-protocols use it. Numbers have a variable length, with 7 bits in each
//! byte. Byte strings and texts begin with their length. The reader borrows its input, allocates nothing, and
//! returns an error instead of wrapping numbers.

/// Largest number that Yjs can hold exactly, 2⁵³ − 1. So it is also the largest client id.
pub const NUMBER_MAX: u64 = (1 << 53) - 1;

/// The reason why bytes are not valid lib0 encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BadEncoding {
    /// The bytes end inside a value.
    #[error("the bytes end too early")]
    End,
    /// A number is above [`NUMBER_MAX`], or above the limit for its field.
    #[error("a number is too large")]
    Number,
    /// A text is not UTF-8.
    #[error("a text is not valid UTF-8")]
    Utf8,
}

/// Reads values from the beginning of a byte slice.
#[derive(Debug, Clone)]
pub struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Reader<'a> {
    /// A reader for these bytes.
    pub fn new(bytes: &'a [u8]) -> Reader<'a> {
        Reader { bytes, at: 0 }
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
    /// [`BadEncoding::End`] if no byte is left.
    #[inline]
    pub fn byte(&mut self) -> Result<u8, BadEncoding> {
        let byte = *self.bytes.get(self.at).ok_or(BadEncoding::End)?;
        self.at += 1;
        Ok(byte)
    }

    /// Reads an unsigned number, at most [`NUMBER_MAX`].
    ///
    /// # Errors
    ///
    /// [`BadEncoding::End`] if the bytes end within the number, [`BadEncoding::Number`] if it is too large.
    #[inline]
    pub fn number(&mut self) -> Result<u64, BadEncoding> {
        let first = self.byte()?;
        if first < 0x80 {
            return Ok(u64::from(first));
        }
        self.long_number(u64::from(first & 0x7f))
    }

    /// Reads an unsigned number of at most 32 bits.
    ///
    /// # Errors
    ///
    /// [`BadEncoding::End`] if the bytes end within the number, [`BadEncoding::Number`] if it is too large.
    #[inline]
    pub fn number_u32(&mut self) -> Result<u32, BadEncoding> {
        u32::try_from(self.number()?).map_err(|_| BadEncoding::Number)
    }

    /// Reads the number of values that follow. Each has at least `size` bytes.
    ///
    /// # Errors
    ///
    /// [`BadEncoding::End`] if the remaining bytes cannot hold them, [`BadEncoding::Number`] if the count is
    /// too large.
    #[inline]
    pub fn count(&mut self, size: usize) -> Result<usize, BadEncoding> {
        let count = usize::try_from(self.number()?).map_err(|_| BadEncoding::Number)?;
        if count > self.remaining() / size.max(1) { Err(BadEncoding::End) } else { Ok(count) }
    }

    /// Reads `len` bytes.
    ///
    /// # Errors
    ///
    /// [`BadEncoding::End`] if fewer bytes are left.
    #[inline]
    pub fn take(&mut self, len: usize) -> Result<&'a [u8], BadEncoding> {
        let rest = self.bytes.get(self.at..).ok_or(BadEncoding::End)?;
        let taken = rest.get(..len).ok_or(BadEncoding::End)?;
        self.at += len;
        Ok(taken)
    }

    /// Reads a byte string, which begins with its length.
    ///
    /// # Errors
    ///
    /// [`BadEncoding::End`] if the bytes end too early, [`BadEncoding::Number`] if the length is too large.
    #[inline]
    pub fn byte_string(&mut self) -> Result<&'a [u8], BadEncoding> {
        let len = self.count(1)?;
        self.take(len)
    }

    /// Reads a text, which begins with its length in bytes.
    ///
    /// # Errors
    ///
    /// [`BadEncoding::Utf8`] if the text is not valid UTF-8, and the errors of [`Self::byte_string`].
    #[inline]
    pub fn text(&mut self) -> Result<&'a str, BadEncoding> {
        std::str::from_utf8(self.byte_string()?).map_err(|_| BadEncoding::Utf8)
    }

    fn long_number(&mut self, mut number: u64) -> Result<u64, BadEncoding> {
        for shift in (7..=49).step_by(7) {
            let byte = self.byte()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return if number <= NUMBER_MAX { Ok(number) } else { Err(BadEncoding::Number) };
            }
        }
        Err(BadEncoding::Number)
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

/// Appends a byte string and its length, the length first.
pub fn write_byte_string(out: &mut Vec<u8>, bytes: &[u8]) {
    write_number(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn numbers_are_written_as_lib0_writes_them() {
        for (number, bytes) in
            [(0, &[0][..]), (127, &[127]), (128, &[128, 1]), (691_529_286, &[0xC6, 0xCC, 0xDF, 0xC9, 2])]
        {
            let mut out = Vec::new();
            write_number(&mut out, number);
            assert_eq!(out, bytes);
        }
    }

    #[test]
    fn a_number_of_more_than_53_bits_and_one_that_never_ends_are_refused() {
        let mut out = Vec::new();
        write_number(&mut out, NUMBER_MAX + 1);
        assert_eq!(Reader::new(&out).number(), Err(BadEncoding::Number));
        assert_eq!(Reader::new(&[0xff; 100]).number(), Err(BadEncoding::Number));
        assert_eq!(Reader::new(&[0x80]).number(), Err(BadEncoding::End));
    }

    #[test]
    fn a_count_is_bounded_by_the_bytes_that_are_left() {
        let mut out = Vec::new();
        write_number(&mut out, 1_000_000);
        out.extend_from_slice(&[0; 10]);
        assert_eq!(Reader::new(&out).count(1), Err(BadEncoding::End));
        assert_eq!(Reader::new(&out).byte_string(), Err(BadEncoding::End));
    }

    proptest! {
        #[test]
        fn what_is_written_is_read(number in 0..=NUMBER_MAX, bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            let mut out = Vec::new();
            write_number(&mut out, number);
            write_byte_string(&mut out, &bytes);
            let mut reader = Reader::new(&out);
            prop_assert_eq!(reader.number(), Ok(number));
            prop_assert_eq!(reader.byte_string(), Ok(&bytes[..]));
            prop_assert_eq!(reader.remaining(), 0);
        }
    }
}
