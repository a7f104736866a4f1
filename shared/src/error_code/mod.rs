//! Error codes: the machine-readable cause of every failure that a client can see.
//!
//! The same codes appear in HTTP responses, WebSocket messages and close frames, server-sent events, MCP
//! results and `docs:control` replies. Programs match on the code, never on the English message next to it.
//!
//! # Examples
//!
//! ```
//! use shared::error_code::{ErrorCode, ErrorParameters};
//!
//! let code = ErrorCode::TooManyLinks { limit: 100 };
//! assert_eq!((code.as_str(), code.status()), ("too_many_links", 409));
//! assert_eq!(ErrorCode::parse("too_many_links", code.parameters()), Some(code));
//! assert_eq!(ErrorCode::parse("from_a_newer_server", ErrorParameters::default()), None);
//! ```

use std::fmt;

use serde::Deserialize;
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, Schema, Type};

/// Defines [`ErrorCode`] from a table. Each row has a one-line description, a variant with an optional field
/// of [`ErrorParameters`], the spelling on the wire, and the HTTP status.
macro_rules! error_codes {
    ($(
        #[doc = $description:literal]
        $variant:ident $({ $parameter:ident: $type:ty })? = $spelling:literal, $status:literal;
    )+) => {
        /// The cause of a failure. A code's spelling and status are part of the API, and never change.
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum ErrorCode {
            $(
                #[doc = $description]
                $variant $({
                    /// See [`ErrorParameters`].
                    $parameter: $type
                })?,
            )+
        }

        impl ErrorCode {
            /// The definition of every code.
            pub const ALL: &[ErrorDefinition] = &[$(ErrorDefinition {
                code: $spelling,
                status: $status,
                description: $description.trim_ascii(),
            }),+];

            /// Returns the spelling on the wire.
            pub fn as_str(&self) -> &'static str {
                match self {
                    $(ErrorCode::$variant { .. } => $spelling,)+
                }
            }

            /// Returns the HTTP status.
            pub fn status(&self) -> u16 {
                match self {
                    $(ErrorCode::$variant { .. } => $status,)+
                }
            }

            /// Returns the values that are sent along with the code.
            pub fn parameters(&self) -> ErrorParameters {
                let mut parameters = ErrorParameters::default();
                match self {
                    $(ErrorCode::$variant $({ $parameter })? => {
                        $(parameters.$parameter = Some(<$type>::clone($parameter));)?
                    })+
                }
                parameters
            }

            /// Parses a code. Returns `None` if it is unknown to this version, or lacks its parameter.
            pub fn parse(code: &str, parameters: ErrorParameters) -> Option<ErrorCode> {
                match code {
                    $($spelling => Some(ErrorCode::$variant $({ $parameter: parameters.$parameter? })?),)+
                    _ => None,
                }
            }
        }
    };
}

mod table;

pub use table::ErrorCode;

/// The values that some codes carry, so that clients can include them in their own messages.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct ErrorParameters {
    /// The limit that was exceeded.
    pub limit: Option<usize>,
    /// The name of the member, folder or document that caused the error.
    pub name: Option<String>,
}

/// The documentation of one code.
#[derive(Debug, Clone, Copy)]
pub struct ErrorDefinition {
    /// The spelling on the wire.
    pub code: &'static str,
    /// The HTTP status.
    pub status: u16,
    /// One sentence that says when the code is used.
    pub description: &'static str,
}

/// Maximum length of a WebSocket close reason, in bytes (RFC 6455: 125 including the numeric code).
const CLOSE_REASON_BYTES_MAX: usize = 123;

impl ErrorCode {
    /// Formats the reason of a WebSocket close frame as `code: detail`. The detail is truncated to fit.
    pub fn close_reason(&self, detail: &str) -> String {
        let mut reason = format!("{self}: {detail}");
        reason.truncate(reason.floor_char_boundary(CLOSE_REASON_BYTES_MAX));
        reason
    }

    /// Splits a [close reason](Self::close_reason) into its code and detail. If there is no known code, for
    /// example because a proxy closed the connection, the whole reason is the detail.
    pub fn parse_close_reason(reason: &str) -> (Option<ErrorCode>, &str) {
        if let Some((code, detail)) = reason.split_once(": ")
            && let Some(code) = ErrorCode::parse(code, ErrorParameters::default())
        {
            return (Some(code), detail);
        }
        (None, reason)
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}

impl utoipa::ToSchema for ErrorCode {}

impl utoipa::PartialSchema for ErrorCode {
    fn schema() -> RefOr<Schema> {
        let mut description =
            "The cause of a failure. Later versions may add codes: handle those by their status.\n"
                .to_owned();
        for ErrorDefinition { code, status, description: meaning } in ErrorCode::ALL {
            description += &format!("\n- `{code}` ({status}): {meaning}");
        }
        ObjectBuilder::new()
            .schema_type(Type::String)
            .description(Some(description))
            .enum_values(Some(ErrorCode::ALL.iter().map(|definition| definition.code)))
            .into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_round_trips_with_its_status() {
        let parameters = ErrorParameters { limit: Some(3), name: Some("Ana".into()) };
        for definition in ErrorCode::ALL {
            let code = ErrorCode::parse(definition.code, parameters.clone()).unwrap();
            assert_eq!((code.as_str(), code.status()), (definition.code, definition.status));
            assert!((400..600).contains(&code.status()), "{code}");
            assert_eq!(ErrorCode::parse(code.as_str(), code.parameters()), Some(code));
        }
    }

    #[test]
    fn descriptions_name_the_parameters() {
        let parameters = ErrorParameters { limit: Some(3), name: Some("Ana".into()) };
        for ErrorDefinition { code, description, .. } in ErrorCode::ALL {
            let sent = ErrorCode::parse(code, parameters.clone()).unwrap().parameters();
            assert_eq!(description.contains("`limit`"), sent.limit.is_some(), "{code}");
            assert_eq!(description.contains("`name`"), sent.name.is_some(), "{code}");
        }
    }

    /// Regenerates the table and fails if it is out of date, so the next run passes.
    #[test]
    fn guide_lists_every_code() {
        const HEADER: &str = "| code | status | meaning |\n|---|---|---|\n";
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/building/errors.md");
        let guide = std::fs::read_to_string(path).unwrap();
        let (introduction, _) = guide.split_once(HEADER).unwrap();

        let mut expected = format!("{introduction}{HEADER}");
        for ErrorDefinition { code, status, description } in ErrorCode::ALL {
            expected += &format!("| `{code}` | {status} | {description} |\n");
        }
        if guide != expected {
            std::fs::write(path, expected).unwrap();
            panic!("{path} was out of date and has been regenerated");
        }
    }

    #[test]
    fn long_close_reason_fits_in_a_frame_and_keeps_its_code() {
        let reason = ErrorCode::Rejected.close_reason(&"é".repeat(100));
        let (code, detail) = ErrorCode::parse_close_reason(&reason);
        assert!(reason.len() <= CLOSE_REASON_BYTES_MAX && detail.ends_with('é'));
        assert_eq!(code, Some(ErrorCode::Rejected));
    }

    #[test]
    fn close_reason_without_a_known_code_is_kept_whole() {
        for reason in ["", "upstream closed", "message rejected: too long", "future_code: try again"] {
            assert_eq!(ErrorCode::parse_close_reason(reason), (None, reason));
        }
    }
}
