//! Value encoding: varints, strings, and a reader that validates every length.
//!
//! Every value starts with a version byte ([`VERSION`]) so future layouts can be recognized.

use thiserror::Error;

/// The version written by every `encode` and accepted by [`ValueReader::open`].
pub const VERSION: u8 = 1;

/// Maximum size of a `u64` varint, in bytes.
pub const VARINT_BYTES_MAX: usize = 10;

/// An error decoding a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The input ends in the middle of a field.
    #[error("encoded value is truncated")]
    Truncated,
    /// The encoding version is not supported.
    #[error("encoded value has unknown version {0}")]
    Version(u8),
    /// A structural invariant is violated (order, duplicates, counts).
    #[error("encoded value is corrupted: {0}")]
    Damaged(&'static str),
    /// Extra bytes follow the value.
    #[error("encoded value has trailing bytes")]
    Trailing,
}

/// Appends `number` as LEB128: seven bits per byte, low bits first.
pub fn put_varint(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Returns the number of bytes that [`put_varint`] appends for `number`.
pub const fn varint_len(number: u64) -> usize {
    (64 - (number | 1).leading_zeros() as usize).div_ceil(7)
}

/// Appends the length of `bytes` as a varint, then `bytes`.
pub fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_varint(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// Applies zigzag encoding, which maps signed integers near zero to small unsigned integers for
/// [`put_varint`].
pub const fn zigzag(number: i64) -> u64 {
    ((number << 1) ^ (number >> 63)) as u64
}

/// The inverse of [`zigzag`].
pub const fn unzigzag(number: u64) -> i64 {
    (number >> 1) as i64 ^ -((number & 1) as i64)
}

/// Reads the varint at `*at` and advances past it. On failure, returns `None` and leaves `*at` unspecified.
pub fn varint_at(bytes: &[u8], at: &mut usize) -> Option<u64> {
    let first = *bytes.get(*at)?;
    *at += 1;
    if first < 0x80 {
        return Some(u64::from(first));
    }
    let mut number = u64::from(first & 0x7f);
    let mut shift = 7;
    loop {
        let byte = *bytes.get(*at)?;
        *at += 1;
        if shift == 63 && byte > 1 {
            return None;
        }
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
        shift += 7;
        if shift > 63 {
            return None;
        }
    }
}

/// Reads the varint-length-prefixed string at `*at` and advances past it.
pub fn bytes_at<'a>(bytes: &'a [u8], at: &mut usize) -> Option<&'a [u8]> {
    let length = usize::try_from(varint_at(bytes, at)?).ok()?;
    let end = at.checked_add(length)?;
    let found = bytes.get(*at..end)?;
    *at = end;
    Some(found)
}

/// A sequential reader for encoded values. Checks every length against the remaining input before allocating.
#[derive(Debug, Clone)]
pub struct ValueReader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> ValueReader<'a> {
    /// Creates a reader for an encoded value. The first byte must be [`VERSION`].
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError::Truncated`] if the input is empty, or [`DecodeError::Version`] on a version
    /// mismatch.
    pub fn open(bytes: &'a [u8]) -> Result<ValueReader<'a>, DecodeError> {
        match bytes.first() {
            None => Err(DecodeError::Truncated),
            Some(&VERSION) => Ok(ValueReader { bytes, at: 1 }),
            Some(&other) => Err(DecodeError::Version(other)),
        }
    }

    /// Reads a varint.
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError::Truncated`] if the varint is incomplete.
    pub fn varint(&mut self) -> Result<u64, DecodeError> {
        varint_at(self.bytes, &mut self.at).ok_or(DecodeError::Truncated)
    }

    /// Reads a varint that must fit into 32 bits.
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError::Truncated`] if the varint is incomplete, or [`DecodeError::Damaged`] if it is
    /// too large.
    pub fn varint_u32(&mut self) -> Result<u32, DecodeError> {
        u32::try_from(self.varint()?).map_err(|_| DecodeError::Damaged("number exceeds 32 bits"))
    }

    /// Reads an item count, where each item takes at least `bytes_each` bytes.
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError::Truncated`] if the remaining input is too short for the count or the items.
    pub fn count(&mut self, bytes_each: usize) -> Result<usize, DecodeError> {
        let count = usize::try_from(self.varint()?).map_err(|_| DecodeError::Truncated)?;
        let room = (self.bytes.len() - self.at) / bytes_each.max(1);
        if count > room { Err(DecodeError::Truncated) } else { Ok(count) }
    }

    /// Reads a string: varint length, then bytes.
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError::Truncated`] if the value ends too early.
    pub fn bytes(&mut self) -> Result<&'a [u8], DecodeError> {
        bytes_at(self.bytes, &mut self.at).ok_or(DecodeError::Truncated)
    }

    /// Reads an eight-byte little-endian double.
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError::Truncated`] if the value ends too early.
    pub fn double(&mut self) -> Result<f64, DecodeError> {
        let end = self.at.checked_add(8).ok_or(DecodeError::Truncated)?;
        let bytes = self.bytes.get(self.at..end).and_then(|bytes| bytes.try_into().ok());
        self.at = end;
        bytes.map(f64::from_le_bytes).ok_or(DecodeError::Truncated)
    }

    /// Checks that all input was consumed.
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError::Trailing`] if any bytes remain.
    pub fn finish(self) -> Result<(), DecodeError> {
        if self.at == self.bytes.len() { Ok(()) } else { Err(DecodeError::Trailing) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn varint_round_trips_with_predicted_length(number: u64, shift in 0u32..64) {
            let number = number >> shift;
            let mut out = vec![];
            put_varint(&mut out, number);
            prop_assert_eq!(out.len(), varint_len(number));
            let mut at = 0;
            prop_assert_eq!(varint_at(&out, &mut at), Some(number));
            prop_assert_eq!(at, out.len());
            prop_assert_eq!(varint_at(&out[..out.len() - 1], &mut 0), None);
        }

        #[test]
        fn zigzag_round_trips(number: i64) {
            prop_assert_eq!(unzigzag(zigzag(number)), number);
        }

        #[test]
        fn arbitrary_input_never_panics(bytes: Vec<u8>) {
            let mut at = 0;
            while bytes_at(&bytes, &mut at).is_some() {}
        }
    }

    #[test]
    fn rejects_oversized_count_before_allocating() {
        let mut bytes = vec![VERSION];
        put_varint(&mut bytes, u64::MAX);
        let mut reader = ValueReader::open(&bytes).unwrap();
        assert_eq!(reader.count(1), Err(DecodeError::Truncated));
    }

    #[test]
    fn reports_unknown_version() {
        assert_eq!(ValueReader::open(&[9]).unwrap_err(), DecodeError::Version(9));
        assert_eq!(ValueReader::open(&[]).unwrap_err(), DecodeError::Truncated);
    }
}
