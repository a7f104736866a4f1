//! RDB format versions and checksums.

use crc::{CRC_64_REDIS, Crc, Digest, Table};

use super::error::Error;

static CRC: Crc<u64, Table<16>> = Crc::<u64, Table<16>>::new(&CRC_64_REDIS);

/// File header length, in bytes.
pub(super) const HEADER_BYTES: usize = 9;

/// Computes the checksum for a payload or file.
pub(super) fn checksum(bytes: &[u8]) -> [u8; 8] {
    CRC.checksum(bytes).to_le_bytes()
}

/// A checksum that is computed incrementally.
pub(super) type RunningChecksum = Digest<'static, u64, Table<16>>;

/// A supported format version. After version 11, Redis and Valkey use the same codes for different types.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Version(u16);

impl Version {
    /// The first version whose files end with a checksum.
    pub(super) const WITH_CHECKSUM: Version = Version(5);
    /// The format version used by Redis 7.0.
    pub(super) const COMMON: Version = Version(10);
    /// The format version used by Redis 8.8.
    pub(super) const REDIS: Version = Version(14);
    /// The format version used by Valkey 9.
    pub(super) const VALKEY: Version = Version(80);

    fn from_number(number: u16) -> Option<Version> {
        Some(Version(number))
            .filter(|it| (Version(1)..=Version::REDIS).contains(it) || *it == Version::VALKEY)
    }

    /// Parses the version from a file header.
    pub(super) fn from_header(header: &[u8]) -> Option<Version> {
        let digits = header.strip_prefix(b"REDIS").or(header.strip_prefix(b"VALKEY"))?;
        let version = Version::from_number(std::str::from_utf8(digits).ok()?.parse().ok()?)?;
        (version.header().as_bytes() == header).then_some(version)
    }

    /// Returns the file header, which is [`HEADER_BYTES`] bytes long.
    pub(super) fn header(self) -> String {
        if self == Version::VALKEY { format!("VALKEY{:03}", self.0) } else { format!("REDIS{:04}", self.0) }
    }

    /// Starts a file's checksum with this version's header.
    pub(super) fn begin_checksum(self) -> RunningChecksum {
        let mut checksum = CRC.digest();
        checksum.update(self.header().as_bytes());
        checksum
    }

    /// Parses the version from a payload's footer.
    pub(super) fn from_payload(payload: &[u8]) -> Option<Version> {
        let [low, high, ..] = *payload.last_chunk::<10>()?;
        Version::from_number(u16::from_le_bytes([low, high]))
    }

    /// Turns a body into a payload by appending the version and checksum.
    pub(super) fn append_footer(self, mut body: Vec<u8>) -> Vec<u8> {
        body.extend_from_slice(&self.0.to_le_bytes());
        body.extend_from_slice(&checksum(&body));
        body
    }

    /// Verifies a payload and returns its version and body.
    pub(super) fn verify_and_strip_footer(payload: &[u8]) -> Result<(Version, &[u8]), Error> {
        let version = Version::from_payload(payload).ok_or(Error::Envelope)?;
        match payload.split_last_chunk() {
            Some((summed, sum)) if checksum(summed) == *sum => Ok((version, &summed[..summed.len() - 2])),
            _ => Err(Error::Envelope),
        }
    }
}
