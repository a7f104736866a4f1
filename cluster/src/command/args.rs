//! Request arguments, as ranges into the receive buffer.

use std::ops::{Index, Range};

use super::{CommandError, Result, float};

/// A request's arguments, starting with the command name. Cheap to copy.
#[derive(Clone, Copy)]
pub struct Args<'a> {
    buffer: &'a [u8],
    arg_ranges: &'a [Range<usize>],
    raw: &'a [u8],
}

impl<'a> Args<'a> {
    /// Creates arguments from ranges of `buffer`. For a RESP array, `raw` is the full request, which is
    /// logged verbatim. For an inline request, it is empty.
    pub fn new(buffer: &'a [u8], arg_ranges: &'a [Range<usize>], raw: &'a [u8]) -> Args<'a> {
        Args { buffer, arg_ranges, raw }
    }

    /// Returns the number of arguments, including the name.
    #[inline]
    #[allow(clippy::len_without_is_empty, reason = "a request always has a command name")]
    pub fn len(&self) -> usize {
        self.arg_ranges.len()
    }

    /// Returns the argument at `index`. It lives as long as the request.
    #[inline]
    pub fn at(&self, index: usize) -> &'a [u8] {
        &self.buffer[self.arg_ranges[index].clone()]
    }

    /// Returns the argument at `index`, if any.
    #[inline]
    pub fn get(&self, index: usize) -> Option<&'a [u8]> {
        self.arg_ranges.get(index).map(|word| &self.buffer[word.clone()])
    }

    /// Returns the arguments starting at `first`.
    pub fn from(&self, first: usize) -> impl ExactSizeIterator<Item = &'a [u8]> + Clone + 'a {
        let buffer = self.buffer;
        let arg_ranges = self.arg_ranges;
        arg_ranges[first.min(arg_ranges.len())..].iter().map(move |word| &buffer[word.clone()])
    }

    /// Returns the subrequest starting at argument `first`.
    pub fn subrequest(&self, first: usize) -> Args<'a> {
        Args {
            buffer: self.buffer,
            arg_ranges: &self.arg_ranges[first.min(self.arg_ranges.len())..],
            raw: &[],
        }
    }

    /// Returns true if the argument at `index` equals `word`, ignoring case. Returns false if `index` is out
    /// of range.
    #[inline]
    pub fn is_keyword(&self, index: usize, word: &str) -> bool {
        self.get(index).is_some_and(|w| w.eq_ignore_ascii_case(word.as_bytes()))
    }

    /// Returns the value paired with the keyword at `index`, ignoring case.
    #[inline]
    pub fn choice<T: Copy>(&self, index: usize, choices: &[(&str, T)]) -> Option<T> {
        choices.iter().find(|(word, _)| self.is_keyword(index, word)).map(|(_, value)| *value)
    }

    /// Parses the arguments from `first` on as options. `parse` receives each name in lower case, and takes
    /// that option's values.
    #[inline]
    pub(crate) fn for_each_option(
        self,
        first: usize,
        mut parse: impl FnMut(&[u8], &mut OptionValues<'a>) -> Result,
    ) -> Result {
        // Longer than every option, so a truncated word matches none.
        let mut name = [0; 16];
        let mut values = OptionValues { args: self, rest: first..self.len() };
        while let Some(word) = values.rest.next().map(|at| self.at(at)) {
            name.iter_mut().zip(word).for_each(|(lower, byte)| *lower = byte.to_ascii_lowercase());
            parse(&name[..word.len().min(name.len())], &mut values)?;
        }
        Ok(())
    }

    /// Parses the argument at `index` as an integer, using the same strict rules as Redis.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NotAnInteger`] if the argument is missing or is not a 64-bit integer.
    pub fn int(&self, index: usize) -> Result<i64> {
        self.get(index).and_then(parse_int).ok_or(CommandError::NotAnInteger)
    }

    /// Parses the argument at `index` as a float. `inf` and `-inf` are allowed.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NotAFloat`] if the argument is missing, non-numeric, NaN, or out of range for
    /// a double.
    pub fn float(&self, index: usize) -> Result<f64> {
        self.get(index).and_then(float::parse).ok_or(CommandError::NotAFloat)
    }

    /// Returns the request as received, or an empty slice if it was inline.
    pub(crate) fn raw(&self) -> &'a [u8] {
        self.raw
    }
}

