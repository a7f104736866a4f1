//! Function libraries, which are stored as source code both in RDB files and in a global value on the node.

use shared::resp::write;

use super::encoding::{RdbInput, put_string};
use super::error::Error;
use super::version::Version;

/// The opcode preceding a library's source.
pub(super) const LIBRARY: u8 = 0xf5;

/// Splits the stored global value into the source code of each library.
pub fn split(mut global: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let line = global.split_off(..global.iter().position(|byte| *byte == b'\n')? + 1)?;
        let size: usize = std::str::from_utf8(line.get(1..)?).ok()?.trim_end().parse().ok()?;
        global.split_off(..size.checked_add(2)?)?.get(..size)
    })
}

/// Combines the source code of the libraries into a single global value.
pub fn join(sources: &[impl AsRef<[u8]>]) -> Vec<u8> {
    let mut global = Vec::new();
    sources.iter().for_each(|source| write::bulk(&mut global, source.as_ref()));
    global
}

/// Returns the name from the source's first line: `#!lua name=NAME`.
pub fn name(source: &[u8]) -> Option<&[u8]> {
    let line = source.split(|byte| *byte == b'\n').next()?;
    line.split(u8::is_ascii_whitespace).find_map(|word| {
        let (option, name) = word.split_at_checked("name=".len())?;
        let name = name.strip_prefix(b"\"").and_then(|name| name.strip_suffix(b"\"")).unwrap_or(name);
        option.eq_ignore_ascii_case(b"name=").then_some(name)
    })
}

/// Appends the stored libraries as RDB file records.
pub(super) fn write(global: &[u8], out: &mut Vec<u8>) {
    for source in split(global) {
        out.push(LIBRARY);
        put_string(out, source);
    }
}

/// Returns the FUNCTION DUMP payload for the stored libraries.
pub fn dump(global: &[u8]) -> Vec<u8> {
    let mut body = Vec::new();
    write(global, &mut body);
    Version::COMMON.append_footer(body)
}

/// Extracts the sources from a FUNCTION DUMP payload.
///
/// # Errors
///
/// Returns [`Error::Envelope`] if the version or checksum is invalid, or a different error if the payload
/// contains anything other than libraries.
pub fn restore(payload: &[u8]) -> Result<Vec<Vec<u8>>, Error> {
    let (mut input, mut sources) = (RdbInput::new(Version::verify_and_strip_footer(payload)?.1), Vec::new());
    while !input.rest().is_empty() {
        if input.byte()? != LIBRARY {
            return Err(Error::Damaged("the payload contains data other than libraries"));
        }
        sources.push(input.string()?.into_owned());
    }
    Ok(sources)
}
