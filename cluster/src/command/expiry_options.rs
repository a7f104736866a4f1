//! Condition and expiry options for MSETEX, HSETEX and HGETEX.

use std::ops::Range;

use super::expiry_format::ExpiryFormat;
use super::{Args, CommandError, Result, ensure};

/// An expiry option.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expiry {
    /// `KEEPTTL`
    Keep,
    /// `PERSIST`
    Persist,
    /// `EX`, `PX`, `EXAT` or `PXAT`, with the index of its value.
    Time(ExpiryFormat, usize),
}

/// Parsed options. If an option is repeated, the last one wins.
#[derive(Debug, Clone, Copy, Default)]
pub struct ExpiryOptions {
    /// True for `XX`, false for `NX`.
    pub key_exists: Option<bool>,
    /// True for `FXX`, false for `FNX`.
    pub fields_exist: Option<bool>,
    /// The expiry option.
    pub expiry: Option<Expiry>,
}

impl ExpiryOptions {
    /// Parses the options at the given indices. `flags` lists the accepted options that do not take a time
    /// value.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::Syntax`] if an option is unknown, is missing its value, or conflicts with
    /// another option.
    pub fn add(&mut self, args: &Args<'_>, mut indices: Range<usize>, flags: &[&str]) -> Result {
        while let Some(at) = indices.next() {
            let agrees = match flags.iter().copied().find(|flag| args.is_keyword(at, flag)) {
                Some(flag @ ("nx" | "xx")) => set_exclusive(&mut self.key_exists, flag == "xx"),
                Some(flag @ ("fnx" | "fxx")) => set_exclusive(&mut self.fields_exist, flag == "fxx"),
                Some("keepttl") => set_exclusive(&mut self.expiry, Expiry::Keep),
                Some("persist") => set_exclusive(&mut self.expiry, Expiry::Persist),
                _ => {
                    let (form, number) = ExpiryFormat::from_option(args, at)
                        .zip(indices.next())
                        .ok_or(CommandError::Syntax)?;
                    let old = self.expiry.replace(Expiry::Time(form, number));
                    old.is_none_or(|old| matches!(old, Expiry::Time(other, _) if other == form))
                }
            };
            ensure!(agrees, CommandError::Syntax);
        }
        Ok(())
    }
}

/// Sets one of several mutually exclusive options. Returns false if a conflicting option is already set.
fn set_exclusive<T: Copy + PartialEq>(choice: &mut Option<T>, new: T) -> bool {
    *choice.get_or_insert(new) == new
}