impl Index<usize> for Args<'_> {
    type Output = [u8];

    #[inline]
    fn index(&self, index: usize) -> &[u8] {
        self.at(index)
    }
}

/// Parses an integer in Redis's canonical form: no plus sign, no leading zeros, no spaces.
pub fn parse_int(text: &[u8]) -> Option<i64> {
    let (negative, digits) = match text {
        [b'-', rest @ ..] => (true, rest),
        _ => (false, text),
    };
    match digits {
        [b'0'] if !negative => return Some(0),
        [b'1'..=b'9', ..] if digits.len() <= 19 => {}
        _ => return None,
    }
    let mut value: u64 = 0;
    for digit in digits {
        if !digit.is_ascii_digit() {
            return None;
        }
        value = value.checked_mul(10)?.checked_add(u64::from(digit - b'0'))?;
    }
    if negative { 0i64.checked_sub_unsigned(value) } else { i64::try_from(value).ok() }
}

/// An owned copy of a request. Used when the request must outlive the receive buffer because it is queued by
/// MULTI or blocked.
#[derive(Debug, Clone)]
pub struct OwnedRequest {
    bytes: Box<[u8]>,
    arg_ranges: Box<[Range<usize>]>,
}

impl OwnedRequest {
    /// Copies these arguments into one RESP array.
    pub fn copy(args: &Args<'_>) -> OwnedRequest {
        if args.raw.as_ptr() == args.buffer.as_ptr() && !args.raw.is_empty() {
            return OwnedRequest { bytes: args.raw.into(), arg_ranges: args.arg_ranges.into() };
        }
        OwnedRequest::from_argv(args.from(0))
    }

    /// Creates a request from these arguments.
    pub fn from_argv<'w>(argv: impl ExactSizeIterator<Item = &'w [u8]>) -> OwnedRequest {
        let mut bytes = Vec::new();
        let mut ranges = Vec::with_capacity(argv.len());
        shared::resp::write::array(&mut bytes, argv.len());
        for word in argv {
            shared::resp::write::bulk(&mut bytes, word);
            let end = bytes.len() - 2;
            ranges.push(end - word.len()..end);
        }
        OwnedRequest { bytes: bytes.into(), arg_ranges: ranges.into() }
    }

    /// Returns the arguments.
    pub fn args(&self) -> Args<'_> {
        Args::new(&self.bytes, &self.arg_ranges, &self.bytes)
    }

    /// Returns the underlying buffer and the byte range of each argument.
    pub fn into_parts(self) -> (Box<[u8]>, Box<[Range<usize>]>) {
        (self.bytes, self.arg_ranges)
    }

    /// Returns the request's memory usage in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.bytes.len() + size_of_val(&*self.arg_ranges)
    }
}

/// The arguments that follow an option's name. Taking one that is missing is a syntax error.
pub(crate) struct OptionValues<'a> {
    args: Args<'a>,
    rest: Range<usize>,
}

impl<'a> OptionValues<'a> {
    /// Takes a value, and returns its index in the request.
    pub(crate) fn index(&mut self) -> Result<usize> {
        self.rest.next().ok_or(CommandError::Syntax)
    }

    pub(crate) fn bytes(&mut self) -> Result<&'a [u8]> {
        self.index().map(|at| self.args.at(at))
    }

    pub(crate) fn int(&mut self) -> Result<i64> {
        self.index().and_then(|at| self.args.int(at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_integers_as_strictly_as_redis() {
        for (text, value) in [
            ("0", Some(0)),
            ("-1", Some(-1)),
            ("9223372036854775807", Some(i64::MAX)),
            ("-9223372036854775808", Some(i64::MIN)),
            ("9223372036854775808", None),
            ("-0", None),
            ("01", None),
            ("+1", None),
            (" 1", None),
            ("", None),
            ("-", None),
            ("1a", None),
        ] {
            assert_eq!(parse_int(text.as_bytes()), value, "{text}");
        }
    }

    #[test]
    fn copying_a_request_preserves_its_arguments() {
        let request = OwnedRequest::from_argv([&b"SET"[..], b"", b"v\r\n"].into_iter());
        let args = request.args();
        assert_eq!((args.len(), &args[0], &args[1], &args[2]), (3, &b"SET"[..], &b""[..], &b"v\r\n"[..]));
        assert_eq!(args.raw(), b"*3\r\n$3\r\nSET\r\n$0\r\n\r\n$3\r\nv\r\n\r\n");
    }
}
