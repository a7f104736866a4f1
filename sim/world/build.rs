//! Does nothing. It only uses the build dependency that `Cargo.toml` explains.

use proc_macro2 as _;

fn main() {}
