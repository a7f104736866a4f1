//! Headers: the first 32 bytes of a log file, base file or journal pass. See FORMAT.md, "Header of a log or
//! base file".

/// Header size in bytes.
pub(crate) const HEADER_BYTES: usize = 32;

/// The format version this code reads and writes.
pub(crate) const VERSION: u16 = 1;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HeaderKind {
    Log,
    Base,
    Journal,
}

impl HeaderKind {
    fn magic(self) -> &'static [u8; 8] {
        match self {
            HeaderKind::Log => b"RUSTILOG",
            HeaderKind::Base => b"RUSTIBAS",
            HeaderKind::Journal => b"RUSTIJNL",
        }
    }
}

/// Contents of a header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) kind: HeaderKind,
    pub(crate) range: u16,
    /// The number in the file name, or a journal's pass number.
    pub(crate) number: u64,
    /// For a log file, this is the offset of its first record in the log stream. For a journal, it is the
    /// offset of the first record in the pass. For a base file, it is 0.
    pub(crate) start: u64,
}

/// A header decoding error.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum HeaderError {
    /// The header is too short, or its magic number or CRC is wrong.
    Unreadable,
    /// The header is valid but has an unsupported version.
    Version(u16),
}

impl Header {
    pub(crate) fn log(range: usize, number: u64, start: u64) -> Header {
        Header { kind: HeaderKind::Log, range: range as u16, number, start }
    }

    pub(crate) fn encode(&self) -> [u8; HEADER_BYTES] {
        let mut bytes = [0; HEADER_BYTES];
        bytes[..8].copy_from_slice(self.kind.magic());
        bytes[8..10].copy_from_slice(&VERSION.to_le_bytes());
        bytes[10..12].copy_from_slice(&self.range.to_le_bytes());
        bytes[16..24].copy_from_slice(&self.number.to_le_bytes());
        bytes[24..].copy_from_slice(&self.start.to_le_bytes());
        let crc = header_crc(&bytes);
        bytes[12..16].copy_from_slice(&crc.to_le_bytes());
        bytes
    }

    pub(crate) fn decode(kind: HeaderKind, bytes: &[u8]) -> Result<Header, HeaderError> {
        let Some(bytes) = bytes.first_chunk::<HEADER_BYTES>() else { return Err(HeaderError::Unreadable) };
        let u16_at = |at: usize| u16::from_le_bytes([bytes[at], bytes[at + 1]]);
        let u64_at = |at: usize| u64::from_le_bytes(std::array::from_fn(|i| bytes[at + i]));
        let crc = u32::from_le_bytes(std::array::from_fn(|i| bytes[12 + i]));
        if &bytes[..8] != kind.magic() || crc != header_crc(bytes) {
            return Err(HeaderError::Unreadable);
        }
        if u16_at(8) != VERSION {
            return Err(HeaderError::Version(u16_at(8)));
        }
        Ok(Header { kind, range: u16_at(10), number: u64_at(16), start: u64_at(24) })
    }
}

/// A header's CRC, which covers everything but the CRC field.
fn header_crc(bytes: &[u8; HEADER_BYTES]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&bytes[..12]);
    hasher.update(&bytes[16..]);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: Header = Header { kind: HeaderKind::Log, range: 3, number: 9, start: 12_345 };

    #[test]
    fn header_round_trips_and_rejects_mismatches() {
        let bytes = HEADER.encode();
        assert_eq!(Header::decode(HeaderKind::Log, &bytes), Ok(HEADER));
        assert_eq!(Header::decode(HeaderKind::Base, &bytes), Err(HeaderError::Unreadable));
        assert_eq!(Header::decode(HeaderKind::Log, &bytes[..31]), Err(HeaderError::Unreadable));
        for bit in 0..HEADER_BYTES * 8 {
            let mut flipped = bytes;
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(Header::decode(HeaderKind::Log, &flipped), Err(HeaderError::Unreadable), "bit {bit}");
        }
    }

    #[test]
    fn distinguishes_unsupported_version_from_corruption() {
        let mut bytes = HEADER.encode();
        bytes[8] = 2;
        let crc = header_crc(&bytes);
        bytes[12..16].copy_from_slice(&crc.to_le_bytes());
        assert_eq!(Header::decode(HeaderKind::Log, &bytes), Err(HeaderError::Version(2)));
    }
}
