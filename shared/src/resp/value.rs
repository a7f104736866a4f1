//! Tree representation of a RESP reply.

use std::fmt;

use bytes::Bytes;

/// A server reply. Strings are zero-copy slices of the read buffer, so a long-lived value keeps the buffer
/// alive.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// The null value: `_`, `$-1` or `*-1`.
    Null,
    /// `+OK`.
    Simple(Bytes),
    /// A byte string.
    Bulk(Bytes),
    /// An error reply.
    Error(ServerError),
    /// An integer.
    Int(i64),
    /// A floating-point number. RESP2 sends a string.
    Double(f64),
    /// A boolean. RESP2 sends 1 or 0.
    Bool(bool),
    /// The digits of an arbitrary-size integer (RESP3 only).
    BigNumber(Bytes),
    /// Human-readable text with a three-letter format (RESP3 only).
    Verbatim([u8; 3], Bytes),
    /// An array.
    Array(Vec<Value>),
    /// A map, with entries in the order the server sent them. RESP2 encodes it as a flat array.
    Map(Vec<(Value, Value)>),
    /// A set, with members in the order the server sent them. RESP2 encodes it as an array.
    Set(Vec<Value>),
    /// A push: unsolicited data, such as pub/sub messages. RESP2 sends an array.
    Push(Vec<Value>),
}

/// An error reply: a code such as `ERR`, `MOVED` or `WRONGTYPE`, and the rest of the line.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct ServerError {
    text: Box<str>,
}

impl ServerError {
    /// Creates an error from a reply line. Invalid UTF-8 is replaced.
    pub fn new(line: &[u8]) -> ServerError {
        ServerError { text: String::from_utf8_lossy(line).into() }
    }

    /// The first word of the error, such as `ERR`, `MOVED` or `WRONGTYPE`.
    pub fn code(&self) -> &str {
        self.text.split(' ').next().unwrap_or_default()
    }

    /// The text after the code.
    pub fn detail(&self) -> &str {
        self.text.split_once(' ').map_or("", |(_, detail)| detail)
    }

    /// Returns true if this is the reply that Redis defines for `CLUSTER` commands on a standalone server.
    pub fn is_cluster_disabled(&self) -> bool {
        self.detail().contains("cluster support disabled")
    }

    /// The whole line.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl Value {
    /// Returns true for `+OK`.
    pub fn is_ok(&self) -> bool {
        matches!(self, Value::Simple(text) if text.as_ref() == b"OK")
    }

    /// Returns true for the null value.
    pub fn is_null(&self) -> bool {
        matches!(self, Value::Null)
    }

    /// Returns the bytes if this value is any kind of string.
    pub fn as_bytes(&self) -> Option<&[u8]> {
        match self {
            Value::Simple(bytes)
            | Value::Bulk(bytes)
            | Value::BigNumber(bytes)
            | Value::Verbatim(_, bytes) => Some(bytes),
            _ => None,
        }
    }

    /// If this value is any kind of string, returns its bytes without copying them.
    pub fn into_bytes(self) -> Option<Bytes> {
        match self {
            Value::Simple(bytes)
            | Value::Bulk(bytes)
            | Value::BigNumber(bytes)
            | Value::Verbatim(_, bytes) => Some(bytes),
            _ => None,
        }
    }

    /// The string, if it is valid UTF-8.
    pub fn as_str(&self) -> Option<&str> {
        std::str::from_utf8(self.as_bytes()?).ok()
    }

    /// The value of an integer, a boolean or a decimal integer string.
    pub fn as_int(&self) -> Option<i64> {
        match self {
            Value::Int(number) => Some(*number),
            Value::Bool(value) => Some(i64::from(*value)),
            other => other.as_str()?.parse().ok(),
        }
    }

    /// Returns the error if this value is an error reply.
    pub fn as_error(&self) -> Option<&ServerError> {
        match self {
            Value::Error(error) => Some(error),
            _ => None,
        }
    }

    /// Converts an error reply into an `Err`, and any other value into an `Ok`.
    ///
    /// # Errors
    ///
    /// Returns the contained [`ServerError`] if the value is a [`Value::Error`].
    pub fn into_result(self) -> Result<Value, ServerError> {
        match self {
            Value::Error(error) => Err(error),
            other => Ok(other),
        }
    }

