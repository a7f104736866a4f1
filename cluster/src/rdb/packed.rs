//! Packed encodings: listpacks, intsets, and the legacy ziplists and zipmaps.

use std::borrow::Cow;

use super::encoding::{CUT_SHORT, RdbInput};
use super::error::Error;

/// The terminator byte.
const END: u8 = 0xff;

/// Listpack header length: a 32-bit size and a 16-bit element count.
const LISTPACK_HEADER_BYTES: usize = 6;

const UNKNOWN: Error = Error::Damaged("a packed element has an unknown encoding");

/// The layout of packed elements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PackedFormat {
    Listpack,
    Ziplist,
    Zipmap,
    Intset,
}

enum Element<'a> {
    Integer(i64),
    Text(&'a [u8]),
}

/// A sequential reader for packed elements.
pub(super) struct Elements<'a> {
    packing: PackedFormat,
    input: RdbInput<'a>,
    /// The element count, if present in the header.
    count: Option<usize>,
    read: usize,
    /// Bytes per intset integer.
    width: usize,
}

impl<'a> Elements<'a> {
    /// Validates the header and terminator.
    pub(super) fn open(packing: PackedFormat, bytes: &'a [u8]) -> Result<Elements<'a>, Error> {
        let mut input = RdbInput::new(match packing {
            PackedFormat::Intset => bytes,
            _ => bytes.strip_suffix(&[END]).ok_or(CUT_SHORT)?,
        });
        let (fits, count, width) = match packing {
            PackedFormat::Listpack | PackedFormat::Ziplist => {
                let size = u32::from_le_bytes(input.array()?) as usize;
                input.take(if packing == PackedFormat::Ziplist { 4 } else { 0 })?;
                let count = u16::from_le_bytes(input.array()?);
                (size == bytes.len(), (count != u16::MAX).then_some(count.into()), 0)
            }
            PackedFormat::Zipmap => {
                let pairs = usize::from(input.byte()?);
                (true, (pairs < 254).then_some(2 * pairs), 0)
            }
            PackedFormat::Intset => {
                let width = u32::from_le_bytes(input.array()?) as usize;
                (matches!(width, 2 | 4 | 8), Some(u32::from_le_bytes(input.array()?) as usize), width)
            }
        };
        if !fits {
            return Err(Error::Damaged("packed elements have an invalid header"));
        }
        Ok(Elements { packing, input, count, read: 0, width })
    }

    /// Returns true if another element follows. Verifies the count at the end.
    pub(super) fn has_more(&self) -> Result<bool, Error> {
        let has_more = !self.input.rest().is_empty();
        if !has_more && self.count.is_some_and(|count| count != self.read) {
            return Err(Error::Damaged("packed element count mismatch"));
        }
        Ok(has_more)
    }

    /// Reads an element as a string.
    pub(super) fn string(&mut self) -> Result<Cow<'a, [u8]>, Error> {
        Ok(match self.element()? {
            Element::Integer(integer) => integer.to_string().into_bytes().into(),
            Element::Text(text) => text.into(),
        })
    }

    /// Reads an element that must be an integer.
    pub(super) fn integer(&mut self) -> Result<i64, Error> {
        match self.element()? {
            Element::Integer(integer) => Ok(integer),
            Element::Text(_) => Err(Error::Damaged("a packed element is not an integer")),
        }
    }

    fn element(&mut self) -> Result<Element<'a>, Error> {
        self.read += 1;
        let input = &mut self.input;
        match self.packing {
            PackedFormat::Listpack => read_listpack_element(input),
            PackedFormat::Ziplist => read_ziplist_element(input),
            PackedFormat::Zipmap => read_zipmap_element(input, self.read.is_multiple_of(2)),
            PackedFormat::Intset => input.signed(self.width).map(Element::Integer),
        }
    }
}

