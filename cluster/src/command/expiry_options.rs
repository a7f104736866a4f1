//! The options of MSETEX, HSETEX and HGETEX: conditions, and what becomes of deadlines.

use std::ops::Range;

use super::deadline::TimeForm;
use super::{Args, CommandError};

/// The option that decides about deadlines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expiry {
    /// `KEEPTTL`
    Keep,
    /// `PERSIST`
    Persist,
    /// `EX`, `PX`, `EXAT` or `PXAT`, with the index of its number.
    Time(TimeForm, usize),
}

/// Options that were given. Each may be repeated, and the last time counts.
#[derive(Debug, Clone, Copy, Default)]
pub struct ExpiryOptions {
    /// True for `XX`, false for `NX`.
    pub key_exists: Option<bool>,
    /// True for `FXX`, false for `FNX`.
    pub fields_exist: Option<bool>,
    /// The option about deadlines.
    pub expiry: Option<Expiry>,
}

impl ExpiryOptions {
    /// Adds the options at these indices. `flags` are the words that the command takes besides times.
    ///
    /// # Errors
    ///
    /// [`CommandError::Syntax`] if an option is unknown, lacks its number, or contradicts another.
    pub fn add(
        &mut self,
        args: &Args<'_>,
        mut indices: Range<usize>,
        flags: &[&str],
    ) -> Result<(), CommandError> {
        while let Some(at) = indices.next() {
            let agrees = match flags.iter().copied().find(|flag| args.is(at, flag)) {
                Some(flag @ ("nx" | "xx")) => choose(&mut self.key_exists, flag == "xx"),
                Some(flag @ ("fnx" | "fxx")) => choose(&mut self.fields_exist, flag == "fxx"),
                Some("keepttl") => choose(&mut self.expiry, Expiry::Keep),
                Some("persist") => choose(&mut self.expiry, Expiry::Persist),
                _ => {
                    let (form, number) =
                        TimeForm::of_option(args, at).zip(indices.next()).ok_or(CommandError::Syntax)?;
                    let old = self.expiry.replace(Expiry::Time(form, number));
                    old.is_none_or(|old| matches!(old, Expiry::Time(other, _) if other == form))
                }
            };
            if !agrees {
                return Err(CommandError::Syntax);
            }
        }
        Ok(())
    }
}

/// Records a choice. Returns false if another one was made before.
fn choose<T: Copy + PartialEq>(choice: &mut Option<T>, new: T) -> bool {
    *choice.get_or_insert(new) == new
}
