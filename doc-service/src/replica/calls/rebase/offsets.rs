//! Maps the offsets in one request's text commands from the client's text to the current text.

use rustidocs_editor::text::{Splice, TextCommand};
use shared::error_code::ErrorCode;

use super::Alignment;
use crate::replica::calls::Problem;

/// The relation between the current text and the client's text, which includes the commands so far.
#[derive(Debug)]
pub(in crate::replica::calls) struct Offsets {
    /// From the client's text to the current text, if the client has named a base.
    alignment: Option<Alignment>,
    /// The offset up to which both texts are known to be identical.
    common_prefix: usize,
    /// The offset in the current command, as sent and as mapped.
    mapped: Option<(usize, usize)>,
    /// True if the current command inserts `\r\n`, which becomes one character.
    inserts_crlf: bool,
    /// True if an earlier command has done so. The client may count it either way.
    has_inserted_crlf: bool,
}

impl Offsets {
    /// For a client whose text is known.
    pub(in crate::replica::calls) fn from_base(alignment: Alignment) -> Offsets {
        let common_prefix = alignment.common_prefix();
        Offsets { alignment: Some(alignment), ..Offsets::within(common_prefix) }
    }

    /// For a client that may or may not have seen some changes, none of them before `common_prefix`.
    pub(in crate::replica::calls) fn within(common_prefix: usize) -> Offsets {
        Offsets {
            alignment: None,
            common_prefix,
            mapped: None,
            inserts_crlf: false,
            has_inserted_crlf: false,
        }
    }

    pub(in crate::replica::calls) fn common_prefix(&self) -> usize {
        self.common_prefix
    }

    /// Makes a command's offset refer to the current text.
    pub(in crate::replica::calls) fn map(&mut self, command: &mut TextCommand) -> Result<(), Problem> {
        self.mapped = None;
        self.inserts_crlf = command.inserted_text().contains("\r\n");
        let Some((at, length)) = command.offset_mut() else { return Ok(()) };
        let range = *at..at.saturating_add(length);
        // No text is this long, so the editor rejects the command.
        if u32::try_from(range.end).is_err() {
            return Ok(());
        }

        if self.has_inserted_crlf && range.end > self.common_prefix {
            let message = "an earlier command has inserted \\r\\n, which is stored as \\n, so this offset is \
                ambiguous: send \\n instead";
            return Err(Problem::invalid(message).with_pointer("/at"));
        }
        match &self.alignment {
            Some(alignment) => *at = alignment.map(&range).ok_or_else(conflict)?.start,
            None if range.end <= self.common_prefix => {}
            None => {
                let message = "someone else has changed the text before this offset: set `base` to the \
                    revision that the offset refers to";
                return Err(Problem::new(ErrorCode::EditConflict, message).with_pointer("/at"));
            }
        }
        self.mapped = Some((range.start, *at));
        Ok(())
    }

    /// Accounts for the changes that the current command has made. Fails if the command has found and
    /// replaced text that is not in the client's base.
    pub(in crate::replica::calls) fn record(&mut self, splices: &[Splice]) -> Result<(), Problem> {
        self.has_inserted_crlf |= self.inserts_crlf;
        for Splice { range, inserted } in splices.iter().rev() {
            self.common_prefix = if range.end <= self.common_prefix && !self.inserts_crlf {
                (self.common_prefix - range.len()).saturating_add(*inserted)
            } else {
                self.common_prefix.min(range.start)
            };
        }

        let Some(alignment) = &mut self.alignment else { return Ok(()) };
        let inverse = alignment.inverse();
        let mut in_base: Vec<Splice> = Vec::new();
        for Splice { range, inserted } in splices {
            let range = match self.mapped {
                Some((sent, mapped)) => range.start - mapped + sent..range.end - mapped + sent,
                None => inverse.map(range).ok_or_else(conflict)?,
            };
            in_base.push(Splice { range, inserted: *inserted });
        }
        *alignment = alignment.splice_both(&in_base, splices);
        Ok(())
    }
}

fn conflict() -> Problem {
    let message = "someone else has changed the same text since the base revision: read it again and retry";
    Problem::new(ErrorCode::EditConflict, message)
}
