//! Raw and validated configuration.
//!
//! # Layout
//!
//! - [`directives`]: parses the command line and files into names and values.
//! - [`names`]: every setting with its kind and default; [`kind`]: value types.
//! - [`settings`]: string values, for CONFIG GET and CONFIG SET.
//! - [`validated`]: typed, validated settings; [`tls`]: TLS settings; [`notify`]: keyspace event classes;
//!   `consistency`: ONE, QUORUM and ALL.
//! - [`rewrite`]: CONFIG REWRITE.

mod consistency;
pub mod directives;
pub mod kind;
pub mod names;
pub mod notify;
pub mod rewrite;
pub mod settings;
pub mod tls;
pub mod validated;

pub use consistency::Consistency;
pub use settings::RawSettings;
pub use validated::Config;