    /// The elements of an array, a set or a push.
    pub fn elements(&self) -> Option<&[Value]> {
        match self {
            Value::Array(values) | Value::Set(values) | Value::Push(values) => Some(values),
            _ => None,
        }
    }

    /// The elements of an array, a set or a push.
    pub fn into_elements(self) -> Option<Vec<Value>> {
        match self {
            Value::Array(values) | Value::Set(values) | Value::Push(values) => Some(values),
            _ => None,
        }
    }

    /// The pairs of a map, or of a flat RESP2 key-value array.
    pub fn into_pairs(self) -> Option<Vec<(Value, Value)>> {
        let values = match self {
            Value::Map(pairs) => return Some(pairs),
            other => other.into_elements()?,
        };
        if !values.len().is_multiple_of(2) {
            return None;
        }
        let mut pairs = Vec::with_capacity(values.len() / 2);
        let mut values = values.into_iter();
        while let (Some(key), Some(value)) = (values.next(), values.next()) {
            pairs.push((key, value));
        }
        Some(pairs)
    }

    /// Looks up a key in a map or a flat key-value array.
    pub fn field(&self, name: &str) -> Option<&Value> {
        match self {
            Value::Map(pairs) => {
                pairs.iter().find(|(key, _)| key.as_bytes() == Some(name.as_bytes())).map(|(_, value)| value)
            }
            other => {
                let (pairs, _) = other.elements()?.as_chunks();
                pairs.iter().find(|[key, _]| key.as_bytes() == Some(name.as_bytes())).map(|[_, value]| value)
            }
        }
    }
}

/// A short form for logs and errors: the type and the beginning of the content.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN_BYTES: usize = 60;
        match self {
            Value::Null => f.write_str("null"),
            Value::Int(number) => number.fmt(f),
            Value::Double(number) => number.fmt(f),
            Value::Bool(value) => value.fmt(f),
            Value::Error(error) => error.fmt(f),
            Value::Array(values) => write!(f, "array of {}", values.len()),
            Value::Set(values) => write!(f, "set of {}", values.len()),
            Value::Push(values) => write!(f, "push of {}", values.len()),
            Value::Map(pairs) => write!(f, "map of {}", pairs.len()),
            Value::Simple(bytes)
            | Value::Bulk(bytes)
            | Value::BigNumber(bytes)
            | Value::Verbatim(_, bytes) => {
                write!(f, "\"{}\"", bytes[..bytes.len().min(SHOWN_BYTES)].escape_ascii())?;
                if bytes.len() > SHOWN_BYTES { write!(f, "… ({} bytes)", bytes.len()) } else { Ok(()) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(text: &'static str) -> Value {
        Value::Bulk(Bytes::from_static(text.as_bytes()))
    }

    #[test]
    fn map_access_is_consistent_across_resp2_and_resp3() {
        let three = Value::Map(vec![(text("a"), Value::Int(1)), (text("b"), Value::Null)]);
        let two = Value::Array(vec![text("a"), Value::Int(1), text("b"), Value::Null]);
        for map in [three.clone(), two.clone()] {
            assert_eq!(map.field("a"), Some(&Value::Int(1)));
            assert_eq!(map.field("c"), None);
        }
        assert_eq!(three.into_pairs(), two.into_pairs());
        assert_eq!(Value::Array(vec![Value::Null]).into_pairs(), None);
    }

    #[test]
    fn numeric_strings_convert_to_numbers() {
        assert_eq!(
            (text("-12").as_int(), text("x").as_int(), Value::Bool(true).as_int()),
            (Some(-12), None, Some(1))
        );
    }

    #[test]
    fn server_error_has_code_and_detail() {
        let error = ServerError::new(b"MOVED 3999 127.0.0.1:6381");
        assert_eq!((error.code(), error.detail()), ("MOVED", "3999 127.0.0.1:6381"));
        assert_eq!((ServerError::new(b"ERR").code(), ServerError::new(b"ERR").detail()), ("ERR", ""));
    }
}