fn read_listpack_element<'a>(input: &mut RdbInput<'a>) -> Result<Element<'a>, Error> {
    let before = input.rest().len();
    let element = match input.byte()? {
        first @ 0..0x80 => Element::Integer(first.into()),
        first @ 0x80..0xc0 => Element::Text(input.take(usize::from(first & 0x3f))?),
        first @ 0xc0..0xe0 => Element::Integer((i16::from_be_bytes([first, input.byte()?]) << 3 >> 3).into()),
        first @ 0xe0..0xf0 => {
            let size = u16::from_be_bytes([first & 0xf, input.byte()?]);
            Element::Text(input.take(size.into())?)
        }
        0xf0 => {
            let size = u32::from_le_bytes(input.array()?);
            Element::Text(input.take(size as usize)?)
        }
        first @ 0xf1..=0xf3 => Element::Integer(input.signed(usize::from(first - 0xf1) + 2)?),
        0xf4 => Element::Integer(input.signed(8)?),
        _ => return Err(UNKNOWN),
    };
    // The element's length follows, seven bits per byte. Redis 7.0 prefixes some lengths with a 0.
    let size = before - input.rest().len();
    let padding = usize::from(input.rest().first() == Some(&0));
    let repeated = input.take(padding + size.ilog2() as usize / 7 + 1)?;
    if repeated.iter().fold(0, |sum, byte| sum << 7 | usize::from(byte & 0x7f)) != size {
        return Err(Error::Damaged("listpack element length mismatch"));
    }
    Ok(element)
}

fn read_ziplist_element<'a>(input: &mut RdbInput<'a>) -> Result<Element<'a>, Error> {
    // The previous element's length is only needed for reverse traversal.
    if input.byte()? == 0xfe {
        input.take(4)?;
    }
    let size = match input.byte()? {
        first @ 0..0x40 => first.into(),
        first @ 0x40..0x80 => u16::from_be_bytes([first & 0x3f, input.byte()?]).into(),
        0x80 => u32::from_be_bytes(input.array()?) as usize,
        0xfe => return input.signed(1).map(Element::Integer),
        0xc0 => return input.signed(2).map(Element::Integer),
        0xf0 => return input.signed(3).map(Element::Integer),
        0xd0 => return input.signed(4).map(Element::Integer),
        0xe0 => return input.signed(8).map(Element::Integer),
        first @ 0xf1..=0xfd => return Ok(Element::Integer((first - 0xf1).into())),
        _ => return Err(UNKNOWN),
    };
    input.take(size).map(Element::Text)
}

fn read_zipmap_element<'a>(input: &mut RdbInput<'a>, is_value: bool) -> Result<Element<'a>, Error> {
    let size = match input.byte()? {
        END => return Err(UNKNOWN),
        0xfe => u32::from_le_bytes(input.array()?) as usize,
        size => size.into(),
    };
    let unused = if is_value { input.byte()? } else { 0 };
    let text = input.take(size)?;
    input.take(unused.into())?;
    Ok(Element::Text(text))
}

/// A listpack builder.
#[derive(Default)]
pub(super) struct Listpack {
    elements: Vec<u8>,
    count: usize,
}

impl Listpack {
    /// Returns true if all servers encode the string identically. After an element of 2^14 - 1, 2^21 - 1 or
    /// 2^28 - 1 bytes, Redis 7.0 expects one more byte than Redis 8.8 and Valkey 9.1. We write the newer
    /// form.
    pub(super) fn is_portable(string: &[u8]) -> bool {
        const HEAD_BYTES: usize = 5;
        ![1 << 14, 1 << 21, 1 << 28].contains(&(HEAD_BYTES + string.len() + 1))
    }

    pub(super) fn integer(&mut self, integer: i64) {
        match integer {
            0..0x80 => self.push(&[integer as u8], &[]),
            -0x8000..0x8000 => self.push(&[0xf1], &(integer as i16).to_le_bytes()),
            _ => self.push(&[0xf4], &integer.to_le_bytes()),
        }
    }

    pub(super) fn string(&mut self, string: &[u8]) {
        let [a, b, c, d] = (string.len() as u32).to_le_bytes();
        match string.len() {
            0..0x40 => self.push(&[0x80 | a], string),
            0x40..0x1000 => self.push(&[0xe0 | b, a], string),
            _ => self.push(&[0xf0, a, b, c, d], string),
        }
    }

    fn push(&mut self, head: &[u8], body: &[u8]) {
        self.elements.extend_from_slice(head);
        self.elements.extend_from_slice(body);
        let size = head.len() + body.len();
        let last = size.ilog2() / 7;
        for index in 0..=last {
            let bits = (size >> (7 * (last - index))) as u8 & 0x7f;
            self.elements.push(if index == 0 { bits } else { bits | 0x80 });
        }
        self.count += 1;
    }

    /// Returns the bytes, including header and terminator.
    pub(super) fn finish(self) -> Vec<u8> {
        let size = (LISTPACK_HEADER_BYTES + self.elements.len() + 1) as u32;
        let count = u16::try_from(self.count).unwrap_or(u16::MAX);
        [&size.to_le_bytes()[..], &count.to_le_bytes(), &self.elements, &[END]].concat()
    }
}
